"""Hashes what a result depends on besides the scenario: netsim itself, and host profile files."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from functools import cache
from importlib.resources import files
from pathlib import Path

from netsim.scenario.schema.root import Scenario


@cache
def hash_installation() -> str:
    """Return a hash of netsim's code and data files."""
    digest = hashlib.blake2b(digest_size=16)
    root = Path(str(files("netsim")))
    for path in sorted(p for p in root.rglob("*") if p.suffix in (".py", ".yaml", ".json")):
        digest.update(path.relative_to(root).as_posix().encode() + b"\0" + path.read_bytes())
    return digest.hexdigest()


def hash_profile_files(scenario: Scenario) -> str:
    """Return a hash of the host profile files that a scenario names and that exist here."""
    digest = hashlib.blake2b(digest_size=16)
    directory = Path(scenario.source).parent if scenario.source else Path()
    for profile in sorted({group.profile for group in scenario.nodes.values()}):
        if (path := directory / profile).is_file():
            with suppress(OSError):  # Building the model reports it.
                digest.update(profile.encode() + b"\0" + scenario.file_scope.read(str(path)))
    return digest.hexdigest()
