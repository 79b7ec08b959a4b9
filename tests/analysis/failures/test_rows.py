"""The counts of a row of the failure matrix, and the rows that thresholds need."""

from __future__ import annotations

from unittest.mock import MagicMock, Mock

import pytest

from netsim.analysis.failures import thresholds
from netsim.analysis.failures.rows import build_failure_matrix_row
from netsim.analysis.failures.thresholds import BATCH_SIZE
from netsim.results.impact.outcome import Circumstances
from tests.analysis.failures.test_steady_state import observe


@pytest.mark.slow
def test_row_counts_the_lost_calls_that_no_request_waits_for() -> None:
    call = "[{to: db, wait: false, timeout: 500ms, connection: new}]"
    small = {"nodes.manager.count": 1, "nodes.worker.count": 1, "services.web.replicas": 1}
    run = observe("db", small | {"services.web.calls": call, "duration": "1s"})

    row = build_failure_matrix_row(run.case, [run], Circumstances())

    assert row.failed.value > row.failed_requests.value == 0


@pytest.mark.parametrize(("second", "runs"), [("fail", BATCH_SIZE), ("inconclusive", 6)])
def test_rows_are_simulated_until_every_threshold_has_failed(
    second: str, runs: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    cases = [Mock(runs=[], row=Mock(severity=index)) for index in range(6)]
    matrix = MagicMock(series=cases)
    matrix.list_checks.return_value = [Mock(status="fail"), Mock(status=second)]
    for name in ("plan_first_run", "plan_plain_run"):
        monkeypatch.setattr(thresholds, name, lambda _, series: series)
    monkeypatch.setattr(thresholds, "execute", lambda _, batch: [x.runs.append(1) for x in batch])
    for name in ("rule_out_rare_losses", "_rule_out_rare_harm", "refine", "repeat"):
        monkeypatch.setattr(thresholds, name, Mock())

    thresholds.decide_thresholds(matrix)

    assert [bool(series.runs) for series in cases] == [False] * (6 - runs) + [True] * runs
