"""Generates busy swarms with a failure or an overload, whose symptoms spread along their calls.

Unlike in `defects`, services share their nodes and have few workers, and no right answer is known.
Rates are low and runs are short, so the CPU time of a request follows from a drawn utilization.
"""

from __future__ import annotations

import json
import math
import random
from collections.abc import Callable

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Task
from tools.consistency.scenarios import Keys

#: One seed in this many has 300 or more containers.
LARGE_EVERY = 6
HEALTHCHECK = {"interval": "30s", "start_period": "20s", "start_interval": "1s"}


def list_tasks(document: Keys) -> list[Task]:
    """Return the initial tasks of a scenario, with their nodes."""
    return list(build_model(loads(json.dumps(document))).tasks.values())


def list_calls_to(document: Keys, service: str) -> list[Keys]:
    """Return the keys of the calls to a service."""
    services = document["services"].values()
    return [call for each in services for call in each["calls"] if call.get("to") == service]


class Swarm:
    """A chain of services that copes with its load, and the troubles that can be added to it."""

    def __init__(self, seed: int) -> None:
        self.rng = rng = random.Random(seed)
        self.is_large = seed % LARGE_EVERY == 0
        self.rps = rng.choice([80, 120] if self.is_large else [20, 30, 50])
        self.node_count = rng.randint(12, 20) if self.is_large else rng.randint(3, 6)
        self.cores = rng.choice([1, 2])
        names = rng.choice([["web", "api", "db"], ["web", "api", "search", "db"]])
        self.services = {name: self._draw_service(name, len(names)) for name in names}
        for index, name in enumerate(names[1:], 1):
            caller = rng.choice([names[index - 1], *names[:index]])
            self.services[caller]["calls"].append(self._draw_call(name))
        self.services["web"]["ports"] = ["80:80"]
        self.victim = rng.choice(names[1:])
        users = {"from": "outside", "to": "web:80", "rate": f"{self.rps}/s"}
        users["timeout"] = rng.choice(["2s", "3s", "5s"])
        self.document: Keys = {
            "netsim": 1,
            "seed": seed,
            "duration": "20s",
            "warmup": "2s",
            "nodes": {
                "manager": {"role": "manager", "cores": 4},
                "worker": {"count": self.node_count, "cores": self.cores, "memory": "32GiB"},
            },
            "networks": {
                "mesh": {"ingress": True, "subnet": "10.8.0.0/20"},
                "app": {"subnet": "10.9.0.0/20"},
            },
            "outside": {"load_balancer": {"algorithm": "random"}},
            "services": self.services,
            "load": {"users": users | rng.choice([{}, {"connection": "new"}])},
            "thresholds": ["users.errors < 1%"],
        }

    def _draw_service(self, name: str, service_count: int) -> Keys:
        rng = self.rng
        replicas = rng.randint(150, 180) if self.is_large else rng.randint(2, 6)
        if name == "db":
            replicas = rng.choice([1, 1, 2])
        cpus = min(replicas, self.node_count) * self.cores * rng.uniform(0.4, 0.9) / service_count
        cpu = {"lognormal": {"mean": self._divide_among_requests(cpus), "cv": 0.7}}
        workers = max(2, math.ceil(self.rps * rng.choice([0.6, 1, 4]) / replicas))
        service = {
            "replicas": replicas,
            "networks": ["app"],
            "placement": {"constraints": ["node.role == worker"]},
            "image": {"startup_time": rng.choice(["1s", "3s", "8s"]), "shutdown_time": "1s"},
            "work": {
                "cpu": cpu,
                "workers": workers,
                "on_disconnect": "cancel" if rng.random() < 0.2 else "finish",
            },
            "calls": [],
        }
        if rng.random() < 0.6:
            service["healthcheck"] = dict(HEALTHCHECK)
        return service

    def _draw_call(self, target: str) -> Keys:
        rng = self.rng
        connection = "new" if self.is_large else rng.choice(["new", {"pool": 16}, {"pool": 64}])
        call = {"to": target, "connection": connection, "timeout": rng.choice(["1s", "2s", "10s"])}
        retries = {"retries": {"max": 2, "backoff": "200ms"}}
        return call | rng.choice([{}, {}, retries, {"share": "60%"}])

    def _divide_among_requests(self, busy_count: float) -> str:
        """Return the time for each request that keeps this many CPUs or workers busy."""
        return f"{round(1e6 * busy_count / self.rps)}us"

    def _draw_overload(self, capacity: float) -> str:
        return self._divide_among_requests(capacity * self.rng.uniform(1.2, 2.2))

    def _shrink_victim(self) -> Keys:
        """Return the victim's keys. Hundreds of tasks cannot be overloaded at these rates."""
        if self.is_large:
            self.victim = "db"
        return self.services[self.victim]

    def _pick_node(self, service: str) -> str:
        nodes = [task.node.name for task in list_tasks(self.document) if task.endpoint == service]
        return self.rng.choice(nodes)

    def _add_event(self, keys: Keys, section: str = "faults") -> None:
        self.document[section] = [{"at": "5s", **keys}]
        self.document["duration"] = "60s"

    def crash_database(self) -> None:
        """Crash a node of the service with the fewest tasks."""
        self._add_event({"crash": self._pick_node("db")})

    def crash_node(self) -> None:
        """Crash a node, which may be the only one through which users enter."""
        node = self._pick_node(self.victim)
        self._add_event({"crash": node})
        if self.rng.random() < 0.3:
            self.document["outside"]["load_balancer"]["nodes"] = [node]

    def kill_task(self) -> None:
        """Kill a task of the service with the fewest tasks."""
        self._add_event({"kill_task": "db.1"})

    def update(self) -> None:
        """Update half or all of a service's tasks at once."""
        service = self.services[self.victim]
        batch = math.ceil(service["replicas"] / self.rng.choice([1, 2]))
        service["update_config"] = {"parallelism": batch}
        self._add_event({"update": {self.victim: {"force": True}}}, "operations")

    def interrupt(self) -> None:
        """Cut a node off, freeze it or slow a task down, for a few seconds."""
        node = self._pick_node("db")
        faults = [
            {"link_down": node},
            {"steal": node, "share": "100%"},
            {"degrade_task": "db.1", "delay": "4s"},
        ]
        self._add_event(self.rng.choice(faults) | {"for": self.rng.choice(["5s", "9s"])})

    def exhaust_cpu(self) -> None:
        """Need more CPU time than the nodes, a CPU limit or one thread give."""
        service = self._shrink_victim()
        cpus = min(service["replicas"], self.node_count) * self.cores
        match self.rng.choice(["node", "limit", "thread"]):
            case "limit":
                service["resources"] = {"limits": {"cpus": 0.25}}
                cpus = 0.25 * service["replicas"]
            case "thread":
                service["work"]["threads"] = 1
                cpus = service["replicas"]
        service["work"]["cpu"] = self._draw_overload(cpus)

    def exhaust_pool(self) -> None:
        """Hold workers or connections for too long."""
        service = self._shrink_victim()
        service["work"]["io_wait"] = self._draw_overload(2 * service["replicas"])
        if self.rng.random() < 0.6:
            service["work"]["workers"] = 2
        else:
            (call,) = list_calls_to(self.document, self.victim)
            call["connection"] = {"pool": 1}

    def pin_connections(self) -> None:
        """Call a service over one channel for each caller, although it needs several tasks."""
        service = self.services["api"]
        service["work"] |= {"workers": 2, "io_wait": self._draw_overload(2)}
        (call,) = list_calls_to(self.document, "api")
        call["connection"] = {"streams": 1000}


TROUBLES: tuple[Callable[[Swarm], None], ...] = (
    Swarm.crash_database,
    Swarm.crash_node,
    Swarm.kill_task,
    Swarm.update,
    Swarm.interrupt,
    Swarm.exhaust_cpu,
    Swarm.exhaust_pool,
    Swarm.pin_connections,
)


def generate_troubled(seed: int) -> Keys:
    """Return a scenario that is named after its trouble. Its workload is `users`."""
    swarm = Swarm(seed)
    trouble = swarm.rng.choice(TROUBLES)
    trouble(swarm)
    return swarm.document | {"name": trouble.__name__.replace("_", "-")}
