"""CPU generations scale the CPU time of network stages; kernel version strings are parsed."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.cpu_speed import (
    STAGES_WITHOUT_CPU_TIME,
    load_cpu_generation_speeds,
    scale_to_cpu_generation,
)
from netsim.network.linux.host_profile import load_profile
from netsim.scenario import ScenarioError

SCENARIO_TEMPLATE = """netsim: 1
duration: 4s
warmup: 1s
nodes: {node: {count: 2, role: manager, NODE_KEYS}}
outside: {clients: 20}
networks: {app: {}}
services:
  web: {replicas: 2, networks: [app], work: {cpu: 100us}, ports: ["80:80"]}
load: {users: {from: outside, to: "web:80", rate: {poisson: 500/s}}}
"""


@pytest.mark.slow
@given(
    st.sampled_from(sorted(load_cpu_generation_speeds())),
    st.integers(0, 64),
    st.integers(0, 64_000),
)
def test_slower_cpu_scales_cpu_time_but_not_waits(
    generation: str, packets: int, size_bytes: int
) -> None:
    stock = load_profile("stock")
    slower = scale_to_cpu_generation(stock, generation)
    for name, cost in stock.stages.items():
        scaled = slower.stages[name]
        stock_ps = (
            cost.fixed_ps + cost.per_packet_ps * packets + cost.per_byte_fs * size_bytes / 1000
        )
        scaled_ps = (
            scaled.fixed_ps
            + scaled.per_packet_ps * packets
            + scaled.per_byte_fs * size_bytes / 1000
        )
        factor = (
            1 if name in STAGES_WITHOUT_CPU_TIME else 1 / load_cpu_generation_speeds()[generation]
        )
        assert scaled_ps == pytest.approx(stock_ps * factor, rel=1e-3, abs=2)


def measure_network_cores(node_keys: str) -> float:
    """Return the number of cores that the network stack keeps busy on both nodes together."""
    result = netsim.run(
        loads(SCENARIO_TEMPLATE.replace("NODE_KEYS", node_keys)), runs=1, effort="verdict"
    ).to_dict()
    cores = [resource for name, resource in result["resources"].items() if name.endswith("/cpu")]
    served = result["workloads"]["users"]["completed"] / 4
    return sum(4 * resource["utilization"]["value"] for resource in cores) - served * 100e-6


@pytest.mark.slow
def test_raspberry_pi_needs_more_cpu_for_same_traffic() -> None:
    """The ratio is that of the core speeds: arrivals are equal, and neither CPU is saturated."""
    assert measure_network_cores("machine: board/raspberry-pi") / measure_network_cores(
        "cores: 4"
    ) == pytest.approx(1 / load_cpu_generation_speeds()["cortex-a72"], rel=0.1)


def test_cpu_model_scales_stock_profile_but_not_measured_profile() -> None:
    for profile, speed in (("stock", 0.59), ("lab", 1.0)):
        model = build_model(
            loads(
                SCENARIO_TEMPLATE.replace(
                    "NODE_KEYS", f"cores: 4, cpu_model: cortex-a76, profile: {profile}"
                )
            )
        )
        assert model.nodes["node-1"].profile.speed == speed


@pytest.mark.slow
@pytest.mark.parametrize(
    ("release", "version"),
    [
        ("6.1.0-28-amd64", "6.1"),
        ("6.6.51+rpt-rpi-v8", "6.6.51"),
        ("5.15.167.4-microsoft-standard-WSL2", "5.15.167"),
        ("4.4.302+", "4.4.302"),
        ("5.14.0-503.el9.x86_64", "5.14"),
        ("5.10", "5.10"),
    ],
)
def test_kernel_version_is_parsed_from_uname_release(release: str, version: str) -> None:
    """The strings are from `uname -r` on Debian, Raspberry Pi OS, WSL 2, Synology DSM and RHEL."""
    model = build_model(loads(SCENARIO_TEMPLATE.replace("NODE_KEYS", f"kernel: '{release}'")))
    assert str(model.nodes["node-1"].profile.kernel["version"]) == version


@pytest.mark.parametrize("release", ["six", "6.1 amd64", "6..1", "v6.1"])
def test_malformed_kernel_version_is_rejected(release: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        loads(SCENARIO_TEMPLATE.replace("NODE_KEYS", f"kernel: '{release}'"))
    (problem,) = raised.value.problems
    assert (problem.code, problem.path) == ("BAD_VALUE", "nodes.node.kernel")
