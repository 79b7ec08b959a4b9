"""Identifies the host profiles that are files, whose contents a scenario does not hold."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from pathlib import Path

from netsim.core.portability import normalize_newlines
from netsim.scenario.schema.root import Scenario


def hash_profiles_by_group(scenario: Scenario) -> dict[str, str]:
    """Return the SHA-256 hash of each node group's profile file, if it has one that exists here."""
    folder = Path(scenario.source).parent if scenario.source else Path()
    hashes = {}
    for name, group in scenario.nodes.items():
        path = folder / group.profile
        if path.is_file():
            with suppress(OSError):  # Building the model reports it.
                content = normalize_newlines(scenario.file_scope.read(str(path)))
                hashes[name] = hashlib.sha256(content).hexdigest()
    return hashes
