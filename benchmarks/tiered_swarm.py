"""Writes a swarm of any size as a scenario, as a stack file and as an access log.

Each team has 20 services in three tiers and 300 containers, so every input grows with the teams.
"""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import Any

import yaml

#: For each tier of a team: its services, and the replicas of each.
TIERS = {"web": (2, 30), "api": (10, 20), "store": (8, 5)}
CONTAINERS_PER_TEAM = sum(services * replicas for services, replicas in TIERS.values())
NODES_PER_TEAM = 15
LOG_LINES_PER_TEAM = 10_000
RPS_PER_WEB_SERVICE = 100
FIRST_PORT = 8000


def draw_callees(team_count: int, rng: random.Random) -> dict[str, list[str]]:
    """Return the services that each service calls. A name is `TIER-TEAM-NUMBER`."""
    callees = {}
    for team in range(team_count):
        web, api, store = (
            [f"{tier}-{team}-{number}" for number in range(count)]
            for tier, (count, _) in TIERS.items()
        )
        callees |= {name: api[number :: len(web)] for number, name in enumerate(web)}
        callees |= {name: rng.sample(store, 2) for name in api}
        callees |= {name: [] for name in store}
    return callees


def build_files(team_count: int, seed: int) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the keys of the scenario and of the stack file."""
    rng = random.Random(seed)
    services, stack, load = {}, {}, {}
    for name, callees in draw_callees(team_count, rng).items():
        tier, team, _ = name.split("-")
        calls = [
            {"to": to, "share": "50%", "timeout": "1s", "connection": {"pool": 4}} for to in callees
        ]
        common: dict[str, Any] = {"networks": [f"team-{team}"]}
        if tier == "web":
            port = FIRST_PORT + len(load)
            common["ports"] = [f"{port}:80"]
            rate = f"{RPS_PER_WEB_SERVICE}/s"
            load[name] = {"from": "outside", "to": f"{name}:{port}", "rate": rate, "timeout": "3s"}
        replicas = {"replicas": TIERS[tier][1]}
        work = {"cpu": f"{rng.choice((2, 4, 8))}ms"}
        services[name] = common | replicas | {"work": work, "calls": calls}
        urls = {f"URL_{number}": f"http://{to}:80" for number, to in enumerate(callees)}
        stack[name] = common | {"image": f"example/{name}", "deploy": replicas, "environment": urls}
        if team != "0":  # A stack cannot enlarge the ingress network, which has 254 addresses.
            stack[name].pop("ports", None)
    subnets = {f"team-{team}": f"10.{team + 1}.0.0/22" for team in range(team_count)}
    networks = {name: {"subnet": subnet} for name, subnet in subnets.items()}
    scenario = {
        "netsim": 1,
        "duration": "10s",
        "warmup": "2s",
        "nodes": {
            "manager": {"count": 3, "role": "manager", "cores": 4, "availability": "drain"},
            "worker": {"count": NODES_PER_TEAM * team_count, "machine": "aws/m5.large"},
        },
        "networks": {"ingress": {"ingress": True, "subnet": "10.0.0.0/16"}, **networks},
        "services": services,
        "load": load,
        "thresholds": [f"{name}.latency.p95 < 300ms" for name in load],
    }
    ipam = {name: {"ipam": {"config": [network]}} for name, network in networks.items()}
    return scenario, {"services": stack, "networks": ipam}


def format_log(line_count: int, rng: random.Random) -> str:
    """Return an hour of nginx's access log."""
    lines = []
    for number in range(line_count):
        minute, second = divmod(3600 * number // line_count, 60)
        client = f"192.0.2.{rng.randrange(256)}"
        request = f"GET /{rng.choice(('items', 'cart', 'search'))}/{rng.randrange(1000)} HTTP/1.1"
        time = f"05/Mar/2026:12:{minute:02}:{second:02} +0000"
        lines.append(f'{client} - - [{time}] "{request}" 200 {rng.randrange(9000)} "-" "browser"\n')
    return "".join(lines)


def write_inputs(folder: Path, team_count: int, seed: int) -> None:
    """Write `swarm.yaml`, `stack.yml`, `access.log` and `sweep.yaml`."""
    scenario, stack = build_files(team_count, seed)
    sweep = {"scenario": "swarm.yaml", "vary": {"services.api-0-0.replicas": [20, 22, 24, 26]}}
    documents = {"swarm.yaml": scenario, "stack.yml": stack, "sweep.yaml": {"sweep": sweep}}
    for name, keys in documents.items():
        plain = json.loads(json.dumps(keys))  # Shared lists would become anchors.
        text = yaml.safe_dump(plain, sort_keys=False, default_flow_style=None)
        (folder / name).write_text(text, encoding="utf-8")
    log = format_log(LOG_LINES_PER_TEAM * team_count, random.Random(seed))
    (folder / "access.log").write_text(log, encoding="utf-8")
