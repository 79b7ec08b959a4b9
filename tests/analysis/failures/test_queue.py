"""Which rows of the failure matrix get runs, and how many, on made-up runs."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.experiment.effort import Effort
from netsim.analysis.experiment.part import Part
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.queue import BATCH_SIZE, Reason, RunQueue, decide_thresholds
from netsim.analysis.failures.runs import count_wanted_runs, plan_final_state, plan_first_run
from netsim.analysis.failures.thresholds import estimate_thresholds_work_s
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from tests.analysis.failures.scenarios import PINNED_DB
from tests.analysis.failures.scripted_matrix import (
    Errors,
    ScriptedRunner,
    add_runs,
    find_series,
    make_base,
    screen,
)
from tests.analysis.failures.test_availability_rules import SWARM
from tests.analysis.failures.test_row_rules import make_check
from tests.results import made_up

NO_BUDGET = {"minor_rows_s": 0, "cheap_step_s": 0}
LOSSLESS = {"thresholds": "[failure_matrix.update.web.failed_requests <= 0]"}
FEW_FAILURES = {"thresholds": "[failure_matrix.update.failed_requests < 1000]"}
AVAILABLE = {
    "availability.node": "{mtbf: 999400s, mttr: 600s}",
    "thresholds": "[users.availability > 99.9982%]",
}
DRAIN_RATE = {"availability.drain": "{every: 30d}"}
CRASHES = ("worker-1", "worker-2", "leader", "manager-1")


def count_runs(matrix: FailureMatrix) -> dict[str, int]:
    return {x.case.description.target: len(x.figure_runs) for x in matrix.series if x.during}


def list_statuses(matrix: FailureMatrix) -> list[str]:
    return [each.status for each in matrix.list_checks()]


def list_first_runs(matrix: FailureMatrix) -> list[str]:
    """Work through the queue, and return the target of each run."""
    order = []
    script = matrix.runner.script
    matrix.runner.script = lambda case, k: order.append(case.description.target) or script(case, k)
    RunQueue(matrix).work()
    return order


def test_worst_row_is_simulated_even_without_a_budget() -> None:
    assert list_first_runs(screen(budget_s=0)) == ["worker-1"]


def test_every_call_and_kind_gets_a_run_before_the_minor_rows() -> None:
    """The node of db also has a task of web, and is an entry node."""
    matrix = screen(**NO_BUDGET)

    assert sorted(list_first_runs(matrix)) == ["all", "db", "worker-1"]
    coverage = matrix.add_to(Summary()).failure_coverage
    assert (coverage.calls, coverage.simulated) == (2, 2)


def test_small_swarm_gets_a_run_of_every_row() -> None:
    matrix = screen(cheap_step_s=0)

    assert len(set(list_first_runs(matrix))) == len(matrix.series)


def test_call_that_may_never_recover_comes_before_a_busier_one() -> None:
    values = {"nodes.worker.count": "6"}
    for name, nodes in {"kept": (3, 4), "busy": (5, 6)}.items():
        others = ", ".join(f"node.hostname != worker-{k}" for k in range(1, 7) if k not in nodes)
        placement = f"{{constraints: [node.role == worker, {others}]}}"
        values[f"services.{name}"] = (
            f"{{networks: [shop], endpoint_mode: dnsrr, placement: {placement}}}"
        )
    values["services.web.calls"] = (
        "[{to: db, timeout: 1s}, {to: busy, timeout: 1s}, "
        "{to: kept, share: 20%, timeout: 1s, dns: {once: true}}]"
    )

    order = list_first_runs(screen(values, **NO_BUDGET))

    assert order.index("worker-3") < order.index("worker-5")
    assert "kept" in order
    assert "busy" not in order


def test_row_without_a_run_does_not_reassure() -> None:
    rows = screen().add_to(Summary()).failure_matrix

    assert {row.outcome for row in rows} == {"not_simulated"}


def test_rows_are_ordered_by_what_clients_lose_in_half_an_hour() -> None:
    """At 200 req/s, 5% for good are 18,000 requests, and all of them for 40 s are 8,000."""
    matrix = screen()
    add_runs(find_series(matrix, "db"), Errors(40))
    add_runs(find_series(matrix, "worker-2"), Errors(80, 0.05))
    add_runs(find_series(matrix, "worker-1"), Errors(3, outcome=Outcome.FEWER_REPLICAS))

    rows = [row for row, _ in matrix.list_rows() if row.method == "simulated"]

    assert [row.target for row in rows] == ["worker-2", "db", "worker-1"]
    assert [row.projected_failures for row in rows] == pytest.approx([18_000, 8000, 600], rel=0.01)


@pytest.mark.parametrize(("budget_s", "method"), [(0, "screened"), (100, "simulated")])
def test_calculated_row_that_has_become_the_worst_needs_a_budget(
    budget_s: float, method: str
) -> None:
    matrix = screen(SWARM, budget_s=budget_s, **NO_BUDGET)
    add_runs(find_series(matrix, "worker-2"), Errors(3))

    RunQueue(matrix).work()

    assert find_series(matrix, "worker-1").row.method == method


@pytest.mark.parametrize(("level", "runs"), [("quick", 1), ("full", 3)])
def test_full_effort_averages_rows_whatever_that_costs(level: str, runs: int) -> None:
    matrix = screen(level=level, **NO_BUDGET)
    del matrix.series[1:]

    RunQueue(matrix).work()

    assert count_runs(matrix) == {"worker-1": runs}


@pytest.mark.parametrize(("margin", "runs"), [(0.05, 2), (0.15, 1)])
def test_row_is_repeated_while_a_threshold_is_near_its_limit_afterward(
    margin: float, runs: int
) -> None:
    matrix = screen(**NO_BUDGET | {"minor_rows_s": 50})
    del matrix.series[1:]
    check = make_check("new", "inconclusive").model_copy(update={"margin": margin})
    add_runs(matrix.series[0], Errors(3), after=[check])

    RunQueue(matrix).work()

    assert count_runs(matrix) == {"worker-1": runs}


@pytest.mark.parametrize(("max_work_s", "runs"), [(3.9, 1), (4, 3)])
def test_rows_with_a_comparable_figure_are_averaged_all_or_none(
    max_work_s: float, runs: int
) -> None:
    """The update of web fails the requests of less than a quarter of a second."""
    matrix = screen(cheap_step_s=max_work_s)
    for target, for_s in {"leader": 0.1, "db": 1, "web": 0.1}.items():
        add_runs(find_series(matrix, target), Errors(for_s)).work_s = 1

    wanted = count_wanted_runs(matrix, matrix.series)

    targets = {series.row.target: total for series, total in wanted.items() if total > 1}
    assert targets == ({"leader": runs, "db": runs} if runs > 1 else {})


def test_update_is_repeated_only_while_it_has_failed_nothing() -> None:
    matrix = screen(script=lambda *_: Errors(), cheap_step_s=0)
    cases = [add_runs(find_series(matrix, x), Errors(s)) for x, s in (("web", 0), ("db", 1))]

    wanted = count_wanted_runs(matrix, cases)

    assert [wanted.get(series, 1) for series in cases] == [3, 1]


@pytest.mark.parametrize(
    ("target", "work_s", "is_sticky", "method"),
    [
        ("web", 5, False, "simulated"),
        ("web", 6, False, "partial"),
        ("web", 20, True, "simulated"),
        ("web", 21, True, "partial"),
        ("worker-1", 66, False, "simulated"),
    ],
)
def test_long_update_gets_a_part_and_later_if_its_harm_adds_up(
    target: str, work_s: float, method: str, *, is_sticky: bool
) -> None:
    channel = {"load.users.connection": "{pool: 2, streams: 50}"}
    matrix = screen(channel, only_updates=True) if is_sticky else screen()
    series = replace(find_series(matrix, target), work_s=work_s)

    plan_first_run(matrix.runner, series).simulate()

    assert series.row.method == method


def test_part_of_a_drain_is_followed_by_runs_of_the_placement_that_it_leaves() -> None:
    """Swarm does not move tasks back, so the node that is drained last stays empty."""
    matrix = screen()
    drain = find_series(matrix, "all")
    assert plan_final_state(matrix.runner, drain) is None
    add_runs(drain, Errors(3), part=Part())

    RunQueue(matrix, [drain]).work(Reason.REQUIRED)

    placement = drain.final_state.metrics.model.placement
    assert {*placement["web"], *placement["db"]} == {"worker-1", "worker-2"}
    assert drain.row.imbalance.emptied_nodes == ("worker-3",)
    assert plan_final_state(matrix.runner, drain) is None


@pytest.mark.parametrize(("first_loss", "status", "runs"), [(4, "fail", 5), (99, "pass", 8)])
def test_lossless_update_needs_eight_clean_runs(first_loss: int, status: str, runs: int) -> None:
    matrix = screen(LOSSLESS, lambda _, index: Errors(3 * (index == first_loss)), only_updates=True)

    decide_thresholds(matrix)

    assert (list_statuses(matrix), count_runs(matrix)) == ([status], {"web": runs})


@pytest.mark.parametrize(
    ("web_s", "status", "runs"), [(2, "pass", 1), (3, "pass", 3), (11, "fail", 1)]
)
def test_row_is_repeated_only_within_a_factor_of_two_of_its_limit(
    web_s: float, status: str, runs: int
) -> None:
    matrix = screen(
        FEW_FAILURES,
        lambda case, _: Errors(web_s if case.subject == "web" else 1),
        only_updates=True,
        **NO_BUDGET,
    )
    for series in matrix.series:
        series.work_s = 0

    decide_thresholds(matrix)

    rows = matrix.add_to(Summary()).failure_matrix
    assert (list_statuses(matrix), count_runs(matrix)) == ([status], {"web": runs, "db": 1})
    assert [row.target for row in rows if row.fails_threshold] == ["web"] * (status == "fail")


def test_threshold_without_a_budget_stays_undecided() -> None:
    matrix = screen(LOSSLESS, only_updates=True, budget_s=0)

    decide_thresholds(matrix)

    assert (list_statuses(matrix), count_runs(matrix)) == (["inconclusive"], {})


@pytest.mark.parametrize(("for_s", "status", "runs"), [(2, "pass", 1), (3, "inconclusive", 3)])
def test_availability_needs_the_events_that_have_a_rate(for_s: int, status: str, runs: int) -> None:
    """Six nodes may each cost 3 s in a million."""
    matrix = screen(AVAILABLE, lambda *_: Errors(for_s), cheap_step_s=0)
    assert estimate_thresholds_work_s(matrix) == len(CRASHES)

    decide_thresholds(matrix)

    assert (list_statuses(matrix), count_runs(matrix)) == ([status], dict.fromkeys(CRASHES, runs))
    assert estimate_thresholds_work_s(matrix) == 0


@pytest.mark.parametrize(
    ("is_stopped", "note"), [(False, "matrix.some_screened"), (True, "matrix.interrupted")]
)
def test_summary_lists_the_rows_without_runs_by_their_risk(note: str, *, is_stopped: bool) -> None:
    matrix = screen(SWARM)
    matrix.series = [find_series(matrix, x) for x in ("admin", "web", "db", "worker-2")]
    add_runs(matrix.series[-1], Errors(3))
    matrix.runner.stop = lambda: is_stopped

    summary = matrix.add_to(Summary())

    assert [each.target for each in summary.failure_matrix_skipped] == ["db", "web", "admin"]
    assert (summary.failure_matrix_note.code, summary.unreached_services) == (note, ("admin",))


def test_calculated_crash_of_the_leader_follows_the_simulated_one_of_a_follower() -> None:
    matrix = screen()
    add_runs(find_series(matrix, "manager-1"), Errors(50))

    assert [row.target for row, _ in matrix.list_rows()[:3]] == ["manager-1", "leader", "worker-1"]


def test_only_the_worst_crash_of_the_leader_is_listed() -> None:
    matrix = screen({"services.db.placement.constraints": "[node.hostname == manager-2]"})

    leaders = [row for row, _ in matrix.list_rows() if row.target == "leader"]

    assert [(row.equivalent, row.result) for row in leaders] == [
        (("manager-2",), Outcome.NO_RECOVERY)
    ]


def test_large_matrix_merges_similar_nodes_except_a_named_one() -> None:
    """Each worker has a sidecar of its own, so no two run the same services."""
    sidecars = {
        f"services.s{k}": f"{{placement: {{constraints: [node.hostname == worker-{k}]}}}}"
        for k in range(2, 8)
    }
    values = {
        "nodes.worker.count": "7",
        "services.web.replicas": "7",
        "thresholds": "[failure_matrix.node.worker-4.errors_for < 9s]",
    }

    crashes = [x for x in screen(PINNED_DB | sidecars | values).series if x.case.nodes]

    classes = {x.case.members: x.occurrences for x in crashes if "worker" in x.case.subject}
    similar = tuple(f"worker-{k}" for k in (2, 3, 5, 6, 7))
    assert classes == {("worker-1",): 1, ("worker-4",): 1, similar: 5}


@pytest.mark.parametrize(("share", "rows"), [(0.04, ["db", "web"]), (0.06, [])])
def test_swarm_that_fails_over_5_percent_with_all_nodes_up_gets_no_rows(
    share: float, rows: list[str]
) -> None:
    runner = ScriptedRunner()
    runner.no_fault = made_up.make_run(made_up.make_outage(0, 100, share))
    base = make_base({})

    matrix = FailureMatrix(runner, base, runner.decide(base), only_updates=True)

    summary = matrix.add_to(Summary())
    assert [row.target for row in summary.failure_matrix] == rows
    assert (summary.failure_matrix_note.code == "matrix.already_failing") == (not rows)


def test_costly_update_leaves_out_the_workloads_that_share_no_service() -> None:
    """The clerks call db, as web does for the users."""
    values = {
        "services.admin": "{ports: ['81:80']}",
        "services.desk": "{ports: ['82:80'], networks: [shop], calls: [{to: db}]}",
        "load.staff": "{from: outside, to: 'admin:81', rate: 5/s}",
        "load.clerks": "{from: outside, to: 'desk:82', rate: 5/s}",
    }
    runner = ScriptedRunner(effort=Effort(cheap_runs_s=0))
    base = make_base(values)
    workloads = dict.fromkeys(base.system.load, made_up.make_steady_requests())
    runner.no_fault = made_up.make_busy_run(workloads=workloads)

    matrix = FailureMatrix(runner, base, runner.decide(base), only_updates=True)

    left_out = {x.case.subject: add_runs(x, Errors()).row.workloads_left_out for x in matrix.series}
    assert left_out == {"admin": ("users", "clerks")} | dict.fromkeys(
        ("web", "db", "desk"), ("staff",)
    )


def test_each_case_is_screened_at_the_peak_at_which_it_is_worst() -> None:
    values = {
        "services.admin": "{ports: ['81:80']}",
        "load.users.rate": "{poisson: [[0s, 200/s], [1h, 20/s]]}",
        "load.staff": "{from: outside, to: 'admin:81', rate: {poisson: [[0s, 3/s], [1h, 90/s]]}}",
    }
    runner = ScriptedRunner()
    base = make_base(values)
    workloads = dict.fromkeys(base.system.load, made_up.make_steady_requests())
    runner.no_fault = made_up.make_busy_run(workloads=workloads)

    matrix = FailureMatrix(runner, base, runner.decide(base), only_updates=True)

    assert find_series(matrix, "web").peak.peak.rates == {"users": 200, "staff": 3}
    assert find_series(matrix, "admin").peak.peak.rates == {"users": 20, "staff": 90}


@pytest.mark.parametrize(("kind", "has_rows"), [("backlog", False), ("latency", True)])
def test_overload_with_all_nodes_up_leaves_no_rows_but_a_missed_latency_does(
    kind: str, monkeypatch: pytest.MonkeyPatch, *, has_rows: bool
) -> None:
    no_fault = screen().series[0].no_fault
    failing = replace(no_fault, checks=[make_check("old", "fail", kind)])
    monkeypatch.setattr("netsim.analysis.failures.series.judge_as", lambda *_: failing)

    matrix = FailureMatrix(ScriptedRunner(), screen().base, no_fault, only_updates=True)

    assert bool(matrix.series) == has_rows


def test_threshold_covers_only_its_own_rows() -> None:
    thresholds = "[failure_matrix.*.db.failed_requests <= 0, failure_matrix.*.web.errors_for < 9s]"
    matrix = screen({"thresholds": thresholds}, only_updates=True)
    db, web = (add_runs(find_series(matrix, x), *[Errors(3)] * 3) for x in ("db", "web"))

    assert [[x.status for x in matrix.list_row_checks(each)] for each in (db, web)] == [
        ["fail"],
        ["pass"],
    ]
    assert [matrix.must_be_lossless(each.row) for each in (db, web)] == [True, False]


def test_every_crash_of_the_leader_that_a_threshold_covers_is_listed() -> None:
    values = {
        "services.db.placement.constraints": "[node.hostname == manager-2]",
        "thresholds": "[failure_matrix.node.errors_for < 9s]",
    }

    leaders = [row for row, _ in screen(values).list_rows() if row.target == "leader"]

    assert [row.equivalent for row in leaders] == [("manager-2",), ("manager-1", "manager-3")]


def test_chosen_cases_all_get_a_run() -> None:
    matrix = screen(**NO_BUDGET)

    RunQueue(matrix, [find_series(matrix, x) for x in ("web", "manager-1")]).work(Reason.REQUIRED)

    assert count_runs(matrix) == {"web": 1, "manager-1": 1}


def test_row_is_repeated_while_its_interval_includes_the_limit() -> None:
    """Three runs give 800 +- 994 failed requests."""
    matrix = screen(
        FEW_FAILURES,
        lambda case, index: Errors(2 + 2 * (index % 3) if case.subject == "web" else 1),
        only_updates=True,
        **NO_BUDGET,
    )
    matrix.original_runs = 5
    add_runs(find_series(matrix, "web"), Errors(2), Errors(4), Errors(6))

    decide_thresholds(matrix)

    assert count_runs(matrix) == {"web": 5, "db": 1}


def test_swarm_with_events_in_its_warm_up_gets_a_note_instead_of_rows() -> None:
    summary = screen({"faults": "[{at: -500ms, crash: worker-3}]"}).add_to(Summary())

    assert (summary.failure_matrix, summary.failure_matrix_note.code) == (
        (),
        "matrix.warmup_events",
    )


def test_thresholds_need_no_further_run_once_all_have_failed() -> None:
    matrix = screen({"thresholds": "[failure_matrix.*.errors_for < 1s]"}, lambda *_: Errors(9))

    decide_thresholds(matrix)

    assert len(count_runs(matrix)) == BATCH_SIZE < len(matrix.series)


@pytest.mark.parametrize(("rates", "method"), [({}, "partial"), (DRAIN_RATE, "simulated")])
def test_requested_row_with_a_rate_gets_a_whole_run(rates: dict[str, str], method: str) -> None:
    matrix = screen(rates)
    drain = find_series(matrix, "all")
    add_runs(drain, Errors(3), part=Part())

    RunQueue(matrix, [drain]).work(Reason.REQUIRED)

    assert drain.row.method == method
