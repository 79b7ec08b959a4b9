"""One recorded failure, with its call, its place and the state of its task."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.messages import Message
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.records.failures import Mechanism, describe_lost_node
from netsim.simulation.dataplane.failures.history import TaskHistory, TaskLife
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.failures.names import Call, RowNames
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.failures import ConnectionPhase, Reason

_NODE_REASONS = (
    Reason.NODE_DOWN,
    Reason.PARTITION,
    Reason.BLOCKED,
    Reason.VIP_MOVED,
    Reason.MTU,
    Reason.CONNTRACK_FULL,
    Reason.RING_FULL,
    Reason.CPU,
    Reason.INVALID_PACKET,
    Reason.NO_SERVER_ENTRY,
    Reason.NO_CALLER_ENTRY,
)
_LINK_REASONS = (Reason.LINK_DOWN, Reason.PACKET_LOSS, Reason.LINK_FULL, Reason.LINK_DELAY)
#: A frozen node drops nothing at first, so to its peers it looks like one of these.
_FREEZE_SYMPTOMS = (Reason.SLOW_NETWORK, Reason.DNS, Reason.RING_FULL, Reason.CPU)
#: With these, neither a response nor a reset comes back.
_SILENT_REASONS = (
    Reason.NODE_DOWN,
    Reason.PARTITION,
    Reason.BLOCKED,
    Reason.LINK_DOWN,
    Reason.NO_SERVER_ENTRY,
    Reason.NO_CALLER_ENTRY,
)


class RecordedReason(NamedTuple):
    """The first fields of a `FailureRow`, which many failures share."""

    reason: int
    place_id: int
    client_id: int
    routes_id: int
    connection_phase: int
    queue_reason: int
    queue_place_id: int
    abandoned_at_id: int
    workload_id: int


class Failure:
    """One recorded failure, with its IDs resolved.

    Attributes:
        time_ps: The time whose state explains it. That is never before its task stopped, because a
            request can start earlier.
        waiting_since_ps: That time, even if its task stopped later.
        node: The node at which it happened, if the reason has one.
        link: The link, likewise.
        frozen_node: The node that held the call up because it got no CPU time, or "".
    """

    def __init__(
        self,
        run: RunState,
        names: RowNames,
        history: TaskHistory,
        row: RecordedReason,
        time_ps: int,
    ) -> None:
        self.run, self.names, self.history, self.row = run, names, history, row
        self.topology = topology = names.topology
        self.workload = topology.request_stats.names[row.workload_id]
        self.call = call = names.get_call(run, self.workload, row.client_id, row.routes_id)
        self.node = names.nodes.get(row.place_id, "") if row.reason in _NODE_REASONS else ""
        self.link = names.links[row.place_id] if row.reason in _LINK_REASONS else ""
        if self.link:
            self.node = topology.resources.by_name[self.link].node or self.link
        self.waiting_since_ps = time_ps
        self.frozen_node = self._find_frozen_node()
        self.node = self.node or self.frozen_node
        self.task = call.server.name if call.server else history.find_last_lost(call.callee)
        self.life = life = history.lives[self.task] if self.task else TaskLife()
        self.time_ps = max(time_ps, life.stopped_ps) if life.stopped_ps < NEVER else time_ps
        self.was_in_flight = time_ps < self.time_ps

    @property
    def place(self) -> str:
        """The queue, link, node or task at which the request itself failed."""
        row = self.row
        server = self.call.server
        if row.queue_reason in (Reason.POOL, Reason.CONCURRENCY_LIMIT):
            pool = self.get_call_of(row.queue_place_id)
            return f"{pool.client.source}/pool"
        if row.queue_reason:
            return self.names.get_server(row.queue_place_id).worker_pool.name
        return self.link or self.node or (server.name if server else self.call.callee)

    @property
    def is_on_silent_connection(self) -> bool:
        """Whether the call used an open connection to a task from which nothing came back."""
        is_open = self.row.connection_phase == ConnectionPhase.ESTABLISHED
        return is_open and self.is_unanswered

    @property
    def is_unanswered(self) -> bool:
        """Whether the call went to a task from which nothing came back."""
        is_silent = self.frozen_node or self.row.reason in _SILENT_REASONS
        return bool(is_silent and self.call.server)

    @property
    def has_fallback(self) -> bool:
        """Whether the request would have done without the answer of the call that went wrong."""
        return self.call.callee in self.names.optional_endpoints[self.workload]

    def blame(
        self,
        code: CauseCode,
        where: str,
        text: Message,
        mechanism: Mechanism | None = None,
        link: str | None = None,
    ) -> NamedFailure:
        """Return the failure with this cause."""
        cause = Cause(code=code, where=where, link=link, message=text)
        return NamedFailure(self.workload, cause, mechanism)

    def blame_lost_node(self, node: str, mechanism: Mechanism) -> NamedFailure:
        """Return the failure as that of a request which was sent to a lost node."""
        text = describe_lost_node(mechanism, node)
        return self.blame(CauseCode.UNDETECTED_NODE, node, text, mechanism)

    def get_call_of(self, client_id: int) -> Call:
        """Return the call of another client on the way, such as that of a full pool."""
        return self.names.get_call(self.run, self.workload, client_id, NULL_ROW_INDEX)

    def _find_frozen_node(self) -> str:
        if self.row.reason not in _FREEZE_SYMPTOMS:
            return ""
        return next(filter(self.was_frozen, [self.node] if self.node else self.call.nodes), "")

    def was_frozen(self, node: str) -> bool:
        """Return whether a node got no CPU time while the request waited."""
        stolen = self.history.find_peak_steal(node, self.waiting_since_ps)
        return bool(stolen) and load_swarm_constants().is_machine_frozen(stolen)
