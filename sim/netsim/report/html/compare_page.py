"""The HTML report of a comparison."""

from html import escape
from typing import Any

from netsim.report.text.compare import render_comparison_text


def render_comparison(result: Any) -> str:
    """Return the page."""
    return f"<html><pre>{escape(render_comparison_text(result))}</pre></html>"
