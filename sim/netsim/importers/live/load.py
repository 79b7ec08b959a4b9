"""Applies the requests in an access log or load test to a draft scenario."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from netsim.core.formatting import join_with_conjunction
from netsim.core.time_units import PS_PER_S
from netsim.core.units import format_events_per_second, parse_duration, parse_events_per_second
from netsim.importers.durations import build_distribution, format_seconds
from netsim.importers.live.api_models import RecordedSwarm
from netsim.importers.live.backends import divide_requests, list_destinations
from netsim.importers.live.recording import MAX_FRACTION_OUTSIDE_PERIOD, SwarmRecording
from netsim.importers.live.waits import ResponseTimes, add_response_times, write_fit
from netsim.importers.logs.periods import PEAK_WINDOW_S, SECONDS_PER_HOUR
from netsim.importers.logs.saturation import Saturation, find_saturation
from netsim.importers.logs.traffic import Traffic
from netsim.importers.stack.assumed_load import compute_request_rate_by_service
from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.importer import ImportedStack
from netsim.importers.stack.programs import infer_service_role
from netsim.importers.stack.proxies import list_proxies
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME
from netsim.scenario.measurement_fit import MeasurementFit

#: A run at a measured rate lasts long enough for this many requests, up to a limit.
MIN_REQUESTS_PER_RUN, MAX_DURATION_S = 500, 600
#: The capacity lies within these multiples of a saturated test's rate, which includes its ramp-up.
CAPACITY_TO_TEST_RATE_RANGE = (0.9, 2.0)
#: The round trip of a load generator next to the swarm.
LOAD_TEST_RTT = "100us"
_IGNORED_REQUEST_PHRASES = {
    "earlier": "from before the recording",
    "later": "from after the recording",
    "cold_start": "during a cold start",
}


def find_recorded_load(recording: SwarmRecording) -> tuple[float, str]:
    """Return the request rate to simulate, in req/s, and a phrase that names its period.

    That is the highest load during the recording, or the busiest hour of a long log.
    """
    traffic = recording.traffic
    if traffic is None:
        return 0.0, ""
    rps = recording.compute_peak_rps()
    if rps is None or traffic.dropped or traffic.duration_s >= 2 * SECONDS_PER_HOUR:
        rates = traffic.compute_rates()
        is_part = rates.sustained_rps != rates.mean_rps
        return rates.sustained_rps, f"{'the busiest ' if is_part else ''}{rates.period_s:,.0f} s"
    return (
        rps,
        "the recording" if rps == recording.compute_rps() else "the recording's highest load",
    )


def apply_traffic(
    imported: ImportedStack,
    traffic: Traffic,
    load: float | None,
    fit: Callable[[str], MeasurementFit] | None,
) -> None:
    """Make an imported stack reproduce the requests of access logs or load tests.

    Args:
        imported: The stack, whose draft is modified in place.
        traffic: The requests.
        load: The request rate that the user gave, in req/s, or None if it was measured.
        fit: Fits the waits in the text of a scenario to its measurements. None leaves the
            services as they are, for traces to describe.
    """
    draft = imported.draft
    traffic = _apply_log_filter(imported, traffic)
    proxies = _list_proxy_names(imported)
    destinations = list_destinations(draft, proxies) if fit else []
    groups = divide_requests(draft, traffic, destinations, _collect_aliases(imported))
    apply_recorded_load(draft, SwarmRecording(RecordedSwarm(), traffic), load)
    if not (fit and traffic.counts and destinations):
        return
    _report_rates(draft, traffic)
    overall = ResponseTimes.of_requests(traffic.busiest[""].times_s) if traffic.busiest else None
    overall = overall or ResponseTimes.of_summary(traffic.latency_s)
    if saturation := find_saturation(traffic.levels):
        _apply_saturation(draft, saturation)
        overall = ResponseTimes.of_summary(saturation.lightest.latency_s)
    elif traffic.is_client_side:
        draft.header_comment_sentences.append(
            "The capacity is at least the rate of the test. Showing more takes two levels of load"
        )
    for settings in draft.load.values():
        settings.get("measured", {}).pop("p50", None)
    for place in groups or destinations:
        times = ResponseTimes.of_requests(groups[place].times_s) if groups else overall
        if times:
            add_response_times(draft, place, times)
    if traffic.is_client_side and overall:
        draft.outside["rtt"] = LOAD_TEST_RTT
        reason = "the times of the test include its network, which counts as a part of the wait"
        draft.record_assumption("outside.rtt", LOAD_TEST_RTT, reason)
    result = fit(imported.to_plain_yaml())
    write_fit(draft, result)
    imported.findings += [
        each.model_copy(update={"file": imported.stack.files[0], "line": 0})
        for each in result.contradictions
    ]


def _apply_log_filter(imported: ImportedStack, traffic: Traffic) -> Traffic:
    """Distrust a log without a counter, if the stack's settings keep requests out of it."""
    if traffic.is_counted:
        return traffic
    for proxy in list_proxies(imported.stack).values():
        for program, directive in proxy.log_filters.items():
            if traffic.program in (program, "any"):
                reason = f"{directive.name} keeps some requests out of the log"
                return replace(traffic.keep_only_arrivals(reason), rate_caveat=reason)
    return traffic


