"""The rows of a run before they are in memory: here those of servers and clients."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from itertools import accumulate
from typing import Any
from weakref import proxy

from netsim.network.linux.congestion.dispatch import ALGORITHM_NAMES as CONGESTION_NAMES
from netsim.network.linux.udp import must_datagram_fit
from netsim.network.model.entities import OUTSIDE
from netsim.network.path.dns import UNLIMITED_RECORDS, DnsLookup, dns_table, lookup_cost
from netsim.network.path.reachability import uses_node_address
from netsim.results.records.latency_components import COMPONENT_INDEX
from netsim.scenario.call_graph import (
    RouteHandler,
    has_backend_policy,
    list_broker_queues,
    list_route_handlers,
    resolve_endpoint,
)
from netsim.scenario.schema.work import DISCOVER_ONCE, Distribution
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.commands import Holder
from netsim.simulation.dataplane.keys import name_key
from netsim.simulation.dataplane.random_streams import DRAW_STEPS, Kind, stream_key
from netsim.simulation.dataplane.setup.client import Ask, Client
from netsim.simulation.dataplane.setup.datagrams import Datagrams
from netsim.simulation.dataplane.setup.machine_rows import add_links, add_nodes
from netsim.simulation.dataplane.setup.route_patterns import Patterns
from netsim.simulation.dataplane.setup.route_rows import RouteTables
from netsim.simulation.dataplane.setup.server import Server
from netsim.simulation.dataplane.setup.stations import Station
from netsim.simulation.dataplane.setup.table import Numbers, Table, or_none
from netsim.simulation.dataplane.setup.workloads import Sources
from netsim.simulation.dataplane.setup.world import World


class Builder:
    """The tables of one run, from a world and some ``streams``."""

    def __init__(self, world: World, streams: Sequence[Datagrams] = ()) -> None:
        self.world = world
        self.stations = Table(tables.Station)
        self.links = Table(tables.Link)
        self.cores = Table(tables.Core)
        self.nodes = Table(tables.Node)
        self.rings = Table(tables.Ring)
        self.ways = Table(tables.Ways)
        self.clients = Table(tables.Client)
        self.manners = Table(tables.Manner)
        self.lists: list[int] = []
        #: Who answers at the address by which a node knows a task on a network, where that has changed, and rows of servers that
        #: nobody is (`netsim.simulation.dataplane.address_holders`).
        self.holders: dict[tuple[str, str, str], tuple[str, Holder]] = {}
        self.elsewhere: dict[Holder, int] = {}
        self.servers = Table(tables.Server)
        self.bounds = Table(tables.Bound)
        self.bound_rows: dict[str, int] = {}  # by task: one more than its row
        self.message_queues = Table(tables.MessageQueue)
        self.queue_rows: dict[tuple[str, str], int] = {}  # by queue and its broker's task
        self.works = Table(tables.Work)
        self.same_works: dict[int, int] = {}  # by the identity of a service's words
        self.same_servers: dict[tuple[str, int, int], Numbers] = {}
        self.quotas = Table(tables.Quota)
        self.workloads = Table(tables.Workload)
        self.streams = Table(tables.Stream)
        self.sockets = Table(tables.Socket)
        self.shared = Table(tables.SharedBuffer)
        self.turns: list[Numbers] = []
        self.fair: list[int] = []
        self.lookups = Table(tables.Lookup)
        self.lookup_cache: dict[Any, int] = {}
        self.time_outs: dict[int, int] = {}
        self.floats: list[float] = [0.0]
        self._spreads: dict[tuple[float, ...], int] = {}  # where equal ones stand there, once
        self.node_index = {name: i for i, name in enumerate(world.model.nodes)}
        self.server_index = {name: i for i, name in enumerate(world.servers)}
        self.link_index: dict[str, int] = {}
        self.routes = RouteTables(self.node_index, self.link_index)
        self.patterns = Patterns(proxy(self))  # as in `Client`
        self._lists_of: dict[tuple[str, tuple[str, ...]], int] = {}
        self.client_list: list[tuple[Client, str]] = []
        self.network_rows: dict[tuple[Client, str], int] = {}
        self.client_rows: dict[Client, int] = {}
        self.changes: list[tuple[str, int, dict[str, int]]] = []
        self.max_calls = 1
        self._with_networks = 0  # so many of the world's clients have rows for all their networks
        self._stations(list(world.stations.all.values()))
        add_links(self)
        add_nodes(self)
        self._servers(list(world.servers.values()))
        for stream in streams:
            route, key, size = (
                self.routes.route(stream.route),
                name_key(stream.name),
                stream.payload_bytes,
            )
            self.streams.add(
                route=route, bytes=size, gap=stream.gap_ps, key=key, until=stream.until_ps
            )
        self.sources = Sources(proxy(self))
        self._other_networks()

    def change(self, table: str, row: int, **fields: int) -> None:
        """Other values for a row that may be in memory already, where handlers write its other fields."""
        self.changes.append((table, row, fields))

    def listed(self, numbers: Iterable[int]) -> int:
        """Put numbers into the lists: where they begin."""
        first = len(self.lists)
        self.lists += numbers
        return first

    def _stations(self, stations: Sequence[Station]) -> None:
        kinds = {station.kind for station in stations}
        rows = {
            kind: self.stations.row(part=COMPONENT_INDEX.get(f"queue:{kind}", 0)) for kind in kinds
        }
        self.stations.rows += [rows[station.kind] for station in stations]

    def spread(self, what: Distribution) -> tuple[int, int]:
        """Kind of a distribution and where its numbers stand."""
        numbers = float(what.mean), what.cv, float(what.low), float(what.high)
        if numbers not in self._spreads:
            self._spreads[numbers] = len(self.floats)
            self.floats += numbers
        return int(Kind[what.kind.upper()]), self._spreads[numbers]

    def _servers(self, servers: Sequence[Server]) -> None:
        """Rows of tasks, and of the clients by which they call, ask the tasks that managers tell, and take messages to consumers."""
        works = [self._calls_and_works(server) for server in servers]
        self.servers.extend(
            [self._common(one) for one in servers],
            key=[one.key for one in servers],
            node=[self.node_index[one.node] for one in servers],
            first_work=works,
            quota=[-1 if one.quota_ps is None else self._quota(one.quota_ps) for one in servers],
            station=[one.station.row for one in servers],
            listens=[one.listens for one in servers],
            bound=[self.bound_rows.get(one.name, 0) for one in servers],
        )
        for server in servers:
            for client, takers in server.takers.items():
                rows = [self.client(taker) for taker in takers]
                self.clients.set(self.client_rows[client], takers=self.listed(rows))
        for at, clients in self.world.deliveries.items():
            rows = [
                self.client_rows[one] if one in self.client_rows else self.client(one)
                for one in clients
            ]
            first = self.listed(rows)
            self.change(
                "message_queues", self.queue_rows[at], first_consumer=first, consumers=len(rows)
            )

    def _queue(self, name: str, server: Server) -> int:
        """The row of a queue at a broker's task."""
        spec = self.world.scenario.queues[name]
        self.queue_rows[name, server.name] = self.message_queues.add(
            key=name_key(f"{name}@{server.name}"),
            server=self.server_index[server.name],
            station=self.world.stations.all[name].row,
            size=tables.NEVER if spec.size is None else spec.size,
            full=("reject", "block", "drop").index(spec.overflow),
            messages=-1,
            blocked=-1,
        )
        return self.queue_rows[name, server.name]

    def _calls_and_works(self, server: Server) -> int:
        first = len(self.clients.rows)
        for client in server.clients:
            self.client(client)
        if server.clients:
            self.max_calls = max(self.max_calls, sum(client.count for client in server.clients))
        if server.work.connections:
            self._bound(server.name)
        return self._works(server, first)

    def _quota(self, quota_ps: int) -> int:
        return self.quotas.add(budget=quota_ps, left=quota_ps, period=-tables.NEVER)

    def _common(self, server: Server) -> Numbers:
        """What a server's row has in common with those of its service on the same kernel."""
        work, party, profile = server.work, server.task.endpoint, server.task.node.profile
        alike = party, id(server.task.spec), id(profile)
        if alike not in self.same_servers:
            own, kernel = work.receive_buffer, profile.kernel
            self.same_servers[alike] = self.servers.row(
                workers=work.workers,
                blocking=work.blocking,
                backlog=work.backlog,
                cpu_purpose=name_key(f"{party}.cpu"),
                wait_purpose=name_key(f"{party}.wait"),
                newest=-1,
                free=-1,
                queued=-1,
                buffer=int(kernel["rmem_default"]) if own is None else own,
                has_to_fit=must_datagram_fit(kernel["version"]),
            )
        return self.same_servers[alike]

    def _works(self, server: Server, first: int) -> int:
        """The row of what a server does for its first route; the others follow. Tasks of a service that calls nobody have the same."""
        spec = server.task.spec
        if not server.clients and id(spec) in self.same_works:
            return self.same_works[id(spec)]
        queues = list_broker_queues(self.world.scenario, server.task.endpoint)
        works = [self._work(server, one, first) for one in list_route_handlers(spec)]
        for queue in queues:
            row = self._work(server, replace(list_route_handlers(spec)[0], calls=()), first)
            self.works.set(row, queue=self._queue(queue, server) + 1)
        if not server.clients and not queues:
            self.same_works[id(spec)] = works[0]
        return works[0]

    def _bound(self, task: str) -> int:
        """One more than the row of a task's bounds, which is made if need be; its server's row may be there already."""
        if task not in self.bound_rows:
            most = self.world.servers[task].work.connections or 0
            self.bound_rows[task] = 1 + self.bounds.add(max_open=most)
            if self.server_index[task] < len(self.servers.rows):
                self.servers.set(self.server_index[task], bound=self.bound_rows[task])
        return self.bound_rows[task]

    def _work(self, server: Server, one: RouteHandler, first: int) -> int:
        """What a server does for one of its routes; ``first``: the row of its first client."""
        cpu_kind, cpu = self.spread(one.cpu)
        wait_kind, wait = self.spread(one.io_wait)
        clients = server.clients[one.first_call_index : one.first_call_index + len(one.calls)]
        return self.works.add(
            cpu_kind=cpu_kind,
            cpu=cpu,
            wait_kind=wait_kind,
            wait=wait,
            first_call=first + one.first_call_index,
            calls=len(clients),
            choosy=any(client.share < 1 or not client.waits for client in clients),
        )

    def _asked(self, client: Client) -> dict[str, int]:
        """The columns of a client that say which routes of its target it asks for, and how often."""
        columns: dict[str, int] = {
            "share": round(client.share * DRAW_STEPS),
            "unwaited": not client.waits,
        }
        if client.takes_from is not None:
            columns["queue"] = 1 + self.queue_rows[client.takes_from, client.source]
            columns |= {
                "consumer": self.server_index[client.ask.target],
                "free_workers": client.limit,
            }
        party = resolve_endpoint(self.world.scenario, client.ask.target, client.node)
        service = self.world.scenario.services.get(party)
        if service is not None and client.ask.publish is not None:
            place = list_broker_queues(self.world.scenario, party).index(client.ask.publish)
            return {**columns, "route": len(list_route_handlers(service)) + place}
        if service is None or not service.routes:
            return columns
        works = list_route_handlers(service)
        if client.ask.route is not None:
            return {**columns, "route": [one.route for one in works].index(client.ask.route)}
        shares = self.listed(
            round(share * DRAW_STEPS) for share in accumulate(one.share for one in works)
        )
        return {**columns, "routes": len(works), "shares": shares}

    def client(self, client: Client) -> int:
        """One client's row; its lists of entries, candidates and pointers."""
        ask, spec, world, asked = client.ask, client.ask.connection, self.world, client.asked
        first_port, ports = world.state.ports(client.node)
        source, outside = world.servers.get(client.source), client.source == OUTSIDE
        self.floats.append(ask.retries.jitter)
        if (
            source is not None
            and asked is not None
            and asked.uses_embedded_dns
            and asked.upstream_ps
        ):
            self._bound(source.name)
        row = self.client_rows[client] = self._client_row(client, client.networks[0])
        return self.clients.add(
            node=self.node_index.get(client.node, -1),
            server=-1 if source is None else self.server_index[source.name],
            request=ask.request,
            response=ask.response,
            pooled=(spec.kind == "pool") * (tables.IDLE_FIRST if client.taker else tables.IN_TURN),
            limit=client.limit,
            requests=or_none(spec.requests),
            idle=or_none(spec.idle),
            tls=spec.tls,
            timeout=or_none(ask.timeout),
            retries=ask.retries.max,
            backoff=ask.retries.backoff if ask.retries.exponential else -ask.retries.backoff,
            jitter=len(self.floats) - 1,
            count=client.count,
            parallel=client.parallel,
            has_thread=not outside,
            clients=world.model.outside.clients if outside else 1,
            fifo=-1
            if ask.timeout is None
            else self.time_outs.setdefault(ask.timeout, len(self.time_outs)),
            who=-1 if outside else name_key(client.source),
            first_port=first_port,
            ports=ports,
            dns_cost=-1 if asked is None else self._lookup(asked),
            cache=tables.KEPT if ask.dns.once else ask.dns.cache,
            known_until=-tables.NEVER,
            control=CONGESTION_NAMES.index(spec.congestion),
            first_free=-1,
            waiting=-1,
            hash=client.hash_key,
            by=row,
            answer=row,
            connect_timeout=or_none(ask.connect_timeout),
            manner=self._manner(ask),
            **self._asked(client),
            **self._way_in(client, client.networks[0]),
        )

    def _manner(self, ask: Ask) -> int:
        """One more than the row that says which addresses and attempts a client chooses; 0 if it does so as usual."""
        if not has_backend_policy(ask):
            return 0
        retries, passive = ask.retries, ask.passive_check
        return 1 + self.manners.add(
            nearest=ask.dns.address_selection == "nearest",
            repeats=("any", "no-response", "no-connection").index(retries.retry_on),
            stays=retries.same_backend,
            each=retries.try_all_backends,
            max_fails=0 if passive is None else passive.max_fails,
            fail_timeout=0 if passive is None else passive.fail_timeout,
            failed=-tables.NEVER,
            checked=-tables.NEVER,
        )

    def _other_networks(self) -> None:
        """A row more for each further network by which new clients can go."""
        for client in self.world.clients[self._with_networks :]:
            for network in client.networks[1:]:
                self._client_row(client, network)
                self.clients.add(
                    self.clients.rows[self.client_rows[client]], **self._way_in(client, network)
                )
        self._with_networks = len(self.world.clients)

    def _client_row(self, client: Client, network: str) -> int:
        """The row of a client by one of its networks, which is made next."""
        row = self.network_rows[client, network] = len(self.client_list)
        self.client_list.append((client, network))
        return row

    def _way_in(self, client: Client, network: str) -> dict[str, int]:
        """The columns of a client that say how it reaches its target by a network."""
        ask, world, reach = client.ask, self.world, client.reach(network)
        state, where = world.state, reach.entry_nodes or (client.node,)
        balancers = self.listed(state.balancer(name, ask.target, reach) for name in where)
        towards = self.listed(state.at(name, ask.target, reach, "") for name in where)
        entries = self._listed_once(self._node_of, reach.entry_nodes or reach.candidates)
        balanced, asked = reach.balancer is not None, client.asked is not None
        dns = tables.DNS_NONE if not asked else tables.DNS_ONE if balanced else tables.DNS_PICK
        names = state.names(client.node, ask.target, reach) if asked else -1
        if ask.discovery is not None:
            drawn = stream_key(world.seed, world.replication, client.source, "discovery")
            first = 0 if ask.discovery == DISCOVER_ONCE else drawn % ask.discovery
            dns, names = (
                tables.DNS_SHOWN,
                state.shown(client.source, ask.target, reach, ask.discovery, first),
            )
        if client.source == OUTSIDE:
            names = state.entries(ask.target, reach)
        return {
            "balanced": tables.MESHED
            if balanced and reach.network == world.model.ingress_network
            else balanced,
            "at_send": not balanced or reach.kind == "vip",
            "vias": len(reach.entry_nodes),
            "candidates": len(reach.candidates),
            "alike": self.patterns.alike(client.node, reach, ask.udp),
            "targets": self._listed_once(self.target, reach.candidates),
            "balancers": balancers,
            "towards": towards,
            "entries": entries,
            "dns": dns,
            "address": state.address(client.source, reach.network),
            "host": reach.kind == "host" and not balanced,
            "names": names,
            "at_node": uses_node_address(world.model, reach),
        }

    def target(self, name: str) -> int:
        """Who is asked, as `netsim.simulation.dataplane.handlers.route_cache.target_node` knows it."""
        if name in self.server_index:
            return self.server_index[name]
        return -2 - self.node_index[name] if name in self.node_index else -1

    def _node_of(self, name: str) -> int:
        tasks = self.world.model.tasks
        return self.node_index.get(tasks[name].node.name if name in tasks else name, -1)

    def _listed_once(self, number_of: Callable[[str], int], names: tuple[str, ...]) -> int:
        """Where the numbers of some names stand in the lists: once for all who ask the same ones."""
        if (first := self._lists_of.get(key := (number_of.__name__, names))) is None:
            first = self._lists_of[key] = self.listed(map(number_of, names))
        return first

    def _lookup(self, asked: DnsLookup) -> int:
        """The row of what it costs to look up a name."""
        none, one, two = (
            lookup_cost(self.world.model, replace(asked, max_udp_records=1), n) for n in range(3)
        )
        over = asked.max_udp_records if asked.uses_embedded_dns else UNLIMITED_RECORDS
        key = (none, one, two, over)
        if key not in self.lookup_cache:
            self.lookup_cache[key] = self.lookups.add(
                query=one.query_ps,
                tcp=two.tcp_ps,
                answer=none.answer_ps,
                record=one.answer_ps - none.answer_ps,
                wake=one.wake_ps,
                upstream=one.upstream_ps,
                absent=none.upstream_ps,
                over=over,
                race=one.race_ppb,
                max_forwarded=dns_table().max_forwarded_queries if asked.uses_embedded_dns else 0,
                patience=dns_table().forward_timeout_ps,
            )
        return self.lookup_cache[key]
