"""Fixtures for the tests of the command line."""

from __future__ import annotations

import os
import shlex
import sys
from pathlib import Path

import pytest

from netsim.core.portability import IS_WINDOWS
from netsim.simulation.runner import run as runner
from tests.cli.helpers import FakeSimulator
from tests.helpers import NETSIM_IMPORT_DIR
from tests.results.fake_results import SCENARIO_TEXT


@pytest.fixture(autouse=True)
def workspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run each test outside CI, in a directory that contains only `tiny.yaml`."""
    for name in ("GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY", "NETSIM_DEBUG"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.chdir(tmp_path)
    Path("tiny.yaml").write_text(SCENARIO_TEXT)


@pytest.fixture
def simulator(monkeypatch: pytest.MonkeyPatch) -> FakeSimulator:
    """Replace the simulation engine with one that returns prepared records at once."""
    fake = FakeSimulator()
    monkeypatch.setattr(runner, "get_simulator", lambda *_, **__: fake)
    return fake


@pytest.fixture
def shell_environment(tmp_path: Path) -> dict[str, str]:
    """Return environment variables with which a shell finds a `netsim` command."""
    if IS_WINDOWS:
        pytest.skip("needs a POSIX shell")
    script = tmp_path / "bin" / "netsim"
    script.parent.mkdir()
    script.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} -m netsim "$@"\n')
    script.chmod(0o755)
    return os.environ | {
        "PATH": f"{script.parent}:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "PYTHONPATH": NETSIM_IMPORT_DIR,
    }
