"""The report in a real browser, offline: nothing complains, nothing is missing, nothing overlaps or sticks out."""

from __future__ import annotations

import base64
from collections.abc import Iterator
from pathlib import Path

import pytest

from netsim.analysis.compare.diff import compare_results
from netsim.report.html import compare_page as comparisons
from netsim.report.html import plan_page as plans
from netsim.report.html import sweep_page as sweeps
from netsim.report.html import verify_page as verifications
from netsim.report.html.pages import plotly_js, render
from tests.analysis.sample_results import make_plan, make_sweep, make_verification
from tests.report.answers import AGAINST, answered
from tests.report.browser.chromium import CHROMIUM, Browser, browser
from tests.report.large import large
from tests.report.planted import planted
from tests.results.fake_results import result

pytestmark = pytest.mark.skipif(
    CHROMIUM is None, reason="no Chromium on this machine: the report is not looked at"
)

#: To show a page and draw its plots takes a browser seconds.
SLOW = pytest.mark.slow
ROOMS = (
    "answer",
    "users",
    "faults",
    "latency",
    "busiest",
    "network",
    "limits",
    "assumptions",
    "run",
)
OPEN = """
(async () => {
  document.querySelectorAll("details.room, details.way").forEach(box => { box.open = true; });
  await new Promise(done => setTimeout(done, 50));
  while (document.querySelectorAll(".chart:not([data-drawn])").length) await new Promise(done => setTimeout(done, 50));
})()
"""
#: Boxes beside or under each other that must not overlap, by selector; and what sticks out of the page.
OVERLAPS = """
(() => {
  const told = [];
  for (const selector of ["header, nav, main > *, footer", ".number", "section > *", ".room > *", "figure > *", ".two > *", ".facts > *",
                          ".dots > li", ".tree .box > *"]) {
    const boxes = [...document.querySelectorAll(selector)].filter(e => e.getClientRects().length && e.tagName != "NAV");
    const of = new Map();
    for (const e of boxes) { if (!of.has(e.parentNode)) of.set(e.parentNode, []); of.get(e.parentNode).push(e); }
    for (const some of of.values()) for (let i = 0; i < some.length; i++) for (let j = i + 1; j < some.length; j++) {
      const a = some[i].getBoundingClientRect(), b = some[j].getBoundingClientRect();
      if (Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1)
        told.push(`${some[i].outerHTML.slice(0, 80)} overlaps ${some[j].outerHTML.slice(0, 80)}`);
    }
  }
  const wide = document.documentElement.clientWidth;
  for (const e of document.querySelectorAll("section, figure, .chart, .main-svg, .number, .box, p, h1, h2, h3"))
    if (!e.closest(".scroll, .skip") && e.getClientRects().length && e.getBoundingClientRect().right > wide + 1)
      told.push(`sticks out: ${e.outerHTML.slice(0, 80)}`);
  if (document.documentElement.scrollWidth > wide) told.push("the page scrolls sideways");
  return told;
})()
"""


#: Text of a drawing that its edge cuts.
CUT = """
[...document.querySelectorAll(".main-svg text")].filter(text => {
  const inner = text.getBoundingClientRect(), outer = text.closest(".chart").getBoundingClientRect();
  return inner.width && (inner.left < outer.left - 1 || inner.right > outer.right + 1 || inner.top < outer.top - 1);
}).map(text => text.textContent)
"""


