"""Formats a draft scenario as YAML.

The file consists of blocks, one for each top-level key and each service. Checksums at its end let a
later import recognize and preserve the blocks that the user has edited.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from netsim.importers.stack.assumption_comments import format_comment
from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.draft import Sketch, place_of
from netsim.scenario.problems import show_path

_PLAIN = re.compile(r"[A-Za-z_./][\w./@%+-]*(?: [\w./@%+-]+)*|\d[\w./%]*")
_WORDS = {"true", "false", "null", "yes", "no", "on", "off", "y", "n"}
_TRACE = "# import: "
_CHECKSUM_HEADING = "# Checksums. A later import uses them to keep the blocks that you have edited."
#: The column at which trailing comments start.
_COLUMN = 56


@dataclass(frozen=True, slots=True)
class Block:
    """Consecutive lines of a scenario, named like `nodes` or `services.web`.

    The header at the top of the file has an empty name.
    """

    name: str
    lines: tuple[str, ...]

    @property
    def mark(self) -> str:
        """A checksum of the block that ignores trailing whitespace."""
        text = "\n".join(line.rstrip() for part in self.lines for line in part.split("\n")).strip()
        return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:8]


def flow(value: object) -> str:
    """Format a value as YAML in flow style, on one line."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{flow(str(key))}: {flow(one)}" for key, one in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(flow(one) for one in value) + "]"
    if isinstance(value, str):
        number = re.fullmatch(r"[\d.]+(e\d+)?", value) is not None
        plain = _PLAIN.fullmatch(value) and value.lower() not in _WORDS and not number
        return value if plain else json.dumps(value, ensure_ascii=False)
    return json.dumps(value)


def blocks(draft: Sketch, files: Sequence[str], env_files: Sequence[str]) -> list[Block]:
    """Format a draft as blocks of YAML.

    Args:
        draft: The scenario to format.
        files: The stack files that the scenario refers to. Empty for a standalone scenario.
        env_files: The files with variables for the stack files.
    """
    guesses = draft.measured | {
        show_path(guess.path): format_comment(guess) for guess in draft.guesses
    }
    origin = f"# Adds nodes, CPU times and load to the services in {' and '.join(files)}."
    head = [
        origin if files else "# Imported from a running swarm.",
        '# Values marked "assumed" are estimates. Replace those that matter with measurements.',
        *(f"# {remark}." for remark in draft.remarks),
        "netsim: 1",
        f"name: {flow(_name(files[0]) if files else 'swarm')}",
        *([f"stack: {flow(files[0] if len(files) == 1 else list(files))}"] if files else []),
        *([f"env_file: {flow(list(env_files))}"] if env_files else []),
        "duration: 20s",
        "runs: 3",
        *([f"swarm: {flow(draft.swarm)}"] if draft.swarm else []),
    ]
    parts = [Block("", tuple(head)), Block("nodes", tuple(_nodes(draft, guesses)))]
    if draft.networks:
        lines = [f"  {flow(name)}: {flow(words)}" for name, words in draft.networks.items()]
        parts.append(Block("networks", ("networks:", *lines)))
    for name, words in draft.services.items():
        lines = list(_service(name, words, draft.calls.get(name, ()), guesses))
        if lines:
            parts.append(Block(f"services.{name}", tuple(lines)))
    if draft.load:
        lines = ["load:"]
        for name, words in draft.load.items():
            lines.append(_line(f"  {flow(name)}: {flow(words)}", guesses.get(f"load.{name}.rate")))
        parts.append(Block("load", tuple(lines)))
    return parts


def _name(file: str) -> str:
    """Derive a scenario name from the name of a stack file."""
    stem = os.path.splitext(os.path.basename(file))[0]
    return re.sub(r"[^A-Za-z0-9-]+", "-", stem)[:63].strip("-") or "stack"


def _nodes(draft: Sketch, guesses: Mapping[str, str]) -> Iterator[str]:
    yield "nodes:"
    for name, words in draft.nodes.items():
        yield _line(f"  {flow(name)}: {flow(words)}", guesses.get(f"nodes.{name}.cores"))


