"""The compiled engine against a small simulator that was written from the documentation (request_oracle.py).

Single requests, and all of those that share single cores, take the same time to a nanosecond. On nodes of several cores the two
choose receive queues by other hashes, so there means are compared: each pair of runs has the same arrivals, and the same work where a
request's own is known, and the mean of the pairs' differences is held against its spread.
"""

from __future__ import annotations

from pathlib import Path
from random import Random

import numpy as np
import pytest
from scipy.special import stdtrit

from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RequestLog, RunRecord
from netsim.scenario import Scenario
from netsim.simulation.dataplane.engine import simulate
from tests.helpers import S, scenario_from
from tests.oracles.request_oracle import Requests, Simulation

NS = 1000
TEXT = """
netsim: 1
duration: {duration}
warmup: 0s
nodes: {{host: {{role: manager, cores: {cores}, count: 4, nic: {{rate: {rate}}}}}}}
fabric: {{buffer: 40KiB}}
outside: {{rtt: 2ms, load_balancer: {{nodes: [{entry}]}}}}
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
  db: {{networks: [net], placement: {{constraints: [node.hostname == host-4]}}, work: {{cpu: 500us, io_wait: 1ms}}}}
load:
  asks: {{{load}, request_size: {request}, response_size: {response}}}
"""
#: Short requests that call db three times, on the core of long ones. Names cost nothing.
CALLERS = """
netsim: 1
duration: 1s
warmup: 0s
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
USUAL: dict[str, object] = {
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
SELDOM = "rate: {constant: 9/s}"
#: False alarms over all comparisons of generated scenarios, if seeds were not fixed.
FALSE_ALARMS = 0.01
PAIRS, SCENARIOS, NUMBERS = 10, 20, 6


def text(load: str, **words: object) -> str:
    return TEXT.format(load=load, **USUAL | words)


def both(scenario: Scenario, model: Model, replication: int) -> tuple[RunRecord, Simulation]:
    """A run of each, with the same arrivals where users do not wait for answers."""
    record = simulate(scenario, model, 1, replication, keep_requests=True)
    asked = {}
    for name, load in scenario.load.items():
        log = record.workloads[name].log
        known = (log.outcome == 0).all() and not any(
            task.spec.calls for task in model.tasks.values()
        )
        works = (
            [split.get("app.work", 0) for split in log.split]
            if known
            else [None] * len(log.start_ps)
        )
        if load.rate is not None:
            asked[name] = list(zip(log.start_ps.tolist(), works, strict=True))
    oracle = Simulation(scenario, model, replication, asked)
    oracle.run()
    return record, oracle


def differences_ps(log: RequestLog, found: Requests) -> np.ndarray:
    """By how much each request took longer than the oracle says; 1 s for those that only one of the two gave up."""
    done = log.outcome == 0
    times = dict(
        zip(log.start_ps[done].tolist(), (log.finish_ps - log.start_ps)[done].tolist(), strict=True)
    )
    expected = dict(found.answered)
    assert len(log.start_ps) == len(expected) + len(found.failed)
    return np.array(
        [
            times[at] - expected[at] if at in times and at in expected else S
            for at in times | expected
        ]
    )


SINGLE = {
    "kept connections by the mesh": text(f"{FROM_OUTSIDE}, {SELDOM}, connection: {{pool: 3}}"),
    "new connections by the mesh": text(f"{FROM_OUTSIDE}, {SELDOM}"),
    "kept connections by the virtual address": text(
        f"{FROM_INSIDE}, {SELDOM}, connection: {{pool: 2}}", cores=4, replicas=3
    ),
    "new connections by the virtual address": text(f"{FROM_INSIDE}, {SELDOM}", cores=2, replicas=2),
    "ten segments over a slow card": text(
        f"{FROM_INSIDE}, {SELDOM}", rate="100Mbit", response="13980B"
    ),
    "calls": text(f"{FROM_OUTSIDE}, {SELDOM}", calls="{to: db, count: 3, response_size: 1398B}"),
    "calls over new connections, some on one node": text(
        f"{FROM_OUTSIDE}, {SELDOM}",
        replicas=3,
        calls="{to: db, connection: new, response_size: 1398B}",
    ),
    "a short last segment": text(f"{FROM_INSIDE}, {SELDOM}", rate="100Mbit", request="1500B"),
}


@pytest.mark.parametrize("written", SINGLE.values(), ids=SINGLE)
def test_single_requests(written: str, tmp_path: Path) -> None:
    """Nobody else is there. In the engine each of a few dozen steps takes a picosecond at least."""
    scenario = scenario_from(written, tmp_path)
    record, oracle = both(scenario, build_model(scenario), 0)
    found = differences_ps(record.workloads["asks"].log, oracle.found["asks"])
    assert len(found) == 8
    assert np.abs(found).max() < NS


def crowd(number: int) -> str:
    """Requests that meet on single cores, some of them more than these can do."""
    chance = Random(number)
    busy = (0.5, 0.8, 0.95, 1.3)[number % 4]
    mean_us = chance.randint(500, 9000)
    law = f"{{exponential: {{mean: {mean_us}us}}}}" if busy < 1 else f"{mean_us}us"
    workers, pool = chance.choice([1, 3, 20]), chance.choice([3, 10, 40])
    patience = (
        f", timeout: {chance.randint(20, 150)}ms, retries: {{max: 1, backoff: 5ms}}"
        if busy > 1
        else ""
    )
    rate = 1e6 * busy / mean_us
    load = f"{chance.choice([FROM_INSIDE, FROM_OUTSIDE])}, rate: {rate:.3f}/s, connection: {{pool: {pool}}}{patience}"
    return text(load, duration=f"{300 / rate:.3f}s", work=f"cpu: {law}, workers: {workers}")


@pytest.mark.parametrize("number", range(8))
def test_requests_that_share_a_core(number: int, tmp_path: Path) -> None:
    """Each of them. One that waits has the rounding of all before it: less than 10 ns for 300 requests."""
    scenario = scenario_from(crowd(number), tmp_path)
    record, oracle = both(scenario, build_model(scenario), number)
    found = differences_ps(record.workloads["asks"].log, oracle.found["asks"])
    assert np.abs(found).max() < 10 * NS


def swarm(number: int) -> str:
    """Nodes of several cores, below, near and above what they or a slow card can do."""
    chance, busy = Random(number), (0.5, 0.9, 1.2)[number % 3]
    if number in (4, 9, 14):
        return slow_port(busy)
    cores, replicas, mean_us = (
        chance.choice([2, 4]),
        chance.randint(1, 3),
        chance.randint(1000, 8000),
    )
    rate = 1e6 * busy * cores * replicas / mean_us
    law = chance.choice(["exponential: {mean: %dus}", "lognormal: {mean: %dus, cv: 1}"])
    asks = f"rate: {rate:.1f}/s"
    if number % 5 == 3:
        asks = f"users: {round(20 * busy)}, think_time: {{exponential: {{mean: 5ms}}}}"
    elif busy > 1:
        asks += f", timeout: {chance.randint(15, 50)}ms, retries: {chance.randint(0, 1)}"
    if number % 5 == 3 or busy > 1:  # the oracle is not told the work of these
        law = "constant: %dus"
    work = f"cpu: {{{law % mean_us}}}, workers: {chance.choice([4, 20])}"
    load = f"{chance.choice([FROM_INSIDE, FROM_OUTSIDE])}, {asks}, connection: {chance.choice(['new', '{pool: 30}'])}"
    return text(load, duration=f"{200 / rate:.3f}s", cores=cores, replicas=replicas, work=work)


def slow_port(busy: float) -> str:
    """A port of 10 Mbit/s passes requests and their answers, of 1.15 ms each, and drops what would wait longer than 33 ms."""
    rate = busy * 1000 / 2.3
    return text(
        f"{FROM_OUTSIDE}, rate: {rate:.1f}/s, timeout: 150ms, connection: {{pool: 300}}",
        duration=f"{200 / rate:.3f}s",
        rate="10Mbit",
        entry="host-1",
        request="1300B",
        response="1300B",
        work="cpu: 50us",
    )


def numbers(
    begins: np.ndarray, times_ps: np.ndarray, failed: int, end_ps: int, use: list[float]
) -> list[float]:
    """Requests answered in time, share of failures, mean, median and ninth decile of the latency (ms), use of the busiest node."""
    latency = [times_ps.mean(), *np.quantile(times_ps, [0.5, 0.9])]
    answered = float((begins + times_ps < end_ps).sum())
    return [
        answered,
        failed / (failed + len(times_ps)),
        *(value / 1e9 for value in latency),
        max(use),
    ]


def pairs(scenario: Scenario) -> tuple[np.ndarray, np.ndarray]:
    """The numbers of each run of the engine, and those of the oracle's."""
    model, rows = build_model(scenario), []
    for replication in range(PAIRS):
        record, oracle = both(scenario, model, replication)
        log, found = record.workloads["asks"].log, oracle.found["asks"]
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
        begins, latencies = np.array(found.answered).T
        rows.append(
            [
                numbers(log.start_ps[done], times, int((~done).sum()), scenario.duration, busy),
                numbers(
                    begins,
                    latencies,
                    len(found.failed),
                    scenario.duration,
                    list(oracle.use.values()),
                ),
            ]
        )
    engine, expected = np.array(rows).swapaxes(0, 1)
    return engine, expected


