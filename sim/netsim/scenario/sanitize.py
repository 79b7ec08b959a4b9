"""Texts of other people: characters that a terminal takes for orders, or that turn a line around, are spelled out where a text comes in."""

from __future__ import annotations

from typing import Any

#: C0 but for tabs and line ends, DEL and C1; then what changes the direction of writing (Unicode's UAX 9).
_ORDERS = {
    code: f"\\x{code:02x}" for code in (*range(32), *range(127, 160)) if chr(code) not in "\t\n"
}
_ORDERS |= {
    code: f"\\u{code:04x}"
    for code in (0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A))
}
_ONE_LINE = _ORDERS | {ord("\t"): " ", ord("\n"): " "}


def escape_control_characters(text: str) -> str:
    """The text, of as many lines as it has."""
    return text if text.isprintable() else text.translate(_ORDERS)


def sanitize_strings(value: Any) -> Any:
    """The same of every text in plain data, keys too, each on one line: nobody writes lines of a report that are not netsim's."""
    if isinstance(value, str):
        return value if value.isprintable() else value.translate(_ONE_LINE)
    if isinstance(value, dict):
        return {sanitize_strings(key): sanitize_strings(inner) for key, inner in value.items()}
    if isinstance(value, list):
        return [sanitize_strings(inner) for inner in value]
    return value
