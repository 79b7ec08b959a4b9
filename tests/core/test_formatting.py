"""Tests of the number formatters, mostly at the boundaries between units."""

from __future__ import annotations

import pytest

from netsim.core.formatting import (
    format_count,
    format_group_nodes,
    format_quantity,
    format_signed_percent,
    join_with_conjunction,
)
from netsim.core.prices import format_monthly_cost


@pytest.mark.parametrize(
    ("value", "unit", "expected"),
    [
        (None, "s", "-"),
        (0, "s", "0 s"),
        (0.01234, "s", "12.3 ms"),
        (0.99996, "s", "1 s"),
        (1090.2, "s", "1,090 s"),
        (0.0512, "share", "5.12%"),
        (0.99996, "share", "99.996%"),
        (2262.4, "/s", "2,260 req/s"),
        (9.414e9, "bit/s", "9.41 Gbit/s"),
        (1536, "B", "1.5 KiB"),
        (-0.0, "", "0"),
    ],
)
def test_quantity_uses_unit_that_fits(value, unit, expected) -> None:
    assert format_quantity(value, unit) == expected


def test_change_has_a_sign_unless_zero() -> None:
    assert [format_signed_percent(value) for value in (0.052, -0.83, 0)] == ["+5.2%", "-83%", "0%"]


def test_count_agrees_with_rounded_number() -> None:
    assert [format_count(count, "task") for count in (0, 1.2, 2345)] == [
        "0 tasks",
        "1 task",
        "2,345 tasks",
    ]


def test_list_counts_items_beyond_limit() -> None:
    assert join_with_conjunction("abcde", limit=2) == "a, b and 3 more"


def test_each_unit_starts_at_its_size() -> None:
    durations = {3e-9: "3 ns", 3e-6: "3 µs", 1799: "1,799 s", 1800: "30 min"}
    rates = {3: "3 bit/s", 3e3: "3 kbit/s", 3e6: "3 Mbit/s", 3e12: "3 Tbit/s"}
    sizes = {1000: "1,000 B", 3 << 20: "3 MiB", 3 << 30: "3 GiB", 3 << 40: "3 TiB"}

    for unit, texts in {"s": durations, "bit/s": rates, "B": sizes, "": {None: "-"}}.items():
        assert {value: format_quantity(value, unit) for value in texts} == texts


def test_month_has_730_hours_and_small_costs_have_cents() -> None:
    assert [format_monthly_cost(0.01, "EUR"), format_monthly_cost(2)] == ["7.30 EUR", "1,460"]


def test_group_that_is_called_node_is_not_named_twice() -> None:
    assert [*map(format_group_nodes, (["node"], ["app", "db"]))] == ["nodes", "app and db nodes"]
