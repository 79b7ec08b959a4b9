"""The printable page of `netsim plan --growth`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.plan.result import Forecast, PlanData
from netsim.report.html import charts
from netsim.report.html.limits_chart import build_limits_chart
from netsim.report.html.page import render_page
from netsim.report.text.forecast import ForecastText

if TYPE_CHECKING:
    from plotly.graph_objects import Figure

_MAX_TICKS = 6


def render_forecast(plan: PlanData, forecast: Forecast) -> str:
    """Return a forecast as a self-contained HTML document."""
    text = ForecastText(plan, forecast)
    figures = {
        "months": _build_month_chart(forecast, text),
        "limits": build_limits_chart(forecast.limits),
    }
    return render_page("forecast.html.j2", figures, plan=plan, text=text)


def _build_month_chart(forecast: Forecast, text: ForecastText) -> Figure:
    months = [*range(forecast.months + 1)]
    rps = forecast.load_rps
    today = forecast.today.capacity
    figure = charts.create_figure(
        340,
        xaxis={
            "range": [0, forecast.months],
            "dtick": -(-forecast.months // _MAX_TICKS),
            "labelalias": {str(month): text.format_date(month) for month in months},
        },
        yaxis=charts.build_axis("", "req/s"),
        hovermode="x unified",
    )
    demand = [rps * forecast.growth.compute_factor(month) for month in months]
    figure.add_scatter(
        name="Peak demand",
        x=months,
        y=demand,
        mode="lines",
        line={"color": charts.PURPLE, "width": 3},
    )
    stages = [[x for x in forecast.stages if x.month <= month][-1] for month in months]
    for name, color, dash, runways in (
        (f"Max load, {text.condition}", charts.BLUE, "solid", [x.capacity for x in stages]),
        (
            f"Max load, {text.name_node_down()}",
            charts.ORANGE,
            "solid",
            [x.node_down for x in stages],
        ),
        ("Without changes", charts.BLUE, "dot", [today for _ in stages if forecast.steps]),
    ):
        loads = [x and x.factor.value and rps * x.factor.value for x in runways]
        if any(loads):
            line = {"color": color, "shape": "hv", "dash": dash}
            figure.add_scatter(name=name, x=months, y=loads, mode="lines", line=line)
    if today.months.high:
        charts.shade_x_axis_range(figure, today.months.low or 0, today.months.high, charts.RED)
    return figure
