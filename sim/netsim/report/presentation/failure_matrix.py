"""Report text for the failure matrix."""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence

from netsim.core.cause import Cause, CauseCode
from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.core.formatting import (
    format_count,
    format_percent,
    join_with_conjunction,
)
from netsim.report.messages import name_resource, render
from netsim.report.presentation.case_names import (
    MAX_NODES_NAMED,
    format_failure_case_name,
    format_failure_condition,
    label_class,
    name_target,
)
from netsim.report.presentation.causes import describe_causes, keep_first_sentence, name_main_cause
from netsim.report.presentation.events import (
    LATE_JOBS_TEXT,
    WORK_NOUNS,
    describe_job_and_session_effects,
    has_late_jobs,
)
from netsim.report.presentation.matrix_figures import (
    count_failures,
    format_error_duration,
    format_failures,
    format_failures_by_place,
    format_lasting_share,
    name_work,
    qualify_figure,
)
from netsim.report.presentation.phases import add_longest_phase, list_longest_phases
from netsim.report.presentation.phrases import format_seconds, round_to_two_digits, to_sentence
from netsim.report.presentation.placement import describe_placement_after_drains
from netsim.report.presentation.unknowns import name_assumed
from netsim.report.presentation.view import (
    Detail,
    FailureMatrixRow,
    FailureMatrixView,
    ImpactFigure,
    Reproduction,
    Tone,
)
from netsim.results.figures.failures import (
    is_lower_bound,
    list_addressed_indexes,
    list_distinct_rows,
    list_senders_on_lost_nodes,
    list_services_that_await_activation,
    list_unsimulated_defects,
)
from netsim.results.impact.outcome import is_missed
from netsim.results.result import ResultData
from netsim.results.schema.causes import PlaceHarm
from netsim.results.schema.failure_matrix import (
    LEADER_TARGET,
    STANDARD_FAULT_S,
    FailureImpact,
    are_losses_similar,
)
from netsim.results.schema.outcome import Outcome
from netsim.scenario.safety import is_assumed_service

MAX_NODE_LABEL_LENGTH = 30
#: A longer label leaves no room for the result in 100 columns.
MAX_ROW_LABEL_LENGTH = 49
MAX_SKIPPED_CASES_NAMED = 4
#: After a longer cause, the phases would make a sentence that is hard to read.
MAX_WORDS_BEFORE_PHASES = 16
#: A second cause with this share of the failures takes the place of the phases.
MIN_SECOND_CAUSE_SHARE = 1 / 3
# A row that stands for this many further nodes is labeled by their number.
MIN_NODES_COUNTED = 5
MAX_EQUIVALENT_NODES_NAMED = 12
_TEXT_AND_TONE_BY_OUTCOME: dict[Outcome, tuple[str, Tone]] = {
    Outcome.DATA_LOST: ("loses data", "bad"),
    Outcome.NO_RECOVERY: ("no recovery", "bad"),
    Outcome.STUCK: ("update gets stuck", "bad"),
    Outcome.OVERLOADED: ("stays overloaded", "bad"),
    Outcome.LOSES_JOBS: ("loses background jobs", "warning"),
    Outcome.LOSES_CALLS: ("loses asynchronous calls", "warning"),
    Outcome.ROLLED_BACK: ("is rolled back", "warning"),
    Outcome.NO_QUORUM: ("keeps serving without quorum", "warning"),
    Outcome.MISSES_THRESHOLDS: ("misses its thresholds", "warning"),
    Outcome.FEWER_REPLICAS: ("recovers with tasks missing", "warning"),
    Outcome.DEGRADED: ("stays degraded", "warning"),
    Outcome.UNFINISHED: ("unknown (run cut short)", "warning"),
    Outcome.MAY_BE_OVERLOADED: ("may be overloaded", "warning"),
    Outcome.DELAYS_REQUESTS: ("delays requests", "neutral"),
    Outcome.RECOVERS: ("recovers", "neutral"),
    Outcome.NOT_SIMULATED: ("not simulated", "neutral"),
    Outcome.PARTLY_TESTED: ("partly simulated", "neutral"),
    Outcome.NO_IMPACT: ("no impact", "good"),
    Outcome.NOT_TESTED: ("not simulated", "neutral"),
}
#: Without a run, nothing is known of the clients.
_TEXT_WITHOUT_RUN = {
    Outcome.FEWER_REPLICAS: "leaves tasks missing",
    Outcome.NO_QUORUM: "loses quorum",
}
_HOT_SPOT_TEXT = "leaves a hot spot"
_STATE_BY_MISSED_CHECK = {
    "latency": "stays too slow",
    "errors": "keeps failing requests",
    "cpu": "stays above its CPU threshold",
    "utilization": "is still too busy",
    "capacity": "stays saturated",
    "limit": "stays above a limit",
}


