"""Validation problems: their type, the exception that carries them, and helpers to word them."""

from __future__ import annotations

import difflib
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from netsim.core.errors import NetsimError
from netsim.core.formatting import format_count, join_with_conjunction
from netsim.scenario.sanitize import sanitize_strings

MAX_VALUE_CHARS_IN_ERROR = 60
MAX_NAMES_IN_SUGGESTION = 12
#: Names that other tools use, and the key to suggest for each.
_SCENARIO_KEY_BY_SYNONYM = {
    "cpus": "cores",
    "instance_type": "machine",
    "concurrency": "workers",
    "vus": "users",
    "rps": "rate",
}

#: The mapping keys and list indices that lead from the top of a file to a value.
PathTuple = tuple[str | int, ...]


@dataclass(frozen=True, slots=True)
class Problem:
    """An error in an input file or a command-line override.

    Attributes:
        file: The file name, or the option (`--set PATH`) that supplied the value.
        line: The line, counted from 1, or 0 if the problem has no position.
        col: The column, counted from 1, or 0 if the problem has no position.
        code: A stable identifier, such as `UNKNOWN_KEY`.
        path: The key path, such as `services.web.replicas`. Empty for the file as a whole.
        message: What is wrong, in lower case and without a final period.
        help: What to do about it.
    """

    file: str
    line: int
    col: int
    code: str
    path: str
    message: str
    help: str | None = None

    @property
    def summary(self) -> str:
        """The key path and the message, without position and help."""
        return f"{self.path}: {self.message}" if self.path else self.message

    def text(self) -> str:
        """Format as `file:line:col: CODE path: message`, followed by a help line if any."""
        position = f"{self.file}:{self.line}:{self.col}" if self.line else self.file
        path = f" {self.path}" if self.path else ""
        first_line: str = sanitize_strings(f"{position}: {self.code}{path}: {self.message}")
        return f"{first_line}\n  help: {sanitize_strings(self.help)}" if self.help else first_line


class ScenarioError(NetsimError, ValueError):
    """The scenario is invalid.

    Attributes:
        problems: Every problem that was found, in file order.
    """

    def __init__(self, problems: Sequence[Problem]) -> None:
        self.problems = list(problems)
        super().__init__(self.problems)

    def __str__(self) -> str:
        return "\n".join(problem.text() for problem in self.problems)


def format_expected_vs_found_message(expected: str, found: str) -> str:
    """Return the error message for a wrong value, in the form "expected X, got Y"."""
    return f"expected {expected}, got {found}"


def format_yaml_value(value: object) -> str:
    """Format a YAML value for an error message: shortened, on one line, and quoted if a string."""
    if value is None:
        return "nothing"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, dict):
        return "a mapping" if value else "an empty mapping"
    if isinstance(value, (list, tuple)):
        return f"a list with {format_count(len(value), 'item')}" if value else "an empty list"
    if isinstance(value, float):
        return {"nan": ".nan", "inf": ".inf", "-inf": "-.inf"}.get(str(value), str(value))
    text = shorten_text(str(value))
    return f'"{text}"' if value and isinstance(value, str) else text


def shorten_text(text: str) -> str:
    """Shorten text for an error message, and escape it if it is not printable on one line."""
    if text == "":
        return "an empty string"
    short = (
        text
        if len(text) <= MAX_VALUE_CHARS_IN_ERROR
        else text[: MAX_VALUE_CHARS_IN_ERROR - 3] + "..."
    )
    return _escape(short)


def _escape(text: str) -> str:
    return text if text.isprintable() else text.encode("unicode_escape").decode("ascii")


def join_quoted(names: Iterable[str], conjunction: str = "and") -> str:
    """Quote names and join them as in a sentence: `"a", "b" and "c"`."""
    return join_with_conjunction((f'"{name}"' for name in names), conjunction)


def format_key_path(path: Iterable[str | int]) -> str:
    """Format a key path as users write it, such as `services.web.ports[0].target`."""
    parts = (f"[{p}]" if isinstance(p, int) else f".{_escape(p)}" for p in path)
    return "".join(parts).removeprefix(".")


def shorten_key_path(path: Iterable[str | int]) -> str:
    """Format a key path for an error message. With long keys, it cannot be read back."""
    return format_key_path(p if isinstance(p, int) else shorten_text(p) for p in path)


def find_closest_name(name: object, valid_names: Iterable[str]) -> str | None:
    """Return the valid name that is most similar to a misspelled one, or None if none is close."""
    valid = list(valid_names)
    if not isinstance(name, str) or len(name) > 200:
        return None
    if (synonym := _SCENARIO_KEY_BY_SYNONYM.get(name)) in valid:
        return synonym
    if close := difflib.get_close_matches(name, valid, n=1):
        return close[0]
    folded = {other.lower().replace("-", "_"): other for other in valid}
    close = difflib.get_close_matches(name.lower().replace("-", "_"), list(folded), n=1)
    return folded[close[0]] if close else None


def suggest_closest_name(name: object, valid_names: Iterable[str]) -> str | None:
    """Return a "did you mean" help line for a misspelled name, or None if no name is close."""
    closest = find_closest_name(name, valid_names)
    return closest and f'did you mean "{closest}"?'


def suggest_valid_names(
    name: object, valid_names: Iterable[str], what: str = "names", adjective: str = "valid"
) -> str | None:
    """Build the help line for an unknown name.

    Args:
        name: The name that the user wrote.
        valid_names: The names that would have been accepted.
        what: A plural noun for these names, such as "services".
        adjective: The word before that noun. Use another if some of the names may be rejected.

    Returns:
        The closest match if there is one, else all valid names if they are few, else None.
    """
    valid = list(valid_names)
    listing = (
        f"{adjective} {what}: {', '.join(valid)}"
        if 0 < len(valid) <= MAX_NAMES_IN_SUGGESTION
        else None
    )
    # A wrong number, as in worker-7, is not a typo, so the closest name would be a bad guess.
    if listing and str(name)[-1:].isdigit():
        return listing
    return suggest_closest_name(name, valid) or listing
