"""Slower cores: a stage, and what dockerd does, takes as much longer as they are slower, and nothing else does."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

import netsim
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.cpu_speed import WAIT_STAGES, load_generation_speeds, scale_to_generation
from netsim.network.linux.host_profile import load_profile
from netsim.scenario import ScenarioError

TEXT = """netsim: 1
duration: 4s
warmup: 1s
nodes: {node: {count: 2, role: manager, WORDS}}
outside: {clients: 20}
networks: {app: {}}
services:
  web: {replicas: 2, networks: [app], work: {cpu: 100us}, ports: ["80:80"]}
load: {users: {from: outside, to: "web:80", rate: {poisson: 500/s}}}
"""


@given(
    st.sampled_from(sorted(load_generation_speeds())), st.integers(0, 64), st.integers(0, 64_000)
)
def test_work_takes_longer_and_waiting_does_not(generation: str, packets: int, size: int) -> None:
    stock = load_profile("stock")
    slower = scale_to_generation(stock, generation)
    for name, cost in stock.stages.items():
        theirs = slower.stages[name]
        ps = cost.fixed_ps + cost.per_packet_ps * packets + cost.per_byte_fs * size / 1000
        other = theirs.fixed_ps + theirs.per_packet_ps * packets + theirs.per_byte_fs * size / 1000
        factor = 1 if name in WAIT_STAGES else 1 / load_generation_speeds()[generation]
        assert other == pytest.approx(ps * factor, rel=1e-3, abs=2)


def busy(words: str) -> float:
    """Core seconds a second that the network alone takes on both nodes."""
    result = netsim.run(loads(TEXT.replace("WORDS", words)), runs=1, advice="none").to_dict()
    cores = [one for name, one in result["resources"].items() if name.endswith("/cpu")]
    served = result["workloads"]["users"]["completed"] / 4
    return sum(4 * one["utilization"]["value"] for one in cores) - served * 100e-6


def test_a_board_is_busier_with_the_same_packets() -> None:
    """By the ratio of its cores' speed; both runs have the same arrivals, and neither is full."""
    assert busy("machine: board/raspberry-pi") / busy("cores: 4") == pytest.approx(
        1 / load_generation_speeds()["cortex-a72"], rel=0.1
    )


def test_a_profile_of_ones_own_is_taken_as_it_was_measured() -> None:
    for profile, speed in (("stock", 0.59), ("lab", 1.0)):
        model = build_model(
            loads(TEXT.replace("WORDS", f"cores: 4, cpu_model: cortex-a76, profile: {profile}"))
        )
        assert model.nodes["node-1"].profile.speed == speed


@pytest.mark.parametrize(
    ("told", "version"),
    [
        ("6.1.0-28-amd64", "6.1"),
        ("6.6.51+rpt-rpi-v8", "6.6.51"),
        ("5.15.167.4-microsoft-standard-WSL2", "5.15.167"),
        ("4.4.302+", "4.4.302"),
        ("5.14.0-503.el9.x86_64", "5.14"),
        ("5.10", "5.10"),
    ],
)
def test_kernels_as_machines_tell_them(told: str, version: str) -> None:
    """What ``uname -r`` says on Debian, Raspberry Pi OS, WSL 2, Synology's DSM and RHEL."""
    model = build_model(loads(TEXT.replace("WORDS", f"kernel: '{told}'")))
    assert str(model.nodes["node-1"].profile.kernel["version"]) == version


@pytest.mark.parametrize("told", ["six", "6.1 amd64", "6..1", "v6.1"])
def test_what_is_no_version_is_told(told: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        loads(TEXT.replace("WORDS", f"kernel: '{told}'"))
    (problem,) = raised.value.problems
    assert (problem.code, problem.path) == ("BAD_VALUE", "nodes.node.kernel")
