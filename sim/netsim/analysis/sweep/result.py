"""The result of `netsim sweep`, which also defines `sweep.json`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Literal

from pydantic import Field, SkipValidation

from netsim.analysis.paired import LoadProfile
from netsim.analysis.result_base import AnalysisModel
from netsim.core.messages import Message
from netsim.core.missing_parts import MissingPart
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.thresholds import Status, ThresholdResult, combine_statuses
from netsim.scenario.assumptions import Unknown
from netsim.scenario.findings import Finding

#: The metric with the hourly cost of nodes and traffic. It exists if every node group has a price.
PRICE_METRIC = "price_per_h"
TRAFFIC_COST_METRIC = "monthly_cost.traffic"
UTILIZATION_METRIC = "bottleneck.utilization"
MAX_LOAD_METRIC = "max_load"
LOAD_METRIC = "load_rps"
WORST_FAILURE_METRIC = "failure_matrix.failed_requests"
#: The parameter whose values are the names of the variants.
VARIANT_PARAMETER = "variant"
OPTIONAL_MEASUREMENTS = ("max_load", "failure_matrix")

PointStatus = Literal["ok", "invalid", "limit", "error", "not run"]
MetricValues = dict[str, int | float | str | None]
#: What makes one passing point better than another; see `SweepAnswer`.
Criterion = Literal["price", "size", "metrics"]


def expand_variant(
    variants: Mapping[str, dict[str, str]], values: Mapping[str, str]
) -> dict[str, str]:
    """Return the scenario values of a point, with its variant replaced by what that sets."""
    varied = dict(values)
    return variants.get(varied.pop(VARIANT_PARAMETER, ""), {}) | varied


class SweepPoint(AnalysisModel):
    """One combination of values and its results.

    Attributes:
        point: Position in the design, counted from 0.
        values: The value of each varied path, as YAML text, and the name of the `variant`.
        status: "ok" (simulated), "invalid" (not a valid scenario), "limit" (exceeds a hard
            limit), "error" (the simulation failed) or "not run" (the sweep ended early).
        reason: Why the point is invalid, exceeds a limit or failed.
        runs: The number of runs that were simulated.
        thresholds: "pass", "fail" or "inconclusive" for each threshold that `netsim run` lists
            for this point, including the implicit ones.
        checks: The thresholds that the scenario lists, with their measurements and limits.
        unmet: The thresholds that fail or are inconclusive, with their measurements and reasons.
        sustained: Whether no implicit threshold fails. None if the point was not simulated.
        metrics: Values by metric path, such as `users.latency.p99` (seconds). The paths that end
            in `.low` and `.high` hold the 95% confidence interval. Those that end in `.range_low`
            and `.range_high` hold the values with a faster or slower network stack.
        samples: The value of each run, for the metrics by which points are compared.
        load_profile: What its runs say about its max load. It is not stored.
        unknowns: The inputs that are only assumed, as in `summary.unknowns` of a run.
        findings: The errors and warnings about the point's scenario.
        missing_parts: What internal errors have left out. If the verdict depends on it, the status
            is "error".
        cached: Whether the results come from an earlier sweep.
    """

    point: int
    values: dict[str, str]
    status: PointStatus = "not run"
    reason: Message | None = None
    runs: int = 0
    thresholds: dict[str, Status] = {}
    checks: tuple[ThresholdResult, ...] = ()
    unmet: tuple[ThresholdResult, ...] = ()
    sustained: bool | None = None
    metrics: MetricValues = {}
    samples: dict[str, tuple[RoundedFloat | None, ...]] = {}
    load_profile: SkipValidation[LoadProfile | None] = Field(default=None, exclude=True, repr=False)
    unknowns: tuple[Unknown, ...] = ()
    findings: tuple[Finding, ...] = ()
    missing_parts: tuple[MissingPart, ...] = ()
    cached: bool = Field(default=False, exclude=True)

    @property
    def result(self) -> str | None:
        """The overall result: "pass", "fail", "inconclusive", or None if nothing was checked."""
        return combine_statuses(self.thresholds.values()) if self.thresholds else None

    @property
    def gate_status(self) -> Status:
        """How the point counts in CI. It fails if it cannot be simulated."""
        if self.status == "ok":
            return combine_statuses(self.thresholds.values())
        return "inconclusive" if self.status == "not run" else "fail"

    @property
    def currency(self) -> str | None:
        """The currency of the point's price, if it has one."""
        return str(self.metrics.get("currency", "")) or None

    def reject(self, status: PointStatus, reason: Message) -> SweepPoint:
        """Return a copy that says why the point has no results."""
        return self.model_copy(update={"status": status, "reason": reason})

    def get_number(self, metric: str) -> float | None:
        """Return the value of a metric, or None if it is missing or not a number."""
        value = self.metrics.get(metric)
        return float(value) if isinstance(value, (int, float)) else None

    def get_estimate(self, metric: str) -> Estimate:
        """Return a metric with its confidence interval, as a threshold on it has measured it."""
        for check in self.checks:
            if check.metric == metric:
                return check.estimate
        value, low, high = (self.get_number(metric + end) for end in ("", ".low", ".high"))
        return Estimate(value, low, high)


