"""Runs `netsim fix` and builds its result."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress

from netsim.analysis.answer.plan import simulate_matrix
from netsim.analysis.capacity.assumption_ranges import describe_guesses
from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION
from netsim.analysis.experiment.allowances import load_allowances
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.judging import judge_matrix
from netsim.analysis.experiment.models import own_invalid_variants
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.experiment.stopping import EVENT
from netsim.analysis.experiment.time_limit import limit_time
from netsim.analysis.first_estimate import estimate_capacity
from netsim.analysis.fix.fixer import Aim, Fixer
from netsim.analysis.fix.goals import asks_only_for_load
from netsim.analysis.fix.result import (
    Alternative,
    FixData,
    FixManifest,
    GoalFigures,
    GoalName,
    GoalResult,
    ManualStep,
)
from netsim.analysis.goals.spares import list_redundancy_caveats
from netsim.analysis.inputs.loading import InputFiles, list_input_files, load
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.recommend.patch import Patcher
from netsim.analysis.result_base import get_hostnames, require_known_name
from netsim.core.errors import EngineError
from netsim.core.file_patch import FilePatch
from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path
from netsim.network.build import build_model
from netsim.network.limits.base import NEAR_LIMIT_USAGE_FRACTION
from netsim.results.cost import estimate_price
from netsim.results.docker_releases import list_newer_release_notes
from netsim.results.findings import collect_findings
from netsim.results.problems import list_problems
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.results.schema.summary import Summary
from netsim.results.schema.thresholds import combine_statuses
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import Finding
from netsim.scenario.goals import Goals
from netsim.scenario.load_factor import list_counted_workloads
from netsim.scenario.named_files import split_stack_name
from netsim.scenario.overrides import Overrides
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.problems import ScenarioError
from netsim.scenario.safety import get_storage, is_data_store, suggest_fix_for_stored_data
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import estimate_startup_ps
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.precompile import precompile_engine


def fix(
    files: InputFiles,
    goals: Goals,
    *,
    overrides: Mapping[str, object] | Overrides | None,
    seed: int | None,
    execution: Execution,
    progress: ProgressCallbacks,
    on_step: Callable[[Message], None],
    max_time_s: float | None = None,
) -> tuple[FixData, FilePatch]:
    """Find and verify a patch, and return it with its evidence. `netsim.fix` has the details."""
    scenario = load(files, overrides)
    _validate(scenario, [split_stack_name(x)[1] for x in list_input_files(files)], goals)
    goals = goals.include(parse_thresholds(scenario))
    patcher = Patcher(scenario, Overrides.coerce(overrides))
    precompile_engine(progress.on_compile, scenario)
    first_seed = scenario.seed if seed is None else seed
    started_at_s = time.perf_counter()
    results = list[GoalResult]()
    manual_steps = list[ManualStep]()
    notes = list[Message | None]()
    notes += list_newer_release_notes(map(scenario.release, scenario.nodes))
    matrix = Summary()
    with (
        own_invalid_variants(scenario),
        open_runner(
            execution, first_seed, "fast", allowances=load_allowances().for_search()
        ) as runner,
        limit_time(runner, max_time_s) as ending,
    ):
        fixer = Fixer(patcher, goals, runner, on_step)
        fixer.find_patch()
        changed = [fixer.describe_change(each).goal for each in fixer.changes]
        results += (
            _describe_goal(fixer, x) for x in fixer.aims if x.is_required or x.name in changed
        )
        base = fixer.original.experiment
        if not asks_only_for_load(goals, scenario):
            on_step(message("fix.remaining"))
            matrix = simulate_matrix(runner, fixer.original)
        results[0] = _add_checks(results[0], judge_matrix(base, matrix))
        results = [check_against_matrix(each, matrix.failure_matrix) for each in results]
        notes.append(_warn_of_few_runs(results, EVENT.runs))
        notes.append(warn_of_unchecked_starts(results, base.scenario))
        notes += [matrix.failure_matrix_note, _warn_of_next_limit(fixer.original)]
        manual_steps += fixer.find_manual_steps()
    changes = tuple(map(fixer.describe_change, fixer.changes))
    patched = patcher.apply(fixer.changes)
    patch = patcher.build_patch(fixer.changes)
    rates = get_peak_rates(scenario)
    status = combine_statuses(each.after.status for each in results if each.is_required)
    counted = list_counted_workloads(scenario)
    data = FixData(
        scenario=ScenarioIdentity(name=scenario.name, sha256=scenario.sha256),
        status="inconclusive" if ending.is_early else status,
        load_rps=sum(rates.get(name, 0.0) for name in counted) or None,
        goals=tuple(results),
        thresholds=tuple(goals.list_thresholds()),
        changes=changes,
        manual_steps=tuple(manual_steps),
        patch=patch.format_diff(),
        patch_folder=make_relative_path(patch.folder),
        diff=patch.format_excerpt(),
        accepted=tuple(goals.accept),
        price_per_h=(_estimate_price_per_h(scenario), _estimate_price_per_h(patched)),
        currency=scenario.price.currency if scenario.price else None,
        failure_matrix=matrix.failure_matrix,
        problems=list_problems(matrix, _collect_findings(patched)),
        guesses=describe_guesses(scenario),
        notes=(*_list_caveats(fixer, patched), *filter(None, notes)),
        hostnames=get_hostnames(patched),
        manifest=FixManifest(
            seed=first_seed,
            verification_seed=first_seed + fixer.seed_offset,
            runs=runner.runs,
            wall_s=time.perf_counter() - started_at_s,
            interrupted=ending.interrupted,
            timed_out=ending.timed_out,
        ),
    )
    return data, patch


def _collect_findings(scenario: Scenario) -> list[Finding]:
    with suppress(ScenarioError):  # The goal on the thresholds says that tasks do not fit.
        return collect_findings(build_model(scenario, audit=True))
    return []


def _validate(scenario: Scenario, files: list[str], goals: Goals) -> None:
    for file in files:
        if not os.path.isfile(file):
            raise EngineError(f"{file} cannot be patched: save it as a regular file first")
    for name in goals.accept:
        require_known_name("service", name, scenario.services)
    if goals.n_plus < 0:
        raise EngineError(f"--n-plus cannot be negative, got {goals.n_plus}")


def _add_checks(goal: GoalResult, evidence: Evidence) -> GoalResult:
    status = combine_statuses([goal.after.status, evidence.status])
    update = {"status": status, "checks": (*goal.after.checks, *evidence.checks)}
    return goal.model_copy(update={"after": goal.after.model_copy(update=update)})


def check_against_matrix(goal: GoalResult, rows: Sequence[FailureImpact]) -> GoalResult:
    """Return an update's goal as missed if the matrix of the same files has seen a loss."""
    own = (
        each for each in rows if each.kind == goal.kind == "update" and each.target == goal.target
    )
    lost = max(
        (each.failed.value or 0 for each in own if each.method in ("simulated", "approximate")),
        default=0,
    )
    if not lost or goal.after.status == "fail":
        return goal
    update = {"status": "fail", "failed_requests": lost, "reason": message("fix.lost_in_matrix")}
    after = goal.after.model_copy(update=update)
    return goal.model_copy(update={"after": after, "alternatives": ()})


