"""The report of `netsim verify`: the predictions next to the measurements, with their errors."""

from __future__ import annotations

from netsim.analysis.verify import VerificationData
from netsim.report.html import charts
from netsim.report.html.page import render_page
from netsim.report.text import verify as wording


def render_verification(verification: VerificationData) -> str:
    """Return a self-contained HTML report that compares predictions with real measurements."""
    tolerance = verification.tolerance
    judged = [row for row in verification.rows if row.judged]
    figure = charts.build_relative_change_bar_chart(
        {wording.label_metric(row): row.error_estimate for row in judged},
        [charts.RED if row.is_mismatch(tolerance) else charts.GREEN for row in judged],
    )
    charts.shade_x_axis_range(figure, -tolerance, tolerance, charts.GREEN)
    return render_page(
        "verify.html.j2", {"errors": figure}, verification=verification, wording=wording
    )
