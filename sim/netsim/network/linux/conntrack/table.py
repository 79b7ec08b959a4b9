"""Allocates and grows the conntrack array of a run, and exposes its setup to Python."""

from __future__ import annotations

import operator
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array, allocate_aligned_zeros
from netsim.core.errors import InternalError
from netsim.core.jit.compiled import PythonCallback
from netsim.core.jit.records import NULL_ROW_INDEX, get_address, init_row
from netsim.core.time_units import NEVER_PS, PS_PER_S
from netsim.network.linux.conntrack import layout
from netsim.network.linux.conntrack.address_lists import (
    ABSENT,
    LISTED,
    STATE_MASK,
    pack_entry,
)
from netsim.network.linux.conntrack.batches import (
    STEP_CELLS,
    advance_scheduler,
    change_destinations,
    change_on_nodes,
    clear_node_connections,
    find_balancer_lacking_backend_slot,
    rehash_slots,
    schedule_destination_changes,
    start_virtual_service,
)
from netsim.network.linux.conntrack.scan import RANDOM_DROP_MAX_PACKETS
from netsim.network.linux.ipvs.layout import (
    Destination,
    FirstPacket,
    VirtualService,
    virtual_service_at,
)
from netsim.network.linux.ipvs.lazy_destinations import DEST_STATES_PER_INT64
from netsim.network.linux.ipvs.plugin_abi import (
    count_scheduler_state_integers,
    init_virtual_service,
)
from netsim.network.linux.sysctl import load_conntrack_timeouts_ps

MAX_EPHEMERAL_PORT_CURSORS = 1 << 16
INITIAL_FLOW_RECORD_COUNT = 4096
#: A record has up to two keys, so the hash table is at most two thirds full.
MIN_SLOTS_PER_RECORD = 3
#: Untouched pages use no memory, whereas growing the array copies all of it.
INITIAL_TABLE_MEMORY_INTEGERS = 1 << 25
MIN_MOVED_TABLE_MEMORY_INTEGERS = 1 << 26
#: The array cannot move while compiled code runs, so it keeps this multiple of its used part free.
SPARE_SPACE_FACTOR = 1

_IS_SHORT_OF_SPACE_CELL = layout.ConntrackState.PLACES["is_short_of_space"]


def _round_up_to_power_of_two(count: int) -> int:
    return 1 << max(0, count - 1).bit_length()


class PersistenceSettings(NamedTuple):
    """The sticky session settings of an IPVS virtual service (`ipvsadm -p` and `-M`).

    Attributes:
        time_ps: How long a client keeps its destination.
        prefix: The prefix length of the networks that count as one client.
        quiescent: Whether a client leaves a destination with weight 0 (expire_quiescent_template).
    """

    time_ps: int
    prefix: int = 32
    quiescent: bool = True


#: The name of each state's timeout in `data/conntrack.yaml`.
_TIMEOUT_NAME_BY_STATE = {
    layout.STATE_SYN_RECV: "syn",
    layout.STATE_ESTABLISHED: "idle",
    layout.STATE_TIME_WAIT: "time_wait",
    layout.STATE_SYN_SENT: "syn_sent",
    layout.STATE_CLOSE: "close",
    layout.STATE_UDP_ACTIVE: "udp",
}


