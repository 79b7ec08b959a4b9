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
from netsim.importers.live.api_models import Container, Look
from netsim.importers.live.costs import regression
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.importers.logs.traffic import Traffic
from tests.importers.live.engines import SECRET, engines, hosts, planted, recording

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
    data = recording("29.7.2")
    planted(data)
    write_log(place / "access.log", 1797757600 - 60, 200)
    with engines(place, data) as servers:
        form = 'nginx=$msec $request_time "$request" $status $body_bytes_sent'
        asked = ["--requests", str(place / "access.log"), "--log-format", form, "--for", "10ms"]
        assert main(["record", str(place / "out"), *hosts(servers), *asked]) == 0
    return place / "out"


def test_a_recording_has_no_secrets_and_gives_the_same_scenario(
    folder: Path, tmp_path: Path
) -> None:
    files = {path.name: path.read_text() for path in folder.iterdir()}
    assert set(files) == {"swarm.json", "requests.json"}
    assert SECRET not in "".join(files.values())
    assert main(["import", str(folder), "-o", str(tmp_path / "swarm.yaml"), "--quiet"]) == 0
    text = (tmp_path / "swarm.yaml").read_text()
    found = yaml.safe_load(text)
    assert SECRET not in text
    assert found["load"]["users"]["response_size"] == "5000B"
    assert float(found["load"]["users"]["rate"].removesuffix("/s")) == pytest.approx(RATE, rel=0.01)
    cost = found["services"]["api"]["work"]["cpu"]["exponential"]["mean"]
    assert float(cost.removesuffix("us")) == pytest.approx(0.4 / RATE * 1e6, rel=0.05)
    assert read_recording(folder).traffic.broken == 1  # type: ignore[union-attr]


def test_a_model_is_judged_by_what_was_measured(
    folder: Path, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    scenario = str(tmp_path / "swarm.yaml")
    assert main(["import", str(folder), "-o", scenario, "--quiet"]) == 0
    asked = [
        "verify",
        scenario,
        "--against",
        str(folder),
        "--replications",
        "2",
        "--format",
        "json",
    ]
    capsys.readouterr()
    main(asked)
    rows = {row["what"]: row for row in json.loads(capsys.readouterr().out)["rows"]}
    assert abs(rows["api"]["error"]) < 0.1
    assert abs(rows["web"]["error"]) < 0.1
    assert abs(rows["requests"]["error"]) < 0.1
    assert rows["requests"]["measured"] == pytest.approx(RATE, rel=0.1)
    assert main([*asked, "--set", "services.api.work.cpu.exponential.mean=20ms"]) == 99
    wrong = {row["what"]: row for row in json.loads(capsys.readouterr().out)["rows"]}
    assert wrong["api"]["error"] > 0.8


def test_a_folder_that_is_no_recording_is_told(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["import", str(tmp_path)]) == 2
    assert "swarm.json" in capsys.readouterr().err
    (tmp_path / "swarm.json").write_text('{"netsim-recording": 7}')
    assert main(["import", str(tmp_path)]) == 2
    assert "record it again" in capsys.readouterr().err


def watched(seed: int, counts: list[int]) -> tuple[list[Container], Traffic]:
    """Simulate two tasks that together use 8 ms per request and 0.05 CPUs when idle."""
    rng = np.random.default_rng(seed)
    traffic = Traffic("any", sum(counts), 0, 0, 0, 0, 0, start=1000.0, step=1.0, counts=counts)
    boxes = []
    for task in range(2):
        times = 1003 + 0.4 * task + np.arange(21) * 5.5
        steps = (
            0.025 * np.diff(times)
            + 0.004 * np.diff(traffic.before(times))
            + rng.normal(0, 0.01, 20)
        )
        cpu = np.concatenate([[7.0], 7.0 + np.cumsum(steps)])
        looks = [Look(float(at), float(used), 0, 0, 0) for at, used in zip(times, cpu, strict=True)]
        boxes.append(Container(str(task), f"api.{task}", "api", "worker", looks))
    return boxes, traffic


def test_the_cost_of_a_request_is_told_from_idle_use() -> None:
    counts = np.random.default_rng(3).poisson(50 + 40 * np.sin(np.arange(120) / 9)).tolist()
    costs = [regression(*watched(seed, counts)) for seed in range(200)]
    inside = sum(cost is not None and cost.low < 0.008 < cost.high for cost in costs)
    assert 180 <= inside <= 198  # The coverage of 95% confidence intervals.
    assert costs[0] is not None
    assert costs[0].idle == pytest.approx(0.05, abs=0.03)
    # A constant load cannot separate idle CPU from request CPU.
    assert regression(*watched(0, [50] * 120)) is None


def test_names_can_be_hidden(tmp_path: Path) -> None:
    data, out = recording("29.7.2"), tmp_path / "out"
    with engines(tmp_path, data) as servers:
        assert (
            main(["record", str(out), *hosts(servers), "--for", "10ms", "--hide-names", "--quiet"])
            == 0
        )
        assert (
            main(
                [
                    "import",
                    "--live",
                    *hosts(servers),
                    "--for",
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
    assert [len(one.calls) for one in plain.services.values()] == [
        len(one.calls) for one in hidden.services.values()
    ]
    assert [one.replicas for one in plain.services.values()] == [
        one.replicas for one in hidden.services.values()
    ]


def test_a_measured_cost_stands_in_the_scenario_with_its_interval(folder: Path) -> None:
    swarm = read_recording(folder).swarm
    counts = np.random.default_rng(3).poisson(50 + 40 * np.sin(np.arange(120) / 9)).tolist()
    boxes, traffic = watched(1, counts)
    tasks = [box for box in swarm.containers if box.service == "shop_api"]
    for task, box in zip(tasks, boxes, strict=True):
        task.looks = box.looks
    found = import_swarm(swarm, traffic=traffic)
    guess = next(one for one in found.guesses if one.path[:3] == ("services", "api", "work"))
    low, high = (parse_duration(one) / 1e9 for one in (guess.low, guess.high))
    assert low < 8 < high < 1.2 * low
    scenario = loads(found.text()[0])
    assert [one.low for one in scenario.guesses if one.path[1] == "api"] == [guess.low]
