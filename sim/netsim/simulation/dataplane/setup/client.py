"""Describes a client: one source that sends requests to one target through a connection pool."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING
from weakref import proxy

from netsim.network.path.dns import DnsLookup, plan_dns_lookup
from netsim.network.path.reachability import Reachability
from netsim.scenario.schema.work import DnsSpec
from netsim.simulation.dataplane.setup.backend_sets import BackendSet, resolve_target

if TYPE_CHECKING:
    from netsim.scenario.schema.work import ConnectionPolicy, PassiveCheck, RetrySpec
    from netsim.simulation.dataplane.setup.topology import Topology


@dataclass(frozen=True, slots=True)
class RequestSettings:
    """The target, sizes and policies of the requests that a client sends."""

    target: str
    request_bytes: int
    response_bytes: int
    connection: ConnectionPolicy
    timeout_ps: int | None
    retries: RetrySpec
    dns: DnsSpec = DnsSpec()
    is_udp: bool = False
    route: str | None = None  # The target's route. None: drawn by the routes' shares.
    # How often the task list is polled, or `DISCOVERY_ONLY_AT_STARTUP`.
    discovery_interval_ps: int | None = None
    publish_queue_name: str | None = None  # The queue that receives a message.
    passive_check: PassiveCheck | None = None
    connect_timeout_ps: int | None = None


class SimulatedClient:
    """An external host, a task or a node that sends requests to one target.

    Args:
        topology: The run that the client registers with.
        name: A unique name, which keys its random stream.
        source: The task or node that sends, or `OUTSIDE_ENDPOINT`.
        settings: What it sends.
        pool: The largest number of connections.
        count: How often the call is made for each request of its server.
        parallel: Whether the call runs at the same time as adjacent parallel calls.
        share: The fraction of its server's requests that make the call.
        waits: Whether the caller waits for the response.
    """

    def __init__(
        self,
        topology: Topology,
        name: str,
        source: str,
        settings: RequestSettings,
        *,
        pool: int,
        count: int = 1,
        parallel: bool = False,
        share: float = 1.0,
        waits: bool = True,
    ) -> None:
        self.topology: Topology = proxy(topology)  # A proxy avoids a reference cycle.
        self.source, self.settings = source, settings
        self.node = topology.servers[source].node if source in topology.servers else source
        self.max_connections, self.calls_per_request, self.is_parallel_call = pool, count, parallel
        self.call_probability, self.holds_worker_during_calls = share, waits
        # Whether it stands for one backend of a caller with API discovery.
        self.is_discovered_backend = False
        self.delivered_queue: str | None = None  # The queue whose messages it delivers.
        self.flow_hash_key = topology.make_stream_key(name, "flow")
        #: The networks that it has used so far. It starts on the first one.
        self.networks: list[str] = []
        self._targets: dict[str, tuple[Reachability, BackendSet]] = {}  # By network.
        reach = self.add_network(None)
        self.dns_lookup: DnsLookup | None = None
        if settings.discovery_interval_ps is None:
            self.dns_lookup = plan_dns_lookup(topology.model, reach, source, settings.target)
        topology.clients.append(self)

    def add_network(self, network: str | None) -> Reachability:
        """Work out how the client reaches its target over a network, or over its default one."""
        source, target = self.source, self.settings.target
        reach = resolve_target(self.topology.model, source, target, network)
        self.networks.append(network or reach.network)
        backends = self.topology.backend_sets.get_or_create(source, target, reach)
        self._targets[self.networks[-1]] = reach, backends
        return reach

    def get_reachability(self, network: str) -> Reachability:
        """Return how the client reaches its target over one of its networks.

        Its `candidates` lack the tasks that were created later; see `get_backends`.
        """
        return self._targets[network][0]

    def get_backends(self, network: str) -> BackendSet:
        """Return the possible backends of the client's target on one of its networks."""
        return self._targets[network][1]
