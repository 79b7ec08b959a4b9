"""Divides the unserved requests of a period among the causes that were recorded for them."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.cause import Cause, CauseCode, has_trait
from netsim.core.criteria import MIN_SIGNIFICANT_Z_SCORE
from netsim.core.grouping import group_by_key, sum_by_key
from netsim.core.messages import Message, message
from netsim.results.impact.history import History
from netsim.results.records.failures import (
    FailedRequests,
    Mechanism,
)
from netsim.results.records.run_record import RunRecord

#: The text of a cause mentions a second mechanism, or a queue, from this share of its requests.
MIN_MENTIONED_SHARE = 0.25

#: A node whose CPUs cost less than this share of the busiest node's failures is not named.
MIN_SHARE_OF_BUSY_NODE = 0.2


class Loss(NamedTuple):
    """The requests that one recorded failure left unserved: in total, and by outage bucket."""

    failure: FailedRequests
    total: float
    by_bucket: Float64Array
    bucket_ps: int

    def weigh(self, weights: Float64Array | float) -> Loss:
        """Return the loss multiplied by a weight, or by one for each bucket."""
        by_bucket = self.by_bucket * weights
        return self._replace(total=round(float(by_bucket.sum()), 6), by_bucket=by_bucket)


def list_losses(
    record: RunRecord,
    workload: str,
    since_ps: int = 0,
    until_ps: int | None = None,
    usual_ps: int = 0,
) -> list[Loss]:
    """Return why the requests of a workload that started in a period were not served.

    The error rate of each kind of cause before `usual_ps` is subtracted, unless the cause leads to
    an event. What a blocked user did not send counts toward the cause that blocked the user.
    """
    stats = record.workloads[workload]
    started, failed = stats.started_and_failed_by_outage_bucket.T
    if not failed.any() and not stats.stalls_by_outage_bucket.any():
        return []
    bucket_ps, latency_ps, demand, unserved = History.from_record(stats)
    all_hung, all_stalls, all_late = stats.stalls_by_outage_bucket.T
    if latency_ps is None and len(stats.unserved_ages_ps):  # All requests hang or fail.
        unserved = unserved + all_hung
    period = slice(max(0, since_ps) // bucket_ps, until_ps and max(0, until_ps) // bucket_ps)
    before = slice(usual_ps // bucket_ps)
    unsent = demand - started
    hung_fraction = (unserved - failed - unsent) / np.maximum(1, all_hung + all_late)
    unsent_per_user = unsent / np.maximum(1, (all_hung + all_stalls).cumsum())
    losses = []
    rest = unserved.copy()
    usual = defaultdict[CauseCode, float](float)
    demand_ratio = demand[period].sum() / max(1.0, demand[before].sum())
    unknown = Cause(
        code=CauseCode.UNEXPLAINED, where=workload, message=message("impact.unexplained")
    )
    recorded = (each for each in record.failures if each.workload == workload and each.counts)
    for failure in (*recorded, FailedRequests(workload, unknown, None, {}, ())):
        lost = rest
        if failure.counts:
            counts = np.zeros((max(len(demand), max(failure.counts) + 1), 4))
            counts[list(failure.counts)] = list(failure.counts.values())
            errors, hung, stalls, late = counts[: len(demand)].T
            lost = errors + (hung + late) * hung_fraction
            lost += (hung + stalls).cumsum() * unsent_per_user
            rest -= lost
        if not failure.events:
            usual[failure.cause.code] += lost[before].sum() * demand_ratio
        if (total := round(float(lost[period].sum()), 6)) > 0:
            by_bucket = np.zeros(len(lost))
            by_bucket[period] = lost[period].round(6)
            losses.append(Loss(failure, total, by_bucket, bucket_ps))
    totals = sum_by_key((each.failure.cause.code, each.total) for each in losses)
    kept = {code: _find_excess_share(x, usual[code], demand_ratio) for code, x in totals.items()}
    weighed = (each.weigh(kept[each.failure.cause.code]) for each in losses)
    return [each for each in weighed if each.total > 0]


def _find_excess_share(total: float, usual: float, demand_ratio: float) -> float:
    """Return the share of a count beyond the usual one, or 0 if chance explains the difference.

    `usual` is a Poisson count that was multiplied by `demand_ratio`, and so is its deviation.
    """
    deviation = math.sqrt(max(0.0, usual) * (1 + demand_ratio))
    return 1 - usual / total if total - usual > MIN_SIGNIFICANT_Z_SCORE * deviation else 0.0


def list_warmup_losses(record: RunRecord, workload: str) -> list[Loss]:
    """Return the requests of the warm-up that failed after an event, in the first bucket."""
    stats = record.workloads[workload]
    losses = []
    for each in record.failures:
        if each.workload == workload and each.from_warmup:
            by_bucket = np.zeros(len(stats.started_and_failed_by_outage_bucket))
            by_bucket[0] = each.from_warmup
            losses.append(Loss(each, each.from_warmup, by_bucket, stats.outage_bucket_duration_ps))
    return losses


def _list_other_nodes(first: list[Loss], others: Iterable[list[Loss]]) -> list[str]:
    """Return the further nodes that a cause names. Any node has all CPUs busy now and then."""
    is_cpu = first[0].failure.cause.code == CauseCode.CPU
    least = MIN_SHARE_OF_BUSY_NODE * _sum(first) if is_cpu else 0.0
    return [group[0].failure.cause.where for group in others if _sum(group) >= least]


def rank_causes(
    losses: Iterable[Loss], zone_by_node: Mapping[str, str] = {}
) -> dict[Cause, list[Loss]]:
    """Group losses by code and location into causes with shares. The largest come first.

    Causes that differ only by node are merged. Their location is the node with the most losses.
    If all of these nodes went down with one zone (`zone_by_node`), the text names the zone.
    """
    ordered = sorted(losses, key=lambda each: -each.total)
    groups = group_by_key(((x.failure.cause.code, x.failure.cause.where), x) for x in ordered)
    alike = group_by_key(
        (_identify_apart_from_node(group[0].failure), group)
        for group in sorted(groups.values(), key=_sum, reverse=True)
    )
    total = _sum(ordered)
    causes = {}
    for first, *others in alike.values():
        text = _describe(first)
        merged = [*first, *chain.from_iterable(others)]
        zone, *rest = {zone_by_node.get(each.failure.cause.where) for each in merged}
        if zone and not rest and first[0].failure.cause.code == CauseCode.UNDETECTED_NODE:
            text = _describe([_move_to_zone(each, zone) for each in merged])
        elif others and first[0].failure.cause.link:
            text = message("impact.other_links", cause=text, count=len(others))
        elif nodes := _list_other_nodes(first, others):
            text = message("impact.other_nodes", cause=text, nodes=nodes)
        update = {"share": _sum(merged) / total, "message": text}
        causes[first[0].failure.cause.model_copy(update=update)] = merged
    return dict(sorted(causes.items(), key=lambda item: -_sum(item[1])))


def _move_to_zone(loss: Loss, zone: str) -> Loss:
    cause = loss.failure.cause
    text = cause.message.model_copy(update={"params": {**cause.message.params, "node": zone}})
    failure = loss.failure._replace(cause=cause.model_copy(update={"message": text}))
    return loss._replace(failure=failure)


def _identify_apart_from_node(failure: FailedRequests) -> tuple[CauseCode, Mechanism | str | None]:
    code = failure.cause.code
    if code == CauseCode.UNDETECTED_NODE:  # Chance decides which balancer loses more.
        return code, None
    if failure.is_at_node:
        return code, failure.mechanism
    return code, failure.cause.where


def measure_causes(records: Sequence[RunRecord]) -> list[Cause]:
    """Return the causes of all unserved requests of some runs, largest share first."""
    return list(
        rank_causes(x for run in records for name in run.workloads for x in list_losses(run, name))
    )


def find_cause_of_waiting(
    record: RunRecord, workload: str, at_ps: int, count: float
) -> Cause | None:
    """Return what held up most of the `count` requests that a workload had open at that time.

    The result is None if most of them were queued behind other requests.
    """
    bucket = at_ps // record.workloads[workload].outage_bucket_duration_ps
    stalled: Counter[Cause | None] = Counter()
    for failure in record.failures:
        if failure.workload != workload:
            continue
        code = failure.cause.code
        is_busy = has_trait(code, "queue", "symptom", "overload") or code == CauseCode.IMBALANCE
        is_queued = failure.is_backlog or is_busy or code == CauseCode.UNEXPLAINED
        cause = None if is_queued else failure.cause
        earlier = (counts for each, counts in failure.counts.items() if each < bucket)
        stalled[cause] += sum(hung + stalls for _, hung, stalls, _ in earlier)
    if not stalled or stalled.total() < count / 2:  # Only those that waited long have a cause.
        return None
    return max(stalled, key=stalled.__getitem__)


def _sum(losses: Iterable[Loss]) -> float:
    return sum(each.total for each in losses)


def _describe(losses: Sequence[Loss]) -> Message:
    limit = MIN_MENTIONED_SHARE * _sum(losses)
    by_mechanism = group_by_key((each.failure.mechanism, each) for each in losses)
    first, *others = sorted(by_mechanism.values(), key=_sum, reverse=True)
    text = first[0].failure.cause.message
    if others and _sum(others[0]) >= limit and others[0][0].failure.cause.message != text:
        return message("impact.both", first=text, second=others[0][0].failure.cause.message)
    optional = [each for each in losses if each.failure.is_optional]
    if _sum(optional) >= limit:
        return message("impact.optional_call", cause=text, queue=optional[0].failure.queue)
    is_backlog = _sum(each for each in losses if each.failure.is_backlog) >= limit
    abandoned = [each for each in losses if each.failure.abandoned_at]
    if _sum(abandoned) >= limit:
        service = abandoned[0].failure.abandoned_at
        return message("impact.abandoned_work", cause=text, service=service, is_backlog=is_backlog)
    if is_backlog:
        return message("impact.left_backlog", cause=text)
    queued = [each for each in losses if each.failure.queue]
    # A shortage of CPU time always fills the workers, and a refined cause is long enough.
    if _sum(queued) >= limit and has_trait(losses[0].failure.cause.code, "holds_workers"):
        return message("impact.tied_up", cause=text, queue=queued[0].failure.queue)
    return text
