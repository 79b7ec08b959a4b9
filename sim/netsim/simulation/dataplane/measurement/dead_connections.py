"""Finds pooled connections whose other end is gone, and that have yet to fail a request."""

from __future__ import annotations

from collections import Counter

import numpy as np

from netsim.core.client_timing import has_idle_timeout_expired
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.tables import ConnectionRow, Reach
from netsim.simulation.dataplane.tables.clients import POOL_ORDER_FIFO, ClientRow
from netsim.simulation.dataplane.tables.hosts import NodeRow


def count_dead_connections(memory: DataPlaneMemory) -> dict[str, int]:
    """Count, by task, the idle connections whose task or entry node no longer exists.

    Connections that their pool will not use again at the current load are left out: those that
    exceed its idle timeout, and those of a pool that prefers some of its connections.
    """
    run = memory.run
    rows = memory.view_table("connections", ConnectionRow)
    # This runs every second, and most connections are alive, so only one field of those is read.
    may_be_dead = rows["server_socket_state"] >= ServerSocketState.RESET
    if run.reaches.rows and memory.view_table("nodes", NodeRow)["is_down"].any():
        has_entry_node = memory.view_table("reaches", Reach)["ingress_node_count"] > 0
        may_be_dead |= has_entry_node.take(rows["reach_id"], mode="clip")
    idle = np.flatnonzero(may_be_dead)
    idle = idle[(rows["reference_count"][idle] > 0) & (rows["is_closed"][idle] == 0)]
    app = rows["app"]
    idle = idle[(app["attempt_id"][idle] == NULL_ROW_INDEX) & (app["session_number"][idle] == 0)]
    clients = memory.view_table("clients", ClientRow)
    client_ids = rows["app"]["client_id"][idle]
    is_dead = rows["server_socket_state"][idle] >= ServerSocketState.RESET

    reaches = memory.view_table("reaches", Reach)
    reach_ids = rows["reach_id"][idle]
    pool = clients["pool"]
    uses_mesh = reaches["ingress_node_count"][reach_ids] > 0
    offsets = reaches["ingress_node_list_offset"][reach_ids] + rows["ingress_node_index"][idle]
    entry_nodes = memory.cells[run.int_lists.first + offsets[uses_mesh]]
    is_dead[uses_mesh] |= memory.view_table("nodes", NodeRow)["is_down"][entry_nodes] != 0

    is_dead &= pool["pool_order"][client_ids] == POOL_ORDER_FIFO
    dead = idle[is_dead]
    timeout_ps = pool["idle_timeout_ps"][client_ids[is_dead]]
    idle_ps = run.now_ps - rows["last_used_ps"][dead]
    has_expired = np.vectorize(has_idle_timeout_expired, otypes=[bool])(timeout_ps, idle_ps)
    counts = Counter(rows["server_id"][dead[~has_expired]].tolist())
    names = {row: task for task, row in memory.builder.server_ids.items()} if counts else {}
    return {names.get(row, str(row)): count for row, count in counts.items()}
