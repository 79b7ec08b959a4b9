"""A message pays for waking a CPU by how long its receiver has been idle."""

from __future__ import annotations

import numpy as np
import pytest

import netsim
from netsim.analysis.inputs.loading import load, loads
from netsim.network.build import build_model
from tests.helpers import REPO_ROOT, simulate_data_plane

REPORTS = REPO_ROOT / "tests" / "data" / "host_reports"
SCENARIO = """netsim: 1
duration: 20ms
warmup: 5ms
nodes: {{host: {{cores: {cores}, profile: {profile}}}}}
containers:
  app: {{node: host-1, networks: [host], work: {{background_threads: {busy}}}}}
load:
  x: {{from: host-1, to: app, response_size: 64B, connection: {{pool: 1}}, {load}}}
"""


def measure_us(
    load: str, cores: int = 4, busy: int = 0, profile: str = "stock"
) -> tuple[float, float]:
    """Return the median wake-up time of a round trip, and the median of the rest."""
    scenario = loads(SCENARIO.format(load=load, cores=cores, busy=busy, profile=profile))
    record = simulate_data_plane(scenario, build_model(scenario), 1, 0, keep_requests=True)
    splits = [each for each in record.workloads["x"].log.split if each]
    wake_ps = np.median([each.get("core.wake", 0) for each in splits])
    return wake_ps / 1e6, (np.median([sum(each.values()) for each in splits]) - wake_ps) / 1e6


@pytest.mark.slow
def test_server_that_has_been_idle_pays_in_full() -> None:
    """The client is idle only while the server wakes up and answers, and pays for that time."""
    wake_us, rest_us = measure_us("rate: {constant: 1000/s}")

    assert 55 + 6 + 49 / 400 * 55 < wake_us < 55 + 6 + 49 / 400 * (55 + rest_us)


def test_round_trips_without_a_pause_on_one_machine_pay_little() -> None:
    """On one busy virtual CPU with Linux 7.3, a round trip took 20 to 28 us, including Python."""
    assert sum(measure_us("users: 1")) < 28


@pytest.mark.slow
def test_deep_idle_states_never_make_a_round_trip_faster() -> None:
    stock_us, _ = measure_us("users: 1")
    tuned_us, _ = measure_us("users: 1", profile="tuned")

    assert stock_us > tuned_us == pytest.approx(2 * 2)


def test_cpus_that_are_all_busy_pay_nothing() -> None:
    wake_us, _ = measure_us("rate: {constant: 200/s}", cores=2, busy=4)

    assert wake_us == pytest.approx(0, abs=0.001)


@pytest.mark.slow
def test_server_without_work_is_no_slower_than_a_real_one() -> None:
    scenario = load(REPORTS / "busy-loopback.yaml", {"duration": "5ms", "warmup": "2ms"})

    bench = netsim.run(scenario, effort="verdict").workload_metrics["bench"]

    assert bench.throughput_per_s.value > 413_000


@pytest.mark.slow
@pytest.mark.parametrize(("to", "real_s"), [("localhost:5442", 0.0375), ("db", 0.0315)])
def test_range_of_a_chain_of_calls_holds_the_published_latency(to: str, real_s: float) -> None:
    values = {"duration": "1s", "warmup": "500ms", "containers.app.calls[0].to": to}

    result = netsim.run(load(REPORTS / "chatty-localhost.yaml", values), effort="verdict", runs=1)

    p50_s = result.workload_metrics["posts"].latency_range_s["p50"]
    assert p50_s.low < real_s < p50_s.high
