"""Worker processes that come and go: a pool that follows the load, and limits of requests.

A request needs a worker of a process that is ready. The processes take turns, as they do at a
shared listening socket. The pool follows PHP-FPM's fpm_pctl_perform_idle_server_maintenance.
"""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.handlers.application.servers.workers import (
    assign_worker_to_next_in_queue,
    schedule_worker_start,
    take_any_worker,
)
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import draw_uniform
from netsim.simulation.dataplane.handlers.engine.opcodes import NotificationKind
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import SimultaneousEventPriority, hash_name
from netsim.simulation.dataplane.tables import NEVER, RunState, ServerRow, has_exited
from netsim.simulation.dataplane.tables.applications import LifeCycleRow, ProcessRow
from netsim.simulation.dataplane.tables.ids import ProcessId, Ps, ServerId, WorkerId

LIFE_CYCLE_RANDOM_KEY = hash_name("life cycle")
#: FPM_IDLE_SERVER_MAINTENANCE_HEARTBEAT, and the default of pm.max_spawn_rate.
TICK_PS, MAX_SPAWN_LIMIT = PS_PER_S, 32


def draw_below(run: RunState, server: ServerRow, count: int) -> int:
    """Draw the next random integer below `count` for the life cycle of a task."""
    cycle = run.life_cycles[server.life_cycle_id]
    cycle.draw_count += 1
    draw = draw_uniform(run, server.entity_key, LIFE_CYCLE_RANDOM_KEY, cycle.draw_count)
    return int(count * draw)


def get_process(run: RunState, cycle: LifeCycleRow, index: int) -> ProcessRow:
    """Return a task's process by its position."""
    return run.processes[ProcessId(cycle.first_process_id + index)]


def start_process(run: RunState, server: ServerRow, process: ProcessRow, ready_at_ps: Ps) -> None:
    """Give a new process its limit of requests."""
    cycle = run.life_cycles[server.life_cycle_id]
    process.ready_at_ps = ready_at_ps
    process.requests_left = cycle.max_requests + draw_below(run, server, cycle.jitter + 1)


@entry_point
def start_life_cycle(run: RunState, server_id: ServerId, is_long_running: int) -> None:
    """Start the processes of a task. Those of a long-running one have all served equally long."""
    server = run.servers[server_id]
    cycle = run.life_cycles[server.life_cycle_id]
    served = draw_below(run, server, cycle.max_requests) if is_long_running else 0
    for index in range(cycle.process_count):
        process = get_process(run, cycle, index)
        process.busy_count = 0
        process.ready_at_ps = NEVER
        if index < cycle.start_count:
            start_process(run, server, process, run.now_ps)
            process.requests_left -= served
    cycle.used_count = cycle.start_count
    cycle.spawn_limit = 1
    if cycle.min_spare:
        delay_ps = 1 + draw_below(run, server, TICK_PS) if is_long_running else TICK_PS
        schedule_tick(run, server_id, Ps(delay_ps))


def schedule_tick(run: RunState, server_id: ServerId, delay_ps: Ps) -> None:
    """Set the timer at which a pool next counts its idle processes."""
    server = run.servers[server_id]
    at_ps = run.now_ps + delay_ps
    run.life_cycles[server.life_cycle_id].tick_at_ps = at_ps
    priority = SimultaneousEventPriority.CONTROL
    primitives.schedule_event(run, at_ps, priority, server.entity_key, Event.resize_pool(server_id))


def spawn_process(run: RunState, server: ServerRow) -> None:
    """Fork one more process, unless all of them run."""
    cycle = run.life_cycles[server.life_cycle_id]
    for index in range(cycle.process_count):
        process = get_process(run, cycle, index)
        if process.ready_at_ps == NEVER and process.busy_count == 0:
            start_process(run, server, process, run.now_ps)
            cycle.used_count = max(cycle.used_count, index + 1)
            return


