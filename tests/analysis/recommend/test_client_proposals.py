"""The proposals for the pools, timeouts and retries of calls, workloads and sessions."""

from __future__ import annotations

import pytest

from netsim.results.records.accounts import ConnectionUsage
from tests.analysis.recommend.small_swarm import (
    CRASH,
    UPDATE,
    explain,
    list_changes,
    list_values,
    propose,
    read_settings,
)
from tests.results.made_up import USERS, make_busy_run

CHANNEL = "connection: {pool: 1, streams: 100}"
WEB_CALL = "web.calls[0].connection"


def list_connection_settings(
    proposal: str, connection: str, **parts: str
) -> list[dict[str, object]]:
    changes = propose(proposal, where="api", call=f"connection: {connection}", **parts)
    return [{key.rpartition(".")[2]: x for key, x in each.items()} for each in changes]


def test_larger_pool_names_both_ends() -> None:
    _, shown = explain("pool", where="api", call="connection: {pool: 50}")

    assert shown == {"client": "web", "callee": "api", "old": 50, "new": 100}
    assert not list_connection_settings("pool", "new")


def test_pools_shrink_to_the_quota_of_an_external_service() -> None:
    call = "{to: bank, connection: {pool: 50, min_size: 20, max_idle: 30}}"
    services = f"{{web: {{replicas: 3, ports: ['80:80'], calls: [{call}]}}}}"

    changes = propose(
        "smaller_pools", "", "bank", services=services, external="{bank: {connections: 77}}"
    )

    assert changes == [{f"{WEB_CALL}.pool": 25, f"{WEB_CALL}.max_idle": 25}]


@pytest.mark.parametrize(
    ("connection", "expected"),
    [
        ("{pool: 9, requests: 5}", [{"requests": 1000}]),
        ("{pool: 9, requests: 2000}", []),
        ("{pool: 9, idle: 2s, max_age: 4s}", [{"idle": "60s", "max_age": "60s"}]),
        ("{pool: 9, idle: 61s, max_age: 5s}", []),
        ("{pool: 90, max_idle: 2}", [{"max_idle": 20}]),
        ("{pool: 90, max_idle: 8}", [{"max_idle": 32}]),
        ("{pool: 30, max_idle: 8}", [{"max_idle": 30}]),
    ],
)
def test_call_loses_whatever_closes_its_connections_early(
    connection: str, expected: list[dict[str, object]]
) -> None:
    assert list_connection_settings("keep_alive", connection) == expected


def test_calls_keep_their_connections_before_the_workloads_do() -> None:
    changes = propose(
        "keep_alive", where="", call="connection: new", users="rate: 9/s, connection: new"
    )

    assert [{key: x["pool"] for key, x in each.items()} for each in changes] == [
        {WEB_CALL: 20},
        {"load.users.connection": 200},
    ]


@pytest.mark.parametrize(("opened", "expected"), [(900, [1000]), (899, [])])
def test_connections_are_kept_if_a_tenth_of_the_requests_opened_one(
    opened: int, expected: list[int]
) -> None:
    run = make_busy_run(connections={USERS: ConnectionUsage("web", "ingress", 9000, opened, {})})
    users = "rate: 90/s, connection: {pool: 5, requests: 50}"

    assert list_values("keep_alive", users=users, run=run) == expected


def test_new_pool_has_room_for_the_requests_in_progress() -> None:
    """By Little's law, 9,000 requests of 3 s in 90 s keep 300 connections busy."""
    run = make_busy_run(connections={USERS: ConnectionUsage("web", "ingress", 9000, 9000, {})})
    parts = {"users": "rate: 100/s, connection: new", "warmup": "30s", "duration": "60s"}

    (connection,) = list_values("keep_alive", "work: {io_wait: 3s}", run=run, **parts)

    assert connection["pool"] == 429


@pytest.mark.parametrize(
    ("tls", "connect_cpu", "is_kept"),
    [("false", "0.3ms", False), ("false", "0.5ms", True), ("true", "0ms", True)],
)
def test_connections_are_reused_for_the_cpu_only_if_their_setup_is_expensive(
    tls: str, connect_cpu: str, *, is_kept: bool
) -> None:
    connection = f"{{pool: 9, requests: 2, tls: {tls}}}"
    api = f"work: {{cpu: 4ms, connect_cpu: {connect_cpu}}}"

    changes = list_connection_settings("reuse_connections", connection, api=api, code="cpu")

    assert changes == [{"requests": 1000}] * is_kept


