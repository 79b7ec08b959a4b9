"""The steady state of a scenario: its peak load, without faults or operations."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import replace
from statistics import fmean

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.network.model.nodes import build_nodes
from netsim.network.model.placement import choose_placement
from netsim.network.model.problems import ModelProblems
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario


def to_steady_state(scenario: Scenario) -> Scenario:
    """Return a copy of the scenario in which nothing changes over time.

    Workloads run at their peak rate, autoscaled services have as many replicas as their maximum
    and the nodes allow, and there are no faults or operations.
    """
    steady = _to_peak_load(scenario).model_copy(update={"faults": (), "operations": ()})
    for name, service in scenario.services.items():
        if service.autoscale is not None:
            steady = _scale_out(steady, name, service.autoscale.max)
    return steady


def _to_peak_load(scenario: Scenario) -> Scenario:
    load = {}
    for name, workload in scenario.workloads.items():
        update: dict[str, object] = {"start": 0}
        if workload.rate is not None and len(workload.rate.points) > 1:
            update["rate"] = replace(workload.rate, points=((0, workload.rate.peak_per_s),))
        load[name] = workload.model_copy(update=update)
    return scenario.with_workloads(load)


def _scale_out(scenario: Scenario, name: str, max_replicas: int) -> Scenario:
    """Give a service the most replicas that can be placed. Swarm leaves the others pending."""

    def scale(replicas: int) -> Scenario:
        spec = scenario.services[name].model_copy(update={"replicas": replicas, "autoscale": None})
        return scenario.model_copy(update={"services": {**scenario.services, name: spec}})

    def has_pending_tasks(replicas: int) -> bool:
        problems = ModelProblems(variant := scale(replicas))
        choose_placement(variant, build_nodes(variant, problems), problems)
        return bool(problems.problems)

    if not has_pending_tasks(max_replicas):
        return scale(max_replicas)
    current = min(scenario.services[name].replicas, max_replicas)
    more = range(current + 1, max_replicas)
    return scale(current + bisect_left(more, x=True, key=has_pending_tasks))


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
