"""The whole way, from a file through the engine to the files of a result."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import jsonschema
import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.cli.main import main
from netsim.results.io import build_json_schema
from tests.helpers import INSTALLED
from tests.results.fake_results import SCENARIO_TEXT


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "tiny.yaml"
    path.write_text(SCENARIO_TEXT.replace("duration: 10s", "duration: 4s\nwarmup: 1s"))
    return path


def test_run_report_and_again_the_same(file: Path, tmp_path: Path) -> None:
    assert main(["run", str(file), "--out", str(tmp_path / "a"), "--quiet"]) == 0
    assert main(["run", str(file), "--out", str(tmp_path / "b"), "--quiet"]) == 0
    assert main(["report", str(tmp_path / "a"), "--quiet"]) == 0
    a, b = (json.loads((tmp_path / x / "result.json").read_text()) for x in "ab")
    jsonschema.validate(a, build_json_schema(), jsonschema.Draft7Validator)
    a["manifest"].pop("wall_s"), b["manifest"].pop("wall_s")
    assert a == b
    users = a["workloads"]["users"]
    assert users["offered_per_s"]["low"] < 100 < users["offered_per_s"]["high"]
    assert users["completed"] == users["sent"] > 1000
    assert users["latency_s"]["p50"]["value"] > 0.022  # 20 ms away and 2 ms of work
    for key in ("p50", "p99"):
        total = sum(stage["value"] for stage in users["attribution"][key].values())
        assert total == pytest.approx(users["latency_s"][key]["value"], rel=1e-6)
    assert a["nodes"]["worker-1"]["cpu"]["value"] == pytest.approx(
        0.05, rel=0.3
    )  # 50/s, 2 ms, 2 cores


def test_from_python(file: Path) -> None:
    told: list[float] = []
    found = netsim.run(file, runs=2, progress=netsim.ProgressCallbacks(on_progress=told.append))
    assert told == sorted(told)
    assert told[-1] == 1.0
    assert found.workloads.loc["users", "failed"] == 0
    assert netsim.run(netsim.load(file), runs=2).data["workloads"] == found.data["workloads"]
    assert netsim.run(file, seed=2, runs=2).data["workloads"] != found.data["workloads"]


def test_a_scenario_without_load_is_valid(tmp_path: Path) -> None:
    text = SCENARIO_TEXT.split("load:")[0].replace("duration: 10s", "duration: 2s\nwarmup: 0s")
    found = netsim.run(loads(text), runs=2)
    assert found.data["workloads"] == {}
    assert found.data["bottleneck"]["station"] is None
    found.save(tmp_path)


def worked_s(process: int) -> float:
    """Processor time of a process."""
    words = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()
    return (int(words[11]) + int(words[12])) / os.sysconf("SC_CLK_TCK")


def test_ctrl_c_writes_what_is_complete(file: Path, tmp_path: Path) -> None:
    """A replication takes some tenths of a second, after one to two in which Python starts."""
    out = tmp_path / "out"
    file.write_text(file.read_text().replace("duration: 4s", "duration: 1s"))
    command = [
        sys.executable,
        "-m",
        "netsim",
        "run",
        "--engine",
        "reference",
        str(file),
        "--replications",
        "500",
        "--out",
        str(out),
    ]
    environment = os.environ | {"PYTHONPATH": INSTALLED}
    process = subprocess.Popen(
        command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    )
    until = time.monotonic() + 30
    while process.poll() is None and worked_s(process.pid) < 3 and time.monotonic() < until:
        time.sleep(0.05)
    process.send_signal(signal.SIGINT)
    _, told = process.communicate(timeout=60)
    assert process.returncode == 130
    assert "Traceback" not in told
    if out.joinpath("result.json").exists():
        manifest = json.loads((out / "result.json").read_text())["manifest"]
        assert manifest["interrupted"]
        assert 0 < manifest["replications"] < 500
        assert "Interrupted" in told
    else:
        assert "nterrupted" in told
