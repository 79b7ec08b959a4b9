"""Changes to a scenario that are given outside its file: `--set`, `--load` and others."""

from __future__ import annotations

import json
import re
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

from netsim.core.units import UnitError, parse_events_per_second
from netsim.scenario.problems import Problem
from netsim.scenario.version_text import convert_float_versions


@dataclass(frozen=True, slots=True)
class Overrides:
    """Changes to apply to a scenario file as it is loaded.

    A value is a number, a boolean, a list, a mapping or a string of YAML. None removes the key.
    Give a version as a string: a float that could be two versions, such as 29.10, is an error.

    Attributes:
        set: New values by key path, as with `--set`. The path must exist in the file or the schema.
        add: New entries by key path, as with `--add`. The path must not exist yet.
        load: The factor by which all workloads are multiplied, as with `--load 2x`.
        load_rps: The total request rate to scale the workloads to, as with `--load 120/s`.
        nodes: The cluster on which to run a stack file, as with `--nodes 3x4`. "3x4:1" adds
            `--managers 1`. Groups, zones and labels are separated by spaces, as in
            "app=6xaws/c5.xlarge db=3x8 zones:3 db-1:pg=primary".
        from_file: The paths that come from a sweep file. Like a scenario, their values
            can name only files in the repository.
        service_rps: The request rate of single services, as with `--load api=30/s`.

    Example:
        >>> Overrides(set={"services.web.replicas": 4}, load=2).describe()
        ['services.web.replicas=4', 'load 2x']
    """

    set: Mapping[str, object] = field(default_factory=dict)
    add: Mapping[str, object] = field(default_factory=dict)
    load: float = 1.0
    load_rps: float | None = None
    nodes: str | None = None
    from_file: tuple[str, ...] = ()
    service_rps: Mapping[str, float] = field(default_factory=dict)

    @classmethod
    def coerce(cls, overrides: Overrides | Mapping[str, object] | None) -> Overrides:
        """Convert the argument to an `Overrides` object, if it is not one already.

        A mapping is taken as new values by key path, as with `--set`. None means no overrides.
        """
        return overrides if isinstance(overrides, Overrides) else cls(overrides or {})

    def with_values(self, values: Mapping[str, object]) -> Overrides:
        """Return a copy that also sets the given values, which take precedence."""
        return replace(self, set={**self.set, **values})

    def merge(self, other: Overrides) -> Overrides:
        """Return these changes followed by those of `other`, which take precedence."""
        return Overrides(
            set={**self.set, **other.set},
            add={**self.add, **other.add},
            load=self.load * other.load,
            load_rps=other.load_rps or self.load_rps,
            nodes=other.nodes or self.nodes,
            from_file=(*self.from_file, *other.from_file),
            service_rps={**self.service_rps, **other.service_rps},
        )

    def filter_by_top_key(self, keys: Collection[str], *, invert: bool = False) -> Overrides:
        """Return a copy with only the overrides whose path starts with one of `keys`.

        With `invert`, the copy has all the other overrides instead.
        """
        to_set, to_add = (
            {
                path: value
                for path, value in values.items()
                if (re.split(r"[.\[]", path)[0] in keys) != invert
            }
            for values in (self.set, self.add)
        )
        return replace(self, set=to_set, add=to_add)

    def convert_to_yaml(self, problems: list[Problem]) -> Overrides:
        """Return a copy in which each override value is serialized as YAML text.

        A value that cannot be serialized is left out, and an error is appended to `problems`.
        """
        to_set = _convert_override_values_to_yaml(self.set, "--set", problems)
        to_add = _convert_override_values_to_yaml(self.add, "--add", problems)
        return replace(self, set=to_set, add=to_add)

    def describe(self) -> list[str]:
        """Describe each override as `PATH=VALUE`, and the load factor as `load 3x`."""
        items = [*self.add.items(), *self.set.items()]
        descriptions = [f"{path}={to_yaml_text(value)}" for path, value in items]
        descriptions += [f"nodes {self.nodes}"] if self.nodes else []
        return descriptions if self.load == 1 else [*descriptions, f"load {self.load:g}x"]

    def format_for_hash(self) -> str:
        """Return the values as sorted lines of text, which become part of the scenario's hash."""
        return "".join(
            f"\n--{option} {path}={text}"
            for option, values in (("add", self.add), ("set", self.set))
            for path, text in sorted(values.items())
        )


def to_yaml_text(value: object) -> str:
    """Convert a value to one line of YAML. A string is taken to be YAML already.

    Raises:
        TypeError: The value is neither JSON-serializable nor a NumPy number or array.
    """
    if isinstance(value, str):
        return value
    return json.dumps(value, ensure_ascii=False, default=_convert_numpy)


def _convert_numpy(value: Any) -> Any:
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"a {type(value).__name__}")


def _convert_override_values_to_yaml(
    values: Mapping[str, object], option: str, problems: list[Problem]
) -> dict[str, str]:
    texts = {}
    for path, value in values.items():
        try:
            texts[path] = to_yaml_text(convert_float_versions(value, path))
        except UnitError as error:
            text = f"expected {error.expected}, got an ambiguous float"
            problems.append(Problem(f"{option} {path}", 0, 0, error.code, path, text, error.help))
        except (TypeError, ValueError) as error:
            text = f"expected a string, number, boolean, list or mapping, got {error}"
            problems.append(Problem(f"{option} {path}", 0, 0, "WRONG_TYPE", path, text))
    return texts


def parse_load_option(text: str) -> tuple[float, float | None] | None:
    """Parse `3x` to `(3, None)` and `120/s` to `(1, 120)`. Zero or any other text gives None."""
    if factor := re.fullmatch(
        r"([0-9]{1,6}(?:\.[0-9]{1,30})?)\s*[x\N{MULTIPLICATION SIGN}]?", text.strip()
    ):
        return (float(factor[1]), None) if float(factor[1]) else None
    with suppress(UnitError):
        # Reports write a load as "120 req/s".
        if rps := parse_events_per_second(re.sub(r" ?req/", "/", text)):
            return 1.0, rps
    return None
