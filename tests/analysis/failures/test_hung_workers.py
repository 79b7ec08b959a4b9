"""Workers that hang on a lost task are busy only until they are free, also in the end of a run."""

import pytest

import netsim
from tests.cli.helpers import invoke


@pytest.mark.full
def test_starter_is_not_too_busy_after_its_database_has_moved(tmp_path):
    """Some workers wait for the lost database for half a minute, and most are idle afterward."""
    invoke(f"init {tmp_path / 'shop.yaml'}")

    result = netsim.run(tmp_path / "shop.yaml", effort="verdict", failure_matrix=True)

    row = result.summary.failure_matrix[0]
    (busiest,) = (each for each in row.thresholds if each.kind == "utilization")
    assert (row.target, row.result) == ("worker-1", "recovers")
    assert busiest.value < 0.8
