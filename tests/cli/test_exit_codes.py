"""The exit code of each kind of answer and error, on hand-built results."""

from __future__ import annotations

import errno
import json
from pathlib import Path
from unittest.mock import patch

import pytest

from netsim.analysis.compare.diff import compare_results
from netsim.api.compare import Comparison
from netsim.cli.errors import report_error
from netsim.core.errors import EngineError, Interrupted, ResultError
from netsim.core.messages import message
from netsim.core.missing_parts import MissingPart
from tests.analysis.sample_results import make_plan, make_sweep
from tests.cli.helpers import invoke
from tests.report.text.sample_results import make_result

BUG = MissingPart(kind="step", name="thresholds", error="KeyError")


def test_only_a_bug_is_an_internal_error() -> None:
    errors = KeyError(), EngineError("x"), OSError(errno.ENOSPC, "full"), ResultError("x")

    assert list(map(report_error, (*errors, Interrupted()))) == [1, 2, 2, 3, 130]


@pytest.mark.parametrize(
    ("field", "option", "exit_code"),
    [
        ("new_failures", "--fail-on regression", 99),
        ("new_failures", "", 0),
        ("undecided", "--fail-on regression", 98),
        ("undecided", "", 0),
        ("missing_parts", "", 1),
    ],
)
def test_comparison_is_a_gate_only_on_request(field: str, option: str, exit_code: int) -> None:
    result = make_result()
    value = (message("analysis.side_interrupted"),)
    if field == "missing_parts":
        value = make_result({"missing_parts": [BUG]}).summary.missing_parts
    comparison = Comparison.wrap(compare_results(result, result).model_copy(update={field: value}))

    with patch("netsim.analysis.compare.run.compare", return_value=comparison):
        output = invoke(f"compare a b {option} --format json --summary summary.md")

    assert output.exit_code == exit_code
    assert json.loads(output.stdout)["regression"] == (field == "new_failures")
    assert Path("summary.md").read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("status", "is_interrupted", "exit_code"),
    [
        ("found", False, 0),
        ("impossible", False, 99),
        ("inconclusive", False, 98),
        ("inconclusive", True, 130),
    ],
)
def test_exit_code_of_a_plan_follows_its_status(
    status: str, exit_code: int, *, is_interrupted: bool
) -> None:
    plan = make_plan()
    manifest = plan.manifest.model_copy(update={"interrupted": is_interrupted})
    plan = plan.model_copy(update={"status": status, "manifest": manifest})

    with patch("netsim.analysis.plan.search.plan", return_value=plan):
        output = invoke("plan tiny.yaml --max-load users --format json")

    assert (output.exit_code, json.loads(output.stdout)["status"]) == (exit_code, status)


@pytest.mark.parametrize(
    ("option", "is_interrupted", "exit_code"),
    [("", False, 0), ("--fail-on all", False, 0), ("--fail-on any", False, 99), ("", True, 130)],
)
def test_sweep_with_some_failures_is_saved_with_any_exit_code(
    option: str, exit_code: int, *, is_interrupted: bool
) -> None:
    sweep = make_sweep().model_copy(update={"interrupted": is_interrupted})

    with (
        patch("netsim.analysis.sweep.run.sweep", return_value=sweep),
        patch("netsim.api.sweep.render_sweep", return_value=""),
    ):
        assert invoke(f"sweep s.yaml {option} -q -o out").exit_code == exit_code

    files = {file.name: file.read_text(encoding="utf-8") for file in Path("out").iterdir()}
    assert files.keys() == {"points.csv", "sweep.json", "junit.xml", "report.html"}
    assert files["points.csv"].splitlines()[1].startswith("0,ok,,pass,2,100/s,0.005,")
    assert f'tests="{11 if exit_code == 130 else 10}"' in files["junit.xml"]
