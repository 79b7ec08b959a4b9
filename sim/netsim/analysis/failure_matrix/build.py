"""Divides a budget of work among the cases of the failure matrix."""

from __future__ import annotations

import math
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from itertools import count, product

from netsim.analysis.advice.advise import AdviceLevel, CompletedSimulation
from netsim.analysis.advice.objectives import parse_scenario_threshold, remove_workloads
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.run_length import estimate_settling_ps
from netsim.analysis.experiment.steady_state import to_steady_state
from netsim.analysis.failure_matrix.aftermath import build_aftermath_scenario, simulate_aftermath
from netsim.analysis.failure_matrix.cases import (
    Case,
    explain_unsupported,
    list_cases,
    list_drains,
    list_zone_failures,
)
from netsim.analysis.failure_matrix.fixes import FixFinder
from netsim.analysis.failure_matrix.luck import count_runs_to_rule_out_luck
from netsim.analysis.failure_matrix.observation import (
    RECOVERY_CONFIRMATION_PERIOD_S,
    CostedResult,
    FailureCaseRun,
    FailureCaseSimulator,
)
from netsim.analysis.failure_matrix.overload import mark_overload
from netsim.analysis.failure_matrix.reproduction import describe_typical_run
from netsim.analysis.failure_matrix.rows import (
    add_thresholds,
    is_missed,
    mark_unreached_services,
)
from netsim.analysis.failure_matrix.screening import Prediction, Screener
from netsim.analysis.failure_matrix.selection import WorkloadReach, rank_cases
from netsim.analysis.failure_matrix.series import CaseSeries
from netsim.core.cause import CauseCode
from netsim.core.criteria import MAX_BASELINE_ERROR_RATE
from netsim.core.messages import Message, message
from netsim.core.process_pool import count_usable_cores, fork_background_workers
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model
from netsim.results.metrics.phases import find_typical_run
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import LEADER_TARGET, MIN_COMPARED_OUTAGE_S, FailureImpact
from netsim.results.schema.summary import Recommendation, Summary
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.failure_matrix import does_threshold_cover_case
from netsim.results.thresholds.judge import judge
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.threads import PendingCall, collect_results

#: The work after which no further case is started, in events. A thorough matrix also gets at least
#: this multiple of the events of the original runs.
MIN_EVENT_BUDGET_FOR_FIRST_RUNS, FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO = 25e6, 4
#: The work after which no case gets a further run. Breadth matters more than narrow intervals.
MIN_EVENT_BUDGET_FOR_REPEAT_RUNS, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO = 6e6, 2
#: A typical case simulates this long: detecting a dead node alone takes 15 to 20 s.
TYPICAL_FAILURE_CASE_DURATION_S = 35
#: The riskiest node failure and update are simulated whatever the budget, unless they need more
#: work than this, which takes about half a minute. A thorough matrix allows more.
REQUIRED_FAILURE_CASE_COUNT, MAX_SIM_EVENTS_PER_REQUIRED_CASE = 2, 50e6
#: A lasting outage that would cost this share of the budget gets only the workloads that it stops.
MAX_BUDGET_SHARE_OF_LASTING_OUTAGE = 0.2
#: Cases that run at the same time share the budget, but each may take this many typical lengths.
MIN_CASE_BUDGET_TO_TYPICAL_RATIO = 8
#: Both budgets grow by this factor with full advice, or if a threshold depends on the matrix.
THOROUGH_BUDGET_FACTOR = 10
#: Node failures get this many runs before an update gets a second one, because the time to detect
#: a failure is random, while one update already stops several tasks.
MIN_RUNS_PER_CASE = 3
#: The impact of an event cannot be measured if, with all nodes up, a swarm fails this threshold or
#: a default check of these kinds.
BASELINE_ERROR_THRESHOLD = f"*.errors < {MAX_BASELINE_ERROR_RATE:.0%}"
BASELINE_CHECKS = ("sustained", "connected", "capacity", BASELINE_ERROR_THRESHOLD)
MAX_BASELINE_DURATION_PS = 20 * PS_PER_S
#: Processes are forked only for swarms so small that a further copy needs little memory.
MAX_EVENTS_PER_FORKED_CASE, MAX_TASKS_TO_FORK, MAX_FORKED_WORKERS = 5e6, 300, 8


