"""The HTML reports in a real browser without a network: layout, scripts and interaction."""

from __future__ import annotations

import base64
from collections.abc import Iterator
from pathlib import Path
from string import ascii_lowercase

import pytest

import netsim
from netsim.core.stats.intervals import Estimate
from netsim.report.html.run_page import render_run
from netsim.report.presentation import build_run_view
from netsim.results.schema.other_work import JobImpact
from netsim.results.schema.summary import Capacity, CurvePoint
from tests.network_limits import FOLDER, simulate_limit
from tests.report.browser.chromium import CHROMIUM_PATH, ChromiumTab, launch_chromium
from tests.report.hostile_results import make_hostile
from tests.report.html.sample_pages import ANALYSIS_PAGES, REALISTIC_PAGES
from tests.report.simulated_results import QUICK_KINDS, simulate

pytestmark = pytest.mark.skipif(CHROMIUM_PATH is None, reason="Chromium is not installed")

DESKTOP_SIZE = (1280, 720)
PHONE_SIZE = (390, 664)

LIST_LAYOUT_PROBLEMS = """
(() => {
  const problems = [];
  for (const each of document.querySelectorAll("details:has(.timeline)")) each.open = true;
  for (const each of document.querySelectorAll(".scroll:has(table), .timeline, .panel, .tile"))
    if (each.scrollWidth > each.clientWidth + 1)
      problems.push(`clipped: ${each.innerText.slice(0, 80)}`);
  if (document.documentElement.scrollWidth > innerWidth) problems.push("horizontal overflow");
  const boxes = ".device, .switch, .pill, .host, .nic, .legend, .inspector";
  const parts = [...document.querySelectorAll(`.network :is(${boxes})`)].map((each) => {
    const name = each.title || each.innerText;
    if (!each.matches(".drops") && each.scrollWidth > each.clientWidth + 1)
      problems.push(`clipped: ${name}`);
    return { name, ...each.getBoundingClientRect().toJSON() };
  });
  for (const [index, a] of parts.entries())
    for (const b of parts.slice(0, index))
      if (Math.min(a.right - b.left, b.right - a.left, a.bottom - b.top, b.bottom - a.top) > 1.5)
        problems.push(`overlap: ${a.name} and ${b.name}`);
  for (const chart of document.querySelectorAll(".chart")) {
    if (!chart.checkVisibility()) continue;
    const frame = chart.getBoundingClientRect();
    if (!chart.querySelector(".main-svg")) problems.push(`not drawn: ${chart.ariaLabel}`);
    const placed = [];
    for (const label of chart.querySelectorAll(".main-svg text")) {
      const box = label.getBoundingClientRect();
      // Plotly cuts the label of a vertical line at the sides of the plot area.
      const clipPath = label.closest("[clip-path]")?.getAttribute("clip-path");
      const isCut = /x["')]+$/.test(clipPath);
      const sides = isCut ? chart.querySelector(".nsewdrag").getBoundingClientRect() : frame;
      const overhang = Math.max(
        sides.left - box.left, box.right - sides.right,
        frame.top - box.top, box.bottom - frame.bottom);
      if (!box.width || label.getAttribute("transform")?.match(/rotate\\(-?[1-8]/)) continue;
      for (const [text, other] of placed) {
        const x = Math.min(box.right, other.right) - Math.max(box.left, other.left);
        const y = Math.min(box.bottom, other.bottom) - Math.max(box.top, other.top);
        if (x > 2 && y > 4) problems.push(`overlap: ${label.textContent} and ${text}`);
      }
      placed.push([label.textContent, box]);
      if (box.width && overhang > 1)
        problems.push(`clipped in ${chart.ariaLabel}: ${label.textContent}`);
    }
  }
  return problems;
})()
"""


@pytest.fixture(scope="module")
def tab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ChromiumTab]:
    with launch_chromium(tmp_path_factory.mktemp("chromium")) as opened:
        yield opened


def measure_bottom_px(tab: ChromiumTab, selector: str) -> float:
    return float(
        tab.evaluate(f"document.querySelector({selector!r}).getBoundingClientRect().bottom")
    )


@pytest.mark.slow
def test_summary_fits_a_desktop_screen(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE)

    assert measure_bottom_px(tab, "#summary .split") <= DESKTOP_SIZE[1]
    assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []
    assert tab.list_console_problems() == []


