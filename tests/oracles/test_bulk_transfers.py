"""Bulk transfers, compared with TCP theory: loss, buffer size, fairness, incast and slow start.

The hosts use no CPU time. The bottleneck is the switch port in front of the receiver.
"""

from __future__ import annotations

import math
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import load_scenario_text
from tests.simulation.dataplane.planes import run_to_completion

pytestmark = pytest.mark.slow

MSS = 1398  # The overlay MTU of 1450 minus 52 bytes of IP and TCP headers.
FRAME_BYTES = 1538  # A full frame with preamble and interframe gap.

SCENARIO_TEMPLATE = """netsim: 1
duration: {duration}
warmup: 0s
seed: {seed}
nodes:
  a: {{role: manager, cores: 8, profile: zero.yaml, nic: {{rate: 10Gbit, ring: 65536}}}}
  b: {{cores: 8, profile: zero.yaml, nic: {{rate: {rate_bps}bit, ring: 65536}}}}
fabric: {{latency: {one_way_us}us, buffer: {buffer}B}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{replicas: {senders}, networks: [net], placement: {{constraints: [node.role == manager]}},
    work: {{cpu: 0s}}}}
  dst: {{networks: [net], placement: {{constraints: [node.role == worker]}}, work: {{cpu: 0s}}}}
load:
{load}
"""


def simulate_transfers(
    folder: Path,
    load: str,
    *,
    rate_bps: float = 1e10,
    rtt_s: float = 0.02,
    buffer_bytes: float = 1 << 30,
    duration_s: float = 60,
    loss: float = 0,
    senders: int = 1,
    seed: int = 1,
) -> RunRecord:
    """Simulate the workloads; `loss` is the packet loss probability at the sender's NIC."""
    text = SCENARIO_TEMPLATE.format(
        duration=f"{duration_s:g}s",
        seed=seed,
        rate_bps=round(rate_bps),
        one_way_us=round(rtt_s / 2 * 1e6),
        buffer=round(buffer_bytes),
        senders=senders,
        load=load,
    )
    scenario = load_scenario_text(text, folder)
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


def make_endless_transfer(control: str, flows: int = 1) -> str:
    return (
        f"  copy: {{from: src, to: dst, bulk: 4TiB, flows: {flows}, "
        f"connection: {{congestion: {control}}}}}"
    )


def compute_goodput_bytes_per_s(record: RunRecord, duration_s: float, name: str = "copy") -> float:
    return record.workloads[name].goodput_bytes_in_period / duration_s


@pytest.mark.parametrize(("rtt_s", "loss"), [(0.01, 1e-3), (0.02, 3e-4), (0.04, 1e-3), (0.1, 3e-3)])
@pytest.mark.sample("0.04-0.001", "0.1-0.003")
def test_reno_throughput_follows_square_root_law(rtt_s: float, loss: float, tmp_path: Path) -> None:
    """Throughput is MSS / RTT * sqrt(3 / 2p) (Mathis et al., 1997).

    Each run has about 300 losses; their random count alone gives a standard deviation of 3%.
    """
    expected = MSS / rtt_s * math.sqrt(1.5 / loss)
    duration_s = 300 / loss * MSS / expected
    record = simulate_transfers(
        tmp_path, make_endless_transfer("reno"), rtt_s=rtt_s, loss=loss, duration_s=duration_s
    )
    assert compute_goodput_bytes_per_s(record, duration_s) == pytest.approx(expected, rel=0.15)


def predict_cubic_packets_per_s(rtt_s: float, loss: float) -> float:
    """Return CUBIC's mean packet rate under random loss (RFC 9438, 4.2, 4.6 and 4.7).

    The window aims one RTT ahead, as in the kernel. Sampling 10,000 losses leaves an error of 1%.
    """
    c, beta, packets, time = 0.4, 0.7, 0.0, 0.0
    window = before = (rtt_s / loss) ** 0.75
    for count in np.random.default_rng(1).geometric(loss, 10_000).tolist():
        reduced = beta * window
        w_max = max(reduced, window * (1 + beta) / 2 if window < before else window)
        k_s = math.cbrt((w_max - reduced) / c) - rtt_s
        t_s = max(k_s, rtt_s)
        step = 1.0
        while abs(step) > 1e-6:  # Newton's method for the time at which `count` packets are sent.
            sent = (w_max * t_s + c / 4 * ((t_s - k_s) ** 4 - k_s**4)) / rtt_s
            step = (sent - count) * rtt_s / (w_max + c * (t_s - k_s) ** 3)
            t_s = max(1e-6, t_s - step)
        before, window = window, w_max + c * (t_s - k_s) ** 3
        packets = packets + count
        time = time + t_s
    return packets / time


