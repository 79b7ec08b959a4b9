"""Adds a task to a running data plane.

The simulator itself sets up all tasks before the clock starts. Some recorded runs and tests need
a task that appears later.
"""

from __future__ import annotations

from netsim.network.model.entities import Task
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.server import Server


def add_task(plane: DataPlane, task: Task) -> None:
    """Add a task that does not listen yet, but sends the load that comes from its service."""
    world, builder = plane.world, plane.memory.builder
    world.model.tasks[task.name] = task
    server = world.servers[task.name] = Server(world.stations, task)
    server.listens = False
    world._calls(server)
    world.more_deliveries(server)
    builder._stations([server.station])
    builder.server_index[server.name] = len(builder.servers.rows)
    builder._servers([server])
    sources = builder.sources
    for workload, clients in sources.clients.items():
        load = world.scenario.load[workload]
        if load.from_ == task.service:
            pool = clients[0].limit if clients else load.connection.pool
            sources._stand(workload, sources._client(workload, server.name, pool))
    builder._other_networks()
    plane.memory.add_rows()
