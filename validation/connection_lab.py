"""Measure NAT port exhaustion and weighted IPVS schedulers on a real kernel. Needs root.

    python -m validation.connection_lab [--uml] EXPERIMENT >> tests/data/egress/measured.jsonl

A client reaches a server through routers, each in its own network namespace. One process holds
both ends of every connection and only counts, so other work on the machine matters little. Each
experiment has a scenario of the same name in `tests/data/egress`. `--uml` uses User-mode Linux.
"""

from __future__ import annotations

import argparse
import ctypes
import json
import os
import random
import resource
import sched
import select
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from itertools import pairwise
from pathlib import Path

CLONE_NEWNET = 0x40000000
LIBC = ctypes.CDLL(None)
NAT_MODULES = "iptable_nat xt_MASQUERADE"


class Namespace:
    """A new network namespace that lasts as long as this process."""

    def __init__(self) -> None:
        if LIBC.unshare(CLONE_NEWNET):
            raise PermissionError("cannot create a network namespace")
        self.fd = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.path = f"/proc/{os.getpid()}/fd/{self.fd}"

    def enter(self, script: str = "") -> None:
        """Move this process into the namespace, and run a shell script there."""
        LIBC.setns(self.fd, CLONE_NEWNET)
        subprocess.run(["sh", "-ec", script], check=True)


class Lab:
    """A client, a row of routers from 10.1.0.1 on, and a server that has all of 10.9.0.0/16."""

    def __init__(self, *router_scripts: str) -> None:
        client, *routers, server = (Namespace() for _ in range(len(router_scripts) + 2))
        for n, (near, far) in enumerate(pairwise((client, *routers, server)), 1):
            far.enter(
                f"ip link add eth1 up type veth peer name eth0 netns {near.path}\n"
                f"ip addr add 10.{n}.0.1/24 dev eth1; ip link set lo up"
            )
            near.enter(
                f"ip link set eth0 up; ip addr add 10.{n}.0.2/24 dev eth0\n"
                f"ip route add default via 10.{n}.0.1"
            )
        server.enter(f"ip route add local 10.9.0.0/16 dev lo; ip route add default via 10.{n}.0.2")
        self.listener = socket.create_server(("", 80))
        for router, script in zip(routers, router_scripts, strict=True):
            router.enter("echo 1 > /proc/sys/net/ipv4/ip_forward\n" + script)
        client.enter("sleep 2")
        self.events = sched.scheduler()
        self.start_s = time.monotonic() + 1

    def connect_at(
        self, at_s: float, to: tuple[str, int], counts: Counter, hold_s: Callable[[str], float]
    ) -> None:
        """Schedule a connection, and count the address that accepts its first SYN, or "lost"."""

        def connect() -> None:
            client = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
            client.connect_ex(to)  # Over veth, the handshake completes within this call.
            if not select.select([self.listener], [], [], 0.002)[0]:
                counts["lost"] += 1
                client.close()
                return
            server = self.listener.accept()[0]
            address = server.getsockname()[0]
            counts[address] += 1
            self.events.enter(hold_s(address), 0, lambda: (client.close(), server.close()))

        self.events.enterabs(self.start_s + at_s, 0, connect)


def masquerade(ports: int) -> str:
    """Return the script that makes a router translate to a range of this many ports."""
    return (
        "nft 'add table ip nat; add chain ip nat out { type nat hook postrouting priority 100; };"
        f"add rule ip nat out ip protocol tcp masquerade to :1024-{1023 + ports}'"
        # User-mode Linux has no nftables for IPv4.
        " || iptables-legacy -t nat -A POSTROUTING -p tcp -j MASQUERADE"
        f" --to-ports 1024-{1023 + ports}"
    )


def chain_nats(ports: int, reuse_delay_s: int) -> list[str]:
    """Return the scripts of a node with all ports, and of a gateway behind it with fewer."""
    delay = f"echo {reuse_delay_s} > /proc/sys/net/netfilter/nf_conntrack_tcp_timeout_time_wait"
    return [masquerade(64_512), f"{masquerade(ports)}\n{delay}"]


