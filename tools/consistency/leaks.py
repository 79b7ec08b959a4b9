"""Finds workers, connections and other resources that stay in use after the load has ended.

Some requests rightly wait forever, such as one without a timeout whose server has lost power.
What they hold is not a leak, so the tasks and pools that they block are left out.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from netsim.analysis.inputs.loading import loads
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.scenario.schema.root import Scenario
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers.engine.opcodes import ServerSocketState
from netsim.simulation.dataplane.tables.failures import Reason
from netsim.simulation.dataplane.tables.sessions import STOP_ON_DISCONNECT
from netsim.simulation.run import SimulationRun

#: A backlog can take days to drain if each of its requests waits for TCP to give up.
DRAIN_STEPS_S = [2**exponent for exponent in range(20)]


def find_leaks(scenario: Scenario | Mapping[str, Any], engine: str = "fast") -> list[str]:
    """Simulate one run, let its work drain, and describe each resource that is still in use.

    Args:
        scenario: A scenario, or the keys of a scenario file.
        engine: How the data plane runs. "checked" also finds uses of freed rows.
    """
    if not isinstance(scenario, Scenario):
        scenario = loads(json.dumps(scenario))
    simulation = SimulationRun(build_model(scenario), scenario.seed, 0, engine=engine)
    simulation.run()
    plane = simulation.data_plane
    return [] if plane is None else drain_and_list_leaks(plane)


def drain_and_list_leaks(plane: DataPlane) -> list[str]:
    """Like `find_leaks`, for the data plane of a run that has ended. It cannot be used again."""
    # The workloads have ended, and the swarm stays as the run has left it.
    for check in _list_rows(plane.memory.run.health_checks):
        check.interval_ps = sum(DRAIN_STEPS_S) * PS_PER_S
    for backend in _list_rows(plane.memory.run.backends):
        backend.active.interval_ps = 2 * sum(DRAIN_STEPS_S) * PS_PER_S
    for group in _list_rows(plane.memory.run.session_groups):
        group.stop_condition = STOP_ON_DISCONNECT
    # Only the control plane, which has stopped, ends a startup that is still in progress.
    for server in _list_rows(plane.memory.run.servers):
        if not (server.is_listening and server.max_workers):
            server.is_using_startup_cpu = 0
    # A node that stays frozen rightly keeps its work, which must end once it can run again.
    stolen = plane.link_conditions.cpu_steal_ppm
    plane.apply([DataPlaneCommand(CommandKind.CPU_STEAL, node) for node in stolen])
    for step_s in DRAIN_STEPS_S:
        until_ps = plane.now_ps + step_s * PS_PER_S
        while plane.advance(until_ps) < until_ps:
            list(plane.pop_notifications())
        if not (leaks := list_resources_in_use(plane.memory)):
            break
    plane.release_memory()
    return leaks


def list_resources_in_use(memory: DataPlaneMemory) -> list[str]:
    """Describe each resource that an idle data plane would not have in use."""
    audit = _Audit(memory)
    counts = [*audit.count_in_tasks(), *audit.count_in_pools(), *audit.count_in_run()]
    counts += audit.count_in_limits()
    return [f"{what}: {count}" for what, count in counts if count]


def _walk(table: Any, row_id: int, link: str) -> Iterator[Any]:
    while row_id != NULL_ROW_INDEX:
        yield table[row_id]
        row_id = getattr(table[row_id], link)


def _list_rows(table: Any) -> list[Any]:
    return [table[row_id] for row_id in range(table.rows)]


class _Audit:
    """Counts what is in use in the data plane's tables. Each count should be 0."""

    def __init__(self, memory: DataPlaneMemory) -> None:
        self.memory = memory
        self.run: Any = memory.run
        self.attempts = self._index_rows("attempts", tables.RequestAttempt, "is_finished")
        self.connections = self._index_rows("connections", tables.ConnectionRow, "is_closed")
        self.blocked_servers = {
            queue.server_id
            for queue in _list_rows(self.run.message_queues)
            if queue.depth >= queue.max_depth and queue.blocked_publishers.head != NULL_ROW_INDEX
        }
        self.blocked_servers |= set(filter(self._awaits_exit, memory.builder.server_ids.values()))
        self.buckets = {
            bucket_id: self.run.limit_buckets[bucket_id] for bucket_id in self._iter_bucket_ids()
        }
        # Calls rightly wait for places that are held. `count_in_limits` checks the holders.
        self.queued_calls = [
            self.run.requests[request_id]
            for row in self.buckets.values()
            if row.active_count >= self.run.call_limits[row.limit_id].concurrency
            for request_id, deadline_ps, _ in memory.list_queue_entries(row.waiting_calls.head)
            if deadline_ps == tables.NEVER
        ]
        self.blocked_servers |= {self.run.clients[x.client_id].server_id for x in self.queued_calls}
        self.blocked_clients: set[int] = set()
        self.unexplained = dict(self.attempts)
        while blocked := [key for key, row in self.unexplained.items() if self._is_blocked(row)]:
            clients = {self.unexplained.pop(key).client_id for key in blocked}
            self.blocked_clients |= clients
            self.blocked_servers |= {self.run.clients[key].server_id for key in clients}
            self.blocked_servers.discard(NULL_ROW_INDEX)

    def _awaits_exit(self, server_id: int) -> bool:
        """Return whether a task has served its last request. Only the control plane ends it."""
        server = self.run.servers[server_id]
        if not server.has_life_cycle:
            return False
        cycle = self.run.life_cycles[server.life_cycle_id]
        used = (self.run.processes[cycle.first_process_id + x] for x in range(cycle.used_count))
        return bool(cycle.exits) and any(x.requests_left <= 0 and not x.busy_count for x in used)

    def _iter_bucket_ids(self) -> Iterator[int]:
        for chain in _list_rows(self.run.limit_chains):
            bucket_id = chain[0]
            while bucket_id != NULL_ROW_INDEX:
                yield bucket_id
                bucket_id = self.run.limit_buckets[bucket_id].next_id

    def count_in_limits(self) -> Iterator[tuple[str, int]]:
        run = self.run
        requests = [run.requests[x.request_id] for x in self.attempts.values() if x.request_id >= 0]
        holders = *requests, *(conn.app for conn in self.connections.values())
        held = Counter(row.held_bucket_id for row in holders)
        for key, bucket in self.buckets.items():
            yield (
                f"places of limit {bucket.limit_id} without a holder",
                bucket.active_count - held[key],
            )
        at_backends = sum(row.active_count for row in _list_rows(run.backends))
        for bucket in self.buckets.values():
            at_backends -= bucket.active_count * run.call_limits[bucket.limit_id].is_per_backend
        yield "places at backends without a call", at_backends
        load = sum(row.load for row in _list_rows(run.backends))
        yield (
            "load of backends without a call",
            load - sum(x.counts_in_backend_load for x in requests),
        )
        at_limits = sum(row.proxy.waiting_count for row in _list_rows(run.clients))
        yield "calls that are counted at limits", at_limits - len(self.queued_calls)

    def _index_rows(self, name: str, row_class: Any, end_flag: str) -> dict[int, Any]:
        rows = self.memory.view_table(name, row_class)
        (row_ids,) = ((rows["reference_count"] > 0) & (rows[end_flag] == 0)).nonzero()
        return {row_id: getattr(self.run, name)[row_id] for row_id in row_ids.tolist()}

    def _is_blocked(self, attempt: Any) -> bool:
        """Return whether an attempt has a reason to wait forever."""
        if attempt.has_deadline:
            return False
        if attempt.failure_reason == Reason.LATE_RESPONSE:  # IPVS had forgotten its connection.
            return True
        if attempt.connection_id != NULL_ROW_INDEX:
            conn = self.run.connections[attempt.connection_id]
            is_dead = conn.server_socket_state != ServerSocketState.ALIVE
            return not conn.is_closed and (is_dead or conn.server_id in self.blocked_servers)
        manager_id = self.run.clients[attempt.client_id].connection_manager_id
        if manager_id != NULL_ROW_INDEX:
            channel = self.run.connection_managers[manager_id]
            subchannels = _walk(self.run.subchannels, channel.first_subchannel_id, "next_id")
            if channel.has_offline_queue and all(row.connection_id < 0 for row in subchannels):
                return True
        return attempt.client_id in self.blocked_clients

    def count_in_tasks(self) -> Iterator[tuple[str, int]]:
        opened = Counter((c.server_id, c.server_process_epoch) for c in self.connections.values())
        for name, server_id in self.memory.builder.server_ids.items():
            server = self.run.servers[server_id]
            yield f"busy threads of {name}", server.busy_thread_count
            is_running = not tables.has_exited(server.process_epoch)
            if is_running and server.connection_and_dns_limits_id != NULL_ROW_INDEX:
                limits = self.run.task_limits[server.connection_and_dns_limits_id]
                surplus = limits.open_connections - opened[server_id, server.process_epoch]
                if server_id not in self.blocked_servers:  # Its requests hold their connections.
                    yield f"closed connections that count against the limit of {name}", surplus
                yield f"DNS queries of {name}", limits.forwarded_dns_query_count
            if server_id in self.blocked_servers:
                continue
            waiting = self.memory.list_queue_entries(server.waiting_attempts.head)
            yield f"requests that wait for a worker of {name}", len(waiting)
            yield f"requests that hold memory of {name}", server.active_request_count
            if is_running:
                idle = list(_walk(self.run.workers, server.first_idle_worker_id, "next_free_id"))
                yield f"busy workers of {name}", server.worker_count - len(idle)
                yield f"connections in the accept queue of {name}", server.accept_queue_length

    def _list_free_slots(self, client: Any) -> list[Any]:
        heads = client.pool.first_idle_pool_slot_id, client.pool.first_empty_slot_id
        return [row for head in heads for row in _walk(self.run.pool_slots, head, "next_free_id")]

    def _is_idle_consumer(self, client_id: int, client: Any) -> bool:
        return bool(
            client.delivery.message_queue_id != NULL_ROW_INDEX
            and client_id not in self.blocked_clients
            and self.run.servers[client.delivery.consumer_server_id].is_listening
        )

    def count_in_pools(self) -> Iterator[tuple[str, int]]:
        held = Counter(row.client_id for row in self.attempts.values() if row.slot_id >= 0)
        for client_id, client in enumerate(_list_rows(self.run.clients)):
            if client.pool.connection_pool_size:
                lent = client.pool.connection_pool_size - len(self._list_free_slots(client))
                yield f"connections lent by pool {client_id} to no request", lent - held[client_id]
            if self._is_idle_consumer(client_id, client):
                prefetched = self.memory.list_queue_entries(
                    client.delivery.prefetched_messages.head
                )
                waiting = self.run.message_queues[client.delivery.message_queue_id].depth + len(
                    prefetched
                )
                yield f"messages that wait for idle consumer {client_id}", waiting
        streams = Counter(row.connection_id for row in self.attempts.values())
        for key, conn in self.connections.items():
            if conn.is_shared:
                yield f"ended streams on connection {key}", conn.app.stream_count - streams[key]

    def _find_owned_connections(self) -> set[int]:
        run = self.run
        owners = list(self.attempts.values())
        for client in _list_rows(run.clients):
            owners += self._list_free_slots(client) if client.pool.connection_pool_size else []
        for channel in _list_rows(run.connection_managers):
            for row in _walk(run.subchannels, channel.first_subchannel_id, "next_id"):
                owners.append(
                    row if row.connection_id >= 0 else run.attempts[row.connect_attempt_id]
                )
        owners += [run.pool_slots[s.slot_id] for s in _list_rows(run.udp_sockets) if s.slot_id >= 0]
        return {owner.connection_id for owner in owners} | {
            hop[0]
            for session in _list_rows(run.sessions)
            for hop in self.memory.list_queue_entries(session.hops.head)
        }

    def count_in_run(self) -> Iterator[tuple[str, int]]:
        run = self.run
        yield "open attempts", len(self.unexplained)
        yield (
            "requests without an attempt",
            run.requests.rows - run.requests.left - len(self.attempts) - len(self.queued_calls),
        )
        unowned = self.connections.keys() - self._find_owned_connections()
        yield "open connections without an owner", len(unowned)
        yield "runnable threads", sum(core.runnable_thread_count for core in _list_rows(run.cores))
        yield "packets in flight", run.skbs.rows - run.skbs.left
