"""A request takes a connection that is open, or opens one: where it enters, and by which ways."""

from netsim.network.linux.conntrack import steps
from netsim.network.linux.conntrack.layout import tables_at
from netsim.network.linux.conntrack.names import count_dns_records, find_nth_dns_record
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.attempt import client_of
from netsim.simulation.dataplane.handlers.connection_pool import forget_connection
from netsim.simulation.dataplane.handlers.dns import look_up, name_known, raced
from netsim.simulation.dataplane.handlers.latency_breakdown import fill, worked
from netsim.simulation.dataplane.handlers.opcodes import Cut, Entry, Op
from netsim.simulation.dataplane.handlers.primitives import at, push
from netsim.simulation.dataplane.handlers.requests import end, refused
from netsim.simulation.dataplane.handlers.route_cache import need
from netsim.simulation.dataplane.handlers.tcp_send import hang_up, new_connection
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.random_streams import uniform
from netsim.simulation.dataplane.tables import DATAGRAM, DNS_NONE, REQUEST


def entry_choice(run, nodes, count, client_number, names=-1):
    """Which of so many nodes, which stand in the lists from ``nodes`` on, the entry in front of the swarm would choose: its place, -1 if all are
    out. ``names``: its list of those whose port in mode host is served. Who takes the choice counts `Run.entry_turn` on."""
    if names < 0 and run.entries_out == 0:
        return chosen_entry(run, count, client_number)
    tables = tables_at(run.flow_table)
    inside, listed = 0, count if names < 0 else count_dns_records(tables, names, count, run.now)
    for i in range(listed):
        inside += not_out(
            run, nodes, i if names < 0 else find_nth_dns_record(tables, names, count, i)
        )
    turn = chosen_entry(run, inside, client_number) if inside else 0
    for i in range(listed):
        place = i if names < 0 else find_nth_dns_record(tables, names, count, i)
        turn -= not_out(run, nodes, place)
        if turn < 0:
            return place
    return -1


def not_out(run, nodes, place):
    """1 if the entry uses a node in a list, else 0."""
    return 1 - run.nodes[run.lists[nodes + place]].out


def chosen_entry(run, count, client_number):
    """The entry's choice among so many."""
    if run.entry_kind == Entry.ROUND_ROBIN:
        return run.entry_turn % count
    if run.entry_kind == Entry.FIRST:
        return 0
    index = run.entry_turn + 1 if run.entry_kind == Entry.RANDOM else (1 << 40) + client_number
    return int(uniform(run.entry_key, index) * count)


def with_slot(run, attempt_id, slot_id):
    """There is a place for a connection. False: ways have to be made, then again."""
    attempt, now = run.attempts[attempt_id], run.now
    client, slot = run.clients[attempt.client], run.slots[slot_id]
    attempt.slot = slot_id
    fill(run, attempt_id, LatencyComponent.QUEUE_CONNECTION)
    conn_id = slot.connection
    if conn_id >= 0 and client.idle >= 0 and now - run.connections[conn_id].last > client.idle:
        hang_up(run, conn_id)
    if conn_id >= 0 and run.connections[conn_id].closed:
        forget_connection(run, slot)
    elif conn_id >= 0:
        attempt.connection = conn_id
        conn = run.connections[conn_id]
        conn.attempt = attempt_id
        conn.refs += 1
        if steps.use_connection(tables_at(run.flow_table), conn.flow, now):
            push(run, Op.SEND, attempt_id)
        else:
            key = fold(attempt.key, Tag.RESET, 0)
            at(
                run,
                now + max(1, conn.srtt),
                Phase.TIMEOUT,
                key,
                Op.END,
                attempt_id,
                RequestOutcome.RESET,
            )
        return True
    attempt.opening = 1
    if attempt.kind != REQUEST:
        name_known(run, attempt_id)  # its one lookup takes no time
        return connect(run, attempt_id)
    if client.dns == DNS_NONE or (client.cache and now < client.known_until):
        return connect(run, attempt_id)
    look_up(run, attempt_id)
    return True


