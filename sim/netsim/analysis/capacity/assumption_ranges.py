"""Measures how much the maximum load depends on the inputs that a stack file does not give.

The demand model predicts the maximum load at each end of an input's range, assuming that it changes
in inverse proportion to the utilization of the busiest resource. One trial with the inputs that
matter most at their worst values, and one at their best, then confirm or correct it. Only if they
contradict the prediction does each of those inputs get trials of its own.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import replace
from functools import partial

from netsim.analysis.capacity.bound import MAX_LOAD_FACTOR
from netsim.analysis.capacity.explain import predict_capacity
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.core.cause import has_trait
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.limits.connections import check_ephemeral_port_exhaustion
from netsim.results.schema.summary import (
    AssumedInput,
    AssumptionKind,
    CapacityRange,
    FactValue,
    GuessedFact,
)
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.assumptions import Assumption, Guess
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.calls import transform_calls, transform_endpoints
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.releases import list_assumed_releases
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec

# An input matters if the maximum load at its worst value is below this part of that at its best.
CAPACITY_FRACTION_TO_FLAG_ASSUMPTION = 0.8
MAX_INFLUENTIAL_ASSUMPTIONS = 3
# A prediction is tested at this fraction of its load. If that fails, the load is halved.
TESTED_FRACTION_OF_PREDICTED_LOAD = 0.7
MAX_TRIALS_PER_CAPACITY_ESTIMATE = 3
# A trial confirms a prediction if they differ by at most this fraction. The ends of a range
# typically differ by a factor of ten or more.
MAX_CONFIRMED_PREDICTION_ERROR = 0.2
BEST_CASE_POOL_SIZE = 1000
# A passing trial is trusted to predict a maximum load of up to this many times the load it had.
MAX_LOAD_EXTRAPOLATION_FACTOR = 5.0

#: The maximum load in req/s at the low and at the high value of each influential input.
MaxRpsRangeByAssumption = dict[Assumption, tuple[float, float]]


def count_range_calculations(scenario: Scenario) -> int:
    """Return how many variants `estimate_capacity_range` calculates: two for each assumed range."""
    return 2 * sum(each.low != each.high for each in scenario.assumptions)


def estimate_capacity_range(
    runner: Runner, search: MaxLoad, load_rps: float
) -> tuple[CapacityRange | None, MaxRpsRangeByAssumption]:
    """Estimate how much the maximum load depends on the inputs that netsim had to assume.

    Assumed inputs, such as a CPU time per request, are varied across their plausible ranges. So
    is the share of connections that a caller such as nginx closes first, which is a race.

    Args:
        runner: Decides the experiments.
        search: The search for the maximum load with the assumed values.
        load_rps: The current load in req/s.

    Returns:
        The overall range of the maximum load, or None if no input has a range. Then, for the most
        influential inputs, the maximum load at the input's low and high value. All loads are in
        req/s, and the strongest input comes first.
    """
    peak = search.limiting_peak
    scenario = peak.system
    refine = partial(_simulate_to_refine_max_load, runner, peak)
    variable = [each for each in peak.scenario.assumptions if each.low != each.high]
    capacity = search.factor.value
    closing = _list_callers_short_of_ports(scenario, capacity) if capacity else ()
    if not capacity or not (variable or closing):
        return None, {}
    before = predict_max_utilization(scenario)

    def vary(assumptions: Iterable[Assumption], end: int) -> Scenario:
        """Return the scenario with these inputs at their worst (`end` 0) or best (1) values."""
        values = {each: _get_worst_and_best_values(each)[end] for each in assumptions}
        variant = replace_assumed_values(scenario, values) or scenario
        return _add_pools_to_avoid_port_exhaustion(variant) if end and variable else variant

    def predict(variant: Scenario) -> float:
        after = predict_max_utilization(variant)
        return capacity * before / after if before and after else capacity

    def screen(assumption: Assumption) -> float:
        """Return the approximate maximum load at an input's worst value."""
        variant = vary([assumption], 0)
        if variant is scenario or _is_covered_by_utilization_law(assumption):
            return predict(variant)
        return refine(variant, capacity)

    worst = dict(zip(variable, runner.map(screen, variable), strict=True))
    ratios = {each: worst[each] / max(capacity, predict(vary([each], 1))) for each in variable}
    influential = sorted(
        (each for each in variable if ratios[each] < CAPACITY_FRACTION_TO_FLAG_ASSUMPTION),
        key=ratios.__getitem__,
    )[:MAX_INFLUENTIAL_ASSUMPTIONS]

    def estimate_end(end: int) -> list[float]:
        """Return the maximum loads with all influential inputs at one `end`, and with each."""
        # Minor inputs leave some uncertainty too.
        variant = _decide_closing_races(vary(influential or variable, end), share=1 - end)
        together = refine(variant, predict(variant))
        is_confirmed = abs(together / predict(variant) - 1) <= MAX_CONFIRMED_PREDICTION_ERROR

        def estimate_alone(assumption: Assumption) -> float:
            alone = vary([assumption], end)
            if is_confirmed and _is_covered_by_utilization_law(assumption):
                # One input alone moves the max load no further than all of them together.
                predicted = predict(alone)
                if assumption.is_share:  # Two routes that both get more cancel each other out.
                    return predicted
                return min(predicted, together) if end else max(predicted, together)
            return refine(alone, predict(alone))

        alone = runner.map(estimate_alone, influential) if len(influential) > 1 else [together]
        return [load_rps * factor for factor in (together, *alone)]

    # The best case has the highest load and takes longest, so it starts first.
    highs, lows = runner.map(estimate_end, (1, 0))
    rps = capacity * load_rps
    effects = {}
    for each, at_worst, at_best in zip(influential, lows[1:], highs[1:], strict=False):
        effect = min(rps, at_worst), max(rps, at_best)
        is_rising = _get_worst_and_best_values(each)[0] == each.low
        effects[each] = effect if is_rising else (effect[1], effect[0])
    ranked = sorted(effects.items(), key=lambda item: min(item[1]) / max(item[1]))
    # The report shows the range in place of the confidence interval, so it must not be narrower.
    interval = search.compute_rps(load_rps)
    ends = interval.low or rps, interval.high or rps, *lows, *highs
    return CapacityRange(low=min(ends), high=max(ends), closing_callers=closing), dict(ranked)


