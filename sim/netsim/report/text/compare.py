"""The wording of `netsim compare`, for the terminal, Markdown and the HTML report."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.compare.diff import is_minor_change
from netsim.analysis.compare.result import (
    SIGNIFICANCE_LEVEL,
    ComparisonData,
    InputChange,
    MetricChange,
)
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_quantity,
    format_signed_percent,
    join_with_conjunction,
)
from netsim.core.metrics import list_metrics
from netsim.core.stats.compare import MAX_NEGLIGIBLE_RELATIVE_CHANGE
from netsim.report.messages import render
from netsim.report.presentation.parts import INCOMPLETE, describe_missing_parts
from netsim.report.presentation.phrases import name_group_nodes
from netsim.report.presentation.verdict import format_measured_threshold_value
from netsim.report.text.layout import format_section, format_table, join_sections
from netsim.report.text.markdown import escape_markdown, format_markdown_list, format_markdown_table
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    format_notes,
    replace_node_names,
    shorten_value,
)
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.failure_matrix import LEADER_TARGET
from netsim.results.schema.thresholds import ThresholdResult

# Limits that apply without `verbose`.
MAX_CHANGED_INPUTS_SHOWN = 12
MAX_METRICS_SHOWN = 20
_NOTE_BY_VERDICT = {"better": "better", "unclear": "not significant"}


def render_comparison_text(
    comparison: ComparisonData,
    report_path: str | None = None,
    *,
    verbose: bool = False,
) -> str:
    """Render a comparison for the terminal.

    Args:
        comparison: The comparison.
        report_path: The HTML report, if one was written.
        verbose: Whether to show all inputs and metrics, with confidence intervals.
    """
    inputs = comparison.inputs[: None if verbose else MAX_CHANGED_INPUTS_SHOWN]
    hidden_inputs = len(comparison.inputs) - len(inputs)
    changes = list_changes(comparison, verbose=verbose)
    hidden_metrics = len(comparison.differences) - len(changes)
    return format_command_output(
        describe_header(comparison),
        format_section("THRESHOLDS", build_threshold_table(comparison).format()),
        format_section(
            "CHANGED INPUTS",
            format_table([_format_changed_input_row(change) for change in inputs]) or "  none",
            f"  {hidden_inputs} more (-v lists them)" if hidden_inputs else "",
        ),
        format_notes(map(render, comparison.upgrade), "DOCKER ENGINE CHANGES"),
        format_section(
            "METRICS",
            build_table(comparison, changes, has_intervals=verbose).format(right=(2, 3, 4)),
            f"  {hidden_metrics} more (-v lists them)" if hidden_metrics else "",
        ),
        format_notes(list_new_problems(comparison), "NEW PROBLEMS"),
        format_notes(list_notes(comparison)),
        verdict=describe_verdict(comparison),
        report_path=report_path,
    )


def render_comparison_markdown(comparison: ComparisonData) -> str:
    """Render a comparison for a pull request comment or a CI job summary."""
    word, sentence = describe_verdict(comparison)
    inputs = [
        (change.path, *(shorten_value(x or MISSING_VALUE_TEXT) for x in (change.a, change.b)))
        for change in comparison.inputs[:MAX_CHANGED_INPUTS_SHOWN]
    ]
    notes = [
        *list_new_problems(comparison),
        *map(render, comparison.upgrade),
        *list_notes(comparison),
    ]
    changes = list_changes(comparison)
    hidden = {
        "changed input": len(comparison.inputs) - len(inputs),
        "metric": len(comparison.differences) - len(changes),
    }
    if counts := [format_count(count, f"more {noun}") for noun, count in hidden.items() if count]:
        notes.append(f"comparison.json has {join_with_conjunction(counts)}.")
    thresholds = build_threshold_table(comparison)
    title = " → ".join(dict.fromkeys([comparison.a, comparison.b]))
    blocks = (
        f"## netsim compare: {escape_markdown(title)}",
        f"**{word}** {escape_markdown(sentence)}",
        format_markdown_table(*thresholds) if thresholds.rows else "",
        format_markdown_table(("Input", "Before", "After"), inputs) if inputs else "",
        format_markdown_table(*build_table(comparison, changes)),
        format_markdown_list(notes),
    )
    return join_sections(*blocks) + "\n"


def describe_header(comparison: ComparisonData) -> str:
    """Return the header line of a comparison, which names both scenarios and their run counts."""
    runs_a, runs_b = comparison.runs
    runs = (
        f"{format_count(runs_a, 'run')} each" if runs_a == runs_b else f"{runs_a} and {runs_b} runs"
    )
    return f"{comparison.a} -> {comparison.b} ({runs})"


def build_threshold_table(comparison: ComparisonData) -> FormattedTable:
    """Build a table of the thresholds that the change crosses."""
    rows: list[tuple[str, ...]] = [
        (each.b.text, *(f"{x.status.upper()} {_format_value(x)}" for x in (each.a, each.b)))
        for each in comparison.crossed_thresholds
    ]
    return FormattedTable(("Threshold", "Before", "After"), rows)


def _format_value(check: ThresholdResult) -> str:
    text = format_measured_threshold_value(check.model_copy(update={"status": "pass"}))
    return "" if check.value is None else text


def describe_verdict(comparison: ComparisonData) -> tuple[str, str]:
    """Return the verdict of a comparison, and first the thresholds that only today's meets."""
    word, explanation = _decide(comparison)
    pairs = comparison.crossed_thresholds
    crossed = [x.b.text for x in pairs if is_missed(x.b) and not is_missed(x.a)]
    if not crossed or word == INCOMPLETE:
        return word, explanation
    return word, f"The change crosses {join_with_conjunction(crossed, limit=2)}. {explanation}"


