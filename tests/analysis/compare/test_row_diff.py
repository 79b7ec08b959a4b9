"""How the rows of two failure matrices are paired and judged, and which of them get more runs."""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import cache
from typing import Any
from unittest.mock import Mock, patch

import pytest

from netsim.analysis.compare.diff import compare_results
from netsim.analysis.compare.matching import Renames, pair_rows
from netsim.analysis.compare.result import MetricChange
from netsim.analysis.compare.row_diff import describe_lasting_harm, lacks_figures, list_row_changes
from netsim.analysis.compare.run import _compare_saved, _Gate
from netsim.analysis.compare.side import Side
from netsim.api.compare import Comparison
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.results.result import ResultData
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.failure_matrix import FailureImpact, Screening
from netsim.results.schema.setup import NodeGroupSetup
from netsim.results.schema.summary import Capacity, Summary
from netsim.results.schema.thresholds import ThresholdResult
from tests.report.text.sample_results import complete_row
from tests.results.fake_results import make_result
from tests.results.made_up import make_cause

ENDLESS = {"outcome": "not_recovered", "is_ongoing": True}
UNFINISHED = {"outcome": "degraded", "result": "unfinished"}


def make_row(
    target: str = "app-1", failed: Sequence[float] = (100, 110, 90), **fields: Any
) -> FailureImpact:
    row = {
        "kind": "node",
        "outcome": "recovered",
        "errors_for_s": SampledEstimate.from_samples([6] * len(failed)),
        "failed_requests": SampledEstimate.from_samples(failed),
    }
    return FailureImpact(target=target, observed_s=60, **complete_row(row | fields))


def screen(
    target: str = "app-1",
    requests: float = 50,
    for_s: float = 4,
    down: tuple[str, ...] = (),
    **fields: Any,
) -> FailureImpact:
    screening = Screening(
        requests_at_risk=requests,
        at_risk_for_s=for_s,
        services_down=down,
        busiest_resource=None,
        utilization=0.3,
        doubts=(),
    )
    return make_row(target, **{"method": "screened", "screening": screening} | fields)


@cache
def make_bare_result() -> ResultData:
    return make_result().model_copy(update={"samples": {}})


def with_rows(*rows: FailureImpact, **summary: Any) -> ResultData:
    update = {"summary": Summary(load_rps=100, failure_matrix=rows, **summary)}
    return make_bare_result().model_copy(update=update)


def index_changes(old: FailureImpact, new: FailureImpact, **after: Any) -> dict[str, MetricChange]:
    summaries = Summary(load_rps=50), Summary(**{"load_rps": 50} | after)
    changes = list_row_changes((old, new), *summaries)
    return {each.metric.removeprefix("failure_matrix."): each for each in changes}


@pytest.mark.parametrize(
    ("before", "after", "verdict"),
    [
        ([100, 110, 90, 105], [130, 400, 150, 420], "worse"),  # Four runs lie apart.
        ([100, 110, 90, 105], [115, 250, 120, 280], "unclear"),  # So do these, but by less than 2x.
        ([100, 110, 90, 105], [108, 400, 150, 420], "unclear"),
        ([100, 110, 90], [130, 400, 420], "unclear"),  # Three runs can lie apart by chance...
        ([100, 110, 90], [250, 220, 280], "worse"),  # ...but not their intervals.
        ([100, 110, 90], [95, 900, 950], "unclear"),  # One run is no worse.
        ([100, 110], [170, 180, 160], "unclear"),  # Two pairs are too few for a test.
        ([500], [100], "better"),
        ([100], [390], "unclear"),
        ([2], [12], "same"),  # Less than a quarter of a second of the load is negligible.
    ],
)
def test_failed_requests_must_differ_by_more_with_fewer_runs(
    before: list[float], after: list[float], verdict: str
) -> None:
    change = index_changes(make_row(failed=before), make_row(failed=after))["node.failed_requests"]

    assert (change.verdict, change.runs) == (verdict, len(before))


def test_more_failures_at_a_higher_load_are_no_regression() -> None:
    changes = index_changes(make_row(), make_row(failed=[500, 550, 450]), load_rps=250)

    change = changes["node.failed_requests"]
    assert (change.a, change.b, change.verdict) == (100, 500, "same")


@pytest.mark.parametrize(
    ("unknowns", "failed", "errors_for_s"),
    [(("nodes",), 100, 6), (("load",), None, 6), (("load", "nodes"), None, None)],
)
def test_figures_that_rest_on_assumed_inputs_are_withheld(
    unknowns: tuple[str, ...], failed: float | None, errors_for_s: float | None
) -> None:
    changes = index_changes(make_row(), make_row(), unknowns=unknowns)

    assert [each.a for each in changes.values()] == [failed, errors_for_s]


