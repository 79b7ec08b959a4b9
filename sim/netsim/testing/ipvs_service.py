"""The tables of one network namespace, for callers in Python: services, destinations, choices."""

# mypy: disable-error-code="no-untyped-call,untyped-decorator"
from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.core.jit.compiled import entry_point, get_data_pointer
from netsim.network.linux.ipvs import dispatch, service
from netsim.network.linux.ipvs.layout import (
    STARTED,
    Destination,
    FirstPacket,
    dest_at,
    packet_at,
    service_at,
)
from netsim.network.linux.ipvs.layout import VirtualService as Row
from netsim.network.linux.ipvs.plugin_abi import count_scheduler_cells, init_virtual_service

_START, _ADD, _CHANGE, _REMOVE, _BIND, _TURN, _UNBIND, _SCHEDULE = range(8)
#: Where rows stand: what is known of a packet, the service, its scheduler's numbers and its destinations.
PACKET, SERVICE, DATA = 0, FirstPacket.WIDTH, FirstPacket.WIDTH + Row.WIDTH


@entry_point
def _call(memory: Any, what: Any, dest_id: Any, a: Any, b: Any, c: Any) -> Any:
    tables = get_data_pointer(memory)
    if what == _SCHEDULE:
        return dispatch.schedule(tables, SERVICE, PACKET)
    if what == _START:
        dispatch.notify_scheduler(tables, SERVICE, -1, STARTED)
    elif what == _ADD:
        service.add_destination(tables, SERVICE, dest_id, a, b, c)
    elif what == _CHANGE:
        service.update_destination(tables, SERVICE, dest_id, a, b, c)
    elif what == _REMOVE:
        service.remove_destination(tables, SERVICE, dest_id)
    elif what == _BIND:
        service.bind_connection(dest_at(tables, dest_id), a)
    elif what == _TURN:
        service.set_connection_active(dest_at(tables, dest_id), a)
    elif what == _UNBIND:
        service.unbind_connection(dest_at(tables, dest_id), a)
    return -1


class Service:
    """One virtual service. Destinations are known by numbers of the caller's.

    ``most``: how many different destinations it will ever have. ``flags``: `layout.FALLBACK` | `layout.BY_PORT`.
    Addresses are 32-bit integers in host order.
    """

    def __init__(self, scheduler: str, most: int, flags: int = 0) -> None:
        own = count_scheduler_cells(scheduler, most)
        self.memory: npt.NDArray[np.int64] = np.zeros(
            DATA + own + most * Destination.WIDTH, np.int64
        )
        self._free = DATA + own
        self._ids: dict[int, int] = {}
        init_virtual_service(self.memory, SERVICE, scheduler, flags, DATA, own)
        self._do(_START)

    def copy(self) -> Service:
        """The same tables once more."""
        twin = object.__new__(Service)
        twin.__dict__ = {**self.__dict__, "memory": self.memory.copy(), "_ids": dict(self._ids)}
        return twin

    def _do(self, what: int, dest_id: int = -1, a: int = 0, b: int = 0, c: int = 0) -> int:
        return int(_call(self.memory, what, dest_id, a, b, c))

    def add(
        self, number: int, weight: int, address: int, port: int = 0, upper: int = 0, lower: int = 0
    ) -> None:
        """A destination; one that was removed keeps its counters."""
        if number not in self._ids:
            self._ids[number] = self._free
            self._free += Destination.WIDTH
        dest = dest_at(self.memory, self._ids[number])
        dest.number, dest.addr, dest.port = number, address, port
        self._do(_ADD, self._ids[number], weight, upper, lower)

    def knows(self, number: int) -> bool:
        """Whether it was ever added."""
        return number in self._ids

    def change(self, number: int, weight: int, upper: int = 0, lower: int = 0) -> None:
        """Another weight or other thresholds."""
        self._do(_CHANGE, self._ids[number], weight, upper, lower)

    def remove(self, number: int) -> None:
        """It goes; its counters stay, should it come back."""
        self._do(_REMOVE, self._ids[number])

    def choose(
        self,
        source: int,
        source_port: int,
        target: int,
        now_ps: int = 0,
        random: tuple[int, int] = (0, 0),
    ) -> int | None:
        """Who gets a new connection; None if nobody. ``random``: two numbers of 32 bits, for ``twos``."""
        packet = packet_at(self.memory, PACKET)
        packet.source, packet.source_port, packet.target, packet.now_ps = (
            source,
            source_port,
            target,
            now_ps,
        )
        packet.random, packet.random_2 = random
        dest_id = self._do(_SCHEDULE)
        return None if dest_id < 0 else int(dest_at(self.memory, dest_id).number)

    def bind(self, number: int, active: bool = True) -> None:
        """A connection begins; TCP counts as active from its SYN on (tcp_state_active_table, since Linux 4.8)."""
        self._do(_BIND, self._ids[number], int(active))

    def turn(self, number: int, active: bool) -> None:
        """A connection becomes active or inactive."""
        self._do(_TURN, self._ids[number], int(active))

    def unbind(self, number: int, active: bool) -> None:
        """A connection's entry is over."""
        self._do(_UNBIND, self._ids[number], int(active))

    def counters(self) -> dict[int, tuple[int, int, int]]:
        """Weight, active and inactive connections of each destination in the list, the newest first."""
        counts, dest_id = {}, service_at(self.memory, SERVICE).destinations.head
        while dest_id >= 0:
            dest = dest_at(self.memory, dest_id)
            counts[dest.number] = dest.weight, dest.activeconns, dest.inactconns
            dest_id = dest.next
        return counts
