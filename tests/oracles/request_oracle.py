"""An independent request simulator that serves as a test oracle for the data plane.

It is written from the documentation and from the behavior of Linux and TCP, not from the data
plane's code. It takes task placement and the cost of each path stage from netsim, as `netsim trace`
prints them, and computes all queueing itself.

It covers requests from external clients and containers on plain machines: open and closed
workloads, new and keep-alive connections, IPVS, messages up to TCP's initial window, links,
softirq, threads, workers, downstream calls, timeouts and retries. All times are in picoseconds.
"""

from __future__ import annotations

import math
import random
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import count
from typing import Any

from netsim.network.linux.tcp import load_tcp_constants
from netsim.network.model.entities import OUTSIDE_ENDPOINT, Model, SwarmNode, Task
from netsim.network.path.dns import compute_dns_lookup_cost, plan_dns_lookup
from netsim.network.path.reachability import Reachability, determine_how_target_is_reached
from netsim.network.path.routes import (
    build_link_specs_by_resource_name,
    build_reply_packet_path,
    build_request_packet_path,
)
from netsim.network.stage import PacketPath, StageExecutionContext
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec
from tests.oracles.request_resources import (
    SECOND_PS,
    BoundedPool,
    EevdfCore,
    EevdfThread,
    EventLoop,
    FifoLink,
    ProcessGenerator,
)

SYN, REQUEST, RESPONSE = "SYN", "request", "response"
MIN_FRAME_BYTES = 84  # 64 bytes plus preamble and interframe gap (IEEE 802.3).
UNLIMITED = 10**9


@dataclass(frozen=True)
class MessagePath:
    """The costs of one message between two sockets.

    Attributes:
        send_ps: CPU time of the sending thread.
        cold_start_ps: Additional CPU time of the sender when its caches are cold.
        hops: In order, a delay in ps, (link, frame sizes), or (node, (softirq CPU time, cold
            start time)).
        wake_ps: Time until the receiving thread wakes up.
        read_ps: CPU time of the receiving thread.
        packets: The number of packets.
    """

    send_ps: int
    cold_start_ps: int
    hops: tuple[Any, ...]
    wake_ps: int
    read_ps: int
    packets: int
    message_ps: int

    @property
    def thread_send_ps(self) -> int:
        return self.send_ps + self.cold_start_ps + self.message_ps


@dataclass
class AckState:
    """When one end of a connection last received data, and whether it delays its ACKs."""

    received_ps: float = -math.inf
    owes_ack: bool = False
    is_interactive: bool = False
    quick_acks: int = 0


@dataclass(eq=False)
class OracleConnection:
    """A TCP connection in a client's pool.

    Attributes:
        peer: The server's task, or None while the connection is closed.
        ingress_node: The node through which the connection enters the routing mesh.
        flow_hash: The hash from which NICs select a receive queue.
        served: The number of completed requests.
        acks: The state of the end that sends requests, and of the one that sends responses.
        rtt_ps: The round-trip time of the handshake.
    """

    peer: Task | None = None
    ingress_node: str | None = None
    flow_hash: int = 0
    served: int = 0
    acks: dict[str, AckState] = field(
        default_factory=lambda: {REQUEST: AckState(), RESPONSE: AckState()}
    )
    rtt_ps: int = 0


@dataclass(eq=False)
class RequestSender:
    """The sender of a request; `work_ps` is its CPU time on the server, or None to sample it."""

    name: str
    spec: WorkloadSpec | CallSpec
    pool: BoundedPool
    thread: EevdfThread
    work_ps: int | None = None


@dataclass(eq=False)
class RequestAttempt:
    """One attempt of a request; `on_end` is called once, with True if a response arrived."""

    on_end: Callable[[bool], None]
    connected: bool = False
    is_finished: bool = False

    def end(self, *, succeeded: bool) -> None:
        if not self.is_finished:
            self.is_finished = True
            self.on_end(succeeded)


@dataclass
class RequestOutcomes:
    """The requests that started after the warm-up, in order of completion.

    Attributes:
        succeeded: (start time, latency) of each successful request.
        failed: The start time of each failed request.
    """

    succeeded: list[tuple[int, int]] = field(default_factory=list)
    failed: list[int] = field(default_factory=list)


