"""Work that is under way when a speed changes ends when it has been done: neither at the old pace to its end, nor at once."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand, LinkState
from netsim.simulation.dataplane.engine import DataPlane, run_to_completion
from netsim.simulation.dataplane.setup.topology import Topology
from tests.helpers import SECOND_PS, load_scenario_text

#: Nothing costs anything but the work of 1 s, or the wire: 10 MB at 80 Mbit/s are 1 s, too.
ONE_REQUEST = """netsim: 1
duration: 8s
warmup: 0s
nodes: {node: {role: manager, cores: 1, profile: zero.yaml, nic: {rate: 80Mbit}}}
networks: {app: {}}
services: {web: {networks: [app], ports: ["8080:80"], work: {cpu: WORK}}}
load: {users: {from: outside, to: "web:8080", users: 1, think_time: 1s, response: SIZE, connection: new, timeout: 60s}}
"""


#: A round trip for the connection, and one for the request: the world outside is 20 ms away.
OPENING_S = 0.04


def finish_s(
    tmp_path: Path, work: str, size: str, *changes: DataPlaneCommand
) -> tuple[float, RunRecord]:
    """How long the first request takes, which starts after 1 s. Changes are told from there on."""
    text = ONE_REQUEST.replace("WORK", work).replace("SIZE", size)
    scenario = load_scenario_text(text, tmp_path)
    plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0, keep_requests=True))
    plane.apply(changes)
    record = run_to_completion(plane)
    log = record.workloads["users"].log
    assert log.outcome[0] == 0
    assert sum(log.split[0].values()) == log.finish_ps[0] - log.start_ps[0]
    return float(log.finish_ps[0] - log.start_ps[0]) / SECOND_PS, record


def steal(at_s: float, millionths: int) -> DataPlaneCommand:
    """So long after the work has begun."""
    return DataPlaneCommand(
        CommandKind.CPU_STEAL, "node-1", at_ps=round((1.03 + at_s) * SECOND_PS), value=millionths
    )


def rate(at_s: float, rate_bps: int | None) -> DataPlaneCommand:
    return DataPlaneCommand(
        CommandKind.LINK_STATE,
        "node-1",
        at_ps=round((1 + at_s) * SECOND_PS),
        link=LinkState(rate_bps=rate_bps),
    )


@pytest.mark.parametrize(
    ("changes", "seconds"),
    [
        ((), 1.0),
        ((steal(0.5, 500_000),), 1.5),
        ((steal(0.5, 500_000), steal(1.0, 0)), 1.25),
        ((steal(0.2, 999_999), steal(5.2, 0)), 6.0),
        ((steal(0.1, 750_000), steal(0.5, 500_000), steal(0.9, 0)), 1.5),
    ],
)
def test_a_processor_that_others_take_does_the_rest_later(
    tmp_path: Path, changes: tuple[DataPlaneCommand, ...], seconds: float
) -> None:
    took, record = finish_s(tmp_path, "1s", "0B", *changes)
    assert took - OPENING_S == pytest.approx(seconds, abs=1e-3)
    assert record.resources["node-1/cpu0"].busy_ps <= record.duration_ps


def test_a_link_that_was_slow_sends_the_rest_at_its_own_rate(tmp_path: Path) -> None:
    whole, _ = finish_s(tmp_path, "0s", "10MB")
    halved, _ = finish_s(tmp_path, "0s", "10MB", rate(0.5, 40_000_000))
    stalled, record = finish_s(tmp_path, "0s", "10MB", rate(0.5, 8_000), rate(3.5, None))
    assert halved == pytest.approx(0.5 + 2 * (whole - 0.5), rel=0.02)
    assert stalled == pytest.approx(3 + whole, rel=0.02)
    assert record.resources["node-1/eth0.tx"].busy_ps <= record.duration_ps
