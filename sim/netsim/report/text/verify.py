"""The wording of `netsim verify`, for the terminal and the HTML report."""

from __future__ import annotations

from netsim.analysis.verify import VerificationData, VerifiedMetric
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_number,
    format_percent,
    format_quantity,
    format_signed_percent,
)
from netsim.report.messages import render
from netsim.report.text.layout import format_section
from netsim.report.text.page import FormattedTable, format_command_output, format_notes


def render_verification_text(
    verification: VerificationData, report_path: str | None = None, *, verbose: bool = False
) -> str:
    """Render a verification for the terminal. `verbose` adds the confidence intervals."""
    causes = (
        f"{label_metric(row)}: {render(row.explanation)}."
        for row in verification.rows
        if row.explanation is not None
    )
    unscaled = "The recording has no request rate, so the scenario's own load was simulated."
    return format_command_output(
        describe_header(verification),
        format_section("METRICS", build_table(verification, verbose=verbose).format((2, 3, 4))),
        format_notes(causes, "LIKELY CAUSES"),
        format_notes([unscaled] if verification.load_factor is None else []),
        verdict=describe_verdict(verification),
        report_path=report_path,
    )


def describe_header(verification: VerificationData) -> str:
    """Return the first line of the output of `netsim verify`.

    It names the scenario, the recorded measurements that it is compared with, and the simulated
    load.
    """
    details = format_count(verification.runs, "run")
    if verification.load_factor is not None:
        factor = format_number(verification.load_factor)
        details += f" at the recorded load, {factor}x the scenario's"
    return f"{verification.scenario} against recording {verification.against} ({details})"


def describe_verdict(verification: VerificationData) -> tuple[str, str]:
    """Return PASS or FAIL, and a sentence on how many predictions match the measurements."""
    judged = sum(row.judged for row in verification.rows)
    total = format_count(judged, "metric")
    tolerance = format_percent(verification.tolerance)
    if verification.mismatches:
        return "FAIL", f"{verification.failed} of {total} off by more than {tolerance}."
    return "PASS", f"{judged} of {total} within {tolerance} of the measurement."


def label_metric(row: VerifiedMetric) -> str:
    """Return the name of a verified metric for a table or chart."""
    if row.unit == "cores":
        return f"CPU usage of {row.metric}"
    return "Throughput" if row.unit == "/s" else row.metric.capitalize()


def build_table(verification: VerificationData, *, verbose: bool = False) -> FormattedTable:
    """Tabulate predictions and measurements. `verbose` adds the confidence intervals."""
    rows = []
    for row in verification.rows:
        result = "FAIL" if row.is_mismatch(verification.tolerance) else "PASS"
        interval = " to ".join(_format_value(end, row.unit) for end in row.model_95 or ())
        unjudged = "too small" if row.unit == "cores" else "imprecise"
        cells = [
            result if row.judged else "",
            label_metric(row),
            _format_value(row.model, row.unit),
            _format_value(row.measured, row.unit),
            format_signed_percent(round(row.error, 2)) if row.judged else unjudged,
        ]
        if verbose:
            cells.append(interval or MISSING_VALUE_TEXT)
        rows.append(tuple(cells))
    extra = ["95% CI of the prediction"] if verbose else []
    return FormattedTable(("", "Metric", "Predicted", "Measured", "Error", *extra), rows)


def _format_value(value: float, unit: str) -> str:
    return f"{format_number(value)} cores" if unit == "cores" else format_quantity(value, unit)
