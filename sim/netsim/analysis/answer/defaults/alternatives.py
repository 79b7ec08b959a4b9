"""Simulates the first alternative of a default, and compares its result with the answer."""

from __future__ import annotations

from dataclasses import replace

import yaml

from netsim.analysis.answer.defaults.signs import MIN_EFFECT_RATIO, measure_idle_delay_share
from netsim.analysis.answer.defaults.table import DefaultUse
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.new_values import load_changed_values
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.recommend.gain import find_higher_max_load
from netsim.results.schema.summary import ComparedFigure, OtherValueResult
from netsim.scenario.problems import PathTuple, format_key_path


def estimate_load_ratio(use: DefaultUse, original: Evidence) -> float:
    """Return how many times the requests of a scenario's own run the alternative can have.

    Users who wait for each response send more requests if the delays of idle hosts are gone.
    """
    name = use.keys[0].subject
    if use.default.in_latency is None or not original.scenario.load[name].users:
        return 1.0
    return 1 / (1 - measure_idle_delay_share(original.workloads[name]))


def compare_runs(
    runner: Runner, use: DefaultUse, original: Evidence, runs: int, main_workload: str | None
) -> DefaultUse | None:
    """Return a use with the result of its alternative, or None if that changes nothing.

    Args:
        runner: Decides the experiments.
        use: A default that decides the scenario's own runs.
        original: Those runs.
        runs: How many of them to repeat. Fewer than all cannot clear a default.
        main_workload: The workload whose latency is compared, unless the default is about one.
    """
    if use.default.in_guesses:  # A client's preset gives further keys.
        options = {format_key_path(key.path): use.values[1] for key in use.keys}
        values = load_changed_values(original.experiment.system, options)
    else:
        values = _parse_alternative(use)
    experiment = original.experiment.with_values(values)
    changed = runner.decide(experiment, StoppingRule.exactly(runs))
    figure = use.default.figure
    workload = use.keys[0].subject if use.default.in_latency else main_workload
    before = _read_figure(original, figure, workload)
    after = _read_figure(changed, figure, workload)
    if before is None or after is None:
        return use
    low, high = sorted((before, after))
    is_similar = high <= MIN_EFFECT_RATIO * low or use.default.in_verdict
    is_alike = is_similar and changed.status == original.status
    if is_alike and runs >= original.runs and not use.default.in_guesses:
        return None
    result = OtherValueResult(
        figure=figure, with_default=before, with_alternative=after, status=changed.status
    )
    return replace(use, result=result)


def compare_max_load(
    runner: Runner, use: DefaultUse, found: MaxLoad, load_rps: float
) -> DefaultUse | None:
    """Return a use with the max load of its alternative, or None unless that is clearly higher."""
    values = _parse_alternative(use)
    peaks = [each.with_values(values) for each in found.peaks]
    higher = find_higher_max_load(runner, found, peaks, MIN_EFFECT_RATIO)
    if higher is None:
        return None
    rps = higher.compute_rps(load_rps)
    result = OtherValueResult(
        figure="max_load",
        with_default=found.compute_rps(load_rps).value or 0.0,
        with_alternative=rps.value or rps.low or 0.0,
    )
    return replace(use, result=result)


def _parse_alternative(use: DefaultUse) -> dict[PathTuple, object]:
    """Return the values in internal units that `--set` would give. One key can set several."""
    name = str(use.keys[0].path[-1])
    value = yaml.safe_load(use.values[1])
    if isinstance(value, bool):  # It has no unit, and its owner may require other keys.
        return {key.path: value for key in use.keys}
    parsed = use.default.owner.model_validate({name: value})
    return {
        (*key.path[:-1], field): getattr(parsed, field)
        for key in use.keys
        for field in sorted(parsed.model_fields_set)
    }


def _read_figure(evidence: Evidence, figure: ComparedFigure, workload: str | None) -> float | None:
    if evidence.metrics is None:
        return None
    if figure == "failed_requests":
        return sum(event.failed_requests for event in evidence.metrics.failovers)
    metrics = evidence.workloads.get(workload or "")
    return metrics.latency_s[figure].value if metrics else None
