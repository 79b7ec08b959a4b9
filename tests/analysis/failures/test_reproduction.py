"""The commands that `-v` prints repeat the rows of the failure matrix exactly."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.cli.main import main
from tests.analysis.failures.scenarios import SHOP
from tests.helpers import split_command

pytestmark = pytest.mark.slow

STACK = """services:
  web:
    image: nginx:1.27
    ports: ["80:80"]
    environment: {REDIS_URL: "redis://cache:6379"}
  cache: {image: "redis:7"}
"""
SHOP_OPTIONS = """--load 0.5x --seed 7 --set 'faults=[{at: 2s, kill_task: db}]'
--set 'load.users.rate={poisson: [[0s, 5/s], [4s, 20/s]]}' --set services.db.image.size=100MB
--set 'services.web.autoscale={min: 1, max: 3, target: {requests: 50/s}}'"""


@pytest.mark.full
@pytest.mark.parametrize(
    ("text", "options"),
    [(SHOP, SHOP_OPTIONS), (STACK, "--nodes 3x1 --load 7/s --cpu web=20ms --runs 1")],
    ids=["scenario", "stack"],
)
@pytest.mark.usefixtures("only_until_matrix")
def test_printed_commands_repeat_each_row(
    text: str, options: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (file := tmp_path / "my app.yml").write_text(text)
    flags = ["--effort", "quick", "--jobs", "1", "-v", "-o", str(tmp_path)]
    main(["run", str(file), *split_command(options), *flags])
    lines = capsys.readouterr().out.splitlines()
    commands = [split_command(line) for line in lines if line.lstrip().startswith("netsim run ")]
    rows = json.loads((tmp_path / "result.json").read_text())["summary"]["failure_matrix"]

    # The terminal leaves out the leader's crash if it is no worse than a follower's.
    assert len(commands) >= len(rows) - 1 >= 3
    assert any("--first-run" in command for command in commands)
    for command in commands:
        (row,) = (
            row
            for row in rows
            if all(f"{key}={value}" in command for key, value in row["typical_run"]["set"].items())
        )
        main([*command[1:], "--format", "json"])
        events = json.loads(capsys.readouterr().out)["failovers"]
        if row["kind"] == "drain":  # A plain run lists each node's drain.
            failed = sum(event["failed_requests"] for event in events)
            assert failed == pytest.approx(row["typical_run"]["failed_requests"])
            continue
        (event,) = events
        assert event["failed_requests"] == row["typical_run"]["failed_requests"]
        assert event["outage_s"]["value"] in row["errors_for_s"]["samples"]
        assert event["phases"] == row["phases"]
