"""Compares the static check for stuck start-first updates with a simulation of the update."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.simulation.run import simulate

SCENARIO = """netsim: 1
duration: 90s
nodes: {{node: {{count: 3, role: manager, cores: 4, memory: 4GiB, labels: {{ssd: [a, a, b]}}}}}}
services:
  other: {{mode: global, resources: {{reservations: {{cpus: 1}}}}}}
  web: {{update_config: {{order: {order}, parallelism: 2}}, {settings}}}
operations: [{{at: 1s, update: {{web: {{image: new}}}}}}]
"""
HOST_PORT = "ports: [{published: 80, target: 80, mode: host}]"
ON_TWO_NODES = "constraints: [node.labels.ssd == a]"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "order", "is_stuck"),
    [
        ("replicas: 3, placement: {max_replicas_per_node: 1}", "start-first", True),
        ("replicas: 3, placement: {max_replicas_per_node: 1}", "stop-first", False),
        ("replicas: 2, placement: {max_replicas_per_node: 1}", "start-first", False),
        (
            f"replicas: 4, placement: {{max_replicas_per_node: 2, {ON_TWO_NODES}}}",
            "start-first",
            True,
        ),
        (f"replicas: 3, {HOST_PORT}", "start-first", True),
        (f"replicas: 2, {HOST_PORT}", "start-first", False),
        (
            f"placement: {{constraints: [node.hostname == node-2]}}, {HOST_PORT}",
            "start-first",
            True,
        ),
        (f"mode: global, {HOST_PORT}", "start-first", True),
        ("mode: global, ports: ['80:80']", "start-first", False),
        ("replicas: 3, resources: {reservations: {cpus: 2}}", "start-first", True),
        ("replicas: 3, resources: {reservations: {cpus: 1.5}}", "start-first", False),
        ("mode: global, resources: {reservations: {memory: 3GiB}}", "start-first", True),
    ],
)
def test_check_agrees_with_the_simulated_update(
    settings: str, order: str, *, is_stuck: bool
) -> None:
    scenario = loads(SCENARIO.format(settings=settings, order=order))

    severities = [f.severity for f in netsim.check(scenario).findings if f.code == "update-stuck"]
    timeline = simulate(scenario, build_model(scenario), 1, 0).timeline

    assert severities == ["error"] * is_stuck
    assert any(event["what"] == "update completed" for event in timeline) != is_stuck


def test_stuck_update_on_assumed_nodes_is_a_warning_at_its_line(tmp_path: Path) -> None:
    file = tmp_path / "stack.yml"
    file.write_text("""\
services:
  web:
    image: nginx:1.27
    deploy:
      replicas: 3
      placement: {max_replicas_per_node: 1}
      update_config: {order: start-first}
""")

    report = netsim.check(file)

    (finding,) = (finding for finding in report.findings if "update-" in finding.code)
    assert finding.code == "update-needs-node"
    assert (finding.severity, finding.file, finding.line) == ("warning", str(file), 7)
    assert not report.exceeded


@pytest.mark.parametrize(("cpus", "is_killed"), [(0.25, True), (0.4, False)])
def test_check_agrees_with_the_simulated_startup(cpus: float, *, is_killed: bool) -> None:
    settings = (
        f"image: {{startup_cpu: 2s}}, resources: {{limits: {{cpus: {cpus}}}}}, "
        "healthcheck: {interval: 2s, retries: 2, start_period: 4s, start_interval: 1s}"
    )
    scenario = loads(SCENARIO.format(settings=settings, order="start-first"))

    limits = [(x.used, x.max) for x in netsim.check(scenario).limits if x.id == "startup-unhealthy"]
    timeline = simulate(scenario, build_model(scenario), 1, 0).timeline

    assert limits == [(8, 6)] * is_killed
    assert any(event["what"] == "update completed" for event in timeline) != is_killed
