"""The wording of `netsim fix`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from netsim.analysis.fix.result import (
    FixChange,
    FixData,
    GoalFigures,
    GoalName,
    GoalResult,
    ManualStep,
)
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_number,
    format_quantity,
    format_rps,
    join_with_conjunction,
)
from netsim.core.grouping import group_by_key
from netsim.core.portability import quote_set_options
from netsim.core.prices import format_monthly_cost
from netsim.report.messages import render
from netsim.report.presentation.case_names import format_failure_condition
from netsim.report.presentation.failure_matrix import describe_outcome
from netsim.report.presentation.findings import list_findings
from netsim.report.presentation.guesses import describe_fact, format_confirmation, state_fact
from netsim.report.presentation.matrix_figures import format_failures
from netsim.report.presentation.phrases import drop_period, to_sentence
from netsim.report.text.layout import format_diff, format_section, format_table, wrap
from netsim.report.text.page import format_command_output, format_notes, replace_node_names
from netsim.results.figures.failures import list_distinct_rows
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.findings import REJECTION_CODES

MAX_MATRIX_ROWS_SHOWN = 6
_DETAIL_INDENT = " " * 7
_MET_BY_MANUAL_STEPS = "The manual steps below meet this goal."
_MET_WITH_GUESSES = (
    "The manual steps below remove these failures. After those steps, run netsim fix again to "
    "check every alternative of the guesses."
)


def render_fix_text(
    fix: FixData, next_step: str = "", report_path: str | None = None, *, verbose: bool = False
) -> str:
    """Render the result of `netsim fix` for the terminal.

    `next_step` is a sentence on how to apply the patch. `verbose` lists all remaining failures.
    """
    word, verdict = describe_verdict(fix)
    return format_command_output(
        describe_header(fix),
        *list_sections(fix, verbose=verbose),
        verdict=(word, f"{verdict} {next_step}".strip()),
        report_path=report_path,
    )


def describe_header(fix: FixData) -> str:
    """Return the scenario's name, the number of changes and the load."""
    load = f" at {format_rps(fix.load_rps)}" if fix.load_rps else ""
    return f"{fix.scenario.name}: {format_count(len(fix.changes), 'change')}{load}"


def list_sections(fix: FixData, *, verbose: bool) -> list[str]:
    """Return the sections of the terminal and the page. Each is empty, or starts with its title."""
    # The figure of an optional goal only shows what the patch has gained.
    goals = [goal for goal in fix.goals if goal.is_required or goal.before.is_measured]
    rows = [row for goal in goals for row in _list_goal_rows(goal)]
    old_price, new_price = (format_monthly_cost(each, fix.currency) for each in fix.price_per_h)
    if old_price != new_price:
        rows.append(("", "Cost per month", old_price, new_price))
    risks = list_findings(each.finding for each in fix.problems if each.finding)
    title = "VERIFIED" if fix.status == "pass" else "GOALS"
    sections = (
        format_section(
            f"{title} (the patched files with new seeds)" if fix.changes else "GOALS",
            format_table([("", "Goal", "Before", "After"), *rows], right=(2, 3)) if rows else "",
        ),
        format_section("NOT SOLVED", *_list_unsolved(fix)),
        format_section(
            "MANUAL STEPS (simulated on top of the patch; once done, put the values in your files)",
            *_list_steps(fix.manual_steps),
        ),
        format_section(
            "ASSUMPTIONS (a goal passes only if it holds with each alternative)",
            *(wrap(describe_fact(each), "  - ") for each in fix.guesses),
        ),
        _format_remaining_failures(fix, verbose=verbose),
        format_section(
            "REMAINING RISKS (worst first; netsim check gives their fixes)",
            *dict.fromkeys(wrap(f"{each.headline}.", "  - ") for each in risks),
        ),
        format_notes(_list_notes(fix)),
        _format_thresholds(fix),
    )
    changes = format_section("CHANGES", *_list_steps(fix.changes), format_diff(fix.diff))
    return [changes, *(replace_node_names(each, fix.hostnames) for each in sections)]


