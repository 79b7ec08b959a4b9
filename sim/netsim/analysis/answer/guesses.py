"""Step 1, continued: says how the verdict depends on the CPU times and rates that are guesses.

One given value does not make the others known. A pass names the points, within the ranges of the
guesses, at which a resource would be full. A failure that other values would remove is no verdict.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.assumption_ranges import name_subject, predict_max_utilization
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.stopping import CHANGE
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from netsim.network.demand.compute import compute_demand, find_limiting_resources
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.results.schema.summary import ServiceLimit
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.assumptions import Assumption
from netsim.scenario.load_factor import list_counted_workloads
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS
from netsim.scenario.service_loads import compute_service_rps

#: A guess has a part in a failure if its best value relieves the busiest resource by this factor.
MIN_RELIEF_RATIO = 1.1


def _list_guesses(scenario: Scenario) -> list[Assumption]:
    ranged = (x for x in scenario.assumptions if x.low != x.high and not x.is_fitted)
    return [each for each in ranged if each.is_cpu_time or _is_rate(each)]


def _is_rate(guess: Assumption) -> bool:
    return guess.is_share or guess.is_call_count


def _is_node_size(guess: Assumption) -> bool:
    return guess.path[0] == "nodes" and guess.path[-1] in ("count", "cores")


def _vary(scenario: Scenario, values: Mapping[Assumption, str]) -> Scenario:
    return replace_assumed_values(scenario, values) or scenario


def _calculate(scenario: Scenario) -> dict[str, float]:
    """Return the utilization of each resource."""
    resources = compute_demand(build_model(scenario, audit=True)).resources
    return {each.name: each.utilization for each in reversed(resources)}


def _run(answer: Answer) -> None:
    scenario = answer.base.system
    guesses = _list_guesses(scenario)
    has_cpu_time = "cpu" not in answer.summary.unknowns
    if has_cpu_time:
        answer.update(service_limits=_list_service_limits(scenario, guesses))
    worst = find_worst(answer.verdict)
    if scenario.is_load_assumed:
        return
    if worst.status == "fail":
        _withdraw_guessed_failure(answer, worst, guesses)
    elif has_cpu_time:  # Otherwise, the verdict names all CPU times as its condition.
        found = sorted(_iter_conditions(scenario, guesses), key=lambda pair: pair[0])
        answer.update(conditions=tuple(dict.fromkeys(text for _, text in found)))


def _list_service_limits(
    scenario: Scenario, guesses: Sequence[Assumption]
) -> tuple[ServiceLimit, ...]:
    """Return the limits of the services whose CPU time is given, the nearest first.

    They are upper bounds: the other services answer as fast as they can, and guessed nodes limit
    nothing.
    """
    fastest = _vary(scenario, {each: each.low for each in guesses if each.is_cpu_time})
    model = build_model(fastest, audit=True)
    demand = compute_demand(model)
    utilizations = {each.name: each.utilization for each in reversed(demand.resources)}
    rates = compute_service_rps(scenario, demand.rps_by_workload)
    guessed = {each.subject for each in scenario.assumptions if each.is_cpu_time}
    limits = []
    for name, rps in rates.items():
        tasks = model.services.get(name)
        if name in guessed or not (tasks and rps and demand.cpus.get(name)):
            continue
        service = scenario.services[name]
        if not (service.work.cpu.mean or service.routes):  # Only its network costs are known.
            continue
        cores: float = sum({task.node.name: task.node.cores for task in tasks}.values())
        if scenario.are_nodes_assumed:
            cores = math.inf
        has_workers = service.work.workers < UNLIMITED_WORKERS
        kinds = [kind for kind in REPLICA_RESOURCE_KINDS if has_workers or kind != "workers"]
        own = [utilizations.get(f"{x.name}/{kind}", 0.0) for x in tasks for kind in kinds]
        utilization = max(demand.cpus[name] / cores, *own)
        if not utilization or (scenario.are_nodes_assumed and scenario.services[name].is_global):
            continue
        max_rps = rps / utilization
        is_guessed = _is_rps_guessed(scenario, name, guesses)
        limits.append(
            ServiceLimit(service=name, max_rps=max_rps, rps=rps, is_rps_guessed=is_guessed)
        )
    return tuple(sorted(limits, key=lambda each: each.max_rps / each.rps))


def _is_rps_guessed(scenario: Scenario, service: str, guesses: Sequence[Assumption]) -> bool:
    if scenario.stated_load_rps and len(list_counted_workloads(scenario)) > 1:
        return True  # The total is split equally among the entry points.
    usual = compute_service_rps(scenario).get(service, 0.0)
    variants = (_vary(scenario, {each: each.low}) for each in guesses if each.is_share)
    return any(not math.isclose(compute_service_rps(x).get(service, 0), usual) for x in variants)


def _iter_conditions(
    scenario: Scenario, guesses: Sequence[Assumption]
) -> Iterator[tuple[float, Message]]:
    """Yield each guess that can fill a resource, with the factor by which it must be too low."""
    usual = _calculate(scenario)
    # The calls of several applications to one store add up.
    counts = group_by_key((name_subject(scenario, x), x) for x in guesses if x.is_call_count)
    for guess, *alike in [*([x] for x in guesses if not x.is_call_count), *counts.values()]:
        variant = _vary(scenario, {each: each.high for each in (guess, *alike)})
        # A utilization is linear in a CPU time, a share and a count.
        positions = [
            (1 - usual.get(name, 0.0)) / (utilization - usual.get(name, 0.0))
            for name, utilization in _calculate(variant).items()
            if utilization > 1 > usual.get(name, 0.0)
        ]
        if not positions:
            continue
        name = name_subject(scenario, guess)
        if _is_rate(guess):
            value, high = (_compute_rps(each, guess) for each in (scenario, variant))
        else:
            value, high = (parse_duration(each) / PS_PER_S for each in (guess.value, guess.high))
        limit = value + min(positions) * (high - value)
        yield (
            limit / value,
            message("guess.below", service=name, limit=limit, is_rate=_is_rate(guess)),
        )
    yield from _iter_entry_conditions(scenario)


def _compute_rps(scenario: Scenario, guess: Assumption) -> float:
    """Return the rate of the service that a guess sends requests to, or of a call's services."""
    rates = compute_service_rps(scenario)
    if not guess.is_call_count:
        return rates[name_subject(scenario, guess)]
    call = scenario.services[guess.subject].calls[int(guess.path[3])]
    return sum(rates.get(each.name, 0.0) for each in call.to.members)


