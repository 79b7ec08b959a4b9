"""The curve of latency, throughput and errors over load, with the present load and the limit marked."""

from __future__ import annotations

import math
from html import escape
from typing import Any

from netsim.core.old_formatting import duration, quantity, times
from netsim.report.html.chart import Chart
from netsim.report.html.drawing import Drawing, stacked
from netsim.report.html.load_axis import LoadAxis
from netsim.report.html.palette import FAILS, LIMIT, SUM, WHISKER, workload_colours
from netsim.report.html.style import ROUND, styled, time_axis
from netsim.results.result import Result

_HEIGHTS = (110, 95, 60)
_TITLES = ("p50 (dotted) and p99", "asked (dotted) and answered /s", "failing")
#: Over a wider range of loads than this the axis is logarithmic.
_WIDE = 6


def points(result: Result) -> list[dict[str, Any]]:
    """The points of ``answer.curve``, from small to large load; none in results of earlier versions."""
    return sorted(
        (result.data.get("answer") or {}).get("curve", []), key=lambda point: point["factor"]
    )


def limit(result: Result) -> dict[str, float | None]:
    """The capacity as a factor on this load, with its interval; empty where it was not found."""
    capacity = (result.data.get("answer") or {}).get("capacity") or {}
    factor: dict[str, float | None] = capacity.get("factor") or {}
    return factor if factor.get("value") is not None else {}


def axis(result: Result) -> LoadAxis:
    """What the loads are told in."""
    return LoadAxis.of(result.data.get("answer") or {})


def curve_chart(result: Result) -> Chart:
    """Every load that was tried."""
    load = axis(result)
    rows = [
        (
            p["factor"] * load.per_factor,
            p["offered_per_s"],
            p["throughput_per_s"],
            _ms(p["p50_s"]),
            _ms(p["p99_s"]),
            _percent(p["errors"]),
        )
        for p in points(result)
    ]
    columns = (load.title, "asked (1/s)", "answered (1/s)", "p50 (ms)", "p99 (ms)", "failing (%)")
    return Chart("Latency, throughput and errors over load", _reading(result), columns, rows)


def _percent(share: float | None) -> float | None:
    return None if share is None else 100 * share


def _reading(result: Result) -> str:
    marks = points(result)
    if not marks:
        return "No other load was tried."
    last = marks[-1]
    late = "" if last["p99_s"] is None else f" with a p99 of {duration(last['p99_s'])}"
    where = (
        "At the most that was tried"
        if axis(result).guessed
        else f"At {times(last['factor'])} times this load"
    )
    return (
        f"{where} {quantity(last['throughput_per_s'], '/s')} of "
        f"{quantity(last['offered_per_s'], '/s')} are answered{late}, and {quantity(last['errors'], 'share')} fail."
    )


def _ms(seconds: float | None) -> float | None:
    return None if seconds is None else seconds * 1000


