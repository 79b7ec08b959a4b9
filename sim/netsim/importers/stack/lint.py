"""Finds the problems of a stack that do not depend on its load."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from netsim.core.grouping import group_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.importers.stack.call_graph import (
    StackCall,
    infer_calls,
    list_loopback_stores,
)
from netsim.importers.stack.closed_ports import find_closed_ports, find_loopback_upstreams
from netsim.importers.stack.container_facts import find_container_notes
from netsim.importers.stack.conventions import (
    is_one_shot,
    list_admin_ports,
)
from netsim.importers.stack.deploy_checks import (
    find_base_file,
    find_deploy_errors,
    find_dropped_settings,
    separate_unchecked,
    summarize_deploy_errors,
)
from netsim.importers.stack.entry_points import CallTree, build_call_tree
from netsim.importers.stack.health_cycles import find_health_check_cycles
from netsim.importers.stack.lint_downtime import (
    find_local_images,
    find_pinned_services,
    find_restart_windows,
    find_rolling_update_downtime,
    find_services_without_replicas,
    find_single_replica_services,
    find_slow_starts_without_start_period,
    find_updates_that_need_a_spare_node,
)
from netsim.importers.stack.lint_storage import (
    DOCKER_SOCKET_PATH,
    find_data_on_node_local_disks,
    find_databases_without_volumes,
    find_overlapping_updates,
    find_relative_bind_mounts,
    find_replicas_with_conflicting_data,
    find_shared_local_volumes,
)
from netsim.importers.stack.lint_traefik import (
    find_ambiguous_traefik_networks,
    find_lost_traefik_routes,
    find_unseen_traefik_labels,
    list_traefiks_using,
)
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.lost_calls import (
    find_calls_to_closed_ports,
    find_checks_of_closed_ports,
    find_isolated_databases,
    find_lost_dependencies,
    find_unknown_hosts,
    find_unreachable_callees,
)
from netsim.importers.stack.not_modeled import find_unmodeled_settings
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
)
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.routing_labels import (
    has_default_network,
    has_file_provider,
    has_only_docker_provider,
)
from netsim.importers.stack.service import (
    StackService,
    find_pinning_constraint,
    is_kept_on_managers,
    parse_constraints,
)
from netsim.importers.stack.spec_rules import find_rejected_specs
from netsim.importers.stack.storage import (
    classify_storage,
)
from netsim.scenario.findings import (
    FINDING_OVERRIDE_FILE,
    FINDING_REFUSED_BY_DOCKER,
    Finding,
    VerdictEffect,
    make_finding,
)
from netsim.scenario.ignore_rules import IgnoreRule, drop_ignored_findings

FINDINGS_SOLVED_BY_REPLICATION = (
    "single-replica",
    "update-downtime",
    "unreplicated-data",
    "pinned-data",
    "pinned-service",
    "local-volume",
    "local-data",
    "no-data-volume",
)
_FINDINGS_ABOUT_DOWNTIME = (
    "single-replica",
    "pinned-service",
    "update-downtime",
    "missing-healthcheck",
    "local-image",
    "restart-window",
)
_EMBEDDED_RESOLVER_ADDRESS = "127.0.0.11"
#: Roles whose ports should not be reachable from outside the swarm.
_INTERNAL_ONLY_SERVICE_ROLES = ("database", "cache", "queue", "search", "docker")
#: The same for tools, which may have a login, and whose ports put no data at risk.
_OPERATOR_ROLES = ("tool", "metrics")
#: Programs that use the Swarm API through the Docker socket.
_PROGRAMS_USING_SWARM_API = (
    "traefik",
    "portainer",
    "visualizer",
    "swarmpit",
    "shepherd",
    "swarm-cronjob",
    "docker-socket-proxy",
    "socket-proxy",
)


def collect_findings(
    stack: Stack, calls: Sequence[StackCall], findings: Sequence[Finding]
) -> list[Finding]:
    """Run all checks on a stack, and combine their findings with the ones given.

    Errors that prevent deployment come first in the result. Ignored findings are left out.
    """
    if stack.parts:
        return _collect_findings_of_several_stacks(stack, calls, findings)
    if base := find_base_file(stack):
        detail = message("stack.override_file", base=os.path.basename(base))
        linted = [make_finding(FINDING_OVERRIDE_FILE, (stack.files[0], 0), detail)]
        rejected = []
    else:
        rejected = list(find_rejected_specs(stack))
        linted = lint_stack(stack, calls)
    unique = list(dict.fromkeys([*findings, *find_deploy_errors(stack), *rejected, *linted]))
    unique = separate_unchecked(stack, unique)
    unique += dict.fromkeys(find_dropped_settings(stack))
    unique += [*find_unmodeled_settings(stack), *find_container_notes(stack)]
    unique = [
        stack.variables.substituted.hide_in_finding(each) if each.severity == "error" else each
        for each in drop_ignored_findings(unique, stack.ignore_rules)
    ]
    first = {FINDING_REFUSED_BY_DOCKER: 0, "external-resource": 1}
    return [
        *drop_ignored_findings(summarize_deploy_errors(unique), stack.ignore_rules),
        *sorted(unique, key=lambda finding: first.get(finding.code, 2)),
    ]


def _collect_findings_of_several_stacks(
    stack: Stack, calls: Sequence[StackCall], findings: Sequence[Finding]
) -> list[Finding]:
    """Check each stack on its own, as Docker does, and then the calls between them."""
    files = set(stack.files)
    collected = [each for each in findings if each.file not in files]
    for prefix, part in stack.parts.items():
        rules = [
            rule._replace(service=rule.service and rule.service.removeprefix(f"{prefix}_"))
            for rule in stack.ignore_rules
            if rule.service is None or stack.origins.get(rule.service) is part
        ]
        rules.append(IgnoreRule("external-resource"))  # One note covers all stacks.
        if has_default_network(stack):  # One Traefik serves all stacks.
            rules.append(IgnoreRule("traefik-network"))
        own = [*part.findings, *(each for each in findings if each.file in part.files)]
        for each in collect_findings(replace(part, ignore_rules=rules), infer_calls(part), own):
            names = (f"{prefix}_{n}" if n in part.services else n for n in each.subjects)
            collected.append(each.model_copy(update={"subjects": tuple(names)}))
    between = [each for each in calls if stack.origins[each.source] is not stack.origins[each.to]]
    collected += drop_ignored_findings(_find_external_resources(stack), stack.ignore_rules)
    routes = (x for x in find_lost_traefik_routes(stack) if _spans_stacks(stack, x.subjects))
    lost = [*find_unreachable_callees(stack, between), *find_calls_to_closed_ports(stack, between)]
    return [*collected, *drop_ignored_findings([*lost, *routes], stack.ignore_rules)]


def _spans_stacks(stack: Stack, names: Sequence[str]) -> bool:
    return any(stack.origins[name] is not stack.origins[names[0]] for name in names)


def lint_stack(stack: Stack, calls: Sequence[StackCall]) -> list[Finding]:
    """Check a stack for problems that appear after deployment, and return the most severe first."""
    # The tasks of a replica set stand in for each other, and replicate their data themselves.
    peers = [name for each in list_replica_sets(stack) for name in (*each.members, *each.voters)]
    peers += [
        n for n, each in stack.services.items() if classify_storage(stack, each) == "replicated"
    ]
    rules = [IgnoreRule(code, name) for name in peers for code in FINDINGS_SOLVED_BY_REPLICATION]
    stack = replace(stack, ignore_rules=[*stack.ignore_rules, *rules])
    tree = build_call_tree(stack, calls, ())
    reached = tree.calls
    # No request fails if these are down for a while.
    idle = [name for name in stack.services if name not in reached]
    rules = [
        IgnoreRule(code, name)
        for name in idle
        for code in _FINDINGS_ABOUT_DOWNTIME
        if name in tree.auxiliary or not _matters_without_requests(stack.services[name], code)
    ]
    stack = replace(stack, ignore_rules=[*stack.ignore_rules, *rules])
    findings = [
        *find_health_check_cycles(stack),
        *_find_checks_without_probe(stack),
        *find_closed_ports(stack),
        *find_loopback_upstreams(stack),
        *_find_stores_at_loopback(stack),
        *_find_builds_without_image(stack),
        # An import sends no calls to a service that cannot run, so only the stack shows its path.
        *(
            each.with_effect(_rate_idle(stack, tree, each)) if {*each.subjects} <= {*idle} else each
            for each in _find_unmet_constraints(stack)
        ),
        *find_unreachable_callees(stack, calls),
        *find_unknown_hosts(stack, calls),
        *find_lost_dependencies(stack, calls),
        *find_isolated_databases(stack, calls),
        *find_calls_to_closed_ports(stack, calls),
        *find_checks_of_closed_ports(stack),
        *find_services_without_replicas(stack, calls, tree),
        *find_databases_without_volumes(stack),
        *find_replicas_with_conflicting_data(stack),
        *find_data_on_node_local_disks(stack),
        *find_overlapping_updates(stack),
        *find_unseen_traefik_labels(stack),
        *find_lost_traefik_routes(stack),
        *find_shared_local_volumes(stack),
        *find_ambiguous_traefik_networks(stack),
        *find_slow_starts_without_start_period(stack),
        *find_updates_that_need_a_spare_node(stack),
        *find_pinned_services(stack),
        *find_restart_windows(stack),
        *find_local_images(stack),
        *find_rolling_update_downtime(stack),
        *find_single_replica_services(stack),
        *_find_dns_loops(stack),
        *_find_exposed_ports(stack),
        *_find_swarm_api_clients_on_workers(stack),
        *find_relative_bind_mounts(stack),
        *_find_external_resources(stack),
    ]
    kept = drop_ignored_findings(dict.fromkeys(findings), stack.ignore_rules)
    return [_rank_for_users(each, tree.auxiliary) for each in kept]


def _rate_idle(stack: Stack, tree: CallTree, finding: Finding) -> VerdictEffect:
    """Return the effect of a finding about services off the path, which may still be a backend."""
    services = (stack.services[name] for name in finding.subjects if name not in tree.auxiliary)
    is_backend = any(infer_service_role(x) == "app" and not is_one_shot(x) for x in services)
    return "prevents_pass" if is_backend else "none"


def _matters_without_requests(service: StackService, code: str) -> bool:
    """Return whether a finding on downtime holds for a service that may do other work.

    A lasting outage does, and so does that of a store, for which a second task is never proposed.
    """
    is_lasting = (
        code in ("pinned-service", "restart-window") or identify_service(service).is_stateful
    )
    return is_lasting and not is_one_shot(service)


def _rank_for_users(finding: Finding, auxiliary: Collection[str]) -> Finding:
    """Lower the harm of a finding about monitoring and tools alone, which no user notices."""
    is_auxiliary = finding.subjects and set(finding.subjects) <= set(auxiliary)
    if is_auxiliary and finding.is_risk and finding.code != "exposed-port":
        return finding.with_harm(HarmLevel.LOST_RESERVE)
    return finding


def _find_checks_without_probe(stack: Stack) -> Iterator[Finding]:
    """Find the health checks that the daemon never runs, so that their tasks wait forever."""
    for service in stack.list_services_to_check("healthcheck-invalid"):
        if service.has_healthcheck and service.health_test[:1] not in (
            (),
            ("CMD",),
            ("CMD-SHELL",),
        ):
            detail = message("stack.check_without_probe", service=service.name)
            yield make_finding(
                "healthcheck-invalid", service.healthcheck or service.location, detail
            )


def _find_stores_at_loopback(stack: Stack) -> Iterator[Finding]:
    for service in stack.list_services_to_check("loopback-store"):
        for key, node, _ in list_loopback_stores(stack, service)[:1]:
            detail = message("stack.loopback_store", service=service.name, key=key)
            yield make_finding("loopback-store", node, detail)


def _find_builds_without_image(stack: Stack) -> Iterator[Finding]:
    """Warn about services that only Compose can start. A script may still add their image."""
    services = [
        each
        for each in stack.list_services_to_check("build-without-image")
        if each.get_yaml_node_at_path("build") and not each.get_yaml_node_at_path("image")
    ]
    if services:
        detail = message("stack.build_without_image", services=[each.name for each in services])
        yield make_finding("build-without-image", services[0].location, detail)


def _find_unmet_constraints(stack: Stack) -> Iterator[Finding]:
    """Find constraints that no node can meet, and node labels that must be added."""
    labels = []
    expected: dict[tuple[str, str], str] = {}
    rules = (rule for each in stack.services.values() for rule in parse_constraints(each))
    for key, _, value, node, service in (rule for rule in rules if rule.operator == "=="):
        name = service.name
        first = expected.setdefault((name, key), value)
        if first.casefold() != value.casefold():
            detail = message(
                "stack.conflicting_constraints", service=name, key=key, first=first, second=value
            )
            fix = message("stack_fix.remove_constraint")
            yield make_finding("impossible-constraint", node, detail, fix)
        elif key == "node.platform.arch" and value == "amd64":
            detail = message("stack.amd64_constraint", service=name)
            fix = message("stack_fix.use_x86_64")
            yield make_finding("impossible-constraint", node, detail, fix)
        elif key.startswith(("node.labels.", "engine.labels.")):
            labels.append(((key, value), (name, node)))
    for (key, value), users in group_by_key(labels).items():
        names, nodes = zip(*users, strict=True)
        detail = message("stack.needs_label", services=names, key=key, value=value)
        fix = message("stack_fix.add_label", label=key.partition("labels.")[2], value=value)
        is_node_label = key.startswith("node.")
        yield make_finding("missing-node-label", nodes[0], detail, fix if is_node_label else None)


def _find_dns_loops(stack: Stack) -> Iterator[Finding]:
    """Find services that name Docker's resolver as the server to which it forwards."""
    for service in stack.list_services_to_check("dns-loop"):
        setting = service.get_yaml_node_at_path("dns")
        if setting is None:
            continue
        for _, node in setting.iter_leaves():
            if node.value == _EMBEDDED_RESOLVER_ADDRESS:
                detail = message("scenario.dns_loop", service=service.name)
                yield make_finding("dns-loop", node, detail)


