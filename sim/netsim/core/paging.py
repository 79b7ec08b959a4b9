"""Moves large objects that are rarely read again to a temporary file, and back when they are.

An answer keeps the counters of every resource in dozens of runs. Only a later step knows which
of them it needs, so they cannot be dropped.
"""

from __future__ import annotations

import os
import pickle
import tempfile
import threading
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property, partial
from typing import IO, TYPE_CHECKING, Any, TypeVar

from netsim.core.arrays import trim_heap
from netsim.core.cache_dir import get_or_create_cache_dir

_Key = TypeVar("_Key")
_Value = TypeVar("_Value")
_Paged = TypeVar("_Paged", bound="Pageable")


class Pageable:
    """An object whose attributes can be paged out. They must not change, apart from caches."""

    _read_page: Callable[[], dict[str, Any]] | None = None

    def __getstate__(self) -> dict[str, Any]:
        """Return the attributes, so that a copy does not depend on the file."""
        return self._read_page() if self._read_page else vars(self)

    if not TYPE_CHECKING:  # A type checker would accept any attribute.

        def __getattr__(self, name: str) -> Any:
            """Page the attributes in, because one of them is missing."""
            if self._read_page:
                vars(self).update(self._read_page())
            return object.__getattribute__(self, name)


class PagedMapping(Pageable, Mapping[_Key, _Value]):
    """A mapping that can be paged out with its values."""

    def __init__(self, values: Mapping[_Key, _Value]) -> None:
        self._values = values

    def __getitem__(self, key: _Key) -> _Value:
        """Return a value. After paging, it is a copy."""
        return self._values[key]

    def __iter__(self) -> Iterator[_Key]:
        """Iterate over the keys."""
        return iter(self._values)

    def __len__(self) -> int:
        """Return the number of keys."""
        return len(self._values)


class PagedSequence(Pageable, Sequence[_Value]):
    """A sequence that can be paged out with its items."""

    def __init__(self, items: Sequence[_Value]) -> None:
        self._items = items

    def __getitem__(self, index: Any) -> Any:
        """Return an item or a slice. After paging, the items are copies."""
        return self._items[index]

    def __iter__(self) -> Iterator[_Value]:
        """Iterate over the items."""
        return iter(self._items)

    def __len__(self) -> int:
        """Return the number of items."""
        return len(self._items)


class Pager:
    """Pages objects out to a file without a name, which lasts as long as any of them."""

    def __init__(self) -> None:
        self._objects: list[weakref.ref[Pageable]] = []
        self._lock = threading.Lock()  # Several threads may read a finished result.

    def add(self, value: _Paged) -> _Paged:
        """Include an object in each later `page_out`, without keeping it alive. Return it."""
        self._objects.append(weakref.ref(value))
        return value

    def page_out(self) -> None:
        """Free the memory of all objects. Those that do not fit on the disk stay as they are."""
        for reference in self._objects:
            value = reference()
            if value is None:
                continue
            with suppress(OSError):
                read_page = value._read_page or self._write(vars(value))
                value.__dict__ = {"_read_page": read_page}
        if self._objects:
            trim_heap()

    @cached_property
    def _file(self) -> IO[bytes]:
        folder = get_or_create_cache_dir("pages")  # The system's own folder may be in memory.
        file = tempfile.TemporaryFile(buffering=0, dir=folder)  # noqa: SIM115
        weakref.finalize(self, file.close)
        return file

    def _write(self, state: dict[str, Any]) -> Callable[[], dict[str, Any]]:
        data = pickle.dumps(state, pickle.HIGHEST_PROTOCOL)
        with self._lock:
            offset = self._file.seek(0, os.SEEK_END)
            if self._file.write(data) != len(data):
                raise OSError("the disk is full")
        return partial(self._read, offset, len(data))

    def _read(self, offset: int, size_bytes: int) -> dict[str, Any]:
        with self._lock:
            self._file.seek(offset)
            data = self._file.read(size_bytes)
        state: dict[str, Any] = pickle.loads(data)
        return state
