"""What happens to a request after its client has left, and the three places in which it waits.

Arrivals and service times are constant, so that each expected value follows from arithmetic.
"""

from __future__ import annotations

import json
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RequestOutcome, RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import SimulationRun, simulate
from tests.helpers import simulate_with_log
from tools.consistency.leaks import list_resources_in_use

Keys = dict[str, Any]
MS_PS = 10**9
CANCELS = {"on_disconnect": "cancel"}


def make_scenario(services: Keys, users: Keys, **keys: Any) -> Scenario:
    """Return a scenario in which `users` send ten requests to `web`, one per second."""
    services = services | {"web": services["web"] | {"ports": ["80:80"]}}
    load = {"from": "outside", "to": "web:80", "rate": {"constant": "1/s"}, "timeout": "100ms"}
    scenario = {
        "netsim": 1,
        "duration": "11s",
        "warmup": "0s",
        "outside": {"rtt": "100us"},
        "nodes": {"host": {"role": "manager", "cores": 8}},
        "services": services,
        "load": {"users": load | users},
    }
    return loads(json.dumps(scenario | keys))


def run(services: Keys, users: Keys | None = None, **keys: Any) -> RunRecord:
    """Simulate the scenario, and check that nothing is still in use a minute after its end."""
    model = build_model(make_scenario(services, users or {}, **keys))
    simulation = SimulationRun(model, 1, 0, keep_requests=True, may_lag=True, is_trial=True)
    record = simulation.run()
    plane = simulation.data_plane
    assert plane is not None
    plane.advance(plane.now_ps + 60_000 * MS_PS)
    assert list_resources_in_use(plane.memory) == []
    return record


def get_busy_ms(record: RunRecord, service: str) -> float:
    """Return the time for which a service's workers were busy, per request."""
    return record.resources[f"{service}.1/workers"].busy_ps / 10 / MS_PS


def count_requests(record: RunRecord, service: str) -> int:
    return record.endpoints[service].sum_over_tasks("requests")


def count_outcomes(record: RunRecord, outcome: int) -> int:
    return int((record.workloads["users"].log.outcome == outcome).sum())


def make_chain(middle: Keys, call: Keys | None = None) -> Keys:
    return {
        "web": {"work": CANCELS, "calls": [{"to": "api"} | (call or {})]},
        "api": {"work": middle, "calls": [{"to": "db"}]},
        "db": {"work": CANCELS | {"io_wait": "500ms"}},
    }


@pytest.mark.parametrize(
    ("middle", "call", "busy_ms"),
    [
        ("cancel", {}, 100),
        ("cancel", {"connection": {"streams": 10}}, 100),
        ("cancel", {"ignore_disconnect": True}, 500),
        ("skip-queued", {}, 500),
        ("finish", {}, 500),
    ],
)
def test_departure_reaches_the_last_hop_only_if_each_hop_cancels(
    middle: str, call: Keys, busy_ms: int
) -> None:
    record = run(make_chain({"on_disconnect": middle}, call))

    assert get_busy_ms(record, "db") == pytest.approx(busy_ms, rel=0.03)


@pytest.mark.parametrize(
    "call",
    [
        {"limit": {"concurrency": 1, "queue": 100}},
        {"rate_limit": {"rate": "2/s", "max_delay": "1s"}, "count": 2},
        {"connection": {"pool": 1}},
    ],
    ids=["concurrency limit", "rate limit", "pool"],
)
def test_abandoned_call_that_waits_is_never_sent(call: Keys) -> None:
    """Of the parallel calls of each request, only the first starts before the client leaves."""
    services = {
        "web": {"work": CANCELS, "calls": [{"to": "db", "count": 3, "parallel": True} | call]},
        "db": {"work": {"io_wait": "300ms"}},
    }

    record = run(services)

    assert count_requests(record, "db") == 10
    assert get_busy_ms(record, "web") == pytest.approx(100, rel=0.03)


@pytest.mark.parametrize(("reaction", "attempts"), [("cancel", 1), ("finish", 2)])
def test_abandoned_call_is_not_retried_after_its_backoff(reaction: str, attempts: int) -> None:
    call = {"to": "db", "timeout": "10ms", "retries": {"max": 1, "backoff": "200ms"}}
    services = {
        "web": {"work": {"on_disconnect": reaction}, "calls": [call]},
        "db": {"work": {"io_wait": "20ms"}},
    }

    assert count_requests(run(services), "db") == 10 * attempts


