"""What it costs a node to attach its first task, and a further one, to an overlay network on which so many services run already.

The services run on the manager, the tasks that are measured on a worker. Told is the processor time of the worker's dockerd and containers, less what it
takes at rest, how long each task takes from its creation until it runs, and when the worker knows all services of the network. Needs root, the Python
package docker, a swarm of one manager and one worker, and cgroup v1 with a group GROUP in the controller cpuacct in which the worker was started, as
GROUP/dockerd with ``--cgroup-parent GROUP/containers`` (GROUP without /sys/fs/cgroup/cpuacct). Without IPVS in the kernel the rules of virtual addresses
are missing from it: `marks.py` has them. Nothing else should run meanwhile.
``python benchmarks/lab/attach.py --manager h1.sock --worker h2.sock --group /lab/h2 --image busybox --services 0 50 300``
"""

from __future__ import annotations

import argparse
import json
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path

import docker
from docker.models.networks import Network
from docker.models.services import Service
from docker.types import EndpointSpec, IPAMConfig, IPAMPool, ServiceMode

CONTROLLER = Path("/sys/fs/cgroup/cpuacct")
QUIET_S, STEP_S, LONGEST_S = 4.0, 0.2, 1200.0


def until(done: Callable[[], bool]) -> float:
    """Waits for it; returns when it was (s)."""
    end = time.monotonic() + LONGEST_S
    while not done():
        if time.monotonic() > end:
            raise TimeoutError(f"not done after {LONGEST_S:.0f} s")
        time.sleep(STEP_S)
    return time.monotonic()


def running(service: Service) -> int:
    return sum(
        task["Status"]["State"] == "running" for task in service.tasks({"desired-state": "running"})
    )


def moment_s(text: str) -> float:
    """Of a time that dockerd writes with nanoseconds."""
    return datetime.fromisoformat(text[:26].rstrip("Z").ljust(26, "0") + "+00:00").timestamp()


class Bench:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.manager, self.worker = (
            docker.DockerClient(base_url=f"unix://{socket}", timeout=120)
            for socket in (options.manager, options.worker)
        )
        self.usage = [
            CONTROLLER / options.group.strip("/") / name / "cpuacct.usage"
            for name in ("dockerd", "containers")
        ]

    def used_s(self) -> float:
        return sum(int(path.read_text()) for path in self.usage if path.exists()) / 1e9

    def settled_s(self, rest: float) -> float:
        """Waits until the worker takes no more than twice what it does at rest; returns what it has used by then."""
        used = self.used_s()
        while True:
            time.sleep(1)
            now = self.used_s()
            if now - used < 2 * rest + 0.02:
                return now
            used = now

    def start(self, name: str, role: str, network: Network, replicas: int) -> Service:
        return self.manager.services.create(
            self.options.image,
            ["sleep", "3600"],
            name=name,
            networks=[network.id],
            constraints=[f"node.role=={role}"],
            mode=ServiceMode("replicated", replicas),
            endpoint_spec=EndpointSpec(mode=self.options.mode),
            stop_grace_period=0,
        )

    def known(self, network: Network) -> int:
        """How many services the worker knows on the network."""
        try:
            return len(
                self.worker.api.inspect_network(network.id, verbose=True).get("Services") or {}
            )
        except docker.errors.NotFound:
            return 0

    def attach(
        self, late: Service, network: Network, replicas: int, services: int
    ) -> dict[str, object]:
        """Starts one task more on the worker."""
        before = self.used_s()
        time.sleep(QUIET_S)
        used = self.used_s()
        rest = (used - before) / QUIET_S
        began = time.monotonic()
        late.reload()
        late.scale(replicas)
        until(lambda: running(late) == replicas)
        knows = until(lambda: self.known(network) > services) - began
        used = self.settled_s(rest) - used - rest * (time.monotonic() - began)
        task = max(late.tasks({"desired-state": "running"}), key=lambda task: task["CreatedAt"])
        took = moment_s(task["Status"]["Timestamp"]) - moment_s(task["CreatedAt"])
        return {
            "task": replicas,
            "core_s": round(used, 3),
            "running_s": round(took, 3),
            "knows_all_s": round(knows, 1),
        }

    def measure(self, services: int) -> None:
        pool = IPAMConfig(pool_configs=[IPAMPool(subnet="10.20.0.0/20")])
        network = self.manager.networks.create("shared", driver="overlay", ipam=pool)
        with ThreadPoolExecutor(4) as several:
            others = list(
                several.map(
                    lambda k: self.start(f"app-{k}", "manager", network, 1), range(services)
                )
            )
            until(lambda: len(self.manager.api.containers()) >= services)
            for number in range(self.options.trials):
                late = self.start("late", "worker", network, 0)
                for replicas in (1, 2):
                    row = self.attach(late, network, replicas, services)
                    row = {
                        "services": services,
                        "mode": self.options.mode,
                        "trial": number,
                        **row,
                        "loadavg": round(os.getloadavg()[0], 1),
                    }
                    print(json.dumps(row), flush=True)
                late.remove()
                until(lambda: not self.worker.api.containers() and not self.known(network))
            list(several.map(lambda service: service.remove(), others))
        until(lambda: not self.manager.api.containers(all=True))
        network.remove()


def main() -> None:
    words = argparse.ArgumentParser(description=__doc__)
    words.add_argument("--manager", required=True, help="the socket of its dockerd")
    words.add_argument("--worker", required=True)
    words.add_argument("--group", required=True)
    words.add_argument("--image", required=True)
    words.add_argument("--mode", choices=("vip", "dnsrr"), default="vip")
    words.add_argument("--services", type=int, nargs="+", default=[0, 50, 300])
    words.add_argument("--trials", type=int, default=5)
    bench = Bench(words.parse_args())
    for services in bench.options.services:
        bench.measure(services)


if __name__ == "__main__":
    main()
