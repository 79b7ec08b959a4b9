"""Reads access log files in large blocks, using all CPUs for large files."""

from __future__ import annotations

import gc
import json
import os
import re
import zlib
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from dataclasses import replace
from itertools import chain
from typing import Any

from netsim.core.output_files import note_input
from netsim.core.portability import normalize_newlines
from netsim.core.process_pool import ProcessPool, count_usable_cores
from netsim.importers.compressed import open_decompressed
from netsim.importers.logs.columns import LogFieldParser
from netsim.importers.logs.formats import (
    LogFormat,
    LogFormatError,
    LogReadError,
    build_json_format,
    compile_log_format,
    list_default_formats,
    load_log_format_catalog,
)
from netsim.importers.logs.json_logs import detect_units, extract_json_fields
from netsim.importers.logs.table import AccessLog, concatenate_logs
from netsim.importers.logs.unlogged import find_gaps
from netsim.scenario.sanitize import sanitize_strings

#: The size of a block, and of the sample from which the format is detected.
READ_BLOCK_BYTES = 16 << 20
FORMAT_DETECTION_SAMPLE_BYTES = 256 << 10
#: Larger files are read by several processes.
PARALLEL_READ_THRESHOLD_BYTES = 200 << 20
#: A server's own messages, which a container's log mixes with the requests.
_MESSAGE_LINE_PATTERN = re.compile(
    rb"(?mi)^[^\"\n]{0,60}(?:\[(?:\w+:)?(?:emerg|alert|crit|error|warn|warning|notice)\]|\.sh: )"
)
_BLANK_LINE_PATTERN = re.compile(rb"\n[ \t]*+(?=\n|\Z)")
_ANSI_COLOR_PATTERN = re.compile(rb"\x1b\[[\d;]*m")
#: What `docker service logs` and `docker compose logs` add to each line, also with `--timestamps`.
_DOCKER_TIME_PATTERN = rb"\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}Z "
_DOCKER_PREFIX_PATTERN = re.compile(
    rb"^(?:(?:%b)?[\w.@-]+ +\| (?:%b)?|%b)" % ((_DOCKER_TIME_PATTERN,) * 3), re.MULTILINE
)
#: The start of a line in the files of Docker's `json-file` logging driver.
_JSON_FILE_PREFIX = b'{"log":"'
#: Caddy's `console` format has the time in front of the JSON object.
_CONSOLE_LINE_PATTERN = re.compile(rb"^(\d[^\t\n]*)\t[A-Za-z]+\t[^{\n]*\t\{", re.MULTILINE)


def read_log(path: str | os.PathLike[str], log_format: str | None = None) -> AccessLog:
    """Read an access log, which can be gzip-compressed.

    Args:
        path: The log file.
        log_format: `PROGRAM` or `PROGRAM=FORMAT`. By default, the format is detected.

    Raises:
        LogReadError: The file cannot be read, or no line matches the format.
    """
    with open_log(path) as file:
        blocks = _iter_blocks(file)
        first = next(blocks, b"")
        forms = _choose_log_format(log_format, first, os.fspath(path))
        cores = count_usable_cores() if os.path.getsize(path) > PARALLEL_READ_THRESHOLD_BYTES else 1
        log = concatenate_logs(list(_parse_blocks(chain([first], blocks), forms, cores)))
    if not len(log.columns.status):
        raise LogReadError(
            f"none of the {log.line_count} lines in {path} is a request in the {forms.program} "
            f"format {forms.name}: check --log-format"
        )
    gaps = find_gaps(log.columns)
    return replace(
        log,
        gaps=[gaps] if gaps else [],
        routes=sanitize_strings(log.routes),
        backends=sanitize_strings(log.backends),
    )


def _choose_log_format(option: str | None, first: bytes, name: str) -> LogFormat:
    """Return the format of the log `name`, from `--log-format` and the log's first block."""
    program, _, unit = (option or "").partition("=")
    if units := load_log_format_catalog().get(program, {}).get("duration_units"):
        if unit not in ("", *units):
            raise LogFormatError(f"--log-format {program} takes a unit: use {', '.join(units)}")
        log_format = build_json_format(program)
    else:
        unit = ""
        log_format = (
            _resolve_log_format(option, first) if option else detect_log_format(first, name)
        )
    fields, _ = _extract_fields(first[:FORMAT_DETECTION_SAMPLE_BYTES], log_format)
    return detect_units(log_format, fields, name, unit)


def _parse_blocks(
    blocks: Iterable[bytes], log_format: LogFormat, cores: int
) -> Iterator[AccessLog]:
    """Parse blocks of access log lines, and yield the results in their original order.

    With several CPUs, worker processes parse the next few blocks in parallel.
    """
    if cores == 1:
        for block in blocks:
            yield _parse_block(block, log_format)
        return
    waiting: deque[Future[AccessLog]] = deque()
    with ProcessPool(cores, gc.disable) as pool:
        for block in blocks:
            waiting.append(pool.submit(_parse_block, block, log_format))
            if len(waiting) > 2 * cores:
                yield waiting.popleft().result()
        while waiting:
            yield waiting.popleft().result()


def _parse_block(block: bytes, log_format: LogFormat) -> AccessLog:
    return tabulate_fields(*_extract_fields(block, log_format), log_format)


