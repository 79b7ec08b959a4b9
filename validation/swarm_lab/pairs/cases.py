"""Cases of one or two events under traffic, and their scenarios.

The swarm has four nodes. node-2 runs the client `near` and no task. `web` has a task on each other
node, and `one` has a single task, at first on node-4, where the client `far` runs too. Native nodes
use dnsrr. Guests use VIPs and the routing mesh.

A case is a list with semicolons between its items. An item is an option of one word, such as
`three` for three managers, or an event of the form `TIME VERB TARGET KEY=VALUE...`.
"""

from __future__ import annotations

import json
import random
import re
from pathlib import Path
from typing import NamedTuple

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from validation.swarm_lab.sequences.generate import Json

DATA_DIR = Path(__file__).resolve().parents[3] / "tests" / "data" / "swarm_lab" / "pairs"
TIMEOUT_S = 2
_OPERATIONS = ("update", "scale", "rollback", "drain", "pause", "activate", "promote", "demote")
_STREAMS_BY_OPTION = {"cached": ["cached", "onekept"], "host": ["port"], "traefik": ["proxied"]}
#: Traefik on node-1, with the settings that netsim gives it in a stack file.
_TRAEFIK = {
    "image": {"name": "traefik:v3.7"},
    "replicas": 1,
    "placement": {"constraints": ["node.hostname == node-1"]},
    "ports": [{"published": 8082, "target": 80, "mode": "host"}],
    "work": {"workers": 100_000, "on_disconnect": "cancel"},
    "calls": [{"to": "tasks.web", "client": "traefik-transport", "discovery": "15s"}],
}


class Case(NamedTuple):
    """Some events, and by stream the requests that failed in each trial on real daemons.

    `lab` is "native" or "guest". `stalled_joins` counts the bulk syncs that timed out.
    """

    name: str
    lab: str
    events: str
    failed: dict[str, list[int]]
    stalled_joins: int | None = None

    @property
    def options(self) -> set[str]:
        """The items that are not events."""
        return {item for item in self.events.split("; ") if " " not in item}

    @property
    def is_on_guests(self) -> bool:
        """Whether the nodes have their own kernels, with IPVS and ESP."""
        return self.lab == "guest"

    @property
    def managers(self) -> tuple[int, ...]:
        """The numbers of the nodes that are managers."""
        return (1, 3, 4) if "three" in self.options else (1,)


def read_cases(*paths: Path) -> dict[str, Case]:
    """Return the cases of some recordings by name. Lines with the same name are further trials."""
    cases: dict[str, Case] = {}
    for path in paths:
        for line in path.read_text(encoding="utf-8").splitlines():
            case = Case(**json.loads(line))
            first = cases.setdefault(case.name, case._replace(failed={}))
            for stream, counts in case.failed.items():
                first.failed.setdefault(stream, []).extend(counts)
    return cases


def make_case(text: str, lab: str) -> Case:
    """Return a case without trials, from the seed of a random pair or from NAME=EVENTS."""
    name, _, events = text.partition("=")
    if not events:
        name, events = f"seed-{text}", draw_pair(int(text))
    case = Case(name, lab, events, {})
    streams = ["new", "kept", "one"]
    if not re.search("(crash|restart_daemon|kill_daemon|drain) node-4", events):
        streams.append("far")
    if case.is_on_guests:
        streams += ["mesh", "meshkept", "farmesh"]
    for option in sorted(case.options):
        streams += _STREAMS_BY_OPTION.get(option, [])
    return case._replace(failed={stream: [] for stream in streams})


def draw_pair(seed: int) -> str:
    """Return two random events with their options. At least one of them concerns a node."""
    rng = random.Random(seed)
    options = ["three"] if rng.random() < 0.35 else []
    gap_s = rng.choice([1, 3, 6, 10, 20])
    nodes = ["node-3", "node-4", "node-4"]
    first = _draw_event(rng, [*nodes, "leader", "leader"] if options else nodes, needs_fault=False)
    second = _draw_event(rng, nodes, needs_fault=not re.search("node|leader", first))
    if rng.random() < 0.3:
        options.append("first")
    return "; ".join([*options, f"0 {first}", f"{gap_s} {second}"])


def _draw_event(rng: random.Random, nodes: list[str], *, needs_fault: bool) -> str:
    node = rng.choice(nodes)
    length = f"for={rng.choice([5, 10, 20, 35])}s"
    partition = f"partition {node} {length}"
    block = f"block {node} traffic={rng.choice(['gossip', 'control', 'vxlan'])} {length}"
    faults = [partition, partition, f"crash {node}", f"restart_daemon {node}"]
    faults += [f"kill_daemon {node} {length}", block, block]
    faults.append(f"link_down {node} one_way=true {length}")
    operations = ["update web", "update web", "update one", f"scale web to={rng.choice([1, 2, 6])}"]
    operations.append(f"drain {node.replace('leader', 'node-1')}")
    is_fault = rng.random() < 0.55 or needs_fault
    return rng.choice(faults if is_fault else operations)


def get_seconds(keys: Json, key: str) -> float:
    """Return a duration that is given in seconds, or 0 if it is missing."""
    return float(keys.get(key, "0s").removesuffix("s"))


def _parse_event(text: str, release: int) -> tuple[str, Json]:
    at_s, verb, name, *settings = text.split()
    event: Json = {"at": f"{at_s}s", verb: name}
    for setting in settings:
        key, value = setting.split("=")
        event[key] = json.loads(value) if value == "true" or value.isdigit() else value
    if verb == "partition":
        event[verb] = [side.split(",") for side in name.replace("leader", "node-1").split("/")]
    elif verb == "cut":
        event[verb] = name.split("/")
    elif verb == "scale":
        event[verb] = {name: event.pop("to")}
    elif verb == "update":
        event[verb] = {name: {"image": f"app:{release}"}}
    return verb, event


