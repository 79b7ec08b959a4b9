"""What names outside and early senders meet in an engine and in conntrack."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import Limit, rule
from netsim.network.limits.connections import OUTSIDE, meshed, openings
from netsim.network.linux.sysctl import refuses_late
from netsim.network.model.entities import Model
from netsim.network.path.dns import asking, dns_table
from netsim.network.path.reachability import ReachError, reach
from netsim.scenario.call_graph import as_asked

#: Answers that take so many packets that some may be late.
LARGE_BYTES = 1_000_000


@rule
def lookups(model: Model) -> Iterator[Limit]:
    """An engine has a limited number of queries for names outside in flight for each container (maxConcurrent in moby daemon/libnetwork/resolver.go)."""
    most, rtt_s = dns_table().forwarded, model.outside.rtt / PS_PER_S
    for opening in openings(model):
        tasks = (
            model.party_tasks(opening.source)
            if opening.source in (*model.services, *model.containers)
            else []
        )
        if opening.to != OUTSIDE or not tasks or opening.per_s == 0:
            continue
        asked = asking(model, reach(model, tasks[0].name, OUTSIDE), tasks[0].name, OUTSIDE)
        if asked is None or not asked.engine:
            continue
        used = opening.per_s * rtt_s / opening.clients
        help = (
            "connections that are kept, a resolver in the container, or more tasks"
            if used > most
            else None
        )
        yield Limit(
            "dns-lookups",
            f"a task of {opening.source}",
            round(used),
            most,
            opening.path,
            False,
            f"look-ups of names outside in flight, each for {rtt_s:g} s; the others wait for up to 4 s, then they are refused",
            help,
        )


@rule
def early_senders(model: Model) -> Iterator[Limit]:
    """Who sends datagrams to a port before anybody serves it has an entry in conntrack that is not translated, and keeps it (moby#35135)."""
    for name, load in model.scenario.load.items():
        service = meshed(model, load.from_, load.to) if load.datagram is not None else None
        if service is None or model.services[service]:
            continue
        port = as_asked(load.to).partition(":")[2] or str(model.ports_of(service)[0].published)
        yield Limit(
            "udp-before-service",
            f"{name} to {service}",
            0,
            None,
            ("load", name),
            False,
            "sockets that send before the service is there never reach it, as long as they go on: conntrack knows them already",
            f"once it runs, conntrack -D -p udp --orig-port-dst {port} on the nodes by which they enter, or senders that open a new socket",
        )


@rule
def late_packets(model: Model) -> Iterator[Limit]:
    """Large answers from outside to containers: packets that come late are invalid for conntrack, not translated, and reset the connection."""
    for name, load in model.scenario.load.items():
        task = (
            next(iter(model.party_tasks(load.from_)), None)
            if load.to == OUTSIDE and load.from_ in (*model.services, *model.containers)
            else None
        )
        if task is None or max(load.response_size, load.bulk or 0) < LARGE_BYTES:
            continue
        try:
            translated = reach(model, task.name, OUTSIDE).kind == "nat"
        except ReachError:
            continue
        kernel = task.node.profile.kernel["version"]
        if not translated:
            continue
        if not refuses_late(kernel):
            yield Limit(
                "invalid-packets",
                f"{name} on {task.node.name}",
                0,
                1,
                ("load", name),
                False,
                f"Linux {kernel} lets packets pass that come late; before 6.1 they are INVALID and reset the connection",
            )
            continue
        yield Limit(
            "invalid-packets",
            f"{name} on {task.node.name}",
            0,
            None,
            ("load", name),
            False,
            "packets that come late from outside are INVALID for conntrack, so they are not translated, and the node resets the connection",
            "Linux 6.1 or newer, net.netfilter.nf_conntrack_tcp_be_liberal=1, or a rule that drops INVALID packets; outside: {reorder: 0.01%} simulates it",
        )
