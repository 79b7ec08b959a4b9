"""The data plane of one run: it advances to a time, takes up changes when they are due, and closes its books.

Its memory and event loop are in `netsim.simulation.dataplane.memory`; the control plane knows this class alone.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from heapq import heappop, heappush

import numpy as np
import numpy.typing as npt

from netsim.core.jit.interpreted import Interpreter
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario

# Importing these three modules registers their command handlers.
from netsim.simulation.dataplane import address_holders, apply_commands, endpoints  # noqa: F401
from netsim.simulation.dataplane.collect import run_record
from netsim.simulation.dataplane.command_registry import HANDLERS
from netsim.simulation.dataplane.commands import NEVER_PS, ROWS, Change
from netsim.simulation.dataplane.handlers import meters
from netsim.simulation.dataplane.link_state import Wiring
from netsim.simulation.dataplane.memory import Memory
from netsim.simulation.dataplane.setup.world import World

DRAIN_PS = 30 * PS_PER_S  # how long requests that started in the measured period may still take
DRAIN_STEP_PS = PS_PER_S // 10

#: Told the clock (ps) now and then; True stops the run.
Progress = Callable[[int], bool]
#: Rows of links: wait (ps), whether there is no room, bytes sent.
Looks = npt.NDArray[np.int64]


class DataPlane:
    """One replication's requests, packets and queues.

    It begins at the warm-up's start with the first requests queued. ``progress(now_ps)`` is called now and then
    and stops the run by returning True; then ``stopped`` is set and `advance` returns early.
    """

    def __init__(
        self, world: World, progress: Progress | None = None, plain: Interpreter | None = None
    ) -> None:
        """``plain``: see `Memory`."""
        self.world = world
        self.wiring = Wiring(world)
        self.progress: Progress = progress or (lambda now_ps: False)
        self.stopped = False
        self.daemon_works = 0  # how many works of dockerd there have been
        self._later: list[tuple[int, int, Change]] = []
        self._asked = 0
        self.memory = Memory(world, plain=plain)
        if world.scenario.outside.has_packet_faults:
            apply_commands.rewire(self)
        self.memory.start()

    def advance(self, until_ps: int) -> int:
        """Do all data events before ``until_ps`` and the changes that are due; return the time reached."""
        # Who looks at it often lets it do little at a time, and wants to know and to stop it, too.
        self.stopped = self.stopped or self.progress(self.now_ps)
        while not self.stopped:
            due = min(until_ps, self._later[0][0]) if self._later else until_ps
            if due > self.now_ps and not self.memory.advance(due, self.progress):
                self.stopped = True
                break
            while self._later and self._later[0][0] <= self.now_ps:
                change = heappop(self._later)[2]
                HANDLERS[change.what](self, change)
            if self.now_ps >= until_ps:
                break
        return self.now_ps

    def apply(self, changes: Sequence[Change]) -> None:
        """Take up changes: rows of nodes now, whatever their times; the others at ``at_ps``, or now if that is past.

        Changes of one time are taken up in the order in which they were asked for. Raises
        ``KeyError`` for a subject that does not exist.
        """
        for change in changes:
            take_up = HANDLERS[change.what]
            if change.what in ROWS or change.at_ps <= self.now_ps:
                take_up(self, change)
            else:
                self.remember(change)

    def remember(self, change: Change) -> None:
        """Take up a change at ``at_ps``."""
        self._asked += 1
        heappush(self._later, (change.at_ps, self._asked, change))

    def told_now(self, change: Change) -> set[str]:
        """The nodes that have heard of a change of rows by now; for the others it is taken up again when they do."""
        nodes = self.world.model.nodes
        times = np.full(len(nodes), change.at_ps) if change.times_ps is None else change.times_ps
        for at in np.unique(times[(times > self.now_ps) & (times < NEVER_PS)]).tolist():
            self.remember(replace(change, at_ps=at, times_ps=np.where(times == at, at, NEVER_PS)))
        return {name for name, node in nodes.items() if times[node.index] <= self.now_ps}

    @property
    def now_ps(self) -> int:
        """Picoseconds on the scenario's clock."""
        return int(self.memory.run.now)

    def links(self, stations: Sequence[str]) -> npt.NDArray[np.int64]:
        """Where these links stand, for `look`."""
        index = self.memory.builder.link_index
        return np.array([index[name] for name in stations], np.int64)

    def look(self, links: npt.NDArray[np.int64], wire_bytes: int) -> Looks:
        """What a packet of so many bytes would meet now at each of these links."""
        looks = np.zeros((len(self.memory.builder.link_index), 3), np.int64)
        self.memory.call(meters.look_at_links, wire_bytes, looks)
        return looks[links]

    def use(self) -> Looks:
        """What each machine's cores have done, and for how many requests' threads."""
        machines = [len(cores) for cores in self.world.stations.cores.values()]
        looks = np.zeros((sum(machines), 4), np.int64)
        self.memory.call(meters.look_at_cores, looks)
        return np.add.reduceat(looks, np.cumsum([0, *machines[:-1]]))

    def open_requests(self) -> int:
        """Measured requests that have not ended."""
        return int(self.memory.run.open_requests)

    def pool(self, task: str) -> tuple[int, int]:
        """Requests that have come to a task's workers, and how long these were busy (ps)."""
        row = self.memory.run.stations[self.world.servers[task].station.row]
        return row.arrived, row.busy

    def record(self, complete: bool) -> RunRecord:
        """Close the books at the present time."""
        return run_record(self.memory, complete)


def run_out(plane: DataPlane) -> RunRecord:
    """Run to the end of the measured period, then until its requests have ended, at most 30 s more.

    Stations count the measured period alone; what drains after it only completes the requests.
    """
    plane.advance(plane.world.scenario.duration)
    return drain(plane)


def drain(plane: DataPlane) -> RunRecord:
    """What comes after the measured period, and the books."""
    end = last = plane.world.scenario.duration
    while not plane.stopped and end < last + DRAIN_PS and plane.open_requests():
        end += DRAIN_STEP_PS
        plane.advance(end)
    return plane.record(not plane.stopped)


def watch(on_progress: Callable[[int], None] | None, stop: Callable[[], bool] | None) -> Progress:
    """One function of the two that `simulate` is given."""

    def progress(now_ps: int) -> bool:
        if on_progress is not None:
            on_progress(now_ps)
        return stop is not None and stop()

    return progress


def plain_plane(world: World, progress: Progress | None = None) -> DataPlane:
    """The same functions run as plain Python (`netsim.core.jit.interpreted`): to step through, event by event."""
    return DataPlane(world, progress, Interpreter())


def simulate(
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
    keep_requests: bool = False,
    kind: Callable[[World, Progress | None], DataPlane] = DataPlane,
) -> RunRecord:
    """Simulate from the warm-up's start until the measured period is over and its requests have ended.

    ``on_progress(now_ps)`` is called now and then; ``stop()`` ends the run early by returning True
    (the record then has ``complete`` False). ``keep_requests``: the record has every single request, too.
    ``kind``: `DataPlane`, or `plain_plane`.
    """
    world = World(scenario, model, seed, replication, keep_requests)
    return run_out(kind(world, watch(on_progress, stop)))