def curve(result: Result) -> Drawing:
    """Latency (ms, log), requests per second and failures (%) over the load."""
    dots, load = points(result), axis(result)
    if not dots:
        return styled(Drawing(), 120)
    drawn = stacked(_HEIGHTS, 0.09, _TITLES)
    x = [p["factor"] * load.per_factor for p in dots]
    colour = workload_colours(result.data["workloads"]).get(
        result.data["answer"].get("workload"), SUM
    )
    looks = (
        (1, "p50", [_ms(p["p50_s"]) for p in dots], colour, "dot", "%{y:.3g} ms"),
        (1, "p99", [_ms(p["p99_s"]) for p in dots], colour, "solid", "%{y:.3g} ms"),
        (2, "asked", [p["offered_per_s"] for p in dots], WHISKER, "dot", "%{y:.4g}/s"),
        (2, "answered", [p["throughput_per_s"] for p in dots], colour, "solid", "%{y:.4g}/s"),
        (3, "failing", [_percent(p["errors"]) for p in dots], FAILS, "solid", "%{y:.3g} %"),
    )
    for row, name, y, ink, dash, shown in looks:
        drawn.add(
            "scatter",
            x=x,
            y=y,
            name=name,
            mode="lines+markers",
            line={"color": ink, "dash": dash, "width": 2},
            marker={"size": 5},
            hovertemplate=f"{name}: {shown} at %{{x:.3g}} {load.title}<extra></extra>",
            row=row,
        )
    late = [_ms(p[key]) or 0.0 for p in dots for key in ("p50_s", "p99_s") if p[key]]
    _add_expected(drawn, result, late)
    wide = x[-1] > _WIDE * x[0] > 0
    _mark(drawn, result, x[0] if wide else None)
    drawn.update_xaxes(**_axis(x, wide, load))
    drawn.update_xaxes(row=3, title={"text": load.title})
    drawn.update_yaxes(row=1, **time_axis([one / 1000 for one in late], 1000, 5))
    drawn.update_yaxes(row=2, rangemode="tozero", nticks=4)
    drawn.update_yaxes(
        row=3,
        range=[0, max(2.0, 110 * max(p["errors"] or 0 for p in dots))],
        ticksuffix=" %",
        nticks=3,
    )
    styled(drawn, sum(_HEIGHTS) + 110)
    drawn.update_layout(showlegend=False, margin={"t": 44, "b": 44})
    return drawn


def _add_expected(drawn: Drawing, result: Result, late: list[float]) -> None:
    """What is expected of the latency (ms) where the curve comes near it: there the limit may be."""
    for expected in result.data["expectations"]:
        name, _, rest = expected["text"].partition(".latency.")
        if (
            name != result.data["answer"].get("workload")
            or expected.get("relative")
            or expected.get("limit") is None
        ):
            continue
        limit = _ms(expected["limit"]) or 0.0
        if late and min(late) < limit < max(late):
            drawn.add_hline(limit, line={"color": LIMIT, "width": 1, "dash": "dash"})
            drawn.add_annotation(
                x=0,
                xref="x domain",
                xanchor="left",
                y=math.log10(limit),
                yanchor="bottom",
                text=escape(rest),
                showarrow=False,
                font={"size": 11, "color": LIMIT},
            )


def _axis(x: list[float], wide: bool, load: LoadAxis) -> dict[str, Any]:
    """Room for the marks beside the first and last point, and round numbers on a logarithmic axis."""
    if not wide:
        room = 0.04 * (x[-1] - x[0] or 1)
        return {"range": [x[0] - room, x[-1] + room], "ticksuffix": "/s" if load.guessed else " ×"}
    ticks = [tick for tick in ROUND if x[0] <= tick <= x[-1]]
    return {
        "type": "log",
        "range": [math.log10(x[0]) - 0.04, math.log10(x[-1]) + 0.04],
        "tickvals": ticks,
        "ticktext": [load.text(tick) for tick in ticks],
    }


def _mark(drawn: Drawing, result: Result, least: float | None) -> None:
    """Lines through all three drawings: now, unless nobody knows how much that is, and the limit with its interval. ``least``: where a
    logarithmic axis begins, on which there is no place for a limit of 0."""
    load = axis(result)
    ends = {end: None if at is None else at * load.per_factor for end, at in limit(result).items()}
    value = ends.get("value")
    if least is not None and value == 0:
        value = None
    if value is not None:
        low, high = (
            value if ends.get(end) is None else ends[end] or 0.0 for end in ("low", "high")
        )
        low = max(low, least or 0.0)
        drawn.add_band(low, high, fillcolor=LIMIT, opacity=0.18, line={"width": 0})
    for x, text, colour in (
        (None if load.guessed else 1.0, "now", WHISKER),
        (value, "limit", LIMIT),
    ):
        if x is None:
            continue
        drawn.add_band(x, x, line={"color": colour, "width": 2})
        drawn.add_annotation(
            x=x if least is None else math.log10(x),
            xref="x",
            y=1,
            yref="paper",
            yanchor="bottom",
            yshift=20,
            text=f"<b>{text}</b>",
            showarrow=False,
            font={"color": colour},
        )
