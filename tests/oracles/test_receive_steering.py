"""Receive packet steering (RPS): the packet rate that a NIC with one receive queue sustains."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.stage import PacketStage, StageExecutionContext
from tests.packets import PacketHarness

pytestmark = pytest.mark.slow

PS_PER_NS = 1000
DRIVER_NS, STEERING_NS, STACK_NS = 200, 225, 1500  # CPU time per packet.
RING_PACKETS, BACKLOG_PACKETS = 256, 250
SCENARIO_TEMPLATE = """netsim: 1
duration: 1s
warmup: 0s
nodes: {{n: {{role: manager, cores: {cores}, profile: packets.yaml,
  nic: {{rx_queues: 1, ring: {ring}, offloads: [{steered}]}}}}}}
"""


def make_receiver(cores: int, *, steered: bool) -> PacketHarness:
    text = SCENARIO_TEMPLATE.format(
        cores=cores, ring=RING_PACKETS, steered="rps" if steered else ""
    )
    stages = [
        PacketStage(
            "nic.rx",
            "n-1",
            StageExecutionContext.SOFTIRQ,
            "n-1/cpu",
            per_packet_ps=DRIVER_NS * PS_PER_NS,
        ),
        PacketStage(
            "rps",
            "n-1",
            StageExecutionContext.SOFTIRQ,
            "n-1/cpu",
            per_packet_ps=STEERING_NS * PS_PER_NS,
        ),
        PacketStage(
            "rps.backlog",
            "n-1",
            StageExecutionContext.SOFTIRQ,
            "n-1/cpu",
            per_packet_ps=1,
            rps_mode=1,
        ),
        PacketStage(
            "ip.recv",
            "n-1",
            StageExecutionContext.SOFTIRQ,
            "n-1/cpu",
            per_packet_ps=STACK_NS * PS_PER_NS,
        ),
    ]
    profile = f"kernel: {{netdev_max_backlog: {BACKLOG_PACKETS}}}"
    return PacketHarness(text, stages if steered else (stages[0], stages[3]), profile=profile)


def send_packets(
    receiver: PacketHarness, interval_ns: float, flows: int, count: int = 7_000
) -> PacketHarness:
    """Send packets at a fixed interval, spread over all cores; a single flow goes to core 3."""
    for k in range(count):
        receiver.send(round(k * interval_ns * PS_PER_NS), 18, (k % flows if flows > 1 else 3) << 8)
    receiver.run(PS_PER_S)
    return receiver


def count_drops(cores: int, interval_ns: float, *, steered: bool) -> int:
    return send_packets(make_receiver(cores, steered=steered), interval_ns, 64).count_drops()


def compute_min_interval_ns(cores: int) -> float:
    """Return the packet interval that saturates the core that steers and also takes its share."""
    return max(DRIVER_NS + STEERING_NS + STACK_NS / cores, STACK_NS / cores)


@pytest.mark.parametrize("cores", [2, 4, 8])
def test_rps_drops_packets_only_above_capacity_of_steering_core(cores: int) -> None:
    assert count_drops(cores, compute_min_interval_ns(cores) * 1.03, steered=True) == 0
    assert count_drops(cores, compute_min_interval_ns(cores) / 1.10, steered=True) > 0


def test_without_rps_one_core_limits_packet_rate() -> None:
    """With RPS on four cores, the capacity is 2.1 times as high."""
    assert count_drops(4, (DRIVER_NS + STACK_NS) * 1.03, steered=False) == 0
    assert count_drops(4, (DRIVER_NS + STACK_NS) / 1.10, steered=False) > 0
    assert (DRIVER_NS + STACK_NS) / compute_min_interval_ns(4) == pytest.approx(2.125)


def test_single_flow_uses_one_core_for_driver_and_one_for_stack() -> None:
    receiver = send_packets(make_receiver(4, steered=True), STACK_NS * 1.03, 1)
    records = receiver.collect_resources()
    busy = np.array([records[f"n-1/cpu{k}"].busy_ps for k in range(4)]) / (
        7_000 * STACK_NS * 1.03 * PS_PER_NS
    )
    assert receiver.count_drops() == 0
    assert busy == pytest.approx(
        [(DRIVER_NS + STEERING_NS) / STACK_NS / 1.03, 0, 0, 1 / 1.03], abs=0.01
    )


def test_packets_beyond_netdev_max_backlog_are_dropped_at_target_core() -> None:
    receiver = send_packets(make_receiver(4, steered=True), 500, 1, 5_000)
    assert {name for name, record in receiver.collect_resources().items() if record.drops} == {
        "n-1/backlog3"
    }
    served = (
        5_000 * 500 / STACK_NS + BACKLOG_PACKETS
    )  # Served during the arrivals, plus the final backlog.
    assert receiver.count_drops() == pytest.approx(5_000 - served, rel=0.01)