@pytest.mark.slow
def test_engines_agree_on_abandoned_calls() -> None:
    call = {
        "limit": {"concurrency": 2, "queue": 9},
        "connection": {"pool": 1, "pool_timeout": "30ms"},
    }
    call |= {"count": 4, "parallel": True, "retries": {"max": 2, "backoff": "40ms"}}
    scenario = make_scenario(make_chain(CANCELS, call), {"rate": "5/s"}, duration="2s")

    fast, reference = (
        simulate(scenario, build_model(scenario), 1, 0, engine=engine)
        for engine in ("fast", "reference")
    )

    assert get_busy_ms(fast, "db") > 0
    for service in ("web", "api", "db"):
        assert get_busy_ms(fast, service) == get_busy_ms(reference, service)


@pytest.mark.parametrize(("reaction", "started"), [("finish", 20), ("skip-queued", 10)])
def test_queued_request_is_skipped_but_a_running_one_is_finished(
    reaction: str, started: int
) -> None:
    services = {
        "web": {"work": CANCELS, "calls": [{"to": "db", "count": 2, "parallel": True}]},
        "db": {"work": {"workers": 1, "io_wait": "200ms", "on_disconnect": reaction}},
    }

    assert get_busy_ms(run(services), "db") == pytest.approx(20 * started, rel=0.03)


@pytest.mark.parametrize(("reaction", "refused"), [("finish", 5), ("cancel", 0)])
def test_abandoned_request_keeps_its_place_in_the_connection_limit(
    reaction: str, refused: int
) -> None:
    web = {"work": {"connections": 1, "io_wait": "1500ms", "on_disconnect": reaction}}

    assert count_outcomes(run({"web": web}), RequestOutcome.REFUSED) == refused


@pytest.mark.parametrize(("backlog", "queue"), [(5, 0), (1, 4)])
def test_program_queue_adds_to_the_backlog(backlog: int, queue: int) -> None:
    """One request runs, and the kernel takes one more than its backlog."""
    web = {"work": {"workers": 1, "io_wait": "1h", "backlog": backlog, "queue": queue}}

    record = simulate_with_log(make_scenario({"web": web}, {}))

    assert count_outcomes(record, RequestOutcome.BACKLOG_FULL) == 10 - (1 + 5 + 1)


def test_queue_timeout_sheds_the_excess_load() -> None:
    """A worker that serves 10 req/s gets twice that, and no request may wait for over 200 ms."""
    web = {"work": {"workers": 1, "io_wait": "100ms", "queue_timeout": "200ms"}}

    record = run({"web": web}, {"rate": {"constant": "20/s"}, "timeout": "1s"})

    assert count_outcomes(record, RequestOutcome.COMPLETED) == pytest.approx(110, abs=3)
    assert count_outcomes(record, RequestOutcome.TIMEOUT) == 0


@pytest.mark.parametrize(
    ("connection", "retries", "latency_ms", "is_served"),
    [
        ({"timeout_from": "send"}, 0, 400, True),
        ({"timeout_from": "start"}, 0, 300, False),
        ({"timeout_from": "send", "pool_timeout": "250ms"}, 0, 400, True),
        ({"timeout_from": "send", "pool_timeout": "50ms"}, 0, 200, False),
        (
            {"pool_timeout": "0s"},
            {"max": 1, "backoff": "250ms", "retry_on": "no-response"},
            200,
            False,
        ),
        ({"pool_timeout": "0s"}, {"max": 1, "backoff": "250ms"}, 450, True),
    ],
)
def test_wait_for_a_pool_has_its_own_timer(
    connection: Keys, retries: Any, latency_ms: int, *, is_served: bool
) -> None:
    """Two parallel calls of 200 ms share one connection, and each has a timeout of 300 ms."""
    call = {"to": "db", "count": 2, "parallel": True, "timeout": "300ms", "retries": retries}
    services = {
        "web": {"calls": [call | {"connection": {"pool": 1} | connection}]},
        "db": {"work": {"io_wait": "200ms"}},
    }

    record = run(services, {"timeout": "900ms"})

    log = record.workloads["users"].log
    assert (log.finish_ps - log.start_ps).mean() / MS_PS == pytest.approx(latency_ms, abs=5)
    assert count_outcomes(record, RequestOutcome.COMPLETED) == 10 * is_served


@pytest.mark.parametrize(
    ("size", "resets", "arrives"),
    [("200kB", False, True), ("200kB", True, False), ("4MB", False, False)],
)
def test_closed_socket_sends_its_buffer_unless_it_is_reset(
    size: str, *, resets: bool, arrives: bool
) -> None:
    """Slow start needs five round trips for 200 kB, and the client leaves after two."""
    users = {"request_size": size, "connection": {"reset_on_close": resets}}

    record = run({"web": {}}, users, outside={"rtt": "40ms"})

    assert count_outcomes(record, RequestOutcome.COMPLETED) == 0
    assert count_requests(record, "web") == 10 * arrives
