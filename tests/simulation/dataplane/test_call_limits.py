"""Call limits against queueing theory, degraded tasks, and the checks of proxies."""

from __future__ import annotations

import json
import math
import random
from typing import Any

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.results.records.run_record import RequestLog, RequestOutcome, RunRecord
from netsim.results.schema.place import Place
from netsim.scenario import Scenario
from netsim.scenario.problems import ScenarioError
from netsim.simulation.dataplane.commands import CommandKind
from tests.helpers import simulate_data_plane
from tests.simulation.dataplane.scripts import (
    Ending,
    at,
    count_by_task,
    degrade,
    format_rate,
    list_endings,
    run_script,
)
from tools.consistency.leaks import find_leaks
from tools.consistency.scenarios import generate_scenario

Keys = dict[str, Any]
EXPONENTIAL = {"work": {"io_wait": {"exponential": {"mean": "1s"}}}}
TASKS = {"to": "tasks.app", "discovery": "once"}
HOST_PORT = {"ports": [{"published": 80, "target": 80, "mode": "host"}]}
FULL, LIMITED = ("concurrency_limit", 0), ("rate_limit", 0)
PER_SOURCE = {"rate_limit": {"rate": "5/s", "burst": 2, "per": "source"}}


def build(call: Keys, rate: Any = "20/s", **keys: Any) -> Scenario:
    """Load a proxy in front of an app. `proxy`, `app` and `users` add keys to those."""
    proxy = {"ports": ["80:80"], "calls": [{"to": "app", **call}], **keys.pop("proxy", {})}
    users = {"from": "outside", "to": "proxy:80", "rate": rate, **keys.pop("users", {})}
    services = {"proxy": proxy, "app": keys.pop("app", {}), **keys.pop("services", {})}
    nodes = {"node": {"role": "manager", "count": keys.pop("nodes", 1)}}
    document = {"netsim": 1, "duration": "20s", "warmup": "2s", "nodes": nodes, **keys}
    return loads(json.dumps(document | {"services": services, "load": {"users": users}}))


def run(scenario: Scenario) -> RunRecord:
    return simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True)


def run_log(call: Keys, rate: Any = "20/s", **keys: Any) -> RequestLog:
    return run(build(call, rate, **keys)).workloads["users"].log


def compute_mmck_loss(load: float, servers: int, queue: int) -> float:
    """Return the loss probability of M/M/c/K, which is Erlang B without a queue."""
    weights = np.cumprod([1, *(load / min(n + 1, servers) for n in range(servers + queue))])
    return float(weights[-1] / weights.sum())


@pytest.mark.full
@pytest.mark.parametrize(
    ("call", "app", "expected"),
    [
        ({"limit": {"concurrency": 3}}, EXPONENTIAL, compute_mmck_loss(3, 3, 0)),
        # Erlang B does not depend on the distribution.
        ({"limit": {"concurrency": 3}}, {"work": {"io_wait": "1s"}}, compute_mmck_loss(3, 3, 0)),
        ({"limit": {"concurrency": 3, "queue": 2}}, EXPONENTIAL, compute_mmck_loss(3, 3, 2)),
        (
            {**TASKS, "limit": {"concurrency": 1, "queue": 2, "per": "backend"}},
            {**EXPONENTIAL, "replicas": 3},
            compute_mmck_loss(3, 3, 2),
        ),
        # M/M/c+D at a load of c: 1 / (1 / Erlang B + arrival rate * patience).
        (
            {"limit": {"concurrency": 3, "queue_timeout": "1s"}},
            EXPONENTIAL,
            1 / (1 / compute_mmck_loss(3, 3, 0) + 3),
        ),
        # A bucket of K tokens loses what M/D/1/K loses.
        ({"rate_limit": {"rate": "6/s"}}, {}, 0.5 / 1.5),
        ({"rate_limit": {"rate": "2/s", "burst": 2}}, {}, 1 - 1 / (math.exp(-1.5) + 1.5)),
        ({"rate_limit": {"rate": "2/s", "max_delay": "0.5s"}}, {}, 1 - 1 / (math.exp(-1.5) + 1.5)),
    ],
)
def test_rejections_match_theory(call: Keys, app: Keys, expected: float) -> None:
    log = run_log(call, "3/s", app=app, duration="4000s")

    outcome = RequestOutcome.CONCURRENCY_LIMIT if "limit" in call else RequestOutcome.RATE_LIMIT
    # Three standard errors for 12,000 correlated requests. One more place changes 0.035 or more.
    assert np.mean(log.outcome == outcome) == pytest.approx(expected, abs=0.02)


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("keys", "allowed_rps"),
    [
        ({}, 15),  # The routing mesh shows three entry nodes.
        ({"proxy": {"replicas": 2}}, 30),
        ({"proxy": HOST_PORT, "outside": {"clients": 2}}, 10),
        ({"proxy": HOST_PORT, "outside": {"clients": 20}}, 100),
    ],
)
def test_limit_per_source_sees_the_address_after_snat(keys: Keys, allowed_rps: int) -> None:
    scenario = build(PER_SOURCE, {"constant": "60/s"}, nodes=3, **keys)

    served = np.sum(run(scenario).workloads["users"].log.outcome == 0)

    assert served == pytest.approx(20 * min(60, allowed_rps), abs=6)  # One for each bucket.
    assert 60 * compute_demand(build_model(scenario)).max_load_factor == pytest.approx(allowed_rps)


