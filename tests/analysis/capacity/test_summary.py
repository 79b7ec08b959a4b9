"""Checks the summary of a run on small scenarios whose capacity is known by arithmetic."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.answer import plan
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment import run_length
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.summary import Summary
from tests.analysis.experiments import decide, set_allowances
from tests.analysis.recommend.proposals import list_client_changes, relieve

pytestmark = pytest.mark.slow

SHOP = (Path(__file__).parent / "shop.yaml").read_text()
# 4 CPUs serve 800 requests of 5 ms per second.
SMALL = """
netsim: 1
name: small
duration: 4s
warmup: 1s
runs: 1
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 2, cores: 2}
services:
  web:
    replicas: 2
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 5ms, workers: 8}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}, timeout: 1s}
"""
NEAR_CAPACITY = {"runs": 3, "load.users.rate": "{poisson: 650/s}"}
# Each request opens a connection to db, whose port then stays in TIME_WAIT for a minute. The
# 28,232 ephemeral ports are enough for 470 req/s.
NEW_CONNECTION_PER_CALL = (
    SMALL.replace("replicas: 2", "replicas: 1")
    .replace(
        "{cpu: 5ms, workers: 8}",
        "{cpu: 10us, workers: 64}\n    calls: [{to: db, connection: new}]\n    networks: [shop]",
    )
    .replace(
        "services:",
        "networks: {shop: {}}\nservices:\n  db: {networks: [shop], work: {cpu: 10us, workers: 64}}",
    )
)


def run(text: str, overrides: dict[str, Any] | None = None, effort: str = "quick") -> netsim.Result:
    return netsim.run(loads(text, overrides=overrides or {}), effort=effort, failure_matrix=False)


def summarize_at(rps: int, text: str = SMALL) -> Summary:
    return run(text, {"load.users.rate": f"{{poisson: {rps}/s}}"}).summary


@pytest.fixture
def crash_in_shop(monkeypatch: pytest.MonkeyPatch):
    """Return a function that summarizes a node crash in the shop, without the capacity search."""
    monkeypatch.setattr(plan, "STEPS", [x for x in plan.STEPS if x is not plan.MAX_LOAD])
    return lambda node, shop=SHOP: run(shop, {"runs": 1, "faults": f"[{{at: 5s, crash: {node}}}]"})


@pytest.mark.full
def test_capacity_is_the_load_that_saturates_the_busiest_node() -> None:
    """worker-4 runs one task of each service and saturates at 32.5 times the load.

    Kept connections then avoid it. A run of 70 s passes at 33, is undecided at 35, fails at 36.5.
    """
    summary = run(SHOP).summary
    factor = summary.capacity.factor

    assert summary.load_status == "ok"
    assert factor.value == pytest.approx(35, rel=0.10)
    assert factor.low <= factor.value <= factor.high
    assert summary.capacity.cause.code == "cpu"
    assert summary.causes == ()
    assert summary.recommendations == ()


def test_capacity_in_rps_is_the_factor_times_the_configured_rate() -> None:
    summary = summarize_at(100)

    assert summary.load_rps == 100
    assert summary.capacity.rps.value == pytest.approx(100 * summary.capacity.factor.value)
    assert summary.capacity.rps.value == pytest.approx(800, rel=0.1)


@pytest.mark.full
def test_faults_do_not_change_the_capacity() -> None:
    with_crash = run(SMALL, {"duration": "12s", "faults": "[{at: 1s, crash: worker-1}]"}).summary
    without = run(SMALL, {"duration": "12s"}).summary

    assert with_crash.causes
    assert with_crash.capacity.factor.value == pytest.approx(
        without.capacity.factor.value, rel=0.01
    )


def test_hostnames_are_listed_by_node_name() -> None:
    summary = run(SMALL, {"nodes.worker.hostnames": "[vm1, vm2]"}, effort="verdict").summary

    assert summary.hostnames == {"worker-1": "vm1", "worker-2": "vm2"}


@pytest.fixture(scope="module")
def result() -> netsim.Result:
    """Return three runs near capacity, which get one recommendation."""
    return run(SMALL, NEAR_CAPACITY)


@pytest.mark.full
def test_overload_that_starts_late_is_above_the_max_load() -> None:
    """Four CPUs serve 800 req/s. The 0.1 s at 1,000 req/s are too short for a backlog."""
    late = {"load.users.rate": "{poisson: 1000/s}", "load.users.start": "3.9s"}

    summary = run(SMALL, late).summary

    assert summary.load_status == "overloaded"
    assert summary.capacity.rps.value == pytest.approx(800, rel=0.1)


@pytest.mark.full
def test_late_workload_counts_in_full_in_the_max_load_after_a_change() -> None:
    constant = run(SMALL, NEAR_CAPACITY).summary

    late = run(SMALL, NEAR_CAPACITY | {"load.users.start": "3s"}).summary

    # The runs are idle for three of their four seconds, which is no sampling noise.
    after, expected = (each.recommendations[0].after.rps for each in (late, constant))
    assert after.value == pytest.approx(expected.value, rel=0.05)
    assert after.high - after.low < 1.5 * (expected.high - expected.low)


class TestRecommendationFigures:
    """A result has one baseline, and a recommendation promises what the user will get."""

    @pytest.mark.full
    def test_before_is_the_figure_of_the_result(self, result: netsim.Result) -> None:
        (recommendation,) = result.summary.recommendations

        assert (
            recommendation.before.p99_s == result.workload_metrics["users"].latency_s["p99"].value
        )
        assert recommendation.before.rps == result.summary.capacity.rps

    def test_curve_at_the_current_load_is_the_figure_of_the_result(self, result) -> None:
        (point,) = (point for point in result.summary.curve if point.factor == 1)

        assert point.p99_s == result.workload_metrics["users"].latency_s["p99"].value

    def test_after_is_the_figure_of_a_run_with_the_change(self, result: netsim.Result) -> None:
        (recommendation,) = result.summary.recommendations

        changed = run(SMALL, NEAR_CAPACITY | recommendation.set, effort="verdict")

        assert recommendation.after.p99_s == pytest.approx(
            changed.workload_metrics["users"].latency_s["p99"].value, rel=1e-12
        )

    @pytest.mark.full
    def test_latency_is_left_out_if_repeating_all_runs_is_expensive(self, monkeypatch) -> None:
        set_allowances(monkeypatch, cheap_runs_s=0)

        (recommendation,) = summarize_at(650).recommendations

        assert (recommendation.before.p99_s, recommendation.after.p99_s) == (None, None)
        assert recommendation.after.rps.value > recommendation.before.rps.value


@pytest.mark.full
def test_client_retries_are_named_against_an_undetected_crash(crash_in_shop) -> None:
    result = crash_in_shop("worker-2")
    (recommendation,) = list_client_changes(result.summary)

    assert [cause.code for cause in result.summary.causes] == ["undetected_node"]
    assert recommendation.set["load.shoppers.retries"] == "2"
    assert recommendation.before.failed_requests == result.failovers[0].failed_requests
    assert recommendation.after.failed_requests < recommendation.before.failed_requests / 2


@pytest.mark.full
def test_third_manager_is_recommended_after_quorum_loss(crash_in_shop) -> None:
    # With a proxy on each manager, further managers would also spare more of the clients.
    proxy_on_workers = SHOP.replace("node.role == manager", "node.role == worker")

    summary = crash_in_shop("manager-1", proxy_on_workers).summary
    (recommendation,) = summary.recommendations

    assert summary.causes[0].code == "no_majority"
    assert recommendation.set["nodes.manager.count"] == "3"
    assert recommendation.before.outcome == "not_recovered"
    assert recommendation.after.outcome == "recovered"


@pytest.mark.full
def test_removing_a_constraint_is_recommended_if_the_pinned_node_crashes(crash_in_shop) -> None:
    summary = crash_in_shop("worker-4").summary
    recommendation = summary.recommendations[0]

    assert (summary.causes[0].code, summary.causes[0].where) == ("no_suitable_node", "db")
    assert recommendation.set == {"services.db.placement.constraints": "[]"}
    assert recommendation.before.error_rate > 0.5
    # The task is still on the node that crashes, but it can now be replaced.
    assert recommendation.before.outcome == "not_recovered"
    assert recommendation.after.outcome == "recovered"


class TestLoadGeneratorPool:
    """A request takes 45 ms, so a pool of N connections is enough for N / 0.045 req/s."""

    @pytest.mark.full
    def test_pool_is_named_but_not_recommended_if_it_is_the_only_bottleneck(self) -> None:
        summary = run(
            SMALL, {"load.users.rate": "{poisson: 300/s}", "load.users.connection": "{pool: 5}"}
        ).summary

        assert summary.capacity.cause.code == "client_pool"
        assert list(list_client_changes(summary)[0].set) == ["load.users.connection.pool"]

    @pytest.mark.full
    def test_swarm_is_changed_first_if_it_has_a_bottleneck_too(self) -> None:
        overrides = {
            "load.users.rate": "{poisson: 700/s}",
            "load.users.connection": "{pool: 14}",
            "thresholds": "[users.latency.p99 < 200ms, bottleneck.utilization < 40%]",
        }

        summary = run(SMALL, overrides).summary

        assert [cause.code for cause in summary.causes] == ["client_pool", "cpu"]
        assert summary.capacity.cause.code == "cpu"
        assert [list(each.set) for each in summary.recommendations] == [["nodes.worker.cores"]]


@pytest.mark.full
def test_replicas_are_not_recommended_for_a_global_service() -> None:
    # Trials last until the rarest workload has enough requests, so jobs are frequent and small.
    overrides = {
        "services.traefik.work": "{cpu: 20ms}",
        "services.worker.work": "{cpu: 10ms}",
        "load.shoppers.rate": "{poisson: 280/s}",
        "load.jobs.rate": "{poisson: 20/s}",
        "duration": "10s",
    }

    summary = run(SHOP, overrides).summary

    assert summary.load_status == "near_capacity"
    assert summary.capacity.cause.where == "manager"
    assert summary.recommendations
    for recommendation in summary.recommendations:
        assert set(recommendation.set) <= {
            f"nodes.manager.{x}" for x in ("cores", "count", "price")
        }


@pytest.mark.full
def test_cpu_limit_is_recommended_for_background_threads() -> None:
    """Twelve threads compete with web on each worker, where requests need one of two CPUs."""
    batch = (
        "  batch: {replicas: 6, placement: {constraints: [node.role == worker]},"
        " work: {background_threads: 4}}\nload:"
    )

    summary = summarize_at(400, SMALL.replace("load:", batch))
    key = "services.batch.resources.limits.cpus"
    (recommendation,) = (each for each in summary.recommendations if key in each.set)

    assert summary.capacity.cause.message.params["service"] == "batch"
    assert recommendation.before.factor.value < 1 <= recommendation.after.factor.value


def test_cpu_limit_for_background_threads_fits_the_smallest_node() -> None:
    scenario = loads(
        """netsim: 1
