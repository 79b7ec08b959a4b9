"""The figures in the table of a scenario's events."""

from __future__ import annotations

from netsim.report.presentation.events import format_mean_count


def test_loss_in_only_some_runs_is_not_shown_as_zero() -> None:
    shown = [format_mean_count(mean) for mean in (0, 2 / 8, 0.8, 1200)]

    assert shown == ["0", "under 1", "1", "1,200"]
