"""The default checks on the accounts of a run: work must neither pile up nor fail unseen."""

from __future__ import annotations

import math
from collections.abc import Sequence
from statistics import median

import numpy as np

from netsim.core.criteria import MAX_ERROR_RATE, SATURATED_UTILIZATION
from netsim.core.messages import message
from netsim.core.stats.intervals import estimate_mean
from netsim.results.metrics.backlog import measure_backlog_growth
from netsim.results.metrics.periods import Period
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.accounts import Account
from netsim.results.records.latency import compute_mean_latency_ps
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
    compute_margin,
    judge_default_error_rate,
    keep_worst,
)
from netsim.scenario.call_graph import list_queue_consumers
from netsim.scenario.time_scales import estimate_handling_ps, estimate_transfer_ps


def judge_backlog(place: Place, metrics: RunMetrics) -> list[ThresholdResult]:
    """Check that no backlog grows at a place. There is no verdict if nothing was observed."""
    accounts = metrics.list_accounts(place)
    if not accounts:
        return []
    verdicts = []
    for period in metrics.no_fault_periods:
        growth = measure_backlog_growth(accounts, period, _estimate_usual_time_ps(place, metrics))
        is_final = growth.is_certain and period.is_settled
        reason = message(
            "implicit.piles_up",
            kind=place.kind,
            name=place.name,
            caller=place.caller,
            growth=min(1.0, growth.fraction),
            is_final=is_final,
        )
        verdicts.append(
            build_condition_verdict(
                "backlog",
                f"{place.path}.sustained",
                message(
                    "implicit.sustained", kind=place.kind, name=place.name, caller=place.caller
                ),
                reason if growth.fraction > growth.limit else None,
                "fail" if is_final else "inconclusive",
                margin=compute_margin(growth.fraction, "<", growth.limit),
                place=place,
            )
        )
    return keep_worst(verdicts)


def judge_no_fault_errors(place: Place, metrics: RunMetrics) -> list[ThresholdResult]:
    """Check the error rate at a place before the first event and after the last recovery."""
    scenario = metrics.model.scenario
    verdicts = []
    for period in metrics.no_fault_periods:
        rates = [_measure_error_rate(each, period) for each in metrics.list_accounts(place)]
        rate = estimate_mean(rates)
        if rate.value is not None and period.is_settled:
            is_burst = period.until_ps < scenario.duration and is_error_burst(rates)
            verdicts.append(
                judge_default_error_rate(
                    place, rate, scenario, len(metrics.records), is_burst=is_burst
                )
            )
    return keep_worst(verdicts)


def is_error_burst(rates: Sequence[float | None]) -> bool:
    """Return whether most runs meet the error limit. In a short time, one burst rules the mean."""
    return median(each or 0 for each in rates) < MAX_ERROR_RATE


def _measure_error_rate(account: Account, period: Period) -> float | None:
    """Return the failed fraction of the work that ended in the second half of a period.

    In the first half, a bounded queue may still be filling, or a past fault may cause timeouts.
    """
    is_inside = (2 * account.times_ps >= period.since_ps + period.until_ps) & (
        account.times_ps <= period.until_ps
    )
    completed, failed = (np.diff(n[is_inside]).sum() for n in (account.completed, account.failed))
    return float(failed / (completed + failed)) if completed + failed else None


def _estimate_usual_time_ps(place: Place, metrics: RunMetrics) -> float:
    """Return how long work may take at a place before it counts as backlog."""
    scenario = metrics.model.scenario
    first_ps = 0.0
    transfer_ps = 0.0
    if place.kind == "service":  # Work that has a worker can only be held up by another place.
        return math.inf
    names = list_queue_consumers(scenario, place.name) if place.kind == "queue" else [place.name]
    graph = metrics.model.graph
    if place.caller:
        calls = (x for x in graph.calls_by_caller[place.caller] if x.callee_label == place.name)
        names = [member.name for call in calls for member in call.serving]
    if place.kind == "workload":
        load = scenario.load[place.name]
        transfer_ps = estimate_transfer_ps(scenario, place.name)
        names = [member.name for member in graph.workloads[place.name].serving]
        # The first requests also show the time in the network, and in calls that time out. Under
        # saturation they have already queued.
        if (metrics.bottleneck.utilization.value or 0) < SATURATED_UTILIZATION:
            runs = (record.workloads[place.name] for record in metrics.records)
            first_ps = max(
                compute_mean_latency_ps(run, 0, load.start // run.slice_ps + 1) or 0 for run in runs
            )
    handling_ps = max((estimate_handling_ps(scenario, name, 1) for name in names), default=0.0)
    return max(first_ps, handling_ps + transfer_ps)
