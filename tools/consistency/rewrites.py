"""Pairs of scenarios that describe the same system in two ways.

Each function takes a scenario and returns two forms of it, which must get the same verdict. Some
first change the scenario, to give it the feature that they rewrite and to remove what the two forms
would rightly treat differently.
"""

from __future__ import annotations

import copy
import json
import random
import re
from typing import Any

from tools.consistency.scenarios import Keys

Pair = tuple[Keys, Keys]

EVENT_SECTIONS = ("faults", "operations")
ZONED_WORKERS = {"count": 6, "labels": {"zone": ["a", "b", "c"]}}
#: The lists whose order means nothing. That of calls, labels and members of a replica set does.
_UNORDERED_LISTS = ("to", "networks", "constraints", "ports", "thresholds", "partition", "faults")
_NAMED_SECTIONS = ("nodes", "networks", "services", "queues", "replica_sets", "load")
#: Outside of events, the keys whose values refer to names.
_REFERENCES = ("to", "from", "at", "consume", "publish", "members", "voters", "networks", "nodes")
#: The link of each downloading client, and the payload that it carries in a second.
_DOWNLOAD_RATE, _DOWNLOAD_BYTES_PER_S = "2Mbit", 235_000


def reorder(scenario: Keys, rng: random.Random) -> Pair:
    """Shuffle every mapping, and every list whose order means nothing, including a list in `to`."""
    first = copy.deepcopy(scenario)
    if "slower" not in first["services"] and "web" in first["services"]:
        wait = rng.choice(["2ms", "20ms", "3s"])
        first["services"]["faster"] = {"networks": ["app"], "work": {"cpu": "100us"}}
        first["services"]["slower"] = {"networks": ["app"], "work": {"io_wait": wait}}
        call = {"to": ["faster", "slower"], "share": rng.choice(["1%", "20%"]), "timeout": "2s"}
        first["services"]["web"].setdefault("calls", []).append(call)
    return first, _shuffle(first, "", rng)


def _shuffle(value: Any, key: str, rng: random.Random) -> Any:
    if isinstance(value, dict):
        return {name: _shuffle(value[name], name, rng) for name in _permute(list(value), rng)}
    if not isinstance(value, list):
        return value
    items = [_shuffle(each, "", rng) for each in value]
    return _permute(items, rng) if key in _UNORDERED_LISTS else items


def _permute(items: list[Any], rng: random.Random) -> list[Any]:
    shuffled = rng.sample(items, len(items))
    return items[::-1] if shuffled == items else shuffled


def rename(scenario: Keys, rng: random.Random) -> Pair:
    """Give everything that has a name another one, which sorts differently."""
    old = [name for section in _NAMED_SECTIONS for name in scenario.get(section, ())]
    names = {name: "".join(rng.sample("bcdfghjklmnpqrstvwxz", 6)) for name in old}
    words = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
    pattern = re.compile(rf"(?<![\w/])({words})(?![a-z_])")

    def visit(value: Any, key: str, *, is_event: bool) -> Any:
        if isinstance(value, list):
            return [visit(each, key, is_event=is_event) for each in value]
        if isinstance(value, dict):
            has_names = key in ("update", "scale")
            return {
                names[name] if has_names else name: visit(each, name, is_event=is_event)
                for name, each in value.items()
            }
        if isinstance(value, str) and (is_event or key in (*_REFERENCES, "thresholds")):
            return pattern.sub(lambda match: names[match[0]], value)
        return value

    renamed = {key: visit(x, key, is_event=key in EVENT_SECTIONS) for key, x in scenario.items()}
    for section in set(_NAMED_SECTIONS) & renamed.keys():
        renamed[section] = {names[name]: spec for name, spec in renamed[section].items()}
    return scenario, renamed


def renumber_nodes(scenario: Keys, rng: random.Random) -> Keys:
    """Return the same swarm with its nodes shuffled, and its groups split and reordered.

    Each node keeps its labels and its events. A group that an event names stays whole.
    """
    events = json.dumps({key: scenario[key] for key in EVENT_SECTIONS if key in scenario})
    groups = {}
    new_names = {}
    for name, spec in scenario["nodes"].items():
        count = spec.get("count", 1)
        order = rng.sample(range(count), count)
        cut = count if f'"{name}"' in events else rng.randint(1, max(1, count - 1))
        for part, members in ((name, order[:cut]), (f"other-{name}", order[cut:])):
            if members:
                groups[part] = _select_nodes(spec, members)
            for new, old in enumerate(members):
                new_names[f"{name}-{old + 1}"] = f"{part}-{new + 1}"
    events = re.sub(r"[\w-]+", lambda word: new_names.get(word[0], word[0]), events)
    shuffled = dict(rng.sample(list(groups.items()), len(groups)))
    return scenario | {"nodes": shuffled} | json.loads(events)


