"""What small bulk transfers and single datagrams deliver, and why they fail."""

from __future__ import annotations

from collections.abc import Sequence

import pytest

from netsim.results.records.run_record import RunRecord
from netsim.simulation.dataplane.commands import CommandKind, DataPlaneCommand
from tests.simulation.dataplane.planes import list_outcomes
from tests.simulation.dataplane.scripts import (
    at,
    count_by_task,
    degrade,
    format_rate,
    list_causes,
    round_ms,
    run_script,
)


def run_workload(keys: str, commands: Sequence[DataPlaneCommand] = ()) -> RunRecord:
    return run_script("", "", [9000], commands, {"load.users": f"{{from: web, {keys}}}"})


def test_bulk_transfer_is_split_over_its_flows_to_the_byte() -> None:
    users = run_workload("to: api, bulk: 100001B, flows: 3, start: 700ms").workloads["users"]

    assert sorted(users.log.response_bytes) == [33_333, 33_334, 33_334]
    assert list(map(round_ms, users.log.start_ps)) == [700] * 3
    assert (users.completed_in_measured_period, users.goodput_bytes_in_period) == (3, 100_001)


def test_refused_bulk_transfer_fails_with_its_cause() -> None:
    record = run_workload("to: api, bulk: 100kB, flows: 2, start: 100ms", degrade(refuses=True))

    users = record.workloads["users"]
    assert list_outcomes(users.log) == ["refused"] * 2
    assert (users.completed_in_measured_period, users.goodput_bytes_in_period) == (0, 0)
    assert list_causes(record) == {("degraded_task", "api")}


@pytest.mark.slow
def test_each_small_write_costs_the_sender_the_same_cpu_time() -> None:
    """The transfers take 50, 100 and 200 writes."""
    records = [
        run_workload(f"to: api, bulk: 50kB, write_size: {size}B") for size in (1000, 500, 250)
    ]

    few_ps, more_ps, most_ps = (count_by_task(each, "cpu_ps", "web")[0] for each in records)
    assert few_ps < more_ps
    assert most_ps - more_ps == pytest.approx(2 * (more_ps - few_ps), rel=0.1)


@pytest.mark.parametrize(("to", "delivered"), [("api", 2), ("outside", 3)])
def test_only_delivered_datagrams_count_as_goodput(to: str, delivered: int) -> None:
    keys = f"to: {to}, datagram: 700B, rate: {format_rate([100, 200, 300])}"

    users = run_workload(keys, [at(250, CommandKind.TASK_EXITED)]).workloads["users"]

    assert list_outcomes(users.log).count("completed") == delivered
    assert users.goodput_bytes_in_period == 700 * delivered
