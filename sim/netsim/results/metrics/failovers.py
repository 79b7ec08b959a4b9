"""Aggregates the recovery milestones and the client impact of each fault over all runs.

An event is a fault or an operation. `RunRecord.failovers` has one entry for each, in time order.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from statistics import fmean
from typing import Any

import numpy as np

from netsim.core.cause import Cause
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.causes import rank_causes
from netsim.results.impact.history import History
from netsim.results.impact.meters import measure_harms
from netsim.results.impact.outcome import (
    ClientImpact,
    downgrade_for_limit,
    find_end_by_timers_s,
    measure_client_impact,
    merge_recovery_outcomes,
    summarize_interruptions,
)
from netsim.results.impact.recovery import get_fault_and_next_fault_times_ps, list_recoveries
from netsim.results.metrics.failure_period import measure_failure_period
from netsim.results.metrics.phases import find_longest_phase, find_typical_run, measure_phases
from netsim.results.records.run_record import (
    FAILOVER_MILESTONES,
    RecordedEvent,
    RunRecord,
    get_milestone_s,
)
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.causes import ErrorsByCause, EventCauses, PlaceHarm
from netsim.results.schema.failovers import FailoverMetrics, JointFailures
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.results.schema.resources import Bottleneck

#: The maximum number of nodes in `FailoverMetrics.removed_by_node_s`.
MAX_NODES_WITH_LISTED_REMOVAL_TIME = 100
MAX_STEPS_OF_ERRORS_BY_CAUSE = 100


def compute_failover_metrics(
    records: Sequence[RunRecord], exhausted: Bottleneck | None = None
) -> list[FailoverMetrics]:
    """Compute the recovery times and the impact on clients of each fault and operator command.

    Faults at random times differ between runs. The events are those of the first run, and another
    run contributes a sample only if it has the same event at the same position.

    Args:
        records: Complete runs of one scenario.
        exhausted: A table or range of ports that is too small for the nodes left at the end. It
            counts against the last event that has taken one of the others.

    Returns:
        The metrics in time order.
    """
    last_loss = _find_last_loss_of_nodes(records[0])
    return [
        _compute_metrics_of_one_failover(records, index, exhausted if index == last_loss else None)
        for index in range(len(records[0].failovers))
    ]


def _find_last_loss_of_nodes(record: RunRecord) -> int | None:
    """Return the index of the last event at a node that is down at the end."""
    down = set(record.down_nodes)
    indexes = (i for i, event in enumerate(record.failovers) if down.intersection(event["nodes"]))
    return max(indexes, default=None)


def _compute_metrics_of_one_failover(
    records: Sequence[RunRecord], index: int, exhausted: Bottleneck | None
) -> FailoverMetrics:
    first = records[0].failovers[index]
    runs = [
        record
        for record in records
        if index < len(record.failovers)
        and all(record.failovers[index][key] == first[key] for key in ("fault", "at_s"))
    ]
    impacts = [measure_client_impact(run, index) for run in runs]
    if exhausted:
        impacts = [downgrade_for_limit(impact, exhausted) for impact in impacts]
    return summarize_event(runs, index, impacts)


def summarize_event(
    runs: Sequence[RunRecord], index: int, impacts: Sequence[ClientImpact], target: str = ""
) -> FailoverMetrics:
    """Combine the impact that the event at `index` had in each of some runs.

    `target` replaces the recorded one, which for a zone of the failure matrix is a list of nodes.
    """
    first = runs[0].failovers[index]
    failed = fmean(each.failed for each in impacts)
    milestones: dict[str, Any] = {
        name: SampledEstimate.from_samples(
            [
                _get_recovery_step_time_s(run.failovers[index], impact, name)
                for run, impact in zip(runs, impacts, strict=True)
            ]
        )
        for name in (*FAILOVER_MILESTONES, "outage_s")
        if name in first or name not in ("takeover_s", "promoted_s")  # These two are optional.
    }
    failed_requests = sum(impact.failed_requests for impact in impacts) / len(runs)
    outcome, cause = merge_recovery_outcomes([impact.outcome for impact in impacts])
    budgets = (_measure_error_budget(run, index, x) for run, x in zip(runs, impacts, strict=True))
    failures, budgets_min = zip(*budgets, strict=True)
    phases = [measure_phases(run, index, each) for run, each in zip(runs, impacts, strict=True)]
    target = target or first["target"]
    views = runs[0].removed_by_node_s
    return FailoverMetrics(
        fault=first["fault"],
        kind=first["kind"],
        target=target,
        detail=first["detail"],
        nodes=first["nodes"],
        services=first["services"],
        at_s=first["at_s"],
        **milestones,
        outcome=outcome.state if outcome else None,
        ends_within_s=find_end_by_timers_s(impacts),
        rolled_back=any(impact.outcome.is_rolled_back for impact in impacts),
        superseded=any(is_superseded(run, index) for run in runs),
        # A cause that cost neither the recovery nor a request is not worth reporting.
        **dict(
            _explain(
                runs,
                index,
                impacts,
                None if outcome is Outcome.RECOVERS and not failed else cause,
                target,
            )
        ),
        failed_requests=failed_requests,
        failure_period=measure_failure_period(runs, index, impacts),
        joint_failures=_count_joint_failures(runs, impacts),
        harms=tuple(_summarize_harms(impacts)),
        **summarize_interruptions(impacts),
        phases=phases[find_typical_run(impacts)],
        longest_phase=find_longest_phase(phases),
        total_failures=sum(failures),
        error_budget_min=SampledEstimate.from_samples(budgets_min),
        removed_by_node_s=_downsample_per_node_removal_times(views[index])
        if index < len(views)
        else {},
    )


def _count_joint_failures(
    runs: Sequence[RunRecord], impacts: Sequence[ClientImpact]
) -> tuple[JointFailures, ...]:
    """Return how many of an event's failed requests also needed each other event, most first."""
    totals: dict[tuple[str, float], float] = defaultdict(float)
    for run, impact in zip(runs, impacts, strict=True):
        for loss in (x for harm in impact.harms.values() for x in harm.losses):
            for index in loss.failure.events[1:]:
                other = run.failovers[index]
                totals[other["fault"], other["at_s"]] += loss.total / len(runs)
    return tuple(
        JointFailures(fault=fault, at_s=at_s, failed_requests=total)
        for (fault, at_s), total in sorted(totals.items(), key=lambda item: -item[1])
    )


