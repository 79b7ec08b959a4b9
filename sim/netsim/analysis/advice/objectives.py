"""The thresholds that a load must meet to count as sustained, and how close a trial comes."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from netsim.analysis.advice.bisection import CONFIDENCE_LEVEL_PER_SEQUENTIAL_TEST
from netsim.analysis.advice.steady_state import list_non_bulk_transfer_workloads
from netsim.core.errors import EngineError
from netsim.core.metrics import LATENCY_STATISTICS
from netsim.core.stats.intervals import CONFIDENCE_LEVEL, Estimate, t_quantile
from netsim.results.schema.thresholds import Status
from netsim.results.thresholds.verdict import (
    combine_statuses,
    judge_confidence_interval_against_limit,
    meets_limit,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import (
    WORKLOAD_METRIC_NAMES,
    Threshold,
    ThresholdSyntaxError,
    parse_threshold,
    parse_thresholds,
)

# Latency covers only successful requests, so a limit on errors applies even if none is given.
DEFAULT_ERROR_RATE_THRESHOLD = "errors < 1%"
# An upper limit on these metrics is not violated by adding load.
LOAD_INDEPENDENT_METRICS = ("throughput", "goodput", "completed", "outage", "headroom")
# Distances from a limit are logarithms of ratios, and are clipped to this magnitude.
MAX_LOG_METRIC_TO_THRESHOLD_RATIO = 3.0


class ServiceLevelObjectives(NamedTuple):
    """The thresholds that a simulated load must meet to count as sustained.

    The last `implicit_threshold_count` thresholds were added by netsim, not written by the user.
    """

    thresholds: tuple[Threshold, ...]
    implicit_threshold_count: int

    @property
    def threshold_texts(self) -> list[str]:
        """The thresholds as they are written in a scenario."""
        return [threshold.text for threshold in self.thresholds]

    def apply_to(self, scenario: Scenario) -> Scenario:
        """Return a copy of the scenario with these thresholds in place of the original ones."""
        return scenario.model_copy(update={"thresholds": tuple(self.threshold_texts)})

    def list_violated_thresholds(self, estimates: Sequence[Estimate]) -> list[Threshold]:
        """Return the thresholds whose measured value is known and beyond the limit."""
        return [
            threshold
            for threshold, estimate in zip(self.thresholds, estimates, strict=True)
            if estimate.value is not None
            and not meets_limit(estimate.value, threshold.op, threshold.limit)
        ]

    def judge_thresholds_by_confidence_intervals(
        self, estimates: Sequence[Estimate], runs: int
    ) -> Status:
        """Return "pass", "fail" or "inconclusive" for all thresholds together.

        A threshold is inconclusive if its limit lies inside the metric's confidence interval.
        Callers check again after adding runs, which raises the chance of a wrong verdict. To make
        up for that, the 95% intervals are widened to `CONFIDENCE_LEVEL_PER_SEQUENTIAL_TEST`.

        Args:
            estimates: The measured value for each threshold, in the order of `thresholds`.
            runs: The number of runs that the estimates are based on.
        """
        statuses = {
            judge_confidence_interval_against_limit(
                _widen_interval_for_repeated_tests(estimate, runs), threshold.op, threshold.limit
            )
            for threshold, estimate in zip(self.thresholds, estimates, strict=True)
        }
        return combine_statuses(statuses)

    def find_worst_threshold(
        self, estimates: Sequence[Estimate]
    ) -> tuple[float | None, int | None]:
        """Find the threshold that is closest to failing, or that fails by the most.

        Returns:
            The threshold's distance from its limit, and its index. The distance is the logarithm of
            a ratio, and is positive if the threshold is violated. Both are None if nothing was
            measured.
        """
        distances = []
        for index, (threshold, estimate) in enumerate(zip(self.thresholds, estimates, strict=True)):
            value = estimate.value
            if value is not None and threshold.limit > 0:
                log_ratio = (
                    math.log(value / threshold.limit)
                    if value > 0
                    else -MAX_LOG_METRIC_TO_THRESHOLD_RATIO
                )
                distance = log_ratio if threshold.op in ("<", "<=") else -log_ratio
                distances.append(
                    (
                        max(
                            -MAX_LOG_METRIC_TO_THRESHOLD_RATIO,
                            min(distance, MAX_LOG_METRIC_TO_THRESHOLD_RATIO),
                        ),
                        index,
                    )
                )
        return max(distances, key=lambda pair: pair[0], default=(None, None))


def parse_objectives(
    scenario: Scenario, texts: Sequence[str], workload: str | None
) -> ServiceLevelObjectives:
    """Parse the thresholds for `netsim plan`, adding an error rate threshold if there is none.

    Args:
        scenario: The scenario to plan for.
        texts: Thresholds in full or in short form, such as `p99 < 50ms`. If there are none, the
            scenario's own thresholds are used.
        workload: The workload that short forms refer to. None means all workloads.

    Returns:
        The parsed thresholds.

    Raises:
        EngineError: There are neither thresholds nor requests, or a threshold is invalid or refers
            to a baseline.
    """
    if not (texts or scenario.thresholds or list_non_bulk_transfer_workloads(scenario)):
        raise EngineError(
            'no threshold to plan for: pass --threshold "p99 < 50ms" or add "thresholds" to the '
            "scenario"
        )
    subject = workload or (next(iter(scenario.load)) if len(scenario.load) == 1 else "*")
    thresholds = []
    for text in texts or scenario.thresholds:
        prefix = _infer_metric_prefix_for_short_threshold(text, scenario, subject)
        try:
            threshold = parse_scenario_threshold(scenario, prefix + text)
        except ThresholdSyntaxError as error:
            column = max(1, error.column - len(prefix))
            hint = f" ({error.help})" if error.help else ""
            raise EngineError(
                f"invalid threshold '{text}' at column {column}: {error}{hint}"
            ) from None
        if threshold.relative:
            raise EngineError(
                f"threshold '{text}' refers to a baseline, but a plan has none: give an absolute "
                'limit, such as "p99 < 50ms"'
            )
        if threshold.kind != "failure_matrix":
            thresholds.append(threshold)
        elif texts:
            raise EngineError(
                f"threshold '{text}' refers to the failure matrix, which only netsim run "
                "simulates: use --n-plus 1 to plan for the loss of a node"
            )
    return _add_error_threshold(scenario, thresholds, subject)


def select_load_sensitive_objectives(
    scenario: Scenario, *, user_facing: bool = False
) -> ServiceLevelObjectives:
    """Return the thresholds that a higher load can violate, always including an error limit.

    Args:
        scenario: The scenario whose thresholds are used.
        user_facing: Whether to leave out the thresholds on utilization, which users do not notice.
    """
    thresholds = [
        threshold
        for threshold in parse_thresholds(scenario)
        if not threshold.relative
        and threshold.kind in ("workload", "resource", "node", "bottleneck")
        and threshold.metric not in LOAD_INDEPENDENT_METRICS
        and threshold.op in ("<", "<=")
        and (threshold.kind == "workload" or not user_facing)
    ]
    return _add_error_threshold(scenario, thresholds, "*")


def parse_scenario_threshold(scenario: Scenario, text: str) -> Threshold:
    """Parse a threshold that refers to the workloads and nodes of the scenario."""
    return parse_threshold(text, scenario.load, scenario.node_names())


def is_threshold_of_workload(text: str, workload: str) -> bool:
    """Return whether the text of a threshold starts with this workload's exact name."""
    return text.replace('"', "").strip().startswith(f"{workload}.")


