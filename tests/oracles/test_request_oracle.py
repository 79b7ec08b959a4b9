"""The compiled engine, compared with the independent simulator in request_oracle.py.

Isolated requests, and requests on single-core nodes, must have the same latency to within
nanoseconds. On multi-core nodes the two simulators hash flows to receive queues differently, so a
paired t-test compares their metrics. Each pair of runs has the same arrivals and, where they are
known, the same CPU times.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import count
from pathlib import Path
from random import Random

import numpy as np
import pytest
from scipy.special import stdtrit

from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RequestLog, RunRecord
from netsim.scenario import Scenario
from netsim.simulation.dataplane.setup.run_settings import draw_round_robin_start
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text, simulate_data_plane
from tests.oracles.request_oracle import OracleSimulation, RequestOutcomes

# The oracle has one backend order for all nodes.
pytestmark = pytest.mark.usefixtures("fixed_backend_order")

PS_PER_NS = 1000
SCENARIO_TEMPLATE = """
netsim: 1
duration: {duration}
warmup: 0s
start: cold
nodes: {{host: {{role: manager, cores: {cores}, count: 4, nic: {{rate: {rate}}}}}}}
fabric: {{buffer: 40KiB}}
outside: {{rtt: 2ms, load_balancer: {{algorithm: round-robin, nodes: [{entry}]}}}}
networks: {{net: {{driver: overlay}}}}
services:
  src: {{networks: [net], placement: {{constraints: [node.hostname == host-1]}}}}
  web:
    replicas: {replicas}
    networks: [net]
    ports: [{{published: 80, target: 80}}]
    placement: {{constraints: [node.hostname != host-1]}}
    work: {{{work}}}
    calls: [{calls}]
  db: {{networks: [net], placement: {{constraints: [node.hostname == host-4]}},
    work: {{cpu: 500us, io_wait: 1ms}}}}
load:
  asks: {{{load}, request_size: {request}, response_size: {response}}}
"""
#: Short requests that call db three times and share a core with long requests. DNS is free.
CALLERS_SCENARIO_YAML = """
netsim: 1
duration: 1s
warmup: 0s
start: cold
outside: {rtt: 2ms}
nodes: {host: {role: manager, cores: 1, count: 3, profile: names.yaml}}
networks: {net: {driver: overlay}}
services:
  web:
    networks: [net]
    ports: [{published: 80, target: 80}]
    placement: {constraints: [node.hostname == host-1]}
    work: {cpu: 500us}
    calls: [{to: db, count: 3, response_size: 1398B}]
  long:
    networks: [net]
    ports: [{published: 81, target: 80}]
    placement: {constraints: [node.hostname == host-1]}
    work: {cpu: 4ms}
  db: {networks: [net], placement: {constraints: [node.hostname == host-2]}, work: {cpu: 100us}}
load:
  asks: {from: outside, to: "web:80", rate: 100/s, response_size: 2796B, connection: {pool: 50}}
  others: {from: outside, to: "long:81", rate: 150/s, response_size: 2796B, connection: {pool: 50}}