class FlowTable:
    """The conntrack, NAT and IPVS state of one run.

    `memory` grows only at its end, so the IDs that the methods return stay valid. Any call can
    replace it with a larger array.

    Attributes:
        run_compiled: Calls a compiled function with its arguments. The checked build replaces it.
        on_move: Called when `memory` has been replaced.
    """

    def __init__(self, clients: int, gateway_idle_ps: int = 0, gateway_reuse_ps: int = 0) -> None:
        cursors = _round_up_to_power_of_two(min(clients, MAX_EPHEMERAL_PORT_CURSORS))
        self.memory: Int64Array = allocate_aligned_zeros(INITIAL_TABLE_MEMORY_INTEGERS)
        self._used = (
            layout.ConntrackState.WIDTH + layout.TIMED_STATE_COUNT * layout.FlowExpiryQueue.WIDTH
        )
        self.run_compiled: Callable[..., Any] = operator.call
        self.on_move: Callable[[], None] = lambda: None
        self._grow_callback = PythonCallback(self._grow_in_place)
        self._chunks: list[int] = []
        self._rotated_orders: dict[tuple[int, int, int], int] = {}
        self._sets: dict[tuple[int, ...], int] = {}
        self.record_count = 0
        cache_size = 2 * layout.PORT_BLOCK_CACHE_SIZE
        packet, rates, first_cursor, blocks = map(
            self._allocate_zeroed_integers,
            (FirstPacket.WIDTH, RANDOM_DROP_MAX_PACKETS + 1, cursors, cache_size),
        )
        empty_list = self.get_or_store_namespace_id_list(())
        times = load_conntrack_timeouts_ps()
        init_row(
            self.tables,
            first_free_record_id=NULL_ROW_INDEX,
            next_timeout_or_scan_ps=NEVER_PS,
            next_gc_scan_ps=NEVER_PS,
            next_ipvs_drop_entry_scan_ps=NEVER_PS,
            grow_callback_address=self._grow_callback.address,
            packet_id=packet,
            entries_per_flow=1,
            empty_namespace_list_offset=empty_list,
            drop_entry_counters_offset=rates,
            ephemeral_port_cursors_offset=first_cursor,
            port_cursor_index_mask=cursors - 1,
            port_block_cache_offset=blocks,
            client_time_wait_ps=times["client_time_wait"],
            time_wait_reuse_delay_ps=times["time_wait_reuse"],
            gc_scan_interval_ps=times["scan"],
        )
        timeouts_ps = {state: times[name] for state, name in _TIMEOUT_NAME_BY_STATE.items()} | {
            layout.STATE_SYN_CONNTRACK_ONLY: times["syn_sent"] - times["syn"],
            layout.STATE_UDP_IPVS_ONLY: times["udp_ipvs"] - times["udp"],
            layout.STATE_GATEWAY_OPEN: gateway_idle_ps,
            layout.STATE_GATEWAY_CLOSED: gateway_reuse_ps,
        }
        for number, timeout_ps in timeouts_ps.items():
            state = layout.flow_expiry_queue_at(self.memory, number)
            state.timeout_ps = timeout_ps
            state.flows.head = -1
            state.flows.tail = -1
        self._allocate_hash_table(4 * INITIAL_FLOW_RECORD_COUNT)
        self._add_free_flow_records(INITIAL_FLOW_RECORD_COUNT)

    @property
    def tables(self) -> layout.ConntrackState:
        """The header record of the conntrack state, with the global settings and counters."""
        return layout.conntrack_state_at(self.memory)

    def _allocate_zeroed_integers(self, cells: int) -> int:
        """Reserve `cells` zeroed integers at the end of the state array. Return their offset."""
        if self._lacks_spare_space(cells):
            self._move(cells)
        return self._take_spare_integers(cells)

    def _take_spare_integers(self, cells: int) -> int:
        """Like `_allocate_zeroed_integers`, but the array stays where it is."""
        if self._used + cells > len(self.memory):
            raise InternalError(f"one step needs more than {self.record_count:,} conntrack records")
        first, self._used = self._used, self._used + cells
        return first

    def _lacks_spare_space(self, added_cells: int = 0) -> bool:
        return (1 + SPARE_SPACE_FACTOR) * (self._used + added_cells) > len(self.memory)

    def _move(self, added_cells: int = 0) -> None:
        size = 3 * (1 + SPARE_SPACE_FACTOR) * (self._used + added_cells) // 2
        grown = allocate_aligned_zeros(max(size, MIN_MOVED_TABLE_MEMORY_INTEGERS))
        grown[: self._used] = self.memory[: self._used]  # The rest stays unmapped.
        self.memory = grown
        self.tables.is_short_of_space = 0
        self.on_move()

    def restore_spare_space(self) -> None:
        """Move to a larger array, if compiled code has used up much of this one."""
        if self.memory[_IS_SHORT_OF_SPACE_CELL]:
            self._move()

    def _call(self, function: Any, *args: Any) -> Any:
        """Call a compiled function with `memory` and `args`, and return its result."""
        result = self.run_compiled(function, self.memory, *args)
        self.restore_spare_space()
        return result

    def _add_free_flow_records(self, rows: int, first: int | None = None) -> None:
        """Add `rows` unused flow records to the pool of free records.

        If `first` is given, the records reuse the memory at that offset. Otherwise, new memory is
        reserved.
        """
        if first is None:
            first = self._take_spare_integers(rows * layout.TrackedFlow.WIDTH)
        else:
            self.memory[first : first + rows * layout.TrackedFlow.WIDTH] = 0
        cells = self.memory[first : first + rows * layout.TrackedFlow.WIDTH]
        tables = self.tables
        after = cells.view(layout.TrackedFlow.DTYPE)["next"]
        after[:] = first + np.arange(1, rows + 1) * layout.TrackedFlow.WIDTH
        after[-1], tables.first_free_record_id = tables.first_free_record_id, first
        tables.free_record_count += rows
        self.record_count += rows
        self._chunks += first, rows

    def _allocate_hash_table(self, size: int) -> None:
        slots = self._take_spare_integers(size)
        self.tables.hash_table_offset = slots
        self.tables.hash_slot_mask = size - 1

    def grow_ephemeral_port_cursors(self, clients: int) -> None:
        """Double the array of ephemeral port search positions if it has fewer than `clients` items.

        Each client continues its search for a free source port where it last stopped.
        """
        count = self.tables.port_cursor_index_mask + 1
        if count < min(clients, MAX_EPHEMERAL_PORT_CURSORS):
            first = self._allocate_zeroed_integers(2 * count)
            tables = self.tables
            old = self.memory[tables.ephemeral_port_cursors_offset :][:count]
            self.memory[first : first + 2 * count] = np.tile(old, 2)
            tables.ephemeral_port_cursors_offset = first
            tables.port_cursor_index_mask = 2 * count - 1

    def add_time_wait_timeout(self, timeout_ps: int) -> None:
        """Let the namespaces with this `time_wait_ps` forget closed connections after that time."""
        if timeout_ps < load_conntrack_timeouts_ps()["time_wait"]:
            cursor_id = self._allocate_zeroed_integers(layout.TimeWaitCursor.WIDTH)
            init_row(
                layout.time_wait_cursor_at(self.memory, cursor_id),
                timeout_ps=timeout_ps,
                flow_id=NULL_ROW_INDEX,
                next_id=self.tables.first_time_wait_cursor_id,
            )
            self.tables.first_time_wait_cursor_id = cursor_id

    def add_node(self) -> int:
        """Create the record that counts a node's conntrack entries, and return its ID."""
        node_id = self._allocate_zeroed_integers(layout.ConntrackNode.WIDTH)
        init_row(
            layout.conntrack_node_at(self.memory, node_id),
            previously_added_node_id=self.tables.last_added_node_id,
            next_gc_scan_ps=NEVER_PS,
        )
        self.tables.last_added_node_id = node_id
        return node_id

    def add_namespace(
        self,
        node: int,
        max_entries: int,
        *,
        has_ipvs: bool,
        can_reuse_time_wait_nat_ports: bool = False,
    ) -> int:
        """Create the conntrack counters of a network namespace on a node, and return their ID.

        `max_entries` is nf_conntrack_max, and `has_ipvs` says whether IPVS runs in the namespace.
        With `can_reuse_time_wait_nat_ports`, NAT may evict a connection in TIME_WAIT to reuse its
        source port.
        """
        namespace_id = self._allocate_zeroed_integers(layout.ConntrackNamespace.WIDTH)
        init_row(
            layout.namespace_at(self.memory, namespace_id),
            max_entries=max_entries,
            node_id=node,
            has_ipvs=has_ipvs,
            can_reuse_time_wait_nat_ports=can_reuse_time_wait_nat_ports,
        )
        return namespace_id

    def add_time_wait_counter(self, max_count: int) -> int:
        """Create the counter for a client's sockets in TIME_WAIT, and return its ID."""
        width = layout.TimeWaitCounter.WIDTH
        counter_id = self._allocate_zeroed_integers(width + layout.TIME_WAIT_TIME_BUCKET_COUNT)
        counter = layout.time_wait_counter_at(self.memory, counter_id)
        counter.max_count = max_count
        counter.slots_offset = counter_id + width
        return counter_id

    def get_or_store_namespace_id_list(self, namespaces: Sequence[int]) -> int:
        """Store a list of up to four network namespace IDs and return its memory offset.

        Equal lists are stored once and shared by all flows that pass through those namespaces.
        """
        key = tuple(namespaces)
        set_id = self._sets.get(key)
        if set_id is None:
            assert len(key) <= layout.SERVER_NAMESPACE_INDEX
            set_id = self._sets[key] = self._allocate_zeroed_integers(
                2 * layout.NAMESPACE_LIST_LENGTH
            )
            self.memory[set_id : set_id + len(key)] = key
        return set_id

    def add_balancer(
        self,
        key: int,
        scheduler: str,
        flags: int,
        target: int,
        dests: Sequence[tuple[int, int]] | Int64Array | int,
        *,
        reuse_mode: int,
        drops_syn_with_reused_port: bool,
        expire_nodest: bool,
        persistence: PersistenceSettings | None = None,
        drops_entries_at_random: bool = False,
        node: int = 0,
        keeps_entries_of_removed_backends: bool = False,
        order: Sequence[int] | Int64Array | None = None,
        is_plain_nat: bool = False,
    ) -> int:
        """Create an IPVS load balancer for one virtual service on one node, and return its ID.

        Args:
            key: The key for its random numbers.
            scheduler: The name of the IPVS scheduler.
            flags: The scheduler flags.
            target: The VIP, 32 bits in host order.
            dests: The address and weight of each destination, the newest first. A weight of -1
                means that it is not added yet. With round robin, this can instead be a count of
                lazily allocated destinations of weight 1.
            reuse_mode: The conn_reuse_mode sysctl.
            drops_syn_with_reused_port: Whether the kernel drops a SYN that matches an old entry.
            expire_nodest: The expire_nodest_conn sysctl.
            persistence: The persistence settings, if the service is persistent.
            drops_entries_at_random: Whether the drop_entry sysctl is 3.
            node: The ID of the node.
            keeps_entries_of_removed_backends: Whether entries outlive their destination until a
                packet hits them.
            order: The destinations' numbers in the order of the list. By default, ascending.
            is_plain_nat: Whether it is a DNAT rule of nftables, which creates no extra entries.
        """
        listed = (
            np.zeros((0, 2), np.int64)
            if isinstance(dests, int)
            else np.array(dests, np.int64).reshape(-1, 2)
        )
        # The order precedes the balancer's records, so that its copies share it.
        order_offset = (
            self._store_order(order) if isinstance(dests, int) and order is not None else 0
        )
        capacity = _round_up_to_power_of_two(len(listed))
        own = count_scheduler_state_integers(scheduler, capacity)
        balancer_id = self._allocate_zeroed_integers(layout.IpvsBalancer.WIDTH)
        virtual_service_id = self._allocate_zeroed_integers(VirtualService.WIDTH)
        sched_data = self._allocate_zeroed_integers(own)
        first = self._allocate_zeroed_integers(len(listed) * Destination.WIDTH)
        dest_list = self._allocate_zeroed_integers(capacity)
        balancer = layout.balancer_at(self.memory, balancer_id)
        init_row(
            balancer,
            random_key=key,
            vip=target,
            node_id=node,
            virtual_service_id=virtual_service_id,
            is_plain_nat=is_plain_nat,
            conn_reuse_mode=reuse_mode or is_plain_nat,
            drops_syn_with_reused_port=drops_syn_with_reused_port and not is_plain_nat,
            expire_nodest_conn=expire_nodest,
            keeps_entries_of_removed_backends=keeps_entries_of_removed_backends,
            drop_entry=drops_entries_at_random and not is_plain_nat,
        )
        for rows in (balancer.changes, balancer.templates):
            rows.head = rows.tail = -1
        if persistence is not None:
            balancer.timeout_ps = persistence.time_ps
            balancer.expire_quiescent_template = persistence.quiescent
            balancer.persistence_netmask = (1 << 32) - (1 << (32 - persistence.prefix))
        if drops_entries_at_random:
            tables = self.tables
            # A pass that is already scheduled keeps its time.
            if tables.next_ipvs_drop_entry_scan_ps == NEVER_PS:
                tables.next_ipvs_drop_entry_scan_ps = PS_PER_S
            tables.next_timeout_or_scan_ps = min(
                tables.next_timeout_or_scan_ps, tables.next_ipvs_drop_entry_scan_ps
            )
        init_virtual_service(self.memory, virtual_service_id, scheduler, flags, sched_data, own)
        if isinstance(dests, int):
            service = virtual_service_at(self.memory, virtual_service_id)
            service.initial_count = service.num_dests = dests
            service.initial_order_offset = order_offset
            balancer.backend_id_list_offset = NULL_ROW_INDEX
            return balancer_id
        balancer.backend_id_list_offset = dest_list
        balancer.dest_count = len(listed)
        numbers = np.arange(len(listed)) if order is None else np.array(order, np.int64)
        self.memory[dest_list:][: len(listed)] = dest_ids = first + numbers * Destination.WIDTH
        rows = self.memory[first : first + len(listed) * Destination.WIDTH].view(Destination.DTYPE)
        rows["number"] = np.arange(len(listed))
        rows["addr"] = listed[:, 0]
        rows["next"] = -1
        self._call(start_virtual_service, virtual_service_id, dest_ids, listed[numbers, 1])
        return balancer_id

    def _store_order(self, order: Sequence[int] | Int64Array) -> int:
        """Store destination numbers, followed by the position of each, and return their offset."""
        first = self._allocate_zeroed_integers(2 * len(order))
        self.memory[first : first + 2 * len(order)] = np.concatenate((order, np.argsort(order)))
        return first

    def skip_destinations(self, balancer_id: int, count: int) -> None:
        """Move a balancer's round robin on, as `count` connections would have done."""
        self._call(advance_scheduler, balancer_id, count)

    def rotate_destinations(self, balancer_id: int, count: int) -> None:
        """Like `skip_destinations`, but an unused balancer needs no records for that.

        Its list starts that much later instead. A backend that is added would be misplaced.
        """
        balancer = layout.balancer_at(self.memory, balancer_id)
        service_id = balancer.virtual_service_id
        service = virtual_service_at(self.memory, service_id)
        size, old = service.initial_count, service.initial_order_offset
        is_lazy = balancer.backend_id_list_offset == NULL_ROW_INDEX
        if not is_lazy or service.next_unallocated_position or service.num_dests != size:
            self.skip_destinations(balancer_id, count)
            return
        key = old, size, count
        if key not in self._rotated_orders:
            order = self.memory[old : old + size] if old else np.arange(size)
            self._rotated_orders[key] = self._store_order(np.roll(order, -count))
        virtual_service_at(self.memory, service_id).initial_order_offset = self._rotated_orders[key]

    def read_newest_balancer(self, balancer_id: int) -> Int64Array:
        """Return the records that `add_balancer` has just created, for `copy_balancer`."""
        return self.memory[balancer_id : self._used].copy()

    def copy_balancer(self, records: Int64Array, key: int, node: int) -> int:
        """Create a balancer like an earlier one, but with another key and node, and return its ID.

        This is much faster than `add_balancer`. The original must allocate its destinations lazily.
        """
        balancer_id = self._allocate_zeroed_integers(len(records))
        service_id = balancer_id + layout.IpvsBalancer.WIDTH
        fields = layout.IpvsBalancer.PLACES
        memory = self.memory
        memory[balancer_id : self._used] = records
        memory[balancer_id + fields["random_key"]] = key
        memory[balancer_id + fields["node_id"]] = node
        memory[balancer_id + fields["virtual_service_id"]] = service_id
        memory[service_id + VirtualService.PLACES["sched_data"]] = service_id + VirtualService.WIDTH
        return balancer_id

    @staticmethod
    def build_address_list(entries: Sequence[int]) -> Int64Array:
        """Return the records for `add_address_list`, from the results of `pack_entry`."""
        width = layout.IpvsBalancer.WIDTH
        records = np.zeros(width + _round_up_to_power_of_two(len(entries)), np.int64)
        records[width:][: len(entries)] = entries
        header = layout.balancer_at(records, 0)
        header.virtual_service_id = NULL_ROW_INDEX
        header.dest_count = len(entries)
        header.listed_count = sum(entry & STATE_MASK == LISTED for entry in entries)
        for rows in (header.changes, header.templates):
            rows.head = rows.tail = NULL_ROW_INDEX
        return records

    def add_address_list(self, records: Int64Array) -> int:
        """Create one of the `address_lists` from `build_address_list`, and return its ID."""
        list_id = self._allocate_zeroed_integers(len(records))
        row = layout.IpvsBalancer
        self.memory[list_id : self._used] = records
        self.memory[list_id + row.PLACES["backend_id_list_offset"]] = list_id + row.WIDTH
        return list_id

    def append_destination(
        self, balancers: Int64Array, scheduler: str, address: int, position: int
    ) -> None:
        """Append a record for a new backend to several IPVS load balancers, without enabling it.

        The backend's number is the count of backend records that each balancer had before.
        Balancers that allocate their backend records on first use need no such call.

        Args:
            balancers: The IDs of the balancers, or of address lists.
            scheduler: The name of their scheduler.
            address: The backend's IPv4 address, as an integer in host order.
            position: The backend's index in DNS responses.
        """
        fields = layout.IpvsBalancer.PLACES
        first = layout.balancer_at(self.memory, int(balancers[0]))
        count = first.dest_count
        is_address_list = first.virtual_service_id == NULL_ROW_INDEX
        if count == _round_up_to_power_of_two(count):  # The lists are full.
            self._enlarge_memory_blocks(
                balancers + fields["backend_id_list_offset"], count, 2 * count
            )
            size, new_size = (count_scheduler_state_integers(scheduler, n * count) for n in (1, 2))
            if new_size > size:
                services = self.memory[balancers + fields["virtual_service_id"]]
                state_fields = services + VirtualService.PLACES["sched_data"]
                self._enlarge_memory_blocks(state_fields, size, new_size)
                self.memory[services + VirtualService.PLACES["sched_data_size"]] = new_size
        if is_address_list:
            dest_ids = np.full(len(balancers), pack_entry(address, count, ABSENT))
        else:
            dest_ids = self._allocate_blocks(len(balancers), Destination.WIDTH)
            self.memory[dest_ids + Destination.PLACES["number"]] = count
            self.memory[dest_ids + Destination.PLACES["addr"]] = address
        lists = self.memory[balancers + fields["backend_id_list_offset"]]
        later = lists[:, None] + np.arange(position, count)
        self.memory[later + 1] = self.memory[later]
        self.memory[lists + position] = dest_ids
        self.memory[balancers + fields["dest_count"]] = count + 1

    def _allocate_blocks(self, count: int, size: int) -> Int64Array:
        """Reserve `count` zeroed blocks of `size` integers each, and return their offsets."""
        return self._allocate_zeroed_integers(count * size) + size * np.arange(count)

    def _enlarge_memory_blocks(self, offset_fields: Int64Array, size: int, new_size: int) -> None:
        """Move memory blocks of `size` integers to new blocks of `new_size`, keeping their data.

        `offset_fields` are the array positions that point to the blocks. They are updated.
        """
        blocks = self._allocate_blocks(len(offset_fields), new_size)
        cells = np.arange(size)
        old_blocks = self.memory[offset_fields]
        self.memory[blocks[:, None] + cells] = self.memory[old_blocks[:, None] + cells]
        self.memory[offset_fields] = blocks

    def _grow_in_place(self) -> None:
        """Add flow records for `allocate_record`, and enlarge the hash table if necessary."""
        self._add_free_flow_records(max(INITIAL_FLOW_RECORD_COUNT, self.record_count // 8))
        size = self.tables.hash_slot_mask + 1
        old = self.tables.hash_table_offset
        if MIN_SLOTS_PER_RECORD * self.record_count > size:
            self._allocate_hash_table(2 * size)
            rehash_slots(self.memory, self.memory[old : old + size])
            self._add_free_flow_records(size // layout.TrackedFlow.WIDTH, old)
        self.tables.is_short_of_space = self._lacks_spare_space()

    def _grow_backend_state_arrays(self, balancers: Int64Array, number: int) -> None:
        """Enlarge the load balancers' arrays of backend states, so that backend `number` fits.

        Only balancers that allocate their backend records on first use have such an array.
        """
        while (
            balancer_id := self._call(find_balancer_lacking_backend_slot, balancers, number)
        ) >= 0:
            service_id = layout.balancer_at(self.memory, balancer_id).virtual_service_id
            old = virtual_service_at(self.memory, service_id)
            size = (
                max(2 * number - old.initial_count, old.initial_count) // DEST_STATES_PER_INT64 + 1
            )
            states = self.memory[old.dest_states_offset :][
                : old.backend_state_capacity // DEST_STATES_PER_INT64
            ]
            offset = self._allocate_zeroed_integers(size)
            self.memory[offset : offset + len(states)] = states
            new = virtual_service_at(self.memory, service_id)
            new.dest_states_offset = offset
            new.backend_state_capacity = size * DEST_STATES_PER_INT64
            balancers = balancers[int((balancers == balancer_id).argmax()) + 1 :]

    def change_backends(
        self, balancers: Int64Array, changes: Sequence[tuple[int, int, int]]
    ) -> None:
        """Add, remove or reweight backends in each of the given IPVS load balancers, at once.

        Each change consists of the backend's number, a `CHANGE_*` constant and a weight.
        """
        self._grow_backend_state_arrays(balancers, max(changes)[0])
        self._call(change_destinations, balancers, np.array(changes, np.int64).ravel())

    def change_backends_on_nodes(
        self, balancers: Sequence[Int64Array], steps: Sequence[int], nodes: Int64Array
    ) -> None:
        """Apply a series of changes, each on some nodes.

        Args:
            balancers: For each change, the balancer of each node, or 0 if it has none.
            steps: Five numbers for each change: those of `change_backends`, and the start and the
                end of its nodes in `nodes`.
            nodes: The indexes of nodes.
        """
        addresses = np.array(list(map(get_address, balancers)), np.int64)
        changes = np.array(steps, np.int64)
        nodes = np.ascontiguousarray(nodes, np.int64)
        index = self._call(change_on_nodes, addresses, changes, nodes, 0)
        while index < len(balancers):
            number, kind, weight, start, end = steps[STEP_CELLS * index : STEP_CELLS * (index + 1)]
            ids = balancers[index][nodes[start:end]]
            self.change_backends(ids[ids != 0], [(number, kind, weight)])  # It adds the memory.
            index = self._call(change_on_nodes, addresses, changes, nodes, index + 1)

    def schedule_backend_change(
        self,
        balancers: int | Int64Array,
        number: int,
        kind: int,
        weight: int,
        due_ps: int | Int64Array,
    ) -> None:
        """Schedule a backend's addition, removal or weight change in one or more IPVS balancers.

        Args:
            balancers: The IDs of the load balancers.
            number: The backend's number within each balancer.
            kind: The `CHANGE_*` constant that selects the action.
            weight: The backend's new weight.
            due_ps: When the change takes effect in each balancer.
        """
        lists = np.atleast_1d(np.asarray(balancers, np.int64))
        dues = np.atleast_1d(np.asarray(due_ps, np.int64))
        self._grow_backend_state_arrays(lists, number)
        self._call(schedule_destination_changes, lists, dues, number, kind, weight)

    def remove_entries_of_node(self, node: int, balancers: Sequence[int], now_ps: int) -> None:
        """Remove all conntrack entries, IPVS entries and sticky sessions of a rebooted node."""
        self._call(
            clear_node_connections,
            np.array(self._chunks),
            np.array(balancers, np.int64),
            node,
            now_ps,
        )
