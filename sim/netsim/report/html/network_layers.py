"""Grouping of the simulator's stages into the layers that an operator knows, such as VXLAN."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import groupby
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.core.stats.intervals import Estimate
from netsim.report.html.charts import BLUE, GRAY, GREEN, ORANGE, PINK, PURPLE, TEAL
from netsim.results.result import ResultData
from netsim.results.schema.setup import PathStage


class NetworkLayer(NamedTuple):
    """A part of the network stack, with its color in all diagrams."""

    label: str
    color: str = GRAY


class PacketPathSegment(NamedTuple):
    """Consecutive stages of a packet's path that belong to one layer on one node."""

    layer: NetworkLayer
    stages: list[str]
    duration_s: float


class NetworkTime(NamedTuple):
    """The time that a workload's median request spends in the swarm's network, and where most."""

    workload: str
    time_s: float
    share: float
    largest_layer: str


#: The layer of each stage, by the part of the stage's name before the first dot.
_LAYER_BY_STAGE_PREFIX = {
    prefix: layer
    for layer, prefixes in {
        NetworkLayer("NIC", BLUE): "nic irq lro rps gso vhost queue:nic_tx queue:nic_rx",
        NetworkLayer("Switch"): "switch queue:switch",
        NetworkLayer("Distance"): "wire",
        NetworkLayer("VXLAN", PURPLE): "vxlan",
        NetworkLayer("Geneve", PURPLE): "geneve",
        NetworkLayer("Bridge", TEAL): "bridge veth",
        NetworkLayer("macvlan", TEAL): "macvlan",
        NetworkLayer("ipvlan", TEAL): "ipvlan",
        NetworkLayer("VLAN", TEAL): "vlan",
        NetworkLayer("NAT", ORANGE): "nat conntrack",
        NetworkLayer("docker-proxy", ORANGE): "proxy",
        NetworkLayer("IPVS", PINK): "ipvs",
        NetworkLayer("IPsec", GREEN): "esp",
        NetworkLayer("VPN", GREEN): "vpn",
        NetworkLayer("TLS", GREEN): "tls",
        NetworkLayer("DNS", GREEN): "dns",
        NetworkLayer("TCP/IP"): "tcp udp ip",
        NetworkLayer("Waiting for TCP window"): "queue:tcp_window",
        NetworkLayer("CPU wake-up"): "core",
    }.items()
    for prefix in prefixes.split()
}
#: The parts of a request's latency that are not spent in the cluster's network.
_NON_NETWORK_LATENCY_COMPONENTS = {
    "app.work": "Application CPU time",
    "app.wait": "Application I/O wait",
    "outside": "Outside network",
    "queue:outside_window": "Outside network: TCP window",
    "dns.upstream": "Upstream DNS resolver",
    "queue:cpu": "Waiting for CPU",
    "queue:workers": "Waiting for a worker",
    "queue:threads": "Waiting for a thread",
    "queue:connection": "Waiting for a connection",
    "retry": "Failed attempts and backoff",
    "syn.retry": "SYN retransmissions",
    "queue:other": "Other waiting",
    "other": "Other",
}
_SWARM_NETWORK = "Swarm network"
#: A smaller part of a latency does not change the three digits that are shown.
_MIN_SHOWN_SHARE = 0.0005
LAYER_COLORS = dict(_LAYER_BY_STAGE_PREFIX.values())


def find_network_layer_of_packet_stage(stage: str) -> NetworkLayer:
    """Return the network layer that a packet processing stage belongs to.

    A stage that a plug-in defines gets a separate layer.
    """
    return _LAYER_BY_STAGE_PREFIX.get(
        stage.partition(".")[0], NetworkLayer(_NON_NETWORK_LATENCY_COMPONENTS.get(stage, stage))
    )


def sum_latency_by_component(seconds_by_stage: Mapping[str, Estimate]) -> dict[str, float]:
    """Add up the latency of a request's stages into broad components, such as "Waiting for CPU".

    Return the seconds by component name, largest first. All stages in the cluster's network count
    as one component.
    """
    return _sum_by_label(
        (_NON_NETWORK_LATENCY_COMPONENTS.get(stage, _SWARM_NETWORK), seconds)
        for stage, seconds in seconds_by_stage.items()
    )


def sum_latency_by_network_layer(seconds_by_stage: Mapping[str, Estimate]) -> dict[str, float]:
    """Add up the latency of a request's network stages by layer, such as VXLAN or NAT.

    Return the seconds by layer name, largest first.
    """
    return _sum_by_label(
        (find_network_layer_of_packet_stage(stage).label, seconds)
        for stage, seconds in seconds_by_stage.items()
        if stage not in _NON_NETWORK_LATENCY_COMPONENTS
    )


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


def _sum_by_label(labeled_seconds: Iterable[tuple[str, Estimate]]) -> dict[str, float]:
    totals_s = sum_by_key((label, each.value) for label, each in labeled_seconds if each.value)
    min_s = _MIN_SHOWN_SHARE * sum(totals_s.values())
    ranked = sorted(totals_s.items(), key=lambda item: -item[1])
    return {label: time_s for label, time_s in ranked if time_s >= min_s}


def group_hops_by_node(stages: Iterable[PathStage]) -> list[tuple[str, list[PacketPathSegment]]]:
    """Group the stages of a packet's path by the nodes that the packet crosses, in order.

    Within a node, consecutive stages of the same network layer are merged into one
    `PacketPathSegment`.
    """
    return [
        (
            node,
            [
                _merge_stages_into_path_segment(layer, list(in_layer))
                for layer, in_layer in groupby(
                    on_node, lambda stage: find_network_layer_of_packet_stage(stage.stage)
                )
            ],
        )
        for node, on_node in groupby(stages, lambda stage: stage.node)
    ]


def _merge_stages_into_path_segment(
    layer: NetworkLayer, stages: list[PathStage]
) -> PacketPathSegment:
    duration_s = sum(stage.duration_ns for stage in stages) / 1e9
    return PacketPathSegment(layer, [stage.stage for stage in stages], duration_s)
