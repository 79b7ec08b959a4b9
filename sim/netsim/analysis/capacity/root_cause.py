"""Identifies the bottleneck by relieving one candidate at a time and simulating the load again.

Utilization shows what is busy, not what limits the load: a full worker pool may be waiting for a
full core.
"""

from __future__ import annotations

import math
from itertools import takewhile
from typing import NamedTuple

from netsim.analysis.capacity import balancing
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.improvement import is_larger, is_reduced
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE
from netsim.core.cause import Cause, has_trait
from netsim.core.criteria import BUSY_UTILIZATION, SATURATED_UTILIZATION
from netsim.core.messages import Message
from netsim.network.model.names import parse_resource_name
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.impact.outcome import is_missed
from netsim.results.metrics.resources import BOTTLENECK_RESOURCE_KINDS, HARDWARE_RESOURCE_KINDS
from netsim.results.schema.summary import UnevenBalancing
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.open_load import list_awaited_endpoints
from netsim.scenario.thresholds import parse_thresholds

# Candidates are tested at this multiple of the maximum load, where the bottleneck shows but the
# next one does not yet. An earlier trial in the range below is reused.
BOTTLENECK_TEST_OVERLOAD_FACTOR = 1.2
MIN_BOTTLENECK_TEST_OVERLOAD_FACTOR = 1.05
MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR = 1.4
# If that load passes in a single run, it is raised in steps of this factor.
CONTROL_LOAD_STEP_FACTOR = 1.1
MAX_CONTROL_RUNS = 5
# A relieved trial that passes by this margin ends the search.
MIN_MARGIN_FOR_CLEAR_PASS = 0.1
# Candidates below this fraction of the highest utilization are not tested.
MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO = 0.85
# At most this many resources are tested as the bottleneck.
MAX_SUSPECTS = 3
# At most this many limits are named as being reached together.
MAX_SIMULTANEOUS_BOTTLENECKS = 4
_UTILIZATION_CHECKS = ("utilization", "cpu")


class RootCause(NamedTuple):
    """The resource or setting that simulation confirmed as the bottleneck.

    Attributes:
        bottleneck: The limiting resource or setting.
        affects_users: False if requests are served well and only a utilization threshold fails.
        is_sufficient: True if removing this limit makes the tested load pass. False if the load
            only fails by less.
        imbalance: The balancing that fills the resource at a few tasks, if it is idle on average.
    """

    bottleneck: BottleneckCandidate
    affects_users: bool = True
    is_sufficient: bool = True
    imbalance: UnevenBalancing | None = None

    def to_cause(self) -> Cause:
        """Return what would have to change: the balancing, or else the resource."""
        return balancing.to_cause(self.imbalance) if self.imbalance else self.bottleneck.to_cause()


def find_root_cause(runner: Runner, search: MaxLoad) -> RootCause | None:
    """Find the resource that determines the max load, by enlarging one suspect at a time.

    The evidence of one more failing load may be added to `search`. The result is None if no load
    failed, or if enlarging the resources did not help.
    """
    if search.exhausted is not None:
        return RootCause(search.exhausted)
    cause = _find_limiting_resource(runner, search)
    current = get_trial(search.evidence.get(1.0))
    if cause and current and hides_overload(current, cause.bottleneck):
        cause = _find_overloaded_resource(runner, search.evidence[1.0]) or cause
    failing = get_trial(search.lowest_failure)
    factor = search.factor.value
    if not (cause and current and failing and factor):
        return cause
    _, check = find_first_miss(search)
    is_too_slow = check is not None and check.kind == "latency"
    imbalance = balancing.find_limiting_imbalance(
        current, failing, cause.bottleneck, factor, is_too_slow=is_too_slow
    )
    return cause._replace(imbalance=imbalance)


def hides_overload(current: Trial, limit: BottleneckCandidate) -> bool:
    """Return whether a limit only reacts to a queue, and the current load overloads a resource.

    Near the max load, relaxing it is enough to pass. At the current load, it cannot be.
    """
    is_reaction = has_trait(limit.cause_code, "reaction")
    return is_reaction and bool(_list_overloaded(current))


def _list_overloaded(trial: Trial) -> list[BottleneckCandidate]:
    return [x for x in trial.bottleneck_candidates if trial.get_demand(x) >= SATURATED_UTILIZATION]


def _find_overloaded_resource(runner: Runner, current: Evidence) -> RootCause | None:
    """Return the limit without which a failing load passes, so that it also sets the max load."""
    if current.for_users.point_status != "fail":
        return None
    cause = find_cause_of_failure(runner, current)
    return cause if cause and cause.is_sufficient else None


