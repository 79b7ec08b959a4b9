"""Active health checks, with which a proxy finds dead backends before Swarm does.

A probe is a request on a new connection, so it meets the same faults and queues as any other.
"""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.linux.conntrack.layout import conntrack_state_at
from netsim.network.linux.conntrack.names import is_destination_available
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.clients.requests import start_request
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import RunState, has_exited
from netsim.simulation.dataplane.tables.ids import BackendId, ClientId, Ps


@entry_point
def schedule_probe(run: RunState, backend_id: BackendId) -> None:
    """Schedule a backend's next probe, a whole number of intervals from its `due_ps`."""
    check = run.backends[backend_id].active
    wait_ps = check.interval_ps - (run.now_ps - check.due_ps) % check.interval_ps
    check.due_ps = run.now_ps + wait_ps
    phase = SimultaneousEventPriority.ARRIVAL
    primitives.schedule_event(
        run, check.due_ps, phase, check.entity_key, Event.queue_probe(backend_id)
    )


@event(unit="proxy_checks")
def queue_probe(run: RunState, backend_id: BackendId) -> None:
    """Send a probe that is due, or let it wait for the earlier ones of a sequential check."""
    queue = run.backends[run.backends[backend_id].active.queue_owner_id].active.due_backends
    if queue.head == NULL_ROW_INDEX:
        primitives.push_operation(run, Event.send_probe(backend_id))
    primitives.append_queue_entry(run, queue, backend_id)


@event(unit="proxy_checks")
def send_probe(run: RunState, backend_id: BackendId) -> None:
    """Probe a backend. A proxy that has exited, or does not list it, forgets its state instead.

    A backend that has not passed a probe since it was listed is ejected by its first failure
    (measured with HAProxy 3.0, tests/data/swarm_lab/api).
    """
    check = run.backends[backend_id].active
    tables = conntrack_state_at(run.conntrack_tables_address)
    if has_exited(run.clients[check.probe_client_id].process_epoch) or (
        check.address_list_id != NULL_ROW_INDEX
        and not is_destination_available(
            tables, check.address_list_id, check.backend_number, run.now_ps
        )
    ):
        check.is_down = 0
        finish_probe(run, backend_id, RequestOutcome.COMPLETED)
        check.streak = check.failures - 1
        return
    check.probe_count += 1
    key = derive_key(check.entity_key, RandomKeyPurpose.ARRIVAL, check.probe_count)
    start_request(run, check.probe_client_id, key, NULL_ROW_INDEX, backend_id)


@event(unit="proxy_checks")
def finish_probe(run: RunState, backend_id: BackendId, outcome: int) -> None:
    """Eject or restore a backend after enough equal results, and go on with the next probe."""
    check = run.backends[backend_id].active
    has_failed = int(outcome != RequestOutcome.COMPLETED)
    check.streak = 0 if has_failed == check.is_down else check.streak + 1
    if check.streak == (check.failures if has_failed else check.successes):
        check.is_down, check.streak = has_failed, 0
        if has_failed and check.closed_client_number:
            pool_id = ClientId(check.closed_client_number - 1)
            primitives.push_operation(run, Event.close_connections_to_member(pool_id, 0))
    if check.is_interval_from_end:
        check.due_ps = run.now_ps
    phase = SimultaneousEventPriority.ARRIVAL
    if run.now_ps - check.due_ps >= check.interval_ps:  # As with Go's ticker, one tick is kept.
        check.due_ps = run.now_ps - (run.now_ps - check.due_ps) % check.interval_ps
        primitives.schedule_after(
            run, Ps(1), phase, check.entity_key, Event.queue_probe(backend_id)
        )
    else:
        schedule_probe(run, backend_id)
    queue = run.backends[check.queue_owner_id].active.due_backends
    primitives.pop_linked_queue_front(run, queue)
    if queue.head != NULL_ROW_INDEX:
        following = Event.send_probe(run.queue_entries[queue.head].first)
        primitives.schedule_after(run, Ps(1), phase, check.entity_key + 1, following)
