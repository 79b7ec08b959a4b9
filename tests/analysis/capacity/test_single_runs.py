"""Compares the search that large swarms get with queueing theory, on scenarios that run quickly."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from netsim.results.schema.summary import Capacity
from tests.analysis.experiments import set_allowances
from tools.consistency.case import Case, run_until_max_load
from tools.consistency.queues import QUEUES, ROUNDING

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _count_every_run_as_very_expensive(monkeypatch: pytest.MonkeyPatch) -> None:
    set_allowances(monkeypatch, load_s=0)
    monkeypatch.setenv("NETSIM_EFFORT", "quick")


def search(document: dict[str, Any], folder: Path) -> Capacity:
    case = Case(1, folder)
    case.write("zero.yaml", {"name": "free", "base": "zero"})
    summary = run_until_max_load(case.write("scenario.yaml", document), case.seed).summary
    return summary.capacity


@pytest.mark.full
@pytest.mark.parametrize("name", QUEUES)
def test_interval_covers_the_exact_max_load(name: str, tmp_path: Path) -> None:
    rps = search(QUEUES[name].build_scenario(), tmp_path).rps

    assert 0 < rps.low <= QUEUES[name].compute_max_rps() <= rps.high * (1 + ROUNDING)
    assert rps.low <= rps.value <= QUEUES[name].service_rps


@pytest.mark.full
def test_smallest_node_is_named_and_limits_the_load(tmp_path: Path) -> None:
    """Round robin gives one CPU half of the requests, so it saturates at 2 / 10 ms."""
    document = {
        "netsim": 1,
        "nodes": {
            "large": {"role": "manager", "cores": 4, "profile": "zero.yaml"},
            "small": {"cores": 1, "profile": "zero.yaml"},
        },
        "services": {"web": {"mode": "global", "ports": ["80:80"], "work": {"cpu": "10ms"}}},
        "load": {"users": {"from": "outside", "to": "web:80", "rate": "60/s", "connection": "new"}},
    }

    capacity = search(document, tmp_path)

    assert capacity.rps.low <= 200 <= capacity.rps.high
    assert (capacity.cause.code, capacity.cause.where) == ("cpu", "small")
    assert capacity.rps.value == pytest.approx(200, rel=0.05)


@pytest.mark.full
def test_interval_of_a_saturating_cpu_is_within_15_percent(tmp_path: Path) -> None:
    """Eight CPUs are 98% busy at 0.98 x 8 / 4 ms. The conntrack table is full only at 2,184."""
    document = {
        "netsim": 1,
        "nodes": {"node": {"role": "manager", "cores": 8, "profile": "zero.yaml"}},
        "services": {"web": {"ports": ["80:80"], "work": {"cpu": "4ms", "workers": 500}}},
        "load": {
            "users": {"from": "outside", "to": "web:80", "rate": "900/s", "connection": "new"}
        },
    }

    capacity = search(document, tmp_path)

    rps = capacity.rps
    assert capacity.cause.code == "cpu"
    assert rps.value == pytest.approx(1960, rel=0.05)
    assert 0.85 * rps.value <= rps.low < rps.high <= 1.15 * rps.value