def _find_exposed_ports(stack: Stack) -> Iterator[Finding]:
    for name, service in stack.services.items():
        role = infer_service_role(service)
        ports = [
            port
            for port in service.ports
            if port.published
            if role in (*_INTERNAL_ONLY_SERVICE_ROLES, *_OPERATOR_ROLES)
            or port.target in list_admin_ports(service)
        ]
        if ports:
            detail = message(
                "stack.open_port",
                service=name,
                ports=[port.published for port in ports],
                is_docker=role == "docker",
            )
            fix = message("stack_fix.unpublish_port")
            finding = make_finding("exposed-port", ports[0].node, detail, fix)
            is_tool = role in _OPERATOR_ROLES
            yield (finding.with_harm(HarmLevel.LOST_RESERVE) if is_tool else finding)


def _find_swarm_api_clients_on_workers(stack: Stack) -> Iterator[Finding]:
    """Find services that need the Swarm API but can be scheduled on a worker."""
    for name, service in stack.services.items():
        socket = next(
            (mount for mount in service.mounts if mount.source == DOCKER_SOCKET_PATH), None
        )
        manages = identify_service(service).product in _PROGRAMS_USING_SWARM_API or any(
            part in service.image for part in _PROGRAMS_USING_SWARM_API
        )
        if (
            socket is None
            or not manages
            or "agent" in service.image
            or has_only_docker_provider(service)
        ):
            continue
        if not is_kept_on_managers(service) and not find_pinning_constraint(service):
            detail = message("stack.socket_on_worker", service=name)
            fix = message("stack_fix.manager_constraint")
            finding = make_finding("swarm-api-on-worker", socket.node, detail, fix)
            if proxies := list_traefiks_using(stack, service):
                subjects = tuple(dict.fromkeys([name, *(each.name for each in proxies)]))
                finding = finding.model_copy(update={"subjects": subjects})
            has_files = any(map(has_file_provider, proxies))
            effect: VerdictEffect = "prevents_pass" if has_files else "fails"
            yield finding.with_effect(effect if proxies else "none")


def _find_external_resources(stack: Stack) -> Iterator[Finding]:
    """Find the external networks, configs and secrets that must exist before deployment."""
    places = {
        (section[:-1], part.get_external_name(section, name)): entry.location
        for section in ("networks", "configs", "secrets")
        for part in stack.parts.values() or [stack]
        for name, entry in part.resources_by_section[section].items()
        if part.is_external(section, name)
        if section != "networks" or not part.is_node_local(name)
    }
    if places:
        kind, name = next(iter(places))
        by_kind = group_by_key(places.keys()).items()
        groups = [message("stack.resources", kind=each, names=names) for each, names in by_kind]
        detail = message("stack.external_resources", groups=groups)
        fix = message("stack_fix.create_external", kind=kind, name=name)
        yield make_finding("external-resource", places[kind, name], detail, fix)
