"""Fills the fast engine's memory from a model, and makes ways as they are first chosen."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate
from typing import Any

import numpy as np
import numpy.typing as npt

from netsim.dataplane import tables
from netsim.dataplane.border import Holder
from netsim.dataplane.keys import name_key
from netsim.dataplane.parts import PART
from netsim.dataplane.setup.client import Ask, Client
from netsim.dataplane.setup.connection_routes import Ways
from netsim.dataplane.setup.datagrams import Datagrams
from netsim.dataplane.setup.link_rows import add_stations
from netsim.dataplane.setup.route_patterns import Patterns
from netsim.dataplane.setup.route_rows import RouteTables
from netsim.dataplane.setup.server import Server
from netsim.dataplane.setup.stations import Core
from netsim.dataplane.setup.table import Numbers, Table
from netsim.dataplane.setup.world import World
from netsim.dataplane.streams import DRAW_STEPS, GAPS, Kind, stream_key
from netsim.kernel.settings import refuses_late
from netsim.kernel.udp import has_to_fit, truesize_bytes
from netsim.model.entities import OUTSIDE
from netsim.path.dns import MANY, Asking, dns_table, lookup_cost
from netsim.path.reach import stands_for_node
from netsim.scenario.calls import Served, chooses_address, party_of, queues_at, routes_of, served
from netsim.scenario.schema_work import ONCE, Distribution
from netsim.workload.arrivals import Line

Ints = npt.NDArray[np.int64]


def signed(key: int) -> int:
    """A 64-bit key as a signed integer with the same bits."""
    return key - (1 << 64) if key >= 1 << 63 else key


class Builder:
    """The tables of one run, from a world."""

    def __init__(self, world: World) -> None:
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
        self.elsewhere: dict[
            Holder, int
        ] = {}  # rows of servers that nobody is (netsim.dataplane.address_holders)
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
        self.station_names = list(world.stations.all)
        self.station_index = {name: i for i, name in enumerate(self.station_names)}
        self.node_index = {name: i for i, name in enumerate(world.model.nodes)}
        self.server_index = {name: i for i, name in enumerate(world.servers)}
        self.link_index: dict[str, int] = {}
        self.routes = RouteTables(self.node_index, self.link_index)
        self.patterns = Patterns(self)
        self.target_lists: dict[tuple[str, ...], int] = {}
        self.client_list: list[tuple[Client, str]] = []
        self.network_rows: dict[tuple[Client, str], int] = {}
        self.client_rows: dict[Client, int] = {}
        self.sources: dict[str, list[Client]] = {}
        self.source_rows: dict[str, list[int]] = {}
        self.socket_rows: dict[str, list[int]] = {}  # of each workload of datagrams, by flow
        self.most_calls = 1
        add_stations(self)
        self._nodes()
        self._servers()

    def _nodes(self) -> None:
        rows: dict[Core, int] = {}
        stations, state = self.world.stations, self.world.state
        idle = self.cores.row(softirq_until=-tables.NEVER, first_waiting=-1, thread=-1, last=-1)
        empty = self.rings.row(queued=-1, raised=-tables.NEVER)
        for core in (core for cores in stations.cores.values() for core in cores):
            station = self.station_index[core.station.name]
            rows[core] = self.cores.add(idle, key=core.key, station=station)
        first = {place: rows[cores[0]] for place, cores in stations.cores.items()}
        for name, node in self.world.model.nodes.items():
            cpu, rings = stations.cpus[name], stations.rings[name]
            tls, record = node.profile.cost("tls.handshake"), node.profile.cost("tls.record")
            place = cpu.cores[0].station.node
            self.nodes.add(
                first_core=first[place], cores=len(cpu.cores), core_shift=rows[cpu.cores[0]] - first[place],
                core_wrap=len(stations.cores[place]), shared=cpu.shared, smt=cpu.smt, first_ring=len(self.rings.rows), rings=len(rings),
                quantum=cpu.quantum_ps, tls=tls.fixed_ps, tls_record=record.fixed_ps, tls_record_fs=record.per_byte_fs,
                key=name_key(name), group=-1, tracked=state.nodes[name], buckets=state.tracked(name)[1],
                rfs=cpu.rfs, queues=stations.queues[name], strict=refuses_late(node.profile.kernel["version"]),
                **self.patterns.columns(node), **state.limits(name),
                socket=node.profile.cost("tcp.socket").fixed_ps,
            )  # fmt: skip
            for ring in rings:
                station = self.station_index[ring.station.name]
                self.rings.add(
                    empty,
                    station=station,
                    size=ring.size_packets,
                    core=ring.core,
                    moderation=ring.moderation_ps,
                )

    def spread(self, what: Distribution) -> tuple[int, int]:
        """Kind of a distribution and where its numbers stand."""
        self.floats += [float(what.mean), what.cv, float(what.low), float(what.high)]
        return int(Kind[what.kind.upper()]), len(self.floats) - 4

    def _servers(self) -> None:
        for server in self.world.servers.values():
            first = len(self.clients.rows)
            for client in server.clients:
                self.client(client, server)
            self._server(server, first)
        for server in self.world.servers.values():
            self._takers(server)
        for queue, broker in self.world.deliveries:
            self.consumers(queue, broker)

    def _takers(self, server: Server) -> None:
        """Where the clients stand by which the tasks are asked that managers tell."""
        for client, takers in server.takers.items():
            rows = [self.client(taker, server) for taker in takers]
            self.lists += rows
            self.clients.set(self.client_rows[client], takers=len(self.lists) - len(rows))

    def consumers(self, queue: str, broker: str) -> None:
        """The consumers of a queue stand in the lists, those that are new with their rows."""
        clients = self.world.deliveries[queue, broker]
        for client in clients:
            if client not in self.client_rows:
                self.client(client, self.world.servers[broker])
        self.lists += [self.client_rows[client] for client in clients]
        where = {"first_consumer": len(self.lists) - len(clients), "consumers": len(clients)}
        self.message_queues.set(self.queue_rows[queue, broker], **where)

    def _queue(self, name: str, server: Server) -> int:
        """The row of a queue at a broker's task."""
        spec = self.world.scenario.queues[name]
        found = self.queue_rows[name, server.name] = self.message_queues.add(
            key=name_key(f"{name}@{server.name}"), server=self.server_index[server.name], station=self.station_index[name],
            size=tables.NEVER if spec.size is None else spec.size, full=("reject", "block", "drop").index(spec.full),
            messages=-1, blocked=-1,
        )  # fmt: skip
        return found

    def _server(self, server: Server, first: int) -> None:
        index, quota_ps = -1, server.quota_ps
        if quota_ps is not None:
            index = self.quotas.add(budget=quota_ps, left=quota_ps, period=-tables.NEVER)
        self.servers.add(
            self._common(server), key=server.key, node=self.node_index[server.node], first_work=self._works(server, first),
            quota=index, station=self.station_index[f"{server.name}/workers"], listens=server.listens,
            bound=self._bound(server.name) if server.work.connections else self.bound_rows.get(server.name, 0),
        )  # fmt: skip
        fan = sum(client.count for client in server.clients)
        self.most_calls = max(self.most_calls, fan)

    def _common(self, server: Server) -> Numbers:
        """What a server's row has in common with those of its service on the same kernel."""
        work, profile = server.work, server.task.node.profile
        alike = server.task.party, id(server.task.spec), id(profile)
        if alike not in self.same_servers:
            own, kernel = work.receive_buffer, profile.kernel
            self.same_servers[alike] = self.servers.row(
                workers=work.workers, blocking=work.blocking, backlog=work.backlog, cpu_purpose=server.cpu_purpose, wait_purpose=server.wait_purpose,
                newest=-1, free=-1, queued=-1, buffer=int(kernel["rmem_default"]) if own is None else own, has_to_fit=has_to_fit(kernel["version"]),
            )  # fmt: skip
        return self.same_servers[alike]

    def _works(self, server: Server, first: int) -> int:
        """The row of what a server does for its first route; the others follow. Tasks of a service that calls nobody have the same."""
        spec = server.task.spec
        if not server.clients and id(spec) in self.same_works:
            return self.same_works[id(spec)]
        queues = queues_at(self.world.scenario, server.task.party)
        works = [self._work(server, one, first) for one in served(spec)]
        for queue in queues:
            row = self._work(server, replace(served(spec)[0], calls=()), first)
            self.works.set(row, queue=self._queue(queue, server) + 1)
        if not server.clients and not queues:
            self.same_works[id(spec)] = works[0]
        return works[0]

    def _bound(self, task: str) -> int:
        """One more than the row of a task's bounds, which is made if need be; its server's row may be there already."""
        if task not in self.bound_rows:
            most = self.world.servers[task].work.connections or 0
            self.bound_rows[task] = 1 + self.bounds.add(most_open=most)
            if self.server_index[task] < len(self.servers.rows):
                self.servers.set(self.server_index[task], bound=self.bound_rows[task])
        return self.bound_rows[task]

    def _work(self, server: Server, one: Served, first: int) -> int:
        """What a server does for one of its routes; ``first``: the row of its first client."""
        cpu_kind, cpu = self.spread(one.cpu)
        wait_kind, wait = self.spread(one.wait)
        clients = server.clients[one.first : one.first + len(one.calls)]
        return self.works.add(
            cpu_kind=cpu_kind, cpu=cpu, wait_kind=wait_kind, wait=wait, first_call=first + one.first, calls=len(clients),
            choosy=any(client.share < 1 or not client.waits for client in clients),
        )  # fmt: skip

    def _asked(self, client: Client) -> dict[str, int]:
        """The columns of a client that say which routes of its target it asks for, and how often."""
        found: dict[str, int] = {"share": round(client.share * DRAW_STEPS), "unwaited": not client.waits}
        if client.takes_from is not None:
            queue, workers = self.queue_rows[client.takes_from, client.source], client.limit
            found |= {
                "queue": queue + 1,
                "consumer": self.server_index[client.ask.target],
                "free_workers": workers,
            }
        party = party_of(self.world.scenario, client.ask.target, client.node)
        service = self.world.scenario.services.get(party)
        if service is not None and client.ask.publish is not None:
            place = queues_at(self.world.scenario, party).index(client.ask.publish)
            return {**found, "route": len(served(service)) + place}
        if service is None or not service.routes:
            return found
        works = served(service)
        if client.ask.route is not None:
            return {**found, "route": [one.route for one in works].index(client.ask.route)}
        self.lists += [round(share * DRAW_STEPS) for share in accumulate(one.share for one in works)]
        return {**found, "routes": len(works), "shares": len(self.lists) - len(works)}

    def client(self, client: Client, server: Server | None) -> int:
        """One client's row; its lists of entries, candidates and pointers."""
        ask, world = client.ask, self.world
        spec = ask.connection
        first_port, ports = world.state.ports(client.node)
        source = world.servers.get(client.source) if server is None else server
        self.floats.append(ask.retries.jitter)
        asked = client.asked
        if source is not None and asked is not None and asked.engine and asked.upstream_ps:
            self._bound(source.name)
        row = self._client_row(client, client.networks[0])
        self.client_rows[client] = row
        return self.clients.add(
            node=self.node_index.get(client.node, -1), server=-1 if source is None else self.server_index[source.name],
            request=ask.request, response=ask.response, pooled=(spec.kind == "pool") * (tables.IDLE_FIRST if client.taker else tables.IN_TURN),
            limit=client.limit, requests=-1 if spec.requests is None else spec.requests,
            idle=-1 if spec.idle is None else spec.idle, tls=spec.tls, timeout=-1 if ask.timeout is None else ask.timeout,
            retries=ask.retries.max, backoff=ask.retries.backoff if ask.retries.doubles else -ask.retries.backoff, jitter=len(self.floats) - 1, count=client.count,
            parallel=client.parallel, has_thread=client.has_thread, clients=client.clients,
            fifo=-1 if ask.timeout is None else self.time_outs.setdefault(ask.timeout, len(self.time_outs)),
            who=-1 if client.source == OUTSIDE else name_key(client.source), first_port=first_port, ports=ports,
            dns_cost=-1 if asked is None else self._lookup(asked), cache=tables.KEPT if ask.dns.once else ask.dns.cache, known_until=-tables.NEVER,
            control=client.control, first_free=-1, waiting=-1, hash=signed(client.hash_key), by=row, answer=row,
            connect_timeout=-1 if ask.connect_timeout is None else ask.connect_timeout, manner=self._manner(ask),
            **self._asked(client), **self._way_in(client, client.networks[0]),
        )  # fmt: skip

    def _manner(self, ask: Ask) -> int:
        """One more than the row that says which addresses and attempts a client chooses; 0 if it does so as usual."""
        if not chooses_address(ask):
            return 0
        retries, passive = ask.retries, ask.passive_check
        return 1 + self.manners.add(
            nearest=ask.dns.takes == "nearest", repeats=("any", "no-answer", "no-connection").index(retries.after),
            stays=retries.same, each=retries.each, most_fails=0 if passive is None else passive.max_fails,
            fail_timeout=0 if passive is None else passive.fail_timeout, failed=-tables.NEVER, checked=-tables.NEVER,
        )  # fmt: skip

    def other_networks(self, clients: Sequence[Client]) -> None:
        """A row more for each further network by which clients can go."""
        for client in clients:
            for network in client.networks[1:]:
                row = self._client_row(client, network)
                assert row == len(self.clients.rows)
                self.clients.rows.append(self.clients.rows[self.client_rows[client]][:])
                self.clients.set(row, **self._way_in(client, network))

    def _client_row(self, client: Client, network: str) -> int:
        """The row of a client by one of its networks, which is made next."""
        row = self.network_rows[client, network] = len(self.client_list)
        self.client_list.append((client, network))
        return row

    def _way_in(self, client: Client, network: str) -> dict[str, int]:
        """The columns of a client that say how it reaches its target by a network."""
        ask, world, found = client.ask, self.world, client.reach(network)
        vias, cands = list(found.vias), list(found.candidates)
        where = vias if vias else [client.node]
        state, base = world.state, len(self.lists)
        self.lists += [state.balancer(name, ask.target, found) for name in where]
        self.lists += [state.at(name, ask.target, found, "") for name in where]
        entries = vias if vias else cands
        model = world.model
        places = [model.tasks[name].node.name if name in model.tasks else name for name in entries]
        self.lists += [self.node_index.get(name, -1) for name in places]
        balanced = found.balancer is not None
        asked = client.asked is not None
        dns = tables.DNS_NONE if not asked else tables.DNS_ONE if balanced else tables.DNS_PICK
        names = state.names(client.node, ask.target, found) if asked else -1
        if ask.discovery is not None:
            drawn = stream_key(world.draws.seed, world.draws.replication, client.source, "discovery")
            first = 0 if ask.discovery == ONCE else drawn % ask.discovery
            dns, names = tables.DNS_SHOWN, state.shown(client.source, ask.target, found, ask.discovery, first)
        if client.source == OUTSIDE:
            names = state.entries(ask.target, found)
        return {
            "balanced": tables.MESHED if balanced and found.network == world.model.mesh else balanced,
            "at_send": not balanced or found.kind == "vip", "vias": len(vias), "candidates": len(cands),
            "alike": self.patterns.alike(client.node, found, ask.udp), "targets": self._targets(found.candidates), "balancers": base, "towards": base + len(where), "entries": base + 2 * len(where), "dns": dns,
            "address": state.address(client.source, found.network), "host": found.kind == "host" and not balanced,
            "names": names, "at_node": stands_for_node(world.model, found),
        }  # fmt: skip

    def target(self, name: str) -> int:
        """Who is asked, as `netsim.dataplane.handlers.ways.target_node` knows it."""
        if name in self.server_index:
            return self.server_index[name]
        return -2 - self.node_index[name] if name in self.node_index else -1

    def _targets(self, candidates: tuple[str, ...]) -> int:
        """Where candidates stand in the lists: once for all who ask the same ones."""
        if candidates not in self.target_lists:
            self.target_lists[candidates] = len(self.lists)
            self.lists += [self.target(name) for name in candidates]
        return self.target_lists[candidates]

    def _lookup(self, asked: Asking) -> int:
        """The row of what it costs to look up a name."""
        none, one = (lookup_cost(self.world.model, replace(asked, over_udp=1), records) for records in (0, 1))
        two = lookup_cost(self.world.model, replace(asked, over_udp=1), 2)
        over = asked.over_udp if asked.engine else MANY
        key = (none, one, two, over)
        if key not in self.lookup_cache:
            self.lookup_cache[key] = self.lookups.add(
                query=one.query_ps, tcp=two.tcp_ps, answer=none.answer_ps, record=one.answer_ps - none.answer_ps,
                wake=one.wake_ps, upstream=one.upstream_ps, absent=none.upstream_ps, over=over, race=one.race_ppb,
                most=dns_table().forwarded if asked.engine else 0, patience=dns_table().patience_ps,
            )  # fmt: skip
        return self.lookup_cache[key]

    def stream(self, stream: Datagrams) -> int:
        """A stream's row."""
        return self.streams.add(
            route=self.routes.route(stream.route), bytes=stream.payload_bytes, gap=stream.gap_ps, key=stream.key,
            until=stream.until_ps,
        )  # fmt: skip

    def workload(self, name: str) -> None:
        """A workload's row, its clients and its arrival times."""
        world, load = self.world, self.world.scenario.load[name]
        self.sources[name] = world.sources(name)
        self.source_rows[name] = [self.client(client, None) for client in self.sources[name]]
        for later in world.later_sources.values():
            for workload, client in later:
                if workload == name:
                    self.client(client, None)
        begin = -world.scenario.warmup_ps if load.start == 0 else load.start
        kind, where = self.spread(load.think)
        gap, gap_key, cv, line = -1, 0, 0, 0
        if load.arrivals is not None:
            gap = int(GAPS[load.arrivals.kind])
            gap_key = signed(stream_key(world.draws.seed, world.draws.replication, name, "arrivals"))
            start = Line(load.arrivals.points, begin)
            cv, line = len(self.floats), len(self.floats) + 1
            self.floats += [
                load.arrivals.cv,
                float(len(start.times)),
                float(start.segment),
                0.0,
                *start.times,
                *start.rates,
            ]
        self.workloads.add(
            sources=self._source_list(name), clients=len(self.sources[name]), key=name_key(name), gap_kind=gap,
            gap_key=gap_key, cv=cv, line=line, think_kind=kind, think=where,
            response=load.response if load.datagram is None else load.datagram, sockets=self._sockets(name),
            begin=begin, end=world.scenario.duration, bulk=load.bulk or 0, flows=load.flows,
            write=load.write or 0, routes=-1,
        )  # fmt: skip

    def route_workloads(self) -> None:
        """Rows that count what becomes of each route of a workload, behind those of all workloads."""
        for number, name in enumerate(sorted(self.world.scenario.load)):
            if routes_of(self.world.scenario, name):
                self.workloads.set(number, routes=len(self.workloads.rows))
                for _ in routes_of(self.world.scenario, name):
                    self.workloads.add(response=self.workloads.get(number, "response"), routes=-1)

    def _sockets(self, name: str) -> int:
        """Where the rows of a workload's sockets for datagrams stand in the lists, -1 if it has none. A client that is new there
        has new ones ."""
        load, rows = self.world.scenario.load[name], self.source_rows[name]
        if load.datagram is None or not (rows or name in self.socket_rows):
            return -1
        flows = self.socket_rows.setdefault(name, [-1] * load.flows)
        for flow, socket in enumerate(flows if rows else ()):
            client = rows[flow % len(rows)]
            if socket < 0 or self.sockets.get(socket, "client") != client:
                flows[flow] = self.sockets.add(
                    client=client, slot=-1, queued=-1, number=flow + 1, bytes=load.datagram,
                    truesize=truesize_bytes(load.datagram, False), truesize_by_card=truesize_bytes(load.datagram, True), latency=-1,
                )  # fmt: skip
        self.lists += flows
        return len(self.lists) - len(flows)

    def _source_list(self, name: str) -> int:
        """Where the rows of a workload's clients stand in the lists."""
        self.lists += self.source_rows[name]
        return len(self.lists) - len(self.source_rows[name])

    def stand(self, name: str, place: int) -> tuple[int, int, int]:
        """A client has come into a workload's list at a place: where its rows stand now, how many, and where those of sockets."""
        rows = self.source_rows[name]
        rows[place : place + 1] = [self.client_rows[self.sources[name][place]]]
        return self._source_list(name), len(rows), self._sockets(name)

    def leave(self, name: str, place: int) -> tuple[int, int, int]:
        """The same where the client at a place has left the list."""
        rows = self.source_rows[name]
        del rows[place]
        return self._source_list(name), len(rows), self._sockets(name)

    def add_task(self, server: Server) -> dict[int, tuple[int, int, int]]:
        """Rows of a new task; of each workload that comes from it too, where its clients stand, how many, and where its sockets."""
        name = f"{server.name}/workers"
        self.station_index[name] = len(self.station_names)
        self.station_names.append(name)
        self.stations.add(part=PART["queue:workers"])
        self.server_index[server.name] = len(self.servers.rows)
        first = len(self.clients.rows)
        for client in server.clients:
            self.client(client, server)
        self._server(server, first)
        self._takers(server)
        new = [
            one
            for clients in self.world.deliveries.values()
            for one in clients
            if one not in self.client_rows
        ]
        for queue, broker in self.world.deliveries:
            self.consumers(queue, broker)
        changed = {}
        for number, workload in enumerate(sorted(self.sources)):
            clients, rows = self.sources[workload], self.source_rows[workload]
            place = self.world.more_sources(workload, clients, server.task)
            if place is not None:
                rows[place : place + 1] = [self.client(clients[place], None)]
                changed[number] = (self._source_list(workload), len(rows), self._sockets(workload))
        self.other_networks(list(dict.fromkeys([*server.clients, *server.sources, *new])))
        return changed

    def answers(self, client: int, via: int, cand: int) -> tuple[str, Holder]:
        """Who answers at the address of a candidate of one of a client's rows; see `Holders.find`."""
        found, network = self.client_list[client]
        reach = found.reach(network)
        where = reach.vias[via] if reach.vias else found.node
        return self.world.holders.find(where, reach.network, reach.candidates[cand])

    def learn(self, client: int, via: int, name: str) -> tuple[int, bool]:
        """The pattern of the ways of one of a client's rows to a target; see `Patterns.learn`."""
        found, network = self.client_list[client]
        reach = found.reach(network)
        entry = reach.vias[via] if reach.vias else None
        where = self.world.servers[name].node if name in self.world.servers else name
        ways = Ways(
            self.world.model, reach, found.source, name, entry, found.ask.udp
        )  # not kept: rows are enough
        return self.patterns.learn(ways, reach, (found.node, entry, where))
