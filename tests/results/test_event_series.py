"""The course of an event, in a scenario whose every second can be worked out by hand."""

from __future__ import annotations

from functools import cache

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.html.timeline import lay_out_timeline
from netsim.results.schema.event_series import EventSeries, Series

pytestmark = pytest.mark.slow

#: recs is gone from 4 s to about 10 s, and only an optional call notices.
SCENARIO = """netsim: 1
duration: 20s
warmup: 1s
nodes: {m: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    work: {workers: 50}
    calls: [{to: recs, optional: true, timeout: 50ms, connection: new}, {to: db, connection: new}]
  recs: {restart_policy: {delay: 5s}}
  db: {work: {cpu: 10ms, workers: 1}}
load: {users: {from: outside, to: "web:80", rate: {constant: 50/s}, timeout: 1s}}
faults: [{at: 4s, kill_task: recs.1}]
thresholds: [users.latency.p95 < 200ms, users.errors < 0.5%]
"""


@cache
def run() -> netsim.Result:
    return netsim.run(loads(SCENARIO), runs=2, effort="verdict")


def get_series() -> EventSeries:
    series = run().failovers[0].series
    assert series is not None
    return series


def read(series: Series, time_s: float) -> float | None:
    return series.values[int((time_s - series.start_s) / series.step_s)]


def test_clients_are_served_throughout_and_have_the_limits_of_their_thresholds() -> None:
    users = get_series().workloads["users"]

    assert users.succeeded_per_s.start_s == -3
    assert set(users.succeeded_per_s.values) == {50}
    assert set(users.error_rate.values) == {0}
    assert (users.percentile, users.latency_limit_s, users.error_limit) == ("p95", 0.2, 0.005)


def test_only_the_lost_service_has_errors_and_only_while_it_is_gone() -> None:
    series = get_series()

    (name,) = series.services
    errors = series.services[name]
    gone_s = run().failovers[0].replaced_s.value
    assert (name, errors.is_ongoing) == ("recs", False)
    assert [read(errors.error_rate, time_s) for time_s in (-1, 2, 10)] == [0, 1, 0]
    assert errors.outage_s == pytest.approx(gone_s, abs=1)  # The steps are whole seconds.
    assert errors.failed == pytest.approx(50 * gone_s, rel=0.1)
    assert run().services["recs"].error_rate == pytest.approx(errors.failed / 1000, rel=0.02)


def test_serving_tasks_fall_and_return() -> None:
    ((name, tasks),) = get_series().serving_tasks.items()

    assert (name, [read(tasks, time_s) for time_s in (-1, 2, 10)]) == ("recs", [1, 0, 1])


def test_busiest_resource_follows_the_utilization_law() -> None:
    ((name, busy),) = get_series().utilization.items()

    assert name == "db.1/workers"
    assert read(busy, 10) == pytest.approx(50 * 0.010, rel=0.03)


def test_timeline_draws_all_of_it_from_before_the_event() -> None:
    timeline = lay_out_timeline(run().failovers[0])

    (strip,) = timeline.strips
    assert len(timeline.tracks) == 5
    assert timeline.time.start < 0
    assert strip.periods[0][0] == timeline.time.place(0)


def test_tasks_of_a_node_are_listed_with_their_cpus() -> None:
    assert run().network.backends["db"].cpus == [pytest.approx(0.5, rel=0.02)]
