"""What people reported about throughput and limits, written as scenarios (``tests/data/dataplane/reports.yaml``): each comes out as it did for them."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.scenario import Scenario
from netsim.simulation.coupling.fixed_point import simulate_with_control_plane
from netsim.simulation.dataplane.engine import DataPlane
from tests.helpers import REPO_ROOT, load_scenario_text

REPORTS: dict[str, dict[str, Any]] = yaml.safe_load(
    (REPO_ROOT / "tests/data/dataplane/reports.yaml").read_text()
)
CASES = [
    pytest.param(name, variant, id=f"{name}-{variant}")
    for name, report in REPORTS.items()
    for variant in report["variants"]
]


def written(name: str, variant: str, folder: Path) -> Scenario:
    """The scenario; a variant of the profile ``kernel.yaml`` is a version or settings."""
    kernel = variant if ":" in variant else f"version: {variant}"
    (folder / "kernel.yaml").write_text(f"name: kernel\nbase: stock\nkernel: {{{kernel}}}\n")
    text = REPORTS[name]["scenario"].replace("VARIANT", variant)
    each = re.compile(r"^( *)EACH 1\.\.(\d+) (.*\n)", re.MULTILINE)
    text = each.sub(
        lambda m: "".join(m[1] + m[3].replace("{k}", str(k + 1)) for k in range(int(m[2]))), text
    )
    return load_scenario_text(f"netsim: 1\n{text}", folder)


def failed(record: RunRecord, load: str) -> dict[str, float]:
    """Shares of the requests by cause."""
    fates = record.workloads[load].outcome_counts.sum(axis=0)
    return {
        cause: n / fates.sum()
        for cause, n in zip(REQUEST_OUTCOMES, fates[: len(REQUEST_OUTCOMES)], strict=True)
        if n and cause != "completed"
    }


@pytest.mark.parametrize(("name", "variant"), CASES)
def test_it_comes_out_as_reported(name: str, variant: str, tmp_path: Path) -> None:
    right = REPORTS[name]["variants"][variant]
    scenario = written(name, variant, tmp_path)
    found = {
        f"{one.id} {one.where}": one for one in check_limits(build_model(scenario, audit=True))
    }
    for limit, wanted in right.get("limits", {}).items():
        assert [found[limit].used, found[limit].max, found[limit].status] == wanted
    if right.keys() <= {"limits"}:
        return
    scenario.ignore_limits()
    record = simulate_with_control_plane(DataPlane, scenario, build_model(scenario), 1, 0)
    for load, causes in right.get("failed", {}).items():
        assert failed(record, load) == pytest.approx(causes, abs=0.06)
    for load, per_s in right.get("per_s", {}).items():
        seconds = scenario.duration / 1e12
        assert record.workloads[load].completed_in_period / seconds == pytest.approx(
            per_s, rel=0.01
        )
    for names, (low, high) in right.get("ratio", {}).items():
        over, under = (
            record.workloads[load].goodput_bytes_in_period for load in names.split(" / ")
        )
        assert low <= over / under <= high
