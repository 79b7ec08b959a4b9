"""The section of a run's text report on its workloads and their routes."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.formatting import (
    format_bit_rate,
    format_duration,
    format_number,
    format_percent,
)
from netsim.report.messages import render
from netsim.report.presentation.events import name_all_events
from netsim.report.presentation.verdict import explain_differing_throughput_figures
from netsim.report.text.sections import (
    Rank,
    SectionContentBlock,
    TextSection,
    list_table,
)
from netsim.results.figures.workloads import (
    do_routes_differ,
    has_negligible_errors,
    has_unfinished_requests,
    has_unknown_error_rate,
    measure_request_rates,
)
from netsim.results.result import ResultData
from netsim.results.schema.workloads import WorkloadMetrics


def build_workloads_section(result: ResultData, *, verbose: bool) -> TextSection:
    """Build the section. It is empty if the line with the current load can say it all."""
    main = result.workload_metrics.get(result.summary.workload or "")
    is_plain = len(result.workload_metrics) == 1 and not (result.failovers or verbose)
    if main and is_plain and _can_omit_workload_table(result, main):
        return TextSection("Workloads", "", [])
    scope = f"including {name_all_events(result)}" if result.failovers else ""
    # Other sections have the main figures of a load that passes, and the errors of an event.
    is_covered = main and (
        result.failovers or result.summary.load_status in ("ok", "near_capacity")
    )
    blocks = list(_iter_workload_tables(result, verbose=verbose))
    return TextSection(
        "Workloads", scope, blocks, Rank.BACKGROUND if is_covered else Rank.SUPPORTING
    )


def _can_omit_workload_table(result: ResultData, workload: WorkloadMetrics) -> bool:
    """Return whether a workload is simple enough to leave its table out of the report.

    This is the case if almost all requests succeeded, and its routes are alike.
    """
    has_errors = workload.failed and not has_negligible_errors(result)
    return not (has_errors or has_unfinished_requests(workload) or do_routes_differ(workload))


def _iter_workload_tables(result: ResultData, *, verbose: bool) -> Iterator[SectionContentBlock]:
    """Yield the result tables of request workloads and bulk transfers, and notes on them.

    Requests are counted by their start time, so the succeeded, failed and unfinished rates add up
    to the rate sent. Workloads with errors come first.
    """
    requests: list[tuple[str, WorkloadMetrics]] = []
    transfers = []
    for name, workload in sorted(result.workload_metrics.items(), key=lambda x: not x[1].failed):
        if workload.speed_bps is None or workload.transfer_time_s is None:
            requests.append((name, workload))
            if len(workload.routes) > 1 and (verbose or do_routes_differ(workload)):
                requests += [(f"  {route}", each) for route, each in workload.routes.items()]
        else:
            time_s = workload.transfer_time_s.value
            duration = "not finished" if time_s is None else format_duration(time_s)
            transfers.append((name, format_bit_rate(workload.speed_bps.value), duration))
    has_unfinished = any(has_unfinished_requests(each) for _, each in requests)
    rate_titles = ("Sent", "Succeeded", "Failed", "Unfinished")[: 4 if has_unfinished else 3]
    is_withheld = has_unknown_error_rate(result)
    rows = []
    for name, each in requests:
        rates = [f"{format_number(x)} req/s" for x in measure_request_rates(result, each)]
        latencies = (format_duration(each.latency_s[p].value) for p in ("p50", "p99"))
        error_rate = "unknown" if is_withheld else format_percent(each.error_rate.value)
        rows.append((name, *rates[: len(rate_titles)], error_rate, *latencies))
    header = ("Workload", *rate_titles, "Error rate", "p50", "p99")
    yield from list_table(header, rows, range(1, len(header)))
    yield from list_table(("Transfer", "Speed", "Duration"), transfers, (1, 2))
    yield from iter_workload_notes(result)


def iter_workload_notes(result: ResultData) -> Iterator[str]:
    """Yield the errors of each workload, and why a figure is missing or differs from another."""
    if has_unknown_error_rate(result):
        yield "These runs leave out a setting that is not modeled, so more requests can fail."
    for name, workload in result.workload_metrics.items():
        if workload.errors:
            errors = Counter(workload.errors).most_common(3)
            shares = (f"{error} ({format_percent(n / workload.failed, 2)})" for error, n in errors)
            yield (
                f'Errors in workload "{name}": {", ".join(shares)}.'
                if errors[1:]
                else f'All failed requests of "{name}" had the error "{errors[0][0]}".'
            )
        reason = result.null_reasons.get(f"workloads.{name}.latency_s.p99")
        is_missing = workload.latency_s["p99"].value is None
        if reason and is_missing and workload.completed and workload.speed_bps is None:
            yield f'No p99 for "{name}": {render(reason).removeprefix("no value: ")}.'
        if note := explain_differing_throughput_figures(result, name):
            yield note
