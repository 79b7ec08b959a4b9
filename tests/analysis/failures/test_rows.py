"""The counts of a row of the failure matrix."""

from __future__ import annotations

from netsim.analysis.failures.rows import build_failure_matrix_row
from netsim.results.impact.outcome import Circumstances
from tests.analysis.failures.test_steady_state import observe


def test_row_counts_the_lost_calls_that_no_request_waits_for() -> None:
    call = "[{to: db, wait: false, timeout: 500ms, connection: new}]"
    run = observe("db", {"services.web.calls": call, "nodes.manager.count": 1})

    row = build_failure_matrix_row(run.case, [run], Circumstances())

    assert row.failed.value > row.failed_requests.value == 0
