"""Tests whether a run with a part of the load, or of the steps, shows what all of it would.

A row is in doubt if:

- the full load brings one of the `bounds` near saturation, or a busy task loses its peers;
- failures that are not `proportional` to the load would matter if they were;
- it does not recover, and no calculation makes that certain;
- 1,000 sessions a second reconnect; or
- the state that it leaves may miss a threshold, which its run has not judged.
"""

from __future__ import annotations

import math
from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple
from weakref import WeakKeyDictionary

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.bounds import BOUNDS, Fill, Usage
from netsim.analysis.failures.screening import NEARLY_FULL
from netsim.analysis.failures.series import CaseSeries
from netsim.core.grouping import sum_by_key
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.network.model.names import find_owner
from netsim.results.impact.outcome import is_missed
from netsim.results.impact.sessions import MIN_RECONNECT_STORM_PER_S
from netsim.results.schema.failure_matrix import are_losses_similar

#: From this utilization on, queues can decide how an event ends. A swarm with retries has collapsed
#: at a calculated 68%.
NEAR_SATURATION = 0.65
#: An event that leaves a busy resource more of its spare capacity changes nothing there.
MIN_SPARE_FRACTION = 0.9
#: The requests at one task vary by chance, as a Poisson count does, by this many deviations.
PEAK_Z_SCORE = 1
_BUSIEST_TASKS = WeakKeyDictionary[Evidence, dict[str, float]]()


class Doubt(NamedTuple):
    """A reason to repeat a row at the full load.

    Attributes:
        subject: Equal for the rows of one kind that are in doubt for the same resource or cause.
        level: How far the event goes, such as the utilization of that resource.
        is_overload: Whether the full load may overload the swarm.
        needs_all_steps: Whether no sample of the steps can settle it.
    """

    subject: Hashable
    level: float
    is_overload: bool = True
    needs_all_steps: bool = False


def list_doubts(series: CaseSeries) -> list[Doubt]:
    """Return why the first run of a case may not stand for the full load."""
    run = series.figure_runs[0]
    doubts: list[Doubt] = []
    if run.load_share < 1 or run.case.left_out:
        usage = Usage(run, series.peak.pilot, series.screener, series.prediction)
        fills = (fill for bound in BOUNDS.values() for fill in bound.iter_fills(usage))
        doubts += (Doubt(x.subject, x.during) for x in fills if _comes_near_saturation(x))
        doubts += _iter_reconnections(series, run)
    if run.load_share < 1:
        doubts += _iter_busy_tasks(series)
        doubts += _iter_unscaled_failures(series, run)
        doubts += _iter_remaining_failures(series, run)
        doubts += _iter_close_thresholds(series)
    kind = series.case.description.kind
    return [each._replace(subject=(kind, each.subject)) for each in doubts]


def _comes_near_saturation(fill: Fill) -> bool:
    peak = fill.during + PEAK_Z_SCORE * math.sqrt(fill.during / fill.slots)
    has_less_room = 1 - fill.during < MIN_SPARE_FRACTION * max(0.0, 1 - fill.before)
    return peak > NEAR_SATURATION and has_less_room and fill.during > fill.before


def _iter_busy_tasks(series: CaseSeries) -> Iterator[Doubt]:
    """Yield each service that loses tasks and has a busy one. Any event can tip a full one over."""
    for name, utilization in _find_busiest_tasks(series.no_fault).items():
        share = series.prediction.shares.get(name, 0.0)
        if (share or utilization >= NEARLY_FULL) and name not in series.prediction.gone:
            yield Doubt(f"{name}/tasks", utilization * (1 + share))


def _find_busiest_tasks(evidence: Evidence) -> dict[str, float]:
    """Return the services with a task near saturation. Kept connections can favor one."""
    assert evidence.metrics is not None
    if evidence not in _BUSIEST_TASKS:
        busiest = _BUSIEST_TASKS[evidence] = {}
        resources = evidence.metrics.resources
        for name in resources.list_by_kind(*REPLICA_RESOURCE_KINDS):  # The busiest come first.
            utilization = resources.get_utilization(name)
            if utilization <= NEAR_SATURATION:
                break
            busiest.setdefault(find_owner(evidence.metrics.model, name).endpoint or "", utilization)
    return _BUSIEST_TASKS[evidence]


