"""The timeline of one sampled attempt of a request, for the export of traces."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import NamedTuple


class TraceLocation(NamedTuple):
    """Where a part of a request ran. For a workload outside any task, only `service` is set."""

    service: str
    task: str = ""
    node: str = ""


@dataclass(slots=True, eq=False)
class AttemptTrace:
    """One attempt of a request or call, or one delivery of a message.

    Times are on the simulation clock, and None if the step was not reached. Each `*_breakdown_ps`
    holds the time of one phase by `LATENCY_COMPONENTS`, without that of further calls.

    Attributes:
        client: The sender.
        server: The receiver. Only its service is known until a worker starts on the request.
        route: The requested route, or "" if the service has none.
        queue: The queue that the attempt publishes to or delivers from, or "".
        is_delivery: Whether a broker delivers a message to a consumer.
        retry_count: The number of earlier attempts of the same request.
        start_ps: When the client started the attempt.
        end_ps: When the client had the response or gave up.
        outcome: One of `REQUEST_OUTCOMES`, as the client saw it.
        server_start_ps: When a worker started on the request.
        server_end_ps: When the server's calls had finished, so that it could respond.
        has_server_failed: Whether the server responded with an error.
        request_breakdown_ps: The time until a worker started.
        work_breakdown_ps: The time from then until the server's first call.
        response_breakdown_ps: The time from `server_end_ps` until the client had the response.
        children: The attempts of the server's calls, or the deliveries of a published message.
    """

    client: TraceLocation
    server: TraceLocation
    route: str
    queue: str
    is_delivery: bool
    retry_count: int
    start_ps: int
    end_ps: int | None = None
    outcome: str = ""
    server_start_ps: int | None = None
    server_end_ps: int | None = None
    has_server_failed: bool = False
    request_breakdown_ps: dict[str, int] = field(default_factory=dict)
    work_breakdown_ps: dict[str, int] | None = None
    response_breakdown_ps: dict[str, int] = field(default_factory=dict)
    children: list[AttemptTrace] = field(default_factory=list)


#: The sampling decision uses this many random bits, as OpenTelemetry's probability sampling does.
TRACE_SAMPLING_RANDOM_BITS = 56


class RequestTrace(NamedTuple):
    """A request that was randomly sampled for tracing, with the timing of all its attempts.

    Attributes:
        workload: The name of the workload.
        randomness: The random number of `TRACE_SAMPLING_RANDOM_BITS` bits that was drawn for the
            request.
        threshold: The smallest random number with which a request is sampled, as in OpenTelemetry's
            probability sampling.
        attempts: The first attempt and the retries.
    """

    workload: str
    randomness: int
    threshold: int
    attempts: list[AttemptTrace]
