"""The analyses expect a client to wait exactly as long as the simulated one does."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.experiment.run_length import estimate_pool_cycle_s
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import NEVER_PS, PS_PER_S
from netsim.scenario.time_scales import compute_response_deadline_ps, count_requests_for_sizes
from tests.scenario.helpers import load_services

SCENARIO = """
netsim: 1
duration: 120s
runs: 2
nodes: {host: {role: manager}}
services:
  web: {ports: ["80:80"], work: {cpu: 1ms}}
load:
  hooks: {from: outside, to: "web:80", rate: 2/s, retries: {max: 8, backoff: 1s}}
faults: [{at: 10s, degrade_task: web.1, errors: 100%, for: 100s}]
thresholds: [hooks.errors < 0.1%]
"""


@pytest.mark.parametrize(
    ("retries", "patience_s"),
    [
        ("0", 2),
        ("{max: 3, backoff: 1s}", 4 * 2 + 1 + 2 + 4),
        ("{max: 4, backoff: 1s, max_backoff: 3s}", 5 * 2 + 1 + 2 + 3 + 3),
        ("{max: 3, backoff: 5s, exponential: false}", 3 * 5 + 2),
        ("{max: 3, backoff: 1s, exponential: false}", 4 * 2),
    ],
)
def test_patience_adds_up_timeouts_and_waits(retries: str, patience_s: int) -> None:
    scenario = loads(
        SCENARIO, overrides={"load.hooks.retries": retries, "load.hooks.timeout": "2s"}
    )
    assert scenario.load["hooks"].patience_ps == patience_s * PS_PER_S


def test_client_without_timeout_never_gives_up() -> None:
    assert loads(SCENARIO).load["hooks"].patience_ps == NEVER_PS


def test_retries_along_a_chain_multiply() -> None:
    """Each of the three attempts waits for a call that retries for 1 + 2 + 4 + 8 + 16 s."""
    changes = {
        "load.hooks.retries": "2",
        "services.web.calls": "[{to: db, retries: {max: 5, backoff: 1s}}]",
    }
    text = SCENARIO.replace("services:\n", "services:\n  db: {}\n")
    deadline_s = compute_response_deadline_ps(loads(text, overrides=changes)) / PS_PER_S
    assert deadline_s == pytest.approx(2 * 3 * 31, abs=0.1)


def test_pool_cycle_ends_with_the_idle_timeout_of_the_server() -> None:
    changes = {"load.hooks.connection": "{pool: 100}", "services.web.work.keepalive_timeout": "5s"}
    scenario = loads(SCENARIO, overrides=changes)
    assert estimate_pool_cycle_s(scenario, scenario.load["hooks"], rps=2) == 5


@pytest.mark.slow
@pytest.mark.parametrize("duration", ["120s", "300s"])
def test_retries_that_outlast_an_outage_lose_no_request(duration: str) -> None:
    """The retries last 255 s, and the outage 100 s."""
    result = netsim.run(loads(SCENARIO, overrides={"duration": duration}))
    assert result.status == "pass"
    assert result.workload_metrics["hooks"].error_rate.value == 0
    assert [each.failed_requests for each in result.failovers] == [0]


def test_deadline_is_twice_the_slowest_work_and_the_wait_for_a_limit() -> None:
    scenario = load_services(
        "web: {work: {cpu: 0s}, calls: [{to: db, count: 2, "
        "limit: {concurrency: 5, queue_timeout: 7s}}]}",
        "db: {work: {cpu: 3s, io_wait: {uniform: {low: 2s, high: 10s}}}}",
    )

    assert compute_response_deadline_ps(scenario) == 2 * (2 * (3 + 10) + 7) * 10**12


def test_varying_sizes_need_requests_for_an_error_of_5_percent() -> None:
    """Four exponential sizes have a relative standard deviation of 1/2, which is 10 times 5%."""
    call = "{to: db, count: 4, response_size: {exponential: {mean: 100MB}}}"

    scenario = load_services(f"web: {{calls: [{call}]}}", "db: {}")

    assert count_requests_for_sizes(scenario, "users") == pytest.approx(100, rel=0.001)


@pytest.mark.parametrize(
    ("call", "deadline_s"),
    [
        ("rate_limit: {rate: 5/s, max_delay: 22s}", 2 * 22),
        ("retries: {max: 5, backoff: 1s}", 2 * 31),
        ("limit: {concurrency: 5, queue_timeout: 40m}", 3600),
    ],
)
def test_deadline_covers_the_waits_of_a_call_for_up_to_an_hour(call: str, deadline_s: int) -> None:
    scenario = load_services(f"web: {{calls: [{{to: db, {call}}}]}}", "db: {}")

    assert compute_response_deadline_ps(scenario) / PS_PER_S == pytest.approx(deadline_s, abs=0.1)