@pytest.mark.parametrize(
    ("entry_nodes", "proxy", "measured"),
    [(["node-1"], {}, 62), (["node-1", "node-2"], {}, 124), (["node-1", "node-2"], HOST_PORT, 180)],
)
def test_limit_per_source_matches_a_real_swarm(
    entry_nodes: list[str], proxy: Keys, measured: int
) -> None:
    """Docker 28.5.2 and nginx 1.26 with `limit_req` at `rate=4r/s burst=2 nodelay`."""
    call = {"rate_limit": {"rate": "4/s", "burst": 3, "per": "source"}}
    outside = {"clients": 4, "load_balancer": {"algorithm": "round-robin", "nodes": entry_nodes}}

    log = run_log(
        call,
        {"constant": "12/s"},
        nodes=2,
        proxy=proxy,
        outside=outside,
        duration="15s",
        warmup="0s",
    )

    # The last request of the 180 falls on the end of the run.
    assert np.sum(log.outcome == 0) == pytest.approx(measured, abs=1)


@pytest.mark.parametrize(("zone", "allowed_rps"), [(None, 2), ("other", 4)])
def test_routes_share_a_limit_unless_their_zones_differ(zone: str | None, allowed_rps: int) -> None:
    limit = {"rate": "2/s", "burst": 3}
    routes = {"/a": {}, "/b": {"calls": [{"to": "app", "rate_limit": {**limit, "zone": zone}}]}}

    log = run_log({"rate_limit": limit}, proxy={"routes": routes})

    assert np.sum(log.outcome == 0) == pytest.approx(20 * allowed_rps, abs=2)


def test_queue_is_a_backlog_and_does_not_use_up_the_timeout() -> None:
    call = {"timeout": "1s", "limit": {"concurrency": 2, "queue": 1000}}
    record = run(build(call, {"constant": "6/s"}, app={"work": {"io_wait": "500ms"}}))

    assert not record.workloads["users"].log.outcome.any()
    waiting = record.accounts[Place("call", "app", "proxy")].waiting
    assert waiting[-1] - waiting[0] == pytest.approx(20 * (6 - 4), abs=2)


@pytest.mark.parametrize(("hold", "served"), [("connection", 2), ("request", 3)])
def test_connection_keeps_its_place_between_requests(hold: str, served: int) -> None:
    call = {"limit": {"concurrency": 2, "hold": hold}}

    log = run_log(call, {"constant": "3/s"}, users={"connection": {"pool": 3}})

    assert np.sum(log.outcome == 0) == pytest.approx(20 * served, abs=1)


