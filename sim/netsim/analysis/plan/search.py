"""Runs the search that answers a `netsim plan` question, and builds its result."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from netsim.analysis.advice.change import ScenarioChange
from netsim.analysis.advice.patch import describe_edits
from netsim.analysis.experiment.effort import Effort
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.rates import has_only_users_without_think_time
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.loading import InputFiles, load
from netsim.analysis.plan.catalog import MachineType, load_machine_types
from netsim.analysis.plan.cheapest import CheapestMachineSearch, compute_cpu_demand
from netsim.analysis.plan.forecast import DEFAULT_MONTHS, MAX_MONTHS, Forecaster
from netsim.analysis.plan.planner import CapacityPlanner, SearchOptions, get_scalable_load
from netsim.analysis.plan.result import (
    PlanCandidate,
    PlanData,
    PlanManifest,
    PlanPoint,
    PlanPrice,
    PlanQuestion,
    PlanSummary,
)
from netsim.analysis.plan.sizing import size_services
from netsim.analysis.plan.thresholds import expand_thresholds
from netsim.analysis.plan.variants import (
    add_nodes,
    choose_nodes_to_remove,
    lacks_nodes,
    remove_nodes,
)
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.result_base import get_hostnames, require_known_name
from netsim.analysis.search.goals import NPlus, list_redundancy_caveats, must_survive_spine
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import Message, message
from netsim.core.prices import parse_price
from netsim.network.build import build_model
from netsim.results.cost import estimate_price
from netsim.results.docker_releases import list_newer_release_notes
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.scenario.instance_types import load_machine_catalog
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.engines import resolve_engine
from netsim.simulation.runner.precompile import precompile_engine

#: The further load and memory that the cheapest machines allow for, as a fraction.
DEFAULT_MARGIN, MAX_MARGIN = 0.2, 10.0


def plan(
    file: InputFiles,
    question: PlanQuestion,
    *,
    thresholds: Sequence[str],
    overrides: Mapping[str, object] | Overrides | None,
    search: SearchOptions,
    execution: Execution,
    progress: ProgressCallbacks,
    catalog: str | os.PathLike[str] | None = None,
) -> PlanData:
    """Answer a capacity question. `netsim.plan` documents the arguments."""
    _validate_plan_goal(question, has_catalog=catalog is not None)
    group = question.min_nodes if question.cheapest is None else question.cheapest
    engine = resolve_engine(search.engine)
    original = load(file, overrides)
    question, original, notes = _apply_growth(question, original)
    notes += list_newer_release_notes(map(original.release, original.nodes))
    if (
        re.fullmatch(r"all|\*|.*,.*", question.max_load or "")
        and question.max_load not in original.load
    ):
        raise EngineError(
            "--max-load takes one workload; netsim run reports the max load of all of them, and "
            "--growth RATE when it is reached"
        )
    require_known_name("workload", question.max_load, original.load)
    if question.max_load is not None:
        get_scalable_load(original, question.max_load)  # Fail before the engine is compiled.
    require_known_name("node group", group, original.nodes)
    for name in question.accept:
        require_known_name("service", name, original.services)
    base = Experiment(
        original, thresholds=expand_thresholds(original, thresholds, question.max_load)
    )
    scenario = base.system
    spine_down = must_survive_spine(scenario, is_requested=question.spine_down)
    question = question.model_copy(update={"spine_down": spine_down})
    try:
        build_model(original, audit=True)
    except ScenarioError as error:  # It is an error, not an answer, unless other nodes can help.
        if group is None or not lacks_nodes(error):
            raise
    if group is None and question.n_plus >= (size := len(scenario.node_names())):
        raise EngineError(
            f"--n-plus {question.n_plus} must be less than the number of nodes ({size})"
        )
    types, catalog_notes = (
        load_machine_types(catalog, scenario.nodes[question.cheapest])
        if question.cheapest
        else ([], [])
    )
    if engine == "fast":
        precompile_engine(progress.on_compile, scenario)
    seed = scenario.seed if search.seed is None else search.seed
    started_at_s = time.perf_counter()
    candidates = list[PlanCandidate]()
    change = None
    summary = PlanSummary(unit="/s" if question.max_load else "nodes")
    is_interrupted = True
    forecaster = None
    with open_runner(execution, Effort(), seed, engine) as runner, suppress(Interrupted):
        planner = CapacityPlanner(
            runner, NPlus(question.n_plus, question.accept, spine_down), search
        )
        if question.cheapest is not None:
            summary = PlanSummary(unit="nodes", current=scenario.nodes[question.cheapest].count)
            candidates, change = _find_cheapest_machines(
                planner, base, question.cheapest, types, question.margin
            )
        elif question.growth and group is None:
            summary = PlanSummary(unit="/s")
            forecaster = Forecaster(planner, question.growth)
            forecaster.run(base, question.months)
        elif question.max_load is not None:
            summary = planner.find_max_load(base, question.max_load)
        elif question.min_nodes is not None:
            summary = planner.find_min_nodes(base, question.min_nodes)
        else:
            summary = planner.check_node_failure_tolerance(base)
        is_interrupted = runner.stop()

    if planner.status not in ("fail", "impossible"):
        planner.notes += _list_caveats(scenario, question, summary)
    elif planner.limiting_point:
        planner.notes += planner.limiting_point.notes
    if question.accept:
        planner.notes.append(message("analysis.accepted", services=question.accept))
    checks = (each for point in planner.evaluated_points for each in point.thresholds)
    defaults = dict.fromkeys(each.text for each in checks if each.implicit and each.unit)
    result = PlanData(
        scenario=ScenarioIdentity(name=scenario.name, sha256=scenario.sha256),
        question=question,
        thresholds=(*scenario.thresholds, *defaults),
        implicit_thresholds=len(defaults),
        status="inconclusive" if is_interrupted else planner.status,
        summary=summary,
        changes=change.instructions if change else (),
        set=dict(change.cli_overrides) if change else {},
        diff=describe_edits(original, change)["diff"] if change else "",
        limited_by=planner.limiting_point,
        forecast=forecaster.forecast if forecaster else None,
        counts_traffic=bool(scenario.traffic_prices.by_kind),
        currency=scenario.price.currency if scenario.price else None,
        contradictions=tuple(planner.non_monotonic_pairs),
        points=tuple(sorted(planner.evaluated_points, key=lambda point: point.at or 0.0)),
        notes=(*notes, *dict.fromkeys(planner.notes), *catalog_notes),
        hostnames=get_hostnames(scenario),
        manifest=PlanManifest(
            seed=seed,
            engine=engine,
            runs=runner.runs,
            events=runner.events,
            wall_s=time.perf_counter() - started_at_s,
            tolerance=search.tolerance,
            interrupted=is_interrupted,
        ),
    )
    result = _add_cheapest_machine_to_plan(result, candidates, types) if types else result
    return result.model_copy(update={"price": _estimate_price(scenario, result, types)})


def _apply_growth(
    question: PlanQuestion, scenario: Scenario
) -> tuple[PlanQuestion, Scenario, list[Message]]:
    """Return the question and the scenario that `--growth` leads to, with notes on them."""
    if question.growth is None:
        return question, scenario, []
    if has_only_users_without_think_time(scenario):
        raise EngineError('--growth needs a workload with "rate", or with "users" and "think_time"')
    if scenario.is_load_assumed:
        raise EngineError("--growth needs your current load: pass it with --load, such as 120/s")
    if question.cheapest or question.min_nodes:
        factor = question.growth.compute_factor(month := question.months or DEFAULT_MONTHS)
        note = message("analysis.grown", month=month, factor=factor)
        return question, Experiment(scenario, load_factor=factor).loaded, [note]
    notes = [message("analysis.all_grow")] * bool(question.max_load and len(scenario.load) > 1)
    notes += [message("analysis.assumed_forecast")] * bool(scenario.assumptions)
    return question.model_copy(update={"max_load": None}), scenario, notes


def _validate_plan_goal(question: PlanQuestion, *, has_catalog: bool) -> None:
    goals = 3 - (question.max_load, question.min_nodes, question.cheapest).count(None)
    if goals > 1:
        raise EngineError("--max-load, --min-nodes and --cheapest cannot be used together")
    if not (goals or question.n_plus or question.spine_down or question.growth):
        raise EngineError(
            "nothing to plan: pass --growth 5%/month, --max-load WORKLOAD, --min-nodes GROUP, "
            "--cheapest GROUP or --n-plus 1"
        )
    if question.months is not None and not (question.growth and 0 < question.months <= MAX_MONTHS):
        raise EngineError(f"--months requires --growth, and must be from 1 to {MAX_MONTHS}")
    if has_catalog and question.cheapest is None:
        raise EngineError("--catalog requires --cheapest GROUP")
    if question.margin and question.cheapest is None:
        raise EngineError("--margin requires --cheapest GROUP")
    if not 0 <= question.margin <= MAX_MARGIN:
        raise EngineError(f"--margin must be from 0% to {MAX_MARGIN:.0%}")
    if question.accept and not question.n_plus:
        raise EngineError("--accept requires --n-plus N")


def _find_cheapest_machines(
    planner: CapacityPlanner,
    base: Experiment,
    group: str,
    types: Sequence[MachineType],
    margin: float,
) -> tuple[list[PlanCandidate], ScenarioChange | None]:
    """Size the services, search for the cheapest machines, and update `planner` with the result."""
    runner, n_plus, effort = planner.runner, planner.goal.size, planner.runner.effort
    own = CapacityPlanner(runner, planner.goal, replace(planner.options, on_point=None))
    base = base.at_load(1 + margin)
    verified = {}
    peak = select_held_peaks(base.list_peaks())[0]
    demand = compute_cpu_demand(peak.loaded)
    if change := size_services(runner, base, group, types, demand):
        base = base.with_changes([change])
        planner.notes += change.list_notes()

    def simulate(machine: MachineType, count: int) -> PlanPoint:
        variant = base.with_system(machine.apply_to(base.system, group))
        verified[machine.name, count] = own.evaluate_node_count(variant, group, count)[0].experiment
        return own.evaluated_points[-1]

    scenario = peak.on(base).loaded
    on_point = planner.options.on_point
    search = CheapestMachineSearch(scenario, group, n_plus, demand, simulate, on_point, margin)
    try:
        candidates = search.run(types)
        order = list(search.simulated.values())
        # The headroom is only an estimate, and crashes take long to simulate.
        rule = effort.probe if n_plus else effort.load
        for row, each in enumerate(candidates):
            passed = verified[each.machine, each.count] if each.status == "pass" else None
            if passed and (found := own.search_loads(passed.at_load(1), rule, effort.tolerance)):
                headroom = max(margin, found.sustained - 1)
                candidates[row] = each.model_copy(update={"headroom": headroom})
    except Interrupted:
        return sorted(search.simulated.values(), key=lambda each: each.monthly_cost), change
    undecided = [f"{c.count} x {c.machine}" for c in candidates if c.status == "inconclusive"]
    if undecided:
        planner.notes.append(message("analysis.undecided_machines", candidates=undecided))
    planner.status = "found" if search.best else "inconclusive" if undecided else "impossible"
    if search.best:
        planner.notes += search.best.notes
        resources = {name: spec.resources for name, spec in scenario.services.items()}
        unsized = [
            n for n, x in resources.items() if not (x.reservations.memory or x.limits.memory)
        ]
        planner.notes.append(message("analysis.machine_assumptions", services=unsized))
    elif order:
        planner.limiting_point = max(order, key=lambda each: each.monthly_cost)
    if not search.best and len(scenario.nodes) > 1:
        planner.notes.append(message("analysis.one_group", group=group))
    if margin:
        planner.notes.append(message("analysis.margin", margin=margin))
    return candidates, change


def _add_cheapest_machine_to_plan(
    result: PlanData,
    candidates: Sequence[PlanCandidate],
    types: Sequence[MachineType],
) -> PlanData:
    values: dict[str, object] = {"candidates": tuple(candidates)}
    values["currency"] = types[0].price.currency
    if best := next((each for each in candidates if each.status == "pass"), None):
        values |= best.model_dump(include={"machine", "count", "monthly_cost"})
        values["summary"] = result.summary.model_copy(update={"value": best.count})
        machine = next(each for each in types if each.name == best.machine)
        listed = load_machine_catalog().get(machine.spec.machine or "", {}).get("price")
        if listed and parse_price(listed.value) == machine.price:
            values["notes"] = (
                *result.notes,
                message("analysis.price_source", source=listed.source),
            )
    return result.model_copy(update=values)


def _list_caveats(
    scenario: Scenario, question: PlanQuestion, summary: PlanSummary
) -> list[Message]:
    """Return warnings about the node failure risks that a `netsim plan` answer does not cover.

    With tolerated node failures, these are local data that is left behind and the time until the
    swarm has recovered. Without them, a smaller cluster was not checked for redundancy.
    """
    if question.n_plus:
        return list(list_redundancy_caveats(scenario, question.accept))
    is_smaller = question.min_nodes and summary.value and summary.value < (summary.current or 0)
    if is_smaller or question.cheapest:
        return [message("analysis.no_redundancy")]
    return []


def _estimate_price(
    scenario: Scenario, plan: PlanData, types: Sequence[MachineType]
) -> PlanPrice | None:
    """Return the cost of the planned swarm, at its max load if that was the question."""
    question = plan.question
    summary = plan.summary
    factors = dict[str, float]()
    if not summary.value or (types and not plan.counts_traffic):  # Then the candidates say it all.
        return None
    if group := question.min_nodes or question.cheapest:
        planned = next(
            (x.apply_to(scenario, group) for x in types if x.name == plan.machine), scenario
        )
        removed = choose_nodes_to_remove(planned, group, count := round(summary.value))
        planned = remove_nodes(planned, removed) if removed else add_nodes(planned, group, count)
    elif summary.unit == "/s" and summary.current:
        names = [question.max_load] if question.max_load in scenario.load else list(scenario.load)
        planned = scenario
        factors = dict.fromkeys(names, summary.value / summary.current)
    else:
        return None
    price = estimate_price(planned, factors)
    current = estimate_price(scenario)
    # The max load is the peak of a profile, so its requests bear the traffic of that peak.
    for name in factors:
        if (rate := scenario.load[name].rate) and (
            mean := rate.compute_mean_per_s(scenario.duration)
        ):
            factors[name] *= rate.peak_per_s / mean
    peak = None if group else estimate_price(planned, factors)
    return price and PlanPrice(
        per_h=price.per_h,
        current_per_h=current and current.per_h,
        per_million_requests=peak and peak.per_h / (summary.value * 3600) * 1e6,
    )
