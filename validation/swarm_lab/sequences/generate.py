"""Draws random services and commands, in the keys of a scenario.

The services of a group run side by side and share the operations on nodes. Each resource is
reserved by at most one of them, so they only influence each other's ties between nodes.
"""

from __future__ import annotations

import random
from typing import Any, NamedTuple

Json = dict[str, Any]

#: The labels of each node. The first node is the manager.
NODE_LABELS = {
    "node-1": {"zone": "a"},
    "node-2": {"zone": "a", "disk": "ssd"},
    "node-3": {"zone": "b", "disk": "ssd"},
    "node-4": {"zone": "b"},
    "node-5": {"zone": "c"},
}
#: What each command for nodes changes in their specs. Only chosen cases change a role.
NODE_VERBS = {
    "drain": {"Availability": "drain"},
    "pause": {"Availability": "pause"},
    "activate": {"Availability": "active"},
    "promote": {"Role": "manager"},
    "demote": {"Role": "worker"},
}
SERVICES_PER_GROUP = 15
STEPS_PER_GROUP = 8

_CONSTRAINTS = ["node.role == worker", "node.labels.disk == ssd", "node.labels.zone != c"]
_PREFERENCES = [["zone"], ["zone"], ["disk"], ["zone", "disk"]]
#: A task passes this check once, a second after its start.
_PATIENT_CHECK = {"interval": "1h", "start_period": "1h", "start_interval": "1s"}
#: A task that is not ready fails this check after two seconds.
_STRICT_CHECK = {"interval": "1s", "retries": 2, "start_period": "0s"}


class Group(NamedTuple):
    """Services by name, and steps. A step has a command for each service, or one for the nodes."""

    services: dict[str, Json]
    steps: list[Json]


def draw_group(seed: int) -> Group:
    """Return the group of a seed."""
    rng = random.Random(seed)
    services = {f"s{seed}-{k:02}": _draw_service(rng, k) for k in range(SERVICES_PER_GROUP)}
    steps: list[Json] = []
    closed_nodes = ""
    for number in range(STEPS_PER_GROUP):
        if number % 3 != seed % 2:
            commands = {name: _draw_command(rng, x, number + 2) for name, x in services.items()}
            steps.append({"each": commands})
        elif closed_nodes:
            steps.append({"activate": closed_nodes})
            closed_nodes = ""
        else:
            closed_nodes = " ".join(sorted(rng.sample(list(NODE_LABELS), rng.randint(1, 3))))
            steps.append({rng.choice(["drain", "drain", "drain", "pause"]): closed_nodes})
    return Group(services, steps)


def _draw_service(rng: random.Random, index: int) -> Json:
    mode = rng.choices(["replicated", "global", "replicated-job", "global-job"], [15, 3, 1, 1])[0]
    service: Json = {
        "mode": mode,
        "image": {"name": "v1", "shutdown_time": "0s"},
        "placement": _draw_placement(rng, mode),
        "restart_policy": _draw_restart_policy(rng),
    }
    if mode.startswith("replicated"):
        service["replicas"] = rng.randint(1, 4)
    if mode.endswith("job"):
        service["image"]["job_duration"] = "1h"
        service["restart_policy"]["condition"] = "on-failure"
        return service
    service["update_config"] = _draw_update_config(rng, ["pause", "continue", "rollback"])
    service["rollback_config"] = _draw_update_config(rng, ["pause", "continue"])
    if rng.random() < 0.5:
        service["healthcheck"] = _PATIENT_CHECK
    if index == 0:
        service["resources"] = {"reservations": {"cpus": rng.choice([0.4, 0.6])}}
    elif rng.random() < 0.1:
        service["ports"] = [{"published": 8100 + index, "target": 80, "mode": "host"}]
    return service


def _draw_placement(rng: random.Random, mode: str) -> Json:
    placement: Json = {}
    if rng.random() < 0.3:
        placement["constraints"] = [rng.choice(_CONSTRAINTS)]
    if mode == "replicated" and rng.random() < 0.4:
        labels = rng.choice(_PREFERENCES)
        placement["preferences"] = [{"spread": f"node.labels.{label}"} for label in labels]
    if mode == "replicated" and rng.random() < 0.2:
        placement["max_replicas_per_node"] = rng.randint(1, 2)
    return placement


def _draw_restart_policy(rng: random.Random) -> Json:
    """Return a policy under which a broken release comes to rest, so that a step can end."""
    condition = rng.choice(["any", "any", "on-failure", "on-failure", "none"])
    if rng.random() < 0.25:
        return {"condition": condition, "delay": "1h"}
    return {"condition": condition, "delay": "2s", "max_attempts": rng.randint(1, 2)}


def _draw_update_config(rng: random.Random, failure_actions: list[str]) -> Json:
    return {
        "parallelism": rng.choice([0, 1, 2, 3]),
        "order": rng.choice(["stop-first", "start-first"]),
        "failure_action": rng.choice(failure_actions),
        "monitor": "4s",
        "max_failure_ratio": rng.choice([0, 0, 0.3, 0.5]),
    }


def _draw_command(rng: random.Random, service: Json, release: int) -> Json:
    """Return a command. `exit` ends the process in the first running slot with that code."""
    mode = service["mode"]
    commands: list[Json] = [{"exit": 1}, {"rollback": True}]
    commands.append({"update": _make_release(service, f"v{release}")})
    if mode.startswith("replicated"):
        commands += [{"scale": rng.randint(1, 4)}, {"scale": rng.randint(4, 9)}]
    if not mode.endswith("job"):
        commands.append({"update": _draw_broken_release(rng, service, f"broken{release}")})
        placement = _draw_placement(rng, mode)
        commands.append(rng.choice([{"exit": 0}, {"update": {"placement": placement}}]))
    return rng.choice(commands)


def _make_release(service: Json, name: str) -> Json:
    changes = {"image": service["image"] | {"name": name}}
    if "healthcheck" in service:
        changes["healthcheck"] = _PATIENT_CHECK
    return changes


def _draw_broken_release(rng: random.Random, service: Json, name: str) -> Json:
    """Return a release that crashes, or one that never becomes healthy."""
    changes = _make_release(service, name)
    if "healthcheck" in service and rng.random() < 0.6:
        changes["image"] |= {"startup_time": "1h", "stop_exit_code": rng.choice([0, 143])}
        changes["healthcheck"] = _STRICT_CHECK
    else:
        changes["image"]["fails_after"] = "2s"
    return changes
