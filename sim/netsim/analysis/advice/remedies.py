"""Proposes changes that could reduce the impact of a fault or operation.

`REMEDIES` maps the code of a cause to a function that receives the scenario and the cause's
`where`, and yields changes, the most promising first. `fault_impact` simulates them.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator
from ipaddress import IPv4Network
from typing import Any

from netsim.analysis.advice.change import ScenarioChange, round_up_to_odd
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import RetrySpec

# Far longer than a normal call, and far shorter than TCP's retransmission timeout.
CALL_TIMEOUT_S = 1
MIN_GRACE_PERIOD_S = 60
CLIENT_RETRIES = 2
# The time until a proxy uses a new task list, in addition to its polling interval. Traefik delays
# a changed list by up to 2 s (providersThrottleDuration).
TASK_LIST_DELAY_S = 5


def add_managers(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Raise the number of managers to the next odd one, so that a failure leaves a quorum."""
    groups = {name: spec.count for name, spec in scenario.nodes.items() if spec.role == "manager"}
    # If operations promote or demote nodes, their order is the problem.
    if not groups or any(step.promote or step.demote for step in scenario.operations):
        return
    old = sum(groups.values())
    new = max(3, round_up_to_odd(old + 1))
    name, count = next(iter(groups.items()))
    step = message("change.managers", old=old, new=new)
    yield ScenarioChange.set_keys([("nodes", name, "count")], count + new - old, step)


