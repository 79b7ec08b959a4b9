"""`--max-time` in `plan` and `fix`: what is known stays, and nothing unverified passes."""

from __future__ import annotations

import shutil
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

import netsim
from netsim.analysis.experiment import time_limit
from netsim.analysis.experiment.confidence import Confidence
from netsim.analysis.experiment.run_store import RunStore
from netsim.analysis.fix.fixer import Fixer
from netsim.analysis.goals.goal import Goal
from netsim.cli.main import main
from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.full


@pytest.fixture
def file(tmp_path: Path) -> Path:
    return Path(shutil.copy(REPO_ROOT / "tests/data/patches/three-nodes.yaml", tmp_path))


def end_time_at(monkeypatch: pytest.MonkeyPatch, owner: type, name: str, when) -> None:
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    method = getattr(owner, name)

    def call(*args, **options):
        if when(*args):
            clock.monotonic = lambda: 1e9
        return method(*args, **options)

    monkeypatch.setattr(time_limit, "time", clock)
    monkeypatch.setattr(owner, name, call)


@pytest.mark.parametrize(
    ("when", "stage"),
    [
        (lambda goal, *_: True, "calculated"),
        (lambda goal, *_: goal.spares.size, "calculated"),
        (lambda goal, _, level: goal.spares.size and level is Confidence.VERIFY, "search"),
    ],
    ids=["at once", "after all nodes", "in the verification"],
)
def test_plan_keeps_its_candidate_for_the_goal(monkeypatch, file: Path, when, stage: str) -> None:
    end_time_at(monkeypatch, Goal, "check", when)
    out = file.with_name("out")

    code = main(["plan", str(file), "--load=20x", "--n-plus=1", "--max-time=1m", f"--out={out}"])

    plan = netsim.load_result(out)
    assert (code, plan.status, plan.purchase.stage) == (98, "inconclusive", stage)
    assert (plan.manifest.timed_out, plan.manifest.interrupted) == (True, False)
    assert plan.purchase.verified_rps is None
    assert "count: 5" in (out / "plan.patch").read_text()


@pytest.mark.parametrize("question", ["--min-nodes=node", "--growth=20%/month", "--n-plus=1"])
def test_other_plans_are_inconclusive(file: Path, question: str) -> None:
    assert main(["plan", str(file), question, "--max-time=1ms"]) == 98


def test_fix_saves_its_unverified_patch_but_does_not_apply_it(monkeypatch, file: Path) -> None:
    end_time_at(monkeypatch, Fixer, "verify", lambda *_: True)
    before = file.read_text()
    out = file.with_name("out")

    code = main(["fix", str(file), "--load=8x", "--max-time=1m", "--write", f"--out={out}"])

    assert (code, file.read_text()) == (98, before)
    assert netsim.load_result(out).manifest.timed_out
    assert (out / "fix.patch").read_text()


@pytest.mark.parametrize("runs", [1, 3, 8, 20, 50, 120])
@pytest.mark.parametrize(
    "question",
    [
        "plan --load=8x --n-plus=1",
        "plan --min-nodes=node --n-plus=1",
        "plan --n-plus=1",
        "fix --load=8x --n-plus=1",
    ],
)
def test_no_ending_passes_what_is_unverified(monkeypatch, file: Path, question, runs: int) -> None:
    started = count(1)
    end_time_at(monkeypatch, RunStore, "fetch_run", lambda *_: next(started) == runs)
    command, *options = question.split()
    out = file.with_name("out")

    code = main([command, str(file), *options, "--max-time=1m", "--jobs=1", f"--out={out}"])

    answer = netsim.load_result(out)
    purchase = getattr(answer, "purchase", None)
    is_complete = not answer.manifest.timed_out or (purchase and purchase.stage == "verified")
    assert code == (0 if is_complete else 98)
