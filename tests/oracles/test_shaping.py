"""Burst credit, packets per second and shared buffers against arithmetic."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.network.build import build_model
from netsim.network.linux.shaping import count_fitting_packets
from netsim.network.path.stage import PacketStage, StageContext
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import scenario_from
from tests.packets import Packets

S = 10**12


TEXT = """netsim: 1
duration: 1000s
warmup: 0s
nodes: {{m: {{role: manager, count: {count}, cores: 1, nic: {{{nic}}}}}}}
fabric: {{rate: 1Gbit, {fabric}}}
"""


class Port:
    """A transmitter: by itself, what its card says; of a switch, what all of its ports share."""

    def __init__(self, nic: str) -> None:
        name = "m-1/eth0.tx"
        text = TEXT.format(count=1, nic=nic, fabric="buffer: 1MB")
        self.packets = Packets(text, [PacketStage("nic.tx", "m-1", StageContext.LINK, name)])
        self.link = self.packets.link(name)

    def enter(self, now_ps: int, size_bytes: int) -> int:
        """A packet comes; when it will have left."""
        self.packets.send(now_ps, size_bytes)
        self.packets.run(now_ps + 1)
        return int(self.link.free_at_ps)


@settings(max_examples=40)
@given(
    rate=st.sampled_from([10**8, 10**9, 10**10]),
    share=st.integers(1, 90),
    credit=st.integers(0, 10**7),
    gaps=st.lists(
        st.tuples(st.integers(1, 10**10), st.integers(64, 65_000)), min_size=1, max_size=60
    ),
)
def test_no_interval_carries_more_than_the_bucket_allows(
    rate: int, share: int, credit: int, gaps: list[tuple[int, int]]
) -> None:
    """What has left by any time is at most the credit and the baseline's share of the time (RFC 2697, exact rationals)."""
    base = rate * share // 100
    one = Port(
        f"rate: {rate // 1000}kbit, burst: {{baseline: {base // 1000}kbit, credit: {credit}B}}"
    )
    now, sent = 0, 0
    for gap, size in gaps:
        now += gap
        finish = one.enter(now, size)
        sent += max(size, 84)
        assert sent <= credit + Fraction(base // 8 * finish, S) + 1


@pytest.mark.parametrize(("credit", "size"), [(0, 1500), (10**6, 1500), (10**8, 65_000)])
def test_a_busy_card_sends_its_credit_at_the_line_rate_and_then_the_baseline(
    credit: int, size: int
) -> None:
    rate, base, packets = 10**9, 10**8, 4600
    one = Port(f"rate: 1Gbit, ring: 8192, burst: {{baseline: 100Mbit, credit: {credit}B}}")
    for _ in range(packets):
        one.packets.send(0, size)
    one.packets.run(1)
    # Seconds at the line rate, in which the baseline adds to the credit.
    burst = Fraction(credit * 8, rate - base)
    whole = burst + (packets * size * 8 - burst * rate) / base
    assert one.link.free_at_ps / S == pytest.approx(float(whole), rel=2e-4)
    assert one.link.credit_exhausted_at_ps / S == pytest.approx(
        float(burst), abs=2 * size * 8 / base
    )


def test_credit_comes_back_at_the_baseline_and_no_further_than_full() -> None:
    """8 Mbit/s and 1 MB: whatever a packet has more than there is, it waits for."""
    full, half = 10**6, S // 2
    for pause, left in ((0, 0), (half, 500_000), (60 * S, full)):
        one = Port(f"rate: 1Gbit, burst: {{baseline: 8Mbit, credit: {full}B}}")
        for _ in range(20):
            last = one.enter(1, full // 20)
        for _ in range(21):
            one.packets.send(last + pause, full // 20)
        one.packets.run(last + pause + 1)
        took = one.link.free_at_ps - last - pause
        assert took / S == pytest.approx((21 * full // 20 - left) / full, abs=0.01)


def test_packets_per_second_hold_small_packets_and_not_large_ones() -> None:
    for size, each_ps in ((84, S // 100_000), (1538, 1538 * 8 * 1000)):
        one = Port("rate: 1Gbit, ring: 1024, pps: 100000/s")
        for _ in range(1000):
            one.packets.send(1, size)
        one.packets.run(2)
        assert one.link.free_at_ps == 1 + 1000 * each_ps


@pytest.mark.parametrize("alpha", [0.125, 0.5, 1, 4])
@pytest.mark.parametrize("busy", [1, 2, 5, 10])
def test_busy_ports_hold_what_the_dynamic_threshold_leaves_them(alpha: float, busy: int) -> None:
    """Choudhury and Hahne 1998, equation 2: N busy ports hold alpha B / (1 + N alpha) each, and the rest stays free."""
    memory, frame = 1_000_000, 1000
    text = TEXT.format(count=11, nic="rate: 1Gbit", fabric=f"buffer: {memory}B, alpha: {alpha}")
    names = [f"switch/m-{k}" for k in range(1, 12)]
    ports = Packets(
        text, *([PacketStage("switch", name[7:], StageContext.LINK, name)] for name in names)
    )
    for _ in range(1100):
        for way in range(busy):
            ports.send(1, frame, way=way)
        ports.run(2)
    share = alpha * memory / (1 + busy * alpha)
    for name in names[:busy]:
        assert ports.link(name).sent_bytes == pytest.approx(share, abs=(1 + alpha) * frame)
    ports.send(2, frame, way=10)
    ports.run(3)
    assert ports.lost(10) == 0  # others' queues leave room for who has none


@pytest.mark.parametrize("speed", [1, 2, 10])
@pytest.mark.parametrize("room", [0, 1, 7, 44, 60])
def test_a_port_takes_of_a_train_what_it_would_take_packet_by_packet(speed: int, room: int) -> None:
    """A train that comes ``speed`` times as fast as the port sends: as many packets as find room, and those that leave meanwhile."""
    rate, frame, packets = 10**9, 1500, 45
    gap = frame * 8 * 1000 // speed
    taken = count_fitting_packets(room * frame, frame, packets, (packets - 1) * gap, rate)
    text = TEXT.format(count=1, nic="rate: 1Gbit", fabric=f"buffer: {60 * frame}B")
    single = Packets(text, [PacketStage("switch", "m-1", StageContext.LINK, "switch/m-1")])
    for _ in range(60 - room):
        single.send(1, frame)
    for k in range(packets):
        single.send(2 + k * gap, frame)
    single.run(S)
    assert abs(packets - single.lost() - taken) <= 1


def run(text: str, folder: Path) -> RunRecord:
    scenario = scenario_from(text, folder)
    return run_to_completion(DataPlane(Topology(scenario, build_model(scenario), scenario.seed, 0)))


BULK = """netsim: 1
duration: 4s
warmup: 0s
nodes: {{m: {{role: manager, cores: 8, profile: zero.yaml, nic: {{rate: 1Gbit, {cap}}}}}}}
outside: {{rtt: 1ms}}
networks: {{net: {{driver: overlay}}}}
services: {{web: {{networks: [net], work: {{cpu: 0s}}}}}}
load: {{copy: {{from: web, to: outside, bulk: 4GiB, flows: 4}}}}
"""


def test_a_transfer_uses_the_credit_and_then_the_baseline(tmp_path: Path) -> None:
    """In 4 s pass the credit of 50 MB and four seconds of 200 Mbit/s, less what one queue holds."""
    record = run(BULK.format(cap="burst: {baseline: 200Mbit, credit: 50MB}"), tmp_path)
    station = record.resources["m-1/eth0.tx"]
    assert station.bytes_sent == pytest.approx(50e6 + 4 * 25e6, rel=0.005)
    assert station.credit_exhausted_at_ps is not None
    assert (station.credit_left_bytes or 0) < 72_000
    assert station.credit_exhausted_at_ps / S == pytest.approx(
        50e6 * 8 / 0.8e9, rel=0.03
    )  # slow start lasts some round trips


def test_a_transfer_under_a_cap_of_packets(tmp_path: Path) -> None:
    record = run(BULK.format(cap="pps: 20000/s"), tmp_path)
    goodput = record.workloads["copy"].goodput_bytes_in_period
    assert goodput / 4 == pytest.approx(
        20_000 * 1448, rel=0.01
    )  # to the outside without an overlay: full segments
