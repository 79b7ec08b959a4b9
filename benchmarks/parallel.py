"""Measures what worker processes and the cache of runs save. It needs two idle cores.

Usage: python -m benchmarks.parallel SCENARIO...

Each scenario gets `netsim run -o DIR` with one job and with two, each from an empty cache, and then
a repeat with `-v`. The time for eight workers is computed from the tasks of the second command.
The exit code is 1 if their results differ.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from benchmarks.task_graph import Recorder, compute_elapsed_s, iter_work

COMPUTED_WORKERS = 8


class Measurement(NamedTuple):
    """The times of one command, and its result without the timing."""

    elapsed_s: float
    cpu_s: float
    main_s: float
    computed_s: float
    cpu_s_by_section: dict[str, float]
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


def compare(scenario: str) -> bool:
    """Print the measurements of a scenario, and return whether all results are equal."""
    with tempfile.TemporaryDirectory() as folder:
        one = measure(scenario, Path(folder, "one"), "--jobs", "1")
        two = measure(scenario, Path(folder, "two"), "--jobs", "2")
        repeat = measure(scenario, Path(folder, "two"), "--jobs", "2", "-v")
    print(f"{scenario}\n{'':12}Elapsed s     CPU s   of that, not in parallel")
    for name, each in (("One job", one), ("Two jobs", two), ("Repeat", repeat)):
        print(f"  {name:9}{each.elapsed_s:10.1f}{each.cpu_s:10.1f}{each.main_s:10.1f}")
    shares = (f"{name} {x / one.cpu_s:.0%}" for name, x in one.cpu_s_by_section.items())
    is_equal = one.result == two.result == repeat.result
    print(
        f"  Elapsed time, two jobs over one: {two.elapsed_s / one.elapsed_s:.2f}\n"
        f"  The same for {COMPUTED_WORKERS} workers, computed: {two.computed_s / one.cpu_s:.2f}\n"
        f"  CPU time, repeat over one job: {repeat.cpu_s / one.cpu_s:.2f}\n"
        f"  CPU time of one job: {', '.join(shares)}\n"
        f"  Results: {'equal' if is_equal else 'DIFFERENT'}",
        flush=True,
    )
    return is_equal


def _record(folder: str, *arguments: str) -> None:
    from netsim.cli.main import main

    del os.environ["NETSIM_NO_CACHE"]
    sys.argv, recorder = ["netsim", "run", *arguments, "-o", folder], Recorder()
    recorder.install()
    # Another `NETSIM_CACHE_DIR` would also lack the compiled engine.
    with patch("netsim.simulation.runner.cache.get_cache_root", lambda: folder):
        main()
    recorder.book()
    work, by_section = list(iter_work(recorder.root)), defaultdict[str, float](float)
    for each in work:
        by_section[each.section] += each.cpu_s
    startup_s = max(recorder.startup_s.values(), default=0.0)
    figures = {
        "cpu_s": sum(os.times()[:4]),
        "main_s": sum(each.cpu_s for each in work if each.place == "main"),
        "computed_s": compute_elapsed_s(recorder.root, COMPUTED_WORKERS, startup_s),
        "cpu_s_by_section": by_section,
    }
    print(json.dumps(figures))


if __name__ == "__main__":
    if not sys.argv[1:] or sys.argv[1] in ("-h", "--help"):
        print(__doc__)
    elif sys.argv[1] == "--record":
        _record(*sys.argv[2:])
    else:
        subprocess.run([sys.executable, "-m", "netsim", "warmup"], check=True)
        sys.exit(sum(not compare(each) for each in sys.argv[1:]) > 0)