def _summarize_harms(impacts: Sequence[ClientImpact]) -> Iterator[PlaceHarm]:
    for place, harms in group_by_key(x for run in impacts for x in run.harms.items()).items():
        if any(each.failed or each.outage_s or each.delay_s for each in harms):
            ongoing = [each for each in harms if each.is_ongoing]
            rates = [each.final_error_rate or 0.0 for each in ongoing]
            per_s = sum(rate * each.rate_per_s for rate, each in zip(rates, ongoing, strict=True))
            yield PlaceHarm(
                place=place,
                failed=fmean(each.failed for each in harms),
                outage_s=fmean(each.outage_s for each in harms),
                delay_s=max(each.delay_s for each in harms),
                is_ongoing=bool(ongoing),
                final_error_rate=fmean(rates or [0.0]),
                failing_per_s=per_s / len(harms),
            )


def _explain(
    runs: Sequence[RunRecord],
    index: int,
    impacts: Sequence[ClientImpact],
    outcome_cause: Cause | None,
    target: str,
) -> EventCauses:
    """Return the causes of the requests that failed because of the event at `index`."""
    zone_nodes = runs[0].failovers[index]["nodes"] if "=" in target else ()
    all_losses = (x for run in impacts for harm in run.harms.values() for x in harm.losses)
    ranked = rank_causes(all_losses, dict.fromkeys(zone_nodes, target))
    if not ranked:
        return EventCauses.without_failures(outcome_cause, outcome_cause)
    at_ps, next_ps = get_fault_and_next_fault_times_ps(runs[0], index)
    if any(harm.own_history for run in impacts for harm in run.harms.values()):
        next_ps = None  # Its failures can go on after the next event.
    end_ps = next_ps or max(run.duration_ps for run in runs)
    bucket_ps = max(each.bucket_ps for losses in ranked.values() for each in losses)
    # A request that the event cut off counts where it started, unless that is just before it.
    first_ps = at_ps - max(0, at_ps - _find_first_failure_ps(impacts)) // PS_PER_S * PS_PER_S
    step_ps = bucket_ps * (1 + (end_ps - first_ps) // (bucket_ps * MAX_STEPS_OF_ERRORS_BY_CAUSE))
    series = np.zeros((len(ranked), max(1, -((first_ps - end_ps) // step_ps))))
    for row, losses in zip(series, ranked.values(), strict=True):
        for each in losses:
            starts_ps = each.bucket_ps * np.arange(len(each.by_bucket))
            steps = np.clip((starts_ps - first_ps) // step_ps, 0, len(row) - 1)
            row += np.bincount(steps, each.by_bucket, len(row)) * PS_PER_S / step_ps / len(runs)
    cause = next(iter(ranked))
    samples = (x for each in ranked[cause] for x in each.failure.samples)
    middle_s = (at_ps + end_ps) / 2 / PS_PER_S
    return EventCauses(
        cause=cause,
        causes=tuple(ranked),
        outcome_cause=outcome_cause,
        errors_by_cause=ErrorsByCause(
            start_s=(first_ps - at_ps) / PS_PER_S,
            step_s=step_ps / PS_PER_S,
            failed_per_s=tuple(map(tuple, series.tolist())),
        ),
        # The first one that started in the period, or else the nearest.
        sample_request=min(
            samples,
            key=lambda x: max(abs(x.at_s - middle_s), middle_s - at_ps / PS_PER_S),
            default=None,
        ),
    )


def _find_first_failure_ps(impacts: Sequence[ClientImpact]) -> int:
    """Return when the first request started that an event failed. It must have failed one."""
    losses = (x for run in impacts for harm in run.harms.values() for x in harm.losses)
    return min(int((each.by_bucket > 0).argmax()) * each.bucket_ps for each in losses)


def _downsample_per_node_removal_times(time_by_node_s: Mapping[str, float]) -> dict[str, float]:
    """Keep the times of at most `MAX_NODES_WITH_LISTED_REMOVAL_TIME` nodes.

    The nodes that are kept are evenly spaced in the mapping, and include the first and the last.
    """
    entries = list(time_by_node_s.items())
    step = max(1.0, (len(entries) - 1) / (MAX_NODES_WITH_LISTED_REMOVAL_TIME - 1))
    return dict(
        entries[round(n * step)]
        for n in range(min(len(entries), MAX_NODES_WITH_LISTED_REMOVAL_TIME))
    )


def _measure_error_budget(
    record: RunRecord, index: int, impact: ClientImpact
) -> tuple[int, float | None]:
    """Return the failed requests and the error budget that was used after the event at `index`.

    Requests count if they started before the next event. The error budget has the event's own
    failures if they are known. It weights time by the error rate: a minute in which half of the
    requests fail counts as half a minute. It is None if the scenario has no load.
    """
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    end_ps = record.duration_ps if next_ps is None else next_ps
    budgets_min = []
    failures = 0
    for name, workload in record.workloads.items():
        bucket_ps, _, demand, unserved = History.from_record(workload)
        period = slice(start_ps // bucket_ps, -(-end_ps // bucket_ps))
        failures += int(workload.started_and_failed_by_outage_bucket[period, 1].sum())
        harm = impact.harms.get(Place("workload", name))
        if harm and harm.own_history:
            unserved = harm.own_history.unserved
            period = slice(None)
        rates = unserved[period] / np.where(demand[period] > 0, demand[period], 1)
        budgets_min.append(bucket_ps * float(rates.sum()) / (60 * PS_PER_S))
    return failures, max(budgets_min, default=None)


def collect_longest_recovery_step_times_s(
    records: Sequence[RunRecord], milestone: str
) -> list[float | None]:
    """Return, for each run, the longest time from a fault or operation to a recovery step.

    `milestone` names the step, such as `node_down_s`. Faults that never lead to this step in any
    run are ignored. The value for a run is None if one of the remaining faults did not reach the
    step.
    """
    relevant_faults = {
        event["fault"]
        for record in records
        for event in record.failovers
        if event.get(milestone) is not None or milestone == "outage_s"
    }
    worst_s = []
    for record in records:
        times_s = [
            _measure_whole_outage_s(record, index)
            if milestone == "outage_s"
            else _get_recovery_step_time_s(event, measure_client_impact(record, index), milestone)
            for index, event in enumerate(record.failovers)
            if event["fault"] in relevant_faults
        ]
        reached_s = [time_s for time_s in times_s if time_s is not None]
        worst_s.append(max(reached_s, default=None) if reached_s == times_s else None)
    return worst_s


def _measure_whole_outage_s(record: RunRecord, index: int) -> float | None:
    """Return the outage that an event caused, with the rest of one that outlasts the next event."""
    start_ps, next_ps = get_fault_and_next_fault_times_ps(record, index)
    until_ps = record.duration_ps if next_ps is None else next_ps
    harms = measure_harms(record, index) if len(record.failovers) > 1 else {}
    totals_s = []
    for client in list_recoveries(record):
        harm = harms.get(client.place)
        if harm and harm.own_history:
            totals_s.append(harm.outage_s)
            continue
        outages = client.list_outages_ps(start_ps, record.duration_ps)
        totals_s.append(sum(end - begin for begin, end in outages if begin < until_ps) / PS_PER_S)
    return max(totals_s, default=None)


def is_superseded(record: RunRecord, index: int) -> bool:
    """Return whether a later command of the same kind replaced an unfinished update or scaling."""
    event = record.failovers[index]
    kinds = ("scale",) if event["kind"] == "scale" else ("update", "rollback")
    done_at_s = event["at_s"] + (get_milestone_s(event, "replaced_s") or math.inf)
    return event["kind"] in kinds and any(
        later["kind"] in kinds and later["target"] == event["target"] and later["at_s"] < done_at_s
        for later in record.failovers[index + 1 :]
    )


def _get_recovery_step_time_s(
    event: RecordedEvent, impact: ClientImpact, name: str
) -> float | None:
    """Return the seconds from a fault to the recovery step `name`, or the outage's length.

    `outage_s` and `recovered_s` depend on what clients saw, so they come from `impact`. All other
    times come from the control plane's record, `event`.
    """
    if name == "outage_s":
        return impact.outage_s
    time_s = impact.recovered_s if name == "recovered_s" else get_milestone_s(event, name)
    return None if time_s is None else float(time_s)
