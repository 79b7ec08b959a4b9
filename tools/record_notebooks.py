"""Run the notebooks and save them with their output: `python -m tools.record_notebooks [NAME]`."""

from __future__ import annotations

import sys
from pathlib import Path

import nbformat
from nbclient import NotebookClient

NOTEBOOK_DIR = Path(__file__).parents[1] / "notebooks"


def record_notebook(path: Path) -> None:
    """Execute a notebook in its own directory, and replace its saved output."""
    notebook = nbformat.read(path, as_version=4)
    resources = {"metadata": {"path": str(path.parent)}}
    NotebookClient(notebook, resources=resources, record_timing=False).execute()
    for cell in notebook.cells:
        for output in cell.get("outputs", ()):
            if "text/html" in output.get("data", {}):
                output.data.pop("text/plain", None)  # It only repeats the HTML, at great length.
    nbformat.write(notebook, path)


if __name__ == "__main__":
    for notebook_path in sorted(NOTEBOOK_DIR.glob("*.ipynb")):
        if notebook_path.stem in (sys.argv[1:] or [notebook_path.stem]):
            record_notebook(notebook_path)
            print(notebook_path.name)
