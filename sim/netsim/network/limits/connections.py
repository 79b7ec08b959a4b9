"""Limits that depend on the connection rate: SNAT ports and ephemeral ports.

A closed connection stays in each table for a timeout from `data/conntrack.yaml`, so by Little's law
a table holds the rate of new connections times that timeout. When a table is full, only some
connections fail, so these limits are soft. Closed-loop users are counted at the rate they would
reach if responses took no time.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping

from netsim.core.data_files import load_data_table
from netsim.core.grouping import sum_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import Flow, get_node_name, group_flows_by_path, list_flows
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connection_usage import ConnectionUsageEstimate
from netsim.network.limits.nat_ports import NatClient, find_max_load_factor
from netsim.network.limits.pools import (
    estimate_held_connections,
    estimate_high_water_mark,
    get_growth_time_s,
)
from netsim.network.linux.sysctl import (
    TIME_WAIT_SYSCTL,
    can_evict_closing_nat_entries,
    count_ephemeral_ports,
    has_snat_port_race,
    load_conntrack_timeouts_ps,
    reuses_time_wait_ports,
)
from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, cached_per_model
from netsim.network.path.reachability import UnreachableError, determine_how_target_is_reached
from netsim.scenario.call_graph import AnyEdge, Member
from netsim.scenario.clients import get_effective_policy
from netsim.scenario.fan_out import count_session_calls, count_visits
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import LOCALHOST
from netsim.scenario.time_scales import estimate_handling_ps

#: Ports that the kernel can choose when it translates a source port of 1024 or above
#: (nf_nat_l4proto_unique_tuple in nf_nat_core.c).
SNAT_PORT_COUNT = 65_536 - 1_024
#: Port usage by fewer keep-alive connections than this is not reported.
MIN_CONNECTIONS_TO_REPORT_PORT_USAGE = 1_000


@cached_per_model
def estimate_connection_usage(model: Model) -> list[ConnectionUsageEstimate]:
    """Estimate the connections of every workload and of the calls that its requests cause."""
    rates = {name: peak_request_rate(load) for name, load in model.scenario.load.items()}
    rps_by_owner = sum_by_key(
        (model.graph.pools.get(edge, (edge,))[0], rates[name] * count)
        for edge, visits in count_visits(model.scenario).items()
        for name, count in visits.items()
    )
    edges = sorted(rps_by_owner, key=lambda edge: edge.path[0] != "load")
    demands = [each for edge in edges for each in _estimate_pool(model, edge, rps_by_owner[edge])]
    return [*demands, *estimate_session_connections(model)]


def _estimate_pool(model: Model, edge: AnyEdge, rps: float) -> Iterator[ConnectionUsageEstimate]:
    """Yield the connections to each member of a workload, or of the calls that share a pool."""
    spec = edge.spec
    policy = spec.connection
    clients = _count_senders(model, edge.source)
    kept = policy.max_kept_connections * clients
    ends: tuple[str, ...] = edge.source, edge.callee_label
    is_lazy = not policy.is_channel
    if isinstance(spec, WorkloadSpec):
        kept = policy.max_kept_connections
        ends = (str(edge.path[1]),)
        # The rate of users without a think time is not known, so their pool may be full.
        is_lazy = is_lazy and bool(rps) and not (policy.is_used_in_turn or spec.datagram)
    # Only a run shows if a pool overflows.
    per_s = rps * max(policy.connects_per_request, model.measured_connects.get(ends, 0.0))
    if isinstance(spec, WorkloadSpec) and spec.datagram:  # A UDP socket is one lasting flow.
        per_s = 0.0
        kept = spec.flows
        clients = min(clients, spec.flows)
    paths = (each.path for each in model.graph.pools.get(edge, (edge,)))
    flows = next(filter(None, map(group_flows_by_path(model).get, paths)), [])
    flow_by_host = {(x.member.name, x.member.target.node): x for x in flows}
    for member in edge.serving:
        own = per_s * member.share, math.ceil(kept * member.share), max(1, clients)
        flow = flow_by_host.get((member.name, member.target.node))
        on_demand = (spec, rps * member.share) if is_lazy else None
        yield ConnectionUsageEstimate(edge, member, *own, edge.path, flow, on_demand)


def estimate_session_connections(model: Model) -> Iterator[ConnectionUsageEstimate]:
    """Estimate the connections that long-lived client sessions keep open.

    For each session workload, the first item is the clients' connections to their target. The other
    items are the connections that proxies open to pass those sessions on.
    """
    scenario = model.scenario
    for name, load in scenario.sessions.items():
        own: dict[AnyEdge, float] = {model.graph.workloads[name]: 1.0}
        for edge, share in [*own.items(), *count_session_calls(scenario, name).items()]:
            clients = max(1, _count_senders(model, edge.source))
            for member in edge.serving:
                count = round((load.sessions or 0) * share * member.share)
                yield ConnectionUsageEstimate(edge, member, 0.0, count, clients, ("load", name))


def peak_request_rate(load: WorkloadSpec) -> float:
    """Return a workload's highest request rate in req/s.

    The result is 0 for simulated users without think time, whose rate depends on the response time.
    """
    if load.rate is not None:
        return load.rate.peak_per_s
    think_s = load.think_time.mean / PS_PER_S
    return (load.users or 0) / think_s if think_s > 0 else 0.0


def _count_senders(model: Model, source: str) -> int:
    """Return the number of external clients or of an endpoint's tasks, or 1 for another source."""
    if source == OUTSIDE_ENDPOINT:
        return model.scenario.outside.clients
    return len(model.tasks_of(source)) if source in model.graph.handlers else 1


