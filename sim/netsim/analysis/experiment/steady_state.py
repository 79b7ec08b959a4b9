"""The steady state of a scenario: its peak load, without faults or operations."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from statistics import fmean

from netsim.analysis.experiment.autoscaling import settle_autoscalers
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario


def to_steady_state(scenario: Scenario, *, may_grow: bool = False) -> Scenario:
    """Return a copy of the scenario in which nothing changes over time.

    Workloads run at their peak rate, autoscalers have settled, and there are no faults or
    operations. A search that raises the load sets `may_grow`; see `settle_autoscalers`.
    """
    steady = _to_peak_load(scenario).model_copy(update={"faults": (), "operations": ()})
    return settle_autoscalers(steady, may_grow=may_grow)


def _to_peak_load(scenario: Scenario) -> Scenario:
    load = {}
    for name, workload in scenario.workloads.items():
        update: dict[str, object] = {"start": 0}
        if workload.rate is not None and len(workload.rate.points) > 1:
            update["rate"] = replace(workload.rate, points=((0, workload.rate.peak_per_s),))
        load[name] = workload.model_copy(update=update)
    return scenario.with_workloads(load)


def list_non_bulk_transfer_workloads(scenario: Scenario) -> list[str]:
    """Return the names of the workloads that send requests or datagrams, not bulk transfers."""
    return [name for name, workload in scenario.load.items() if workload.bulk is None]


def list_workloads_counted_in_total_rps(scenario: Scenario) -> list[str]:
    """Return the names of the workloads whose request rates add up to the reported load.

    These are the workloads from outside the swarm or, if there are none, all request workloads.
    """
    names = list_non_bulk_transfer_workloads(scenario)
    return [name for name in names if scenario.load[name].from_ == OUTSIDE_ENDPOINT] or names


def get_peak_rates(scenario: Scenario) -> dict[str, float]:
    """Return the highest configured rate in req/s of each workload that has one."""
    return {
        name: workload.rate.peak_per_s
        for name, workload in scenario.load.items()
        if workload.rate is not None
    }


def count_requests(record: RunRecord) -> int:
    """Return the number of requests that all workloads started in one run."""
    return sum(
        int(workload.outcome_counts_by_start_slice.sum()) for workload in record.workloads.values()
    )


def measure_rps(record: RunRecord, workload: str) -> float:
    """Return the requests per second that a workload started in one run."""
    return float(record.workloads[workload].outcome_counts_by_start_slice.sum()) / (
        record.duration_ps / PS_PER_S
    )


def compute_load_rps(scenario: Scenario, records: Sequence[RunRecord]) -> float:
    """Return the total load of a scenario in requests per second.

    A workload with a configured rate contributes its peak rate. A workload with a fixed number of
    users contributes the rate that was measured in `records`.
    """
    peaks = get_peak_rates(scenario)
    return sum(
        peaks[name] if name in peaks else fmean(measure_rps(record, name) for record in records)
        for name in list_workloads_counted_in_total_rps(scenario)
    )


def has_only_users_without_think_time(scenario: Scenario) -> bool:
    """Return whether every request workload consists of users who never pause between requests.

    Such users send as fast as the system responds, so there is no request rate to increase.
    """
    loads = (scenario.load[name] for name in list_non_bulk_transfer_workloads(scenario))
    return all(load.users is not None and not load.think_time.mean for load in loads)


def has_constant_load(scenario: Scenario) -> bool:
    """Return whether all workloads start with the run and keep their rate."""
    return _to_peak_load(scenario).load == scenario.load
