"""The label of a row in the failure matrix does not hide what was lost."""

from __future__ import annotations

import re

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.report.presentation.causes import describe_causes
from netsim.report.presentation.failure_matrix import describe_consequence, describe_outcome
from netsim.report.presentation.matrix_figures import format_failures
from netsim.results.figures.failures import list_services_that_await_activation
from netsim.results.schema.failure_matrix import FailureImpact, Screening
from tests.report.text.sample_results import make_matrix_row, make_result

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


@pytest.mark.full
def test_losing_the_target_of_asynchronous_calls_is_no_recovery() -> None:
    matrix = netsim.run(loads(PINNED_AUDIT_LOG), effort="quick").summary.failure_matrix
    (row,) = (each for each in matrix if each.target == "worker-1")

    assert row.outcome == "not_recovered"
    assert row.failed_async_calls == pytest.approx(20 * row.observed_s, rel=0.2)
    assert describe_outcome(row) == ("loses asynchronous calls", "warning")


@pytest.mark.parametrize(
    ("utilization", "services_down", "figure"),
    [(1.25, (), "rising"), (0.9, (), "300"), (1.25, ("db",), "300")],
)
def test_overload_after_the_runs_shows_no_count(
    utilization: float, services_down: tuple[str, ...], figure: str
) -> None:
    screening = Screening(
        requests_at_risk=300,
        at_risk_for_s=10,
        services_down=services_down,
        busiest_resource="worker-2/cpu",
        utilization=utilization,
        doubts=(),
    )
    fields = make_matrix_row("worker-1", 10, 300, outcome="not_recovered", is_ongoing=True)
    row = FailureImpact(**fields | {"projected_failures": 0}, screening=screening)

    assert figure in format_failures(row, {}).value


@pytest.mark.parametrize(("throttled", "shares"), [("web-api", []), ("api", ["60%", "40%"])])
def test_overload_includes_only_the_shortage_that_it_names(
    throttled: str, shares: list[str]
) -> None:
    shortage = message("impact.cpu_limit", service="web-api")
    overload = message("impact.overload", service="web-api", shortage=shortage)
    other = message("impact.cpu_limit", service=throttled)
    causes = [
        Cause(code=CauseCode.OVERLOAD, where="web-api", share=0.6, message=overload),
        Cause(code=CauseCode.CPU_LIMIT, where=throttled, share=0.4, message=other),
    ]
    row = FailureImpact(**make_matrix_row("worker-1", 10, 300, causes=causes))

    assert re.findall(r"\d+%", describe_causes(row)) == shares


def test_only_a_service_without_another_node_waits_for_the_end_of_a_drain() -> None:
    def cause(code: str, where: str) -> Cause:
        return Cause(code=code, where=where, message=message("impact.no_task", service=where))

    row = FailureImpact(**make_matrix_row("worker-1", 60, 300))
    crash = row.model_copy(update={"outcome_cause": cause("no_suitable_node", "db")})
    causes = cause("single_replica", "db"), cause("single_replica", "web")
    drain = row.model_copy(update={"kind": "drain", "causes": causes})

    assert list_services_that_await_activation([crash, drain]) == ["db"]
    assert list_services_that_await_activation([crash]) == []


@pytest.mark.parametrize("failed", [40, 5100])
@pytest.mark.parametrize(
    "fields", [{}, {"method": "approximate"}, {"doubts": [message("no_change.minor")]}]
)
def test_closing_line_qualifies_a_count_as_its_row_does(failed: int, fields: dict) -> None:
    result = make_result({"failure_matrix": [make_matrix_row("worker-1", 9, failed, **fields)]})
    (row,) = result.summary.failure_matrix

    _, effect = describe_consequence(result, row)

    assert effect.startswith(format_failures(row, {}).value)
    assert effect[0].isdigit() == (not fields)
