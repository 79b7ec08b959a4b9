"""Formats a draft scenario as YAML.

The file consists of blocks, one for each top-level key and each service.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.core.grouping import group_by_key
from netsim.importers.proxies.rules import nest_settings
from netsim.importers.stack.assumed_entries import (
    AssumedEntries,
    find_block_name,
    list_assumed_entries,
)
from netsim.importers.stack.draft import ScenarioDraft, format_location
from netsim.importers.stack.proxy_calls import DraftUpstream

_UNQUOTED_STRING_PATTERN = re.compile(r"[A-Za-z_./][\w./@%+-]*(?: [\w./@%+-]+)*|\d[\w./%]*")
_YAML_KEYWORDS = {"true", "false", "null", "yes", "no", "on", "off", "y", "n"}
_ASSUMED_HEADING = (
    "assumed:  # To confirm a value, delete its entry. Changing it has the same effect."
)
#: The column at which trailing comments start.
_COMMENT_COLUMN = 56
_MAX_LINE_LENGTH = 100


@dataclass(frozen=True, slots=True)
class YamlBlock:
    """One section of a generated scenario file, such as the lines for `nodes` or `services.web`.

    `name` is the key path of the section. It is empty for the header at the top of the file.
    `assumed` has the entries of the `assumed` key for its values. They count as part of the block,
    so a later import keeps or replaces both together.
    """

    name: str
    lines: tuple[str, ...]
    assumed: AssumedEntries = field(default_factory=dict)

    @property
    def checksum(self) -> str:
        """A checksum of the block that ignores trailing whitespace."""
        text = "\n".join(line.rstrip() for part in self.lines for line in part.split("\n")).strip()
        text += "".join(_format_assumed_entries(self.assumed))
        return hash_text(text)


def hash_text(text: str) -> str:
    """Return a short checksum."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:8]