def _decide(comparison: ComparisonData) -> tuple[str, str]:
    """Return the verdict of a comparison and a short explanation of it.

    The verdict is PASS without a regression. With one, it is FAIL for a gate, and otherwise DONE.
    A gate is INCONCLUSIVE if it cannot rule one out, and INCOMPLETE if a result lacks a part.
    """
    if comparison.missing_parts:
        return INCOMPLETE, describe_missing_parts(comparison.missing_parts)
    if comparison.regression:
        worse = comparison.regressions
        names = join_with_conjunction(map(label_metric, worse), limit=2)
        parts = [f"{format_count(len(worse), 'regression')}: {names}."] if worse else []
        if count := len(comparison.new_failures) + len(comparison.new_findings):
            parts.append(f"{format_count(count, 'new problem')}.")
        if comparison.is_gate:
            return "FAIL", " ".join(parts)
        return "DONE", " ".join([*parts, "Pass --fail-on regression to exit with code 99."])
    if comparison.inconclusive:
        return "INCONCLUSIVE" if comparison.is_gate else "DONE", _explain_doubts(comparison)
    if suspects := [change for change in comparison.differences if change.is_possible_regression]:
        names = join_with_conjunction(map(label_metric, suspects), limit=2)
        return "PASS", f"No significant regression, but {names} may be worse. Increase --runs."
    better = sum(change.verdict == "better" for change in comparison.differences)
    improved = f" {format_count(better, 'metric')} improved." if better else ""
    return "PASS", f"No regressions.{improved}"


def _explain_doubts(comparison: ComparisonData) -> str:
    sentences = list(map(render, comparison.undecided))
    undecided = [change for change in comparison.differences if change.is_undecided]
    if undecided:
        changes = (f"{label_metric(x)} ({_format_relative_change(x)})" for x in undecided)
        names = join_with_conjunction(changes, limit=2)
        sentences.append(f"The runs cannot tell a regression from noise in {names}.")
        sentences.append("Use more --runs, or compare two scenario files, which get further runs.")
    return " ".join(sentences)


def list_new_problems(comparison: ComparisonData) -> list[str]:
    """Return a sentence for each problem that is new in the "after" result of a comparison."""
    hostnames = comparison.hostnames[1]
    return [
        *(replace_node_names(render(each), hostnames) for each in comparison.new_failures),
        *(
            f"New finding [{each.code}]: {render(each.full_detail)}"
            for each in comparison.new_findings
        ),
    ]


def list_notes(comparison: ComparisonData) -> list[str]:
    """Return a comparison's caveats, and a sentence for each problem that the change resolved."""
    renamed = [f"{old} to {new}" for old, new in comparison.renamed.items()]
    return [
        *([f"Renamed: {join_with_conjunction(renamed, limit=8)}."] if renamed else []),
        *map(render, comparison.notes),
        *(f"Resolved finding: {render(each.full_detail)}" for each in comparison.resolved_findings),
    ]


