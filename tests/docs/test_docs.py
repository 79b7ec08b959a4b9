"""The pages of docs/ are current, build without a warning, and every block of them works as it stands there.

A page is followed from top to bottom in a folder of its own, beside the shipped scenarios: what has a ``title`` is written under that
name, other shell and Python are run, other YAML is read. What is added to netsim itself is followed with a copy of its source. A comment before a block says what is special about it:
``<!-- exit: 99 -->`` the exit code of the shell, ``<!-- not run: WHY -->`` that it cannot be run here.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from tests.helpers import INSTALLED, ROOT
from tools import docs_scenario as describe

PAGES = sorted((ROOT / "docs").rglob("*.md"))
_BLOCK = re.compile(
    r"^(?:<!-- (?P<note>[^\n]*) -->\n)?```(?P<language>\w*)(?P<info>[^\n]*)\n(?P<text>.*?)^```$",
    re.DOTALL | re.MULTILINE,
)
#: Languages that are no commands and no data of netsim.
READ_ONLY = {"ebnf", "ini", "text"}


@dataclass(frozen=True)
class Block:
    """One fenced block, with the comment before it."""

    language: str
    title: str | None
    note: str
    text: str


def blocks(text: str) -> list[Block]:
    found = []
    for match in _BLOCK.finditer(text):
        title = re.search(r'title="([^"]+)"', match["info"])
        found.append(
            Block(match["language"], title and title[1], match["note"] or "", match["text"])
        )
    return found


def parts(page: Path) -> tuple[str, dict[str, str]]:
    """The page without its sections that add something to netsim, and these by their titles."""
    sections = re.split(r"^(?=## )", page.read_text(encoding="utf-8"), flags=re.MULTILINE)
    adding = {
        section.splitlines()[0]: section for section in sections if section.startswith("## Add a ")
    }
    return "".join(section for section in sections if section not in adding.values()), adding


WITH_BLOCKS = [page for page in PAGES if blocks(parts(page)[0])]
ADDING = parts(ROOT / "docs" / "howto.md")[1]
#: What cannot be run here, and why: all notes of that kind have to be in this list.
NOT_RUN = {"ci.md": 4, "live.md": 3, "sweep.md": 1}
SLOW = {"howto.md", "plan.md", "stack.md", "sweep.md", "tutorial.md"}


def laid_out(folder: Path) -> Path:
    """As the source's folder looks to a reader: scenarios, and a command ``netsim``."""
    shutil.copytree(ROOT / "scenarios", folder / "scenarios")
    command = folder / "bin" / "netsim"
    command.parent.mkdir()
    command.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m netsim "$@"\n')
    command.chmod(0o755)
    return folder


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    return laid_out(tmp_path)


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The same with netsim's source, to which one thing is added after the other: Python then compiles it once."""
    folder = laid_out(tmp_path_factory.mktemp("source"))
    shutil.copytree(ROOT / "sim", folder / "sim")
    return folder


def run(words: list[str], folder: Path, code: int) -> None:
    env = {**os.environ, "PATH": f"{folder / 'bin'}:{os.environ['PATH']}"}
    source = folder / "sim"
    env["PYTHONPATH"] = os.pathsep.join(
        [str(source) if source.exists() else INSTALLED, env.get("PYTHONPATH", "")]
    ).rstrip(os.pathsep)
    done = subprocess.run(words, cwd=folder, env=env, capture_output=True, text=True, timeout=300)
    assert done.returncode == code, f"{words[-1]}\n{done.stdout[-2000:]}\n{done.stderr[-2000:]}"


@pytest.mark.parametrize(
    "page",
    [
        pytest.param(page, marks=[pytest.mark.slow] * (page.name in SLOW), id=page.stem)
        for page in WITH_BLOCKS
    ],
)
def test_every_block_works(page: Path, folder: Path) -> None:
    assert follow(parts(page)[0], folder) == NOT_RUN.get(page.name, 0)


@pytest.mark.parametrize("title", ADDING)
def test_what_is_added_to_netsim_works(title: str, source: Path) -> None:
    assert follow(ADDING[title], source) == 0


def follow(text: str, folder: Path) -> int:
    """Do what a text says; how many of its blocks cannot be run."""
    left_out = 0
    for block in blocks(text):
        if block.note.startswith("not run: "):
            left_out += 1
            if block.language == "yaml":
                yaml.safe_load(block.text)
            continue
        if block.title is not None:
            (folder / block.title).parent.mkdir(exist_ok=True)
            (folder / block.title).write_text(block.text)
        if block.title is not None and block.language == "python":
            continue
        if block.language == "sh":
            code = re.fullmatch(r"exit: (\d+)", block.note)
            run(["bash", "-ec", block.text], folder, int(code[1]) if code else 0)
        elif block.language == "python":
            run([sys.executable, "-c", block.text], folder, 0)
        elif block.language == "yaml":
            assert yaml.safe_load(block.text)
        else:
            assert block.language in READ_ONLY, f"a block of the language {block.language!r}"
    return left_out


def test_the_site_builds_without_a_warning_and_loads_nothing_from_elsewhere(tmp_path: Path) -> None:
    pytest.importorskip("mkdocs", reason="needs the docs extra")
    words = [
        sys.executable,
        "-m",
        "mkdocs",
        "build",
        "--strict",
        "--quiet",
        "-d",
        str(tmp_path / "site"),
    ]
    done = subprocess.run(
        words,
        cwd=ROOT,
        capture_output=True,
        text=True,
        env={**os.environ, "NO_MKDOCS_2_WARNING": "1"},
    )
    assert (done.returncode, done.stdout + done.stderr) == (0, "")
    assert (tmp_path / "site" / "tutorial" / "index.html").exists()
    page = (tmp_path / "site" / "index.html").read_text()
    assert re.findall(r'<(?:script|img|link)[^>]+(?:src|href)="(https?://[^"]+)"', page) == []


def test_every_page_is_in_the_navigation() -> None:
    listed = re.findall(r"[\w/-]+\.md", (ROOT / "mkdocs.yml").read_text())
    assert sorted(listed) == sorted(str(page.relative_to(ROOT / "docs")) for page in PAGES)


def test_the_scenario_reference_is_current() -> None:
    assert (ROOT / "docs" / "scenario.md").read_text(encoding="utf-8") == describe.render_page()


def test_the_scenario_reference_has_every_word() -> None:
    text = describe.render_page()
    for word in (
        "netsim",
        "hypervisors",
        "arrivals",
        "stop_grace_period",
        "gw_priority",
        "kill_task",
        "drain",
    ):
        assert f"`{word}`" in text
    assert "| `duration` | duration | `1m` | Measured time. |" in text
    assert "| `rate` | bit rate | `10Gbit` | Line rate in each direction (bit/s). |" in text
