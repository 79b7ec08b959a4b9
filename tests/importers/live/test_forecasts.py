"""Compares predictions for an imported real swarm with measurements at higher load."""

from __future__ import annotations

import pytest

from tests.helpers import REPO_ROOT
from validation.applications.compare_predictions import TOLERANCE_BY_METRIC, check_predictions

pytestmark = pytest.mark.slow

RECORDINGS_DIR = REPO_ROOT / "tests" / "data" / "lab" / "forecasts"
#: Predictions that miss their target. validation/applications explains why.
KNOWN_MISSES: dict[str, set[str]] = {
    "shop": {"p50 at 5x load (s)", "Max throughput (req/s)"},
    "forum": {
        "p50 at 2x load (s)",
        "p50 at 3x load (s)",
        "p50 at 5x load (s)",
        "p99 at 3x load (s)",
    },
}


@pytest.mark.full
@pytest.mark.parametrize("application", KNOWN_MISSES)
def test_predictions_match_measurements_except_known_misses(application: str) -> None:
    misses = {
        check.label: check.relative_error
        for check in check_predictions(RECORDINGS_DIR / application)
        if abs(check.relative_error) > TOLERANCE_BY_METRIC[check.metric]
    }
    assert set(misses) <= KNOWN_MISSES[application], misses
