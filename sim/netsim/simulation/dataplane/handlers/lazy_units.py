"""What only some scenarios need of the loop: compiled for those alone, and called by address (`netsim.core.jit.compiled.LazyUnit`)."""

from __future__ import annotations

from netsim.core.jit.compiled import LazyUnit
from netsim.network.linux.ipvs import dispatch
from netsim.scenario.call_graph import has_conditional_calls
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane.handlers import message_queues, udp
from netsim.simulation.dataplane.handlers import route_choice as chosen
from netsim.simulation.dataplane.handlers.bulk import (
    begin_flow,
    end_flow,
    flow_arrived,
    send_flow,
    skb_read,
)
from netsim.simulation.dataplane.handlers.link_faults import elsewhere, troubled_link, turned_away
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.prefetch import look_ahead
from netsim.simulation.dataplane.tables import run_at


@LazyUnit
def bulk(memory, op, a, b):
    """An operation of a bulk flow. Of a flow that starts: its request, -1 if its source is gone."""
    run = run_at(memory)
    if op == Op.ARRIVED:
        flow_arrived(run, a)
    elif op == Op.SEND:
        send_flow(run, a)
    elif op == Op.END:
        end_flow(run, a, b)
    elif op == Op.DID_READ_SKB:
        skb_read(run, a)
    else:
        return begin_flow(run, a, b)
    return 0


@LazyUnit
def trouble(memory, skb_id, visit_id, c):
    """An skb reaches a transmitter while some link is in trouble, or the entry is an address that moves. 0 if it is lost."""
    run = run_at(memory)
    if run.entry_holder and elsewhere(run, skb_id):
        return turned_away(run, skb_id)
    return troubled_link(run, skb_id, visit_id)


@LazyUnit
def datagrams(memory, op, a, b):
    """An operation of a stream of datagrams. Of one that is made: its request, -1 if its socket's process is gone. Of one that its
    thread takes: 0 if ways have to be made first. Of one that comes to a balancer: what it meets there."""
    run = run_at(memory)
    if op == Op.ARRIVAL:
        return udp.arrives(run, a, b)
    if op == Op.SENDMSG:
        return udp.sendmsg(run, a)
    if op == Op.SOFTIRQ:
        return udp.balances(run, a)
    if op == Op.DID_SENDMSG:
        udp.leave(run, a, b)
    elif op == Op.ARRIVED:
        udp.received(run, a)
    else:
        udp.lost(run, a)
    return 1


@LazyUnit
def choices(memory, op, a, b):
    """The route of a new request of a client, by its key; by which client it goes to a task that its caller knows (-1: to none); which of the
    addresses in an answer it takes; how often it may be repeated; or whether a request waits for one of its calls."""
    run = run_at(memory)
    if op == Op.OWNER_ENDED:
        return chosen.ended(run, a, b)
    if op == Op.SEND:
        return chosen.nearest(run, a, b)
    if op == Op.ATTEMPT:
        return chosen.route_of(run, a, b)
    if op == Op.ADDRESS:
        return chosen.shown(run, a)
    return chosen.waits(run, a, b)


@LazyUnit
def queues(memory, op, a, b):
    """A message is published (0: its publisher waits), or was delivered."""
    if op == Op.NEXT_CALLS:
        return message_queues.publish(run_at(memory), a, b)
    message_queues.delivered(run_at(memory), a, b)
    return 0


@LazyUnit
def lookahead(memory, a, b, c):
    """The rows of the next events are fetched."""
    look_ahead(run_at(memory))


#: Nodes whose rows stay in the processor's cache, so that fetching them ahead would only cost (docs/benchmarks.md).
CACHED_NODES = 32
SCHEDULERS = tuple(
    unit
    for name in dispatch.SCHEDULER_NAMES
    for unit in dispatch.get_scheduler_units(name).values()
)
ALL = (queues, bulk, datagrams, trouble, choices, lookahead, *SCHEDULERS)


def from_the_start(scenario: Scenario) -> dict[str, LazyUnit]:
    """What a scenario needs from its start on, by the field of `Run` that has its address."""
    loads = scenario.load.values()
    units = (
        ("bulk_code", bulk, any(load.bulk is not None for load in loads)),
        ("datagram_code", datagrams, any(load.datagram is not None for load in loads)),
        ("choice_code", choices, has_conditional_calls(scenario)),
        ("queue_code", queues, bool(scenario.queues)),
        ("lookahead_code", lookahead, len(scenario.node_names()) > CACHED_NODES),
    )
    return {field: unit for field, unit, used in units if used}


def needed(scenario: Scenario) -> list[LazyUnit]:
    """What a scenario will need, to be compiled beforehand. What is missing here is compiled when it is needed."""
    units = list(from_the_start(scenario).values())
    # Advice lets a node die, if there is another one.
    if (
        scenario.has_task_changes
        or scenario.outside.has_packet_faults
        or len(scenario.node_names()) > 1
    ) and scenario.load:
        units.append(trouble)
    for scheduler in {service.ipvs.scheduler for service in scenario.services.values()} & set(
        dispatch.SCHEDULER_NAMES
    ):
        units += dispatch.get_scheduler_units(scheduler).values()
    return units
