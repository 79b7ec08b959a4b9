"""Lowers a workload's rate during an event, while none of its requests can be affected.

Most of a recovery or update is spent waiting for timers, and most workloads never reach the tasks
that change. The result is an ordinary load profile, so a plain run repeats it. The thresholds
after the event are never judged under it.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Literal

from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.call_graph import iter_endpoint_calls
from netsim.scenario.fan_out import RequestFanOut
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import list_targets
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.dead_connections import count_dead_connections
from netsim.simulation.run import SimulationRun

#: A lowered workload keeps this fraction of its rate, and at least this rate, to notice failures.
TRICKLE_FRACTION, MIN_TRICKLE_RPS = 0.02, 10
#: Dead connections do not matter if they could add only this share to the failed requests.
NEGLIGIBLE_DEAD_CONNECTION_SHARE = 0.01
#: Requests are piling up if this many times the usual number are open, beyond a few by chance.
BACKLOG_FACTOR, MIN_BACKLOG_REQUESTS = 2, 20

#: A swarm that may be busy has its full load for this long, to show a backlog.
BUSY_OBSERVATION_S = 5

#: "busy" also keeps the full load just after the event, and again once the swarm has recovered.
#: "outage" keeps it only while requests fail, as the figures of a lasting outage are lower bounds.
Gating = Literal["none", "idle", "busy", "outage"]

_LISTINGS = CommandKind.BACKEND_ADD, CommandKind.DNS_RECORD_ADD
_REMOVALS = (
    CommandKind.BACKEND_WEIGHT,
    CommandKind.DNS_RECORD_REMOVE,
    CommandKind.TASK_STOPPING,
    CommandKind.TASK_EXITED,
)


def list_tasks_with_dead_connections(run: SimulationRun, failed_requests: int) -> list[str]:
    """Return the tasks to which idle connections will fail a request, unless these are very few."""
    assert run.data_plane is not None
    counts = count_dead_connections(run.data_plane.memory)
    return [*counts] * (sum(counts.values()) > NEGLIGIBLE_DEAD_CONNECTION_SHARE * failed_requests)


class WorkloadReach:
    """The services and nodes that the requests of each workload can reach.

    Attributes:
        gated: The workloads whose rate may be lowered at all.
        unpredictable: Those that can be harmed long after a task has changed, or without a failed
            request. They keep their rate from the first change that they reach.
    """

    def __init__(self, scenario: Scenario) -> None:
        """Follow the calls of the workloads of a scenario with a constant load."""
        self._reached = {
            name: {load.from_.partition(".")[0], load.to.host, load.to.node or ""}.union(
                *(
                    RequestFanOut(scenario, target, load.from_, load.route).order
                    for target in list_targets(load.to)
                )
            )
            for name, load in scenario.load.items()
            if load.rate and load.rate.peak_per_s > MIN_TRICKLE_RPS and not load.datagram
        }
        stateful = {
            *(name for name, spec in scenario.services.items() if spec.consume),
            *(queue.at for queue in scenario.queues.values()),
            *(name for each in scenario.replica_sets.values() for name in each.members),
        }
        self.gated = sorted(self._reached.keys() - self.list_reaching(stateful))
        slow = {
            caller
            for _, caller, call in iter_endpoint_calls(scenario)
            if _notices_late(call) or call.discovery or call.active_check or not call.wait
        }
        slow |= {k for k, v in scenario.services.items() if any(x.mode == "host" for x in v.ports)}
        self.unpredictable = {*self.list_reaching(slow)}
        self.unpredictable |= {k for k, load in scenario.load.items() if _notices_late(load)}

    def list_reaching(self, names: Collection[str]) -> list[str]:
        """Return the workloads that use any of these services and nodes."""
        return [name for name, reached in self._reached.items() if not reached.isdisjoint(names)]


def _notices_late(client: ClientSpec) -> bool:
    keeps_target = client.dns.keeps_answer or client.connection.is_channel
    return bool(keeps_target or not client.timeout)


@dataclass
class LoadGate:
    """Sets the rates of one run. Call it once per simulated second.

    A workload has its full rate from the command that begins to remove a task that it reaches, or
    lists one that is not ready. It keeps it until that is over, and until no request has failed
    for two seconds. After the event, or a failure at the low rate, it also waits for one timeout,
    because a request that hangs fails only then.

    Attributes:
        reach: The workloads.
        subjects: The nodes that crash and the services on them, or the service that is updated.
        at_s: The time of the event.
        slowest_s: The longest that a request usually takes.
        mode: See `Gating`.
    """

    reach: WorkloadReach
    subjects: Collection[str]
    at_s: float
    slowest_s: float
    mode: Gating

    def __post_init__(self) -> None:
        """Start with all workloads at their full rate."""
        self._until_s, self._failed = dict[str, float](), dict.fromkeys(self.reach.gated, 0)
        self._touched, self._unready = set[str](), dict[str, bool]()
        self._service_by_task, self._usual_open = dict[str, str](), -1

    def __call__(self, run: SimulationRun) -> None:
        """Raise the rate of the workloads that fail, and lower it for those that are safe."""
        plane, now_s = run.data_plane, run.env.now
        assert plane is not None
        if self._usual_open < 0:
            self._usual_open = plane.count_open_requests()
            self._start(run)
        counts = plane.count_finished_requests()[:, 1].tolist()
        failed = dict(zip(plane.topology.request_stats.names, counts, strict=True))
        for name in (x for x in self.reach.gated if failed[x] > self._failed[x]):
            self._open(run, [name], now_s + 1, name not in self._until_s)
        self._failed = failed
        is_over = now_s > self.at_s and not run.swarm.failovers.has_unrecovered_failovers()
        if self.mode == "busy" and is_over:
            self.mode = "idle"
            self._open(run, self.reach.gated, now_s + BUSY_OBSERVATION_S, 0)
        due = [name for name, until_s in self._until_s.items() if until_s <= now_s]
        is_watched = self.mode != "outage" and self._touched.intersection(due)
        unsafe = self._list_unsafe(run, sum(counts)) if is_watched else ()
        for name in (each for each in due if each not in unsafe):
            rate = run.scenario.load[name].rate
            assert rate is not None
            run.scale_rate(name, max(TRICKLE_FRACTION, MIN_TRICKLE_RPS / rate.peak_per_s))
            del self._until_s[name]

    def _list_unsafe(self, run: SimulationRun, failed_requests: int) -> Collection[str]:
        """Return the workloads that a backlog, a changing task or a dead connection may affect."""
        assert run.data_plane is not None
        most_open = BACKLOG_FACTOR * self._usual_open + MIN_BACKLOG_REQUESTS
        if (
            run.data_plane.count_open_requests() > most_open
            or run.swarm.agents.has_stopping_tasks()
        ):
            return self._touched
        tasks = [task for task, is_listed in self._unready.items() if is_listed]
        tasks += list_tasks_with_dead_connections(run, failed_requests)
        return self.reach.list_reaching({self._service_by_task.get(task, task) for task in tasks})

    def _start(self, run: SimulationRun) -> None:
        self._service_by_task = {name: task.endpoint for name, task in run.model.tasks.items()}
        self._until_s = dict.fromkeys(self.reach.gated, self.at_s)
        is_entry = not set(self.subjects).isdisjoint(run.model.entry_nodes())
        hit = self.reach.list_reaching([*self.subjects, *["outside"] * is_entry])
        self._open(run, hit, self.at_s, 1)
        self._open(run, self.reach.gated * (self.mode == "busy"), self.at_s + BUSY_OBSERVATION_S, 0)
        if self.mode == "outage":
            return
        starts = CommandKind.TASK_CREATED, CommandKind.TASK_LISTENING
        run.swarm.channel.subscribe(partial(self._on_command, run), *starts, *_LISTINGS, *_REMOVALS)

    def _on_command(self, run: SimulationRun, command: DataPlaneCommand) -> None:
        kind, task = command.kind, command.subject
        if command.task:
            self._service_by_task[task], self._unready[task] = command.task.service, False
        elif kind in (CommandKind.TASK_LISTENING, CommandKind.TASK_EXITED):
            self._unready.pop(task, None)
        elif kind in _LISTINGS and task in self._unready:
            self._unready[task] = True
        names = self.reach.list_reaching([self._service_by_task.get(task, task)])
        if kind not in _REMOVALS and not self._unready.get(task):
            names = [each for each in names if each in self.reach.unpredictable]
        self._open(run, names, run.env.now, 0)

    def _open(self, run: SimulationRun, names: Iterable[str], at_s: float, timeouts: int) -> None:
        """Give workloads their full rate until a second and this many timeouts after a time."""
        # Docker announces a stop this long before it, and longer requests have begun by then.
        is_slow = self.slowest_s * PS_PER_S > load_swarm_constants().binding_drain_ps
        for name in (each for each in names if each in self.reach.gated):
            if name not in self._until_s:
                run.scale_rate(name, 1.0)
            timeout_ps = run.scenario.load[name].timeout or 0
            wait_s = timeouts * timeout_ps / PS_PER_S
            is_for_good = is_slow or (
                name in self.reach.unpredictable and not (timeout_ps and self.mode == "outage")
            )
            until_s = float("inf") if is_for_good else at_s + wait_s + 1
            self._until_s[name] = max(until_s, self._until_s.get(name, 0.0))
            self._touched.add(name)
