"""No figure of a result contradicts another."""

from __future__ import annotations

import pytest
import yaml

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.figures.failures import has_lost_data
from netsim.scenario.overrides import Overrides
from tests.answers import get_default_answer
from tests.helpers import REPO_ROOT
from tests.report.simulated_results import QUICK_KINDS, simulate
from tests.results.contradictions import list_contradictions
from tests.test_stored_data import STORED
from tools.consistency.scenarios import generate_scenario


@pytest.mark.parametrize("commit", ["a496193b", "e30f45b6"])
def test_check_finds_the_fault_of_earlier_releases(commit: str) -> None:
    """They measured the errors of the entry service again, and got more than those of the row."""
    found = list_contradictions(netsim.load_result(STORED / commit / "result"))

    assert [text.partition(" has ")[0] for text in found] == ["part: web"] * 4


@pytest.mark.slow
@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_each_kind_of_result(kind: str) -> None:
    assert list_contradictions(simulate(kind)) == []


@pytest.mark.full
@pytest.mark.parametrize("case", ["quickstart", "datacenter"])
def test_example(case: str) -> None:
    assert list_contradictions(get_default_answer(case)) == []


@pytest.mark.slow
@pytest.mark.sample(every=50)
@pytest.mark.parametrize("seed", range(200))
def test_generated_swarm(seed: int) -> None:
    """Every fourth one has three times its load, which overloads most."""
    overrides = Overrides(load=3 if seed % 4 == 2 else 1)
    scenario = loads(yaml.safe_dump(generate_scenario(seed)), overrides=overrides)

    result = netsim.run(scenario, runs=2, effort="verdict", execution=netsim.Execution(jobs=1))

    assert list_contradictions(result) == []


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 6, 10, 12])
def test_generated_swarm_with_a_failure_matrix(seed: int) -> None:
    """These are small, and pass with all nodes up."""
    scenario = loads(yaml.safe_dump(generate_scenario(seed)))

    result = netsim.run(scenario, runs=2, effort="verdict", failure_matrix=True)

    assert result.summary.failure_matrix
    assert list_contradictions(result) == []


@pytest.mark.full
@pytest.mark.parametrize("nodes", [None, "3x4"])
def test_database_that_has_moved_has_lost_its_data(nodes: str | None) -> None:
    file = REPO_ROOT / "tests/analysis/what_if/one-app.yml"
    lost = []
    for number in (1, 2, 3):
        crash = {"duration": "90s", "faults": f"[{{at: 5s, crash: node-{number}}}]"}
        scenario = netsim.load(file, Overrides(crash, load_rps=5, nodes=nodes))
        lost.append(has_lost_data(netsim.run(scenario, runs=1, effort="verdict")))

    assert sum(lost) == 1
