"""The steps of a single request at its server: its work, its calls and their sizes."""

from __future__ import annotations

from collections import Counter

import numpy as np
import pytest

from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.dataplane.measurement.request_tracer import RequestTracer
from tests.simulation.dataplane.scripts import (
    MS_PS,
    Ending,
    at,
    count_by_task,
    create_run,
    degrade,
    list_causes,
    list_endings,
    round_ms,
    run_script,
)

API = "work: {io_wait: 100ms}"
DB = {"services.db": "{networks: [net], work: {io_wait: 30ms}}"}


@pytest.mark.parametrize(
    ("calls", "ending", "served"),
    [
        ("{to: api, count: 3}, {to: db, count: 2}", 360, [3, 2]),
        ("{to: api, count: 3, parallel: true}, {to: db, parallel: true}, {to: db}", 130, [3, 2]),
        ("{to: api, count: 3, wait: false, timeout: 50ms}, {to: db}", 30, [3, 1]),
        ("{to: api, count: 3, timeout: 50ms}, {to: db}", ("timeout", 50), [1, 0]),
        ("{to: api, count: 3, timeout: 50ms, parallel: true}, {to: db}", ("timeout", 50), [3, 0]),
        ("{to: db, parallel: true}, {to: api, parallel: true, share: 0%}", 30, [0, 1]),
        ("{to: db, parallel: true, count: 2}, {to: api, parallel: true, count: 3}", 100, [3, 2]),
    ],
)
def test_calls_are_made_in_order_until_one_fails(
    calls: str, ending: Ending, served: list[int]
) -> None:
    record = run_script(calls, API, [100], settings=DB)

    assert list_endings(record) == [ending]
    assert count_by_task(record) + count_by_task(record, service="db") == served


@pytest.mark.parametrize(
    "calls", ["{to: api, count: 4, parallel: true}", ", ".join(["{to: api, parallel: true}"] * 4)]
)
def test_each_call_of_a_request_draws_its_own_time(calls: str) -> None:
    """The longest of 4 exponential times has a mean of 1 + 1/2 + 1/3 + 1/4 and an SD of 1.2."""
    record = run_script(calls, "work: {io_wait: {exponential: {mean: 20ms}}}", range(100, 1100, 5))

    assert np.mean(list_endings(record)) == pytest.approx(20 * 25 / 12, abs=4 * 24 / 200**0.5)


def test_canceled_request_makes_no_further_call_although_the_abandoned_one_is_optional() -> None:
    settings = DB | {"services.web.work.on_disconnect": "cancel", "load.users.timeout": "50ms"}

    record = run_script("{to: api, count: 2, optional: true}, {to: db}", API, [100], (), settings)

    assert count_by_task(record) + count_by_task(record, service="db") == [1, 0]
    assert count_by_task(record, "fallbacks", "web") == [0]


def test_cycle_of_calls_without_waiting_stops_after_one_round() -> None:
    record = run_script("{to: api, wait: false}", "calls: [{to: web, wait: false}]", [100, 200])

    assert count_by_task(record, service="web") + count_by_task(record) == [2, 2]


def test_routes_are_drawn_by_their_shares_unless_the_call_names_one() -> None:
    routes = (
        "/a: {share: 60%}, /b: {work: {io_wait: 10ms}}, /c: {share: 10%, work: {io_wait: 30ms}}"
    )

    record = run_script("{to: api}, {to: api/c}", f"routes: {{{routes}}}", range(10, 3001, 10))

    # At most three standard deviations.
    assert Counter(list_endings(record)) == pytest.approx({30: 180, 40: 90, 60: 30}, abs=25)


def test_only_the_first_request_of_a_connection_waits_for_the_connect_cpu() -> None:
    record = run_script("{to: api}", "work: {connect_cpu: 70ms, cpu: 20ms}", [100, 300])

    assert list_endings(record) == [90, 20]


def test_wakeup_cpu_grows_with_the_idle_time_up_to_6_ms() -> None:
    """The second request comes after a pause of 2 ms, and the third while the task is busy."""
    settings = {"services.web.work": "{cpu: 20ms, wakeup_cpu: 60ms}"}

    record = run_script("", "", [100, 182, 200], settings=settings)

    assert list_endings(record) == [20 + 60, 20 + 20, 20]
    assert round_ms(*count_by_task(record, "wakeup_cpu_ps", "web")) == 80


def test_requests_wait_at_an_open_port_until_the_task_has_started() -> None:
    commands = [at(0, CommandKind.TASK_PORT_OPENED), at(1000, CommandKind.TASK_LISTENING)]

    record = run_script("{to: api}", "work: {io_wait: 70ms, workers: 2}", [100, 200, 300], commands)

    assert list_endings(record) == [1070 - 100, 1070 - 200, 1140 - 300]


def test_proxy_passes_on_the_sizes_that_its_clients_have_drawn() -> None:
    settings = {
        "services.web.software": "nginx",
        "load.users.request_size": "{uniform: {low: 20kB, high: 22kB}}",
        "load.users.response_size": "{uniform: {low: 50kB, high: 150kB}}",
    }

    record = run_script("{to: api}", "", range(100, 2001, 100), settings=settings)

    users = record.workloads["users"]
    sizes = users.log.response_bytes
    assert 50_000 <= sizes.min() < 75_000 < 125_000 < sizes.max() <= 150_000
    assert users.goodput_bytes_in_period == sizes.sum()
    # Headers add 10%, and the acknowledgments of the other direction up to a quarter.
    assert 1 < record.resources["back-1/eth0.tx"].bytes_sent / sizes.sum() < 1.15
    assert 1 < record.resources["switch/back-1"].bytes_sent / (20 * 21_000) < 1.4


