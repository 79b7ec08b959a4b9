"""Measures what this kernel's own stages cost, as differences between paths through network namespaces.

    python benchmarks/lab/stages.py                 prints a table; a minute
    python benchmarks/lab/stages.py --out FILE      and writes every number down

Both ends of every path are sockets of one process, which goes from namespace to namespace. So all work is done in its own system
calls, nobody sleeps or is woken, and two paths differ by their stages alone. Time is taken over batches far shorter than a time slice; the
lower quarter of them is what the work takes, also on a machine where others are busy. Three things are done on each path: a
datagram there and back (packets of a known flow), a connection that is opened and closed again without data, and a write of 64,000 bytes.

Needs root, ip and nft (`--nft` says where), and a kernel with conntrack and NAT.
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

from gro import enter, run

BATCH, BATCHES, VISITS = 8, 40, 10
PORT = 15_001
UNIT = bytes(64_000)
#: Rules that nothing matches, for what one of them costs a new connection.
MORE_RULES = 200

DNAT = "chain published { type nat hook prerouting priority dstnat; %s ip daddr 10.1.0.1 tcp dport PORT dnat to 10.2.0.2; }"
DNAT_UDP = DNAT.replace("tcp dport", "udp dport").replace("chain published", "chain published_udp")
SNAT = 'chain leaving { type nat hook postrouting priority srcnat; oifname "s0" masquerade; }'
TRACKED = "chain passing { type filter hook forward priority filter; ct state established,related accept; }"
USELESS = " ".join(f"tcp dport {6000 + i} accept;" for i in range(MORE_RULES))

#: Path -> where the client is, the address that it asks, where the server is, and the host's rules.
PATHS = {
    "loopback": ("c", "127.0.0.1", "c", ""),
    "veth": ("c", "10.3.0.2", "s", ""),
    "bridge": ("c", "10.4.0.2", "s", ""),
    "vxlan": ("c", "10.5.0.2", "s", ""),
    "routed": ("c", "10.2.0.2", "s", ""),
    "tracked": ("c", "10.2.0.2", "s", TRACKED),
    "dnat": ("c", "10.1.0.1", "s", TRACKED + DNAT % "" + DNAT_UDP % ""),
    "snat": ("c", "10.2.0.2", "s", TRACKED + SNAT),
    "rules": ("c", "10.1.0.1", "s", TRACKED + DNAT % USELESS + DNAT_UDP % ""),
}


@contextmanager
def network() -> Iterator[dict[str, str]]:
    """A client, a host between them, and a server: namespaces with all the ways of `PATHS`."""
    names = {end: f"netsim-{end}{os.getpid()}" for end in "chs"}
    home = os.open("/proc/self/ns/net", os.O_RDONLY)
    try:
        for name in names.values():
            run("ip", "netns", "add", name)
            run("ip", "-n", name, "link", "set", "lo", "up")
        c, h, s = names["c"], names["h"], names["s"]
        for a, one, b, other in (
            (c, "h0", h, "c0"),
            (h, "s0", s, "h0"),
            (c, "d0", s, "d0"),
            (c, "b0", h, "bc"),
            (s, "b0", h, "bs"),
        ):
            run(
                "ip",
                "link",
                "add",
                one,
                "netns",
                a,
                "type",
                "veth",
                "peer",
                "name",
                other,
                "netns",
                b,
            )
        run("ip", "-n", h, "link", "add", "bridge0", "type", "bridge")
        for port in ("bc", "bs"):
            run("ip", "-n", h, "link", "set", port, "master", "bridge0")
        for name, peer in ((c, "10.3.0.2"), (s, "10.3.0.1")):
            run(
                "ip",
                "-n",
                name,
                "link",
                "add",
                "v0",
                "type",
                "vxlan",
                "id",
                "7",
                "dev",
                "d0",
                "remote",
                peer,
                "dstport",
                "4789",
            )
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
            run("ip", "-n", name, "addr", "add", f"{address}/24", "dev", device)
        for name, device in (*addresses, (h, "bc"), (h, "bs"), (h, "bridge0")):
            run("ip", "-n", name, "link", "set", device, "up")
        run("ip", "-n", c, "route", "add", "10.2.0.0/24", "via", "10.1.0.1")
        run("ip", "-n", s, "route", "add", "10.1.0.0/24", "via", "10.2.0.1")
        run("ip", "netns", "exec", h, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        yield names
    finally:
        os.setns(home, 0) if hasattr(os, "setns") else _home(home)
        for name in names.values():
            subprocess.run(("ip", "netns", "del", name), check=False)


def _home(file: int) -> None:
    import ctypes

    ctypes.CDLL(None).setns(file, 0)


def rules(nft: str, host: str, words: str, port: int) -> None:
    """The host's rules for this port, instead of those that it had."""
    words = words.replace("PORT", str(port))
    text = (
        "flush ruleset\ntable ip t {\n" + words.replace("}", "}\n") + "}\n"
        if words
        else "flush ruleset\n"
    )
    subprocess.run(("ip", "netns", "exec", host, nft, "-f", "-"), input=text, check=True, text=True)


