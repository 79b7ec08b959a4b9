"""Incidents of `netsim run --event`, on the stacks in tests/data/swarm_lab/incidents.

Usage: python -m validation.swarm_lab.incidents predict|measure first|later CASE...

`predict` adds the missing cases to `predicted.json`. `measure` performs the cases in turn under one
load, and appends a line for each to `measured.jsonl`.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import fmean
from typing import Any

import yaml

import netsim
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.drivers.validation import NetworkDriverValidator
from netsim.scenario.incidents import replace_events
from validation.swarm_lab.faults import inject
from validation.swarm_lab.lab import (
    Lab,
    check_paths,
    count_stalled_joins,
    get_address,
    start_lab,
    wait_until,
)
from validation.swarm_lab.load import Client, NodeBalancer
from validation.swarm_lab.recordings import MAX_FACTOR, read_trials

DATA_DIR = Path(__file__).parents[2] / "tests" / "data" / "swarm_lab" / "incidents"
#: The second was predicted after the model had been corrected for the miss in the first.
FOLDERS = [DATA_DIR / "first", DATA_DIR / "later"]
#: A workload is served if the requests of this period have succeeded, and no later one has failed.
QUIET_S = 5.0


def read_event(folder: Path, case: str) -> str:
    """Return the value of `--event` for a case."""
    return str(yaml.safe_load((folder / "cases.yaml").read_text())[case])


def predict(folder: Path, case: str) -> dict[str, float]:
    """Return the failed requests of each workload, as the replay of the incident counts them."""
    events = [read_event(folder, case)]
    result = netsim.run(folder / "scenario.yaml", events=events, effort="verdict")
    runs = result.manifest.runs
    return {name: each.failed / runs for name, each in result.workload_metrics.items()}


def read_failed(folder: Path, case: str) -> dict[str, list[int]]:
    """Return each workload's failed requests in the trials of a case."""
    trials = (each for each in read_trials(folder) if each["case"] == case)
    return group_by_key(item for trial in trials for item in trial["failed"].items())


def agrees(predicted: float, trials: Sequence[int]) -> bool:
    """Return whether a count is within the lab's factor of the mean of some trials."""
    return 1 / MAX_FACTOR <= predicted / fmean(trials) <= MAX_FACTOR


def create_clients(lab: Lab) -> dict[str, Client]:
    """Return a client for each workload. All enter through the manager, on new connections."""
    return {
        name: Client(
            NodeBalancer([get_address(1)], load.to.port),
            load.to.port,
            lambda _, rate=load.rate: rate.peak_per_s,
            timeout_s=load.timeout / PS_PER_S,
        )
        for name, load in lab.model.scenario.load.items()
    }


def is_served(client: Client, since_s: float) -> bool:
    """Return whether a client has been served for `QUIET_S`, not counting earlier times."""
    check_paths([client])
    failed_s = max((x.start_s for x in client.requests if x.has_failed), default=0)
    open_s = min((x.start_s for x in client.requests if not x.result), default=time.time())
    return open_s - max(since_s, failed_s) >= QUIET_S


def wait_until_served(lab: Lab, clients: Mapping[str, Client]) -> None:
    """Wait until all tasks run, and every workload has been served since then."""
    lab.repair()
    wait_until(lambda: _runs_all_tasks(lab), "the containers of the tasks")
    since_s = time.time()
    wait_until(lambda: all(is_served(x, since_s) for x in clients.values()), "the end of errors")


def _runs_all_tasks(lab: Lab) -> bool:
    """Return whether the nodes agree with the manager, which may not have noticed a short fault."""
    expected = {task["ID"] for task in lab.list_running_tasks()}
    containers = (each for node in lab.addresses for each in lab.connect(node).containers())
    actual = {each["Labels"]["com.docker.swarm.task.id"] for each in containers}
    return expected == actual and lab.has_converged()


def perform_trial(lab: Lab, clients: Mapping[str, Client], event: str) -> dict[str, Any]:
    """Cause an event, and count the requests that fail, by the second of their start."""
    (fault,) = replace_events(lab.model.scenario, [event], NetworkDriverValidator).faults
    stalls = count_stalled_joins()
    event_s = time.time()
    inject(lab, fault.model_copy(update={"at": 0}))
    wait_until_served(lab, clients)
    failed = {
        name: [x for x in client.requests if x.has_failed and x.end_s > event_s]
        for name, client in clients.items()
    }
    return {
        "has_stalled_join": count_stalled_joins() > stalls,
        "observed_s": round(time.time() - event_s, 1),
        "failed": {name: len(each) for name, each in failed.items()},
        "errors": {name: Counter(x.result for x in each) for name, each in failed.items()},
        "failed_by_second": {
            name: Counter(int((x.start_s - event_s) // 1) for x in each)
            for name, each in failed.items()
        },
    }


async def measure(lab: Lab, folder: Path, cases: Sequence[str]) -> None:
    """Perform some cases, and save their trials. The end of one is the warm-up of the next."""
    clients = create_clients(lab)
    traffic = asyncio.gather(*(each.run() for each in clients.values()), return_exceptions=True)
    await asyncio.to_thread(wait_until_served, lab, clients)
    for case in cases:
        trial = await asyncio.to_thread(perform_trial, lab, clients, read_event(folder, case))
        with (folder / "measured.jsonl").open("a") as file:
            print(json.dumps({"case": case} | trial), file=file)
    traffic.cancel()
    await asyncio.gather(traffic, return_exceptions=True)


def main() -> None:
    """Predict or measure the cases on the command line."""
    (command, name, *cases) = sys.argv[1:]
    folder = DATA_DIR / name
    path = folder / "predicted.json"
    predicted = json.loads(path.read_text()) if path.exists() else {}
    predicted |= {x: predict(folder, x) for x in dict.fromkeys(cases) if x not in predicted}
    path.write_text(json.dumps(predicted, indent=1) + "\n")
    if command == "measure":
        with start_lab(build_model(netsim.load(folder / "scenario.yaml"))) as lab:
            lab.deploy(folder / "stack.yml")
            asyncio.run(measure(lab, folder, cases))


if __name__ == "__main__":
    main()
