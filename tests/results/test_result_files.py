"""Saving and loading a result, and its JSON Schema."""

from __future__ import annotations

import csv
import json
import os
import pickle
import shutil
from functools import reduce
from operator import getitem
from pathlib import Path
from unittest.mock import Mock

import jsonschema
import pandas as pd
import pytest

from netsim import ResultError, load_result
from netsim.core.output_files import write_text_files
from netsim.results.io import build_json_schema, format_resources_csv
from tests.helpers import skip_on_windows
from tests.results.fake_results import make_result

THRESHOLDS = ("users.latency.p99 < 1s", "users.errors > 50%", "failover.recovery_time < 20s")


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("result")
    make_result(*THRESHOLDS).save(directory)
    return directory


@pytest.fixture
def saved(original: Path, tmp_path: Path) -> Path:
    """Return a directory that holds a copy of the fake result."""
    return shutil.copytree(original, tmp_path, dirs_exist_ok=True)


def write_edited_result(directory: Path, path: tuple[str | int, ...], value: object) -> None:
    """Write the fake result as `result.json`, with one value replaced."""
    document = make_result(*THRESHOLDS).to_dict()
    reduce(getitem, path[:-1], document)[path[-1]] = value
    (directory / "result.json").write_text(json.dumps(document))


@pytest.mark.slow
@pytest.mark.parametrize(("runs", "errors"), [(1, 0), (3, 30)])
def test_result_satisfies_the_generated_schema(runs: int, errors: int) -> None:
    document = make_result(*THRESHOLDS, errors=errors, replications=runs).to_dict()

    jsonschema.validate(document, build_json_schema())


@pytest.mark.slow
def test_every_field_of_the_result_models_is_described_in_the_schema() -> None:
    schema = build_json_schema()
    models = {"Result": schema, **schema["$defs"]}

    undescribed = [
        f"{name}.{key}"
        for name, model in models.items()
        for key, field in model.get("properties", {}).items()
        if "description" not in field and not name.endswith("Estimate")
    ]

    assert undescribed == []


@pytest.mark.slow
def test_result_has_the_documented_keys() -> None:
    document = make_result().to_dict()

    assert document["schema"] == 2
    assert document.keys() >= {"summary", "thresholds", "workloads", "resources", "failovers"}
    assert document["manifest"].keys() >= {"engine", "events", "wall_s", "runs", "seed"}
    users = document["workloads"]["users"]
    assert users.keys() >= {"offered_per_s", "throughput_per_s", "goodput_bps", "error_rate"}
    assert users.keys() >= {"sent", "completed", "failed", "outage_s", "routes"}
    assert users["latency_s"]["p99"].keys() == {"value", "low", "high"}


@pytest.mark.slow
def test_save_creates_the_directory_and_returns_all_its_files(tmp_path: Path) -> None:
    directory = tmp_path / "new" / "directory"

    paths = make_result(*THRESHOLDS).save(directory)

    names = ["result.json", "timeseries.csv", "resources.csv", "junit.xml", "report.html"]
    assert [Path(path).name for path in paths] == names
    assert sorted(os.listdir(directory)) == sorted(names)


@pytest.mark.slow
def test_to_dict_equals_the_saved_json_and_has_message_texts(saved: Path) -> None:
    document = json.loads((saved / "result.json").read_text(encoding="utf-8"))

    assert document == make_result(*THRESHOLDS).to_dict()
    assert all(assumption["text"] for assumption in document["setup"]["assumptions"])


@pytest.mark.slow
def test_result_without_thresholds_replaces_an_earlier_junit_file(saved: Path) -> None:
    make_result().model_copy(update={"thresholds": []}).save(saved)

    assert 'tests="1" failures="0" errors="0" skipped="1"' in (saved / "junit.xml").read_text()


@pytest.mark.slow
def test_files_of_equal_runs_differ_only_in_wall_time(saved: Path) -> None:
    make_result(*THRESHOLDS, wall_s=2.5).save(saved / "again")

    for name in ("timeseries.csv", "resources.csv", "report.html", "result.json"):
        again = (saved / "again" / name).read_bytes().replace(b'"wall_s": 2.5', b'"wall_s": 1.5')
        assert again == (saved / name).read_bytes(), name


@pytest.mark.slow
@pytest.mark.parametrize("name", ["", "result.json"])
def test_loaded_result_equals_the_saved_one(saved: Path, name: str) -> None:
    original = make_result(*THRESHOLDS)

    loaded = load_result(saved / name)

    assert loaded.to_dict() == original.to_dict()
    assert list(loaded.all_resources) == list(original.all_resources)
    pd.testing.assert_frame_equal(loaded.timeseries, original.timeseries, rtol=1e-8, atol=0)


@pytest.mark.slow
def test_result_loaded_without_csv_files_has_the_resources_of_the_json(tmp_path: Path) -> None:
    (tmp_path / "result.json").write_text(make_result().to_json(), encoding="utf-8")

    loaded = load_result(tmp_path)

    assert dict(loaded.all_resources) == loaded.resource_metrics
    assert loaded.series == []


def test_loaded_result_can_be_pickled(saved: Path) -> None:
    loaded = load_result(saved)

    copy = pickle.loads(pickle.dumps(loaded))

    assert copy.all_resources == loaded.all_resources != {}


def test_timeseries_csv_has_a_row_for_each_time_slice(saved: Path) -> None:
    rows = list(csv.DictReader((saved / "timeseries.csv").read_text().splitlines()))

    assert len(rows) == 50
    assert (rows[3]["t_s"], rows[3]["workload"], rows[3]["failed_per_s"]) == ("0.6", "users", "0")


