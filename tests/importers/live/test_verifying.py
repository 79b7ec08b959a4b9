"""Tests of `netsim verify` on the recording of a real swarm."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest

from netsim.cli.main import main
from tests.helpers import ROOT

FORUM = ROOT / "tests" / "data" / "lab" / "forecasts" / "forum"


def run_verify(scenario: Path, out: Path, *more: str) -> tuple[int, dict[str, Any]]:
    """Run `netsim verify` and return its exit code and its rows by metric."""
    arguments = [
        "verify",
        str(scenario),
        "--against",
        str(FORUM),
        "--replications",
        "6",
        "--out",
        str(out),
        "--quiet",
    ]
    code = main([*arguments, *more])
    actual = json.loads((out / "verification.json").read_text())
    return code, {row["what"]: row for row in actual["rows"]}


@pytest.fixture(scope="module")
def imported(tmp_path_factory: pytest.TempPathFactory) -> Path:
    scenario = tmp_path_factory.mktemp("forum") / "forum.yaml"
    assert main(["import", str(FORUM), "-o", str(scenario), "--quiet"]) == 0
    return scenario


def test_imported_model_matches_recording_at_recorded_load(imported: Path, tmp_path: Path) -> None:
    code, rows = run_verify(imported, tmp_path, "--within", "50%")
    assert code == 0
    for name in ("people", "posts", "web"):
        assert abs(rows[name]["error"]) < 0.1, name
    assert abs(rows["latency p50"]["error"]) < 0.15
    assert abs(rows["latency p90"]["error"]) < 0.2
    page = (tmp_path / "report.html").read_text()
    assert "All 9 numbers are within 50 %." in page
    assert "against the recording forum" in page


def test_verify_names_the_wrong_assumption(imported: Path, tmp_path: Path) -> None:
    """The CPU time of posts is tripled, with the true value still inside the assumed range."""
    text, changed = re.subn(
        r"6190us(.*?# assumed )6190us \(\S+ to \S+\)",
        r"18ms\g<1>18ms (6ms to 20ms)",
        imported.read_text(),
    )
    assert changed == 1
    (tmp_path / "wrong.yaml").write_text(text)
    code, rows = run_verify(tmp_path / "wrong.yaml", tmp_path)
    assert code == 99
    cost = float(re.search(r"is guessed as 18ms; ([\d.]+)ms would fit", rows["posts"]["guess"])[1])  # type: ignore[index]
    assert cost == pytest.approx(6.2, rel=0.1)
    for name in ("latency p90", "node worker-1"):
        assert (
            "services.posts.work.cpu.lognormal.mean is guessed as 18ms; with 6ms"
            in rows[name]["guess"]
        ), name
    assert rows["people"]["guess"] is None
