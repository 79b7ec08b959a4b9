"""Workers and cores against queueing theory.

Each case runs 20 independent replications and asks that the theory's mean lies inside the 99 %
t-interval of the replications' means. Seeds are fixed; over fresh seeds the false-alarm rate is 1 % a case.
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
from netsim.simulation.dataplane.engine import simulate
from netsim.simulation.dataplane.random_streams import make_gap_sampler
from tests.helpers import scenario_from

SEED = 1
REPLICATIONS = 20
T_99_19 = 2.861  # Student's t, 19 degrees of freedom, two-sided 99 %
#: Near saturation means need long runs.
LOADS = [0.5, 0.8, pytest.param(0.95, marks=pytest.mark.slow)]

TEXT = """netsim: 1
duration: {seconds}s
warmup: {warmup}s
nodes: {{m: {{role: manager, cores: 1, profile: zero.yaml}}}}
outside: {{rtt: 1ms, clients: 100}}
networks: {{net: {{}}}}
services: {{web: {{networks: [net], ports: ["80:80"], work: {{{work}}}}}}}
load: {{users: {{from: outside, to: "web:80", rate: {{poisson: {rate}/s}}, connection: {{pool: 5000}}}}}}
"""


def runs(
    folder: Path, work: str, rate: float, seconds: int, replications: int = REPLICATIONS
) -> list[RunRecord]:
    text = TEXT.format(seconds=seconds, warmup=seconds // 10, work=work, rate=rate)
    scenario = scenario_from(text, folder)
    model = build_model(scenario)
    return [simulate(scenario, model, SEED, replication) for replication in range(replications)]


def interval(found: list[float]) -> tuple[float, float]:
    """The mean, and how far off it may be."""
    return fmean(found), T_99_19 * stdev(found) / math.sqrt(REPLICATIONS)


def waits_s(found: list[RunRecord]) -> list[float]:
    """The mean wait for a worker in each run."""
    stations = [record.resources["web.1/workers"] for record in found]
    return [station.wait_sum_ps / station.waits / PS_PER_S for station in stations]


@pytest.mark.parametrize("load", LOADS)
def test_one_worker(load: float, tmp_path: Path) -> None:
    """M/M/1."""
    length = {0.5: 30, 0.8: 80, 0.95: 900}[load]
    found = runs(
        tmp_path, "cpu: 0s, io_wait: {exponential: {mean: 10ms}}, workers: 1", load * 100, length
    )
    mean, half = interval(waits_s(found))
    assert abs(mean - load / (1 - load) * 0.010) < half
    used, half = interval([r.resources["web.1/workers"].busy_ps / r.duration_ps for r in found])
    assert abs(used - load) < half


@pytest.mark.parametrize("load", [0.5, 0.95, 1.1])
def test_one_worker_that_always_takes_as_long_waits_as_lindley_says(
    load: float, tmp_path: Path
) -> None:
    """D. V. Lindley's recursion over the same arrivals gives each wait, so there is no chance in it: (wait + work - gap) or nothing."""
    rate, seconds = load * 100, 100
    (found,) = runs(tmp_path, "cpu: 0s, io_wait: 10ms, workers: 1", rate, seconds, replications=1)
    gap = make_gap_sampler(ArrivalRate("poisson", ((0, rate),)), SEED, 0, "users")
    now, free, waits = gap(0) / rate, 0.0, []
    for index in itertools.count(1):
        wait = max(0.0, free - now)
        free = now + wait + 0.010
        if seconds * 0.1 <= now:
            waits.append(wait)
        now += gap(index) / rate
        if now > seconds * 1.1:
            break
    assert waits_s([found]) == pytest.approx(
        [fmean(waits)], rel=1e-3
    )  # who arrives as it begins or ends


@pytest.mark.parametrize("load", LOADS)
def test_many_workers_wait_as_erlang_c_says(load: float, tmp_path: Path) -> None:
    workers, length = 4, {0.5: 15, 0.8: 30, 0.95: 300}[load]
    work = f"cpu: 0s, io_wait: {{exponential: {{mean: 10ms}}}}, workers: {workers}"
    mean, half = interval(waits_s(runs(tmp_path, work, load * 100 * workers, length)))
    a = load * workers
    top = a**workers / math.factorial(workers) / (1 - load)
    erlang_c = top / (sum(a**k / math.factorial(k) for k in range(workers)) + top)
    assert abs(mean - erlang_c * 0.010 / (workers * (1 - load))) < half


@pytest.mark.slow
def test_threads_share_a_core_like_processor_sharing(tmp_path: Path) -> None:
    """M/G/1-PS: mean time in system = S / (1 - load) for any law of work; here lognormal, cv 2."""
    load, mean_s = 0.7, 0.3
    found = runs(tmp_path, "cpu: {lognormal: {mean: 300ms, cv: 2}}", load / mean_s, 1200)
    times = []
    for record in found:
        total_s, rest_ps, _ = record.workloads["users"].latency_totals.sum(axis=0).tolist()
        times.append(
            (total_s + rest_ps / PS_PER_S) / record.workloads["users"].outcome_counts[:, 0].sum()
            - 0.001
        )
    mean, half = interval(times)
    assert abs(mean - mean_s / (1 - load)) < half + 0.003  # the 3 ms time slice is not zero
    assert half < 0.35