class OracleSimulation:
    """One run of a scenario in the oracle.

    `replayed` maps a workload name to the (start time, server CPU time) of each of its requests. A
    CPU time of None is sampled. Workloads that are not listed generate their own arrivals.
    """

    def __init__(
        self,
        scenario: Scenario,
        model: Model,
        seed: int,
        replayed: Mapping[str, Sequence[tuple[int, int | None]]],
    ) -> None:
        self.scenario = scenario
        self.model = model
        self.rng = random.Random(seed)
        self.clock = EventLoop(-(scenario.warmup or 0))
        self.links = {
            name: FifoLink(spec) for name, spec in build_link_specs_by_resource_name(model).items()
        }
        self.cores = {
            n.name: [EevdfCore(self.clock, n.profile.quantum_ps) for _ in range(n.cores)]
            for n in model.nodes.values()
        }
        for cores in self.cores.values():
            for core in cores:
                core.siblings = cores
        self.workers = {
            name: BoundedPool(EevdfThread, task.spec.work.workers, round_robin=False)
            for name, task in model.tasks.items()
        }
        self.pools: dict[tuple[str, int], BoundedPool] = {}  # By (calling task, call index).
        # Round-robin counters of the IPVS services and the external load balancer.
        self.round_robin_counters: dict[tuple[str, str], count[int]] = defaultdict(count)
        self.paths: dict[tuple[Any, ...], MessagePath] = {}
        self.cpu_utilization: dict[str, float] = {}  # By node, after the warm-up.
        self.requests = {name: RequestOutcomes() for name in scenario.load}
        for name, load in scenario.load.items():
            clients = (
                [OUTSIDE_ENDPOINT]
                if load.from_ == OUTSIDE_ENDPOINT
                else [task.name for task in model.tasks_of(load.from_)]
            )
            for client in clients:
                pool = make_connection_pool(load, len(clients))
                if name in replayed:
                    self.clock.resume(self.replay_arrivals(name, client, pool, replayed[name]))
                elif load.rate is not None:
                    self.clock.resume(
                        self.generate_arrivals(
                            name, client, pool, load.rate.points[0][1] / len(clients)
                        )
                    )
                for _ in range((load.users or 0) // len(clients)):
                    self.clock.resume(self.run_user(name, client, pool))

    def run(self) -> dict[str, RequestOutcomes]:
        """Simulate until every request that started before the end has finished."""
        self.clock.run(0)
        before = self.get_busy_ps()
        self.clock.run(self.scenario.duration)
        self.cpu_utilization = {
            name: (work - before[name]) / self.scenario.duration
            for name, work in self.get_busy_ps().items()
        }
        self.clock.run(math.inf)
        return self.requests

    def get_busy_ps(self) -> dict[str, float]:
        """Return each node's CPU time so far, averaged over its cores."""
        return {
            name: sum(core.get_busy_ps() for core in cores) / len(cores)
            for name, cores in self.cores.items()
        }

    def generate_arrivals(
        self, name: str, client: str, pool: BoundedPool, rate: float
    ) -> ProcessGenerator:
        start_ps = self.clock.now_ps
        gaps = 0.0
        poisson = self.scenario.load[name].rate.kind == "poisson"
        while True:
            gaps += self.rng.expovariate(1) if poisson else 1
            yield start_ps + round(gaps / rate * SECOND_PS) - self.clock.now_ps
            if self.clock.now_ps >= self.scenario.duration:
                return
            self.clock.resume(self.run_request(name, client, pool))

    def replay_arrivals(
        self, name: str, client: str, pool: BoundedPool, replayed: Sequence[tuple[int, int | None]]
    ) -> ProcessGenerator:
        for start_ps, work in replayed:
            yield start_ps - self.clock.now_ps
            self.clock.resume(self.run_request(name, client, pool, work))

    def run_user(self, name: str, client: str, pool: BoundedPool) -> ProcessGenerator:
        """Run one closed-loop user, starting with think time so that users are staggered."""
        while True:
            yield self.sample_ps(self.scenario.load[name].think_time)
            if self.clock.now_ps >= self.scenario.duration:
                return
            yield from self.run_request(name, client, pool)

    def run_request(
        self, name: str, client: str, pool: BoundedPool, work_ps: int | None = None
    ) -> ProcessGenerator:
        start_ps = self.clock.now_ps
        outcomes = self.requests[name]
        succeeded = yield from self.send_with_retries(
            RequestSender(client, self.scenario.load[name], pool, EevdfThread(), work_ps)
        )
        if start_ps >= 0 and succeeded:
            outcomes.succeeded.append((start_ps, self.clock.now_ps - start_ps))
        elif start_ps >= 0:
            outcomes.failed.append(start_ps)

    def send_with_retries(self, client: RequestSender) -> ProcessGenerator:
        """Retry until a response arrives or no retry is left; return True on success."""
        retries = client.spec.retries
        for tries in range(retries.max + 1):
            if tries:
                yield retries.backoff << (tries - 1)
            if (yield partial(self.start_attempt, client)):
                return True
        return False

    def start_attempt(self, client: RequestSender, on_end: Callable[[bool], None]) -> None:
        attempt = RequestAttempt(on_end)
        if client.spec.timeout is not None:
            self.clock.schedule(
                self.clock.now_ps + client.spec.timeout, self.on_timeout, client, attempt
            )
        self.clock.resume(self.run_attempt(client, attempt))

    def on_timeout(self, client: RequestSender, attempt: RequestAttempt) -> None:
        """Close the connection after a timeout. The server keeps working on the request."""
        if attempt.connected and not attempt.is_finished:
            client.pool.put(OracleConnection())
        attempt.end(succeeded=False)

    def run_attempt(self, client: RequestSender, attempt: RequestAttempt) -> ProcessGenerator:
        """Acquire a connection, send the request and read the response."""
        connection = yield client.pool.get
        if attempt.is_finished:
            client.pool.put(connection)
            return
        attempt.connected = True
        if connection.peer is None:
            yield from self.connect(client, connection)
        if attempt.is_finished:
            return
        request = self.get_path(client, connection, REQUEST, client.spec.request_size.mean)
        response = self.get_path(client, connection, RESPONSE, client.spec.response_size.mean)
        yield from self.use_cpu(self.get_client_node(client), client.thread, request.thread_send_ps)
        self.note_sending(client, connection, REQUEST)
        yield from self.transmit(request, connection)
        yield from self.serve(connection, client, attempt, request, response)
        if attempt.is_finished:
            return
        self.note_sending(client, connection, RESPONSE)
        yield from self.transmit(response, connection)
        yield response.wake_ps
        self.acknowledge(client, connection, REQUEST, response.packets)
        yield from self.use_cpu(self.get_client_node(client), client.thread, response.read_ps)
        if not attempt.is_finished:
            connection.served += 1
            spec = client.spec.connection
            closes = connection.served == spec.requests
            client.pool.put(OracleConnection() if closes else connection)
            attempt.end(succeeded=True)
            if closes or spec.kind != "pool":
                yield from self.close(client, connection)

    def connect(self, client: RequestSender, connection: OracleConnection) -> ProcessGenerator:
        """Resolve the name, select a backend and complete the TCP handshake in softirq."""
        target = self.resolve(client)
        node = self.get_client_node(client)
        lookup = plan_dns_lookup(self.model, target, client.name, client.spec.to)
        if lookup is not None:
            cost = compute_dns_lookup_cost(self.model, lookup)
            yield from self.use_cpu(node, client.thread, cost.client_query_cpu_ps)
            yield from self.use_cpu(node, EevdfThread(), cost.dockerd_answer_cpu_ps)
            yield cost.wake_ps
        if target.entry_nodes:
            connection.ingress_node = target.entry_nodes[
                next(self.round_robin_counters[OUTSIDE_ENDPOINT, ""]) % len(target.entry_nodes)
            ]
        balancer = connection.ingress_node or (node.name if node else OUTSIDE_ENDPOINT)
        peer = self.model.tasks[
            target.candidates[
                next(self.round_robin_counters[balancer, client.spec.to]) % len(target.candidates)
            ]
        ]
        connection.peer = peer
        connection.flow_hash = self.rng.getrandbits(32)
        syn, syn_ack = (
            self.get_path(client, connection, message, 0) for message in (SYN, RESPONSE)
        )
        began_ps = self.clock.now_ps
        yield from self.use_cpu(node, client.thread, syn.thread_send_ps)
        yield from self.transmit(syn, connection)
        yield self.send_from_softirq(syn_ack, connection, peer.node)
        yield from self.transmit(syn_ack, connection)
        yield syn_ack.wake_ps
        connection.rtt_ps = self.clock.now_ps - began_ps
        self.charge_acks(client, connection, REQUEST, 1)

    def note_sending(self, client: RequestSender, connection: OracleConnection, end: str) -> None:
        """Let a message carry the ACK that its sender owes, unless that has timed out."""
        state = connection.acks[end]
        if self.clock.now_ps - state.received_ps < load_tcp_constants().delayed_ack_ps:
            state.is_interactive = True
        elif state.owes_ack:
            state.is_interactive = False
            self.charge_acks(client, connection, end, 1)
        state.owes_ack = False

    def acknowledge(
        self, client: RequestSender, connection: OracleConnection, end: str, packets: int
    ) -> None:
        """Send the ACKs for a message that has reached one end, or delay them."""
        state = connection.acks[end]
        tcp = load_tcp_constants()
        if self.clock.now_ps - state.received_ps > tcp.rto_min_ps + connection.rtt_ps:
            state.quick_acks = tcp.quick_acks
        count = int(packets > 1)
        if state.quick_acks and not state.is_interactive:
            has_gro = end == RESPONSE or client.name != OUTSIDE_ENDPOINT
            count = 1 if has_gro else min(packets, state.quick_acks)
        state.received_ps = self.clock.now_ps
        state.owes_ack = not count
        state.quick_acks = max(0, state.quick_acks - count)
        if count:
            self.charge_acks(client, connection, end, count, is_prepaid=packets > 1)

    def charge_acks(
        self,
        client: RequestSender,
        connection: OracleConnection,
        end: str,
        count: int,
        *,
        is_prepaid: bool = False,
    ) -> None:
        """Load the path of ACKs. The stage `tcp.ack` of a long message pays for sending one."""
        path = self.get_path(client, connection, end, 0)
        node = self.get_client_node(client) if end == REQUEST else connection.peer.node
        if node is not None and not (is_prepaid and path.hops):
            self.get_receive_core(connection, node).run_softirq(count * path.send_ps)
        for resource, demand in (hop for hop in path.hops if not isinstance(hop, int)):
            if isinstance(resource, FifoLink):
                resource.occupy(self.clock.now_ps, count * demand[0])
            else:
                self.get_receive_core(connection, resource).run_softirq(count * demand[0])

    def send_from_softirq(
        self, path: MessagePath, connection: OracleConnection, node: SwarmNode, packets: int = 1
    ) -> int:
        """Send control packets from softirq and return the time until they have left."""
        core = self.get_receive_core(connection, node)
        interrupt_ps = core.try_interrupt(
            path.cold_start_ps, node.profile.cost("irq.moderation").fixed_ps
        )
        return core.run_softirq(packets * path.send_ps + interrupt_ps)

    def close(self, client: RequestSender, connection: OracleConnection) -> ProcessGenerator:
        """Send the client's FIN and last ACK, and then the server's FIN."""
        forward, back = (
            self.get_path(client, connection, message, 0) for message in (REQUEST, RESPONSE)
        )
        node = self.get_client_node(client)
        if node is not None:
            yield self.send_from_softirq(forward, connection, node, 2)
        yield from self.transmit(double_packets(forward), connection)
        yield self.send_from_softirq(back, connection, connection.peer.node)
        yield from self.transmit(back, connection)

    def serve(
        self,
        connection: OracleConnection,
        client: RequestSender,
        attempt: RequestAttempt,
        request: MessagePath,
        response: MessagePath,
    ) -> ProcessGenerator:
        """Handle a request on a worker, and respond unless the client has timed out."""
        task = connection.peer
        work = task.spec.work
        node = task.node
        accepts = 0 if connection.served else node.profile.cost("tcp.socket").fixed_ps
        yield request.wake_ps  # Applies even if all workers are busy.
        self.acknowledge(client, connection, RESPONSE, request.packets)
        worker = yield self.workers[task.name].get
        yield from self.use_cpu(node, worker, accepts + request.read_ps)
        yield from self.use_cpu(
            node, worker, self.sample_ps(work.cpu) if client.work_ps is None else client.work_ps
        )
        yield self.sample_ps(work.io_wait)
        for index, call in enumerate(task.spec.calls):
            pool = self.pools.setdefault((task.name, index), make_connection_pool(call))
            for _ in range(call.count):
                yield from self.send_with_retries(RequestSender(task.name, call, pool, worker))
        if not attempt.is_finished:
            yield from self.use_cpu(node, worker, response.thread_send_ps)
        self.workers[task.name].put(worker)

    def sample_ps(self, distribution: Distribution) -> int:
        if distribution.kind == "exponential":
            return round(self.rng.expovariate(1 / distribution.mean))
        if distribution.kind == "lognormal":
            spread = math.log(1 + distribution.cv**2)
            return round(
                self.rng.lognormvariate(math.log(distribution.mean) - spread / 2, math.sqrt(spread))
            )
        return (
            self.rng.randint(distribution.low, distribution.high)
            if distribution.kind == "uniform"
            else distribution.mean
        )

    def use_cpu(
        self, node: SwarmNode | None, thread: EevdfThread, work_ps: int
    ) -> ProcessGenerator:
        """Run a thread; on wake-up it takes the least loaded core, preferring its last."""
        if node is not None and work_ps:
            if thread.core is None or thread not in thread.core.threads:
                thread.core = min(
                    self.cores[node.name],
                    key=lambda core: (
                        len(core.threads),
                        core.softirq_until_ps > self.clock.now_ps,
                        core is not thread.core,
                    ),
                )
            yield partial(thread.core.run, thread, work_ps)

    def transmit(self, path: MessagePath, connection: OracleConnection) -> ProcessGenerator:
        """Move a message through links, softirq and delays to the receiver's socket."""
        # `pause` is the time until the first packet reaches the next hop, and `late` is how far the
        # last packet lags behind it.
        pause = late = 0
        for hop in path.hops:
            if isinstance(hop, int):
                pause += hop
                continue
            resource, demand = hop
            yield pause if isinstance(resource, FifoLink) else pause + late
            if isinstance(resource, FifoLink):
                sent = resource.send(self.clock.now_ps, late, demand)
                if sent is None:
                    yield self.drop_message
                pause, late = sent
            else:
                core = self.get_receive_core(connection, resource)
                (work, interrupt_ps) = demand
                work += (
                    core.try_interrupt(
                        interrupt_ps, resource.profile.cost("irq.moderation").fixed_ps
                    )
                    if interrupt_ps
                    else 0
                )
                pause = core.run_softirq(work)
                late = 0
        yield pause + late

    def drop_message(self, _: Callable[[], None]) -> None:
        """Drop a message, checking that every client times out before TCP retransmits."""
        timeouts_s = [load.timeout or SECOND_PS for load in self.scenario.load.values()]
        if max(timeouts_s) >= load_tcp_constants().rto_min_ps:
            raise ValueError("a message was lost, but the oracle does not model retransmissions")

    def get_receive_core(self, connection: OracleConnection, node: SwarmNode) -> EevdfCore:
        """Return the core that serves the connection's receive queue on a node."""
        return self.cores[node.name][
            hash((connection.flow_hash, node.index)) % node.rx_queues % node.cores
        ]

    def get_client_node(self, client: RequestSender) -> SwarmNode | None:
        return None if client.name == OUTSIDE_ENDPOINT else self.model.tasks[client.name].node

    def resolve(self, client: RequestSender) -> Reachability:
        return determine_how_target_is_reached(self.model, client.name, client.spec.to)

    def get_path(
        self, client: RequestSender, connection: OracleConnection, message: str, size_bytes: int
    ) -> MessagePath:
        """Return the costs of a message, built from the stages that `netsim trace` prints."""
        ends = client.name, connection.peer.name, connection.ingress_node
        key = (client.spec.to, ends, message, size_bytes)
        if key not in self.paths:
            target = self.resolve(client)
            path = (
                build_reply_packet_path(self.model, target, *ends)
                if message == RESPONSE
                else build_request_packet_path(self.model, target, *ends, is_new=message == SYN)
            )
            self.paths[key] = self.summarize_path(path, size_bytes)
        return self.paths[key]

    def summarize_path(self, path: PacketPath, size_bytes: int) -> MessagePath:
        packets = max(1, -(-size_bytes // path.mss_bytes))
        if packets > load_tcp_constants().initial_window_packets:
            raise ValueError(f"{size_bytes} bytes are more than TCP's initial window")
        last = size_bytes - (packets - 1) * path.mss_bytes
        headers = send_ps = message_ps = cold_start_ps = wake_ps = read_ps = 0
        hops: list[Any] = []
        for stage in path.stages:
            headers += stage.bytes_added
            cost = (
                stage.fixed_ps
                + stage.per_packet_ps * packets
                + stage.per_byte_fs * size_bytes // 1000
            )
            cost = 0 if size_bytes <= stage.skip_up_to_payload_bytes else cost
            if stage.context == StageExecutionContext.LINK:
                first, end = (
                    max(MIN_FRAME_BYTES, part + headers)
                    for part in (min(size_bytes, path.mss_bytes), last)
                )
                hops.append(
                    (self.links[stage.resource], ((packets - 1) * first + end, first, end, packets))
                )
            elif stage.context == StageExecutionContext.SOFTIRQ:
                node = self.model.nodes[stage.node]
                cost += stage.message_ps if size_bytes else 0
                interrupt_ps = stage.cold_start_ps
                if hops and isinstance(hops[-1], tuple) and hops[-1][0] is node:
                    before = hops.pop()[1]
                    cost = cost + before[0]
                    interrupt_ps = interrupt_ps + before[1]
                hops.append((node, (cost, interrupt_ps)))
            elif stage.stage == "core.wake":
                wake_ps = cost
            elif stage.context == StageExecutionContext.DELAY:
                hops.append(cost)
            elif hops or wake_ps:
                read_ps += cost + stage.message_ps
            else:
                send_ps = send_ps + cost
                cold_start_ps = cold_start_ps + stage.cold_start_ps
                message_ps += stage.message_ps
        return MessagePath(
            send_ps, cold_start_ps, tuple(hops), wake_ps, read_ps, packets, message_ps
        )


def double_packets(path: MessagePath) -> MessagePath:
    """Return the path for two back-to-back packets without payload."""
    hops = [
        hop
        if isinstance(hop, int)
        else (hop[0], (2 * hop[1][0], *hop[1][1:3], 2))
        if isinstance(hop[0], FifoLink)
        else (hop[0], (2 * hop[1][0], hop[1][1]))
        for hop in path.hops
    ]
    return replace(path, hops=tuple(hops))


class OnDemandPool(BoundedPool):
    """The pool of a call, which prefers the open connection that has been idle longest."""

    def get(self, on_acquired: Callable[[OracleConnection], None]) -> None:
        idle = next((each for each in self.free if each.peer is not None), None)
        if idle is None:
            super().get(on_acquired)
        else:
            self.free = deque(each for each in self.free if each is not idle)
            on_acquired(idle)


def make_connection_pool(spec: WorkloadSpec | CallSpec, clients: int = 1) -> BoundedPool:
    """Return one client's part of a connection pool; new connections are unlimited."""
    is_keep_alive = spec.connection.kind == "pool"
    if is_keep_alive and isinstance(spec, CallSpec):
        return OnDemandPool(OracleConnection, spec.connection.pool, round_robin=True)
    return BoundedPool(
        OracleConnection,
        spec.connection.pool // clients if is_keep_alive else UNLIMITED,
        round_robin=True,
    )
