"""Compiled functions return what Python returns, and unsupported code raises an error."""

from __future__ import annotations

import math
from enum import IntEnum
from itertools import product
from typing import Any, Final, NamedTuple

import numpy as np
import pytest

from netsim.core.jit.compiled import entry_point
from netsim.core.jit.interpreted import Interpreter
from netsim.core.jit.records import (
    LinkedQueueHeadAndTail,
    Row,
    float64_view_at,
    init_row,
    make_root_struct_accessor,
    view_as_int64_array,
)
from netsim.core.jit.types import CompileError

NUMBERS = (-(1 << 40), -7, -3, -1, 0, 1, 2, 3, 8, 41, 1 << 40)


def interpret(function: Any, *args: Any) -> Any:
    """Run a compiled function as ordinary Python."""
    return Interpreter()(function)(*args)


def floor_divmod(a, b):
    return a // b, a % b


def weigh(number, weight=3, offset=-1):
    return number * weight + offset


@entry_point
def compute_with_integers(a, b, actual):
    if b != 0:
        actual[0], actual[1] = floor_divmod(a, b)
    actual[2] = a + b - 3 * a
    actual[3] = a << 3 | b >> 2
    actual[4] = (a & b) ^ ~b
    actual[5] = min(a, b, 5)
    actual[6] = max(a, b, -5)
    actual[7] = abs(a) - -b
    actual[8] = a < b
    actual[9] = 0 <= a < b or not (a >= b and b)
    actual[10] = a in (3, 8) or b not in (1, 2, a)
    actual[11] = a and b
    actual[12] = a or b
    actual[13] = (b if a > 0 else -b) + (a == b)
    actual[14] = a.bit_length()
    actual[15] = weigh(a) + weigh(b, 5) + weigh(offset=b, number=a)
    return a > b


@entry_point
def compute_with_floats(a, b, actual):
    x = a / 7
    y = float(b)
    actual[0] = x * y - x
    actual[1] = math.sqrt(abs(x)) + math.exp(-abs(y) / 1e9)
    actual[2] = math.log(abs(y) + 1.5) * math.cos(x) + math.log1p(abs(x))
    actual[3] = max(x, float(b)) + min(1, y, 0.5)
    actual[4] = np.rint(x) + int(x)
    actual[5] = (1 if x < y else x) ** 2.0
    actual[6] = 0.1 + 0.2
    actual[7] = -x if x != y else np.inf


@pytest.mark.parametrize(
    ("function", "kind"), [(compute_with_integers, np.int64), (compute_with_floats, np.float64)]
)
def test_arithmetic_matches_python(function: Any, kind: Any) -> None:
    for a, b in product(NUMBERS, NUMBERS):
        actual = np.zeros(16, kind)
        expected = np.zeros(16, kind)
        assert function(a, b, actual) == interpret(function, a, b, expected)
        assert actual.tolist() == expected.tolist(), (a, b)


class Net(NamedTuple):
    """A named tuple of arrays."""

    sizes: Any
    rates: Any


@entry_point
def run_loops(grid, net, first, last):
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


def test_loops_arrays_and_named_tuples_match_python() -> None:
    actual = []
    for run in (run_loops, lambda *args: interpret(run_loops, *args)):
        grid = np.zeros((3, 4), np.int64)
        net = Net(np.zeros(5, np.int64), np.zeros(40))
        actual.append(
            (run(grid, net, 1, 27), grid.tolist(), net.sizes.tolist(), net.rates.tolist())
        )
    assert actual[0] == actual[1]
    assert actual[0][0] > 100


@entry_point
def add_quotient_and_remainder(a, b):
    return a // b + a % b


def test_division_by_zero_returns_zero_and_overflow_wraps_around() -> None:
    assert add_quotient_and_remainder(5, 0) == 0
    assert add_quotient_and_remainder(-(1 << 63), -1) == -(1 << 63)


@entry_point
def use_f_string(n):
    return len(f"{n}")


@entry_point
def use_closure(n):
    def twice(k):
        return 2 * k

    return twice(n)


@entry_point
def mix_signedness(n):
    return np.uint64(n) + n


@entry_point
def return_none(n):
    if n:
        return 1
    return None


@entry_point
def take_pointer_length(memory, n):
    return len(view_as_int64_array(memory)) + n


@entry_point
def pass_unknown_keyword(n):
    return weigh(n, height=2)


@pytest.mark.parametrize(
    "function", [use_f_string, use_closure, mix_signedness, return_none, pass_unknown_keyword]
)
def test_unsupported_code_raises_error_with_file_and_line(function: Any) -> None:
    with pytest.raises(CompileError) as raised:
        function(3)
    [location] = raised.value.__notes__
    assert location.startswith(f"{__file__}, line ")
    assert location.endswith(f"in {function.__name__}")


def test_length_of_pointer_is_compile_error() -> None:
    with pytest.raises(CompileError, match="has no length"):
        take_pointer_length(np.zeros(3, np.int64), 1)


def test_unsupported_dtype_and_strided_array_are_rejected() -> None:
    with pytest.raises(TypeError, match="int16"):
        compute_with_integers(1, 2, np.zeros(14, np.int16))
    with pytest.raises(TypeError, match="not contiguous"):
        compute_with_integers(1, 2, np.zeros(28, np.int64)[::2])


@entry_point
def multiply_first(numbers, count):
    return numbers[0] * count


@pytest.mark.slow
def test_function_is_specialized_for_each_argument_type() -> None:
    """Alternating argument types must each select their own specialization."""
    numbers = [np.array([7, 9], kind) for kind in (np.int64, np.int32, np.float64, np.int8)]
    for _ in range(2):
        for array, count in product(numbers, (3, 2.5, np.int64(3), np.float64(0.5), True)):
            actual = multiply_first(array, count)
            assert actual == 7 * count
            assert isinstance(actual, float) == isinstance(array[0] * count, float)
    with pytest.raises(TypeError, match="not contiguous"):
        multiply_first(np.arange(8)[::2], 3)
    with pytest.raises(CompileError, match="takes 2 arguments but was given 1"):
        multiply_first(numbers[0])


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
def add_up(outer):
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
def increment_counter(counter, offset):
    counter.count += offset
    float64_view_at(counter.floats)[1] = counter.count / 2


def test_row_view_is_shared_between_python_and_compiled_code() -> None:
    memory = np.zeros(Counter.WIDTH, np.int64)
    floats = np.zeros(2)
    counter = make_root_struct_accessor(Counter)(memory)
    counter.floats = floats.ctypes.data
    increment_counter(counter, 3)
    interpret(increment_counter, counter, 4)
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


class Mailbox(Row, line=False):
    """A row with a nested queue between two plain fields."""

    owner_id: int
    letters: LinkedQueueHeadAndTail
    is_open: int


def open_mailbox(mailbox, owner_id):
    init_row(mailbox, owner_id=owner_id, letters=-1, is_open=owner_id > 0)


@pytest.mark.parametrize("function", [open_mailbox, entry_point(open_mailbox)])
def test_init_row_sets_given_fields_and_clears_the_others(function: Any) -> None:
    mailbox = Mailbox.one()
    mailbox.letters.tail = 9
    function(mailbox, 7)
    assert np.frombuffer(mailbox, Mailbox.DTYPE).tolist() == [(7, (-1, 0), 1)]


@entry_point
def pass_keyword_to_max(n):
    return max(n, 1, default=2)


def test_keyword_argument_of_builtin_is_compile_error() -> None:
    with pytest.raises(CompileError, match="keyword"):
        pass_keyword_to_max(3)
