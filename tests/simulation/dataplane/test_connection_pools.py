"""When a pool opens and closes connections, and what a stopping server does with them."""

from __future__ import annotations

import pytest

from netsim.simulation.dataplane.commands import CommandKind, Drain
from tests.simulation.dataplane.planes import count_outcomes
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    count_by_task,
    create_run,
    degrade,
    format_rate,
    list_endings,
    run_script,
)


@pytest.mark.parametrize(
    ("connection", "server", "opened"),
    [
        ("{pool: 4, min_size: 3}", "", 3),
        ("{pool: 4, requests: 3}", "", 4),
        ("{pool: 4, max_idle: 0}", "", 10),
        ("{pool: 4, max_age: 390ms}", "", 3),  # At 100, 500 and 900 ms.
        ("{pool: 4, max_age: 410ms}", "", 2),
        ("{pool: 4, idle: 60ms}", "", 10),
        ("{pool: 4, idle: 80ms}", "", 1),
        ("{pool: 4, idle: 60ms, max_age: 1h}", "", 10),
        ("{pool: 4, idle: 80ms}", "keepalive_timeout: 60ms", 10),
        ("{pool: 4}", "keepalive_timeout: 80ms", 1),
        ("{streams: 9, requests: 3}", "", 4),
        ("{streams: 9, on_timeout: close}", "", 1),
        ("{streams: 9, idle: 60ms}", "", 10),
        ("{streams: 9, idle: 80ms}", "keepalive_timeout: 60ms", 1),
    ],
)
def test_connections_that_ten_calls_open(connection: str, server: str, opened: int) -> None:
    """A connection is busy for 30 ms, and then idle for 70 ms."""
    call = f"{{to: api, connection: {connection}}}"

    record = run_script(call, f"work: {{io_wait: 30ms, {server}}}", range(100, 1001, 100))

    assert count_by_task(record, "accepted_connections") == [opened]
    assert list_endings(record) == [30] * 10


@pytest.mark.parametrize(
    ("connection", "pool", "opened", "latency_ms"),
    [("max_idle: 2", 8, 5 + 3, 100), ("", 3, 3, 200)],
)
def test_two_bursts_of_five_calls(connection: str, pool: int, opened: int, latency_ms: int) -> None:
    call = f"{{to: api, count: 5, parallel: true, connection: {{pool: {pool}, {connection}}}}}"

    record = run_script(call, "work: {io_wait: 100ms}", [100, 500])

    assert list_endings(record) == [latency_ms] * 2
    assert count_by_task(record, "accepted_connections") == [opened]
    # Ten calls of 100 ms in 4 s. The network adds less than 1 ms to each.
    utilization = record.endpoints["web"].tasks["web.1"].pool_utilization
    assert utilization == pytest.approx(0.25 / pool, rel=0.01)


def test_each_waiting_call_has_its_own_pool_timeout() -> None:
    call = "{to: api, connection: {pool: 1, pool_timeout: 450ms}}"

    record = run_script(call, "work: {io_wait: 500ms}", [100, 200, 300, 400, 700])

    assert list_endings(record) == [500, 900, ("timeout", 450), ("timeout", 450), 900]
    assert count_by_task(record) == [3]


@pytest.mark.parametrize(
    ("rules", "resets"),
    [
        ("max_age: 1h", 0),
        ("detect_close: on_use", 3),
        ("detect_close: on_use, on_error: discard_all", 1),
    ],
)
def test_calls_that_fail_on_three_connections_which_the_server_has_closed(
    rules: str, resets: int
) -> None:
    call = f"{{to: api, connection: {{pool: 3, min_size: 3, {rules}}}}}"

    record = run_script(call, "", range(100, 901, 100), degrade("api.1", 350, 360, refuses=True))

    assert count_outcomes(record.workloads["users"].log)["reset"] == resets
    assert count_by_task(record) == [9 - resets]


