"""The one list of problems, from made-up findings and rows."""

from __future__ import annotations

from netsim.core.cause import Cause
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import message
from netsim.results.problems import list_problems, sort_recommendations
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Problem, Summary
from netsim.scenario.findings import FINDING_REFUSED_BY_DOCKER, Finding, make_finding

TEXT = message("change.assume")


def find(code: str, service: str) -> Finding:
    return make_finding(code, ("stack.yml", 1), TEXT).model_copy(update={"subjects": (service,)})


def make_row(code: str, service: str, **fields: object) -> FailureImpact:
    count = {"value": 100.0}
    cause = Cause(code=code, where=service, share=1.0, message=TEXT)
    values = {"kind": "node", "target": "worker-1", "result": "recovers", "outcome": "recovered"}
    figures = {"errors_for_s": count, "failed": count, "failed_requests": count, "observed_s": 60}
    return FailureImpact.model_validate({**values, **figures, "cause": cause, **fields})


def test_row_gives_its_figure_to_the_finding_that_predicts_it() -> None:
    rows = (make_row("single_replica", "api"), make_row("single_replica", "api"))
    findings = [find("single-replica", "api"), find("single-replica", "db")]

    problems = list_problems(Summary(failure_matrix=rows), findings)

    assert [(x.subjects, x.failure_matrix_index, x.finding) for x in problems] == [
        (("api",), 0, findings[0]),
        (("db",), None, findings[1]),
    ]


def test_lost_data_comes_first_and_then_what_is_present() -> None:
    lasting = make_row("no_suitable_node", "api", result="no_recovery", outcome="not_recovered")
    loss = make_row("single_replica", "db", result="data_lost", lost_data=["db"])
    present = Problem(
        source="fault", harm=HarmLevel.BRIEF_OUTAGE, cause="not_ready", is_present=True
    )
    summary = Summary(failure_matrix=(loss, lasting), problems=(present,))

    problems = list_problems(summary, [find("missing-healthcheck", "web")])

    causes = ["data_lost", "not_ready", "no_suitable_node", "missing-healthcheck"]
    assert [each.cause for each in problems] == causes


def test_problem_keeps_its_recommendation_when_the_list_is_made_again() -> None:
    summary = Summary(failure_matrix=(make_row("single_replica", "api"),))
    findings = [find("single-replica", "api"), find("local-data", "db")]
    loss, outage = list_problems(summary, findings)
    known = (loss, outage.model_copy(update={"cures": (0,)}))

    assert list_problems(summary.model_copy(update={"problems": known}), findings) == known


def test_only_harmful_rows_of_known_nodes_are_problems() -> None:
    rows = (
        make_row("single_replica", "idle", failed={"value": 0.0}),
        make_row("single_replica", "any", is_node_assumed=True, method="screened"),
        make_row(
            "single_replica", "db", result="data_lost", lost_data=["db"], has_two_writers=True
        ),
    )

    problems = list_problems(Summary(failure_matrix=rows), [find(FINDING_REFUSED_BY_DOCKER, "web")])

    assert [(x.cause, x.subjects, x.failure_matrix_index) for x in problems] == [
        ("two_copies", ("db",), 2)
    ]


def test_problem_is_dropped_with_its_finding() -> None:
    problems = list_problems(Summary(), [find("single-replica", "api")])

    assert (len(problems), list_problems(Summary(problems=problems), [])) == (1, ())


def test_first_recommendation_is_for_the_first_row_whichever_was_found_first() -> None:
    def recommend(row: int) -> dict[str, object]:
        goal = {"goal": "failure_matrix", "failure_matrix_index": row}
        return {"title": TEXT, "set": {}, "before": {}, "after": {}, **goal}

    def solve(row: int, index: int) -> Problem:
        harm = HarmLevel.BRIEF_OUTAGE
        return Problem(source="failure_matrix", harm=harm, failure_matrix_index=row, cures=(index,))

    rows = (2, 0, 1)
    problems = [solve(row, index) for index, row in enumerate(rows)]
    found = Summary.model_validate(
        {"recommendations": [*map(recommend, rows)], "problems": problems}
    )

    summary = sort_recommendations(found)

    assert [each.failure_matrix_index for each in summary.recommendations] == [0, 1, 2]
    assert [each.cures for each in summary.problems] == [(2,), (0,), (1,)]