@pytest.mark.slow
def test_overlapping_degradations_add_up_and_end() -> None:
    effects: list[Keys] = [
        {"at": "2s", "errors": "100%"},
        {"at": "4s", "delay": "200ms"},
        {"at": "10s", "refuse": True},
        {"at": "16s", "errors": "30%"},
    ]
    log = run_log({}, "200/s", faults=[{"degrade_task": "app.1", "for": "4s"} | x for x in effects])

    def observe(second: int) -> set[tuple[int, bool]]:
        rows = abs(log.start_ps / PS_PER_S - second) < 0.5
        is_slow = (log.finish_ps - log.start_ps)[rows] > PS_PER_S / 5
        return set(zip(log.outcome[rows].tolist(), is_slow.tolist(), strict=True))

    assert observe(1) == observe(9) == observe(15) == {(0, False)}
    assert observe(3) == {(RequestOutcome.SERVER_ERROR, False)}
    assert observe(5) == {(RequestOutcome.SERVER_ERROR, True)}
    assert observe(7) == {(0, True)}
    assert observe(12) == {(RequestOutcome.REFUSED, False)}
    # Three standard errors for 800 requests.
    assert np.mean(log.outcome[log.start_ps > 16 * PS_PER_S] > 0) == pytest.approx(0.3, abs=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check", "effect", "low_s", "high_s"),
    [
        ({}, {"refuse": True}, 0, 1),
        ({"failures": 3}, {"refuse": True}, 2, 3),
        ({}, {"errors": 1}, 10, 10),
        ({"calls_service": True}, {"errors": 1}, 0, 1),
    ],
)
def test_active_check_ejects_one_of_several_services(
    check: Keys, effect: Keys, low_s: int, high_s: int
) -> None:
    call = {"to": ["app", "tasks.other"], "active_check": {"interval": "1s", **check}}
    fault = {"at": "2s", "for": "10s", "degrade_task": "app.1", **effect}

    log = run_log(call, {"constant": "30/s"}, services={"other": {"replicas": 2}}, faults=[fault])

    assert 10 * low_s - 1 <= np.sum(log.outcome > 0) <= 10 * high_s + 1


def test_new_backend_is_ejected_by_its_first_failed_probe() -> None:
    """As in HAProxy's log: DOWN at the first refusal, and UP only after `rise` passed checks."""
    check = {"interval": "1s", "failures": 100, "successes": 2}
    call = {"to": "tasks.app", "discovery": "100ms", "active_check": check}
    app = {"replicas": 1, "image": {"startup_time": "8s"}}
    operations = [{"at": "1s", "scale": {"app": 2}}]

    log = run_log(call, {"constant": "20/s"}, app=app, operations=operations)

    # Half of the requests fail for at most one interval, and not for the whole startup.
    assert 0 < np.sum(log.outcome > 0) <= 10 + 1


@pytest.mark.slow
def test_each_backend_is_tried_once() -> None:
    call = {**TASKS, "timeout": "1s", "retries": {"try_all_backends": True}}
    faults = [{"at": "1s", "degrade_task": f"app.{slot}", "delay": "2s"} for slot in (1, 2)]

    assert not run_log(call, app={"replicas": 3}, faults=faults).outcome.any()


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(("eject_single", "outage_s"), [(False, 1), (True, 10)])
def test_vip_is_ejected_only_on_request(*, eject_single: bool, outage_s: int) -> None:
    call = {"passive_check": {"eject_single": eject_single, "recovery": "full"}}
    fault = {"at": "2s", "for": "1s", "degrade_task": "app.1", "refuse": True}

    log = run_log(call, {"constant": "10/s"}, faults=[fault])

    assert np.sum(log.outcome > 0) == pytest.approx(10 * outage_s, abs=1)


def test_invalid_list_and_fault_are_both_reported() -> None:
    with pytest.raises(ScenarioError) as error:
        build({"to": ["app", "ap"]}, faults=[{"at": "1s", "degrade_task": "app.1"}])

    assert {problem.code for problem in error.value.problems} == {"UNKNOWN_SERVICE", "MISSING"}


@pytest.mark.parametrize(("tag", "is_new"), [("1.18.0", False), ("v1.24.1-p0", True), ("1", True)])
def test_pgbouncer_preset_depends_on_the_version(tag: str, *, is_new: bool) -> None:
    scenario = build({}, proxy={"image": f"pgbouncer:{tag}"}, app={"endpoint_mode": "dnsrr"})

    pooler = scenario.services["proxy"]
    assert pooler.calls[0].dns.cache == bool(pooler.image.shutdown_time) == is_new


