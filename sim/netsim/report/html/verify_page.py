"""The report of `netsim verify`: the predictions next to the measurements, with their errors."""

from __future__ import annotations

from netsim.analysis.verify import VerificationData, VerifiedMetric
from netsim.core.stats.intervals import Estimate
from netsim.report.html import charts
from netsim.report.html.page import render_page
from netsim.report.text import verify as wording


def render_verification(verification: VerificationData) -> str:
    """Return a self-contained HTML report that compares predictions with real measurements."""
    tolerance = verification.tolerance
    judged = [row for row in verification.rows if row.judged]
    figure = charts.build_relative_change_bar_chart(
        {wording.label_metric(row): _estimate_prediction_error(row) for row in judged},
        [charts.RED if row.is_mismatch(tolerance) else charts.GREEN for row in judged],
    )
    charts.shade_x_axis_range(figure, -tolerance, tolerance, charts.GREEN)
    return render_page(
        "verify.html.j2", {"errors": figure}, verification=verification, wording=wording
    )


def _estimate_prediction_error(row: VerifiedMetric) -> Estimate:
    """Return the relative error of a prediction, with its confidence interval if it has one."""
    if row.model_95 is None or not row.measured:
        return Estimate(row.error)
    low, high = (bound / row.measured - 1 for bound in row.model_95)
    return Estimate(row.error, low, high)
