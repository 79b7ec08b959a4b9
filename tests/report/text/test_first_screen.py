"""The first screen answers the worst problem first, and shows the rows that it refers to."""

from __future__ import annotations

import re
from typing import Any

import pytest

from netsim.core.messages import message
from netsim.report.presentation import build_run_view
from netsim.report.text.terminal import render_run
from netsim.results.result import ResultData
from tests.report.text import sample_results as samples

MAX_WORDS = 30


@pytest.fixture(autouse=True)
def _fix_terminal_width(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "100")


def make_change(index: int) -> dict[str, Any]:
    return {
        "goal": "failure_matrix",
        "failure_matrix_index": index,
        "title": message("change.start_first", service=f"service{index}"),
        "set": {f"services.service{index}.replicas": "2"},
        "before": {"failed_requests": 900},
        "after": {"failed_requests": 90},
    }


def make_problem(index: int, harm: str = "brief_outage", **fields: Any) -> dict[str, Any]:
    return {"source": "failure_matrix", "harm": harm, "failure_matrix_index": index, **fields}


def make_answer(changed_rows: list[int], problems: list[dict[str, Any]]) -> ResultData:
    rows = [samples.make_matrix_row(f"host{index}x", 9, 900 - index) for index in range(20)]
    changes = [make_change(index) for index in changed_rows]
    return samples.make_near_capacity(
        failure_matrix=rows, recommendations=changes, problems=problems
    )


def test_row_of_a_recommendation_is_in_the_table() -> None:
    screen = render_run(make_answer([15], [make_problem(15, cures=[0])]))

    table = screen.partition("RECOMMENDATIONS")[0]
    shown = [int(number) for number in re.findall(r"^  host(\d+)x", table, re.MULTILINE)]
    assert shown[:3] == [0, 1, 2]
    assert shown[-1] == 15
    assert 14 not in shown


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        ({"cures": [1]}, "recommendation"),
        ({"reason": message("no_change.minor")}, "note"),
    ],
)
def test_first_row_is_answered_before_a_later_one_that_loses_jobs(
    found: dict[str, Any], expected: str
) -> None:
    problems = [make_problem(7, "data_loss", cures=[0]), make_problem(0, **found)]

    view = build_run_view(make_answer([7, 0], problems))

    assert view.first_answer == expected
    assert ("service0" in view.recommendations[0].flags) == (expected == "recommendation")


@pytest.mark.parametrize(
    ("found", "is_claimed"),
    [
        ({"cures": [1]}, True),
        ({"reason": message("no_change.minor")}, True),
        ({"untested_cure": {"title": make_change(0)["title"], "set": {"runs": "3"}}}, False),
    ],
)
def test_heading_claims_a_simulation_only_if_every_cure_had_one(
    found: dict[str, Any], *, is_claimed: bool
) -> None:
    result = make_answer([7, 0], [make_problem(0, **found), make_problem(7, cures=[0])])

    assert build_run_view(result).is_all_advice_simulated == is_claimed
    assert ("RECOMMENDATIONS (" in render_run(result)) == is_claimed


def list_sentences(screen: str) -> list[str]:
    """Return the sentences and cells of a screen. Only a nearly full line continues in the next."""
    joined = re.sub(r"(?<=[^\n]{85})\n +(?=[a-z(\"\d])", " ", screen)
    return re.split(r"\n|   |(?<=\.) ", joined)


@pytest.mark.parametrize(
    "make",
    [
        samples.make_near_capacity,
        samples.make_overloaded,
        samples.make_with_faults,
        samples.make_stack_estimate,
    ],
)
def test_sentences_are_short(make: Any) -> None:
    sentences = list_sentences(render_run(make()))

    assert [each for each in sentences if len(each.split()) > MAX_WORDS] == []
