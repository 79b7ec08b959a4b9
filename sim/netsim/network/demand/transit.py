"""The time and the kernel's CPU time that one request and its response need on their way."""

from __future__ import annotations

from collections import defaultdict
from itertools import pairwise
from typing import NamedTuple

from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, get_node_name, share_by_node
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model
from netsim.network.path.dns import plan_dns_lookup
from netsim.network.path.routes import (
    build_link_specs_by_resource_name,
    build_reply_packet_path,
    build_request_packet_path,
    is_node_forwarding_packets,
)
from netsim.network.stage import PacketPath, StageExecutionContext


class Transit(NamedTuple):
    """The mean cost of one exchange of a flow, including its share of opening connections.

    Attributes:
        time_s: The time on the way, in both directions.
        node_cpu_s: The CPU time at each of the flow's stops.
        task_cpu_s: The part of it that the sending or receiving thread spends.
    """

    time_s: float
    node_cpu_s: tuple[float, ...] = ()
    task_cpu_s: tuple[float, ...] = ()


def compute_min_transit(model: Model, flow: Flow) -> Transit:
    """Return the cost that no batching or placement avoids: the round trip to an external host."""
    is_external = any(OUTSIDE_ENDPOINT in stop for stop in flow.stops)
    rtt_ps = model.scenario.get_external_rtt_ps(flow.reachability.external)
    return Transit(is_external * rtt_ps / PS_PER_S)


def estimate_transit(model: Model, flow: Flow) -> Transit:
    """Estimate a flow's cost from one of its packet paths, across different nodes if possible.

    ACKs, slow start, lookups of internal names and cold caches are left out.
    """
    client = flow.client
    task = model.tasks.get(flow.stops[-1][0])
    # Variants of a scenario share this cache although their workloads and their work can differ.
    settings = (
        flow.member.target,
        client.connection,
        client.dns,
        task and task.spec.work.connect_cpu,
    )
    key = "transit", flow.stops[0][0], flow.key_path, flow.member.target
    inputs = [share_by_node(model, stop) for stop in flow.stops], flow.message_bytes, settings
    known = model.packet_routes.get(key)
    if known is None or known[0] != inputs:
        known = model.packet_routes[key] = inputs, _compute_transit(model, flow)
    transit: Transit = known[1]
    return transit


def _compute_transit(model: Model, flow: Flow) -> Transit:
    hosts: list[str] = []
    nodes: list[str] = []
    for stop in flow.stops:
        hosts.append(next((x for x in stop if get_node_name(model, x) not in nodes), stop[0]))
        nodes.append(get_node_name(model, hosts[-1]))
    is_udp = len(flow.message_bytes) == 1
    policy = flow.client.connection
    connects = 0.0 if is_udp else policy.connects_per_request
    handshakes = connects * (1 + policy.tls)
    cost = _PathCost(model)
    forwards = [
        is_node_forwarding_packets(model, model.nodes[x]) for x in nodes if x in model.nodes
    ]
    key = flow.reachability.route_kind, *nodes, *forwards, tuple(flow.message_bytes), handshakes
    if key not in model.packet_routes:
        model.packet_routes[key] = _sum_path_costs(model, flow, hosts, handshakes).time_s
    cost.time_s.update(model.packet_routes[key])
    if handshakes:
        lookup = plan_dns_lookup(model, flow.reachability, hosts[0], flow.member.target)
        if lookup and not flow.client.dns.keeps_answer:
            cost.add_time("", StageExecutionContext.DELAY, connects * lookup.upstream_ps)
    for host in (hosts[0], hosts[-1]):
        if task := model.tasks.get(host):
            get_cost = task.node.profile.cost
            record = get_cost("tls.record")
            open_ps = (
                get_cost("tcp.socket").fixed_ps + policy.tls * get_cost("tls.handshake").fixed_ps
            )
            open_ps += task.spec.work.connect_cpu.mean * (host == hosts[-1])
            tls_ps = record.fixed_ps + record.per_byte_fs * sum(flow.message_bytes) / 1000
            cpu_ps = connects * open_ps + policy.tls * tls_ps
            cost.add_time(task.node.name, StageExecutionContext.THREAD, cpu_ps)
    # The chosen path need not be typical in whether it crosses the WAN.
    wan_s = _compute_wan_delay_s(model, [share_by_node(model, stop) for stop in flow.stops])
    wan_s -= _compute_wan_delay_s(model, [{node: 1.0} for node in nodes])
    thread_s, softirq_s = (
        [cost.time_s[node, context] / nodes.count(node) for node in nodes]
        for context in (StageExecutionContext.THREAD, StageExecutionContext.SOFTIRQ)
    )
    return Transit(
        sum(cost.time_s.values()) + wan_s * (len(flow.message_bytes) + 2 * handshakes),
        tuple(a + b for a, b in zip(thread_s, softirq_s, strict=True)),
        tuple(thread_s),
    )


