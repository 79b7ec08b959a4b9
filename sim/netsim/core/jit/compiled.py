"""Decorators that compile Python functions to machine code, and the intrinsics they can call.

An `@entry_point` is compiled on its first call, together with every function that it calls, and the
result is cached on disk. `netsim.core.jit.statements` describes the supported subset of Python.
"""

from __future__ import annotations

import ctypes
import inspect
import threading
import weakref
from collections.abc import Callable
from contextvars import ContextVar
from functools import update_wrapper
from typing import Any, NamedTuple, TypeVar, cast

import numpy as np

from netsim.core.cache_dir import find_readable_cache_dir, get_or_create_cache_dir
from netsim.core.jit import types as jit_types
from netsim.core.jit.backend import load_llvm
from netsim.core.jit.code_cache import hash_module_and_imports, load_cached_code, store_cached_code
from netsim.core.jit.exceptions import PYTHON_CALLS_IR, RAISED_RESULT
from netsim.core.jit.expressions import FLOOR_DIVMOD_IR, ExpressionEmitter
from netsim.core.jit.intrinsics import register_intrinsic
from netsim.core.jit.python_binding import (
    DTYPE_BY_LLVM_TYPE,
    ENTRY_WRAPPER_SYMBOL_NAME,
    TYPE_MISMATCH_SENTINEL,
    emit_wrapper_for_python_callers,
    make_builtin_function,
)
from netsim.core.jit.statements import (
    EmitterClass,
    FunctionEmitter,
    TranslatedFunction,
    translate_function,
)
from netsim.core.jit.types import FLOAT, INT, UINT, VOID, CompileError, IrValue, JitType

_FunctionT = TypeVar("_FunctionT", bound=Callable[..., Any])

#: The directory of the code cache, or None if there is no private, writable one.
CODE_CACHE_DIR = get_or_create_cache_dir("code")
#: Without one, a cache that was filled earlier is still read, as in a container image.
READ_ONLY_CODE_DIR = None if CODE_CACHE_DIR else find_readable_cache_dir("code")

#: If set, it gets the function and the arguments whenever Python passes memory to an entry point.
call_interceptor: ContextVar[Callable[..., Any] | None] = ContextVar("interceptor", default=None)

#: The JIT type of an argument, by its Python class. Named tuple classes are added on first use.
_JIT_TYPE_BY_PYTHON_CLASS: dict[type, JitType] = {
    int: INT,
    bool: INT,
    float: FLOAT,
    np.int64: INT,
    np.uint64: UINT,
    np.float64: FLOAT,
}
#: Array types by dtype character and dimensions. Looking up `dtype.name` would take microseconds.
_ARRAY_TYPE_BY_DTYPE_AND_NDIM = {
    (np.dtype(dtype).char, dimensions): jit_types.get_array_type(item, dimensions)
    for item, dtype in DTYPE_BY_LLVM_TYPE.items()
    for dimensions in range(1, 5)
}


def _infer_type(value: Any) -> JitType:
    """Return the compiler's type for a NumPy array, a `Row` struct or a named tuple."""
    if isinstance(value, np.ndarray):
        array_type = _ARRAY_TYPE_BY_DTYPE_AND_NDIM.get((value.dtype.char, value.ndim))
        if array_type is None or not value.flags.c_contiguous:
            raise TypeError(
                f"this {value.dtype} array has an unsupported dtype or is not contiguous"
            )
        return array_type
    if isinstance(value, ctypes.Structure):  # A view of a `Row`.
        return jit_types.get_record_type(value.ROW)
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        fields = tuple(
            (name, _infer_field_type(item)) for name, item in zip(value._fields, value, strict=True)
        )
        _JIT_TYPE_BY_PYTHON_CLASS[type(value)] = jit_types.NamedTupleType(
            type(value).__name__, "ptr", fields
        )
        return _JIT_TYPE_BY_PYTHON_CLASS[type(value)]
    raise TypeError(f"compiled functions do not accept a {type(value).__name__}")


