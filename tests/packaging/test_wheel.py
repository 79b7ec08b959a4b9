"""A wheel that brings compiled code: its first run in a fresh environment compiles nothing."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.helpers import ROOT
from tests.packaging.test_image import tree


@pytest.mark.slow
def test_the_first_run_from_a_wheel_compiles_nothing(tmp_path: Path) -> None:
    source = tree(tmp_path / "source", ".ci/wheel")
    told = subprocess.run(
        [source / ".ci" / "wheel", tmp_path / "dist"],
        env=os.environ | {"PYTHONS": sys.executable},
        check=False,
        capture_output=True,
        text=True,
    )
    assert told.returncode == 0, told.stderr
    [wheel] = (tmp_path / "dist").glob("swarm_netsim-*-manylinux_*.whl")
    site = tmp_path / "site"
    command = [sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", site, wheel]
    subprocess.run(command, check=True)
    seconds = []
    for brought in (True, False):
        if not brought:
            shutil.rmtree(site / "netsim" / "runtime" / "code")
        began = time.perf_counter()
        found = subprocess.run(
            [
                sys.executable,
                "-m",
                "netsim",
                "run",
                ROOT / "scenarios" / "quickstart.yaml",
                "--replications",
                "1",
                "--advice",
                "none",
            ],
            env=os.environ
            | {"PYTHONPATH": str(site), "NETSIM_CACHE_DIR": str(tmp_path / f"cache-{brought}")},
            capture_output=True,
            text=True,
            check=False,
            cwd=tmp_path,
        )
        seconds.append(time.perf_counter() - began)
        assert found.returncode in (0, 98, 99), found.stderr
        assert ("compiling for this machine" in found.stderr) is not brought
    assert seconds[0] < seconds[1] / 2
