"""Harm and outcomes from synthetic accounts, without a simulation."""

from __future__ import annotations

import math
from typing import Any

import numpy as np
import pytest

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.harm import Harm
from netsim.results.impact.outcome import (
    Circumstances,
    ClientImpact,
    classify,
    measure_client_impact,
)
from netsim.results.records.accounts import BACKGROUND_KINDS, Account
from netsim.results.records.run_record import QueueRecord, RecoveryOutcome, RunRecord
from netsim.results.schema.outcome import (
    MATRIX_OUTCOMES_WORST_FIRST,
    RECOVERY_STATES_WORST_FIRST,
    Outcome,
)
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import CheckKind, Status, ThresholdResult
from netsim.results.thresholds.verdict import build_condition_verdict

TIMES_S = np.arange(201)
RPS = 30
EVENT_S = 10
PLACES = {kind: Place(kind, "orders", "web" * (kind != "queue")) for kind in BACKGROUND_KINDS}
OVERLOAD = Cause(code=CauseCode.OVERLOAD, where="web", message=message("impact.unexplained"))


def measure(
    kind: str, outage_s: float, *, hangs: bool = False, usual: float = 0, **swarm: Any
) -> ClientImpact:
    """Measure a run in which all work of a place is lost for a time. The swarm needs 20 s."""
    started = RPS * TIMES_S
    lost = RPS * np.clip(TIMES_S - EVENT_S, 0, outage_s)
    lost = lost + usual * (started - lost)
    account = Account(
        TIMES_S * PS_PER_S, started, started - lost, lost * (not hangs), lost * hangs, 0 * lost
    )
    record = RunRecord(
        seed=1,
        replication=0,
        duration_ps=200 * PS_PER_S,
        complete=True,
        simulated_ps=1,
        events=0,
        slice_ps=1,
        workloads={},
        resources={},
        failovers=[{"kind": "crash", "target": "a", "at_s": EVENT_S, "recovered_s": 20}],
        outcomes=[RecoveryOutcome(**{"result": Outcome.RECOVERS} | swarm)],
        accounts={PLACES[kind]: account},
        queues={"orders": QueueRecord()},
    )
    return measure_client_impact(record, 0)


def check(kind: CheckKind, status: Status, place: Place | None) -> ThresholdResult:
    return build_condition_verdict(
        kind, kind, OVERLOAD.message, OVERLOAD.message, status, place=place
    )


@pytest.mark.parametrize("kind", BACKGROUND_KINDS)
@pytest.mark.parametrize("usual", [0, 0.1])
def test_outage_counts_beyond_the_usual_errors(kind: str, usual: float) -> None:
    impact = measure(kind, 24, usual=usual)

    assert impact.failed == pytest.approx(24 * RPS * (1 - usual))
    assert (impact.outage_s, impact.recovered_s) == pytest.approx((24, 24), abs=1)


@pytest.mark.parametrize(
    ("kind", "hangs", "result"),
    [
        ("queue", False, Outcome.LOSES_JOBS),
        ("async_call", False, Outcome.LOSES_CALLS),
        ("async_call", True, Outcome.LOSES_CALLS),
    ],
)
def test_endless_outage_is_no_recovery(kind: str, result: Outcome, *, hangs: bool) -> None:
    impact = measure(kind, math.inf, hangs=hangs)

    ending = classify([measure(kind, 0), impact], Circumstances())

    assert (ending.result, ending.outcome, ending.is_ongoing) == (result, "not_recovered", True)
    assert impact.recovered_s is None


