"""Rows of the failure matrix are sorted by one order of harm."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.harm_levels import HarmLevel
from netsim.report.presentation.matrix_figures import format_error_duration, format_failures
from netsim.results.impact.outcome import Circumstances, ClientImpact, classify
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.scenario.safety import list_stores_with_local_data


def make_row(result: Outcome, failed: float = 0, **fields: object) -> FailureImpact:
    count = SampledEstimate(failed, failed / 4, failed * 4, samples=(failed,))
    figures = {"errors_for_s": SampledEstimate(8, 2, 32), "failed": count, "failed_requests": count}
    ending = {"result": result, "outcome": result.state, "observed_s": 60}
    return FailureImpact(kind="node", target="worker-1", **figures, **ending, **fields)


def test_harm_of_rows_ranks_from_lost_data_to_a_lost_quorum() -> None:
    rows = [
        make_row(Outcome.DATA_LOST),
        make_row(Outcome.NO_RECOVERY, 5, is_ongoing=True),
        make_row(Outcome.OVERLOADED, 5),
        make_row(Outcome.RECOVERS, 900),
        make_row(Outcome.NO_QUORUM, 40),
        make_row(Outcome.RECOVERS, 10),
        make_row(Outcome.NO_QUORUM),
        make_row(Outcome.RECOVERS),
    ]

    assert [row.harm.rank for row in rows] == [0, 2, 2, 3, 3, 3, 4, HarmLevel.NONE.rank]


@pytest.mark.parametrize(
    ("run", "kind", "result", "outcome"),
    [
        (Outcome.RECOVERS, "node", Outcome.DATA_LOST, "degraded"),
        (Outcome.FEWER_REPLICAS, "node", Outcome.DATA_LOST, "not_recovered"),
        (Outcome.STUCK, "update", Outcome.STUCK, "not_recovered"),
    ],
)
def test_lost_data_outranks_a_recovery(
    run: Outcome, kind: str, result: Outcome, outcome: str
) -> None:
    known = Circumstances(kind=kind, lost_data=("db",))

    ending = classify([ClientImpact(RecoveryOutcome(run), {})], known)

    assert (ending.result, ending.outcome) == (result, outcome)


def test_partial_figure_is_a_lower_bound() -> None:
    row = make_row(Outcome.MAY_BE_OVERLOADED, 2_600, method="partial", may_be_overloaded=True)

    row = row.model_copy(update={"steps": (3, 500)})

    assert format_failures(row, {}) == ("at least 2,600", "(in 3 of 500 steps)")
    assert format_error_duration(row).value == "at least 8 s"


@pytest.mark.parametrize(
    ("settings", "has_data"),
    [("storage: local", True), ("storage: shared", False), ("storage: local, image: redis", False)],
)
def test_storage_that_the_user_calls_local_is_data(settings: str, *, has_data: bool) -> None:
    scenario = loads(
        f"netsim: 1\nnodes: {{a: {{role: manager}}}}\nservices: {{orders: {{{settings}}}}}"
    )

    assert list_stores_with_local_data(scenario) == ["orders"] * has_data
