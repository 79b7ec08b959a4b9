"""Selects the differences between Docker Engine releases that are relevant to a scenario.

The differences are listed in `data/engines.yaml`, and the defects in `data/engine_defects.yaml`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from ipaddress import IPv4Network

from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.network.drivers.bridge import sets_gateway_mode_or_masquerade
from netsim.network.drivers.gwbridge import GWBRIDGE_NAME
from netsim.network.limits.base import NEAR_LIMIT_USAGE_FRACTION
from netsim.network.limits.open_files import open_connections_per_task, open_file_limit
from netsim.network.model.entities import Model
from netsim.network.model.required_ports import list_networks_by_traffic_kind
from netsim.network.path.reachability_checks import iter_reachability_by_sender_node
from netsim.network.traffic import TrafficKind
from netsim.results.schema.setup import DockerSetup
from netsim.scenario.engine_defects import find_safe_upgrade, load_engine_defects
from netsim.scenario.engine_versions import (
    get_default_release,
    get_newest_known_release,
    get_release_sort_key,
    is_newer_than_known,
    load_benchmarked_engine_versions,
    load_engine_behaviors,
    sort_releases,
)
from netsim.scenario.fabric_parts import find_fabric_links
from netsim.scenario.findings import FINDING_NEWER_ENGINE, Finding, make_finding
from netsim.scenario.not_modeled import list_localhost_mesh_workloads
from netsim.scenario.schema.attachments import get_aliases
from netsim.scenario.schema.fault_spec import Damage
from netsim.scenario.schema.root import Scenario

MAX_LISTED_RELEASE_DIFFERENCES = 3
#: The operations that stop tasks with a grace period.
GRACEFUL_STOP_OPERATIONS = {"drain", "scale", "update", "rollback"}
#: Parts of the names of images that use the Docker API.
DOCKER_API_CLIENT_IMAGE_KEYWORDS = (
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
#: With this many VIPs on one overlay network, programming them one at a time is noticeably slow.
MIN_VIPS_FOR_SLOW_LOAD_BALANCER_SETUP = 30
#: From this number of tasks on, a swarm's state counts as large. The figure is an assumption.
MIN_TASKS_FOR_LARGE_SWARM = 1000
#: From this number of nodes on, their gossip with the managers matters. It is an assumption too.
MIN_NODES_FOR_LARGE_SWARM = 100


def _has_docker_api_client(model: Model) -> bool:
    return any(
        client in f"{name} {service.image.name}".lower()
        for name, service in model.scenario.services.items()
        for client in DOCKER_API_CLIENT_IMAGE_KEYWORDS
    )


def _has_routing_mesh_port(model: Model) -> bool:
    return any(port.mode == "ingress" for port in model.ports)


def _has_own_ingress_and_idle_node(model: Model) -> bool:
    is_own = model.ingress_network in model.scenario.networks and _has_routing_mesh_port(model)
    return is_own and len({task.node.name for task in model.tasks.values()}) < len(model.nodes)


def _has_task_stops_behind_routing_mesh(model: Model) -> bool:
    stops = (op.verb in GRACEFUL_STOP_OPERATIONS for op in model.scenario.operations)
    return _has_routing_mesh_port(model) and any(stops)


def _has_task_calling_mesh_on_own_node(model: Model) -> bool:
    return any(
        reach.kind == "vip" and reach.egress_network == GWBRIDGE_NAME
        for _, reach in iter_reachability_by_sender_node(model)
    )


def _count_encrypted_overlays(model: Model) -> int:
    return len(list_networks_by_traffic_kind(model, TrafficKind.ESP)) if len(model.nodes) > 1 else 0


def _has_user_defined_bridge(model: Model) -> bool:
    return any(network.driver == "bridge" for network in model.scenario.networks.values())


def _has_rollback_with_long_delay(model: Model) -> bool:
    configs = (service.update_config for service in model.scenario.services.values())
    return any(each.failure_action == "rollback" and each.delay >= each.monitor for each in configs)


def _has_health_check_start_period(model: Model) -> bool:
    checks = (service.healthcheck for service in model.scenario.services.values())
    return any(check and check.start_period and not check.disable for check in checks)


def _has_shared_macvlan_parent(model: Model) -> bool:
    networks = model.scenario.networks.values()
    parents = [net.parent for net in networks if net.driver == "macvlan" and net.parent]
    return len(set(parents)) < len(parents)


def _has_network_with_many_vips(model: Model) -> bool:
    vip_counts = Counter(
        network
        for service in model.scenario.services.values()
        if service.endpoint_mode == "vip"
        for network in service.networks
    )
    return max(vip_counts.values(), default=0) >= MIN_VIPS_FOR_SLOW_LOAD_BALANCER_SETUP


def _has_multi_node_overlay(model: Model) -> bool:
    return model.scenario.has_swarm and any(
        len({task.node.name for task in model.tasks.values() if name in task.addresses}) > 1
        for name, network in model.networks.items()
        if network.driver.scope == "swarm" and name != model.ingress_network
    )


def _has_several_overlays(model: Model) -> bool:
    used = {name for service in model.scenario.services.values() for name in service.networks}
    used.update(model.ingress_network for port in model.ports if port.mode == "ingress")
    scopes = [network.driver.scope for name, network in model.networks.items() if name in used]
    return len(model.nodes) > 1 and scopes.count("swarm") > 1


def _is_near_open_file_limit(model: Model) -> bool:
    return any(
        used
        > NEAR_LIMIT_USAGE_FRACTION
        * open_file_limit(model, endpoint, load_benchmarked_engine_versions())
        for endpoint, used in open_connections_per_task(model).items()
    )


#: Whether a scenario has a feature that the data files name under `relevant_to` or `condition`.
USAGE_CHECK_BY_DOCKER_FEATURE: dict[str, Callable[[Model], bool]] = {
    "unreachable nodes": lambda model: any(
        fault.kind.damage & Damage.ISOLATION
        and not any(x.spine for x in find_fabric_links(model.scenario, fault))
        for fault in model.scenario.faults
    ),
    "nftables": lambda model: not model.scenario.swarm.uses_ipvs,
    "stops behind the mesh": _has_task_stops_behind_routing_mesh,
    "health checks with a start period": _has_health_check_start_period,
    # Any deployment, update or node failure starts tasks.
    "starts": lambda model: bool(model.scenario.services),
    "overlays of many services": _has_network_with_many_vips,
    "nodes that join": _has_multi_node_overlay,
    "several overlays": _has_several_overlays,
    "tools that ask dockerd": _has_docker_api_client,
    "connections": _is_near_open_file_limit,
    "names without an answer": lambda model: any(
        network.internal for network in model.scenario.networks.values()
    ),
    "small subnets": lambda model: any(
        network.subnet is not None and IPv4Network(network.subnet).prefixlen > 30
        for network in model.scenario.networks.values()
    ),
    "bridge options": lambda model: any(
        map(sets_gateway_mode_or_masquerade, model.scenario.networks.values())
    ),
    "networks that share a parent": _has_shared_macvlan_parent,
    "the routing mesh": _has_routing_mesh_port,
    "the mesh at the own node": _has_task_calling_mesh_on_own_node,
    "the mesh at localhost": lambda model: bool(list_localhost_mesh_workloads(model.scenario)),
    "encrypted overlays": lambda model: _count_encrypted_overlays(model) > 0,
    "encrypted overlays on another port": lambda model: (
        model.scenario.swarm.has_other_data_path_port and _count_encrypted_overlays(model) > 0
    ),
    "a recreated ingress network": _has_own_ingress_and_idle_node,
    "no userland proxy": lambda model: (
        not all(group.userland_proxy for group in model.scenario.nodes.values())
    ),
    "IPv6 subnets": lambda model: any(x.ipv6_subnet for x in model.scenario.networks.values()),
    "several encrypted overlays": lambda model: _count_encrypted_overlays(model) > 1,
    "user-defined bridges": _has_user_defined_bridge,
    "bridges on swarm nodes": lambda model: (
        _has_user_defined_bridge(model) and bool(model.services)
    ),
    "rollbacks with a long delay": _has_rollback_with_long_delay,
    "placement preferences": lambda model: any(
        service.placement.preferences for service in model.scenario.services.values()
    ),
    "several managers": lambda model: (
        sum(node.role == "manager" for node in model.nodes.values()) > 1
    ),
    "network aliases": lambda model: any(
        get_aliases(network)
        for service in model.scenario.services.values()
        for network in service.networks
    ),
    "many nodes": lambda model: len(model.nodes) >= MIN_NODES_FOR_LARGE_SWARM,
    "many tasks": lambda model: len(model.tasks) >= MIN_TASKS_FOR_LARGE_SWARM,
}


def describe_docker_setup(model: Model) -> DockerSetup:
    """Return each node group's Docker Engine release and the release differences that matter.

    A difference matters if the scenario uses the feature that it affects.
    """
    releases = {group: model.scenario.release(group) for group in model.scenario.nodes}
    present = _list_defects(releases.values())
    return DockerSetup(
        releases=releases,
        relevant_differences=[
            name
            for name, behavior in load_engine_behaviors().items()
            if USAGE_CHECK_BY_DOCKER_FEATURE[behavior.relevant_to](model)
        ]
        + [
            defect.code
            for defect in load_engine_defects()
            if (defect.drops or defect.code in present)
            and USAGE_CHECK_BY_DOCKER_FEATURE[defect.condition](model)
        ],
    )


def _list_defects(releases: Collection[str]) -> list[str]:
    """Return the codes of the defects of a swarm whose nodes run these releases."""
    return [
        defect.code
        for defect in load_engine_defects()
        if defect.affects_swarm_with_releases(releases)
    ]


def _describe_newer_release(release: str) -> Message:
    return message("docker_release.newer", release=release, newest=get_newest_known_release())


def list_newer_release_notes(releases: Iterable[str]) -> list[Message]:
    """Return a note for each release that is simulated as the newest known one."""
    newer = set(filter(is_newer_than_known, releases))
    return [_describe_newer_release(release) for release in sort_releases(newer)]


def list_docker_bug_findings(model: Model) -> Iterator[Finding]:
    """Yield a finding for each known Docker Engine bug that can affect the scenario.

    Bugs that drop traffic, such as an incompatibility between two releases, are left out. They are
    simulated, and reported as blocked traffic. The default release is only a guess about the
    swarm, so its bugs are reported only if the scenario names it. A release whose bugs are unknown,
    because it is too new, gets a note.
    """
    scenario = model.scenario
    releases = {
        scenario.release(group): group
        for group, spec in scenario.nodes.items()
        if spec.engine or scenario.swarm.engine or scenario.release(group) != get_default_release()
    }
    for release in filter(is_newer_than_known, releases):
        yield make_finding(
            FINDING_NEWER_ENGINE,
            _locate_release(scenario, releases[release]),
            _describe_newer_release(release),
        )
    for defect in load_engine_defects():
        fixes = {each: fixed for each in releases if (fixed := defect.find_release_with_fix(each))}
        if fixes and not defect.drops and USAGE_CHECK_BY_DOCKER_FEATURE[defect.condition](model):
            group = releases[next(iter(fixes))]
            upgrades = (find_safe_upgrade(release, fixed) for release, fixed in fixes.items())
            yield make_finding(
                defect.code,
                _locate_release(scenario, group),
                message("docker_release.defect", releases=list(fixes), effect=defect.effect),
                message("docker_release.fix", fixed=max(upgrades, key=get_release_sort_key)),
            )


def _locate_release(scenario: Scenario, group: str) -> tuple[str, int]:
    section = ("nodes", group) if scenario.nodes[group].engine else ("swarm",)
    return scenario.get_location((*section, "engine"))


def list_failures_during_upgrade(before: DockerSetup, after: DockerSetup) -> Iterator[Message]:
    """Yield a message for each Docker Engine bug that occurs only midway through an upgrade.

    Such a bug needs some nodes on the releases in `before` and others on those in `after`. A bug
    that also occurs before or after the upgrade is left out, because those simulations show it.
    """
    old, new = (sort_releases({*side.releases.values()}) for side in (before, after))
    for defect in load_engine_defects():
        if (
            defect.code in before.relevant_differences
            and defect.affects_swarm_with_releases([*old, *new])
            and not (
                defect.affects_swarm_with_releases(old) or defect.affects_swarm_with_releases(new)
            )
        ):
            is_target_affected = defect.find_release_with_fix(new[0]) is not None
            yield message(
                "docker_release.fails_during_upgrade",
                old=old,
                new=new,
                effect=defect.effect,
                affected=new if is_target_affected else old,
                fixed=defect.find_release_with_fix(new[0]),
            )


def list_docker_release_assumptions(scenario: Scenario) -> Iterator[Message]:
    """Yield notes that name the simulated Docker Engine releases, and any without benchmarks."""
    releases = {group: scenario.release(group) for group in scenario.nodes}
    yield message("modeling.docker_release", releases=_describe_value_by_node_group(releases))
    measured = load_benchmarked_engine_versions()
    known = {release for release in releases.values() if not is_newer_than_known(release)}
    if unmeasured := known - {*measured, *measured.values()}:
        yield message(
            "modeling.unmeasured_release",
            releases=sort_releases(unmeasured),
            measured=list(measured),
        )


def list_release_differences(before: DockerSetup, after: DockerSetup) -> list[Message]:
    """Return what changing the Docker Engine release changes for a scenario.

    Args:
        before: The `setup.docker` section of the baseline result.
        after: The same section of the result that is compared with it.

    Returns:
        The releases that are too new to be known, the most important differences in behavior, and
        the defects that the change adds or fixes. If the releases differ without any of these, one
        message says so.
    """
    unknown = list_newer_release_notes([*before.releases.values(), *after.releases.values()])
    if before.releases == after.releases:
        return unknown
    differences = []
    for name, behavior in load_engine_behaviors().items():
        old, new = (
            {
                group: behavior.get_behavior_in_release(release).text
                for group, release in side.releases.items()
            }
            for side in (before, after)
        )
        is_relevant = name in before.relevant_differences + after.relevant_differences
        if is_relevant and _describe_value_by_node_group(old) != _describe_value_by_node_group(new):
            differences.append(
                message(
                    "docker_release.difference",
                    subject=behavior.subject,
                    new=_describe_value_by_node_group(new),
                    old=_describe_value_by_node_group(old),
                    old_releases=_describe_value_by_node_group(before.releases),
                )
            )
    notes = unknown + differences[:MAX_LISTED_RELEASE_DIFFERENCES]
    if added := _list_own_defects(after, before):
        notes.append(message("docker_release.added_defects", codes=added))
    if fixed := _list_own_defects(before, after):
        notes.append(message("docker_release.fixed_defects", codes=fixed))
    return notes or [message("docker_release.no_difference")]


def _list_own_defects(side: DockerSetup, other: DockerSetup) -> list[str]:
    """Return the defects that matter to one side, and that the other side's releases lack."""
    shared = _list_defects(other.releases.values())
    own = (code for code in _list_defects(side.releases.values()) if code not in shared)
    return [code for code in own if code in side.relevant_differences]


def list_bugs_fixed_in_later_releases(docker: DockerSetup) -> Iterator[Message]:
    """Yield the relevant defects of the simulated releases that a later release fixes."""
    for name, behavior in load_engine_behaviors().items():
        affected = [
            r
            for r in docker.releases.values()
            if behavior.get_behavior_in_release(r).value is behavior.harmful_value
        ]
        if name not in docker.relevant_differences or not affected:
            continue
        if fix := behavior.get_next_change_after(affected[0]):
            yield message(
                "docker_release.fixed_later",
                subject=behavior.subject,
                release=affected[0],
                current=behavior.get_behavior_in_release(affected[0]).text,
                fixed_in=fix.since,
                fixed=fix.text,
            )


def _describe_value_by_node_group(value_by_group: Mapping[str, str]) -> Message:
    """Build a message that states the value of a setting, such as the Docker Engine release.

    If the value differs between node groups, the message names the groups that have each value.
    """
    groups_by_value = group_by_key((value, group) for group, value in value_by_group.items())
    if len(groups_by_value) == 1:
        return message("docker_release.on_all_groups", value=next(iter(groups_by_value)))
    values = [(value, tuple(groups)) for value, groups in groups_by_value.items()]
    return message("docker_release.by_group", values=values)
