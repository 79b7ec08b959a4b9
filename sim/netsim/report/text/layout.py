"""Plain-text building blocks that all terminal output shares: tables, sections and wrapping."""

from __future__ import annotations

import math
import re
import shutil
import textwrap
from collections.abc import Collection, Sequence
from itertools import zip_longest

INDENT_COLUMNS = 2
COLUMN_GAP = "   "
MIN_OUTPUT_COLUMNS, MAX_OUTPUT_COLUMNS = 60, 100
MIN_WRAPPED_COLUMNS = 26
#: A table is split only if it has more columns than this.
MIN_COLUMNS_KEPT = 4
# A line does not break inside a short command, between a number and its unit, or inside `key: 1`.
_UNBREAKABLE_PATTERN = re.compile(r"`[^`]{1,40}`|\d (?:m?s|req/s)\b|\": \d| ==? \S|\(line \d")
_PLACEHOLDER = "\0"


def get_output_width() -> int:
    """Return the number of columns to fill: the terminal's width, within readable limits."""
    return min(
        max(shutil.get_terminal_size((MAX_OUTPUT_COLUMNS, 24)).columns, MIN_OUTPUT_COLUMNS),
        MAX_OUTPUT_COLUMNS,
    )


def wrap(text: str, prefix: str = " " * INDENT_COLUMNS) -> str:
    """Wrap prose to the terminal's width. Do not use it for commands, which must stay copyable.

    Args:
        text: One paragraph.
        prefix: Starts the first line. The other lines are indented by its length.
    """
    text = _UNBREAKABLE_PATTERN.sub(lambda match: match[0].replace(" ", _PLACEHOLDER), text)
    return textwrap.fill(
        text.replace(" ::", f"{_PLACEHOLDER}::"),  # It would start a GitHub workflow command.
        max(get_output_width(), len(prefix) + MIN_WRAPPED_COLUMNS),
        initial_indent=prefix,
        subsequent_indent=" " * len(prefix),
        break_long_words=False,
        break_on_hyphens=False,
    ).replace(_PLACEHOLDER, " ")


def format_table(
    rows: Sequence[Sequence[str]],
    right: Collection[int] = (),
    indent: int = INDENT_COLUMNS,
    notes: Sequence[str] = (),
) -> str:
    """Align cells in columns. The last column wraps if it is left-aligned and too long.

    If the other columns leave it little room, it continues below its row.

    Args:
        rows: Rows of equal length, including the header if there is one.
        right: Indexes of the right-aligned columns.
        indent: Number of spaces before each row.
        notes: A line below each of the first rows, unless it is empty.

    Returns:
        The table without a final newline; an empty string if there are no rows.
    """
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    excess = indent + sum(widths) + len(COLUMN_GAP) * (len(widths) - 1) - get_output_width()
    gap = COLUMN_GAP
    room = widths[-1] - excess if widths else 0
    # A narrower gap helps if the table then fits, or if its last column has too little room.
    if 0 < excess < len(widths) or (excess > 0 and room < MIN_WRAPPED_COLUMNS):
        gap = COLUMN_GAP[1:]
    lines = []
    for row, note in zip_longest(rows, notes[: len(rows)]):
        *cells, last = (
            cell.rjust(width) if index in right else cell.ljust(width)
            for index, (cell, width) in enumerate(zip(row, widths, strict=True))
        )
        prefix = " " * indent + "".join(cell + gap for cell in cells)
        can_wrap = len(cells) not in right and last.strip()
        room = get_output_width() - len(prefix)
        if not can_wrap:
            lines.append((prefix + last).rstrip())
        elif room < min(len(last.rstrip()), MIN_WRAPPED_COLUMNS):
            lines += [prefix.rstrip(), wrap(last, " " * (indent + 2 * INDENT_COLUMNS))]
        else:
            lines.append(wrap(last, prefix))
        if note:
            lines.append(wrap(note, " " * (indent + INDENT_COLUMNS)))
    return "\n".join(lines)


