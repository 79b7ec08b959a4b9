"""Report text for the results of the thresholds and for the overall verdict of a run."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator
from fnmatch import fnmatchcase

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.formatting import (
    format_count,
    format_percent,
    format_quantity,
    format_signed_percent,
    join_with_conjunction,
)
from netsim.core.harm_levels import HarmLevel
from netsim.report.messages import render
from netsim.report.presentation.case_names import format_odds
from netsim.report.presentation.events import (
    describe_job_and_session_effects,
    name_all_events,
    refer_to_event,
)
from netsim.report.presentation.failure_matrix import describe_worst_case
from netsim.report.presentation.findings import list_risks
from netsim.report.presentation.parts import INCOMPLETE, describe_missing_parts
from netsim.report.presentation.phrases import format_seconds, join_range, to_sentence
from netsim.report.presentation.unknowns import name_assumed
from netsim.report.presentation.view import Tone, Verdict
from netsim.results.figures.workloads import measure_request_rates
from netsim.results.result import ResultData
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.findings import FINDING_FAILING_CALL, FINDING_WILL_NOT_DEPLOY

_RUNS_BY_QUANTILE = {0.5: "half of the runs", 0.95: "95% of runs", 1.0: "all runs"}
_REJECTED = "Docker would reject this stack file."
_ALL_NODES_UP = "all nodes up"
# Threshold metrics that limit failed requests.
_ERROR_METRIC_SUFFIXES = (".errors", ".failed", ".outage")
_MEANING_BY_FAILOVER_METRIC = {
    "exit_detected": "the exit is detected",
    "rerouted": "all traffic is rerouted",
    "node_down": "the node is marked Down",
    "leader_elected": "a new leader is elected",
    "replaced": "the new tasks are running",
    "recovery_time": "the swarm has fully recovered",
    "node_back": "the node is Ready again",
    "takeover": "another node takes over the VRRP address",
    "promoted": "a replica set has a new primary",
}


MAX_CONDITIONS_NAMED = 3


def _describe_time_across_runs(metric: str, time: str, quantile: float) -> str:
    """Return a clause such as `the node is marked Down within 15 s in 95% of runs`."""
    meaning = _MEANING_BY_FAILOVER_METRIC.get([*metric.split("."), ""][1])
    clause = f"{meaning} within {time}" if meaning else f"the error duration is at most {time}"
    return f"{clause} in {_RUNS_BY_QUANTILE[quantile]}"


def find_absolute_threshold_for_metric(result: ResultData, metric: str) -> ThresholdResult | None:
    """Return the first threshold that sets a fixed limit on a metric like `users.latency.p99`.

    Thresholds that are relative to a baseline are ignored. Return None if no threshold matches.
    """
    matching = (each for each in result.thresholds if fnmatchcase(metric, each.metric))
    return next((each for each in matching if not (each.relative or each.implicit)), None)


def format_threshold(threshold: ThresholdResult) -> str:
    """Return the text of a threshold as the user wrote it.

    For a threshold that netsim applies by default, return its condition followed by "(default)".
    """
    return f"{render(threshold.implicit)} (default)" if threshold.implicit else threshold.text


def format_measured_threshold_value(threshold: ThresholdResult) -> str:
    """Return what was measured for a threshold, such as `325 ms (95% CI 305 to 345 ms)`."""
    reason = render(threshold.reason) if threshold.reason else ""
    if threshold.value is None:
        if reason and threshold.worst_match and threshold.is_at("workload"):
            return f"{threshold.worst_match}: {reason}"
        return reason or ("yes" if threshold.status == "pass" else "not measured")
    value, low, high = (
        format_signed_percent(number)
        if threshold.relative
        else format_quantity(number, threshold.unit)
        for number in (threshold.value, threshold.low, threshold.high)
    )
    interval = "CI" if threshold.run_quantile else "95% CI"
    code = threshold.reason.code if threshold.reason else ""
    is_far = code == "threshold_reason.far_beyond"  # Its interval is not what has decided it.
    has_interval = threshold.low is not None and threshold.high is not None and not is_far
    details = [
        threshold.worst_match,
        f"in {format_odds(threshold.chance)} deployments" if threshold.chance else None,
        f"{'range' if threshold.needs_matrix else interval} {join_range(low, high)}"
        if has_interval and low != high
        else None,
    ]
    if code == "threshold_reason.ongoing_outage":
        value = f"at least {value}"
    elif threshold.run_quantile:
        value = _describe_time_across_runs(threshold.metric, value, threshold.run_quantile)
    text = f"{value} ({'; '.join(filter(None, details))})" if any(details) else value
    is_bound = code == "threshold_reason.few_requests"
    if threshold.status != "inconclusive" and not (is_bound or is_far):
        return text
    if threshold.more_runs:
        runs = format_count(threshold.more_runs, "more run")
        return f"{text}; about {runs} would decide it (--runs)"
    return f"{text}; {reason}" if reason else text


def explain_differing_throughput_figures(result: ResultData, name: str) -> str:
    """Return a note that explains why a report shows two different throughputs for a workload.

    The workload table counts successful requests by their start time, but a throughput threshold
    counts them by their end time. Return an empty string if the workload `name` has no such
    threshold, or if the two rates agree within 1%.
    """
    workload = result.workload_metrics[name]
    succeeded_per_s = measure_request_rates(result, workload).succeeded
    is_shown = any(fnmatchcase(f"{name}.throughput", each.metric) for each in result.thresholds)
    throughput_per_s = workload.throughput_per_s.value or 0.0
    if not is_shown or math.isclose(throughput_per_s, succeeded_per_s, rel_tol=0.01):
        return ""
    return (
        '"Succeeded" counts requests that started during the measurement; '
        f"{name}.throughput counts those that finished during it."
    )


def list_shown_thresholds(result: ResultData) -> list[ThresholdResult]:
    """Return the thresholds that a report lists.

    With assumed CPU times, a default check on backlogs or resources that passes shows nothing.
    """
    if "cpu" not in result.summary.unknowns:
        return result.thresholds
    return [
        x for x in result.thresholds if x.status != "pass" or x.kind == "errors" or not x.implicit
    ]


def describe_threshold_scope(result: ResultData) -> str:
    """Describe the conditions under which a run's thresholds were checked.

    Examples are `all nodes up` and `including the crash of worker-3`.
    """
    scope = f"including {name_all_events(result)}" if result.failovers else _ALL_NODES_UP
    if not result.failovers and result.inputs.get("faults"):
        scope = "after the scenario's faults"
    has_matrix = any(each.needs_matrix for each in result.thresholds)
    return f"{scope}, and the failure matrix" if has_matrix else scope


def list_failed_without_events(result: ResultData) -> list[ThresholdResult]:
    """Return the thresholds that have failed although no fault, update or baseline is involved."""
    failed = (x for x in result.thresholds if x.status == "fail" and not result.failovers)
    return [each for each in failed if not (each.needs_matrix or each.relative)]


def describe_verdict(result: ResultData) -> Verdict:
    """Return the overall verdict of a run, such as PASS or FAIL, with a short explanation.

    The verdict agrees with the command's exit code. The explanation includes the most important
    warning, if there is one.
    """
    if result.interrupted:
        runs = format_count(result.manifest.runs, "complete run")
        return Verdict("INTERRUPTED", f"The figures are based on {runs}.", "warning")
    if result.summary.missing_parts:
        return _describe_incomplete(result)
    if "thresholds" in result.summary.skipped_steps and result.status != "fail":
        limit = "--max-time" if result.manifest.timed_out else "The limit on a verdict's work"
        return Verdict("INCONCLUSIVE", f"{limit} ended the checks of the thresholds.", "warning")
    verdict = _describe_thresholds(result)
    if result.selected_events and result.summary.failure_matrix:
        verdict = verdict._replace(sentence=f"{verdict.sentence} No other event was simulated.")
    unmodeled = describe_unmodeled_options(result)
    if not unmodeled or verdict.word != "PASS":  # It would read as the reason for any other.
        return verdict
    tone = "warning" if verdict.tone == "good" else verdict.tone
    return Verdict(verdict.word, f"{verdict.sentence} {unmodeled}", tone, unmodeled)


def describe_unmodeled_options(result: ResultData) -> str:
    """Return a sentence such as `Not modeled: --max-requests of web.`, or "" if all is modeled."""
    options = result.summary.unmodeled_options
    if not options:
        return ""
    more = f", and {format_count(len(options) - 1, 'other option')}" if options[1:] else ""
    why = "" if options[0].is_reached else " (no request reaches it)"
    return f"Not modeled: {options[0].name} of {options[0].service}{why}{more}."


def _describe_incomplete(result: ResultData) -> Verdict:
    """Return the verdict after an internal error, with what the finished parts still show."""
    parts = result.summary.missing_parts
    missing = describe_missing_parts(parts)
    if result.status != "fail" and any(part.affects_verdict for part in parts):
        return Verdict(INCOMPLETE, f"{missing} Without that, nothing can pass.", "warning")
    rest = _describe_thresholds(result)
    text = f"{missing} The rest gives {rest.word}: {rest.sentence}"
    return Verdict(INCOMPLETE, text, "bad" if result.status == "fail" else "warning")


def _describe_thresholds(result: ResultData) -> Verdict:
    """Return the verdict, with the guesses on which it depends."""
    stack_checks = {each.text for each in result.thresholds if each.kind == "stack"}
    if "deploys" in stack_checks:
        return Verdict("FAIL", f"{_count_risks(result)} {_REJECTED}", "bad")
    if stack_checks:
        failing = [x for x in result.findings if x.stops_service and x.verdict_effect == "fails"]
        names = dict.fromkeys(name for each in failing for name in each.subjects)
        listed = join_with_conjunction(list(names), limit=3)
        return Verdict("FAIL", f"{_count_risks(result)} {listed} cannot serve requests.", "bad")
    if result.status == "estimate":
        return _describe_risks(result)
    verdict = _describe_checks(result)
    for check in _list_deciding_thresholds(result):
        if check.kind == "input" and check.reason:  # No assumption or count matters then.
            return verdict._replace(sentence=render(check.reason))
    if assumed := name_assumed(result.summary):
        return verdict._replace(
            sentence=f"Given {assumed}, {verdict.sentence[:1].lower()}{verdict.sentence[1:]}"
        )
    return verdict


def _count_risks(result: ResultData) -> str:
    count = len(list_risks(result))
    return f"{format_count(count, 'risk')}." if count else "No known risk in the file."


def _describe_risks(result: ResultData) -> Verdict:
    """Return the last line if there is no load by which to judge."""
    worst = min(
        (each.harm for each in list_risks(result)), key=lambda x: x.rank, default=HarmLevel.NONE
    )
    tone: Tone = "warning" if worst.rank <= HarmLevel.LASTING_OUTAGE.rank else "neutral"
    sentence = f"{_count_risks(result)} No verdict without a load."
    if any(finding.code == FINDING_WILL_NOT_DEPLOY for finding in result.findings):
        sentence += f" {_REJECTED}"
    if any(row.is_ongoing and not row.is_by_service for row in result.summary.failure_matrix):
        return Verdict("ESTIMATE", f"{sentence} {describe_worst_case(result)}", "warning")
    return Verdict("ESTIMATE", sentence, tone)


def _describe_checks(result: ResultData) -> Verdict:
    shown = list_shown_thresholds(result)
    counts = Counter(threshold.status for threshold in shown)
    total = format_count(len(shown), "threshold")
    problem = next(_iter_run_problem_sentences(result), None)
    warning = problem or describe_worst_case(result)
    if list_failed_without_events(result) and not problem:  # The worst case is not the reason.
        warning = None
    deciding = _name_deciding_threshold(result)
    if result.status == "fail":
        sentence = f"{counts['fail']} of {total} failed{deciding}."
        return Verdict("FAIL", f"{sentence} {warning}" if warning else sentence, "bad")
    is_alarming = problem or any(
        row.is_ongoing or row.lost_data for row in result.summary.failure_matrix
    )
    suffix = f" {'Warning: ' if is_alarming else ''}{warning}" if warning else ""
    if result.status == "inconclusive":
        sentence = f"{counts['inconclusive']} of {total} undecided{deciding}.{suffix}"
        return Verdict("INCONCLUSIVE", sentence, "warning")
    if result.thresholds:
        scope = describe_threshold_scope(result)
        condition = f" with {scope}" if scope == _ALL_NODES_UP else ""
        if guesses := [render(each) for each in result.summary.conditions]:
            condition += f", if {join_with_conjunction(guesses, limit=MAX_CONDITIONS_NAMED)}"
        sentence = f"{counts['pass']} of {total} met{condition}.{suffix}"
        return Verdict("PASS", sentence, "warning" if is_alarming else "good")
    sentence = f"No thresholds are set, so nothing was checked.{suffix}"
    return Verdict("PASS", sentence, "warning" if is_alarming else "neutral")


def _list_deciding_thresholds(result: ResultData) -> list[ThresholdResult]:
    """Return the thresholds that keep a run from passing: the user's first, and the worst first."""
    deciding = [each for each in result.thresholds if each.status == result.status != "pass"]
    return sorted(deciding, key=lambda check: (not check.implicit, check.severity), reverse=True)


