"""Merges an import into the file of an earlier one, which the user may have edited.

The file ends with checksums of each block and of each key in it. They show who has changed a key
since: the user, the sources, or both.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from netsim.core.errors import InputFileError
from netsim.core.grouping import group_by_key
from netsim.core.yaml_edit import KeyPath, YamlEditError, parse_spans, set_value
from netsim.importers.stack.writer import (
    YamlBlock,
    add_assumed_entries,
    format_single_line_yaml,
    hash_text,
    join_yaml_blocks,
)
from netsim.scenario.problems import format_key_path
from netsim.scenario.yaml_tree import parse_yaml

CHECKSUM_PREFIX = "# import: "
_HEADING = "# Checksums. A later import uses them to keep the keys that you have edited."
#: The checksums of the calls that the stack showed, also of those that the scenario leaves out.
_CALLS = "calls"
_HEAD_KEYS = ("netsim", "name", "stack", "env_file", "duration", "swarm", "fabric", "outside")
_ASSUMED = "assumed"
_HASH_LENGTH = 4

Leaves = dict[KeyPath, object]


def hash_call(caller: str, callee: str) -> str:
    """Return the checksum under which an imported scenario remembers a call of its stack."""
    return hash_text(f"{caller} {callee}")[:6]


def read_checksums(text: str) -> dict[str, str]:
    """Return the checksums at the end of an imported scenario, by the name of their block."""
    lines = (line for line in text.splitlines() if line.startswith(CHECKSUM_PREFIX))
    items = (item for line in lines for item in line.split() if "=" in item)
    return dict(item.rsplit("=", 1) for item in items)


def read_known_calls(text: str) -> set[str] | None:
    """Return the `hash_call` of each call that a scenario's import saw, if it has noted them."""
    known = read_checksums(text).get(_CALLS)
    return None if known is None else set(known.split("."))


def format_import(
    new: Sequence[YamlBlock], calls: Sequence[str], previous: str | None = None
) -> tuple[str, list[str]]:
    """Return the text of a scenario with its checksums, and the blocks that keep edits.

    Raises:
        InputFileError: Both the user and the sources have changed a key of `previous`.
    """
    blocks, edited = (new, []) if previous is None else _merge(new, previous)
    checksums = [f"{each.name or 'head'}={_format_checksums(each)}" for each in new]
    checksums.append(f"{_CALLS}={'.'.join(calls)}")
    footer = "".join(f"{CHECKSUM_PREFIX}{each}\n" for each in checksums)
    return f"{join_yaml_blocks(blocks)}\n{_HEADING}\n{footer}", edited


def _format_checksums(block: YamlBlock) -> str:
    keys = (_hash(path) + _hash((path, value)) for path, value in _list_leaves(block).items())
    return ".".join([block.checksum, *keys])


def _hash(value: object) -> str:
    return hash_text(repr(value))[:_HASH_LENGTH]


def _parse(text: str) -> Any:
    has_keys = re.search(r"(?m)^\s*[^#\s]", text)
    return parse_yaml(text, "the earlier import", []).to_python() if has_keys else {}


def _list_leaves(block: YamlBlock) -> Leaves:
    """Return a block's values by path. A call is one value, and is found by its target."""
    data = _parse("\n".join(block.lines))
    assumed = {(_ASSUMED, key): entry for key, entry in block.assumed.items()}
    return dict(_flatten(data, ()) if data else ()) | assumed


def _flatten(value: Any, path: KeyPath) -> Iterator[tuple[KeyPath, object]]:
    if path[1:] == ("calls",) and isinstance(value, list):
        for call in value:
            yield (*path, str(call.get("to") if isinstance(call, dict) else call)), call
    # The keys of a distribution belong together, as do those of a rate.
    elif value and isinstance(value, dict) and not _is_one_value(path):
        for key, item in value.items():
            yield from _flatten(item, (*path, key))
    else:
        yield path, value


def _is_one_value(path: KeyPath) -> bool:
    return len(path) > 2 and path[-1] in ("cpu", "io_wait", "rate", "response_size", "connection")


def _split_into_blocks(text: str) -> list[YamlBlock]:
    parts: dict[str, list[str]] = {"": []}
    name = ""
    is_assumed = False
    for line in text.splitlines():
        if line.startswith((CHECKSUM_PREFIX, "# Checksums. ", "# What import wrote")):
            continue
        top = re.match(r"([\w-]+)\s*:", line)
        service = re.match(r"  (?:\"([^\"]+)\"|([\w.-]+))\s*:", line)
        if top:
            is_assumed = top[1] == _ASSUMED
        if is_assumed and not line.startswith("#"):
            continue
        if top:
            name = "" if top[1] in _HEAD_KEYS or top[1].startswith("x-") else top[1]
        elif service and name.partition(".")[0] == "services":
            name = f"services.{service[1] or service[2]}"
        if not (top and name == "services"):
            parts.setdefault(name, []).append(line)
    blocks = [YamlBlock(key, tuple("\n".join(x).rstrip().split("\n"))) for key, x in parts.items()]
    return add_assumed_entries(
        [each for each in blocks if any(each.lines)], _parse(text).get(_ASSUMED) or {}
    )


