"""What users of six real proxies met when one of three back ends went away, against the model with no more than the program's name
(`benchmarks/lab/proxies.py`, recorded in `tests/data/lab/proxies.json`): requests that failed, and how long those took that waited."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest

from netsim.network.build import build_model
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import ROOT, S, scenario_from

RECORD = json.loads((ROOT / "tests/data/lab/proxies.json").read_text())
TEXT = """
netsim: 1
duration: 160s
warmup: 0s
nodes: {n: {role: manager, count: 4}}
outside: {rtt: 0s}
networks: {net: {}}
services:
  proxy: {software: NAME, networks: [net], ports: [{published: 80, target: 80, mode: host}], placement: {constraints: [node.hostname == n-1]}, calls: [{to: tasks.app, discovery: once}]}
  app: {replicas: 3, networks: [net], work: {io_wait: 300ms}, placement: {constraints: [node.hostname != n-1]}}
load: {users: {from: outside, to: "proxy:80", rate: {constant: [[0s, 10/s], [85s, 10/s], [85s, 0/s]]}, timeout: 100s}}
"""
#: What happens to a task, and when: it does not listen, its address is gone, or its process is killed.
EVENTS = {
    "refused": (CommandKind.TASK_STOPPING, 0),
    "silent": (CommandKind.SANDBOX_REMOVED, 5),
    "killed": (CommandKind.TASK_EXITED, 5),
}
CASES = [(event, name) for event, found in RECORD["found"].items() for name in found]


def waited(took_s: np.ndarray, usual_s: float) -> np.ndarray:
    """Of those that took a second longer than usual, by how much."""
    return np.sort(took_s[took_s > usual_s + 1]) - usual_s


@pytest.mark.parametrize(("event", "name"), CASES)
def test_as_recorded(event: str, name: str, tmp_path: Path) -> None:
    scenario = scenario_from(TEXT.replace("NAME", name), tmp_path)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    what, at_s = EVENTS[event]
    plane.apply([DataPlaneCommand(what, "app.1", at_s * S)])
    log = run_to_completion(plane).workloads["users"].log
    took_s = (log.finish_ps - log.start_ps) / S
    found = RECORD["found"][event][name]
    others = np.array(found["others"]).reshape(-1, 3)
    assert len(log.outcome) == pytest.approx(found["sent"], abs=1)
    failed, recorded = log.outcome != 0, others[:, 1] != 200
    assert failed.sum() == pytest.approx(recorded.sum(), rel=0.2, abs=8)
    slow, really = waited(took_s, found["usual_s"]), waited(others[:, 2], found["usual_s"])
    assert len(slow) == pytest.approx(len(really), rel=0.2, abs=8)
    if len(really) > 8:
        assert np.median(slow) == pytest.approx(np.median(really), rel=0.2)
