"""How a row lays out its fields, and which fields and values it refuses."""

from __future__ import annotations

import ctypes
from pathlib import Path

import numpy as np
import pytest

from netsim.core.jit.records import (
    Id32,
    Int8,
    Int32,
    LinkedQueueHeadAndTail,
    Row,
    count_cache_lines,
    init_row,
)
from netsim.core.jit.types import CompileError


class Mixed(Row, line=False):
    flag: Int8
    total: int
    row_id: Id32[int]
    queue: LinkedQueueHeadAndTail
    count: Int32
    state: Int8


def test_narrow_fields_are_aligned_and_fill_the_first_gap() -> None:
    offsets = {path: span.offset_bytes for path, span in Mixed.SPANS.items()}

    assert offsets == {
        "flag": 0,
        "total": 8,
        "row_id": 4,
        "queue.head": 16,
        "queue.tail": 20,
        "count": 24,
        "state": 1,
    }
    assert Mixed.PLACES == {"total": 1}
    assert 8 * Mixed.WIDTH == ctypes.sizeof(Mixed.VIEW) == Mixed.DTYPE.itemsize == 32


def test_python_and_numpy_see_the_same_narrow_fields() -> None:
    row = Mixed.one()
    init_row(row, flag=-128, total=1 << 40, row_id=-1, queue=7, count=(1 << 31) - 1, state=127)

    assert (row.flag, row.row_id, row.queue.head, row.state) == (-128, -1, 7, 127)
    assert np.frombuffer(row, Mixed.DTYPE).tolist() == [
        (-128, 1 << 40, -1, (7, 0), (1 << 31) - 1, 127)
    ]


@pytest.mark.parametrize(("name", "value"), [("flag", 128), ("flag", -129), ("count", 1 << 31)])
def test_a_value_that_does_not_fit_is_refused(name: str, value: int) -> None:
    with pytest.raises(OverflowError, match=rf"Mixed\.{name}"):
        init_row(Mixed.one(), **{name: value})


def test_cache_lines_are_counted_up_to_a_field() -> None:
    class Long(Row):
        first: Mixed
        second: Mixed
        last: Int32

    assert count_cache_lines(Long, "second.state") == 1
    assert count_cache_lines(Long, "last") == 2


def test_float_field_is_named_with_its_file_and_line() -> None:
    with pytest.raises(CompileError, match=r"Retry\.multiplier has the type float") as caught:

        class Retry(Row):
            attempts: int
            multiplier: float

    lines = [line.strip() for line in Path(__file__).read_text(encoding="utf-8").splitlines()]
    assert str(caught.value).startswith(f"{__file__}:{lines.index('multiplier: float') + 1}: ")


@pytest.mark.parametrize("annotation", ["str", "list[int]", "int | None"])
def test_other_types_are_refused_too(annotation: str) -> None:
    with pytest.raises(CompileError, match=r"Wrong\.field"):
        type("Wrong", (Row,), {"__annotations__": {"field": annotation}, "__module__": __name__})
