"""What happens to the jobs of a consumer that dies, from the scenario to the recommendation."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import patch

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.records.run_record import RunRecord
from netsim.scenario.queues import resolve_consumer_queue_settings
from netsim.simulation.dataplane.control.redelivery import Redelivery
from netsim.simulation.run import SimulationRun, simulate

SCENARIO = """
netsim: 1
duration: 60s
warmup: 5s
runs: 3
nodes: {m: {count: 1, role: manager}, w: {count: 2}}
queues: {jobs: {at: redis}}
services:
  redis: {software: redis, placement: {constraints: [node.role == manager]}}
  web: {placement: {constraints: [node.role == manager]}, ports: ["80:80"],
    calls: [{publish: jobs}]}
  worker: {replicas: 2, consume: jobs, placement: {constraints: [node.role == worker]},
    work: {io_wait: 2s, workers: 2}}
load: {users: {from: outside, to: "web:80", rate: {constant: 1.5/s}}}
outside: {load_balancer: {nodes: [m-1]}}
faults: [{at: 10s, crash: w-1}]
"""
#: Twenty jobs per second for the first three seconds, so that both workers are full at the fault.
BURST = {
    "load.users.rate": {
        "constant": [["0s", "0/s"], ["5s", "0/s"], ["5s", "20/s"], ["8s", "20/s"], ["8s", "0/s"]]
    }
}
CELERY = {"services.worker.software": "celery"}
STACK = """
services:
  web: {image: example/app, ports: ["80:80"], environment: {BROKER_URL: "amqp://mq"}}
  mq: {image: rabbitmq}
  cache: {image: redis}
  worker:
    image: example/app
    command: celery -A app worker -c 3 --prefetch-multiplier 2
    environment: {RESULT_URL: "redis://cache", BROKER_URL: "amqp://mq", CELERY_TASK_ACKS_LATE: LATE}
"""


def run(overrides: dict[str, object]) -> RunRecord:
    scenario = loads(SCENARIO, overrides=overrides)
    return simulate(scenario, build_model(scenario), 1, 0)


def test_celery_loses_running_jobs_and_returns_the_others_after_an_hour() -> None:
    record = run(BURST | CELERY)

    (event,) = compute_failover_metrics([record])
    assert event.jobs is not None
    assert (event.jobs.lost, event.jobs.redelivered, record.queues["jobs"].lost) == (2, 8, 2)
    assert 3590 < event.jobs.longest_redelivery_s < 3700
    assert (event.outcome, event.cause and event.cause.code) == ("degraded", "jobs_lost")


def test_each_dead_consumer_has_at_most_one_timer() -> None:
    overrides = {"services.worker.replicas": 8, "duration": "12s"}
    scenario = loads(SCENARIO, overrides=BURST | CELERY | overrides)
    simulation = SimulationRun(build_model(scenario), 1, 0)

    simulation.run()

    assert simulation.data_plane is not None
    assert 0 < len(simulation.data_plane.pending_commands.heap) <= 4


@pytest.mark.slow
def test_the_sweep_for_a_dead_consumer_is_not_computed_again_at_each_timer() -> None:
    worker = {"services.worker.software": "dramatiq", "services.worker.replicas": 20}
    find = Redelivery._find_first_sweep_ps

    with patch.object(Redelivery, "_find_first_sweep_ps", autospec=True, side_effect=find) as spy:
        record = run(worker | {"load.users.rate": "20/s", "duration": "100s"})

    assert 0 < spy.call_count <= sum(each.redelivered for each in record.job_interruptions)


@pytest.mark.slow
@pytest.mark.parametrize(("ack", "lost"), [("early", 2), ("late", 0)])
def test_every_job_is_done_or_lost_once_the_timeout_has_passed(ack: str, lost: int) -> None:
    queue = {"at": "redis", "ack": ack, "prefetch": 5, "redeliver": {"after": "20s"}}

    record = run(BURST | {"queues.jobs": queue})

    counts = record.queues["jobs"]
    (interruption,) = record.job_interruptions
    assert (counts.lost, counts.done) == (lost, counts.published - lost)
    assert interruption.redelivered == 7 - lost
    # The last job was delivered when one of 2 s had finished, so less than 2 s before the fault.
    assert 18 * PS_PER_S < (interruption.delay_ps or 0) <= 20 * PS_PER_S


@pytest.mark.slow
def test_redelivery_after_the_run_is_predicted_as_it_later_happens() -> None:
    options = BURST | CELERY | {"services.worker.software_options.visibility_timeout": 100}

    short, long = (run(options | {"duration": each}) for each in ("60s", "300s"))

    assert short.job_interruptions == long.job_interruptions
    assert long.queues["jobs"].done == short.queues["jobs"].done + 8


@pytest.mark.slow
def test_amqp_broker_fills_the_window_of_a_silent_consumer() -> None:
    record = run({"queues.jobs.prefetch": 6, "duration": "240s"})

    (interruption,) = record.job_interruptions
    assert interruption.redelivered == 8
    assert compute_failover_metrics([record])[0].outcome == "degraded"
    assert 90 * PS_PER_S <= (interruption.delay_ps or 0) <= 180 * PS_PER_S


@pytest.mark.slow
def test_graceful_update_loses_no_jobs() -> None:
    update = [{"at": "10s", "update": {"worker": {"force": True}}}]
    fast_jobs = {"services.worker.work.io_wait": "500ms", "faults": [], "operations": update}

    record = run(BURST | CELERY | fast_jobs)

    assert record.job_interruptions == []
    assert record.queues["jobs"].done == record.queues["jobs"].published


def test_queue_without_settings_states_its_assumption_and_counts_hung_jobs() -> None:
    assert [each.code for each in loads(SCENARIO).not_modeled] == ["job-delivery"]
    assert run(BURST).queues["jobs"].lost == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    ("late", "ack", "prefetch"), [("'False'", "early", 6), ("'True'", "late", 3)]
)
def test_stack_file_gives_broker_acknowledgment_and_prefetch(
    late: str, ack: str, prefetch: int, tmp_path: Path
) -> None:
    (tmp_path / "stack.yml").write_text(STACK.replace(": LATE", f": {late}"))

    scenario = netsim.load(tmp_path / "stack.yml")

    queue = resolve_consumer_queue_settings(scenario, "worker")
    assert (queue.at, queue.ack, queue.prefetch) == ("mq", ack, prefetch)
    assert queue.redeliver is not None
    assert queue.redeliver.from_ == "disconnect"
    assert "job-loss" in {each.code for each in scenario.findings}


@pytest.mark.full
def test_matrix_shows_lost_jobs_and_recommends_acks_late() -> None:
    thresholds = ["failure_matrix.node.w-1.jobs_lost < 0.1", "queues.jobs.lost < 1"]

    result = netsim.run(
        loads(SCENARIO, overrides=CELERY | {"faults": [], "thresholds": thresholds}), effort="quick"
    )

    row = next(row for row in result.summary.failure_matrix if row.target == "w-1")
    assert row.outcome == "degraded"
    assert row.jobs is not None
    assert 1 <= row.jobs.lost <= 2
    assert [each.status for each in result.thresholds] == ["fail", "pass"]
    (fix,) = (each for each in result.summary.recommendations if each.before.jobs)
    assert fix.set["services.worker.software_options.acks_late"] == "true"
    assert fix.after.jobs is not None
    assert fix.after.jobs.lost == 0