def describe_worst_case(result: ResultData) -> str | None:
    """Return a sentence on the worst row of the failure matrix, unless no row does any harm."""
    rows = list_distinct_rows(result.summary.failure_matrix)
    rows.sort(key=lambda row: not row.fails_threshold)
    harmful = [row for row in rows if _describe_harm(result, row)]
    if not harmful:
        return None
    return to_sentence(_describe_harm(result, harmful[0]))


def _describe_harm(result: ResultData, row: FailureImpact) -> str:
    if row.lost_data:
        return describe_lost_data(row)
    if row.is_by_service:
        return ""  # It has no figure, and a section of its own.
    condition, effect = describe_consequence(result, row)
    if row.is_ongoing:
        return f"{condition}, {effect}"
    effects = []
    outcome, tone = describe_outcome(row)
    if round(row.failed.value or 0):
        is_timed = row.kind == "node" and not is_lower_bound(row)
        duration_s = row.errors_for_s.value if is_timed else None
        effects.append(f"{effect} in {format_seconds(duration_s)}" if duration_s else effect)
    elif (row.cause or row.result == Outcome.DELAYS_REQUESTS) and not row.loses_only_sessions:
        others = describe_job_and_session_effects(row)
        if others:
            return f"{format_failure_condition(row, in_past=True)}, {others}"
    is_said = effects and row.result == Outcome.LOSES_JOBS and name_work(row) != "requests"
    if row.result == Outcome.UNFINISHED:
        effects.append("the swarm has not settled when the run ends")
    elif row.doubts and not _is_certain_overload(row):
        effects.append(render(row.doubts[0]))
    elif row.loses_only_sessions:
        effects.append(outcome)
    elif outcome == LATE_JOBS_TEXT and row.jobs:
        effects.append(f"some jobs run {format_seconds(row.jobs.longest_redelivery_s)} late")
    elif tone in ("warning", "bad") and not is_said:
        is_unfinished = row.result in (Outcome.STUCK, Outcome.ROLLED_BACK)
        subject = "update" if is_unfinished or outcome == _HOT_SPOT_TEXT else "swarm"
        effects.append(f"the {subject} {outcome.removeprefix('update ')}")
    return f"{condition}, {' and '.join(effects)}" if effects else ""


def describe_lost_data(row: FailureImpact) -> str:
    """Return a clause such as `if worker-1 crashes, db restarts without its data`."""
    names = join_with_conjunction(row.lost_data, limit=MAX_NODES_NAMED)
    effect = "restart without their data" if row.lost_data[1:] else "restarts without its data"
    if row.has_two_writers:
        effect = "runs twice at once, which can corrupt or split its data"
    condition = format_failure_condition(row)
    return (
        f"{condition} and there is another, {names} {effect}"
        if row.is_by_service
        else f"{condition}, {names} {effect}"
    )


