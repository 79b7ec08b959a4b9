"""The commands with which the control plane and faults change the data plane.

A command at time `t` applies before the data plane's events at `t`. Some commands change state that
each node keeps for itself, such as IPVS backends, DNS records and FDB entries. They carry one
effective time per node, which may be in the future. A node applies the change when it next uses
that state, so the command needs no event per node.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum

import numpy as np
import numpy.typing as npt

NodeTimesPs = npt.NDArray[np.int64]

#: The effective time for a node that never learns of a change.
NEVER_PS = 1 << 62


class CommandKind(IntEnum):
    """The kinds of change that the control plane or a fault can make to the data plane.

    The comment on each member explains how it uses the fields of `DataPlaneCommand`.
    """

    # Per-node state. `subject` is a task or container, and `times_ps` has one time for each node.
    # If `network` is set, only that network is affected.
    BACKEND_ADD = 1  # `value` is the IPVS weight.
    BACKEND_WEIGHT = 2  # With a weight of 0, only existing connections reach the task.
    BACKEND_REMOVE = 3  # Existing connections are reset at their next request (expire_nodest_conn).
    DNS_RECORD_ADD = 4  # The DNS record.
    DNS_RECORD_REMOVE = 5
    FDB_ENTRY_ADD = 6  # The FDB entry that maps the overlay address to its node.
    FDB_ENTRY_REMOVE = 7
    # The task's address has been reused. `value` is an `AddressHolder`, and `groups` names the
    # new task, if there is one.
    ADDRESS_REUSED = 15

    # The external load balancer's list of host-mode ports. `at_ps` may be in the future.
    HOST_PORT_ADD = 8
    HOST_PORT_REMOVE = 9
    # The managers' list of running tasks. Callers with API discovery see it at their next poll.
    DISCOVERED_BACKEND_ADD = 43
    DISCOVERED_BACKEND_REMOVE = 44

    # Tasks. `subject` is the task.
    TASK_LISTENING = 10
    TASK_STOPPING = 11  # After SIGTERM, it stops listening but serves its open connections.
    TASK_EXITED = 12  # Its kernel resets open connections and refuses new ones.
    SANDBOX_REMOVED = 13  # Its address no longer responds at all.
    TASK_RESTARTED = 14  # A standalone container restarts, at least 100 ms after it exited.
    SLOT_REMOVED = 16  # `subject` is a service that was scaled down, and `value` is the slot.

    # Nodes and links. `subject` is the node.
    NODE_DOWN = 20
    NODE_UP = 21  # It has power again, but no tasks.
    LINK_STATE = 22  # `link` is the new state of the link between its NIC and the switch.
    PARTITION = 23  # Nodes in different `groups` cannot reach each other. No groups heals it.
    CPU_STEAL = 24  # `value` is the CPU steal in parts per million.
    # `value` is a cable of the bond, counted from 1. `link.up` is its new state.
    BOND_CABLE_STATE = 25
    BOND_ACTIVE_CABLES = 26  # `value` has one bit for each cable that the bond uses.
    # Control traffic uses `value` bit/s in the direction of `link`. Without `link`, `subject` is
    # the name of a link between racks, sites or hypervisors.
    BACKGROUND_TRAFFIC = 27
    DOCKERD_WORK = 28  # dockerd uses `value` picoseconds of CPU time.
    EXTERNAL_LB_REMOVE = 30  # The external load balancer sends no new connections to the node.
    EXTERNAL_LB_ADD = 31
    # The floating VIP moves to the node, which resets connections that it does not know. If
    # `subject` is empty, no node has the VIP and external packets are lost.
    FLOATING_VIP_MOVED = 32

    # `docker network connect` and `disconnect`. `subject` is a container on `network`.
    NETWORK_CONNECT = 40
    NETWORK_DISCONNECT = 41
    # New connections from `subject` to the target in `groups` use `network`, starting with the
    # next DNS answer. If `network` is empty, the target's published ports refuse connections.
    CHANGE_CLIENT_NETWORK = 42


class AddressHolder(IntEnum):
    """The kinds of owner that an IP address can have after its original task has exited."""

    TASK = 0  # Another task, which the command names.
    UNUSED = 1  # Nothing answers.
    OTHER_CONTAINER = 2  # A container that does not listen on the port, and replies with RST.


@dataclass(frozen=True, slots=True)
class LinkState:
    """The condition of a node's link. If `rate_bps` is None, the NIC's own rate applies."""

    up: bool = True
    loss: float = 0.0
    delay_ps: int = 0
    rate_bps: int | None = None
    direction: str = "both"  # "both", "sends" or "receives".


@dataclass(frozen=True, slots=True)
class DataPlaneCommand:
    """One change of the data plane, effective at `at_ps`. `CommandKind` explains the fields."""

    kind: CommandKind
    subject: str
    at_ps: int = 0
    value: int = 0
    times_ps: NodeTimesPs | None = None
    link: LinkState | None = None
    groups: tuple[tuple[str, ...], ...] = ()
    network: str = ""


#: The commands that are passed on at once, because they carry their own effective times.
COMMANDS_WITH_PER_NODE_TIMES = frozenset(
    {
        CommandKind.BACKEND_ADD,
        CommandKind.BACKEND_WEIGHT,
        CommandKind.BACKEND_REMOVE,
        CommandKind.DNS_RECORD_ADD,
        CommandKind.DNS_RECORD_REMOVE,
        CommandKind.FDB_ENTRY_ADD,
        CommandKind.FDB_ENTRY_REMOVE,
        CommandKind.HOST_PORT_ADD,
        CommandKind.HOST_PORT_REMOVE,
        CommandKind.ADDRESS_REUSED,
        CommandKind.DISCOVERED_BACKEND_ADD,
        CommandKind.DISCOVERED_BACKEND_REMOVE,
    }
)
