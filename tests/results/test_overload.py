"""Overload is found wherever it is, and a stable system is not mistaken for it.

The expected verdicts follow from the utilization law: c workers with a time of S serve c / S.
"""

from __future__ import annotations

import math
from pathlib import Path

import pytest

import netsim
from netsim.network.build import build_model
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.schema.thresholds import ThresholdResult, combine_statuses
from netsim.results.thresholds.judge import judge
from netsim.results.thresholds.verdict import compute_margin
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text

BASE = """
netsim: 1
nodes: {node: {role: manager, cores: 8}}
services:
  web: {ports: ["80:80"]}
  db: {work: {io_wait: 100ms, workers: 2}}
load:
  users: {from: outside, to: "web:80", rate: 30/s}
"""
JOBS = BASE.replace('"]}', '"], calls: [{publish: jobs}]}').replace(
    "load:", "  broker: {}\n  worker: {consume: jobs}\nqueues: {jobs: {at: broker}}\nload:"
)
WORK, CALLS, RATE = "services.web.work", "services.web.calls", "load.users.rate"
TEN_MS = "{exponential: {mean: 10ms}}"
TEN_JOBS_PER_S = {"services.worker.work": "{io_wait: 100ms, workers: 1}"}
ASYNC = {CALLS: "[{to: db, wait: false}]"}
#: Each of these serves about 100 req/s.
BOTTLENECKS: dict[str, dict[str, object]] = {
    "workers": {WORK: f"{{io_wait: {TEN_MS}, workers: 1}}"},
    "cpu": {WORK: f"{{cpu: {TEN_MS}}}", "nodes.node.cores": 1},
    "threads": {WORK: f"{{cpu: {TEN_MS}, threads: 1}}"},
    "cpu_limit": {WORK: f"{{cpu: {TEN_MS}}}", "services.web.resources.limits.cpus": 1},
    # 12,000 bytes take 12,800 on the wire, with the headers of nine frames.
    "link": {"nodes.node.nic.rate": "10.3Mbit", "load.users.response_size": "12000B"},
    "pool": {
        CALLS: "[{to: db, connection: {pool: 1}}]",
        "services.db.work": f"{{io_wait: {TEN_MS}}}",
    },
}


def check(
    folder: Path, text: str, settings: dict[str, object], runs: int = 2, seed: int = 1
) -> dict[str, ThresholdResult]:
    scenario = load_scenario_text(text, folder, settings)
    model = build_model(scenario)
    records = [simulate(scenario, model, seed, run) for run in range(runs)]
    return {each.metric: each for each in judge(compute_run_metrics(model, records, brief=True))}


def combine(checks: dict[str, ThresholdResult]) -> str:
    return combine_statuses(each.status for each in checks.values())


