"""The terminal output of `netsim run`."""

from __future__ import annotations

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
    ListEntry,
    SectionContentBlock,
    TextTable,
    UnwrappedCommandText,
    build_sections,
)
from netsim.results.result import ResultData


def render_run(result: ResultData, report_path: str | None = None, *, verbose: bool = False) -> str:
    """Render a result for the terminal.

    Args:
        result: The result of a run.
        report_path: Where the HTML report was written, if it was.
        verbose: Whether to include all rows and details.

    Returns:
        The text without a final newline. Its last line is the verdict.
    """
    view = build_run_view(result)
    sections = (
        format_section(
            f"{title.upper()} ({scope})" if scope else title.upper(), *map(_format_block, blocks)
        )
        for title, scope, blocks in build_sections(
            copy_result_with_node_hostnames(result), view, verbose=verbose
        )
    )
    return join_sections(
        f"{view.name}: {view.header} ({view.runs})",
        *sections,
        wrap(view.next_step, "Next: ") if view.next_step else "",
        f"Report: {report_path}" if report_path else "",
        f"{view.verdict.word}  {view.verdict.sentence}",
    )


def _format_block(block: SectionContentBlock, indent: int = INDENT_COLUMNS) -> str:
    margin = " " * indent
    if isinstance(block, TextTable):
        return format_table([*filter(None, [block.header]), *block.rows], block.right, indent)
    if isinstance(block, UnwrappedCommandText):
        return margin + block.text
    if isinstance(block, ListEntry):
        prefix = f"{margin}{block.marker} " if block.marker else margin
        details = (_format_block(detail, len(prefix) + INDENT_COLUMNS) for detail in block.details)
        return "\n".join([wrap(block.text, prefix), *details])
    return wrap(block, margin)