def tabulate_fields(
    fields: dict[str, Sequence[bytes]], line_count: int, log_format: LogFormat
) -> AccessLog:
    """Convert the fields of the lines that match a format, of `line_count` lines in all."""
    parser = LogFieldParser(log_format)
    columns = parser.read(fields or {"path": ()})
    names = list(parser.routes.names), list(parser.backends)
    return AccessLog(log_format, columns, *names, line_count, line_count - _count_rows(fields))


def _count_rows(fields: dict[str, Sequence[bytes]]) -> int:
    return len(next(iter(fields.values()), ()))


def detect_log_format(text: bytes, name: str = "the log") -> LogFormat:
    """Detect which built-in access log format matches the most lines at the start of `text`.

    In a near tie, the format with more fields wins. `name` identifies the log in the error message.

    Raises:
        LogReadError: No built-in format matches.
    """
    text = text[:FORMAT_DETECTION_SAMPLE_BYTES]
    text = _ANSI_COLOR_PATTERN.sub(b"", text.rpartition(b"\n")[0] or text)
    best, most = None, 0
    short = re.sub(rb"(?m)^([^\n]{2000})[^\n]+", rb"\1", text)  # Some patterns are quadratic.
    for log_format in list_default_formats():
        sample = short if log_format.pattern else text
        count = _count_rows(_extract_fields(sample, log_format)[0])
        if count > most * 1.1:
            best, most = log_format, count
    if best is None:
        raise LogReadError(
            f"cannot detect the format of {name}: specify it, for example with "
            "--log-format 'nginx=$msec $request_time \"$request\" $status'"
        )
    return best


def _resolve_log_format(log_format: str, first: bytes) -> LogFormat:
    """Compile the value of the `--log-format` option.

    If the value is only a program name, such as `nginx`, use the default format of that program
    that best matches the start of the log.
    """
    program, _, text = log_format.partition("=")
    program_info = load_log_format_catalog().get(program) or {}
    if text or not program_info.get("formats"):
        return compile_log_format(program, text)
    formats = [compile_log_format(program, name) for name in program_info["formats"]]
    sample = first[:FORMAT_DETECTION_SAMPLE_BYTES]
    return max(formats, key=lambda each: _count_rows(_extract_fields(sample, each)[0]))


@contextmanager
def open_log(path: str | os.PathLike[str]) -> Iterator[Any]:
    """Open a file as `open_decompressed` does. Any failure to read it is a `LogReadError`."""
    note_input(os.fspath(path))
    try:
        with open_decompressed(path) as file:
            yield file
    except (OSError, EOFError, zlib.error) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise LogReadError(f"cannot read {path}: {reason.lower()}") from None


def read_json(path: str | os.PathLike[str]) -> Any:
    """Read a JSON file, which can be compressed. NaN raises `ValueError`, as other damage does."""
    with open_log(path) as file:
        return json.loads(file.read(), parse_constant=int)


def _iter_blocks(file: Any) -> Iterator[bytes]:
    """Read a file in large chunks, and yield chunks that contain only whole lines."""
    rest = b""
    while block := file.read(READ_BLOCK_BYTES):
        if b"\n" not in block:  # Old Macs and some exports end a line with CR alone.
            block = block.replace(b"\r", b"\n")
        total, newline, rest = (rest + block).rpartition(b"\n")
        if newline:
            yield normalize_newlines(total + b"\n")
        elif len(rest) > 4 * READ_BLOCK_BYTES:
            raise LogReadError(
                "the file has no line breaks: pass an access log with one request per line"
            )
    if rest:
        yield rest


def _extract_fields(block: bytes, log_format: LogFormat) -> tuple[dict[str, Sequence[bytes]], int]:
    """Split a block of access log lines into fields such as the status and the path.

    Returns the values of each field by field name, and the number of lines in the block. Lines that
    do not match the log format are counted but contribute no values.
    """
    block = _unwrap_lines(block)
    lines = block.count(b"\n") + 1 - len(_BLANK_LINE_PATTERN.findall(b"\n" + block))
    if log_format.pattern is None:
        if b"\t" in block:
            block = _CONSOLE_LINE_PATTERN.sub(rb'{"ts":"\1",', block)
        fields, others = extract_json_fields(_iter_json_records(block), log_format)
        return fields, lines - others
    rows = log_format.pattern.findall(block)
    names = list(log_format.pattern.groupindex)
    if 0 < len(rows) < lines:
        lines = max(len(rows), lines - len(_MESSAGE_LINE_PATTERN.findall(block)))
    if len(names) == 1:
        rows = [(each,) for each in rows]
    return dict(zip(names, zip(*rows, strict=True), strict=True)) if rows else {}, lines


def _unwrap_lines(block: bytes) -> bytes:
    """Remove colors, and what Docker adds to the lines that a container writes."""
    if block.startswith(_JSON_FILE_PREFIX):
        texts = (str(record.get("log", "")) for record in _iter_json_records(block))
        block = normalize_newlines("".join(texts).encode(errors="replace"))
    if b"\x1b[" in block:
        block = _ANSI_COLOR_PATTERN.sub(b"", block)
    if _DOCKER_PREFIX_PATTERN.match(block):
        block = _DOCKER_PREFIX_PATTERN.sub(b"", block)
    return block


def _iter_json_records(block: bytes) -> Iterator[Any]:
    """Parse and yield the JSON object on each line of a log. Other lines are skipped."""
    for line in block.splitlines():
        start = line.find(b"{")
        if start >= 0:
            with suppress(ValueError, RecursionError):
                yield json.loads(line[start:])
