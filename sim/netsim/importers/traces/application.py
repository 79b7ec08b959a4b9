"""Reads trace files and describes the application that produced them."""

from __future__ import annotations

import sqlite3
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from netsim.core.errors import NetsimError
from netsim.core.extras import require_extra
from netsim.core.messages import Message, message
from netsim.importers.traces.callees import CallTargetResolver, ServiceNamer
from netsim.importers.traces.files import TraceFile
from netsim.importers.traces.requests import Endpoint, find_requests
from netsim.importers.traces.spans import Span, SpanKind
from netsim.importers.traces.statistics import RouteStatistics, TraceStatistics
from netsim.importers.traces.store import DiskBackedRowGroups
from netsim.importers.traces.timing import NS_PER_S, OwnTime, RequestTimingAnalyzer
from netsim.scenario.problems import Problem, ScenarioError

#: The targets of addresses are learned from this many spans before any call is counted. Traces are
#: sorted by their random IDs, so these are a random sample.
SPANS_TO_LEARN_CALL_TARGETS = 30_000
#: The most containers that are counted for one service.
MAX_COUNTED_INSTANCES = 1000
#: The default limits of a search in Jaeger's UI and API, and in Zipkin's.
TRACE_SEARCH_RESULT_LIMITS = (10, 20, 100)


@dataclass(slots=True)
class TracedApplication:
    """The services, routes, calls and timings that distributed traces show about an application.

    Attributes:
        files: The trace files, with the number of spans that were read and skipped.
        statistics: The request and call counts of each route of the services that record spans.
        own_times: The time per request of every route, excluding waits for other services.
        worker_counts: The inferred concurrency limit of each service at which requests queued.
        instance_counts: The number of containers or machines that each traced service ran on.
        systems: The product, such as "redis", of each service without spans. Empty if unknown.
        orphan_span_count: The number of spans whose parent span is missing.
    """

    files: list[TraceFile]
    statistics: TraceStatistics
    own_times: dict[Endpoint, OwnTime]
    worker_counts: dict[str, int]
    instance_counts: dict[str, int]
    systems: dict[str, str]
    orphan_span_count: int

    @property
    def routes(self) -> dict[Endpoint, RouteStatistics]:
        """The routes for which the traces have at least one request, in alphabetical order."""
        routes = self.statistics.routes
        return {key: routes[key] for key in sorted(routes) if routes[key].request_count}

    @property
    def trace_count(self) -> int:
        """The number of traces with at least one request."""
        return self.statistics.sampling_probabilities.total()

    @property
    def duration_s(self) -> float:
        """The period that the traces cover, or 1 s for a single trace."""
        span_ns = self.statistics.last_start_ns - self.statistics.first_start_ns
        return span_ns / NS_PER_S * self.trace_count / max(1, self.trace_count - 1) or 1.0

    @property
    def is_sampling_known(self) -> bool:
        """Whether every trace states the probability with which it was kept."""
        return 0 not in self.statistics.sampling_probabilities

    @property
    def is_rate_known(self) -> bool:
        """Whether the real request rate can be computed from the traces.

        Every trace must state its sampling probability. The number of traces must not be 1 or a
        default search limit of Jaeger or Zipkin, which suggests an incomplete export.
        """
        return self.is_sampling_known and self.trace_count not in (1, *TRACE_SEARCH_RESULT_LIMITS)

    def list_notes(self) -> Iterator[Message]:
        """Yield a message about each way in which the traces are damaged or incomplete."""
        for file in self.files:
            if file.skipped_count or file.is_truncated or not file.span_count:
                yield message(
                    "traces.damaged_file",
                    file=file.path.name,
                    spans=file.span_count,
                    skipped=file.skipped_count,
                    is_truncated=file.is_truncated,
                )
        if not self.is_sampling_known:
            yield message("traces.unknown_sampling")
        if self.trace_count in TRACE_SEARCH_RESULT_LIMITS:
            yield message("traces.search_limit", traces=self.trace_count)
        lost = +self.statistics.missing_server_span_counts
        entering = sum(r.orphan_count for r in self.routes.values() if r.has_untraced_caller)
        orphan_count = max(0, self.orphan_span_count - entering)
        if lost or orphan_count:
            yield message(
                "traces.missing_spans",
                orphans=orphan_count,
                lost_requests=lost.total(),
                services=sorted(lost),
            )
        if slowed := {key.service for key, own in self.own_times.items() if own.grows_with_load}:
            yield message("traces.slower_when_busy", services=sorted(slowed))
        retried: Counter[str] = Counter()
        for route in self.routes.values():
            for (callee, _), totals in route.steps.items():
                retried[callee.endpoint.service] += totals.retry_count
        if retried := +retried:
            yield message("traces.retries", retries=retried.total(), services=sorted(retried))


