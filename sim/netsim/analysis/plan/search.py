"""Runs the search that answers a `netsim plan` question, and builds its result."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date

from netsim.analysis.capacity.search import TOLERANCE
from netsim.analysis.experiment.allowances import load_allowances
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import check_input
from netsim.analysis.experiment.models import own_invalid_variants
from netsim.analysis.experiment.rates import has_only_users_without_think_time
from netsim.analysis.experiment.runner import Execution, open_runner
from netsim.analysis.experiment.time_limit import limit_time
from netsim.analysis.goals.spares import NPlus, list_redundancy_caveats, must_survive_spine
from netsim.analysis.hardware.catalog import MachineType, load_machine_types
from netsim.analysis.hardware.savings import offer_savings
from netsim.analysis.inputs.loading import InputFiles, load
from netsim.analysis.plan.forecast import DEFAULT_MONTHS, MAX_MONTHS, Forecaster
from netsim.analysis.plan.nodes import GroupSizer, require_lasting_thresholds
from netsim.analysis.plan.order import find_price_source
from netsim.analysis.plan.planner import (
    CapacityPlanner,
    SearchOptions,
    get_scalable_load,
)
from netsim.analysis.plan.purchase import Purchaser
from netsim.analysis.plan.result import (
    ALL_GROUPS,
    PlanCandidate,
    PlanData,
    PlanManifest,
    PlanPoint,
    PlanPrice,
    PlanQuestion,
    PlanSummary,
)
from netsim.analysis.plan.thresholds import expand_thresholds
from netsim.analysis.progress import ProgressCallbacks
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.node_counts import add_nodes, lacks_nodes, resize_group
from netsim.analysis.recommend.patch import Patcher, build_whole_patch
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.analysis.result_base import get_hostnames, require_known_name
from netsim.core.errors import EngineError
from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path
from netsim.network.build import build_model
from netsim.results.cost import estimate_price
from netsim.results.docker_releases import list_newer_release_notes
from netsim.results.schema.manifest import ScenarioIdentity
from netsim.scenario.goals import Goals
from netsim.scenario.load_factor import compute_load_factor_for_rate
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import ScenarioError
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.engines import resolve_engine
from netsim.simulation.runner.precompile import precompile_engine

#: The further load and memory that the cheapest machines allow for, as a fraction.
DEFAULT_MARGIN = 0.2
MAX_MARGIN = 10.0


@dataclass
class _Answer:
    """The outcome of a search so far, which an interruption keeps."""

    summary: PlanSummary
    sizer: GroupSizer | None = None
    forecaster: Forecaster | None = None
    purchaser: Purchaser | None = None

    @property
    def candidates(self) -> list[PlanCandidate]:
        return self.sizer.candidates if self.sizer else []

    @property
    def change(self) -> ScenarioChange | None:
        return self.sizer.change if self.sizer else None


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
    given = Overrides.coerce(overrides)
    is_purchase = asks_for_purchase(question, given)
    _validate_plan_goal(question, has_catalog=catalog is not None, has_load=is_purchase)
    engine = resolve_engine(search.engine)
    original = load(file, overrides)
    question, original, notes = _apply_growth(question, original)
    notes += list_newer_release_notes(map(original.release, original.nodes))
    _validate_names(question, original)
    all_thresholds = expand_thresholds(original, thresholds, question.max_load)
    updates = Goals(question.zero_downtime, accept=question.accept).list_thresholds()
    base = Experiment(original, thresholds=tuple(dict.fromkeys([*all_thresholds, *updates])))
    scenario = base.system
    question = _include_redundancy_thresholds(question, scenario)
    _validate_swarm(question, base)
    types: list[MachineType] = []
    catalog_notes: list[Message] = []
    if question.cheapest and not is_purchase:
        types, catalog_notes = load_machine_types(catalog, scenario.nodes[question.cheapest])
    if engine == "fast":
        precompile_engine(progress.on_compile, scenario)

    allowances = load_allowances() if is_purchase else load_allowances().for_search()
    seed = scenario.seed if search.seed is None else search.seed
    started_at_s = time.perf_counter()
    answer = _Answer(PlanSummary(unit="/s" if question.max_load else "nodes"))
    with (
        own_invalid_variants(original),
        open_runner(execution, seed, engine, allowances=allowances) as runner,
        limit_time(runner, search.max_time_s) as ending,
    ):
        goal = NPlus(question.n_plus, question.accept, question.spine_down, question.zone_down)
        planner = CapacityPlanner(runner, goal, search)
        if is_purchase:
            answer.summary = PlanSummary(unit="/s")
            answer.purchaser = _prepare_purchase(planner, file, given, base, question)
            if question.cheapest:
                catalog_notes = _seek_savings(answer.purchaser, catalog, question.margin)
            answer.purchaser.run()
        else:
            _run_search(planner, base, question, types, answer)

    planner.notes += _list_closing_notes(planner, scenario, question, answer.summary)
    notes += [*dict.fromkeys(planner.notes), *catalog_notes]
    checks = (each for point in planner.evaluated_points for each in point.thresholds)
    implicit = dict.fromkeys(each.text for each in checks if each.implicit and each.unit)
    redundancy = question.goals._replace(zero_downtime=False).list_thresholds()
    stated = dict.fromkeys([*scenario.thresholds, *redundancy])
    change = answer.change
    best = next((each for each in answer.candidates if each.status == "pass"), None)
    machine = None
    if best:
        machine = next(each for each in types if each.name == best.machine)
        answer.summary = answer.summary.model_copy(update={"value": best.count})
        notes += _list_price_source(machine)
    notes += _list_notes_on_new_nodes(scenario, question, answer, machine)
    prices = [types[0].price] if types else [each.price for each in scenario.nodes.values()]
    price = next(filter(None, prices), None)
    is_verified = is_purchase and planner.status == "pass"
    points = sorted(planner.evaluated_points, key=lambda point: point.at or 0.0)
    patch = None
    if answer.sizer and answer.sizer.hardware and not ending.is_early:
        changes = (*answer.sizer.hardware, *(change.split() if change else ()))
        patch = build_whole_patch(original, changes)
        notes += [] if patch else [message("analysis.no_patch")]
    return PlanData(
        scenario=ScenarioIdentity(name=scenario.name, sha256=scenario.sha256),
        question=question,
        thresholds=(*stated, *implicit),
        implicit_thresholds=len(implicit),
        status="inconclusive" if ending.is_early and not is_verified else planner.status,
        summary=answer.summary,
        machine=best.machine if best else None,
        count=best.count if best else None,
        monthly_cost=best.monthly_cost if best else None,
        changes=change.instructions if change else (),
        set=dict(change.cli_overrides) if change else {},
        diff=patch.format_excerpt() if patch else "",
        patch=patch.format_diff() if patch else "",
        patch_folder=make_relative_path(patch.folder) if patch else os.curdir,
        candidates=tuple(answer.candidates),
        limited_by=planner.limiting_point,
        forecast=answer.forecaster.forecast if answer.forecaster else None,
        purchase=answer.purchaser.purchase if answer.purchaser else None,
        price=_estimate_price(scenario, question, answer.summary, machine),
        counts_traffic=bool(scenario.traffic_prices.by_kind),
        currency=price.currency if price else None,
        contradictions=_list_contradictions(points, is_load=answer.summary.unit != "nodes"),
        points=tuple(points),
        notes=tuple(notes),
        hostnames=get_hostnames(scenario),
        manifest=PlanManifest(
            seed=seed,
            engine=engine,
            runs=runner.runs,
            events=runner.events,
            wall_s=time.perf_counter() - started_at_s,
            tolerance=search.tolerance or TOLERANCE,
            interrupted=ending.interrupted,
            timed_out=ending.timed_out,
        ),
    )


def _list_contradictions(
    points: Sequence[PlanPoint], *, is_load: bool
) -> tuple[tuple[float, float], ...]:
    """Return each passing and failing point of which the passing one asks for more."""
    passed, failed = ([x.at for x in points if x.at and x.status == s] for s in ("pass", "fail"))
    return tuple((good, bad) for good in passed for bad in failed if (good > bad) == is_load)


def asks_for_purchase(question: PlanQuestion, overrides: Overrides) -> bool:
    """Return whether a load is given with no other question, or all groups are to cost less."""
    has_load = overrides.load != 1 or overrides.load_rps or overrides.service_rps
    return question.cheapest == ALL_GROUPS or (bool(has_load) and not question.has_search)


def _seek_savings(
    purchaser: Purchaser, catalog: str | os.PathLike[str] | None, margin: float
) -> list[Message]:
    """Let a plan choose among all machines, and return notes on those that it may not."""
    if not any(group.price for group in purchaser.today.system.nodes.values()):
        raise EngineError('--cheapest needs a "machine" or a "price" for the nodes, or a GROUP')
    purchaser.load = float(f"{purchaser.load * (1 + margin):.9g}")
    purchaser.memory_margin = margin
    model = build_model(purchaser.today.loaded, audit=True)
    purchaser.savings, notes = offer_savings(model, catalog, purchaser.load)
    notes.append(message("analysis.machine_assumptions", services=[]))
    return [*notes, message("analysis.margin", margin=margin)] if margin else notes


def _prepare_purchase(
    planner: CapacityPlanner,
    file: InputFiles,
    overrides: Overrides,
    target: Experiment,
    question: PlanQuestion,
) -> Purchaser:
    """Return the search for the load of `target`. If today's is only assumed, that is the same."""
    if has_only_users_without_think_time(target.system):
        raise EngineError('--load needs a workload with "rate", or with "users" and "think_time"')
    current = replace(overrides, load=1.0, load_rps=None)
    scenario = load(file, current)
    factor = target.scenario.overrides.load
    if overrides.load_rps and not scenario.is_load_assumed:
        factor = overrides.load * compute_load_factor_for_rate(scenario, overrides.load_rps)
    elif scenario.is_load_assumed and overrides.load_rps:  # A rate states today's load.
        current, factor = replace(overrides, load=1.0), overrides.load
        scenario = load(file, current)
    elif scenario.is_load_assumed:
        current, scenario, factor = overrides, target.scenario, 1.0

    def reload(values: Mapping[str, str], load_factor: float) -> Experiment:
        scaled = replace(current, load=current.load * load_factor)
        chosen = overrides if load_factor == factor else scaled
        return replace(target, scenario=load(file, chosen.with_values(values)))

    is_patchable = scenario.source and os.path.isfile(scenario.source)
    goals = question.goals.include(parse_thresholds(target.system))
    return Purchaser(
        planner,
        replace(target, scenario=scenario),
        factor,
        goals,
        reload,
        Patcher(scenario, current) if is_patchable else None,
    )