def _service(
    name: str, words: Mapping[str, object], calls: Sequence[StackCall], guesses: Mapping[str, str]
) -> Iterator[str]:
    if not words and not calls:
        return
    yield f"  {flow(name)}:"
    for word, value in words.items():
        guess = next(
            (one for path, one in guesses.items() if path.startswith(f"services.{name}.{word}.")),
            None,
        )
        yield _line(f"    {word}: {flow(value)}", guess)
    if calls:
        yield "    calls:"
        for call in calls:
            text = f"{call.sure}, {place_of(call.file, call.line)}: {call.why}"
            yield f"{f'      - {{to: {flow(call.to)}}}':<{_COLUMN}} # {text}"


def _line(text: str, guess: str | None) -> str:
    """Append a comment to a line, or put it above the line if that is long."""
    if guess is None:
        return text
    if len(text) > _COLUMN:
        return f"{' ' * (len(text) - len(text.lstrip()))}# {guess}\n{text}"
    return f"{text:<{_COLUMN}} # {guess}"


def text_of(parts: Sequence[Block], marks: Mapping[str, str] | None = None) -> str:
    """Join blocks and append their checksums. `marks` has those of edited blocks."""
    lines: list[str] = []
    for part in parts:
        if part.name.startswith("services.") and not any(one == "services:" for one in lines):
            lines.append("services:")
        lines += part.lines
    written = {part.name or "head": part.mark for part in parts} | dict(marks or {})
    told = [f"{name}={mark}" for name, mark in written.items()]
    lines += ["", _CHECKSUM_HEADING]
    while told:
        line = _TRACE + told.pop(0)
        while told and len(line) + len(told[0]) < 118:
            line += f" {told.pop(0)}"
        lines.append(line)
    return "\n".join(lines) + "\n"


def read_blocks(text: str) -> tuple[list[Block], dict[str, str]]:
    """Split an imported scenario into blocks, and return them with the stored checksums."""
    parts: list[tuple[str, list[str]]] = [("", [])]
    marks: dict[str, str] = {}
    for line in text.splitlines():
        if line.startswith(_TRACE):
            marks |= dict(
                one.rsplit("=", 1) for one in line.removeprefix(_TRACE).split() if "=" in one
            )
            continue
        if line.startswith((_CHECKSUM_HEADING, "# What import wrote")):
            continue
        top = re.match(r"([\w-]+)\s*:", line)
        inside = parts[-1][0].partition(".")[0] == "services"
        service = re.match(r"  (?:\"([^\"]+)\"|([\w.-]+))\s*:", line) if inside else None
        if top is not None and top[1] in (
            "nodes",
            "services",
            "load",
            "thresholds",
            "expect",
            "faults",
            "operations",
            "networks",
            "containers",
        ):
            parts.append((top[1], [line] if top[1] != "services" else []))
        elif service is not None:
            parts.append((f"services.{service[1] or service[2]}", [line]))
        else:
            parts[-1][1].append(line)
    return [
        Block(name, tuple(lines))
        for name, lines in parts
        if name != "services" or any(map(str.strip, lines))
    ], marks


def again(new: Sequence[Block], text: str) -> tuple[str, list[str]]:
    """Merge new blocks into an earlier import, preserving what the user edited or added.

    Returns:
        The new text and the names of the preserved blocks.
    """
    old, marks = read_blocks(text)
    there = {part.name: part for part in old}
    kept: list[str] = []
    merged: list[Block] = []
    for part in new:
        before = there.pop(part.name, None)
        if before is None or before.mark == marks.get(part.name or "head"):
            merged.append(part)
        else:
            merged.append(before)
            kept.append(part.name or "head")
    gone = {
        name: mark
        for name, mark in marks.items()
        if name not in {part.name or "head" for part in new}
    }
    mine = [
        part
        for part in there.values()
        if part.mark != gone.get(part.name) and any(map(str.strip, part.lines))
    ]
    kept += [part.name for part in mine]
    services = [part for part in [*merged, *mine] if part.name.startswith("services")]
    others = [part for part in mine if part not in services]
    before_services = [
        part for part in merged if part not in services and part.name in ("", "nodes", "networks")
    ]
    after = [part for part in merged if part not in services and part not in before_services]
    parts = [*before_services, *services, *after, *others]
    return text_of(parts, {name: marks.get(name, "0") for name in kept}), kept
