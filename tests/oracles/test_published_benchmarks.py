"""Compares predictions with published network measurements (see docs/validation.md)."""

from __future__ import annotations

import pytest

from benchmarks.published import PublishedComparison, compare_with_published

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def comparisons() -> list[PublishedComparison]:
    return compare_with_published()


def test_28_of_40_predictions_are_within_tolerance(comparisons: list[PublishedComparison]) -> None:
    assert len(comparisons) == 40
    assert sum(row.is_within_tolerance for row in comparisons) >= 28


def test_no_prediction_reverses_the_published_order(comparisons: list[PublishedComparison]) -> None:
    assert [row for row in comparisons if row.is_order_reversed] == []
