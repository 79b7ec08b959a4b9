"""The limits of NICs, switch buffers and receive rings, on a few packets that are timed by hand."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.stage import PacketStage, StageExecutionContext
from tests.helpers import SECOND_PS, load_scenario_text, simulate_with_log
from tests.packets import PacketHarness

US_PS = 10**6
NODES = """netsim: 1
duration: 100s
warmup: 0s
nodes: {m: {role: manager, count: 3, cores: 4, profile: packets.yaml, nic: {rate: 1Gbit, %s}}}
fabric: {%s}
"""
NIC = "m-1/eth0.tx"
PORTS = ("switch/m-1", "switch/m-2", "switch/m-3")
#: A byte takes 8 ns on the wire, and earning the credit for it takes 100 ns.
BURST = "qdisc: pfifo_fast, burst: {baseline: 80Mbit, credit: 100kB}"


def make_link(resource: str) -> PacketStage:
    stage = "nic.tx" if resource == NIC else "switch"
    return PacketStage(stage, "m-1", StageExecutionContext.LINK, resource)


def make_softirq(stage: str, cost_ps: int, rps_mode: int = 0) -> PacketStage:
    context = StageExecutionContext.SOFTIRQ
    return PacketStage(stage, "m-2", context, "m-2/cpu", per_packet_ps=cost_ps, rps_mode=rps_mode)


def send(lab: PacketHarness, at_us: int, count: int, size_bytes: int, **options: int) -> None:
    for _ in range(count):
        lab.send(at_us * US_PS, size_bytes, **options)


def get_idle_at_us(lab: PacketHarness, resource: str) -> float:
    return lab.get_link(resource).busy_until_ps / US_PS


def test_burstable_nic_falls_to_its_baseline_and_refills_its_credit_up_to_the_maximum() -> None:
    lab = PacketHarness(NODES % (BURST, ""), [make_link(NIC), make_link(PORTS[1])])

    # The last frame waits for the bytes beyond the credit, and then takes 240 us on each link.
    for at_us, count, credit in ((0, 5, 100_000), (9000, 2, 40_000), (90_000, 4, 100_000)):
        send(lab, at_us, count, 30_000)
        lab.run((at_us + 8000) * US_PS)
        start_us = at_us + (count * 30_000 - credit) / 10
        assert get_idle_at_us(lab, NIC) == pytest.approx(start_us + 240, abs=1)
        assert get_idle_at_us(lab, PORTS[1]) == pytest.approx(start_us + 480, abs=1)
    assert lab.get_link(NIC).credit_exhausted_at_ps == 3 * 240 * US_PS


@pytest.mark.parametrize(("size_bytes", "each_us"), [(100, 10), (1500, 12)])
def test_packet_rate_limit_slows_only_small_frames(size_bytes: int, each_us: int) -> None:
    lab = PacketHarness(NODES % ("qdisc: pfifo_fast, pps: 100000/s", ""), [make_link(NIC)])

    send(lab, 0, 7, size_bytes)
    lab.run(SECOND_PS)

    assert get_idle_at_us(lab, NIC) == 7 * each_us


def test_switch_port_drops_the_frames_that_do_not_fit_its_buffer() -> None:
    lab = PacketHarness(NODES % ("", "buffer: 10500B"), [make_link(PORTS[0])])

    send(lab, 0, 14, 1000)
    lab.run(SECOND_PS)

    assert (lab.count_drops(), get_idle_at_us(lab, PORTS[0])) == (4, 10 * 8)


def test_busy_ports_share_the_buffer_of_their_switch_and_give_it_back() -> None:
    """Each of N busy ports holds alpha B / (1 + N alpha) (Choudhury and Hahne, 1998, eq. 2)."""
    lab = PacketHarness(NODES % ("", "buffer: 30000B, alpha: 2"), *([make_link(x)] for x in PORTS))

    for _ in range(15):
        for index in (0, 1):
            lab.send(0, 1000, path_index=index)
        lab.run(1)
    shared = [lab.get_link(name).backlog_bytes for name in PORTS]
    send(lab, 1000, 25, 1000, path_index=2)
    lab.run(1000 * US_PS + 1)

    assert shared == [12_000, 12_000, 0]
    assert lab.get_link(PORTS[2]).backlog_bytes == 20_000


def test_receive_ring_drops_the_packets_beyond_its_size() -> None:
    lab = PacketHarness(NODES % ("rx_queues: 1, ring: 16", ""), [make_softirq("nic.rx", US_PS)])

    send(lab, 0, 25, 100)
    lab.run(SECOND_PS)

    assert lab.count_drops() == 9


def test_rps_hands_each_flow_to_the_backlog_of_its_own_core() -> None:
    stages = [
        make_softirq("nic.rx", 1000),
        make_softirq("rps.backlog", 1, rps_mode=1),
        make_softirq("ip.recv", 5 * US_PS),
    ]
    text = NODES % ("rx_queues: 1, offloads: [rps]", "")
    lab = PacketHarness(text, stages, profile="kernel: {netdev_max_backlog: 6}")

    send(lab, 0, 4, 100, flow_hash=2 << 8)
    send(lab, 0, 9, 100, flow_hash=3 << 8)
    lab.run(SECOND_PS)

    records = lab.collect_resources()
    assert {name: each.drops for name, each in records.items() if each.drops} == {"m-2/backlog3": 3}
    assert [round(records[f"m-2/cpu{k}"].busy_ps / US_PS) for k in range(4)] == [0, 0, 20, 30]


def test_full_fq_codel_drops_from_its_longest_flow() -> None:
    """Its 32 MiB hold 16 of these frames, and an overflow drops half of the longest queue."""
    size_bytes = 2 << 20
    lab = PacketHarness(NODES % ("qdisc: fq_codel", ""), [make_link(NIC)])

    # The first two frames go to the ring, and the last one is the 17th in the queue.
    for at_us, (count, flow) in enumerate([(2, 1), (12, 2), (4, 3), (1, 4)]):
        send(lab, at_us, count, size_bytes, flow_hash=flow * 0x0101_0101_0101)
    lab.run(10 * US_PS)

    assert (lab.count_drops(), lab.get_link(NIC).qdisc_skbs) == (6, 11)


TRANSFER = """netsim: 1
duration: 400ms
warmup: 0s
nodes: {m: {role: manager, profile: zero.yaml, nic: {rate: 1Gbit}}}
outside: {rtt: 1ms}
containers: {web: {node: m-1, ports: ['80:80']}}
load: {copy: {from: web, to: outside, bulk: 4GiB}}
"""
FROM_OUTSIDE = {"load.copy.from": "outside", "load.copy.to": "web:80"}


@pytest.mark.parametrize(
    ("settings", "bytes_per_s"),
    [
        ({"nodes.m.nic.pps": "5000/s"}, 5000 * 1448),
        ({"nodes.m.nic.flow_rate": "80Mbit"}, 1e7 * 1448 / 1538),
        ({"outside.rate": "40Mbit", "outside.buffer": "30kB"} | FROM_OUTSIDE, 5e6 * 1448 / 1538),
    ],
)
def test_bulk_transfer_fills_the_tightest_limit(
    settings: dict[str, str], bytes_per_s: float, tmp_path: Path
) -> None:
    record = simulate_with_log(load_scenario_text(TRANSFER, tmp_path, settings))

    # Slow start and the recovery from its losses take a few of the 400 round trips. A limit
    # delays only what follows the first buffer, which is less than 1% of the data.
    assert 0.9 < record.workloads["copy"].goodput_bytes_in_period / (0.4 * bytes_per_s) < 1.01


DOWNLOADS = """netsim: 1
duration: 350ms
warmup: 0s
start: cold
nodes:
  fast: {role: manager, profile: zero.yaml, nic: {rate: 10Gbit}}
  slow: {profile: zero.yaml, nic: {rate: 100Mbit}}
