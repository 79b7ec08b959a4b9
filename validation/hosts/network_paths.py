r"""Measures throughput and round-trip time on seven network paths of a real swarm.

Usage:

    python -m validation.hosts.network_paths --out tests/data/lab/paths.json \
        --node h1=/run/n1/docker.sock --node h2=/run/n2/docker.sock

Each `--node` is a network namespace and the socket of the Docker daemon in it. The first node must
be a manager. Each round covers all paths, so that interference affects them equally.

Throughput is measured with writes of 128 KiB (the iperf3 default) and of 130,000 bytes. On most
paths, one of the two sizes is slowed down by Nagle's algorithm (see docs/validation/host-costs.md).

A measurement is repeated if other processes use more than 10% of the machine. The tools spend their
time in the kernel, so all user time is attributed to other processes.

Requires root, iperf3 and sockperf. Run it with `nice -n -20`.
"""

from __future__ import annotations

import argparse
import json
import os
import platform
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

from validation.namespaces import run_command

BULK_PORT, PING_PORT = 5301, 5302
#: The write size for each throughput key in the output.
WRITE_BYTES_BY_KEY = {"bulk_bps": 128 << 10, "bulk_130000_bps": 130_000}
PING_BYTES = 14
NETWORK = "netsim-lab"
MAX_ATTEMPTS = 2000
IDLE_CHECK_S = 0.2
MAX_BACKGROUND_UTILIZATION = 0.1
RTT_KEYS = ("rtt_us", "rtt_p50_us", "rtt_p99_us")


#: Both ends are pinned, as in the model. CPU placement changes the throughput by up to 50%.
PIN_SENDER, PIN_RECEIVER = ("taskset", "-c", "0"), ("taskset", "-c", "1")
T = TypeVar("T")


@dataclass(frozen=True)
class PathEndpoint:
    """One end of a path: the command prefix that enters its namespace, and its IP address."""

    nsenter_command: tuple[str, ...]
    address: str


class PathTestbed:
    """Creates the containers at the ends of the paths on two nodes."""

    def __init__(self, nodes: list[tuple[str, str]], image: str) -> None:
        self.nodes = nodes
        self.image = image
        self.containers: list[tuple[int, str]] = []

    def run_docker(self, node: int, *arguments: str) -> str:
        """Run a Docker command on a node and return its output."""
        return run_command("docker", "-H", f"unix://{self.nodes[node][1]}", *arguments).strip()

    def get_host_endpoint(self, node: int) -> PathEndpoint:
        """Return the endpoint for the host network of a node."""
        nsenter_command = ("nsenter", f"--net=/var/run/netns/{self.nodes[node][0]}")
        fields = run_command(
            *nsenter_command, "ip", "-4", "-o", "addr", "show", "dev", "eth0"
        ).split()
        return PathEndpoint(nsenter_command, fields[fields.index("inet") + 1].partition("/")[0])

    def start_container(self, node: int, name: str, network: str) -> PathEndpoint:
        """Start a container on a network and return its endpoint."""
        name = f"{NETWORK}-{name}"
        self.run_docker(
            node, "run", "-d", "--name", name, "--network", network, self.image, "sleep", "100000"
        )
        self.containers.append((node, name))
        template = (
            '{{.State.Pid}} {{(index .NetworkSettings.Networks "' + network + '").IPAddress}}'
        )
        pid, address = self.run_docker(node, "inspect", "-f", template, name).split()
        return PathEndpoint(("nsenter", "-n", "-t", pid), address)

    def create_paths(self) -> dict[str, tuple[PathEndpoint, PathEndpoint, str]]:
        """Create all endpoints. Return the client, server and target address of each path."""
        self.run_docker(0, "network", "create", "-d", "overlay", "--attachable", NETWORK)
        h1, h2 = self.get_host_endpoint(0), self.get_host_endpoint(1)
        a, b = self.start_container(0, "a", "bridge"), self.start_container(0, "b", "bridge")
        x, y, z = (
            self.start_container(n, name, NETWORK) for n, name in ((0, "x"), (0, "y"), (1, "z"))
        )
        return {
            "loopback": (h1, h1, "127.0.0.1"),
            "host_to_host": (h1, h2, h2.address),
            "bridge_same_node": (a, b, b.address),
            "host_to_container": (h1, b, b.address),
            "overlay_same_node": (x, y, y.address),
            "overlay_across": (x, z, z.address),
            "nat_out": (a, h2, h2.address),
        }

    def clean_up(self) -> None:
        """Remove the containers and the overlay network."""
        for node, name in self.containers:
            self.run_docker(node, "rm", "-f", name)
        self.run_docker(0, "network", "rm", NETWORK)


def measure_throughput_bps(
    client: PathEndpoint, server: PathEndpoint, address: str, duration_s: int, write_bytes: int
) -> float:
    """Return the throughput of one saturated TCP connection, measured at the receiver."""
    results = run_iperf(
        client, server, address, "-t", str(duration_s), "-O", "0.3", "-l", str(write_bytes)
    )
    return float(results["end"]["sum_received"]["bits_per_second"])


def run_iperf(client: PathEndpoint, server: PathEndpoint, address: str, *arguments: str) -> Any:
    """Run iperf3 between two endpoints and return its JSON report."""
    with subprocess.Popen(
        [*server.nsenter_command, *PIN_RECEIVER, "iperf3", "-s", "-1", "-p", str(BULK_PORT)],
        stdout=subprocess.DEVNULL,
    ) as listener:
        time.sleep(0.4)
        command = f"iperf3 -c {address} -p {BULK_PORT} -C cubic -J"
        text = run_command(*client.nsenter_command, *PIN_SENDER, *command.split(), *arguments)
        listener.wait(timeout=20)
    return json.loads(text)


