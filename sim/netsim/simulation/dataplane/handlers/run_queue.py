"""One core: where it stands, how long its queue is, and what was done there; which one a thread gets."""

from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.tables import NEVER


def core_number(run, node_id, index):
    """The core of a machine on which a node's core is held: its own, or those of a hypervisor, counted round."""
    node = run.nodes[node_id]
    k = node.core_shift + index
    if k >= node.core_wrap:
        k -= node.core_wrap
    return node.first_core + k


def core_row(run, node_id, index):
    return run.cores[core_number(run, node_id, index)]


def queue_length(run, core):
    """Two for each thread of a core, one for receive work."""
    return (0 if core.thread < 0 else 2 * (1 + core.waiting)) + (core.softirq_until > run.now)


def threads(run, core, kind):
    """How many threads of a core do such work."""
    thread_id, count = core.thread, 0
    if thread_id >= 0:
        count += run.threads[thread_id].kind == kind
    thread_id = core.first_waiting
    for _ in range(core.waiting):
        count += run.threads[thread_id].kind == kind
        thread_id = run.threads[thread_id].next
    return count


def choose_core(run, node_id, last):
    now = run.now
    if last >= 0:
        core = core_row(run, node_id, last)
        if core.thread < 0 and (core.softirq_until <= now or run.nodes[node_id].rfs):
            return last
    best, best_length = 0, 1 << 30
    for index in range(run.nodes[node_id].cores):
        length = queue_length(run, core_row(run, node_id, index))
        if length < best_length:
            best, best_length = index, length
            if length == 0:
                break
    return best


def place_computing(run, node_id):
    """The core for one more thread that computes: with the fewest others of them, then the shortest queue."""
    best, fewest, shortest = 0, NEVER, NEVER
    for index in range(run.nodes[node_id].cores):
        core = core_row(run, node_id, index)
        count, length = threads(run, core, Op.DID_COMPUTE), queue_length(run, core)
        if count < fewest or (count == fewest and length < shortest):
            best, fewest, shortest = index, count, length
    return best


def had(run, core, thread_id, ps):
    """What threads that compute, and those of dockerd, have had of a core is counted."""
    kind, station = run.threads[thread_id].kind, run.stations[core.station]
    if kind == Op.DID_COMPUTE:
        station.computed += ps
    elif kind == Op.DID_DAEMON_WORK:
        station.daemon += ps
