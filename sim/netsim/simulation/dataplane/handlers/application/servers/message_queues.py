"""Message queues at a broker task, from which consumer tasks take their work.

A publisher sends a request to the broker and continues once the broker has the message. The broker
delivers messages to the consumers in turn over pooled connections, with one message per consumer
worker, so the queue behaves like M/M/c. A prefetched message is reserved for its consumer, and sent
when a worker is free. `dataplane.control.redelivery` decides what happens to the messages of a
consumer that exits. Without delivery settings, they return to the queue when the connection is
reset.
"""

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import RequestOutcome
from netsim.simulation.dataplane.handlers.application.attempt import release_attempt, retain_attempt
from netsim.simulation.dataplane.handlers.application.clients.requests import start_request
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event, event
from netsim.simulation.dataplane.randomness.keys import (
    RandomKeyPurpose,
    SimultaneousEventPriority,
    derive_key,
)
from netsim.simulation.dataplane.tables import (
    OVERFLOW_BLOCK,
    OVERFLOW_REJECT,
    MessageQueue,
    RunState,
    has_exited,
)
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.ids import (
    AttemptId,
    ClientId,
    Ps,
    QueueId,
    RequestId,
    ServerId,
)

#: A new consumer can take thousands of messages at once, but the tables grow only between events.
MAX_DELIVERIES_PER_EVENT = 8


@event(unit="queues")
def publish_message(run: RunState, attempt_id: AttemptId, queue_id: QueueId) -> bool:
    """Add the message that a broker has just received to a queue, and deliver to free consumers.

    `attempt_id` is the publisher's request. If the queue is full, its overflow policy either blocks
    the publisher, rejects the message or drops the oldest one. Return False only if the publisher
    is blocked.
    """
    queue = run.message_queues[queue_id]
    if queue.depth >= queue.max_depth:
        if queue.overflow_policy == OVERFLOW_BLOCK:
            run.attempts[attempt_id].failure_reason = Reason.QUEUE_FULL
            retain_attempt(run, attempt_id)
            primitives.append_queue_entry(run, queue.blocked_publishers, attempt_id)
            return False
        if queue.overflow_policy == OVERFLOW_REJECT:
            run.attempts[attempt_id].failure_reason = Reason.QUEUE_FULL
            queue.rejected_count += primitives.is_in_measured_period(run)
            run.attempts[attempt_id].downstream_calls_outcome = RequestOutcome.REJECTED
            return True
        drop_oldest_message(run, queue)
        queue.dropped_count += primitives.is_in_measured_period(run)
    append_message(run, queue)
    deliver_from_queue(run, queue_id)
    return True


def append_message(run: RunState, queue: MessageQueue) -> None:
    """Append a message with the current time and the next sequence number to a queue."""
    primitives.append_queue_entry(run, queue.messages, run.now_ps, queue.next_message_number)
    queue.next_message_number += 1
    queue.published_count += primitives.is_in_measured_period(run)
    increment_queue_depth(run, queue)


def increment_queue_depth(run: RunState, queue: MessageQueue) -> None:
    """Add one to a message queue's length, and update its arrival count and peak length."""
    primitives.count_arrival_at_resource(run, queue.resource_counters_id)
    queue.depth += 1
    queue.peak_depth = max(queue.peak_depth, queue.depth * primitives.is_in_measured_period(run))


def drop_oldest_message(run: RunState, queue: MessageQueue) -> None:
    """Discard the oldest message of a queue."""
    published_at_ps, _, _ = primitives.pop_linked_queue_front(run, queue.messages)
    queue.depth -= 1
    primitives.record_busy_time(run, queue.resource_counters_id, published_at_ps, run.now_ps)
    primitives.count_drop_at_resource(run, queue.resource_counters_id)


@event(unit="queues")
def deliver_from_queue(run: RunState, queue_id: QueueId) -> None:
    """Deliver the waiting messages of a queue while consumers are free."""
    for _ in range(MAX_DELIVERIES_PER_EVENT):
        if not try_unblock_publisher_or_deliver(run, queue_id):
            return
    schedule_delivery(run, queue_id)


