"""Transfers as fluids: each moves its bytes at its max-min fair rate.

The only events are the start and the end of a transfer. Rates are constant in between.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Floats, Ints
from netsim.core.jit.compiled import entry_point
from netsim.simulation.analytic import maxmin
from netsim.simulation.analytic.maxmin import FlowNetwork

#: Room for this many concurrent transfers at first. It doubles whenever it runs out.
INITIAL_TRANSFER_SLOTS = 1024
#: The indices into `ActiveTransfers.counters`.
(
    COUNTER_ACTIVE_TRANSFERS,
    COUNTER_STARTED_TRANSFERS,
    COUNTER_SOLVER_CALLS,
    COUNTER_RECOMPUTED_FLOWS,
) = range(4)


class Transfers(NamedTuple):
    """The transfers to simulate, sorted by start time.

    Attributes:
        starts_s: The start time of each transfer.
        sizes_bytes: The size of each transfer.
        path_offsets: Transfer i uses entries `path_offsets[i]:path_offsets[i + 1]` of the next two
            arrays.
        path_resources: The indices of the resources on the paths.
        path_coefficients: The capacity that one byte per second uses at each of those resources.
        weights: The weight of each transfer in fair sharing.
        max_rates_bytes_per_s: The maximum rate of each transfer. It can be infinite.
    """

    starts_s: Floats
    sizes_bytes: Floats
    path_offsets: Ints
    path_resources: Ints
    path_coefficients: Floats
    weights: Floats
    max_rates_bytes_per_s: Floats


class ActiveTransfers(NamedTuple):
    """The progress of the transfers under way, by their slot in the `FlowNetwork`."""

    transfer_index: Ints
    remaining_bytes: Floats  # At the time `updated_at_s`.
    updated_at_s: Floats
    expected_end_s: Floats  # At the current rate.
    heap_position: Ints
    #: The active slots as a heap ordered by `expected_end_s`, followed by the free slots.
    slots: Ints
    counters: Ints


def _create_active_transfers(slots: int) -> ActiveTransfers:
    return ActiveTransfers(
        transfer_index=np.zeros(slots, np.int64),
        remaining_bytes=np.zeros(slots),
        updated_at_s=np.zeros(slots),
        expected_end_s=np.zeros(slots),
        heap_position=np.arange(slots, dtype=np.int64),
        slots=np.arange(slots, dtype=np.int64),
        counters=np.zeros(4, np.int64),
    )


def _swap_in_heap(active: ActiveTransfers, i: int, j: int) -> None:
    active.slots[i], active.slots[j] = active.slots[j], active.slots[i]
    active.heap_position[active.slots[i]], active.heap_position[active.slots[j]] = i, j


def _restore_heap_order(active: ActiveTransfers, position: int) -> None:
    """Move the slot at a heap position up or down after its expected end has changed."""
    heap, ends_s, size = (
        active.slots,
        active.expected_end_s,
        active.counters[COUNTER_ACTIVE_TRANSFERS],
    )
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


def _update_rates(
    net: FlowNetwork, active: ActiveTransfers, changed_slot: int, now_s: float
) -> None:
    """Apply the new fair rates after the transfer in a slot has started or ended."""
    resource_count, flow_count = maxmin.recompute_rates_around_flow(net, changed_slot)
    for i in range(flow_count):
        slot = net.marked_flows[i]
        rate = net.new_rate[slot]
        if rate != net.rate[slot]:
            active.remaining_bytes[slot] -= net.rate[slot] * (now_s - active.updated_at_s[slot])
            active.updated_at_s[slot], net.rate[slot] = now_s, rate
            remaining_bytes = max(0.0, active.remaining_bytes[slot])
            active.expected_end_s[slot] = now_s + remaining_bytes / rate if rate > 0 else np.inf
            _restore_heap_order(active, active.heap_position[slot])
    maxmin.finish_rate_update(net, resource_count, flow_count, now_s)
    active.counters[COUNTER_SOLVER_CALLS] += 1
    active.counters[COUNTER_RECOMPUTED_FLOWS] += flow_count


def _start_next_transfer(net: FlowNetwork, active: ActiveTransfers, transfers: Transfers) -> None:
    index, slot = (
        active.counters[COUNTER_STARTED_TRANSFERS],
        active.slots[active.counters[COUNTER_ACTIVE_TRANSFERS]],
    )
    active.counters[COUNTER_STARTED_TRANSFERS] += 1
    active.counters[COUNTER_ACTIVE_TRANSFERS] += 1
    first, end = transfers.path_offsets[index], transfers.path_offsets[index + 1]
    maxmin.add_flow(
        net,
        slot,
        transfers.path_resources[first:end],
        transfers.path_coefficients[first:end],
        transfers.weights[index],
        transfers.max_rates_bytes_per_s[index],
    )
    active.transfer_index[slot], active.remaining_bytes[slot] = index, transfers.sizes_bytes[index]
    # With an infinite end time, the slot is already in order at the end of the heap.
    active.updated_at_s[slot], active.expected_end_s[slot] = transfers.starts_s[index], np.inf
    _update_rates(net, active, slot, transfers.starts_s[index])


def _end_earliest_transfer(net: FlowNetwork, active: ActiveTransfers, ends_s: Floats) -> None:
    slot = active.slots[0]
    ends_s[active.transfer_index[slot]] = active.expected_end_s[slot]
    active.counters[COUNTER_ACTIVE_TRANSFERS] -= 1
    _swap_in_heap(active, 0, active.counters[COUNTER_ACTIVE_TRANSFERS])
    _restore_heap_order(active, 0)
    maxmin.unlink_flow(net, slot)
    _update_rates(net, active, slot, active.expected_end_s[slot])


@entry_point
def _start_and_end_transfers_until(
    net: FlowNetwork, active: ActiveTransfers, transfers: Transfers, ends_s: Floats, until_s: float
) -> bool:
    """Start and end transfers up to a time. Return False if more slots are needed first."""
    while True:
        started, active_count = (
            active.counters[COUNTER_STARTED_TRANSFERS],
            active.counters[COUNTER_ACTIVE_TRANSFERS],
        )
        next_start_s = transfers.starts_s[started] if started < len(ends_s) else np.inf
        next_end_s = active.expected_end_s[active.slots[0]] if active_count else np.inf
        next_event_s = min(next_start_s, next_end_s)
        if next_event_s > until_s or next_event_s == np.inf:
            return True
        if next_end_s <= next_start_s:
            _end_earliest_transfer(net, active, ends_s)
        elif active_count == len(active.slots):
            return False
        else:
            _start_next_transfer(net, active, transfers)


class FluidSimulation:
    """Transfers that share resources over time.

    Args:
        capacities: The capacity of each resource, in the unit of `Transfers.path_coefficients`.
        transfers: The transfers.

    Attributes:
        ends_s: The completion time of each transfer, or NaN if it has not completed.
        now_s: The time up to which the transfers have been simulated.
    """

    def __init__(self, capacities: Floats, transfers: Transfers) -> None:
        self._transfers = transfers
        self._max_path_length = int(np.max(np.diff(transfers.path_offsets), initial=1))
        self._net = maxmin.create_network(capacities, INITIAL_TRANSFER_SLOTS, self._max_path_length)
        self._active = _create_active_transfers(INITIAL_TRANSFER_SLOTS)
        self.ends_s = np.full(len(transfers.starts_s), np.nan)
        self.now_s = 0.0

    def advance(self, until_s: float = np.inf) -> None:
        """Simulate up to a time, or by default until no transfer can make progress."""
        while not _start_and_end_transfers_until(
            self._net, self._active, self._transfers, self.ends_s, until_s
        ):
            self._double_slots()
        self.now_s = until_s if np.isfinite(until_s) else float(np.nanmax(self.ends_s, initial=0.0))

    def _double_slots(self) -> None:
        slots, old_arrays = 2 * len(self._active.slots), (*self._net, *self._active)
        self._net = maxmin.create_network(self._net.capacity, slots, self._max_path_length)
        self._active = _create_active_transfers(slots)
        for old, new in zip(old_arrays, (*self._net, *self._active), strict=True):
            new[: len(old)] = old

    @property
    def _active_slots(self) -> Ints:
        return self._active.slots[: self._active.counters[COUNTER_ACTIVE_TRANSFERS]]

    @property
    def busy_s(self) -> Floats:
        """The used capacity of each resource, integrated over the time so far."""
        net = self._net
        return np.asarray(net.busy_s + net.used_capacity * (self.now_s - net.busy_until_s))

    @property
    def rates_bytes_per_s(self) -> Floats:
        """The current rate of each transfer. It is 0 for a transfer that is not under way."""
        rates, slots = np.zeros(len(self.ends_s)), self._active_slots
        rates[self._active.transfer_index[slots]] = self._net.rate[slots]
        return rates

    @property
    def sent_bytes(self) -> Floats:
        """The bytes that each transfer has sent so far."""
        active, slots, sizes = self._active, self._active_slots, self._transfers.sizes_bytes
        sent, indices = np.where(np.isfinite(self.ends_s), sizes, 0.0), active.transfer_index[slots]
        elapsed_s = self.now_s - active.updated_at_s[slots]
        remaining = active.remaining_bytes[slots] - self._net.rate[slots] * elapsed_s
        sent[indices] = sizes[indices] - np.maximum(0.0, remaining)
        return sent

    @property
    def flows_per_solution(self) -> float:
        """The mean number of flows whose rates were recomputed after an event."""
        counters = self._active.counters
        return float(counters[COUNTER_RECOMPUTED_FLOWS] / max(1, counters[COUNTER_SOLVER_CALLS]))
