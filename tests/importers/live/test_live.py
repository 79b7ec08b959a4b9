"""Tests of `import --live` on a swarm with known load, recorded on three Docker releases."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
import yaml

import netsim
from netsim.cli.main import main
from netsim.core.units import parse_duration
from netsim.network.build import build_model
from tests.importers.live.fake_daemons import (
    SECRET,
    VERSIONS,
    host_options,
    load_api_recording,
    plant_secrets,
    serve_daemons,
)


def import_live(folder: Path, data: dict[str, Any], *more: str) -> dict[str, Any]:
    with serve_daemons(folder, data) as servers:
        assert (
            main(
                [
                    "import",
                    "--live",
                    *host_options(servers),
                    "--duration",
                    "10ms",
                    "-o",
                    str(folder / "shop.yaml"),
                    *more,
                ]
            )
            == 0
        )
        assert {arguments.split()[0] for item in servers for arguments in item.requests} == {"GET"}
    actual: dict[str, Any] = yaml.safe_load((folder / "shop.yaml").read_text())
    return actual


@pytest.mark.slow
def test_all_docker_releases_give_the_same_scenario(tmp_path: Path) -> None:
    actual = []
    for version in VERSIONS:
        folder = tmp_path / version
        folder.mkdir()
        scenario = import_live(folder, load_api_recording(version))
        assert scenario.pop("swarm")["engine"] == version
        costs = [
            scenario["services"][name].pop("work")["cpu"]["exponential"]["mean"]
            for name in ("api", "web")
        ]
        assert [parse_duration(item) / 1e6 for item in costs] == pytest.approx(
            [8000, 1200], rel=0.02
        )
        estimates = [scenario["assumed"].pop(f"services.{x}.work.cpu") for x in ("api", "web")]
        assert [each["value"] for each in estimates] == costs
        actual.append(scenario)
    assert actual[0] == actual[1] == actual[2]
    first = netsim.load(tmp_path / VERSIONS[0] / "shop.yaml")
    assert [first.nodes["worker"].cores, first.nodes["worker-b"].cores] == [2, 1]
    assert [str(call.to) for call in first.services["web"].calls] == ["api"]
    assert netsim.check(tmp_path / VERSIONS[0] / "shop.yaml").valid


@pytest.mark.sample(every=len(VERSIONS))
@pytest.mark.parametrize("version", VERSIONS)
def test_measured_usage_matches_true_usage(
    version: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    data = load_api_recording(version)
    import_live(tmp_path, data, "--format", "json", "--quiet")
    measured = json.loads(capsys.readouterr().out)["measured"]["services"]
    for name, usage in measured.items():
        true = [item for item in data["truth"].values() if item["name"].startswith(f"shop_{name}.")]
        assert usage["containers"] == len(true)
        for key in ("cores", "sent_per_s", "received_per_s"):
            expected = sum(item[key] for item in true)
            assert usage[key] == pytest.approx(
                expected, rel=0.02, abs=5 if key != "cores" else 0
            ), (
                name,
                key,
            )


@pytest.mark.slow
def test_imported_tasks_stay_on_their_nodes(tmp_path: Path) -> None:
    data = load_api_recording("29.7.2")
    import_live(tmp_path, data)
    model = build_model(netsim.load(tmp_path / "shop.yaml"))
    for service in ("api", "web"):
        recorded = [
            host
            for host, responses in data["nodes"].items()
            for path in responses
            if path.startswith("/containers/json")
            for container in responses[path][0]
            if container["Names"][0].startswith(f"/shop_{service}.")
            and container["State"] == "running"
        ]
        nodes = [task.node for task in model.services[service]]
        assert sorted(node.hostname or node.name for node in nodes) == sorted(recorded)
    assert model.scenario.swarm.tasks


@pytest.mark.slow
def test_kernel_version_of_queried_daemon_is_imported(tmp_path: Path) -> None:
    """Nodes with different kernels end up in different groups."""
    data = load_api_recording("29.7.2")
    workers = [name for name in data["nodes"] if name.startswith("worker")]
    for name, kernel in zip(workers, ("5.10.0-28-amd64", "6.1.0-18-amd64"), strict=False):
        data["nodes"][name]["/info"][0]["KernelVersion"] = kernel
    import_live(tmp_path, data)
    nodes = netsim.load(tmp_path / "shop.yaml").nodes
    kernels = {host: group.kernel for group in nodes.values() for host in group.hostnames}
    assert [kernels[name] for name in workers[:2]] == ["5.10", "6.1"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reported", "release"),
    [("29.10.1", "29.10.1"), ("29.1.3+dfsg1", "29.1.3"), ("99.0.0-rc.1", "99.0.0")],
)
def test_engine_version_is_imported_with_its_patch_level(
    tmp_path: Path, reported: str, release: str
) -> None:
    text = json.dumps(load_api_recording("29.7.2")).replace("29.7.2", reported)
    import_live(tmp_path, json.loads(text))
    assert netsim.load(tmp_path / "shop.yaml").release() == release


@pytest.mark.slow
def test_no_secret_is_written(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    data = load_api_recording("29.7.2")
    plant_secrets(data)
    actual = import_live(tmp_path, data, "--format", "json")
    output = capsys.readouterr()
    assert SECRET not in (tmp_path / "shop.yaml").read_text() + output.out + output.err
    assert {call["to"] for call in actual["services"]["web"]["calls"]} == {"api", "db"}


@pytest.mark.slow
def test_failing_daemon_is_reported_and_others_are_used(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    data = load_api_recording("28.5.2")
    out = tmp_path / "shop.yaml"
    with serve_daemons(tmp_path, data, {"worker-2": 5}) as servers:
        assert (
            main(
                [
                    "import",
                    "--live",
                    *host_options(servers),
                    "--duration",
                    "10ms",
                    "-o",
                    str(out),
                    "--format",
                    "json",
                ]
            )
            == 0
        )
    output = capsys.readouterr()
    assert "worker-2 (" in output.err
    usage = json.loads(output.out)["measured"]["services"]["api"]
    assert usage["containers"] == 1
    assert usage["cores"] == pytest.approx(0.4, rel=0.02)
    assert "# worker-2 (" in out.read_text()


def test_without_a_manager_nothing_is_written(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with serve_daemons(tmp_path, load_api_recording("28.5.2")) as servers:
        out = tmp_path / "shop.yaml"
        assert (
            main(
                ["import", "--live", "--host", servers[1].url, "--duration", "10ms", "-o", str(out)]
            )
            == 2
        )
    assert "worker-1 (" in capsys.readouterr().err
    assert not out.exists()


@pytest.mark.slow
def test_import_with_stack_file_adds_only_nodes_and_cpu_times(tmp_path: Path) -> None:
    stack = tmp_path / "docker-stack.yml"
    stack.write_text(
        "services:\n"
        "  web: {image: shop/app, ports: ['8080:80'], environment: {API: 'http://api:7000'}}\n"
        "  api: {image: shop/app}\n"
    )
    actual = import_live(tmp_path, load_api_recording("29.7.2"), str(stack), "--load", "20/s")
    assert actual["stack"] == "docker-stack.yml"
    assert set(actual["services"]["api"]) == {"work"}
    text = (tmp_path / "shop.yaml").read_text()
    assert "CPUs used over" in text
    assumptions = netsim.load(tmp_path / "shop.yaml").assumptions
    assert {each.path[:3][-1] for each in assumptions} == {"work", "calls", "rtt"}
    assert all(each.low != each.high for each in assumptions)
    assert netsim.load(tmp_path / "shop.yaml").nodes["worker"].cores == 2
