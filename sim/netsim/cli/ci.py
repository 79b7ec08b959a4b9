"""Output for CI services: Markdown summaries, JUnit, SARIF and GitHub annotations."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import netsim
from netsim.cli.command_files import FILES_BY_COMMAND, get_path
from netsim.cli.errors import (
    PASSING_VERDICTS,
    ExitCode,
    IncompleteResultError,
    LimitExceededError,
    describe_write_error,
    is_github_actions,
    print_stderr,
    print_warning,
)
from netsim.cli.output import write_output
from netsim.core.errors import summarize_error
from netsim.core.output_files import create_directory, write_if_vacant

if TYPE_CHECKING:
    from netsim.report.ci.annotations import SourceAnnotation
    from netsim.results.result import ResultData

#: The commands that write the reason to all their outputs if they end without a result.
_GATE_COMMANDS = ("run", "sweep", "compare")
_VERDICT_BY_EXIT_CODE = {
    ExitCode.LIMIT_EXCEEDED: "FAIL",
    ExitCode.INCONCLUSIVE: "INCONCLUSIVE",
    ExitCode.INTERRUPTED: "INTERRUPTED",
}


class CiOutputs:
    """The outputs through which a CI server learns why a command has ended without a result.

    Args:
        command: The name of the command. One that is no gate has only annotations.
        params: The values of its parameters, as far as they could be parsed.
    """

    def __init__(self, command: str, params: Mapping[str, Any]) -> None:
        self._command = command
        self._has_summary = command in _GATE_COMMANDS
        self._summary = get_path(params, "summary_file")
        self._sarif = get_path(params, "sarif_file")
        self._source = get_path(params, "files") or get_path(params, "file")
        directory = get_path(params, "out")
        has_junit = "junit.xml" in FILES_BY_COMMAND.get(command, ())
        self._junit = directory / "junit.xml" if directory and has_junit else None

    def report_ending(self, error: BaseException, exit_code: ExitCode) -> None:
        """Write an error that has ended the command to all outputs."""
        if isinstance(error, IncompleteResultError):  # The outputs of the result have it.
            return
        has_job_summary = self._has_summary and os.environ.get("GITHUB_STEP_SUMMARY")
        if not (
            self._junit or self._summary or self._sarif or has_job_summary or is_github_actions()
        ):
            return
        reasons = _list_reasons(error, exit_code)
        print_annotations(reasons)
        if self._has_summary:
            self._write_reasons(reasons, exit_code)

    def _write_reasons(self, reasons: list[SourceAnnotation], exit_code: ExitCode) -> None:
        from netsim.report.ci.annotations import format_sarif_log
        from netsim.report.ci.ending import render_ending_markdown
        from netsim.report.ci.junit import render_ending_junit

        name = self._source.stem if self._source else self._command
        word = _VERDICT_BY_EXIT_CODE.get(exit_code, "ERROR")
        markdown = render_ending_markdown(f"netsim: {name}", word, exit_code, reasons)
        write_summary(lambda: markdown, None)
        texts = {}
        if self._junit:
            texts[self._junit] = render_ending_junit(name, reasons)
        if self._summary:
            texts[self._summary] = markdown
        if self._sarif:
            source = str(self._source) if self._source else None
            texts[self._sarif] = format_sarif_log(
                reasons, source, version=netsim.__version__, has_result=False
            )
        for file, text in texts.items():
            with suppress(OSError):  # The error that is being reported may be just this one.
                if file == self._junit:
                    create_directory(file.parent)
                write_if_vacant(file, text)


def _list_reasons(error: BaseException, exit_code: ExitCode) -> list[SourceAnnotation]:
    from netsim.report.ci.annotations import SourceAnnotation, annotate_findings
    from netsim.report.ci.ending import annotate_problem
    from netsim.scenario.problems import ScenarioError

    if isinstance(error, ScenarioError):
        return [annotate_problem(each) for each in error.problems]
    if isinstance(error, LimitExceededError):
        return [each._replace(severity="error") for each in annotate_findings(error.findings)]
    if exit_code == ExitCode.INCONCLUSIVE:
        return [SourceAnnotation("unfinished", "warning", str(error), None, 0)]
    if exit_code == ExitCode.INTERRUPTED:
        return [SourceAnnotation("unfinished", "error", "the command was interrupted", None, 0)]
    if exit_code == ExitCode.INTERNAL_ERROR:
        return [SourceAnnotation("internal-error", "error", summarize_error(error), None, 0)]
    rule = "invalid-input" if exit_code == ExitCode.INVALID_INPUT else "command-error"
    return [SourceAnnotation(rule, "error", str(error), None, 0)]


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


def print_annotations(annotations: Iterable[SourceAnnotation]) -> None:
    """Show annotations in GitHub Actions. Elsewhere, do nothing."""
    if is_github_actions():
        from netsim.report.ci.annotations import format_github_annotations

        for line in format_github_annotations(annotations):
            print_stderr(line)


def annotate_verdict(command: str, word: str, sentence: str) -> None:
    """Show a verdict that does not pass in GitHub Actions, if it belongs to no line of a file."""
    if is_github_actions() and word not in PASSING_VERDICTS:
        from netsim.report.ci.annotations import format_github_command

        level = "warning" if word == "INCONCLUSIVE" else "error"
        print_stderr(format_github_command(level, f"{word}: {sentence}", f"netsim {command}", None))
