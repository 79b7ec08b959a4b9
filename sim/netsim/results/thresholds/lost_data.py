"""The default check that the events of a run leave each data store with its data.

Requests succeed again once an empty database has started, so no other check would notice.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from netsim.core.cause import CauseCode
from netsim.core.messages import message
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict
from netsim.scenario.safety import has_no_volume, list_stores_with_local_data


def judge_data(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a failure for each data store that starts without its data, or has two writers."""
    scenario = metrics.model.scenario
    if not scenario.has_task_changes:
        return
    causes = (each.cause for record in metrics.records for each in record.outcomes if each.cause)
    for name, cause in {x.where: x for x in causes if x.code == CauseCode.DATA_LOST}.items():
        yield build_condition_verdict(
            "data",
            f"replica_sets.{name}.data",
            message("implicit.keeps_data", service=name),
            cause.message,
            place=Place("service", scenario.replica_sets[name].members[0]),
        )
    stores = list_stores_with_local_data(scenario)
    outcomes = (each for record in metrics.records for each in record.outcomes)
    two_copies = {x.two_copies.where: x.two_copies.message for x in outcomes if x.two_copies}
    for name in scenario.services:
        reason = two_copies.get(name)
        if reason is None and name in stores and _has_left_data(metrics, name):
            reason = message("implicit.loses_data", service=name, overlaps=False)
        if reason:
            yield build_condition_verdict(
                "data",
                f"services.{name}.data",
                message("implicit.keeps_data", service=name),
                reason,
                place=Place("service", name),
            )


def _has_left_data(metrics: RunMetrics, service: str) -> bool:
    has_none = has_no_volume(metrics.model.scenario, service)
    return (has_none and _has_replaced_task(metrics, service)) or _has_moved(metrics, service)


def _has_replaced_task(metrics: RunMetrics, service: str) -> bool:
    """Return whether one task has stopped serving in a run, and another has been created."""
    initial = len(metrics.model.services[service])
    for record in metrics.records:
        counts = [count for _, count in record.serving_tasks.get(service, ())]
        steps = [after - before for before, after in pairwise(counts)]
        # A task that was only frozen serves again by itself.
        if steps and min(steps) < 0 < max(steps) and len(record.endpoints[service].tasks) > initial:
            return True
    return False


def _has_moved(metrics: RunMetrics, service: str) -> bool:
    """Return whether a run has replaced a task on a node that had none."""
    before = metrics.model.placement[service]
    finals = (record.final_services.get(service) for record in metrics.records)
    return any(
        set(each.nodes) - set(before) and set(before) - set(each.nodes) for each in finals if each
    )
