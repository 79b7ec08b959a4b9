"""Compiled functions give what Python gives for the same source, and what cannot be compiled is told and never compiled wrongly."""

from __future__ import annotations

import math
from enum import IntEnum
from itertools import product
from typing import Any, Final, NamedTuple

import numpy as np
import pytest

from netsim.core.jit.compiled import entry_point, get_data_pointer
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import Row, float64_view_at, make_root_accessor
from netsim.core.jit.types import CompileError

NUMBERS = (-(1 << 40), -7, -3, -1, 0, 1, 2, 3, 8, 41, 1 << 40)


def _plainly(function: Any, *args: Any) -> Any:
    """The same source as ordinary Python."""
    return Interpreter()(function)(*args)


def two(a, b):  # type: ignore[no-untyped-def]
    return a // b, a % b


def weighted(number, weight=3, more=-1):  # type: ignore[no-untyped-def]
    return number * weight + more


@entry_point
def whole_numbers(a, b, found):  # type: ignore[no-untyped-def]
    if b != 0:
        found[0], found[1] = two(a, b)
    found[2] = a + b - 3 * a
    found[3] = a << 3 | b >> 2
    found[4] = (a & b) ^ ~b
    found[5] = min(a, b, 5)
    found[6] = max(a, b, -5)
    found[7] = abs(a) - -b
    found[8] = a < b
    found[9] = 0 <= a < b or not (a >= b and b)
    found[10] = a in (3, 8) or b not in (1, 2, a)
    found[11] = a and b
    found[12] = a or b
    found[13] = (b if a > 0 else -b) + (a == b)
    found[14] = a.bit_length()
    found[15] = weighted(a) + weighted(b, 5) + weighted(more=b, number=a)
    return a > b


@entry_point
def others(a, b, found):  # type: ignore[no-untyped-def]
    x, y = a / 7, float(b)
    found[0] = x * y - x
    found[1] = math.sqrt(abs(x)) + math.exp(-abs(y) / 1e9)
    found[2] = math.log(abs(y) + 1.5) * math.cos(x) + math.log1p(abs(x))
    found[3] = max(x, b) + min(a, y, 0.5)
    found[4] = np.rint(x) + int(x)
    found[5] = (1 if x < y else x) ** 2.0
    found[6] = 0.1 + 0.2
    found[7] = -x if x != y else np.inf


@pytest.mark.parametrize(("function", "kind"), [(whole_numbers, np.int64), (others, np.float64)])
def test_numbers_are_those_of_python(function: Any, kind: Any) -> None:
    for a, b in product(NUMBERS, NUMBERS):
        found, wanted = np.zeros(16, kind), np.zeros(16, kind)
        assert function(a, b, found) == _plainly(function, a, b, wanted)
        assert found.tolist() == wanted.tolist(), (a, b)


class Net(NamedTuple):
    """Arrays under names."""

    sizes: Any
    rates: Any


@entry_point
def loops(grid, net, first, last):  # type: ignore[no-untyped-def]
    steps = 0
    for n in range(last, first, -2):
        while n != 1:
            n = n // 2 if n % 2 == 0 else 3 * n + 1
            steps += 1
            if steps > 900:
                break
            if n % 5:
                continue
            grid[n % 3, -1] += n
    for weight in (1, 2, 4):
        net.sizes[weight] = len(net.rates) * weight
        if weight == 2:
            break
    part = net.rates[first:last]
    part[0] = len(part) / 2
    return steps


def test_loops_arrays_and_named_tuples() -> None:
    found = []
    for run in (loops, lambda *args: _plainly(loops, *args)):
        grid, net = np.zeros((3, 4), np.int64), Net(np.zeros(5, np.int64), np.zeros(40))
        found.append((run(grid, net, 1, 27), grid.tolist(), net.sizes.tolist(), net.rates.tolist()))
    assert found[0] == found[1]
    assert found[0][0] > 100


@entry_point
def no_quotient(a, b):  # type: ignore[no-untyped-def]
    return a // b + a % b


def test_what_a_processor_cannot_divide_is_0() -> None:
    assert no_quotient(5, 0) == 0
    assert no_quotient(-(1 << 63), -1) == 0


@entry_point
def text_of(n):  # type: ignore[no-untyped-def]
    return len(f"{n}")


@entry_point
def closure(n):  # type: ignore[no-untyped-def]
    def twice(k):  # type: ignore[no-untyped-def]
        return 2 * k

    return twice(n)


@entry_point
def mixed(n):  # type: ignore[no-untyped-def]
    return np.uint64(n) + n


@entry_point
def sometimes(n):  # type: ignore[no-untyped-def]
    if n:
        return 1
    return None


