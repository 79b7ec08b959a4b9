"""Decides the thresholds on the redundancy, with the experiments that `fix` and `plan` use."""

from __future__ import annotations

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.evidence import find_worst, take_until_failure
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.stopping import SPARES
from netsim.analysis.goals.spares import NPlus, explain_outcome, iter_n_plus, list_nodes_down
from netsim.core.messages import message
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.thresholds.verdict import build_verdict
from netsim.scenario.goals import Goals
from netsim.scenario.thresholds import Threshold, parse_thresholds


def _list_thresholds(answer: Answer) -> list[Threshold]:
    return [each for each in parse_thresholds(answer.base.system) if each.kind == "redundancy"]


def _run(answer: Answer) -> None:
    for threshold in _list_thresholds(answer):
        answer.redundancy_checks.append(_decide(answer, threshold))


def _decide(answer: Answer, threshold: Threshold) -> ThresholdResult:
    goals = Goals().include([threshold])
    spares = NPlus(goals.n_plus, goals.accept, goals.spine_down, goals.zone_down)
    found = take_until_failure(iter_n_plus(answer.runner, spares, answer.base, SPARES))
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
    is_needed=lambda answer: bool(_list_thresholds(answer)),
    run=_run,
)
