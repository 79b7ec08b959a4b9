"""Jobs and asynchronous calls, which can pile up without delaying a request."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, ClassVar

from netsim.core.stats.intervals import REASON_NO_DATA, Estimate
from netsim.results.metrics.queues import compute_queue_metrics
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.accounts import BACKGROUND_KINDS
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.accounts import judge_backlog, judge_no_fault_errors
from netsim.results.thresholds.recovery import judge_recovery
from netsim.results.thresholds.work_kinds.base import Reader, WorkKind, has_failure
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.schema.root import Scenario


def _read_queue(field: str, name: str, metrics: RunMetrics) -> Estimate:
    if name not in metrics.records[0].queues:
        return Estimate(reason=REASON_NO_DATA)
    estimate: Estimate = getattr(compute_queue_metrics(name, metrics.records), field)
    return estimate


class Jobs(WorkKind):
    """The messages in `queues`."""

    place_kind = "queue"
    noun = "queue"
    readers: ClassVar[Mapping[str, Reader]] = {
        "lost": partial(_read_queue, "lost"),
        "redelivery": partial(_read_queue, "longest_redelivery_s"),
    }

    def list_names(self, scenario: Scenario) -> Collection[str]:
        """Return the queues."""
        return scenario.queues

    def summarize(self, records: Sequence[RunRecord]) -> dict[str, Any]:
        """Return the section `queues`."""
        return {
            "queues": {name: compute_queue_metrics(name, records) for name in records[0].queues}
        }

    def list_stateful_services(self, scenario: Scenario) -> Iterator[str]:
        """Yield the consumers and the brokers."""
        yield from (name for name, spec in scenario.services.items() if spec.consume)
        yield from (queue.at for queue in scenario.queues.values())

    def can_defer_load(self, scenario: Scenario) -> bool:
        """Return whether there are any queues."""
        return bool(scenario.queues)

    def list_default_checks(self, metrics: RunMetrics) -> Iterator[ThresholdResult]:
        """Yield the checks of each queue's backlog and errors."""
        for name in metrics.model.scenario.queues:
            yield from _judge_place(Place("queue", name), metrics)

    def may_outlast_requests(self, scenario: Scenario) -> bool:
        """Return whether there are any queues."""
        return bool(scenario.queues)


class AsynchronousCalls(WorkKind):
    """The calls that a request can leave behind."""

    place_kind = "async_call"

    def list_default_checks(self, metrics: RunMetrics) -> Iterator[ThresholdResult]:
        """Yield the checks of the backlog and errors of each call with `wait: false`."""
        places = (Place.of_call(call) for call in metrics.model.graph.calls if not call.spec.wait)
        for place in dict.fromkeys(places):
            yield from _judge_place(place, metrics)

    def may_outlast_requests(self, scenario: Scenario) -> bool:
        """Return whether some call is optional or not waited for."""
        return any(call.optional or not call.wait for _, _, call in iter_endpoint_calls(scenario))


def _judge_place(place: Place, metrics: RunMetrics) -> Iterator[ThresholdResult]:
    yield from judge_backlog(place, metrics)
    if place.kind in BACKGROUND_KINDS:  # An optional call may fail.
        yield from _judge_background_errors(place, metrics)


def _judge_background_errors(place: Place, metrics: RunMetrics) -> list[ThresholdResult]:
    """Judge the errors of a queue or an asynchronous call. A good recovery gets no verdict."""
    verdicts = judge_no_fault_errors(place, metrics)
    if not metrics.list_accounts(place) or has_failure(verdicts):
        return verdicts
    recovery = judge_recovery(place, metrics, metrics.failovers)
    if recovery is not None and recovery.status != "pass":
        verdicts.append(recovery)
    return verdicts
