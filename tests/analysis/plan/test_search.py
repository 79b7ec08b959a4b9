"""Tests of plans against queueing theory and arithmetic.

The seeds are fixed. A 95% confidence interval would miss the true value for 1 seed in 20.
"""

from __future__ import annotations

import math
import signal
from collections.abc import Callable
from pathlib import Path

import pytest

import netsim
from netsim import SearchOptions
from netsim.analysis.inputs.loading import loads
from netsim.analysis.plan.result import PlanPoint, PlanSummary

pytestmark = pytest.mark.slow

WriteScenario = Callable[[str], Path]

#: Three single-core hosts on which networking takes no CPU time, so that they are ideal queues.
IDEAL_HOSTS = """netsim: 1
name: capacity
warmup: 10s
nodes: {host: {role: manager, cores: 1, count: 3, profile: zero.yaml}}
fabric: {latency: 1us}
networks: {net: {driver: overlay}}
services:
  src: {networks: [net], placement: {constraints: [node.hostname == host-1]}, work: {}}
  a:
    networks: [net]
    placement: {constraints: [node.hostname == host-2]}
"""
#: The load keeps 2 cores busy, so staying below 75% takes 3 single-core workers. They are then
#: 67% busy, with a standard deviation of 1.6% across five runs.
GLOBAL_SERVICE = """netsim: 1
name: spread
duration: 5s
warmup: 1s
nodes:
  m: {role: manager, count: 3, profile: zero.yaml, price: 0.10/h}
  worker: {count: 6, cores: 1, profile: zero.yaml, price: 0.25/h}
networks: {net: {driver: overlay}}
services:
  web:
    mode: global
    networks: [net]
    ports: [{published: 80, target: 80}]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 10ms}}, workers: 100}
load:
  users: {from: outside, to: "web:80", rate: {constant: 200/s}, connection: new}
"""
CPU_BELOW_75 = ["nodes.worker-*.cpu < 75%"]


@pytest.fixture
def write_scenario(tmp_path: Path) -> WriteScenario:
    """Return a function that writes a scenario next to the profile `zero.yaml`."""
    (tmp_path / "zero.yaml").write_text("name: free\nbase: zero\n")

    def write(text: str) -> Path:
        (tmp_path / "scenario.yaml").write_text(text)
        return tmp_path / "scenario.yaml"

    return write


@pytest.fixture
def global_service(write_scenario: WriteScenario) -> Path:
    return write_scenario(GLOBAL_SERVICE)


@pytest.mark.full
def test_max_load_matches_p99_of_mm1_queue(write_scenario: WriteScenario) -> None:
    """The response time is exponential with rate mu - lambda."""
    file = write_scenario(
        IDEAL_HOSTS
        + """    work: {cpu: {exponential: {mean: 10ms}}, workers: 1}
duration: 200s
load: {jobs: {from: src, to: a, rate: 50/s, connection: {pool: 2000}}}
"""
    )
    expected_rps = 100 - math.log(100) / 0.150
    search = SearchOptions(tolerance=0.03, max_runs=60)

    plan = netsim.plan(file, max_load="jobs", thresholds=["p99 < 150ms"], search=search)

    assert plan.status == "found"
    assert plan.summary.low <= expected_rps <= plan.summary.high
    assert (plan.summary.low + plan.summary.high) / 2 == pytest.approx(expected_rps, rel=0.03)
    assert plan.limited_by.bottleneck == "host-2/cpu"
    assert plan.limited_by.worst_threshold.text == "jobs.latency.p99 < 150ms"


@pytest.mark.full
def test_max_load_is_set_by_the_busiest_of_two_services(write_scenario: WriteScenario) -> None:
    """A request takes 10 ms on a and 2 x 6 ms on b. The load on b has no randomness."""
    file = write_scenario(
        IDEAL_HOSTS
        + """    work: {cpu: {exponential: {mean: 10ms}}, workers: 100}
    calls: [{to: b, count: 2, connection: {pool: 400}}]
  b:
    networks: [net]
    placement: {constraints: [node.hostname == host-3]}
    work: {cpu: 6ms, workers: 100}
duration: 100s
load: {jobs: {from: src, to: a, rate: {constant: 40/s}, connection: {pool: 400}}}
"""
    )
    thresholds = ["bottleneck.utilization < 80%"]
    expected_rps = 0.8 / 0.012

    plan = netsim.plan(
        file, max_load="jobs", thresholds=thresholds, search=SearchOptions(max_runs=2)
    )

    assert plan.status == "found"
    assert plan.summary.low <= expected_rps <= plan.summary.high
    assert plan.summary.value == pytest.approx(expected_rps, rel=0.02)
    assert plan.limited_by.bottleneck == "host-3/cpu"


