"""Made-up runs that obey the utilization law, so that whole answers have exact values.

The tasks of a service share its requests equally, and the network costs nothing. A request takes
its service time divided by the idle fraction of the busiest resource, like the mean of an M/M/1
queue. Requests beyond the capacity time out. All runs are equal, so no interval has a width.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest

from netsim.analysis.experiment.run_store import Order, RunStore
from netsim.network.model.entities import Model, Task
from netsim.results.records.histogram import BUCKET_COUNT, get_bucket_index
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT, COMPONENT_COUNT
from netsim.results.records.run_record import (
    REQUEST_OUTCOMES,
    ResourceRecord,
    RunRecord,
    WorkloadRecord,
)
from netsim.scenario.schema.root import Scenario
from tests.helpers import PROFILE_YAML_BY_FILE
from tests.results.made_up import S

#: Four CPUs serve 400 req/s. The latency is 10 ms / (1 - rate / 400), which is 50 ms at 320 req/s.
SHOP = """netsim: 1
duration: 20s
runs: 3
nodes:
  manager: {role: manager, profile: zero.yaml, price: 0.10/h}
  app: {count: 2, cores: 2, profile: zero.yaml, price: 0.25/h}
services:
  web:
    mode: global
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 10ms, workers: 100}
load: {users: {from: outside, to: "web:80", rate: {constant: 100/s}, connection: {pool: 200}}}
thresholds: [users.latency.p99 < 50ms]
"""
SLICES = 28
#: The idle fraction that sets the latency in an overload.
MIN_IDLE_FRACTION = 0.01


class _Resource(NamedTuple):
    name: str
    kind: str
    node: str
    servers: int


def write_shop(folder: Path) -> Path:
    (folder / "zero.yaml").write_text(PROFILE_YAML_BY_FILE["zero.yaml"])
    file = folder / "shop.yaml"
    file.write_text(SHOP)
    return file


def replace_simulator(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make up each run, unless an event happens during it."""
    simulate = RunStore.fetch_run
    last_model = None
    last_run = None

    def fetch_run(store: RunStore, order: Order, *args: object) -> RunRecord:
        nonlocal last_model, last_run
        job = order.job
        scenario = job.model.scenario
        if scenario.operations or any(fault.at >= 0 for fault in scenario.faults):
            return simulate(store, order, *args)
        if job.model is not last_model:
            last_model = job.model
            last_run = _make_run(job.model)
        return replace(last_run, seed=job.seed, replication=order.run_index)

    monkeypatch.setattr(RunStore, "fetch_run", fetch_run)


