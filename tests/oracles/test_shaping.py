"""Burst credit, packet rate limits and shared switch buffers, compared with formulas."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.network.build import build_model
from netsim.network.linux.shaping import count_packets_fitting_in_queue
from netsim.network.stage import PacketStage, StageExecutionContext
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import load_scenario_text
from tests.packets import PacketHarness
from tests.simulation.dataplane.planes import run_to_completion

pytestmark = pytest.mark.slow

SECOND_PS = 10**12


SCENARIO_TEMPLATE = """netsim: 1
duration: 1000s
warmup: 0s
nodes: {{m: {{role: manager, count: {count}, cores: 1, nic: {{{nic}}}}}}}
fabric: {{rate: 1Gbit, {fabric}}}
"""


class NicTransmitter:
    """The transmit queue of a single NIC with the given settings."""

    def __init__(self, nic: str) -> None:
        name = "m-1/eth0.tx"
        text = SCENARIO_TEMPLATE.format(
            count=1, nic=f"{nic}, qdisc: pfifo_fast", fabric="buffer: 1MB"
        )
        self.packets = PacketHarness(
            text, [PacketStage("nic.tx", "m-1", StageExecutionContext.LINK, name)]
        )
        self.link = self.packets.get_link(name)
        self.link.limit_skbs = -1  # An endless FIFO shows the shaper alone.

    def enqueue(self, now_ps: int, size_bytes: int) -> int:
        """Enqueue a packet and return the time at which it will have been sent."""
        self.packets.send(now_ps, size_bytes)
        self.packets.run(now_ps + 1)
        return int(self.link.busy_until_ps)


@settings(max_examples=40)
@given(
    rate=st.sampled_from([10**8, 10**9, 10**10]),
    share=st.integers(1, 90),
    credit=st.integers(0, 10**7),
    gaps=st.lists(
        st.tuples(st.integers(1, 10**10), st.integers(64, 65_000)), min_size=1, max_size=60
    ),
)
def test_bytes_sent_never_exceed_token_bucket_allowance(
    rate: int, share: int, credit: int, gaps: list[tuple[int, int]]
) -> None:
    """The allowance is the credit plus the baseline rate times the elapsed time (RFC 2697)."""
    base = rate * share // 100
    nic = NicTransmitter(
        f"rate: {rate // 1000}kbit, burst: {{baseline: {base // 1000}kbit, credit: {credit}B}}"
    )
    now, sent = 0, 0
    for gap, size in gaps:
        now += gap
        finish = nic.enqueue(now, size)
        sent += max(size, 84)
        assert sent <= credit + Fraction(base // 8 * finish, SECOND_PS) + 1


@pytest.mark.parametrize(("credit", "size"), [(0, 1500), (10**6, 1500), (10**7, 65_000)])
def test_busy_nic_sends_at_line_rate_until_credit_is_exhausted(credit: int, size: int) -> None:
    rate, base, packets = 10**9, 10**8, min(4600, 32 * 2**20 // size)  # All fit into fq_codel.
    nic = NicTransmitter(
        f"rate: 1Gbit, ring: 8192, burst: {{baseline: 100Mbit, credit: {credit}B}}"
    )
    for _ in range(packets):
        nic.packets.send(0, size)
    nic.packets.run(1)
    # Seconds at line rate. The credit keeps refilling at the baseline rate meanwhile.
    burst = Fraction(credit * 8, rate - base)
    total_s = burst + (packets * size * 8 - burst * rate) / base
    assert nic.link.busy_until_ps / SECOND_PS == pytest.approx(
        float(total_s), rel=2e-4, abs=1.01 * size * 8 / rate
    )
    assert nic.link.credit_exhausted_at_ps / SECOND_PS == pytest.approx(
        float(burst), abs=2 * size * 8 / base
    )


def test_credit_refills_at_baseline_rate_up_to_its_maximum() -> None:
    """After a pause, only the bytes beyond the refilled credit wait for the baseline rate."""
    full = 10**6
    half = SECOND_PS // 2
    for pause, left in ((0, 0), (half, 500_000), (60 * SECOND_PS, full)):
        nic = NicTransmitter(f"rate: 1Gbit, burst: {{baseline: 8Mbit, credit: {full}B}}")
        for _ in range(20):
            last = nic.enqueue(1, full // 20)
        for _ in range(21):
            nic.packets.send(last + pause, full // 20)
        nic.packets.run(last + pause + 1)
        duration_ps = nic.link.busy_until_ps - last - pause
        assert duration_ps / SECOND_PS == pytest.approx((21 * full // 20 - left) / full, abs=0.01)


def test_packet_rate_limit_slows_small_packets_but_not_large_ones() -> None:
    for size, each_ps in ((84, SECOND_PS // 100_000), (1538, 1538 * 8 * 1000)):
        nic = NicTransmitter("rate: 1Gbit, ring: 1024, pps: 100000/s")
        for _ in range(1000):
            nic.packets.send(1, size)
        nic.packets.run(2)
        assert nic.link.busy_until_ps == 1 + 1000 * each_ps


@pytest.mark.parametrize("alpha", [0.125, 0.5, 1, 4])
@pytest.mark.parametrize("busy", [1, 2, 5, 10])
def test_shared_buffer_occupancy_follows_dynamic_threshold(alpha: float, busy: int) -> None:
    """Each of N busy ports holds alpha B / (1 + N alpha) (Choudhury and Hahne, 1998, eq. 2)."""
    memory, frame = 1_000_000, 1000
    text = SCENARIO_TEMPLATE.format(
        count=11, nic="rate: 1Gbit", fabric=f"buffer: {memory}B, alpha: {alpha}"
    )
    names = [f"switch/m-{k}" for k in range(1, 12)]
    ports = PacketHarness(
        text,
        *([PacketStage("switch", name[7:], StageExecutionContext.LINK, name)] for name in names),
    )
    for _ in range(1100):
        for path_index in range(busy):
            ports.send(1, frame, path_index=path_index)
        ports.run(2)
    share = alpha * memory / (1 + busy * alpha)
    for name in names[:busy]:
        assert ports.get_link(name).backlog_bytes == pytest.approx(share, abs=(1 + alpha) * frame)
    ports.send(2, frame, path_index=10)
    ports.run(3)
    assert ports.get_link(names[10]).backlog_bytes == frame  # Space remains for an empty queue.


@pytest.mark.parametrize("speed", [1, 2, 10])
@pytest.mark.parametrize("room", [0, 1, 7, 44, 60])
def test_port_accepts_same_packets_from_train_as_one_by_one(speed: int, room: int) -> None:
    """The train arrives at `speed` times the port's rate, so some space frees up meanwhile."""
    rate = 10**9
    frame = 1500
    packets = 45
    gap = frame * 8 * 1000 // speed
    accepted = count_packets_fitting_in_queue(
        room * frame, frame, packets, (packets - 1) * gap, rate
    )
    text = SCENARIO_TEMPLATE.format(count=1, nic="rate: 1Gbit", fabric=f"buffer: {60 * frame}B")
    single = PacketHarness(
        text, [PacketStage("switch", "m-1", StageExecutionContext.LINK, "switch/m-1")]
    )
    for _ in range(60 - room):
        single.send(1, frame)
    for k in range(packets):
        single.send(2 + k * gap, frame)
    single.run(SECOND_PS)
    assert abs(packets - single.count_drops() - accepted) <= 1


