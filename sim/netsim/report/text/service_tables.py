"""The tables of services, queues and sessions in the text of a run."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial

from netsim.core.criteria import MAX_ERROR_RATE, MIN_THROTTLED_FRACTION
from netsim.core.formatting import (
    MISSING_VALUE_TEXT,
    format_duration,
    format_number,
    format_percent,
    format_rps,
    join_with_conjunction,
)
from netsim.core.grouping import group_by_key
from netsim.network.model.names import parse_task_name
from netsim.report.presentation.phrases import format_seconds
from netsim.report.text.sections import (
    SectionContentBlock,
    TextTable,
    list_table,
)
from netsim.results.figures.capacity import list_bottleneck_names
from netsim.results.result import ResultData
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.services import AutoscalingMetrics, JobMetrics

MAX_TASKS_LISTED = 8
MIN_BUSIEST_TASK_SHARE_SHOWN = 0.9


def list_service_load_table(result: ResultData, *, verbose: bool) -> list[SectionContentBlock]:
    """Return a table of the requests and CPUs of the services that are throttled or fail.

    The services of the bottleneck are listed with them. With `verbose`, the table has all services
    that receive requests. Columns that would be empty are left out.
    """
    shown: set[object] = {
        name
        for name, service in result.services.items()
        if verbose
        or (service.throttled.value or 0) >= MIN_THROTTLED_FRACTION
        or ((service.error_rate or 0) >= MAX_ERROR_RATE and not result.failovers)
    }
    if shown:
        shown |= list_bottleneck_names(result.summary)
    services = {name: x for name, x in result.services.items() if x.rps.value and name in shown}
    columns: dict[str, tuple[list[float | None], Callable[[float | None], str]]] = {
        "Requests": ([x.rps.value for x in services.values()], format_rps),
        "Errors": ([x.error_rate for x in services.values()], _format_share),
        "p99": ([x.latency_s["p99"].value for x in services.values()], format_duration),
        "CPUs used": ([x.cpu.value for x in services.values()], partial(format_number, digits=2)),
        "Reserved": ([x.cpu_reserved or None for x in services.values()], format_number),
        "Limit": ([x.cpu_limit for x in services.values()], format_number),
        "Throttled periods": ([x.throttled.value for x in services.values()], _format_share),
    }
    cells = {title: [*map(fmt, values)] for title, (values, fmt) in columns.items() if any(values)}
    rows = list(zip(services, *cells.values(), strict=True))
    return list_table(("Service", *cells), rows, range(1, len(cells) + 1))


def _format_share(share: float | None) -> str:
    return format_percent(share, 2)


def list_unbalanced_services(result: ResultData) -> list[SectionContentBlock]:
    """Return a table of the services in which one task served nearly all requests.

    A fault or operation can also leave one task with all requests. If the run had any, the table is
    shown only if the result also has an `uneven-balancing` finding.
    """
    if result.failovers and all(each.code != "uneven-balancing" for each in result.findings):
        return []
    rows = [
        (
            name,
            format_percent(service.busiest_task_share),
            " / ".join(map(format_number, sorted(service.requests_by_task.values())[::-1][:8])),
        )
        for name, service in sorted(result.services.items(), key=lambda x: -(x[1].cpu.value or 0))
        if service.replicas > 1 and service.busiest_task_share >= MIN_BUSIEST_TASK_SHARE_SHOWN
    ]
    return list_table(
        ("Service", "Share of the busiest task", "Requests per task"),
        rows,
        (1,),
    )


def list_service_tables(result: ResultData) -> Iterator[SectionContentBlock]:
    """Yield tables with the results of jobs, autoscaled services and message queues.

    A table is left out if it would have no rows.
    """
    jobs = []
    scaled = []
    for name, service in result.services.items():
        if isinstance(service, JobMetrics):
            finished = format_recovery_milestone_time(service.finished_at_s)
            counts = (format_number(each.value) for each in (service.completed, service.failed))
            jobs.append(
                (name, *counts, "not finished" if finished == MISSING_VALUE_TEXT else finished)
            )
        elif isinstance(service, AutoscalingMetrics):
            figures = (service.replicas_mean, service.replicas_max, service.decisions)
            scaled.append((name, *(format_number(each.value) for each in figures)))
    yield from list_table(("Job", "Completed tasks", "Failed tasks", "Finished at"), jobs, (1, 2))
    header = ("Autoscaled service", "Mean replicas", "Max replicas", "Scaling steps")
    yield from list_table(header, scaled, (1, 2, 3))
    queues = []
    redeliveries = []
    for name, queue in result.queues.items():
        if not (queue.published.value or queue.rejected.value or queue.depth["max"].value):
            continue  # An imported queue has no publisher.
        lost = sum(each.value or 0.0 for each in (queue.rejected, queue.dropped, queue.lost))
        figures_of_queue = (queue.published, queue.failed, queue.depth["mean"], queue.depth["max"])
        published, failed, *depths = (format_number(each.value, 2) for each in figures_of_queue)
        wait = format_duration(queue.oldest_s.value)
        queues.append((name, published, failed, format_number(lost), *depths, wait))
        if queue.redelivered.value:
            count = queue.redelivered.value
            delay = queue.longest_redelivery_s.value
            redeliveries.append((name, format_number(count), format_duration(delay)))
    queue_header = (
        "Queue",
        "Messages",
        "Failed",
        "Lost",
        "Mean backlog",
        "Max backlog",
        "Longest wait",
    )
    yield from list_table(queue_header, queues, range(1, 7))
    redelivery_header = ("Queue", "Redelivered", "Longest redelivery")
    yield from list_table(redelivery_header, redeliveries, (1, 2))


def name_service_tables(tables: Sequence[SectionContentBlock]) -> str:
    """Return a title for the tables of `list_service_tables`, such as `Jobs and queues`."""
    subjects = {
        f"{each.header[0].lower()}s": None for each in tables if isinstance(each, TextTable)
    }
    return join_with_conjunction(subjects).capitalize()


def list_session_tables(result: ResultData) -> Iterator[SectionContentBlock]:
    """Yield a table of the disconnections of sessions, and one of the connections per task."""
    rows = []
    tasks = []
    for name, each in result.sessions.items():
        lengths = (format_seconds(each.disconnected_s[key].value) for key in ("mean", "max"))
        connected = format_percent(each.connected.value)
        lost = format_number(each.disconnections.value)
        peak = f"{format_number(each.peak_reconnects_per_s.value)}/s"
        rows.append((name, f"{each.sessions:,}", connected, lost, *lengths, peak))
        by_service = group_by_key(
            (parse_task_name(task).endpoint, count)
            for task, count in each.connections_by_task.items()
        )
        for service, counts in by_service.items():
            counts.sort(reverse=True)
            text = " / ".join(f"{count:,}" for count in counts)
            is_long = len(counts) > MAX_TASKS_LISTED
            tasks.append((name, service, f"{counts[-1]:,} to {counts[0]:,}" if is_long else text))
    header = (
        "Workload",
        "Sessions",
        "Connected",
        "Disconnections",
        "Mean gap",
        "Longest gap",
        "Peak reconnects",
    )
    yield from list_table(header, rows, range(1, len(header)))
    yield from list_table(
        ("Workload", "Service", "Connections per task at the end (first run)"), tasks
    )


def format_recovery_milestone_time(time_s: SampledEstimate) -> str:
    """Format the mean time to a recovery step, with its range across the runs.

    If only some runs reached the step, their number is included.
    """
    reached = [sample for sample in time_s.samples if sample is not None]
    text = format_seconds(time_s.value)
    distinct_times = list(dict.fromkeys(map(format_seconds, sorted(reached))))
    if len(distinct_times) > 1:
        text += f" ({distinct_times[0]} to {distinct_times[-1]})"
    if 0 < len(reached) < len(time_s.samples):
        text += f", occurred in {len(reached)} of {len(time_s.samples)} runs"
    return text