def remove_workloads(scenario: Scenario, names: Sequence[str]) -> Scenario:
    """Return a copy of the scenario without the named workloads and their thresholds."""
    thresholds = tuple(
        text
        for text in scenario.thresholds
        if not any(is_threshold_of_workload(text, name) for name in names)
    )
    load = {name: workload for name, workload in scenario.load.items() if name not in names}
    return scenario.model_copy(update={"load": load, "thresholds": thresholds})


def _add_error_threshold(
    scenario: Scenario, thresholds: Sequence[Threshold], subject: str
) -> ServiceLevelObjectives:
    if not scenario.load or any(each.metric in ("errors", "failed") for each in thresholds):
        return ServiceLevelObjectives(tuple(thresholds), 0)
    implied = parse_scenario_threshold(scenario, f"{subject}.{DEFAULT_ERROR_RATE_THRESHOLD}")
    return ServiceLevelObjectives((*thresholds, implied), 1)


def _infer_metric_prefix_for_short_threshold(text: str, scenario: Scenario, subject: str) -> str:
    """Return the prefix that expands an abbreviated threshold to its full form.

    `subject` is the workload name. For the workload `users`, `p99 < 50ms` needs the prefix
    `users.latency.`. A threshold that is already complete gets an empty prefix.
    """
    first = text.strip().partition(".")[0].split("<")[0].split(">")[0].strip()
    if first in scenario.load:
        return ""
    if first in LATENCY_STATISTICS:
        return f"{subject}.latency."
    return f"{subject}." if first in WORKLOAD_METRIC_NAMES else ""


def _widen_interval_for_repeated_tests(estimate: Estimate, runs: int) -> Estimate:
    """Widen a 95% confidence interval to allow for repeated testing as more runs are added."""
    value, low, high = estimate.value, estimate.low, estimate.high
    if value is None or low is None or high is None:
        return estimate
    wide, narrow = (
        t_quantile((1 + level) / 2, runs - 1)
        for level in (CONFIDENCE_LEVEL_PER_SEQUENTIAL_TEST, CONFIDENCE_LEVEL)
    )
    factor = wide / narrow
    return Estimate(value, value - factor * (value - low), value + factor * (high - value))
