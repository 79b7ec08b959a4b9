"""Keeps a channel connected: looks its target up, connects, and reconnects with backoff.

A channel opens its connections independently of any request, as gRPC's does
(https://github.com/grpc/grpc/blob/master/doc/connectivity-semantics-and-api.md). Each one is opened
by an attempt of the kind `CONNECT`. Lookups are rare, so they take no time. `streams` sends the
requests.
"""

from netsim.core.client_timing import compute_backoff_ps
from netsim.core.jit.records import NULL_ROW_INDEX, float64_view_at, init_row
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import find_backend_of_nth_dns_record
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import (
    create_internal_attempt,
    get_connection_manager,
    release_attempt,
)
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    create_connection_pool_slot,
)
from netsim.simulation.dataplane.handlers.application.clients.dns import (
    count_dns_answer_addresses,
    is_embedded_dns_down,
    is_embedded_dns_paused,
    pick_service_with_shared_name,
    use_next_reach,
)
from netsim.simulation.dataplane.handlers.application.connections import (
    close_connection,
    close_gracefully,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import (
    draw_duration_ps,
    draw_uniform,
)
from netsim.simulation.dataplane.handlers.engine.opcodes import DisconnectFlag
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    DNS_MODE_ROUND_ROBIN,
    NEVER,
    AttemptKind,
    ConnectionManager,
    Operation,
    RunState,
    Subchannel,
)
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, ConnectionId, Ps, SubchannelId

CHANNEL_RANDOM_KEY = hash_name("channel")


def make_channel_random_key(run: RunState, channel: ConnectionManager) -> int:
    """Return a new reproducible hash for a gRPC-style channel to seed a draw or order an event."""
    channel.draw_count += 1
    seed = run.clients[channel.client_id].socket.flow_hash_random_seed
    return derive_key(seed, RandomKeyPurpose.FLOW, channel.draw_count)


def schedule_channel_event(
    run: RunState, channel: ConnectionManager, wait_ps: Ps, operation: Operation
) -> None:
    """Schedule an operation of a gRPC-style channel for `wait_ps` from now, or at least 1 ps."""
    time_ps = run.now_ps + max(1, wait_ps)
    key = make_channel_random_key(run, channel)
    primitives.schedule_event(run, time_ps, SimultaneousEventPriority.TIMEOUT, key, operation)


def draw_backoff_ps(run: RunState, channel: ConnectionManager, failure_count: int) -> Ps:
    """Draw how long a gRPC-style channel waits to retry a failed connection or DNS lookup.

    The wait grows exponentially with `failure_count`, the number of consecutive failures. It has
    random jitter, and is capped at the maximum backoff.
    """
    floats = float64_view_at(run.float_parameters_array_address)
    offset = channel.backoff_parameters_offset
    sample = draw_uniform(run, make_channel_random_key(run, channel), CHANNEL_RANDOM_KEY)
    factor = 1 + floats[offset + 1] * (2 * sample - 1)
    return Ps(
        compute_backoff_ps(
            channel.backoff_ps, floats[offset], failure_count - 1, factor, channel.max_backoff_ps
        )
    )


def resolve_channel_addresses(run: RunState, channel: ConnectionManager) -> bool:
    """Resolve the target of a gRPC-style channel through DNS, and store the addresses.

    The stored list starts at a random record of the answer. Return False if the name does not
    resolve, in which case the channel keeps its old addresses.
    """
    client = run.clients[channel.client_id]
    if client.resolver.same_dns_name_service_count:
        pick_service_with_shared_name(run, client, make_channel_random_key(run, channel))
    reach = run.reaches[client.resolver.next_reach_id]
    count = (
        1 if client.resolver.dns_mode == DNS_MODE_NONE else count_dns_answer_addresses(run, client)
    )
    is_down = client.resolver.dns_mode != DNS_MODE_NONE and is_embedded_dns_down(run, client)
    is_paused = client.resolver.dns_mode != DNS_MODE_NONE and is_embedded_dns_paused(run, client)
    is_disconnected = reach.disconnect_flags & DisconnectFlag.DNS_BLOCKING_MASK != 0
    if is_down or is_paused or is_disconnected or count == 0:
        channel.last_failure_outcome = RequestOutcome.DNS
        channel.failure_reason = Reason.DISCONNECTED if count else Reason.NO_BACKEND
        if is_down:
            channel.failure_reason = Reason.DAEMON_DEAD
        if is_paused:
            channel.failure_reason = Reason.DAEMON_PAUSED
        channel.failure_routes_id = NULL_ROW_INDEX
        return False
    use_next_reach(run, client)
    primitives.clear_queue(run, channel.addresses)
    first = int(
        count * draw_uniform(run, make_channel_random_key(run, channel), CHANNEL_RANDOM_KEY)
    )
    list_id = reach.dns_address_list_id
    for position in range(first, first + count):
        index = position % count
        if reach.dns_mode == DNS_MODE_ROUND_ROBIN and list_id != NULL_ROW_INDEX:
            tables = conntrack_state_at(run.conntrack_tables_address)
            index = find_backend_of_nth_dns_record(tables, list_id, index)
        primitives.append_queue_entry(run, channel.addresses, index)
    channel.address_count, channel.failed_dns_lookup_count = count, 0
    pause_ps = Ps(0) if channel.predates_run else client.resolver.dns_cache_ps
    channel.next_dns_lookup_allowed_at_ps = run.now_ps + pause_ps
    channel.predates_run = 0
    return True


