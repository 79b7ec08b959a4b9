"""Compiles LLVM IR to object code, in parallel where possible, and loads it into the process.

A `Helper` runs this file as a script in another process, which reads a pickled list
of modules from standard input, and writes the object code of each to standard output.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import ctypes
import math
import os
import pickle
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache
from queue import SimpleQueue
from typing import Any

from llvmlite import binding as llvm

#: llvmlite's memory manager reserves no room for the addresses of external functions, and aborts if
#: it then needs some. Any writable variable makes it reserve a page, which holds hundreds of them.
WRITABLE_DATA_SECTION_LLVM_IR = "\n@writable_data = global i64 0\n"
#: A module that starts with this comment is compiled with almost no optimization.
UNOPTIMIZED_MODULE_HEADER = "; unoptimized\n"
#: Such a module takes about this fraction of the time to compile.
UNOPTIMIZED_COST_FRACTION = 0.1


def create_target_machine(*, optimizes: bool = True) -> Any:
    """Create the LLVM target machine for which code is compiled.

    It targets a generic CPU level instead of this exact CPU, so that a wheel can ship the code.
    """
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    llvm.initialize_native_asmparser()
    # Python and the C library can be loaded at any distance from the code that calls them. With the
    # small code model, LLVM's linker bridges that distance reliably only for ELF objects.
    triple = llvm.get_process_triple()
    code_model = "large" if "apple" in triple else "small"
    target = llvm.Target.from_triple(f"{triple}-elf" if "windows" in triple else triple)
    level = 2 if optimizes else 0
    return target.create_target_machine(
        cpu=get_cpu_feature_level(), opt=level, reloc="pic", codemodel=code_model, jit=True
    )


@cache
def get_cpu_feature_level() -> str:
    """Return the name of the instruction set level to compile for on this CPU.

    It is `x86-64-v3` if the CPU supports that level. Otherwise it is an empty string, which makes
    LLVM use only the basic instructions of the architecture.
    """
    try:
        features = llvm.get_host_cpu_features()
    except RuntimeError:  # LLVM cannot list the features on some ARM systems.
        return ""
    v3_features = ("avx2", "bmi", "bmi2", "f16c", "fma", "lzcnt", "movbe")
    return "x86-64-v3" if all(features.get(name) for name in v3_features) else ""


def compile_ir(ir: str) -> bytes:
    """Compile an LLVM module to an object file. See also `UNOPTIMIZED_MODULE_HEADER`.

    Optimization level 2 and automatic vectorization are off. They add a third to the compile time
    and do not make this code faster.

    Raises:
        RuntimeError: The IR is invalid. Without verification, LLVM might crash or miscompile it.
    """
    optimizes = not ir.startswith(UNOPTIMIZED_MODULE_HEADER)
    machine = create_target_machine(optimizes=optimizes)
    module = llvm.parse_assembly(ir + WRITABLE_DATA_SECTION_LLVM_IR)
    module.triple = machine.triple
    module.data_layout = str(machine.target_data)
    module.verify()
    options = llvm.create_pipeline_tuning_options(speed_level=1)
    # llvmlite warns that LLVM 22 can miscompile addresses from `inttoptr` in unrolled loops.
    options.loop_vectorization = options.slp_vectorization = options.loop_unrolling = False
    builder = llvm.create_pass_builder(machine, options)
    passes = builder.getModulePassManager() if optimizes else _create_minimal_passes()
    passes.run(module, builder)
    object_code: bytes = machine.emit_object(module)
    return object_code


def _create_minimal_passes() -> Any:
    """Return the few cheap passes that keep variables in registers and obey `@always_inline`."""
    passes = llvm.create_new_module_pass_manager()
    passes.add_sroa_pass()
    passes.add_always_inliner_pass()
    passes.add_global_dead_code_eliminate_pass()
    passes.add_simplify_cfg_pass()
    return passes


def check_code_can_run() -> None:
    """Raise `OSError` if this process could not run compiled code. LLVM would abort instead."""
    llvm.check_jit_execution()
    _create_execution_engine().close()  # This makes the symbols of the process known to LLVM.
    for symbol in ("Py_IncRef", "log1p"):
        if not llvm.address_of_symbol(symbol):
            raise OSError(f"the process does not export the symbol {symbol}")


@cache
def _bind_math_functions() -> None:
    """Make compiled code call the same math functions as Python.

    A Windows process has several C libraries, and LLVM may find the obsolete `msvcrt.dll` first.
    """
    if sys.platform == "win32":
        library = ctypes.CDLL("ucrtbase")
        for name in dir(math):
            if name.isalnum() and hasattr(library, name):
                llvm.add_symbol(name, ctypes.cast(library[name], ctypes.c_void_p).value)


def _create_execution_engine() -> Any:
    """Create the LLVM execution engine (MCJIT) that loads object code into this process.

    llvmlite's memory manager keeps the sections close enough together for the small code model.
    """
    _bind_math_functions()
    return llvm.create_mcjit_compiler(
        llvm.parse_assembly(""), create_target_machine(), use_lmm=True
    )


def load_object_code(code: bytes, name: str) -> int:
    """Load compiled object code into executable memory, and return the address of symbol `name`."""
    engine = _create_execution_engine()  # One for each file, because they export the same name.
    engine.add_object_file(llvm.ObjectFileRef.from_data(code))
    engine.finalize_object()
    address = int(engine.get_function_address(name))
    engine.detach()  # The code may be called until the process exits, so never free it.
    return address


def estimate_compile_cost(ir: str) -> int:
    """Return the time to compile a module, as the length of optimized IR that takes as long."""
    is_unoptimized = ir.startswith(UNOPTIMIZED_MODULE_HEADER)
    return round(UNOPTIMIZED_COST_FRACTION * len(ir)) if is_unoptimized else len(ir)


def partition_modules_across_cores(modules: Sequence[str]) -> list[list[int]]:
    """Divide LLVM modules among the CPU cores, so that each core compiles a similar amount.

    Return one list for each core that is used, with the indices of its modules.
    """
    # Not imported at the top, because helper processes may not have netsim on their path.
    from netsim.core.process_pool import count_usable_cores

    groups: list[list[int]] = [[] for _ in range(min(count_usable_cores(), len(modules)))]
    costs = list(map(estimate_compile_cost, modules))
    for index in sorted(range(len(modules)), key=lambda index: -costs[index]):
        min(groups, key=lambda group: sum(costs[k] for k in group)).append(index)
    return groups


def compile_in_parallel(modules: Sequence[str]) -> Iterator[tuple[int, bytes]]:
    """Compile IR modules, and yield the index and object code of each as it finishes.

    If a helper process dies, its remaining modules are left out.
    """
    groups = partition_modules_across_cores(modules)
    finished: SimpleQueue[tuple[int, bytes] | None] = SimpleQueue()
    helpers: list[Helper] = []

    def collect(helper: Helper, group: list[int]) -> None:
        try:
            for position, object_code in helper.iter_results():
                finished.put((group[position], object_code))
        finally:
            finished.put(None)

    try:
        if len(groups) > 1:
            with suppress(OSError):  # This process compiles the groups that get no helper.
                for group in groups:
                    helpers.append(Helper([modules[index] for index in group]))
                    # Windows cannot wait for several anonymous pipes at once.
                    threading.Thread(target=collect, args=(helpers[-1], group), daemon=True).start()
        for group in groups[len(helpers) :]:
            yield from ((index, compile_ir(modules[index])) for index in group)
        for _ in helpers:
            yield from iter(finished.get, None)
    finally:
        for helper in helpers:
            helper.kill()


class Helper:
    """A process that compiles modules in turn. It ends when its parent does, but not by Ctrl-C.

    Raises:
        OSError: The process cannot be started.
    """

    def __init__(self, modules: Sequence[str]) -> None:
        self._modules = list(enumerate(modules))
        self._process = subprocess.Popen(
            [sys.executable, "-P", __file__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            process_group=0,
            creationflags=getattr(subprocess, "CREATE_NEW_PROCESS_GROUP", 0),
        )

    def iter_results(self) -> Iterator[tuple[int, bytes]]:
        """Send the modules, and yield the index and object code of each until the process ends."""
        with suppress(EOFError, OSError, pickle.UnpicklingError), self._process as process:
            assert process.stdin
            assert process.stdout
            pickle.dump(self._modules, process.stdin)
            process.stdin.flush()
            self._modules.clear()
            while True:
                yield pickle.load(process.stdout)

    def kill(self) -> None:
        """End the process, unless it has ended."""
        self._process.kill()
        self._process.wait()


def _exit_when_input_ends() -> None:
    os.read(sys.stdin.fileno(), 1)
    os._exit(1)


def main() -> None:
    """Run a compiler subprocess. It exits early if the parent process closes standard input."""
    modules = pickle.load(sys.stdin.buffer)
    threading.Thread(target=_exit_when_input_ends, daemon=True).start()
    for index, ir in modules:
        pickle.dump((index, compile_ir(ir)), sys.stdout.buffer)
        sys.stdout.buffer.flush()
    os._exit(0)  # A normal exit would close standard input under the waiting thread.


if __name__ == "__main__":
    main()