def _select_nodes(group: Keys, members: list[int]) -> Keys:
    """Return a group of these nodes, in this order. A list of labels goes round-robin."""
    labels = {}
    for key, values in group.get("labels", {}).items():
        is_list = isinstance(values, list)
        labels[key] = [values[each % len(values)] for each in members] if is_list else values
    return group | {"count": len(members), "labels": labels}


def split_service(scenario: Keys, rng: random.Random) -> Pair | None:
    """Split a called service into two that share its tasks, behind an alias or in a list.

    The callers must see the tasks, because two VIPs balance differently from one. Events that name
    the service are dropped: two services are updated and scaled independently.
    """
    first = copy.deepcopy(scenario)
    services = first["services"]
    loaded = {load["to"].partition(":")[0] for load in first["load"].values()}
    called = sorted({call["to"] for call in _list_calls(first)} & services.keys() - loaded)
    if not called:
        return None
    name = rng.choice(called)
    spec = services[name]
    spec.pop("autoscale", None)
    spec |= {"endpoint_mode": "dnsrr", "replicas": max(2, spec.get("replicas", 1))}
    for section in EVENT_SECTIONS:
        first[section] = [x for x in first.get(section, ()) if f'"{name}' not in json.dumps(x)]
    is_listed = rng.random() < 0.5
    for call in _list_calls(first):
        if is_listed and call["to"] == name:
            call |= {"to": f"tasks.{name}", "discovery": "once"}

    second = copy.deepcopy(first)
    del second["services"][name]
    networks = {network: {"aliases": [name]} for network in spec["networks"]}
    counts = {f"{name}-a": 1, f"{name}-b": spec["replicas"] - 1}
    for half, count in counts.items():
        second["services"][half] = copy.deepcopy(spec) | {"replicas": count, "networks": networks}
    for call in _list_calls(second):
        if call["to"] == f"tasks.{name}":
            call["to"] = [f"tasks.{half}" for half in counts]
    return first, second


def _list_calls(scenario: Keys) -> list[Keys]:
    calls = (call for spec in scenario["services"].values() for call in spec.get("calls", ()))
    return [call for call in calls if isinstance(call.get("to"), str)]


def transfer_instead_of_wait(scenario: Keys, rng: random.Random) -> Pair:
    """Add slow requests that pass through an update, as a wait and as an equally long download.

    Loss and degraded links are removed, because they slow a transfer down but not a wait. So are
    the other workloads, whose clients would share their links with the downloads.
    """
    first = copy.deepcopy(scenario)
    time_s = rng.choice([4, 15, 50])
    outside = first.setdefault("outside", {})
    outside.pop("loss", None)
    outside |= {"clients": 200, "rate": _DOWNLOAD_RATE}
    first["faults"] = [fault for fault in first.get("faults", ()) if "link" not in fault]
    first["services"]["files"] = {
        "replicas": 2,
        "ports": ["8443:80"],
        "networks": ["app"],
        "calls": copy.deepcopy(first["services"]["web"].get("calls", [])),
        "image": {"shutdown_time": rng.choice(["drain", "drain", "0s"])},
        "stop_grace_period": rng.choice(["2s", "2m", "2m"]),
        "update_config": {"order": "start-first"},
    }
    load = {"from": "outside", "to": "files:8443", "rate": {"constant": "1/s"}, "timeout": "3m"}
    first["load"] = {"downloads": load | {"connection": "new"}}
    if rng.random() < 0.7:
        first.setdefault("operations", []).append(
            {"at": "20s", "update": {"files": {"force": True}}}
        )
    first["thresholds"] = ["downloads.errors < 2%"]

    second = copy.deepcopy(first)
    first["services"]["files"]["work"] = {"io_wait": f"{time_s}s"}
    second["load"]["downloads"]["response_size"] = f"{time_s * _DOWNLOAD_BYTES_PER_S}B"
    return first, second


def silence_zone(scenario: Keys, rng: random.Random) -> Pair:
    """Lose a zone of workers for good by a crash, and by another fault that silences it.

    Requests enter at the managers, because a partition leaves the zone reachable from outside.
    Nothing is sent from inside, because isolated tasks go on sending and crashed ones do not.
    """
    first = copy.deepcopy(scenario)
    first["nodes"]["worker"] |= ZONED_WORKERS
    first.setdefault("outside", {})["load_balancer"] = {"nodes": ["manager"]}
    for spec in first["services"].values():
        spec["ports"] = [port | {"mode": "ingress"} for port in spec.get("ports", ())]
    first["load"] = {name: x for name, x in first["load"].items() if x["from"] == "outside"}
    first["thresholds"] = [f"users.errors < {rng.choice([5, 15, 30])}%"]
    first["operations"] = []
    other = rng.choice(
        [
            {"link_down": "zone=a"},
            {"partition": [["zone=a"], ["manager", "zone=b", "zone=c"]]},
            {"link": "zone=a", "loss": "100%"},
        ]
    )
    crash = {"at": "5s", "crash": "zone=a"}
    return first | {"faults": [crash]}, first | {"faults": [{"at": "5s", **other}]}
