"""The published table comes from the kept measurements, and the inputs still load."""

from pathlib import Path

import pytest

import netsim
from benchmarks.scale import RESULTS_FILE, format_results, read_results, write_input
from tools.tables import read_table

pytestmark = pytest.mark.slow


def test_page_shows_the_recorded_results() -> None:
    assert read_table("benchmarks.scale") == format_results(read_results(RESULTS_FILE))


@pytest.mark.parametrize(
    ("case", "tasks"), [("racks", 500), ("network-heavy", 2000), ("one-application", 5000)]
)
def test_input_has_its_documented_size(case: str, tasks: int, tmp_path: Path) -> None:
    _, file = write_input(case, 1, tmp_path)

    assert sum(each.replicas for each in netsim.load(tmp_path / file).services.values()) == tasks