def test_caller_probes_twice_within_the_idle_timeout_of_the_gateway() -> None:
    outside = "{nat_gateway: {idle_timeout: 350s}}"

    settings, _ = explain("tcp_keepalive", where="api", code="gateway_timeout", outside=outside)

    assert settings == {"web.sysctls.tcp_keepalive_time": 175}


@pytest.mark.parametrize(("duration", "expected"), [("599s", []), ("600s", [600])])
def test_probes_explain_a_reset_only_in_a_run_that_is_long_enough(
    duration: str, expected: list[int]
) -> None:
    assert list_values("tcp_keepalive", code="connection_reset", duration=duration) == expected


def test_only_calls_without_a_timeout_get_one() -> None:
    settings, shown = explain("call_timeouts")

    assert (settings, shown) == (
        {"web.calls[0].timeout": "1s"},
        {"callers": ("web",), "timeout_s": 1},
    )
    assert not propose("call_timeouts", call="timeout: 7s", faults=CRASH)


@pytest.mark.parametrize(
    ("call", "wait", "expected"),
    [
        ("optional: true, timeout: 2s", "0s", ["100ms"]),
        ("optional: true", "60ms", ["300ms"]),  # Four times the usual time, rounded up.
        ("optional: true, timeout: 200ms", "60ms", []),
        ("timeout: 2s", "0s", []),
    ],
)
def test_optional_call_gets_a_timeout_that_its_usual_response_meets(
    call: str, wait: str, expected: list[str]
) -> None:
    web = f"{{ports: ['80:80'], calls: [{{to: api, {call}}}]}}"
    services = f"{{web: {web}, api: {{work: {{io_wait: {wait}}}}}}}"

    changes = propose("optional_timeouts", services=services)

    assert changes == [{"web.calls[0].timeout": each} for each in expected]


@pytest.mark.parametrize(
    ("faults", "expected"), [(CRASH, [{"load.users.timeout": "1s"}]), ("[]", [])]
)
def test_users_who_could_wait_forever_after_a_fault_get_a_timeout(
    faults: str, expected: list[dict[str, str]]
) -> None:
    parts = {"call": "timeout: 7s", "users": "users: 5", "faults": faults}

    assert propose("call_timeouts", **parts) == expected


def test_tightest_timeout_on_the_way_is_raised() -> None:
    parts = {"where": "api", "code": "timeout", "users": "rate: 9/s, timeout: 3s"}

    outer = explain("timeout", call="timeout: 5s", **parts)
    inner = explain("timeout", call="timeout: 2s", **parts)

    assert outer == (
        {"load.users.timeout": "12s"},
        {"client": "users", "callee": None, "old_s": 3, "new_s": 12},
    )
    assert inner == (
        {"web.calls[0].timeout": "8s"},
        {"client": "web", "callee": "api", "old_s": 2, "new_s": 8},
    )


def test_server_timeout_leaves_the_usual_room_for_a_request() -> None:
    """Gunicorn's default is 30 s, and 49 s are 70% of 70 s."""
    web = "software: gunicorn, work: {io_wait: {constant: 48.9s}}"

    (change,) = list_changes(
        "server_timeout", web, code="timeout", users="rate: 1/s, timeout: 100s"
    )

    assert change.title.params == {"service": "web", "old_s": 30, "new_s": 70}


def test_only_requests_without_retries_get_them() -> None:
    load = """{users: {from: outside, to: 'web:80', rate: 9/s},
        bots: {from: outside, to: 'web:80', rate: 9/s, retries: 3},
        copy: {from: web, to: api, bulk: 1GB},
        logs: {from: web, to: api, rate: 9/s, datagram: 90B}}"""

    assert explain("retries", load=load)[0] == {"load.users.retries": 2}


def test_retries_of_the_swarm_are_turned_off_before_those_of_its_load() -> None:
    retries = "timeout: 1s, retries: 3"

    changes = propose("no_retries", call=retries, users=f"rate: 9/s, {retries}")

    assert [set(each) for each in changes] == [
        {"web.calls[0].retries"},
        {"web.calls[0].retries", "load.users.retries"},
    ]


@pytest.mark.parametrize(
    ("call", "api", "keys"),
    [
        ("retries: 4, timeout: 2s", "", ["connect_timeout"]),
        ("timeout: 1s", "", ["retries"]),
        ("connect_timeout: 500ms", "", ["retries"]),
        ("", "endpoint_mode: dnsrr", ["retries"]),
    ],
)
def test_caller_of_a_restarting_store_gets_only_what_it_lacks(
    call: str, api: str, keys: list[str]
) -> None:
    (change,) = propose(
        "retry_until_restarted", where="api", call=call, api=f"storage: local, {api}"
    )

    assert list(change) == [f"web.calls[0].{key}" for key in keys]


