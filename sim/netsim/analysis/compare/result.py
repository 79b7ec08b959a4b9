"""The result of `netsim compare`, which also defines `comparison.json`."""

from __future__ import annotations

import math
from typing import Any, Literal

from pydantic import Field, computed_field, model_validator

from netsim.analysis.result_base import AnalysisModel
from netsim.core.messages import Message
from netsim.core.metrics import METRICS
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.compare import MAX_NEGLIGIBLE_RELATIVE_CHANGE
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.result import ResultData
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import LatencyHistogram
from netsim.scenario.findings import Finding

#: The significance level, which applies to all metrics of a comparison together.
SIGNIFICANCE_LEVEL = 0.01
#: Relative changes of at least this size are pointed out even if they are not significant.
MIN_RELATIVE_CHANGE_TO_HIGHLIGHT = 0.1
#: A saved result has 12 significant digits.
_ROUNDING_ERROR = 1e-10

#: In the order of importance.
ChangeVerdict = Literal["worse", "better", "changed", "unclear", "same"]


class InputChange(AnalysisModel):
    """A scenario key or option that differs. The values are YAML, or None if they are not set."""

    path: str
    a: str | None
    b: str | None


#: What a metric is about: the max load, a calculation, a workload, a failure or a resource.
ChangeSection = Literal["max_load", "calculated", "workloads", "events", "utilization"]


class MetricChange(AnalysisModel):
    """The change of one metric from the first result to the second.

    Attributes:
        metric: The path of the metric, such as `users.latency.p99`.
        unit: A unit of `netsim.core.formatting.format_quantity`.
        target: For the crash of a node or a zone, its row in the second failure matrix.
        leader: If that is `leader`, the node that leads.
        a: The value in the first result. None if it is unknown, or depends on assumed inputs.
        b: The value in the second result.
        difference: `b - a` with its 95% confidence interval.
        relative: `difference / a`, unless `a` is 0. The max load's has a range.
        p_adjusted: The two-sided p-value after Holm's correction. None with a single run.
        verdict: "worse" or "better" ("changed" unless `can_be_regression`) if the change is
            significant and larger than 1%, or too large to be noise;
            "same" if its whole interval is within 1%; otherwise "unclear".
        runs: The runs that both sides have of it. None if it is calculated or searched for.
        is_undecided: Whether it is unclear although it looks much worse.
        deserves_runs: Whether it is unclear, and looks so much worse that it is worth more runs.
        section: What the metric is about.
        quantity: What is measured, without its owner, such as `latency.p99`.
        higher_is_worse: Whether an increase is a regression.
        can_be_regression: Whether the metric can be a regression. The utilization of a single node
            or resource cannot, because it moves whenever tasks are placed differently.
    """

    metric: str
    unit: str = ""
    target: str | None = None
    leader: str | None = None
    a: RoundedFloat | None
    b: RoundedFloat | None
    difference: Estimate
    relative: Estimate
    p_adjusted: RoundedFloat | None = None
    verdict: ChangeVerdict = "unclear"
    runs: int | None = None
    is_undecided: bool = False
    deserves_runs: bool = False
    section: ChangeSection = "workloads"
    quantity: str = ""
    higher_is_worse: bool = True
    can_be_regression: bool = True

    @classmethod
    def between(cls, a: float, b: float, *, metric: str, **fields: Any) -> MetricChange:
        """Return the change between two figures whose difference has no interval."""
        difference = Estimate(b - a)
        relative = Estimate(b / a - 1 if a else None)
        fields |= {"metric": metric, "quantity": metric} | ({"verdict": "same"} if a == b else {})
        return cls(a=a, b=b, difference=difference, relative=relative, **fields)

    def with_values(self, a: float | None, b: float | None) -> MetricChange:
        """Return a copy with other values than the tested means, such as pooled percentiles.

        The change is that between these values. Its interval remains the test's, and includes it.
        A significant change stays as tested if they point the other way.
        """
        shown = self.model_copy(update={"a": a, "b": b})
        if a is None or b is None:
            return shown
        difference = _move_value(self.difference, b - a)
        relative = _move_value(self.relative, b / a - 1) if a else self.relative
        moved = shown.model_copy(update={"difference": difference, "relative": relative})
        is_significant = self.verdict not in ("unclear", "same")
        return shown if is_significant and moved.is_adverse != self.is_adverse else moved

    def withhold(self) -> MetricChange:
        """Return a copy with only the relative change, if a figure depends on assumed inputs."""
        return self.model_copy(update={"a": None, "b": None, "difference": Estimate()})

    @property
    def is_of_row(self) -> bool:
        """Whether it is a figure of the failure matrix."""
        return self.metric.startswith("failure_matrix.")

    @property
    def effect_size(self) -> float:
        """The magnitude of the relative change. It is infinite for a change from 0."""
        if self.relative.value is None:
            return math.inf if self.difference.value else 0.0
        return abs(self.relative.value)

    @property
    def is_adverse(self) -> bool:
        """Whether the mean moved in the bad direction, significantly or not."""
        return ((self.difference.value or self.relative.value or 0.0) > 0) == self.higher_is_worse

    @property
    def is_possible_regression(self) -> bool:
        """Whether the metric looks notably worse, but the runs are too few to be sure."""
        if self.is_of_row:  # Its figures vary far more.
            return self.deserves_runs
        is_unclear = self.can_be_regression and self.verdict == "unclear"
        is_notable = self.effect_size >= MIN_RELATIVE_CHANGE_TO_HIGHLIGHT
        return is_unclear and self.is_adverse and is_notable


