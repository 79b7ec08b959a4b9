"""Run records with known numbers for a small scenario, so that tests need no simulation."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache

import numpy as np

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_runs, list_reported_checks
from netsim.analysis.inputs.loading import loads
from netsim.api.result import Result
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.build import build_result
from netsim.results.records.histogram import get_bucket_index
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.results.records.run_record import (
    RequestOutcome,
    ResourceRecord,
    RunRecord,
    WorkloadRecord,
)
from netsim.results.schema.summary import Summary
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.tables.request_stats import (
    FIRST_LATENCY_COMPONENT_COLUMN,
    REQUEST_ROW_COLUMN_COUNT,
    RequestAggregator,
)

#: A second and a millisecond, in picoseconds.
S = 1_000_000_000_000
MS = S // 1000
#: The outcome of a request that has not finished when the run ends.
IN_FLIGHT = -1

SCENARIO_TEXT = """netsim: 1
name: tiny
duration: 10s
runs: 3
nodes:
  manager: {role: manager, cores: 2}
  worker: {count: 2, cores: 2}
networks: {net: {driver: overlay}}
services:
  web:
    replicas: 2
    networks: [net]
    ports: [{published: 8080, target: 80}]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 2ms, workers: 4}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 100/s}, connection: {pool: 20}}
"""


def make_scenario(*thresholds: str) -> Scenario:
    """Return the small scenario with the given thresholds."""
    lines = "".join(f"  - {text!r}\n" for text in thresholds)
    return loads(SCENARIO_TEXT + (f"thresholds:\n{lines}" if thresholds else ""), "tiny.yaml")


def make_workload_record(
    starts_ps: Sequence[int],
    latencies_ps: Sequence[int],
    outcomes: Sequence[int] | None = None,
    *,
    duration_ps: int = 10 * S,
    splits: dict[int, dict[str, int]] | None = None,
) -> WorkloadRecord:
    """Return the record of the workload `users`, whose responses have 1,000 bytes.

    Args:
        starts_ps: The start time of each request.
        latencies_ps: The time that each request takes.
        outcomes: The `RequestOutcome` of each request, or `IN_FLIGHT`. By default all succeed.
        duration_ps: The length of the measured period.
        splits: The latency components by request index; other requests are all `app.work`. By
            default, every request spends a quarter of its time in `queue:cpu`.
    """
    outcomes = outcomes or [RequestOutcome.COMPLETED] * len(starts_ps)
    rows = np.zeros((len(starts_ps), REQUEST_ROW_COLUMN_COUNT), np.int64)
    requests = zip(starts_ps, latencies_ps, outcomes, strict=True)
    for index, (start_ps, latency_ps, outcome) in enumerate(requests):
        succeeded = outcome == RequestOutcome.COMPLETED
        end_ps = -1 if outcome == IN_FLIGHT else start_ps + latency_ps
        rows[index, :7] = 0, index, start_ps, end_ps, outcome, 1, 1000 * succeeded
        if splits is None:
            split = {"app.work": latency_ps - latency_ps // 4, "queue:cpu": latency_ps // 4}
        else:
            split = splits.get(index, {"app.work": latency_ps})
        for component, time_ps in split.items():
            rows[index, FIRST_LATENCY_COMPONENT_COLUMN + COLUMN_BY_LATENCY_COMPONENT[component]] = (
                time_ps * succeeded
            )
    tally = RequestAggregator(["users"], duration_ps, keep=True)
    tally.add(rows)
    completed = outcomes.count(RequestOutcome.COMPLETED)
    return tally.build_records([completed], [completed * 1000])["users"]


def make_resource_record(
    name: str, kind: str, node: str, utilization: float, servers: int = 1
) -> ResourceRecord:
    """Return a resource's record for 10 s, with 100 waits of 1 ms and 2 drops."""
    busy_ps = round(utilization * 10 * S * servers)
    return ResourceRecord(
        name,
        kind,
        node,
        servers,
        busy_ps=busy_ps,
        wait_sum_ps=100 * MS,
        waits=100,
        wait_histogram={get_bucket_index(MS): 100},
        drops=2,
        arrived=100,
        served=98,
        dropped=2,
        busy_by_slice_ps=[busy_ps // 40] * 40,
    )


@lru_cache(maxsize=512)
def _make_users(replication: int, errors: int, count: int) -> WorkloadRecord:
    rng = np.random.default_rng(replication)
    starts_ps = np.sort(rng.integers(0, 10 * S, count))
    latencies_ps = (rng.exponential(5, count) * MS + 15 * MS).astype(np.int64)
    outcomes = np.zeros(count, np.int64)
    outcomes[count // 2 : count // 2 + errors] = RequestOutcome.TIMEOUT
    return make_workload_record(starts_ps.tolist(), latencies_ps.tolist(), outcomes.tolist())


def make_run_record(
    replication: int = 0, errors: int = 0, busy: float = 0.5, count: int = 1000
) -> RunRecord:
    """Return a run of 10 s in which requests take about 20 ms.

    Args:
        replication: The run's number, which seeds its latencies and adds 1% of CPU utilization.
        errors: The number of requests that time out, starting at about 5 s.
        busy: The CPU utilization of worker-1 in run 0.
        count: The number of requests.
    """
    resources = [
        make_resource_record("worker-1/cpu0", "cpu", "worker-1", busy + 0.2 + 0.01 * replication),
        make_resource_record("worker-1/cpu1", "cpu", "worker-1", busy - 0.2 + 0.01 * replication),
        make_resource_record("worker-1/eth0.tx", "nic_tx", "worker-1", 0.1),
        make_resource_record("switch/worker-1", "switch", "worker-1", 0.05),
        make_resource_record("worker-1/eth0.rx0", "nic_rx", "worker-1", 0.02),
        make_resource_record("web.1/workers", "workers", "worker-1", 0.3, servers=4),
        make_resource_record("switch/outside", "switch", "outside", 0.0),
    ]
    return RunRecord(
        seed=1,
        replication=replication,
        duration_ps=10 * S,
        complete=True,
        simulated_ps=16 * S,
        events=5000,
        slice_ps=S // 4,
        workloads={"users": _make_users(replication, errors, count)},
        resources={resource.name: resource for resource in resources},
        conntrack_peak={"worker-1": 40 + replication},
    )


def make_result_from(
    records: Sequence[RunRecord], *thresholds: str, baseline: Result | None = None
) -> Result:
    """Return the result of the small scenario for the given runs."""
    model = build_model(make_scenario(*thresholds))
    return _judge(Experiment(model.scenario, baseline=baseline), model, records, 1.0)


def _judge(base: Experiment, model: Model, records: list[RunRecord], wall_s: float) -> Result:
    evidence = judge_runs(base, model, records)
    checks = list_reported_checks([evidence], Summary())
    return Result.wrap(build_result(evidence.metrics, checks, "reference", wall_s))


def make_result(
    *thresholds: str, errors: int = 0, replications: int = 3, wall_s: float = 1.5
) -> Result:
    """Return the result of the small scenario, with `errors` timeouts in each run."""
    records = [make_run_record(number, errors) for number in range(replications)]
    model = build_model(make_scenario(*thresholds))
    return _judge(Experiment(model.scenario), model, records, wall_s)
