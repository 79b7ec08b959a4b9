"""The page of `netsim plan --load`, to forward to whoever pays."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.analysis.plan.result import PlanData, Purchase
from netsim.core.formatting import format_rps
from netsim.report.html import charts
from netsim.report.html.page import render_page
from netsim.report.text.purchase import PurchaseText

if TYPE_CHECKING:
    from plotly.graph_objects import Figure


def render_purchase(plan: PlanData, purchase: Purchase) -> str:
    """Return a plan for a load as a self-contained HTML document."""
    has_max_loads = any(step.max_rps for step in purchase.steps)
    figures = {"steps": _build_step_chart(purchase)} if has_max_loads else {}
    return render_page("purchase.html.j2", figures, plan=plan, text=PurchaseText(plan, purchase))


def _build_step_chart(purchase: Purchase) -> Figure:
    stages = [("Today", purchase.max_rps, charts.GRAY)]
    for number, step in enumerate(purchase.steps, 1):
        color = charts.ORANGE if step.kind == "buy" else charts.BLUE
        if step.max_rps:
            stages.append((f"{number}. {step.kind.capitalize()}", step.max_rps, color))
    loads_rps = [rps.value or rps.low or 0 for _, rps, _ in stages]
    axis = charts.build_axis("", "Requests a second")
    highest_rps = max(purchase.load_rps, *loads_rps)
    figure = charts.create_figure(
        260, xaxis={"type": "category"}, yaxis=axis | {"range": [0, 1.2 * highest_rps]}
    )
    figure.add_bar(
        name="Max load",
        x=[name for name, _, _ in stages],
        y=loads_rps,
        text=[format_rps(each) for each in loads_rps],
        textposition="inside",
        insidetextanchor="middle",  # At the top, the line of the needed load would cross it.
        marker={"color": [color for _, _, color in stages]},
    )
    charts.add_threshold_line(figure, purchase.load_rps, f"Needed: {format_rps(purchase.load_rps)}")
    return figure
