"""Generate the example reports in `reports/`, each with a screenshot and its command.

Usage, from the root of the repository: `python -m tools.record_reports`

The screenshots need Chromium or Google Chrome.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from netsim.results.io import REPORT_FILE

#: The question that each example answers, by the name of its scenario.
EXAMPLES = {
    "quickstart": "How much load can a three-tier web shop handle, and what is the bottleneck?",
    "node-crash": "How many requests fail when a worker crashes, and how long does recovery take?",
    "leaf-spine": "What does a bulk transfer between two racks do to the latency of requests?",
}
REPORTS_DIRECTORY = Path("reports")
SCREENSHOT_FILE = "screenshot.png"
BROWSER_NAMES = ("chromium", "chromium-browser", "google-chrome")

INDEX_HEADER = """# Example reports

Each report is a single HTML file that works offline. Download it and open it in a browser.
To regenerate this directory, run `python -m tools.record_reports` from the repository root.
"""
INDEX_ENTRY = """
## {name}

{question}

```console
$ netsim run scenarios/{name}.yaml --out out/{name}
```

[![The report of {name}]({name}/{screenshot})]({name}/{report})
"""


def take_screenshot(browser: str, page: Path, image: Path) -> None:
    """Save the top of an HTML page as a PNG file, using a headless Chromium."""
    flags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--hide-scrollbars"]
    # The time budget lets the charts finish drawing before the screenshot is taken.
    flags += ["--window-size=1280,1000", "--virtual-time-budget=10000"]
    command = [browser, *flags, f"--screenshot={image.resolve()}", page.resolve().as_uri()]
    subprocess.run(command, check=True, capture_output=True)


def record_reports() -> None:
    """Run each example, and write its report, its screenshot and the index page."""
    browser = next(filter(None, map(shutil.which, BROWSER_NAMES)), None)
    if browser is None:
        sys.exit("cannot take screenshots: install Chromium or Google Chrome")
    index = INDEX_HEADER
    for name, question in EXAMPLES.items():
        directory = REPORTS_DIRECTORY / name
        directory.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory() as out:
            arguments = ["run", f"scenarios/{name}.yaml", "--out", out]
            subprocess.run([sys.executable, "-m", "netsim", *arguments], check=True)
            shutil.copyfile(Path(out, REPORT_FILE), directory / REPORT_FILE)
        take_screenshot(browser, directory / REPORT_FILE, directory / SCREENSHOT_FILE)
        index += INDEX_ENTRY.format(
            name=name, question=question, screenshot=SCREENSHOT_FILE, report=REPORT_FILE
        )
    (REPORTS_DIRECTORY / "README.md").write_text(index, encoding="utf-8")


if __name__ == "__main__":
    record_reports()
