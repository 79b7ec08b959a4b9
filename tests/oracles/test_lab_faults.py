"""Compares daemon and network faults with the trials of `validation.swarm_lab.faults`."""

import pytest

from tools.tables import read_table
from validation.swarm_lab import faults, tables
from validation.swarm_lab.recordings import is_close

pytestmark = pytest.mark.slow

SLOW_CASES = ("restarted-dockerd", "lost-quorum", "freeze", "partition-60s", "blocked-vxlan")


@pytest.mark.sample("blocked-vxlan")
@pytest.mark.parametrize(
    "case", ["killed-dockerd", *(pytest.param(x, marks=pytest.mark.slow) for x in SLOW_CASES)]
)
def test_failed_requests_agree_with_real_swarm(case: str) -> None:
    predicted = faults.predict(case)
    measured = faults.read_failed(case)
    assert measured
    assert [name for name in measured if not is_close(predicted[name], measured[name])] == []


def test_validation_page_has_current_table() -> None:
    assert tables.format_faults() == read_table("validation.swarm_lab: faults")
