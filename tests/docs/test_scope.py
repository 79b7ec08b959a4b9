"""The pages describe the present, and name files and code that exist."""

from __future__ import annotations

import re

import pytest

from tests.helpers import REPO_ROOT
from tools.pages import PAGES, find_inline_code, read_page

GENERATED = ("findings/", "machines.md", "model.md", "preset-keys.md", "scenario.md", "software.md")
HAND_WRITTEN = ["../README.md", *(page for page in PAGES if not page.startswith(GENERATED))]


def test_no_page_names_a_commit() -> None:
    commit = re.compile(r"\b(?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{7,40}\b")

    assert [page for page in HAND_WRITTEN if commit.search(read_page(page))] == []


def test_paths_in_the_repository_exist() -> None:
    path = re.compile(r"(benchmarks|scenarios|sim|tests|tools|validation)/[a-z0-9_./-]+")
    names = {code for page in HAND_WRITTEN for code in find_inline_code(page)}

    assert [x for x in names if path.fullmatch(x) and not (REPO_ROOT / x).exists()] == []


@pytest.mark.slow
def test_design_names_existing_types_and_functions() -> None:
    source = "".join(file.read_text(encoding="utf-8") for file in REPO_ROOT.glob("sim/**/*.py"))
    names = (x for x in find_inline_code("design.md") if re.fullmatch(r"[A-Z]\w+|\w+_\w+", x))

    assert [x for x in names if f" {x}(" not in source and f" {x}:" not in source] == []
