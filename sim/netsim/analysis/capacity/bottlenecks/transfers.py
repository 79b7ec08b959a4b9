"""Bottleneck candidates: what limits the rate of one TCP connection while its links have room.

The runs show that a bulk transfer or a large message is too slow. Each setting on its path allows
some rate, and the one that allows the least is the candidate.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from netsim.analysis.capacity.bottlenecks.base import (
    SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK,
    TARGET_UTILIZATION,
    BottleneckCandidate,
    TrialMeasurements,
)
from netsim.analysis.capacity.bottlenecks.delays import (
    MIN_DELAY_SHARE,
    iter_workload_thresholds,
    list_awaited_flows,
    list_causes_of_delay,
    list_largest_delays,
)
from netsim.core.cause import Cause, CauseCode, has_trait
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_NS, PS_PER_S
from netsim.network.flows import OVERLAY_PAYLOAD_BYTES, find_stops, get_node_name
from netsim.network.linux.sysctl import get_tcp_window_limits
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, SwarmNode
from netsim.network.path.reachability import UnreachableError
from netsim.network.path.trace import trace
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.sysctls import MAX_SYSCTL_VALUE


class Transfer(NamedTuple):
    """The direction in which a workload or call moves most of its data.

    Attributes:
        sender: A task, a node or "outside". The first task stands for its service.
        receiver: The same for the other end.
        rtt_s: The round-trip time between them on an idle network.
        size_bytes: The mean size of a message, or that of a bulk transfer.
        flows: The connections that share it.
    """

    sender: str
    receiver: str
    rtt_s: float
    size_bytes: int
    flows: int = 1


class _Ceiling(NamedTuple):
    """The rate that a setting allows each connection, and the values that lift it."""

    code: str
    rate_bps: float
    description: Message
    relief: Mapping[PathTuple, Any]


def find_transfer_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield the lowest ceiling of each slow transfer, unless it explains little of its time."""
    for name, speed_bps, miss_factor in iter_slow_bulk_transfers(trial):
        path = ("load", name)
        if transfer := find_transfer(trial.model, path):
            yield from _explain(trial.model, path, transfer, speed_bps, miss_factor)
    for delay in list_largest_delays(trial):
        codes = list_causes_of_delay(delay.component)
        if not (delay.allowed_s and any(has_trait(code, "transfer") for code in codes)):
            continue
        miss_factor = delay.total_s / delay.allowed_s
        for flow in list_awaited_flows(trial, delay.workload):
            if transfer := find_transfer(trial.model, flow.key_path):
                messages = max(1, flow.visits[delay.workload])
                speed_bps = 8 * transfer.size_bytes * messages / delay.time_s
                yield from _explain(trial.model, flow.key_path, transfer, speed_bps, miss_factor)


def list_reached_ceilings(trial: TrialMeasurements) -> list[Cause]:
    """Return the limits of slow bulk transfers that need no further run as proof.

    Such a ceiling rules out the threshold, and the transfer has about the rate that it allows.
    """
    causes = []
    for name, speed_bps, miss_factor in iter_slow_bulk_transfers(trial):
        transfer = find_transfer(trial.model, ("load", name))
        ceiling = _find_lowest_ceiling(trial.model, name, transfer) if transfer else None
        if not (transfer and ceiling):
            continue
        used = speed_bps / (transfer.flows * ceiling.rate_bps)
        if TARGET_UTILIZATION <= used <= 1 / TARGET_UTILIZATION and used * miss_factor > 1:
            causes.append(
                Cause(code=CauseCode(ceiling.code), where=name, message=ceiling.description)
            )
    return causes