@pytest.fixture(scope="module")
def chromium(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with browser(tmp_path_factory.mktemp("profile")) as found:
        yield found


class Pages:
    """Reports by the number of workers, each written as it is asked for.

    All pages have one address, and Plotly's script begins at one line of it: the browser then compiles it once for all of them, which
    takes it longer than all else.
    """

    LINE = 20_000

    def __init__(self, path: Path) -> None:
        self.path = path
        self.reports: dict[int, str] = {}

    def __getitem__(self, workers: int) -> Path:
        if workers not in self.reports:
            self.reports[workers] = render(answered(large(workers, faults=2), advice=[AGAINST]))
        return self.written(self.reports[workers])

    def written(self, text: str) -> Path:
        """A page's text there, with empty lines before the script."""
        before, script, after = text.partition(f"<script>{plotly_js()}")
        assert script
        assert before.count("\n") < self.LINE
        blank = "\n" * (self.LINE - before.count("\n"))
        self.path.write_text(before + blank + script + after, encoding="utf-8")
        return self.path


@pytest.fixture(scope="module")
def pages(tmp_path_factory: pytest.TempPathFactory) -> Pages:
    return Pages(tmp_path_factory.mktemp("pages") / "page.html")


@pytest.mark.parametrize(
    ("workers", "width", "dark"),
    [
        (5, 390, True),
        (1000, 1280, False),
        pytest.param(5, 1280, False, marks=SLOW),
        pytest.param(1000, 390, True, marks=SLOW),
    ],
)
def test_it_is_whole_at_every_width(
    chromium: Browser, pages: Pages, workers: int, width: int, dark: bool
) -> None:
    chromium.show(pages[workers], width, dark)
    assert chromium.complaints() == []
    rooms = "[...document.querySelectorAll('main > section, main > details')].map(s => s.id)"
    assert chromium.value(rooms) == list(ROOMS)
    assert chromium.value("document.querySelectorAll('.chart').length") == 11
    assert chromium.value(
        "[...document.querySelectorAll('.main-svg')].every(p => p.closest('#answer'))"
    )
    assert chromium.value(OVERLAPS) == []
    chromium.value(OPEN)
    assert chromium.value(
        "[...document.querySelectorAll('.chart')].every(p => p.querySelector('.main-svg'))"
    )
    assert chromium.value(OVERLAPS) == []
    assert chromium.value(CUT) == []
    assert chromium.complaints() == []


@pytest.mark.parametrize("width", [1280, 390])
def test_the_first_screen_answers(chromium: Browser, pages: Pages, width: int) -> None:
    """Does it fit, how much more, what limits it, what to change, what a dead node costs: without scrolling."""
    chromium.show(pages[5], width, height=900 if width > 600 else 844)
    heads = chromium.value(
        "[...document.querySelectorAll('#answer h2, #answer h3')].filter(h => (h.closest('h2') || h.nextElementSibling)"
        ".getBoundingClientRect().bottom <= innerHeight).map(h => h.textContent)"
    )
    seen = " ".join(heads)
    for words in (
        "It carries this load",
        "How much fits",
        "What limits it",
        "What to change",
        "What each fault or change costs",
    ):
        assert words in seen, words


@pytest.mark.parametrize(("width", "dark"), [(1280, True), pytest.param(390, False, marks=SLOW)])
@pytest.mark.parametrize(
    ("name", "sections", "plots"),
    [
        ("sweep", ["answer", "load", "trade", "responses", "points"], 12),
        ("plan", ["answer", "kept", "points", "run"], 1),
        ("compare", ["answer", "inputs", "both", "changes", "latency", "run"], 3),
        ("verify", ["answer", "both", "errors", "run"], 1),
    ],
)
def test_the_other_pages_too(
    chromium: Browser,
    pages: Pages,
    name: str,
    sections: list[str],
    plots: int,
    width: int,
    dark: bool,
) -> None:
    made = {
        "sweep": lambda: sweeps.render(make_sweep()),
        "plan": lambda: plans.render(make_plan()),
        "verify": lambda: verifications.render(make_verification()),
        "compare": lambda: comparisons.render(compare_results(result(), large(5), ("a", "b"))),
    }
    chromium.show(pages.written(made[name]()), width, dark)
    assert chromium.complaints() == []
    assert (
        chromium.value("[...document.querySelectorAll('main > section')].map(s => s.id)")
        == sections
    )
    assert chromium.value("document.querySelectorAll('.chart .main-svg').length > 0")
    assert chromium.value("document.querySelectorAll('.chart').length") == plots
    assert chromium.value(OVERLAPS) == []


def test_what_is_in_view_is_drawn_when_the_page_is_loaded(chromium: Browser, pages: Pages) -> None:
    """Who takes a picture of a tall window waits for nothing more."""
    count = "document.querySelectorAll('.chart:not([data-drawn])').length - document.querySelectorAll('details:not([open]) .chart').length"
    script = f"<script>addEventListener('load', () => {{ window.missing = {count}; }});</script>"
    page = pages[5]
    page.write_text(
        page.read_text(encoding="utf-8").replace("<head>", f"<head>{script}", 1), encoding="utf-8"
    )
    chromium.show(page, 1280, height=20_000)
    assert chromium.value("missing") == 0
    chromium.show(page, 390, height=300)
    assert chromium.value("missing") > 0


def test_dark_and_light_are_told_apart(chromium: Browser, pages: Pages) -> None:
    shades = []
    for dark in (False, True):
        chromium.show(pages[5], 1280, dark)
        script = "[getComputedStyle(document.body).backgroundColor, document.querySelector('.main-svg [class$=tick] text').style.fill]"
        shades.append([sum(map(int, shade[4:-1].split(","))) for shade in chromium.value(script)])
    (light_ground, light_ink), (dark_ground, dark_ink) = shades
    assert light_ground - light_ink > 400
    assert dark_ink - dark_ground > 400


def test_a_table_opens_by_keyboard_and_all_numbers_are_a_link_away(
    chromium: Browser, pages: Pages
) -> None:
    chromium.show(pages[5], 1280)
    chromium.value("document.querySelector('figure details summary').focus()")
    for kind in ("keyDown", "keyUp"):
        chromium.call(
            "Input.dispatchKeyEvent",
            type=kind,
            key="Enter",
            code="Enter",
            text="\r",
            windowsVirtualKeyCode=13,
        )
    assert chromium.value("document.querySelector('figure details').open") is True
    assert chromium.value("document.querySelector('figure details table').offsetHeight") > 50
    assert chromium.value(OVERLAPS) == []
    links = chromium.value(
        "[...document.querySelectorAll('.under a[download]')].map(a => a.href.slice(0, 14))"
    )
    assert links == ["data:text/csv;"] * 12


def test_another_way_is_drawn_when_it_is_chosen(chromium: Browser, pages: Pages) -> None:
    chromium.show(pages[5], 1280)
    chromium.value("void (location.hash = '#latency')")
    second = "document.querySelectorAll('details.way')[1]"
    assert chromium.value(f"{second}.querySelectorAll('.main-svg').length") == 0
    chromium.value(f"{second}.open = true")
    chromium.value("new Promise(done => setTimeout(done, 300))")
    assert chromium.value(f"{second}.querySelectorAll('.main-svg').length") > 0
    wide = f"{second}.querySelector('.chart').offsetWidth - {second}.querySelector('.main-svg').clientWidth"
    assert abs(chromium.value(wide)) <= 1
    assert chromium.value(OVERLAPS) == []


def test_who_looks_closer_at_a_time_sees_it_in_all_drawings(
    chromium: Browser, pages: Pages
) -> None:
    chromium.show(pages[5], 1280)
    chromium.value(OPEN)
    chromium.value("document.querySelector('#figure-throughput').scrollIntoView({block: 'center'})")
    ranges = "[...document.querySelectorAll('.chart')].filter(p => p.layout.meta === 'time').map(p => p.layout.xaxis.range)"
    assert chromium.value(ranges) == [[0, 10]] * 4
    left, top, width, height = chromium.value(
        "(r => [r.left, r.top, r.width, r.height])(document.querySelector('#figure-throughput .nsewdrag').getBoundingClientRect())"
    )
    for kind, part in (
        ("mouseMoved", 0.2),
        ("mousePressed", 0.2),
        ("mouseMoved", 0.5),
        ("mouseReleased", 0.5),
    ):
        chromium.call(
            "Input.dispatchMouseEvent",
            type=kind,
            x=left + part * width,
            y=top + height / 2,
            button="none" if kind == "mouseMoved" and part == 0.2 else "left",
            buttons=int(part == 0.5 and kind == "mouseMoved"),
            clickCount=1,
        )
    chromium.value("new Promise(done => setTimeout(done, 500))")
    found = chromium.value(ranges)
    assert found == [found[0]] * 4
    assert found[0] == pytest.approx([2, 5], abs=0.1)


def test_it_prints(chromium: Browser, pages: Pages) -> None:
    chromium.show(pages[5], 1280, dark=True)
    printed = base64.b64decode(chromium.call("Page.printToPDF", printBackground=True)["data"])
    assert printed.startswith(b"%PDF")
    assert 3 <= printed.count(b"/Type /Page\n") <= 20
    assert chromium.complaints() == []


@pytest.mark.slow
def test_a_thousand_nodes_open_fast_and_are_small(chromium: Browser, pages: Pages) -> None:
    """The page's own work is at most three times that of five nodes; on a shared machine the clock of the process says more than
    the one on the wall."""
    assert len(pages[1000].read_bytes()) - len(plotly_js().encode()) - pages.LINE < 1_000_000
    spent = {}
    for nodes in (5, 1000, 5, 1000):  # the first time the browser still warms up
        chromium.call("Performance.disable")
        chromium.call("Performance.enable", timeDomain="threadTicks")
        chromium.show(pages[nodes], 1280)
        metrics = {
            m["name"]: m["value"] for m in chromium.call("Performance.getMetrics")["metrics"]
        }
        spent[nodes] = metrics.get("TaskDuration", 0.0)
    assert 0 < spent[1000] < 3 * spent[5]


@SLOW
def test_markup_in_texts_is_shown_as_text(chromium: Browser, pages: Pages, tmp_path: Path) -> None:
    """Also in drawings, which have a markup of their own."""
    chromium.show(pages.written(render(planted("node-crash", tmp_path / "result"))), 1280)
    chromium.value(OPEN)
    made = "[...document.querySelectorAll('img, [onerror], a[href^=http]')].map(e => e.outerHTML)"
    assert chromium.value(made) == []
    assert "onerror=alert(1)" in chromium.value(
        "document.querySelector('.main-svg').closest('main').innerText"
    )
    assert chromium.complaints() == []
