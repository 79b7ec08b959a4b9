"""Measures the tail latency of small TCP messages on the host, bridge, NAT and overlay paths.

Usage: `chrt -f 5 python -m validation.hosts.tail_latency --out tests/data/lab/tail_latency.json`

Each user sends 64 bytes on its own connection and waits for the echo. One user measures the idle
path, and more users saturate it. The client and the server are event loops on one CPU each. Each
round covers all paths, so that interference affects them equally. It takes about 30 s.

Requires root, two CPUs, `ip` and `nft`. All traffic stays in temporary network namespaces.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import select
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date
from multiprocessing import get_context
from pathlib import Path
from statistics import median

import numpy as np

from validation.hosts.stages import FIRST_PORT, PATHS, create_network, load_nft_rules
from validation.namespaces import enter_namespace, run_command

MESSAGE = bytes(64)
USER_COUNTS = (1, 4, 32)
PERCENTILES = (50, 99, 99.9)
WARMUP_FRACTION = 0.1
#: For each path: the client namespace, target address, server namespace and nftables rules.
MEASURED_PATHS = {
    "host": PATHS["veth"],
    "bridge": PATHS["bridge"],
    "nat": PATHS["dnat"],
    "overlay": ("c-task", "10.6.0.2", "s-task", ""),
}


@contextmanager
def create_overlay(namespaces: dict[str, str]) -> Iterator[dict[str, str]]:
    """Add a task to the client and the server host, joined by veth, a bridge and VXLAN."""
    tasks = {f"{end}-task": f"{namespaces[end]}-task" for end in "cs"}
    try:
        for number, end in enumerate("cs", 1):
            host = namespaces[end]
            task = tasks[f"{end}-task"]
            for command in (
                f"netns add {task}",
                f"-n {host} link add br0 up type bridge",
                f"-n {host} link add v1 up master br0 type vxlan id 8 dev d0 dstport 4789 "
                f"remote 10.3.0.{3 - number}",
                f"-n {host} link add t0 up master br0 type veth peer name eth0 netns {task}",
                f"-n {task} addr add 10.6.0.{number}/24 dev eth0",
                f"-n {task} link set eth0 mtu 1450 up",
            ):
                run_command("ip", *command.split())
        yield namespaces | tasks
    finally:
        for task in tasks.values():
            subprocess.run(("ip", "netns", "del", task), check=False)


def watch_sockets(sockets: list[socket.socket]) -> select.epoll:
    """Turn off Nagle's algorithm and return a poller that waits for data on the sockets."""
    poller = select.epoll()
    for sock in sockets:
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        poller.register(sock, select.EPOLLIN)
    return poller


def echo_forever(sockets: list[socket.socket]) -> None:
    """Answer every message, on the second CPU."""
    os.sched_setaffinity(0, {1})
    poller = watch_sockets(sockets)
    while True:
        for descriptor, _ in poller.poll():
            os.write(descriptor, os.read(descriptor, len(MESSAGE)))


def time_round_trips_ns(sockets: list[socket.socket], duration_s: float) -> list[int]:
    """Keep one message in flight on each socket, and return all round-trip times in order."""
    poller = watch_sockets(sockets)
    sent_at_ns = {}
    times_ns = []
    for sock in sockets:
        sent_at_ns[sock.fileno()] = time.perf_counter_ns()
        sock.send(MESSAGE)
    end_s = time.monotonic() + duration_s
    while time.monotonic() < end_s:
        for descriptor, _ in poller.poll(1):
            os.read(descriptor, len(MESSAGE))
            now_ns = time.perf_counter_ns()
            times_ns.append(now_ns - sent_at_ns[descriptor])
            sent_at_ns[descriptor] = now_ns
            os.write(descriptor, MESSAGE)
    return times_ns


def measure_path(
    ends: tuple[str, str], target: tuple[str, int], users: int, duration_s: float
) -> dict[str, float]:
    """Return the rate and the latency percentiles between a client and a server namespace."""
    enter_namespace(ends[1])
    with socket.create_server(("", target[1])) as listener:
        enter_namespace(ends[0])
        clients = [socket.create_connection(target, timeout=5) for _ in range(users)]
        accepted = [listener.accept()[0] for _ in clients]
    server = get_context("fork").Process(target=echo_forever, args=(accepted,), daemon=True)
    server.start()
    try:
        times_ns = time_round_trips_ns(clients, duration_s)
    finally:
        server.kill()
        server.join()
        for sock in (*clients, *accepted):
            sock.close()
    steady_us = np.array(times_ns[int(WARMUP_FRACTION * len(times_ns)) :]) / 1e3
    return {
        "rate_per_s": round(len(times_ns) / duration_s),
        **{f"p{p}_us": round(float(np.percentile(steady_us, p)), 1) for p in PERCENTILES},
    }


def main() -> None:
    """Measure all paths, save every round and print the medians."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=0.4)
    parser.add_argument("--nft", default="nft")
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    conditions = {
        "date": date.today().isoformat(),
        "kernel": platform.release(),
        "cores": os.cpu_count(),
        "load_average": round(os.getloadavg()[0], 1),
        "is_real_time": os.sched_getscheduler(0) == os.SCHED_FIFO,
        "seconds": options.seconds,
    }
    os.sched_setaffinity(0, {0})
    rounds: dict[str, list[dict[str, float]]] = {}
    with create_network() as hosts, create_overlay(hosts) as namespaces:
        for port in range(FIRST_PORT, FIRST_PORT + options.rounds):
            for path, (client, address, server, rules) in MEASURED_PATHS.items():
                load_nft_rules(options.nft, namespaces["h"], rules, port)
                ends = namespaces[client], namespaces[server]
                for users in USER_COUNTS:
                    row = measure_path(ends, (address, port), users, options.seconds)
                    rounds.setdefault(f"{path}/{users}", []).append(row)
                    # Without a pause, the kernel would throttle real-time tasks in mid-round.
                    time.sleep(options.seconds / 2)
    series = {
        name: {key: [row[key] for row in rows] for key in rows[0]} for name, rows in rounds.items()
    }
    options.out.write_text(json.dumps({"measured": conditions, "paths": series}) + "\n")
    for name, columns in series.items():
        print(name, {key: median(values) for key, values in columns.items()})


if __name__ == "__main__":
    main()
