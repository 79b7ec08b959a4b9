"""The software versions that are recorded in a result."""

from __future__ import annotations

import platform
from functools import cache
from importlib import metadata

#: The version of netsim. The build reads it from here, so it is also known without installation.
VERSION = "0.1.0"
#: The libraries whose version can affect the numbers.
_RESULT_AFFECTING_LIBRARIES = ("simpy", "numpy", "llvmlite", "scipy")


def get_versions() -> dict[str, str]:
    """Return the versions of netsim, Python and the numerical libraries, by name."""
    versions = {"netsim": VERSION, "python": platform.python_version()}
    return versions | {name: _read_version(name) for name in _RESULT_AFFECTING_LIBRARIES}


@cache
def _read_version(distribution: str) -> str:
    try:
        return metadata.version(distribution)
    except metadata.PackageNotFoundError:
        return "unknown"
