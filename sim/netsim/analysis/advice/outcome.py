"""The verdict on a trial, as the searches read it."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

from netsim.analysis.advice.objectives import ServiceLevelObjectives, is_threshold_of_workload
from netsim.analysis.advice.trial import Trial
from netsim.analysis.experiment.bisection import SearchPointVerdict
from netsim.core.criteria import MAX_ERROR_RATE, SATURATED_UTILIZATION
from netsim.core.messages import Message, message
from netsim.network.limits import connections, dns, max_connections
from netsim.network.limits.base import LimitCheckFunction
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds.judge import judge
from netsim.results.thresholds.verdict import combine_statuses

# Above this utilization, latency is mostly queueing, so it predicts when a threshold will fail.
QUEUEING_ONSET_UTILIZATION = 0.6
# The hard limits that can explain an error. Utilization does not show them.
HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR: dict[str, tuple[LimitCheckFunction, ...]] = {
    "ports_exhausted": (connections.check_ephemeral_port_exhaustion,),
    "snat_exhausted": (
        connections.check_masquerade_port_exhaustion,
        connections.check_snat_port_exhaustion,
    ),
    "dns": (dns.check_concurrent_dns_query_limit,),
    "refused": (partial(max_connections.enforced_connection_limits, are_pools_full=True),),
}


@dataclass(slots=True)
class TrialOutcome:
    """Whether a modified scenario sustained its load in simulation, and why or why not.

    Attributes:
        status: The worst status of any check. A single run only guides a search, so its measured
            values decide instead of their confidence intervals.
        trial: The measurements. None if the variant could not be simulated.
        checks: The thresholds, followed by the default checks.
        reason: Why the trial did not pass, unless the value of `worst_check` explains it.
    """

    status: Status
    trial: Trial | None = None
    checks: Sequence[ThresholdResult] = ()
    reason: Message | None = None

    @classmethod
    def from_checks(cls, trial: Trial, checks: Sequence[ThresholdResult]) -> TrialOutcome:
        """Combine the checks of a trial into one outcome."""
        if len(trial.records) == 1:
            checks = [_decide_by_value(each) for each in checks]
        outcome = cls(combine_statuses(each.status for each in checks), trial, checks)
        worst = outcome.worst_check
        if worst and worst.status != "pass" and worst.value is None:
            no_value = message("overload.no_value", threshold=worst.text, reason=worst.reason)
            outcome.reason = worst.reason if worst.implicit else no_value
        return outcome

    @property
    def runs(self) -> int:
        """The number of simulation runs on which this outcome is based."""
        return 0 if self.trial is None else len(self.trial.records)

    @property
    def worst_check(self) -> ThresholdResult | None:
        """The check that is closest to its limit, or furthest beyond it."""
        decisive = (each for each in self.checks if each.status == self.status)
        return min(decisive, key=lambda c: 1.0 if c.margin is None else c.margin, default=None)

    @property
    def margin(self) -> float:
        """The margin of the worst check, from -1 to 1. It is 0 if nothing was measured."""
        return (self.worst_check.margin if self.worst_check else None) or 0.0

    @property
    def is_saturated(self) -> bool:
        """Whether a resource is so clearly saturated that no number of runs could pass."""
        margins = (each.margin or 0.0 for each in self.checks if each.metric == "capacity")
        # The allowance for noise starts as the gap to 100%, and shrinks as runs are added.
        return min(margins, default=0.0) * math.sqrt(self.runs) < SATURATED_UTILIZATION - 1

    @property
    def severity(self) -> tuple[int, float]:
        """A key that sorts outcomes from passing to failing by the widest margin."""
        return ("pass", "inconclusive", "fail").index(self.status), -self.margin

    def to_search_point_verdict(self) -> SearchPointVerdict:
        """Convert this outcome to the form that the bisection over loads or node counts uses."""
        margins = {each.text: each.margin for each in self.checks if each.margin is not None}
        return SearchPointVerdict(self.status, margins)

    def predict_capacity(self, factor: float) -> float | None:
        """Extrapolate the max load from this trial at `factor` times the current load.

        An overloaded system serves as much as it can. In any other, utilization grows in proportion
        to the load, and latency as 1 / (1 - utilization). Returns None if neither law applies.
        """
        if self.trial is None:
            return None
        utilization = self.trial.max_utilization
        is_queueing = utilization > QUEUEING_ONSET_UTILIZATION
        if self.status == "fail":
            served = self.trial.lowest_throughput_to_offered_load_ratio
            return factor * min(1.0, served) if is_queueing else None
        margins = (each.margin for each in self.checks if each.margin and each.unit == "s")
        margin = max(0.0, min(margins, default=1.0)) if is_queueing else 1.0
        highest = 1 - (1 - margin) * (1 - utilization)
        return factor * highest / utilization if 0 < utilization < 1 else None


def _decide_by_value(check: ThresholdResult) -> ThresholdResult:
    if check.status != "inconclusive" or check.margin is None:
        return check
    return check.model_copy(update={"status": "pass" if check.margin >= 0 else "fail"})


def judge_trial(trial: Trial, objectives: ServiceLevelObjectives) -> TrialOutcome:
    """Return the verdict on a trial, with `objectives` as its thresholds."""
    workloads = trial.metrics.workloads.values()
    if workloads and not any(each.sent for each in workloads):
        return TrialOutcome("inconclusive", reason=message("overload.nothing_observed"))
    model = replace(trial.model, scenario=objectives.apply_to(trial.model.scenario))
    checks = judge(replace(trial.metrics, model=model, count_period_ps=objectives.duration_ps))
    # This check doubts the calibration, which no trial can settle. The capacity range covers it.
    return TrialOutcome.from_checks(trial, [each for each in checks if each.text != "headroom"])


def explain_failure(outcome: TrialOutcome) -> Message | None:
    """Return why a trial did not sustain its load, or None if that is unknown."""
    if outcome.worst_check is None or outcome.trial is None:
        return outcome.reason
    name, worst = max(
        outcome.trial.metrics.workloads.items(), key=lambda item: item[1].error_rate.value or 0.0
    )
    if not worst.errors or worst.failed < MAX_ERROR_RATE * worst.sent:
        return outcome.reason or message("overload.threshold", threshold=outcome.worst_check.text)
    errors = [error for error, _ in Counter(worst.errors).most_common(2)]
    exceeded = [
        limit
        for rule in HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR.get(errors[0], ())
        for limit in rule(outcome.trial.model)
        if limit.max and limit.used > limit.max
    ]
    if not exceeded:
        return message("overload.errors", workload=name, errors=errors)
    limit = max(exceeded, key=lambda limit: limit.used / (limit.max or 1))
    return message(
        "overload.hard_limit",
        workload=name,
        errors=errors,
        limit=limit.title,
        where=limit.where,
        used=limit.used,
        maximum=limit.max,
    )


def list_failing_workloads(outcome: TrialOutcome) -> list[str]:
    """Return the workloads that have a failed check."""
    failed = [each for each in outcome.checks if each.status == "fail"]
    return [
        name
        for name in (outcome.trial.metrics.workloads if outcome.trial else ())
        if any(c.worst_match == name or is_threshold_of_workload(c.text, name) for c in failed)
    ]
