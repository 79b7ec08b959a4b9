"""The structure and content of a run's HTML report and notebook cell."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest
from syrupy.assertion import SnapshotAssertion

import netsim
from netsim.core.metrics import LATENCY_STATISTICS
from netsim.report.html.notebook import render_notebook
from netsim.report.html.run_page import render_run
from netsim.report.presentation import build_run_view
from netsim.report.save import save_result
from netsim.results.figures.workloads import has_changes_over_time
from netsim.results.io import REPORT_FILE, load_result
from netsim.results.schema.summary import AssumedInput
from tests.report.html.parsed_page import ParsedPage
from tests.report.simulated_results import QUICK_KINDS, simulate
from tools.examples import EXAMPLE_FILES

pytestmark = pytest.mark.slow


@cache
def render(kind: str) -> ParsedPage:
    return ParsedPage(render_run(simulate(kind)))


@pytest.mark.full
@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_verdict_is_the_same_as_in_the_terminal(kind: str) -> None:
    verdict = build_run_view(simulate(kind)).verdict

    assert render(kind).get_texts(".verdict > span") == [verdict.word, verdict.sentence]


@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_every_link_is_a_download_or_points_into_the_page(kind: str) -> None:
    page = render(kind)
    anchors = {f"#{element_id}" for element_id in page.get_attributes("[id]", "id")}

    assert set(page.get_attributes("a[href]:not([href^='data:text/csv'])", "href")) <= anchors
    assert page.count("[src], link:not([href='data:,']), iframe") == 0


@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_no_chart_is_all_zero(kind: str) -> None:
    for figure in render(kind).figures:
        for trace in figure["data"]:
            assert any(trace["x" if trace.get("orientation") == "h" else "y"])


@pytest.mark.parametrize(
    ("kind", "present_ids", "absent_ids"),
    [
        ("steady", {"services", "matrix", "network", "latency", "nodes"}, set()),
        ("fault", {"timeline", "network"}, set()),
        ("verdict_only", {"network", "latency"}, {"timeline"}),
        ("no_load", {"services", "nodes"}, {"network", "latency"}),
    ],
)
def test_sections_depend_on_the_data(
    kind: str, present_ids: set[str], absent_ids: set[str]
) -> None:
    section_ids = set(render(kind).section_ids)

    assert present_ids <= section_ids
    assert not absent_ids & section_ids


@pytest.mark.parametrize("kind", ["steady", "fault", "no_load", "bulk"])
def test_wording_matches_snapshot(kind: str, snapshot: SnapshotAssertion) -> None:
    selector = "h1, h2, .tile, .panel > header > :not(a), summary, thead tr > *, footer"
    version = f"netsim {netsim.__version__}"

    assert [
        text.replace(version, "netsim") for text in render(kind).get_texts(selector)
    ] == snapshot


def test_copy_buttons_hold_the_commands_of_the_recommendations() -> None:
    commands = [each.command for each in build_run_view(simulate("steady")).recommendations]

    assert commands
    assert render("steady").get_attributes(".recommendations button", "data-copy") == commands


def test_failed_threshold_is_listed_first() -> None:
    assert render("fault").get_texts(".thresholds .badge")[0] == "FAIL"


def test_workload_table_has_a_column_for_each_registered_percentile() -> None:
    assert set(LATENCY_STATISTICS) <= set(render("steady").get_texts("#latency thead th"))


def test_service_map_and_table_show_every_service() -> None:
    page = render("steady")

    assert page.get_texts(".service-map .name") == ["users", "web", "db"]
    assert page.count(".service-map .call") == 2
    assert page.get_texts("#services tbody th") == ["web bottleneck", "db"]


def test_request_path_shows_the_layers_of_the_routing_mesh() -> None:
    layers = {text.split()[0] for text in render("steady").get_texts(".path .hops li")}

    assert {"NIC", "NAT", "IPVS", "Bridge", "VXLAN"} <= layers


def test_nodes_are_shown_with_their_hostnames() -> None:
    result = simulate("fault")
    summary = result.summary.model_copy(update={"hostnames": {"worker-1": "ada"}})

    page = ParsedPage(render_run(result.model_copy(update={"summary": summary})))

    assert "ada" in page.get_texts("#nodes tbody th")
    assert "worker-1" not in page.get_texts("main")[0]


def test_assumed_inputs_are_linked_from_the_first_screen() -> None:
    result = simulate("steady")
    assumed = AssumedInput(
        path="services.web.work.cpu", kind="cpu_time", name="web", value="8ms", low="2ms", high="1s"
    )
    summary = result.summary.model_copy(update={"assumptions": (assumed,)})

    page = ParsedPage(render_run(result.model_copy(update={"summary": summary})))

    assert page.count("#summary a[href='#assumptions']") == 1
    assert page.get_texts("#assumptions tbody code") == [f"--cpu {assumed.name}=TIME"]
    assert render("steady").count("#summary a[href='#assumptions']") == 0


def test_saved_result_gives_the_same_report(tmp_path: Path) -> None:
    save_result(simulate("fault"), tmp_path)
    original = ParsedPage((tmp_path / REPORT_FILE).read_text(encoding="utf-8"))

    regenerated = ParsedPage(render_run(load_result(tmp_path)))

    assert regenerated.get_texts("main") == original.get_texts("main")


def test_report_renders_without_the_csv_tables() -> None:
    page = ParsedPage(render_run(simulate("fault").with_tables(None, [])))

    assert page.section_ids == render("fault").section_ids


def test_load_ramp_counts_as_a_change_over_time() -> None:
    steady = simulate("verdict_only")
    ramp = [row._replace(started_per_s=10 * row.t_s) for row in steady.series]

    assert not has_changes_over_time(steady)
    assert has_changes_over_time(steady.with_tables(None, ramp))


@pytest.mark.full
@pytest.mark.parametrize(
    ("scenario", "selector"),
    [("cloud-burst", "#burst-credit tbody tr"), ("leaf-spine", "#failure-domains tbody tr")],
)
def test_infrastructure_tables_have_a_row_for_each_entry(scenario: str, selector: str) -> None:
    result = netsim.run(EXAMPLE_FILES[scenario], runs=1, effort="verdict")
    entries = [each for each in result.burst_credit if each.runs_out] or result.failure_domains

    assert entries
    assert ParsedPage(render_run(result)).count(selector) == len(entries)


@pytest.mark.full
def test_report_of_a_thousand_nodes_stays_small() -> None:
    page = render("large")

    assert len(str(page.soup)) < 500_000
    assert len(page.csv_downloads["utilization-by-node.csv"]) == 1 + 1000


@pytest.mark.parametrize("kind", QUICK_KINDS)
def test_notebook_cell_shows_the_same_verdict_and_tiles_as_the_page(kind: str) -> None:
    cell = ParsedPage(render_notebook(simulate(kind)))

    assert cell.get_texts(".verdict, .tile") == render(kind).get_texts(".verdict, .tile")


@pytest.mark.parametrize(("kind", "frame_count"), [("steady", 1), ("verdict_only", 0)])
def test_notebook_cell_has_a_curve_only_after_a_capacity_search(
    kind: str, frame_count: int
) -> None:
    cell = render_notebook(simulate(kind))

    assert ParsedPage(cell).count("iframe[sandbox]") == frame_count
    assert len(cell) < 50_000


def test_real_settings_are_visible_and_the_options_for_checking_are_folded() -> None:
    result = simulate("steady")
    values = {"set": {"services.db.restart_policy.delay": "1s"}, "diff": ""}
    changed = tuple(each.model_copy(update=values) for each in result.summary.recommendations)
    summary = result.summary.model_copy(update={"recommendations": changed})

    page = ParsedPage(render_run(result.model_copy(update={"summary": summary})))

    assert set(page.get_texts("li > .setting")) == {
        "db: deploy.restart_policy.delay: 1s (in a stack file)"
    }
    assert page.count(".check:not([open]) code") == len(changed)


def test_summary_shows_the_loss_of_a_zone_once() -> None:
    result = simulate("steady")
    zone = result.summary.failure_matrix[0].model_copy(update={"kind": "zone", "target": "zone=a"})
    values = {"failure_matrix": (zone, zone), "recommendations": (), "problems": ()}
    summary = result.summary.model_copy(update=values)

    page = ParsedPage(render_run(result.model_copy(update={"summary": summary})))

    assert page.count("#summary .matrix tbody tr") == 1
    assert page.count("#matrix .matrix tbody tr") == 2


def test_reason_for_an_unsolved_worst_row_comes_before_the_recommendations(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    view = build_run_view(simulate("steady"))
    view = view._replace(first_answer="note", recommendation_notes=["first", "second"])
    monkeypatch.setattr("netsim.report.html.run_page.build_run_view", lambda _: view)

    page = ParsedPage(render_run(simulate("steady")))

    assert page.get_texts(".unsolved:has(+ .recommendations)") == ["first"]
