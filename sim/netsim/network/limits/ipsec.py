"""The sequence numbers of IPsec, which limit the packets between two nodes until the keys change.

All encrypted networks of a pair share one association for each direction. The numbers last for
hours, so the load counts with its mean over that time. Bulk transfers end, and are left out.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.data_files import load_data_table
from netsim.core.messages import message
from netsim.network.flows import Flow, list_flows, share_by_node
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connections import peak_request_rate
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import Model
from netsim.network.model.required_ports import list_networks_by_traffic_kind
from netsim.network.path_builder import TCP_IP_HEADER_BYTES
from netsim.network.traffic import TrafficKind
from netsim.scenario.peaks import list_lasting_rates

#: The packets without data that open and close a connection: SYN, ACK, FIN and ACK from the client,
#: and SYN-ACK and FIN from the server. A TLS 1.3 handshake adds about as many.
CLIENT_HANDSHAKE_PACKETS, SERVER_HANDSHAKE_PACKETS = 4, 2


class _Stream(NamedTuple):
    """One direction of a flow: its share on each node at both ends, and its rate in each period."""

    network: str
    senders: dict[str, float]
    receivers: dict[str, float]
    packets_per_s: Float64Array


class _Pair(NamedTuple):
    packets_per_s: float
    sender: str = ""
    receiver: str = ""


@limit_rule
def check_sequence_numbers(model: Model) -> Iterator[Limit]:
    """Check the direction between two nodes that has the most encrypted packets."""
    networks = list_networks_by_traffic_kind(model, TrafficKind.ESP)
    if not networks:
        return
    flows = (flow for flow in list_flows(model) if flow.reachability.network in networks)
    streams = [stream for flow in flows for stream in _iter_streams(model, flow)]
    per_s, sender, receiver = _find_busiest_pair(streams)
    if not per_s:
        return
    facts = load_data_table("ipsec.yaml")
    numbers = facts["sequence_numbers"]["value"]
    period_s = facts["key_rotation_s"]["value"]
    maximum = numbers // period_s
    heaviest = max(
        streams,
        key=lambda x: (
            x.senders.get(sender, 0) * x.receivers.get(receiver, 0) * x.packets_per_s.max()
        ),
    )
    detail = message(
        "limit.ipsec_packets",
        sender=sender,
        receiver=receiver,
        used=round(per_s),
        max=maximum,
        period_s=period_s,
        until_s=round(numbers / per_s),
    )
    where = f"{sender} -> {receiver}"
    path = ("networks", heaviest.network)
    fix = message("limit.fix_ipsec_packets")
    yield make_limit("ipsec-packets", where, round(per_s, 1), maximum, path, detail, fix)


def _iter_streams(model: Model, flow: Flow) -> Iterator[_Stream]:
    """Yield both directions of a flow's overlay, which starts at the entry nodes of the mesh."""
    scenario = model.scenario
    rps = np.zeros(1)
    for name, count in flow.visits.items():
        load = scenario.load[name]
        rates = list_lasting_rates(scenario, name) if load.rate else [peak_request_rate(load)]
        rps = rps + count * np.array(rates)
    near, far = (share_by_node(model, stop) for stop in flow.stops[-2:])
    if near.keys() <= model.nodes.keys():
        forward, back = count_packets(model, flow)
        yield _Stream(flow.reachability.network, near, far, rps * forward)
        yield _Stream(flow.reachability.network, far, near, rps * back)


def count_packets(model: Model, flow: Flow) -> tuple[float, float]:
    """Return the packets of one exchange from the client and from the server.

    A receiver acknowledges each buffer that GRO has merged, and its next message carries the last
    ACK. That is the fewest ACKs possible.
    """
    if len(flow.message_bytes) == 1:
        return 1, 0
    network = model.networks[flow.reachability.network]
    nic_mtu_bytes = min(group.nic.mtu for group in model.scenario.nodes.values())
    mtu_bytes = min(
        network.driver.mtu(network.spec, nic_mtu_bytes),
        network.driver.reported_mtu(network.spec, nic_mtu_bytes),
    )
    mss_bytes = mtu_bytes - TCP_IP_HEADER_BYTES
    request, response = (max(1, -(-size // mss_bytes)) for size in flow.message_bytes)
    unit_bytes = load_tcp_constants().unit_bytes
    request_acks, response_acks = (size // unit_bytes for size in flow.message_bytes)
    policy = flow.client.connection
    handshakes = policy.connects_per_request * (1 + policy.tls)
    return (
        request + response_acks + handshakes * CLIENT_HANDSHAKE_PACKETS,
        response + request_acks + handshakes * SERVER_HANDSHAKE_PACKETS,
    )


def _find_busiest_pair(streams: Sequence[_Stream]) -> _Pair:
    """Return the busiest direction, without adding up all pairs of a large swarm."""
    by_sender = defaultdict[str, list[_Stream]](list)
    bounds = defaultdict[str, float](float)
    for stream in streams:
        most = max(stream.receivers.values()) * stream.packets_per_s.max()
        for name, share in stream.senders.items():
            by_sender[name].append(stream)
            bounds[name] += share * most
    busiest = _Pair(0.0)
    for sender in sorted(bounds, key=lambda name: -bounds[name]):
        if bounds[sender] <= busiest.packets_per_s * (1 + 1e-9):
            break
        own = by_sender[sender]
        names = sorted({name for x in own for name in x.receivers} - {sender})
        if not names:
            continue
        shares = [[x.senders[sender] * x.receivers.get(name, 0.0) for x in own] for name in names]
        rates = np.broadcast_arrays(*(x.packets_per_s for x in own))
        totals = (np.array(shares) @ np.array(rates)).max(axis=1)
        if totals.max() > busiest.packets_per_s:
            busiest = _Pair(float(totals.max()), sender, names[totals.argmax()])
    return busiest
