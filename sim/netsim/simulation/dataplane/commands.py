"""The commands with which the control plane and faults change the data plane.

A command at time `t` applies before the data plane's events at `t`. Some commands change state that
each node keeps for itself, such as IPVS backends, DNS records and FDB entries. Such a change takes
one command for each group of nodes that learn of it at the same time.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import IntEnum, IntFlag
from heapq import heappush
from itertools import count
from typing import Generic, TypeVar

from netsim.core.arrays import Int64Array
from netsim.network.build import TaskAddedDuringRun
from netsim.network.traffic import DropRule

_TaskT = TypeVar("_TaskT")

#: The CPU steal of a frozen node is just below 100%, so that all work eventually ends.
FROZEN_STEAL_PPM = 999_999


class CommandKind(IntEnum):
    """The kinds of change that the control plane or a fault can make to the data plane.

    The comment on each member explains how it uses the fields of `DataPlaneCommand`.
    """

    # Per-node state. `subject` is a task or container, and `nodes` has the indexes of the nodes
    # that apply the change, or is None for all nodes. `network` limits it to one network.
    BACKEND_ADD = 1  # `value` is the IPVS weight.
    BACKEND_WEIGHT = 2  # With a weight of 0, only existing connections reach the task.
    BACKEND_REMOVE = 3  # Existing connections are reset at their next request (expire_nodest_conn).
    BACKEND_CHANGES = 46  # `backends` has many of these three, and there is no subject.
    DNS_RECORD_ADD = 4  # The DNS record.
    DNS_RECORD_REMOVE = 5
    # The neighbor and FDB entries that map an overlay address to its node. `value` is a
    # `PeerEndpoint`.
    FDB_ENTRY_ADD = 6
    FDB_ENTRY_REMOVE = 7
    # The task's address has been reused. `value` is an `ReusedIpAddressOwner`, and `groups` names
    # the new task, if there is one.
    ADDRESS_REUSED = 15

    # The external load balancer's list of host-mode ports.
    HOST_PORT_ADD = 8
    HOST_PORT_REMOVE = 9
    # The managers' list of running tasks. Callers with API discovery see it at their next poll.
    DISCOVERED_BACKEND_ADD = 43
    DISCOVERED_BACKEND_REMOVE = 44

    # Tasks. `subject` is the task.
    TASK_CREATED = 17  # `task` is the new task. It does not listen yet, and no list has it.
    TASK_STARTUP_CPU = 54  # `value` is 1 while its startup keeps a thread busy, and then 0.
    TASK_PORT_OPENED = 55  # It accepts connections, but their requests wait for `TASK_LISTENING`.
    TASK_LISTENING = 10  # It accepts connections and serves them.
    TASK_STOPPING = 11  # It stops listening. `value` is a `Drain`, for its open connections.
    TASK_EXITED = 12  # Its kernel resets open connections and refuses new ones.
    SANDBOX_REMOVED = 13  # Its address no longer responds at all.
    TASK_RESTARTED = 14  # A standalone container restarts, at least 100 ms after it exited.
    SLOT_REMOVED = 16  # `subject` is a service that was scaled down, and `value` is the slot.
    HEALTH_CHECKS_STARTED = 18  # The task is healthy, and its next check is one interval from now.
    HEALTH_CHECKS_STOPPED = 19
    TASK_DEGRADED = 53  # `degradation` replaces the earlier one.

    # The data plane's own timer, at which the messages of dead consumers may be due.
    REDELIVERY_TIMER = 70
    CLOSE_SESSIONS = 71  # The tasks of the service `subject` close all sessions through them.

    # Nodes and links. `subject` is the node.
    NODE_DOWN = 20
    NODE_UP = 21  # It has power again, but no tasks.
    # `link` is the new state of the link between its NIC and the switch. `subject` can also be a
    # port between switches. A WAN port "receives" what the other sites send to its own.
    LINK_STATE = 22
    UNUSED_SPINES = 34  # `value` has one bit for each spine that the rack `subject` avoids.
    PARTITION = 23  # Nodes in different `groups` cannot reach each other. No groups heals it.
    DROP_RULES = 29  # `drop_rules` replaces all earlier rules. There is no subject.
    CPU_STEAL = 24  # `value` is the CPU steal in parts per million.
    # `value` is a cable of the bond, counted from 1. `link.up` is its new state.
    BOND_CABLE_STATE = 25
    BOND_ACTIVE_CABLES = 26  # `value` has one bit for each cable that the bond uses.
    # Control traffic uses `value` bit/s in the direction of `link`. Without `link`, `subject` is
    # the name of a link between racks, sites or hypervisors.
    BACKGROUND_TRAFFIC = 27
    DOCKERD_WORK = 28  # dockerd uses `value` picoseconds of CPU time.
    DAEMON_STATE = 33  # `value` is a `DaemonState`.
    DAEMON_PAUSED = 39  # dockerd hangs for `value` more picoseconds. With 0, it goes on.
    # The external load balancer sends no new connections to the node, or if `value` is 1, none to
    # its routing mesh.
    EXTERNAL_LB_REMOVE = 30
    EXTERNAL_LB_ADD = 31
    # The floating VIP moves to the node, which resets connections that it does not know. If
    # `subject` is empty, no node has the VIP and external packets are lost.
    FLOATING_VIP_MOVED = 32

    # `docker network connect` and `disconnect`. `subject` is a container on `network`.
    NETWORK_CONNECT = 40
    NETWORK_DISCONNECT = 41
    # New connections from `subject` to the target in `groups` use `network`, starting with the
    # next DNS answer.
    CHANGE_CLIENT_NETWORK = 42
    PATH_STATE = 45  # Names a path in the same way. `value` is its new `PathState`.

    # Replica sets. `groups` has the name of the set, and `shard` the part of its data.
    PRIMARY_CHANGED = 90  # The task `subject` is the primary. If `value` is 0, it has stepped down.
    PRIMARY_ANNOUNCED = 91  # The set tells its subscribers about its primary.
    # `value` members can confirm a request that the task `subject` serves, or it is `STANDBY`.
    MEMBER_STATE = 92
    MEMBERS_RECHECKED = 93  # The requests that wait for a member may be able to go on.


#: The state of a member that serves no client of its replica set.
STANDBY = -1


class DaemonState(IntEnum):
    """The state of a node's dockerd."""

    READY = 0
    DEAD = 1  # It was killed, and has left its rules in the kernel.
    STOPPING = 2
    STOPPED = 3  # It is dead, and its rules are gone.
    JOINING = 4  # It has started, but is not in the swarm yet.

    @property
    def is_running(self) -> bool:
        """Whether the process runs, and with it the DNS server of the node's containers."""
        return self not in (DaemonState.DEAD, DaemonState.STOPPED)

    @property
    def has_routing_mesh(self) -> bool:
        """Whether the node forwards connections to the ports of the routing mesh."""
        return self in (DaemonState.READY, DaemonState.DEAD)


