"""Settings that can be behind a slow request or transfer, although no resource is busy."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest

from netsim.analysis.capacity.bottlenecks import delays, packet_costs, transfers
from netsim.analysis.capacity.host_network import plan_host_network
from netsim.analysis.capacity.trial import Trial
from netsim.core.stats.intervals import Estimate
from netsim.network.model.entities import Model
from netsim.scenario.problems import format_key_path
from tests.analysis.capacity.trials import get_relief, make_trial, make_web, send, spend
from tests.results.made_up import S, Sent, make_model, make_requests, near

P99 = "[users.latency.p99 < 50ms]"


def make_shop() -> Model:
    """Return a swarm in which a request to web waits for three calls to db and six to cache."""
    calls = (
        "[{to: db, count: 3}, {to: cache, count: 6, parallel: true}, {to: partner}, "
        "{to: mail, count: 9, wait: false}]"
    )
    return make_web(
        f"work: {{cpu: 5ms, io_wait: 9ms}}, calls: {calls}",
        "db: {work: {cpu: 2ms, io_wait: 1ms}, sysctls: {tcp_slow_start_after_idle: 0}}, "
        "cache: {}, mail: {work: {cpu: 1ms, io_wait: 1s}}",
        external="{partner: {response_time: 30ms}}",
        outside="{rtt: 40ms}",
        thresholds=P99,
    )


def find_causes(times_s: dict[str, float]) -> dict[str, tuple[str, list[str]]]:
    found = delays.find_delay_bottlenecks(make_trial(make_shop(), sent=spend(times_s)))
    return {each.cause_code: (each.owner_name, sorted(get_relief(each))) for each in found}


def test_delays_are_the_large_parts_of_a_latency_that_misses_its_threshold() -> None:
    parts_s = {"app.work": 0.02, "queue:cpu": 0.05, "queue:tcp_window": 0.016, "wire": 0.014}

    found = delays.list_delays(make_trial(make_shop(), sent=spend(parts_s)))

    assert [each.component for each in found] == ["queue:cpu", "app.work", "queue:tcp_window"]
    first = found[0]
    figures_s = first.time_s, first.total_s, first.allowed_s, first.unqueued_s
    assert figures_s == pytest.approx((0.05, 0.1, 0.05, 0.05), rel=0.01)
    assert not delays.list_delays(make_trial(make_shop(), sent=spend({"app.work": 0.049})))


@pytest.mark.parametrize(
    ("statistic", "parts_s"),
    [
        ("p50", {"app.work": 0.01}),
        ("p99", {"wire": 0.2}),
        ("max", {"wire": 0.2}),
        ("mean", {"app.work": 0.008, "wire": 0.04}),
    ],
)
def test_latency_is_split_at_its_statistic(statistic: str, parts_s: dict[str, float]) -> None:
    sent = Sent(0, 100, 160, latency_s=0.01), Sent(0, 100, 40, latency_s=0.2, stage="wire")

    found = delays.split_latency_s(make_trial(make_model(), sent=sent), "users", statistic)

    assert dict(found) == pytest.approx(parts_s, rel=0.01)


def test_throughput_of_users_gives_the_latency_that_they_allow() -> None:
    model = make_model(load=send("users: 50"), thresholds="[users.throughput > 250/s]")
    users = replace(make_requests(*spend({"app.work": 0.08})), users=50)

    allowed = delays.iter_allowed_latencies(make_trial(model, workloads={"users": users}))

    # A cycle takes 50 / 200 s, and must take 50 / 250 s. The last requests end after the run.
    assert list(allowed) == [("users", "mean", pytest.approx(0.08 - 0.05, rel=0.01))]


CHAIN = {"round_trips": ("web", ["services.web.calls[0].count"])}
PARTNER = {"external": ("partner", ["external.partner"])}
CLIENTS = {"client_rtt": ("users", ["external.partner.rtt", "outside.rtt"])}
SLOW_START = [f"services.{name}.sysctls.tcp_slow_start_after_idle" for name in ("cache", "web")]


@pytest.mark.parametrize(
    ("component", "causes"),
    [
        ("app.work", CHAIN | {"service_time": ("db", ["services.db.work.cpu"])}),
        ("app.wait", CHAIN | PARTNER | {"service_time": ("web", ["services.web.work.io_wait"])}),
        ("outside", CHAIN | PARTNER | CLIENTS),
        ("veth", CHAIN),
        ("queue:tcp_window", {"slow_start": ("cache", SLOW_START)}),
        ("queue:cpu", {}),
    ],
)
def test_largest_delay_names_the_settings_for_which_a_request_waits(
    component: str, causes: dict[str, tuple[str, list[str]]]
) -> None:
    assert find_causes({component: 0.08}) == causes


def test_usual_delay_is_no_cause_if_only_a_queue_takes_it_over_the_threshold() -> None:
    assert find_causes({"app.work": 0.045, "queue:cpu": 0.02}) == {}


def test_external_service_keeps_its_distance_while_the_clients_come_closer() -> None:
    trial = make_trial(make_shop(), sent=spend({"outside": 0.08}))

    found = {each.cause_code: each for each in delays.find_delay_bottlenecks(trial)}

    assert get_relief(found["client_rtt"]) == {"external.partner.rtt": 0.04 * S, "outside.rtt": 1}
    assert found["external"].description.params["time_s"] == near(0.03 + 0.04)


def test_time_on_the_wire_names_the_wan() -> None:
    model = make_model(
        nodes="{a: {role: manager, labels: {site: a}}, b: {labels: {site: b}}}",
        fabric="{wan: {latency: 40ms, rate: 1Gbit}}",
        thresholds=P99,
    )

    (found,) = delays.find_delay_bottlenecks(make_trial(model, sent=spend({"wire": 0.08})))

    wan = get_relief(found)["fabric.wan"]
    assert (found.cause_code, wan.latency, wan.rate) == ("wan_latency", 1, 10**9)


@pytest.mark.parametrize(
    ("parts_ms", "allowed_ms", "costly"),
    [
        ({"app.work": 8, "veth": 1, "vxlan.encap": 1}, 0, ("virtual_network", 0.2)),
        ({"app.work": 9, "veth": 1}, 0, None),
        ({"app.work": 9, "veth": 1}, 9.5, ("virtual_network", 0.1)),  # It alone is the excess.
        ({"app.work": 5, "esp.encrypt": 4, "veth": 1, "queue:cpu": 90}, 0, ("encryption", 0.4)),
        ({"app.work": 7, "esp.encrypt": 3, "queue:cpu": 90}, 0, None),
    ],
)
def test_network_stages_are_costly_if_they_take_the_time_or_fill_the_queue(
    parts_ms: dict[str, int], allowed_ms: float, costly: tuple[str, float] | None
) -> None:
    assert packet_costs.find_costly_part(Counter(parts_ms), allowed_ms) == costly


@pytest.mark.parametrize(
    ("stage", "code", "key"),
    [
        ("proxy", "userland_proxy", "nodes.node.userland_proxy"),
        ("esp.decrypt", "encryption", "networks.secret.encrypted"),
    ],
)
def test_costly_stage_is_relieved_by_turning_it_off(stage: str, code: str, key: str) -> None:
    model = make_model(networks="{plain: {}, secret: {encrypted: true}}", thresholds=P99)
    slow, fast = (make_trial(model, sent=spend({stage: time_s})) for time_s in (0.08, 0.04))

    (found,) = packet_costs.find_packet_cost_bottlenecks(slow)

    assert (found.cause_code, found.owner_name, get_relief(found)) == (code, "users", {key: False})
    assert not any(packet_costs.find_packet_cost_bottlenecks(fast))


def test_services_that_call_each_other_move_to_the_host_network_together() -> None:
    model = make_model(
        nodes="{node: {role: manager}}",
        services="{web: {ports: ['80:8080'], calls: [{to: db}]}, db: {}, "
        "job: {calls: [{to: log}]}, log: {}}",
    )

    values = {format_key_path(k): x for k, x in plan_host_network(model, "users").items()}

    assert values == {
        "services.db.networks": ["host"],
        "services.web.networks": ["host"],
        "services.web.ports[0]": {"published": 80, "target": 80, "mode": "host"},
    }


def upload(speed_mbps: float, threshold: str, nic: str = "", outside: str = "") -> Trial:
    """Return a trial that sends 100 MB in two flows. A window of 1 MiB allows each 84 Mbit/s."""
    model = make_web(
        "sysctls: {tcp_rmem_max: 2097152}",
        nodes=f"{{node: {{role: manager, nic: {{{nic}}}}}}}",
        outside=f"{{rtt: 100ms, {outside}}}",
        load=send("bulk: 100MB, flows: 2"),
        thresholds=f"[users.{threshold}]",
    )
    trial = make_trial(model)
    measured = trial.metrics.workloads["users"]
    speed = Estimate(speed_mbps * 1e6)
    trial.metrics.workloads["users"] = measured.model_copy(update={"speed_bps": speed})
    return trial


@pytest.mark.parametrize(
    ("threshold", "factors"),
    [("goodput > 400Mbit", [2.5]), ("latency.max < 4s", [1.25]), ("goodput > 150Mbit", [])],
)
def test_transfer_is_slow_by_the_factor_that_its_threshold_needs(
    threshold: str, factors: list[float]
) -> None:
    found = transfers.iter_slow_bulk_transfers(upload(160, threshold))

    assert list(found) == [("users", 160e6, factor) for factor in factors]


@pytest.mark.parametrize(
    ("nic", "outside", "code", "relief"),
    [
        ("flow_rate: 50Mbit", "", "flow_rate", {"nodes.node.nic.flow_rate": None}),
        ("", "rate: 60Mbit", "client_link", {"outside.rate": None}),
        ("", "loss: 1%", "packet_loss", {"outside.loss": 0}),
    ],
)
def test_lowest_ceiling_of_a_slow_transfer_is_its_candidate(
    nic: str, outside: str, code: str, relief: dict[str, object]
) -> None:
    (found,) = transfers.find_transfer_bottlenecks(upload(80, "goodput > 400Mbit", nic, outside))

    assert (found.cause_code, get_relief(found), found.demand) == (code, relief, 5)


@pytest.mark.parametrize(
    ("speed_mbps", "nic", "is_candidate", "is_proven"),
    [
        (160, "", True, True),
        (100, "", True, False),  # Less than 70% of the ceiling of 168 Mbit/s.
        (20, "", False, False),  # Less than 15%.
        (140, "rate: 150Mbit", False, False),
    ],
)
def test_window_explains_a_transfer_that_has_about_its_rate(
    speed_mbps: int, nic: str, *, is_candidate: bool, is_proven: bool
) -> None:
    trial = upload(speed_mbps, "goodput > 400Mbit", nic)

    found = list(transfers.find_transfer_bottlenecks(trial))

    assert [x.cause_code for x in found] == ["tcp_buffers"] * is_candidate
    assert all(get_relief(x)["services.web.sysctls.tcp_rmem_max"] == 16 * 2**20 for x in found)
    assert [x.code for x in transfers.list_reached_ceilings(trial)] == ["tcp_buffers"] * is_proven


@pytest.mark.parametrize(
    ("key", "ends"),
    [("request_size", ("outside", "web.1")), ("response_size", ("web.1", "outside"))],
)
def test_larger_message_of_a_request_is_its_transfer(key: str, ends: tuple[str, str]) -> None:
    model = make_web(
        load=send(f"rate: 1/s, {key}: 1MB"), outside="{rtt: 30ms, rate: 50Mbit}", thresholds=P99
    )

    transfer = transfers.find_transfer(model, ("load", "users"))
    (found,) = transfers.find_transfer_bottlenecks(
        make_trial(model, sent=spend({"queue:outside_window": 0.2}))
    )

    assert (transfer.sender, transfer.receiver, transfer.size_bytes) == (*ends, 10**6)
    assert transfer.rtt_s == pytest.approx(0.03, rel=0.02)
    assert (found.cause_code, found.demand) == ("client_link", pytest.approx(4, rel=0.01))
