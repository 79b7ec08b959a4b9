"""What an experiment showed."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.observation import CaseRun
from netsim.core.messages import Message, message
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.thresholds import Status, ThresholdResult, combine_statuses
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.schema.root import Scenario


@dataclass(frozen=True, eq=False)
class Evidence:
    """The checks and measurements of one experiment. Only `judging` creates it.

    Attributes:
        experiment: What was simulated, with the length that it had in the end.
        checks: The thresholds that apply, followed by the default checks.
        metrics: None without runs, and during a crash or update, whose runs differ in length.
        case_runs: The runs during a crash or update.
        obstacles: The cause code and place of each problem that prevented a simulation.
        batches: The number of runs each time they were judged.
        longer: The longer runs from which the default checks are, if these ended too soon.
        tail: The evidence of the last parts of `case_runs`, unless work keeps failing in one.
        survivors: If `tail` exceeds a table or a range of ports, which takes minutes to fill: the
            evidence of the remaining nodes from a steady start.
    """

    experiment: Experiment
    checks: Sequence[ThresholdResult]
    metrics: RunMetrics | None = field(default=None, repr=False)
    case_runs: Sequence[CaseRun] = field(default=(), repr=False)
    obstacles: Sequence[tuple[str, str]] = ()
    batches: Sequence[int] = ()
    longer: Evidence | None = None
    tail: Evidence | None = None
    survivors: Evidence | None = None

    @property
    def records(self) -> Sequence[RunRecord]:
        """The record of each run."""
        return self.metrics.records if self.metrics else [each.record for each in self.case_runs]

    @property
    def runs(self) -> int:
        """The number of runs."""
        return len(self.records)

    @property
    def scenario(self) -> Scenario:
        """The scenario that was judged."""
        if self.case_runs:
            return self.case_runs[0].scenario
        return self.metrics.model.scenario if self.metrics else self.experiment.system

    @property
    def workloads(self) -> dict[str, WorkloadMetrics]:
        """The metrics of each workload, if there are any."""
        return self.metrics.workloads if self.metrics else {}

    @property
    def status(self) -> Status:
        """The worst status of any check. In one run of a worst sample, the values count."""
        if self.experiment.draw and self.runs == 1:
            return self.point_status
        return combine_statuses(each.status for each in self.checks)

    @property
    def point_status(self) -> Status:
        """The status that guides a search. In one run or held ones, values replace intervals."""
        return combine_statuses(map(self._get_point_status, self.checks))

    @property
    def missed(self) -> list[ThresholdResult]:
        """The checks that fail, in the sense of `point_status`."""
        return [each for each in self.checks if self._get_point_status(each) == "fail"]

    @cached_property
    def worst_check(self) -> ThresholdResult | None:
        """The check that is closest to its limit, or furthest beyond it."""
        point_status = self.point_status
        decisive = (each for each in self.checks if self._get_point_status(each) == point_status)
        return min(decisive, key=lambda c: 1.0 if c.margin is None else c.margin, default=None)

    @property
    def margin(self) -> float:
        """The margin of the worst check, from -1 to 1. It is 0 if nothing was measured."""
        return (self.worst_check.margin if self.worst_check else None) or 0.0

    @property
    def capacity_margin(self) -> float | None:
        """The margin of the busiest resource to saturation, if that is checked."""
        return min((x.margin or 0.0 for x in self.checks if x.kind == "capacity"), default=None)

    @property
    def is_saturated(self) -> bool:
        """Whether a resource is full. That alone is no failure."""
        margin = self.capacity_margin
        return margin is not None and margin <= 0

    @property
    def needs_longer_runs(self) -> bool:
        """Whether nothing fails, and only longer runs can show whether a backlog builds up."""
        undecided = (each.kind for each in self.checks if each.status == "inconclusive")
        return self.status == "inconclusive" and not {"capacity", "backlog"}.isdisjoint(undecided)

    @property
    def severity(self) -> tuple[int, float]:
        """A key that sorts from the clearest pass to the clearest failure."""
        return ("pass", "inconclusive", "fail").index(self.point_status), -self.margin

    @property
    def reason(self) -> Message | None:
        """Why it does not pass, unless the value of `worst_check` explains that."""
        worst = self.worst_check
        return explain_check(worst) if worst and self.point_status != "pass" else None

    @cached_property
    def for_users(self) -> Evidence:
        """The evidence of the same runs under only the thresholds that users notice."""
        experiment = replace(self.experiment, scope="users")
        texts = experiment.list_thresholds() if self.metrics else ()
        checks = [each for each in self.checks if each.implicit or each.text in texts]
        return replace(self, experiment=experiment, checks=checks)

    def _get_point_status(self, check: ThresholdResult) -> Status:
        length = self.experiment.length
        is_by_values = self.runs <= 1 or bool(length and length.hold_events)
        if not is_by_values or check.status != "inconclusive" or check.margin is None:
            return check.status
        return "pass" if check.margin >= 0 else "fail"


def explain_check(check: ThresholdResult) -> Message | None:
    """Return why a check is not met, or None if its value explains that."""
    if check.value is not None:
        return None
    no_value = message("overload.no_value", threshold=check.text, reason=check.reason)
    return check.reason if check.implicit else no_value


def find_worst(evidence: Iterable[Evidence]) -> Evidence:
    """Return the clearest failure, or else what came closest to one."""
    return max(evidence, key=lambda each: each.severity)


def select_peaks(verdict: Sequence[Evidence]) -> list[Evidence]:
    """Return the evidence of `Runner.iter_verdict` that holds the typical draw at a peak."""
    return [each for each in verdict[1:] if not each.experiment.draw]


def take_until_failure(evidence: Iterable[Evidence]) -> list[Evidence]:
    """Return the evidence up to the first that fails, so that the rest is never simulated."""
    taken = []
    for each in evidence:
        taken.append(each)
        if each.point_status == "fail":
            break
    return taken
