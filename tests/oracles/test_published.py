"""Published ratios of other people's machines: docs/validation.md has the table."""

from __future__ import annotations

import sys
from typing import Any

import pytest

from tests.helpers import ROOT

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def rows() -> Any:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "path", [str(ROOT / "benchmarks"), *sys.path])
        import published

        return published.rows()


def test_most_published_ratios_hold(rows: Any) -> None:
    assert len(rows) == 40
    assert sum(row.near for row in rows) >= 28


def test_no_order_is_reversed(rows: Any) -> None:
    assert [(row.what, row.model) for row in rows if row.reversed] == []
