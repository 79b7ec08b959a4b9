"""The text of `netsim explain`: what a finding, cause, key, metric, result field or term means.

Nothing is defined here. The manual's reference pages come from the same data files and schemas.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import NamedTuple

from netsim.core.data_files import find_manual, load_data_table
from netsim.core.grouping import group_by_key
from netsim.report.reference import (
    PAGE_BY_KIND,
    Schema,
    build_output_schemas,
    describe_fields,
    load_definitions,
)
from netsim.report.text.layout import format_section, join_sections, wrap
from netsim.scenario.findings import load_finding_kinds
from netsim.scenario.json_schema import read_shipped_schema

MAX_SUGGESTIONS = 5
MAX_SHOWN = 5
MAX_OTHERS = 12

#: In a name, capitals stand for whatever the user has called the thing.
_PLACEHOLDER_PATTERN = re.compile(r"[A-Z]+")


class Entry(NamedTuple):
    """One meaning of a name, the page of the manual that has more, and other names for it."""

    name: str
    kind: str
    paragraphs: tuple[str, ...]
    page: str
    aliases: Sequence[str] = ()


def list_entries() -> list[Entry]:
    """Return the findings, the definitions and the keys of a scenario."""
    scenario = json.loads(read_shipped_schema())
    entries = [*_iter_findings(), *_iter_definitions()]
    for name, paragraphs in _iter_fields(scenario, scenario["definitions"], ()):
        entries.append(Entry(name, "key", paragraphs, "scenario.md"))
    return entries


def list_result_fields() -> list[Entry]:
    """Return the fields of the JSON that the commands write. This takes a second or more."""
    return [
        Entry(name, f"result field of {command}", paragraphs[:1], "result.md")
        for command, schema in build_output_schemas().items()
        for name, paragraphs in _iter_fields(schema, schema["$defs"], ())
    ]


def find_entries(name: str, entries: Sequence[Entry]) -> list[Entry]:
    """Return the meanings of a name, the closest first. A path can be given by its last parts."""
    parts = _split(name)

    def is_exact(entry: Entry) -> bool:
        return parts in map(_split, (entry.name, *entry.aliases))

    def rank(entry: Entry) -> tuple[bool, bool, int, int]:
        own = _split(entry.name)
        is_spelled_so = entry.name.casefold() == name.casefold()
        return not is_spelled_so, not is_exact(entry), len(set(parts) - set(own)), len(own)

    return sorted((each for each in entries if is_exact(each) or _fits(parts, each)), key=rank)


def find_related_entries(word: str, entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries for an everyday word, such as "hang"."""
    spelling = ".".join(_split(word)).replace("_", " ")
    forms = {spelling, *(spelling.removesuffix(end) for end in ("s", "es", "ed", "ing"))}
    table = load_data_table("everyday_words.yaml")
    names = [name for name, words in table.items() if not forms.isdisjoint(words)]
    return [each for name in names for each in entries if each.name == name]


def suggest_names(name: str, entries: Sequence[Entry]) -> list[str]:
    """Return the names that are most like one that is unknown."""
    names = {x.rpartition(".")[2] for each in entries for x in (each.name, *each.aliases)}
    by_folded = {_split(each)[0]: each for each in sorted(names)}
    close = get_close_matches(_split(name)[-1], by_folded, MAX_SUGGESTIONS)
    return [by_folded[each] for each in close]


def render_entries(entries: Sequence[Entry]) -> str:
    """Return the first meanings, each only once, and the names of some others."""
    distinct = [same[0] for same in group_by_key((x.paragraphs, x) for x in entries).values()]
    sections = [
        format_section(
            f"{each.name} ({each.kind})",
            *(wrap(text) for text in each.paragraphs if text),
            f"  More: {find_manual().parent / each.page}",
        )
        for each in distinct[:MAX_SHOWN]
    ]
    others = ", ".join(each.name for each in distinct[MAX_SHOWN:][:MAX_OTHERS])
    return join_sections(*sections, others and wrap(f"Also: {others}", ""))


def _split(name: str) -> list[str]:
    """Return the parts of a name, without a limit or an index, in one spelling."""
    bare = re.sub(r"\[\d*\]|\s*[<>].*", "", name).strip(" -")
    return re.sub(r"[\s_-]+", "_", bare.lower()).split(".")


def _fits(parts: Sequence[str], entry: Entry) -> bool:
    is_open = [bool(_PLACEHOLDER_PATTERN.fullmatch(x)) for x in entry.name.split(".")]
    own = list(zip(_split(entry.name), is_open, strict=False))
    if entry.kind == "metric":  # Names and statistics can stand between and after its words.
        words = [word for word, is_any in own if not is_any]
        return parts == words[-1:] or set(words) <= set(parts)
    if len(parts) > len(own):
        return False
    pairs = list(zip(reversed(parts), reversed(own), strict=False))
    is_named = any(part == word and not is_any for part, (word, is_any) in pairs)
    return is_named and all(part == word or is_any for part, (word, is_any) in pairs)


def _iter_findings() -> Iterator[Entry]:
    for code, kind in load_finding_kinds().items():
        paragraphs = (f"{kind.title}. {kind.why}", f"What to do: {kind.fix}")
        yield Entry(code, "finding", paragraphs, f"findings/{code}.md")


def _iter_definitions() -> Iterator[Entry]:
    for kind, page in PAGE_BY_KIND.items():
        for name, each in load_definitions(kind).items():
            details = (f"{label}: {text}" for label, text in each.details.items() if text)
            yield Entry(name, kind, (each.meaning, *details), page, each.shown_as)


def _iter_fields(
    node: Schema,
    definitions: Mapping[str, Schema],
    path: tuple[str, ...],
    entered: tuple[str, ...] = (),
) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield the path, description and default of each field below a node of a JSON Schema."""
    name = node.get("$ref", "").rpartition("/")[2]
    if name and name not in entered:  # Some definitions contain themselves.
        yield from _iter_fields(definitions[name], definitions, path, (*entered, name))
    for key, description in describe_fields(node).items():
        child = node["properties"][key]
        if description:
            default = child.get("default")
            shown = default if isinstance(default, str) else json.dumps(default)
            paragraphs = (description, "" if default is None else f"Default: {shown}")
            yield ".".join((*path, key)), paragraphs
        yield from _iter_fields(child, definitions, (*path, key), entered)
    for child in (*node.get("anyOf", ()), *node.get("allOf", ()), node.get("items")):
        if isinstance(child, dict):
            yield from _iter_fields(child, definitions, path, entered)
    for child in (*node.get("patternProperties", {}).values(), node.get("additionalProperties")):
        if isinstance(child, dict):
            yield from _iter_fields(child, definitions, (*path, "NAME"), entered)
