"""The disk cache of compiled code, with one checksummed file for each function.

A file's name is a hash of all that the code depends on: the source of the modules that its module
imports, the data files they read, the CPU level and Python's object layout. Stale code therefore
never runs, and an edit recompiles only the code that it can affect. Paths are not part of the hash,
so a wheel can ship these files (see `.ci/wheel`).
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

from netsim.core.atomic_write import write_files_atomically
from netsim.core.jit.backend import load_llvm
from netsim.core.portability import normalize_newlines

_IMPORT_PATTERN = re.compile(r"\n *(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))")
#: Finds the data files that a module reads. Their values can end up in compiled code as constants.
_DATA_FILE_PATTERN = re.compile(r'\bload_data_table\("([\w.]+)"\)')
_CHECKSUM_BYTES = 32
#: Code that was shipped in the wheel.
BUNDLED_CODE_DIR = str(Path(__file__).with_name("code"))


@cache
def describe_platform() -> str:
    """Return a string that identifies the platform, for use in the key of the compiled code cache.

    It has the OS, the CPU feature level and the sizes of Python's object headers.
    """
    cpu = f"{platform.machine()} {load_llvm().get_cpu_feature_level()}"
    return f"{platform.system()} {cpu} {object.__basicsize__} {tuple.__basicsize__}"


@cache
def _find_source(module: str) -> str | None:
    """Return the source file of a module without importing it, or None if there is none."""
    if module in sys.modules:
        return getattr(sys.modules[module], "__file__", None)
    package, *names = module.split(".")
    for folder in getattr(sys.modules.get(package), "__path__", ()):
        stem = os.path.join(folder, *names)
        for path in (os.path.join(stem, "__init__.py"), f"{stem}.py"):
            if os.path.isfile(path):
                return path
    return None


@cache
def _hash_source_and_list_imports(module: str) -> tuple[bytes, frozenset[str]]:
    """Return a hash of a module's source and data files, and the modules that it imports.

    Imports of netsim and of the module's own package count, including those in functions that have
    not run yet. If the module creates constants at run time, it must describe them in a global
    named `CODE_CACHE_KEY`. If other modules put functions into it, `CODE_CACHE_IMPORTS` names them.
    """
    try:
        with open(_find_source(module) or "", "rb") as file:
            content = file.read()
    except OSError:
        return b"", frozenset()
    text = content.decode("utf-8", "replace")
    if "table(" in text:
        for name in _DATA_FILE_PATTERN.findall(text):
            content += (files("netsim") / "data" / name).read_bytes()
    content += repr(getattr(sys.modules.get(module), "CODE_CACHE_KEY", None)).encode()
    packages = {module.partition(".")[0], "netsim"}
    candidates = set(getattr(sys.modules.get(module), "CODE_CACHE_IMPORTS", ()))
    for base, names, plain_import in _IMPORT_PATTERN.findall("\n" + text):
        imported = base or plain_import
        if imported.partition(".")[0] in packages:
            candidates.add(imported)
            source = _find_source(imported)
            if source is None or source.endswith("__init__.py"):  # The names may be submodules.
                candidates.update(f"{base}.{name}" for name in re.findall(r"\w+", names))
    imports = frozenset(filter(_find_source, candidates))
    return hashlib.blake2b(normalize_newlines(content), digest_size=16).digest(), imports


@cache
def hash_module_and_imports(module: str) -> str:
    """Return a hash of a module and all modules that it imports, directly or indirectly."""
    hashes: dict[str, bytes] = {}
    pending = [module]
    while pending:
        name = pending.pop()
        if name not in hashes:
            hashes[name], imports = _hash_source_and_list_imports(name)
            pending += imports
    combined = hashlib.blake2b(digest_size=16)
    for name in sorted(hashes):
        combined.update(name.encode() + b"\0" + hashes[name])
    return combined.hexdigest()


def _has_source_file(function: FunctionType) -> bool:
    """Return whether a function's source file is readable, which the code cache requires."""
    return bool(_hash_source_and_list_imports(function.__module__)[0])


def _get_cache_path(function: FunctionType, key: str, directory: str) -> str:
    identity = f"{hash_module_and_imports(function.__module__)} {key} {describe_platform()}"
    name = hashlib.blake2b(identity.encode(), digest_size=16).hexdigest()
    return os.path.join(directory, f"{function.__name__}-{name}")


def load_cached_code(function: FunctionType, key: str, cache_dir: str | None) -> bytes | None:
    """Load the compiled object code of a function from disk.

    Code that was shipped with the package is tried first, and then `cache_dir`. `key` distinguishes
    the versions of the function, such as those for different argument types. Return None if no file
    exists or the file is damaged.
    """
    if not _has_source_file(function):
        return None
    for directory in filter(None, (BUNDLED_CODE_DIR, cache_dir)):
        with suppress(OSError), open(_get_cache_path(function, key, directory), "rb") as file:
            checksum = file.read(_CHECKSUM_BYTES)
            object_code = file.read()
            if hashlib.blake2b(object_code, digest_size=_CHECKSUM_BYTES).digest() == checksum:
                return object_code
    return None


def store_cached_code(
    function: FunctionType, key: str, cache_dir: str | None, object_code: bytes
) -> None:
    """Write a function's object code to the cache. Errors such as a full disk are ignored."""
    if cache_dir is not None and _has_source_file(function):
        checksum = hashlib.blake2b(object_code, digest_size=_CHECKSUM_BYTES).digest()
        path = _get_cache_path(function, key, cache_dir)
        with suppress(OSError):
            write_files_atomically({path: checksum + object_code}, fsync=False)
