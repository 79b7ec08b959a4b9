"""Describes a client: one source that sends requests to one target through a connection pool."""

from __future__ import annotations

from typing import TYPE_CHECKING
from weakref import proxy

from netsim.network.path.dns import DnsLookup, plan_dns_lookup
from netsim.network.path.reachability import Reachability
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.targets import Target, get_replica_set_name, list_targets
from netsim.simulation.dataplane.setup.backend_sets import BackendSet, resolve_target

if TYPE_CHECKING:
    from collections.abc import Sequence

    from netsim.scenario.call_graph import CallCondition
    from netsim.scenario.schema.work import CallSpec
    from netsim.simulation.dataplane.setup.topology import Topology


class SimulatedClient:
    """One caller's connection pool to one target. The caller is a task, node or external host.

    Args:
        topology: The run's hardware, tasks and callers, to which this client adds itself.
        name: A unique name, which seeds the client's random numbers.
        source: The task or node that sends, or `OUTSIDE_ENDPOINT` for an external host.
        spec: The destination, sizes, timeouts and retries of its requests.
        pool: The maximum number of connections, if it has only a part of the pool in `spec`.
        call: The service-to-service call that it makes. None if it sends a workload's requests or
            delivers queue messages.
        conditions: The random conditions that must all hold for a request to make that call.
    """

    def __init__(
        self,
        topology: Topology,
        name: str,
        source: str,
        spec: ClientSpec,
        *,
        pool: int | None = None,
        call: CallSpec | None = None,
        conditions: Sequence[CallCondition] = (),
    ) -> None:
        self.topology: Topology = proxy(topology)  # A proxy avoids a reference cycle.
        self.name, self.source, self.spec = name, source, spec
        self.is_udp = isinstance(spec, WorkloadSpec) and spec.protocol == "udp"
        #: How often it polls the task list, `DISCOVERY_ONLY_AT_STARTUP`, or None if it uses DNS.
        self.discovery_interval_ps = call.discovery if call else None
        #: The client of an earlier call whose connections it uses, or None if it has its own.
        self.pool_owner: SimulatedClient | None = None
        #: The `to` of the call among whose backends its target is.
        self.upstream = spec.to.label
        #: If it balances over several services: one client for each.
        self.members: list[SimulatedClient] = []
        #: One target for each service that can serve its requests.
        self.targets = list_targets(spec.to)
        self.target = self.targets[0]
        #: The task to which it connects, if its target is a replica set.
        self.primary: str | None = None
        if replica_set := get_replica_set_name(spec.to):
            topology.clients_by_replica_set.setdefault(replica_set, []).append(self)
            if first := topology.model.find_initial_replica_set_primary(replica_set):
                self.primary = first.name
                self.target = self.get_replica_set_member_target(first.name)
        self.node = topology.servers[source].node if source in topology.servers else source
        self.max_connections, self.call, self.conditions = (
            pool or spec.connection.size,
            call,
            conditions,
        )
        self.calls_per_request = 1 if call is None else call.count
        #: A workload stands for many machines, so it uses all its connections in turn.
        self.opens_on_demand = (
            call is not None
            or spec.connection.max_idle is not None
            or spec.connection.order == "lifo"
        )
        self.delivered_queue: str | None = None  # The queue whose messages it delivers.
        self.flow_hash_random_seed = topology.make_stream_key(name, "flow")
        #: The networks that it has used so far. It starts on the first one.
        self.networks: list[str] = []
        self._targets: dict[str, tuple[Reachability, BackendSet]] = {}  # By network.
        reach = self.add_network(None)
        self.dns_lookup: DnsLookup | None = None
        if self.discovery_interval_ps is None and not replica_set:
            self.dns_lookup = plan_dns_lookup(topology.model, reach, source, spec.to)
        topology.clients.append(self)

    def get_replica_set_member_target(self, task: str) -> Target:
        """Return the destination name with which this caller reaches one task of a replica set.

        For a calling container, it is the task's name. For a host, it is the published port of the
        task's service, such as `db:5432`.
        """
        tasks = self.topology.model.tasks
        if self.source in tasks:
            return Target(task)
        return next(each for each in self.targets if each.host == tasks[task].service)

    def add_network(self, network: str | None) -> Reachability:
        """Let the caller use a Docker network, and return how it reaches its target there.

        None selects the network that it would use by default.
        """
        source, target = self.source, self.target
        reach = resolve_target(self.topology.model, source, target, network)
        self.networks.append(network or reach.network)
        backends = self.topology.backend_sets.get_or_create(source, target, reach)
        self._targets[self.networks[-1]] = reach, backends
        return reach

    def get_reachability(self, network: str) -> Reachability:
        """Return how the caller reaches its target on a Docker network, such as through a VIP.

        The result lists only the backends that existed at first. `get_backends` has all of them.
        """
        return self._targets[network][0]

    def get_backends(self, network: str) -> BackendSet:
        """Return the tasks that may serve this caller's requests on one Docker network."""
        return self._targets[network][1]
