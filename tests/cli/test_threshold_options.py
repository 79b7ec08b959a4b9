"""`--threshold` replaces the thresholds of a scenario, and a goal option adds to them."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.cli.options import override_thresholds
from netsim.scenario.goals import Goals
from netsim.scenario.overrides import Overrides
from tests.analysis.failures.scenarios import SHOP

OWN = "users.latency.p99 < 1s"
GIVEN = "users.errors < 5%"
GOAL = "redundancy.nodes >= 1"


@pytest.mark.parametrize(
    ("given", "n_plus", "expected"),
    [([], 1, [OWN, GOAL]), ([GIVEN], 0, [GIVEN]), ([GIVEN], 1, [GIVEN, GOAL])],
)
def test_thresholds_of_a_command(
    given: list[str], n_plus: int, expected: list[str], tmp_path: Path
) -> None:
    file = tmp_path / "shop.yaml"
    file.write_text(f"{SHOP}thresholds: [{OWN}]\n")

    overrides = override_thresholds([file], Overrides(), given, Goals(n_plus=n_plus))

    assert overrides.set["thresholds"] == expected
