"""Compiled code on disk: used again, made anew where it is damaged, and done without where nothing can be written."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

PROGRAM = """
import numpy as np
from netsim.core.jit import compiled
from netsim.core.jit import llvm as machine
from netsim.core.jit.compiled import LazyUnit, call_at, entry_point, get_data_pointer

made = []
write = machine.compile_ir
machine.compile_ir = lambda text: made.append(text) or write(text)

@entry_point
def shared(x):
    return 3 * x
def low(x):
    return shared(x) + 1
@entry_point
def top(x):
    return shared(x) + low(x)
@LazyUnit
def far(M, a, b, c):
    M[1] = low(a)
    return 100 * M[0] + 10 * b + c
@entry_point
def near(memory, address):
    return call_at(address, get_data_pointer(memory), 5, 6, 7)

memory = np.array([4, 0])
print(top(5), near(memory, far.address), memory[1], len(made))
"""
COMPILED, READY = "31 467 16 3", "31 467 16 0"


def told(folder: Path) -> str:
    file = folder / "parts.py"
    file.write_text(PROGRAM, encoding="utf-8")
    done = subprocess.run(
        [sys.executable, str(file)],
        capture_output=True,
        text=True,
        check=True,
        env=os.environ | {"NETSIM_CACHE_DIR": str(folder)},
    )
    return done.stdout.strip()


def cut(file: Path) -> None:
    content = file.read_bytes()
    file.write_bytes(content[: len(content) // 2])


def empty(file: Path) -> None:
    file.write_bytes(b"")


def changed(file: Path) -> None:
    content = bytearray(file.read_bytes())
    content[len(content) // 2] ^= 1
    file.write_bytes(content)


def in_the_way(file: Path) -> None:
    """So that nothing can be written there, as on a full disk."""
    file.unlink()
    (file / "folder").mkdir(parents=True)


@pytest.fixture(scope="module")
def compiled(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder in which the program has run once."""
    folder = tmp_path_factory.mktemp("compiled")
    assert told(folder) == COMPILED
    return folder


@pytest.mark.parametrize("damage", [cut, empty, changed, in_the_way])
def test_damaged_code_is_compiled_anew(
    damage: Callable[[Path], None], compiled: Path, tmp_path: Path
) -> None:
    shutil.copytree(compiled, tmp_path, dirs_exist_ok=True)
    kept = tmp_path / "netsim" / "code"
    for file in list(kept.iterdir()):
        damage(file)
    assert told(tmp_path) == COMPILED
    assert told(tmp_path) == (COMPILED if damage is in_the_way else READY)
    assert len(list(kept.iterdir())) == 3  # no drafts are left


LAST = """
import gc
from netsim.simulation.dataplane.keys import fold
from netsim.core.jit import python_binding as builtin

fold(1, 2, 3)
function = fold._latest
vars(builtin).clear()  # as Python does with modules one after the other, before what is in circles goes
gc.collect()
print(function.__name__)
"""


def test_functions_outlive_the_module_that_made_them() -> None:
    """A process once ended with a segmentation fault after all was done: Python still looked at what had been freed."""
    done = subprocess.run(
        [sys.executable, "-c", LAST],
        env=os.environ | {"PYTHONMALLOC": "debug"},
        capture_output=True,
        text=True,
    )
    assert (done.returncode, done.stdout) == (0, "compiled\n"), done.stderr
