"""Files of access logs, in large blocks, which all cores share where a log is large."""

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

#: What is read at once (bytes), and what a format is recognised by.
BLOCK, FIRST = 16 << 20, 256 << 10
#: Logs above this are read by several processes (bytes).
LARGE = 200 << 20
_COLOURS = re.compile(rb"\x1b\[[\d;]*m")
#: What `docker service logs` writes before each line.
_TASK = re.compile(rb"^[\w.-]+@[\w.-]+ +\| ", re.MULTILINE)


@dataclass(slots=True)
class Log:
    """A log that was read. ``broken``: lines that do not fit the format; ``routes``: by the numbers in the columns."""

    form: Format
    columns: Columns
    routes: list[str]
    lines: int
    broken: int


@dataclass(slots=True)
class _Part:
    """What one block holds; ``columns``: None where no line fits."""

    columns: Columns | None
    routes: list[str]
    lines: int
    matched: int


def read_log(path: str | os.PathLike[str], form: str | None = None) -> Log:
    """Read a log, also a compressed one. ``form``: ``PROGRAM`` or ``PROGRAM=FORMAT`` as in the program's settings; without it, one of
    the formats that programs write by themselves. Large logs are read by all cores. Raises `LogError`."""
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
        raise LogError(f"{path}: none of {lines} lines is one of {forms.program}: {forms.name}")
    joined = Columns(
        *(np.concatenate([getattr(one, name) for one in parts]) for name in Columns.__slots__)
    )
    return Log(forms, joined, sanitize_strings(list(names)), lines, lines - matched)


def _parts(blocks: Iterable[bytes], form: Format, cores: int) -> Iterator[_Part]:
    """All blocks in their order, a few ahead in other processes if there are several cores."""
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
    """The usual format that fits most of these lines, of equal ones that with most fields. Raises `LogError`."""
    text = _COLOURS.sub(b"", text[:FIRST].rpartition(b"\n")[0] or text[:FIRST])
    best, most = None, 0
    for form in usual_formats():
        count = len(next(iter(_fields(text, form)[0].values()), ()))
        if count > most * 1.1:
            best, most = form, count
    if best is None:
        raise LogError(
            f"{name} is in none of the formats that programs write by themselves; tell its own one, like --log-format 'nginx=$msec $request_time \"$request\" $status'"
        )
    return best


def _asked(form: str, first: bytes) -> Format:
    """A format that somebody names."""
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
    """Whole lines, many at once."""
    rest = b""
    while block := file.read(BLOCK):
        whole, newline, tail = (rest + block).rpartition(b"\n")
        rest = tail if newline else rest + block
        if newline:
            yield whole + b"\n"
        elif len(rest) > 4 * BLOCK:
            raise LogError("this is no log: there are no lines in it")
    if rest:
        yield rest


def _fields(
    block: bytes, form: Format, quick: bool = False
) -> tuple[dict[str, Sequence[bytes]], int]:
    """The fields of all lines that fit, one sequence for each; and how many lines there are. ``quick``: by columns, where all lines are as usual."""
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
    """What stands in the lines that are JSON."""
    for line in block.splitlines():
        start = line.find(b"{")
        if start >= 0:
            with suppress(ValueError):
                yield json.loads(line[start:])