@pytest.mark.full
@pytest.mark.parametrize(
    ("text", "settings", "name", "growth"),
    [
        (BASE, {CALLS: "[{to: db}]", "thresholds": "[users.failed < 1]"}, "users", 1 / 3),
        (BASE, {CALLS: "[{to: db}]", "thresholds": "[users.errors < 50%]"}, "users", 1 / 3),
        (BASE, ASYNC, "calls.web.db", 1 / 3),
        # The caller gives up and carries on, but db still has to do the work.
        (BASE, {CALLS: "[{to: db, optional: true, timeout: 1s}]"}, "services.db", 1 / 3),
        (JOBS, {"services.worker.calls": "[{to: db}]"}, "queues.jobs", 1 / 3),
        (
            JOBS,
            {**TEN_JOBS_PER_S, "operations": "[{at: 45s, scale: {web: 2}}]"},
            "queues.jobs",
            2 / 3,
        ),
        (
            JOBS,
            {
                **TEN_JOBS_PER_S,
                "services.worker.replicas": 4,
                "operations": "[{at: 5s, scale: {worker: 1}}]",
            },
            "queues.jobs",
            2 / 3,
        ),
    ],
    ids=["failed", "errors", "async", "abandoned", "consumer", "before-event", "after-event"],
)
def test_backlog_grows_by_the_excess_load(
    tmp_path: Path, text: str, settings: dict[str, object], name: str, growth: float
) -> None:
    verdict = check(tmp_path, text, settings)[f"{name}.sustained"]

    assert verdict.status == "fail"
    assert verdict.margin < 0
    # Three standard errors of 1,800 Poisson arrivals, of which 1,200 are served.
    assert verdict.reason.params["growth"] == pytest.approx(growth, abs=0.05)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "settings", "name"),
    [
        (
            BASE,
            {CALLS: "[{to: db, wait: false, timeout: 50ms}]", RATE: "5/s"},
            "calls.web.db.errors",
        ),
        (
            JOBS,
            {"services.worker.calls": "[{to: db, timeout: 50ms}]", RATE: "5/s"},
            "queues.jobs.errors",
        ),
        (
            JOBS,
            {**TEN_JOBS_PER_S, "queues.jobs": "{at: broker, size: 10, overflow: drop}"},
            "queues.jobs.errors",
        ),
        # 2,700 workers are needed, but the run ends before the 2,500 are all busy.
        (JOBS, {"services.worker.work": "{io_wait: 90s, workers: 2500}"}, "capacity"),
        (BASE, {"services.web.resources.limits.cpus": 9}, "limits.cpu.limit"),
        (
            BASE,
            {
                "services.db.placement.max_replicas_per_node": 1,
                "operations": "[{at: 5s, scale: {db: 2}}]",
            },
            "services.db.scaled",
        ),
        (
            BASE,
            {"load.users.timeout": "1ms", "thresholds": "[users.failed < 100000]"},
            "users.errors",
        ),
    ],
    ids=[
        "async",
        "failed-jobs",
        "dropped-jobs",
        "long-jobs",
        "rejected",
        "scaling",
        "other-metric",
    ],
)
def test_failure_without_a_backlog_is_found(
    tmp_path: Path, text: str, settings: dict[str, object], name: str
) -> None:
    assert check(tmp_path, text, settings)[name].status == "fail"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "settings"),
    [
        (JOBS, {"services.worker.work": "{io_wait: 5ms, connections: 30}"}),
        (JOBS, {"services.worker.work": "{io_wait: 90s}"}),
        (
            BASE,
            {
                **ASYNC,
                "services.db.work": "{io_wait: 1s}",
                RATE: "{poisson: [[0s, 1/s], [60s, 40/s]]}",
            },
        ),
        (
            BASE,
            {WORK: "{io_wait: 10s}", RATE: "{poisson: [[0s, 1/s], [60s, 60/s]]}", "warmup": "0s"},
        ),
        (BASE, {CALLS: "[{to: db, wait: false, count: 30}]", RATE: "0.3/s", "duration": "300s"}),
        (BASE, {CALLS: "[{to: db}]", "load.users": '{from: outside, to: "web:80", users: 20}'}),
        (BASE, {"services.db.work.background_threads": 1, "nodes.node.cores": 1}),
    ],
    ids=[
        "connection-limit",
        "long-jobs",
        "async-ramp",
        "slow-ramp",
        "batches",
        "closed-loop",
        "background",
    ],
)
def test_stable_system_passes(tmp_path: Path, text: str, settings: dict[str, object]) -> None:
    checks = check(tmp_path, text, settings)

    assert combine(checks) == "pass"
    assert all(each.margin is None or each.margin > 0 for each in checks.values())


@pytest.mark.slow
@pytest.mark.sample(every=4)
@pytest.mark.parametrize("bottleneck", BOTTLENECKS)
@pytest.mark.parametrize(
    ("rps", "statuses"), [(90, {"pass"}), (102, {"inconclusive", "fail"}), (110, {"fail"})]
)
def test_measurements_alone_decide_near_saturation(
    tmp_path: Path, bottleneck: str, rps: int, statuses: set[str]
) -> None:
    # The rate falls after the end of the run, so the demand model cannot prove the overload.
    rate = f"{{poisson: [[0s, {rps}/s], [60s, {rps}/s], [61s, 1/s]]}}"
    settings = {**BOTTLENECKS[bottleneck], RATE: rate, "duration": "55s"}

    assert combine(check(tmp_path, BASE, settings, runs=4)) in statuses


#: 0.9 jobs/s of 10 s need 9 workers. With 8, the backlog is too small to show in a run.
SLOW_JOBS = {"services.worker.work": "{io_wait: 10s, workers: 4}", RATE: "0.9/s"}
OPEN_USERS = '{from: outside, to: "web:80", rate: 0.9/s}'
ADMIN = "{from: web, to: worker, users: 1, think_time: 1h}"
USERS = '{from: outside, to: "web:80", users: 9, think_time: 10s}'