def _infer_field_type(value: Any) -> JitType:
    """Return the compiler's type for a value that is stored in a field of a named tuple.

    Unlike a direct argument, such a value can also be an array of `Row` structs.
    """
    if isinstance(value, np.ndarray) and value.dtype.metadata and value.flags.c_contiguous:
        return jit_types.get_record_array_type(value.dtype.metadata["row"], value.ndim)
    return _infer_type(value)


class CompiledFunction:
    """A callable that compiles a function once for each combination of argument types."""

    __wrapped__: Any

    def __init__(
        self, function: Callable[..., Any], emitter_class: EmitterClass = FunctionEmitter
    ) -> None:
        update_wrapper(self, function)
        self.emitter_class = emitter_class
        self.unload()

    def unload(self) -> None:
        """Let the next call load the machine code again. Calls in progress go on."""
        #: The address at which other compiled code can call it, if that is loaded.
        self.native_address = 0
        # Keyed by the JIT types and classes of the arguments.
        self._specializations: dict[Any, Callable[..., Any]] = {}
        self._latest: Callable[..., Any] = lambda *args: TYPE_MISMATCH_SENTINEL

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        """Run the function as machine code, compiling it first if the argument types are new.

        The version that was used last is tried first, because it checks the argument types quickly.
        """
        if kwargs or self.__wrapped__.__kwdefaults__:
            bound = inspect.signature(self.__wrapped__).bind(*args, **kwargs)
            bound.apply_defaults()
            args = tuple(bound.arguments.values())
        interceptor = call_interceptor.get()
        if interceptor is not None and self._takes_memory_without_checks(args):
            return interceptor(self, *args)
        result = self._latest(*args)
        if result is not TYPE_MISMATCH_SENTINEL:
            return result
        arg_types = tuple(
            [_JIT_TYPE_BY_PYTHON_CLASS.get(type(item)) or _infer_type(item) for item in args]
        )
        signature = arg_types, tuple(map(type, args))
        with COMPILER_LOCK:
            if signature not in self._specializations:
                job = CompileJob(self, arg_types, emit_wrapper_for_python_callers)
                self._specializations[signature] = make_builtin_function(load_or_compile(job), args)
            self._latest = function = self._specializations[signature]
        return function(*args)  # Another thread may already have replaced `_latest`.

    def _takes_memory_without_checks(self, args: tuple[Any, ...]) -> bool:
        takes_only_numbers = all(isinstance(item, int | float | np.number) for item in args)
        return self.emitter_class is FunctionEmitter and not takes_only_numbers


def emit_wrapper_for_native_callers(
    function: TranslatedFunction, arg_types: tuple[JitType, ...]
) -> str:
    """Return the LLVM IR of a wrapper through which other compiled code calls a function.

    The wrapper is called with `call_at`. It returns 0 if the function has no return value.
    """
    body = ExpressionEmitter({}, set())
    args = [IrValue(kind, f"%a{n}") for n, kind in enumerate(arg_types)]
    result, has_raised = body.emit_call(function, args)
    number = "0" if result.kind == VOID else body.to_int(result).text
    returned = body.emit(f"select i1 {has_raised}, i64 {RAISED_RESULT}, i64 {number}")
    parameters = ", ".join(f"{arg.kind.llvm} {arg.text}" for arg in args)
    lines = "\n".join(map(str, body.lines))
    return (
        f"define i64 @{ENTRY_WRAPPER_SYMBOL_NAME}({parameters}) nounwind "
        f"{{\n{lines}\nret i64 {returned}\n}}\n"
    )


#: Metadata that instructions refer to: !0 is an empty node, and !1 marks a loop for vectorization.
LLVM_METADATA = """!0 = !{}
!1 = distinct !{!1, !2}
!2 = !{!"llvm.loop.vectorize.enable", i1 true}
"""
#: A `range` whose loop LLVM vectorizes. It skips all other loops, which saves compile time.
vector_range = range


