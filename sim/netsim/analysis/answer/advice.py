"""The result of each search for a recommendation, which stays valid while other figures improve."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.recommend.matrix_rows import explain_unsearched_row
from netsim.results.schema.summary import Capacity, Problem, Recommendation, Summary


class Advice(NamedTuple):
    """A problem and the changes that help. With a `series`, it is that of a row."""

    problem: Problem
    recommendations: Sequence[Recommendation] = ()
    series: CaseSeries | None = None


def add_advice(
    summary: Summary, found: Iterable[Advice], positions: Mapping[CaseSeries, int]
) -> Summary:
    """Return a summary whose problems and recommendations are these.

    Args:
        summary: The summary.
        found: The advice. A recommendation is left out if an earlier one includes its changes.
        positions: The present index of each row, which later runs can change.
    """
    problems = []
    recommendations = list[Recommendation]()
    for problem, cures, series in found:
        place = {"failure_matrix_index": positions[series]} if series else {}
        indexes = []
        for cure in cures:
            including = (
                i for i, x in enumerate(recommendations) if cure.set.items() <= x.set.items()
            )
            indexes.append(next(including, len(recommendations)))
            if indexes[-1] == len(recommendations):
                recommendations.append(cure.model_copy(update=place))
        problems.append(
            problem.model_copy(update={"cures": tuple(dict.fromkeys(indexes)), **place})
        )
    return summary.model_copy(
        update={"problems": tuple(problems), "recommendations": tuple(recommendations)}
    )


def explain_first_row(summary: Summary) -> Summary:
    """Say why the search has passed over the worst row, if it went on to a later one."""
    searched = [each for each in summary.problems if each.source == "failure_matrix"]
    if not searched or any(x.is_present or x.failure_matrix_index == 0 for x in searched):
        return summary
    row = summary.failure_matrix[0]
    # The report says how to keep the data, and what is still open.
    if row.lost_data or row.doubts or row.method == "screened":
        return summary
    if any(each.cause == row.cause.code for each in searched if row.cause):
        return summary
    problem = Problem(
        source="failure_matrix",
        harm=row.harm,
        cause=row.cause.code if row.cause else "",
        subjects=(row.cause.where if row.cause else row.target,),
        failure_matrix_index=0,
        reason=explain_unsearched_row(row),
    )
    return summary.model_copy(update={"problems": (*summary.problems, problem)})


def quote_max_load(advice: Advice, old: Capacity, new: Capacity) -> Advice:
    """Return advice whose figures before a change have a max load that has since been confirmed."""

    def update(cure: Recommendation) -> Recommendation:
        if cure.before.factor != old.factor:
            return cure
        before = cure.before.model_copy(update={"factor": new.factor, "rps": new.rps})
        return cure.model_copy(update={"before": before})

    return advice._replace(recommendations=[update(each) for each in advice.recommendations])
