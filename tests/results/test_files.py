"""The files: whole or not there, equal for equal runs, and readable again."""

from __future__ import annotations

import csv
import json
import os
import pickle
from pathlib import Path
from unittest.mock import Mock
from xml.etree import ElementTree

import pytest

from netsim.core.errors import ResultError
from netsim.results.io import load_result, save, stations_text, write_atomic, write_texts
from netsim.results.metrics.resource_columns import NUMBERS, ResourceColumns
from netsim.results.result import flatten_metrics
from tests.results.fake_results import result

EXPECT = ("users.latency.p99 < 1s", "users.errors > 50%", "failover.recovery_time < 20s")


def test_all_files(tmp_path: Path) -> None:
    paths = result(*EXPECT).save(tmp_path / "new" / "folder")
    names = ["result.json", "timeseries.csv", "stations.csv", "junit.xml", "report.html"]
    assert [os.path.basename(p) for p in paths] == names
    assert sorted(os.listdir(tmp_path / "new" / "folder")) == sorted(names)


def test_no_junit_without_expectations_and_an_old_one_goes(tmp_path: Path) -> None:
    save(result(*EXPECT), tmp_path)
    assert (tmp_path / "junit.xml").exists()
    save(result(), tmp_path)
    assert not (tmp_path / "junit.xml").exists()


def test_equal_runs_differ_in_wall_time_only(tmp_path: Path) -> None:
    save(result(*EXPECT, wall_s=1.0), tmp_path / "a")
    save(result(*EXPECT, wall_s=2.0), tmp_path / "b")
    for name in ("timeseries.csv", "stations.csv", "report.html"):
        assert (tmp_path / "a" / name).read_bytes() == (tmp_path / "b" / name).read_bytes()
    a, b = (json.loads((tmp_path / x / "result.json").read_text()) for x in "ab")
    assert (a["manifest"].pop("wall_s"), b["manifest"].pop("wall_s")) == (1.0, 2.0)
    assert a == b
    assert list(a["stations"]) == list(b["stations"])


def test_a_failed_write_leaves_the_old_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_atomic(tmp_path / "x", "old")

    def fail(source: object, target: object) -> None:
        raise OSError("disk full")

    monkeypatch.setattr(os, "replace", fail)
    with pytest.raises(OSError, match="disk full"):
        write_atomic(tmp_path / "x", "new")
    assert (tmp_path / "x").read_text() == "old"
    assert os.listdir(tmp_path) == ["x"]


def test_what_a_killed_process_left_is_removed(tmp_path: Path) -> None:
    """Not what another one writes just now."""
    left, now, other = (tmp_path / name for name in (".a[1].1.tmp", ".a[1].2.tmp", ".b.1.tmp"))
    for path in (left, now, other):
        path.touch()
    os.utime(left, (0, 0)), os.utime(other, (0, 0))
    write_atomic(tmp_path / "a[1]", "new")
    assert sorted(os.listdir(tmp_path)) == [now.name, other.name, "a[1]"]


