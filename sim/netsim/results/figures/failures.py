"""Which rows of the failure matrix are distinct, and what their figures cover."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from netsim.core.cause import CauseCode
from netsim.core.grouping import sum_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.network.model.names import parse_task_name
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import (
    LEADER_TARGET,
    FailureImpact,
)
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.phases import Phase, PhaseKind
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.engine_defects import load_engine_defects

# Two crashes are shown as one unless their numbers of failed requests differ by this factor.
MAX_SIMILAR_IMPACT_RATIO = 1.2


def measure_lasting_share(row: FailureImpact, workloads: Mapping[str, WorkloadMetrics]) -> float:
    """Return the share of all requests that keep failing after an event, or 0 if none is known."""
    sent = {name: each.sent for name, each in workloads.items()}
    failing = (harm for harm in row.harms if harm.place.kind == "workload")
    failed = sum(harm.final_error_rate * sent.get(harm.place.name, 0) for harm in failing)
    if not (failed and (row.is_ongoing or row.result == Outcome.UNFINISHED)):
        return 0.0
    return failed / sum(sent.values())


def list_distinct_rows(rows: Sequence[FailureImpact]) -> list[FailureImpact]:
    """Return the simulated node failures and updates, without a redundant leader failure.

    The failure of the Raft leader is left out if it is not clearly worse than the failure of the
    same node as a follower.
    """
    return [
        row
        for row in rows
        if row.target != LEADER_TARGET or not any(_is_redundant_leader_row(row, x) for x in rows)
    ]


def find_shown_row(result: ResultData, index: int) -> FailureImpact:
    """Return the row with an index, or the one that reports show in its place."""
    rows = result.summary.failure_matrix
    row = rows[index]
    if row.target != LEADER_TARGET or index in list_addressed_indexes(result):
        return row
    return next((each for each in rows if _is_redundant_leader_row(row, each)), row)


def list_addressed_indexes(result: ResultData) -> set[int | None]:
    """Return the indexes of the rows that have a recommendation."""
    return {each.failure_matrix_index for each in result.summary.recommendations}


def _is_redundant_leader_row(row: FailureImpact, follower: FailureImpact) -> bool:
    if follower.kind != "node" or follower is row or follower.method != row.method:
        return False
    failed, reference = (each.failed.value or 0 for each in (row, follower))
    is_similar = row.outcome == follower.outcome and failed <= MAX_SIMILAR_IMPACT_RATIO * reference
    return follower.target in row.equivalent and (follower.is_ongoing or is_similar)


def _list_rows_with_known_impact(result: ResultData) -> list[FailureImpact]:
    return [
        x
        for x in list_distinct_rows(result.summary.failure_matrix)
        if x.method != "screened" or x.is_ongoing
        if x.is_tested
    ]


def find_worst_node_failure(result: ResultData) -> FailureImpact | None:
    """Return the simulated node failure that harms clients most, or None if none was simulated."""
    rows = (row for row in _list_rows_with_known_impact(result) if row.kind == "node")
    return max(rows, key=lambda row: row.projected_failures, default=None)


def list_unsimulated_defects(result: ResultData, row: FailureImpact) -> list[str]:
    """Return the codes of the Docker release's defects that can strike when a row's tasks move."""
    if not row.services:
        return []
    found = {finding.code for finding in result.findings}
    return [x.code for x in load_engine_defects() if x.worsens_moves and x.code in found]


def list_senders_on_lost_nodes(result: ResultData) -> list[str]:
    """Return the services and containers that send requests from a node whose loss is simulated."""
    lost = {name for row in result.summary.failure_matrix for name in row.services}
    loads = (each for each in result.setup.loads if each.name in result.summary.load_workloads)
    senders = (parse_task_name(each.source).endpoint for each in loads)
    return sorted(lost.intersection(senders))


def has_worst_crash_as_fault(result: ResultData) -> bool:
    """Return whether a crash in the scenario does about as much harm as the worst node crash."""
    row = find_worst_node_failure(result)
    if row is None or row.outcome != "recovered":
        return False
    failed = (each.failed_requests for each in result.failovers if each.kind == "crash")
    return (row.failed.value or 0) < MAX_SIMILAR_IMPACT_RATIO * max(failed, default=0)


def list_services_that_await_activation(rows: Sequence[FailureImpact]) -> list[str]:
    """Return the services that fail requests in a drain, and can run on no other node."""
    crashes = [row.outcome_cause for row in rows if row.kind == "node" and row.outcome_cause]
    pinned = {cause.where for cause in crashes if cause.code == CauseCode.NO_SUITABLE_NODE}
    stopped = {cause.where for row in rows if row.kind == "drain" for cause in row.causes}
    return sorted(pinned & stopped)


def has_client_figures(row: FailureImpact) -> bool:
    """Return whether a row's errors were counted. An outage that takes the clients has none."""
    is_unobserved = (row.is_ongoing or row.has_few_requests) and not row.failed.value
    return row.is_tested and row.method != "screened" and not is_unobserved


def is_lower_bound(row: FailureImpact) -> bool:
    """Return whether work would go on failing after the runs, or their steps, have ended."""
    is_lasting = row.has_lasting_errors or row.has_lasting_failures
    return is_lasting or row.result == Outcome.UNFINISHED or row.method == "partial"


def has_unobserved_overload(row: FailureImpact) -> bool:
    """Return whether the runs ended before the overload that an event leaves failed requests."""
    is_unobserved = row.is_ongoing and not any(harm.is_ongoing for harm in row.harms)
    if not (is_unobserved and row.screening) or row.screening.services_down:
        return False
    return row.screening.utilization > 1


def sum_phases(phases: Iterable[Phase]) -> dict[PhaseKind, float]:
    """Return the seconds in each kind of phase."""
    return sum_by_key((each.kind, each.end_s - each.start_s) for each in phases)


def find_recovery_time_s(result: ResultData) -> float | None:
    """Return when a result's only run had recovered from its first event, if it did."""
    if not result.failovers:
        return None
    event = result.failovers[0]
    if event.outcome != "recovered" or event.recovered_s.value is None:
        return None
    return event.at_s + event.recovered_s.value


def has_lost_data(result: ResultData) -> bool:
    """Return whether the events of a result's only run have left a data store without its data."""
    if "nodes" not in result.summary.unknowns:
        return any(each.kind == "data" for each in result.thresholds)
    # Assumed nodes fail no check, but the run still shows where the tasks went.
    places = (place for each in result.findings for place in each.list_places())
    risks = (x for x in places if x.code == "local-data" and x.harm is HarmLevel.DATA_LOSS)
    stores = {name for each in risks for name in each.subjects}
    for name in stores & result.network.backends.keys():
        nodes = result.network.backends[name].nodes
        if not set(nodes) <= set(nodes[: result.services[name].replicas]):
            return True
    return False
