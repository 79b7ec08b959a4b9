"""Tests of the exit codes and outputs of the commands other than `run`."""

from __future__ import annotations

import json
import os
import re
from pathlib import Path
from unittest.mock import patch

import jsonschema
import pytest
import yaml

import netsim
from netsim.importers.live.recording import read_recording
from tests.analysis.sample_results import make_verification
from tests.cli.helpers import invoke, invoke_json
from tests.helpers import REPO_ROOT
from tests.importers.live.made_up import build_swarm

#: Constant arrivals of 10 ms requests make the single core 80% busy at just under 80 req/s.
ONE_CORE = """netsim: 1
duration: 30s
warmup: 3s
runs: 3
nodes: {m: {role: manager, cores: 1, price: 0.36/h}}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: ["80:80"], work: {cpu: 10ms, workers: 200}}
load:
  users: {from: outside, to: "web:80", rate: {constant: 60/s}, connection: {pool: 500}}
"""
PLAN = "plan one.yaml --jobs 1 --max-runs 2"
COMPARE = "compare one.yaml one.yaml"
SLOWER = "--set services.web.work.cpu=12ms"


@pytest.fixture(autouse=True)
def input_files(workspace: None) -> None:
    Path("one.yaml").write_text(ONE_CORE)
    for name, replicas in {"valid": "[1, -1]", "invalid": "[-1]"}.items():
        vary = f"{{services.web.replicas: {replicas}}}"
        Path(f"{name}.yaml").write_text(f"sweep: {{scenario: one.yaml, vary: {vary}}}")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command_line", "exit_code", "verdict"),
    [
        (f"{PLAN} --max-load users --tolerance 20% --threshold 'nodes.m-1.cpu < 80%'", 0, "PASS"),
        (f"{PLAN} --min-nodes m --threshold 'p99 < 1ms' --set duration=2s", 99, "FAIL"),
        (f"{PLAN} --n-plus 1 --threshold 'p99 < 1s' --add nodes.w.cores=2", 99, "FAIL"),
        (
            f"{PLAN} --max-load users --tolerance 1% --threshold 'p99 < 200ms' "
            "--set load.users.rate=61.5/s "  # Inside the interval of the max load.
            "--set 'services.web.work.cpu={exponential: {mean: 10ms}}'",
            98,
            "INCONCLUSIVE",
        ),
        (f"{PLAN} --growth 3%/month --months 2 --set duration=3s", 0, "PASS"),
        (f"{COMPARE} --fail-on regression", 0, "PASS"),
        (f"{COMPARE} {SLOWER} --fail-on regression", 99, "FAIL"),
        (f"{COMPARE} {SLOWER}", 0, "DONE"),
        ("sweep valid.yaml --jobs 1", 0, "DONE"),
        ("sweep valid.yaml --jobs 1 --fail-on any", 99, "FAIL"),
        ("sweep valid.yaml --jobs 1 --fail-on all", 0, "PASS"),
        ("sweep invalid.yaml --jobs 1", 3, "FAIL"),
    ],
)
def test_last_line_and_report_match_the_exit_code(
    command_line: str, exit_code: int, verdict: str
) -> None:
    result = invoke(f"{command_line} -o out")

    assert result.exit_code == exit_code, result.output
    page = Path("out/report.html").read_text(encoding="utf-8")
    assert re.search(r'<p class="verdict.*?>([A-Z]+)<', page, re.DOTALL)[1] == verdict
    assert result.stdout.splitlines()[-1].split()[0] == verdict


def test_option_of_another_command_names_that_command() -> None:
    result = invoke("run one.yaml --growth 8%/month")

    assert result.exit_code == 2
    assert "netsim plan" in result.stderr


@pytest.mark.slow
def test_compare_ignores_a_tiny_change_of_an_idle_cpu() -> None:
    before, after = (netsim.load("one.yaml", {"services.web.work.cpu": x}) for x in ("9us", "19us"))

    assert not netsim.compare(before, after).regressions


@pytest.mark.full
def test_plan_saves_the_answer() -> None:
    question = "--max-load users --threshold 'nodes.m-1.cpu < 80%' --tolerance 8%"

    plan = invoke_json(f"{PLAN} {question} -o out")

    assert plan == json.loads(Path("out/plan.json").read_text())
    assert plan["summary"]["value"] == pytest.approx(79, rel=0.08)
    assert plan["limited_by"]["bottleneck"] == "m-1/cpu"


@pytest.mark.slow
def test_compare_accepts_a_saved_result_and_saves_a_report() -> None:
    Path("before.json").write_bytes(invoke("run one.yaml --format json").stdout_bytes)

    comparison = invoke_json(f"compare before.json one.yaml {SLOWER} -o out")

    assert comparison["inputs"] == [{"path": "services.web.work.cpu", "a": "10ms", "b": "12ms"}]
    assert sorted(os.listdir("out")) == ["comparison.json", "report.html"]


