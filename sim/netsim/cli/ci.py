"""Output for CI services: Markdown summaries, SARIF and GitHub annotations."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

from netsim.cli.errors import describe_write_error, is_github_actions, print_stderr, print_warning
from netsim.cli.output import write_output

if TYPE_CHECKING:
    from netsim.results.result import ResultData


def write_summary(render_markdown: Callable[[], str], file: Path | None) -> None:
    """Write a Markdown summary to `file`, and append it to the GitHub Actions job summary.

    Raises:
        UsageError: The file cannot be written. A failure with the job summary is only a warning.
    """
    if file is not None:
        write_output(render_markdown(), file)
    if job_summary := os.environ.get("GITHUB_STEP_SUMMARY"):
        try:
            with open(job_summary, "a", encoding="utf-8") as stream:
                stream.write(render_markdown() + "\n")
        except OSError as error:
            print_warning(describe_write_error("the GitHub job summary", error))


def write_ci_reports(
    result: ResultData, summary_file: Path | None, sarif_file: Path | None
) -> None:
    """Write the requested summary and SARIF files and, in GitHub Actions, the annotations."""
    from netsim.report.ci.annotations import render_github_annotations, render_sarif
    from netsim.report.text.markdown import render_run_markdown

    write_summary(lambda: render_run_markdown(result), summary_file)
    if sarif_file is not None:
        write_output(render_sarif(result), sarif_file)
    if is_github_actions():
        # The runner reads both streams, and standard output may be piped to another program.
        for line in render_github_annotations(result):
            print_stderr(line)
