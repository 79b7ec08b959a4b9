"""Tests that the compiled and the interpreted data plane reproduce the recorded runs exactly.

The results in `tests/data/dataplane` first came from an independent SimPy implementation of the
same rules. This implementation reproduced 188 of the 258 exactly. The others were recorded again
after intended model changes: a caller keeps its core, work in progress adapts to a new speed, and
gossip depends on the Docker release.

By default, every ninth case runs. Set NETSIM_EVERY=1 to run all cases and 300 new random ones.
"""

from __future__ import annotations

import os

import pytest

from netsim.simulation.dataplane.handlers import lazy_units
from tests.simulation.dataplane.random_scenarios import generate_case
from tests.simulation.dataplane.recorded_runs import (
    ScriptedCase,
    load_all_cases,
    load_recorded_results,
)

CASE_STRIDE = int(os.environ.get("NETSIM_EVERY", "9"))
CASES, RESULTS = load_all_cases(), load_recorded_results()
#: Short cases that together cover bulk transfers, UDP, TLS, DNS, persistence, 14 IPVS schedulers
#: and 25 kinds of command.
INTERPRETED_CASES = [
    "host-ports",
    "random-31",
    "random-33",
    "random-37",
    "random-39",
    "random-62",
    pytest.param("random-74", marks=pytest.mark.slow),
    "random-113",
    "random-133",
    "swarm-own-port-kept",
]


def test_cases_and_recorded_results_have_same_names() -> None:
    assert CASES.keys() == RESULTS.keys()


@pytest.mark.parametrize("name", list(RESULTS)[::CASE_STRIDE])
def test_compiled_engine_matches_recording(name: str) -> None:
    assert CASES[name].run_and_summarize() == RESULTS[name]


@pytest.mark.slow
@pytest.mark.parametrize("name", list(RESULTS)[4 % CASE_STRIDE :: CASE_STRIDE])
def test_prefetching_does_not_change_results(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Prefetching is normally enabled only for large swarms."""
    monkeypatch.setattr(lazy_units, "MAX_NODES_WITHOUT_PREFETCH", 0)
    assert CASES[name].run_and_summarize() == RESULTS[name]


@pytest.mark.parametrize("name", RESULTS if CASE_STRIDE == 1 else INTERPRETED_CASES)
@pytest.mark.slow
def test_interpreted_engine_matches_recording(name: str) -> None:
    assert CASES[name].run_and_summarize("reference") == RESULTS[name]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2000, 2300) if CASE_STRIDE == 1 else (2000, 2009))
def test_interpreted_engine_matches_compiled_engine_on_new_random_case(seed: int) -> None:
    case = ScriptedCase(*generate_case(seed))
    assert case.run_and_summarize("reference") == case.run_and_summarize()
