"""The totals that the pages show, on made-up values."""

from __future__ import annotations

import re

import pytest

from netsim.results.figures.event_series import measure_serving_tasks, sum_serving_tasks
from netsim.results.figures.network_map import Cable
from netsim.results.figures.tables import ServiceCpuRow, sum_reserved_cpus
from netsim.results.schema.event_series import Series
from netsim.results.schema.network import LinkMetrics
from tests.helpers import REPO_ROOT


def make_series(*values: float, start_s: float = -1) -> Series:
    return Series(start_s=start_s, step_s=1, values=values)


@pytest.mark.parametrize(("start_s", "usual"), [(-1, 4), (0, 5)])
def test_usual_tasks_are_those_before_the_event_if_known(start_s: float, usual: int) -> None:
    serving = measure_serving_tasks(make_series(4, 2, 5, start_s=start_s))

    assert (serving.lowest, serving.usual, serving.shares.values[1]) == (2, usual, 2 / usual)


def test_services_that_lose_tasks_at_different_times_are_added_by_step() -> None:
    total = sum_serving_tasks([make_series(4, 1, 4), make_series(4, 4, 2)])

    assert (total.lowest, total.usual, total.shares.values) == (5, 8, (1, 0.625, 0.75))


def test_use_of_reservations_leaves_out_services_without_one() -> None:
    rows = [ServiceCpuRow("web", 2, 0.5, 2, None, 0), ServiceCpuRow("db", 1, 3, 0, None, 0)]

    assert sum_reserved_cpus(rows) == (0.5, 2)


def test_parallel_links_add_their_packets_and_show_their_longest_wait() -> None:
    fields = ("direction", "number", "packets_per_s", "wait_s", "utilization")
    rows = [("out", 1, 10, 2, 0.1), ("out", 2, 30, 1, 0.9), ("in", 1, 500, 7, 0.4)]
    links = [LinkMetrics.model_construct(**dict(zip(fields, x, strict=True))) for x in rows]

    cable = Cable("c0", links)

    assert (cable.measure_direction("out"), cable.measure_link(1)) == ((40, 2), 0.4)


def test_no_template_adds_up_values() -> None:
    """`sum(start=[])` only joins lists."""
    adds = re.compile(r"\|\s*sum\b(?!\(start=\[\]\))")
    templates = list((REPO_ROOT / "sim/netsim/report/templates").rglob("*.j2"))

    assert templates
    assert [each.name for each in templates if adds.search(each.read_text("utf-8"))] == []