def build_module_ir(function: TranslatedFunction, entry_ir: str) -> str:
    """Return the IR of an LLVM module that contains a function and everything that it calls.

    `entry_ir` is the IR of the wrapper through which the function is called from outside.
    """
    functions: dict[str, TranslatedFunction] = {}
    declared = {"declare i64 @llvm.cttz.i64(i64, i1)"}  # For `FLOOR_DIVMOD_IR`.
    pending = [function]
    while pending:
        callee = pending.pop()
        if callee.name not in functions:
            functions[callee.name] = callee
            declared |= callee.declarations
            pending += callee.callees
    texts = [functions[name].text for name in sorted(functions)]
    return "\n".join([*sorted(declared), FLOOR_DIVMOD_IR, *texts, entry_ir, LLVM_METADATA])


class CompileJob(NamedTuple):
    """A request to compile one function for one combination of argument types.

    Attributes:
        function: The function.
        arg_types: The types of its arguments.
        emit_entry_wrapper_ir: `emit_wrapper_for_python_callers` or
            `emit_wrapper_for_native_callers`, depending on the caller.
        is_baseline: Whether a `hot` function is left unoptimized. See `netsim.core.jit.tiers`.
    """

    function: CompiledFunction
    arg_types: tuple[JitType, ...]
    emit_entry_wrapper_ir: Callable[[TranslatedFunction, tuple[JitType, ...]], str]
    is_baseline: bool = False

    @property
    def baseline(self) -> CompileJob:
        """The job for the same function without optimization."""
        return self._replace(is_baseline=True) if self.is_hot else self

    @property
    def is_hot(self) -> bool:
        """Whether the code is optimized. See `hot`."""
        return hasattr(self.function.__wrapped__, "is_hot") and not self.is_baseline

    @property
    def cache_key(self) -> str:
        """The job's key in the code cache: function, wrapper, types, level and compiler."""
        compiler_modules = (__name__, self.function.emitter_class.__module__)
        type_names = " ".join(kind.name for kind in self.arg_types)
        return (
            f"{self.function.__wrapped__.__qualname__} {self.emit_entry_wrapper_ir.__name__} "
            f"{type_names} {self.is_hot} {' '.join(map(hash_module_and_imports, compiler_modules))}"
        )

    def find_code(self) -> bytes | None:
        """Return the object code from memory or from the code cache, or None if there is none."""
        if self in _object_code_by_job:
            return _object_code_by_job[self]
        directory = CODE_CACHE_DIR or READ_ONLY_CODE_DIR
        return load_cached_code(self.function.__wrapped__, self.cache_key, directory)

    def store(self, object_code: bytes) -> None:
        """Keep the compiled object code, for this process and for later ones."""
        _object_code_by_job[self] = object_code
        store_cached_code(self.function.__wrapped__, self.cache_key, CODE_CACHE_DIR, object_code)

    def generate_ir(self) -> str:
        """Translate the Python function and everything that it calls to the text of an LLVM module.

        Raises:
            CompileError: The function uses unsupported Python.
        """
        translated = translate_function(
            self.function.__wrapped__, self.arg_types, self.function.emitter_class
        )
        ir = build_module_ir(translated, self.emit_entry_wrapper_ir(translated, self.arg_types))
        return ir if self.is_hot else f"{load_llvm().UNOPTIMIZED_MODULE_HEADER}{ir}"


#: What this process has compiled. It is kept in memory because the code cache may be unavailable.
_object_code_by_job: dict[CompileJob, bytes] = {}
#: The jobs whose baseline code is in use.
_awaited_jobs: set[CompileJob] = set()

#: The compiler's caches of types and translated functions are not thread-safe.
COMPILER_LOCK = threading.RLock()


def load_or_compile(job: CompileJob) -> int:
    """Load a function's machine code, compiling it if it is not cached, and return its address."""
    with COMPILER_LOCK:
        object_code = job.find_code()
        if object_code is None and job.is_hot:
            object_code = job.baseline.find_code()
            if object_code is not None:
                _awaited_jobs.add(job)
        if object_code is None:
            object_code = _compile(job)
            job.store(object_code)
        return int(load_llvm().load_object_code(object_code, ENTRY_WRAPPER_SYMBOL_NAME))


