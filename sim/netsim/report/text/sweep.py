"""The wording of `netsim sweep`, for the terminal, Markdown, JUnit and the HTML report."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence

from netsim.analysis.sweep.result import (
    MAX_LOAD_METRIC,
    PRICE_METRIC,
    UTILIZATION_METRIC,
    SensitivityRanking,
    SweepAnswer,
    SweepData,
    SweepPoint,
)
from netsim.analysis.sweep.summaries import (
    P99_METRIC_SUFFIX,
    get_metric_unit,
)
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.formatting import (
    format_count,
    format_percent,
    format_quantity,
    join_with_conjunction,
)
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message
from netsim.core.prices import format_monthly_cost
from netsim.core.stats.intervals import Estimate
from netsim.report.messages import name_resource, render
from netsim.report.presentation.findings import list_findings
from netsim.report.presentation.parts import INCOMPLETE, describe_missing_parts
from netsim.report.presentation.phrases import format_max_load, format_rps_range
from netsim.report.presentation.verdict import format_measured_threshold_value
from netsim.report.text.layout import format_section, join_sections, wrap
from netsim.report.text.markdown import escape_markdown, format_markdown_list, format_markdown_table
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    format_notes,
)
from netsim.report.text.sweep_answer import describe_answer, format_change, name_metric
from netsim.report.text.sweep_labels import SweepLabels
from netsim.results.schema.thresholds import ThresholdResult

#: Without `verbose`, the terminal shows at most this many points.
MAX_TABLE_ROWS_SHOWN = 50
#: Without `verbose`, the table has at most this many columns for each of
#: `_COLUMN_TITLE_BY_METRIC_SUFFIX`.
MAX_COLUMNS_PER_METRIC_TYPE = 2
_COLUMN_TITLE_BY_METRIC_SUFFIX = {
    MAX_LOAD_METRIC: "max load",
    P99_METRIC_SUFFIX: "p99",
    ".errors": "errors",
    ".recovery_time": "recovery",
    ".availability": "availability",
    "failure_matrix.failed_requests": "worst failure",
}
_VERBOSE_COLUMN_TITLE_BY_METRIC_SUFFIX = {
    ".latency.p50": "p50",
    ".throughput": "throughput",
    ".network_cpu": "network CPU",
}
_MIN_NETWORK_CPU_FACTOR = 1.1
_WORD_BY_CRITERION = {"price": "cheapest", "size": "smallest", "metrics": "best"}
_LABEL_BY_POINT_STATUS = {
    "invalid": "INVALID",
    "limit": "OVER LIMIT",
    "error": "ERROR",
    "not run": "NOT RUN",
}


def render_sweep_text(
    sweep: SweepData,
    report_path: str | None = None,
    *,
    verbose: bool = False,
) -> str:
    """Render the result of a parameter sweep for the terminal.

    With `verbose`, the table has more metrics and lists every parameter combination.
    """
    columns, rows = build_table(sweep, verbose=verbose)
    # The points of a sensitivity analysis are only samples for its ranking.
    shown = rows if verbose else rows[: 0 if sweep.sensitivity else MAX_TABLE_ROWS_SHOWN]
    metric_columns = range(1 + len(sweep.varied), len(columns) - 1)
    sections = [
        format_notes(list_blocking_guesses(sweep), "GUESSES"),
        format_section(
            "POINTS",
            FormattedTable(columns, shown).format(metric_columns),
            f"  {len(rows) - len(shown)} more (-v lists them)"
            if 0 < len(shown) < len(rows)
            else "",
            wrap(explain_changes(sweep)) if shown else "",
        ),
        format_notes(_list_reasons(sweep.points[: len(shown)]), "REASONS"),
        format_notes(list_sweep_findings(sweep, verbose=verbose), "FINDINGS"),
    ]
    if (ranking := sweep.sensitivity) is not None:
        title = f"SENSITIVITY of {ranking.metric} ({ranking.method.capitalize()} method)"
        sections.append(format_section(title, build_sensitivity_table(ranking).format((1, 2, 3))))
    return format_command_output(
        describe_header(sweep),
        *sections,
        verdict=describe_verdict(sweep),
        report_path=report_path,
    )


def render_sweep_markdown(sweep: SweepData) -> str:
    """Render the answer, the table and the reasons for the summary page of a CI job.

    Of a large sweep, the points that do not pass are shown first.
    """
    word, sentence = describe_verdict(sweep)
    columns, rows = build_table(sweep)
    is_passing = [point.gate_status == "pass" for point in sweep.points]
    shown = sorted(sorted(range(len(rows)), key=is_passing.__getitem__)[:MAX_TABLE_ROWS_SHOWN])
    reasons = _list_reasons([sweep.points[index] for index in shown]) + list_sweep_findings(sweep)
    paragraphs = [
        f"**{word}** {escape_markdown(sentence)}",
        f"## netsim sweep: {escape_markdown(describe_header(sweep))}",
        format_markdown_list(list_blocking_guesses(sweep)),
        format_markdown_table(columns, [rows[index] for index in shown]),
        escape_markdown(explain_changes(sweep)),
        format_markdown_list(reasons),
        f"points.csv has all {len(rows):,} points." if len(shown) < len(rows) else "",
    ]
    return join_sections(*paragraphs) + "\n"


def list_blocking_guesses(sweep: SweepData) -> list[str]:
    """Return one sentence for each guess that keeps points from being decided."""
    found = ((reason, x.point) for x in sweep.points if (reason := _find_blocking_guess(x)))
    # The figures in a claim differ from point to point, but the option that states it does not.
    groups = group_by_key((reason.params["options"], (reason, point)) for reason, point in found)
    sentences = []
    for same in groups.values():
        reasons, numbers = zip(*same, strict=True)
        text = render(reasons[0]).removesuffix(".")
        sentences.append(f"{_name_points(numbers)} undecided: {text}.")
    return sentences


def _name_points(numbers: Sequence[int]) -> str:
    return (
        f"Points {join_with_conjunction(numbers, limit=8)} are"
        if numbers[1:]
        else f"Point {numbers[0]} is"
    )


def _find_blocking_guess(point: SweepPoint) -> Message | None:
    reasons = (each.reason for each in point.unmet if each.reason)
    return next((each for each in reasons if each.code == "implicit.rests_on_guess"), None)


def _list_reasons(points: Sequence[SweepPoint]) -> list[str]:
    others = (point for point in points if not _find_blocking_guess(point))
    numbers = group_by_key((explain_point(point), point.point) for point in others)
    return [
        f"Point{'s' * (len(each) > 1)} {join_with_conjunction(each)}: {reason}"
        for reason, each in numbers.items()
        if reason
    ]


def list_sweep_findings(sweep: SweepData, *, verbose: bool = False) -> list[str]:
    """Return the first important finding of each kind, or else all, with its points."""
    groups = group_by_key(
        (row.problem if verbose else (row.code, finding.detail.code), (row, point.point))
        for point in sweep.points
        for finding in point.findings
        for row in list_findings([finding])
        if verbose or row.is_prominent
    )
    lines = []
    for (row, first), *others in groups.values():
        names = join_with_conjunction(sorted({number for _, number in others} - {first}), limit=8)
        lines.append(
            f"Point {first}{f' (likewise {names})' * bool(names)}: {row.problem} [{row.code}]"
        )
    return lines


def label_result(point: SweepPoint) -> str:
    """Return the verdict of a point, or why it has none, such as `PASS` or `OVER LIMIT`."""
    return _LABEL_BY_POINT_STATUS.get(point.status, (point.result or "-").upper())


class PointLog:
    """Builds the line that a log gets for each finished point of one sweep."""

    def __init__(self) -> None:
        self._finished = 0
        self._labels: SweepLabels | None = None

    def add(self, sweep: SweepData, point: SweepPoint) -> str:
        """Count a point, and return its line."""
        self._finished += 1
        self._labels = self._labels or SweepLabels(sweep)
        line = f"[{self._finished}/{len(sweep.points)}] Point {point.point}"
        line += f" ({self._labels.describe(point.values)}): {label_result(point)}"
        runs = f" after {format_count(point.runs, 'run')}" if point.runs else ""
        return line + runs + (" from the cache" if point.cached else "")


def _name_check(check: ThresholdResult) -> str:
    """Name a threshold as the subject of a sentence, which a default one is itself."""
    if check.implicit is None:
        return check.text
    condition = render(check.implicit).replace('"', "")
    return f'The default check "{condition}"'


def explain_point(point: SweepPoint) -> str:
    """Return why a point does not pass, or an empty string if it does or was not run."""
    if point.reason is not None:
        return render(point.reason)
    sentences = [
        f"{_name_check(each)} {'fails' if each.status == 'fail' else 'is undecided'}: "
        f"{format_measured_threshold_value(each).removesuffix('.')}."
        for each in point.unmet
        if each.status == point.result
    ]
    utilization = point.get_number(UTILIZATION_METRIC) or 0.0
    resource = name_resource(str(point.metrics.get("bottleneck.resource")))
    if sentences and utilization >= BUSY_UTILIZATION and resource not in "".join(sentences):
        sentences.append(f"The {resource} is {format_percent(utilization)} utilized.")
    return " ".join(sentences)


def format_metric(metric: str, value: float | None) -> str:
    """Format the value of a metric with its unit."""
    if metric == UTILIZATION_METRIC:  # Its nines say nothing.
        return format_percent(value)
    return format_quantity(value, get_metric_unit(metric))


def describe_header(sweep: SweepData) -> str:
    """Return the header line of a sweep, with the scenario's name and the number of points."""
    cached = sum(point.cached for point in sweep.points)
    details = f"{sweep.design} design" + (f", {cached} from the cache" if cached else "")
    return f"{sweep.scenario}: {format_count(len(sweep.points), 'point')} ({details})"


