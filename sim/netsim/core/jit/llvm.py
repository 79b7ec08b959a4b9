"""LLVM: makes machine code of a text, in several processes at once where there are several, and puts machine code where it can be called.

As a program (`compile_in_parallel`) it reads texts, each behind its length, and writes their machine code likewise. Its standard input ends with who
started it, and then it ends, too.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

import atexit
import itertools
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


@cache
def get_target_machine() -> Any:
    """The processors that code is made for: those of the last ten years, not this one alone, so that code may come from elsewhere."""
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    llvm.initialize_native_asmparser()
    made = llvm.Target.from_triple(llvm.get_process_triple())
    return made.create_target_machine(
        cpu=get_cpu_level(), opt=2, reloc="pic", codemodel="small", jit=True
    )


@cache
def get_cpu_level() -> str:
    """What LLVM calls them; empty: any of this architecture."""
    features = llvm.get_host_cpu_features()
    newer = ("avx2", "bmi", "bmi2", "f16c", "fma", "lzcnt", "movbe")
    return "x86-64-v3" if all(features.get(name) for name in newer) else ""


def compile_ir(text: str) -> bytes:
    """An object file. Loops over arrays are not unrolled into vectors unless they say so: there are few, and looking for them takes long. What
    the second level of optimization adds takes a third of the time, and the code is no faster for it."""
    machine = get_target_machine()
    module = llvm.parse_assembly(text)
    module.triple, module.data_layout = machine.triple, str(machine.target_data)
    options = llvm.create_pipeline_tuning_options(speed_level=1)
    options.loop_vectorization = options.slp_vectorization = options.loop_unrolling = False
    builder = llvm.create_pass_builder(machine, options)
    builder.getModulePassManager().run(module, builder)
    made: bytes = machine.emit_object(module)
    return made


@cache
def _get_linker() -> Any:
    """What puts machine code into memory, in one piece, so that its parts are near each other."""
    made = llvm.create_lljit_compiler(get_target_machine(), use_jit_link=True)
    atexit.register(made.detach)  # code may be called until the process has ended
    return made


def load_object_code(code: bytes, name: str) -> int:
    """Put machine code into memory; where the function of that name is."""
    library = (
        llvm.JITLibraryBuilder().add_object_img(code).add_current_process().export_symbol(name)
    )
    placed = library.link(_get_linker(), f"{next(_library_ids)}")
    address = int(placed[name])
    placed.detach()  # it stays
    return address


_library_ids = itertools.count()


def partition_by_core(texts: Sequence[str]) -> list[list[int]]:
    """The places of the texts that each core gets, which has about as much to do as the others."""
    from netsim.core.process_pool import (
        count_usable_cores,
    )  # not above: the helpers' interpreter knows no package

    found: list[list[int]] = [[] for _ in range(min(count_usable_cores(), len(texts)))]
    for place in sorted(range(len(texts)), key=lambda place: -len(texts[place])):
        min(found, key=lambda share: sum(len(texts[one]) for one in share)).append(place)
    return found


def compile_in_parallel(texts: Sequence[str]) -> Iterator[tuple[int, bytes]]:
    """The machine code of each text with its place, as they are done. What a process that died had to do is missing."""
    asked = partition_by_core(texts)
    helpers = [_start_compiler_process() for _ in asked] if len(asked) > 1 else []
    if None in helpers or not helpers:
        yield from ((place, compile_ir(text)) for place, text in enumerate(texts))
        return
    found: queue.Queue[tuple[int, bytes] | None] = queue.Queue()
    try:
        for helper, share in zip(helpers, asked, strict=True):
            threading.Thread(
                target=_collect_results, args=(helper, share, texts, found), daemon=True
            ).start()
        left = len(asked)
        while left:
            done = found.get()
            if done is None:
                left -= 1
            else:
                yield done
    finally:
        for helper in helpers:
            helper.kill()
            helper.wait()
            with suppress(OSError):  # what it was not asked yet
                helper.stdin.close()
            helper.stdout.close()


def _start_compiler_process() -> Any:
    """A process that compiles, out of Ctrl-C's reach; None where none can be started."""
    pipe, command = subprocess.PIPE, [sys.executable, "-P", __file__]
    try:
        return subprocess.Popen(
            command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL, process_group=0
        )
    except OSError:
        return None


def _collect_results(
    helper: Any, share: Sequence[int], texts: Sequence[str], found: queue.Queue[Any]
) -> None:
    """What one process does; None at its end."""
    try:
        helper.stdin.write(len(share).to_bytes(8, "little"))
        for place in share:
            _write_frame(helper.stdin, texts[place].encode())
        helper.stdin.flush()
        for place in share:
            found.put((place, _read_frame(helper.stdout)))
    except (OSError, EOFError):
        pass
    finally:
        found.put(None)


def _write_frame(file: BinaryIO, content: bytes) -> None:
    file.write(len(content).to_bytes(8, "little") + content)


def _read_frame(file: BinaryIO) -> bytes:
    size = file.read(8)
    content = file.read(int.from_bytes(size, "little")) if len(size) == 8 else b""
    if not content:
        raise EOFError
    return content


def _exit_on_eof(file: BinaryIO) -> None:
    file.read(1)
    os._exit(1)


def main() -> None:
    """What a process does that helps another one."""
    count = int.from_bytes(sys.stdin.buffer.read(8), "little")
    texts = [_read_frame(sys.stdin.buffer).decode() for _ in range(count)]
    threading.Thread(target=_exit_on_eof, args=(sys.stdin.buffer,), daemon=True).start()
    for text in texts:
        _write_frame(sys.stdout.buffer, compile_ir(text))
        sys.stdout.buffer.flush()
    os._exit(0)  # the thread still reads


if __name__ == "__main__":
    main()
