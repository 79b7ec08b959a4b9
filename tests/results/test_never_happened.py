"""What never happened: outcomes and causes over replications, expectations on them, and what was lost."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from netsim.core.cause import Cause
from netsim.core.old_formatting import found_text
from netsim.network.build import build_model
from netsim.results.build import build_result
from netsim.results.metrics.failovers import failover_table
from netsim.results.metrics.recovery import became, lost
from netsim.results.records.run_record import (
    FAILOVER_MILESTONES,
    REQUEST_OUTCOMES,
    RecoveryOutcome,
    RunRecord,
)
from netsim.results.result import Result
from tests.results.fake_results import S, record, scenario, workload

PINNED = Cause(
    "no_suitable_node", "db", "db was never replaced: no other node meets node.hostname == worker-4"
)
MAJORITY = Cause("no_majority", "managers", "db was never replaced: 1 of 2 managers is no majority")
RECOVERED = RecoveryOutcome("recovered")
TIMEOUT = REQUEST_OUTCOMES.index("timeout")


def never(cause: Cause | None, stands: bool = False) -> RecoveryOutcome:
    return RecoveryOutcome("never", cause, frozenset({"replaced_s", "recovered_s"}), stands)


def crashed(outcome: RecoveryOutcome, replication: int = 0) -> RunRecord:
    """A replication of 10 s in which worker-4 dies at 4 s; what recovers is replaced after 2 s."""
    times = dict.fromkeys(FAILOVER_MILESTONES) | {"gossip_removed_s": 1.0}
    if outcome is RECOVERED:
        times |= {"replaced_s": 2.0, "recovered_s": 2.2}
    row = {"fault": "crash worker-4", "at_s": 4.0, **times}
    return replace(record(replication), failovers=[row], outcomes=[outcome], views=[{}])


def judged(*outcomes: RecoveryOutcome, expect: str = "failover.replaced < 5s") -> Result:
    small = scenario(expect)
    records = [crashed(outcome, k) for k, outcome in enumerate(outcomes)]
    return build_result(small, build_model(small), records, "reference", 1.0)


@pytest.mark.parametrize(
    ("outcomes", "expect", "status", "reason"),
    [
        ([never(PINNED)] * 2, "failover.replaced < 5s", "fail", f"never: {PINNED.text}"),
        ([never(PINNED)], "failover.recovery_time < 6s", "fail", f"never: {PINNED.text}"),
        (
            [never(PINNED)] * 2,
            "failover.replaced < 7s",
            "inconclusive",
            "the run ended 6 s after crash worker-4; a duration of 11 s would tell",
        ),
        (
            [never(PINNED, stands=True)] * 2,
            "failover.replaced < 7s",
            "fail",
            f"never: {PINNED.text}",
        ),
        (
            [never(None)] * 2,
            "failover.replaced < 5s",
            "fail",
            "never: not within the 6 s after crash worker-4",
        ),
        (
            [never(PINNED), RECOVERED, RECOVERED],
            "failover.replaced < 5s",
            "fail",
            f"never: {PINNED.text} (in 1 of 3 replications)",
        ),
        ([never(PINNED), RECOVERED, RECOVERED], "failover.replaced.p50 < 5s", "pass", None),
        (
            [never(PINNED), never(PINNED), RECOVERED],
            "failover.replaced.p50 < 5s",
            "fail",
            f"never: {PINNED.text} (in 2 of 3 replications)",
        ),
        ([RECOVERED] * 3, "failover.replaced < 5s", "pass", None),
    ],
)
def test_an_expectation_on_what_never_happened(
    outcomes: list[RecoveryOutcome], expect: str, status: str, reason: str | None
) -> None:
    result = judged(*outcomes, expect=expect)
    (found,) = result.data["expectations"]
    assert (found["status"], found["reason"], result.status) == (status, reason, status)
    if status == "fail":
        assert found_text(found) == reason


def test_causes_of_several_replications() -> None:
    (row,) = judged(never(PINNED), never(PINNED)).data["failovers"]
    assert (row["outcome"], row["cause"]) == ("never", PINNED.to_dict())
    (row,) = judged(RECOVERED, RECOVERED).data["failovers"]
    assert (row["outcome"], row["cause"], row["lost"]) == ("recovered", None, 0)
    (row,) = judged(never(MAJORITY), never(PINNED), RECOVERED, never(PINNED)).data["failovers"]
    assert (row["outcome"], row["cause"]["code"], row["cause"]["where"]) == (
        "never",
        "no_suitable_node",
        "db",
    )
    assert (
        row["cause"]["text"]
        == f"in 2 of 4 replications {PINNED.text}; in 1: 1 of 2 managers is no majority"
    )


def test_the_table_has_the_cause_where_a_number_is_missing() -> None:
    def cells(*outcomes: RecoveryOutcome) -> list[str]:
        head, row = failover_table(judged(*outcomes).data["failovers"])
        assert head == [
            "event",
            "at",
            "rows gone",
            "replaced",
            *(["whole"] if RECOVERED in outcomes else []),
        ]
        return row[3:]

    why = "no other node meets node.hostname == worker-4"
    assert cells(never(PINNED), never(PINNED)) == [f"never: {why}"]
    assert cells(never(PINNED), RECOVERED) == [f"2 s, 1 never: {why}", "2.2 s, 1 never"]
    under_way = Cause(
        "run_ended", "db", "db was not complete yet: the run ended 6 s after crash worker-4"
    )
    missed = frozenset({"replaced_s", "recovered_s"})
    assert cells(RecoveryOutcome(None, under_way, missed)) == [
        "not yet: the run ended 6 s after crash worker-4"
    ]


def test_lost_is_what_fails_beyond_the_usual() -> None:
    """100 requests a second, each answered or given up within 50 ms: a tenth fails always, all fail from 4 s to 6 s."""
    start = np.arange(0, 10 * S, S // 100)
    fates = [TIMEOUT if k % 10 == 0 or 400 <= k < 600 else 0 for k in range(len(start))]
    found = workload(start.tolist(), [S // 20] * len(start), fates)
    one = replace(crashed(RECOVERED), workloads={"users": found})
    assert lost(one, 0) == pytest.approx(0.9 * 200, abs=2)
    calm = workload(
        start.tolist(), [S // 20] * len(start), [TIMEOUT if k % 10 == 0 else 0 for k in range(1000)]
    )
    assert lost(replace(one, workloads={"users": calm}), 0) == pytest.approx(0, abs=2)


def test_who_waits_for_something_dead_is_lost_though_the_run_ends_before_they_give_up() -> None:
    """100 requests a second in 30 s: those that started from 4 s to 6 s are never answered, all others within 50 ms."""
    start = np.arange(0, 30 * S, S // 100)
    fates = [-1 if 400 <= k < 600 else 0 for k in range(len(start))]
    found = workload(start.tolist(), [S // 20] * len(start), fates, duration=30 * S)
    one = replace(crashed(RECOVERED), duration_ps=30 * S, workloads={"users": found})
    assert lost(one, 0) == 200
    # They are no sign that others are not served once all tasks run again, at 6.2 s.
    assert became(one, 0).state == "recovered"


def test_who_waits_in_a_queue_that_grows_is_not_lost_to_a_fault() -> None:
    """Too much load from the start: all that started after 4 s still wait as the run ends."""
    start = np.arange(0, 30 * S, S // 100)
    fates = [-1 if k >= 400 else 0 for k in range(len(start))]
    found = workload(start.tolist(), [S // 20] * len(start), fates, duration=30 * S)
    assert lost(replace(crashed(RECOVERED), duration_ps=30 * S, workloads={"users": found}), 0) == 0
