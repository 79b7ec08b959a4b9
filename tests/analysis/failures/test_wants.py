"""How heavy the runs of the failure matrix are, and how many each row gets, on made-up runs."""

from __future__ import annotations

from dataclasses import replace

import pytest

from netsim.analysis.experiment.case import Extent
from netsim.analysis.experiment.effort import Budget
from netsim.analysis.experiment.needs import Need
from netsim.analysis.failures import requested, wants
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.requested import decide_thresholds, simulate_in_full
from netsim.analysis.failures.selection import parse_event_pattern
from netsim.analysis.failures.thresholds import count_wanted_runs
from netsim.results.records.failures import FailedRequests
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.summary import Summary
from tests.analysis.experiments import allow
from tests.analysis.failures.scenarios import PINNED_DB
from tests.analysis.failures.scripted_matrix import (
    Errors,
    ScriptedRunner,
    add_runs,
    find_series,
    make_base,
    predict_utilization,
    refine,
    screen,
)
from tests.analysis.failures.test_availability_rules import SWARM
from tests.analysis.failures.test_row_rules import make_check
from tests.results import made_up

NO_BUDGET = {"rows_s": 0, "cheap_step_s": 0}
LOSSLESS = {"thresholds": "[failure_matrix.update.web.failed_requests <= 0]"}
FEW_FAILURES = {"thresholds": "[failure_matrix.update.failed_requests < 1000]"}
AVAILABLE = {
    "availability.node": "{mtbf: 999400s, mttr: 600s}",
    "thresholds": "[users.availability > 99.9982%]",
}
CRASHES = ("worker-1", "worker-2", "leader", "manager-1")


def count_runs(matrix: FailureMatrix) -> dict[str, int]:
    return {x.case.description.target: len(x.figure_runs) for x in matrix.series if x.during}


def list_statuses(matrix: FailureMatrix) -> list[str]:
    return [each.status for each in matrix.list_checks()]


def list_methods(matrix: FailureMatrix) -> dict[str, str]:
    return {row.target: row.method for row, _ in matrix.list_rows()}


