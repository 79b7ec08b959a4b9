"""An incremental solver for max-min fair rates.

A flow has a maximum rate and a path of resources. At each of them it uses `coefficient * rate` of
the capacity. Rates are max-min fair if every flow is at its maximum or has a bottleneck: a
saturated resource at which no other flow is faster (Bertsekas and Gallager, Data Networks, section
6.5.2).

That solution is unique, so after a change it can be repaired locally:

1. The change makes some resources *dirty*. The flows through them are solved again by progressive
   filling. Other flows keep their rates and only reduce the available capacity.
2. The other resources of those flows form the *boundary*. If the new rates violate fairness at a
   boundary resource, it becomes dirty too, and step 1 repeats.

SimGrid's lazy updates use the same idea (Casanova et al., JPDC 74(10), 2014).
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array, Int64Array
from netsim.core.jit.compiled import always_inline
from netsim.simulation.flow.heaps import pop, push, sift_down

#: The end of a linked list, or a flow without a bottleneck.
NO_INDEX = -1
#: In place of a bottleneck: the flow is at its own maximum rate.
BOTTLENECK_IS_OWN_MAX_RATE = -2
RELATIVE_TOLERANCE = 1e-12
#: The states of a resource during a solution.
RESOURCE_UNAFFECTED, RESOURCE_NEEDS_FAIRNESS_CHECK, RESOURCE_DIRTY = range(3)
#: The states of a flow during a solution: it keeps its rate, it is being raised, or it is final.
FLOW_UNAFFECTED, FLOW_RATE_GROWING, FLOW_RATE_FROZEN = range(3)


class FlowNetwork(NamedTuple):
    """The state of the max-min fairness solver: resources, and the flows that share them.

    Each flow has a position in the per-flow arrays, called its slot. Each resource on its path is
    one hop, and its hops start at index `slot << log2_max_hops_per_flow[0]` of the per-hop arrays.
    The hops at each resource form a doubly linked list. Fields marked "scratch" are valid only
    while rates are being recomputed.
    """

    # By resource.
    resource_capacity: Float64Array
    first_hop_by_resource: Int64Array
    used_capacity: Float64Array
    # The integral of `used_capacity` up to `busy_time_updated_at_s`.
    busy_s_by_resource: Float64Array
    busy_time_updated_at_s: Float64Array
    spare_capacity: Float64Array  # Scratch: what is left for growing flows.
    # Scratch: the sum of the coefficients of the growing flows.
    growing_flow_usage: Float64Array
    growing_flow_count: Int64Array  # Scratch: the number of growing flows.
    resource_state: Int64Array
    max_frozen_rate: Float64Array  # Scratch.
    # Scratch: the rate at which the growing flows fill the resource.
    saturating_rate: Float64Array
    affected_resources: Int64Array  # Scratch: the list of resources that are not clean.
    resource_heap: Int64Array  # Scratch: ordered by `saturating_rate`.
    # By slot.
    hop_count_by_flow: Int64Array  # 0 for a free slot.
    max_flow_rate: Float64Array
    flow_rate: Float64Array
    new_flow_rate: Float64Array  # Scratch.
    # A resource, `BOTTLENECK_IS_OWN_MAX_RATE` or `NO_INDEX`.
    bottleneck_resource_by_flow: Int64Array
    flow_state: Int64Array
    affected_flows: Int64Array  # Scratch: the list of flows that are being solved.
    flow_heap: Int64Array  # Scratch: ordered by `max_flow_rate`.
    # By hop.
    resource_index_by_hop: Int64Array
    resource_usage_per_rate_by_hop: Float64Array
    next_hop_at_resource: Int64Array
    previous_hop_at_resource: Int64Array
    log2_max_hops_per_flow: Int64Array  # A single number.


def create_flow_network(capacities: Float64Array, slots: int, max_path_length: int) -> FlowNetwork:
    """Create the max-min fairness solver's state, with room for `slots` concurrent flows.

    `capacities` has the capacity of each link or CPU. One flow can use at most `max_path_length` of
    them.
    """
    resources = len(capacities)
    path_bits = max(0, max_path_length - 1).bit_length()
    hops = slots << path_bits
    return FlowNetwork(
        resource_capacity=np.array(capacities, np.float64),
        first_hop_by_resource=np.full(resources, NO_INDEX, np.int64),
        used_capacity=np.zeros(resources),
        busy_s_by_resource=np.zeros(resources),
        busy_time_updated_at_s=np.zeros(resources),
        spare_capacity=np.zeros(resources),
        growing_flow_usage=np.zeros(resources),
        growing_flow_count=np.zeros(resources, np.int64),
        resource_state=np.full(resources, RESOURCE_UNAFFECTED, np.int64),
        max_frozen_rate=np.zeros(resources),
        saturating_rate=np.zeros(resources),
        affected_resources=np.zeros(resources, np.int64),
        resource_heap=np.zeros(resources + 1, np.int64),
        hop_count_by_flow=np.zeros(slots, np.int64),
        max_flow_rate=np.zeros(slots),
        flow_rate=np.zeros(slots),
        new_flow_rate=np.zeros(slots),
        bottleneck_resource_by_flow=np.full(slots, NO_INDEX, np.int64),
        flow_state=np.full(slots, FLOW_UNAFFECTED, np.int64),
        affected_flows=np.zeros(slots, np.int64),
        flow_heap=np.zeros(slots + 1, np.int64),
        resource_index_by_hop=np.zeros(hops, np.int64),
        resource_usage_per_rate_by_hop=np.zeros(hops),
        next_hop_at_resource=np.full(hops, NO_INDEX, np.int64),
        previous_hop_at_resource=np.full(hops, NO_INDEX, np.int64),
        log2_max_hops_per_flow=np.array([path_bits], np.int64),
    )


def add_flow(
    net: FlowNetwork,
    slot: int,
    path: Int64Array,
    coefficients: Float64Array,
    max_rate: float,
) -> None:
    """Add a flow to the network, in the unused array position `slot`.

    `path` lists the resources that the flow uses, and `coefficients` how much capacity it takes
    from each per unit of rate.

    The flow's rate is 0 until `recompute_rates_around_flow` is called.
    """
    net.hop_count_by_flow[slot] = len(path)
    net.flow_rate[slot] = 0.0
    net.bottleneck_resource_by_flow[slot] = NO_INDEX
    net.max_flow_rate[slot] = max_rate
    for i in range(len(path)):
        hop = (slot << net.log2_max_hops_per_flow[0]) + i
        resource = path[i]
        net.resource_index_by_hop[hop] = resource
        net.resource_usage_per_rate_by_hop[hop] = coefficients[i]
        net.next_hop_at_resource[hop] = net.first_hop_by_resource[resource]
        net.previous_hop_at_resource[hop] = NO_INDEX
        if net.first_hop_by_resource[resource] != NO_INDEX:
            net.previous_hop_at_resource[net.first_hop_by_resource[resource]] = hop
        net.first_hop_by_resource[resource] = hop


def remove_flow_from_resources(net: FlowNetwork, slot: int) -> None:
    """Remove a finished flow from the resources that it used.

    The flow's path is kept, because `recompute_rates_around_flow` still needs it.
    """
    first_hop = slot << net.log2_max_hops_per_flow[0]
    for hop in range(first_hop, first_hop + net.hop_count_by_flow[slot]):
        before = net.previous_hop_at_resource[hop]
        after = net.next_hop_at_resource[hop]
        if before != NO_INDEX:
            net.next_hop_at_resource[before] = after
        else:
            net.first_hop_by_resource[net.resource_index_by_hop[hop]] = after
        if after != NO_INDEX:
            net.previous_hop_at_resource[after] = before


def recompute_rates_around_flow(net: FlowNetwork, slot: int) -> tuple[int, int]:
    """Recompute the max-min fair rates of the flows affected by adding or removing one flow.

    The caller copies `new_flow_rate` to `flow_rate` for the affected flows, and then calls
    `finish_rate_update`.

    Returns:
        The number of entries in `affected_resources` and in `affected_flows`.
    """
    resource_count = flow_count = visited = 0
    first_hop = slot << net.log2_max_hops_per_flow[0]
    for hop in range(first_hop, first_hop + net.hop_count_by_flow[slot]):
        resource_count = _mark_resource_affected(
            net, net.resource_index_by_hop[hop], RESOURCE_DIRTY, resource_count
        )
    while True:
        for i in range(visited, resource_count):
            resource_count, flow_count = _mark_flows_through_dirty_resource(
                net, net.affected_resources[i], resource_count, flow_count
            )
        # A resource that was on the boundary in an earlier round may be dirty by now.
        for i in range(visited):
            resource_count, flow_count = _mark_flows_through_dirty_resource(
                net, net.affected_resources[i], resource_count, flow_count
            )
        visited = resource_count
        _run_progressive_filling(net, resource_count, flow_count)
        is_fair = True
        for i in range(resource_count):
            resource = net.affected_resources[i]
            if net.resource_state[
                resource
            ] == RESOURCE_NEEDS_FAIRNESS_CHECK and _violates_fairness_at(net, resource):
                net.resource_state[resource] = RESOURCE_DIRTY
                is_fair = False
        if is_fair:
            return resource_count, flow_count


def _mark_resource_affected(
    net: FlowNetwork, resource: int, state: int, resource_count: int
) -> int:
    """Add a link or CPU to the resources that the current rate update must examine.

    `state` is `RESOURCE_NEEDS_FAIRNESS_CHECK`, or `RESOURCE_DIRTY` if all flows through it must
    be recomputed. A dirty resource stays dirty. `resource_count` is the number of entries in
    `net.affected_resources`, and the new number is returned.
    """
    if net.resource_state[resource] == RESOURCE_UNAFFECTED:
        net.affected_resources[resource_count] = resource
        resource_count += 1
    net.resource_state[resource] = max(net.resource_state[resource], state)
    return resource_count


def _mark_flows_through_dirty_resource(
    net: FlowNetwork, resource: int, resource_count: int, flow_count: int
) -> tuple[int, int]:
    """Mark all flows through a resource for recomputation, if the resource's load has changed.

    The other resources of those flows are marked for a fairness check. Returns the new numbers of
    affected resources and flows.
    """
    bits = net.log2_max_hops_per_flow[0]
    hop = (
        net.first_hop_by_resource[resource]
        if net.resource_state[resource] == RESOURCE_DIRTY
        else NO_INDEX
    )
    while hop != NO_INDEX:
        slot = hop >> bits
        if net.flow_state[slot] == FLOW_UNAFFECTED:
            net.flow_state[slot] = FLOW_RATE_GROWING
            net.affected_flows[flow_count] = slot
            flow_count += 1
            for other_hop in range(slot << bits, (slot << bits) + net.hop_count_by_flow[slot]):
                resource_count = _mark_resource_affected(
                    net,
                    net.resource_index_by_hop[other_hop],
                    RESOURCE_NEEDS_FAIRNESS_CHECK,
                    resource_count,
                )
        hop = net.next_hop_at_resource[hop]
    return resource_count, flow_count


def _violates_fairness_at(net: FlowNetwork, resource: int) -> bool:
    """Return whether the recomputed flow rates violate max-min fairness at a resource.

    There are two kinds of violation. The resource may no longer be saturated although it still
    limits a flow that was not recomputed. Or it may limit one flow while another flow through it
    has a higher rate.
    """
    bits = net.log2_max_hops_per_flow[0]
    is_saturated = (
        net.spare_capacity[resource] <= RELATIVE_TOLERANCE * net.resource_capacity[resource]
    )
    fastest_kept = 0.0
    slowest_kept = np.inf
    slowest_recomputed = np.inf
    hop = net.first_hop_by_resource[resource]
    while hop != NO_INDEX:
        slot = hop >> bits
        is_limited_here = net.bottleneck_resource_by_flow[slot] == resource
        if net.flow_state[slot] == FLOW_UNAFFECTED:
            fastest_kept = max(fastest_kept, net.flow_rate[slot])
            if is_limited_here:
                if not is_saturated:
                    return True
                slowest_kept = min(slowest_kept, net.flow_rate[slot])
        elif is_limited_here:
            slowest_recomputed = min(slowest_recomputed, net.new_flow_rate[slot])
        hop = net.next_hop_at_resource[hop]
    margin = 1.0 - RELATIVE_TOLERANCE
    return (
        slowest_kept < net.max_frozen_rate[resource] * margin
        or slowest_recomputed < fastest_kept * margin
    )


@always_inline
def _build_resource_heap(net: FlowNetwork, resource_count: int) -> int:
    """Order the affected resources by the rate that saturates them, and return the heap size."""
    bits = net.log2_max_hops_per_flow[0]
    heap_size = 0
    for i in range(resource_count):
        resource = net.affected_resources[i]
        spare = net.resource_capacity[resource]
        usage = 0.0
        growing = 0
        hop = net.first_hop_by_resource[resource]
        while hop != NO_INDEX:
            slot = hop >> bits
            if net.flow_state[slot] != FLOW_UNAFFECTED:
                usage += net.resource_usage_per_rate_by_hop[hop]
                growing += 1
            else:
                spare -= net.resource_usage_per_rate_by_hop[hop] * net.flow_rate[slot]
            hop = net.next_hop_at_resource[hop]
        net.spare_capacity[resource] = max(0.0, spare)
        net.growing_flow_usage[resource] = usage
        net.growing_flow_count[resource] = growing
        net.max_frozen_rate[resource] = 0.0
        if usage > 0.0:
            net.saturating_rate[resource] = net.spare_capacity[resource] / usage
            heap_size = push(net.resource_heap, net.saturating_rate, heap_size, resource)
    return heap_size


@always_inline
def _build_flow_heap(net: FlowNetwork, flow_count: int) -> int:
    """Let the affected flows grow, order them by their maximum rates, and return the heap size."""
    heap_size = 0
    for i in range(flow_count):
        slot = net.affected_flows[i]
        net.flow_state[slot] = FLOW_RATE_GROWING
        if net.max_flow_rate[slot] < np.inf:
            heap_size = push(net.flow_heap, net.max_flow_rate, heap_size, slot)
    return heap_size


@always_inline
def _refresh_resource_heap(net: FlowNetwork, heap_size: int) -> int:
    """Bring the resource that saturates next to the top of the heap, and return the heap size."""
    # Saturating rates only rise as flows freeze, so heap keys are refreshed lazily.
    while heap_size > 0:
        resource = net.resource_heap[0]
        if (
            net.growing_flow_usage[resource] <= 1e-9 * RELATIVE_TOLERANCE
            or net.growing_flow_count[resource] == 0
        ):
            heap_size = pop(net.resource_heap, net.saturating_rate, heap_size)
            continue
        current_rate = max(0.0, net.spare_capacity[resource]) / net.growing_flow_usage[resource]
        if current_rate > net.saturating_rate[resource]:
            net.saturating_rate[resource] = current_rate
            sift_down(net.resource_heap, net.saturating_rate, heap_size, 0)
            if net.resource_heap[0] != resource:
                continue
        break
    return heap_size


@always_inline
def _saturate_resource(net: FlowNetwork, resource: int, rate: float) -> int:
    """Freeze the growing flows through a resource at `rate`, and return how many there were."""
    bits = net.log2_max_hops_per_flow[0]
    frozen_count = 0
    hop = net.first_hop_by_resource[resource]
    while hop != NO_INDEX:
        slot = hop >> bits
        if net.flow_state[slot] == FLOW_RATE_GROWING:
            _freeze_flow_rate(net, slot, rate, resource)
            frozen_count += 1
        hop = net.next_hop_at_resource[hop]
    net.spare_capacity[resource] = 0.0
    return frozen_count


def _run_progressive_filling(net: FlowNetwork, resource_count: int, flow_count: int) -> None:
    """Compute max-min fair rates for the affected flows by progressive filling.

    All rates grow together. A flow stops growing when it reaches its maximum rate or a resource on
    its path is saturated.
    """
    resource_heap_size = _build_resource_heap(net, resource_count)
    flow_heap_size = _build_flow_heap(net, flow_count)
    growing_flows = flow_count
    while growing_flows > 0:
        while flow_heap_size > 0 and net.flow_state[net.flow_heap[0]] == FLOW_RATE_FROZEN:
            flow_heap_size = pop(net.flow_heap, net.max_flow_rate, flow_heap_size)
        resource_heap_size = _refresh_resource_heap(net, resource_heap_size)
        rate = np.inf
        if resource_heap_size > 0:
            rate = net.saturating_rate[net.resource_heap[0]]
        if flow_heap_size > 0 and net.max_flow_rate[net.flow_heap[0]] <= rate:
            slot = net.flow_heap[0]
            flow_heap_size = pop(net.flow_heap, net.max_flow_rate, flow_heap_size)
            _freeze_flow_rate(net, slot, net.max_flow_rate[slot], BOTTLENECK_IS_OWN_MAX_RATE)
            growing_flows -= 1
        elif resource_heap_size > 0:
            resource = net.resource_heap[0]
            resource_heap_size = pop(net.resource_heap, net.saturating_rate, resource_heap_size)
            growing_flows -= _saturate_resource(net, resource, rate)
        else:  # Nothing limits the remaining flows.
            for i in range(flow_count):
                if net.flow_state[net.affected_flows[i]] == FLOW_RATE_GROWING:
                    _freeze_flow_rate(net, net.affected_flows[i], np.inf, NO_INDEX)
                    growing_flows -= 1


def _freeze_flow_rate(net: FlowNetwork, slot: int, rate: float, bottleneck: int) -> None:
    """Fix a flow's new rate, and subtract its usage from the spare capacity on its path.

    `slot` is the flow's index in the solver's arrays. `bottleneck` is the resource that limits it,
    or a negative constant if there is none.
    """
    net.flow_state[slot] = FLOW_RATE_FROZEN
    net.new_flow_rate[slot] = rate
    net.bottleneck_resource_by_flow[slot] = bottleneck
    first_hop = slot << net.log2_max_hops_per_flow[0]
    for hop in range(first_hop, first_hop + net.hop_count_by_flow[slot]):
        resource = net.resource_index_by_hop[hop]
        net.spare_capacity[resource] -= net.resource_usage_per_rate_by_hop[hop] * rate
        net.growing_flow_usage[resource] -= net.resource_usage_per_rate_by_hop[hop]
        net.growing_flow_count[resource] -= 1
        net.max_frozen_rate[resource] = max(net.max_frozen_rate[resource], rate)


def finish_rate_update(
    net: FlowNetwork, resource_count: int, flow_count: int, now_s: float
) -> None:
    """Complete a rate update by recording the new load and busy time of each affected resource.

    The solver's temporary state is then reset. `resource_count` and `flow_count` are the values
    that `recompute_rates_around_flow` returned.
    """
    bits = net.log2_max_hops_per_flow[0]
    for i in range(flow_count):
        net.flow_state[net.affected_flows[i]] = FLOW_UNAFFECTED
    for i in range(resource_count):
        resource = net.affected_resources[i]
        net.resource_state[resource] = RESOURCE_UNAFFECTED
        net.busy_s_by_resource[resource] += net.used_capacity[resource] * (
            now_s - net.busy_time_updated_at_s[resource]
        )
        net.busy_time_updated_at_s[resource] = now_s
        used = 0.0
        hop = net.first_hop_by_resource[resource]
        while hop != NO_INDEX:
            used += net.resource_usage_per_rate_by_hop[hop] * net.flow_rate[hop >> bits]
            hop = net.next_hop_at_resource[hop]
        net.used_capacity[resource] = used