@pytest.mark.full
@pytest.mark.parametrize("replicas", [2, 3])
@pytest.mark.parametrize("case", ["scaled", "updated", "closed-loop", "mixed"])
def test_utilization_law_finds_a_slight_overload(tmp_path: Path, case: str, replicas: int) -> None:
    update = f"{{worker: {{work: {{workers: {4 * replicas}}}}}}}"
    changes: dict[str, dict[str, object]] = {
        "scaled": {
            "services.worker.replicas": 4,
            "operations": f"[{{at: 20s, scale: {{worker: {replicas}}}}}]",
        },
        "updated": {"services.worker.replicas": 1, "operations": f"[{{at: 1s, update: {update}}}]"},
        "closed-loop": {"load.users": USERS},
        "mixed": {"load": f"{{users: {OPEN_USERS}, admin: {ADMIN}}}"},
    }
    settings = {**SLOW_JOBS, "services.worker.replicas": replicas, **changes[case]}

    verdict = check(tmp_path, JOBS, settings, runs=5).get("capacity")

    assert (verdict is not None and verdict.status == "fail") == (replicas == 2)
    if replicas == 2:
        assert verdict.reason.params["demand"] == pytest.approx(9 / 8, rel=0.02)


@pytest.mark.slow
@pytest.mark.parametrize(("cpus", "status"), [(8, "pass"), (9, "fail")])
def test_update_is_rejected_if_its_cpu_limit_exceeds_the_node(
    tmp_path: Path, cpus: int, status: str
) -> None:
    update = f"[{{at: 5s, update: {{db: {{resources: {{limits: {{cpus: {cpus}}}}}}}}}}}]"

    assert check(tmp_path, BASE, {"operations": update})["services.db.updated"].status == status


@pytest.mark.slow
def test_slow_tail_is_measured_in_full(tmp_path: Path) -> None:
    settings = {WORK: "{io_wait: {exponential: {mean: 20s}}}"}

    result = netsim.run(load_scenario_text(BASE, tmp_path, settings), effort="verdict")

    users = result.workload_metrics["users"]
    # The p99 of 9,000 exponential times has a standard error of 2.1 s.
    assert users.latency_s["p99"].value == pytest.approx(20 * math.log(100), abs=6.3)
    assert users.completed == users.sent
    assert result.status == "pass"


@pytest.mark.slow
def test_requests_that_never_finish_count_as_errors_and_as_slow(tmp_path: Path) -> None:
    # In 60 s and 30 s more, db serves 1,800 of the 6,000 requests.
    settings = {
        CALLS: "[{to: db}]",
        RATE: "{constant: 100/s}",
        "warmup": "0s",
        "thresholds": "[users.latency.p50 < 1h, users.failed < 1]",
    }

    checks = check(tmp_path, BASE, settings)

    assert checks["users.errors"].value == pytest.approx(0.7, abs=0.01)
    assert checks["users.failed"].status == "fail"
    # The last request that was served took 72 s, and the others take longer by an unknown time.
    assert checks["users.latency.p50"].value == pytest.approx(72, abs=1)
    assert checks["users.latency.p50"].status == "inconclusive"


@pytest.mark.parametrize(
    ("value", "op", "limit", "margin"),
    [(1, "<", 4, 0.75), (4, "<", 1, -0.75), (4, ">", 1, 0.75), (0, "<=", 0, 1), (-1, "<", 1, 1)],
)
def test_margin_is_relative_to_the_larger_number(
    value: float, op: str, limit: float, margin: float
) -> None:
    assert compute_margin(value, op, limit) == margin


@pytest.mark.slow
def test_queue_depth_is_measured_before_the_run_drains(tmp_path: Path) -> None:
    settings = {**TEN_JOBS_PER_S, WORK: "{io_wait: 10s}", RATE: "{constant: 30/s}", "warmup": "10s"}

    result = netsim.run(load_scenario_text(JOBS, tmp_path, settings), runs=1, effort="verdict")

    assert result.queues["jobs"].depth["end"].value == pytest.approx((30 - 10) * 60, abs=5)


@pytest.mark.slow
def test_requests_that_hang_after_a_crash_fail_the_thresholds(tmp_path: Path) -> None:
    settings = {
        "nodes": "{node: {role: manager}, data: {count: 2}}",
        "outside.load_balancer.nodes": "[node-1]",
        "services.web.placement.constraints": "[node.role == manager]",
        "services.db": "{endpoint_mode: dnsrr, placement: {constraints: [node.role == worker]}}",
        CALLS: "[{to: db, client: ioredis}]",
        "faults": "[{at: 15s, crash: data-1}]",
        "thresholds": "[users.errors < 0.1%, users.latency.p99 < 200ms]",
    }

    checks = check(tmp_path, BASE, settings)

    assert checks["users.errors"].value == pytest.approx(45 / 60, abs=0.03)
    assert {checks[f"users.{n}"].status for n in ("errors", "latency.p99", "recovers")} == {"fail"}
