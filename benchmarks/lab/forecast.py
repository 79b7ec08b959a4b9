"""Imports a real swarm at a light load, and then does to it what a model of it is asked to foretell: more load, too much load, the death of a node.

    python benchmarks/lab/forecast.py FOLDER

FOLDER gets what `netsim record` writes at the light load, and ``happened.json``: what users, services and nodes saw afterwards. `foretold.py` prints what the
model says of the same beside it, from these files alone. Needs what `swarm.py` needs, and some minutes in which the machine has a core to spare:
``late_s`` says how late a thread of the lab that works for 3 ms at random times was done, beside its quantiles at a machine at rest of 0.1 ms.
"""

from __future__ import annotations

import argparse
import io
import json
import multiprocessing
import os
import random
import subprocess
import sys
import tarfile
import time
from collections.abc import Callable, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import foretold
import numpy as np
from shop import LOG_FORMAT
from swarm import SWITCH, Swarm, prefer, swarm

HERE = Path(__file__).resolve().parent
NODES = ["manager-1", "worker-1"]
DOCKER = "/usr/bin/docker"
LIGHT_PER_S, LIGHT_S, WARM_S = 10.0, 60, 5
#: Later than this in a tenth of all times, and others disturbed what was measured: it is done again (s).
DISTURBED_S = 0.008


