"""Transfers as fluids: each moves its bytes at its max-min fair rate.

The only events are the start and the end of a transfer. Rates are constant in between.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.compiled import entry_point, hot
from netsim.simulation.flow import maxmin
from netsim.simulation.flow.maxmin import FlowNetwork

#: Room for this many concurrent transfers at first. It doubles whenever it runs out.
INITIAL_ACTIVE_TRANSFER_CAPACITY = 1024
#: The indices into `ActiveTransfers.solver_counters`.
COUNTER_ACTIVE_TRANSFERS, COUNTER_STARTED_TRANSFERS = range(2)


class Transfers(NamedTuple):
    """The bulk transfers for the fluid simulation, as parallel arrays sorted by start time.

    Attributes:
        start_times_s: The start time of each transfer.
        sizes_bytes: The size of each transfer.
        path_offsets: Transfer i uses entries `path_offsets[i]:path_offsets[i + 1]` of the next two
            arrays.
        path_resources: The indices of the resources on the paths.
        path_usage_per_byte: The capacity that one byte per second uses at each of those resources.
        max_rates_bytes_per_s: The maximum rate of each transfer. It can be infinite.
    """

    start_times_s: Float64Array
    sizes_bytes: Float64Array
    path_offsets: Int64Array
    path_resources: Int64Array
    path_usage_per_byte: Float64Array
    max_rates_bytes_per_s: Float64Array


class ActiveTransfers(NamedTuple):
    """The remaining bytes and expected end times of the transfers that are in progress.

    Each transfer has the same array position (its slot) here as in the `FlowNetwork` solver.
    """

    transfer_index: Int64Array
    remaining_bytes: Float64Array  # At the time `updated_at_s`.
    updated_at_s: Float64Array
    expected_end_s: Float64Array  # At the current rate.
    heap_position: Int64Array
    #: The active slots as a heap ordered by `expected_end_s`, followed by the free slots.
    slot_heap: Int64Array
    solver_counters: Int64Array


def _allocate_active_transfer_arrays(slots: int) -> ActiveTransfers:
    return ActiveTransfers(
        transfer_index=np.zeros(slots, np.int64),
        remaining_bytes=np.zeros(slots),
        updated_at_s=np.zeros(slots),
        expected_end_s=np.zeros(slots),
        heap_position=np.arange(slots, dtype=np.int64),
        slot_heap=np.arange(slots, dtype=np.int64),
        solver_counters=np.zeros(2, np.int64),
    )


def _swap_in_heap(active: ActiveTransfers, i: int, j: int) -> None:
    active.slot_heap[i], active.slot_heap[j] = active.slot_heap[j], active.slot_heap[i]
    active.heap_position[active.slot_heap[i]], active.heap_position[active.slot_heap[j]] = i, j


def _restore_heap_order(active: ActiveTransfers, position: int) -> None:
    """Re-sort the heap of active transfers after one transfer's expected end time has changed.

    `position` is that transfer's index in the heap, which has the earliest end time first.
    """
    heap = active.slot_heap
    ends_s = active.expected_end_s
    size = active.solver_counters[COUNTER_ACTIVE_TRANSFERS]
    while position > 0 and ends_s[heap[(position - 1) >> 1]] > ends_s[heap[position]]:
        _swap_in_heap(active, position, (position - 1) >> 1)
        position = (position - 1) >> 1
    while 2 * position + 1 < size:
        child = 2 * position + 1
        if child + 1 < size and ends_s[heap[child + 1]] < ends_s[heap[child]]:
            child += 1
        if ends_s[heap[child]] >= ends_s[heap[position]]:
            break
        _swap_in_heap(active, position, child)
        position = child


def _update_transfer_rates(
    net: FlowNetwork, active: ActiveTransfers, changed_slot: int, now_s: float
) -> None:
    """Recompute the fair rates and expected end times after one transfer has started or ended.

    `changed_slot` is the position of that transfer in the solver's arrays.
    """
    resource_count, flow_count = maxmin.recompute_rates_around_flow(net, changed_slot)
    for i in range(flow_count):
        slot = net.affected_flows[i]
        rate = net.new_flow_rate[slot]
        if rate != net.flow_rate[slot]:
            active.remaining_bytes[slot] -= net.flow_rate[slot] * (
                now_s - active.updated_at_s[slot]
            )
            active.updated_at_s[slot], net.flow_rate[slot] = now_s, rate
            remaining_bytes = max(0.0, active.remaining_bytes[slot])
            active.expected_end_s[slot] = now_s + remaining_bytes / rate if rate > 0 else np.inf
            _restore_heap_order(active, active.heap_position[slot])
    maxmin.finish_rate_update(net, resource_count, flow_count, now_s)


def _start_next_transfer(net: FlowNetwork, active: ActiveTransfers, transfers: Transfers) -> None:
    index = active.solver_counters[COUNTER_STARTED_TRANSFERS]
    slot = active.slot_heap[active.solver_counters[COUNTER_ACTIVE_TRANSFERS]]
    active.solver_counters[COUNTER_STARTED_TRANSFERS] += 1
    active.solver_counters[COUNTER_ACTIVE_TRANSFERS] += 1
    first = transfers.path_offsets[index]
    end = transfers.path_offsets[index + 1]
    maxmin.add_flow(
        net,
        slot,
        transfers.path_resources[first:end],
        transfers.path_usage_per_byte[first:end],
        transfers.max_rates_bytes_per_s[index],
    )
    active.transfer_index[slot] = index
    active.remaining_bytes[slot] = transfers.sizes_bytes[index]
    # With an infinite end time, the slot is already in order at the end of the heap.
    active.updated_at_s[slot] = transfers.start_times_s[index]
    active.expected_end_s[slot] = np.inf
    _update_transfer_rates(net, active, slot, transfers.start_times_s[index])


def _end_earliest_transfer(net: FlowNetwork, active: ActiveTransfers, ends_s: Float64Array) -> None:
    slot = active.slot_heap[0]
    ends_s[active.transfer_index[slot]] = active.expected_end_s[slot]
    active.solver_counters[COUNTER_ACTIVE_TRANSFERS] -= 1
    _swap_in_heap(active, 0, active.solver_counters[COUNTER_ACTIVE_TRANSFERS])
    _restore_heap_order(active, 0)
    maxmin.remove_flow_from_resources(net, slot)
    _update_transfer_rates(net, active, slot, active.expected_end_s[slot])


@entry_point
@hot
def _start_and_end_transfers_until(
    net: FlowNetwork,
    active: ActiveTransfers,
    transfers: Transfers,
    ends_s: Float64Array,
    until_s: float,
) -> bool:
    """Start and end the bulk transfers that are due by the time `until_s`.

    The completion times are written to `ends_s`. Returns True when done, or False if `active` is
    full and must be enlarged before the next transfer can start.
    """
    while True:
        started = active.solver_counters[COUNTER_STARTED_TRANSFERS]
        active_count = active.solver_counters[COUNTER_ACTIVE_TRANSFERS]
        next_start_s = transfers.start_times_s[started] if started < len(ends_s) else np.inf
        next_end_s = active.expected_end_s[active.slot_heap[0]] if active_count else np.inf
        next_event_s = min(next_start_s, next_end_s)
        if next_event_s > until_s or next_event_s == np.inf:
            return True
        if next_end_s <= next_start_s:
            _end_earliest_transfer(net, active, ends_s)
        elif active_count == len(active.slot_heap):
            return False
        else:
            _start_next_transfer(net, active, transfers)


class FluidSimulation:
    """Simulates bulk transfers as fluids that share links and CPUs at max-min fair rates.

    Args:
        capacities: The capacity of each resource, in the unit of `Transfers.path_usage_per_byte`.
        transfers: The transfers.

    Attributes:
        ends_s: The completion time of each transfer, or NaN if it has not completed.
        now_s: The time up to which the transfers have been simulated.
    """

    def __init__(self, capacities: Float64Array, transfers: Transfers) -> None:
        self._transfers = transfers
        self._max_path_length = int(np.max(np.diff(transfers.path_offsets), initial=1))
        self._net = maxmin.create_flow_network(
            capacities, INITIAL_ACTIVE_TRANSFER_CAPACITY, self._max_path_length
        )
        self._active = _allocate_active_transfer_arrays(INITIAL_ACTIVE_TRANSFER_CAPACITY)
        self.ends_s = np.full(len(transfers.start_times_s), np.nan)
        self.now_s = 0.0

    def advance(self, until_s: float = np.inf) -> None:
        """Simulate up to a time, or by default until no transfer can make progress."""
        while not _start_and_end_transfers_until(
            self._net, self._active, self._transfers, self.ends_s, until_s
        ):
            self._double_active_transfer_capacity()
        self.now_s = until_s if np.isfinite(until_s) else float(np.nanmax(self.ends_s, initial=0.0))

    def _double_active_transfer_capacity(self) -> None:
        slots = 2 * len(self._active.slot_heap)
        old_arrays = (*self._net, *self._active)
        self._net = maxmin.create_flow_network(
            self._net.resource_capacity, slots, self._max_path_length
        )
        self._active = _allocate_active_transfer_arrays(slots)
        for old, new in zip(old_arrays, (*self._net, *self._active), strict=True):
            new[: len(old)] = old

    @property
    def busy_s_by_resource(self) -> Float64Array:
        """The busy time of each link or CPU so far: its used capacity integrated over time."""
        net = self._net
        return np.asarray(
            net.busy_s_by_resource + net.used_capacity * (self.now_s - net.busy_time_updated_at_s)
        )

    @property
    def sent_bytes(self) -> Float64Array:
        """The bytes that each transfer has sent so far."""
        active = self._active
        sizes = self._transfers.sizes_bytes
        slots = active.slot_heap[: active.solver_counters[COUNTER_ACTIVE_TRANSFERS]]
        sent = np.where(np.isfinite(self.ends_s), sizes, 0.0)
        indices = active.transfer_index[slots]
        elapsed_s = self.now_s - active.updated_at_s[slots]
        remaining = active.remaining_bytes[slots] - self._net.flow_rate[slots] * elapsed_s
        sent[indices] = sizes[indices] - np.maximum(0.0, remaining)
        return sent
