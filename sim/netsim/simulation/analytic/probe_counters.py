"""What a probe watches on the idle data plane, run as plain Python: squares of busy times, and when a request itself meets each station."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import cache
from heapq import heappop, heappush
from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.core.jit.interpreted import Plain
from netsim.core.time_units import PS_PER_S
from netsim.network.path.stage import Context, backlog_of
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.events import queue as events
from netsim.simulation.dataplane.handlers import cpu as cores
from netsim.simulation.dataplane.handlers import nic_tx as links
from netsim.simulation.dataplane.handlers import primitives as memory
from netsim.simulation.dataplane.handlers import skb as plane
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.setup.stations import Stations

QUANTILES = 64
#: What threads do for no request, and for bulk transfers.
UNWATCHED = (Op.DID_COMPUTE, Op.DID_DAEMON_WORK, Op.DID_PAY, Op.DID_READ_SKB)

#: A row of `netsim.simulation.dataplane.tables`, and a function that is compiled elsewhere.
Row = Any
Function = Callable[..., Any]


def place_of(stations: Stations, node: str) -> str:
    """Whose cores a node runs on: its own, or a hypervisor's."""
    return stations.cpus[node].cores[0].node


def ring_cores(stations: Stations) -> dict[str, str]:
    """By receive queue, or backlog of a core, the core that takes from it."""
    return {
        ring.station.name: stations.cpus[node].cores[ring.core].name
        for node, rings in stations.rings.items()
        for ring in rings
    }


class Watch:
    """What one run after the other is watched with, each from when on `look` is called.

    ``squares``, ``short``: by station, sums of the squares of busy times (s^2), and of those of their time slices. ``times``: when requests
    themselves meet each station (ps), that is when a unit or thread work whose time counts as theirs begins. ``on``: by cores, how often a
    request's thread had more to do as its work ended, and so went on.
    """

    def __init__(self) -> None:
        self._waiting: list[tuple[int, int, int]] = []
        self._plain = Plain(
            {
                memory.busy: self._busy,
                memory.waited: self._waited,
                plane.new_skb: self._unit,
                cores.goes_on: self._thread,
                events.place: self._place,
                events.first: self._first,
                events.take: self._take,
                events.tune: _untuned,
            }
        )

    def look(self, plane: DataPlane) -> None:
        """Watch what happens there from now on."""
        memory, builder, stations = plane.memory, plane.memory.builder, plane.world.stations
        self.names = list(stations.all)
        self.duration_ps = plane.world.scenario.duration
        self.squares, self.short = [0.0] * len(self.names), [0.0] * len(self.names)
        self.quantum_s = [1e6] * len(self.names)
        for cpu in stations.cpus.values():
            for core in cpu.cores:
                self.quantum_s[core.row] = cpu.quantum_ps / PS_PER_S
        self.pools = {server.station.row for server in plane.world.servers.values()}
        self.places = [f"{place_of(stations, node)}/cpu" for node in builder.node_index]
        self.times: dict[str, list[int]] = {}
        self.on: dict[str, int] = {}
        rows = memory.table("events", tables.Event)
        waits = np.flatnonzero(rows["where"] != tables.NOWHERE).tolist()
        self._waiting[:] = sorted((int(rows["time"][e]), int(rows["order"][e]), e) for e in waits)
        memory.plain = self._plain

    def _busy(self, busy: Function) -> Function:
        def watched(run: Row, s: int, start: int, end: int) -> None:
            busy(run, s, start, end)
            if 0 <= start < self.duration_ps:
                seconds, slice_s = (end - start) / PS_PER_S, self.quantum_s[s]
                self.squares[s] += seconds * seconds
                whole, rest = divmod(seconds, slice_s)
                self.short[s] += whole * slice_s**2 + rest**2

        return watched

    def _waited(self, waited: Function) -> Function:
        def watched(run: Row, s: int, arrived: int, wait: int) -> None:
            waited(run, s, arrived, wait)
            if s in self.pools:
                self._meet(self.names[s], arrived)

        return watched

    def _unit(self, new_unit: Function) -> Function:
        def watched(run: Row, route: int, *rest: int) -> Any:
            u = new_unit(run, route, *rest)
            if rest[-1]:
                for station in self._stations(run, u, route):
                    self._meet(self.names[station], run.now)
            return u

        return watched

    def _stations(self, run: Row, u: int, number: int) -> Iterator[int]:
        """The transmitters and receive queues on a unit's way."""
        plain = self._plain
        flow, route = run.skbs[u].flow, run.routes[number]
        for step in range(route.visits):
            visit = plain(plane.visit_row)(run, route, step)
            if visit.context == Context.LINK:
                yield run.links[plain(links.link_of)(run, u, visit)].station
            elif visit.context == Context.SOFTIRQ:
                node = run.nodes[visit.where]
                ring = (
                    node.queues + backlog_of(flow, node.cores)
                    if visit.steered
                    else flow % node.queues
                )
                yield run.rings[node.first_ring + ring].station

    def _thread(self, goes_on: Function) -> Function:
        def watched(run: Row, th: int) -> Any:
            goes, thread = goes_on(run, th), run.threads[th]
            where = self.places[thread.node]
            if thread.kind in UNWATCHED:
                pass
            elif not goes:
                self._meet(where, run.now)
            elif 0 <= run.now < self.duration_ps:
                self.on[where] = self.on.get(where, 0) + 1
            return goes

        return watched

    def _meet(self, station: str, now_ps: int) -> None:
        if 0 <= now_ps < self.duration_ps:
            self.times.setdefault(station, []).append(now_ps)

    # Events wait in a heap of Python's: how compiled code finds the next one quickly takes plain Python long.

    def _place(self, place: Function) -> Function:
        waiting = self._waiting

        def plain(run: Row, e: int, event: Row) -> None:
            heappush(waiting, (event.time, event.order, e))

        return plain

    def _first(self, first: Function) -> Function:
        waiting = self._waiting
        return lambda run: waiting[0][2] if waiting else -1

    def _take(self, take: Function) -> Function:
        def plain(run: Row, e: int) -> Row:
            heappop(self._waiting)
            event, free = run.events[e], run.events
            event.next, free.free = free.free, e
            free.left += 1
            return event

        return plain


