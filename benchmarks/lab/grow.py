"""What more replicas of a service cost the nodes of a swarm, with an overlay network and without one: processor time of each node's dockerd and containers.

From each number of replicas to the next, until all run and the nodes are at rest again. With a network each new endpoint is also news to all other nodes that have
a task on it. Needs root, the Python package docker, a swarm, and cgroup v1 with a group for each node in the controller cpuacct, in which its dockerd and
containers are (GROUPS without /sys/fs/cgroup/cpuacct). Nothing else should run meanwhile.
``python benchmarks/lab/grow.py --manager h1.sock --groups /lab/h1 /lab/h2 /lab/h3 --image busybox --network --replicas 10 30 100 200 300``
"""

from __future__ import annotations

import argparse
import json
import os
import time
from pathlib import Path

import docker
from attach import running, until
from docker.types import EndpointSpec, IPAMConfig, IPAMPool, ServiceMode

CONTROLLER = Path("/sys/fs/cgroup/cpuacct")
QUIET_S, AT_REST = 2.0, 0.05  # of a core, what each daemon takes with nothing to do, at most


class Usage:
    """Processor time of each node (s)."""

    def __init__(self, groups: list[str]) -> None:
        self.files = [CONTROLLER / group.strip("/") / "cpuacct.usage" for group in groups]

    def now(self) -> list[float]:
        return [int(path.read_text()) / 1e9 for path in self.files]

    def settled(self) -> list[float]:
        """Waits until all are at rest."""
        before = self.now()
        while True:
            time.sleep(QUIET_S)
            used = self.now()
            if all(b - a < AT_REST * QUIET_S for a, b in zip(before, used, strict=True)):
                return used
            before = used


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("--manager", required=True, help="the socket of its dockerd")
    words.add_argument("--groups", nargs="+", required=True)
    words.add_argument("--image", required=True)
    words.add_argument("--network", action="store_true")
    words.add_argument("--mode", choices=("vip", "dnsrr"), default="vip")
    words.add_argument(
        "--role", choices=("manager", "worker"), help="where the replicas run; else everywhere"
    )
    words.add_argument("--replicas", type=int, nargs="+", default=[10, 30, 100, 200, 300])
    options = words.parse_args()
    manager, usage = (
        docker.DockerClient(base_url=f"unix://{options.manager}", timeout=300),
        Usage(options.groups),
    )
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
        before, began = usage.settled(), time.monotonic()
        service.reload()
        service.scale(replicas)
        took = until(lambda replicas=replicas: running(service) == replicas) - began
        used = [round(b - a, 2) for a, b in zip(before, usage.settled(), strict=True)]
        row = {
            "network": options.network,
            "mode": options.mode,
            "from": count,
            "to": replicas,
            "took_s": round(took, 1),
            "core_s": used,
        }
        print(json.dumps(row | {"loadavg": round(os.getloadavg()[0], 1)}), flush=True)
        count = replicas
    service.remove()


if __name__ == "__main__":
    main()