def simulate_scenario(text: str, folder: Path) -> RunRecord:
    scenario = load_scenario_text(text, folder)
    return run_to_completion(DataPlane(Topology(scenario, build_model(scenario), scenario.seed, 0)))


BULK_SCENARIO_TEMPLATE = """netsim: 1
duration: 4s
warmup: 0s
nodes: {{m: {{role: manager, cores: 8, profile: zero.yaml, nic: {{rate: 1Gbit, {cap}}}}}}}
outside: {{rtt: 1ms}}
networks: {{net: {{driver: overlay}}}}
services: {{web: {{networks: [net], work: {{cpu: 0s}}}}}}
load: {{copy: {{from: web, to: outside, bulk: 4GiB, flows: 4}}}}
"""


def test_bulk_transfer_exhausts_credit_then_runs_at_baseline(tmp_path: Path) -> None:
    """The NIC sends its 50 MB of credit plus 4 s at 200 Mbit/s."""
    record = simulate_scenario(
        BULK_SCENARIO_TEMPLATE.format(cap="burst: {baseline: 200Mbit, credit: 50MB}"), tmp_path
    )
    nic = record.resources["m-1/eth0.tx"]
    assert nic.bytes_sent == pytest.approx(50e6 + 4 * 25e6, rel=0.005)
    assert nic.credit_exhausted_at_ps is not None
    assert (nic.burst_credit_left_bytes or 0) < 72_000
    # The tolerance covers the round trips of slow start.
    assert nic.credit_exhausted_at_ps / SECOND_PS == pytest.approx(50e6 * 8 / 0.8e9, rel=0.03)


def test_packet_rate_limit_caps_bulk_goodput(tmp_path: Path) -> None:
    record = simulate_scenario(BULK_SCENARIO_TEMPLATE.format(cap="pps: 20000/s"), tmp_path)
    goodput = record.workloads["copy"].goodput_bytes_in_period
    # External traffic has no VXLAN header, so the MSS is 1448.
    assert goodput / 4 == pytest.approx(20_000 * 1448, rel=0.01)