def measure_rtt_us(
    client: PathEndpoint, server: PathEndpoint, address: str, duration_s: int
) -> dict[str, float]:
    """Return the mean, p50 and p99 of the TCP round-trip time, measured with sockperf."""
    with subprocess.Popen(
        [*server.nsenter_command, "sockperf", "sr", "--tcp", "-p", str(PING_PORT)],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    ) as listener:
        time.sleep(0.4)
        try:
            command = (
                f"sockperf pp --tcp -i {address} -p {PING_PORT} -t {duration_s} -m {PING_BYTES}"
            )
            text = run_command(*client.nsenter_command, *command.split(), "--full-rtt")
        finally:
            listener.kill()
    results = {}
    for line in text.splitlines():
        if "Summary:" in line:
            results["mean"] = float(line.split(" is ")[1].split()[0])
        for name in ("50.000", "99.000"):
            if f"percentile {name}" in line:
                results["p" + name[:2]] = float(line.split("=")[1])
    return results


def repeat_until_quiet(measure: Callable[[], T]) -> T:
    """Repeat a measurement until the machine is quiet during it, or raise TimeoutError."""
    for _ in range(MAX_ATTEMPTS):
        if (
            measure_with_background_load(partial(time.sleep, IDLE_CHECK_S))[1]
            > MAX_BACKGROUND_UTILIZATION
        ):
            continue
        results, utilization = measure_with_background_load(measure)
        if utilization <= MAX_BACKGROUND_UTILIZATION:
            return results
    raise TimeoutError(f"the machine was busy during all {MAX_ATTEMPTS} attempts")


def measure_with_background_load(measure: Callable[[], T]) -> tuple[T, float]:
    """Return a measurement and the fraction of all CPUs spent in user mode during it."""
    before, started = read_user_cpu_s(), time.monotonic()
    results = measure()
    return results, (read_user_cpu_s() - before) / (time.monotonic() - started) / (
        os.cpu_count() or 1
    )


def read_user_cpu_s() -> float:
    """Return the user CPU time of all processes since boot. See proc_stat(5)."""
    fields = Path("/proc/stat").read_text().split()
    return (int(fields[1]) + int(fields[2])) / os.sysconf("SC_CLK_TCK")


def describe_machine() -> dict[str, object]:
    """Return the date, hardware and tool versions of the measurement."""
    model = next(
        (
            x.split(":")[1].strip()
            for x in Path("/proc/cpuinfo").read_text().splitlines()
            if "model name" in x
        ),
        "",
    )
    return {
        "date": date.today().isoformat(),
        "kernel": platform.release(),
        "processor": model,
        "cores": os.cpu_count(),
        "iperf3": run_command("iperf3", "--version").split()[1],
        "sockperf": run_command("sockperf", "--version").split()[2].partition("-")[0],
    }


def main() -> None:
    """Measure all paths and save every value."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--node", action="append", required=True, metavar="NETNS=SOCKET")
    parser.add_argument("--image", default="busybox")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("--bulk-only", action="store_true", help="skip the round-trip times")
    parser.add_argument("--out", type=Path, required=True)
    options = parser.parse_args()
    nodes = [(name, socket) for name, _, socket in (text.partition("=") for text in options.node)]
    if len(nodes) < 2 or not all(socket for _, socket in nodes):
        parser.error("pass --node NETNS=SOCKET twice")
    lab = PathTestbed(nodes, options.image)
    results: dict[str, dict[str, list[float]]] = {}
    keys = (*WRITE_BYTES_BY_KEY, *(() if options.bulk_only else RTT_KEYS))
    engine = lab.run_docker(0, "version", "-f", "{{.Server.Version}}")
    try:
        paths = lab.create_paths()
        for number in range(options.rounds):
            for name, (client, server, address) in paths.items():
                row = results.setdefault(name, {key: [] for key in keys})
                ends = (client, server, address, options.seconds)
                for key, write_bytes in WRITE_BYTES_BY_KEY.items():
                    row[key].append(
                        round(
                            repeat_until_quiet(partial(measure_throughput_bps, *ends, write_bytes))
                        )
                    )
                    print(number, name, write_bytes, f"{row[key][-1] / 1e9:.2f} Gbit/s", flush=True)
                if options.bulk_only:
                    continue
                rtt = repeat_until_quiet(partial(measure_rtt_us, *ends))
                row["rtt_us"].append(rtt["mean"])
                row["rtt_p50_us"].append(rtt["p50"])
                row["rtt_p99_us"].append(rtt["p99"])
                print(number, name, rtt, flush=True)
    finally:
        lab.clean_up()
    link = run_command(
        *lab.get_host_endpoint(0).nsenter_command, "ip", "-o", "link", "show", "dev", "eth0"
    ).split()
    mtu = int(link[link.index("mtu") + 1])
    record = {
        "measured": {**describe_machine(), "docker": engine, "mtu": mtu, "rounds": options.rounds},
        "paths": results,
    }
    options.out.parent.mkdir(parents=True, exist_ok=True)
    partial_file = options.out.with_suffix(".part")
    partial_file.write_text(json.dumps(record, indent=1) + "\n")
    partial_file.replace(options.out)


if __name__ == "__main__":
    main()
