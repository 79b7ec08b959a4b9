"""Measures the delay of 1 ms jobs that share a CPU limit with busy processes.

Usage: `python -m validation.hosts.cpu_limit --busy 1 2 4`

Requires root, the cgroup v1 cpu controller and an otherwise idle machine. The script creates a
temporary cgroup.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import os
import random
import time
from multiprocessing.queues import Queue
from pathlib import Path

CGROUP_PATH = Path("/sys/fs/cgroup/cpu/netsim-limits")
WORK_S, RATE_PER_S = 0.001, 20


def join_cgroup() -> None:
    """Move this process into the limited cgroup."""
    (CGROUP_PATH / "cgroup.procs").write_text(str(os.getpid()))


def spin_forever() -> None:
    """Use CPU time in the limited cgroup until killed."""
    join_cgroup()
    while True:
        pass


def run_probe_jobs(count: int, results: Queue[list[float]]) -> None:
    """Run jobs at random times and report how much longer each took than its CPU time."""
    join_cgroup()
    rng = random.Random(1)
    delays_s = []
    due_s = time.monotonic() + 0.5
    for _ in range(count):
        due_s += rng.expovariate(RATE_PER_S)
        time.sleep(max(0.0, due_s - time.monotonic()))
        start_s = time.thread_time()
        while time.thread_time() - start_s < WORK_S:
            pass
        delays_s.append(time.monotonic() - due_s - WORK_S)
    results.put(delays_s)


def measure_delays(busy_count: int, quota_us: int, count: int) -> dict[str, float]:
    """Return the mean and percentiles of the delay next to `busy_count` busy processes."""
    (CGROUP_PATH / "cpu.cfs_quota_us").write_text(str(quota_us))
    results: Queue[list[float]] = multiprocessing.Queue()
    busy_processes = [
        multiprocessing.Process(target=spin_forever, daemon=True) for _ in range(busy_count)
    ]
    probe = multiprocessing.Process(target=run_probe_jobs, args=(count, results))
    for process in [*busy_processes, probe]:
        process.start()
    delays_s = sorted(results.get())
    probe.join()
    for process in busy_processes:
        process.kill()
        process.join()
    percentiles = {f"p{k}_ms": round(1e3 * delays_s[k * count // 100], 2) for k in (50, 90, 99)}
    mean = round(1e3 * sum(delays_s) / count, 2)
    return {
        "busy": busy_count,
        "mean_ms": mean,
        **percentiles,
        "loadavg": round(os.getloadavg()[0], 2),
    }


def main() -> None:
    """Print a line of JSON for each number of busy processes."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busy", type=int, nargs="+", default=[1, 2, 4])
    parser.add_argument("--quota-us", type=int, default=50_000)
    parser.add_argument("--count", type=int, default=500)
    options = parser.parse_args()
    CGROUP_PATH.mkdir()
    try:
        for busy in options.busy:
            print(json.dumps(measure_delays(busy, options.quota_us, options.count)), flush=True)
    finally:
        time.sleep(0.2)
        CGROUP_PATH.rmdir()


if __name__ == "__main__":
    main()
