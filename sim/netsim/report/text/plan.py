"""The wording of `netsim plan`, for the terminal and the HTML report."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.plan.result import PlanCandidate, PlanData, PlanPoint
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_count,
    format_duration,
    format_number,
    format_percent,
    format_quantity,
    format_rps,
    join_with_conjunction,
)
from netsim.core.grouping import group_by_key
from netsim.core.prices import format_money, format_monthly_cost
from netsim.report.messages import name_resource, render
from netsim.report.presentation.capacity import describe_slowdowns_of_kind
from netsim.report.presentation.phrases import drop_period, format_headroom, join_range, to_sentence
from netsim.report.text.forecast import ForecastText, name_tolerated_failures
from netsim.report.text.layout import format_diff, format_section, format_table, wrap
from netsim.report.text.page import (
    FormattedTable,
    format_command_output,
    format_notes,
    replace_node_names,
)
from netsim.report.text.purchase import PurchaseText

#: A resource with a lower utilization is unlikely to be what makes a point fail.
MIN_BOTTLENECK_UTILIZATION = 0.7
#: Without --verbose, the table of machine types ends this many rows after the answer.
MAX_MORE_EXPENSIVE_CANDIDATES = 3
#: And one row stands for the failed ones that come more than this many rows before it.
MAX_CHEAPER_CANDIDATES = 12


def render_plan_text(
    plan: PlanData, report_path: str | None = None, *, verbose: bool = False
) -> str:
    """Render the result of `netsim plan` for the terminal.

    `verbose` adds a table of every load or node count that was simulated.
    """
    if plan.purchase:
        return PurchaseText(plan, plan.purchase).render(report_path, verbose=verbose)
    if plan.forecast:
        return ForecastText(plan, plan.forecast).render(report_path, verbose=verbose)
    explicit_count = len(plan.thresholds) - plan.implicit_thresholds
    thresholds = (
        f"  {text}" + (" (default)" if index >= explicit_count else "")
        for index, text in enumerate(plan.thresholds)
    )
    facts = [
        (label, f"{value} ({detail})" if detail else value)
        for label, value, detail in list_plan_key_figures(plan)
    ]
    manifest = plan.manifest
    search = (
        f"({format_count(manifest.runs, 'run')} in {format_duration(manifest.wall_s)}, "
        f"seed {manifest.seed}, engine {manifest.engine})"
    )
    points = build_table(plan)
    candidates = build_candidate_table(plan, verbose=verbose)
    return format_command_output(
        describe_header(plan),
        format_section("THRESHOLDS", *thresholds),
        format_section("RESULT", format_table(facts)),
        format_section(
            "CHANGES (the answer needs them)" if plan.changes else "CHANGES",
            *(wrap(each, "  - ") for each in list_plan_changes(plan)),
            format_diff(plan.diff),
        ),
        format_section(f"POINTS {search}", points.format(right=(0, 2))) if verbose else "",
        format_section(f"CANDIDATES {search}", candidates.format(right=(1, 2, 3))),
        format_notes(list_plan_notes(plan)),
        verdict=describe_verdict(plan),
        report_path=report_path,
    )


def list_plan_changes(plan: PlanData) -> list[str]:
    """Return a sentence for each change to the services that the plan includes."""
    return [to_sentence(render(each)) for each in plan.changes]


def list_plan_notes(plan: PlanData) -> Iterator[str]:
    """Yield what slows down the point that limits the plan, and then the plan's caveats."""
    if point := plan.limited_by:
        for same in group_by_key((each.code, each) for each in point.slowdowns).values():
            for sentence in describe_slowdowns_of_kind(same):
                yield replace_node_names(sentence, plan.hostnames | point.hostnames)
    yield from map(render, plan.notes)


def format_load_or_node_count(plan: PlanData, value: float | None) -> str:
    """Format a value of the quantity that a capacity plan varies: req/s, users or nodes."""
    if value is None:
        return MISSING_VALUE_TEXT
    unit = plan.summary.unit
    return format_rps(value) if unit == "/s" else format_count(value, unit.removesuffix("s"))


def describe_header(plan: PlanData) -> str:
    """Return the first line of a plan's output, which names the scenario and the search goal."""
    question = plan.question
    if question.max_load is not None:
        subject = f"max load of workload {question.max_load}"
    elif question.min_nodes is not None:
        subject = f"minimum size of node group {question.min_nodes}"
    elif question.cheapest is not None:
        subject = f"cheapest machines for node group {question.cheapest}"
    else:
        subject = "forecast" if question.growth else "redundancy check"
    return f"{plan.scenario.name}: {subject}{_describe_tolerated_node_failures(plan)}"