@pytest.mark.slow
def test_verdict_and_tiles_fit_a_phone_screen(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), PHONE_SIZE)

    assert measure_bottom_px(tab, ".tiles") <= PHONE_SIZE[1]
    assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []


@pytest.mark.sample("fault-size0", "sweep-size1")
@pytest.mark.slow
@pytest.mark.parametrize("size", [DESKTOP_SIZE, PHONE_SIZE])
@pytest.mark.parametrize("name", [*QUICK_KINDS, "large", *ANALYSIS_PAGES])
def test_page_has_no_layout_or_script_problems(
    tab: ChromiumTab, name: str, size: tuple[int, int]
) -> None:
    tab.open(ANALYSIS_PAGES[name]() if name in ANALYSIS_PAGES else render_run(simulate(name)), size)

    assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []
    assert tab.list_console_problems() == []


@pytest.mark.slow
@pytest.mark.sample("quickstart")
@pytest.mark.parametrize("name", REALISTIC_PAGES)
def test_realistic_page_is_readable_and_small(tab: ChromiumTab, name: str) -> None:
    page = REALISTIC_PAGES[name]()

    for size in DESKTOP_SIZE, PHONE_SIZE:
        tab.open(page, size)
        assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []
        assert tab.list_console_problems() == []
    assert len(page) <= 1.5 * len(REALISTIC_PAGES["quickstart"]())


@pytest.mark.full
@pytest.mark.parametrize(("nodes", "racks"), [(11, 2), (40, 3), (1000, 20)])
def test_network_fits_each_screen_and_its_parts_can_be_selected(
    tab: ChromiumTab, nodes: int, racks: int
) -> None:
    values = {
        "nodes.data.count": nodes - 6,
        "nodes.data.labels.rack": list(ascii_lowercase[:racks]),
        "swarm.default_addr_pool_mask_length": 20,
    }
    page = render_run(netsim.run(netsim.load(FOLDER / "uplink.yaml", values), effort="verdict"))
    select = """new Promise(resolve => {
      const inspector = document.querySelector(".inspector");
      new MutationObserver(() => resolve(inspector.innerText))
        .observe(inspector, {childList: true});
      document.querySelector("[data-node=app-2] .%s").click();
    })"""

    for size in DESKTOP_SIZE, PHONE_SIZE:
        tab.open(page, size)
        assert "Responses of store" in tab.evaluate(select % "nic")
        assert {"app-2", "VXLAN", "NAT", "IPVS"} <= set(tab.evaluate(select % "host").split())
        assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []
        assert tab.list_console_problems() == []
    assert len(page) <= 1.5 * len(render_run(simulate_limit("encryption")))


@pytest.mark.full
def test_label_of_a_six_digit_max_load_fits_a_phone_screen(tab: ChromiumTab) -> None:
    result = simulate("large")
    summary = result.summary
    rps = Estimate(162_000, 122_000, 186_000)
    update = {
        "load_rps": 100_000,
        "capacity": Capacity(factor=Estimate(1.62, 1.22, 1.86), rps=rps),
        "workload": next(iter(result.workload_metrics)),
        "curve": tuple(
            CurvePoint(
                factor=factor,
                load_rps=factor * 100_000,
                offered_per_s=factor * 100_000,
                throughput_per_s=factor * 100_000,
                p50_s=0.04,
                p99_s=factor / 10,
                error_rate=0,
            )
            for factor in (1, 1.4, 1.8)
        ),
    }
    result = result.model_copy(update={"summary": summary.model_copy(update=update)})

    tab.open(render_run(result), PHONE_SIZE)

    assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []


@pytest.mark.full
def test_sentence_on_jobs_does_not_widen_the_failure_matrix(tab: ChromiumTab) -> None:
    result = simulate("steady")
    jobs = JobImpact(lost=12, redelivered=30, longest_redelivery_s=3600, is_assumed=True)
    rows = tuple(row.model_copy(update={"jobs": jobs}) for row in result.summary.failure_matrix)
    summary = result.summary.model_copy(update={"failure_matrix": rows})

    tab.open(render_run(result.model_copy(update={"summary": summary})), DESKTOP_SIZE)

    assert tab.evaluate(LIST_LAYOUT_PROBLEMS) == []


@pytest.mark.full
def test_copy_button_writes_the_command_to_the_clipboard(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE)

    copied = tab.evaluate(
        """new Promise(resolve => {
          navigator.clipboard.writeText = resolve;
          document.querySelector(".recommendations button").click();
        })"""
    )

    assert copied == build_run_view(simulate("steady")).recommendations[0].command