@pytest.mark.parametrize(
    ("old", "new", "metrics", "is_lacking"),
    [
        ({}, {}, ["failed_requests", "errors_for"], False),
        ({"method": "partial"}, {"method": "partial"}, ["failed_requests"], False),
        ({"method": "partial", "steps": (3, 9)}, {}, [], True),
        (
            {"method": "approximate"},
            {"method": "approximate"},
            ["failed_requests", "errors_for"],
            False,
        ),
        ({"method": "screened"}, {"method": "screened"}, [], True),
        ({}, {"method": "screened", "outcome": "not_simulated"}, [], False),
        ({}, UNFINISHED, [], False),
        (ENDLESS, {"method": "screened"}, [], True),
        (ENDLESS, ENDLESS, ["failed_requests"], False),
    ],
)
def test_only_finished_rows_of_the_same_method_have_figures(
    old: dict[str, Any], new: dict[str, Any], metrics: list[str], *, is_lacking: bool
) -> None:
    pair = make_row(**old), make_row(**new)

    assert list(index_changes(*pair)) == [f"node.{name}" for name in metrics]
    assert lacks_figures(pair) is is_lacking


@pytest.mark.parametrize(
    ("kind", "case", "target"),
    [
        ("zone", "zone", "x"),
        ("update", "update.x", None),
        ("external", "external.x", None),
        ("drain", "drain", None),
    ],
)
def test_change_is_named_after_its_event(kind: str, case: str, target: str | None) -> None:
    row = make_row("x", kind=kind)

    assert index_changes(row, row)[f"{case}.failed_requests"].target == target


@pytest.mark.parametrize(
    ("low_s", "high_s", "verdict"),
    [(14, 28, "same"), (16, 21, "worse"), (6, 31, "worse"), (10, 13, "better"), (7, 14, "same")],
)
def test_downtime_on_assumed_nodes_changes_if_either_end_moves_by_half(
    low_s: float, high_s: float, verdict: str
) -> None:
    old, new = (
        make_row(
            "db",
            method="screened",
            is_node_assumed=True,
            errors_for_s=SampledEstimate(None, *ends_s, samples=()),
        )
        for ends_s in ((10, 20), (low_s, high_s))
    )

    (change,) = index_changes(old, new).values()

    assert (change.a, change.b, change.verdict, change.runs) == (20, high_s, verdict, None)
    assert not lacks_figures((old, new))


@pytest.mark.parametrize(
    ("old", "new", "is_harm"),
    [
        ({"method": "screened"}, {"outcome": "degraded"}, False),  # Only runs can show that.
        ({"method": "screened"}, {"method": "screened", "outcome": "degraded"}, True),
        ({"method": "screened"}, ENDLESS, True),
        ({"outcome": "degraded"}, ENDLESS, True),
        ({}, UNFINISHED, False),
    ],
)
def test_lasting_harm_is_new_only_if_the_old_row_rules_it_out(
    old: dict[str, Any], new: dict[str, Any], *, is_harm: bool
) -> None:
    assert bool(describe_lasting_harm((make_row(**old), make_row(**new)))) is is_harm


@pytest.mark.parametrize(("status", "is_harm"), [("inconclusive", False), ("fail", True)])
def test_threshold_after_an_event_must_fail_clearly(status: str, *, is_harm: bool) -> None:
    figures = {"text": "p99 < 2s", "value": 3, "low": 1, "high": 4, "limit": 2, "unit": "s"}
    checks = [ThresholdResult(status=each, **figures) for each in ("pass", status)]
    cause = make_cause("threshold")
    new = make_row(outcome="degraded", outcome_cause=cause, thresholds=checks)

    harm = describe_lasting_harm((make_row(), new))

    assert (harm and harm.params["cause"]) == (cause.message if is_harm else None)


@pytest.mark.parametrize(
    ("other", "match"),
    [
        ({"has_leader": True}, {"target": "app-2"}),
        ({"target": "data-1"}, {"target": "app-2", "requests": 900}),
        ({"services": ("db",)}, {"target": "app-2", "requests": 900}),
        ({"requests": 9}, {"target": "app-2", "requests": 70}),
        ({"target": "app-2"}, {}),
    ],
)
def test_row_is_paired_with_the_most_similar_event(
    other: dict[str, Any], match: dict[str, Any]
) -> None:
    new = screen("app-1", requests=50)
    before = [screen(**other), screen(**match)]

    assert pair_rows(before, [new], Renames({})) == [(before[1], new)]


def test_lost_service_matters_more_for_pairing_than_the_node() -> None:
    before = [screen("app-1"), screen("data-1", down=("db",))]
    new = screen("app-1", down=("store",))

    assert pair_rows(before, [new], Renames({"services": {"db": "store"}})) == [(before[1], new)]


