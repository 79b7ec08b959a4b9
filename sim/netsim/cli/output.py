"""Writing of results to standard output and to files."""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

import typer

from netsim.cli.errors import UsageError, describe_write_error, print_warning
from netsim.cli.options import OutputFormat
from netsim.core.output_files import create_directory, write_files
from netsim.core.portability import IS_WINDOWS

if TYPE_CHECKING:
    from netsim.core.messages import Message


class SavableResult(Protocol):
    """A result of the public API, which can be converted to JSON and saved with a report."""

    def to_json(self) -> str:
        """Return the JSON document, with a final newline."""

    def save(self, directory: Path) -> list[str]:
        """Write all files and return their paths, with the HTML report last."""


@contextmanager
def convert_write_errors_to_usage_errors(path: Path) -> Iterator[None]:
    """Convert an `OSError` while writing to `path` into a `UsageError`."""
    try:
        yield
    except OSError as error:
        raise UsageError(describe_write_error(path, error)) from None


def create_output_directory(directory: Path | None) -> None:
    """Create the output directory, if any, so that a wrong path fails before a long simulation."""
    if directory is not None:
        with convert_write_errors_to_usage_errors(directory):
            create_directory(directory)


def write_output(text: str, file: Path | None, *, is_edit: bool = False) -> None:
    """Write text with one final newline to a file, or to standard output if `file` is None."""
    text = text.removesuffix("\n") + "\n"
    if file is None:
        try:
            typer.echo(text, nl=False)
        except OSError as error:
            if IS_WINDOWS and error.errno == errno.EINVAL:  # The reader has closed the pipe.
                raise BrokenPipeError(errno.EPIPE, error.strerror) from None
            raise
        return
    with convert_write_errors_to_usage_errors(file):
        write_files({os.fspath(file): text.encode()}, is_edit=is_edit)


def print_warnings(warnings: Iterable[Message]) -> None:
    """Print messages as warnings on standard error."""
    from netsim.report.messages import render

    for warning in warnings:
        print_warning(render(warning))


@contextmanager
def prepare_report_in_background(
    directory: Path | None, template: str
) -> Iterator[Callable[[], object]]:
    """Yield a function that starts to load Plotly and a page `template`, if a report is wanted.

    Loading takes long, but can overlap with the event loop, which releases the GIL. Further
    calls do nothing.
    """

    def load() -> None:
        from netsim.report.html.page import preload_page

        preload_page(template)

    with ThreadPoolExecutor(1) as loader:
        yield cache(lambda: directory and loader.submit(load))


def save_report(result: SavableResult, directory: Path | None) -> str | None:
    """Save a result if a directory is given, and return the path of its HTML report."""
    from netsim.results.io import RESULT_FILE

    if directory is None:
        return None
    with convert_write_errors_to_usage_errors(directory):
        paths = result.save(directory)
    older = directory / RESULT_FILE
    if older.exists() and str(older) not in paths:
        # It may be a baseline, so it stays.
        print_warning(f"{older} is from an earlier run, and does not belong to the new report")
    return paths[-1]


def print_result(
    to_json: Callable[[], str],
    to_text: Callable[[], str],
    output_format: OutputFormat,
    *,
    quiet: bool,
    file: Path | None = None,
) -> None:
    """Print a result as text or JSON, to standard output or to `file`.

    `quiet` suppresses text on standard output, but not JSON or output to a file.
    """
    if output_format is OutputFormat.JSON:
        write_output(to_json(), file)
    elif file is not None or not quiet:
        write_output(to_text(), file)
