"""How the figures look: on white by themselves, on the page's own ground in a report."""

from __future__ import annotations

import math
import re
import textwrap
from collections.abc import Sequence
from html import escape
from typing import Any

from netsim.core.old_formatting import duration
from netsim.report.html.drawing import Drawing
from netsim.report.html.palette import GRID, INK

#: Beyond this many workloads, lines can no longer be told apart.
MAX_LINES = 8
#: What a line above a bar holds on a screen of 390 pixels.
_MAX_LETTERS = 44
#: The space between a number and its unit.
_UNITS = re.compile(r"(?<=\d) (?=(?:%|×|[nµm]?s|min|h|times|[kMGT]?i?B|[kMGT]?bit/s)(?!\w))")
#: Round numbers for logarithmic axes.
ROUND = [float(f"{m}e{e}") for e in range(-13, 8) for m in (1, 2, 5)]
_FONT = {
    "family": "system-ui, -apple-system, 'Segoe UI', Roboto, sans-serif",
    "size": 13,
    "color": INK,
}


def styled(drawn: Drawing, height: int) -> Drawing:
    """The figure with the report's font, grid and legend; ``height`` in pixels."""
    drawn.update_layout(
        font=_FONT,
        height=height,
        margin={"l": 60, "r": 16, "t": 16, "b": 48},
        legend={"orientation": "h", "y": 1.02, "yanchor": "bottom", "x": 0, "traceorder": "normal"},
        hovermode="closest",
        dragmode=False,
        bargap=0.35,
        paper_bgcolor="white",
        plot_bgcolor="white",
    )
    drawn.update_xaxes(
        gridcolor=GRID,
        linecolor=GRID,
        zerolinecolor=GRID,
        automargin=True,
        title={"font": {"size": 13}},
    )
    drawn.update_yaxes(
        gridcolor=GRID,
        linecolor=GRID,
        zerolinecolor=GRID,
        automargin=True,
        title={"font": {"size": 13}},
    )
    return drawn


def shortened(text: str, most: int = 26) -> str:
    """A label that leaves room for the drawing on a narrow screen; the table has all of it."""
    return text if len(text) <= most else f"{text[: most // 2]}…{text[-(most // 2 - 1) :]}"


def label_bars(drawn: Drawing, texts: Sequence[str], row: int = 1, left: float = 0) -> None:
    """Horizontal bars at 0, 1, ... from the top, each with its text above it: there it has the whole width of a narrow
    screen. ``left``: where the x axis begins. `bars_px` tells the height that they need. Call it when all else is styled."""
    drawn.add(
        "scatter",
        row=row,
        mode="text",
        x=[left] * len(texts),
        y=[k - 0.18 for k in range(len(texts))],
        text=["<br>".join(map(escape, _lines(text))) for text in texts],
        textposition="top right",
        textfont={"size": 12},
        cliponaxis=False,
        hoverinfo="skip",
        showlegend=False,
    )
    drawn.update_yaxes(
        row=row,
        showticklabels=False,
        showgrid=False,
        zeroline=False,
        range=[len(texts) - 0.7, -0.95],
    )
    drawn.update_layout(bargap=0.7, margin={"l": 14, "r": 14})


def bars_px(texts: Sequence[str]) -> int:
    """The height of so many bars with their texts."""
    return len(texts) * (22 + 15 * max((len(_lines(text)) for text in texts), default=0))


def _lines(text: str) -> list[str]:
    return textwrap.wrap(unbroken(text), _MAX_LETTERS) if len(text) > _MAX_LETTERS else [text]


def unbroken(text: str) -> str:
    """The same with numbers and their units on one line."""
    return _UNITS.sub("\u00a0", text)


def time_axis(seconds: Sequence[float], factor: float = 1, most: int = 6) -> dict[str, Any]:
    """A logarithmic axis in ``factor`` units a second from a round duration below all of these to one above them, with at most
    about ``most`` ticks."""
    # Of times that nobody waits for, as only a damaged result has them, the picture shows an end.
    known = [min(max(one, ROUND[2]), ROUND[-3]) for one in seconds if one > 0]
    if not known:
        return {}
    low = max(tick for tick in ROUND if tick < 0.9 * min(known))
    high = min(tick for tick in ROUND if tick > 1.02 * max(known))
    inside = [tick for tick in ROUND if low <= tick <= high]
    ticks = (
        inside
        if len(inside) <= most
        else [tick for tick in inside if f"{tick:e}".startswith("1.0")]
    )
    return {
        "type": "log",
        "range": [math.log10(factor * low), math.log10(factor * high)],
        "tickvals": [factor * tick for tick in ticks],
        "ticktext": [duration(tick) for tick in ticks],
    }
