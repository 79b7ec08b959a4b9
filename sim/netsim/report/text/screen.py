"""Fits the sections of a report into a number of lines.

Sections are cut step by step, the least important content first, until they fit. Each cut that
turns out to be unnecessary is then undone. If even the shortest forms are too long, their last
lines are dropped, those of protected sections last, so the limit holds for any content.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence

from netsim.report.text.layout import wrap
from netsim.report.text.sections import (
    BRIEF,
    BRIEFER,
    LENGTHS,
    MINIMAL,
    Length,
    Rank,
    TextSection,
    TextTable,
)

#: Each step gives the sections up to a rank a length. None leaves them out.
_CUTS: tuple[tuple[Rank, Length | None], ...] = (
    *((Rank.MAIN, length) for length in LENGTHS[1:]),
    (Rank.BACKGROUND, None),
    (Rank.SUPPORTING, BRIEFER),
    (Rank.SUPPORTING, None),
    (Rank.MAIN, BRIEF),
    (Rank.MAIN, BRIEFER),
    (Rank.MAIN, MINIMAL),
    (Rank.SECONDARY, None),
)
_ELLIPSIS = "  ... (more with -v)"


def fit_sections(
    sections: Sequence[TextSection],
    format_section: Callable[[TextSection], str],
    max_lines: int,
    *,
    usual_lines: int | None = None,
    spare_lines: int = 0,
) -> dict[str, str]:
    """Return the text of each section by its title. It is empty if the section is left out.

    Args:
        sections: The sections, with different titles.
        format_section: Lays out a section.
        max_lines: The limit for `count_lines`.
        usual_lines: A lower limit, which only essential content may exceed.
        spare_lines: How many of the usual lines are not spent on further rows and paragraphs.
    """
    wanted_lines = min(max_lines, usual_lines or max_lines)
    texts = {each.title: format_section(each.shorten(LENGTHS[0])) for each in sections}
    earlier: list[tuple[str, str, int]] = []
    for section, length in _iter_cuts(sections):
        limit = wanted_lines - spare_lines if length in LENGTHS else wanted_lines
        is_last_resort = length is MINIMAL or (not length and section.rank is Rank.SECONDARY)
        if count_lines(texts) <= (max_lines if is_last_resort else limit):
            break
        if texts[section.title]:
            earlier.append((section.title, texts[section.title], limit))
            texts[section.title] = format_section(section.shorten(length)) if length else ""
    for title, text, limit in reversed(earlier):
        if count_lines(texts | {title: text}) <= limit:
            texts[title] = text
    while count_lines(texts) > max_lines and any(texts.values()):
        shown = [each for each in reversed(sections) if texts[each.title]]
        loser = max(shown, key=lambda x: (not x.is_protected, len(texts[x.title].splitlines())))
        has_header = any(isinstance(x, TextTable) and x.header for x in loser.blocks[:1])
        texts[loser.title] = _drop_line(texts[loser.title], title_lines=1 + has_header)
    return texts


def count_lines(texts: Mapping[str, str]) -> int:
    """Count the lines of sections, the empty line after each, and the note on those left out."""
    shown = sum(len(text.splitlines()) + 1 for text in texts.values() if text)
    return shown + len(name_omitted_sections(texts).splitlines())


def name_omitted_sections(texts: Mapping[str, str]) -> str:
    """Return a note on the sections that were left out, or "" if there are none."""
    titles = [title.lower() for title, text in texts.items() if not text]
    return wrap(f"More with -v: {', '.join(titles)}.", "") if titles else ""


def _iter_cuts(sections: Sequence[TextSection]) -> Iterator[tuple[TextSection, Length | None]]:
    for rank, length in _CUTS:
        # The tables near the top lose a row before the recommendations below them lose an entry.
        order = sections if length in LENGTHS else sections[::-1]
        for section in sorted(order, key=lambda section: section.rank):
            if section.rank <= rank:
                yield section, length


def _drop_line(text: str, title_lines: int) -> str:
    """Drop the last lines of a section, up to the end of a sentence or a table row."""
    lines = text.splitlines()
    end = len(lines) - 2
    # A line with a deeper indent continues a row or an entry.
    while end > 1 and not (_is_whole(lines[end - 1]) and not lines[end].startswith("   ")):
        end -= 1
    return "\n".join([*lines[:end], _ELLIPSIS]) if end > title_lines else ""


def _is_whole(line: str) -> bool:
    return line.endswith((".", ")")) or "   " in line
