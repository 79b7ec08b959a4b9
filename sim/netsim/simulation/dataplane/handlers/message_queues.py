"""Queues of messages at a broker: who publishes goes on once the broker has the message, and consumers work off what waits.

A message is published by a request to the broker's task. The broker hands it to one of the consumers' tasks, in turn, over connections that
are kept, and as many at a time as that task has workers (RabbitMQ's prefetch). The answer to that is its acknowledgement: whose
process ends before has not done it, and the message goes back to the front. So what waits here waits as in M/M/c.
"""

from netsim.core.jit.compiled import entry_point
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.opcodes import Op
from netsim.simulation.dataplane.handlers.requests import new_request
from netsim.simulation.dataplane.keys import Tag, fold
from netsim.simulation.dataplane.tables import BLOCK, REJECT


def publish(run, attempt_id, queue_id):
    """A request brings a message. False: it is answered once there is room."""
    queue = run.message_queues[queue_id]
    if queue.depth >= queue.size:
        if queue.full == BLOCK:
            run.attempts[attempt_id].refs += 1
            rows.append(run, queue.blocked, attempt_id)
            return False
        if queue.full == REJECT:
            queue.rejected += rows.measuring(run)
            run.attempts[attempt_id].served_outcome = RequestOutcome.REJECTED
            return True
        lose_first(run, queue)
        queue.dropped += rows.measuring(run)
    put_in(run, queue)
    while work_off(run, queue_id):
        pass
    return True


def put_in(run, queue):
    """A new message stands at the end."""
    rows.append(run, queue.messages, run.now, queue.number)
    queue.number += 1
    queue.published += rows.measuring(run)
    longer(run, queue)


def longer(run, queue):
    """One message more waits."""
    rows.came(run, queue.station)
    queue.depth += 1
    queue.max_depth = max(queue.max_depth, queue.depth * rows.measuring(run))


def lose_first(run, queue):
    """The message that has waited longest is gone."""
    since = rows.pop_front(run, queue.messages).first
    queue.depth -= 1
    rows.busy(run, queue.station, since, run.now)
    rows.dropped(run, queue.station)


def work_off(run, queue_id):
    """One message goes to a consumer, or one that waited for room comes in. False: nothing can be done."""
    queue = run.message_queues[queue_id]
    if queue.blocked.head >= 0 and queue.depth < queue.size:
        attempt_id = rows.pop_front(run, queue.blocked).first
        put_in(run, queue)
        rows.push(run, Op.BACK, attempt_id)
        rows.release_attempt(run, attempt_id)
        return True
    client_id = ready(run, queue) if queue.depth else -1
    if client_id < 0:
        return False
    deliver(run, queue_id, client_id)
    return True


def ready(run, queue):
    """The consumer whose turn it is, of those that have a free worker; -1 if none has."""
    for step in range(queue.consumers):
        place = (queue.turn + step) % queue.consumers
        client_id = run.lists[queue.first_consumer + place]
        server = run.servers[run.clients[client_id].consumer]
        if run.clients[client_id].free_workers > 0 and server.listens and not server.life & 1:
            queue.turn = place + 1
            return client_id
    return -1


def deliver(run, queue_id, client_id):
    """The first message goes to a consumer."""
    queue, client = run.message_queues[queue_id], run.clients[client_id]
    message = rows.pop_front(run, queue.messages)
    since, number, tries = message.first, message.second, message.third
    queue.depth -= 1
    client.free_workers -= 1
    if rows.measuring(run):
        queue.oldest = max(queue.oldest, run.now - since)
    run.stations[queue.station].served += 1
    rows.busy(run, queue.station, since, run.now)
    rows.waited(run, queue.station, since, run.now - since)
    key = fold(fold(queue.key, Tag.MESSAGE, number), Tag.MESSAGE, tries)
    request = run.requests[new_request(run, client_id, key, -1, number, since)]
    request.call, request.copy, request.serial = queue_id, tries, run.servers[client.consumer].life


def delivered(run, request_id, fate):
    """A consumer has acknowledged a message, failed at it, or ended."""
    request = run.requests[request_id]
    client, queue = run.clients[request.client], run.message_queues[request.call]
    if client.life & 1:  # the broker's process has ended, and it with it
        queue.lost += rows.measuring(run)
        return
    client.free_workers += 1
    if fate == RequestOutcome.COMPLETED:
        queue.done += rows.measuring(run)
    elif run.servers[client.consumer].life != request.serial:
        back_in_front(run, queue, request.user, request.index, request.copy + 1)
    else:
        queue.failed += rows.measuring(run)
    while work_off(run, request.call):
        pass


def back_in_front(run, queue, since, number, tries):
    """A message waits again, before all others."""
    behind = queue.messages.head
    queue.messages.head = -1
    last = queue.messages.tail
    rows.append(run, queue.messages, since, number, tries)
    if behind >= 0:
        run.queued[queue.messages.head].next = behind
        queue.messages.tail = last
    longer(run, queue)


@entry_point
def broker_ended(run, server_id):
    """The process of a broker has ended: what waits there is lost."""
    for queue_id in range(run.message_queues.rows):
        queue = run.message_queues[queue_id]
        if queue.server != server_id:
            continue
        while queue.depth:
            lose_first(run, queue)
            queue.lost += rows.measuring(run)
        while queue.blocked.head >= 0:
            rows.release_attempt(run, rows.pop_front(run, queue.blocked).first)


@entry_point
def go_on(run, most):
    """Consumers have begun: up to so many messages of each queue go to them. Whether there are more."""
    more = 0
    for queue_id in range(run.message_queues.rows):
        count = 0
        while count < most and work_off(run, queue_id):
            count += 1
        more |= count == most
    return more
