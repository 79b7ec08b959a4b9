"""Which requests reach each service, and which of them certainly fail without it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping

from netsim.network.flows import list_flows
from netsim.network.model.entities import Model
from netsim.scenario.fan_out import compute_failure_chance


class Traffic:
    """The requests that each service and each entry node gets.

    Attributes:
        rps: The request rate of each service, container and external service.
        entry_nodes: The nodes that share the traffic of the routing mesh.
        entry_rps: That traffic.
        workloads: The workloads that reach each service.
        requests_by_workload: The rate of each workload's requests and of the calls they cause.
    """

    def __init__(self, model: Model, rps_by_workload: Mapping[str, float]) -> None:
        """Add up the flows of a model at the given rate of each workload."""
        self._model = model
        self._rps_by_workload = rps_by_workload
        self.rps = dict[str, float]()
        self.entry_nodes = set[str]()
        self.entry_rps = 0.0
        self.workloads = defaultdict[str, set[str]](set)
        self.requests_by_workload = dict[str, float]()
        for flow in list_flows(model):
            rps = flow.compute_rps(rps_by_workload)
            for name, count in flow.visits.items():
                earlier = self.requests_by_workload.get(name, 0.0)
                self.requests_by_workload[name] = earlier + count * rps_by_workload[name]
            name = flow.member.name
            if name in model.graph.handlers or name in model.scenario.external:
                self.workloads[name].update(flow.visits)
                self.rps[name] = self.rps.get(name, 0.0) + rps
            if len(flow.stops) > 2:
                self.entry_nodes.update(flow.stops[1])
                self.entry_rps += rps

    def count_rps(self, shares: Mapping[str, float]) -> float:
        """Return the requests per second that meet these shares of some services' tasks."""
        return sum(share * self.rps.get(name, 0.0) for name, share in shares.items())

    def compute_failing_share(self, workload: str, down: Collection[str]) -> float:
        """Return the share of a workload's requests that fail while some services have no task."""
        if all(workload not in self.workloads.get(name, ()) for name in down):
            return 0.0
        edge = self._model.graph.workloads[workload]
        return compute_failure_chance(self._model.scenario, edge, set(down))

    def compute_failing_rps(self, down: Collection[str]) -> float:
        """Return the requests that fail in a second while some services have no task."""
        workloads = {workload for name in down for workload in self.workloads.get(name, ())}
        rates = self._rps_by_workload
        return sum(rates[x] * self.compute_failing_share(x, down) for x in sorted(workloads))
