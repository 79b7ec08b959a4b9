"""How a proxy chooses a backend, and how its passive and active checks eject one."""

from __future__ import annotations

from collections import Counter
from itertools import groupby

import pytest

from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.dataplane.planes import count_outcomes, list_outcomes
from tests.simulation.dataplane.scripts import (
    at,
    count_by_task,
    degrade,
    list_causes,
    list_endings,
    run_script,
)

PROXY = "{to: tasks.api, discovery: once, %s}"


@pytest.mark.parametrize(
    ("keys", "expected", "tolerance"),
    [
        ("algorithm: round-robin", 60, 0),
        ("algorithm: least-connections", 1, 0),
        ("algorithm: least-connections, retries: {same_backend: true}", 1, 0),
        ("algorithm: two-choices", 1, 0),
        # The tolerances are three standard deviations.
        ("algorithm: random", 60, 16),
        ("algorithm: two-choices, distinct_choices: false", 30, 14),  # Both choices are the same.
        # One of two threads sees none of k calls with probability 1 / 2^k, and then has a tie.
        ("algorithm: least-connections, shared_counts: false", 5, 3),
    ],
)
def test_share_of_a_backend_that_hangs(keys: str, expected: int, tolerance: int) -> None:
    settings = {"services.web.work.threads": 2}

    record = run_script(
        PROXY % keys, "replicas: 2", range(10, 1201, 10), degrade(delay_ms=2000), settings
    )

    slow, fast = count_by_task(record)
    assert slow == pytest.approx(expected, abs=tolerance)
    assert slow + fast == 120


@pytest.mark.parametrize("algorithm", ["least-connections", "random"])
def test_chance_decides_among_idle_backends(algorithm: str) -> None:
    """The delays tell which backend served a request. A round robin would never repeat one."""
    delays = degrade("api.2", delay_ms=10) + degrade("api.3", delay_ms=20)

    record = run_script(
        PROXY % f"algorithm: {algorithm}", "replicas: 3", range(25, 3751, 25), delays
    )

    # Three standard deviations of 150 draws with a probability of a third.
    assert count_by_task(record) == pytest.approx([50] * 3, abs=17)
    assert len(list(groupby(list_endings(record)))) == pytest.approx(100, abs=17)


@pytest.mark.parametrize(
    ("retries", "attempts"),
    [
        ("{max: 2, other_backend: true}", [1, 1, 1]),
        ("{max: 5, other_backend: true}", [2, 2, 2]),
        ("{max: 5, try_all_backends: true}", [1, 1, 1]),
        ("{max: 5, same_backend: true}", [0, 0, 6]),
    ],
)
def test_backends_that_the_retries_of_a_call_reach(retries: str, attempts: list[int]) -> None:
    errors = [each for slot in (1, 2, 3) for each in degrade(f"api.{slot}", errors=1)]

    record = run_script(
        PROXY % f"algorithm: random, retries: {retries}", "replicas: 3", [100], errors
    )

    assert sorted(count_by_task(record)) == attempts


@pytest.mark.parametrize(("other_backend", "failed"), [("true", 0), ("false", 25)])
def test_retry_can_get_the_same_backend_unless_it_asks_for_another(
    other_backend: str, failed: int
) -> None:
    keys = f"algorithm: random, retries: {{max: 1, other_backend: {other_backend}}}"

    record = run_script(PROXY % keys, "replicas: 2", range(10, 1001, 10), degrade(errors=1))

    # Both attempts of a quarter of the requests fail. The tolerance is three standard deviations.
    outcomes = count_outcomes(record.workloads["users"].log)
    assert outcomes["server_error"] == pytest.approx(failed, rel=0.52)


@pytest.mark.parametrize(
    ("recovery", "expected"),
    [
        # The probe at 700 ms is refused. The one at 1200 ms takes until 1450 ms.
        (
            "probe",
            [
                ("refused", 1),
                ("no_backend", 4),
                ("completed", 1),
                ("no_backend", 2),
                ("completed", 2),
            ],
        ),
        # It takes two new failures, at 700 and 800 ms, to eject it until 1250 ms.
        ("full", [("refused", 2), ("no_backend", 4), ("completed", 4)]),
    ],
)
def test_passive_check_ejects_after_max_fails_until_the_fail_timeout(
    recovery: str, expected: list[tuple[str, int]]
) -> None:
    check = f"{{max_fails: 2, fail_timeout: 450ms, eject_single: true, recovery: {recovery}}}"

    record = run_script(
        f"{{to: api, passive_check: {check}}}",
        "work: {io_wait: 250ms}",
        range(100, 1601, 100),
        degrade(until_ms=850, refuses=True),
    )

    outcomes = list_outcomes(record.workloads["users"].log)
    in_a_row = [(outcome, len(list(same))) for outcome, same in groupby(outcomes)]
    assert in_a_row == [("refused", 2), ("no_backend", 4), *expected]
    assert list_causes(record) == {("degraded_task", "api")}


@pytest.mark.parametrize(
    ("timeout", "settings", "served"),
    [
        ("1s", {}, 3),
        ("1s", {"load.users.timeout": "50ms", "services.web.work.on_disconnect": "cancel"}, 3),
        ("50ms", {}, 1),
    ],
    ids=["error response", "abandoned", "timeout"],
)
def test_passive_check_counts_only_a_missing_response(
    timeout: str, settings: dict[str, str], served: int
) -> None:
    call = f"{{to: api, timeout: {timeout}, passive_check: {{eject_single: true}}}}"

    record = run_script(call, "", [100, 300, 500], degrade(delay_ms=100, errors=1), settings)

    assert count_by_task(record) == [served]


