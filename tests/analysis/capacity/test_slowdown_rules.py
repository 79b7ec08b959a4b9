"""Each reason for slowness is named only from its own limit on, on made-up measurements."""

from __future__ import annotations

from typing import Any

import pytest

from netsim.analysis.capacity.balancing import estimate_burst_wait_s, explain_balancing
from netsim.analysis.capacity.slowdowns import explain_slowdowns
from netsim.analysis.capacity.trial import Trial
from netsim.network.limits.alignment import find_aligned_entry
from netsim.network.model.entities import Model
from tests.analysis.capacity.trials import (
    connect,
    make_endpoints,
    make_task,
    make_trial,
    make_web,
    send,
    spend,
    use_workers,
)
from tests.results.made_up import (
    USERS,
    Sent,
    make_account,
    make_model,
    make_requests,
    make_resource,
    make_steady_requests,
    near,
)


def find(code: str, trial: Trial) -> list[dict[str, Any]]:
    return [x.params for x in explain_slowdowns(trial) if x.code == f"slowdown.{code}"]


def make_cluster(keys: str = "", connection: str = "new", algorithm: str = "random") -> Model:
    """Return six nodes with eight tasks, which each serve one request in 20 ms."""
    return make_web(
        f"replicas: 8, work: {{io_wait: 20ms, workers: 1}}, {keys}",
        nodes="{node: {role: manager, count: 6}}",
        outside=f"{{rtt: 1us, load_balancer: {{algorithm: {algorithm}}}}}",
        load=send(f"rate: 200/s, connection: {connection}"),
    )


def make_uneven_trial(model: Model, busiest: int = 9000, **usage: Any) -> Trial:
    tasks = map(make_task, (busiest, 10_000 - busiest, 0, 0, 0, 0, 0, 0))
    return make_trial(model, connections=connect(**usage), endpoints=make_endpoints(web=tasks))


@pytest.mark.parametrize(
    ("cluster", "usage", "mechanism"),
    [
        ({}, {"opened": 10_000}, "kept_connections"),  # Each has had two requests.
        ({}, {"opened": 10_001}, None),
        ({}, {"balancer": ""}, None),
        ({}, {"balancer": "dns"}, "kept_connections"),
        ({}, {"balancer": "dns", "opened": 20_000}, "dns_answer"),
        ({"keys": "ipvs: {scheduler: sh}"}, {"opened": 20_000}, "scheduler"),
        ({"keys": "ipvs: {persistence: 5m}"}, {"opened": 20_000}, "scheduler"),
        ({"algorithm": "round-robin"}, {"opened": 20_000}, "aligned_round_robin"),
        ({"connection": "{pool: 6}"}, {"opened": 6}, "same_first_tasks"),
        ({"connection": "{pool: 6}"}, {"opened": 6, "busiest": 7000}, "kept_connections"),
    ],
)
def test_mechanism_of_uneven_balancing(
    cluster: dict[str, str], usage: dict[str, Any], mechanism: str | None
) -> None:
    found = explain_balancing(make_uneven_trial(make_cluster(**cluster), **usage), "web")

    assert (found and found.mechanism) == mechanism


def test_imbalance_names_the_caller_and_the_share_of_the_busiest_task() -> None:
    trial = make_uneven_trial(make_cluster())

    found = explain_balancing(trial, "web")

    assert (found.caller, found.tasks, found.busiest_share) == ("users", 8, 0.9)
    assert (found.connections, found.requests) == (50, 20_000)
    assert find("imbalance", trial) == [found.to_message().params]


@pytest.mark.parametrize(("median_s", "shares"), [(0.1, [0.45]), (0.04, [0.5]), (0.025, [])])
def test_strict_turns_explain_at_most_half_of_a_burst(median_s: float, shares: list[float]) -> None:
    """Six requests of 20 ms arrive 5 ms apart, so their task falls behind by 90 ms."""
    model = make_cluster(algorithm="round-robin")

    found = find("strict_turns", make_trial(model, sent=spend({"queue:workers": median_s})))

    # The network adds a fraction of a millisecond.
    assert estimate_burst_wait_s(model, find_aligned_entry(model)) == pytest.approx(0.09, rel=0.01)
    assert [each["share"] for each in found] == pytest.approx(shares, rel=0.05)


