"""Measures experiments of `cases.yaml`, and prints a line of JSON for each of their clients.

    python -m validation.stores.lab EXPERIMENT... >> validation/stores/drawn.jsonl

It needs root, iproute2 and nftables, the stores in PATH, and the drivers in this Python and in
NODE_PATH. `cases.yaml` lists their versions. A swarm needs what `swarm.sh` does with NATIVE=1.
"""

from __future__ import annotations

import json
import random
import signal
import sys
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from validation.stores.cases import DEADLINE_S, FOLDER, GROUPS, Experiment, list_experiments
from validation.stores.grading import summarize_failures
from validation.stores.hosts import CLIENT_HOST, Hosts, Namespaces, Swarm
from validation.stores.servers import PYTHON_CLIENTS, STARTERS

#: The clients run for this long before the event, so that their timers have a random phase.
LEAD_RANGE_S = (8, 16)
#: The clients stop by themselves this long after the longest lead and the watch.
SPARE_S = 120


def read_requests(path: Path, event_s: float, watch_s: int) -> dict[str, Any]:
    """Return what a client's log shows. A line has a request's number, a time and what happened."""
    starts_s = {}
    in_time = set()
    errors = Counter[str]()
    for line in path.read_text(encoding="utf-8").splitlines():
        number, at, what = line.split(" ", 2)
        at_s = float(at) - event_s
        if what == "start":
            starts_s[number] = at_s
        elif what != "ok":
            errors[what] += 1
        elif at_s - starts_s[number] <= DEADLINE_S:
            in_time.add(number)
    failed_s = [at_s for number, at_s in starts_s.items() if number not in in_time]
    sent = sum(0 <= at_s < watch_s for at_s in starts_s.values())
    return {"sent": sent, **summarize_failures(failed_s, watch_s)._asdict(), "errors": errors}


def start_clients(hosts: Hosts, experiment: Experiment, members: list[str]) -> None:
    """Start an experiment's clients with this list of hosts, and wait until each is served."""
    duration_s = experiment.watch_s + SPARE_S
    in_node = [name for name in experiment.clients if name.startswith("js_")]
    in_python = [name for name in experiment.clients if name not in in_node]
    programs = {f"node {FOLDER}/files/clients.js": in_node, f"{PYTHON_CLIENTS} drive": in_python}
    for program, names in programs.items():
        if names:
            hosts.start(
                CLIENT_HOST, f"{program} {','.join(members)} {duration_s} {' '.join(names)}"
            )
    for name in experiment.clients:
        hosts.wait_for(f"grep -q ' ok' {name}.requests")


def measure(experiment: Experiment) -> Iterator[dict[str, Any]]:
    """Run one trial, and yield the result of each client."""
    hosts = Swarm(experiment.members) if experiment.on_swarm else Namespaces(experiment.members)
    try:
        hosts.open()
        members = list(STARTERS[experiment.store](hosts, experiment))
        members.insert(0, members.pop(experiment.victim))
        start_clients(hosts, experiment, members)
        time.sleep(random.uniform(*LEAD_RANGE_S))
        event_s = time.time()
        getattr(hosts, experiment.event)(members)
        time.sleep(event_s + experiment.watch_s + DEADLINE_S + 0.5 - time.time())
        for name in experiment.clients:
            path = hosts.folder / CLIENT_HOST / f"{name}.requests"
            result = read_requests(path, event_s, experiment.watch_s)
            yield {"case": f"{experiment.name}.{name}", **result}
    finally:
        hosts.close()


def main(*names: str) -> None:
    """Measure the experiments with these names."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Remove the hosts.
    known = {each.name: each for group in GROUPS for each in list_experiments(group)}
    for name in names:
        for result in measure(known[name]):
            print(json.dumps(result), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
