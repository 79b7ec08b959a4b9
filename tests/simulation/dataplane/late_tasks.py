"""Adds a task to a running data plane.

The simulator itself sets up all tasks before the clock starts. Some recorded runs and tests need
a task that appears later.
"""

from __future__ import annotations

from netsim.network.model.entities import Task
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.server import SimulatedServer


def add_task(plane: DataPlane, task: Task) -> None:
    """Add a task that does not listen yet, but sends the load that comes from its service."""
    topology, builder = plane.topology, plane.memory.builder
    topology.model.tasks[task.name] = task
    server = topology.servers[task.name] = SimulatedServer(topology.resources, task)
    server.listens_at_start = False
    topology._add_downstream_call_clients(server)
    topology.add_queue_delivery_clients(server)
    builder._add_resources([server.worker_pool])
    builder.server_ids[server.name] = len(builder.servers.rows)
    builder._add_servers([server])
    sources = builder.workload_sources
    for workload, clients in sources.clients.items():
        load = topology.scenario.load[workload]
        if load.from_ == task.service:
            pool = clients[0].max_connections if clients else load.connection.pool
            sources._replace_replica_client(
                workload, sources._create_client(workload, server.name, pool)
            )
    builder._add_secondary_network_rows()
    plane.memory.sync_from_builder()
