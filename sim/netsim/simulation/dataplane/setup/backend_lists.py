"""The copies of a service's list of backends, and the changes that reach them."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.time_units import NEVER_PS
from netsim.network.linux.conntrack import layout
from netsim.network.path.reachability import Reachability
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP
from netsim.simulation.dataplane.commands import CommandKind
from netsim.simulation.dataplane.setup.backend_sets import BackendSet


class BackendListKind(Enum):
    """Who keeps a list of a service's backends: a node, the external load balancer or a caller."""

    NODE = auto()  # IPVS or the embedded DNS server.
    HOST_PORT = auto()  # The external load balancer.
    DISCOVERY = auto()  # A caller that polls the Swarm API.
    DNS_POLL = auto()  # A caller that polls the list of its node.


BACKEND_CHANGE_BY_COMMAND_KIND = {
    CommandKind.BACKEND_ADD: (BackendListKind.NODE, layout.CHANGE_ADD_DESTINATION),
    CommandKind.BACKEND_WEIGHT: (BackendListKind.NODE, layout.CHANGE_SET_WEIGHT),
    CommandKind.BACKEND_REMOVE: (BackendListKind.NODE, layout.CHANGE_REMOVE_DESTINATION),
    CommandKind.HOST_PORT_ADD: (BackendListKind.HOST_PORT, layout.CHANGE_ADD_DESTINATION),
    CommandKind.HOST_PORT_REMOVE: (BackendListKind.HOST_PORT, layout.CHANGE_REMOVE_DESTINATION),
    CommandKind.DISCOVERED_BACKEND_ADD: (BackendListKind.DISCOVERY, layout.CHANGE_ADD_DESTINATION),
    CommandKind.DISCOVERED_BACKEND_REMOVE: (
        BackendListKind.DISCOVERY,
        layout.CHANGE_REMOVE_DESTINATION,
    ),
}


class BackendChange(NamedTuple):
    """The addition, removal or reweighting of one task in the lists of a service's backends.

    `list_kind` says whose lists change, such as those of IPVS. `change` is a `CHANGE_*` constant.
    An empty `network` stands for all networks.
    """

    list_kind: BackendListKind
    change: int
    task: str
    weight: int
    network: str


@dataclass(slots=True)
class ReplicatedBackendList:
    """All copies of one service's backend list, such as the one in each node's IPVS.

    The copies differ only because changes reach them at different times.

    Attributes:
        kind: Who keeps the copies: nodes, the external load balancer or callers.
        backends: The tasks that can be in the list.
        reach: How callers reach the service, such as through a VIP.
        scheduler: The IPVS scheduler, or None for lists whose records are allocated on first use.
        address_list_records: For an address list, the records of a new copy, once they are needed.
        list_ids: The ID of each copy in the `FlowTable`.
        backend_list_id_by_node: The ID of each node's copy, by node index. 0 means none.
        polls: For each copy that a caller polls, by ID: its node's index, the polling interval and
            the time of the first poll.
        backend_addresses_and_weights: The backends' addresses and initial weights, or None until
            they are first needed.
        initial_count: How many of those backends were in the list at the start.
        initial_records_by_node_group: For round-robin IPVS, the records of a new copy.
    """

    kind: BackendListKind
    backends: BackendSet
    reach: Reachability
    scheduler: str | None
    backend_list_id_by_node: Int64Array
    address_list_records: Int64Array | None = None
    list_ids: list[int] = field(default_factory=list)
    polls: dict[int, tuple[int, int, int]] = field(default_factory=dict)
    backend_addresses_and_weights: Int64Array | None = None
    initial_count: int = 0
    initial_records_by_node_group: dict[str, Int64Array] = field(default_factory=dict)


class ChangeLog:
    """The changes of one service that have reached each node, for callers that start later."""

    def __init__(self) -> None:
        self._changes: list[BackendChange] = []
        self._nodes = array("i")

    def add(self, change: BackendChange, nodes: list[int]) -> None:
        """Note that a change has reached the nodes with these indexes."""
        self._changes += [change] * len(nodes)
        self._nodes.fromlist(nodes)

    def list_changes(self, node: int) -> list[BackendChange]:
        """Return the changes that have reached a node, oldest first."""
        positions = np.flatnonzero(np.frombuffer(self._nodes, np.intc) == node)
        return [self._changes[position] for position in positions.tolist()]


class ChangePlan(NamedTuple):
    """What a change affects. Gossip brings it to the nodes in many steps, which share this."""

    change: BackendChange
    log: ChangeLog
    #: Each with the arguments of its change: the backend's number, the operation and the weight.
    lists: list[tuple[ReplicatedBackendList, tuple[int, int, int]]]


def compute_next_poll_times(schedules: Sequence[tuple[int, int]], at_ps: int) -> Int64Array:
    """Return when each caller next polls for its backends, at or after `at_ps`.

    Each schedule is a polling interval and the time of a first poll, in picoseconds.
    """
    every_ps, first_ps = np.array(schedules, np.int64).T
    period_ps = np.maximum(every_ps, 1)
    next_ps = first_ps - (first_ps - at_ps) // period_ps * period_ps
    return np.where(every_ps == DISCOVERY_ONLY_AT_STARTUP, NEVER_PS, next_ps)
