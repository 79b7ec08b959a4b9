"""Only hot entry points are optimized, and both kinds of code give the same results."""

from __future__ import annotations

from collections.abc import Callable
from types import FunctionType

from netsim.core.jit import compiled, llvm
from netsim.core.jit.python_binding import emit_wrapper_for_python_callers
from netsim.core.jit.types import INT


def add_one(number: int) -> int:
    return number + 1


def count_up(limit: int) -> int:
    total = 0
    for _ in range(limit):
        total = add_one(total)
    return total


hot_count_up = compiled.hot(FunctionType(count_up.__code__, globals()))


def create_job(function: Callable[[int], int]) -> compiled.CompileJob:
    return compiled.CompileJob(
        compiled.CompiledFunction(function), (INT,), emit_wrapper_for_python_callers
    )


def test_only_hot_code_has_its_calls_inlined() -> None:
    hot, other = (llvm.compile_ir(create_job(f).generate_ir()) for f in (hot_count_up, count_up))

    assert (b"add_one" in hot, b"add_one" in other) == (False, True)


def test_each_kind_of_code_has_its_own_place_in_the_cache() -> None:
    assert create_job(hot_count_up).cache_key != create_job(count_up).cache_key


def test_both_kinds_agree_with_python() -> None:
    assert [compiled.entry_point(f)(7) for f in (hot_count_up, count_up)] == [7, 7]