def _find_limiting_resource(runner: Runner, search: MaxLoad) -> RootCause | None:
    capacity = search.factor.value
    if capacity is None:
        return None
    if capacity == 0:
        return find_cause_of_failure(runner, search.evidence[1.0])
    failure = search.lowest_failure
    if failure and failure.for_users.point_status == "pass":
        return _find_cause_of_high_utilization(failure)
    # A threshold on the utilization can be missed in runs that are too few to fail it.
    missed, check = find_first_miss(search)
    is_watched = check is not None and check.kind in _UTILIZATION_CHECKS
    if missed and is_watched and missed.for_users.point_status != "fail":
        return _find_cause_of_high_utilization(missed)

    rivals = _list_equally_busy_candidates(get_trial(search.highest_pass))
    has_tie = len(rivals) > 1
    saturated = _find_saturated_hardware(search, rivals)
    if saturated and search.is_costly:
        return saturated

    load = _choose_overload(search, capacity, has_tie=has_tie)
    if load not in search.evidence:
        search.evidence[load] = runner.decide_worst(search.limiting_peak.at_load(load), PROBE)
    before = _find_failure_in_one_run(runner, search.evidence[load].for_users)
    if failure and before.point_status == "pass":
        # The failure is rare, and only its runs show why.
        before = failure.for_users
    cause = find_cause_of_failure(runner, before)
    if has_tie and not (cause and cause.is_sufficient):
        cause = _find_joint_bottleneck(runner, before, rivals) or cause
    # No enlargement helps if the tested overload also saturates the next resource.
    return cause or saturated


def _find_cause_of_high_utilization(failure: Evidence) -> RootCause | None:
    """Return the resource behind a failure that users do not notice, without a simulation."""
    busiest = _list_equally_busy_candidates(get_trial(failure))
    # A full pool usually waits for hardware that is about as busy.
    hardware = [candidate for candidate in busiest if candidate.is_hardware_resource]
    suspects = list_watched_candidates(failure) or hardware or busiest
    return RootCause(suspects[0], affects_users=False) if suspects else None


def _choose_overload(search: MaxLoad, capacity: float, *, has_tie: bool) -> float:
    """Return the load at which candidates are relieved, preferring one that has already failed."""
    # With less overload, removing only one of two equal limits could pass.
    least = BOTTLENECK_TEST_OVERLOAD_FACTOR if has_tie else MIN_BOTTLENECK_TEST_OVERLOAD_FACTOR
    for load in search.list_failing_loads():
        if least <= load / capacity <= MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR:
            return load
    return min(capacity * BOTTLENECK_TEST_OVERLOAD_FACTOR, _find_load_below_next_table(search))


def _find_load_below_next_table(search: MaxLoad) -> float:
    """Return the load at which ports or conntrack entries nearly run out, if they are not to blame.

    They are calculated, so beyond it every run would fail for them, whatever is relieved.
    """
    passed, failed = search.bracket.passing_bound, search.bracket.failing_bound
    trial = get_trial(search.highest_pass)
    if not (trial and passed and failed):
        return math.inf
    tables = (x for x in trial.bottleneck_candidates if x.is_utilization_analytical_estimate)
    loads = (passed * SATURATED_UTILIZATION / x.utilization for x in tables if x.utilization)
    return min((load for load in loads if load > failed), default=math.inf)


def list_watched_candidates(evidence: Evidence) -> list[BottleneckCandidate]:
    """Return the CPUs or links whose node threshold is the worst check. Others can be busier."""
    trial = get_trial(evidence)
    check = evidence.worst_check
    if not (trial and check and is_missed(check)):
        return []
    watched = set()
    for threshold in parse_thresholds(trial.scenario):
        if threshold.kind != "node" or threshold.text != check.text:
            continue
        if node := trial.model.nodes.get(check.worst_match or threshold.name):
            cause_code = "cpu" if threshold.definition.check == "cpu" else "link"
            watched.add((cause_code, node.group))
    return [x for x in trial.bottleneck_candidates if (x.cause_code, x.owner_name) in watched]


def _find_failure_in_one_run(runner: Runner, known: Evidence) -> Evidence:
    """Return the first load, from that of `known` up, that fails in one run of the usual length.

    A collapse may show only in longer or further runs. A relieved experiment has neither, so
    without this control it would pass whichever resource is enlarged.
    """
    experiment = known.experiment
    if known.runs <= 1 and not (experiment.feedback_ps or experiment.period):
        return known
    for step in range(MAX_CONTROL_RUNS):
        load = experiment.load_factor * CONTROL_LOAD_STEP_FACTOR**step
        control = runner.decide(experiment.at_load(load))
        if control.point_status == "fail":
            return control
    return known


def _relieve(runner: Runner, before: Evidence, suspect: BottleneckCandidate) -> Evidence:
    usual = before.for_users.experiment.at_load(before.experiment.load_factor)
    return runner.decide(usual.with_values(suspect.relief))


