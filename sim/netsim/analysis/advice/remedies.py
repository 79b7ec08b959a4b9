"""Proposes changes that could reduce the impact of a fault or operation.

The catalog lists the causes that each change addresses. `PROPOSERS` has a function for each such
change, which receives the scenario and the cause's `where`, and yields the change if it applies.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from dataclasses import replace
from ipaddress import IPv4Network
from typing import Any

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.advice.catalog import list_changes_for_cause
from netsim.analysis.advice.change import (
    ScenarioChange,
    can_scale,
    change_memory_limit,
    change_node_count,
    change_replicas,
    propose_more_nodes,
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
from netsim.analysis.experiment.steady_state import get_peak_rates
from netsim.core.cause import Cause
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_min_cpus
from netsim.network.limits.max_connections import find_connection_cap
from netsim.results.schema.causes import ExplainedEvent
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import PathTuple, ScenarioError, format_key_path
from netsim.scenario.programs import identify_endpoint, parse_image_version
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import (
    NODE_BOUND_STORAGE,
    get_storage,
    is_assumed_service,
    is_data_store,
)
from netsim.scenario.schema.client import RetrySpec
from netsim.scenario.schema.events import parse_service_update
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import Healthcheck, ServiceSpec, estimate_startup_ps
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP, CallSpec

# Far longer than a normal call, and far shorter than TCP's retransmission timeout.
PROPOSED_CALL_TIMEOUT_S = 1
MIN_GRACE_PERIOD_S = 60
# With this many times the replicas, a third of them can be down.
SPARE_REPLICA_FACTOR = 1.5
# The most managers that Docker recommends.
MAX_MANAGERS = 7
# The default ttl of Patroni's leader key, and Redis Sentinel's default down-after-milliseconds.
ASSUMED_FAILOVER_S = 30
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
    crashes = max((len(fault.crash.nodes) for fault in scenario.faults if fault.crash), default=0)
    new = max(3, round_up_to_odd(old + 1), 2 * min(crashes, MAX_MANAGERS // 2) + 1)
    name, count = next(iter(groups.items()))
    step = message("change.managers", old=old, new=new)
    yield change_node_count(scenario, name, count + new - old)._replace(instructions=(step,))


def propose_fewer_placement_constraints(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose removing the constraints that tie the service `where` to particular nodes.

    If it has `node.hostname` constraints, only those are removed. Constraints on roles stay.
    """
    constraints = (
        scenario.services[where].placement.constraints if where in scenario.services else ()
    )
    pins = [text for text in constraints if not text.startswith("node.role")]
    if removed := [text for text in pins if text.startswith("node.hostname")] or pins:
        remaining = tuple(text for text in constraints if text not in removed)
        yield ScenarioChange.from_keys_and_value(
            [("services", where, "placement", "constraints")],
            remaining,
            message("change.remove_constraints", service=where, constraints=removed),
            "[" + ", ".join(f"'{text}'" for text in remaining) + "]",
        )


