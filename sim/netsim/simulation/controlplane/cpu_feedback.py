"""What the data's load takes of the machines' cores, and what it leaves of them for what the control plane
has there: containers that start and stop (`netsim.simulation.controlplane.agents.dockerd_cpu`), and jobs that compute
(`netsim.simulation.controlplane.agents.cpu_bound_tasks`).

A data plane is looked at once a second. What requests and receive work take of a machine says how much is
left for the short work of starting and stopping. What threads that compute have had there, of what they
wanted, says how fast jobs go on: each keeps to a core, so together they have less than what is free.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from netsim.core.arrays import Floats
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import swarm_table
from netsim.simulation.dataplane.engine import DataPlane, Looks

if TYPE_CHECKING:
    from netsim.simulation.controlplane.agents.cpu_bound_tasks import Computing
    from netsim.simulation.controlplane.agents.dockerd_cpu import Cores


STEP_PS = PS_PER_S
#: Where less than this share of the cores is free, requests wait for them and would take all: threads share them by their number.
NARROW = 0.05
#: So many seconds tell how fast computing threads go on where they last longer than was known.
LATEST = 10
#: How often what was seen is taken up at the most, besides once for each decision of a rule: the second time it tells the ends of jobs
#: within a few percent.
MAX_USES = 3
#: The least share that anybody gets, so that all work has an end.
MIN_SHARE = 1e-3


class Use(NamedTuple):
    """By time between two of ``edges_ps`` and by machine: ``free``: the share of its cores that the load
    left; ``waiting``: how many of the load's threads wanted one; ``got``: of the cores that computing threads
    wanted, the share that they had (nan: never any; see `_shares`)."""

    edges_ps: list[int]
    free: Floats
    waiting: Floats
    got: Floats


class Left:
    """What the load leaves of one machine's ``cores``."""

    def __init__(self, use: Use, machine: int, cores: float) -> None:
        self.edges_ps, self.cores = use.edges_ps, cores
        self._free: list[float] = use.free[:, machine].tolist()
        self._waiting: list[float] = use.waiting[:, machine].tolist()
        self._got: list[float] = use.got[:, machine].tolist()

    def _at(self, now_ps: int) -> int:
        return min(max(0, bisect_right(self.edges_ps, now_ps) - 1), len(self._free) - 1)

    def spared(self, now_ps: int, wanted: float) -> float:
        """The share of as many cores as are ``wanted`` that is left: what is free, at least the fair
        share."""
        at = self._at(now_ps)
        free = self._free[at]
        if free < NARROW:
            free = max(MIN_SHARE, free, wanted / (wanted + self._waiting[at]))
        return min(1.0, free * self.cores / wanted)

    def got(self, now_ps: int, wanted: float) -> float:
        """The share that computing threads get of as many cores as they want."""
        share = self._got[self._at(now_ps)]
        return self.spared(now_ps, wanted) if np.isnan(share) else max(MIN_SHARE, share)

    def lasts(self, now_ps: int) -> float:
        """How long that is so (ps)."""
        at = bisect_right(self.edges_ps, now_ps)
        return float(self.edges_ps[at] - now_ps) if at < len(self.edges_ps) else float("inf")


class Observer:
    """Looks at the cores of a data plane while it runs."""

    def __init__(self, model: Model, start_ps: int) -> None:
        machines = {node.machine: node.machine_cores for node in model.nodes.values()}
        self.cores = np.array(list(machines.values()))
        self.edges_ps = [start_ps]
        self.looks: list[Looks] = [np.zeros((len(machines), 4), np.int64)]

    def advance(
        self,
        plane: DataPlane,
        until_ps: int,
        go: Callable[[DataPlane, int], object] = DataPlane.advance,
    ) -> None:
        """Let a data plane run up to then (by ``go``), with a look in each second and at the end."""
        while not plane.stopped and plane.now_ps < until_ps:
            go(plane, min((plane.now_ps // STEP_PS + 1) * STEP_PS, until_ps))
            self.edges_ps.append(plane.now_ps)
            self.looks.append(plane.use())

    def delays(self, machines: Sequence[tuple[Cores, Computing]]) -> bool:
        """Whether containers would start or stop, or jobs end, at other times than these ``machines`` had it,
        by more than is heeded."""
        if not machines:
            return False
        use, table = self.use(machines), swarm_table()
        had = self._had()
        for place, (cores, jobs) in enumerate(machines):
            for took, late in cores.late(Left(use, place, jobs.whole)):
                if abs(late) > max(table.heeded_start_ps, table.heeded_start * took):
                    return True
            for took, late in jobs.late(self.edges_ps, had[place]):
                if abs(late) > max(table.heeded_run_ps, table.heeded_run * took):
                    return True
        return False

    def _had(self) -> Floats:
        """What threads that compute had of each machine (rows) up to each edge (core ps)."""
        return np.array([look[:, 1] for look in self.looks], np.float64).T

    def use(self, machines: Sequence[tuple[Cores, Computing]]) -> Use:
        """What has been seen, with what computing threads wanted of these ``machines``."""
        looks, edges = np.array(self.looks), np.array(self.edges_ps)
        lasted = np.diff(edges)[:, None].astype(np.float64)
        taken = np.diff(looks[..., 0] - looks[..., 1] - looks[..., 2], axis=0) / (
            lasted * self.cores
        )
        first = min(int(np.searchsorted(edges, 0)), len(taken) - 1)
        taken[:first] = taken[first]  # stations count from 0 on
        got, had = np.full(taken.shape, np.nan), self._had()
        for place, (_, jobs) in enumerate(machines):
            computes = any(cores for _, cores, _ in jobs.wants)  # on most machines nobody does
            if computes and (asked := np.diff(jobs.wanted(self.edges_ps))).any():
                got[:, place] = _shares(asked, np.diff(had[place]))
        return Use(self.edges_ps, 1 - np.clip(taken, 0, 1), looks[1:, :, 3].astype(np.float64), got)


def _shares(asked: Floats, had: Floats) -> Floats:
    """What was had of what was asked in each step; where nothing was, as in the `LATEST` steps before in
    which something was, or the first ones."""
    there = np.flatnonzero(asked > 0)
    shares = np.empty(len(asked))
    for k, behind in enumerate(
        np.searchsorted(there, np.arange(len(asked)), side="right").tolist()
    ):
        like = [k] if asked[k] > 0 else there[max(0, behind - LATEST) : max(behind, LATEST)]
        shares[k] = min(1.0, had[like].sum() / asked[like].sum())
    return shares
