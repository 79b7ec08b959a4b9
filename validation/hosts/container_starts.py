r"""Measures the CPU time of container starts and how much they delay other work.

Usage:

    python -m validation.hosts.container_starts --socket /run/lab/docker.sock \
        --group /netsim-lab --image busybox --containers 1 5 20

Probe processes run short jobs at random times in a separate cgroup, like the tasks of a service.
The output has their delays before and during the starts.

Requires root and an otherwise idle machine. dockerd must run in the cgroup v1 group GROUP/dockerd
(cpu and cpuacct), with `--cgroup-parent GROUP/containers`.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.queues import Queue
from pathlib import Path

import docker

from validation.hosts.cpu_contention import spin_for, summarize_ms

CGROUP_ROOT = Path("/sys/fs/cgroup")
PROBE_CGROUP = CGROUP_ROOT / "cpu/netsim-starts"
PROBE_COUNT, BASELINE_DURATION_S = 8, 2.0
JobDelays = list[tuple[float, float]]


def run_probe_jobs(
    seed: int, work_s: float, rate_per_s: float, end_s: float, results: Queue[JobDelays]
) -> None:
    """Run jobs at random times until `end_s`, and report the start and delay of each."""
    (PROBE_CGROUP / "cgroup.procs").write_text(str(os.getpid()))
    rng = random.Random(seed)
    delays = []
    due_s = time.monotonic() + 0.2
    while due_s < end_s:
        due_s += rng.expovariate(rate_per_s)
        time.sleep(max(0.0, due_s - time.monotonic()))
        spin_for(work_s)
        delays.append((due_s, time.monotonic() - due_s - work_s))
    results.put(delays)


def read_docker_cpu_s(group: str) -> float:
    """Return the total CPU time of dockerd and its containers."""
    names = (
        CGROUP_ROOT / "cpuacct" / group / name / "cpuacct.usage"
        for name in ("dockerd", "containers")
    )
    return sum(int(name.read_text()) for name in names) / 1e9


def measure_starts(options: argparse.Namespace, count: int, trial: int) -> dict[str, object]:
    """Start `count` containers at once and return their cost and the delays of the probes."""
    engine = docker.DockerClient(base_url=f"unix://{options.socket}", timeout=120)
    group = options.group.strip("/")
    containers = [
        engine.containers.create(options.image, ["sleep", "600"], network=options.network)
        for _ in range(count)
    ]
    results: Queue[JobDelays] = multiprocessing.Queue()
    end_s = time.monotonic() + BASELINE_DURATION_S + options.seconds
    probe_rate_per_s = options.rate / PROBE_COUNT
    probes = [
        multiprocessing.Process(
            target=run_probe_jobs,
            args=(k + PROBE_COUNT * trial, options.work_ms / 1e3, probe_rate_per_s, end_s, results),
        )
        for k in range(PROBE_COUNT)
    ]
    for process in probes:
        process.start()
    time.sleep(BASELINE_DURATION_S)
    before = read_docker_cpu_s(group)
    start_s = time.monotonic()
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(lambda container: container.start(), containers))
    started_s = time.monotonic()
    cpu_s = read_docker_cpu_s(group) - before
    delays = [row for _ in probes for row in results.get()]
    for process in probes:
        process.join()
    for container in containers:
        container.remove(force=True)
    return {
        "containers": count,
        "work_ms": options.work_ms,
        "rate_per_s": options.rate,
        "cores": os.cpu_count(),
        "started_s": round(started_s - start_s, 3),
        "start_core_s": round(cpu_s / count, 3),
        "before": summarize_ms([delay_s for due_s, delay_s in delays if due_s < start_s]),
        "meanwhile": summarize_ms(
            [delay_s for due_s, delay_s in delays if start_s <= due_s < started_s]
        ),
    }


def main() -> None:
    """Print a line of JSON per trial."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--socket", required=True)
    parser.add_argument("--group", required=True)
    parser.add_argument("--image", required=True)
    parser.add_argument("--network", default="bridge")
    parser.add_argument("--containers", type=int, nargs="+", default=[1, 5, 20])
    parser.add_argument("--trials", type=int, default=5)
    parser.add_argument("--work-ms", type=float, default=2)
    parser.add_argument("--rate", type=float, default=100, help="total jobs per second")
    parser.add_argument("--seconds", type=float, default=6, help="upper bound on the startup time")
    options = parser.parse_args()
    PROBE_CGROUP.mkdir()
    try:
        for trial in range(options.trials):
            for count in options.containers:
                print(json.dumps(measure_starts(options, count, trial)), flush=True)
    finally:
        time.sleep(0.2)
        PROBE_CGROUP.rmdir()


if __name__ == "__main__":
    main()