def _find_saturated_hardware(
    search: MaxLoad, rivals: list[BottleneckCandidate]
) -> RootCause | None:
    """Return the hardware among `rivals` that is saturated at the failing end of a search.

    Unlike a full pool, it is not just waiting for something else. The result is None if the
    busiest rival is not such hardware.
    """
    failing = search.bracket.failing_bound or 0
    simulated = (load for load, each in search.evidence.items() if each.runs and load <= failing)
    failure = search.evidence.get(max(simulated, default=0))
    trial = get_trial(failure)
    if failure is None or trial is None:
        return None
    candidates = trial.bottleneck_candidates
    # The check takes the busiest resource of each run, so their mean can be just below its limit.
    parts = []
    for rival in rivals:
        if not rival.is_hardware_resource:
            break
        at_failure = rival.find_candidate_for_same_resource(candidates)
        if at_failure is None:
            continue
        is_busiest = at_failure is candidates[0]
        if at_failure.utilization >= SATURATED_UTILIZATION or (is_busiest and failure.is_saturated):
            parts.append(at_failure)
    # Background threads and bulk transfers fill hardware without limiting the requests.
    if not (parts and failure.is_saturated):
        return None
    return RootCause(BottleneckCandidate.join(parts))


def find_first_miss(search: MaxLoad) -> tuple[Evidence | None, ThresholdResult | None]:
    """Return the runs and the check that go wrong first above the max load, if any showed it."""
    if search.exhausted is not None:
        return None, None
    for factor, evidence in sorted(search.evidence.items()):
        if factor < search.sustained or not evidence.runs:
            continue
        for check in evidence.checks:
            if is_missed(check) and check.text == search.bracket.limiting_check:
                return evidence, check
    failure = search.lowest_failure
    if failure is None:
        return None, None
    return failure, failure.worst_check


def explain_limit(search: MaxLoad) -> Message | None:
    """Return what goes wrong first above the max load, or None if no simulation showed it."""
    evidence, check = find_first_miss(search)
    return explain_failure(evidence, check) if evidence else None


def find_resource_behind_worst_check(outcome: Evidence) -> str | None:
    """Return the busiest resource that can affect the worst check, without further simulations.

    A check on a workload is not affected by the jobs and calls that its requests do not wait for.
    """
    trial = get_trial(outcome)
    if trial is None:
        return None
    check = outcome.worst_check
    if check is None:
        return trial.metrics.bottleneck.resource
    workload = check.worst_match
    # A check of capacity is about a resource, even if that belongs to a workload.
    if not workload and check.place and check.is_at("workload") and check.kind != "capacity":
        workload = check.place.name
    if workload is None or workload not in trial.scenario.load:
        return trial.metrics.bottleneck.resource
    resources = trial.metrics.resources
    unrelated = _find_unrelated_resources(trial, workload)
    names = (
        name
        for name in takewhile(resources.get_utilization, resources)
        if resources.get_kind(name) in BOTTLENECK_RESOURCE_KINDS
        and unrelated.isdisjoint((name, parse_resource_name(name).place))
    )

    def weigh(name: str) -> float:
        # A full pool usually waits for hardware that is about as busy.
        is_hardware = resources.get_kind(name) in HARDWARE_RESOURCE_KINDS
        weight = 1 if is_hardware else MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO
        return weight * resources.get_utilization(name)

    return max(names, key=weigh, default=None)


def _find_unrelated_resources(trial: Trial, workload: str) -> set[str]:
    """Return the names of the tasks and node CPUs for which a workload's requests never wait."""
    awaited = list_awaited_endpoints(trial.scenario, workload)
    all_names: set[str] = set()
    awaited_names: set[str] = set()
    for task in trial.model.tasks.values():
        names = (task.name, task.node.cpu_resource_name)
        all_names.update(names)
        if task.endpoint in awaited:
            awaited_names.update(names)
    return all_names - awaited_names


