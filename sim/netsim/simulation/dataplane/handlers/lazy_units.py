"""The handlers that only some scenarios need. They are compiled on demand and called by address.

All units have the signature that `LazilyCompiledFunction` requires: `run` and three integers.
"""

from __future__ import annotations

from functools import partial

from netsim.core.jit.compiled import LazilyCompiledFunction
from netsim.network.linux.ipvs import dispatch
from netsim.scenario.call_graph import has_conditional_calls, iter_callers
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.handlers import (
    connection_manager,
    health_checks,
    message_queues,
    route_choice,
    sessions,
    udp,
)
from netsim.simulation.dataplane.handlers.bulk import (
    finish_bulk_flow,
    finish_skb_read,
    receive_bulk_skb,
    send_bulk_data,
    start_bulk_flow,
)
from netsim.simulation.dataplane.handlers.link_faults import (
    is_entering_node_without_floating_vip,
    reset_or_drop_skb_after_vip_move,
    transmit_with_faults,
)
from netsim.simulation.dataplane.handlers.opcodes import Opcode, RequestDecision
from netsim.simulation.dataplane.handlers.prefetch import advance_prefetching
from netsim.simulation.dataplane.tables import NO_FLOATING_VIP, RunState

compile_on_demand = partial(LazilyCompiledFunction, root_row=RunState)

dispatch_health_check_event = compile_on_demand(health_checks.handle_health_check_op)
dispatch_connection_manager_operation = compile_on_demand(connection_manager.dispatch_operation)


@compile_on_demand
def dispatch_bulk_flow_operation(
    run: RunState, op: int, operated_on_row_id: int, operand: int
) -> int:
    """Call the handler for the opcode `op` of a bulk TCP transfer.

    `operated_on_row_id` is the ID of the object to act on, such as a packet or a request, and the
    meaning of any operand depends on the opcode. `Opcode.START_BULK_FLOW` returns the new flow's
    request ID, and all other opcodes return 0.
    """
    if op == Opcode.SKB_DELIVERED:
        receive_bulk_skb(run, skb_id=operated_on_row_id)
    elif op == Opcode.SEND_REQUEST:
        send_bulk_data(run, attempt_id=operated_on_row_id)
    elif op == Opcode.END_ATTEMPT:
        finish_bulk_flow(run, attempt_id=operated_on_row_id, outcome=operand)
    elif op == Opcode.SKB_READ_DONE:
        finish_skb_read(run, transfer_id=operated_on_row_id)
    else:
        return start_bulk_flow(run, workload_id=operated_on_row_id, flow_index=operand)
    return 0


@compile_on_demand
def run_transmit_with_link_faults(run: RunState, skb_id: int, hop_id: int, _unused: int) -> int:
    """Send a packet buffer (skb) over a link while faults or an IP failover may affect it.

    Return a `DropCause`, which is `NONE` if the caller has no loss to handle. The last parameter
    only pads the signature, which all separately compiled handlers share.
    """
    if run.floating_vip_node_id != NO_FLOATING_VIP and is_entering_node_without_floating_vip(
        run, skb_id
    ):
        return reset_or_drop_skb_after_vip_move(run, skb_id)
    return transmit_with_faults(run, skb_id, hop_id)


@compile_on_demand
def dispatch_udp_operation(run: RunState, op: int, operated_on_row_id: int, operand: int) -> int:
    """Call the handler for the opcode `op` of a UDP workload, such as sending a datagram.

    `operated_on_row_id` is the ID of the object to act on, such as a packet or a request, and the
    meaning of any operand depends on the opcode. Return the handler's result, or 0 if it has none.
    """
    if op == Opcode.REQUEST_ARRIVAL:
        return udp.create_datagram(run, workload_id=operated_on_row_id, index=operand)
    if op == Opcode.RX_RING_ARRIVAL:
        return udp.choose_datagram_backend(run, skb_id=operated_on_row_id)
    if op == Opcode.SEND_DATAGRAM:
        udp.start_datagram_send(run, attempt_id=operated_on_row_id)
    elif op == Opcode.DATAGRAM_SEND_DONE:
        udp.send_datagram_into_network(run, attempt_id=operated_on_row_id, route_id=operand)
    elif op == Opcode.SKB_DELIVERED:
        udp.receive_datagram(run, skb_id=operated_on_row_id)
    else:
        udp.fail_dropped_datagram(run, skb_id=operated_on_row_id, cause=operand)
    return 0


@compile_on_demand
def dispatch_per_request_decision(
    run: RunState, choice: int, operated_on_row_id: int, operand: int
) -> int:
    """Make a decision about one request, such as its URL route or backend, and return it.

    `choice` is the `RequestDecision` to make. It determines which function of `route_choice`
    receives `operated_on_row_id` and `operand` as its arguments.
    """
    if choice == RequestDecision.COMPUTE_RETRY_LIMIT:
        return route_choice.update_health_and_get_retry_limit(
            run, attempt_id=operated_on_row_id, outcome=operand
        )
    if choice == RequestDecision.SELECT_NEAREST_ADDRESS:
        return route_choice.select_nearest_address(
            run, attempt_id=operated_on_row_id, default_index=operand
        )
    if choice == RequestDecision.DRAW_URL_ROUTE:
        return route_choice.draw_url_route_index(run, client_id=operated_on_row_id, key=operand)
    if choice == RequestDecision.SELECT_DISCOVERED_BACKEND:
        return route_choice.select_discovered_backend(run, request_id=operated_on_row_id)
    return route_choice.decide_conditional_call(
        run, attempt_id=operated_on_row_id, call_index=operand
    )


