"""Report text for recommendations: what to change, its simulated effect and how to apply it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from netsim.core.criteria import MIN_NOTICEABLE_SLOWDOWN
from netsim.core.formatting import (
    format_count,
    format_duration,
    format_number,
    format_percent,
    format_quantity,
    join_with_conjunction,
)
from netsim.core.messages import message
from netsim.core.portability import quote_arguments, quote_set_options
from netsim.core.prices import format_monthly_cost
from netsim.report.messages import render
from netsim.report.presentation.capacity import choose_max_load_significant_digits
from netsim.report.presentation.case_names import format_failure_condition
from netsim.report.presentation.events import format_recovery_outcome, refer_to_event
from netsim.report.presentation.failure_matrix import describe_outcome
from netsim.report.presentation.findings import list_findings
from netsim.report.presentation.incident import describe_weaker_changes
from netsim.report.presentation.parts import PART_BY_STEP, describe_missing_parts
from netsim.report.presentation.phrases import format_max_load, round_to_two_digits, to_sentence
from netsim.report.presentation.real_settings import list_real_settings
from netsim.report.presentation.view import (
    AnswerKind,
    Detail,
    RecommendationEffect,
    RecommendationView,
)
from netsim.results.figures.capacity import is_load_within_max_load_range
from netsim.results.figures.failures import find_shown_row, is_lower_bound
from netsim.results.figures.workloads import MAX_NEGLIGIBLE_ERROR_RATE
from netsim.results.impact.outcome import is_missed
from netsim.results.problems import list_simulated_problems
from netsim.results.result import ResultData
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Performance, Recommendation, UntestedChange
from netsim.results.schema.thresholds import ThresholdResult

# A figure that gets worse by less than this factor is probably noise, not a trade-off.
MIN_WORSENING_FACTOR_FOR_TRADE_OFF = 1.05
#: The notes that even a full screen shows.
_CAVEAT_CODES = (
    "change.next_problem",
    "change.not_enough",
    "change.false_node_failures",
    "change.false_failovers",
    "change.hides_client_address",
)
# The effects on jobs and sessions: the section of `Performance`, its field, a caption and a format.
_JOB_AND_SESSION_EFFECT_FORMATS: tuple[tuple[str, str, str, Callable[[float], str]], ...] = (
    ("jobs", "lost", "Background jobs lost", format_number),
    ("jobs", "longest_redelivery_s", "Job redelivery time", format_duration),
    ("sessions", "still_disconnected", "Sessions that stay disconnected", format_number),
    ("sessions", "mean_disconnected_s", "Mean time disconnected", format_duration),
    ("sessions", "peak_reconnects_per_s", "Peak reconnects per second", format_number),
)


def describe_data_loss_hint(result: ResultData) -> str:
    """Return what to do first if a failure loses data, or "". No simulated change prevents that."""
    problems = result.summary.problems
    stores = [each.subjects[0] for each in problems if each.cause == "data_lost"]
    overlapping = [each.subjects[0] for each in problems if each.cause == "two_copies"]
    steps = []
    if overlapping:
        names = join_with_conjunction(overlapping, limit=3)
        steps.append(
            f"let {names} stop before it starts again (stop-first, and a stop within 60 s)"
        )
    if stores:
        names = join_with_conjunction(stores, limit=3)
        ways = "use a named volume on a pinned node, shared storage or replication"
        steps.append(f"keep the data of {names}: {ways}")
    return f"First, {', and '.join(steps)}." if steps else ""


def find_first_answer(result: ResultData) -> AnswerKind:
    """Return what the search has found for the first problem that it has looked at."""
    for problem in list_simulated_problems(result.summary):
        if problem.cures:
            break
        if problem.reason or problem.untested_cure:
            return "note"
    return "recommendation"


def is_all_advice_simulated(result: ResultData) -> bool:
    """Return whether there are recommendations, and no cure beside them that had no run."""
    problems = list_simulated_problems(result.summary)
    has_untested = any(each.untested_cure and not each.reason for each in problems)
    has_other_advice = has_untested or describe_data_loss_hint(result)
    return bool(result.summary.recommendations) and not has_other_advice


def list_recommendation_notes(result: ResultData) -> list[str]:
    """Say why the verdict or the worst failure has no recommendation, or that none is needed."""
    texts = _explain_open_problems(result)
    texts += describe_weaker_changes(result)
    if _has_unsolved_goal(result):
        texts.append("To search for a patch that passes, run `netsim fix` with the same goals.")
    texts += _describe_skipped_steps(result)
    summary = result.summary
    if summary.missing_parts:  # A search that has ended early shows nothing.
        texts.append(describe_missing_parts(summary.missing_parts))
    is_unfinished = result.interrupted or summary.skipped_steps
    if texts or summary.recommendations or not summary.capacity or is_unfinished:
        return texts
    if summary.is_load_assumed or summary.fails_by_guess:
        return []
    if summary.load_status != "ok" and summary.result != "pass":
        return [render(message("no_change.none_helped", tried=()))]
    if summary.load_status == "ok" and summary.result == "pass":
        return _describe_sufficient_capacity(result)
    return []


def _explain_open_problems(result: ResultData) -> list[str]:
    texts = []
    problems = list_simulated_problems(result.summary)
    first_by_reason = {each.reason: each for each in reversed(problems)}
    cures = []
    for each in problems:
        if each.untested_cure and not each.reason and each.untested_cure not in cures:
            cures.append(each.untested_cure)
            reason = _describe_untested_cure(each.untested_cure)
        elif each.reason and first_by_reason[each.reason] is each:
            reason = render(each.reason)
        else:
            continue
        if (index := each.failure_matrix_index) is not None:
            condition = format_failure_condition(find_shown_row(result, index))
            reason = f"{to_sentence(condition).removesuffix('.')}: {reason}"
        elif each.failover_index is not None:
            event = refer_to_event(result, result.failovers[each.failover_index])
            reason = f"For {event}: {reason}"
        elif each.source == "thresholds" and result.summary.recommendations:
            reason = f"For the failed thresholds: {reason}"
        texts.append(reason)
    return texts


def _describe_untested_cure(cure: UntestedChange) -> str:
    options = quote_arguments(*(x for item in cure.set.items() for x in ("--set", "=".join(item))))
    return f"{to_sentence(render(cure.title))} This was not simulated; `{options}` tests it."


def _describe_sufficient_capacity(result: ResultData) -> list[str]:
    """Say that the load passes. Without certain headroom, add the limits that are nearly full."""
    if not is_load_within_max_load_range(result):
        return ["Capacity is sufficient for the current load."]
    limits = list_findings(each for each in result.findings if each.kind.group == "limit")
    hidden = [row for row in limits if row.severity == "warning" and not row.is_prominent]
    return [
        "The current load passes, but slightly more may not.",
        *(f"{row.problem} {row.fix}".strip() for row in hidden[:1]),
    ]


def _has_unsolved_goal(result: ResultData) -> bool:
    """Return whether a threshold on crashes or updates fails, and no recommendation is for it."""
    failed = {check.kind for check in result.thresholds if check.status == "fail"}
    has_row_recommendation = any(
        each.goal == "failure_matrix" for each in result.summary.recommendations
    )
    return "redundancy" in failed or ("failure_matrix" in failed and not has_row_recommendation)


def _describe_skipped_steps(result: ResultData) -> list[str]:
    """Return one note on the steps that were left out. With a budget, the last line has those."""
    names = [PART_BY_STEP[step] for step in result.summary.skipped_steps]
    if not names:
        return []
    if result.manifest.timed_out:
        return [f"Left out because of --max-time: {join_with_conjunction(names)}."]
    if result.manifest.budget_s:
        return []
    note = f"To save time, netsim did not look for {join_with_conjunction(names, 'or')}."
    command = result.manifest.command
    if not (command and command.effort == "full"):
        note += " For that, use --effort full."
    is_about_lesser_rows = result.summary.skipped_steps == ("failure_fix",)
    return [Detail(note) if is_about_lesser_rows else note]


def describe_recommendation(
    result: ResultData, recommendation: Recommendation
) -> RecommendationView:
    """Describe a recommended change and its simulated effects, for display in a report."""
    texts = (render(x) for x in recommendation.notes if x.code not in _CAVEAT_CODES)
    notes = list(dict.fromkeys(texts))  # Those of two services can read the same.
    before_jobs = recommendation.before.jobs
    after_jobs = recommendation.after.jobs
    if before_jobs and not before_jobs.redelivered and after_jobs and after_jobs.redelivered:
        delay = format_duration(after_jobs.longest_redelivery_s)
        notes.append(f"Unfinished jobs are redelivered within {delay}.")
    if recommendation.duration_s is not None:
        duration = format_duration(recommendation.duration_s)
        notes.append(f"These figures come from longer runs of {duration}.")
    if recommendation.period_s is not None:
        period = format_duration(round(recommendation.period_s))
        notes.append(f"Both counts cover the first {period}.")
    if recommendation.runs is not None:
        notes.append(f"This change was tested in only {format_count(recommendation.runs, 'run')}.")
    if recommendation.manual_steps and recommendation.edits_stack:
        steps = join_with_conjunction([render(step) for step in recommendation.manual_steps])
        notes.append(f"Not in the diff: {steps}.")
    effects = [
        each
        for each in _iter_recommendation_effects(result, recommendation)
        if each.before != each.after
    ]
    effects.sort(key=lambda each: each.is_trade_off)  # What it improves comes first.
    if condition := _format_condition(result, recommendation):
        for index in [i for i, each in enumerate(effects) if condition in each.label][1:]:
            effect = effects[index]
            effects[index] = effect._replace(label=effect.label.replace(condition, ""))
    title = to_sentence(render(recommendation.title))
    command = result.manifest.command
    settings = tuple(x for x in _list_settings(recommendation) if x not in title)
    return RecommendationView(
        title,
        " ".join(notes),
        effects,
        quote_set_options(recommendation.set),
        _format_command(result, recommendation.set),
        recommendation.diff,
        bool(recommendation.manual_steps),
        () if recommendation.edits_stack else tuple(map(_name_stack_file, settings)),
        _describe_caveat(recommendation),
        recommendation.is_first_step,
        settings if recommendation.edits_stack else (),
        recommendation.set,
        bool(command and command.events),
    )


def _list_settings(recommendation: Recommendation) -> list[str]:
    """Return what to set in the real system. A known proxy gets only its own lines."""
    lines = recommendation.proxy_settings
    proxies = tuple(f"services.{each.params['proxy']}.calls" for each in lines)
    others = {key: x for key, x in recommendation.set.items() if not key.startswith(proxies)}
    return [*map(render, lines), *list_real_settings(others)]


def _name_stack_file(setting: str) -> str:
    """Keep readers from copying a key that only Docker takes into their scenario."""
    return f"{setting} (in a stack file)" if ": deploy." in setting else setting


def _describe_caveat(recommendation: Recommendation) -> str:
    """Return a sentence on what a change risks or leaves wrong, or ""."""
    after = recommendation.after
    sentences = [render(x) for x in recommendation.notes if x.code in _CAVEAT_CODES]
    if recommendation.before.outcome != "not_recovered" or after.outcome != "not_recovered":
        return " ".join(sentences)
    if after.sessions and after.sessions.still_disconnected:
        return " ".join([*sentences, "Even with this change, sessions stay disconnected."])
    return " ".join([*sentences, "Even with this change, the swarm does not recover."])


def _format_command(result: ResultData, overrides: Mapping[str, str]) -> str:
    """Return the command that repeats a result with a change, or only the change's options."""
    command = result.manifest.command
    if command is None or not command.file:
        return quote_set_options(overrides)
    return command.model_copy(update={"set": {**command.set, **overrides}}).format_for_shell()


