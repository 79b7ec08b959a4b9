"""Reads trace files record by record, and counts what is damaged."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from pydantic_core import from_json

from netsim.core.extras import require_extra
from netsim.importers.traces.formats import iter_json_spans, iter_protobuf_spans
from netsim.importers.traces.spans import Span
from netsim.scenario.problems import Problem, ScenarioError

_GZIP_MAGIC, _ZSTD_MAGIC = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"
_UTF8_BOM = b"\xef\xbb\xbf"
#: The format is detected from this many bytes at the start of a file.
_FORMAT_DETECTION_BYTES = 1 << 16
#: A longer first line is parsed incrementally instead of being loaded as a whole.
_MAX_LINE_BYTES = 1 << 23
#: A larger length before a batch is damage. The Collector accepts 4 MiB by default.
_MAX_BATCH_BYTES = 1 << 27
_JSON_START_PATTERN = re.compile(rb'\s*(?:\{\s*["}]|\[\s*[\[{\]])')
_NEXT_OTLP_LINE_PATTERN = re.compile(rb'\n\{"resourceSpans"')
_TRACE_KEY_PATTERN = re.compile(rb'"(?:resourceSpans|scopeSpans|traceI[dD])"\s*:|service\.name\x12')
#: The path to the records of a JSON document, by a pattern that matches the document's start.
_RECORD_PATH_BY_PATTERN = {
    rb"\s*\[": "item",
    rb'\s*\{\s*"result"': "result.resourceSpans.item",
    rb'\s*\{\s*"resourceSpans"': "resourceSpans.item",
    rb'\s*\{[^\[{]*"data"\s*:\s*\[': "data.item",
    rb"": "",
}
_MALFORMED_RECORD_ERRORS = (
    ValueError,
    LookupError,
    TypeError,
    AttributeError,
    OverflowError,
    RecursionError,
)


@dataclass(slots=True)
class TraceFile:
    """A file with traces, and what has been read from it so far.

    Attributes:
        path: The file, which may be compressed with gzip or zstd.
        span_count: The spans that were read.
        skipped_count: The lines, batches and spans that were malformed.
        is_truncated: Whether damage made the rest of the file unreadable.
    """

    path: Path
    span_count: int = 0
    skipped_count: int = 0
    is_truncated: bool = False

    def iter_spans(self) -> Iterator[Span]:
        """Yield the spans in file order.

        Raises:
            ScenarioError: The file cannot be opened.
            MissingExtraError: The format needs the `traces` extra.
        """
        for record in self._iter_records():
            try:
                if isinstance(record, bytes) and _JSON_START_PATTERN.match(record):
                    record = from_json(record)
                is_protobuf = isinstance(record, bytes) and record.startswith(b"\n")
                for decode in (iter_protobuf_spans if is_protobuf else iter_json_spans)(record):
                    try:
                        span = decode()
                    except _MALFORMED_RECORD_ERRORS:
                        self.skipped_count += 1
                    else:
                        self.span_count += 1
                        yield span
            except _MALFORMED_RECORD_ERRORS:
                self.skipped_count += 1

    def _iter_records(self) -> Iterator[Any]:
        """Yield the file's records: lines, batches or list items that each contain spans.

        A record is either a parsed JSON value or the unparsed bytes of JSON or protobuf.
        """
        try:
            with _open_decompressed(self.path) as stream:
                head = stream.peek(_FORMAT_DETECTION_BYTES)
                if head[:1] < b"\t":
                    yield from _iter_length_prefixed_batches(stream)
                elif head.startswith(b"\n") and not _JSON_START_PATTERN.match(head):
                    yield from _iter_protobuf_resources(stream)
                elif _has_json_lines(self.path, head):
                    yield from (line for line in stream if not line.isspace())
                else:
                    yield from _iter_document_records(stream, head)
        except (EOFError, zlib.error, gzip.BadGzipFile):
            self.is_truncated = True
        except OSError as error:
            text = f"cannot read the file: {(error.strerror or str(error)).lower()}"
            raise ScenarioError([Problem(str(self.path), 0, 0, "UNREADABLE", "", text)]) from None


def is_trace_file(path: Path) -> bool:
    """Return whether a file starts like a trace file in a supported format."""
    try:
        if not path.is_file():
            return False
        with _open_decompressed(path) as stream:
            head = stream.read(_FORMAT_DETECTION_BYTES)
    except (OSError, EOFError, zlib.error):
        return False
    is_data = head[:1] < b"\t" or b"\x12" in head or _JSON_START_PATTERN.match(head)
    return bool(is_data and (_TRACE_KEY_PATTERN.search(head) or head[4:8] == _ZSTD_MAGIC))


def _has_json_lines(path: Path, head: bytes) -> bool:
    """Return whether a trace file should be read as JSON Lines instead of one JSON document.

    `head` holds the first bytes of the file. A file with a damaged start counts as JSON Lines.
    """
    if not _JSON_START_PATTERN.match(head) or _NEXT_OTLP_LINE_PATTERN.search(head):
        return True
    if b"Spans" not in head and _TRACE_KEY_PATTERN.search(head):  # Jaeger or Zipkin.
        return False
    with _open_decompressed(path) as stream:
        first = stream.readline(_MAX_LINE_BYTES)
        is_complete = len(first) < _MAX_LINE_BYTES and first.rstrip().endswith(b"}")
        return is_complete or bool(_NEXT_OTLP_LINE_PATTERN.match(first[-1:] + stream.read(20)))


@contextmanager
def _open_decompressed(path: Path) -> Iterator[Any]:
    """Open a file for reading bytes. Damaged zstd data raises `EOFError`."""
    with ExitStack() as stack:
        stream: Any = stack.enter_context(path.open("rb"))
        magic = stream.peek(8)
        if magic.startswith(_GZIP_MAGIC):
            stream = stack.enter_context(gzip.GzipFile(fileobj=stream))
        elif magic.startswith(_ZSTD_MAGIC):
            stream = stack.enter_context(_decompress_zstd(stream))
        if stream.peek(3).startswith(_UTF8_BOM):
            stream.read(len(_UTF8_BOM))
        yield stream


@contextmanager
def _decompress_zstd(stream: Any) -> Iterator[Any]:
    require_extra("traces", "reading zstd files")
    from zstandard import ZstdDecompressor, ZstdError

    try:
        reader: Any = ZstdDecompressor().stream_reader(stream, read_across_frames=True)
        yield io.BufferedReader(reader)
    except ZstdError:
        raise EOFError from None


def _read_batch(stream: Any, size_bytes: int) -> bytes:
    batch: bytes = stream.read(size_bytes) if size_bytes <= _MAX_BATCH_BYTES else b""
    if len(batch) < size_bytes:
        raise EOFError
    return batch


def _iter_length_prefixed_batches(stream: Any) -> Iterator[bytes]:
    """Yield the protobuf messages in a file from the OpenTelemetry Collector's file exporter.

    Each message follows a 4-byte length, and is decompressed if it is in zstd format.
    """
    require_extra("traces", "reading OTLP protobuf")
    while prefix := stream.read(4):
        batch = _read_batch(stream, int.from_bytes(prefix.ljust(4, b"\xff")))
        if batch.startswith(_ZSTD_MAGIC):
            with _decompress_zstd(io.BytesIO(batch)) as inner:
                batch = inner.read(_MAX_BATCH_BYTES)
        yield batch


def _iter_protobuf_resources(stream: Any) -> Iterator[bytes]:
    """Split a large OTLP protobuf message into one serialized message per `ResourceSpans` item."""
    require_extra("traces", "reading OTLP protobuf")
    while header := stream.read(1):
        while len(header) == 1 or header[-1] & 0x80:  # A tag, then a length as a varint.
            header += _read_batch(stream, 1)
        size_bytes = sum((byte & 0x7F) << 7 * place for place, byte in enumerate(header[1:]))
        yield header + _read_batch(stream, size_bytes)


def _iter_document_records(stream: Any, head: bytes) -> Iterator[Any]:
    """Yield the traces, spans or resources of JSON documents without loading a whole document."""
    require_extra("traces", "reading a JSON document with traces")
    import ijson

    path = next(path for start, path in _RECORD_PATH_BY_PATTERN.items() if re.match(start, head))
    try:
        yield from ijson.items(stream, path, multiple_values=True)
    except (ijson.JSONError, UnicodeError):
        raise EOFError from None