def _include_redundancy_thresholds(question: PlanQuestion, scenario: Scenario) -> PlanQuestion:
    """Return the question with the spare nodes, zones and spines that the thresholds ask for."""
    thresholds = [each for each in parse_thresholds(scenario) if each.kind == "redundancy"]
    goals = question.goals._replace(zero_downtime=False).include(thresholds)
    spine_down = must_survive_spine(scenario, is_requested=goals.spine_down)
    update = {"n_plus": goals.n_plus, "accept": goals.accept, "spine_down": spine_down}
    return question.model_copy(update=update | {"zone_down": goals.zone_down})


def _run_search(
    planner: CapacityPlanner,
    base: Experiment,
    question: PlanQuestion,
    types: Sequence[MachineType],
    answer: _Answer,
) -> None:
    """Run the search that the question asks for, and fill in `answer` as it proceeds."""
    if broken := check_input(base):
        planner.record(None, [broken])
        planner.status, planner.limiting_point = "fail", planner.evaluated_points[0]
    elif (group := _get_resized_group(question)) is not None:
        require_lasting_thresholds(base.system, group)
        sizer = answer.sizer = GroupSizer(planner, base, group)
        try:
            if question.cheapest is None:
                sizer.find_min_nodes()
            else:
                sizer.find_cheapest(types, question.margin)
        finally:
            answer.summary = sizer.summary
    elif question.growth:
        answer.summary = PlanSummary(unit="/s")
        answer.forecaster = Forecaster(planner, question.growth, question.start or date.today())
        answer.forecaster.run(base, question.months)
    elif question.max_load is not None:
        answer.summary = planner.find_max_load(base, question.max_load)
        if Goals().include(parse_thresholds(base.system)).zero_downtime:
            answer.summary = planner.limit_by_updates(base, question.max_load, answer.summary)
    else:
        answer.summary = planner.check_node_failure_tolerance(base)


