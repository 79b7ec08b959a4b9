"""Compares the outages of real client libraries with those simulated from their presets."""

import pytest

from validation.clients.outages import Row, load_rows, simulate_row

ROWS = load_rows()
REPRODUCED_ROWS = [row for row in ROWS if "miss" not in row.fields]
MIN_REPRODUCED_FRACTION = 0.85
#: Each situation tests another mechanism, and its rows differ in the client.
ROW_ID_BY_SITUATION = {(x.topic, x.fields["situation"]): x.fields["id"] for x in REPRODUCED_ROWS}


@pytest.mark.slow
@pytest.mark.sample(*list(ROW_ID_BY_SITUATION.values())[::3])
@pytest.mark.parametrize("row", REPRODUCED_ROWS, ids=lambda row: row.fields["id"])
def test_row_is_reproduced_unless_it_is_a_known_miss(row: Row) -> None:
    assert row.is_reproduced_by(simulate_row(row))


def test_few_rows_are_known_misses() -> None:
    assert len(REPRODUCED_ROWS) >= MIN_REPRODUCED_FRACTION * len(ROWS)
