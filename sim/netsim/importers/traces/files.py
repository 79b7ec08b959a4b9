"""Reads trace files record by record, and counts what is damaged."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from netsim.importers.compressed import (
    HEAD_BYTES,
    ZSTD_MAGIC,
    decompress_zstd,
    open_decompressed,
    read_head,
)
from netsim.importers.traces.spans import Span
from netsim.scenario.text_files import raise_scenario_error

#: A longer first line is parsed incrementally instead of being loaded as a whole.
_MAX_LINE_BYTES = 1 << 23
#: A larger length before a batch is damage. The Collector accepts 4 MiB by default.
_MAX_BATCH_BYTES = 1 << 27
_JSON_START_PATTERN = re.compile(rb'\s*(?:\{\s*["}]|\[\s*[\[{\]])')
_NEXT_OTLP_LINE_PATTERN = re.compile(rb'\n\{"resourceSpans"')
_TRACE_KEY_PATTERN = re.compile(rb'"(?:resourceSpans|scopeSpans|traceI[dD])"\s*:|service\.name\x12')
#: How many JSON objects enclose the records of a document, by a pattern that matches its start.
_RECORD_DEPTH_BY_PATTERN = {
    rb'\s*\{\s*"result"': 2,
    rb'\s*\{(?:\s*"resourceSpans"|[^\[{]*"data"\s*:\s*\[)': 1,
    rb"": 0,
}
#: A JSON document is searched for records in pieces of this size.
_DOCUMENT_CHUNK_BYTES = 1 << 18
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
        """
        from netsim.importers.traces.formats import iter_json_spans, iter_protobuf_spans

        for record in self._iter_records():
            try:
                is_protobuf = record.startswith(b"\n") and not _JSON_START_PATTERN.match(record)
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

    def _iter_records(self) -> Iterator[bytes]:
        """Yield the file's records: lines, batches or list items in JSON or protobuf."""
        try:
            with open_decompressed(self.path) as stream:
                head = stream.peek(HEAD_BYTES)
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
            raise_scenario_error(str(self.path), "UNREADABLE", text)


def is_trace_file(path: Path) -> bool:
    """Return whether a file starts like a trace file in a supported format."""
    head = read_head(path)
    is_data = head[:1] < b"\t" or b"\x12" in head or _JSON_START_PATTERN.match(head)
    return bool(is_data and (_TRACE_KEY_PATTERN.search(head) or head[4:8] == ZSTD_MAGIC))


def _has_json_lines(path: Path, head: bytes) -> bool:
    """Return whether a trace file should be read as JSON Lines instead of one JSON document.

    `head` holds the first bytes of the file. A file with a damaged start counts as JSON Lines.
    """
    if not _JSON_START_PATTERN.match(head) or _NEXT_OTLP_LINE_PATTERN.search(head):
        return True
    if b"Spans" not in head and _TRACE_KEY_PATTERN.search(head):  # Jaeger or Zipkin.
        return False
    with open_decompressed(path) as stream:
        first = stream.readline(_MAX_LINE_BYTES)
        is_complete = len(first) < _MAX_LINE_BYTES and first.rstrip().endswith(b"}")
        return is_complete or bool(_NEXT_OTLP_LINE_PATTERN.match(first[-1:] + stream.read(20)))


def _read_batch(stream: Any, size_bytes: int) -> bytes:
    batch: bytes = stream.read(size_bytes) if size_bytes <= _MAX_BATCH_BYTES else b""
    if len(batch) < size_bytes:
        raise EOFError
    return batch


def _iter_length_prefixed_batches(stream: Any) -> Iterator[bytes]:
    """Yield the protobuf messages in a file from the OpenTelemetry Collector's file exporter.

    Each message follows a 4-byte length, and is decompressed if it is in zstd format.
    """
    while prefix := stream.read(4):
        batch = _read_batch(stream, int.from_bytes(prefix.ljust(4, b"\xff")))
        if batch.startswith(ZSTD_MAGIC):
            with decompress_zstd(io.BytesIO(batch)) as inner:
                batch = inner.read(_MAX_BATCH_BYTES)
        yield batch


def _iter_protobuf_resources(stream: Any) -> Iterator[bytes]:
    """Split a large OTLP protobuf message into one serialized message per `ResourceSpans` item."""
    while header := stream.read(1):
        while len(header) == 1 or header[-1] & 0x80:  # A tag, then a length as a varint.
            header += _read_batch(stream, 1)
        size_bytes = sum((byte & 0x7F) << 7 * place for place, byte in enumerate(header[1:]))
        yield header + _read_batch(stream, size_bytes)


def _iter_document_records(stream: Any, head: bytes) -> Iterator[bytes]:
    """Yield the traces, spans or resources of JSON documents without loading a whole document.

    Raises:
        EOFError: The document is cut off, or its quotes or braces do not match.
    """
    depth = next(n for start, n in _RECORD_DEPTH_BY_PATTERN.items() if re.match(start, head))
    rest = b""
    while len(rest) < _MAX_BATCH_BYTES:
        # Reading as much as is pending keeps the time linear for a record of any size.
        chunk = stream.read(max(_DOCUMENT_CHUNK_BYTES, len(rest)))
        if not chunk:
            break
        text = rest + chunk
        end = 0
        for start, end in _find_json_objects(text, depth):
            yield text[start:end]
        rest = b"{" * depth + text[end:] if end else text
    is_list_open = head.lstrip().startswith(b"[") and not rest.rstrip().endswith(b"]")
    if is_list_open or rest.count(b"{") != rest.count(b"}"):
        raise EOFError


def _find_json_objects(text: bytes, depth: int) -> Iterator[tuple[int, int]]:
    """Return the start and end offsets of the complete JSON objects inside `depth` other objects.

    This only matches braces outside of strings, which is ten times faster than a streaming parser.
    """
    unescaped = re.sub(rb"\\.", b"  ", text) if b"\\" in text else text
    data = np.frombuffer(unescaped, np.uint8)
    braces = np.flatnonzero((data == ord("{")) | (data == ord("}")))
    braces = braces[np.searchsorted(np.flatnonzero(data == ord('"')), braces) % 2 == 0]
    is_opening = data[braces] == ord("{")
    is_record = np.cumsum(np.where(is_opening, 1, -1)) - is_opening == depth
    starts = braces[is_record & is_opening]
    ends = braces[is_record & ~is_opening] + 1
    return zip(starts.tolist(), ends.tolist(), strict=False)
