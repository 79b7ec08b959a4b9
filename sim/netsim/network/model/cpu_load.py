"""The CPU utilization of the nodes for any placement, if each service's tasks share its work."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import SwarmNode
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import get_fan_out
from netsim.scenario.schema.root import Scenario

#: By service, the node of each of its tasks.
Placement = Mapping[str, Sequence[str]]


class CpuLoad:
    """A fixed amount of work for each service, container and node."""

    def __init__(
        self, scenario: Scenario, nodes: Mapping[str, SwarmNode], cpus: Mapping[str, float]
    ) -> None:
        """Store the `cpus` that each service, container or node uses, by its name."""
        self._scenario, self._nodes, self.cpus = scenario, nodes, cpus

    def compute_utilizations(self, placement: Placement) -> dict[str, float]:
        """Return for each busy node the utilization of its CPUs, or its machine's if higher."""
        used = defaultdict[str, float](float)
        by_machine = defaultdict[str, float](float)
        for name, cpus in self.cpus.items():
            container = self._scenario.containers.get(name)
            hosts = placement.get(name, (container.node if container else name,))
            for host in hosts:
                used[host] += cpus / len(hosts)
        nodes = [self._nodes[name] for name in used if name in self._nodes]
        for node in nodes:
            by_machine[node.machine] += used[node.name] / (node.speed_with_busy_smt_sibling or 1)
        return {
            node.name: max(
                used[node.name] / node.cores / self._scenario.nodes[node.group].cpu_baseline,
                by_machine[node.machine] / node.physical_machine_core_count,
            )
            for node in nodes
        }

    def compute_peak(self, placement: Placement) -> float:
        """Return the utilization of the busiest node."""
        return max(self.compute_utilizations(placement).values(), default=0.0)


def estimate_cpu_shares(scenario: Scenario) -> dict[str, float]:
    """Return each service's and container's share of the CPU time that request handlers use.

    The shares are rounded, so that they are the same at any multiple of the load.
    """
    cpus = defaultdict[str, float](float)
    handlers = get_call_graph(scenario).handlers
    for workload, load in scenario.load.items():
        if load.bulk is not None:
            continue
        fan_out = get_fan_out(scenario, workload)
        cycle_s = (load.think_time.mean + fan_out.work_ps) / PS_PER_S
        rps = load.rate.peak_per_s if load.rate else (load.users or 0) / (cycle_s or 1)
        for (name, index), count in fan_out.requests_by_handler.items():
            cpus[name] += rps * count * handlers[name][index].cpu.mean
    total = sum(cpus.values())
    return {name: round(cpus[name] / total, 9) for name in sorted(cpus) if cpus[name]}