def _sum_path_costs(model: Model, flow: Flow, hosts: list[str], handshakes: float) -> _PathCost:
    """Return the cost of a flow's messages and handshakes, given one host for each of its stops."""
    route = model, flow.reachability, hosts[0], hosts[-1], hosts[1] if hosts[2:] else None
    cost = _PathCost(model)
    is_udp = len(flow.message_bytes) == 1
    paths = build_request_packet_path(*route, udp=is_udp), build_reply_packet_path(*route)
    for path, size_bytes in zip(paths, flow.message_bytes, strict=False):
        cost.add_message(path, size_bytes, 1.0, is_udp=is_udp)
    if handshakes:
        for path in (build_request_packet_path(*route, is_new=True), paths[1]):
            cost.add_message(path, 0, handshakes)
    return cost


class _PathCost:
    """Adds up the time of packet stages by node and execution context."""

    def __init__(self, model: Model) -> None:
        self.links = build_link_specs_by_resource_name(model)
        self.time_s: dict[tuple[str, StageExecutionContext], float] = defaultdict(float)

    def add_time(self, node: str, context: StageExecutionContext, time_ps: float) -> None:
        self.time_s[node, context] += time_ps / PS_PER_S

    def add_message(
        self, path: PacketPath, size_bytes: int, count: float, *, is_udp: bool = False
    ) -> None:
        packets = max(1, -(-size_bytes // path.mss_bytes))
        skbs = max(1, -(-size_bytes // load_tcp_constants().unit_bytes))
        wire_ps = 0.0
        for stage in path.stages:
            if stage.context == StageExecutionContext.LINK:
                link = self.links[f"{stage.resource}{'1' if stage.link_count > 1 else ''}"]
                if link.rate_bps:  # Links work as a pipeline, so only the slowest counts.
                    wire_ps = max(wire_ps, 8 * size_bytes * PS_PER_S / link.rate_bps)
            elif size_bytes > stage.skip_up_to_payload_bytes:
                fixed_ps = stage.fixed_ps * (skbs if stage.resource else 1)
                if size_bytes and not is_udp:  # Datagrams may come in a burst, which is cheaper.
                    fixed_ps += stage.busy_message_ps
                data_ps = stage.per_packet_ps * packets + stage.per_byte_fs * size_bytes / 1000
                self.add_time(stage.node, stage.context, count * (fixed_ps + data_ps))
        self.add_time("", StageExecutionContext.LINK, count * wire_ps)


def _compute_wan_delay_s(model: Model, stops: list[dict[str, float]]) -> float:
    """Return the mean one-way delay between sites, given each stop's share by node."""
    if (wan := model.fabric.wan) is None:
        return 0.0
    sites = [
        sum_by_key((model.switch.site_of(model.nodes[name]), share) for name, share in stop.items())
        for stop in stops
        if OUTSIDE_ENDPOINT not in stop
    ]
    return sum(
        near[a] * far[b] * wan.get_one_way_latency_ps(a, b) / PS_PER_S
        for near, far in pairwise(sites)
        for a in near
        for b in far
    )