def _make_run(model: Model) -> RunRecord:
    """Return the record of a scenario with open workloads. Its faults can only be past crashes."""
    scenario = model.scenario
    slice_ps = -(-scenario.duration // SLICES)
    times_ps = (np.arange(SLICES) + 0.5) * slice_ps
    rates = {
        name: np.interp(times_ps, *zip(*load.rate.points, strict=True))
        for name, load in scenario.load.items()
    }
    visits = {name: _count_visits(scenario, load.to.name) for name, load in scenario.load.items()}
    down = {node for fault in scenario.faults for node in fault.crash.nodes}

    utilizations = defaultdict(float)
    used_by_service = defaultdict(list)
    for service, tasks in model.services.items():
        running = [task for task in tasks if task.node.name not in down]
        rps = sum(rates[name] * visits[name][service] for name in rates)
        for task in running:
            for resource, time_s in _iter_demands(task):
                utilizations[resource] += rps / len(running) * time_s / resource.servers
                used_by_service[service].append(resource)

    workloads = {}
    for name, counts in visits.items():
        parts_ps = defaultdict(float)
        overload = np.ones(SLICES)
        for service, count in counts.items():
            busiest = max(used_by_service[service], key=lambda each: utilizations[each].max())
            idle = np.maximum(MIN_IDLE_FRACTION, 1 - utilizations[busiest])
            work = scenario.services[service].work
            work_ps = count * (work.cpu.mean + work.io_wait.mean)
            parts_ps["app.work"] += work_ps
            parts_ps[f"queue:{busiest.kind}"] += work_ps / idle - work_ps
            overload = np.maximum(overload, utilizations[busiest])
        sent = rates[name] * scenario.duration / SLICES / S
        workloads[name] = _make_workload(name, slice_ps, sent, sent / overload, parts_ps)

    resources = {}
    for resource, utilization in utilizations.items():
        busy_ps = [round(min(1, each) * slice_ps * resource.servers) for each in utilization]
        record = ResourceRecord(*resource, busy_ps=sum(busy_ps), busy_by_slice_ps=busy_ps)
        resources[resource.name] = record
    return RunRecord(
        seed=1,
        replication=0,
        duration_ps=scenario.duration,
        complete=True,
        simulated_ps=scenario.warmup_ps + scenario.duration,
        events=50 * sum(each.completed_in_measured_period for each in workloads.values()),
        slice_ps=slice_ps,
        workloads=workloads,
        resources=resources,
        down_nodes=tuple(sorted(down)),
    )


def _count_visits(scenario: Scenario, service: str) -> Counter[str]:
    visits = Counter({service: 1})
    for call in scenario.services[service].calls:
        for callee, count in _count_visits(scenario, call.to.name).items():
            visits[callee] += call.count * count
    return visits


def _iter_demands(task: Task) -> Iterator[tuple[_Resource, float]]:
    """Yield each resource of a task, and a request's mean time on it."""
    node = task.node
    work = task.spec.work
    cpu_s = work.cpu.mean / S
    for core in range(node.cores):
        yield _Resource(f"{node.name}/cpu{core}", "cpu", node.name, 1), cpu_s / node.cores
    held_s = cpu_s + work.io_wait.mean / S
    yield _Resource(f"{task.name}/workers", "workers", node.name, work.workers), held_s
    if work.threads:
        yield _Resource(f"{task.name}/threads", "threads", node.name, work.threads), cpu_s


def _make_workload(
    name: str, slice_ps: int, sent: np.ndarray, served: np.ndarray, parts_ps: dict[str, np.ndarray]
) -> WorkloadRecord:
    completed = _round_in_total(served)
    failed = _round_in_total(sent - served)
    latency_ps = sum(parts_ps.values()).astype(np.int64)
    rows = [get_bucket_index(int(each)) for each in latency_ps]
    outcomes = np.zeros((SLICES, len(REQUEST_OUTCOMES) + 1), np.int64)
    outcomes[:, REQUEST_OUTCOMES.index("completed")] = completed
    outcomes[:, REQUEST_OUTCOMES.index("timeout")] = failed
    histogram = np.zeros((SLICES, BUCKET_COUNT), np.int32)
    histogram[np.arange(SLICES), rows] = completed
    components = np.zeros((BUCKET_COUNT, COMPONENT_COUNT))
    for part, time_ps in parts_ps.items():
        np.add.at(components[:, COLUMN_BY_LATENCY_COMPONENT[part]], rows, completed * time_ps)
    total = int(completed.sum())
    used = np.flatnonzero(histogram.any(axis=0))
    return WorkloadRecord(
        name,
        slice_ps,
        slice_ps,
        outcomes,
        np.column_stack((completed, failed, 1000 * completed)),
        np.column_stack((*np.divmod(completed * latency_ps, S), latency_ps)),
        used,
        histogram[:, used],
        components[used],
        np.column_stack((completed + failed, failed)),
        np.zeros((SLICES, 3), np.int64),
        total,
        1000 * total,
        latency_us_by_outage_bucket=completed * latency_ps // 1_000_000,
    )


def _round_in_total(counts: np.ndarray) -> np.ndarray:
    return np.diff(np.round(np.cumsum(counts)), prepend=0).astype(np.int64)
