"""The numbers in the charts and diagrams of a run."""

from __future__ import annotations

from itertools import chain, pairwise

import pytest

from netsim.core.stats.intervals import Estimate
from netsim.report.html import charts
from netsim.report.html.network_layers import get_layer_style
from netsim.report.html.run_charts import FIGURE_BUILDERS, build_figure, get_error_label
from netsim.report.html.run_page import render_run
from netsim.report.html.service_map import lay_out_service_map
from netsim.report.html.utilization import format_utilization
from netsim.results.figures.layers import (
    find_layer,
    group_hops_by_node,
    sum_latency_by_component,
    sum_latency_by_network_layer,
)
from netsim.results.figures.tables import build_node_table_rows, build_service_table_rows
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.results.records.run_record import REQUEST_OUTCOMES
from netsim.results.schema.setup import PathStage
from netsim.results.schema.summary import CapacityRange
from tests.answers import get_default_answer
from tests.network_limits import simulate_limit
from tests.report.html.parsed_page import ParsedPage
from tests.report.simulated_results import simulate


@pytest.mark.slow
@pytest.mark.parametrize("name", FIGURE_BUILDERS)
def test_every_figure_has_data_for_some_result(name: str) -> None:
    results = chain([simulate_limit("uplink")], map(simulate, ("steady", "fault", "no_load")))
    results = chain(results, map(get_default_answer, ["quickstart"]), map(simulate, ["busy"]))

    assert any(build_figure(result, name).data for result in results)


@pytest.mark.slow
def test_unknown_figure_name_is_rejected_with_the_choices() -> None:
    with pytest.raises(ValueError, match="curve"):
        build_figure(simulate("steady"), "pie")


@pytest.mark.slow
def test_load_curve_is_in_requests_per_second_and_marks_threshold_load_and_maximum() -> None:
    summary = simulate("steady").summary
    assert summary.capacity is not None

    figure = build_figure(simulate("steady"), "curve")

    lines = [shape for shape in figure.layout.shapes if shape.type == "line"]
    assert list(figure.data[0].x) == [point.load_rps for point in summary.curve]
    assert list(figure.data[0].y) == [point.p99_s for point in summary.curve]
    assert [line.y0 for line in lines if line.xref == "paper"] == [0.3]
    assert {line.x0 for line in lines if line.yref == "paper"} == {250, summary.capacity.rps.value}


@pytest.mark.slow
def test_error_rates_add_up_to_the_failed_requests() -> None:
    result = simulate("fault")
    users = result.workload_metrics["users"]

    total_per_s = sum(sum(trace.y) for trace in build_figure(result, "errors").data)

    failed = total_per_s * users.errors_over_time.slice_s * result.manifest.runs
    assert failed == pytest.approx(users.failed)


@pytest.mark.slow
def test_latency_waterfall_ends_at_the_percentile() -> None:
    result = simulate("steady")

    for trace in build_figure(result, "attribution").data:
        percentile_s = result.workload_metrics["users"].latency_s[trace.name].value
        assert trace.base[-1] + trace.x[-1] == pytest.approx(percentile_s)


@pytest.mark.slow
def test_latency_distribution_falls_from_all_requests_to_the_slowest_bin() -> None:
    users = simulate("steady").workload_metrics["users"]

    (trace,) = build_figure(simulate("steady"), "distribution").data

    assert trace.y[0] == 1
    assert trace.y[-1] == pytest.approx(users.latency_histogram.counts[-1] / users.completed)


@pytest.mark.slow
def test_phases_without_load_add_up_to_the_time_until_tasks_are_replaced() -> None:
    result = simulate("no_load")

    (trace,) = build_figure(result, "failover").data

    # The managers learn of a running task with its next status report.
    assert sum(trace.x) == pytest.approx(result.failovers[0].replaced_s.samples[0], abs=0.2)


@pytest.mark.parametrize(("values", "is_logarithmic"), [([0, 1, 20], False), ([1, None, 99], True)])
def test_axis_is_logarithmic_only_for_a_wide_range(
    values: list[float | None], *, is_logarithmic: bool
) -> None:
    assert (charts.build_axis("s", values=values).get("type") == "log") == is_logarithmic


