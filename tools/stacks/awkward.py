"""Generates stacks that Docker accepts, with names and networks that netsim uses for itself."""

from __future__ import annotations

import random
from typing import Any, NamedTuple

import yaml

NAMES = (
    *("web", "api", "db", "Web", "a", "1", "007", "true", "null", "on", "x-netsim-app", "x" * 63),
    *("node", "node-1", "node-2", "node-9", "worker", "worker-1", "worker-2", "worker2-1"),
    *("manager", "manager-1", "app-1", "leader", "outside", "outside-service", "localhost"),
    *("outer-proxy", "external-api", "external-database", "users", "default", "all", "tasks"),
    *("host", "bridge", "ingress", "switch", "fabric", "my_app", "my-app", "web-jobs", "mongodb"),
)
ALIASES = (*NAMES, "db.internal", "api.example.com", "DB", "tasks.db", "web.1")
#: Each network's settings by its key.
NETWORKS: dict[str, dict[str, Any]] = {
    "default": {},
    "back": {},
    "a.b": {},
    "a-b": {"internal": True},
    "ingress": {},
    "ingress-net": {},
    "none": {},
    "outside": {},
    "node-1": {},
    "1": {},
    "public": {"external": True},
    "public2": {"external": True, "name": "public"},
    "old": {"external": {"name": "public"}},
    "named": {"name": "back"},
    "bridge": {"external": True},
    "docker0": {"external": True, "name": "bridge"},
    "host": {"external": True},
    "hostnet": {"external": True, "name": "host"},
}
BUILT_IN_KEYS = ("bridge", "docker0", "host", "hostnet")
HOST_KEYS = {"host", "hostnet"}
#: An image, its command, its port, and the variable and scheme with which others call it.
PROGRAMS = (
    ("example/shop:1", None, 8000, "API_URL", "http"),
    ("example/shop:1", "gunicorn shop:app -b :8000", 8000, "SHOP_URL", "http"),
    ("example/shop:1", "celery -A shop worker", 8000, "JOBS_URL", "http"),
    ("nginx:1.27", None, 80, "PROXY_URL", "http"),
    ("postgres:17", None, 5432, "DATABASE_URL", "postgres"),
    ("redis:7", None, 6379, "REDIS_URL", "redis"),
    ("mongo:7", "mongod --replSet node-1", 27017, "MONGO_URL", "mongodb"),
)
NODES = (None, None, "3x4", "4x4", "2x2", "app=3x4", "manager=1x2 worker=2x4")


class AwkwardStack(NamedTuple):
    """The text of a stack file, and a value for `--nodes`."""

    text: str
    nodes: str | None


def generate_awkward_stack(seed: int) -> AwkwardStack:
    """Return two to five services that call each other by their names and aliases."""
    rng = random.Random(seed)
    keys = rng.sample(list(NETWORKS), rng.randint(1, 3))
    programs = {name: rng.choice(PROGRAMS) for name in rng.sample(NAMES, rng.randint(2, 5))}
    programs[next(iter(programs))] = PROGRAMS[0]
    services = {name: _build_service(rng, keys, *programs[name][:2]) for name in programs}
    for index, (name, service) in enumerate(services.items()):
        port, variable, scheme = programs[name][2:]
        aliases = [x for each in service["networks"].values() for x in each.get("aliases", ())]
        for caller in rng.sample(list(services.values())[:index], min(index, 2)):
            host = rng.choice([name, f"tasks.{name}", *aliases])
            caller["environment"][f"S{index}_{variable}"] = f"{scheme}://{host}:{port}"
        if rng.random() < (0.2 if index else 0.8):
            mode = rng.choice(["ingress", "ingress", "host"])
            service["ports"] = [{"target": port, "published": 80 + index, "mode": mode}]
            if not HOST_KEYS.isdisjoint(service["networks"]):
                service["ports"] = [{"target": port, "published": port, "mode": "host"}]
    stack = {"services": services, "networks": {key: NETWORKS[key] for key in keys}}
    return AwkwardStack(yaml.safe_dump(stack, sort_keys=False), rng.choice(NODES))


def _build_service(
    rng: random.Random, keys: list[str], image: str, command: str | None
) -> dict[str, Any]:
    networks: dict[str, Any] = {}
    for key in rng.sample(keys, rng.randint(1, len(keys))):
        has_aliases = key not in BUILT_IN_KEYS and rng.random() < 0.4
        networks[key] = {"aliases": rng.sample(ALIASES, rng.randint(1, 2))} if has_aliases else {}
    if not HOST_KEYS.isdisjoint(networks):  # Docker allows no second network with it.
        networks = {key: {} for key in networks if key in HOST_KEYS}
    service: dict[str, Any] = {"image": image, "environment": {}, "networks": networks}
    if command:
        service["command"] = command
    if rng.random() < 0.2:
        service["environment"]["PAY_API_URL"] = "https://api.pay.example/v1"
    if rng.random() < 0.3:
        rule = rng.choice(["node.role == worker", f"node.hostname == {rng.choice(NAMES)}"])
        service["deploy"] = {"placement": {"constraints": [rule]}}
    if rng.random() < 0.15:
        service.setdefault("deploy", {})["labels"] = ["traefik.http.routers.a.rule=Host(`a.test`)"]
    return service
