"""Whole answers on made-up runs, against the arithmetic of `tests.analysis.ideal_swarm`."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.core.errors import Interrupted

#: The searches end within about 6% on either side, but interpolate far more precisely.
SEARCH_ERROR = 0.03
GUESSED_CPU = "assumed: {services.web.work.cpu: {value: 10ms, range: [5ms, 20ms]}}\n"
#: Each request to web makes two to db, whose only thread is then busy for 4 ms.
DATABASE = {
    "services.web.calls": "[{to: db, count: 2, connection: {pool: 100}}]",
    "thresholds": "[users.errors < 1%]",
}
ADD_DATABASE = {
    "services.db": "{placement: {constraints: [node.role == manager]}, "
    "work: {cpu: 2ms, threads: 1}}"
}


def answer(
    file: Path,
    load: float = 1,
    values: dict[str, str] | None = None,
    added: dict[str, str] | None = None,
    effort: str = "quick",
) -> netsim.Result:
    overrides = netsim.Overrides(set=values or {}, add=added or {}, load=load)
    result = netsim.run(netsim.load(file, overrides), effort=effort, failure_matrix=False)
    assert not result.summary.missing_parts
    return result


def append(file: Path, text: str) -> None:
    file.write_text(file.read_text() + text)


@pytest.mark.slow
def test_max_load_limits_and_curve_of_a_swarm_with_room(ideal_shop: Path) -> None:
    result = answer(ideal_shop, load=2)

    summary = result.summary
    capacity = summary.capacity
    assert (result.status, summary.load_status, summary.load_rps) == ("pass", "ok", 200)
    assert capacity.rps.low <= 320 <= capacity.rps.high <= 1.13 * capacity.rps.low
    assert capacity.rps.value == pytest.approx(320, rel=SEARCH_ERROR)
    assert capacity.factor.value == pytest.approx(capacity.rps.value / 200)
    assert (capacity.cause.code, capacity.cause.where) == ("cpu", "app")
    assert capacity.utilization == pytest.approx(0.5)
    assert not summary.recommendations

    limits = {each.kind: (each.factor, each.node_down_factor) for each in capacity.limits}
    assert capacity.limits[0].kind == "cpu"
    assert limits["cpu"] == pytest.approx((2, 1))
    assert limits["workers"] == pytest.approx((100, 50))

    loads = [point.load_rps for point in summary.curve]
    assert loads == sorted(loads)
    assert loads[0] < 160 < 320 < loads[-1]
    for point in summary.curve:
        assert point.load_rps == pytest.approx(200 * point.factor, rel=0.01)
        assert point.throughput_per_s == pytest.approx(point.load_rps, rel=0.01)
        assert point.p99_s == pytest.approx(0.01 / (1 - point.load_rps / 400), rel=0.03)


def test_load_near_the_limit_passes_and_gets_a_recommendation_on_headroom(ideal_shop: Path) -> None:
    result = answer(ideal_shop, load=2.6)

    (problem,) = (each for each in result.summary.problems if each.source != "finding")
    (fix,) = result.summary.recommendations
    assert (result.status, result.summary.load_status) == ("pass", "near_capacity")
    assert (problem.source, problem.cause, problem.cures) == ("capacity", "cpu", (0,))
    cores = int(fix.set["nodes.app.cores"])
    assert fix.before.rps.value == pytest.approx(320, rel=SEARCH_ERROR)
    assert fix.after.rps.low <= 160 * cores <= fix.after.rps.high
    assert fix.before.p99_s == pytest.approx(0.01 / (1 - 260 / 400), rel=0.01)
    assert fix.after.p99_s == pytest.approx(0.01 / (1 - 260 / 200 / cores), rel=0.01)


def test_overload_gets_the_cores_that_bring_it_below_70_percent(ideal_shop: Path) -> None:
    """500 req/s need 2.5 CPUs on each node, which is 70% of 3.6."""
    result = answer(ideal_shop, load=5)

    summary = result.summary
    (fix,) = summary.recommendations
    assert (result.status, summary.load_status) == ("fail", "overloaded")
    assert summary.capacity.rps.value == pytest.approx(320, rel=SEARCH_ERROR)
    assert summary.capacity.utilization == pytest.approx(1.25)
    assert (summary.capacity.cause.code, summary.capacity.cause.where) == ("cpu", "app")
    assert (summary.problems[0].source, summary.problems[0].cures) == ("thresholds", (0,))
    assert fix.set == {"nodes.app.cores": "4", "nodes.app.price": "null"}
    assert (fix.before.error_rate, fix.after.error_rate) == pytest.approx((0.2, 0))
    assert [each.status for each in fix.before.thresholds + fix.after.thresholds] == [
        "fail",
        "pass",
    ]
    assert fix.after.rps.low <= 640 <= fix.after.rps.high


@pytest.mark.slow
def test_workers_that_wait_are_the_bottleneck_although_cpus_are_idle(ideal_shop: Path) -> None:
    """By Little's law, eight workers that each hold a request for 100 ms serve 80 req/s."""
    values = {
        "services.web.work": "{cpu: 1ms, io_wait: 99ms, workers: 4}",
        "thresholds": "[users.errors < 1%]",
    }

    summary = answer(ideal_shop, values=values).summary

    assert (summary.capacity.cause.code, summary.capacity.cause.where) == ("workers", "web")
    assert summary.capacity.rps.low <= 80 <= 1.03 * summary.capacity.rps.high
    assert summary.recommendations[0].set == {"services.web.work.workers": "8"}