def describe_consequence(result: ResultData, row: FailureImpact) -> tuple[str, str]:
    """Return two clauses, such as `if worker-1 crashes` and `64 requests fail`."""
    condition = format_failure_condition(row)
    if row.is_ongoing:
        effect = _describe_lasting_errors(result, row)
        nodes = name_single_points_of_failure(result, effect) if row.kind == "node" else ""
        return f"if {nodes} crashes" if nodes else condition, effect
    failed = count_failures(row)
    if failed and result.summary.is_load_assumed:
        return condition, f"{name_work(row)} fail"
    if row.result == Outcome.OVERLOADED and not failed:
        return condition, "the swarm stays overloaded"
    qualifier = qualify_figure(row)
    if row.duration_s > STANDARD_FAULT_S and failed:
        count = round(round_to_two_digits(row.projected_failures))
        return condition, f"{qualifier}{count:,} {name_work(row)} fail per {STANDARD_FAULT_S} s"
    if row.has_lasting_failures and row.result != Outcome.UNFINISHED:
        count = round(round_to_two_digits(row.projected_failures))
        return condition, f"{qualifier}{count:,} {name_work(row)} fail in 30 minutes"
    if is_lower_bound(row):
        qualifier = "at least "
    noun = name_work(row, failed)
    effects = {
        0: f"no requests fail{' in its first steps' * (row.method == 'partial')}",
        1: f"1 {noun} fails",
    }
    return condition, effects.get(failed, f"{qualifier}{failed:,} {noun} fail")


def _describe_lasting_errors(result: ResultData, row: FailureImpact) -> str:
    """Return a clause that names the work which keeps failing, and says for how long."""
    ongoing = [harm for harm in row.harms if harm.is_ongoing and harm.place.kind in WORK_NOUNS]
    parts = []
    if workloads := [harm for harm in ongoing if harm.place.kind == "workload"]:
        parts.append(_name_failing_requests(result, row, workloads))
    others = (harm.place.kind for harm in ongoing if harm.place.kind != "workload")
    parts += [f"{WORK_NOUNS[kind]}s" for kind in dict.fromkeys(others)]
    until = "until that is fixed"
    if row.ends_within_s:
        until = f"for up to {round(row.ends_within_s / 60)} minutes"
    return f"{join_with_conjunction(parts) or 'requests'} fail {until}"


def _name_failing_requests(result: ResultData, row: FailureImpact, harms: list[PlaceHarm]) -> str:
    """Return a phrase such as `20% of requests`, with their workloads if there are others."""
    workloads = result.workload_metrics
    names = [harm.place.name for harm in sorted(harms, key=lambda harm: -harm.failing_per_s)]
    share = format_lasting_share(row, workloads)
    amount = {"": "", "100%": "all "}.get(share, f"{share} of ")
    if len(names) == len(workloads):
        return f"{amount}requests"
    listed = join_with_conjunction(names, limit=MAX_NODES_NAMED)
    return f"{amount}requests (from {listed})" if amount else f"requests of {listed}"


def _has_followers(result: ResultData) -> bool:
    return sum(group.count for group in result.setup.nodes if group.role == "manager") > 1


def name_single_points_of_failure(result: ResultData, effect: str = "") -> str:
    """Name the nodes whose failure causes lasting errors, such as `worker-1 or worker-2`.

    Return "any one node" if this is true of all nodes, and "" if it is true of fewer than two. With
    an `effect`, only the crashes count whose errors have that description.
    """
    groups = result.setup.nodes
    fatal = {
        node
        for row in result.summary.failure_matrix
        if row.kind == "node" and row.is_ongoing
        if not effect or effect == _describe_lasting_errors(result, row)
        if not (row.target == LEADER_TARGET and _has_followers(result))
        for node in (row.target, *row.equivalent)
    } - {LEADER_TARGET}
    if len(fatal) <= 1 or "nodes" in result.summary.unknowns:
        return ""
    if len(fatal) == sum(group.count for group in groups):
        return "any one node"
    if len(fatal) > MAX_NODES_NAMED:
        return f"any of {len(fatal)} nodes (such as {min(fatal)})"
    return join_with_conjunction(sorted(fatal), "or")