@event(unit="life_cycles")
def resize_pool(run: RunState, server_id: ServerId) -> None:
    """End an idle process if a pool has too many, or start some if it has too few."""
    server = run.servers[server_id]
    cycle = run.life_cycles[server.life_cycle_id]
    if has_exited(server.process_epoch) or cycle.tick_at_ps != run.now_ps:
        return
    idle_count = 0
    last_idle = 0
    for index in range(cycle.used_count):
        process = get_process(run, cycle, index)
        if process.ready_at_ps <= run.now_ps and process.busy_count == 0:
            idle_count += 1
            last_idle = index
    if idle_count < cycle.min_spare:
        for _ in range(min(cycle.spawn_limit, cycle.min_spare - idle_count)):
            spawn_process(run, server)
        cycle.spawn_limit = min(2 * cycle.spawn_limit, MAX_SPAWN_LIMIT)
        schedule_worker_start(run, server_id)
    else:
        cycle.spawn_limit = 1
    if idle_count > cycle.max_spare:
        get_process(run, cycle, last_idle).ready_at_ps = NEVER
    schedule_tick(run, server_id, Ps(TICK_PS))


def find_free_process(run: RunState, cycle: LifeCycleRow) -> int:
    """Return the position of the next process that can take a request, or `NULL_ROW_INDEX`."""
    for step in range(cycle.used_count):
        index = (cycle.turn + 1 + step) % cycle.used_count
        process = get_process(run, cycle, index)
        if process.ready_at_ps <= run.now_ps and process.busy_count < cycle.workers_per_process:
            return index
    return NULL_ROW_INDEX


@event(unit="life_cycles")
def take_worker_of_process(run: RunState, server_id: ServerId) -> WorkerId:
    """Return a worker of a process that is ready, or `NULL_ROW_INDEX`, and count its request."""
    server = run.servers[server_id]
    cycle = run.life_cycles[server.life_cycle_id]
    index = find_free_process(run, cycle)
    # A pool that has had this load for long has grown already, so the warm-up does not wait.
    if index == NULL_ROW_INDEX and cycle.min_spare and run.now_ps < 0 and cycle.used_count:
        spawn_process(run, server)
        index = find_free_process(run, cycle)
    if index == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    worker_id = take_any_worker(run, server_id)
    if worker_id == NULL_ROW_INDEX:
        return NULL_ROW_INDEX
    cycle.turn = index
    run.workers[worker_id].process_id = ProcessId(cycle.first_process_id + index)
    process = get_process(run, cycle, index)
    process.busy_count += 1
    process.requests_left -= 1
    if cycle.max_requests and process.requests_left <= 0:
        process.ready_at_ps = NEVER
    return worker_id


@event(unit="life_cycles")
def release_process(run: RunState, server_id: ServerId, process_id: ProcessId) -> None:
    """End a request of a process, replace it if that was its last, and serve the queue."""
    server = run.servers[server_id]
    cycle = run.life_cycles[server.life_cycle_id]
    process = run.processes[process_id]
    process.busy_count -= 1
    if process.ready_at_ps == NEVER and process.busy_count == 0:
        if cycle.exits:
            primitives.notify(run, NotificationKind.REQUEST_LIMIT_REACHED, server_id, 0)
            return
        start_process(run, server, process, run.now_ps + cycle.replacement_ps)
        ready = Event.finish_replacement(server_id)
        priority = SimultaneousEventPriority.CONTROL
        primitives.schedule_event(run, process.ready_at_ps, priority, server.entity_key, ready)
    if server.waiting_attempts.head != NULL_ROW_INDEX:
        worker_id = take_worker_of_process(run, server_id)
        if worker_id != NULL_ROW_INDEX:
            assign_worker_to_next_in_queue(run, server, worker_id)


@event(unit="life_cycles")
def finish_replacement(run: RunState, server_id: ServerId) -> None:
    """Let a new process serve the queue. Its workers were not idle while it loaded."""
    server = run.servers[server_id]
    cycle = run.life_cycles[server.life_cycle_id]
    if has_exited(server.process_epoch):
        return
    if cycle.counts_absence:
        since_ps = run.now_ps - cycle.replacement_ps
        for _ in range(cycle.workers_per_process):
            primitives.record_busy_time(run, server.resource_counters_id, since_ps, run.now_ps)
    schedule_worker_start(run, server_id)
