"""The rows that every request reads stay small, and the setup fills their narrow fields safely."""

from __future__ import annotations

import pytest

from netsim.core.jit.records import MAX_INT32, Row, count_cache_lines
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.setup.row_buffer import RowBuffer


@pytest.mark.parametrize(
    ("row_class", "last_path", "lines"),
    [
        (tables.ClientRow, "retry.max_retries", 4),
        (tables.ConnectionRow, "app.request_count", 3),
        (tables.HopRow, "is_split", 1),
        (tables.NodeRow, "host_ran_until_ps", 2),
        (tables.RequestAttempt, "pending_call_count", 3),
        (tables.RequestRow, "is_awaited", 3),
        (tables.ServerRow, "connection_and_dns_limits_id", 2),
        (tables.Skb, "part_gap_ps", 2),
        (tables.TcpStream, "is_orphan", 4),
    ],
)
def test_hot_fields_fit_into_few_cache_lines(
    row_class: type[Row], last_path: str, lines: int
) -> None:
    assert count_cache_lines(row_class, last_path) == lines


def test_the_ids_of_hops_can_follow_a_route_as_further_rows() -> None:
    assert list(tables.RouteRow.SPANS.values()) == [(offset, 4) for offset in range(0, 32, 4)]


def test_a_buffer_packs_each_value_into_its_field() -> None:
    rows = RowBuffer[int](tables.ClientRow)
    rows.add(uses_tls=1)
    rows.add(server_id=MAX_INT32, max_retries=1 << 40, waiting_attempts=-1, pool_order=2)

    (row,) = rows.pack_from(1).view(tables.ClientRow.DTYPE)

    assert (row["server_id"], row["uses_tls"], row["retry"]["max_retries"]) == (
        MAX_INT32,
        0,
        1 << 40,
    )
    assert row["pool"]["waiting_attempts"].tolist() == (-1, 0)
    assert row["pool"]["pool_order"] == 2


@pytest.mark.parametrize(("name", "value"), [("server_id", MAX_INT32 + 1), ("pool_order", 128)])
def test_a_buffer_refuses_a_value_that_does_not_fit(name: str, value: int) -> None:
    rows = RowBuffer[int](tables.ClientRow)
    rows.add(**{name: value})

    with pytest.raises(OverflowError, match=name):
        rows.pack_from(0)
