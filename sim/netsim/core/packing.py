"""Converts netsim's data objects to MessagePack and back.

Unlike a pickle, the bytes cannot name a function. They hold only plain values, numeric arrays and
the fields of netsim's own data classes, so reading them from an untrusted source runs no code.
"""

from __future__ import annotations

import dataclasses
import sys
from collections import Counter, defaultdict
from collections.abc import Callable
from enum import Enum, IntEnum, auto
from fractions import Fraction
from functools import cache
from ipaddress import IPv4Address, IPv4Network
from typing import Any

import msgpack
import numpy as np
from pydantic import BaseModel

_DATA_PACKAGES = ("netsim.core.", "netsim.scenario.", "netsim.network.", "netsim.results.")
#: The types that are rebuilt from one simpler value, and how to get that value.
_SIMPLE_TYPES: dict[type, Callable[[Any], object]] = {
    tuple: list,
    set: lambda items: sorted(items, key=pack),
    frozenset: lambda items: sorted(items, key=pack),
    Counter: dict,
    **dict.fromkeys((int, Fraction, IPv4Address, IPv4Network), str),
}
_SIMPLE_TYPE_BY_NAME = {each.__name__: each for each in _SIMPLE_TYPES}


class _Extension(IntEnum):
    SIMPLE = auto()
    ARRAY = auto()
    OBJECT = auto()


def pack(value: object) -> bytes:
    """Return the bytes of a value, which are the same in every process.

    Raises:
        TypeError: It contains something other than data.
    """
    return bytes(msgpack.packb(value, default=_reduce, strict_types=True))


def unpack(data: bytes) -> Any:
    """Return the value of `pack`. Other bytes can raise any exception."""
    return msgpack.unpackb(data, ext_hook=_restore, strict_map_key=False)


def _reduce(value: Any) -> object:
    kind = type(value)
    if kind in _SIMPLE_TYPES:
        return _extend(_Extension.SIMPLE, kind.__name__, _SIMPLE_TYPES[kind](value))
    if isinstance(value, np.generic):
        return value.item()
    if isinstance(value, np.ndarray) and value.dtype.kind in "biuf":
        return _extend(_Extension.ARRAY, value.dtype.str, list(value.shape), value.tobytes())
    if kind is defaultdict:
        return dict(value)
    _find_class(kind.__module__, kind.__name__)
    if isinstance(value, Enum):
        state = value.value
    elif isinstance(value, str):
        state = [str(value), vars(value)]
    else:
        state = list(value) if isinstance(value, tuple) else value.__getstate__()
    if isinstance(value, BaseModel):  # Cached properties depend on what has been read.
        state["__dict__"] = {name: getattr(value, name) for name in type(value).model_fields}
    return _extend(_Extension.OBJECT, kind.__module__, kind.__name__, state)


def _extend(code: _Extension, *parts: object) -> object:
    return msgpack.ExtType(int(code), pack(list(parts)))


def _restore(code: int, data: bytes) -> object:
    *names, state = unpack(data)
    if code == _Extension.SIMPLE:
        return _SIMPLE_TYPE_BY_NAME[names[0]](state)
    if code == _Extension.ARRAY:  # NumPy refuses to read objects from a buffer.
        return np.frombuffer(state, names[0]).reshape(names[1]).copy()
    kind = _find_class(*names)
    if issubclass(kind, Enum):
        return kind(state)
    if issubclass(kind, tuple):
        return tuple.__new__(kind, state)
    value: Any
    if issubclass(kind, str):
        value = str.__new__(kind, state[0])
        state = state[1]
    else:
        value = object.__new__(kind)
    if hasattr(kind, "__setstate__"):
        value.__setstate__(state)
    else:  # The state of a class with slots is a pair.
        for name, item in (state[1] if isinstance(state, tuple) else state or {}).items():
            object.__setattr__(value, name, item)
    return value


@cache
def _find_class(module: str, name: str) -> type:
    kind = vars(sys.modules[module]).get(name) if module.startswith(_DATA_PACKAGES) else None
    if not (
        isinstance(kind, type)
        and kind.__module__ == module
        and (issubclass(kind, (str, tuple, Enum, BaseModel)) or dataclasses.is_dataclass(kind))
    ):
        raise TypeError(f"{module}.{name} is not a data class of netsim")
    return kind
