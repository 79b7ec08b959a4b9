"""The label of a row in the failure matrix does not hide what was lost."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.report.presentation.failure_matrix import describe_outcome

PINNED_AUDIT_LOG = """netsim: 1
duration: 10s
nodes: {manager: {role: manager}, worker: {}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 1ms}
    calls: [{to: audit, wait: false, timeout: 500ms, connection: new}]
  audit: {networks: [app], placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "web:80", rate: 20/s, timeout: 2s, connection: new}
"""


@pytest.mark.slow
def test_losing_the_target_of_asynchronous_calls_is_no_recovery() -> None:
    matrix = netsim.run(loads(PINNED_AUDIT_LOG), effort="quick").summary.failure_matrix
    (row,) = (each for each in matrix if each.target == "worker-1")

    assert row.outcome == "not_recovered"
    assert row.failed_async_calls == pytest.approx(20 * row.observed_s, rel=0.2)
    assert describe_outcome(row) == ("loses asynchronous calls", "warning")