def schedule_channel_dns_lookup(run: RunState, channel: ConnectionManager) -> None:
    """Schedule a DNS lookup for a gRPC-style channel, unless one is already scheduled.

    The lookup waits until the cached answer has expired, or until the backoff after a failed lookup
    has passed.
    """
    wait_ps = max(run.now_ps, channel.next_dns_lookup_allowed_at_ps) - run.now_ps
    if not channel.is_dns_lookup_scheduled and wait_ps < NEVER // 2:
        channel.is_dns_lookup_scheduled = 1
        schedule_channel_event(
            run, channel, wait_ps, Event.refresh_channel_addresses(channel.client_id)
        )


def run_channel_dns_lookup(run: RunState, channel: ConnectionManager) -> None:
    """Run a gRPC-style channel's DNS lookup, and connect to any new addresses in the answer.

    A failed lookup is repeated after a backoff.
    """
    if resolve_channel_addresses(run, channel):
        match_subchannels_to_addresses(run, channel)
        return
    channel.failed_dns_lookup_count += 1
    channel.next_dns_lookup_allowed_at_ps = run.now_ps + draw_backoff_ps(
        run, channel, channel.failed_dns_lookup_count
    )
    schedule_channel_dns_lookup(run, channel)


def is_address_in_last_dns_answer(
    run: RunState, channel: ConnectionManager, backend_index: int
) -> bool:
    """Return whether a backend's address was in a channel's last DNS answer."""
    entry_id = channel.addresses.head
    while entry_id != NULL_ROW_INDEX and run.queue_entries[entry_id].first != backend_index:
        entry_id = run.queue_entries[entry_id].next_id
    return entry_id != NULL_ROW_INDEX


def next_address_round_robin(run: RunState, channel: ConnectionManager) -> int:
    """Return the backend index of the next address in a channel's DNS answer, round-robin."""
    backend_index, _, _ = primitives.pop_linked_queue_front(run, channel.addresses)
    primitives.append_queue_entry(run, channel.addresses, backend_index)
    return backend_index


def match_subchannels_to_addresses(run: RunState, channel: ConnectionManager) -> None:
    """Update the connections (subchannels) of a gRPC-style channel after a new DNS answer.

    Subchannels to addresses that are no longer listed are removed. A round-robin channel then gets
    one for each new address. Any other channel gets more only if it is below its pool size.
    """
    remove_subchannels_not_in_dns(run, channel)
    if not channel.connects_to_each_address:
        add_subchannel_if_pool_has_room(run, channel)
        return
    for _ in range(channel.address_count):
        backend_index = next_address_round_robin(run, channel)
        other_id = channel.first_subchannel_id
        while (
            other_id != NULL_ROW_INDEX and run.subchannels[other_id].backend_index != backend_index
        ):
            other_id = run.subchannels[other_id].next_id
        if other_id == NULL_ROW_INDEX:
            add_subchannel(run, channel, backend_index)


def remove_subchannels_not_in_dns(run: RunState, channel: ConnectionManager) -> None:
    """Remove a channel's connections (subchannels) to addresses missing from its last DNS answer.

    Established connections are kept unless the channel connects to every address (round-robin).
    """
    previous_id = NULL_ROW_INDEX
    subchannel_id = channel.first_subchannel_id
    while subchannel_id != NULL_ROW_INDEX:
        subchannel = run.subchannels[subchannel_id]
        next_id = subchannel.next_id
        if is_address_in_last_dns_answer(run, channel, subchannel.backend_index) or (
            subchannel.connection_id != NULL_ROW_INDEX and not channel.connects_to_each_address
        ):
            previous_id = subchannel_id
        else:
            if previous_id == NULL_ROW_INDEX:
                channel.first_subchannel_id = next_id
            else:
                run.subchannels[previous_id].next_id = next_id
            free_subchannel(run, channel, subchannel_id)
        subchannel_id = next_id