def describe_verdict(sweep: SweepData) -> tuple[str, str]:
    """Return the verdict of a parameter sweep and a short summary of its results.

    The verdict is DONE, or that of its gate. It is FAIL if no point could be simulated,
    INCOMPLETE after an internal error, and INTERRUPTED if the sweep was stopped early.
    """
    word, sentence = _summarize_points(sweep)
    if sweep.fail_on and word == "DONE":
        word = sweep.judge(sweep.fail_on).upper()
    return word, sentence


def _summarize_points(sweep: SweepData) -> tuple[str, str]:
    total = format_count(len(sweep.points), "point")
    if sweep.interrupted:
        finished = sum(point.status != "not run" for point in sweep.points)
        return "INTERRUPTED", f"{finished} of {total} finished. Repeat the command to continue."
    if sweep.missing_parts:
        count = sum(bool(point.missing_parts) for point in sweep.points)
        missing = describe_missing_parts(sweep.missing_parts)
        return INCOMPLETE, f"{missing} That affects {count} of {total}."
    if not sweep.is_complete:
        point = next(point for point in sweep.points if point.gate_status == "fail")
        name = SweepLabels(sweep).describe(point.values)
        left = sum(point.status == "not run" for point in sweep.points)
        return "FAIL", f"{name} fails. {explain_point(point)} {left} of {total} were not run."
    if not sweep.simulated_points:
        return "FAIL", "No point could be simulated (exit code 3)."
    if (ranking := sweep.sensitivity) is not None:
        if not ranking.fields[0].effect:
            return "DONE", f"None of the swept parameters affects {ranking.metric}."
        return "DONE", f"{ranking.fields[0].path} has the largest effect on {ranking.metric}."
    sentences = describe_answer(sweep), _describe_rejections(sweep), _count_verdicts(sweep)
    return "DONE", " ".join(filter(None, sentences))


