"""Decides what happens to the jobs of a queue's consumer when it or its broker exits.

Exits are rare, so this is ordinary Python. A message expires as `RedeliverySpec` says, and returns
at the first sweep after that. Its return time can be computed in advance, so a run of two minutes
also reports a redelivery that takes an hour.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Sized
from dataclasses import dataclass, field
from typing import Any

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import JobInterruption
from netsim.scenario.queues import has_publisher
from netsim.scenario.schema.queues import RedeliverySpec
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, PendingCommands
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.servers import message_queues
from netsim.simulation.dataplane.randomness.random_streams import (
    uniform,
)
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.tables import NEVER, MessageQueue, RequestAttempt
from netsim.simulation.dataplane.tables.ids import ClientId, Ps, RequestId

#: The publish time, number and delivery time of a message. The number is None for a job that is
#: only assumed, because nothing publishes to its queue.
UnackedMessage = tuple[int, int | None, int]
#: The consumers that can scan a queue for expired messages, oldest first. Each has its name and
#: its start time, which is None if that was before the run.
Sweepers = list[tuple[str, int | None]]


@dataclass
class _DeadConsumer:
    """A consumer task that has exited, and the unacknowledged messages that it has left behind.

    Attributes:
        client: The broker's connection pool to it.
        rule: When its messages return.
        interruption: The record of the exit, which is updated as messages return.
        expiring: The expiry time (ps) of each message that has not returned yet, and the message.
            An entry without a message stands for a connection that the broker will close.
        published_count: The number of messages that the queue had received at the exit.
        messages_per_ps: The rate of new messages from the exit to the first expiry, once known.
        forecast: The latest expiry time and sweepers for which a redelivery time was computed, and
            that time. It saves asking every consumer again at each timer.
    """

    client: SimulatedClient
    rule: RedeliverySpec
    interruption: JobInterruption
    expiring: list[tuple[int, UnackedMessage | None]]
    published_count: int
    messages_per_ps: float | None = field(default=None, init=False)
    forecast: tuple[int, Sweepers, int] | None = field(default=None, init=False)


class Redelivery:
    """Tracks the messages of dead consumers, and returns them to their queues when they are due."""

    def __init__(self, memory: DataPlaneMemory, commands: PendingCommands) -> None:
        self._commands = commands
        self._memory = memory
        self._topology = memory.topology
        self._dead: list[_DeadConsumer] = []
        self._interruptions: list[JobInterruption] = []
        #: By delivering client: jobs that are reported as lost while the broker waits for them.
        self.stranded_jobs: Counter[SimulatedClient] = Counter()
        self._stopping: set[str] = set()  # The tasks that have begun a graceful shutdown.
        self._started_at_ps: dict[str, int] = {}  # By task that started during the run.
        self._connects_at_ps: dict[str, int] = {}  # By consumer task whose broker went silent.
        self._sweepers: dict[tuple[str, str], Sweepers] = {}  # By queue and broker, for one call.
        self._timer_times_ps: set[int] = set()

    def on_task_started(self, task: str) -> None:
        """Update message delivery after a task, such as a broker or a queue consumer, has started.

        A new broker delivers to a consumer only once that consumer has noticed the old broker's
        failure. A new consumer may find expired messages and return them to their queue.
        """
        self._started_at_ps[task] = self._memory.run.now_ps
        for client in self._topology.iter_deliveries_of(task):
            if client.source == task and client.target.name in self._connects_at_ps:
                at_ps = self._connects_at_ps[client.target.name]
                self._memory.run.clients[
                    self._get_id(client)
                ].delivery.consumer_connects_at_ps = Ps(at_ps)
                self._schedule_redelivery_check(at_ps)
        self.redeliver_due_messages()

    def on_task_stopping(self, task: str) -> None:
        """Return the prefetched messages of a consumer that shuts down gracefully."""
        self._stopping.add(task)
        for client in self._topology.iter_deliveries_of(task):
            if client.target.name == task:
                self._requeue_messages(client, self._pop_prefetched_messages(client))
        self.redeliver_due_messages()

    def on_task_exited(self, task: str, *, is_silent: bool) -> None:
        """Handle the unacknowledged messages of a queue consumer or broker task that has exited.

        `is_silent` is True if its connections were not closed, as after a power failure, so that
        the other side does not notice the exit at once.
        """
        handled_queues = set[str | None]()
        for client in self._topology.iter_deliveries_of(task):
            if client.source == task:
                self._handle_broker_exit(client, is_silent=is_silent)
            elif client.target.name == task and self._is_listening(client.source):
                # The consumer has its workers only once, however many tasks the broker has.
                is_first = client.delivered_queue not in handled_queues
                handled_queues.add(client.delivered_queue)
                self._handle_consumer_exit(client, is_silent=is_silent, may_assume=is_first)
        self.redeliver_due_messages()

    def redeliver_due_messages(self) -> None:
        """Return to their queues the messages of dead consumers whose redelivery time has come.

        A timer is set to call this method again when the next message is due.
        """
        now_ps = self._memory.run.now_ps
        self._sweepers.clear()
        for dead in self._dead:
            if dead.expiring[0][0] > now_ps:
                continue
            if dead.messages_per_ps is None:
                dead.messages_per_ps = self._measure_publish_rate_per_ps(dead)
            while (
                dead.expiring and self._find_redelivery_time_ps(dead, dead.expiring[0][0]) <= now_ps
            ):
                messages = [dead.expiring.pop(0)[1], *self._pop_prefetched_messages(dead.client)]
                self._memory.run.clients[
                    self._get_id(dead.client)
                ].delivery.is_consumer_presumed_alive = 0
                self._record_redelivered_messages(dead, [each for each in messages if each], now_ps)
                self._requeue_messages(dead.client, [each for each in messages if each])
        self._dead = [dead for dead in self._dead if dead.expiring]
        for dead in self._dead:
            expiry_ps = dead.expiring[0][0]
            self._schedule_redelivery_check(
                expiry_ps if expiry_ps > now_ps else self._find_redelivery_time_ps(dead, expiry_ps)
            )
        self._memory.deliver_queued_messages()

    def count_unacked_messages(self) -> Counter[int]:
        """Return the number of messages that await redelivery, by queue ID."""
        return Counter(
            self._memory.run.clients[self._get_id(dead.client)].delivery.message_queue_id
            for dead in self._dead
            for _, each in dead.expiring
            if each and each[1] is not None
        )

    def list_job_interruptions(self) -> list[JobInterruption]:
        """Return a record of each broker or consumer exit that lost or delayed queue messages.

        Call this once, at the end of the run. Messages that still await redelivery are counted with
        their predicted redelivery time.
        """
        self._sweepers.clear()
        for dead in self._dead:
            expiry_ps = dead.expiring[-1][0]
            due_ps = self._find_redelivery_time_ps(dead, expiry_ps)
            held = [each for _, each in dead.expiring if each] + self._pop_prefetched_messages(
                dead.client
            )
            self._record_redelivered_messages(dead, held, expiry_ps if due_ps == NEVER else due_ps)
        return [
            each for each in self._interruptions if each.lost or each.redelivered or each.is_broker
        ]

    def _get_id(self, client: SimulatedClient) -> ClientId:
        return self._memory.builder.client_ids[client]

    def _is_listening(self, task: str) -> bool:
        return bool(self._memory.run.servers[self._memory.builder.server_ids[task]].is_listening)

    def _get_queue(self, client: SimulatedClient) -> MessageQueue:
        run = self._memory.run
        return run.message_queues[run.clients[self._get_id(client)].delivery.message_queue_id]

    def _schedule_redelivery_check(self, at_ps: int) -> None:
        """Schedule a call of `redeliver_due_messages`, if `at_ps` is in the future.

        Each call asks again for the times of all dead consumers, so a time gets only one timer.
        """
        now_ps = self._memory.run.now_ps
        if now_ps < at_ps < NEVER and at_ps not in self._timer_times_ps:
            self._timer_times_ps.add(at_ps)
            self._commands.add(DataPlaneCommand(CommandKind.REDELIVERY_TIMER, "", at_ps), now_ps)

    def _draw_uniform(self, task: str, purpose: str) -> float:
        """Return a number between 0 and 1 that depends only on the run, the task and `purpose`."""
        return (self._topology.make_stream_key(task, purpose) % 2**53 + 0.5) / 2**53

    def _record_interruption(self, client: SimulatedClient, **fields: Any) -> JobInterruption:
        queue = client.delivered_queue or ""
        interruption = JobInterruption(
            at_ps=self._memory.run.now_ps,
            queue=queue,
            service=self._topology.servers[client.target.name].task.endpoint,
            is_assumed=not has_publisher(self._topology.scenario, queue),
            **fields,
        )
        self._interruptions.append(interruption)
        return interruption

    def _record_lost_messages(
        self, client: SimulatedClient, messages: Iterable[UnackedMessage | None]
    ) -> None:
        """Add `messages` to the lost count of the queue that the pool `client` delivers from."""
        if 0 <= self._memory.run.now_ps < self._memory.run.duration_ps:
            lost = sum(each is not None and each[1] is not None for each in messages)
            self._get_queue(client).lost_count += lost

    def _handle_broker_exit(self, client: SimulatedClient, *, is_silent: bool) -> None:
        """Handle a broker's exit for the consumer to which the connection pool `client` delivers.

        The consumer's prefetched messages and those that await redelivery are lost. If the broker
        closed no connections (`is_silent`) and has no VIP, the consumer reconnects only after its
        `broker_timeout`.
        """
        self._record_lost_messages(client, self._pop_prefetched_messages(client))
        for dead in [each for each in self._dead if each.client is client]:
            self._record_lost_messages(client, (each for _, each in dead.expiring))
            self._dead.remove(dead)
        consumer = client.target.name
        queue = self._topology.get_consumer_queue_spec(client)
        is_direct = self._topology.scenario.services[queue.at].endpoint_mode == "dnsrr"
        if is_silent and is_direct and self._is_listening(consumer):
            delay_ps = None
            if (timeout := queue.broker_timeout) is not None:
                key = self._topology.make_stream_key(consumer, f"timeout of {client.source}")
                delay_ps = round(timeout.get_quantile(uniform(key, 0)))
            now_ps = self._memory.run.now_ps
            self._connects_at_ps[consumer] = NEVER if delay_ps is None else now_ps + delay_ps
            if delay_ps != 0:
                self._record_interruption(client, is_broker=True, delay_ps=delay_ps)

    def _handle_consumer_exit(
        self, client: SimulatedClient, *, is_silent: bool, may_assume: bool
    ) -> None:
        """Handle the exit of the consumer to which the broker's connection pool `client` delivers.

        Jobs that it acknowledged before finishing them are lost. Its unacknowledged messages return
        to the queue, at once or after a timeout. `is_silent` is True if the consumer's connection
        was not closed, as after a power failure. With `may_assume`, the consumer of a queue without
        publishers counts as full.
        """
        queue = self._topology.get_consumer_queue_spec(client)
        now_ps = self._memory.run.now_ps
        running, held = self._list_jobs_in_progress(client)
        if (rule := queue.redeliver) is None:
            if is_silent and now_ps >= 0:
                self._record_lost_messages(client, running)
                self.stranded_jobs[client] += len(running)
            return
        self._memory.stop_client(self._get_id(client))
        held += self._pop_prefetched_messages(client)
        interruption = self._record_interruption(client)
        if may_assume and interruption.is_assumed and client.target.name not in self._stopping:
            running = [(now_ps, None, now_ps)] * client.max_connections
            held = [(now_ps, None, now_ps)] * queue.prefetch
        if queue.ack == "early":
            interruption.lost = len(running)
            self._record_lost_messages(client, running)
        else:
            held += running
        expiring: list[tuple[int, UnackedMessage | None]] = sorted(
            ((self._compute_ack_deadline_ps(client, rule, each[2]), each) for each in held),
            key=lambda pair: pair[0],
        )
        if rule.from_ == "disconnect" and not is_silent:
            interruption.redelivered = len(held)
            self._requeue_messages(client, held)
            return
        if rule.from_ == "disconnect":
            # The broker goes on filling the consumer's window until it closes the connection.
            row = self._memory.run.clients[self._get_id(client)]
            window = queue.prefetch + client.max_connections * (queue.ack == "late")
            row.delivery.free_consumer_workers = 0
            row.delivery.free_prefetch_slots = window - len(held)
            row.delivery.is_consumer_presumed_alive = 1
            expiring.append((self._compute_ack_deadline_ps(client, rule, now_ps), None))
        if expiring:
            count = self._get_queue(client).next_message_number
            self._dead.append(_DeadConsumer(client, rule, interruption, expiring, count))

    def _list_jobs_in_progress(
        self, client: SimulatedClient
    ) -> tuple[list[UnackedMessage], list[UnackedMessage]]:
        """Return two lists of a consumer's messages: those being processed and those in transit.

        `client` is the broker's connection pool to that consumer.
        """
        attempts = self._memory.view_table("attempts", RequestAttempt)
        attempts = attempts[self._memory.find_attempts(self._get_id(client))]
        is_open = (attempts["reference_count"] > 0) & (attempts["is_finished"] == 0)
        running: list[UnackedMessage] = []
        sent: list[UnackedMessage] = []
        for attempt in attempts[is_open]:
            request = self._memory.run.requests[RequestId(attempt["request_id"])]
            has_started = attempt["worker_id"] != NULL_ROW_INDEX or attempt["next_call_index"]
            (running if has_started else sent).append(
                (request.published_at_ps, request.sequence_number, request.delivered_at_ps)
            )
        return running, sent

    def _pop_prefetched_messages(self, client: SimulatedClient) -> list[UnackedMessage]:
        """Remove and return the messages that the consumer of the pool `client` has prefetched."""
        memory = self._memory
        client_id = self._get_id(client)
        messages = memory.list_queue_entries(
            memory.run.clients[client_id].delivery.prefetched_messages.head
        )
        if messages:
            memory.call(message_queues.clear_prefetched_messages, client_id)
        return list(messages)

    def _requeue_messages(
        self, client: SimulatedClient, messages: Iterable[UnackedMessage]
    ) -> None:
        """Put a consumer's messages back at the front of their queue, oldest first."""
        memory = self._memory
        queue_id = memory.run.clients[self._get_id(client)].delivery.message_queue_id
        for published_at_ps, number, _ in sorted(messages, key=lambda each: -each[0]):
            if number is not None:
                memory.call(
                    message_queues.requeue_unacked_message, queue_id, published_at_ps, number
                )

    def _record_redelivered_messages(
        self, dead: _DeadConsumer, messages: Sized, at_ps: int
    ) -> None:
        if messages:
            dead.interruption.redelivered += len(messages)
            dead.interruption.delay_ps = at_ps - dead.interruption.at_ps

    def _compute_ack_deadline_ps(
        self, client: SimulatedClient, rule: RedeliverySpec, delivered_at_ps: int
    ) -> int:
        """Return when an unacknowledged message may be redelivered if its consumer exits now.

        The timeout in `rule` runs from the message's delivery or from the consumer's last
        heartbeat. `client` is the broker's connection pool to that consumer.
        """
        now_ps = self._memory.run.now_ps
        if rule.from_ == "delivery":
            return max(now_ps, delivered_at_ps + rule.after)
        age_ps = round(self._draw_uniform(client.target.name, "heartbeat") * rule.heartbeat)
        if rule.from_ == "heartbeat" and rule.heartbeat and delivered_at_ps < now_ps:
            age_ps = (now_ps - delivered_at_ps) % rule.heartbeat  # Each job has its own.
        return max(now_ps, now_ps - age_ps + rule.after)

    def _measure_publish_rate_per_ps(self, dead: _DeadConsumer) -> float:
        """Return the rate at which a dead consumer's queue has received messages since the exit."""
        elapsed_ps = (
            min(self._memory.run.now_ps, self._memory.run.duration_ps) - dead.interruption.at_ps
        )
        published = self._get_queue(dead.client).next_message_number - dead.published_count
        return published / elapsed_ps if elapsed_ps > 0 else 0.0

    def _find_redelivery_time_ps(self, dead: _DeadConsumer, expiry_ps: int) -> int:
        """Return when a dead consumer's message that times out at `expiry_ps` is redelivered.

        That is the time of the next scan (sweep) for expired messages by the broker or another
        consumer. Return `expiry_ps` if no scan is needed, or `NEVER` if no task can run one.
        """
        rule = dead.rule
        if not rule.sweep and not rule.sweep_chance:
            return expiry_ps
        if rule.from_ == "disconnect":
            task = dead.client.target.name  # The broker's checks start with its connection.
            started_ps = self._started_at_ps.get(task)
            return self._find_next_expiry_scan_time_ps(task, rule.sweep, expiry_ps, started_ps)
        sweepers = self._list_sweepers(dead.interruption.queue, dead.client.source)
        if dead.forecast is None or dead.forecast[:2] != (expiry_ps, sweepers):
            dead.forecast = (
                expiry_ps,
                sweepers,
                self._find_first_sweep_ps(dead, expiry_ps, sweepers),
            )
        return dead.forecast[2]

    def _list_sweepers(self, queue: str, broker: str) -> Sweepers:
        if (queue, broker) not in self._sweepers:
            clients = self._topology.deliveries[queue, broker]
            tasks = [*filter(self._is_listening, (client.target.name for client in clients))]
            tasks.sort(key=lambda task: self._started_at_ps.get(task, -NEVER))
            self._sweepers[queue, broker] = [(x, self._started_at_ps.get(x)) for x in tasks]
        return self._sweepers[queue, broker]

    def _find_first_sweep_ps(self, dead: _DeadConsumer, expiry_ps: int, tasks: Sweepers) -> int:
        """Return when the first of the other consumers finds an expired message, or `NEVER`."""
        rule = dead.rule
        messages_per_ps = dead.messages_per_ps
        if messages_per_ps is None:
            messages_per_ps = self._measure_publish_rate_per_ps(dead)
        wakeups_per_ps = (1 / rule.poll if rule.poll else 0) + messages_per_ps / max(1, len(tasks))
        times_ps = []
        sweeping_tasks = tasks[:1] if rule.shared_sweep else tasks
        for task, started_ps in sweeping_tasks:
            if rule.sweep_chance and wakeups_per_ps:
                draw = self._draw_uniform(task, f"sweep for {dead.client.target.name}")
                wait_ps = round(-math.log(draw) / (rule.sweep_chance * wakeups_per_ps))
                times_ps.append(max(expiry_ps, started_ps or expiry_ps) + wait_ps)
            elif rule.sweep:
                period_ps = rule.sweep
                if rule.poll:
                    period_ps = round(
                        math.ceil(round(period_ps * wakeups_per_ps, 6) or 1) / wakeups_per_ps
                    )
                times_ps.append(
                    self._find_next_expiry_scan_time_ps(task, period_ps, expiry_ps, started_ps)
                )
        return min([*times_ps, NEVER])

    def _find_next_expiry_scan_time_ps(
        self, task: str, period_ps: int, expiry_ps: int, started_ps: int | None
    ) -> int:
        """Return when a task next scans for expired messages, at or after `expiry_ps`.

        The task scans at `started_ps` and then every `period_ps`. If `started_ps` is None, the task
        has existed since before the run, and its scans have a random phase.
        """
        phase_ps = started_ps
        if phase_ps is None:
            phase_ps = round(self._draw_uniform(task, "sweep") * period_ps)
        elif phase_ps >= expiry_ps:
            return phase_ps
        return expiry_ps + (phase_ps - expiry_ps) % period_ps