def format_single_line_yaml(value: object) -> str:
    """Format a value as YAML in flow style, on one line.

    The checksums in imported files cover this text, so its quoting must never change.
    """
    if isinstance(value, Mapping):
        return "{" + ", ".join(_format_entry(str(key), x) for key, x in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(format_single_line_yaml(item) for item in value) + "]"
    if isinstance(value, str):
        number = re.fullmatch(r"[\d.]+(e\d+)?", value) is not None
        is_text = value.lower() not in _YAML_KEYWORDS and not number
        is_plain = is_text and _UNQUOTED_STRING_PATTERN.fullmatch(value)
        return value if is_plain else json.dumps(value, ensure_ascii=False)
    return json.dumps(value)


def format_draft_as_yaml_blocks(
    draft: ScenarioDraft, stacks: Mapping[str, Sequence[str]], env_files: Sequence[str]
) -> list[YamlBlock]:
    """Format a draft as blocks of YAML.

    Args:
        draft: The scenario to format.
        stacks: The files of each stack that the scenario refers to. A single stack has the name
            "". Empty for a standalone scenario.
        env_files: The files with variables for the stack files.
    """
    files = [file for paths in stacks.values() for file in paths]
    included = {name: paths[0] if len(paths) == 1 else paths for name, paths in stacks.items()}
    name = _derive_scenario_name(files[0]) if "" in stacks else draft.origin.split()[-1]
    origin = f"# Adds nodes, CPU times and load to the services in {' and '.join(files)}."
    head = [
        origin if files else f"# Imported from {draft.origin}.",
        '# The values that "assumed" lists are estimates. Measure those that matter.',
        *(f"# {remark}." for remark in draft.header_comment_sentences),
    ]
    stack = included.get("", included)
    duration = f"{draft.duration_s}s"
    head += _format_keys(netsim=1, name=name, stack=stack, env_file=env_files, duration=duration)
    head += _format_swarm(draft)
    head += _format_keys(fabric=draft.fabric, outside=draft.outside)
    parts = [YamlBlock("", tuple(head)), _format_section("nodes", draft.nodes)]
    for section, entries in (("networks", draft.networks), ("replica_sets", draft.replica_sets)):
        if entries:
            parts.append(_format_section(section, entries))
    for name in draft.services:
        lines = list(_format_service(draft, name, is_standalone=not files))
        if lines:
            parts.append(YamlBlock(f"services.{name}", tuple(lines)))
    if draft.external:
        parts.append(_format_section("external", draft.external))
    if draft.queues:
        parts.append(YamlBlock("queues", (f"queues: {format_single_line_yaml(draft.queues)}",)))
    if draft.load:
        # Many YAML tools sort keys, which must not change the order of the workloads in a result.
        workloads = dict(sorted(draft.load.items()))
        parts.append(_format_section("load", workloads, draft.rate_comments))
    return add_assumed_entries(parts, list_assumed_entries(draft))


def add_assumed_entries(blocks: Sequence[YamlBlock], entries: AssumedEntries) -> list[YamlBlock]:
    """Give each entry of `assumed` to the block that has its value, or else to the header."""
    names = {block.name for block in blocks}
    by_block = group_by_key((find_block_name(item[0], names), item) for item in entries.items())
    return [replace(block, assumed=dict(by_block.get(block.name, ()))) for block in blocks]


def _format_assumed_entries(entries: AssumedEntries) -> Iterator[str]:
    for key, entry in entries.items():
        yield f"  {_format_entry(key, entry)}"


def _format_swarm(draft: ScenarioDraft) -> Iterator[str]:
    if draft.tasks_by_node:
        yield from _format_section("swarm", draft.swarm).lines
        yield "  tasks:  # As recorded. Remove this to simulate a new deployment."
        yield from (f"  {x}" for x in _format_section("", draft.tasks_by_node).lines[1:])
    else:
        yield from _format_keys(swarm=draft.swarm)


def _derive_scenario_name(file: str) -> str:
    """Derive a scenario name from the name of a stack file."""
    stem = os.path.splitext(os.path.basename(file))[0]
    return re.sub(r"[^A-Za-z0-9-]+", "-", stem)[:63].strip("-") or "stack"


def _format_section(
    section: str, entries: Mapping[str, object], comments: Mapping[str, str] = {}
) -> YamlBlock:
    """Format a top-level key with a line for each entry, below the entry's comment."""
    lines = [f"{section}:"]
    for name, settings in entries.items():
        if name in comments:
            lines.append(f"  # {comments[name]}")
        lines.append(f"  {_format_entry(name, settings)}")
    return YamlBlock(section, tuple(lines))


def _format_keys(**values: object) -> list[str]:
    return [_format_entry(key, value) for key, value in values.items() if value]


def _format_entry(key: str, value: object) -> str:
    return f"{format_single_line_yaml(key)}: {format_single_line_yaml(value)}"


def _complete_call(
    draft: ScenarioDraft, caller: str, call: dict[str, Any], *, is_standalone: bool
) -> dict[str, Any]:
    """Give a proxy's call its whole upstream, and its settings unless a stack file has them."""
    upstream = draft.upstreams.get(caller, {}).get(str(call.get("to")).partition("/")[0])
    if upstream is None:
        return call
    settings = nest_settings(upstream.settings) if is_standalone else {}
    # Traces and access logs can give the members of a pool different routes.
    routes = {str(list(draft.services[n].get("routes", ()))) for n in upstream.members}
    to = call["to"] if "/" in call["to"] or len(routes) > 1 else upstream.to
    return call | settings | call | {"to": to}


def _format_upstream_comments(upstreams: Mapping[str, DraftUpstream]) -> Iterator[str]:
    """List the keys that a proxy's calls get from its configuration, by file and line."""
    for name, upstream in upstreams.items():
        if upstream.settings:
            yield f"    # Calls to {name} get these keys from the proxy's configuration:"
        for place, own in group_by_key(
            (s.directive.location, s) for s in upstream.settings
        ).items():
            keys = format_single_line_yaml(nest_settings(own))[1:-1]
            yield f"    #   {keys} ({format_location(*place)})"


def _format_service(draft: ScenarioDraft, name: str, *, is_standalone: bool) -> Iterator[str]:
    settings: dict[str, Any] = deepcopy(draft.services[name])
    calls = draft.calls.get(name, ())
    if "routes" in settings:  # Their order decides random draws, and many YAML tools sort keys.
        settings["routes"] = dict(sorted(settings["routes"].items()))
    for route in settings.get("routes", {}).values():
        for each in route.get("calls", ()):
            each |= _complete_call(draft, name, each, is_standalone=is_standalone)
    if not settings and not calls:
        return
    yield f"  {format_single_line_yaml(name)}:"
    yield from _format_upstream_comments({} if is_standalone else draft.upstreams.get(name, {}))
    for key, value in settings.items():
        if key == "routes":
            yield from _format_block(key, value, "    ")
        else:
            yield f"    {_format_entry(key, value)}"
    if calls:
        yield "    calls:"
        for call in calls:
            text = f"{call.confidence}, {format_location(call.file, call.line)}: {call.evidence}"
            target = {"to": draft.format_target(call)}
            keys = _complete_call(draft, name, target, is_standalone=is_standalone)
            entry = f"      - {format_single_line_yaml(keys | call.settings)}"
            yield f"{entry:<{_COMMENT_COLUMN}} # {text}"


def _format_block(key: str, value: object, indent: str) -> Iterator[str]:
    """Format a key with its value, in block style wherever one line would be too long."""
    start = f"{indent}{format_single_line_yaml(key)}:"
    line = f"{start} {format_single_line_yaml(value)}"
    if len(line) <= _MAX_LINE_LENGTH or not isinstance(value, (dict, list)):
        yield line
        return
    yield start
    for item in value:
        if isinstance(value, dict):
            yield from _format_block(item, value[item], f"{indent}  ")
        else:
            yield f"{indent}  - {format_single_line_yaml(item)}"


def join_yaml_blocks(blocks: Sequence[YamlBlock]) -> str:
    """Join blocks into the text of a scenario, with all services at the place of the first."""
    services = [each for each in blocks if each.name.startswith("services")]
    lines: list[str] = []
    for block in blocks:
        if not block.name.startswith("services"):
            lines += block.lines
        elif block is services[0]:
            lines += ["services:", *(line for each in services for line in each.lines)]
    if assumed := {key: entry for block in blocks for key, entry in block.assumed.items()}:
        lines += [_ASSUMED_HEADING, *_format_assumed_entries(assumed)]
    return "\n".join(lines) + "\n"
