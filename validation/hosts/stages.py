"""Measures the CPU cost of the kernel's network stages as differences between paths.

Usage: `python -m validation.hosts.stages [--out FILE]` (takes about a minute)

One process owns the sockets at both ends of each path. All work therefore happens in its system
calls, without sleeping or wake-ups, and two paths differ only in their stages. The operations are a
UDP round trip, a 64,000-byte write, and opening and closing a connection. They are timed in batches
much shorter than a time slice, and the 10th percentile is reported, so a busy machine has little
effect.

Requires root, `ip`, `nft`, and a kernel with conntrack and NAT.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import date
from itertools import count
from pathlib import Path
from statistics import quantiles

from validation.namespaces import enter_namespace, restore_namespace, run_command

BATCH_SIZE, BATCH_COUNT, ROUND_COUNT = 8, 40, 10
FIRST_PORT = 15_001
WRITE_PAYLOAD = bytes(64_000)
#: The number of non-matching rules that the `rules` path adds to measure the cost per rule.
EXTRA_RULE_COUNT = 200

DNAT_CHAIN = (
    "chain published { type nat hook prerouting priority dstnat; "
    "%s ip daddr 10.1.0.1 tcp dport PORT dnat to 10.2.0.2; }"
)
UDP_DNAT_CHAIN = DNAT_CHAIN.replace("tcp dport", "udp dport").replace(
    "chain published", "chain published_udp"
)
SNAT_CHAIN = 'chain leaving { type nat hook postrouting priority srcnat; oifname "s0" masquerade; }'
CONNTRACK_CHAIN = (
    "chain passing { type filter hook forward priority filter; "
    "ct state established,related accept; }"
)
NON_MATCHING_RULES = " ".join(f"tcp dport {6000 + i} accept;" for i in range(EXTRA_RULE_COUNT))

#: For each path: the client namespace, target address, server namespace and nftables rules.
PATHS = {
    "loopback": ("c", "127.0.0.1", "c", ""),
    "veth": ("c", "10.3.0.2", "s", ""),
    "bridge": ("c", "10.4.0.2", "s", ""),
    "vxlan": ("c", "10.5.0.2", "s", ""),
    "routed": ("c", "10.2.0.2", "s", ""),
    "tracked": ("c", "10.2.0.2", "s", CONNTRACK_CHAIN),
    "dnat": ("c", "10.1.0.1", "s", CONNTRACK_CHAIN + DNAT_CHAIN % "" + UDP_DNAT_CHAIN % ""),
    "snat": ("c", "10.2.0.2", "s", CONNTRACK_CHAIN + SNAT_CHAIN),
    "rules": (
        "c",
        "10.1.0.1",
        "s",
        CONNTRACK_CHAIN + DNAT_CHAIN % NON_MATCHING_RULES + UDP_DNAT_CHAIN % "",
    ),
}


@contextmanager
def create_network() -> Iterator[dict[str, str]]:
    """Create the client (c), host (h) and server (s) namespaces and yield their names."""
    namespaces = {end: f"netsim-{end}{os.getpid()}" for end in "chs"}
    home = os.open("/proc/self/ns/net", os.O_RDONLY)
    try:
        for name in namespaces.values():
            run_command("ip", "netns", "add", name)
            run_command("ip", "-n", name, "link", "set", "lo", "up")
        c = namespaces["c"]
        h = namespaces["h"]
        s = namespaces["s"]
        for a, device, b, peer_device in (
            (c, "h0", h, "c0"),
            (h, "s0", s, "h0"),
            (c, "d0", s, "d0"),
            (c, "b0", h, "bc"),
            (s, "b0", h, "bs"),
        ):
            run_command(
                *f"ip link add {device} netns {a} type veth".split(),
                *f"peer name {peer_device} netns {b}".split(),
            )
        run_command("ip", "-n", h, "link", "add", "bridge0", "type", "bridge")
        for port in ("bc", "bs"):
            run_command("ip", "-n", h, "link", "set", port, "master", "bridge0")
        for name, peer in ((c, "10.3.0.2"), (s, "10.3.0.1")):
            vxlan = f"type vxlan id 7 dev d0 remote {peer} dstport 4789"
            run_command("ip", "-n", name, "link", "add", "v0", *vxlan.split())
        addresses = {
            (c, "h0"): "10.1.0.2",
            (h, "c0"): "10.1.0.1",
            (h, "s0"): "10.2.0.1",
            (s, "h0"): "10.2.0.2",
            (c, "d0"): "10.3.0.1",
            (s, "d0"): "10.3.0.2",
            (c, "b0"): "10.4.0.1",
            (s, "b0"): "10.4.0.2",
            (c, "v0"): "10.5.0.1",
            (s, "v0"): "10.5.0.2",
        }
        for (name, device), address in addresses.items():
            run_command("ip", "-n", name, "addr", "add", f"{address}/24", "dev", device)
        for name, device in (*addresses, (h, "bc"), (h, "bs"), (h, "bridge0")):
            run_command("ip", "-n", name, "link", "set", device, "up")
        run_command("ip", "-n", c, "route", "add", "10.2.0.0/24", "via", "10.1.0.1")
        run_command("ip", "-n", s, "route", "add", "10.1.0.0/24", "via", "10.2.0.1")
        run_command("ip", "netns", "exec", h, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        yield namespaces
    finally:
        restore_namespace(home)
        for name in namespaces.values():
            subprocess.run(("ip", "netns", "del", name), check=False)


def load_nft_rules(nft: str, host: str, ruleset: str, port: int) -> None:
    """Replace the nftables ruleset of the host namespace."""
    ruleset = ruleset.replace("PORT", str(port))
    text = (
        "flush ruleset\ntable ip t {\n" + ruleset.replace("}", "}\n") + "}\n"
        if ruleset
        else "flush ruleset\n"
    )
    subprocess.run(("ip", "netns", "exec", host, nft, "-f", "-"), input=text, check=True, text=True)


SocketOperation = Callable[[], None]


class PathSockets:
    """The sockets at both ends of a path. Each operation is repeated `BATCH_SIZE` times."""

    def __init__(self, namespaces: dict[str, str], path: str, port: int) -> None:
        client, self.address, server, _ = PATHS[path]
        self.port = port
        enter_namespace(namespaces[server])
        self.listener = socket.create_server(("", port), backlog=2 * BATCH_SIZE)
        self.server_udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.server_udp.bind(("", port))
        enter_namespace(namespaces[client])
        self.client_udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.client_udp.connect((self.address, port))
        self.stream = socket.create_connection((self.address, port))
        self.reader, _ = self.listener.accept()
        self.opened: list[socket.socket] = []
        self.accepted: list[socket.socket] = []

    def get_operations(self) -> dict[str, SocketOperation]:
        """Return the operations by name, in the order in which they must run."""
        return {
            "datagram": self.exchange_datagrams,
            "write": self.write_and_read,
            "connect": self.open_connections,
            "accept": self.accept_connections,
            "close": self.close_client_side,
            "close back": self.close_server_side,
        }

    def exchange_datagrams(self) -> None:
        """Send a datagram to the server and back."""
        for _ in range(BATCH_SIZE):
            self.client_udp.send(b"x")
            _, back = self.server_udp.recvfrom(16)
            self.server_udp.sendto(b"x", back)
            self.client_udp.recv(16)

    def write_and_read(self) -> None:
        """Send one GSO skb of data and read it."""
        for _ in range(BATCH_SIZE):
            self.stream.sendall(WRITE_PAYLOAD)
            left = len(WRITE_PAYLOAD)
            while left:
                left -= len(self.reader.recv(left))

    def open_connections(self) -> None:
        """Open connections: SYN, SYN-ACK and ACK."""
        for _ in range(BATCH_SIZE):
            sock = socket.socket()
            sock.connect((self.address, self.port))
            self.opened.append(sock)

    def accept_connections(self) -> None:
        """Accept the connections, which sends no packets."""
        for _ in range(BATCH_SIZE):
            self.accepted.append(self.listener.accept()[0])

    def close_client_side(self) -> None:
        """Close the client side: FIN, and an ACK unless the server delays it."""
        while self.opened:
            self.opened.pop().close()

    def close_server_side(self) -> None:
        """Close the server side: FIN and the last ACK."""
        while self.accepted:
            self.accepted.pop().close()

    def close_all(self) -> None:
        """Close the remaining sockets."""
        for sock in (self.listener, self.server_udp, self.client_udp, self.stream, self.reader):
            sock.close()


def measure_operations_ns(nft: str) -> dict[str, dict[str, float]]:
    """Return the 10th percentile of the time per operation, by path and operation."""
    samples_ns: dict[str, dict[str, list[float]]] = {path: {} for path in PATHS}
    # Each round needs a new port, because conntrack still has the previous connections.
    ports = count(FIRST_PORT)
    with create_network() as namespaces:
        for _ in range(ROUND_COUNT):
            for path, (*_, ruleset) in PATHS.items():
                port = next(ports)
                load_nft_rules(nft, namespaces["h"], ruleset, port)
                sockets = PathSockets(namespaces, path, port)
                for number in range(BATCH_COUNT + 2):  # The first two batches are the warm-up.
                    for name, operation in sockets.get_operations().items():
                        start_ns = time.perf_counter_ns()
                        operation()
                        elapsed_ns = (time.perf_counter_ns() - start_ns) / BATCH_SIZE
                        if number > 1:
                            samples_ns[path].setdefault(name, []).append(elapsed_ns)
                sockets.close_all()
    return {
        path: {name: quantiles(samples, n=10)[0] for name, samples in by_operation.items()}
        for path, by_operation in samples_ns.items()
    }


def main() -> None:
    """Print the table of times and optionally save it."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--nft", default="nft")
    parser.add_argument("--out", type=Path)
    options = parser.parse_args()
    times_ns = measure_operations_ns(options.nft)
    print(f"{'ns':10}" + "".join(f"{name:>12}" for name in times_ns["loopback"]))
    for path, by_operation in times_ns.items():
        print(f"{path:10}" + "".join(f"{ns:12,.0f}" for ns in by_operation.values()))
    if options.out:
        metadata = {"kernel": platform.release().split("-")[0], "date": str(date.today())}
        options.out.write_text(json.dumps({**metadata, "ns": times_ns}, indent=1) + "\n")


if __name__ == "__main__":
    main()
