"""The web-shop scenario's call rates and worker usage, compared with calculations by hand."""

from __future__ import annotations

from collections import Counter

import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.fan_out import get_endpoint_fan_out
from tests.helpers import simulate_data_plane
from tests.scenarios.shipped_runs import load_shipped

LOAD_RPS = 300
#: The requests that each service receives per user request, from the shares in the scenario.
CALLS_PER_REQUEST = {
    "proxy": 1,
    "web": 1,
    "cache": 0.7,
    "db": 0.7 * 0.1 + 0.25 * 2 + 0.05,
    "rabbitmq": 0.05,
    "packer": 0.05,
    "mailer": 0.05,
}
#: The seconds for which the workers of the background services are busy per user request.
BUSY_PER_REQUEST_S = {"packer": 0.05 * 0.2, "mailer": 0.05 * 0.305}
#: The CPU time of all services per user request.
CPU_PER_REQUEST_MS = (
    0.2 + 0.7 * 4 + 0.25 * 12 + 0.05 * 8 + 0.7 * 0.05 + 0.62 + 0.05 * 0.1 + 0.05 * 5
)


def simulate_shop(duration: str) -> RunRecord:
    """Return one run of the web shop."""
    scenario = load_shipped("web-shop", {"duration": duration})
    return simulate_data_plane(scenario, build_model(scenario), 1, 0)


def measure_per_request(
    record: RunRecord, requests: int
) -> tuple[dict[str, float], dict[str, float]]:
    """Return the measured counterparts of `CALLS_PER_REQUEST` and `BUSY_PER_REQUEST_S`."""
    calls = Counter()
    busy_s = Counter()
    for name, pool in record.resources.items():
        if pool.kind == "workers":
            service = name.rpartition(".")[0]
            calls[service] += pool.waits / requests
            busy_s[service] += pool.busy_ps / 1e12 / requests
    return dict(calls), {service: busy_s[service] for service in BUSY_PER_REQUEST_S}


def test_call_graph_predicts_the_calls_per_request() -> None:
    predicted = get_endpoint_fan_out(load_shipped("web-shop"), "proxy").requests_by_endpoint

    assert predicted == pytest.approx(CALLS_PER_REQUEST)


@pytest.mark.slow
def test_one_minute_matches_the_calculation_within_sampling_noise() -> None:
    """The rarest calls happen about 900 times, which gives a standard deviation of 3%."""
    record = simulate_shop("60s")

    users = record.workloads["users"]
    sent = int(users.outcome_counts_by_start_slice.sum())
    calls, busy_s = measure_per_request(record, sent)
    routes = {
        name: int(route.outcome_counts_by_start_slice.sum()) / sent
        for name, route in users.routes.items()
    }
    assert routes == pytest.approx({"/": 0.7, "/search": 0.25, "/order": 0.05}, rel=0.1)
    assert calls == pytest.approx(CALLS_PER_REQUEST, rel=0.1)
    assert calls["db"] == pytest.approx(CALLS_PER_REQUEST["db"], rel=0.04)
    assert busy_s == pytest.approx(BUSY_PER_REQUEST_S, rel=0.12)


@pytest.mark.full
def test_half_an_hour_matches_the_calculation_within_two_percent() -> None:
    """The rarest calls happen 27,000 times, which gives a standard deviation of 0.6%."""
    record = simulate_shop("30m")
    requests = LOAD_RPS * 1800

    calls, busy_s = measure_per_request(record, requests)
    cpu_ms = sum(cpu.busy_ps for cpu in record.resources.values() if cpu.kind == "cpu") / 1e9

    assert calls == pytest.approx(CALLS_PER_REQUEST, rel=0.02)
    assert busy_s == pytest.approx(BUSY_PER_REQUEST_S, rel=0.02)
    # Packet processing adds less than 1.5 ms.
    assert CPU_PER_REQUEST_MS < cpu_ms / requests < CPU_PER_REQUEST_MS + 1.5
