"""Workloads: who may ask whom, and what kinds of load go together."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from netsim.scenario.call_graph import find_port_owner
from netsim.scenario.problems import PathTuple, suggest
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.schema.work import LOCALHOST, TASKS_PREFIX
from netsim.scenario.validation.calls import check_route

if TYPE_CHECKING:
    from netsim.scenario.validation.collector import ProblemCollector

_TASK = re.compile(r"(.+)\.([1-9][0-9]{0,6})")


def check_load(collector: ProblemCollector) -> None:
    """All problems of the workloads."""
    for name, load in collector.scenario.load.items():
        _kind(collector, name, load)
        source = _party(collector, ("load", name, "from"), load.from_)
        target = _target(collector, ("load", name, "to"), load)
        if target:
            check_route(collector, ("load", name), target, load.route)
        if source and target:
            _reachable(collector, name, load, source, target)


def _kind(collector: ProblemCollector, name: str, load: WorkloadSpec) -> None:
    path: PathTuple = ("load", name)
    given = [word for word in ("rate", "users", "bulk") if getattr(load, word) is not None]
    if len(given) != 1:
        found = " and ".join(given) or "none of them"
        collector.report_mismatch(
            path, "BAD_LOAD", "exactly one of arrivals, users and bulk", found
        )
    if load.datagram is not None:
        _datagrams(collector, path, load)
    if load.users is None and "think_time" in load.model_fields_set:
        collector.report_mismatch(
            (*path, "think_time"), "BAD_LOAD", "users with think", "think without users"
        )
    if load.from_ == "outside" and "dns" in load.model_fields_set:
        help = "the world outside finds the swarm by entry, see outside.load_balancer"
        collector.report_mismatch(
            (*path, "dns"), "BAD_LOAD", "a load from a container with dns", "from: outside", help
        )
    if load.bulk is None and load.datagram is None and "flows" in load.model_fields_set:
        collector.report_mismatch(
            (*path, "flows"), "BAD_LOAD", "bulk or datagram with flows", "flows without either"
        )
    if load.bulk is not None and load.route is not None:
        collector.report_mismatch(
            (*path, "route"), "BAD_LOAD", "bulk without a route", "bulk with a route"
        )
    if load.write_size is not None and load.bulk is None:
        collector.report_mismatch(
            (*path, "write_size"), "BAD_LOAD", "bulk with write", "write without bulk"
        )
    if load.rate is not None and all(rate == 0 for _, rate in load.rate.points):
        collector.report_mismatch(
            (*path, "rate"), "OUT_OF_RANGE", "a rate above zero somewhere", "0/s"
        )


#: What requests have and datagrams have not.
_OF_REQUESTS = ("route", "request_size", "response_size", "connection", "dns", "timeout", "retries")


def _datagrams(collector: ProblemCollector, path: PathTuple, load: WorkloadSpec) -> None:
    """A stream has arrivals, and nothing of what belongs to requests; a published port is one for UDP."""
    if load.rate is None:
        collector.report_mismatch(
            (*path, "datagram"), "BAD_LOAD", "arrivals with datagram", "datagram without arrivals"
        )
    for word in _OF_REQUESTS:
        if word in load.model_fields_set:
            help = "a datagram has a size, and nobody answers it or sends it again"
            collector.report_mismatch(
                (*path, word), "BAD_LOAD", f"datagram without {word}", f"datagram with {word}", help
            )


def _protocol(
    collector: ProblemCollector,
    path: PathTuple,
    load: WorkloadSpec,
    party: ServiceSpec | ContainerSpec,
) -> None:
    """A port that is published for the other protocol does not answer."""
    wanted, port = "tcp" if load.datagram is None else "udp", load.to.partition(":")[2]
    protocols = {p.protocol for p in party.ports if port in ("", str(p.published))}
    if protocols and wanted not in protocols:
        help = (
            "write protocol: udp" if wanted == "udp" else "a load of datagrams has datagram: 1200B"
        )
        collector.report_mismatch(
            path,
            "NOT_PUBLISHED",
            f"a port that is published for {wanted}",
            f"{load.to}/{min(protocols)}",
            help,
        )


def _party(collector: ProblemCollector, path: PathTuple, name: str) -> str | None:
    """``outside``, ``node``, or the service or container that ``name`` (or its task) belongs to."""
    scenario = collector.scenario
    if name == "outside":
        return "outside"
    if name in scenario.services or name in scenario.containers:
        return name
    match = _TASK.fullmatch(name)
    if match is not None and match[1] in scenario.services:
        service = scenario.services[match[1]]
        if service.mode == "replicated" and int(match[2]) > service.replicas:
            collector.report_mismatch(
                path,
                "UNKNOWN_TASK",
                f"a task from {match[1]}.1 to {match[1]}.{service.replicas}",
                name,
            )
            return None
        return match[1]
    nodes = scenario.node_names()
    if name in nodes:
        return "node"
    names = ["outside", *scenario.services, *scenario.containers]
    help = suggest(name, names + nodes) or suggest(name, names)
    collector.report_mismatch(
        path, "UNKNOWN_TARGET", "outside, a service, a task, a container or a node", name, help
    )
    return None


def _target(collector: ProblemCollector, path: PathTuple, load: WorkloadSpec) -> str | None:
    name, colon, port = load.to.partition(":")
    if colon and not (port.isascii() and port.isdigit() and 0 < int(port[:9]) < 65536):
        collector.report_mismatch(
            path, "BAD_VALUE", "a port from 1 to 65535 after the colon", load.to
        )
        return None
    if name == LOCALHOST and load.from_ in collector.scenario.node_names():
        return LOCALHOST
    short = name.removeprefix(TASKS_PREFIX)
    return short if short in collector.scenario.services else _party(collector, path, name)


def _reachable(
    collector: ProblemCollector, name: str, load: WorkloadSpec, source: str, target: str
) -> None:
    path: PathTuple = ("load", name, "to")
    scenario = collector.scenario
    parties = scenario.parties
    if (
        source in ("outside", "node")
        and load.to.startswith(TASKS_PREFIX)
        and target in scenario.services
    ):
        collector.report_mismatch(
            path, "BAD_LOAD", "a name that is known outside the swarm's networks", load.to
        )
        return
    if source == "outside":
        if target == "outside":
            collector.report_mismatch(path, "BAD_LOAD", "a target inside", load.to)
        elif target in parties:
            _published(collector, path, load, parties[target], target)
        elif find_port_owner(scenario, load.to, "tcp" if load.datagram is None else "udp") is None:
            collector.report_mismatch(path, "BAD_LOAD", "a published port", load.to)
        return
    if source == "node" and target in parties:
        # What it has on its own node is reached at its bridge address; a port must be published.
        if ":" in load.to:
            _published(collector, path, load, parties[target], target)
        return
    if source in parties and target in parties:
        from netsim.scenario.validation.validate import shares_network

        shares_network(collector, path, source, target)


def _published(
    collector: ProblemCollector,
    path: PathTuple,
    load: WorkloadSpec,
    party: ServiceSpec | ContainerSpec,
    target: str,
) -> None:
    """From outside, only published ports and what stands in the underlay can be reached."""
    if any(collector.facts.exposed(network) for network in party.networks):
        return
    _protocol(collector, path, load, party)
    published = [port.published for port in party.ports if port.published is not None]
    port = load.to.partition(":")[2]
    if not published:
        help = f"publish one, like ports: [{{published: 8080, target: 80}}] in {target}"
        collector.report_mismatch(
            path, "NOT_PUBLISHED", "a service with a published port", load.to, help
        )
    elif not port:
        collector.report_mismatch(
            path, "NOT_PUBLISHED", "a published port", load.to, f"write {target}:{published[0]}"
        )
    elif int(port) not in published:
        help = f"{target} publishes {', '.join(map(str, published))}"
        collector.report_mismatch(path, "NOT_PUBLISHED", "a published port", load.to, help)
