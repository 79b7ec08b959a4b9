"""Step 1, continued: withholds a verdict that a guess decides, and names the conditions of a pass.

One given value does not make the others known. `doubts` lists the other plausible values, and
`judge_guess` decides. A pass that remains names the points, within the ranges of the guesses, at
which a resource would be full.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from netsim.analysis.answer.doubts import (
    Doubt,
    NamedGuess,
    compute_guessed_rps,
    explain_doubt,
    get_max_error_factor,
    is_rate,
    iter_doubts_about_pass,
    list_doubts_about_failure,
    list_estimates,
    name_estimate,
    name_guessed_rates,
    vary,
)
from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.assumption_ranges import name_subject, predict_max_utilization
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.judging import judge_guess
from netsim.analysis.experiment.needs import Need, OutOfBudget
from netsim.analysis.experiment.stopping import CHANGE
from netsim.core.errors import Interrupted
from netsim.core.grouping import group_by_key
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from netsim.network.demand.compute import compute_demand, find_limiting_resources
from netsim.network.demand.ledger import REPLICA_RESOURCE_KINDS
from netsim.results.schema.summary import ServiceLimit
from netsim.results.schema.thresholds import Status
from netsim.scenario.assumptions import Assumption
from netsim.scenario.load_factor import list_counted_workloads
from netsim.scenario.peaks import get_peak_rates
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS
from netsim.scenario.service_loads import compute_service_rps


class _Condition(NamedTuple):
    """A point at which a resource is full. `guess` must be too low by `factor` to reach it."""

    factor: float
    text: Message
    guess: NamedGuess


def _calculate(scenario: Scenario) -> dict[str, float]:
    """Return the utilization of each resource."""
    resources = compute_demand(build_model(scenario, audit=True)).resources
    return {each.name: each.utilization for each in reversed(resources)}


def _run(answer: Answer) -> None:
    scenario = answer.base.system
    guesses = list_estimates(scenario)
    has_cpu_time = "cpu" not in answer.summary.unknowns
    if has_cpu_time and _has_estimates(scenario):
        answer.update(service_limits=_list_service_limits(scenario, guesses))
    if scenario.is_load_assumed and not scenario.thresholds:
        return
    worst = find_worst(answer.verdict)
    if worst.status == "fail":
        doubts = list_doubts_about_failure(worst, answer.defaults)
        answer.update(fails_by_guess=any(_decides(answer, worst, each) for each in doubts))
        return
    conditions: list[_Condition] = []
    is_tight = has_cpu_time or get_max_error_factor() * predict_max_utilization(scenario) > 1
    if is_tight and not scenario.is_load_assumed:  # That load was chosen to fit the guesses.
        conditions = sorted(_iter_conditions(scenario, guesses), key=lambda each: each.factor)
    if has_cpu_time:  # Otherwise, the verdict names all CPU times as its condition.
        answer.update(conditions=tuple(dict.fromkeys(each.text for each in conditions)))
    if worst.status != "pass" or not scenario.has_implicit_thresholds:
        return
    # A calculation makes such an overload certain.
    if near := [each.guess for each in conditions if each.factor < get_max_error_factor()]:
        _withhold(answer, "fail", near[:1])
        return
    for doubt in iter_doubts_about_pass(answer.original, answer.defaults):
        if _decides(answer, worst, doubt):
            return


def _decides(answer: Answer, evidence: Evidence, doubt: Doubt) -> bool:
    """Simulate the other values of a doubt, and withhold the verdict if they change it."""
    try:
        other = answer.runner.decide(doubt.apply_to(evidence.experiment), CHANGE)
    except (OutOfBudget, Interrupted):  # Without a trial, the guess may still decide.
        opposite: Status = "pass" if evidence.status == "fail" else "fail"
        _withhold(answer, opposite, doubt.guesses, is_tried=False)
        raise
    return bool(other.runs) and _withhold(answer, other.point_status, doubt.guesses)


def _withhold(
    answer: Answer, other: Status, guesses: Sequence[NamedGuess], *, is_tried: bool = True
) -> bool:
    reason = explain_doubt(guesses, is_pass=other == "fail", is_tried=is_tried)
    verdict = judge_guess(answer.verdict, other, reason)
    if verdict:
        answer.verdict[:] = verdict
    return verdict is not None


def _list_service_limits(
    scenario: Scenario, guesses: Sequence[Assumption]
) -> tuple[ServiceLimit, ...]:
    """Return the limits of the services whose CPU time is given, the nearest first.

    They are upper bounds: the other services answer as fast as they can, and guessed nodes limit
    nothing.
    """
    fastest = vary(scenario, {each: each.low for each in guesses if each.is_cpu_time})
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
        is_open = _is_rps_guessed(scenario, name, guesses)
        limits.append(ServiceLimit(service=name, max_rps=max_rps, rps=rps, is_rps_guessed=is_open))
    return tuple(sorted(limits, key=lambda each: each.max_rps / each.rps))


def _is_rps_guessed(scenario: Scenario, service: str, guesses: Sequence[Assumption]) -> bool:
    if scenario.stated_load_rps and len(list_counted_workloads(scenario)) > 1:
        return True  # The total is split equally among the entry points.
    usual = compute_service_rps(scenario).get(service, 0.0)
    variants = (vary(scenario, {each: each.low}) for each in guesses if each.is_share)
    return any(not math.isclose(compute_service_rps(x).get(service, 0), usual) for x in variants)


def _iter_conditions(scenario: Scenario, guesses: Sequence[Assumption]) -> Iterator[_Condition]:
    """Yield a condition for each guess that can fill a resource."""
    usual = _calculate(scenario) if guesses else {}
    # The calls of several applications to one store add up.
    counts = group_by_key((name_subject(scenario, x), x) for x in guesses if x.is_call_count)
    for guess, *alike in [*([x] for x in guesses if not x.is_call_count), *counts.values()]:
        variant = vary(scenario, {each: each.high for each in (guess, *alike)})
        # A utilization is linear in a CPU time, a share and a count.
        positions = [
            (1 - usual.get(name, 0.0)) / (utilization - usual.get(name, 0.0))
            for name, utilization in _calculate(variant).items()
            if utilization > 1 > usual.get(name, 0.0)
        ]
        if not positions:
            continue
        name = name_subject(scenario, guess)
        if is_rate(guess):
            value, high = (compute_guessed_rps(each, guess) for each in (scenario, variant))
        else:
            value, high = (parse_duration(each) / PS_PER_S for each in (guess.value, guess.high))
        limit = value + min(positions) * (high - value)
        text = message("guess.below", service=name, limit=limit, is_rate=is_rate(guess))
        yield _Condition(limit / value, text, name_estimate(scenario, guess))
    yield from _iter_entry_conditions(scenario)


def _iter_entry_conditions(scenario: Scenario) -> Iterator[_Condition]:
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
            claim = message("guess.about", service=service, value=rates[name], is_rate=True)
            yield _Condition(
                max_rps / rates[name], text, NamedGuess(claim, f"--load {service}=N/s")
            )


def _has_estimates(scenario: Scenario) -> bool:
    is_split = scenario.stated_load_rps and list_counted_workloads(scenario)[1:]
    return bool(list_estimates(scenario) or is_split or scenario.are_nodes_assumed)


def _is_needed(answer: Answer) -> bool:
    scenario = answer.base.system
    has_guess = scenario.assumptions or scenario.guesses or _has_estimates(scenario)
    return bool(answer.original.metrics and (has_guess or name_guessed_rates(scenario)))


GUESSES = Step(
    name="thresholds",
    need=Need.VERDICT,
    is_needed=_is_needed,
    run=_run,
)
