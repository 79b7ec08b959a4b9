"""A forced update, which is the only way to move tasks back to a node that has returned."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.experiment.maintenance import estimate_replacement_s
from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.placement import list_displaced_services, measure_final_placement
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import FAILOVER_MILESTONES, get_milestone_s
from netsim.scenario.safety import can_move, is_assumed_service
from netsim.scenario.writing import format_exact_seconds

#: Other runs can need this much longer until a node is ready again.
SETTLING_ALLOWANCE_S = 5
#: An update on busy nodes can take this multiple of its usual time.
UPDATE_ALLOWANCE_FACTOR = 1.5


def propose_forced_update(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a forced update if the scenario's own events leave the tasks unevenly placed."""
    trial = cause.trial
    if trial and measure_final_placement(trial.model, trial.records[0]):
        yield from propose_forced_update_after(trial.metrics)


def propose_forced_update_after(metrics: RunMetrics) -> Iterator[ScenarioChange]:
    """Propose a forced update of the displaced services, once the events of some runs are over."""
    scenario = metrics.model.scenario
    names = _list_services_to_update(metrics)
    if not names:
        return
    at_ps = find_settling_time_ps(metrics)
    update = {"at": format_exact_seconds(at_ps), "update": {x: {"force": True} for x in names}}
    earlier = scenario.get_input_at(("operations",)) or []
    step = message("change.forced_update", services=names)
    yield from propose_settings(scenario, {("operations",): [*earlier, update]}, step)


def find_settling_time_ps(metrics: RunMetrics) -> int:
    """Return a time by which all events have ended, and the swarm has reacted to them."""
    ends_s = [(fault.at + (fault.for_ or 0)) / PS_PER_S for fault in metrics.model.scenario.faults]
    for run in metrics.records:
        for event in run.failovers:
            delays_s = [get_milestone_s(event, name) or 0 for name in FAILOVER_MILESTONES]
            ends_s.append(event["at_s"] + max(delays_s))
    return math.ceil(max(ends_s) + SETTLING_ALLOWANCE_S) * PS_PER_S


def estimate_forced_update_ps(metrics: RunMetrics) -> int:
    """Return a time within which the update of `propose_forced_update_after` completes."""
    longest_s = 0.0
    for name in _list_services_to_update(metrics):
        service = metrics.records[0].final_services[name]
        config = service.spec.update_config
        batches = math.ceil(len(service.nodes) / (config.parallelism or len(service.nodes)))
        batch_s = estimate_replacement_s(service.spec) + config.delay / PS_PER_S
        longest_s = max(longest_s, batches * batch_s)
    return math.ceil(UPDATE_ALLOWANCE_FACTOR * longest_s) * PS_PER_S


def _list_services_to_update(metrics: RunMetrics) -> list[str]:
    scenario = metrics.model.scenario
    displaced = list_displaced_services(metrics.model, metrics.records[0])
    return [name for name in displaced if can_move(scenario, name) and not is_assumed_service(name)]
