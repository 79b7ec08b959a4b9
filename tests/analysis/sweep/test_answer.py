"""The winner, the ties and the frontier of a sweep, on made-up points."""

from __future__ import annotations

from collections.abc import Sequence
from statistics import fmean

import pytest

from netsim.analysis.sweep.ranking import JudgedMetric, find_unbeaten, list_judged_metrics
from netsim.analysis.sweep.result import SweepPoint
from netsim.analysis.sweep.roles import (
    is_condition,
    is_load,
    is_size,
    list_numbers,
    sort_parameters,
)
from netsim.api.sweep import Sweep
from netsim.core.stats.intervals import estimate_mean
from netsim.report.text.sweep import render_sweep_markdown, render_sweep_text
from netsim.report.text.sweep_answer import describe_answer
from netsim.results.schema.thresholds import ThresholdResult
from tests.analysis.sample_results import SWEEP_THRESHOLD, change_sweep, make_sweep

#: The runs differ far more than the points below, so only a paired test can rank those.
NOISE = (0.7, 1.3, 1.0, 0.85, 1.15)


def make_point(
    values: dict[str, str], status: str = "pass", p99_s: Sequence[float] = NOISE, **metrics: float
) -> SweepPoint:
    p99 = estimate_mean(p99_s)
    latency = {"": fmean(p99_s), ".low": p99.low, ".high": p99.high}
    return SweepPoint(
        point=0,
        values=values,
        status="ok",
        thresholds={"default": status},
        metrics={f"users.latency.p99{end}": x for end, x in latency.items()} | metrics,
        samples={"users.latency.p99": tuple(p99_s)},
    )


def answer(*points: SweepPoint, **fields: object) -> Sweep:
    sweep = Sweep(scenario="s", design="grid", varied=tuple(points[0].values), points=points)
    return change_sweep(sweep, **fields)


def scale(factor: float) -> list[float]:
    return [factor * each for each in NOISE]


def list_best_node_counts(sweep: Sweep) -> list[list[str]]:
    frontier = sweep.answer.frontier
    return [[sweep.points[n].values["nodes.node.count"] for n in each.best] for each in frontier]


@pytest.mark.parametrize(("with_prices", "criterion"), [(True, "price"), (False, "size")])
def test_frontier_has_the_smallest_passing_cluster(*, with_prices: bool, criterion: str) -> None:
    """4.6 / (150 n - load) < 25 ms requires 184 req/s of spare capacity."""
    sweep = make_sweep(with_prices=with_prices)

    assert list_best_node_counts(sweep) == [["2"], ["3"], ["4"]]
    assert (sweep.answer.criterion, sweep.answer.best) == (criterion, (8,))


def test_smaller_point_without_a_verdict_is_named_but_does_not_win() -> None:
    sweep = make_sweep()
    for index, status in {1: "inconclusive", 8: "fail"}.items():
        sweep.points[index].thresholds[SWEEP_THRESHOLD] = status

    sweep = change_sweep(sweep)

    assert list_best_node_counts(sweep) == [["2"], ["3"], []]
    assert [each.undecided for each in sweep.answer.frontier] == [(), (1,), ()]
    assert sweep.answer.best == (4,)


def test_equal_prices_leave_the_decision_to_the_size() -> None:
    points = (make_point({"services.api.replicas": n}, price_per_h=1) for n in ("9", "3", "6"))

    found = answer(*points).answer

    assert (found.criterion, found.best) == ("size", (1,))


@pytest.mark.parametrize(
    ("p99_s", "best"),
    [
        (scale(0.9), (1,)),
        (scale(1.1), (0,)),
        (scale(0.995), (1, 0)),  # The difference is certain, but negligible.
        ([1.2, 0.6, 1.1, 0.9, 0.7], (1, 0)),  # The mean is 10% lower by chance.
    ],
)
def test_paired_difference_names_the_winner_or_the_tie(
    p99_s: list[float], best: tuple[int, ...]
) -> None:
    sweep = answer(make_point({"swarm.x": "1s"}), make_point({"swarm.x": "2s"}, p99_s=p99_s))

    assert sweep.answer.best == best
    assert sweep.answer.frontier[0].changes[1].value == pytest.approx(fmean(p99_s) - 1)


@pytest.mark.parametrize("status", ["fail", "inconclusive"])
def test_fastest_point_does_not_win_unless_it_passes(status: str) -> None:
    sweep = answer(make_point({"a.b": "x"}, status, scale(0.1)), make_point({"a.b": "y"}))

    assert sweep.answer.best == (1,)
    assert sweep.answer.frontier[0].reference == 1