@pytest.mark.full
@pytest.mark.parametrize(
    ("call", "code", "low_rps", "high_rps"),
    [
        # No run is long enough to empty this bucket.
        ({"rate_limit": {"rate": "50/s", "burst": 10**6}}, "rate_limit", 45, 50),
        # Erlang B with 10 places reaches the default limit of 1% at 44.6 req/s.
        ({"limit": {"concurrency": 10}}, "concurrency_limit", 41, 48),
        ({"limit": {"concurrency": 5, "queue": 10**6}}, "concurrency_limit", 40, 50),
    ],
)
@pytest.mark.usefixtures("only_max_load")
def test_limit_is_the_bottleneck(call: Keys, code: str, low_rps: int, high_rps: int) -> None:
    scenario = build(call, app={"work": {"io_wait": "100ms"}})

    capacity = netsim.run(scenario, effort="quick").summary.capacity

    assert capacity is not None
    assert capacity.cause is not None
    assert (capacity.cause.code, capacity.cause.where) == (code, "proxy")
    assert low_rps <= 20 * (capacity.factor.value or 0) <= high_rps


def add_random_limits(scenario: Keys, seed: int) -> Keys:
    """Put limits and checks on all calls of a generated scenario, and degrade one task."""
    pick = random.Random(seed).choice
    kinds = [{}, {"per": "backend"}, {"per": "source"}, {"hold": "connection"}]
    for service in scenario["services"].values():
        for call in service.get("calls", ()):
            queue = {"queue": pick([0, 5, 500]), "queue_timeout": pick([None, "1s"])}
            call["limit"] = {"concurrency": pick([1, 4]), **queue, **pick(kinds)}
            call["rate_limit"] = pick([None, {"rate": "9/s", "max_delay": "1s", "per": "source"}])
            call["active_check"] = pick([None, {"interval": "1s"}, {"calls_service": True}])
    effects: list[Keys] = [{"refuse": True}, {"errors": 0.5}, {"delay": "1s"}]
    fault = {"at": "3s", "for": "6s", "degrade_task": pick([*scenario["services"]])}
    return scenario | {"faults": [*scenario.get("faults", ()), fault | pick(effects)]}


@pytest.mark.full
@pytest.mark.parametrize("seed", range(20))
def test_limits_leak_nothing(seed: int) -> None:
    assert find_leaks(add_random_limits(generate_scenario(seed), seed), "checked") == []


def test_limit_per_task_is_shared_by_sources_that_another_limit_tells_apart() -> None:
    call = {
        "limit": {"concurrency": 1},
        "rate_limit": {"rate": "99/s", "burst": 99, "per": "source"},
    }

    log = run_log(call, {"constant": "10/s"}, nodes=3, app={"work": {"io_wait": "950ms"}})

    assert np.sum(log.outcome == RequestOutcome.COMPLETED) == pytest.approx(20, abs=1)


@pytest.mark.slow
def test_wait_at_a_limit_is_the_cause_of_a_timeout() -> None:
    call = {"limit": {"concurrency": 1, "queue": 1000}}
    keys = {"app": {"work": {"io_wait": "200ms"}}, "users": {"timeout": "1s"}}

    result = netsim.run(build(call, "10/s", **keys), runs=1, effort="verdict")

    assert result.summary.causes[0].code == "concurrency_limit"


def list_counters(record: RunRecord) -> list[tuple[int, int, int]]:
    return [(each.calls, each.delayed, each.rejected) for each in record.call_limits]


@pytest.mark.parametrize(
    ("limit", "endings", "counters"),
    [
        ("concurrency: 2", [500, 500, FULL, FULL, 500], (5, 0, 2)),
        ("concurrency: 2, queue: 1", [500, 500, 800, FULL, 500], (5, 1, 1)),
        ("concurrency: 1, queue: 1, per: backend", [500, 500, 800, FULL, 500], (5, 1, 1)),
        # The place is free at 600 and 1100 ms.
        (
            "concurrency: 1, queue_timeout: 650ms",
            [500, 900, ("concurrency_limit", 650), ("concurrency_limit", 650), 850],
            (5, 4, 2),
        ),
    ],
)
def test_calls_beyond_the_concurrency_wait_in_order_or_are_rejected(
    limit: str, endings: list[Ending], counters: tuple[int, int, int]
) -> None:
    call = f"{{to: tasks.api, discovery: once, retries: 2, limit: {{{limit}}}}}"

    record = run_script(call, "replicas: 2, work: {io_wait: 500ms}", [100, 200, 300, 400, 750])

    assert (list_endings(record), list_counters(record)) == (endings, [counters])


def test_round_robin_skips_a_backend_that_is_at_its_limit() -> None:
    call = "{to: tasks.api, discovery: once, limit: {concurrency: 2, per: backend}}"

    record = run_script(call, "replicas: 2", range(100, 901, 100), degrade(delay_ms=2000))

    assert count_by_task(record) == [2, 7]


