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

import netsim
from netsim.scenario.instance_types import load_machine_catalog
from tests.report.browser.chromium import CHROMIUM_PATH
from tools.what_if_page import open_what_if_page, wait_for_stage

LOAD = "Load as a rate or a factor"
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(CHROMIUM_PATH is None, reason="Chromium is not installed"),
]


@pytest.fixture
def effort() -> str:
    return "verdict"


@pytest.fixture
def served_name() -> str:
    return "shop.yaml"


@pytest.fixture
def page(
    scenario_file: Path, served_name: str, effort: str, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Page]:
    monkeypatch.setenv("NETSIM_EFFORT", effort)
    errors: list[object] = []
    with open_what_if_page(scenario_file.with_name(served_name)) as (page, _):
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
    page.get_by_label("Replicas of web").fill("2")
    wait_for_stage(page, "final")
    page.get_by_role("button", name="Crash node-2").press("Enter")
    wait_for_stage(page, "final")
    page.get_by_label("Time in seconds").press("End")

    flags = shlex.split(copy(page, "Copy flags"))
    out = scenario_file.with_name("out")
    subprocess.run([sys.executable, "-m", "netsim", "run", scenario_file, *flags, "-qo", out])
    report = BeautifulSoup((out / "report.html").read_text(encoding="utf-8"), "html.parser")

    expected = [tile.text for tile in report.select("#summary .tile .value")]
    assert len(expected) >= 4
    assert page.locator("#summary .tile .value").all_inner_texts() == expected[:4]
    assert flags[:2] == ["--load", "35.67/s"]
    assert "+    deploy: {replicas: 2}" in copy(page, "Copy diff").splitlines()
    expect(page.locator('[data-node="node-2"]')).to_have_attribute("data-state", "Down")
    expect(page.locator(".node .chip:not(.stopped)")).to_have_count(2)
    expect(page.locator("#baseline .badge")).to_have_class("badge pass")
    expect(page.locator("#playback .timeline .axis small").first).to_have_text("0")
    expect(page.locator("#playback .timeline .longest")).to_have_count(1)


