"""Compares predictions with published network measurements (see validation/hosts)."""

from __future__ import annotations

from statistics import median

import pytest

from netsim.results.metrics.cost_range import load_network_stack_uncertainty
from validation.published import (
    PublishedComparison,
    compare_with_published,
    cross_validate_ranges,
    derive_cost_factors,
)

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def comparisons() -> list[PublishedComparison]:
    return compare_with_published()


def test_27_of_40_predictions_are_within_tolerance(comparisons: list[PublishedComparison]) -> None:
    assert len(comparisons) == 40
    assert sum(row.is_within_tolerance for row in comparisons) >= 27


def test_range_factors_are_those_that_the_figures_imply(
    comparisons: list[PublishedComparison],
) -> None:
    assert load_network_stack_uncertainty()[:2] == pytest.approx(
        derive_cost_factors(comparisons), abs=0.05
    )


def test_ranges_contain_80_percent_of_a_left_out_publication(
    comparisons: list[PublishedComparison],
) -> None:
    """The ranges are wide: their median is a factor of 3.16 (see validation/hosts)."""
    assert sum(is_inside for is_inside, _ in cross_validate_ranges(comparisons)) >= 32


def test_narrow_ranges_contain_80_percent_of_a_left_out_experiment(
    comparisons: list[PublishedComparison],
) -> None:
    are_inside, widths = zip(*cross_validate_ranges(comparisons, "source"), strict=True)

    assert sum(are_inside) >= 32
    assert median(widths) <= 2.5


def test_no_prediction_reverses_the_published_order(comparisons: list[PublishedComparison]) -> None:
    assert [row for row in comparisons if row.is_order_reversed] == []
