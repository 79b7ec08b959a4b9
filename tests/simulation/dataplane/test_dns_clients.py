"""How the DNS clients of real runtimes use the addresses of a name. The behavior is measured."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.results.records.run_record import RequestOutcome
from tests.helpers import SECOND_PS, simulate_with_log

TEXT = """
netsim: 1
duration: 20s
warmup: 0s
nodes: {front: {role: manager}, back: {count: 3}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 200us, workers: 1000}
    calls: [{to: api, connection: new, timeout: 2s}]
  api:
    replicas: 3
    endpoint_mode: dnsrr
    networks: [app]
    placement: {constraints: [node.role == worker]}
outside: {rtt: 1ms}
load:
  users: {from: outside, to: "web:80", rate: 30/s, timeout: 10s, start: 1s}
"""
REFUSES = "[{at: 0s, degrade_task: api.1, refuse: true}]"
SILENT = "[{at: 0s, block: back-1, traffic: vxlan}]"


def simulate(image: str, faults: str = "[]") -> tuple[float, np.ndarray, np.ndarray]:
    """Return the error rate, the latencies in seconds, and each task's share of the calls."""
    overrides = {"services.web.image": f"'{image}'", "faults": faults}
    record = simulate_with_log(loads(TEXT, overrides=overrides))
    log = record.workloads["users"].requests
    served = np.array([record.resources[f"api.{k}/workers"].served for k in (1, 2, 3)])
    errors = np.mean(log.outcome != RequestOutcome.COMPLETED)
    return errors, (log.finish_ps - log.start_ps) / SECOND_PS, served / max(1, served.sum())


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "share"), [("node:22", 1 / 3), ("python:3.13", 1 / 3), ("eclipse-temurin:25", 1)]
)
def test_only_a_caching_client_stays_with_one_task(image: str, share: float) -> None:
    assert simulate(image)[2].max() == pytest.approx(share, abs=0.07)


def test_refusal_leads_to_another_address_at_once() -> None:
    errors, latencies_s, shares = simulate("node:26", REFUSES)

    assert errors == 0
    assert latencies_s.max() < 0.05
    assert shares == pytest.approx([0, 0.5, 0.5], abs=0.07)


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(
    ("image", "delay_s"), [("node:20", 0.25), ("node:26", 0.5), ("python:3.13", 2)]
)
def test_silent_address_delays_a_third_of_the_requests(image: str, delay_s: float) -> None:
    errors, latencies_s, _ = simulate(image, SILENT)

    assert errors == 0
    assert np.mean(latencies_s > 0.1) == pytest.approx(1 / 3, abs=0.07)
    assert latencies_s[latencies_s > 0.1] == pytest.approx(delay_s, abs=0.05)


@pytest.mark.parametrize(("image", "faults"), [("node:18", REFUSES), ("golang:1.26", SILENT)])
def test_client_that_does_not_move_on_in_time_fails(image: str, faults: str) -> None:
    assert simulate(image, faults)[0] == pytest.approx(1 / 3, abs=0.07)


def test_request_fails_when_every_address_has_refused() -> None:
    faults = ", ".join(f"{{at: 0s, degrade_task: api.{k}, refuse: true}}" for k in (1, 2, 3))

    errors, latencies_s, _ = simulate("node:26", f"[{faults}]")

    assert errors == 1
    assert latencies_s.max() < 0.05


def test_next_address_is_one_that_dns_still_lists() -> None:
    faults = "[{at: 0s, kill_task: api.1}, {at: 0s, degrade_task: api.2, refuse: true}]"

    assert simulate("node:26", faults)[0] == 0


def test_caching_client_asks_again_after_an_empty_answer() -> None:
    values = {
        "duration": "10s",
        "services.web.calls": "[{to: api, connection: new, timeout: 2s, dns: {cache: 1h}}]",
        "services.api.replicas": "0",
        "operations": "[{at: 2s, scale: {api: 1}}]",
    }

    record = simulate_with_log(loads(TEXT, overrides=values))

    log = record.workloads["users"].requests
    assert np.all(log.outcome[log.start_ps < 2 * SECOND_PS] != RequestOutcome.COMPLETED)
    assert np.all(log.outcome[log.start_ps > 7 * SECOND_PS] == RequestOutcome.COMPLETED)
    assert (log.finish_ps - log.start_ps).max() < 0.1 * SECOND_PS


def test_channel_finds_new_tasks_when_it_connects_again() -> None:
    connection = "{streams: 9, balance: round_robin, max_age: 2s}"
    values = {
        "services.web.calls": f"[{{to: api, connection: {connection}}}]",
        "services.api.replicas": "1",
        "operations": "[{at: 2s, scale: {api: 3}}]",
    }

    tasks = simulate_with_log(loads(TEXT, overrides=values)).endpoints["api"].tasks

    assert [each.requests > 100 for each in tasks.values()] == [True] * 3


def test_backend_gets_its_share_again_after_one_success() -> None:
    call = "{to: tasks.api, discovery: once, connection: new, passive_check: {fail_timeout: 1s}}"
    values = {
        "services.web.calls": f"[{call}]",
        "faults": "[{at: 2s, degrade_task: api.1, refuse: true, for: 1s}]",
    }

    tasks = simulate_with_log(loads(TEXT, overrides=values)).endpoints["api"].tasks

    # It is left out for about 2 of 19 s.
    counts = sorted(each.requests for each in tasks.values())
    assert counts[0] == pytest.approx(0.85 * counts[-1], rel=0.1)
