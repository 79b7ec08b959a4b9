"""Follows a sample of requests through a run, and records when each of their steps happened."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from typing import Any

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.attempt_trace import (
    TRACE_SAMPLING_RANDOM_BITS,
    AttemptTrace,
    RequestTrace,
    TraceLocation,
)
from netsim.results.records.latency_components import LATENCY_COMPONENTS, LatencyComponent
from netsim.results.records.run_record import REQUEST_OUTCOMES, RequestOutcome
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.attempt import get_server_id
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.tables import AttemptKind
from netsim.simulation.dataplane.tables.ids import AttemptId, RequestId

_TRACER_CALLBACK_CTYPE = ctypes.CFUNCTYPE(ctypes.c_int64, ctypes.c_void_p, *[ctypes.c_int64] * 3)


class RequestTracer:
    """Records the requests of a run that a random sample selects, without changing the run.

    The event loop calls the tracer before each step of every attempt, which makes a run several
    times slower. Keep a reference to the tracer until the run has ended.

    Args:
        memory: The state of a run that has not started yet.
        probability: The fraction of the measured requests to record.

    Attributes:
        traces: The sampled requests, in the order in which they were sent.
        error: An exception in the tracer, which cannot pass through compiled code.
    """

    def __init__(self, memory: DataPlaneMemory, probability: float) -> None:
        self.traces: list[RequestTrace] = []
        self.error: BaseException | None = None
        self._memory = memory
        self._threshold = int((1 - probability) * (1 << TRACE_SAMPLING_RANDOM_BITS))
        self._attempts: dict[int, AttemptTrace] = {}  # By entity key, like the next two.
        self._breakdowns_ps: dict[int, list[int]] = {}  # At the start of the current phase.
        self._lists_by_request: dict[int, list[AttemptTrace]] = {}
        self._publishers: dict[tuple[str, int], AttemptTrace] = {}  # By queue and time.
        self._task_names: dict[int, str] = {}
        self._handlers: dict[int, Callable[..., None]] = {
            Event.use_connection.opcode: lambda *_: None,
            Event.start_request_processing.opcode: self._on_worker_start,
            Event.start_next_downstream_calls.opcode: self._on_server_work_finished,
            Event.finish_downstream_calls.opcode: self._on_server_finished_request,
            Event.finish_or_retry_request.opcode: self._on_client_finished_attempt,
            Event.start_attempt.opcode: self._on_downstream_call,
        }
        memory.run.latency_breakdown_sampling_mask = (
            0  # Any request may need its latency breakdown.
        )
        self._callback = _TRACER_CALLBACK_CTYPE(self._observe)
        memory.run.request_tracer_callback_address = (
            ctypes.cast(self._callback, ctypes.c_void_p).value or 0
        )

    def _observe(self, _memory: int, op: int, attempt_id: AttemptId, operand: int) -> int:
        """Update an attempt's trace before the event loop runs the step `op`. Always return 0."""
        try:
            if (handler := self._handlers.get(op)) is not None:
                attempt = self._memory.run.attempts[attempt_id]
                trace = self._attempts.get(attempt.entity_key)
                # These steps run while the attempt's request row is certain to be valid.
                if trace is None and (
                    op == Event.finish_or_retry_request.opcode
                    or (op == Event.use_connection.opcode and not attempt.is_finished)
                ):
                    trace = self._start_trace_if_sampled(attempt)
                if trace is not None:
                    handler(trace, attempt_id, operand)
        except BaseException as error:
            self.error = self.error or error
        return 0

    def _start_trace_if_sampled(self, attempt: Any) -> AttemptTrace | None:
        """Create the trace of a request attempt, or return None if the attempt is not sampled."""
        memory = self._memory
        topology = self._memory.topology
        if attempt.kind != AttemptKind.REQUEST or attempt.request_id == NULL_ROW_INDEX:
            return None
        request = memory.run.requests[attempt.request_id]
        client, _ = memory.builder.client_and_network_by_row[request.client_id]
        siblings = self._lists_by_request.get(request.entity_key)
        workload = ""
        if client.delivered_queue is not None:
            publisher = self._publishers.get((client.delivered_queue, request.published_at_ps))
            siblings = None if publisher is None else publisher.children
        elif request.workload_id != NULL_ROW_INDEX and request.is_measured:
            workload = topology.request_stats.names[request.workload_id]
            randomness = request.entity_key % (1 << TRACE_SAMPLING_RANDOM_BITS)
            if siblings is None and randomness >= self._threshold:
                siblings = self._lists_by_request[request.entity_key] = []
                self.traces.append(RequestTrace(workload, randomness, self._threshold, siblings))
        if siblings is None:
            return None
        target = client.callee
        routes = [handler.route for handler in topology.model.graph.handlers.get(target, ())]
        trace = self._attempts[attempt.entity_key] = AttemptTrace(
            self._locate(client.source) or TraceLocation(workload or client.source),
            TraceLocation(target),
            "".join(routes[attempt.url_route_index : attempt.url_route_index + 1]),
            client.delivered_queue or (client.call and client.call.publish) or "",
            client.delivered_queue is not None,
            request.attempt_count - 1,
            request.latency_recorded_until_ps,
        )
        siblings.append(trace)
        return trace

    def _locate(self, task: str) -> TraceLocation | None:
        """Return the service and node of a task, or None if the name is not that of a task."""
        server = self._memory.topology.servers.get(task)
        return None if server is None else TraceLocation(server.task.endpoint, task, server.node)

    def _take_latency_since_last_phase(
        self, attempt_id: AttemptId, worker_wait_ps: int = 0
    ) -> dict[str, int]:
        """Return the latency (ps) that a request attempt has gained since the last call, by cause.

        `worker_wait_ps` is a wait for a worker thread that the attempt has not recorded yet.
        """
        run = self._memory.run
        row = run.attempt_breakdowns[attempt_id]
        key = run.attempts[attempt_id].entity_key
        current = [int(row[column]) for column in range(len(LATENCY_COMPONENTS))]
        current[LatencyComponent.QUEUE_WORKERS] += worker_wait_ps
        previous = self._breakdowns_ps.get(key) or [0] * len(current)
        self._breakdowns_ps[key] = current
        columns = zip(LATENCY_COMPONENTS, current, previous, strict=True)
        return {name: now - before for name, now, before in columns if now > before}

    def _on_worker_start(self, trace: AttemptTrace, attempt_id: AttemptId, _worker_id: int) -> None:
        run = self._memory.run
        server_ids = self._memory.builder.server_ids
        if len(self._task_names) != len(server_ids):
            self._task_names = {index: name for name, index in server_ids.items()}
        task = self._task_names.get(get_server_id(run, attempt_id), "")
        trace.server = self._locate(task) or trace.server
        trace.server_start_ps = run.now_ps
        wait_ps = run.now_ps - run.attempts[attempt_id].latency_recorded_until_ps
        trace.request_breakdown_ps = self._take_latency_since_last_phase(attempt_id, wait_ps)

    def _on_server_work_finished(
        self, trace: AttemptTrace, attempt_id: AttemptId, _operand: int
    ) -> None:
        if trace.work_breakdown_ps is None:
            trace.work_breakdown_ps = self._take_latency_since_last_phase(attempt_id)

    def _on_downstream_call(
        self, trace: AttemptTrace, _attempt_id: AttemptId, request_id: RequestId
    ) -> None:
        self._lists_by_request[self._memory.run.requests[request_id].entity_key] = trace.children

    def _on_server_finished_request(
        self, trace: AttemptTrace, attempt_id: AttemptId, _operand: int
    ) -> None:
        run = self._memory.run
        self._take_latency_since_last_phase(
            attempt_id
        )  # This phase belongs to the calls, which have their own traces.
        trace.server_end_ps = run.now_ps
        outcome = run.attempts[attempt_id].downstream_calls_outcome
        trace.has_server_failed = outcome != RequestOutcome.COMPLETED
        if trace.queue and not trace.is_delivery:
            self._publishers[trace.queue, run.now_ps] = trace

    def _on_client_finished_attempt(
        self, trace: AttemptTrace, attempt_id: AttemptId, outcome: int
    ) -> None:
        trace.end_ps = self._memory.run.now_ps
        trace.outcome = REQUEST_OUTCOMES[outcome]
        if trace.server_end_ps is not None:
            trace.response_breakdown_ps = self._take_latency_since_last_phase(attempt_id)
