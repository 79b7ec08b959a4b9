"""A scenario as text, in blocks: one for each word at the top and for each service, so that importing again can tell who wrote it."""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from netsim.importers.stack.call_graph import StackCall
from netsim.importers.stack.defaults import Sketch, place_of

_PLAIN = re.compile(r"[A-Za-z_./][\w./@%+-]*(?: [\w./@%+-]+)*|\d[\w./%]*")
_WORDS = {"true", "false", "null", "yes", "no", "on", "off", "y", "n"}
_TRACE = "# import: "
#: Comments begin here, if there is room.
_COLUMN = 56


@dataclass(frozen=True, slots=True)
class Block:
    """Some lines of a scenario. ``name``: like ``nodes`` or ``services.web``; an empty one for what stands before everything."""

    name: str
    lines: tuple[str, ...]

    @property
    def mark(self) -> str:
        """Tells whether somebody changed it: blanks at ends do not count."""
        text = "\n".join(line.rstrip() for part in self.lines for line in part.split("\n")).strip()
        return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:8]


def flow(value: object) -> str:
    """A value in YAML on one line."""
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
    """The scenario that a sketch describes. ``files``: the stack files as the scenario names them; without any, it stands for itself."""
    guesses = draft.measured | {guess.path: guess.comment for guess in draft.guesses}
    beside = f"# Beside {' and '.join(files)}, where services and networks stand: here is only what no stack file says."
    head = [
        beside if files else "# What runs in a swarm, as its engines told it.",
        "# Each guess says how far the real value may be; replace those that matter by what you know or measure.",
        *(f"# {remark[:1].upper()}{remark[1:]}." for remark in draft.remarks),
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
    """A scenario's name after its stack file."""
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
    """A value with its guess behind it, or above it where the line is long."""
    if guess is None:
        return text
    if len(text) > _COLUMN:
        return f"{' ' * (len(text) - len(text.lstrip()))}# {guess}\n{text}"
    return f"{text:<{_COLUMN}} # {guess}"


def text_of(parts: Sequence[Block], marks: Mapping[str, str] | None = None) -> str:
    """All blocks, and at the end what each was when it was written. ``marks``: of blocks that somebody else has changed since."""
    lines: list[str] = []
    for part in parts:
        if part.name.startswith("services.") and not any(one == "services:" for one in lines):
            lines.append("services:")
        lines += part.lines
    written = {part.name or "head": part.mark for part in parts} | dict(marks or {})
    told = [f"{name}={mark}" for name, mark in written.items()]
    lines += ["", "# What import wrote, by which it knows later what you have changed since:"]
    while told:
        line = _TRACE + told.pop(0)
        while told and len(line) + len(told[0]) < 118:
            line += f" {told.pop(0)}"
        lines.append(line)
    return "\n".join(lines) + "\n"


def read_blocks(text: str) -> tuple[list[Block], dict[str, str]]:
    """The blocks of a scenario that was imported and perhaps changed, and the marks of what was written then."""
    parts: list[tuple[str, list[str]]] = [("", [])]
    marks: dict[str, str] = {}
    for line in text.splitlines():
        if line.startswith(_TRACE):
            marks |= dict(
                one.rsplit("=", 1) for one in line.removeprefix(_TRACE).split() if "=" in one
            )
            continue
        if line.startswith("# What import wrote"):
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
    """New blocks in a file that was imported before: what somebody has changed or added since stays. The names of what stayed, too."""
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
