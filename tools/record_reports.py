"""Regenerate the example reports, and the README's screenshot and sample output.

Usage, from the root of the repository: `python -m tools.record_reports`

The screenshots need Chromium or Google Chrome.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright
from plotly.offline import get_plotlyjs, get_plotlyjs_version

import netsim
from netsim.report.html.run_page import render_run
from netsim.results.io import REPORT_FILE

#: The question that each example answers, by the name of its scenario.
EXAMPLES = {
    "quickstart": "How much load can a three-tier web shop handle, and what is the bottleneck?",
    "node-crash": "How many requests fail when a worker crashes, and how long does recovery take?",
    "leaf-spine": "How much traffic can the oversubscribed uplinks between two racks handle?",
}
README_EXAMPLE = "quickstart"
README_FILE = Path("README.md")
README_SCREENSHOT = Path("docs/images/first-screen.png")
NETWORK_SCENARIO, NETWORK_SCREENSHOT = "scenarios/datacenter.yaml", Path("docs/images/network.png")
#: Matches the content of the README's first `text` block, which is the sample output.
SAMPLE_OUTPUT = re.compile(r"(?<=^```text\n).*?(?=^```$)", re.DOTALL | re.MULTILINE)
EXCERPT_LINES_BY_SECTION = {"THRESHOLDS": 3, "CAPACITY": 4, "FAILURE": 5}
REPORTS_DIRECTORY = Path("reports")
SCREENSHOT_FILE = "screenshot.png"
BROWSER_NAMES = ("chromium", "chromium-browser", "google-chrome")

INDEX_HEADER = """# Example reports

To explore a report, download its `report.html` and open it in a browser. These copies load Plotly
from its CDN to keep the repository small. The reports that you generate embed it and work offline.

To regenerate this directory, run `python -m tools.record_reports` from the repository root.
"""
INDEX_ENTRY = """
## {name}

{question} [Report]({name}/{report}) · [Scenario](../scenarios/{name}.yaml)

```bash
netsim run scenarios/{name}.yaml --out out/{name}
```

[![The top of the {name} report]({name}/{screenshot})]({name}/{report})
"""


def run_example(name: str, directory: Path) -> str:
    """Run a shipped scenario with `--out out/NAME` in a directory, and return what it prints."""
    scenario = Path(__file__).resolve().parents[1] / "scenarios" / f"{name}.yaml"
    (directory / "scenarios").mkdir()
    shutil.copy(scenario, directory / "scenarios")
    arguments = ["run", f"scenarios/{name}.yaml", "--out", f"out/{name}"]
    command = [sys.executable, "-m", "netsim", *arguments]
    # The output must not depend on the caller's terminal width or CI system.
    env = {key: value for key, value in os.environ.items() if not key.startswith("GITHUB_")}
    env["COLUMNS"] = "100"
    return subprocess.check_output(command, cwd=directory, env=env, encoding="utf-8")


def shorten_output(output: str) -> str:
    """Return the README's excerpt: the first lines of the main sections, and the verdict."""
    header, *sections, verdict = output.split("\n\n")
    excerpts = [
        "\n".join(lines[:count] + ["  ..."] * (len(lines) > count))
        for lines in map(str.splitlines, sections)
        if (count := EXCERPT_LINES_BY_SECTION.get(lines[0].split()[0]))
    ]
    return "\n\n".join([header, *excerpts, verdict])


def take_screenshot(browser: str, page: Path, image: Path) -> None:
    """Save the top of an HTML page as a PNG file, using a headless Chromium."""
    flags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
    # The time budget lets the charts finish drawing before the screenshot is taken.
    flags += ["--window-size=1280,1000", "--virtual-time-budget=10000"]
    command = [browser, *flags, f"--screenshot={image.resolve()}", page.resolve().as_uri()]
    subprocess.run(command, check=True, capture_output=True)


def record_network_picture(browser: str) -> None:
    """Save the network section of the data center's report, without its folded parts."""
    html = render_run(netsim.run(NETWORK_SCENARIO, advice="none"))
    style = """<style>
      .topbar, main > :not(#network), #network > :is(h2, details),
      [download] { display: none !important }
      #network { padding: 12px }
    </style>"""
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=browser, args=["--disable-gpu"])
        page = chromium.new_page(viewport={"width": 1280, "height": 1200}, device_scale_factor=1.5)
        page.set_default_timeout(0)
        page.set_content(html.replace("</head>", f"{style}</head>", 1))
        page.wait_for_selector("html.drawn")
        page.locator("#network").screenshot(path=NETWORK_SCREENSHOT)


def link_plotly_from_cdn(html: str) -> str:
    """Replace a report's embedded copy of Plotly (over 4 MB) with a link to the same version."""
    url = f"https://cdn.plot.ly/plotly-{get_plotlyjs_version()}.min.js"
    embedded = get_plotlyjs().replace("</script", "<\\/script")
    before, after = html.split(f"<script>{embedded}</script>")
    # The page's content security policy would block the link.
    before = before.replace("script-src ", f"script-src {url} ", 1)
    return f'{before}<script src="{url}" charset="utf-8"></script>{after}'


def update_readme(output: str, screenshot: Path) -> None:
    """Replace the README's sample output and screenshot."""
    readme = README_FILE.read_text(encoding="utf-8")
    README_FILE.write_text(SAMPLE_OUTPUT.sub(lambda _: output, readme, count=1), encoding="utf-8")
    shutil.copyfile(screenshot, README_SCREENSHOT)


def record_reports() -> None:
    """Run each example, and write its report, its screenshot and the index page."""
    browser = next(filter(None, map(shutil.which, BROWSER_NAMES)), None)
    if browser is None:
        sys.exit("cannot take screenshots: install Chromium or Google Chrome")
    record_network_picture(browser)
    index = INDEX_HEADER
    for name, question in EXAMPLES.items():
        directory = REPORTS_DIRECTORY / name
        directory.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as scratch:
            output = run_example(name, Path(scratch))
            report = Path(scratch, "out", name, REPORT_FILE)
            take_screenshot(browser, report, directory / SCREENSHOT_FILE)
            html = link_plotly_from_cdn(report.read_text(encoding="utf-8"))
        (directory / REPORT_FILE).write_text(html, encoding="utf-8")
        if name == README_EXAMPLE:
            update_readme(shorten_output(output), directory / SCREENSHOT_FILE)
        index += INDEX_ENTRY.format(
            name=name, question=question, screenshot=SCREENSHOT_FILE, report=REPORT_FILE
        )
    (REPORTS_DIRECTORY / "README.md").write_text(index, encoding="utf-8")


if __name__ == "__main__":
    record_reports()