def nodes_receiving_external_traffic(model: Model) -> list[str]:
    """Return the nodes that receive external connections. They share the connections equally."""
    nodes = [name for name in model.entry_nodes() if name in model.nodes]
    return nodes[:1] if model.outside.load_balancer.effective_algorithm == "first" else nodes


def find_service_behind_routing_mesh(model: Model, source: str, member: Member) -> str | None:
    """Return the service that a connection reaches through the routing mesh, or else None."""
    if source != OUTSIDE_ENDPOINT:
        return None
    endpoint = member.name
    is_published = any(
        port.mode == "ingress" and member.target.port in (None, port.published)
        for port in model.ports_of(endpoint)
    )
    return endpoint if is_published and endpoint in model.services else None


def iter_mesh_workloads(model: Model) -> Iterator[tuple[str, WorkloadSpec, Member]]:
    """Yield the name, settings and destination of each workload that uses the routing mesh."""
    for name, load in model.scenario.load.items():
        for member in model.graph.workloads[name].serving:
            if find_service_behind_routing_mesh(model, load.from_, member):
                yield name, load, member


def _closed_connections_hold_nat_ports(model: Model, node: str) -> bool:
    """Return whether closed connections can use up a node's source NAT ports (before Linux 6.5)."""
    return not can_evict_closing_nat_entries(model.get_kernel_settings(node)["version"])


@limit_rule
def check_snat_port_exhaustion(model: Model) -> Iterator[Limit]:
    """Check that the routing mesh has enough source NAT ports for connections to each task."""
    nodes = nodes_receiving_external_traffic(model)
    affected = [node for node in nodes if _closed_connections_hold_nat_ports(model, node)]
    hold_s = load_conntrack_timeouts_ps()["time_wait"] / PS_PER_S
    for demand in estimate_connection_usage(model):
        service = find_service_behind_routing_mesh(model, demand.source, demand.member)
        if (
            service is None
            or not affected
            or not model.services[service]
            or demand.new_connections_per_s == 0
        ):
            continue
        used = round(
            demand.new_connections_per_s * hold_s / len(nodes) / len(model.services[service])
        )
        yield make_limit(
            "snat-ports",
            f"{affected[0]} -> {service}",
            used,
            SNAT_PORT_COUNT,
            demand.key_path,
            message(
                "limit.snat_ports",
                node=affected[0],
                service=service,
                used=used,
                max=SNAT_PORT_COUNT,
                hold_s=hold_s,
            ),
            message("limit.fix_snat_ports"),
        )


