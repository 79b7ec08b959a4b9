"""Tests of commands that take a stack as several files."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.analysis.sweep.spec import read_sweep_file
from netsim.cli.main import main
from tests.helpers import REPO_ROOT

CASE = REPO_ROOT / "tests" / "data" / "repositories" / "override-file"
FILES = [str(CASE / "compose.yml"), str(CASE / "compose.prod.yml")]


@pytest.mark.slow
def test_files_are_merged() -> None:
    web = netsim.load(FILES).services["web"]

    assert (web.image.name, web.replicas) == ("registry.example/web", 2)
    assert main(["check", "-q", *FILES]) == main(["trace", *FILES, "web", "db"]) == 0


def test_override_alone_names_its_base_file() -> None:
    (error,) = (each for each in netsim.check(FILES[1]).findings if each.code == "deploy-error")

    assert FILES[0] in error.remedy.params["files"]


def test_scenario_and_missing_file_are_both_reported() -> None:
    others = [str(REPO_ROOT / "scenarios" / "quickstart.yaml"), "missing.yml"]

    assert [each.file for each in netsim.check([FILES[0], *others]).problems] == others


@pytest.mark.slow
def test_run_compare_and_sweep_take_several_files(tmp_path: Path) -> None:
    sweep = tmp_path / "sweep.yaml"
    both = ",".join(FILES)
    sweep.write_text(json.dumps({"sweep": {"scenario": FILES, "vary": {"seed": [1, 2]}}}))

    command = netsim.run(FILES, runs=1, effort="verdict").manifest.command

    assert FILES[1] in command.format_for_shell()
    assert main(["compare", both, both, "--effort", "verdict", "--runs", "1"]) == 0
    assert read_sweep_file(sweep).scenario == list(map(Path, FILES))
