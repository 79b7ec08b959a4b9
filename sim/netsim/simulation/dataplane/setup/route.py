"""A path made ready for its stations: thread stages at both ends, visits in between."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.network.path.stage import PacketPath, PacketStage, StageContext, select_link

FS_PER_PS = 1000
PS_BITS = 8 * 10**12  # of a byte at 1 bit/s
ANY_SIZE = 1 << 62
#: What each further fragment has again: an IPv4 header (RFC 791) and its own frame (IEEE 802.3, as in netsim.network.path.builder).
FRAGMENT_BYTES = 20 + 38
MIN_FRAME_BYTES = 84  # 64 B frame + preamble 8 + gap 12 (IEEE 802.3)

Cost = list[tuple[str, int]]


def stage_cost_ps(stage: PacketStage, payload_bytes: int, packets: int) -> int:
    """Picoseconds of one stage for one skb."""
    if payload_bytes <= stage.free_up_to_bytes:
        return 0
    return (
        stage.fixed_ps
        + stage.per_packet_ps * packets
        + stage.per_byte_fs * payload_bytes // FS_PER_PS
    )


class Visit:
    """Consecutive stages on one station."""

    __slots__ = (
        "context",
        "station",
        "node",
        "stages",
        "overhead_bytes",
        "chooses",
        "max_bytes",
        "fragments",
        "crowded",
        "poll_ps",
        "steered",
        "stations",
        "_costs",
    )

    def __init__(self, first: PacketStage, overhead_bytes: int, mss_bytes: int) -> None:
        self.context = first.context
        self.station = first.resource
        lanes = range(1, first.link_count + 1) if first.link_count > 1 else ("",)
        self.stations = tuple(f"{first.resource}{number}" for number in lanes)
        self.node = first.node
        self.stages = [first]
        self.overhead_bytes = overhead_bytes  # per wire packet, when it leaves this visit
        self.chooses = first.selects_backend
        most = first.max_payload_bytes
        #: An skb of more bytes has packets that are too large for the card that it came to; of a link, that have been cut
        #: into so many fragments before it.
        self.max_bytes = ANY_SIZE if most is None or mss_bytes <= most else most
        self.fragments = first.fragments
        self.crowded = first.has_contention_cost
        self.poll_ps = first.cold_start_ps
        self.steered = first.rps_mode
        self._costs: dict[int, Cost] = {}

    def takes(self, stage: PacketStage, overhead_bytes: int) -> bool:
        """Make the next stage a part of it, if that goes on on the same core; whether it does."""
        same = stage.context == self.context and stage.node == self.node and not stage.rps_mode
        if not same or stage.context in (StageContext.LINK, StageContext.DELAY):
            return False
        self.stages.append(stage)
        self.poll_ps += stage.cold_start_ps
        self.overhead_bytes = overhead_bytes
        self.chooses |= stage.selects_backend
        self.crowded |= stage.has_contention_cost
        return True

    @property
    def again_ps(self) -> int:
        """What each further skb of a unit costs here, beside what its wire packets do."""
        return sum(s.fixed_ps for s in self.stages if s.stage != "nic.rx")

    def pieces(self, payload_bytes: int) -> int:
        """Frames on this link for each wire packet of an skb: the last one of an skb counts as the others."""
        return self.fragments if payload_bytes > self.max_bytes else 1

    def costs(self, payload_bytes: int, packets: int) -> Cost:
        """Time by stage, at least 1 ps in all. Kept, since most messages have one of a few sizes."""
        if payload_bytes not in self._costs:
            kept = [(s.stage, stage_cost_ps(s, payload_bytes, packets)) for s in self.stages]
            self._costs[payload_bytes] = (
                kept if any(ps for _, ps in kept) else [(kept[0][0], 1), *kept[1:]]
            )
        return self._costs[payload_bytes]

    def station_of(self, flow: int, used: Sequence[int] | None = None) -> str:
        """The transmitter that a flow with this hash takes; ``used``: the places of those that are, if not all are."""
        if used is None:
            return self.stations[select_link(flow, len(self.stations))]
        return self.stations[used[select_link(flow, len(used))]]


class Route:
    """The visits of a path. THREAD stages at its two ends belong to the sender's and receiver's threads."""

    __slots__ = ("send", "recv", "visits", "mss_bytes", "pieces", "queue_bytes")

    def __init__(self, path: PacketPath) -> None:
        self.mss_bytes = path.mss_bytes
        self.queue_bytes = path.tsq_limit_bytes
        stages = path.stages
        first, last = 0, len(stages)
        while first < last and stages[first].context == StageContext.THREAD:
            first += 1
        while last > first and stages[last - 1].context == StageContext.THREAD:
            last -= 1
        self.send = stages[:first]
        self.recv = stages[last:]
        costly = all(any(s.per_byte_fs for s in end) for end in (self.send, self.recv))
        #: Wire packets of a bulk flow that go on together, 0: a whole skb. Nobody need know where both ends cost nothing.
        self.pieces = path.packets_per_rx_batch if costly else 0
        overhead = sum(s.bytes_added for s in self.send)
        self.visits: list[Visit] = []
        for stage in stages[first:last]:
            overhead += stage.bytes_added
            if not (self.visits and self.visits[-1].takes(stage, overhead)):
                self.visits.append(Visit(stage, overhead, path.mss_bytes))

    def packets(self, payload_bytes: int) -> int:
        """Wire packets of one skb."""
        return max(1, -(-payload_bytes // self.mss_bytes))

    def send_cost(self, payload_bytes: int, goes_on: bool = False) -> Cost:
        """What the sending thread does, by stage; ``goes_on``: with what it is at already."""
        return self._ends(self.send, payload_bytes, goes_on)

    def recv_cost(self, payload_bytes: int, goes_on: bool = False) -> Cost:
        """What the receiving thread does, by stage; ``goes_on``: within the same system call."""
        return self._ends(self.recv, payload_bytes, goes_on)

    def _ends(self, stages: tuple[PacketStage, ...], payload_bytes: int, goes_on: bool) -> Cost:
        packets = self.packets(payload_bytes)
        return [
            (s.stage, stage_cost_ps(s, payload_bytes, packets) - (s.fixed_ps if goes_on else 0))
            for s in stages
        ]