def propose_more_replicas_per_node(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a higher `max_replicas_per_node`, so that a node can take over from another."""
    service = scenario.services.get(where)
    if service and (old := service.placement.max_replicas_per_node):
        path = ("services", where, "placement", "max_replicas_per_node")
        step = message("change.replicas_per_node", service=where, old=old, new=2 * old)
        yield ScenarioChange.from_keys_and_value([path], 2 * old, step)


def propose_lower_cpu_reservation(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose reserving only the CPUs that the requests of the service `where` need."""
    service = scenario.services.get(where)
    if service and (old := service.resources.reservations.cpus) and not service.is_global:
        needed = compute_min_cpus(scenario, get_peak_rates(scenario)).get(where, 0.0)
        new = math.ceil(10 * needed / max(1, service.replicas) / TARGET_UTILIZATION) / 10
        if 0 < new < old and not service.work.background_threads:
            path = ("services", where, "resources", "reservations", "cpus")
            step = message("change.cpu_reservation", service=where, old=old, new=new)
            yield ScenarioChange.from_keys_and_value([path], new, step, f'"{new:g}"')


def propose_stop_first(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose `stop-first` updates, which need no room for a further task of `where`."""
    if where in _list_updated_services(scenario, where) and (
        scenario.services[where].update_config.order == "start-first"
    ):
        path = ("services", where, "update_config", "order")
        step = message("change.stop_first", service=where)
        yield ScenarioChange.from_keys_and_value([path], "stop-first", step)


def propose_another_node(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose one more node, and then also one more replica of each replicated service."""
    is_service = where in scenario.services
    if is_service and scenario.faults and get_storage(scenario, where) in NODE_BOUND_STORAGE:
        return  # It would recover on the new node without its data.
    for change in propose_more_nodes(scenario, where):
        yield change
        for name in filter(scenario.services.__contains__, list_used_endpoints(scenario)):
            old = scenario.services[name].replicas
            if old > 1 and can_scale(scenario, name):
                change = change.combine(change_replicas(name, old, old + 1))
        if change.parts:
            yield change
    if not scenario.has_task_changes:  # The tasks do not even fit at the start.
        yield from propose_more_nodes(scenario, where, len(scenario.node_names()))


def propose_higher_memory_limit(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose doubling the memory limit of a service whose tasks ran out of memory."""
    service = scenario.services.get(where)
    if service and (old_bytes := service.resources.limits.memory):
        yield change_memory_limit(where, old_bytes, 2 * max(old_bytes, service.memory.base))


def propose_larger_subnet(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose ever larger subnets for the network named `where`."""
    network = scenario.networks.get(where)
    if network is None:
        return
    default = f"10.250.0.0/{scenario.swarm.default_addr_pool_mask_length}"
    old = IPv4Network(default if network.subnet is None else network.subnet)
    for new in (old.supernet(bits) for bits in (1, 2, 4) if old.prefixlen - bits >= 8):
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
    if where not in scenario.services or scenario.services[where].enabled_healthcheck:
        return
    startup_s = math.ceil(_get_longest_startup_time_ps(scenario, where) / PS_PER_S)
    period_s = max(2 * startup_s, PROPOSED_HEALTHCHECK_INTERVAL_S)
    settings = {"interval": f"{PROPOSED_HEALTHCHECK_INTERVAL_S}s", "start_period": f"{period_s}s"}
    change = ScenarioChange.from_keys_and_value(
        [("services", where, "healthcheck")],
        Healthcheck.model_validate(settings),
        message("change.healthcheck", service=where, period_s=period_s),
        "{" + ", ".join(f"{key}: {value}" for key, value in settings.items()) + "}",
    )
    for start_first in propose_start_first(scenario, where):
        if scenario.services[where].replicas == 1:
            yield change.combine(start_first)
    yield change


def _list_updated_services(scenario: Scenario, where: str) -> list[str]:
    """Return `where` if it gets a rolling update, and otherwise all services that do."""
    names = [name for name in scenario.services if _list_rolling_update_specs(scenario, name)]
    return [where] if where in names else names


def propose_start_first(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose `start-first` updates, so that an old task serves while its successor starts."""
    for name in _list_updated_services(scenario, where):
        if scenario.services[name].update_config.order == "stop-first" and can_scale(
            scenario, name
        ):
            path = ("services", name, "update_config", "order")
            step = message("change.start_first", service=name)
            yield ScenarioChange.from_keys_and_value([path], "start-first", step)


def propose_one_task_at_a_time(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose updating one task at a time, so that the others keep serving."""
    for name in _list_updated_services(scenario, where):
        if scenario.services[name].update_config.parallelism != 1:
            path = ("services", name, "update_config", "parallelism")
            step = message("change.one_at_a_time", service=name)
            yield ScenarioChange.from_keys_and_value([path], 1, step)


def propose_serving_after_sigterm(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that stopping tasks keep serving until no caller sends them requests."""
    if where in scenario.services and _list_rolling_update_specs(scenario, where):
        period_s = PROPOSED_DRAIN_TIME_S
        if polled := find_services_discovered_by_polling(scenario).get(where):
            if polled[1] == DISCOVERY_ONLY_AT_STARTUP:
                return
            period_s = math.ceil(polled[1] / PS_PER_S + PROXY_TASK_LIST_UPDATE_DELAY_S)
        yield _change_shutdown(scenario, where, period_s)


def propose_no_retries(scenario: Scenario, where: str = "") -> Iterator[ScenarioChange]:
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
        yield ScenarioChange.from_keys_and_value(paths, RetrySpec(max=0), step, "0")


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


def propose_proxy_vip(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that a proxy calls the VIP of the service `where`, and not the tasks that it polls.

    Docker takes a task out of the VIP before it stops the task.
    """
    service = scenario.services.get(where)
    if service is None or service.endpoint_mode != "vip":
        return
    values: dict[PathTuple, Any] = {}
    overrides, options = {}, service.proxy_options | {"lbswarm": "true"}
    for path, call in list_callers_of(scenario, where):
        is_polled = isinstance(call, CallSpec) and call.discovery and not call.to.group
        if is_polled and "lbswarm" in identify_endpoint(scenario, str(path[1])).facts.get(
            "labels", ()
        ):
            values |= {(*path, key): None for key in ("discovery", "active_check", "passive_check")}
            values[*path, "to"] = target = replace(call.to, is_tasks=False)
            overrides[format_key_path((*path, "to"))] = str(target)
            if scenario.get_input_at((*path, "discovery")):
                overrides[format_key_path((*path, "discovery"))] = "null"
            proxy = str(path[1])
    if values:
        values[path := ("services", where, "proxy_options")] = options
        overrides[format_key_path(path)] = to_yaml_text(options)
        # Traefik 3.2.2 renamed the labels of its Swarm provider.
        is_renamed = parse_image_version(scenario.endpoints[proxy].image.name) >= (3, 2, 2)
        label = f"traefik.{'swarm' if is_renamed else 'docker'}.lbswarm"
        step = message("change.proxy_vip", proxy=proxy, service=where, label=label)
        yield ScenarioChange(values, overrides, (step,))


def propose_faster_polling(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that a proxy polls the task list of the service `where` every second."""
    if not (polled := find_services_discovered_by_polling(scenario).get(where)):
        return
    caller = polled[0]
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


def propose_resolving_again(scenario: Scenario, service: str) -> Iterator[ScenarioChange]:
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


def _change_shutdown(scenario: Scenario, service: str, period_s: int) -> ScenarioChange:
    """Propose that a service's tasks keep serving requests for `period_s` seconds after SIGTERM.

    The change also covers the images that rolling updates deploy later.
    """
    shutdown: PathTuple = ("services", service, "image", "shutdown_time")
    grace: PathTuple = ("services", service, "stop_grace_period")
    values: dict[PathTuple, Any] = {shutdown: None, grace: period_s * PS_PER_S}
    overrides = {format_key_path(shutdown): "never", format_key_path(grace): f"{period_s}s"}
    for index, operation in enumerate(scenario.operations):
        image = (operation.update or {}).get(service, {}).get("image")
        if isinstance(image, dict) and "shutdown_time" in image:
            path = ("operations", index, "update", service, "image")
            values[path] = {key: value for key, value in image.items() if key != "shutdown_time"}
            if scenario.get_input_at((*path, "shutdown_time")) is not None:  # Not from a preset.
                overrides[format_key_path((*path, "shutdown_time"))] = "null"
    step = message("change.serve_after_sigterm", service=service, period_s=period_s)
    return ScenarioChange(values, overrides, (step,))


def propose_call_timeouts(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a timeout for every call that does not have one, and then for such users.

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
    if scenario.faults:  # After a fault, users without a timeout can wait forever.
        names = [name for name, load in scenario.load.items() if load.users and not load.timeout]
        yield from _propose_timeouts([("load", name, "timeout") for name in names])


def _propose_timeouts(paths: list[PathTuple]) -> Iterator[ScenarioChange]:
    """Propose setting the `timeout` keys at `paths`, if there are any."""
    if paths:
        callers = list(dict.fromkeys(path[1] for path in paths))
        yield ScenarioChange.from_keys_and_value(
            paths,
            PROPOSED_CALL_TIMEOUT_S * PS_PER_S,
            message("change.call_timeouts", callers=callers, timeout_s=PROPOSED_CALL_TIMEOUT_S),
            f"{PROPOSED_CALL_TIMEOUT_S}s",
        )


def propose_second_replica(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a second replica, unless the service stores data, which replicas would not share."""
    service = scenario.services.get(where)
    if service is None or service.replicas != 1 or service.is_global:
        return
    if can_scale(scenario, where):
        note = message("change.must_be_stateless", service=where)
        yield change_replicas(where, 1, 2)._replace(notes=(note,))


def propose_spare_replicas(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose half as many replicas again, so that the rest keep up while some are down."""
    service = scenario.services.get(where)
    if service and service.replicas > 1 and not service.is_global and can_scale(scenario, where):
        old = service.replicas
        new = math.ceil(SPARE_REPLICA_FACTOR * old)
        step = message("change.spare_replicas", service=where, old=old, new=new)
        yield change_replicas(where, old, new)._replace(instructions=(step,))


def propose_standby(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a standby on another node for the database `where`, with automatic failover."""
    written = scenario.get_input_at(("services", where))
    if not (
        written
        and scenario.faults
        and is_data_store(scenario, where)
        and scenario.services[where].replicas == 1
        and not find_replica_set_of(scenario, where)
    ):
        return
    standby, name = f"{where}-standby", f"{where}-cluster"
    nodes = [task.node for task in build_model(scenario).tasks_of(where)]
    placement = {
        "constraints": [f"node.hostname != {node.hostname or node.name}" for node in nodes]
    }
    copy = {key: value for key, value in written.items() if key != "ports"}
    copy |= {"placement": placement, "networks": list(scenario.services[where].networks)}
    failover = {"members": [where, standby], "voters": [], "failover": f"{ASSUMED_FAILOVER_S}s"}
    yield ScenarioChange(
        {},
        {format_key_path((*path, "to")): name for path, _ in list_callers_of(scenario, where)},
        (message("change.standby", service=where, failover_s=ASSUMED_FAILOVER_S),),
        cli_additions={
            f"services.{standby}": to_yaml_text(copy),
            f"replica_sets.{name}": to_yaml_text(failover),
        },
    )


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


PROPOSERS: dict[str, Callable[[Scenario, str], Iterator[ScenarioChange]]] = {
    "change.proxy_vip": propose_proxy_vip,
    "change.start_first": propose_start_first,
    "change.stop_first": propose_stop_first,
    "change.one_at_a_time": propose_one_task_at_a_time,
    "change.healthcheck": propose_healthcheck,
    "change.start_period": propose_longer_healthcheck_start_period,
    "change.tolerant_check": propose_fixes_for_check_timeouts,
    "change.grace_period": propose_longer_stop_grace_period,
    "change.serve_after_sigterm": propose_serving_after_sigterm,
    "change.subnet": propose_larger_subnet,
    "change.open_firewall": propose_unblocking_traffic,
    "change.remove_constraints": propose_fewer_placement_constraints,
    "change.replicas_per_node": propose_more_replicas_per_node,
    "change.cpu_reservation": propose_lower_cpu_reservation,
    "change.resolve_again": propose_resolving_again,
    "change.poll_faster": propose_faster_polling,
    "change.client_options": propose_dead_connection_detection,
    "change.call_timeouts": propose_call_timeouts,
    "change.no_retries": propose_no_retries,
    "change.retries": propose_client_retries,
    "change.connections": propose_more_connections,
    "change.faster_failover": propose_faster_failover,
    "jobs.set_options": propose_safer_job_delivery,
    "sessions.add_pings": propose_faster_pings,
    "sessions.keep_reconnecting": propose_unlimited_reconnects,
    "sessions.add_delay": propose_reconnect_jitter,
    "change.replicas": propose_second_replica,
    "change.spare_replicas": propose_spare_replicas,
    "change.memory_limit": propose_higher_memory_limit,
    "change.standby": propose_standby,
    "change.managers": propose_more_managers,
    "change.nodes": propose_another_node,
}


def propose_remedies(scenario: Scenario, code: str, where: str) -> Iterator[ScenarioChange]:
    """Yield the changes that the catalog lists for the code of a cause, in its order."""
    for name in list_changes_for_cause(code):
        yield from PROPOSERS[name](scenario, where)


def has_safe_remedy(scenario: Scenario, cause: Cause) -> bool:
    """Return whether a cause has a remedy that is safe and adds no entry to the scenario."""
    changes = propose_remedies(scenario, cause.code, cause.where)
    return any(each.is_allowed(scenario) and not each.cli_additions for each in changes)


def choose_cause_to_fix(event: ExplainedEvent) -> Cause | None:
    """Return what kept the swarm from recovering if that has remedies, or else the first cause."""
    lasting = event.outcome_cause
    if (
        lasting
        and event.cause
        and (lasting.code, event.cause.code) == ("backlog", "stale_backends")
    ):
        return event.cause  # Requests to an unused address pile up until they time out.
    return lasting if lasting and list_changes_for_cause(lasting.code) else event.cause
