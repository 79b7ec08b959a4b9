"""Functions of Python that run as machine code: what Python calls of them is marked (`entry_point`), compiled with all that it calls when that happens
first, and kept on disk (`netsim.core.jit.code_cache`). `netsim.core.jit.statements` says what they may be made of."""

from __future__ import annotations

import ctypes
import inspect
import time
from collections.abc import Callable, Iterable
from functools import cached_property, update_wrapper
from typing import Any, NamedTuple

import numpy as np

from netsim.core.cache_dir import find_cache_problem, get_cache_dir
from netsim.core.jit import types as kinds
from netsim.core.jit.code_cache import load_cached_code, store_code
from netsim.core.jit.expressions import FLOOR_DIVMOD_IR, ExpressionEmitter, register_intrinsic
from netsim.core.jit.python_binding import (
    DTYPES_BY_LLVM_TYPE,
    ENTRY_SYMBOL,
    TYPE_MISMATCH,
    emit_python_entry,
    make_builtin_function,
)
from netsim.core.jit.statements import TranslatedFunction, translate_function
from netsim.core.jit.types import FLOAT, INT, UINT, VOID, CompileError, IrValue, JitType

#: Where compiled code is kept; None where nothing can be written, or others could.
CODE_CACHE_DIR = get_cache_dir("code")

#: Told once by commands when compiled code cannot be kept.
NO_CACHE_WARNING = (
    f"it cannot be kept ({find_cache_problem('code')}), so every start compiles anew; "
    "set NETSIM_CACHE_DIR to a folder of your own"
)

#: The kind of what Python gives, by its type.
_TYPE_BY_CLASS: dict[type, JitType] = {
    int: INT,
    bool: INT,
    float: FLOAT,
    np.int64: INT,
    np.uint64: UINT,
    np.float64: FLOAT,
}
#: By the type's letter, since its name takes microseconds, and dimensions.
_ARRAY_TYPES = {
    (np.dtype(one).char, dimensions): kinds.get_array_type(item, dimensions)
    for item, types in DTYPES_BY_LLVM_TYPE.items()
    for one in types
    for dimensions in range(1, 5)
}


def _infer_type(value: Any) -> JitType:
    """The kind of an argument that is no simple number."""
    if isinstance(value, np.ndarray):
        found = _ARRAY_TYPES.get((value.dtype.char, value.ndim))
        if found is None or not value.flags.c_contiguous:
            raise TypeError(f"an array of {value.dtype} is not compiled, nor one with gaps")
        return found
    if isinstance(value, ctypes.Structure):  # the view of a row
        return kinds.get_record_type(value.ROW)
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        fields = tuple(
            (name, _infer_field_type(one)) for name, one in zip(value._fields, value, strict=True)
        )
        _TYPE_BY_CLASS[type(value)] = kinds.NamedTupleType(type(value).__name__, "ptr", fields)
        return _TYPE_BY_CLASS[type(value)]
    raise TypeError(f"compiled functions know no {type(value).__name__}")


def _infer_field_type(value: Any) -> JitType:
    """The kind of what stands in a named tuple, which may be an array of rows, too."""
    if isinstance(value, np.ndarray) and value.dtype.metadata and value.flags.c_contiguous:
        return kinds.get_record_array_type(value.dtype.metadata["row"], value.ndim)
    return _infer_type(value)


class CompiledFunction:
    """A function of Python, ``__wrapped__``, that runs as machine code where Python calls it."""

    __wrapped__: Any

    def __init__(self, function: Callable[..., Any]) -> None:
        update_wrapper(self, function)
        self._ready: dict[Any, Callable[..., Any]] = {}  # by kinds and types of its arguments
        self._latest: Callable[..., Any] = lambda *args: TYPE_MISMATCH

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        if kwargs or self.__wrapped__.__kwdefaults__:
            bound = inspect.signature(self.__wrapped__).bind(*args, **kwargs)
            bound.apply_defaults()
            args = tuple(bound.arguments.values())
        found = self._latest(*args)
        if found is not TYPE_MISMATCH:
            return found
        given = tuple([_TYPE_BY_CLASS.get(type(one)) or _infer_type(one) for one in args])
        known = given, tuple(map(type, args))
        if known not in self._ready:
            self._ready[known] = make_builtin_function(self.compile(given), args)
        self._latest = self._ready[known]
        return self._latest(*args)

    def compile(self, given: tuple[JitType, ...]) -> int:
        """Load or compile it for arguments of these kinds: where the code is that Python calls."""
        return load_or_compile(CompileJob(self, given, emit_python_entry))[1]


