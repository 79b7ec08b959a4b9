"""The terminal output of `netsim run`."""

from __future__ import annotations

import textwrap
from collections.abc import Iterable, Iterator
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
from netsim.report.text.run_sections import (
    DiffText,
    ListEntry,
    SectionContentBlock,
    TextTable,
    UnwrappedCommandText,
    build_sections,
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
        if any(each.metric.startswith("failure_matrix.") for each in result.thresholds):
            return ""
        # A later step adds its explanation of unhealthy tasks to the capacity section.
        if any(each.metric == "healthy" for each in result.thresholds):
            return ""
        if summary.capacity is not None:
            titles = SECTIONS_KNOWN_WITH_CAPACITY
        elif result.status == "pass" and not (summary.assumptions or result.failovers):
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
    return {
        "Header": f"{view.name}: {view.header} ({view.runs})",
        **{
            title: format_section(
                f"{title.upper()} ({scope})" if scope else title.upper(),
                *_format_blocks(blocks),
            )
            for title, scope, blocks in sections
        },
        "Next": wrap(view.next_step, "Next: ") if view.next_step else "",
        "Report": f"Report: {report_path}" if report_path else "",
        "Verdict": f"{view.verdict.word}  {view.verdict.sentence}",
    }


def _format_blocks(blocks: Iterable[SectionContentBlock]) -> Iterator[str]:
    """Yield the text of each block, with a blank line before a table that is not the first."""
    for index, block in enumerate(blocks):
        yield ("\n" if index and isinstance(block, TextTable) else "") + _format_block(block)


def _format_block(block: SectionContentBlock, indent: int = INDENT_COLUMNS) -> str:
    margin = " " * indent
    if isinstance(block, TextTable):
        return format_table([*filter(None, [block.header]), *block.rows], block.right, indent)
    if isinstance(block, UnwrappedCommandText):
        return margin + block.text
    if isinstance(block, DiffText):
        return textwrap.indent(block.text.rstrip("\n"), margin)
    if isinstance(block, ListEntry):
        prefix = f"{margin}{block.marker} " if block.marker else margin
        details = (_format_block(detail, len(prefix) + INDENT_COLUMNS) for detail in block.details)
        return "\n".join([wrap(block.text, prefix), *details])
    return wrap(block, margin)
