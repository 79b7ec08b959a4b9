"""The speed of bulk transfers: bytes over the time that they took, not over the whole run."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.report.text.terminal import render_run
from tests.helpers import scenario_from

TEXT = """netsim: 1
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
  copy: {from: a, to: b, bulk: 50MB, start: 1s}
  long: {from: c, to: d, bulk: 10GB, start: 1s, flows: 2}
thresholds: [copy.speed > 850Mbit, copy.goodput > 850Mbit]
"""
#: On the wire a packet of 1,500 bytes takes 1,538; VXLAN takes 50 of them, IP and TCP with time stamps 52.
PAYLOAD = (1500 - 50 - 52) / 1538


def test_a_transfer_has_a_speed_whether_it_is_over_or_not(tmp_path: Path) -> None:
    result = netsim.run(scenario_from(TEXT, tmp_path), runs=2, advice="none")
    copy, long = (result.data["workloads"][name] for name in ("copy", "long"))
    assert copy["speed_bps"]["value"] == pytest.approx(1e9 * PAYLOAD, rel=0.03)
    assert copy["took_s"]["value"] == pytest.approx(50e6 * 8 / copy["speed_bps"]["value"])
    assert long["speed_bps"]["value"] == pytest.approx(1e9 * PAYLOAD, rel=0.03)
    assert long["took_s"]["value"] is None
    assert [e["status"] for e in result.data["expectations"]] == ["pass", "fail"]
    text = render_run(result)
    assert "transfer" in text
    assert "Mbit/s" in text
    assert "not over at the end" in text
    assert "unknown" not in text
    assert "p99" not in text
