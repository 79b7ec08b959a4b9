"""The one measure of work: the CPU time that a run takes on a reference machine, in seconds.

It is computed from counts and never read from a clock. A decision that depends on it therefore
depends on neither the machine nor the number of jobs. The unit costs are in `data/run_costs.yaml`,
and `benchmarks/fit_work.py` fits them.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from functools import cache
from typing import NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model, cached_per_swarm
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import SimulationRun

#: What is counted. `data/run_costs.yaml` describes each item.
WORK_ITEMS = (
    "run",
    "node",
    "task",
    "service",
    "event",
    "cache_miss_event",
    "node_second",
    "started_task",
    "task_notification",
    "connected_task",
    "session",
    "task_pool",
    "past_connection",
    "failed_request",
    "timer",
    "command",
)


@cache
def load_unit_costs() -> Mapping[str, float]:
    """Return the time (`ITEM_s`) and the memory (`ITEM_bytes`) of each counted item."""
    return {name: float(row["value"]) for name, row in load_data_table("run_costs.yaml").items()}


class RunSize(NamedTuple):
    """The counts that decide how long one run takes.

    Attributes:
        nodes: The nodes of the swarm.
        tasks: Its tasks and standalone containers.
        services: Its services and standalone containers, by name.
        events: The times that a packet or job uses a resource.
        length_s: The simulated time, with the warm-up.
        has_control_plane: Whether the managers, agents and gossip are simulated.
        started_tasks: The tasks that start during the run.
        has_data_plane: Whether there is any load, for which tables and routes are set up.
        sessions: The connections that clients open in the warm-up, and keep.
        task_pools: The pools that a proxy or a broker keeps for each single task that it serves.
        past_connections: Those that fill the tables before it. Only a finished run knows them.
        failed_requests: The requests that fail. Each one gets its cause.
        timers: The events of SimPy processes. Only a finished run knows them.
        commands: The changes that the data plane is told of. The same holds for them.
    """

    nodes: int
    tasks: int
    services: int
    events: float = 0.0
    length_s: float = 0.0
    has_control_plane: bool = False
    started_tasks: float = 0.0
    has_data_plane: bool = True
    sessions: int = 0
    task_pools: int = 0
    past_connections: int = 0
    failed_requests: int = 0
    timers: int = 0
    commands: int = 0

    @classmethod
    def of_setup(cls, model: Model) -> RunSize:
        """Return the size of a run of a model in which nothing happens."""
        scenario = model.scenario
        sessions = sum(load.sessions or 0 for load in scenario.sessions.values())
        size = cls(len(model.nodes), len(model.tasks), len(scenario.endpoints))
        return size._replace(sessions=sessions, task_pools=_count_task_pools(model))

    def with_steady_load(self, events: float) -> RunSize:
        """Return the size of a run of the same swarm with these events, and without a fault."""
        size = RunSize(self.nodes, self.tasks, self.services, events)
        return size._replace(sessions=self.sessions, task_pools=self.task_pools)

    def count_items(self) -> dict[str, float]:
        """Return the number of each item that has a unit cost `ITEM_s`."""
        counts = dict.fromkeys(WORK_ITEMS, 0.0)
        counts["run"] = 1
        counts["timer"] = self.timers
        counts["command"] = self.commands
        counts["started_task"] = self.started_tasks
        counts["task_notification"] = self.started_tasks * self.nodes
        if self.has_control_plane:
            counts["node_second"] = self.nodes * self.length_s
        if self.has_data_plane:
            counts["node"] = self.nodes
            counts["task"] = self.tasks
            counts["service"] = self.services
            counts["event"] = self.events
            counts["cache_miss_event"] = self.events * self._estimate_cache_miss_rate()
            counts["connected_task"] = self.started_tasks
            counts["session"] = self.sessions
            counts["task_pool"] = self.task_pools
            counts["past_connection"] = self.past_connections
            counts["failed_request"] = self.failed_requests
        return counts

    @property
    def work_s(self) -> float:
        """The work of the run, which includes building its model and judging it."""
        costs = load_unit_costs()
        return sum(count * costs[f"{item}_s"] for item, count in self.count_items().items())

    @property
    def setup_work_s(self) -> float:
        """The part of the work that even the shortest run has."""
        return self.with_steady_load(0).work_s

    @property
    def calculation_work_s(self) -> float:
        """The work of building a variant of the swarm and calculating its demand, without a run."""
        setup = self._replace(sessions=0, task_pools=0)
        return setup.setup_work_s * load_unit_costs()["calculation_per_setup"]

    @property
    def event_work_s(self) -> float:
        """The work of each further event."""
        return self.with_steady_load(1).work_s - self.setup_work_s

    @property
    def traffic_events(self) -> float:
        """The events, and as many more as would take the work of connecting the sessions."""
        return self.events + self.sessions * load_unit_costs()["session_s"] / self.event_work_s

    @property
    def events_per_s(self) -> float:
        """The events in each simulated second."""
        return self.events / self.length_s if self.length_s else 0.0

    def _estimate_cache_miss_rate(self) -> float:
        """Return the share of events that wait for memory. It grows with the log of the size."""
        costs = load_unit_costs()
        cached = costs["max_cached_tasks"]
        uncached = costs["min_uncached_tasks"]
        return min(1.0, math.log(max(1.0, self.tasks / cached)) / math.log(uncached / cached))


@cached_per_swarm
def _count_task_pools(model: Model) -> int:
    scenario = model.scenario
    pairs = [(x.source, name) for x in model.graph.calls if x.spec.discovery for name in x.callees]
    consumers = ((name, spec.consume) for name, spec in scenario.services.items() if spec.consume)
    pairs += ((scenario.queues[queue].at or "", name) for name, queue in consumers)
    return sum(len(model.tasks_of(one)) * len(model.tasks_of(other)) for one, other in pairs)


def measure_run(model: Model, record: RunRecord) -> RunSize:
    """Return the size of a finished run of a model."""
    counts = (each.started_and_failed_by_outage_bucket for each in record.workloads.values())
    return RunSize.of_setup(model)._replace(
        events=record.events,
        failed_requests=sum(int(each[:, 1].sum()) for each in counts),
        past_connections=record.past_connections,
        timers=record.timers,
        commands=record.commands,
        length_s=record.simulated_ps / PS_PER_S,
        has_control_plane=model.scenario.has_task_changes,
        has_data_plane=bool(model.scenario.workloads),
        started_tasks=count_running_starts(record.timeline),
    )


def count_running_starts(timeline: Iterable[Mapping[str, object]]) -> int:
    """Return the tasks that have begun to run in the timeline of a run."""
    return sum(entry["what"] == "running" for entry in timeline)


def measure_open_run(run: SimulationRun) -> RunSize:
    """Return the size of a run so far. This does not disturb it."""
    plane = run.data_plane
    size = RunSize.of_setup(run.model)._replace(
        length_s=run.env.now + run.scenario.warmup_ps / PS_PER_S,
        has_control_plane=run.scenario.has_task_changes,
        started_tasks=run.count_started_tasks(),
        timers=run.env.processed_events,
    )
    if plane is None:
        return size
    return size._replace(
        events=plane.memory.run.handled_resource_event_count, commands=plane.command_count
    )
