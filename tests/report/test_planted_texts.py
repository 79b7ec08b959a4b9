"""Markup, control characters and formulas in every text of a result: whatever shows it shows them as text."""

from __future__ import annotations

import base64
import csv
import json
from dataclasses import replace
from xml.etree import ElementTree

import pytest
from markdown_it import MarkdownIt

from netsim.analysis.compare.diff import compare_results
from netsim.api.compare import Comparison
from netsim.report.ci.annotations import render_github_annotations, render_sarif
from netsim.report.ci.junit import render_junit
from netsim.report.html import compare_page as comparisons
from netsim.report.html import pages
from netsim.report.html import plan_page as plans
from netsim.report.html import sweep_page as sweeps
from netsim.report.html.notebook import html
from netsim.report.html.svg import latency_svg
from netsim.report.text.compare import render_comparison_markdown, render_comparison_text
from netsim.report.text.markdown import render_run_markdown
from netsim.report.text.terminal import render_run
from netsim.results.io import load_result, stations_text, timeseries_text
from netsim.results.result import Result
from tests.analysis.sample_results import make_plan, make_sweep
from tests.helpers import ROOT
from tests.report.planted import ORDERS, PLANT, READ, Reader, planted

NAME = "node-crash"


@pytest.fixture(scope="module")
def hostile(tmp_path_factory: pytest.TempPathFactory) -> Result:
    return planted(NAME, tmp_path_factory.mktemp("planted") / "a")


@pytest.fixture(scope="module")
def both(hostile: Result, tmp_path_factory: pytest.TempPathFactory) -> Comparison:
    """With another one, whose inputs are others."""
    inputs = json.loads((ROOT / "reports" / NAME / "result.json").read_text())["inputs"]
    changed = {
        path: "another" if isinstance(value, str) else value for path, value in inputs.items()
    }
    return compare_results(
        hostile, planted(NAME, tmp_path_factory.mktemp("planted") / "b", inputs=changed)
    )


@pytest.fixture(scope="module")
def harmless() -> Result:
    return load_result(ROOT / "reports" / NAME)


def formulas(text: str) -> list[str]:
    """Cells that a spreadsheet would work out."""
    cells = [cell for row in csv.reader(text.splitlines()) for cell in row]
    return [cell for cell in cells if cell[:1] in tuple("=+-@") and not cell[1:2].isdigit()]


def test_pages(hostile: Result, harmless: Result, both: Comparison) -> None:
    page, known = Reader(pages.render(hostile)), Reader(pages.render(harmless))
    assert page.made <= known.made
    assert READ in page.read
    assert not set(ORDERS) & set(page.read) - set(known.read)
    tables = [base64.b64decode(uri.partition(",")[2]).decode() for uri in page.tables]
    assert len(tables) > 5
    assert any(READ in text for text in tables)
    assert not any(map(formulas, tables))
    compared = Reader(comparisons.render(both))
    assert not {"img", "onerror"} & compared.made
    assert READ in compared.read


def test_pictures_and_cells_of_notebooks(hostile: Result, harmless: Result) -> None:
    ElementTree.fromstring(latency_svg(hostile))
    cell = Reader(html(hostile))
    assert cell.made <= Reader(html(harmless)).made
    assert READ in cell.read


def test_what_build_servers_read(hostile: Result) -> None:
    cases = ElementTree.fromstring(render_junit(hostile)).findall("testcase")
    assert cases
    assert all(READ in case.get("name", "") for case in cases)
    texts = [
        one["message"]["text"] for one in json.loads(render_sarif(hostile))["runs"][0]["results"]
    ]
    assert texts
    assert not any("![p](" in text for text in texts)
    for line in render_github_annotations(hostile):
        assert line.startswith("::")
        assert "\n" not in line


def test_markdown(hostile: Result, both: Comparison) -> None:
    reader = MarkdownIt("commonmark", {"html": True}).enable("table")
    for text in (render_run_markdown(hostile), render_comparison_markdown(both)):
        page = Reader(reader.render(text))
        wanted = {
            "h2",
            "p",
            "ul",
            "li",
            "strong",
            "code",
            "table",
            "thead",
            "tbody",
            "tr",
            "th",
            "td",
        }
        assert page.made <= wanted
        assert READ in page.read
        rows = [line for line in text.splitlines() if line.startswith("|")]
        assert len(rows) > 3


def test_tables_and_the_terminal(hostile: Result, both: Comparison) -> None:
    for text in (stations_text(hostile), timeseries_text(hostile)):
        assert READ in text
        assert formulas(text) == []
    for text in (render_run(hostile, []), render_comparison_text(both), stations_text(hostile)):
        assert READ in text
        assert not set(ORDERS) & set(text)
    assert PLANT not in str(hostile.data)


def test_sweeps_and_plans() -> None:
    known, asked = make_sweep(), make_plan()
    paths = {path: f"{path}{PLANT}" for path in known.varied}
    points = [
        replace(
            point,
            reason=point.reason and PLANT,
            values={paths[path]: PLANT + value for path, value in point.values.items()},
            expectations={PLANT + text: status for text, status in point.expectations.items()},
        )
        for point in known.points
    ]
    hurt = replace(known, scenario=PLANT, varied=list(paths.values()), points=points)
    page = Reader(sweeps.render(hurt))
    assert page.made <= Reader(sweeps.render(known)).made
    assert READ in page.read
    assert READ in hurt.csv()
    assert formulas(hurt.csv()) == []
    page = Reader(plans.render(replace(asked, scenario=PLANT, notes=[PLANT])))
    assert page.made <= Reader(plans.render(replace(asked, notes=["a"]))).made
    assert READ in page.read