def _untuned(tune: Function) -> Function:
    def nothing(run: Row) -> None:
        run.until_tuning = tables.NEVER

    return nothing


@cache
def watched() -> Watch:
    """The one of this process: it takes a while to make."""
    return Watch()


def by_request(
    times: dict[str, list[int]],
    names: Iterable[str],
    start_ps: npt.NDArray[np.int64],
    done: list[int],
) -> dict[str, npt.NDArray[np.int64]]:
    """How often each request passes each of these stations: one comes after the other, so what is met before the next one starts is its own."""
    counts = {}
    for name in sorted(times.keys() & set(names)):
        whose = np.searchsorted(start_ps, times[name], side="right") - 1
        counts[name] = np.bincount(whose[whose >= 0], minlength=len(start_ps))[done]
    return counts


def in_order(times: dict[str, list[int]], start_ps: npt.NDArray[np.int64]) -> list[str]:
    """Stations in the order in which a request meets them."""
    after = {}
    for name, when in times.items():
        at = np.array(when, np.int64)
        whose = np.maximum(np.searchsorted(start_ps, at, side="right") - 1, 0)
        after[name] = float((at - start_ps[whose]).mean())
    return sorted(after, key=lambda name: (after[name], name))


def again_s(
    times: dict[str, list[int]], start_ps: npt.NDArray[np.int64]
) -> dict[str, npt.NDArray[np.float64]]:
    """By cores, how long before a visit of a request (s) its last one there began, inf for its first, at `QUANTILES` quantiles; of all
    cores together under ""."""
    gaps_s: dict[str, npt.NDArray[np.float64]] = {}
    for name in sorted(name for name in times if name.endswith("/cpu")):
        at = np.array(times[name], np.float64) / PS_PER_S
        whose = np.searchsorted(start_ps, times[name], side="right")
        gaps_s[name] = np.where(
            np.diff(whose, prepend=-1) == 0, np.diff(at, prepend=-np.inf), np.inf
        )
    if gaps_s:
        gaps_s[""] = np.concatenate(list(gaps_s.values()))
    return {name: _quantiles(values) for name, values in gaps_s.items()}


def _quantiles(values: npt.NDArray[np.float64]) -> npt.NDArray[np.float64]:
    ordered = np.sort(values)
    return ordered[((np.arange(QUANTILES) + 0.5) / QUANTILES * len(ordered)).astype(np.int64)]