@pytest.mark.parametrize(
    ("outage_s", "swarm", "known", "result"),
    [
        (0, {}, {}, Outcome.NO_IMPACT),
        (5, {}, {}, Outcome.RECOVERS),
        (0, {}, {"has_too_few_runs": True}, Outcome.RECOVERS),
        (0, {}, {"method": "approximate", "has_too_few_runs": True}, Outcome.RECOVERS),
        (0, {}, {"method": "screened"}, Outcome.NOT_SIMULATED),
        (0, {}, {"coverage": "some"}, Outcome.PARTLY_TESTED),
        (0, {}, {"coverage": "none"}, Outcome.NOT_TESTED),
        (0, {}, {"coverage": "none", "is_outage": True}, Outcome.NO_RECOVERY),
        (5, {}, {"is_nearly_full": True}, Outcome.MAY_BE_OVERLOADED),
        (5, {}, {"method": "approximate", "overload": OVERLOAD}, Outcome.MAY_BE_OVERLOADED),
        (5, {}, {"is_unfinished": True}, Outcome.UNFINISHED),
        (5, {"result": Outcome.FEWER_REPLICAS}, {}, Outcome.FEWER_REPLICAS),
        (5, {"result": Outcome.FEWER_REPLICAS}, {"kind": "update"}, Outcome.STUCK),
        (5, {"result": Outcome.DEGRADED, "is_rolled_back": True}, {}, Outcome.ROLLED_BACK),
        (
            5,
            {"result": Outcome.FEWER_REPLICAS},
            {"method": "approximate", "overload": OVERLOAD},
            Outcome.MAY_BE_OVERLOADED,
        ),
        (5, {"result": None}, {}, Outcome.DEGRADED),
    ],
)
def test_outcome_table(
    outage_s: float, swarm: dict[str, Any], known: dict[str, Any], result: Outcome
) -> None:
    assert classify([measure("queue", outage_s, **swarm)], Circumstances(**known)).result == result


@pytest.mark.parametrize(
    ("kind", "place", "is_ongoing", "is_in_doubt"),
    [
        ("latency", Place("workload", "users"), False, False),
        ("backlog", Place("workload", "users"), True, False),
        ("capacity", Place("service", "web"), True, False),
        ("capacity", Place("service", "mailer"), False, False),
        ("capacity", None, False, True),
    ],
)
def test_failed_check_is_an_overload_if_requests_wait_there(
    kind: CheckKind, place: Place | None, *, is_ongoing: bool, is_in_doubt: bool
) -> None:
    known = Circumstances(checks_after=[check(kind, "fail", place)], awaited={"web"})

    ending = classify([measure("queue", 0)], known)

    assert (ending.outcome, ending.is_ongoing, ending.may_be_overloaded) == (
        "degraded",
        is_ongoing,
        is_in_doubt,
    )


@pytest.mark.parametrize("is_exhausted", [True, False])
def test_exhausted_ports_are_an_overload_before_any_request_fails(*, is_exhausted: bool) -> None:
    checks = [check("limit", "fail", None)]
    known = Circumstances(checks_after=checks, has_exhausted_limit=is_exhausted)

    assert classify([measure("queue", 0)], known).is_ongoing == is_exhausted


@pytest.mark.parametrize(
    ("result", "worst_run", "coarse"),
    [
        (Outcome.NO_IMPACT, Outcome.RECOVERS, "unaffected"),
        (Outcome.PARTLY_TESTED, Outcome.RECOVERS, "unaffected"),
        (Outcome.NOT_TESTED, Outcome.RECOVERS, "not_simulated"),
        (Outcome.NOT_SIMULATED, Outcome.NOT_SIMULATED, "not_simulated"),
        (Outcome.LOSES_JOBS, Outcome.FEWER_REPLICAS, "not_recovered"),
        (Outcome.DEGRADED, None, "degraded"),
    ],
)
def test_coarse_outcome_is_derived(result: Outcome, worst_run: Outcome | None, coarse: str) -> None:
    assert result.summarize(worst_run) == coarse


def test_outcomes_rank_from_lasting_damage_to_no_evidence() -> None:
    states = ("not_recovered", "degraded", "recovered")

    assert (*states, None) == RECOVERY_STATES_WORST_FIRST
    assert (*states, "unaffected", "not_simulated") == MATRIX_OUTCOMES_WORST_FIRST


@pytest.mark.parametrize(
    ("failed", "runs", "result"),
    [
        (5, 20, Outcome.NO_IMPACT),
        (6, 20, Outcome.RECOVERS),
        (4, 9, Outcome.NO_IMPACT),
        (4, 8, Outcome.RECOVERS),
    ],
)
def test_clean_runs_excuse_only_a_few_failures(failed: int, runs: int, result: Outcome) -> None:
    clean = ClientImpact(RecoveryOutcome(Outcome.RECOVERS), {})
    harmed = clean._replace(harms={PLACES["queue"]: Harm(failed=failed)})

    assert classify([harmed] + [clean] * (runs - 1), Circumstances()).result == result