def _name_deciding_threshold(result: ResultData) -> str:
    """Return the end of the verdict's first sentence, such as `: users.errors < 1% (was 3%)`."""
    deciding = _list_deciding_thresholds(result)
    if not deciding:
        return ""
    worst = deciding[0]
    lead = ", such as" if deciding[1:] else ":"
    if worst.value is None and worst.implicit:
        condition = render(worst.implicit).replace('"', "")
        return f'{lead} "{condition}"'
    if worst.value is None or worst.relative:
        return f"{lead} {worst.text}"
    value = format_quantity(worst.value, worst.unit)
    if worst.kind == "failure_matrix" and worst.worst_match:
        limit, _, _ = worst.text.partition(" except ")
        return f"{lead} {limit} ({value} for {worst.worst_match})"
    return f"{lead} {worst.text} (was {value})"


def _iter_load_problems(result: ResultData) -> Iterator[str]:
    """Yield what the search for the max load adds. It states no more than the thresholds show."""
    summary = result.summary
    load = "assumed load" if summary.is_load_assumed else "current load"
    has_failed = any(x.status == "fail" and not x.needs_matrix for x in result.thresholds)
    if summary.fails_by_guess:
        yield "It fails with the values that netsim has guessed, and passes with others."
    elif summary.load_status == "overloaded":
        may_suffice = summary.capacity and (summary.capacity.factor.high or 0) > 1
        is_certain = has_failed or not (may_suffice or result.status == "inconclusive")
        excess = "is above the max load" if is_certain else "may be too high"
        backlogs = _describe_growing_queues(result)
        yield " ".join([f"The {load} {excess}.", *backlogs[:1]])
    if summary.load_status != "failing":
        return
    if summary.capacity and summary.capacity.factor.value == 0:
        yield "Even the lowest load does not pass."
    elif not has_failed:
        yield f"Some runs at the {load} miss a threshold."


