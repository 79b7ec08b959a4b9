"""The loss of a spine in the failure matrix, in the availability and as a goal."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

# The responses take about 14 Mbit/s of the rack's two uplinks.
RACK = """
netsim: 1
duration: 10s
runs: 3
nodes: {node: {role: manager, labels: {rack: a}}}
fabric: {leaf_spine: {spines: 2, uplink: 12Mbit}}
services: {web: {ports: ["80:80"]}}
load:
  users: {from: outside, to: web:80, rate: 80/s, response_size: 20kB, connection: new, timeout: 3s}
thresholds: [users.latency.p99 < 1s]
"""
ROOMY = {"fabric.leaf_spine.uplink": "100Mbit"}


@pytest.mark.full
@pytest.mark.parametrize(
    ("values", "survives"),
    [({}, False), (ROOMY, True), (ROOMY | {"fabric.leaf_spine.spines": "1"}, False)],
    ids=["overloaded", "roomy", "single"],
)
def test_spine_row_recovers_only_if_the_others_carry_the_load(
    values: dict[str, str], *, survives: bool
) -> None:
    asked = {
        "availability.spine": "{mtbf: 365d, mttr: 4h}",
        "thresholds": "[failure_matrix.spine.failed_requests < 5]",
    }

    result = netsim.run(loads(RACK, overrides=values | asked), failure_matrix=True)

    (row,) = (each for each in result.summary.failure_matrix if each.kind == "spine")
    (use,) = result.summary.availability["users"].events
    assert (row.outcome in ("recovered", "unaffected")) == survives
    assert use.lasts_until_repair != survives
    assert use.per_year == pytest.approx(int(values.get("fabric.leaf_spine.spines", 2)), rel=0.01)
    assert result.thresholds[0].status == ("pass" if survives else "fail")


@pytest.mark.full
def test_fix_adds_capacity_for_the_loss_of_a_spine(tmp_path: Path) -> None:
    (path := tmp_path / "rack.yaml").write_text(RACK)

    fix = netsim.fix(path, spine_down=True)

    (goal,) = (each for each in fix.goals if each.kind == "spine")
    assert (goal.before.status, goal.after.status) == ("fail", "pass")
    assert all(key.startswith("fabric.leaf_spine") for each in fix.changes for key in each.set)


@pytest.mark.full
def test_growth_plan_counts_only_the_remaining_spine(tmp_path: Path) -> None:
    (path := tmp_path / "rack.yaml").write_text(RACK.replace("12Mbit", "20Mbit"))

    plan = netsim.plan(path, growth=(0.1, "month"), months=6, spine_down=True)

    assert 1 < plan.forecast.today.capacity.factor.value < 1.1 * 20 / 14
    assert any(key.startswith("fabric.leaf_spine") for key in plan.forecast.steps[0].set)
