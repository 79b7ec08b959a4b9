"""What no single value shows: names that must exist, things that exclude each other, sums that must fit."""

from __future__ import annotations

from dataclasses import replace
from ipaddress import IPv4Network, collapse_addresses

from netsim.scenario.problems import PathTuple, Problem
from netsim.scenario.queues import check_queues
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.thresholds import BASELINE, ThresholdError, parse_threshold
from netsim.scenario.validation.calls import check_calls
from netsim.scenario.validation.collector import DriverChecks, ProblemCollector
from netsim.scenario.validation.engine_versions import check_releases
from netsim.scenario.validation.events import check_events
from netsim.scenario.validation.ingress import check_entry
from netsim.scenario.validation.load import check_load
from netsim.scenario.validation.nodes import check_nodes
from netsim.scenario.validation.unsupported import unsupported
from netsim.scenario.yaml_tree import YamlNode

BUILT_IN_NETWORKS = ("bridge", "host", "none")
RESERVED_NETWORKS = (*BUILT_IN_NETWORKS, "ingress", "docker_gwbridge")


def check(scenario: Scenario, tree: YamlNode, driver_checks: DriverChecks) -> list[Problem]:
    """All problems of a scenario whose single values are valid."""
    collector = ProblemCollector(scenario, tree, driver_checks)
    _budget(collector)
    check_nodes(collector)
    check_releases(collector)
    check_entry(collector)
    _networks(collector)
    collector.facts.check()
    _members(collector)
    _ports(collector)
    check_calls(collector)
    check_queues(collector)
    check_load(collector)
    check_events(collector)
    _expectations(collector)
    for path, what, help in unsupported(scenario):
        collector.report_mismatch(path, "UNSUPPORTED", "what can be simulated", what, help)
    return collector.problems


def _budget(collector: ProblemCollector) -> None:
    """A budget belongs to a precision."""
    scenario = collector.scenario
    for word in ("max_runs", "max_time"):
        if getattr(scenario, word) is not None and scenario.precision is None:
            help = "write precision: 5%, or replications: for a fixed number"
            collector.report_mismatch(
                (word,), "MISSING", "the key precision beside it", "nothing", help, of_key=True
            )
    most = scenario.max_runs
    if scenario.precision is not None and most is not None and most < scenario.runs:
        expected = f"at least the {scenario.runs} replications of the first round"
        collector.report_mismatch(("max_runs",), "OUT_OF_RANGE", expected, most)


