"""In a large swarm the rows that an event needs have left the processor's cache since they were used last, and each names the next one: an skb its transfer, that
its attempt, that its server. Fetched one after the other they take longer than all else. So the rows of the next few dozen events are asked for together, breadth
first (group prefetching: Chen, Ailamaki, Gibbons, Mowry, ICDE 2004). Nothing here changes what is simulated: a row that is left out only costs time.
"""

from netsim.core.jit.compiled import always_inline, find_lowest_set_bit, prefetch
from netsim.core.jit.records import CELLS_PER_CACHE_LINE, view_ints, view_ints_after
from netsim.network.linux.conntrack.layout import balancer_at, flow_at, tables_at
from netsim.network.linux.ipvs.layout import dest_at
from netsim.simulation.dataplane.handlers.opcodes import Carried, Op
from netsim.simulation.dataplane.handlers.run_queue import core_number
from netsim.simulation.dataplane.tables import AHEAD, NEAR, W_HEAP, W_PARTS, WHEEL

HEAP_TOP = 5  # the first two levels of the heap
PART_LINES = W_PARTS // CELLS_PER_CACHE_LINE
#: Of what kind a row is that has been asked for: on a route, at an attempt, or behind its connection.
EVENT, AT_VISIT, ON_ROUTE, LINK, AT_NODE, RING, CORE = range(7)
BUSY_CORE, BUSY_THREAD, ARRIVED, TRANSFER, ATTEMPT, REQUEST, CALLER = range(7, 14)
CLIENT, SLOT, CONNECTION, FLOW, WAYS, SERVER, WORKER, THREAD = range(14, 22)


@always_inline
def ask(run, row, lines, kind, number, op=Op.NOTHING):
    """For so many lines of a row, which is looked at by its kind and a number (-1: there is none) after all that were asked for before; ``op``: what will need it."""
    if number >= 0 and run.asked < AHEAD:
        prefetch(row, lines)
        asked = run.upcoming[run.asked]
        asked.operation, asked.a, asked.b = op, kind, number
        run.asked += 1


def look_ahead(run):
    """At the events of the present 64 buckets of the wheel."""
    memory, word = view_ints(run), run.now >> run.bucket_shift >> 6
    run.looked_until, run.asked, done = word + 1 << 6 << run.bucket_shift, 0, 0
    bits = memory[run.bits.first + (word & (NEAR >> 6) - 1)]
    while bits != 0:
        event_id = memory[run.buckets.first + (word << 6 & NEAR - 1) + find_lowest_set_bit(bits)]
        bits &= bits - 1
        ask(run, run.events[event_id], 1, EVENT, event_id)
    for place in range(
        run.heap.first, run.heap.first + W_HEAP * min(run.in_heap, HEAP_TOP), W_HEAP
    ):
        if memory[place] < run.looked_until:
            ask(run, run.events[memory[place + 2]], 1, EVENT, memory[place + 2])
    while done < run.asked:
        asked, done = run.upcoming[done], done + 1
        if asked.a <= CORE:
            on_route(run, asked.a, asked.b)
        elif asked.a <= CALLER:
            at_attempt(run, asked.a, asked.b, asked.operation)
        else:
            behind_connection(run, asked.a, asked.b, asked.operation)


def on_route(run, kind, n):
    """From an event to the stations that it visits."""
    if kind == EVENT:
        event = run.events[n]
        op, a = event.operation, event.a
        ask(run, run.events[event.next], 1, EVENT, event.next if event.where == WHEEL else -1)
        if op <= Op.SOFTIRQ or op == Op.ARRIVED:
            ask(
                run,
                run.skbs[a],
                2,
                ARRIVED if op == Op.ARRIVED else AT_VISIT,
                a if op == Op.ARRIVED else n,
            )
            prefetch(run.skb_parts[a], PART_LINES)
            prefetch(run.visit_rows[event.b], 2)
        elif op == Op.CORE_END:
            ask(run, run.cores[a], 2, BUSY_CORE, a)
        elif op == Op.ARRIVAL and run.workloads[a].clients > 0:
            client_id = run.lists[run.workloads[a].sources + event.b % run.workloads[a].clients]
            ask(run, run.clients[client_id], 3, CLIENT, client_id)
    elif kind == AT_VISIT:
        skb_id, where = run.events[n].a, run.visit_rows[run.events[n].b].where
        ask(run, run.routes[run.skbs[skb_id].route], 3, ON_ROUTE, skb_id)
        if run.events[n].operation == Op.LINK:
            ask(run, run.links[where], 2, LINK, where)
        else:
            ask(run, run.nodes[where], 3, AT_NODE, n)
    elif kind == ON_ROUTE:
        route = run.routes[run.skbs[n].route]
        for step in range(run.skbs[n].at + 1, min(run.skbs[n].at + 4, route.visits)):
            prefetch(run.visit_rows[view_ints_after(route)[step]], 2)
    elif kind == AT_NODE:
        node = run.nodes[run.visit_rows[run.events[n].b].where]
        queue = run.skbs[run.events[n].a].flow % node.queues
        ask(run, run.rings[node.first_ring + queue], 1, RING, node.first_ring + queue)
        core_id = node.first_core + min(queue, node.cores - 1)  # mostly
        ask(run, run.cores[core_id], 1, CORE, core_id)
    elif kind == RING:
        prefetch(run.stations[run.rings[n].station], 1)
        prefetch(run.queued[run.rings[n].queued.head], 1)
    else:
        prefetch(run.stations[run.links[n].station if kind == LINK else run.cores[n].station], 1)


