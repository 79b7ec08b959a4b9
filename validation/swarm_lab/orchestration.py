"""Records how a real swarm of two nodes reacts to random commands, as one JSON line per service.

Usage: python -m validation.swarm_lab.orchestration SEED...

The services of one seed run side by side, and share its drains and activations. Swarm breaks ties
between nodes at random, and updates slots in random order. To make the outcomes repeatable, the
constraints of a replicated service allow at most one node, and updates replace all slots at once.

It uses the native nodes of `swarm.sh`.
"""

from __future__ import annotations

import io
import json
import random
import shutil
import sys
import tarfile
import time
from typing import Any

import docker

from netsim.core.units import parse_duration
from validation.swarm_lab.lab import get_docker_url, start_swarm

#: The lab's hostname for each node of the scenarios.
HOSTNAMES = {"manager-1": "node-1", "worker-1": "node-2"}
SERVICE_COUNT, STEP_COUNT = 12, 12
#: A step is over when nothing has changed for this long, which exceeds all timers but one hour.
QUIET_S = 4.5
CONSTRAINTS = [
    ["node.role == manager"],
    ["node.role == worker"],
    ["node.hostname == worker-1"],
    ["node.hostname != worker-1"],
]
GOOD_IMAGE = {"name": "app", "shutdown_time": "0s"}
BROKEN_IMAGE = GOOD_IMAGE | {"fails_after": "1s"}
Json = dict[str, Any]


def draw_placement(rng: random.Random, mode: str) -> Json:
    """Return random constraints."""
    return {"constraints": rng.choice(CONSTRAINTS + [[]] * 4 * (mode == "global"))}


def draw_service(rng: random.Random) -> Json:
    """Return a random service of a scenario."""
    mode = rng.choice(["replicated"] * 3 + ["global"])
    config = {"parallelism": 0, "monitor": "3s", "order": rng.choice(["stop-first", "start-first"])}
    return {
        "mode": mode,
        **({"replicas": rng.randint(1, 2)} if mode == "replicated" else {}),
        "image": GOOD_IMAGE,
        "placement": draw_placement(rng, mode),
        "restart_policy": {
            "condition": rng.choice(["any", "any", "on-failure", "on-failure", "none"]),
            "delay": "200ms",
            "max_attempts": rng.choice([0, 1, 1, 2]),
            "window": rng.choice(["0s", "0s", "4s", "1h"]),
        },
        "update_config": config | {"failure_action": rng.choice(["pause", "continue", "rollback"])},
        "rollback_config": config,
    }


def draw_command(rng: random.Random, service: Json) -> Json:
    """Return an operation on the service `app`, or the exit code of its first running task."""
    policy = service["restart_policy"]
    updates: list[Json] = [{"image": GOOD_IMAGE, "force": True}]
    updates.append({"placement": draw_placement(rng, service["mode"])})
    if policy["condition"] == "none" or (policy["max_attempts"] and policy["window"] != "4s"):
        updates.append({"image": BROKEN_IMAGE, "force": True})  # Otherwise it never settles.
    commands: list[Json] = [{"exit": 0}, {"exit": 1}, {"exit": 1}, {"rollback": "app"}]
    commands += [{"update": {"app": rng.choice(updates)}}] * 2
    if service["mode"] == "replicated":
        commands += [{"scale": {"app": rng.randint(0, 3)}}] * 2
    return rng.choice(commands)


def translate_section(section: Json) -> Json:
    """Return a restart policy or an update configuration in the form of the Docker API."""
    durations = ("delay", "window", "monitor")
    return {
        key.title().replace("_", ""): parse_duration(value) // 1000 if key in durations else value
        for key, value in section.items()
    }


def apply_changes(spec: Json, changes: Json) -> Json:
    """Apply the keys of a scenario's service to a spec of the Docker API, and return it."""
    task = spec["TaskTemplate"]
    if "image" in changes:
        life = changes["image"].get("fails_after", "1d")
        script = f"trap 'exit 0' TERM; /busybox sleep {life} & wait; exit 1"
        task["ContainerSpec"] = {"Image": "app", "Command": ["/busybox", "sh", "-c", script]}
    if "force" in changes:
        task["ForceUpdate"] = time.time_ns() // 10**6
    if "placement" in changes:
        rules = changes["placement"]["constraints"]
        renamed = [rule.replace("worker-1", HOSTNAMES["worker-1"]) for rule in rules]
        task["Placement"] = {"Constraints": renamed}
    if "replicas" in changes:
        spec["Mode"] = {"Replicated": {"Replicas": changes["replicas"]}}
    return spec


