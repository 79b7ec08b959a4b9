"""Worker pools and CPU cores, compared with queueing theory.

The theoretical mean must lie within the 99% confidence interval of 20 independent runs. The seeds
are fixed; with random seeds, each case would fail 1% of the time.
"""

from __future__ import annotations

import itertools
import math
from pathlib import Path
from statistics import fmean, stdev

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.load import ArrivalRate
from tests.helpers import load_scenario_text, simulate_data_plane
from tests.interarrival import make_interarrival_sampler

pytestmark = pytest.mark.slow

SEED = 1
RUNS = 20
T_QUANTILE_99 = 2.861  # Student's t, 19 degrees of freedom, two-sided 99%.
#: Near saturation, the mean converges only in long runs.
LOADS = [0.5, 0.8, pytest.param(0.95, marks=pytest.mark.slow)]

SCENARIO_TEMPLATE = """netsim: 1
duration: {seconds}s
warmup: {warmup}s
nodes: {{m: {{role: manager, cores: 1, profile: zero.yaml}}}}
outside: {{rtt: 1ms, clients: 100}}
networks: {{net: {{}}}}
services: {{web: {{networks: [net], ports: ["80:80"], work: {{{work}}}}}}}
load: {{users: {{from: outside, to: "web:80", rate: {{poisson: {rate}/s}},
  connection: {{pool: 5000}}}}}}
"""


def simulate_runs(
    folder: Path, work: str, rate: float, duration_s: int, runs: int = RUNS
) -> list[RunRecord]:
    text = SCENARIO_TEMPLATE.format(
        seconds=duration_s, warmup=duration_s // 10, work=work, rate=rate
    )
    scenario = load_scenario_text(text, folder)
    model = build_model(scenario)
    return [simulate_data_plane(scenario, model, SEED, replication) for replication in range(runs)]


def estimate_mean(samples: list[float]) -> tuple[float, float]:
    """Return the mean and the half-width of its 99% confidence interval."""
    return fmean(samples), T_QUANTILE_99 * stdev(samples) / math.sqrt(RUNS)


def list_mean_waits_s(records: list[RunRecord]) -> list[float]:
    """Return the mean time that requests wait for a worker in each run."""
    pools = [record.resources["web.1/workers"] for record in records]
    return [pool.wait_sum_ps / pool.waits / PS_PER_S for pool in pools]


@pytest.mark.parametrize("load", LOADS)
@pytest.mark.sample("0.5", "0.8")
def test_single_worker_matches_mm1_queue(load: float, tmp_path: Path) -> None:
    length = {0.5: 30, 0.8: 80, 0.95: 900}[load]
    records = simulate_runs(
        tmp_path, "cpu: 0s, io_wait: {exponential: {mean: 10ms}}, workers: 1", load * 100, length
    )
    mean, half_width = estimate_mean(list_mean_waits_s(records))
    assert abs(mean - load / (1 - load) * 0.010) < half_width
    utilization, half_width = estimate_mean(
        [r.resources["web.1/workers"].busy_ps / r.duration_ps for r in records]
    )
    assert abs(utilization - load) < half_width


@pytest.mark.parametrize("load", [0.5, 0.95, 1.1])
def test_constant_service_time_matches_lindley_recursion(load: float, tmp_path: Path) -> None:
    """For the same arrivals, each wait is exactly max(0, previous wait + service time - gap)."""
    rate = load * 100
    duration_s = 100
    (record,) = simulate_runs(
        tmp_path, "cpu: 0s, io_wait: 10ms, workers: 1", rate, duration_s, runs=1
    )
    gap = make_interarrival_sampler(ArrivalRate("poisson", ((0, rate),)), SEED, 0, "users")
    now = gap(0) / rate
    free = 0.0
    waits = []
    for index in itertools.count(1):
        wait = max(0.0, free - now)
        free = now + wait + 0.010
        if duration_s * 0.1 <= now:
            waits.append(wait)
        now += gap(index) / rate
        if now > duration_s * 1.1:
            break
    # The tolerance covers requests that arrive at the edges of the measurement period.
    assert list_mean_waits_s([record]) == pytest.approx([fmean(waits)], rel=1e-3)


@pytest.mark.parametrize("load", LOADS)
@pytest.mark.sample("0.5", "0.8")
def test_multiple_workers_match_erlang_c(load: float, tmp_path: Path) -> None:
    workers = 4
    length = {0.5: 15, 0.8: 30, 0.95: 300}[load]
    work = f"cpu: 0s, io_wait: {{exponential: {{mean: 10ms}}}}, workers: {workers}"
    mean, half_width = estimate_mean(
        list_mean_waits_s(simulate_runs(tmp_path, work, load * 100 * workers, length))
    )
    a = load * workers
    top = a**workers / math.factorial(workers) / (1 - load)
    erlang_c = top / (sum(a**k / math.factorial(k) for k in range(workers)) + top)
    assert abs(mean - erlang_c * 0.010 / (workers * (1 - load))) < half_width


def test_threads_share_a_core_like_processor_sharing(tmp_path: Path) -> None:
    """In M/G/1-PS, the mean response time is S / (1 - load) for any service time distribution."""
    load, mean_s = 0.7, 0.3
    records = simulate_runs(tmp_path, "cpu: {lognormal: {mean: 300ms, cv: 2}}", load / mean_s, 1200)
    times = []
    for record in records:
        total_s, rest_ps, _ = (
            record.workloads["users"].latency_sum_and_max_by_start_slice.sum(axis=0).tolist()
        )
        times.append(
            (total_s + rest_ps / PS_PER_S)
            / record.workloads["users"].outcome_counts_by_start_slice[:, 0].sum()
            - 0.001
        )
    mean, half_width = estimate_mean(times)
    assert abs(mean - mean_s / (1 - load)) < half_width + 0.003  # Allow for the 3 ms time slice.
    assert half_width < 0.35