containers: {client: {node: slow-1, networks: [host]}, server: {node: fast-1, networks: [host]}}
load:
  x: {from: client, to: server, rate: {constant: 10/s}, response_size: 14480B, connection: new}
"""


@pytest.mark.parametrize(("frames", "has_drops"), [(11, False), (7, True)])
def test_port_keeps_the_head_of_a_window_that_overflows_it(
    frames: int, tmp_path: Path, *, has_drops: bool
) -> None:
    """The ten frames of a response take 1.2 ms. A retransmission timeout would take 200 ms."""
    settings = {"fabric.buffer": f"{frames * 1538}B"}

    record = simulate_with_log(load_scenario_text(DOWNLOADS, tmp_path, settings))

    log = record.workloads["x"].log
    port = record.resources["switch/slow-1"]
    assert (log.outcome.tolist(), port.drops > 0) == ([0, 0, 0], has_drops)
    assert 3 * 10 * 1538 <= port.bytes_sent < 3 * 12 * 1538
    assert all(1.2e9 < each < 20e9 for each in log.finish_ps - log.start_ps)


@pytest.mark.parametrize(("congestion", "low", "high"), [("bbr", 0.7, 1), ("cubic", 0.1, 0.55)])
def test_only_bbr_fills_a_link_with_random_loss(
    congestion: str, low: float, high: float, tmp_path: Path
) -> None:
    """The path holds 32 packets. At 2% loss, Mathis's formula gives a window of about 9."""
    settings = FROM_OUTSIDE | {
        "duration": "2s",
        "outside": {"rtt": "20ms", "rate": "20Mbit", "loss": "2%"},
        "load.copy.connection": {"pool": 1, "congestion": congestion},
    }

    record = simulate_with_log(load_scenario_text(TRANSFER, tmp_path, settings))

    assert (
        low < record.workloads["copy"].goodput_bytes_in_period / (2 * 2.5e6 * 1448 / 1538) <= high
    )
