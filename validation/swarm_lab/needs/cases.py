"""Draws applications that need a database, and predicts what an event does to them.

A case is a pair of services, `app<seed>` and `db<seed>`, in the keys of a scenario. The cases of a
power cut share one node. The others share two nodes, with the databases on the second.
"""

from __future__ import annotations

import json
import random
from collections.abc import Iterator, Sequence
from statistics import median
from typing import NamedTuple

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import PicosecondEnvironment
from validation.swarm_lab.sequences.generate import Json

POWER_CUT = "power cut"
EVENTS = (POWER_CUT, POWER_CUT, "update db", "update both", "kill db", "pause db")
#: The time from the event, or the return of the power, to the end of the observation.
OBSERVED_S = 130
#: A task without a health check counts as running for a moment before its start fails.
STABLE_S = 5
RUNS = 5
#: A time agrees within this factor, or this many seconds.
MAX_FACTOR, MAX_DIFFERENCE_S = 1.5, 5
_LEAD_S = 20


class Behavior(NamedTuple):
    """When an application's first task ended, and since when its last one runs. None is never."""

    ended_s: float | None
    back_s: float | None

    @property
    def outcome(self) -> str:
        """`unaffected`, `recovers` or `stays down`."""
        if self.ended_s is None:
            return "unaffected"
        return "stays down" if self.back_s is None else "recovers"

    def agrees_with(self, other: Behavior) -> bool:
        """Return whether two behaviors have the same outcome at similar times."""
        times_s = [(a, b) for a, b in zip(self, other, strict=True) if a and b]
        return self.outcome == other.outcome and all(
            max(pair) <= max(MAX_FACTOR * min(pair), min(pair) + MAX_DIFFERENCE_S)
            for pair in times_s
        )


def draw_case(seed: int) -> Json:
    """Return the case of a seed."""
    choose = random.Random(seed).choice
    event = choose(EVENTS)
    database: Json = {"image": {"startup_time": f"{choose([1, 5, 12])}s", "shutdown_time": "0s"}}
    if interval_s := choose([0, 10, 20, 30]):
        database["healthcheck"] = {"interval": f"{interval_s}s"}
    # Only a check can notice an event that leaves the application's task alone.
    must_check = event not in (POWER_CUT, "update both")
    start, checks = choose([(None, True), ("exit", True), ("wait", True)])
    if not must_check:
        start, checks = choose([("exit", False), ("exit", False), ("wait", False), (start, checks)])
    image: Json = {"shutdown_time": choose(["0s", "0s", "never"]), "stop_exit_code": choose([0, 1])}
    if start:
        image |= {"needs": [f"db{seed}"], "if_unavailable": start}
    policy = {
        "condition": choose(["any", "on-failure"]),
        "delay": f"{choose([2, 5, 10])}s",
        "max_attempts": choose([0, 0, 2, 3, 5]),
    }
    app: Json = {"image": image, "restart_policy": policy}
    if checks:
        timing = {"interval": f"{choose([2, 5, 10])}s", "retries": choose([2, 3]), "timeout": "3s"}
        app["healthcheck"] = timing | {"needs": [f"db{seed}"]}
    pause_s = choose([8, 25, 45])
    return {"seed": seed, "event": event, "pause_s": pause_s, "app": app, "db": database}


def split_into_swarms(cases: Sequence[Json]) -> list[list[Json]]:
    """Return the cases that share a swarm."""
    cut = [case for case in cases if case["event"] == POWER_CUT]
    others = [case for case in cases if case["event"] != POWER_CUT]
    return [group for group in (cut, others) if group]


def count_nodes(group: Sequence[Json]) -> int:
    """Return the size of a group's swarm."""
    return 1 if group[0]["event"] == POWER_CUT else 2


def iter_services(group: Sequence[Json]) -> Iterator[tuple[str, Json, int]]:
    """Yield the name, the keys and the node number of each service."""
    for case in group:
        yield f"db{case['seed']}", case["db"], count_nodes(group)
        yield f"app{case['seed']}", case["app"], 1


def _make_scenario(group: Sequence[Json]) -> Json:
    nodes: Json = {"first": {"role": "manager", "hostnames": ["node-1"], "boot_time": "1s"}}
    faults = []
    if count_nodes(group) == 1:
        faults.append({"at": f"{_LEAD_S - 5}s", "crash": "first", "for": "5s"})
    else:
        nodes["second"] = {"hostnames": ["node-2"]}
    operations: list[Json] = []
    for case in group:
        app = f"app{case['seed']}"
        database = f"db{case['seed']}"
        at = {"at": f"{_LEAD_S}s"}
        if case["event"].startswith("update"):
            names = [database, app] if case["event"] == "update both" else [database]
            operations += [at | {"update": {name: {"force": True}}} for name in names]
        elif case["event"] == "kill db":
            faults.append(at | {"kill_task": f"{database}.1"})
        elif case["event"] == "pause db":
            operations.append(at | {"scale": {database: 0}})
            operations.append({"at": f"{_LEAD_S + case['pause_s']}s", "scale": {database: 1}})
    services = {
        name: keys
        | {"endpoint_mode": "dnsrr", "networks": ["lab"]}
        | {"placement": {"constraints": [f"node.hostname == node-{node}"]}}
        for name, keys, node in iter_services(group)
    }
    return {
        "netsim": 1,
        "duration": "1h",
        "warmup": "0s",
        "swarm": {"engine": "28.5"},
        "nodes": nodes,
        "networks": {"lab": {}},
        "services": services,
        "faults": faults,
        "operations": operations,
    }


def predict(group: Sequence[Json]) -> dict[int, Behavior]:
    """Return the most frequent outcome of each seed in some runs, with median times."""
    model = build_model(loads(json.dumps(_make_scenario(group))))
    swarms = [build_control_plane(model, 1, k, PicosecondEnvironment(0)).swarm for k in range(RUNS)]
    for swarm in swarms:
        swarm.env.run_until_ps((_LEAD_S + OBSERVED_S) * PS_PER_S)
    behaviors = {}
    for case in group:
        runs = [_observe(swarm, f"app{case['seed']}") for swarm in swarms]
        outcomes = [each.outcome for each in runs]
        usual = [each for each in runs if each.outcome == max(outcomes, key=outcomes.count)]
        times_s = (None if x[0] is None else round(median(x), 1) for x in zip(*usual, strict=True))
        behaviors[case["seed"]] = Behavior(*times_s)
    return behaviors


def _observe(swarm: SwarmCluster, name: str) -> Behavior:
    tasks = [task for task in swarm.store.task_history if task.service == name]
    if tasks[0].ended_at_ps is None:
        return Behavior(None, None)
    starts_ps = [x.started_at_ps or 0 for x in tasks if x.state == TaskState.RUNNING]
    back_s = max(starts_ps, default=swarm.env.now_ps) / PS_PER_S - _LEAD_S
    ended_s = tasks[0].ended_at_ps / PS_PER_S - _LEAD_S
    return Behavior(ended_s, back_s if back_s < OBSERVED_S - STABLE_S else None)
