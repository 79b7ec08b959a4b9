"""Tunnels over cards that take less than the overlay thinks: what is told, what is cut, and what a lost fragment costs.

Seen on Linux 6.18 (docs/validation.md): outer packets of 1500 B over cards of 1400 B leave as two fragments each, all of which the
other node puts together, if the inner packets have no DF, so that nobody is told; if they have it, the sender sends less.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.network.path.reachability import resolve_target
from netsim.network.path.routes import reply_path, request_path
from netsim.network.path.stage import PacketPath as Way
from netsim.network.path.stage import StageContext
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion, simulate
from netsim.simulation.dataplane.setup.route import PacketRoute
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import scenario_from

TEXT = """netsim: 1
duration: 2s
warmup: 100ms
nodes: {m: {role: manager, count: 2, cores: 4, profile: PROFILE, nic: {mtu: CARD}}}
networks: {shop: {attachable: true, encrypted: SECRET}}
containers:
  a: {node: m-1, networks: [shop]}
  b: {node: m-2, networks: [shop], work: {cpu: 10us}}
load:
  large: {from: a, to: b, rate: {constant: 50/s}, request_size: 600B, response_size: 100KiB, connection: {pool: 2}}
  small: {from: a, to: b, rate: {constant: 50/s}, request_size: 600B, response_size: 600B, connection: {pool: 2}}
  bulk: {from: a, to: b, bulk: 5MB}
"""


def text(card: int, encrypted: bool = False, version: str = "5.4") -> str:
    return (
        TEXT.replace("PROFILE", f"kernel{version}.yaml")
        .replace("CARD", str(card))
        .replace("SECRET", str(encrypted).lower())
    )


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    for version in ("5.4", "6.1.46"):
        kernel = f"name: k{version}\nbase: stock\nkernel: {{version: {version}}}\n"
        (tmp_path / f"kernel{version}.yaml").write_text(kernel)
    return tmp_path


def way(folder: Path, card: int, encrypted: bool = False, version: str = "5.4") -> Way:
    model = build_model(scenario_from(text(card, encrypted, version), folder))
    return request_path(model, resolve_target(model, "a", "b"), "a", "b", None)


def wires(path: Way) -> set[tuple[int, int | None]]:
    """Into how many frames packets are cut on links, and what stays whole (TCP payload)."""
    return {
        (s.fragments, s.max_payload_bytes) for s in path.stages if s.context == StageContext.LINK
    }


@pytest.mark.parametrize(
    ("card", "encrypted", "version", "mss", "cut"),
    [
        (1500, False, "5.4", 1398, (1, None)),
        (1400, False, "6.1.46", 1298, (1, None)),  # since 5.9 the sender is told
        (1400, False, "5.4", 1398, (2, 1298)),
        (1500, True, "5.4", 1372, (1, None)),
        (1400, True, "5.4", 1372, (2, 1272)),
        (1400, True, "6.1.46", 1298, (2, 1272)),  # told of VXLAN's 50 B, and not of ESP's 26 B
        (576, False, "5.4", 1398, (3, 474)),  # 1480 B behind the first header, at most 552 in each
    ],
)
def test_what_is_told_and_what_is_cut(
    card: int, encrypted: bool, version: str, mss: int, cut: tuple[int, int | None], folder: Path
) -> None:
    path = way(folder, card, encrypted, version)
    assert path.mss_bytes == mss
    assert wires(path) == {cut}
    names = [stage.stage for stage in path.stages]
    assert ("ip.fragment" in names) == ("ip.reassemble" in names) == (cut[0] > 1)


def test_small_packets_stay_whole_and_cost_nothing_more(folder: Path) -> None:
    cut = PacketRoute(way(folder, 1400))
    names = ("ip.fragment", "ip.reassemble")
    of = [
        cost for visit in cut.hops for cost in visit.get_stage_costs(1298, 1)
    ] + cut.compute_send_costs(1298)
    assert {ps for name, ps in of if name in names} == {0}
    of = [
        cost for visit in cut.hops for cost in visit.get_stage_costs(1398, 1)
    ] + cut.compute_send_costs(1398)
    assert all(ps > 0 for name, ps in of if name in names)


def test_what_leaves_a_tunnel_is_merged_again(folder: Path) -> None:
    """A real kernel made 13,134 skbs of 277,106 packets that it had put together, on cards that merge nothing (docs/validation.md)."""
    path = way(folder, 1400)
    names = [stage.stage for stage in path.stages]
    tunnel = names.index("vxlan.decap")
    before, after = path.stages[names.index("nic.rx") + 1 : tunnel + 1], path.stages[tunnel + 1 :]
    assert path.packets_per_rx_batch == 0
    assert {s.fixed_ps for s in before} == {0}
    assert all(s.per_packet_ps for s in before)
    assert {s.per_packet_ps for s in after if s.stage != "tcp.recv"} == {0}
    assert all(s.fixed_ps for s in after)


LAB = """netsim: 1
duration: 60ms
warmup: 20ms
nodes: {m: {role: manager, count: 2, cores: 2, profile: before.yaml, nic: {rate: 100Gbit, mtu: 1400}}}
hypervisors: {hv: {cores: 2, nodes: [m-*]}}
networks: {shop: {driver: overlay, attachable: true}}
containers: {a: {node: m-1, networks: [shop]}, b: {node: m-2, networks: [shop]}}
load: {bulk: {from: a, to: b, bulk: 4TiB, write_size: 128KiB}}
"""


def test_an_overlay_of_fragments_carries_what_was_measured(tmp_path: Path) -> None:
    """2.26 Gbit/s in namespaces of a machine of two cores, within 15 %; nothing of the profile was fitted to it."""
    (tmp_path / "before.yaml").write_text("name: before\nbase: lab\nkernel: {version: 5.4}\n")
    scenario = scenario_from(LAB, tmp_path)
    record = run_to_completion(DataPlane(Topology(scenario, build_model(scenario), 1, 0)))
    assert record.workloads["bulk"].goodput_bytes_in_period * 8 / 0.06 / 1e9 == pytest.approx(
        2.26, rel=0.15
    )


def test_a_card_that_takes_less_than_the_senders_still_drops_fragments(folder: Path) -> None:
    """The first fragment is as large as the sender's card allows."""
    scenario = scenario_from(
        text(1450)
        .replace("count: 2", "count: 1")
        .replace(
            "networks: {shop",
            "  w: {count: 1, cores: 4, profile: kernel5.4.yaml, nic: {mtu: 1400}}\nnetworks: {shop",
        )
        .replace(
            "nodes: {m: {role: manager, count: 1, cores: 4, profile: kernel5.4.yaml, nic: {mtu: 1450}}}",
            "nodes:\n  m: {role: manager, count: 1, cores: 4, profile: kernel5.4.yaml, nic: {mtu: 1450}}",
        )
        .replace("node: m-2", "node: w-1"),
        folder,
    )
    scenario.ignore_limits()
    model = build_model(scenario)
    found = resolve_target(model, "a", "b")
    there = request_path(model, found, "a", "b", None)
    back = reply_path(model, found, "a", "b", None)
    most = [
        [s.max_payload_bytes for s in path.stages if s.stage == "nic.rx"] for path in (there, back)
    ]
    assert most == [[1400 - 102], [None]]