def describe_client_impact(row: FailureImpact) -> str:
    """Describe the effect of a node failure or update on clients, such as `35 s of errors`."""
    if row.lost_data:
        return "data loss"
    if row.is_ongoing:
        return (
            f"{format_error_duration(row).value} of errors" if row.ends_within_s else "no recovery"
        )
    if row.result == Outcome.OVERLOADED:
        return "overload"
    if row.has_lasting_errors:
        return "lasting errors"
    if row.errors_for_s.value:
        return f"{format_error_duration(row).value} of errors"
    failed = count_failures(row)
    return f"{failed:,} failed {name_work(row, failed)}" if failed else "no errors"


def describe_finished_row(row: FailureImpact) -> str:
    """Return one line on a row, for the time in which the others are still being simulated."""
    outcome, _ = describe_outcome(row)
    return f"{label_class(row)}: {format_failures(row, {}).value} failed, {outcome}"


def describe_failure_matrix(result: ResultData) -> FailureMatrixView:
    """Build the report's table of simulated node failures and updates (the failure matrix).

    If they were not simulated, the table has no rows and a note says why.
    """
    summary = result.summary
    distinct = [x for x in list_distinct_rows(summary.failure_matrix) if not x.is_by_service]
    addressed = {
        id(summary.failure_matrix[x]) for x in list_addressed_indexes(result) if x is not None
    }
    shown = addressed.union(map(id, distinct))
    listed = [row for row in summary.failure_matrix if id(row) in shown]
    listed.sort(key=lambda row: not row.fails_threshold)  # These explain the verdict.
    listed.sort(key=lambda row: not row.lost_data)
    leaders = [row.equivalent[0] for row in listed if row.target == LEADER_TARGET]
    rows = [
        _describe_row(result, row, leaders)._replace(is_addressed=id(row) in addressed)
        for row in listed
    ]
    notes = []
    if names := join_with_conjunction(summary.unreached_services, "or"):
        notes.append(
            f"No request reaches {names}, so an outage there is not simulated. "
            "If that is wrong, add the missing calls to a scenario."
        )
    untested = [
        x for x in distinct if not x.is_tested and x.target not in summary.unreached_services
    ]
    if names := join_with_conjunction(
        map(format_failure_case_name, untested), limit=MAX_SKIPPED_CASES_NAMED
    ):
        notes.append(f"Too few requests arrive to test {names}; try a higher --load.")
    if names := join_with_conjunction(list_senders_on_lost_nodes(result)):
        notes.append(
            f"The load comes from {names}, which also stops when its node crashes. "
            "The real outage is therefore larger than these figures."
        )
    if names := join_with_conjunction(list_services_that_await_activation(distinct)):
        notes.append(f"The drain's figures are an example: {names} must wait for the node.")
    recovered = [row for row in distinct if row.has_recovered]
    unjudged = [
        row
        for row in recovered
        if row.kind != "drain" and row.method == "simulated" and row.services and not row.thresholds
    ]
    if unjudged and result.thresholds and summary.load_status not in ("overloaded", "failing"):
        names = join_with_conjunction(
            dict.fromkeys(map(name_target, unjudged)), limit=MAX_SKIPPED_CASES_NAMED
        )
        notes.append(f"Thresholds were not checked without {names}; use `--n-plus 1`.")
    if undecided := [row for row in recovered if row.has_close_threshold]:
        events = map(format_failure_case_name, undecided)
        names = join_with_conjunction(events, limit=MAX_SKIPPED_CASES_NAMED)
        notes.append(f"It is undecided whether the thresholds still hold after {names}.")
    notes += _list_shared_updates(summary.failure_matrix)
    reason = summary.failure_matrix_note and render(summary.failure_matrix_note)
    if not rows:
        is_off = result.manifest.command and result.manifest.command.effort == "verdict"
        flag = "--effort verdict" if is_off else "--no-failure-matrix"
        notes.append(f"Not simulated, because {reason}." if reason else f"Not simulated ({flag}).")
    elif reason and not summary.failure_matrix_skipped:
        notes.append(to_sentence(reason))
    elif reason:
        cases = map(format_failure_case_name, summary.failure_matrix_skipped)
        notes.append(
            Detail(
                f"{to_sentence(reason)} Only calculated: "
                f"{join_with_conjunction(cases, limit=MAX_SKIPPED_CASES_NAMED)}."
            )
        )
    notes += map(Detail, _list_methods(result, distinct))
    scope = _describe_scope(listed)
    if assumed := name_assumed(summary):
        scope = f"{scope}; with {assumed}"
    return FailureMatrixView(rows, notes, scope, has_counts=not summary.is_load_assumed)


