"""Generates small swarms whose calls differ as those of real clients do.

Each is healthy with all nodes up, and small enough to simulate every one of its events for long.
"""

from __future__ import annotations

import random

from tools.consistency.scenarios import Keys

ON_WORKERS = {"constraints": ["node.role == worker"]}
ZONES = ["a", "b", "c"]
#: The keys of a call, and those that its callee needs, for each way of calling.
STYLES: dict[str, tuple[Keys, Keys]] = {
    "new": ({"timeout": "1s", "connection": "new"}, {}),
    "pool": ({"timeout": "1s", "connection": {"pool": 4}}, {}),
    "retries": ({"timeout": "500ms", "retries": 2, "connection": "new"}, {}),
    "optional": ({"timeout": "500ms", "optional": True}, {}),
    "polling": ({"timeout": "1s", "connection": "new", "discovery": "60s"}, {}),
    "no_timeout": ({"connection": {"pool": 4}}, {}),
    "kept_address": (
        {"timeout": "1s", "connection": "new", "dns": {"once": True}},
        {"endpoint_mode": "dnsrr"},
    ),
    "dnsrr": ({"timeout": "1s"}, {"endpoint_mode": "dnsrr"}),
    "channel": ({"client": "grpcio", "timeout": "1s"}, {}),
    "cache": ({"client": "ioredis"}, {"endpoint_mode": "dnsrr", "replicas": 1}),
    "slow_start": ({"timeout": "1s"}, {"replicas": 1, "image": {"startup_time": "45s"}}),
    "pinned": ({"timeout": "1s", "connection": {"pool": 4}}, {"replicas": 1}),
    "queue": ({"timeout": "1s"}, {"replicas": 1}),
}


def generate_mixed_swarm(seed: int) -> Keys:
    """Return the keys of a scenario file. Half have zones, and every third has failure rates."""
    rng = random.Random(seed)
    labels = {"labels": {"zone": ZONES}} if rng.random() < 0.5 else {}
    worker_count = rng.randint(7, 10)
    work = {"cpu": "2ms", "workers": rng.choice((16, 200))}
    web = {"replicas": rng.randint(3, 5), "ports": ["80:80"], "work": work, "placement": ON_WORKERS}
    document = {
        "netsim": 1,
        "seed": seed,
        "nodes": {
            "manager": {"role": "manager", "count": 3, "availability": "drain"} | labels,
            "worker": {"count": worker_count} | labels,
        },
        "outside": {"load_balancer": {"nodes": ["manager"]}},
        "services": {"web": web},
        "load": {"users": {"from": "outside", "to": "web:80", "rate": "15/s", "timeout": "5s"}},
    }
    callers = [web]
    for style in rng.sample(sorted(STYLES), rng.randint(5, 7)):
        caller = rng.choice([web, *callers])
        caller.setdefault("calls", []).append(_add_callee(rng, document, style))
        if style in ("new", "pool"):
            callers.append(document["services"][style])
    if seed % 3 == 0:
        node = {"mtbf": "365d", "mttr": "30m"}
        document["availability"] = {"node": node, "update": {"every": "30d", "mttr": "30m"}}
    return document


def _add_callee(rng: random.Random, document: Keys, style: str) -> Keys:
    """Add the service that is called in one style, and return the call."""
    call, needed = STYLES[style]
    name = style.replace("_", "-")
    service = {"replicas": rng.randint(1, 4), "work": {"cpu": "1ms"}, "placement": ON_WORKERS}
    document["services"][name] = service = service | needed
    call = call | {"share": f"{rng.choice((2, 5, 10, 30, 60, 100))}%"}
    if style == "pinned":
        node = rng.randint(1, document["nodes"]["worker"]["count"])
        service["placement"] = {"constraints": [f"node.hostname == worker-{node}"]}
    if style != "queue":
        return call | {"to": f"tasks.{name}" if style == "polling" else name}
    document["queues"] = {"jobs": {"at": name}}
    consumer = {"replicas": 2, "consume": "jobs", "work": {"cpu": "5ms"}, "placement": ON_WORKERS}
    document["services"]["consumer"] = consumer
    return call | {"publish": "jobs"}