def test_choice_that_is_best_only_under_one_fault_does_not_win() -> None:
    sweep = answer(
        make_point({"a.b": "fragile", "faults": "crash"}, p99_s=scale(0.5)),
        make_point({"a.b": "fragile", "faults": "partition"}, "fail"),
        make_point({"a.b": "robust", "faults": "crash"}),
        make_point({"a.b": "robust", "faults": "partition"}),
    )

    assert sweep.answer.best == (3,)


def test_max_loads_tie_if_their_intervals_overlap() -> None:
    points = (
        make_point(
            {"services.api.replicas": str(number)},
            **{"max_load": rps, "max_load.low": 0.95 * rps, "max_load.high": 1.05 * rps},
        )
        for number, rps in enumerate((348, 921, 936))
    )

    found = answer(*points).answer

    assert (found.metric, found.best) == ("max_load", (2, 1))


def test_loads_are_ordered_by_their_size_and_not_by_the_file() -> None:
    statuses = {"1000/s": "fail", "90/s": "pass", "300/s": "pass"}

    sweep = answer(*(make_point({"load": load}, status) for load, status in statuses.items()))

    assert [each.points for each in sweep.answer.frontier] == [(1,), (2,), (0,)]
    assert sweep.answer.best == (2,)


@pytest.mark.parametrize(
    ("second", "choices", "conditions"),
    [
        ({"load.users.connection": "new"}, ["variant"], []),
        ({"faults": "[]", "load.users.rate": "9/s"}, [], ["variant"]),
        ({"faults": "[]", "services.web.replicas": "3"}, ["variant"], ["variant"]),
    ],
)
def test_variants_are_what_they_differ_in(
    second: dict[str, str], choices: list[str], conditions: list[str]
) -> None:
    variants = {"a": {"duration": "9s"}, "b": {"duration": "9s"} | second}

    sweep = answer(make_point({"variant": "a"}), make_point({"variant": "b"}), variants=variants)

    assert sort_parameters(sweep) == (choices, conditions)


def test_answer_names_the_inputs_that_are_only_assumed() -> None:
    points = [make_point({"a.b": name}) for name in "xy"]

    sweep = answer(*(point.model_copy(update={"unknowns": ("cpu",)}) for point in points))

    assert "assumed CPU times" in describe_answer(sweep)


def test_answer_ends_the_terminal_output_and_starts_the_summary() -> None:
    sweep = make_sweep()

    text = describe_answer(sweep)

    assert text in render_sweep_text(sweep).splitlines()[-1]
    assert text in render_sweep_markdown(sweep).splitlines()[0]
    assert sweep.to_dict()["answer"]["text"] == text != ""


def with_checks(point: SweepPoint, *texts: str) -> SweepPoint:
    figures = {"value": 1, "low": 1, "high": 1, "status": "pass", "limit": 5, "unit": ""}
    checks = [ThresholdResult(text=text, metric=text.split()[0], **figures) for text in texts]
    return point.model_copy(update={"checks": tuple(checks)})


@pytest.mark.parametrize(
    ("thresholds", "names"),
    [
        ([], ["max_load", "failover.1.recovery_time", "users.latency.p99", "users.errors"]),
        (
            ["users.errors < 5"],
            ["max_load", "failover.1.recovery_time", "users.latency.p99", "users.errors"],
        ),
        (["users.errors < 5", "users.goodput > 5"], ["max_load", "users.goodput", "users.errors"]),
        (
            ["users.errors <= 5", "users.goodput >= 5"],
            ["max_load", "users.goodput", "users.errors"],
        ),
        (["users.availability > 5"], ["users.availability", "users.errors"]),
    ],
)
def test_thresholds_say_which_metrics_decide(thresholds: list[str], names: list[str]) -> None:
    own = ("errors", "goodput", "availability", "routes./.errors")
    metrics = ["max_load", "failover.1.recovery_time", *(f"users.{name}" for name in own)]
    point = with_checks(make_point({"a.b": "x"}, **dict.fromkeys(metrics, 3)), *thresholds)

    judged = list_judged_metrics(answer(point))

    assert [each.name for each in judged] == names
    higher_is_better = {"max_load", "users.goodput", "users.availability"}
    assert all(each.higher_is_worse != (each.name in higher_is_better) for each in judged)


def test_points_that_are_each_better_in_one_metric_tie() -> None:
    def make(name: str, factor: float, errors: float) -> SweepPoint:
        rates = {f"users.errors{end}": errors for end in ("", ".low", ".high")}
        return make_point({"a.b": name}, p99_s=scale(factor), **rates)

    assert set(answer(make("x", 0.5, 0.004), make("y", 1, 0.002)).answer.best) == {0, 1}


