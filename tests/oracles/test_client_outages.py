"""Compares the outages of real client libraries with those simulated from their presets."""

import pytest

from validation.clients.outages import Row, load_rows, simulate_row

ROWS = load_rows()
MIN_REPRODUCED_FRACTION = 0.85


@pytest.mark.slow
@pytest.mark.parametrize("row", ROWS, ids=lambda row: row.fields["id"])
def test_row_is_reproduced_unless_it_is_a_known_miss(row: Row) -> None:
    assert row.is_reproduced_by(simulate_row(row)) == ("miss" not in row.fields)


def test_few_rows_are_known_misses() -> None:
    assert sum("miss" not in row.fields for row in ROWS) >= MIN_REPRODUCED_FRACTION * len(ROWS)