@pytest.mark.full
def test_long_table_can_be_filtered_and_sorted(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("large")), DESKTOP_SIZE)

    folded, filtered, names = tab.evaluate(
        """(() => {
          const panel = document.querySelector("#nodes .panel:has(table)");
          const filter = panel.querySelector(".filter");
          const shown = () => [...panel.querySelectorAll("tbody th")]
            .filter(cell => cell.checkVisibility()).map(cell => cell.textContent);
          const folded = shown().length;
          panel.querySelector("thead button").click();
          const names = shown();
          filter.value = "manager-";
          filter.oninput();
          return [folded, shown(), names];
        })()"""
    )

    assert (folded, filtered) == (8, ["manager-1"])
    assert names[:3] == ["manager-1", "worker-1", "worker-2"]


@pytest.mark.full
def test_zooming_one_time_series_zooms_all_of_them(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("fault")), DESKTOP_SIZE)

    ranges = tab.evaluate(
        """(async () => {
          const series = charts.filter(chart => chart.layout.meta === "time");
          await Plotly.relayout(series[0], {"xaxis.range[0]": 2, "xaxis.range[1]": 4});
          return series.map(chart => chart.layout.xaxis.range);
        })()"""
    )

    assert ranges == [[2, 4]] * 4


@pytest.mark.full
def test_dark_mode_has_light_chart_labels_on_a_dark_page(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE, color_scheme="dark")

    background, label = tab.evaluate(
        """[
          getComputedStyle(document.body).backgroundColor,
          document.querySelector(".xtick text").style.fill,
        ].map(color => color.match(/\\d+/g).map(Number))"""
    )

    assert sum(label) - sum(background) > 400


@pytest.mark.full
def test_report_prints_on_a_few_pages(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE)

    pdf = base64.b64decode(tab.send_command("Page.printToPDF")["data"])

    assert 2 <= pdf.count(b"/Type /Page\n") <= 10


@pytest.mark.full
def test_printed_report_has_its_assumptions_and_whole_charts(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE)

    # Browsers print at the width of the paper, and give the charts no time to redraw.
    is_shown, overhangs_px = tab.evaluate(
        """(() => {
          dispatchEvent(new Event("beforeprint"));
          for (const rule of document.styleSheets[0].cssRules)
            for (const inner of rule.cssRules ?? [])
              if (inner.media?.mediaText === "print") inner.media.mediaText = "all";
          document.body.style.width = "700px";
          const right = (element) => element.getBoundingClientRect().right;
          return [
            document.querySelector("#reproduce li").checkVisibility(),
            charts.flatMap(chart => [...chart.querySelectorAll(".main-svg text")]
              .filter(label => label.textContent).map(label => right(label) - right(chart))),
          ];
        })()"""
    )

    assert is_shown
    assert max(overhangs_px) <= 1


@pytest.mark.full
def test_markup_in_a_result_creates_no_elements(tab: ChromiumTab, tmp_path: Path) -> None:
    tab.open(render_run(make_hostile(simulate("fault"), tmp_path)), DESKTOP_SIZE)

    assert tab.evaluate("document.querySelectorAll('img, [onerror], a[href^=http]').length") == 0
    assert tab.list_console_problems() == []


@pytest.mark.full
def test_selecting_a_service_shows_its_callers_and_callees(tab: ChromiumTab) -> None:
    tab.open(render_run(simulate("steady")), DESKTOP_SIZE)
    names = "[...document.querySelectorAll('.service-map .item.near')].map(x => x.dataset.name)"
    click = "dispatchEvent(new MouseEvent('click', {bubbles: true}))"

    tab.evaluate(f"document.querySelector('[data-key=db]').{click}")
    of_db = tab.evaluate(names)
    tab.evaluate("document.querySelector('.neighbors button').click()")

    assert of_db == ["web", "db"]
    assert tab.evaluate(names) == ["users", "web", "db"]
    assert tab.list_console_problems() == []


@pytest.mark.slow
def test_phone_lists_the_calls_instead_of_the_service_map(tab: ChromiumTab) -> None:
    count_visible = "[...document.querySelectorAll(%r)].filter(x => x.checkVisibility()).length"

    tab.open(render_run(simulate("steady")), PHONE_SIZE)

    assert tab.evaluate(count_visible % ".service-map") == 0
    assert tab.evaluate(count_visible % ".call-list li") == 2