@pytest.mark.sample("0.4-0.0001")
@pytest.mark.parametrize(
    ("rtt_s", "loss"),
    [
        (0.4, 1e-4),
        pytest.param(0.1, 3e-5, marks=pytest.mark.slow),
        pytest.param(0.1, 1e-5, marks=pytest.mark.slow),
        pytest.param(0.2, 3e-5, marks=pytest.mark.slow),
    ],
)
def test_cubic_throughput_follows_rfc_9438_under_random_loss(
    rtt_s: float, loss: float, tmp_path: Path
) -> None:
    """The parameters are outside the Reno-friendly region.

    With 250 losses the standard deviation is 6.3%, so one seed in 700 exceeds the tolerance. The
    mean of eight seeds is within 1%. Periodic losses (RFC 9438, 5.1) would give 13% less.
    """
    expected = MSS * predict_cubic_packets_per_s(rtt_s, loss)
    duration_s = 250 / loss * MSS / expected
    record = simulate_transfers(
        tmp_path, make_endless_transfer("cubic"), rtt_s=rtt_s, loss=loss, duration_s=duration_s
    )
    assert compute_goodput_bytes_per_s(record, duration_s) == pytest.approx(expected, rel=0.20)
    assert compute_goodput_bytes_per_s(record, duration_s) > 1.2 * MSS / rtt_s * math.sqrt(
        1.5 / loss
    )


#: Small background requests that break up the phase effects of identical hosts at a tail-drop queue
#: (Floyd and Jacobson, "On traffic phase effects in packet-switched gateways", 1991).
BACKGROUND_REQUESTS = (
    "\n  mice: {from: src, to: dst, rate: 100/s, request_size: 10KB, response_size: 100B}"
)


@pytest.mark.sample(every=4)
@pytest.mark.parametrize("control", ["cubic", "reno", "bbr"])
@pytest.mark.parametrize("flows", [2, 5, 16])
def test_flows_with_equal_rtt_share_link_fairly(control: str, flows: int, tmp_path: Path) -> None:
    """Jain's fairness index exceeds 0.95 with a buffer of one bandwidth-delay product (BDP)."""
    rate, rtt, duration_s = 2e8, 0.02, 120
    load = "\n".join(
        (
            f"  f{k}: {{from: src, to: dst, bulk: 4TiB, start: {k}ms, "
            f"connection: {{congestion: {control}}}}}"
        )
        for k in range(flows)
    )
    record = simulate_transfers(
        tmp_path,
        load + BACKGROUND_REQUESTS,
        rate_bps=rate,
        rtt_s=rtt,
        buffer_bytes=rate / 8 * rtt,
        duration_s=duration_s,
    )
    shares = [compute_goodput_bytes_per_s(record, duration_s, f"f{k}") for k in range(flows)]
    assert sum(shares) ** 2 / (flows * sum(x * x for x in shares)) > 0.95
    assert sum(shares) * 8 > 0.92 * rate * MSS / FRAME_BYTES


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(("rtt_s", "duration_s"), [(0.02, 120), (0.1, 1000)])
@pytest.mark.parametrize("share", [0.25, 0.5, 1, 2])
def test_reno_link_utilization_depends_on_buffer_size(
    rtt_s: float, duration_s: float, share: float, tmp_path: Path
) -> None:
    """With a buffer of b BDPs, the window oscillates between (1 + b) / 2 and 1 + b BDPs.

    Utilization is 3/4 (1 + b)^2 / (1 + b + b^2) for b < 1, and 1 above (Villamizar and Song,
    1994). The formula ignores that a GSO skb needs its buffer space all at once.
    """
    rate = 1e8
    record = simulate_transfers(
        tmp_path,
        make_endless_transfer("reno"),
        rate_bps=rate,
        rtt_s=rtt_s,
        buffer_bytes=share * rate / 8 * rtt_s,
        duration_s=duration_s,
    )
    expected_utilization = 0.75 * (1 + share) ** 2 / (1 + share + share**2) if share < 1 else 1.0
    goodput = compute_goodput_bytes_per_s(record, duration_s) * 8 / (rate * MSS / FRAME_BYTES)
    assert goodput == pytest.approx(expected_utilization, rel=0.10)
    assert goodput <= 1


@pytest.mark.parametrize("rtt_s", [0.002, 0.02, 0.1])
@pytest.mark.parametrize("control", ["cubic", "bbr"])
def test_single_flow_saturates_link_at_any_rtt(control: str, rtt_s: float, tmp_path: Path) -> None:
    """CUBIC backs off to 0.7 (1 + b) BDPs, so a buffer of b = 0.5 is enough.

    BBR needs even less, but spends 200 ms of every 10 s probing the minimum RTT.
    """
    rate = 1e8
    duration_s = 20 + 2000 * rtt_s
    buffer_bytes = max(0.5 * rate / 8 * rtt_s, 45 * FRAME_BYTES)  # At least one GSO skb.
    record = simulate_transfers(
        tmp_path,
        make_endless_transfer(control),
        rate_bps=rate,
        rtt_s=rtt_s,
        buffer_bytes=buffer_bytes,
        duration_s=duration_s,
    )
    assert compute_goodput_bytes_per_s(record, duration_s) * 8 > 0.95 * rate * MSS / FRAME_BYTES


