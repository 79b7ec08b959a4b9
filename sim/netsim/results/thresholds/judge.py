"""The verdict on a set of runs. Every command that says PASS or FAIL gets it from `judge`."""

from __future__ import annotations

from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.baseline import BaselineAndCurrentSamples
from netsim.results.thresholds.evaluate import evaluate_thresholds
from netsim.results.thresholds.implicit import evaluate_implicit_thresholds


def judge(
    metrics: RunMetrics, baseline: BaselineAndCurrentSamples | None = None
) -> list[ThresholdResult]:
    """Evaluate every check that applies to the runs of a scenario.

    Args:
        metrics: The metrics of one or more runs. They may be `brief`.
        baseline: The samples for relative thresholds, which are inconclusive without them.

    Returns:
        The scenario's thresholds in order, then the implicit ones, including those that pass.
        `combine_statuses` gives the overall status.
    """
    return [
        *evaluate_thresholds(metrics.model.scenario, metrics, baseline),
        *evaluate_implicit_thresholds(metrics),
    ]
