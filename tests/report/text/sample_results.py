"""Hand-built results for the tests of the text and CI renderers. Nothing is simulated."""

from __future__ import annotations

from typing import Any

from netsim.core.cause import Cause
from netsim.core.messages import Message, message
from netsim.core.metrics import LATENCY_STATISTICS
from netsim.core.stats.intervals import Estimate
from netsim.results.problems import list_problems, sort_recommendations
from netsim.results.result import ResultData
from netsim.scenario.findings import Finding, load_finding_kinds

RUNS, DURATION_S = 5, 25


def estimate(value: float | None, spread: float = 0.05) -> Estimate:
    """Return an estimate whose interval reaches the fraction `spread` to each side."""
    return (
        Estimate() if value is None else Estimate(value, value * (1 - spread), value * (1 + spread))
    )


def sampled(*samples: float | None) -> dict[str, Any]:
    """Return an estimate with one sample for each run; None if the event did not occur."""
    known = [sample for sample in samples if sample is not None]
    return {"value": sum(known) / len(known) if known else None, "samples": samples}


def fixed_text(text: str, **params: str) -> Message:
    """Return a message of another package with fixed wording, so that snapshots do not track it."""
    return Message(code="test.fixed", params=params, text=text)


def make_workload(rps: float = 240, error_rate: float = 0.0, **fields: Any) -> dict[str, Any]:
    sent = round(rps * RUNS * DURATION_S)
    failed = round(sent * error_rate)
    return {
        "offered_per_s": estimate(rps),
        # Like a real run under overload, this includes requests that started during the warm-up.
        "throughput_per_s": estimate(rps * min(1.0, 1.05 - error_rate)),
        "goodput_bps": estimate(1e6),
        "sent": sent,
        "completed": sent - failed,
        "failed": failed,
        "errors": {"timeout": failed} if failed else {},
        "error_rate": estimate(error_rate),
        "latency_s": dict.fromkeys(LATENCY_STATISTICS, estimate(0.1))
        | {"p50": estimate(0.079), "p95": estimate(0.214), "p99": estimate(0.325)},
        "outage_s": estimate(0.0),
    } | fields


def make_threshold(text: str, status: str, value: float | None, **fields: Any) -> dict[str, Any]:
    interval = estimate(value)
    return {
        "text": text,
        "status": status,
        "value": value,
        "low": interval.low,
        "high": interval.high,
        "limit": 0.5,
        "unit": "share" if "errors" in text else "s",
        "line": 43,
        "column": 5,
    } | fields


def make_failover(fault: str, outcome: str | None, **fields: Any) -> dict[str, Any]:
    absent = ("exit_detected_s", "leader_elected_s", "replaced_s", "recovered_s", "node_back_s")
    return {
        **dict.fromkeys((*absent, "error_budget_min"), sampled(None, None)),
        "fault": fault,
        "kind": fault.partition(" ")[0],
        "target": fault.partition(" ")[2],
        "at_s": 5,
        "gossip_removed_s": sampled(5.5, 7.1),
        "node_down_s": sampled(12.0, 14.0),
        "outcome": outcome,
        "cause": None,
        "failed_requests": 1050.6,
        "total_failures": 5253,
        "outage_s": sampled(6.3, 6.3),
        "removed_by_node_s": {},
    } | fields


def make_capacity(factor: float | None, load_rps: float = 240, **fields: Any) -> dict[str, Any]:
    cpu = message("bottleneck.node_cpu", node="worker-3", service="api", is_background=False)
    return {
        "factor": estimate(factor),
        "rps": estimate(factor and factor * load_rps),
        "passed_rps": factor and 0.95 * factor * load_rps,
        "failed_rps": factor and 1.05 * factor * load_rps,
        "cause": Cause(code="cpu", where="worker", message=cpu),
        "utilization": 0.706,
    } | fields


def complete_row(row: dict[str, Any]) -> dict[str, Any]:
    """Add the fields of a row of the failure matrix that follow from its other fields."""
    names = {"recovered": "recovers", "unaffected": "no_impact", "not_simulated": "not_tested"}
    result = "no_recovery" if row.get("is_ongoing") else names.get(row["outcome"], "degraded")
    failed = row["failed_requests"]
    projected = failed["value"] if isinstance(failed, dict) else failed.value
    return {"result": result, "failed": failed, "projected_failures": projected} | row


def make_matrix_row(
    target: str, errors_for_s: float, failed: float, **fields: Any
) -> dict[str, Any]:
    figures = {"errors_for_s": errors_for_s, "failed_requests": failed}
    row = {
        "kind": "node",
        "target": target,
        "outcome": "recovered" if failed else "unaffected",
        **{
            name: {"value": value, "low": 0.8 * value, "high": 1.2 * value, "samples": [value] * 3}
            for name, value in figures.items()
        },
        "observed_s": 60,
        "error_rates": [min(1.0, failed / 100), 0.0],
    }
    return complete_row(row | fields)