def schedule_delivery(run: RunState, queue_id: QueueId) -> None:
    """Deliver the waiting messages of a queue in a further event at the current time."""
    primitives.schedule_event(
        run,
        run.now_ps,
        SimultaneousEventPriority.CONTROL,
        run.message_queues[queue_id].entity_key,
        Event.deliver_from_queue(queue_id),
    )


def try_unblock_publisher_or_deliver(run: RunState, queue_id: QueueId) -> bool:
    """Accept a message from a blocked publisher, or else deliver one message to a consumer.

    Return False if the queue can do neither.
    """
    queue = run.message_queues[queue_id]
    if queue.blocked_publishers.head != NULL_ROW_INDEX and queue.depth < queue.max_depth:
        attempt_id, _, _ = primitives.pop_linked_queue_front(run, queue.blocked_publishers)
        append_message(run, queue)
        primitives.push_operation(run, Event.finish_downstream_calls(attempt_id))
        release_attempt(run, attempt_id)
        return True
    client_id = pick_free_consumer(run, queue) if queue.depth else NULL_ROW_INDEX
    if client_id == NULL_ROW_INDEX:
        return False
    deliver_message(run, queue_id, client_id)
    return True


def pick_free_consumer(run: RunState, queue: MessageQueue) -> ClientId:
    """Choose a message queue's next consumer that can take a message, in round-robin order.

    Return the ID of the broker's connection pool to that consumer, or `NULL_ROW_INDEX` if no
    consumer is available.
    """
    for step in range(queue.consumer_count):
        index = (queue.next_consumer_index + step) % queue.consumer_count
        client_id = run.int_lists[queue.consumer_client_ids_offset + index]
        client = run.clients[client_id]
        if (
            client.delivery.free_consumer_workers + client.delivery.free_prefetch_slots > 0
            and (
                run.servers[client.delivery.consumer_server_id].is_listening
                or client.delivery.is_consumer_presumed_alive
            )
            and not run.servers[client.delivery.consumer_server_id].is_refusing
            and run.now_ps >= client.delivery.consumer_connects_at_ps
        ):
            queue.next_consumer_index = index + 1
            return client_id
    return NULL_ROW_INDEX


def deliver_message(run: RunState, queue_id: QueueId, client_id: ClientId) -> None:
    """Give the oldest message of a queue to a consumer.

    The consumer processes it at once if it has a free worker, and otherwise keeps it in its
    prefetch buffer. `client_id` is the broker's connection pool to that consumer.
    """
    queue = run.message_queues[queue_id]
    client = run.clients[client_id]
    published_at_ps, number, redelivery_count = primitives.pop_linked_queue_front(
        run, queue.messages
    )
    queue.depth -= 1
    run.resources[queue.resource_counters_id].served_count += 1
    primitives.record_busy_time(run, queue.resource_counters_id, published_at_ps, run.now_ps)
    if client.delivery.free_consumer_workers > 0:
        start_job(run, client_id, published_at_ps, number, redelivery_count, run.now_ps)
    else:
        client.delivery.free_prefetch_slots -= 1
        primitives.append_queue_entry(
            run, client.delivery.prefetched_messages, published_at_ps, number, run.now_ps
        )


def start_job(
    run: RunState,
    client_id: ClientId,
    published_at_ps: Ps,
    message_number: int,
    redelivery_count: int,
    delivered_at_ps: Ps,
) -> None:
    """Send a queue message to a free worker of a consumer, and record how long it has waited.

    `client_id` is the broker's connection pool to that consumer. `delivered_at_ps` is when the
    broker assigned the message to the consumer, which is in the past if it was prefetched.
    """
    client = run.clients[client_id]
    queue = run.message_queues[client.delivery.message_queue_id]
    client.delivery.free_consumer_workers -= 1
    if primitives.is_in_measured_period(run):
        queue.max_wait_ps = max(queue.max_wait_ps, run.now_ps - published_at_ps)
    primitives.record_queueing_delay(
        run, queue.resource_counters_id, published_at_ps, run.now_ps - published_at_ps
    )
    key = derive_key(
        derive_key(queue.entity_key, RandomKeyPurpose.MESSAGE, message_number),
        RandomKeyPurpose.MESSAGE,
        redelivery_count,
    )
    request = run.requests[start_request(run, client_id, key, NULL_ROW_INDEX, message_number)]
    request.published_at_ps, request.redelivery_count = published_at_ps, redelivery_count
    request.consumer_process_epoch = run.servers[client.delivery.consumer_server_id].process_epoch
    request.delivered_at_ps = delivered_at_ps


