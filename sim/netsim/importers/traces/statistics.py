"""Adds up the requests of each route: which calls they make, how often, and in which order."""

from __future__ import annotations

from bisect import insort
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

from netsim.importers.traces.callees import Callee, CallTargetResolver
from netsim.importers.traces.requests import Call, Endpoint, Request, get_clock_resolution_ns
from netsim.importers.traces.spans import SpanKind
from netsim.importers.traces.timing import NS_PER_S, RequestTimingAnalyzer, Visit

#: Calls are parallel if they overlap in this fraction of the requests. On a busy machine, threads
#: start so late that parallel calls often miss each other, while a sequence never overlaps.
MIN_PARALLEL_OVERLAP_FRACTION = 0.25
#: Connection reuse is judged from the source ports of this many calls: at least, and at most.
MIN_PORT_SAMPLES, MAX_PORT_SAMPLES = 10, 200
#: A caller opens a connection for each call if this fraction of its calls has a distinct port.
MIN_DISTINCT_PORT_FRACTION = 0.95
#: A call that more than this fraction of the requests lack is optional, even if spans were dropped.
MAX_DROPPED_CALL_FRACTION = 0.2
#: Failures are timeouts if no successful call took more than this multiple of their duration.
TIMEOUT_TOLERANCE_FACTOR = 1.1

#: A kind of call that a route makes: its target, and an operation that separates, say, the reads of
#: a cache from its writes.
Step = tuple[Callee, str]


@dataclass(slots=True, eq=False)
class OutgoingCallStatistics:
    """Totals for one kind of outgoing call (a `Step`: target and operation) of a traced route.

    Attributes:
        request_count: The number of the route's requests that made at least one such call.
        request_ids_hash: A hash of those requests' IDs, to find calls that always occur together.
        call_count: The number of calls.
        retry_count: The number of attempts after the first one.
        request_counts: A histogram of the number of such calls per request.
        call_position_sum: The sum over requests of where the first such call comes among the
            request's calls, from 0 (first) to 1 (last).
        concurrency_counts: A histogram of the most such calls that a request had open at once. Only
            requests with overlapping calls count.
        unawaited_count: The calls that ran mostly after their request had ended.
        tolerated_failure_count: The calls that failed while their request succeeded.
        fatal_failure_count: The calls that failed together with their request.
        unanswered_count: The calls that failed without a response.
        shortest_unanswered_ns: The duration of the shortest call without a response.
        longest_success_ns: The duration of the longest call that succeeded at its first attempt.
        session_count: How often a database driver set up a new connection to the callee.
    """

    request_count: int = 0
    request_ids_hash: int = 0
    call_count: int = 0
    retry_count: int = 0
    request_counts: Counter[int] = field(default_factory=Counter)
    call_position_sum: float = 0.0
    concurrency_counts: Counter[int] = field(default_factory=Counter)
    unawaited_count: int = 0
    tolerated_failure_count: int = 0
    fatal_failure_count: int = 0
    unanswered_count: int = 0
    shortest_unanswered_ns: int = 1 << 63
    longest_success_ns: int = 0
    session_count: int = 0

    @property
    def is_awaited(self) -> bool:
        """Whether the caller waits for the response in at least half of these traced calls."""
        return 2 * self.unawaited_count <= self.call_count

    @property
    def concurrency(self) -> int:
        """The number of these calls that one request makes in parallel. It is 1 for a sequence.

        This is the highest concurrency that `MIN_PARALLEL_OVERLAP_FRACTION` of the requests reach.
        """
        levels = sorted(self.concurrency_counts, reverse=True)
        remaining = MIN_PARALLEL_OVERLAP_FRACTION * self.request_count
        for level in levels:
            if (remaining := remaining - self.concurrency_counts[level]) <= 0:
                return level
        return 1

    @property
    def timeout_s(self) -> float | None:
        """The time after which the caller gives up, or None if the failures do not show one."""
        is_limit = self.longest_success_ns <= TIMEOUT_TOLERANCE_FACTOR * self.shortest_unanswered_ns
        has_timeout = self.unanswered_count > 1 and self.shortest_unanswered_ns and is_limit
        return self.shortest_unanswered_ns / NS_PER_S if has_timeout else None


