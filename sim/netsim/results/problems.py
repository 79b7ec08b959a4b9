"""Makes one list of the problems that the findings, the runs and the failure matrix have shown."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from netsim.core.cause import get_cause_kind
from netsim.core.harm_levels import HarmLevel
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Problem, Summary
from netsim.scenario.findings import FINDING_REFUSED_BY_DOCKER, Finding

#: A finding about hundreds of services stands for their further rows, which would each repeat it.
MAX_PROBLEMS_PER_FINDING = 5
_SOURCES = ("final_state", "thresholds", "fault", "failure_matrix", "capacity")


def list_problems(summary: Summary, findings: Sequence[Finding]) -> tuple[Problem, ...]:
    """Return the problems of a summary, its harmful rows and some findings, the worst first.

    Rows with the same cause are one problem, and so are a row and the finding that predicts it.
    """
    simulated = [each for each in summary.problems if each.source != "finding"]
    known = {(each.cause, each.subjects) for each in simulated}
    for problem in _iter_row_problems(summary.failure_matrix):
        if (problem.cause, problem.subjects) not in known:
            known.add((problem.cause, problem.subjects))
            simulated.append(problem)
    # One other finding stands for all of Docker's errors.
    risks = [x for x in findings if x.is_risk and x.code != FINDING_REFUSED_BY_DOCKER]
    problems = []
    uses = Counter[int]()
    for problem in (_add_finding(each, risks) for each in simulated):
        uses[id(problem.finding)] += 1
        is_repeat = problem.finding and uses[id(problem.finding)] > MAX_PROBLEMS_PER_FINDING
        if not is_repeat or problem.is_present or problem.cures:
            problems.append(problem)
    problems += [
        Problem(source="finding", harm=x.harm, cause=x.code, subjects=x.subjects, finding=x)
        for x in risks
        if all(x is not each.finding for each in problems)
    ]
    return tuple(sorted(problems, key=lambda each: each.rank))


def list_simulated_problems(summary: Summary) -> list[Problem]:
    """Return the problems that runs have shown, in the order of a report's sections and rows."""

    def locate(problem: Problem) -> tuple[int, bool, int]:
        section = _SOURCES.index(problem.source)
        return section, not problem.is_present, problem.failure_matrix_index or 0

    return sorted((x for x in summary.problems if x.source != "finding"), key=locate)


def sort_recommendations(summary: Summary) -> Summary:
    """Return a summary whose recommendations are in the order of their problems."""
    indices = [index for each in list_simulated_problems(summary) for index in each.cures]
    order = list(dict.fromkeys([*indices, *range(len(summary.recommendations))]))
    recommendations = tuple(summary.recommendations[index] for index in order)
    problems = tuple(
        each.model_copy(update={"cures": tuple(map(order.index, each.cures))})
        for each in summary.problems
    )
    return summary.model_copy(update={"recommendations": recommendations, "problems": problems})


def _iter_row_problems(rows: Sequence[FailureImpact]) -> Iterator[Problem]:
    for index, row in enumerate(rows):
        # A row for one service on any node only repeats its findings.
        if row.harm is HarmLevel.NONE or row.is_by_service:
            continue
        code = "two_copies" if row.has_two_writers else "data_lost"
        causes = [(code, store) for store in row.lost_data]
        if not causes:
            causes = [(row.cause.code, row.cause.where) if row.cause else ("", row.target)]
        for code, where in causes:
            yield Problem(
                source="failure_matrix",
                harm=row.harm,
                cause=code,
                subjects=(where,),
                is_present=row.fails_threshold,
                failure_matrix_index=index,
            )


def _add_finding(problem: Problem, findings: Sequence[Finding]) -> Problem:
    codes = get_cause_kind(problem.cause).findings
    for finding in findings:
        if finding.code in codes and set(finding.subjects).intersection(problem.subjects):
            harm = min(problem.harm, finding.harm, key=lambda each: each.rank)
            return problem.model_copy(update={"finding": finding, "harm": harm})
    return problem