def _compute_duration_s(case: Case, events: list[Json]) -> int:
    """Return how long the lab went on, which depends on how slowly the swarm may recover."""
    if "long" in case.options:
        return 120
    end_s = 0.0
    for event in events:
        at_s, for_s, period_s = (get_seconds(event, x) for x in ("at", "for", "period"))
        end_s = max(end_s, at_s + for_s + event.get("times", 0) * period_s)
    if re.search("crash (leader|.*for)", case.events):
        return round(end_s) + 75
    is_slow = re.search("crash|leader|partition|block|flap|link|daemon", case.events)
    return round(end_s) + (50 if is_slow else 35)


def _build_services(case: Case) -> Json:
    options = case.options
    shared = {
        "image": {"name": "app:1", "shutdown_time": "never" if "deaf" in options else "0s"},
        "networks": ["app"],
        "endpoint_mode": "vip" if case.is_on_guests else "dnsrr",
        "placement": {"constraints": ["node.hostname != node-2"]},
        "update_config": {
            "delay": "5s",
            "parallelism": 3 if "atonce" in options else 1,
            "order": "start-first" if "first" in options else "stop-first",
        },
    }
    web: Json = shared | ({"mode": "global"} if "global" in options else {"replicas": 3})
    one: Json = shared | {"replicas": 1}
    if case.is_on_guests:
        web["ports"] = [{"published": 8080, "target": 80, "mode": "ingress"}]
    if "host" in options:
        one["ports"] = [{"published": 8081, "target": 80, "mode": "host"}]
    if "checked" in options:
        web["healthcheck"] = {"interval": "3s", "timeout": "3s", "retries": 2}
    if "alone" in options:  # `one` is the only container of the network on its node.
        web["replicas"] = 2
        web["placement"] = {"constraints": ["node.hostname != node-2", "node.hostname != node-3"]}
        one["placement"] = {"constraints": ["node.hostname == node-3"]}
    if "pinned" in options:
        one["placement"] = {"constraints": ["node.hostname == node-1"]}
    services = {"web": web, "one": one}
    if "traefik" in options:
        services["proxy"] = shared | _TRAEFIK
    return services


def _place_tasks(options: set[str]) -> dict[str, list[str]]:
    tasks = {"node-1": ["web.1"], "node-2": [], "node-3": ["web.2"], "node-4": ["web.3"]}
    if "alone" in options:
        return tasks | {"node-3": ["one.1"], "node-4": ["web.2"]}
    if "global" in options:
        tasks = {node: [] for node in tasks}
    if "bystander" in options:
        tasks["node-3"].append("one.1")
    elif "pinned" in options:
        tasks["node-1"].append("one.1")
    else:
        tasks["node-4"].append("one.1")
    return tasks


def _build_load(case: Case) -> Json:
    is_guest = case.is_on_guests
    ends = {
        "new": ("near", "web"),
        "kept": ("near", "web"),
        "one": ("near", "one"),
        "far": ("far", "web"),
        "mesh": ("outside", "n2-1:8080"),
        "meshkept": ("outside", "n2-1:8080"),
        "farmesh": ("outside", "n1-1:8080" if "pinned" in case.options else "n4-1:8080"),
        "cached": ("near", "tasks.one"),
        "onekept": ("near", "tasks.one"),
        "port": ("outside", "n4-1:8081"),
        "proxied": ("outside", "n1-1:8082"),
    }
    load: Json = {}
    for name in case.failed:
        load[name] = {
            "from": ends[name][0],
            "to": ends[name][1],
            "connection": {"pool": 12 if is_guest else 24} if "kept" in name else "new",
            "rate": {"constant": "5/s" if is_guest else "10/s"},
            "request_size": "1B",
            "response_size": "5B",
            "timeout": f"{TIMEOUT_S}s",
        }
    if "cached" in load:
        load["cached"]["dns"] = {"once": True}
    if "late" in case.options:
        load["far"]["start"] = "10s"
    return load


def build_scenario(case: Case) -> Json:
    """Return the scenario that the lab performed."""
    texts = [item for item in case.events.split("; ") if " " in item]
    events = [_parse_event(text, release) for release, text in enumerate(texts, 2)]
    machine: Json = {"cores": 1, "profile": str(DATA_DIR / f"{case.lab}.yaml")}
    if case.is_on_guests:
        machine["kernel"] = "6.12"
    for _, event in events:
        if "boot" in event:
            machine["boot_time"] = event.pop("boot")
    nodes = {}
    for number in range(1, 5):
        role = "manager" if number in case.managers else "worker"
        nodes[f"n{number}"] = {"hostnames": [f"node-{number}"], "role": role} | machine
    containers = {"near": {"node": "node-2", "networks": ["app"]}}
    if "far" in case.failed:
        containers["far"] = {"node": "node-4", "networks": ["app"]}
    return {
        "netsim": 1,
        "start": "cold",
        "warmup": "8s",
        "duration": f"{_compute_duration_s(case, [event for _, event in events])}s",
        "swarm": {"engine": "28.5", "tasks": _place_tasks(case.options)},
        "nodes": nodes,
        "outside": {"rtt": "1ms"},
        "networks": {"app": {"attachable": True, "encrypted": "encrypted" in case.options}},
        "services": _build_services(case),
        "containers": containers,
        "load": _build_load(case),
        "operations": [event for verb, event in events if verb in _OPERATIONS],
        "faults": [event for verb, event in events if verb not in _OPERATIONS],
    }


def build_case_model(case: Case) -> Model:
    """Return the model of a case's scenario."""
    return build_model(loads(json.dumps(build_scenario(case))))
