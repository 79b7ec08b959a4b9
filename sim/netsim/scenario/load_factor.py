"""More or less load on the same swarm: what ``--load 3x``, plans and advice multiply."""

from __future__ import annotations

import hashlib
import math
from collections.abc import Collection
from dataclasses import replace

from netsim.core.units import MAX_PER_S, MAX_SIZE_BYTES
from netsim.scenario.problems import Problem, ScenarioError, describe_mismatch
from netsim.scenario.schema.load import MAX_FLOWS, MAX_USERS, WorkloadSpec
from netsim.scenario.schema.root import Scenario


def scale_load(scenario: Scenario, factor: float, only: Collection[str] | None = None) -> Scenario:
    """The scenario with ``factor`` times the load of all workloads, or of those in ``only``.

    Rates of arrivals are multiplied and a line of rates keeps its shape; users are multiplied and rounded, at least
    one; a bulk transfer has so many times the bytes on so many times the flows. What services do by themselves stays.
    A factor on all workloads is noted in ``overrides``, so that a result can say how it was made.
    Raises `ScenarioError` where there would be more than the language allows, and `ValueError` for a factor that is
    not above zero.
    """
    if not (factor > 0 and math.isfinite(factor)):
        raise ValueError(f"expected a factor above zero, got {factor:g}")
    problems: list[Problem] = []
    loads = {}
    for name, load in scenario.load.items():
        loads[name] = load if only is not None and name not in only else _times(load, factor)
        problems += _too_much(scenario, name, loads[name], factor)
    if problems:
        raise ScenarioError(problems)
    scaled = scenario.model_copy(update={"load": loads})
    if only is None:
        scaled._overrides = replace(scenario.overrides, load=scenario.overrides.load * factor)
        text = f"{scenario.sha256}\n--load {factor:g}x"
        scaled._sha256 = hashlib.sha256(text.encode()).hexdigest()
    return scaled


def _times(load: WorkloadSpec, factor: float) -> WorkloadSpec:
    if load.rate is not None:
        points = tuple((at, rate * factor) for at, rate in load.rate.points)
        return load.model_copy(update={"rate": replace(load.rate, points=points)})
    if load.users is not None:
        return load.model_copy(update={"users": max(1, round(load.users * factor))})
    if load.bulk is not None:
        size, flows = max(1, round(load.bulk * factor)), max(1, round(load.flows * factor))
        return load.model_copy(update={"bulk": size, "flows": flows})
    return load


def _too_much(scenario: Scenario, name: str, load: WorkloadSpec, factor: float) -> list[Problem]:
    rate = 0.0 if load.rate is None else max(rate for _, rate in load.rate.points)
    problems = []
    for key, most, amount, unit in (
        ("rate", MAX_PER_S, rate, "/s"),
        ("users", MAX_USERS, load.users or 0, " users"),
        ("bulk", MAX_SIZE_BYTES, load.bulk or 0, "B"),
        ("flows", MAX_FLOWS, load.flows, " flows"),
    ):
        if amount > most:
            line, col = scenario.line_of(("load", name, key))
            text = f"{amount:.16g}{unit} with {factor:g} times the load"
            file = scenario.source or "<text>"
            problems.append(
                Problem(
                    file,
                    line,
                    col,
                    "OUT_OF_RANGE",
                    f"load.{name}.{key}",
                    describe_mismatch(f"at most {most:.16g}{unit}", text),
                )
            )
    return problems