def _list_shared_updates(rows: Sequence[FailureImpact]) -> list[str]:
    updates = [row for row in rows if row.kind == "update"]
    services = sum(1 + len(row.equivalent) for row in updates)
    if services == len(updates):
        return []
    shared = format_count(len(updates), "row")
    return [f"The updates of {services:,} services share {shared}, by the busiest that is alike."]


def _describe_scope(rows: Sequence[FailureImpact]) -> str:
    if not rows:
        return ""
    parts = ["failed thresholds first" if any(x.fails_threshold for x in rows) else "worst first"]
    simulated = sum(row.method != "screened" for row in rows)
    if simulated < len(rows):
        parts.append(f"{simulated:,} of {len(rows):,} events simulated")
    return "; ".join(parts)


def _list_methods(result: ResultData, rows: Sequence[FailureImpact]) -> Iterator[str]:
    if _has_followers(result) and any(row.target == LEADER_TARGET for row in rows):
        yield "A crash of the swarm leader can do more harm, because an election must come first."
    if any(row.equivalent[row.target == LEADER_TARGET :] for row in rows):
        yield "Of the nodes, zones or services that are set up alike, the busiest stands for all."
    if any(row.errors_for_s.value for row in rows):
        yield "Error duration is the total time with an error rate above 1%."
    approximate = [row for row in rows if row.method == "approximate"]
    if approximate:
        shares = [row.load_share for row in approximate if row.load_share < 1]
        parts = [f"{format_percent(max(shares), 1)} of the load"] if shares else []
        parts += ["some of the steps"] if any(row.steps for row in approximate) else []
        parts = parts or ["several events"]
        yield (
            f'Figures with "about" are scaled from a run of {" or ".join(parts)}, in which the '
            "thresholds were not checked. --event runs a whole row at the full load."
        )
    if any(row.method == "partial" for row in rows):
        yield (
            "A long update or drain was simulated only for some of its steps, at the full load. "
            "The other steps add to its harm, which can also build up."
        )


def _label_row(result: ResultData, row: FailureImpact, leaders: Container[str]) -> str:
    """Return the table label of a simulated node failure or update.

    Examples are `web is updated` and `worker-1 (api, web) crashes`. If the names of the node's
    services make the label too long, their number is shown instead. `leaders` are the managers
    whose crash as the leader has a row.
    """
    if row.kind == "external":
        return f"{label_class(row)} for {row.duration_s} s"
    is_class = row.is_node_assumed or len(row.equivalent) >= MIN_NODES_COUNTED
    if row.kind != "node" or is_class or row.unlucky:
        return label_class(row)
    node = row.equivalent[0] if row.target == LEADER_TARGET else row.target
    verb = "crashes"
    if _has_followers(result) and node in leaders:
        verb += " as swarm leader" if row.target == LEADER_TARGET else " as a follower"
    if not row.services:
        return f"{node} {verb}"
    named = f"{node} ({', '.join(row.services)})"
    counted = f"{node} ({format_count(len(row.services), 'service')})"
    if row.screening and row.screening.services_down and len(row.services) > 1:
        counted = f"{node} ({row.screening.services_down[0]} and {len(row.services) - 1} more)"
    label = named if len(named) <= max(MAX_NODE_LABEL_LENGTH, len(counted)) else counted
    if len(label) + len(verb) >= MAX_ROW_LABEL_LENGTH:
        label = node
    return f"{label} {verb}"