def free_subchannel(run: RunState, channel: ConnectionManager, subchannel_id: SubchannelId) -> None:
    """Free a subchannel (a gRPC-style channel's connection to one address).

    The caller must already have removed it from the channel's list. A connection attempt in
    progress is canceled, but requests on an established connection can still finish.
    """
    subchannel = run.subchannels[subchannel_id]
    if subchannel.connection_id != NULL_ROW_INDEX:
        detach_connection(run, subchannel)
    else:
        abandon_connect_attempt(run, subchannel.connect_attempt_id)
    channel.subchannel_count -= 1
    channel.next_subchannel_id = NULL_ROW_INDEX
    free_row(run, run.subchannels, subchannel_id)


def add_subchannel_if_pool_has_room(run: RunState, channel: ConnectionManager) -> None:
    """Start one more connection (subchannel) if a gRPC-style channel is below its pool size.

    This function is called again when the new subchannel starts to connect, until the pool is full.
    """
    if channel.subchannel_count < run.clients[channel.client_id].pool.max_connections:
        if channel.has_separate_lookups:  # Two processes can get the same address first.
            resolve_channel_addresses(run, channel)
        add_subchannel(run, channel, next_address_round_robin(run, channel))


def add_subchannel(run: RunState, channel: ConnectionManager, backend_index: int) -> None:
    """Add a connection (subchannel) to a gRPC-style channel, and start to open it.

    `backend_index` is the position of its destination in the client's list of backends.
    """
    subchannel_id = allocate_row(run, run.subchannels)
    channel.subchannel_count += 1
    init_row(
        run.subchannels[subchannel_id],
        number=channel.subchannel_count,
        backend_index=backend_index,
        connection_id=NULL_ROW_INDEX,
        next_id=channel.first_subchannel_id,
    )
    channel.first_subchannel_id = subchannel_id
    schedule_connect(run, channel, subchannel_id, Ps(0), is_first=True)


def schedule_connect(
    run: RunState,
    channel: ConnectionManager,
    subchannel_id: SubchannelId,
    wait_ps: Ps,
    *,
    is_first: bool,
) -> None:
    """Schedule an attempt to open a subchannel (one connection of a channel) after `wait_ps`.

    `is_first` is False if the subchannel is reconnecting.
    """
    key = make_channel_random_key(run, channel)
    attempt_id = create_internal_attempt(run, channel.client_id, key, AttemptKind.CONNECT)
    run.attempts[attempt_id].subchannel_id = subchannel_id
    run.subchannels[subchannel_id].connect_attempt_id = attempt_id
    schedule_channel_event(run, channel, wait_ps, Event.connect_subchannel(attempt_id, is_first))


def schedule_reconnect(
    run: RunState, channel: ConnectionManager, subchannel_id: SubchannelId, wait_ps: Ps
) -> None:
    """Reopen a subchannel (one connection of a channel) after `wait_ps`.

    A channel that caches its DNS answer also requests a new lookup. As in gRPC, only an ended or
    failed connection makes it refresh the answer.
    """
    if run.clients[channel.client_id].resolver.dns_cache_ps > 0:
        schedule_channel_dns_lookup(run, channel)
    schedule_connect(run, channel, subchannel_id, wait_ps, is_first=False)


def start_connect(run: RunState, attempt_id: AttemptId, is_first: int) -> None:
    """Start a scheduled attempt to open a subchannel (one connection of a gRPC-style channel).

    `is_first` is False for a reconnect, before which a client without a DNS cache repeats its
    lookup.
    """
    attempt = run.attempts[attempt_id]
    client = run.clients[run.attempts[attempt_id].client_id]
    channel = get_connection_manager(run, attempt.client_id)
    if attempt.subchannel_id == NULL_ROW_INDEX:
        return
    subchannel = run.subchannels[attempt.subchannel_id]
    needs_lookup = not is_first and client.resolver.dns_cache_ps == 0
    if needs_lookup and not resolve_channel_addresses(run, channel):
        handle_connect_failure(run, attempt_id, RequestOutcome.DNS)
        return
    if not channel.connects_to_each_address:
        if needs_lookup or subchannel.failure_count > 0:
            subchannel.backend_index = next_address_round_robin(run, channel)
        add_subchannel_if_pool_has_room(run, channel)
    elif needs_lookup:
        match_subchannels_to_addresses(run, channel)
        if attempt.subchannel_id == NULL_ROW_INDEX:
            return
    client.resolver.resolved_backend_index = subchannel.backend_index
    slot_id = create_connection_pool_slot(run, attempt.client_id, subchannel.number)
    attempt.abandoned_pool_slot_id = slot_id  # It only provides a thread for the handshake.
    primitives.push_operation(run, Event.send_or_connect_on_pool_slot(attempt_id, slot_id))


