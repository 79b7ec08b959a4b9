"""The time limits that Docker puts on a stop, whatever `stop_grace_period` says.

Measured with Docker 28.5.2: a stopping dockerd killed tasks with a period of 2 min after 10 to 11 s
(moby/moby#36955), and stop-first started the new task after 60 s (moby/swarmkit#3274).
"""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.grouping import sum_by_key
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.outcome import measure_client_impact
from netsim.scenario.safety import has_two_writers
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import simulate_runs

EXPORTS = """netsim: 1
duration: 50s
warmup: 31s
nodes: {manager: {role: manager}, worker: {}}
services:
  slow:
    ports: ["80:8000"]
    placement: {constraints: [node.role == worker]}
    stop_grace_period: GRACE
    image: {shutdown_time: drain}
    work: {io_wait: 30s, workers: 200}
outside: {load_balancer: {nodes: manager}}
load:
  jobs: {from: outside, to: "slow:80", rate: {constant: 1/s}, connection: new, timeout: 40s}
"""
STORE = """netsim: 1
duration: 130s
nodes: {manager: {role: manager}, worker: {count: 2, memory: 4GiB}}
services:
  db:
    storage: shared
    software: postgres
    placement: {constraints: [node.role == worker]}
    stop_grace_period: 10m
    SETTINGS
"""
UPDATE = "operations: [{at: 1s, update: {db: {force: true}}}]"


def count_failed(scenario: str) -> dict[str, float]:
    (record,) = simulate_runs(scenario, 1)
    losses = (x for harm in measure_client_impact(record, 0).harms.values() for x in harm.losses)
    return sum_by_key((each.failure.cause.code, each.total) for each in losses)


@pytest.mark.parametrize("verb", ["restart_daemon", "reboot"])
@pytest.mark.parametrize("grace", ["2s", "2m"])
def test_stopping_dockerd_kills_a_task_after_ten_seconds(verb: str, grace: str) -> None:
    scenario = EXPORTS.replace("GRACE", grace) + f"faults: [{{at: 35s, {verb}: worker-1}}]"

    # An older kernel still passes responses: of the 30 requests in progress, 10 end in time. The
    # 15 later ones find no task.
    failed = count_failed(scenario.replace("role: manager", "role: manager, kernel: '5.4'"))
    assert sum(failed.values()) == pytest.approx(20 + 15, abs=1)
    assert "daemon_stop" in failed


def test_stopping_dockerd_loses_all_responses_through_ipvs_without_a_reset() -> None:
    scenario = EXPORTS.replace("GRACE", "2m").replace("duration: 50s", "duration: 80s")

    (record,) = simulate_runs(scenario + "faults: [{at: 35s, restart_daemon: worker-1}]", 1)

    # As in the incidents of validation/swarm_lab, the 30 requests in progress wait in vain.
    counts = record.workloads["jobs"].started_and_failed_by_outage_bucket
    buckets = round(35 * PS_PER_S / record.workloads["jobs"].outage_bucket_duration_ps)
    assert counts[:buckets, 1].sum() == pytest.approx(30, abs=1)
    assert "reset" not in {x.error for each in record.failures for x in each.samples}


def test_event_counts_the_requests_that_began_in_the_warmup() -> None:
    scenario = EXPORTS.replace("GRACE", "2m") + "faults: [{at: 5s, kill_task: slow.1}]"

    assert count_failed(scenario)["task_stopped"] == pytest.approx(30, abs=1)


def test_longer_grace_period_is_said_to_help_only_from_the_next_deployment() -> None:
    update = "operations: [{at: 5s, update: {slow: {force: true, stop_grace_period: 5m}}}]"

    (record,) = simulate_runs(EXPORTS.replace("GRACE", "10s") + update, 1)

    assert_contains_message(record.outcomes[0].cause, "cause.old_grace_period", grace_period_s=10)


@pytest.mark.parametrize(
    ("settings", "event", "reason"),
    [
        ("image: {shutdown_time: 50s}", UPDATE, None),
        ("image: {shutdown_time: 100s}", UPDATE, "cause.slow_stop"),
        (
            "image: {shutdown_time: 100s}",
            "operations: [{at: 1s, drain: worker-1}]",
            "cause.slow_stop",
        ),
        ("image: {shutdown_time: 1s}", "faults: [{at: 1s, crash: worker-1}]", None),
        (
            "image: {shutdown_time: 1s}",
            "faults: [{at: 1s, pause_daemon: worker-1, for: 40s}]",
            "cause.replaced_unreachable",
        ),
        (
            "image: {shutdown_time: 1s}\n    update_config: {order: start-first}",
            UPDATE,
            "cause.starts_first",
        ),
    ],
)
def test_run_shows_whether_a_store_has_two_writers(
    settings: str, event: str, reason: str | None
) -> None:
    scenario = STORE.replace("SETTINGS", settings) + event

    (outcome,) = simulate_runs(scenario, 1)[0].outcomes

    assert (outcome.two_copies and outcome.two_copies.message.params["reason"].code) == reason
    assert outcome.state == ("degraded" if reason else "recovered")
    if event == UPDATE:
        assert has_two_writers(loads(scenario), "db") == bool(reason)


def test_two_copies_last_from_the_end_of_the_wait_to_the_end_of_the_stop() -> None:
    scenario = STORE.replace("SETTINGS", "image: {shutdown_time: 100s}") + UPDATE

    (outcome,) = simulate_runs(scenario, 1)[0].outcomes

    # SIGTERM follows Swarm's pause of up to 2 s, and the new container needs up to 1 s to start.
    assert 39 <= outcome.two_copies.message.params["duration_s"] <= 43


def test_lack_of_memory_names_the_old_task_that_still_has_it() -> None:
    settings = "image: {shutdown_time: 100s}\n    memory: {base: 3GiB}"
    scenario = STORE.replace("SETTINGS", settings).replace("count: 2", "count: 1") + UPDATE

    outcome = simulate_runs(scenario, 1)[0].outcomes[0]

    assert_contains_message(outcome.cause, "cause.memory_of_two_copies", service="db")
