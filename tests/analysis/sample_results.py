"""Results with hand-picked numbers, for tests that need no simulation."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from operator import mul

import numpy as np

from netsim.analysis.plan.result import (
    PlanManifest,
    PlanPoint,
    PlanPrice,
    PlanQuestion,
    PlanSummary,
)
from netsim.analysis.sweep.answer import find_answer
from netsim.analysis.sweep.result import SweepAnswer, SweepPoint
from netsim.analysis.verify import VerifiedMetric
from netsim.api.plan import Plan
from netsim.api.sweep import Sweep
from netsim.api.verify import Verification
from netsim.core.messages import message
from netsim.results.result import ResultData
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.results.schema.thresholds import Status, ThresholdResult

SWEEP_THRESHOLD = "users.latency.p99 < 25ms"
PLAN_THRESHOLD = "users.latency.p99 < 50ms"


def scale_samples(result: ResultData, factors: Mapping[str, float | Sequence[float]]) -> ResultData:
    """Multiply the samples at the given paths by one factor, or by one factor for each run."""
    scaled = {path: np.multiply(result.samples[path], by).tolist() for path, by in factors.items()}
    workloads = dict(result.workload_metrics)
    for path in scaled:
        owner, _, statistic = path.removeprefix("workloads.").partition(".latency_s.")
        if statistic and owner in workloads:  # A percentile is not derived from the samples.
            factor = float(np.mean(factors[path]))
            latency_s = dict(workloads[owner].latency_s)
            latency_s[statistic] = latency_s[statistic].map_increasing(partial(mul, factor))
            workloads[owner] = workloads[owner].model_copy(update={"latency_s": latency_s})
    update = {"samples": result.samples | scaled, "workload_metrics": workloads}
    return result.model_copy(update=update)


def make_sweep(*, with_thresholds: bool = True, with_prices: bool = True) -> Sweep:
    """Return a 3 x 3 grid of M/M/1 queues with 150 req/s per node, and one invalid point."""
    points: list[SweepPoint] = []
    for nodes in (2, 3, 4):
        for load_rps in (100, 200, 300):
            capacity_rps = 150.0 * nodes
            mean_s = 1 / (capacity_rps - load_rps) if load_rps < capacity_rps else 9.0
            p99_s = 4.6 * mean_s
            metrics = {
                "users.latency.mean": mean_s,
                "users.latency.p50": 0.69 * mean_s,
                "users.latency.p99": p99_s,
                "users.latency.p99.low": 0.9 * p99_s,
                "users.latency.p99.high": 1.1 * p99_s,
                "users.throughput": float(load_rps),
                "users.errors": 0.0,
                "bottleneck.utilization": load_rps / capacity_rps,
                "bottleneck.resource": "node-1/cpu",
            }
            status = "pass" if p99_s < 0.025 else "fail"
            check = ThresholdResult(
                text=SWEEP_THRESHOLD,
                metric="users.latency.p99",
                value=p99_s,
                low=0.9 * p99_s,
                high=1.1 * p99_s,
                status=status,
                limit=0.025,
                unit="s",
            )
            points.append(
                SweepPoint(
                    point=len(points),
                    values={"nodes.node.count": str(nodes), "load.users.rate": f"{load_rps}/s"},
                    status="ok",
                    thresholds={SWEEP_THRESHOLD: status} if with_thresholds else {},
                    checks=(check,) if with_thresholds else (),
                    unmet=(check,) if with_thresholds and status == "fail" else (),
                    metrics=metrics | ({"price_per_h": 0.1 * nodes} if with_prices else {}),
                )
            )
    invalid = SweepPoint(
        point=len(points),
        values={"nodes.node.count": "0", "load.users.rate": "100/s"},
        status="invalid",
        reason=message("analysis.invalid_scenario", problem="a swarm needs a node"),
    )
    sweep = Sweep(
        scenario="shop.yaml", design="grid", varied=tuple(invalid.values), points=(*points, invalid)
    )
    return change_sweep(sweep)


def change_sweep(sweep: Sweep, **fields: object) -> Sweep:
    """Return a copy of a sweep with other fields, renumbered points and the answer for them."""
    changed = sweep.model_copy(update=fields)
    points = [each.model_copy(update={"point": n}) for n, each in enumerate(changed.points)]
    changed = changed.model_copy(update={"points": tuple(points)})
    has_answer = changed.is_complete and not changed.sensitivity
    return changed.model_copy(
        update={"answer": find_answer(changed) if has_answer else SweepAnswer()}
    )


def _make_plan_point(load_rps: float, status: Status) -> PlanPoint:
    p99_s = 4.6 / (300 - load_rps)
    threshold = ThresholdResult(
        text=PLAN_THRESHOLD,
        value=p99_s,
        low=0.95 * p99_s,
        high=1.05 * p99_s,
        status=status,
        limit=0.05,
        unit="s",
    )
    return PlanPoint(
        at=load_rps,
        status=status,
        runs=5,
        thresholds=(threshold,),
        worst_threshold=threshold,
        bottleneck="worker-1/cpu",
        utilization=load_rps / 300,
    )


def make_plan() -> Plan:
    """Return the maximum load of one queue whose p99 crosses 50 ms at 208 req/s."""
    statuses: dict[float, Status] = {100: "pass", 200: "pass", 208: "inconclusive", 220: "fail"}
    points = tuple(_make_plan_point(load_rps, status) for load_rps, status in statuses.items())
    return Plan(
        scenario=ScenarioIdentity(name="shop", sha256="0" * 64),
        question=PlanQuestion(max_load="users", min_nodes=None, n_plus=0),
        thresholds=(PLAN_THRESHOLD,),
        implicit_thresholds=0,
        status="found",
        summary=PlanSummary(unit="/s", current=100, value=200, low=200, high=220),
        limited_by=points[-1],
        price=PlanPrice(per_h=0.36, current_per_h=0.36, per_million_requests=0.5),
        points=points,
        hostnames={"worker-1": "fra-app-01"},
        manifest=PlanManifest(
            seed=1, engine="fast", runs=20, events=1000, wall_s=1, tolerance=0.05
        ),
    )


def make_verification() -> Verification:
    """Return a verification with one match, two mismatches and a value too small to judge."""
    cpu_time = message(
        "analysis.fitting_cpu_time", path="services.api.work.cpu", assumed="10ms", fitting_s=0.005
    )
    rows = (
        VerifiedMetric(metric="api", unit="cores", model=0.4, measured=0.2, explanation=cpu_time),
        VerifiedMetric(
            metric="node worker-1", unit="cores", model=0.42, measured=0.4, model_95=(0.38, 0.46)
        ),
        VerifiedMetric(metric="log", unit="cores", model=0.001, measured=0.004, judged=False),
        VerifiedMetric(
            metric="latency p99",
            unit="s",
            model=0.9,
            measured=0.05,
            model_95=(0.2, 1.9),
            explanation=message("analysis.unexplained"),
        ),
    )
    return Verification(
        scenario="shop", against="friday", tolerance=0.2, load_factor=None, runs=5, rows=rows
    )
