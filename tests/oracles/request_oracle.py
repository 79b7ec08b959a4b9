"""A small simulator of requests, written from the documentation (docs/design.md, model.md, scenario.md) and from what Linux and
TCP do, and not from the product's data plane: an independent reading of the same rules.

Where tasks run, and what the stages of a path cost, is taken from the product, as `netsim trace` prints it; who waits for whom,
and how long, is found here. Covered are requests between the outside and containers on plain machines: open and closed loads,
connections that are kept or new, IPVS, messages of up to TCP's initial window, links, softirq, threads, workers, calls, time-outs
and retries. Times are picoseconds.
"""

from __future__ import annotations

import math
import random
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from typing import Any

from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import OUTSIDE, Model, SwarmNode, Task
from netsim.network.path.dns import lookup_cost, plan_lookup
from netsim.network.path.reachability import Reachability, resolve_target
from netsim.network.path.routes import link_specs, reply_path, request_path
from netsim.network.path.stage import PacketPath, StageContext
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec, Distribution
from tests.oracles.request_stations import Clock, Core, Link, Pool, S, Steps, Thread

SYN, REQUEST, ANSWER = "SYN", "request", "answer"
LEAST_FRAME_BYTES = 84  # 64 on the wire, preamble and gap (IEEE 802.3)
MANY = 10**9


@dataclass(frozen=True)
class Way:
    """One message's way: what it takes of the sender's thread, and ``alone`` more since that was at something else before; then times,
    links with the unit's sizes, and softirq on nodes; how long the receiver takes to wake up, and what reading takes of its thread."""

    sends: int
    alone: int
    visits: tuple[Any, ...]
    wakes: int
    reads: int


@dataclass(eq=False)
class Connection:
    """``peer``: the task at its other end, None while it is closed; ``via``: the node by which the mesh is entered; ``flow``: by
    which cards choose a receive queue; ``served``: requests so far."""

    peer: Task | None = None
    via: str | None = None
    flow: int = 0
    served: int = 0


@dataclass(eq=False)
class Client:
    """Who asks, by which thread and connections. ``work``: processor time that its request takes at the server, if it is known
    beforehand."""

    name: str
    spec: WorkloadSpec | CallSpec
    pool: Pool
    thread: Thread
    work: int | None = None


@dataclass(eq=False)
class Attempt:
    """One try of a request. ``tell`` hears once whether there was an answer."""

    tell: Callable[[bool], None]
    connected: bool = False
    over: bool = False

    def end(self, answered: bool) -> None:
        if not self.over:
            self.over = True
            self.tell(answered)


@dataclass
class Requests:
    """Of those that began in the measured time, in the order of their ends: begin and latency of the answered, and begin of the failed."""

    answered: list[tuple[int, int]] = field(default_factory=list)
    failed: list[int] = field(default_factory=list)


