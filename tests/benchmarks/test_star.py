"""Tests that the packet star has the traffic that the other simulators are given."""

from __future__ import annotations

import pytest

from benchmarks.measure_case import STAR_SCENARIO_PATH
from benchmarks.peers.simpy_star import GAP_S, TRANSMISSION_TIME_S
from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.simulation.run import simulate

pytestmark = pytest.mark.slow


def test_each_nic_and_switch_port_carries_one_flow_without_loss() -> None:
    scenario = load(STAR_SCENARIO_PATH).model_copy(update={"duration": 10**10})
    resources = simulate(scenario, build_model(scenario), 1, 0).resources.values()
    links = [each for each in resources if each.kind in ("nic_tx", "switch") and each.busy_ps]
    # netsim also counts 24 bytes of Ethernet framing, which adds 1.6%.
    expected = pytest.approx([TRANSMISSION_TIME_S / GAP_S] * 64, rel=0.02)
    assert [link.busy_ps / scenario.duration for link in links] == expected
    assert not any(each.drops for each in resources)