def test_limit_per_address_behind_a_proxy_gets_the_real_address_instead_of_a_higher_rate() -> None:
    services = """{web: {ports: ['80:80'], software: nginx, calls: [{to: api}]}, app: {},
        api: {software: nginx, calls: [{to: app, rate_limit: {rate: 40/s, per: source}}]}}"""
    cause = {"where": "api", "code": "rate_limit", "services": services}

    (change,) = list_changes("real_address", **cause)

    assert read_settings(change) == {"api.calls[0].rate_limit": None}
    assert (change.title.params["front"], change.title.params["is_behind_mesh"]) == ("web", True)
    assert not propose("call_limit", **cause)


def test_limit_per_address_behind_the_mesh_is_raised_with_a_note() -> None:
    cause = {"code": "rate_limit", "call": "rate_limit: {rate: 40/s, per: source}"}

    (change,) = list_changes("call_limit", **cause)

    assert [each.code for each in change.notes] == ["change.limit_sees_nodes"]
    assert not propose("real_address", **cause)


def test_channel_gets_keepalive_probes_unless_it_notices_a_dead_server_as_soon() -> None:
    probed = "connection: {pool: 1, streams: 9, keepalive: {interval: 9s}, user_timeout: %s}"

    assert propose("client_options", where="api", call=CHANNEL) == [
        {
            f"{WEB_CALL}.keepalive": {"interval": "10s", "timeout": "5s"},
            f"{WEB_CALL}.user_timeout": "5s",
        }
    ]
    assert propose("client_options", where="api", call=probed % "6s")
    assert not propose("client_options", where="api", call=probed % "5s")
    assert not propose("client_options", where="api")


def test_grpc_is_balanced_with_its_own_option() -> None:
    settings, _ = explain(
        "round_robin", where="api", call="client: grpc", api="endpoint_mode: dnsrr"
    )

    assert settings == {"web.calls[0].client_options.lb_policy": "round_robin"}


@pytest.mark.parametrize(("version", "provider"), [("3.2.1", "docker"), ("3.2.2", "swarm")])
def test_traefik_calls_the_vip_by_the_label_of_its_version(version: str, provider: str) -> None:
    web = f"software: traefik, image: 'traefik:v{version}'"

    (change,) = list_changes("proxy_vip", web, "api")

    assert change.label == f"traefik.{provider}.lbswarm"
    assert explain("proxy_vip", web, "api")[0] == {
        "web.calls[0].to": "api",
        "api.proxy_options": {"lbswarm": "true"},
    }


@pytest.mark.parametrize(
    "parts",
    [{"web": "software: traefik", "api": "endpoint_mode: dnsrr"}, {"call": "discovery: 15s"}],
    ids=["no-vip", "no-label"],
)
def test_proxy_needs_a_vip_and_a_label_for_it(parts: dict[str, str]) -> None:
    assert not propose("proxy_vip", where="api", **parts)


@pytest.mark.parametrize(
    ("proposal", "discovery", "new"),
    [
        ("poll_faster", "15s", "1s"),
        ("poll_faster", "1s", None),
        ("resolve_again", "once", "5s"),
        ("resolve_again", "15s", None),
    ],
)
def test_proxy_learns_of_new_tasks_sooner(proposal: str, discovery: str, new: str | None) -> None:
    changes = propose(proposal, where="api", call=f"discovery: {discovery}")

    assert [each["web.calls[0].discovery"] for each in changes] == ([new] if new else [])


@pytest.mark.parametrize(("discovery", "expected"), [("17s", ["never", "22s"]), ("once", [])])
def test_stopping_task_serves_until_its_proxy_has_polled(
    discovery: str, expected: list[str]
) -> None:
    parts = {"call": f"discovery: {discovery}", "operations": UPDATE}

    assert list_values("serve_after_sigterm", where="api", **parts) == expected


@pytest.mark.parametrize(
    ("api", "expected"),
    [
        ("work: {workers: 4, queue_timeout: 4s}", ["3s"]),
        ("work: {workers: 4, queue_timeout: 2s}", []),
        ("work: {workers: 10000}", []),
        ("work: {workers: 4}, software: postgres", []),
    ],
)
def test_queue_is_bounded_by_half_the_shortest_timeout(api: str, expected: list[str]) -> None:
    parts = {"call": "timeout: 8s", "users": "rate: 9/s, timeout: 6s", "faults": CRASH}

    assert list_values("queue_timeout", where="api", api=api, **parts) == expected


