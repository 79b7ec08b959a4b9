"""Helpers that simulate the control plane together with request load."""

from __future__ import annotations

from pathlib import Path

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import RequestLog, RunRecord
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text

WEB_SCENARIO_YAML = """netsim: 1
duration: 20s
warmup: 1s
nodes:
  m: {role: manager, count: 1, cores: 4}
  w: {count: 4, cores: 4, labels: {rack: [a, b]}}
outside: {load_balancer: {nodes: [m-1], healthcheck: none}}
networks: {shop: {}, more: {}}
services: {web: {replicas: 8, networks: [shop], ports: ['8080:80'],
  image: {name: web, shutdown_time: 1s}, work: {cpu: 100us},
    placement: {constraints: [node.role == worker]}}}
load: {users: {from: outside, to: 'web:8080', rate: {constant: 50/s}, timeout: 500ms,
  connection: new}}
"""


def web_scenario_yaml(
    faults: str = "", operations: str = "", duration: int = 20, rate: int = 50
) -> str:
    """Return a scenario with eight web replicas on four workers under `rate` req/s."""
    text = WEB_SCENARIO_YAML.replace("duration: 20s", f"duration: {duration}s").replace(
        "50/s", f"{rate}/s"
    )
    return (
        text
        + (f"faults: [{faults}]\n" if faults else "")
        + (f"operations: [{operations}]\n" if operations else "")
    )


def simulate_with_load(text: str, folder: Path, replication: int = 0) -> RunRecord:
    """Simulate one run of a YAML scenario with a fixed seed, and keep its request logs."""
    scenario = load_scenario_text(text, folder)
    return simulate(scenario, build_model(scenario), 3, replication, keep_requests=True)


def failed_request_times_s(log: RequestLog) -> list[float]:
    """Return the start time of each failed request."""
    return [float(at) / PS_PER_S for at in log.start_ps[log.outcome != 0]]