@pytest.mark.slow
def test_sweep_json_has_the_text_of_each_reason() -> None:
    valid, invalid = invoke_json("sweep valid.yaml --jobs 1")["points"]

    assert valid["reason"] is None
    assert "services.web.replicas" in invalid["reason"]["text"]


@pytest.mark.full
@pytest.mark.parametrize(("tolerance", "exit_code"), [("50%", 0), ("1%", 99)])
def test_verify_exits_99_on_a_mismatch(tolerance: str, exit_code: int) -> None:
    recording = REPO_ROOT / "tests" / "data" / "lab" / "forecasts" / "forum"
    invoke(f"import '{recording}' -o forum.yaml")

    result = invoke(
        f"verify forum.yaml --against '{recording}' --runs 6 --tolerance {tolerance} -o out"
    )

    assert result.exit_code == exit_code
    assert sorted(os.listdir("out")) == ["report.html", "verification.json"]


@pytest.mark.slow
def test_check_json_equals_the_python_result() -> None:
    assert invoke_json("check tiny.yaml") == netsim.check("tiny.yaml").to_dict()


def test_check_json_lists_the_problems_of_an_invalid_scenario() -> None:
    result = invoke("check tiny.yaml --set duration=5 --format json")

    assert result.exit_code == 3
    assert [problem["code"] for problem in json.loads(result.stdout)["problems"]] == ["UNIT"]


def test_trace_json_is_written_to_the_out_file() -> None:
    result = invoke("trace tiny.yaml outside web:8080 --format json -o trace.json")

    trace = json.loads(Path("trace.json").read_text())
    assert result.stdout == ""
    assert (trace["from"], trace["to"], trace["ingress_node"]) == (
        "outside",
        "web:8080",
        "manager-1",
    )
    assert set(trace["request"][0]) == {"stage", "node", "resource", "ns", "bytes_added"}


@pytest.mark.sample(every=3)
@pytest.mark.parametrize(
    ("option", "key"), [("", "services"), ("--sweep", "sweep"), ("--result", "manifest")]
)
def test_schema_prints_the_selected_schema(option: str, key: str) -> None:
    assert key in json.loads(invoke(f"schema {option}").stdout)["properties"]


@pytest.mark.full
@pytest.mark.parametrize(
    ("args", "file"), [("", "scenario.yaml"), ("a.yaml", "a.yaml"), ("-o b.yaml", "b.yaml")]
)
def test_init_writes_a_valid_scenario_with_current_keys(args: str, file: str) -> None:
    invoke(f"init {args}")

    netsim.load(file)
    jsonschema.validate(yaml.safe_load(Path(file).read_text()), json.loads(invoke("schema").stdout))


def test_init_does_not_overwrite_a_file() -> None:
    invoke("init one.yaml")

    assert Path("one.yaml").read_text() == ONE_CORE


def test_import_applies_its_options_and_overwrites_only_its_own_files() -> None:
    Path("stack.yml").write_text(
        "services: {web: {image: a/web, ports: ['80:80'], deploy: {replicas: $N}}}"
    )
    Path("values.env").write_text("N=6")
    command = "import stack.yml --env-file values.env --nodes 5x4 --managers 3 --cpu web=9ms -q"

    invoke(f"{command} --load 40/s -o new.yaml")
    refused = invoke(f"{command} -o one.yaml")

    scenario = netsim.load("new.yaml")
    web = scenario.services["web"]
    assert (web.replicas, web.work.cpu.mean) == (6, 9 * 10**9)
    assert [(group.role, group.count) for group in scenario.nodes.values()] == [
        ("manager", 3),
        ("worker", 2),
    ]
    assert [load.rate.peak_per_s for load in scenario.load.values()] == [40]
    assert (refused.exit_code, Path("one.yaml").read_text()) == (2, ONE_CORE)


def test_sweep_without_a_valid_point_exits_3() -> None:
    assert invoke("sweep invalid.yaml -q").exit_code == 3


@pytest.mark.parametrize(("tolerance", "exit_code"), [(0.2, 99), (20, 0)])
def test_exit_code_of_verify_follows_its_mismatches(tolerance: float, exit_code: int) -> None:
    verification = make_verification().model_copy(update={"tolerance": tolerance})

    with (
        patch("netsim.importers.live.recording.read_recording"),
        patch("netsim.analysis.verify.verify", return_value=verification),
    ):
        assert invoke("verify one.yaml --against friday -q").exit_code == exit_code


@pytest.mark.parametrize("option", ["", "--hide-names"])
def test_record_hides_names_on_request(option: str) -> None:
    with patch("netsim.importers.live.docker_client.record_swarm") as record:
        record.return_value = build_swarm({"payroll": 0.5})
        invoke(f"record friday {option}")

    assert list(read_recording("friday").swarm.services) == ["service-1" if option else "payroll"]