@pytest.mark.full
def test_max_load_is_tested_instead_of_predicted_from_the_first_run(
    write_scenario: WriteScenario,
) -> None:
    """The CPU is only 25% utilized at 5 req/s, so one run predicts a much higher max load."""
    file = write_scenario(
        IDEAL_HOSTS
        + """    work: {cpu: 50ms}
load: {jobs: {from: src, to: a, rate: {constant: 5/s}, connection: {pool: 1}}}
"""
    )
    seen: list[PlanPoint] = []
    search = SearchOptions(tolerance=1.0, on_point=seen.append)

    plan = netsim.plan(file, max_load="jobs", thresholds=["jobs.throughput < 6/s"], search=search)

    assert plan.summary.low <= 6 <= plan.summary.high
    assert seen[0].runs == 1
    assert any(point.status == "fail" for point in plan.points)


def compute_mva_response_time_s(users: int, think_s: float, service_s: float) -> float:
    """Return the mean response time of a closed network by exact mean-value analysis."""
    queue_length = response_s = 0.0
    for count in range(1, users + 1):
        response_s = service_s * (1 + queue_length)
        queue_length = count / (think_s + response_s) * response_s
    return response_s


@pytest.mark.full
def test_max_users_matches_mean_value_analysis(write_scenario: WriteScenario) -> None:
    file = write_scenario(
        IDEAL_HOSTS
        + """    work: {cpu: {exponential: {mean: 20ms}}, workers: 1}
duration: 300s
load:
  crowd:
    {from: src, to: a, users: 14, think_time: {exponential: {mean: 500ms}}, connection: {pool: 100}}
"""
    )
    expected = max(n for n in range(1, 100) if compute_mva_response_time_s(n, 0.5, 0.02) < 0.050)

    summary = netsim.plan(
        file, max_load="crowd", thresholds=["mean < 50ms"], search=SearchOptions(tolerance=0.05)
    ).summary

    assert summary.unit == "users"
    assert summary.low <= expected < summary.high
    assert summary.high - summary.low <= 2


@pytest.mark.full
def test_min_nodes_matches_utilization_and_is_priced(global_service: Path) -> None:
    plan = netsim.plan(global_service, min_nodes="worker", thresholds=CPU_BELOW_75)

    assert plan.status == "found"
    assert plan.summary == PlanSummary(unit="nodes", current=6, value=3, low=3, high=3)
    assert (plan.price.per_h, plan.price.current_per_h) == pytest.approx((1.05, 1.80))


@pytest.mark.full
def test_n_plus_one_needs_one_more_node(global_service: Path) -> None:
    plan = netsim.plan(global_service, min_nodes="worker", n_plus=1, thresholds=CPU_BELOW_75)

    assert (plan.status, plan.summary.value) == ("found", 4)
    assert (plan.limited_by.at, plan.limited_by.nodes_down) == (3, ("worker-1",))


@pytest.mark.full
@pytest.mark.parametrize(
    ("workers", "status"), [pytest.param(4, "pass", marks=pytest.mark.slow), (3, "fail")]
)
def test_redundancy_check_needs_a_spare_node(
    global_service: Path, workers: int, status: str
) -> None:
    overrides = {"nodes.worker.count": workers}

    plan = netsim.plan(global_service, n_plus=1, thresholds=CPU_BELOW_75, overrides=overrides)

    assert plan.status == status
    assert plan.limited_by.nodes_down == ("worker-1",)


def test_redundancy_check_fails_with_a_single_manager(global_service: Path) -> None:
    overrides = {"nodes.m.count": 1}

    plan = netsim.plan(global_service, n_plus=1, thresholds=CPU_BELOW_75, overrides=overrides)

    assert plan.status == "fail"
    assert plan.limited_by.reason.code == "analysis.quorum_lost"


