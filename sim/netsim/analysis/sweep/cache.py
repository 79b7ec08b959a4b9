"""The on-disk cache of sweep points: one file each, named by a hash of all its inputs."""

from __future__ import annotations

import hashlib
from contextlib import suppress
from pathlib import Path

from netsim.analysis.sweep.result import SweepPoint
from netsim.analysis.sweep.spec import PointSettings
from netsim.core.atomic_write import write_files_atomically
from netsim.core.cache_dir import get_cache_root
from netsim.scenario.schema.root import Scenario
from netsim.simulation.runner.fingerprint import hash_installation, hash_profile_files


def get_cache_directory() -> Path:
    """Return the directory in which the results of simulated sweep points are cached."""
    return Path(get_cache_root()) / "points"


def get_cache_file(scenario: Scenario, settings: PointSettings) -> Path:
    """Return the path of the file that caches the results of one sweep point.

    The file name is a hash of the arguments, the host profiles and netsim's code.
    """
    digest = hashlib.blake2b(scenario.model_dump_json(by_alias=True).encode(), digest_size=20)
    files = f"{hash_installation()} {hash_profile_files(scenario)}"
    digest.update(f"{settings} {files} {scenario.ignores_limits}".encode())
    # These change the verdict, but are not part of the dump.
    rules = scenario.has_implicit_thresholds, scenario.assumptions, scenario.ignore_rules
    written = sorted(scenario.model_fields_set & {"runs", "duration", "warmup"})
    digest.update(repr((rules, written)).encode())
    key = digest.hexdigest()
    return get_cache_directory() / key[:2] / f"{key}.json"


def read_cached_point(file: Path) -> SweepPoint | None:
    """Return the point in a cache file, or None if the file is missing or damaged."""
    try:
        return SweepPoint.model_validate_json(file.read_bytes())
    except (OSError, ValueError):
        return None


def write_cached_point(file: Path, point: SweepPoint) -> None:
    """Write a sweep point's results to its cache file, ignoring errors such as a full disk."""
    with suppress(OSError):
        file.parent.mkdir(parents=True, exist_ok=True)
        write_files_atomically({str(file): point.model_dump_json().encode()})