def _format_thresholds(fix: FixData) -> str:
    if not fix.thresholds:
        return ""
    return format_section(
        "CHECK IT IN CI (give netsim run the same options, or add this to your scenario)",
        "  thresholds:",
        *(f"    - {text}" for text in fix.thresholds),
    )


def _list_steps(steps: Sequence[FixChange]) -> Iterator[str]:
    mentioned = set[str]()
    # One manual step can serve several goals.
    for number, uses in enumerate(group_by_key((repr(x.set), x) for x in steps).values(), 1):
        step = uses[0]
        yield wrap(to_sentence(render(step.title)), f"  {number}. ")
        notes = [render(note) for note in step.notes]
        if isinstance(step, ManualStep) and any(key.endswith(".healthcheck") for key in step.set):
            notes.append("Add it to your file, with a test command that works in this image.")
        if not mentioned.issuperset(step.assumptions):
            mentioned.update(step.assumptions)
            assumed = join_with_conjunction(step.assumptions, limit=3)
            notes.append(f"This depends on assumed inputs: {assumed}.")
        if notes:
            yield wrap(" ".join(notes), _DETAIL_INDENT)
        for use in (each for each in uses if isinstance(each, ManualStep)):
            effect = f"{_format_figure(use.before)} -> {_format_figure(use.after)}"
            yield wrap(f"{_describe_goal(use.goal)}: {effect}", _DETAIL_INDENT)
        if isinstance(step, ManualStep) and not step.add:  # A whole service would fill the screen.
            yield _DETAIL_INDENT + quote_set_options(step.set)


def _describe_goal(goal: GoalName) -> str:
    if goal.kind == "n_plus":
        return f"Thresholds with any {format_count(int(goal.target), 'node')} down"
    if goal.kind in ("zone", "spine"):
        return f"Thresholds with a {goal.kind} down"
    if goal.kind == "restarts":
        return f"Restart policy of {goal.target} never gives up"
    if goal.kind == "network":
        return f"A network from {goal.target} to each service that it names"
    if goal.kind == "one_copy":
        return f"No second copy of {goal.target} during an update"
    if goal.kind == "update":
        return f"Failed requests per update{f' of {goal.target}' if goal.target else ''}"
    return f"Failed requests if {goal.target} crashes" if goal.kind == "node" else "Thresholds"


def _list_goal_rows(goal: GoalResult) -> Iterator[tuple[str, str, str, str]]:
    if goal.kind != "thresholds" or not goal.after.checks:
        status = goal.after.status.upper() if goal.is_required else ""
        yield status, _describe_goal(goal), _format_figure(goal.before), _format_figure(goal.after)
        return
    before = {each.text: each for each in goal.before.checks}
    has_own = any(not each.implicit for each in goal.after.checks)
    for check in goal.after.checks:
        old = before.get(check.text)
        is_missed = check.status != "pass" or (old and old.status == "fail")
        if not check.implicit or is_missed or (check.unit and not has_own):
            text = render(check.implicit) if check.implicit and check.value is None else check.text
            yield check.status.upper(), text, _format_check(old), _format_check(check)


def _format_check(check: ThresholdResult | None) -> str:
    if check is None:
        return MISSING_VALUE_TEXT
    return check.status if check.value is None else format_quantity(check.value, check.unit)


def _format_figure(figures: GoalFigures) -> str:
    if not figures.is_measured:
        return "not measured"
    if figures.failed_requests == 0 and figures.status == "fail":
        return "incomplete"  # An update that is stuck or rolled back fails no request.
    if figures.failed_requests is not None:
        return format_number(figures.failed_requests) if figures.has_recovered else "no recovery"
    return {"pass": "met", "fail": "not met", "inconclusive": "undecided"}[figures.status]