def _iter_run_problem_sentences(result: ResultData) -> Iterator[str]:
    """Yield a sentence for each thing that went wrong in the runs, the most serious first."""
    if any(finding.code == FINDING_WILL_NOT_DEPLOY for finding in result.findings):
        yield _REJECTED
    if any(each.kind == "upstreams" for each in result.thresholds):
        yield "The figures leave out the services behind a proxy."
    for event in result.failovers:
        if event.ends_within_s:
            name = refer_to_event(result, event)
            yield f"After {name}, requests fail for up to {format_seconds(event.ends_within_s)}."
        elif event.outcome == "not_recovered":
            yield f"The swarm did not recover from {refer_to_event(result, event)}."
    if errors := _describe_high_error_rate(result):
        yield errors
    yield from _describe_failing_calls(result)
    yield from _iter_load_problems(result)
    for event in result.failovers:
        if event.outcome == "degraded" and event.rolled_back:
            yield to_sentence(f"{refer_to_event(result, event)} was rolled back")
        elif event.outcome == "degraded":
            name = refer_to_event(result, event)
            effects = describe_job_and_session_effects(event)
            yield f"After {name}, {effects or 'the swarm did not return to normal'}."
    yield from _describe_growing_queues(result)


def _describe_high_error_rate(result: ResultData) -> str:
    """Return a sentence on the workload with the most errors, or "" if they need no mention."""
    rates = {name: each.error_rate.value or 0.0 for name, each in result.workload_metrics.items()}
    worst = max(rates, key=rates.__getitem__, default="")
    if rates.get(worst, 0.0) < MAX_ERROR_RATE:
        return ""
    deciding = _list_deciding_thresholds(result)
    if deciding and (deciding[0].kind, deciding[0].unit) == ("errors", "share"):
        return ""  # The verdict already gives the rate.
    metrics = [threshold.metric for threshold in result.thresholds if not threshold.implicit]
    is_checked = any(metric.endswith(_ERROR_METRIC_SUFFIXES) for metric in metrics)
    has_passed = result.status == "pass"
    if is_checked and has_passed and result.failovers:
        return ""  # A threshold that allows for the errors of a planned fault needs no warning.
    of_workload = f' of workload "{worst}"' if len(rates) > 1 else ""
    failed = f"{format_percent(rates[worst])} of requests{of_workload} failed"
    if result.failovers:
        failed = f"Over the whole run, including {name_all_events(result)}, {failed}"
    if has_passed and result.thresholds and not is_checked:
        return f"{failed}, but no threshold limits that."
    return f"{failed}."


def _describe_failing_calls(result: ResultData) -> Iterator[str]:
    """Yield a sentence on the calls that usually fail, unless errors decide the verdict."""
    if any(each.kind == "errors" for each in _list_deciding_thresholds(result)):
        return
    for finding in result.findings:
        if finding.code == FINDING_FAILING_CALL:
            sentence = render(finding.detail)
            if finding.repeats:
                sentence += f" So do most of {format_count(len(finding.repeats), 'other call')}."
            yield sentence


def _describe_growing_queues(result: ResultData) -> list[str]:
    """Return a sentence for each queue whose jobs pile up, which no figure of a workload shows."""
    return [
        to_sentence(render(each.reason))
        for each in result.thresholds
        if each.kind == "backlog" and each.is_at("queue") and each.status == "fail" and each.reason
    ]
