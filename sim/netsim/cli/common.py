"""What the commands share: exit codes, options, and errors as one line instead of a traceback."""

from __future__ import annotations

import errno
import functools
import os
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from enum import IntEnum, StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, ParamSpec, TypeVar

import typer

if TYPE_CHECKING:
    from netsim.scenario.overrides import Overrides as Asked
    from netsim.scenario.schema.root import Scenario

HELP_URL = "the project's issue tracker"
_FACTOR = re.compile(r"([0-9]{1,6}(?:\.[0-9]{1,9})?)\s*x?")
#: What a full, broken or protected disk says.
_OF_THE_SYSTEM = (errno.ENOSPC, errno.EDQUOT, errno.EIO, errno.EROFS)
P = ParamSpec("P")
R = TypeVar("R")


class Code(IntEnum):
    """Exit codes."""

    DONE = 0
    INTERNAL = 1
    USAGE = 2
    INVALID = 3
    LIMIT = 4
    INCONCLUSIVE = 98
    FAILED = 99
    INTERRUPTED = 130


class Format(StrEnum):
    """What goes to standard output."""

    TEXT = "text"
    JSON = "json"


class UsageError(Exception):
    """Something that the caller can put right; the text is the whole message."""


ScenarioFile = Annotated[Path, typer.Argument(metavar="FILE", help="The scenario, a YAML file.")]
Overrides = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="PATH=VALUE",
        help="Replace a value of the scenario, like services.web.replicas=20. May be given many times.",
    ),
]
Additions = Annotated[
    list[str] | None,
    typer.Option(
        "--add",
        metavar="PATH=VALUE",
        help="Add what the scenario has not, like networks.more={}. May be given many times.",
    ),
]
Factor = Annotated[
    str | None,
    typer.Option(
        "--load", metavar="FACTOR", help="Multiply the load of all workloads, like 3x or 0.5x."
    ),
]
Seed = Annotated[
    int | None,
    typer.Option(min=0, max=2**63 - 1, help="Seed of all chance, instead of the scenario's."),
]
Engine = Annotated[str, typer.Option(metavar="NAME", help="fast, reference, flow or auto.")]
Jobs = Annotated[
    int, typer.Option(min=0, help="Processes that simulate at the same time; 0: one for each core.")
]
Dask = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS", help="Simulate on the Dask cluster of the scheduler at this address."
    ),
]
Output = Annotated[Format, typer.Option("--format", help="Text to read, or JSON to process.")]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="Only errors and warnings.")]


class _Debug:
    """Whether tracebacks are wanted; set by ``--debug``."""

    wanted = False


def set_debug(wanted: bool) -> None:
    """Show tracebacks of internal errors from now on, or not."""
    _Debug.wanted = wanted


def debugging() -> bool:
    """``--debug``, or ``NETSIM_DEBUG`` set to anything but 0 or nothing."""
    return _Debug.wanted or os.environ.get("NETSIM_DEBUG", "0") not in ("", "0")


def say(text: str) -> None:
    """A line to standard error."""
    typer.echo(text, err=True)


def print_scenario_warnings(scenario: Scenario) -> None:
    """Print a line to standard error for each deprecated spelling in a scenario."""
    from netsim.report.messages import render

    for warning in scenario.warnings:
        say(f"warning: {render(warning)}")


def on_github() -> bool:
    """Whether this runs in GitHub Actions, which shows remarks beside lines of files."""
    return os.environ.get("GITHUB_ACTIONS") == "true"


def parse_overrides(
    changed: Sequence[str] | None, added: Sequence[str] | None = None, load: str | None = None
) -> Asked:
    """What ``--set``, ``--add`` and ``--load`` say. Raises `UsageError`."""
    from netsim.scenario.overrides import Overrides as Asked

    return Asked(_values("--set", changed), _values("--add", added), _factor(load))