def _iter_reconnections(series: CaseSeries, run: CaseRun) -> Iterator[Doubt]:
    """Yield a storm of handshakes, which a share of the sessions does not cause."""
    sessions = series.row.sessions
    if sessions is None or run.scenario.sessions == series.screener.model.scenario.sessions:
        return
    if sessions.peak_reconnects_per_s >= MIN_RECONNECT_STORM_PER_S:
        # Storms within a factor of two count as equal, so that the cheapest row is repeated.
        yield Doubt("reconnections", round(math.log2(sessions.peak_reconnects_per_s)))


def _iter_unscaled_failures(series: CaseSeries, run: CaseRun) -> Iterator[Doubt]:
    """Yield the main cause whose count at the full load is unknown, if that could change the row.

    Each dead connection fails one call at any load, so their count is known.
    """
    losses = (loss for harm in run.impact.harms.values() for loss in harm.losses)
    unknown = (x for x in losses if not (x.failure.grows_with_load or x.failure.is_per_connection))
    counts = sum_by_key((loss.failure.cause.code, loss.total) for loss in unknown)
    most = run.impact.failed + sum(counts.values()) * (1 / run.load_share - 1)
    if not are_losses_similar(run.impact.failed, most):
        yield Doubt(max(counts, key=counts.__getitem__), most, is_overload=False)


def _iter_remaining_failures(series: CaseSeries, run: CaseRun) -> Iterator[Doubt]:
    """Yield a doubt that no other row can settle, if trouble remains that is not certain.

    Fewer requests take longer to use up dead connections, and are too few to judge rare errors.
    """
    # No failed request shows when the cause of these has ended.
    loses_only_calls = not run.impact.failed_requests and series.row.failed_async_calls
    may_go_on = run.impact.problem or run.fails_at_end or loses_only_calls
    if may_go_on and not series.prediction.is_ongoing:
        yield Doubt(series.case, series.row.projected_failures, is_overload=False)


def _iter_close_thresholds(series: CaseSeries) -> Iterator[Doubt]:
    """Yield a threshold with less margin than lost hardware may take, by the growth of waits."""
    screening = series.prediction.screening
    if not series.case.loses_hardware or series.prediction.is_ongoing:
        return
    before = series.screener.peaks.get_usual(screening.busiest_resource or "")
    lost_spare = (screening.utilization - before) / (1 - before) if before < 1 else 0.0
    for check in series.no_fault.checks:
        if not check.implicit and check.margin is not None and 0 <= check.margin < lost_spare:
            yield Doubt(check.text, lost_spare, is_overload=False)


def find_hot_spots(runner: Runner, cases: Sequence[CaseSeries]) -> dict[CaseSeries, Doubt]:
    """Return the updates that may leave pools on too few tasks to meet the thresholds.

    One steady start with all of their services `just_updated` usually rules that out.
    """
    updates = [series for series in cases if _has_pools_behind_vip(series)]
    if not updates or not _misses_after_updates(runner, updates):
        return {}
    misses = runner.map(lambda series: _misses_after_updates(runner, [series]), updates)
    suspects = (series for series, miss in zip(updates, misses, strict=True) if miss)
    return {series: Doubt(series.case, 1.0, needs_all_steps=True) for series in suspects}


def _has_pools_behind_vip(series: CaseSeries) -> bool:
    model = series.screener.model
    name = series.case.subject
    if series.case.description.kind != "update" or len(model.services[name]) < 2:
        return False
    pooled = (x for x in model.graph.list_calls_to(name) if x.spec.connection.max_kept_connections)
    has_vip = model.scenario.services[name].endpoint_mode == "vip"
    return has_vip and any(not x.target.is_tasks for call in pooled for x in call.members)


def _misses_after_updates(runner: Runner, updates: Sequence[CaseSeries]) -> bool:
    first = updates[0]
    names = tuple(series.case.subject for series in updates)
    after = runner.decide(first.peak.with_values({("just_updated",): names}))
    unmet = {check.text for check in first.no_fault.checks if is_missed(check)}
    return any(is_missed(check) and check.text not in unmet for check in after.checks)
