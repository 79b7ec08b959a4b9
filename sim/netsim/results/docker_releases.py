"""What another release of Docker Engine changes for a scenario: the few differences that matter to it, whether or not a number moved."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from ipaddress import IPv4Network
from typing import Any

from netsim.core.units import UnitError
from netsim.network.limits.base import NEAR_LIMIT_FRACTION
from netsim.network.limits.open_files import open_connections_per_task, open_file_limit
from netsim.network.model.entities import Model
from netsim.scenario.engine_versions import (
    list_releases,
    load_engine_behaviors,
    load_measured_releases,
    parse_release,
)
from netsim.scenario.schema.root import Scenario

#: So many differences are told.
MOST = 3
#: Stops that the swarm wants, with a grace period.
STOPS = {"drain", "scale", "update", "rollback"}
#: Images that talk to dockerd, by a part of their name.
ASKS_DOCKERD = (
    "traefik",
    "portainer",
    "cadvisor",
    "watchtower",
    "swarmpit",
    "shepherd",
    "docker-proxy",
    "socket-proxy",
    "dozzle",
)
#: Services with virtual addresses on one overlay network, from which on it is felt that a node learns of them one after the other.
MANY_SERVICES = 30


def _asks_dockerd(scenario: Scenario, _: Model) -> bool:
    names = [name for pair in scenario.services.items() for name in (pair[0], pair[1].image.name)]
    return any(part in name.lower() for name in names for part in ASKS_DOCKERD)


def _meshed_stop(scenario: Scenario, _: Model) -> bool:
    meshed = any(
        port.mode == "ingress" for spec in scenario.services.values() for port in spec.ports
    )
    return meshed and any(operation.verb in STOPS for operation in scenario.operations)


def _start_period(scenario: Scenario, _: Model) -> bool:
    checks = [
        spec.healthcheck for spec in scenario.services.values() if spec.healthcheck is not None
    ]
    return any(check.start_period and not check.disable for check in checks)


def _shared_parent(scenario: Scenario, _: Model) -> bool:
    parents = [n.parent for n in scenario.networks.values() if n.driver == "macvlan" and n.parent]
    return len(set(parents)) < len(parents)


def _crowded(scenario: Scenario, _: Model) -> bool:
    specs = [spec for spec in scenario.services.values() if spec.endpoint_mode == "vip"]
    return (
        max(Counter(network for spec in specs for network in spec.networks).values(), default=0)
        >= MANY_SERVICES
    )


def _overlaid(scenario: Scenario, model: Model) -> bool:
    """Whether tasks on several nodes share an overlay."""
    return scenario.cluster_store is None and any(
        len({task.node.name for task in model.tasks.values() if name in task.addresses}) > 1
        for name, plan in model.networks.items()
        if plan.driver.scope == "swarm" and name != model.ingress_network
    )


#: Whether something that differs matters to a scenario, by what `data/engines.yaml` calls it.
MATTERS: dict[str, Callable[[Scenario, Model], bool]] = {
    "unreachable nodes": lambda scenario, _: any(
        fault.kind.isolates_nodes for fault in scenario.faults
    ),
    "stops behind the mesh": _meshed_stop,
    "health checks with a start period": _start_period,
    "starts": lambda scenario, _: bool(
        scenario.services
    ),  # whoever deploys, updates or loses a node starts some
    "overlays of many services": _crowded,
    "nodes that join": _overlaid,
    "tools that ask dockerd": _asks_dockerd,
    "connections": lambda _, model: any(
        used > NEAR_LIMIT_FRACTION * open_file_limit(model, party, load_measured_releases())
        for party, used in open_connections_per_task(model).items()
    ),
    "names without an answer": lambda scenario, _: any(
        net.internal for net in scenario.networks.values()
    ),
    "small subnets": lambda scenario, _: any(
        net.subnet is not None and IPv4Network(net.subnet).prefixlen > 30
        for net in scenario.networks.values()
    ),
    "networks that share a parent": _shared_parent,
}


def docker(scenario: Scenario, model: Model) -> dict[str, Any]:
    """``setup.docker`` of ``result.json``: the release on each group of nodes, and which of the known differences matter here."""
    return {
        "releases": {group: scenario.release(group) for group in scenario.nodes},
        "matters": [
            name
            for name, fact in load_engine_behaviors().items()
            if MATTERS[fact.matters](scenario, model)
        ],
    }


def releases_text(releases: Mapping[str, str]) -> str:
    """``29.7``, or of a mixed swarm ``28.5 (manager) and 29.7 (worker)``."""
    groups: dict[str, list[str]] = {}
    for group, release in releases.items():
        groups.setdefault(release, []).append(group)
    if len(groups) == 1:
        return next(iter(groups))
    return " and ".join(f"{release} ({', '.join(names)})" for release, names in groups.items())


def release_assumptions(scenario: Scenario) -> Iterator[str]:
    """Which Docker Engine it is, and what is not known of it."""
    releases = {group: scenario.release(group) for group in scenario.nodes}
    yield f"The nodes run Docker Engine {releases_text(releases)}."
    strange = [
        name
        for name in dict.fromkeys(releases.values())
        if name not in {*load_measured_releases(), *load_measured_releases().values()}
    ]
    if strange:
        known = ", ".join(name for name in load_measured_releases() if name != "next")
        yield (
            f"Nobody has measured Docker Engine {' or '.join(strange)} for netsim: its differences are those that its source tells, and times are "
            f"those of the nearest release that was measured before ({known})."
        )


def upgrade_lines(a: Mapping[str, Any], b: Mapping[str, Any]) -> list[str]:
    """What the releases of two results (their ``setup``) change for what is in either, the most important first, a few at the most."""
    sides = [side["docker"] for side in (a, b) if side.get("docker") and _readable(side["docker"])]
    if len(sides) < 2 or sides[0]["releases"] == sides[1]["releases"]:
        return []
    before = releases_text(sides[0]["releases"])
    lines = []
    for name, fact in load_engine_behaviors().items():
        one, other = (_how(name, side["releases"]) for side in sides)
        if one != other and any(name in side["matters"] for side in sides):
            lines.append(f"{fact.what} {other} ({before}: {one})")
    return lines[:MOST] or ["nothing that is known to differ matters for this scenario"]


def mended_later(setup: Mapping[str, Any]) -> Iterator[str]:
    """What of a result's events hangs on the release, and would be better in a later one."""
    docker = setup.get("docker")
    if not docker or not _readable(docker):
        return
    used = dict.fromkeys(docker["releases"].values())
    for fact in (
        load_engine_behaviors()[name]
        for name in docker["matters"]
        if name in load_engine_behaviors()
    ):
        for release in [one for one in used if fact.at(one).value is fact.hurts][:1]:
            later = fact.after(release)
            if later:
                since = (
                    "the coming release"
                    if later.since == list_releases()[-1]
                    else f"Docker {later.since}"
                )
                yield f"with Docker {release} {fact.what} {fact.at(release).text}; from {since} on they {later.text}"


def _readable(docker: Mapping[str, Any]) -> bool:
    """Whether its releases are such: results may come from anywhere."""
    try:
        return all(parse_release(release) for release in docker["releases"].values())
    except UnitError:
        return False


def _how(name: str, releases: Mapping[str, str]) -> str:
    """How something is on all groups of nodes."""
    texts: dict[str, list[str]] = {}
    for group, release in releases.items():
        texts.setdefault(load_engine_behaviors()[name].at(release).text, []).append(group)
    if len(texts) == 1:
        return next(iter(texts))
    return "; ".join(f"{text} ({', '.join(groups)})" for text, groups in texts.items())
