"""Performs the rows of a failure matrix on the lab, under the load of the scenario."""

from __future__ import annotations

import asyncio
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

import requests

from netsim.analysis.experiment.observation import MIN_DRAIN_PATIENCE_S
from netsim.core.time_units import PS_PER_S
from validation.swarm_lab.lab import POLL_INTERVAL_S, Lab, check_paths, wait_until
from validation.swarm_lab.load import Client, NodeBalancer, Request
from validation.swarm_lab.recordings import Row

GOSSIP_PORT = 7946
#: Clients have recovered when no request has failed for this many turns through their pools.
QUIET_POOL_CYCLES, MIN_QUIET_S = 2, 6.0
#: A request that is open for longer than this may still fail.
MAX_USUAL_LATENCY_S = 1.0
#: How long a trial waits for a recovery that netsim predicts.
MAX_OBSERVED_S = 120.0


@dataclass
class Load:
    """The running clients of all workloads, by name."""

    clients: dict[str, Client]

    @property
    def quiet_s(self) -> float:
        """The time without failures that shows that no dead connection is left."""
        cycles_s = (x.pool_size / x.get_rate_per_s(0) for x in self.clients.values())
        return max(MIN_QUIET_S, QUIET_POOL_CYCLES * max(cycles_s))

    def list_requests(self, since_s: float) -> list[Request]:
        """Return the requests that were open at a Unix time, or started later."""
        return [x for client in self.clients.values() for x in client.requests if x.end_s > since_s]

    def is_served(self, since_s: float) -> bool:
        """Return whether all requests have succeeded for `quiet_s`, not counting earlier times."""
        check_paths(self.clients.values())
        now_s = time.time()
        return now_s - self.quiet_s >= since_s and not any(
            x.has_failed or (not x.result and now_s - x.start_s > MAX_USUAL_LATENCY_S)
            for x in self.list_requests(now_s - self.quiet_s)
        )


@contextmanager
def generate_load(lab: Lab) -> Iterator[Load]:
    """Send the scenario's workloads from another thread. They must be external and have a rate."""
    scenario = lab.model.scenario
    clients = {}
    for name, spec in scenario.load.items():
        port = spec.to.port
        ports = scenario.services[spec.to.host].ports
        # In the routing mesh, the load balancer checks the node and not a task behind it.
        is_host_mode = any(x.published == port and x.mode == "host" for x in ports)
        new_share = spec.connection.new_share
        kinds = (
            (name, 1 - new_share, spec.connection.max_kept_connections),
            (f"{name}/new", new_share, 0),
        )
        for key, share, pool_size in (each for each in kinds if each[1]):
            clients[key] = Client(
                NodeBalancer(list(lab.addresses.values()), port if is_host_mode else GOSSIP_PORT),
                port,
                lambda _, rate_per_s=share * spec.rate.peak_per_s: rate_per_s,
                pool_size,
                spec.timeout / PS_PER_S,
                spec.retries.max,
            )
    is_over = threading.Event()

    async def run() -> None:
        work = [job for x in clients.values() for job in (x.run(), x.nodes.monitor_health())]
        tasks = list(map(asyncio.create_task, work))
        await asyncio.to_thread(is_over.wait)
        for task in tasks:
            task.cancel()

    thread = threading.Thread(target=lambda: asyncio.run(run()))
    thread.start()
    try:
        yield Load(clients)
    finally:
        is_over.set()
        thread.join()


def perform_trial(lab: Lab, row: Row) -> dict[str, Any]:
    """Perform a row's event once, and return what clients saw. Times count from the event.

    A crash starts from the placement of the model, and an update from wherever the tasks are.
    """
    lab.repair()
    victim = _choose_victim(lab, row) if row.kind == "node" else None
    if row.kind != "update":
        lab.restore_placement()
    with generate_load(lab) as load:
        begin_s = time.time()
        wait_until(lambda: load.is_served(begin_s), "a steady state without errors")
        tasks = sorted(f"{x['service']}@{x['node']}" for x in lab.list_running_tasks())
        event_s = time.time()
        is_over = _start_event(lab, row, victim)
        deadline_s = event_s + row.observed_s if row.is_ongoing else time.time() + MAX_OBSERVED_S
        settled_s = _wait_for_recovery(load, is_over, deadline_s)
        end_s = time.time()
        is_served = load.is_served(event_s)
        sent = load.list_requests(event_s)
        wait_until(lambda: all(x.result for x in sent), "the open requests")
    failed = [x for x in sent if x.has_failed]
    return {
        "row": row.key,
        "failed": len(failed),
        "sent": len(sent),
        "is_served": is_served,
        "has_manager": lab.manager is not None,
        "settled_s": settled_s and round(settled_s - event_s, 1),
        "observed_s": round(end_s - event_s, 1),
        "crashed": victim,
        "tasks": tasks,
        "errors": Counter(x.result for x in failed),
        "failed_by_second": dict(sorted(Counter(int(x.start_s - event_s) for x in failed).items())),
    }


def _choose_victim(lab: Lab, row: Row) -> int:
    """Return a node of a row that has the right Raft role. Leaders crash until there is one."""
    nodes = [lab.numbers[name] for name in (row.target, *row.equivalent) if name != "leader"]
    while True:
        leader = lab.find_leader()
        if suitable := [node for node in nodes if (node == leader) == (row.target == "leader")]:
            return suitable[0]
        lab.crash(leader)
        wait_until(lambda old=leader: lab.find_leader() != old, "a new leader")
        lab.repair()


def _start_event(lab: Lab, row: Row, victim: int | None) -> Callable[[], bool]:
    """Start a row's event, and return a function that reports whether the swarm has settled."""
    if victim:
        lab.crash(victim)
        return lambda: lab.manager is None or lab.has_converged()
    if row.kind == "update":
        return lab.start_update(row.target)
    for node in lab.addresses:
        if any(task["node"] == node for task in lab.list_running_tasks()):
            _drain_and_activate(lab, node)
    return lab.has_converged


def _drain_and_activate(lab: Lab, node: int) -> None:
    deadline_s = time.time() + MIN_DRAIN_PATIENCE_S
    lab.set_availability(node, "drain")
    wait_until(
        lambda: (
            time.time() > deadline_s
            or (
                lab.has_converged(node) and all(x["node"] != node for x in lab.list_running_tasks())
            )
        ),
        "the drain",
    )
    lab.set_availability(node, "active")
    wait_until(lab.has_converged, "the tasks of the activated node")


def _wait_for_recovery(load: Load, is_over: Callable[[], bool], deadline_s: float) -> float | None:
    """Wait until the swarm has settled and clients are served. Return when it settled, if ever."""
    settled_s = None
    while time.time() < deadline_s and not (settled_s and load.is_served(settled_s)):
        time.sleep(POLL_INTERVAL_S)
        with suppress(requests.RequestException):  # There is no leader yet.
            if settled_s is None and is_over():
                settled_s = time.time()
    return settled_s
