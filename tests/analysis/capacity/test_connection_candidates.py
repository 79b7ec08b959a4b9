"""Pools, tables, limits on calls and timeouts as possible bottlenecks."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.bottlenecks import (
    blockages,
    call_limits,
    connections,
    egress,
    timeouts,
)
from netsim.network.build import build_model
from netsim.results.records.run_record import CallLimitRecord
from netsim.scenario.replace import replace_values
from tests.analysis.capacity.trials import (
    STEADY,
    connect,
    describe,
    fail,
    get_relief,
    make_trial,
    make_web,
    send,
    spend,
    use_workers,
)
from tests.results.made_up import S, Sent, make_failure, make_model, near

CALL = "services.web.calls[0]"


@pytest.mark.parametrize(
    ("connection", "sent", "demand", "key"),
    [
        # By Little's law, 200 req/s that each hold a connection for 50 ms need ten of them.
        ("{pool: 40}", spend({"app.work": 0.05, "queue:connection": 0.15}), 0.25, "pool"),
        ("{pool: 4}", spend({"app.work": 0.05}), 2.5, "pool"),
        ("{pool: 4, streams: 5}", spend({"app.work": 0.05}), 0.5, "streams"),
        ("{pool: 40}", (Sent(0, 100, 10, "timeout", 3),), 0.75, "pool"),
    ],
)
def test_pool_of_a_workload_follows_littles_law(
    connection: str, sent: tuple[Sent, ...], demand: float, key: str
) -> None:
    model = make_model(load=send(f"rate: 200/s, timeout: 3s, connection: {connection}"))

    (found,) = connections.find_client_pool_bottlenecks(make_trial(model, sent=sent))

    relief = {f"load.users.connection.{key}": 1000}
    assert describe([found]) == [("client_pool", "users", min(1, demand), relief)]
    assert (found.demand, found.is_on_load_generator) == (near(demand), True)


@pytest.mark.parametrize(
    ("call", "demand"),
    [
        # 150 req/s make two calls each. At db, a call waits for 10 ms and then takes 20 ms.
        ("to: db, connection: {pool: 12}", 0.75),
        ("to: db, connection: {pool: 12, streams: 3}", 0.25),
        ("to: partner, connection: {pool: 200}", 0.75),
    ],
)
def test_pool_of_a_call_follows_littles_law_in_the_busiest_task(call: str, demand: float) -> None:
    model = make_web(
        f"replicas: 2, calls: [{{{call}, count: 2}}]",
        "db: {}",
        external="{partner: {response_time: 500ms, rtt: 1us}}",
    )
    pools = (
        use_workers("web.1", 50, 1),
        use_workers("web.2", 150, 1),
        use_workers("db.1", 400, 8, wait_sum_ps=400 * S),
    )

    (found,) = connections.find_service_pool_bottlenecks(make_trial(model, *pools))

    assert (found.owner_name, found.demand) == ("web", near(demand))
    assert found.calls == [("services", "web", "calls", 0)]


@pytest.mark.parametrize(
    ("work", "call", "is_candidate"),
    [
        ("workers: 4", "", False),
        ("workers: 5", "", True),
        ("workers: 4, blocking: false", "", True),
        ("workers: 4", "wait: false", True),
        ("workers: 4", "count: 2", False),
        ("workers: 4", "count: 2, parallel: true", True),
    ],
)
def test_pool_with_a_connection_for_each_worker_limits_nothing(
    work: str, call: str, *, is_candidate: bool
) -> None:
    keys = f"work: {{{work}}}, calls: [{{to: db, connection: {{pool: 4}}, {call}}}]"

    found = connections.find_service_pool_bottlenecks(make_trial(make_web(keys, "db: {}")))

    assert any(found) == is_candidate


@pytest.mark.parametrize(
    ("keys", "code", "utilization", "key"),
    [
        ("work: {connections: 20}", "connections", 1, "work.connections"),
        ("work: {connections: 80}", "connections", 0.5, "work.connections"),
        ("ulimits: {nofile: 900}", "open_files", 0.5, "ulimits.nofile"),
    ],
)
def test_refused_requests_make_the_limit_on_connections_a_candidate(
    keys: str, code: str, utilization: float, key: str
) -> None:
    """The users keep up to 50 connections."""
    trial = make_trial(make_web(keys), sent=fail(0.02, "refused"))

    found = connections.find_connection_cap_bottlenecks(trial)

    assert describe(found) == [(code, "web", utilization, {f"services.web.{key}": 10**6})]


def test_limit_on_connections_with_room_needs_one_percent_of_refusals() -> None:
    trial = make_trial(make_web("work: {connections: 80}"), sent=fail(0.005, "refused"))

    assert not any(connections.find_connection_cap_bottlenecks(trial))


@pytest.mark.parametrize(
    ("failure", "estimates"), [("conntrack", [True, False]), ("timeout", [True])]
)
def test_conntrack_table_is_an_estimate_until_a_run_has_filled_it(
    failure: str, estimates: list[bool]
) -> None:
    model = make_web(
        nodes="{node: {role: manager, sysctls: {nf_conntrack_max: 30000}}}",
        load=send("rate: 200/s, connection: new"),
    )

    found = connections.find_port_and_conntrack_limits(
        make_trial(model, failures=[make_failure(failure, 1, 2)])
    )

    tables = [each for each in found if each.cause_code == "conntrack"]
    assert [each.is_utilization_analytical_estimate for each in tables] == estimates
    assert tables[0].utilization == pytest.approx(200 * 120 / 30_000, rel=0.01)
    assert get_relief(tables[0])["load.users.connection"].kind == "pool"


def test_reused_port_is_relieved_by_a_newer_kernel_where_it_is_old() -> None:
    model = make_model(nodes="{old: {role: manager, kernel: '5.4'}, new: {kernel: '6.8'}}")

    (found,) = connections.find_port_reuse_bottlenecks(
        make_trial(model, connections=connect(port_reused=4))
    )

    assert (found.cause_code, found.owner_name) == ("port_reuse", "web")
    assert connections.plan_newer_kernel(model) == {("nodes", "old", "kernel"): "5.9"}
    assert not any(connections.find_port_reuse_bottlenecks(make_trial(model)))


@pytest.mark.parametrize(
    ("limit", "delayed", "rejected", "utilizations", "demand"),
    [
        ("limit: {concurrency: 8}", 0, 0, [], 0),
        ("limit: {concurrency: 8}", 300, 0, [0.3], 1),
        ("limit: {concurrency: 8}", 300, 200, [1], 1.25),
        ("rate_limit: {rate: 250/s}", 300, 0, [0.3], 1),
        ("rate_limit: {rate: 150/s, burst: 99999}", 0, 0, [1], 1),  # The burst will run out.
    ],
)
def test_limit_on_calls_ranks_by_the_calls_that_wait_unless_it_rejects_some(
    limit: str, delayed: int, rejected: int, utilizations: list[float], demand: float
) -> None:
    model = make_web(f"calls: [{{to: db, {limit}}}]", "db: {}")
    (spec,) = model.scenario.services["web"].calls[0].limits
    record = CallLimitRecord("web", spec, 1000, delayed, rejected)

    found = list(call_limits.find_call_limit_bottlenecks(make_trial(model, call_limits=[record])))

    relief = {f"{CALL}.{limit.partition(':')[0]}": None}
    assert describe(found) == [(spec.kind, "web", each, relief) for each in utilizations]
    assert all(each.demand == demand for each in found)


@pytest.mark.parametrize(
    ("key", "failure", "utilization"),
    [("ports", "timeout", 0.4), ("ports_per_node", "gateway_ports", 1)],
)
def test_gateway_ports_are_full_if_requests_failed_for_lack_of_them(
    key: str, failure: str, utilization: float
) -> None:
    """200 connections per second each hold a port for 10 s."""
    model = make_web(
        "calls: [{to: partner, connection: new}]",
        external="{partner: {rtt: 1us}}",
        outside=f"{{nat_gateway: {{{key}: 5000, reuse_delay: 10s}}}}",
    )
    trial = make_trial(model, failures=[make_failure(failure, 1, 2, where="partner")])

    found = egress.find_gateway_bottlenecks(trial)

    relief = {f"outside.nat_gateway.{key}": 10**8}
    assert describe(found) == [("gateway_ports", "partner", utilization, relief)]


@pytest.mark.parametrize("has_failed", [False, True])
def test_idle_timeout_of_a_gateway_is_a_candidate_if_it_broke_a_connection(
    *, has_failed: bool
) -> None:
    model = make_web(
        "calls: [{to: partner, connection: {pool: 2}}]",
        external="{partner: {rtt: 1ms}}",
        outside="{nat_gateway: {ports: 5000, idle_timeout: 4m}}",
    )
    failures = [make_failure("gateway_timeout", 1, 2, where="partner")] * has_failed

    found = describe(egress.find_gateway_bottlenecks(make_trial(model, failures=failures)))

    expected = ("gateway_timeout", "web", 1, {"outside.nat_gateway.idle_timeout": None})
    assert (expected in found) == has_failed


@pytest.mark.parametrize(
    ("rps", "failure", "demands"),
    [
        (160, "timeout", {"rate_limit": 1.25}),
        (250, "timeout", {}),
        (250, "connections", {"connections": 0}),
    ],
)
def test_limit_of_an_external_service_is_a_candidate_if_it_is_exceeded_or_has_refused(
    rps: int, failure: str, demands: dict[str, float]
) -> None:
    model = make_web(
        "calls: [{to: partner}]",
        external=f"{{partner: {{connections: 500, rate_limit: {{rate: {rps}/s}}}}}}",
    )
    trial = make_trial(model, failures=[make_failure(failure, 1, 2, where="partner")])

    found = list(egress.find_external_limit_bottlenecks(trial))

    assert {each.cause_code: each.demand for each in found} == near(demands)
    assert [get_relief(x) for x in found] == [{f"external.partner.{x}": None} for x in demands]


@pytest.mark.parametrize(
    ("sent", "reliefs"),
    [
        (fail(0.02, "timeout"), [{f"{CALL}.timeout": 128 * S}, {"load.users.timeout": 192 * S}]),
        (fail(0.02, "reset"), [{f"{CALL}.timeout": 128 * S}]),
        (fail(0.02, "refused"), [{f"{CALL}.timeout": 128 * S}]),
        (fail(0.005, "timeout"), []),
    ],
)
def test_timeouts_that_can_explain_errors_are_candidates_from_the_tightest(
    sent: tuple[Sent, ...], reliefs: list[dict[str, int]]
) -> None:
    model = make_web(
        "calls: [{to: db, timeout: 2s}, {to: ads, timeout: 10ms, optional: true}]",
        "db: {}, ads: {}",
        load=send("rate: 200/s, timeout: 3s"),
    )

    found = list(timeouts.find_timeout_bottlenecks(make_trial(model, sent=sent)))

    assert [get_relief(each) for each in found] == reliefs
    texts = [{"client": "web", "callee": "db", "timeout_s": 2}]
    assert [each.description.params for each in found[:1]] == texts[: len(reliefs)]


@pytest.mark.parametrize(
    ("retry_on", "outcome", "is_candidate"),
    [("any", "timeout", True), ("any", "refused", False), ("no-connection", "timeout", False)],
)
def test_retries_are_a_candidate_if_they_repeat_work_after_timeouts(
    retry_on: str, outcome: str, *, is_candidate: bool
) -> None:
    model = make_model(load=send(f"rate: 200/s, retries: {{max: 2, retry_on: {retry_on}}}"))

    found = timeouts.find_retry_storm_bottlenecks(make_trial(model, sent=fail(0.02, outcome)))

    retries = [get_relief(each)["load.users.retries"].max for each in found]
    assert retries == [0] * is_candidate


@pytest.mark.parametrize(
    ("keys", "is_candidate"),
    [
        ("work: {io_wait: 16m}", True),
        ("work: {io_wait: 14m}", False),
        ("work: {io_wait: 16m}, sysctls: {tcp_keepalive_time: 600}", False),
    ],
)
def test_ipvs_forgets_a_response_that_takes_more_than_15_minutes(
    keys: str, *, is_candidate: bool
) -> None:
    found = list(timeouts.find_late_response_bottlenecks(make_trial(make_web(keys))))

    assert [(x.cause_code, x.owner_name) for x in found] == [("ipvs_timeout", "web")] * is_candidate
    assert all(get_relief(x)["services.web.sysctls.tcp_keepalive_time"] < 900 for x in found)


@pytest.mark.parametrize(
    ("sent", "is_candidate"),
    [(STEADY, False), (fail(0.02, "dns"), True), (spend({"dns.retry": 5}), True)],
)
def test_calls_without_a_dns_cache_are_a_candidate_if_queries_were_lost(
    sent: tuple[Sent, ...], *, is_candidate: bool
) -> None:
    model = make_web("calls: [{to: db}, {to: ads, dns: {cache: true}}]", "db: {}, ads: {}")

    found = timeouts.find_dns_query_loss_bottlenecks(make_trial(model, sent=sent))

    assert describe(found) == [("dns", "web", 0.5, {f"{CALL}.dns.cache": True})] * is_candidate


def test_packets_that_exceed_an_mtu_are_relieved_by_the_largest_one() -> None:
    scenario = make_model(nodes="{node: {role: manager}, vpn: {}}").scenario
    model = build_model(
        replace_values(scenario, {("nodes", "vpn", "nic", "mtu"): 1420}), audit=True
    )

    found = describe(timeouts.find_mtu_mismatch_bottlenecks(make_trial(model)))

    relief = {"nodes.node.nic.mtu": 1500, "nodes.vpn.nic.mtu": 1500, "fabric.mtu": None}
    assert found[0] == ("mtu", "users", 0.5, relief)
    assert not any(timeouts.find_mtu_mismatch_bottlenecks(make_trial(make_model())))


def test_node_without_ipvs_blocks_the_routing_mesh() -> None:
    model = make_model(nodes="{node: {role: manager}, lxc: {ipvs: false}}")

    (found,) = blockages.find_blocked_traffic_bottlenecks(make_trial(model))

    assert (found.cause_code, found.utilization) == ("blocked", 1)
    assert get_relief(found) == {"nodes.lxc.ipvs": True}
