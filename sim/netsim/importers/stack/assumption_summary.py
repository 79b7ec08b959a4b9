"""Summarizes the assumptions made for a stack file in one finding."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from netsim.core.messages import Message, message
from netsim.core.portability import make_relative_path, quote_arguments
from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration
from netsim.importers.stack.normalize import get_mapping_entries
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME, Assumption
from netsim.scenario.findings import Finding, make_finding
from netsim.scenario.yaml_tree import YamlNode


def summarize_assumptions(
    tree: YamlNode, assumptions: Sequence[Assumption], files: Sequence[str], source: str
) -> Iterator[Finding]:
    """Yield one finding that reports which nodes, load and CPU times are only estimates.

    Nothing is yielded if the user has replaced all of these estimates with real values.

    Args:
        tree: The scenario.
        assumptions: The assumptions that are still in effect.
        files: The stack files.
        source: The scenario file, or the stack file if it is run directly.
    """
    load = [item for item in assumptions if item.is_load]
    users = [item for item in load if tree.get_value(*item.path[:2], "from") == "outside"] or load
    inputs = list(_describe_nodes(assumptions))
    rate_per_s = sum(_parse_leading_number(item.value) for item in users)
    if users:
        inputs.append(message("stack.assumed_load", rate_per_s=rate_per_s))
    if EXTERNAL_PROXY_SERVICE_NAME in get_mapping_entries(tree.get_child("services")) and load:
        inputs.append(message("stack.assumed_proxy", service=EXTERNAL_PROXY_SERVICE_NAME))
    if external := [str(item.path[1]) for item in assumptions if item.path[0] == "external"]:
        inputs.append(message("stack.assumed_external", services=external))
    inputs += _describe_largest_cpu_time(assumptions)
    if not inputs:
        return
    if os.path.abspath(source) in map(os.path.abspath, files):
        names = quote_arguments(*(make_relative_path(f, os.path.dirname(source)) for f in files))
        fix = message("stack_fix.import_command", files=names, rate_per_s=rate_per_s or 50)
    else:
        fix = message("stack_fix.replace_assumptions", file=os.path.basename(source))
    yield make_finding("assumed-input", (source, 0), message("stack.assumed", inputs=inputs), fix)


def _describe_nodes(assumptions: Sequence[Assumption]) -> Iterator[Message]:
    counts = {item.subject: item.value for item in assumptions if item.is_node_count}
    cores = {item.subject: item.value for item in assumptions if item.path[2:] == ("cores",)}
    for group in counts | cores:
        yield message(
            "stack.assumed_nodes",
            count=int(_parse_leading_number(counts.get(group, ""))),
            group=group,
            cpus=_parse_leading_number(cores.get(group, "")),
        )


def _describe_largest_cpu_time(assumptions: Sequence[Assumption]) -> Iterator[Message]:
    services_by_cpu_ps: dict[int, list[str]] = {}
    for item in assumptions:
        if item.path[0] == "services" and "cpu" in item.path:
            with suppress(UnitError):
                cpu_ps = parse_duration(item.value)
                services_by_cpu_ps.setdefault(cpu_ps, []).append(str(item.path[1]))
    if services_by_cpu_ps:
        cpu_ps, services = max(services_by_cpu_ps.items())
        yield message("stack.assumed_cpu", cpu_s=cpu_ps / PS_PER_S, services=services)


def _parse_leading_number(text: str) -> float:
    number = re.match(r"\d+\.?\d*", text)
    return float(number[0]) if number else 0.0
