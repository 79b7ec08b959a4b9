"""Measures a real application at a series of loads, to test the forecasts from recordings.

Usage: `unshare --net python -m validation.applications.load_series FOLDER NAME OUT.json [--wait]`

The requirements are those of program_costs.py, plus nginx and two CPUs. nginx, the application and
its database share the second CPU, each under a CPU limit, like the tasks of a node with one CPU.
The load generator runs on the first CPU and sends Poisson arrivals to the loopback interface, each
on a new connection. The script chooses all loads, and takes under five minutes after the warm-up:

1. Two recordings are at 15% and 40% of the capacity that a short pilot test shows.
2. Five load tests aim at utilizations of 30% to 75% of the busiest CPU limit.
3. A closed-loop test gives the breaking load, which is the rate of responses at saturation.
4. An open-loop test at 110% of that rate shows whether the kind of test affects the breaking load.

The speed of a virtual CPU drifts by about 20% within a minute, even on an idle machine. Each load
is therefore applied in four slices that alternate with those of the other loads.

`pack_load_series` converts the output to recordings and load tests.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import json
import os
import random
import socket
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np
import psutil

from validation.applications.program_costs import (
    FILES,
    Cgroup,
    measure_phase,
    run_program,
    wait_for_port,
)

PROXY_ADDRESS = ("127.0.0.1", 8000)
GENERATOR_CPU, SERVER_CPU = 0, 1
CPU_LIMITS = {"web": 0.25, "app": 0.5, "backend": 0.25}
RECORDED_LOAD_FRACTIONS = {"light": 0.15, "medium": 0.4}
TARGET_UTILIZATIONS = (0.3, 0.45, 0.55, 0.65, 0.75)
OVERLOAD_FACTOR = 1.1
SLICES_PER_LOAD, CLOSED_LOOP_CLIENTS = 4, 16
RECORDING_SLICE_S, LOAD_TEST_SLICE_S, SATURATION_SLICE_S, REQUEST_TIMEOUT_S = 9, 7, 5, 10.0


def draw_arrivals(rps: float, duration_s: float, seed: int) -> list[float]:
    """Return the times of Poisson arrivals, given that their number is the expected one."""
    rng = random.Random(seed)
    return sorted(duration_s * rng.random() for _ in range(round(rps * duration_s)))


async def send_request(request: bytes, expected: bytes) -> tuple[float, float, bool]:
    """Send a request through nginx, and return its Unix start time, latency and success."""
    loop = asyncio.get_running_loop()
    start_s = time.time()
    chunks = []
    try:
        async with asyncio.timeout(REQUEST_TIMEOUT_S):
            with socket.socket() as connection:
                connection.settimeout(0)
                await loop.sock_connect(connection, PROXY_ADDRESS)
                await loop.sock_sendall(connection, request)
                while chunk := await loop.sock_recv(connection, 1 << 18):
                    chunks.append(chunk)
    except OSError:
        chunks = []
    latency_s = time.time() - start_s
    response = b"".join(chunks)
    return start_s, latency_s, response[9:12] == b"200" and expected in response


def read_cpu_times(cgroups: dict[str, Cgroup]) -> dict[str, float]:
    """Return the Unix time and the total CPU time of each cgroup."""
    cpu_s = {name: cgroup.read_counters()["cpu_s"] for name, cgroup in cgroups.items()}
    return {"time_s": time.time(), **cpu_s}


async def apply_load(
    program: dict[str, Any], cgroups: dict[str, Cgroup], rps: float, duration_s: int, seed: int
) -> dict[str, Any]:
    """Apply an open-loop load, or with `rps` 0 a closed-loop one, until all requests have ended.

    Returns:
        The CPU times at the start of each second and at the end, and the outcome of each request.
    """
    start_s = time.monotonic()
    rng = random.Random(-seed - 1000)
    samples = []
    outcomes = []

    async def sample() -> None:
        for second in range(duration_s + 1):
            await asyncio.sleep(start_s + second - time.monotonic())
            samples.append(read_cpu_times(cgroups))

    async def send() -> None:
        request = rng.choice(program["requests"])
        outcomes.append(await send_request(request, program["expect"].encode()))

    async def send_repeatedly() -> None:
        while time.monotonic() < start_s + duration_s:
            await send()

    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(sample())
        for _ in range(0 if rps else CLOSED_LOOP_CLIENTS):
            tasks.create_task(send_repeatedly())
        for offset_s in draw_arrivals(rps, duration_s, seed):
            await asyncio.sleep(start_s + offset_s - time.monotonic())
            tasks.create_task(send())
    if rps:  # The last second includes the work on requests that end after it.
        samples[-1] = read_cpu_times(cgroups)
    return {"rps": rps, "seed": seed, "samples": samples, "outcomes": outcomes}


def measure_series(program: dict[str, Any], cgroups: dict[str, Cgroup]) -> dict[str, Any]:
    """Apply all loads to a running application, and return the slices of each by its name."""
    pilot = measure_phase(program, cgroups, CLOSED_LOOP_CLIENTS)
    capacity_rps = pilot["requests"] / pilot["duration_s"]
    seeds = itertools.count(1)
    phases: dict[str, list[dict[str, Any]]] = defaultdict(list)

    def measure(name: str, fraction: float, duration_s: int) -> None:
        rps = float(f"{fraction * capacity_rps:.3g}")
        phases[name].append(asyncio.run(apply_load(program, cgroups, rps, duration_s, next(seeds))))

    def compute_first_utilization(name: str) -> float:
        first, *_, last = phases[name][0]["samples"]
        return float(
            max((last[key] - first[key]) / CPU_LIMITS[key] for key in cgroups) / RECORDING_SLICE_S
        )

    for _ in range(SLICES_PER_LOAD):
        for name, fraction in RECORDED_LOAD_FRACTIONS.items():
            measure(name, fraction, RECORDING_SLICE_S)
        utilizations = [0, *map(compute_first_utilization, RECORDED_LOAD_FRACTIONS), 1]
        for target in TARGET_UTILIZATIONS:
            fraction = np.interp(target, utilizations, [0, *RECORDED_LOAD_FRACTIONS.values(), 1])
            measure(f"{target:.0%}", fraction, LOAD_TEST_SLICE_S)
        measure("saturated", 0, SATURATION_SLICE_S)
        closed_loop_rps = len(phases["saturated"][-1]["outcomes"]) / SATURATION_SLICE_S
        measure("overloaded", OVERLOAD_FACTOR * closed_loop_rps / capacity_rps, SATURATION_SLICE_S)
    return {
        "phases": phases,
        "memory_mib": {name: cgroup.read_memory_mib() for name, cgroup in cgroups.items()},
        "access_log": Path("access.log").read_text(),
    }


def main() -> None:
    """Measure the program that is named on the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="where the programs are installed")
    parser.add_argument("name", help="a program in program_costs.yaml")
    parser.add_argument("out", type=argparse.FileType("w"))
    parser.add_argument("--wait", action="store_true", help="wait for Enter after the warm-up")
    options = parser.parse_args()
    psutil.Process().rlimit(psutil.RLIMIT_NOFILE, (16384, 16384))
    os.sched_setaffinity(0, {SERVER_CPU})  # The servers inherit this.
    with (
        run_program(options.name, options.folder.resolve()) as (program, cgroups),
        Cgroup("web").run(f"nginx -p $PWD -c {FILES}/nginx.conf") as cgroups["web"],
    ):
        wait_for_port(PROXY_ADDRESS[1])
        os.sched_setaffinity(0, {GENERATOR_CPU})
        for _ in range(program.get("warm_up_phases", 1)):  # JIT compilers need more requests.
            measure_phase(program, cgroups, CLOSED_LOOP_CLIENTS)
        for name, cgroup in cgroups.items():
            cgroup.set_limit(CPU_LIMITS[name])
        trial = asyncio.run(apply_load(program, cgroups, 5, 1, 0))
        if not all(succeeded for *_, succeeded in trial["outcomes"]):
            raise RuntimeError("requests through nginx fail")
        if options.wait:
            input("Stop all other work on this machine, then press Enter.\n")
        json.dump(measure_series(program, cgroups), options.out)
        options.out.close()


if __name__ == "__main__":
    main()
