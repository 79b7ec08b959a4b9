"""The default answer of each benchmark case takes no more work and memory than recorded.

The counts are exact, and the memory varies by a few percent. If the growth is intended, run
`python -m benchmarks.scale CASE`, and say why in the commit message.
"""

from __future__ import annotations

import pytest

from benchmarks.scale import RESULTS_FILE, SMALL_CASES, read_results
from tests.answers import get_benchmark_folder, get_default_answer

pytestmark = pytest.mark.slow

MAX_GROWTH_FACTOR = 1.1
RECORDED = {case: each for case, each in read_results(RESULTS_FILE).items() if each.get("totals")}


@pytest.mark.sample("quickstart", "first-stack")
@pytest.mark.parametrize("case", SMALL_CASES)
def test_runs_and_events_do_not_grow(case: str) -> None:
    recorded = RECORDED[case]

    manifest = get_default_answer(case).manifest

    assert manifest.totals.runs <= MAX_GROWTH_FACTOR * recorded["totals"]["runs"]
    assert manifest.totals.events <= MAX_GROWTH_FACTOR * recorded["totals"]["events"]
    assert manifest.work_s <= min(manifest.budget_s, MAX_GROWTH_FACTOR * recorded["work_s"])


@pytest.mark.full
@pytest.mark.timeout(4800)
@pytest.mark.parametrize("case", [case for case in RECORDED if case not in SMALL_CASES])
def test_work_and_memory_do_not_grow(case: str) -> None:
    recorded = RECORDED[case]

    figures = read_results(get_benchmark_folder(case) / "figures.json")[case]

    # The budget decides the work, so cheaper runs mean more of them.
    assert figures["work_s"] <= min(figures["budget_s"], MAX_GROWTH_FACTOR * recorded["work_s"])
    assert figures["peak_mib"] <= MAX_GROWTH_FACTOR * recorded["peak_mib"]