def count_useful_worker_processes(run: CompletedSimulation, threads: int) -> int:
    """Return how many processes to fork for the failure matrix, or 0 if threads are better.

    Cases of a small swarm spend about half their time in Python, which threads cannot share. The
    processes run alongside the `threads` of the other trials, so none are used if the user or the
    memory limits the number of jobs.
    """
    record = run.records[0]
    events = record.events * TYPICAL_FAILURE_CASE_DURATION_S * PS_PER_S / (record.simulated_ps or 1)
    is_small = events <= MAX_EVENTS_PER_FORKED_CASE and len(run.model.tasks) <= MAX_TASKS_TO_FORK
    can_fork = sys.platform == "linux" and threads >= count_usable_cores() > 1
    return min(threads, MAX_FORKED_WORKERS) if is_small and can_fork else 0


def add_failure_matrix(
    summary: Summary,
    run: CompletedSimulation,
    level: AdviceLevel,
    stop: Callable[[], bool],
    on_progress: Callable[[float], None],
) -> Summary:
    """Return a copy of the summary with the failure matrix and recommended fixes added.

    The failure matrix has a row for each case, with its impact on clients. This function screens
    all of them, and simulates as many as the budget allows.

    Args:
        summary: The summary of `run`.
        run: The finished runs of the user's scenario. Its own faults and operations are left out of
            the matrix.
        level: The effort to spend. "none" is like "quick", but tries no fixes.
        stop: Returns True to interrupt the simulation. The rows so far are kept.
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
    """
    with start_failure_matrix(run, level, stop, on_progress, summary.failing_workloads) as finish:
        return finish(summary)


@contextmanager
def start_failure_matrix(
    run: CompletedSimulation,
    level: AdviceLevel,
    stop: Callable[[], bool],
    on_progress: Callable[[float], None],
    failing_workloads: Sequence[str] = (),
    *,
    processes: int = 0,
) -> Iterator[Callable[[Summary], Summary]]:
    """Start simulating each node crash and rolling update in the background.

    Args:
        run: The finished runs of the user's scenario.
        level: The effort to spend, "quick" or "full".
        stop: Returns True to interrupt the simulation.
        on_progress: Receives the fraction of the work that is done, from 0 to 1.
        failing_workloads: Workloads to leave out because they fail at any load.
        processes: The number of low-priority processes to fork for the cases, which requires that
            no simulation is in progress. With 0, the cases share the threads of `run`.

    Yields:
        A function that finishes the simulations. It takes a summary and returns a copy with their
        results (the failure matrix) and the recommended fixes added.
    """
    is_thorough = level == "full" or any(
        parse_scenario_threshold(run.scenario, text).kind == "failure_matrix"
        for text in run.scenario.thresholds
    )
    scenario = to_steady_state(remove_workloads(run.scenario, failing_workloads))
    # With processes, the threads only wait for them, and keep the next case ready.
    threads = processes + 2 if processes else run.threads
    # The runner ends its threads first, which makes the processes stop.
    with (
        ExitStack() as stack,
        TrialRunner("fast", run.records[0].seed, threads, stop) as runner,
    ):
        runner.share_packet_routes(run.model)
        observer = _create_failure_case_simulator(scenario, run, runner)
        if isinstance(observer, Message):
            yield lambda summary: summary.model_copy(update={"failure_matrix_note": observer})
            return
        # One core stays free for the capacity search, until the caller waits for the matrix.
        slots = threading.Semaphore(max(1, processes - 1))
        function = observer.call_separately
        workers = fork_background_workers(function, processes, runner.stop, slots)
        call_in_worker = stack.enter_context(workers) if processes else None
        builder = _FailureMatrixBuilder(
            observer, call_in_worker, run, on_progress, is_thorough=is_thorough
        )
        simulate = partial(builder.simulate_cases_and_fixes, level)
        result = runner.pool.start(simulate).result if processes else simulate

        def finish(summary: Summary) -> Summary:
            slots.release(processes + 1)
            return _add_to_summary(summary, builder, result())

        yield finish


