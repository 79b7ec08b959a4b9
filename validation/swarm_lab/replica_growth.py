r"""Measures the CPU time that each node spends when a service is scaled up.

Usage:

    python -m validation.swarm_lab.replica_growth --manager h1.sock --image busybox --network \
        --groups /lab/h1 /lab/h2 /lab/h3 --replicas 10 30 100 200 300

Each step lasts until all replicas are running and the nodes are idle again. With `--network`, the
service is on an overlay network, so each new endpoint is also gossiped to the other nodes.

Requires root and an otherwise idle machine. Each node's dockerd and containers must be in one of
the given cgroup v1 cpuacct groups.
"""

from __future__ import annotations

import argparse
import json
import os
import time

import docker
from docker.types import EndpointSpec, IPAMConfig, IPAMPool, ServiceMode

from validation.swarm_lab.overlay_attach import CPUACCT_ROOT, count_running_tasks, wait_until

IDLE_SAMPLE_S = 2.0
#: A node that uses less than this fraction of a CPU counts as idle.
MAX_IDLE_CPU = 0.05


class NodeCpuMeter:
    """Reads the CPU time of the nodes from their cgroups."""

    def __init__(self, groups: list[str]) -> None:
        self.files = [CPUACCT_ROOT / group.strip("/") / "cpuacct.usage" for group in groups]

    def read_cpu_times_s(self) -> list[float]:
        """Return the total CPU time of each node."""
        return [int(path.read_text()) / 1e9 for path in self.files]

    def wait_until_idle(self) -> list[float]:
        """Wait until all nodes are idle, and return their total CPU times."""
        before = self.read_cpu_times_s()
        while True:
            time.sleep(IDLE_SAMPLE_S)
            cpu_times_s = self.read_cpu_times_s()
            if all(
                b - a < MAX_IDLE_CPU * IDLE_SAMPLE_S
                for a, b in zip(before, cpu_times_s, strict=True)
            ):
                return cpu_times_s
            before = cpu_times_s


def main() -> None:
    """Scale the service step by step and print a line of JSON per step."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--manager", required=True, help="path of the manager's Docker socket")
    parser.add_argument("--groups", nargs="+", required=True)
    parser.add_argument("--image", required=True)
    parser.add_argument("--network", action="store_true")
    parser.add_argument("--mode", choices=("vip", "dnsrr"), default="vip")
    parser.add_argument(
        "--role", choices=("manager", "worker"), help="use only nodes with this role"
    )
    parser.add_argument("--replicas", type=int, nargs="+", default=[10, 30, 100, 200, 300])
    options = parser.parse_args()
    manager = docker.DockerClient(base_url=f"unix://{options.manager}", timeout=300)
    usage = NodeCpuMeter(options.groups)
    pool = IPAMConfig(pool_configs=[IPAMPool(subnet="10.20.0.0/20")])
    networks = (
        [manager.networks.create("grown", driver="overlay", ipam=pool)] if options.network else []
    )
    service = manager.services.create(
        options.image,
        ["sleep", "3600"],
        name="grows",
        networks=[network.id for network in networks],
        mode=ServiceMode("replicated", 0),
        endpoint_spec=EndpointSpec(mode=options.mode),
        stop_grace_period=0,
        constraints=[f"node.role=={options.role}"] if options.role else [],
    )
    count = 0
    for replicas in options.replicas:
        before = usage.wait_until_idle()
        start_s = time.monotonic()
        service.reload()
        service.scale(replicas)
        elapsed_s = (
            wait_until(lambda replicas=replicas: count_running_tasks(service) == replicas) - start_s
        )
        cpu_times_s = [
            round(b - a, 2) for a, b in zip(before, usage.wait_until_idle(), strict=True)
        ]
        row = {
            "network": options.network,
            "mode": options.mode,
            "from": count,
            "to": replicas,
            "took_s": round(elapsed_s, 1),
            "core_s": cpu_times_s,
        }
        print(json.dumps(row | {"loadavg": round(os.getloadavg()[0], 1)}), flush=True)
        count = replicas
    service.remove()


if __name__ == "__main__":
    main()
