"""Tests for the restart policies of containers that belong to no service.

Sources: moby's restartmanager (the backoff starts at 100 ms, doubles up to one minute and resets
after 10 s of uptime) and "Start containers automatically" on docs.docker.com (on-failure does not
apply when the daemon restarts).
"""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from unittest.mock import patch

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.loaded_swarms import failed_request_times_s, simulate_with_load
from tests.simulation.controlplane.swarms import scenario_yaml, swarm_from_yaml

START_MARGIN_S = 0.5  # Upper bound for a container start (0.31 s of CPU time) on an idle host.


def build_cluster_with_container(
    policy: str, faults: str = "", duration: str = "200s", *, live_restore: bool = False
) -> SwarmCluster:
    container = f"containers: {{site: {{node: worker-1, restart: {policy}}}}}\n"
    source = scenario_yaml(
        container + (f"faults: [{faults}]" if faults else ""),
        managers=1,
        workers=2,
        duration=duration,
    )
    if live_restore:
        source = source.replace("count: 2, cores: 2}", "count: 2, cores: 2, live_restore: true}")
    with patch(
        "netsim.simulation.controlplane.swarm.load_swarm_constants",
        lambda: replace(load_swarm_constants(), background_threads=0.0),
    ):
        return swarm_from_yaml(source)


def container_event_times_s(cluster: SwarmCluster, event: str) -> list[float]:
    return [
        float(str(row["t_s"]))
        for row in cluster.timeline
        if row["what"] == event and row["who"] == "site"
    ]


def measure_restart_delays_s(cluster: SwarmCluster, count: int) -> list[float]:
    """Kill the container `count` times, each as soon as it runs, and return the delays."""
    container = cluster.standalone.by_name["site"]
    cluster.env.run_until_ps(0)
    for _ in range(count):
        cluster.standalone.kill("site")
        while not container.is_running:
            cluster.env.step()
    return [
        start - end
        for end, start in zip(
            container_event_times_s(cluster, "exited"),
            container_event_times_s(cluster, "started again"),
            strict=True,
        )
    ]


def test_restart_backoff_doubles_up_to_one_minute() -> None:
    delays_s = measure_restart_delays_s(build_cluster_with_container("always", duration="300s"), 11)
    for attempt, delay_s in enumerate(delays_s):
        backoff_s = min(60.0, 0.1 * 2**attempt)
        assert backoff_s < delay_s < backoff_s + START_MARGIN_S, (attempt, delay_s)


def test_restart_backoff_resets_after_10_s_of_uptime() -> None:
    """Only the first and the last kill follow more than 10 s of uptime."""
    kill_times_s = (0, 1, 3, 16)
    cluster = build_cluster_with_container(
        "unless-stopped", ", ".join(f"{{at: {k}s, kill_task: site}}" for k in kill_times_s)
    )
    cluster.env.run_until_ps(30 * PS_PER_S)
    delays_s = [
        start - end
        for end, start in zip(
            container_event_times_s(cluster, "exited"),
            container_event_times_s(cluster, "started again"),
            strict=True,
        )
    ]
    for delay_s, backoff_s in zip(delays_s, (0.1, 0.2, 0.4, 0.1), strict=True):
        assert backoff_s < delay_s < backoff_s + START_MARGIN_S


@pytest.mark.parametrize(
    ("policy", "starts"), [("no", 0), ("on-failure:2", 2), ("on-failure", 4), ("always", 4)]
)
def test_restart_policy_limits_number_of_restarts(policy: str, starts: int) -> None:
    cluster = build_cluster_with_container(
        policy, ", ".join(f"{{at: {k}s, kill_task: site}}" for k in (1, 4, 7, 10))
    )
    cluster.env.run_until_ps(20 * PS_PER_S)
    assert len(container_event_times_s(cluster, "started again")) == starts
    assert len(container_event_times_s(cluster, "exited")) == min(4, starts + 1)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["kill_daemon", "crash"])
@pytest.mark.parametrize(
    ("policy", "restarts"),
    [("no", False), ("on-failure", False), ("always", True), ("unless-stopped", True)],
)
def test_restart_policy_decides_restart_after_daemon_or_node_returns(
    fault: str, policy: str, *, restarts: bool
) -> None:
    cluster = build_cluster_with_container(policy, f"{{at: 1s, {fault}: worker-1, for: 3s}}")
    cluster.env.run_until_ps(60 * PS_PER_S)
    starts = container_event_times_s(cluster, "started again")
    assert len(starts) == restarts
    assert cluster.standalone.by_name["site"].is_running == restarts
    if restarts:
        boot_s = 30.0 if fault == "crash" else 0.8  # The start of dockerd.
        assert 4 + boot_s < starts[0] < 4 + boot_s + START_MARGIN_S


def test_live_restore_restarts_container_only_if_it_exited_during_outage() -> None:
    for killed, starts in (("", 0), (", {at: 2s, kill_task: site}", 1)):
        cluster = build_cluster_with_container(
            "always", "{at: 1s, kill_daemon: worker-1, for: 3s}" + killed, live_restore=True
        )
        cluster.env.run_until_ps(30 * PS_PER_S)
        restart_times_s = container_event_times_s(cluster, "started again")
        assert len(restart_times_s) == starts
        assert cluster.standalone.by_name["site"].is_running
        assert all(4 < at < 5 for at in restart_times_s)


LOADED_CONTAINERS_YAML = """netsim: 1
duration: 8s
warmup: 1s
nodes: {w: {count: 3, role: manager, cores: 4}}
outside: {load_balancer: {nodes: [w-1], healthcheck: none}}
networks: {net: {driver: overlay, attachable: true}}
containers:
  site: {node: w-1, restart: POLICY, networks: [net], ports: ["8080:80"],
    work: {cpu: 100us, io_wait: 20ms}}
  asks: {node: w-2, restart: POLICY, networks: [net], work: {cpu: 100us, io_wait: 1s},
    ports: ["8081:80"], calls: [{to: site, timeout: 500ms}]}
load:
  users: {from: outside, to: "site:8080", rate: {constant: 25/s}, timeout: 500ms, connection: CONN}
  inside: {from: asks, to: site, rate: {constant: 20/s}, timeout: 500ms, connection: {pool: 4}}
  slow: {from: outside, to: "asks:8081", rate: {constant: 5/s}, timeout: 3s, connection: new,
    retries: {max: 2, backoff: 700ms}}
faults: [FAULTS]
"""


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    "faults",
    [
        "{at: 2s, kill_task: site}, {at: 5s, kill_task: asks}",
        "{at: 2s, kill_daemon: w-1, for: 1s}, {at: 6s, kill_task: asks}",
    ],
)
@pytest.mark.parametrize("connection", ["new", "{pool: 5}"])
def test_requests_fail_until_container_is_restarted(
    faults: str, connection: str, tmp_path: Path
) -> None:
    """With the restart policy `no`, requests fail until the end of the run."""
    for policy in ("always", "'no'"):
        source = (
            LOADED_CONTAINERS_YAML.replace("FAULTS", faults)
            .replace("CONN", connection)
            .replace("POLICY", policy)
        )
        failed_at_s = failed_request_times_s(
            simulate_with_load(source, tmp_path).workloads["users"].log
        )
        exit_s = 2.0 if "kill_task: site" in faults else 3.0
        assert failed_at_s
        assert min(failed_at_s) > exit_s - 0.6
        if policy == "always":
            assert max(failed_at_s) < exit_s + 1.5
            assert all(b - a < 0.5 for a, b in pairwise(sorted(failed_at_s)))
        else:
            assert max(failed_at_s) > 7.9
