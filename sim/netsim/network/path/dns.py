"""What a name costs: the embedded DNS server of containers, 127.0.0.11, and the resolvers outside.

Every container on a network with names asks its engine, which knows the names of the container's networks and asks
on for all others. Answers come in random order and with all records; one that is too long for a datagram is cut, and
the client asks again over TCP (daemon/libnetwork/resolver.go). Processes on a node ask the resolver outside.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import NamedTuple

from netsim.core.data_files import extract_values, load_data_table
from netsim.network.model.entities import OUTSIDE, Model, Task
from netsim.network.path.reachability import Reachability
from netsim.scenario.engine_versions import get_engine_value
from netsim.scenario.schema.work import NODE_SEPARATOR

#: More records than any name has.
UNLIMITED_RECORDS = 1 << 62
#: Ways to a target of which no name is asked.
KINDS_WITHOUT_LOOKUP = ("loopback", "host", "node", "own", "proxy")


class DnsTable(NamedTuple):
    """Constants of DNS, sizes in bytes; sources stand in ``data/dns.yaml``."""

    ttl_ps: int
    retry_ps: int
    tries: int
    udp_bytes: int
    header_bytes: int
    question_bytes: int
    record_bytes: int
    forwarded: int
    patience_ps: int

    def max_udp_records(self, name: str) -> int:
        """How many addresses of a name an answer over UDP holds."""
        room = self.udp_bytes - self.header_bytes - self.question_bytes - len(name.encode())
        return max(0, room // self.record_bytes)


def is_resolved_by_name(reached: Reachability) -> bool:
    """Whether the address that a client asks is found by a name on the network that it goes by."""
    return reached.kind in ("vip", "direct")


@cache
def dns_table() -> DnsTable:
    """The shipped table."""
    return DnsTable(**extract_values(load_data_table("dns.yaml")))


@dataclass(frozen=True, slots=True)
class DnsLookup:
    """How a client looks up one name. ``node``: where it runs; ``engine``: whether the node's engine is asked;
    ``upstream_ps``: time until the world outside has answered, 0 if it is not asked; ``_unknown_name_delay_ps``: the same of a name
    that the engine does not have (at the moment), and so asks for outside; ``over_udp``: the most records that come
    without a second query; ``records``: how many there are when the clock starts, of which the client takes one."""

    node: str
    uses_embedded_dns: bool
    upstream_ps: int
    max_udp_records: int
    record_count: int
    unknown_name_ps: int = 0

    @property
    def picks(self) -> bool:
        """Whether there are several addresses to choose from."""
        return self.record_count > 1


class LookupCost(NamedTuple):
    """Times in ps: the client's thread, of that the query over TCP, the engine's thread, cores that wake up, and the
    world outside.
    ``race_ppb``: how many of 10**9 tries lose one of their two queries, which both enter conntrack from one socket
    (nf_conntrack_confirm drops the second of two equal entries); the client then waits and asks again."""

    query_ps: int
    tcp_ps: int
    answer_ps: int
    wake_ps: int
    upstream_ps: int = 0
    race_ppb: int = 0


def plan_lookup(model: Model, reached: Reachability, src: str, target: str) -> DnsLookup | None:
    """How ``src`` looks up ``target``; None if it needs no name: it asks an address or knows it from a file."""
    name = target.partition(":")[0]
    if (
        src == OUTSIDE
        or name in model.nodes
        or NODE_SEPARATOR in target
        or reached.kind in KINDS_WITHOUT_LOOKUP
    ):
        return None
    if (
        reached.kind in ("nat", "routed") and name != OUTSIDE
    ):  # a node's process, at an address of its node
        return None
    upstream = model.outside.rtt if name == OUTSIDE else 0
    if src not in model.tasks:
        return DnsLookup(src, False, upstream, 1, 1) if upstream else None
    source = model.tasks[src]
    named = any(model.networks[network].driver.has_dns for network in source.networks)
    if name == OUTSIDE:
        return DnsLookup(source.node.name, named, upstream, dns_table().max_udp_records(name), 1)
    if not model.networks[reached.network].driver.has_dns:
        return None
    over_udp, records = dns_table().max_udp_records(name), records_of(reached)
    return DnsLookup(
        source.node.name, True, upstream, over_udp, records, _unknown_name_delay_ps(model, source)
    )


def _unknown_name_delay_ps(model: Model, source: Task) -> int:
    """How long a container waits to hear that nobody has a name. Its engine asks the resolvers outside, or has no way there:
    then it says so at once, or nothing, and the client gives up after its last try."""
    if source.gateway_network is not None:
        return model.outside.rtt
    silent = (
        get_engine_value("unknown_name", model.scenario.release(source.node.group)) == "silence"
    )
    return dns_table().tries * dns_table().retry_ps if silent else 0


def records_of(reached: Reachability) -> int:
    """How many addresses a name has if all of its tasks are there."""
    return len(reached.candidates) if reached.balancer is None else min(1, len(reached.candidates))


def lookup_cost(model: Model, asked: DnsLookup, records: int | None = None) -> LookupCost:
    """What a query and its answer of so many records cost; without a number, of those that there are at first."""
    records = asked.record_count if records is None else records
    profile = model.nodes[asked.node].profile
    query, tcp, answer = (profile.cost(name) for name in ("dns.query", "dns.tcp", "dns.answer"))
    times = 2 if asked.uses_embedded_dns and records > asked.max_udp_records else 1
    # Over the engine two processes sleep in turn, without it one.
    wakes = (2 if asked.uses_embedded_dns else 1) * times
    return LookupCost(
        query.fixed_ps * times,
        tcp.fixed_ps * (times - 1),
        (answer.fixed_ps + answer.per_packet_ps * records) * times
        if asked.uses_embedded_dns
        else 0,
        profile.cost("core.wake").fixed_ps * wakes,
        asked.upstream_ps or (0 if records else asked.unknown_name_ps),
        round(1e9 * profile.kernel["insert_race"]) if asked.uses_embedded_dns else 0,
    )
