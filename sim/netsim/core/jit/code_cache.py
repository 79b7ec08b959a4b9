"""Compiled code on disk: a file for each function, written whole, checked before it is used, and made anew where it is damaged.

A file is named by what its code depends on: the sources that its module imports, the processor, and how Python lays out its objects. So stale
code never runs, and a change compiles anew only what it concerns. The place of the sources does not matter. A published package brings such files
(`.ci/wheel`).
"""

from __future__ import annotations

import hashlib
import os
import platform
import re
import sys
from contextlib import suppress
from functools import cache
from importlib.resources import files
from pathlib import Path
from types import FunctionType

from netsim.core.atomic_write import replace_files

_IMPORT_PATTERN = re.compile(r"\n(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))")
#: Constants that a module reads (`netsim.core.data_files.load_data_table`): compiled code may have them in it.
_DATA_FILE_PATTERN = re.compile(r'\bload_data_table\("([\w.]+)"\)')
_CHECKSUM_BYTES = 32
#: Files that came with the package.
BUNDLED_CODE_DIR = str(Path(__file__).with_name("code"))


@cache
def describe_platform() -> str:
    """What code depends on beside its sources: the architecture, the processor's level, and where Python's arrays and tuples have their contents."""
    from netsim.core.jit.llvm import get_cpu_level

    return f"{platform.system()} {platform.machine()} {get_cpu_level()} {object.__basicsize__} {tuple.__basicsize__}"


@cache
def _scan_source(module: str) -> tuple[bytes, frozenset[str]]:
    """A hash of a module's source with the tables that it reads, and the modules of its package and of this one that it imports as it is loaded."""
    try:
        content = Path(str(sys.modules[module].__file__)).read_bytes()
    except (KeyError, OSError):
        return b"", frozenset()
    text = content.decode("utf-8", "replace")
    for name in _DATA_FILE_PATTERN.findall(text) if "table(" in text else ():
        content += (files("netsim") / "data" / name).read_bytes()
    named = set()
    for base, names, alone in _IMPORT_PATTERN.findall("\n" + text):
        named |= {base or alone, *(f"{base}.{name}" for name in re.findall(r"\w+", names))}
    own = {module.partition(".")[0], "netsim"}
    used = frozenset(
        name for name in named if name.partition(".")[0] in own and name in sys.modules
    )
    return hashlib.blake2b(content, digest_size=16).digest(), used


@cache
def hash_module_closure(module: str) -> str:
    """What compiled code of a module depends on."""
    found: dict[str, bytes] = {}
    waiting = [module]
    while waiting:
        name = waiting.pop()
        if name not in found:
            found[name], used = _scan_source(name)
            waiting += used
    whole = hashlib.blake2b(digest_size=16)
    for name in sorted(found):
        whole.update(name.encode() + b"\0" + found[name])
    return whole.hexdigest()


def _get_cache_path(function: FunctionType, key: str, folder: str) -> str:
    whole = f"{hash_module_closure(function.__module__)} {key} {describe_platform()}"
    name = hashlib.blake2b(whole.encode(), digest_size=16).hexdigest()
    return os.path.join(folder, f"{function.__name__}-{name}")


def load_cached_code(
    function: FunctionType, key: str, folder: str | None
) -> tuple[str, bytes] | None:
    """What a function gives and its machine code, or None: then it is compiled."""
    for place in filter(None, (BUNDLED_CODE_DIR, folder)):
        try:
            with open(_get_cache_path(function, key, place), "rb") as file:
                check, content = file.read(_CHECKSUM_BYTES), file.read()
        except OSError:
            continue
        if hashlib.blake2b(content, digest_size=_CHECKSUM_BYTES).digest() == check:
            result, _, code = content.partition(b"\n")
            return result.decode(), code
    return None


def store_code(
    function: FunctionType, key: str, folder: str | None, result: str, code: bytes
) -> None:
    """Keep what was compiled, where the disk has room."""
    if folder is None:
        return
    path, content = _get_cache_path(function, key, folder), result.encode() + b"\n" + code
    check = hashlib.blake2b(content, digest_size=_CHECKSUM_BYTES).digest()
    with suppress(OSError):
        replace_files({path: check + content}, lasting=False)
