"""The text of `netsim explain`: what a finding, cause, key, metric or term means.

Nothing is defined here. Findings and keys come from their data files, and the rest from the tables
of the manual, which a wheel includes.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from difflib import get_close_matches
from typing import Any, NamedTuple

from netsim.core.data_files import find_manual
from netsim.report.text.layout import format_section, join_sections, wrap
from netsim.scenario.findings import load_finding_kinds
from netsim.scenario.json_schema import read_shipped_schema

#: The kind of name that a table defines, by its page and the title of its first column.
KIND_BY_TABLE = {
    ("causes.md", "Code"): "cause",
    ("result.md", "Code"): "cause",
    ("thresholds.md", "Metric"): "metric",
    ("thresholds.md", "Name"): "default threshold",
    ("thresholds.md", "Option"): "goal",
    ("glossary.md", "Term"): "term",
}
#: The columns whose text needs no label.
PLAIN_COLUMNS = ("Cause", "Description", "Definition", "Condition")
MAX_SUGGESTIONS = 5
MAX_SHOWN = 8
_TABLE_PATTERN = re.compile(r"^\|(.+)\|\n\|[-:|]+\|\n((?:\|.*\n)+)", re.MULTILINE)
_LINK_PATTERN = re.compile(r"\[([^]]+)\]\([^)]+\)")
#: In a name, capitals stand for whatever the user has called the thing.
_PLACEHOLDER_PATTERN = re.compile(r"[A-Z]+")


class Entry(NamedTuple):
    """One meaning of a name, and the page of the manual that has more."""

    name: str
    kind: str
    paragraphs: Sequence[str]
    page: str


def list_entries() -> list[Entry]:
    """Return everything that can be explained."""
    schema = json.loads(read_shipped_schema())
    keys = _iter_keys(schema, schema["definitions"], ())
    return [*_iter_findings(), *_iter_table_rows(), *keys]


def find_entries(name: str, entries: Sequence[Entry]) -> list[Entry]:
    """Return the meanings of a name. A key or metric can be given whole, or by its last parts."""
    parts = _split(name)
    exact = [each for each in entries if _split(each.name) == parts]
    fitting = [each for each in entries if each not in exact and _fits(parts, each)]
    return exact + sorted(fitting, key=lambda each: each.name.count("."))


def suggest_names(name: str, entries: Sequence[Entry]) -> list[str]:
    """Return the names that are most like one that is unknown."""
    names = {each.name.rpartition(".")[2] for each in entries}
    by_folded = {_split(each)[0]: each for each in sorted(names)}
    close = get_close_matches(_split(name)[-1], by_folded, MAX_SUGGESTIONS)
    return [by_folded[each] for each in close]


def render_entries(entries: Sequence[Entry]) -> str:
    """Return the first meanings, and the names of the others."""
    sections = [
        format_section(
            f"{each.name} ({each.kind})",
            *(wrap(text) for text in each.paragraphs if text),
            f"  More: {find_manual().parent / each.page}",
        )
        for each in entries[:MAX_SHOWN]
    ]
    others = ", ".join(each.name for each in entries[MAX_SHOWN:])
    return join_sections(*sections, others and wrap(f"Also: {others}", ""))


def _split(name: str) -> list[str]:
    """Return the parts of a name, without a limit or an index, in one spelling."""
    bare = re.sub(r"\[\d*\]|\s*[<>].*| N$", "", name).strip(" -")
    return re.sub(r"[\s_-]+", "_", bare.lower()).split(".")


def _fits(parts: Sequence[str], entry: Entry) -> bool:
    is_open = [bool(_PLACEHOLDER_PATTERN.fullmatch(x)) for x in entry.name.split(".")]
    own = list(zip(_split(entry.name), is_open, strict=False))
    if entry.kind == "metric" and own[-1][1] and parts[-1] == own[0][0]:
        return True  # `latency` is short for `latency.STATISTIC`.
    if entry.kind != "metric" and len(parts) > len(own):  # Only a metric has an unnamed owner.
        return False
    pairs = list(zip(reversed(parts), reversed(own), strict=False))
    is_named = any(part == word and not is_any for part, (word, is_any) in pairs)
    return is_named and all(part == word or is_any for part, (word, is_any) in pairs)


def _iter_findings() -> Iterator[Entry]:
    for code, kind in load_finding_kinds().items():
        paragraphs = (f"{kind.title}. {kind.why}", f"Fix: {kind.fix}")
        yield Entry(code, "finding", paragraphs, f"findings/{code}.md")


def _iter_table_rows() -> Iterator[Entry]:
    for (page, first_title), kind in KIND_BY_TABLE.items():
        text = (find_manual().parent / page).read_text(encoding="utf-8")
        for header, body in _TABLE_PATTERN.findall(_LINK_PATTERN.sub(r"\1", text)):
            first, *titles = (each.strip() for each in header.split("|"))
            if first != first_title:
                continue
            for line in body.splitlines():
                names, *cells = (each.strip() for each in line.strip("|").split("|"))
                paragraphs = [
                    cell if title in PLAIN_COLUMNS else cell and f"{title}: {cell}"
                    for title, cell in zip(titles, cells, strict=False)
                ]
                for name in re.split(r", | \(", names):
                    yield Entry(name.strip("`)"), kind, paragraphs, page)


def _iter_keys(
    node: Mapping[str, Any],
    definitions: Mapping[str, Any],
    path: tuple[str, ...],
    entered: tuple[str, ...] = (),
) -> Iterator[Entry]:
    """Yield the keys below a node of the JSON Schema. Some definitions contain themselves."""
    if (name := node.get("$ref", "").rpartition("/")[2]) and name not in entered:
        yield from _iter_keys(definitions[name], definitions, path, (*entered, name))
    for key, child in node.get("properties", {}).items():
        if description := child.get("description"):
            default = child.get("default")
            shown = default if isinstance(default, str) else json.dumps(default)
            paragraphs = (description, "" if default is None else f"Default: {shown}")
            yield Entry(".".join((*path, key)), "key", paragraphs, "scenario.md")
        yield from _iter_keys(child, definitions, (*path, key), entered)
    for child in (*node.get("anyOf", ()), *node.get("allOf", ()), node.get("items")):
        if isinstance(child, dict):
            yield from _iter_keys(child, definitions, path, entered)
    for child in (*node.get("patternProperties", {}).values(), node.get("additionalProperties")):
        if isinstance(child, dict):
            yield from _iter_keys(child, definitions, (*path, "NAME"), entered)
