"""What a task does with a request: a worker takes it, works, waits, calls others, answers."""

from netsim.core.jit.compiled import call_at
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.attempt import client_of, draw, server_ended, server_of
from netsim.simulation.dataplane.handlers.cpu import new_thread, start_work
from netsim.simulation.dataplane.handlers.latency_breakdown import add_cost, fill, message_cost
from netsim.simulation.dataplane.handlers.messages import begin_transfer, record_cost, worker_done
from netsim.simulation.dataplane.handlers.opcodes import Content, Op
from netsim.simulation.dataplane.handlers.requests import end
from netsim.simulation.dataplane.handlers.tcp_send import accepts, ways_of
from netsim.simulation.dataplane.keys import Phase, Tag, fold
from netsim.simulation.dataplane.tables import DATAGRAM, NEVER


def acquire_worker(run, attempt_id, op):
    """A worker for the attempt, then ``op``."""
    server_id = server_of(run, attempt_id)
    server = run.servers[server_id]
    rows.came(run, server.station)
    worker_id = free_worker(run, server_id)
    if worker_id >= 0:
        worker_taken(run, worker_id, run.now, attempt_id, op)
    else:
        run.attempts[attempt_id].refs += 1
        rows.append(run, server.queued, run.now, attempt_id, op)


def free_worker(run, server_id):
    """The row of the worker that was free last, or of one more; -1 if there are no more, or if their process has ended."""
    server = run.servers[server_id]
    worker_id = server.free
    if worker_id >= 0:
        server.free = run.workers[worker_id].next
        return worker_id
    if server.made >= server.workers or server.life & 1:
        return -1
    worker_id = rows.new_row(run, run.workers)
    worker = run.workers[worker_id]
    key = fold(server.key, Tag.WORKER, server.made)
    worker.thread = new_thread(run, key, server.node, server.quota, server_id)
    worker.older = server.newest
    server.newest = worker_id
    server.made += 1
    return worker_id


def worker_taken(run, worker_id, arrived, attempt_id, op):
    run.workers[worker_id].since = run.now
    run.attempts[attempt_id].queued = arrived
    run.attempts[attempt_id].worker = worker_id
    rows.push(run, op, attempt_id, worker_id)


def waited_in_line(run, attempt_id):
    """A worker has taken an attempt, which has waited for one until now."""
    queued = run.attempts[attempt_id].queued
    rows.waited(run, run.servers[server_of(run, attempt_id)].station, queued, run.now - queued)
    fill(run, attempt_id, LatencyComponent.QUEUE_WORKERS)


def release_worker(run, server_id, worker_id):
    server = run.servers[server_id]
    station_id = server.station
    run.stations[station_id].served += 1
    worker = run.workers[worker_id]
    rows.busy(run, station_id, worker.since, run.now)
    if server.queued.head >= 0:
        entry = rows.pop_front(run, server.queued)
        attempt_id = entry.second
        worker_taken(run, worker_id, entry.first, attempt_id, entry.third)
        rows.release_attempt(run, attempt_id)
    else:
        worker.since = NEVER
        worker.next = server.free
        server.free = worker_id


def service_starts(run, attempt_id, worker_id):
    attempt = run.attempts[attempt_id]
    server, conn = run.servers[server_of(run, attempt_id)], run.connections[attempt.connection]
    client, work = client_of(run, attempt_id), run.works[server.first_work + attempt.route]
    waited_in_line(run, attempt_id)
    if attempt.kind == DATAGRAM:
        server.buffered -= attempt.charged
    cost = 0
    if accepts(run, conn):
        cost = add_cost(run, attempt_id, LatencyComponent.TCP_SOCKET, run.nodes[server.node].socket)
    ways = run.ways[attempt.ways if attempt.kind == DATAGRAM else conn.ways]
    cost += message_cost(run, attempt_id, ways.request, client.request, False)
    work_ps = draw(run, work.cpu_kind, work.cpu, attempt.key, server.cpu_purpose)
    cost += add_cost(run, attempt_id, LatencyComponent.APP_WORK, work_ps)
    if client.tls:
        cost += record_cost(run, attempt_id, server.node, client.request + client.response)
    start_work(run, run.workers[worker_id].thread, cost, Op.DID_WORK, attempt_id)


