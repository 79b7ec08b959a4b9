"""The flow engine compared with the fast engine and with TCP theory."""

from __future__ import annotations

from functools import cache
from typing import NamedTuple

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.flow import simulate as flow_engine
from tests.helpers import SECOND_PS, simulate_data_plane
from tests.simulation.flow.random_scenarios import generate_scenario

TOLERANCE = 0.05
#: Each transfer has its own nodes and its own limit.
TRANSFERS = """netsim: 1
duration: 4s
warmup: 0s
fabric: {latency: 1ms}
nodes:
  slow: {count: 2, nic: {rate: 100Mbit}}
  paced: {count: 2, nic: {pps: 5000/s}}
  fast: {count: 3}
containers:
  a: {node: slow-1}
  b: {node: slow-2, ports: ["80:80"]}
  c: {node: paced-1}
  d: {node: paced-2, ports: ["80:80"]}
  e: {node: fast-1, sysctls: {tcp_wmem_max: 120000}}
  f: {node: fast-2, ports: ["80:80"]}
  g: {node: fast-3, links: [h], resources: {limits: {cpus: 0.01}}}
  h: {node: fast-3}
load:
  link: {from: a, to: "slow-2:80", bulk: 20000001B, flows: 2, start: 1s}
  packets: {from: c, to: "paced-2:80", bulk: 1TB}
  window: {from: e, to: "fast-2:80", bulk: 1TB}
  quota: {from: g, to: h, bulk: 1TB}
"""


class EngineComparison(NamedTuple):
    """The relative error of the flow engine's goodput, and whether it warned about it."""

    error: float
    warned: bool


def compare_engines(seed: int) -> EngineComparison:
    """Compare the total goodput. Within two seconds, TCP's split between transfers is random."""
    scenario = generate_scenario(seed)
    fast, flow = (
        simulate(scenario, build_model(scenario), scenario.seed, 0)
        for simulate in (simulate_data_plane, flow_engine.simulate)
    )
    assert flow.workloads.keys() == fast.workloads.keys()
    fast_bytes, flow_bytes = (
        sum(workload.goodput_bytes_in_period for workload in record.workloads.values())
        for record in (fast, flow)
    )
    return EngineComparison(flow_bytes / fast_bytes - 1, bool(flow.warnings))


@pytest.mark.full
@pytest.mark.parametrize("seed", [4, 15, 24, 44])
def test_goodput_matches_fast_engine(seed: int) -> None:
    comparison = compare_engines(seed)
    assert abs(comparison.error) <= TOLERANCE
    assert not comparison.warned


@pytest.mark.full
def test_every_large_error_comes_with_a_warning() -> None:
    comparisons = [compare_engines(seed) for seed in range(60)]
    assert not [each for each in comparisons if abs(each.error) > TOLERANCE and not each.warned]
    assert sum(abs(each.error) <= TOLERANCE for each in comparisons) >= 30
    assert sum(not each.warned for each in comparisons) >= 12


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("rtt_ms", "flows", "gbps"),
    [(20, 1, 1.25), (20, 4, 5.0), (40, 2, 1.25), (2, 1, 9.1)],
)
def test_goodput_is_limited_by_window_or_link(rtt_ms: int, flows: int, gbps: float) -> None:
    """A flow sends one 3 MiB window per round trip, up to the payload rate of a 10 Gbit/s NIC."""
    scenario = loads(
        f"""netsim: 1
duration: 10s
warmup: 0s
nodes: {{worker: {{role: manager, count: 1, cores: 8, nic: {{rate: 10Gbit}}}}}}
outside: {{rtt: {rtt_ms}ms}}
networks: {{net: {{driver: overlay}}}}
services: {{web: {{networks: [net], work: {{cpu: 0s}}, ports: [{{published: 8080, target: 80}}]}}}}
load: {{copy: {{from: outside, to: "web:8080", bulk: 1TiB, flows: {flows}}}}}
"""
    )
    workloads = netsim.run(scenario, engine="flow", runs=1).to_dict()["workloads"]
    assert workloads["copy"]["goodput_bps"]["value"] == pytest.approx(gbps * 1e9, rel=0.05)


@cache
def simulate_transfers() -> RunRecord:
    scenario = loads(TRANSFERS)
    return flow_engine.simulate(scenario, build_model(scenario), 1, 0)


def measure_goodput_bytes_per_s(workload: str) -> float:
    return simulate_transfers().workloads[workload].goodput_bytes_in_period / 4


def test_transfer_takes_the_time_of_its_frames_on_the_link() -> None:
    """A frame of 1,538 bytes on the wire has a payload of 1,448."""
    record = simulate_transfers()

    copy = record.workloads["link"]
    link = record.resources["slow-1/eth0.tx"]
    wire_bytes = 20e6 * 1538 / 1448
    assert (copy.completed_in_measured_period, copy.goodput_bytes_in_period) == (2, 20_000_001)
    assert link.bytes_sent == pytest.approx(wire_bytes, rel=0.001)
    assert link.busy_ps == pytest.approx(8 * wire_bytes / 100e6 * SECOND_PS, rel=0.001)
    # The handshake and slow start add a few round trips of 2 ms.
    slowest_ps = copy.latency_sum_and_max_by_start_slice[:, -1].max()
    assert slowest_ps == pytest.approx(link.busy_ps, rel=0.01)


def test_goodput_is_limited_by_the_packet_rate() -> None:
    assert measure_goodput_bytes_per_s("packets") == pytest.approx(5000 * 1448, rel=0.01)


def test_goodput_is_limited_by_the_send_buffer() -> None:
    """The buffer is five sixths full. The hosts add about a tenth to the round trip of 2 ms."""
    assert 0.85 < measure_goodput_bytes_per_s("window") / (100_000 / 0.002) < 1


def test_transfer_within_a_node_is_limited_by_its_cpu_quota_and_gets_a_warning() -> None:
    record = simulate_transfers()

    cpus = (x for x in record.resources.values() if (x.node, x.kind) == ("fast-3", "cpu"))
    # The receiver and the kernel work too, but not ten times as much as the sender.
    assert 0.01 < sum(each.busy_ps for each in cpus) / record.duration_ps < 0.1
    assert [(each.code, *each.params.values()) for each in record.warnings] == [
        ("flow.same_node", "fast-3")
    ]


@pytest.mark.slow
def test_transfer_times_match_fast_engine() -> None:
    scenario = loads(
        """netsim: 1
duration: 2s
warmup: 0s
nodes: {a: {role: manager, cores: 4, nic: {rate: 10Gbit}}, b: {cores: 4, nic: {rate: 10Gbit}}}
networks: {net: {driver: overlay}}
services:
  from: {networks: [net], work: {cpu: 0s}, placement: {constraints: [node.role == manager]}}
  to: {networks: [net], work: {cpu: 0s}, placement: {constraints: [node.role == worker]}}
load:
  large: {from: from, to: to, bulk: 500MB}
  small: {from: from, to: to, bulk: 20MB, start: 1s}
"""
    )
    fast, flow = (
        netsim.run(scenario, engine=engine, runs=1).to_dict()["workloads"]
        for engine in ("fast", "flow")
    )
    for name in ("large", "small"):
        assert flow[name]["completed"] == fast[name]["completed"] == 1
        fast_s, flow_s = (data[name]["latency_s"]["mean"]["value"] for data in (fast, flow))
        assert flow_s == pytest.approx(fast_s, rel=0.03), name