@limit_rule
def check_ephemeral_port_exhaustion(model: Model) -> Iterator[Limit]:
    """Check that each client has enough ephemeral ports for its connections to a destination.

    A port is in use while its connection is open or in TIME_WAIT. On nodes with little memory,
    tcp_max_tw_buckets keeps any load from filling the range. The status is "near" once half of the
    ports are in use, because connect() then becomes slow, or if they would run out if the client
    closed all of its connections first.
    """
    for demand in estimate_connection_usage(model):
        flow = demand.flow
        # With docker-proxy, the limit is that of its own connection, which is not on loopback.
        kind = flow.reachability.kind if flow else ""
        sender = (
            get_node_name(model, flow.stops[0][0]) if flow and kind == "proxy" else demand.source
        )
        # A client has the whole range of ports for each destination address.
        clients = 1 if kind == "proxy" else demand.client_count
        range_count = clients * (flow.address_count if flow else 1)
        keep_alive = estimate_held_connections(model, demand) / range_count
        kernel = get_client_kernel(model, sender)
        is_reused = reuses_time_wait_ports(kernel, is_loopback=kind == "loopback")
        hold_ps = load_conntrack_timeouts_ps()[
            "time_wait_reuse" if is_reused else "client_time_wait"
        ]
        maximum = count_ephemeral_ports(kernel)
        share = flow.client.time_wait_share if flow else 1
        closed = demand.new_connections_per_s * hold_ps / PS_PER_S / range_count
        most = kernel["tcp_max_tw_buckets"] + keep_alive
        if most < maximum:  # Up to half of the ports, connect() does not even search for long.
            closed = min(closed, kernel["tcp_max_tw_buckets"]) if most > maximum / 2 else 0
        if closed == 0 and keep_alive < MIN_CONNECTIONS_TO_REPORT_PORT_USAGE:
            continue
        waiting = 0.0  # An external service can take seconds, and the port is in use meanwhile.
        if flow and flow.client.connection.kind == "new" and flow.reachability.external:
            open_s = estimate_handling_ps(model.scenario, flow.member.name) / PS_PER_S
            waiting = demand.new_connections_per_s * open_s / range_count
        used = round(closed * share + keep_alive + waiting)
        is_pooled = keep_alive > closed
        owner = f"docker-proxy on {sender}" if kind == "proxy" else sender
        fix = message("limit.fix_proxy_ports") if kind == "proxy" else None
        limit = make_limit(
            "client-ports",
            f"{owner} -> {demand.member.target}",
            used,
            maximum,
            demand.key_path,
            message(
                "limit.client_ports",
                source=sender,
                is_docker_proxy=kind == "proxy",
                destination=str(demand.member.target),
                used=used,
                max=maximum,
                hold_s=None if is_pooled else hold_ps / PS_PER_S,
                race=(share, round(closed)) if share < 1 else None,
                search_s=maximum / 2 * load_tcp_constants().port_probe_ps / PS_PER_S,
            ),
            message("limit.fix_pool_ports")
            if is_pooled
            else fix or message("limit.fix_time_wait_ports"),
            near_fraction=min(0.5, share or 1),
        )
        is_capped = most < maximum and not is_pooled
        yield limit.model_copy(update={"load_share": 0.0}) if is_capped else limit


def has_port_search_cycle(limit: Limit) -> bool:
    """Return whether a client's search for ports is slow only in a part of each TIME_WAIT period.

    At tcp_max_tw_buckets, further sockets close at once. The others expire in the order in which
    they came, and only while they do is a port found quickly.
    """
    return limit.id == "client-ports" and limit.load_share == 0 and limit.status != "ok"


