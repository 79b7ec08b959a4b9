"""A report shows its charts without a network, or says that it cannot."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from netsim.report.html.plan_page import render_plan
from tests.analysis.sample_results import make_plan
from tests.helpers import REPO_ROOT
from tests.report.browser.chromium import CHROMIUM_PATH, ChromiumTab, launch_chromium
from tools.record_reports import EXAMPLES

pytestmark = [pytest.mark.full, pytest.mark.skipif(not CHROMIUM_PATH, reason="needs Chromium")]

COUNT_VISIBLE_PICTURES = """
document.querySelectorAll("details:has(.chart)").forEach((each) => { each.open = true; });
[...document.querySelectorAll(".chart")].map((chart) =>
  [...chart.querySelectorAll(":scope > svg:has(.trace, .hm)")]
    .filter((svg) => svg.clientHeight).length)
"""


@pytest.fixture(scope="module")
def tab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ChromiumTab]:
    with launch_chromium(tmp_path_factory.mktemp("chromium")) as tab:
        yield tab


@pytest.mark.parametrize("width_px", [1300, 400])
@pytest.mark.parametrize("name", EXAMPLES)
def test_committed_report_shows_every_chart(tab: ChromiumTab, name: str, width_px: int) -> None:
    html = (REPO_ROOT / "reports" / f"{name}.html").read_text(encoding="utf-8")

    tab.open(html, (width_px, 900))

    assert set(tab.evaluate(COUNT_VISIBLE_PICTURES)) == {1}
    assert tab.list_console_problems() == []


def test_chart_says_that_plotly_is_missing(tab: ChromiumTab) -> None:
    html = re.sub(r"<script>.*?</script>", "", render_plan(make_plan()), count=1, flags=re.DOTALL)

    tab.open(html, (1300, 900))

    assert "Plotly" in tab.evaluate("document.querySelector('.chart').innerText")
