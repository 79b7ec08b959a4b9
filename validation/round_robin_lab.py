"""Do the round robins of several nodes drift apart? Measures real IPVS in user-mode Linux.

    python -m validation.round_robin_lab > tests/data/round_robins.json

Each network namespace stands for an entry node, with Docker's `conn_reuse_mode` and the same list
of tasks. A pool replaces its oldest TCP connection again and again. The output has, for each way of
choosing the node, samples of the number of tasks that hold a connection.
"""

from __future__ import annotations

import ctypes
import json
import os
import random
import socket
import subprocess
import sys
from collections import deque
from pathlib import Path

NODES, TASKS, POOL = 16, 32, 32
CONNECTIONS = 12_000
SAMPLE_INTERVAL = 25 * NODES
#: `shared` takes the nodes in turn, also for a second port. `one-address` reuses its source ports.
CASES = ("round-robin", "random", "shared", "one-address")
VIP, CLONE_NEWNET = "10.0.0.1", 0x40000000
LIBC = ctypes.CDLL(None) if os.name == "posix" else None


def create_node() -> tuple[int, socket.socket]:
    """Return a new namespace with a virtual service, and the socket of all its real servers."""
    assert LIBC.unshare(CLONE_NEWNET) == 0
    commands = b"link set lo up\naddr add 10.0.0.1/8 dev lo\n"
    subprocess.run(["ip", "-batch", "-"], input=commands, check=True)
    rules = [f"-A -t {VIP}:80 -s rr\n"]
    rules += (f"-a -t {VIP}:80 -r 10.1.0.{task + 1}:81 -m\n" for task in range(TASKS))
    subprocess.run(["ipvsadm", "--restore"], input="".join(rules).encode(), check=True)
    Path("/proc/sys/net/ipv4/vs/conn_reuse_mode").write_text("0")
    # With the default range, ports would come round only after 3,000 connections to each node.
    Path("/proc/sys/net/ipv4/ip_local_port_range").write_text("40000 40999")
    return os.open("/proc/self/ns/net", os.O_RDONLY), socket.create_server(("", 81))


def count_reached_tasks(case: str) -> list[int]:
    """Return samples of the number of tasks with a connection, starting when the pool is full."""
    nodes = [create_node() for _ in range(NODES)]
    rng = random.Random(1)
    turn = 0
    samples = []
    pool = deque[tuple[socket.socket, socket.socket]]()
    for number in range(CONNECTIONS):
        turn += rng.randrange(NODES) if case == "random" else 1
        while case == "shared" and rng.random() < 0.5:
            turn += 1
        namespace, listener = nodes[turn % NODES]
        assert LIBC.setns(namespace, CLONE_NEWNET) == 0
        source = None if case == "one-address" else (f"10.2.{number >> 8}.{number & 255}", 0)
        client = socket.create_connection((VIP, 80), 5, source)
        pool.append((listener.accept()[0], client))
        if (number + 1) % SAMPLE_INTERVAL == POOL:
            samples.append(len({server.getsockname() for server, _ in pool}))
        if len(pool) == POOL:
            for end in pool.popleft():
                end.close()
    return samples


if __name__ == "__main__":
    if sys.argv[1:] == ["guest"]:
        reached = {case: count_reached_tasks(case) for case in CASES}
        print(json.dumps({"kernel": os.uname().release, "reached_tasks": reached}))
    else:
        from validation.uml import run_script

        output = run_script(Path(__file__).resolve(), "guest", timeout_s=900)
        print(next((x for x in output.splitlines() if x.startswith("{")), None) or sys.exit(output))
