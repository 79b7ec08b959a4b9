"""Control messages between nodes: their routes, how long one would take now, and what became of those that were sent.

A message goes over a TCP connection that its two daemons keep open. Its stages on the hosts run in softirq, as
those of acknowledgements do: daemons have no threads in the model.
"""

# mypy: disable-error-code="no-untyped-call"
from __future__ import annotations

from collections.abc import Iterator

from netsim.network.linux.shaping import first_of, last_of
from netsim.network.path.builder import TCP_IP_HEADER_BYTES, PathBuilder
from netsim.network.path.stage import StageContext
from netsim.simulation.dataplane.commands import Message, Outcome
from netsim.simulation.dataplane.handlers import primitives as rows
from netsim.simulation.dataplane.handlers.control import begin_message
from netsim.simulation.dataplane.handlers.cpu import longer
from netsim.simulation.dataplane.handlers.meters import link_free_at
from netsim.simulation.dataplane.handlers.run_queue import core_row
from netsim.simulation.dataplane.keys import Tag, fold, name_key
from netsim.simulation.dataplane.link_state import Wiring
from netsim.simulation.dataplane.memory import Memory
from netsim.simulation.dataplane.setup.connection_routes import sent_by_kernel, taken_by_kernel
from netsim.simulation.dataplane.setup.route import MIN_FRAME_BYTES, PS_BITS, Route
from netsim.simulation.dataplane.tables import NEVER


def flow_of(src: str, dst: str) -> int:
    """The flow hash of a connection between two daemons, which picks the receive queue."""
    return name_key(f"{src}>{dst}") & 0x7FFFFFFF


class ControlMessages:
    """The messages of one run. Routes from host to host, and rows of their ways, are made once and kept."""

    def __init__(self, memory: Memory, wiring: Wiring) -> None:
        self.memory, self.wiring = memory, wiring
        self._routes: dict[tuple[str, str], Route] = {}
        self._ways: dict[tuple[str, str], int] = {}

    def route(self, src: str, dst: str) -> Route:
        """Raises ``KeyError`` for a node that does not exist, ``ValueError`` for a way to itself."""
        if (src, dst) not in self._routes:
            model = self.memory.world.model
            source, target = model.nodes[src], model.nodes[dst]
            if source is target:
                raise ValueError(f"expected two nodes, got {src} twice")
            walk = PathBuilder(model).send(source, "nic.xmit").hop(source, target)
            mtu = min(source.nic.mtu, target.nic.mtu)
            path = walk.receive(target, "nic.rx").deliver(target).path(mtu - TCP_IP_HEADER_BYTES)
            self._routes[src, dst] = Route(taken_by_kernel(sent_by_kernel(path)))
        return self._routes[src, dst]

    def send(self, message: Message) -> bool:
        """A message leaves now. False: it is lost at once, since its sender has no power."""
        memory, src, dst = self.memory, message.src, message.dst
        there, back = self.route(src, dst), self.route(dst, src)
        if src in self.wiring.down:
            rows.append(memory.run, memory.run.messages, message.number, NEVER)
            return False
        srtt_ps = (self.path_delay(src, dst, 0) or 0) + (self.path_delay(dst, src, 0) or 0)
        if (src, dst) not in self._ways:
            self._ways[src, dst] = memory.control_ways(there, back)
        nodes, key = memory.builder.node_index, fold(name_key(src), Tag.MESSAGE, message.number)
        way = self._ways[src, dst], nodes[src], nodes[dst], flow_of(src, dst)
        memory.repeat(
            begin_message, *way, key, srtt_ps, message.size_bytes, message.number, message.watched
        )
        return True

    def outcomes(self) -> Iterator[Outcome]:
        """Of the messages that have ended since the last call."""
        run = self.memory.run
        while run.messages.head >= 0:
            ended = rows.pop_front(run, run.messages)
            yield Outcome(ended.first, None if ended.second == NEVER else ended.second)

    def path_delay(self, src: str, dst: str, size_bytes: int) -> int | None:
        """Picoseconds until the last byte of a message is there, by what waits before it; None if it cannot get there."""
        route, memory, wiring = self.route(src, dst), self.memory, self.wiring
        if not wiring.reaches(src, dst):
            return None
        run, packets, flow = memory.run, route.packets(size_bytes), flow_of(src, dst)
        first = last = int(run.now)
        for visit in route.visits:
            cost = sum(ps for _, ps in visit.costs(size_bytes, packets))
            if visit.context == StageContext.DELAY:
                first, last = first + cost, last + cost
            elif visit.context == StageContext.SOFTIRQ:
                node_id = memory.builder.node_index[visit.node]
                node = run.nodes[node_id]
                core = core_row(run, node_id, run.rings[node.first_ring + flow % node.queues].core)
                first = last = max(last, core.softirq_until) + longer(cost, node.steal)
            else:
                station = visit.station_of(flow)
                wire = max(size_bytes + packets * visit.overhead_bytes, MIN_FRAME_BYTES * packets)
                rate, late = (
                    wiring.rate_bps(station),
                    wiring.state(*wiring.places[station]).delay_ps,
                )
                service = max(1, wire * PS_BITS // rate) if rate else 1
                one = first_of(
                    service, wire, route.mss_bytes + visit.overhead_bytes if packets > 1 else wire
                )
                start = max(first, memory.call(link_free_at, memory.builder.link_index[station]))
                first = start + one + late
                last = max(start + service, last + last_of(service, one, packets)) + late
        return last - int(run.now)
