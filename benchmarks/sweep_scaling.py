"""Measures how well a sweep scales over CPU cores, and checks that it resumes after a kill.

Usage: `python -m benchmarks.sweep_scaling [--jobs 2] [--points 200] [--runs 10]`

The script sweeps the quickstart scenario over request rates. It estimates the serial time from a
quarter of the points, once before and once after the parallel sweep. The efficiency is the serial
time divided by `jobs` times the parallel time. It then kills a sweep at a random time and restarts
it. The restarted sweep must write the same table without repeating a point.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path

QUICKSTART_PATH = Path(__file__).parents[1] / "scenarios" / "quickstart.yaml"


def write_sweep_file(folder: Path, name: str, points: int, runs: int) -> Path:
    """Write a sweep file with `points` request rates from 100 to 240 req/s."""
    rates = ", ".join(f"{100 + 140 * k / points:.3f}/s" for k in range(points))
    file = folder / f"{name}.yaml"
    file.write_text(
        f"sweep:\n  scenario: {QUICKSTART_PATH}\n  vary:\n    load.users.rate: [{rates}]\n"
        f"  runs: {runs}\n",
        encoding="utf-8",
    )
    return file


def build_sweep_command(file: Path, out: Path, jobs: int) -> list[str]:
    """Return the command line that runs a sweep file."""
    arguments = ["sweep", str(file), "--out", str(out), "--jobs", str(jobs), "--format", "json"]
    return [sys.executable, "-m", "netsim", *arguments]


def time_sweep_s(file: Path, folder: Path, name: str, jobs: int) -> float:
    """Return the wall time of a sweep that does not use cached points."""
    start_s = time.perf_counter()
    subprocess.run(
        [*build_sweep_command(file, folder / name, jobs), "--no-cache"],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    return time.perf_counter() - start_s


def kill_and_resume_sweep(file: Path, folder: Path, jobs: int, wall_s: float) -> dict[str, object]:
    """Kill a sweep, restart it, and count the cached, new and repeated points."""
    cache_dir = folder / "cache"
    env = os.environ | {"NETSIM_CACHE_DIR": str(cache_dir)}
    subprocess.run([sys.executable, "-m", "netsim", "warmup", "--quiet"], check=True, env=env)
    compiled_files = {path for path in cache_dir.rglob("*") if path.is_file()}
    command = build_sweep_command(file, folder / "again", jobs)
    with subprocess.Popen(
        command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        time.sleep(random.uniform(0.2, 0.8) * wall_s)
        process.kill()
    time.sleep(2)  # Let the worker processes notice and exit.

    def read_point_mtimes() -> dict[Path, int]:
        return {
            path: path.stat().st_mtime_ns
            for path in cache_dir.rglob("*.json")
            if path not in compiled_files
        }

    first = read_point_mtimes()
    subprocess.run(
        command, check=True, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    second = read_point_mtimes()
    tables = [(folder / out / "points.csv").read_bytes() for out in ("all", "again")]
    return {
        "cached_points": len(first),
        "new_points": len(second) - len(first),
        "repeated_points": sum(second[path] != when for path, when in first.items()),
        "same_table": tables[0] == tables[1],
    }


def main() -> None:
    """Print the efficiency and the result of the restart as two lines of JSON."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--points", type=int, default=200)
    parser.add_argument("--runs", type=int, default=10)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        sample_points = max(1, options.points // 4)
        small = write_sweep_file(folder, "small", sample_points, options.runs)
        full = write_sweep_file(folder, "whole", options.points, options.runs)
        before_s = time_sweep_s(small, folder, "before", 1)
        wall_s = time_sweep_s(full, folder, "all", options.jobs)
        after_s = time_sweep_s(small, folder, "after", 1)
        serial_s = (before_s + after_s) / 2 * options.points / sample_points
        timing = {
            "efficiency": serial_s / options.jobs / wall_s,
            "wall_s": wall_s,
            "serial_s": serial_s,
        }
        print(json.dumps(timing), flush=True)
        print(json.dumps(kill_and_resume_sweep(full, folder, options.jobs, wall_s)))


if __name__ == "__main__":
    main()
