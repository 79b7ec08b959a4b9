"""The Plotly theme and the building blocks of all charts.

Charts hold values in base units (seconds, fractions, bit/s), and the axes format them. Plotly
interprets a subset of HTML in labels, so these functions escape every label that they are given.
"""

from __future__ import annotations

import html
import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from netsim.core.formatting import format_quantity
from netsim.core.stats.intervals import Estimate
from netsim.results.schema.thresholds import ThresholdResult

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

# These colors are readable on both the light and the dark page background.
BLUE, TEAL, PURPLE, ORANGE = "#3d71e8", "#17a2a0", "#9061d9", "#e08a12"
GREEN, RED, GRAY, PINK = "#2ba364", "#e0454c", "#8590a3", "#d864a9"
SERIES_COLORS = (BLUE, TEAL, PURPLE, ORANGE, PINK, GREEN, GRAY)
ERROR_COLORS = (RED, ORANGE, PURPLE, TEAL, PINK)
STATUS_COLORS = {"pass": GREEN, "fail": RED, "inconclusive": ORANGE}
#: Marker shapes, so that a status does not depend on color alone.
STATUS_SYMBOLS = {"pass": "circle", "fail": "x", "inconclusive": "diamond"}
HEATMAP_COLORS = ((0, "#dfe9fc"), (0.5, "#6f98f0"), (0.75, "#f0ad45"), (1, "#d0323a"))

_FONTS = "Inter, -apple-system, BlinkMacSystemFont, Segoe UI, Roboto, Liberation Sans, sans-serif"
_GRID_COLOR = "rgba(133,144,163,0.2)"
#: The d3 number format and the tick suffix of each unit of `format_quantity`.
_TICK_FORMATS = {"s": (".3~s", "s"), "share": (".3~%", ""), "bit/s": (".3~s", "bit/s")}
#: An axis is logarithmic if its largest value is more than this many times its smallest.
_MAX_VALUE_RATIO_FOR_LINEAR_AXIS = 40
#: A larger change runs off the chart, so that it does not flatten the others.
_MAX_CHARTED_RELATIVE_CHANGE = 1.5
#: Longer labels leave too little room for the bars on a phone.
_MAX_LABEL_LENGTH = 34


def escape_label(text: str) -> str:
    """Escape text that Plotly would otherwise interpret as markup."""
    return html.escape(text, quote=False)


def create_figure(height_px: int = 260, **layout: Any) -> Figure:
    """Create an empty figure with the report's theme.

    Args:
        height_px: The height. On a page, a chart grows to fill its panel.
        **layout: Plotly layout properties that replace or extend the theme.

    Returns:
        The figure, without traces.
    """
    from plotly.graph_objects import Figure

    axis = {
        "gridcolor": _GRID_COLOR,
        "zerolinecolor": _GRID_COLOR,
        "automargin": True,
        "ticklabelstandoff": 5,
        "title": {"font": {"size": 12}, "standoff": 8},
    }
    theme = {
        "template": "none",
        "height": height_px,
        "font": {"family": _FONTS},
        "colorway": SERIES_COLORS,
        "paper_bgcolor": "rgba(0,0,0,0)",
        "plot_bgcolor": "rgba(0,0,0,0)",
        "margin": {"l": 8, "r": 12, "t": 8, "b": 8},
        "legend": {"orientation": "h", "yref": "container", "y": 0, "yanchor": "bottom", "x": 0},
        "dragmode": False,
        "xaxis": axis,
        "yaxis": axis,
    }
    return Figure(layout=_merge_properties(theme, layout))  # Much faster than `update_layout`.


def _merge_properties(old: Any, new: Any) -> Any:
    if isinstance(old, dict) and isinstance(new, dict):
        return old | {key: _merge_properties(old.get(key), value) for key, value in new.items()}
    return new


