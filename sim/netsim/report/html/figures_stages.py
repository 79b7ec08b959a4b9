"""Figures of latency: how it is spread, and taken apart by stage."""

from __future__ import annotations

import math
from collections.abc import Mapping
from html import escape
from typing import Any

from netsim.core.old_formatting import duration
from netsim.report.html.data import Part
from netsim.report.html.drawing import Drawing, stacked
from netsim.report.html.latencies import spread as steps_of
from netsim.report.html.latencies import waterfall
from netsim.report.html.palette import OTHER, workload_colours
from netsim.report.html.request_path import NS_PER_S, step_text, steps
from netsim.report.html.style import MAX_LINES, bars_px, label_bars, styled, time_axis
from netsim.results.result import Result

_DASHES = ("solid", "dash", "dot", "dashdot", "longdash", "longdashdot", "solid", "dash")


def spread(result: Result) -> Drawing:
    """The share of requests that took longer (log) than a latency (ms, log)."""
    drawn = Drawing()
    colours = workload_colours(result.data["workloads"])
    for k, (name, load) in enumerate(list(result.data["workloads"].items())[:MAX_LINES]):
        steps = [step for step in steps_of(load) if step.slower > 0]
        if not steps:
            continue
        first = steps_of(load)[0]
        drawn.add(
            "scatter",
            x=[first.low_s * 1000, *(step.high_s * 1000 for step in steps)],
            y=[1.0, *(step.slower for step in steps)],
            name=escape(name),
            mode="lines",
            line={"color": colours[name], "dash": _DASHES[k], "width": 2},
            hovertemplate="%{y:.3%} take longer than %{x:.3g} ms",
        )
    for share, text in ((0.5, "p50"), (0.01, "p99"), (0.001, "p99.9")):
        if len(drawn.data):
            drawn.add_hline(y=share, line={"color": OTHER, "width": 1, "dash": "dot"})
            # An annotation's place on a logarithmic axis is its logarithm.
            drawn.add_annotation(
                x=1,
                xref="paper",
                xanchor="right",
                y=math.log10(share),
                yanchor="bottom",
                text=text,
                showarrow=False,
            )
    late = [
        step.high_s
        for load in result.data["workloads"].values()
        for step in steps_of(load)
        if step.slower > 0
    ]
    drawn.update_xaxes(title={"text": "latency (logarithmic)"}, **time_axis(late, 1000))
    drawn.update_yaxes(
        type="log", title={"text": "share that takes longer"}, dtick=1, tickformat="~%"
    )
    return styled(drawn, 330)


def attribution(result: Result, workload: str | None = None) -> Drawing:
    """p99 and p50 of a workload (the one with most completed requests) as waterfalls (ms); hatched is waiting."""
    workloads = result.data["workloads"]
    name = workload or max(workloads, key=lambda one: workloads[one]["completed"], default=None)
    falls = (
        {key: waterfall(workloads[name], key) for key in ("p99", "p50")} if name is not None else {}
    )
    colour = workload_colours(workloads).get(name or "", OTHER)
    falls = {key: shown for key, shown in falls.items() if shown}
    if not falls:
        return styled(Drawing(), 120)
    titles = [
        f"<b>{key}: {duration(sum(fall.part.seconds for fall in shown))}</b>"
        for key, shown in falls.items()
    ]
    texts = [[_text(fall.part) for fall in shown] for shown in falls.values()]
    rows = [bars_px(some) for some in texts]
    height = 90 + sum(rows) + 40 * len(rows)
    drawn = stacked(rows, 50 / height, titles)
    for row, shown in enumerate(falls.values(), 1):
        drawn.add(
            "bar",
            y=list(range(len(shown))),
            x=[fall.part.seconds * 1000 for fall in shown],
            base=[fall.begin_s * 1000 for fall in shown],
            orientation="h",
            marker={
                "color": colour,
                "pattern": {"shape": ["/" if fall.part.waiting else "" for fall in shown]},
            },
            hovertemplate="%{x:.3g} ms<extra></extra>",
            row=row,
        )
    longest = max(sum(fall.part.seconds for fall in shown) for shown in falls.values()) * 1000
    drawn.update_xaxes(range=[0, longest * 1.02])
    drawn.update_xaxes(title={"text": "latency (ms)"}, row=len(falls))
    drawn.update_layout(showlegend=False)
    styled(drawn, height)
    for row, some in enumerate(texts, 1):
        label_bars(drawn, some, row)
    drawn.update_layout(margin={"t": 30})
    return drawn


def _text(part: Part) -> str:
    return f"{duration(part.seconds)} ({part.share:.0%}): {part.meaning or part.stage}"


def way(result: Result, path: Mapping[str, Any]) -> Drawing:
    """The steps of a request's way in their order (us, log), in the colour of its workload; hatched on the way back."""
    shown = [step for step in steps(path) if step.ns > 0]
    drawn = Drawing()
    if not shown:
        return styled(drawn, 100)
    drawn.add(
        "bar",
        y=list(range(len(shown))),
        x=[step.ns / 1000 for step in shown],
        orientation="h",
        marker={
            "color": workload_colours(result.data["workloads"]).get(path["workload"], OTHER),
            "pattern": {"shape": ["/" if step.way == "back" else "" for step in shown]},
        },
        customdata=[", ".join(step.stages) for step in shown],
        hovertemplate="%{customdata}: %{x:.3g} us<extra></extra>",
    )
    texts = [
        f"{duration(step.ns / NS_PER_S)}: {'back, ' if step.way == 'back' else ''}{step_text(result, step)}"
        for step in shown
    ]
    axis = time_axis([step.ns / NS_PER_S for step in shown], 1e6)
    drawn.update_xaxes(**axis)
    drawn.update_xaxes(title={"text": "time at each step (logarithmic)"})
    drawn.update_layout(showlegend=False)
    label_bars(styled(drawn, 70 + bars_px(texts)), texts, left=10 ** axis["range"][0])
    return drawn
