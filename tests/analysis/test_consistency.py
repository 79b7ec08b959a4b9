"""A fixed sample of the consistency checks, and tests that they notice wrong answers."""

import math
from pathlib import Path

import pytest

from tools.consistency import schedule  # noqa: F401 (registers the checks)
from tools.consistency.case import Case
from tools.consistency.checking import run_check
from tools.consistency.long_run import iter_failures_in_counts, run_plain
from tools.consistency.queues import QUEUES, Queue
from tools.consistency.recommendations import is_higher
from tools.consistency.summary import summarize
from tools.consistency.verdicts import PASS_HOLDS, check_verdict


@pytest.mark.parametrize(
    ("name", "rps"),
    [
        # The latency of M/M/1 is exponential, with the spare capacity as its rate.
        ("M/M/1 p99 < 200ms", 50 - math.log(100) / 0.2),
        ("M/M/1 timeout 500ms", 50 - math.log(1000) / 0.5),
        ("M/D/1 mean < 60ms", 40),  # At 80% utilization, the wait is two service times.
    ],
)
def test_exact_max_load_equals_the_closed_form(name: str, rps: float) -> None:
    assert QUEUES[name].compute_max_rps() == pytest.approx(rps)


@pytest.mark.full
def test_false_pass_is_found_also_by_the_counts_alone(tmp_path: Path) -> None:
    healthy = Case(0, tmp_path)
    overloaded = Case(0, tmp_path)
    healthy.write("zero.yaml", {"name": "free", "base": "zero"})
    healthy.document = Queue(0.2).build_scenario()
    overloaded.document = Queue(0.2).build_scenario()
    overloaded.document["load"]["users"]["rate"] = "12/s"
    overloaded.result = run_plain(healthy.scenario, 5)

    held = {each.figure: each.value for each in check_verdict(overloaded)}

    assert held[PASS_HOLDS.name] is False
    assert list(iter_failures_in_counts(run_plain(overloaded.scenario, 1), is_steady=True))


@pytest.mark.full
@pytest.mark.parametrize(
    ("checks", "seeds"),
    [(["queues"], [18, 19, 20]), (["load-interval", "answers"], [6])],
    ids=["queues", "sizing"],
)
def test_checks_hold_on_a_fixed_sample(
    checks: list[str], seeds: list[int], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("NETSIM_EFFORT")  # The checks are about the default options.
    summaries = summarize(
        run_check(name, Case(seed, tmp_path)) for seed in seeds for name in checks
    )

    assert len(summaries) > 2 * len(checks)  # Two figures are observed even if no check applies.
    assert [each for each in summaries if not each.is_met] == []


@pytest.mark.parametrize(
    ("after", "is_worse"),
    [
        ([770, 800, 750], True),
        ([435, 445, 425], False),
        ([900, 100, 500], False),
        ([0, 0, 0], False),
    ],
)
def test_recommendation_is_worse_only_beyond_the_noise(after: list[int], *, is_worse: bool) -> None:
    assert is_higher(after, [430, 440, 420]) == is_worse
