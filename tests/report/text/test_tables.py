"""Wide tables fit the terminal, with one line for each row."""

from __future__ import annotations

import pytest

from netsim.report.text.layout import format_titled_table


@pytest.fixture(autouse=True)
def _use_100_columns(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "100")


def test_table_that_fits_has_one_line_of_titles() -> None:
    text = format_titled_table(("Event", "Failed requests"), [("crash", "7")], (1,))

    assert text == "  Event   Failed requests\n  crash                 7"


def test_titles_break_before_rows_do() -> None:
    row = ("one of 72 nodes like application-1 crashes", "until fixed", "76,000", "x" * 30)

    text = format_titled_table(("Event", "Error duration", "Failed requests", "Result"), [row] * 5)

    lines = text.splitlines()
    assert len(lines) == 2 + 5
    assert max(map(len, lines)) <= 100


def test_second_table_repeats_the_names_that_follow_a_column_of_marks() -> None:
    titles = ["", "Metric", *(f"version-{n} p99" for n in range(10))]
    row = ["FAIL", "latency of users", *["1,000.00 ms"] * 10]

    tables = format_titled_table(titles, [row], range(2, 12)).split("\n\n")

    assert len(tables) > 1
    assert all("latency of users" in each for each in tables)


def test_many_columns_continue_in_a_second_table_without_losing_a_cell() -> None:
    titles = ["Point", *(f"workload-{n} p99" for n in range(14)), "Result"]
    rows = [[f"#{row}", *(f"{row}.{n:02} ms" for n in range(14)), "PASS"] for row in range(3)]

    text = format_titled_table(titles, rows, range(1, 15))

    first, *others = text.split("\n\n")
    assert others
    assert max(map(len, text.splitlines())) <= 100
    assert first.count("PASS") == 3
    assert all(text.count(cell) == 1 for row in rows for cell in row[1:-1])
    assert all(table.count("#2") == 1 for table in others)
