"""Tests for container health checks, which dockerd runs one interval after the last one ends."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.results.records.run_record import RunRecord
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.loaded_swarms import (
    failed_request_times_s,
    simulate_with_load,
    web_scenario_yaml,
)
from tests.simulation.controlplane.swarms import (
    build_swarms,
    run_until_event,
    sample_milestone,
    scenario_yaml,
    swarm_from_yaml,
)

HEALTHCHECK_YAML = "healthcheck: {interval: 4s, timeout: 3s, retries: 3}"
WEB_YAML = (
    f"networks: {{shop: {{}}}}\n"
    f"services: {{web: {{replicas: 3, networks: [shop], "
    f"image: {{shutdown_time: 1s}}, "
    f"{HEALTHCHECK_YAML}}}}}\n"
)


def event_times_s(run: RunRecord | SwarmCluster, event: str) -> list[float]:
    return [float(str(row["t_s"])) for row in run.timeline if row["what"] == event]


@pytest.mark.full
@pytest.mark.parametrize(
    ("delay_yaml", "check_duration_s"), [("", 0), (", delay: 2s", 2), (", delay: 20s", 3)]
)
def test_task_becomes_unhealthy_after_three_consecutive_failures(
    delay_yaml: str, check_duration_s: int
) -> None:
    """The first check is at a random time in the interval; a hanging check ends at its timeout.

    The unhealthy task then drains for 2 s, and its process needs 1 s to exit.
    """
    scenario = scenario_yaml(f"{WEB_YAML}faults: [{{at: 1s, unhealthy: web.2{delay_yaml}}}]")
    clusters = build_swarms(scenario, 40, gossip=False)
    unhealthy_s = (
        np.array([run_until_event(cluster, "unhealthy") for cluster in clusters], float) - 1
    )
    earliest_s = 2 * 4 + 3 * check_duration_s
    assert unhealthy_s.min() >= earliest_s
    assert unhealthy_s.max() <= earliest_s + 4
    # Uniform over 4 s: the mean of 40 runs has a standard error of 0.18 s. Allow four.
    assert unhealthy_s.mean() == pytest.approx(earliest_s + 2, abs=0.75)
    exit_s = np.array(sample_milestone(scenario, "exit_detected_s", 40)) - unhealthy_s
    assert exit_s.min() > 3
    assert exit_s.max() < 5
    replaced_s = np.array(sample_milestone(scenario, "replaced_s", 40)) - unhealthy_s - exit_s
    # A 5 s restart delay, the container start and the first health check after 4 s.
    assert replaced_s.min() > 9
    assert replaced_s.max() < 12
    assert {len(event_times_s(cluster, "unhealthy")) for cluster in clusters} == {1}


def test_task_that_recovers_before_third_failure_keeps_running() -> None:
    """Only two checks fail within 8 s, and a success resets the count."""
    faults = "faults: [{at: 1s, unhealthy: web.2, for: 8s}, {at: 20s, unhealthy: web.2, for: 8s}]"
    for cluster in build_swarms(scenario_yaml(WEB_YAML + faults, duration="40s"), 5):
        cluster.env.run_until_ps(39 * PS_PER_S)
        assert event_times_s(cluster, "unhealthy") == []
        assert len(event_times_s(cluster, "healthy again")) == 2
        assert [
            {"exit_detected_s", "recovered_s"} & set(failover.milestone_times_s)
            for failover in cluster.failovers.records
        ] == [{"recovered_s"}] * 2


def test_unhealthy_task_is_replaced_once_when_update_overlaps_its_shutdown() -> None:
    operations = "operations: [{at: 12s, update: {web: {image: {name: two, shutdown_time: 1s}}}}]\n"
    cluster = swarm_from_yaml(
        scenario_yaml(
            WEB_YAML + operations + "faults: [{at: 1s, unhealthy: web.1}]", duration="120s"
        )
    )
    cluster.env.run_until_ps(119 * PS_PER_S)
    alive = [task for task in cluster.store.services["web"].tasks if task.is_runnable]
    assert sorted(task.slot for task in alive) == [1, 2, 3]
    assert {task.spec.image.name for task in alive} == {"two"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("check_settings", "reaches_running"),
    [("", False), ("start_period: 20s, start_interval: 2s, ", True), ("retries: 5, ", True)],
)
def test_slow_starting_task_runs_only_with_start_period_or_more_retries(
    check_settings: str, *, reaches_running: bool
) -> None:
    """Three checks 4 s apart kill a process that needs 15 s to start, causing a crash loop."""
    check = f"healthcheck: {{{check_settings}interval: 4s}}"
    spec = f"services: {{web: {{replicas: 1, image: {{startup_time: 15s}}, {check}}}}}\n"
    cluster = swarm_from_yaml(
        scenario_yaml(spec + "faults: [{at: 1s, kill_task: web.1}]", duration="90s")
    )
    cluster.env.run_until_ps(89 * PS_PER_S)
    unhealthy_events = [row for row in cluster.timeline if row["what"] == "unhealthy"]
    if reaches_running:
        assert unhealthy_events == []
        assert 15 < cluster.failovers.records[0].milestone_times_s["replaced_s"] < 28
    else:
        assert len(unhealthy_events) >= 3
        assert "replaced_s" not in cluster.failovers.records[0].milestone_times_s


def test_replacing_unhealthy_task_loses_no_requests(tmp_path: Path) -> None:
    """The task leaves load balancing 2 s before SIGTERM, as in any shutdown."""
    fault = "{at: 2s, unhealthy: web.3}"
    source = web_scenario_yaml(fault, duration=30, rate=20).replace(
        "work:", f"{HEALTHCHECK_YAML}, work:"
    )
    result = simulate_with_load(source, tmp_path)
    assert failed_request_times_s(result.workloads["users"].log) == []
    assert len(event_times_s(result, "unhealthy")) == 1
    assert result.failovers[0]["replaced_s"] is not None


def test_start_period_cuts_the_start_interval_short_from_29_8_on() -> None:
    """The first check moves from 30 s to 2 s after the start (moby/moby#52317)."""
    spec = (
        "services: {web: {healthcheck: {start_period: 2s, start_interval: 30s}}}\n"
        "faults: [{at: 1s, kill_task: web.1}]\n"
    )
    texts = (
        scenario_yaml(f"{spec}swarm: {{engine: {x}}}", duration="60s") for x in ("29.7", "29.8")
    )

    old_s, new_s = (sample_milestone(text, "replaced_s", 1)[0] for text in texts)

    # The leader batches status updates, which takes a fraction of a second.
    assert old_s - new_s == pytest.approx(28, abs=0.5)