def emit_native_entry(made: TranslatedFunction, given: tuple[JitType, ...]) -> tuple[str, str]:
    """What `call_at` calls: it always gives a whole number."""
    body = ExpressionEmitter({}, set())
    found = body.call(
        made.name, made.result, [IrValue(kind, f"%a{n}") for n, kind in enumerate(given)]
    )
    text = "0" if found.kind == VOID else body.whole(found).text
    taken = ", ".join(f"{kind.llvm} %a{number}" for number, kind in enumerate(given))
    lines = "\n".join(map(str, body.lines))
    return (
        f"define i64 @{ENTRY_SYMBOL}({taken}) nounwind {{\n{lines}\nret i64 {text}\n}}\n",
        INT.name,
    )


#: What instructions refer to: nothing more is known (0), and a loop of vector instructions (1).
LLVM_METADATA = """!0 = !{}
!1 = distinct !{!1, !2}
!2 = !{!"llvm.loop.vectorize.enable", i1 true}
"""
#: A range whose loop is made of vector instructions. Other loops are not looked at, which takes long.
vector_range = range


def build_module_ir(made: TranslatedFunction, entry: str) -> str:
    """All that a function needs, once."""
    found: dict[str, TranslatedFunction] = {}
    declared: set[str] = set()
    waiting = [made]
    while waiting:
        one = waiting.pop()
        if one.name not in found:
            found[one.name] = one
            declared |= one.declared
            waiting += one.called
    texts = [found[name].text for name in sorted(found)]
    return "\n".join([*sorted(declared), FLOOR_DIVMOD_IR, *texts, entry, LLVM_METADATA])


class CompileJob(NamedTuple):
    """A function to be compiled for arguments of some kinds, and who calls it: `from_python` or `emit_native_entry`."""

    function: CompiledFunction
    given: tuple[JitType, ...]
    way: Callable[[TranslatedFunction, tuple[JitType, ...]], tuple[str, str]]

    @property
    def key(self) -> str:
        """What tells its code from that of others."""
        kinds_given = " ".join(kind.name for kind in self.given)
        return f"{self.function.__wrapped__.__qualname__} {self.way.__name__} {kinds_given}"

    def kept(self) -> tuple[str, bytes] | None:
        """The name of what it gives and its machine code, if they are on disk."""
        return load_cached_code(self.function.__wrapped__, self.key, CODE_CACHE_DIR)

    def text(self) -> tuple[str, str]:
        """The name of what it gives, and all that LLVM needs. Raises `Mistake`."""
        made = translate_function(self.function.__wrapped__, self.given)
        text, result = self.way(made, self.given)
        return result, build_module_ir(made, text)

    def done(self, result: str, code: bytes) -> int:
        """Keep its machine code, and put it into memory: where it is."""
        from netsim.core.jit.llvm import load_object_code

        store_code(self.function.__wrapped__, self.key, CODE_CACHE_DIR, result, code)
        return load_object_code(code, ENTRY_SYMBOL)


#: What was compiled ahead: the name of what it gives, and where it is.
_precompiled: dict[tuple[Any, ...], tuple[str, int]] = {}


def load_or_compile(job: CompileJob) -> tuple[str, int]:
    """The name of what a function gives, and where its machine code is: from disk, or made now."""
    from netsim.core.jit.llvm import compile_ir, load_object_code

    if job in _precompiled:
        return _precompiled[job]
    found = job.kept()
    if found is not None:
        return found[0], load_object_code(found[1], ENTRY_SYMBOL)
    result, text = job.text()
    return result, job.done(result, compile_ir(text))


#: LLVM takes so many times as long as writing the text for it does.
LLVM_TIME_FACTOR = 25


def compile_ahead(
    jobs: Iterable[CompileJob], told: Callable[[float, float], None] | None = None
) -> None:
    """Compile what is not on disk yet, on all cores at once. ``told(share, left_s)``: how much of it is done, and about how long the rest takes."""
    from netsim.core.jit.llvm import compile_in_parallel, partition_by_core

    missing = [job for job in jobs if job not in _precompiled and job.kept() is None]
    if not missing:
        return
    began = time.perf_counter()
    results, texts = zip(*[job.text() for job in missing], strict=True)
    done, whole = 0, sum(map(len, texts))
    longest = max(sum(len(texts[place]) for place in share) for share in partition_by_core(texts))
    expected_s = LLVM_TIME_FACTOR * (time.perf_counter() - began) * longest / whole
    if told is not None:
        told(0.0, expected_s)
    for place, code in compile_in_parallel(texts):
        job = missing[place]
        _precompiled[job] = results[place], job.done(results[place], code)
        done += len(texts[place])
        if told is not None:
            told(done / whole, expected_s * (1 - done / whole))


