"""Tests of recording a swarm to a directory, importing it and verifying a model against it."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest
import yaml

import netsim
from netsim.cli.main import main
from netsim.core.units import parse_duration
from netsim.importers.live.load import find_recorded_load
from netsim.importers.live.recording import SwarmRecording, read_recording
from tests.importers.live.fake_daemons import (
    SECRET,
    host_options,
    load_api_recording,
    plant_secrets,
    serve_daemons,
)
from tests.importers.live.made_up import build_swarm, build_traffic

RATE = 40.0


def write_log(path: Path, begin: float, seconds: float) -> None:
    """Write an access log with random arrival times and a secret in each path."""
    rng = np.random.default_rng(1)
    times = np.sort(rng.uniform(begin, begin + seconds, round(RATE * seconds)))
    lines = [
        f'{at + 0.03:.3f} 0.030 "GET /reset/{SECRET}{k:x}?key={SECRET} HTTP/1.1" 200 5000'
        for k, at in enumerate(times)
    ]
    path.write_text("\n".join([*lines, 'broken "line']) + "\n")


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    place = tmp_path_factory.mktemp("swarm")
    data = load_api_recording("29.7.2")
    plant_secrets(data)
    write_log(place / "access.log", 1797757600 - 60, 200)
    with serve_daemons(place, data) as servers:
        log_format = 'nginx=$msec $request_time "$request" $status $body_bytes_sent'
        arguments = [
            "--requests",
            str(place / "access.log"),
            "--log-format",
            log_format,
            "--duration",
            "10ms",
        ]
        assert main(["record", str(place / "out"), *host_options(servers), *arguments]) == 0
    return place / "out"


@pytest.mark.full
def test_a_recording_has_no_secrets_and_gives_the_same_scenario(
    folder: Path, tmp_path: Path
) -> None:
    files = {path.name: path.read_text() for path in folder.iterdir()}
    assert set(files) == {"swarm.json", "requests.json"}
    assert SECRET not in "".join(files.values())
    assert main(["import", str(folder), "-o", str(tmp_path / "swarm.yaml"), "--quiet"]) == 0
    text = (tmp_path / "swarm.yaml").read_text()
    actual = yaml.safe_load(text)
    assert SECRET not in text
    assert actual["load"]["users"]["response_size"] == "5000B"
    # Only the 2,640 random arrivals during the recording count, so the standard error is 2%.
    assert float(actual["load"]["users"]["rate"].removesuffix("/s")) == pytest.approx(
        RATE, rel=0.04
    )
    work = actual["services"]["api"]["work"]
    cost_us, wakeup_us = (
        parse_duration(each) / 1e6
        for each in (work["cpu"]["exponential"]["mean"], work["wakeup_cpu"])
    )
    # At this load, a request pays about 80% of the wake-up cost.
    assert cost_us + 0.8 * wakeup_us == pytest.approx(0.4 / RATE * 1e6, rel=0.05)
    assert read_recording(folder).traffic.unparsed_lines == 1  # type: ignore[union-attr]


@pytest.mark.full
def test_verify_passes_imported_model_and_fails_wrong_one(
    folder: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    scenario = str(tmp_path / "swarm.yaml")
    assert main(["import", str(folder), "-o", scenario, "--quiet"]) == 0
    arguments = [
        "verify",
        scenario,
        "--against",
        str(folder),
        "--runs",
        "2",
        "--format",
        "json",
    ]
    capsys.readouterr()
    main(arguments)
    rows = {row["metric"]: row for row in json.loads(capsys.readouterr().out)["rows"]}
    assert abs(rows["api"]["error"]) < 0.1
    assert abs(rows["web"]["error"]) < 0.1
    assert abs(rows["requests"]["error"]) < 0.1
    assert rows["requests"]["measured"] == pytest.approx(RATE, rel=0.1)
    assert main([*arguments, "--set", "services.api.work.cpu.exponential.mean=20ms"]) == 99
    wrong = {row["metric"]: row for row in json.loads(capsys.readouterr().out)["rows"]}
    assert wrong["api"]["error"] > 0.8


def test_import_rejects_directory_that_is_not_a_recording(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["import", str(tmp_path)]) == 3
    assert "swarm.json" in capsys.readouterr().err
    (tmp_path / "swarm.json").write_text('{"netsim-recording": 7}')
    assert main(["import", str(tmp_path)]) == 3
    assert "record it again" in capsys.readouterr().err


@pytest.mark.slow
def test_anonymized_recording_has_no_names_and_same_structure(tmp_path: Path) -> None:
    data = load_api_recording("29.7.2")
    out = tmp_path / "out"
    with serve_daemons(tmp_path, data) as servers:
        assert (
            main(
                [
                    "record",
                    str(out),
                    *host_options(servers),
                    "--duration",
                    "10ms",
                    "--hide-names",
                    "--quiet",
                ]
            )
            == 0
        )
        assert (
            main(
                [
                    "import",
                    "--live",
                    *host_options(servers),
                    "--duration",
                    "10ms",
                    "-o",
                    str(tmp_path / "a.yaml"),
                ]
            )
            == 0
        )
    text = (out / "swarm.json").read_text()
    named = (
        "shop",
        "web",
        "api",
        "batch",
        "legacy",
        "front",
        "back",
        "manager-1",
        "worker-1",
        "tier",
        "ssd",
        "gpu",
        "API_URL",
    )
    assert [
        name for name in named if f'"{name}' in text or f"_{name}" in text or f".{name}" in text
    ] == []
    assert main(["import", str(out), "-o", str(tmp_path / "b.yaml"), "--quiet"]) == 0
    plain, hidden = (netsim.load(tmp_path / name) for name in ("a.yaml", "b.yaml"))
    for scenario in (plain, hidden):
        assert netsim.check(scenario).valid
    assert [len(item.calls) for item in plain.services.values()] == [
        len(item.calls) for item in hidden.services.values()
    ]
    assert [item.replicas for item in plain.services.values()] == [
        item.replicas for item in hidden.services.values()
    ]


@pytest.mark.parametrize(
    ("counts", "start_s", "mean_rps", "load_rps", "outside"),
    [
        ([5] * 20 + [30] * 100 + [7] * 10, 980, 30, 30, 170),
        ([10] * 75 + [50] * 25, 1000, 20, 50, 0),
        ([30] * 50, 1050, 30, 30, 0),
        ([30] * 49, 1051, None, 30, 0),  # The log covers less than half of the samples.
        ([30] * 100 + [2] * 3500 + [80] * 3600, 1000, 30, 80, 295_000),  # The busiest hour counts.
    ],
)
def test_load_is_the_highest_rate_between_the_samples_of_a_recording(
    counts: list[int], start_s: int, mean_rps: float | None, load_rps: float, outside: int
) -> None:
    """The CPU usage is sampled from 1,000 s to 1,100 s."""
    recording = SwarmRecording(build_swarm({"app": 0.4}), build_traffic(counts, start_s))

    assert (recording.compute_rps(), find_recorded_load(recording)[0]) == (mean_rps, load_rps)
    assert recording.count_requests_outside_period() == outside


@pytest.mark.parametrize(
    ("share", "later", "has_p99"),
    [(0.25, 0, True), (0.24, 0, False), (1, 666, True), (1, 667, False)],
)
def test_p99_needs_500_requests_and_few_from_outside_the_recording(
    share: float, later: int, *, has_p99: bool
) -> None:
    recording = SwarmRecording(build_swarm({"app": 0.4}), build_traffic([*[20] * 100, later]))

    assert recording.list_reliable_percentiles(share) == ["p50", "p90", "p99"][: 2 + has_p99]


def test_recording_is_read_as_it_was_written(tmp_path: Path) -> None:
    recording = SwarmRecording(build_swarm({"app": 0.4}), build_traffic([3, 4], response_bytes=5.0))
    for name, text in recording.serialize_files().items():
        (tmp_path / name).write_text(text)

    assert read_recording(tmp_path) == recording
