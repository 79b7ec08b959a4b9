"""Short, distinct labels for the parameters, values and points of a sweep."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator, Mapping

from netsim.analysis.sweep.quantity import name_base_unit, to_base_unit
from netsim.analysis.sweep.result import VARIANT_PARAMETER, SweepData
from netsim.analysis.sweep.roles import is_load, is_size, split_path
from netsim.core.formatting import format_count, format_group_node, format_rps
from netsim.scenario.problems import PathTuple


class SweepLabels:
    """The labels of one sweep.

    Attributes:
        names: The short name of each varied path.
        values: For each varied path, the label of each of its values.
    """

    def __init__(self, sweep: SweepData) -> None:
        # The first key (`services`, `nodes`, ...) is usually obvious and makes a table too wide.
        short = [path.partition(".")[2] if path.count(".") > 1 else path for path in sweep.varied]
        names = short if len(set(short)) == len(short) else sweep.varied
        self.names = dict(zip(sweep.varied, names, strict=True))
        self.values = {
            path: label_values(point.values[path] for point in sweep.points)
            for path in sweep.varied
        }
        self._changing = sweep.changing_parameters or sweep.varied
        self._changing_loads = list(filter(is_load, self._changing))

    def describe(self, values: Mapping[str, str]) -> str:
        """Return a label such as `mesh, users.rate=200/s`, without the values that never change."""
        return ", ".join(
            ("" if path == VARIANT_PARAMETER else f"{self.names[path]}=") + self.values[path][value]
            for path, value in values.items()
            if path in self._changing
        )

    def name(
        self, values: Mapping[str, str], paths: Collection[str], *, is_short: bool = False
    ) -> str:
        """Return some of a point's values for a sentence, such as `150 replicas of api`.

        With `is_short`, the path or the service is left out.
        """
        return ", ".join(self._name_value(path, values[path], is_short=is_short) for path in paths)

    def name_axis(self, path: str) -> str:
        """Return the title of an axis with the numbers of `list_numbers`."""
        texts = self.values[path]
        if not is_load(path):
            unit = next(filter(None, map(name_base_unit, texts)), "")
            return self.names[path] + (f" ({unit})" if unit else "")
        if path.endswith(".users"):
            return "Concurrent users"
        is_rate = path != "load" or any("/" in text for text in texts)
        return "Load (req/s)" if is_rate else "Multiple of the scenario's load"

    def _name_value(self, path: str, text: str, *, is_short: bool) -> str:
        keys = split_path(path)
        number = to_base_unit(text)
        if is_load(path) and self._changing_loads == [path]:
            return _name_load(keys, text, number)
        is_one_size = is_size(path) and "*" not in path
        if number is not None and is_one_size and keys[2] == "replicas":
            return format_count(number, "replica") + ("" if is_short else f" of {keys[1]}")
        if number is not None and is_one_size and keys[2] == "count":
            return format_count(number, format_group_node(str(keys[1])))
        label = self.values[path][text]
        return label if is_short or path == VARIANT_PARAMETER else f"{self.names[path]}={label}"


def _name_load(keys: PathTuple, text: str, number: float | None) -> str:
    if keys[-1] == "users" and number is not None:
        return format_count(number, "user")
    if keys == ("load",) and "/" not in text:
        return f"{text.removesuffix('x')}x the load"
    return text if number is None else format_rps(number, 6)


def label_values(texts: Iterable[str]) -> dict[str, str]:
    """Label the values of one parameter. Lists and mappings lose the entries that all have.

    Example:
        >>> faults = ['[{"at": "5s", "crash": "a"}]', '[{"at": "5s", "crash": "b"}]']
        >>> list(label_values(faults).values())
        ['crash: a', 'crash: b']
    """
    entries = {text: _list_entries(text) for text in dict.fromkeys(texts)}
    shared = set.intersection(*map(set, entries.values())) if entries else set()
    labels = {
        text: ", ".join([entry for entry in own if entry not in shared] or own)
        for text, own in entries.items()
    }
    return labels if len(set(labels.values())) == len(labels) else {text: text for text in labels}


def _list_entries(text: str) -> list[str]:
    try:
        value = json.loads(text)
    except ValueError:
        return [text]
    return (list(_flatten(value)) or ["none"]) if isinstance(value, list | dict) else [text]


def _flatten(value: object, path: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _flatten(item, f"{path}.{key}" if path else key)
    elif isinstance(value, list):
        for item in value:
            yield from _flatten(item, path)
    else:
        text = value if isinstance(value, str) else json.dumps(value)
        yield f"{path}: {text}" if path else text