class Recorder:
    """Sends commands to a swarm, and observes its services."""

    def __init__(self) -> None:
        clients = [docker.APIClient(get_docker_url(node)) for node in (1, 2)]
        self.api = clients[0]
        self.daemons = {client.info()["Swarm"]["NodeID"]: client for client in clients}
        image = io.BytesIO()
        with tarfile.open(fileobj=image, mode="w", dereference=True) as archive:
            archive.add(str(shutil.which("busybox")), "busybox")
        for daemon in self.daemons.values():
            daemon.import_image_from_data(image.getvalue(), "app")

    def post(self, path: str, body: Json, **query: object) -> None:
        """Call the manager's API."""
        self.api.post(f"{self.api.base_url}/{path}", json=body, params=query).raise_for_status()

    def create(self, name: str, service: Json) -> None:
        """Create a service."""
        spec = {
            "Name": name,
            "Mode": {"Global": {}},
            "TaskTemplate": {"RestartPolicy": translate_section(service["restart_policy"])},
            "UpdateConfig": translate_section(service["update_config"]),
            "RollbackConfig": translate_section(service["rollback_config"]),
        }
        self.post("services/create", apply_changes(spec, service))

    def list_running(self, name: str) -> list[Json]:
        """Return the running tasks of a service, ordered by slot and node."""
        tasks = (x for x in self.api.tasks({"service": name}) if x["Status"]["State"] == "running")
        nodes = list(self.daemons)
        return sorted(tasks, key=lambda x: (x.get("Slot", 0), nodes.index(x["NodeID"])))

    def send(self, name: str, command: Json) -> None:
        """Carry out a command from `draw_command`."""
        service = self.api.inspect_service(name)
        path = f"services/{name}/update"
        version = service["Version"]["Index"]
        if "exit" in command:
            if running := self.list_running(name):
                task = running[0]
                container = task["Status"]["ContainerStatus"]["ContainerID"]
                self.daemons[task["NodeID"]].kill(container, "KILL" if command["exit"] else "TERM")
        elif "rollback" not in command:
            changes = command.get("update") or {"app": {"replicas": command["scale"]["app"]}}
            self.post(path, apply_changes(service["Spec"], changes["app"]), version=version)
        elif "PreviousSpec" in service:
            self.post(path, service["Spec"], version=version, rollback="previous")

    def toggle(self, name: str) -> Json:
        """Drain an active node or activate a drained one, and return that operation."""
        node = self.api.inspect_node(HOSTNAMES[name])
        is_active = node["Spec"]["Availability"] == "active"
        spec = node["Spec"] | {"Availability": "drain" if is_active else "active"}
        self.api.update_node(node["ID"], node["Version"]["Index"], spec)
        return {"drain" if is_active else "activate": name}

    def wait_until_quiet(self) -> None:
        """Wait until no task has changed for `QUIET_S`."""
        last = None
        since_s = time.time()
        while time.time() < since_s + QUIET_S:
            tasks = {(x["ID"], x["DesiredState"], x["Status"]["State"]) for x in self.api.tasks()}
            if tasks != last:
                last = tasks
                since_s = time.time()
            time.sleep(0.5)

    def record(self, seed: int) -> list[Json]:
        """Run the sequences of one seed. A step is [time (s), command, tasks, update state]."""
        rng = random.Random(seed)
        drained = None
        services = {f"s{seed}-{n:02}": draw_service(rng) for n in range(SERVICE_COUNT)}
        steps: dict[str, list[object]] = {name: [] for name in services}
        for name, service in services.items():
            self.create(name, service)
        self.wait_until_quiet()
        start_s = time.time()
        for _ in range(STEP_COUNT):
            at_s = round(time.time() - start_s, 1)
            if rng.random() < (0.6 if drained else 0.3):
                operation = self.toggle(drained or rng.choice(list(HOSTNAMES)))
                commands = dict.fromkeys(services, operation)
                drained = operation.get("drain")
            else:
                commands = {name: draw_command(rng, service) for name, service in services.items()}
                for name, command in commands.items():
                    self.send(name, command)
            self.wait_until_quiet()
            for name, command in commands.items():
                state = self.api.inspect_service(name).get("UpdateStatus", {}).get("State")
                steps[name].append([at_s, command, len(self.list_running(name)), state])
        return [{"name": x, "service": services[x], "steps": steps[x]} for x in services]


def main() -> None:
    """Record the sequences of each seed on a new swarm."""
    for seed in sys.argv[1:]:
        with start_swarm(2, 1, is_native=True):
            for row in Recorder().record(int(seed)):
                print(json.dumps(row), flush=True)


if __name__ == "__main__":
    main()