def _describe_tolerated_node_failures(plan: PlanData) -> str:
    down = name_tolerated_failures(plan)
    goals = [down, "lossless updates" if plan.question.zero_downtime else ""]
    return f" with {' and '.join(filter(None, goals))}" if any(goals) else ""


def describe_verdict(plan: PlanData) -> tuple[str, str]:
    """Return the verdict of a capacity plan and a sentence that states what the search found.

    The verdict is PASS, FAIL, INCONCLUSIVE or INTERRUPTED. It is DONE for an answer that needs
    less load or more nodes than the scenario has.
    """
    if plan.purchase:
        return PurchaseText(plan, plan.purchase).verdict
    if plan.forecast:
        return ForecastText(plan, plan.forecast).verdict[:2]
    summary = plan.summary
    is_load = plan.question.max_load is not None
    subject = ("Max load" if is_load else "Minimum") + _describe_tolerated_node_failures(plan)
    after_changes = f", after {format_count(len(plan.changes), 'change')}" if plan.changes else ""
    if plan.question.cheapest is not None and plan.status != "inconclusive":
        failures = _describe_tolerated_node_failures(plan)
        if plan.machine is None:
            return "FAIL", f"No machine type in the catalog passes{failures}."
        cost = format_money(plan.monthly_cost, plan.currency)
        answer = f"{plan.count} x {plan.machine} for {cost} per month{after_changes}"
        return "PASS", f"Cheapest{failures}: {answer}."
    if plan.status == "found":
        spare = ((summary.value or 0) - (summary.current or 0)) * (1 if is_load else -1)
        return (
            "PASS" if spare >= 0 and not plan.changes else "DONE",
            f"{subject}: {format_load_or_node_count(plan, summary.value)} "
            f"({_compare_to_current_scenario(plan)}){after_changes}.",
        )
    if plan.status == "pass":
        return "PASS", f"All thresholds are met{_describe_tolerated_node_failures(plan)}."
    if plan.status == "fail":
        return (
            "FAIL",
            "The scenario "
            f"fails{_describe_tested_load_or_nodes(plan, plan.points[0]) or ' as it is'}.",
        )
    if plan.status == "impossible":
        ends = (format_load_or_node_count(plan, plan.points[index].at) for index in (0, -1))
        kind = "load" if is_load else "node count"
        return (
            "FAIL",
            f"No {kind} from {' to '.join(ends)} passes{_describe_tolerated_node_failures(plan)}.",
        )
    word = "INTERRUPTED" if plan.manifest.interrupted else "INCONCLUSIVE"
    bounds = [
        f"{relation} {format_load_or_node_count(plan, bound)}"
        for relation, bound in (("at least", summary.low), ("at most", summary.high))
        if bound is not None
    ]
    if not bounds:
        reason = (
            "--max-time ended before the runs could"
            if plan.manifest.timed_out
            else "The runs could not"
        )
        return word, f"{reason} decide whether the thresholds are met."
    return word, f"{subject}: {' and '.join(bounds)}."


def _compare_to_current_scenario(plan: PlanData) -> str:
    value = plan.summary.value or 0.0
    current = plan.summary.current or 1.0
    if plan.question.max_load is not None:
        is_close = (plan.summary.low or 0) <= current < (plan.summary.high or 0)
        return format_headroom(value / current, is_within_interval=is_close)
    change = round(value - current)
    return f"{abs(change)} {'more' if change > 0 else 'fewer'} than now" if change else "unchanged"


def list_plan_key_figures(plan: PlanData) -> Iterator[tuple[str, str, str]]:
    """Yield a (label, value, detail) row for each key figure of a capacity plan."""
    summary = plan.summary
    is_load = plan.question.max_load is not None
    if summary.current is not None:
        fails = any(each.at == summary.current and each.status == "fail" for each in plan.points)
        can_shrink = not is_load and summary.value is not None and summary.value < summary.current
        yield (
            "Current load" if is_load else "Current size",
            format_load_or_node_count(plan, summary.current),
            "fails" if fails and can_shrink else "",
        )
    if best := next((each for each in plan.candidates if each.status == "pass"), None):
        yield "Cheapest", f"{best.count} x {best.machine}", ""
        yield (
            "Cost",
            f"{format_money(best.monthly_cost, plan.currency)} per month",
            "this node group only",
        )
        yield "Headroom", _format_headroom(best), "estimated"
    elif summary.value is not None:
        detail = _compare_to_current_scenario(plan)
        if summary.high is not None and summary.low != summary.high:
            low = format_load_or_node_count(plan, summary.low)
            high = format_load_or_node_count(plan, summary.high)
            detail = f"{join_range(low, high)}, {detail}"
        yield (
            "Max load" if is_load else "Minimum size",
            format_load_or_node_count(plan, summary.value),
            detail,
        )
    if (point := plan.limited_by) is not None:
        label = "Worst case" if plan.status == "pass" else "Limited by"
        cause, measured = _explain_plan_point_pass_or_fail(plan, point)
        yield label, cause, (measured + _describe_tested_load_or_nodes(plan, point)).strip()
        if point.bottleneck and (point.utilization or 0.0) >= MIN_BOTTLENECK_UTILIZATION:
            resource = _name_bottleneck(plan, point)
            usage = f"{format_percent(point.utilization, 2)} utilized"
            yield "Bottleneck", resource, usage + _describe_tested_load_or_nodes(plan, point)
        if point.errors:
            causes = ", ".join(f"{cause}: {n:,}" for cause, n in sorted(point.errors.items()))
            yield "Errors", format_count(sum(point.errors.values()), "failed request"), causes
    if (price := plan.price) is not None:
        if price.per_million_requests is None:
            detail = f"currently {format_monthly_cost(price.current_per_h, plan.currency)}"
        else:
            detail = f"{format_number(price.per_million_requests)} per million requests at max load"
        label = "Total cost" if plan.counts_traffic else "Node cost"
        yield label, f"{format_monthly_cost(price.per_h, plan.currency)} per month", detail


