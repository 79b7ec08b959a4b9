"""Opens logs, traces and other data files, which can be compressed with gzip or zstd."""

from __future__ import annotations

import gzip
import io
import os
import zlib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from netsim.core.extras import require_extra
from netsim.core.text import recode_to_utf8

_GZIP_MAGIC, ZSTD_MAGIC = b"\x1f\x8b", b"\x28\xb5\x2f\xfd"
#: The format is detected from this many bytes at the start of a file.
HEAD_BYTES = 1 << 16


@contextmanager
def open_decompressed(path: str | os.PathLike[str]) -> Iterator[Any]:
    """Open a file for reading bytes, in UTF-8 if it is text."""
    with ExitStack() as stack:
        stream: Any = stack.enter_context(open(path, "rb", HEAD_BYTES))
        magic = stream.peek(8)
        if magic.startswith(_GZIP_MAGIC):
            stream = stack.enter_context(gzip.GzipFile(fileobj=stream))
        elif magic.startswith(ZSTD_MAGIC):
            stream = stack.enter_context(decompress_zstd(stream))
        yield recode_to_utf8(stream)


@contextmanager
def decompress_zstd(stream: Any) -> Iterator[Any]:
    """Decompress a stream. Damaged data raises `EOFError`."""
    require_extra("traces", "reading zstd files")
    from zstandard import ZstdDecompressor, ZstdError

    try:
        reader: Any = ZstdDecompressor().stream_reader(stream, read_across_frames=True)
        yield io.BufferedReader(reader)
    except ZstdError:
        raise EOFError from None


def read_head(path: str | os.PathLike[str]) -> bytes:
    """Return the start of a file, or nothing if it cannot be read. A pipe is left unread."""
    if os.path.isfile(path):
        with suppress(OSError, EOFError, zlib.error), open_decompressed(path) as stream:
            return bytes(stream.read(HEAD_BYTES))
    return b""