def test_routes_share_what_a_passive_check_has_learned() -> None:
    settings = {
        "services.web.routes": "{/a: {}, /b: {}}",
        "load.users.route": "/a",
        "load.others": "{from: outside, to: 'web:80/b', rate: {constant: 0.4/s}}",
    }
    call = "{to: api, passive_check: {eject_single: true}}"

    record = run_script(call, "", [100], degrade(until_ms=200, refuses=True), settings)

    assert list_endings(record, "others") == [("no_backend", 0)]


@pytest.mark.parametrize(
    ("check", "effects", "ejected_ms"),
    [
        ("failures: 3, successes: 2", {"refuses": True}, 1000 - 2 * 200 + 200),
        ("failures: 2, successes: 4", {"refuses": True}, 1000 - 200 + 3 * 200),
        ("failures: 6", {"refuses": True}, 0),
        ("calls_service: false", {"errors": 1}, 0),
        ("calls_service: true", {"errors": 1}, 1000),
        # The first failed probe takes its timeout, and the first that passes takes no time.
        ("calls_service: true, timeout: 60ms", {"delay_ms": 100}, 1000 - 60),
        ("calls_service: true, timeout: 140ms", {"delay_ms": 100}, 0),
    ],
)
def test_time_for_which_an_active_check_ejects_a_backend(
    check: str, effects: dict[str, int], ejected_ms: int
) -> None:
    """The fault lasts for five intervals, so the phase of the probes does not matter."""
    call = f"{{to: api, active_check: {{interval: 200ms, {check}}}}}"

    record = run_script(call, "", range(20, 3001, 20), degrade("api.1", 1000, 2000, **effects))

    assert 20 * count_outcomes(record.workloads["users"].log)["no_backend"] == ejected_ms


@pytest.mark.parametrize(
    ("check", "delay_ms", "period_ms"),
    [
        ("interval_from: start", 100, 200),
        ("interval_from: start", 250, 250),
        ("interval_from: end", 100, 300),
        ("sequential: true", 250, 500),
    ],
)
def test_period_of_slow_probes(check: str, delay_ms: int, period_ms: int) -> None:
    call = PROXY % f"active_check: {{interval: 200ms, calls_service: true, {check}}}"
    delays = degrade("api.1", delay_ms=delay_ms) + degrade("api.2", delay_ms=delay_ms)

    record = run_script(call, "replicas: 2", [9000], delays)

    probes = count_by_task(record, "accepted_connections")
    assert probes == pytest.approx([4000 / period_ms] * 2, abs=1)
    assert record.endpoints["api"].latency_sum_ps == 0  # Probes are not among its requests.


def test_proxy_probes_only_while_it_runs_and_lists_the_backend() -> None:
    call = "{to: tasks.api, discovery: 10ms, active_check: {interval: 200ms, calls_service: true}}"
    commands = [
        at(1000, CommandKind.DISCOVERED_BACKEND_REMOVE),
        at(1000, CommandKind.BACKEND_REMOVE),
        at(3000, CommandKind.TASK_EXITED, "web.1"),
    ]

    record = run_script(call, "replicas: 2", [9000], commands)

    assert count_by_task(record, "accepted_connections") == pytest.approx([5, 15], abs=1)


@pytest.mark.parametrize("to", ["[tasks.api, other]", "[other, tasks.api]"])
def test_list_of_services_gives_each_address_a_turn(to: str) -> None:
    """The VIP of `other` is one address, and each task of `api` is one."""
    settings = {"services.other": "{networks: [net], replicas: 3, work: {io_wait: 10ms}}"}

    record = run_script(f"{{to: {to}}}", "replicas: 2", range(50, 601, 50), (), settings)

    assert count_by_task(record) == [4, 4]
    assert Counter(list_endings(record)) == {0: 8, 10: 4}


@pytest.mark.parametrize(
    ("ipvs", "expected"),
    [
        ("{scheduler: rr}", [6, 6]),
        ("{scheduler: lc}", [1, 11]),
        ("{scheduler: sh}", [0, 12]),
        ("{scheduler: rr, persistence: 1s}", [0, 12]),
        ("{scheduler: wrr, weights: {front: 2, back: 4}}", [4, 8]),
    ],
)
def test_ipvs_settings_of_a_service_spread_its_connections(ipvs: str, expected: list[int]) -> None:
    record = run_script(
        "{to: api, connection: new}",
        f"replicas: 2, ipvs: {ipvs}",
        range(50, 601, 50),
        degrade(delay_ms=2000),
        {"services.api.placement": "{max_replicas_per_node: 1}"},
    )

    assert sorted(count_by_task(record)) == expected


def test_passive_check_does_not_eject_the_only_address_by_default() -> None:
    call = "{to: api, passive_check: {max_fails: 1}}"

    record = run_script(call, "", [100, 200], degrade(until_ms=150, refuses=True))

    assert list_endings(record) == [("refused", 0), 0]


def test_least_connections_passes_over_an_ejected_backend_although_it_is_idle() -> None:
    call = PROXY % "algorithm: least-connections, passive_check: {max_fails: 1}"

    record = run_script(
        call, "replicas: 2, work: {io_wait: 1s}", range(100, 601, 100), degrade(refuses=True)
    )

    assert Counter(list_endings(record)) == {("refused", 0): 1, 1000: 5}


def test_passed_probe_resets_the_count_of_failed_ones() -> None:
    """Each outage lasts for two intervals."""
    call = "{to: api, active_check: {interval: 100ms, failures: 3}}"
    outages = degrade("api.1", 200, 400, refuses=True) + degrade("api.1", 600, 800, refuses=True)

    record = run_script(call, "", range(25, 1001, 25), outages)

    assert set(list_endings(record)) == {0, ("refused", 0)}
