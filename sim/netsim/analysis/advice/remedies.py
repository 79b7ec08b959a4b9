"""Proposes changes that could reduce the impact of a fault or operation.

`REMEDY_PROPOSERS_BY_CAUSE` maps the code of a cause to a function that receives the scenario and
the cause's `where`, and yields changes, the most promising first. `fault_impact` simulates them.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from ipaddress import IPv4Network
from typing import Any

from netsim.analysis.advice.change import (
    ScenarioChange,
    change_memory_limit,
    change_node_count,
    change_replicas,
    round_up_to_odd,
)
from netsim.analysis.advice.client_settings import (
    list_callers_of,
    propose_dead_connection_detection,
)
from netsim.analysis.advice.health_checks import propose_fixes_for_check_timeouts
from netsim.analysis.advice.jobs import propose_safer_job_delivery
from netsim.analysis.advice.replica_sets import propose_faster_failover
from netsim.analysis.advice.sessions import (
    propose_faster_pings,
    propose_reconnect_jitter,
    propose_unlimited_reconnects,
)
from netsim.core.cause import Cause
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.limits.max_connections import find_connection_cap
from netsim.results.schema.causes import ExplainedEvent
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.problems import PathTuple, ScenarioError, format_key_path
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import (
    NODE_BOUND_STORAGE,
    can_add_copies,
    get_storage,
    is_assumed_service,
)
from netsim.scenario.schema.client import RetrySpec
from netsim.scenario.schema.events import parse_service_update
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import Healthcheck, ServiceSpec, estimate_startup_ps
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP

# Far longer than a normal call, and far shorter than TCP's retransmission timeout.
PROPOSED_CALL_TIMEOUT_S = 1
MIN_GRACE_PERIOD_S = 60
PROPOSED_CLIENT_RETRIES = 2
PROPOSED_DNS_VALIDITY_S = 5
PROPOSED_HEALTHCHECK_INTERVAL_S = 5
# Long enough for gossip to remove a stopping task everywhere, and for its requests to finish.
PROPOSED_DRAIN_TIME_S = 10
# The time until a proxy uses a new task list, in addition to its polling interval. Traefik delays
# a changed list by up to 2 s (providersThrottleDuration).
PROXY_TASK_LIST_UPDATE_DELAY_S = 5


def propose_more_managers(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose the next higher odd number of managers, so that a failure leaves a quorum.

    `where` is unused. All functions that propose remedies share this signature.
    """
    groups = {name: spec.count for name, spec in scenario.nodes.items() if spec.role == "manager"}
    # If operations promote or demote nodes, their order is the problem.
    if not groups or any(step.promote or step.demote for step in scenario.operations):
        return
    old = sum(groups.values())
    new = max(3, round_up_to_odd(old + 1))
    name, count = next(iter(groups.items()))
    step = message("change.managers", old=old, new=new)
    yield ScenarioChange.from_keys_and_value([("nodes", name, "count")], count + new - old, step)