class Drain(IntFlag):
    """What a stopping task does with its open connections. Without a flag, it serves them all."""

    CLOSE_IDLE = 1
    CLOSE_BUSY = 2  # Each is closed after its next response.
    DROP_QUEUED = 4  # Requests that wait for a worker are reset.


class PeerEndpoint(IntEnum):
    """What the subject of a neighbor and FDB entry is."""

    CONTAINER = 0
    NEW_CONTAINER = 1  # Its address is new, so no ARP cache has it.
    LOAD_BALANCER = 2  # That of the node with this name, which is the source of what it forwards.


class ReusedIpAddressOwner(IntEnum):
    """What answers at an IP address after the task that had it has exited."""

    TASK = 0  # Another task, which the command names.
    UNUSED = 1  # Nothing answers.
    OTHER_CONTAINER = 2  # A container that does not listen on the port, and replies with RST.


@dataclass(frozen=True, slots=True)
class LinkState:
    """The state of a node's network link: whether it is up, and its packet loss, delay and rate.

    `loss` is a probability from 0 to 1. If `rate_bps` is None, the NIC's own rate applies.
    """

    up: bool = True
    loss: float = 0.0
    delay_ps: int = 0
    rate_bps: int | None = None
    direction: str = "both"  # "both", "sends" or "receives".
    jitter_ps: int = 0
    vxlan_loss: float = 0.0  # Of unencrypted overlays, in addition to `loss`.
    esp_loss: float = 0.0  # The same for encrypted overlays.

    @property
    def is_impaired(self) -> bool:
        """Whether the link loses or delays any packets while it is up."""
        return any((self.loss, self.delay_ps, self.jitter_ps, self.vxlan_loss, self.esp_loss))