def test_chart_labels_are_escaped_for_plotly_but_not_in_the_csv() -> None:
    figure = charts.build_bar_chart({"<i>": {"<b>": 1.0}}, "s")

    assert figure.data[0].y == ("&lt;b&gt;",)
    assert list(charts.list_data_points(figure)) == [["<i>", 1.0, "<b>"]]


def test_csv_columns_are_named_after_the_axes_and_have_units() -> None:
    bars = charts.build_bar_chart({"a": {"b": 1.0}}, "share")
    lines = charts.create_figure(
        xaxis=charts.build_axis("s", "Time"), yaxis=charts.build_axis("s", "Latency", [1, 99])
    )

    assert charts.name_data_columns(bars) == ["series", "value (share)", "name"]
    assert charts.name_data_columns(lines) == ["series", "Time (s)", "Latency (s)"]


def test_every_latency_component_has_a_label() -> None:
    unchanged = {
        name for name in LATENCY_COMPONENTS if get_layer_style(find_layer(name))[0] == name
    }

    assert unchanged == {"macvlan", "ipvlan"}  # These drivers are known by their lowercase names.


def test_every_error_has_a_label() -> None:
    assert [error for error in REQUEST_OUTCOMES[1:] if get_error_label(error) == error] == []


def test_network_layers_add_up_to_the_network_component() -> None:
    seconds = {"app.work": 8.0, "vxlan.encap": 1.0, "vxlan.decap": 2.0, "veth": 4.0, "ipvs.hit": 0}
    stages = {stage: Estimate(value) for stage, value in seconds.items()}

    assert list(sum_latency_by_network_layer(stages).items()) == [("bridge", 4.0), ("vxlan", 3.0)]
    assert list(sum_latency_by_component(stages).values()) == [8.0, 7.0]


def test_consecutive_stages_of_one_layer_on_one_node_form_a_hop() -> None:
    route = [("veth", "a"), ("bridge", "a"), ("nic.tx", "a"), ("nic.rx", "b")]

    nodes = dict(group_hops_by_node(PathStage(stage, node, "-", 500.0) for stage, node in route))

    assert [hop.stages for hop in nodes["a"]] == [["veth", "bridge"], ["nic.tx"]]
    assert nodes["a"][0].duration_s == pytest.approx(1e-6)
    assert [hop.stages for hop in nodes["b"]] == [["nic.rx"]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("callees", "columns"),
    [
        ({"web": ["db", "api"], "api": ["db"], "db": []}, {"web": 1, "api": 2, "db": 3}),
        ({"web": ["api"], "api": ["web", "api"]}, {"web": 1, "api": 2}),
        ({"web": ["elsewhere"], "cron": []}, {"web": 1}),
    ],
    ids=["longest chain", "cycle", "unconnected"],
)
def test_service_map_places_each_service_right_of_its_callers(
    callees: dict[str, list[str]], columns: dict[str, int]
) -> None:
    setup = simulate("steady").setup
    services = [
        setup.services[0].model_copy(update={"name": name, "callees": names})
        for name, names in callees.items()
    ]

    layout = lay_out_service_map(setup.model_copy(update={"services": services}))

    assert {box.name: box.column for box in layout.boxes if not box.is_workload} == columns


@pytest.mark.slow
def test_large_service_map_has_every_service_without_overlap() -> None:
    setup = simulate("steady").setup
    names = [f"s{number}" for number in range(400)]
    callees = {"web": names, **{name: [] for name in names}}
    services = [
        setup.services[0].model_copy(update={"name": n, "callees": callees[n]}) for n in callees
    ]

    layout = lay_out_service_map(setup.model_copy(update={"services": services}))

    rows = sorted(box.row for box in layout.boxes if box.column == 2)
    assert len(layout.boxes) == 402
    assert min(b - a for a, b in pairwise(rows)) == pytest.approx(1)


