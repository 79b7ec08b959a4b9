"""Escaping of control characters in untrusted text, so that it cannot manipulate a terminal."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

_CONTROL_CODE_POINTS = [code for code in (*range(32), *range(127, 160)) if chr(code) not in "\t\n"]
#: Characters that change the direction of text (Unicode Standard Annex 9).
_BIDI_CONTROL_CODE_POINTS = (0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A))
_ESCAPE_BY_CODE_POINT = {code: f"\\x{code:02x}" for code in _CONTROL_CODE_POINTS} | {
    code: f"\\u{code:04x}" for code in _BIDI_CONTROL_CODE_POINTS
}
_SINGLE_LINE_ESCAPES = _ESCAPE_BY_CODE_POINT | {ord("\t"): " ", ord("\n"): " "}


def escape_control_characters(text: str) -> str:
    """Replace control characters with visible escape sequences. Tabs and newlines are kept."""
    return text if text.isprintable() else text.translate(_ESCAPE_BY_CODE_POINT)


def sanitize_strings(value: Any, multiline_keys: Collection[str] = ()) -> Any:
    """Escape control characters in all strings and keys of JSON-like data.

    Tabs and newlines become spaces, so that an input cannot add lines to netsim's output. They
    are kept in the strings under `multiline_keys`, and so are the line ends of Windows.
    """
    if isinstance(value, str):
        return value if value.isprintable() else value.translate(_SINGLE_LINE_ESCAPES)
    if isinstance(value, dict):
        return {
            sanitize_strings(key): "\r\n".join(map(escape_control_characters, item.split("\r\n")))
            if key in multiline_keys and isinstance(item, str)
            else sanitize_strings(item, multiline_keys)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [sanitize_strings(item, multiline_keys) for item in value]
    return value
