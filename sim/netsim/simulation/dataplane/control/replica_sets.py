"""Applies the changes of replica sets: which member serves, and what its clients are told.

A promotion by itself frees no client. Only one that follows the primary is pointed at the new one,
and its `connection.on_promotion` decides what happens to its open connections.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import cycle

from netsim.simulation.dataplane.commands import STANDBY, CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.control.apply_commands import get_server_row
from netsim.simulation.dataplane.control.command_registry import register_handler
from netsim.simulation.dataplane.control.endpoints import copy_new_clients_to_tables
from netsim.simulation.dataplane.control.state import DataPlaneState
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers import changes
from netsim.simulation.dataplane.handlers.application.clients.dns import use_next_reach
from netsim.simulation.dataplane.handlers.application.servers.set_members import schedule_recheck
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.tables import ConnectionRow
from netsim.simulation.dataplane.tables.ids import ConnectionId


def start_replica_sets(memory: DataPlaneMemory) -> None:
    """Mark the standbys, and tie the connections with which the proxies start to their members."""
    model = memory.topology.model
    for name, spec in model.scenario.replica_sets.items():
        primaries = {task.name for task in model.list_initial_primaries(name)}
        for service in spec.members:
            for task in model.services[service]:
                is_standby = spec.mode == "primary" and task.name not in primaries
                get_server_row(memory, task.name).is_standby = is_standby
    if not model.scenario.replica_sets:
        return
    for client in memory.topology.clients:
        if client.members and client.member_use and client.member_use.access.is_tied:
            _tie_past_connections(memory, client)


def _tie_past_connections(memory: DataPlaneMemory, proxy: SimulatedClient) -> None:
    assert proxy.edge is not None
    builder = memory.builder
    services = memory.topology.model.services
    serving = {member.name for member in proxy.edge.serving}
    pools = [each for each in proxy.members if each.callee in serving]
    ties = [(pool, task) for pool in pools for task in services[pool.callee]]
    rows = memory.view_table("connections", ConnectionRow)
    is_open = (rows["reference_count"] > 0) & (rows["is_closed"] == 0)
    (conn_ids,) = (is_open & (rows["server_id"] == builder.server_ids[proxy.source])).nonzero()
    for conn_id, (pool, task) in zip(conn_ids.tolist(), cycle(ties), strict=False):
        tie = memory.run.ties[ConnectionId(conn_id)]
        tie.client_number = builder.client_ids[pool] + 1
        tie.server_id = builder.server_ids[task.name]


@register_handler(CommandKind.MEMBER_STATE)
def _set_member_state(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    server = get_server_row(plane.memory, command.subject)
    server.is_standby = command.value == STANDBY
    server.max_confirmations = max(0, command.value)


@register_handler(CommandKind.MEMBERS_RECHECKED)
def _recheck_held_messages(plane: DataPlaneState, _: DataPlaneCommand) -> None:
    plane.memory.call(schedule_recheck, plane.memory.run.held_attempt_count)


@register_handler(CommandKind.PRIMARY_CHANGED)
def _change_primary(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Apply the promotion or demotion of the primary task of a replica set, such as a database.

    New connections go to the new primary, or are refused while there is none. If only the primary
    serves, the old one resets its connections. Clients with `on_promotion: close` switch only at
    the announcement.
    """
    memory = plane.memory
    topology = plane.topology
    name = command.groups[0][0]
    shard = name, command.shard
    primary = command.subject if command.value else None
    previous, topology.primaries[shard] = topology.primaries[shard], primary
    if previous not in (None, primary) and topology.scenario.replica_sets[name].mode == "primary":
        memory.break_connections(memory.builder.server_ids[previous], ServerSocketState.RESET)
    if primary:
        get_server_row(memory, primary).is_standby = 0
    for client in topology.primary_followers.get(shard, ()):
        if primary is None or _get_promotion_policy(client) != "close":
            _point_client_at_primary(plane, client, primary)


@register_handler(CommandKind.PRIMARY_ANNOUNCED)
def _announce_primary(plane: DataPlaneState, command: DataPlaneCommand) -> None:
    """Tell the clients that follow a primary where it is, or repeat that when they can hear it."""
    shard = command.subject, command.shard
    later_ps = set()
    for client in plane.topology.primary_followers.get(shard, ()):
        heard_ps = _find_end_of_dead_subscription_ps(plane, client)
        if heard_ps > plane.now_ps:
            later_ps.add(heard_ps)
        else:
            _point_client_at_primary(plane, client, plane.topology.primaries[shard])
    if later_ps:
        plane.pending_commands.add(replace(command, at_ps=min(later_ps)), plane.now_ps)


def _get_promotion_policy(client: SimulatedClient) -> str:
    assert client.member_use is not None
    return client.member_use.access.on_promotion


def _find_end_of_dead_subscription_ps(plane: DataPlaneState, client: SimulatedClient) -> int:
    """Return when a client notices that the one Sentinel to which it listens has become silent.

    The result is not in the future if it has no such Sentinel.
    """
    assert client.member_use is not None
    topology = plane.topology
    access = client.member_use.access
    probes = client.spec.connection.subscription
    voters = topology.scenario.replica_sets[access.replica_set].voters or ()
    sentinels = [task.name for name in voters for task in topology.initial_model.services[name]]
    if not (probes and sentinels and access.choice == "sentinel"):
        return plane.now_ps
    life = plane.memory.failures.history.lives[sentinels[0]]
    if not life.lost_node:
        return plane.now_ps
    phase_ps = topology.make_stream_key(client.name, "subscription") % probes.interval
    return life.stopped_ps + phase_ps + probes.timeout


def _point_client_at_primary(
    plane: DataPlaneState, client: SimulatedClient, primary: str | None
) -> None:
    """Send a client's new connections to the task `primary`, or refuse them if it is None.

    The client's `on_promotion` setting decides whether its connections to the old primary close.
    """
    if client.primary == primary:
        return
    memory = plane.memory
    pool_id = memory.builder.client_ids[client]
    if primary is None and memory.run.clients[pool_id].members.host_count:
        return  # The Sentinels name the old primary until they have promoted another.
    client.primary = primary
    old_id = memory.run.clients[pool_id].resolver.next_reach_id
    if primary is None:
        memory.run.reaches[old_id].backend_count = 0
        return
    new_id = memory.builder.add_alternative_target(
        client, client.get_replica_set_member_target(primary)
    )
    copy_new_clients_to_tables(plane)
    pool = memory.run.clients[pool_id]
    pool.resolver.next_reach_id = new_id
    use_next_reach(memory.run, pool)
    policy = _get_promotion_policy(client)
    if policy != "keep":
        memory.call(changes.close_connections_to_old_primary, old_id, int(policy == "close"))
