"""Tests of `import --live` on a swarm with known load, recorded on three Docker releases."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.cli.main import main
from tests.importers.live.engines import SECRET, VERSIONS, engines, hosts, planted, recording


def imported(folder: Path, data: dict[str, Any], *more: str) -> dict[str, Any]:
    with engines(folder, data) as servers:
        assert (
            main(
                [
                    "import",
                    "--live",
                    *hosts(servers),
                    "--for",
                    "10ms",
                    "-o",
                    str(folder / "shop.yaml"),
                    *more,
                ]
            )
            == 0
        )
        assert {asked.split()[0] for one in servers for asked in one.asked} == {"GET"}
    found: dict[str, Any] = yaml.safe_load((folder / "shop.yaml").read_text())
    return found


def test_all_engines_give_the_same_scenario(tmp_path: Path) -> None:
    found = []
    for version in VERSIONS:
        folder = tmp_path / version
        folder.mkdir()
        scenario = imported(folder, recording(version))
        assert scenario.pop("swarm")["engine"] == version.rpartition(".")[0]
        costs = [
            scenario["services"][name].pop("work")["cpu"]["exponential"]["mean"]
            for name in ("api", "web")
        ]
        assert [float(one.removesuffix("us")) for one in costs] == pytest.approx(
            [8000, 1200], rel=0.02
        )
        found.append(scenario)
    assert found[0] == found[1] == found[2]
    first = netsim.load(tmp_path / VERSIONS[0] / "shop.yaml")
    assert [first.nodes["worker"].cores, first.nodes["worker-b"].cores] == [2, 1]
    assert [call.to for call in first.services["web"].calls] == ["api"]
    assert netsim.check(tmp_path / VERSIONS[0] / "shop.yaml").valid


@pytest.mark.parametrize("version", VERSIONS)
def test_use_is_what_the_containers_really_did(
    version: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    data = recording(version)
    imported(tmp_path, data, "--format", "json", "--quiet")
    measured = json.loads(capsys.readouterr().out)["measured"]["services"]
    for name, use in measured.items():
        true = [one for one in data["truth"].values() if one["name"].startswith(f"shop_{name}.")]
        assert use["containers"] == len(true)
        for key in ("cores", "sent_per_s", "received_per_s"):
            wanted = sum(one[key] for one in true)
            assert use[key] == pytest.approx(wanted, rel=0.02, abs=5 if key != "cores" else 0), (
                name,
                key,
            )


def test_kernels_of_engines_that_were_asked_are_the_nodes(tmp_path: Path) -> None:
    """Nodes with different kernels end up in different groups."""
    data = recording("29.7.2")
    workers = [name for name in data["nodes"] if name.startswith("worker")]
    for name, kernel in zip(workers, ("5.10.0-28-amd64", "6.1.0-18-amd64"), strict=False):
        data["nodes"][name]["/info"][0]["KernelVersion"] = kernel
    imported(tmp_path, data)
    nodes = netsim.load(tmp_path / "shop.yaml").nodes
    kernels = {host: group.kernel for group in nodes.values() for host in group.hostnames}
    assert [kernels[name] for name in workers[:2]] == ["5.10", "6.1"]


def test_no_secret_is_written(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    data = recording("29.7.2")
    planted(data)
    found = imported(tmp_path, data, "--format", "json")
    told = capsys.readouterr()
    assert SECRET not in (tmp_path / "shop.yaml").read_text() + told.out + told.err
    assert {call["to"] for call in found["services"]["web"]["calls"]} == {"api", "db"}


def test_an_engine_that_stops_in_the_middle_is_told_and_the_rest_is_used(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    data, out = recording("28.5.2"), tmp_path / "shop.yaml"
    with engines(tmp_path, data, {"worker-2": 5}) as servers:
        assert (
            main(
                [
                    "import",
                    "--live",
                    *hosts(servers),
                    "--for",
                    "10ms",
                    "-o",
                    str(out),
                    "--format",
                    "json",
                ]
            )
            == 0
        )
    told = capsys.readouterr()
    assert "worker-2 (unix://" in told.err
    use = json.loads(told.out)["measured"]["services"]["api"]
    assert use["containers"] == 1
    assert use["cores"] == pytest.approx(0.4, rel=0.02)
    assert "# worker-2 (unix://" in out.read_text()


def test_without_a_manager_nothing_is_written(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with engines(tmp_path, recording("28.5.2")) as servers:
        out = tmp_path / "shop.yaml"
        assert (
            main(["import", "--live", "--host", servers[1].url, "--for", "10ms", "-o", str(out)])
            == 2
        )
    assert "worker-1 (unix://" in capsys.readouterr().err
    assert not out.exists()


def test_beside_a_stack_file_only_machines_and_costs_are_new(tmp_path: Path) -> None:
    stack = tmp_path / "docker-stack.yml"
    stack.write_text(
        "services:\n"
        "  web: {image: shop/app, ports: ['8080:80'], environment: {API: 'http://api:7000'}}\n"
        "  api: {image: shop/app}\n"
    )
    found = imported(tmp_path, recording("29.7.2"), str(stack), "--load", "20/s")
    assert found["stack"] == "docker-stack.yml"
    assert set(found["services"]["api"]) == {"work"}
    text = (tmp_path / "shop.yaml").read_text()
    assert "# measured: " in text
    assert netsim.load(tmp_path / "shop.yaml").guesses == ()
    assert netsim.load(tmp_path / "shop.yaml").nodes["worker"].cores == 2
