"""Compares the output of real load test tools and a browser with what their server recorded."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest
import yaml

from netsim.cli.main import main
from netsim.importers.logs.formats import LogError
from netsim.importers.logs.sources import read_traffic
from tests.helpers import ROOT

#: Written by Locust 2.48.0, k6 2.2.0 and Playwright 1.66.1 with Chromium 156. truth.json is the
#: server's record.
FILES = ROOT / "tests" / "data" / "requests"
TRUTH: dict[str, Any] = json.loads((FILES / "truth.json").read_text())
K6 = ("k6-export.json", "k6-handle.json", "k6-machine.json", "k6-points.json", "k6-points.csv")
SECRET = "PLANTED"


def truth_of(name: str) -> dict[str, Any]:
    return dict(TRUTH[re.split("[-_.]", name)[0]])


@pytest.mark.parametrize(
    "name", [*K6, "locust_stats.csv", "locust_stats_history.csv", "browser.har"]
)
def test_what_it_tells_is_true(name: str) -> None:
    """Clients measure at least the server's latency, plus up to 60 ms on the busy test machine."""
    found, true = read_traffic(FILES / name), truth_of(name)
    assert found.requests == pytest.approx(true["requests"], rel=0.02 if "history" in name else 0)
    assert found.errors == true["errors"]
    assert found.clients
    assert found.latency is not None
    assert true["p50_s"] <= found.latency["p50"] < true["p50_s"] + 0.06
    if found.size is not None:
        assert found.size == pytest.approx(true["size"], rel=0.1)
    assert found.hints


@pytest.mark.parametrize("name", ["locust_stats.csv", "k6-points.json", "k6-points.csv"])
def test_arrivals_are_told_where_they_are_known(name: str) -> None:
    found, true = read_traffic(FILES / name), truth_of(name)
    assert found.start == pytest.approx(true["first_s"], abs=2.1)
    middle = (true["first_s"] + true["last_s"]) / 2
    assert float(found.before(middle)) == pytest.approx(true["by_the_middle"], rel=0.15)
    assert found.covers(true["first_s"], true["last_s"])


def test_each_form_of_a_summary_says_the_same() -> None:
    found = [read_traffic(FILES / name) for name in K6[:3]]
    assert len({(one.requests, one.errors, one.size) for one in found}) == 1
    assert [one.seconds for one in found] == pytest.approx([found[0].seconds] * 3, rel=0.02)
    assert not any(one.covers(truth_of("k6")["first_s"], truth_of("k6")["last_s"]) for one in found)
    assert all("arrival times" in " ".join(one.hints) for one in found)


def imported(
    folder: Path, name: str, capsys: pytest.CaptureFixture[str]
) -> tuple[dict[str, Any], str, str]:
    """Import a stack with a request file. Return the scenario, its text and stderr."""
    (folder / "stack.yml").write_text("services: {web: {image: 'nginx:1.27', ports: ['80:80']}}\n")
    out = folder / "shop.yaml"
    assert (
        main(["import", str(folder / "stack.yml"), "-o", str(out), "--requests", str(FILES / name)])
        == 0
    )
    return yaml.safe_load(out.read_text()), out.read_text(), capsys.readouterr().err


def test_a_test_is_imported_like_a_log(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    for name in ("locust_stats.csv", "k6-export.json", "k6-points.json"):
        true = truth_of(name)
        found, text, told = imported(tmp_path, name, capsys)
        rate = float(found["load"]["users"]["rate"].removesuffix("/s"))
        assert rate == pytest.approx(
            true["requests"] / (true["last_s"] - true["first_s"]), rel=0.15
        )
        assert "load test" in text
        assert "real users" in told
        (tmp_path / "shop.yaml").unlink()


def test_a_visit_tells_sizes_but_no_load(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    found, text, told = imported(tmp_path, "browser.har", capsys)
    assert found["load"]["users"]["response_size"] == f"{round(truth_of('browser')['size'])}B"
    assert "rate: 50/s" in text
    assert "assumed 50/s" in text
    assert "--load" in told


@pytest.mark.parametrize(
    "name", sorted(path.name for path in FILES.iterdir() if path.name != "truth.json")
)
def test_no_cookie_and_no_token_is_written(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    found = read_traffic(FILES / name)
    _, text, told = imported(tmp_path, name, capsys)
    assert SECRET not in json.dumps(found.to_dict()) + text + told
    assert "127.0.0.1" not in json.dumps(found.to_dict()) + text


def test_others_and_the_browsers_memory_are_left_out(tmp_path: Path) -> None:
    data = json.loads((FILES / "browser.har").read_text())
    entries = data["log"]["entries"]
    elsewhere = json.loads(json.dumps(entries[1]))
    elsewhere["request"]["url"] = f"https://cdn.example/{SECRET}.js"
    entries += [elsewhere, {**entries[1], "_fromCache": "memory"}]
    (tmp_path / "x.har").write_text("\ufeff" + json.dumps(data, indent=2))
    found, plain = read_traffic(tmp_path / "x.har"), read_traffic(FILES / "browser.har")
    assert found.requests == plain.requests
    assert found.hints[-1].endswith(": 2")


def test_half_a_file_is_told(tmp_path: Path) -> None:
    for name in ("browser.har", "k6-export.json"):
        text = (FILES / name).read_text()
        (tmp_path / name).write_text(text[: len(text) // 2])
        with pytest.raises(LogError, match=f"{name} .* incomplete"):
            read_traffic(tmp_path / name)
    (tmp_path / "a.har").write_text('{"log": {"entries": []}}')
    with pytest.raises(LogError, match="no requests"):
        read_traffic(tmp_path / "a.har")


def test_one_table_alone_is_enough(tmp_path: Path) -> None:
    for name, missing in (
        ("locust_stats.csv", "arrival times"),
        ("locust_stats_history.csv", "p90, p99 and routes"),
    ):
        folder = tmp_path / name.removesuffix(".csv")
        folder.mkdir()
        shutil.copy(FILES / name, folder)
        found = read_traffic(folder / name)
        assert any(missing in hint for hint in found.hints)
        assert found.busiest()[0] > 0