def _networks(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    placed: list[tuple[IPv4Network, str]] = []
    for name, network in scenario.networks.items():
        path = ("networks", name)
        if name in RESERVED_NETWORKS:
            help = "Docker makes this network itself"
            collector.report_mismatch(
                path, "RESERVED_NAME", "another name for a network", name, help, of_key=True
            )
        if network.subnet is None:
            continue
        subnet = IPv4Network(network.subnet)
        other = next((known for net, known in placed if net.overlaps(subnet)), None)
        if other is not None:
            collector.report_mismatch(
                (*path, "subnet"),
                "SUBNET_OVERLAP",
                f"a subnet apart from that of {other}",
                network.subnet,
            )
        placed.append((subnet, name))
    _pool(collector)


def _pool(collector: ProblemCollector) -> None:
    """Networks without their own subnet get one of the pool's: there must be enough."""
    scenario = collector.scenario
    swarm = scenario.swarm
    without = [
        n for n, net in scenario.networks.items() if net.driver == "overlay" and net.subnet is None
    ]
    mask = swarm.default_addr_pool_mask_length
    pools = collapse_addresses(IPv4Network(pool) for pool in swarm.default_addr_pool)
    subnets = sum(2 ** max(0, mask - pool.prefixlen) for pool in pools if pool.prefixlen <= mask)
    if len(without) + 1 > subnets:
        collector.report_mismatch(
            ("swarm", "default_addr_pool"),
            "SUBNET_SMALL",
            f"room for {len(without) + 1} subnets of /{mask}",
            f"room for {subnets}",
            "ingress takes one of them",
        )


def _members(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    known = [*scenario.networks, *BUILT_IN_NETWORKS]
    for name, service in scenario.services.items():
        _own_name(collector, "services", name)
        for i, network in enumerate(service.networks):
            if network not in RESERVED_NETWORKS:  # what may not be attached is told by the drivers
                collector.check_reference(
                    ("services", name, "networks", i), network, known, "network"
                )
        _no_repeats(collector, ("services", name, "networks"), service.networks)
        _job(collector, name, service)
        _autoscale(collector, name, service)
    nodes = scenario.node_names()
    for name, container in scenario.containers.items():
        if name in scenario.services:
            collector.report_mismatch(
                ("containers", name), "NAME_CLASH", "a name that no service has", name, of_key=True
            )
        _own_name(collector, "containers", name)
        collector.check_reference(("containers", name, "node"), container.node, nodes, "node")
        for i, network in enumerate(container.networks):
            if network not in RESERVED_NETWORKS:
                collector.check_reference(
                    ("containers", name, "networks", i), network, known, "network"
                )
        _links(collector, name, container)
        _no_repeats(collector, ("containers", name, "networks"), container.networks)


def _own_name(collector: ProblemCollector, room: str, name: str) -> None:
    """Loads, faults and traces name services, containers and nodes alike."""
    if name in ("outside", "leader") or name in collector.scenario.node_names():
        own = name in ("outside", "leader")
        expected = "a name that is no word of the language" if own else "a name that no node has"
        collector.report_mismatch((room, name), "NAME_CLASH", expected, name, of_key=True)


def _links(collector: ProblemCollector, name: str, container: ContainerSpec) -> None:
    """What is linked runs already on the same node, and on docker0 as well if the container is there: the engine refuses others
    (``cannot link to``, daemon/container_operations.go)."""
    scenario = collector.scenario
    others = list(scenario.containers)
    here = [
        other
        for other in others
        if other != name and scenario.containers[other].node == container.node
    ]
    for i, link in enumerate(container.links):
        path: PathTuple = ("containers", name, "links", i)
        if link == name:
            collector.report_mismatch(path, "BAD_VALUE", "another container", link)
            continue
        if link in others and link not in here:
            expected = f"a container on {container.node}, since links are of one node"
            collector.report_mismatch(
                path, "OTHER_NODE", expected, f"{link} on {scenario.containers[link].node}"
            )
            continue
        if not collector.check_reference(path, link, here, "container"):
            continue
        other = scenario.containers[link]
        mine, theirs = (set(spec.networks or ("bridge",)) for spec in (container, other))
        if name in other.links and others.index(link) > others.index(name):
            collector.report_mismatch(
                path,
                "LINK_CYCLE",
                f"a container that runs before {name}",
                link,
                f"{link} has a link to {name}",
            )
        elif not mine & theirs:
            found = f"{link} on {', '.join(sorted(theirs))}"
            collector.report_mismatch(
                path, "NO_COMMON_NETWORK", f"a container on a network of {name}", found
            )


def _job(collector: ProblemCollector, name: str, service: ServiceSpec) -> None:
    """Words of jobs belong to jobs, and jobs end."""
    if service.is_job and service.image.job_duration is None:
        collector.report_mismatch(
            ("services", name),
            "MISSING",
            "how long a task of a job runs",
            "nothing",
            "say image: {job_duration: 30s}",
        )
    if service.max_concurrent and service.mode != "replicated-job":
        collector.report_mismatch(
            ("services", name, "max_concurrent"),
            "BAD_VALUE",
            "max_concurrent with mode: replicated-job",
            f"max_concurrent with {service.mode}",
        )


def _autoscale(collector: ProblemCollector, name: str, service: ServiceSpec) -> None:
    """A rule has room, a target, and the service for itself."""
    rule, path = service.autoscale, ("services", name, "autoscale")
    if rule is None:
        return
    if service.mode != "replicated":
        collector.report_mismatch(
            path,
            "BAD_VALUE",
            "a rule for a replicated service",
            f"one for a service that is {service.mode}",
        )
    if rule.min > rule.max:
        collector.report_mismatch(
            (*path, "min"), "BAD_VALUE", f"at most max, which is {rule.max}", str(rule.min)
        )
    elif not rule.min <= service.replicas <= rule.max:
        collector.report_mismatch(
            ("services", name),
            "BAD_VALUE",
            f"replicas from {rule.min} to {rule.max}, as autoscale allows",
            f"{service.replicas} replicas",
        )
    if not rule.target.per_task:
        collector.report_mismatch((*path, "target"), "BAD_VALUE", "a target above 0", "0")
    if rule.target.workers is not None and "workers" not in service.work.model_fields_set:
        collector.report_mismatch(
            (*path, "target", "workers"),
            "MISSING",
            "how many workers a task has",
            "nothing",
            "say work: {workers: 8} at the service, or follow its requests: {requests: 50/s}",
        )
    for i, operation in enumerate(collector.scenario.operations):
        if name in (operation.scale or {}):
            collector.report_mismatch(
                ("operations", i, "scale", name),
                "BAD_VALUE",
                "a service without autoscale",
                name,
                "its rule would scale it back",
            )


def _no_repeats(collector: ProblemCollector, path: PathTuple, names: tuple[str, ...]) -> None:
    for i, name in enumerate(names):
        if name in names[:i]:
            collector.report_mismatch((*path, i), "BAD_VALUE", "every network once", name)


def _ports(collector: ProblemCollector) -> None:
    """A published port belongs to one service in the mesh; in host mode, to one task of a node."""
    taken: dict[tuple[int, str], tuple[str, str]] = {}
    mesh = {
        port.published
        for s in collector.scenario.services.values()
        for port in s.ports
        if port.mode == "ingress"
    }
    for name, service in collector.scenario.services.items():
        own: set[tuple[int, str]] = set()
        for i, port in enumerate(service.ports):
            if port.published is None:
                continue
            path = ("services", name, "ports", i)
            key = (port.published, port.protocol)
            other, mode = taken.setdefault(key, (name, port.mode))
            # Services with one port in host mode live side by side on different nodes (checkPortConflicts in swarmkit's
            # manager/controlapi/service.go).
            apart = other != name and mode == port.mode == "host"
            if key in own or (other != name and not apart):
                collector.report_mismatch(
                    path,
                    "PORT_CLASH",
                    "a port that is not published yet",
                    f"{key[0]}/{key[1]}",
                    f"{other} publishes it",
                )
            own.add(key)
        if service.endpoint_mode == "dnsrr":
            for i, port in enumerate(service.ports):
                if port.mode == "ingress":
                    collector.report_mismatch(
                        ("services", name, "ports", i),
                        "DNSRR_INGRESS",
                        "ports with mode: host under endpoint_mode dnsrr",
                        "mode ingress",
                        "the mesh balances by a virtual address, and dnsrr has none",
                    )
    on_node: dict[tuple[str, int, str], str] = {}
    for name, container in collector.scenario.containers.items():
        for i, port in enumerate(container.ports):
            if port.published is None:
                continue
            other = on_node.setdefault((container.node, port.published, port.protocol), name)
            owner = (
                other if other != name else taken.get((port.published, port.protocol), (None,))[0]
            )
            if owner is not None and (other != name or port.published in mesh):
                collector.report_mismatch(
                    ("containers", name, "ports", i),
                    "PORT_CLASH",
                    "a port that is not published yet",
                    f"{port.published}/{port.protocol}",
                    f"{owner} publishes it",
                )


def shares_network(collector: ProblemCollector, path: PathTuple, source: str, target: str) -> bool:
    """Whether two services or containers have a network in common; a problem if not."""
    scenario = collector.scenario
    parties = scenario.parties
    known = {name: scenario.container_networks(name) for name in scenario.containers}
    mine = known.get(source) or parties[source].networks
    theirs = known.get(target) or parties[target].networks
    shared = [network for network in mine if network in theirs]
    if source == target or any(collector.facts.named(network) for network in shared):
        return True
    if theirs == ("host",) and not shared:  # asked at an address of its node
        return True
    if shared:
        links = getattr(parties[source], "links", ())
        if target in links:
            return True
        linked = (
            f", or set containers.{source}.links: [{target}]"
            if source in scenario.containers
            else ""
        )
        help = f"attach both to a network of your own{linked}"
        collector.report_mismatch(
            path,
            "NO_NAME",
            f"a network that knows the name {target}",
            f"the default network {shared[0]}",
            help,
        )
        return False
    collector.report_mismatch(
        path,
        "NO_COMMON_NETWORK",
        f"a network that {source} and {target} share",
        f"{', '.join(mine) or 'no network'} and {', '.join(theirs) or 'no network'}",
        f"add {target} to a network of {source}",
    )
    return False


def _expectations(collector: ProblemCollector) -> None:
    scenario = collector.scenario
    for i, text in enumerate(scenario.thresholds):
        try:
            parse_threshold(text, scenario.load, scenario.node_names())
        except ThresholdError as error:
            _at_column(collector, i, error)


def _at_column(collector: ProblemCollector, number: int, error: ThresholdError) -> None:
    """The problem points into the text, where the text stands on one line as it is."""
    path: PathTuple = ("thresholds", number)
    item = collector.tree.child("thresholds")
    node = item.child(number) if item is not None else None
    before = 0
    if node is not None and isinstance(node.value, dict):
        node, before = node.child("baseline"), len(BASELINE)
        path = (*path, "baseline")
    collector.report_mismatch(path, error.code, error.expected, error.found, error.help)
    if node is not None and node.quote is not None and error.column > before:
        column = node.col + node.quote + error.column - 1 - before
        collector.problems[-1] = replace(collector.problems[-1], line=node.line, col=column)