def build_axis(
    unit: str,
    title: str = "",
    values: Iterable[float | None] = (),
    max_linear_ratio: float = _MAX_VALUE_RATIO_FOR_LINEAR_AXIS,
) -> dict[str, Any]:
    """Build the Plotly properties of a numeric axis.

    Args:
        unit: A unit of `format_quantity`, which selects the tick format.
        title: The title of the axis.
        values: The plotted values. If they span a wide range, the axis is logarithmic.
        max_linear_ratio: The ratio of the largest to the smallest value that counts as wide.

    Returns:
        The properties. A linear axis includes zero.
    """
    tick_format, suffix = _TICK_FORMATS.get(unit, (",.4~r", ""))
    axis = {
        "title": {"text": escape_label(title) or None},
        "tickformat": tick_format,
        "hoverformat": tick_format,
        "ticksuffix": suffix,
    }
    positive = [value for value in values if value and value > 0]
    if not positive or max(positive) <= max_linear_ratio * min(positive):
        return axis | {"rangemode": "tozero"}
    exponents = range(
        math.floor(math.log10(min(positive))), math.ceil(math.log10(max(positive))) + 1
    )
    if len(exponents) <= 3:
        digits = [1, 2, 5]
    elif len(exponents) <= 5:
        digits = [1, 3]
    else:
        digits = [1]
    ticks = [float(f"{digit}e{exponent}") for exponent in exponents for digit in digits]
    labels = [format_quantity(tick, unit if unit in _TICK_FORMATS else "") for tick in ticks]
    axis["title"] = {"text": f"{escape_label(title)} (log scale)" if title else "log scale"}
    return axis | {"type": "log", "tickvals": ticks, "ticktext": labels}


def build_error_bars(estimates: Iterable[Estimate | ThresholdResult]) -> dict[str, Any]:
    """Build Plotly error bars. An unknown end has no bar."""
    lengths = [
        [0 if x.value is None or end is None else abs(end - x.value) for end in (x.low, x.high)]
        for x in estimates
    ]
    return {
        "arrayminus": [below for below, _ in lengths],
        "array": [above for _, above in lengths],
        "color": GRAY,
        "thickness": 1.2,
        "width": 3,
    }


def add_threshold_line(figure: Figure, limit: float, label: str) -> None:
    """Add a dashed horizontal line at `limit`, labeled at its left end."""
    # The range covers the traces so far and the line, with room for its label.
    values = [limit, *(y for trace in figure.data for y in trace.y if y)]
    if figure.layout.yaxis.type == "log":
        low = math.log10(min(value for value in values if value))
        high = math.log10(max(values))
        figure.update_yaxes(range=[low - 0.06 * (high - low), high + 0.12 * (high - low)])
    else:
        figure.update_yaxes(range=[0, 1.12 * max(values)])
    figure.add_shape(
        type="line",
        xref="paper",
        x0=0,
        x1=1,
        y0=limit,
        y1=limit,
        line={"color": RED, "width": 1.2, "dash": "4px,4px"},
        label={
            "text": escape_label(label),
            "textposition": "start",
            "xanchor": "left",
            "yanchor": "bottom",
            "font": {"color": RED, "size": 12},
        },
    )


def add_labeled_vertical_line(
    figure: Figure, x: float, label: str, color: str = GRAY, anchor: str = "center"
) -> None:
    """Add a vertical line with a label above the plot.

    Args:
        figure: The figure to change.
        x: The position on the x axis.
        label: The text, which may have two lines.
        color: The color of the line and the text.
        anchor: The side of the label that touches the line: "left", "center" or "right".
    """
    figure.add_shape(
        type="line",
        yref="paper",
        x0=x,
        x1=x,
        y0=0,
        y1=1,
        line={"color": color, "width": 1.5},
        label={
            "text": escape_label(label).replace("\n", "<br>"),
            "textposition": "end",
            "textangle": 0,
            "xanchor": anchor,
            "yanchor": "bottom",
            "font": {"color": color, "size": 12, "weight": 600},
        },
    )
    figure.layout.margin.t = max(figure.layout.margin.t, 22 + 16 * label.count("\n"))


def shade_x_axis_range(figure: Figure, low: float, high: float, color: str) -> None:
    """Shade the plot between two positions on the x axis."""
    figure.add_vrect(
        low, high, fillcolor=color, opacity=0.12, line_width=0, exclude_empty_subplots=False
    )


