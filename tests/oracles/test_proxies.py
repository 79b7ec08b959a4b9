"""Failed and delayed requests when one of three backends fails, compared with six real proxies.

The scenario gives only the proxy's name. The measurements are in tests/data/lab/proxies.json.
"""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import REPO_ROOT, SECOND_PS, load_scenario_text
from tests.simulation.dataplane.planes import run_to_completion

pytestmark = pytest.mark.slow

MEASUREMENTS = json.loads((REPO_ROOT / "tests/data/lab/proxies.json").read_text())
SCENARIO_TEMPLATE = """
netsim: 1
duration: 160s
warmup: 0s
start: cold
nodes: {n: {role: manager, count: 4}}
outside: {rtt: 0s}
networks: {net: {}}
services:
  proxy: {software: NAME, networks: [net], ports: [{published: 80, target: 80, mode: host}],
    placement: {constraints: [node.hostname == n-1]}, calls: [{to: tasks.app, discovery: once}]}
  app: {replicas: 3, networks: [net], work: {io_wait: 300ms},
    placement: {constraints: [node.hostname != n-1]}}
load: {users: {from: outside, to: "proxy:80",
  rate: {constant: [[0s, 10/s], [85s, 10/s], [85s, 0/s]]}, timeout: 100s}}
"""
#: (change, time in s): the task stops listening, its address disappears, or it is killed.
BACKEND_FAILURES = {
    "refused": (CommandKind.TASK_STOPPING, 0),
    "silent": (CommandKind.SANDBOX_REMOVED, 5),
    "killed": (CommandKind.TASK_EXITED, 5),
}
CASES = [(event, name) for event, measured in MEASUREMENTS["found"].items() for name in measured]


def list_extra_delays_s(latency_s: np.ndarray, usual_s: float) -> np.ndarray:
    """Return the extra latency of the requests that took more than 1 s longer than usual."""
    return np.sort(latency_s[latency_s > usual_s + 1]) - usual_s


@pytest.mark.parametrize(("event", "name"), CASES)
def test_backend_failure_affects_requests_as_measured(
    event: str, name: str, tmp_path: Path
) -> None:
    scenario = load_scenario_text(SCENARIO_TEMPLATE.replace("NAME", name), tmp_path)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    change_kind, at_s = BACKEND_FAILURES[event]
    plane.apply([DataPlaneCommand(change_kind, "app.1", at_s * SECOND_PS)])
    log = run_to_completion(plane).workloads["users"].log
    latency_s = (log.finish_ps - log.start_ps) / SECOND_PS
    measured = MEASUREMENTS["found"][event][name]
    others = np.array(measured["others"]).reshape(-1, 3)
    assert len(log.outcome) == pytest.approx(measured["sent"], abs=1)
    failed = log.outcome != 0
    recorded = others[:, 1] != 200
    assert failed.sum() == pytest.approx(recorded.sum(), rel=0.2, abs=8)
    slow = list_extra_delays_s(latency_s, measured["usual_s"])
    measured_slow = list_extra_delays_s(others[:, 2], measured["usual_s"])
    assert len(slow) == pytest.approx(len(measured_slow), rel=0.2, abs=8)
    if len(measured_slow) > 8:
        assert np.median(slow) == pytest.approx(np.median(measured_slow), rel=0.2)
