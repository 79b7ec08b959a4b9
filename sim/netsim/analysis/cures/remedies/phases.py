"""Remedies that shorten a long phase of an outage, by the setting that it depends on."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.cures.change import ScenarioChange, propose_settings
from netsim.analysis.cures.remedies.updates import choose_start_period_s
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.replace import iter_values_along_key_path
from netsim.scenario.safety import can_leave_data_behind
from netsim.scenario.schema.root import Scenario


def propose_start_interval(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose frequent health checks while a task starts, which need a `start_period`."""
    if where not in scenario.services or not scenario.services[where].enabled_healthcheck:
        return
    start_s = _find_longer_start_period_s(scenario, where)
    step = message("change.start_interval", service=where, start_period_s=start_s)
    yield _change_check(where, step, start_interval=get_proposed("delay_s"), start_period=start_s)


def propose_check_interval(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose frequent health checks at all times, for engines without `start_interval`."""
    period_s = get_proposed("healthcheck_interval_s")
    check = scenario.services[where].enabled_healthcheck
    if not check or check.interval <= period_s * PS_PER_S:
        return
    start_s = _find_longer_start_period_s(scenario, where)
    step = message(
        "change.check_interval", service=where, period_s=period_s, start_period_s=start_s
    )
    yield _change_check(where, step, interval=period_s, start_period=start_s)


def _find_longer_start_period_s(scenario: Scenario, service: str) -> int | None:
    """Return the `start_period` that frequent checks need, or None if the service has it."""
    check = scenario.services[service].enabled_healthcheck
    needed_s = choose_start_period_s(scenario, service)
    return needed_s if check and check.start_period < needed_s * PS_PER_S else None


def _change_check(service: str, step: Message, **values_s: int | None) -> ScenarioChange:
    path = ("services", service, "healthcheck")
    return _set_seconds({(*path, key): x for key, x in values_s.items() if x}, step)


def propose_restart_delay(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose replacing a failed task sooner."""
    step = message("change.restart_delay", service=where, period_s=get_proposed("delay_s"))
    return _shorten(
        scenario, ("services", where, "restart_policy", "delay"), get_proposed("delay_s"), step
    )


def propose_earlier_kill(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose killing a task sooner that does not exit by itself."""
    period_s = get_proposed("grace_period_s")
    step = message("change.earlier_kill", service=where, period_s=period_s)
    return _shorten(scenario, ("services", where, "stop_grace_period"), period_s, step)


def propose_shorter_time(scenario: Scenario, path: PathTuple) -> Iterator[ScenarioChange]:
    """Propose a third of any time. If it describes a program or a host, that must get faster."""
    *_, old_ps = iter_values_along_key_path(scenario, path)
    if isinstance(old_ps, int) and path[-1] != "size" and (new_s := old_ps // (3 * PS_PER_S)):
        key = format_key_path(path)
        step = message("change.shorter", key=key, old_s=old_ps / PS_PER_S, new_s=new_s)
        if path[0] == "nodes" or "image" in path:
            step = message("change.faster", key=key, old_s=old_ps / PS_PER_S, new_s=new_s)
        yield from propose_settings(scenario, {path: f"{new_s}s"}, step)


def propose_faster_heartbeat(scenario: Scenario, _: str) -> Iterator[ScenarioChange]:
    """Propose that the managers notice a lost node sooner."""
    step = message("change.heartbeat", period_s=get_proposed("heartbeat_s"))
    # A short outage of the network would then be enough to move a data store.
    if scenario.faults and not can_leave_data_behind(scenario):
        yield from _shorten(
            scenario, ("swarm", "dispatcher_heartbeat"), get_proposed("heartbeat_s"), step
        )


def _shorten(
    scenario: Scenario, path: PathTuple, new_s: int, step: Message
) -> Iterator[ScenarioChange]:
    *_, old_ps = iter_values_along_key_path(scenario, path)
    if old_ps is None or old_ps > new_s * PS_PER_S:
        yield _set_seconds({path: new_s}, step)


def _set_seconds(values_s: dict[PathTuple, int], step: Message) -> ScenarioChange:
    overrides = {format_key_path(path): f"{each}s" for path, each in values_s.items()}
    return ScenarioChange({path: x * PS_PER_S for path, x in values_s.items()}, overrides, (step,))
