"""The page of a verification: a model and what was measured side by side, and how far each number is off."""

from __future__ import annotations

from html import escape

from netsim.analysis.verify import FEW_CORES, Row, Verification
from netsim.core.old_formatting import quantity
from netsim.report.html.chart import Chart
from netsim.report.html.drawing import Drawing
from netsim.report.html.pages import embedded, rendered
from netsim.report.html.palette import FAILS, WHISKER, series_colour
from netsim.report.html.style import styled

#: Errors beyond are drawn at the edge (share); the table has them.
FURTHEST = 1.5


def render(verified: Verification) -> str:
    """The page as text."""
    return rendered(
        "verify.html.j2",
        verified=verified,
        few=FEW_CORES,
        both=[
            (row.what, row.texts[3], *row.texts[1:3], interval_text(row)) for row in verified.rows
        ],
        charts={"errors": errors_chart(verified)},
        figures=embedded({"errors": errors_figure(verified)}),
        warnings=[verified.load] if verified.load_factor is None else [],
    )


def errors_chart(verified: Verification) -> Chart:
    """All numbers."""
    judged = [row for row in verified.rows if row.judged]
    reading = "Nothing was large enough to be judged."
    if judged:
        most = max(judged, key=lambda row: abs(row.error))
        reading = f"{most.what} is furthest off: the model says {most.texts[1]}, measured were {most.texts[2]}."
    columns = ("number", "unit", "model", "measured", "error (%)", "explained best by")
    rows = [
        (row.what, row.unit, row.model, row.measured, 100 * row.error, row.guess)
        for row in verified.rows
    ]
    return Chart("How far the model is off", reading, columns, rows)


def errors_figure(verified: Verification) -> Drawing:
    """The error of each number with the interval of the model, and how much would pass."""
    rows = [row for row in verified.rows if row.judged][::-1]
    drawn = Drawing()
    for name, some, colour, symbol in (
        ("passes", [row for row in rows if row not in verified.wrong], series_colour(0), "circle"),
        ("too far off", verified.wrong, FAILS, "diamond"),
    ):
        if some:
            ends = [[abs(end - _drawn(row.error)) for end in _ends(row)] for row in some]
            drawn.add(
                "scatter",
                x=[100 * _drawn(row.error) for row in some],
                y=[escape(row.what) for row in some],
                mode="markers",
                name=name,
                marker={"symbol": symbol, "size": 11, "color": colour},
                error_x={
                    "type": "data",
                    "array": [100 * high for _, high in ends],
                    "arrayminus": [100 * low for low, _ in ends],
                    "color": WHISKER,
                    "thickness": 1.4,
                    "width": 4,
                },
                customdata=[f"{row.texts[1]}, measured {row.texts[2]}" for row in some],
                hovertemplate="%{y}: %{x:+.3g} % (%{customdata})<extra></extra>",
            )
    drawn.add_band(
        -100 * verified.within,
        100 * verified.within,
        fillcolor="rgba(0,158,115,0.10)",
        line={"width": 0},
    )
    drawn.add_vline(x=0, line={"color": WHISKER, "width": 1})
    drawn.update_yaxes(categoryorder="array", categoryarray=[escape(row.what) for row in rows])
    drawn.update_xaxes(title={"text": "error of the model (%)"})
    return styled(drawn, 130 + 26 * len(rows))


def _drawn(error: float) -> float:
    return min(error, FURTHEST)


def _ends(row: Row) -> tuple[float, float]:
    """The interval of the model as errors."""
    if row.ends is None or not row.measured:
        return _drawn(row.error), _drawn(row.error)
    low, high = (_drawn(end / row.measured - 1) for end in row.ends)
    return low, high


def interval_text(row: Row) -> str:
    """Of the model's number, where it has one."""
    if row.ends is None:
        return "-"
    return " to ".join(
        f"{end:.3g}" if row.unit == "cores" else quantity(end, row.unit) for end in row.ends
    )