def measure_nat(
    nats: list[str], hold_s: float, duration_s: float, rates: list[float], max_addresses: int = 2
) -> list[dict]:
    """Count the dropped SYNs at each rate per address. Every rate has its own addresses."""
    lab = Lab(*nats)
    lanes = {(n, n * rate): Counter() for n in range(1, max_addresses + 1) for rate in rates}
    for lane, ((addresses, rate), counts) in enumerate(lanes.items()):
        for k in range(int(rate * duration_s)):
            address = f"10.9.{lane}.{random.randint(1, addresses)}"
            lab.connect_at(k / rate, (address, 80), counts, lambda _: hold_s)
    lab.events.run()
    return [
        {"addresses": addresses, "rate": rate, "sent": counts.total(), "lost": counts["lost"]}
        for (addresses, rate), counts in lanes.items()
    ]


def measure_weights(duration_s: float = 150) -> list[dict]:
    """Count the connections of three backends with weights 1, 2 and 4. The last is slower."""
    weights = (1, 2, 4)
    holds_s = {"1": 0.2, "2": 0.2, "4": 0.4}  # An address ends in its weight.
    lanes = {(name, rate): Counter() for name in ("wrr", "wlc", "sed") for rate in (20, 60)}
    script = ""
    for port, (scheduler, _) in enumerate(lanes, 1):
        script += f"ipvsadm -A -t 10.1.0.1:{port} -s {scheduler}\n"
        for each in weights:
            script += f"ipvsadm -a -t 10.1.0.1:{port} -r 10.9.{port}.{each}:80 -m -w {each}\n"
    lab = Lab(script)
    for port, ((_, rate), counts) in enumerate(lanes.items(), 1):
        at_s = 0.0
        while (at_s := at_s + random.expovariate(rate)) < duration_s:
            lab.connect_at(at_s, ("10.1.0.1", port), counts, lambda address: holds_s[address[-1]])
    lab.events.run()
    return [
        {
            "scheduler": scheduler,
            "rate": rate,
            "connections": [counts[f"10.9.{port}.{each}"] for each in weights],
            "lost": counts["lost"],
        }
        for port, ((scheduler, rate), counts) in enumerate(lanes.items(), 1)
    ]


EXPERIMENTS = {
    "nat-closed": partial(measure_nat, [masquerade(1000)], 0.1, 180, [6 + k / 2 for k in range(8)]),
    "nat-open": partial(measure_nat, [masquerade(300)], 15, 60, list(range(14, 23))),
    "gateway-open": partial(measure_nat, chain_nats(1024, 0), 20, 70, list(range(38, 56, 2)), 1),
    "gateway-closed": partial(
        measure_nat, chain_nats(64, 30), 2, 120, [k / 10 for k in range(15, 26)]
    ),
    "weights": measure_weights,
}


def main() -> None:
    """Run one experiment, and print a line of JSON for each of its settings."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("experiment", choices=EXPERIMENTS)
    parser.add_argument("--uml", action="store_true")
    options = parser.parse_args()
    if options.uml:
        from validation.uml import run_script

        text = run_script(Path(__file__), options.experiment, more_modules=NAT_MODULES)
        print("\n".join(line for line in text.splitlines() if line.startswith("{")) or text)
        return
    table_size = Path("/proc/sys/net/netfilter/nf_conntrack_max")
    if "rootfstype=hostfs" in Path("/proc/cmdline").read_text():  # A guest's default is too small.
        table_size.write_text("65536")
    random.seed(1)
    resource.setrlimit(resource.RLIMIT_NOFILE, (20_000, 20_000))
    kernel = ".".join(os.uname().release.split(".")[:2])
    for row in EXPERIMENTS[options.experiment]():
        print(json.dumps({"experiment": options.experiment, "kernel": kernel, **row}), flush=True)
    time.sleep(1)  # A guest's console needs time before the power goes off.


if __name__ == "__main__":
    main()
