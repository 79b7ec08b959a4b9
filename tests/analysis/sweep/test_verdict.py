"""A sweep gives each point the verdict of `netsim run`. The cases explain the expected values."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.sweep.cache import get_cache_file
from tests.helpers import load_scenario_text

CASES = Path(__file__).with_name("cases")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "statuses"),
    [
        ("outage", ["fail", "pass"]),
        ("queue", ["fail", "fail", "pass"]),
        ("credits", ["fail", "fail", "pass"]),
    ],
)
def test_default_thresholds_decide_a_point(name: str, statuses: list[str]) -> None:
    sweep = netsim.sweep(CASES / f"{name}-sweep.yaml")

    assert [point.result for point in sweep.points] == statuses


def test_turning_the_defaults_off_does_not_reuse_cached_verdicts(tmp_path: Path) -> None:
    text = (CASES / "queue.yaml").read_text().partition("thresholds")[0]
    scenarios = (load_scenario_text(text + end, tmp_path) for end in ("", "thresholds: []"))

    assert len({get_cache_file(each, 1, 2, "fast") for each in scenarios}) == 2