def test_single_thread_behind_two_calls_sets_the_max_load(ideal_shop: Path) -> None:
    summary = answer(ideal_shop, values=DATABASE, added=ADD_DATABASE).summary

    capacity = summary.capacity
    assert (capacity.cause.code, capacity.cause.where) == ("threads", "db")
    assert capacity.rps.value == pytest.approx(250, rel=SEARCH_ERROR)
    assert capacity.utilization == pytest.approx(0.4)
    # Without its node, db cannot run anywhere.
    first = capacity.limits[0]
    assert (first.owner, first.factor, first.node_down_factor) == ("db", pytest.approx(2.5), 0)


@pytest.mark.slow
@pytest.mark.usefixtures("only_max_load")
def test_limit_below_the_service_time_fails_at_any_load(ideal_shop: Path) -> None:
    summary = answer(ideal_shop, values={"thresholds": "[users.latency.p99 < 5ms]"}).summary

    assert (summary.load_status, summary.capacity.factor.value) == ("failing", 0)


@pytest.mark.slow
def test_threshold_on_a_node_sets_the_max_load_before_users_notice(ideal_shop: Path) -> None:
    summary = answer(ideal_shop, values={"thresholds": "[nodes.app-*.cpu < 60%]"}).summary

    assert summary.capacity.rps.value == pytest.approx(240, rel=SEARCH_ERROR)
    assert (summary.capacity.cause.code, summary.capacity.cause.where) == ("cpu", "app")


@pytest.mark.slow
@pytest.mark.usefixtures("only_max_load")
def test_max_load_of_a_profile_refers_to_its_peak(ideal_shop: Path) -> None:
    rate = "{constant: [[0s, 50/s], [1h, 200/s], [2h, 50/s]]}"

    summary = answer(ideal_shop, values={"load.users.rate": rate}).summary

    assert summary.capacity.rps.value == pytest.approx(320, rel=SEARCH_ERROR)
    assert summary.capacity.factor.value == pytest.approx(1.6, rel=SEARCH_ERROR)
    assert "summary.at_peak" in [note.code for note in summary.notes]


def test_peak_after_the_end_of_the_run_fails_the_verdict(ideal_shop: Path) -> None:
    rate = "{constant: [[0s, 50/s], [1h, 360/s], [2h, 50/s]]}"

    result = answer(ideal_shop, values={"load.users.rate": rate}, effort="verdict")

    assert result.thresholds[0].status == "pass"
    assert [each.kind for each in result.thresholds if each.status == "fail"] == ["peak"]


@pytest.mark.slow
@pytest.mark.usefixtures("only_max_load", "range_of_guesses")
def test_ranges_of_the_guesses_give_that_of_the_max_load(ideal_shop: Path) -> None:
    """Two nodes serve 2 * cores / CPU time, whether their tasks have 50 workers or 200."""
    append(
        ideal_shop,
        """assumed:
  services.web.work.workers: {value: 100, range: [50, 200]}
  nodes.app.cores: {value: 2, range: [1, 3]}
  services.web.work.cpu: {value: 10ms, range: [5ms, 20ms]}
""",
    )

    summary = answer(ideal_shop, values={"thresholds": "[users.errors < 1%]"}).summary

    found = summary.range_per_s
    assert (found.low, found.high) == pytest.approx((100, 1200), rel=0.1)
    assert [(x.kind, x.name, (x.at_low_per_s, x.at_high_per_s)) for x in summary.assumptions] == [
        ("cpu_time", "web", pytest.approx((800, 200), rel=0.1)),
        ("cores", "app", pytest.approx((200, 600), rel=0.1)),
        ("other", "web", (None, None)),
    ]


