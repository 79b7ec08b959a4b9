"""The counts of a row of the failure matrix, and the rows that thresholds need."""

from __future__ import annotations

import pytest

from netsim.analysis.failures.rows import build_failure_matrix_row
from netsim.results.impact.outcome import Circumstances
from tests.analysis.failures.test_steady_state import observe


@pytest.mark.slow
def test_row_counts_the_lost_calls_that_no_request_waits_for() -> None:
    call = "[{to: db, wait: false, timeout: 500ms, connection: new}]"
    small = {"nodes.manager.count": 1, "nodes.worker.count": 1, "services.web.replicas": 1}
    run = observe("db", small | {"services.web.calls": call, "duration": "1s"})

    row = build_failure_matrix_row(run.case, [run], Circumstances())

    assert row.failed.value > row.failed_requests.value == 0