Work = Callable[[], None]


class Ends:
    """The sockets at both ends of a path, and what is done with them, `BATCH` times in a row each."""

    def __init__(self, names: dict[str, str], path: str, port: int) -> None:
        client, self.address, server, _ = PATHS[path]
        self.port = port
        enter(names[server])
        self.listener = socket.create_server(("", port), backlog=2 * BATCH)
        self.theirs = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.theirs.bind(("", port))
        enter(names[client])
        self.mine = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.mine.connect((self.address, port))
        self.stream = socket.create_connection((self.address, port))
        self.reader, _ = self.listener.accept()
        self.opened: list[socket.socket] = []
        self.accepted: list[socket.socket] = []

    def steps(self) -> dict[str, Work]:
        """By name, in the order in which they have to be done."""
        return {
            "datagram": self.datagram,
            "write": self.write,
            "connect": self.connect,
            "accept": self.accept,
            "close": self.close,
            "close back": self.close_back,
        }

    def datagram(self) -> None:
        """There and back."""
        for _ in range(BATCH):
            self.mine.send(b"x")
            _, back = self.theirs.recvfrom(16)
            self.theirs.sendto(b"x", back)
            self.mine.recv(16)

    def write(self) -> None:
        """A unit of many packets, which is read."""
        for _ in range(BATCH):
            self.stream.sendall(UNIT)
            left = len(UNIT)
            while left:
                left -= len(self.reader.recv(left))

    def connect(self) -> None:
        """SYN, its answer, and the acknowledgement."""
        for _ in range(BATCH):
            one = socket.socket()
            one.connect((self.address, self.port))
            self.opened.append(one)

    def accept(self) -> None:
        """No packet."""
        for _ in range(BATCH):
            self.accepted.append(self.listener.accept()[0])

    def close(self) -> None:
        """FIN, and its acknowledgement if the other end sends one at once."""
        while self.opened:
            self.opened.pop().close()

    def close_back(self) -> None:
        """The other end's FIN, and the last acknowledgement."""
        while self.accepted:
            self.accepted.pop().close()

    def end(self) -> None:
        """All sockets are closed."""
        for one in (self.listener, self.theirs, self.mine, self.stream, self.reader):
            one.close()


def measured(nft: str) -> dict[str, dict[str, float]]:
    """Path -> step -> nanoseconds: the fastest tenth of all batches is slower. Paths take turns."""
    seen: dict[str, dict[str, list[float]]] = {path: {} for path in PATHS}
    ports = count(
        PORT
    )  # of its own for each visit: conntrack still knows the connections of the one before
    with network() as names:
        for _ in range(VISITS):
            for path, (*_, words) in PATHS.items():
                port = next(ports)
                rules(nft, names["h"], words, port)
                ends = Ends(names, path, port)
                for number in range(BATCHES + 2):  # the first two warm up
                    for name, work in ends.steps().items():
                        begin = time.perf_counter_ns()
                        work()
                        took = (time.perf_counter_ns() - begin) / BATCH
                        if number > 1:
                            seen[path].setdefault(name, []).append(took)
                ends.end()
    return {
        path: {name: quantiles(all_, n=10)[0] for name, all_ in of.items()}
        for path, of in seen.items()
    }


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--nft", default="nft")
    parser.add_argument("--out", type=Path)
    options = parser.parse_args()
    found = measured(options.nft)
    print(f"{'ns':10}" + "".join(f"{name:>12}" for name in found["loopback"]))
    for path, of in found.items():
        print(f"{path:10}" + "".join(f"{ns:12,.0f}" for ns in of.values()))
    if options.out:
        about = {"kernel": platform.release().split("-")[0], "date": str(date.today())}
        options.out.write_text(json.dumps({**about, "ns": found}, indent=1) + "\n")


if __name__ == "__main__":
    main()