def format_titled_table(
    titles: Sequence[str],
    rows: Sequence[Sequence[str]],
    right: Collection[int] = (),
    indent: int = INDENT_COLUMNS,
    notes: Sequence[str] = (),
) -> str:
    """Align cells below their titles, as `format_table` does, with one line for each row.

    If the table is too wide, its titles take two lines. If it has many columns and still does not
    fit, those in the middle continue in a second table, which repeats the names of the rows.
    """
    header = [titles]
    if _count_columns([titles, *rows], right, indent, math.inf) > get_output_width():
        header = _break_titles(titles, rows)
    lines = [*header, *rows]
    count = len(titles)
    kept = list(range(count))
    while len(kept) > MIN_COLUMNS_KEPT:
        part, aligned = _select_columns(lines, right, kept)
        if _count_columns(part, aligned, indent, MIN_WRAPPED_COLUMNS) <= get_output_width():
            break
        del kept[-2]
    below = [*[""] * len(header), *notes]
    first = format_table(*_select_columns(lines, right, kept), indent, below)
    if len(kept) == count:
        return first
    names = range(1 if titles[0] else 2)  # A column without a title only marks the rows.
    moved = [*names, *(index for index in range(len(names), count) if index not in kept)]
    (moved_titles, *moved_rows), aligned = _select_columns([titles, *rows], right, moved)
    return f"{first}\n\n{format_titled_table(moved_titles, moved_rows, aligned, indent)}"


def _count_columns(
    rows: Sequence[Sequence[str]], right: Collection[int], indent: int, wrap_at: float
) -> float:
    """Return the width of a table with narrow gaps, if its last column can wrap at `wrap_at`."""
    *widths, last = (max(map(len, column)) for column in zip(*rows, strict=True))
    needed = last if len(widths) in right else min(last, wrap_at)
    return indent + sum(widths) + len(COLUMN_GAP[1:]) * len(widths) + needed


def _select_columns(
    rows: Sequence[Sequence[str]], right: Collection[int], indexes: Sequence[int]
) -> tuple[list[list[str]], list[int]]:
    aligned = [position for position, index in enumerate(indexes) if index in right]
    return [[row[index] for index in indexes] for row in rows], aligned


def _break_titles(titles: Sequence[str], rows: Sequence[Sequence[str]]) -> list[Sequence[str]]:
    """Return one or two lines. A title that is wider than its cells breaks at a space or a dot."""
    pairs = []
    for title, cells in zip(titles, zip(*rows, strict=True), strict=True):
        breaks = [match.end() for match in re.finditer(r"[ .]", title)]
        is_wide = len(title) > max(map(len, cells))
        at = min(breaks, key=lambda x: abs(2 * x - len(title)), default=0) if is_wide else 0
        pairs.append((title[:at].rstrip(), title[at:]))
    return [line for line in zip(*pairs, strict=True) if any(line)]


def break_long_lines(text: str) -> str:
    """Break each line that is wider than the terminal, if necessary inside a word."""
    width = get_output_width()
    lines = []
    for line in text.split("\n"):
        if len(line) <= width:
            lines.append(line)
            continue
        # The marker also keeps a name that contains "::" from starting a GitHub workflow command.
        lines += textwrap.wrap(line, width, subsequent_indent="  ... ", break_on_hyphens=False)
    return "\n".join(lines)


def format_section(title: str, *blocks: str) -> str:
    """Join a title and the non-empty blocks of text below it into one section of output.

    If all blocks are empty, return an empty string without the title.
    """
    shown = [block for block in blocks if block]
    return "\n".join([title, *shown]) if shown else ""


def join_sections(*sections: str) -> str:
    """Separate the non-empty sections with blank lines."""
    return "\n\n".join(filter(None, sections))


def format_diff(diff: str) -> str:
    """Indent a diff for a section, after an empty line. An empty diff stays empty."""
    return "\n" + textwrap.indent(diff.rstrip("\n"), "  ") if diff else ""
