"""Tests of the error messages and exit codes that all commands share."""

from __future__ import annotations

import os
import sys
import tomllib
from pathlib import Path

import pytest
from syrupy.assertion import SnapshotAssertion

from netsim.core.extras import MODULE_BY_PIP_EXTRA
from netsim.simulation.runner import cluster
from tests.cli.helpers import FakeSimulator, invoke, run_bash
from tests.helpers import REPO_ROOT

PLAN = "plan tiny.yaml --jobs 1 --threshold 'p99 < 1s'"
USAGE_ERRORS = [
    "run tiny.yaml --engine warp",
    "run tiny.yaml --set duration",
    "run tiny.yaml --add =3",
    "run tiny.yaml --load 0x",
    "run tiny.yaml --max-runs 9",
    "run tiny.yaml --precision 5",
    "run tiny.yaml -o tiny.yaml",
    PLAN,
    f"{PLAN} --max-load users --min-nodes worker",
    f"{PLAN} --max-load user",
    f"{PLAN} --min-nodes big",
    f"{PLAN} --n-plus 3",
    f"{PLAN} --n-plus 1 --months 3",
    f"{PLAN} --max-load all",
    f"{PLAN} --growth 50%/day",
    f"{PLAN} --max-load users --growth 3%",
    f"{PLAN} --max-load users --tolerance 2",
    f"{PLAN} --max-load copy --add 'load.copy={{from: outside, to: web:8080, bulk: 1MiB}}'",
    "sweep sweep.yaml --metric users.errors",
    "sweep sweep.yaml --sensitivity fast",
    "sweep sweep.yaml --sensitivity sobol --samples 12",
    "trace tiny.yaml outside wob:8080",
    "import",
    "import stack.yml --host ssh://node",
    "import . --live",
    "import . --nodes 3x4",
    "import stack.yml --nodes many",
    "import stack.yml -o tiny.yaml",
    "record",
    "schema --sweep --result",
    "init tiny.yaml",
    "init missing/scenario.yaml",
]
COMMAND_BY_EXTRA = {
    "dask": "sweep sweep.yaml --no-cache --dask tcp://127.0.0.1:1",
    "openmetrics": "run tiny.yaml --export openmetrics -o out",
    "parquet": "sweep sweep.yaml --parquet -o out",
    "sensitivity": "sweep sweep.yaml --sensitivity morris",
    "serve": "serve tiny.yaml",
    "ssh": "import --live --host ssh://manager-1",
    "traces": f"import --traces {REPO_ROOT}/tests/data/traces/queue.otlp.pb.gz",
}


@pytest.fixture(autouse=True)
def input_files(workspace: None) -> None:
    Path("sweep.yaml").write_text("sweep: {scenario: tiny.yaml, vary: {seed: [1, 2]}}")
    Path("stack.yml").write_text("services: {web: {image: nginx, ports: ['80:80']}}")


@pytest.mark.slow
@pytest.mark.parametrize("command_line", USAGE_ERRORS)
def test_usage_error_exits_2_before_simulating(
    simulator: FakeSimulator, command_line: str, snapshot: SnapshotAssertion
) -> None:
    result = invoke(command_line)

    assert result.exit_code == 2
    assert not simulator.calls
    assert result.stderr.strip().replace(os.sep, "/") == snapshot


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--runs 0", "--seed -1", "--format xml", "--color"])
def test_value_rejected_by_the_parser_exits_2(option: str) -> None:
    assert invoke(f"run tiny.yaml {option}").exit_code == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["run {}", "check {}", "trace {} outside web", "plan {} --n-plus 1"]
)
def test_invalid_scenario_exits_3_with_all_problems(command: str) -> None:
    result = invoke(command.format("tiny.yaml") + " --set duration=5 --set nodes.worker.cors=2")

    assert result.exit_code == 3
    assert "UNIT" in result.stderr
    assert "UNKNOWN_KEY" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    "command_line",
    [
        "report tiny.yaml",
        "report other.json",
        "report missing",
        "verify tiny.yaml --against stack.yml",
        "verify tiny.yaml --against .",
        "compare other.json other.json",
        "compare . .",
        "run tiny.yaml --baseline stack.yml",
        "import stack.yml --requests tiny.yaml",
    ],
)
def test_wrong_kind_of_file_exits_3(simulator: FakeSimulator, command_line: str) -> None:
    Path("other.json").write_text("{}")

    assert invoke(command_line).exit_code == 3
    assert not simulator.calls


@pytest.mark.slow
@pytest.mark.parametrize("command", ["run", "check"])
def test_threshold_on_unknown_resource_exits_3(command: str) -> None:
    threshold = "thresholds=[resources.worker-9/cpu.utilization < 80%]"

    assert invoke(f"{command} tiny.yaml --set '{threshold}'").exit_code == 3


def test_every_optional_feature_has_a_test() -> None:
    project = tomllib.loads((REPO_ROOT / "pyproject.toml").read_text())["project"]

    extras = project["optional-dependencies"].keys() - {"test", "dev", "docs", "live"}

    assert extras == COMMAND_BY_EXTRA.keys() == MODULE_BY_PIP_EXTRA.keys()


@pytest.mark.slow
@pytest.mark.parametrize("extra", COMMAND_BY_EXTRA)
def test_missing_extra_is_named_with_its_install_command(
    extra: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The Docker SDK checks for paramiko only once, so it must not be first imported without it.
    pytest.importorskip("docker")
    monkeypatch.setitem(sys.modules, MODULE_BY_PIP_EXTRA[extra], None)

    result = invoke(COMMAND_BY_EXTRA[extra])

    assert result.exit_code == 2
    assert f"pip install '.[{extra}]'" in result.stderr


@pytest.mark.slow
def test_unreachable_dask_scheduler_exits_2(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster, "CONNECT_TIMEOUT_S", 0.2)

    result = invoke(COMMAND_BY_EXTRA["dask"])

    assert result.exit_code == 2
    assert "tcp://127.0.0.1:1" in result.stderr


@pytest.mark.slow
def test_internal_error_has_no_traceback(
    simulator: FakeSimulator, snapshot: SnapshotAssertion
) -> None:
    simulator.exception = ZeroDivisionError("first line\nsecond line")

    result = invoke("run tiny.yaml")

    assert result.exit_code == 1
    assert result.stderr == snapshot


@pytest.mark.slow
@pytest.mark.parametrize(("option", "variable"), [("--debug", "0"), ("", "1")])
def test_debug_mode_prints_the_traceback(
    simulator: FakeSimulator, monkeypatch: pytest.MonkeyPatch, option: str, variable: str
) -> None:
    simulator.exception = ZeroDivisionError()
    monkeypatch.setenv("NETSIM_DEBUG", variable)

    assert "Traceback" in invoke(f"{option} run tiny.yaml").stderr


@pytest.mark.slow
def test_closed_pipe_is_not_an_error(shell_environment: dict[str, str]) -> None:
    result = run_bash("netsim schema | head -1", shell_environment)

    assert (result.stdout, result.stderr) == ("{\n", "")


@pytest.mark.full
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="requires /dev/full")
def test_full_disk_is_not_an_internal_error(shell_environment: dict[str, str]) -> None:
    result = run_bash("netsim check tiny.yaml > /dev/full", shell_environment)

    assert result.returncode == 2
    assert len(result.stderr.splitlines()) == 1
