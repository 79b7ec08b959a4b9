"""Identifies this build of netsim, which its version number alone does not."""

from __future__ import annotations

import hashlib
from functools import cache
from importlib.resources import files
from pathlib import Path

from netsim.core.portability import normalize_newlines


@cache
def hash_installation(without: tuple[str, ...] = ()) -> str:
    """Return a hash of netsim's code and data files, which is the same on every system.

    Args:
        without: The subpackages to leave out.
    """
    return hash_package(Path(str(files("netsim"))), without)


def hash_package(root: Path, without: tuple[str, ...] = ()) -> str:
    """Return a hash of the code and data files in a directory, apart from some of its folders."""
    digest = hashlib.blake2b(digest_size=16)
    for name, file_digest in _hash_files(root):
        if name.partition("/")[0] not in without:
            digest.update(name.encode() + b"\0" + file_digest)
    return digest.hexdigest()


@cache
def _hash_files(root: Path) -> list[tuple[str, bytes]]:
    paths = (path for path in root.rglob("*") if path.suffix in (".py", ".yaml", ".json"))
    return [
        (name, hashlib.blake2b(normalize_newlines((root / name).read_bytes())).digest())
        for name in sorted(path.relative_to(root).as_posix() for path in paths)
    ]
