"""A window of a run against the run's own log, and against the utilization law."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.schema.place import Place
from netsim.simulation.dataplane.measurement.window import Window
from netsim.simulation.run import SimulationRun, simulate

pytestmark = pytest.mark.slow

SCENARIO = """
netsim: 1
duration: 60s
nodes: {node: {role: manager}}
services:
  web:
    ports: ["80:80"]
    resources: {limits: {cpus: 2}}
    work: {cpu: {constant: 1ms}, io_wait: {constant: 9ms}, workers: 4}
load:
  users: {from: outside, to: "web:80", rate: 200/s, start: 5s, connection: new}
"""


def test_tail_has_only_the_requests_and_the_work_of_its_window() -> None:
    def watch(run: SimulationRun) -> bool:
        if run.env.now == 10:
            run.window = Window(run.data_plane.memory, run.data_plane.accounting, 5 * PS_PER_S)
        return run.env.now == 15

    scenario = loads(SCENARIO)
    model = build_model(scenario)
    record = simulate(scenario, model, 1, 0, is_finished=watch, keep_requests=True)
    starts_ps = record.workloads["users"].log.start_ps
    sent = int(np.sum((starts_ps >= 10 * PS_PER_S) & (starts_ps < 15 * PS_PER_S)))
    metrics = compute_run_metrics(model, [record.tail])
    account = record.tail.accounts[Place("workload", "users")]
    assert metrics.workloads["users"].completed == sent
    assert account.completed[-1] == pytest.approx(sent, abs=10)  # Some are in flight at each end.
    utilization = metrics.resources.get_utilization
    assert utilization("web.1/workers") == pytest.approx(sent / 5 * 0.010 / 4, rel=0.05)
    assert utilization("web.1/cpu_limit") == pytest.approx(sent / 5 * 0.001 / 2, rel=0.25)
