"""Tests of the script in `action.yml`, in the environment that a GitHub runner provides."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml

from netsim.core.cache_dir import get_cache_root
from tests.cli.helpers import run_bash
from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

SCENARIO = """netsim: 1
duration: 2s
warmup: 0s
runs: 2
nodes: {m: {role: manager, cores: 2}}
networks: {net: {driver: overlay}}
services:
  web: {networks: [net], ports: [{published: 80, target: 80}], work: {cpu: 1ms}}
load:
  users: {from: outside, to: "web:80", rate: 100/s}
"""


def run_action(
    environment: dict[str, str], arguments: str = "", base: str = "", **inputs: str
) -> subprocess.CompletedProcess[str]:
    """Run the simulation step on `my shop.yaml`."""
    steps = yaml.safe_load((REPO_ROOT / "action.yml").read_text(encoding="utf-8"))["runs"]["steps"]
    step = next(step for step in steps if step.get("id") == "simulate")
    variables = dict.fromkeys(step["env"], "") | {
        "NETSIM_SCENARIO": "my shop.yaml",
        "NETSIM_OUT": "out",
        "NETSIM_ARGUMENTS": f"--jobs 1 {arguments}",
        "NETSIM_BASE": base,
        "GITHUB_ACTIONS": "true",
        "GITHUB_OUTPUT": str(Path("output").resolve()),
        "GITHUB_STEP_SUMMARY": str(Path("job.md").resolve()),
    }
    return run_bash(f"set -o pipefail\n{step['run']}", environment | variables | inputs)


@pytest.mark.full
@pytest.mark.parametrize(
    ("limit", "arguments", "exit_code"),
    [("1s", "", 0), ("1us", "", 99), ("1s", "--runs 1 --set duration=30ms", 98)],
)
def test_action_reports_the_result_of_the_run(
    shell_environment: dict[str, str], limit: str, arguments: str, exit_code: int
) -> None:
    Path("my shop.yaml").write_text(f"{SCENARIO}thresholds: [users.latency.p50 < {limit}]\n")

    result = run_action(shell_environment, arguments)

    assert result.returncode == exit_code, result.stderr
    assert Path("output").read_text() == f"exit-code={exit_code}\n"
    assert Path("out/netsim.sarif").exists()
    assert "## netsim" in Path("job.md").read_text()
    assert ("::error file=my shop.yaml,line=11" in result.stderr) == (exit_code == 99)


@pytest.mark.full
@pytest.mark.parametrize(("fail_on", "exit_code"), [("any", 99), ("all", 0)])
def test_action_gates_on_a_sweep(
    shell_environment: dict[str, str], fail_on: str, exit_code: int
) -> None:
    Path("my shop.yaml").write_text(f"{SCENARIO}thresholds: [users.latency.p50 < 100ms]\n")
    variants = "{fast: {}, slow: {services.web.work.io_wait: 300ms}}"
    Path("sweep.yaml").write_text(f"sweep: {{scenario: my shop.yaml, variants: {variants}}}")

    result = run_action(
        shell_environment, NETSIM_SCENARIO="", NETSIM_SWEEP="sweep.yaml", NETSIM_FAIL_ON=fail_on
    )

    assert result.returncode == exit_code, result.stderr
    assert Path("out/junit.xml").exists()
    assert "users.latency.p50" in Path("job.md").read_text()


def commit_base(environment: dict[str, str], name: str, text: str) -> None:
    Path(name).write_text(text)
    git = "git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false"
    run_bash(f"git init -q; git add '{name}'; {git} commit -qm base", environment)


@pytest.mark.full
@pytest.mark.parametrize("old_name", ["my shop.yaml", "old name.yaml"])
def test_action_fails_on_a_regression_from_the_base(
    shell_environment: dict[str, str], old_name: str
) -> None:
    commit_base(shell_environment, old_name, SCENARIO)
    Path(old_name).unlink()
    Path("my shop.yaml").write_text(SCENARIO.replace("cpu: 1ms", "cpu: 9ms"))
    run_bash("git add --update; git add 'my shop.yaml'", shell_environment)

    result = run_action(shell_environment, "--effort verdict", base="HEAD")

    assert result.returncode == 99, result.stderr
    assert "services.web.work.cpu | 1ms | 9ms" in Path("out/change.md").read_text()
    titles = [line for line in Path("job.md").read_text().splitlines() if line.startswith("## ")]
    assert len(titles) == len(set(titles)) == 2
    assert "/" not in "".join(titles)


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "text"), [("notes.txt", "x"), ("my shop.yaml", "netsim: 1\nx: 1")]
)
def test_action_is_inconclusive_without_a_valid_base(
    shell_environment: dict[str, str], name: str, text: str
) -> None:
    commit_base(shell_environment, name, text)
    Path("my shop.yaml").write_text(SCENARIO)

    result = run_action(shell_environment, "--effort verdict", base="HEAD")

    assert result.returncode == 98, result.stderr
    assert "INCONCLUSIVE" in Path("out/change.md").read_text()


def test_action_restores_the_runs_where_netsim_keeps_them(
    shell_environment: dict[str, str], tmp_path: Path
) -> None:
    steps = yaml.safe_load((REPO_ROOT / "action.yml").read_text(encoding="utf-8"))["runs"]["steps"]
    locate = next(step for step in steps if step.get("id") == "cache")
    restore = steps[steps.index(locate) + 1]

    run_bash(locate["run"], shell_environment | {"GITHUB_OUTPUT": "output"})

    directory = (tmp_path / "output").read_text().strip().removeprefix("dir=")
    restored = restore["with"]["path"].replace("${{ steps.cache.outputs.dir }}", directory)
    assert Path(restored) == Path(get_cache_root(), "runs")


@pytest.mark.full
def test_action_passes_each_line_as_a_threshold(shell_environment: dict[str, str]) -> None:
    Path("my shop.yaml").write_text(SCENARIO)

    result = run_action(shell_environment, NETSIM_THRESHOLDS="errors < 5%\np50 < 1us\n")

    assert result.returncode == 99, result.stderr


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ("\n--effort verdict\n--load 20x\n", ["--effort", "verdict", "--load", "20x"]),
        ('--threshold "p99 < 300ms"', ["--threshold", "p99 < 300ms"]),
        ("-v \\\n# Don't.\n--set a=b#c '$(id) *'", ["-v", "--set", "a=b#c", "$(id) *"]),
        ("--threshold 'p99 < 1s", None),
    ],
)
def test_action_splits_all_lines_of_its_arguments_as_a_shell_does(
    shell_environment: dict[str, str], arguments: str, words: list[str] | None
) -> None:
    Path("bin/netsim").write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    Path("out").mkdir()
    Path("out/change.md").write_text("## netsim compare: earlier")

    result = run_action(shell_environment, arguments)

    assert not Path("out/change.md").exists()
    assert Path("output").read_text() == f"exit-code={0 if words else 2}\n"
    assert result.stdout.splitlines()[8:] == (words or [])
