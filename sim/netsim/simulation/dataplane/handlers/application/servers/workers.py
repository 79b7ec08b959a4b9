"""A task's pool of workers, and the queue of requests and health checks that wait for one."""

from netsim.core.jit.records import NULL_ROW_INDEX, init_row
from netsim.results.records.latency_components import LatencyComponent
from netsim.simulation.dataplane.handlers.application.attempt import (
    get_server_id,
    release_attempt,
    retain_attempt,
)
from netsim.simulation.dataplane.handlers.application.latency_breakdown import (
    add_elapsed_time_to_latency,
)
from netsim.simulation.dataplane.handlers.cpu.threads import create_thread
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.primitives import push_operation
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import NEVER, RunState, ServerRow, has_exited
from netsim.simulation.dataplane.tables.allocation import allocate_row
from netsim.simulation.dataplane.tables.failures import ServingPhase
from netsim.simulation.dataplane.tables.ids import AttemptId, HealthCheckId, Ps, ServerId, WorkerId


def acquire_worker(run: RunState, attempt_id: AttemptId, op: int) -> None:
    """Assign one of the server's worker threads to a request, or queue it if all are busy.

    `op` is the opcode of the step that the worker then performs: processing or responding.
    """
    server_id = get_server_id(run, attempt_id)
    server = run.servers[server_id]
    primitives.count_arrival_at_resource(run, server.resource_counters_id)
    worker_id = take_idle_worker(run, server_id)
    if worker_id != NULL_ROW_INDEX:
        assign_worker(run, worker_id, run.now_ps, attempt_id, op)
    else:
        retain_attempt(run, attempt_id)
        run.attempts[attempt_id].serving_phase = ServingPhase.QUEUED
        primitives.append_queue_entry(run, server.waiting_attempts, run.now_ps, attempt_id, op)


def take_idle_worker(run: RunState, server_id: ServerId) -> WorkerId:
    """Take a worker from a server's pool, and return the worker's ID.

    The worker that became idle last is preferred. If none is idle, a new one is created. Return
    `NULL_ROW_INDEX` if the server has reached its worker limit or has exited, or if none of its
    processes can take a request.
    """
    if run.servers[server_id].has_life_cycle:
        return primitives.call_unit(run, Event.take_worker_of_process(server_id))
    return take_any_worker(run, server_id)


def take_any_worker(run: RunState, server_id: ServerId) -> WorkerId:
    """Do the work of `take_idle_worker` without regard to processes."""
    server = run.servers[server_id]
    worker_id = server.first_idle_worker_id
    if worker_id != NULL_ROW_INDEX:
        server.first_idle_worker_id = run.workers[worker_id].next_free_id
        return worker_id
    if server.worker_count >= server.max_workers or has_exited(server.process_epoch):
        return NULL_ROW_INDEX
    worker_id = allocate_row(run, run.workers)
    key = derive_key(server.entity_key, RandomKeyPurpose.WORKER, server.worker_count)
    init_row(
        run.workers[worker_id],
        thread_id=create_thread(run, key, server.node_id, server.quota_id, server_id),
        previously_created_worker_id=server.newest_worker_id,
    )
    server.newest_worker_id = worker_id
    server.worker_count += 1
    return worker_id


def assign_worker(
    run: RunState,
    worker_id: WorkerId,
    worker_wait_started_at_ps: Ps,
    attempt_id: AttemptId,
    op: int,
) -> None:
    """Mark one of a server's worker threads as busy with a request that was waiting for it.

    `op` is the opcode of the step that the worker performs next: processing or responding.
    """
    run.workers[worker_id].busy_since_ps = run.now_ps
    run.attempts[attempt_id].worker_wait_started_at_ps = worker_wait_started_at_ps
    run.attempts[attempt_id].worker_id = worker_id
    run.workers[worker_id].attempt_id = attempt_id
    primitives.push_operation(run, (op, attempt_id, worker_id, 0))