def build_bar_chart(
    series: Mapping[str, Mapping[str, float]], unit: str, *, is_waterfall: bool = False
) -> Figure:
    """Build a horizontal bar chart with the value next to each bar.

    Args:
        series: For each series, its values by category. Categories are drawn from the top in the
            order in which they first appear.
        unit: The unit of the values, as in `format_quantity`.
        is_waterfall: Whether each bar starts where the bar above it ends.

    Returns:
        The figure. It has no traces if there are no values.
    """
    series = {name: values for name, values in series.items() if values}
    categories = list(dict.fromkeys(label for values in series.values() for label in values))
    labels = [escape_label(label) for label in categories]
    rows = max(3, len(categories))  # Plotly cuts off the axis labels of a lower chart.
    figure = create_figure(
        50 + rows * (10 + 16 * len(series)) + (30 if len(series) > 1 else 0),
        xaxis=build_axis(unit),
        yaxis={
            "type": "category",
            "autorange": "reversed",
            "showgrid": False,
            "labelalias": {escape_label(label): _shorten_label(label) for label in categories},
        },
        margin_r=56,
        bargap=0.3,
        barcornerradius=2,
    )
    for name, values in series.items():
        lengths = [values.get(label, 0.0) for label in categories]
        figure.add_bar(
            name=escape_label(name),
            orientation="h",
            y=labels,
            x=lengths,
            base=[sum(lengths[:row]) for row in range(len(lengths))] if is_waterfall else None,
            text=[
                format_quantity(values[label], unit) if label in values else ""
                for label in categories
            ],
            textposition="outside",
            constraintext="none",
            cliponaxis=False,
            hovertemplate="%{y}: %{text}",
        )
    return figure


def build_relative_change_bar_chart(
    deviations: Mapping[str, Estimate], colors: Sequence[str]
) -> Figure:
    """Build a bar chart of signed fractions by label, with their confidence intervals.

    Args:
        deviations: Relative changes or errors, where 0.1 means 10% higher.
        colors: The color of each bar.

    Returns:
        The figure. It has no traces if there are no deviations.
    """
    values = {label: deviation.value or 0.0 for label, deviation in deviations.items()}
    figure = build_bar_chart({"Deviation": values}, "share")
    figure.update_layout(xaxis_tickformat="+.3~%", xaxis_zerolinecolor=GRAY, margin_r=16)
    if max(values.values(), default=0) > _MAX_CHARTED_RELATIVE_CHANGE:
        lowest = min(0, *values.values())
        figure.update_xaxes(range=[lowest - 0.3, _MAX_CHARTED_RELATIVE_CHANGE])
    return figure.update_traces(
        marker_color=colors, error_x=build_error_bars(deviations.values()), textposition="none"
    )


def shorten_name(name: str, max_length: int) -> str:
    """Cut out the middle of a long name, because similar ones differ at either end."""
    half = max_length // 2
    return f"{name[:half]}…{name[1 + half - max_length :]}" if len(name) > max_length else name


def _shorten_label(label: str) -> str:
    return escape_label(shorten_name(label, _MAX_LABEL_LENGTH))


def name_data_columns(figure: Figure) -> list[str]:
    """Return the header for `list_data_points`: the title of each axis, with its unit."""
    names = ["series"]
    for axis in (figure.layout.xaxis, figure.layout.yaxis):
        title = html.unescape(axis.title.text or "").removesuffix("log scale")
        title = title.removesuffix(" (log scale)") or (
            "name" if axis.type == "category" else "value"
        )
        unit = "share" if "%" in (axis.tickformat or "") else axis.ticksuffix
        names.append(f"{title} ({unit})" if unit else title)
    return names


def list_data_points(figure: Figure) -> Iterator[Sequence[object]]:
    """Yield a (series, x, y) row for each point of a line, scatter or bar chart."""
    axes = figure.layout.xaxis, figure.layout.yaxis
    # On an axis of names, a point has only the position of its name.
    x_names, y_names = (
        dict(enumerate(axis.ticktext or ()))
        if axis.tickvals and axis.tickvals == tuple(range(len(axis.tickvals)))
        else {}
        for axis in axes
    )
    for trace in figure.data:
        for x, y in zip(trace.x, trace.y, strict=True):
            point = x_names.get(x, x), y_names.get(y, y)
            yield [
                html.unescape(cell.replace("<br>", " ")) if isinstance(cell, str) else cell
                for cell in (trace.name, *point)
            ]
