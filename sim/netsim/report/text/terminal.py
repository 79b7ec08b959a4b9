"""The terminal output of `netsim run`."""

from __future__ import annotations

import textwrap
from collections.abc import Collection, Iterable, Iterator
from itertools import takewhile

from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.presentation import build_run_view
from netsim.report.text.layout import (
    INDENT_COLUMNS,
    format_section,
    format_table,
    join_sections,
    wrap,
)
from netsim.report.text.run_sections import build_sections
from netsim.report.text.sections import (
    LENGTHS,
    DiffText,
    ListEntry,
    SectionContentBlock,
    TextSection,
    TextTable,
    UnwrappedCommandText,
)
from netsim.results.result import ResultData

SECTIONS_KNOWN_AFTER_RUNS: tuple[str, ...] = ("Header", "Thresholds")
SECTIONS_KNOWN_WITH_CAPACITY = (
    *SECTIONS_KNOWN_AFTER_RUNS,
    "Assumptions",
    "Capacity",
    "Workloads",
    "Services",
)
#: What the user has not specified, or netsim ignores, is not shortened further and not counted.
SECTIONS_ON_INPUTS = ("Assumptions", "Not modeled", "Next")
#: The lines for a report of up to `USUAL_SECTIONS` and for a longer one. With the estimate and a
#: warning on standard error, they fit screens of 40 and 50 lines.
USUAL_SECTIONS, USUAL_LINES, MAX_LINES = 4, 36, 45
#: How many of them may be used by the time that the runs, and the search for the max load, end.
LINES_AFTER_RUNS, LINES_WITH_CAPACITY = 9, 23


def render_run(result: ResultData, report_path: str | None = None, *, verbose: bool = False) -> str:
    """Render a result for the terminal.

    Args:
        result: The result of a run.
        report_path: Where the HTML report was written, if it was.
        verbose: Whether to include all rows and details.

    Returns:
        The text without a final newline. Its last line is the verdict.
    """
    return join_sections(*_render_parts(result, report_path, verbose=verbose).values())


class IncrementalRunText:
    """Renders the terminal output of a run piece by piece, each section as soon as it is final.

    Joined with newlines, the pieces are the text of `render_run`.

    Args:
        verbose: Whether to include all rows and details.
    """

    def __init__(self, *, verbose: bool) -> None:
        self._verbose = verbose
        self._shown: list[str] = []

    def render_finished_sections(self, result: ResultData) -> str:
        """Return the terminal text that can already be printed for an unfinished result.

        It consists of the sections at the top of the report that are final and were not returned by
        an earlier call. It is empty if there are none.
        """
        summary = result.summary
        if any(each.needs_matrix for each in result.thresholds):
            return ""
        # A later step adds its explanation of unhealthy tasks to the capacity section.
        if any(each.kind == "health" for each in result.thresholds):
            return ""
        if summary.capacity is not None:
            titles = SECTIONS_KNOWN_WITH_CAPACITY
        elif result.status == "pass" and not (summary.estimates or result.failovers):
            titles = SECTIONS_KNOWN_AFTER_RUNS
        else:  # The search may still change the load in the header, or the assumptions' effects.
            return ""
        parts = _render_parts(result, None, verbose=self._verbose)
        return self._join_new_parts(parts[key] for key in takewhile(titles.__contains__, parts))

    def render_remaining_sections(self, result: ResultData, report_path: str | None) -> str:
        """Return the sections of the final result that have not been returned yet."""
        parts = _render_parts(result, report_path, verbose=self._verbose)
        return self._join_new_parts(parts.values())

    def _join_new_parts(self, parts: Iterable[str]) -> str:
        new = [part for part in parts if part and part not in self._shown]
        separator = "\n" if new and self._shown else ""
        self._shown += new
        return separator + join_sections(*new)


def _render_parts(result: ResultData, report_path: str | None, *, verbose: bool) -> dict[str, str]:
    """Return the text of each part of the output by its title, in order. Some can be empty."""
    view = build_run_view(result)
    sections = build_sections(copy_result_with_node_hostnames(result), view, verbose=verbose)
    forms = {
        "Header": [f"{view.name}: {view.header} ({view.runs})"],
        **{
            each.title: [*map(_format_section, [each] if verbose else map(each.shorten, LENGTHS))]
            for each in sections
        },
        "Next": [wrap(view.next_step, "Next: ") if view.next_step else ""],
        "Verdict": [f"{view.verdict.word}  {view.verdict.sentence}"],
    }
    total = USUAL_LINES if len(sections) <= USUAL_SECTIONS else MAX_LINES
    _fit(forms, SECTIONS_KNOWN_AFTER_RUNS, LINES_AFTER_RUNS)
    _fit(forms, SECTIONS_KNOWN_WITH_CAPACITY, LINES_WITH_CAPACITY)
    _fit(forms, forms, total - 1)  # The report's path does not change what else is shown.
    parts = {title: texts[0] for title, texts in forms.items()}
    if report_path:
        parts["Verdict"] = f"Report: {report_path}\n{parts['Verdict']}"
    return parts


def _fit(forms: dict[str, list[str]], titles: Collection[str], max_lines: int) -> None:
    """Leave each of some parts only one form, by shortening the longest part until they all fit."""
    parts = [x for title, x in forms.items() if title in titles and title not in SECTIONS_ON_INPUTS]
    while len(join_sections(*(texts[0] for texts in parts)).splitlines()) > max_lines:
        if not (shrinkable := [texts for texts in parts if texts[1:]]):
            break
        # A part loses its last explanation only when no other can be shortened.
        del max(shrinkable, key=lambda texts: (len(texts) > 2, texts[0].count("\n")))[0]
    for texts in parts:
        del texts[1:]


def _format_section(section: TextSection) -> str:
    title, scope, blocks = section
    heading = f"{title.upper()} ({scope})" if scope else title.upper()
    return format_section(heading, *_format_blocks(blocks))


def _format_blocks(blocks: Iterable[SectionContentBlock]) -> Iterator[str]:
    """Yield the text of each block, with a blank line before a table that is not the first."""
    for index, block in enumerate(blocks):
        yield ("\n" if index and isinstance(block, TextTable) else "") + _format_block(block)


def _format_block(block: SectionContentBlock, indent: int = INDENT_COLUMNS) -> str:
    margin = " " * indent
    if isinstance(block, TextTable):
        rows = [block.header, *block.rows] if block.header else list(block.rows)
        return format_table(rows, block.right, indent)
    if isinstance(block, UnwrappedCommandText):
        return margin + block.text
    if isinstance(block, DiffText):
        return textwrap.indent(block.text.rstrip("\n"), margin)
    if isinstance(block, ListEntry):
        prefix = f"{margin}{block.marker} " if block.marker else margin
        details = (_format_block(detail, len(prefix) + INDENT_COLUMNS) for detail in block.details)
        return "\n".join([wrap(block.text, prefix), *details])
    return wrap(block, margin)
