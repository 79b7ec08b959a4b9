"""Copies the files from which the package is built."""

from __future__ import annotations

import shutil
from pathlib import Path

from tests.helpers import REPO_ROOT

BUILD_FILES = ("pyproject.toml", "README.md", "LICENSE", "Dockerfile", ".dockerignore", ".ci/wheel")


def copy_source_tree(destination: Path) -> Path:
    """Copy the sources without any compiled code, and return the destination."""
    for name in BUILD_FILES:
        (destination / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(REPO_ROOT / name, destination / name)
    ignored = shutil.ignore_patterns("__pycache__", "code")
    for folder in ("sim", "docs"):
        shutil.copytree(REPO_ROOT / folder, destination / folder, ignore=ignored)
    return destination