def address(run, attempt_id):
    """DNS has answered. False: ways have to be made, then again."""
    worked(run, attempt_id)
    attempt, client = run.attempts[attempt_id], client_of(run, attempt_id)
    if attempt.forwarded:
        attempt.forwarded = 0
        run.bounds[run.servers[client.server].bound - 1].forwarded -= 1
    if attempt.over:
        return True
    refused = attempt.looking_up < 0
    attempt.looking_up = 0
    cut = run.clients[client.answer].cut
    if (
        refused
        or cut & Cut.DNS
        or raced(run, attempt_id) == run.dns_tries
        or not name_known(run, attempt_id)
    ):
        end(run, attempt_id, RequestOutcome.DNS)
        return True
    return connect(run, attempt_id)


def connect(run, attempt_id):
    """A new connection to an address. False: ways have to be made, then again."""
    attempt = run.attempts[attempt_id]
    client, slot = run.clients[attempt.client], run.slots[attempt.slot]
    number = (slot.number - 1) % client.clients
    by = run.clients[client.by]
    via = entry_choice(run, by.entries, by.vias, number) if by.vias > 0 else 0
    cand, ways_id = client.record, -1
    if by.host and by.candidates > 0:
        cand = entry_choice(run, by.entries, by.candidates, number, by.names)
    possible = by.candidates > 0 and via >= 0 and cand >= 0
    if possible:
        ways_id = need(run, client.by, via, cand)
        if ways_id < 0:
            return False
    client.flows += 1
    if by.vias > 0 and via >= 0:
        run.entry_turn += 1
    if not possible:
        refused(run, attempt_id, RequestOutcome.NO_BACKEND)
        return True
    if by.host:
        run.entry_turn += 1
    flow = new_flow(run, by, via, number, ways_id)
    if flow < 0:
        refused(run, attempt_id, RequestOutcome.PORTS_EXHAUSTED)
        return True
    flow_hash = int(uniform(client.hash, client.flows) * (1 << 31))
    slot.connection = new_connection(run, attempt_id, ways_id, flow_hash, client.control)
    conn = run.connections[slot.connection]
    conn.refs += 1  # the place names it, too
    conn.via = via
    conn.candidate = cand
    conn.client = client.by
    conn.flow = flow
    conn.key = fold(client.hash, Tag.RESET, client.flows)
    attempt.sent = run.now
    if attempt.kind != DATAGRAM:
        push(run, Op.SYN, attempt_id)
    return True


def enters_anew(run, attempt_id, conn_id, client):
    """A SYN comes again: where the virtual address of the entry is now. False: ways have to be made, then again."""
    conn, vias = run.connections[conn_id], client.vias
    if vias == 0 or not_out(run, client.entries, conn.via):
        return True
    number = (run.slots[run.attempts[attempt_id].slot].number - 1) % client.clients
    via = entry_choice(run, client.entries, vias, number)
    if via < 0:
        return True
    ways_id = need(run, conn.client, via, client.record)
    if ways_id < 0:
        return False
    run.entry_turn += 1
    steps.end_connection(tables_at(run.flow_table), conn.flow, run.now, 0)
    conn.ways = ways_id
    conn.via = via
    conn.met = 0
    conn.flow = new_flow(run, client, via, number, ways_id)
    return True


def new_flow(run, client, via, number, ways_id):
    """The client takes a port: a row of the tables, or NO_PORT."""
    who, balancer, towards = client.who, -1, run.ways[ways_id].towards
    source = client.address
    if who < 0:
        who = number
        source += number
    if client.balanced:
        balancer = run.lists[client.balancers + via]
        towards = run.lists[client.towards + via]
    tables = tables_at(run.flow_table)
    return steps.begin_connection(
        tables, who, towards, source, balancer, client.first_port, client.ports, run.now
    )
