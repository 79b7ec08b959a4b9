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

pytestmark = pytest.mark.slow

NOTEBOOKS = sorted((REPO_ROOT / "notebooks").glob("*.ipynb"))


@pytest.fixture
def shell() -> Iterator[InteractiveShell]:
    """Provide an in-process IPython shell, which starts much faster than a Jupyter kernel."""
    main_module = sys.modules["__main__"]
    instance = InteractiveShell.instance()
    yield instance
    instance.reset()
    InteractiveShell.clear_instance()
    # The shell replaces `__main__`, which would break the worker processes of later tests.
    sys.modules["__main__"] = main_module


@pytest.mark.full
@pytest.mark.parametrize("path", NOTEBOOKS, ids=lambda path: path.stem)
def test_notebook_runs_without_errors(
    path: Path, shell: InteractiveShell, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(path.parent)
    for cell in nbformat.read(path, as_version=4).cells:
        if cell.cell_type == "code":
            # Two runs are enough, because the numbers are not checked.
            source = re.sub(r"(\bruns(?:=|: ))\d+", r"\g<1>2", cell.source)
            with capture_output():
                shell.run_cell(source).raise_error()
