"""Decides the thresholds on the redundancy, with the experiments that `fix` and `plan` use."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.evidence import find_worst, take_until_failure
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.needs import ENDINGS, Need
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.goals.spares import (
    NPlus,
    describe_progress,
    explain_outcome,
    iter_n_plus,
    list_nodes_down,
)
from netsim.analysis.goals.turns import KnownLosses, Loss
from netsim.core.messages import message
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_verdict
from netsim.scenario.goals import Goals
from netsim.scenario.thresholds import Threshold, parse_thresholds


def _list_thresholds(base: Experiment) -> list[Threshold]:
    return [each for each in parse_thresholds(base.system) if each.kind == "redundancy"]


def _run(answer: Answer) -> None:
    for threshold in _list_thresholds(answer.base):
        known = dict[str, Loss]()
        try:
            answer.redundancy_checks.append(_decide(answer.runner, answer.base, threshold, known))
        except ENDINGS:
            reason = describe_progress(known)
            answer.redundancy_checks.append(build_verdict(threshold, "inconclusive", reason))
            raise


def decide_redundancy(runner: Runner, base: Experiment) -> Iterator[ThresholdResult]:
    """Yield the check of each threshold on the redundancy."""
    return (_decide(runner, base, threshold, {}) for threshold in _list_thresholds(base))


def _decide(
    runner: Runner, base: Experiment, threshold: Threshold, known: KnownLosses
) -> ThresholdResult:
    goals = Goals().include([threshold])
    spares = NPlus(goals.n_plus, goals.accept, goals.spine_down, goals.zone_down)
    found = take_until_failure(iter_n_plus(runner, spares, base, known=known))
    if all(evidence.point_status == "pass" for evidence in found):
        return build_verdict(threshold, "pass", None)
    worst = find_worst(found[::-1])
    reason = message(
        "matrix.not_redundant",
        down=list_nodes_down(worst),
        reason=explain_outcome(worst),
        threshold=worst.worst_check.text if worst.worst_check else None,
        is_certain=worst.point_status == "fail",
    )
    return build_verdict(threshold, worst.point_status, reason)


REDUNDANCY = Step(
    name="thresholds",
    need=Need.VERDICT,
    is_needed=lambda answer: bool(_list_thresholds(answer.base)),
    run=_run,
)
