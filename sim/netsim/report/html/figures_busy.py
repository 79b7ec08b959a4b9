"""Figures of where it is busy: the busiest places, and nodes by resource."""

from __future__ import annotations

from html import escape

from netsim.core.old_formatting import quantity
from netsim.report.html.drawing import Drawing
from netsim.report.html.palette import HEAT, WHISKER
from netsim.report.html.style import bars_px, label_bars, styled
from netsim.report.html.utilization import RESOURCES, Place, places
from netsim.report.html.utilization import heatmap as columns_of
from netsim.results.result import Result

#: Up to this many columns, cells carry their number.
_MAX_NUMBERED = 14
_MAX_LABELLED = 30


def stations(result: Result) -> Drawing:
    """Utilisation of the busiest place of each kind (%), with intervals, in the colours of the heatmap."""
    shown = places(result)
    texts = [_text(place) for place in shown]
    drawn = Drawing()
    if shown:
        drawn.add(
            "bar",
            y=list(range(len(shown))),
            x=[place.utilisation * 100 for place in shown],
            orientation="h",
            error_x={
                "type": "data",
                "color": WHISKER,
                "thickness": 1.4,
                "width": 4,
                "array": [(place.high - place.utilisation) * 100 for place in shown],
                "arrayminus": [(place.utilisation - place.low) * 100 for place in shown],
            },
            marker={
                "color": [_heat(place.utilisation) for place in shown],
                "line": {"color": WHISKER, "width": 0.6},
            },
            hovertemplate="%{x:.3g} %<extra></extra>",
        )
    drawn.update_xaxes(
        title={"text": "busy share of the time (%)"}, range=[0, 104], tickvals=[0, 25, 50, 75, 100]
    )
    drawn.update_layout(showlegend=False)
    label_bars(styled(drawn, 70 + bars_px(texts)), texts)
    return drawn


def _text(place: Place) -> str:
    alike = f", busiest of {place.alike}" if place.alike > 1 else ""
    return f"{quantity(place.utilisation, 'share')}: {place.words}{alike}"


def _heat(share: float) -> str:
    return next((colour for _, high, colour in HEAT if share < high), HEAT[-1][2])


def heatmap(result: Result) -> Drawing:
    """How busy each resource of each node is (%)."""
    columns = columns_of(result)
    drawn = Drawing()
    if any(share is not None for column in columns for share in column.shares):
        rows = zip(*(column.shares for column in columns), strict=True)
        values = [[None if share is None else share * 100 for share in row] for row in rows]
        numbered = len(columns) <= _MAX_NUMBERED
        drawn.add(
            "heatmap",
            z=values,
            x=[escape(c.label) for c in columns],
            y=[text for _, text in RESOURCES],
            zmin=0,
            zmax=100,
            colorscale=[[end, colour] for low, high, colour in HEAT for end in (low, high)],
            showscale=False,
            texttemplate="%{z:.0f}" if numbered else "",
            xgap=1 if len(columns) <= 60 else 0,
            ygap=2,
            hovertemplate="%{x}, %{y}: %{z:.3g} %<extra></extra>",
        )
    drawn.update_yaxes(autorange="reversed")
    drawn.update_xaxes(showticklabels=len(columns) <= _MAX_LABELLED, tickangle=-45)
    return styled(drawn, 230)
