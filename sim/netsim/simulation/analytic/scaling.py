"""What the control plane asks of the flow engine: how much has come to a service's workers and how long they
were busy, for rules of autoscaling, and what is used of machines' cores."""

from __future__ import annotations

from collections.abc import Callable
from functools import cached_property

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model, Task
from netsim.scenario.schema.root import Scenario
from netsim.simulation.analytic.maxmin import Floats
from netsim.simulation.analytic.sampling import arrivals
from netsim.simulation.analytic.shares import Course
from netsim.simulation.analytic.simulate import Flow, Period
from netsim.simulation.dataplane.engine import Looks

#: The share of cores from which on they are full.
FULL = 0.95


class Seen:
    """A replication that is computed, as a data plane: `advance` takes no time, and `pool` and `use` tell
    what the periods come to. Requests that come as they do are counted where they are known one by one."""

    stopped = False

    def __init__(self, flow: Flow) -> None:
        self.flow = flow
        self.now_ps = -flow.scenario.warmup_ps
        self.edges = (
            np.array([flow.periods[0].start_ps, *(p.end_ps for p in flow.periods)]) / PS_PER_S
        )
        self._rates: list[Floats] = []
        self._sums: dict[str, tuple[Floats, Floats]] = {}

    @cached_property
    def _arrived(self) -> dict[str, Floats]:
        """When requests come that do so whatever the answers do (s)."""
        return {
            name: np.sort(arrivals(self.flow, name)) / PS_PER_S
            for name in self.flow.stations.probes
            if self.flow.scenario.load[name].rate is not None
        }

    def advance(self, until_ps: int) -> int:
        """Up to a time."""
        self.now_ps = until_ps
        return until_ps

    def pool(self, task: str) -> tuple[int, int]:
        """Of a task's workers: requests that have come to them, and how long these were busy (ps)."""
        name, now = f"{task}/workers", self.now_ps / PS_PER_S
        if name not in self._sums:
            self._sums[name] = self._of(name)
        came, busy = (float(np.interp(now, self.edges, sums)) for sums in self._sums[name])
        return round(came), round(busy * PS_PER_S)

    def use(self) -> Looks:
        """See `netsim.simulation.dataplane.engine.DataPlane.use`; here since the warm-up's begin."""
        if not self._rates:
            self._rates = [self._cores(period) for period in self.flow.periods]
        now, lasted = self.now_ps / PS_PER_S, np.diff(self.edges)
        at = max(0, min(int(np.searchsorted(self.edges, now)), len(self._rates)) - 1)
        lasted[at:] = 0
        lasted[at] = now - self.edges[at]
        used: Floats = np.tensordot(lasted, self._rates, 1) * PS_PER_S
        used[:, 3] = self._rates[at][:, 3]
        return np.asarray(used.round(), np.int64)

    def _cores(self, period: Period) -> Floats:
        """Of each machine, cores that are busy, those of them that threads have which compute and those of
        dockerd (none here), and how many others want one."""
        nodes, stations = self.flow.model.nodes.values(), []
        for machine, cores in {node.machine: node.machine_cores for node in nodes}.items():
            name = f"{machine}/cpu"
            busy, had = (
                shares.get(name, 0.0) for shares in (period.state.busy, period.state.computing)
            )
            threads, waiting = period.stations.computing.get(name, (0, 0.0))[0], busy * cores
            if busy > FULL:
                tasks = period.stations.model.tasks.values()
                waiting = sum(
                    self._at_work(period, task) for task in tasks if task.node.machine == machine
                )
                had = threads / (threads + waiting) if threads else 0.0
                busy = 1 - had
            stations.append(((busy + had) * cores, had * cores, 0.0, waiting))
        return np.array(stations)

    def _at_work(self, period: Period, task: Task) -> float:
        """Workers of a task that have a request, with those of the backlog (Little's law)."""
        name = f"{task.name}/workers"
        visits = sum(
            probe.demands[name].visits * period.offered[workload]
            for workload, probe in period.stations.probes.items()
            if name in probe.demands
        )
        held_s = period.state.hold_s.get(name, 0.0) + sum(period.behind_s) / 2
        return min(task.spec.work.workers, visits * held_s)

    def _of(self, name: str) -> tuple[Floats, Floats]:
        """Of a pool, visits and busy seconds up to each edge."""
        pool = self.flow.stations.known.get(name)
        if pool is None:  # nobody who is simulated asks it
            return np.zeros(len(self.edges)), np.zeros(len(self.edges))
        came, busy = [0.0], [0.0]
        for k, period in enumerate(self.flow.periods):
            visits = sum(
                probe.demands[name].visits * self._offered(workload, k)
                for workload, probe in period.stations.probes.items()
                if name in probe.demands
            )
            came.append(came[-1] + visits)
            held = visits * period.state.hold_s.get(name, 0.0)
            busy.append(busy[-1] + min(held, pool.servers * period.seconds))
        return np.array(came), np.array(busy)

    def _offered(self, workload: str, k: int) -> float:
        """Requests of a workload in a period."""
        at = self._arrived.get(workload)
        if at is None:
            period = self.flow.periods[k]
            return period.offered[workload] * period.seconds
        return float(np.diff(np.searchsorted(at, self.edges[k : k + 2]))[0])


def look(
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    stop: Callable[[], bool] | None,
    course: Course,
) -> Seen | None:
    """A replication with these changes, without what is asked of the data plane; None if it was stopped,
    or if bulk transfers are in it, whose use of cores takes long to find."""
    if any(load.bulk is not None for load in scenario.load.values()):
        return None
    try:
        return Seen(Flow(scenario, model, seed, replication, stop, course, replayed=False))
    except InterruptedError:
        return None