def get_client_kernel(model: Model, source: str) -> Mapping[str, float]:
    """Return the sysctls of the sender that can keep the most sockets in TIME_WAIT."""
    names = [task.name for task in model.tasks_of(source)] or [source]
    return max(
        map(model.get_namespace_settings, names), key=lambda kernel: kernel["tcp_max_tw_buckets"]
    )


@limit_rule
def check_masquerade_port_exhaustion(model: Model) -> Iterator[Limit]:
    """Check that a node has enough source NAT ports for its containers' outbound connections.

    All containers on a node share one range of ports for each destination address.
    """
    kept = defaultdict[tuple[str, str], float](float)
    clients: dict[tuple[str, str], Counter[NatClient]] = defaultdict(Counter)
    first_flows: dict[tuple[str, str], Flow] = {}
    connecting = defaultdict[tuple[str, str], set[str]](set)
    for demand in sorted(estimate_connection_usage(model), key=lambda x: -x.new_connections_per_s):
        flow = demand.flow
        target = demand.member.target
        if flow is None or not (target.node or flow.reachability.kind in ("nat", "routed")):
            continue
        if target.node == LOCALHOST:  # The host network is never masqueraded.
            continue
        ranges = demand.client_count * len(flow.stops[1])
        held = estimate_held_connections(model, demand)
        # A published port is reached at its node's address, like any other port of that node.
        host = Target(target.node) if target.node else target
        for task in flow.stops[0]:
            if is_masqueraded(model, task, host):
                key = get_node_name(model, task), flow.reachability.external or str(target)
                kept[key] += held / ranges
                per_s = demand.new_connections_per_s / ranges
                clients[key][_describe_nat_client(model, flow, task, per_s)] += 1
                first_flows.setdefault(key, flow)
                connecting[key].update([task] if per_s else [])
    for key, flow in first_flows.items():
        yield from _make_masquerade_limit(model, *key, flow, kept[key], clients[key])
        yield from _make_snat_race_limit(model, *key, flow, len(connecting[key]))


def _make_snat_race_limit(
    model: Model, node: str, destination: str, flow: Flow, count: int
) -> Iterator[Limit]:
    """Yield the risk that `count` containers that keep connecting race for a node's NAT ports."""
    if count > 1 and has_snat_port_race(model.get_kernel_settings(node)["version"]):
        detail = message("limit.snat_race", node=node, destination=destination, count=count)
        where = f"{node} -> {destination}"
        fix = message("limit.fix_snat_race")
        yield make_limit("snat-race", where, count, None, flow.key_path, detail, fix)


def get_port_hold_s(flow: Flow, kernel: Mapping[str, float]) -> float:
    """Return the mean time for which a closed connection occupies a port of its client."""
    is_reused = reuses_time_wait_ports(kernel, is_loopback=flow.reachability.kind == "loopback")
    closed_ps = load_conntrack_timeouts_ps()["time_wait_reuse" if is_reused else "client_time_wait"]
    return closed_ps * flow.client.time_wait_share / PS_PER_S


def _describe_nat_client(model: Model, flow: Flow, task: str, per_s: float) -> NatClient:
    kernel = model.get_namespace_settings(task)
    open_ps = 0.0  # A pool's open connections are counted separately.
    if flow.client.connection.kind == "new":
        open_ps = estimate_handling_ps(model.scenario, flow.member.name)
    lingers = _closed_connections_hold_nat_ports(model, get_node_name(model, task))
    return NatClient(
        per_s,
        count_ephemeral_ports(kernel),
        open_ps / PS_PER_S + get_port_hold_s(flow, kernel),
        open_ps / PS_PER_S + lingers * kernel[TIME_WAIT_SYSCTL],
    )


