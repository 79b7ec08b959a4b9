"""Adds the usual keys of Compose to a service: ports, volumes, placement, limits and policies."""

from __future__ import annotations

import random
from typing import Any

from tools.stacks.presets import Service, load_catalog

_PLACEMENTS = (
    {"constraints": ["node.role == worker"]},
    {"constraints": ["node.role == manager"]},
    {"constraints": ["node.labels.tier == app"]},
    {"constraints": ["node.role != manager", "node.platform.os == linux"]},
    {"preferences": [{"spread": "node.labels.zone"}]},
    {"max_replicas_per_node": 1},
    {"max_replicas_per_node": 2, "constraints": ["node.role == worker"]},
)
_RESOURCES = (
    {"limits": {"cpus": "0.25", "memory": "256M"}},
    {"limits": {"cpus": "2"}},
    {"limits": {"memory": "1G"}},
    {"limits": {"cpus": "1", "memory": "1G"}, "reservations": {"cpus": "0.5", "memory": "512M"}},
    {"reservations": {"cpus": "2", "memory": "4G"}},
)
_UPDATES = (
    {"order": "start-first"},
    {"order": "start-first", "parallelism": 2, "delay": "10s", "failure_action": "rollback"},
    {"order": "stop-first", "parallelism": 1, "delay": "5s", "monitor": "30s"},
    {"parallelism": 0},
)
_RESTARTS = (
    {"condition": "any", "delay": "1s"},
    {"condition": "on-failure"},
    {"condition": "on-failure", "delay": "5s", "max_attempts": 3, "window": "120s"},
)
_HEALTH_CHECK_TIMES = (
    {},
    {"interval": "5s", "timeout": "2s", "retries": 3},
    {"interval": "30s", "timeout": "10s", "retries": 5, "start_period": "60s"},
    {"interval": "10s", "start_period": "30s", "start_interval": "1s"},
)


def deploy(rng: random.Random, service: Service, replicas: int | None) -> None:
    """Give a service its replicas, or one task on each node if None, and draw its policies."""
    keys = service.keys
    keys["deploy"] = {"mode": "global"} if replicas is None else {"replicas": replicas}
    # Docker rejects a maximum for each node in global mode.
    placements = [each for each in _PLACEMENTS if replicas or "max_replicas_per_node" not in each]
    choices: dict[str, Any] = {
        "placement": placements,
        "resources": _RESOURCES,
        "update_config": _UPDATES,
        "restart_policy": _RESTARTS,
    }
    for key, values in choices.items():
        if rng.random() < 0.3:
            keys["deploy"][key] = rng.choice(values)
    if rng.random() < 0.4:
        port = load_catalog()[service.preset]["port"]
        test = rng.choice([f"curl -f http://localhost:{port}/health", f"nc -z localhost {port}"])
        if service.preset == "etcd":  # Its /health needs a quorum, so no member would ever start.
            test = f"nc -z localhost {port}"
        keys["healthcheck"] = {"test": test, **rng.choice(_HEALTH_CHECK_TIMES)}
    if rng.random() < 0.15:
        keys["stop_grace_period"] = rng.choice(["2s", "30s", "2m"])
    if rng.random() < 0.1:
        keys["init"] = True
    if rng.random() < 0.1:
        keys["deploy"]["endpoint_mode"] = "dnsrr"


def publish(rng: random.Random, service: Service, published: int) -> None:
    """Publish a service's port, through the routing mesh or on its own nodes."""
    target = load_catalog()[service.preset]["port"]
    if service.keys["deploy"].get("endpoint_mode") == "dnsrr" or rng.random() < 0.25:
        service.keys["ports"] = [{"target": target, "published": published, "mode": "host"}]
    else:
        service.keys["ports"] = [f"{published}:{target}"]


def store_data(rng: random.Random, service: Service, name: str) -> None:
    """Usually give a service a volume or a directory of the host, and often pin it to a node."""
    source = rng.choice([f"{name}-data", f"{name}-data", f"/srv/{name}", None])
    if source:
        service.keys["volumes"].append(f"{source}:{load_catalog()[service.preset]['data']}")
    if source and rng.random() < 0.5:
        label = f"node.labels.{name} == true"
        # No swarm could give several replicas on one host the same port of that host.
        host = f"node.hostname == {name}-host" if service.keys["deploy"]["replicas"] == 1 else label
        pin = rng.choice([host, label])
        service.keys["deploy"]["placement"] = {"constraints": [pin]}
