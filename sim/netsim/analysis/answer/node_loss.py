"""If the nodes are unknown, says what the loss of its node does to each service."""

from __future__ import annotations

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.experiment.needs import Need
from netsim.analysis.failures.by_service import list_rows_by_service


def _run(answer: Answer) -> None:
    answer.rows_by_service = list_rows_by_service(answer.base.system)


NODE_LOSS = Step(
    name="figures",
    need=Need.HEADLINE,
    is_needed=lambda answer: not answer.simulates_nodes,
    run=_run,
)
