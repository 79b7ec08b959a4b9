"""A real swarm was imported at a light load; what its model says of more load and of a node's death is held against what happened then."""

from __future__ import annotations

import importlib
from typing import Any

import pytest

from tests.helpers import ROOT

RECORDED = ROOT / "tests" / "data" / "lab" / "forecasts"
#: Forecasts that are further off than they should be; docs/validation.md says why.
KNOWN: dict[str, set[str]] = {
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
    return importlib.import_module("foretold")


@pytest.mark.slow
@pytest.mark.parametrize("name", KNOWN)
def test_forecasts_hold(name: str, foretold: Any) -> None:
    off = {
        row.what: row.error
        for row in foretold.rows(RECORDED / name)
        if abs(row.error) > foretold.WITHIN[row.kind]
    }
    assert set(off) == KNOWN[name], off
