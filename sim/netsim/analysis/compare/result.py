"""The result of `netsim compare`, which also defines `comparison.json`."""

from __future__ import annotations

import math
from typing import Any, Literal

from pydantic import Field, computed_field

from netsim.analysis.result_base import AnalysisModel
from netsim.core.messages import Message
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.compare import MAX_NEGLIGIBLE_RELATIVE_CHANGE
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.result import ResultData
from netsim.scenario.findings import Finding

#: The significance level, which applies to all metrics of a comparison together.
SIGNIFICANCE_LEVEL = 0.01
#: Relative changes of at least this size are pointed out even if they are not significant.
MIN_RELATIVE_CHANGE_TO_HIGHLIGHT = 0.1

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
        a: The mean in the first result. None if it is unknown, or depends on assumed inputs.
        b: The mean in the second result.
        difference: `b - a` with its 95% confidence interval.
        relative: The difference as a fraction of `a`. It is unknown if `a` is 0.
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
    deserves_runs: bool = Field(default=False, exclude=True)
    section: ChangeSection = Field(default="workloads", exclude=True)
    quantity: str = Field(default="", exclude=True)
    higher_is_worse: bool = Field(default=True, exclude=True)
    can_be_regression: bool = Field(default=True, exclude=True)

    @classmethod
    def between(cls, a: float, b: float, *, metric: str, **fields: Any) -> MetricChange:
        """Return the change between two figures whose difference has no interval."""
        difference = Estimate(b - a)
        relative = Estimate(b / a - 1 if a else None)
        fields |= {"metric": metric, "quantity": metric} | ({"verdict": "same"} if a == b else {})
        return cls(a=a, b=b, difference=difference, relative=relative, **fields)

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
        differences: The changes of all metrics, most important first.
        new_failures: The thresholds that only the second result fails, and the node failures and
            updates from which only the first recovers.
        new_findings: The errors and warnings that only the second result has.
        resolved_findings: Those that only the first result has.
        undecided: Why a regression cannot be ruled out, apart from the changes that say so.
        is_gate: Whether a regression makes the verdict FAIL. It is not part of the JSON.
        results: The two results. They are not part of the JSON.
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
    differences: tuple[MetricChange, ...]
    new_failures: tuple[Message, ...] = ()
    new_findings: tuple[Finding, ...] = ()
    resolved_findings: tuple[Finding, ...] = ()
    undecided: tuple[Message, ...] = ()
    is_gate: bool = Field(default=True, exclude=True)
    results: tuple[ResultData, ResultData] = Field(exclude=True, repr=False)

    @computed_field  # type: ignore[prop-decorator]
    @property
    def missing_parts(self) -> tuple[MissingPart, ...]:
        """What internal errors have left out of either result. It may hide a regression."""
        parts = (part for result in self.results for part in result.summary.missing_parts)
        return tuple({(part.kind, part.name): part for part in parts}.values())

    @property
    def regressions(self) -> list[MetricChange]:
        """The metrics that are significantly worse, by more than 1%."""
        return [change for change in self.differences if change.verdict == "worse"]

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
