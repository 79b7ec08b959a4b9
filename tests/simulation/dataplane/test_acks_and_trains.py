"""Implied ACKs and trains of skbs save events, and must not change the results."""

from __future__ import annotations

from functools import cache

import numpy as np
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.run import simulate

DOWNLOADS = """
netsim: 1
duration: 1s
warmup: 200ms
nodes:
  a: {role: manager, labels: {site: east}}
  b: {labels: {site: west}}
  unused: {labels: {site: north}}
fabric: {wan: {latency: 10ms, rate: 10Gbit}}
networks: {net: {attachable: true}}
containers:
  client: {node: a-1, networks: [net]}
  server: {node: b-1, networks: [net]}
load:
  x: {from: client, to: server, rate: 100/s, response_size: 300kB, connection: new}
"""
#: It is too short to matter, but each skb and each awaited ACK then travels by itself.
TINY_DELAY = "link: b-1, delay: 1ns"


@cache
def run(fault: str = "", **values: str) -> RunRecord:
    faults = f"faults: [{{at: -200ms, {fault}}}]" if fault else ""
    scenario = loads(DOWNLOADS + faults, overrides={"start": "cold"} | values)
    return simulate(scenario, build_model(scenario), 1, 0, keep_requests=True)


def list_softirq_ps(record: RunRecord) -> list[int]:
    rings = [each for each in record.resources.values() if each.kind == "nic_rx"]
    return [sum(x.busy_ps for x in rings if x.node == node) for node in ("a-1", "b-1")]


def list_latencies_ps(record: RunRecord) -> list[int]:
    log = record.workloads["x"].log
    return list(log.finish_ps - log.start_ps)


@pytest.mark.parametrize(
    "fault",
    [
        "crash: unused-1",
        "link: unused-1, loss: 5%",
        "link: north/wan, delay: 5ms",
        "partition: [[unused-1], [a-1, b-1]]",
    ],
)
def test_fault_off_the_route_changes_nothing(fault: str) -> None:
    assert run(fault).events == run().events
    assert list_softirq_ps(run(fault)) == list_softirq_ps(run())
    # Gossip takes a slightly different share of the links.
    assert list_latencies_ps(run(fault)) == pytest.approx(list_latencies_ps(run()), rel=1e-6)


@pytest.mark.slow
@pytest.mark.parametrize("link", ["a-1", "b-1", "east/wan", "west/wan"])
def test_fault_on_the_route_delays_data_and_acks(link: str) -> None:
    """The handshake and five windows (10 to 160 packets) take six round trips."""
    slow = run(f"link: {link}, delay: 5ms")

    added_ps = np.median(list_latencies_ps(slow)) - np.median(list_latencies_ps(run()))

    assert added_ps == pytest.approx(6 * 2 * 5e9, rel=0.02)


def test_ack_costs_the_same_as_skb_and_implied() -> None:
    near = {"fabric.wan.latency": "50us"}  # The skbs are full, so there are no trains.
    implied = run(**near)
    explicit = run(TINY_DELAY, **near)

    assert explicit.events > 1.3 * implied.events
    # Their timing differs, so other data skbs find their core busy and need no interrupt.
    assert list_softirq_ps(explicit) == pytest.approx(list_softirq_ps(implied), rel=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("rate", ["1Gbit", "10Gbit"])
def test_trains_agree_with_single_skbs(rate: str) -> None:
    """The tolerances are the errors that docs/model.md states."""
    nic = {"nodes.b.nic.rate": rate}
    trains = run(**nic)
    single = run(**nic, **{"fabric.buffer": "500KiB"})

    assert trains.events < single.events / 3
    assert sum(list_softirq_ps(trains)) == pytest.approx(sum(list_softirq_ps(single)), rel=0.12)
    assert np.median(list_latencies_ps(trains)) == pytest.approx(
        np.median(list_latencies_ps(single)), rel=0.03
    )
