"""What a path is made of: stages, each with its cost and the place where it runs.

A stage's time is ``fixed + per_packet * packets + per_byte * payload bytes``. Stages that run in the
same place one after the other are merged into one visit by the engine.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import NamedTuple

from netsim.core.time_units import PS_PER_S


class StageContext(IntEnum):
    """Where a stage's time is spent, and so what it queues for."""

    DELAY = 0  # nothing contends: propagation, moderation, a sleeping core's wake-up
    THREAD = 1  # the core of the thread that sends or receives, in its class
    SOFTIRQ = 2  # the IRQ core of the NIC queue that received the packet, before any thread
    LINK = 3  # a transmitter: NIC.tx or a switch port; costs wire bytes / rate


def select_link(flow: int, lanes: int) -> int:
    """Which of ``lanes`` a flow takes, by its hash (ECMP, RFC 2992). Other bits than those that choose a receive queue."""
    return (flow >> 16) % lanes


def select_rps_core(flow: int, cores: int) -> int:
    """To which of ``cores`` a flow is handed on by its hash (RPS). Again other bits."""
    return (flow >> 8) % cores


@dataclass(frozen=True, slots=True)
class LinkSpec:
    """A transmitter: None means no limit. ``baseline_bps`` is what it sends without burst credit, of which it begins
    with ``credit_bytes``; ``packets_per_s`` counts wire packets."""

    rate_bps: int | None
    buffer_bytes: int | None = None
    ring_packets: int | None = None
    baseline_bps: int | None = None
    credit_bytes: int = 0
    packets_per_s: int | None = None
    bond_link_number: int = 0  # of a bond, from 1
    flow_queue_count: int = (
        0  # in which flows take turns (netsim.network.linux.qdisc); 0: they do not
    )

    @property
    def min_packet_interval_ps(self) -> int:
        """The least time for each wire packet."""
        return -(-PS_PER_S // self.packets_per_s) if self.packets_per_s else 0


@dataclass(frozen=True, slots=True)
class PacketStage:
    """One stage of one path.

    ``station`` is what the stage queues at: ``worker-1/eth0.tx``, ``switch/worker-1`` for links,
    ``worker-1/cpu`` for THREAD and SOFTIRQ (the engine picks the core), ``None`` for DELAY.
    """

    stage: str
    node: str
    context: StageContext
    resource: str | None
    fixed_ps: int = 0
    per_packet_ps: int = 0
    per_byte_fs: int = 0  # femtoseconds per payload byte
    bytes_added: int = 0  # bytes per wire packet that this stage puts on (or, negative, takes off)
    selects_backend: bool = False  # a balancer picks the back end here, for the first packet of a connection, or looks up a datagram's
    #: TCP payload of the largest packet that a card takes, or that goes over a link as it is; None: any.
    max_payload_bytes: int | None = None
    link_count: int = (
        1  # of LINK: so many transmitters side by side, STATION1 on; a flow keeps to one
    )
    per_core_ppt: int = (
        0  # of SOFTIRQ: what it costs beside others (netsim.network.linux.contention)
    )
    conntrack_chain_ps: int = 0
    #: What begins anew: of receive work when the core was quiet, a card's interrupt first of all; of a sending thread with each message.
    cold_start_ps: int = 0
    split_write_ps: int = 0  # of a sender: what the end of a write costs more that TCP cuts in two
    fragments: int = 1  # of LINK: into so many a larger packet has been cut
    rps_mode: int = 0  # of SOFTIRQ: it runs on the core of the flow, in whose backlog a unit is one skb (1) or one for each packet (2)
    free_up_to_bytes: int = (
        -1
    )  # it costs nothing for units of at most so many bytes, whose packets need not be cut

    @property
    def has_contention_cost(self) -> bool:
        """Whether what it costs depends on what is going on beside it."""
        return bool(self.per_core_ppt or self.conntrack_chain_ps)


class PacketPath(NamedTuple):
    """The way of one message between two endpoints, in order.

    ``mss_bytes``: TCP payload per wire packet; ``frame_overhead_bytes``: every byte of a full frame
    on the first wire that is not TCP payload (preamble and gap included), before ``bytes_added``.
    ``pieces``: wire packets that the receiver's kernel handles together; 0: as many as were sent as one unit.
    ``queue_bytes``: what a flow may have in its own host's queues (``tcp_limit_output_bytes``); 0: nothing holds it back there.
    """

    stages: tuple[PacketStage, ...]
    mss_bytes: int
    packets_per_rx_batch: int = 0
    tsq_limit_bytes: int = 0
