"""The counters of a window and of a node's CPUs, for a few requests at chosen times."""

from __future__ import annotations

import pytest

from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.dataplane.measurement.device_counters import DataPlaneCounters
from netsim.simulation.dataplane.measurement.window import Window
from netsim.simulation.run import SimulationRun
from tests.simulation.dataplane.scripts import MS_PS, at, count_by_task, create_run, round_ms


def collect_window(run: SimulationRun) -> RunRecord:
    """Return the record of the time from 1 s to 3 s."""
    plane = run.data_plane
    assert plane is not None
    plane.advance(1000 * MS_PS)
    window = Window(plane.memory, plane.accounting, 2000 * MS_PS)
    plane.advance(3000 * MS_PS)
    return window.collect()


def test_window_counts_only_its_own_messages_and_use_of_a_pool() -> None:
    """The jobs end at 900, 2000 and 2700 ms. The fourth then runs, and the fifth waits."""
    settings = {
        "queues": "{jobs: {at: broker}}",
        "services.broker": "{networks: [net]}",
        "services.db": "{networks: [net], consume: jobs, work: {io_wait: 700ms, workers: 1}}",
    }
    calls = "{to: api, connection: {pool: 4}}, {publish: jobs}"
    times_ms = [100, 1200, 1400, 1600, 1800]

    record = collect_window(create_run(calls, "work: {io_wait: 100ms}", times_ms, (), settings))

    queue = record.queues["jobs"]
    assert (queue.published, queue.done, queue.depth_at_end_of_run) == (4, 2, 1)
    # Four calls of 100 ms on four connections in 2 s. The network adds less than 1 ms to each.
    assert count_by_task(record, "pool_utilization", "web") == pytest.approx([0.05], rel=0.01)


def test_window_has_the_session_outages_that_reach_into_it_on_its_own_clock() -> None:
    connection = "{reconnect: {delay: 250ms}}"
    settings = {
        "load.users": f"{{from: outside, to: 'web:80', sessions: 1, connection: {connection}}}"
    }
    closes = [at(time_ms, CommandKind.CLOSE_SESSIONS, "web") for time_ms in (400, 900, 1600)]

    sessions = collect_window(create_run("", "", [1], closes, settings)).sessions["users"]

    outages_ms = [list(map(round_ms, outage)) for outage in sessions.outages_ps]
    assert outages_ms == [[-100, -100, 150], [600, 600, 850]]
    assert sessions.attempts_by_bucket == {1: 1, 8: 1}


def test_cpu_counters_add_up_the_finished_and_the_running_work_of_all_cores() -> None:
    """At 700 ms, two requests have used 300 ms each, and two others 200 and 100 ms."""
    plane = create_run("{to: api}", "work: {cpu: 300ms}", [100, 200, 500, 600]).data_plane
    assert plane is not None

    plane.advance(700 * MS_PS)

    counters = DataPlaneCounters(plane).read_cpu("back-1")
    assert counters == pytest.approx((0.9, 8 * 0.7, 2), abs=0.005)  # The network takes a little.
