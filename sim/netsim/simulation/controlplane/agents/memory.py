"""Memory that processes take, and whom the kernel kills for it: who is beyond the limit of its container, and on a node without any
left who has most (mm/oom_kill.c oom_badness: pages, as dockerd leaves the oom_score_adj of containers at 0). Exit code 137.

Nobody has swap. What processes take for requests is seen in the data plane alone, which runs after the control plane: kills for it
are found in passes, like the decisions of rules (`netsim.simulation.controlplane.managers.autoscale`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_memory
from netsim.network.model.entities import Model
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.dataplane.commands import NEVER_PS
from netsim.simulation.dataplane.engine import DataPlane

if TYPE_CHECKING:
    import simpy

    from netsim.simulation.controlplane.swarm import Swarm

#: How often is looked what requests take.
LOOK_PS = PS_PER_S
#: So many times at the most somebody is killed for what requests take; each costs a run from the beginning.
MAX_KILLS = 12


@dataclass(eq=False, slots=True)
class Process:
    """The process of a container. ``name``: as a data plane has it; ``kill``: ends it for the reason that is given."""

    name: str
    node: int
    spec: ServiceSpec | ContainerSpec
    since_ps: int
    kill: Callable[[str], None]
    until_ps: int = NEVER_PS

    def takes(self, requests: float = 0) -> float:
        """Bytes, with so many requests at the same time."""
        return self.spec.memory.base + requests * self.spec.memory.per_request

    @property
    def limit(self) -> float:
        """Bytes that its container may have."""
        return self.spec.resources.limits.memory or float("inf")


class Killed(NamedTuple):
    """Processes that took too much for their requests at ``at_ps``, by name, each with the reason."""

    at_ps: int
    victims: tuple[tuple[str, str], ...]


def victims(
    model: Model, taken: Iterable[tuple[Process, float]], requests: str = ""
) -> Iterator[tuple[Process, str]]:
    """Who is killed of those that take so many bytes now, and why; those on full nodes largest first."""
    here: dict[int, list[tuple[Process, float]]] = defaultdict(list)
    for process, used in taken:
        if used > process.limit:
            most = format_memory(process.limit)
            yield (
                process,
                f"its process takes {format_memory(used)}{requests}, and its limit is {most}",
            )
        else:
            here[process.node].append((process, used))
    nodes = list(model.nodes.values())
    for number, residents in here.items():
        node, total = nodes[number], sum(used for _, used in residents)
        if node.memory_bytes is None:
            continue
        for process, used in sorted(
            residents, key=lambda one: (-one[1], -one[0].since_ps, one[0].name)
        ):
            if total <= node.memory_bytes:
                break
            yield (
                process,
                (
                    f"the processes on {node.name} take {format_memory(total)}{requests}, it has {format_memory(node.memory_bytes)}, "
                    "and this one had most"
                ),
            )
            total -= used


class Memory:
    """What has run where in a replication (``processes``), and who is killed."""

    def __init__(self, swarm: Swarm) -> None:
        self.swarm = swarm
        self.processes: list[Process] = []
        self._here: dict[int, list[Process]] = defaultdict(list)

    def begins(
        self, name: str, node: int, spec: ServiceSpec | ContainerSpec, kill: Callable[[str], None]
    ) -> Process | None:
        """A process has started. One that was there when the clock started is looked at when the measured time begins, so that
        what becomes of it is seen."""
        if not (spec.memory.base or spec.memory.per_request):
            return None
        process = Process(name, node, spec, self.swarm.env.now, kill)
        self.processes.append(process)
        self._here[node].append(process)
        if self.swarm.env.now > -self.swarm.scenario.warmup_ps:
            self._look(node)
        else:
            self.swarm.env.process(self._first(process))
        return process

    def _first(self, process: Process) -> Generator[simpy.Event, object, None]:
        yield self.swarm.env.timeout(max(0, -self.swarm.env.now))
        self._look(process.node)

    def ends(self, process: Process | None) -> None:
        """It has ended; nothing if it had."""
        if process is not None and process in self._here[process.node]:
            process.until_ps = self.swarm.env.now
            self._here[process.node].remove(process)

    def _look(self, node: int) -> None:
        taken = [(process, process.takes()) for process in self._here[node]]
        for process, why in list(victims(self.swarm.model, taken)):
            self._kill(process, why)

    def _kill(self, process: Process, why: str) -> None:
        self.ends(process)
        process.kill(why)

    def kill(self, killed: Killed) -> None:
        """These processes take too much for their requests."""
        for name, why in killed.victims:
            for process in [p for p in self.processes if p.name == name and p.until_ps == NEVER_PS]:
                self._kill(process, why)


class Filling:
    """Looks at a data plane, which has run up to then, for what requests take in these ``processes``."""

    def __init__(
        self, model: Model, processes: Sequence[Process], killed: Sequence[Killed]
    ) -> None:
        self.model = model
        self.processes = processes
        self.settled_ps = max((one.at_ps for one in killed), default=-1)
        self.full = len(killed) >= MAX_KILLS
        self._busy: dict[str, int] = {}

    def looks(self, duration_ps: int) -> range:
        """When it has to be looked."""
        asked = any(process.spec.memory.per_request for process in self.processes)
        return range(0, duration_ps if asked and not self.full else 0, LOOK_PS)

    def look(self, plane: DataPlane, at_ps: int) -> Killed | None:
        """Who is killed now; None: nobody, or that is known already."""
        taken = []
        for process in self.processes:
            if not process.since_ps <= at_ps < process.until_ps:
                continue
            at_once = 0.0
            if process.spec.memory.per_request:
                # Of those that have ended since the last look: by Little's law, how many there were at a time.
                _, busy = plane.pool(process.name)
                at_once = (busy - self._busy.get(process.name, busy)) / LOOK_PS
                self._busy[process.name] = busy
            taken.append((process, process.takes(at_once)))
        if at_ps <= self.settled_ps:
            return None
        killed = tuple(
            (process.name, why) for process, why in victims(self.model, taken, " with its requests")
        )
        return Killed(at_ps, killed) if killed else None
