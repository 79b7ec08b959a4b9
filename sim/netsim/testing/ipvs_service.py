"""A Python interface to one IPVS virtual service and its compiled scheduler."""

# mypy: disable-error-code="no-untyped-call,untyped-decorator"
from __future__ import annotations

from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import view_as_int64_array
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

(
    _OP_START_SERVICE,
    _OP_ADD_BACKEND,
    _OP_UPDATE_BACKEND,
    _OP_REMOVE_BACKEND,
    _OP_BIND_CONNECTION,
    _OP_SET_CONNECTION_ACTIVE,
    _OP_UNBIND_CONNECTION,
    _OP_CHOOSE_BACKEND,
) = range(8)
#: Offsets into the memory: the packet, the service, and the scheduler's state. Backends follow.
PACKET_RECORD_OFFSET = 0
SERVICE_RECORD_OFFSET = FirstPacket.WIDTH
SCHEDULER_DATA_OFFSET = FirstPacket.WIDTH + Row.WIDTH


@entry_point
def _dispatch_ipvs_operation(
    memory: Any, operation: Any, dest_id: Any, weight_or_active: Any, upper: Any, lower: Any
) -> Any:
    """Run the IPVS operation that the `_OP_*` constant in `operation` selects.

    `dest_id` identifies the backend, and `upper` and `lower` are its connection thresholds.
    `weight_or_active` is the backend's weight or, in operations on a connection, whether the
    connection is active. Returns the backend's ID if the operation chooses one, and otherwise -1.
    """
    tables = view_as_int64_array(memory)
    if operation == _OP_CHOOSE_BACKEND:
        return dispatch.run_scheduler(tables, SERVICE_RECORD_OFFSET, PACKET_RECORD_OFFSET)
    if operation == _OP_START_SERVICE:
        dispatch.notify_scheduler(tables, SERVICE_RECORD_OFFSET, -1, EVENT_SERVICE_STARTED)
    elif operation == _OP_ADD_BACKEND:
        service.add_destination(
            tables, SERVICE_RECORD_OFFSET, dest_id, weight_or_active, upper, lower
        )
    elif operation == _OP_UPDATE_BACKEND:
        service.update_destination(
            tables, SERVICE_RECORD_OFFSET, dest_id, weight_or_active, upper, lower
        )
    elif operation == _OP_REMOVE_BACKEND:
        service.remove_destination(tables, SERVICE_RECORD_OFFSET, dest_id)
    elif operation == _OP_BIND_CONNECTION:
        service.bind_connection(dest_at(tables, dest_id), weight_or_active)
    elif operation == _OP_SET_CONNECTION_ACTIVE:
        service.set_connection_active(dest_at(tables, dest_id), weight_or_active)
    elif operation == _OP_UNBIND_CONNECTION:
        service.unbind_connection(dest_at(tables, dest_id), weight_or_active)
    return -1


class SchedulerHarness:
    """One simulated IPVS virtual service, for testing a scheduler from Python.

    The caller identifies each backend by a number of its own choice.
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
        self._run_operation(_OP_START_SERVICE)

    def copy(self) -> SchedulerHarness:
        """Return an independent service with the same state."""
        twin = object.__new__(SchedulerHarness)
        twin.__dict__ = {
            **self.__dict__,
            "memory": self.memory.copy(),
            "_offsets": dict(self._offsets),
        }
        return twin

    def _run_operation(
        self,
        operation: int,
        dest_id: int = -1,
        weight_or_active: int = 0,
        upper: int = 0,
        lower: int = 0,
    ) -> int:
        return int(
            _dispatch_ipvs_operation(
                self.memory, operation, dest_id, weight_or_active, upper, lower
            )
        )

    def add(
        self,
        number: int,
        weight: int,
        address: int,
        port: int = 0,
        upper_threshold: int = 0,
        lower_threshold: int = 0,
    ) -> None:
        """Add a backend. If it was removed earlier, it gets its old connection counters back.

        Args:
            number: The caller's number for the backend.
            weight: Its weight.
            address: Its IPv4 address as an integer.
            port: Its port.
            upper_threshold: The connection count at which it is overloaded, or 0 for none.
            lower_threshold: The connection count at which it accepts connections again.
        """
        if number not in self._offsets:
            self._offsets[number] = self._next_offset
            self._next_offset += Destination.WIDTH
        dest = dest_at(self.memory, self._offsets[number])
        dest.number, dest.addr, dest.port = number, address, port
        self._run_operation(
            _OP_ADD_BACKEND, self._offsets[number], weight, upper_threshold, lower_threshold
        )

    def has_backend(self, number: int) -> bool:
        """Return whether the backend was ever added."""
        return number in self._offsets

    def change(
        self, number: int, weight: int, upper_threshold: int = 0, lower_threshold: int = 0
    ) -> None:
        """Change a backend's weight and connection thresholds."""
        self._run_operation(
            _OP_UPDATE_BACKEND, self._offsets[number], weight, upper_threshold, lower_threshold
        )

    def remove(self, number: int) -> None:
        """Remove a backend, but keep its counters in case it is added again."""
        self._run_operation(_OP_REMOVE_BACKEND, self._offsets[number])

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
        packet = first_packet_at(self.memory, PACKET_RECORD_OFFSET)
        packet.source, packet.source_port, packet.target, packet.now_ps = (
            source,
            source_port,
            target,
            now_ps,
        )
        packet.random, packet.random_2 = random
        dest_id = self._run_operation(_OP_CHOOSE_BACKEND)
        return None if dest_id < 0 else int(dest_at(self.memory, dest_id).number)

    def bind(self, number: int, *, is_active: bool = True) -> None:
        """Add a new connection to the active or inactive connection count of backend `number`.

        Since Linux 4.8, a TCP connection counts as active as soon as its SYN arrives.
        """
        self._run_operation(_OP_BIND_CONNECTION, self._offsets[number], int(is_active))

    def set_active(self, number: int, *, is_active: bool) -> None:
        """Move one of a backend's connections to the active or the inactive count."""
        self._run_operation(_OP_SET_CONNECTION_ACTIVE, self._offsets[number], int(is_active))

    def unbind(self, number: int, *, is_active: bool) -> None:
        """Remove an expired connection from a backend's counters."""
        self._run_operation(_OP_UNBIND_CONNECTION, self._offsets[number], int(is_active))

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