def make_result(summary: dict[str, Any] | None = None, **sections: Any) -> ResultData:
    """Return a result of 240 req/s on 11 nodes, with the given sections instead of the defaults."""
    text = fixed_text("")
    group = {"role": "worker", "cores": 2, "profile": "stock", "nic_bps": 10**10, "mtu": 1500}
    services = [
        {"name": name, "tasks": 2, "workers": 8, "cpu": text, "wait": text, "calls": []}
        for name in ("web", "api", "db")
    ]
    manifest = {
        "seed": 1,
        "runs": RUNS,
        "engine": "fast",
        "versions": {"netsim": "1.0"},
        "wall_s": 1.5,
        "simulated_s": 150,
        "events": 1_160_038,
        "confidence_level": 0.95,
        "interval_method": "t_interval",
        "interrupted": False,
    } | sections.pop("manifest", {})
    defaults = {
        "scenario": {"name": "shop", "sha256": ""},
        "summary": {"workload": "users", "load_rps": 240, "load_workloads": ["users"]}
        | (summary or {}),
        "workloads": {"users": make_workload()},
        "bottleneck": {
            "resource": "worker-3/cpu",
            "utilization": estimate(0.706),
            "headroom": estimate(0.4),
            "line": 10,
            "column": 29,
        },
        "nodes": {},
        "resources": {},
        "manifest": manifest,
        "setup": {
            "description": None,
            "duration_s": DURATION_S,
            "warmup_s": 5,
            "nodes": [{"group": "worker", "count": 11, "price_per_h": 0.1, **group}],
            "services": services,
            "networks": [],
            "loads": [],
            "fabric": text,
            "docker": {"releases": {}, "relevant_differences": []},
            "assumptions": [],
            "validity": [],
        },
    }
    result = ResultData.model_validate(defaults | sections)
    problems = list_problems(result.summary, result.findings)
    summary = sort_recommendations(result.summary.model_copy(update={"problems": problems}))
    return result.model_copy(update={"summary": summary}).with_tables(None, [], "shop.yaml")


def make_near_capacity(**summary: Any) -> ResultData:
    """Return a result like the quickstart's: thresholds met, but little headroom."""
    timeouts = {
        "goal": "failure_matrix",
        "failure_matrix_index": 0,
        "title": message("change.call_timeouts", callers=["web", "api"], timeout_s=1),
        "notes": [message("change.callers_hang")],
        "set": {"services.web.calls[0].timeout": "1s", "services.api.calls[0].timeout": "1s"},
        "before": {"failed_requests": 5129},
        "after": {"failed_requests": 137},
    }
    cores = {
        "goal": "capacity",
        "title": message("change.cores", group="worker", old=2, new=4),
        "set": {"nodes.worker.cores": "4"},
        "before": {"rps": estimate(288), "p99_s": 0.325, "error_rate": 0},
        "after": {"rps": estimate(534), "p99_s": 0.182, "error_rate": 0},
        "price_per_h": 1.1,
    }
    hang = Cause(code="dead_connection", where="calls", message=fixed_text("calls hang"))
    limit = message("overload.threshold", threshold="users.latency.p99 < 500ms")
    return make_result(
        {
            "load_status": "near_capacity",
            "capacity": make_capacity(1.2, limit=limit),
            "recommendations": [timeouts, cores],
            "failure_matrix": [
                make_matrix_row(
                    "worker-3",
                    35,
                    5129,
                    equivalent=["worker-4"],
                    services=["api", "web"],
                    cause=hang,
                ),
                make_matrix_row("leader", 0.9, 20, equivalent=["manager-1", "manager-2"]),
                make_matrix_row("db", 0, 0, kind="update"),
            ],
        }
        | summary,
        thresholds=[
            make_threshold("users.latency.p99 < 500ms", "pass", 0.325),
            make_threshold("users.errors < 0.1%", "pass", 0.0),
        ],
    )


def make_overloaded(**sections: Any) -> ResultData:
    """Return a result in which 80% of the requests time out."""
    pool = message("bottleneck.workload_pool", workload="users", size=50)
    defaults = {
        "workloads": {"users": make_workload(2250, 0.8)},
        "thresholds": [
            make_threshold("users.errors < 0.1%", "fail", 0.8),
            make_threshold("users.latency.p50 < 80ms", "inconclusive", 0.079, more_runs=12),
        ],
    }
    summary = {
        "load_status": "overloaded",
        "load_rps": 2250,
        "capacity": make_capacity(0.711, 2250),
        "causes": [Cause(code="client_pool", where="users", message=pool)],
    }
    return make_result(summary, **defaults | sections)


