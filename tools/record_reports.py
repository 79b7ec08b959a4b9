"""Regenerates the example reports, their pictures, and the output that the README quotes.

Usage: `python -m tools.record_reports [NAME ...]`

The pictures need Chromium or Google Chrome, and the README's wait an idle machine with two cores.
"""

from __future__ import annotations

import re
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import yaml
from playwright.sync_api import Page, sync_playwright

from netsim.cli.errors import ExitCode
from netsim.results.io import REPORT_FILE
from tools.pages import CodeBlock, read_code_blocks, run_block
from tools.static_charts import make_charts_static
from tools.tables import ROOT


class Example(NamedTuple):
    """A command whose report is kept.

    Attributes:
        command: The command line, without `--out`.
        image: The name of its picture in `docs/images`.
        shown: The CSS selector of the part in the picture. Default: the first screen.
        hidden: The CSS selector of what the picture leaves out.
    """

    command: str
    image: str
    shown: str = ""
    hidden: str = ""


EXAMPLES = {
    "datacenter": Example(
        "netsim run scenarios/datacenter.yaml",
        "network.png",
        "#network",
        ".topbar, main > :not(#network), #network > :is(h2, details), [download]",
    ),
    "growth": Example(
        "netsim plan scenarios/capacity/growth.yaml --growth 8%/month",
        "capacity-plan.png",
        "#summary",
        ".topbar, details, [download]",
    ),
    "quickstart": Example("netsim run scenarios/quickstart.yaml", "first-screen.png"),
}
README_EXAMPLE, README_PAGE = "datacenter", "../README.md"
FAILOVER_EXAMPLE, FAILOVER_IMAGE = "quickstart", ROOT / "docs/images/failover.png"
EXCERPT_LINES_BY_SECTION = {"CAPACITY": 4, "FAILURE": 4, "RECOMMENDATIONS": 2}
BROWSER_NAMES = ("chromium", "chromium-browser", "google-chrome")


def _run(block: CodeBlock, directory: Path) -> str:
    process = run_block(block, directory)
    if process.returncode not in (0, ExitCode.INCONCLUSIVE):
        raise RuntimeError(f"{block.text} failed:\n{process.stdout}{process.stderr}")
    return process.stdout


def run_example(name: str, directory: Path) -> str:
    """Run an example with `--out out/NAME` in an empty directory, and return what it prints."""
    shutil.copytree(ROOT / "scenarios", directory / "scenarios")
    return _run(CodeBlock("", "sh", "", f"{EXAMPLES[name].command} --out out/{name}"), directory)


def shorten_output(output: str) -> str:
    """Return the README's excerpt: the first lines of the main sections, and the verdict."""
    header, *sections, verdict = re.sub(r"(?m)^(Report|More with -v): .*\n+", "", output).split(
        "\n\n"
    )
    excerpts = []
    for section in sections:
        lines = re.sub(r"; \d+ more( rows?)? with -v", "", section).splitlines()
        count = EXCERPT_LINES_BY_SECTION.get(lines[0].split()[0])
        if not count:
            continue
        while lines[0].startswith("RECOMMENDATIONS") and not lines[count - 1].endswith("."):
            count += 1  # The rest of the sentence.
        if len(lines) > count:
            lines = [*lines[:count], "  ..."]
        excerpts.append("\n".join(lines))
    return "\n\n".join([header, *excerpts, verdict])


@contextmanager
def open_report(browser: str, html: str) -> Iterator[Page]:
    """Yield a page that shows a report with its charts. `browser` is the path of Chromium."""
    with sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=browser, args=["--disable-gpu"])
        page = chromium.new_page(viewport={"width": 1280, "height": 1100}, device_scale_factor=1.5)
        page.set_default_timeout(300_000)
        page.set_content(html)
        page.wait_for_selector("html.drawn")
        yield page