def relax_constraints(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Remove a service's constraints on the hostname or, if it has none, all its constraints."""
    service = scenario.services.get(where)
    if service is None or not (constraints := service.placement.constraints):
        return
    removed = [text for text in constraints if text.startswith("node.hostname")] or constraints
    remaining = tuple(text for text in constraints if text not in removed)
    yield ScenarioChange.set_keys(
        [("services", where, "placement", "constraints")],
        remaining,
        message("change.remove_constraints", service=where, constraints=removed),
        "[" + ", ".join(f"'{text}'" for text in remaining) + "]",
        message("change.move_data_first"),
    )


def make_space_for_tasks(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Stop old tasks before starting new ones in an update, or add a node."""
    service = scenario.services.get(where)
    if service is not None and service.update_config.order == "start-first":
        path = ("services", where, "update_config", "order")
        step = message("change.stop_first", service=where)
        yield ScenarioChange.set_keys([path], "stop-first", step)
    workers = [name for name, spec in scenario.nodes.items() if spec.role == "worker"]
    for group in (workers or list(scenario.nodes))[:1]:
        count = scenario.nodes[group].count
        step = message("change.nodes", group=group, old=count, new=count + 1)
        yield ScenarioChange.set_keys([("nodes", group, "count")], count + 1, step)


def raise_memory_limit(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Double a service's memory limit. Without a limit, the node itself ran out of memory."""
    service = scenario.services.get(where)
    if service is None or (old_bytes := service.resources.limits.memory) is None:
        yield from make_space_for_tasks(scenario, where)
        return
    new_bytes = 2 * max(old_bytes, service.memory.base)
    yield ScenarioChange.set_keys(
        [("services", where, "resources", "limits", "memory")],
        new_bytes,
        message("change.memory_limit", service=where, old_bytes=old_bytes, new_bytes=new_bytes),
        f"{math.ceil(new_bytes / 2**20)}MiB",
    )


def enlarge_subnet(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Give a network twice or four times as many addresses."""
    network = scenario.networks.get(where)
    if network is None:
        return
    default = f"10.250.0.0/{scenario.swarm.default_addr_pool_mask_length}"
    old = IPv4Network(default if network.subnet is None else network.subnet)
    for new in (old.supernet(bits) for bits in (1, 2) if old.prefixlen - bits >= 8):
        step = message("change.subnet", network=where, old=old.prefixlen, new=new.prefixlen)
        yield ScenarioChange.set_keys([("networks", where, "subnet")], str(new), step)


def extend_start_period(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Ignore failed health checks for twice as long as the slowest image takes to start."""
    service = scenario.services.get(where)
    if service is None or (check := service.healthcheck) is None:
        return
    images = [(step.update or {}).get(where, {}).get("image") for step in scenario.operations]
    startups_ps = [
        parse_duration(image["startup_time"])
        for image in images
        if isinstance(image, dict) and "startup_time" in image
    ]
    longest_ps = max(service.image.startup_time, *startups_ps, check.interval * check.retries)
    period_s = 2 * longest_ps // PS_PER_S
    yield ScenarioChange.set_keys(
        [("services", where, "healthcheck", "start_period")],
        period_s * PS_PER_S,
        message("change.start_period", service=where, period_s=period_s),
        f"{period_s}s",
    )


def extend_grace_period(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Give a service's tasks time to finish their requests before they are killed."""
    if (service := scenario.services.get(where)) is not None:
        period_s = max(MIN_GRACE_PERIOD_S, 4 * service.stop_grace_period // PS_PER_S)
        yield ScenarioChange.set_keys(
            [("services", where, "stop_grace_period")],
            period_s * PS_PER_S,
            message("change.grace_period", service=where, period_s=period_s),
            f"{period_s}s",
        )


def add_client_retries(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Let clients retry, so that a request to a dead task reaches another one."""
    workloads = [
        name
        for name, load in scenario.load.items()
        if load.bulk is None and load.datagram is None and not load.retries.max
    ]
    if workloads:
        yield ScenarioChange.set_keys(
            [("load", name, "retries") for name in workloads],
            RetrySpec(max=CLIENT_RETRIES),
            message("change.retries", workloads=workloads, retries=CLIENT_RETRIES),
            str(CLIENT_RETRIES),
            message("change.must_be_idempotent"),
        )


def find_polled_services(scenario: Scenario) -> dict[str, tuple[str, int]]:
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


def avoid_stale_task_lists(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Keep stopping tasks serving until no list names them, or poll the list more often."""
    polled = find_polled_services(scenario)
    if where not in polled:
        return
    caller, interval_ps = polled[where]
    if scenario.operations:
        period_s = math.ceil(interval_ps / PS_PER_S + TASK_LIST_DELAY_S)
        yield _serve_after_sigterm(scenario, where, period_s)
    targets: dict[PathTuple, str] = {
        ("services", caller, *call_path): call.to
        for call_path, call in iter_calls(scenario.services[caller])
        if call.discovery and call.discovery > PS_PER_S
    }
    if targets:
        change = ScenarioChange.set_keys(
            [(*path, "discovery") for path in targets],
            PS_PER_S,
            message("change.poll_faster", caller=caller),
            "1s",
            message("change.traefik_refresh"),
        )
        # A call that comes from a preset can only be overridden together with its target.
        overrides = {format_key_path((*path, "to")): target for path, target in targets.items()}
        yield change._replace(overrides={**overrides, **change.overrides})


def _serve_after_sigterm(scenario: Scenario, service: str, period_s: int) -> ScenarioChange:
    """Let a service ignore SIGTERM for its whole grace period, in all versions of its image."""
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


def add_call_timeouts(scenario: Scenario, where: str = "") -> Iterator[ScenarioChange]:
    """Add a timeout to every call between services that has none.

    Without one, a call to a dead task blocks its worker until TCP gives up after about 15 minutes,
    and soon all workers are blocked.
    """
    paths: list[PathTuple] = [
        ("services", name, *call_path, "timeout")
        for name, service in scenario.services.items()
        for call_path, call in iter_calls(service)
        if call.timeout is None
    ]
    if paths:
        callers = list(dict.fromkeys(path[1] for path in paths))
        yield ScenarioChange.set_keys(
            paths,
            CALL_TIMEOUT_S * PS_PER_S,
            message("change.call_timeouts", callers=callers, timeout_s=CALL_TIMEOUT_S),
            f"{CALL_TIMEOUT_S}s",
            message("change.callers_hang"),
        )


REMEDIES: dict[str, Callable[[Scenario, str], Iterator[ScenarioChange]]] = {
    "no_majority": add_managers,
    "no_suitable_node": relax_constraints,
    "no_room": make_space_for_tasks,
    "memory": raise_memory_limit,
    "no_address": enlarge_subnet,
    "unhealthy": extend_start_period,
    "grace_period": extend_grace_period,
    "undetected_node": add_client_retries,
    "unserved": add_call_timeouts,
    "old_list": avoid_stale_task_lists,
}