@pytest.mark.usefixtures("range_of_guesses")
@pytest.mark.parametrize(
    ("high", "load", "status", "limits_s"),
    [
        ("20ms", 1.9, "pass", []),
        ("20ms", 2.5, "inconclusive", [0.016]),
        ("200ms", 1.6, "inconclusive", [0.025]),
        ("200ms", 1.25, "pass", [0.032]),
    ],
)
def test_pass_must_hold_at_the_end_of_a_range_or_at_three_times_the_guess(
    ideal_shop: Path, high: str, load: float, status: str, limits_s: list[float]
) -> None:
    append(ideal_shop, GUESSED_CPU.replace("20ms", high))

    result = answer(ideal_shop, load, {"thresholds": "[users.errors < 1%]"}, effort="verdict")

    assert result.status == status
    assert [x.params["limit"] for x in result.summary.conditions] == pytest.approx(limits_s)


@pytest.mark.parametrize(("load", "status"), [(1, "pass"), (1.9, "inconclusive")])
def test_queueing_counts_for_a_latency_that_rests_on_a_guess(
    ideal_shop: Path, load: float, status: str
) -> None:
    """At 1.9 times the load, twice the CPU time raises the p99 from 19 ms to 400 ms."""
    append(ideal_shop, GUESSED_CPU)

    result = answer(
        ideal_shop, load, {"thresholds": "[users.latency.p99 < 100ms]"}, effort="verdict"
    )

    assert result.status == status


@pytest.mark.parametrize(("load", "status"), [(5, "inconclusive"), (9, "fail")])
def test_failure_is_certain_only_if_the_best_guess_fails_too(
    ideal_shop: Path, load: float, status: str
) -> None:
    append(ideal_shop, GUESSED_CPU)

    result = answer(ideal_shop, load, effort="verdict")

    assert (result.status, result.summary.fails_by_guess) == (status, status != "fail")


def test_service_with_a_given_cpu_time_gets_its_own_limit(ideal_shop: Path) -> None:
    append(ideal_shop, GUESSED_CPU)

    summary = answer(ideal_shop, 1, DATABASE, ADD_DATABASE, effort="verdict").summary

    (limit,) = summary.service_limits
    assert (limit.service, limit.is_rps_guessed) == ("db", False)
    assert (limit.rps, limit.max_rps) == pytest.approx((200, 500))


def test_runs_are_numbered_from_one(ideal_shop: Path) -> None:
    with pytest.raises(netsim.EngineError, match="numbered from 1"):
        netsim.run(ideal_shop, first_run=0)


def test_verdict_is_shown_before_the_search_and_survives_an_interruption(ideal_shop: Path) -> None:
    shown = []

    def show(result: netsim.Result) -> None:
        shown.append(result.summary.capacity)
        raise Interrupted

    progress = netsim.ProgressCallbacks(on_partial_result=show)
    result = netsim.run(ideal_shop, effort="quick", failure_matrix=False, progress=progress)

    assert (shown, result.summary.capacity, result.manifest.interrupted) == ([None], None, True)
    assert result.thresholds[0].status == "pass"


def test_error_limit_without_a_doubt_passes_with_the_bound_that_was_shown(ideal_shop: Path) -> None:
    """Five runs have 10,000 requests, and none of them is near a timeout."""
    ideal_shop.write_text(ideal_shop.read_text().replace("runs: 3\n", ""))

    result = answer(ideal_shop, values={"thresholds": "[users.errors < 0.02%]"}, effort="verdict")

    assert (result.status, result.manifest.runs) == ("pass", 5)
    assert result.thresholds[0].high == pytest.approx(3 / 10_000, rel=0.05)


def test_error_limit_with_too_few_requests_shows_the_bound_that_they_give(ideal_shop: Path) -> None:
    result = answer(ideal_shop, values={"thresholds": "[users.errors < 0.02%]"}, effort="verdict")

    assert (result.status, result.manifest.runs) == ("pass", 3)
    assert result.thresholds[0].high == pytest.approx(3 / 6000)
