"""Short, distinct labels for the parameters, values and points of a sweep."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping

from netsim.analysis.sweep.result import VARIANT_PARAMETER, SweepData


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

    def describe(self, values: Mapping[str, str]) -> str:
        """Return a label such as `mesh, users.rate=200/s`, without the values that never change."""
        return ", ".join(
            ("" if path == VARIANT_PARAMETER else f"{self.names[path]}=") + self.values[path][value]
            for path, value in values.items()
            if path in self._changing
        )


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