def test_leader_is_not_compared_with_a_follower_that_could_have_led() -> None:
    def lead(node: str, lost: str) -> FailureImpact:
        return screen("leader", down=(lost,), has_leader=True, equivalent=(node,))

    before = [lead("node-1", "db"), screen("node-2", down=("web",)), screen("app-1", down=("api",))]
    after = [lead("node-1", "db"), lead("node-2", "web"), lead("node-3", "api")]

    # api has moved from a worker to a manager, which is a change of the swarm.
    assert pair_rows(before, after, Renames({})) == [(before[0], after[0]), (before[2], after[2])]


def with_profile(result: ResultData, build: str, sha256: str | None) -> ResultData:
    update = {"profile": "ours.yaml", "profile_sha256": sha256}
    group = NodeGroupSetup(
        group="app", count=1, role="manager", cores=2, nic_bps=1, mtu=1, **update
    )
    setup = result.setup.model_copy(update={"nodes": [group]})
    manifest = result.manifest.model_copy(update={"build": build})
    return result.model_copy(update={"setup": setup, "manifest": manifest})


@pytest.mark.parametrize(
    ("old_sha256", "thresholds", "regression", "is_undecided"),
    [
        ("aa", None, False, False),
        ("aa", ["p99 < 2s"], False, False),
        ("bb", None, True, False),
        (None, None, False, True),
    ],
)
def test_other_build_excuses_a_change_only_if_the_profile_is_the_same(
    old_sha256, thresholds, regression, is_undecided
) -> None:
    before = with_profile(with_rows(make_row()), "old", old_sha256)
    after = with_profile(with_rows(make_row(failed=(900, 910, 890))), "new", "aa")
    after = after.model_copy(update={"inputs": after.inputs | {"thresholds": thresholds}})

    comparison = compare_results(before, after)

    assert (comparison.regression, bool(comparison.undecided)) == (regression, is_undecided)


def test_row_of_a_new_event_is_noted() -> None:
    kept = make_row("web", kind="update"), make_row("mail", kind="external"), make_row("app-1")
    added = (
        make_row("db", kind="update"),
        make_row("pay", kind="external"),
        make_row("all", kind="drain"),
    )

    (note,) = compare_results(with_rows(*kept), with_rows(*kept, *added)).notes

    assert note.code == "analysis.rows_not_matched"
    assert [each.params["target"] for each in note.params["rows"]] == ["db", "pay", "all"]


@pytest.mark.parametrize(("old", "is_open"), [({}, True), (UNFINISHED, False), (ENDLESS, False)])
def test_event_that_no_longer_finishes_is_undecided(old: dict[str, Any], *, is_open: bool) -> None:
    comparison = compare_results(with_rows(make_row(**old)), with_rows(make_row(**UNFINISHED)))

    assert (comparison.regression, comparison.inconclusive) == (False, is_open)


DOUBT = message("doubt.remaining")


def add_runs(*results: ResultData, is_saved: bool = False) -> Mock:
    """Return the second side of a comparison, which records the runs that it was asked for."""
    first, second = (Mock(Side, result=each, run=True) for each in results)
    first.run = not is_saved
    for side in (first, second):
        side.calculate_capacity_rps.return_value = None
    _Gate((first, second), ("a", "b"), may_add_own_runs=True).add_runs()
    return second


@pytest.mark.parametrize(
    ("new", "totals"),
    [
        ({"failed": [140]}, []),
        ({"failed": [160]}, [3, 5, 10]),
        ({"failed": [900]}, [3]),  # A regression is confirmed once.
        ({"failed": [100], "outcome": "degraded"}, [3]),
        ({"failed": [100], "method": "approximate"}, []),
        ({"failed": [100], "method": "approximate", "doubts": [DOUBT]}, [1]),
        ({"failed": [900], "method": "approximate"}, [1, 3, 5, 10]),
    ],
)
def test_row_that_looks_worse_gets_more_runs(new: dict[str, Any], totals: list[int]) -> None:
    before, after = with_rows(make_row(failed=[100])), with_rows(make_row(**new))

    side = add_runs(before, after)

    calls = (call.args for call in side.repeat_rows.call_args_list)
    assert [total for rows, total in calls if rows] == totals
    side.add_own_runs.assert_not_called()


@pytest.mark.parametrize("side", [0, 1])
def test_row_in_doubt_on_either_side_leaves_the_comparison_inconclusive(side: int) -> None:
    rows = [make_row(failed=[100], method="approximate") for _ in "ab"]
    assert not compare_results(*map(with_rows, rows), ("a", "b")).inconclusive

    rows[side] = make_row(failed=[100], method="approximate", doubts=[DOUBT])

    assert compare_results(*map(with_rows, rows), ("a", "b")).inconclusive


