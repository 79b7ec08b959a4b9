"""Proposals that bound a wait, so that a service does not work for clients that have left.

They serve no more requests than the service can, but end a backlog together with its trigger.
"""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_exact_duration
from netsim.scenario.safety import is_assumed_service, is_data_store
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS, CallSpec

#: A request may wait for this part of its client's timeout. The rest is left for its work.
WAIT_FRACTION_OF_TIMEOUT = 0.5


def has_passing_trigger(scenario: Scenario) -> bool:
    """Return whether an event or a peak in the load can leave a backlog behind."""
    rates = [load.rate for load in scenario.load.values() if load.rate]
    has_peak = any(rate.points[-1][1] < rate.peak_per_s for rate in rates)
    return has_peak or scenario.has_task_changes


def _compute_wait_ps(scenario: Scenario, service: str) -> int | None:
    """Return a wait that fits in the shortest timeout on the way to a service, if it has one."""
    names = [service]
    timeouts_ps = []
    for name in names:
        for path, client in Diagnosis(scenario, "timeout", name).calls.items():
            if client.timeout:
                timeouts_ps.append(client.timeout)
            if isinstance(client, CallSpec) and path[1] not in names:
                names.append(str(path[1]))
    if not timeouts_ps or not has_passing_trigger(scenario):
        return None
    return round(WAIT_FRACTION_OF_TIMEOUT * min(timeouts_ps))


def propose_queue_timeout(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that a service with a limited number of workers rejects what has waited too long."""
    scenario = cause.scenario
    name = cause.service
    spec = scenario.services.get(name)
    if not spec or is_assumed_service(name) or is_data_store(scenario, name):
        return
    if spec.work.workers >= UNLIMITED_WORKERS or spec.work.on_disconnect != "finish":
        return
    wait_ps = _compute_wait_ps(scenario, name)
    if wait_ps and wait_ps < (spec.work.queue_timeout or math.inf):
        path = ("services", name, "work", "queue_timeout")
        step = message("change.queue_timeout", service=name, timeout_s=wait_ps / PS_PER_S)
        yield from propose_settings(scenario, {path: format_exact_duration(wait_ps)}, step)


def propose_pool_timeout(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that the calls of a cause give up the wait for a pool before their clients leave."""
    scenario = cause.scenario
    for path, call in cause.calls.items():
        caller = str(path[1])
        policy = call.connection
        if not isinstance(call, CallSpec) or is_assumed_service(caller):
            continue
        if policy.kind == "new" or policy.is_channel or policy.is_pool_assumed:
            continue
        if scenario.endpoints[caller].work.on_disconnect == "cancel":
            continue
        wait_ps = _compute_wait_ps(scenario, caller)
        if wait_ps and (policy.pool_timeout is None or wait_ps < policy.pool_timeout):
            values = {(*path, "connection", "pool_timeout"): format_exact_duration(wait_ps)}
            step = message(
                "change.pool_timeout",
                service=caller,
                callee=call.to.short_label,
                timeout_s=wait_ps / PS_PER_S,
            )
            yield from propose_settings(scenario, values, step)


def propose_cancellation(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that a service stops its work on a request when the client leaves."""
    scenario = cause.scenario
    name = cause.service
    spec = scenario.services.get(name)
    if not spec or is_assumed_service(name) or is_data_store(scenario, name):
        return
    if spec.work.on_disconnect == "finish" and _compute_wait_ps(scenario, name):
        path = ("services", name, "work", "on_disconnect")
        step = message("change.cancel", service=name)
        yield from propose_settings(scenario, {path: "cancel"}, step)
