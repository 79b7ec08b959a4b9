"""Tests of host profiles, kernel versions and the default offloads of virtual NICs."""

from __future__ import annotations

import copy
import json
import pickle
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.host_profile import load_profile
from netsim.network.linux.sysctl import parse_kernel_version
from netsim.network.path.reachability import determine_how_target_is_reached
from netsim.network.path.routes import build_request_packet_path
from netsim.scenario import ScenarioError
from netsim.scenario.schema.targets import Target
from tests.helpers import REPO_ROOT, load_scenario_text

NODES = """netsim: 1
nodes:
  vm: {{role: manager, count: 3, cores: 4{nic}}}
{hypervisors}networks: {{lan: {{attachable: true}}}}
containers:
  a: {{node: vm-1, networks: [lan]}}
  b: {{node: vm-2, networks: [lan], ports: ["81:80"]}}
"""
HYPERVISOR = "hypervisors: {host: {cores: 8, nodes: [vm-*]}}\n"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("5.10", (5, 10, 0)),
        ("5.1", (5, 1, 0)),
        ('"5.10"', (5, 10, 0)),
        ("6", (6, 0, 0)),
        ("6.18", (6, 18, 0)),
        ("5.10.191", (5, 10, 191)),
    ],
)
def test_kernel_version_is_read_from_the_source_text(
    text: str, expected: tuple[int, int, int], tmp_path: Path
) -> None:
    """YAML would parse 5.10 and 5.1 as the same number."""
    (tmp_path / "k.yaml").write_text(f"name: k\nbase: stock\nkernel: {{version: {text}}}\n")

    version = load_profile("k.yaml", tmp_path).kernel["version"]

    for variant in (version, pickle.loads(pickle.dumps(version)), copy.copy(version)):
        assert parse_kernel_version(variant) == expected


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("5.10.", "BAD_VALUE"),
        ("6.1-rc3", "BAD_VALUE"),
        ("yes", "BAD_VALUE"),
        ("2.6", "OUT_OF_RANGE"),
    ],
)
def test_invalid_kernel_version_is_rejected(text: str, code: str, tmp_path: Path) -> None:
    (tmp_path / "k.yaml").write_text(f"name: k\nbase: stock\nkernel: {{version: {text}}}\n")

    with pytest.raises(ScenarioError, match=f"{code} kernel.version"):
        load_profile("k.yaml", tmp_path)


def test_node_group_gets_the_sysctl_defaults_of_its_kernel(tmp_path: Path) -> None:
    """The defaults changed in 4.20 (c73e5807e4f6, TSQ) and 5.15 (d532bcd0b269, conntrack)."""
    (tmp_path / "k.yaml").write_text(
        "name: k\nbase: stock\nkernel: {nf_conntrack_buckets: 131072}\n"
    )
    kernels = {
        "a": "4.19",
        "b": "5.10",
        "c": "5.15",
        "d": "6.1.0-18-amd64",
        "e": "5.10, profile: k.yaml",
    }
    groups = ", ".join(
        f"{name}: {{role: manager, kernel: {kernel}}}" for name, kernel in kernels.items()
    )
    nodes = build_model(load_scenario_text(f"netsim: 1\nnodes: {{{groups}}}\n", tmp_path)).nodes
    settings = {
        node.group: (
            str(node.profile.kernel["version"]),
            node.profile.kernel["nf_conntrack_buckets"],
            node.profile.kernel["tcp_limit_output_bytes"],
        )
        for node in nodes.values()
    }
    assert settings == {
        "a": ("4.19", 65536, 262144),
        "b": ("5.10", 65536, 1048576),
        "c": ("5.15", 262144, 1048576),
        "d": ("6.1", 262144, 1048576),
        "e": ("5.10", 131072, 1048576),  # The profile's own value takes precedence.
    }


@pytest.mark.parametrize(
    ("hypervisors", "nic", "uses_gso"),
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
def test_virtual_nic_lacks_tunnel_tso_by_default(
    hypervisors: str, nic: str, *, uses_gso: bool
) -> None:
    """moby#37214 measured 19.3 Gbit/s between two VMs, and 3.25 Gbit/s over an overlay."""
    model = build_model(loads(NODES.format(hypervisors=hypervisors, nic=nic)))

    path = build_request_packet_path(
        model, determine_how_target_is_reached(model, "a", Target.parse("b")), "a", "b", None
    )

    assert any(stage.stage == "gso.segment" for stage in path.stages) == uses_gso


@pytest.mark.parametrize(
    ("path", "baseline", "stages"),
    [
        ("bridge", "veth", ("veth", "bridge")),
        ("routed", "veth", ("veth", "ip.forward")),
        ("tracked", "routed", ("conntrack.hit",)),
        ("dnat", "tracked", ("nat.dnat",)),
        ("snat", "tracked", ("nat.snat",)),
        ("vxlan", "veth", ("vxlan.encap", "vxlan.decap")),
    ],
)
def test_stock_costs_match_measurements_of_single_packets(
    path: str, baseline: str, stages: tuple[str, ...]
) -> None:
    """validation/hosts/stages.py measured round trips with and without these stages."""
    round_trips = json.loads((REPO_ROOT / "tests/data/lab/stages.json").read_text())["ns"]
    measured_ns = (round_trips[path]["datagram"] - round_trips[baseline]["datagram"]) / 2

    costs = [load_profile("stock").cost(stage) for stage in stages]

    model_ps = sum(
        cost.fixed_ps + cost.per_packet_ps + cost.message_ps + cost.cold_start_ps for cost in costs
    )
    assert model_ps / 1000 == pytest.approx(measured_ns, rel=0.05)