duration: 1s
warmup: 0s
nodes: {small: {role: manager, cores: 2}, large: {cores: 8}}
services:
  batch: {mode: global, work: {background_threads: 8}}
  web: {ports: ["80:80"], work: {cpu: 1ms}, placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "web:80", rate: 100/s}
"""
    )
    trial = get_trial(decide(scenario))

    (large,) = (
        each
        for each in trial.bottleneck_candidates
        if (each.cause_code, each.owner_name) == ("cpu", "large")
    )
    assert relieve(trial, large)[0].cli_overrides == {"services.batch.resources.limits.cpus": '"2"'}


@pytest.mark.full
def test_recommendation_is_large_enough_for_a_threefold_overload() -> None:
    summary = summarize_at(2400)

    assert summary.load_status == "overloaded"
    assert summary.recommendations[0].before.factor.value == pytest.approx(1 / 3, rel=0.1)
    assert summary.recommendations[0].after.factor.value >= 1


@pytest.mark.full
def test_growing_backlog_does_not_distort_capacity_or_node_count() -> None:
    """The load needs 3 CPUs and the only task has one, so latency grows for the whole run."""
    summary = run("""
netsim: 1
duration: 20s
runs: 2
nodes: {m: {count: 3, role: manager, cores: 1}}
services: {web: {ports: ["80:80"], work: {cpu: 5ms}}}
load: {users: {from: outside, to: "web:80", rate: 600/s}}
""").summary

    assert summary.capacity.factor.value == pytest.approx(1 / 3, rel=0.1)
    # Three CPUs would be full, so four are the fewest that do, and one task cannot use them.
    assert summary.recommendations[0].set == {"services.web.replicas": "2", "nodes.m.cores": "2"}
    assert all(each.after.factor.value >= 1 for each in summary.recommendations)


@pytest.mark.parametrize(
    ("rps", "duration", "outcome"), [(300, "26s", "recovered"), (700, "40s", "degraded")]
)
def test_crash_is_recovered_only_if_one_worker_can_serve_the_load(rps, duration, outcome) -> None:
    overrides = {
        "load.users.rate": f"{{poisson: {rps}/s}}",
        "duration": duration,
        "faults": "[{at: 1s, crash: worker-1}]",
    }

    result = run(SMALL, overrides, effort="verdict")

    assert [event.outcome for event in result.failovers] == [outcome]


@pytest.mark.full
def test_workload_that_always_fails_is_left_out_of_the_capacity() -> None:
    jobs = """  worker: {replicas: 0, ports: ["9090:90"]}