def _list_unsolved(fix: FixData) -> Iterator[str]:
    for goal in fix.goals:
        after = goal.after
        if not goal.is_required or after.status == "pass":
            continue
        missed = (each.text for each in after.checks if each.status == after.status)
        reason = render(after.reason) if after.reason else next(missed, "")
        down = f" ({join_with_conjunction(after.nodes_down)})" if after.nodes_down else ""
        state = "undecided: " if after.status == "inconclusive" else ""
        yield wrap(f"{_describe_goal(goal)}{down}: {state}{reason.removesuffix('.')}.", "  - ")
        yield from _list_deciding_facts(fix, goal)
        names = {"update": [goal.target], "n_plus": after.services}.get(goal.kind, ())
        accept = " ".join(f"--accept {name}" for name in names if name)
        hints = [render(goal.remedy)] if goal.remedy else []
        if _is_met_by_manual_steps(fix, goal):
            hints.append(_MET_WITH_GUESSES if fix.guesses else _MET_BY_MANUAL_STEPS)
        if accept and after.status == "fail":
            hints.append(f"To accept the risk: `{accept}`")
        if hints:
            yield wrap(" ".join(hints), "    ")


def _is_met_by_manual_steps(fix: FixData, goal: GoalName) -> bool:
    name = GoalName(kind=goal.kind, target=goal.target)
    return any(step.goal == name and step.after.status == "pass" for step in fix.manual_steps)


def _list_deciding_facts(fix: FixData, goal: GoalResult) -> Iterator[str]:
    def state(values: Mapping[int, str]) -> str:
        return join_with_conjunction([state_fact(fix.guesses[i], x) for i, x in values.items()])

    for indexes, deciding in group_by_key((tuple(x.values), x) for x in goal.deciding).items():
        effects = (f"If {state(x.values)}: {_format_figure(x.after)}." for x in deciding)
        guessed = {index: fix.guesses[index].values[0].value for index in indexes}
        needed = deciding[0].values if goal.after.status == "fail" else guessed
        yield wrap(f"{' '.join(effects)} To confirm that {state(needed)}:", "    ")
        for index, value in needed.items():
            yield _DETAIL_INDENT + format_confirmation(fix.guesses[index], value)


def _format_remaining_failures(fix: FixData, *, verbose: bool) -> str:
    # The goals have their own count for an update, from more runs.
    counted = {(x.kind, x.target) for x in fix.goals if x.after.failed_requests is not None}
    harmful = [
        row
        for row in list_distinct_rows(fix.failure_matrix)
        if row.is_tested and not row.is_unaffected
        if row.has_lasting_damage or (row.kind, row.target) not in counted
    ]
    shown = harmful if verbose else harmful[:MAX_MATRIX_ROWS_SHOWN]
    rows = [
        (
            drop_period(to_sentence(format_failure_condition(row))),
            format_failures(row, {}).value,
            describe_outcome(row)[0],
        )
        for row in shown
    ]
    hidden = len(harmful) - len(shown)
    more = f"  Use -v to see {hidden} more." if hidden else ""
    table = (
        format_table([("Event", "Failed requests", "Result"), *rows], right=(1,)) if rows else ""
    )
    return format_section("REMAINING FAILURES (failure matrix of the patched files)", table, more)


def _list_notes(fix: FixData) -> Iterator[str]:
    if fix.accepted:
        yield f"Outages of {join_with_conjunction(fix.accepted)} are accepted, and are not a goal."
    required = (goal for goal in fix.goals if goal.is_required)
    if any(goal.after.is_measured and not goal.before.is_measured for goal in required):
        yield (
            "Crashes and updates were not measured before the patch, because the original files "
            "fail at this load even without them."
        )
    yield from map(render, fix.notes)


def describe_verdict(fix: FixData) -> tuple[str, str]:
    """Return the status, and how many goals are met."""
    if fix.manifest.interrupted:
        return "INTERRUPTED", "The changes so far were not verified."
    if fix.manifest.timed_out:
        return "INCONCLUSIVE", "--max-time ended the search before the changes were verified."
    required = [each for each in fix.goals if each.is_required]
    met = sum(each.after.status == "pass" for each in required)
    how = "with the patch" if fix.changes else "without any change"
    is_rejected = any(each.cause in REJECTION_CODES for each in fix.problems)
    if is_rejected and fix.status == "fail":
        return "FAIL", "Docker rejects these files, even with the patch: netsim check says why."
    return fix.status.upper(), f"{met} of {format_count(len(required), 'goal')} met {how}."
