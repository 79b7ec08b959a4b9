"""Compiled loops with which `FlowTable` changes many records in one call."""

from __future__ import annotations

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point, hot, reads_foreign_memory
from netsim.core.jit.records import NULL_ROW_INDEX, view_ints_at
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack import boot, destinations, layout, steps
from netsim.network.linux.conntrack.keys import (
    insert_slot,
)
from netsim.network.linux.conntrack.templates import drop_all_persistence_templates
from netsim.network.linux.ipvs import service
from netsim.network.linux.ipvs.dispatch import notify_scheduler, run_scheduler
from netsim.network.linux.ipvs.layout import EVENT_SERVICE_STARTED, virtual_service_at

#: The numbers that describe one change for `change_on_nodes`.
STEP_CELLS = 5


@entry_point
def start_virtual_service(
    table: Int64Array, virtual_service_id: int, dest_ids: Int64Array, weights: Int64Array
) -> None:
    """Start an IPVS virtual service's scheduler and add the service's initial backends.

    `dest_ids` has the backends' records in list order, and `weights` the weight of each. A backend
    with a negative weight is not added.
    """
    tables = layout.conntrack_state_at(table)
    notify_scheduler(tables, virtual_service_id, -1, EVENT_SERVICE_STARTED)
    for index in range(len(weights) - 1, -1, -1):
        if weights[index] >= 0:
            service.add_destination(tables, virtual_service_id, dest_ids[index], weights[index], 0)


@entry_point
@hot
def advance_scheduler(table: Int64Array, balancer_id: int, count: int) -> None:
    """Let a balancer's scheduler make `count` choices that no connection uses."""
    tables = layout.conntrack_state_at(table)
    service_id = layout.balancer_at(tables, balancer_id).virtual_service_id
    for _ in range(count):
        run_scheduler(tables, service_id, tables.packet_id)


@entry_point
def clear_node_connections(
    table: Int64Array, chunks: Int64Array, balancers: Int64Array, node: int, now_ps: int
) -> None:
    """Remove all conntrack entries, IPVS entries and sticky sessions of a rebooted node.

    `chunks` lists the memory blocks that hold flow records, as alternating offsets and record
    counts. `balancers` holds the IDs of the node's IPVS balancers.
    """
    tables = layout.conntrack_state_at(table)
    steps.expire_entries(tables, now_ps)
    boot.clear_node_flows_with_timers(tables, node, now_ps)
    for i in range(0, len(chunks), 2):
        boot.clear_node_flows_without_timers(tables, chunks[i], chunks[i + 1], node)
    for i in range(len(balancers)):
        drop_all_persistence_templates(tables, layout.balancer_at(tables, balancers[i]).templates)


@entry_point
@hot
def find_balancer_lacking_backend_slot(
    table: Int64Array, balancers: Int64Array, number: int
) -> int:
    """Return the first load balancer whose array of backend states is too short, or -1 if none.

    The array is too short if it has no entry for the backend `number`. Only balancers that allocate
    their backend records on first use have such an array.
    """
    tables = layout.conntrack_state_at(table)
    for i in range(len(balancers)):
        if _lacks_backend_slot(tables, balancers[i], number):
            return int(balancers[i])
    return -1


def _lacks_backend_slot(tables: layout.ConntrackState, balancer_id: int, number: int) -> bool:
    balancer = layout.balancer_at(tables, balancer_id)
    return (
        balancer.backend_id_list_offset == NULL_ROW_INDEX
        and virtual_service_at(tables, balancer.virtual_service_id).backend_state_capacity <= number
    )


@entry_point
@hot
def change_on_nodes(
    table: Int64Array, addresses: Int64Array, changes: Int64Array, nodes: Int64Array, first: int
) -> int:
    """Apply the changes of `FlowTable.change_backends_on_nodes`, from the index `first` on.

    `addresses` has the memory address of each change's array of balancers. Return the index of the
    first change that needs more memory, or else the number of changes.
    """
    tables = layout.conntrack_state_at(table)
    for index in range(first, len(addresses)):
        offset = STEP_CELLS * index
        number, kind, weight = changes[offset], changes[offset + 1], changes[offset + 2]
        start, end = changes[offset + 3], changes[offset + 4]
        if tables.is_short_of_space:
            return index
        for i in range(start, end):
            balancer_id = _read_balancer_id(addresses[index], nodes[i])
            if balancer_id and _lacks_backend_slot(tables, balancer_id, number):
                return index
        for i in range(start, end):
            balancer_id = _read_balancer_id(addresses[index], nodes[i])
            if balancer_id:
                destinations.change_destination(tables, balancer_id, number, kind, weight)
    return len(addresses)


@reads_foreign_memory
def _read_balancer_id(address: int, node: int) -> int:
    return int(view_ints_at(address, 0)[node])


@entry_point
@hot
def change_destinations(table: Int64Array, balancers: Int64Array, changes: Int64Array) -> None:
    """Add, remove or reweight backends in each of the given IPVS load balancers.

    `changes` is a flat array of triples: backend number, `CHANGE_*` constant and weight.
    """
    tables = layout.conntrack_state_at(table)
    for i in range(len(balancers)):
        for k in range(0, len(changes), 3):
            destinations.change_destination(
                tables, balancers[i], changes[k], changes[k + 1], changes[k + 2]
            )


@entry_point
def schedule_destination_changes(
    table: Int64Array, balancers: Int64Array, dues: Int64Array, number: int, kind: int, weight: int
) -> None:
    """Schedule one change to the backend `number` in each of the given IPVS load balancers.

    `kind` is the `CHANGE_*` constant that selects the action. `dues` has the time in picoseconds at
    which it takes effect in each balancer, or `NEVER_PS` to skip that balancer.
    """
    tables = layout.conntrack_state_at(table)
    for i in range(len(balancers)):
        if dues[i] < NEVER_PS:
            destinations.schedule_destination_change(
                tables, balancers[i], number, kind, weight, dues[i]
            )


@entry_point
@hot
def rehash_slots(table: Int64Array, old_slots: Int64Array) -> None:
    """Fill an empty hash table from the slots of a smaller one, without reading the records."""
    tables = layout.conntrack_state_at(table)
    for i in range(len(old_slots)):
        if old_slots[i]:
            insert_slot(tables, old_slots[i])
