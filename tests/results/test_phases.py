"""The phases of outages, against durations that follow from the scenario's settings."""

from __future__ import annotations

from itertools import pairwise
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.report.text.terminal import render_run
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.schema.failovers import FailoverMetrics
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT
from tests.simulation.controlplane.recovery.test_replica_sets import TEXT as REPLICA_SET

PULL_FILE = REPO_ROOT / "tests/data/failover-pull.yaml"
APP = """netsim: 1
duration: 70s
warmup: 1s
nodes: {manager: {role: manager}, worker: {count: 2, nic: {rate: 200Mbit}}}
outside: {load_balancer: {nodes: [manager-1]}}
networks: {net: {}}
services:
  app: {ports: ["80:80"], networks: [net], placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "app:80", rate: {constant: 20/s}, connection: new, timeout: 200ms}
faults: [{at: 2s, crash: worker-1}]
"""
KILL = {"faults": "[{at: 2s, kill_task: app}]"}
UPDATE = {"faults": "[]", "operations": "[{at: 2s, update: {app: {force: true}}}]"}
DELAY, SIZE = "services.app.restart_policy.delay", "services.app.image.size"
STARTUP, GRACE = "services.app.image.startup_time", "services.app.stop_grace_period"
INTERVAL = "services.app.healthcheck.interval"


def measure(overrides: dict[str, Any], text: str = APP) -> FailoverMetrics:
    scenario = loads(text, overrides=overrides)
    event, *_ = compute_failover_metrics([simulate(scenario, build_model(scenario), 1, 0)])
    assert all(first.end_s <= second.start_s for first, second in pairwise(event.phases))
    return event


@pytest.mark.slow
@pytest.mark.parametrize(
    ("overrides", "kind", "setting", "duration_s"),
    [
        # 750 MB take 30 s at 200 Mbit/s. The pull and the delay overlap, so the longer one counts.
        ({SIZE: "750MB", DELAY: "25s"}, "image_pull", SIZE, 30),
        ({SIZE: "750MB", DELAY: "35s"}, "restart_delay", DELAY, 35),
        (KILL | {STARTUP: "12s"}, "readiness", STARTUP, 12),
        (KILL | {STARTUP: "3s", INTERVAL: "20s"}, "readiness", INTERVAL, 20),
        (UPDATE | {GRACE: "7s"}, "stop", GRACE, 2 + 7),  # Swarm waits 2 s before SIGTERM.
        (
            UPDATE | {STARTUP: "8s", GRACE: "1s", "services.app.replicas": 2},
            "readiness",
            STARTUP,
            None,
        ),
        ({"faults": "[{at: 2s, link_down: worker-1, for: 3s}]"}, "fault", None, 3),
    ],
)
def test_longest_phase_has_the_length_that_its_setting_gives(
    overrides: dict[str, Any], kind: str, setting: str | None, duration_s: float | None
) -> None:
    event = measure(overrides)

    assert (event.longest_phase.kind, event.longest_phase.setting) == (kind, setting)
    # dockerd's own work adds a few tenths of a second.
    assert duration_s is None or event.longest_phase.duration_s == pytest.approx(
        duration_s, abs=0.5
    )
    # Each end of an outage is rounded to a window of 20 requests.
    total_s = sum(phase.end_s - phase.start_s for phase in event.phases)
    assert total_s == pytest.approx(event.outage_s.value, abs=2)


def test_only_replica_waits_for_the_election_and_then_for_the_heartbeat_timeout() -> None:
    event = measure(
        {
            "nodes.manager.count": 5,
            "outside.load_balancer.nodes": "[worker-2]",
            "faults": "[{at: 2s, crash: worker-1}, {at: 2s, crash: leader}]",
        }
    )

    assert [phase.kind for phase in event.phases][:4] == [
        "election",
        "detection",
        "restart_delay",
        "start",
    ]
    assert event.phases[1].setting == "swarm.dispatcher_heartbeat"
    assert event.phases[1].end_s == pytest.approx(event.node_down_s.value, abs=0.1)


@pytest.mark.slow
def test_clients_of_a_second_replica_wait_for_gossip_and_not_for_the_pull() -> None:
    event = measure({"services.app.replicas": 2, SIZE: "750MB"})

    assert {(phase.kind, phase.setting) for phase in event.phases} == {("detection", None)}


