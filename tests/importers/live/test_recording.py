"""Tests of recording a swarm to a directory, importing it and verifying a model against it."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest
import yaml

import netsim
from netsim.analysis.loading import loads
from netsim.cli.main import main
from netsim.core.units import parse_duration
from netsim.importers.live.api_models import ContainerStatsSample, RecordedContainer
from netsim.importers.live.costs import fit_cpu_time
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.importers.logs.traffic import Traffic
from tests.importers.live.fake_daemons import (
    SECRET,
    host_options,
    load_api_recording,
    plant_secrets,
    serve_daemons,
)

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
    assert float(actual["load"]["users"]["rate"].removesuffix("/s")) == pytest.approx(
        RATE, rel=0.01
    )
    cost = actual["services"]["api"]["work"]["cpu"]["exponential"]["mean"]
    assert float(cost.removesuffix("us")) == pytest.approx(0.4 / RATE * 1e6, rel=0.05)
    assert read_recording(folder).traffic.unparsed_lines == 1  # type: ignore[union-attr]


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
    assert main(["import", str(tmp_path)]) == 2
    assert "swarm.json" in capsys.readouterr().err
    (tmp_path / "swarm.json").write_text('{"netsim-recording": 7}')
    assert main(["import", str(tmp_path)]) == 2
    assert "record it again" in capsys.readouterr().err


def simulate_samples(seed: int, counts: list[int]) -> tuple[list[RecordedContainer], Traffic]:
    """Simulate two tasks that together use 8 ms per request and 0.05 CPUs when idle."""
    rng = np.random.default_rng(seed)
    traffic = Traffic("any", sum(counts), 0, 0, 0, 0, 0, start_s=1000.0, step_s=1.0, counts=counts)
    containers = []
    for task in range(2):
        times = 1003 + 0.4 * task + np.arange(21) * 5.5
        steps = (
            0.025 * np.diff(times)
            + 0.004 * np.diff(traffic.count_arrivals_before(times))
            + rng.normal(0, 0.01, 20)
        )
        cpu = np.concatenate([[7.0], 7.0 + np.cumsum(steps)])
        samples = [
            ContainerStatsSample(float(at), float(used), 0, 0, 0)
            for at, used in zip(times, cpu, strict=True)
        ]
        containers.append(RecordedContainer(str(task), f"api.{task}", "api", "worker", samples))
    return containers, traffic


def test_fit_separates_request_cpu_from_idle_cpu() -> None:
    counts = np.random.default_rng(3).poisson(50 + 40 * np.sin(np.arange(120) / 9)).tolist()
    costs = [fit_cpu_time(*simulate_samples(seed, counts)) for seed in range(200)]
    inside = sum(
        cost is not None and cost.cpu_time_ci_low_s < 0.008 < cost.cpu_time_ci_high_s
        for cost in costs
    )
    assert 180 <= inside <= 198  # The coverage of 95% confidence intervals.
    assert costs[0] is not None
    assert costs[0].idle_cpus == pytest.approx(0.05, abs=0.03)
    # A constant load cannot separate idle CPU from request CPU.
    assert fit_cpu_time(*simulate_samples(0, [50] * 120)) is None


def test_anonymized_recording_has_no_names_and_same_structure(tmp_path: Path) -> None:
    data, out = load_api_recording("29.7.2"), tmp_path / "out"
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


def test_fitted_cpu_time_is_written_with_its_interval(folder: Path) -> None:
    swarm = read_recording(folder).swarm
    counts = np.random.default_rng(3).poisson(50 + 40 * np.sin(np.arange(120) / 9)).tolist()
    containers, traffic = simulate_samples(1, counts)
    tasks = [container for container in swarm.containers if container.service == "shop_api"]
    for task, container in zip(tasks, containers, strict=True):
        task.samples = container.samples
    actual = import_swarm(swarm, traffic=traffic)
    assumption = next(
        item for item in actual.assumptions if item.path[:3] == ("services", "api", "work")
    )
    low, high = (parse_duration(item) / 1e9 for item in (assumption.low, assumption.high))
    assert low < 8 < high < 1.2 * low
    scenario = loads(actual.to_yaml()[0])
    assert [item.low for item in scenario.assumptions if item.path[1] == "api"] == [assumption.low]
