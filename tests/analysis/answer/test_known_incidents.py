"""The story and the recommendation for incidents whose right answer is known."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.answer import plan
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.summary import Summary
from tests.analysis.experiments import set_allowances, set_budget
from tests.analysis.recommend.proposals import propose

CASES = Path(__file__).parents[2] / "data" / "advice"
IDLE = {"load": "{}", "thresholds": "[]"}
ONE_CHANNEL = """netsim: 1
duration: 5s
nodes: {manager: {role: manager, count: 3, cores: 16}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: ["80:80"]
    work: {cpu: 100us, workers: 5000}
    calls: [{to: api, client: grpcio, timeout: 1s}]
  api: {replicas: 8, networks: [app], work: {io_wait: 20ms, workers: 2}}
load: {users: {from: outside, to: "web:80", rate: 40/s, connection: {pool: 500}}}
"""
SOCKETS = """netsim: 1
duration: 2s
warmup: 1s
nodes: {box: {sysctls: {nf_conntrack_max: 256}}}
containers: {chat: {node: box-1, ports: ["80:80"]}}
load: {sockets: {from: outside, to: "chat:80", sessions: 300, client: ws}}
"""
TRANSFER = """netsim: 1
duration: 5s
nodes: {box: {count: 2, nic: {rate: 100Mbit}}}
containers:
  source: {node: box-1}
  sink: {node: box-2, ports: ["80:80"]}
load: {copy: {from: source, to: "box-2:80", bulk: 12MB}}
"""


def summarize(name: str, overrides: dict[str, str] | None = None, **options) -> Summary:
    scenario = netsim.load(CASES / f"{name}.yaml", overrides or {})
    return netsim.run(scenario, **{"effort": "verdict", "runs": 1} | options).summary


@pytest.mark.slow
def test_node_that_returns_stays_empty() -> None:
    """See moby/moby#24103."""
    zones = {
        "nodes.worker.labels": "{zone: [a, b]}",
        "services.web.placement.preferences": "[{spread: node.labels.zone}]",
    }

    placement = summarize("no-rebalance", IDLE | zones).final_placement

    assert (placement.emptied_nodes, placement.emptied_zones) == (("worker-2",), ("zone=b",))
    assert placement.services_on_one_node == {"web": "worker-1"}


@pytest.mark.slow
@pytest.mark.parametrize(
    "events",
    [
        {"faults": "[{at: 5s, crash: worker-2}]"},
        {"faults": "[]", "operations": "[{at: 5s, drain: worker-2}]"},
        {"duration": "200s", "operations": "[{at: 90s, update: {web: {force: true}}}]"},
    ],
    ids=["still-down", "still-drained", "rebalanced"],
)
def test_placement_is_not_reported_if_it_cannot_be_better(events: dict[str, str]) -> None:
    assert summarize("no-rebalance", IDLE | events).final_placement is None


@pytest.mark.slow
def test_nodes_that_rejoin_in_turn_each_hold_a_whole_service() -> None:
    """See moby/moby#37810."""
    placement = summarize("rejoin").final_placement

    assert sorted(placement.services_on_one_node.values()) == ["worker-1", "worker-2"]


@pytest.mark.full
def test_forced_update_comes_before_another_node() -> None:
    summary = summarize("no-rebalance", effort="quick", runs=3, failure_matrix=False)
    fix = summary.recommendations[0]

    # 70 req/s of 25 ms on two CPUs.
    assert summary.final_placement.utilization_after == pytest.approx(0.875, abs=0.03)
    assert (fix.goal, list(fix.set)) == ("final_state", ["operations"])
    assert fix.after.p99_s < 0.2 < fix.before.p99_s
    assert summarize("no-rebalance", fix.set | IDLE | {"duration": "200s"}).final_placement is None


@pytest.mark.full
def test_release_that_exits_gets_a_health_check() -> None:
    summary = summarize("broken-release", effort="quick", failure_matrix=False)
    (fix,) = summary.recommendations

    assert (list(fix.set), fix.after.failed_requests) == (["services.web.healthcheck"], 0)
    assert [each.reason.code for each in summary.open_problems] == ["no_change.exits"]


@pytest.mark.full
def test_service_that_users_need_is_unpinned_and_compared_over_one_period() -> None:
    unpinned = {"services.console.placement.constraints": "[]"}
    fixes = [
        summarize("pinned-console", values, effort="quick").recommendations[0]
        for values in ({}, unpinned)
    ]

    assert [list(fix.set) for fix in fixes] == [["services.proxy.placement.constraints"]] * 2
    # Without the change, all of the 10 req/s fail. The tolerance is three standard deviations.
    assert fixes[1].before.failed_requests == pytest.approx(10 * fixes[1].period_s, rel=0.1)


def test_frequent_checks_get_a_usual_start_period_and_say_so() -> None:
    check = {"services.web.healthcheck": "{interval: 20m, start_period: 10s}"}

    (change,) = propose("check_interval", netsim.load(CASES / "no-rebalance.yaml", check), "web")

    assert change.cli_overrides["services.web.healthcheck.start_period"] == "60s"
    assert change.title.params["start_period_s"] == 60


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_one_channel_makes_the_balancing_the_bottleneck() -> None:
    """A task serves 2 / 20 ms = 100 req/s, and all eight 800 req/s."""
    capacity = netsim.run(loads(ONE_CHANNEL), effort="quick", failure_matrix=False).summary.capacity
    imbalance = capacity.imbalance

    assert (capacity.cause.code, capacity.bottlenecks[0].cause.code) == ("imbalance", "workers")
    assert (imbalance.caller, imbalance.service, imbalance.busiest_share) == ("web", "api", 1)
    assert capacity.rps.value == pytest.approx(100, rel=0.1)
    assert imbalance.even_factor == pytest.approx(800 / 40, rel=0.05)


@pytest.mark.slow
def test_utilization_is_that_of_the_time_with_traffic() -> None:
    """The transfer fills its link for 1 s of the 5 s."""
    bottleneck = netsim.run(loads(TRANSFER), effort="verdict", runs=1).bottleneck

    assert bottleneck.utilization.value > 0.95
    assert 0.5 < bottleneck.period_s < 1.1


@pytest.mark.slow
def test_full_link_of_a_short_transfer_is_named_among_other_load() -> None:
    text = TRANSFER.replace("load: {", 'load: {ping: {from: source, to: "box-2:80", rate: 9/s}, ')

    slowdowns = netsim.run(loads(text), effort="verdict", runs=1).summary.slowdowns

    assert [(each.code, each.where) for each in slowdowns] == [("slowdown.while_active", "copy")]


@pytest.mark.slow
def test_full_conntrack_table_gets_a_larger_one() -> None:
    summary = netsim.run(loads(SOCKETS), effort="quick", runs=1, failure_matrix=False).summary

    assert list(summary.recommendations[0].set) == ["nodes.box.sysctls.nf_conntrack_max"]


def test_change_that_no_run_can_test_is_named_without_a_gain(monkeypatch) -> None:
    set_budget(monkeypatch, 1)

    summary = netsim.run(loads(SOCKETS), effort="quick", runs=1, failure_matrix=False).summary

    assert (summary.recommendations, "cure" in summary.skipped_steps) == ((), True)
    assert list(summary.problems[0].untested_cure.set) == ["nodes.box.sysctls.nf_conntrack_max"]


@pytest.mark.full
def test_outage_that_outlasts_an_external_service_gets_a_timeout() -> None:
    fix = summarize("hanging-calls", effort="quick", runs=2).recommendations[0]

    assert (list(fix.set), fix.after.outcome) == (["services.web.calls[0].timeout"], "recovered")


RELEASE = """netsim: 1
duration: 60s
nodes: {box: {role: manager, cores: 1}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: ["80:80"]
    work: {cpu: 10ms, workers: 100}
    calls: [{to: api, connection: new, timeout: 1s}, {to: search, connection: new, timeout: 1s}]
  api: {replicas: 2, networks: [app], image: {startup_time: 14s, shutdown_time: 3s}}
  search: {networks: [app]}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
operations: [{at: 1s, update: {api: {force: true}}}]
faults: [{at: 45s, kill_task: search.1}]
thresholds: [users.errors < 1%]
"""
FULL_LINK = """netsim: 1
duration: 10s
nodes: {store: {count: 3, role: manager, nic: {rate: 100Mbit}}}
services: {tiles: {mode: global, ports: [{published: 80, target: 80, mode: host}]}}
load:
  users: {from: outside, to: "tiles:80", rate: 1040/s, response_size: 25kB, timeout: 2s}
"""


@pytest.mark.full
def test_health_check_comes_first_although_a_second_event_still_fails_requests() -> None:
    summary = netsim.run(loads(RELEASE), effort="quick", runs=2, failure_matrix=False).summary
    plain, whole, *_ = summary.recommendations

    assert (summary.causes[0].code, list(plain.set)) == ("not_ready", ["services.api.healthcheck"])
    assert "change.next_problem" in [note.code for note in plain.notes]
    assert whole.after.error_rate < plain.after.error_rate


@pytest.mark.full
def test_link_that_an_estimated_row_overloads_gets_a_faster_nic(monkeypatch) -> None:
    """The responses need 220 Mbit/s, which three links carry and two do not."""
    steps = (plan.THRESHOLDS, plan.FIGURES, plan.FIRST_ROW_CURE, plan.FURTHER_ROW_CURES)
    monkeypatch.setattr(plan, "STEPS", steps)
    set_allowances(monkeypatch, rows_s=0.01, cheap_step_s=0, cheap_runs_s=0.01)

    summary = netsim.run(loads(FULL_LINK), effort="quick", runs=1).summary

    fix = next(each for each in summary.recommendations if each.goal == "failure_matrix")
    assert list(fix.set) == ["nodes.store.nic.rate"]


@pytest.mark.slow
def test_search_without_a_recommendation_lists_what_it_tried() -> None:
    """12 MB in 5 s cannot be 1 Gbit/s, however fast the link is."""
    scenario = loads(TRANSFER + "thresholds: [copy.goodput > 1Gbit]")

    (problem,) = netsim.run(scenario, effort="quick", runs=1).summary.open_problems

    assert "change.nic_rate" in [each.code for each in problem.reason.params["tried"]]
