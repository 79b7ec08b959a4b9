"""The cost of DNS lookups through Docker's embedded server (127.0.0.11) and external resolvers.

A container on a user-defined network queries dockerd, which resolves the names on the container's
networks and forwards all others. A response holds all records in random order. If it is truncated,
the client repeats the query over TCP (daemon/libnetwork/resolver.go). Processes on a node query an
external resolver directly.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, SwarmNode, Task
from netsim.network.path.reachability import Reachability
from netsim.scenario.engine_versions import get_engine_behavior_value
from netsim.scenario.schema.targets import Target

#: A record limit that no name reaches.
UNLIMITED_RECORD_COUNT = 1 << 62
#: The values of `Reachability.kind` for which the client already has an address.
REACHABILITY_KINDS_WITHOUT_DNS = ("loopback", "host", "node", "own", "proxy")


class DnsConstants(NamedTuple):
    """Timeouts and message sizes of DNS. `data/dns.yaml` documents each field."""

    ttl_ps: int
    retry_ps: int
    tries: int
    udp_bytes: int
    header_bytes: int
    question_bytes: int
    record_bytes: int
    max_forwarded_queries: int
    forward_timeout_ps: int
    resolver_burst_ps: int

    def max_udp_records(self, name: str) -> int:
        """Return the number of A records for a name that fit in one UDP response."""
        available_bytes = (
            self.udp_bytes - self.header_bytes - self.question_bytes - len(name.encode())
        )
        return max(0, available_bytes // self.record_bytes)


def is_resolved_by_name(reachability: Reachability) -> bool:
    """Return whether the client finds the target through DNS on a network that they share."""
    return reachability.kind in ("vip", "direct")


@cache
def load_dns_constants() -> DnsConstants:
    """Load the DNS constants from `data/dns.yaml`."""
    return DnsConstants(**extract_data_table_values(load_data_table("dns.yaml")))


@dataclass(frozen=True, slots=True)
class DnsLookup:
    """How one client resolves one name.

    Attributes:
        node: The node that the client runs on.
        uses_embedded_dns: Whether the query goes to dockerd.
        upstream_ps: The time until an external resolver responds, or 0 if none is queried.
        max_udp_records: The number of records above which the query is repeated over TCP.
        record_count: The number of records at the start of the simulation.
        unknown_name_delay_ps: The time until the client learns that the name has no records.
    """

    node: str
    uses_embedded_dns: bool
    upstream_ps: int
    max_udp_records: int = 1
    record_count: int = 1
    unknown_name_delay_ps: int = 0


class DnsLookupCost(NamedTuple):
    """The time that one DNS lookup takes.

    Attributes:
        client_query_cpu_ps: CPU time of the client.
        tcp_retry_cpu_ps: CPU time of the client for repeating a truncated query over TCP.
        dockerd_answer_cpu_ps: CPU time of dockerd.
        wake_ps: Delay for waking up the threads involved.
        upstream_ps: Delay for the external resolver.
        conntrack_race_probability_ppb: Probability, in parts per billion, that the A and AAAA
            queries race to create the same conntrack entry. One is dropped (nf_conntrack_confirm),
            and the client retries.
    """

    client_query_cpu_ps: int
    tcp_retry_cpu_ps: int
    dockerd_answer_cpu_ps: int
    wake_ps: int
    upstream_ps: int = 0
    conntrack_race_probability_ppb: int = 0


def plan_dns_lookup(
    model: Model, reachability: Reachability, src: str, target: Target
) -> DnsLookup | None:
    """Work out how a client resolves its target.

    Args:
        model: The swarm.
        reachability: How `src` reaches `target`, from `determine_how_target_is_reached`.
        src: A task, a container, a node or "outside".
        target: The target as written in the scenario.

    Returns:
        The lookup, or None if the client uses an address or a hosts file.
    """
    name = target.host
    if (
        src == OUTSIDE_ENDPOINT
        or name in model.nodes
        or target.node
        or reachability.kind in REACHABILITY_KINDS_WITHOUT_DNS
    ):
        return None
    source = model.tasks.get(src)
    max_records = load_dns_constants().max_udp_records(name)
    count = len(reachability.candidates)
    if model.scenario.is_external(name):
        node = source.node if source else model.nodes[src]
        has_dns = source is not None and model.has_embedded_dns(source)
        upstream_ps = _get_resolver_latency_ps(model, node, name)
        return DnsLookup(node.name, has_dns, upstream_ps, max_records, count)
    if source is None or reachability.kind in ("nat", "routed"):
        return None  # A host-network process is called by its node's address.
    if not model.networks[reachability.network].driver.has_dns:
        return None
    return DnsLookup(
        source.node.name,
        uses_embedded_dns=True,
        upstream_ps=0,
        max_udp_records=max_records,
        record_count=count if reachability.balancer is None else min(1, count),  # One for a VIP.
        unknown_name_delay_ps=_unknown_name_delay_ps(model, source),
    )


def _get_resolver_latency_ps(model: Model, node: SwarmNode, name: str) -> int:
    """Return the time in which a node's resolver answers. It is never 0, which means no query."""
    scenario = model.scenario
    return scenario.nodes[node.group].resolver.latency or scenario.get_external_rtt_ps(name) or 1


def _unknown_name_delay_ps(model: Model, source: Task) -> int:
    """Return how long a container waits to learn that a name does not exist.

    dockerd forwards the query if it can. Otherwise, depending on its version, it fails the query at
    once or stays silent until the client gives up.
    """
    if source.gateway_network is not None:
        return _get_resolver_latency_ps(model, source.node, OUTSIDE_ENDPOINT)
    silent = (
        get_engine_behavior_value("unknown_name", model.scenario.release(source.node.group))
        == "silence"
    )
    return load_dns_constants().tries * load_dns_constants().retry_ps if silent else 0


def compute_dns_lookup_cost(
    model: Model, lookup: DnsLookup, records: int | None = None
) -> DnsLookupCost:
    """Compute the time of a lookup.

    Args:
        model: The swarm.
        lookup: The lookup, from `plan_dns_lookup`.
        records: The number of records in the response. Defaults to the initial number.
    """
    records = lookup.record_count if records is None else records
    profile = model.nodes[lookup.node].profile
    query, tcp, answer = (profile.cost(name) for name in ("dns.query", "dns.tcp", "dns.answer"))
    queries = 2 if lookup.uses_embedded_dns and records > lookup.max_udp_records else 1
    # With the embedded server, both dockerd and the client have to wake up.
    wakes = (2 if lookup.uses_embedded_dns else 1) * queries
    return DnsLookupCost(
        query.fixed_ps * queries,
        tcp.fixed_ps * (queries - 1),
        (answer.fixed_ps + answer.per_packet_ps * records) * queries
        if lookup.uses_embedded_dns
        else 0,
        profile.cost("core.wake").fixed_ps * wakes,
        lookup.upstream_ps or (0 if records else lookup.unknown_name_delay_ps),
        round(1e9 * profile.kernel["insert_race"]) if lookup.uses_embedded_dns else 0,
    )