def bring(lab: Swarm, stack: str, tasks: int) -> None:
    """Deploy a stack, whose image is nothing but the places where the machine's own programs are seen; returns when all tasks run."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name in ("usr", "lib", "lib64", "app", "tmp"):
            folder = tarfile.TarInfo(name)
            folder.type, folder.mode = tarfile.DIRTYPE, 0o755
            tar.addfile(folder)
    for node in lab.nodes:
        lab.engine(node).api.import_image_from_data(
            packed.getvalue(), repository="shop/app", tag="1"
        )
    command = [
        DOCKER,
        "-H",
        lab.socket(lab.nodes[0]),
        "stack",
        "deploy",
        "--resolve-image",
        "never",
    ]
    subprocess.run(
        [*command, "-c", str(HERE / stack), "shop"],
        check=True,
        capture_output=True,
        env={**os.environ, "APP": str(HERE)},
    )
    settle(lab, tasks)


def settle(lab: Swarm, tasks: int, patience_s: float = 120) -> None:
    """Wait until so many tasks run, and have begun to listen."""
    manager, until = lab.engine(lab.nodes[0]), time.monotonic() + patience_s
    while sum(one["Status"]["State"] == "running" for one in manager.api.tasks()) != tasks:
        if time.monotonic() > until:
            raise TimeoutError("the tasks do not all run")
        time.sleep(0.3)
    time.sleep(WARM_S)


def clients(
    lab: Swarm, rate_per_s: float, seconds: float, seed: int, *more: str
) -> subprocess.Popen[str]:
    command = ["ip", "netns", "exec", SWITCH, sys.executable, str(HERE / "clients.py"), "--nodes"]
    command += [
        *map(lab.address, lab.nodes),
        "--rate",
        str(rate_per_s),
        "--seconds",
        str(seconds),
        "--seed",
        str(seed),
        *more,
    ]
    return subprocess.Popen(
        command, stdout=subprocess.PIPE, text=True, preexec_fn=lambda: prefer("clients")
    )


def _watch(told: Any, until: float) -> None:
    prefer("watch")
    rng, late = random.Random(1), []
    while time.monotonic() < until:
        at = time.monotonic() + rng.expovariate(10)
        time.sleep(max(0.0, at - time.monotonic()))
        begun = time.thread_time()
        while time.thread_time() - begun < 0.003:
            pass
        late.append(time.monotonic() - at - 0.003)
    told.put([round(float(one), 5) for one in np.quantile(late, (0.5, 0.9, 0.99))])


@contextmanager
def watched(seconds: float, about: dict[str, Any]) -> Any:
    """Tell how much the machine disturbed what was measured."""
    told: Any = multiprocessing.Queue()
    watch = multiprocessing.Process(target=_watch, args=(told, time.monotonic() + seconds))
    watch.start()
    yield
    about["late_s"] = told.get()
    watch.join()


def used(lab: Swarm) -> dict[str, tuple[float, float]]:
    """Processor time of each task so far, and when that was (s)."""
    found = {}
    for node in lab.nodes:
        for box in lab.engine(node).containers.list():
            usage = CPU_USAGE.format(node=node, box=box.id)
            found[f"{box.name.split('.')[0].removeprefix('shop_')} {node}"] = (
                int(Path(usage).read_text()) / 1e9,
                time.time(),
            )
    return found


CPU_USAGE = "/sys/fs/cgroup/cpuacct/netsim-lab/{node}/boxes/{box}/cpuacct.usage"


def measure(
    lab: Swarm, rate_per_s: float, seconds: float, seed: int, dies: str = ""
) -> dict[str, Any]:
    """What users and containers saw while so many requests came. ``dies``: a node whose cable is pulled after ten seconds."""
    about: dict[str, Any] = {"rate_per_s": rate_per_s, "seconds": seconds}
    with watched(seconds, about):
        load = clients(lab, rate_per_s, seconds, seed)
        time.sleep(WARM_S if not dies else 10)
        if dies:
            lab.cable(dies, "down")
        before = used(lab)
        time.sleep(max(0.0, seconds - WARM_S - (10 if dies else 0)))
        after = used(lab)
        asked = json.loads(load.communicate()[0])
    kept = [one for one in asked if one[0] >= asked[0][0] + WARM_S]
    good = np.array([took for _, took, answered in kept if answered])
    about |= {
        "requests": len(asked),
        "failed": sum(not answered for *_, answered in asked),
        "latency_s": {
            name: round(float(np.quantile(good, q)), 5)
            for name, q in (("p50", 0.5), ("p90", 0.9), ("p99", 0.99))
        },
        "answered_per_s": round(
            sum(
                asked[0][0] + WARM_S <= at + took <= asked[0][0] + seconds
                for at, took, good in asked
                if good
            )
            / (seconds - WARM_S),
            3,
        ),
        "cores": {
            name: round((after[name][0] - used_s) / (after[name][1] - at), 5)
            for name, (used_s, at) in before.items()
            if name in after
        },
    }
    return about


def overload(lab: Swarm, first_per_s: float, last_per_s: float, seconds: float) -> dict[str, Any]:
    """What comes back while more and more is asked: the most within five seconds is what it carries."""
    about: dict[str, Any] = {
        "first_per_s": first_per_s,
        "last_per_s": last_per_s,
        "seconds": seconds,
    }
    with watched(seconds, about):
        asked = json.loads(
            clients(lab, first_per_s, seconds, 40, "--last-rate", str(last_per_s)).communicate()[0]
        )
    ends = np.sort([at + took for at, took, good in asked if good])
    counts = np.arange(len(ends)) - np.searchsorted(ends, ends - 5)
    about["most_answered_per_s"] = round(float(counts.max()) / 5, 2)
    return about


def record(lab: Swarm, folder: Path) -> dict[str, Any]:
    """`netsim record` at the light load, as anybody would do it."""
    log, about = folder / "access.log", {"rate_per_s": LIGHT_PER_S, "seconds": LIGHT_S}
    load = clients(lab, LIGHT_PER_S, 10 * LIGHT_S, 1)  # longer than that takes on a busy machine
    with log.open("w") as file:
        command = [
            DOCKER,
            "-H",
            lab.socket(lab.nodes[0]),
            "service",
            "logs",
            "--raw",
            "--follow",
            "shop_web",
        ]
        follow = subprocess.Popen(command, stdout=file)
    time.sleep(WARM_S)
    hosts = [word for node in lab.nodes for word in ("--host", lab.socket(node))]
    with watched(LIGHT_S, about):
        command = [
            sys.executable,
            "-m",
            "netsim",
            "record",
            str(folder),
            *hosts,
            "--duration",
            f"{LIGHT_S}s",
        ]
        subprocess.run([*command, "--requests", str(log), "--log-format", LOG_FORMAT], check=True)
    load.terminate()
    load.wait()
    follow.terminate()
    follow.wait()
    log.unlink()
    return about


def undisturbed(once: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    """The first measurement that others did not disturb. ``late_s``: median, ninth decile and 99th percentile."""
    while (about := once())["late_s"][1] > DISTURBED_S:
        print(f"done again, others used the machine: {about['late_s']}", flush=True)
    return about


def happen(
    lab: Swarm, folder: Path, loads: Sequence[float], deaths: int, tasks: int
) -> dict[str, Any]:
    """All that is done to a swarm after it was recorded."""
    found: dict[str, Any] = {
        "light": undisturbed(lambda: record(lab, folder)),
        "loads": [],
        "deaths": [],
    }
    for seed, factor in enumerate(loads, 2):
        about = undisturbed(
            lambda rate=factor * LIGHT_PER_S, seed=seed: measure(lab, rate, 40, seed)
        )  # type: ignore[misc]
        found["loads"].append({"factor": factor, **about})
    found["overload"] = overload(lab, 5 * LIGHT_PER_S, 15 * LIGHT_PER_S, 50)
    time.sleep(3 * WARM_S)
    for seed in range(20, 20 + deaths):
        found["deaths"].append(measure(lab, 3 * LIGHT_PER_S, 40, seed, dies=NODES[-1]))
        lab.cable(NODES[-1], "up")
        settle(lab, tasks)
    return found


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("folder", type=Path)
    words.add_argument("--stack", default="shop.yml", help="or forum.yml")
    words.add_argument("--tasks", type=int, default=5, help="that the stack has on two nodes")
    words.add_argument(
        "--loads", type=float, nargs="+", default=[2, 3, 5, 2, 3, 5], help="times the light one"
    )
    words.add_argument("--deaths", type=int, default=2)
    asked = words.parse_args()
    asked.folder.mkdir(parents=True, exist_ok=True)
    with swarm(NODES) as lab:
        bring(lab, asked.stack, asked.tasks)
        found = happen(lab, asked.folder, asked.loads, asked.deaths, asked.tasks)
    (asked.folder / "happened.json").write_text(json.dumps(found, indent=1) + "\n")
    foretold.tell(asked.folder)


if __name__ == "__main__":
    main()
