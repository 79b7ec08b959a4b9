"""Identifies the bottleneck by relieving one candidate at a time and simulating the load again.

Utilization shows what is busy, not what limits the load: a full worker pool may be waiting for a
full core.
"""

from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from netsim.analysis.advice.bottlenecks.base import BottleneckCandidate
from netsim.analysis.advice.explain import explain_failure
from netsim.analysis.advice.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.search.capacity import MaxLoad
from netsim.core.criteria import SATURATED_UTILIZATION
from netsim.core.messages import Message
from netsim.results.impact.outcome import is_missed
from netsim.results.metrics.health_checks import list_unhealthy_services
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS, HARDWARE_RESOURCE_KINDS
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.thresholds import parse_thresholds

# Candidates are tested at this multiple of the maximum load, where the bottleneck shows but the
# next one does not yet. An earlier trial in the range below is reused.
BOTTLENECK_TEST_OVERLOAD_FACTOR = 1.2
MIN_BOTTLENECK_TEST_OVERLOAD_FACTOR, MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR = 1.05, 1.4
# If that load passes in a single run, it is raised in steps of this factor.
CONTROL_LOAD_STEP_FACTOR, MAX_CONTROL_RUNS = 1.1, 5
# A relieved trial that passes by this margin ends the search.
MIN_MARGIN_FOR_CLEAR_PASS = 0.1
# One that still fails must come this many times closer to its limit, or the gain may be noise.
MIN_GAIN = 1.1
# Candidates below this fraction of the highest utilization are not tested.
MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO = 0.85
# At most this many limits are named as being reached together.
MAX_SIMULTANEOUS_BOTTLENECKS = 4
# Causes before symptoms: a busy CPU ties up workers, and busy workers tie up connections.
BOTTLENECKS_CAUSES_BEFORE_SYMPTOMS = (
    "blocked",
    "engine_defect",
    "conntrack",
    "gateway_ports",
    "gateway_timeout",
    "rate_limit",
    "cpu",
    "cpu_credits",
    "cpu_limit",
    "threads",
    "memory",
    "link",
    "buffer",
    "burst_credit",
    "receive_queue",
    "open_files",
    "connections",
    "backlog",
    "workers",
    "concurrency_limit",
    "client_pool",
    "health_check",
    "mtu",
    "ipvs_timeout",
    "dns",
    "wan_latency",
    "slow_start",
    "external",
    "retry_storm",
    "timeout",
)


class RootCause(NamedTuple):
    """The resource or setting that simulation confirmed as the bottleneck.

    Attributes:
        bottleneck: The limiting resource or setting.
        affects_users: False if requests are served well and only a utilization threshold fails.
        is_sufficient: True if removing this limit makes the tested load pass. False if the load
            only fails by less.
    """

    bottleneck: BottleneckCandidate
    affects_users: bool = True
    is_sufficient: bool = True


def find_root_cause(runner: Runner, search: MaxLoad) -> RootCause | None:
    """Find the resource that determines the max load, by enlarging one suspect at a time.

    The evidence of one more failing load may be added to `search`. The result is None if no load
    failed, or if enlarging the resources did not help.
    """
    if search.exhausted is not None:
        return RootCause(search.exhausted)
    if not (capacity := search.factor.value):
        return None if capacity is None else find_cause_of_failure(runner, search.evidence[1.0])
    if (failure := search.lowest_failure) and failure.for_users.point_status == "pass":
        # A full pool usually waits for hardware that is about as busy.
        suspects = _list_equally_busy_candidates(get_trial(failure))
        suspects.sort(key=lambda each: not each.is_hardware_resource)
        suspects = list_watched_candidates(failure) or suspects
        return RootCause(suspects[0], affects_users=False) if suspects else None
    rivals = _list_equally_busy_candidates(get_trial(search.highest_pass))
    saturated = _find_saturated_hardware(search, rivals)
    if saturated and search.is_low_precision:
        return saturated
    # With less overload, removing only one of two equal limits could pass.
    least = BOTTLENECK_TEST_OVERLOAD_FACTOR if rivals[1:] else MIN_BOTTLENECK_TEST_OVERLOAD_FACTOR
    known = (
        x
        for x in search.list_failing_loads()
        if least <= x / capacity <= MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR
    )
    factor = next(known, capacity * BOTTLENECK_TEST_OVERLOAD_FACTOR)
    if factor not in search.evidence:
        search.evidence[factor] = runner.decide(search.limiting_peak.at_load(factor))
    before = _find_failure_in_one_run(runner, search.evidence[factor].for_users)
    if (
        failure and before.point_status == "pass"
    ):  # The failure is rare, and only its runs show why.
        before = failure.for_users
    cause = find_cause_of_failure(runner, before)
    if rivals[1:] and not (cause and cause.is_sufficient):
        cause = _find_joint_bottleneck(runner, before, rivals) or cause
    # No enlargement helps if the tested overload also saturates the next resource.
    return cause or saturated


