"""A preview agrees with arithmetic, although its run is short."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.what_if.stages import choose_preview_period, simulate_preview
from netsim.simulation.runner.models import ModelCache

pytestmark = pytest.mark.slow

HALF_BUSY = """netsim: 1
nodes: {node: {count: 20, role: manager, cores: 2}}
services:
  web: {mode: global, ports: ["80:80"], work: {cpu: {exponential: {mean: 40ms}}}}
load:
  users: {from: outside, to: "web:80", rate: 500/s}
"""


def test_busiest_cpu_is_not_overstated() -> None:
    scenario, models = loads(HALF_BUSY), ModelCache()
    period = choose_preview_period(scenario, 1, models)

    hosts = simulate_preview(scenario, period, models).network.hosts

    assert max(each.cpu for each in hosts) == pytest.approx(0.5, abs=0.02)
