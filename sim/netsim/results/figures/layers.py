"""Adds up the time in the simulator's stages by the layers that an operator knows."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import groupby
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.core.stats.intervals import Estimate
from netsim.results.result import ResultData
from netsim.results.schema.setup import PathStage

#: The layer of a stage, by the part of its name before the first dot. The first part names a layer.
_LAYER_BY_PREFIX = {
    prefix: prefixes.split()[0]
    for prefixes in (
        "nic irq lro rps gso vhost queue:nic_tx queue:nic_rx",
        "switch queue:switch",
        "bridge veth",
        "nat conntrack",
        "tcp udp ip",
        *("wire", "vxlan", "geneve", "macvlan", "ipvlan", "vlan", "proxy", "ipvs"),
        *("esp", "vpn", "tls", "dns", "core"),
    )
    for prefix in prefixes.split()
}
#: The parts of a request's latency that are not spent in the swarm's network.
_OTHER_COMPONENTS = frozenset(
    ("app.work", "app.wait", "outside", "dns.upstream", "retry", "syn.retry", "other")
) | {f"queue:{x}" for x in ("outside_window", "cpu", "workers", "threads", "connection", "other")}
#: The component that has all other stages.
SWARM_NETWORK = "swarm_network"
#: A smaller part of a latency does not change the three digits that are shown.
_MIN_SHOWN_SHARE = 0.0005


class PacketPathSegment(NamedTuple):
    """Consecutive stages of a packet's path that belong to one layer on one node."""

    layer: str
    stages: list[str]
    duration_s: float


class NetworkTime(NamedTuple):
    """The time that a workload's median request spends in the swarm's network, and where most."""

    workload: str
    time_s: float
    share: float
    largest_layer: str


def find_layer(stage: str) -> str:
    """Return the layer of a stage, such as `bridge` for `veth`. A plug-in's is its own layer."""
    if stage in _OTHER_COMPONENTS:
        return stage
    return _LAYER_BY_PREFIX.get(stage.partition(".")[0], stage)


def sum_latency_by_component(seconds_by_stage: Mapping[str, Estimate]) -> dict[str, float]:
    """Return the seconds of a request in each component, such as `queue:cpu`, the largest first."""
    return _sum_and_rank(
        (stage if stage in _OTHER_COMPONENTS else SWARM_NETWORK, seconds)
        for stage, seconds in seconds_by_stage.items()
    )


def sum_latency_by_network_layer(seconds_by_stage: Mapping[str, Estimate]) -> dict[str, float]:
    """Return the seconds of a request in each layer of the swarm's network, the largest first."""
    return _sum_and_rank(
        (find_layer(stage), seconds)
        for stage, seconds in seconds_by_stage.items()
        if stage not in _OTHER_COMPONENTS
    )


def _sum_and_rank(named_seconds: Iterable[tuple[str, Estimate]]) -> dict[str, float]:
    totals_s = sum_by_key((name, each.value) for name, each in named_seconds if each.value)
    min_s = _MIN_SHOWN_SHARE * sum(totals_s.values())
    ranked = sorted(totals_s.items(), key=lambda item: -item[1])
    return {name: time_s for name, time_s in ranked if time_s >= min_s}


def list_network_times(result: ResultData) -> list[NetworkTime]:
    """Return the network's part of each workload's median latency, the largest share first."""
    times = []
    for name, workload in result.workload_metrics.items():
        stages = workload.attribution.get("p50", {})
        layers_s = sum_latency_by_network_layer(stages)
        if layers_s and workload.speed_bps is None:
            time_s = sum(layers_s.values())
            share = time_s / sum(each.value or 0.0 for each in stages.values())
            times.append(NetworkTime(name, time_s, share, next(iter(layers_s))))
    return sorted(times, key=lambda each: -each.share)


def group_hops_by_node(stages: Iterable[PathStage]) -> list[tuple[str, list[PacketPathSegment]]]:
    """Group the stages of a packet's path by the nodes that the packet crosses, in order.

    Within a node, consecutive stages of the same network layer are merged into one
    `PacketPathSegment`.
    """
    by_node = groupby(stages, lambda stage: stage.node)
    return [(node, list(_iter_segments(on_node))) for node, on_node in by_node]


def sum_hops_s(hops: Iterable[PacketPathSegment]) -> float:
    """Return the time that a packet spends in some segments, such as those on one node."""
    return sum(each.duration_s for each in hops)


def _iter_segments(stages: Iterable[PathStage]) -> Iterator[PacketPathSegment]:
    for layer, group in groupby(stages, lambda stage: find_layer(stage.stage)):
        own = list(group)
        duration_s = sum(each.duration_ns for each in own) / 1e9
        yield PacketPathSegment(layer, [each.stage for each in own], duration_s)
