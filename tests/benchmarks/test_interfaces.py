"""The benchmark of all interfaces has valid inputs, and its cases run."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from benchmarks.interfaces import Usage, compute_growth, main
from benchmarks.tiered_swarm import CONTAINERS_PER_TEAM, write_inputs

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", ["swarm.yaml", "stack.yml"])
def test_input_has_the_stated_number_of_containers(name: str, tmp_path: Path) -> None:
    write_inputs(tmp_path, 2, seed=1)

    services = netsim.load(tmp_path / name).services.values()

    assert sum(each.replicas for each in services) == 2 * CONTAINERS_PER_TEAM


def test_quadratic_case_grows_ten_times_as_fast_as_its_job() -> None:
    assert compute_growth(Usage(1, 100), Usage(100, 1000), 10) == (10, 1)


@pytest.mark.full
def test_command_and_library_cases_end_with_a_result() -> None:
    assert main(["check", "import-log", "report", "api-counters", "preview", "--teams", "1"]) == 0
