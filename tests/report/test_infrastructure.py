"""The ground in the report: places, and cards that live on burst credit."""

from __future__ import annotations

import pytest

import netsim
from netsim.report.html.infrastructure import credit_table, place_table
from tests.helpers import ROOT


@pytest.mark.parametrize(
    ("credit", "duration", "end"), [("500MB", "22s", "ran out at"), ("20GB", "5s", "")]
)
def test_burst_credit_is_told_by_card_and_direction(credit: str, duration: str, end: str) -> None:
    given = {
        "duration": duration,
        "load.users.rate": "450/s",
        "nodes.node.nic.burst.credit": credit,
        "thresholds": "[]",
    }
    result = netsim.run(netsim.load(ROOT / "scenarios" / "cloud-burst.yaml", given), runs=1)
    table = credit_table(result)
    assert len(table) == 7  # two directions of three cards
    assert table[1][0].startswith("the link from")
    assert table[1][4].startswith("ran out at") is bool(end)


def test_places_are_told_with_their_busiest_link() -> None:
    given = {"duration": "2s", "load.copy.start": "1999ms", "thresholds": "[]"}
    result = netsim.run(netsim.load(ROOT / "scenarios" / "leaf-spine.yaml", given), runs=2)
    table = place_table(result)
    assert [row[:3] for row in table[1:]] == [["rack a", "8", "7"], ["rack b", "8", "7"]]
    assert "the link from b up to the spine" in table[2][4]
    assert "the link from the spine down to a" in table[1][4]
    assert credit_table(result) == []
