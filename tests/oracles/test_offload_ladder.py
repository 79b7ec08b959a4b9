"""What offloads, jumbo frames and steering save, against published measurements of one flow and of one receiving core."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.path.stage import PacketStage, StageContext
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import ROOT, scenario_from
from tests.packets import Packets

SECONDS = 0.05

TEXT = """netsim: 1
duration: 50ms
warmup: 50ms
nodes:
  a: {{role: manager, cores: {cores}, profile: skylake.yaml, nic: {{rate: 100Gbit, mtu: {mtu}, ring: 8192, offloads: [{offloads}]}}}}
  b: {{cores: {cores}, profile: skylake.yaml, nic: {{rate: 100Gbit, mtu: {mtu}, ring: 8192, offloads: [{offloads}]}}}}
fabric: {{latency: 1us, buffer: 16MiB}}
networks: {{over: {{driver: overlay}}}}
services:
  src: {{networks: [{network}], placement: {{constraints: [node.role == manager]}}, work: {{cpu: 0s}}}}
  dst: {{networks: [{network}], placement: {{constraints: [node.role == worker]}}, work: {{cpu: 0s}}}}
load: {{copy: {{from: src, to: dst, bulk: 4TiB}}}}
"""
SUMS, TSO_GRO = "tx-checksum, rx-checksum", "tx-checksum, rx-checksum, tso, gro"

#: Gbit/s for each core that the receiver uses: Cai et al., Understanding Host Network Stack Overheads, SIGCOMM 2021, as its artefact prints them.
LADDER = {
    "none": (4.78, 1500, SUMS),
    "TSO, GRO": (14.98, 1500, TSO_GRO),
    "jumbo": (25.9, 9000, SUMS),
    "TSO, GRO, jumbo": (27.6, 9000, TSO_GRO),
    "TSO, GRO, aRFS": (28.3, 1500, f"{TSO_GRO}, rfs"),
    "jumbo, aRFS": (40.8, 9000, f"{SUMS}, rfs"),
    "all": (41.2, 9000, f"{TSO_GRO}, rfs"),
}


def run(folder: Path, mtu: int, offloads: str, network: str = "host", cores: int = 8) -> RunRecord:
    profile = (ROOT / "scenarios/profiles/skylake.yaml").read_text(encoding="utf-8")
    (folder / "skylake.yaml").write_text(profile)
    scenario = scenario_from(
        TEXT.format(mtu=mtu, offloads=offloads, network=network, cores=cores), folder
    )
    return run_to_completion(
        DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    )


def goodput(record: RunRecord) -> float:
    """Gbit/s."""
    return record.workloads["copy"].goodput_bytes_in_period * 8 / SECONDS / 1e9


def cores(record: RunRecord, node: str) -> float:
    """How many of a node's cores were busy, in the mean."""
    return sum(s.busy_ps for n, s in record.resources.items() if n.startswith(f"{node}/cpu")) / (
        SECONDS * PS_PER_S
    )


@pytest.mark.parametrize("row", LADDER)
def test_each_step_of_the_ladder(row: str, tmp_path: Path) -> None:
    """Within 15 %. The profile was fitted to the first two; the other five follow."""
    published, mtu, offloads = LADDER[row]
    record = run(tmp_path, mtu, offloads)
    assert goodput(record) / cores(record, "b-1") == pytest.approx(published, rel=0.15)


def test_the_rows_that_were_fitted_are_full_where_the_real_ones_are(tmp_path: Path) -> None:
    """26.6 and 9.01 Gbit/s within 5 %: in both the receiving core is full and the reading one is not."""
    for row, measured in (("TSO, GRO", 26.6), ("none", 9.01)):
        record = run(tmp_path, *LADDER[row][1:])
        assert goodput(record) == pytest.approx(measured, rel=0.05)
        busy = sorted(
            s.busy_ps / (SECONDS * PS_PER_S)
            for n, s in record.resources.items()
            if n.startswith("b-1/cpu")
        )
        assert busy[-1] > 0.99
        assert 0.6 < busy[-2] < 0.95
        assert busy[-3] < 0.01


def test_what_a_card_needs_for_an_overlay(tmp_path: Path) -> None:
    """Under VXLAN, TSO of plain packets is none: the kernel cuts, as for a card without TSO. Without checksums on receipt there is
    no GRO, whatever the card says."""
    tunnel = run(tmp_path, 1500, f"{TSO_GRO}, udp-tunnel-tso", "over")
    plain = run(tmp_path, 1500, TSO_GRO, "over")
    assert cores(plain, "a-1") / goodput(plain) > 1.5 * cores(tunnel, "a-1") / goodput(tunnel)
    unsummed = run(tmp_path, 1500, "tx-checksum, tso, gro, udp-tunnel-tso", "over")
    unmerged = run(tmp_path, 1500, f"{SUMS}, tso, udp-tunnel-tso", "over")
    assert goodput(unsummed) == goodput(unmerged) < 0.5 * goodput(tunnel)


def test_on_one_core_nothing_is_crossed(tmp_path: Path) -> None:
    """A node of one core receives and reads on that, steered or not."""
    one, steered = (run(tmp_path, 9000, f"{TSO_GRO}{more}", cores=1) for more in ("", ", rfs"))
    assert goodput(one) == goodput(steered) == pytest.approx(41.2, rel=0.15)


#: Busy share of a core that drops packets of 64 B in iptables' raw table, by offered packets in millions a second: Hoiland-Jorgensen
#: et al., The eXpress Data Path, CoNEXT 2018, benchmark 01.
XDP_RAW = {0.25: 0.21, 0.5: 0.302, 1: 0.426, 2: 0.596, 3: 0.708, 5: 1.0}
MODERATION = "stages: {irq.moderation: {fixed: 4000}}"


@pytest.mark.parametrize("mpps", XDP_RAW)
def test_a_packet_costs_less_the_more_there_are(mpps: float) -> None:
    """198 ns a packet, and interrupts of 800 ns that a card raises every 4 us at the most and not while its core polls:
    within 20 % of each measured share, over a factor of four in the cost of a packet."""
    text = "netsim: 1\nduration: 1s\nwarmup: 0s\nnodes: {n: {role: manager, cores: 1, profile: packets.yaml}}\n"
    stage = PacketStage(
        "nic.rx",
        "n-1",
        StageContext.SOFTIRQ,
        "n-1/cpu",
        per_packet_ps=198_000,
        cold_start_ps=800_000,
    )
    found, gap, count = Packets(text, [stage], profile=MODERATION), round(1e6 / mpps), 5000
    for k in range(count):
        found.send(k * gap, 18)
    found.run(PS_PER_S)
    busy = found.records()["n-1/cpu0"].busy_ps / (count * gap)
    assert busy == pytest.approx(XDP_RAW[mpps], rel=0.2)
