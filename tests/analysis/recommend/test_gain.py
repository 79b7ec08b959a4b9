"""The max load after a change, as a large swarm gets it, against the utilization law."""

from __future__ import annotations

from dataclasses import replace

import pytest

import netsim
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import LOAD
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.gain import find_higher_max_load

pytestmark = pytest.mark.slow

WORKERS = """netsim: 1
nodes: {node: {role: manager, cores: 16}}
external: {bank: {rtt: 2ms, response_time: {constant: 48ms}}}
services:
  web: {ports: ["80:80"], work: {cpu: 10us, workers: 10}, calls: [{to: bank, connection: %s}]}
load: {users: {from: outside, to: "web:80", rate: %d/s}}
"""
ZONES = """netsim: 1
duration: 5s
nodes:
  manager: {count: 3, role: manager, cores: 8, labels: {zone: [a, b, c]}}
  worker: {count: 3, cores: 8, labels: {zone: [a, b, c]}}
fabric: {wan: {label: zone, latency: 500us, rate: 100Gbit}}
services: {web: {mode: global, ports: ["80:80"], work: {cpu: {constant: 100ms}, workers: 500}}}
load: {users: {from: outside, to: "web:80", rate: 240/s, connection: new}}
"""


def add_workers(text: str, workers: int) -> MaxLoad | None:
    runner = Runner()
    peaks = runner.list_peaks(Experiment(loads(text)))
    before = replace(LoadSearch(runner, peaks, LOAD, 0.12).run(), is_costly=True)
    values = {("services", "web", "work", "workers"): workers}
    return find_higher_max_load(runner, before, [x.with_values(values) for x in before.peaks], 1.1)


@pytest.mark.full
@pytest.mark.parametrize(("rps", "workers"), [(100, 13), (100, 60), (500, 15), (500, 40)])
def test_estimate_is_close_to_the_capacity(rps: int, workers: int) -> None:
    after = add_workers(WORKERS % ("{pool: 100}", rps), workers).compute_rps(rps)

    assert 0.85 < after.value / (workers / 0.05) < 1.05  # One run has a few thousand requests.
    assert after.low < after.value < after.high < 1.2 * after.low


def test_no_change_has_no_gain() -> None:
    assert add_workers(WORKERS % ("{pool: 100}", 100), 10) is None


@pytest.mark.full
def test_ports_that_a_short_run_does_not_fill_limit_the_gain() -> None:
    after = add_workers(WORKERS % ("new", 100), 100).compute_rps(100)

    assert after.value == pytest.approx(28232 / 60.05, rel=0.01)


@pytest.mark.full
def test_swarm_with_room_for_a_lost_zone_is_not_enlarged() -> None:
    """Four nodes have 32 CPUs, and the load needs 24."""
    summary = netsim.run(loads(ZONES), effort="quick").summary

    zones = [each for each in summary.failure_matrix if each.kind == "zone"]
    assert "utilization" in zones[0].screening.doubts
    assert "capacity" not in [each.goal for each in summary.recommendations]
