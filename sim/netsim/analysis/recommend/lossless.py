"""The goal that an update or a crash fails no request."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, StoppingRule
from netsim.analysis.failures.resolving import resolve_event
from netsim.analysis.failures.series import screen_cases
from netsim.analysis.failures.zero_failure import count_lossless_runs
from netsim.analysis.recommend.harm import EventImpact
from netsim.analysis.recommend.search import Objective
from netsim.core.messages import Message
from netsim.results.schema.failure_matrix import FailureCase
from netsim.scenario.fan_out import list_unreached_services


def iter_lossless_updates(
    runner: Runner, accepted: Collection[str], original: Evidence
) -> Iterator[tuple[FailureCase, Objective[EventImpact]]]:
    """Yield the update of each service that gets requests and is not `accepted`, with its goal."""
    base = original.experiment
    cases = screen_cases(runner, base, original, only_updates=True)
    ignored = {*accepted, *list_unreached_services(base.system)}
    for series in () if isinstance(cases, Message) else cases:
        row = series.case.description
        if row.kind == "update" and row.target not in ignored:
            yield row, create_lossless_goal(runner, series.peak, series.case)


def create_lossless_goal(runner: Runner, peak: Experiment, case: Case) -> Objective[EventImpact]:
    """Return the goal that an event fails no request."""

    def gather(base: Experiment, rule: StoppingRule) -> list[Evidence]:
        experiment = resolve_event(runner.models, peak.on(base).during(case, is_lossless=True))
        if rule.runs > 1 and not case.nodes:
            first = runner.decide(experiment)
            if first.runs:
                rule = _limit_runs(runner, first, case, rule)
        return [runner.decide(experiment, rule)]

    def read(found: Sequence[Evidence]) -> EventImpact | None:
        return EventImpact(runner, found[0]) if found[0].runs else None

    return Objective(gather, read, PROBE, () if case.nodes else (case.subject,))


def _limit_runs(runner: Runner, first: Evidence, case: Case, rule: StoppingRule) -> StoppingRule:
    """Return a rule with the runs that show an update to be lossless."""
    model = runner.models.get(first.experiment.loaded)
    affordable_runs = runner.allowances.lossless_events / first.records[0].events
    runs = count_lossless_runs(model, case, rule.runs, affordable_runs)
    return rule._replace(runs=runs).at_most(runs)
