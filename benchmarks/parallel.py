"""Measures what worker processes and the cache of runs save. It needs two idle cores.

Usage: python -m benchmarks.parallel [--eight] SCENARIO...

Each scenario gets `netsim run -o DIR` with one job and with two, each from an empty cache, and then
a repeat with `-v`. With `--eight`, one more command has eight jobs. The exit code is 1 if their
results differ.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch


class Measurement(NamedTuple):
    """The times of one command, and its result without the timing."""

    elapsed_s: float
    cpu_s: float
    main_s: float
    result: object


def measure(scenario: str, folder: Path, *options: str) -> Measurement:
    """Run a scenario in a new process, with its cache of runs and its output in a folder."""
    command = [sys.executable, "-m", "benchmarks.parallel", "--record", str(folder), scenario]
    started_s = time.perf_counter()
    process = subprocess.run([*command, *options], capture_output=True, text=True, check=False)
    elapsed_s = time.perf_counter() - started_s
    if process.returncode or not (folder / "result.json").exists():
        raise SystemExit(process.stderr)
    result = json.loads((folder / "result.json").read_bytes())
    (folder / "result.json").unlink()
    del result["manifest"]["wall_s"]
    return Measurement(elapsed_s, **json.loads(process.stdout.splitlines()[-1]), result=result)


def compare(scenario: str, *, records_eight: bool) -> bool:
    """Print the measurements of a scenario, and return whether all results are equal."""
    with tempfile.TemporaryDirectory() as folder:
        one = measure(scenario, Path(folder, "one"), "--jobs", "1")
        two = measure(scenario, Path(folder, "two"), "--jobs", "2")
        repeat = measure(scenario, Path(folder, "two"), "--jobs", "2", "-v")
        wide = two
        if records_eight:
            wide = measure(scenario, Path(folder, "eight"), "--jobs", "8")
    print(f"{scenario}\n{'':12}Elapsed s     CPU s   of that, in the main process")
    for name, each in (("One job", one), ("Two jobs", two), ("Repeat", repeat)):
        print(f"  {name:9}{each.elapsed_s:10.1f}{each.cpu_s:10.1f}{each.main_s:10.1f}")
    is_equal = one.result == two.result == repeat.result == wide.result
    print(
        f"  Elapsed time, two jobs over one: {two.elapsed_s / one.elapsed_s:.2f}\n"
        f"  CPU time, repeat over one job: {repeat.cpu_s / one.cpu_s:.2f}\n"
        f"  Results: {'equal' if is_equal else 'DIFFERENT'}",
        flush=True,
    )
    return is_equal


def _record(folder: str, *arguments: str) -> None:
    from netsim.__main__ import run_command

    del os.environ["NETSIM_NO_CACHE"]
    sys.argv = ["netsim", "run", *arguments, "-o", folder]
    # Another `NETSIM_CACHE_DIR` would also lack the compiled engine.
    with patch("netsim.simulation.runner.cache.get_cache_root", lambda: folder):
        run_command()
    print(json.dumps({"cpu_s": sum(os.times()[:4]), "main_s": time.process_time()}))


def main() -> int:
    """Measure the scenarios on the command line, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenarios", nargs="+")
    parser.add_argument("--eight", action="store_true")
    options = parser.parse_args()
    subprocess.run([sys.executable, "-m", "netsim", "warmup"], check=True)
    are_equal = [compare(each, records_eight=options.eight) for each in options.scenarios]
    return int(not all(are_equal))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        _record(*sys.argv[2:])
    else:
        sys.exit(main())