def _list_equally_busy_candidates(trial: Trial | None) -> list[BottleneckCandidate]:
    """Return the busiest resource in a simulation, and those that are nearly as busy.

    They may limit the load together. The load generator and estimated utilizations are left out.
    """
    if trial is None:
        return []
    candidates = [
        each
        for each in trial.bottleneck_candidates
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
    needed = sorted(candidates, key=lambda each: each.causal_order)
    for candidate in needed[::-1]:
        others = [each for each in needed if each is not candidate]
        if others and passes_without(others):
            needed = others
    return RootCause(BottleneckCandidate.join(needed))


def find_cause_of_failure(runner: Runner, before: Evidence) -> RootCause | None:
    """Return the resource whose enlargement helps the users of a failing load most, if any does."""
    trial = get_trial(before)
    if trial is None:
        return None
    before = before.for_users
    tested = []
    ranked = rank_bottleneck_candidates(trial)
    suspects = ranked[:MAX_SUSPECTS]
    # On full nodes, the limits of many tasks look as busy, and can crowd out the nodes.
    hardware = [x for x in ranked if x.is_hardware_resource and x.utilization >= BUSY_UTILIZATION]
    for candidate in suspects + [x for x in hardware[:1] if x not in suspects]:
        after = _relieve(runner, before, candidate)
        if after.runs:
            tested.append((after, candidate))
        # Another costly run could only find a resource that passes by more.
        is_enough = after.margin >= MIN_MARGIN_FOR_CLEAR_PASS or not runner.count_repeats(before)
        if after.point_status == "pass" and is_enough:
            break
        # More CPUs could help even more, but they would only make up for this cost.
        if candidate.is_packet_cost and after.runs and is_reduced(-before.margin, -after.margin):
            break
    if not tested:
        return None
    after, candidate = min(tested, key=lambda pair: pair[0].severity)
    if after.point_status == "pass":
        return RootCause(candidate)
    if is_larger(1 + after.margin, 1 + before.margin):
        return RootCause(candidate, is_sufficient=False)
    return None


def _is_symptom(trial: Trial, suspect: BottleneckCandidate) -> bool:
    """Return whether it is the health check of a service whose requests overload a resource.

    Their queue then grows without bound, so that any check times out in the end.
    """
    if suspect.cause_code != "health_check":
        return False
    overloaded = {each.top_service or each.owner_name for each in _list_overloaded(trial)}
    paths = (list_awaited_endpoints(trial.scenario, name) for name in trial.scenario.load)
    return any(suspect.owner_name in path and not overloaded.isdisjoint(path) for path in paths)


def _is_pool_of_slow_swarm(trial: Trial, suspect: BottleneckCandidate) -> bool:
    """Return whether it is a workload's pool that would have room at the calculated response times.

    By Little's law, it is then full only because something in the swarm has become slow.
    """
    if suspect.cause_code != "client_pool" or suspect.owner_name not in trial.scenario.load:
        return False
    demands = [demand for (kind, _), demand in trial.demands.items() if kind == "pool"]
    return 0 < max(demands, default=0) < BUSY_UTILIZATION


def rank_bottleneck_candidates(trial: Trial) -> list[BottleneckCandidate]:
    """Return the bottleneck candidates that are worth testing, the most likely first."""
    has_killed_tasks = list_unhealthy_services(trial.records)
    has_retries = any(each.cause_code == "retry_storm" for each in trial.bottleneck_candidates)
    has_storm = has_retries and not _list_overloaded(trial)

    def has_hidden_overload(candidate: BottleneckCandidate) -> bool:
        # An overloaded task looks idle while it is being replaced.
        return bool(has_killed_tasks) and trial.get_demand(candidate) >= SATURATED_UTILIZATION

    def estimate_demand(candidate: BottleneckCandidate) -> float:
        if has_hidden_overload(candidate):
            return 1.0
        # Hardware can look idle only because something else holds the requests back.
        if candidate.is_hardware_resource:
            return min(1.0, candidate.utilization / trial.lowest_throughput_to_offered_load_ratio)
        return candidate.utilization

    def find_tier(candidate: BottleneckCandidate) -> int:
        if candidate.is_packet_cost or has_hidden_overload(candidate):
            return 0
        if _is_pool_of_slow_swarm(trial, candidate):
            return 3
        would_saturate = estimate_demand(candidate) >= SATURATED_UTILIZATION
        cutoff = MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO if would_saturate else SATURATED_UTILIZATION
        if candidate.utilization >= cutoff:
            return 0
        if candidate.is_detected_by_errors:
            return 1
        if would_saturate:
            return 2
        return 3 if candidate.is_throttling else 4

    def rank(candidate: BottleneckCandidate) -> tuple[int, int, float]:
        # What retries have filled may have room for the first attempts.
        is_trigger = has_storm and has_trait(candidate.cause_code, "reaction")
        tier = -1 if is_trigger else find_tier(candidate)
        return tier, candidate.causal_order, -candidate.utilization

    measured = [
        candidate
        for candidate in trial.bottleneck_candidates
        if not (candidate.is_utilization_analytical_estimate or _is_symptom(trial, candidate))
    ]
    highest_demand = max(map(estimate_demand, measured), default=0.0)
    min_demand = MIN_CANDIDATE_TO_TOP_UTILIZATION_RATIO * highest_demand
    worth_testing = [
        each
        for each in measured
        if estimate_demand(each) >= min_demand or each.is_detected_by_errors or each.is_throttling
    ]
    return sorted(worth_testing, key=rank)
