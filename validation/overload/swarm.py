"""Runs a case in the real swarm of `swarm_lab`, through the routing mesh and a service's VIP.

The swarm must be up, with one manager and one worker: `swarm.sh up 2 1`.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from functools import partial
from pathlib import Path

from validation.kernel_lab import topology
from validation.kernel_lab.traffic import sleep_until
from validation.overload import cases
from validation.overload.cases import Case
from validation.overload.grading import Summary
from validation.overload.load import LoadGenerator
from validation.overload.predict import Stack

SCRIPT = cases.HERE.parent / "swarm_lab" / "swarm.sh"
MANAGER_ADDRESS = "10.77.0.11"
NODES = {"manager-1": "node-1", "worker-1": "node-2"}
#: The time for the tasks and the network of a removed stack to go away.
REMOVAL_S = 25


def set_delay(folder: Path, name: str, delay_s: int) -> None:
    """Set the time that each new request to a program sleeps in addition."""
    (folder / "next-delay").write_text(str(delay_s))
    (folder / "next-delay").replace(folder / f"delay-{name}")


def slow_down(case: Case, folder: Path, zero_s: float) -> None:
    """Apply a case's `slow` fault, if it has one, and end it."""
    if case.fault:
        sleep_until(zero_s + cases.EVENT_START_S)
        set_delay(folder, case.fault.target, cases.SLOW_S)
        sleep_until(zero_s + cases.EVENT_START_S + case.fault.duration_s)
        set_delay(folder, case.fault.target, 0)


def _run_docker(*arguments: str | Path) -> None:
    subprocess.run([SCRIPT, "docker", "1", *arguments], check=True, stdout=subprocess.DEVNULL)


def _write_stack(case: Case, folder: Path) -> Path:
    """Write the stack that netsim gets, with the lab's files, which the guests see in /out."""
    stack = Stack(case)
    for name, service in stack.services.items():
        constraints = service["deploy"]["placement"]["constraints"]
        node = constraints.pop().split()[-1]
        constraints.append(f"node.hostname == {NODES[node]}")
        del service["ulimits"]
        if name != "proxy":
            service["volumes"] = [f"/out/{folder.name}:/lab"]
            service["working_dir"] = "/lab"
            service["environment"] = {"DELAY_FILE": "delay-app{{.Task.Slot}}", "BACKEND": "app"}
    return stack.write(folder)


def measure(case: Case, seed: int) -> Summary:
    """Deploy a case, send its load to the manager's published port, and remove it."""
    folder = Path(os.environ.get("LAB", "/tmp/swarm-lab"), "overload")
    shutil.copytree(cases.HERE / "files", folder, dirs_exist_ok=True)
    for number in range(1, case.backends + 1):
        set_delay(folder, f"app{number}", 0)
    stack = _write_stack(case, folder)
    try:
        _run_docker("stack", "deploy", "--detach", "--resolve-image=never", "-c", stack, "overload")
        topology.enter(os.environ.get("NETNS", "swarm-lab"))
        generator = LoadGenerator(case, (MANAGER_ADDRESS, 80), seed)
        return generator.run(partial(slow_down, case, folder))
    finally:
        _run_docker("stack", "rm", "overload")
        time.sleep(REMOVAL_S)
