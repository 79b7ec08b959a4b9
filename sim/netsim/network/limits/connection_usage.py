"""The connections of one workload or call, as the limits count them."""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.flows import Flow
from netsim.scenario.call_graph import AnyEdge, Member
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec


class ConnectionUsageEstimate(NamedTuple):
    """The connections that one workload or call opens to one of its members.

    Attributes:
        edge: The workload, or the first of the calls that share a pool.
        member: The destination.
        new_connections_per_s: New connections per second, over all clients.
        keep_alive_connection_count: Connections that stay open, over all clients.
        client_count: Number of source IP addresses.
        key_path: The scenario key of the workload or call.
        flow: Its flow, unless it carries sessions or one end has no task.
        on_demand: For a pool that opens connections only when it needs them: its settings, and
            its rate per second over all clients. `keep_alive_connection_count` is then the maximum.
    """

    edge: AnyEdge
    member: Member
    new_connections_per_s: float
    keep_alive_connection_count: int
    client_count: int
    key_path: PathTuple
    flow: Flow | None = None
    on_demand: tuple[ClientSpec, float] | None = None

    @property
    def source(self) -> str:
        """The service, container or node that connects, or "outside"."""
        return self.edge.source