def _compile(job: CompileJob) -> bytes:
    ir = job.generate_ir()
    try:
        return bytes(load_llvm().compile_ir(ir))
    except RuntimeError as error:
        code = job.function.__wrapped__.__code__
        invalid = CompileError(f"the generated LLVM IR is invalid: {error}")
        invalid.add_note(f"{code.co_filename}, line {code.co_firstlineno}, in {code.co_name}")
        raise invalid from None


def adopt_optimized_code() -> None:
    """Let the functions that run on baseline code change over, if their optimized code is ready."""
    if not _awaited_jobs:
        return
    with COMPILER_LOCK:
        for job in [each for each in _awaited_jobs if each.find_code()]:
            _awaited_jobs.remove(job)
            job.function.unload()


def entry_point(function: _FunctionT) -> _FunctionT:
    """Decorate a function so that calls from Python run it as machine code.

    The functions that it calls need no decorator. It can return one number, a bool or nothing.
    """
    return cast(_FunctionT, CompiledFunction(function))


def hot(function: _FunctionT) -> _FunctionT:
    """Mark an entry point in which runs spend time, so that it is optimized with all that it calls.

    Other entry points compile about 10x faster, and run about 2x slower. Apply it below
    `@entry_point`, or to the function of a `LazilyCompiledFunction`.
    """
    function.is_hot = True  # type: ignore[attr-defined]
    return function


def always_inline(function: _FunctionT) -> _FunctionT:
    """Mark a compiled function to be inlined into all its callers.

    Use this for functions whose main cost is passing the arguments.
    """
    function.always_inline = True  # type: ignore[attr-defined]
    return function


def releases_gil(function: _FunctionT) -> _FunctionT:
    """Mark an entry point that lets other Python threads run while its machine code runs.

    Apply it below `@entry_point`. No other thread may use the function's arguments meanwhile.
    """
    function.releases_gil = True  # type: ignore[attr-defined]
    return function


def wraps_at_64_bits(function: _FunctionT) -> _FunctionT:
    """Mark a function that relies on 64-bit integer overflow.

    Python integers do not overflow, so the function runs as machine code even when the code around
    it is interpreted.
    """
    function.wraps_at_64_bits = True  # type: ignore[attr-defined]
    return function


def accesses_free_rows(function: _FunctionT) -> _FunctionT:
    """Mark a function that deliberately reads freed table records, such as a full table scan.

    Runtime checks then allow that in this function, but not in its callees, and not through an ID
    that was kept in a row.
    """
    function.accesses_free_rows = True  # type: ignore[attr-defined]
    return function


def follows_stale_ids(function: _FunctionT) -> _FunctionT:
    """Mark a function on which no result depends, so that it may read any row, as to prefetch."""
    function.follows_stale_ids = True  # type: ignore[attr-defined]
    return function


def reads_foreign_memory(function: _FunctionT) -> _FunctionT:
    """Mark a function that reads an array by its address, whose size runtime checks cannot know."""
    function.reads_foreign_memory = True  # type: ignore[attr-defined]
    return function


class LazilyCompiledFunction:
    """Decorator for a function that is compiled separately, and only if a simulation needs it.

    It is meant for optional features. Other compiled code calls the function by its address with
    `call_at`, and so does not include its code. The function must take a pointer and three
    integers, and return an integer or nothing.

    Args:
        function: The function.
        root_row: The `Row` class that the pointer refers to. By default it points to integers.
    """

    #: The units whose address has been handed out.
    instances_by_code_address: dict[int, LazilyCompiledFunction] = {}

    def __init__(self, function: Callable[..., Any], root_row: type | None = None) -> None:
        self.code = CompiledFunction(function)
        pointer = (
            jit_types.get_record_type(root_row) if root_row else jit_types.get_pointer_type("i64")
        )
        self.job = CompileJob(self.code, (pointer, INT, INT, INT), emit_wrapper_for_native_callers)

    @property
    def address(self) -> int:
        """The address of the machine code, which stays valid. The first access loads it."""
        with COMPILER_LOCK:
            if not self.code.native_address:
                self.code.native_address = load_or_compile(self.job)
                LazilyCompiledFunction.instances_by_code_address[self.code.native_address] = self
            return self.code.native_address


