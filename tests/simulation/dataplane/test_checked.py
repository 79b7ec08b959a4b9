"""The data plane passes all checks of the checked build, and gives the same results with them."""

from __future__ import annotations

import os

import pytest

import netsim
from netsim.core.jit.checked.build import CheckError
from netsim.core.jit.checked.runtime import Violation
from netsim.simulation.dataplane.engine import DataPlane, create_interpreter
from netsim.simulation.dataplane.handlers.primitives import release_attempt
from tests.helpers import REPO_ROOT
from tests.simulation.dataplane.recorded_runs import load_all_cases, load_recorded_results
from tools.fuzz.harness import format_simulated_sections

pytestmark = pytest.mark.slow

SCENARIO_NAMES = sorted(file.stem for file in (REPO_ROOT / "scenarios").glob("*.yaml"))
CASE_STRIDE = int(os.environ.get("NETSIM_EVERY", "3"))
CASES, RESULTS = load_all_cases(), load_recorded_results()


@pytest.mark.parametrize("name", SCENARIO_NAMES)
def test_shipped_scenario_gives_the_same_result_as_without_checks(name: str) -> None:
    scenario = netsim.load(REPO_ROOT / "scenarios" / f"{name}.yaml")
    checked, fast = (
        format_simulated_sections(
            netsim.run(scenario, runs=1, engine=engine, advice="none").to_dict()
        )
        for engine in ("checked", "fast")
    )
    assert checked == fast


@pytest.mark.parametrize("name", list(RESULTS)[::CASE_STRIDE])
def test_recorded_run_is_reproduced(name: str) -> None:
    assert CASES[name].run_and_summarize("checked") == RESULTS[name]


def test_planted_row_id_is_reported() -> None:
    plane = DataPlane(CASES["random-31"].build_topology(), None, create_interpreter("checked"))
    run = plane.memory.run
    for workload_id in range(run.workloads.rows):
        run.workloads[workload_id].client_list_offset = run.int_lists.rows + 1000
    with pytest.raises(CheckError) as raised:
        plane.advance(plane.topology.scenario.duration)
    assert (raised.value.violation, raised.value.name) == (Violation.OUT_OF_BOUNDS, "int_lists")


def test_planted_extra_release_is_reported() -> None:
    plane = DataPlane(CASES["random-31"].build_topology(), None, create_interpreter("checked"))
    plane.advance(plane.topology.scenario.duration)
    freed_id = plane.memory.run.attempts.free
    with pytest.raises(CheckError) as raised:
        plane.memory.call(release_attempt, freed_id)
    error = raised.value
    assert (error.violation, error.name, error.index) == (
        Violation.USE_AFTER_FREE,
        "attempts",
        freed_id,
    )