def list_untried_changes(result: ResultData) -> list[str]:
    """Say why each change that has a veto was not simulated."""
    texts = (
        f"Not tried: {render(each.title)}, because {render(each.reason)}."
        for problem in result.summary.problems
        for each in problem.untried_changes
    )
    return list(dict.fromkeys(texts))


def _format_condition(result: ResultData, recommendation: Recommendation) -> str:
    """Return when a change helps, such as ` if worker-1 crashes`, or "" if it always does."""
    if recommendation.goal == "final_state":
        return " once the events are over"
    if recommendation.failover_index is not None:
        return f" after {refer_to_event(result, result.failovers[recommendation.failover_index])}"
    index = recommendation.failure_matrix_index
    return (
        ""
        if index is None
        else f" {format_failure_condition(result.summary.failure_matrix[index])}"
    )


def _is_clearly_higher(value: float | None, reference: float | None) -> bool:
    return (
        value is not None
        and reference is not None
        and value > MIN_WORSENING_FACTOR_FOR_TRADE_OFF * reference
    )


def _iter_threshold_effects(
    before: Performance, after: Performance, condition: str
) -> Iterator[RecommendationEffect]:
    for old, new in zip(before.thresholds, after.thresholds, strict=False):
        values = [format_quantity(each.value, each.unit) for each in (old, new)]
        is_worse = not is_missed(old) or (is_missed(new) and _is_further_from_limit(new, old))
        yield RecommendationEffect(old.metric + condition, values[0], values[1], is_worse)