def list_watched_candidates(evidence: Evidence) -> list[BottleneckCandidate]:
    """Return the CPUs or links whose node threshold is the worst check. Others can be busier."""
    trial = get_trial(evidence)
    check = evidence.worst_check
    if not (trial and check and is_missed(check)):
        return []
    watched = {
        ("cpu" if x.metric == "cpu" else "link", node.group)
        for x in parse_thresholds(trial.scenario)
        if (x.kind, x.text) == ("node", check.text)
        and (node := trial.model.nodes.get(check.worst_match or x.name))
    }
    return [x for x in trial.bottleneck_candidates if (x.cause_code, x.owner_name) in watched]


def _find_failure_in_one_run(runner: Runner, known: Evidence) -> Evidence:
    """Return the first load, from that of `known` up, that fails in one run of the usual length.

    A collapse may show only in longer or further runs. A relieved experiment has neither, so
    without this control it would pass whichever resource is enlarged.
    """
    experiment = known.experiment
    steps = range(MAX_CONTROL_RUNS if known.runs > 1 or experiment.feedback_ps else 0)
    loads = (experiment.load_factor * CONTROL_LOAD_STEP_FACTOR**step for step in steps)
    controls = (runner.decide(experiment.at_load(load)) for load in loads)
    return next((each for each in controls if each.point_status == "fail"), known)


def _relieve(runner: Runner, before: Evidence, suspect: BottleneckCandidate) -> Evidence:
    usual = before.for_users.experiment.at_load(before.experiment.load_factor)
    return runner.decide(usual.with_values(suspect.overrides_that_remove_bottleneck))


def _find_saturated_hardware(
    search: MaxLoad, rivals: list[BottleneckCandidate]
) -> RootCause | None:
    """Return the hardware among `rivals` that is saturated at the failing end of a search.

    Unlike a full pool, it is not just waiting for something else. The result is None if the
    busiest rival is not such hardware.
    """
    outcome = search.evidence.get(search.bracket.failing_bound or 0)
    candidates = trial.bottleneck_candidates if (trial := get_trial(outcome)) else []
    # The check takes the busiest resource of each run, so their mean can be just below its limit.
    is_full = outcome is not None and (outcome.capacity_margin or 0) < 0
    parts = [
        later
        for each in takewhile(lambda each: each.is_hardware_resource, rivals)
        if (later := each.find_candidate_for_same_resource(candidates))
        and (later.utilization >= SATURATED_UTILIZATION or (is_full and later is candidates[0]))
    ]
    # Background threads and bulk transfers fill hardware without limiting the requests.
    if not (parts and outcome and any(map(_is_unmet_capacity, outcome.checks))):
        return None
    return RootCause(BottleneckCandidate.join(parts) if parts[1:] else parts[0])


def _is_unmet_capacity(check: ThresholdResult) -> bool:
    return check.kind == "capacity" and check.status != "pass"


def find_first_miss(search: MaxLoad) -> tuple[Evidence | None, ThresholdResult | None]:
    """Return the runs and the check that go wrong first above the max load, if any showed it."""
    if search.exhausted is not None:
        return None, None
    for factor, evidence in sorted(search.evidence.items()):
        for check in evidence.checks if factor >= search.sustained and evidence.runs else ():
            if is_missed(check) and check.text == search.bracket.limiting_check:
                return evidence, check
    failure = search.lowest_failure
    return failure, failure.worst_check if failure else None


def explain_limit(search: MaxLoad) -> Message | None:
    """Return what goes wrong first above the max load, or None if no simulation showed it."""
    evidence, check = find_first_miss(search)
    return explain_failure(evidence, check) if evidence else None


def find_resource_behind_worst_check(outcome: Evidence) -> str | None:
    """Return the busiest resource that can affect the worst check, without further simulations.

    A check on a workload is not affected by the jobs and calls that its requests do not wait for.
    """
    if (trial := get_trial(outcome)) is None or (check := outcome.worst_check) is None:
        return trial.metrics.bottleneck.resource if trial else None
    workload = check.worst_match or check.text.partition(".")[0]
    resources = trial.metrics.resources
    if workload not in trial.scenario.load:
        return trial.metrics.bottleneck.resource
    awaited = list_awaited_endpoints(trial.scenario, workload)
    tasks = trial.model.tasks.values()
    unrelated = {name for task in tasks for name in (task.name, task.node.cpu_resource_name)} - {
        name for t in tasks if t.endpoint in awaited for name in (t.name, t.node.cpu_resource_name)
    }
    names = (
        name
        for name in takewhile(resources.get_utilization, resources)
        if resources.get_kind(name) in BOTTLENECK_RESOURCE_KINDS
        and unrelated.isdisjoint((name, name.rpartition("/")[0]))
    )

    def weigh(name: str) -> float:
        # A full pool usually waits for hardware that is about as busy.
        is_hardware = resources.get_kind(name) in HARDWARE_RESOURCE_KINDS
        weight = 1 if is_hardware else MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO
        return weight * resources.get_utilization(name)

    return max(names, key=weigh, default=None)


