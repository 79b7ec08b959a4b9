"""The cases of `benchmarks.interfaces` that are not commands. It runs this file as a script.

Each reads the files in the current folder. One that times only a part prints its CPU seconds.
"""

from __future__ import annotations

import gc
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

import netsim
from netsim.core.process_pool import GC_THRESHOLDS

WAKE_INTERVAL_S, WAKE_COUNT = 0.01, 10


def run() -> None:
    """Load, check and simulate the scenario, and save the result."""
    scenario = netsim.load("swarm.yaml")
    netsim.check(scenario)
    netsim.run(scenario, effort="verdict", execution=netsim.Execution(jobs=1)).save("library")


def read_tables() -> None:
    """Turn a saved result into pandas tables."""
    result = netsim.load_result("saved")
    for name in ("workloads", "nodes", "resources", "timeseries"):
        getattr(result, name)


def read_counters() -> None:
    """Print the time of the slowest counter, if a process reads it from all hosts or services."""
    simulation = netsim.Simulation(netsim.load("swarm.yaml"))
    hosts, services = list(simulation.hosts.values()), list(simulation.services.values())
    readers = [
        lambda: [host.ipvs.active_connections for host in hosts],
        lambda: [host.vxlan.tx_bytes for host in hosts],
        lambda: [host.nic.tx_bytes for host in hosts],
        lambda: [host.cpu.busy_s for host in hosts],
        lambda: [service.running_tasks for service in services],
        lambda: [service.worker_busy_s for service in services],
    ]
    times_s: list[list[float]] = [[] for _ in readers]

    def watch(env: Any) -> Iterator[Any]:
        for _ in range(WAKE_COUNT):
            yield env.timeout(WAKE_INTERVAL_S)
            for read, own_times_s in zip(readers, times_s, strict=True):
                start_s = time.process_time()
                read()
                own_times_s.append(time.process_time() - start_s)

    simulation.env.run(simulation.env.process(watch(simulation.env)))
    print(max(sorted(each)[WAKE_COUNT // 2] for each in times_s))


def preview() -> None:
    """Print the time from a change on the page of `netsim serve` to its preview."""
    from netsim.report.server.session import Question, WhatIfSession

    gc.set_threshold(*GC_THRESHOLDS)
    session = WhatIfSession("swarm.yaml")
    for replicas in (20, 21, 22):
        cancel = threading.Event()
        question = Question(typed={"services.api-0-0.replicas": str(replicas)})
        start_s = time.process_time()
        session.answer(question, cancel, lambda x, c=cancel: "stage" in x and c.set())
    print(time.process_time() - start_s)


def change_price() -> None:
    """Print the time of a run whose only difference from a stored one is a price."""
    execution = netsim.Execution(jobs=1)
    for price in ("70 USD/month", "80 USD/month"):
        start_s = time.process_time()
        scenario = netsim.load("swarm.yaml", {"nodes.worker.price": price})
        netsim.run(scenario, effort="verdict", execution=execution)
    print(time.process_time() - start_s)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