def _list_proxy_names(imported: ImportedStack) -> list[str]:
    services = imported.stack.services
    names = (name for name, each in services.items() if infer_service_role(each) == "proxy")
    forwarding = (
        name for name, each in list_proxies(imported.stack).items() if name and each.calls
    )
    return [EXTERNAL_PROXY_SERVICE_NAME, *(imported.names[name] for name in (*names, *forwarding))]


def _collect_aliases(imported: ImportedStack) -> dict[str, str]:
    return {
        alias: imported.names[service]
        for proxy in list_proxies(imported.stack).values()
        for alias, service in proxy.service_by_alias.items()
    }


def _report_rates(draft: ScenarioDraft, traffic: Traffic) -> None:
    rates = traffic.compute_rates()
    text = f"Requests arrived at a mean of {rates.mean_rps:.4g} req/s"
    if rates.sustained_rps != rates.mean_rps:
        text += f", and at {rates.sustained_rps:.4g} req/s in the busiest {rates.period_s:,.0f} s"
    if traffic.counts[1:]:
        window_s = max(PEAK_WINDOW_S, traffic.step_s)
        text += f". The peak over {window_s:.0f} s was {rates.peak_rps:.4g} req/s"
    draft.header_comment_sentences.append(text)
    if traffic.rejected:
        draft.header_comment_sentences.append(
            f"{traffic.rejected:,} of {traffic.requests:,} requests were rejected with status 429. "
            "The load includes them, but the response times and sizes do not"
        )


def _apply_saturation(draft: ScenarioDraft, saturation: Saturation) -> None:
    """Record the capacity, and the lightest level as the rate of the measured response times."""
    for settings in draft.load.values():
        if measured := settings.get("measured"):
            share = parse_events_per_second(settings["rate"]) / draft.external_rps
            measured["rate"] = format_events_per_second(share * saturation.lightest.rps)
            measured["capacity"] = format_events_per_second(share * saturation.capacity_rps)
    draft.header_comment_sentences.append(
        f"The load test saturated the system at {saturation.capacity_rps:.3g} req/s"
    )
    _fit_cpu_time_to_capacity(draft, saturation.capacity_rps, saturation.lightest.latency_s["mean"])


def apply_recorded_load(
    draft: ScenarioDraft, recording: SwarmRecording, load: float | None
) -> None:
    """Copy the observed response size, connection reuse and latency to the external workloads.

    Args:
        draft: The draft scenario, which is modified in place. Its request rates do not change.
        recording: The recording with the real requests.
        load: The request rate that the user gave, in req/s. If None, each workload's rate gets a
            YAML comment that says where it was measured.
    """
    traffic = recording.traffic
    rate, when = find_recorded_load(recording)
    workloads = draft.external_load
    served_rps = recording.compute_peak_rps()
    if not served_rps and traffic and rate:
        served_rps = (
            rate * (traffic.requests - traffic.rejected) / (traffic.requests + traffic.dropped)
        )
    elif not served_rps:
        served_rps = load
    if served_rps:
        is_comparable = len(workloads) == 1 and recording.compute_rps() in (None, served_rps)
        p50_s = traffic.latency_s.get("p50") if traffic and traffic.latency_s else None
        for settings in workloads.values():
            share = parse_events_per_second(settings["rate"]) / draft.external_rps
            measured = {"rate": format_events_per_second(share * served_rps)}
            if is_comparable and rate and p50_s:
                measured["p50"] = format_seconds(p50_s)
            settings["measured"] = measured
    if traffic is None:
        return
    for name, settings in workloads.items():
        _copy_response_size_and_connection_reuse(traffic, settings)
        if load is None and traffic.rate_caveat:
            draft.record_assumption(f"load.{name}.rate", str(settings["rate"]), traffic.rate_caveat)
            draft.assumptions[-1] = draft.assumptions[-1]._replace(
                is_incomplete=traffic.is_partly_read
            )
        elif load is None and rate:
            dropped = f" and {traffic.dropped:,} that it dropped" if traffic.dropped else ""
            draft.rate_comments[name] = (
                f"measured: {traffic.requests:,} requests {traffic.origin}{dropped}, "
                f"averaged over {when}"
            )
    if load is None and traffic.rate_caveat:
        source = "the file from `k6 run --out json`" if traffic.program == "k6" else "all requests"
        draft.header_comment_sentences.append(
            f"The load of {rate:.3g} req/s is uncertain: {traffic.rate_caveat}. Specify it with "
            f"--load, or import {source}"
        )
    if rate:
        draft.duration_s = max(
            draft.duration_s, min(MAX_DURATION_S, round(MIN_REQUESTS_PER_RUN / rate))
        )
    else:
        draft.header_comment_sentences.append(
            "The load is assumed, because the log has no arrival times"
        )
    _report_ignored_requests(draft, recording, traffic)


