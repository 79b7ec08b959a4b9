"""The wheel with precompiled code that .ci/wheel builds."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.helpers import REPO_ROOT
from tests.packaging.source_tree import copy_source_tree

pytestmark = pytest.mark.slow


def needs_compilation(site_dir: Path, cache_dir: Path) -> bool:
    """Run an installed netsim, and return whether it compiled the engine."""
    scenario = REPO_ROOT / "scenarios" / "quickstart.yaml"
    process = subprocess.run(
        [sys.executable, "-m", "netsim", "run", scenario, "--runs", "1", "--effort", "verdict"],
        env=os.environ | {"PYTHONPATH": str(site_dir), "NETSIM_CACHE_DIR": str(cache_dir)},
        capture_output=True,
        text=True,
        check=False,
        cwd=site_dir.parent,
    )
    assert process.returncode in (0, 98, 99), process.stderr
    return "compiling" in process.stderr.lower()


@pytest.mark.full
def test_first_run_from_wheel_does_not_compile(tmp_path: Path) -> None:
    source = copy_source_tree(tmp_path / "source")
    subprocess.run(
        [source / ".ci" / "wheel", tmp_path / "dist"],
        env=os.environ | {"PYTHONS": sys.executable},
        check=True,
    )
    [wheel] = (tmp_path / "dist").glob("swarm_netsim-*-manylinux_*.whl")
    site_dir = tmp_path / "site"
    pip_install = [sys.executable, "-m", "pip", "install", "-q", "--no-deps"]
    subprocess.run([*pip_install, "--target", site_dir, wheel], check=True)

    assert not needs_compilation(site_dir, tmp_path / "first-cache")

    shutil.rmtree(site_dir / "netsim" / "core" / "jit" / "code")
    assert needs_compilation(site_dir, tmp_path / "second-cache")