def _make_masquerade_limit(
    model: Model, node: str, destination: str, flow: Flow, kept: float, clients: Counter[NatClient]
) -> Iterator[Limit]:
    """Yield the limit on a node's new connections per second, or else on its open connections.

    The first is a rate because the ports in use are not proportional to the load.
    """
    ports = int(model.get_kernel_settings(node)["masquerade_ports"])
    free = ports * load_data_table("conntrack.yaml")["usable_nat_ports"]["value"] - kept
    factor = find_max_load_factor(clients, free) if free > 0 else math.inf
    if factor < math.inf:
        used = len(flow.stops[1]) * sum(each.per_s * count for each, count in clients.items())
        maximum = used * factor
        detail = message(
            "limit.masquerade_rate",
            node=node,
            destination=destination,
            used=used,
            max=maximum,
            ports=ports,
            hold_s=max(each.nat_hold_s for each in clients),
        )
        fix = message("limit.fix_masquerade_rate")
    elif kept >= min(MIN_CONNECTIONS_TO_REPORT_PORT_USAGE, ports / 2):
        used = round(kept)
        maximum = ports
        fix = message("limit.fix_masquerade_ports")
        detail = message(
            "limit.masquerade_ports", node=node, destination=destination, used=used, max=ports
        )
    else:
        return
    where = f"{node} -> {destination}"
    yield make_limit("masqueraded-ports", where, used, maximum, flow.key_path, detail, fix)


def is_masqueraded(model: Model, task: str, destination: Target) -> bool:
    """Return whether a task reaches a destination through source NAT to its node's address."""
    try:
        return determine_how_target_is_reached(model, task, destination).kind == "nat"
    except UnreachableError:
        return False


@limit_rule
def check_ipvs_idle_timeout(model: Model) -> Iterator[Limit]:
    """Compare the time between requests, and that until a response, with IPVS's idle timeout."""
    if not model.scenario.swarm.uses_ipvs:
        return
    timeout_s = load_conntrack_timeouts_ps()["idle"] / PS_PER_S
    pool_rates = _estimate_rates_per_pool(model)
    for flow in list_flows(model):
        ends = filter(None, (model.tasks.get(stop[0]) for stop in flow.stops))
        if not flow.reachability.balancer or any(task.refreshes_ipvs_entries for task in ends):
            continue
        client = flow.client
        callee = model.tasks[flow.stops[-1][0]].endpoint
        name = str(flow.key_path[1])
        policy = get_effective_policy(model.scenario, client)
        probe_ps = policy.keepalive.interval if policy.keepalive else math.inf
        # Other routes and calls may be rare, so this is the wait that every request has.
        keys = model.graph.list_handlers(callee, client.route)
        handlers = (model.graph.get_handler(key) for key, _ in keys)
        wait_ps = min(each.cpu.mean + each.io_wait.mean for each in handlers)
        idle_s = min(wait_ps, probe_ps, client.timeout or math.inf) / PS_PER_S
        rate = pool_rates[flow.key_path, flow.member.name]
        has_response = len(flow.message_bytes) > 1
        if idle_s > timeout_s and has_response:
            detail = message("limit.ipvs_late", service=callee, idle_s=idle_s, timeout_s=timeout_s)
            fix = message("limit.fix_ipvs_late", service=callee)
        elif policy.kind == "pool" and rate:
            idle_s = min(_count_connections_in_turn(model, flow, rate) / rate, probe_ps / PS_PER_S)
            if policy.idle is not None and policy.idle < timeout_s * PS_PER_S:
                idle_s = min(idle_s, policy.idle / PS_PER_S)
            detail = message("limit.ipvs_idle", workload=name, idle_s=idle_s, timeout_s=timeout_s)
            fix = message("limit.fix_ipvs_idle")
        else:
            continue
        where = f"{flow.source} -> {callee}"
        used = round(idle_s, 1)
        yield make_limit("ipvs-idle", where, used, timeout_s, flow.key_path, detail, fix)