def describe_outcome(row: FailureImpact) -> tuple[str, Tone]:
    """Return how a failure or update ends, and the color for that text."""
    text, tone = _TEXT_AND_TONE_BY_OUTCOME[row.result]
    if row.has_two_writers:
        return "risks its data", tone
    if row.loses_only_sessions:
        return "sessions stay disconnected", tone
    if row.result == Outcome.DEGRADED and has_late_jobs(row):
        return LATE_JOBS_TEXT, tone
    if row.is_ongoing and row.ends_within_s:
        is_dead = any(each.code == "dead_connection" for each in row.causes)
        return "hangs on dead connections" if is_dead else "recovers late", tone
    if _is_certain_overload(row):
        return "is overloaded", "bad"
    if row.doubts and row.result == Outcome.MAY_BE_OVERLOADED:
        return "in doubt", tone
    if row.method == "screened":
        text = _TEXT_WITHOUT_RUN.get(row.result, text)
    missed = [check for check in row.thresholds if is_missed(check)]
    if not missed or row.result not in (Outcome.MISSES_THRESHOLDS, Outcome.OVERLOADED):
        return text, tone
    if row.has_hot_spot:
        return _HOT_SPOT_TEXT, tone
    if row.result == Outcome.MISSES_THRESHOLDS:
        worst = max(missed, key=lambda check: check.severity)
        text = _STATE_BY_MISSED_CHECK.get(worst.kind, text)
        if worst.status != "fail" and worst.kind == "capacity":  # A short tail can be a burst.
            text = text.replace("stays", "may stay")
    return text, tone


def _is_certain_overload(row: FailureImpact) -> bool:
    """Return whether no run has had the full load, which by calculation exceeds a capacity."""
    is_calculated = row.outcome_cause is not None and row.outcome_cause.code == CauseCode.OVERLOAD
    return is_calculated and row.result == Outcome.MAY_BE_OVERLOADED and row.method == "approximate"


def _describe_doubt(row: FailureImpact) -> str:
    """Return a clause on why a row is in doubt, and on its worst case."""
    clause = render(row.doubts[0])
    worst_case = round_to_two_digits(row.worst_case_failures or 0)
    if are_losses_similar(row.projected_failures, worst_case):
        return clause
    return f"{clause}, and then up to {worst_case:,.0f} could fail"


def _list_screening_clauses(row: FailureImpact) -> list[str]:
    """Return what screening has found in a case that was not simulated."""
    found = row.screening
    if found is None:
        return []
    clauses = [render(row.cause.message)] if row.cause else []
    if found.services_down and not row.is_ongoing and row.kind != "external":
        names = join_with_conjunction(found.services_down, limit=MAX_NODES_NAMED)
        clauses.append(f"{names} will have no running task for a while")
    if "outage" in found.doubts and not found.services_down:
        clauses.append("a replica set will have no primary until its failover")
    if "utilization" in found.doubts and not (row.cause and row.cause.code == "overload"):
        name = name_resource(found.busiest_resource or "busiest resource")
        clauses.append(f"the {name} will be about {found.utilization:.0%} utilized")
    return clauses


def _blames_assumed_proxy(row: FailureImpact) -> bool:
    causes = (*row.causes, *filter(None, [row.outcome_cause]))
    names = (name for cause in causes for name in (cause.where, *cause.message.params.values()))
    return any(isinstance(name, str) and is_assumed_service(name) for name in names)


