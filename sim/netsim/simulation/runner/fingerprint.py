"""Hashes what a result depends on besides the scenario: netsim itself, and host profile files."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from functools import cache
from importlib.resources import files
from pathlib import Path

from netsim.core.portability import normalize_newlines
from netsim.scenario.schema.root import Scenario


@cache
def hash_installation() -> str:
    """Return a hash of netsim's code and data files, which is the same on every system."""
    digest = hashlib.blake2b(digest_size=16)
    root = Path(str(files("netsim")))
    paths = (path for path in root.rglob("*") if path.suffix in (".py", ".yaml", ".json"))
    for name in sorted(path.relative_to(root).as_posix() for path in paths):
        digest.update(name.encode() + b"\0" + normalize_newlines((root / name).read_bytes()))
    return digest.hexdigest()


def hash_profile_files(scenario: Scenario) -> str:
    """Return a hash of the host profile files that a scenario names and that exist here."""
    digest = hashlib.blake2b(digest_size=16)
    directory = Path(scenario.source).parent if scenario.source else Path()
    for profile in sorted({group.profile for group in scenario.nodes.values()}):
        if (path := directory / profile).is_file():
            with suppress(OSError):  # Building the model reports it.
                content = normalize_newlines(scenario.file_scope.read(str(path)))
                digest.update(profile.encode() + b"\0" + content)
    return digest.hexdigest()
