"""Draws random cases: where the nodes are, what is wrong with a link, and what happens then."""

from __future__ import annotations

import math
import random

from validation.kernel_lab.topology import Spec

#: The sites of the managers and of the workers.
LAYOUTS = (("abc", "de"), ("aab", "ab"), ("abb", "ab"), ("aaa", "ab"))
LATENCY_RANGE_MS = 10, 200
EVENTS = ("none", "scale", "update", "worker lost", "leader lost")
#: Traffic of any kind is twice as likely as each single kind.
TRAFFIC = (None, None, "vxlan", "gossip_udp", "control")
SERVICE = {
    "image": {"name": "app:1", "shutdown_time": "0s"},
    "networks": ["app"],
    "endpoint_mode": "dnsrr",
    "work": {"cpu": "50us"},
}


def draw_case(seed: str) -> Spec:
    """Return a scenario. Half of them have jitter on the WAN, and two thirds a faulty link."""
    rng = random.Random(seed)
    managers, workers = rng.choice(LAYOUTS)
    latency_ms = round(math.exp(rng.uniform(*map(math.log, LATENCY_RANGE_MS))))
    wan = {"latency": f"{latency_ms}ms"}
    if rng.random() < 0.5:
        wan["jitter"] = f"{round(latency_ms * rng.uniform(0.2, 0.9))}ms"
    requests = {"from": "near", "to": "one", "rate": {"constant": "5/s"}, "timeout": "2s"}
    empty = {f"manager-{number}": [] for number in (1, 2, 3)} | {"worker-1": []}
    scenario = {
        "netsim": 1,
        "start": "cold",
        "warmup": "10s",
        "duration": "70s",
        "swarm": {"engine": "28.5.2"},
        "nodes": {
            "manager": {"role": "manager", "count": 3, "labels": {"site": list(managers)}},
            "worker": {"count": 2, "labels": {"site": list(workers)}},
        },
        "fabric": {"wan": wan},
        "networks": {"app": {"attachable": True}},
        "services": {
            "one": SERVICE | {"placement": {"constraints": ["node.hostname == worker-2"]}}
        },
        "containers": {"near": {"node": "worker-1", "networks": ["app"]}},
        "load": {"new": requests, "kept": requests | {"connection": {"pool": 12}}},
        "faults": [_draw_link_fault(rng, workers[1])] if rng.random() < 2 / 3 else [],
    }
    event = rng.choice(EVENTS)
    if event in ("scale", "update"):
        scenario["services"]["job"] = SERVICE | {"replicas": 5 if event == "update" else 0}
        change = {"job": {"force": True} if event == "update" else 5}
        scenario["operations"] = [{"at": "0s", event: change}]
    elif event == "worker lost":
        scenario["swarm"]["tasks"] = empty | {"worker-2": ["one.1"]}
        scenario["services"]["one"]["placement"] = {"constraints": ["node.hostname != worker-1"]}
        scenario["faults"].append({"at": "5s", "link_down": "worker-2"})
    elif event == "leader lost":
        scenario["faults"].append({"at": "5s", "link_down": "manager-1"})
    return scenario


def _draw_link_fault(rng: random.Random, far_site: str) -> Spec:
    fault = {"at": "0s", "link": rng.choice(("leader", "manager-3", "worker-2", f"{far_site}/wan"))}
    if one_way := rng.choice((False, False, True, "in")):
        fault["one_way"] = one_way
    if rng.random() < 1 / 3:
        delay_ms = rng.randrange(20, 300)
        jitter_ms = round(delay_ms * rng.uniform(0.2, 1))
        return fault | {"delay": f"{delay_ms}ms", "jitter": f"{jitter_ms}ms"}
    fault["loss"] = f"{rng.randrange(2, 41)}%"
    if traffic := rng.choice(TRAFFIC):
        fault["traffic"] = traffic
    return fault
