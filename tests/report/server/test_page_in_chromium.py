"""The what-if page in a real browser, served by the real command."""

from __future__ import annotations

import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from bs4 import BeautifulSoup
from playwright.sync_api import Page, expect

from tests.report.browser.chromium import CHROMIUM_PATH
from tools.what_if_page import open_what_if_page, wait_for_stage

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(CHROMIUM_PATH is None, reason="Chromium is not installed"),
]


@pytest.fixture
def effort() -> str:
    return "verdict"


@pytest.fixture
def page(scenario_file: Path, effort: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Page]:
    monkeypatch.setenv("NETSIM_EFFORT", effort)
    errors: list[object] = []
    with open_what_if_page(scenario_file) as (page, _):
        page.on("pageerror", lambda error: errors.append(error))
        wait_for_stage(page, "final")
        yield page
    assert errors == []


def copy(page: Page, label: str) -> str:
    page.get_by_role("button", name=label).press("Enter")
    return page.evaluate("navigator.clipboard.readText()")


@pytest.mark.full
@pytest.mark.parametrize("effort", ["quick"])
def test_refined_figures_equal_those_of_the_copied_flags(page: Page, scenario_file: Path) -> None:
    # Everything is done with the keyboard.
    page.get_by_role("slider", name="Load").press("ArrowRight")
    page.get_by_label("Replicas of web").press("ArrowDown")
    wait_for_stage(page, "final")
    page.get_by_role("button", name="Crash node-2").press("Enter")
    wait_for_stage(page, "final")
    page.get_by_label("Time in seconds").press("End")

    flags = shlex.split(copy(page, "Copy flags"))
    out = scenario_file.with_name("out")
    subprocess.run([sys.executable, "-m", "netsim", "run", scenario_file, *flags, "-qo", out])
    report = BeautifulSoup((out / "report.html").read_text(encoding="utf-8"), "html.parser")

    expected = [tile.text for tile in report.select("#summary .tile .value")]
    assert len(expected) == 4  # This crash is also the worst one, so the two share a tile.
    assert page.locator("#summary .tile .value").all_inner_texts() == expected
    assert flags[:2] == ["--load", "35.7/s"]
    assert "+    deploy: {replicas: 2}" in copy(page, "Copy diff").splitlines()
    expect(page.locator('[data-node="node-2"]')).to_have_attribute("data-state", "Down")
    expect(page.locator(".node .chip:not(.stopped)")).to_have_count(2)
    expect(page.locator("#baseline .badge")).to_have_class("badge pass")
    expect(page.locator("#playback .timeline .axis small").first).to_have_text("0")
    expect(page.locator("#playback .timeline .longest")).to_have_count(1)


@pytest.mark.full
def test_deployment_settings_become_flags(page: Page) -> None:
    page.set_viewport_size({"width": 390, "height": 844})
    expect(page.get_by_label("Start period (s) of web")).to_be_hidden()
    page.get_by_label("Update order of web").select_option("start-first")
    page.get_by_label("Health check every (s) of web").fill("2")
    page.get_by_label("Start period (s) of web").fill("30")
    page.get_by_label("Port mode of web").select_option("host")
    page.get_by_label("Encryption of default").select_option("on")
    wait_for_stage(page, "final")

    assert sorted(shlex.split(copy(page, "Copy flags"))[1::2]) == [
        "networks.default.encrypted=true",
        "services.web.healthcheck={interval: 2s, start_period: 30s}",
        "services.web.ports[0].mode=host",
        "services.web.update_config.order=start-first",
    ]
    assert page.evaluate("document.documentElement.scrollWidth") == 390


@pytest.mark.full
def test_only_the_last_of_many_rapid_changes_is_shown(page: Page) -> None:
    page.evaluate("""async () => {
      window.shown = [];
      const load = document.querySelector("[name=load]");
      const changes = document.querySelector("#changes");
      new MutationObserver(() => shown.push([load.value, changes.textContent]))
        .observe(changes, {childList: true});
      for (let rps = 31; rps <= 90; rps++) {
        load.value = rps;
        load.dispatchEvent(new Event("input", {bubbles: true}));
        await new Promise((resolve) => setTimeout(resolve, rps % 7 * 10));
      }
    }""")
    wait_for_stage(page, "final")

    shown = page.evaluate("shown")
    assert shown[-1][0] == "90"
    assert [(rps, text) for rps, text in shown if f"--load {rps}/s" not in text] == []


@pytest.mark.full
def test_page_finds_the_nodes_needed_with_one_down(page: Page) -> None:
    # 120 req/s at 20 ms need 2.4 CPUs, which is three nodes. The fourth may fail.
    page.get_by_label("Load in req/s").fill("120")
    page.get_by_label("Replicas of web").fill("12")
    page.locator("[data-size]").click()
    wait_for_stage(page, "final")
    page.locator("#sizing [data-set]").click(timeout=10_000)

    expect(page.get_by_label("Nodes of node")).to_have_value("4")


@pytest.mark.full
def test_page_fits_a_phone_and_follows_the_file(page: Page, scenario_file: Path) -> None:
    page.set_viewport_size({"width": 390, "height": 844})
    assert page.evaluate("document.documentElement.scrollWidth") == 390
    page.get_by_label("Load in req/s").fill("45")

    text = scenario_file.read_text()
    scenario_file.write_text(text.replace("cores: 1", "cores: many"))
    expect(page.get_by_role("alert")).to_contain_text("shop.yaml:6", timeout=60_000)
    scenario_file.write_text(text.replace("cores: 1", "cores: 2"))

    expect(page.get_by_label("CPUs each of node")).to_have_value("2", timeout=60_000)
    expect(page.get_by_label("Load in req/s")).to_have_value("45")
