"""Divides a budget of work among the cases of the failure matrix."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Self

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import judge_matrix
from netsim.analysis.experiment.observation import (
    estimate_run_events,
    find_worst_run,
)
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.failure_matrix.availability import compute_availability
from netsim.analysis.failure_matrix.classes import (
    count_occurrences,
    group_similar_cases,
    merge_cases,
)
from netsim.analysis.failure_matrix.estimates import RunPlan, estimate_full_work, plan_estimate
from netsim.analysis.failure_matrix.selection import rank_cases
from netsim.analysis.failure_matrix.series import CaseSeries, Rows, screen_cases
from netsim.core.cause import CauseCode
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.outcome import is_missed
from netsim.results.schema.failure_matrix import (
    LEADER_TARGET,
    MIN_COMPARED_OUTAGE_S,
    FailureCase,
)
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import (
    does_threshold_cover_case,
)
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: A thorough matrix, and the repetitions of any, get these multiples of the scenario's own events.
FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO = 4, 2
#: The worst case of each of these kinds gets a full run first, in this order.
REQUIRED_KINDS = ("node", "zone", "update")
#: An estimate is made only if a plain run has more than this multiple of its work.
MIN_SAVING_FACTOR = 1.5
#: A full run is given up if it turns out to need this multiple of the budget for them.
MAX_OVERRUN_FACTOR = 2
#: Estimates may take this multiple of their budget if every class then has a figure, and else this.
MAX_ESTIMATES_FACTOR, PARTIAL_ESTIMATES_FACTOR = 4, 1.5


def has_matrix_thresholds(scenario: Scenario) -> bool:
    """Return whether a threshold refers to the failure matrix."""
    return any(each.needs_matrix for each in parse_thresholds(scenario))


class FailureMatrix:
    """Gives each class of events a figure, and has the worst simulated in full.

    The runs of each stage are independent, and are chosen from the work of the earlier stages. The
    result therefore does not depend on the number of jobs.

    Args:
        runner: Decides the experiments.
        base: The scenario. Its own faults and operations are left out.
        original: The evidence for the scenario as written.
        only_thresholds: Whether to leave out the cases that no threshold covers.

    Attributes:
        budget: The work in events after which no further case is started.
    """

    def __init__(
        self, runner: Runner, base: Experiment, original: Evidence, *, only_thresholds: bool = False
    ) -> None:
        self.runner, self._scenario, effort = runner, base.system, runner.effort
        self._thresholds = [x for x in parse_thresholds(base.system) if x.kind == "failure_matrix"]
        is_wanted = any(x.kind == "availability" for x in parse_thresholds(base.system))
        self._judged_kinds = list(base.system.availability.rates) if is_wanted else []
        self._is_thorough = effort.level == "full" or has_matrix_thresholds(base.system)
        self._factor = effort.thorough_factor if self._is_thorough else 1
        self._max_runs = max(effort.min_runs_to_average, original.runs)
        events = sum(record.events for record in original.records)
        first = max(
            effort.matrix_events, self._is_thorough * FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO * events
        )
        further = max(effort.matrix_repeat_events, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO * events)
        self.budget = min(self._factor * first, effort.total_events - runner.events)
        self._repeat_budget = min(self._factor * further, self.budget)
        found = screen_cases(runner, base, original)
        self._note = found if isinstance(found, Message) else None
        cases = self._merge(found) if isinstance(found, list) else []
        by_case = {
            x.case: x for x in cases if not only_thresholds or self._is_covered(x.case.description)
        }
        ranked = rank_cases({case: x.prediction for case, x in by_case.items()}, self._thresholds)
        self.series = [by_case[case] for case in ranked]
        self._work_before = runner.work
        for each in self.series:
            each.work = estimate_full_work(each)

    @property
    def work(self) -> float:
        """The work since the cases were screened, in events."""
        return self.runner.work - self._work_before

    def simulate(self) -> Self:
        """Simulate each case once, then repeat them while the budget lasts."""
        self.start()
        self.refine()
        return self

    def start(self) -> None:
        """Give each case its first run or its estimate, as far as the budget allows."""
        effort = self.runner.effort
        self._execute(plans := self._plan_first_runs())
        left = self._factor * effort.required_case_events
        if len(plans) < len(self.series) and not self._is_thorough:
            left = effort.partial_matrix_events
        self._plain_budget = self.work + left - sum(each.overhead for each in plans)

    def stays_estimated(self, series: CaseSeries) -> bool:
        """Return whether a case has no plain run after `start`, and `refine` cannot afford one."""
        return not series.runs and self.work + series.work > self._plain_budget

    def refine(self) -> None:
        """Simulate the worst estimates in full, repeat runs, and judge the states they leave."""
        effort = self.runner.effort
        self._simulate_worst(self._plain_budget)
        # A drain is often too long even for a small swarm.
        is_complete = all(each.runs or each.case.drained for each in self.series)
        if not (is_complete or self._is_thorough):  # The few simulated cases are expensive.
            self.budget = min(self.budget, effort.partial_matrix_events)
            self._repeat_budget = effort.matrix_repeat_events
        # These may have ended well only by luck.
        lucky = [
            x
            for x in self.series
            if x.runs and x.row.outcome == "recovered" and (x.case.nodes or not x.row.failed.value)
        ]
        while self._repeat([x for x in lucky if len(x.runs) < x.required_runs], self.budget):
            pass
        # Only a node with tasks leaves the swarm with less capacity.
        with_tasks = [x for x in self.series if x.case.nodes and x.case.description.services]
        # If the budget is already too small, only a resource that may be busy justifies more.
        urgent = [
            x for x in with_tasks if is_complete or "utilization" in x.prediction.screening.doubts
        ]
        urgent += (
            x for x in self.series if x.row.kind in ("drain", "spine") and x.row.may_be_overloaded
        )
        self._judge_aftermaths(urgent, 1, self.work + self.budget)
        # The time to detect a crash is random, while one update already stops several tasks.
        for runs in (effort.min_runs_to_average, self._max_runs):
            for kind in ("node", "zone", "spine", "update", "drain", "external"):
                while self._repeat(self._list_worth_repeating(kind, runs), self._repeat_budget):
                    pass
        self._judge_aftermaths(self.series, 1, self._repeat_budget)
        # Swarm can choose other nodes in each run.
        self._judge_aftermaths(with_tasks, effort.min_runs_to_average, self._repeat_budget)
        self._judge_hot_spots()

    def add_to(self, summary: Summary) -> Summary:
        """Return a copy of a summary with the rows so far."""
        if self._note:
            return summary.model_copy(update={"failure_matrix_note": self._note})
        rows = self.list_rows()
        screened = [series for _, series in rows if not series.figure_runs]
        screened.sort(key=lambda series: -series.prediction.screening.requests_at_risk)
        note = message("matrix.over_budget", skipped=len(screened), total=len(rows))
        note = message("matrix.interrupted") if self.runner.stop() else note
        complete = (
            row.model_copy(update={"typical_run": x.describe_typical_run()}) for row, x in rows
        )
        return summary.model_copy(
            update={
                "failure_matrix": tuple(complete),
                "availability": compute_availability(self.series, self._scenario.availability),
                "unreached_services": tuple(list_unreached_services(self._scenario)),
                "failure_matrix_skipped": tuple(series.case.description for series in screened),
                "failure_matrix_note": note if screened else None,
            }
        )

    def list_rows(self) -> Rows:
        """Return the row and the runs of each case, worst first.

        Of the crashes of the Raft leader, it keeps the one with the worst outcome, the one that
        fails the most requests, and all that a threshold covers. One that is merely expected to
        recover gives way to one that was simulated.
        """
        rows = [(each.row, each) for each in self.series]
        rows.sort(key=lambda pair: pair[0].severity, reverse=True)
        leaders = [row for row, _ in rows if (row.kind, row.target) == ("node", LEADER_TARGET)]
        leaders.sort(key=lambda row: (row.method, row.outcome) == ("screened", "recovered"))
        most_harmful = max(leaders, key=lambda row: row.harm_to_clients, default=None)
        hidden = {
            id(row) for row in leaders[1:] if row is not most_harmful and not self._is_covered(row)
        }
        return [pair for pair in rows if id(pair[0]) not in hidden]

    def misses_threshold(self, series: CaseSeries) -> bool:
        """Return whether the row of a case is beyond the limit of a threshold on the matrix."""
        texts = [x.text for x in self._thresholds if does_threshold_cover_case(x, series.row)]
        checks = (
            judge_matrix(series.peak, Summary(failure_matrix=(series.row,))).checks if texts else ()
        )
        return any(is_missed(each) for each in checks if each.text in texts)

    def _is_covered(self, case: FailureCase) -> bool:
        is_named = any(does_threshold_cover_case(each, case) for each in self._thresholds)
        return is_named or case.kind in self._judged_kinds

    def _merge(self, cases: Sequence[CaseSeries]) -> list[CaseSeries]:
        """Return one case for each class."""
        by_case = {each.case: each for each in cases}
        model = cases[0].screener.model
        named = {each.name.partition(".")[2] for each in self._thresholds}
        return [
            replace(
                by_case[similar[0]],
                case=merge_cases(similar),
                occurrences=sum(count_occurrences(model, x) for x in similar),
            )
            for similar in group_similar_cases(
                cases[0].screener, {x.case: x.prediction for x in cases}, named
            )
        ]

    def _plan_first_runs(self) -> list[RunPlan]:
        """Share the budget equally, except that cheap cases get a plain run and leave the rest."""
        if sum(each.work for each in self.series) <= self.budget:
            return [RunPlan(each, each.work) for each in self.series]
        effort = self.runner.effort
        plans = {}
        # What a threshold adds to the budget is for plain runs, because no estimate can pass it.
        left = self.budget if effort.level == "full" else min(self.budget, effort.matrix_events)
        for done, each in enumerate(sorted(self.series, key=lambda each: each.work)):
            share = left / (len(self.series) - done)
            plan = plan_estimate(each, share)
            plans[each] = (
                plan if each.work > MIN_SAVING_FACTOR * plan.work else RunPlan(each, each.work)
            )
            left -= min(share, plans[each].work)
        # A figure for every class comes before full runs, and the availability needs them all.
        budget = MAX_ESTIMATES_FACTOR * self.budget
        if self._scenario.availability.rates:
            budget = effort.total_events - self.runner.events
        if sum(each.work for each in plans.values()) <= budget:
            return list(plans.values())
        # One large sample must not displace several others.
        costs = ((x, plans[x].work) for x in self.series if plans[x].work <= self.budget / 2)
        chosen = self._select(costs, PARTIAL_ESTIMATES_FACTOR * self.budget)
        # The loss of a zone needs a large sample, but is usually the worst event.
        zones = [x for x in self.series if x.row.kind == "zone"][:1]
        chosen += (x for x in zones if x not in chosen and plans[x].work <= budget / 2)
        return [plans[each] for each in chosen]

    def _simulate_worst(self, budget: float) -> None:
        """Replace the estimates that matter most by plain runs, until `work` reaches a budget."""
        tried: set[CaseSeries] = set()
        while batch := self._select(
            ((x, x.work) for x in self._list_wanted() if x not in tried), budget
        ):
            self._execute([RunPlan(each, each.work) for each in batch])
            tried.update(batch)

    def _list_wanted(self) -> list[CaseSeries]:
        """Return the cases that deserve a plain run and have none, the most important first."""
        ranked = sorted(self.series, key=lambda each: each.row.harm_to_clients, reverse=True)
        by_kind = group_by_key((each.row.kind, each) for each in ranked)
        covered = [x for x in self.series if self._is_covered(x.case.description)]
        in_doubt = [x for x in ranked if x.row.may_be_overloaded]
        worst = [by_kind[kind][0] for kind in REQUIRED_KINDS if kind in by_kind]
        others = [x for x in ranked if x.is_rough or self.runner.effort.level == "full"]
        wanted = dict.fromkeys((*covered, *in_doubt[:1], *worst, *in_doubt, *others))
        return [each for each in wanted if not each.runs]

    def _execute(self, plans: Sequence[RunPlan]) -> None:
        def simulate(plan: RunPlan) -> None:
            series = plan.series
            if plan.sample is None:
                self._add_run(series)
            else:
                series.add(self.runner.decide(series.peak.during(series.case, plan.sample)))

        # A long case that started last would keep one core busy while the others have no work.
        self.runner.executor.map(simulate, sorted(plans, key=lambda each: -each.work))

    def _add_run(self, series: CaseSeries) -> bool:
        rule = StoppingRule.exactly(len(series.runs) + 1)
        if not series.runs:
            most = MAX_OVERRUN_FACTOR * self._factor * self.runner.effort.required_case_events
            rule = rule._replace(max_events=most)
        evidence = self.runner.decide(series.peak.during(series.case), rule)
        if has_grown := evidence.runs > len(series.runs):
            series.add(evidence)
        return has_grown

    def _repeat(self, cases: Sequence[CaseSeries], budget: float) -> bool:
        """Give one more run to those cases that fit a budget, and return whether any got it."""
        batch = self._select(((each, each.work) for each in cases), budget)
        return any(self.runner.executor.map(self._add_run, batch))

    def _select(self, costs: Iterable[tuple[CaseSeries, float]], budget: float) -> list[CaseSeries]:
        batch = []
        left = budget - self.work
        for series, work in costs:
            if work <= left:
                batch.append(series)
                left -= work
        return batch

    def _list_worth_repeating(self, kind: str, max_runs: int) -> list[CaseSeries]:
        """Return the simulated cases of a kind whose precision matters, the worst first.

        Unless the matrix is thorough, that leaves out updates that clearly fail too few requests to
        count in a comparison.
        """
        return [
            series
            for row, series in self.list_rows()
            if row.kind == kind
            and row.outcome != "not_simulated"
            and 0 < len(series.runs) < max_runs
            if self._is_thorough
            or kind == "node"
            or row.outcome not in ("recovered", "unaffected")
            or row.jobs
            or row.sessions
            or (row.failed.high or 0) >= MIN_COMPARED_OUTAGE_S * series.load_rps
        ]

    def _judge_hot_spots(self) -> None:
        """Judge the hot spots of updates whose aftermath was too long, from a derived state."""
        effort = self.runner.effort
        costs = []
        for each in self.series:
            if each.leaves_hot_spot and not each.after and each.row.outcome != "not_recovered":
                after = each.peak.after_update(each.case.subject).build()
                time_s = (after.warmup_ps + after.duration) / PS_PER_S
                costs.append(
                    (each, estimate_run_events(each.screener.model, each.peak.pilot, time_s))
                )

        def follow(series: CaseSeries) -> None:
            experiment = series.peak.after_update(series.case.subject)
            series.add(self.runner.decide(experiment, effort.hot_spot))

        budget = self.work + self._factor * effort.partial_matrix_events
        self.runner.executor.map(follow, self._select(costs, budget))

    def _judge_aftermaths(self, cases: Sequence[CaseSeries], runs: int, budget: float) -> None:
        """Give the state after each case this many runs, as far as a budget in events allows."""
        planned = {}
        costs = []
        for each in cases:
            # Only the state afterward shows whether a backlog shrinks or keeps growing.
            problems = {run.impact.problem.code for run in each.runs if run.impact.problem}
            missing = min(runs, len(each.runs)) - (each.after.runs if each.after else 0)
            # Runs that end well do not undo one that has failed.
            missing *= all(check.status != "fail" for check in each.checks)
            is_open = not (each.row.is_ongoing or each.row.outcome == "not_simulated")
            if missing > 0 and is_open and problems <= {CauseCode.BACKLOG}:
                planned[each] = each.peak.after(find_worst_run(each.runs))
                after = planned[each].build()
                time_s = (after.warmup_ps + after.duration) / PS_PER_S
                costs.append(
                    (
                        each,
                        missing * estimate_run_events(each.screener.model, each.peak.pilot, time_s),
                    )
                )

        def follow(series: CaseSeries) -> None:
            # A miss that is in doubt gets more runs, but a drain is too long for that.
            most = (
                len(series.runs) if series.case.drained else self.runner.effort.min_runs_to_average
            )
            # Which task a lone connection goes to can differ from the run of the event.
            may_hang = bool(series.case.nodes and series.row.failed_async_calls)
            most = max(most, series.required_runs * may_hang)
            for total in range(min(runs, len(series.runs)), max(runs, most) + 1):
                series.add(self.runner.decide(planned[series], StoppingRule.exactly(total)))
                missed = {each.status for each in series.checks if is_missed(each)}
                if "fail" in missed or not (missed or may_hang):
                    break

        self.runner.executor.map(follow, self._select(costs, budget))
