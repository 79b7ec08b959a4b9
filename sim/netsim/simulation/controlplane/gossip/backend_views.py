# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Which backends each node's load balancers and DNS have, and when they learn of changes.

When a node writes a NetworkDB entry, one command with an array of times by node goes into the
journal. Its times are filled in later, as the entry reaches each node.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.compiled import entry_point
from netsim.core.jit.records import view_ints_at
from netsim.simulation.controlplane.context import SwarmComponent, SwarmContext
from netsim.simulation.controlplane.gossip.attachments import NetworkAttachments
from netsim.simulation.controlplane.gossip.memberlist import Memberlist
from netsim.simulation.controlplane.gossip.views import is_networkdb_peer
from netsim.simulation.controlplane.managers.store import StoredTask
from netsim.simulation.controlplane.reachability import Bools
from netsim.simulation.dataplane.commands import NEVER_PS, CommandKind, DataPlaneCommand


class BackendTable(NamedTuple):
    """Arrays by task ID that record which nodes have each task as a load balancer backend.

    The `*_pointer` fields hold the memory addresses of arrays that are indexed by node.
    """

    # By task and node. Stored inverted, so that the tasks that all nodes have touch no memory.
    is_missing_on_node: Bools
    # Whether some node's view differs from the latest entry that it has received.
    needs_networkdb_entry_redelivery: Bools
    latest_entry_adds_backend: Int64Array  # Whether the latest entry adds the backend.
    owner_node: Int64Array  # The task's node.
    entry_delivery_times_array_address: Int64Array  # When each node receives the latest entry.
    # When each node drops the backend without an entry saying so.
    backend_removal_times_array_address: Int64Array
    # How many backends of the task's service each node has.
    backend_counts_array_address: Int64Array


def create_backend_table(
    task_count: int, node_count: int, old: BackendTable | None = None
) -> BackendTable:
    """Create a `BackendTable` with room for the given numbers of tasks and nodes.

    To enlarge an existing table, pass it as `old`. Its contents are copied into the new table.
    """
    table = BackendTable(
        np.zeros((task_count, node_count), np.bool_),
        np.zeros(task_count, np.bool_),
        *np.zeros((5, task_count), np.int64),
    )
    for column, old_column in zip(table, old or (), strict=False):
        # Zero pages use no memory until they are written, so only nonzero rows are copied.
        used = np.flatnonzero(old_column.any(axis=1) if old_column.ndim > 1 else old_column)
        column[used] = old_column[used]
    return table


@entry_point
def add_backends_to_node_views(table, members, task_ids, nodes, start, now_ps):
    """Add task `task_ids[i]` to the load balancer of node `nodes[i]`, for each i from `start`.

    This compiled fast path handles only the common case, in which the node already has other
    backends of the task's service. It stops at the first index that it cannot handle, and returns
    that index for the caller to process. It returns `len(nodes)` when it is done.
    """
    for index in range(start, len(nodes)):
        task_id, node = task_ids[index], nodes[index]
        if (
            not 0 <= task_id < len(table.needs_networkdb_entry_redelivery)
            or not table.latest_entry_adds_backend[task_id]
        ):
            return index
        counts = view_ints_at(table.backend_counts_array_address[task_id], 0)
        if not is_networkdb_peer(members, node, table.owner_node[task_id]) or counts[node] == 0:
            return index
        times_ps = view_ints_at(table.entry_delivery_times_array_address[task_id], 0)
        times_ps[node] = min(times_ps[node], now_ps)
        if table.is_missing_on_node[task_id, node]:
            table.is_missing_on_node[task_id, node] = False
            counts[node] += 1
    return len(nodes)


@entry_point
def remove_backends_from_node_views(table, task_ids, nodes, start, now_ps):
    """Remove the tasks `task_ids[start:]` from the load balancers of the given nodes.

    This compiled fast path can only write removal times into an existing data plane command. It
    stops at the first task that needs a new command, and returns that task's index for the caller
    to process. It returns `len(task_ids)` when it is done.
    """
    for index in range(start, len(task_ids)):
        task_id = task_ids[index]
        address = table.backend_removal_times_array_address[task_id]
        times_ps = view_ints_at(address, 0)
        counts = view_ints_at(table.backend_counts_array_address[task_id], 0)
        for position in range(len(nodes)):
            node = nodes[position]
            if not table.is_missing_on_node[task_id, node] and (
                address == 0 or times_ps[node] != NEVER_PS
            ):
                return index
        for position in range(len(nodes)):
            node = nodes[position]
            if not table.is_missing_on_node[task_id, node]:
                table.is_missing_on_node[task_id, node] = True
                table.needs_networkdb_entry_redelivery[task_id] = True
                times_ps[node] = now_ps
                counts[node] -= 1
    return len(task_ids)


