"""Which client sends a workload's next request, and when a closed-loop user does."""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.draws import (
    draw_duration_ps,
    draw_residual_duration_ps,
)
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
    hash_name,
)
from netsim.simulation.dataplane.tables import RunState, WorkloadRow, has_exited
from netsim.simulation.dataplane.tables.ids import ClientId, Ps, WorkloadId

THINK_TIME_RANDOM_KEY = hash_name("think")


def select_workload_client(run: RunState, workload: WorkloadRow, number: int) -> ClientId:
    """Choose which of a workload's senders sends request number `number`, in round-robin order.

    Return the ID of that sender's connection pool, or `NULL_ROW_INDEX` if the sender is not running
    or the workload has none.
    """
    if workload.client_count == 0:
        return NULL_ROW_INDEX
    client_id = run.int_lists[workload.client_list_offset + number % workload.client_count]
    return NULL_ROW_INDEX if has_exited(run.clients[client_id].process_epoch) else client_id


@entry_point
def schedule_closed_loop_user_request(
    run: RunState, workload_id: WorkloadId, user_index: int, index: int, extra_delay_ps: Ps
) -> None:
    """Schedule request number `index` of a simulated user, who sends one request at a time.

    It starts after a random think time plus `extra_delay_ps`, unless the workload has ended by
    then.
    """
    workload = run.workloads[workload_id]
    key = derive_key(workload.entity_key, RandomKeyPurpose.USER, user_index)
    think_ps = draw_duration_ps(
        run,
        workload.think_time_distribution,
        key,
        THINK_TIME_RANDOM_KEY,
        index,
    )
    # Users start in the middle of a think time, so that their rate is steady from the start.
    # With a constant think time, the first user sets the phase.
    if index == 0 and (user_index > 0 or not workload.has_constant_think_time):
        think_ps = draw_residual_duration_ps(
            run, workload.think_time_distribution, key, THINK_TIME_RANDOM_KEY
        )
    time_ps = max(run.now_ps, workload.start_ps) + think_ps + extra_delay_ps
    if index == 0:
        workload.present_user_count += 1
    if time_ps >= workload.end_ps:
        workload.present_user_count -= 1
    else:
        key = derive_key(key, RandomKeyPurpose.ARRIVAL, index)
        primitives.schedule_event(
            run,
            time_ps,
            SimultaneousEventPriority.ARRIVAL,
            key,
            Event.start_closed_loop_user_request(workload_id, user_index, index),
        )
