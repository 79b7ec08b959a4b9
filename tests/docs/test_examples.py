"""Follows each page from top to bottom in an empty directory, as a reader would."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.docs.pages import PAGES, CodeBlock, read_code_blocks
from tests.helpers import NETSIM_IMPORT_DIR, REPO_ROOT

FAST_PAGES = {"commands.md", "result.md"}
PAGE_THAT_EDITS_THE_SOURCE = "internals/extending.md"


def run_block(block: CodeBlock, directory: Path) -> subprocess.CompletedProcess[str]:
    """Run a shell or Python block with netsim's default settings."""
    env = {name: value for name, value in os.environ.items() if not name.startswith("GITHUB_")}
    env.pop("NETSIM_ADVICE", None)
    env["PYTHONPATH"] = os.pathsep.join([str(directory / "sim"), NETSIM_IMPORT_DIR])
    if block.language == "python":
        args = [sys.executable, "-c", block.text]
    else:
        commands = f'python() {{ "{sys.executable}" "$@"; }}; netsim() {{ python -m netsim "$@"; }}'
        args = ["bash", "-ec", f"{commands}\n{block.text}"]
    return subprocess.run(args, cwd=directory, env=env, capture_output=True, encoding="utf-8")


@pytest.mark.parametrize(
    "page",
    [
        pytest.param(page, marks=() if page in FAST_PAGES else pytest.mark.slow)
        for page in PAGES
        if any(block.is_executable for block in read_code_blocks(page))
    ],
)
def test_examples_give_the_documented_exit_code_and_output(page: str, tmp_path: Path) -> None:
    shutil.copytree(REPO_ROOT / "scenarios", tmp_path / "scenarios")
    if page == PAGE_THAT_EDITS_THE_SOURCE:
        shutil.copytree(REPO_ROOT / "sim", tmp_path / "sim")
    stdout = ""

    for block in read_code_blocks(page):
        if block.file_name:
            (tmp_path / block.file_name).parent.mkdir(exist_ok=True)
            (tmp_path / block.file_name).write_text(block.text, encoding="utf-8")
        elif block.is_executable:
            process = run_block(block, tmp_path)
            stdout = process.stdout
            assert process.returncode == block.exit_code, block.text + stdout + process.stderr
        elif block.directive == "output":
            for excerpt in block.text.split("...\n"):
                assert excerpt.rstrip() in stdout, stdout


@pytest.mark.parametrize("page", PAGES)
def test_yaml_blocks_are_well_formed(page: str) -> None:
    for block in read_code_blocks(page):
        if block.language == "yaml":
            assert yaml.safe_load(block.text)
