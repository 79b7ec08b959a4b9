"""Failed requests during restarts, hangs and cuts, against four daemons of Docker 28.5.2.

Each stream sent 10 req/s with a timeout of 2 s. Eight runs do not reach the ends of a distribution,
and the speed of the recorded nodes varied, so a recording may lie 25% outside their range.
"""

from dataclasses import replace
from pathlib import Path
from statistics import fmean
from unittest.mock import patch

import pytest

from netsim.network.model.swarm_constants import load_swarm_constants
from tests.helpers import REPO_ROOT
from tests.simulation.controlplane.loaded_swarms import failed_request_times_s, simulate_with_load
from validation.swarm_lab.pairs.replay import LAB_JOIN_SPACING_PS

pytestmark = pytest.mark.full

SWARM_YAML = """netsim: 1
start: cold
warmup: 8s
duration: 100s
swarm:
  engine: "28.5"
  tasks: {manager-1: [ON_MANAGER], worker-1: [], worker-2: [ON_WORKER], worker-3: [other.1]}
nodes:
  manager: {role: manager, cores: 1, profile: slow.yaml}
  worker: {count: 3, cores: 1, profile: slow.yaml, boot_time: 7s}
networks: {app: {attachable: true}}
services:
  db:
    image: {name: "app:1", shutdown_time: 0s}
    networks: [app]
    endpoint_mode: dnsrr
    placement: {constraints: [node.hostname RULE]}
  other: {networks: [app], endpoint_mode: dnsrr}
containers: {client: {node: worker-1, networks: [app]}}
load: {calls: {from: client, to: db, rate: {constant: 10/s}, timeout: 2s, connection: new}}
"""
UPDATE = "operations: [{update: {db: {image: 'app:2'}}}]\n"
MARGIN = 1.25


@pytest.mark.parametrize(
    ("rule", "events", "recorded"),
    [
        ("== manager-1", "faults: [{restart_daemon: manager-1}]", [389, 682, 685, 737]),
        ("== manager-1", "faults: [{crash: manager-1, for: 1s}]", [392]),
        ("== worker-2", UPDATE, [44]),
        ("== worker-2", UPDATE + "faults: [{at: 2s, crash: worker-3}]", [138, 132]),
        ("!= worker-1", "faults: [{cut: [worker-1, worker-2], for: 40s}]", [383]),
        ("!= worker-1", "faults: [{pause_daemon: worker-2, for: 8s}]", [26]),
        ("!= worker-1", "faults: [{pause_daemon: worker-2, for: 40s}]", [134]),
        ("!= worker-1", "faults: [{pause_daemon: worker-1, for: 40s}]", [400]),
        ("!= worker-1", "faults: [{crash: worker-2, for: 1ms}]", [128]),
    ],
)
def test_failed_requests_match_docker(
    rule: str, events: str, recorded: list[int], tmp_path: Path
) -> None:
    (tmp_path / "slow.yaml").write_text("name: slow\nbase: stock\nspeed: 0.2\n")
    text = SWARM_YAML.replace("RULE", rule) + events
    text = text.replace("ON_MANAGER" if "manager" in rule else "ON_WORKER", "db.1")
    text = text.replace("ON_MANAGER", "").replace("ON_WORKER", "")
    table = replace(load_swarm_constants(), join_spacing_ps=LAB_JOIN_SPACING_PS)
    with patch("netsim.simulation.controlplane.swarm.load_swarm_constants", lambda: table):
        records = [simulate_with_load(text, tmp_path, number) for number in range(8)]
    failed = [len(failed_request_times_s(each.workloads["calls"].log)) for each in records]

    assert min(failed) / MARGIN <= min(recorded)
    assert max(recorded) <= max(failed) * MARGIN


@pytest.mark.parametrize(
    ("workers", "recorded_s"), [(2, [32, 35, 39]), (7, [8, 12, 14, 14, 14, 17, 18, 30])]
)
def test_more_workers_find_the_only_manager_sooner(
    workers: int, recorded_s: list[int], tmp_path: Path
) -> None:
    """These workers had joined 20 s and 6 s apart. The scenario sends 5 req/s."""
    text = (REPO_ROOT / "tests/analysis/recommend/cases/only-manager.yaml").read_text()
    text = text.replace("count: 7", f"count: {workers}")
    records = [simulate_with_load(text, tmp_path, number) for number in range(24)]
    failed = [len(failed_request_times_s(each.workloads["users"].log)) for each in records]

    assert 1 / 1.5 < fmean(failed) / 5 / fmean(recorded_s) < 1.5
