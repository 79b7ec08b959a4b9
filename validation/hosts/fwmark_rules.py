"""Measures the CPU time of adding the iptables rule that marks packets for a service's VIP.

Usage: `unshare -n python -m validation.hosts.fwmark_rules --services 300 [--reexec DOCKERD]`

dockerd adds one rule per service to the load balancer sandbox of an overlay network (addLBBackend
in moby's libnetwork/service_linux.go). Since 24.0 it calls iptables directly. Earlier releases
first re-execute dockerd as `fwmarker`, which `--reexec` reproduces. The check for the SNAT rule is
included. The IPVS calls are not, because they take only microseconds.

Requires root.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
from functools import partial

SNAT_RULE = ["-d", "10.20.0.0/20", "-j", "SNAT", "--to-source", "10.20.0.2"]
SERVICES_PER_SAMPLE = 10


def run_program(options: argparse.Namespace, program: str, *args: str, check: bool = True) -> None:
    """Run iptables or `fwmarker`, inside `--root` if that is set."""
    enter_root = partial(os.chroot, options.root) if options.root else None
    path = options.reexec if program == "fwmarker" else program
    subprocess.run(
        [program, *args],
        executable=path,
        preexec_fn=enter_root,
        check=check,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        cwd="/",
    )


def add_mark_rule(options: argparse.Namespace, service_index: int) -> None:
    """Add the mark rule for one more service."""
    address = f"10.20.{4 + service_index // 250}.{1 + service_index % 250}"
    run_program(
        options,
        options.iptables,
        "--wait",
        "-t",
        "nat",
        "-C",
        "POSTROUTING",
        *SNAT_RULE,
        check=False,
    )
    if options.reexec:
        run_program(
            options,
            "fwmarker",
            "/proc/self/ns/net",
            address,
            str(256 + service_index),
            "-A",
            "",
            "10.20.0.2/20",
            "DSR",
        )
    else:
        rule = [
            "-A",
            "INPUT",
            "-d",
            f"{address}/32",
            "-j",
            "MARK",
            "--set-mark",
            str(256 + service_index),
        ]
        run_program(options, options.iptables, "--wait", "-t", "mangle", *rule)


def get_children_cpu_s() -> float:
    """Return the total CPU time of the child processes that have exited."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def main() -> None:
    """Print the mean CPU time per service for every ten services."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--services", type=int, default=300)
    parser.add_argument("--reexec", metavar="DOCKERD", help="a dockerd binary older than 24.0")
    parser.add_argument("--iptables", default="/usr/sbin/iptables")
    parser.add_argument("--root", default="", help="chroot in which Docker is installed")
    options = parser.parse_args()
    run_program(options, options.iptables, "-t", "nat", "-A", "POSTROUTING", *SNAT_RULE)
    before = get_children_cpu_s()
    for service_index in range(1, options.services + 1):
        add_mark_rule(options, service_index)
        if service_index % SERVICES_PER_SAMPLE == 0:
            now = get_children_cpu_s()
            row = {
                "services": service_index,
                "core_s": round((now - before) / SERVICES_PER_SAMPLE, 4),
            }
            print(json.dumps(row | {"loadavg": round(os.getloadavg()[0], 1)}), flush=True)
            before = now


if __name__ == "__main__":
    main()
