"""The default check for saturation, on synthetic utilizations."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.records.run_record import ResourceRecord
from netsim.results.thresholds.saturation import judge_capacity
from tests.analysis.experiment.fake_runner import BASE, make_evidence
from tests.results.made_up import make_busy_run, make_metrics, make_resource


@pytest.mark.parametrize(
    ("runs", "status"),
    [
        pytest.param([(0.9, 0.1)] * 5, "pass", id="steady"),
        pytest.param([(0.99, 0.1)] * 5, "inconclusive", id="saturated"),
        # The first link's interval is 74% +- 44%.
        pytest.param([(0.9, 0.1)] * 4 + [(0.1, 0.1)], "inconclusive", id="noisy"),
        pytest.param([(0.9, 0.1)] * 4 + [(0.1, 0.9)], "pass", id="load moves between links"),
    ],
)
def test_busiest_link_must_be_clearly_below_saturation(
    runs: list[tuple[float, float]], status: str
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

    assert check.status == status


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


@pytest.mark.parametrize(("peak", "status"), [(0.97, "pass"), (0.98, "inconclusive")])
def test_resource_that_saturates_in_one_run_of_ten_does_not_pass(peak: float, status: str) -> None:
    links = [make_resource("node-1/eth0.tx", "nic_tx", x, waits=10**4) for x in [0.3] * 9 + [peak]]

    (check,) = judge_capacity(make_metrics(*map(make_busy_run, links)))

    assert check.status == status
