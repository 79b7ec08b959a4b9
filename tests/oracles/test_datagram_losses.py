"""UDP receive buffers, compared with finite queueing models, and the accounting of drops.

The theoretical loss rate must lie within the 99% confidence interval of independent runs.
"""

from __future__ import annotations

import math
from pathlib import Path
from statistics import fmean, stdev

import numpy as np
import pytest

from netsim.network.linux.udp import compute_truesize_bytes
from netsim.results.records.run_record import REQUEST_OUTCOMES, RunRecord
from tests.helpers import load_scenario_text, simulate_with_log
from tests.network.linux.test_udp_buffers import count_datagrams_fitting_in_buffer

pytestmark = pytest.mark.slow

RUNS = 10
T_QUANTILE_99 = 3.25  # Student's t, 9 degrees of freedom, two-sided 99%.
MEAN_SERVICE_S = 200e-6
SINGLE_QUEUE_TEMPLATE = """netsim: 1
duration: 300ms
warmup: 20ms
nodes: {{m: {{role: manager, cores: 2, profile: zero.yaml}}}}
networks: {{br: {{driver: bridge}}}}
containers:
  here: {{node: m-1, networks: [br]}}
  there: {{node: m-1, networks: [br],
    work: {{cpu: {work}, workers: {workers}, receive_buffer: {buffer}B}}}}
load:
  stream: {{from: here, to: there, rate: {{poisson: {rate}/s}}, datagram: 100B}}
"""


def count_outcomes(record: RunRecord, name: str) -> dict[str, int]:
    """Return the number of datagrams by outcome, omitting outcomes that did not occur."""
    samples = record.workloads[name].outcome_counts_by_start_slice.sum(axis=0)
    return {
        cause: int(n) for cause, n in zip((*REQUEST_OUTCOMES, "open"), samples, strict=True) if n
    }


def compute_mm1k_loss(load: float, capacity: int) -> float:
    """Return the loss probability of an M/M/1/K queue, where K is `capacity`."""
    return load**capacity * (1 - load) / (1 - load ** (capacity + 1))


def compute_md1k_loss(load: float, capacity: int) -> float:
    """Return the loss probability of an M/D/1/K queue (Gross and Harris, 5.1.8)."""
    arrive = [math.exp(-load) * load**k / math.factorial(k) for k in range(capacity)]
    step = np.zeros((capacity, capacity))
    for i in range(capacity):
        for k, p in enumerate(arrive):
            j = max(i - 1, 0) + k
            if j < capacity - 1:
                step[i, j] += p
        step[i, capacity - 1] = 1 - step[i].sum()
    stationary = np.linalg.solve(
        np.vstack([(step.T - np.eye(capacity))[:-1], np.ones(capacity)]),
        [0.0] * (capacity - 1) + [1.0],
    )
    return float(1 - 1 / (stationary[0] + load))


@pytest.mark.parametrize(
    ("work", "theory"),
    [("{exponential: {mean: 200us}}", compute_mm1k_loss), ("200us", compute_md1k_loss)],
)
@pytest.mark.parametrize("load", [0.8, 1.3])
def test_receive_buffer_loss_matches_finite_queue(
    work: str, theory: object, load: float, tmp_path: Path
) -> None:
    buffer = 4000
    waiting = count_datagrams_fitting_in_buffer(
        buffer, compute_truesize_bytes(100, via_nic=False), 0
    )
    text = SINGLE_QUEUE_TEMPLATE.format(
        work=work, workers=1, buffer=buffer, rate=round(load / MEAN_SERVICE_S)
    )
    scenario = load_scenario_text(text, tmp_path)
    samples = []
    for replication in range(RUNS):
        outcomes = count_outcomes(simulate_with_log(scenario, replication), "stream")
        assert set(outcomes) <= {"completed", "buffer_full"}
        samples.append(outcomes.get("buffer_full", 0) / sum(outcomes.values()))
    assert callable(theory)
    half_width = T_QUANTILE_99 * stdev(samples) / math.sqrt(RUNS)
    assert abs(fmean(samples) - theory(load, 1 + waiting)) < half_width
    assert half_width < 0.04