def _values(option: str, items: Sequence[str] | None) -> dict[str, str]:
    values: dict[str, str] = {}
    for item in items or ():
        path, equals, value = item.partition("=")
        if not equals or not path.strip():
            raise UsageError(
                f"expected {option} PATH=VALUE, like services.web.replicas=20, got {option} {item}"
            )
        values[path.strip()] = value
    return values


def _factor(text: str | None) -> float:
    match = _FACTOR.fullmatch("1x" if text is None else text.strip())
    if match is None or float(match[1]) == 0:
        rate = (
            ""
            if "/" not in str(text)
            else " (a rate stands in the scenario, and netsim import --load takes one)"
        )
        raise UsageError(f"expected a factor above zero, like --load 3x, got --load {text}{rate}")
    return float(match[1])


def prepare_folder(out: Path) -> None:
    """Make the folder now, so that a wrong one is known before the work. Raises `UsageError`."""
    with writing(out):
        out.mkdir(parents=True, exist_ok=True)
        if not os.access(out, os.W_OK | os.X_OK):
            raise PermissionError(errno.EACCES, "permission denied")


@contextmanager
def writing(out: Path | None) -> Iterator[None]:
    """Turns what the system says of a folder into `UsageError`."""
    try:
        yield
    except OSError as error:
        raise UsageError(
            f"cannot write to {out}: {(error.strerror or 'an error').lower()}"
        ) from None


def guarded(command: Callable[P, R]) -> Callable[P, R]:
    """Turns every exception of a command into a message and its exit code."""

    @functools.wraps(command)
    def inside(*args: P.args, **kwargs: P.kwargs) -> R:
        try:
            return command(*args, **kwargs)
        except (typer.Exit, typer.Abort, typer.BadParameter):
            raise
        except BrokenPipeError:
            raise
        except (Exception, KeyboardInterrupt) as error:
            raise typer.Exit(explain(error)) from None

    return inside


def explain(error: BaseException) -> Code:
    """Tell an error on standard error; returns the exit code that stands for it."""
    from netsim.core.errors import EngineError, Interrupted, ResultError
    from netsim.importers.live.errors import LiveError
    from netsim.importers.logs.formats import LogError
    from netsim.scenario.problems import ScenarioError

    if isinstance(error, ScenarioError):
        say(str(error))
        count = len(error.problems)
        say(f"{count} problem{'' if count == 1 else 's'}: the scenario cannot run")
        if on_github():
            from netsim.results.source_locations import github_command

            for problem in error.problems:
                text = problem.summary
                say(
                    github_command(
                        "error", text, problem.code, problem.file, problem.line, problem.col
                    )
                )
        return Code.INVALID
    if isinstance(error, (UsageError, EngineError, ResultError, LiveError, LogError)):
        say(f"netsim: {error}")
        return Code.USAGE
    if isinstance(error, Interrupted):
        say("netsim: interrupted before the first replication was complete: nothing to report")
        return Code.INTERRUPTED
    if isinstance(error, KeyboardInterrupt):
        say("netsim: interrupted")
        return Code.INTERRUPTED
    if isinstance(error, OSError) and error.errno in _OF_THE_SYSTEM:
        say(
            f"netsim: cannot write to {error.filename or 'standard output'}: {str(error.strerror).lower()}"
        )
        return Code.USAGE
    return internal(error)


def internal(error: BaseException) -> Code:
    """An error of netsim itself: one line and how to report it; the traceback only when asked for."""
    if debugging():
        import traceback

        say("".join(traceback.format_exception(error)).rstrip())
    text = str(error).strip().splitlines()
    what = f"{type(error).__name__}: {text[0][:200]}" if text else type(error).__name__
    say(f"netsim: internal error: {what}")
    if not debugging():
        say(
            f"This is a bug. Run it again with NETSIM_DEBUG=1 and send what it prints to {HELP_URL}."
        )
    return Code.INTERNAL


def terminal(stream: object = None) -> bool:
    """Whether standard error (or ``stream``) is a terminal that can redraw lines."""
    out = sys.stderr if stream is None else stream
    isatty = getattr(out, "isatty", None)
    return bool(isatty and isatty()) and os.environ.get("TERM") != "dumb"
