"""Starts the sessions of a run, lets them react to faults, and collects what they did."""

from __future__ import annotations

from collections import Counter

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.results.records.run_record import OUTAGE_CONTINUES, OUTAGE_IS_PERMANENT, SessionRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.application.workloads import sessions
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.tables import NEVER, UNSET, ConnectionRow, QueueEntry
from netsim.simulation.dataplane.tables.ids import SessionGroupId
from netsim.simulation.dataplane.tables.sessions import SessionRow, SessionState

#: The commands that can break the sessions that pass through their subject, and no others.
_TASK_COMMANDS = frozenset(
    {CommandKind.TASK_EXITED, CommandKind.TASK_DEGRADED, CommandKind.SANDBOX_REMOVED}
)
#: The commands that can break any session, or repair one that nobody has given up on yet.
_PATH_COMMANDS = frozenset(
    {
        CommandKind.NODE_DOWN,
        CommandKind.LINK_STATE,
        CommandKind.UNUSED_SPINES,
        CommandKind.PARTITION,
        CommandKind.DROP_RULES,
        CommandKind.FLOATING_VIP_MOVED,
        CommandKind.NETWORK_DISCONNECT,
    }
)


def start_sessions(memory: DataPlaneMemory) -> None:
    """Schedule the first connection attempt of every long-lived session, such as a WebSocket."""
    memory.call(sessions.start_sessions)


def update_sessions_after(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Let the long-lived sessions react to a command that has just been applied.

    A lost zone changes many paths at once, so those wait for `update_sessions_on_changed_paths`.
    """
    if command.kind in _PATH_COMMANDS:
        plane.has_changed_paths = True
    elif command.kind in _TASK_COMMANDS:
        server_id = plane.memory.builder.server_ids.get(command.subject, NULL_ROW_INDEX)
        _update_sessions_of(plane.memory, _find_session_connections(plane.memory, server_id))


def update_sessions_on_changed_paths(plane: DataPlaneState) -> None:
    """Check all sessions if a node or link has changed. Call it before the clock moves on."""
    if plane.has_changed_paths:
        plane.has_changed_paths = False
        _update_sessions(plane.memory, np.arange(plane.memory.run.sessions.rows))


def _find_session_connections(memory: DataPlaneMemory, server_id: int) -> Int64Array:
    """Return the IDs of the connections to a task that belong to a session."""
    conn_ids = memory.find_connections(server_id)
    numbers = memory.view_table("connections", ConnectionRow)["app"]["session_number"]
    selected: Int64Array = conn_ids[numbers[conn_ids] != 0]
    return selected


def _update_sessions_of(memory: DataPlaneMemory, conn_ids: Int64Array) -> None:
    numbers = memory.view_table("connections", ConnectionRow)["app"]["session_number"]
    _update_sessions(memory, np.unique(numbers[conn_ids]) - 1)


def _update_sessions(memory: DataPlaneMemory, session_ids: Int64Array) -> None:
    memory.call(sessions.update_sessions_connectivity, session_ids)


@register_handler(CommandKind.CLOSE_SESSIONS)
def _close_sessions(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Reset the long-lived sessions at all tasks of the service that the command names."""
    memory = plane.memory
    if not memory.run.sessions.rows:
        return
    for task in plane.topology.model.tasks_of(command.subject):
        conn_ids = _find_session_connections(memory, memory.builder.server_ids[task.name])
        states = memory.view_table("connections", ConnectionRow)["server_socket_state"]
        states[conn_ids[states[conn_ids] == ServerSocketState.ALIVE]] = ServerSocketState.RESET
        _update_sessions_of(memory, conn_ids)


def has_recovering_sessions(memory: DataPlaneMemory) -> bool:
    """Return whether any long-lived session, such as a WebSocket, is down but may reconnect."""
    rows = memory.view_table("sessions", SessionRow)
    return bool(np.any((rows["state"] != SessionState.OPEN) & ~_is_session_permanently_down(rows)))


def _is_session_permanently_down(rows: np.ndarray) -> np.ndarray:
    """Return a mask of the sessions whose client has given up or will never notice a failure."""
    is_unnoticed = (rows["state"] == SessionState.BROKEN) & (rows["deadline_ps"] == NEVER)
    return np.asarray(is_unnoticed | (rows["state"] == SessionState.STOPPED))


def collect_session_records(memory: DataPlaneMemory) -> dict[str, SessionRecord]:
    """Return the statistics of long-lived sessions, such as WebSockets, by workload name.

    They cover outages, reconnection attempts and the number of open connections at each task.
    """
    records = {}
    for group_id, name in enumerate(sorted(memory.topology.scenario.sessions)):
        group = memory.run.session_groups[SessionGroupId(group_id)]
        rows = memory.view_table("sessions", SessionRow)
        rows = rows[rows["group_id"] == group_id]
        # A session that still waits for its first response has not been served since its start.
        down = rows[(rows["state"] != SessionState.OPEN) & (rows["attempt_count"] > 0)]
        lost_at_ps = np.where(down["lost_at_ps"] == NEVER, 0, down["lost_at_ps"])
        ongoing = np.column_stack(
            [
                lost_at_ps,
                np.where(down["state"] == SessionState.BROKEN, UNSET, down["detected_at_ps"]),
                np.where(_is_session_permanently_down(down), OUTAGE_IS_PERMANENT, OUTAGE_CONTINUES),
            ]
        )
        ended = np.array(memory.list_queue_entries(group.outages.head), np.int64).reshape(-1, 3)
        records[name] = SessionRecord(
            count=len(rows),
            outages_ps=np.vstack([ended[ended[:, 2] > 0], ongoing]),
            attempts_by_bucket={
                at: n for at, n, _ in memory.list_queue_entries(group.attempts.head)
            },
            stopped_count=int(np.sum(rows["state"] == SessionState.STOPPED)),
            connections_by_task=_count_connections(
                memory, rows[rows["state"] == SessionState.OPEN]
            ),
        )
    return records


def _count_connections(memory: DataPlaneMemory, rows: np.ndarray) -> dict[str, int]:
    """Return how many connections the sessions in `rows` have open to each task, by task name.

    A listening task without connections is included with 0 if another task of its service has some.
    """
    server_ids = memory.view_table("connections", ConnectionRow)["server_id"].tolist()
    entries = memory.view_table("queue_entries", QueueEntry)
    counts: Counter[int] = Counter()
    entry_ids = rows["hops"]["head"]
    entry_ids = entry_ids[entry_ids >= 0]
    while entry_ids.size:
        counts.update(server_ids[conn_id] for conn_id in entries["first"][entry_ids].tolist())
        next_ids = entries["next_id"][entry_ids]
        entry_ids = next_ids[next_ids >= 0]
    servers = memory.topology.servers
    ids = memory.builder.server_ids
    used = {server.task.endpoint for name, server in servers.items() if counts[ids[name]]}
    return {
        name: counts[ids[name]]
        for name, server in sorted(servers.items())
        if server.task.endpoint in used
        and (counts[ids[name]] or memory.run.servers[ids[name]].is_listening)
    }
