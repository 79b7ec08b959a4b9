"""Compiles LLVM IR to object code, in parallel where possible, and loads it into the process.

`compile_in_parallel` runs this file as a script in helper processes. A helper reads IR from
standard input and writes object code to standard output, each item prefixed with its length.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import os
import queue
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cache
from typing import Any, BinaryIO

from llvmlite import binding as llvm

#: llvmlite's memory manager reserves no room for the addresses of external functions, and aborts if
#: it then needs some. Any writable variable makes it reserve a page, which holds hundreds of them.
WRITABLE_DATA_SECTION_LLVM_IR = "\n@writable_data = global i64 0\n"


def create_target_machine() -> Any:
    """Create the LLVM target machine for which code is compiled.

    It targets a generic CPU level instead of this exact CPU, so that a wheel can ship the code.
    """
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    llvm.initialize_native_asmparser()
    target = llvm.Target.from_triple(llvm.get_process_triple())
    return target.create_target_machine(
        cpu=get_cpu_feature_level(), opt=2, reloc="pic", codemodel="small", jit=True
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
    """Compile an LLVM module to an object file.

    Optimization level 2 and automatic vectorization are off. They add a third to the compile time
    and do not make this code faster.

    Raises:
        RuntimeError: The IR is invalid. Without verification, LLVM might crash or miscompile it.
    """
    machine = create_target_machine()
    module = llvm.parse_assembly(ir + WRITABLE_DATA_SECTION_LLVM_IR)
    module.triple, module.data_layout = machine.triple, str(machine.target_data)
    module.verify()
    options = llvm.create_pipeline_tuning_options(speed_level=1)
    options.loop_vectorization = options.slp_vectorization = options.loop_unrolling = False
    builder = llvm.create_pass_builder(machine, options)
    builder.getModulePassManager().run(module, builder)
    object_code: bytes = machine.emit_object(module)
    return object_code


def check_code_can_run() -> None:
    """Raise `OSError` if this process could not run compiled code. LLVM would abort instead."""
    llvm.check_jit_execution()
    _create_execution_engine().close()  # This makes the symbols of the process known to LLVM.
    for symbol in ("Py_IncRef", "log1p"):
        if not llvm.address_of_symbol(symbol):
            raise OSError(f"the process does not export the symbol {symbol}")


def _create_execution_engine() -> Any:
    """Create the LLVM execution engine (MCJIT) that loads object code into this process.

    llvmlite's memory manager keeps the sections close enough together for the small code model.
    """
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


def partition_modules_across_cores(modules: Sequence[str]) -> list[list[int]]:
    """Divide LLVM modules among the CPU cores, so that each core compiles a similar amount.

    Return one list for each core that is used, with the indices of its modules.
    """
    # Not imported at the top, because helper processes may not have netsim on their path.
    from netsim.core.process_pool import count_usable_cores

    groups: list[list[int]] = [[] for _ in range(min(count_usable_cores(), len(modules)))]
    for index in sorted(range(len(modules)), key=lambda index: -len(modules[index])):
        min(groups, key=lambda group: sum(len(modules[k]) for k in group)).append(index)
    return groups


def compile_in_parallel(modules: Sequence[str]) -> Iterator[tuple[int, bytes]]:
    """Compile IR modules, and yield the index and object code of each as it finishes.

    If a helper process dies, its remaining modules are left out.
    """
    groups = partition_modules_across_cores(modules)
    helpers = [_start_compiler_process() for _ in groups] if len(groups) > 1 else []
    if None in helpers or not helpers:
        yield from ((index, compile_ir(ir)) for index, ir in enumerate(modules))
        return
    results: queue.Queue[tuple[int, bytes] | None] = queue.Queue()
    try:
        for helper, group in zip(helpers, groups, strict=True):
            threading.Thread(
                target=_collect_compiled_modules,
                args=(helper, group, modules, results),
                daemon=True,
            ).start()
        running = len(groups)
        while running:
            done = results.get()
            if done is None:
                running -= 1
            else:
                yield done
    finally:
        for helper in helpers:
            helper.kill()
            helper.wait()
            with suppress(OSError):  # Closing flushes unsent input.
                helper.stdin.close()
            helper.stdout.close()


def _start_compiler_process() -> Any:
    """Start a subprocess that compiles LLVM modules, or return None if that fails.

    The subprocess has its own process group, so that Ctrl-C does not reach it.
    """
    pipe, command = subprocess.PIPE, [sys.executable, "-P", __file__]
    try:
        return subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, process_group=0
        )
    except OSError:
        return None


def _collect_compiled_modules(
    helper: Any, group: Sequence[int], modules: Sequence[str], results: queue.Queue[Any]
) -> None:
    """Send LLVM modules to a compiler subprocess and put its object code on a queue.

    A final None on the queue marks the end of the results.
    """
    try:
        helper.stdin.write(len(group).to_bytes(8, "little"))
        for index in group:
            _write_length_prefixed(helper.stdin, modules[index].encode())
        helper.stdin.flush()
        for index in group:
            results.put((index, _read_length_prefixed(helper.stdout)))
    except (OSError, EOFError):
        pass
    finally:
        results.put(None)


def _write_length_prefixed(file: BinaryIO, content: bytes) -> None:
    file.write(len(content).to_bytes(8, "little") + content)


def _read_length_prefixed(file: BinaryIO) -> bytes:
    size = file.read(8)
    content = file.read(int.from_bytes(size, "little")) if len(size) == 8 else b""
    if not content:
        raise EOFError
    return content


def _exit_on_eof(file: BinaryIO) -> None:
    file.read(1)
    os._exit(1)


def main() -> None:
    """Run a compiler subprocess, which reads LLVM modules from standard input.

    It exits early if the parent process closes the pipe.
    """
    count = int.from_bytes(sys.stdin.buffer.read(8), "little")
    modules = [_read_length_prefixed(sys.stdin.buffer).decode() for _ in range(count)]
    threading.Thread(target=_exit_on_eof, args=(sys.stdin.buffer,), daemon=True).start()
    for ir in modules:
        _write_length_prefixed(sys.stdout.buffer, compile_ir(ir))
        sys.stdout.buffer.flush()
    os._exit(0)  # A normal exit would wait for the lock that the reading thread holds.


if __name__ == "__main__":
    main()
