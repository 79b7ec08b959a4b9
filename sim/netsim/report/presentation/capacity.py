"""Report text about the cluster's maximum load, its bottleneck and the assumed inputs."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence

from netsim.core.cause import CauseCode
from netsim.core.criteria import MIN_THROTTLED_FRACTION
from netsim.core.formatting import (
    format_bit_rate,
    format_duration,
    format_group_node,
    format_number,
    format_percent,
    format_rps,
    join_with_conjunction,
)
from netsim.core.grouping import group_by_key
from netsim.network.model.names import parse_resource_name
from netsim.network.model.resource_labels import label_busiest, resource_label
from netsim.report.messages import render
from netsim.report.presentation.causes import describe_failures_without_event
from netsim.report.presentation.guesses import describe_fact
from netsim.report.presentation.phrases import (
    format_headroom,
    format_max_load,
    format_rps_range,
    join_range,
    to_sentence,
)
from netsim.report.presentation.verdict import list_failed_without_events
from netsim.report.presentation.view import AssumptionRow, Detail, Essential, KeyFigure
from netsim.results.figures.capacity import (
    find_main_service,
    get_max_load_range,
    is_load_within_max_load_range,
    list_bottleneck_names,
)
from netsim.results.figures.workloads import has_negligible_errors
from netsim.results.result import ResultData
from netsim.results.schema.summary import (
    AssumedInput,
    Capacity,
    CapacityRange,
    GuessedFact,
    Slowdown,
    Summary,
)
from netsim.results.schema.workloads import WorkloadMetrics
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME

# A range from uncertain network costs is shown if its ends differ by more than this factor.
MIN_HIGH_TO_LOW_RATIO_TO_SHOW_RANGE = 1.25
MAX_NETWORK_RANGES_SHOWN = 8
MAX_SLOWDOWNS_PER_KIND = 2
MAX_SERVICE_LIMITS = 3
MEASURED_OVERLOAD_MESSAGE_CODES = ("overload.threshold", "overload.errors")
_SATURATED_TEXT = "the bottleneck is saturated, so requests queue up"
_QUEUEING_TEXT = "requests queue up and latency keeps rising"
# These messages repeat the bottleneck, or have a growth rate that is valid for only one trial.
_EXCESS_TEXT_BY_LIMIT_CODE = {
    "implicit.saturated": _SATURATED_TEXT,
    "implicit.excess_demand": _SATURATED_TEXT,
    "overload.saturated": _SATURATED_TEXT,
    "implicit.piles_up": _QUEUEING_TEXT,
}
_LOW_END_REASONS = {
    "bursts": "above that load, retries or restarts can turn a burst into a lasting overload",
    "sampling": "a run cannot show that a higher load passes",
    "deployment": "some deployments miss a threshold above that load",
}
_METHOD_NOTE_CODES = ("summary.coarse_search", "summary.at_peak", "summary.unsearched_thresholds")
# The effect of exceeding a limit that is calculated, because trials are too short to reach it.
_EXHAUSTION_TEXT_BY_BOTTLENECK_CODE = {
    "bottleneck.conntrack": "the conntrack table fills up and new connections are dropped",
    "bottleneck.ports": "the ports run out and new connections fail",
    "bottleneck.burst_baseline": "the burst credit runs out and the bandwidth drops",
}

#: If no load between the current one and this multiple of it failed, there may be headroom.
_UNDECIDED_FACTOR = 1.2


def choose_max_load_significant_digits(summary: Summary) -> int:
    """Return how many significant digits to show for the maximum load.

    This is 3, or only 2 if netsim had to assume inputs such as the CPU time per request.
    """
    return 2 if summary.estimates else 3


def _quote_all(names: Sequence[str]) -> str:
    return join_with_conjunction((f'"{name}"' for name in names), limit=4)


def describe_max_load(result: ResultData) -> KeyFigure | None:
    """Describe the highest request rate that the cluster can sustain, for display in a report.

    The description includes the uncertainty and the headroom above the current load. Return None if
    the scenario sends no requests.
    """
    summary = result.summary
    command = result.manifest.command
    if summary.load_rps is None:
        return None
    if summary.capacity is None:
        if "cpu" in summary.unknowns:
            return KeyFigure("Max load", "not searched", "(no CPU time is known)")
        is_skipped = command is not None and command.effort == "verdict"
        if "max_load" in summary.skipped_steps:
            return KeyFigure("Max load", "unknown", "(its search did not finish)")
        return KeyFigure("Max load", "not searched", "(--effort verdict)" if is_skipped else "")
    factor = summary.capacity.factor.value
    rps = summary.capacity.rps
    value = format_max_load(rps, choose_max_load_significant_digits(summary))
    if factor is None and not rps.low:
        return KeyFigure("Max load", value, "no simulated load clearly passed")
    if factor is None:
        return KeyFigure("Max load", value, "the search ended without reaching the limit")
    if factor == 0:
        return KeyFigure("Max load", value, "even the lowest load does not pass")
    headroom = _describe_headroom(result, summary.capacity, summary.load_rps)
    interval = _format_interval(summary)
    if not summary.capacity.is_confirmed:
        interval = ", ".join(filter(None, (interval, "unconfirmed")))
    detail = ", ".join(filter(None, (interval and f"({interval})", headroom)))
    prefix = "about " if summary.estimates else ""
    return KeyFigure("Max load", prefix + value, detail)


def _format_interval(summary: Summary) -> str:
    """Return the one range of the max load, such as `290 to 335`, or "" if it has none."""
    rps = get_max_load_range(summary)
    if isinstance(rps, CapacityRange):
        ends = format_rps_range(rps.low, rps.high, 2).removesuffix(" req/s")
        return f"{ends}, depending on the assumptions" if summary.estimates else ends
    if not (rps.low and rps.high):
        return f"at least {format_rps(rps.low)}" if rps.low else ""
    if format_rps(rps.low) == format_rps(rps.high):  # More users cannot raise the rate.
        return ""
    return format_rps_range(rps.low, rps.high).removesuffix(" req/s")


def _describe_headroom(result: ResultData, capacity: Capacity, load_rps: float) -> str:
    """Compare the max load with the current load, as far as the result supports that."""
    summary = result.summary
    factor = capacity.factor.value or 0.0
    if summary.failing_workloads:
        return f"apart from the thresholds of {_quote_all(summary.failing_workloads)}"
    if summary.is_load_assumed or (factor > 1 and list_failed_without_events(result)):
        return ""
    if not math.isclose(capacity.rps.value or 0.0, factor * load_rps, rel_tol=0.1):
        # The request rate of closed-loop users is not proportional to their number.
        return f"reached with {format_number(factor, 2)} times as many users"
    if round(factor, 2) == 1 and (capacity.failed_rps or 0.0) > _UNDECIDED_FACTOR * load_rps:
        return "headroom undecided"
    return format_headroom(factor, is_within_interval=is_load_within_max_load_range(result))


def list_service_limits(summary: Summary) -> list[KeyFigure]:
    """Describe what each service with a given CPU time can serve. No guess changes that."""
    figures = []
    for each in summary.service_limits[:MAX_SERVICE_LIMITS]:
        gets = "is guessed to get" if each.is_rps_guessed else "gets"
        detail = f"if nothing but {each.service} were the limit (calculated)"
        if not summary.is_load_assumed and each.rps != summary.load_rps:
            detail = f"{detail}; it {gets} {format_rps(each.rps)}"
        figures.append(KeyFigure(f"Limit of {each.service}", format_rps(each.max_rps), detail))
    return figures


def describe_bottleneck(result: ResultData) -> KeyFigure | None:
    """Describe the resource that limits the maximum load.

    If the capacity search found no bottleneck, describe the busiest resource instead, unless
    requests fail at any load, which no busy resource explains.
    """
    summary = result.summary
    busiest = result.bottleneck
    load = "at the assumed load" if summary.is_load_assumed else "now"
    if summary.capacity and summary.capacity.imbalance:
        return _describe_imbalance(summary.capacity, summary.load_rps or 0.0)
    if summary.capacity is not None and summary.capacity.cause is not None:
        utilization = summary.capacity.utilization
        detail = f"{format_percent(utilization, 2)} utilized {load}" if utilization else ""
        full_rps = summary.capacity.saturated_rps
        if (
            detail
            and full_rps
            and not summary.estimates
            and full_rps < (summary.capacity.rps.low or 0)
        ):
            full = format_rps(full_rps)
            detail = f"{detail}. From {full} it is full, so other tasks or a queue take the excess."
        if utilization and utilization > 1:
            detail = f"{format_percent(utilization - 1, 2)} over capacity {load}"
        name = summary.capacity.cause.message
        limits = summary.capacity.bottlenecks
        if len(limits) > 1:
            names = "; ".join(render(each.cause.message) for each in limits)
            return KeyFigure(f"{len(limits)} bottlenecks", names)
        if name.code == "bottleneck.cpu_limit" and (utilization or 0) <= 1:
            # Bursts are throttled long before the average usage reaches the limit.
            service = result.services.get(summary.capacity.cause.where)
            throttled = service.throttled.value if service else None
            if throttled and throttled >= MIN_THROTTLED_FRACTION:
                detail = f"throttled in {format_percent(throttled, 2)} of CFS periods {load}"
        if summary.capacity.cause.code == CauseCode.CONNTRACK:
            detail = _qualify_table_usage(summary, detail)
        if name == resource_label(busiest.resource or ""):
            name = label_busiest(busiest.resource or "", busiest.tied)
        return KeyFigure("Bottleneck", render(name), detail)
    return _describe_busiest_resource(result)


def _describe_busiest_resource(result: ResultData) -> KeyFigure | None:
    summary = result.summary
    busiest = result.bottleneck
    always_fails = summary.capacity is not None and summary.capacity.factor.value == 0
    if busiest.resource is None or not result.workload_metrics or always_fails:
        return None
    detail = f"{format_percent(busiest.utilization.value, 2)} utilized"
    if parse_resource_name(busiest.resource).device == "conntrack":
        detail = _qualify_table_usage(summary, detail)
    if busiest.period_s is not None:
        detail = f"{detail} while there is traffic"
    label = render(label_busiest(busiest.resource, busiest.tied))
    return KeyFigure("Busiest resource", label, detail)


def _describe_imbalance(capacity: Capacity, load_rps: float) -> KeyFigure:
    """Name the call whose balancing sets the max load, its mechanism and what it costs."""
    imbalance = capacity.imbalance
    assert imbalance is not None
    assert capacity.cause is not None
    resources = join_with_conjunction([render(each.cause.message) for each in capacity.bottlenecks])
    detail = f"which overloads the {resources}. {render(imbalance.to_message())}"
    if imbalance.even_factor:
        even_load = format_rps(load_rps * imbalance.even_factor)
        detail += f" Even balancing would allow up to {even_load} (calculated)."
    return KeyFigure("Bottleneck", render(capacity.cause.message), detail)


def _qualify_table_usage(summary: Summary, detail: str) -> str:
    """Mark the usage of a conntrack table as a calculated mean, which a run can exceed."""
    if not detail:
        return detail
    if any(each.code == "conntrack" and each.share for each in summary.causes):
        return f"{detail} if evenly balanced (calculated); the fullest table overflowed"
    return f"{detail} (calculated)"


def list_slowdowns(result: ResultData) -> Iterator[str]:
    """Yield a sentence for the first slowdowns of each kind, and one that names the others.

    An imbalance is only a detail, unless its service has a part in the bottleneck, or calls an
    unbalanced one that has.
    """
    names = list_bottleneck_names(result.summary)
    if not names or result.summary.result != "pass":
        names.add(find_main_service(result))
    slowdowns = result.summary.slowdowns
    imbalances = [each for each in slowdowns if each.code == "slowdown.imbalance"]
    # If few tasks of a caller have requests, so have few of their connections.
    uneven = names & {each.where for each in imbalances}
    names |= {x.name for x in result.setup.services if not uneven.isdisjoint(x.callees)}
    if capacity := result.summary.capacity:  # The bottleneck already has its own sentence.
        named = capacity.imbalance.service if capacity.imbalance else None
        slowdowns = tuple(x for x in slowdowns if x not in imbalances or x.where != named)
        slowdowns = tuple(x for x in slowdowns if not _repeats_throttling(x, capacity))
    kinds = group_by_key(((x.code, x in imbalances and x.where not in names), x) for x in slowdowns)
    is_missed = any(x.status != "pass" and not x.needs_matrix for x in result.thresholds)
    for (_, is_detail), same in kinds.items():
        sentences = describe_slowdowns_of_kind(same)
        if is_missed:
            sentences[0] = Essential(sentences[0])
        yield from map(Detail, sentences) if is_detail else sentences


def describe_slowdowns_of_kind(same: Sequence[Slowdown]) -> list[str]:
    """Return a sentence for the first slowdowns with one code. The last one names the others."""
    count = 1 if same[0].code == "slowdown.imbalance" else MAX_SLOWDOWNS_PER_KIND
    sentences = [*map(render, same[:count])]
    if others := dict.fromkeys(each.where for each in same[count:]):
        sentences[-1] += f" The same applies to {join_with_conjunction(others, limit=4)}."
    return sentences


def _repeats_throttling(slowdown: Slowdown, capacity: Capacity) -> bool:
    cause = capacity.cause
    if not cause or cause.message.code != "bottleneck.cpu_limit":
        return False
    return slowdown.code == "slowdown.throttled" and slowdown.params["services"] in (
        [cause.where],
        (cause.where,),
    )


def list_network_uncertainty_notes(result: ResultData) -> Iterator[str]:
    """Yield a sentence for each workload whose results vary widely with the kernel and machine.

    The sentence gives the plausible range of its latency or throughput. At most
    `MAX_NETWORK_RANGES_SHOWN` workloads are listed.
    """
    clauses = {
        name: list(_describe_uncertain_metric_ranges(workload))
        for name, workload in result.workload_metrics.items()
    }
    names = [name for name in clauses if clauses[name]][:MAX_NETWORK_RANGES_SHOWN]
    for name in names:
        text = f'Depending on the kernel and machine, "{name}" may have {", ".join(clauses[name])}.'
        yield text + " netsim calibrate measures yours." * (name == names[-1])


def _describe_uncertain_metric_ranges(workload: WorkloadMetrics) -> Iterator[str]:
    """Yield phrases such as `p50 1 ms to 2 ms` for a workload's uncertain latency and throughput.

    The uncertainty comes from the cost of the network stack. Narrow ranges are left out.
    """
    latencies = workload.latency_range_s
    if (
        "p50" in latencies
        and latencies["p50"].high > MIN_HIGH_TO_LOW_RATIO_TO_SHOW_RANGE * latencies["p50"].low
    ):
        for name, each in latencies.items():
            low = format_duration(each.low)
            high = format_duration(each.high)
            if low != high:
                yield f"{name} {low} to {high}"
    rate = workload.throughput_range_per_s
    goodput = workload.goodput_range_bps
    if rate and goodput and goodput.high > MIN_HIGH_TO_LOW_RATIO_TO_SHOW_RANGE * goodput.low:
        if workload.speed_bps is None:
            yield f"throughput {format_rps_range(rate.low, rate.high, 2)}"
        elif workload.speed_bps.value and workload.goodput_bps.value:
            scale = workload.speed_bps.value / workload.goodput_bps.value
            low, high = (format_bit_rate(scale * end) for end in (goodput.low, goodput.high))
            yield f"speed {low} to {high}"


def list_capacity_notes(result: ResultData) -> Iterator[str]:
    """Yield the explanatory sentences for the capacity section of a report.

    They say why the cluster is overloaded, what happens above the highest load that it can sustain,
    and which workloads the request rates include.
    """
    summary = result.summary
    reason = summary.overload_reason
    # Without faults, the tables of thresholds and workloads already show these two reasons.
    if reason and (result.failovers or reason.code not in MEASURED_OVERLOAD_MESSAGE_CODES):
        sentence = _state_effect("At the current load", render(reason))
        shown = (render(each.reason) for each in result.thresholds if each.reason)
        is_repeated = any(render(reason) in each for each in shown)
        yield Detail(sentence) if is_repeated else sentence
    if failures := describe_failures_without_event(result):
        yield Detail(failures) if has_negligible_errors(result) else Essential(failures)
    if summary.capacity is not None:
        yield from _iter_max_load_notes(result, summary.capacity)
    yield from _iter_other_resource_notes(summary)
    for cause in summary.causes:
        is_unexplained = all(event.outcome_cause != cause for event in result.failovers)
        if is_unexplained and cause.message.code in ("impact.retry_storm", "cause.health_check"):
            yield Essential(to_sentence(render(cause.message)))
    if summary.failing_workloads:
        yield f"The thresholds of {_quote_all(summary.failing_workloads)} are missed at any load."
    elif summary.load_rps and len(result.workload_metrics) > 1:
        names = _quote_all(summary.load_workloads)
        yield Detail(f"These loads count the requests of {names}. All rates scale together.")
    for note in summary.notes:
        is_detail = note.code in _METHOD_NOTE_CODES and not note.params.get("top_rps")
        yield Detail(render(note)) if is_detail else render(note)


def _iter_max_load_notes(result: ResultData, capacity: Capacity) -> Iterator[str]:
    """Yield sentences on what happens at and above the max load."""
    if len(capacity.bottlenecks) > 1 and not capacity.imbalance:
        yield "The bottlenecks appear at about the same load, so you need to fix each of them."
    if not capacity.factor.value:
        return
    spread = result.summary.range_per_s
    if spread and spread.closing_callers:
        names = join_with_conjunction(spread.closing_callers, limit=3)
        yield Essential(
            f"Within this range, {names} may run out of ports, because it opens a new connection "
            "for each request. Keep-alive connections to its upstreams prevent that."
        )
    elif capacity.low_end_reason in _LOW_END_REASONS and capacity.rps.low and not spread:
        reason = _LOW_END_REASONS[capacity.low_end_reason]
        yield Essential(f"The range starts at {format_rps(capacity.rps.low)}, because {reason}.")
    if effect := _describe_excess_load(capacity):
        sentence = _state_effect("Above the max load", effect)
        is_obvious = effect in (_SATURATED_TEXT, _QUEUEING_TEXT)
        # A current load above the max load already shows what happens there.
        is_shown = capacity.factor.value < 1 and capacity.limit and not result.failovers
        yield Detail(sentence) if is_obvious or is_shown else sentence


def _iter_other_resource_notes(summary: Summary) -> Iterator[str]:
    """Yield a sentence on each resource that limits the current load, besides the bottleneck."""
    limit = summary.capacity.cause if summary.capacity else None
    bottleneck = (limit.code, limit.where) if limit else None
    if summary.failing_workloads:
        lead = "Thresholds are missed because of"
    elif limit:
        lead = "The current load is also limited by"
    else:
        lead = "The current load is limited by"
    for cause in summary.causes:
        is_resource = cause.message.code.startswith(("bottleneck.", "resource."))
        if is_resource and (cause.code, cause.where) != bottleneck:
            yield Essential(f"{lead} the {render(cause.message)}.")


def _state_effect(load: str, effect: str) -> str:
    """Say what happens at a load. `effect` is a clause, or the complete sentences of a finding."""
    return f"{load}, a check fails. {effect}" if effect.endswith(".") else f"{load}, {effect}."


def _describe_excess_load(capacity: Capacity) -> str | None:
    """Describe what goes wrong when the load exceeds the cluster's capacity.

    The text is part of a sentence, such as "the ports run out and new connections fail". Return
    None if the effect is not known.
    """
    limit = capacity.limit
    place = capacity.limit_place
    if limit is None:
        code = capacity.cause.message.code if capacity.cause else ""
        return _EXHAUSTION_TEXT_BY_BOTTLENECK_CODE.get(code)
    text = _EXCESS_TEXT_BY_LIMIT_CODE.get(limit.code)
    if text == _QUEUEING_TEXT and place and place.kind == "queue":
        return f'the backlog in the "{place.name}" queue keeps growing'
    return text or render(limit)


def list_assumption_notes(result: ResultData) -> Iterator[str]:
    """Yield sentences on the clients, reverse proxy and guesses that a stack is given."""
    summary = result.summary
    command = result.manifest.command
    if any(each.name == EXTERNAL_PROXY_SERVICE_NAME for each in summary.estimates):
        # What an update costs depends above all on how that proxy finds the tasks.
        facts = [describe_fact(each) for each in summary.guesses if each.kind == "proxy"]
        note = (
            "Guessed that a reverse proxy outside this stack forwards the requests: "
            f"{EXTERNAL_PROXY_SERVICE_NAME}, on every node."
        )
        yield note
        yield from facts if summary.unknowns else map(Essential, facts)
    # The reaction to the stop signal and the needs are among the defaults, if they decide anything.
    elsewhere = ("stop", "needs", "check_needs", "proxy")
    guesses = (each for each in summary.guesses if each.kind not in elsewhere)
    shown = list(group_by_key((_identify_note(each), each) for each in guesses).values())
    for first, *others in shown:
        note = describe_fact(first)
        if others:
            names = join_with_conjunction([each.subject for each in others], limit=5)
            note += f" This key is also guessed for {names}."
        yield Detail(note) if first.kind == "startup" else note
    by_code = group_by_key((each.code, each) for each in result.setup.assumptions)
    if "modeling.client" in by_code and command and command.has_failure_matrix:
        yield from map(render, by_code["modeling.client"])


def _identify_note(fact: GuessedFact) -> tuple[str, str]:
    """Return a key that is equal for guesses that share a sentence. Each label has its own."""
    return fact.kind, fact.subject if fact.kind == "label" else ""


def describe_assumption(assumed: AssumedInput) -> AssumptionRow:
    """Build the report's table row for an input whose value netsim had to assume."""
    name = assumed.name
    if assumed.kind == "release":
        flag = "a full version in the image's tag"
        return AssumptionRow(f"Release ({name})", assumed.value, "", flag, is_prominent=False)
    if assumed.kind == "roles":
        return AssumptionRow("Managers", assumed.value, "", "--managers N", is_prominent=True)
    key = re.sub(r"\.(exponential|lognormal)\.mean$", "", assumed.path)
    caller = re.match(r"services\.(.+?)\.calls\[", key)
    between = f"{caller[1]} to {name}" if caller else name
    label = {
        "cpu_time": f"CPU/request ({name})",
        "node_count": f"Number of {format_group_node(name)}s",
        "cores": f"CPUs per {format_group_node(name)}",
        "share": f"Share of requests ({between})",
        "call_count": f"Calls per request ({between})",
        "fallback": f"Request survives a failed call ({between})",
        "load": "Load" if name == "users" else f"Load ({name})",
    }.get(assumed.kind, "Round trip of external clients" if key == "outside.rtt" else key)
    flag = {f"services.{name}.work.cpu": f"--cpu {name}=TIME", "load.users.rate": "--load N/s"}.get(
        key, f"--set {key}={'N' if assumed.kind in ('cores', 'node_count') else 'VALUE'}"
    )
    if assumed.kind == "share":
        flag = f"--load {name}=N/s"
    value, low, high = map(_format_scenario_value, (assumed.value, assumed.low, assumed.high))
    is_time = assumed.kind == "cpu_time" or key == "outside.rtt"
    row = AssumptionRow(label, value, "", flag, assumed.kind in ("cores", "load"), is_time=is_time)
    if assumed.at_low_per_s is None or assumed.at_high_per_s is None:
        return row
    lowest, highest = sorted((assumed.at_low_per_s, assumed.at_high_per_s))
    effect = format_rps_range(lowest, highest, 2)
    return row._replace(effect=effect, is_prominent=True, plausible=join_range(low, high))


def _format_scenario_value(text: str) -> str:
    """Write a value of the scenario with the units of the report: `10ms` becomes `10 ms`."""
    if microseconds := re.fullmatch(r"([\d.]+)us", text):
        return f"{format_number(float(microseconds[1]) / 1000)} ms"
    return re.sub(r"(?<=\d)(m?s)$", r" \1", re.sub(r"/s$", " req/s", text))


def describe_next_step(summary: Summary) -> str:
    """Return a hint to replace the most influential assumed input with its real value.

    Return an empty string if no assumed input has a known effect on the cluster's capacity.
    """
    for assumed in summary.estimates[:1]:
        if assumed.at_low_per_s and assumed.at_high_per_s:
            lead = "The assumption that matters most is the"
            if assumed.kind in ("share", "call_count"):
                return f'{lead} load of "{assumed.name}". State it with `--load`.'
            if assumed.kind != "cpu_time":
                return f"{lead} number of CPUs per node. Set the real one."
            is_extrapolated = any(note.code == "summary.extrapolated" for note in summary.notes)
            how = "at a higher load" if is_extrapolated else "with `netsim import --live`"
            return f'{lead} CPU time per request of "{assumed.name}". Measure it {how}.'
    return ""