def test_idle_connection_frees_its_place_at_the_server_when_it_expires() -> None:
    """The pool's connection is last used from 400 to 500 ms, so it closes at 800 ms."""
    settings = {"load.other": f"{{from: web, to: api, rate: {format_rate([600, 780, 820])}}}"}
    call = "{to: api, connection: {idle: 300ms}}"

    record = run_script(call, "work: {io_wait: 100ms, connections: 1}", [50, 400], (), settings)

    assert list_endings(record, "other") == [("refused", 0), ("refused", 0), 100]


@pytest.mark.parametrize(
    ("reclaim_at", "opened", "refused"), [(None, 4, 4), ("100%", 6, 0), ("50%", 12, 0)]
)
def test_proxy_closes_its_longest_idle_connections_above_a_share_of_its_limit(
    reclaim_at: str | None, opened: int, refused: int
) -> None:
    """Six clients take turns. One busy and five idle connections count as 3.5 of the 4."""
    settings = {
        "services.web.work": {"connections": 4, "reclaim_at": reclaim_at},
        "load.users.connection": "{pool: 6}",
    }

    record = run_script("", "", range(100, 1201, 100), (), settings)

    assert count_by_task(record, "accepted_connections", "web") == [opened]
    assert count_by_task(record, "requests", "web") == [12 - refused]


@pytest.mark.parametrize(
    ("drain", "served_later"),
    [
        (0, 4),
        (Drain.CLOSE_IDLE, 2),
        (Drain.CLOSE_BUSY, 1),
        (Drain.CLOSE_IDLE | Drain.CLOSE_BUSY, 0),
    ],
)
def test_stopping_task_serves_the_connections_that_it_keeps(drain: int, served_later: int) -> None:
    """One connection is idle at the stop signal and one is busy. Two pairs of calls follow."""
    stop = at(350, CommandKind.TASK_STOPPING, value=drain)

    record = run_script(
        "{to: api}", "work: {io_wait: 150ms}", [100, 110, 300, 500, 510, 800, 810], [stop]
    )

    assert list_endings(record).count(150) == 3 + served_later


@pytest.mark.parametrize(("drain", "ending"), [(0, 900), (Drain.DROP_QUEUED, ("reset", 150))])
def test_stop_signal_can_reset_the_requests_that_wait_for_a_worker(
    drain: int, ending: Ending
) -> None:
    stop = at(350, CommandKind.TASK_STOPPING, value=drain)

    record = run_script("{to: api}", "work: {io_wait: 500ms, workers: 1}", [100, 200], [stop])

    assert list_endings(record) == [500, ending]


@pytest.mark.parametrize(
    ("connection", "expected"),
    [
        ("on_promotion: drain", [("timeout", 2000), 100, 100]),
        ("on_promotion: drain, streams: 9", [("reset", 200), 100, 100]),
        ("on_promotion: close", [("reset", 500), ("reset", 200), 100]),
        ("on_promotion: keep", [("timeout", 2000), ("timeout", 2000), 100]),
    ],
)
def test_connections_to_a_silent_primary_after_a_promotion(
    connection: str, expected: list[Ending]
) -> None:
    """A pool has two connections. Calls come before the promotion, after it, and once announced."""
    commands = [
        at(300, CommandKind.SANDBOX_REMOVED),
        at(600, CommandKind.PRIMARY_CHANGED, "api.2", value=1, groups=(("db",),)),
        at(900, CommandKind.PRIMARY_ANNOUNCED, "db"),
    ]

    record = run_script(
        f"{{to: db, timeout: 2s, connection: {{{connection}}}}}",
        "replicas: 3, work: {io_wait: 100ms}",
        [100, 110, 400, 700, 1000],
        commands,
        {"replica_sets": "{db: {members: [api], failover: 1s}}"},
    )

    assert list_endings(record) == [100, 100, *expected]


@pytest.mark.parametrize(
    ("second_call", "latency_ms"),
    [("response_size: 1B, optional: true", 200), ("timeout: 9s", 100)],
)
def test_two_calls_share_a_pool_only_if_their_client_settings_are_equal(
    second_call: str, latency_ms: int
) -> None:
    call = "to: api, parallel: true, connection: {pool: 1}"

    record = run_script(f"{{{call}}}, {{{call}, {second_call}}}", "work: {io_wait: 100ms}", [100])

    assert list_endings(record) == [latency_ms]


