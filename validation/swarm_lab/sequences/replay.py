"""Simulates recorded groups of services, and compares their states with those of the real swarm.

Swarm breaks ties at random, so a sequence agrees if one seed reproduces all of its steps. The tasks
per node are compared as a sorted list, because tied nodes are interchangeable.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from netsim.analysis.inputs.loading import loads
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import PicosecondEnvironment
from validation.swarm_lab.sequences.generate import NODE_LABELS, NODE_VERBS, Json

SEED_COUNT = 12
#: The time before the first command, in which the tasks that found no node are created.
_LEAD_S = 5
_STATE_BY_EXIT_CODE = {0: TaskState.COMPLETE, 1: TaskState.FAILED}


class Difference(NamedTuple):
    """The first step of a sequence, counted from 1, after which the two states differ."""

    step: int
    recorded: Json
    simulated: Json


def read_groups(path: Path) -> dict[str, list[Json]]:
    """Return the sequences of a recording by the name of their group."""
    rows = map(json.loads, path.read_text().splitlines())
    return group_by_key((row["group"], row) for row in rows)


class Replay:
    """Simulates a group of sequences with as many seeds as its comparisons need."""

    def __init__(self, group: Sequence[Json]) -> None:
        model = build_model(loads(json.dumps(make_scenario(group))))
        self._simulate = cache(partial(simulate, model, group))

    def find_difference(self, row: Json, seed_count: int = SEED_COUNT) -> Difference | None:
        """Return None if a seed reproduces a sequence, or else the latest first difference."""
        differences = []
        for seed in range(1, seed_count + 1):
            difference = _find_first_difference(row, self._simulate(seed)[row["name"]])
            if difference is None:
                return None
            differences.append(difference)
        return max(differences, key=lambda each: each.step)


def _find_first_difference(row: Json, states: Sequence[Json]) -> Difference | None:
    for number, (step, state) in enumerate(zip(row["steps"][1:], states, strict=False), start=1):
        recorded = {key: step[key] for key in state if key in step}
        if "nodes" in recorded:
            recorded["nodes"] = sorted(recorded["nodes"])
        if not recorded.items() <= state.items():
            return Difference(number, recorded, state)
    return None


def make_scenario(group: Sequence[Json]) -> Json:
    """Return the scenario of a group, which starts with the placement that was recorded."""
    hostnames = list(NODE_LABELS)[: group[0].get("node_count")]
    nodes = {
        _to_group(name): {
            "hostnames": [name],
            "cores": 1,
            "memory": "23G",
            "labels": NODE_LABELS[name],
        }
        for name in hostnames
    }
    nodes[_to_group(hostnames[0])]["role"] = "manager"
    placement: dict[str, list[str]] = {name: [] for name in hostnames}
    services = {}
    operations = list(_iter_node_operations(group[0]))
    for row in group:
        name = row["name"]
        services[name] = row["service"] | {"networks": []}
        operations += _iter_service_operations(row)
        first = row["steps"][0]
        if row["service"]["mode"].startswith("replicated") and "slots" in first:
            for slot, (_, node) in enumerate(first["slots"], start=1):
                placement[f"node-{node}"].append(f"{name}.{slot}")
        if first.get("pending") and "replicas" in row["service"]:
            # A scenario cannot start with pending tasks.
            services[name]["replicas"] -= first["pending"]
            operations.append({"at": "0s", "scale": {name: row["service"]["replicas"]}})
    return {
        "netsim": 1,
        "duration": "1h",
        "warmup": "0s",
        "swarm": {"engine": "28.5", "tasks": placement},
        "nodes": nodes,
        "services": services,
        "operations": operations,
    }


def _to_group(hostname: str) -> str:
    return hostname.replace("node-", "n")


def _iter_commands(row: Json) -> Iterator[tuple[float, str, Any]]:
    """Yield the simulated time in seconds, the verb and the argument of each command."""
    for step in row["steps"]:
        for verb, argument in (step["do"] or {}).items():
            yield round(_LEAD_S + step["at"], 1), verb, argument


def _iter_node_operations(row: Json) -> Iterator[Json]:
    for step in row["steps"]:
        for verb in (step["do"] or {}).keys() & NODE_VERBS:
            for index, node in enumerate(step["do"][verb].split()):
                at_s = _LEAD_S + step["at"] + index * step.get("gap", 0)
                yield {"at": f"{at_s:.1f}s", verb: _to_group(node)}


def _iter_service_operations(row: Json) -> Iterator[Json]:
    has_previous_spec = False  # The scaling that creates the first pending tasks does not count.
    for at_s, verb, argument in _iter_commands(row):
        if verb == "rollback" and has_previous_spec:
            yield {"at": f"{at_s}s", verb: row["name"]}
        elif verb in ("scale", "update"):
            has_previous_spec = True
            yield {"at": f"{at_s}s", verb: {row["name"]: argument}}


def simulate(
    model: Model,
    group: Sequence[Json],
    seed: int,
    observe: Callable[[SwarmCluster, str], Json] | None = None,
) -> dict[str, list[Json]]:
    """Return the state of each service at the end of each step, or what `observe` gives."""
    observe = observe or _observe
    swarm = build_control_plane(model, seed, 0, PicosecondEnvironment(0)).swarm
    swarm.membership.is_running = True  # This keeps gossip from starting, which is not needed.
    states: dict[str, list[Json]] = {row["name"]: [] for row in group}
    for row in group:
        for before, step in pairwise(row["steps"]):
            if "exit" in (step["do"] or {}):
                end = partial(_end_process, swarm, row["name"], step["do"]["exit"], before)
                swarm.env.call_later(round((_LEAD_S + step["at"]) * PS_PER_S), end)
    for step in group[0]["steps"][1:]:
        # The next command can have the same rounded time.
        swarm.env.run_until_ps(round((_LEAD_S + step["until"]) * PS_PER_S) - 1)
        for name, steps in states.items():
            steps.append(observe(swarm, name))
    return states


def _end_process(swarm: SwarmCluster, name: str, exit_code: int, before: Json) -> None:
    """End the task that corresponds to the recorder's choice in the state `before`.

    The recorder takes the first slot, whose node is random. The same command is therefore to end
    the first task on a node with as many tasks.
    """
    running = swarm.store.services[name].running_tasks
    if not running:
        return
    count = None
    if before.get("slots"):
        _, node_number = before["slots"][0]
        count = before["nodes"][node_number - 1]
    by_node = Counter(task.node for task in running)
    first = min(running, key=lambda task: (by_node[task.node] != count, task.slot, task.node))
    swarm.agents.kill_task(first, _STATE_BY_EXIT_CODE[exit_code])


def _observe(swarm: SwarmCluster, name: str) -> Json:
    service = swarm.store.services[name]
    running = [task for task in service.tasks if task.state == TaskState.RUNNING]
    by_node = Counter(task.node for task in running)
    return {
        "nodes": sorted(by_node[node] for node in range(len(swarm.store.nodes))),
        "releases": dict(Counter(task.spec.image.name for task in running)),
        "pending": sum(x.state == TaskState.PENDING and x.is_runnable for x in service.tasks),
        "state": service.update_state,
    }
