"""What the progress bar says of the time that is left."""

from __future__ import annotations

import pytest

from netsim.cli.progress import TimeLeft


def test_the_forecast_counts_down_while_nothing_moves_and_gives_way_to_what_is_seen() -> None:
    now = [0.0]
    left = TimeLeft(lambda: now[0])
    assert left.__rich__() == "time left unknown"
    left.expect(100)
    now[0] = 30
    assert left.__rich__() == "about 0:01:10 left"
    now[0] = 180  # a machine that takes twice as long
    assert left.__rich__() == "time left unknown"
    left(0.9)
    assert left.seconds() == pytest.approx(19)


def test_without_a_forecast_it_goes_by_what_is_done() -> None:
    now = [0.0]
    left = TimeLeft(lambda: now[0])
    now[0] = 10
    left(0.25)
    now[0] = 12
    assert left.seconds() == pytest.approx(28)
