"""The thresholds that a load must meet to count as sustained."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from netsim.analysis.experiment.steady_state import list_non_bulk_transfer_workloads
from netsim.core.errors import EngineError
from netsim.core.metrics import LATENCY_STATISTICS
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import (
    WORKLOAD_METRIC_NAMES,
    Threshold,
    ThresholdSyntaxError,
    parse_threshold,
    parse_thresholds,
)

# The value of these depends on the length of a run, or an upper limit on them is no service level.
LOAD_INDEPENDENT_METRICS = ("throughput", "goodput", "completed", "outage", "redelivery")


class ServiceLevelObjectives(NamedTuple):
    """The thresholds that a simulated load must meet, in addition to the default checks.

    Attributes:
        thresholds: The thresholds.
        duration_ps: The duration to which their limits on counts refer. None is that of the trial.
    """

    thresholds: tuple[Threshold, ...]
    duration_ps: int | None = None

    @property
    def threshold_texts(self) -> list[str]:
        """The thresholds as they are written in a scenario."""
        return [threshold.text for threshold in self.thresholds]

    def apply_to(self, scenario: Scenario) -> Scenario:
        """Return a copy of the scenario with these thresholds in place of the original ones."""
        return scenario.with_thresholds(self.threshold_texts)


def parse_objectives(
    scenario: Scenario, texts: Sequence[str], workload: str | None
) -> ServiceLevelObjectives:
    """Parse the thresholds for `netsim plan`.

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
    return ServiceLevelObjectives(tuple(thresholds), scenario.duration)


def select_load_sensitive_objectives(
    scenario: Scenario, *, user_facing: bool = False
) -> ServiceLevelObjectives:
    """Return the thresholds that a higher load can violate.

    Args:
        scenario: The scenario whose thresholds are used.
        user_facing: Whether to leave out the thresholds on utilization, which users do not notice.
    """
    thresholds = [
        threshold
        for threshold in parse_thresholds(scenario)
        if not threshold.relative
        and threshold.kind in ("workload", "resource", "node", "bottleneck", "queue")
        and threshold.metric not in LOAD_INDEPENDENT_METRICS
        and (threshold.op in ("<", "<=")) != (threshold.metric == "headroom")
        and (threshold.kind == "workload" or not user_facing)
    ]
    return ServiceLevelObjectives(tuple(thresholds), scenario.duration)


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
    scenario = scenario.model_copy(update={"load": load})
    return (
        scenario if thresholds == scenario.thresholds else scenario.with_thresholds([*thresholds])
    )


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