def _get_resized_group(question: PlanQuestion) -> str | None:
    """Return the node group whose size the search varies, if that is only one."""
    if question.cheapest == ALL_GROUPS:
        return None
    return question.min_nodes if question.cheapest is None else question.cheapest


def _validate_names(question: PlanQuestion, scenario: Scenario) -> None:
    """Check that the scenario has the workload, node group and services of the question."""
    workload = question.max_load
    means_several = re.fullmatch(r"all|\*|.*,.*", workload or "")
    if means_several and workload not in scenario.load:
        raise EngineError(
            "--max-load takes one workload; netsim run reports the max load of all of them, and "
            "--growth RATE when it is reached"
        )
    require_known_name("workload", workload, scenario.load)
    if workload is not None:
        get_scalable_load(scenario, workload)  # Fail before the engine is compiled.
    require_known_name("node group", _get_resized_group(question), scenario.nodes)
    for name in question.accept:
        require_known_name("service", name, scenario.services)


def _validate_swarm(question: PlanQuestion, base: Experiment) -> None:
    """Check that the swarm is valid and large enough, unless the search can add nodes."""
    can_add_nodes = _get_resized_group(question) is not None
    try:
        build_model(base.scenario, audit=True)
    except ScenarioError as error:  # It is an error, not an answer, unless other nodes can help.
        if not (can_add_nodes and lacks_nodes(error)):
            raise
    if can_add_nodes:
        return
    size = len(base.system.node_names())
    if question.n_plus >= size:
        raise EngineError(
            f"--n-plus {question.n_plus} must be less than the number of nodes ({size})"
        )


