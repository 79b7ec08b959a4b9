"""The delay until an idle CPU runs the thread that receives a message.

A CPU enters a deep idle state only if it stays idle for that state's target residency
(drivers/cpuidle/governors). The time to leave a state is about proportional to that residency: on
Broadwell, it is 10, 40 and 133 us after 20, 100 and 400 us (drivers/idle/intel_idle.c). A thread
prefers the CPU that it last ran on, so the time since its task last ran stands for the idle time of
that CPU.
"""

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.cpu.run_queue import get_core
from netsim.simulation.dataplane.tables import RunState
from netsim.simulation.dataplane.tables.ids import NodeId, Ps, ServerId


def compute_wakeup_delay_ps(
    run: RunState, node_id: NodeId, server_id: ServerId, at_ps: Ps, full_ps: Ps
) -> Ps:
    """Return the part of the delay `full_ps` that a message to a task pays at the time `at_ps`.

    With a `server_id` of `NULL_ROW_INDEX`, the receiver is a process on the node itself.
    """
    node = run.nodes[node_id]
    if node.full_wakeup_after_ps == 0:
        return full_ps
    if not has_idle_core(run, node_id):
        return Ps(0)
    ran_until_ps = node.host_ran_until_ps
    if server_id != NULL_ROW_INDEX:
        ran_until_ps = run.servers[server_id].ran_until_ps
    idle_ps = max(0, at_ps - ran_until_ps)
    if idle_ps >= node.full_wakeup_after_ps:
        return full_ps
    shallow_ps = min(full_ps, node.shallow_wakeup_ps)
    depth_per_mille = 1000 * idle_ps // node.full_wakeup_after_ps
    return shallow_ps + (full_ps - shallow_ps) // 1000 * depth_per_mille


def has_idle_core(run: RunState, node_id: NodeId) -> bool:
    """Return whether any core of a node runs no thread."""
    for core_index in range(run.nodes[node_id].core_count):
        if get_core(run, node_id, core_index).running_thread_id == NULL_ROW_INDEX:
            return True
    return False
