"""Compares `software: traefik` with a real Traefik in front of a real swarm.

The measurements used Traefik 3.7.15 and Docker 20.10.24 on five nodes, with 50 req/s to four tasks
and five Traefik instances that each observed every event. Where host load slowed the swarm, the
expected ranges follow from two observed rules: the backend list is up to 15 s old, and removed
tasks do not respond.
"""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from netsim.simulation.run import simulate
from tests.helpers import load_scenario_text

TRAEFIK_YAML = """
netsim: 1
duration: 45s
warmup: 6s
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4}
networks: {web: {}}
services:
  traefik:
    software: traefik
    networks: [web]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.hostname == manager-1]}
    calls: [{to: app}]
  app:
    replicas: 4
    networks: [web]
    placement: {constraints: [node.role == worker]}
    image: {name: "app:1", startup_time: 1500ms, shutdown_time: 10ms}
    work: {io_wait: 2ms}
load:
  users: {from: outside, to: "traefik:80", rate: 50/s, timeout: 100s}
"""
UPDATE_YAML = (
    "operations: [{at: 5s, update: {app: {image: {name: 'app:2', "
    "startup_time: 1500ms, "
    "shutdown_time: 10ms}}}}]"
)
#: Each case is (event, update_config, run duration in seconds, range of the last failed request in
#: seconds after the event, range of lost requests in seconds of full load). Ranges derived from the
#: two rules cover every polling phase. Tasks start faster here than the 2 s that the rules assume,
#: so failures can end earlier.
CASES = {
    "killed": ("faults: [{at: 5s, kill_task: random(app)}]", "", 45, (0, 15.3), (0, 3.9)),
    "link down": ("faults: [{at: 5s, link_down: random(app)}]", "", 60, (10.9, 28.4), (2.5, 7.2)),
    "stop-first": (UPDATE_YAML, "{order: stop-first}", 60, (13.6, 28.2), (4.1, 8.8)),
    "start-first": (UPDATE_YAML, "{order: start-first}", 60, (0, 22.6), (0, 9.4)),
    "stop-first, 10 s apart": (
        UPDATE_YAML,
        "{order: stop-first, delay: 10s}",
        85,
        (0, 58.4),
        (0, 11.8),
    ),
    "start-first, 10 s apart": (
        UPDATE_YAML,
        "{order: start-first, delay: 10s}",
        85,
        (0, 52.8),
        (0, 7.9),
    ),
    "scaled down": (
        "operations: [{at: 5s, scale: {app: 2}}]",
        "",
        45,
        (0, 21.8),
        (0, 9.5),
    ),  # No request fails if Traefik polls soon enough.
}


def simulate_traefik(
    event: str, folder: Path, replication: int, update_config: str = "", duration_s: int = 45
) -> RunRecord:
    text = TRAEFIK_YAML.replace("duration: 45s", f"duration: {duration_s}s")
    if update_config:
        text = text.replace(
            "    replicas: 4\n", f"    replicas: 4\n    update_config: {update_config}\n"
        )
    scenario = load_scenario_text(text + event, folder)
    return simulate(scenario, build_model(scenario), 1, replication, keep_requests=True)


@pytest.mark.full
@pytest.mark.parametrize("name", CASES)
def test_failed_requests_are_within_measured_range(name: str, tmp_path: Path) -> None:
    event, update_config, duration_s, (min_s, max_s), lost_s = CASES[name]
    for replication in range(2):
        log = (
            simulate_traefik(event, tmp_path, replication, update_config, duration_s)
            .workloads["users"]
            .log
        )
        failed = log.outcome != 0
        assert min_s <= log.start_ps[failed].max(initial=5 * PS_PER_S) / PS_PER_S - 5 <= max_s
        assert lost_s[0] <= failed.sum() / 50 <= lost_s[1]
        # Most fail with 504 after the dial timeout; some get 502 just after a process exits.
        latency_s = (log.finish_ps - log.start_ps)[
            log.outcome == REQUEST_OUTCOMES.index("timeout")
        ] / PS_PER_S
        assert not len(latency_s) or np.median(latency_s) == pytest.approx(30, abs=0.2)


def test_scaling_up_fails_no_requests(tmp_path: Path) -> None:
    record = simulate_traefik("operations: [{at: 5s, scale: {app: 8}}]", tmp_path, 0, duration_s=26)
    assert not record.workloads["users"].log.outcome.any()


@pytest.mark.slow
def test_empty_backend_list_fails_requests_immediately(tmp_path: Path) -> None:
    """Requests time out for up to 25 s, then get 404 until 7 to 22 s after scaling back up."""
    log = (
        simulate_traefik(
            "operations: [{at: 5s, scale: {app: 0}}, {at: 45s, scale: {app: 4}}]",
            tmp_path,
            0,
            duration_s=75,
        )
        .workloads["users"]
        .log
    )
    at_s = log.start_ps / PS_PER_S
    latency_s = (log.finish_ps - log.start_ps) / PS_PER_S
    no_backend_s = at_s[(log.outcome == REQUEST_OUTCOMES.index("no_backend")) & (latency_s < 0.1)]
    assert no_backend_s.min() - 5 <= 25
    assert 7 <= no_backend_s.max() - 45 <= 22
