"""Identifies this build of netsim, which its version number alone does not."""

from __future__ import annotations

import hashlib
from functools import cache
from importlib.resources import files
from pathlib import Path

from netsim.core.portability import normalize_newlines


@cache
def hash_installation() -> str:
    """Return a hash of netsim's code and data files, which is the same on every system."""
    return hash_package(Path(str(files("netsim"))))


@cache
def hash_package(root: Path) -> str:
    """Return a hash of the code and data files in a directory."""
    digest = hashlib.blake2b(digest_size=16)
    paths = (path for path in root.rglob("*") if path.suffix in (".py", ".yaml", ".json"))
    for name in sorted(path.relative_to(root).as_posix() for path in paths):
        digest.update(name.encode() + b"\0" + normalize_newlines((root / name).read_bytes()))
    return digest.hexdigest()
