"""Report text for an input whose nodes, load or CPU times are unknown: what holds without them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from netsim.core.formatting import format_count, format_number, format_rps, join_with_conjunction
from netsim.core.grouping import group_by_key
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message
from netsim.core.portability import quote_arguments
from netsim.report.messages import render
from netsim.report.presentation.findings import summarize_not_modeled
from netsim.report.presentation.view import NodeLossRow, Tone, UnknownsView
from netsim.results.result import ResultData
from netsim.results.schema.summary import CpuCeiling, Summary
from netsim.scenario.assumptions import Unknown
from netsim.scenario.findings import (
    FINDING_NOT_CHECKED,
    FINDING_REQUEST_PATH,
)

#: The CPU times of the example. Each is a power of ten, so that it cannot pass for an estimate.
EXAMPLE_CPU_TIMES_MS = (10, 1)
MAX_CEILINGS_NAMED = 3
_NAME_BY_UNKNOWN: dict[Unknown, str] = {"nodes": "nodes", "load": "load", "cpu": "CPU times"}
_GAIN_BY_UNKNOWN: dict[Unknown, str] = {
    "nodes": "the failures of your nodes",
    "load": "a verdict",
    "cpu": "the max load",
}
_TONE_BY_HARM: dict[HarmLevel, Tone] = {
    HarmLevel.DATA_LOSS: "bad",
    HarmLevel.CANNOT_SERVE: "bad",
    HarmLevel.LASTING_OUTAGE: "bad",
    HarmLevel.BRIEF_OUTAGE: "warning",
}
#: What `--cpu` stands for.
_CPU_OVERRIDE_PATTERN = re.compile(r"services\.(.+)\.work\.cpu=\{exponential: \{mean: (\S+)\}\}")


def describe_unknowns(result: ResultData) -> UnknownsView | None:
    """Return what a report says in place of the figures that would be guesses, if there are any."""
    summary = result.summary
    if not summary.unknowns:
        return None
    by_code = {each.code: each for each in result.findings}
    path = by_code.get(FINDING_REQUEST_PATH)
    unchecked = by_code.get(FINDING_NOT_CHECKED)
    unmodeled = summarize_not_modeled(summary.not_modeled)
    gains = join_with_conjunction([_GAIN_BY_UNKNOWN[each] for each in summary.unknowns])
    example = _explain_nodes(summary.missing_options)
    pronoun = "it" if summary.unknowns == ("load",) else "them"
    consequence = f"Results that depend on {pronoun} are left out or marked."
    return UnknownsView(
        scope=f"Unknown: {_name(summary.unknowns)}. {consequence}",
        request_path=_describe_path(path.detail) if path else "",
        node_losses=list(_list_node_losses(summary)),
        ceilings=_describe_ceilings(summary) if "cpu" in summary.unknowns else [],
        not_checked=render(unchecked.detail) if unchecked else "",
        not_modeled=f"Not modeled: {unmodeled}." if unmodeled else "",
        next_gain=f"For {gains}, enter your own values{example}:",
        next_command=_format_next_command(result),
    )


def _explain_nodes(options: Sequence[str]) -> str:
    if "--nodes" not in options:
        return ""
    size = options[options.index("--nodes") + 1]
    nodes, cpus = map(float, size.split("x"))
    return f" ({size} is {format_count(nodes, 'node')} of {format_count(cpus, 'CPU')})"


def _describe_path(path: Message) -> str:
    """Return the guessed path. Its shares and the auxiliary services are details."""
    return render(Message(code=path.code, params={**path.params, "auxiliary": (), "splitters": ()}))


def _name(unknowns: Sequence[Unknown]) -> str:
    return join_with_conjunction([_NAME_BY_UNKNOWN[each] for each in unknowns])


def name_assumed(summary: Summary) -> str:
    """Return the condition of a simulated figure, such as `the assumed nodes`, or ""."""
    return f"the assumed {_name(summary.unknowns)}" if summary.unknowns else ""


def choose_tone(harm: HarmLevel) -> Tone:
    """Return the color for a level of harm."""
    return _TONE_BY_HARM.get(harm, "neutral")


def _list_node_losses(summary: Summary) -> Iterator[NodeLossRow]:
    """Yield a row for each group of services that have the same outcome."""
    rows = [row for row in summary.failure_matrix if row.is_by_service]
    for text, same in group_by_key((x.cause.message, x) for x in rows if x.cause).items():
        names = join_with_conjunction([row.target for row in same], "or", limit=4)
        yield NodeLossRow(names, render(text), same[0].harm, choose_tone(same[0].harm))


def _describe_ceilings(summary: Summary) -> list[str]:
    """Return the limit that the file sets, and an example of what that means."""
    slow_ms, fast_ms = EXAMPLE_CPU_TIMES_MS
    if not summary.cpu_ceilings:
        rps = format_rps(1000 / slow_ms)
        return [
            "The max load depends on the CPU time per request, which is unknown. "
            f"For example, at {slow_ms} ms each CPU serves {rps}."
        ]
    first, *others = summary.cpu_ceilings[:MAX_CEILINGS_NAMED]
    slow, fast = (format_rps(1000 * first.cpus / each) for each in EXAMPLE_CPU_TIMES_MS)
    limits = [f"{first.service} can use {format_cpus(first)} ({explain_ceiling(first)})"]
    # A count of threads holds only with its condition, for which there is no room.
    limits += [f"{x.service} {format_cpus(x)}" for x in others if x.kind == "cpu_limit"]
    return [
        f"{join_with_conjunction(limits)}.",
        f"That allows {first.service} {slow} at {slow_ms} ms of CPU time per request, "
        f"or {fast} at {fast_ms} ms.",
    ]


def format_cpus(ceiling: CpuCeiling) -> str:
    """Return the CPUs of all tasks of a service, such as `1.5 CPUs`."""
    return f"{format_number(ceiling.cpus)} {'CPU' if ceiling.cpus <= 1 else 'CPUs'}"


def explain_ceiling(ceiling: CpuCeiling) -> str:
    """Return where a ceiling comes from, such as `2 replicas, each limited to 0.5`."""
    replicas = format_count(ceiling.replicas, "replica")
    each = "each " if ceiling.replicas > 1 else ""
    size = format_number(ceiling.cpus_per_task)
    if ceiling.kind == "cpu_limit":
        return f"{replicas}, {each}limited to {size}"
    if ceiling.cpus_per_task == 1:
        return f"{replicas}, if {each or 'it '}stays one process"
    return f"{replicas}, {each}with {size} workers or threads"


def _format_next_command(result: ResultData) -> str:
    """Return the user's command with an example of each option that is still missing."""
    command = result.manifest.command
    arguments = command.list_input_arguments() if command else ["FILE"]
    if "load" in result.summary.unknowns and "--load" in arguments:  # A factor states no load.
        position = arguments.index("--load")
        del arguments[position : position + 2]
    for index, argument in enumerate(arguments):
        if cpu := _CPU_OVERRIDE_PATTERN.fullmatch(argument):
            arguments[index - 1 : index + 1] = "--cpu", f"{cpu[1]}={cpu[2]}"
    return quote_arguments("netsim", "run", *arguments, *result.summary.missing_options)