load:
  jobs: {from: outside, to: "worker:9090", rate: {poisson: 50/s}, timeout: 1s}
"""

    summary = run(SMALL.replace("load:\n", jobs)).summary

    assert summary.load_status == "failing"
    assert summary.failing_workloads == ("jobs",)
    assert summary.overload_reason.params["errors"] == ("no_backend",)
    assert summary.workload == "users"
    assert summary.capacity.factor.value == pytest.approx(8, rel=0.1)


@pytest.mark.full
def test_ramp_is_judged_at_its_peak() -> None:
    summary = run(SMALL, {"load.users.rate": "{poisson: [[0s, 100/s], [4s, 400/s]]}"}).summary

    assert summary.load_rps == 400
    assert [note.code for note in summary.notes] == ["summary.at_peak"]
    assert summary.capacity.factor.value == pytest.approx(2, rel=0.1)


@pytest.mark.full
def test_service_without_tasks_fails_at_any_load() -> None:
    summary = run(SMALL, {"services.web.replicas": 0}).summary

    assert summary.capacity.factor.value == 0
    assert summary.overload_reason.params["errors"] == ("no_backend",)


@pytest.mark.parametrize(("users", "is_saturated"), [(4, False), (200, True)])
def test_users_without_think_time_report_whether_a_resource_is_saturated(users, is_saturated):
    """4 users at 45 ms per request send 90 req/s."""
    summary = run(
        SMALL, {"load.users": f"{{from: outside, to: 'web:8080', users: {users}}}"}
    ).summary
    (note,) = summary.notes

    assert summary.capacity is None
    assert (note.params["resource"] is not None) == is_saturated


@pytest.mark.full
def test_recommended_timeout_is_above_the_response_time() -> None:
    """A response takes 45 ms, so 4 or 16 times the timeout of 2 ms is not enough."""
    summary = run(SMALL, {"load.users.timeout": "2ms"}).summary
    (recommendation,) = list_client_changes(summary)

    assert (summary.capacity.factor.value, summary.capacity.cause.code) == (0, "timeout")
    assert recommendation.set == {"load.users.timeout": "0.128s"}
    assert recommendation.after.error_rate == 0


@pytest.mark.full
def test_search_does_not_go_far_beyond_port_exhaustion() -> None:
    summary = summarize_at(300, NEW_CONNECTION_PER_CALL)

    assert summary.capacity.cause.code == "ports"
    assert summary.capacity.rps.value == pytest.approx(470, rel=0.05)
    assert max(point.load_rps for point in summary.curve) <= 2 * 470 * 1.05


def test_curve_omits_loads_that_are_too_expensive_to_simulate(monkeypatch) -> None:
    # The search still tests a load near its bound.
    monkeypatch.setattr(run_length, "MAX_EVENTS", 1.0)

    summary = summarize_at(20, NEW_CONNECTION_PER_CALL)

    assert summary.capacity.rps.value == pytest.approx(470, rel=0.05)
    current, *others = (point.load_rps for point in summary.curve)
    assert (current, min(others)) == pytest.approx((20, 420), rel=0.1)


@pytest.mark.full
def test_small_pool_between_services_is_blamed_instead_of_the_timeouts_it_causes() -> None:
    """15 connections, each busy for 21 ms per call, are enough for 700 req/s."""
    capacity = run("""
netsim: 1
duration: 20s
runs: 2
nodes: {m: {count: 3, role: manager, cores: 4}, w: {count: 3, cores: 4}}
services:
  web:
    replicas: 3
    ports: ["80:80"]
    work: {cpu: 5ms}
    placement: {constraints: [node.role == worker]}
    calls: [{to: db, connection: {pool: 5}}]
  db: {work: {cpu: 1ms, io_wait: 20ms}}
load: {users: {from: outside, to: "web:80", rate: {poisson: 400/s}, timeout: 2s}}
""").summary.capacity

    assert capacity.rps.value == pytest.approx(700, rel=0.1)
    assert (capacity.cause.code, capacity.cause.where) == ("client_pool", "web")


@pytest.mark.full
def test_internal_traffic_has_no_max_load_if_all_users_fail() -> None:
    text = """
netsim: 1
duration: 10s
nodes: {manager: {role: manager, cores: 2}}
services: {web: {ports: ["80:80"], work: {io_wait: 2s}}, api: {work: {cpu: 1ms}}}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 1s}
  batch: {from: web, to: api, rate: 20/s}
"""
    summary = run(text).summary

    assert (summary.workload, summary.failing_workloads) == ("users", ())
    assert not summary.capacity.rps.value