def test_resources_csv_has_the_same_numbers_as_the_json(saved: Path) -> None:
    loaded = load_result(saved)

    from_json = loaded.with_tables(None, []).resources
    pd.testing.assert_frame_equal(loaded.resources, from_json, rtol=1e-8, atol=0)


def test_resource_name_cannot_inject_a_spreadsheet_formula() -> None:
    result = make_result()
    planted = {"=1+1": result.resource_metrics["worker-1/cpu0"]}
    result = result.model_copy(update={"resource_metrics": planted}).with_tables(None, [])

    assert format_resources_csv(result).splitlines()[1].startswith("'=1+1,cpu,worker-1,0.71,")


@pytest.mark.slow
def test_data_frames_have_flat_columns() -> None:
    result = make_result(errors=10)

    assert result.workloads.loc["users", "errors_timeout"] == 30
    assert result.workloads.loc["users", "latency_s_p99_low"] > 0
    assert result.resources.index[0] == "worker-1/cpu0"
    assert result.nodes.loc["worker-1", "tasks"] == 1
    assert list(result.timeseries.columns)[:3] == ["t_s", "workload", "started_per_s"]


@pytest.mark.parametrize("content", [None, b"not json", b"[1]", b'{"schema": 2}', b"\xff"])
def test_missing_or_foreign_file_is_refused_by_name(tmp_path: Path, content: bytes | None) -> None:
    if content is not None:
        (tmp_path / "result.json").write_bytes(content)

    with pytest.raises(ResultError, match=r"result\.json"):
        load_result(tmp_path)


def test_other_schema_version_is_refused_with_both_versions(tmp_path: Path) -> None:
    write_edited_result(tmp_path, ("schema",), 1)

    with pytest.raises(ResultError, match=r"schema 1\b.*schema 2\b"):
        load_result(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("path", "value"),
    [
        (("workloads",), [1]),
        (("samples",), 7),
        (("bottleneck",), {}),
        (("workloads", "users", "latency_s"), {}),
        (("workloads", "users", "latency_histogram"), {"counts": [1]}),
        (("paths", 0, "request", 0), ["tcp.send", 1.5, "-", 3]),
        (("setup", "docker", "releases"), {"worker": "=1+1"}),
        (("network", "links"), []),
        (("network", "hosts", 0, "group"), "gone"),
        (("network", "hosts", 0, "zone"), "gone"),
    ],
)
def test_damaged_result_is_refused_with_the_path_of_the_damage(
    tmp_path: Path, path: tuple[str | int, ...], value: object
) -> None:
    write_edited_result(tmp_path, path, value)

    with pytest.raises(ResultError, match=".".join(map(str, path))):
        load_result(tmp_path)


@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        ("resources.csv", ",0.71,", ",nan,"),
        ("resources.csv", ",0.71,", ",inf,"),
        ("timeseries.csv", "failed_per_s", "other"),
        ("result.json", '"wall_s": 1.5', '"wall_s": NaN'),
    ],
)
def test_missing_column_or_non_finite_number_is_refused(
    saved: Path, name: str, old: str, new: str
) -> None:
    file = saved / name
    file.write_text(file.read_text(encoding="utf-8").replace(old, new, 1), encoding="utf-8")

    with pytest.raises(ResultError, match=name):
        load_result(saved)


def test_message_without_text_in_a_file_shows_its_code(tmp_path: Path) -> None:
    write_edited_result(tmp_path, ("setup", "fabric"), {"code": "no.such_template"})

    assert load_result(tmp_path).to_dict()["setup"]["fabric"]["text"] == "no.such_template"


def test_control_characters_in_a_loaded_result_are_escaped(tmp_path: Path) -> None:
    write_edited_result(tmp_path, ("scenario", "name"), "a\x1b[31mb\x07\x9b")

    assert load_result(tmp_path).name == r"a\x1b[31mb\x07\x9b"


@pytest.mark.slow
@pytest.mark.parametrize(("key", "value"), [("schema", "\x1b[31m"), ("workloads", {"a\x1b[2J": 1})])
def test_control_characters_in_an_error_message_are_escaped(
    tmp_path: Path, key: str, value: object
) -> None:
    write_edited_result(tmp_path, (key,), value)

    with pytest.raises(ResultError, match=r"\\x1b") as caught:
        load_result(tmp_path)

    assert "\x1b" not in str(caught.value)


@pytest.mark.parametrize(
    ("function", "effects"),
    [("replace", [OSError("disk full")]), ("fsync", [None, OSError("disk full")])],
)
def test_failed_write_keeps_all_old_files_and_leaves_no_temporary_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, function: str, effects: list[object]
) -> None:
    write_text_files(tmp_path, {"a": "old", "b": "old"})
    monkeypatch.setattr(os, function, Mock(side_effect=effects))

    with pytest.raises(OSError, match="disk full"):
        write_text_files(tmp_path, {"a": "new", "b": "new"})

    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {"a": "old", "b": "old"}


def test_write_removes_only_stale_temporary_files_of_the_same_target(tmp_path: Path) -> None:
    stale, fresh, other = (tmp_path / name for name in (".a[1].1.tmp", ".a[1].2.tmp", ".b.1.tmp"))
    for path in (stale, fresh, other):
        path.touch()
    for path in (stale, other):
        os.utime(path, (0, 0))

    write_text_files(tmp_path, {"a[1]": "new"})

    assert sorted(os.listdir(tmp_path)) == [fresh.name, other.name, "a[1]"]


@skip_on_windows("there is no /dev/fd")
def test_device_is_written_and_not_replaced() -> None:
    reader, writer = os.pipe()

    write_text_files("/dev/fd", {str(writer): "new"})

    os.close(writer)
    with os.fdopen(reader) as pipe:
        assert pipe.read() == "new"
