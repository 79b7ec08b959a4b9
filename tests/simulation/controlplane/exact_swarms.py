"""A control plane without chance, in which the time of each event can be calculated by hand.

Each random draw takes the middle of its range. Disks and managers are infinitely fast. dockerd's
operations take exactly their mean time, and a container starts in 0.1 s, plus 0.03 s for each
overlay network. The other times are those of `data/swarm.yaml`:

- Heartbeats are sent at 2.5 s and every 5 s from then on. Raft ticks at 0.5 s and every second.
- A task is scheduled after 0.05 s, an assignment takes 0.1 s, and a status report 0.05 s.
- A container is created in 0.02 s, and cleaned up in 0.15 s.
"""

from __future__ import annotations

import math
import re
from collections.abc import Mapping
from dataclasses import replace
from functools import cache, lru_cache, partial
from typing import Any

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import (
    DockerdBehavior,
    get_dockerd_behavior,
    load_swarm_constants,
)
from netsim.simulation.controlplane import swarm
from netsim.simulation.controlplane.kv import cluster
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.network import reachability
from netsim.simulation.controlplane.network.underlay import Underlay
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from netsim.simulation.controlplane.shared import context
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator

#: From a task's creation until the managers know that it runs: 0.05 + 0.1 + 0.02 + 0.1 + 0.05.
START_S = 0.32
#: From a kill until the managers know of it: 0.15 + 0.05.
EXIT_S = 0.2
#: From the end of a prepared task's wait until the managers know that it runs: 0.1 + 0.1 + 0.05.
RESUME_S = 0.25
#: A stop without the process's own time and without networks: 0.1 + 1 + 0.15 + 0.05.
STOP_S = 1.3
#: When a node that fails before its first heartbeat is marked Down: 2.5 + 2 * 5 + 0.05.
DOWN_S = 12.55
ON_WORKERS = "placement: {constraints: [node.role == worker]}"
ON_WORKER_1 = "placement: {constraints: [node.hostname == worker-1]}"
#: A workload, without which a service may not be autoscaled. No data plane sends it.
LOAD = "load: {users: {from: outside, to: 'web:80', rate: 1/s}}"
#: With three managers, manager-1 leads, and manager-2 has the shortest election timeout (12 s).
THREE_MANAGER_DRAWS = {
    "first leader": 0.0,
    "manager-1 raft phase": 0.1,
    "manager-2 raft phase": 0.3,
    "manager-2 election": 0.25,
    "manager-3 election": 0.75,
}
#: The fraction of its range that a draw takes, by "PURPOSE" or "ENTITY PURPOSE". A list has the
#: fractions of the first draws.
Draws = Mapping[str, float | list[float]]


def ps(seconds: float) -> int:
    return round(seconds * PS_PER_S)


def near(*times_s: float) -> Any:
    """Match a list of times, to within the 1 ms that the network can add to an exchange."""
    return pytest.approx(list(times_s), abs=1e-3)


def get_extra_delay_ps(underlay: Underlay, src: int, dst: int) -> int:
    """Return how much longer a packet takes than on an idle, healthy network."""
    with np.errstate(over="ignore"):  # Outside compiled code, the flow hash warns.
        return int(reachability.get_degradation_and_queue_delay_ps(underlay.arrays, src, dst))


class FixedDraws(SwarmRandomStreams):
    def __init__(self, draws: Draws, seed: int, replication: int) -> None:
        super().__init__(seed, replication)
        self.draws = {key: x.copy() if isinstance(x, list) else x for key, x in draws.items()}

    def uniform(self, entity: str, purpose: str, low: float = 0.0, high: float = 1.0) -> float:
        fraction = self.draws.get(f"{entity} {purpose}", self.draws.get(purpose, 0.5))
        if isinstance(fraction, list):
            fraction = fraction.pop(0) if fraction else 0.5
        return low + (high - low) * fraction


@lru_cache(maxsize=16)
def _build_model(body: str, managers: int, workers: int) -> Model:
    defaults = {
        "netsim": "1",
        "duration": "10m",
        "warmup": "0s",
        "nodes": f"{{manager: {{count: {managers}, role: manager, cores: 4}}, "
        f"worker: {{count: {workers}, cores: 4}}}}",
    }
    given = re.findall(r"^(\w+):", body, re.MULTILINE)
    head = "".join(f"{key}: {text}\n" for key, text in defaults.items() if key not in given)
    return build_model(loads(head + body))