def test_minimal_buffer_with_four_workers_matches_mm45_queue(tmp_path: Path) -> None:
    """A buffer of size 0 still accepts one datagram, so the system holds five."""
    load, servers, capacity = 3.2, 4, 5
    text = SINGLE_QUEUE_TEMPLATE.format(
        work="{exponential: {mean: 200us}}", workers=4, buffer=0, rate=round(load / MEAN_SERVICE_S)
    )
    scenario = load_scenario_text(text.replace("cores: 2", "cores: 6"), tmp_path)
    weights = [
        load**k / (math.factorial(min(k, servers)) * servers ** max(0, k - servers))
        for k in range(capacity + 1)
    ]
    samples = []
    for replication in range(RUNS):
        outcomes = count_outcomes(simulate_with_log(scenario, replication), "stream")
        samples.append(outcomes["buffer_full"] / sum(outcomes.values()))
    assert abs(fmean(samples) - weights[-1] / sum(weights)) < T_QUANTILE_99 * stdev(
        samples
    ) / math.sqrt(RUNS)


def test_jitter_is_mean_difference_between_consecutive_latencies(tmp_path: Path) -> None:
    """Without queueing, two exponential service times differ on average by their mean."""
    text = SINGLE_QUEUE_TEMPLATE.format(
        work="{exponential: {mean: 200us}}", workers=60, buffer=0, rate=500
    )
    text = text.replace("cores: 2", "cores: 60").replace("poisson", "constant")
    samples = [
        simulate_with_log(load_scenario_text(text, tmp_path), k).workloads["stream"]
        for k in range(RUNS)
    ]
    means = [stream.jitter_sum_ps / stream.jitter_count / 1e12 for stream in samples]
    assert all(stream.jitter_count == 149 for stream in samples)
    assert abs(fmean(means) - MEAN_SERVICE_S) < T_QUANTILE_99 * stdev(means) / math.sqrt(RUNS)
    constant_run = simulate_with_log(
        load_scenario_text(text.replace("{exponential: {mean: 200us}}", "200us"), tmp_path)
    )
    assert constant_run.workloads["stream"].jitter_sum_ps == 0


#: Drops occur at a slow port, a small ring, a small receive buffer and a small port range.
LOSSY_SCENARIO_YAML = """netsim: 1
duration: 100ms
warmup: 0s
nodes:
  m: {role: manager, count: 2, cores: 1, profile: stock, nic: {rate: 1Gbit, ring: 16, rx_queues: 1}}
  w: {cores: 2, profile: tight.yaml, nic: {rate: 10Mbit}}
fabric: {buffer: 20KB}
outside: {clients: 40, load_balancer: {nodes: [m-1]}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {networks: [net], placement: {constraints: [node.hostname == m-1]},
    ports: [{published: 53, target: 53, protocol: udp}],
    work: {cpu: 50us, workers: 1, receive_buffer: 4000B}}
containers: {box: {node: m-2, networks: [net]}, slow: {node: w-1, networks: [net]}}
load:
  flood: {from: outside, to: 'web:53', rate: {poisson: 300000/s}, datagram: 10B, flows: 40,
    start: 70ms}
  down: {from: box, to: slow, rate: {constant: 3000/s}, datagram: 1000B}
  many: {from: slow, to: web, rate: {constant: 1000/s}, datagram: 100B, flows: 9}
"""


def test_every_datagram_is_received_or_counted_as_dropped_by_a_resource(tmp_path: Path) -> None:
    record = simulate_with_log(load_scenario_text(LOSSY_SCENARIO_YAML, tmp_path))
    by_cause: dict[str, int] = {}
    for name, work in record.workloads.items():
        outcomes = count_outcomes(record, name)
        assert sum(outcomes.values()) == len(work.log.start_ps)
        assert (
            work.log.response_bytes.sum()
            == outcomes["completed"] * {"flood": 10, "down": 1000, "many": 100}[name]
        )
        for cause, n in outcomes.items():
            by_cause[cause] = by_cause.get(cause, 0) + n
    assert {"buffer_full", "ring_full", "queue_full", "ports_exhausted"} <= set(by_cause)
    drops_by_kind: dict[str, int] = {}
    for resource in record.resources.values():
        drops_by_kind[resource.kind] = drops_by_kind.get(resource.kind, 0) + resource.dropped
    assert by_cause["ring_full"] == drops_by_kind["nic_rx"]
    assert by_cause["queue_full"] == drops_by_kind["switch"] + drops_by_kind["nic_tx"]
    assert by_cause["buffer_full"] == drops_by_kind["workers"]


def test_goodput_of_overloaded_port_is_its_rate_minus_headers(tmp_path: Path) -> None:
    """Each 1,000-byte datagram has 28 bytes of UDP/IP, 50 of VXLAN and 38 of Ethernet."""
    record = simulate_with_log(load_scenario_text(LOSSY_SCENARIO_YAML, tmp_path))
    rate = record.workloads["down"].goodput_bytes_in_period * 8 / 0.1
    assert rate == pytest.approx(10e6 * 1000 / 1116, rel=0.02)
