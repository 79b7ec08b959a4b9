"""The image: built and run where an engine is, from the files that its build gets."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tests.helpers import ROOT

#: An image with Python and pip that is there already, or can be had.
BASE = os.environ.get("NETSIM_TEST_BASE", "python:3.13-slim")


def tree(folder: Path, *more: str) -> Path:
    """What a package is built of, in a folder of its own."""
    for name in ("pyproject.toml", "README.md", "LICENSE", "Dockerfile", ".dockerignore", *more):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, folder / name)
    shutil.copytree(
        ROOT / "sim", folder / "sim", ignore=shutil.ignore_patterns("__pycache__", "code")
    )
    return folder


def engine() -> bool:
    """Whether there is one that has or gets the base image."""
    if shutil.which("docker") is None:
        return False
    known = subprocess.run(["docker", "image", "inspect", BASE], capture_output=True, check=False)
    return known.returncode == 0 or (
        subprocess.run(["docker", "pull", "-q", BASE], capture_output=True, check=False).returncode
        == 0
    )


@pytest.mark.slow
def test_the_image_answers_at_once(tmp_path: Path) -> None:
    if not engine():
        pytest.skip("no engine with an image of Python")
    source = tree(tmp_path / "source")
    build = ["docker", "build", "-q", "--build-arg", f"BASE={BASE}", str(source)]
    image = subprocess.run(build, capture_output=True, text=True, check=True).stdout.strip()
    shutil.copy2(ROOT / "scenarios" / "quickstart.yaml", tmp_path)
    run = [
        "docker",
        "run",
        "--rm",
        "-v",
        f"{tmp_path}:/work",
        image,
        "run",
        "quickstart.yaml",
        "--out",
        "out",
    ]
    try:
        done = subprocess.run(run, capture_output=True, text=True, check=False)
    finally:
        subprocess.run(["docker", "rmi", "-f", image], capture_output=True, check=False)
    assert done.returncode in (0, 98, 99), done.stderr
    assert "compiling" not in done.stderr
    assert (tmp_path / "out" / "report.html").exists()
