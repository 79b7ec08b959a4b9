"""Everything that one replication consists of, put together from the model."""

from __future__ import annotations

from dataclasses import replace
from functools import cache, partial

from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import Model
from netsim.network.path.reachability import resolve_target
from netsim.scenario.call_graph import iter_calls, list_workload_routes
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec, ConnectionPolicy, RetrySpec
from netsim.simulation.dataplane.random_streams import stream_key
from netsim.simulation.dataplane.request_stats import Tally
from netsim.simulation.dataplane.setup.client import Ask, Client
from netsim.simulation.dataplane.setup.flow_tables import NetState
from netsim.simulation.dataplane.setup.server import Server
from netsim.simulation.dataplane.setup.stations import Stations

#: How a consumer acknowledges a message: a frame of AMQP with basic.ack (8 bytes around 13).
ACK_BYTES = 21
#: Places of a queue without a size.
ANY = 10**9


class World:
    """The stations, the servers and clients on them, and the tables that connections pass."""

    def __init__(
        self,
        scenario: Scenario,
        model: Model,
        seed: int,
        replication: int,
        keep_requests: bool = False,
    ) -> None:
        self.scenario = scenario
        self.stations = Stations(model)
        # Tasks come and go in this run alone.
        self.model = model = replace(model, tasks=dict(model.tasks))
        names = sorted(scenario.load)
        names += [
            f"{name} {route}" for name in names for route in list_workload_routes(scenario, name)
        ]
        self.tally = Tally(names, scenario.duration, keep_requests)
        self.slice_ps = self.tally.slice_ps
        self.tcp = load_tcp_constants()
        self.seed, self.replication = seed, replication
        #: How a target is reached from a source, by a network where there are several: asked once for each.
        self.reach = cache(partial(resolve_target, model))
        #: All clients, in the order in which they were made.
        self.clients: list[Client] = []
        self.state = NetState(model)
        self._written: dict[int, list[CallSpec]] = {}  # by the identity of a service's words
        self.servers = {
            name: Server(self.stations, model.tasks[name]) for name in sorted(model.tasks)
        }
        for server in self.servers.values():
            self._calls(server)
        for name, queue in scenario.queues.items():
            at = next(
                (task.node.name for task in model.tasks.values() if task.endpoint == queue.at),
                queue.at,
            )
            self.stations.add(name, "queue", at, queue.size or ANY)
        #: Clients by which messages go from brokers to consumers: queue and broker's task -> one for each task of a consumer.
        self.deliveries: dict[tuple[str, str], list[Client]] = {}
        for server in self.servers.values():
            self.more_deliveries(server)

    def stream(self, name: str, purpose: str) -> int:
        """The key of a stream of chance in this replication, with a sign as rows hold it."""
        key = stream_key(self.seed, self.replication, name, purpose)
        return key - (1 << 64) if key >= 1 << 63 else key

    def _calls(self, server: Server) -> None:
        spec = server.task.spec
        if id(spec) not in self._written:
            self._written[id(spec)] = [call for _, call in iter_calls(spec)]
        for number, call in enumerate(self._written[id(spec)]):
            server.clients.append(self._call(server, number, call))
        for number, client in enumerate(server.clients):
            if client.ask.discovery is not None:
                tasks = client.reach(client.networks[0]).candidates
                server.takers[client] = [self._taker(client, number, task) for task in tasks]
                server.sources += server.takers[client]

    def _taker(self, client: Client, number: int, task: str) -> Client:
        """The client by which a task is asked that a manager told, with connections of its own."""
        ask = replace(client.ask, target=task, discovery=None)
        taker = Client(
            self, f"{client.source}/{number}>{task}", client.source, ask, pool=client.limit
        )
        taker.asked, taker.taker = None, True
        return taker

    def _call(self, server: Server, number: int, call: CallSpec) -> Client:
        ask = Ask(
            call.to,
            call.request_size,
            call.response_size,
            call.connection,
            call.timeout,
            call.retries,
            call.dns,
            route=call.route,
            discovery=call.discovery,
            publish=call.publish,
            passive_check=call.passive_check,
            connect_timeout=call.connect_timeout,
        )
        return Client(
            self,
            f"{server.name}/{number}",
            server.name,
            ask,
            pool=call.connection.pool,
            count=call.count,
            parallel=call.parallel,
            share=call.share,
            waits=call.wait,
        )

    def more_deliveries(self, new: Server) -> None:
        """A task has come. If it is a broker, it has clients by which its messages go to all consumers; if it is a consumer, those that
        are brokers already have one more."""
        for name, queue in self.scenario.queues.items():
            if new.task.endpoint == queue.at:
                self.deliveries[name, new.name] = []
                for one in self.servers.values():
                    if self._consumes(one, name):
                        self._delivery(name, new, one)
            elif self._consumes(new, name):
                for (other, broker), clients in self.deliveries.items():
                    if other == name and all(client.ask.target != new.name for client in clients):
                        self._delivery(name, self.servers[broker], new)

    def _consumes(self, server: Server, queue: str) -> bool:
        service = self.scenario.services.get(server.task.endpoint)
        return service is not None and service.consume == queue

    def _delivery(self, queue: str, broker: Server, to: Server) -> None:
        """A client by which a broker's task takes messages to a task. That has asked for them, so no name is looked up."""
        calls = [call for one in self.scenario.services.values() for _, call in iter_calls(one)]
        size = max((call.request_size for call in calls if call.publish == queue), default=0)
        ask = Ask(
            to.name,
            size,
            ACK_BYTES,
            ConnectionPolicy("pool", to.work.workers, None),
            None,
            RetrySpec(),
        )
        client = Client(
            self, f"{queue}@{broker.name}/{to.name}", broker.name, ask, pool=to.work.workers
        )
        client.takes_from, client.asked = queue, None
        broker.sources.append(client)
        self.deliveries[queue, broker.name].append(client)
