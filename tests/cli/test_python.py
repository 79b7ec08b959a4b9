"""netsim.check and netsim.trace: what the commands use, with types."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

import netsim
from netsim.cli import main as cli
from tests.results.fake_results import TEXT

RUN = CliRunner()


@pytest.fixture
def file(tmp_path: Path) -> Path:
    (tmp_path / "tiny.yaml").write_text(TEXT)
    return tmp_path / "tiny.yaml"


def test_check_tells_problems_and_limits(file: Path) -> None:
    good, bad = netsim.check(file), netsim.check(file, {"services.wbe.replicas": 3, "seed": -1})
    assert good.valid
    assert good.counts["nodes"] == 3
    assert not good.exceeded
    assert set(good.frame["status"]) <= {"ok", "near", "risk"}
    assert [p.code for p in bad.problems] == [
        "BAD_PATH",
        "OUT_OF_RANGE",
    ]
    assert "services.wbe" in bad._repr_html_()
    full = netsim.check(
        netsim.load(file, {"networks.net.subnet": "10.1.0.0/30", "services.web.replicas": 5})
    )
    assert full.valid
    assert {limit["id"] for limit in full.exceeded} == {"addresses"}
    assert (
        json.loads(RUN.invoke(cli.app, ["check", str(file), "--format", "json"]).stdout)
        == good.to_dict()
    )


def test_trace_adds_up(file: Path) -> None:
    found = netsim.trace(file, "outside", "web:8080")
    ways = found.stages.groupby("way")["ns"].sum()
    assert found.total_s == pytest.approx((ways["request"] + ways["reply"]) / 1e9)
    assert found.data == netsim.trace(netsim.load(file), "outside", "web:8080").data
    told = RUN.invoke(cli.app, ["trace", str(file), "outside", "web:8080", "--format", "json"])
    assert json.loads(told.stdout) == found.data
    with pytest.raises(netsim.UnreachableError):
        netsim.trace(file, "outside", "nobody")
