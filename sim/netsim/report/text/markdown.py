"""Markdown for the summary page of a CI job: a run's report, and helpers for other results."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Collection, Iterable, Sequence
from itertools import chain, repeat

from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.messages import render
from netsim.report.presentation import build_run_view
from netsim.report.text.run_sections import build_sections, list_opening_lines
from netsim.report.text.sections import (
    LENGTHS,
    DiffText,
    ListEntry,
    SectionContentBlock,
    TextTable,
    UnwrappedCommandText,
)
from netsim.results.result import ResultData

# Characters with a meaning in GitHub Flavored Markdown 0.29. An underscore in a word has none.
_MARKDOWN_SYNTAX_PATTERN = re.compile(r"[\\`*\[\]<&|~]|(?<!\w)_|_(?!\w)|(?<=:)//|(?<=www)\.")
_CODE_SPAN_PATTERN = re.compile(r"(?<= )(`[^`]+`)(?![^ .,;:)])")
_ICON_BY_TONE = {"good": "✅", "warning": "⚠️", "bad": "❌", "neutral": "ℹ️"}


def render_run_markdown(result: ResultData) -> str:
    """Render the result of a run as Markdown.

    The content is the same as in the terminal output, but the verdict comes first.
    """
    result = copy_result_with_node_hostnames(result)
    view = build_run_view(result)
    word, sentence, tone, _ = view.verdict
    paragraphs = [
        f"## netsim: {escape_markdown(view.name)}",
        f"{_ICON_BY_TONE[tone]} **{word}** {escape_markdown(sentence)}",
        escape_markdown(" ".join(list_opening_lines(view))),
    ]
    sections = (each.shorten(LENGTHS[0]) for each in build_sections(result, view, verbose=False))
    for title, scope, blocks, *_ in (each for each in sections if each.blocks):
        paragraphs.append(f"### {title} ({escape_markdown(scope)})" if scope else f"### {title}")
        paragraphs += map(_format_block, blocks)
    if view.unknowns:
        paragraphs += map(escape_markdown, view.unknowns.closing_notes)
        paragraphs.append(_format_block(UnwrappedCommandText(view.unknowns.next_command)))
    paragraphs += filter(None, [_format_sentence(view.open_parts)])
    paragraphs += [f"**Warning:** {escape_markdown(render(each))}" for each in result.warnings]
    return "\n\n".join(paragraphs) + "\n"


def _format_block(block: SectionContentBlock) -> str:
    if isinstance(block, TextTable):
        header = block.header or [""] * len(block.rows[0])
        if not any(block.notes):
            return format_markdown_table(header, block.rows, block.right)
        notes = chain(block.notes, repeat(""))
        rows = [(*row, note) for row, note in zip(block.rows, notes, strict=False)]
        return format_markdown_table((*header, "Cause"), rows, block.right)
    if isinstance(block, UnwrappedCommandText):
        return f"`{' '.join(block.text.replace('`', '').split())}`"
    if isinstance(block, DiffText):
        fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", block.text))])
        return textwrap.indent(f"{fence}diff\n{block.text}{fence}", "   ")
    if isinstance(block, ListEntry):
        lines = [f"{block.marker or '-'} {_format_sentence(block.text)}"]
        for detail in block.details:
            bullet = "" if isinstance(detail, DiffText) else "   - "
            lines.append(bullet + _format_block(detail))
        return "\n".join(lines)
    return _format_sentence(block)


def _format_sentence(text: str) -> str:
    """Escape a sentence, but keep the commands that it has in backticks as code."""
    parts = _CODE_SPAN_PATTERN.split(" ".join(text.split()))
    parts[::2] = map(_escape_syntax, parts[::2])
    return "".join(parts)


def format_markdown_table(
    header: Sequence[str], rows: Sequence[Sequence[str]], right: Collection[int] = ()
) -> str:
    """Format a table with escaped cells. `right` has the indexes of the right-aligned columns."""
    rule = ["--:" if index in right else "---" for index in range(len(header))]
    lines = (" | ".join(map(escape_markdown, row)) for row in (header, rule, *rows))
    return "\n".join(f"| {line} |" for line in lines)


def format_markdown_list(notes: Iterable[str]) -> str:
    """Format sentences as a bulleted list."""
    return "\n".join(f"- {escape_markdown(note)}" for note in notes)


def escape_markdown(text: str) -> str:
    """Put text on one line and escape anything that would be a tag, link, image or emphasis."""
    return _escape_syntax(" ".join(text.split()))


def _escape_syntax(text: str) -> str:
    return _MARKDOWN_SYNTAX_PATTERN.sub(r"\\\g<0>", text)
