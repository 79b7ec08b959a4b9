"""Proposals that shorten a long phase of an outage, by the setting that it depends on."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.analysis.recommend.proposals.updates import choose_start_period_s
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.replace import iter_values_along_key_path
from netsim.scenario.safety import can_leave_data_behind
from netsim.scenario.schema.root import Scenario


def propose_start_interval(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose frequent health checks while a task starts, which need a `start_period`."""
    if where in scenario.services and scenario.services[where].enabled_healthcheck:
        yield from _propose_check(scenario, where, "start_interval", get_proposed("delay_s"))


def propose_check_interval(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose frequent health checks at all times, for engines without `start_interval`."""
    period_s = get_proposed("healthcheck_interval_s")
    check = scenario.services[where].enabled_healthcheck
    if check and check.interval > period_s * PS_PER_S:
        yield from _propose_check(scenario, where, "interval", period_s)


def _propose_check(
    scenario: Scenario, service: str, key: str, period_s: int
) -> Iterator[ScenarioChange]:
    """Propose one interval of a health check, with the `start_period` that it needs."""
    path = ("services", service, "healthcheck")
    check = scenario.services[service].enabled_healthcheck
    needed_s = choose_start_period_s(scenario, service)
    start_s = needed_s if check and check.start_period < needed_s * PS_PER_S else None
    values = {(*path, key): f"{period_s}s"}
    if start_s:
        values[*path, "start_period"] = f"{start_s}s"
    step = message("change.start_interval", service=service, start_period_s=start_s)
    if key == "interval":
        step = message(
            "change.check_interval", service=service, period_s=period_s, start_period_s=start_s
        )
    return propose_settings(scenario, values, step)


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
    period_s = get_proposed("heartbeat_s")
    is_longer = scenario.swarm.dispatcher_heartbeat > period_s * PS_PER_S
    # A short outage of the network would then be enough to move a data store.
    if is_longer and scenario.faults and not can_leave_data_behind(scenario):
        values = {("swarm", "dispatcher_heartbeat"): f"{period_s}s"}
        step = message("change.heartbeat", period_s=period_s)
        yield from propose_settings(scenario, values, step)
