"""The conntrack entries of each network namespace, to each of which nf_conntrack_max applies.

A connection has an entry in the containers at its ends, in the load balancer sandbox that it
passes, and in each host whose own network stack it passes. Only these decide whether a table is too
small, because a full table evicts the entries of DNS queries and VXLAN packets.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.flows import find_stops, get_node_name, share_by_node
from netsim.network.limits import dns, egress, firewalls, ipsec
from netsim.network.limits.alignment import reuses_tracked_ports
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connection_usage import ConnectionUsageEstimate
from netsim.network.limits.connections import (
    MIN_CONNECTIONS_TO_REPORT_PORT_USAGE,
    SNAT_PORT_COUNT,
    check_ephemeral_port_exhaustion,
    check_ipvs_idle_timeout,
    check_masquerade_port_exhaustion,
    check_snat_port_exhaustion,
    estimate_connection_usage,
    find_service_behind_routing_mesh,
    get_client_kernel,
    get_port_hold_s,
)
from netsim.network.limits.nat_ports import NatClient, find_max_load_factor
from netsim.network.linux.sysctl import (
    TIME_WAIT_SYSCTL,
    count_ephemeral_ports,
    load_conntrack_entry_bytes,
    load_conntrack_timeouts_ps,
)
from netsim.network.model.entities import Model, cached_per_model
from netsim.network.path.device_route import plan_route_through_devices
from netsim.network.path.reachability import Reachability
from netsim.scenario.problems import PathTuple

#: Random arrivals can fall short of their mean rate, so a table is only certain to fill up if the
#: expected usage exceeds its size by this factor.
USAGE_RATIO_FOR_CERTAIN_EXHAUSTION = 1.1


class _Namespace(NamedTuple):
    """The namespace of a task or of a network's load balancer on a node, or else the host's."""

    node: str
    task: str = ""
    network: str = ""


@dataclass
class _Table:
    """What the connections need of one namespace's conntrack table.

    Attributes:
        size: Its nf_conntrack_max.
        hold_s: How long a closed connection keeps its entry.
        entries: The entries by workload or call, if no client came back to a tracked port.
        ceiling: The most entries that any load can cause.
        kept: The entries of connections that stay open.
        clients: The ranges of ports from which new connections come, each with its share.
    """

    size: float
    hold_s: float
    entries: defaultdict[PathTuple, float] = field(default_factory=lambda: defaultdict(float))
    ceiling: float = 0.0
    kept: float = 0.0
    clients: defaultdict[NatClient, float] = field(default_factory=lambda: defaultdict(float))

    def count_entries(self) -> int:
        """Return the entries at this load. A connection from a reused port replaces an entry."""
        total = sum(self.entries.values())
        if any(reuses_tracked_ports(x.per_s, x.port_count) for x in self.clients):
            total = self.kept + sum(n * x.count_nat_ports(1) for x, n in self.clients.items())
        return round(total)

    def compute_usage(self) -> float:
        """Return the load as a share of that which fills the table."""
        usage = round(sum(self.entries.values())) / self.size  # Equal tables must stay equal.
        if (
            usage
            and self.kept < self.size
            and any(reuses_tracked_ports(x.per_s / usage, x.port_count) for x in self.clients)
        ):
            free = self.size - self.kept
            return (self.kept + free / _find_fill_factor(free, *self.clients.items())) / self.size
        return usage


@lru_cache(maxsize=256)  # The replicas of a service have equal tables.
def _find_fill_factor(size: float, *clients: tuple[NatClient, float]) -> float:
    return find_max_load_factor(dict(clients), size)


@limit_rule
def check_conntrack_table_capacity(model: Model) -> Iterator[Limit]:
    """Check that the connections fit in the conntrack table of the fullest namespace."""
    if not (found := _summarize_tables(model).fullest):
        return
    fullest, table = found
    entries = table.entries
    used = table.count_entries()
    maximum = round(table.size)
    if used < min(MIN_CONNECTIONS_TO_REPORT_PORT_USAGE, maximum / 2) and not _uses_mesh(model):
        return
    limit = make_limit(
        "conntrack",
        fullest.node,
        used,
        maximum,
        max(entries, key=entries.__getitem__),
        message(
            "limit.conntrack",
            node=fullest.node,
            task=fullest.task,
            network=fullest.network,
            used=used,
            max=maximum,
            hold_s=table.hold_s,
            memory_bytes=used * load_conntrack_entry_bytes(),
        ),
        message("limit.fix_conntrack"),
    )
    usage = table.compute_usage()
    yield limit if usage == limit.usage else limit.model_copy(update={"load_share": usage})


def _uses_mesh(model: Model) -> bool:
    demands = estimate_connection_usage(model)
    return any(find_service_behind_routing_mesh(model, x.source, x.member) for x in demands)


def _count_kept_entries(model: Model, demand: ConnectionUsageEstimate) -> float:
    """Return the entries of connections and UDP sockets that stay open."""
    if demand.on_demand:  # It has about as many connections as requests in progress.
        return 0
    section, name = demand.key_path[:2]
    load = model.scenario.load.get(str(name)) if section == "load" else None
    if not (load and load.datagram and load.rate):
        return demand.keep_alive_connection_count
    # A socket has an entry only for a while after each datagram.
    recent = load.rate.peak_per_s * load_conntrack_timeouts_ps()["udp"] / PS_PER_S
    return min(demand.keep_alive_connection_count, recent)


class _Summary(NamedTuple):
    """The fullest of a model's tables, and the usage of the fullest one on each flow's path."""

    fullest: tuple[_Namespace, _Table] | None
    usage_by_flow: dict[PathTuple, float]


@cached_per_model
def _summarize_tables(model: Model) -> _Summary:
    tables = _estimate_tables(model)
    usages = {namespace: table.compute_usage() for namespace, table in tables.items()}
    by_flow = {}
    for namespace in sorted(tables, key=usages.__getitem__):
        by_flow.update(dict.fromkeys(tables[namespace].entries, usages[namespace]))
    fullest = max(tables.items(), key=lambda each: usages[each[0]], default=None)
    return _Summary(fullest, by_flow)


def _estimate_tables(model: Model) -> dict[_Namespace, _Table]:
    """Return what the connections need of each namespace's table.

    A connection that reuses a port replaces the old entry, so too few ports cannot fill a table of
    its node's size at any load. Such a table is left out, because callers extrapolate the usage.
    """
    hold_s = load_conntrack_timeouts_ps()["time_wait"] / PS_PER_S
    tables: dict[_Namespace, _Table] = {}
    for demand in estimate_connection_usage(model):
        kept = _count_kept_entries(model, demand)
        if not (kept or demand.new_connections_per_s):
            continue
        client = NatClient(0, 1, 0, 0)
        ranges = 0
        if flow := demand.flow:
            ranges = demand.client_count * flow.address_count
            kernel = get_client_kernel(model, demand.source)
            port_count = count_ephemeral_ports(kernel)
            port_hold_s = get_port_hold_s(flow, kernel)
            client = NatClient(
                demand.new_connections_per_s / ranges, port_count, port_hold_s, hold_s
            )
            shares = _iter_shares(model, flow.reachability, flow.stops, ranges * port_count)
        elif found := find_stops(model, demand.edge, demand.member):
            shares = _iter_shares(model, *found, math.inf)
        else:
            continue
        for namespace, share, most in shares:
            is_host = not (namespace.task or namespace.network)
            if (table := tables.get(namespace)) is None:
                kernel = model.nodes[namespace.node].profile.kernel
                own_hold_s = kernel[TIME_WAIT_SYSCTL] if is_host else hold_s
                table = tables[namespace] = _Table(kernel["nf_conntrack_max"], own_hold_s)
            count = kept + demand.new_connections_per_s * table.hold_s
            # Open connections do not multiply with the load, but are worth showing for a host.
            table.ceiling += share * (most if is_host or count > kept else kept)
            can_fill = share * most >= table.size
            table.entries[demand.key_path] += share * (count if can_fill else min(count, most))
            table.kept += share * kept
            # A load balancer can have fewer ports than its clients.
            own = client if table.hold_s == hold_s else client._replace(nat_hold_s=table.hold_s)
            table.clients[own] += share * (ranges if can_fill else most / client.port_count)
    return {key: each for key, each in tables.items() if each.ceiling >= each.size}


def _iter_shares(
    model: Model, reach: Reachability, stops: Sequence[Sequence[str]], ports: float
) -> Iterator[tuple[_Namespace, float, float]]:
    """Yield each namespace on a path, its share of the connections, and the ports of them all."""
    senders = stops[0]
    backends = stops[-1]
    nodes: list[str] = []  # If possible, the route that stands for all has another at each stop.
    hosts: list[str] = []
    for stop in stops:
        hosts.append(next((x for x in stop if get_node_name(model, x) not in nodes), stop[0]))
        nodes.append(get_node_name(model, hosts[-1]))
    entry = hosts[1] if reach.entry_nodes else None
    balanced_ports = ports
    if reach.balancer:
        pairs = len(share_by_node(model, stops[-2])) * len(backends)
        balanced_ports = min(ports, SNAT_PORT_COUNT * pairs)
    for visit in plan_route_through_devices(model, reach, hosts[0], hosts[-1], entry).visits:
        if visit.node is None:
            continue
        index = nodes.index(visit.node.name)
        shares = share_by_node(model, stops[index])
        if index and reach.kind == "direct":  # A connection within a host has one entry there.
            local = share_by_node(model, senders)
            shares = {node: x * (1 - local.get(node, 0.0)) for node, x in shares.items()}
        for network in sorted(visit.list_conntrack_namespaces()):  # The host wins a tie.
            most = balanced_ports if network else ports
            yield from ((_Namespace(node, network=network), x, most) for node, x in shares.items())
    yield from _share_among_tasks(model, senders, ports)
    if reach.kind != "loopback":
        yield from _share_among_tasks(model, backends, balanced_ports)


def _share_among_tasks(
    model: Model, names: Sequence[str], ports: float
) -> Iterator[tuple[_Namespace, float, float]]:
    if names[0] in model.tasks and model.tracks_connections(model.tasks[names[0]]):
        for name in names:
            yield _Namespace(model.tasks[name].node.name, name), 1 / len(names), ports


#: The calculated limits that more load uses up, each with its kind of resource.
LOAD_LIMIT_RULES = (
    ("conntrack", check_conntrack_table_capacity),
    ("snat_ports", check_snat_port_exhaustion),
    ("snat_ports", check_masquerade_port_exhaustion),
    ("dns_queries", dns.check_resolver_rate_limit),
    ("ephemeral_ports", check_ephemeral_port_exhaustion),
    ("gateway_ports", egress.check_gateway_ports),
    ("external_rate", egress.check_external_rate_limits),
    ("firewall_connections", firewalls.check_firewall_connections),
    ("firewall_packets", firewalls.check_internet_packet_rate),
    ("public_rate", firewalls.check_public_rate),
    ("ipsec_packets", ipsec.check_sequence_numbers),
)


@cached_per_model
def estimate_table_usage(model: Model) -> dict[PathTuple, float]:
    """Return for each flow the share that is needed of its fullest table or range of ports."""
    shares = list(_summarize_tables(model).usage_by_flow.items())
    for rule in (
        check_snat_port_exhaustion,
        check_ephemeral_port_exhaustion,
        check_masquerade_port_exhaustion,
    ):
        shares += ((x.key_path, x.used / x.max) for x in rule(model) if x.max)
    if gateway := model.outside.nat_gateway:
        for held in egress.estimate_gateway_ports(model).values():
            shares += ((path, sum(held.values()) / gateway.port_count) for path in held)
    return dict(sorted(shares, key=lambda each: each[1]))


def find_exhausted_connection_table(model: Model) -> Limit | None:
    """Find a connection table that runs out during the simulated time.

    Requests then fail although no queue is overloaded.

    Args:
        model: The model to check.

    Returns:
        The first conntrack or port limit that the load is certain to exceed, or else an IPVS idle
        timeout that expires during the run. None if there is neither.
    """
    timeouts = load_conntrack_timeouts_ps()
    simulated_ps = model.scenario.duration + model.scenario.warmup_ps
    is_cold = model.scenario.start == "cold"
    for rule, timeout_name in (
        (check_conntrack_table_capacity, "time_wait"),
        (check_snat_port_exhaustion, "time_wait"),
        (check_ephemeral_port_exhaustion, "client_time_wait"),
    ):
        # A cold run that is shorter than the timeout reaches only part of the steady-state usage.
        fraction = min(1.0, simulated_ps / timeouts[timeout_name]) if is_cold else 1.0
        for limit in rule(model):
            if limit.usage * fraction > USAGE_RATIO_FOR_CERTAIN_EXHAUSTION:
                return limit
    idle_limits = check_ipvs_idle_timeout(model) if simulated_ps > timeouts["idle"] else ()
    return next((limit for limit in idle_limits if limit.status == "risk"), None)