@dataclass(slots=True)
class RouteStatistics:
    """Totals for the traced requests to one route of a service.

    Attributes:
        request_count: The number of requests in the traces.
        incoming_call_count: The traced calls to the route, including those whose server span is
            missing.
        estimated_root_requests: The requests at the root of a trace, each divided by its sampling
            probability.
        estimated_orphan_requests: The requests whose caller's span is missing, weighted in the same
            way.
        orphan_count: The unweighted number of requests whose caller's span is missing.
        is_consumer: Whether the route consumes messages that traced requests publish.
        steps: The totals for each kind of outgoing call (target and operation).
        overlap_counts: For each pair of kinds of calls, the requests in which they overlapped.
    """

    request_count: int = 0
    incoming_call_count: int = 0
    estimated_root_requests: float = 0.0
    estimated_orphan_requests: float = 0.0
    orphan_count: int = 0
    is_consumer: bool = False
    steps: dict[Step, OutgoingCallStatistics] = field(
        default_factory=lambda: defaultdict(OutgoingCallStatistics)
    )
    overlap_counts: Counter[frozenset[OutgoingCallStatistics]] = field(default_factory=Counter)

    @property
    def has_untraced_caller(self) -> bool:
        """Whether the route appears to have a caller whose spans are not in the trace files.

        That is assumed if requests with a missing parent span outnumber the traced calls to it.
        """
        return self.orphan_count > self.incoming_call_count

    @property
    def estimated_external_requests(self) -> float:
        """The estimated number of requests from outside the traced services, before sampling."""
        return (
            self.estimated_root_requests + self.estimated_orphan_requests * self.has_untraced_caller
        )

    def are_parallel(self, first: Step, second: Step) -> bool:
        """Return whether the route's requests make two kinds of outgoing calls in parallel.

        The calls must overlap in `MIN_PARALLEL_OVERLAP_FRACTION` of the requests that make the
        rarer one.
        """
        pair = frozenset((self.steps[first], self.steps[second]))
        rarer_count = min(totals.request_count for totals in pair)
        return self.overlap_counts[pair] >= MIN_PARALLEL_OVERLAP_FRACTION * rarer_count


class TraceStatistics:
    """Accumulates the request counts, calls and timings of each route over many traces.

    Attributes:
        routes: The totals for each route of the services that record spans.
        timer: Receives the start, end and processing time of every request.
        missing_server_span_counts: The calls to each traced service whose server span is missing.
        queue_names: The queue or topic that each consuming service reads.
        sampling_probabilities: The number of traces by sampling probability (0 if not stated).
        first_start_ns: The start of the earliest trace that has a request, in Unix time.
        last_start_ns: The start of the latest such trace.
    """

    def __init__(self, directory: CallTargetResolver, timer: RequestTimingAnalyzer) -> None:
        self.routes: dict[Endpoint, RouteStatistics] = defaultdict(RouteStatistics)
        self.timer = timer
        self.missing_server_span_counts: Counter[str] = Counter()
        self.queue_names: dict[str, str] = {}
        self.sampling_probabilities: Counter[float] = Counter()
        self.first_start_ns = 1 << 63
        self.last_start_ns = 0
        self._directory = directory
        self._source_ports: dict[tuple[str, str], list[str]] = defaultdict(list)

    def add_trace(self, requests: Sequence[Request], sampling_probability: float) -> None:
        """Add the requests of one trace to the totals. Their `endpoint` must already be set.

        `sampling_probability` is the probability with which the trace was kept, or 0 if unknown.
        """
        self.sampling_probabilities[round(sampling_probability, 9)] += 1
        self.first_start_ns = min(self.first_start_ns, requests[0].span.start_ns)
        self.last_start_ns = max(self.last_start_ns, requests[0].span.start_ns)
        weight = 1 / (sampling_probability or 1)
        for request in requests:
            if request.span.kind == SpanKind.LINK:
                continue
            route = self.routes[request.endpoint]
            route.request_count += 1
            if request.span.kind == SpanKind.CONSUMER:
                self.queue_names.setdefault(request.span.service, request.span.destination)
            if request.caller is None and request.is_orphan:
                route.orphan_count += 1
                route.estimated_orphan_requests += weight
            elif request.caller is None:
                route.estimated_root_requests += weight
            self._add_request(request, route)

    def correct_for_dropped_spans(self) -> None:
        """Correct the call counts for spans that an overloaded trace exporter dropped.

        If only a few of a route's requests lack a call, and span loss can explain that, the call is
        counted for all of them. An exporter drops consecutive spans, and each gap leaves at most
        two requests incomplete. So the limit is twice the fraction of wholly missing requests.
        """
        called_counts: Counter[str] = Counter()
        for key, route in self.routes.items():
            called_counts[key.service] += route.incoming_call_count
        for key, route in self.routes.items():
            loss = self.missing_server_span_counts[key.service] / max(1, called_counts[key.service])
            for totals in route.steps.values():
                most = max(totals.request_counts)
                exceptions = route.request_count - totals.request_counts[most]
                if exceptions <= min(2 * loss, MAX_DROPPED_CALL_FRACTION) * route.request_count:
                    totals.call_position_sum *= route.request_count / totals.request_count
                    totals.request_count = route.request_count
                    totals.call_count = most * route.request_count

    def opens_connection_per_call(self, caller: str, callee: str) -> bool:
        """Return whether the service `caller` opens a new connection for each call to `callee`.

        The evidence is that nearly all traced calls came from different source ports.
        """
        ports = self._source_ports[caller, callee]
        return len(set(ports)) >= max(MIN_PORT_SAMPLES, MIN_DISTINCT_PORT_FRACTION * len(ports))

    def _add_request(self, request: Request, route: RouteStatistics) -> None:
        span = request.span
        caller = request.caller
        is_cut = caller is not None and caller.span.has_failed and not caller.span.status
        end_ns = span.end_ns
        if is_cut:  # Node.js ends a span when its client disconnects, but the handler continues.
            end_ns = max([end_ns, *(call.end_ns for call in request.calls)])
        awaited: list[tuple[OutgoingCallStatistics, Call]] = []
        counts: dict[OutgoingCallStatistics, int] = {}
        for position, call in enumerate(request.calls):
            is_awaited = (
                call.start_ns + call.end_ns <= 2 * end_ns + get_clock_resolution_ns(span)
                or call.span.service != span.service  # It may be timed by another clock.
            )
            for callee in self._directory.find_callees(request.endpoint, call):
                totals = route.steps[callee, "" if callee.is_traced else call.span.operation]
                if totals not in counts:
                    totals.call_position_sum += (position + 0.5) / len(request.calls)
                    for each in request.connection_spans:
                        is_session = each.kind == SpanKind.SESSION
                        totals.session_count += is_session and each.host == call.span.host
                counts[totals] = counts.get(totals, 0) + 1
                self._add_call(request, call, callee, totals)
                if is_awaited:
                    awaited.append((totals, call))
                else:
                    totals.unawaited_count += 1
        for totals, count in counts.items():
            totals.request_count += 1
            totals.request_counts[count] += 1
            totals.request_ids_hash ^= hash((span.trace_id, span.id))
        if len(awaited) > 1:
            _count_overlaps(awaited, route)
        self.timer.add(
            request.endpoint, _measure_request_timing(request, awaited, end_ns, is_cut=is_cut)
        )

    def _add_call(
        self, request: Request, call: Call, callee: Callee, totals: OutgoingCallStatistics
    ) -> None:
        span = call.span
        duration_ns = call.end_ns - call.start_ns
        reached = call.callees
        if len(reached) > 1:
            reached = [each for each in reached if each.endpoint == callee.endpoint]
        retry_count = max(call.attempt_count, 1 if callee.broker else len(reached)) - 1
        totals.call_count += 1
        totals.retry_count += retry_count
        if span.has_failed:
            totals.fatal_failure_count += request.span.has_failed
            totals.tolerated_failure_count += not request.span.has_failed
            if not span.status and (reached or not callee.is_traced):
                totals.unanswered_count += 1
                last_attempt_ns = span.end_ns - span.start_ns
                totals.shortest_unanswered_ns = min(totals.shortest_unanswered_ns, last_attempt_ns)
        elif duration_ns > totals.longest_success_ns and not retry_count:
            totals.longest_success_ns = duration_ns
        if not callee.is_traced:
            self.timer.add(callee.endpoint, Visit(call.start_ns, call.end_ns, duration_ns))
            return
        route = self.routes[callee.endpoint]
        route.incoming_call_count += 1
        route.is_consumer |= bool(callee.broker)
        ports = self._source_ports[request.span.service, callee.endpoint.service]
        if not reached:
            self.missing_server_span_counts[callee.endpoint.service] += not span.has_failed
        elif len(ports) < MAX_PORT_SAMPLES and reached[0].span.peer_port:
            ports.append(reached[0].span.peer_port)


