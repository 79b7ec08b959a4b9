"""Lays out the timeline of one failure for `templates/timeline.html.j2`.

It is plain HTML and SVG, so it also works where Plotly is not loaded, as on the what-if page.
Positions are percentages of the plot's width or height.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from netsim.core.formatting import format_count
from netsim.core.grouping import group_by_key
from netsim.report.html import charts
from netsim.report.html.tracks import Axis, Strip, Track, build_axis, list_strips, list_tracks
from netsim.report.messages import render
from netsim.report.presentation.phases import DETECTOR_BY_SETTING, PHASE_LABELS
from netsim.report.presentation.phrases import format_seconds
from netsim.report.text.run_sections import RECOVERY_MILESTONE_LABELS
from netsim.results.figures.failures import sum_phases
from netsim.results.metrics.one_run import get_timeline
from netsim.results.schema.causes import ExplainedEvent, RunTimeline

#: More labels than this do not fit on a phone.
_MAX_TIME_INTERVALS, _MAX_RATE_INTERVALS = 6, 3
#: Causes with a smaller share of the failures are merged, and such parts of an outage get no lane.
_MIN_SHOWN_SHARE = 0.01
#: A quick recovery still gets this much time, and the time before an event at most this share.
_MIN_SHOWN_S, _MAX_LEAD_SHARE = 10, 0.15


class Lane(NamedTuple):
    """All phases of one kind, with the left and right edge of each, or a milestone."""

    label: str
    time: str
    bars: list[tuple[float, float]]
    setting: str | None = None
    style: str = ""


class Area(NamedTuple):
    """The failed requests of one cause, as an SVG path that includes the causes below it."""

    text: str
    share: float
    color: str
    path: str


class Timeline(NamedTuple):
    """The axes of a timeline, its errors from the bottom up, its lanes, and the charts above."""

    time: Axis
    rate: Axis
    areas: list[Area]
    lanes: list[Lane]
    tracks: list[Track]
    strips: list[Strip]


def lay_out_timeline(
    event: ExplainedEvent, at_s: float = 0, end_s: float | None = None
) -> Timeline:
    """Place the errors, phases and milestones of a failover or a row of the failure matrix.

    Args:
        event: The measurements.
        at_s: Where the event is on the time axis.
        end_s: The end of the time axis. By default, it ends soon after the last thing to show.
    """
    run = get_timeline(event)
    errors = run.errors_by_cause
    stacked = np.cumsum(errors.failed_per_s, axis=0) if errors else np.zeros((1, 0))
    start_s, step_s = (errors.start_s, errors.step_s) if errors else (0, 0)
    last_s = max(
        start_s + step_s * len(np.trim_zeros(stacked[-1], "b")),
        *(phase.end_s for phase in run.phases),
        *run.milestones_s.values(),
        1,
    )
    time = _choose_time_axis(event, at_s, end_s or at_s + _find_end_s(event, last_s))
    time = time._replace(start=min(time.start, at_s + start_s))
    rate = build_axis(1.1 * float(stacked.max(initial=0)) or 1, _MAX_RATE_INTERVALS)
    edges = [time.place(at_s + start_s + step * step_s) for step in range(stacked.shape[1] + 1)]
    paths = [_trace_steps(edges, [*map(rate.place, rates)]) for rates in stacked.tolist()]
    areas = _list_areas(run, paths) if errors else []
    lanes = list(_list_phase_lanes(run, time, at_s))
    for name, time_s in run.milestones_s.items():
        label = RECOVERY_MILESTONE_LABELS.get(name, name)
        x = time.place(at_s + time_s)
        lanes.append(Lane(label, f"after {format_seconds(time_s)}", [(x, x)], style="milestone"))
    if event.series is None:
        return Timeline(time, rate, areas, lanes, [], [])
    time_of_event = time.shift(at_s)
    tracks = list_tracks(event.series, time_of_event)
    return Timeline(time, rate, areas, lanes, tracks, list_strips(event.series, time_of_event))


def _find_end_s(event: ExplainedEvent, last_s: float) -> float:
    """Return the end of the time axis. Without a recovery, it shows all that was simulated."""
    if event.series is None:
        return 1.05 * last_s
    observed_s = max(each.error_rate.end_s for each in event.series.workloads.values())
    recovered = getattr(event, "recovered_s", None)
    if recovered and recovered.value is not None:
        observed_s = min(observed_s, max(1.5 * last_s, _MIN_SHOWN_S))
    return max(observed_s, 1.05 * last_s)


def _choose_time_axis(event: ExplainedEvent, at_s: float, end_s: float) -> Axis:
    """Return an axis from 0, or from where the series start if that is earlier."""
    workloads = event.series.workloads.values() if event.series else ()
    start_s = min((at_s + each.error_rate.start_s for each in workloads), default=0.0)
    start_s = max(min(0.0, start_s), -_MAX_LEAD_SHARE * end_s)
    return build_axis(end_s, _MAX_TIME_INTERVALS)._replace(start=start_s)


def _list_areas(event: RunTimeline, paths: list[str]) -> list[Area]:
    """Return an area for each main cause, and one for all others."""
    areas = [
        Area(render(cause.message), cause.share, color, path)
        for cause, color, path in zip(event.causes, charts.ERROR_COLORS, paths, strict=False)
        if cause.share and cause.share >= _MIN_SHOWN_SHARE
    ]
    if others := event.causes[len(areas) :]:
        share = sum(each.share or 0 for each in others)
        areas.append(
            Area(
                f"from {format_count(len(others), 'smaller cause')}", share, charts.GRAY, paths[-1]
            )
        )
    return areas


def _list_phase_lanes(event: RunTimeline, time: Axis, at_s: float) -> Iterator[Lane]:
    longest = event.longest_phase
    groups = group_by_key(((p.kind, p.setting), p) for p in event.phases)
    totals_s = {key: sum(sum_phases(phases).values()) for key, phases in groups.items()}
    has_several_detectors = sum(kind == "detection" for kind, _ in groups) > 1
    for (kind, setting), phases in groups.items():
        label = PHASE_LABELS[kind]
        total_s = totals_s[kind, setting]
        if total_s < _MIN_SHOWN_SHARE * sum(totals_s.values()):
            continue
        if kind == "detection" and has_several_detectors and setting in DETECTOR_BY_SETTING:
            label += f" by {DETECTOR_BY_SETTING[setting]}"
        bars = {(time.place(at_s + p.start_s), time.place(at_s + p.end_s)) for p in phases}
        is_longest = longest and (kind, setting) == (longest.kind, longest.setting)
        yield Lane(
            label, format_seconds(total_s), sorted(bars), setting, "longest" if is_longest else ""
        )


def _trace_steps(edges: list[float], heights: list[float]) -> str:
    """Return the outline of a bar chart without gaps. Equal neighbors share one segment."""
    changes = zip(edges, [0, *heights], [*heights, 0], strict=True)
    return "M0 100" + "".join(f"H{x:g}V{100 - new:g}" for x, old, new in changes if new != old)