def list_assumed_inputs(scenario: Scenario, effects: MaxRpsRangeByAssumption) -> list[AssumedInput]:
    """List the inputs that netsim had to assume, each with its effect on the maximum load.

    The inputs whose effect was measured, which are the keys of `effects`, come first.
    """
    from_presets = (*_list_startups(scenario), *list_assumed_releases(scenario))
    assumptions = dict.fromkeys((*effects, *scenario.assumptions, *from_presets))
    estimated = (each for each in assumptions if not each.is_given)
    return [_describe_assumption(scenario, each, effects.get(each)) for each in estimated]


def _describe_assumption(
    scenario: Scenario, assumption: Assumption, effect: tuple[float, float] | None
) -> AssumedInput:
    kind = _classify(assumption)
    is_role = kind == "roles"
    return AssumedInput(
        path=format_key_path(assumption.path),
        kind=kind,
        name=name_subject(scenario, assumption),
        value=str(scenario.nodes[assumption.subject].count) if is_role else assumption.value,
        low=assumption.low,
        high=assumption.high,
        at_low_per_s=effect[0] if effect else None,
        at_high_per_s=effect[1] if effect else None,
    )


def name_subject(scenario: Scenario, assumption: Assumption) -> str:
    """Return what an assumption is about. For a call or a route, that is the callee."""
    if not (assumption.is_share or assumption.is_call_count or assumption.is_fallback):
        return assumption.subject
    spec = scenario.services[assumption.subject]
    key = assumption.path[3]
    calls = [spec.calls[key]] if isinstance(key, int) else spec.routes[key].calls
    return calls[0].to.short_label if calls else assumption.subject


def _classify(assumption: Assumption) -> AssumptionKind:
    if assumption.is_share:
        return "share"
    if assumption.is_call_count:
        return "call_count"
    if assumption.is_fallback:
        return "fallback"
    if assumption.path[2:] == ("role",):
        return "roles"
    if assumption.is_load:
        return "load"
    if assumption.is_release:
        return "release"
    if assumption.is_node_count:
        return "node_count"
    if assumption.path[2:4] == ("work", "cpu"):
        return "cpu_time"
    return "cores" if assumption.path[2:] == ("cores",) else "other"


def describe_guess(guess: Guess) -> GuessedFact:
    """Return a guess as results have it."""
    values = (FactValue(value=each, set=guess.to_overrides(each)) for each in guess.values)
    return GuessedFact(kind=guess.kind, subject=guess.subject, values=tuple(values))


def describe_guesses(scenario: Scenario) -> tuple[GuessedFact, ...]:
    """Return the guesses of a scenario, each label with the placement that follows from it."""
    facts = []
    for guess in scenario.guesses:
        nodes = _find_required_nodes(scenario, guess.subject) if guess.kind == "label" else {}
        facts.append(describe_guess(guess).model_copy(update={"nodes_by_service": nodes}))
    return tuple(facts)


def _find_required_nodes(scenario: Scenario, label: str) -> dict[str, tuple[str, ...]]:
    return {
        name: tuple(scenario.match_nodes(f"{label}={value}"))
        for value in scenario.list_label_values(label)
        for name, spec in scenario.services.items()
        if f"node.labels.{label} == {value}" in spec.placement.constraints
    }