def _add_to_summary(
    summary: Summary, builder: _FailureMatrixBuilder, fixes: Sequence[Recommendation]
) -> Summary:
    runner, stop = builder.observer.runner, builder.observer.runner.stop
    scenario = builder.observer.model.scenario
    rows = builder.list_rows_worst_first()
    recommendations = list(summary.recommendations)
    for fix in filter(builder.is_applicable, fixes):
        if not stop() and all(fix.set != other.set for other in recommendations):
            recommendations.append(fix)
    screened = [series for _, series in rows if not series.runs]
    screened.sort(key=lambda series: -series.prediction.screening.requests_at_risk)
    skipped = tuple(series.case.description for series in screened)
    note = message("matrix.over_budget", skipped=len(skipped), total=len(rows))
    if stop():
        note = message("matrix.interrupted")
    return summary.model_copy(
        update={
            "failure_matrix": mark_unreached_services(
                (builder.add_typical_run(*each) for each in rows), scenario
            ),
            "unreached_services": tuple(list_unreached_services(scenario)),
            "failure_matrix_skipped": skipped,
            "failure_matrix_note": note if skipped else None,
            "recommendations": tuple(recommendations),
            "trials": summary.trials
            + runner.runs
            + sum(s.simulation_count for s in builder.series),
        }
    )


def _create_failure_case_simulator(
    scenario: Scenario, run: CompletedSimulation, runner: TrialRunner
) -> FailureCaseSimulator | Message:
    """Create the object that simulates node failures and updates for the failure matrix.

    Returns a message with the reason instead if that is impossible or meaningless, for example
    because the scenario already fails without any fault.
    """
    if reason := explain_unsupported(scenario):
        return reason
    model = run.model
    baseline: RunRecord | None = run.records[0]
    if run.scenario.has_planned_events or scenario.workloads != run.scenario.workloads:
        duration_ps = min(scenario.duration, MAX_BASELINE_DURATION_PS)
        short = scenario.model_copy(update={"duration": duration_ps})
        try:
            model, baseline = build_model(scenario), runner.simulate(short, "fast", 0)
        except ScenarioError:  # For example, the replicas of an autoscaler fill a subnet.
            return message("matrix.already_failing")
    if baseline is None:
        return message("matrix.interrupted")
    lenient = scenario.with_thresholds([BASELINE_ERROR_THRESHOLD] if scenario.load else [])
    checks = _judge_runs(replace(model, scenario=lenient), [baseline])
    if any(each.status == "fail" and each.text.endswith(BASELINE_CHECKS) for each in checks):
        return message("matrix.already_failing")
    return FailureCaseSimulator(runner, replace(model, scenario=scenario), baseline)


def _judge_runs(model: Model, records: Sequence[RunRecord]) -> list[ThresholdResult]:
    scenario = model.scenario.model_copy(update={"duration": records[0].duration_ps})
    return judge(compute_run_metrics(replace(model, scenario=scenario), records))


def _observe_case(
    observer: FailureCaseSimulator, case: Case, run_index: int, *budgets: float
) -> FailureCaseRun | None:
    return observer.observe(observer.model.scenario, case, run_index, *budgets)


def _observe_aftermath(observer: FailureCaseSimulator, run: FailureCaseRun) -> RunRecord | None:
    return simulate_aftermath(observer.runner, observer.model.scenario, run)