@entry_point
def unknown(memory, n):  # type: ignore[no-untyped-def]
    return len(get_data_pointer(memory)) + n


@entry_point
def misnamed(n):  # type: ignore[no-untyped-def]
    return weighted(n, height=2)


@pytest.mark.parametrize("function", [text_of, closure, mixed, sometimes, misnamed])
def test_what_cannot_be_compiled_is_told_with_its_place(function: Any) -> None:
    with pytest.raises(CompileError) as told:
        function(3)
    [place] = told.value.__notes__
    assert place.startswith(f"{__file__}, line ")
    assert place.endswith(f"in {function.__name__}")


def test_nobody_knows_where_a_pointer_ends() -> None:
    with pytest.raises(CompileError, match="nobody knows the length"):
        unknown(np.zeros(3, np.int64), 1)


def test_arrays_of_other_numbers_or_with_gaps_are_refused() -> None:
    with pytest.raises(TypeError, match="an array of int16"):
        whole_numbers(1, 2, np.zeros(14, np.int16))
    with pytest.raises(TypeError, match="with gaps"):
        whole_numbers(1, 2, np.zeros(28, np.int64)[::2])


@entry_point
def first_and_count(numbers, count):  # type: ignore[no-untyped-def]
    return numbers[0] * count


def test_each_call_is_made_for_what_it_is_given() -> None:
    """Of one function, in turns: what was compiled for other numbers would read them wrongly."""
    numbers = [np.array([7, 9], kind) for kind in (np.int64, np.int32, np.float64, np.int8)]
    for _ in range(2):
        for one, count in product(numbers, (3, 2.5, np.int64(3), np.float64(0.5), True)):
            found = first_and_count(one, count)
            assert found == 7 * count
            assert isinstance(found, float) == isinstance(one[0] * count, float)
    with pytest.raises(TypeError, match="gaps"):
        first_and_count(np.arange(8)[::2], 3)
    with pytest.raises(CompileError, match="takes 2 values, and is given 1"):
        first_and_count(numbers[0])


class Span(Row, line=False):
    first: int
    last: int


class Cell(Row, line=False):
    count: int
    span: Span


class Inner(NamedTuple):
    total: Span
    cells: Any


class Outer(NamedTuple):
    weights: Any
    inner: Inner


@entry_point
def add_up(outer):  # type: ignore[no-untyped-def]
    cells = outer.inner.cells
    for a in range(len(cells)):
        for b in range(cells.shape[1]):
            cells[a, b].span.last += outer.weights[b] * cells[a, b].count
            outer.inner.total.last += cells[a, b].span.last
    return cells[-1, -1].span.last


@pytest.mark.parametrize("function", [add_up, Interpreter()(add_up)], ids=["compiled", "plain"])
def test_named_tuples_hold_rows_arrays_of_rows_and_other_tuples(function: Any) -> None:
    outer = Outer(np.array([1, 10, 100]), Inner(Span.one(last=5), Cell.array(2, 3)))
    outer.inner.cells["count"] = [[1, 2, 3], [4, 5, 6]]
    assert function(outer) == 600
    assert outer.inner.cells["span"]["last"].tolist() == [[1, 20, 300], [4, 50, 600]]
    assert (outer.inner.total.first, outer.inner.total.last) == (0, 980)
    assert not outer.inner.cells["span"]["first"].any()


class Counter(Row):
    """A count, and the address of floats."""

    count: int
    floats: int


@entry_point
def count_on(counter, more):  # type: ignore[no-untyped-def]
    counter.count += more
    float64_view_at(counter.floats)[1] = counter.count / 2


def test_python_hands_over_a_row_as_it_sees_it() -> None:
    memory, floats = np.zeros(Counter.WIDTH, np.int64), np.zeros(2)
    counter = make_root_accessor(Counter)(memory)
    counter.floats = floats.ctypes.data
    count_on(counter, 3)
    _plainly(count_on, counter, 4)
    assert (memory[0], floats[1]) == (7, 3.5)


NOT_FOUND: Final = -1


class Scale(IntEnum):
    DOUBLE = 2


def scale(value: int, *, negate: bool, double: bool = True) -> int:
    result: int = value * Scale.DOUBLE if double else value
    return -result if negate else result


@entry_point
def scale_positive(value: int, *, negate: bool = False) -> int:
    if value <= 0:
        return NOT_FOUND
    return scale(value, negate=negate) + scale(value, double=False, negate=False)


@pytest.mark.parametrize("function", [scale_positive, Interpreter()(scale_positive)])
def test_annotations_constants_and_keyword_only_arguments_are_supported(function: Any) -> None:
    assert function(0) == NOT_FOUND
    assert function(5) == 15
    assert function(5, negate=True) == -5