"""
TEMPLATE_DEFAULTS: dict[str, object] = {
    "duration": "1s",
    "cores": 1,
    "rate": "10Gbit",
    "entry": "host-1, host-2, host-3, host-4",
    "replicas": 1,
    "work": "cpu: 1ms",
    "calls": "",
    "request": "400B",
    "response": "2796B",
}
FROM_OUTSIDE, FROM_INSIDE = 'from: outside, to: "web:80"', "from: src, to: web"
LOW_RATE = "rate: {constant: 9/s}"
#: The probability that any comparison of the generated scenarios fails with random seeds.
FALSE_ALARM_RATE = 0.01
RUN_PAIRS, SCENARIO_COUNT, METRIC_COUNT = 10, 20, 6


def make_scenario_yaml(load: str, **overrides: object) -> str:
    return SCENARIO_TEMPLATE.format(load=load, **TEMPLATE_DEFAULTS | overrides)


def run_engine_and_oracle(
    scenario: Scenario, model: Model, replication: int
) -> tuple[RunRecord, OracleSimulation]:
    """Run the engine and then the oracle, which replays the engine's open-loop arrivals."""
    for node in model.nodes.values():  # The oracle charges every message for a whole wake-up.
        wake = replace(node.profile.cost("core.wake"), full_after_idle_ps=0)
        stages = {**node.profile.stages, "core.wake": wake}
        object.__setattr__(node, "profile", replace(node.profile, stages=stages))
    record = simulate_data_plane(scenario, model, 1, replication, keep_requests=True)
    replayed = {}
    for name, load in scenario.load.items():
        log = record.workloads[name].log
        known = (log.outcome == 0).all() and not any(
            task.spec.calls for task in model.tasks.values()
        )
        cpu_times_ps = (
            [split.get("app.work", 0) for split in log.split]
            if known
            else [None] * len(log.start_ps)
        )
        if load.rate is not None:
            replayed[name] = list(zip(log.start_ps.tolist(), cpu_times_ps, strict=True))
    oracle = OracleSimulation(scenario, model, replication, replayed)
    start = draw_round_robin_start(Topology(scenario, model, 1, replication))
    oracle.round_robin_counters["outside", ""] = count(start)
    oracle.run()
    return record, oracle


def compute_latency_differences_ps(log: RequestLog, outcomes: RequestOutcomes) -> np.ndarray:
    """Return engine minus oracle latency per request; 1 s if only one of them succeeded."""
    done = log.outcome == 0
    times = dict(
        zip(log.start_ps[done].tolist(), (log.finish_ps - log.start_ps)[done].tolist(), strict=True)
    )
    expected = dict(outcomes.succeeded)
    assert len(log.start_ps) == len(expected) + len(outcomes.failed)
    return np.array(
        [
            times[start_ps] - expected[start_ps]
            if start_ps in times and start_ps in expected
            else SECOND_PS
            for start_ps in times | expected
        ]
    )


