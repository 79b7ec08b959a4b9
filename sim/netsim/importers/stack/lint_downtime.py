"""Finds what takes a service down during an update, or keeps it down after a failure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import partial

from netsim.core.messages import message
from netsim.core.units import parse_duration
from netsim.importers.repository.links import is_official_image
from netsim.importers.stack.call_graph import CONFIDENCE_EXPLICIT, StackCall
from netsim.importers.stack.conventions import (
    is_singleton,
    list_web_ports,
)
from netsim.importers.stack.entry_points import CallTree, has_other_store
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.needs import NeedFinder
from netsim.importers.stack.programs import (
    identify_service,
    infer_service_role,
)
from netsim.importers.stack.service import (
    StackService,
    find_label_constraint,
    find_pinning_constraint,
)
from netsim.importers.stack.storage import (
    classify_storage,
)
from netsim.scenario.findings import (
    Finding,
    make_finding,
)
from netsim.scenario.programs import DATA_STORE_ROLES
from netsim.scenario.safety import NODE_BOUND_STORAGE
from netsim.scenario.schema.lifecycle import RestartPolicy

#: Startup commands that can take minutes.
_SLOW_STARTUP_COMMAND_PATTERN = re.compile(
    r"[\w:]{0,30}(migrate|precompile)\b|(npm|yarn|pip|bundle) (ci|install|build)|npm run build"
)


def _is_updated_at_once(service: StackService) -> bool:
    """Return whether one batch of an update has all tasks. A parallelism of 0 has no limit."""
    batch = service.get_text_at_path("deploy", "update_config", "parallelism") or "1"
    return service.task_count == 1 or (
        batch.isdecimal() and not 0 < int(batch) < service.task_count
    )


def _get_update_order(service: StackService) -> str | None:
    """Return the order of a service's rolling updates: "stop-first" or "start-first".

    Returns None for services that are exempt from the check for update downtime: those that are not
    in replicated mode, have no replicas, or must never run twice at once.
    """
    if service.mode != "replicated" or not service.task_count or is_singleton(service):
        return None
    return service.get_text_at_path("deploy", "update_config", "order") or "stop-first"


def _group_names_by_obstacle(
    stack: Stack, services: Sequence[StackService]
) -> dict[str, list[str]]:
    """Group services by what stands in the way of a second task. For "stateless", nothing does."""
    kinds = ("stateless", "stateful", "local_files", "certificates", "one_per_node")
    groups: dict[str, list[str]] = {kind: [] for kind in kinds}
    for service in services:
        storage = classify_storage(stack, service)
        limit = service.get_text_at_path("deploy", "placement", "max_replicas_per_node")
        if identify_service(service).is_stateful:
            kind = "stateful"
        elif storage == "certificates":
            kind = "certificates"
        elif limit == "1" or any(port.mode == "host" for port in service.ports):
            kind = "one_per_node"
        else:
            kind = "local_files" if storage in NODE_BOUND_STORAGE else "stateless"
        groups[kind].append(service.name)
    return groups


def find_rolling_update_downtime(stack: Stack) -> Iterator[Finding]:
    """Find services whose rolling update makes requests fail."""
    with_downtime = [
        service
        for service in stack.list_services_to_check("update-downtime")
        if _get_update_order(service) == "stop-first" and _is_updated_at_once(service)
    ]
    stopping = {service.name for service in with_downtime}
    without_health_check = [
        service
        for service in stack.list_services_to_check("missing-healthcheck")
        if _get_update_order(service) is not None
        and service.name not in stopping
        and identify_service(service).role == "app"
        and not service.has_healthcheck
    ]
    if with_downtime:
        batched = [item.name for item in with_downtime if item.task_count > 1]
        detail = message(
            "stack.update_downtime", services=[item.name for item in with_downtime], batched=batched
        )
        groups = _group_names_by_obstacle(
            stack, [item for item in with_downtime if item.task_count == 1]
        )
        fix = message(
            "stack_fix.start_first",
            batched=batched,
            unchecked=[n for n in groups["stateless"] if not stack.services[n].has_healthcheck],
            **groups,
        )
        yield make_finding("update-downtime", with_downtime[0].location, detail, fix)
    if without_health_check:
        detail = message("stack.not_ready", services=[item.name for item in without_health_check])
        yield make_finding(
            "missing-healthcheck",
            without_health_check[0].location,
            detail,
            message("stack_fix.add_health_check"),
        )


def find_updates_that_need_a_spare_node(stack: Stack) -> Iterator[Finding]:
    """Find start-first updates whose new task cannot share a node with the old one."""
    for name, service in stack.services.items():
        order = service.get_yaml_node_at_path("deploy", "update_config", "order")
        limit = service.get_text_at_path("deploy", "placement", "max_replicas_per_node")
        has_host_port = any(port.mode == "host" and port.published for port in service.ports)
        if order and order.value == "start-first" and (has_host_port or limit == "1"):
            has_spare = service.mode == "replicated" and not find_pinning_constraint(service)
            detail = message(
                "stack.update_needs_node",
                service=name,
                is_port=has_host_port,
                is_certain=not has_spare,
            )
            yield make_finding("update-needs-node", order, detail)


def find_slow_starts_without_start_period(stack: Stack) -> Iterator[Finding]:
    """Warn about services that start slowly but whose health check has no `start_period`.

    A service counts as slow if its command runs a migration, a build or a package installation.
    """
    for name, service in stack.services.items():
        work = _SLOW_STARTUP_COMMAND_PATTERN.search(service.command_text)
        check = service.get_yaml_node_at_path("healthcheck")
        if (
            work
            and check is not None
            and service.get_scalars_at_path("healthcheck", "test")
            and not (service.healthcheck or check).get_value("start_period")
        ):
            detail = message("stack.slow_start", service=name, command=work[0])
            yield make_finding(
                "missing-start-period",
                check,
                detail,
                message("stack_fix.add_start_period"),
            )


def _is_pinned(service: StackService) -> bool:
    """Return whether a service can run on one node only. A label of one replica means one node."""
    is_single = service.mode == "replicated" and service.task_count == 1
    return bool(find_pinning_constraint(service) or (is_single and find_label_constraint(service)))


def find_pinned_services(stack: Stack) -> Iterator[Finding]:
    """Warn about services that Swarm cannot move to another node."""
    for service in stack.list_services_to_check("pinned-service"):
        if _is_pinned(service) and service.has_tasks:
            is_labeled = find_pinning_constraint(service) is None
            detail = message("stack.pinned_service", service=service.name, is_labeled=is_labeled)
            is_store = identify_service(service).is_stateful
            fix = message("stack_fix.replicate_data", service=service.name) if is_store else None
            yield make_finding("pinned-service", service.location, detail, fix)


def find_restart_windows(stack: Stack) -> Iterator[Finding]:
    """Warn about restart policies that a crash loop uses up. `restart-attempts` has the others."""
    services = stack.list_services_to_check("restart-window")
    limited = filter(_can_crashes_use_up_restarts, services)
    finder = NeedFinder(stack)  # A known need gets `start-needs-service` instead.
    if affected := [each for each in limited if not _exits_without_needs(finder, each)]:
        attempts = affected[0].get_yaml_node_at_path("deploy", "restart_policy", "max_attempts")
        detail = message("stack.restart_window", services=[each.name for each in affected])
        yield make_finding("restart-window", attempts or affected[0].location, detail)


def _exits_without_needs(finder: NeedFinder, service: StackService) -> bool:
    needs = finder.find_start_needs(service)
    return needs is not None and not needs.waits


def _can_crashes_use_up_restarts(service: StackService) -> bool:
    policy = partial(service.get_text_at_path, "deploy", "restart_policy")
    if policy("condition") == "none" or not policy("max_attempts").isdecimal():
        return False
    attempts = int(policy("max_attempts"))
    try:
        window_ps = parse_duration(policy("window"))
        delay_ps = parse_duration(policy("delay")) if policy("delay") else RestartPolicy().delay
    except ValueError:
        return False
    return attempts > 1 and attempts * delay_ps < window_ps


def find_local_images(stack: Stack) -> Iterator[Finding]:
    """Warn about images that the repository builds, and whose name points to no registry."""
    services = [
        service
        for service in stack.list_services_to_check("local-image")
        if service.build and not _is_pinned(service) and not is_official_image(service.image)
        if _is_bare_image_name(service)
    ]
    if services:
        detail = message("stack.local_image", services=[each.name for each in services])
        yield make_finding("local-image", services[0].location, detail)


def _is_bare_image_name(service: StackService) -> bool:
    """Return whether an image has the tag `local`, or no owner and no variable that can add one."""
    if service.image.endswith(":local"):
        return True
    node = service.get_yaml_node_at_path("image")
    name = node.text.strip("\"'").partition(":")[0] if node else ""
    return bool(re.fullmatch(r"[\w.-]+", name)) and "/" not in service.image


def find_single_replica_services(stack: Stack) -> Iterator[Finding]:
    """Warn about services with only one replica.

    If that replica fails, the service is down until Swarm starts a replacement.
    """
    single_replica = [
        service
        for service in stack.list_services_to_check("single-replica")
        if service.mode == "replicated"
        and service.task_count == 1
        and not _is_pinned(service)
        and not is_singleton(service)
    ]
    if not single_replica:
        return
    detail = message("stack.single_replica", services=[item.name for item in single_replica])
    fix = message("stack_fix.add_replicas", **_group_names_by_obstacle(stack, single_replica))
    yield make_finding("single-replica", single_replica[0].location, detail, fix)


def find_services_without_replicas(
    stack: Stack, calls: Sequence[StackCall], tree: CallTree
) -> Iterator[Finding]:
    """Find the sites and the data stores of applications that have `replicas: 0`."""
    for name, service in stack.services.items():
        if service.has_tasks:
            continue
        place = service.get_yaml_node_at_path("deploy", "replicas") or service.location
        role = infer_service_role(service)
        callers = [
            each.source
            for each in calls
            if (each.to, each.kind, each.confidence) == (name, "request", CONFIDENCE_EXPLICIT)
            if stack.services[each.source].has_tasks
        ]
        if callers and role in DATA_STORE_ROLES:
            detail = message("scenario.no_replicas", services=callers, callee=name)
            finding = make_finding("no-replicas", place, detail)
            is_only = role == "database" and not any(
                has_other_store(stack, calls, x, name) for x in callers
            )
            yield finding if is_only else finding.with_effect("prevents_pass")
        elif role in ("app", "proxy") and list_web_ports(service):
            detail = message("scenario.nothing_serves", service=name)
            finding = make_finding("no-replicas", place, detail)
            # Next to a running site, it may be turned off on purpose.
            is_entry_point = any(each.service == name for each in tree.entry_points)
            yield finding if is_entry_point else finding.with_effect("none")
