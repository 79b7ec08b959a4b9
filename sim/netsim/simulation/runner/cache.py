"""The finished runs on disk: one file each, named by a hash of all that the run depends on.

Files appear atomically, so concurrent commands need no lock. Any problem with the cache costs only
the time to simulate again.

A run is reused only with the same scenario, files, seed and code (see `fingerprint`).
Beyond about 1 GiB, the least recently used runs go, and nothing is stored with less than 256 MiB
free. Commands can share the cache, and a damaged or read-only one costs only time.
"""

from __future__ import annotations

import hashlib
import os
import random
import shutil
import zlib
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from netsim.core.atomic_write import write_files_atomically
from netsim.core.cache_dir import get_cache_root
from netsim.core.packing import pack, unpack
from netsim.results.records.run_record import RunRecord
from netsim.simulation.runner.executor import pause
from netsim.simulation.runner.fingerprint import hash_environment, hash_scenario
from netsim.simulation.runner.run import SimulationJob

#: Beyond this, the runs that were used least recently are deleted.
MAX_CACHE_BYTES = 1 << 30
#: Listing the files takes time, so that happens about once for each such fraction that is written.
PRUNING_FRACTION = 0.02
#: The cache must not take the space that a command needs for its report.
MIN_FREE_BYTES = 1 << 28


@dataclass
class RunCache:
    """Reads and writes the records of runs.

    Attributes:
        reused: The runs that were read, apart from those that this object had written.
        missed: The runs that were not found.
    """

    folder: Path = field(default_factory=lambda: Path(get_cache_root(), "runs"))
    max_bytes: int = MAX_CACHE_BYTES
    reused: set[Path] = field(default_factory=set)
    missed: set[Path] = field(default_factory=set)
    _running: dict[Path, Future[None]] = field(default_factory=dict)

    def get(
        self, job: SimulationJob, index: int, simulate: Callable[[], RunRecord | None]
    ) -> RunRecord | None:
        """Return the stored record of a run, or else simulate and store it."""
        try:
            file = self._locate(job, index)
        except TypeError:  # Python code has put something other than data into the scenario.
            return simulate()
        while file in self._running:  # Another search needs the same run.
            pause([self._running[file]])
        self._running[file] = Future()
        try:
            record = self._read(file)
            if record is None:
                record = simulate()
                if record:
                    self._write(file, record)
        finally:
            self._running.pop(file).set_result(None)
        return record

    def _locate(self, job: SimulationJob, index: int) -> Path:
        """Return the file of a run."""
        scenarios = job.model.scenario, job.built_from
        settings = job.engine, job.seed, job.is_trial, job.end_key, index
        code = hash_environment(has_end_test=job.is_finished is not None)
        key = code, [hash_scenario(each) for each in scenarios if each], settings
        name = hashlib.blake2b(repr(key).encode(), digest_size=20).hexdigest()
        return self.folder / name[:2] / name  # Each write lists its folder, so keep those small.

    def _read(self, file: Path) -> RunRecord | None:
        """Return the record in a file, or None if it is missing or damaged."""
        try:
            name, record = unpack(zlib.decompress(file.read_bytes()))  # zlib has a checksum.
        except Exception:
            name = record = None
        if name != file.name or not isinstance(record, RunRecord):
            self.missed.add(file)
            return None
        if file not in self.missed:
            self.reused.add(file)
        with suppress(OSError):
            os.utime(file)
        return record

    def _write(self, file: Path, record: RunRecord) -> None:
        """Store a record, unless the disk is full or read-only, or a plug-in has added objects."""
        with suppress(OSError, TypeError):
            self.folder.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            file.parent.mkdir(parents=True, exist_ok=True)
            if shutil.disk_usage(self.folder).free < MIN_FREE_BYTES:
                return
            data = zlib.compress(pack([file.name, record]), 1)
            write_files_atomically({str(file): data}, fsync=False)
            # A lottery needs no count that all commands share.
            if random.Random(file.name).random() * PRUNING_FRACTION * self.max_bytes < len(data):
                self._prune()

    def _prune(self) -> None:
        files = {}
        total_bytes = 0
        for file in self.folder.glob("*/*"):
            with suppress(OSError):  # Another command has just deleted or renamed it.
                files[file] = file.stat()
        for file in sorted(files, key=lambda each: -files[each].st_mtime_ns):
            total_bytes += files[file].st_size
            if total_bytes > self.max_bytes:
                with suppress(OSError):
                    file.unlink()
