"""Runs a group of cases on a new swarm of namespaces, with BusyBox for all programs."""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path

import docker
import requests

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from validation.namespaces import run_command
from validation.swarm_lab.lab import (
    API_TIMEOUT_S,
    BUILD_DIR,
    POLL_INTERVAL_S,
    get_docker_url,
    post,
    run_script,
    start_swarm,
    wait_until,
)
from validation.swarm_lab.needs.cases import (
    OBSERVED_S,
    POWER_CUT,
    STABLE_S,
    Behavior,
    count_nodes,
    iter_services,
)
from validation.swarm_lab.sequences.generate import Json

_PORT = 5432


def _connect(node: int = 1) -> docker.APIClient:
    return docker.APIClient(get_docker_url(node), version="1.47", timeout=API_TIMEOUT_S)


def _probe(host: str) -> str:
    return f"nc -w 3 {host} {_PORT} < /dev/null"


def _to_ns(duration: str) -> int:
    return parse_duration(duration) // 1000


def _make_script(image: Json) -> str:
    steps = [f"sleep {parse_duration(image.get('startup_time', '0s')) // PS_PER_S}"]
    for need in image.get("needs", ()):
        waits = image["if_unavailable"] == "wait"
        steps.append(f"until {_probe(need)}; do sleep 1; done" if waits else _probe(need))
    if image["shutdown_time"] != "never":
        steps.append(f"trap 'exit {image.get('stop_exit_code', 0)}' TERM")
    return "; ".join(["set -e", *steps, f"nc -ll -p {_PORT} -e true & wait"])


def _make_spec(name: str, keys: Json, node: int) -> Json:
    container: Json = {"Image": "box", "Command": ["sh", "-c", _make_script(keys["image"])]}
    if check := keys.get("healthcheck"):
        hosts = ["127.0.0.1", *check.get("needs", ())]
        container["Healthcheck"] = {
            "Test": ["CMD-SHELL", " && ".join(map(_probe, hosts))],
            "Interval": _to_ns(check["interval"]),
            "Timeout": _to_ns(check.get("timeout", "30s")),
            "Retries": check.get("retries", 3),
        }
    policy = keys.get("restart_policy", {})
    template = {
        "ContainerSpec": container,
        "Networks": [{"Target": "lab"}],
        "Placement": {"Constraints": [f"node.hostname == node-{node}"]},
        "RestartPolicy": {
            "Condition": policy.get("condition", "any"),
            "Delay": _to_ns(policy.get("delay", "5s")),
            "MaxAttempts": policy.get("max_attempts", 0),
        },
    }
    return {"Name": name, "TaskTemplate": template, "EndpointSpec": {"Mode": "dnsrr"}}


def _list_running(name: str) -> list[Json]:
    return [x for x in _connect().tasks({"service": name}) if x["Status"]["State"] == "running"]


def _deploy(group: Sequence[Json], folder: Path) -> None:
    programs = folder / "box" / "bin"
    programs.mkdir(parents=True, exist_ok=True)
    run_command("cp", str(BUILD_DIR / "node/usr/bin/busybox"), str(programs))
    for name in ("sh", "nc", "sleep", "true"):
        run_command("ln", "-sf", "busybox", str(programs / name))
    run_command("tar", "-C", str(programs.parent), "-cf", f"{folder}/box.tar", "bin")
    for node in range(1, count_nodes(group) + 1):
        _connect(node).import_image_from_file(f"{folder}/box.tar", "box")
    _connect().create_network("lab", "overlay")
    for prefix in ("db", "app"):  # A failed first start would use up an attempt.
        services = [each for each in iter_services(group) if each[0].startswith(prefix)]
        for service in services:
            post(_connect(), "services/create", _make_spec(*service))
        for name, *_ in services:
            wait_until(lambda name=name: _list_running(name), f"the task of {name}")  # type: ignore[misc]
        time.sleep(STABLE_S)


def _change(name: str, replicas: int | None = None) -> None:
    """Scale a service, or else force its update."""
    service = _connect().inspect_service(name)
    spec = service["Spec"]
    if replicas is None:
        spec["TaskTemplate"]["ForceUpdate"] += 1
    else:
        spec["Mode"] = {"Replicated": {"Replicas": replicas}}
    post(_connect(), f"services/{name}/update", spec, version=service["Version"]["Index"])


def _cause_events(group: Sequence[Json]) -> float:
    """Make the events of all cases happen, and return the time from which they count."""
    if group[0]["event"] == POWER_CUT:
        run_script("crash", 1)
        time.sleep(STABLE_S)
        start_s = time.time()
        run_script("boot", 1)
        return start_s
    start_s = time.time()
    for case in group:
        database = f"db{case['seed']}"
        if case["event"] == "kill db":
            _connect(2).kill(_list_running(database)[0]["Status"]["ContainerStatus"]["ContainerID"])
        else:
            _change(database, 0 if case["event"] == "pause db" else None)
        if case["event"] == "update both":
            _change(f"app{case['seed']}")
    paused = [case for case in group if case["event"] == "pause db"]
    for case in sorted(paused, key=lambda case: case["pause_s"]):
        time.sleep(max(0, start_s + case["pause_s"] - time.time()))
        _change(f"db{case['seed']}", 1)
    return start_s


def record(group: Sequence[Json], folder: Path) -> list[Json]:
    """Return the cases with the version of Docker, and the real behavior of each application."""
    with start_swarm(count_nodes(group), 1):
        _deploy(group, folder)
        firsts = {x["seed"]: _list_running(f"app{x['seed']}")[0] for x in group}
        is_over = threading.Event()
        watcher = threading.Thread(target=_watch, args=(firsts, is_over), daemon=True)
        watcher.start()
        start_s = _cause_events(group)
        time.sleep(start_s + OBSERVED_S - time.time())
        is_over.set()
        watcher.join()
        engine = _connect().version()["Version"]
        return [
            case | {"engine": engine, "real": _observe(case["seed"], firsts[case["seed"]], start_s)}
            for case in group
        ]


def _watch(tasks: dict[int, Json], is_over: threading.Event) -> None:
    """Keep the last known state of some tasks, because the managers delete old ones."""
    while not is_over.wait(POLL_INTERVAL_S):
        with suppress(requests.RequestException):
            current = {task["ID"]: task for task in _connect().tasks()}
            tasks |= {seed: current.get(task["ID"], task) for seed, task in tasks.items()}


def _observe(seed: int, first: Json, start_s: float) -> Behavior:
    def since_s(task: Json) -> float:
        return round(datetime.fromisoformat(task["Status"]["Timestamp"]).timestamp() - start_s, 1)

    running = _list_running(f"app{seed}")
    if any(task["ID"] == first["ID"] for task in running):
        return Behavior(None, None)
    back_s = max(map(since_s, running), default=OBSERVED_S)
    return Behavior(since_s(first), back_s if back_s < OBSERVED_S - STABLE_S else None)


if __name__ == "__main__":
    for row in record(json.load(sys.stdin), Path(os.environ["STATE"])):
        print(json.dumps(row))
