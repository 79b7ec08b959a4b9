"""Tests of importing a stack file and of running one directly."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.cli.main import main
from netsim.scenario.problems import ScenarioError
from netsim.scenario.text_files import MAX_FILE_BYTES
from tests.helpers import REPO_ROOT

FILES = REPO_ROOT / "tests" / "data" / "stack" / "files"
SHOP_STACK = """\
services:
  front: {image: nginx, ports: [80:80], environment: {BACKEND: "shop:8080"}, deploy: {replicas: 2}}
  shop:
    image: example/shop
    environment: {DB_HOST: db}
    deploy: {replicas: 2, resources: {limits: {cpus: "1"}}}
  db:
    image: postgres:16
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h db}
volumes: {data: {}}
"""


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    (tmp_path / "docker-stack.yml").write_text(SHOP_STACK)
    return tmp_path / "docker-stack.yml"


STACK_FILE_NAMES = sorted(path.name for path in FILES.glob("*.yml"))


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=[pytest.mark.slow] if k % 6 else [])
        for k, name in enumerate(STACK_FILE_NAMES)
    ],
)
def test_every_stack_can_be_imported_and_checked(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("os.environ", {})
    actual = netsim.check(FILES / name)
    assert not actual.problems
    assert not actual.exceeded


@pytest.mark.slow
def test_imported_scenario_cites_evidence_for_calls_and_assumptions(shop: Path) -> None:
    out = shop.parent / "shop.yaml"
    assert (
        main(["import", str(shop), "-o", str(out), "--nodes", "5x8", "--load", "100/s", "--quiet"])
        == 0
    )
    scenario = netsim.load(out)
    assert [len(scenario.node_names()), scenario.nodes["worker"].cores] == [5, 8]
    assert [str(call.to) for call in scenario.services["front"].calls] == ["shop"]
    assert [str(call.to) for call in scenario.services["shop"].calls] == ["db"]
    assert str(scenario.load["users"].to) == "front:80"
    text = out.read_text()
    assert "- {to: db}" in text
    assert "# explicit, docker-stack.yml:5: DB_HOST: db" in text
    assert {
        assumption.path[1]
        for assumption in scenario.assumptions
        if assumption.low != assumption.high
    } == {
        "front",
        "shop",
        "db",
        "rtt",
    }
    codes = {finding.code: finding.line for finding in scenario.findings}
    assert codes["healthcheck-own-name"] == 10
    assert codes["local-data"] == 9


@pytest.mark.slow
def test_second_import_preserves_user_edits(shop: Path) -> None:
    out = shop.parent / "shop.yaml"
    command = ["import", str(shop), "-o", str(out), "--quiet"]
    assert main(command) == 0
    text = out.read_text().replace("mean: 3ms", "mean: 4ms").replace("load:\n", "load: # mine\n")
    out.write_text(text + "thresholds: [users.latency.p99 < 1s]\n")
    shop.write_text(
        SHOP_STACK.replace("  db:\n", "  cache: {image: redis}\n  db:\n").replace(
            "DB_HOST: db", "DB_HOST: db, REDIS_HOST: cache"
        )
    )
    for _ in range(2):  # The second import must also keep the edits.
        assert main(command) == 0
        scenario = netsim.load(out)
        assert scenario.services["db"].work.cpu.mean == 4 * 10**9
        assert "# mine" in out.read_text()
        assert [str(call.to) for call in scenario.services["shop"].calls] == ["db", "cache"]
        assert scenario.thresholds == ("users.latency.p99 < 1s",)
    (shop.parent / "own.yaml").write_text("netsim: 1\n")
    assert main(["import", str(shop), "-o", str(shop.parent / "own.yaml")]) == 2


def test_json_output_has_services_findings_and_assumptions(
    shop: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["import", str(shop), "--format", "json"]) == 0
    actual = json.loads(capsys.readouterr().out)
    assert actual["services"]["shop"] == {
        "image": "example/shop",
        "replicas": 2,
        "calls": [{"to": "db", "why": "DB_HOST: db", "line": 5, "confidence": "explicit"}],
    }
    assert {"code", "severity", "file", "line", "text", "fix"} <= set(actual["findings"][0])
    keys = {"path", "value", "low", "high", "reason", "is_fitted", "is_given", "is_incomplete"}
    assert set(actual["assumptions"][0]) == keys


@pytest.mark.slow
@pytest.mark.usefixtures("range_of_guesses")
def test_stack_file_run_gives_capacity_range_and_key_assumption(shop: Path) -> None:
    shop.write_text(SHOP_STACK.replace("-h db", "-h localhost"))
    result = netsim.run(
        netsim.load(shop, {"duration": "5s"}), runs=1, effort="quick", failure_matrix=False
    )
    response = result.to_dict()["summary"]
    assert response["range_per_s"]["low"] < response["range_per_s"]["high"]
    # Two tasks with one CPU each sustain 2 / 200 ms = 10 req/s at the high end.
    first = response["assumptions"][0]
    assert first["path"] == "services.shop.work.cpu.exponential.mean"
    assert 4 < first["at_low_per_s"] / first["at_high_per_s"] < 200 / 0.3
    assert first["at_high_per_s"] == pytest.approx(10, rel=0.3)


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("apiVersion: v1\nkind: Service\nmetadata: {}\n", "Kubernetes"),
        ("web:\n  image: nginx\n", "compose"),
        ("FROM nginx\nCOPY . /\n", "Dockerfile"),
        ("# settings\nPORT=80\n", "environment file"),
        ("<!DOCTYPE html>\n<html></html>\n", "HTML page"),
        ('{\n "netsim-recording": 1\n}\n', "recording"),
        ('10.0.0.1 - - [01/Feb/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 5\n', "access log"),
        ("time_s,workload,p99_s\n0,users,0.01\n", "CSV table"),
    ],
)
def test_other_kind_of_file_is_named_in_the_error(text: str, kind: str, tmp_path: Path) -> None:
    (tmp_path / "file").write_text(text)
    with pytest.raises(ScenarioError) as raised:
        netsim.load(tmp_path / "file")
    (problem,) = raised.value.problems
    assert problem.code == "WRONG_FILE_TYPE"
    assert kind.lower() in problem.message.lower()
    assert problem.help


def test_scenario_without_its_version_is_not_taken_for_a_stack_file(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("nodes: {w: {role: manager}}\nservices: {web: {replicas: 2}}\n")
    with pytest.raises(ScenarioError) as raised:
        netsim.load(tmp_path / "file")
    (problem,) = raised.value.problems
    assert "netsim: 1" in problem.help


@pytest.mark.sample(every=4)
@pytest.mark.parametrize(
    ("start", "code"),
    [
        ("<!doctype html>\n", "WRONG_FILE_TYPE"),
        ('{"schema": 1, "workloads": ', "WRONG_FILE_TYPE"),
        ("services:\n  web:\n    image: nginx\n", "TOO_LARGE"),
        ("unknown\n", "TOO_LARGE"),
    ],
)
def test_size_of_a_file_is_the_problem_only_if_its_kind_is_not(
    start: str, code: str, tmp_path: Path
) -> None:
    (tmp_path / "file").write_text(start + "x" * MAX_FILE_BYTES)
    with pytest.raises(ScenarioError) as raised:
        netsim.load(tmp_path / "file")
    assert [problem.code for problem in raised.value.problems] == [code]


@pytest.mark.slow
def test_latency_through_proxy_includes_backend_time(tmp_path: Path) -> None:
    text = (
        "services:\n"
        "  front: {image: nginx, ports: ['80:80'], environment: {A: 'one:80', B: 'two:80'}}\n"
    )
    (tmp_path / "docker-stack.yml").write_text(
        text + "  one: {image: example/one}\n  two: {image: example/two}\n"
    )
    constant_cpu = {f"services.{name}.work.cpu": "10ms" for name in ("one", "two")}
    scenario = netsim.load(
        tmp_path / "docker-stack.yml",
        {"duration": "5s", "load.users.connection": "new", **constant_cpu},
    )
    assert list(scenario.load) == ["users"]
    assert list(scenario.services["front"].routes) == [
        "/one",
        "/two",
    ]
    users = netsim.run(scenario, runs=1, effort="verdict").to_dict()["workloads"]["users"]
    assert set(users["routes"]) == {"/one", "/two"}
    # The handshake and the request take a round trip of 20 ms each, and a backend needs 10 ms.
    assert users["latency_s"]["mean"]["value"] > 0.04 + 0.01