def label_metric(change: MetricChange) -> str:
    """Return a metric's name for people, such as `p99 latency of users`."""
    owner, _, name = change.metric.partition(".")
    if change.section == "max_load":
        return "max load"
    if change.section == "calculated":
        service, _, figure = name.rpartition(".")
        labels = {"calculated": "calculated capacity", "cpus": "usable CPUs", "tasks": "tasks"}
        subject = "all nodes" if owner == "nodes" else service
        return f"{labels[figure]} of {subject}" if subject else labels[figure]
    if owner == "failure_matrix":
        case, _, name = name.rpartition(".")
        figure = "error duration" if name == "errors_for" else name.replace("_", " ")
        return f"{figure} {_name_event(change, case)}"
    if owner == "calls" and change.quantity == "errors" and name != "errors":
        caller, _, callee = name.removesuffix(".errors").partition(".")
        return f"error rate of the calls from {caller} to {callee}"
    if owner == "nodes" and change.can_be_regression:
        return f"CPU usage of {name_group_nodes(name.removesuffix('-*.cpu'))}"
    labels = {metric.name: metric.label for metric in list_metrics("workload")}
    labels["completion_rate"] = "completion rate"
    is_workload = owner != "failover" and name in labels
    return f"{labels[name]} of {owner}" if is_workload else change.metric


def _name_event(change: MetricChange, case: str) -> str:
    if change.target is None:
        kind, _, target = case.replace("external.", "outage.").partition(".")
        return f"in an {kind} of {target}" if target else f"in a {kind.replace('_', ' ')}"
    if change.runs is None:
        return f"of {change.target} if its node fails"
    if change.leader:
        return f"if {change.leader} fails as the leader"
    return f"if {'the ' if change.target == LEADER_TARGET else ''}{change.target} fails"


def build_table(
    comparison: ComparisonData, changes: Sequence[MetricChange], *, has_intervals: bool = True
) -> FormattedTable:
    """Build a table of some metrics of two compared results, with the change in each."""
    rows: list[tuple[str, ...]] = []
    for change in changes:
        note = _NOTE_BY_VERDICT.get(change.verdict, "")
        if change.is_possible_regression:
            note = f"too few runs ({change.runs})" if change.runs else "the intervals overlap"
        if change.runs is None and change.section != "max_load":
            note = ", ".join(filter(None, [note, "calculated"]))
        if has_intervals and change.relative.low != change.relative.high:
            note = ", ".join(filter(None, [note, _format_interval(change)]))
        rows.append(
            (
                _get_pass_fail_label_for_change(change),
                replace_node_names(label_metric(change), comparison.hostnames[0]),
                format_quantity(change.a, change.unit),
                format_quantity(change.b, change.unit),
                _format_relative_change(change),
                note,
            )
        )
    return FormattedTable(("", "Metric", "Before", "After", "Change", ""), rows)


def _format_interval(change: MetricChange) -> str:
    """Return the interval of a change, or else the test that has decided against it."""
    is_apart = (change.relative.low or 0) * (change.relative.high or 0) > 0
    if change.p_adjusted is not None and change.relative.low is not None:
        if change.verdict in ("worse", "better") and not is_apart:
            return f"{change.verdict} in every run"
        if change.verdict == "unclear" and is_apart:
            return f"p = {change.p_adjusted:.2f} > {SIGNIFICANCE_LEVEL}"
    low = format_signed_percent(change.relative.low)
    high = format_signed_percent(change.relative.high)
    if change.relative.low is None:
        return f"{high} at best"
    if change.relative.high is None:
        return f"{low} at worst"
    return f"{'range' if change.section == 'max_load' else '95% CI'} {low} to {high}"


def list_changes(comparison: ComparisonData, *, verbose: bool = False) -> list[MetricChange]:
    """Return all regressions and undecided changes, and then the main other changes, or all."""
    undecided = (change for change in comparison.differences if change.is_undecided)
    leading = [*comparison.regressions, *undecided]
    others = [x for x in comparison.differences if x.verdict != "worse" and not x.is_undecided]
    if verbose:
        return leading + others
    main = [x for x in others if x.can_be_regression and not is_minor_change(x)]
    return leading + main[: max(0, MAX_METRICS_SHOWN - len(leading))]


def _format_relative_change(change: MetricChange) -> str:
    is_small = change.effect_size <= MAX_NEGLIGIBLE_RELATIVE_CHANGE
    if change.verdict == "same" and (is_small or change.runs is not None):
        return "none"
    is_from_zero = change.relative.value is None and (change.b or change.a is None)
    return "from 0" if is_from_zero else format_signed_percent(change.relative.value)


def _get_pass_fail_label_for_change(change: MetricChange) -> str:
    if change.is_undecided:
        return "INCONCLUSIVE"
    if change.is_possible_regression:
        return ""
    if change.verdict == "worse":
        return "FAIL"
    return "PASS" if change.can_be_regression else ""


def _format_changed_input_row(change: InputChange) -> tuple[str, str]:
    if change.a is None:
        sign = "+"
    elif change.b is None:
        sign = "-"
    else:
        sign = "~"
    values = (shorten_value(value) for value in (change.a, change.b) if value is not None)
    return f"{sign} {change.path}", " -> ".join(values)
