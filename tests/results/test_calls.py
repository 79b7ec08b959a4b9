"""The errors of calls: their finding, their thresholds and their comparison."""

from __future__ import annotations

from functools import cache

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.report.presentation.verdict import describe_verdict
from netsim.results.metrics.calls import estimate_call_error_rate, find_failing_calls
from netsim.results.records.accounts import Account
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.place import Place
from netsim.scenario.problems import ScenarioError

#: recs answers after exactly 20 ms, so all or none of its calls time out.
SCENARIO = """netsim: 1
duration: 2s
warmup: 200ms
nodes: {m: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    work: {workers: 50}
    calls: [{to: recs, timeout: %s, optional: true}]
  recs: {work: {io_wait: 20ms, workers: 50}}
load: {users: {from: outside, to: "web:80", rate: 100/s, timeout: 1s}}
thresholds: [%s]
"""
CALL = Place("call", "recs", "web")


def make_run(completed: list[int], failed: list[int]) -> RunRecord:
    """Return a run of 2 s whose calls have these totals at 0 s, 1 s and 2 s."""
    times_ps = np.array([0, 1, 2]) * 10**12
    none = np.zeros(3, np.int64)
    ended = np.add(completed, failed)
    account = Account(times_ps, ended, np.array(completed), np.array(failed), none, none)
    return RunRecord(
        seed=1,
        replication=0,
        duration_ps=2 * 10**12,
        complete=True,
        simulated_ps=0,
        events=0,
        slice_ps=10**12,
        workloads={},
        resources={},
        accounts={CALL: account},
    )


@cache
def run(timeout: str, threshold: str = "users.errors < 1%") -> netsim.Result:
    return netsim.run(loads(SCENARIO % (timeout, threshold)), runs=3, effort="verdict")


@pytest.mark.parametrize(("completed", "failed", "count"), [(49, 51, 1), (51, 49, 0), (0, 9, 0)])
def test_call_is_a_finding_if_most_of_enough_calls_fail(
    completed: int, failed: int, count: int
) -> None:
    scenario = loads(SCENARIO % ("1s", ""))

    findings = find_failing_calls(scenario, [make_run([0, 0, completed], [0, 0, failed])])

    assert [(x.code, x.subjects, x.line) for x in findings] == [
        ("failing-call", ("recs",), 9)
    ] * count


def test_calls_that_fail_only_after_a_fault_are_no_finding() -> None:
    scenario = loads(SCENARIO % ("1s", "") + "faults: [{at: 1s, kill_task: recs.1}]")

    assert not list(find_failing_calls(scenario, [make_run([0, 20, 20], [0, 0, 100])]))


def test_few_calls_without_errors_leave_the_poisson_bound() -> None:
    rate = estimate_call_error_rate("web.recs", [make_run([0, 25, 50], [0, 0, 0])] * 2)

    # The upper end of a 95% interval for a count of 0 is -ln(0.025) = 3.69.
    assert (rate.value, rate.low) == (0, 0)
    assert rate.high == pytest.approx(0.0369, rel=0.01)


def test_threshold_on_an_unknown_call_is_an_error() -> None:
    with pytest.raises(ScenarioError) as caught:
        netsim.run(loads(SCENARIO % ("1s", "calls.web.rec.errors < 1%")))

    assert [each.code for each in caught.value.problems] == ["UNKNOWN_RESOURCE"]


@pytest.mark.slow
def test_dead_optional_dependency_is_a_problem_beside_a_pass() -> None:
    result = run("6ms")

    assert result.status == "pass"
    assert ("failing-call", ("recs",)) in [(x.cause, x.subjects) for x in result.summary.problems]
    assert "from web to recs" in describe_verdict(result).sentence


@pytest.mark.slow
@pytest.mark.parametrize("name", ["web.recs", "*"])
@pytest.mark.parametrize(("timeout", "value", "status"), [("6ms", 1, "fail"), ("60ms", 0, "pass")])
def test_threshold_limits_the_errors_of_a_call(
    name: str, timeout: str, value: float, status: str
) -> None:
    check = run(timeout, f"calls.{name}.errors < 1%").thresholds[0]

    assert (check.value, check.status, check.place) == (value, status, CALL)


@pytest.mark.slow
def test_more_errors_of_a_call_are_a_regression_although_requests_get_faster() -> None:
    comparison = netsim.compare(run("60ms"), run("6ms"))

    assert [each.metric for each in comparison.regressions] == ["calls.web.recs.errors"]
