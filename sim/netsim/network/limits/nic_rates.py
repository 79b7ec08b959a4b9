"""Limits that cloud providers put on a NIC: packets per second and baseline bandwidth."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass

from netsim.core.messages import message
from netsim.network.devices import Nic, VxlanTunnel
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connections import (
    find_service_behind_routing_mesh,
    nodes_receiving_external_traffic,
    peak_request_rate,
)
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path_builder import TCP_IP_HEADER_BYTES
from netsim.scenario.call_graph import resolve_target_to_endpoint
from netsim.scenario.fan_out import RequestFanOut

BPS_PER_MBPS = 1e6
#: Header and payload sizes of a full overlay packet at an MTU of 1500. ACKs and retransmissions
#: are not counted, so the estimated traffic is a lower bound.
OVERLAY_HEADER_BYTES = Nic.header_bytes + TCP_IP_HEADER_BYTES + VxlanTunnel.header_bytes
OVERLAY_PAYLOAD_BYTES = 1500 + Nic.header_bytes - OVERLAY_HEADER_BYTES

#: The fraction of an endpoint's traffic that each node handles, by node name.
TrafficFractionByNode = dict[str, float]


@dataclass(slots=True)
class NicTraffic:
    """The mean traffic on the wire through one NIC in one direction."""

    bytes_per_s: float = 0.0
    packets_per_s: float = 0.0

    def add_messages(self, messages_per_s: float, message_bytes: int) -> None:
        """Add the packet rate and byte rate of a stream of equally sized messages to the totals.

        Each message is split into overlay network packets, whose headers are counted too.
        """
        packets = max(1, -(-message_bytes // OVERLAY_PAYLOAD_BYTES))
        self.bytes_per_s += messages_per_s * (message_bytes + packets * OVERLAY_HEADER_BYTES)
        self.packets_per_s += messages_per_s * packets


def _iter_request_traffic(
    model: Model,
) -> Iterator[tuple[TrafficFractionByNode, TrafficFractionByNode, float, tuple[int, int]]]:
    """Yield a description of the traffic of each workload and each call between services.

    Each item holds the share of the clients on each node, the share of the servers on each node,
    the request rate in req/s, and the request and response sizes in bytes.
    """
    scenario, entry_nodes = model.scenario, nodes_receiving_external_traffic(model)
    ingress = {node: 1 / len(entry_nodes) for node in entry_nodes}
    for load in scenario.load.values():
        rate = peak_request_rate(load)
        if load.bulk is not None or not rate:
            continue
        clients = _traffic_fraction_by_node(model, load.from_)
        if find_service_behind_routing_mesh(model, load.from_, load.to):
            yield clients, ingress, rate, load.request_and_response_bytes
            clients = ingress
        servers = _traffic_fraction_by_node(
            model, resolve_target_to_endpoint(scenario, load.to, load.from_)
        )
        yield clients, servers, rate, load.request_and_response_bytes
        for made in RequestFanOut(scenario, load.to, load.from_, load.route).list_calls():
            yield (
                _traffic_fraction_by_node(model, made.caller),
                _traffic_fraction_by_node(
                    model, resolve_target_to_endpoint(scenario, made.call.to)
                ),
                rate * made.expected_calls_per_request,
                (made.call.request_size, made.call.response_size),
            )


def _estimate_traffic(model: Model) -> dict[tuple[str, str], NicTraffic]:
    """Return the traffic by node name and direction ("tx" or "rx")."""
    traffic: dict[tuple[str, str], NicTraffic] = defaultdict(NicTraffic)
    for clients, servers, rate, (request_bytes, response_bytes) in _iter_request_traffic(model):
        for nodes, peers, tx_bytes, rx_bytes in (
            (clients, servers, request_bytes, response_bytes),
            (servers, clients, response_bytes, request_bytes),
        ):
            for node, fraction in nodes.items():
                # Traffic to a peer on the same node does not pass the NIC.
                remote_rate = rate * fraction * (1 - peers.get(node, 0.0))
                traffic[node, "tx"].add_messages(remote_rate, tx_bytes)
                traffic[node, "rx"].add_messages(remote_rate, rx_bytes)
    return traffic


def _traffic_fraction_by_node(model: Model, endpoint: str) -> TrafficFractionByNode:
    if endpoint == OUTSIDE_ENDPOINT or endpoint in model.nodes:
        return {endpoint: 1.0}
    tasks = model.tasks_of(endpoint)
    fractions: TrafficFractionByNode = defaultdict(float)
    for task in tasks:
        fractions[task.node.name] += 1 / len(tasks)
    return fractions


@limit_rule
def check_nic_rate_limits(model: Model) -> Iterator[Limit]:
    """Compare the estimated NIC traffic with the NIC's packet rate limit and baseline bandwidth.

    Each node group is represented by its busiest NIC and direction. Bandwidths are in Mbit/s.
    """
    nics = {name: group.nic for name, group in model.scenario.nodes.items()}
    if all(nic.burst is None and nic.pps is None for nic in nics.values()):
        return
    traffic_by_nic = _estimate_traffic(model)
    for group, nic in nics.items():
        members = [
            (traffic, node)
            for (node, _), traffic in traffic_by_nic.items()
            if node != OUTSIDE_ENDPOINT and model.nodes[node].group == group
        ]
        if members and nic.pps is not None:
            used, node = max((traffic.packets_per_s, node) for traffic, node in members)
            yield make_limit(
                "nic.packets",
                node,
                round(used),
                round(nic.pps),
                ("nodes", group, "nic", "pps"),
                message("limit.nic_packets", node=node, used=round(used), max=nic.pps),
                message("limit.fix_nic_packets"),
            )
        if members and nic.burst is not None:
            used_bps, node = max((traffic.bytes_per_s * 8, node) for traffic, node in members)
            yield make_limit(
                "nic.baseline",
                node,
                round(used_bps / BPS_PER_MBPS, 1),
                round(nic.burst.baseline / BPS_PER_MBPS, 1),
                ("nodes", group, "nic"),
                message(
                    "limit.nic_baseline", node=node, used_bps=used_bps, max_bps=nic.burst.baseline
                ),
                message("limit.fix_nic_baseline"),
            )