@pytest.mark.full
def test_deployment_settings_become_flags(page: Page) -> None:
    page.set_viewport_size({"width": 390, "height": 844})
    expect(page.get_by_label("Start period of web")).to_be_hidden()
    page.get_by_label("Update order of web").select_option("start-first")
    page.get_by_label("Health check every of web").fill("2s")
    page.get_by_label("Start period of web").fill("30s")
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
      new MutationObserver(() =>
        changes.textContent && shown.push([load.value, changes.textContent]))
        .observe(changes, {childList: true});
      for (let rps = 31; rps <= 90; rps++) {
        load.value = `${rps}/s`;
        load.dispatchEvent(new Event("input", {bubbles: true}));
        await new Promise((resolve) => setTimeout(resolve, rps % 7 * 60));
      }
    }""")
    wait_for_stage(page, "final")

    shown = page.evaluate("shown")
    assert shown[-1][0] == "90/s"
    assert [(rps, text) for rps, text in shown if f"--load {rps}" not in text] == []


@pytest.mark.full
def test_page_finds_the_nodes_needed_with_one_down(page: Page) -> None:
    # 120 req/s at 20 ms need 2.4 CPUs, which is three nodes. The fourth may fail.
    page.get_by_label(LOAD).fill("120/s")
    page.get_by_label("Replicas of web").fill("12")
    page.locator("[data-size]").click()
    wait_for_stage(page, "final")
    page.locator("#sizing [data-set]").click(timeout=10_000)

    expect(page.get_by_label("Nodes of node")).to_have_value("4")


@pytest.mark.full
def test_page_fits_a_phone_and_follows_the_file(page: Page, scenario_file: Path) -> None:
    page.set_viewport_size({"width": 390, "height": 844})
    assert page.evaluate("document.documentElement.scrollWidth") == 390
    page.get_by_label(LOAD).fill("45/s")

    text = scenario_file.read_text()
    scenario_file.write_text(text.replace("cores: 1", "cores: many"))
    expect(page.get_by_role("alert")).to_contain_text("shop.yaml:6", timeout=60_000)
    scenario_file.write_text(text.replace("cores: 1", "cores: 2"))

    expect(page.get_by_label("CPUs each of node")).to_have_value("2", timeout=60_000)
    expect(page.get_by_label(LOAD)).to_have_value("45/s")


#: For each kind of field: a right entry and its flag, a wrong entry, and a localized one.
ENTRIES = {
    LOAD: ("2x", "--load ", "lots", "1,5x"),
    "Replicas of web": ("4", "services.web.replicas=4", "ten", "12,5"),
    "CPU limit of web": ("0.5", "limits.cpus=0.5", "half", "0,5"),
    "Workers of web": ("1000", "workers=1000", "-1", "1.000"),
    "CPU per request of web": ("1.5ms", "1500us", "5", "1,5ms"),
    "Health check every of web": ("1m", "interval: 1m", "ten", "0,5s"),
    "NIC rate of node": ("2.5Gbit", "2.5Gbit", "fast", "2,5Gbit"),
}
ON_BOTH_FILES = pytest.mark.parametrize("served_name", ["shop.yaml", "stack.yml"])


@ON_BOTH_FILES
@pytest.mark.sample("stack.yml")
def test_each_field_takes_its_text_or_shows_an_error_next_to_it(page: Page) -> None:
    for label, (right, flag, *others) in ENTRIES.items():
        field = page.get_by_label(label)
        for text in others:
            field.fill(text)
            wait_for_stage(page, "error")
            expect(field).to_have_attribute("aria-invalid", "true")
            expect(page.locator(".field-error")).to_contain_text(label)
            expect(page.locator(".field-error")).to_be_in_viewport()
        field.fill(right)
        expect(page.locator("#changes")).to_contain_text(flag, timeout=60_000)
        expect(page.locator(".field-error")).to_have_count(0)


@ON_BOTH_FILES
@pytest.mark.full
def test_each_event_plays_in_order_and_survives_a_reload(page: Page) -> None:
    for name in ("Crash node-2", "Drain node-3", "Deploy web"):
        page.get_by_role("button", name=name).click()
        wait_for_stage(page, "final")
        page.reload()
        wait_for_stage(page, "final")

        expect(page.locator("#trial")).to_contain_text(name.lower())
        times_s = page.locator(".events li").evaluate_all("all => all.map(x => +x.dataset.t)")
        assert len(times_s) > 1
        assert times_s == sorted(times_s)
        page.get_by_role("button", name="Remove this event").click()
        wait_for_stage(page, "final")
        expect(page.locator(".events")).to_have_count(0)


@pytest.mark.full
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_git_applies_the_diff_which_has_the_load_but_not_the_event(
    page: Page, scenario_file: Path, newline: str
) -> None:
    with page.expect_navigation():  # The page follows the file.
        scenario_file.write_text(scenario_file.read_text(), newline=newline)
    page.get_by_label(LOAD).fill("45/s")
    page.get_by_label("Replicas of web").fill("4")
    wait_for_stage(page, "final")
    page.get_by_role("button", name="Crash node-2").click()
    wait_for_stage(page, "final")

    diff = copy(page, "Copy diff").encode()
    subprocess.run(["git", "apply"], input=diff, cwd=scenario_file.parent, check=True)

    scenario = netsim.load(scenario_file)
    assert (scenario.load["users"].rate.peak_per_s, scenario.services["web"].replicas) == (45, 4)
    assert (scenario.faults, scenario.duration) == ((), 10 * 10**12)


@pytest.mark.full
def test_change_that_the_file_has_taken_is_not_made_twice(page: Page, scenario_file: Path) -> None:
    page.get_by_label(LOAD).fill("2x")
    wait_for_stage(page, "final")

    diff = copy(page, "Copy diff").encode()
    with page.expect_navigation():
        subprocess.run(["git", "apply"], input=diff, cwd=scenario_file.parent, check=True)
    wait_for_stage(page, "final")

    expect(page.get_by_label(LOAD)).to_have_value("60/s")
    expect(page.locator("#changes")).to_be_empty()


@pytest.mark.full
def test_page_asks_again_when_the_server_is_back(page: Page) -> None:
    page.context.set_offline(True)
    page.get_by_label("Replicas of web").fill("4")
    wait_for_stage(page, "offline")

    page.context.set_offline(False)

    expect(page.locator("#changes")).to_contain_text("replicas=4", timeout=60_000)


@pytest.mark.full
def test_machine_type_shows_its_own_cpus(page: Page) -> None:
    cores = page.get_by_label("CPUs each of node")
    cores.fill("3")
    page.get_by_label("Machine type of node").select_option("aws/c5.xlarge")

    expected = load_machine_catalog()["aws/c5.xlarge"]["cores"].value
    expect(cores).to_have_value(str(expected), timeout=60_000)


@pytest.mark.full
@pytest.mark.parametrize("served_name", ["stack.yml"])
def test_stack_file_lists_its_risks(page: Page) -> None:
    count = int(page.locator("#summary .tile", has_text="Risks").locator(".value").inner_text())

    assert count > 0
    expect(page.locator("#details .panel", has_text="Risks").locator("li")).to_have_count(count)


@pytest.mark.full
@pytest.mark.parametrize("effort", ["quick"])
def test_recommendation_is_applied_with_a_click_and_can_be_undone(page: Page) -> None:
    page.get_by_label("Workers of web").fill("1")
    page.get_by_label("Replicas of web").fill("1")
    page.get_by_label(LOAD).fill("60/s")  # One worker serves 50 req/s.
    wait_for_stage(page, "final")
    expect(page.locator("#summary .badge").first).to_have_text("FAIL", ignore_case=True)

    page.get_by_role("button", name="Apply").first.click()
    page.reload()
    wait_for_stage(page, "final")

    expect(page.locator("#summary .badge").first).to_have_text("PASS", ignore_case=True)
    expect(page.get_by_label(LOAD)).to_have_value("60/s")
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_label("Replicas of web")).to_have_value("1", timeout=60_000)
    expect(page.get_by_label("Workers of web")).to_have_value("1")


@pytest.mark.full
def test_question_that_another_tab_has_stopped_can_be_asked_again(page: Page) -> None:
    page.route("**/answer", lambda route: route.fulfill(body=""), times=1)

    page.get_by_label("Replicas of web").fill("2")

    wait_for_stage(page, "stopped")
    expect(page.locator(".workbench.stale")).to_be_visible()
    page.get_by_role("button", name="Simulate again").click()
    wait_for_stage(page, "final")
    expect(page.locator(".workbench.stale, #again:visible")).to_have_count(0)
