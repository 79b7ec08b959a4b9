"""A run is lengthened for the timers that it comes close to, and for no others."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.run_length import RunPeriod, limit_idle_time
from netsim.analysis.experiment.slow_reactions import find_feedback_period_ps, list_rarely_failing
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from tests.analysis.experiments import decide

SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
nodes: {manager: {role: manager}}
services:
  web: {ports: ["80:80"], calls: [{to: db, connection: new}], resources: {limits: {cpus: 1}}}
  db: {work: {io_wait: 600ms}}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
"""


def simulate(overrides: dict[str, str], max_runs: int = 1) -> Trial:
    return get_trial(decide(loads(SCENARIO, overrides=overrides), max_runs))


@pytest.mark.slow
@pytest.mark.parametrize(("timeout", "period_s"), [("1s", 3 * (10 + 1)), ("30s", 0)])
def test_health_check_counts_only_if_requests_approach_its_timeout(timeout, period_s) -> None:
    check = f"{{interval: 10s, timeout: {timeout}}}"
    trial = simulate({"services.web.healthcheck": check, "services.web.work.workers": "20"})

    assert find_feedback_period_ps(trial.scenario, trial.records[0]) == period_s * PS_PER_S


@pytest.mark.slow
@pytest.mark.parametrize(("timeout", "is_near"), [("1s", True), ("30s", False)])
def test_timeout_without_retries_can_fail_requests_in_bursts(timeout, is_near) -> None:
    trial = simulate({"load.users.timeout": timeout})

    assert list_rarely_failing(trial.scenario, trial.records, ["users"]) == ["users"] * is_near
    assert not find_feedback_period_ps(trial.scenario, trial.records[0])


@pytest.mark.slow
def test_retries_of_an_asynchronous_call_are_a_feedback_loop() -> None:
    trial = simulate({"services.web.calls": "[{to: db, wait: false, timeout: 1s, retries: 2}]"})

    assert find_feedback_period_ps(trial.scenario, trial.records[0]) == 3 * PS_PER_S


@pytest.mark.full
@pytest.mark.parametrize(
    ("operation", "passes"),
    [
        ("scale: {db: 3}", False),
        ("scale: {web: 3}", True),
        ("update: {db: {force: true, stop_grace_period: 1s}}", False),
    ],
)
def test_collapse_is_looked_for_in_the_swarm_that_operations_leave(operation, passes) -> None:
    """One worker is 94% busy, so a burst exceeds the timeout, and retries then double the load."""
    overrides = {
        "duration": "10s",
        "services.web.calls": "[]",
        "services.web.work": "{io_wait: {exponential: {mean: 47ms}}, workers: 1}",
        "load.users.connection": "new",
        "load.users.timeout": "2s",
        "load.users.retries": "{max: 1, retry_on: no-response}",
        "operations": f"[{{at: 1s, {operation}}}]",
    }
    stopping = netsim.Stopping(until_decided=True)

    result = netsim.run(loads(SCENARIO, overrides=overrides), effort="verdict", stopping=stopping)

    assert [x.text for x in result.thresholds if x.status != "pass"] == ["peak"] * (not passes)


@pytest.mark.full
@pytest.mark.parametrize(
    "operations",
    [
        "[{at: 1s, scale: {web: 0}}, {at: 2s, rollback: web}]",
        "[{at: 1s, update: {web: {image: {name: bad, fails_after: 1s}, work: {cpu: 1s}}}}]",
    ],
)
def test_state_that_is_rolled_back_is_not_judged_as_a_peak(operations: str) -> None:
    overrides = {
        "duration": "60s",
        "services.web.healthcheck": "{interval: 2s, timeout: 1s}",
        "services.web.update_config": "{order: start-first, failure_action: rollback}",
        "operations": operations,
    }
    stopping = netsim.Stopping(until_decided=True)

    result = netsim.run(loads(SCENARIO, overrides=overrides), effort="verdict", stopping=stopping)

    assert {x.text for x in result.thresholds if x.status != "pass"} <= {"services.web.updated"}


@pytest.mark.parametrize(("duration", "expected_s"), [("1s", 5000), ("2h", 7200)])
def test_state_after_a_crash_is_not_watched_for_a_day_to_see_rare_requests(
    duration: str, expected_s: int
) -> None:
    values = {"duration": duration, "nodes.manager.count": "2"}
    day = RunPeriod(21_600 * PS_PER_S, 86_400 * PS_PER_S)

    period = limit_idle_time(loads(SCENARIO, overrides=values), day)

    assert period == (expected_s * PS_PER_S / 4, expected_s * PS_PER_S)