@pytest.mark.parametrize(
    ("busy", "shares"), [((92, 10, 18), [0.4]), ((92, 30, 28), []), ((88, 10, 10), [])]
)
def test_task_is_hot_if_it_is_busy_and_the_mean_is_below_half_of_that(
    busy: tuple[int, ...], shares: list[float]
) -> None:
    pools = (use_workers(f"web.{slot}", 50, each) for slot, each in enumerate(busy, 1))

    found = find("hot_tasks", make_trial(make_web("replicas: 3"), *pools))

    assert [each["share"] for each in found] == near(shares)


@pytest.mark.parametrize(("delayed", "shares"), [(240, [0.012]), (160, [])])
def test_second_syn_is_named_from_one_percent_of_the_requests(
    delayed: int, shares: list[float]
) -> None:
    accounts = {USERS: make_account([5000, 25_000])}
    trial = make_trial(make_model(), connections=connect(port_reused=delayed), accounts=accounts)

    names = {"caller": "users", "callee": "web", "reason": "port_reused"}
    assert find("syn_retransmitted", trial) == [names | {"share": each} for each in shares]


@pytest.mark.parametrize(
    ("periods", "shares", "is_delay"), [(9, [], False), (40, [], True), (60, [0.06], True)]
)
def test_throttling_is_mentioned_from_one_percent_and_named_from_five(
    periods: int, shares: list[float], *, is_delay: bool
) -> None:
    task = make_task(100, cpu_periods=1000, throttled_periods=periods)
    trial = make_trial(
        make_model(thresholds="[users.latency.p99 < 50ms]"),
        sent=spend({"queue:cpu": 0.06, "app.work": 0.02}),
        endpoints=make_endpoints(web=[task, task]),
    )

    (delay,) = find("largest_delay", trial)

    assert (delay["component"], delay["share"]) == ("queue:cpu", near(0.75))
    assert delay["is_throttled"] == is_delay
    assert [each["share"] for each in find("throttled", trial)] == shares


@pytest.mark.parametrize(
    ("requests", "opened", "shares"), [(40, 50, [0.04]), (60, 50, []), (40, 20_000, [])]
)
def test_new_task_is_idle_below_a_quarter_of_its_share_if_connections_are_kept(
    requests: int, opened: int, shares: list[float]
) -> None:
    """One of three tasks runs for 60% of the time, so it should get about 20% of the requests."""
    trial = make_trial(
        make_model(operations="[{at: 40s, scale: {web: 3}}]"),
        connections=connect(opened=opened),
        endpoints=make_endpoints(web=map(make_task, (500, 500 - requests, requests))),
    )

    assert [each["share"] for each in find("idle_new_tasks", trial)] == shares


@pytest.mark.parametrize(("mesh_bytes", "shares"), [(120, [0.12]), (80, [])])
def test_routing_mesh_is_named_from_a_tenth_of_the_busiest_link(
    mesh_bytes: int, shares: list[float]
) -> None:
    link = make_resource("node-2/eth0.tx", "nic_tx", 0.2, bytes_sent=1000)
    trial = make_trial(make_model(), link, mesh_bytes={("node-2", "outbound"): mesh_bytes})

    side = {"node": "node-2", "direction": "outbound"}
    assert find("mesh_traffic", trial) == [side | {"share": each} for each in shares]


@pytest.mark.parametrize(("busy", "shares"), [(0.95, [0.95]), (0.85, [])])
def test_link_is_named_if_it_is_busy_while_a_short_workload_runs(
    busy: float, shares: list[float]
) -> None:
    keys = "from: outside, to: 'web:80', rate: 200/s"
    trial = make_trial(
        make_model(load=f"{{users: {{{keys}}}, late: {{{keys}, start: 75s}}}}"),
        make_resource("node-1/eth0.tx", "nic_tx", [0, 0, 0, busy]),
        workloads={"users": make_steady_requests(), "late": make_requests(Sent(75, 100))},
    )

    assert [each["share"] for each in find("while_active", trial)] == near(shares)


@pytest.mark.parametrize(("busy", "count"), [((0.95, 0.4), 1), ((0.95, 0.6), 0), ((0.85, 0.1), 0)])
def test_bond_is_named_if_one_link_is_full_and_another_half_idle(
    busy: tuple[float, float], count: int
) -> None:
    model = make_web(nodes="{node: {role: manager, nic: {bond: {mode: balance}}}}")
    names = model.nodes["node-1"].tx_queue_names_per_link
    links = (make_resource(x, "nic_tx", [0, y]) for x, y in zip(names, busy, strict=True))

    found = find("bond_link", make_trial(model, *links))

    assert [(each["node"], each["runs"]) for each in found] == [("node-1", 2)] * count