class PerNodeLoadBalancerBackends(SwarmComponent):
    """Tracks which tasks each node's load balancers currently have as backends.

    Every change is recorded in the journal as a command for the data plane.

    Attributes:
        backend_counts: For each service, the number of its backends that each node has.
        select_ready_nodes: Given a new backend and the nodes that have received it, returns the
            nodes that can use it at once. The others get it through `release_withheld_backend`.
        on_backend_removed: Callbacks that receive a node and a task whose removal it has received.
    """

    def __init__(self, context: SwarmContext, members: Memberlist) -> None:
        super().__init__(context)
        self.members = members
        self.attachments = NetworkAttachments(members)
        self._node_count = len(self.underlay.names)
        self._table = create_backend_table(2 * len(self.model.tasks), self._node_count)
        self.backend_counts: dict[str, Int64Array] = {}
        self.select_ready_nodes: Callable[[StoredTask, Int64Array], Int64Array] = (
            lambda task, nodes: nodes
        )
        self.on_backend_removed: list[Callable[[int, StoredTask], None]] = []
        self._tasks: dict[int, StoredTask] = {}
        self._draining_tasks: set[StoredTask] = set()
        self._latest_entries: dict[
            int, tuple[CommandKind, Int64Array]
        ] = {}  # Kind and delivery times, by ID.
        self._event_delays_ps: dict[int, int] = {}
        self._local_changes: dict[tuple[CommandKind, StoredTask], Int64Array] = {}

    def add_tasks(self, tasks: Sequence[StoredTask]) -> None:
        """Start tracking started tasks of one service as load balancer backends.

        A task that is already published counts as known to all nodes.
        """
        task_ids, service = [task.id for task in tasks], tasks[0].service
        self._tasks.update(zip(task_ids, tasks, strict=True))
        if max(task_ids) >= len(self._table.needs_networkdb_entry_redelivery):
            self._table = create_backend_table(2 * max(task_ids), self._node_count, self._table)
        counts = self.backend_counts.setdefault(service, np.zeros(self._node_count, np.int64))
        counts += sum(task.is_published_as_backend for task in tasks)
        self._table.owner_node[task_ids] = [task.node for task in tasks if task.node is not None]
        self._table.backend_counts_array_address[task_ids] = counts.ctypes.data
        self._table.is_missing_on_node[
            [task.id for task in tasks if not task.is_published_as_backend]
        ] = True

    def record_task_backend_change(self, kind: CommandKind, task: StoredTask) -> None:
        """Record that a task is added, drained or removed as a load balancer backend.

        The change applies to the task's own node at once. Other nodes get it through
        `deliver_entry`.
        """
        assert task.node is not None
        times_ps = self._add_backend_command(kind, task)
        self._latest_entries[task.id] = kind, times_ps
        if kind == CommandKind.BACKEND_WEIGHT:
            self._draining_tasks.add(task)
        self._table.latest_entry_adds_backend[task.id] = kind == CommandKind.BACKEND_ADD
        self._table.entry_delivery_times_array_address[task.id] = times_ps.ctypes.data
        self.deliver_entry(task.id, [task.node])

    def record_endpoint_change(
        self, container: str, network: str, node: int, entry_id: int, *, attached: bool
    ) -> None:
        """Record that a container joins or leaves a network, and update DNS on its own node."""
        kind = CommandKind.NETWORK_CONNECT if attached else CommandKind.NETWORK_DISCONNECT
        self.journal.commands.append(
            DataPlaneCommand(kind, container, self.env.now_ps, network=network)
        )
        self._journal_undelivered_networkdb_entry(
            CommandKind.DNS_RECORD_ADD if attached else CommandKind.DNS_RECORD_REMOVE,
            container,
            network,
            entry_id,
        )
        self.deliver_entry(entry_id, [node])

    def write_forwarding_entry(
        self, container: str, network: str, node: int, entry_id: int, event_delay_ps: int
    ) -> None:
        """Record a container's new address on an overlay network that runs without swarm mode.

        At first only the container's own `node` can reach the address. Any other node can do so
        `event_delay_ps` after it receives the Serf event that announces the address. `entry_id`
        identifies that announcement in `deliver_entry`.
        """
        times_ps = np.full(self._node_count, self.env.now_ps, np.int64)
        times_ps[node] = NEVER_PS
        self.journal.commands.append(
            DataPlaneCommand(
                CommandKind.FDB_ENTRY_REMOVE, container, times_ps=times_ps, network=network
            )
        )
        self._event_delays_ps[entry_id] = event_delay_ps
        self._journal_undelivered_networkdb_entry(
            CommandKind.FDB_ENTRY_ADD, container, network, entry_id
        )

    def _journal_undelivered_networkdb_entry(
        self, kind: CommandKind, container: str, network: str, entry_id: int
    ) -> None:
        times_ps = np.full(self._node_count, NEVER_PS, np.int64)
        self._latest_entries[entry_id] = kind, times_ps
        self.journal.commands.append(
            DataPlaneCommand(kind, container, times_ps=times_ps, network=network)
        )

    def deliver_entries(self, entry_ids: Int64Array, nodes: Int64Array) -> None:
        """Deliver the NetworkDB entry `entry_ids[i]` to the node `nodes[i]`, for each i.

        All deliveries of the same entry must be next to each other in the arrays.
        """
        state, now_ps, start = self.members.state, self.env.now_ps, 0
        while (
            start := add_backends_to_node_views(self._table, state, entry_ids, nodes, start, now_ps)
        ) < len(nodes):
            entry_id = int(entry_ids[start])
            end = start + int((entry_ids[start:] == entry_id).sum())
            if not self._is_entry_delivered(entry_id, nodes[start:end].tolist()):
                self.deliver_entry(entry_id, nodes[start:end])
            start = end

    def deliver_entry(
        self, entry_id: int, nodes: Sequence[int] | Int64Array, *, is_query_reply: bool = False
    ) -> None:
        """Apply the latest version of a NetworkDB entry on the nodes that have just received it.

        A node ignores a new backend if it considers the backend's node dead or not attached to the
        network. `is_query_reply` means that the nodes asked Serf for the entry, so the usual delay
        of Serf events does not apply.
        """
        kind, times_ps = self._latest_entries[entry_id]
        task, receivers = self._tasks.get(entry_id), np.asarray(nodes, np.int64)
        if task is not None and kind == CommandKind.BACKEND_ADD:
            assert task.node is not None
            state = self.members.state
            accepts = np.array(
                [is_networkdb_peer(state, n, task.node) for n in receivers.tolist()], np.bool_
            )
            if np.count_nonzero(accepts) < len(receivers):
                self.attachments.mark_member_entries_lost(receivers[~accepts], task.node)
                receivers = receivers[accepts]
            receivers = self.select_ready_nodes(task, receivers)
            if len(receivers) < len(nodes):
                self._table.needs_networkdb_entry_redelivery[entry_id] = True
        delay_ps = 0 if is_query_reply else self._event_delays_ps.get(entry_id, 0)
        times_ps[receivers] = np.minimum(times_ps[receivers], self.env.now_ps + delay_ps)
        if task is not None and kind != CommandKind.BACKEND_WEIGHT:
            self._update_backend_presence_on_nodes(kind, task, receivers)
            if kind == CommandKind.BACKEND_REMOVE:
                for node in receivers.tolist():
                    for callback in self.on_backend_removed:
                        callback(node, task)

    def _is_entry_delivered(self, entry_id: int, nodes: list[int]) -> bool:
        """Return whether delivering an entry to these nodes again would change nothing."""
        (kind, times_ps), now_ps = self._latest_entries[entry_id], self.env.now_ps
        if entry_id not in self._tasks or kind == CommandKind.BACKEND_WEIGHT:
            return all(times_ps[node] <= now_ps for node in nodes)
        is_missing = self._table.is_missing_on_node[entry_id]
        is_added = kind == CommandKind.BACKEND_ADD
        return all(times_ps[node] <= now_ps and is_missing[node] != is_added for node in nodes)

    def find_entries_needing_redelivery(self, entry_ids: Int64Array) -> Bools:
        """Return a boolean mask of the NetworkDB entries that a bulk sync should deliver again.

        These are entries that some node has received but does not apply, for example because it has
        declared the node that wrote them dead.
        """
        # Endpoint entries have negative IDs. They map to 0, which no task has.
        irregular: Bools = self._table.needs_networkdb_entry_redelivery[entry_ids.clip(0)]
        return irregular

    def has_backend(self, node: int, task: StoredTask) -> bool:
        """Return whether a node has a task as a backend."""
        return task.id in self._tasks and not self._table.is_missing_on_node[task.id, node]

    def remove_backends_of_dead_node(self, observers: Int64Array, dead_node: int) -> None:
        """Remove the tasks of `dead_node` from the load balancers of the nodes in `observers`."""
        tasks, start = self.journal.tasks_by_node.get(dead_node, []), 0
        task_ids = np.array([task.id for task in tasks], np.int64)
        while (
            start := remove_backends_from_node_views(
                self._table, task_ids, observers, start, self.env.now_ps
            )
        ) < len(tasks):
            holders = observers[~self._table.is_missing_on_node[task_ids[start], observers]]
            self._change_backend_without_gossip(CommandKind.BACKEND_REMOVE, tasks[start], holders)
            start += 1

    def restore_backends_of_revived_node(self, observer: int, owner: int) -> None:
        """Restore the backends on node `owner` in the load balancers of node `observer`.

        The observer removed these backends when it declared the owner dead.
        """
        for task in self.journal.tasks_by_node.get(owner, ()):
            if self._table.is_missing_on_node[task.id, observer] and self._is_serving(task):
                self._change_backend_without_gossip(CommandKind.BACKEND_ADD, task, observer)

    def on_daemon_start(self, node: int) -> None:
        """Update the load balancer backends after dockerd has restarted on a node.

        The node learns all current backends, and all nodes drop the tasks that it no longer runs.
        If the removal of such a task is already spreading by gossip, nodes drop it only when that
        message arrives (Moby networkdb/event_delegate.go, purgeReincarnation).
        """
        for task in self._tasks.values():
            is_missing = self._table.is_missing_on_node[task.id]
            if task.node == node and not task.is_published_as_backend:
                if self._latest_entries.get(task.id, (None,))[0] != CommandKind.BACKEND_REMOVE:
                    for observer in np.flatnonzero(~is_missing).tolist():
                        self._change_backend_without_gossip(
                            CommandKind.BACKEND_REMOVE, task, observer
                        )
            elif self._is_serving(task) == is_missing[node]:
                self._change_backend_without_gossip(
                    CommandKind.BACKEND_ADD if is_missing[node] else CommandKind.BACKEND_REMOVE,
                    task,
                    node,
                )

    def withhold_backend_from_node(self, node: int, task: StoredTask) -> None:
        """Keep a node from using a backend until `release_withheld_backend` is called."""
        self._change_backend_without_gossip(CommandKind.BACKEND_REMOVE, task, node)

    def release_withheld_backend(self, node: int, task: StoredTask) -> None:
        """Let a node use a backend that was held back, if the task is still serving."""
        if not self._table.is_missing_on_node[task.id, node] or not self._is_serving(task):
            return
        kind, times_ps = self._latest_entries.get(task.id, (None, None))
        if kind == CommandKind.BACKEND_ADD and times_ps is not None and times_ps[node] == NEVER_PS:
            times_ps[node] = self.env.now_ps
            self._update_backend_presence_on_nodes(CommandKind.BACKEND_ADD, task, node)
        else:
            self._change_backend_without_gossip(CommandKind.BACKEND_ADD, task, node)

    def has_serving_tasks(self, node: int) -> bool:
        """Return whether a node runs any task that other nodes should have as a backend."""
        return any(self._is_serving(task) for task in self.journal.tasks_by_node.get(node, ()))

    def _is_serving(self, task: StoredTask) -> bool:
        if task.node is None or not task.is_published_as_backend or task in self._draining_tasks:
            return False
        return self.underlay.is_daemon_active_in_swarm(task.node)

    def _change_backend_without_gossip(
        self, kind: CommandKind, task: StoredTask, nodes: int | Int64Array
    ) -> None:
        """Add or remove a backend on the given nodes immediately, without waiting for gossip.

        `kind` says whether the task is added or removed. To keep the journal short, the previous
        such command for the task is reused if it has not been applied on any of these nodes.
        """
        times_ps = self._local_changes.get((kind, task))
        if times_ps is None or (times_ps[nodes] != NEVER_PS).any():
            times_ps = self._local_changes[kind, task] = self._add_backend_command(kind, task)
            if kind == CommandKind.BACKEND_REMOVE:
                self._table.backend_removal_times_array_address[task.id] = times_ps.ctypes.data
        times_ps[nodes] = self.env.now_ps
        self._table.needs_networkdb_entry_redelivery[task.id] = True
        self._update_backend_presence_on_nodes(kind, task, nodes)

    def _add_backend_command(self, kind: CommandKind, task: StoredTask) -> Int64Array:
        """Append a data plane command that adds, drains or removes a task as a backend.

        Returns the command's array of times at which each node applies the change. All times start
        as `NEVER_PS`, and the caller fills them in.
        """
        times_ps = np.full(self._node_count, NEVER_PS, np.int64)
        name, weight = self.journal.task_names[task], int(kind == CommandKind.BACKEND_ADD)
        self.journal.commands.append(DataPlaneCommand(kind, name, value=weight, times_ps=times_ps))
        return times_ps

    def _update_backend_presence_on_nodes(
        self, kind: CommandKind, task: StoredTask, nodes: int | Int64Array
    ) -> None:
        is_missing = self._table.is_missing_on_node[task.id]
        is_added = kind == CommandKind.BACKEND_ADD
        indices = np.asarray(nodes, np.int64)
        changed = indices[is_missing[indices] == is_added]
        is_missing[changed] = not is_added
        self.backend_counts[task.service][changed] += 1 if is_added else -1
