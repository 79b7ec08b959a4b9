"""A real segmentation fault in machine code ends a command with a message, and no stale files."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.helpers import NETSIM_IMPORT_DIR, skip_on_windows

pytestmark = pytest.mark.slow

SCENARIO = """
netsim: 1
duration: 5s
nodes: {node: {role: manager}}
services: {web: {ports: ["80:80"], replicas: 2}}
load: {users: {from: outside, to: "web:80", rate: 50/s}}
"""
#: Python imports this in the command and in its workers. It breaks the runs with two replicas.
PLANT = """
from netsim.simulation.dataplane.engine import DataPlane

advance = DataPlane.advance

def advance_with_wild_pointer(plane, until_ps):
    if len(plane.topology.servers) == 2:
        plane.memory.run.conntrack_tables_address = 8
    return advance(plane, until_ps)

DataPlane.advance = advance_with_wild_pointer
"""


def run_with_plant(arguments: str) -> subprocess.CompletedProcess[str]:
    Path("sitecustomize.py").write_text(PLANT)
    Path("web.yaml").write_text(SCENARIO)
    environment = os.environ | {"PYTHONPATH": os.pathsep.join([".", str(NETSIM_IMPORT_DIR)])}
    command = [sys.executable, "-m", "netsim", *arguments.split()]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


@skip_on_windows("the command does not catch a crash there")
def test_run_names_the_command_that_locates_the_crash_and_sets_earlier_results_aside() -> None:
    Path("out").mkdir()
    Path("out/result.json").write_text('{"schema": 2, "earlier": 1}')

    process = run_with_plant("run web.yaml --jobs 1 -o out")

    assert process.returncode == 1
    assert "bug in netsim" in process.stderr
    assert "netsim run web.yaml --jobs 1 -o out --engine checked" in process.stderr
    assert sorted(os.listdir("out")) == ["junit.xml", "result.json.previous"]
    assert "SIGSEGV" in Path("out/junit.xml").read_text()


@skip_on_windows("the command does not catch a crash there")
@pytest.mark.full
@pytest.mark.parametrize("jobs", [1, 2])
def test_sweep_loses_only_the_point_that_crashes(jobs: int) -> None:
    grid = {"scenario": "web.yaml", "vary": {"services.web.replicas": [1, 2, 3]}, "runs": 2}
    Path("grid.yaml").write_text(json.dumps({"sweep": grid}))

    process = run_with_plant(f"sweep grid.yaml --jobs {jobs} --no-cache --format json")

    assert [each["status"] for each in json.loads(process.stdout)["points"]] == [
        "ok",
        "error",
        "ok",
    ]
    assert process.returncode == 1
    assert "--engine checked" in process.stderr