@pytest.mark.parametrize("control", ["cubic", "reno"])
@pytest.mark.parametrize("rounds", [1, 2, 3, 5, 7])
def test_slow_start_doubles_the_window_each_round_trip(
    control: str, rounds: int, tmp_path: Path
) -> None:
    """Sending 10 (2^n - 1) packets takes n + 0.5 RTTs, and one more byte takes another RTT.

    That is one RTT for the handshake, n - 1 for ACKs and half an RTT for the last window, plus
    the serialization time at 10 Gbit/s. In long transfers, the ACK of a last odd segment is
    delayed by 40 ms.
    """
    rtt = 0.08
    slack_s = 0.04 if rounds > 5 else 1e-4
    for extra in (0, 1):
        size = 10 * (2**rounds - 1) * MSS + extra
        load = (
            f"  copy: {{from: src, to: dst, bulk: {size}B, connection: {{congestion: {control}}}}}"
        )
        log = simulate_transfers(tmp_path, load, rtt_s=rtt, duration_s=2).workloads["copy"].log
        duration_s = (log.finish_ps[0] - log.start_ps[0]) / 1e12
        expected = rtt * (1 + (rounds - 1 + extra) + 0.5)
        assert (
            expected <= duration_s <= expected + 2.5 * size * FRAME_BYTES / MSS * 8 / 1e10 + slack_s
        )


def test_incast_collapses_with_small_buffer_but_not_with_large_one(tmp_path: Path) -> None:
    """Forty senders start at once, and a small buffer loses entire initial windows.

    Those senders stall for the minimum RTO of 200 ms (Phanishayee et al., 2008). With a buffer
    for all data, the transfer runs at the port's rate.
    """
    flows = 40
    size = 256 * 1024
    rate = 1e9
    load = f"  copy: {{from: src, to: dst, bulk: {flows * size}B, flows: {flows}}}"
    ideal = flows * size * FRAME_BYTES / MSS * 8 / rate
    duration_s = {}
    for buffer_bytes in (32 * 1024, flows * size * 2):
        log = (
            simulate_transfers(
                tmp_path, load, rate_bps=rate, rtt_s=1e-4, buffer_bytes=buffer_bytes, duration_s=30
            )
            .workloads["copy"]
            .log
        )
        assert (log.outcome == 0).all()
        duration_s[buffer_bytes] = (log.finish_ps.max() - log.start_ps.min()) / 1e12
    small, large = duration_s.values()
    assert ideal < large < 1.05 * ideal + 0.001
    assert small > 0.2 > 2 * ideal


def test_bbr_sustains_throughput_under_loss_while_cubic_collapses(tmp_path: Path) -> None:
    """BBR loses little more than the dropped packets (Cardwell et al., 2016, figure 8)."""
    rate, rtt, duration_s = 2e8, 0.04, 40
    max_goodput = rate / 8 * MSS / FRAME_BYTES
    goodput = {
        (control, loss): compute_goodput_bytes_per_s(
            simulate_transfers(
                tmp_path,
                make_endless_transfer(control),
                rate_bps=rate,
                rtt_s=rtt,
                loss=loss,
                duration_s=duration_s,
            ),
            duration_s,
        )
        for control in ("bbr", "cubic")
        for loss in (0.001, 0.01, 0.05)
    }
    assert goodput["bbr", 0.001] > 0.95 * max_goodput
    assert goodput["bbr", 0.01] > 0.92 * max_goodput
    assert goodput["bbr", 0.05] > 0.85 * max_goodput
    assert goodput["cubic", 0.01] < 0.1 * max_goodput


def test_bbr_saturates_link_without_filling_buffer(tmp_path: Path) -> None:
    """BBR has one to two BDPs in flight and queues less than one; CUBIC fills the buffer."""
    rate, rtt, duration_s = 1e8, 0.02, 30
    product_ps = rtt * 1e12
    waits = {}
    for control in ("bbr", "cubic"):
        record = simulate_transfers(
            tmp_path,
            make_endless_transfer(control),
            rate_bps=rate,
            rtt_s=rtt,
            buffer_bytes=10 * rate / 8 * rtt,
            duration_s=duration_s,
        )
        assert compute_goodput_bytes_per_s(record, duration_s) * 8 > 0.95 * rate * MSS / FRAME_BYTES
        port = record.resources["switch/b-1"]
        waits[control] = port.wait_sum_ps / port.waits
    assert waits["bbr"] < product_ps < 3 * product_ps < waits["cubic"]
