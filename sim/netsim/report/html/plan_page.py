"""The HTML report of a plan."""

from html import escape
from typing import Any

from netsim.report.text.plan import render_plan_text


def render_plan(result: Any) -> str:
    """Return the page."""
    return f"<html><pre>{escape(render_plan_text(result))}</pre></html>"
