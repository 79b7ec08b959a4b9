"""An exception leaves compiled code as it would leave Python, in every build."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import numpy as np
import pytest

from netsim.core.jit.checked.build import BoundsCheckedMemory, BoundsCheckingRunner
from netsim.core.jit.compiled import (
    LazilyCompiledFunction,
    PythonCallback,
    call_at,
    call_python,
    entry_point,
    hot,
    releases_gil,
)
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import view_as_int64_array


def split(number: int) -> tuple[int, float]:
    assert number < 3, "too large"
    return number, number / 2


@entry_point
@hot
@releases_gil
def fill(cells: Any, count: int) -> float:
    total = 0.0
    for index in range(count):
        cells[index], half = split(index)
        total += half
    return total


@entry_point
@hot
@releases_gil
def read_around_callback(cells: Any, address: int) -> int:
    before = cells[0]
    call_python(address)
    cells[1] = 1
    return cells[0] - before


@LazilyCompiledFunction
def split_in_unit(cells: Any, number: int, _b: int, _c: int) -> int:
    return split(number)[0]


@entry_point
def store_from_unit(cells: Any, address: int, number: int) -> None:
    cells[0] = call_at(address, view_as_int64_array(cells), number, 0, 0)


class Owner:
    def __init__(self) -> None:
        self.cells = np.zeros(5, np.int64)

    def add(self) -> None:
        self.cells[0] += 7

    def refuse(self) -> None:
        raise MemoryError


@pytest.fixture(params=["fast", "checked", "reference"])
def call(request: pytest.FixtureRequest) -> Callable[..., Any]:
    if request.param == "checked":
        return partial(BoundsCheckingRunner().call, BoundsCheckedMemory({}))
    wrap = Interpreter() if request.param == "reference" else lambda function: function
    return lambda function, *args: wrap(function)(*args)


def test_failed_assertion_ends_all_callers_at_once(call: Callable[..., Any]) -> None:
    cells = np.full(5, -1)

    with pytest.raises(AssertionError, match="too large"):
        call(fill, cells, 5)

    assert cells.tolist() == [0, 1, 2, -1, -1]
    assert call(fill, cells, 3) == 1.5


def test_compiled_code_sees_what_a_callback_has_changed(call: Callable[..., Any]) -> None:
    owner = Owner()
    callback = PythonCallback(owner.add)

    assert call(read_around_callback, owner.cells, callback.address) == 7


def test_exception_of_a_callback_reaches_the_caller(call: Callable[..., Any]) -> None:
    owner = Owner()
    callback = PythonCallback(owner.refuse)

    with pytest.raises(MemoryError):
        call(read_around_callback, owner.cells, callback.address)

    assert not owner.cells.any()


def test_exception_passes_a_call_by_address(call: Callable[..., Any]) -> None:
    cells = np.zeros(1, np.int64)
    call(store_from_unit, cells, split_in_unit.address, 2)

    with pytest.raises(AssertionError, match="too large"):
        call(store_from_unit, cells, split_in_unit.address, 3)

    assert cells[0] == 2
