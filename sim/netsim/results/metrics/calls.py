"""The rate and the errors of the calls between services, whether or not they are optional."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.criteria import FAILING_CALL_ERROR_RATE
from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.core.stats.intervals import (
    REASON_NO_DATA,
    Estimate,
    compute_poisson_interval,
    estimate_mean,
)
from netsim.core.time_units import PS_PER_S
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.base import SamplesByMetric
from netsim.results.schema.place import Place
from netsim.results.schema.services import CallMetrics
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.findings import FINDING_FAILING_CALL, Finding, make_finding
from netsim.scenario.schema.root import Scenario

#: With fewer calls, most of them can fail by chance.
MIN_CALLS_FOR_FINDING = 10


class CallCounts(NamedTuple):
    """The calls of a period that have started, ended and failed. Retries do not count."""

    started: int = 0
    ended: int = 0
    failed: int = 0

    @classmethod
    def add_up(cls, accounts: Sequence[Account], until_ps: int | None = None) -> CallCounts:
        """Return the totals of some accounts at their last reading, or the last up to a time."""
        started = ended = failed = 0
        for each in accounts:
            last = -1 if until_ps is None else np.searchsorted(each.times_ps, until_ps, "right") - 1
            started += int(each.started[last] - each.started[0])
            ended += int(each.completed[last] + each.failed[last])
            failed += int(each.failed[last])
        return cls(started, ended, failed)

    @property
    def error_rate(self) -> float | None:
        """The fraction of the ended calls that failed, or None if none has ended."""
        return self.failed / self.ended if self.ended else None


def name_call(place: Place) -> str:
    """Return the name by which thresholds refer to a call, such as `web.db`."""
    return f"{place.caller}.{place.name}"


def list_made_calls(records: Sequence[RunRecord]) -> list[str]:
    """Return the name of each call that has ended at least once."""
    accounts = (item for record in records for item in record.accounts.items())
    made = (at for at, each in accounts if at.caller and each.completed[-1] + each.failed[-1])
    return list(dict.fromkeys(map(name_call, made)))


def map_places_to_callees(record: RunRecord) -> dict[Place, str]:
    """Return the service to which each workload and call is sent."""
    return {
        place: place.name if place.caller else usage.callee
        for place, usage in record.connections.items()
        if place in record.accounts and place.kind != "session"
    }


def group_accounts_by_callee(record: RunRecord) -> dict[str, list[Account]]:
    """Return the accounts of the workloads and calls that are sent to each service."""
    callees = map_places_to_callees(record)
    return group_by_key((name, record.accounts[place]) for place, name in callees.items())


def _count_by_call(record: RunRecord) -> dict[str, CallCounts]:
    calls = group_by_key((name_call(at), each) for at, each in record.accounts.items() if at.caller)
    return {name: CallCounts.add_up(accounts) for name, accounts in calls.items()}


def compute_call_metrics(records: Sequence[RunRecord]) -> Iterator[CallMetrics]:
    """Yield the rate and error rate of the calls between each pair of services."""
    total_s = sum(record.duration_ps for record in records) / PS_PER_S
    accounts = (item for record in records for item in record.accounts.items())
    calls = group_by_key(((at.caller, at.name), each) for at, each in accounts if at.caller)
    for (caller, callee), runs in calls.items():
        counts = CallCounts.add_up(runs)
        yield CallMetrics(
            caller=caller,
            callee=callee,
            rps=counts.started / total_s,
            error_rate=counts.error_rate or 0.0,
        )


def collect_call_error_rates(records: Sequence[RunRecord]) -> SamplesByMetric:
    """Return each run's error rate of each call, by a path such as `calls.web.db.error_rate`."""
    runs = [_count_by_call(record) for record in records]
    return {
        f"calls.{name}.error_rate": [run.get(name, CallCounts()).error_rate for run in runs]
        for name in list_made_calls(records)
    }


def estimate_call_error_rate(name: str, records: Sequence[RunRecord]) -> Estimate:
    """Return the error rate of a call such as `web.db`.

    The interval is at least that of a Poisson count, because runs with few calls agree by chance.
    """
    runs = [
        CallCounts.add_up([each for at, each in record.accounts.items() if name_call(at) == name])
        for record in records
    ]
    mean = estimate_mean(run.error_rate for run in runs)
    if mean.value is None:
        return Estimate(reason=REASON_NO_DATA)
    ended = sum(run.ended for run in runs)
    fewest, most = compute_poisson_interval(mean.value * ended)
    low = fewest / ended if mean.low is None else min(mean.low, fewest / ended)
    return Estimate(mean.value, low, max(mean.high or 0.0, most / ended)).clip(0, 1)


def find_failing_calls(scenario: Scenario, records: Sequence[RunRecord]) -> Iterator[Finding]:
    """Yield a finding for each call that usually fails before any fault or operation."""
    by_place = group_by_key((Place.of_call(call), call) for call in get_call_graph(scenario).calls)
    for place, calls in by_place.items():
        accounts = [record.accounts[place] for record in records if place in record.accounts]
        counts = CallCounts.add_up(accounts, max(0, scenario.undisturbed_ps))
        error_rate = counts.error_rate or 0.0
        if counts.ended < MIN_CALLS_FOR_FINDING or error_rate < FAILING_CALL_ERROR_RATE:
            continue
        timeout_ps = calls[0].spec.timeout
        detail = message(
            "scenario.failing_call",
            service=place.name,
            caller=place.caller,
            share=error_rate,
            is_optional=all(call.spec.optional for call in calls),
            timeout_s=timeout_ps / PS_PER_S if timeout_ps else None,
        )
        fix = message("scenario.fix_failing_call", service=place.name, call=name_call(place))
        yield make_finding(FINDING_FAILING_CALL, scenario.get_location(calls[0].path), detail, fix)