def _move_value(estimate: Estimate, value: float) -> Estimate:
    if estimate.value is not None and math.isclose(estimate.value, value, abs_tol=_ROUNDING_ERROR):
        return estimate
    if estimate.low is None or estimate.high is None:
        return Estimate(value, reason=estimate.reason)
    return Estimate(value, min(estimate.low, value), max(estimate.high, value))


def _classify_stored_change(change: dict[str, Any]) -> dict[str, Any]:
    """Derive from its name what earlier releases did not save about a metric."""
    metric = str(change.get("metric"))
    owner, _, quantity = metric.partition(".")
    if owner == "capacity" or metric.endswith((".cpus", ".tasks")):
        section = "max_load" if metric == "capacity.rps" else "calculated"
        return {"section": section, "quantity": metric, "higher_is_worse": False}
    if owner in ("failure_matrix", "failover"):
        return {"section": "events", "deserves_runs": change.get("is_undecided", False)}
    if owner in ("nodes", "resources"):
        return {"section": "utilization", "can_be_regression": metric.endswith("-*.cpu")}
    quantity = "errors" if owner == "calls" else quantity
    known = METRICS["workload"].get(quantity)
    return {
        "quantity": quantity,
        "higher_is_worse": known.higher_is_worse if known else quantity != "completion_rate",
        "can_be_regression": change.get("verdict") != "changed",
    }


class ThresholdChange(AnalysisModel):
    """A threshold whose verdict differs, or whose value has crossed its limit."""

    a: ThresholdResult
    b: ThresholdResult


class LatencyProfile(AnalysisModel):
    """A workload's latencies in one result, and the seconds of its p99 by stage."""

    histogram: LatencyHistogram
    p99_by_stage_s: dict[str, Estimate]


class ComparisonData(AnalysisModel):
    """The differences between two results.

    Attributes:
        a: Name of the first result.
        b: Name of the second result.
        paired: Whether both used the same seed, so that their runs are compared in pairs.
        runs: Number of runs in each result.
        level: The significance level.
        effect: The smallest relative change that counts.
        notes: Caveats about the comparison.
        upgrade: Relevant differences between the Docker Engine releases, if those differ.
        renamed: The new name of each renamed service, node group or other entry.
        inputs: The scenario keys and options that differ.
        crossed_thresholds: The thresholds whose verdict or side of the limit differs.
        differences: The changes of all metrics, most important first.
        new_failures: The thresholds that only the second result fails, and the node failures and
            updates from which only the first recovers.
        new_findings: The errors and warnings that only the second result has.
        resolved_findings: Those that only the first result has.
        undecided: Why a regression cannot be ruled out, apart from the changes that say so.
        missing_parts: What internal errors have left out of either result. It may hide a
            regression.
        limited_metrics: The metrics on which the second scenario has a threshold.
        latencies: Those of the main workloads, before and after.
        hostnames: The user's hostnames by node name, before and after.
        is_gate: Whether a regression makes the verdict FAIL.
        results: The two results. They are not part of the JSON, so a loaded comparison has none.
    """

    a: str
    b: str
    paired: bool
    runs: tuple[int, int]
    level: float = SIGNIFICANCE_LEVEL
    effect: float = MAX_NEGLIGIBLE_RELATIVE_CHANGE
    notes: tuple[Message, ...]
    upgrade: tuple[Message, ...]
    renamed: dict[str, str] = {}
    inputs: tuple[InputChange, ...]
    crossed_thresholds: tuple[ThresholdChange, ...] = ()
    differences: tuple[MetricChange, ...]
    new_failures: tuple[Message, ...] = ()
    new_findings: tuple[Finding, ...] = ()
    resolved_findings: tuple[Finding, ...] = ()
    undecided: tuple[Message, ...] = ()
    missing_parts: tuple[MissingPart, ...] = ()
    limited_metrics: tuple[str, ...] = ()
    latencies: dict[str, tuple[LatencyProfile, LatencyProfile]] = {}
    hostnames: tuple[dict[str, str], dict[str, str]] = ({}, {})
    is_gate: bool = True
    results: tuple[ResultData, ...] = Field(default=(), exclude=True, repr=False)

    @model_validator(mode="before")
    @classmethod
    def _complete_earlier_release(cls, data: Any) -> Any:
        changes = data.get("differences") if isinstance(data, dict) else None
        if not isinstance(changes, list) or not all(isinstance(x, dict) for x in changes):
            return data
        return data | {"differences": [_classify_stored_change(x) | x for x in changes]}

    @property
    def regressions(self) -> list[MetricChange]:
        """The metrics that are significantly worse, by more than 1%, the largest change first."""
        worse = (change for change in self.differences if change.verdict == "worse")
        return sorted(worse, key=lambda change: -change.effect_size)

    @computed_field  # type: ignore[prop-decorator]
    @property
    def regression(self) -> bool:
        """Whether a metric is worse, or there is a new failure or finding."""
        return bool(self.regressions or self.new_failures or self.new_findings)

    @computed_field  # type: ignore[prop-decorator]
    @property
    def inconclusive(self) -> bool:
        """Whether there is no regression, but a large change is undecided or nothing compares."""
        is_open = self.undecided or any(change.is_undecided for change in self.differences)
        return bool(is_open) and not self.regression