def test_service_at_which_no_request_fails_has_no_phase() -> None:
    text = APP.replace("services:\n", "services:\n  log: {networks: [net]}\n")

    event = measure(
        {
            "services.app.calls": "[{to: log, optional: true, timeout: 20ms}]",
            "faults": "[{at: 2s, kill_task: app}, {at: 2s, kill_task: log}]",
            DELAY: "20s",
            "services.log.restart_policy.delay": "20300ms",
        },
        text,
    )

    assert {phase.setting for phase in event.phases} == {None, DELAY}


def test_overloaded_replica_waits_for_the_replacement_of_the_other() -> None:
    busy = {"services.app.replicas": 2, "services.app.work": "{cpu: 70ms, workers: 1}"}

    event = measure(KILL | busy | {DELAY: "40s"})

    assert event.longest_phase.setting == DELAY


def test_cached_address_prolongs_the_outage_as_reconnection() -> None:
    load = {
        "from": "web",
        "to": "tasks.app",
        "rate": "20/s",
        "timeout": "200ms",
        "dns": {"once": True},
    }
    text = APP.replace("services:\n", "services:\n  web: {networks: [net]}\n")

    event = measure(KILL | {"load.users": load}, text)

    assert (event.longest_phase.kind, event.longest_phase.setting) == (
        "reconnection",
        "load.users.dns",
    )


@pytest.mark.slow
def test_election_in_an_update_counts_from_the_loss_of_the_primary() -> None:
    update = {"operations": "[{at: 2s, update: {db1: {force: true}}}]", "duration": "30s"}

    event = measure(update, REPLICA_SET)

    assert event.promoted_s.value > 12  # The old primary serves during its grace period.
    assert event.longest_phase.setting == "replica_sets.db.switchover"
    assert event.longest_phase.duration_s == pytest.approx(1)


@pytest.mark.full
def test_default_output_names_the_pull_of_a_large_image() -> None:
    result = netsim.run(PULL_FILE, effort="quick")

    row = next(row for row in result.summary.failure_matrix if row.target == "worker-1")
    for event in (result.failovers[0], row):
        assert event.longest_phase.kind == "image_pull"
        assert event.longest_phase.duration_s == pytest.approx(2e9 * 8 / 200e6, rel=0.01)
    assert SIZE in render_run(result).split("FAILURE MATRIX")[0]
    # The crash of the only manager is worse, so this row's cause is a detail.
    assert SIZE in render_run(result, verbose=True).split("FAILURE MATRIX")[1]


def test_time_at_zero_replicas_is_not_failure_detection() -> None:
    operations = "[{at: 2s, scale: {app: 0}}, {at: 30s, scale: {app: 1}}]"

    event = measure({"faults": "[]", "operations": operations, "duration": "35s"})

    assert {phase.kind for phase in event.phases} == {"other", "scheduling", "start"}
    assert event.longest_phase.kind == "other"


LOST_ENTRY_NODE = {
    "outside.load_balancer.nodes": "[manager-1, worker-2]",
    "faults": "[{at: 2s, crash: worker-2}]",
    "load.users.timeout": None,
    "load.users.retries": 1,
}


@pytest.mark.slow
def test_requests_that_hang_for_minutes_count_however_long_the_run_is() -> None:
    """Half of 20 req/s go to the lost node for about 6 s. Linux gives up a connect after 127 s."""
    short, long = (measure(LOST_ENTRY_NODE | {"duration": each}) for each in ("30s", "200s"))

    assert short.failed_requests == long.failed_requests == pytest.approx(60, abs=15)
    for event in (short, long):
        assert [(x.message.code, x.share) for x in event.causes] == [
            ("impact.external_balancer", 1)
        ]
        assert event.longest_phase.setting == "outside.load_balancer.healthcheck"


@pytest.mark.slow
def test_slow_response_within_the_timeout_is_served() -> None:
    event = measure(LOST_ENTRY_NODE | {"duration": "200s", "load.users.timeout": "150s"})

    assert event.failed_requests == 0


@pytest.mark.slow
def test_detection_is_not_put_down_to_a_load_balancer_that_lost_few_requests() -> None:
    """The lost node has half of the tasks, but is only one of 21 entry nodes."""
    changes = {"outside": None, "nodes.worker.count": 20, "services.app.replicas": 2}

    event = measure(changes | {"outside.load_balancer.healthcheck.failures": 4})

    assert (event.longest_phase.kind, event.longest_phase.setting) == ("detection", None)
