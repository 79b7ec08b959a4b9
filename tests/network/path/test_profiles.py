"""Host profiles: how they are read, and what follows from a kernel's version and from a card that nobody described."""

from __future__ import annotations

import copy
import json
import pickle
from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.network.linux.host_profile import load_profile
from netsim.network.linux.sysctl import parse_kernel_version
from netsim.network.path.reachability import resolve_target
from netsim.network.path.routes import request_path
from netsim.scenario import ScenarioError
from tests.helpers import ROOT, scenario_from

NODES = """netsim: 1
nodes:
  vm: {{role: manager, count: 3, cores: 4{card}}}
{machines}networks: {{lan: {{attachable: true}}}}
services: {{web: {{networks: [lan], ports: ["8080:80"], placement: {{constraints: [node.hostname == vm-2]}}}}}}
containers:
  a: {{node: vm-1, networks: [lan]}}
  b: {{node: vm-2, networks: [lan], ports: ["81:80"]}}
"""
HYPERVISOR = "hypervisors: {host: {cores: 8, nodes: [vm-*]}}\n"


@pytest.mark.parametrize(
    ("written", "read"),
    [
        ("5.10", (5, 10, 0)),
        ("5.1", (5, 1, 0)),
        ('"5.10"', (5, 10, 0)),
        ("6", (6, 0, 0)),
        ("6.18", (6, 18, 0)),
        ("5.10.191", (5, 10, 191)),
        ("5.10.", None),
        ("6.1-rc3", None),
        ("yes", None),
        ("2.6", None),
    ],
)
def test_a_version_is_read_as_it_is_written(
    written: str, read: tuple[int, int, int] | None, tmp_path: Path
) -> None:
    """To YAML 5.10 and 5.1 are the same number."""
    (tmp_path / "k.yaml").write_text(f"name: k\nbase: stock\nkernel: {{version: {written}}}\n")
    if read is None:
        with pytest.raises(
            ScenarioError, match=r"kernel.version: expected a version (like 6\.1 or|from 3 to)"
        ):
            load_profile("k.yaml", tmp_path)
        return
    version = load_profile("k.yaml", tmp_path).kernel["version"]
    assert (
        parse_kernel_version(version)
        == parse_kernel_version(pickle.loads(pickle.dumps(version)))
        == parse_kernel_version(copy.copy(version))
        == read
    )


def test_a_groups_kernel_has_the_settings_of_its_time(tmp_path: Path) -> None:
    """d532bcd0b269 (5.15) made conntrack's table larger, c73e5807e4f6 (4.20) what TCP may have in its host's queues."""
    (tmp_path / "k.yaml").write_text(
        "name: k\nbase: stock\nkernel: {nf_conntrack_buckets: 131072}\n"
    )
    written = {
        "a": "4.19",
        "b": "5.10",
        "c": "5.15",
        "d": "6.1.0-18-amd64",
        "e": "5.10, profile: k.yaml",
    }
    groups = ", ".join(
        f"{name}: {{role: manager, kernel: {kernel}}}" for name, kernel in written.items()
    )
    nodes = build_model(scenario_from(f"netsim: 1\nnodes: {{{groups}}}\n", tmp_path)).nodes
    found = {
        node.group: (
            str(node.profile.kernel["version"]),
            node.profile.kernel["nf_conntrack_buckets"],
            node.profile.kernel["tcp_limit_output_bytes"],
        )
        for node in nodes.values()
    }
    assert found == {
        "a": ("4.19", 65536, 262144),
        "b": ("5.10", 65536, 1048576),
        "c": ("5.15", 262144, 1048576),
        "d": ("6.1", 262144, 1048576),
        "e": ("5.10", 131072, 1048576),  # what the profile sets itself stays
    }


@pytest.mark.parametrize(
    ("kernel", "told"), [("4.11", False), ("4.12", True), ("4.13", True), ("4.14", False)]
)
def test_kernels_that_lose_large_units_of_encrypted_overlays_are_named(
    kernel: str, told: bool, tmp_path: Path
) -> None:
    """113 MB/s became 262 kB/s with 4.13.9 (coreos/bugs#2294); 73b9fc49b4c0 mended it in 4.14."""
    text = f"""netsim: 1
nodes: {{n: {{role: manager, count: 2, kernel: {kernel}}}}}
networks: {{safe: {{encrypted: true}}, open: {{}}}}
services: {{web: {{networks: [safe, open], mode: global}}}}
"""
    limits = [
        one
        for one in check_limits(build_model(scenario_from(text, tmp_path)))
        if one.id == "encrypted-gso"
    ]
    assert [one.where for one in limits] == (["safe from n-1"] if told else [])


@pytest.mark.parametrize(
    ("machines", "card", "cut"),
    [
        ("", "", False),
        (HYPERVISOR, "", True),
        (
            HYPERVISOR,
            ", nic: {offloads: [tso, gro, rx-checksum, tx-checksum, udp-tunnel-tso]}",
            False,
        ),
    ],
)
def test_a_virtual_card_cuts_nothing_in_a_tunnel_unless_it_is_said_to(
    machines: str, card: str, cut: bool, tmp_path: Path
) -> None:
    """moby#37214: 19.3 Gbit/s between two virtual machines, 3.25 over the overlay."""
    model = build_model(scenario_from(NODES.format(machines=machines, card=card), tmp_path))
    stages = {
        stage.stage
        for stage in request_path(
            model, resolve_target(model, "a", "b"), "a", "b", None, is_new=False
        ).stages
    }
    assert ("gso.segment" in stages) == cut


@pytest.mark.parametrize(
    ("path", "beside", "stages"),
    [
        ("bridge", "veth", ("veth", "bridge")),
        ("routed", "veth", ("veth", "ip.forward")),
        ("tracked", "routed", ("conntrack.hit",)),
        ("dnat", "tracked", ("nat.dnat",)),
        ("snat", "tracked", ("nat.snat",)),
        ("vxlan", "veth", ("vxlan.encap", "vxlan.decap")),
    ],
)
def test_a_packet_alone_takes_what_this_kernel_takes(
    path: str, beside: str, stages: tuple[str, ...]
) -> None:
    """Differences between paths through network namespaces (benchmarks/lab/stages.py), half of them for one way."""
    measured = json.loads((ROOT / "tests/data/lab/stages.json").read_text())["ns"]
    wanted = (measured[path]["datagram"] - measured[beside]["datagram"]) / 2
    costs = [load_profile("stock").cost(stage) for stage in stages]
    assert sum(
        cost.fixed_ps + cost.per_packet_ps + cost.cold_start_ps for cost in costs
    ) / 1000 == pytest.approx(wanted, rel=0.05)


def test_an_ingress_network_cannot_answer_by_another_way(tmp_path: Path) -> None:
    text = NODES.format(machines="", card="").replace(
        "{lan: {", "{door: {ingress: true, options: {dsr: 'true'}}, lan: {"
    )
    with pytest.raises(
        ScenarioError, match="expected an ingress network whose answers pass the node"
    ):
        build_model(scenario_from(text, tmp_path))