def test_call_does_not_wait_for_a_place_if_all_backends_are_ejected() -> None:
    limit = "{concurrency: 1, per: backend, queue_timeout: 1s}"
    call = f"{{to: api, limit: {limit}, passive_check: {{eject_single: true}}}}"

    record = run_script(call, "", [100, 200], degrade(refuses=True))

    assert list_endings(record) == [("refused", 0), ("no_backend", 0)]


def test_call_waits_for_a_token_up_to_the_max_delay() -> None:
    """The calls find 2, 1.2, 0.4, -0.4, 0.4 and 1.8 tokens, and 0.2 more arrive every 100 ms."""
    call = "{to: api, retries: 2, rate_limit: {rate: 2/s, burst: 2, max_delay: 350ms}}"

    record = run_script(call, "", [100, 200, 300, 400, 800, 2000])

    assert list_endings(record) == [0, 0, 300, LIMITED, 300, 0]
    assert list_counters(record) == [(6, 2, 1)]


@pytest.mark.parametrize(
    "limit",
    ["limit: {concurrency: 2, per: source}", "rate_limit: {rate: 1/s, burst: 2, per: source}"],
)
def test_each_of_60_sources_has_its_own_limit(limit: str) -> None:
    """Each client sends three requests within 180 ms."""
    settings = {"services.web.ports": HOST_PORT["ports"], "outside.clients": 60}
    call = f"{{to: api, connection: {{pool: 1000}}, {limit}}}"

    record = run_script(call, "work: {io_wait: 1s}", range(1, 181), settings=settings)

    assert list_counters(record) == [(180, 0, 60)]


def test_place_that_a_connection_holds_is_free_when_it_closes() -> None:
    """Two clients take turns, and each closes its connection after two requests."""
    call = "{to: api, limit: {concurrency: 1, hold: connection}}"
    settings = {"load.users.connection": "{pool: 2, requests: 2}"}

    record = run_script(call, "", [100, 200, 300, 400], settings=settings)

    assert list_endings(record) == [0, FULL, 0, 0]


@pytest.mark.parametrize(
    "keys",
    [
        "limit: {concurrency: 1, queue: 5}",
        "rate_limit: {rate: 2/s, max_delay: 1s}",
        "limit: {concurrency: 1}, timeout: 50ms, retries: {max: 1, backoff: 300ms}",
    ],
)
def test_task_that_exits_does_not_send_its_waiting_calls(keys: str) -> None:
    exit_ = at(300, CommandKind.TASK_EXITED, "web.1")

    record = run_script(f"{{to: api, {keys}}}", "work: {io_wait: 500ms}", [100, 200], [exit_])

    assert count_by_task(record) == [1]


def test_abandoned_call_leaves_the_queue_of_a_limit() -> None:
    """The impatient user waits from 200 to 350 ms, and the place is free at 600 ms."""
    settings = {
        "services.web.work.on_disconnect": "cancel",
        "load.rash": f"{{from: outside, to: 'web:80', timeout: 150ms, rate: {format_rate([200])}}}",
    }
    call = "{to: api, limit: {concurrency: 1, queue: 1}}"

    record = run_script(call, "work: {io_wait: 500ms}", [100, 400], settings=settings)

    assert (list_endings(record), count_by_task(record)) == ([500, 700], [2])


def test_calls_to_two_services_have_a_limit_each() -> None:
    call = "{to: %s, parallel: true, limit: {concurrency: 1}}"
    calls = f"{call % 'api'}, {call % 'db'}"

    record = run_script(
        calls, "work: {io_wait: 50ms}", [100], (), {"services.db": "{networks: [net]}"}
    )

    assert (list_endings(record), list_counters(record)) == ([50], [(1, 0, 0)] * 2)


def test_each_calling_task_is_a_source_of_its_own_without_a_vip() -> None:
    """Two tasks take turns in sending three requests to the proxy `web`."""
    settings = {
        "services.front": "{networks: [net], replicas: 2}",
        "load.inner": f"{{from: front, to: tasks.web, rate: {format_rate([100, 200, 300])}}}",
    }
    call = "{to: api, limit: {concurrency: 1, per: source}}"

    record = run_script(call, "work: {io_wait: 500ms}", [9000], settings=settings)

    assert list_endings(record, "inner") == [500, 500, FULL]
