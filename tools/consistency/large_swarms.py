"""Generates large swarms that use many features of the scenario language at once.

Usage: `python -m tools.consistency.large_swarms SEED [TASKS] > swarm.yaml`

The seed chooses one of `SHAPES`, and about a third of `FEATURES` and of the settings in
`large_swarms.yaml`. The size changes only counts and rates, so the same seed can be compared at
two sizes. A test fails if the language has a feature that no swarm uses.
"""

from __future__ import annotations

import random
import sys
from collections.abc import Callable
from copy import deepcopy
from functools import cache
from pathlib import Path
from typing import Any

import yaml

Keys = dict[str, Any]
ZONES = ["a", "b", "c"]
FEATURE_CHANCE = 0.35
TASKS_PER_NODE, CORES = 20, 8
#: The program of a service, and the library with which it calls others.
RUNTIMES = (("go", "go-http"), ("node", "node-http"), ("jvm", "java-httpclient"), (None, None))


@cache
def load_settings() -> Keys:
    """Return the settings that any swarm can have, and the keys that none has."""
    return yaml.safe_load(Path(__file__).with_suffix(".yaml").read_text())


def merge(target: Keys, values: Keys) -> None:
    """Add nested values to a section."""
    for key, value in deepcopy(values).items():
        if isinstance(value, dict) and isinstance(target.get(key), dict):
            merge(target[key], value)
        else:
            target[key] = value


