"""Bulk transfers against the laws of TCP: throughput under loss, by buffer and round trip, shares, incast, slow start.

On hosts on which nothing costs anything, from a fast card over a switch port as fast as the receiver's.
"""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import scenario_from

MSS = 1398  # over VXLAN: 1450 less 52 of IP and TCP
WIRE = 1538  # a full frame with preamble and gap

TEXT = """netsim: 1
duration: {duration}
warmup: 0s
seed: {seed}
nodes:
  a: {{role: manager, cores: 8, profile: zero.yaml, nic: {{rate: 10Gbit, ring: 65536}}}}
  b: {{cores: 8, profile: zero.yaml, nic: {{rate: {rate_bps}bit, ring: 65536}}}}
fabric: {{latency: {one_way_us}us, buffer: {buffer}B}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{replicas: {senders}, networks: [net], placement: {{constraints: [node.role == manager]}}, work: {{cpu: 0s}}}}
  dst: {{networks: [net], placement: {{constraints: [node.role == worker]}}, work: {{cpu: 0s}}}}
load:
{load}
"""


def run(
    folder: Path,
    load: str,
    *,
    rate_bps: float = 1e10,
    rtt_s: float = 0.02,
    buffer: float = 1 << 30,
    seconds: float = 60,
    loss: float = 0,
    senders: int = 1,
    seed: int = 1,
) -> RunRecord:
    """``loss``: of each packet on the sender's card."""
    text = TEXT.format(
        duration=f"{seconds:g}s",
        seed=seed,
        rate_bps=round(rate_bps),
        one_way_us=round(rtt_s / 2 * 1e6),
        buffer=round(buffer),
        senders=senders,
        load=load,
    )
    scenario = scenario_from(text, folder)
    plane = DataPlane(
        Topology(scenario, build_model(scenario), scenario.seed, 0, keep_requests=True)
    )
    if loss:
        plane.apply(
            [
                DataPlaneCommand(
                    CommandKind.LINK_STATE, "a-1", link=LinkState(loss=loss, direction="sends")
                )
            ]
        )
    return run_to_completion(plane)


def endless(control: str, flows: int = 1) -> str:
    return f"  copy: {{from: src, to: dst, bulk: 4TiB, flows: {flows}, connection: {{congestion: {control}}}}}"


def goodput(record: RunRecord, seconds: float, name: str = "copy") -> float:
    """Bytes per second."""
    return record.workloads[name].goodput_bytes_in_period / seconds


@pytest.mark.parametrize(("rtt_s", "loss"), [(0.01, 1e-3), (0.02, 3e-4), (0.04, 1e-3), (0.1, 3e-3)])
def test_reno_keeps_to_the_square_root_law(rtt_s: float, loss: float, tmp_path: Path) -> None:
    """MSS / RTT * sqrt(3 / 2p) (Mathis and others, 1997) within 15 %: 300 losses each, whose number alone moves the
    mean by 3 % (one standard deviation)."""
    law = MSS / rtt_s * math.sqrt(1.5 / loss)
    seconds = 300 / loss * MSS / law
    record = run(tmp_path, endless("reno"), rtt_s=rtt_s, loss=loss, seconds=seconds)
    assert goodput(record, seconds) == pytest.approx(law, rel=0.15)


def cubic_per_s(rtt_s: float, loss: float) -> float:
    """Packets a second of a window that grows by RFC 9438 (4.2, 4.6 with fast convergence 4.7), a round trip ahead as in the kernel, between losses
    at random: 10,000 of them, which leave 1 %."""
    c, beta, packets, time = 0.4, 0.7, 0.0, 0.0
    window = before = (rtt_s / loss) ** 0.75
    for count in np.random.default_rng(1).geometric(loss, 10_000).tolist():
        least = beta * window
        top = max(least, window * (1 + beta) / 2 if window < before else window)
        back = math.cbrt((top - least) / c) - rtt_s
        at, step = max(back, rtt_s), 1.0
        while abs(step) > 1e-6:  # until so many packets were sent
            sent = (top * at + c / 4 * ((at - back) ** 4 - back**4)) / rtt_s
            step = (sent - count) * rtt_s / (top + c * (at - back) ** 3)
            at = max(1e-6, at - step)
        before, window = window, top + c * (at - back) ** 3
        packets, time = packets + count, time + at
    return packets / time