def _is_further_from_limit(check: ThresholdResult, other: ThresholdResult) -> bool:
    if check.value is None or other.value is None:
        return False
    return _is_clearly_higher(abs(check.value - check.limit), abs(other.value - other.limit))


def _format_failed_requests(row: FailureImpact | None, count: float) -> str:
    return f"{round_to_two_digits(count) if row else count:,.0f}"


def _iter_recommendation_effects(
    result: ResultData, recommendation: Recommendation
) -> Iterator[RecommendationEffect]:
    before = recommendation.before
    after = recommendation.after
    if before.rps is not None and after.rps is not None:
        digits = choose_max_load_significant_digits(result.summary)
        max_loads = [format_max_load(rps, digits) for rps in (before.rps, after.rps)]
        if after.rps.value and after.rps.high is None:  # It is from single runs.
            max_loads[1] = f"about {format_max_load(after.rps, 2)}"
        is_lower = _is_clearly_higher(before.rps.value, after.rps.value)
        yield RecommendationEffect("Max load", max_loads[0], max_loads[1], is_lower)
    condition = _format_condition(result, recommendation)
    yield from _iter_threshold_effects(before, after, condition * (before.failed_requests is None))
    shown = {each.kind for each in before.thresholds}
    has_errors = max(before.error_rate or 0, after.error_rate or 0) >= MAX_NEGLIGIBLE_ERROR_RATE
    if before.failed_requests is None and has_errors and "errors" not in shown:
        yield RecommendationEffect(
            "Error rate",
            format_percent(before.error_rate),
            format_percent(after.error_rate),
            _is_clearly_higher(after.error_rate, before.error_rate),
        )
    index = recommendation.failure_matrix_index
    row = None if index is None else result.summary.failure_matrix[index]
    if condition and before.outcome != after.outcome:
        old, new = (
            format_recovery_outcome(each.outcome, each.recovered_s) for each in (before, after)
        )
        is_cut_short = row and row.result == Outcome.UNFINISHED
        if row and (is_cut_short or row.outcome == before.outcome != "recovered"):
            old = describe_outcome(row)[0]
        yield RecommendationEffect(f"Result{condition}", old, new)
    # A run that ended before the overload failed requests has counted only the first moments.
    is_counted = row is None or row.is_ongoing or row.result != Outcome.OVERLOADED
    needs_count = is_counted or before.outcome == after.outcome
    if needs_count and before.failed_requests is not None and after.failed_requests is not None:
        extent = " (its first batches)" if recommendation.is_partial else ""
        # The figure of such a row is extrapolated to half an hour.
        period = " in the simulated time" if row and is_lower_bound(row) else ""
        extent += " (approximate)" if recommendation.is_approximate else ""
        yield RecommendationEffect(
            f"Failed requests{period}{condition}{extent}",
            _format_failed_requests(row, before.failed_requests),
            _format_failed_requests(row, after.failed_requests),
            _is_clearly_higher(after.failed_requests, before.failed_requests),
        )
    for section, field, caption, format_value in _JOB_AND_SESSION_EFFECT_FORMATS:
        old_value, new_value = (
            getattr(getattr(each, section), field, 0.0) for each in (before, after)
        )
        is_worse = _is_clearly_higher(new_value, old_value)
        is_bound = field == "lost" and before.jobs is not None and before.jobs.is_assumed
        old, new = (
            "up to " * (is_bound and value > 0) + format_value(value)
            for value in (old_value, new_value)
        )
        if field != "longest_redelivery_s" or (before.jobs and before.jobs.redelivered):
            yield RecommendationEffect(caption + condition, old, new, is_worse)
    has_latency = "latency" not in shown and "cpu" not in result.summary.unknowns
    if before.p99_s and after.p99_s and has_latency:
        is_slower = after.p99_s >= MIN_NOTICEABLE_SLOWDOWN * before.p99_s
        if is_slower or recommendation.goal in ("thresholds", "capacity"):
            yield RecommendationEffect(
                "p99 latency",
                format_duration(before.p99_s),
                format_duration(after.p99_s),
                _is_clearly_higher(after.p99_s, before.p99_s),
            )
    if result.price and recommendation.price_per_h is not None:
        new = format_monthly_cost(recommendation.price_per_h, result.price.currency)
        yield RecommendationEffect("Cost per month", format_monthly_cost(*result.price), new)
