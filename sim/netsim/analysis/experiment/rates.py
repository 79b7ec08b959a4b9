"""The request rates of a scenario and of its runs."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import fmean

from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RunRecord
from netsim.scenario.load_factor import list_counted_workloads, list_request_workloads
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.root import Scenario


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
        for name in list_counted_workloads(scenario)
    )


def has_only_users_without_think_time(scenario: Scenario) -> bool:
    """Return whether every request workload consists of users who never pause between requests.

    Such users send as fast as the system responds, so there is no request rate to increase.
    """
    loads = (scenario.load[name] for name in list_request_workloads(scenario))
    return all(load.users is not None and not load.think_time.mean for load in loads)