def iter_slow_bulk_transfers(trial: TrialMeasurements) -> Iterator[tuple[str, float, float]]:
    """Yield the name and speed of each transfer that misses a threshold, and by what factor."""
    for name, threshold in iter_workload_thresholds(trial):
        size_bytes = trial.scenario.load[name].bulk
        speed = trial.metrics.workloads[name].speed_bps if size_bytes else None
        if not (size_bytes and speed and speed.value and threshold.limit):
            continue
        needed_bps = 0.0
        if threshold.metric in ("goodput", "speed") and ">" in threshold.op:
            needed_bps = threshold.limit
        elif threshold.limits_latency and "<" in threshold.op:
            needed_bps = 8 * size_bytes / threshold.limit
        if needed_bps > speed.value:
            yield name, speed.value, needed_bps / speed.value


def _explain(
    model: Model, path: PathTuple, transfer: Transfer, speed_bps: float, miss_factor: float
) -> Iterator[BottleneckCandidate]:
    owner = str(path[1])
    ceiling = _find_lowest_ceiling(model, owner, transfer)
    if ceiling is None:
        return
    allowed_bps = transfer.flows * ceiling.rate_bps
    # One lost packet can stall a short message for a whole timeout, far below the mean rate.
    if speed_bps >= MIN_DELAY_SHARE * allowed_bps or ceiling.code == "packet_loss":
        yield BottleneckCandidate(
            ceiling.code,
            owner,
            ceiling.description,
            ceiling.relief,
            demand=miss_factor,
            calls=[path],
        )


def _find_lowest_ceiling(model: Model, owner: str, transfer: Transfer) -> _Ceiling | None:
    """Return the ceiling with the lowest rate, or None if a NIC is slower still."""
    ceiling = min(_iter_ceilings(model, owner, transfer), key=lambda each: each.rate_bps)
    allowed_bps = transfer.flows * ceiling.rate_bps
    if any(node.nic.rate < allowed_bps for node in list_nodes_with_nics(model, transfer)):
        return None
    return ceiling


def find_transfer(model: Model, path: PathTuple) -> Transfer | None:
    """Return the transfer of the workload or call at a key path, or None without a TCP path."""
    edge = model.graph.edge_by_path[path]
    client = edge.spec
    member = max(edge.members, key=lambda each: (each.share, each.name))
    found = find_stops(model, edge, member)
    if found is None or getattr(client, "datagram", None):
        return None
    _, stops = found
    caller = stops[0][0]
    callee = stops[-1][0]
    try:
        rtt_s = trace(model, caller, member.target)["total_ns"] * PS_PER_NS / PS_PER_S
    except UnreachableError:
        return None
    rtt_s = max(rtt_s, 1 / PS_PER_S)  # A profile can make every stage free.
    if isinstance(client, WorkloadSpec) and client.bulk:
        return Transfer(caller, callee, rtt_s, client.bulk, client.flows)
    request_bytes, response_bytes = client.request_and_response_bytes
    if request_bytes > response_bytes:
        return Transfer(caller, callee, rtt_s, request_bytes)
    return Transfer(callee, caller, rtt_s, response_bytes)


def _iter_ceilings(model: Model, owner: str, transfer: Transfer) -> Iterator[_Ceiling]:
    yield _find_buffer_ceiling(model, owner, transfer)
    caps_bps: dict[PathTuple, int] = {
        ("nodes", node.group, "nic", "flow_rate"): node.nic.flow_rate
        for node in list_nodes_with_nics(model, transfer)
        if node.nic.flow_rate
    }
    for path, rate_bps in caps_bps.items():
        text = message("bottleneck.flow_rate", rate_bps=rate_bps, setting=format_key_path(path))
        yield _Ceiling("flow_rate", rate_bps, text, dict.fromkeys(caps_bps))

    losses: dict[PathTuple, float] = {
        ("faults", index, "loss"): fault.loss or 0.0
        for index, fault in enumerate(model.scenario.faults)
        if fault.traffic in (None, "vxlan", "esp")
    }
    if OUTSIDE_ENDPOINT in (transfer.sender, transfer.receiver):
        losses["outside", "loss"] = model.outside.loss
        load = model.scenario.load.get(owner)
        # A server outside the swarm has no such link.
        if model.outside.rate and load and load.from_ == OUTSIDE_ENDPOINT:
            text = message("bottleneck.client_link", rate_bps=model.outside.rate)
            yield _Ceiling("client_link", model.outside.rate, text, {("outside", "rate"): None})
    for path, loss in losses.items():
        if loss:
            text = message("bottleneck.packet_loss", loss=loss, setting=format_key_path(path))
            allowed_bps = estimate_cubic_rate_bps(loss, transfer.rtt_s)
            yield _Ceiling("packet_loss", allowed_bps, text, {path: 0.0})


