"""Answers whether a swarm still meets its thresholds after any N of its nodes have crashed."""

from __future__ import annotations

from collections.abc import Collection, Container, Iterator
from dataclasses import replace
from functools import cache
from itertools import islice
from typing import NamedTuple

from netsim.analysis.advice.objectives import ServiceLevelObjectives
from netsim.analysis.advice.outcome import TrialOutcome
from netsim.analysis.advice.trial import Trial
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.failure_matrix.aftermath import simulate_aftermath
from netsim.analysis.failure_matrix.cases import (
    Case,
    explain_unsupported,
    list_managers,
    list_node_failures,
)
from netsim.analysis.failure_matrix.observation import FailureCaseRun, FailureCaseSimulator
from netsim.core.cause import Cause
from netsim.core.messages import Message, message
from netsim.network.model.entities import Model
from netsim.network.model.ranking import meets_constraints
from netsim.results.metrics.recovery import merge_recovery_outcomes
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.judge import judge
from netsim.scenario.schema.root import Scenario

#: Swarm breaks ties between nodes at random. With this many runs of a crash, a placement that it
#: chooses a third of the time is seen with a probability of 96%.
MIN_RESCHEDULING_RUNS = 8


class CrashOutcome(NamedTuple):
    """The verdict on the state after some nodes have crashed.

    Attributes:
        nodes: The nodes that crashed.
        outcome: The status, checks and reason.
        damage: What did not recover, such as a task that fits nowhere, even if all checks pass.
    """

    nodes: tuple[str, ...]
    outcome: TrialOutcome
    damage: Cause | None = None


def iter_crash_outcomes(
    runner: TrialRunner,
    objectives: ServiceLevelObjectives,
    healthy: Trial,
    size: int,
    max_runs: int,
    skip: Container[tuple[str, ...]] = (),
    *,
    accepted: Collection[str] = (),
) -> Iterator[CrashOutcome]:
    """Crash each distinct set of `size` nodes, the riskiest first, and judge what follows.

    Args:
        runner: Simulates the runs.
        objectives: The thresholds to meet.
        healthy: Runs of the scenario in its steady state, with all nodes up.
        size: The number of nodes that crash together.
        max_runs: The number of runs of a crash after which its outcome may remain inconclusive.
        skip: Sets of nodes whose outcome is already known.
        accepted: Services whose outage is accepted. Crashes that leave them no node are ignored.

    Raises:
        EngineError: There are too many sets.
    """
    model, baseline = healthy.model, healthy.records[0]
    if (managers := list_managers(model)) and 2 * size >= len(managers):
        # Running tasks may keep serving, but a swarm without a Raft majority never recovers.
        lost = message(
            "analysis.quorum_lost", remaining=len(managers[size:]), managers=len(managers)
        )
        yield CrashOutcome(tuple(managers[:size]), TrialOutcome("fail", reason=lost))
        return
    if reason := explain_unsupported(healthy.scenario):
        yield CrashOutcome((), TrialOutcome("inconclusive", reason=reason))
        return
    simulator = FailureCaseSimulator(runner, model, baseline)
    size = min(size, len(model.nodes))
    # A follower leaves the same nodes behind as the leader, after a shorter outage.
    for case in list_node_failures(model, baseline, size, with_followers=False):
        sole = set(accepted).intersection(case.services_only_on_this_node)
        others = [node for name, node in model.nodes.items() if name not in case.nodes]
        specs = (model.scenario.services[name] for name in sole)
        can_move = all(any(meets_constraints(node, spec) for node in others) for spec in specs)
        if can_move and case.nodes not in skip:
            crash = _evaluate_crash(simulator, objectives, case, max_runs)
            # A service that comes back elsewhere does not excuse the other effects of the crash.
            if not (
                crash.damage
                and crash.damage.code == "no_suitable_node"
                and crash.damage.where in sole
            ):
                yield crash


def list_redundancy_caveats(scenario: Scenario, accepted: Collection[str]) -> Iterator[Message]:
    """Yield what the state after a crash does not show: lost data, and the failover itself."""
    movable = (name for f in scenario.findings if f.code == "local-data" for name in f.subjects)
    declared = (name for name, spec in scenario.services.items() if spec.storage == "local")
    if names := [name for name in dict.fromkeys((*movable, *declared)) if name not in accepted]:
        yield message("analysis.data_stays_behind", services=names)
    yield message("analysis.steady_state_only")


def _evaluate_crash(
    simulator: FailureCaseSimulator, objectives: ServiceLevelObjectives, case: Case, max_runs: int
) -> CrashOutcome:
    runner, model, scenario = simulator.runner, simulator.model, simulator.model.scenario
    indexes = list(islice(case.iter_run_indexes(model, runner.seed), max_runs))
    first = simulator.observe(scenario, case, indexes[0])
    if first is None:
        reason = message("matrix.interrupted") if runner.stop() else message("matrix.never_settles")
        return CrashOutcome(case.nodes, TrialOutcome("inconclusive", reason=reason))

    @cache
    def observe(number: int) -> FailureCaseRun | None:
        return simulator.observe(scenario, first.case, indexes[number]) if number else first

    runs = [first]
    if case.description.services and not _list_failed_recoveries(model, first):
        runs += filter(
            None, runner.pool.map(observe, range(1, max_runs)[: MIN_RESCHEDULING_RUNS - 1])
        )
    state, cause = merge_recovery_outcomes([run.impact.outcome for run in runs])
    damage = None if state == "recovered" else cause
    # As in `netsim run`, one run without a recovery decides. Its aftermath shows the bottleneck.
    fatal = next((run for run in runs if _list_failed_recoveries(model, run)), None)

    def simulate(number: int) -> RunRecord | None:
        run = fatal or observe(number)
        return run and simulate_aftermath(runner, scenario, run)

    outcome = runner.evaluate(scenario, objectives, 1 if fatal else max_runs, simulate)
    if fatal:
        checks = [*outcome.checks, *_list_failed_recoveries(model, fatal)]
        outcome = TrialOutcome("fail", outcome.trial, checks, damage.message if damage else None)
    return CrashOutcome(case.nodes, outcome, damage)


def _list_failed_recoveries(model: Model, run: FailureCaseRun) -> list[ThresholdResult]:
    """Return the `recovers` checks that `netsim run` would fail for this run of a crash."""
    if run.impact.problem is None:
        return []
    checks = judge(compute_run_metrics(replace(model, scenario=run.scenario), [run.record]))
    return [each for each in checks if each.status == "fail" and each.metric.endswith(".recovers")]
