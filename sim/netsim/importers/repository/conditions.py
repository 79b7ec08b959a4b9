"""Decides the conditions of a shell script. None means that it is known only at run time."""

from __future__ import annotations

import operator
from collections.abc import Iterable, Sequence
from fnmatch import fnmatchcase

from netsim.importers.repository.words import UNKNOWN

_COMPARISONS = {
    f"-{name}": getattr(operator, name) for name in ["eq", "ne", "lt", "le", "gt", "ge"]
}
_MAX_WORDS = 100


def negate(value: bool | None) -> bool | None:  # noqa: FBT001
    """Return the opposite of a truth value."""
    return None if value is None else not value


def combine(values: Iterable[bool | None], *, is_or: bool) -> bool | None:
    """Combine truth values with "or" or "and"."""
    seen = set(values)
    if is_or in seen:  # One true value decides "or", and one false value decides "and".
        return is_or
    if None in seen:
        return None
    return not is_or


def match_pattern(text: str, pattern: str) -> bool | None:
    """Return whether a text matches a shell pattern."""
    return None if UNKNOWN in text + pattern and pattern != "*" else fnmatchcase(text, pattern)


def evaluate_test(words: Sequence[str]) -> bool | None:
    """Evaluate the expanded arguments of `test`, `[` or `[[`."""
    if len(words) > _MAX_WORDS:
        return None
    for sign, is_or in (("||", True), ("-o", True), ("&&", False), ("-a", False)):
        if sign in words[1:-1]:
            index = words.index(sign, 1)
            return combine(map(evaluate_test, (words[:index], words[index + 1 :])), is_or=is_or)
    if UNKNOWN in "".join(words):
        return None
    match words:
        case ["!", *rest]:
            return negate(evaluate_test(rest))
        case [*left, "=" | "==" | "!=" as sign, right] if len(left) < 2:
            return fnmatchcase("".join(left), right) == (sign != "!=")
        case ["-z" | "-n" as sign, *rest]:
            return any(rest) == (sign == "-n")
        case [left, sign, right] if sign in _COMPARISONS and left.isdecimal() and right.isdecimal():
            return bool(_COMPARISONS[sign](float(left), float(right)))
        case [] | [_]:
            return any(words)
    return None
