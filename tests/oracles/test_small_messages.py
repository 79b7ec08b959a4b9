"""The rate of small requests that one receive queue allows, as measured on Linux."""

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

TEXT = """netsim: 1
duration: 100ms
warmup: 30ms
nodes:
  server: {count: 2, role: manager, cores: 56, nic: {rx_queues: 1}}
networks:
  app: {driver: overlay, attachable: true}
containers:
  client: {node: server-1, networks: [app]}
  db: {node: server-2, networks: [app], work: {cpu: 190us}}
load:
  queries: {from: client, to: db, users: 400, connection: {pool: 400},
    request_size: 50B, response_size: 200B}
"""
#: A queue's CPU took 5.3 µs for each request on one machine, and 10.7 µs on another.
MEASURED_RPS = 190_000
SLOW_MACHINE_RPS = 93_000


def measure_rps(overrides):
    result = netsim.run(loads(TEXT, overrides=overrides), effort="verdict", runs=1)
    return result.workload_metrics["queries"].throughput_per_s.value


def test_one_queue_ends_near_the_measured_rate():
    assert measure_rps({}) == pytest.approx(MEASURED_RPS, rel=0.1)


def test_overlay_uses_one_of_many_queues_if_udp_is_hashed_without_ports():
    queues = {"nodes.server.nic.rx_queues": 8}
    by_address = queues | {"nodes.server.nic.udp_hash": "addresses"}
    on_host = by_address | {"containers.*.networks": ["host"]}

    assert measure_rps(by_address) == pytest.approx(MEASURED_RPS, rel=0.1)
    assert measure_rps(queues) > 1.3 * MEASURED_RPS
    assert measure_rps(on_host) > 1.3 * MEASURED_RPS


@pytest.mark.full
def test_range_of_the_max_load_covers_other_machines():
    scenario = loads(TEXT.replace("users: 400", "rate: 120000/s"))

    summary = netsim.run(scenario, effort="quick", failure_matrix=False, runs=2).summary

    assert summary.range_per_s.low < 1.1 * SLOW_MACHINE_RPS
    assert summary.range_per_s.high > MEASURED_RPS
    assert "summary.kernel_costs" in [note.code for note in summary.notes]