def test_files_that_belong_together_are_replaced_together(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A full disk at the second one leaves both as they were."""
    write_texts(tmp_path, {"a": "old", "b": "old"})
    monkeypatch.setattr(os, "fsync", Mock(side_effect=[None, OSError("disk full")]))
    with pytest.raises(OSError, match="disk full"):
        write_texts(tmp_path, {"a": "new", "b": "new"})
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {"a": "old", "b": "old"}


def test_round_trip(tmp_path: Path) -> None:
    first = result(*EXPECT)
    save(first, tmp_path)
    for path in (tmp_path, tmp_path / "result.json"):
        again = load_result(path)
        assert again.data == json.loads(json.dumps(first.data))
        assert list(again.stations_all) == list(first.stations_all)
        assert len(again.series_rows) == len(first.series_rows)
        assert again.status == "fail"
    (tmp_path / "stations.csv").unlink()
    (tmp_path / "timeseries.csv").unlink()
    assert load_result(tmp_path).stations_all == first.data["stations"]


def test_a_result_that_was_read_can_go_to_another_process(tmp_path: Path) -> None:
    save(result(), tmp_path)
    read = load_result(tmp_path)
    assert pickle.loads(pickle.dumps(read)).stations_all == read.stations_all != {}


def test_tables(tmp_path: Path) -> None:
    save(result(), tmp_path)
    with (tmp_path / "timeseries.csv").open() as stream:
        rows = list(csv.DictReader(stream))
    assert len(rows) == 50
    assert rows[3]["t_s"] == "0.6"
    assert rows[3]["workload"] == "users"
    with (tmp_path / "stations.csv").open() as stream:
        stations = list(csv.DictReader(stream))
    assert len(stations) == 8
    assert stations[0]["station"] == "worker-1/cpu0"
    assert float(stations[0]["utilisation"]) == pytest.approx(0.71)


def test_the_table_of_stations_says_what_the_result_says(tmp_path: Path) -> None:
    found = result()
    save(found, tmp_path)
    assert found.stations_all == found.data["stations"]
    for name, read in load_result(tmp_path).stations_all.items():
        told = flatten_metrics(found.data["stations"][name]).items()
        assert flatten_metrics(read) == {
            k: pytest.approx(v, rel=1e-8) if k in NUMBERS else v for k, v in told
        }


def test_no_station_is_a_formula_to_a_spreadsheet() -> None:
    found = result()
    found.stations_all = ResourceColumns.of({"=1+1": found.data["stations"]["worker-1/cpu0"]})
    assert stations_text(found).splitlines()[1].startswith("'=1+1,cpu,worker-1,0.71,")


def test_junit(tmp_path: Path) -> None:
    save(result(*EXPECT), tmp_path)
    suite = ElementTree.parse(tmp_path / "junit.xml").getroot()
    assert (suite.get("tests"), suite.get("failures"), suite.get("skipped")) == ("3", "1", "1")
    good, bad, open_one = suite.findall("testcase")
    assert good.get("name") == "users.latency.p99 < 1s"
    assert len(good) == 0
    failure = bad.find("failure")
    assert failure is not None
    assert failure.get("message") == "found 0 % (95 %: 0 % to 0 %)"
    assert open_one.find("skipped") is not None


def test_frames() -> None:
    found = result(errors=10)
    assert found.workloads.loc["users", "errors_timeout"] == 30
    assert found.workloads.loc["users", "latency_s_p99_low"] > 0
    assert found.stations.index[0] == "worker-1/cpu0"
    assert found.nodes.loc["worker-1", "tasks"] == 1
    assert list(found.timeseries.columns)[:3] == ["t_s", "workload", "started_per_s"]
    assert "tiny" in repr(found)


@pytest.mark.parametrize(
    ("content", "words"),
    [
        (None, "no such file"),
        ("not json", "expected JSON"),
        ("[1]", "other JSON"),
        ('{"schema": 1}', "other JSON"),
        ("\udcff", "expected JSON"),
    ],
)
def test_what_is_no_result(tmp_path: Path, content: str | None, words: str) -> None:
    if content is not None:
        (tmp_path / "result.json").write_bytes(content.encode("utf-8", "surrogateescape"))
    with pytest.raises(ResultError, match=words):
        load_result(tmp_path)


@pytest.mark.parametrize("number", ["nan", "inf"])
def test_what_is_no_number_in_the_table_of_stations(tmp_path: Path, number: str) -> None:
    save(result(), tmp_path)
    table = tmp_path / "stations.csv"
    table.write_text(table.read_text().replace(",0.71,", f",{number},", 1))
    with pytest.raises(
        ResultError, match=f"expected the tables of netsim run, got {number} where a number"
    ):
        load_result(tmp_path)


def test_another_version_and_broken_tables(tmp_path: Path) -> None:
    save(result(), tmp_path)
    (tmp_path / "timeseries.csv").write_text("t_s,workload\n0,users\n")
    with pytest.raises(ResultError, match="expected the tables"):
        load_result(tmp_path)
    data = json.loads((tmp_path / "result.json").read_text())
    (tmp_path / "result.json").write_text(json.dumps(data | {"schema": 2}))
    with pytest.raises(ResultError, match="expected schema 1, got 2"):
        load_result(tmp_path)


@pytest.mark.parametrize(
    ("where", "value", "told"),
    [
        (("workloads",), [1], "workloads: [1] is not of type 'object'"),
        (("samples",), 7, "samples: 7 is not of type 'object'"),
        (
            ("workloads", "users", "latency_s"),
            {},
            "workloads.users.latency_s: 'mean' is a required property",
        ),
        (("bottleneck",), {}, "run it again:\n  bottleneck: "),
        (
            ("workloads", "users", "latency_histogram", "counts"),
            [1],
            "columns of one length expected, got",
        ),
        (("paths", 0, "request", 0), ["tcp.send", 1.5, "-", 3], "1.5 is not of type 'string'"),
    ],
)
def test_a_damaged_result_says_where(
    where: tuple[str, ...], value: object, told: str, tmp_path: Path
) -> None:
    save(result(*EXPECT), tmp_path)
    data = json.loads((tmp_path / "result.json").read_text())
    inside = data
    for key in where[:-1]:
        inside = inside[key]
    inside[where[-1]] = value
    (tmp_path / "result.json").write_text(json.dumps(data))
    with pytest.raises(ResultError) as raised:
        load_result(tmp_path)
    assert told in str(raised.value)
    assert str(raised.value).startswith(
        f"{tmp_path / 'result.json'}: damaged, or not written by netsim run"
    )


def test_control_characters_of_somebody_elses_result_are_spelled_out(tmp_path: Path) -> None:
    """A terminal would take them for orders."""
    save(result(*EXPECT), tmp_path)
    data = json.loads((tmp_path / "result.json").read_text())
    data["scenario"]["name"] = "a\x1b[31mb\x07\x9b"
    data["workloads"] = {f"{name}\r": found for name, found in data["workloads"].items()}
    (tmp_path / "result.json").write_text(json.dumps(data))
    found = load_result(tmp_path)
    assert found.data["scenario"]["name"] == r"a\x1b[31mb\x07\x9b"
    assert list(found.data["workloads"]) == [r"users\x0d"]


@pytest.mark.parametrize(("key", "value"), [("schema", "\x1b[31m"), ("workloads", {"a\x1b[2J": 1})])
def test_what_is_refused_is_spelled_out_too(key: str, value: object, tmp_path: Path) -> None:
    save(result(*EXPECT), tmp_path)
    data = json.loads((tmp_path / "result.json").read_text())
    (tmp_path / "result.json").write_text(json.dumps(data | {key: value}))
    with pytest.raises(ResultError) as raised:
        load_result(tmp_path)
    assert r"\x1b" in str(raised.value)
    assert "\x1b" not in str(raised.value)