def _describe_cause(row: FailureImpact) -> str:
    if row.lost_data:
        return to_sentence(describe_lost_data(row))
    if _blames_assumed_proxy(row):
        return ""
    if row.method == "screened":
        clauses = "; ".join(_list_screening_clauses(row))
        return clauses and to_sentence(f"{format_failure_condition(row)}, {clauses}")
    if row.cause is None:
        return ""
    text = describe_causes(row)
    is_the_outage = row.kind == "external" and row.cause.code == CauseCode.DEGRADED_TASK
    if is_the_outage and not row.is_ongoing and text == render(row.cause.message):
        return ""  # It would only repeat the event.
    if row.kind == "update" and row.outcome == "not_recovered" and not row.errors_by_cause:
        sentence = to_sentence(text)  # The text already names the update.
        if row.cause.code == "no_suitable_node":
            sentence += " With start-first, a new task must start before an old one stops."
        return sentence
    return to_sentence(f"{format_failure_condition(row, in_past=True)}, {text}")


def _summarize_cause(result: ResultData, row: FailureImpact) -> str:
    """Return the short line that explains a row on the screen, or ""."""
    if row.lost_data:
        return describe_lost_data(row).partition(", ")[2]
    if row.method == "screened":
        return "; ".join(map(keep_first_sentence, _list_screening_clauses(row)[:2]))
    if _blames_assumed_proxy(row):
        return "this depends on your reverse proxy, which is not in the file"
    if row.doubts and not (row.is_ongoing or _is_certain_overload(row)):
        return _describe_doubt(row)
    cause = name_main_cause(row, is_lasting=row.has_lasting_errors or not row.failed.value)
    if not cause:
        return ""
    if row.result == Outcome.UNFINISHED:
        share = format_lasting_share(row, result.workload_metrics)
        return (
            f"{cause}. At the end of the run, {share} of requests still failed" if share else cause
        )
    if other := _find_second_cause(row):
        second = keep_first_sentence(render(other.message))
        if second != cause:
            return f"{cause}. Also, {second}"
    is_long = len(cause.split()) > MAX_WORDS_BEFORE_PHASES
    phases = [] if row.is_ongoing or is_long else list_longest_phases(row)
    return f"{cause} ({', '.join(phases)})" if phases else cause


def _find_second_cause(row: FailureImpact) -> Cause | None:
    """Return what else has done much harm, besides the cause that a row names first."""
    if row.result == Outcome.DEGRADED and row.outcome_cause and not row.has_lasting_errors:
        return row.outcome_cause  # The failed requests do not explain that result.
    if not row.has_lasting_errors:
        causes = row.causes[:2]
        codes, places = {x.code for x in causes}, {x.where for x in causes}
        if codes == {CauseCode.NO_BACKEND, CauseCode.SINGLE_REPLICA} and len(places) == 1:
            return None  # Both say that the service had no task.
        return next((x for x in causes[1:] if (x.share or 0) >= MIN_SECOND_CAUSE_SHARE), None)
    # Without a quorum, nothing can be changed, whatever fails the requests.
    swarm = row.outcome_cause
    if not (swarm and swarm.code == CauseCode.NO_MAJORITY):
        return None
    causes = (swarm, *row.causes[:1])
    return next((x for x in causes if row.lasting_cause and x.code != row.lasting_cause.code), None)


def _list_effects(row: FailureImpact) -> Iterator[str]:
    """Yield a clause, or "", for each effect that the mean of the failed requests does not show."""
    yield describe_job_and_session_effects(row)
    failed = [round(each or 0) for each in row.failed.samples]
    hit = [each for each in failed if each > MAX_NEGLIGIBLE_FAILURES]
    if hit and 0 in failed and 2 * len(hit) <= len(failed):
        yield (
            f"the harm depended on chance: {len(hit)} of {len(failed)} runs lost "
            f"{'up to ' * (len(hit) > 1)}{format_count(max(hit), 'request')}"
        )


