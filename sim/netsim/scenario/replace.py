"""A scenario with some of its values replaced, at the paths that ``--set`` knows."""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator, Mapping
from typing import Any

from pydantic import BaseModel

from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario


def replace_values(scenario: Scenario, values: Mapping[PathTuple, Any]) -> Scenario:
    """The scenario with these values (as the scenario holds them: ps, bytes, bit/s) at these paths.

    Nothing is checked: what cannot be is told where a model is built of it. Raises ``KeyError`` for a path that there is not.
    """
    for path, value in values.items():
        scenario = _put(scenario, path, value)
    return scenario


def iter_values_along(scenario: Scenario, path: PathTuple) -> Iterator[Any]:
    """What the scenario holds at each step of a path. Raises ``KeyError`` for one that there is not."""
    value: Any = scenario
    for part in path:
        value = getattr(value, _name(value, part)) if isinstance(value, BaseModel) else value[part]
        yield value


def _name(model: BaseModel, part: str | int) -> str:
    return {field.alias or name: name for name, field in type(model).model_fields.items()}[
        str(part)
    ]


def _put(holder: Any, path: PathTuple, value: Any) -> Any:
    if not path:
        return value
    first, rest = path[0], path[1:]
    if isinstance(holder, BaseModel):
        name = _name(holder, first)
        return holder.model_copy(update={name: _put(getattr(holder, name), rest, value)})
    if isinstance(holder, Mapping):
        return {**holder, first: _put(holder[first], rest, value)}
    if isinstance(holder, tuple):
        return tuple(_put(one, rest, value) if k == first else one for k, one in enumerate(holder))
    return dataclasses.replace(
        holder, **{str(first): _put(getattr(holder, str(first)), rest, value)}
    )
