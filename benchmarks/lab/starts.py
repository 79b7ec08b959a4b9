"""How late a real kernel's threads get to work while containers start beside them, and what processor time the starts take.

Threads wake at random times, each works for a while, and how much later than its work takes each was done is told: before, and from the first start
until all containers run. They are a control group of their own, as a service's containers are beside dockerd. Needs root, the Python package docker, and
cgroup v1 with a group GROUP in the controllers cpu and cpuacct in which a Docker engine was started, as GROUP/dockerd with
``--cgroup-parent GROUP/containers`` (GROUP without /sys/fs/cgroup/cpu). Nothing else should run meanwhile.
``python benchmarks/lab/starts.py --socket /run/lab/docker.sock --group /netsim-lab --image busybox --containers 1 5 20``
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
from turns import spread, work

CONTROLLERS = Path("/sys/fs/cgroup")
ASKED = CONTROLLERS / "cpu/netsim-starts"
ASKERS, QUIET_S = 8, 2.0
Late = list[tuple[float, float]]


def ask(number: int, work_s: float, rate_per_s: float, until: float, told: Queue[Late]) -> None:
    """Wakes and works until then; tells when, and how much later than its work takes each was done."""
    (ASKED / "cgroup.procs").write_text(str(os.getpid()))
    rng, late = random.Random(number), []
    at = time.monotonic() + 0.2
    while at < until:
        at += rng.expovariate(rate_per_s)
        time.sleep(max(0.0, at - time.monotonic()))
        work(work_s)
        late.append((at, time.monotonic() - at - work_s))
    told.put(late)


def used_s(group: str) -> float:
    """Processor time that dockerd and the containers have had."""
    names = (
        CONTROLLERS / "cpuacct" / group / name / "cpuacct.usage"
        for name in ("dockerd", "containers")
    )
    return sum(int(name.read_text()) for name in names) / 1e9


def measure(options: argparse.Namespace, count: int, number: int) -> dict[str, object]:
    engine = docker.DockerClient(base_url=f"unix://{options.socket}", timeout=120)
    group = options.group.strip("/")
    made = [
        engine.containers.create(options.image, ["sleep", "600"], network=options.network)
        for _ in range(count)
    ]
    told: Queue[Late] = multiprocessing.Queue()
    until, each = time.monotonic() + QUIET_S + options.seconds, options.rate / ASKERS
    askers = [
        multiprocessing.Process(
            target=ask, args=(k + ASKERS * number, options.work_ms / 1e3, each, until, told)
        )
        for k in range(ASKERS)
    ]
    for one in askers:
        one.start()
    time.sleep(QUIET_S)
    before, began = used_s(group), time.monotonic()
    with ThreadPoolExecutor(count) as pool:
        list(pool.map(lambda container: container.start(), made))
    ended, used = time.monotonic(), used_s(group) - before
    late = [row for _ in askers for row in told.get()]
    for process in askers:
        process.join()
    for container in made:
        container.remove(force=True)
    return {
        "containers": count,
        "work_ms": options.work_ms,
        "rate_per_s": options.rate,
        "cores": os.cpu_count(),
        "started_s": round(ended - began, 3),
        "start_core_s": round(used / count, 3),
        "before": spread([x for at, x in late if at < began]),
        "meanwhile": spread([x for at, x in late if began <= at < ended]),
    }


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("--socket", required=True)
    words.add_argument("--group", required=True)
    words.add_argument("--image", required=True)
    words.add_argument("--network", default="bridge")
    words.add_argument("--containers", type=int, nargs="+", default=[1, 5, 20])
    words.add_argument("--trials", type=int, default=5)
    words.add_argument("--work-ms", type=float, default=2)
    words.add_argument(
        "--rate", type=float, default=100, help="works per second, all threads together"
    )
    words.add_argument("--seconds", type=float, default=6, help="how long all starts take at most")
    options = words.parse_args()
    ASKED.mkdir()
    try:
        for number in range(options.trials):
            for count in options.containers:
                print(json.dumps(measure(options, count, number)), flush=True)
    finally:
        time.sleep(0.2)
        ASKED.rmdir()


if __name__ == "__main__":
    main()
