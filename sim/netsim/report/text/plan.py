"""A plan in words: the question, the answer, what limits it, and what it costs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.core.old_formatting import quantity
from netsim.network.model.resource_labels import resource_label
from netsim.report.messages import render

#: What is less in use has hardly to do with what ended the search (1).
BUSY = 0.7

if TYPE_CHECKING:
    from netsim.analysis.plan.search import Plan


def is_load(plan: Plan) -> bool:
    """Whether the most load was asked for."""
    return plan.question["max_load"] is not None


def question_text(plan: Plan) -> str:
    """What was asked."""
    n = plan.question["n_plus"]
    gone = f" with any {'node' if n == 1 else f'{n} nodes'} gone" if n else ""
    if is_load(plan):
        return f"{plan.scenario}: the most load of {plan.question['max_load']}{gone}"
    if plan.question["min_nodes"] is not None:
        return f"{plan.scenario}: the fewest {plan.question['min_nodes']} nodes{gone}"
    return f"{plan.scenario}: does it hold{gone}?"


def amount_text(plan: Plan, value: float | None) -> str:
    """A value of the axis that was searched, with its unit."""
    if value is None:
        return "unknown"
    if plan.unit == "/s":
        return f"{value:,.5g}/s" if value < 1e5 else f"{value:,.0f}/s"
    return f"{value:,.0f} {plan.unit}"


def answer_text(plan: Plan) -> str:
    """The answer with its interval."""
    words = {
        "holds": "Yes, it holds.",
        "fails": "No, it does not hold.",
        "impossible": "There is none.",
    }
    if plan.status in words:
        return words[plan.status]
    if plan.value is None:
        if plan.low is None and plan.high is None:
            return "Inconclusive."
        ends = [
            (word, end)
            for word, end in (("at least", plan.low), ("at most", plan.high))
            if end is not None
        ]
        between = " and ".join(f"{word} {amount_text(plan, end)}" for word, end in ends)
        return f"{'Stopped early' if plan.interrupted else 'Inconclusive'}: {between}."
    text = amount_text(plan, plan.value)
    if plan.low is not None and plan.high is not None and plan.low != plan.high:
        text += f" (95 %: {amount_text(plan, plan.low)} to {amount_text(plan, plan.high)})"
    if plan.present:
        text += f"; that is {plan.value / plan.present:.3g} times what the scenario has ({amount_text(plan, plan.present)})"
    return text if plan.status == "found" else f"Inconclusive: about {text}"


def limited_text(plan: Plan) -> str:
    """What fails first, where, and the busiest place there; empty if nothing does."""
    limited = plan.limited_by()
    if limited is None or plan.status == "holds":
        return ""
    where = "" if limited["at"] is None else f" at {amount_text(plan, limited['at'])}"
    if limited["gone"]:
        where += f" with {limited['gone']} gone"
    if limited["reason"]:
        return f"Limited by: {limited['reason']}{where}"
    told = limited["expectation"]
    if told is None:
        return ""
    text = f"Limited by: {told['text']}, which is {quantity(told['value'], told['unit'])}{where}"
    if limited["station"] and limited["utilisation"] >= BUSY:  # others say nothing of what ended it
        text += f"; busiest there: {render(resource_label(limited['station']))}, {quantity(limited['utilisation'], 'share')} in use"
    if limited["errors"]:
        text += f"; errors: {', '.join(f'{cause} {n:,}' for cause, n in sorted(limited['errors'].items()))}"
    return text


def growth_text(plan: Plan) -> str:
    """How long the present load may grow; empty if that was not asked."""
    growth = plan.growth
    if growth is None:
        return ""
    what = f"With {100 * growth['share']:.3g} % more each {growth['per']}"
    if growth["value"] is None:
        return f"{what}: unknown"
    if growth["value"] == 0:
        return f"{what}: no time is left, the present load is too much already"
    span = (
        ""
        if growth["low"] is None or growth["high"] is None
        else f" ({growth['low']:.3g} to {growth['high']:.3g})"
    )
    return f"{what}: {growth['value']:.3g} {growth['per']}s{span}"


def price_text(plan: Plan) -> str:
    """What it costs; empty without prices."""
    price = plan.price
    if price is None:
        return ""
    if "per_million_requests" in price:
        return f"Price: {price['per_h']:.4g}/h, {price['per_million_requests']:.4g} for a million requests at that load"
    return f"Price: {price['per_h']:.4g}/h instead of {price['present_per_h']:.4g}/h"