@pytest.mark.parametrize(
    ("rtt_s", "loss"),
    [
        (0.4, 1e-4),
        (0.1, 3e-5),
        pytest.param(0.1, 1e-5, marks=pytest.mark.slow),
        pytest.param(0.2, 3e-5, marks=pytest.mark.slow),
    ],
)
def test_cubic_keeps_to_its_own_law(rtt_s: float, loss: float, tmp_path: Path) -> None:
    """`cubic_per_s`, where Reno's window would be smaller. 250 losses have a standard deviation of 6.3 %: one seed in 700 is farther off
    than 20 %. (Over eight seeds the means are 1 % off; with losses at even distances, as RFC 9438, 5.1 has them, it would be 13 % less.)"""
    law = MSS * cubic_per_s(rtt_s, loss)
    seconds = 250 / loss * MSS / law
    record = run(tmp_path, endless("cubic"), rtt_s=rtt_s, loss=loss, seconds=seconds)
    assert goodput(record, seconds) == pytest.approx(law, rel=0.20)
    assert goodput(record, seconds) > 1.2 * MSS / rtt_s * math.sqrt(1.5 / loss)


#: Small requests beside, which break up the phase effects of identical hosts over a queue with tail drop (Floyd and Jacobson, On
#: traffic phase effects in packet-switched gateways, 1991).
MICE = "\n  mice: {from: src, to: dst, rate: 100/s, request_size: 10KB, response_size: 100B}"


@pytest.mark.slow
@pytest.mark.parametrize("control", ["cubic", "reno", "bbr"])
@pytest.mark.parametrize("flows", [2, 5, 16])
def test_flows_share_fairly(control: str, flows: int, tmp_path: Path) -> None:
    """Jain's index of flows of one round trip over a port with a buffer of one bandwidth-delay product is above 0.95."""
    rate, rtt, seconds = 2e8, 0.02, 120
    load = "\n".join(
        f"  f{k}: {{from: src, to: dst, bulk: 4TiB, start: {k}ms, connection: {{congestion: {control}}}}}"
        for k in range(flows)
    )
    record = run(
        tmp_path, load + MICE, rate_bps=rate, rtt_s=rtt, buffer=rate / 8 * rtt, seconds=seconds
    )
    shares = [goodput(record, seconds, f"f{k}") for k in range(flows)]
    assert sum(shares) ** 2 / (flows * sum(x * x for x in shares)) > 0.95
    assert sum(shares) * 8 > 0.92 * rate * MSS / WIRE


@pytest.mark.slow
@pytest.mark.parametrize(("rtt_s", "seconds"), [(0.02, 120), (0.1, 1000)])
@pytest.mark.parametrize("share", [0.25, 0.5, 1, 2])
def test_reno_fills_a_link_as_far_as_the_buffer_lets_it(
    rtt_s: float, seconds: float, share: float, tmp_path: Path
) -> None:
    """With a buffer of b bandwidth-delay products the window saws between (1 + b) / 2 and 1 + b products, which is
    3/4 (1 + b)^2 / (1 + b + b^2) of the rate, and all of it from one product on (Villamizar and Song, 1994). Within 10 %:
    windows come in units that need room at once, which the formula does not know."""
    rate = 1e8
    record = run(
        tmp_path,
        endless("reno"),
        rate_bps=rate,
        rtt_s=rtt_s,
        buffer=share * rate / 8 * rtt_s,
        seconds=seconds,
    )
    part = 0.75 * (1 + share) ** 2 / (1 + share + share**2) if share < 1 else 1.0
    found = goodput(record, seconds) * 8 / (rate * MSS / WIRE)
    assert found == pytest.approx(part, rel=0.10)
    assert found <= 1


@pytest.mark.parametrize("rtt_s", [0.002, 0.02, 0.1])
@pytest.mark.parametrize("control", ["cubic", "bbr"])
def test_one_flow_fills_a_link_at_every_round_trip(
    control: str, rtt_s: float, tmp_path: Path
) -> None:
    """CUBIC's window falls to 0.7 of (1 + b) products: half of one in the buffer is enough. BBR lives with less, but for its
    looks at the smallest round trip, 200 ms in ten seconds."""
    rate, seconds = 1e8, 20 + 2000 * rtt_s
    buffer = max(0.5 * rate / 8 * rtt_s, 45 * WIRE)  # one unit
    record = run(
        tmp_path, endless(control), rate_bps=rate, rtt_s=rtt_s, buffer=buffer, seconds=seconds
    )
    assert goodput(record, seconds) * 8 > 0.95 * rate * MSS / WIRE