def take_screenshot(browser: str, html: str, example: Example) -> None:
    """Save the picture of an example's report."""
    if example.shown:
        style = f"{example.hidden} {{display: none !important}} {example.shown} {{padding: 12px}}"
        html = html.replace("</head>", f"<style>{style}</style></head>", 1)
    with open_report(browser, html) as page:
        part = page.locator(example.shown) if example.shown else page
        part.screenshot(path=ROOT / "docs/images" / example.image)


def run_readme_stack(directory: Path) -> str:
    """Run the README's stack file in a directory, and return an excerpt of the screen."""
    stack = _list_readme_blocks("yaml")[0]
    (directory / "docker-stack.yml").write_text(stack.text, encoding="utf-8")
    screen = _run(CodeBlock("", "sh", "", "netsim run docker-stack.yml"), directory)
    header, risks, node_loss, _, ending = (part.splitlines() for part in screen.split("\n\n"))
    excerpts = (header[:1], risks[:2], node_loss[:3], ending[-2:])
    return "\n...\n".join(map("\n".join, excerpts)) + "\n"


def prepare_readme_sweep(directory: Path) -> None:
    """Import the README's stack file into a directory, merge its values, and write the sweep."""
    stack, edits, sweep = _list_readme_blocks("yaml")
    (directory / "docker-stack.yml").write_text(stack.text, encoding="utf-8")
    _run(_list_readme_blocks("bash")[0], directory)
    scenario = directory / "swarm.yaml"
    edited = yaml.safe_load(scenario.read_bytes()) | yaml.safe_load(edits.text)
    scenario.write_text(yaml.safe_dump(edited), encoding="utf-8")
    (directory / "sweep.yaml").write_text(sweep.text, encoding="utf-8")


def run_readme_sweep(directory: Path) -> str:
    """Run the README's sweep in a prepared directory, and return its points and its answer."""
    screen = _run(_list_readme_blocks("bash")[-1], directory)
    _, points, *_, answer = screen.split("\n\n")
    return f"{points}\n...\n{answer}"


def _list_readme_blocks(language: str) -> list[CodeBlock]:
    return [block for block in read_code_blocks(README_PAGE) if block.language == language]


def update_readme(output: str) -> None:
    """Replace the README's outputs."""
    file = ROOT / "README.md"
    sample, screen, swept, printed = (block.text for block in _list_readme_blocks("text"))
    (script,) = _list_readme_blocks("python")
    text = file.read_text(encoding="utf-8").replace(sample, shorten_output(output))
    with tempfile.TemporaryDirectory() as scratch:
        text = text.replace(screen, run_readme_stack(Path(scratch)))
        prepare_readme_sweep(Path(scratch))
        text = text.replace(swept, run_readme_sweep(Path(scratch)))
        shutil.copytree(ROOT / "scenarios", Path(scratch, "scenarios"))
        text = text.replace(printed, _run(script, Path(scratch)))
    file.write_text(text, encoding="utf-8")


def record_reports(names: Sequence[str] = ()) -> None:
    """Write the report and the picture of the named examples, or of all."""
    browser = next(filter(None, map(shutil.which, BROWSER_NAMES)), None)
    if browser is None:
        sys.exit("cannot take screenshots: install Chromium or Google Chrome")
    for name in names or EXAMPLES:
        with tempfile.TemporaryDirectory() as scratch:
            output = run_example(name, Path(scratch))
            print(output, flush=True)
            html = Path(scratch, "out", name, REPORT_FILE).read_text(encoding="utf-8")
        if name == README_EXAMPLE:
            update_readme(output)
        with open_report(browser, html) as page:
            static_html = make_charts_static(page, html)
        (ROOT / "reports" / f"{name}.html").write_text(static_html, encoding="utf-8")
        take_screenshot(browser, html, EXAMPLES[name])
        if name == FAILOVER_EXAMPLE:
            with open_report(browser, html) as page:
                page.locator(".timeline.course").first.screenshot(path=FAILOVER_IMAGE)


if __name__ == "__main__":
    record_reports(sys.argv[1:])
