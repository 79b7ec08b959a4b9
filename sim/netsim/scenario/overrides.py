"""What is asked for beside a file: ``--set PATH=VALUE``, ``--add PATH=VALUE`` and ``--load 3x``."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.scenario.engine_versions import restore_release_at
from netsim.scenario.problems import Problem, describe_mismatch


@dataclass(frozen=True, slots=True)
class Overrides:
    """What was asked for beside the file: values in YAML by path, and the factor on all loads."""

    set: Mapping[str, object] = field(default_factory=dict)
    add: Mapping[str, object] = field(default_factory=dict)
    load: float = 1.0

    @classmethod
    def of(cls, given: Overrides | Mapping[str, object] | None) -> Overrides:
        """A mapping is what is to be set."""
        return given if isinstance(given, Overrides) else cls(given or {})

    def first(self, keys: Collection[str]) -> tuple[Overrides, Overrides]:
        """Those whose paths begin with one of these keys, and the others."""

        def part(given: Mapping[str, object], wanted: bool) -> dict[str, object]:
            return {
                path: value
                for path, value in given.items()
                if (re.split(r"[.\[]", path)[0] in keys) == wanted
            }

        these, others = (
            replace(self, set=part(self.set, at), add=part(self.add, at)) for at in (True, False)
        )
        return these, others

    def but(self, more: Mapping[str, object]) -> Overrides:
        """The same with more values set."""
        return replace(self, set={**self.set, **more})

    def in_yaml(self, problems: list[Problem]) -> Overrides:
        """With all values as texts; what cannot be one is a problem."""
        return Overrides(
            _texts(self.set, "--set", problems), _texts(self.add, "--add", problems), self.load
        )

    def words(self) -> list[str]:
        """Each value as ``PATH=VALUE``, and the factor as ``3x the load``."""
        said = [
            f"{path}={to_yaml_text(value)}"
            for values in (self.add, self.set)
            for path, value in values.items()
        ]
        return said if self.load == 1 else [*said, f"{self.load:g}x the load"]

    def lines(self) -> str:
        """One line for each value, sorted: part of what a scenario's hash stands for."""
        said = [
            f"\n--{option} {path}={text}"
            for option, values in (("add", self.add), ("set", self.set))
            for path, text in sorted(values.items())
        ]
        return "".join(said)


def to_yaml_text(value: object) -> str:
    """A value as YAML on one line: a text is YAML already, anything else is written as JSON (numpy's numbers too).

    Raises ``TypeError`` for what neither can say.
    """
    if isinstance(value, str):
        return value
    return json.dumps(value, ensure_ascii=False, default=_plain)


def _plain(value: Any) -> Any:
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"a {type(value).__name__}")


def _texts(values: Mapping[str, object], option: str, problems: list[Problem]) -> dict[str, str]:
    texts = {}
    for path, value in values.items():
        try:
            texts[path] = to_yaml_text(restore_release_at(path, value))
        except (TypeError, ValueError) as error:
            expected = "a text, a number, true or false, a list or a mapping"
            problems.append(
                Problem(
                    f"{option} {path}",
                    0,
                    0,
                    "WRONG_TYPE",
                    path,
                    describe_mismatch(expected, str(error)),
                )
            )
    return texts
