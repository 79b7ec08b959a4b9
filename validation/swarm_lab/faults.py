"""Faults that the failure matrix lacks, on the stack in tests/data/swarm_lab/faults.

Usage: python -m validation.swarm_lab.faults predict|measure CASE...

`predict` adds the missing cases to `predicted.json`. `measure` performs each case once, and appends
a line to `measured.jsonl`. The cases of one call must have the same number of managers.
"""

from __future__ import annotations

import asyncio
import json
import sys
import time
from pathlib import Path
from statistics import fmean
from typing import Any

import yaml

import netsim
from netsim.core.grouping import group_by_key
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.simulation.run import simulate
from validation.swarm_lab.lab import (
    Lab,
    LabError,
    build_restart_command,
    check_paths,
    count_stalled_joins,
    run_script,
    start_lab,
)
from validation.swarm_lab.load import Client, NodeBalancer
from validation.swarm_lab.recordings import read_trials

FOLDER = Path(__file__).parents[2] / "tests" / "data" / "swarm_lab" / "faults"
CASES = yaml.safe_load((FOLDER / "cases.yaml").read_text())
QUIET_S, PATIENCE_S = 8, 120


def load_case(case: str) -> netsim.Scenario:
    """Return the scenario of a case."""
    return netsim.load(FOLDER / "scenario.yaml", CASES[case])


def predict(case: str, runs: int = 10) -> dict[str, float]:
    """Return the mean number of failed requests of each workload."""
    scenario = load_case(case)
    model = build_model(scenario)
    records = [simulate(scenario, model, 1, run) for run in range(runs)]
    return {
        name: round(
            fmean(
                x.workloads[name].started_and_failed_by_outage_bucket[:, 1].sum() for x in records
            ),
            1,
        )
        for name in scenario.load
    }


def read_failed(case: str, *, has_stalled_join: bool = False) -> dict[str, list[int]]:
    """Return each workload's failed requests in the trials without, or with, the rejoin defect."""
    key = case, has_stalled_join
    trials = (x for x in read_trials(FOLDER) if (x["case"], x["has_stalled_join"]) == key)
    return group_by_key(item for trial in trials for item in trial["failed"].items())


def inject(lab: Lab, fault: FaultSpec) -> None:
    """Cause a fault at its time, and return when it ends."""
    time.sleep(fault.at / PS_PER_S)
    duration_s = (fault.for_ or 0) / PS_PER_S
    if fault.kill_task:
        api = lab.connect(lab.model.services[fault.target.text][0].node.index + 1, 60)
        api.kill(api.containers(filters={"name": fault.target.text})[0])
        return
    node = lab.numbers[fault.target.text]
    if fault.kill_daemon or fault.restart_daemon:
        command = build_restart_command(duration_s, is_killed=bool(fault.kill_daemon))
        run_script("shell", node, command)
        return
    begin, end = {
        "crash": (f"crash {node}", f"boot {node}"),
        "freeze": (f"freeze {node}", f"thaw {node}"),
        "steal": (f"freeze {node}", f"thaw {node}"),
        "link_down": (
            f"run ip link set tap{node} nomaster",
            f"run ip link set tap{node} master br0",
        ),
    }[fault.verb]
    run_script(*begin.split())
    time.sleep(duration_s)
    run_script(*end.split())


def create_clients(lab: Lab) -> dict[str, Client]:
    """Return a client for each workload, whose load balancer checks the published port."""
    clients = {}
    for name, load in lab.model.scenario.load.items():
        tasks = lab.model.services[load.to.name]
        nodes = list(lab.addresses.values())
        if tasks[0].spec.ports[0].mode == "host":
            nodes = [nodes[task.node.index] for task in tasks]
        clients[name] = Client(
            NodeBalancer(nodes, load.to.port),
            load.to.port,
            lambda _, rate=load.rate: rate.peak_per_s,
            load.connection.pool or 0,
            load.timeout / PS_PER_S,
        )
    return clients


async def perform_trial(lab: Lab, case: str) -> dict[str, Any]:
    """Cause the faults of a case under load, and count the requests that fail."""
    clients = create_clients(lab)

    def list_failure_times(client: Client, since_s: float) -> list[float]:
        return [x.end_s - since_s for x in client.requests if x.has_failed and x.end_s > since_s]

    async def wait_until_quiet() -> None:
        for waited_s in range(QUIET_S + PATIENCE_S):
            check_paths(clients.values())
            failures = (list_failure_times(x, time.time() - QUIET_S) for x in clients.values())
            if waited_s >= QUIET_S and not any(failures):
                return
            await asyncio.sleep(1)
        raise LabError(f"requests keep failing in case {case}")

    loops = (loop for x in clients.values() for loop in (x.run(), x.nodes.monitor_health()))
    faults = load_case(case).faults
    traffic = asyncio.gather(*loops, return_exceptions=True)
    await wait_until_quiet()
    start_s = time.time()
    stalls = count_stalled_joins()
    await asyncio.gather(*(asyncio.to_thread(inject, lab, fault) for fault in faults))
    await wait_until_quiet()
    traffic.cancel()
    await asyncio.gather(traffic, return_exceptions=True)
    times_s = {name: list_failure_times(client, start_s) for name, client in clients.items()}
    return {
        "case": case,
        "has_stalled_join": count_stalled_joins() > stalls,
        "failed": {name: len(each) for name, each in times_s.items()},
        "last_error_s": {name: round(max(each), 1) for name, each in times_s.items() if each},
    }


def main() -> None:
    """Predict or measure the cases on the command line."""
    (command, *cases) = sys.argv[1:]
    path = FOLDER / "predicted.json"
    predicted = json.loads(path.read_text())
    predicted |= {case: predict(case) for case in dict.fromkeys(cases) if case not in predicted}
    path.write_text(json.dumps(predicted, indent=1) + "\n")
    if command == "measure":
        with start_lab(build_model(load_case(cases[0]))) as lab:
            lab.deploy(FOLDER / "stack.yml")
            for case in cases:
                line = json.dumps(asyncio.run(perform_trial(lab, case)))
                with (FOLDER / "measured.jsonl").open("a") as file:
                    print(line, file=file)


if __name__ == "__main__":
    main()