def _iter_entry_conditions(scenario: Scenario) -> Iterator[tuple[float, Message]]:
    """Yield the entry points that could not take all of a total load, which is split by a guess."""
    names = list_counted_workloads(scenario)
    if not (scenario.stated_load_rps and names[1:]):
        return
    model = build_model(scenario, audit=True)
    rates = get_peak_rates(scenario)
    for name in names:
        alone = dict.fromkeys(rates, 0.0) | {name: scenario.stated_load_rps}
        limiting = find_limiting_resources(model, alone)
        if limiting and limiting[0].utilization > 1:
            max_rps = scenario.stated_load_rps / limiting[0].utilization
            service = scenario.load[name].to.short_label
            text = message("guess.below", service=service, limit=max_rps, is_rate=True)
            yield max_rps / rates[name], text


def _withdraw_guessed_failure(
    answer: Answer, worst: Evidence, guesses: Sequence[Assumption]
) -> None:
    """Make the failed checks inconclusive if a run passes with the best values of the guesses."""
    scenario = worst.experiment.system
    peak = predict_max_utilization(scenario)
    relieved = {x: predict_max_utilization(_vary(scenario, {x: x.low})) for x in guesses}
    deciding = [each for each in guesses if MIN_RELIEF_RATIO * relieved[each] < peak]
    # Other routes take what one loses, so only a route that relieves the bottleneck is varied.
    varied = [each for each in guesses if each in deciding or "routes" not in each.path]
    varied = [each for each in varied if each.low != each.value]
    sizes = [each for each in scenario.assumptions if _is_node_size(each)]
    if not (varied or sizes):
        return
    variant = _vary(scenario, {x: x.low for x in varied} | {x: x.high for x in sizes})
    best = answer.runner.decide(worst.experiment.with_system(variant), CHANGE)
    if best.point_status != "pass":
        return
    named = [*sorted(deciding or varied, key=relieved.__getitem__)[:2], *sizes[:1]]
    reason = message(
        "implicit.rests_on_guess",
        conditions=[_describe(scenario, each) for each in named],
        options=[_name_option(scenario, each) for each in named],
    )
    update = {"status": "inconclusive", "reason": reason, "margin": None, "more_runs": None}
    for index, evidence in enumerate(answer.verdict):
        checks = [x.model_copy(update=update) if x.status != "pass" else x for x in evidence.checks]
        answer.verdict[index] = replace(evidence, checks=checks)
    answer.update(fails_by_guess=True)


def _describe(scenario: Scenario, guess: Assumption) -> Message:
    if _is_node_size(guess):
        return message("guess.nodes", count=len(scenario.node_names()))
    name = name_subject(scenario, guess)
    if _is_rate(guess):
        rps = _compute_rps(scenario, guess)
        return message("guess.about", service=name, value=rps, is_rate=True)
    time_s = parse_duration(guess.value) / PS_PER_S
    return message("guess.about", service=name, value=time_s, is_rate=False)


def _name_option(scenario: Scenario, guess: Assumption) -> str:
    if _is_node_size(guess):
        return "`--nodes`"
    name = name_subject(scenario, guess)
    return f"`--load {name}=N/s`" if _is_rate(guess) else f"`--cpu {name}=TIME`"


def _is_needed(answer: Answer) -> bool:
    scenario = answer.base.system
    is_split = scenario.stated_load_rps and list_counted_workloads(scenario)[1:]
    return bool(
        answer.original.metrics
        and (_list_guesses(scenario) or is_split or scenario.are_nodes_assumed)
    )


GUESSES = Step(
    name="thresholds",
    need=Need.VERDICT,
    is_needed=_is_needed,
    run=_run,
)
