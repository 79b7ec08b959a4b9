"""A request's way through the swarm as plain numbers: stages in order, those at one place together."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from netsim.core.old_formatting import duration
from netsim.network.model.resource_labels import resource_label
from netsim.report.html.chart import Chart
from netsim.report.html.glossary import stage_text
from netsim.report.messages import render
from netsim.results.result import Result

NS_PER_S = 1e9


class Step(NamedTuple):
    """Consecutive stages at one place: ``way`` is there or back, ``where`` a station, or the node where none is asked."""

    way: str
    node: str
    where: str
    stages: tuple[str, ...]
    ns: float


def steps(path: Mapping[str, Any]) -> list[Step]:
    """The steps of one of a result's ``paths``."""
    made: list[Step] = []
    for key, way in (("request", "there"), ("reply", "back")):
        for stage, node, station, ns in path[key]:
            where = node if station == "-" else station
            last = made[-1] if made else None
            if last is not None and (last.way, last.where) == (way, where):
                made[-1] = Step(way, node, where, (*last.stages, stage), last.ns + ns)
            else:
                made.append(Step(way, node, where, (stage,), ns))
    return made


def step_text(result: Result, step: Step) -> str:
    """Where a step is, in words."""
    return render(resource_label(step.where)) if "/" in step.where else step.where


def ways(result: Result) -> list[Mapping[str, Any]]:
    """The paths of a result; none in those of earlier versions."""
    return list(result.data.get("paths", []))


def way_chart(result: Result, path: Mapping[str, Any]) -> Chart:
    """Every stage of one way."""
    rows = [
        (
            way,
            node if station == "-" else render(resource_label(station)),
            ns / 1000,
            stage,
            stage_text(stage),
        )
        for key, way in (("request", "there"), ("reply", "back"))
        for stage, node, station, ns in path[key]
    ]
    columns = ("way", "where", "time (µs)", "stage", "what happens")
    return Chart(way_title(path), way_reading(path), columns, rows)


def way_title(path: Mapping[str, Any]) -> str:
    """Whose way it is."""
    return f"From {path['from']} to {path['to']}"


def way_reading(path: Mapping[str, Any]) -> str:
    """One sentence: who answers, how long it takes, and what takes longest."""
    by_stage: dict[str, float] = {}
    for key in ("request", "reply"):
        for stage, _, _, ns in path[key]:
            by_stage[stage] = by_stage.get(stage, 0.0) + ns
    entered = f", entering at {path['entered_by']}" if path["entered_by"] else ""
    text = f"{path['answered_by']} answers{entered}: {duration(path['total_ns'] / NS_PER_S)} there and back when nobody waits"
    inner = {stage: ns for stage, ns in by_stage.items() if stage != "outside"}
    if inner:
        longest = max(inner, key=lambda stage: inner[stage])
        text += f"; what takes longest inside the swarm: {stage_text(longest) or longest} ({duration(inner[longest] / NS_PER_S)})"
    return text + "."