@pytest.mark.parametrize("side", [0, 1])
def test_result_that_a_time_limit_has_cut_short_leaves_it_inconclusive(side: int) -> None:
    results = [with_rows(make_row(failed=[100])) for _ in "ab"]
    manifest = results[side].manifest.model_copy(update={"timed_out": True})
    results[side] = results[side].model_copy(update={"manifest": manifest})

    assert compare_results(*results, ("a", "b")).inconclusive


def test_regression_of_a_row_with_three_runs_needs_no_more() -> None:
    side = add_runs(with_rows(make_row()), with_rows(make_row(failed=[900, 800, 850])))

    assert not any(call.args[0] for call in side.repeat_rows.call_args_list)


def test_undecided_max_load_is_tested_between_the_two_estimates() -> None:
    before, after = (
        with_rows(capacity=Capacity(factor=Estimate(), rps=Estimate(rps, 500, 1100)))
        for rps in (900, 625)
    )

    add_runs(before, after).test_load.assert_called_with(30 * 25)


def test_undecided_latency_gets_more_runs_in_each_round() -> None:
    before, after = (
        with_rows().model_copy(update={"samples": {"workloads.users.latency_s.p99": values_s}})
        for values_s in ([0.2, 0.21, 0.19], [0.18, 0.45, 0.3])
    )

    side = add_runs(before, after)

    assert [call.args for call in side.add_own_runs.call_args_list] == [(5,), (10,), (20,)]


def test_exact_number_of_runs_is_kept_even_if_a_latency_is_undecided() -> None:
    sides = [Mock(Side, run=True, calculate_capacity_rps=lambda: None) for _ in "ab"]
    for side, values_s in zip(sides, ([0.2, 0.21, 0.19], [0.18, 0.45, 0.3]), strict=True):
        samples = {"workloads.users.latency_s.p99": values_s}
        side.result = with_rows().model_copy(update={"samples": samples})
    gate = _Gate(tuple(sides), ("a", "b"), may_add_own_runs=False)

    gate.add_runs()

    assert gate.compare().inconclusive
    sides[1].add_own_runs.assert_not_called()


def test_approximate_row_alone_is_no_regression() -> None:
    light = make_row(failed=[9000], method="approximate", load_share=0.1)

    comparison = compare_results(with_rows(make_row(failed=[100])), with_rows(light))

    assert not comparison.regression


def test_side_repeats_only_the_rows_that_it_is_asked_for() -> None:
    rows = screen("app-1"), screen("app-2"), screen("app-2", kind="update")
    run = Mock(**{"answer.matrix.series": [Mock(row=row, runs=[]) for row in rows]})
    run.answer.runner.scheduler.call = lambda work, *_, **__: work()
    side = Side(with_rows(*rows), run)

    with patch("netsim.analysis.compare.side.simulate_in_full") as simulate:
        side.repeat_rows([screen("app-2")], 5)

    assert simulate.call_args.args[1:] == ([run.answer.matrix.series[1]], 5)
    assert side.result is run.build.return_value


def test_saved_results_of_a_reordered_file_differ_only_by_chance() -> None:
    before, after = with_rows(make_row()), with_rows(make_row(failed=[900, 800, 850]))
    inputs = after.inputs | {"nodes": dict(reversed(after.inputs["nodes"].items()))}
    reordered = after.model_copy(update={"inputs": inputs})
    changed = after.model_copy(update={"inputs": inputs | {"duration": "20s"}})

    same, other = (_compare_saved(before, each, ("a", "b")) for each in (reordered, changed))

    assert (same.regression, other.regression) == (False, True)
    row = Comparison.wrap(other).frame.loc["failure_matrix.node.failed_requests"]
    assert row[["a", "b", "difference", "relative"]].tolist() == [100, 850, 750, 7.5]


def test_change_may_be_a_regression_if_it_is_unclear_adverse_and_notable() -> None:
    def may_be_worse(before: float, after: float, **fields: Any) -> bool:
        return MetricChange.between(before, after, metric="x", **fields).is_possible_regression

    assert [may_be_worse(50, after) for after in (56, 54, 40)] == [True, False, False]
    assert [may_be_worse(50, x, higher_is_worse=False) for x in (56, 40)] == [False, True]
    assert may_be_worse(0, 3)
    assert not may_be_worse(50, 90, can_be_regression=False)


def test_change_of_a_row_has_a_possible_interval_from_three_runs_on() -> None:
    old, new = make_row(failed=[100, 100, 100]), make_row(failed=[5000, 10000, 15000])

    change = index_changes(old, new)["node.failed_requests"].relative
    single = index_changes(make_row(failed=[100]), make_row(failed=[400]))["node.failed_requests"]

    # The ratio is 100 with a relative deviation of 0.5. Student's t for three runs is 4.303.
    spread = math.exp(4.303 * 0.5 / math.sqrt(3))
    assert (1 + change.low, 1 + change.high) == pytest.approx((100 / spread, 100 * spread), 0.001)
    assert single.relative.low is None
