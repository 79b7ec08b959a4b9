"""Runs one scenario on the real kernel, and prints its metrics as JSON.

Usage, as root: `python -m validation.kernel_lab.trial SCENARIO [SEED]`
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import signal
import statistics
import struct
import subprocess
import sys
from pathlib import Path
from time import monotonic, sleep

import yaml

from validation.kernel_lab.topology import LIBC, Spec, Topology, isolate, parse_quantity
from validation.kernel_lab.traffic import Traffic, sleep_until, spawn

PR_SET_TIMERSLACK = 29
SCHED_SETATTR_BY_MACHINE = {"x86_64": 314, "aarch64": 274}
TIME_SLICE_NS = 100_000
#: Bridge ports notice their carrier within a second.
CARRIER_WAIT_S = 1.2


def wake_promptly() -> None:
    """Ask for exact timers, and for a time slice so short that a waking thread preempts others."""
    LIBC.prctl(PR_SET_TIMERSLACK, 1)
    attributes = struct.pack("IIQiIQQQ", 48, 0, 0, os.nice(0), 0, TIME_SLICE_NS, 0, 0)
    LIBC.syscall(SCHED_SETATTR_BY_MACHINE[platform.machine()], 0, attributes, 0)
    sys.setswitchinterval(2e-4)


def start_switch(topology: Topology, seed: str) -> subprocess.Popen[bytes]:
    """Create the nodes, and start the switch between them."""
    source = Path(__file__).with_name("switch.c")
    subprocess.check_call(["gcc", "-O2", "-o", "/run/switch", source, "-lm"])
    ports = [topology.add_node(name) for name in topology.nodes]
    fabric = topology.scenario.get("fabric", {})
    latency_s = parse_quantity(fabric.get("latency", 0))
    racks = fabric.get("leaf_spine", {})
    spines = [int(parse_quantity(racks.get(key, 0))) for key in ("spines", "uplink", "buffer")]
    command = [
        "/run/switch",
        seed,
        str(latency_s),
        *(",".join(map(str, x)) for x in (spines, *ports)),
    ]
    return subprocess.Popen(command, pass_fds=[port[0] for port in ports], stdout=subprocess.PIPE)


def fail_spine(switch: subprocess.Popen[bytes], scenario: Spec, start_s: float) -> None:
    """Apply a scenario's `switch_down` of the first spine, if it has one."""
    for fault in (each for each in scenario.get("faults", ()) if "switch_down" in each):
        sleep_until(start_s + parse_quantity(fault["at"]))
        switch.send_signal(signal.SIGUSR2)
        if not fault.get("silent"):
            sleep(parse_quantity(scenario["fabric"]["leaf_spine"]["convergence"]))
            switch.send_signal(signal.SIGUSR2)


def summarize(traffic: Traffic, duration_s: float) -> dict[str, float]:
    """Return the metrics of one workload."""
    times_s = sorted(traffic.latencies_s)
    metrics = {
        "goodput_bps": traffic.bulk_bytes * 8 / duration_s,
        "throughput_per_s": len(times_s) / duration_s,
    }
    if times_s:
        metrics["mean"] = statistics.fmean(times_s)
        metrics["error_rate"] = traffic.failure_count / (traffic.failure_count + len(times_s))
        metrics |= {f"p{p}": times_s[len(times_s) * p // 100] for p in (50, 90, 95, 99)}
    return metrics


def measure(path: Path, seed: str, kind: type[Traffic] = Traffic) -> dict[str, float]:
    """Run a scenario, and return its metrics and how late the switch delivered the mean packet."""
    scenario = yaml.safe_load(path.read_text())
    topology = Topology(scenario, path.parent)
    switch = start_switch(topology, seed)
    topology.add_containers()
    specs = enumerate(scenario["load"].items(), 80)
    workloads = {name: kind(topology, spec, port) for port, (name, spec) in specs}
    sleep(CARRIER_WAIT_S)
    start_s = monotonic() + parse_quantity(scenario["warmup"])
    end_s = start_s + parse_quantity(scenario["duration"])
    for name, traffic in workloads.items():
        traffic.start_clients(start_s, end_s, seed + name)
    spawn(fail_spine, switch, scenario, start_s)
    reports = []
    for time_s in start_s, end_s:
        sleep_until(time_s)
        switch.send_signal(signal.SIGUSR1)
        reports.append(json.loads(switch.stdout.readline()))
    result = {"late_mean_s": reports[1]["late_mean_s"]}
    for name, traffic in workloads.items():
        result |= {f"{name}.{key}": x for key, x in summarize(traffic, end_s - start_s).items()}
    count = sum(len(traffic.latencies_s) for traffic in workloads.values()) or 1
    for node, *ports in zip(topology.nodes, *(x["ports"] for x in reports), strict=True):
        for key, before, after in zip(("tx_packets", "tx_bytes", "drops"), *ports, strict=True):
            result[f"{node}.{key}_per_request"] = (after - before) / count
    return result


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scenario", type=Path)
    parser.add_argument("seed", nargs="?", default="1")
    arguments = parser.parse_args()
    isolate()
    wake_promptly()
    print(json.dumps(measure(arguments.scenario, arguments.seed)), flush=True)
    os._exit(0)  # The servers never end.