def estimate_cubic_rate_bps(loss: float, rtt_s: float) -> float:
    """Return CUBIC's mean rate if this fraction of the packets is lost (RFC 9438, section 5.1)."""
    cubic_packets = 1.054 * math.pow(rtt_s / loss, 0.75)
    reno_packets = 1.2 / math.sqrt(loss)
    return 8 * OVERLAY_PAYLOAD_BYTES * max(cubic_packets, reno_packets) / rtt_s


def list_nodes_with_nics(model: Model, transfer: Transfer) -> list[SwarmNode]:
    """Return the nodes at both ends, unless the data stays on one node."""
    ends = [get_node_name(model, transfer.sender), get_node_name(model, transfer.receiver)]
    if ends[0] == ends[1]:
        return []
    return [model.nodes[name] for name in ends if name in model.nodes]


class _Buffer(NamedTuple):
    path: PathTuple
    size_bytes: int
    window_bytes: int


def _list_buffers(model: Model, transfer: Transfer) -> list[_Buffer]:
    """Return the sender's and the receiver's buffer, that with the smaller window first."""
    buffers = []
    ends = ((transfer.sender, "tcp_wmem_max"), (transfer.receiver, "tcp_rmem_max"))
    for side, (end, key) in enumerate(ends):
        kernel = model.get_namespace_settings(end)
        path = (*_locate_namespace(model, end), "sysctls", key)
        buffers.append(_Buffer(path, int(kernel[key]), get_tcp_window_limits(kernel)[side]))
    return sorted(buffers, key=lambda each: each.window_bytes)


def _locate_namespace(model: Model, end: str) -> PathTuple:
    """Return the section of the scenario that has the sysctls of a task, a node or "outside"."""
    task = model.tasks.get(end)
    if task and "host" not in task.networks:
        return model.scenario.get_endpoint_path(task.endpoint)
    node = model.nodes.get(get_node_name(model, end))
    return ("nodes", node.group) if node else ("outside",)


def _find_buffer_ceiling(model: Model, owner: str, transfer: Transfer) -> _Ceiling:
    smaller, _ = _list_buffers(model, transfer)
    rate_bps = 8 * smaller.window_bytes / transfer.rtt_s
    text = message(
        "bottleneck.tcp_buffers",
        owner=owner,
        window_bytes=smaller.window_bytes,
        rtt_s=transfer.rtt_s,
        rate_bps=rate_bps,
        setting=format_key_path(smaller.path),
    )
    relief = size_buffers(model, transfer, SCALE_UP_FACTOR_TO_CONFIRM_BOTTLENECK)
    return _Ceiling("tcp_buffers", rate_bps, text, relief)


def size_buffers(model: Model, transfer: Transfer, scale: float) -> dict[PathTuple, int]:
    """Return the buffers that must grow for `scale` times the window, in powers of two bytes."""
    buffers = _list_buffers(model, transfer)
    window_bytes = scale * buffers[0].window_bytes
    return {
        each.path: round_up_sysctl(each.size_bytes * window_bytes / each.window_bytes)
        for each in buffers
        if each.window_bytes < window_bytes
    }


def round_up_sysctl(value: float) -> int:
    """Return the next power of two, or else the largest one that a sysctl can hold."""
    return 1 << min(math.ceil(math.log2(value)), MAX_SYSCTL_VALUE.bit_length() - 1)