def _list_closing_notes(
    planner: CapacityPlanner, scenario: Scenario, question: PlanQuestion, summary: PlanSummary
) -> list[Message]:
    """Return the notes on the point that failed, or else the risks that an answer does not cover.

    With tolerated node failures, these are local data that is left behind and the time until the
    swarm has recovered. Without them, a smaller cluster was not checked for redundancy.
    """
    has_spares = question.n_plus or question.zone_down
    is_smaller = question.min_nodes and summary.value and summary.value < (summary.current or 0)
    notes: list[Message] = []
    if planner.status in ("fail", "impossible"):
        notes += planner.limiting_point.notes if planner.limiting_point else ()
    elif has_spares:
        notes += list_redundancy_caveats(scenario, question.accept)
    elif is_smaller or question.cheapest:
        notes.append(message("analysis.no_redundancy"))
    if question.accept and has_spares:
        notes.append(message("analysis.accepted", services=question.accept))
    return notes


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
    if question.cheapest == ALL_GROUPS:
        raise EngineError("--cheapest with --growth needs a GROUP; or pass the load, as --load 2x")
    if question.cheapest or question.min_nodes:
        month = question.months or DEFAULT_MONTHS
        factor = question.growth.compute_factor(month)
        note = message("analysis.grown", month=month, factor=factor)
        return question, Experiment(scenario, load_factor=factor).loaded, [note]
    notes = []
    if question.max_load and len(scenario.load) > 1:
        notes.append(message("analysis.all_grow"))
    if scenario.assumptions:
        notes.append(message("analysis.assumed_forecast"))
    return question.model_copy(update={"max_load": None}), scenario, notes