def entry_point(function: Callable[..., Any]) -> Any:
    """What Python calls runs as machine code, with all that it calls."""
    return CompiledFunction(function)


def always_inline(function: Callable[..., Any]) -> Callable[..., Any]:
    """A function that is written into each of its callers: many arguments that are only stored cost more to pass than to store."""
    function.within = True  # type: ignore[attr-defined]
    return function


def wraps_at_64_bits(function: Callable[..., Any]) -> Callable[..., Any]:
    """Arithmetic that relies on 64 bits: `netsim.core.jit.interpreted` calls it compiled, since Python's numbers do not wrap."""
    function.wraps = True  # type: ignore[attr-defined]
    return function


class LazyUnit:
    """Compiled code of one feature, which other compiled code calls by its address (`call_at`) and so without knowing it: it is
    compiled, or loaded from disk, only where a run has the feature.

    ``function(memory, a, b, c)`` takes a pointer to integers and three numbers, and answers with a number.
    """

    #: Those whose machine code is known, by its place.
    at: dict[int, LazyUnit] = {}

    def __init__(self, function: Callable[..., Any]) -> None:
        self.code = CompiledFunction(function)
        self.job = CompileJob(
            self.code, (kinds.get_pointer_type("i64"), INT, INT, INT), emit_native_entry
        )

    @cached_property
    def address(self) -> int:
        """Where its machine code is; made now if that was not done before."""
        _, address = load_or_compile(self.job)
        LazyUnit.at[address] = self
        return address


def get_data_pointer(memory: Any) -> Any:
    """The address of an array's data, to be indexed with what is never negative. The array must stay alive as long as its pointer is used."""
    return memoryview(memory)


@register_intrinsic(get_data_pointer)
def _emit_data_pointer(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    kind = args[0].kind
    if not isinstance(kind, kinds.ArrayType):
        raise CompileError(f"{kind.name} is no array")
    return IrValue(kinds.get_pointer_type(kind.item), body.item(args[0], 0))


def call_at(address: int, memory: Any, a: Any, b: Any, c: Any) -> Any:
    """The answer of what stands at an address: a function of memory, or of its first record, and three numbers. Of plain Python, `netsim.core.jit.interpreted` calls it."""
    raise NotImplementedError


@register_intrinsic(call_at)
def _emit_call_at(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    function = body.do(f"inttoptr i64 {body.whole(args[0]).text} to ptr")
    given = ", ".join(f"i64 {body.whole(one).text}" for one in args[2:])
    return IrValue(INT, body.do(f"call i64 {function}(ptr {args[1].text}, {given})"))


def find_lowest_set_bit(number: Any) -> int:
    """The place of the lowest bit that is set in a number that is not 0: one instruction."""
    found = int(number) & (1 << 64) - 1
    return (found & -found).bit_length() - 1


@register_intrinsic(find_lowest_set_bit)
def _emit_lowest_set_bit(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    body.declare("llvm.cttz.i64", "i64", "i64", "i1")
    return IrValue(
        INT, body.do(f"call i64 @llvm.cttz.i64(i64 {body.whole(args[0]).text}, i1 true)")
    )


def prefetch(row: Any, lines: int) -> None:
    """So many cache lines from the begin of a row on will be needed soon. It may be no row at all: nothing is read."""


#: Cache lines at a time. Once the number of a call is known, LLVM keeps so many instructions and no branch.
MAX_PREFETCH_LINES = 8


@register_intrinsic(prefetch)
def _emit_prefetch(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    body.declare("llvm.prefetch.p0", "void", "ptr", "i32", "i32", "i32")
    end = f"prefetched.{body.number()}"
    for line in range(args[1].known or MAX_PREFETCH_LINES):
        place = body.do(f"getelementptr i8, ptr {args[0].text}, i64 {64 * line}")
        body.lines.append(f"call void @llvm.prefetch.p0(ptr {place}, i32 0, i32 2, i32 1)")
        more = body.do(f"icmp sgt i64 {args[1].text}, {line + 1}")
        body.lines.append(f"br i1 {more}, label %{end}.{line}, label %{end}\n{end}.{line}:")
    body.lines.append(f"br label %{end}\n{end}:")
    body.here = end
    return IrValue(VOID, "")
