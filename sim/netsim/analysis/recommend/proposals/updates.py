"""Proposals for how tasks are updated, started and stopped."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.experiment.run_length import estimate_settling_ps
from netsim.analysis.recommend.change import ScenarioChange, can_scale, propose_settings
from netsim.analysis.recommend.proposals.discovery import (
    find_services_discovered_by_polling,
    keeps_first_tasks,
)
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import list_callers_of
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.safety import has_two_writers, is_singleton
from netsim.scenario.schema.events import parse_service_update
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec, estimate_startup_ps

MIN_GRACE_PERIOD_S = 60
# A long start period costs nothing, while a short one kills a task that starts more slowly.
MIN_START_PERIOD_S = 60
# The time until a proxy uses a new task list, in addition to its polling interval. Traefik delays
# a changed list by up to 2 s (providersThrottleDuration).
PROXY_TASK_LIST_UPDATE_DELAY_S = 5
#: A task that had to serve for longer would hold up each update. Its callers should poll sooner.
MAX_SERVING_AFTER_SIGTERM_S = 65
#: With this many batches, 95% of the tasks keep serving. More would only make an update slow.
MAX_UPDATE_BATCHES = 20


def propose_stop_first(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose `stop-first` updates, which need no room for a further task, and never run two."""
    spec = scenario.services.get(where)
    if spec is None or spec.update_config.order != "start-first":
        return
    must_be_alone = has_two_writers(scenario, where) or is_singleton(scenario, where)
    if must_be_alone or where in _list_updated_services(scenario, where):
        path = ("services", where, "update_config", "order")
        step = message("change.stop_first", service=where)
        yield ScenarioChange.from_keys_and_value([path], "stop-first", step)


def _get_longest_startup_time_ps(scenario: Scenario, service: str) -> int:
    """Return the longest startup time of a service's image and of those that updates deploy."""
    spec = scenario.services[service]
    updates = _list_rolling_update_specs(scenario, service)
    updated = (spec.model_copy(update={"image": update.image}) for update in updates)
    return max(map(estimate_startup_ps, (spec, *updated)))


def choose_start_period_s(scenario: Scenario, service: str) -> int:
    """Return a health check `start_period` that leaves room for a slow start of a service."""
    startup_s = math.ceil(_get_longest_startup_time_ps(scenario, service) / PS_PER_S)
    return max(2 * startup_s, MIN_START_PERIOD_S)


def _list_rolling_update_specs(scenario: Scenario, service: str) -> list[ServiceSpec]:
    updates = ((step.update or {}).get(service) for step in scenario.operations)
    return [parse_service_update(update) for update in updates if update]


