"""Exit codes, and the conversion of exceptions to error messages."""

from __future__ import annotations

import errno
import os
import sys
import traceback
from collections.abc import Mapping, Sequence
from enum import IntEnum
from typing import TYPE_CHECKING

import typer

from netsim.core.errors import (
    CrashError,
    InputFileError,
    InternalError,
    Interrupted,
    NetsimError,
    TimeLimitError,
    WorkerDiedError,
    is_internal_error,
    summarize_error,
)
from netsim.core.formatting import format_count
from netsim.core.portability import quote_arguments

if TYPE_CHECKING:
    from netsim.core.missing_parts import MissingPart
    from netsim.scenario.findings import Finding

PASSING_VERDICTS = ("PASS", "DONE", "ESTIMATE")
_COMMANDS_WITH_ENGINE = ("run", "sweep", "plan", "compare", "verify")
# These come from a full, broken or read-only disk, so they are not bugs.
_DISK_FAILURE_ERRNOS = (errno.ENOSPC, errno.EDQUOT, errno.EIO, errno.EROFS)


class ExitCode(IntEnum):
    """The exit codes of all commands."""

    OK = 0
    INTERNAL_ERROR = 1
    USAGE = 2
    INVALID_INPUT = 3
    LIMIT_EXCEEDED = 4
    OUT_OF_MEMORY = 5
    INCONCLUSIVE = 98
    FAIL = 99
    INTERRUPTED = 130


def get_exit_code(verdict: str) -> ExitCode:
    """Return the exit code for a status, or for the word with which a report shows it."""
    word = verdict.upper()
    return ExitCode.OK if word in PASSING_VERDICTS else ExitCode[word]


class UsageError(NetsimError):
    """The command line is wrong, or a file that it names cannot be written."""


class LimitExceededError(NetsimError):
    """Hard limits would prevent the deployment. `hostnames` has the nodes' names to show."""

    def __init__(self, findings: Sequence[Finding], hostnames: Mapping[str, str]) -> None:
        limits = format_count(len(findings), "hard limit")
        super().__init__(f"{limits} exceeded; pass --ignore-limits to simulate anyway")
        self.findings = findings
        self.hostnames = hostnames


class IncompleteResultError(InternalError):
    """A command has printed and saved its result, but internal errors have left out parts of it."""

    def __init__(self, parts: Sequence[MissingPart]) -> None:
        super().__init__(parts)
        self.parts = parts


def require_complete(missing_parts: Sequence[MissingPart]) -> None:
    """End a command with the internal errors of its result, if there are any."""
    if missing_parts:
        raise IncompleteResultError(missing_parts)


def print_stderr(text: str) -> None:
    """Print a line that must not mix with the result on standard output."""
    typer.echo(text, err=True)


def print_warning(text: str) -> None:
    """Print a warning to standard error."""
    print_stderr(f"warning: {text}")


def is_github_actions() -> bool:
    """Return whether netsim runs in GitHub Actions, which can annotate lines of files."""
    return os.environ.get("GITHUB_ACTIONS") == "true"


def report_error(error: BaseException, *, debug: bool = False) -> ExitCode:
    """Print an exception to standard error and return its exit code.

    Args:
        error: Any exception, including `KeyboardInterrupt`.
        debug: Whether to print the traceback of an internal error. `NETSIM_DEBUG=1` does the same.
    """
    from netsim.scenario.problems import ScenarioError

    if isinstance(error, ScenarioError):
        print_stderr(str(error))
        problems = format_count(len(error.problems), "problem")
        print_stderr(f"error: found {problems} in the input; netsim explain KEY describes a key")
        return ExitCode.INVALID_INPUT
    if isinstance(error, LimitExceededError):
        from netsim.report.text.check import render_findings

        print_stderr(render_findings(error.findings, error.hostnames))
        print_stderr(f"error: {error}")
        return ExitCode.LIMIT_EXCEEDED
    if isinstance(error, KeyboardInterrupt):
        detail = " before the first run finished" if isinstance(error, Interrupted) else ""
        print_stderr(f"Interrupted{detail}.")
        return ExitCode.INTERRUPTED
    if isinstance(error, MemoryError):
        print_stderr(
            "error: out of memory; use fewer --jobs or a smaller swarm, or allow more memory. "
            "`ulimit -v` also counts addresses that are only reserved"
        )
        return ExitCode.OUT_OF_MEMORY
    if isinstance(error, WorkerDiedError):
        print_stderr(f"error: {error}")
        return ExitCode.OUT_OF_MEMORY
    if not is_internal_error(error):
        print_stderr(f"error: {error}")
        if isinstance(error, TimeLimitError):
            return ExitCode.INCONCLUSIVE
        return ExitCode.INVALID_INPUT if isinstance(error, InputFileError) else ExitCode.USAGE
    if isinstance(error, OSError) and error.errno in _DISK_FAILURE_ERRNOS:
        print_stderr(f"error: {describe_write_error(error.filename or 'standard output', error)}")
        return ExitCode.USAGE
    _print_internal_errors(error, debug=debug)
    return ExitCode.INTERNAL_ERROR


def _print_internal_errors(error: BaseException, *, debug: bool) -> None:
    if isinstance(error, IncompleteResultError):
        from netsim.report.presentation.parts import name_missing_part

        for part in error.parts:
            print_stderr(f"internal error in {name_missing_part(part)}: {part.error}")
        tracebacks = [part.traceback for part in error.parts]
        has_crashed = any(part.error.startswith(CrashError.__name__) for part in error.parts)
    else:
        has_crashed = isinstance(error, CrashError)
        print_stderr(f"internal error: {summarize_error(error)}")
        tracebacks = ["".join(traceback.format_exception(error)).rstrip()]
    if has_crashed:
        print_stderr("This is a bug in netsim. Include the output of this command in a bug report:")
        print_stderr(f"  {_format_checked_command(sys.argv[1:])}")
    elif debug or os.environ.get("NETSIM_DEBUG", "0") not in ("", "0"):
        print_stderr("\n".join(tracebacks))
    else:
        print_stderr(
            "This is a bug in netsim. Run the command again with NETSIM_DEBUG=1 and include the "
            "output in a bug report."
        )


def _format_checked_command(arguments: Sequence[str]) -> str:
    """Return a command line with the checked engine, or else a plain run with it."""
    if not any(name in arguments for name in _COMMANDS_WITH_ENGINE):
        arguments = ["run", "SCENARIO"]
    # Of an option that is given twice, the last one counts.
    return quote_arguments("netsim", *arguments, "--engine", "checked")


def describe_write_error(target: object, error: OSError) -> str:
    """Say why a file, directory or stream cannot be written."""
    reason = error.strerror or str(error)
    if error.errno and getattr(error, "winerror", None):  # Its text is in the system's language.
        reason = os.strerror(error.errno)
    return f"cannot write to {target}: {reason.lower()}"