@pytest.mark.parametrize(
    ("connection", "expected"),
    [
        ("{pool: 5, pool_timeout: 4s}", [{"pool_timeout": "3s"}]),
        ("{pool: 5, pool_timeout: 2s}", []),
        ("{pool: 1, streams: 100}", []),
        ("new", []),
    ],
)
def test_only_a_longer_wait_for_a_pool_is_bounded(connection: str, expected: list[object]) -> None:
    parts = {"users": "rate: 9/s, timeout: 6s", "faults": CRASH}

    assert list_connection_settings("pool_timeout", connection, **parts) == expected


def test_sessions_get_pings_and_keep_reconnecting() -> None:
    users = "sessions: 9, client: ws, session: {stop_on: disconnect}"

    settings, _ = explain("pings", where="users", users=users)

    assert settings == {
        "load.users.connection.keepalive": {"interval": "10s", "timeout": "5s", "tcp": False},
        "load.users.session.stop_on": "never",
    }


def test_timeout_of_the_users_is_found_behind_two_calls() -> None:
    services = "{web: {ports: ['80:80'], calls: [{to: api}]}, api: {calls: [{to: db}]}, db: {}}"

    changes = propose(
        "timeout", "", "db", "timeout", services=services, users="rate: 9/s, timeout: 3s"
    )

    assert changes == [{"load.users.timeout": "12s"}, {"load.users.timeout": "48s"}]


def test_limit_for_all_clients_is_raised_without_a_note_even_behind_a_proxy() -> None:
    services = """{web: {ports: ['80:80'], software: nginx, calls: [{to: api}]}, app: {},
        api: {ports: ['81:80'], calls: [{to: app, rate_limit: {rate: 40/s}}]}}"""
    cause = {"where": "api", "code": "rate_limit", "services": services}

    (change,) = list_changes("call_limit", **cause)

    assert (change.title.params["rate"], change.notes) == (80, ())
    assert not propose("real_address", **cause)


def test_pools_of_several_callers_share_the_quota() -> None:
    call = "{to: bank, connection: {pool: 50}}"
    services = f"""{{web: {{replicas: 3, ports: ['80:80'], calls: [{{to: api}}, {call}]}},
        api: {{replicas: 4, calls: [{call}]}}}}"""

    values = list_values(
        "smaller_pools", "", "bank", services=services, external="{bank: {connections: 77}}"
    )

    assert values == [11, 11]


def test_full_workers_get_connection_reuse_for_the_calls_that_they_wait_for() -> None:
    parts = {
        "call": "connection: {pool: 9, requests: 2}",
        "api": "work: {cpu: 4ms, connect_cpu: 0s}",
    }

    assert propose("reuse_connections", code="workers", **parts) == [{f"{WEB_CALL}.requests": 1000}]


def test_probes_against_ipvs_are_for_the_server_even_behind_a_gateway() -> None:
    outside = "{nat_gateway: {idle_timeout: 350s}}"

    changes = propose("tcp_keepalive", where="api", code="ipvs_timeout", outside=outside)

    assert changes == [{"api.sysctls.tcp_keepalive_time": 600}]


def test_only_a_service_that_finishes_abandoned_work_and_stores_no_data_cancels_it() -> None:
    parts = {"where": "api", "users": "rate: 9/s, timeout: 6s", "faults": CRASH}

    assert list_values("cancel", **parts) == ["cancel"]
    assert not propose("cancel", api="work: {on_disconnect: skip-queued}", **parts)
    assert not propose("cancel", api="software: postgres, work: {on_disconnect: finish}", **parts)


def test_only_a_channel_from_within_the_swarm_is_spread_over_the_tasks() -> None:
    def count_changes(source: str) -> int:
        load = f"{{users: {{from: {source}, to: 'web:80', rate: 9/s, {CHANNEL}}}}}"
        return len(propose("round_robin", load=load))

    assert (count_changes("api"), count_changes("outside")) == (1, 0)


@pytest.mark.parametrize(("discovery", "new"), [("once", "5s"), ("15s", None)])
def test_second_replica_of_a_proxy_keeps_no_stale_addresses(
    discovery: str, new: str | None
) -> None:
    (change,) = list_changes("second_replica", call=f"discovery: {discovery}")

    assert change.cli_overrides.get("services.web.calls[0].discovery") == new
    assert change.split() == (change,)