@pytest.mark.parametrize(("client", "opened"), [("null", 3), ("go-http", 9)])
def test_pool_of_a_workload_is_a_total_unless_it_names_a_client(client: str, opened: int) -> None:
    """Three tasks send 18 requests at nearly the same time."""
    keys = f"rate: {format_rate(range(10, 181, 10))}, client: {client}, connection: {{pool: 3}}"
    settings = {"services.web.replicas": 3, "load.other": f"{{from: web, to: api, {keys}}}"}

    record = run_script("", "work: {io_wait: 300ms}", [100], settings=settings)

    assert count_by_task(record, "accepted_connections") == [opened]


@pytest.mark.parametrize(
    ("keys", "work_ms", "expected"),
    [
        ("", 200, [200, ("timeout", 300)]),
        ("timeout_from: send", 200, [200, 390]),
        ("timeout_from: send", 500, [("timeout", 300), ("timeout", 590)]),
    ],
)
def test_wait_for_a_pool_counts_toward_the_timeout_unless_it_begins_at_the_send(
    keys: str, work_ms: int, expected: list[Ending]
) -> None:
    call = f"{{to: api, timeout: 300ms, connection: {{pool: 1, {keys}}}}}"

    record = run_script(call, f"work: {{io_wait: {work_ms}ms}}", [100, 110])

    assert list_endings(record) == expected


@pytest.mark.parametrize(("retry_on", "ending"), [("any", 500), ("no-response", ("timeout", 150))])
def test_pool_timeout_is_retried_only_with_retry_on_any(retry_on: str, ending: Ending) -> None:
    retries = f"{{max: 1, retry_on: {retry_on}}}"
    call = f"{{to: api, retries: {retries}, connection: {{pool: 1, pool_timeout: 150ms}}}}"

    record = run_script(call, "work: {io_wait: 300ms}", [100, 200])

    assert list_endings(record) == [300, ending]


def test_fifo_pool_passes_over_expired_connections_to_one_that_is_still_open() -> None:
    """At 500 ms, two connections have been idle for over 300 ms, and the third for 150 ms."""
    call = "{to: api, connection: {idle: 250ms}}"

    record = run_script(call, "work: {io_wait: 50ms}", [100, 110, 120, 300, 500])

    assert count_by_task(record, "accepted_connections") == [3]


@pytest.mark.parametrize(
    ("connection", "expected"),
    [
        ("max_idle: 2", [2, 3, 2, 2]),
        ("idle: 250ms", [3, 3, 3, 0]),
        ("idle: 250ms, min_size: 2", [3, 3, 3, 2]),
    ],
)
def test_open_connections_between_and_after_two_bursts(
    connection: str, expected: list[int]
) -> None:
    """Three connections are busy from 100 to 300 ms and from 400 to 600 ms."""
    call = f"{{to: api, count: 3, parallel: true, connection: {{{connection}}}}}"
    plane = create_run(call, "work: {io_wait: 200ms, connections: 9}", [100, 400]).data_plane
    assert plane is not None

    counts = []
    for time_ms in (390, 590, 840, 860):
        plane.advance(time_ms * MS_PS)
        counts.append(plane.count_open_connections("api.1"))

    assert counts == expected


@pytest.mark.parametrize(("slow_start", "later_ms"), [(1, 200), (0, 100)])
def test_idle_connection_keeps_its_window_only_without_slow_start_after_idle(
    slow_start: int, later_ms: int
) -> None:
    """The response has 18 packets, and the initial window of 10 doubles in a round trip."""
    settings = {
        "outside.rtt": "100ms",
        "load.users.connection": "{pool: 1}",
        "load.users.response_size": "25kB",
        "services.web.sysctls": {"tcp_slow_start_after_idle": slow_start},
    }

    record = run_script("", "", [100, 3000], settings=settings)

    assert list_endings(record) == [300, later_ms]
