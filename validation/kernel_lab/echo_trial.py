"""Measures the CPU time and the rate of small messages between two nodes, with `echo.c`.

A veth pair stands for the NICs. Each end has a receive queue that a kernel thread polls (threaded
NAPI), so the queue's CPU time is known apart from that of the applications.
"""

from __future__ import annotations

import os
import signal
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from validation.kernel_lab.topology import LIBC, NAT_RULES, Topology, ip, shell

SCENARIO = {
    "netsim": 1,
    "nodes": {"n": {"count": 2, "role": "manager"}},
    "networks": {"nw": {"driver": "overlay", "attachable": True}},
    "containers": {
        f"{network}{number}": {"node": f"n-{number}", "networks": [network]}
        for network in ("nw", "bridge", "host")
        for number in (1, 2)
    },
}
PORT = 800
#: The namespaces of the client and the server, and the server's address.
PATHS = {
    "host": ("n-1", "n-2", "10.77.0.2"),
    "published": ("n-1", "bridge2", "10.77.0.2"),
    "bridge": ("bridge2", "neighbor", "172.18.0.8"),
    "overlay": ("nw1", "nw2", "10.1.0.3"),
    "macvlan": ("macvlan1", "macvlan2", "10.77.0.12"),
}
PROGRAM = "/run/echo"
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
#: The longest wait of a packet for the next poll. A saturated queue has batches as large.
BATCH_NS = 100_000
WARMUP_S, DURATION_S = 0.15, 0.5


class Case(NamedTuple):
    """A closed loop of requests, one on each connection.

    Attributes:
        path: A key of `PATHS`.
        protocol: "tcp" or "udp".
        server: "server" for an event loop, or "threads" for a thread per connection.
        has_own_queue_cpu: Whether the server's receive queue has a CPU to itself, as on a large
            machine. Otherwise, each node has one CPU for its queue and its application.
    """

    path: str
    protocol: str = "tcp"
    connections: int = 200
    request_bytes: int = 50
    response_bytes: int = 200
    server: str = "server"
    has_own_queue_cpu: bool = False


def _list_queue_threads() -> set[int]:
    found = subprocess.run(["pgrep", "^napi/eth0"], capture_output=True, text=True, check=False)
    return set(map(int, found.stdout.split()))


def _start_queue_thread(node: str) -> int:
    """Give a node's NIC a polled receive queue, and return the ID of its thread."""
    before = _list_queue_threads()
    shell(f"ip netns exec {node} ethtool -K eth0 tso off gro on")
    settings = {"threaded": 1, "gro_flush_timeout": BATCH_NS, "napi_defer_hard_irqs": 10}
    for name, value in settings.items():
        shell(f"ip netns exec {node} tee /sys/class/net/eth0/{name}", str(value))
    (thread,) = _list_queue_threads() - before
    return thread


def build_lab() -> tuple[int, int]:
    """Create the nodes of `PATHS` in new namespaces, and return the threads of their queues.

    The namespace of process IDs stays, because kernel threads are visible only there.
    """
    if LIBC.unshare(CLONE_NEWNS | CLONE_NEWNET):
        raise PermissionError("the lab needs root")
    shell("mount --make-rprivate / && mount -t tmpfs run /run")
    shell(f"gcc -O2 -pthread -o {PROGRAM} {Path(__file__).with_name('echo.c')}")
    neighbor = {"neighbor": {"node": "n-2", "networks": ["bridge"]}}
    topology = Topology(SCENARIO | {"containers": SCENARIO["containers"] | neighbor})
    for node in topology.nodes:
        topology.add_namespace(node, node)
    ip("n-1", "link add eth0 type veth peer name eth0 netns n-2")
    for number, node in enumerate(topology.nodes, 1):
        ip(node, f"addr add 10.77.0.{number}/24 dev eth0", "link set eth0 up")
    topology.add_containers()
    rule = f"iifname eth0 th dport {PORT + 1} dnat to 172.18.0.5"
    shell(f"ip netns exec n-2 nft add rule ip nat pre meta l4proto '{{tcp, udp}}' {rule}")
    # The embedded DNS server's NAT rules make a container on an overlay track its connections.
    for container in ("nw1", "nw2"):
        shell(f"ip netns exec {container} nft -f -", NAT_RULES)
    time.sleep(1.2)  # Bridge ports notice their carrier within a second.
    return _start_queue_thread("n-1"), _start_queue_thread("n-2")


def _add_macvlans(stack: ExitStack) -> None:
    """Add the containers of "macvlan" for one trial, because they slow the NIC's other traffic."""
    for number in (1, 2):
        name = f"macvlan{number}"
        shell(f"ip netns add {name}")
        stack.callback(shell, f"ip -n {name} link del eth0 && ip netns del {name}")
        address = f"02:43:00:00:00:0{number}"
        ip(f"n-{number}", f"link add link eth0 name mv address {address} netns {name} type macvlan")
        ip(name, "link set mv name eth0 up", f"addr add 10.77.0.1{number}/24 dev eth0")


def _start(stack: ExitStack, namespace: str, cpu: int, *arguments: object) -> subprocess.Popen:
    command = f"ip netns exec {namespace} taskset -c {cpu} {PROGRAM}".split()
    process = subprocess.Popen(
        [*command, *map(str, arguments)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    )
    stack.enter_context(process)
    stack.callback(process.kill)
    if not process.stdout.readline():
        raise ChildProcessError(f"echo {arguments} did not start")
    return process


def _read_cpu_time_ns(process_id: int) -> int:
    threads = Path(f"/proc/{process_id}/task").iterdir()
    return sum(int((each / "schedstat").read_text().split()[0]) for each in threads)


def measure(case: Case, queue_threads: tuple[int, int]) -> dict[str, float]:
    """Return the CPU time per request of both queues and applications, in microseconds."""
    client_namespace, server_namespace, address = PATHS[case.path]
    port = PORT + 1 if case.path == "published" else PORT
    sizes = case.connections, case.request_bytes, case.response_bytes
    os.sched_setaffinity(queue_threads[0], {1})
    os.sched_setaffinity(queue_threads[1], {0})
    with ExitStack() as stack:
        if case.path == "macvlan":
            _add_macvlans(stack)
        cpu = 1 if case.has_own_queue_cpu else 0
        server = _start(
            stack, server_namespace, cpu, case.server, case.protocol, "0.0.0.0", port, *sizes
        )
        client = _start(stack, client_namespace, 1, "client", case.protocol, address, port, *sizes)
        names = "client_queue_us", "server_queue_us", "client_us", "server_us"
        process_ids = *queue_threads, client.pid, server.pid
        samples = []
        for pause_s in (WARMUP_S, DURATION_S):
            time.sleep(pause_s)
            client.send_signal(signal.SIGUSR1)
            count = int(client.stdout.readline())
            samples.append([count, time.monotonic_ns(), *map(_read_cpu_time_ns, process_ids)])
    count, *times_ns = (last - first for first, last in zip(*samples, strict=True))
    return {
        name: round(time_ns / count / 1e3, 3)
        for name, time_ns in zip(("interval_us", *names), times_ns, strict=True)
    }
