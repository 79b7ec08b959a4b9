"""Compares predictions for an imported real swarm with measurements at higher load."""

from __future__ import annotations

import importlib
from typing import Any

import pytest

from tests.helpers import ROOT

RECORDED = ROOT / "tests" / "data" / "lab" / "forecasts"
#: Predictions that miss their target. docs/validation.md explains why.
KNOWN_MISSES: dict[str, set[str]] = {
    "shop": set(),
    "forum": {
        "p50 at 2 times the load, s",
        "p50 at 3 times the load, s",
        "p50 at 5 times the load, s",
    },
}


@pytest.fixture
def foretold(monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.syspath_prepend(str(ROOT / "benchmarks" / "lab"))
    return importlib.import_module("foretold")  # noqa: TID251


@pytest.mark.slow
@pytest.mark.parametrize("name", KNOWN_MISSES)
def test_predictions_match_measurements_except_known_misses(name: str, foretold: Any) -> None:
    off = {
        row.what: row.error
        for row in foretold.rows(RECORDED / name)
        if abs(row.error) > foretold.WITHIN[row.kind]
    }
    assert set(off) == KNOWN_MISSES[name], off
