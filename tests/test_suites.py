"""The markers put each test into the intended suite."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

TESTS = """
import pytest

def test_plain(): pass

@pytest.mark.full
def test_full(): pass

@pytest.mark.slow
@pytest.mark.sample("b", every=3)
@pytest.mark.parametrize("name", "abcd")
def test_cases(name): pass
"""


def collect(source: str, expression: str, folder: Path) -> subprocess.CompletedProcess[str]:
    (folder / "test_example.py").write_text(source)
    options = ["-p", "tests.conftest", "--collect-only", "-q", "-m", expression, folder]
    command = [sys.executable, "-m", "pytest", *options]
    return subprocess.run(command, cwd=REPO_ROOT, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("expression", "expected"),
    [
        ("not slow", ["plain"]),
        ("slow and not full", ["cases[a]", "cases[b]", "cases[d]"]),
        ("full", ["full", "cases[c]"]),
    ],
)
def test_expression_selects_its_suite(expression: str, expected: list[str], tmp_path: Path) -> None:
    lines = collect(TESTS, expression, tmp_path).stdout.splitlines()

    assert [line.partition("::test_")[2] for line in lines if "::test_" in line] == expected


def test_sample_with_an_unknown_case_is_an_error(tmp_path: Path) -> None:
    process = collect(TESTS.replace('"b"', '"renamed"'), "slow", tmp_path)

    assert process.returncode == pytest.ExitCode.INTERRUPTED
    assert "renamed" in process.stdout