def waits(run, attempt_id):
    attempt = run.attempts[attempt_id]
    server = run.servers[server_of(run, attempt_id)]
    work = run.works[server.first_work + attempt.route]
    wait = draw(run, work.wait_kind, work.wait, attempt.key, server.wait_purpose)
    rows.later(run, wait, Phase.FINISH, fold(attempt.key, Tag.WAIT, 0), Op.WAITED, attempt_id)


def waited_for(run, attempt_id):
    """The application's wait is over; a worker that is not held while others are asked is free."""
    if server_ended(run, attempt_id):
        return
    fill(run, attempt_id, LatencyComponent.APP_WAIT)
    rows.push(run, Op.NEXT_CALLS, attempt_id)
    if work_of(run, attempt_id).calls and not run.servers[server_of(run, attempt_id)].blocking:
        worker_done(run, attempt_id)
        run.attempts[attempt_id].worker = -1


def work_of(run, attempt_id):
    """What is done for an attempt's route."""
    server = run.servers[server_of(run, attempt_id)]
    return run.works[server.first_work + run.attempts[attempt_id].route]


def waits_for(run, attempt_id, number):
    """Whether a request makes one of its calls and waits for it (`netsim.simulation.dataplane.handlers.route_choice`)."""
    return call_at(run.choice_code, run, Op.CALL, attempt_id, number) != 0


def next_calls(run, attempt_id):
    """The next call, or all of a row of parallel ones."""
    attempt, work = run.attempts[attempt_id], work_of(run, attempt_id)
    first, count = attempt.next_call, work.calls
    if work.queue and not call_at(run.queue_code, run, Op.NEXT_CALLS, attempt_id, work.queue - 1):
        return  # until there is room for its message
    if work.choosy:
        while first < count and not waits_for(run, attempt_id, first):
            first += 1
    if first >= count or attempt.served_outcome != RequestOutcome.COMPLETED:
        rows.push(run, Op.BACK, attempt_id)
        return
    base = work.first_call
    if not run.clients[base + first].parallel:
        attempt.next_call = first + 1
        rows.push(run, Op.CALL, attempt_id, first)
        return
    last, jobs = first, 0
    while last + 1 < count and run.clients[base + last + 1].parallel:
        last += 1
    for number in range(last, first - 1, -1):  # the stack turns them round
        copies = run.clients[base + number].count
        if number > first and work.choosy and not waits_for(run, attempt_id, number):
            continue
        for copy in range(copies - 1, -1, -1):
            rows.push(run, Op.CALL, attempt_id, number, copy)
        jobs += copies
    attempt.next_call = last + 1
    attempt.calls_left = jobs


def done_with(run, attempt_id, fate):
    """Its receiver is done with a datagram."""
    attempt = run.attempts[attempt_id]
    request, socket = run.requests[attempt.request], run.sockets[attempt.socket]
    if fate == RequestOutcome.COMPLETED and request.counted:
        latency = run.now - request.start
        if socket.latency >= 0:
            workload = run.workloads[request.workload]
            workload.jitter += abs(latency - socket.latency)
            workload.jitters += 1
        socket.latency = latency
    end(run, attempt_id, fate)


def answer(run, attempt_id):
    attempt = run.attempts[attempt_id]
    conn_id = attempt.connection
    attempt.outcome = attempt.served_outcome
    if attempt.kind == DATAGRAM:
        worker_done(run, attempt_id)
        done_with(run, attempt_id, attempt.served_outcome)
        return
    if run.connections[conn_id].closed:
        worker_done(run, attempt_id)
        return
    client = client_of(run, attempt_id)
    size = client.response if attempt.served_outcome == RequestOutcome.COMPLETED else 0
    # More than the socket takes at once: the worker writes as the window opens.
    if size > run.send_buffer_bytes:
        transfer_id = begin_transfer(run, attempt_id, 1, size, Tag.ANSWER, Content.ANSWER)
        transfer = run.transfers[transfer_id]
        transfer.thread = run.workers[attempt.worker].thread
        transfer.writes = 1
        transfer.refs += 1  # the connection names it, even while nothing of it is on its way
        run.connections[conn_id].writer = transfer_id
        return
    cost = message_cost(run, attempt_id, ways_of(run, conn_id).reply, size, True)
    start_work(run, run.workers[attempt.worker].thread, cost, Op.DID_WRITE, attempt_id, size)
