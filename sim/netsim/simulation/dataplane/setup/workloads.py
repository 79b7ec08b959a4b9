"""Rows of workloads, and the clients by which each of them comes: of the outside, of nodes, of tasks that come and go."""

from __future__ import annotations

from typing import TYPE_CHECKING

from netsim.network.linux.udp import compute_truesize_bytes
from netsim.network.model.entities import OUTSIDE
from netsim.scenario.call_graph import list_workload_routes
from netsim.simulation.dataplane.arrival_process import Line
from netsim.simulation.dataplane.keys import name_key
from netsim.simulation.dataplane.random_streams import GAPS
from netsim.simulation.dataplane.setup.client import Ask, Client

if TYPE_CHECKING:
    from netsim.simulation.dataplane.setup.builder import Builder


class Sources:
    """By workload, the ``clients`` that share its requests now. ``of_nodes``: by node, those of processes on the node itself."""

    def __init__(self, builder: Builder) -> None:
        self.builder, self.world = builder, builder.world
        self.names = sorted(self.world.scenario.load)  # in the order of their rows
        self.clients: dict[str, list[Client]] = {}
        self.of_nodes: dict[str, list[Client]] = {}
        #: By task that begins later, with their workloads.
        self._awaited: dict[str, list[tuple[str, Client]]] = {}
        self._sockets: dict[str, list[int]] = {}  # rows of each workload of datagrams, by flow
        for name in self.names:
            self._first_clients(name)
            self._workload(name)
            self._share(name)
        rows = builder.workloads
        for number, name in enumerate(
            self.names
        ):  # rows behind these count what becomes of each route
            if routes := list_workload_routes(self.world.scenario, name):
                rows.set(number, routes=len(rows.rows))
                for _ in routes:
                    rows.add(response=rows.get(number, "response"), routes=-1)

    def _workload(self, name: str) -> None:
        """A workload's row, and its arrival times."""
        world, load, floats = self.world, self.world.scenario.load[name], self.builder.floats
        begin = -world.scenario.warmup_ps if load.start == 0 else load.start
        think_kind, think = self.builder.spread(load.think_time)
        row = self.builder.workloads.add(
            key=name_key(name),
            gap_kind=-1,
            think_kind=think_kind,
            think=think,
            begin=begin,
            end=world.scenario.duration,
            response=load.response_size if load.datagram is None else load.datagram,
            bulk=load.bulk or 0,
            flows=load.flows,
            write=load.write_size or 0,
            routes=-1,
        )
        if load.rate is not None:
            kind, key = GAPS[load.rate.kind], world.stream(name, "arrivals")
            self.builder.workloads.set(
                row, gap_kind=kind, gap_key=key, cv=len(floats), line=len(floats) + 1
            )
            line = Line(load.rate.points, begin)
            floats += [
                load.rate.cv,
                len(line.times),
                line.segment,
                0.0,
                *line.times,
                *line.rates,
            ]

    def _first_clients(self, workload: str) -> None:
        """The outside or a node as one, or one for each task that a workload comes from. Those of tasks that are still awaited are put by."""
        load, servers = self.world.scenario.load[workload], self.world.servers
        tasks = self.world.model.services.get(load.from_)
        names = [load.from_] if tasks is None else [task.name for task in tasks]
        awaited = {name for name in names if name in servers and servers[name].awaited}
        pool = max(1, -(-load.connection.pool // max(1, len(names) - len(awaited))))
        self.clients[workload] = [
            self._client(workload, name, pool) for name in names if name not in awaited
        ]
        for name in names:
            if name in awaited:
                self._awaited.setdefault(name, []).append(
                    (workload, self._client(workload, name, pool))
                )

    def _client(self, workload: str, source: str, pool: int) -> Client:
        """A new client of a workload, with its row; a datagram is a request that nobody answers."""
        load = self.world.scenario.load[workload]
        ask = Ask(
            load.to,
            *load.sizes,
            load.connection,
            load.timeout,
            load.retries,
            load.dns,
            udp=load.datagram is not None,
            route=load.route,
            connect_timeout=load.connect_timeout,
        )
        name = workload if source == OUTSIDE else f"{workload}@{source}"
        client = Client(self.world, name, source, ask, pool=pool)
        if source in self.world.servers:
            self.world.servers[source].sources.append(client)
        else:
            self.of_nodes.setdefault(source, []).append(client)
        self.builder.client(client)
        return client

    def _share(self, workload: str) -> None:
        """A workload's requests are shared among the clients that it has now. One that is new there has new sockets for datagrams."""
        builder, load, sockets = self.builder, self.world.scenario.load[workload], -1
        rows = [builder.client_rows[client] for client in self.clients[workload]]
        if load.datagram is not None and (rows or workload in self._sockets):
            flows, size = self._sockets.setdefault(workload, [-1] * load.flows), load.datagram
            for flow, socket in enumerate(flows if rows else ()):
                client = rows[flow % len(rows)]
                if socket < 0 or builder.sockets.get(socket, "client") != client:
                    flows[flow] = builder.sockets.add(
                        client=client,
                        slot=-1,
                        queued=-1,
                        number=flow + 1,
                        bytes=size,
                        latency=-1,
                        truesize=compute_truesize_bytes(size, via_nic=False),
                        truesize_by_card=compute_truesize_bytes(size, via_nic=True),
                    )
            sockets = builder.listed(flows)
        number = self.names.index(workload)
        builder.change(
            "workloads", number, sources=builder.listed(rows), clients=len(rows), sockets=sockets
        )

    def begin(self, task: str) -> None:
        """A task that was awaited has begun."""
        for workload, client in self._awaited.pop(task, []):
            self._stand(workload, client)

    def _stand(self, workload: str, new: Client) -> None:
        """Put a client where that of its task's slot stands (of a global service: its node), or at the end."""
        clients = self.clients[workload]
        place = next(
            (i for i, old in enumerate(clients) if self._slot(old) == self._slot(new)), len(clients)
        )
        clients[place : place + 1] = [new]
        self._share(workload)

    def end_slot(self, service: str, slot: int) -> None:
        """A slot of a replicated service is gone: workloads that come from it lose a client."""
        for workload, clients in self.clients.items():
            if self.world.scenario.load[workload].from_ == service:
                clients[:] = [client for client in clients if self._slot(client) != (service, slot)]
                self._share(workload)

    def _slot(self, client: Client) -> tuple[str | None, object]:
        task = self.world.model.tasks[client.source]
        spread = task.service is not None and self.world.scenario.services[task.service].is_global
        return task.service, task.node.name if spread else task.slot