def _copy_response_size_and_connection_reuse(traffic: Traffic, workload: dict[str, Any]) -> None:
    if traffic.response_bytes:
        workload["response_size"] = traffic.response_sizes or f"{round(traffic.response_bytes)}B"
    if not traffic.connections:
        return
    requests_per_connection = round(traffic.requests / traffic.connections)
    if requests_per_connection < 2:
        workload["connection"] = "new"
    else:
        pool = {key: value for key, value in workload["connection"].items() if key != "new_share"}
        workload["connection"] = pool | {"requests": requests_per_connection}


def _report_ignored_requests(
    draft: ScenarioDraft, recording: SwarmRecording, traffic: Traffic
) -> None:
    parts = [
        f"{count:,} {_IGNORED_REQUEST_PHRASES.get(reason, reason)}"
        for reason, count in traffic.ignored.items()
    ]
    if parts:
        draft.header_comment_sentences.append(f"Ignored requests: {join_with_conjunction(parts)}")
    if (
        count := recording.count_requests_outside_period()
    ) > MAX_FRACTION_OUTSIDE_PERIOD * traffic.requests:
        draft.header_comment_sentences.append(
            f"Ignored requests: {count:,} from before or after the recording. The log's p99 is "
            "ignored too, because it includes them and may be that of a cold start"
        )


def _fit_cpu_time_to_capacity(draft: ScenarioDraft, capacity_rps: float, response_s: float) -> None:
    """Change a draft's assumed CPU times so that it saturates at `capacity_rps` req/s.

    That rate comes from a load test, which does not show the bottleneck. The service with the
    highest utilization is assumed to be the bottleneck. The CPU times of the other services are
    lowered as needed to keep their utilization at or below 50%. Nothing changes if that
    CPU time is clearly longer than `response_s`, the mean response time at a light load.
    """
    scale = capacity_rps / draft.external_rps
    rates = {name: rps * scale for name, rps in compute_request_rate_by_service(draft).items()}
    assumed = {
        each.subject: each
        for each in draft.assumptions
        if each.is_cpu_time and rates.get(each.subject) and each.subject in draft.capacities
    }
    max_cpu_s = {name: min(draft.capacities[name]) / rates[name] for name in assumed}
    utilization = {
        name: parse_duration(each.value) / PS_PER_S / max_cpu_s[name]
        for name, each in assumed.items()
    }
    if not assumed:
        return
    busiest = max(utilization, key=utilization.__getitem__)
    if max_cpu_s[busiest] * CAPACITY_TO_TEST_RATE_RANGE[0] > response_s:
        return
    # Whatever else is assumed, the capacity remains the measured one.
    draft.assumptions = [x._replace(low=x.value, high=x.value) for x in draft.assumptions]
    for name, old in assumed.items():
        cpu_s = max_cpu_s[name] * min(utilization[name], 0.5)
        bounds = None
        reason = old.reason
        if name == busiest:
            cpu_s = max_cpu_s[name]
            lowest, highest = CAPACITY_TO_TEST_RATE_RANGE
            bounds = format_seconds(cpu_s / highest), format_seconds(cpu_s / lowest)
            reason = f"chosen so that the capacity is the load test's {capacity_rps:.3g} req/s"
        cpu = build_distribution(cpu_s)
        draft.set_cpu_time(name, cpu, reason, bounds, is_fitted=name == busiest)
    draft.header_comment_sentences.append(f"The bottleneck is assumed to be the CPU of {busiest}")
