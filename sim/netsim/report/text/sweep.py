"""The wording of `netsim sweep`, for the terminal and the HTML report."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from netsim.analysis.sweep.result import (
    PRICE_METRIC,
    UTILIZATION_METRIC,
    SensitivityRanking,
    SweepData,
    SweepPoint,
)
from netsim.analysis.sweep.sizing import find_cheapest_passing_point_per_load
from netsim.analysis.sweep.summaries import P99_METRIC_SUFFIX, get_metric_unit
from netsim.core.formatting import format_count, format_percent, format_quantity
from netsim.core.prices import format_monthly_cost
from netsim.report.messages import render
from netsim.report.text.layout import format_section
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    shorten_value,
)

#: Without `verbose`, the terminal shows at most this many points.
MAX_TABLE_ROWS_SHOWN = 50
#: Without `verbose`, the table has at most this many columns for each of
#: `_COLUMN_TITLE_BY_METRIC_SUFFIX`.
MAX_COLUMNS_PER_METRIC_TYPE = 2
_COLUMN_TITLE_BY_METRIC_SUFFIX = {
    P99_METRIC_SUFFIX: "p99",
    ".errors": "errors",
    ".recovery_time": "recovery",
}
_VERBOSE_COLUMN_TITLE_BY_METRIC_SUFFIX = {".latency.p50": "p50", ".throughput": "throughput"}
_LABEL_BY_POINT_STATUS = {"invalid": "INVALID", "limit": "OVER LIMIT", "error": "ERROR"}


def render_sweep_text(
    sweep: SweepData, report_path: str | None = None, *, verbose: bool = False
) -> str:
    """Render the result of a parameter sweep for the terminal.

    With `verbose`, the table has more metrics and lists every parameter combination.
    """
    columns, rows = build_table(sweep, verbose=verbose)
    # The points of a sensitivity analysis are only samples for its ranking.
    shown = rows if verbose else rows[: 0 if sweep.sensitivity else MAX_TABLE_ROWS_SHOWN]
    metric_columns = range(len(sweep.varied), len(columns) - 1)
    sections = [
        format_section(
            "POINTS",
            FormattedTable(columns, shown).format(metric_columns),
            f"  {len(rows) - len(shown)} more (-v lists them)"
            if 0 < len(shown) < len(rows)
            else "",
        )
    ]
    if (ranking := sweep.sensitivity) is not None:
        title = f"SENSITIVITY of {ranking.metric} ({ranking.method.capitalize()} method)"
        sections.append(format_section(title, build_sensitivity_table(ranking).format((1, 2))))
    return format_command_output(
        describe_header(sweep), *sections, verdict=describe_verdict(sweep), report_path=report_path
    )


def format_metric(metric: str, value: float | None) -> str:
    """Format the value of a metric with its unit."""
    return format_quantity(value, get_metric_unit(metric))


def describe_header(sweep: SweepData) -> str:
    """Return the header line of a sweep, with the scenario's name and the number of points."""
    cached = sum(point.cached for point in sweep.points)
    details = f"{sweep.design} design" + (f", {cached} from the cache" if cached else "")
    return f"{sweep.scenario}: {format_count(len(sweep.points), 'point')} ({details})"


def describe_verdict(sweep: SweepData) -> tuple[str, str]:
    """Return the verdict of a parameter sweep and a short summary of its results.

    The verdict is normally DONE. It is FAIL if no parameter combination could be simulated, and
    INTERRUPTED if the sweep was stopped early.
    """
    total = format_count(len(sweep.points), "point")
    if sweep.interrupted:
        finished = sum(point.status != "not run" for point in sweep.points)
        return "INTERRUPTED", f"{finished} of {total} finished. Repeat the command to continue."
    if not sweep.simulated_points:
        return "FAIL", "No point could be simulated (exit code 3)."
    if (ranking := sweep.sensitivity) is not None:
        if not ranking.fields[0].effect:
            return "DONE", f"None of the swept parameters affects {ranking.metric}."
        return "DONE", f"{ranking.fields[0].path} has the largest effect on {ranking.metric}."
    results = Counter(point.result for point in sweep.simulated_points)
    if set(results) == {None}:
        return "DONE", f"Simulated {results[None]} of {total}. The scenario has no thresholds."
    sentence = f"{results['pass']} of {total} passed"
    sentence += f", {results['inconclusive']} inconclusive." if results["inconclusive"] else "."
    cheapest = find_cheapest_passing_point_per_load(sweep)
    if len(cheapest) == 1 and cheapest[0] is not None:
        sentence += f" Cheapest: {_format_parameter_assignments(cheapest[0].values)}."
    elif results["pass"] and cheapest:
        sentence += " The cheapest point for each load is marked."
    elif results["pass"] and any(PRICE_METRIC in point.metrics for point in sweep.points):
        sentence += " The cheapest is unknown: prices are missing or in different currencies."
    elif results["pass"] > 1:
        sentence += " Add prices to the node groups to see the cheapest."
    return "DONE", sentence


