"""Compares the output of real load test tools and a browser with what their server recorded."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path
from statistics import fmean
from typing import Any

import pytest
import yaml

from netsim.cli.main import main
from netsim.importers.logs.formats import LogReadError
from netsim.importers.logs.sources import read_traffic
from tests.helpers import REPO_ROOT

#: Written by Locust 2.48.0, k6 2.2.0 and Playwright 1.66.1 with Chromium 156. truth.json is the
#: server's record.
FILES = REPO_ROOT / "tests" / "data" / "requests"
TRUTH: dict[str, Any] = json.loads((FILES / "truth.json").read_text())
K6_FILES = (
    "k6-export.json",
    "k6-handle.json",
    "k6-machine.json",
    "k6-points.json",
    "k6-points.csv",
)
SECRET = "PLANTED"


def get_server_record(name: str) -> dict[str, Any]:
    return dict(TRUTH[re.split("[-_.]", name)[0]])


@pytest.mark.parametrize(
    "name", [*K6_FILES, "locust_stats.csv", "locust_stats_history.csv", "browser.har"]
)
def test_counts_sizes_and_latency_match_server_record(name: str) -> None:
    """Clients measure the server's latency plus up to 60 ms on the busy test machine."""
    actual = read_traffic(FILES / name)
    true = get_server_record(name)
    assert actual.requests == pytest.approx(true["requests"], rel=0.02 if "history" in name else 0)
    assert actual.errors == true["errors"]
    assert actual.is_client_side
    assert actual.latency_s is not None
    assert true["p50_s"] <= actual.latency_s["p50"] < true["p50_s"] + 0.06
    if actual.response_bytes is not None:
        assert actual.response_bytes == pytest.approx(true["size"], rel=0.1)
    assert actual.hints


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("name", ["locust_stats.csv", "k6-points.json", "k6-points.csv"])
def test_arrival_times_match_server_record(name: str) -> None:
    actual = read_traffic(FILES / name)
    true = get_server_record(name)
    assert actual.start_s == pytest.approx(true["first_s"], abs=2.1)
    middle = (true["first_s"] + true["last_s"]) / 2
    assert float(actual.count_arrivals_before(middle)) == pytest.approx(
        true["by_the_middle"], rel=0.15
    )
    assert actual.start_s <= true["first_s"] + 5
    assert actual.start_s + actual.duration_s >= true["last_s"] - 15


def test_all_k6_summary_formats_agree() -> None:
    actual = [read_traffic(FILES / name) for name in K6_FILES[:3]]
    assert len({(item.requests, item.errors, item.response_bytes) for item in actual}) == 1
    assert [item.duration_s for item in actual] == pytest.approx(
        [actual[0].duration_s] * 3, rel=0.02
    )
    assert all(len(item.counts) == 1 for item in actual)
    assert all("arrival times" in " ".join(item.hints) for item in actual)


def import_with_requests(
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


@pytest.mark.slow
def test_load_test_rate_becomes_scenario_load(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    for name in ("locust_stats.csv", "k6-export.json", "k6-points.json"):
        true = get_server_record(name)
        actual, text, output = import_with_requests(tmp_path, name, capsys)
        rate = float(actual["load"]["users"]["rate"].removesuffix("/s"))
        assert rate == pytest.approx(
            true["requests"] / (true["last_s"] - true["first_s"]), rel=0.15
        )
        assert "load test" in text
        assert "real users" in output
        (tmp_path / "shop.yaml").unlink()


def test_har_file_gives_sizes_but_no_load(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    actual, text, output = import_with_requests(tmp_path, "browser.har", capsys)
    entries = json.loads((FILES / "browser.har").read_text())["log"]["entries"]
    served = [each["response"]["bodySize"] for each in entries if each["response"]["status"] < 500]
    assert actual["load"]["users"]["response_size"]["lognormal"]["mean"] == f"{fmean(served):.0f}B"
    assert "rate: 50/s" in text
    assert "load.users.rate: {value: 50/s" in text
    assert "--load" in output


@pytest.mark.full
@pytest.mark.parametrize(
    "name", sorted(path.name for path in FILES.iterdir() if path.name != "truth.json")
)
def test_no_cookie_and_no_token_is_written(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    actual = read_traffic(FILES / name)
    _, text, output = import_with_requests(tmp_path, name, capsys)
    assert SECRET not in repr(actual) + text + output
    assert "127.0.0.1" not in repr(actual) + text


def test_har_skips_cached_and_third_party_requests(tmp_path: Path) -> None:
    data = json.loads((FILES / "browser.har").read_text())
    entries = data["log"]["entries"]
    elsewhere = json.loads(json.dumps(entries[1]))
    elsewhere["request"]["url"] = f"https://cdn.example/{SECRET}.js"
    entries += [elsewhere, {**entries[1], "_fromCache": "memory"}]
    (tmp_path / "x.har").write_text(json.dumps(data, indent=2), encoding="utf-8-sig")
    actual = read_traffic(tmp_path / "x.har")
    plain = read_traffic(FILES / "browser.har")
    assert actual.requests == plain.requests
    assert actual.hints[-1].endswith(": 2")


def test_truncated_file_raises_log_error(tmp_path: Path) -> None:
    for name in ("browser.har", "k6-export.json"):
        text = (FILES / name).read_text()
        (tmp_path / name).write_text(text[: len(text) // 2])
        with pytest.raises(LogReadError, match=f"{name} .* incomplete"):
            read_traffic(tmp_path / name)
    (tmp_path / "a.har").write_text('{"log": {"entries": []}}')
    with pytest.raises(LogReadError, match="no requests"):
        read_traffic(tmp_path / "a.har")


def test_either_locust_table_alone_is_enough(tmp_path: Path) -> None:
    for name, missing in (
        ("locust_stats.csv", "arrival times"),
        ("locust_stats_history.csv", "p90, p99 and routes"),
    ):
        folder = tmp_path / name.removesuffix(".csv")
        folder.mkdir()
        shutil.copy(FILES / name, folder)
        actual = read_traffic(folder / name)
        assert any(missing in hint for hint in actual.hints)
        assert actual.compute_rates().sustained_rps > 0


@pytest.mark.parametrize(
    ("minutes", "span_s"), [((0, 20, 50), 30), ((50, 0, 20, 0), 30), ((0, 9), 20)]
)
def test_time_between_files_is_not_idle_time(
    minutes: tuple[int, ...], span_s: int, tmp_path: Path
) -> None:
    line = '192.0.2.1 - - [01/Feb/2026:10:{:02}:{:02} +0000] "GET / HTTP/1.1" 200 5 "-" "-"\n'
    files = [tmp_path / f"{index}.log" for index in range(len(minutes))]
    for file, minute in zip(files, minutes, strict=True):
        file.write_text("".join(line.format(minute, second) for second in range(11)) * 10)

    traffic = read_traffic(files)

    assert traffic.requests == 110 * len(files)
    assert traffic.duration_s == pytest.approx(span_s, abs=1)