class _FailureMatrixBuilder:
    """Builds the failure matrix by screening all cases, and simulating the riskiest first.

    Runs are simulated in parallel batches, and the first batch starts at once. Each batch is chosen
    from the work of the earlier ones, so the result does not depend on the number of threads.
    """

    def __init__(
        self,
        observer: FailureCaseSimulator,
        call_in_worker: Callable[..., CostedResult] | None,
        run: CompletedSimulation,
        on_progress: Callable[[float], None],
        *,
        is_thorough: bool,
    ) -> None:
        self.observer, self.seed, self._original = observer, observer.runner.seed, run.scenario
        self._has_workers, self._is_thorough = call_in_worker is not None, is_thorough
        self._call = call_in_worker or partial(observer.call_separately, observer.runner.stop)
        self.max_runs = max(MIN_RUNS_PER_CASE, len(run.records))
        events = sum(record.events for record in run.records)
        factor = THOROUGH_BUDGET_FACTOR if is_thorough else 1
        self.first_runs_budget = factor * max(
            MIN_EVENT_BUDGET_FOR_FIRST_RUNS,
            is_thorough * FIRST_RUNS_TO_ORIGINAL_EVENTS_RATIO * events,
        )
        self.further_runs_budget = factor * max(
            MIN_EVENT_BUDGET_FOR_REPEAT_RUNS, FURTHER_RUNS_TO_ORIGINAL_EVENTS_RATIO * events
        )
        self.further_runs_budget = min(self.further_runs_budget, self.first_runs_budget)
        self._last_resort = factor * MAX_SIM_EVENTS_PER_REQUIRED_CASE
        self.series = self._screen_cases(run)
        before = run.records if observer.baseline is run.records[0] else [observer.baseline]
        # Thresholds on events or on a baseline have no value without them.
        self._unmet_before = {
            each.text
            for each in _judge_runs(observer.model, before)
            if is_missed(each) or (each.value is None and not each.implicit)
        }
        self._waiting = self.series[REQUIRED_FAILURE_CASE_COUNT:]
        required = self.series[:REQUIRED_FAILURE_CASE_COUNT]
        batch = required + self._take_cases_within_budget(required)
        typical_work = observer.estimate_cost_in_events(TYPICAL_FAILURE_CASE_DURATION_S)
        runs = min(self.further_runs_budget / typical_work, len(batch) * self.max_runs)
        expected_s, seconds = max(len(batch), runs) * TYPICAL_FAILURE_CASE_DURATION_S, count(1)
        observer.on_second = lambda: on_progress(min(next(seconds) / expected_s, 0.95))
        self._first_batch = self._start_first_runs(batch, len(required))

    def _screen_cases(self, run: CompletedSimulation) -> list[CaseSeries]:
        """Return all cases with their predictions and costs, in the order of their simulation."""
        model, scenario = self.observer.model, self.observer.model.scenario
        is_same = self.observer.baseline is run.records[0]  # Its demand is then known already.
        self._screener = Screener(model, compute_demand(run.model if is_same else model))
        cases = list_cases(model, self.observer.baseline)
        cases += list_zone_failures(model) + list_drains(model)
        predictions = {case: self._screener.predict(case) for case in cases}
        thresholds = (parse_scenario_threshold(scenario, text) for text in scenario.thresholds)
        self._thresholds = [each for each in thresholds if each.kind == "failure_matrix"]
        self._before_s = estimate_settling_ps(scenario) / PS_PER_S
        self._before_s += self.observer.estimate_pool_cycle_s(scenario)
        ranked = [(case, predictions[case]) for case in rank_cases(predictions, self._thresholds)]
        if sum(self._estimate_work(*each) for each in ranked) > self.first_runs_budget:
            reach = WorkloadReach(model, self._screener.traffic.requests_by_workload)
            ranked = [(self._leave_out_workloads(*each, reach), each[1]) for each in ranked]
        return [
            CaseSeries(
                case,
                prediction,
                case.iter_run_indexes(model, self.seed),
                work=self._estimate_work(case, prediction),
            )
            for case, prediction in ranked
        ]

    def _estimate_work(self, case: Case, prediction: Prediction | None = None) -> float:
        """Estimate the events of one run. Without a prediction, the run has a typical length."""
        duration_s: float = TYPICAL_FAILURE_CASE_DURATION_S
        if prediction:
            duration_s = prediction.duration_s + RECOVERY_CONFIRMATION_PERIOD_S
        return self.observer.estimate_cost_in_events(self._before_s + duration_s, case.load_share)

    def _leave_out_workloads(
        self, case: Case, prediction: Prediction, reach: WorkloadReach
    ) -> Case:
        """Return a case without the workloads that cannot change its result."""
        row, screening = case.description, prediction.screening
        is_costly = self._estimate_work(case, prediction) > (
            MAX_BUDGET_SHARE_OF_LASTING_OUTAGE * self.first_runs_budget
        )
        is_entry = not self._screener.traffic.entry_nodes.isdisjoint(case.nodes)
        if row.kind == "node" and prediction.is_ongoing and screening.services_down and is_costly:
            left_out = reach.list_untouched(screening.services_down)
        elif row.kind in ("zone", "drain") or is_entry or "utilization" in screening.doubts:
            return case
        else:
            left_out = reach.list_untouched((case.subject, *row.services))
        return replace(case, left_out=left_out, load_share=reach.compute_share_without(left_out))

    def _take_cases_within_budget(self, planned: Sequence[CaseSeries] = ()) -> list[CaseSeries]:
        """Remove and return the next cases that fit the budget, besides those that are planned.

        A case that does not fit is not passed by a less risky one of its kind.
        """

        def get_work(series: CaseSeries) -> float:
            if series.case.description.kind != "update":
                return series.work
            longest = MIN_CASE_BUDGET_TO_TYPICAL_RATIO * self._estimate_work(series.case)
            return min(series.work, longest)  # A longer update is cut down.

        left = self.first_runs_budget - self.observer.work - sum(map(get_work, planned))
        batch, waiting, blocked = [], [], set[str]()
        for series in self._waiting:
            if series.case.description.kind not in blocked and get_work(series) <= left:
                batch.append(series)
                left -= get_work(series)
            else:
                waiting.append(series)
                blocked.add(series.case.description.kind)
        self._waiting = waiting
        return batch

    def _start_first_runs(
        self, batch: Sequence[CaseSeries], required_count: int = 0
    ) -> list[PendingCall[float]]:
        """Start the first run of each case in `batch`, in the thread pool.

        The first `required_count` of them may exceed the budget. Each returned call gives the cost
        of its run in simulated events.
        """
        left, calls = self.first_runs_budget - self.observer.work, []
        # A long case that started last would keep one core busy while the others have no work.
        for position, series in sorted(enumerate(batch), key=lambda item: -item[1].work):
            typical, kind = self._estimate_work(series.case), series.case.description.kind
            share = max(left / len(batch), MIN_CASE_BUDGET_TO_TYPICAL_RATIO * typical)
            allowance, last_resort = min(left, share), 0.0
            if position < required_count:
                # An update can be cut down to a typical length, but other cases cannot.
                last_resort = self._last_resort
                needed = typical if kind == "update" else math.inf
                allowance = max(allowance, min(needed, last_resort))
                if (typical if kind == "update" else series.work) > allowance:
                    continue
            add_run = partial(self._add_run, series, allowance, last_resort)
            calls.append(self.observer.runner.pool.start(add_run))
        return calls

    def simulate_cases_and_fixes(self, level: AdviceLevel) -> list[Recommendation]:
        """Fill in the rows, and return the fixes that help the worst of them."""
        self._simulate_cases()
        finder = FixFinder(self.observer, self.first_runs_budget)
        return list(finder.find(self.list_rows_worst_first(), level))

    def is_applicable(self, fix: Recommendation) -> bool:
        """Return False for a fix that sets replicas which an autoscaler would change back."""
        autoscaled = (name for name, spec in self._original.services.items() if spec.autoscale)
        return not any(format_key_path(("services", x, "replicas")) in fix.set for x in autoscaled)

    def _simulate_cases(self) -> None:
        """Simulate each case once, then repeat them while the budget lasts."""
        observer = self.observer
        observer.work += sum(collect_results(self._first_batch))
        while batch := self._take_cases_within_budget():
            observer.work += sum(collect_results(self._start_first_runs(batch)))
        if self._waiting and not self._is_thorough:  # The few simulated cases are expensive.
            self.further_runs_budget = MIN_EVENT_BUDGET_FOR_REPEAT_RUNS
        self._repeat_lucky_cases()
        # Only a node with tasks leaves the swarm with less capacity.
        with_tasks = [
            each for each in self.series if each.case.nodes and each.case.description.services
        ]
        # If the budget is already too small, only a resource that may be busy justifies more.
        urgent = [
            each
            for each in with_tasks
            if not self._waiting or "utilization" in each.prediction.screening.doubts
        ]
        drains = (self.add_typical_run(x.row, x) for x in self.series if x.case.drained)
        if any(row.imbalance and row.imbalance.utilization_after >= 1 for row in drains):
            urgent += (each for each in self.series if each.case.drained)
        self._judge_aftermaths(urgent, 1, observer.work + self.first_runs_budget)
        kinds = ("node", "zone", "update", "drain")
        for runs, kind in product((MIN_RUNS_PER_CASE, self.max_runs), kinds):
            while batch := self._choose_cases_to_repeat(kind, runs):
                observer.work += sum(observer.runner.pool.map(self._add_run, batch))
        self._judge_aftermaths(self.series, 1, self.further_runs_budget)
        for runs in range(2, MIN_RUNS_PER_CASE + 1):  # Swarm can choose other nodes in each run.
            self._judge_aftermaths(with_tasks, runs, self.further_runs_budget)

    def _repeat_lucky_cases(self) -> None:
        """Repeat the cases that may have ended well only by luck, within the budget."""
        observer = self.observer
        lucky = [
            each
            for each in self.series
            if each.row.outcome == "unaffected"
            or (each.runs and each.case.nodes and each.row.outcome == "recovered")
        ]
        for each in lucky:
            each.require_runs(count_runs_to_rule_out_luck(observer.model, each.case))
        while lucky := [each for each in lucky if each.attempt_count < each.required_runs]:
            if observer.work + sum(each.work for each in lucky) > self.first_runs_budget:
                break
            observer.work += sum(observer.runner.pool.map(self._add_run, lucky))

    def _judge_aftermaths(self, cases: list[CaseSeries], runs: int, budget: float) -> None:
        """Judge the state after `runs` runs of each case, as far as a budget in events allows."""
        observer, batch, planned_work = self.observer, [], self.observer.work
        for series in cases:
            # Only the aftermath shows whether a backlog shrinks or keeps growing.
            problems = {run.impact.problem.code for run in series.runs if run.impact.problem}
            if (
                problems <= {CauseCode.BACKLOG}
                and not series.case.left_out
                and len(series.aftermaths) < runs <= len(series.runs)
            ):
                after = build_aftermath_scenario(observer.model.scenario, series.runs[0])
                work = observer.estimate_cost_in_events(
                    (after.warmup_ps + after.duration) / PS_PER_S
                )
                if planned_work + work <= budget:
                    batch.append(series)
                    planned_work += work
        observer.work += sum(observer.runner.pool.map(self._add_aftermath, batch))

    def _add_aftermath(self, series: CaseSeries) -> float:
        """Judge the state after one more run, or several if a miss is in doubt. Return the cost."""
        model, work = self.observer.model, 0.0
        # A drain is too long to repeat outside the budget.
        max_runs = len(series.runs) if series.case.drained else MIN_RUNS_PER_CASE
        for number in range(len(series.aftermaths), max_runs):
            work += self._add_run(series) if number == len(series.runs) else 0
            run = series.choose_run_to_follow()
            if not (record := run and self._call(_observe_aftermath, run)[0]):
                break
            work += record.events + self.observer.estimate_cost_in_events(0) / 2
            series.simulation_count += 1
            series.aftermaths.append(record)
            checks = _judge_runs(model, series.aftermaths)
            series.checks = [each for each in checks if each.text not in self._unmet_before]
            if {each.status for each in series.checks if is_missed(each)} != {"inconclusive"}:
                break
        return work

    def _choose_cases_to_repeat(self, kind: str, max_runs: int) -> list[CaseSeries]:
        """Return the cases of one `kind` that get one more run, the worst first.

        Each run is assumed to cost as much as the last one of its case.
        """
        batch, planned_work = [], self.observer.work
        for series in self._list_cases_worth_repeating():
            if (
                series.case.description.kind == kind
                and series.attempt_count < max_runs
                and planned_work + series.work <= self.further_runs_budget
            ):
                batch.append(series)
                planned_work += series.work
        return batch

    def _list_cases_worth_repeating(self) -> list[CaseSeries]:
        """Return the simulated cases whose precision matters, the worst first.

        Unless the matrix must be thorough, that leaves out updates that clearly fail too few
        requests to count in a comparison, and the crashes of the Raft leader that the matrix does
        not show because another manager's is worse.
        """
        if self._is_thorough:
            simulated = (series for series in self.series if series.runs)
            return sorted(simulated, key=lambda series: series.row.severity, reverse=True)
        return [
            series
            for row, series in self.list_rows_worst_first()
            if series.runs
            if row.kind == "node"
            or row.outcome not in ("recovered", "unaffected")
            or row.jobs
            or row.sessions
            or (row.failed_requests.high or 0) >= MIN_COMPARED_OUTAGE_S * self.observer.load_rps
        ]

    def _add_run(self, series: CaseSeries, *budgets: float) -> float:
        """Simulate a node failure or update once more, and return the cost in simulated events.

        The run is appended to `series`. `budgets` are the optional `max_work` and
        `fallback_event_budget` of `FailureCaseSimulator.observe`. Any thread can call this method.
        """
        observer, stop = self.observer, self.observer.runner.stop
        series.attempt_count += 1
        if stop():
            return 0.0
        index = next(series.run_indexes)
        run, work, simulation_count = self._call(_observe_case, series.case, index, *budgets)
        series.simulation_count += simulation_count
        if run:
            series.add(run, work)
            for _ in range(round(run.observed_s) if self._has_workers else 0):
                observer.on_second()  # A worker cannot report its progress.
        return work

    def list_rows_worst_first(self) -> list[tuple[FailureImpact, CaseSeries]]:
        """Return the row and the runs of each case, worst first.

        Of the crashes of the Raft leader, it keeps the one with the worst outcome, the one that
        fails the most requests, and all that a threshold covers. One that is merely expected to
        recover gives way to one that was simulated.
        """
        scenario = self.observer.model.scenario
        rows = [(mark_overload(add_thresholds(x.row, x.checks), scenario), x) for x in self.series]
        rows.sort(key=lambda pair: pair[0].severity, reverse=True)
        leaders = [row for row, _ in rows if (row.kind, row.target) == ("node", LEADER_TARGET)]
        leaders.sort(key=lambda row: (row.method, row.outcome) == ("screened", "recovered"))
        most_harmful = max(leaders, key=lambda row: row.harm_to_clients, default=None)
        hidden = {
            id(row)
            for row in leaders[1:]
            if row is not most_harmful
            and not any(does_threshold_cover_case(each, row) for each in self._thresholds)
        }
        return [pair for pair in rows if id(pair[0]) not in hidden]

    def add_typical_run(self, row: FailureImpact, series: CaseSeries) -> FailureImpact:
        """Return a copy of a row that says how to repeat it as a plain run."""
        if not series.runs:
            return row
        run = series.runs[find_typical_run([each.impact for each in series.runs])]
        update: dict[str, object] = {}
        if not row.target.startswith("engine.labels."):  # A scenario cannot select such a zone.
            update["typical_run"] = describe_typical_run(self._original, self.observer.model, run)
        if row.kind == "drain" and (services := run.record.final_services):
            placement = {name: each.nodes for name, each in services.items()}
            update["imbalance"] = self._screener.measure_imbalance(placement)
        return row.model_copy(update=update)