@dataclass(frozen=True, slots=True)
class Degradation:
    """How badly a running task serves. `errors` is the probability of an error response."""

    errors: float = 0.0
    delay_ps: int = 0
    refuses: bool = False


@dataclass(frozen=True, slots=True)
class BackendChanges(Generic[_TaskT]):
    """The changes of backends that reach nodes at one instant, in the order in which they apply.

    A step of gossip has hundreds of them in a large swarm, so they travel together.

    Attributes:
        kinds: For each change, `BACKEND_ADD`, `BACKEND_WEIGHT` (to 0) or `BACKEND_REMOVE`.
        tasks: The task of each change.
        nodes: The indexes of the nodes of all changes.
        bounds: Change `i` reaches `nodes[bounds[i] : bounds[i + 1]]`.
    """

    kinds: list[CommandKind]
    tasks: list[_TaskT]
    nodes: Int64Array
    bounds: list[int]

    def get_nodes(self, index: int) -> Int64Array:
        """Return the nodes that one of the changes reaches."""
        return self.nodes[self.bounds[index] : self.bounds[index + 1]]

    def __iter__(self) -> Iterator[tuple[CommandKind, _TaskT, Int64Array]]:
        for index, task in enumerate(self.tasks):
            yield self.kinds[index], task, self.get_nodes(index)


@dataclass(slots=True)  # Gossip creates very many, and a frozen one takes four times as long.
class DataPlaneCommand:
    """A change that Swarm or a fault makes to the simulated network at the time `at_ps`.

    Examples are a task that exits and a link that goes down. `subject` names the affected task,
    service or node. `CommandKind` explains which other fields each kind of change uses.
    """

    kind: CommandKind
    subject: str
    at_ps: int = 0
    value: int = 0
    nodes: Int64Array | None = None
    link: LinkState | None = None
    groups: tuple[tuple[str, ...], ...] = ()
    network: str = ""
    task: TaskAddedDuringRun | None = None
    drop_rules: tuple[DropRule, ...] = ()
    degradation: Degradation | None = None
    backends: BackendChanges[str] | None = None
    shard: int = 0


def build_backend_command(
    kind: CommandKind, task: str, at_ps: int, nodes: Int64Array, network: str = ""
) -> DataPlaneCommand:
    """Return the command for one of the changes in `BackendChanges`."""
    weight = int(kind == CommandKind.BACKEND_ADD)
    return DataPlaneCommand(kind, task, at_ps, weight, nodes, network=network)


class PendingCommands:
    """The commands for later times, in a heap by time.

    Commands for the same time apply in the order of the simulation times at which they were issued.
    That is not the order of the calls if the control plane runs ahead of the data plane's timers.
    """

    def __init__(self) -> None:
        self.heap: list[tuple[int, int, int, DataPlaneCommand]] = []
        self._numbers = count()

    def add(self, command: DataPlaneCommand, issued_at_ps: int) -> None:
        """Keep a command until its time, `at_ps`."""
        heappush(self.heap, (command.at_ps, issued_at_ps, next(self._numbers), command))
