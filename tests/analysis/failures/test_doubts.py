"""Which doubts the repeat of a light run settles."""

from __future__ import annotations

from netsim.analysis.failures.series import Doubt
from netsim.core.messages import message
from tests.analysis.failures.scripted_matrix import screen


def test_repeat_at_the_full_rate_leaves_the_doubt_about_later_steps_open() -> None:
    matrix = screen()
    series = matrix.series[0]
    remaining = Doubt(series.case, 1.0, message("doubt.remaining"), needs_own_run=True)
    reason = message("doubt.steps", steps=3, all_steps=11)
    later_steps = Doubt(series.case, 1.0, reason, needs_all_steps=True)

    matrix.ledger.add(series, remaining)
    matrix.ledger.settle(series, is_confirmed=True)
    matrix.ledger.add(series, later_steps)

    assert series.doubts == [later_steps]
