"""Locates cores, measures their load, and chooses the core for a waking thread."""

from netsim.core.jit.records import NULL_ROW_INDEX, LinkedQueueHeadAndTail
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.tables import NEVER, CpuCore, RunState
from netsim.simulation.dataplane.tables.ids import CoreId, NodeId, Ps, ThreadId


def get_core_id(run: RunState, node_id: NodeId, core_index: int) -> CoreId:
    """Return the simulation-wide ID of the core that has index `core_index` within a node.

    A VM uses consecutive cores of its hypervisor, continuing with the first core after the last.
    """
    node = run.nodes[node_id]
    offset = node.first_core_index_in_machine + core_index
    if offset >= node.machine_core_count:
        offset -= node.machine_core_count
    return node.first_core_id + offset


def get_core(run: RunState, node_id: NodeId, core_index: int) -> CpuCore:
    """Return the scheduler state of the CPU core that has index `core_index` within a node."""
    return run.cores[get_core_id(run, node_id, core_index)]


def compute_core_load_score(run: RunState, core: CpuCore) -> int:
    """Return a number that ranks how busy a core is, for choosing where a thread should run.

    Each runnable thread counts 2, and softirq work counts 1. An idle core scores 0.
    """
    return (
        0 if core.running_thread_id == NULL_ROW_INDEX else 2 * (1 + core.waiting_thread_count)
    ) + (core.softirq_until_ps > run.now_ps)


def count_core_threads_by_work_kind(run: RunState, core: CpuCore, completion_opcode: int) -> int:
    """Count the running and waiting threads on a core that do one kind of work.

    The kind is identified by `completion_opcode`, the operation that runs when the work is done.
    """
    thread_id = core.running_thread_id
    count = 0
    if thread_id != NULL_ROW_INDEX:
        count += run.threads[thread_id].completion_opcode == completion_opcode
    thread_id = core.first_waiting_thread_id
    for _ in range(core.waiting_thread_count):
        count += run.threads[thread_id].completion_opcode == completion_opcode
        thread_id = run.threads[thread_id].next_waiting_thread_id
    return count


def choose_core(run: RunState, node_id: NodeId, previous_index: int) -> int:
    """Choose the core of a node on which a waking thread will run, and return the core's index.

    The thread returns to its previous core, `previous_index`, if that core is idle. Otherwise it
    gets the least loaded core.
    """
    now_ps = run.now_ps
    if previous_index >= 0:
        core = get_core(run, node_id, previous_index)
        if core.running_thread_id == NULL_ROW_INDEX and (
            core.softirq_until_ps <= now_ps or run.nodes[node_id].uses_rfs
        ):
            return previous_index
    best = 0
    best_length = 1 << 30
    for core_index in range(run.nodes[node_id].core_count):
        length = compute_core_load_score(run, get_core(run, node_id, core_index))
        if length < best_length:
            best, best_length = core_index, length
            if length == 0:
                break
    return best


def can_migrate(run: RunState, thread_id: ThreadId, node_id: NodeId) -> bool:
    """Return whether an idle core of a node may take a waiting thread.

    Background threads stay evenly spread, and those of other VMs stay on their own cores. As in
    Linux's `can_migrate_task`, the threads of a throttled task stay too.
    """
    thread = run.threads[thread_id]
    return (
        thread.node_id == node_id
        and thread.completion_opcode != Event.finish_background_work.opcode
        and (
            thread.quota_id == NULL_ROW_INDEX
            or run.cpu_quotas[thread.quota_id].throttled_thread_count == 0
        )
    )


def find_thread_to_pull(run: RunState, node_id: NodeId) -> ThreadId:
    """Return a node's waiting thread on the core with the longest queue, or `NULL_ROW_INDEX`."""
    best_id, longest = NULL_ROW_INDEX, 0
    for core_index in range(run.nodes[node_id].core_count):
        core = get_core(run, node_id, core_index)
        thread_id = core.first_waiting_thread_id
        for _ in range(core.waiting_thread_count if core.waiting_thread_count > longest else 0):
            if can_migrate(run, thread_id, node_id):
                best_id = thread_id
                longest = core.waiting_thread_count
                break
            thread_id = run.threads[thread_id].next_waiting_thread_id
    return best_id


def choose_core_for_background_thread(run: RunState, node_id: NodeId) -> int:
    """Choose the core of a node for a new background thread, and return the core's index.

    The core with the fewest background threads is chosen. Ties go to the least loaded core.
    """
    best = 0
    fewest = int(NEVER)
    shortest = int(NEVER)
    for core_index in range(run.nodes[node_id].core_count):
        core = get_core(run, node_id, core_index)
        count = count_core_threads_by_work_kind(run, core, Event.finish_background_work.opcode)
        length = compute_core_load_score(run, core)
        if count < fewest or (count == fewest and length < shortest):
            best, fewest, shortest = core_index, count, length
    return best


def compute_mean_threads_per_core(run: RunState, node_id: NodeId, waking_count: int) -> int:
    """Return the average number of runnable threads per core of a node, rounded up.

    `waking_count` threads that are about to become runnable are included.
    """
    core_count = run.nodes[node_id].core_count
    total = waking_count
    for core_index in range(core_count):
        total += get_core(run, node_id, core_index).runnable_thread_count
    return -(-total // core_count)


def append_thread(run: RunState, queue: LinkedQueueHeadAndTail, thread_id: ThreadId) -> None:
    """Add a thread that is on no core to the end of a queue."""
    run.threads[thread_id].next_waiting_thread_id = NULL_ROW_INDEX
    if queue.head == NULL_ROW_INDEX:
        queue.head = thread_id
    else:
        run.threads[queue.tail].next_waiting_thread_id = thread_id
    queue.tail = thread_id


def prepend_thread(run: RunState, queue: LinkedQueueHeadAndTail, thread_id: ThreadId) -> None:
    """Add a thread that is on no core to the front of a queue."""
    run.threads[thread_id].next_waiting_thread_id = queue.head
    if queue.head == NULL_ROW_INDEX:
        queue.tail = thread_id
    queue.head = thread_id


def pop_thread(run: RunState, queue: LinkedQueueHeadAndTail) -> ThreadId:
    """Remove the first thread of a nonempty queue, and return its ID."""
    thread_id = queue.head
    queue.head = run.threads[thread_id].next_waiting_thread_id
    return thread_id


def record_cpu_usage(run: RunState, core: CpuCore, thread_id: ThreadId, cpu_ps: Ps) -> None:
    """Add `cpu_ps` that a thread has just used to the CPU usage statistics of its task.

    The core also keeps separate totals for tasks' background threads and for dockerd.
    """
    server_id = run.threads[thread_id].server_id
    if server_id != NULL_ROW_INDEX:
        measured_ps = min(run.now_ps, run.duration_ps) - max(run.now_ps - cpu_ps, 0)
        run.servers[server_id].cpu_ps += max(0, measured_ps)
        run.servers[server_id].ran_until_ps = run.now_ps
    else:
        run.nodes[run.threads[thread_id].node_id].host_ran_until_ps = run.now_ps
    completion_opcode = run.threads[thread_id].completion_opcode
    resource = run.resources[core.resource_counters_id]
    if completion_opcode == Event.finish_background_work.opcode:
        resource.background_cpu_ps += cpu_ps
    elif completion_opcode == Event.finish_dockerd_work.opcode:
        resource.dockerd_cpu_ps += cpu_ps
