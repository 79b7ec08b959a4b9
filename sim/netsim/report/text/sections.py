"""The sections of a text report, and their shorter forms."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from enum import IntEnum, auto
from typing import NamedTuple

from netsim.core.formatting import format_count
from netsim.report.presentation.view import Detail, Essential
from netsim.scenario.assumptions import Unknown


class TextTable(NamedTuple):
    """Rows of cells, of which a short report shows at least `min_rows` and at most `max_rows`.

    `right` has the indexes of the right-aligned columns. `notes` has a line for each of the first
    rows, which is shown below it unless it is empty. The rows with the indexes `kept` are always
    shown, because another section refers to them.
    """

    header: Sequence[str]
    rows: Sequence[Sequence[str]]
    right: Collection[int] = ()
    min_rows: int = 0
    max_rows: int | None = None
    notes: Sequence[str] = ()
    kept: Collection[int] = ()


class UnwrappedCommandText(NamedTuple):
    """Command-line text, which is broken only between options."""

    text: str


class DiffText(NamedTuple):
    """The lines of a diff. Without room for it, its `settings` and options take its place.

    One that `is_essential` stays in every form of its section.
    """

    text: str
    flags: str
    settings: Sequence[str] = ()
    is_essential: bool = False


class ListEntry(NamedTuple):
    """A line that starts with a marker such as `1.`, with details indented below it.

    A brief form of the section leaves out the details that are a `Detail`.
    """

    marker: str
    text: str
    details: Sequence[str | UnwrappedCommandText | DiffText]


SectionContentBlock = str | TextTable | UnwrappedCommandText | DiffText | ListEntry


def list_table(
    header: Sequence[str],
    rows: Sequence[Sequence[str]],
    right: Collection[int] = (),
    min_rows: int = 0,
) -> list[SectionContentBlock]:
    """Return a list with a table, or an empty list if there are no rows."""
    return [TextTable(header, rows, right, min_rows)] if rows else []


class Length(NamedTuple):
    """How much of a section is shown: the rows of each table, and the other blocks.

    Essential paragraphs are shown whatever precedes them, and one more of them is allowed.
    """

    rows: int
    paragraphs: int
    has_diffs: bool = False
    is_brief: bool = False


#: The forms of a section without `--verbose`, from the longest to the shortest.
LENGTHS = (
    Length(8, 4, has_diffs=True),
    Length(6, 3, has_diffs=True),
    Length(5, 2),
    Length(4, 2),
    Length(3, 1),
)
#: The forms for a full screen, and for one that overflows even then.
BRIEF = Length(3, 1, is_brief=True)
BRIEFER = Length(2, 0, is_brief=True)
MINIMAL = Length(1, 0, is_brief=True)


class Rank(IntEnum):
    """How much a section matters. A full screen loses the lowest ranks first."""

    BACKGROUND = auto()
    SUPPORTING = auto()
    SECONDARY = auto()
    MAIN = auto()


class TextSection(NamedTuple):
    """A section of a text report. Its most important rows and paragraphs come first.

    `scope` is shown in parentheses after the title, unless it is empty. A block that is a plain
    string is a paragraph. No shorter form has fewer than `min_paragraphs` of them. The section is
    left out if one of the inputs that it `requires` is unknown. If the shortest forms do not fit,
    one that `is_protected` loses lines last.
    """

    title: str
    scope: str
    blocks: list[SectionContentBlock]
    rank: Rank = Rank.MAIN
    min_paragraphs: int = 0
    requires: tuple[Unknown, ...] = ()
    is_protected: bool = False

    def shorten(self, length: Length) -> TextSection:
        """Return the start of the section, without details. Its scope says what else is missing."""
        kept = list[SectionContentBlock]()
        hidden = 0
        paragraphs = 0
        essentials = 0
        hidden_rows = 0
        for block in (each for each in self.blocks if not isinstance(each, Detail)):
            if isinstance(block, TextTable):
                rows = block.rows[: max(length.rows, block.min_rows)][: block.max_rows]
                rows = [*rows, *(block.rows[x] for x in sorted(block.kept) if x >= len(rows))]
                hidden_rows += len(block.rows) - len(rows)
                kept.append(block._replace(rows=rows))
            elif isinstance(block, Essential) and essentials <= length.paragraphs:
                essentials += 1
                paragraphs += 1
                kept.append(block)
            elif paragraphs < max(length.paragraphs, self.min_paragraphs) or not kept:
                paragraphs += 1
                kept.append(_shorten_entry(block, length))
            else:
                hidden += 1
        # Readers add the number to the rows that they see, so it must not include paragraphs.
        has_table = any(isinstance(each, TextTable) for each in kept)
        # Nor can entries be counted next to a paragraph, which may stand for several more.
        is_list = all(isinstance(each, ListEntry) for each in self.blocks)
        if has_table and hidden_rows:
            more = f"{format_count(hidden_rows, 'more row')} with -v"
        elif hidden and is_list and not has_table:
            more = f"{hidden:,} more with -v"
        else:
            more = "more with -v" if hidden or (length.is_brief and kept != self.blocks) else ""
        scope = "; ".join(part for part in (self.scope, more) if part)
        return self._replace(scope=scope, blocks=kept)


def _shorten_entry(block: SectionContentBlock, length: Length) -> SectionContentBlock:
    if length.has_diffs or not isinstance(block, ListEntry):
        return block
    short: list[str | UnwrappedCommandText | DiffText] = []
    for detail in block.details:
        if isinstance(detail, DiffText) and not detail.is_essential:
            short += [*detail.settings, UnwrappedCommandText(detail.flags)]
        elif not (length.is_brief and isinstance(detail, Detail)):
            short.append(detail)
    return block._replace(details=list(dict.fromkeys(short)))