def _list_startups(scenario: Scenario) -> list[Assumption]:
    """Return the startups that a preset assumes because the program's real one is not known."""
    return [
        Assumption(
            (*scenario.get_endpoint_path(preset.endpoint), *parse_key_path(each.key)),
            each.value,
            each.value,
            each.value,
            each.source,
        )
        for preset in scenario.applied_presets
        for each in preset.values
        if each.is_assumed and not scenario.endpoints[preset.endpoint].image.startup_time
    ]


def _is_covered_by_utilization_law(assumption: Assumption) -> bool:
    return assumption.is_call_count or bool({"cpu", "cores", "share", "rtt"} & {*assumption.path})


def _get_worst_and_best_values(assumption: Assumption) -> tuple[str, str]:
    """Return the pessimistic and the optimistic end of an assumed input's plausible range."""
    # A longer time is worse, and a higher count of CPUs, workers or connections is better.
    is_count = assumption.value.isdigit() and not (assumption.is_share or assumption.is_call_count)
    if assumption.path[0] != "nodes" and not is_count:
        return assumption.high, assumption.low
    return assumption.low, assumption.high


def predict_max_utilization(scenario: Scenario) -> float:
    """Return the expected utilization of the busiest resource, or 0 if none is used."""
    resources = compute_demand(build_model(scenario, audit=True)).resources
    return resources[0].utilization if resources else 0.0


def _decide_closing_races(scenario: Scenario, share: float) -> Scenario:
    """Return a copy in which callers that race to close a connection win `share` of the races."""

    def decide(_: PathTuple, call: CallSpec) -> CallSpec:
        is_race = 0 < call.time_wait_share < 1
        return call.model_copy(update={"closes_first": share}) if is_race else call

    return transform_endpoints(scenario, lambda _, spec: transform_calls(spec, decide))


def _list_callers_short_of_ports(scenario: Scenario, factor: float) -> tuple[str, ...]:
    """Return the callers whose ports limit `factor` times the load if they always close first."""
    calls = iter_endpoint_calls(scenario)
    racing = {caller for _, caller, call in calls if 0 < call.time_wait_share < 1}
    if not racing:
        return ()
    model = build_model(_decide_closing_races(scenario, 1), audit=True)
    short = {
        str(limit.key_path[1])
        for limit in check_ephemeral_port_exhaustion(model)
        if limit.key_path[0] != "load" and limit.max and limit.used * factor > limit.max
    }
    return tuple(sorted(short & racing or short))


def _add_pools_to_avoid_port_exhaustion(scenario: Scenario) -> Scenario:
    """Return a copy of the scenario in which calls cannot run out of ephemeral ports.

    Every call that opens a new connection per request gets a connection pool instead.

    This is the best case. A real caller runs out of ports only if it closes its connections before
    the callee does. For example, nginx did so for over 95% of its calls to Node.js, but for less
    than 25% of those to gunicorn.
    """
    pool = ConnectionPolicy.model_construct(pool=BEST_CASE_POOL_SIZE)

    def keep(_: PathTuple, call: CallSpec) -> CallSpec:
        is_kept = call.connection.max_kept_connections
        return call if is_kept else call.model_copy(update={"connection": pool})

    return transform_endpoints(scenario, lambda _, spec: transform_calls(spec, keep))


def _predict_exhaustion(evidence: Evidence) -> float:
    """Return the load factor that exhausts ports, conntrack or a rate limit, or infinity."""
    trial = get_trial(evidence)
    if trial is None:
        return math.inf
    candidates = trial.bottleneck_candidates
    usages = [x.utilization for x in candidates if has_trait(x.cause_code, "table")]
    # A run shows a rate limit only once it is reached.
    demands = compute_demand(trial.model).limiting
    usages += [x.utilization for x in demands if x.kind == "rate_limit"]
    return min((evidence.experiment.load_factor / x for x in usages if x), default=math.inf)


def _simulate_to_refine_max_load(
    runner: Runner, peak: Experiment, scenario: Scenario, predicted: float
) -> float:
    """Check a predicted maximum load by simulation, and return the corrected maximum.

    `predicted` and the result are multiples of the current load. The first simulation runs at 70%
    of the prediction, and the load is halved after each failure. If all three attempts fail, the
    result is the last load tried, although the true maximum is lower still.
    """
    assert peak.length is not None
    max_factor = min(MAX_LOAD_FACTOR, peak.length.max_load_factor)
    peak = replace(peak, length=replace(peak.length, min_factor=0))
    factor = min(TESTED_FRACTION_OF_PREDICTED_LOAD * predicted, max_factor)
    failing = math.inf
    for _ in range(MAX_TRIALS_PER_CAPACITY_ESTIMATE):
        variant = peak.with_system(scenario)
        evidence = runner.decide(variant.at_load(factor))
        if not evidence.runs:
            break
        if evidence.point_status != "fail":
            measured = min(predict_capacity(evidence) or predicted, _predict_exhaustion(evidence))
            return min(measured, MAX_LOAD_EXTRAPOLATION_FACTOR * max(factor, predicted), failing)
        failing = factor
        factor /= 2
    return min(predicted, failing)