def _validate_plan_goal(question: PlanQuestion, *, has_catalog: bool, has_load: bool) -> None:
    exclusive_options = (question.max_load, question.min_nodes, question.cheapest)
    goals = [each for each in exclusive_options if each is not None]
    if len(goals) > 1:
        raise EngineError("--max-load, --min-nodes and --cheapest cannot be used together")
    if not (goals or question.goals.list_thresholds() or question.growth or has_load):
        raise EngineError(
            "nothing to plan: pass --load 3x, --growth 5%/month, --min-nodes GROUP or "
            "--cheapest; netsim run reports the max load"
        )
    if question.months is not None and not (question.growth and 0 < question.months <= MAX_MONTHS):
        raise EngineError(f"--months requires --growth, and must be from 1 to {MAX_MONTHS}")
    if has_catalog and question.cheapest is None:
        raise EngineError("--catalog requires --cheapest")
    if question.margin and question.cheapest is None:
        raise EngineError("--margin requires --cheapest")
    if not 0 <= question.margin <= MAX_MARGIN:
        raise EngineError(f"--margin must be from 0% to {MAX_MARGIN:.0%}")
    if question.accept and not (question.n_plus or question.zone_down or question.zero_downtime):
        raise EngineError("--accept requires --zero-downtime, --n-plus N or --zone-down")
    if question.start and not question.growth:
        raise EngineError("--start requires --growth")


def _list_price_source(machine: MachineType) -> list[Message]:
    source = find_price_source(machine.spec)
    return [message("analysis.price_source", source=source)] if source else []


def _list_notes_on_new_nodes(
    scenario: Scenario, question: PlanQuestion, answer: _Answer, machine: MachineType | None
) -> tuple[Message, ...]:
    """Say where the tasks go if the answer keeps a group's machines, and adds more of them."""
    group = _get_resized_group(question)
    count = round(answer.summary.value or 0)
    if group is None or count <= scenario.nodes[group].count:
        return ()
    old = scenario.nodes[group]
    new = machine.spec if machine else old
    if (new.machine, new.cores, new.memory) != (old.machine, old.cores, old.memory):
        return ()
    sized = answer.change.apply_to(scenario) if answer.change else scenario
    return list_rebalancing_notes(scenario, add_nodes(sized, group, count))


def _estimate_price(
    scenario: Scenario, question: PlanQuestion, summary: PlanSummary, machine: MachineType | None
) -> PlanPrice | None:
    """Return the cost of the planned swarm, at its max load if that was the question."""
    if not summary.value:
        return None
    if machine and not scenario.traffic_prices.by_kind:
        return None  # The candidates already give the whole cost.
    price = None
    per_million_requests = None
    if group := _get_resized_group(question):
        on_machine = machine.apply_to(scenario, group) if machine else scenario
        planned, _ = resize_group(on_machine, group, round(summary.value))
        assert isinstance(planned, Scenario)  # This count has passed.
        price = estimate_price(planned)
    elif question.max_load and summary.unit == "/s" and summary.current:
        factor = summary.value / summary.current
        price = estimate_price(scenario, {question.max_load: factor})
        # The max load is the peak of a profile, so its requests bear the traffic of that peak.
        peak_factor = factor * _compute_peak_to_mean_ratio(scenario, question.max_load)
        if peak_price := estimate_price(scenario, {question.max_load: peak_factor}):
            per_million_requests = peak_price.per_h / (summary.value * 3600) * 1e6
    if not price:
        return None
    current = estimate_price(scenario)
    return PlanPrice(
        per_h=price.per_h,
        current_per_h=current.per_h if current else None,
        per_million_requests=per_million_requests,
    )


def _compute_peak_to_mean_ratio(scenario: Scenario, workload: str) -> float:
    rate = scenario.load[workload].rate
    assert rate is not None
    mean_per_s = rate.compute_mean_per_s(scenario.duration)
    return rate.peak_per_s / mean_per_s if mean_per_s else 1.0
