"""Proposals for the timeouts, retries and limits of calls and workloads."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, get_proposed
from netsim.analysis.capacity.bottlenecks.timeouts import list_repeating_retries, rank_timeouts
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import (
    ScenarioChange,
    can_scale,
    join_changes,
    propose_settings,
)
from netsim.analysis.recommend.load_generator import list_variants
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_MS, PS_PER_S
from netsim.core.units import MAX_EVENT_RATE_PER_S, format_exact_duration
from netsim.scenario.call_graph import get_call_graph, iter_endpoint_calls, list_callers_of
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.safety import is_assumed_service
from netsim.scenario.schema.call_limits import MAX_CALLS, CallLimit, RateLimit
from netsim.scenario.schema.client import RetrySpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec
from netsim.scenario.server_timeouts import (
    find_ending_server,
    get_timeout_option,
    iter_reached_timeouts,
)
from netsim.scenario.time_scales import estimate_response_ps

# The factors by which a timeout is raised, until one is enough.
TIMEOUT_INCREASE_FACTORS = (4, 16, 64, 256)
# These retries cover a restart of 15 s, and add little delay once the service is back.
RETRIES_DURING_RESTART = {"max": 30, "backoff": "500ms", "exponential": False}


def propose_retries_until_restarted(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that callers wait out the restart of a service that cannot have a second task.

    They also need a short connect timeout, because a connect to a VIP without tasks can hang.
    """
    if where not in scenario.services or can_scale(scenario, where):
        return
    timeout_s = get_proposed("call_timeout_s")
    has_vip = scenario.services[where].endpoint_mode == "vip"
    retries = dict[PathTuple, object]()
    timeouts = dict[PathTuple, str]()
    for path, each in list_callers_of(scenario, where):
        if not each.retries.max:
            retries[*path, "retries"] = RETRIES_DURING_RESTART
        limit_ps = min(each.connect_timeout or math.inf, each.timeout or math.inf)
        uses_vip = has_vip and not all(target.is_tasks for target in each.to.members)
        if path[0] != "load" and uses_vip and limit_ps > timeout_s * PS_PER_S:
            timeouts[*path, "connect_timeout"] = f"{timeout_s}s"
    step = message("change.retry_until_restarted", service=where, callers=_list_owners(retries))
    changes = list(propose_settings(scenario, retries, step))
    step = message(
        "change.connect_timeout", service=where, callers=_list_owners(timeouts), timeout_s=timeout_s
    )
    changes += propose_settings(scenario, timeouts, step)
    if changes:
        yield join_changes(changes)


def _list_owners(paths: Iterable[PathTuple]) -> list[str | int]:
    return list(dict.fromkeys(path[1] for path in paths))


def propose_no_retries(scenario: Scenario, where: str = "") -> Iterator[ScenarioChange]:
    """Propose turning off the retries of workloads and calls, because they add to an overload.

    Retries that happen only when no connection could be opened are kept.
    """
    for variant in list_variants(scenario, dict.fromkeys(list_repeating_retries(scenario))):
        paths = list(variant)
        step = message("change.no_retries", clients=_list_owners(paths))
        yield ScenarioChange.from_keys_and_value(paths, RetrySpec(max=0), step, "0")


