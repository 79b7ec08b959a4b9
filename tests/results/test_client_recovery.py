"""Simulated faults after which all tasks run, but clients are not served as before."""

from __future__ import annotations

from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.messages import render
from netsim.report.presentation.verdict import describe_verdict

# One user sends 4 req/s through a pool without a timeout. Its connections lead to the dead node.
POOL_TO_DEAD_NODE = """
netsim: 1
duration: 1100s
runs: 1
nodes: {m: {count: 1, role: manager}, w: {count: 2}}
services:
  client: {placement: {constraints: [node.role == manager]}}
  db:
    software: postgres
    endpoint_mode: dnsrr
    placement: {constraints: [node.role == worker]}
    work: {cpu: 1ms}
load:
  calls: {from: client, to: "db:5432", users: 1, think_time: 250ms, connection: {pool: 5}}
faults: [{at: 10s, crash: w-1}]
thresholds: [failover.recovery_time < 60s]
"""
# Each worker has one CPU, which serves 25 req/s.
TWO_WORKERS = """
netsim: 1
duration: 60s
warmup: 1s
runs: 1
nodes: {m: {role: manager}, w: {count: 2, cores: 1}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 40ms, workers: 2}
faults: [{at: 10s, crash: w-1}]
"""
# 30 jobs arrive per second, and each of the two workers finishes 5.
OVERLOADED_QUEUE = """
netsim: 1
runs: 2
nodes: {manager: {role: manager, cores: 8}}
queues: {jobs: {at: broker}}
services:
  web: {ports: ["80:80"], calls: [{publish: jobs}]}
  broker: {}
  worker: {replicas: 2, consume: jobs, work: {io_wait: 200ms, workers: 1}}
load: {users: {from: outside, to: "web:80", rate: 30/s}}
"""


def run_two_workers(load: str, **overrides: Any) -> netsim.Result:
    users = f'{{users: {{from: outside, to: "web:80", connection: new, {load}}}}}'
    return netsim.run(loads(TWO_WORKERS, overrides={"load": users, **overrides}))


@pytest.mark.slow
def test_blocked_user_counts_with_the_requests_that_it_did_not_send() -> None:
    result = netsim.run(loads(POOL_TO_DEAD_NODE))

    (crash,) = result.failovers
    assert (crash.outcome, crash.cause.code) == ("not_recovered", "dead_connection")
    assert crash.recovered_s.value is None
    assert crash.outage_s.value == pytest.approx(1090, abs=1)
    # The rate before the crash is known from 40 requests that are counted in buckets of 100 ms.
    assert crash.failed_requests == pytest.approx(1090 * 4, rel=0.05)
    assert result.thresholds[0].status == "fail"


def test_closed_loop_with_half_the_throughput_is_degraded() -> None:
    (crash,) = run_two_workers("users: 8, timeout: 1s").failovers

    assert (crash.outcome, crash.outcome_cause.code) == ("degraded", "low_throughput")
    assert crash.outcome_cause.message.params["fraction"] == pytest.approx(0.5, abs=0.1)


@pytest.mark.slow
@pytest.mark.parametrize(("rps", "code"), [(27, "backlog"), (10, None)])
def test_queue_of_requests_that_does_not_drain_is_degraded(rps: int, code: str | None) -> None:
    (crash,) = run_two_workers(f"rate: {{constant: {rps}/s}}").failovers

    assert (crash.outcome == "degraded", crash.outcome_cause and crash.outcome_cause.code) == (
        bool(code),
        code,
    )


@pytest.mark.slow
@pytest.mark.parametrize(("rps", "outcome"), [(40, "degraded"), (10, "recovered")])
def test_message_queue_that_does_not_drain_is_degraded(rps: int, outcome: str) -> None:
    on_manager = "networks: [n], placement: {constraints: [node.role == manager]}"
    on_workers = "networks: [n], placement: {constraints: [node.role == worker]}"
    services = f"""{{
      web: {{ports: ["80:80"], calls: [{{publish: jobs}}], {on_manager}}},
      broker: {{{on_manager}}},
      packer: {{replicas: 2, consume: jobs, work: {{cpu: 40ms, workers: 1}}, {on_workers}}}}}"""
    overrides = {"services": services, "networks": "{n: {}}", "queues": "{jobs: {at: broker}}"}

    (crash,) = run_two_workers(f"rate: {rps}/s, timeout: 1s", **overrides).failovers

    assert crash.outcome == outcome
    assert outcome == "recovered" or (crash.outcome_cause.code, crash.outcome_cause.where) == (
        "backlog",
        "jobs",
    )


def run_overloaded_queue(operation: str) -> netsim.Result:
    scenario = loads(OVERLOADED_QUEUE, overrides={"operations": f"[{{{operation}}}]"})
    return netsim.run(scenario, effort="verdict")


@pytest.mark.slow
@pytest.mark.parametrize("at", ["5s", "45s"])
def test_backlog_that_was_already_growing_fails_the_run_but_not_the_event(at: str) -> None:
    result = run_overloaded_queue(f"at: {at}, scale: {{web: 2}}")

    (failed,) = (each for each in result.thresholds if each.status == "fail")
    assert (result.failovers[0].outcome, result.failovers[0].cause) == ("recovered", None)
    assert failed.text == "queues.jobs.sustained"
    assert render(failed.reason) in describe_verdict(result).sentence.lower()


@pytest.mark.slow
def test_backlog_that_grows_faster_after_an_event_counts_against_it() -> None:
    (event,) = run_overloaded_queue("at: 30s, scale: {worker: 1}").failovers

    assert (event.outcome, event.cause.code, event.cause.where) == ("degraded", "backlog", "jobs")


@pytest.mark.slow
def test_requests_that_wait_for_a_service_scaled_to_zero_are_not_a_backlog() -> None:
    retries = "retries: {max: 30, backoff: 10s, max_backoff: 10s}"
    scalings = "[{at: 5s, scale: {web: 0}}, {at: 60s, scale: {web: 2}}]"

    result = run_two_workers(
        f"rate: 1/s, timeout: 1s, {retries}", faults="[]", operations=scalings, duration="100s"
    )

    cause = result.failovers[0].outcome_cause
    assert (cause.code, cause.where) == ("no_backend", "web")
    assert cause.message.params["cause"].params["reason"].code == "impact.scaled_to_zero"