def agree(engine: np.ndarray, oracle: np.ndarray) -> bool:
    """Whether the mean of the pairs' differences is within its t interval. A ten-thousandth is left for rounding, where runs are equal."""
    apart = engine - oracle
    t = float(stdtrit(PAIRS - 1, 1 - FALSE_ALARMS / 2 / SCENARIOS / NUMBERS))
    bound = t * apart.std(axis=0, ddof=1) / PAIRS**0.5 + 1e-4 * oracle.mean(axis=0)
    return bool((np.abs(apart.mean(axis=0)) <= bound).all())


@pytest.mark.parametrize(
    "number",
    [
        pytest.param(number, marks=[pytest.mark.slow] * (number >= 10))
        for number in range(SCENARIOS)
    ],
)
def test_loads_of_a_swarm(number: int, tmp_path: Path) -> None:
    """The first ten are of all kinds: below, near and above what cores or a slow card can do, open and closed."""
    assert agree(*pairs(scenario_from(swarm(number), tmp_path)))


def test_callers_that_share_a_core(tmp_path: Path) -> None:
    """A worker that is held during its calls makes them itself, in its turn: it has not slept."""
    (tmp_path / "names.yaml").write_text(
        "name: names\nbase: stock\nstages: {dns.query: {}, dns.answer: {}}\n"
    )
    assert agree(*pairs(scenario_from(CALLERS, tmp_path)))