@event(unit="queues")
def finish_message_delivery(run: RunState, request_id: RequestId, outcome: int) -> None:
    """Record the outcome of delivering a queued message, and deliver further messages.

    If the consumer exited before it acknowledged the message, the message returns to the queue.
    """
    request = run.requests[request_id]
    client = run.clients[request.client_id]
    queue = run.message_queues[client.delivery.message_queue_id]
    if has_exited(client.process_epoch):
        # If the broker has exited, the message is gone. Otherwise `redelivery` has taken it.
        if has_exited(run.servers[queue.server_id].process_epoch):
            queue.lost_count += primitives.is_in_measured_period(run)
        return
    client.delivery.free_consumer_workers += 1
    if outcome == RequestOutcome.COMPLETED:
        queue.done_count += primitives.is_in_measured_period(run)
    elif (
        run.servers[client.delivery.consumer_server_id].process_epoch
        != request.consumer_process_epoch
    ):
        redeliveries = request.redelivery_count + 1
        requeue_message(run, queue, request.published_at_ps, request.sequence_number, redeliveries)
    else:
        queue.failed_count += primitives.is_in_measured_period(run)
    if client.delivery.prefetched_messages.head != NULL_ROW_INDEX:
        published_at_ps, number, delivered_at_ps = primitives.pop_linked_queue_front(
            run, client.delivery.prefetched_messages
        )
        client.delivery.free_prefetch_slots += 1
        start_job(run, request.client_id, published_at_ps, number, 0, delivered_at_ps)
    deliver_from_queue(run, client.delivery.message_queue_id)


def requeue_message(
    run: RunState,
    queue: MessageQueue,
    published_at_ps: Ps,
    message_number: int,
    redelivery_count: int,
) -> None:
    """Put an unacknowledged message back at the front of its queue."""
    old_head_id = queue.messages.head
    queue.messages.head = NULL_ROW_INDEX
    old_tail_id = queue.messages.tail
    primitives.append_queue_entry(
        run, queue.messages, published_at_ps, message_number, redelivery_count
    )
    if old_head_id != NULL_ROW_INDEX:
        run.queue_entries[queue.messages.head].next_id = old_head_id
        queue.messages.tail = old_tail_id
    increment_queue_depth(run, queue)


@entry_point
def requeue_unacked_message(
    run: RunState, queue_id: QueueId, published_at_ps: Ps, message_number: int
) -> None:
    """Put a consumer's unacknowledged message at the front of its queue for redelivery."""
    requeue_message(run, run.message_queues[queue_id], published_at_ps, message_number, 1)


@entry_point
def clear_prefetched_messages(run: RunState, client_id: ClientId) -> None:
    """Empty the list of messages that a consumer has prefetched."""
    primitives.clear_queue(run, run.clients[client_id].delivery.prefetched_messages)


@entry_point
def discard_broker_queues(run: RunState, server_id: ServerId) -> None:
    """Discard the messages and blocked publishers of a broker that has exited."""
    for queue_id in QueueId.range(run.message_queues.rows):
        queue = run.message_queues[queue_id]
        if queue.server_id != server_id:
            continue
        while queue.depth:
            drop_oldest_message(run, queue)
            queue.lost_count += primitives.is_in_measured_period(run)
        while queue.blocked_publishers.head != NULL_ROW_INDEX:
            attempt_id, _, _ = primitives.pop_linked_queue_front(run, queue.blocked_publishers)
            release_attempt(run, attempt_id)


@entry_point
def deliver_pending_messages(run: RunState) -> None:
    """Schedule the delivery for each queue that has waiting messages."""
    for queue_id in QueueId.range(run.message_queues.rows):
        if run.message_queues[queue_id].depth:
            schedule_delivery(run, queue_id)
