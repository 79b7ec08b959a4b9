"""Divides a budget of work among the cases of the failure matrix."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Self

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.gating import TRICKLE_FRACTION, WorkloadReach
from netsim.analysis.experiment.observation import (
    MIN_TIME_BEFORE_FAULT_S,
    RECOVERY_CONFIRMATION_PERIOD_S,
    estimate_run_events,
    find_worst_run,
)
from netsim.analysis.experiment.run_length import (
    estimate_longest_pool_cycle_s,
    estimate_settling_ps,
)
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.analysis.failure_matrix.overload import mark_overload
from netsim.analysis.failure_matrix.rows import add_thresholds, is_missed, mark_unreached_services
from netsim.analysis.failure_matrix.selection import rank_cases
from netsim.analysis.failure_matrix.series import CaseSeries, Rows, screen_cases
from netsim.core.cause import CauseCode
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.results.schema.failure_matrix import LEADER_TARGET, MIN_COMPARED_OUTAGE_S, FailureCase
from netsim.results.schema.summary import Summary
from netsim.results.thresholds.failure_matrix import does_threshold_cover_case
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds

#: A thorough matrix, and the repetitions of any, get these multiples of the scenario's own events.
FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO = 4, 2
#: The worst case of each of these kinds is simulated whatever the budget, in this order.
REQUIRED_KINDS = ("zone", "node", "update")
#: Updates last long and fail few requests, so they get only this part of the work that is left.
UPDATE_BUDGET_SHARE = 1 / 3
#: A gated workload that an event reaches has its full rate for about this part of the time.
GATED_TIME_FRACTION, OUTAGE_TIME_FRACTION = 0.5, 0.2
#: What it costs the control plane to replace a task, in events.
REPLACEMENT_COST_IN_EVENTS = 30_000


def has_matrix_thresholds(scenario: Scenario) -> bool:
    """Return whether a threshold refers to the failure matrix."""
    return any(each.kind == "failure_matrix" for each in parse_thresholds(scenario))


class FailureMatrix:
    """Screens all cases of a scenario, and has the riskiest simulated first.

    Each parallel batch is chosen from the work of the earlier ones, so the result does not depend
    on the number of threads.

    Args:
        runner: Decides the experiments.
        base: The scenario. Its own faults and operations are left out.
        written: The evidence for the scenario as written.
        only_thresholds: Whether to leave out the cases that no threshold covers.

    Attributes:
        budget: The work in events after which no further case is started.
    """

    def __init__(
        self, runner: Runner, base: Experiment, written: Evidence, *, only_thresholds: bool = False
    ) -> None:
        self.runner, self._scenario, effort = runner, base.system, runner.effort
        self._thresholds = [x for x in parse_thresholds(base.system) if x.kind == "failure_matrix"]
        self._is_thorough = effort.level == "full" or bool(self._thresholds)
        self._factor = effort.thorough_factor if self._is_thorough else 1
        self._max_runs = max(effort.min_runs_to_average, written.runs)
        events = sum(record.events for record in written.records)
        first = max(
            effort.matrix_events, self._is_thorough * FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO * events
        )
        further = max(effort.matrix_repeat_events, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO * events)
        self.budget = min(self._factor * first, effort.total_events - runner.events)
        self._repeat_budget = min(self._factor * further, self.budget)
        found = screen_cases(runner, base, written)
        self._note = found if isinstance(found, Message) else None
        cases = found if isinstance(found, list) else []
        by_case = {
            x.case: x for x in cases if not only_thresholds or self._is_covered(x.case.description)
        }
        ranked = rank_cases({case: x.prediction for case, x in by_case.items()}, self._thresholds)
        self.series, self._work_before = [by_case[case] for case in ranked], runner.work
        self._estimate_work()
        # A drain is last in line, and often too long even for a small swarm.
        needed = sum(each.work for each in self.series if not each.case.drained)
        if needed > self.budget and not self._is_thorough:
            self.budget = min(self.budget, effort.partial_matrix_events)

    @property
    def work(self) -> float:
        """The work since the cases were screened, in events."""
        return self.runner.work - self._work_before

    def simulate(self) -> Self:
        """Simulate each case once, then repeat them while the budget lasts."""
        effort, is_complete = self.runner.effort, self._simulate_first_runs()
        if not (is_complete or self._is_thorough):  # The few simulated cases are expensive.
            self._repeat_budget = effort.matrix_repeat_events
        # These may have ended well only by luck.
        lucky = [
            x
            for x in self.series
            if x.runs
            and x.row.outcome == "recovered"
            and (x.case.nodes or not x.row.failed_requests.value)
        ]
        while self._repeat([x for x in lucky if len(x.runs) < x.required_runs], self.budget):
            pass
        # Only a node with tasks leaves the swarm with less capacity.
        with_tasks = [x for x in self.series if x.case.nodes and x.case.description.services]
        # If the budget is already too small, only a resource that may be busy justifies more.
        urgent = [
            x for x in with_tasks if is_complete or "utilization" in x.prediction.screening.doubts
        ]
        for each in (x for x in self.series if x.case.drained):
            imbalance = each.add_typical_run(each.row).imbalance
            urgent += [each] * bool(imbalance and imbalance.utilization_after >= 1)
        self._judge_aftermaths(urgent, 1, self.work + self.budget)
        # The time to detect a crash is random, while one update already stops several tasks.
        for runs in (effort.min_runs_to_average, self._max_runs):
            for kind in ("node", "zone", "update", "drain"):
                while self._repeat(self._list_worth_repeating(kind, runs), self._repeat_budget):
                    pass
        self._judge_aftermaths(self.series, 1, self._repeat_budget)
        # Swarm can choose other nodes in each run.
        self._judge_aftermaths(with_tasks, effort.min_runs_to_average, self._repeat_budget)
        return self

    def add_to(self, summary: Summary) -> Summary:
        """Return a copy of a summary with the rows so far."""
        if self._note:
            return summary.model_copy(update={"failure_matrix_note": self._note})
        rows = self.list_rows()
        screened = [series for _, series in rows if not series.runs]
        screened.sort(key=lambda series: -series.prediction.screening.requests_at_risk)
        note = message("matrix.over_budget", skipped=len(screened), total=len(rows))
        note = message("matrix.interrupted") if self.runner.stop() else note
        complete = (series.add_typical_run(row) for row, series in rows)
        return summary.model_copy(
            update={
                "failure_matrix": mark_unreached_services(complete, self._scenario),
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
        scenario = self._scenario
        rows = [(mark_overload(add_thresholds(x.row, x.checks), scenario), x) for x in self.series]
        rows.sort(key=lambda pair: pair[0].severity, reverse=True)
        leaders = [row for row, _ in rows if (row.kind, row.target) == ("node", LEADER_TARGET)]
        leaders.sort(key=lambda row: (row.method, row.outcome) == ("screened", "recovered"))
        most_harmful = max(leaders, key=lambda row: row.harm_to_clients, default=None)
        hidden = {
            id(row) for row in leaders[1:] if row is not most_harmful and not self._is_covered(row)
        }
        return [pair for pair in rows if id(pair[0]) not in hidden]

    def _is_covered(self, case: FailureCase) -> bool:
        return any(does_threshold_cover_case(each, case) for each in self._thresholds)

    def _estimate_work(self) -> None:
        """Estimate each case's cost. If not all fit, gate those that leave enough capacity."""
        for screener, cases in group_by_key((x.screener, x) for x in self.series).items():
            model, pilot = screener.model, cases[0].peak.pilot
            extra_s = (
                estimate_settling_ps(model.scenario) / PS_PER_S + RECOVERY_CONFIRMATION_PERIOD_S
            )
            extra_s += estimate_longest_pool_cycle_s(model.scenario, pilot)
            for each in cases:
                each.work = estimate_run_events(model, pilot, each.prediction.duration_s + extra_s)
            if sum(each.work for each in cases) > self.budget:
                reach = WorkloadReach(model.scenario)
                for each in (x for x in cases if x.choose_gating() != "none"):
                    each.peak = replace(each.peak, gating=each.choose_gating())
                    time_s = _estimate_gated_share(each, reach) * (
                        each.prediction.duration_s + extra_s
                    )
                    each.work = estimate_run_events(
                        model, pilot, time_s + 2 * MIN_TIME_BEFORE_FAULT_S
                    )
            for each in (x for x in cases if x.case.description.kind == "update"):
                each.work += REPLACEMENT_COST_IN_EVENTS * len(model.services[each.case.subject])

    def _list_required(self) -> list[CaseSeries]:
        """Return the worst zone and crash if they are affordable, and the worst update that is."""
        required, left = list[CaseSeries](), self._factor * self.runner.effort.required_case_events
        kinds = [
            x.case.description.kind for x in self.series if self._is_covered(x.case.description)
        ]
        for kind in dict.fromkeys((*kinds, *REQUIRED_KINDS)):
            cases = [each for each in self.series if each.case.description.kind == kind]
            is_choice = kind not in kinds
            most = left * (
                UPDATE_BUDGET_SHARE if is_choice and kind == "update" and required else 1
            )
            if is_choice and kind == "zone" and cases and cases[0].prediction.is_ongoing:
                # Screening is certain of this outcome, and a run would only add a lower bound.
                most = min(most, self.runner.effort.partial_matrix_events)
            fitting = (x for x in (cases if kind == "update" else cases[:1]) if x.work <= most)
            if worst := next(fitting, None):
                required.append(worst)
                left -= worst.work
        return required

    def _simulate_first_runs(self) -> bool:
        """Return whether all cases fit. A crash that does not is not passed by a less risky one."""
        batch = self._list_required()
        waiting = [each for each in self.series if each not in batch]
        while True:
            left, blocked = self.budget - self.work - sum(x.work for x in batch), set[str]()
            for each in waiting:
                if (kind := each.case.description.kind) not in blocked and each.work <= left:
                    batch.append(each)
                    left -= each.work
                elif each.case.nodes:
                    blocked.add(kind)
            if not batch:
                return not waiting
            # A long case that started last would keep one core busy while the others have no work.
            self.runner.executor.map(self._add_run, sorted(batch, key=lambda x: -x.work))
            waiting, batch = [each for each in waiting if each not in batch], []

    def _add_run(self, series: CaseSeries) -> bool:
        rule = StoppingRule.exactly(len(series.runs) + 1)
        # The runner's estimate is for the full load.
        if not series.runs and series.peak.gating == "none":
            rule = rule._replace(max_events=self._factor * self.runner.effort.required_case_events)
        evidence = self.runner.decide(series.peak.during(series.case), rule)
        if has_grown := evidence.runs > len(series.runs):
            series.update(evidence)
        return has_grown

    def _repeat(self, cases: Sequence[CaseSeries], budget: float) -> bool:
        """Give one more run to those cases that fit a budget, and return whether any got it."""
        batch = self._select(((each, each.work) for each in cases), budget)
        return any(self.runner.executor.map(self._add_run, batch))

    def _select(self, costs: Iterable[tuple[CaseSeries, float]], budget: float) -> list[CaseSeries]:
        batch, left = [], budget - self.work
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
            if row.kind == kind and 0 < len(series.runs) < max_runs
            if self._is_thorough
            or kind == "node"
            or row.outcome not in ("recovered", "unaffected")
            or row.jobs
            or row.sessions
            or (row.failed_requests.high or 0) >= MIN_COMPARED_OUTAGE_S * series.load_rps
        ]

    def _judge_aftermaths(self, cases: Sequence[CaseSeries], runs: int, budget: float) -> None:
        """Give the state after each case this many runs, as far as a budget in events allows."""
        planned, costs = {}, []
        for each in cases:
            # Only the state afterward shows whether a backlog shrinks or keeps growing.
            problems = {run.impact.problem.code for run in each.runs if run.impact.problem}
            missing = min(runs, len(each.runs)) - (each.after.runs if each.after else 0)
            # Runs that end well do not undo one that has failed.
            missing *= all(check.status != "fail" for check in each.checks)
            if missing > 0 and problems <= {CauseCode.BACKLOG}:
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
                series.after = self.runner.decide(planned[series], StoppingRule.exactly(total))
                missed = {each.status for each in series.checks if is_missed(each)}
                if "fail" in missed or not (missed or may_hang):
                    break

        self.runner.executor.map(follow, self._select(costs, budget))


def _estimate_gated_share(series: CaseSeries, reach: WorkloadReach) -> float:
    """Return about what fraction of all requests and calls a gated case still has."""
    case, traffic = series.case, series.screener.traffic
    is_entry = not traffic.entry_nodes.isdisjoint(case.nodes)
    touched = reach.list_reaching(
        (case.subject, *case.description.services, *["outside"] * is_entry)
    )
    failing = reach.list_reaching(series.prediction.screening.services_down)
    shares = dict.fromkeys(reach.gated, TRICKLE_FRACTION)
    for name in reach.gated if series.peak.gating == "busy" else shares.keys() & touched:
        share = 1 if name in reach.unpredictable else GATED_TIME_FRACTION
        share = OUTAGE_TIME_FRACTION if series.peak.gating == "outage" else share
        shares[name] = 1 if name in failing else share
    requests = traffic.requests_by_workload
    return sum(shares.get(x, 1) * rps for x, rps in requests.items()) / (
        sum(requests.values()) or 1
    )