def build_table(plan: PlanData) -> FormattedTable:
    """Build a table of the loads or node counts that the capacity search simulated."""
    rows: list[tuple[str, ...]] = [
        (
            format_load_or_node_count(plan, point.at),
            point.status.upper(),
            str(point.runs),
            ": ".join(filter(None, _explain_plan_point_pass_or_fail(plan, point)))
            + _describe_nodes_down(plan, point),
        )
        for point in plan.points
    ]
    axis = "Size" if plan.question.max_load is None else "Load"
    return FormattedTable((axis, "Result", "Runs", "Closest to failing"), rows)


def build_candidate_table(plan: PlanData, *, verbose: bool = True) -> FormattedTable:
    """Build a table of machine types and counts, with the reason why each cheaper one fails."""
    rows: list[tuple[str, ...]] = [
        (
            each.machine,
            str(each.count),
            format_money(each.monthly_cost, plan.currency),
            _format_headroom(each),
            f"{each.status.upper()}: "
            + ", ".join(filter(None, _explain_plan_point_pass_or_fail(plan, each)))
            + _describe_nodes_down(plan, each),
        )
        for each in plan.candidates
    ]
    statuses = [each.status for each in plan.candidates]
    if not verbose and "pass" in statuses:
        answer = statuses.index("pass")
        failed = next(index for index, each in enumerate(statuses) if each != "fail")
        start = min(failed, answer - MAX_CHEAPER_CANDIDATES)
        rows = rows[: answer + 1 + MAX_MORE_EXPENSIVE_CANDIDATES]
        if start > 1:
            rows[:start] = [(f"{start} cheaper ones", "", "", "", "FAIL: --verbose lists them")]
    return FormattedTable(("Machine", "Nodes", "Cost/month", "Headroom", "Result"), rows)


def _format_headroom(candidate: PlanCandidate) -> str:
    if candidate.headroom is not None or candidate.max_headroom is None:
        return format_percent(candidate.headroom, 2)
    return f"< {format_percent(round(candidate.max_headroom, 4), 2)}"


def _explain_plan_point_pass_or_fail(plan: PlanData, point: PlanPoint) -> tuple[str, str]:
    """Explain why one simulated load or node count passed or failed.

    Return the text of the threshold that did worst and the value that was measured for it. If
    `point.reason` is set, return that reason and an empty string instead.
    """
    threshold = point.worst_threshold
    if point.reason is not None:
        return replace_node_names(
            drop_period(render(point.reason)), plan.hostnames | point.hostnames
        ), ""
    if threshold is None:
        return MISSING_VALUE_TEXT, ""
    if threshold.implicit and threshold.value is None:
        if threshold.status == "pass" and threshold.kind == "capacity" and point.bottleneck:
            usage = f"{format_percent(point.utilization, 2)} utilized"
            return _name_bottleneck(plan, point), usage
        return render(threshold.implicit), ""
    return threshold.text, f"measured {format_quantity(threshold.value, threshold.unit)}"


def _name_bottleneck(plan: PlanData, point: PlanPoint) -> str:
    label = name_resource(point.bottleneck or "")
    return replace_node_names(label, plan.hostnames | point.hostnames)


def _describe_tested_load_or_nodes(plan: PlanData, point: PlanPoint) -> str:
    position = "" if point.at is None else f" at {format_load_or_node_count(plan, point.at)}"
    return position + _describe_nodes_down(plan, point)


def _describe_nodes_down(plan: PlanData, point: PlanPoint) -> str:
    names = [plan.hostnames.get(name, name) for name in point.nodes_down]
    return f" with {join_with_conjunction(names)} down" if names else ""
