"""Reads access log files in large blocks, using all CPUs for large files."""

from __future__ import annotations

import gc
import gzip
import json
import os
import re
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain
from typing import Any, BinaryIO

import numpy as np

from netsim.core.process_pool import count_usable_cores, create_process_pool
from netsim.importers.logs.columns import Columns, Reader
from netsim.importers.logs.fast_reader import split
from netsim.importers.logs.formats import Format, LogError, programs, read_format, usual_formats
from netsim.importers.logs.json_logs import fields_of
from netsim.scenario.sanitize import sanitize_strings

#: The size of a block, and of the sample from which the format is detected.
BLOCK, FIRST = 16 << 20, 256 << 10
#: Larger files are read by several processes.
LARGE = 200 << 20
_COLOURS = re.compile(rb"\x1b\[[\d;]*m")
#: The prefix that `docker service logs` adds to each line.
_TASK = re.compile(rb"^[\w.-]+@[\w.-]+ +\| ", re.MULTILINE)


@dataclass(slots=True)
class Log:
    """A parsed access log.

    Attributes:
        log_format: The format of the lines.
        columns: The requests.
        routes: The route names that `columns.route` indexes.
        line_count: The number of lines.
        unparsed_lines: The number of lines that do not match the format.
    """

    form: Format
    columns: Columns
    routes: list[str]
    lines: int
    broken: int


@dataclass(slots=True)
class _Part:
    """The requests in one block of a log. `columns` is None if no line matches."""

    columns: Columns | None
    routes: list[str]
    lines: int
    matched: int


def read_log(path: str | os.PathLike[str], form: str | None = None) -> Log:
    """Read an access log, which can be gzip-compressed.

    Args:
        path: The log file.
        log_format: `PROGRAM` or `PROGRAM=FORMAT`. By default, the format is detected.

    Raises:
        LogError: The file cannot be read, or no line matches the format.
    """
    parts, lines, matched = [], 0, 0
    names: dict[str, int] = {}
    try:
        with _opened(path) as file:
            blocks = _blocks(file)
            first = next(blocks, b"")
            forms = _asked(form, first) if form else recognise(first, os.fspath(path))
            large = os.path.getsize(path) > LARGE
            for part in _parts(chain([first], blocks), forms, count_usable_cores() if large else 1):
                lines, matched = lines + part.lines, matched + part.matched
                if part.columns is not None:
                    own = np.array(
                        [names.setdefault(name, len(names)) for name in part.routes], np.int64
                    )
                    part.columns.route = own[part.columns.route]
                    parts.append(part.columns)
    except (OSError, EOFError) as error:
        raise LogError(
            f"cannot read {path}: {(getattr(error, 'strerror', None) or str(error)).lower()}"
        ) from None
    if not parts:
        raise LogError(
            f"none of the {lines} lines in {path} matches the {forms.program} format {forms.name}: "
            "check --log-format"
        )
    joined = Columns(
        *(np.concatenate([getattr(one, name) for one in parts]) for name in Columns.__slots__)
    )
    return Log(forms, joined, sanitize_strings(list(names)), lines, lines - matched)


def _parts(blocks: Iterable[bytes], form: Format, cores: int) -> Iterator[_Part]:
    """Parse the blocks in order, a few ahead in worker processes if there are several CPUs."""
    if cores == 1:
        for block in blocks:
            yield _part(block, form)
        return
    waiting: deque[Future[_Part]] = deque()
    with create_process_pool(cores, gc.disable) as pool:
        for block in blocks:
            waiting.append(pool.submit(_part, block, form))
            if len(waiting) > 2 * cores:
                yield waiting.popleft().result()
        while waiting:
            yield waiting.popleft().result()


def _part(block: bytes, form: Format) -> _Part:
    fields, lines = _fields(block, form, quick=True)
    matched = len(next(iter(fields.values()), ()))
    reader = Reader(form)
    columns = reader.read(fields) if matched else None
    return _Part(columns, list(reader.routes.names), lines, matched)


def recognise(text: bytes, name: str = "the log") -> Format:
    """Return the default format that matches the most lines, preferring more fields.

    Raises:
        LogError: No default format matches.
    """
    text = _COLOURS.sub(b"", text[:FIRST].rpartition(b"\n")[0] or text[:FIRST])
    best, most = None, 0
    for form in usual_formats():
        count = len(next(iter(_fields(text, form)[0].values()), ()))
        if count > most * 1.1:
            best, most = form, count
    if best is None:
        raise LogError(
            f"cannot detect the format of {name}: specify it, for example with "
            "--log-format 'nginx=$msec $request_time \"$request\" $status'"
        )
    return best


def _asked(form: str, first: bytes) -> Format:
    """Compile a `--log-format`. For a bare program name, pick its best matching format."""
    program, _, text = form.partition("=")
    facts = programs().get(program) or {}
    if text or not facts.get("formats"):
        return read_format(program, text)
    formats = [read_format(program, name) for name in facts["formats"]]
    return max(
        formats, key=lambda one: len(next(iter(_fields(first[:FIRST], one)[0].values()), ()))
    )


def _opened(path: str | os.PathLike[str]) -> BinaryIO | gzip.GzipFile:
    with open(path, "rb") as file:
        packed = file.read(2) == b"\x1f\x8b"
    return gzip.open(path, "rb") if packed else open(path, "rb")


def _blocks(file: Any) -> Iterator[bytes]:
    """Yield large blocks that end at line boundaries."""
    rest = b""
    while block := file.read(BLOCK):
        whole, newline, tail = (rest + block).rpartition(b"\n")
        rest = tail if newline else rest + block
        if newline:
            yield whole + b"\n"
        elif len(rest) > 4 * BLOCK:
            raise LogError(
                "the file has no line breaks: pass an access log with one request per line"
            )
    if rest:
        yield rest


def _fields(
    block: bytes, form: Format, *, quick: bool = False
) -> tuple[dict[str, Sequence[bytes]], int]:
    """Return one sequence per field for the matching lines, and the total number of lines."""
    if b"\x1b[" in block:
        block = _COLOURS.sub(b"", block)
    if _TASK.match(block):
        block = _TASK.sub(b"", block)
    lines = block.count(b"\n") - block.count(b"\n\n") + (not block.endswith(b"\n"))
    if form.pattern is None:
        fields, others = fields_of(_objects(block), form)
        return fields, lines - others
    columns = split(block, form) if quick else None
    if columns is not None:
        return columns, lines
    rows = form.pattern.findall(block)
    names = list(form.pattern.groupindex)
    return dict(zip(names, zip(*rows, strict=True), strict=True)) if rows else {}, lines


def _objects(block: bytes) -> Iterator[Any]:
    """Yield the JSON value in each line that has one."""
    for line in block.splitlines():
        start = line.find(b"{")
        if start >= 0:
            with suppress(ValueError):
                yield json.loads(line[start:])
