"""The default answer of a large swarm says less than one without a budget, but nothing wrong.

`references.json` has the answers of commit 85d13faf, which repeated every doubtful row.
"""

from __future__ import annotations

import json
from typing import NamedTuple

import pytest

import netsim
from benchmarks.scale import CASES
from netsim.results.schema.failure_matrix import FailureImpact
from tests.answers import get_benchmark_folder, share
from tests.helpers import REPO_ROOT

pytestmark = [pytest.mark.full, pytest.mark.timeout(2400)]

FOLDER = REPO_ROOT / "tests/data/swarms"
REFERENCES = json.loads((FOLDER / "references.json").read_bytes())
#: A row above this many failures must not read as less than half of them.
HARMFUL_FAILURES = 500
#: The first screen has at least this many rows.
SHOWN_ROWS = 3


class Row(NamedTuple):
    kind: str
    target: str
    has_leader: bool
    is_unlucky: bool
    failures: int
    result: str
    method: str


def find_row(result: netsim.Result, wanted: Row) -> FailureImpact:
    """Return the row of an event, or else the one that stands for it."""

    def rank(row: FailureImpact) -> tuple[bool, ...]:
        is_alike = bool(row.unlucky) == wanted.is_unlucky
        return is_alike, row.has_leader == wanted.has_leader, row.target == wanted.target

    rows = (row for row in result.summary.failure_matrix if row.kind == wanted.kind)
    return max((x for x in rows if wanted.target in (x.target, *x.equivalent)), key=rank)


def list_understated_rows(result: netsim.Result, rows: list[Row]) -> list[Row]:
    pairs = ((x, find_row(result, x)) for x in rows if x.failures > HARMFUL_FAILURES)
    return [
        wanted
        for wanted, row in pairs
        if row.projected_failures < wanted.failures / 2
        if not row.may_be_overloaded
    ]


def get_answer(name: str) -> netsim.Result:
    if name in CASES:
        return netsim.load_result(get_benchmark_folder(name))
    return share(name, lambda: netsim.run(FOLDER / f"{name}.yaml", effort="quick"))


@pytest.mark.parametrize("name", REFERENCES)
def test_default_answer_agrees_with_its_reference(name: str) -> None:
    result = get_answer(name)

    reference = REFERENCES[name]
    rows = [Row(*each) for each in reference["rows"]]
    max_load = result.summary.capacity.rps
    wanted = reference["max_load_rps"]
    assert result.manifest.work_s <= result.manifest.budget_s
    assert result.status == reference["verdict"]
    assert round(max_load.low) <= wanted["low"] < wanted["value"] <= round(max_load.high)
    assert list_understated_rows(result, rows) == []
    assert find_row(result, rows[0]) in result.summary.failure_matrix[:SHOWN_ROWS]