def _count_overlaps(
    calls: Sequence[tuple[OutgoingCallStatistics, Call]], route: RouteStatistics
) -> None:
    """Add the overlaps between one request's outgoing calls to the totals of its route.

    `calls` is sorted by start time, and pairs each call with the totals for its kind of call.
    """
    open_calls: list[tuple[OutgoingCallStatistics, Call]] = []
    peaks: dict[OutgoingCallStatistics, int] = {}
    pairs: set[frozenset[OutgoingCallStatistics]] = set()
    for totals, call in calls:
        now_ns = call.start_ns + get_clock_resolution_ns(call.span)
        open_calls = [each for each in open_calls if each[1].end_ns > now_ns]
        if open_calls:
            others = [each for each, _ in open_calls]
            peaks[totals] = max(peaks.get(totals, 1), others.count(totals) + 1)
            pairs.update(frozenset((totals, other)) for other in set(others))
        open_calls.append((totals, call))
    for pair in pairs:
        route.overlap_counts[pair] += 1
    for totals, peak in peaks.items():
        totals.concurrency_counts[peak] += 1


def _measure_request_timing(
    request: Request,
    awaited: Sequence[tuple[OutgoingCallStatistics, Call]],
    end_ns: int,
    *,
    is_cut: bool,
) -> Visit:
    """Return a traced request's start, end and time spent outside of calls and connection waits.

    `is_cut` says that its caller gave up before the response.
    """
    span = request.span
    caller = request.caller
    waits = [(call.start_ns, call.end_ns) for _, call in awaited]
    for each in request.connection_spans:
        insort(waits, (each.start_ns, each.end_ns))
    own_ns = end_ns - span.start_ns
    covered_until_ns = 0
    for wait_start_ns, wait_end_ns in waits:
        if wait_end_ns > covered_until_ns:
            own_ns -= wait_end_ns - max(wait_start_ns, covered_until_ns)
            covered_until_ns = wait_end_ns
    origin: tuple[str, int] = "", 0
    if caller is not None and caller.span.kind == SpanKind.CLIENT and len(caller.callees) == 1:
        origin = caller.span.service, span.start_ns - caller.start_ns
    return Visit(span.start_ns, span.end_ns, max(0, own_ns), is_cut, *origin)