class Simulation:
    """One run of a scenario. ``asked``: for loads whose requests are known, their begins and their work at the server (None: drawn)."""

    def __init__(
        self,
        scenario: Scenario,
        model: Model,
        seed: int,
        asked: Mapping[str, Sequence[tuple[int, int | None]]],
    ) -> None:
        self.scenario, self.model, self.chance = scenario, model, random.Random(seed)
        self.clock = Clock(-(scenario.warmup or 0))
        self.links = {name: Link(spec) for name, spec in link_specs(model).items()}
        self.cores = {
            n.name: [Core(self.clock, n.profile.quantum_ps) for _ in range(n.cores)]
            for n in model.nodes.values()
        }
        self.workers = {
            name: Pool(Thread, task.spec.work.workers, False) for name, task in model.tasks.items()
        }
        self.pools: dict[tuple[str, int], Pool] = {}  # of calls, by task
        self.turns: dict[tuple[str, str], count[int]] = defaultdict(
            count
        )  # of balancers and of the entry
        self.ways: dict[tuple[Any, ...], Way] = {}
        self.use: dict[str, float] = {}  # of nodes' cores in the measured time
        self.found = {name: Requests() for name in scenario.load}
        for name, load in scenario.load.items():
            clients = (
                [OUTSIDE]
                if load.from_ == OUTSIDE
                else [task.name for task in model.tasks_of(load.from_)]
            )
            for client in clients:
                pool = connections(load, len(clients))
                if name in asked:
                    self.clock.go(self.again(name, client, pool, asked[name]))
                elif load.rate is not None:
                    self.clock.go(
                        self.arrivals(name, client, pool, load.rate.points[0][1] / len(clients))
                    )
                for _ in range((load.users or 0) // len(clients)):
                    self.clock.go(self.user(name, client, pool))

    def run(self) -> dict[str, Requests]:
        """What became of the requests. Nobody asks after the end; who has asked before is served."""
        self.clock.run(0)
        before = self.worked()
        self.clock.run(self.scenario.duration)
        self.use = {
            name: (work - before[name]) / self.scenario.duration
            for name, work in self.worked().items()
        }
        self.clock.run(math.inf)
        return self.found

    def worked(self) -> dict[str, float]:
        """Processor time by node, a core's part."""
        return {
            name: sum(core.worked() for core in cores) / len(cores)
            for name, cores in self.cores.items()
        }

    def arrivals(self, name: str, client: str, pool: Pool, rate: float) -> Steps:
        begin, gaps, poisson = (
            self.clock.now,
            0.0,
            self.scenario.load[name].rate.kind == "poisson",
        )
        while True:
            gaps += self.chance.expovariate(1) if poisson else 1
            yield begin + round(gaps / rate * S) - self.clock.now
            if self.clock.now >= self.scenario.duration:
                return
            self.clock.go(self.request(name, client, pool))

    def again(
        self, name: str, client: str, pool: Pool, asked: Sequence[tuple[int, int | None]]
    ) -> Steps:
        for begin, work in asked:
            yield begin - self.clock.now
            self.clock.go(self.request(name, client, pool, work))

    def user(self, name: str, client: str, pool: Pool) -> Steps:
        """A pause comes first, so not all users begin at one time."""
        while True:
            yield self.draw(self.scenario.load[name].think_time)
            if self.clock.now >= self.scenario.duration:
                return
            yield from self.request(name, client, pool)

    def request(self, name: str, client: str, pool: Pool, work: int | None = None) -> Steps:
        begin, found = self.clock.now, self.found[name]
        answered = yield from self.attempts(
            Client(client, self.scenario.load[name], pool, Thread(), work)
        )
        if begin >= 0 and answered:
            found.answered.append((begin, self.clock.now - begin))
        elif begin >= 0:
            found.failed.append(begin)

    def attempts(self, client: Client) -> Steps:
        """Ask until there is an answer or no try is left; whether there is one."""
        retries = client.spec.retries
        for tries in range(retries.max + 1):
            if tries:
                yield retries.backoff << (tries - 1)
            if (yield partial(self.attempt, client)):
                return True
        return False

    def attempt(self, client: Client, tell: Callable[[bool], None]) -> None:
        attempt = Attempt(tell)
        if client.spec.timeout is not None:
            self.clock.at(self.clock.now + client.spec.timeout, self.give_up, client, attempt)
        self.clock.go(self.ask(client, attempt))

    def give_up(self, client: Client, attempt: Attempt) -> None:
        """A time-out closes the connection; who works on the request is not told."""
        if attempt.connected and not attempt.over:
            client.pool.put(Connection())
        attempt.end(False)

    def ask(self, client: Client, attempt: Attempt) -> Steps:
        """A connection, the request, the work, the answer."""
        connection = yield client.pool.get
        if attempt.over:
            client.pool.put(connection)
            return
        attempt.connected = True
        if connection.peer is None:
            yield from self.connect(client, connection)
        if attempt.over:
            return
        request = self.way(client, connection, REQUEST, client.spec.request_size)
        answer = self.way(client, connection, ANSWER, client.spec.response_size)
        yield from self.compute(self.node(client), client.thread, request.sends + request.alone)
        yield from self.travel(request, connection)
        yield from self.serve(connection, client, attempt, request, answer)
        if attempt.over:
            return
        yield from self.travel(answer, connection)
        yield answer.wakes
        yield from self.compute(self.node(client), client.thread, answer.reads)
        if not attempt.over:
            connection.served += 1
            spec = client.spec.connection
            closes = connection.served == spec.requests
            client.pool.put(Connection() if closes else connection)
            attempt.end(True)
            if closes or spec.kind != "pool":
                yield from self.close(client, connection)

    def connect(self, client: Client, connection: Connection) -> Steps:
        """The name is looked up, the balancers choose who answers, and the kernels shake hands, without any thread of the server."""
        found, node = self.reach(client), self.node(client)
        asked = plan_lookup(self.model, found, client.name, client.spec.to)
        if asked is not None:
            cost = lookup_cost(self.model, asked)
            yield from self.compute(node, client.thread, cost.query_ps)
            yield from self.compute(node, Thread(), cost.answer_ps)
            yield cost.wake_ps
        if found.entry_nodes:
            connection.via = found.entry_nodes[
                next(self.turns[OUTSIDE, ""]) % len(found.entry_nodes)
            ]
        balancer = connection.via or (node.name if node else OUTSIDE)
        peer = self.model.tasks[
            found.candidates[next(self.turns[balancer, client.spec.to]) % len(found.candidates)]
        ]
        connection.peer, connection.flow = peer, self.chance.getrandbits(32)
        syn, back = (self.way(client, connection, message, 0) for message in (SYN, ANSWER))
        yield from self.compute(node, client.thread, syn.sends + syn.alone)
        yield from self.travel(syn, connection)
        yield self.by_kernel(back, connection, peer.node)
        yield from self.travel(back, connection)
        yield back.wakes

    def by_kernel(self, way: Way, connection: Connection, node: SwarmNode, packets: int = 1) -> int:
        """Packets that no thread sends leave in softirq; how long until they have."""
        core = self.core_of(connection, node)
        anew = core.woken(way.alone, node.profile.cost("irq.moderation").fixed_ps)
        return core.softirq(packets * way.sends + anew)

    def close(self, client: Client, connection: Connection) -> Steps:
        """The acknowledgement of the handshake, the client's FIN, and the acknowledgement of the server's FIN; then that one."""
        there, back = (self.way(client, connection, message, 0) for message in (REQUEST, ANSWER))
        node = self.node(client)
        if node is not None:
            yield self.by_kernel(there, connection, node, 3)
        yield from self.travel(thrice(there), connection)
        yield self.by_kernel(back, connection, connection.peer.node)
        yield from self.travel(back, connection)

    def serve(
        self, connection: Connection, client: Client, attempt: Attempt, request: Way, answer: Way
    ) -> Steps:
        """A worker reads, works, waits, calls others and writes, if the connection is still open."""
        task = connection.peer
        work, node = task.spec.work, task.node
        accepts = 0 if connection.served else node.profile.cost("tcp.socket").fixed_ps
        yield request.wakes  # busy or not
        worker = yield self.workers[task.name].get
        yield from self.compute(node, worker, accepts + request.reads)
        yield from self.compute(
            node, worker, self.draw(work.cpu) if client.work is None else client.work
        )
        yield self.draw(work.io_wait)
        for index, call in enumerate(task.spec.calls):
            pool = self.pools.setdefault((task.name, index), connections(call))
            for _ in range(call.count):
                yield from self.attempts(Client(task.name, call, pool, worker))
        if not attempt.over:
            yield from self.compute(node, worker, answer.sends + answer.alone)
        self.workers[task.name].put(worker)

    def draw(self, law: Distribution) -> int:
        if law.kind == "exponential":
            return round(self.chance.expovariate(1 / law.mean))
        if law.kind == "lognormal":
            spread = math.log(1 + law.cv**2)
            return round(
                self.chance.lognormvariate(math.log(law.mean) - spread / 2, math.sqrt(spread))
            )
        return self.chance.randint(law.low, law.high) if law.kind == "uniform" else law.mean

    def compute(self, node: SwarmNode | None, thread: Thread, work: int) -> Steps:
        """On the core on which the thread is; one that slept takes that with the fewest threads, its last one if it can."""
        if node is not None and work:
            if thread.core is None or thread not in thread.core.threads:
                thread.core = min(
                    self.cores[node.name],
                    key=lambda core: (len(core.threads), core is not thread.core),
                )
            yield partial(thread.core.run, thread, work)

    def travel(self, way: Way, connection: Connection) -> Steps:
        """Links, softirq and what only takes time, until the message is at the socket."""
        pause = late = (
            0  # until its first packet is at the next place, and from then on until its last one is
        )
        for visit in way.visits:
            if isinstance(visit, int):
                pause += visit
                continue
            where, what = visit
            yield pause if isinstance(where, Link) else pause + late
            if isinstance(where, Link):
                sent = where.send(self.clock.now, late, what)
                if sent is None:
                    yield self.lose
                pause, late = sent
            else:
                core, (work, anew) = self.core_of(connection, where), what
                work += (
                    core.woken(anew, where.profile.cost("irq.moderation").fixed_ps) if anew else 0
                )
                pause, late = core.softirq(work), 0
        yield pause + late

    def lose(self, _: Callable[[], None]) -> None:
        """TCP would send it again after 200 ms or more; who waits for it has to have given up by then."""
        patience = [load.timeout or S for load in self.scenario.load.values()]
        if max(patience) >= load_tcp_constants().rto_min_ps:
            raise ValueError("a message is lost, and somebody would wait until TCP sends it again")

    def core_of(self, connection: Connection, node: SwarmNode) -> Core:
        """The core of the receive queue that a card chooses by the flow."""
        return self.cores[node.name][
            hash((connection.flow, node.index)) % node.rx_queues % node.cores
        ]

    def node(self, client: Client) -> SwarmNode | None:
        return None if client.name == OUTSIDE else self.model.tasks[client.name].node

    def reach(self, client: Client) -> Reachability:
        return resolve_target(self.model, client.name, client.spec.to)

    def way(self, client: Client, connection: Connection, message: str, size: int) -> Way:
        """From the stages that `netsim trace` prints."""
        ends = client.name, connection.peer.name, connection.via
        key = (client.spec.to, ends, message, size)
        if key not in self.ways:
            found = self.reach(client)
            path = (
                reply_path(self.model, found, *ends)
                if message == ANSWER
                else request_path(self.model, found, *ends, is_new=message == SYN)
            )
            self.ways[key] = self.walk(path, size)
        return self.ways[key]

    def walk(self, path: PacketPath, size: int) -> Way:
        packets = max(1, -(-size // path.mss_bytes))
        if packets > load_tcp_constants().initial_window_packets:
            raise ValueError(f"{size} bytes are more than TCP's initial window")
        last = size - (packets - 1) * path.mss_bytes
        headers = sends = alone = wakes = reads = 0
        visits: list[Any] = []
        for stage in path.stages:
            headers += stage.bytes_added
            cost = stage.fixed_ps + stage.per_packet_ps * packets + stage.per_byte_fs * size // 1000
            cost = 0 if size <= stage.free_up_to_bytes else cost
            if stage.context == StageContext.LINK:
                first, end = (
                    max(LEAST_FRAME_BYTES, part + headers)
                    for part in (min(size, path.mss_bytes), last)
                )
                visits.append(
                    (self.links[stage.resource], ((packets - 1) * first + end, first, end, packets))
                )
            elif stage.context == StageContext.SOFTIRQ:
                node = self.model.nodes[stage.node]
                anew = stage.cold_start_ps
                if visits and isinstance(visits[-1], tuple) and visits[-1][0] is node:
                    before = visits.pop()[1]
                    cost, anew = cost + before[0], anew + before[1]
                visits.append((node, (cost, anew)))
            elif stage.stage == "core.wake":
                wakes = cost
            elif stage.context == StageContext.DELAY:
                visits.append(cost)
            elif visits or wakes:
                reads += cost
            else:
                sends, alone = sends + cost, alone + stage.cold_start_ps
        return Way(sends, alone, tuple(visits), wakes, reads)


def thrice(way: Way) -> Way:
    """Three packets without data, one behind the other."""
    visits = [
        visit
        if isinstance(visit, int)
        else (visit[0], (3 * visit[1][0], *visit[1][1:3], 3))
        if isinstance(visit[0], Link)
        else (visit[0], (3 * visit[1][0], visit[1][1]))
        for visit in way.visits
    ]
    return replace(way, visits=tuple(visits))


def connections(spec: WorkloadSpec | CallSpec, clients: int = 1) -> Pool:
    """Those of one of so many clients that share a load; new ones are never short."""
    kept = spec.connection.kind == "pool"
    return Pool(Connection, spec.connection.pool // clients if kept else MANY, True)