class Swarm:
    """A scenario under construction, with Traefik in front of its applications.

    Attributes:
        rps: The requests per second that the shape should spread over its workloads.
        apps: The names of the services that handle requests, callers first.
    """

    def __init__(self, rng: random.Random, tasks: int) -> None:
        self.rng = rng
        self.tasks = tasks
        self.rps = tasks * rng.uniform(0.5, 1.5)
        nodes = 3 * max(2, round(tasks / TASKS_PER_NODE / 3))
        # The mean CPU time of a request at one of about three services on its path.
        self._cpu_ms = min(40, 1000 * rng.uniform(0.2, 0.4) * nodes * CORES / self.rps / 3)
        self.apps: list[str] = []
        self.keys: Keys = deepcopy(load_settings()["base"])
        self.keys["nodes"]["app"] |= {"count": nodes, "cores": CORES}
        self.services: Keys = self.keys["services"]

    def add_app(self, name: str, share: float, *callees: str) -> Keys:
        """Add an application with a share of the tasks."""
        software, client = self.rng.choice(RUNTIMES)
        replicas = max(2, round(share * self.tasks))
        service = deepcopy(load_settings()["app"])
        service["replicas"] = replicas
        service["work"] = {"cpu": {"lognormal": {"mean": f"{self._cpu_ms:.1f}ms", "cv": 0.6}}}
        service["update_config"]["parallelism"] = max(1, replicas // self.rng.choice([5, 20]))
        if software:
            service["software"] = software
        settings = {"client": client} if client else {"connection": {"pool": 16, "requests": 200}}
        service["calls"] = [{"to": x, "timeout": "3s"} | deepcopy(settings) for x in callees]
        self.services[name] = service
        self.apps.append(name)
        return service

    def add_store(self, name: str, **keys: Any) -> None:
        """Add a service on the data nodes."""
        self.services[name] = deepcopy(load_settings()["store"]) | keys

    def add_call(self, caller: str, **keys: Any) -> None:
        """Add a call to an application."""
        self.services[caller]["calls"].append(keys)

    def add_users(self, app: str, share: float, **keys: Any) -> None:
        """Add a route to an application, and a workload with a share of the requests."""
        self.services["traefik"]["routes"][f"/{app}"] = {"calls": [{"to": app}]}
        rps = share * self.rps
        self.keys["load"][app] = {
            "from": "outside",
            "to": f"traefik:443/{app}",
            "rate": f"{rps:.2f}/s",
            "connection": {"pool": max(10, round(2 * rps)), "requests": 100, "tls": True},
            "timeout": "8s",
        } | keys

    def add_queue(self, name: str, publisher: str, share: float) -> None:
        """Add a queue with consumers that have a share of the tasks."""
        self.add_store("rabbitmq", image="rabbitmq:4", storage="replicated")
        self.keys.setdefault("queues", {})[name] = {"at": "rabbitmq"}
        self.add_call(publisher, publish=name, share="20%")
        self.services[f"{name}-worker"] = {
            "software": self.rng.choice(["celery", "sidekiq", "dramatiq"]),
            "replicas": max(2, round(share * self.tasks)),
            "networks": ["app"],
            "placement": deepcopy(load_settings()["app"]["placement"]),
            "consume": name,
            "work": {"cpu": f"{self._cpu_ms:.1f}ms"},
        }

    def pick_app(self) -> str:
        """Return one of the first applications, which get the most requests."""
        return self.rng.choice(self.apps[:3])


def _build_shop(swarm: Swarm) -> None:
    swarm.add_app("web", 0.25, "catalog", "auth")
    swarm.add_app("mobile", 0.2, "catalog")
    swarm.add_app("catalog", 0.2)
    swarm.add_app("auth", 0.15)
    swarm.add_app("checkout", 0.1, "auth")
    swarm.add_queue("orders", "checkout", 0.1)
    swarm.add_users("web", 0.5, response_size="30KiB")
    swarm.add_users("mobile", 0.47)
    swarm.add_users("checkout", 0.03)


def _build_hosting(swarm: Swarm) -> None:
    """Many small sites, whose requests follow Zipf's law."""
    sites = swarm.tasks // 20
    total = sum(1 / rank for rank in range(1, sites + 1))
    for rank in range(1, sites + 1):
        share = 1 / rank / total
        swarm.add_app(f"site{rank}", (share + 1 / sites) / 2)
        swarm.add_users(f"site{rank}", share)


def _build_chat(swarm: Swarm) -> None:
    swarm.add_app("api", 0.3, "messages")
    swarm.add_app("messages", 0.25)
    swarm.add_app("presence", 0.2)
    swarm.add_app("gateway", 0.25)
    options = {"lb_policy": "round_robin"}
    swarm.add_call("api", to="tasks.presence", client="grpc", client_options=options, timeout="2s")
    swarm.add_users("api", 1.0)
    swarm.services["traefik"]["routes"]["/ws"] = {"calls": [{"to": "gateway"}]}
    target = {"from": "outside", "to": "traefik:443/ws"}
    swarm.keys["load"]["players"] = target | {"sessions": 10 * swarm.tasks}
    swarm.keys["load"]["players"]["session"] = {"pings_from": "server"}


def _build_pipeline(swarm: Swarm) -> None:
    swarm.add_app("ingest", 0.25, "validate")
    swarm.add_app("validate", 0.2)
    swarm.add_app("query", 0.1)
    swarm.add_queue("events", "ingest", 0.25)
    swarm.add_queue("audit", "validate", 0.2)
    swarm.add_users("ingest", 0.9, request_size="8KiB")
    swarm.add_users("query", 0.1)


def _build_media(swarm: Swarm) -> None:
    swarm.add_app("pages", 0.35, "search")
    swarm.add_app("images", 0.35)
    search = swarm.add_app("search", 0.3)
    search["routes"] = {"/suggest": {"share": "40%", "work": {"cpu": "2ms"}}, "/all": {}}
    suggest = {"to": "search", "route": "/suggest", "timeout": "3s"}
    swarm.add_call("pages", share="20%", calls=[suggest])
    size = {"lognormal": {"mean": "120KiB"}}
    swarm.keys["external"] = {"s3": {"rtt": "2ms", "response_time": "25ms", "addresses": 8}}
    swarm.add_call("images", to="s3", share="30%", response_size=size, timeout="3s")
    swarm.add_users("pages", 0.5, response_size="40KiB")
    swarm.add_users("images", 0.5, response_size=size)


def _add_database(swarm: Swarm) -> None:
    """PgBouncer, whose preset has a limit, in front of a managed database."""
    merge(swarm.keys, {"external": {"rds": {"rtt": "1ms", "response_time": "2ms"}}})
    merge(swarm.keys["external"]["rds"], {"connections": 1500, "private": True})
    call = {"to": "rds", "connection": {"pool": 100}, "limit": {"concurrency": 100}}
    swarm.add_store("pgbouncer", storage="none", calls=[call])
    swarm.add_call(swarm.pick_app(), to="pgbouncer", count=2, connection={"pool": 4}, timeout="2s")


def _add_replica_set(swarm: Swarm) -> None:
    members = [f"redis-{zone}" for zone in ZONES]
    for number, name in enumerate(members, 1):
        placement = {"constraints": [f"node.hostname == data-{number}"]}
        swarm.add_store(name, image="redis:7", replicas=1, placement=placement)
    swarm.keys["replica_sets"] = {"sessions": {"software": "sentinel", "members": members}}
    call = {"client": "redis-py", "hosts": members[::-1], "confirmations": 1}
    swarm.add_call(swarm.pick_app(), to="sessions", share="30%", timeout="1s", **call)


def _add_cache(swarm: Swarm) -> None:
    swarm.add_store("cache", storage="none")
    call = {"to": "tasks.cache", "discovery": "10s", "algorithm": "least-connections"}
    call["active_check"] = {"interval": "2s", "timeout": "1s"}
    call["passive_check"] = {"max_fails": 3}
    swarm.add_call(swarm.pick_app(), **call, timeout="500ms", optional=True)


def _add_provider(swarm: Swarm) -> None:
    """A slow external service behind a NAT gateway, which no request waits for."""
    provider = {"rtt": "20ms", "response_time": {"percentiles": {"p50": "150ms", "p99": "600ms"}}}
    provider["rate_limit"] = {"rate": f"{swarm.tasks}/s"}
    merge(swarm.keys, {"external": {"push": provider}, "outside": {"nat_gateway": "aws"}})
    call = {"to": "push", "share": "5%", "wait": False, "rate_limit": {"rate": "50/s"}}
    swarm.add_call(swarm.pick_app(), **call, timeout="5s", retries=1)


def _add_autoscaler(swarm: Swarm) -> None:
    service = swarm.services[swarm.pick_app()]
    count = service["replicas"]
    service["autoscale"] = {"target": {"requests": "15/s"}, "min": count, "max": 2 * count}


def _add_jobs(swarm: Swarm) -> None:
    """A long batch job, and a short one that starts again and again."""
    common = {"networks": ["app"], "placement": {"constraints": ["node.labels.tier == app"]}}
    job = {"mode": "replicated-job", "replicas": 6, "max_concurrent": 3, "singleton": False}
    job |= {"image": {"job_duration": "20m"}, "work": {"background_threads": 1}}
    cron = {"image": {"job_duration": "5s"}, "restart_policy": {"delay": "10s"}}
    swarm.services |= {"batch": deepcopy(common) | job, "cron": deepcopy(common) | cron}


def _add_crash_loop(swarm: Swarm) -> None:
    swarm.services["sync"] = {"replicas": 3, "image": {"name": "sync", "fails_after": "8s"}}


def _add_metrics(swarm: Swarm) -> None:
    """Agents on every node, a standalone container, and datagrams."""
    swarm.services["node-exporter"] = {"mode": "global", "networks": ["app"]}
    swarm.keys["containers"] = {"backup": {"node": "data-1"}}
    swarm.add_store("statsd", storage="none")
    load = {"from": swarm.pick_app(), "to": "statsd", "rate": f"{swarm.tasks // 4}/s"}
    swarm.keys["load"]["metrics"] = load | {"datagram": "400B", "flows": 20}


def _add_staff(swarm: Swarm) -> None:
    """A closed loop."""
    users = {"from": "outside", "to": f"traefik:443/{swarm.apps[0]}", "timeout": "8s"}
    users |= {"users": swarm.tasks // 5, "think_time": {"exponential": {"mean": "4s"}}}
    swarm.keys["load"]["staff"] = users | {"connection": "new"}


def _add_peak(swarm: Swarm) -> None:
    load = swarm.keys["load"][swarm.apps[0]]
    rps = float(load["rate"].removesuffix("/s"))
    load["rate"] = {"poisson": [["0s", f"{rps / 2:.2f}/s"], ["30s", load["rate"]]]}
    swarm.keys["load"]["late"] = load | {"rate": "5/s", "start": "20s"}


def _add_deployment(swarm: Swarm) -> None:
    swarm.keys["operations"] = [{"at": "10s", "update": {swarm.pick_app(): {"force": True}}}]
    swarm.keys["faults"] = [{"at": "20s", "crash": "manager-2"}]


SHAPES = (_build_shop, _build_hosting, _build_chat, _build_pipeline, _build_media)
#: Each feature with its chance. Few scenarios have scheduled events, or a load that varies.
FEATURES: dict[Callable[[Swarm], None], float] = {
    _add_database: 0.6,
    _add_replica_set: FEATURE_CHANCE,
    _add_cache: FEATURE_CHANCE,
    _add_provider: FEATURE_CHANCE,
    _add_autoscaler: FEATURE_CHANCE,
    _add_jobs: FEATURE_CHANCE,
    _add_crash_loop: 0.15,
    _add_metrics: FEATURE_CHANCE,
    _add_staff: FEATURE_CHANCE,
    _add_peak: 0.15,
    _add_deployment: 0.1,
}


def _add_settings(swarm: Swarm, rng: random.Random) -> None:
    first = swarm.services[swarm.apps[0]]
    sections = {
        "scenario": [swarm.keys],
        "nodes": [swarm.keys["nodes"]["app"]],
        "service": [swarm.services[name] for name in swarm.apps[:3]],
        "call": [call for call in first["calls"][:1] if "to" in call],
        "workload": [swarm.keys["load"][swarm.apps[0]]],
        "queue": list(swarm.keys.get("queues", {}).values()),
    }
    for section, choices in load_settings()["settings"].items():
        for values in choices:
            is_chosen = rng.random() < FEATURE_CHANCE
            if is_chosen and sections[section]:
                merge(rng.choice(sections[section]), values)


def generate_swarm(seed: int, tasks: int | None = None) -> Keys:
    """Return the keys of a scenario. By default, it has 1,000 to 2,000 tasks."""

    def create_rng(purpose: str) -> random.Random:
        return random.Random(f"large swarm {seed} {purpose}")

    swarm = Swarm(create_rng("shape"), tasks or create_rng("size").randrange(1000, 1900))
    SHAPES[seed % len(SHAPES)](swarm)
    swarm.rng = create_rng("features")
    for add_feature, chance in FEATURES.items():
        if swarm.rng.random() < chance:
            add_feature(swarm)
    _add_settings(swarm, create_rng("settings"))
    swarm.keys["name"] = f"swarm-{seed}"
    swarm.keys["thresholds"] = [f"{swarm.apps[0]}.latency.p99 < 1500ms", "*.errors < 0.1%"]
    return swarm.keys


if __name__ == "__main__":
    print(yaml.safe_dump(generate_swarm(*map(int, sys.argv[1:])), sort_keys=False))
