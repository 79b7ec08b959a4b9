"""Tests that the way in which tables move when they grow changes no result."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.linux.conntrack import table
from netsim.simulation.dataplane.driver import layout
from netsim.simulation.run import SimulationRun
from tests.run_summary import RunSummary, summarize_run

pytestmark = pytest.mark.slow

# Thousands of requests pile up, and each new task adds rows.
OVERLOADED = """netsim: 1
duration: 4s
warmup: 0s
nodes: {node: {count: 2, role: manager}}
services: {web: {ports: ['80:80'], work: {cpu: 5ms, workers: 1}}}
load: {users: {from: outside, to: 'web:80', rate: 2000/s, timeout: 3s}}
operations: [{at: 0s, scale: {web: 4}}]
"""


def run_overloaded() -> tuple[RunSummary, bool]:
    """Return the results, and whether the tables that grew stayed in their first array."""
    run = SimulationRun(build_model(loads(OVERLOADED)), 1, 0, keep_requests=True)
    assert run.data_plane is not None
    tables = run.data_plane.memory
    cells = tables.cells
    first_request_cell = tables.run.requests.first
    summary = summarize_run(run.run())
    assert tables.run.requests.first != first_request_cell
    return summary, tables.cells is cells


def test_moving_single_tables_equals_moving_all_to_a_new_array(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(layout, "SPARE_INTS_AFTER_COMPACT_TABLES", 1 << 25)
    expected, has_stayed = run_overloaded()
    monkeypatch.setattr(layout, "SPARE_INTS_AFTER_COMPACT_TABLES", 0)
    monkeypatch.setattr(layout, "SPARE_SPACE_FACTOR", 0)

    assert has_stayed
    assert run_overloaded() == (expected, False)


# So many flows use each tunnel that some share an outer port, and with it a conntrack entry.
TUNNELS = """netsim: 1
duration: 3s
start: cold
nodes: {node: {count: 3, role: manager}}
services: {web: {replicas: 3, ports: ['80:80'], work: {cpu: 100us}}}
load: {users: {from: outside, to: 'web:80', rate: 2000/s, connection: new}}
"""


def test_size_of_the_flow_table_changes_no_conntrack_entry(monkeypatch: pytest.MonkeyPatch) -> None:
    model = build_model(loads(TUNNELS))
    grown = SimulationRun(model, 1, 0).run()
    monkeypatch.setattr(table, "INITIAL_FLOW_RECORD_COUNT", 1 << 16)

    assert SimulationRun(model, 1, 0).run().conntrack_peak == grown.conntrack_peak
