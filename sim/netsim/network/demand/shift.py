"""A quick update of the demand for CPUs when a few tasks move, for ranking thousands of cases."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.network.model.cpu_load import CpuLoad
from netsim.network.model.entities import Model


class PeakDemand(NamedTuple):
    """The highest expected utilization of some resources, and the name of that resource."""

    utilization: float = 0.0
    resource: str = ""


class CpuShift:
    """The expected CPU utilization of the nodes, and how it changes when tasks go missing."""

    def __init__(self, model: Model, cpus: Mapping[str, float]) -> None:
        self.load = CpuLoad(model.scenario, model.nodes, cpus)
        self._names = list(model.nodes)
        self._index = {name: index for index, name in enumerate(model.nodes)}
        self._hosts = {
            name: np.array([self._index[task.node.name] for task in tasks])
            for name, tasks in model.services.items()
            if tasks and cpus.get(name)
        }
        # The routing mesh's work moves to the other entry nodes.
        self._mesh = self._to_array(cpus)
        self._before = self._to_array(self.load.compute_utilizations(model.placement))
        self._per_cpu = self._to_array(
            {
                name: CpuLoad(model.scenario, model.nodes, {name: 1}).compute_peak({})
                for name in model.nodes
            }
        )

    def _to_array(self, by_node: Mapping[str, float]) -> Float64Array:
        return np.array([by_node.get(name, 0.0) for name in self._names])

    def find_peak(
        self, down: Collection[str], missing: Mapping[str, int], added: Mapping[str, Sequence[str]]
    ) -> PeakDemand:
        """Return the busiest of the nodes that get more work.

        Args:
            down: The nodes that have crashed.
            missing: The number of tasks that each service has lost.
            added: The nodes of their replacements.
        """
        count = len(self._names)
        gone = [self._index[name] for name in down]
        extra = np.zeros(count)
        mesh = self._mesh.copy()
        mesh[gone] = 0
        if mesh.any():
            extra += mesh * self._mesh[gone].sum() / mesh.sum()
        for name in filter(self._hosts.__contains__, missing):
            hosts = self._hosts[name]
            new = [self._index[x] for x in added.get(name, ())]
            if left := len(hosts) - missing[name] + len(new):
                each = self.load.cpus[name] / left
                extra += np.bincount(hosts, minlength=count) * (each - each * left / len(hosts))
                np.add.at(extra, new, each)
        extra[gone] = 0
        utilizations = np.where(extra > 1e-9, self._before + extra * self._per_cpu, 0).round(9)
        name = self._names[utilizations.argmax()]
        peak = float(utilizations.max())
        return PeakDemand(peak, f"{name}/cpu") if peak else PeakDemand()