def propose_fewer_placement_constraints(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose removing placement constraints from the service named `where`.

    If it has `node.hostname` constraints, only those are removed. Otherwise, all are removed.
    """
    service = scenario.services.get(where)
    if service is None or not (constraints := service.placement.constraints):
        return
    removed = [text for text in constraints if text.startswith("node.hostname")] or constraints
    remaining = tuple(text for text in constraints if text not in removed)
    yield ScenarioChange.from_keys_and_value(
        [("services", where, "placement", "constraints")],
        remaining,
        message("change.remove_constraints", service=where, constraints=removed),
        "[" + ", ".join(f"'{text}'" for text in remaining) + "]",
        message("change.move_data_first"),
    )


def propose_fixes_for_unschedulable_tasks(
    scenario: Scenario, where: str
) -> Iterator[ScenarioChange]:
    """Propose changes that free up capacity for tasks that cannot be scheduled.

    One change switches the service named `where` to `stop-first` updates. The other adds a node.
    """
    service = scenario.services.get(where)
    if service is not None and service.update_config.order == "start-first":
        path = ("services", where, "update_config", "order")
        step = message("change.stop_first", service=where)
        yield ScenarioChange.from_keys_and_value([path], "stop-first", step)
    if (
        service is not None
        and scenario.faults
        and get_storage(scenario, where) in NODE_BOUND_STORAGE
    ):
        return  # It would recover on the new node without its data.
    workers = [name for name, spec in scenario.nodes.items() if spec.role == "worker"]
    for group in (workers or list(scenario.nodes))[:1]:
        count = scenario.nodes[group].count
        yield change_node_count(group, count, count + 1)


def propose_suitable_nodes(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose more room or fewer constraints for the pending tasks of the service `where`.

    Constraints come first if they select particular nodes, since a new node may not match them.
    """
    constraints = (
        scenario.services[where].placement.constraints if where in scenario.services else ()
    )
    is_pinned = any(not text.startswith("node.role") for text in constraints)
    proposers = (propose_fixes_for_unschedulable_tasks, propose_fewer_placement_constraints)
    for propose in reversed(proposers) if is_pinned else proposers:
        yield from propose(scenario, where)


def propose_higher_memory_limit(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose doubling the memory limit of a service whose tasks ran out of memory.

    If the service has no limit, the node itself ran out, so propose freeing up nodes instead.
    """
    service = scenario.services.get(where)
    if service is None or (old_bytes := service.resources.limits.memory) is None:
        yield from propose_fixes_for_unschedulable_tasks(scenario, where)
    else:
        yield change_memory_limit(where, old_bytes, 2 * max(old_bytes, service.memory.base))


def propose_larger_subnet(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose doubling, and then quadrupling, the subnet of the network named `where`."""
    network = scenario.networks.get(where)
    if network is None:
        return
    default = f"10.250.0.0/{scenario.swarm.default_addr_pool_mask_length}"
    old = IPv4Network(default if network.subnet is None else network.subnet)
    for new in (old.supernet(bits) for bits in (1, 2) if old.prefixlen - bits >= 8):
        step = message("change.subnet", network=where, old=old.prefixlen, new=new.prefixlen)
        yield ScenarioChange.from_keys_and_value([("networks", where, "subnet")], str(new), step)


def _get_longest_startup_time_ps(scenario: Scenario, service: str) -> int:
    """Return the longest startup time of a service's image and of those that updates deploy."""
    spec = scenario.services[service]
    updates = _list_rolling_update_specs(scenario, service)
    updated = (spec.model_copy(update={"image": update.image}) for update in updates)
    return max(map(estimate_startup_ps, (spec, *updated)))


def _list_rolling_update_specs(scenario: Scenario, service: str) -> list[ServiceSpec]:
    updates = ((step.update or {}).get(service) for step in scenario.operations)
    return [parse_service_update(update) for update in updates if update]


def propose_healthcheck(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a health check, which keeps traffic away from a task until it can serve.

    A single replica also needs `start-first`, so that the old task serves in the meantime.
    """
    if where not in scenario.services:
        return
    startup_s = math.ceil(_get_longest_startup_time_ps(scenario, where) / PS_PER_S)
    period_s = max(2 * startup_s, PROPOSED_HEALTHCHECK_INTERVAL_S)
    settings = {"interval": f"{PROPOSED_HEALTHCHECK_INTERVAL_S}s", "start_period": f"{period_s}s"}
    change = ScenarioChange.from_keys_and_value(
        [("services", where, "healthcheck")],
        Healthcheck.model_validate(settings),
        message("change.healthcheck", service=where, period_s=period_s),
        "{" + ", ".join(f"{key}: {value}" for key, value in settings.items()) + "}",
        message("change.healthcheck_test"),
    )
    for start_first in _propose_start_first(scenario, where):
        yield change.combine(start_first)
    yield change


def _propose_start_first(
    scenario: Scenario, service: str, *, is_overloaded: bool = False
) -> Iterator[ScenarioChange]:
    spec = scenario.services[service]
    is_updated = bool(_list_rolling_update_specs(scenario, service))
    has_gap = (spec.replicas == 1 or is_overloaded) and spec.update_config.order == "stop-first"
    if is_updated and has_gap and not identify_endpoint(scenario, service).is_stateful:
        yield ScenarioChange.from_keys_and_value(
            [("services", service, "update_config", "order")],
            "start-first",
            message("change.start_first", service=service),
            note=message("change.two_at_once"),
        )


def propose_start_first_or_extra_replica(
    scenario: Scenario, where: str
) -> Iterator[ScenarioChange]:
    """Propose `start-first` updates or a second replica for the service named `where`.

    Either change lets one task serve requests while another one starts.
    """
    if where in scenario.services:
        yield from _propose_start_first(scenario, where)
    yield from propose_second_replica(scenario, where)


def propose_graceful_shutdown(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose fixes for requests that fail when tasks of the service `where` are stopped.

    The first fix keeps tasks serving for a while after SIGTERM. The second adds client retries.
    """
    if where in scenario.services and _list_rolling_update_specs(scenario, where):
        yield _propose_serving_after_sigterm(scenario, where, PROPOSED_DRAIN_TIME_S)
    yield from propose_client_retries(scenario, where)


def propose_no_retries(scenario: Scenario) -> Iterator[ScenarioChange]:
    """Propose turning off the retries of workloads and calls, because they add to an overload.

    Retries that happen only when no connection could be opened are kept.
    """
    retries: dict[PathTuple, RetrySpec] = {
        **{("load", name): load.retries for name, load in scenario.load.items()},
        **{
            ("services", name, *call_path): call.retries
            for name, service in scenario.services.items()
            for call_path, call in iter_calls(service)
        },
    }
    paths = [
        (*path, "retries")
        for path, spec in retries.items()
        if spec.max and spec.retry_on != "no-connection"
    ]
    if paths:
        step = message("change.no_retries", clients=list(dict.fromkeys(p[1] for p in paths)))
        yield ScenarioChange.from_keys_and_value(
            paths, RetrySpec(max=0), step, "0", message("change.retry_budget")
        )


def propose_longer_healthcheck_start_period(
    scenario: Scenario, where: str
) -> Iterator[ScenarioChange]:
    """Propose a health check `start_period` of twice the service's longest startup time."""
    service = scenario.services.get(where)
    if service is None or (check := service.healthcheck) is None:
        return
    longest_ps = max(_get_longest_startup_time_ps(scenario, where), check.interval * check.retries)
    period_s = 2 * longest_ps // PS_PER_S
    yield ScenarioChange.from_keys_and_value(
        [("services", where, "healthcheck", "start_period")],
        period_s * PS_PER_S,
        message("change.start_period", service=where, period_s=period_s),
        f"{period_s}s",
    )


def propose_longer_stop_grace_period(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a longer `stop_grace_period`, so that stopping tasks can finish their requests."""
    if (service := scenario.services.get(where)) is not None:
        period_s = max(MIN_GRACE_PERIOD_S, 4 * service.stop_grace_period // PS_PER_S)
        yield ScenarioChange.from_keys_and_value(
            [("services", where, "stop_grace_period")],
            period_s * PS_PER_S,
            message("change.grace_period", service=where, period_s=period_s),
            f"{period_s}s",
        )


def propose_client_retries(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose client retries, so that a request to a dead task is repeated on another task."""
    workloads = [
        name
        for name, load in scenario.load.items()
        if load.bulk is None and load.datagram is None and not load.retries.max
    ]
    if workloads:
        yield ScenarioChange.from_keys_and_value(
            [("load", name, "retries") for name in workloads],
            RetrySpec(max=PROPOSED_CLIENT_RETRIES),
            message("change.retries", workloads=workloads, retries=PROPOSED_CLIENT_RETRIES),
            str(PROPOSED_CLIENT_RETRIES),
            message("change.must_be_idempotent"),
        )


def find_services_discovered_by_polling(scenario: Scenario) -> dict[str, tuple[str, int]]:
    """Find the services whose task list a caller polls, as Traefik does, instead of using the VIP.

    Returns:
        The caller and its polling interval in picoseconds, by polled service.
    """
    return {
        resolve_target_to_endpoint(scenario, call.to): (name, call.discovery)
        for name, service in scenario.services.items()
        for _, call in iter_calls(service)
        if call.discovery
    }


def propose_fixes_for_stale_proxy_backends(
    scenario: Scenario, where: str
) -> Iterator[ScenarioChange]:
    """Propose fixes for a proxy that sends requests to stopped tasks from an outdated list.

    Either stopping tasks keep serving until the proxy has refreshed its task list, or the proxy
    polls the list more often.
    """
    polled = find_services_discovered_by_polling(scenario)
    if where not in polled:
        yield from _propose_resolving_again(scenario, where)
        return
    caller, interval_ps = polled[where]
    if scenario.operations:
        period_s = math.ceil(interval_ps / PS_PER_S + PROXY_TASK_LIST_UPDATE_DELAY_S)
        yield _propose_serving_after_sigterm(scenario, where, period_s)
    targets: dict[PathTuple, str] = {
        ("services", caller, *call_path): str(call.to)
        for call_path, call in iter_calls(scenario.services[caller])
        if call.discovery and call.discovery > PS_PER_S
    }
    if targets:
        step = message("change.poll_faster", caller=caller)
        uses_dns = identify_endpoint(scenario, caller).name in ("nginx", "caddy", "haproxy")
        note = message("change.dns_refresh") if uses_dns else message("change.traefik_refresh")
        yield _change_discovery(targets, 1, step, note)


def _propose_resolving_again(scenario: Scenario, service: str) -> Iterator[ScenarioChange]:
    """Propose that proxies which resolve a service's name only at startup do so regularly."""
    callers = list_callers_of(scenario, service)
    once = {
        path: str(x.to)
        for path, x in callers
        if getattr(x, "discovery", None) == DISCOVERY_ONLY_AT_STARTUP
    }
    if once:
        step = message("change.resolve_again", service=service, interval_s=PROPOSED_DNS_VALIDITY_S)
        yield _change_discovery(once, PROPOSED_DNS_VALIDITY_S, step, None)


def _change_discovery(
    targets: dict[PathTuple, str], interval_s: int, step: Message, note: Message | None
) -> ScenarioChange:
    paths = [(*path, "discovery") for path in targets]
    change = ScenarioChange.from_keys_and_value(
        paths, interval_s * PS_PER_S, step, f"{interval_s}s", note
    )
    # A call that comes from a preset can only be overridden together with its target.
    overrides = {format_key_path((*path, "to")): target for path, target in targets.items()}
    return change._replace(cli_overrides={**overrides, **change.cli_overrides})


def propose_more_connections(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose twice the connection limit, which fits the pools of old and new tasks together."""
    try:
        model = build_model(scenario)
    except ScenarioError:  # It exceeds a hard limit, so no remedy could be simulated.
        return
    for task in model.services.get(where, [])[:1]:
        if cap := find_connection_cap(model, task):
            new = 2 * cap.connections
            step = message("change.connections", service=where, old=cap.connections, new=new)
            yield ScenarioChange.from_keys_and_value(
                [("services", where, "work", "connections")], new, step
            )


def _propose_serving_after_sigterm(
    scenario: Scenario, service: str, period_s: int
) -> ScenarioChange:
    """Propose that a service's tasks keep serving requests for `period_s` seconds after SIGTERM.

    The change also covers the images that rolling updates deploy later.
    """
    shutdown: PathTuple = ("services", service, "image", "shutdown_time")
    grace: PathTuple = ("services", service, "stop_grace_period")
    values: dict[PathTuple, Any] = {shutdown: None, grace: period_s * PS_PER_S}
    overrides = {format_key_path(shutdown): "null", format_key_path(grace): f"{period_s}s"}
    for index, operation in enumerate(scenario.operations):
        image = (operation.update or {}).get(service, {}).get("image")
        if isinstance(image, dict) and "shutdown_time" in image:
            path = ("operations", index, "update", service, "image")
            values[path] = {key: value for key, value in image.items() if key != "shutdown_time"}
            overrides[format_key_path((*path, "shutdown_time"))] = "null"
    step = message("change.serve_after_sigterm", service=service, period_s=period_s)
    return ScenarioChange(values, overrides, (step,))


def propose_call_timeouts(scenario: Scenario) -> Iterator[ScenarioChange]:
    """Propose a timeout for every service-to-service call that does not have one.

    Without one, a call to a dead task blocks its worker until TCP gives up after about 15 minutes,
    and soon all workers are blocked.
    """
    paths: list[PathTuple] = [
        ("services", name, *call_path, "timeout")
        for name, service in scenario.services.items()
        for call_path, call in iter_calls(service)
        if call.timeout is None and not is_assumed_service(name)
    ]
    yield from _propose_timeouts(paths)


def _propose_timeouts(paths: list[PathTuple]) -> Iterator[ScenarioChange]:
    """Propose setting the `timeout` keys at `paths`, if there are any."""
    if paths:
        callers = list(dict.fromkeys(path[1] for path in paths))
        yield ScenarioChange.from_keys_and_value(
            paths,
            PROPOSED_CALL_TIMEOUT_S * PS_PER_S,
            message("change.call_timeouts", callers=callers, timeout_s=PROPOSED_CALL_TIMEOUT_S),
            f"{PROPOSED_CALL_TIMEOUT_S}s",
            message("change.callers_hang"),
        )


def propose_second_replica(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a second replica, unless the service stores data, which replicas would not share."""
    service = scenario.services.get(where)
    if service is None or service.replicas != 1 or service.is_global:
        return
    if can_add_copies(scenario, where) and not identify_endpoint(scenario, where).is_stateful:
        note = message("change.must_be_stateless", service=where)
        yield change_replicas(where, 1, 2)._replace(notes=(note,))


def propose_fixes_for_dead_connections(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose keepalives, and then timeouts, for clients that wait on dead connections."""
    yield from propose_dead_connection_detection(scenario, where)
    yield from propose_timeouts_or_another_node(scenario, where)


def propose_timeouts_or_another_node(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose fixes for requests that keep failing after the swarm itself has recovered.

    The fixes are, in order: timeouts, no retries, and spare capacity. `where` names the affected
    service, if there is one.
    """
    yield from propose_call_timeouts(scenario)
    if scenario.faults:  # After a fault, users without a timeout can wait forever.
        names = [name for name, load in scenario.load.items() if load.users and not load.timeout]
        yield from _propose_timeouts([("load", name, "timeout") for name in names])
    yield from propose_no_retries(scenario)
    yield from propose_spare_capacity(scenario, where)


def propose_spare_capacity(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose changes that leave enough capacity during an update or after a node failure.

    These are `start-first` updates for the service named `where`, and one more node together with
    one more replica of each replicated stateless service.
    """
    if where in scenario.services:
        yield from _propose_start_first(scenario, where, is_overloaded=True)
    if not scenario.faults:
        return
    for change in propose_fixes_for_unschedulable_tasks(scenario, ""):
        for name in filter(scenario.services.__contains__, list_used_endpoints(scenario)):
            old = scenario.services[name].replicas
            if (
                old > 1
                and can_add_copies(scenario, name)
                and not identify_endpoint(scenario, name).is_stateful
            ):
                change = change.combine(change_replicas(name, old, old + 1))
        yield change


def propose_unblocking_traffic(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose fixes for the `block` and `restart_vpn` faults whose target is `where`.

    To open a firewall, the user removes the faults. The simulation shortens them to an instant
    instead, so that all events keep their positions in the result.
    """
    faults = {
        index: fault for index, fault in enumerate(scenario.faults) if str(fault.block) == where
    }
    if faults:
        traffic = list(dict.fromkeys(fault.traffic for fault in faults.values()))
        step = message("change.open_firewall", node=where, traffic=traffic)
        paths: list[PathTuple] = [("faults", index, "for") for index in faults]
        change = ScenarioChange.from_keys_and_value(paths, PS_PER_S // 10**9, step)
        # Removing an entry moves the later ones up, so the last one goes first.
        yield change._replace(cli_overrides={f"faults[{i}]": "null" for i in reversed(faults)})
    groups = [name for name, spec in scenario.nodes.items() if spec.behind_nat]
    if groups and any(str(fault.restart_vpn) == where for fault in scenario.faults):
        paths = [("nodes", group, "behind_nat") for group in groups]
        step = message("change.vpn_endpoints", groups=groups)
        yield ScenarioChange.from_keys_and_value(paths, value=False, step=step, yaml_value="false")


REMEDY_PROPOSERS_BY_CAUSE: dict[str, Callable[[Scenario, str], Iterator[ScenarioChange]]] = {
    "blocked": propose_unblocking_traffic,
    "no_majority": propose_more_managers,
    "no_suitable_node": propose_suitable_nodes,
    "memory": propose_higher_memory_limit,
    "no_address": propose_larger_subnet,
    "unhealthy": propose_longer_healthcheck_start_period,
    "health_check": propose_fixes_for_check_timeouts,
    "grace_period": propose_longer_stop_grace_period,
    "undetected_node": propose_client_retries,
    "unserved": propose_timeouts_or_another_node,
    "connections": propose_more_connections,
    "overload": propose_spare_capacity,
    "dead_connection": propose_fixes_for_dead_connections,
    "failover": propose_faster_failover,
    "not_ready": propose_healthcheck,
    "single_replica": propose_start_first_or_extra_replica,
    "task_stopped": propose_graceful_shutdown,
    "jobs_lost": propose_safer_job_delivery,
    "slow_redelivery": propose_safer_job_delivery,
    "sessions_closed": propose_unlimited_reconnects,
    "dead_sessions": propose_faster_pings,
    "reconnect_storm": propose_reconnect_jitter,
    "stale_backends": propose_fixes_for_stale_proxy_backends,
}
#: Causes that share the remedies of another one.
REMEDY_ALIASES = dict.fromkeys(
    ("backlog", "low_throughput", "cpu", "cpu_limit", "threads", "workers", "client_pool"),
    "unserved",
) | dict.fromkeys(("link_down", "partition"), "undetected_node")


def get_remedy_proposer(cause: Cause) -> Callable[[Scenario, str], Iterator[ScenarioChange]] | None:
    """Return the function that proposes remedies for a cause, if there is one."""
    return REMEDY_PROPOSERS_BY_CAUSE.get(REMEDY_ALIASES.get(cause.code, cause.code))


def choose_cause_to_fix(event: ExplainedEvent) -> Cause | None:
    """Return what kept the swarm from recovering if that has remedies, or else the first cause."""
    lasting = event.outcome_cause
    if (
        lasting
        and event.cause
        and (lasting.code, event.cause.code) == ("backlog", "stale_backends")
    ):
        return event.cause  # Requests to an unused address pile up until they time out.
    return lasting if lasting and get_remedy_proposer(lasting) else event.cause