def _merge(new: Sequence[YamlBlock], previous: str) -> tuple[list[YamlBlock], list[str]]:
    checksums = read_checksums(previous)
    old = {block.name: block for block in _split_into_blocks(previous)}
    merged = []
    edited = []
    conflicts: list[str] = []
    for block in new:
        own = old.pop(block.name, None)
        imported, *keys = checksums.get(block.name or "head", "").split(".")
        if own is None or own.checksum == imported:
            merged.append(block)
            continue
        edited.append(block.name or "head")
        is_unchanged = imported in (block.checksum, _number_calls(block).checksum)
        merged.append(own if is_unchanged else _merge_keys(own, block, keys, conflicts))
    if conflicts:
        advice = (
            "the new import contradicts your edits, so nothing was written. Delete a key to take "
            "its new value, or import into another file:"
        )
        raise InputFileError("\n  ".join([advice, *conflicts]))
    for name, block in old.items():
        if block.checksum != checksums.get(name, "").partition(".")[0]:
            merged.append(block)
            edited.append(name)
    return merged, edited


def _merge_keys(
    own: YamlBlock, new: YamlBlock, checksums: Sequence[str], conflicts: list[str]
) -> YamlBlock:
    """Return the user's block with the keys that only the new import has changed."""
    mine = _list_leaves(own)
    theirs = _list_leaves(new)
    imported = {each[:_HASH_LENGTH]: each[_HASH_LENGTH:] for each in checksums}
    text = "\n".join(own.lines) + "\n"
    assumed = dict(own.assumed)
    if orphans := list(_find_orphans(mine, theirs, imported) if "." not in own.name else ()):
        conflicts += orphans
        return own
    for path in mine | theirs:
        base = imported.get(_hash(path))
        my_hash, their_hash = (
            _hash((path, x[path])) if path in x else None for x in (mine, theirs)
        )
        if their_hash in (base, my_hash):
            continue
        full = ("services", *path) if "." in own.name else path
        is_edited = _is_confirmed(mine, imported, path, full) or my_hash not in (base, None)
        if path[0] == _ASSUMED:
            if not is_edited:
                assumed[str(path[1])] = theirs.get(path)
        elif not is_edited:
            text = _write(text, path, theirs.get(path), conflicts)
        elif path in theirs and not _is_estimate(new, full):
            values = (format_single_line_yaml(each[path]) for each in (mine, theirs))
            conflicts.append(f"{format_key_path(path)}: {' in the file, but now '.join(values)}")
    kept = {key: entry for key, entry in assumed.items() if entry is not None}
    return replace(own, lines=tuple(text.splitlines()), assumed=kept)


def _find_orphans(mine: Leaves, theirs: Leaves, imported: Mapping[str, str]) -> Iterator[str]:
    """Yield the entries, such as a workload, that one side has removed and the other changed."""
    sides = (
        (mine, theirs, "you have edited it, but it is gone"),
        (theirs, mine, "you have removed it, but it has changed"),
    )
    for kept, other, reason in sides:
        others = {path[:2] for path in other}
        for entry, paths in group_by_key((path[:2], path) for path in kept).items():
            if entry in others or entry[0] == _ASSUMED or len(paths[0]) < 3:
                continue
            bases = [imported.get(_hash(path)) for path in paths]
            is_changed = any(bases) and bases != [_hash((path, kept[path])) for path in paths]
            if is_changed or any(_is_confirmed(mine, imported, x, x) for x in paths):
                yield f"{format_key_path(entry)}: {reason}"


def _is_confirmed(mine: Leaves, imported: Mapping[str, str], path: KeyPath, full: KeyPath) -> bool:
    """Return whether the user has deleted the entry of `assumed` for a value, which confirms it."""
    entry = path if path[0] == _ASSUMED else (_ASSUMED, ".".join(map(str, full)))
    return _hash(entry) in imported and entry not in mine and (path in mine or path == entry)


def _is_estimate(block: YamlBlock, path: KeyPath) -> bool:
    """Return whether a value is only a guess, which yields to any value of the user's."""
    entry: Any = block.assumed.get(".".join(map(str, path)))
    return path[2:3] == ("calls",) or (entry is not None and not entry.get("fitted"))


def _list_targets(text: str) -> list[str]:
    leaves = _list_leaves(YamlBlock("", tuple(text.splitlines())))
    return [str(path[2]) for path in leaves if path[1:2] == ("calls",) and path[2:]]


def _write(text: str, path: KeyPath, value: object, conflicts: list[str]) -> str:
    flow = None if value is None else format_single_line_yaml(value)
    try:
        if path[1:2] == ("calls",) and path[2:]:
            targets = _list_targets(text)
            if parse_spans(text).find(path[:2]) is None:
                return set_value(text, path[:2], f"[{flow}]")
            path = (*path[:2], targets.index(str(path[2])) if path[2] in targets else len(targets))
        return set_value(text, path, flow)
    except YamlEditError:
        conflicts.append(f"{format_key_path(path)}: now {flow}, which does not fit into the file")
        return text


def _number_calls(block: YamlBlock) -> YamlBlock:
    """Return a block as older files have it, whose entries name a call by its position."""
    assumed = block.assumed
    for index, target in enumerate(_list_targets("\n".join(block.lines))):
        assumed = {key.replace(f"[to={target}]", f"[{index}]"): x for key, x in assumed.items()}
    return replace(block, assumed=assumed)
