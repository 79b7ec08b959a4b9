"""Simulates a what-if question: a short preview, and the run that shows a failure step by step."""

from __future__ import annotations

import math
from dataclasses import replace
from typing import Literal, NamedTuple

from netsim.analysis.experiment.experiment import Experiment, override_duration, select_held_peaks
from netsim.analysis.experiment.replay import build_event_overrides
from netsim.analysis.experiment.run_length import RunPeriod, fit_period
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.run import run, summarize_evidence
from netsim.analysis.what_if.changes import InvalidChangeError
from netsim.core.time_units import PS_PER_S
from netsim.network.demand import compute_demand
from netsim.results.result import ResultData
from netsim.scenario.overrides import Overrides
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.models import ModelCache

#: A preview simulates about this many events, which takes less than a tenth of a second.
SIM_EVENTS_PER_PREVIEW = 40_000
#: The time of an action, and how long the run goes on after the swarm has settled.
WHAT_IF_FAULT_START_S, OBSERVATION_AFTER_SETTLING_S = 5, 20
MAX_WHAT_IF_FAULT_RUN_S = 600


class Action(NamedTuple):
    """A crash or drain of a node, or a deploy of a new image to a service."""

    verb: Literal["crash", "drain", "deploy"]
    target: str


def choose_preview_period(scenario: Scenario, load_factor: float, models: ModelCache) -> RunPeriod:
    """Return the length of the previews of a scenario at a multiple of its load.

    Other changes hardly alter the work of a request, and estimating it again would take longer than
    the run.
    """
    model = models.get(_select_peak(scenario).loaded)
    return fit_period(model, SIM_EVENTS_PER_PREVIEW / load_factor)


def _select_peak(scenario: Scenario) -> Experiment:
    return select_held_peaks(Experiment(scenario, thresholds=()).list_peaks())[0]


def simulate_preview(scenario: Scenario, period: RunPeriod, models: ModelCache) -> ResultData:
    """Simulate one short run at the peak load, without faults, thresholds or a capacity search.

    The CPU utilization in `network.hosts` is calculated, as in the estimate of `netsim run`.
    `models` lets the previews of one file share their packet routes.
    """
    peak = _select_peak(scenario)
    short = replace(peak, period=period).build().model_copy(update={"thresholds": ()})
    model = models.get(short)
    with open_runner(Execution(jobs=1), short.seed, "fast") as runner:
        runner.models = models
        evidence = runner.decide(Experiment(short))
    result = summarize_evidence(evidence, "fast", wall_s=0.0, is_judged=False)
    # In so short a run, the busiest of many nodes is far above its long-run utilization by chance.
    demand = {each.name: min(1.0, each.utilization) for each in compute_demand(model).resources}
    hosts = [
        x.model_copy(update={"cpu": demand.get(model.nodes[x.node].cpu_resource_name) or x.cpu})
        for x in result.network.hosts
    ]
    return result.model_copy(update={"network": result.network.model_copy(update={"hosts": hosts})})


def add_what_if_fault_or_operation(
    file: InputFiles, overrides: Overrides, action: Action, *, is_preview: bool = True
) -> Overrides:
    """Extend `overrides` so that a crash, drain or deploy is the only event in the scenario `file`.

    The action replaces all faults and operations. The new overrides also set a duration that is
    long enough for the swarm to recover, which is measured in quick runs without load. A preview
    has only the first run. Another can take much longer, as when its leader is the crashed node.

    Raises:
        InvalidChangeError: The scenario has no such node or service.
        ScenarioError: The scenario is invalid, or cannot be simulated with the action.
    """
    scenario = load(file, overrides)
    nodes = {*scenario.node_names(), *scenario.map_hostnames_to_nodes()}
    names = scenario.services if action.verb == "deploy" else nodes
    if action.target not in names:
        raise InvalidChangeError(f'cannot {action.verb} "{action.target}": it does not exist')
    verb = "update" if action.verb == "deploy" else action.verb
    values = build_event_overrides(scenario, verb, action.target, WHAT_IF_FAULT_START_S * PS_PER_S)
    longest = load(file, overrides.with_values(values | override_duration(MAX_WHAT_IF_FAULT_RUN_S)))
    idle = longest.model_copy(update={"load": {}, "thresholds": (), "precision": None})
    numbers = range(1, 2 if is_preview else scenario.runs + 1)
    results = (run(idle, runs=1, first_run=number, effort="verdict") for number in numbers)
    settled_s = max(result.timeline[-1].t_s for result in results)
    duration_s = min(
        MAX_WHAT_IF_FAULT_RUN_S, 10 * math.ceil((settled_s + OBSERVATION_AFTER_SETTLING_S) / 10)
    )
    return overrides.with_values(values | override_duration(duration_s))