def _estimate_rates_per_pool(model: Model) -> dict[tuple[PathTuple, str], float]:
    """Return for each flow the requests per second on its pool, or on that of a caller's task."""
    rates = {name: peak_request_rate(load) for name, load in model.scenario.load.items()}
    by_path = group_flows_by_path(model)
    found = {
        (flow.key_path, flow.member.name): peak_request_rate(flow.client)
        for flow in list_flows(model)
        if isinstance(flow.client, WorkloadSpec)
    }
    for calls in {id(each): each for each in model.graph.pools.values()}.values():
        flows = [flow for call in calls for flow in by_path.get(call.path, ())]
        # The rate of users without a think time is not known, but it is high.
        is_known = all(rates[name] for flow in flows for name in flow.visits)
        totals = sum_by_key((x.member.name, is_known * x.compute_rps(rates)) for x in flows)
        for flow in flows:
            found[flow.key_path, flow.member.name] = totals[flow.member.name] / len(flow.stops[0])
    return found


def _count_connections_in_turn(model: Model, flow: Flow, rate_per_s: float) -> int:
    """Return how many connections of a pool share its requests, at a given rate."""
    policy = get_effective_policy(model.scenario, flow.client)
    if isinstance(flow.client, WorkloadSpec):
        return policy.size
    if policy.order != "fifo":  # The same connection serves all calls that do not overlap.
        return 1
    response_s = estimate_handling_ps(model.scenario, flow.member.name) / PS_PER_S
    peak = estimate_high_water_mark(rate_per_s, max(response_s, 1e-3), get_growth_time_s(policy))
    return min(policy.size, max(1, peak, policy.min_size))


@limit_rule
def check_tasks_without_connections(model: Model) -> Iterator[Limit]:
    """Find services in which some tasks get no traffic, because clients keep too few connections.

    Every node that accepts routing mesh connections does its own round robin, and the nodes list
    the tasks in similar orders. With few keep-alive connections per node, the last tasks get none.
    """
    node_count = len(nodes_receiving_external_traffic(model))
    for name, load, member in iter_mesh_workloads(model):
        service = member.name
        connection = load.connection
        if load.bulk is not None or connection.kind == "new" or node_count < 2:
            continue
        tasks = len(model.services[service])
        reached = -(-connection.size // node_count)
        is_round_robin = model.scenario.get_scheduler(service) in ("rr", "wrr")
        is_permanent = connection.requests is None and connection.max_age is None
        if is_round_robin and is_permanent and reached < tasks:
            yield make_limit(
                "uneven-balancing",
                f"{name} -> {service}",
                tasks,
                reached,
                ("load", name),
                message(
                    "limit.round_robin_coverage",
                    workload=name,
                    service=service,
                    tasks=tasks,
                    reached=reached,
                    connections=connection.size,
                    entry_nodes=node_count,
                ),
                message("limit.fix_round_robin_coverage"),
            )


@limit_rule
def check_multiplexed_connection_spread(model: Model) -> Iterator[Limit]:
    """Find services in which some tasks get no requests from a multiplexing caller.

    A caller that multiplexes requests, as gRPC does, keeps only a few connections open. Each
    reaches one task, so tasks stay idle if there are more tasks than connections.
    """
    scenario = model.scenario
    for edge, member in ((x, member) for x in model.graph.edges for member in x.serving):
        path = edge.path
        caller = edge.spec
        policy = caller.connection
        source = edge.source
        if (
            policy.streams == 1
            or source not in scenario.endpoints
            or getattr(caller, "discovery", None) is not None
        ):
            continue
        service = member.name
        if service not in scenario.services or policy.max_age or policy.max_requests_per_connection:
            continue
        sees_tasks = member.target.is_tasks or scenario.services[service].endpoint_mode == "dnsrr"
        tasks = len(model.services[service])
        senders = len(model.tasks_of(source))
        is_total = path[0] == "load" and caller.client is None
        reached = max(senders, policy.size) if is_total else senders * policy.size
        if 0 < reached < tasks and not (sees_tasks and policy.balance == "round_robin"):
            text = message(
                "limit.channel_coverage",
                caller=source,
                service=service,
                tasks=tasks,
                reached=reached,
            )
            fix = message("limit.fix_channel_coverage", service=service)
            yield make_limit(
                "uneven-balancing", f"{source} -> {service}", tasks, reached, path, text, fix
            )
