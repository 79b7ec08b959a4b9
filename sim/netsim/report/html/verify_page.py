"""The HTML report of a verification."""

from html import escape
from typing import Any

from netsim.report.text.verify import render_verification_text


def render_verification(result: Any) -> str:
    """Return the page."""
    return f"<html><pre>{escape(render_verification_text(result))}</pre></html>"
