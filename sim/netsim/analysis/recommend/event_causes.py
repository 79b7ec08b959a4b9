"""Reads what to change from an event's runs: its causes, phases and the warnings on its way."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from netsim.analysis.capacity.diagnosis import MIN_CAUSE_SHARE, Diagnosis
from netsim.analysis.recommend.change import ScenarioChange, join_changes
from netsim.analysis.recommend.proposals import propose_by_name, propose_changes
from netsim.analysis.recommend.proposals.phases import propose_shorter_time
from netsim.analysis.recommend.proxy_cures import adapt_to_proxies
from netsim.core.cause import Cause, get_cause_kind, has_trait
from netsim.core.grouping import group_by_key, sum_by_key
from netsim.network.model.entities import Model
from netsim.results.findings import collect_findings
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.failovers import FailoverMetrics
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.root import Scenario

#: A shorter phase cannot save the share that a recommendation must. A time without a proposal,
#: such as that of a program's start, is hard to change, so it must be most of the outage.
MIN_PHASE_SHARE, MIN_OTHER_PHASE_SHARE = 1 / 3, 2 / 3
#: Phases from this share on can save enough together.
MIN_JOINED_PHASE_SHARE = 0.1


def choose_cause_to_fix(event: FailoverMetrics | FailureImpact) -> Cause | None:
    """Return what kept the swarm from recovering if that has proposals, or else the first cause."""
    lasting = event.lasting_cause
    first = event.cause
    if not (lasting and get_cause_kind(lasting.code).proposals):
        return first
    if first and (lasting.code, first.code) == ("backlog", "stale_backends"):
        return first  # Requests to an unused address pile up until they time out.
    if first and lasting.code == first.code:
        return first  # Of several services that stay down, requests fail because of this one.
    shares = [each.share or 0.0 for each in event.causes if each.code == lasting.code]
    is_minor = event.outcome == "recovered" and max(shares, default=1.0) < MIN_CAUSE_SHARE
    return first if is_minor else lasting


def list_main_causes(event: FailoverMetrics) -> list[Cause]:
    """Return the causes of an event's harm that are worth a proposal, the most important first."""
    large = (each for each in event.causes if (each.share or 0) >= MIN_CAUSE_SHARE)
    causes = [*large, *event.other_causes]
    if first := choose_cause_to_fix(event):
        causes.insert(0, first)
    return list(dict.fromkeys(causes))


def identify_cause(cause: Cause) -> tuple[str, str]:
    """Return the code and place that propose changes. More CPUs do not help a frozen node."""
    is_frozen = cause.message.code == "impact.frozen"
    return "undetected_node" if is_frozen else cause.code.value, cause.where


def propose_for_silent_connections(
    scenario: Scenario, records: Iterable[RunRecord]
) -> Iterator[ScenarioChange]:
    """Yield one change for all calls that got no answer on an open connection.

    It does not depend on their cause, which names why the task was silent.
    """
    names = {name for run in records for each in run.failures for name in each.silent_callees}
    changes = [
        change
        for name in sorted(names)
        for change in propose_by_name("client_options", Diagnosis(scenario, "", name))
    ]
    if changes:
        yield join_changes(changes)


def list_causes_of_hangs(records: Iterable[RunRecord]) -> list[tuple[str, str]]:
    """Return the causes that the calls which got no answer would have after a crash.

    Their callers cannot tell a task that is gone from one that is frozen or cut off. An optional
    call does its harm by waiting, whatever is wrong with its callee.
    """
    failures = [each for run in records for each in run.failures]
    stale = {name for each in failures for name in each.unanswered_callees}
    dead = {name for each in failures for name in each.silent_callees}
    optional = [("optional_call", "")] if any(each.is_optional for each in failures) else []
    return [
        *optional,
        *(("stale_backends", name) for name in sorted(stale)),
        *(("dead_connection", name) for name in sorted(dead)),
    ]


def iter_event_causes(causes: Iterable[tuple[str, str]]) -> Iterator[tuple[str, str]]:
    """Yield the codes and places of an event's causes, and what can be behind them."""
    for code, where in causes:
        if has_trait(code, "queue"):
            yield "unserved", where
        yield code, where


def propose_shorter_phases(scenario: Scenario, event: ExplainedEvent) -> Iterator[ScenarioChange]:
    """Yield changes that shorten the setting behind each long phase, and then those of several."""
    times_s = sum_by_key((x.setting, x.end_s - x.start_s) for x in event.phases)
    total_s = sum(times_s.values())
    longest = event.longest_phase.setting if event.longest_phase else None
    boldest = []
    for setting in filter(None, dict.fromkeys((longest, *times_s))):
        share = times_s.get(setting, 0) / (total_s or 1)
        path = parse_key_path(setting)
        cause = Diagnosis(scenario, setting)
        if path[0] in ("services", "replica_sets"):
            cause = Diagnosis(scenario, format_key_path(path[2:]), str(path[1]))
        if not get_cause_kind(cause.code).proposals:
            if share >= MIN_OTHER_PHASE_SHARE:
                shorter = propose_shorter_time(scenario, path)
                yield from (adapt_to_proxies(scenario, each) for each in shorter)
        elif setting == longest or share >= MIN_JOINED_PHASE_SHARE:
            proposed = [each for each in propose_changes(cause) if each.is_allowed(scenario)]
            boldest += proposed[-1:]
            if setting == longest or share >= MIN_PHASE_SHARE:
                # Of two values for the same keys, the bolder one is left for a further step.
                by_keys = group_by_key((frozenset(x.cli_overrides), x) for x in proposed)
                yield from (changes[0] for changes in by_keys.values())
    if boldest[1:]:
        yield join_changes(boldest)


def propose_changes_for_warnings(
    scenario: Scenario, model: Model, event: FailoverMetrics
) -> Iterator[ScenarioChange]:
    """Yield the fix of each finding about what an event hit, or where its requests failed."""
    places = {cause.where for cause in list_main_causes(event)}
    if places:
        places |= {model.nodes[name].group for name in event.nodes if name in model.nodes}
    for finding in collect_findings(model):
        for subject in filter(places.__contains__, finding.subjects):
            for name in finding.kind.proposals:
                yield from propose_by_name(name, Diagnosis(scenario, finding.code, subject))