def _describe_rejections(sweep: SweepData) -> str:
    labels = SweepLabels(sweep)
    rejected = [point for point in sweep.points if point.status != "ok"]
    if len(rejected) == 1:
        return f"{labels.describe(rejected[0].values)} could not be simulated."
    return f"{len(rejected):,} points could not be simulated." if rejected else ""


def _count_verdicts(sweep: SweepData) -> str:
    counts = Counter(point.gate_status for point in sweep.points)
    sentence = f"{counts['pass']} of {format_count(len(sweep.points), 'point')} passed"
    sentence += f", {counts['fail']} failed" if counts["fail"] else ""
    sentence += f", {counts['inconclusive']} inconclusive." if counts["inconclusive"] else "."
    return sentence


def build_table(sweep: SweepData, *, verbose: bool = False) -> FormattedTable:
    """Build a table with a row for each parameter combination of a sweep.

    A row shows the parameter values, the main metrics and whether the thresholds were met.
    """
    titles = _choose_metric_columns(sweep, verbose=verbose)
    marks = _mark_best_points(sweep.answer)
    changes = _format_changes(sweep.answer)
    labels = SweepLabels(sweep)
    rows = [
        (
            str(point.point),
            *(labels.values[path][value] for path, value in point.values.items()),
            *(format_point_metric(point, metric) for metric in titles),
            *([changes.get(point.point, "-")] if changes else []),
            label_result(point) + marks.get(point.point, ""),
        )
        for point in sweep.points
    ]
    columns = ["Point", *labels.names.values(), *titles.values()]
    if changes:
        has_intervals = any("±" in cell for cell in changes.values())
        columns.append("Change ±95% CI" if has_intervals else "Change")
    return FormattedTable((*columns, "Result"), rows)


def explain_changes(sweep: SweepData) -> str:
    """Return what the column of changes means, or "" if the table has none."""
    if not _format_changes(sweep.answer):
        return ""
    name = name_metric(sweep.answer.metric or "")
    return f"The change is that of the {name} from the reference, in the runs that both have."


def _mark_best_points(answer: SweepAnswer) -> dict[int, str]:
    marks: dict[int, str] = {}
    for entry in answer.frontier:
        word = _WORD_BY_CRITERION[answer.criterion]
        if answer.criterion == "metrics" and len(entry.best) > 1:
            word = "tied"
        if len(entry.points) > 1:
            marks |= dict.fromkeys(entry.best, f"  <- {word}")
    return marks