def _list_equally_busy_candidates(trial: Trial | None) -> list[BottleneckCandidate]:
    """Return the busiest resource in a simulation, and those that are nearly as busy.

    They may limit the load together. The load generator and estimated utilizations are left out.
    """
    candidates = [
        each
        for each in (trial.bottleneck_candidates if trial else ())
        if not (
            each.is_detected_by_errors
            or each.is_on_load_generator
            or each.is_utilization_analytical_estimate
        )
    ]
    return [
        each
        for each in candidates[:MAX_SIMULTANEOUS_BOTTLENECKS]
        if each.utilization >= MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO * candidates[0].utilization
    ]


def _find_joint_bottleneck(
    runner: Runner, before: Evidence, candidates: list[BottleneckCandidate]
) -> RootCause | None:
    """Find the resources that together limit the load when no single one does.

    Returns a minimal set of `candidates` that must all be enlarged for the scenario to sustain
    the load of `before`, or None if enlarging all of them is not enough.
    """

    def passes_without(parts: list[BottleneckCandidate]) -> bool:
        return _relieve(runner, before, BottleneckCandidate.join(parts)).point_status == "pass"

    if not passes_without(candidates):
        return None
    needed = sorted(
        candidates, key=lambda each: BOTTLENECKS_CAUSES_BEFORE_SYMPTOMS.index(each.cause_code)
    )
    for candidate in needed[::-1]:
        others = [each for each in needed if each is not candidate]
        if others and passes_without(others):
            needed = others
    return RootCause(BottleneckCandidate.join(needed) if needed[1:] else needed[0])


def find_cause_of_failure(runner: Runner, before: Evidence) -> RootCause | None:
    """Return the resource whose enlargement helps the users of a failing load most, if any does."""
    trial = get_trial(before)
    before = before.for_users
    tested = []
    for candidate in (
        rank_bottleneck_candidates(trial)[: runner.effort.max_suspects] if trial else ()
    ):
        if (after := _relieve(runner, before, candidate)).runs:
            tested.append((after, candidate))
        if after.point_status == "pass" and after.margin >= MIN_MARGIN_FOR_CLEAR_PASS:
            break
    if not tested:
        return None
    after, candidate = min(tested, key=lambda pair: pair[0].severity)
    has_improved = after.point_status == "pass" or 1 + after.margin > MIN_GAIN * (1 + before.margin)
    return (
        RootCause(candidate, is_sufficient=after.point_status == "pass") if has_improved else None
    )


def rank_bottleneck_candidates(trial: Trial) -> list[BottleneckCandidate]:
    """Return the bottleneck candidates that are worth testing, the most likely first."""
    has_killed_tasks = list_unhealthy_services(trial.records)

    def estimate_demand(candidate: BottleneckCandidate) -> float:
        # An overloaded task looks idle while it is being replaced.
        if has_killed_tasks and trial.get_demand(candidate) > 1:
            return 1.0
        # Hardware can look idle only because something else holds the requests back.
        if candidate.is_hardware_resource:
            return min(1.0, candidate.utilization / trial.lowest_throughput_to_offered_load_ratio)
        return candidate.utilization

    def rank(candidate: BottleneckCandidate) -> tuple[int, int, float]:
        would_saturate = estimate_demand(candidate) >= SATURATED_UTILIZATION
        cutoff = MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO if would_saturate else SATURATED_UTILIZATION
        tiers = (
            candidate.utilization >= cutoff,
            candidate.is_detected_by_errors,
            would_saturate,
            candidate.is_throttling,
            True,
        )
        return (
            tiers.index(True),
            BOTTLENECKS_CAUSES_BEFORE_SYMPTOMS.index(candidate.cause_code),
            -candidate.utilization,
        )

    measured = [
        candidate
        for candidate in trial.bottleneck_candidates
        if not candidate.is_utilization_analytical_estimate
    ]
    min_demand = MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO * max(
        map(estimate_demand, measured), default=0.0
    )
    return sorted(
        (
            each
            for each in measured
            if estimate_demand(each) >= min_demand
            or each.is_detected_by_errors
            or each.is_throttling
        ),
        key=rank,
    )