def abandon_connect_attempt(run: RunState, attempt_id: AttemptId) -> None:
    """Cancel an attempt to open one of a channel's connections, and close its socket."""
    attempt = run.attempts[attempt_id]
    attempt.subchannel_id = NULL_ROW_INDEX
    if attempt.connection_id != NULL_ROW_INDEX:
        close_connection(run, attempt.connection_id)
    release_attempt(run, attempt_id)


def count_failed_connect_rounds(channel: ConnectionManager, subchannel: Subchannel) -> int:
    """Return how many times a subchannel has failed to connect to all of its possible addresses.

    A subchannel is one connection of a gRPC-style channel. In a round-robin channel it has a single
    address. Otherwise it tries each address of the DNS answer in turn.
    """
    addresses = 1 if channel.connects_to_each_address else channel.address_count
    return subchannel.failure_count // addresses


def handle_connect_failure(run: RunState, attempt_id: AttemptId, outcome: int) -> None:
    """Schedule the next try after one of a gRPC-style channel's connections has failed to open.

    The next address is tried at once, or after a backoff if all addresses have failed. `outcome` is
    the `RequestOutcome` that says why the attempt failed.
    """
    attempt = run.attempts[attempt_id]
    channel = get_connection_manager(run, attempt.client_id)
    subchannel_id = attempt.subchannel_id
    if subchannel_id == NULL_ROW_INDEX:
        return
    subchannel = run.subchannels[subchannel_id]
    primitives.call_unit(run, Event.explain_connect_failure(attempt_id, outcome))
    abandon_connect_attempt(run, attempt_id)
    rounds = count_failed_connect_rounds(channel, subchannel)
    subchannel.failure_count += 1
    channel.last_failure_outcome = outcome
    wait_ps = Ps(0)
    if count_failed_connect_rounds(channel, subchannel) > rounds:
        wait_ps = draw_backoff_ps(run, channel, rounds + 1)
    schedule_reconnect(run, channel, subchannel_id, wait_ps)


def handle_connect_success(run: RunState, attempt_id: AttemptId) -> None:
    """Make a newly established connection available for the requests of its gRPC-style channel."""
    attempt = run.attempts[attempt_id]
    if attempt.subchannel_id == NULL_ROW_INDEX:
        return
    subchannel = run.subchannels[attempt.subchannel_id]
    conn = run.connections[attempt.connection_id]
    subchannel.connection_id = attempt.connection_id
    subchannel.failure_count = 0
    conn.is_shared = 1
    conn.app.subchannel_id = attempt.subchannel_id
    conn.app.attempt_id = conn.app.streams.head = attempt.subchannel_id = NULL_ROW_INDEX
    conn.reference_count += 1
    release_attempt(run, attempt_id)


def detach_connection(run: RunState, subchannel: Subchannel) -> None:
    """Stop sending new requests over a channel's connection, and close it once it is idle."""
    conn_id, subchannel.connection_id = subchannel.connection_id, NULL_ROW_INDEX
    run.connections[conn_id].app.subchannel_id = NULL_ROW_INDEX
    close_if_drained(run, conn_id)
    primitives.release_connection(run, conn_id)


def close_if_drained(run: RunState, conn_id: ConnectionId) -> None:
    """Close a connection that its channel no longer uses, if no request is left on it."""
    conn = run.connections[conn_id]
    if conn.app.subchannel_id == NULL_ROW_INDEX and conn.app.stream_count == 0:
        close_gracefully(run, conn_id)
        while conn.app.streams.head != NULL_ROW_INDEX:
            attempt_id, _, _ = primitives.pop_linked_queue_front(run, conn.app.streams)
            release_attempt(run, attempt_id)


def replace_connection(
    run: RunState, channel: ConnectionManager, subchannel_id: SubchannelId, *, has_failed: bool
) -> None:
    """Stop using one of a gRPC-style channel's connections, and schedule a reconnect.

    If `has_failed` is True, the reconnect waits for a random delay. After a graceful shutdown, such
    as an HTTP/2 GOAWAY, it starts at once.
    """
    subchannel = run.subchannels[subchannel_id]
    wait_ps = Ps(0)
    detach_connection(run, subchannel)
    if has_failed:
        wait_ps = draw_duration_ps(
            run,
            channel.reconnect_delay_distribution,
            make_channel_random_key(run, channel),
            CHANNEL_RANDOM_KEY,
        )
    if not channel.connects_to_each_address:
        # After a failure, this stands for Happy Eyeballs, which gives a dead address only 250 ms.
        backend_index = next_address_round_robin(run, channel)
        if has_failed and backend_index == subchannel.backend_index:
            backend_index = next_address_round_robin(run, channel)
        subchannel.backend_index = backend_index
    schedule_reconnect(run, channel, subchannel_id, wait_ps)
