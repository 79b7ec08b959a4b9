"""The timeline of a failure: its geometry, and its place in the report."""

from __future__ import annotations

import pytest

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.report.html.timeline import lay_out_timeline
from netsim.results.schema.causes import ErrorsByCause, ExplainedEvent
from netsim.results.schema.phases import Phase
from tests.report.html.test_run_page import render
from tests.report.simulated_results import simulate


def make_cause(share: float) -> Cause:
    text = message("impact.unexplained")
    return Cause(code=CauseCode.UNEXPLAINED, where="users", message=text, share=share)


def test_small_causes_and_phases_are_folded_and_lanes_have_distinct_labels() -> None:
    shares = (0.992, 0.004, 0.004)
    event = ExplainedEvent(
        causes=tuple(map(make_cause, shares)),
        errors_by_cause=ErrorsByCause(step_s=50, failed_per_s=tuple((x,) for x in shares)),
        phases=(
            Phase(kind="detection", setting=None, start_s=0, end_s=20),
            Phase(kind="detection", setting="swarm.dispatcher_heartbeat", start_s=20, end_s=50),
            Phase(kind="start", setting=None, start_s=50, end_s=50.2),
        ),
    )

    _, _, areas, (gossip, heartbeats), *_ = lay_out_timeline(event)

    assert [area.share for area in areas] == [0.992, 0.008]
    assert gossip.label != heartbeats.label


def test_errors_are_stacked_and_share_the_time_axis_with_the_phases() -> None:
    event = ExplainedEvent(
        causes=(make_cause(0.7), make_cause(0.3)),
        errors_by_cause=ErrorsByCause(step_s=10, failed_per_s=((5.5, 5.5, 0), (0, 4.5, 0))),
        phases=(Phase(kind="image_pull", setting=None, start_s=10, end_s=20),),
    )

    time, rate, areas, (lane,), *_ = lay_out_timeline(event, at_s=5, end_s=50)

    assert (time.ticks, rate.ticks) == ([0, 10, 20, 30, 40, 50], [0, 5, 10])
    # The rate axis ends at 11, and SVG counts from the top.
    assert [area.path for area in areas] == ["M0 100H10V50H50V100", "M0 100H10V50H30V9.1H50V100"]
    assert lane.bars == [(30, 50)]


@pytest.mark.slow
def test_fault_shows_its_causes_its_longest_phase_and_a_failed_request() -> None:
    (event,) = simulate("fault").failovers
    page = render("fault")

    assert page.count("#timeline .plot .areas path[fill]") == len(event.causes) > 0
    assert page.count("#timeline .waterfall li") == len(event.sample_request.hops) > 0
    assert page.count("#timeline .longest") == 1
