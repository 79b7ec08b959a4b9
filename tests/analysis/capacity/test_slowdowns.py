"""Slowness, imbalance and the bottleneck are explained from what the runs measured."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.capacity.root_cause import find_resource_behind_worst_check
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.proposals import propose_together
from netsim.report.messages import render
from netsim.report.text.plan import render_plan_text
from netsim.report.text.terminal import render_run
from netsim.results.figures.network_map import NetworkMap
from tests.analysis.experiments import decide
from tests.analysis.recommend.proposals import relieve

CASES = Path(__file__).parents[2] / "data" / "slowdowns"
WEB = """netsim: 1
duration: 20s
runs: 3
nodes: {box: {role: manager, cores: 8}}
services:
  web: {ports: ["80:80"], work: {cpu: 20ms}}
load:
  users: {from: outside, to: "web:80", rate: 20/s, connection: new}
"""


def list_slowdowns(scenario: netsim.Scenario) -> dict[str, Any]:
    """Return the parameters of each slowdown, after checking that the terminal shows it."""
    result = netsim.run(scenario, runs=1, effort="verdict")
    text = " ".join(render_run(result).split())
    assert all(render(each) in text for each in result.summary.slowdowns)
    return {each.code.partition(".")[2]: each.params for each in result.summary.slowdowns}


def find_candidate(outcome: Evidence, code: str, owner: str) -> BottleneckCandidate:
    candidates = get_trial(outcome).bottleneck_candidates
    return next(each for each in candidates if (each.cause_code, each.owner_name) == (code, owner))


@pytest.mark.slow
def test_ipvs_drops_the_syn_of_a_reused_port() -> None:
    syn = list_slowdowns(netsim.load(CASES / "mesh-port-reuse.yaml"))["syn_retransmitted"]

    assert (syn["caller"], syn["callee"], syn["reason"]) == ("siege", "web", "port_reused")
    assert syn["share"] > 0.5  # The median latency is one retransmission timeout.


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "reason"),
    [
        ({"services.web.work": {"io_wait": "40ms", "workers": 1, "backlog": 1}}, "backlog_full"),
        ({"outside": {"loss": "10%"}}, "packet_lost"),
    ],
)
def test_other_reasons_for_a_second_syn(overrides: dict[str, Any], reason: str) -> None:
    assert list_slowdowns(loads(WEB, overrides=overrides))["syn_retransmitted"]["reason"] == reason


@pytest.mark.slow
def test_proxy_is_pinned_to_one_task_by_its_only_connection() -> None:
    found = list_slowdowns(netsim.load(CASES / "proxy-to-vip.yaml"))["imbalance"]

    assert (found["caller"], found["service"], found["balancer"]) == ("gateway", "app", "vip")
    assert (found["share"], found["connections"], found["mechanism"]) == (1, 1, "kept_connections")


@pytest.mark.slow
def test_balanced_service_has_no_slowdown() -> None:
    assert list_slowdowns(loads(WEB, overrides={"services.web.replicas": 3})) == {}


@pytest.mark.slow
def test_bursts_are_throttled_below_the_cpu_limit() -> None:
    scenario = loads(WEB, overrides={"services.web.resources.limits.cpus": 0.6})

    assert list_slowdowns(scenario)["throttled"]["services"] == ("web",)


@pytest.mark.slow
def test_share_of_the_routing_mesh_in_a_link() -> None:
    scenario = netsim.load(CASES / "video" / "swarm.yaml", {"duration": "5s", "warmup": "1s"})

    # A node gets each response of its task from storage, and 2/3 as many from the other two tasks.
    # The tolerance covers the noise of 170 requests per node.
    assert list_slowdowns(scenario)["mesh_traffic"]["share"] == pytest.approx(2 / 5, abs=0.04)


@pytest.mark.slow
def test_limits_that_more_replicas_remove_are_one_bottleneck() -> None:
    scenario = netsim.load(CASES / "market" / "swarm.yaml", {"duration": "2s", "warmup": "1s"})
    outcome = decide(scenario)
    parts = [find_candidate(outcome, code, "storefront") for code in ("cpu_limit", "threads")]

    one = BottleneckCandidate.join(parts)
    two = BottleneckCandidate.join([*parts, find_candidate(outcome, "cpu_limit", "elasticsearch")])

    assert one.description.code == "bottleneck.per_replica"
    *_, change = propose_together([Diagnosis.of_bottleneck(get_trial(outcome), x) for x in parts])
    assert list(change.cli_overrides) == ["services.storefront.replicas"]
    services = [each.params["service"] for each in two.description.params["limits"]]
    assert services == ["storefront", "elasticsearch"]


@pytest.mark.slow
def test_broker_is_not_as_busy_as_its_consumers() -> None:
    scenario = netsim.load(CASES / "saas" / "swarm.yaml", {"duration": "5s"})
    resources = netsim.run(scenario, runs=1, effort="verdict").resources

    # About 90 commands per second take 50 us each.
    assert 0 < resources.utilization.filter(like="redis.1/").max() < 0.02


@pytest.mark.slow
def test_latency_is_not_blamed_on_jobs_and_celery_has_processes() -> None:
    overrides = {"load.users.rate": "140/s", "services.worker.work.io_wait": "600ms"}
    outcome = decide(netsim.load(CASES / "saas" / "swarm.yaml", overrides))
    latency = replace(outcome, checks=outcome.checks[:1])

    assert get_trial(outcome).metrics.bottleneck.resource.startswith("worker.")
    assert Path(find_resource_behind_worst_check(latency)).match("web.*/cpu_limit")
    # Replicas come first, because each has its own memory limit.
    changes = relieve(get_trial(outcome), find_candidate(outcome, "workers", "worker"))
    first, change, *_ = (each for each in changes if each.cost == "resources")
    assert ("services", "worker", "replicas") in first.values_by_key_path
    assert change.instructions[0].params["process_setting"] == "--concurrency"
    assert [note.code for note in change.notes] == ["change.processes_need_memory"]


@pytest.mark.full
def test_plan_names_the_latency_limit_before_that_of_the_jobs() -> None:
    """The p99 reaches its limit at about 160 req/s, and the jobs saturate at 8 / 48 ms = 167."""
    options = netsim.SearchOptions(tolerance=0.04)  # The two are that close.

    plan = netsim.plan(CASES / "saas" / "swarm.yaml", max_load="users", search=options)

    assert plan.limited_by.worst_threshold.metric == "users.latency.p99"
    assert Path(plan.limited_by.bottleneck).match("web.*/cpu_limit")
    assert plan.summary.high < 8 / 0.048


@pytest.mark.slow
def test_core_that_one_thread_keeps_busy_is_not_blamed_on_packets() -> None:
    work = {"services.web.work.threads": 1, "load.users.rate": "49/s"}
    outcome = decide(loads(WEB, overrides=work))

    assert get_trial(outcome).busiest_resource.cause_code == "threads"
    assert "receive_queue" not in [
        each.cause_code for each in get_trial(outcome).bottleneck_candidates
    ]


@pytest.mark.slow
def test_busiest_service_of_a_node_includes_the_work_of_routes() -> None:
    api = {"routes": {"/report": {"work": {"cpu": "100ms"}}}}
    web = {"ports": ["80:80"], "work": {"cpu": "5ms"}, "calls": [{"to": "api"}]}
    outcome = decide(loads(WEB, overrides={"services": {"web": web, "api": api}}))

    assert find_candidate(outcome, "cpu", "box").description.params["service"] == "api"


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_limit_is_the_check_that_sets_the_max_load() -> None:
    """Random arrivals queue before the CPU is saturated."""
    overrides = {
        "nodes.box.cores": 1,
        "load.users.rate": {"poisson": "10/s"},
        "thresholds": ["users.latency.p99 < 150ms"],
    }
    result = netsim.run(loads(WEB, overrides=overrides), effort="quick", failure_matrix=False)

    assert result.summary.capacity.limit.code == "overload.threshold"


@pytest.mark.full
def test_plan_prints_no_resource_ids(tmp_path: Path) -> None:
    (tmp_path / "web.yaml").write_text(WEB.replace("cores: 8", "cores: 1"))
    search = netsim.SearchOptions(tolerance=0.05, max_runs=3)

    plan = netsim.plan(tmp_path / "web.yaml", max_load="users", search=search)

    assert "box-1/cpu" in {point.bottleneck for point in plan.points}
    assert "/cpu" not in render_plan_text(plan, verbose=True)


@pytest.mark.full
@pytest.mark.parametrize(
    ("ipvs", "is_blamed"), [("{}", False), ("{scheduler: dh}", True), ("{persistence: 60s}", True)]
)
def test_unfinished_round_robin_is_no_imbalance(ipvs: str, *, is_blamed: bool) -> None:
    """Each node gets ten connections, so it reaches only the first tenth of the tasks."""
    overrides = {
        "nodes": "{box: {role: manager}, worker: {count: 39}}",
        "services.web.replicas": 100,
        "services.web.ipvs": ipvs,
        "outside.load_balancer.algorithm": "round-robin",
    }

    assert ("imbalance" in list_slowdowns(loads(WEB, overrides=overrides))) == is_blamed


@pytest.mark.slow
def test_intended_weights_are_no_imbalance() -> None:
    overrides = {
        "nodes": "{box: {role: manager, cores: 16}, small: {count: 3, cores: 1}}",
        "services.web.mode": "global",
        "services.web.ipvs": "{scheduler: wrr, weights: cores}",
    }

    assert "imbalance" not in list_slowdowns(loads(WEB, overrides=overrides))


@pytest.mark.slow
@pytest.mark.parametrize(("cpu", "is_shown"), [("50us", False), ("40ms", True)])
def test_only_an_imbalance_of_the_bottleneck_is_prominent(cpu: str, *, is_shown: bool) -> None:
    cache = f"services:\n  cache: {{replicas: 4, work: {{cpu: {cpu}}}}}"
    calls = [{"to": "cache", "connection": {"pool": 1, "streams": 100}}]
    scenario = loads(WEB.replace("services:", cache), overrides={"services.web.calls": calls})

    result = netsim.run(scenario, runs=1, effort="verdict")

    assert ("tasks of cache gets" in render_run(result)) == is_shown
    assert "tasks of cache gets" in render_run(result, verbose=True)
    assert bool(NetworkMap(result).find_cause_of_node_load()) == is_shown
