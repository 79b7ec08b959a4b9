"""The default check for saturation, on synthetic utilizations."""

from __future__ import annotations

from dataclasses import replace
from itertools import accumulate

import numpy as np
import pytest

from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.records.run_record import ResourceRecord
from netsim.results.thresholds.saturation import judge_capacity
from tests.analysis.experiment.fake_runner import BASE, make_evidence
from tests.results.made_up import USERS, make_account, make_busy_run, make_metrics, make_resource


@pytest.mark.parametrize(
    ("runs", "is_named"),
    [
        pytest.param([(0.9, 0.1)] * 5, False, id="steady"),
        pytest.param([(0.99, 0.1)] * 5, True, id="saturated"),
        pytest.param([(0.9, 0.1)] * 4 + [(0.1, 0.9)], False, id="load moves between links"),
    ],
)
def test_full_link_without_a_backlog_passes_with_a_reason(
    runs: list[tuple[float, float]], *, is_named: bool
) -> None:
    idle = make_evidence(BASE, 1, 0).metrics
    (record,) = idle.records
    records = []
    for utilizations in runs:
        links = {}
        for node, utilization in zip(("worker-1", "worker-2"), utilizations, strict=True):
            name = f"{node}/eth0.tx"
            busy_ps = round(utilization * record.duration_ps)
            links[name] = ResourceRecord(name, "nic_tx", node, servers=1, busy_ps=busy_ps)
        records.append(replace(record, resources={**record.resources, **links}))

    (check,) = judge_capacity(compute_run_metrics(idle.model, records))

    assert (check.status, check.reason is not None) == ("pass", is_named)


@pytest.mark.slow
@pytest.mark.parametrize(("rps", "statuses"), [(95, []), (105, ["fail"])])
def test_demand_above_the_capacity_fails_whatever_the_runs_show(
    rps: int, statuses: list[str]
) -> None:
    """One worker that needs a little over 10 ms serves just under 100 req/s."""
    metrics = make_metrics(
        make_busy_run(),
        services="{web: {ports: ['80:80'], work: {io_wait: 10ms, cpu: 1us, workers: 1}}}",
        load=f"{{users: {{from: outside, to: 'web:80', rate: {rps}/s, connection: {{pool: 50}}}}}}",
    )

    assert [check.status for check in judge_capacity(metrics)] == statuses


def judge_full_queue(utilization: float, seed: int, runs: int, waiting_room: float = np.inf) -> str:
    """Return the status of runs of 100 s in which a full link is an M/M/1 queue at 200 req/s."""
    rng = np.random.default_rng(seed)
    link = make_resource("node-1/eth0.tx", "nic_tx", 1, waits=10**4)
    records = []
    for _ in range(runs):
        changes = rng.poisson(200, 125) - rng.poisson(200 / utilization, 125)
        lengths = accumulate(
            changes, lambda old, new: min(max(0, old + new), waiting_room), initial=0
        )
        account = make_account(200 * np.arange(101), in_progress=[*lengths][25:])
        records.append(replace(make_busy_run(link), accounts={USERS: account}))
    (check,) = judge_capacity(make_metrics(*records))
    return check.status


@pytest.mark.slow
@pytest.mark.parametrize("runs", [1, 5])
def test_slight_overload_of_a_full_resource_never_passes(runs: int) -> None:
    assert "pass" not in {judge_full_queue(1.01, seed, runs) for seed in range(20)}


@pytest.mark.parametrize("runs", [1, 5])
def test_full_resource_passes_if_its_queue_is_bounded(runs: int) -> None:
    """Callers that turn elsewhere keep it full, with at most 30 requests waiting."""
    assert judge_full_queue(1.05, 1, runs, waiting_room=30) == "pass"


def test_backlog_that_grows_beyond_chance_fails() -> None:
    assert judge_full_queue(1.1, 1, 5) == "fail"