def _format_parameter_assignments(values: Mapping[str, str]) -> str:
    return ", ".join(f"{path}={shorten_value(value)}" for path, value in values.items())


def build_table(sweep: SweepData, *, verbose: bool = False) -> FormattedTable:
    """Build a table with a row for each parameter combination of a sweep.

    A row shows the parameter values, the main metrics and whether the thresholds were met.
    """
    titles = _choose_metric_columns(sweep, verbose=verbose)
    cheapest = {point.point for point in find_cheapest_passing_point_per_load(sweep) if point}
    rows = [
        (
            *map(shorten_value, point.values.values()),
            *(
                format_monthly_cost(point.get_number(metric), point.currency)
                if metric == PRICE_METRIC
                else format_metric(metric, point.get_number(metric))
                for metric in titles
            ),
            _describe_sweep_point_outcome(point, verbose=verbose)
            + ("  <- cheapest" if point.point in cheapest else ""),
        )
        for point in sweep.points
    ]
    # The first key (`services`, `nodes`, ...) is usually obvious and makes the table too wide.
    short = [path.partition(".")[2] if path.count(".") > 1 else path for path in sweep.varied]
    paths = short if len(set(short)) == len(short) else sweep.varied
    return FormattedTable((*paths, *titles.values(), "Result"), rows)


def _choose_metric_columns(sweep: SweepData, *, verbose: bool) -> dict[str, str]:
    """Choose the metrics for a sweep's table, and return their column titles by metric name."""
    known = [
        name
        for name in sweep.metric_names
        if ".routes." not in name and any(p.get_number(name) is not None for p in sweep.points)
    ]
    titles = {PRICE_METRIC: "Cost/month"} if PRICE_METRIC in known else {}
    for suffix, title in (
        (_VERBOSE_COLUMN_TITLE_BY_METRIC_SUFFIX if verbose else {}) | _COLUMN_TITLE_BY_METRIC_SUFFIX
    ).items():
        names = [name for name in known if name.endswith(suffix)]
        for name in names[: None if verbose else MAX_COLUMNS_PER_METRIC_TYPE]:
            alone = title if title[-1].isdigit() else title.capitalize()
            titles[name] = f"{name.removesuffix(suffix)} {title}" if len(names) > 1 else alone
    return titles | ({UTILIZATION_METRIC: "Utilization"} if UTILIZATION_METRIC in known else {})


def _describe_sweep_point_outcome(point: SweepPoint, *, verbose: bool) -> str:
    if point.reason is not None:
        return f"{_LABEL_BY_POINT_STATUS[point.status]}: {render(point.reason)}"
    if point.result is None:
        return "-" if point.status == "ok" else "not run"
    causes = [text for text, status in point.thresholds.items() if status == point.result != "pass"]
    causes = causes if verbose or not point.sustained else []
    return point.result.upper() + (f": {', '.join(causes)}" if causes else "")


def build_sensitivity_table(ranking: SensitivityRanking) -> FormattedTable:
    """Build a table of how strongly each swept parameter affects the analyzed metric.

    Each effect is shown with its 95% confidence interval.
    """
    if ranking.method == "morris":
        return FormattedTable(
            ("Input", "Change over its range (mu*)", "Interactions (sigma)"),
            [
                (
                    field.path,
                    f"{format_metric(ranking.metric, field.effect)} "
                    f"±{format_metric(ranking.metric, field.effect_half_width)}",
                    format_metric(ranking.metric, field.sigma),
                )
                for field in ranking.fields
            ],
        )
    return FormattedTable(
        ("Input", "Variance explained (total)", "Alone (first order)"),
        [
            (
                field.path,
                f"{format_percent(field.effect, 2)} ±{format_percent(field.effect_half_width, 2)}",
                f"{format_percent(field.first_order, 2)} "
                f"±{format_percent(field.first_order_half_width, 2)}",
            )
            for field in ranking.fields
        ],
    )