@pytest.fixture
def _light(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the rows as costly as in a large swarm, where each gets a tenth of the load."""
    monkeypatch.setattr(wants, "choose_extent", lambda *_, **__: Extent(0.1))
    monkeypatch.setattr(wants, "is_shareable", lambda _: False)
    monkeypatch.setattr(wants, "estimate_work_s", lambda *_: 1)
    monkeypatch.setattr(FailedRequests, "grows_with_load", True)  # Made-up runs have no causes.


def harm_web_most(case, _index) -> Errors:
    return Errors(9 if case.subject == "web" else 3)


def test_small_swarm_gets_a_run_of_every_row_at_the_full_load() -> None:
    matrix = screen(cheap_step_s=0)

    refine(matrix)

    assert set(list_methods(matrix).values()) == {"simulated"}


@pytest.mark.usefixtures("_light")
def test_large_swarm_gets_light_rows_and_repeats_the_first() -> None:
    matrix = screen(script=harm_web_most, **NO_BUDGET)

    refine(matrix)

    first, *others = matrix.add_to(Summary()).failure_matrix
    assert (first.target, first.method, first.load_share) == ("web", "simulated", 1)
    assert {(row.method, row.load_share) for row in others} == {("approximate", 0.1)}


@pytest.mark.usefixtures("_light")
def test_row_that_takes_the_first_place_is_repeated_too() -> None:
    matrix = screen(script=lambda case, _: Errors(5 if case.subject == "db" else 1), **NO_BUDGET)
    matrix.runner.light_script = lambda case, _: Errors({"web": 9, "db": 5}.get(case.subject, 1))

    refine(matrix)

    methods = list_methods(matrix)
    assert next(iter(methods)) == "db"
    assert {name for name, method in methods.items() if method == "simulated"} == {"web", "db"}


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(("utilization", "method"), [(0.6, "approximate"), (0.7, "simulated")])
def test_row_near_saturation_is_repeated_at_the_full_load(utilization: float, method: str) -> None:
    matrix = screen(script=harm_web_most, **NO_BUDGET)
    crash = predict_utilization(find_series(matrix, "worker-2"), utilization, "worker-3/cpu")
    matrix.series = [crash, find_series(matrix, "web")]

    refine(matrix)

    assert crash.row.method == method


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(("utilization", "is_repeated"), [(0.9, False), (1.2, True)])
def test_expected_overload_is_repeated_before_the_advice(utilization, is_repeated) -> None:
    matrix = screen(script=harm_web_most, **NO_BUDGET)
    crash = predict_utilization(find_series(matrix, "worker-2"), utilization, "worker-3/cpu")
    matrix.series = [crash, find_series(matrix, "web")]

    refine(matrix, Need.CONFIRMATION)

    assert crash.has_full_rate == is_repeated


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(("budget_s", "is_repeated"), [(4.5, True), (3.5, False)])
def test_row_whose_repeat_does_not_fit_stays_in_doubt(budget_s, is_repeated) -> None:
    """The two light runs and the worst row at the full load come first, and take 3 s."""
    matrix = screen(script=harm_web_most, budget=Budget((budget_s,)), **NO_BUDGET)
    crash = predict_utilization(find_series(matrix, "worker-2"), 0.8, "worker-3/cpu")
    matrix.series = [crash, find_series(matrix, "web")]

    refine(matrix)

    row = crash.row
    assert (crash.has_full_rate, row.may_be_overloaded) == (is_repeated, not is_repeated)
    assert row.result is (Outcome.RECOVERS if is_repeated else Outcome.MAY_BE_OVERLOADED)
    assert [x.params["subject"] for x in row.doubts] == ["worker/cpu"] * (not is_repeated)


@pytest.mark.usefixtures("_light")
def test_row_in_doubt_ranks_by_its_worst_case_after_the_worst_that_is_known() -> None:
    """With 9, 5 and 1 s of errors, the crash would be last."""
    outages_s = {"web": 9, "db": 5}
    matrix = screen(script=lambda case, _: Errors(outages_s.get(case.subject, 1)), **NO_BUDGET)
    crash = predict_utilization(find_series(matrix, "worker-2"), 0.95, "worker-3/cpu")
    matrix.series = [find_series(matrix, "db"), crash, find_series(matrix, "web")]

    refine(matrix, Need.CONFIRMATION)

    assert list(list_methods(matrix)) == ["web", "worker-2", "db"]
    assert crash.row.worst_case_failures > find_series(matrix, "web").row.projected_failures


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(("full_s", "is_cleared"), [(3, True), (8, False)])
def test_repeat_that_agrees_clears_the_rows_that_go_less_far(full_s, is_cleared) -> None:
    matrix = screen(
        script=lambda case, _: Errors(9 if case.subject == "web" else full_s), **NO_BUDGET
    )
    matrix.runner.light_script = harm_web_most
    high = predict_utilization(find_series(matrix, "worker-2"), 0.85, "worker-3/cpu")
    low = predict_utilization(find_series(matrix, "worker-1"), 0.7, "worker-3/cpu")
    matrix.series = [low, high, find_series(matrix, "web")]

    refine(matrix, Need.DOUBT)

    assert (high.has_full_rate, low.has_full_rate, low.doubts) == (True, not is_cleared, [])


@pytest.mark.usefixtures("_light")
def test_light_row_that_does_not_recover_is_repeated_before_it_says_so() -> None:
    matrix = screen(script=harm_web_most, **NO_BUDGET)
    matrix.runner.light_script = lambda case, k: (
        Errors(80, 0.05) if case.subject == "worker-2" else harm_web_most(case, k)
    )

    refine(matrix)

    row = find_series(matrix, "worker-2").row
    assert (row.method, row.result) == ("simulated", Outcome.RECOVERS)


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(
    ("need", "light"), [(Need.PRECISION, set()), (Need.DETAIL, {"node", "drain"})]
)
def test_full_effort_and_thresholds_need_the_full_load(need: Need, light: set[str]) -> None:
    matrix = screen(FEW_FAILURES, harm_web_most, **NO_BUDGET)

    decide_thresholds(matrix)
    refine(matrix, need)

    assert {row.kind for row, _ in matrix.list_rows() if row.method == "approximate"} == light


@pytest.mark.usefixtures("_light")
@pytest.mark.parametrize(("need", "leaders"), [(Need.DOUBT, {True}), (Need.DETAIL, {False, True})])
def test_zone_with_the_leader_stands_for_that_without_until_it_has_a_run(
    need: Need, leaders: set[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wants, "choose_load_share", lambda *_: 0.1)
    zones = {f"nodes.{group}.labels": "{zone: [a, b, c]}" for group in ("manager", "worker")}
    matrix = screen(zones, **NO_BUDGET)

    refine(matrix, need)

    rows = [row for row in matrix.add_to(Summary()).failure_matrix if row.kind == "zone"]
    assert {row.has_leader for row in rows} == leaders
    assert {name for row in rows for name in (row.target, *row.equivalent)} == {
        f"zone={name}" for name in "abc"
    }


def test_approximate_row_passes_no_threshold() -> None:
    matrix = screen(FEW_FAILURES, only_updates=True)
    for series in matrix.series:
        add_runs(series, Errors(), load_share=0.1)

    assert list_statuses(matrix) == ["inconclusive"]


def test_row_without_requests_passes_no_threshold() -> None:
    matrix = screen(LOSSLESS, only_updates=True)
    series = add_runs(find_series(matrix, "web"), *[Errors()] * 8)
    assert list_statuses(matrix) == ["pass"]

    for run in series.runs:
        run.record.workloads = {}
    series.add(series.during)

    assert list_statuses(matrix) == ["inconclusive"]


@pytest.mark.parametrize(
    ("texts", "targets"),
    [(["update=web"], {"web"}), (["node=worker-*"], {"worker-1", "worker-2", "worker-3"})],
)
def test_events_select_their_rows(texts: list[str], targets: set[str]) -> None:
    runner = ScriptedRunner()
    base = make_base({})

    events = [parse_event_pattern(text, runner.models.get(base.loaded)) for text in texts]

    matrix = FailureMatrix(runner, base, runner.decide(base), events=events)

    assert set(list_methods(matrix)) == targets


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


@pytest.mark.parametrize(("need", "runs"), [(Need.DETAIL, 1), (Need.PRECISION, 3)])
def test_full_effort_averages_rows_whatever_that_costs(need: Need, runs: int) -> None:
    matrix = screen(**NO_BUDGET)
    del matrix.series[1:]

    refine(matrix, need)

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


@pytest.mark.parametrize(("for_s", "status", "runs"), [(2, "pass", 1), (3, "inconclusive", 3)])
def test_availability_needs_the_events_that_have_a_rate(for_s: int, status: str, runs: int) -> None:
    """Six nodes may each cost 3 s in a million."""
    matrix = screen(AVAILABLE, lambda *_: Errors(for_s), cheap_step_s=0)

    decide_thresholds(matrix)

    assert (list_statuses(matrix), count_runs(matrix)) == ([status], dict.fromkeys(CRASHES, runs))


@pytest.mark.parametrize(
    ("is_stopped", "note"), [(False, "matrix.some_screened"), (True, "matrix.interrupted")]
)
def test_summary_lists_the_rows_without_runs(note: str, *, is_stopped: bool) -> None:
    matrix = screen(SWARM)
    matrix.series = [find_series(matrix, x) for x in ("admin", "web", "db", "worker-2")]
    add_runs(matrix.series[-1], Errors(3))
    matrix.runner.stop = lambda: is_stopped

    summary = matrix.add_to(Summary())

    assert {each.target for each in summary.failure_matrix_skipped} == {"db", "web"}
    assert (summary.failure_matrix_note.code, summary.unreached_services) == (note, ("admin",))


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


def test_costly_update_leaves_out_the_workloads_that_do_not_reach_its_service() -> None:
    """The clerks call db, as web does for the users."""
    values = {
        "services.admin": "{ports: ['81:80']}",
        "services.desk": "{ports: ['82:80'], networks: [shop], calls: [{to: db}]}",
        "load.staff": "{from: outside, to: 'admin:81', rate: 5/s}",
        "load.clerks": "{from: outside, to: 'desk:82', rate: 5/s}",
    }
    runner = ScriptedRunner(allowances=allow(cheap_runs_s=0))
    base = make_base(values)
    workloads = dict.fromkeys(base.system.load, made_up.make_steady_requests())
    runner.no_fault = made_up.make_busy_run(workloads=workloads)

    matrix = FailureMatrix(runner, base, runner.decide(base), only_updates=True)

    left_out = {x.case.subject: add_runs(x, Errors()).row.workloads_left_out for x in matrix.series}
    assert left_out == {
        "admin": ("users", "clerks"),
        "web": ("staff", "clerks"),
        "db": ("staff",),
        "desk": ("users", "staff"),
    }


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


def test_every_crash_of_the_leader_is_listed() -> None:
    values = {
        "services.db.placement.constraints": "[node.hostname == manager-2]",
        "thresholds": "[failure_matrix.node.errors_for < 9s]",
    }

    leaders = [row for row, _ in screen(values).list_rows() if row.target == "leader"]

    assert [row.equivalent for row in leaders] == [("manager-2",), ("manager-1", "manager-3")]


def test_chosen_cases_all_get_a_run() -> None:
    matrix = screen(**NO_BUDGET)

    simulate_in_full(matrix, [find_series(matrix, x) for x in ("web", "manager-1")])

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


def test_thresholds_need_no_further_run_once_all_have_failed(monkeypatch) -> None:
    monkeypatch.setattr(requested, "BATCH_SIZE", 4)
    matrix = screen({"thresholds": "[failure_matrix.*.errors_for < 1s]"}, lambda *_: Errors(9))

    decide_thresholds(matrix)

    assert len(count_runs(matrix)) == 4 < len(matrix.series)
