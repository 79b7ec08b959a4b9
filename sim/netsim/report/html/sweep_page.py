"""The HTML report of a sweep."""

from html import escape
from typing import Any

from netsim.report.text.sweep import render_sweep_text


def render_sweep(result: Any) -> str:
    """Return the page."""
    return f"<html><pre>{escape(render_sweep_text(result))}</pre></html>"
