"""Measures the CPU time and peak memory of a whole process that simulates one scenario.

`measure_process` runs this module as the child process.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

import netsim

REPOSITORY_ROOT = Path(__file__).parents[1]


class ProcessUsage(NamedTuple):
    """The resources that a simulation process used from start to exit."""

    cpu_s: float
    peak_mib: float
    events: int
    engine: str


def measure_process(scenario: Path | str, runs: int = 1) -> ProcessUsage:
    """Simulate a scenario without recommendations in a new process.

    Args:
        scenario: The path of a scenario file, or its YAML text.
        runs: The number of runs.
    """
    with tempfile.TemporaryDirectory() as directory:
        path = scenario if isinstance(scenario, Path) else Path(directory) / "swarm.yaml"
        if isinstance(scenario, str):
            path.write_text(scenario, encoding="utf-8")
        command = [sys.executable, "-m", "benchmarks.measure_process", str(path), str(runs)]
        # An installed package has bytecode, so the time to compile the sources must not count.
        env = os.environ | {"PYTHONDONTWRITEBYTECODE": "", "NETSIM_EFFORT": "verdict"}
        start_s = _get_children_cpu_s()
        output = subprocess.check_output(command, text=True, env=env, cwd=REPOSITORY_ROOT)
    return ProcessUsage(_get_children_cpu_s() - start_s, *json.loads(output.splitlines()[-1]))


def _get_children_cpu_s() -> float:
    import resource  # Windows lacks it, and tests import this module.

    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _read_peak_memory_mib() -> float:
    """Read VmHWM, because `ru_maxrss` starts at the value of the parent process."""
    status = Path("/proc/self/status").read_text(encoding="ascii")
    return int(status.partition("VmHWM:")[2].split()[0]) / 1024


def _simulate_and_print_usage(path: str, runs: str) -> None:
    manifest = netsim.run(path, runs=int(runs)).to_dict()["manifest"]
    print(json.dumps([_read_peak_memory_mib(), manifest["events"], manifest["engine"]]))


if __name__ == "__main__":
    _simulate_and_print_usage(*sys.argv[1:])