def run(card: int, folder: Path, encrypted: bool) -> RunRecord:
    scenario = scenario_from(text(card, encrypted), folder)
    return simulate(scenario, build_model(scenario), 3, 0, keep_requests=True)


@pytest.mark.parametrize("encrypted", [False, True])
def test_the_wire_carries_the_headers_of_fragments(encrypted: bool, folder: Path) -> None:
    whole, cut = (run(card, folder, encrypted) for card in (1500, 1400))
    for workload in cut.workloads.values():
        assert len(workload.log.outcome)
        assert not workload.log.outcome.any()
    sent, more = (found.resources["m-1/eth0.tx"].bytes_sent for found in (whole, cut))
    packets = -(-5_000_000 // (1372 if encrypted else 1398))
    # Beside bulk a sends nothing that is cut; the last packet of each unit may count as cut though it is not.
    assert 58 * packets * 0.95 <= more - sent <= 58 * packets * 1.05


def test_a_packet_is_lost_with_any_of_its_fragments(folder: Path) -> None:
    """With a loss of p for each frame, packets of two are lost with 1 - (1 - p) ** 2: within four standard deviations."""
    loads = "".join(
        f"  {name}: {{from: a, to: b, rate: {{constant: 2000/s}}, datagram: {size}B}}\n"
        for name, size in (("whole", 500), ("cut", 1400))
    )
    written = text(1400)
    scenario = scenario_from(written[: written.index("load:")] + "load:\n" + loads, folder)
    plane = DataPlane(Topology(scenario, build_model(scenario), 3, 0, keep_requests=True))
    p = 0.1
    plane.apply(
        [
            DataPlaneCommand(
                CommandKind.LINK_STATE,
                "m-2",
                -(10**11),
                link=LinkState(loss=p, direction="receives"),
            )
        ]
    )
    found = run_to_completion(plane).workloads
    for name, share in (("whole", p), ("cut", 1 - (1 - p) ** 2)):
        fates = found[name].log.outcome
        assert np.mean(fates != 0) == pytest.approx(
            share, abs=4 * (share * (1 - share) / len(fates)) ** 0.5
        )
