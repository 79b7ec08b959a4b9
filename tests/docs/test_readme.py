"""The README's examples work, and the output that it shows is current."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from netsim.api.stored import load_result
from netsim.report.text.terminal import render_run
from tests.answers import get_benchmark_folder
from tests.helpers import NETSIM_IMPORT_DIR, REPO_ROOT
from tools.record_reports import (
    README_EXAMPLE,
    prepare_readme_sweep,
    run_readme_stack,
    run_readme_sweep,
    shorten_output,
)
from tools.tables import LAB_PAGES


def read_blocks(language: str) -> list[str]:
    readme = (REPO_ROOT / "README.md").read_text(encoding="utf-8")
    return re.findall(rf"^```{language}\n(.*?)^```$", readme, re.DOTALL | re.MULTILINE)


def run_commands(block: str, directory: Path) -> None:
    """Run each `netsim` command of a block, and raise an error if one fails."""
    for line in block.splitlines():
        command = [sys.executable, "-m", *shlex.split(line, comments=True)]
        subprocess.run(command, cwd=directory, check=True)


@pytest.fixture(autouse=True)
def user_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give subprocesses the default effort and the netsim package under test."""
    monkeypatch.delenv("NETSIM_EFFORT", raising=False)
    monkeypatch.setenv("PYTHONPATH", NETSIM_IMPORT_DIR, prepend=os.pathsep)


@pytest.mark.full
@pytest.mark.timeout(900)
def test_sample_output_is_current() -> None:
    result = load_result(get_benchmark_folder(README_EXAMPLE) / "result.json")
    output = shorten_output(render_run(result) + "\n")
    # A table that is printed early may have fewer rows, and so narrower columns.
    assert read_blocks("text")[0].split() == output.split(), "run `python -m tools.record outputs`"


@pytest.mark.slow
def test_screen_of_the_stack_file_is_current(tmp_path: Path) -> None:
    assert read_blocks("text")[1] == run_readme_stack(tmp_path)


@pytest.mark.slow
def test_python_example_prints_the_output_shown() -> None:
    (example,) = read_blocks("python")
    output = subprocess.check_output([sys.executable, "-c", example], cwd=REPO_ROOT, text=True)
    assert read_blocks("text")[-1] == output


@pytest.mark.full
def test_stack_file_steps_succeed(tmp_path: Path) -> None:
    prepare_readme_sweep(tmp_path)

    run_commands(read_blocks("bash")[1], tmp_path)

    assert read_blocks("text")[2] == run_readme_sweep(tmp_path)


def test_lead_over_the_peers_is_the_smallest_in_the_manual() -> None:
    manual = (REPO_ROOT / "docs/accuracy.md").read_text(encoding="utf-8")
    ratios = re.findall(r"(?m)^\|  \| (?!netsim).* \| ([\d.]+) \|$", manual)
    (lead,) = re.findall(r"(\d+) times as fast", (REPO_ROOT / "README.md").read_text("utf-8"))

    assert int(lead) == pytest.approx(min(map(float, ratios)), abs=0.55)


def list_anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.*)", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", each.lower()).replace(" ", "-") for each in headings}


def test_links_outside_the_manual_point_to_existing_files_and_headings() -> None:
    names = "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "reports/README.md"
    broken = []
    for page in (*(REPO_ROOT / name for name in names), *LAB_PAGES):
        for link in re.findall(r"\]\((?!https?:)([^)]+)", page.read_text(encoding="utf-8")):
            file, _, anchor = link.partition("#")
            target = page.parent / file if file else page
            if not target.exists() or (anchor and anchor not in list_anchors(target)):
                broken.append((page, link))

    assert broken == []
