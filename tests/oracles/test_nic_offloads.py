"""The gains from NIC offloads, jumbo frames and aRFS, compared with published measurements."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.stage import PacketStage, StageExecutionContext
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import REPO_ROOT, load_scenario_text
from tests.packets import PacketHarness
from tests.simulation.dataplane.planes import run_to_completion

pytestmark = pytest.mark.slow

DURATION_S = 0.05

SCENARIO_TEMPLATE = """netsim: 1
duration: 50ms
warmup: 50ms
nodes:
  a: {{role: manager, cores: {cores}, profile: skylake.yaml,
    nic: {{rate: 100Gbit, mtu: {mtu}, ring: 8192, offloads: [{offloads}]}}}}
  b: {{cores: {cores}, profile: skylake.yaml,
    nic: {{rate: 100Gbit, mtu: {mtu}, ring: 8192, offloads: [{offloads}]}}}}
fabric: {{latency: 1us, buffer: 16MiB}}
networks: {{over: {{driver: overlay}}}}
services:
  src: {{networks: [{network}], placement: {{constraints: [node.role == manager]}},
    work: {{cpu: 0s}}}}
  dst: {{networks: [{network}], placement: {{constraints: [node.role == worker]}},
    work: {{cpu: 0s}}}}
load: {{copy: {{from: src, to: dst, bulk: 4TiB}}}}
"""
CHECKSUM_OFFLOADS, TSO_GRO = "tx-checksum, rx-checksum", "tx-checksum, rx-checksum, tso, gro"

#: (Gbit/s per busy receiver core, MTU, offloads), from the artifact of Cai et al., "Understanding
#: Host Network Stack Overheads", SIGCOMM 2021.
PUBLISHED_CONFIGURATIONS = {
    "none": (4.78, 1500, CHECKSUM_OFFLOADS),
    "TSO, GRO": (14.98, 1500, TSO_GRO),
    "jumbo": (25.9, 9000, CHECKSUM_OFFLOADS),
    "TSO, GRO, jumbo": (27.6, 9000, TSO_GRO),
    "TSO, GRO, aRFS": (28.3, 1500, f"{TSO_GRO}, rfs"),
    "jumbo, aRFS": (40.8, 9000, f"{CHECKSUM_OFFLOADS}, rfs"),
    "all": (41.2, 9000, f"{TSO_GRO}, rfs"),
}


def simulate_transfer(
    folder: Path, mtu: int, offloads: str, network: str = "host", cores: int = 8
) -> RunRecord:
    profile = (REPO_ROOT / "scenarios/profiles/skylake.yaml").read_text(encoding="utf-8")
    (folder / "skylake.yaml").write_text(profile)
    scenario = load_scenario_text(
        SCENARIO_TEMPLATE.format(mtu=mtu, offloads=offloads, network=network, cores=cores), folder
    )
    return run_to_completion(
        DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    )


def compute_goodput_gbps(record: RunRecord) -> float:
    return record.workloads["copy"].goodput_bytes_in_period * 8 / DURATION_S / 1e9


def compute_busy_cores(record: RunRecord, node: str) -> float:
    """Return the mean number of busy cores on a node."""
    return sum(s.busy_ps for n, s in record.resources.items() if n.startswith(f"{node}/cpu")) / (
        DURATION_S * PS_PER_S
    )


@pytest.mark.parametrize("row", PUBLISHED_CONFIGURATIONS)
def test_throughput_per_core_matches_published_value(row: str, tmp_path: Path) -> None:
    """The profile was fitted to the first two configurations; the other five are predictions."""
    published, mtu, offloads = PUBLISHED_CONFIGURATIONS[row]
    record = simulate_transfer(tmp_path, mtu, offloads)
    assert compute_goodput_gbps(record) / compute_busy_cores(record, "b-1") == pytest.approx(
        published, rel=0.15
    )


def test_fitted_configurations_saturate_softirq_core_as_published(tmp_path: Path) -> None:
    """The core that handles softirq is saturated, and the core of the reading thread is not."""
    for row, measured in (("TSO, GRO", 26.6), ("none", 9.01)):
        record = simulate_transfer(tmp_path, *PUBLISHED_CONFIGURATIONS[row][1:])
        assert compute_goodput_gbps(record) == pytest.approx(measured, rel=0.05)
        busy = sorted(
            s.busy_ps / (DURATION_S * PS_PER_S)
            for n, s in record.resources.items()
            if n.startswith("b-1/cpu")
        )
        assert busy[-1] > 0.99
        assert 0.6 < busy[-2] < 0.95
        assert busy[-3] < 0.01


def test_overlay_needs_tunnel_tso_and_rx_checksum_offload(tmp_path: Path) -> None:
    """Plain TSO does not apply to VXLAN packets, and GRO does not work without rx-checksum."""
    tunnel = simulate_transfer(tmp_path, 1500, f"{TSO_GRO}, udp-tunnel-tso", "over")
    plain = simulate_transfer(tmp_path, 1500, TSO_GRO, "over")
    assert compute_busy_cores(plain, "a-1") / compute_goodput_gbps(
        plain
    ) > 1.5 * compute_busy_cores(tunnel, "a-1") / compute_goodput_gbps(tunnel)
    no_rx_checksum = simulate_transfer(
        tmp_path, 1500, "tx-checksum, tso, gro, udp-tunnel-tso", "over"
    )
    no_gro = simulate_transfer(tmp_path, 1500, f"{CHECKSUM_OFFLOADS}, tso, udp-tunnel-tso", "over")
    assert (
        compute_goodput_gbps(no_rx_checksum)
        == compute_goodput_gbps(no_gro)
        < 0.5 * compute_goodput_gbps(tunnel)
    )


def test_rfs_has_no_effect_on_single_core_node(tmp_path: Path) -> None:
    unsteered, steered = (
        simulate_transfer(tmp_path, 9000, f"{TSO_GRO}{more}", cores=1) for more in ("", ", rfs")
    )
    assert (
        compute_goodput_gbps(unsteered)
        == compute_goodput_gbps(steered)
        == pytest.approx(41.2, rel=0.15)
    )


#: Utilization of a core that drops 64-byte packets in the iptables raw table, by offered Mpps
#: (Hoiland-Jorgensen et al., "The eXpress Data Path", CoNEXT 2018, benchmark 01).
UTILIZATION_BY_MPPS = {0.25: 0.21, 0.5: 0.302, 1: 0.426, 2: 0.596, 3: 0.708, 5: 1.0}
IRQ_MODERATION_PROFILE = "stages: {irq.moderation: {fixed: 4000}}"


@pytest.mark.parametrize("mpps", UTILIZATION_BY_MPPS)
def test_cpu_time_per_packet_falls_with_packet_rate_as_published(mpps: float) -> None:
    """A packet costs 198 ns and an interrupt 800 ns.

    The NIC raises at most one interrupt every 4 us, and none while its core is polling.
    """
    text = (
        "netsim: 1\nduration: 1s\nwarmup: 0s\nnodes: {n: {role: manager, cores: 1, "
        "profile: packets.yaml}}\n"
    )
    stage = PacketStage(
        "nic.rx",
        "n-1",
        StageExecutionContext.SOFTIRQ,
        "n-1/cpu",
        per_packet_ps=198_000,
        cold_start_ps=800_000,
    )
    harness = PacketHarness(text, [stage], profile=IRQ_MODERATION_PROFILE)
    gap = round(1e6 / mpps)
    count = 5000
    for k in range(count):
        harness.send(k * gap, 18)
    harness.run(PS_PER_S)
    busy = harness.collect_resources()["n-1/cpu0"].busy_ps / (count * gap)
    assert busy == pytest.approx(UTILIZATION_BY_MPPS[mpps], rel=0.2)
