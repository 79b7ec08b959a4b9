"""No handler can overrun a table, and a run whose tables or counts are wrong is no result."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.errors import InternalError
from netsim.core.jit.compiled import entry_point
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.linux.conntrack.free_rows import allocate_record
from netsim.network.linux.conntrack.table import FlowTable
from netsim.results.records.run_record import RequestOutcome, RunRecord
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver import growth
from netsim.simulation.dataplane.driver.layout import TableLayout
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.engine.registry import NO_OP, Event
from netsim.simulation.dataplane.tables.allocation import allocate_row, free_row
from netsim.simulation.run import SimulationRun
from tools.consistency.storm import list_different_fields
from tools.consistency.stormy import generate_storm

SWARM = """netsim: 1
duration: 2s
warmup: 0s
nodes: {node: {count: 2, role: manager}}
services: {web: {ports: ["80:80"]}}
load:
  open: {from: outside, to: "web:80", rate: 200/s}
  closed: {from: outside, to: "web:80", users: 3, think_time: 100ms}
"""
# The idle timer of each connection falls due within the run, so the steady start schedules all.
KEPT_CONNECTIONS = """netsim: 1
duration: 90s
warmup: 0s
nodes: {manager: {role: manager}, worker: {count: 2, cores: 8}}
services:
  web: {software: nginx, replicas: 2, ports: ["80:80"], ulimits: {nofile: 65536}}
load:
  users: {from: outside, to: "web:80", rate: 100/s, connection: {pool: 6000}, timeout: 5s}
"""


def start(text: str, engine: str = "fast") -> tuple[SimulationRun, DataPlaneMemory]:
    run = SimulationRun(build_model(loads(text)), 1, 0, engine=engine)
    return run, run.data_plane.memory


@entry_point
def allocate_datagrams(run: tables.RunState, count: int) -> int:
    row_id = -1
    for _ in range(count):
        row_id = allocate_row(run, run.datagrams)
        run.datagrams[row_id].truesize_bytes = row_id
    return row_id


@entry_point
def allocate_records(conntrack: Any, count: int) -> None:
    for _ in range(count):
        allocate_record(conntrack)


@pytest.mark.parametrize(
    "engine", ["fast", "reference", pytest.param("checked", marks=pytest.mark.full)]
)
def test_table_grows_under_a_handler_that_has_reserved_nothing(engine: str) -> None:
    _, memory = start(SWARM, engine)

    last_ids = [memory.call(allocate_datagrams, 1000) for _ in range(20)]

    assert last_ids == list(range(999, 20_000, 1000))
    sizes = memory.view_table("datagrams", tables.Datagram)["truesize_bytes"]
    assert sizes[:20_000].tolist() == list(range(20_000))
    memory.check_tables()


def test_handler_that_exhausts_the_spare_addresses_is_an_error_and_damages_nothing() -> None:
    _, memory = start(SWARM)

    with pytest.raises(InternalError, match="datagrams"):
        memory.call(allocate_datagrams, 10_000_000)

    memory.check_tables()


def test_conntrack_grows_under_a_handler_until_its_array_is_full() -> None:
    table = FlowTable(1)
    allocate_records(table.tables, 100_000)
    assert table.record_count - table.tables.free_record_count == 100_000

    with pytest.raises(InternalError, match="conntrack"):
        allocate_records(table.tables, 10_000_000)


@pytest.mark.slow
def test_thousands_of_kept_connections_with_idle_timers() -> None:
    run, _ = start(KEPT_CONNECTIONS)

    outcomes = run.run().workloads["users"].outcome_counts_by_start_slice.sum(axis=0)

    assert outcomes[RequestOutcome.COMPLETED] == pytest.approx(9000, abs=4 * 9000**0.5)


def view_queued_events(memory: DataPlaneMemory, kind: Any) -> Any:
    events = memory.view_table("events", tables.QueuedEvent)
    is_queued = events["location"] != tables.EVENT_NOT_QUEUED
    return events, is_queued & (events["opcode"] == kind.opcode)


def cancel_arrival(memory: DataPlaneMemory) -> None:
    events, is_match = view_queued_events(memory, Event.start_request_and_schedule_next)
    events["opcode"][is_match] = NO_OP


def cancel_users(memory: DataPlaneMemory) -> None:
    events, is_match = view_queued_events(memory, Event.start_closed_loop_user_request)
    events["opcode"][is_match] = NO_OP


def lower_rate(memory: DataPlaneMemory) -> None:
    memory.floats[memory.floats == 200] = 20


def lose_request(memory: DataPlaneMemory) -> None:
    memory.advance(PS_PER_S, lambda now_ps: False)
    memory.run.finished_request_count -= 1


def lose_events(memory: DataPlaneMemory) -> None:
    queue = memory.run.event_queue
    queue.heap_size = queue.occupied_wheel_bucket_count = 0
    queue.front_event_id = -1


def free_twice(memory: DataPlaneMemory) -> None:
    row_id = allocate_row(memory.run, memory.run.datagrams)
    free_row(memory.run, memory.run.datagrams, row_id)
    free_row(memory.run, memory.run.datagrams, row_id)


def write_to_free_row(memory: DataPlaneMemory) -> None:
    memory.run.requests[memory.run.requests.free].client_id = 1 << 30


def write_to_no_row(memory: DataPlaneMemory) -> None:
    memory.run.connections[-1].is_closed = 1


@pytest.mark.parametrize(
    ("plant", "symptom"),
    [
        (cancel_arrival, "open has stopped"),
        (cancel_users, "0 of 3 users"),
        (lower_rate, "open sent only"),
        (lose_request, "have ended or are open"),
        (lose_events, "events were skipped"),
        (free_twice, "free row of datagrams"),
        (write_to_free_row, "free row has been overwritten"),
        (write_to_no_row, "row -1 of connections"),
    ],
)
def test_planted_fault_ends_the_run(plant: Callable[[DataPlaneMemory], None], symptom: str) -> None:
    run, memory = start(SWARM)
    plant(memory)

    with pytest.raises(InternalError, match=symptom):
        run.run()


def simulate_storm(seed: int) -> RunRecord:
    model = build_model(loads(json.dumps(generate_storm(seed))))
    return SimulationRun(model, seed, 0, may_lag=True).run()


def count_free_rows(layout: TableLayout) -> list[int]:
    return [getattr(layout.run, name).left for name in growth.FREE_LIST_LINK_OFFSET_BY_TABLE]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, 2, 4, 5, 6])
@pytest.mark.sample(every=3)
def test_tables_may_move_after_any_allocation(seed: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """Python code that kept a view of a row across a call would now read or write the old array."""
    expected = simulate_storm(seed)
    call = TableLayout.call
    old_arrays = []

    def call_and_move(layout: TableLayout, handler: Any, *args: Any) -> Any:
        free_counts = count_free_rows(layout)
        result = call(layout, handler, *args)
        if count_free_rows(layout) == free_counts:
            return result
        old_arrays[:] = [*old_arrays[-3:], layout.cells]
        layout._first_unused_cell = len(layout.cells)
        layout.capacity_cells["events"] = 0
        layout._resize_tables()
        old_arrays[-1][: tables.RunState.WIDTH] = 0
        return result

    monkeypatch.setattr(TableLayout, "call", call_and_move)
    monkeypatch.setattr(growth, "INITIAL_ROWS", 1)

    assert list_different_fields(expected, simulate_storm(seed)) == []
