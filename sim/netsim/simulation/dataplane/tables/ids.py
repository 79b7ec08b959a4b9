"""The types of row IDs and of times. mypy tells them apart, and at run time they are integers.

Convert a plain integer with the type's name, as in `ServerId(index)` or `Ps(0)`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import ClassVar

from netsim.core.jit.records import DistinctInt


class Ps(DistinctInt):
    """A time on the simulation clock or a duration, in picoseconds."""

    __radd__: ClassVar[Callable[[Ps, int], Ps]]
    __sub__: ClassVar[Callable[[Ps, int], Ps]]
    __mul__: ClassVar[Callable[[Ps, int], Ps]]
    __rmul__: ClassVar[Callable[[Ps, int], Ps]]
    __floordiv__: ClassVar[Callable[[Ps, int], Ps]]
    __neg__: ClassVar[Callable[[Ps], Ps]]


class OwnerId(DistinctInt):
    """Identifies what a handshake, a message or CPU work is for. Lower layers only hand it back."""


class AttemptId(OwnerId):
    """A row of `RunState.attempts`."""


class BackendId(DistinctInt):
    """A row of `RunState.backends`."""


class BackendPolicyId(DistinctInt):
    """A row of `RunState.backend_policies`."""


class BucketId(DistinctInt):
    """A row of `RunState.limit_buckets`."""


class ClientId(DistinctInt):
    """A row of `RunState.clients`."""


class CongestionId(DistinctInt):
    """A row of `RunState.congestion_states`."""


class ConnectionId(DistinctInt):
    """A row of `RunState.connections`."""


class ConnectionManagerId(DistinctInt):
    """A row of `RunState.connection_managers`."""


class ConnectionRoutesId(DistinctInt):
    """A row of `RunState.connection_routes_table`."""


class CoreId(DistinctInt):
    """A row of `RunState.cores`."""


class DatagramId(DistinctInt):
    """A row of `RunState.datagrams`."""


class DnsCostId(DistinctInt):
    """A row of `RunState.dns_costs`."""


class EventId(DistinctInt):
    """A row of `RunState.events`."""


class ExternalHostId(DistinctInt):
    """A row of `RunState.external_hosts`."""


class HealthCheckId(DistinctInt):
    """A row of `RunState.health_checks`."""


class HopId(DistinctInt):
    """A row of `RunState.hops`."""


class LifeCycleId(DistinctInt):
    """A row of `RunState.life_cycles`."""


class ProcessId(DistinctInt):
    """A row of `RunState.processes`."""


class LimitId(DistinctInt):
    """A row of `RunState.call_limits`."""


class LinkId(DistinctInt):
    """A row of `RunState.links`."""


class NodeId(DistinctInt):
    """A row of `RunState.nodes`."""


class QueueId(DistinctInt):
    """A row of `RunState.message_queues`."""


class QuotaId(DistinctInt):
    """A row of `RunState.cpu_quotas`."""


class ReachId(DistinctInt):
    """A row of `RunState.reaches`."""


class RequestId(DistinctInt):
    """A row of `RunState.requests`."""


class ResourceId(DistinctInt):
    """A row of `RunState.resources`."""


class RingId(DistinctInt):
    """A row of `RunState.rings`."""


class RouteId(DistinctInt):
    """A row of `RunState.routes`."""


class ServerId(DistinctInt):
    """A row of `RunState.servers`."""


class SessionId(DistinctInt):
    """A row of `RunState.sessions`."""


class SessionGroupId(DistinctInt):
    """A row of `RunState.session_groups`."""


class SkbId(DistinctInt):
    """A row of `RunState.skbs`."""


class SlotId(DistinctInt):
    """A row of `RunState.pool_slots`."""


class SocketId(DistinctInt):
    """A row of `RunState.udp_sockets`."""


class StageId(DistinctInt):
    """A row of `RunState.stages`."""


class StreamId(DistinctInt):
    """A row of `RunState.tcp_streams`."""


class SubchannelId(DistinctInt):
    """A row of `RunState.subchannels`."""


class FlowQueueId(DistinctInt):
    """A row of `RunState.flow_queues`."""


class SwitchBufferId(DistinctInt):
    """A row of `RunState.switch_buffers`."""


class TaskLimitsId(DistinctInt):
    """A row of `RunState.task_limits`."""


class TemplateId(DistinctInt):
    """A row of `RunState.route_templates`."""


class ThreadId(DistinctInt):
    """A row of `RunState.threads`."""


class TimeoutQueueId(DistinctInt):
    """A row of `RunState.timeout_queues`."""


class TransferId(DistinctInt):
    """A row of `RunState.transfers`."""


class UrlRouteId(DistinctInt):
    """A row of `RunState.url_route_handlers`."""


class WorkerId(DistinctInt):
    """A row of `RunState.workers`."""


class WorkloadId(DistinctInt):
    """A row of `RunState.workloads`."""