ISOLATED_REQUEST_SCENARIOS = {
    "keep-alive through the routing mesh": make_scenario_yaml(
        f"{FROM_OUTSIDE}, {LOW_RATE}, connection: {{pool: 3}}"
    ),
    "new connections through the routing mesh": make_scenario_yaml(f"{FROM_OUTSIDE}, {LOW_RATE}"),
    "keep-alive to the VIP": make_scenario_yaml(
        f"{FROM_INSIDE}, {LOW_RATE}, connection: {{pool: 2}}", cores=4, replicas=3
    ),
    "new connections to the VIP": make_scenario_yaml(
        f"{FROM_INSIDE}, {LOW_RATE}", cores=2, replicas=2
    ),
    "ten segments over a slow NIC": make_scenario_yaml(
        f"{FROM_INSIDE}, {LOW_RATE}", rate="100Mbit", response="13980B"
    ),
    "calls": make_scenario_yaml(
        f"{FROM_OUTSIDE}, {LOW_RATE}", calls="{to: db, count: 3, response_size: 1398B}"
    ),
    "calls over new connections, some on one node": make_scenario_yaml(
        f"{FROM_OUTSIDE}, {LOW_RATE}",
        replicas=3,
        calls="{to: db, connection: new, response_size: 1398B}",
    ),
    "a short last segment": make_scenario_yaml(
        f"{FROM_INSIDE}, {LOW_RATE}", rate="100Mbit", request="1500B"
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario_yaml", ISOLATED_REQUEST_SCENARIOS.values(), ids=ISOLATED_REQUEST_SCENARIOS
)
def test_isolated_requests_match_oracle_within_1_ns(scenario_yaml: str, tmp_path: Path) -> None:
    """The tolerance covers the engine's minimum of 1 ps for each of a few dozen steps."""
    scenario = load_scenario_text(scenario_yaml, tmp_path)
    record, oracle = run_engine_and_oracle(scenario, build_model(scenario), 0)
    differences_ps = compute_latency_differences_ps(
        record.workloads["asks"].log, oracle.requests["asks"]
    )
    assert len(differences_ps) == 8
    assert np.abs(differences_ps).max() < PS_PER_NS


def make_single_core_scenario(number: int) -> str:
    """Return a random scenario in which requests queue on single cores, up to overload."""
    rng = Random(number)
    busy = (0.5, 0.8, 0.95, 1.3)[number % 4]
    mean_us = rng.randint(500, 9000)
    distribution = f"{{exponential: {{mean: {mean_us}us}}}}" if busy < 1 else f"{mean_us}us"
    workers = rng.choice([1, 3, 20])
    pool = rng.choice([3, 10, 40])
    timeout_keys = (
        f", timeout: {rng.randint(20, 150)}ms, retries: {{max: 1, backoff: 5ms}}"
        if busy > 1
        else ""
    )
    rate = 1e6 * busy / mean_us
    load = (
        f"{rng.choice([FROM_INSIDE, FROM_OUTSIDE])}, rate: {rate:.3f}/s, "
        f"connection: {{pool: {pool}}}{timeout_keys}"
    )
    return make_scenario_yaml(
        load, duration=f"{300 / rate:.3f}s", work=f"cpu: {distribution}, workers: {workers}"
    )


@pytest.mark.slow
@pytest.mark.parametrize("number", range(8))
def test_requests_sharing_a_core_match_oracle_within_10_ns(number: int, tmp_path: Path) -> None:
    """A queued request accumulates the rounding errors of up to 300 earlier ones."""
    scenario = load_scenario_text(make_single_core_scenario(number), tmp_path)
    record, oracle = run_engine_and_oracle(scenario, build_model(scenario), number)
    differences_ps = compute_latency_differences_ps(
        record.workloads["asks"].log, oracle.requests["asks"]
    )
    assert np.abs(differences_ps).max() < 10 * PS_PER_NS


def make_multi_core_scenario(number: int) -> str:
    """Return a random multi-core scenario below, near or above its CPU or link capacity."""
    rng = Random(number)
    busy = (0.5, 0.9, 1.2)[number % 3]
    if number in (4, 9, 14):
        return make_slow_port_scenario(busy)
    cores = rng.choice([2, 4])
    replicas = rng.randint(1, 3)
    mean_us = rng.randint(1000, 8000)
    rate = 1e6 * busy * cores * replicas / mean_us
    distribution = rng.choice(["exponential: {mean: %dus}", "lognormal: {mean: %dus, cv: 1}"])
    arrivals = f"rate: {rate:.1f}/s"
    if number % 5 == 3:
        arrivals = f"users: {round(20 * busy)}, think_time: {{exponential: {{mean: 5ms}}}}"
    elif busy > 1:
        arrivals += f", timeout: {rng.randint(15, 50)}ms, retries: {rng.randint(0, 1)}"
    if number % 5 == 3 or busy > 1:  # The oracle cannot replay the CPU times of these.
        distribution = "constant: %dus"
    work = f"cpu: {{{distribution % mean_us}}}, workers: {rng.choice([4, 20])}"
    load = (
        f"{rng.choice([FROM_INSIDE, FROM_OUTSIDE])}, {arrivals}, "
        f"connection: {rng.choice(['new', '{pool: 30}'])}"
    )
    return make_scenario_yaml(
        load, duration=f"{200 / rate:.3f}s", cores=cores, replicas=replicas, work=work
    )


def make_slow_port_scenario(busy: float) -> str:
    """Return a scenario whose 10 Mbit/s port takes 1.15 ms per message and buffers 33 ms."""
    rate = busy * 1000 / 2.3
    return make_scenario_yaml(
        f"{FROM_OUTSIDE}, rate: {rate:.1f}/s, timeout: 150ms, connection: {{pool: 300}}",
        duration=f"{200 / rate:.3f}s",
        rate="10Mbit",
        entry="host-1",
        request="1300B",
        response="1300B",
        work="cpu: 50us",
    )


def compute_metrics(
    starts_ps: np.ndarray, times_ps: np.ndarray, failed: int, end_ps: int, utilizations: list[float]
) -> list[float]:
    """Return completions, error rate, mean, p50 and p90 latency (ms), and peak CPU utilization."""
    latency = [times_ps.mean(), *np.quantile(times_ps, [0.5, 0.9])]
    completed = float((starts_ps + times_ps < end_ps).sum())
    return [
        completed,
        failed / (failed + len(times_ps)),
        *(value / 1e9 for value in latency),
        max(utilizations),
    ]


def collect_paired_metrics(scenario: Scenario) -> tuple[np.ndarray, np.ndarray]:
    """Return the metrics of the engine and of the oracle, with one row per run."""
    model = build_model(scenario)
    rows = []
    for replication in range(RUN_PAIRS):
        record, oracle = run_engine_and_oracle(scenario, model, replication)
        log = record.workloads["asks"].log
        outcomes = oracle.requests["asks"]
        done = log.outcome == 0
        busy = [
            sum(
                row.busy_ps
                for name, row in record.resources.items()
                if name.startswith(f"{node.name}/cpu")
            )
            / node.cores
            / scenario.duration
            for node in model.nodes.values()
        ]
        times = (log.finish_ps - log.start_ps)[done]
        starts_ps, latencies = np.array(outcomes.succeeded).T
        rows.append(
            [
                compute_metrics(
                    log.start_ps[done], times, int((~done).sum()), scenario.duration, busy
                ),
                compute_metrics(
                    starts_ps,
                    latencies,
                    len(outcomes.failed),
                    scenario.duration,
                    list(oracle.cpu_utilization.values()),
                ),
            ]
        )
    engine, expected = np.array(rows).swapaxes(0, 1)
    return engine, expected


def is_statistically_equal(engine: np.ndarray, oracle: np.ndarray) -> bool:
    """Return whether every metric passes a paired t-test, allowing 0.01% for rounding."""
    differences = engine - oracle
    t = float(stdtrit(RUN_PAIRS - 1, 1 - FALSE_ALARM_RATE / 2 / SCENARIO_COUNT / METRIC_COUNT))
    bound = t * differences.std(axis=0, ddof=1) / RUN_PAIRS**0.5 + 1e-4 * oracle.mean(axis=0)
    return bool((np.abs(differences.mean(axis=0)) <= bound).all())


@pytest.mark.slow
@pytest.mark.sample(every=7)
@pytest.mark.parametrize(
    "number",
    [
        pytest.param(number, marks=[pytest.mark.slow] * (number not in (2, 4)))
        for number in range(SCENARIO_COUNT)
    ],
)
def test_multi_core_metrics_agree_with_oracle(number: int, tmp_path: Path) -> None:
    """The default suite runs one scenario that is limited by CPU and one limited by a link."""
    assert is_statistically_equal(
        *collect_paired_metrics(load_scenario_text(make_multi_core_scenario(number), tmp_path))
    )


@pytest.mark.slow
def test_callers_sharing_a_core_agree_with_oracle(tmp_path: Path) -> None:
    """A worker makes its downstream calls within its own time slice, without sleeping first."""
    (tmp_path / "names.yaml").write_text(
        "name: names\nbase: stock\n"
        "stages: {dns.query: {fixed: 0}, dns.answer: {fixed: 0, per_packet: 0}}\n"
    )
    assert is_statistically_equal(
        *collect_paired_metrics(load_scenario_text(CALLERS_SCENARIO_YAML, tmp_path))
    )