def test_growing_backlog_limits_the_load_even_without_errors(global_service: Path) -> None:
    """One core serves 100 req/s, and the clients have no timeout."""
    plan = netsim.plan(
        global_service,
        max_load="users",
        thresholds=["errors < 1%"],
        overrides={"nodes.worker.count": 1},
        search=SearchOptions(tolerance=0.2),
    )

    overloaded = plan.points[-1]
    assert 90 < plan.summary.high < 140
    assert (overloaded.status, overloaded.errors) == ("fail", {})
    assert overloaded.reason is not None
    assert plan.price.per_million_requests == pytest.approx(0.55 / plan.summary.value / 3600 * 1e6)


def test_impossible_plan_blames_a_simulated_point(global_service: Path) -> None:
    """No number of nodes makes a request faster than its CPU time."""
    plan = netsim.plan(
        global_service,
        min_nodes="worker",
        thresholds=["p99 < 5ms"],
        overrides=netsim.Overrides(set={"duration": "1s"}),
        search=SearchOptions(max_runs=2),
    )

    assert plan.status == "impossible"
    assert plan.limited_by.runs > 0


def test_interrupted_plan_keeps_the_bound_it_found(global_service: Path) -> None:
    passed = []

    def press_ctrl_c_once(point: PlanPoint) -> None:
        if point.runs > 1 and point.status == "pass":
            passed.append(point.at)
            signal.raise_signal(signal.SIGINT)

    search = SearchOptions(tolerance=0.3, on_point=press_ctrl_c_once)

    plan = netsim.plan(global_service, max_load="users", thresholds=CPU_BELOW_75, search=search)

    assert plan.manifest.interrupted
    assert plan.status == "inconclusive"
    assert [plan.summary.low] == passed


@pytest.mark.full
def test_plan_does_not_depend_on_number_of_processes(global_service: Path) -> None:
    serial, parallel = (
        netsim.plan(
            global_service,
            min_nodes="worker",
            thresholds=CPU_BELOW_75,
            overrides={"duration": "2s"},
            search=SearchOptions(max_runs=6),
            execution=netsim.Execution(jobs=jobs),
        ).model_dump(exclude={"manifest": {"wall_s"}})
        for jobs in (1, 2)
    )

    assert serial == parallel


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_long_run_sustains_the_max_load_found_with_short_runs() -> None:
    """At 200 req/s manager-1 is 14.5% busy, so it saturates at about 1,380 req/s."""
    file = Path(__file__).parents[1] / "capacity" / "shop.yaml"
    overrides = {
        "duration": "3s",
        "load.shoppers.rate": "{poisson: 200/s}",
        "load.jobs.rate": "{poisson: 5/s}",
    }

    plan = netsim.plan(
        file, max_load="shoppers", overrides=overrides, execution=netsim.Execution(jobs=2)
    )
    overrides |= {"duration": "20s", "load.shoppers.rate": f"{{poisson: {plan.summary.low}/s}}"}
    summary = netsim.run(
        loads(file.read_text(), overrides=overrides), effort="quick", failure_matrix=False
    ).summary

    assert plan.status == "found"
    assert plan.summary.value == pytest.approx(1530, rel=0.1)
    assert summary.load_status == "near_capacity"
    assert summary.capacity.factor.value >= 1


@pytest.mark.full
def test_no_load_is_safe_if_one_slow_request_can_fail_a_health_check(tmp_path: Path) -> None:
    """At any load, about 1 in 40,000 requests blocks the only thread for more than 3 s."""
    (file := tmp_path / "scenario.yaml").write_text("""\
netsim: 1
duration: 30s
nodes: {node: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    work: {cpu: {lognormal: {mean: 40ms, cv: 2}}, threads: 1}
    healthcheck: {interval: 1s, timeout: 1s, retries: 2}
load:
  users: {from: outside, to: "web:80", rate: 5/s, timeout: 60s}
""")

    search = netsim.SearchOptions(seed=1, tolerance=0.2, max_runs=8)
    plan = netsim.plan(file, max_load="users", search=search)

    assert (plan.status, plan.summary.low) == ("inconclusive", None)
    assert [each.code for each in plan.notes] == ["summary.rare_failure"]