def call_at(address: int, memory: Any, a: Any, b: Any, c: Any) -> Any:
    """Call the compiled function at a memory address, and return its integer result.

    The function, usually a `LazilyCompiledFunction`, receives `memory` and the integers `a`, `b`
    and `c`. `memory` points to the start of the shared int64 array. This Python body is only a
    stub, which the compiler and the interpreter each replace.
    """
    raise NotImplementedError


@register_intrinsic(call_at)
def _emit_indirect_call(body: FunctionEmitter, args: list[IrValue]) -> IrValue:
    function = body.emit(f"inttoptr i64 {body.to_int(args[0]).text} to ptr")
    operands = ", ".join(f"i64 {body.to_int(arg).text}" for arg in args[2:])
    result = body.emit(f"call i64 {function}(ptr {args[1].text}, {operands})")
    body.emit_return_if_raised(body.emit(f"icmp eq i64 {result}, {RAISED_RESULT}"))
    return IrValue(INT, result)


class PythonCallback:
    """A method without arguments that compiled code can call with `call_python`.

    It does not keep the method's object alive, so that the object can own it without a cycle.

    Attributes:
        address: The argument for `call_python`. It is valid as long as this object lives.
    """

    def __init__(self, method: Callable[[], None]) -> None:
        self._method = weakref.WeakMethod(method)
        self.address = id(self)

    def __call__(self) -> None:
        """Call the method, if its object still exists."""
        if method := self._method():
            method()


def call_python(address: int) -> None:
    """Call a `PythonCallback`. If it raises, so does the entry point from which this was called.

    The callback may change the memory of its callers, but must not move any of it.
    """
    ctypes.cast(int(address), ctypes.py_object).value()


@register_intrinsic(call_python)
def _emit_python_call(body: FunctionEmitter, args: list[IrValue]) -> IrValue:
    body.declarations.add(PYTHON_CALLS_IR)
    body.emit_return_if_raised(body.emit(f"call i1 @call_python(i64 {args[0].text})"))
    return IrValue(VOID, "")


def find_lowest_set_bit(number: Any) -> int:
    """Return the index of the lowest set bit of a nonzero integer, in one CPU instruction."""
    bits = int(number) & (1 << 64) - 1
    return (bits & -bits).bit_length() - 1


@register_intrinsic(find_lowest_set_bit)
def _emit_lowest_set_bit(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    body.declare("llvm.cttz.i64", "i64", "i64", "i1")
    return IrValue(
        INT, body.emit(f"call i64 @llvm.cttz.i64(i64 {body.to_int(args[0]).text}, i1 true)")
    )


def prefetch(row: Any, lines: int) -> None:
    """Ask the CPU to load the first `lines` cache lines of a `Row` struct into its cache.

    This is only a hint, so an invalid address is harmless. In interpreted code it does nothing.
    """


#: The maximum for one `prefetch`. LLVM removes the branches if the count is a constant.
MAX_PREFETCH_CACHE_LINES = 8


@register_intrinsic(prefetch)
def _emit_prefetch(body: ExpressionEmitter, args: list[IrValue]) -> IrValue:
    body.declare("llvm.prefetch.p0", "void", "ptr", "i32", "i32", "i32")
    end = f"prefetched.{body.next_id()}"
    for line in range(args[1].known or MAX_PREFETCH_CACHE_LINES):
        address = body.emit(f"getelementptr i8, ptr {args[0].text}, i64 {64 * line}")
        body.lines.append(f"call void @llvm.prefetch.p0(ptr {address}, i32 0, i32 2, i32 1)")
        has_more = body.emit(f"icmp sgt i64 {args[1].text}, {line + 1}")
        body.lines.append(f"br i1 {has_more}, label %{end}.{line}, label %{end}\n{end}.{line}:")
    body.lines.append(f"br label %{end}\n{end}:")
    body.current_label = end
    return IrValue(VOID, "")