def read_traces(paths: Sequence[Path], name_service: ServiceNamer) -> TracedApplication:
    """Read trace files in any supported format, with memory that does not grow with their size.

    Args:
        paths: The files, or directories of files. The spans of a trace may be spread over them.
        name_service: Chooses the scenario's name for each service.

    Raises:
        ScenarioError: A file cannot be opened, or the files contain no request.
        MissingExtraError: The `traces` extra is not installed.
    """
    require_extra("traces", "importing traces")
    files = [
        TraceFile(file)
        for path in paths
        for file in sorted(filter(Path.is_file, path.rglob("*"))) or [path]
    ]
    try:
        with (
            closing(DiskBackedRowGroups(Span)) as spans,
            closing(DiskBackedRowGroups(tuple)) as visits,
        ):
            return _analyze(files, name_service, spans, RequestTimingAnalyzer(visits))
    except sqlite3.OperationalError as error:
        raise NetsimError(
            f"cannot sort the spans in a temporary file ({error}): set TMPDIR to a directory with "
            "more space"
        ) from None


def _analyze(
    files: list[TraceFile],
    name_service: ServiceNamer,
    spans: DiskBackedRowGroups,
    timer: RequestTimingAnalyzer,
) -> TracedApplication:
    directory = CallTargetResolver(name_service)
    instances: dict[str, set[str]] = defaultdict(set)

    for span in (span for file in files for span in file.iter_spans()):
        if (service := name_service(span.service, "")) != span.service:
            span = span._replace(service=service)
        if len(instances[service]) < MAX_COUNTED_INSTANCES:
            instances[service].add(span.instance)
        if not span.route and span.kind != SpanKind.CLIENT:
            directory.record_url_path(span)
        if span.link and not span.parent_id and span.kind == SpanKind.CONSUMER:
            trace_id, parent_id = span.link
            copy = span._replace(trace_id=trace_id, parent_id=parent_id, kind=SpanKind.LINK)
            spans.add(trace_id, copy)
        spans.add(span.trace_id, span)
    _learn_call_targets_from_sample(spans, directory)
    statistics = TraceStatistics(directory, timer)
    orphan_count = 0
    for trace in spans:
        requests, orphans = find_requests(trace)
        orphan_count += orphans
        if requests:
            directory.assign_request_routes(requests)
            statistics.add_trace(requests, max(span.sampling_probability for span in trace))
    if not statistics.routes:
        raise ScenarioError(list(map(_describe_unusable_file, files)))
    statistics.correct_for_dropped_spans()
    counts = {service: len(names - {""}) or 1 for service, names in instances.items()}
    return TracedApplication(
        files, statistics, *timer.evaluate(), counts, directory.systems, orphan_count
    )


def _learn_call_targets_from_sample(
    spans: DiskBackedRowGroups, directory: CallTargetResolver
) -> None:
    span_count = 0
    for trace in spans:
        requests, _ = find_requests(trace)
        directory.assign_request_routes(requests)
        directory.learn_call_targets(requests)
        if (span_count := span_count + len(trace)) > SPANS_TO_LEARN_CALL_TARGETS:
            return


def _describe_unusable_file(file: TraceFile) -> Problem:
    text = "found no spans"
    if file.is_truncated:
        text += ", and the file is damaged or cut off"
    help = "pass OTLP (JSON or protobuf), Jaeger JSON or Zipkin v2 JSON"
    if file.span_count:
        text = f"none of the {file.span_count} spans is a server or consumer span"
        help = "export the traces of the services that handle requests"
    return Problem(str(file.path), 0, 0, "WRONG_FILE_TYPE", "", text, help)
