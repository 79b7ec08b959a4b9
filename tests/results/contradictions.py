"""What must hold in any result. Each check yields the figures that contradict each other."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES
from netsim.network.model.names import parse_resource_name, parse_task_name
from netsim.network.model.resource_labels import label_busiest, resource_label
from netsim.report.presentation.matrix_figures import format_failures
from netsim.results.figures.layers import list_network_times, sum_latency_by_network_layer
from netsim.results.figures.tables import build_service_table_rows
from netsim.results.figures.workloads import measure_request_rates
from netsim.results.metrics.one_run import get_timeline
from netsim.results.result import ResultData
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.services import TASK_LIMIT_KINDS


def list_contradictions(result: ResultData) -> list[str]:
    checks = (
        _check_parts,
        _check_workloads,
        _check_order,
        _check_busiest,
        _check_counts,
        _check_explanations,
    )
    return [text for check in checks for text in check(result)]


def _exceeds(part: float | None, whole: float | None) -> bool:
    """Saved figures are rounded, some of them to four decimals."""
    return part is not None and whole is not None and part > whole * (1 + 1e-6) + 1e-3


def _iter_events(result: ResultData) -> Iterator[tuple[str, ExplainedEvent, float, float | None]]:
    """Yield each simulated event with its name, its failed requests and its error duration."""
    for event in result.failovers:
        yield event.fault, event, event.failed_requests, event.outage_s.value
    for row in result.summary.failure_matrix:
        if row.method != "screened":
            yield f"{row.kind} {row.target}", row, row.failed_requests.value, row.errors_for_s.value


def _check_parts(result: ResultData) -> Iterator[str]:
    """A part is no larger than its whole."""
    callees = {call.callee for call in result.calls}
    for name, event, failed, outage_s in _iter_events(result):
        if _exceeds(event.count_failed("workload"), failed):
            yield f"part: the workloads of {name} have more than its {failed} failures"
        if _exceeds(sum(cause.share or 0 for cause in event.causes), 1):
            yield f"part: the causes of {name} have over 100%"
        services = event.series.services if event.series else {}
        for service, errors in services.items():
            if errors.has_calls and service in callees:  # A request can make several calls.
                continue
            if _exceeds(errors.failed, failed) or _exceeds(errors.outage_s, outage_s):
                yield f"part: {service} has {errors.failed} in {errors.outage_s} s of {name}"
        if not outage_s or result.sessions:  # Other phases cover a recovery or a disconnection.
            continue
        if event.longest_phase and _exceeds(event.longest_phase.duration_s, outage_s):
            yield f"part: the longest phase of {name} exceeds its {outage_s} s"
        run = get_timeline(event)
        phases_s = sum(phase.end_s - phase.start_s for phase in run.phases)
        if _exceeds(phases_s, outage_s if run.outage_s is None else run.outage_s):
            yield f"part: the phases of {name} take {phases_s} s, and exceed its errors"


def _check_workloads(result: ResultData) -> Iterator[str]:
    """The same holds for the requests and the latency of a workload."""
    for name, workload in result.workload_metrics.items():
        if min(measure_request_rates(result, workload)) < 0:
            yield f"part: more requests of {name} have ended than were sent"
        percentiles = (workload.latency_s[each].value for each in ("p50", "p99"))
        if _exceeds(*percentiles):
            yield f"part: the p50 of {name} exceeds its p99"
    for row in list_network_times(result):
        stages = result.workload_metrics[row.workload].attribution["p50"]
        if max(sum_latency_by_network_layer(stages).values()) > row.time_s or row.share > 1 + 1e-9:
            yield f"part: a layer of {row.workload} exceeds its network time"


def _check_order(result: ResultData) -> Iterator[str]:
    """A timeline is in a possible order, and is that of one run."""
    if any(a.t_s > b.t_s for a, b in pairwise(result.timeline)):
        yield "order: the event log is not sorted"
    for name, event, _, _ in _iter_events(result):
        run = get_timeline(event)
        times_s = [time for phase in run.phases for time in (phase.start_s, phase.end_s)]
        if any(_exceeds(*pair) for pair in pairwise([0.0, *times_s])):
            yield f"order: the phases of {name} overlap"
        if _exceeds(run.milestones_s.get("replaced_s"), run.milestones_s.get("recovered_s")):
            yield f"order: {name} recovers before its tasks are replaced"
        for milestone, time_s in run.milestones_s.items():
            samples = getattr(event, milestone).samples
            own_s = samples[run.run - 1]
            if own_s is None or abs(own_s - time_s) > 1e-3:
                yield f"order: {milestone} of {name} is not that of its run"


def _check_busiest(result: ResultData) -> Iterator[str]:
    """The busiest is at least as busy as each member, both on average and in each run."""
    rows = build_service_table_rows(result)
    shown = result.network.utilization_over_time
    for name, kind, busy in result.all_resources.iter_rows("resource", "kind", "utilization"):
        row = rows.get(parse_task_name(parse_resource_name(name).place).endpoint)
        is_limit = kind in TASK_LIMIT_KINDS and row and (kind != "workers" or row.workers)
        if is_limit and row.busiest and _exceeds(busy, row.busiest[1]):
            yield f"busiest: {name} exceeds the busiest task"
    for service, row in rows.items():
        for kind in TASK_LIMIT_KINDS if row.busiest else ():
            by_task = [
                samples
                for path, samples in result.samples.items()
                if path.startswith(f"resources.{service}.")
                and path.endswith(f"/{kind}.utilization")
            ]
            peaks = [max(run) for run in zip(*by_task, strict=True)]
            is_limit = peaks and (kind != "workers" or row.workers)
            if is_limit and _exceeds(sum(peaks) / len(peaks), row.busiest[1]):
                yield f"busiest: in its runs, a task of {service} exceeds the busiest task"
    busiest = result.all_resources.get(result.bottleneck.resource or "")
    kinds = {result.all_resources[name].kind for name in shown}
    if busiest and result.network.bottleneck_utilization and busiest.kind not in kinds:
        yield f"busiest: no {busiest.kind} is among the busiest over time"
    for domain in result.failure_domains:
        link = result.all_resources.get(domain.link or "")
        if link and _exceeds(link.utilization.value, domain.link_utilization.value):
            yield f"busiest: {domain.link} exceeds the busiest link of {domain.name}"
        if domain.link and busiest and not result.bottleneck.period_s:
            own, top = domain.link_utilization.value, result.bottleneck.utilization.value
            label = label_busiest(result.bottleneck.resource, result.bottleneck.tied)
            is_named = label == resource_label(domain.link)
            if is_named and (_exceeds(own, top) or _exceeds(top, own)):
                yield f"busiest: {domain.link} is at {own} and at {top}"


def _check_counts(result: ResultData) -> Iterator[str]:
    """A count equals its list, and the column that ranks the rows has their ranking figure."""
    if sum(group.count for group in result.setup.nodes) != len(result.node_metrics):
        yield "count: the nodes"
    for name, workload in result.workload_metrics.items():
        if sum(workload.errors.values()) != workload.failed:
            yield f"count: the errors of {name}"
    for name, event, _, _ in _iter_events(result):
        for each in (event, get_timeline(event)):
            if each.errors_by_cause and len(each.errors_by_cause.failed_per_s) != len(each.causes):
                yield f"count: the causes of {name}"
    for row in result.summary.failure_matrix:
        words = format_failures(row, result.workload_metrics).value.replace(",", "").split()
        shown = next((int(word) for word in words if word.isdigit()), None)
        projected = row.projected_failures - row.count_failed("session")
        # The column has two significant digits.
        if shown and projected > 1.06 * shown + MAX_NEGLIGIBLE_FAILURES:
            yield f"count: {row.kind} {row.target} shows {shown} of {projected} failures"


def _check_explanations(result: ResultData) -> Iterator[str]:
    """Nothing explains a figure that is absent."""
    for slowdown in result.summary.slowdowns:
        workload = result.workload_metrics.get(slowdown.params.get("workload"))
        latency = workload and workload.latency_s.get(slowdown.params.get("statistic"))
        if latency is not None and latency.value is None:
            yield f"absent: {slowdown.code} explains a latency without a value"
    for name, workload in result.workload_metrics.items():
        for statistic, stages in workload.attribution.items():
            if stages and workload.latency_s[statistic].value is None:
                yield f"absent: the {statistic} of {name} has parts, but no value"
    for name, event, _, _ in _iter_events(result):
        if event.sample_request and not event.causes:
            yield f"absent: {name} has a failed request, but no cause"
