"""The numbers behind the drawings of a report."""

from __future__ import annotations

import base64
import csv
import io

import numpy as np
import pytest

from netsim.report.html.chart import MAX_ROWS, Chart
from netsim.report.html.context import charts
from netsim.report.html.latencies import spread, spread_chart, waterfall, waterfall_reading
from netsim.report.html.timeline import clock_chart, errors, errors_chart, marks, phases
from netsim.report.html.topology import band, groups, topology_chart
from netsim.report.html.utilization import heatmap, heatmap_chart, node_rows, places, places_chart
from netsim.results.metrics.resource_columns import ResourceColumns
from netsim.results.result import Result
from tests.report.large import large
from tests.results.fake_results import S, make_result, make_run_record


def test_spread_counts_every_completed_request_where_it_belongs() -> None:
    logs = [make_run_record(k).workloads["users"].log for k in range(3)]
    exact = np.sort(np.concatenate([log.finish_ps - log.start_ps for log in logs])) / S
    steps = spread(make_result().data["workloads"]["users"])
    assert sum(step.count for step in steps) == len(exact) == 3000
    for step in steps:
        assert step.count == np.sum(
            (exact >= step.low_s * (1 - 1e-12)) & (exact < step.high_s * (1 - 1e-12))
        )
        assert step.slower == pytest.approx(np.mean(exact >= step.high_s * (1 - 1e-12)))
        assert step.high_s / step.low_s < 1.13
    assert steps[-1].slower == 0


def test_an_earlier_result_has_no_spread() -> None:
    old = make_result()
    for found in old.data["workloads"].values():
        del found["latency_histogram"], found["errors_over_time"]
    assert spread(old.data["workloads"]["users"]) == []
    assert errors(old) == []
    assert spread_chart(old).rows == []


def test_waterfall_goes_without_gaps_to_the_quantile() -> None:
    found = make_result().data["workloads"]["users"]
    falls = waterfall(found, "p99")
    assert [fall.part.stage for fall in falls] == ["app.work", "queue:cpu"]
    for before, after in zip(falls, falls[1:], strict=False):
        assert after.begin_s == pytest.approx(before.begin_s + before.part.seconds)
    assert falls[-1].begin_s + falls[-1].part.seconds == pytest.approx(
        found["latency_s"]["p99"]["value"]
    )
    assert waterfall_reading(found).startswith(
        "75 % of the p99 is the application's own processor time"
    )
    assert "25 % of the p99" in waterfall_reading(found)


def test_errors_over_time_sum_to_the_errors() -> None:
    found = make_result(errors=30)
    rows = errors(found)
    width = found.data["workloads"]["users"]["errors_over_time"]["slice_s"]
    assert sum(per_s for *_, per_s in rows) * width * 3 == pytest.approx(
        found.data["workloads"]["users"]["errors"]["timeout"]
    )
    assert {cause for _, _, cause, _ in rows} == {"timeout"}
    # The 30 that fail are those in the middle of 1,000 sorted starts in 10 s.
    assert max(rows, key=lambda row: row[3])[0] == pytest.approx(5, abs=0.5)
    assert "100 % of the failures: no answer in time" in errors_chart(found).reading
    assert errors_chart(make_result()).reading == "No request failed."


def test_marks_are_told_once_in_order() -> None:
    assert [(mark.t_s, mark.text) for mark in marks(large(5, faults=2))] == [
        (2.0, "crash worker-1"),
        (3.0, "crash worker-2"),
    ]
    assert marks(make_result()) == []


def test_the_clock_has_only_hands_that_moved() -> None:
    found = phases(large(5, faults=1))
    assert [(p.what, p.seconds) for p in found] == [
        ("the managers know that the task ended", 0.2),
        ("the managers give the node up", 16.0),
        ("no node sends there any more", 4.5),
        ("as many replicas run as are wanted", 19.0),
        ("all is whole again", 21.5),
        ("users feel it", 0.7),
    ]
    assert (
        clock_chart(large(5, faults=1)).reading
        == "It takes at most 21.5 s until all is whole again, after the crash of worker-1 at 2 s. The first node stops sending there after "
        "4.4 s, the last after 5 s."
    )


