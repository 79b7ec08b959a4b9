"""The manual describes the present, and names files and code that exist."""

from __future__ import annotations

import re

import pytest

from netsim.core.grouping import group_by_key
from tests.helpers import REPO_ROOT
from tools import docs_scores
from tools.pages import PAGES, find_inline_code, read_code_blocks, read_page
from tools.tables import LAB_PAGES, read_table

GENERATED = re.compile(r"<!-- Generated|# Model reference|# Machine catalog|# Python API")
GUIDES = [page for page in PAGES if "/" not in page and not GENERATED.match(read_page(page))]
OTHER_PAGES = ("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "sim/netsim/data/README.md")
RULE_PAGES = [page for page in PAGES if page.startswith("reference/")]
HAND_WRITTEN = [*GUIDES, *RULE_PAGES, *(f"../{name}" for name in OTHER_PAGES)]
GENERATED_TABLE = re.compile(r"^<!-- .* -->\n\n(\|.*\n)+", re.MULTILINE)
CODE_BLOCK = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)


def extract_prose(text: str) -> str:
    return " ".join(CODE_BLOCK.sub("", GENERATED_TABLE.sub("", text)).split())


def test_each_guide_starts_with_an_example_and_its_output() -> None:
    first_blocks = {page: read_code_blocks(page)[:5] for page in GUIDES if page != "index.md"}

    assert [x for x in first_blocks if "output" not in {b.directive for b in first_blocks[x]}] == []


def test_no_score_is_typed_by_hand() -> None:
    guides = " ".join(extract_prose(read_page(page)) for page in HAND_WRITTEN)
    assert re.findall(r"\d[\d,]* of (?:the )?\d[\d,]*\b(?!\.)", guides) == []

    # A lab may count the trials of a case, but its scores have one home.
    for lab, scores in group_by_key((x.lab, x.result) for x in docs_scores.load_scores()).items():
        prose = extract_prose((REPO_ROOT / lab / "README.md").read_text(encoding="utf-8"))
        assert [each for each in scores if re.search(rf"\b{each}\b", prose)] == []


@pytest.mark.slow
def test_tables_of_scores_are_current() -> None:
    tables = docs_scores.render_tables()

    assert [name for name, table in tables.items() if read_table(name) != table] == []


def test_pages_use_no_private_words() -> None:
    words = re.compile(r"(?i)\b(?:claim|campaign|booked|spoil|rests? on|first score|hand-label)")
    texts = [*map(read_page, HAND_WRITTEN), *(x.read_text(encoding="utf-8") for x in LAB_PAGES)]

    assert words.findall(" ".join(texts)) == []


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


@pytest.mark.slow
def test_model_cites_every_script_that_records_a_behavior() -> None:
    files = (*REPO_ROOT.glob("sim/**/*.py"), *REPO_ROOT.glob("sim/**/*.yaml"))
    source = "".join(file.read_text(encoding="utf-8") for file in files)
    cited = [set(REPO_ROOT.glob(x)) for x in re.findall(r"validation/behavior/\S+\.sh", source)]

    assert all(cited)
    assert set().union(*cited) == set(REPO_ROOT.glob("validation/behavior/*.sh"))
