"""Every notebook runs from top to bottom."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import nbformat
import pytest
from IPython.core.interactiveshell import InteractiveShell
from IPython.utils.capture import capture_output

from tests.helpers import REPO_ROOT

PATHS = sorted((REPO_ROOT / "notebooks").glob("*.ipynb"))
#: It searches for the fewest nodes, in some hundred runs.
SLOW = {"how-many-nodes"}


@pytest.fixture
def shell() -> Iterator[InteractiveShell]:
    """What a notebook's kernel runs cells with, in this process: a kernel of its own takes seconds to start."""
    main = sys.modules["__main__"]
    found = InteractiveShell.instance()
    yield found
    found.reset()
    InteractiveShell.clear_instance()
    sys.modules["__main__"] = (
        main  # the shell puts its own there, which other tests' processes could not begin with
    )


@pytest.mark.parametrize(
    "path",
    [
        pytest.param(path, marks=[pytest.mark.slow] * (path.stem in SLOW), id=path.stem)
        for path in PATHS
    ],
)
def test_runs(path: Path, shell: InteractiveShell, monkeypatch: pytest.MonkeyPatch) -> None:
    """With two replications each: what a notebook finds is not asked here."""
    monkeypatch.chdir(path.parent)
    shown = 0
    for cell in nbformat.read(path, as_version=4).cells:
        if cell.cell_type == "code":
            with capture_output() as told:
                done = shell.run_cell(
                    re.sub(r"(\breplications(?:=|: ))\d+", r"\g<1>2", cell.source)
                )
            assert done.success, done.error_before_exec or done.error_in_exec
            shown += bool(told.outputs or told.stdout)
    assert shown
