"""A Python interface to one IPVS virtual service and its compiled scheduler."""

from __future__ import annotations

import copy
from collections.abc import Callable
from functools import cache
from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import init_row
from netsim.network.linux.ipvs import dispatch, service
from netsim.network.linux.ipvs.layout import (
    EVENT_SERVICE_STARTED,
    Destination,
    FirstPacket,
    dest_at,
    first_packet_at,
    virtual_service_at,
)
from netsim.network.linux.ipvs.layout import VirtualService as Row
from netsim.network.linux.ipvs.plugin_abi import (
    count_scheduler_state_integers,
    init_virtual_service,
)

#: Returns a function that runs its argument as machine code.
compile_once = cache(entry_point)
#: Offsets into the memory: the packet, the service, and the scheduler's state. Backends follow.
PACKET_RECORD_OFFSET = 0
SERVICE_RECORD_OFFSET = FirstPacket.WIDTH
SCHEDULER_DATA_OFFSET = FirstPacket.WIDTH + Row.WIDTH


class SchedulerHarness:
    """One simulated IPVS virtual service, for testing a scheduler from Python.

    The caller identifies each backend by an arbitrary number.
    """

    def __init__(self, scheduler: str, max_backends: int, flags: int = 0) -> None:
        """Create a service without backends.

        Args:
            scheduler: The name of the scheduler, such as "rr".
            max_backends: The number of distinct backends that will ever be added.
            flags: The scheduler flags from `netsim.network.linux.ipvs.layout`.
        """
        state_cells = count_scheduler_state_integers(scheduler, max_backends)
        self.memory: npt.NDArray[np.int64] = np.zeros(
            SCHEDULER_DATA_OFFSET + state_cells + max_backends * Destination.WIDTH, np.int64
        )
        self._next_offset = SCHEDULER_DATA_OFFSET + state_cells
        self._offsets: dict[int, int] = {}
        init_virtual_service(
            self.memory, SERVICE_RECORD_OFFSET, scheduler, flags, SCHEDULER_DATA_OFFSET, state_cells
        )
        self._call(dispatch.notify_scheduler, -1, EVENT_SERVICE_STARTED)

    def copy(self) -> SchedulerHarness:
        """Return an independent service with the same state."""
        twin = copy.copy(self)
        twin.memory = self.memory.copy()
        twin._offsets = dict(self._offsets)
        return twin

    def _call(self, function: Callable[..., Any], *args: int) -> Any:
        """Run a compiled IPVS function whose first arguments are the memory and the service."""
        return compile_once(function)(self.memory, SERVICE_RECORD_OFFSET, *args)

    def _get_backend(self, number: int) -> Destination:
        return dest_at(self.memory, self._offsets[number])

    def add(
        self, number: int, weight: int, address: int, port: int = 0, upper_threshold: int = 0
    ) -> None:
        """Add a backend. If it was removed earlier, it gets its old connection counters back.

        Args:
            number: The caller's number for the backend.
            weight: Its weight.
            address: Its IPv4 address as an integer.
            port: Its port.
            upper_threshold: The connection count at which it is overloaded, or 0 for none.
        """
        if number not in self._offsets:
            self._offsets[number] = self._next_offset
            self._next_offset += Destination.WIDTH
        dest = self._get_backend(number)
        dest.number, dest.addr, dest.port = number, address, port
        self._call(service.add_destination, self._offsets[number], weight, upper_threshold)

    def has_backend(self, number: int) -> bool:
        """Return whether the backend was ever added."""
        return number in self._offsets

    def change(self, number: int, weight: int) -> None:
        """Change a backend's weight. As with `ipvsadm -e`, this also clears its threshold."""
        self._call(service.update_destination, self._offsets[number], weight, 0)

    def remove(self, number: int) -> None:
        """Remove a backend, but keep its counters in case it is added again."""
        self._call(service.remove_destination, self._offsets[number])

    def choose(
        self,
        source: int,
        source_port: int,
        target: int,
        now_ps: int = 0,
        random: tuple[int, int] = (0, 0),
    ) -> int | None:
        """Run the scheduler for a new connection.

        Args:
            source: The client's IPv4 address as an integer.
            source_port: The client's port.
            target: The VIP as an integer.
            now_ps: The current time.
            random: Two random 32-bit numbers for the `twos` scheduler.

        Returns:
            The number of the selected backend, or None if no backend is available.
        """
        init_row(
            first_packet_at(self.memory, PACKET_RECORD_OFFSET),
            source=source,
            source_port=source_port,
            target=target,
            now_ps=now_ps,
            random=random[0],
            random_2=random[1],
        )
        dest_id = self._call(dispatch.run_scheduler, PACKET_RECORD_OFFSET)
        return None if dest_id < 0 else int(dest_at(self.memory, dest_id).number)

    def bind(self, number: int, *, is_active: bool = True) -> None:
        """Add a new connection to the active or inactive connection count of backend `number`.

        Since Linux 4.8, a TCP connection counts as active as soon as its SYN arrives.
        """
        service.bind_connection(self._get_backend(number), is_active)

    def set_active(self, number: int, *, is_active: bool) -> None:
        """Move one of a backend's connections to the active or the inactive count."""
        service.set_connection_active(self._get_backend(number), is_active)

    def unbind(self, number: int, *, is_active: bool) -> None:
        """Remove an expired connection from a backend's counters."""
        service.unbind_connection(self._get_backend(number), is_active)

    def counters(self) -> dict[int, tuple[int, int, int]]:
        """Return the (weight, active connections, inactive connections) of each current backend.

        The keys are the backend numbers, starting with the backend that was added last.
        """
        counts = {}
        dest_id = virtual_service_at(self.memory, SERVICE_RECORD_OFFSET).destinations.head
        while dest_id >= 0:
            dest = dest_at(self.memory, dest_id)
            counts[dest.number] = dest.weight, dest.activeconns, dest.inactconns
            dest_id = dest.next
        return counts
