"""Compares replayed incidents with the trials of `validation.swarm_lab.incidents`."""

import pytest

from tools.tables import read_table
from validation.swarm_lab import incidents, tables

pytestmark = pytest.mark.slow


@pytest.mark.sample("later-restart")
@pytest.mark.parametrize("case", ["freeze", "power-loss", "restart"])
@pytest.mark.parametrize("stack", [each.name for each in incidents.FOLDERS])
def test_failed_requests_agree_with_real_swarm(stack: str, case: str) -> None:
    folder = incidents.DATA_DIR / stack
    measured = incidents.read_failed(folder, case)

    predicted = incidents.predict(folder, case)

    assert measured.keys() == predicted.keys()
    assert [x for x in measured if not incidents.agrees(predicted[x], measured[x])] == []


def test_validation_page_has_current_table() -> None:
    assert tables.format_incidents() == read_table("validation.swarm_lab: incidents")
