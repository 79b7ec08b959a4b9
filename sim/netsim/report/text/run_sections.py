"""The sections of a run's text report, which the terminal and Markdown renderers lay out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import pairwise

from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_duration,
    format_percent,
)
from netsim.core.grouping import group_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.report.messages import render
from netsim.report.presentation.causes import describe_failures_without_event
from netsim.report.presentation.events import format_event
from netsim.report.presentation.findings import list_findings, summarize_not_modeled
from netsim.report.presentation.limits import describe_next_limit
from netsim.report.presentation.unknowns import name_assumed
from netsim.report.presentation.verdict import list_shown_thresholds
from netsim.report.presentation.view import (
    AssumptionRow,
    Detail,
    Essential,
    EventsView,
    FailureMatrixRow,
    FailureMatrixView,
    FindingRow,
    RunView,
    SizingView,
)
from netsim.report.text.sections import (
    DiffText,
    ListEntry,
    Rank,
    SectionContentBlock,
    TextSection,
    TextTable,
    UnwrappedCommandText,
    list_table,
)
from netsim.report.text.service_tables import (
    format_recovery_milestone_time,
    list_service_load_table,
    list_service_tables,
    list_session_tables,
    list_unbalanced_services,
    name_service_tables,
)
from netsim.report.text.unknowns import (
    build_ceilings_section,
    build_node_loss_section,
    build_risks_section,
)
from netsim.report.text.workloads import build_workloads_section
from netsim.results.result import ResultData
from netsim.results.schema.summary import Summary
from netsim.results.schema.workloads import WorkloadMetrics

MAX_FAILED_THRESHOLDS_KEPT = 5
#: The first diff for an incident stays on a full screen, up to this length.
MAX_ESSENTIAL_DIFF_LINES = 12
HEADLINE_LATENCY_PERCENTILES = ("p50", "p95", "p99")
RECOVERY_MILESTONE_LABELS = {
    "exit_detected_s": "Exit detected",
    "gossip_removed_s": "Removed from LB",
    "node_down_s": "Node marked Down",
    "leader_elected_s": "Leader elected",
    "replaced_s": "Tasks replaced",
    "recovered_s": "Recovered",
    "node_back_s": "Node Ready again",
    "takeover_s": "VRRP takeover",
    "promoted_s": "Primary promoted",
}


def list_opening_lines(view: RunView) -> list[str]:
    """Return the size of the swarm and, if some inputs are unknown, what the report shows."""
    if view.unknowns is None:
        return [f"{view.header} ({view.runs})"]
    return [f"{view.header}. {view.unknowns.request_path}".strip(), view.unknowns.scope]


def build_sections(result: ResultData, view: RunView, *, verbose: bool) -> list[TextSection]:
    """Build the sections of a run's text report, such as Thresholds, Capacity and Workloads.

    Sections that are empty, or depend on an unknown input, are left out. The header line and the
    verdict are not included.

    Args:
        result: The result of the run, with the user's hostnames.
        view: The formatted text for that result, from `build_run_view`.
        verbose: Whether to include further columns and tables.
    """
    unknowns = set(result.summary.unknowns)
    sections = _list_all_sections(result, view, verbose=verbose)
    # Without all inputs, they are the main result. With them, they follow the recommendations.
    titles = [each.title for each in sections]
    sections.insert(
        0 if view.unknowns else titles.index("Findings"), build_risks_section(view.risks)
    )
    return [
        each
        for each in sections
        if unknowns.isdisjoint(each.requires)
        and any(verbose or not isinstance(block, Detail) for block in each.blocks)
    ]


def _list_all_sections(result: ResultData, view: RunView, *, verbose: bool) -> list[TextSection]:
    workloads = build_workloads_section(result, verbose=verbose)._replace(requires=("load", "cpu"))
    main = result.workload_metrics.get(result.summary.workload or "")
    capacity = _list_capacity_section_content(
        view, None if workloads.blocks else main, result.summary
    )
    services = list_service_load_table(result, verbose=verbose)
    service_tables = list(list_service_tables(result))
    sections = [
        _build_thresholds_section(result, view),
        _build_assumptions_section(view, verbose=verbose),
        TextSection(
            "Capacity",
            _describe_capacity_scope(result, view),
            list(capacity),
            requires=("cpu",),
            is_protected=True,
        ),
        workloads,
        TextSection(
            "Network uncertainty",
            "",
            list(view.network_range_notes),
            Rank.SUPPORTING,
            requires=("cpu",),
        ),
        TextSection(
            "Sessions",
            "per run",
            list(list_session_tables(result)),
            Rank.SUPPORTING,
            requires=("load",),
        ),
        TextSection("Services", "", services, Rank.BACKGROUND, requires=("load", "cpu")),
        TextSection(
            "Requests by task",
            "in all runs",
            list_unbalanced_services(result),
            Rank.BACKGROUND,
            requires=("nodes", "load"),
        ),
        TextSection(
            name_service_tables(service_tables),
            "mean per run",
            service_tables,
            Rank.SUPPORTING,
            requires=("load",),
        ),
    ]
    if view.unknowns:
        sections.append(build_node_loss_section(view.unknowns))
    if view.events:
        sections.append(_build_events_section(view.events))
    if verbose or not result.workload_metrics:
        milestones = _list_recovery_milestones(result)
        sections.append(TextSection("Recovery timeline", "time after the event", list(milestones)))
    has_note = result.summary.failure_matrix_note and result.summary.load_rps
    if view.matrix.rows or (has_note and "nodes" not in result.summary.unknowns):
        sections.append(_build_matrix_section(view.matrix, verbose=verbose))
    sections.append(_build_availability_section(view, verbose=verbose))
    if view.sizing and (view.sizing.saving or (verbose and view.sizing.commands)):
        sections.append(_build_sizing_section(view.sizing, verbose=verbose))
    if view.costs:
        costs = list_table((), view.costs, min_rows=len(view.costs))
        sections.append(TextSection("Cost", "per month", [*costs, view.cost_note], Rank.SUPPORTING))
    if view.unknowns and result.summary.load_rps:
        rank = Rank.SUPPORTING if view.matrix.rows else Rank.MAIN
        sections.append(build_ceilings_section(view.unknowns, rank))
    # On a full screen, what fails and its recommendation matter more than what was assumed.
    has_failures = any(row.impact.failed.value for row in view.matrix.rows)
    rank = Rank.SUPPORTING if view.unknowns or view.risks or has_failures else Rank.SECONDARY
    sections.append(
        TextSection("Defaults", "assumed, and they may matter", [*view.default_notes], rank)
    )
    if view.recommendations or not result.interrupted:
        sections.append(_build_recommendations_section(view, verbose=verbose))
    details = list(_list_run_details(result, verbose=verbose))
    not_modeled = _list_not_modeled(result, verbose=verbose)
    return [
        *sections,
        _build_findings_section(view, verbose=verbose),
        TextSection(
            "Not modeled", "", [] if view.unknowns and not verbose else not_modeled, Rank.SUPPORTING
        ),
        TextSection("Simulation", "", details, Rank.SUPPORTING, requires=("load",)),
    ]


def _build_sizing_section(sizing: SizingView, *, verbose: bool) -> TextSection:
    if not verbose:
        return TextSection("Spare nodes", "", [sizing.saving], Rank.SUPPORTING)
    commands = [*map(UnwrappedCommandText, sizing.commands)]
    rows = [(x.group, f"{x.nodes:,}", x.needed, x.cpu, x.reason) for x in sizing.rows]
    table = TextTable(
        ("Group", "Nodes", "Needed", "CPU then", "With one node fewer"), rows, (1, 2, 3)
    )
    blocks: list[SectionContentBlock] = [
        *filter(None, [sizing.saving]),
        table,
        ListEntry("", sizing.note, commands),
    ]
    return TextSection("Spare nodes", sizing.scope, blocks)


def _build_recommendations_section(view: RunView, *, verbose: bool) -> TextSection:
    blocks = list(_list_recommendations(view, verbose=verbose))
    scope = "simulated" if view.is_all_advice_simulated else ""
    # If inputs are unknown, the risks at the top of the report already say this.
    if not view.data_loss_hint or view.unknowns:
        # A first entry that solves nothing, or too little, is followed by one that does.
        is_open = view.first_answer != "recommendation"
        is_open |= any(each.is_first_step for each in view.recommendations[:1])
        return TextSection(
            "Recommendations", scope, blocks, min_paragraphs=1 + is_open, is_protected=True
        )
    return TextSection(
        "Recommendations",
        scope,
        [view.data_loss_hint, *blocks],
        min_paragraphs=2,
        is_protected=True,
    )


def _build_findings_section(view: RunView, *, verbose: bool) -> TextSection:
    """Return the findings that are not listed as risks. The most harmful are cut last."""
    risks = {row.problem for row in view.risks}
    rows = [x for x in view.findings if x.problem not in risks and (verbose or not view.unknowns)]
    rows = [x for x in rows if verbose or not x.has_recommendation]
    lasting = (x for x in rows if x.is_prominent and x.harm.rank <= HarmLevel.LASTING_OUTAGE.rank)
    harmful = len({row.code for row in lasting})
    is_main = harmful or any(row.severity == "error" for row in rows)
    blocks = list(_list_findings(rows, verbose=verbose))
    rank = Rank.SECONDARY if is_main else Rank.SUPPORTING
    return TextSection("Findings", "netsim explain CODE says more", blocks, rank, harmful)


def _build_thresholds_section(result: ResultData, view: RunView) -> TextSection:
    """List the failed thresholds first, and then those that are closest to their limits."""
    # The first risk says why such a stack fails.
    checks = zip(list_shown_thresholds(result), view.thresholds, strict=True)
    pairs = (pair for pair in checks if not (pair[0].kind == "stack" and view.unknowns))
    rows = [row for _, row in sorted(pairs, key=lambda pair: pair[0].severity, reverse=True)]
    failed = sum(check.status == "fail" for check in result.thresholds)
    table = list_table((), rows, min_rows=min(failed, MAX_FAILED_THRESHOLDS_KEPT))
    scope = view.threshold_scope
    if assumed := name_assumed(result.summary):
        scope = f"{scope}; with {assumed}"
    # Otherwise the capacity explains the errors.
    is_unexplained = "cpu" in result.summary.unknowns and table and failed
    if errors := is_unexplained and describe_failures_without_event(result):
        table.append(Essential(errors))
    if reason := table and result.manifest.long_runs_reason:
        table.append(Essential(f"The runs kept their full length, because {render(reason)}."))
    # The last line says that default thresholds pass, which leaves their room to the risks.
    is_routine = all(each.implicit and each.status == "pass" for each in result.thresholds)
    rank = Rank.BACKGROUND if is_routine and view.risks and not view.unknowns else Rank.MAIN
    return TextSection("Thresholds", scope, table, rank)


def _build_assumptions_section(view: RunView, *, verbose: bool) -> TextSection:
    # A minor value that has no name but its key is a detail.
    shown = [
        row for row in view.assumptions if verbose or row.is_prominent or "=VALUE" not in row.flag
    ]
    shown.sort(key=lambda row: not row.is_prominent)
    rows = [
        (row.input, _format_assumed_value(row, verbose=verbose), row.effect, row.flag)
        for row in shown
    ]
    header = ("Input", "Assumed", "Possible max load", "Set it with")
    table = TextTable(header, rows, max_rows=sum(row.is_prominent for row in shown))
    if not any(row.effect for row in shown):  # Without a search, any of them may matter.
        titles, *cells = [(name, value, flag) for name, value, _, flag in (header, *rows)]
        table = TextTable(titles, cells)
    tables = [table] if rows else []
    notes = list(filter(None, [*view.assumption_notes, view.next_step]))
    blocks: list[SectionContentBlock] = [*tables, *notes]
    # Without a figure that depends on them, they are only details.
    has_figures = view.unknowns is None or (view.max_load and not view.unknowns.ceilings)
    return TextSection(
        "Assumptions", "values that you did not specify", blocks if has_figures or verbose else []
    )


def _describe_capacity_scope(result: ResultData, view: RunView) -> str:
    if result.failovers and result.summary.capacity:
        return "all nodes up"
    return "estimate" if view.assumptions else ""


def _format_assumed_value(row: AssumptionRow, *, verbose: bool) -> str:
    return f"{row.assumed} (could be {row.plausible})" if verbose and row.plausible else row.assumed


def _list_capacity_section_content(
    view: RunView, workload: WorkloadMetrics | None, summary: Summary
) -> Iterator[SectionContentBlock]:
    figures = [view.current_load, view.max_load]
    # The latency of a peak that overloads the swarm only reflects how long it was held.
    is_unbounded = (
        summary.peak_latency_s and summary.capacity and (summary.capacity.utilization or 0) > 1
    )
    if view.current_load and workload and not is_unbounded:
        times_s = summary.peak_latency_s or {p: x.value for p, x in workload.latency_s.items()}
        latencies = (
            f"{p} {format_duration(times_s[p])}"
            for p in HEADLINE_LATENCY_PERCENTILES
            if times_s[p] is not None
        )
        figures[0] = view.current_load._replace(detail="   ".join(latencies))
    if not view.max_load:
        figures += view.service_limits
    width = max((len(each.value) for each in figures if each), default=0)
    rows = [(each.label, f"{each.value:{width}}   {each.detail}") for each in figures if each]
    if view.bottleneck:
        rows.append((view.bottleneck.label, ", ".join(filter(None, view.bottleneck[1:]))))
    required = len(rows)
    if limit := describe_next_limit(summary.capacity):
        rows.append(("Next limit", limit))
    if view.max_load:
        rows += [(each.label, f"{each.value}, {each.detail}") for each in view.service_limits]
    yield from list_table((), rows, min_rows=required)
    notes = [*view.capacity_notes, *view.slowdowns]
    yield from sorted(notes, key=lambda note: not isinstance(note, Essential))


def _build_events_section(events: EventsView) -> TextSection:
    rows = [(row.event, row.errors_for, row.failed_requests, row.result) for row in events.rows]
    blocks = list_table(("Event", "Error duration", "Failed requests", "Result"), rows, (1, 2))
    if all(row.failed_requests == MISSING_VALUE_TEXT for row in events.rows):  # There is no load.
        blocks = list_table(("Event", "Result"), [row[:2] for row in events.rows])
    if events.final_state:
        blocks.append(Essential(events.final_state))
    causes = [row.cause for row in events.rows if row.cause]
    blocks += [*map(Essential, causes[:1]), *causes[1:]]
    return TextSection("Events in the scenario", events.scope, [*blocks, *events.notes])


#: The screen always has this many rows of the matrix, each with its cause.
WORST_ROWS = 3


def _build_matrix_section(matrix: FailureMatrixView, *, verbose: bool) -> TextSection:
    rows = matrix.rows if verbose else drop_repeats(matrix.rows)
    table = _build_matrix_table(rows, has_counts=matrix.has_counts, verbose=verbose)
    blocks: list[SectionContentBlock] = [table] if rows else []
    effects = [row.other_effects for row in rows if row.other_effects]
    if verbose:
        blocks += dict.fromkeys(row.cause for row in rows if row.cause)
    blocks += dict.fromkeys([*matrix.notes, *effects])
    if verbose:
        alike = [(row.label, row.equivalent) for row in rows if row.equivalent]
        blocks += list_table(("Event", "Also stands for"), alike)
        by_workload = [(row.label, row.by_workload) for row in rows if row.by_workload]
        blocks += list_table(("Event", "Failed in 30 min, by workload"), by_workload)
        blocks += _list_reproductions(rows)
    else:
        # The command of a drain names every node, and is left to the details.
        shown = (row for row in rows[:WORST_ROWS] if row.impact.kind != "drain")
        calculated = [row for row in shown if row.impact.method == "screened"]
        blocks += _list_reproductions(calculated[:1])
    return TextSection("Failure matrix", matrix.scope, blocks, is_protected=bool(rows))


def drop_repeats(rows: Sequence[FailureMatrixRow]) -> list[FailureMatrixRow]:
    """Keep one row for the loss of a zone, unless a run ends differently without the leader."""
    zones = group_by_key((row.impact.target, row) for row in rows if row.impact.kind == "zone")
    repeats = set()
    for first, *others in zones.values():
        for row in others:
            is_alike = row.impact.result == first.impact.result or row.impact.method == "screened"
            if is_alike and not row.is_addressed:
                repeats.add(id(row))
    return [row for row in rows if id(row) not in repeats]


def _build_matrix_table(
    rows: Sequence[FailureMatrixRow], *, has_counts: bool, verbose: bool
) -> TextTable:
    parts = slice(None if verbose else 1)  # The confidence intervals are details.
    lines = [("Event", "Error duration", "Failed in 30 min", "Result")]
    lines += (
        (x.label, " ".join(x.errors_for[parts]), " ".join(x.failed_requests[parts]), x.result)
        for x in rows
    )
    header, *cells = lines if has_counts else [(*line[:2], line[3]) for line in lines]
    if verbose:
        return TextTable(header, cells)
    causes = [row.short_cause for row in rows[:WORST_ROWS]]
    notes = ["(as above)" if x and x == above else x for above, x in pairwise(["", *causes])]
    kept = [index for index, row in enumerate(rows) if row.is_addressed]
    return TextTable(header, cells, range(1, len(header) - 1), WORST_ROWS, notes=notes, kept=kept)


def _list_reproductions(rows: Sequence[FailureMatrixRow]) -> Iterator[ListEntry]:
    for row in rows:
        if row.reproduction:
            title = f'To reproduce "{row.label}" ({row.reproduction.expected}):'
            if row.impact.method != "simulated":
                title = f'To simulate "{row.label}":'
            yield ListEntry("", title, [UnwrappedCommandText(row.reproduction.command)])


def _build_availability_section(view: RunView, *, verbose: bool) -> TextSection:
    rows = [
        (x.workload, x.value, x.downtime, x.rows[0].label if x.rows else "-")
        for x in view.availability
        if verbose or x.is_known
    ]
    blocks = list_table(("Workload", "Availability", "Downtime per month", "Largest part"), rows)
    if verbose:
        for each in view.availability:
            header = (
                f"Event ({each.workload})",
                "Frequency",
                "Downtime per month",
                f"Share of {each.budget}",
            )
            blocks += list_table(header, [(*x[:3], format_percent(x.share, 2)) for x in each.rows])
    blocks += view.availability_notes
    rank = Rank.SECONDARY if rows else Rank.SUPPORTING
    return TextSection(
        "Availability", "from your failure rates, one failure at a time", blocks, rank
    )


def _list_recovery_milestones(result: ResultData) -> Iterator[SectionContentBlock]:
    rows = []
    for event in result.failovers:
        name = format_event(event, in_sentence=False)
        times = (
            (label, getattr(event, field)) for field, label in RECOVERY_MILESTONE_LABELS.items()
        )
        reached = [(label, time) for label, time in times if time and time.value is not None]
        for label, time in sorted(reached, key=lambda milestone: milestone[1].value):
            rows.append((name, label, format_recovery_milestone_time(time)))
            name = ""
    yield from list_table(("Event", "Milestone", "Mean (range)"), rows)


def _list_recommendations(view: RunView, *, verbose: bool) -> Iterator[SectionContentBlock]:
    # If the worst problem has no recommendation, the reason comes before those for lesser ones.
    notes = list(view.recommendation_notes)
    if view.data_loss_hint:  # That is the answer to the worst problem.
        notes = [*map(Detail, notes)]
    elif view.first_answer == "note":
        yield Essential(notes.pop(0))
    for number, each in enumerate(view.recommendations, 1):
        details: list[str | UnwrappedCommandText | DiffText] = []
        if each.note:
            details.append(Detail(each.note))
        effects = []
        for effect in each.effects:
            suffix = " (worse)" if effect.is_trade_off else ""
            effects.append(f"{effect.label}: {effect.before} -> {effect.after}{suffix}")
        if verbose:
            details += effects
        elif effects:
            details.append("; ".join(effects))
        if each.caveat:
            details.append(each.caveat)
        details += each.steps
        if each.diff and (verbose or not each.steps):
            is_short = each.diff.count("\n") <= MAX_ESSENTIAL_DIFF_LINES
            is_essential = number == 1 and each.is_for_incident and is_short
            details.append(DiffText(each.diff, each.flags, each.settings_in_diff, is_essential))
        if verbose or each.is_manual or each.steps or not each.diff:
            details.append(UnwrappedCommandText(each.flags))
        yield ListEntry(f"{number}.", each.title, details)
    yield from notes
    if verbose:
        yield from view.untried_changes


def _list_findings(
    findings: Sequence[FindingRow], *, verbose: bool
) -> Iterator[SectionContentBlock]:
    """Yield the problems and warnings to print for a run.

    Without `verbose`, only the most important kinds are included, with one finding of each.
    """
    first_by_code = {row.code: row for row in reversed(findings) if row.is_prominent}
    shown = [row for row in findings if verbose or first_by_code.get(row.code) is row]
    for row in shown:
        details = [row.problem]
        if row.fix:
            details.append(Detail(f"Fix: {row.fix}"))
        title = f"{row.severity}[{row.code}]"
        if row.location:
            title += f" {row.location}"
        similar = sum(each.code == row.code for each in findings) - 1
        if similar and not verbose:
            title += f" (+{similar} similar)"
        yield ListEntry("", title, details)
    if 0 < len(shown) < len(findings):
        yield f"Use -v to see {len(findings) - len(shown)} more."


def _list_not_modeled(result: ResultData, *, verbose: bool) -> list[SectionContentBlock]:
    if verbose:
        return list(_list_findings(list_findings(result.summary.not_modeled), verbose=True))
    summary = summarize_not_modeled(result.summary.not_modeled)
    return [f"The figures do not include: {summary}. Use -v for details."] if summary else []


def _list_run_details(result: ResultData, *, verbose: bool) -> Iterator[SectionContentBlock]:
    manifest = result.manifest
    if (precision := manifest.precision) is not None:
        target = format_percent(precision.target)
        achieved = format_percent(precision.achieved, 2)
        worst = f"The least precise metric is {precision.metric}, at ±{achieved}."
        yield {
            "precision": f"The target precision of ±{target} was reached. {worst}",
            "max_runs": f"The maximum number of runs did not reach ±{target}. {worst}",
            "max_time": f"The time limit ended the runs before they reached ±{target}. {worst}",
            "no_data": f"The precision of ±{target} cannot be checked: a run measured nothing.",
            "decided": Detail(
                f"This large scenario got fewer or shorter runs. {worst} "
                "Pass --runs to simulate the scenario in full."
            ),
        }[precision.stopped_by]
    if verbose:
        yield (
            f"Seed {manifest.seed}, {manifest.engine} engine, "
            f"{format_count(manifest.events, 'event')} in {format_duration(manifest.wall_s)}, "
            f"{format_count(result.summary.trials, 'additional trial')}."
        )