def propose_client_retries(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose client retries, so that a request to a dead task is repeated on another task."""
    workloads = [
        name
        for name, load in scenario.load.items()
        if load.bulk is None and load.datagram is None and not load.retries.max
    ]
    retries = get_proposed("client_retries")
    step = message("change.retries", workloads=workloads, retries=retries)
    return propose_settings(scenario, {("load", x, "retries"): retries for x in workloads}, step)


def propose_call_timeouts(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a timeout for every call that does not have one, and then for such users.

    Without one, a call to a dead task blocks its worker until TCP gives up after about 15 minutes,
    and soon all workers are blocked.
    """
    paths: list[PathTuple] = [
        (*path, "timeout")
        for path, name, call in iter_endpoint_calls(scenario)
        if call.timeout is None and not is_assumed_service(name)
    ]
    groups = [paths]
    if scenario.faults:  # After a fault, users without a timeout can wait forever.
        names = [name for name, load in scenario.load.items() if load.users and not load.timeout]
        groups.append([("load", name, "timeout") for name in names])
    for group in groups:
        usual_ps = max((estimate_response_ps(scenario, path[:-1]) for path in group), default=0)
        needed_s = math.ceil(TIMEOUT_INCREASE_FACTORS[0] * usual_ps / PS_PER_S)
        timeout_s = max(get_proposed("call_timeout_s"), needed_s)
        step = message("change.call_timeouts", callers=_list_owners(group), timeout_s=timeout_s)
        yield from propose_settings(scenario, dict.fromkeys(group, f"{timeout_s}s"), step)


def propose_short_optional_timeouts(scenario: Scenario, _: str) -> Iterator[ScenarioChange]:
    """Propose that optional calls give up soon, because each holds a worker while it waits."""
    step_ps = get_proposed("optional_timeout_ms") * PS_PER_MS
    changes = list[ScenarioChange]()
    for path, name, call in iter_endpoint_calls(scenario):
        if not (call.optional and call.wait):
            continue
        needed_ps = TIMEOUT_INCREASE_FACTORS[0] * estimate_response_ps(scenario, path)
        new_ps = step_ps * max(1, math.ceil(needed_ps / step_ps))
        if call.timeout is None or new_ps < call.timeout:
            step = message(
                "change.optional_timeout",
                caller=name,
                callee=call.to.label,
                timeout_s=new_ps / PS_PER_S,
            )
            values = {(*path, "timeout"): format_exact_duration(new_ps)}
            changes += propose_settings(scenario, values, step)
    if changes:
        yield join_changes(changes)


def propose_longer_timeout(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose ever longer values for the tightest timeout on the way to a slow service."""
    scenario = cause.scenario
    calls = dict(cause.calls)
    waiting = [] if cause.bottleneck and cause.bottleneck.calls else list(calls)
    for path in waiting:  # The callers of a caller wait for the same response.
        further = {k: x for k, x in list_callers_of(scenario, str(path[1])) if k not in calls}
        calls |= further
        waiting.extend(further)
    timeouts_ps = {path: each.timeout for path, each in calls.items() if each.timeout}
    ranked = rank_timeouts(scenario, calls)
    if not ranked or find_ending_server(scenario, ranked[0]):
        return
    path = ranked[0]
    callee = None if path[0] == "load" else calls[path].to.label
    old_ps = timeouts_ps[path]
    # Any less, and a short queue would make requests time out again.
    least_ps = TIMEOUT_INCREASE_FACTORS[0] * estimate_response_ps(scenario, path)
    sizes_ps = [factor * old_ps for factor in TIMEOUT_INCREASE_FACTORS]
    sufficient_ps = [each for each in sizes_ps if each >= least_ps]
    proposed_ps = sufficient_ps[:2] if sufficient_ps else [sizes_ps[-1]]
    for new_ps in proposed_ps:
        old_s = old_ps / PS_PER_S
        new_s = new_ps / PS_PER_S
        step = message("change.timeout", client=path[1], callee=callee, old_s=old_s, new_s=new_s)
        yield ScenarioChange.from_keys_and_value([(*path, "timeout")], new_ps, step, f"{new_s:g}s")


def propose_longer_server_timeout(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that each server which ends its own slow requests gives them enough time."""
    scenario = cause.scenario
    for server, timeout_ps, request_ps in iter_reached_timeouts(scenario):
        option = get_timeout_option(scenario, server)
        old_s = timeout_ps / PS_PER_S
        new_s = math.ceil(request_ps / TARGET_UTILIZATION / PS_PER_S)
        step = message("change.server_timeout", service=server, old_s=old_s, new_s=new_s)
        path = (*scenario.get_endpoint_path(server), "software_options", option)
        yield from propose_settings(scenario, {path: new_s}, step)


def _is_behind_mesh(scenario: Scenario, service: str) -> bool:
    ports = scenario.services[service].ports if service in scenario.services else ()
    return any(port.mode == "ingress" for port in ports)


def _find_proxy_in_front(scenario: Scenario, service: str) -> str | None:
    callers = (call.source for call in get_call_graph(scenario).list_calls_to(service))
    return next(
        (x for x in callers if identify_endpoint(scenario, x).role in ("proxy", "tunnel")), None
    )


def _group_calls_by_limit(cause: Diagnosis) -> dict[CallLimit, list[PathTuple]]:
    calls = {path: x for path, x in cause.calls.items() if isinstance(x, CallSpec)}
    limits = ((limit, path) for path, call in calls.items() for limit in call.limits)
    return group_by_key(x for x in limits if x[0].kind == cause.code)


def propose_real_client_address(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose that the limits per address behind a proxy count the addresses of its clients.

    The number of clients is unknown, so the change is simulated without these limits, as an import
    of the changed configuration would be.
    """
    scenario = cause.scenario
    keys_by_service = group_by_key(
        (str(path[1]), (*path, limit.key))
        for limit, paths in _group_calls_by_limit(cause).items()
        if limit.per == "source"
        for path in paths
    )
    for service, keys in keys_by_service.items():
        front = _find_proxy_in_front(scenario, service)
        if front is None:
            continue
        step = message(
            "change.real_address",
            service=service,
            program=identify_endpoint(scenario, service).name,
            front=front,
            is_behind_mesh=_is_behind_mesh(scenario, front),
        )
        yield from propose_settings(scenario, dict.fromkeys(keys), step)


def propose_higher_call_limit(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a higher value for each rate limit or concurrency limit of a caller."""
    for limit, paths in _group_calls_by_limit(cause).items():
        service = str(paths[0][1])
        if limit.per == "source" and _find_proxy_in_front(cause.scenario, service):
            continue  # However high it is, one client could use it up for all.
        new = math.ceil(limit.size * max(2.0, cause.scale))
        if isinstance(limit, RateLimit):
            new = min(new, int(MAX_EVENT_RATE_PER_S))
            burst = max(limit.burst, get_proposed("min_burst"))
            values = {"rate": f"{new}/s", "burst": burst}
            step = message("change.rate_limit", service=service, rate=new, burst=burst)
        else:  # By square-root staffing, this rarely rejects a call at a random peak.
            new = min(MAX_CALLS, new + math.ceil(3 * math.sqrt(new)))
            values = {"concurrency": new}
            step = message("change.concurrency_limit", service=service, concurrency=new)
        by_path = {(*path, limit.key, key): x for path in paths for key, x in values.items()}
        sees_nodes = limit.per == "source" and _is_behind_mesh(cause.scenario, service)
        notes = (message("change.limit_sees_nodes"),) if sees_nodes else ()
        yield from (
            x._replace(notes=notes) for x in propose_settings(cause.scenario, by_path, step)
        )
