"""One form for all that a change can address: a bottleneck, a delay or a cause of errors."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cached_property

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.capacity.bottlenecks.imbalance import measure_excessive_task_share
from netsim.analysis.capacity.trial import BOTTLENECK_BY_RESOURCE_KIND, Trial
from netsim.core.cause import has_trait
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model, SwarmNode
from netsim.network.model.names import find_owner, parse_resource_name
from netsim.scenario.call_graph import get_call_graph, iter_callers, list_callers_of
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.root import Scenario

#: Causes with a smaller share of the failed requests, or of an outage, get no proposal.
MIN_CAUSE_SHARE = 0.1
#: A resource whose demand was not measured grows by this factor.
DEFAULT_SCALE = 2.0
#: A resource that is not full can still cause a miss by its queue. A change must then add a
#: capacity that stands out from the interval of the max load, which is about half as wide.
MIN_SCALE = 1.25


@dataclass(frozen=True)
class Diagnosis:
    """A cause, with what the simulation knows about it.

    Attributes:
        scenario: What was simulated, including any event.
        code: A key of `data/causes.yaml`.
        where: As in `Cause`. If it names neither a service nor a node, all services are concerned.
        trial: The measurements, unless the runs were those of an event.
        bottleneck: The limit, if the cause is one.
        scale: The factor by which that must grow to have room.
        named: The services concerned, if `where` does not show them.
        throttles_bursts: Whether a CPU limit delays requests although it has room on average.
    """

    scenario: Scenario = field(repr=False)
    code: str
    where: str = ""
    trial: Trial | None = field(default=None, repr=False)
    bottleneck: BottleneckCandidate | None = field(default=None, repr=False)
    scale: float = DEFAULT_SCALE
    named: Sequence[str] = ()
    throttles_bursts: bool = False

    @classmethod
    def of_bottleneck(
        cls, trial: Trial, limit: BottleneckCandidate, max_utilization: float = 1.0
    ) -> Diagnosis:
        """Size a limit by its demand, since a measured utilization does not show an overload."""
        used = 1.0 if limit.is_detected_by_errors else limit.utilization
        demand = max(used, limit.demand, trial.get_demand(limit))
        needed = demand / max_utilization / TARGET_UTILIZATION
        scale, bursts = max(MIN_SCALE, needed), limit.is_throttling and needed < 1
        code, where = limit.cause_code, limit.owner_name
        return cls(trial.scenario, code, where, trial, limit, scale, limit.services, bursts)

    @cached_property
    def model(self) -> Model:
        """The nodes and tasks at the start. Raises `ScenarioError` if they cannot be deployed."""
        return self.trial.model if self.trial else build_model(self.scenario, audit=True)

    @cached_property
    def node(self) -> SwarmNode | None:
        """The node at which it happened, if any."""
        name = self.where
        if self.bottleneck and self.bottleneck.node:
            name = self.bottleneck.node
        return self.model.nodes[name] if name in self.scenario.node_names() else None

    @property
    def service(self) -> str:
        """The service that uses most of a node's CPUs, or else `where`."""
        if self.bottleneck and self.bottleneck.top_service:
            return self.bottleneck.top_service
        return self.where

    @cached_property
    def services(self) -> Sequence[str]:
        """The services, containers and external services that it concerns."""
        names = [*self.scenario.endpoints, *self.scenario.external]
        is_at_node = self.bottleneck and self.bottleneck.node and not self.bottleneck.top_service
        if self.named or (self.service in names and not is_at_node):
            return self.named or [self.service]
        if self.trial and has_trait(self.code, "traffic"):
            return _list_heavy_servers(self.trial)
        return self._list_services_on_node() if self.node else names

    def _list_services_on_node(self) -> list[str]:
        tasks = self.model.tasks.values()
        return list(dict.fromkeys(task.endpoint for task in tasks if task.node is self.node))

    @cached_property
    def calls(self) -> dict[PathTuple, ClientSpec]:
        """The calls and workloads that it concerns, by key path."""
        callers = dict[PathTuple, ClientSpec](iter_callers(self.scenario))
        if self.bottleneck and self.bottleneck.calls:
            return {path: x for path, x in callers.items() if path in self.bottleneck.calls}
        if has_trait(self.code, "at_caller") and self.where:
            return {path: x for path, x in callers.items() if path[1] == self.where}
        paths = {path for name in self.services for path, _ in list_callers_of(self.scenario, name)}
        return {path: client for path, client in callers.items() if path in paths}

    def is_same_limit(self, other: Diagnosis) -> bool:
        """Return whether both are of one kind, and at the same service or group of nodes."""
        if self.code != other.code:
            return False
        if self.node and other.node:
            return self.node.group == other.node.group
        return self.where == other.where

    def find_full_resource(self) -> Diagnosis | None:
        """Return the limit behind an overload that was calculated, whose place is a resource."""
        name = parse_resource_name(self.where)
        if self.code != "overload" or not name.device:
            return None
        kinds = {each.name: each.kind for each in compute_demand(self.model).resources}
        kind = kinds.get(self.where, name.device)
        where = find_owner(self.model, self.where).endpoint or name.site
        return Diagnosis(
            self.scenario, BOTTLENECK_BY_RESOURCE_KIND.get(kind, kind), where, scale=self.scale
        )

    def find_imbalance(self) -> Diagnosis | None:
        """Return the uneven balancing that may be behind this cause."""
        trial = self.trial
        names = self.services
        if not (trial and has_trait(self.code, "queue", "uneven")):
            return None
        if self.code == "client_pool":
            edges = get_call_graph(self.scenario).edge_by_path
            names = [member.name for path in self.calls for member in edges[path].serving]
        elif self.code == "cpu" and self.named:  # The other uneven services would be next.
            names = [*names, *self._list_services_on_node()]
        uneven = [x for x in dict.fromkeys(names) if measure_excessive_task_share(trial, x)]
        if not uneven:
            return None
        return Diagnosis(self.scenario, "imbalance", uneven[0], trial, named=uneven)


def _list_heavy_servers(trial: Trial) -> list[str]:
    """Return the services whose requests and responses are a large part of all traffic."""
    sizes = Counter[str]()
    for edge in trial.model.graph.edges:
        if usage := trial.get_connection_usage(edge.path):
            for name, _, share in edge.serving:
                sizes[name] += round(
                    share * usage.requests * sum(edge.spec.request_and_response_bytes)
                )
    return [name for name, size in sizes.most_common() if size >= MIN_CAUSE_SHARE * sizes.total()]
