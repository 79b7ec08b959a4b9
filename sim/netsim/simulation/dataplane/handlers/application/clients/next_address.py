"""Decides when a client that cannot connect tries another address of the same name, and which.

The addresses after the first are those that DNS lists at that time, in a random order that is fixed
for the request. `connect.try_next_address` replaces the connection.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import find_backend_of_nth_dns_record
from netsim.simulation.dataplane.handlers.application.attempt import get_sending_client
from netsim.simulation.dataplane.handlers.application.clients.dns import count_listed_addresses
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.upcalls import implements
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.tables import DNS_MODE_ROUND_ROBIN, NEVER, AttemptKind, RunState
from netsim.simulation.dataplane.tables.ids import AttemptId, Ps

ORDER_RANDOM_KEY = hash_name("address order")


def find_next_address(run: RunState, attempt_id: AttemptId) -> int:
    """Return the backend to try if an attempt's handshake fails, or `NULL_ROW_INDEX` for none."""
    attempt = run.attempts[attempt_id]
    if (
        not get_sending_client(run, attempt_id).resolver.next_address_ps
        or not attempt.is_connecting
        or attempt.is_finished
        or attempt.kind != AttemptKind.REQUEST
        or attempt.connection_id == NULL_ROW_INDEX
    ):
        return NULL_ROW_INDEX
    conn = run.connections[attempt.connection_id]
    key = run.requests[attempt.request_id].entity_key
    reach = run.reaches[conn.reach_id]
    if conn.is_closed or reach.dns_mode != DNS_MODE_ROUND_ROBIN:
        return NULL_ROW_INDEX
    first = conn.backend_index
    last_rank = -1.0
    if attempt.failed_address_count:
        first = attempt.first_backend_index
        last_rank = draw_uniform(run, key, ORDER_RANDOM_KEY, conn.backend_index)
    best = NULL_ROW_INDEX
    best_rank = 1.0
    list_id = reach.dns_address_list_id
    for position in range(count_listed_addresses(run, reach)):
        backend = position
        if list_id != NULL_ROW_INDEX:
            tables = conntrack_state_at(run.conntrack_tables_address)
            backend = find_backend_of_nth_dns_record(tables, list_id, position)
        rank = draw_uniform(run, key, ORDER_RANDOM_KEY, backend)
        if backend != first and last_rank < rank < best_rank:
            best, best_rank = backend, rank
    return int(best)


@implements(upcalls.syn_lost)
def get_address_deadline_ps(run: RunState, attempt_id: AttemptId) -> Ps:
    """Return when an attempt gives up the address that it is connecting to, or `NEVER`."""
    if find_next_address(run, attempt_id) == NULL_ROW_INDEX:
        return NEVER
    attempt = run.attempts[attempt_id]
    delay_ps = get_sending_client(run, attempt_id).resolver.next_address_ps
    if delay_ps != NEVER:
        # Before the handshake, `last_used_ps` is when the connect began.
        return run.connections[attempt.connection_id].last_used_ps + delay_ps
    return attempt.deadline_ps - 1 if attempt.has_deadline else NEVER
