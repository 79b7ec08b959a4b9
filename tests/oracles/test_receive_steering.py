"""Receive packet steering (RPS): what a card of one receive queue takes when its core hands packets on to all cores."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.path.stage import PacketStage, StageContext
from tests.packets import Packets

NS = 1000
DRIVER, HAND_ON, STACK = 200, 225, 1500  # ns a packet
RING, BACKLOG = 256, 250
TEXT = """netsim: 1
duration: 1s
warmup: 0s
nodes: {{n: {{role: manager, cores: {cores}, profile: packets.yaml, nic: {{rx_queues: 1, ring: {ring}, offloads: [{steered}]}}}}}}
"""


def card(cores: int, steered: bool) -> Packets:
    text = TEXT.format(cores=cores, ring=RING, steered="rps" if steered else "")
    stages = [
        PacketStage("nic.rx", "n-1", StageContext.SOFTIRQ, "n-1/cpu", per_packet_ps=DRIVER * NS),
        PacketStage("rps", "n-1", StageContext.SOFTIRQ, "n-1/cpu", per_packet_ps=HAND_ON * NS),
        PacketStage(
            "rps.backlog", "n-1", StageContext.SOFTIRQ, "n-1/cpu", per_packet_ps=1, steered=1
        ),
        PacketStage("ip.recv", "n-1", StageContext.SOFTIRQ, "n-1/cpu", per_packet_ps=STACK * NS),
    ]
    profile = f"kernel: {{netdev_max_backlog: {BACKLOG}}}"
    return Packets(text, stages if steered else (stages[0], stages[3]), profile=profile)


def played(found: Packets, per_packet_ns: float, flows: int, count: int = 7_000) -> Packets:
    """One packet every so many ns. Flows take turns and are hashed alike to every core; of one, all go to core 3."""
    for k in range(count):
        found.send(round(k * per_packet_ns * NS), 18, (k % flows if flows > 1 else 3) << 8)
    found.run(PS_PER_S)
    return found


def lost(cores: int, steered: bool, per_packet_ns: float) -> int:
    return played(card(cores, steered), per_packet_ns, 64).lost()


def capacity_ns(cores: int) -> float:
    """Time between packets that the receive queue's core just bears: it hands all on, and takes its own share, too."""
    return max(DRIVER + HAND_ON + STACK / cores, STACK / cores)


@pytest.mark.parametrize("cores", [2, 4, 8])
def test_one_queue_takes_what_its_core_can_hand_on(cores: int) -> None:
    """3 % below the theoretical rate nothing is lost, of 7,000 packets; 10 % above it the queue fills up."""
    assert lost(cores, True, capacity_ns(cores) * 1.03) == 0
    assert lost(cores, True, capacity_ns(cores) / 1.10) > 0


def test_without_it_one_core_does_all() -> None:
    """The rate that 4 cores bear together with RPS is 2.1 times what a receive queue bears on its one core."""
    assert lost(4, False, (DRIVER + STACK) * 1.03) == 0
    assert lost(4, False, (DRIVER + STACK) / 1.10) > 0
    assert (DRIVER + STACK) / capacity_ns(4) == pytest.approx(2.125)


def test_one_flow_gains_only_what_driver_and_stack_share() -> None:
    """One inner flow is one core, whatever is steered: the stack's work is that core's, the driver's another's."""
    found = played(card(4, True), STACK * 1.03, 1)
    records = found.records()
    busy = np.array([records[f"n-1/cpu{k}"].busy_ps for k in range(4)]) / (
        7_000 * STACK * 1.03 * NS
    )
    assert found.lost() == 0
    assert busy == pytest.approx([(DRIVER + HAND_ON) / STACK / 1.03, 0, 0, 1 / 1.03], abs=0.01)


def test_a_full_backlog_drops() -> None:
    """Beyond netdev_max_backlog the target core's packets are lost there, after the work that handing them on took."""
    found = played(card(4, True), 500, 1, 5_000)
    assert {name for name, record in found.records().items() if record.drops} == {"n-1/backlog3"}
    served = 5_000 * 500 / STACK + BACKLOG  # in the time of all arrivals, and what waits at its end
    assert found.lost() == pytest.approx(5_000 - served, rel=0.01)
