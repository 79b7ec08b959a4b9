"""Generates small swarms with what makes an answer costly, or a light or shared run wrong."""

from __future__ import annotations

import json
import random

from netsim.analysis.inputs.loading import loads
from netsim.scenario.schema.root import Scenario
from tools.consistency.mixed_swarms import ON_WORKERS, generate_mixed_swarm
from tools.consistency.scenarios import Keys

#: A quarter of this is the least load of a light run.
RPS = 200


def add_long_update(rng: random.Random, swarm: Keys) -> None:
    update = {"parallelism": 1, "delay": f"{rng.choice((20, 60, 300))}s"}
    swarm["services"]["web"] |= {"replicas": rng.randint(12, 30), "update_config": update}


def add_hang(rng: random.Random, swarm: Keys) -> None:
    """Call an external service, whose hang fills the few workers or the memory of its caller."""
    swarm["external"] = {"partner": {"rtt": "20ms", "response_time": "30ms"}}
    call = {"to": "partner", "timeout": f"{rng.choice((2, 8))}s", "optional": True}
    full = rng.choice(
        [
            {"work": {"cpu": "1ms", "workers": 16}},
            {
                "memory": {"base": "150M", "per_request": "2M"},
                "resources": {"limits": {"memory": "256M"}},
            },
        ]
    )
    _add_callee(swarm, "quotes", {"replicas": 3, "calls": [call]} | full)


def add_sessions(rng: random.Random, swarm: Keys) -> None:
    chat = {"replicas": rng.randint(2, 4), "ports": ["81:81"], "placement": ON_WORKERS}
    swarm["services"]["chat"] = chat
    sessions = {"sessions": rng.choice((200, 1000)), "client": "socket-io"}
    swarm["load"]["browsers"] = {"from": "outside", "to": "chat:81"} | sessions


def add_collapse(rng: random.Random, swarm: Keys) -> None:
    """Add a service with retries, whose three tasks have no room for the loss of one."""
    busy_s = rng.uniform(0.7, 0.8) * 3 / RPS
    work = {"cpu": f"{round(1e6 * busy_s)}us", "threads": 1, "workers": 500}
    _add_callee(swarm, "search", {"replicas": 3, "work": work}, retries=2)


def add_short_queue(rng: random.Random, swarm: Keys) -> None:
    """Add a queue that fills at the full rate while its only consumer starts."""
    queue = {"at": "broker", "size": rng.choice((1500, 3000)), "overflow": "reject"}
    swarm.setdefault("queues", {})["scans"] = queue
    ledger = {"consume": "scans", "image": {"startup_time": "25s"}, "work": {"cpu": "500us"}}
    swarm["services"]["ledger"] = ledger | {"placement": ON_WORKERS}
    swarm["services"]["broker"] = {"placement": ON_WORKERS}
    swarm["services"]["web"]["calls"].append({"publish": "scans", "timeout": "1s"})


def add_proxy(rng: random.Random, swarm: Keys) -> None:
    ports = swarm["services"]["web"].pop("ports")
    proxy = {"software": rng.choice(("nginx", "haproxy")), "replicas": 3, "ports": ports}
    swarm["services"]["proxy"] = proxy | {"calls": [{"to": "web"}], "placement": ON_WORKERS}
    swarm["load"]["users"]["to"] = "proxy:80"


def _add_callee(swarm: Keys, name: str, service: Keys, **call: object) -> None:
    swarm["services"][name] = service | {"placement": ON_WORKERS}
    swarm["services"]["web"]["calls"].append({"to": name, "timeout": "1s"} | call)


TRAPS = add_long_update, add_hang, add_sessions, add_collapse, add_short_queue, add_proxy


def generate_trap_swarm(seed: int) -> Scenario:
    """Return a swarm with three of `TRAPS`. Successive seeds have each of them in turn."""
    rng = random.Random(seed)
    swarm = generate_mixed_swarm(seed) | {"duration": "5s", "runs": 1}
    swarm["load"]["users"]["rate"] = f"{RPS}/s"
    swarm["services"]["web"]["work"]["workers"] = 200
    first = TRAPS[seed % len(TRAPS)]
    for trap in (first, *rng.sample([x for x in TRAPS if x is not first], 2)):
        trap(rng, swarm)
    return loads(json.dumps(swarm))