@pytest.mark.slow
def test_calls_on_the_service_map_pass_beside_boxes_and_do_not_cross() -> None:
    setup = simulate("steady").setup
    callees = {"web": ["a", "b", "z"], "a": ["y"], "b": ["x"], "x": ["z"], "y": [], "z": []}
    services = [
        setup.services[0].model_copy(update={"name": n, "callees": callees[n]}) for n in callees
    ]

    layout = lay_out_service_map(setup.model_copy(update={"services": services}))

    row = {box.name: box.row for box in layout.boxes}
    (long,) = (call for call in layout.calls if call.lanes)
    assert (row["a"] < row["b"]) == (row["y"] < row["x"])
    for lane, names in zip(long.lanes, ("ab", "xy"), strict=True):
        assert all(abs(lane - row[name]) > 0.5 for name in names)


@pytest.mark.slow
def test_service_of_the_bottleneck_is_marked_and_listed_first() -> None:
    rows = build_service_table_rows(simulate("steady"))

    assert [(name, row.is_bottleneck) for name, row in rows.items()] == [
        ("web", True),
        ("db", False),
    ]


@pytest.mark.slow
def test_service_row_shows_workers_only_if_they_are_limited() -> None:
    services = build_service_table_rows(simulate("steady"))

    assert services["web"].workers is not None
    assert services["db"].workers is None
    assert services["db"].nodes == {"manager-1"}


@pytest.mark.slow
def test_nodes_are_listed_busiest_first_with_their_group_and_tasks() -> None:
    rows = build_node_table_rows(simulate("steady"))

    assert [row.group.group for row in rows] == ["worker", "worker", "worker", "manager"]
    assert rows[-1].tasks == {"db": 1}


@pytest.mark.parametrize(("fraction", "text"), [(0, "0%"), (0.000865, "<1%"), (0.706, "71%")])
def test_utilization_is_a_whole_percentage(fraction: float, text: str) -> None:
    assert format_utilization(fraction) == text


@pytest.mark.slow
def test_curve_shows_the_percentile_that_has_a_threshold() -> None:
    result = simulate("steady")
    checks = [
        x.model_copy(update={"metric": x.metric.replace("p99", "p95")}) for x in result.thresholds
    ]

    tail = build_figure(result.model_copy(update={"thresholds": checks}), "curve").data[0]

    assert tail.name == "p95"
    assert all(x.p50_s < y < x.p99_s for x, y in zip(result.summary.curve, tail.y, strict=True))


@pytest.mark.slow
def test_exactly_the_failing_loads_have_a_failed_check() -> None:
    curve = simulate("steady").summary.curve

    assert any(point.failed_check for point in curve)
    assert [bool(x.failed_check) for x in curve] == [x.status == "fail" for x in curve]


@pytest.mark.slow
@pytest.mark.parametrize(("p99_s", "named"), [(0.29, ["users.errors < 1%"]), (0.31, [])])
def test_load_that_fails_under_the_line_names_its_check(p99_s: float, named: list[str]) -> None:
    result = simulate("steady")
    latency, errors = result.thresholds[:2]
    passed = next(point for point in result.summary.curve if point.factor == 1)
    values = {"load_rps": 300, "p99_s": p99_s, "status": "fail", "failed_check": errors}
    capacity = result.summary.capacity.model_copy(update={"failed_check": latency})
    curve = (passed, passed.model_copy(update=values))
    summary = result.summary.model_copy(update={"curve": curve, "capacity": capacity})
    result = result.model_copy(update={"summary": summary})

    assert ParsedPage(render_run(result)).get_texts(".failed-check code") == named
    assert "users.errors" in build_figure(result, "curve").data[0].hovertext[1]


@pytest.mark.slow
def test_load_curve_shades_the_range_that_the_tile_gives() -> None:
    result = simulate("steady")
    summary = result.summary.model_copy(update={"range_per_s": CapacityRange(low=100, high=900)})

    figure = build_figure(result.model_copy(update={"summary": summary}), "curve")

    assert [(x.x0, x.x1) for x in figure.layout.shapes if x.type == "rect"] == [(100, 900)]
    assert figure.layout.xaxis.range[1] >= 900