@compile_on_demand
def dispatch_message_queue_operation(
    run: RunState, op: int, operated_on_row_id: int, operand: int
) -> int:
    """Publish a message to a message queue, or finish delivering one, depending on `op`.

    Publishing takes the IDs of a request attempt and a queue, and returns 0 if the publisher must
    wait for space, otherwise 1. Finishing takes a request ID and its outcome, and returns 0.
    """
    if op == Opcode.START_NEXT_DOWNSTREAM_CALLS:
        return message_queues.publish_message(run, attempt_id=operated_on_row_id, queue_id=operand)
    message_queues.finish_message_delivery(run, request_id=operated_on_row_id, outcome=operand)
    return 0


@compile_on_demand
def dispatch_session_operation(
    run: RunState, op: int, operated_on_row_id: int, outcome: int
) -> None:
    """Call the handler for an event of a long-lived session, such as a WebSocket.

    Depending on the `Opcode` `op`, `operated_on_row_id` is a session whose timer has fired, a
    request attempt that got a response, or a session's finished opening request. For the last two,
    `outcome` is the `RequestOutcome`.
    """
    if op == Opcode.SESSION_TIMER:
        sessions.handle_timer(run, session_id=operated_on_row_id)
    elif op == Opcode.END_ATTEMPT:
        sessions.move_connection_to_session(run, attempt_id=operated_on_row_id, outcome=outcome)
    else:
        sessions.finish_session_connect_attempt(run, request_id=operated_on_row_id, outcome=outcome)


@compile_on_demand
def run_prefetch(run: RunState, _unused_1: int, _unused_2: int, _unused_3: int) -> None:
    """Speed up the simulator by loading the data of the next events into the real CPU's cache.

    The unused parameters pad the signature, which all separately compiled handlers share.
    """
    advance_prefetching(run)


#: Up to this many nodes, all rows stay in the CPU cache and prefetching only costs time.
MAX_NODES_WITHOUT_PREFETCH = 32
LAZILY_COMPILED_IPVS_SCHEDULERS = tuple(
    unit
    for name in dispatch.SCHEDULER_NAMES
    for unit in dispatch.get_compiled_scheduler_functions(name).values()
)
ALL_LAZILY_COMPILED_HANDLERS = (
    dispatch_message_queue_operation,
    dispatch_session_operation,
    dispatch_bulk_flow_operation,
    dispatch_udp_operation,
    run_transmit_with_link_faults,
    dispatch_per_request_decision,
    dispatch_health_check_event,
    dispatch_connection_manager_operation,
    run_prefetch,
    *LAZILY_COMPILED_IPVS_SCHEDULERS,
)


def select_lazy_handlers_needed_at_start(scenario: Scenario) -> dict[str, LazilyCompiledFunction]:
    """Return the separately compiled event handlers, such as UDP's, that a scenario uses.

    Each key is the `RunState` field in which the address of the handler's code must be stored.
    """
    loads = scenario.load.values()
    units = (
        (
            "bulk_flow_handler_address",
            dispatch_bulk_flow_operation,
            any(load.bulk is not None for load in loads),
        ),
        (
            "udp_handler_address",
            dispatch_udp_operation,
            any(load.datagram is not None for load in loads),
        ),
        (
            "request_decision_handler_address",
            dispatch_per_request_decision,
            has_conditional_calls(scenario),
        ),
        ("message_queue_handler_address", dispatch_message_queue_operation, bool(scenario.queues)),
        ("session_handler_address", dispatch_session_operation, bool(scenario.sessions)),
        (
            "connection_manager_handler_address",
            dispatch_connection_manager_operation,
            any(caller.connection.needs_connection_manager for _, caller in iter_callers(scenario)),
        ),
        (
            "prefetch_handler_address",
            run_prefetch,
            len(scenario.node_names()) > MAX_NODES_WITHOUT_PREFETCH,
        ),
    )
    return {field: unit for field, unit, used in units if used}


def list_lazy_handlers_to_precompile(scenario: Scenario) -> list[LazilyCompiledFunction]:
    """Return the optional event handlers that should be compiled before a scenario runs.

    Handlers that are not listed are compiled when they are first used.
    """
    units = list(select_lazy_handlers_needed_at_start(scenario).values())
    # The analysis simulates a node failure if there is more than one node.
    if (
        scenario.has_task_changes
        or scenario.outside.has_packet_faults
        or len(scenario.node_names()) > 1
    ) and scenario.workloads:
        units.append(run_transmit_with_link_faults)
    if any(service.enabled_healthcheck for service in scenario.services.values()):
        units.append(dispatch_health_check_event)
    for scheduler in {service.ipvs.scheduler for service in scenario.services.values()} & set(
        dispatch.SCHEDULER_NAMES
    ):
        units += dispatch.get_compiled_scheduler_functions(scheduler).values()
    return units