def _format_changes(answer: SweepAnswer) -> dict[int, str]:
    """Return each point's difference from its reference, if the metrics decide the answer."""
    cells = {}
    for entry in answer.frontier:
        if answer.criterion == "metrics" and entry.changes and entry.reference is not None:
            cells[entry.reference] = "reference"
            cells |= {number: format_change(each) for number, each in entry.changes.items()}
    return cells


def format_point_metric(point: SweepPoint, metric: str) -> str:
    """Format one metric of a point for a table cell."""
    value = point.get_number(metric)
    if metric == PRICE_METRIC:
        return format_monthly_cost(value, point.currency)
    if metric == MAX_LOAD_METRIC and metric in point.metrics:
        low, high = (point.get_number(f"{metric}.{end}") for end in ("low", "high"))
        text = format_max_load(Estimate(value, low, high))
        if value and low and high and low < high:
            text += f" ({format_rps_range(low, high).removesuffix(' req/s')})"
        return text
    if metric == "failure_matrix.failed_requests" and metric in point.metrics:
        is_lasting = point.metrics["failure_matrix.ongoing"]
        effect = "no recovery" if is_lasting else f"{round(value or 0):,} failed"
        effect = "screened" if value is None and not is_lasting else effect
        skipped = point.metrics["failure_matrix.skipped"]
        note = f"; {skipped} not simulated" if skipped else ""
        if not is_lasting and point.metrics["failure_matrix.outcome"] in (
            "not_recovered",
            "degraded",
        ):
            note += "; not every case recovers fully"
        return f"{effect} ({point.metrics['failure_matrix.worst']}{note})"
    return format_metric(metric, value)


def _choose_metric_columns(sweep: SweepData, *, verbose: bool) -> dict[str, str]:
    """Choose the metrics for a sweep's table, and return their column titles by metric name."""
    known = [
        name
        for name in sweep.metric_names
        if name == MAX_LOAD_METRIC
        or (".routes." not in name and any(p.get_number(name) is not None for p in sweep.points))
    ]
    titles = {PRICE_METRIC: "Cost/month"} if PRICE_METRIC in known else {}
    columns = dict(_VERBOSE_COLUMN_TITLE_BY_METRIC_SUFFIX if verbose else {})
    thresholds = " ".join(text for point in sweep.points for text in point.thresholds)
    if not verbose and (cpu := _find_changed_network_cpu(sweep, known)):
        titles[cpu] = "Network CPU"
    limited = {
        match[0]: match["statistic"]
        for match in re.finditer(r"\.latency\.(?P<statistic>\w+)", thresholds)
        if any(name.endswith(match[0]) for name in known)
    }
    for suffix, title in _COLUMN_TITLE_BY_METRIC_SUFFIX.items():
        is_replaced = suffix == P99_METRIC_SUFFIX and limited
        columns |= limited if is_replaced else {suffix: title}
    for suffix, title in columns.items():
        names = [
            name for name in known if name.endswith(suffix) and not name.startswith("services.")
        ]
        if not verbose:
            names = [name for name in names if name in thresholds] or names
        for name in names[: None if verbose else MAX_COLUMNS_PER_METRIC_TYPE]:
            alone = title if title[-1].isdigit() else title[0].upper() + title[1:]
            has_peers = sum(x.endswith(suffix) and not x.startswith("services.") for x in known) > 1
            titles[name] = f"{name.removesuffix(suffix)} {title}" if has_peers else alone
    return titles | ({UTILIZATION_METRIC: "Utilization"} if UTILIZATION_METRIC in known else {})


def _find_changed_network_cpu(sweep: SweepData, known: Sequence[str]) -> str | None:
    """Return the network CPU of the first workload, if it differs clearly between the points."""
    name = next((name for name in known if name.endswith(".network_cpu")), None)
    times_s = [time_s for point in sweep.points if name and (time_s := point.get_number(name))]
    return name if times_s and max(times_s) > _MIN_NETWORK_CPU_FACTOR * min(times_s) else None


def build_sensitivity_table(ranking: SensitivityRanking) -> FormattedTable:
    """Build a table of how strongly each swept parameter affects the analyzed metric.

    A Morris effect is shown with its standard error, and a Sobol index with its 95% confidence
    interval.
    """
    if ranking.method == "morris":
        return FormattedTable(
            ("Input", "Change over its range (mu*)", "Standard error", "Interactions (sigma)"),
            [
                (
                    field.path,
                    format_metric(ranking.metric, field.effect),
                    format_metric(ranking.metric, field.effect_standard_error),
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