def propose_healthcheck(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a health check, which keeps traffic away from a task until it can serve.

    A single replica also needs `start-first`, so that the old task serves in the meantime.
    """
    if where not in scenario.services or scenario.services[where].readiness_check:
        return
    period_s = choose_start_period_s(scenario, where)
    settings = {
        "interval": f"{get_proposed('healthcheck_interval_s')}s",
        "start_period": f"{period_s}s",
    }
    step = message("change.healthcheck", service=where, period_s=period_s)
    for change in propose_settings(scenario, {("services", where, "healthcheck"): settings}, step):
        if scenario.services[where].replicas == 1:
            yield from map(change.combine, propose_start_first(scenario, where))
        yield change


def propose_waiting_for_needs(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that a start waits for its needs, and that its health check allows for that."""
    spec = scenario.services.get(where)
    if spec is None or not spec.image.needs:
        return
    path = ("services", where)
    values: dict[PathTuple, Any] = {(*path, "image", "if_unavailable"): "wait"}
    if spec.image.max_wait:
        values[*path, "image", "max_wait"] = None
    check = spec.enabled_healthcheck
    period_s = get_proposed("waiting_start_period_s")
    is_short = check is not None and check.start_period < period_s * PS_PER_S
    if is_short:
        values[*path, "healthcheck", "start_period"] = f"{period_s}s"
    step = message(
        "change.wait_for_needs",
        service=where,
        needs=spec.image.needs,
        period_s=period_s if is_short else None,
    )
    yield from propose_settings(scenario, values, step)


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


def propose_smaller_batches(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose updating few tasks at a time, so that the others keep serving."""
    for name in _list_updated_services(scenario, where):
        spec = scenario.services[name]
        count = max(1, math.ceil(spec.replicas / MAX_UPDATE_BATCHES))
        is_fewer = count < (spec.update_config.parallelism or math.inf)
        if is_fewer and (spec.is_global or spec.replicas > 1):
            path = ("services", name, "update_config", "parallelism")
            step = message("change.one_at_a_time", service=name, count=count)
            yield ScenarioChange.from_keys_and_value([path], count, step)


def propose_serving_after_sigterm(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that stopping tasks keep serving until no caller sends them requests."""
    if where in scenario.services and scenario.operations:
        callers = [each for _, each in list_callers_of(scenario, where)]
        if callers and all(map(keeps_first_tasks, callers)):
            return
        period_s = get_proposed("drain_time_s")
        if polled := find_services_discovered_by_polling(scenario).get(where):
            period_s = math.ceil(polled[1] / PS_PER_S + PROXY_TASK_LIST_UPDATE_DELAY_S)
        if period_s <= MAX_SERVING_AFTER_SIGTERM_S:
            yield _change_shutdown(scenario, where, period_s)


def propose_graceful_shutdown(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose handling SIGTERM in a service that ignores it or exits at once."""
    if where in scenario.services and scenario.operations:
        service = scenario.services[where]
        period_s = service.stop_grace_period // (2 * PS_PER_S)
        if period_s and not service.image.shutdown_time:
            path = ("services", where, "image", "shutdown_time")
            step = message("change.graceful_shutdown", service=where, period_s=period_s)
            yield from propose_settings(scenario, {path: f"{period_s}s"}, step)


def propose_longer_healthcheck_start_period(
    scenario: Scenario, where: str
) -> Iterator[ScenarioChange]:
    """Propose a health check `start_period` of twice the service's longest startup time."""
    service = scenario.services.get(where)
    if service is None or service.healthcheck is None:
        return
    check = service.healthcheck
    longest_ps = max(_get_longest_startup_time_ps(scenario, where), check.interval * check.retries)
    period_s = 2 * longest_ps // PS_PER_S
    path = ("services", where, "healthcheck", "start_period")
    step = message("change.start_period", service=where, period_s=period_s)
    yield from propose_settings(scenario, {path: f"{period_s}s"}, step)


def propose_longer_stop_grace_period(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a longer `stop_grace_period`, so that stopping tasks can finish their requests."""
    if (service := scenario.services.get(where)) is not None:
        period_s = max(MIN_GRACE_PERIOD_S, 4 * service.stop_grace_period // PS_PER_S)
        path = ("services", where, "stop_grace_period")
        step = message("change.grace_period", service=where, period_s=period_s)
        yield from propose_settings(scenario, {path: f"{period_s}s"}, step)


def _change_shutdown(scenario: Scenario, service: str, period_s: int) -> ScenarioChange:
    """Propose that a service's tasks keep serving requests for `period_s` seconds after SIGTERM.

    The change also covers the images that rolling updates deploy later.
    """
    shutdown: PathTuple = ("services", service, "image", "shutdown_time")
    grace: PathTuple = ("services", service, "stop_grace_period")
    # The kill must not cut off the requests that are still in progress.
    period_s = max(period_s, math.ceil(estimate_settling_ps(scenario) / PS_PER_S))
    values: dict[PathTuple, Any] = {shutdown: None, grace: period_s * PS_PER_S}
    overrides = {format_key_path(shutdown): "never", format_key_path(grace): f"{period_s}s"}
    drain = ("services", service, "image", "drain_timeout")
    if scenario.services[service].image.drain_timeout and not scenario.get_input_at(drain):
        values[drain] = 0  # A preset's value goes with its shutdown time.
    for index, operation in enumerate(scenario.operations):
        image = (operation.update or {}).get(service, {}).get("image")
        if isinstance(image, dict) and "shutdown_time" in image:
            path = ("operations", index, "update", service, "image")
            values[path] = {key: value for key, value in image.items() if key != "shutdown_time"}
            if scenario.get_input_at((*path, "shutdown_time")) is not None:  # Not from a preset.
                overrides[format_key_path((*path, "shutdown_time"))] = "null"
    step = message("change.serve_after_sigterm", service=service, period_s=period_s)
    return ScenarioChange(values, overrides, (step,))