def test_heatmap_of_few_nodes_has_each() -> None:
    columns = heatmap(large(5))
    assert [column.label for column in columns] == [
        "manager",
        *(f"worker-{k}" for k in range(1, 6)),
    ]
    assert columns[5].shares == pytest.approx((0.05, 0.05 / 3, 0.05 / 4))


def test_heatmap_of_many_nodes_shows_the_busiest_of_each_column() -> None:
    found = large(1000)
    columns = heatmap(found)
    assert len(columns) <= 61
    assert sum(column.nodes for column in columns) == 1001
    assert columns[1].shares[0] == 0.79  # worker-79, worker-159, ...
    shares = [column.shares[0] or 0.0 for column in columns[1:]]
    assert shares == sorted(shares, reverse=True)
    assert "up to 17 nodes" in heatmap_chart(found).reading
    assert len(node_rows(found)) == 1001


def test_the_busiest_place_stands_for_those_like_it() -> None:
    found = places(large(79))
    assert [(place.words, place.alike) for place in found] == [
        ("the cores of worker-79", 79),
        ("the workers of web", 80),
        ("the link from worker-79 to the switch", 79),
        ("the link from the switch to worker-79", 79),
    ]
    assert [place.utilisation for place in found] == pytest.approx(
        [0.79, 0.79 / 2, 0.79 / 3, 0.79 / 4]
    )
    assert all(place.low <= place.utilisation <= place.high for place in found)


def test_places_that_idle_are_not_told_one_by_one() -> None:
    assert [place.words for place in places(large(1))] == [
        "the cores of worker-1"
    ]  # 1 %, its other resources less
    idle = large(1)
    idle.stations_all = ResourceColumns()
    assert places(idle) == []
    assert places_chart(idle).reading == "Nothing was busy."


def test_topology_groups_nodes_and_counts_them_by_band() -> None:
    manager, worker = groups(large(1000))
    assert (manager.name, manager.count, len(manager.machines)) == ("manager", 1, 1)
    assert worker.count == 1000
    assert not worker.machines
    expected = [sum(band(k % 80 / 100) == number for k in range(1, 1001)) for number in range(5)]
    assert [(number, n) for number, _, n in worker.bands] == [
        (k, n) for k, n in enumerate(expected) if n
    ]
    assert worker.busiest is not None
    assert worker.busiest.cpu == 0.79
    assert worker.link == pytest.approx(0.79 / 3)
    assert worker.services == [("web", 1000)]
    assert "1001 nodes in 2 groups" in topology_chart(large(1000)).reading
    assert len(groups(large(5))[1].machines) == 5


@pytest.mark.parametrize(
    ("share", "number"), [(0, 0), (0.299, 0), (0.3, 1), (0.7, 3), (0.9, 4), (1.0, 4)]
)
def test_bands(share: float, number: int) -> None:
    assert band(share) == number


def test_csv_has_all_rows_and_the_page_the_first() -> None:
    chart = Chart("t", "r", ("a", "b"), [(k, 0.1) for k in range(MAX_ROWS + 5)])
    assert len(chart.shown) == MAX_ROWS
    head, _, data = chart.csv_uri.partition(",")
    assert head == "data:text/csv;base64"
    rows = list(csv.reader(io.StringIO(base64.b64decode(data).decode())))
    assert rows[0] == ["a", "b"]
    assert len(rows) == MAX_ROWS + 6
    assert rows[-1] == ["204", "0.1"]


@pytest.mark.parametrize(
    "found",
    [make_result(), make_result(errors=30), large(5, faults=2)],
    ids=["plain", "errors", "faults"],
)
def test_every_chart_has_one_reading_and_rows_as_wide_as_its_columns(found: Result) -> None:
    for key, chart in charts(found).items():
        assert chart.title and chart.reading.endswith("."), key
        assert all(len(row) == len(chart.columns) for row in chart.rows), key
