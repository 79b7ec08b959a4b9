"""Connects to a replica set by trying a list of hosts, until one of them serves the client.

Each host gets the whole connect timeout. A name without a DNS record is skipped, and lookups take
no time. If the hosts are Sentinels, the first that answers names the primary.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import find_backend_of_nth_dns_record
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import get_sending_client
from netsim.simulation.dataplane.handlers.application.clients.connection_pool import (
    close_pooled_connection,
)
from netsim.simulation.dataplane.handlers.application.clients.dns import (
    DNS_RECORD_CHOICE_RANDOM_KEY,
    count_listed_addresses,
)
from netsim.simulation.dataplane.handlers.application.clients.requests import (
    fail_attempt_that_cannot_connect,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.primitives import (
    push_operation,
    release_connection,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import RandomKeyPurpose, derive_key
from netsim.simulation.dataplane.tables import (
    DNS_MODE_NONE,
    DNS_MODE_ROUND_ROBIN,
    AttemptKind,
    Reach,
    RunState,
)
from netsim.simulation.dataplane.tables.clients import HOST_ORDER_FIRST, HOST_ORDER_NEXT
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import AttemptId, ReachId


@event(unit="replica_sets")
def connect_to_first_host(run: RunState, attempt_id: AttemptId) -> None:
    """Start to open an attempt's connection at the first host in turn whose name resolves."""
    attempt = run.attempts[attempt_id]
    members = get_sending_client(run, attempt_id).members
    attempt.host_index = members.first_host_index
    attempt.hosts_left = members.host_count
    if skip_unknown_hosts(run, attempt_id):
        connect_to_host(run, attempt_id)
        return
    attempt.failure_reason = Reason.NO_BACKEND
    fail_attempt_that_cannot_connect(run, attempt_id, RequestOutcome.DNS)


@event(unit="replica_sets")
def try_next_host(run: RunState, attempt_id: AttemptId) -> bool:
    """Go on to the next host after a failure to connect. Return False if none is left."""
    attempt = run.attempts[attempt_id]
    is_abandoned = attempt.is_finished != 0
    if attempt.kind == AttemptKind.CONNECT:
        is_abandoned = attempt.subchannel_id == NULL_ROW_INDEX
    if is_abandoned:
        return False
    attempt.host_index += 1
    attempt.hosts_left -= 1
    if not skip_unknown_hosts(run, attempt_id):
        return False
    leave_host(run, attempt_id)
    connect_to_host(run, attempt_id)
    return True


@event(unit="replica_sets")
def accept_host(run: RunState, attempt_id: AttemptId) -> bool:
    """Return whether an attempt uses the connection that it has just opened.

    Otherwise it goes on to the primary that a Sentinel has named, or a standby has turned it away.
    """
    attempt = run.attempts[attempt_id]
    client = get_sending_client(run, attempt_id)
    members = client.members
    server_id = run.connections[attempt.connection_id].server_id
    is_at_sentinel = attempt.hosts_left > 0 and members.asks_hosts != 0
    if not is_at_sentinel and server_id != NULL_ROW_INDEX and run.servers[server_id].is_standby:
        push_operation(run, Event.handle_attempt_end(attempt_id, RequestOutcome.REFUSED))
        return False
    if attempt.hosts_left and members.host_order != HOST_ORDER_FIRST:
        step = int(members.host_order == HOST_ORDER_NEXT)
        members.first_host_index = (attempt.host_index + step) % members.host_count
    attempt.hosts_left = 0
    if is_at_sentinel:
        leave_host(run, attempt_id)
        push_operation(run, Event.connect_to_address(attempt_id, client.resolver.reach_id, 0))
    return not is_at_sentinel


def get_host(run: RunState, attempt_id: AttemptId) -> ReachId:
    """Return the way to the host that an attempt has come to."""
    members = get_sending_client(run, attempt_id).members
    index = run.attempts[attempt_id].host_index % members.host_count
    return ReachId(run.int_lists[members.hosts_offset + index])


def count_addresses(run: RunState, reach: Reach) -> int:
    """Return how many addresses a host has. One that is not found by its name has one."""
    return 1 if reach.dns_mode == DNS_MODE_NONE else count_listed_addresses(run, reach)


def skip_unknown_hosts(run: RunState, attempt_id: AttemptId) -> bool:
    """Move an attempt on to a host that has an address, and return whether there is one."""
    attempt = run.attempts[attempt_id]
    while attempt.hosts_left and not count_addresses(run, run.reaches[get_host(run, attempt_id)]):
        attempt.host_index += 1
        attempt.hosts_left -= 1
    return attempt.hosts_left > 0


def connect_to_host(run: RunState, attempt_id: AttemptId) -> None:
    """Connect to one of the addresses of the host that an attempt has come to."""
    reach_id = get_host(run, attempt_id)
    reach = run.reaches[reach_id]
    index = 0
    if reach.dns_mode == DNS_MODE_ROUND_ROBIN:
        draw = draw_uniform(run, run.attempts[attempt_id].entity_key, DNS_RECORD_CHOICE_RANDOM_KEY)
        index = int(draw * count_addresses(run, reach))
        if reach.dns_address_list_id != NULL_ROW_INDEX:
            tables = conntrack_state_at(run.conntrack_tables_address)
            index = find_backend_of_nth_dns_record(tables, reach.dns_address_list_id, index)
    push_operation(run, Event.connect_to_address(attempt_id, reach_id, index))


def leave_host(run: RunState, attempt_id: AttemptId) -> None:
    """Close an attempt's connection, if it has one, so that it can open another."""
    attempt = run.attempts[attempt_id]
    if attempt.connection_id != NULL_ROW_INDEX:
        run.connections[attempt.connection_id].app.attempt_id = NULL_ROW_INDEX
        close_pooled_connection(run, run.pool_slots[attempt.slot_id])
        release_connection(run, attempt.connection_id)
        attempt.connection_id = NULL_ROW_INDEX
    attempt.failure_reason = Reason.NONE
    # With the old key, a lossy link would drop the new SYN too.
    attempt.entity_key = derive_key(attempt.entity_key, RandomKeyPurpose.ATTEMPT, 0)
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.SYN_RETRY)
