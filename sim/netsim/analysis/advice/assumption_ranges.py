"""Measures how much the maximum load depends on the inputs that a stack file does not give.

One trial for each assumed input, at its worst value, shows whether it matters. The maximum load is
then estimated at both ends of the range of those that do.
"""

from __future__ import annotations

from typing import Literal

from netsim.analysis.advice.capacity import MAX_LOAD_FACTOR, LoadTester
from netsim.importers.stack.assumption_comments import replace_assumed_values
from netsim.results.schema.summary import AssumedInput, CapacityRange
from netsim.scenario.assumptions import Assumption
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.schema.root import Scenario

# An input matters if its worst value cuts the maximum load to less than this fraction.
CAPACITY_FRACTION_TO_FLAG_ASSUMPTION = 0.8
MAX_INFLUENTIAL_ASSUMPTIONS = 3
MAX_TRIALS_PER_CAPACITY_ESTIMATE = 4
# A passing trial is trusted to predict a maximum load of up to this many times the load it had.
MAX_LOAD_EXTRAPOLATION_FACTOR = 5.0

_INPUT_KIND_BY_SCENARIO_SECTION: dict[object, Literal["cpu_time", "cores", "load"]] = {
    "nodes": "cores",
    "load": "load",
}
#: The maximum load in req/s at the low and at the high value of each influential input.
MaxRpsRangeByAssumption = dict[Assumption, tuple[float, float]]


def estimate_capacity_range(
    tester: LoadTester, scenario: Scenario, capacity: float, load_rps: float
) -> tuple[CapacityRange | None, MaxRpsRangeByAssumption]:
    """Estimate how much the maximum load depends on the inputs that netsim had to assume.

    Assumed inputs, such as a CPU time per request, are varied across their plausible ranges.

    Args:
        tester: Simulates a scenario at a given load and checks its thresholds.
        scenario: The scenario with a constant load and without faults or operations.
        capacity: The maximum load with the assumed values, as a multiple of the current load.
        load_rps: The current load in req/s.

    Returns:
        The overall range of the maximum load, or None if no input has a range. Then, for the most
        influential inputs, the maximum load at the input's low and high value. All loads are in
        req/s, and the strongest input comes first.
    """
    variable = [each for each in scenario.assumptions if each.low != each.high]
    if not variable:
        return None, {}

    def estimate(values: dict[Assumption, str], start: float) -> float:
        return _estimate_capacity(tester, replace_assumed_values(scenario, values), start)

    test_factor = CAPACITY_FRACTION_TO_FLAG_ASSUMPTION * capacity
    effects: MaxRpsRangeByAssumption = {}
    for assumption in variable:
        worst, best = _get_worst_and_best_values(assumption)
        if _is_failing_at_load(
            tester, replace_assumed_values(scenario, {assumption: worst}), test_factor
        ):
            min_rps = min(capacity, estimate({assumption: worst}, test_factor)) * load_rps
            max_rps = max(capacity, estimate({assumption: best}, test_factor)) * load_rps
            is_rising = worst == assumption.low
            effects[assumption] = (min_rps, max_rps) if is_rising else (max_rps, min_rps)
        if len(effects) == 2 * MAX_INFLUENTIAL_ASSUMPTIONS or tester.runner.stop():
            break
    ranked = sorted(effects.items(), key=lambda item: -max(item[1]) / max(min(item[1]), 1e-9))
    effects = dict(ranked[:MAX_INFLUENTIAL_ASSUMPTIONS])
    low = min(map(min, effects.values()), default=capacity * load_rps)
    high = max(map(max, effects.values()), default=capacity * load_rps)
    if len(effects) > 1:
        all_worst = {each: _get_worst_and_best_values(each)[0] for each in effects}
        all_best = {each: _get_worst_and_best_values(each)[1] for each in effects}
        low = min(low, estimate(all_worst, low / load_rps) * load_rps)
        high = max(high, estimate(all_best, high / load_rps) * load_rps)
    return CapacityRange(low=low, high=high), effects


def list_assumed_inputs(scenario: Scenario, effects: MaxRpsRangeByAssumption) -> list[AssumedInput]:
    """List the inputs that netsim had to assume, each with its effect on the maximum load.

    The inputs whose effect was measured, which are the keys of `effects`, come first.
    """
    return [
        AssumedInput(
            path=format_key_path(each.path),
            kind="cpu_time"
            if "cpu" in each.path
            else _INPUT_KIND_BY_SCENARIO_SECTION.get(each.path[0], "other"),
            name=str(each.path[1]),
            value=each.value,
            low=each.low,
            high=each.high,
            at_low_per_s=effects[each][0] if each in effects else None,
            at_high_per_s=effects[each][1] if each in effects else None,
        )
        for each in dict.fromkeys((*effects, *scenario.assumptions))
    ]


def _get_worst_and_best_values(assumption: Assumption) -> tuple[str, str]:
    """Return the pessimistic and the optimistic end of an assumed input's plausible range."""
    ends = assumption.low, assumption.high
    return ends[::-1] if assumption.path[0] == "services" else ends


def _is_failing_at_load(tester: LoadTester, scenario: Scenario | None, factor: float) -> bool:
    try:
        return scenario is not None and tester.evaluate(scenario, factor).status == "fail"
    except ScenarioError:
        return False


def _estimate_capacity(tester: LoadTester, scenario: Scenario | None, factor: float) -> float:
    """Roughly estimate a scenario's maximum load from the utilization in a few short simulations.

    `factor` is the first load to simulate. Both it and the result are multiples of the current
    load.
    """
    if scenario is None:
        return factor
    estimate = None
    max_factor = min(MAX_LOAD_FACTOR, max(tester.duration_policy.max_load_factor, factor))
    for _ in range(MAX_TRIALS_PER_CAPACITY_ESTIMATE):
        try:
            outcome = tester.evaluate(scenario, factor)
        except ScenarioError:
            break
        predicted = outcome.predict_capacity(factor)
        if outcome.status == "fail":
            if estimate is not None:
                return min(estimate, factor)
            factor = max(0.5 * (predicted or factor / 2), 1 / MAX_LOAD_FACTOR)
        elif predicted is None and factor < max_factor:
            factor = min(4 * factor, max_factor)
        else:
            estimate = predicted or factor
            if estimate < MAX_LOAD_EXTRAPOLATION_FACTOR * factor or factor == max_factor:
                return estimate
            factor = min(0.8 * estimate, max_factor)
    return estimate or factor
