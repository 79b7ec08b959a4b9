"""Writes the values of a loaded scenario back as YAML, in the form that `--set` takes."""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import suppress
from decimal import Decimal
from functools import partial
from typing import Any

import yaml
from pydantic import BaseModel, TypeAdapter, ValidationError
from pydantic.fields import FieldInfo

from netsim.core.prices import Price
from netsim.core.time_units import PS_PER_S
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.distributions import Distribution, format_amount
from netsim.scenario.schema.events import ScheduledEvent
from netsim.scenario.schema.load import ArrivalRate
from netsim.scenario.schema.networks import PublishedPortSpec

#: The units in which a scenario stores its quantities.
_BASE_UNITS = ("B", "bit", "/s")
_REPLACED_WHOLE = ConnectionPolicy, PublishedPortSpec, ScheduledEvent


def iter_overrides(old: Any, new: Any, path: PathTuple = ()) -> Iterator[tuple[str, str]]:
    """Yield the key paths and YAML values that turn a scenario, or a part of one, into another."""
    for key, before, after, field in _pair_children(old, new):
        if before == after:
            continue
        if _has_same_shape(before, after):
            yield from iter_overrides(before, after, (*path, key))
        else:
            yield format_key_path((*path, key)), format_flow_yaml(_to_data(after, field))


def iter_changed_values(
    old: Any, new: Any, path: PathTuple = ()
) -> Iterator[tuple[PathTuple, Any]]:
    """Yield the key paths and stored values in which a scenario, or a part of one, has changed."""
    for key, before, after, _ in _pair_children(old, new):
        if before == after:
            continue
        if isinstance(after, ConnectionPolicy) or _has_same_shape(before, after):
            yield from iter_changed_values(before, after, (*path, key))
        else:
            yield (*path, key), after


def format_flow_yaml(data: object) -> str:
    """Return lists, mappings and scalars as one line of YAML."""
    text: str = yaml.safe_dump(data, default_flow_style=True, sort_keys=False, width=math.inf)
    return text.removesuffix("...\n").strip()


def format_exact_seconds(time_ps: int) -> str:
    """Return a duration exactly, such as `-2.5s`."""
    return f"{Decimal(time_ps) / PS_PER_S:f}s"


def _pair_children(old: Any, new: Any) -> Iterator[tuple[str | int, Any, Any, FieldInfo | None]]:
    if isinstance(new, BaseModel):
        for name, field in type(new).model_fields.items():
            yield field.alias or name, getattr(old, name), getattr(new, name), field
    elif isinstance(new, dict):
        yield from ((key, old[key], new.get(key), None) for key in old)
    else:
        yield from ((index, old[index], each, None) for index, each in enumerate(new))


def _has_same_shape(old: Any, new: Any) -> bool:
    """Return whether two values are best compared key by key. Short forms are replaced whole."""
    if type(old) is not type(new) or isinstance(new, _REPLACED_WHOLE):
        return False
    if isinstance(new, dict):
        return set(new) <= set(old)
    if type(new) is tuple:
        return len(old) == len(new) and all(map(_has_same_shape, old, new))
    return isinstance(new, BaseModel)


def _to_data(value: Any, field: FieldInfo | None = None) -> Any:
    if isinstance(value, BaseModel):
        return {
            key: _to_data(each, info)
            for key, _, each, info in _pair_children(value, value)
            if info and each != info.get_default(call_default_factory=True)
            if not (isinstance(each, Distribution) and each.is_forwarded)
        }
    if isinstance(value, ArrivalRate):
        points = [
            [format_exact_seconds(ps), f"{Decimal(repr(rps)):f}/s"] for ps, rps in value.points
        ]
        rate = points if points[1:] else points[0][1]
        return {value.kind: {"rate": rate, "cv": value.cv} if value.kind == "lognormal" else rate}
    if isinstance(value, Distribution):
        return distribution_to_data(value)
    if isinstance(value, Price):
        return f"{Decimal(repr(value.per_h)):f} {value.currency or ''}".strip() + "/h"
    if isinstance(value, dict):
        return {key: _to_data(each) for key, each in value.items()}
    if isinstance(value, (tuple, list)):
        return [_to_data(each) for each in value]
    if field and type(value) in (int, float):
        return _add_unit(value, field)
    return value if isinstance(value, int | float | None) else str(value)


def distribution_to_data(value: Distribution) -> Any:
    """Return a distribution as the YAML data of a scenario."""
    write = partial(format_amount, is_size=value.is_size)
    forms = {
        "exponential": {"mean": write(value.mean)},
        "lognormal": {"mean": write(value.mean), "cv": value.cv},
        "uniform": {"low": write(value.low), "high": write(value.high)},
        "percentiles": {name: write(each) for name, each in value.percentiles},
    }
    return write(value.mean) if value.kind == "constant" else {value.kind: forms[value.kind]}


def _add_unit(number: float, field: FieldInfo) -> float | str:
    """Return the spelling of a number from which the field's own parser gets it back."""
    parser = TypeAdapter[Any](field.rebuild_annotation())
    exact = Decimal(repr(number))
    spellings = [format_exact_seconds(round(number)), *(f"{exact:f}{unit}" for unit in _BASE_UNITS)]
    for each in (*spellings, f"{100 * exact:f}%"):
        with suppress(ValidationError):
            if math.isclose(parser.validate_python(each), number, rel_tol=1e-12):
                return each
    return number