def at_attempt(run, kind, n, op):
    """From a core whose work ends, or an skb that arrives, to the attempt that goes on then, and to who waits for that."""
    if kind == BUSY_CORE:
        ask(run, run.threads[run.cores[n].thread], 2, BUSY_THREAD, run.cores[n].thread)
        prefetch(run.stations[run.cores[n].station], 2)
    elif kind == BUSY_THREAD and run.threads[n].kind >= Op.REFUSED:
        ask(run, run.attempts[run.threads[n].a], 3, ATTEMPT, run.threads[n].a, run.threads[n].kind)
    elif kind == ARRIVED and run.skbs[n].kind == Carried.DATA:
        ask(run, run.transfers[run.skbs[n].owner], 5, TRANSFER, run.skbs[n].owner)
    elif kind == TRANSFER:
        attempt_id, op = run.transfers[n].attempt, Op.END if run.transfers[n].back else Op.SERVE
        ask(run, run.attempts[attempt_id], 3, ATTEMPT, attempt_id, op)
    elif kind == ATTEMPT:
        attempt = run.attempts[n]
        prefetch(run.attempt_parts[n], PART_LINES)
        prefetch(run.clients[attempt.client], 3)
        ask_connection(run, attempt.connection, op)
        if op in (Op.END, Op.DID_READ) and not attempt.over:
            ask(run, run.requests[attempt.request], 2, REQUEST, attempt.request, op)
            prefetch(run.slots[attempt.slot], 1)
    elif kind == REQUEST:
        parent = run.requests[n].parent
        ask(run, run.attempts[parent], 3, CALLER if op == Op.END else ATTEMPT, parent, Op.BACK)
        if parent < 0 or op == Op.DID_READ:
            prefetch(run.request_parts[n], PART_LINES)
    elif kind == CALLER:
        ask(run, run.workers[run.attempts[n].worker], 1, WORKER, run.attempts[n].worker)


def ask_connection(run, conn_id, op):
    """With the window that is needed."""
    conn = run.connections[conn_id]
    ask(run, conn, 3, CONNECTION, conn_id, op)
    if op not in (Op.DID_WORK, Op.DID_READ, Op.BACK):
        prefetch(conn.back if op in (Op.END, Op.DID_WRITE) else conn.there, 4)


def behind_connection(run, kind, n, op):
    """From a client to its next connection, and from that to its routes, its flow in the tables, and the core of the worker that is free."""
    tables = tables_at(run.flow_table)
    if kind == CLIENT:
        ask(run, run.slots[run.clients[n].first_free], 1, SLOT, run.clients[n].first_free)
    elif kind == SLOT:
        ask_connection(run, run.slots[n].connection, Op.SEND)
    elif kind == CONNECTION:
        conn, used = run.connections[n], op in (Op.SEND, Op.END)
        ask(run, run.ways[conn.ways], 1, WAYS, conn.ways, op)
        ask(run, flow_at(tables, conn.flow), 2, FLOW, conn.flow if used and not conn.closed else -1)
        ask(run, run.servers[conn.server], 3, SERVER, -1 if used else conn.server, op)
    elif kind == FLOW:
        prefetch(balancer_at(tables, flow_at(tables, n).balancer_id), 3)
        prefetch(dest_at(tables, flow_at(tables, n).dest_id), 1)
    elif kind == WAYS:
        asks = op in (Op.SEND, Op.DID_SEND, Op.SERVE)
        prefetch(run.routes[run.ways[n].request if asks else run.ways[n].reply], 2)
    elif kind == SERVER:
        server, work = run.servers[n], run.works[run.servers[n].first_work]
        prefetch(run.stations[server.station], 1)
        ask(run, run.workers[server.free], 1, WORKER, server.free if op == Op.SERVE else -1)
        if op == Op.DID_WORK and work.calls:
            ask(run, run.clients[work.first_call], 3, CLIENT, work.first_call)
    elif kind == WORKER:
        ask(run, run.threads[run.workers[n].thread], 2, THREAD, run.workers[n].thread)
    else:
        core_id = core_number(run, run.threads[n].node, max(0, run.threads[n].core))
        ask(run, run.cores[core_id], 2, CORE, core_id)