def test_prices_in_different_currencies_leave_the_decision_to_the_size() -> None:
    found = answer(
        make_point({"nodes.a.count": "4"}, price_per_h=2, currency="EUR"),
        make_point({"nodes.a.count": "3"}, price_per_h=9, currency="USD"),
    ).answer

    assert (found.criterion, found.best) == ("size", (1,))


def test_sizes_that_do_not_fit_into_each_other_are_ranked_by_their_metrics() -> None:
    found = answer(
        make_point({"services.a.replicas": "2", "services.b.replicas": "9"}, p99_s=scale(0.8)),
        make_point({"services.a.replicas": "3", "services.b.replicas": "4"}),
        make_point({"services.a.replicas": "3", "services.b.replicas": "9"}, p99_s=scale(0.5)),
    ).answer

    assert found.best == (0,)


@pytest.mark.parametrize(
    ("role", "paths"),
    [
        ("load", "load load.a.rate load.a.users"),
        ("condition", "load.a.think_time load.a.response_size operations external.a.rtt seed"),
        ("size", "nodes.a.cores nodes.a.memory nodes.a.nic.rate services.a.work.threads"),
        ("size", "services.a.work.workers services.a.resources.limits.cpus"),
        ("choice", "load.a.timeout services.a.work.cpu nodes.a.nic.mtu"),
    ],
)
def test_role_of_a_parameter_follows_from_its_path(role: str, paths: str) -> None:
    expected = (role == "load", role in ("load", "condition"), role == "size")

    assert {(is_load(x), is_condition(x), is_size(x)) for x in paths.split()} == {expected}


def test_factor_among_rates_counts_with_its_simulated_load() -> None:
    points = (
        make_point({"load": load, "variant": name, "a.b": other}, load_rps=rps)
        for load, name, other, rps in (("2x", "1", "5", 240), ("90/s", "2", "auto", 90))
    )

    sweep = answer(*points, variants={"1": {}, "2": {}})

    assert [list_numbers(sweep, path) for path in sweep.varied] == [
        [240, 90],
        [None] * 2,
        [None] * 2,
    ]


def test_highest_max_load_wins_even_if_it_is_only_a_bound_and_has_a_worse_latency() -> None:
    def measure(rps: float) -> dict[str, float]:
        return {"max_load": rps, "max_load.low": 0.95 * rps, "max_load.high": 1.05 * rps}

    found = answer(
        make_point({"a.b": "x"}, "fail", **measure(200)),
        make_point({"a.b": "y"}, p99_s=scale(0.5), **measure(500)),
        make_point({"a.b": "z"}, **{"max_load.low": 900}),
    ).answer

    assert found.best == (2,)
    # Unlike its latency, the max load of a failing point can be compared.
    assert (found.frontier[0].reference, found.frontier[0].changes[1].value) == (0, 1.5)


def test_more_points_need_a_clearer_difference() -> None:
    """The pairs differ by 0.1 with t = 3.16, so p is 0.034: below 5%, but not below 5% / 2."""
    slower = [x + gap for x, gap in zip(NOISE, (0, 0.1, 0.1, 0.1, 0.2), strict=True)]
    sweep = answer(
        *(make_point({"a.b": str(n)}, p99_s=x) for n, x in enumerate((NOISE, slower, slower)))
    )
    metrics = [JudgedMetric("users.latency.p99", "s")]

    assert [len(find_unbeaten(sweep.points[:count], metrics)) for count in (2, 3)] == [1, 3]


def test_undecided_point_is_named_only_if_it_could_beat_the_best() -> None:
    statuses = {"2": "inconclusive", "3": "pass", "4": "inconclusive"}
    points = [make_point({"nodes.a.count": count}, status) for count, status in statuses.items()]

    assert answer(*points).answer.frontier[0].undecided == (0,)
    assert answer(points[0], points[2]).answer.frontier[0].undecided == (0, 1)


def test_choice_that_passes_the_most_conditions_wins_over_a_faster_one() -> None:
    passed = {"fast": "a", "robust": "bc", "other": "b"}
    points = [
        make_point(
            {"a.b": choice, "faults": fault},
            "pass" if fault in faults else "fail",
            scale(1 if choice == "robust" else 0.5),
        )
        for choice, faults in passed.items()
        for fault in "bca"
    ]

    (best,) = answer(*points).answer.best

    assert points[best].values == {"a.b": "robust", "faults": "c"}


def test_variants_with_their_own_loads_are_ordered_by_the_simulated_load() -> None:
    variants = {"sale": {"load.users.rate": "900/s"}, "night": {"load.users.rate": "40/s"}}
    points = (
        make_point({"variant": "sale"}, load_rps=900),
        make_point({"variant": "night"}, load_rps=40),
    )

    found = answer(*points, variants=variants).answer

    assert ([each.points for each in found.frontier], found.best) == ([(1,), (0,)], (0,))