@cache
def _get_behavior(release: str) -> DockerdBehavior:
    return replace(get_dockerd_behavior(release), container_start_cpu_ps=ps(0.13))


class ExactSwarm:
    """A swarm of `manager` and `worker` nodes, with the scenario's other keys in `lines`.

    Gossip between members is off unless `gossip` is set. Further keywords replace constants.
    """

    def __init__(
        self,
        *lines: str,
        managers: int = 1,
        workers: int = 2,
        draws: Draws | None = None,
        gossip: bool = False,
        **constants: float,
    ) -> None:
        model = _build_model("\n".join(lines), managers, workers)
        exact = {"work_cv": 0, "background_threads": 0, "fsync_ps": 0, "start_cores": 1}
        exact["join_spacing_ps"] = 2 * 10**12
        table = replace(load_swarm_constants(), **(exact | constants))
        self.env = PicosecondEnvironment(-model.scenario.warmup_ps)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(swarm, "load_swarm_constants", lambda: table)
            patch.setattr(cluster, "load_swarm_constants", lambda: table)
            patch.setattr(context, "get_dockerd_behavior", _get_behavior)
            patch.setattr(context, "SwarmRandomStreams", partial(FixedDraws, draws or {}))
            self.swarm, self.faults, self.operations = build_control_plane(model, 1, 0, self.env)
        self.swarm.raft.work.get_cores = lambda node, wanted: math.inf
        if not gossip:
            self.swarm.membership.is_running = True
        self.commands: list[DataPlaneCommand] = []
        self.swarm.channel.subscribe(self.commands.append)

    def run(self, until_s: float) -> ExactSwarm:
        self.env.run_until_ps(ps(until_s))
        return self

    def time_s(self, steps: SimpyProcessGenerator) -> list[float]:
        """Run a process, and return how long it takes, as a list for `near`."""
        start_s = self.env.now
        process = self.env.process(steps)
        self.env.run(process | self.env.timeout(600))
        assert not process.is_alive
        return [self.env.now - start_s]

    def rows(self, event: str) -> list[Any]:
        return [row for row in self.swarm.timeline if row["what"] == event]

    def times_s(self, event: str, subject: str | None = None) -> list[float]:
        """Return when an event was logged in the timeline."""
        return [row["t_s"] for row in self.rows(event) if subject in (None, row["who"])]

    def subjects(self, event: str) -> list[str]:
        return [row["who"] for row in self.rows(event)]

    def sent(self, kind: CommandKind) -> list[DataPlaneCommand]:
        return [command for command in self.commands if command.kind == kind]

    def sent_s(self, kind: CommandKind) -> list[float]:
        """Return the times of the data plane's commands of one kind."""
        return [command.at_ps / PS_PER_S for command in self.sent(kind)]

    def tasks(self, service: str = "web") -> list[StoredTask]:
        """Return all tasks that a service has had, oldest first."""
        return [task for task in self.swarm.store.task_history if task.service == service]

    def running_slots(self, service: str = "web") -> list[int]:
        return sorted(task.slot for task in self.swarm.store.services[service].running_tasks)

    def milestone_s(self, name: str, event: int = 0) -> list[float]:
        """Return the time from an event to a milestone, or an empty list if it was not reached."""
        reached = self.swarm.failovers.records[event].milestone_times_s
        return [reached[name]] if name in reached else []


def web(*settings: str) -> str:
    """Return the line of a scenario whose only service is `web`."""
    return f"services: {{web: {{{', '.join(filter(None, settings))}}}}}"


def faults(*events: str) -> str:
    return f"faults: [{', '.join(f'{{{each}}}' for each in events)}]"


def operations(*events: str) -> str:
    return f"operations: [{', '.join(f'{{{each}}}' for each in events)}]"


def placed(on_worker_1: str, on_worker_2: str = "") -> str:
    """Return the line that puts the initial tasks, such as "web.1, web.2", on the two workers."""
    nodes = f"manager-1: [], worker-1: [{on_worker_1}], worker-2: [{on_worker_2}]"
    return f"swarm: {{tasks: {{{nodes}}}}}"
