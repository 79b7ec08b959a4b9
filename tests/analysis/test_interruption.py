"""Ctrl-C at any stage keeps the finished sections, and marks the result as incomplete."""

from __future__ import annotations

import signal
from collections.abc import Callable
from pathlib import Path
from unittest import mock

import pytest

import netsim
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.cli.main import main
from tests.analysis.failures.scenarios import SHOP

pytestmark = pytest.mark.slow

STAGES: dict[str, Callable[[Experiment], object]] = {
    "search": lambda each: each.load_factor != 1,
    "changes": lambda each: each.changes,
    "crash": lambda each: each.case,
    "update": lambda each: each.case and each.case.label == "update db",
}


def interrupt(folder: Path, stage: str, command: str, *options: str) -> int:
    (file := folder / "shop.yaml").write_text(SHOP)
    decide = Runner.decide

    def decide_and_signal(runner: Runner, experiment: Experiment, *rule: StoppingRule) -> Evidence:
        is_due = STAGES[stage](experiment)
        # A row asks for its run long before its turn, so it is interrupted only afterward.
        evidence = decide(runner, experiment, *rule) if is_due and stage == "update" else None
        if is_due and not runner.stop():
            signal.raise_signal(signal.SIGINT)
        return evidence or decide(runner, experiment, *rule)

    with mock.patch.object(Runner, "decide", decide_and_signal):
        return main([command, str(file), "--set", "services.web.work.cpu=200ms", *options])


@pytest.mark.full
@pytest.mark.parametrize("stage", ["search", "update"])
def test_run_keeps_its_finished_sections(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], stage: str
) -> None:
    assert interrupt(tmp_path, stage, "run", "--effort", "quick", "-o", str(tmp_path)) == 130
    result = netsim.load_result(tmp_path)
    assert (result.interrupted, result.status) == (True, "inconclusive")
    assert result.thresholds
    assert ("RECOMMENDATIONS" in capsys.readouterr().out) == bool(result.summary.recommendations)
    assert bool(result.summary.capacity) == (stage == "update")
    methods = {row.method for row in result.summary.failure_matrix}
    assert methods == ({"simulated", "screened"} if stage == "update" else {"screened"})


@pytest.mark.full
@pytest.mark.parametrize(
    ("stage", "command"),
    [
        ("search", "plan --max-load users"),
        ("changes", "plan --min-nodes worker"),
        ("crash", "plan --n-plus 1"),
        ("crash", "fix --n-plus 1"),
    ],
)
def test_other_commands_exit_with_130(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], stage: str, command: str
) -> None:
    assert interrupt(tmp_path, stage, *command.split()) == 130
    assert "GOALS" not in capsys.readouterr().out  # Nothing was verified.
