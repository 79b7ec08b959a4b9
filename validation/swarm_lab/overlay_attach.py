r"""Measures the cost of a node's first and second task on an overlay network with many services.

Usage:

    python -m validation.swarm_lab.overlay_attach --manager h1.sock --worker h2.sock \
        --group /lab/h2 --image busybox --services 0 50 300

The existing services run on the manager, and the measured tasks on the worker. Each output line has
the worker's CPU time above its idle usage, the startup time of the task, and the time until the
worker knows all services on the network.

Requires root, an otherwise idle machine, and a swarm of one manager and one worker. The worker's
dockerd must run in the cgroup v1 cpuacct group GROUP/dockerd, with `--cgroup-parent
GROUP/containers`. On a kernel without IPVS, the result excludes the iptables rules for VIPs;
`fwmark_rules` measures those.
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

CPUACCT_ROOT = Path("/sys/fs/cgroup/cpuacct")
IDLE_SAMPLE_S, POLL_INTERVAL_S, TIMEOUT_S = 4.0, 0.2, 1200.0


def wait_until(condition: Callable[[], bool]) -> float:
    """Poll until the condition is true, and return the monotonic time in seconds."""
    deadline_s = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > deadline_s:
            raise TimeoutError(f"the condition was still false after {TIMEOUT_S:.0f} s")
        time.sleep(POLL_INTERVAL_S)
    return time.monotonic()


def count_running_tasks(service: Service) -> int:
    """Return the number of running tasks of a service."""
    return sum(
        task["Status"]["State"] == "running" for task in service.tasks({"desired-state": "running"})
    )


def parse_timestamp_s(text: str) -> float:
    """Convert a Docker timestamp with nanoseconds to Unix time."""
    return datetime.fromisoformat(text[:26].rstrip("Z").ljust(26, "0") + "+00:00").timestamp()


class AttachExperiment:
    """Starts tasks on the worker and measures their cost."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.manager, self.worker = (
            docker.DockerClient(base_url=f"unix://{socket}", timeout=120)
            for socket in (options.manager, options.worker)
        )
        self.usage_paths = [
            CPUACCT_ROOT / options.group.strip("/") / name / "cpuacct.usage"
            for name in ("dockerd", "containers")
        ]

    def read_cpu_time_s(self) -> float:
        """Return the total CPU time of the worker's dockerd and containers."""
        return sum(int(path.read_text()) for path in self.usage_paths if path.exists()) / 1e9

    def wait_until_idle(self, idle_cpu_rate: float) -> float:
        """Wait until the worker is close to idle, and return its total CPU time."""
        cpu_s = self.read_cpu_time_s()
        while True:
            time.sleep(1)
            current_s = self.read_cpu_time_s()
            if current_s - cpu_s < 2 * idle_cpu_rate + 0.02:
                return current_s
            cpu_s = current_s

    def create_service(self, name: str, role: str, network: Network, replicas: int) -> Service:
        """Create a service of sleeping containers on the nodes with the given role."""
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

    def count_known_services(self, network: Network) -> int:
        """Return the number of services that the worker knows on the network."""
        try:
            return len(
                self.worker.api.inspect_network(network.id, verbose=True).get("Services") or {}
            )
        except docker.errors.NotFound:
            return 0

    def measure_new_task(
        self, new_service: Service, network: Network, replicas: int, service_count: int
    ) -> dict[str, object]:
        """Scale the service on the worker up to `replicas` and measure the new task."""
        before_s = self.read_cpu_time_s()
        time.sleep(IDLE_SAMPLE_S)
        cpu_s = self.read_cpu_time_s()
        idle_cpu_rate = (cpu_s - before_s) / IDLE_SAMPLE_S
        start_s = time.monotonic()
        new_service.reload()
        new_service.scale(replicas)
        wait_until(lambda: count_running_tasks(new_service) == replicas)
        discovery_s = (
            wait_until(lambda: self.count_known_services(network) > service_count) - start_s
        )
        cpu_s = (
            self.wait_until_idle(idle_cpu_rate)
            - cpu_s
            - idle_cpu_rate * (time.monotonic() - start_s)
        )
        task = max(
            new_service.tasks({"desired-state": "running"}), key=lambda task: task["CreatedAt"]
        )
        startup_s = parse_timestamp_s(task["Status"]["Timestamp"]) - parse_timestamp_s(
            task["CreatedAt"]
        )
        return {
            "task": replicas,
            "core_s": round(cpu_s, 3),
            "running_s": round(startup_s, 3),
            "knows_all_s": round(discovery_s, 1),
        }

    def run_trials(self, service_count: int) -> None:
        """Deploy `service_count` services and print a line of JSON for each measured task."""
        pool = IPAMConfig(pool_configs=[IPAMPool(subnet="10.20.0.0/20")])
        network = self.manager.networks.create("shared", driver="overlay", ipam=pool)
        with ThreadPoolExecutor(4) as executor:
            others = list(
                executor.map(
                    lambda k: self.create_service(f"app-{k}", "manager", network, 1),
                    range(service_count),
                )
            )
            wait_until(lambda: len(self.manager.api.containers()) >= service_count)
            for trial in range(self.options.trials):
                new_service = self.create_service("late", "worker", network, 0)
                for replicas in (1, 2):
                    row = self.measure_new_task(new_service, network, replicas, service_count)
                    row = {
                        "services": service_count,
                        "mode": self.options.mode,
                        "trial": trial,
                        **row,
                        "loadavg": round(os.getloadavg()[0], 1),
                    }
                    print(json.dumps(row), flush=True)
                new_service.remove()
                wait_until(
                    lambda: (
                        not self.worker.api.containers() and not self.count_known_services(network)
                    )
                )
            list(executor.map(lambda service: service.remove(), others))
        wait_until(lambda: not self.manager.api.containers(all=True))
        network.remove()


def main() -> None:
    """Run the trials for each number of services."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--manager", required=True, help="path of the manager's Docker socket")
    parser.add_argument("--worker", required=True)
    parser.add_argument("--group", required=True)
    parser.add_argument("--image", required=True)
    parser.add_argument("--mode", choices=("vip", "dnsrr"), default="vip")
    parser.add_argument("--services", type=int, nargs="+", default=[0, 50, 300])
    parser.add_argument("--trials", type=int, default=5)
    experiment = AttachExperiment(parser.parse_args())
    for service_count in experiment.options.services:
        experiment.run_trials(service_count)


if __name__ == "__main__":
    main()