def assign_worker_to_health_check(
    run: RunState, worker_id: WorkerId, deadline_ps: Ps, check_id: HealthCheckId
) -> None:
    """Make a server's worker thread start to handle the request of a Docker health check.

    `deadline_ps` is the timeout of the check that sent the request. If that check has already
    ended, the worker still does the work, but its result is ignored.
    """
    run.workers[worker_id].busy_since_ps = run.now_ps
    run.workers[worker_id].attempt_id = NULL_ROW_INDEX
    if run.health_checks[check_id].timer_at_ps == deadline_ps:
        run.health_checks[check_id].worker_id = worker_id
    primitives.push_operation(run, Event.start_check_request(check_id, worker_id))


def assign_worker_to_next_in_queue(run: RunState, server: ServerRow, worker_id: WorkerId) -> None:
    """Hand a worker the request or health check that has waited longest at its server."""
    queued_at_ps, attempt_id, op = primitives.pop_linked_queue_front(run, server.waiting_attempts)
    if op == Event.start_check_request.opcode:
        assign_worker_to_health_check(run, worker_id, queued_at_ps, attempt_id)
    else:
        assign_worker(run, worker_id, queued_at_ps, attempt_id, op)
        release_attempt(run, attempt_id)


def record_worker_wait(run: RunState, attempt_id: AttemptId) -> None:
    """Record how long a request has waited in the server's queue for a free worker thread."""
    worker_wait_started_at_ps = run.attempts[attempt_id].worker_wait_started_at_ps
    primitives.record_queueing_delay(
        run,
        run.servers[get_server_id(run, attempt_id)].resource_counters_id,
        worker_wait_started_at_ps,
        run.now_ps - worker_wait_started_at_ps,
    )
    add_elapsed_time_to_latency(run, attempt_id, LatencyComponent.QUEUE_WORKERS)


def push_release_worker_operation(run: RunState, attempt_id: AttemptId) -> None:
    """Free the server's worker thread that handles a request, once the current handler returns."""
    run.workers[run.attempts[attempt_id].worker_id].attempt_id = NULL_ROW_INDEX
    push_operation(
        run,
        Event.release_worker(get_server_id(run, attempt_id), run.attempts[attempt_id].worker_id),
    )


@event()
def release_worker(run: RunState, server_id: ServerId, worker_id: WorkerId) -> None:
    """Release a server worker from its current request.

    The worker takes the next request in the server's queue. If the queue is empty, the worker
    becomes idle.
    """
    server = run.servers[server_id]
    resource_counters_id = server.resource_counters_id
    run.resources[resource_counters_id].served_count += 1
    worker = run.workers[worker_id]
    primitives.record_busy_time(run, resource_counters_id, worker.busy_since_ps, run.now_ps)
    if server.waiting_attempts.head != NULL_ROW_INDEX and not server.has_life_cycle:
        assign_worker_to_next_in_queue(run, server, worker_id)
        return
    worker.busy_since_ps = NEVER
    worker.next_free_id = server.first_idle_worker_id
    server.first_idle_worker_id = worker_id
    if server.has_life_cycle:
        primitives.call_unit(run, Event.release_process(server_id, worker.process_id))


@event()
def start_worker_for_queued_request(run: RunState, server_id: ServerId) -> None:
    """Give new workers, one at a time, to the requests that have waited for a process to start."""
    server = run.servers[server_id]
    if server.waiting_attempts.head == NULL_ROW_INDEX:
        return
    worker_id = take_idle_worker(run, server_id)
    if worker_id != NULL_ROW_INDEX:
        assign_worker_to_next_in_queue(run, server, worker_id)
        schedule_worker_start(run, server_id)


def schedule_worker_start(run: RunState, server_id: ServerId) -> None:
    """Schedule `start_worker_for_queued_request` for the next instant."""
    primitives.schedule_event(
        run,
        run.now_ps + 1,
        SimultaneousEventPriority.CONTROL,
        run.servers[server_id].entity_key,
        Event.start_worker_for_queued_request(server_id),
    )
