"""The default check for saturation, on synthetic utilizations."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.records.run_record import ResourceRecord
from netsim.results.thresholds.saturation import judge_capacity
from tests.analysis.search.fake_runner import BASE, make_evidence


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
