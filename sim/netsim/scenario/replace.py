"""Reading and replacing values of a loaded scenario by key path, without loading it again."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Any

from pydantic import BaseModel

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario


def replace_values(scenario: Scenario, values: Mapping[PathTuple, Any]) -> Scenario:
    """Return a copy of a scenario with some values replaced. The copy is not validated.

    Args:
        scenario: The scenario to copy.
        values: New values by key path, in the scenario's internal units (ps, bytes, bit/s).

    Raises:
        KeyError: A path does not exist.
    """
    for path, value in values.items():
        if path[0] == "load" and path[1:] and path[1] in scenario.sessions:
            workloads = _replace_value_at_path(scenario.workloads, path[1:], value)
            scenario = scenario.with_workloads(workloads)
        else:
            scenario = _replace_value_at_path(scenario, path, value)
    return scenario


def iter_values_along_key_path(scenario: Scenario, path: PathTuple) -> Iterator[Any]:
    """Yield the value at each step of a key path. Raises `KeyError` if a key does not exist."""
    value: Any = scenario
    for key in path:
        is_model = isinstance(value, BaseModel)
        value = getattr(value, _get_field_name(value, key)) if is_model else value[key]
        if value is scenario.load:  # Sessions are written under the same key.
            value = scenario.workloads
        yield value


def _get_field_name(model: BaseModel, key: str | int) -> str:
    names = {field.alias or name: name for name, field in type(model).model_fields.items()}
    return names[str(key)]


def _replace_value_at_path(parent: Any, path: PathTuple, value: Any) -> Any:
    if not path:
        return value
    key = path[0]
    rest = path[1:]
    if isinstance(parent, BaseModel):
        name = _get_field_name(parent, key)
        return parent.model_copy(
            update={name: _replace_value_at_path(getattr(parent, name), rest, value)}
        )
    if isinstance(parent, Mapping):
        return {**parent, key: _replace_value_at_path(parent[key], rest, value)}
    if isinstance(parent, tuple):
        return tuple(
            _replace_value_at_path(item, rest, value) if index == key else item
            for index, item in enumerate(parent)
        )
    child = _replace_value_at_path(getattr(parent, str(key)), rest, value)
    return dataclasses.replace(parent, **{str(key): child})