class ConditionAnswer(AnalysisModel):
    """The best choice under one condition, such as one load.

    Attributes:
        condition: The values of the varied conditions. Empty if only choices vary.
        points: The numbers of the points that have this condition.
        best: The best of those that pass, followed by those that tie with it.
        undecided: The points without a verdict that would be cheaper or smaller if they passed.
        reference: The first point that passes. Of a max load, it is the first that has one.
        changes: By point, the paired difference of the answer's `metric` from `reference`, as a
            fraction, with its 95% confidence interval if both points have several runs.
    """

    condition: dict[str, str]
    points: tuple[int, ...]
    best: tuple[int, ...] = ()
    undecided: tuple[int, ...] = ()
    reference: int | None = None
    changes: dict[int, Estimate] = {}


class SweepAnswer(AnalysisModel):
    """Which choice is best, and which conditions it meets.

    Attributes:
        best: The number of the best point, followed by those that tie with it. All of them pass.
            If conditions vary, they have the hardest condition that the most robust choices pass.
        choices: The entries of `varied` that the user can decide, such as a number of replicas.
        conditions: The entries that the swarm has to cope with: the load, faults and operations.
        criterion: The best point has the lowest "price", the smallest "size" or the best
            "metrics". The later ones break the ties of the earlier ones.
        metric: The main one of those metrics.
        frontier: The answer under each condition, in the order of the load.
    """

    best: tuple[int, ...] = ()
    choices: tuple[str, ...] = ()
    conditions: tuple[str, ...] = ()
    criterion: Criterion = "metrics"
    metric: str | None = None
    frontier: tuple[ConditionAnswer, ...] = ()


class ParameterEffect(AnalysisModel):
    """How strongly one varied scenario key influences a metric in a sensitivity analysis.

    Attributes:
        path: The varied path.
        effect: For Morris, mu*: the mean absolute change of the metric over the whole range of
            the path, in the metric's unit. For Sobol, the total-order index: the fraction of the
            metric's variance that involves the path, including interactions.
        effect_half_width: For Sobol, half the width of the 95% confidence interval of `effect`.
        effect_standard_error: For Morris, the standard error of `effect`. A few trajectories can
            miss a rare large change, so it gives no confidence interval.
        sigma: For Morris, the standard deviation of the change. It is large if the effect is
            nonlinear or depends on other paths.
        first_order: For Sobol, the fraction of the variance that the path explains alone.
        first_order_half_width: Half the width of the 95% confidence interval of `first_order`.
    """

    path: str
    effect: float
    effect_half_width: float | None = None
    effect_standard_error: float | None = None
    sigma: float | None = None
    first_order: float | None = None
    first_order_half_width: float | None = None


class SensitivityRanking(AnalysisModel):
    """The scenario keys that a sweep varies, ranked by their influence on one metric.

    Attributes:
        method: "morris" or "sobol".
        metric: Path of the metric.
        samples: Number of Morris trajectories or Sobol base samples.
        fields: The effect of each path, largest first.
    """

    method: str
    metric: str
    samples: int
    fields: tuple[ParameterEffect, ...]


class SweepData(AnalysisModel):
    """The results of all points of a sweep.

    Attributes:
        scenario: File name of the scenario.
        design: "grid", "lhs", "sobol" or "morris".
        varied: The scenario paths that the sweep varies, after "variant" if it has variants.
        variants: The values that each variant sets, by path.
        fail_on: The gate of `--fail-on`, which sets the verdict of all reports.
        interrupted: Whether some points were not run because of Ctrl-C.
        answer: The best points. It is empty if the sweep ended early, or ranks its parameters.
        sensitivity: The ranking, if a sensitivity analysis was requested and completed.
        points: The points in the order of the design.
    """

    schema_version: int = Field(default=2, serialization_alias="schema")
    scenario: str
    design: str
    varied: tuple[str, ...]
    variants: dict[str, dict[str, str]] = {}
    fail_on: Literal["any", "all"] | None = None
    interrupted: bool = False
    answer: SweepAnswer = SweepAnswer()
    sensitivity: SensitivityRanking | None = None
    points: tuple[SweepPoint, ...]

    def judge(self, fail_on: Literal["any", "all"]) -> Status:
        """Return the verdict of a gate that fails if any point fails, or only if all points do.

        It is "inconclusive" if it depends on points that are inconclusive or were not run.
        """
        statuses = {point.gate_status for point in self.points}
        if fail_on == "any":
            return combine_statuses(statuses)
        if "pass" in statuses:
            return "pass"
        return "inconclusive" if statuses - {"fail"} else "fail"

    @property
    def is_complete(self) -> bool:
        """Whether neither Ctrl-C nor `--fail-fast` has left a point out."""
        return all(point.status != "not run" for point in self.points)

    @property
    def missing_parts(self) -> tuple[MissingPart, ...]:
        """What internal errors have left out of any point, each part once."""
        parts = (part for point in self.points for part in point.missing_parts)
        return tuple({(part.kind, part.name): part for part in parts}.values())

    @property
    def changing_parameters(self) -> list[str]:
        """The entries of `varied` that have more than one value."""
        return [path for path in self.varied if len({p.values[path] for p in self.points}) > 1]

    @property
    def has_comparable_prices(self) -> bool:
        """Whether every simulated point has a price, and all are in the same currency."""
        points = self.simulated_points
        is_priced = all(PRICE_METRIC in point.metrics for point in points)
        return is_priced and len({point.currency for point in points} - {None}) <= 1

    @property
    def simulated_points(self) -> list[SweepPoint]:
        """The points that have results."""
        return [point for point in self.points if point.status == "ok"]

    @property
    def metric_names(self) -> list[str]:
        """The paths of all metrics that at least one point has."""
        return list(dict.fromkeys(name for point in self.points for name in point.metrics))
