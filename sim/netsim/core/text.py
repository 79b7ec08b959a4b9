"""The one place that turns the bytes of a user's file into text."""

from __future__ import annotations

import io
from json import detect_encoding
from typing import Any


def decode(raw: bytes, errors: str = "strict") -> str:
    """Decode UTF-8 or UTF-16, and drop a byte order mark. Raises `UnicodeDecodeError`."""
    return raw.decode(detect_encoding(raw), errors)


def recode_to_utf8(stream: Any) -> Any:
    """Return a buffered binary stream as UTF-8, if it has a byte order mark, and else as it is."""
    encoding = detect_encoding(stream.peek(4)[:4])
    if encoding not in ("utf-8-sig", "utf-16", "utf-32"):
        return stream
    text = io.TextIOWrapper(stream, encoding, "replace", newline="")
    return io.BufferedReader(_Utf8Reader(text), 1 << 16)


class _Utf8Reader(io.RawIOBase):
    def __init__(self, text: io.TextIOWrapper) -> None:
        self._text = text
        self._rest = b""

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        self._rest = self._rest or self._text.read(len(buffer)).encode()
        size = min(len(buffer), len(self._rest))
        buffer[:size] = self._rest[:size]
        self._rest = self._rest[size:]
        return size

    def close(self) -> None:
        self._text.close()
        super().close()


def get_editing_encoding(raw: bytes) -> str:
    """Return the codec with which a file's text becomes the same bytes again, with its mark."""
    encoding = detect_encoding(raw)
    return "utf-8" if encoding == "utf-8-sig" else encoding
