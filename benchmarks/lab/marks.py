"""What it costs a node that a service with a virtual address is on one of its overlay networks: the rules that mark its packets, which dockerd makes in the
network's balancer sandbox for one service after the other (MB libnetwork/service_linux.go addLBBackend).

Before 24.0 dockerd starts itself anew for each (``fwmarker``), and that runs iptables; since then it runs iptables itself. Both are done here as dockerd does
them, in a new network namespace. Its look for the rule of the network's SNAT is done, too, but the calls to IPVS are not: they take microseconds.
Told is the processor time of one service with so many there already. Needs root, and for ``--reexec`` the program dockerd.
``unshare -n python benchmarks/lab/marks.py --services 300 --reexec /usr/sbin/dockerd`` (20.10, 23.0), without it the others; ``--root``: where the engine is installed.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
from functools import partial

SUBNET = ["-d", "10.20.0.0/20", "-j", "SNAT", "--to-source", "10.20.0.2"]
WINDOW = 10


def run(options: argparse.Namespace, program: str, *args: str, check: bool = True) -> None:
    where = partial(os.chroot, options.root) if options.root else None
    path = options.reexec if program == "fwmarker" else program
    subprocess.run(
        [program, *args],
        executable=path,
        preexec_fn=where,
        check=check,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        cwd="/",
    )


def mark(options: argparse.Namespace, number: int) -> None:
    """Makes the rule of one more service."""
    address = f"10.20.{4 + number // 250}.{1 + number % 250}"
    run(options, options.iptables, "--wait", "-t", "nat", "-C", "POSTROUTING", *SUBNET, check=False)
    if options.reexec:
        run(
            options,
            "fwmarker",
            "/proc/self/ns/net",
            address,
            str(256 + number),
            "-A",
            "",
            "10.20.0.2/20",
            "DSR",
        )
    else:
        rule = ["-A", "INPUT", "-d", f"{address}/32", "-j", "MARK", "--set-mark", str(256 + number)]
        run(options, options.iptables, "--wait", "-t", "mangle", *rule)


def children_s() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("--services", type=int, default=300)
    words.add_argument("--reexec", metavar="DOCKERD", help="the program, of releases before 24.0")
    words.add_argument("--iptables", default="/usr/sbin/iptables")
    words.add_argument("--root", default="")
    options = words.parse_args()
    run(options, options.iptables, "-t", "nat", "-A", "POSTROUTING", *SUBNET)
    before = children_s()
    for number in range(1, options.services + 1):
        mark(options, number)
        if number % WINDOW == 0:
            now = children_s()
            row = {"services": number, "core_s": round((now - before) / WINDOW, 4)}
            print(json.dumps(row | {"loadavg": round(os.getloadavg()[0], 1)}), flush=True)
            before = now


if __name__ == "__main__":
    main()