def make_with_faults() -> ResultData:
    """Return a result with one crash that the swarm recovers from and one that it does not."""
    quorum = Cause(code="no_majority", where="managers", message=fixed_text("there is no quorum"))
    undetected = message("impact.undetected_node", node="worker-3")
    managers = {
        "goal": "fault",
        "title": message("change.managers", old=2, new=3),
        "set": {"nodes.manager.count": "3"},
        "before": {"outcome": "not_recovered", "failed_requests": 2400},
        "after": {"outcome": "recovered", "recovered_s": 19.2, "failed_requests": 310},
        "failover_index": 1,
        "price_per_h": 1.2,
        "runs": 3,
    }
    summary = {
        "load_status": "ok",
        "capacity": make_capacity(3.4),
        "causes": [
            Cause(code="undetected_node", where="worker-3", share=1, message=undetected),
            quorum,
        ],
        "recommendations": [managers],
    }
    crash_of_manager = {
        "at_s": 15,
        "cause": quorum,
        "outcome_cause": quorum,
        "failed_requests": 2400,
        "outage_s": sampled(10),
    }
    return make_result(
        summary,
        workloads={"users": make_workload(error_rate=0.2)},
        thresholds=[make_threshold("failover.node_down < 17s", "pass", 14.0, run_quantile=0.95)],
        failovers=[
            make_failover("crash worker-3", "recovered", recovered_s=sampled(18.7, None)),
            make_failover("crash manager-1", "not_recovered", **crash_of_manager),
        ],
    )


def make_stack_estimate() -> ResultData:
    """Return the result of a stack file alone, in which the load and the CPU times are assumed."""

    def assume(path: str, kind: str, value: str, ends=("", ""), rps=(None, None)) -> dict[str, Any]:
        names = ("path", "kind", "name", "value", "low", "high", "at_low_per_s", "at_high_per_s")
        return dict(zip(names, (path, kind, path.split(".")[1], value, *ends, *rps), strict=True))

    def find(code: str, severity: str, line: int, detail: Message, fix: str) -> Finding:
        place = {"file": "deploy/stack.yml", "line": line}
        place["subjects"] = tuple(filter(None, [detail.params.get("service")]))
        place["harm"] = load_finding_kinds()[code].harm
        return Finding(code=code, severity=severity, detail=detail, remedy=fixed_text(fix), **place)

    summary = {
        "load_status": "ok",
        "is_load_assumed": True,
        "capacity": make_capacity(2.51),
        "range_per_s": {"low": 89.2, "high": 2913},
        "assumptions": [
            assume(
                "services.web.work.cpu.exponential.mean",
                "cpu_time",
                "10ms",
                ("2ms", "50ms"),
                (2195, 121),
            ),
            assume("nodes.node.cores", "cores", "4", ("2", "16"), (449, 602)),
            assume("services.api.work.cpu.exponential.mean", "cpu_time", "1ms"),
            assume("load.users.rate", "load", "240/s"),
        ],
        "failure_matrix": [
            make_matrix_row(
                "worker-3",
                60,
                14400,
                services=["api", "db"],
                outcome="not_recovered",
                is_ongoing=True,
                cause=Cause(code="no_suitable_node", where="db", message=fixed_text("db is down")),
            ),
            make_matrix_row("worker-1", 5, 158, services=["api"]),
        ],
        "failure_matrix_skipped": [{"kind": "update", "target": "api"}],
        "failure_matrix_note": message("matrix.some_screened"),
    }
    findings = [
        find(
            "local-data",
            "warning",
            75,
            fixed_text("api has a local volume.", service="api"),
            "Pin it.",
        ),
        find(
            "local-data",
            "warning",
            88,
            fixed_text("db has a local volume.", service="db"),
            "Pin it.",
        ),
        find(
            "external-resource", "note", 97, fixed_text("Network public must exist."), "Create it."
        ),
    ]
    return make_result(summary, findings=findings)


def make_batch_work() -> ResultData:
    """Return a result without requests: a transfer, a job, an autoscaled service and a queue."""
    transfer = make_workload(0.04, speed_bps=estimate(9.41e8), transfer_time_s=estimate(None))
    counts = dict.fromkeys(("published", "acknowledged"), estimate(500))
    queue = counts | dict.fromkeys(("failed", "rejected", "dropped", "lost"), estimate(1))
    queue |= {
        "depth": {"mean": estimate(2.5), "max": estimate(14), "end": estimate(0)},
        "wait_s": {"mean": estimate(0.1)},
        "oldest_s": estimate(1.2),
    }
    return make_result(
        {"load_status": "idle", "workload": None, "load_rps": None, "load_workloads": []},
        workloads={"backup": transfer},
        services={
            "migrate": {
                "completed": sampled(4),
                "failed": sampled(1),
                "finished_at_s": sampled(21, 23),
            },
            "web": {
                "replicas_mean": sampled(5),
                "replicas_max": sampled(6),
                "decisions": sampled(1),
            },
        },
        queues={"jobs": queue},
    )
