"""The failover clock: who knew what when, each node's own view, and what users felt, on one axis."""

from __future__ import annotations

from collections.abc import Mapping
from html import escape

from netsim.core.old_formatting import duration
from netsim.report.html.drawing import Drawing, stacked
from netsim.report.html.palette import FAILS, SUM, WHISKER
from netsim.report.html.style import bars_px, label_bars, styled
from netsim.report.html.timeline import MAX_FAILOVERS, Phase, View, failing, phases, views
from netsim.results.result import Result

_FELT_PX = 130


def clock(result: Result) -> Drawing:
    """A bar from each fault to each thing that follows it (s), with intervals; a tick for each node that has dropped the
    rows of what is gone; above them the share of requests that fail."""
    stages = phases(result)
    faults = list(dict.fromkeys((p.fault, p.at_s) for p in stages))[:MAX_FAILOVERS]
    if not faults:
        return styled(Drawing(), 110)
    bars: dict[int, Phase] = {}
    ticks: dict[int, View] = {}
    texts: list[str] = []
    for k, fault in enumerate(faults, 1):
        for p in (p for p in stages if (p.fault, p.at_s) == fault):
            bars[len(texts)] = p
            texts.append(f"{k}. {duration(p.seconds)}: {p.what}")
        for v in (v for v in views(result) if (v.fault, v.at_s) == fault):
            ticks[len(texts)] = v
            texts.append(f"{k}. {len(v.seconds)} nodes stop sending there")
    felt = failing(result)
    height = bars_px(texts) + 100 + (_FELT_PX if felt else 0)
    drawn = stacked([*([_FELT_PX] if felt else []), bars_px(texts)], 24 / height)
    if felt:
        drawn.add(
            "scatter",
            x=[t for t, _ in felt],
            y=[100 * share for _, share in felt],
            mode="lines",
            line={"color": FAILS, "width": 2, "shape": "hv"},
            fill="tozeroy",
            fillcolor="rgba(192,57,43,0.25)",
            name="failing",
            hovertemplate="%{y:.3g} % at %{x} s<extra></extra>",
        )
        drawn.update_yaxes(title={"text": "failing (%)"}, rangemode="tozero", row=1)
    below = 2 if felt else 1
    _add_bars(drawn, bars, below)
    _add_ticks(drawn, ticks, below)
    drawn.update_xaxes(title={"text": "time (s)"}, row=below)
    drawn.update_layout(barmode="overlay", showlegend=False)
    label_bars(styled(drawn, height), texts, below)
    drawn.zoom_in_time(result.data["setup"]["duration_s"])
    return drawn


def _add_bars(drawn: Drawing, bars: Mapping[int, Phase], below: int) -> None:
    shown = bars.values()
    drawn.add(
        "bar",
        y=list(bars),
        x=[p.seconds for p in shown],
        base=[p.at_s for p in shown],
        orientation="h",
        marker={"color": [FAILS if p.felt else SUM for p in shown]},
        error_x={
            "type": "data",
            "array": [0.0 if p.high is None else p.high - p.seconds for p in shown],
            "arrayminus": [0.0 if p.low is None else p.seconds - p.low for p in shown],
            "color": WHISKER,
            "thickness": 1.4,
            "width": 4,
        },
        customdata=[f"{escape(p.fault)}: {p.what} after {duration(p.seconds)}" for p in shown],
        hovertemplate="%{customdata}<extra></extra>",
        row=below,
    )


def _add_ticks(drawn: Drawing, ticks: Mapping[int, View], below: int) -> None:
    for row, view in ticks.items():
        drawn.add(
            "scatter",
            x=[view.at_s + seconds for seconds in view.seconds.values()],
            y=[row] * len(view.seconds),
            mode="markers",
            marker={"symbol": "line-ns", "size": 12, "line": {"width": 2, "color": SUM}},
            customdata=[
                f"{escape(node)} after {duration(seconds)}"
                for node, seconds in view.seconds.items()
            ],
            hovertemplate="%{customdata}<extra></extra>",
            row=below,
        )