def _warn_of_few_runs(goals: Sequence[GoalResult], usual_runs: int) -> Message | None:
    updates = (each for each in goals if each.kind == "update" and each.is_required)
    names = [x.target for x in updates if x.after.status == "pass" and x.after.runs < usual_runs]
    return message("fix.few_runs", services=names, runs=usual_runs) if names else None


def _describe_goal(fixer: Fixer, aim: Aim) -> GoalResult:
    before = fixer.describe_original(aim)
    after = fixer.verify(aim)
    patched = fixer.patcher.apply(fixer.changes)
    alternatives = list[Alternative]()
    holds = after.status == "pass"
    for each in fixer.alternatives:
        if each.name == aim.name and (holds or len(each.alternative) == 1):
            figures = fixer.verify(each)
            alternatives.append(Alternative(values=dict(each.alternative), after=figures))
            holds &= figures.status == "pass"
    if after.status == "pass" and not holds:
        after = after.model_copy(
            update={"status": "inconclusive", "reason": message("fix.guessed")}
        )
    return GoalResult(
        **dict(aim.name),
        is_required=aim.is_required,
        before=before,
        after=after,
        alternatives=tuple(alternatives),
        remedy=_suggest_change(aim.name, after, patched) if after.status == "fail" else None,
    )


def _suggest_change(goal: GoalName, after: GoalFigures, scenario: Scenario) -> Message | None:
    names = [goal.target] if goal.kind == "update" else after.services
    for name in names:
        if name not in scenario.services:
            continue
        # Shared storage lets a task move, but does not let two tasks overlap.
        if goal.kind == "update" and is_data_store(scenario, name):
            return message("fix.needs_failover", service=name)
        # An update stays on its node, so a copy of plain files elsewhere would not help it.
        if goal.kind == "update" and get_storage(scenario, name) == "local":
            continue
        if hint := suggest_fix_for_stored_data(scenario, name):
            return hint
    return None


def warn_of_unchecked_starts(goals: Sequence[GoalResult], scenario: Scenario) -> Message | None:
    """Name the services whose updates passed, although Swarm publishes their tasks too early.

    Clients with a full pool open no connection during a short startup, which hides the gap.
    """
    passed = {g.target for g in goals if g.kind == "update" and g.after.status == "pass"}
    names = [
        name
        for name, spec in scenario.services.items()
        if name in passed and not (spec.readiness_check or spec.consume)
        if estimate_startup_ps(spec) and spec.image.listens_after
    ]
    return message("fix.unchecked_start", services=names) if names else None


def _estimate_price_per_h(scenario: Scenario) -> float | None:
    price = estimate_price(scenario)
    return price.per_h if price else None


def _warn_of_next_limit(patched: Evidence) -> Message | None:
    """Name the busiest resource at the peak if the patch leaves it less than the usual margin."""
    estimate = estimate_capacity(patched.metrics.model) if patched.metrics else None
    if not estimate:
        return None
    busiest = estimate.busiest
    if busiest.utilization <= NEAR_LIMIT_USAGE_FRACTION:
        return None
    return message("fix.next_limit", resource=busiest.name, utilization=busiest.utilization)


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
    for old, new in fixer.patcher.list_raised_versions(fixer.changes):
        yield message("fix.raised_version", old=old, new=new)
    if fixer.options.zero_downtime:
        unreached = list_unreached_services(scenario)
        if unreached:
            yield message("fix.unreached", services=unreached)
    if fixer.options.n_plus:
        yield from list_redundancy_caveats(scenario, fixer.options.accept)
