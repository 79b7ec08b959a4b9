"""Every renderer shows markup, control characters and formulas in a result as plain text."""

from __future__ import annotations

import csv
import json
from collections.abc import Iterable
from xml.etree import ElementTree

import pytest
from markdown_it import MarkdownIt

from netsim.analysis.compare.diff import compare_results
from netsim.analysis.compare.result import ComparisonData, InputChange
from netsim.report.ci.annotations import render_github_annotations, render_sarif
from netsim.report.ci.junit import render_junit
from netsim.report.html.compare_page import render_comparison
from netsim.report.html.notebook import render_notebook
from netsim.report.html.plan_page import render_plan
from netsim.report.html.run_page import render_run
from netsim.report.html.sweep_page import render_sweep
from netsim.report.html.verify_page import render_verification
from netsim.report.text import terminal
from netsim.report.text.compare import render_comparison_markdown, render_comparison_text
from netsim.report.text.markdown import render_run_markdown
from netsim.results.io import format_resources_csv
from netsim.results.result import ResultData
from tests.analysis.sample_results import change_sweep, make_plan, make_sweep, make_verification
from tests.report.hostile_results import CONTROL_CHARACTERS, MARKUP, PAYLOAD, make_hostile
from tests.report.html.parsed_page import ParsedPage
from tests.report.simulated_results import simulate

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> dict[str, ResultData]:
    kinds = ("steady", "fault")
    return {kind: make_hostile(simulate(kind), tmp_path_factory.mktemp(kind)) for kind in kinds}


@pytest.fixture(scope="module")
def comparison(results: dict[str, ResultData]) -> ComparisonData:
    harmless = compare_results(simulate("steady"), simulate("fault"))
    text = results["steady"].name
    changes = {
        "a": text,
        "b": text,
        "inputs": (InputChange(path=text, a=text, b=None),),
        "differences": [each.model_copy(update={"metric": text}) for each in harmless.differences],
        "results": tuple(results.values()),
    }
    return harmless.model_copy(update=changes)


def find_formulas(rows: Iterable[list[str]]) -> list[str]:
    """Return the cells that a spreadsheet would evaluate."""
    cells = (cell for row in rows for cell in row)
    return [cell for cell in cells if cell.startswith(tuple("=+-@")) and not cell[1:2].isdigit()]


def assert_markup_is_text(document: str) -> None:
    page = ParsedPage(document)
    assert not {"img", "onerror"} & page.markup_names
    assert MARKUP in page.soup.get_text()
    assert "<img" not in json.dumps(page.figures)
    assert not any(map(find_formulas, page.csv_downloads.values()))


@pytest.mark.full
@pytest.mark.parametrize("kind", ["steady", "fault"])
def test_run_page_and_notebook_escape_all_text(results: dict[str, ResultData], kind: str) -> None:
    assert_markup_is_text(render_run(results[kind]))
    assert_markup_is_text(render_notebook(results[kind]))


def test_comparison_page_escapes_all_text(comparison: ComparisonData) -> None:
    assert_markup_is_text(render_comparison(comparison))


def test_sweep_page_escapes_paths_and_values() -> None:
    sweep = make_sweep()
    points = tuple(
        point.model_copy(
            update={
                "values": {path + PAYLOAD: PAYLOAD + text for path, text in point.values.items()}
            }
        )
        for point in sweep.points
    )
    varied = tuple(path + PAYLOAD for path in sweep.varied)

    assert_markup_is_text(render_sweep(change_sweep(sweep, varied=varied, points=points)))


def test_plan_page_escapes_thresholds() -> None:
    assert_markup_is_text(render_plan(make_plan().model_copy(update={"thresholds": (PAYLOAD,)})))


def test_verification_page_escapes_metric_names() -> None:
    verification = make_verification()
    rows = (verification.rows[0].model_copy(update={"metric": PAYLOAD}),)

    assert_markup_is_text(render_verification(verification.model_copy(update={"rows": rows})))


def test_junit_stays_valid_xml(results: dict[str, ResultData]) -> None:
    cases = ElementTree.fromstring(render_junit(results["fault"])).findall("testcase")

    assert cases
    assert all(MARKUP in case.get("name", "") for case in cases)


def test_sarif_contains_no_markdown_images(results: dict[str, ResultData]) -> None:
    findings = json.loads(render_sarif(results["fault"]))["runs"][0]["results"]

    assert findings
    assert not any("![p](" in finding["message"]["text"] for finding in findings)


def test_github_annotations_are_one_command_per_line(results: dict[str, ResultData]) -> None:
    for line in render_github_annotations(results["fault"]):
        assert line.startswith("::")
        assert "\n" not in line


def test_markdown_shows_markup_as_text(
    results: dict[str, ResultData], comparison: ComparisonData
) -> None:
    parser = MarkdownIt("commonmark", {"html": True}).enable("table")

    for text in (render_run_markdown(results["fault"]), render_comparison_markdown(comparison)):
        page = ParsedPage(parser.render(text))
        assert not {"a", "img", "script", "onerror"} & page.markup_names
        assert MARKUP in page.soup.get_text()


def test_terminal_output_has_no_control_characters(
    results: dict[str, ResultData], comparison: ComparisonData
) -> None:
    for text in (terminal.render_run(results["fault"]), render_comparison_text(comparison)):
        assert "onerror" in text
        assert not set(CONTROL_CHARACTERS) & set(text)


def test_resources_csv_has_no_formulas(results: dict[str, ResultData]) -> None:
    text = format_resources_csv(results["fault"])

    assert MARKUP in text
    assert find_formulas(csv.reader(text.splitlines())) == []