def test_users_begin_at_their_start_and_think_after_each_response() -> None:
    settings = {
        "load.users": "{from: outside, to: 'web:80', users: 1, think_time: 700ms, start: 1s}"
    }

    log = run_script("{to: api}", API, [1], settings=settings).workloads["users"].log

    assert list(map(round_ms, log.start_ps)) == [1700, 2500, 3300]


def test_trace_follows_a_request_through_its_calls_retries_and_messages() -> None:
    settings = {
        "queues": "{jobs: {at: broker}}",
        "services.broker": "{networks: [net]}",
        "services.db": "{networks: [net], consume: jobs, work: {io_wait: 30ms}}",
        "services.web.work.cpu": "20ms",
    }
    calls = "{to: api/b, retries: {max: 1, backoff: 50ms}}, {publish: jobs}"
    errors = degrade(until_ms=150, errors=1)
    run = create_run(calls, API + ", routes: {/a: {}, /b: {}}", [100], errors, settings)
    assert run.data_plane is not None
    tracer = RequestTracer(run.data_plane.memory, 1.0)

    run.run()

    ((workload, _, _, (root,)),) = tracer.traces
    (delivery,) = root.children[-1].children
    attempts = [root, *root.children, delivery]
    assert (workload, tracer.error) == ("users", None)
    assert [
        (x.client.service, x.server.task, x.route or x.queue, x.retry_count, x.outcome)
        for x in attempts
    ] == [
        ("users", "web.1", "", 0, "completed"),
        ("web", "api.1", "/b", 0, "server_error"),
        ("web", "api.1", "/b", 1, "completed"),
        ("web", "broker.1", "jobs", 0, "completed"),
        ("broker", "db.1", "jobs", 0, "completed"),
    ]
    times_ps = np.array(
        [(x.start_ps, x.server_start_ps, x.server_end_ps, x.end_ps) for x in attempts]
    )
    starts_and_ends_ms = [(100, 270), (120, 120), (170, 270), (270, 270), (270, 300)]
    assert times_ps / MS_PS == pytest.approx(np.repeat(starts_and_ends_ms, 2, axis=1), abs=4)
    assert [x.has_server_failed for x in attempts] == [False, True, False, False, False]
    assert [x.is_delivery for x in attempts] == [False, False, False, False, True]
    assert round_ms(sum((root.work_breakdown_ps or {}).values())) == 20
    assert 0 < sum(root.request_breakdown_ps.values()) < MS_PS
    assert 0 < sum(root.response_breakdown_ps.values()) < MS_PS


@pytest.mark.parametrize(("blocking", "expected"), [("true", [150, 180]), ("false", [170, 150])])
def test_request_that_gives_up_its_worker_for_a_call_needs_one_to_respond(
    blocking: str, expected: list[int]
) -> None:
    """The first call ends at 250 ms. A free worker serves the second request from 220 to 270 ms."""
    settings = {"services.web.work": f"{{workers: 1, io_wait: 50ms, blocking: {blocking}}}"}

    assert list_endings(run_script("{to: api}", API, [100, 220], settings=settings)) == expected


def test_each_service_draws_its_own_routes_and_the_workload_counts_those_of_its_target() -> None:
    settings = {"services.web.routes": "{/x: {share: 20%, work: {io_wait: 50ms}}, /y: {}}"}
    routes = "routes: {/a: {share: 70%}, /b: {work: {io_wait: 10ms}}}"

    record = run_script("{to: api}", routes, range(10, 2001, 10), settings=settings)

    endings = Counter(list_endings(record))
    # At most three standard deviations.
    assert endings == pytest.approx({0: 112, 10: 48, 50: 28, 60: 12}, abs=21)
    by_route = record.workloads["users"].routes
    assert {name: each.counts_by_bucket.sum() for name, each in by_route.items()} == {
        "/x": endings[50] + endings[60],
        "/y": endings[0] + endings[10],
    }


def test_external_rate_limit_answers_with_an_error_and_without_the_response_time() -> None:
    """The first call also takes a round trip for the lookup and one for the handshake."""
    bank = "{bank: {rtt: 10ms, response_time: 50ms, rate_limit: {rate: 2/s, burst: 1}}}"

    record = run_script("{to: bank}", "", [100, 300, 700], settings={"external": bank})

    assert list_endings(record) == [80, ("rate_limit", 10), 60]
    assert list_causes(record) == {("rate_limit", "bank")}


def test_restarted_container_makes_its_calls_again() -> None:
    settings = {
        "networks.net.attachable": True,
        "containers": "{box: {node: back-1, networks: [net], calls: [{to: api}]}}",
    }
    restart = [at(250, CommandKind.TASK_EXITED, "box"), at(400, CommandKind.TASK_RESTARTED, "box")]

    record = run_script("{to: box}", API, [100, 300, 500], restart, settings)

    assert list_endings(record) == [100, ("refused", 0), 100]


def test_syn_that_finds_the_backlog_full_is_counted_and_repeated_after_1_s() -> None:
    """Linux queues one connection more than the backlog, and the worker has accepted another."""
    api = "work: {io_wait: 100ms, workers: 1, backlog: 2}"

    record = run_script("{to: api, connection: new}", api, range(110, 151, 10))

    assert list_endings(record) == [100, 190, 280, 370, 1100]
    (usage,) = (each for each in record.connections.values() if each.callee == "api")
    assert +Counter(usage.delayed_by_reason) == {"backlog_full": 1}