@pytest.mark.parametrize("control", ["cubic", "reno"])
@pytest.mark.parametrize("rounds", [1, 2, 3, 5, 7])
def test_slow_start_doubles_the_window_each_round_trip(
    control: str, rounds: int, tmp_path: Path
) -> None:
    """From ten packets: 10 (2^n - 1) packets take a round trip for the handshake, n - 1 for acknowledgements and half of one for
    the last window; one byte more takes another round trip. Sending the windows takes as long besides as it does at 10 Gbit/s."""
    rtt = 0.08
    for extra in (0, 1):
        size = 10 * (2**rounds - 1) * MSS + extra
        load = (
            f"  copy: {{from: src, to: dst, bulk: {size}B, connection: {{congestion: {control}}}}}"
        )
        log = run(tmp_path, load, rtt_s=rtt, seconds=2).workloads["copy"].log
        took = (log.finish_ps[0] - log.start_ps[0]) / 1e12
        expected = rtt * (1 + (rounds - 1 + extra) + 0.5)
        assert expected <= took <= expected + 2.5 * size * WIRE / MSS * 8 / 1e10 + 1e-4


def test_incast_collapses_and_a_larger_buffer_cures_it(tmp_path: Path) -> None:
    """Forty senders at once over one port: with room for less than their first windows whole windows are lost, and their
    senders stand still for the least retransmission time-out of 200 ms (Phanishayee and others, 2008). With room for all it takes
    as long as the port needs."""
    flows, size, rate = 40, 256 * 1024, 1e9
    load = f"  copy: {{from: src, to: dst, bulk: {flows * size}B, flows: {flows}}}"
    ideal = flows * size * WIRE / MSS * 8 / rate
    took = {}
    for buffer in (32 * 1024, flows * size * 2):
        log = (
            run(tmp_path, load, rate_bps=rate, rtt_s=1e-4, buffer=buffer, seconds=30)
            .workloads["copy"]
            .log
        )
        assert (log.outcome == 0).all()
        took[buffer] = (log.finish_ps.max() - log.start_ps.min()) / 1e12
    small, large = took.values()
    assert ideal < large < 1.05 * ideal + 0.001
    assert small > 0.2 > 2 * ideal


def test_bbr_does_not_mind_losses(tmp_path: Path) -> None:
    """Of a hundredth of all packets lost BBR loses little more than those, and of a fifth about as much as its gain of 5/4 can
    not make up any more (Cardwell and others, 2016, figure 8); loss-based controls have long stopped."""
    rate, rtt, seconds = 2e8, 0.04, 40
    full = rate / 8 * MSS / WIRE
    found = {
        (control, loss): goodput(
            run(tmp_path, endless(control), rate_bps=rate, rtt_s=rtt, loss=loss, seconds=seconds),
            seconds,
        )
        for control in ("bbr", "cubic")
        for loss in (0.001, 0.01, 0.05)
    }
    assert found["bbr", 0.001] > 0.95 * full
    assert found["bbr", 0.01] > 0.92 * full
    assert found["bbr", 0.05] > 0.85 * full
    assert found["cubic", 0.01] < 0.1 * full


def test_bbr_fills_a_link_and_not_its_buffer(tmp_path: Path) -> None:
    """Between the bandwidth-delay product and twice that is on its way, so less than one product stands in the queue; CUBIC
    fills the buffer of ten."""
    rate, rtt, seconds = 1e8, 0.02, 30
    product_ps = rtt * 1e12
    waits = {}
    for control in ("bbr", "cubic"):
        record = run(
            tmp_path,
            endless(control),
            rate_bps=rate,
            rtt_s=rtt,
            buffer=10 * rate / 8 * rtt,
            seconds=seconds,
        )
        assert goodput(record, seconds) * 8 > 0.95 * rate * MSS / WIRE
        port = record.resources["switch/b-1"]
        waits[control] = port.wait_sum_ps / port.waits
    assert waits["bbr"] < product_ps < 3 * product_ps < waits["cubic"]
