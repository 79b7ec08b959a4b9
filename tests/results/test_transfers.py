"""The speed of a bulk transfer is measured over its own duration, not over the entire run."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

TRANSFERS = """netsim: 1
duration: 3s
warmup: 0s
nodes: {m: {role: manager, count: 4, nic: {rate: 1Gbit}}}
networks: {n: {}}
services:
  a: {networks: [n], placement: {constraints: [node.hostname == m-1]}}
  b: {networks: [n], placement: {constraints: [node.hostname == m-2]}}
  c: {networks: [n], placement: {constraints: [node.hostname == m-3]}}
  d: {networks: [n], placement: {constraints: [node.hostname == m-4]}}
load:
  short: {from: a, to: b, bulk: 50MB, start: 1s}
  long: {from: c, to: d, bulk: 10GB, start: 1s, flows: 2}
thresholds: [short.speed > 850Mbit, short.goodput > 850Mbit]
"""
#: A 1,500-byte packet takes 1,538 bytes on the wire. VXLAN uses 50 of them, and IP and TCP 52.
PAYLOAD_BPS = 1e9 * (1500 - 50 - 52) / 1538


@pytest.fixture(scope="module")
def result() -> netsim.Result:
    """Return the result of one transfer that finishes and one that does not."""
    return netsim.run(loads(TRANSFERS), runs=2)


def test_finished_transfer_has_a_speed_and_a_transfer_time(result: netsim.Result) -> None:
    transfer = result.workload_metrics["short"]

    assert transfer.speed_bps.value == pytest.approx(PAYLOAD_BPS, rel=0.03)
    assert transfer.transfer_time_s.value == pytest.approx(50e6 * 8 / transfer.speed_bps.value)


def test_unfinished_transfer_has_a_speed_but_no_transfer_time(result: netsim.Result) -> None:
    transfer = result.workload_metrics["long"]

    assert transfer.speed_bps.value == pytest.approx(PAYLOAD_BPS, rel=0.03)
    assert transfer.transfer_time_s.value is None


def test_short_transfer_meets_a_limit_on_speed_but_not_on_goodput(result: netsim.Result) -> None:
    assert [threshold.status for threshold in result.thresholds] == ["pass", "fail"]
