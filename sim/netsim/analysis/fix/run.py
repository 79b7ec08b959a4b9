"""Runs `netsim fix` and builds its result."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.advice.patch import Patcher
from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.steady_state import (
    get_peak_rates,
    list_workloads_counted_in_total_rps,
)
from netsim.analysis.failure_matrix.redundancy import list_redundancy_caveats
from netsim.analysis.fix.fixer import Aim, Fixer, FixGoals
from netsim.analysis.fix.result import FixData, FixManifest, GoalFigures, GoalName, GoalResult
from netsim.analysis.fix.verification import Verification
from netsim.analysis.loading import InputFiles, list_input_files, load
from netsim.analysis.result_base import get_hostnames, require_known_name
from netsim.analysis.run import Execution, ProgressCallbacks
from netsim.core.errors import EngineError
from netsim.core.file_patch import FilePatch
from netsim.core.messages import Message, message
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.results.thresholds.verdict import combine_statuses
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.overrides import Overrides
from netsim.scenario.safety import is_data_store, suggest_fix_for_stored_data
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import estimate_startup_ps
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.precompile import precompile_engine
from netsim.simulation.runner.run import catch_first_ctrl_c
from netsim.simulation.runner.threads import ThreadPool, resolve_parallel_job_count

#: The distance between the seeds of the search and of each verification. Users try 1, 2 and 3.
SEED_STEP = 1000


def fix(
    files: InputFiles,
    goals: FixGoals,
    *,
    overrides: Mapping[str, object] | Overrides | None,
    seed: int | None,
    execution: Execution,
    progress: ProgressCallbacks,
    on_step: Callable[[Message], None],
) -> tuple[FixData, FilePatch]:
    """Find and verify a patch, and return it with its evidence. `netsim.fix` has the details."""
    scenario = load(files, overrides)
    _validate(scenario, list_input_files(files), goals)
    patcher = Patcher(scenario, Overrides.coerce(overrides))
    precompile_engine(progress.on_compile, scenario)
    first_seed, started_at_s = scenario.seed if seed is None else seed, time.perf_counter()
    runners: list[TrialRunner] = []
    with (
        catch_first_ctrl_c() as interrupt,
        ThreadPool(resolve_parallel_job_count(execution.jobs), execution.dask_address) as pool,
    ):

        def create_runner(number: int) -> TrialRunner:
            runners.append(
                TrialRunner("fast", first_seed + number * SEED_STEP, pool, interrupt.is_set)
            )
            return runners[-1]

        fixer = Fixer(patcher, goals, create_runner, on_step)
        verification = fixer.find_patch()
        changes = tuple(map(fixer.describe_change, fixer.changes))
        patched, changed_goals = patcher.apply(fixer.changes), [each.goal for each in changes]
        results = [
            _describe_goal(aim, fixer.describe_original(aim), verification, patched)
            for aim in fixer.aims
            if aim.is_required or aim.name in changed_goals
        ]
        matrix, manual_steps = verification.matrix, tuple(fixer.find_manual_steps())
        notes = (
            warn_of_unchecked_starts(results, patched),
            verification.check_unlucky_placement(),
            matrix.failure_matrix_note,
        )
        is_interrupted = interrupt.is_set()
    patch, rates = patcher.build_patch(fixer.changes), get_peak_rates(scenario)
    status = combine_statuses(each.after.status for each in results if each.is_required)
    counted = list_workloads_counted_in_total_rps(scenario)
    old_price, new_price = (each.price and each.price.per_h for each in (scenario, patched))
    data = FixData(
        scenario=ScenarioIdentity(name=scenario.name, sha256=scenario.sha256),
        status="inconclusive" if is_interrupted else status,
        load_rps=sum(rates.get(name, 0.0) for name in counted) or None,
        goals=tuple(results),
        changes=changes,
        manual_steps=manual_steps,
        patch=patch.format_diff(),
        patch_folder=os.path.relpath(patch.folder),
        diff=patch.format_excerpt(),
        accepted=tuple(goals.accept),
        price_per_h=(old_price, new_price),
        currency=scenario.price.currency if scenario.price else None,
        failure_matrix=matrix.failure_matrix,
        notes=(*_list_caveats(fixer, patched), *filter(None, notes)),
        hostnames=get_hostnames(patched),
        manifest=FixManifest(
            seed=first_seed,
            verification_seed=runners[-1].seed,
            runs=sum(each.runs for each in runners) + matrix.trials,
            wall_s=time.perf_counter() - started_at_s,
            interrupted=is_interrupted,
        ),
    )
    return data, patch


def _validate(scenario: Scenario, files: list[str], goals: FixGoals) -> None:
    for file in files:
        if not os.path.isfile(file):
            raise EngineError(f"{file} cannot be patched: save it as a regular file first")
    for name in goals.accept:
        require_known_name("service", name, scenario.services)
    if goals.n_plus < 0:
        raise EngineError(f"--n-plus cannot be negative, got {goals.n_plus}")


def _describe_goal(
    aim: Aim, before: GoalFigures, verification: Verification, patched: Scenario
) -> GoalResult:
    after = verification.check(aim.goal, is_required=aim.is_required)[1] if aim.goal else aim.before
    if aim.name.kind == "thresholds" and (checks := verification.list_matrix_checks()):
        status = combine_statuses([after.status, *(each.status for each in checks)])
        after = after.model_copy(update={"status": status, "checks": (*after.checks, *checks)})
    return GoalResult(
        **dict(aim.name),
        is_required=aim.is_required,
        before=before,
        after=after,
        remedy=_suggest_remedy(aim.name, after, patched) if after.status == "fail" else None,
    )


def _suggest_remedy(goal: GoalName, after: GoalFigures, scenario: Scenario) -> Message | None:
    names = [goal.target] if goal.kind == "update" else after.services
    for name in filter(scenario.services.__contains__, names):
        # Shared storage lets a task move, but does not let two tasks overlap.
        if goal.kind == "update" and is_data_store(scenario, name):
            return message("fix.needs_failover", service=name)
        if remedy := suggest_fix_for_stored_data(scenario, name):
            return remedy
    return None


def warn_of_unchecked_starts(goals: Sequence[GoalResult], scenario: Scenario) -> Message | None:
    """Name the services whose updates passed, although Swarm publishes their tasks too early.

    Clients with a full pool open no connection during a short startup, which hides the gap.
    """
    passed = {g.target for g in goals if g.kind == "update" and g.after.status == "pass"}
    names = [
        name
        for name, spec in scenario.services.items()
        if name in passed and not (spec.enabled_healthcheck or spec.consume)
        if estimate_startup_ps(spec) and spec.image.listens_after
    ]
    return message("fix.unchecked_start", services=names) if names else None


def _list_caveats(fixer: Fixer, scenario: Scenario) -> Iterator[Message]:
    if any(each.cost != "free" for each in fixer.changes):
        yield message("fix.margin", utilization=TARGET_UTILIZATION)
    for name, group in fixer.patcher.apply(()).nodes.items():
        if group.machine and group.count < scenario.nodes[name].count:
            yield message("fix.other_machines", group=name)
    if fixer.patcher.apply(()).is_load_assumed:
        yield message("fix.load_assumed")
    if relative := [each.text for each in parse_thresholds(scenario) if each.relative]:
        yield message("fix.needs_baseline", thresholds=relative)
    if fixer.options.zero_downtime and (unreached := list_unreached_services(scenario)):
        yield message("fix.unreached", services=unreached)
    if fixer.options.n_plus:
        yield from list_redundancy_caveats(scenario, fixer.options.accept)
