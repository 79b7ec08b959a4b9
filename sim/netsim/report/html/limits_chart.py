"""The chart that ranks resources by the load at which each is full."""

from __future__ import annotations

import math
import textwrap
from collections.abc import Sequence
from typing import TYPE_CHECKING

from netsim.report.html import charts
from netsim.report.presentation.limits import format_factor, label_limit
from netsim.results.figures.capacity import MAX_LIMIT_RATIO
from netsim.results.schema.summary import ResourceLimit

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

#: After this many limits, only the first of each further kind is shown.
_FIRST_LIMITS_SHOWN = 5
_LABEL_WIDTH = 22
#: More ticks than this overlap on a phone.
_MAX_TICKS = 5


def _choose_ticks(low: float, high: float) -> list[float]:
    """Return round load factors for a logarithmic axis, always including 1."""
    powers = range(math.floor(math.log10(low)), math.floor(math.log10(high)) + 1)
    ticks = [x for n in powers for x in (10.0**n, 3 * 10.0**n) if low <= x <= high]
    step = math.ceil(len(powers) / _MAX_TICKS)
    return ticks if len(ticks) <= _MAX_TICKS else [10.0**n for n in powers if n % step == 0]


def build_limits_chart(limits: Sequence[ResourceLimit]) -> Figure:
    """Plot each limit with all nodes up and with its worst node down."""
    first_by_kind = {each.kind: each for each in reversed(limits)}
    shown = [
        x for i, x in enumerate(limits) if i < _FIRST_LIMITS_SHOWN or first_by_kind[x.kind] is x
    ]
    shown[2:] = [x for x in shown[2:] if x.factor <= MAX_LIMIT_RATIO * max(1, limits[0].factor)]
    factors = [1.0, *(x for each in shown for x in (each.factor, each.node_down_factor) if x)]
    low = min(factors) / 2
    rows = [
        "<br>".join(map(charts.escape_label, textwrap.wrap(label_limit(x), _LABEL_WIDTH)))
        for x in shown
    ]
    ticks = _choose_ticks(low, max(factors))
    figure = charts.create_figure(
        100 + 36 * max(3, len(shown)),
        xaxis={
            "type": "log",
            "title": {"text": "Multiple of the current load"},
            "range": [math.log10(low), math.log10(max(factors))],
            "tickvals": ticks,
            "ticktext": [f"{x:g}x" for x in ticks],
        },
        yaxis={"type": "category", "autorange": "reversed", "showgrid": False},
        margin={"r": 44},
        bargap=0.25,
        showlegend=True,
    )
    for name, color, values in (
        ("All nodes up", charts.BLUE, [each.factor for each in shown]),
        ("Worst node down", charts.ORANGE, [each.node_down_factor for each in shown]),
    ):
        if any(x is not None for x in values):
            figure.add_bar(
                name=name,
                orientation="h",
                y=rows,
                x=values,
                text=[format_factor(x) if x else "" for x in values],
                textposition="outside",
                textfont_size=11,
                constraintext="none",
                cliponaxis=False,
                marker_color=color,
                hovertemplate="%{y}: %{text}",
            )
    for row in (row for row, each in enumerate(shown) if each.node_down_factor == 0):
        figure.add_annotation(
            text="outage",
            xref="paper",
            x=0,
            xanchor="left",
            y=row + 0.2,
            showarrow=False,
            font={"color": charts.RED, "size": 11},
        )
    charts.add_labeled_vertical_line(
        figure, 1, "Now", anchor="left" if low * max(factors) > 1 else "right"
    )
    return figure.update_shapes(layer="below")