def _describe_row(
    result: ResultData, row: FailureImpact, leaders: Container[str]
) -> FailureMatrixRow:
    clauses = () if result.summary.is_load_assumed else _list_effects(row)  # They have counts.
    if effects := "; ".join(filter(None, clauses)):
        effects = to_sentence(f"{format_failure_condition(row, in_past=True)}, {effects}")
    outcome, tone = describe_outcome(row)
    if row.fails_threshold and row.result == Outcome.RECOVERS:
        outcome, tone = "fails a threshold", "bad"
    has_no_phase = row.is_ongoing or row.lost_data or _blames_assumed_proxy(row)
    is_screened = row.method == "screened"
    has_outcome = row.result not in (Outcome.NOT_SIMULATED, Outcome.NOT_TESTED)
    if (is_screened and has_outcome) or _is_certain_overload(row):
        is_about_load = row.result in (Outcome.OVERLOADED, Outcome.MAY_BE_OVERLOADED)
        load = f": {row.screening.utilization:.0%}" if is_about_load and row.screening else ""
        if row.result in (Outcome.FEWER_REPLICAS, Outcome.DEGRADED):  # A run may show far worse.
            outcome = f"at best {outcome}"
        outcome += f" (calculated{load})"
    is_in_label = row.kind == "spine" or (
        row.kind == "zone" and len(row.equivalent) < MAX_NODES_NAMED
    )
    others = (
        () if is_in_label or row.is_node_assumed else row.equivalent[row.target == LEADER_TARGET :]
    )
    errors_for, failed = _format_figures(result, row)
    cause = add_longest_phase(_describe_cause(row), None if has_no_phase else row)
    doubt = f"In doubt: {_describe_doubt(row)}." if row.doubts else ""
    has_several_workloads = len(result.workload_metrics) > 1 and not result.summary.is_load_assumed
    return FailureMatrixRow(
        label=_label_row(result, row, leaders),
        equivalent=join_with_conjunction(others, limit=MAX_EQUIVALENT_NODES_NAMED),
        errors_for=errors_for,
        failed_requests=failed,
        result=outcome,
        cause=f"{cause} {doubt}".strip(),
        short_cause=_summarize_cause(result, row),
        tone=tone,
        impact=row,
        reproduction=_describe_reproduction(result, row),
        other_effects=f"{effects} {describe_placement_after_drains(row.imbalance)}".strip(),
        by_workload=format_failures_by_place(row) if has_several_workloads else "",
        known_defects=_name_known_defects(result, row),
    )


def _name_known_defects(result: ResultData, row: FailureImpact) -> str:
    codes = join_with_conjunction(list_unsimulated_defects(result, row))
    return codes and f"Not simulated, and possible with this Docker release: {codes}."


def _format_figures(result: ResultData, row: FailureImpact) -> tuple[ImpactFigure, ImpactFigure]:
    """Return the error duration and the failures, unless the operator of a drain decides them."""
    failed = format_failures(row, result.workload_metrics)
    is_drain_that_ends = row.kind == "drain" and not row.is_ongoing
    if is_drain_that_ends and list_services_that_await_activation(result.summary.failure_matrix):
        example = failed if row.steps else ImpactFigure(f"e.g. {failed.value}", "")
        return ImpactFigure("while drained", ""), example
    return format_error_duration(row), failed


def _describe_reproduction(result: ResultData, row: FailureImpact) -> Reproduction | None:
    command = result.manifest.command
    run = row.typical_run
    if not (command and command.file and run):
        return None
    values = {key: value for key, value in command.set.items() if key not in run.set} | run.set
    update = {"set": values, "runs": 1, "first_run": run.run, "effort": "verdict"}
    update["failure_matrix"] = None
    failed = format_count(round(run.failed_requests or 0), "failed request")
    expected = (
        "not simulated in full yet"
        if row.method != "simulated"
        else f"a typical run, with {failed}"
    )
    return Reproduction(expected, command.model_copy(update=update).format_for_shell())
