"""Output for CI services: Markdown summaries, JUnit, SARIF and GitHub annotations."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import netsim
from netsim.cli.errors import (
    PASSING_VERDICTS,
    ExitCode,
    IncompleteResultError,
    LimitExceededError,
    UsageError,
    describe_write_error,
    is_github_actions,
    print_stderr,
    print_warning,
)
from netsim.cli.output import create_output_directory, write_output
from netsim.core.atomic_write import DEVICE_FOLDERS
from netsim.core.errors import summarize_error

if TYPE_CHECKING:
    from netsim.report.ci.annotations import SourceAnnotation
    from netsim.results.result import ResultData

#: The commands that report to CI services, and the files that each writes to `--out`.
FILES_BY_COMMAND = {
    "run": (
        "junit.xml",
        "report.html",
        "result.json",
        "timeseries.csv",
        "resources.csv",
        "traces.jsonl",
        "metrics.txt",
    ),
    "sweep": ("junit.xml", "report.html", "sweep.json", "points.csv", "points.parquet"),
    "compare": ("report.html", "comparison.json"),
}
#: How a summary and a SARIF log start. An empty file has nothing to lose either.
_OWN_FILE_PATTERN = re.compile(rb'## netsim|\{\s*"\$schema": "[^"]*sarif|\Z')
_VERDICT_BY_EXIT_CODE = {
    ExitCode.LIMIT_EXCEEDED: "FAIL",
    ExitCode.INCONCLUSIVE: "INCONCLUSIVE",
    ExitCode.INTERRUPTED: "INTERRUPTED",
}


class CiOutputs:
    """The files of a command, which must never show the verdict of an earlier one.

    Args:
        command: The name of the command. One that is not in `FILES_BY_COMMAND` has only
            annotations.
        params: The values of its parameters, as far as they could be parsed.
    """

    def __init__(self, command: str, params: Mapping[str, Any]) -> None:
        self._command = command
        self._has_summary = command in FILES_BY_COMMAND
        self._summary = _get_path(params, "summary_file")
        self._sarif = _get_path(params, "sarif_file")
        self._source = _get_path(params, "files") or _get_path(params, "file")
        directory = _get_path(params, "out")
        names = FILES_BY_COMMAND.get(command, ())
        files = {name: directory / name for name in names} if directory else {}
        self._junit = files.pop("junit.xml", None)
        baseline = _get_path(params, "baseline")
        if baseline and directory and directory.resolve() in _list_folders_of(baseline):
            files.pop("result.json", None)
        self._earlier_files = {file: _identify(file) for file in files.values()}

    def remove_earlier_verdicts(self) -> None:
        """Remove the files that CI servers publish, in case the command gets killed."""
        for file in (self._junit, *filter(_is_replaceable, (self._summary, self._sarif))):
            if file is not None:
                _remove(file)

    def report_ending(self, error: BaseException, exit_code: ExitCode) -> None:
        """Write an error that has ended the command to all outputs, and remove earlier results."""
        if isinstance(error, IncompleteResultError):  # The outputs of the result have it.
            return
        for file, identity in self._earlier_files.items():
            if identity == _identify(file):
                _remove(file)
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
        if self._summary and _is_replaceable(self._summary):
            texts[self._summary] = markdown
        if self._sarif and _is_replaceable(self._sarif):
            source = str(self._source) if self._source else None
            texts[self._sarif] = format_sarif_log(
                reasons, source, version=netsim.__version__, has_result=False
            )
        for file, text in texts.items():
            with suppress(UsageError):  # The error that is being reported may be just this one.
                create_output_directory(file.parent if file == self._junit else None)
                write_output(text, file)


def _get_path(params: Mapping[str, Any], name: str) -> Path | None:
    """Return the path in a parameter, or the first one if it has several."""
    value = params.get(name)
    if isinstance(value, (list, tuple)):
        value = value[0] if value else None
    return Path(value) if isinstance(value, (str, Path)) else None


def _list_folders_of(result: Path) -> tuple[Path, Path]:
    """Return where a result may be that is named by its file or by its directory."""
    return result.resolve(), result.resolve().parent


def _identify(file: Path) -> tuple[int, int] | None:
    """Return a value that changes when a file is replaced."""
    with suppress(OSError):
        status = file.stat()
        return status.st_ino, status.st_mtime_ns
    return None


def _is_replaceable(file: Path | None) -> bool:
    """Return False for a file of the user's, which a slip on the command line may have named."""
    if file is None or not os.path.isfile(file):
        return True
    with suppress(OSError), file.open("rb") as stream:
        return bool(_OWN_FILE_PATTERN.match(stream.read(200)))
    return False


def _remove(file: Path) -> None:
    if os.path.isfile(file) and str(file.parent) not in DEVICE_FOLDERS:
        with suppress(OSError):  # Writing the new file will fail too, and say why.
            file.unlink()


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
