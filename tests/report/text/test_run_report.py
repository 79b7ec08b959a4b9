"""Checks what a run's report must get right, whatever its wording."""

from __future__ import annotations

import re
import shlex

import pytest

from netsim.core.cause import Cause
from netsim.core.messages import message
from netsim.core.stats.intervals import Estimate
from netsim.report.ci.annotations import format_github_command, render_sarif
from netsim.report.hostnames import copy_result_with_node_hostnames
from netsim.report.presentation import build_run_view
from netsim.report.presentation.limits import describe_next_limit
from netsim.report.text.layout import format_table
from netsim.report.text.markdown import render_run_markdown
from netsim.report.text.sections import Length, TextSection, TextTable
from netsim.report.text.terminal import render_run
from netsim.results.figures.capacity import find_next_limit
from netsim.results.schema.summary import BottleneckPart, Capacity, ResourceLimit
from tests.report.text import sample_results as samples
from tests.report.text.sample_results import make_result, make_threshold


@pytest.fixture(autouse=True)
def _fix_terminal_width(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "100")


@pytest.mark.parametrize("status", ["pass", "fail", "inconclusive"])
def test_last_line_starts_with_the_status_that_sets_the_exit_code(status: str) -> None:
    result = make_result(thresholds=[make_threshold("users.errors < 1%", status, 0.01)])

    assert render_run(result).splitlines()[-1].split()[0] == result.status.upper()


def test_interrupted_run_is_not_reported_as_a_pass() -> None:
    assert build_run_view(make_result(manifest={"interrupted": True})).verdict.word == "INTERRUPTED"


def test_stack_file_alone_is_an_estimate() -> None:
    assert build_run_view(samples.make_stack_estimate()).verdict.word == "ESTIMATE"


def test_pass_without_thresholds_warns_of_failing_requests() -> None:
    verdict = build_run_view(samples.make_overloaded(thresholds=[])).verdict

    assert (verdict.word, verdict.tone) == ("PASS", "warning")
    assert "80%" in verdict.sentence


def test_report_like_the_quickstart_fits_40_lines_of_100_columns() -> None:
    lines = render_run(samples.make_near_capacity(), "out/report.html").splitlines()

    assert len(lines) <= 40
    assert max(map(len, lines)) <= 100


@pytest.mark.slow
@pytest.mark.parametrize("columns", ["80", "100"])
@pytest.mark.parametrize("workloads", [1, 30])
def test_output_does_not_grow_with_the_swarm(
    monkeypatch: pytest.MonkeyPatch, columns: str, workloads: int
) -> None:
    monkeypatch.setenv("COLUMNS", columns)
    small = samples.make_near_capacity().summary
    long = samples.fixed_text("word " * 40)
    rows = [small.failure_matrix[0].model_copy(update={"target": f"n-{i}"}) for i in range(100)]
    result = make_result(
        dict(small)
        | {
            "failure_matrix": rows,
            "notes": [long] * 9,
            "recommendations": small.recommendations * 5,
        },
        thresholds=[make_threshold(f"w{i}.errors < 1%", "pass", 0) for i in range(30)]
        + [make_threshold("last.errors < 1%", "fail", 0.5)],
        workloads={f"w{i}" if i else "users": samples.make_workload() for i in range(workloads)},
    )

    text = render_run(result, "out/report.html")

    assert len(text.splitlines()) <= 45
    assert "last.errors" in text
    assert "n-99" in render_run(result, verbose=True)


@pytest.mark.parametrize(("kind", "target"), [("zone", "rack=a"), ("update", "db")])
def test_verdict_names_the_first_row_of_the_matrix(kind: str, target: str) -> None:
    rows = [
        samples.make_matrix_row(target, 9, 900, kind=kind),
        samples.make_matrix_row("n-1", 1, 5),
    ]

    assert target in render_run(make_result({"failure_matrix": rows})).split("\n\n")[-1]


def test_request_rates_add_up_under_overload() -> None:
    lines = render_run(samples.make_overloaded()).splitlines()
    (row,) = (line for line in lines if line.startswith("  users "))

    offered, *parts = (int(n.replace(",", "")) for n in re.findall(r"([\d,]+) req/s", row))

    assert offered == sum(parts) == 2250


@pytest.mark.parametrize(
    ("rps", "shown"),
    [(Estimate(1600, 1550, 1710), "1,600 req/s"), (Estimate(None, 9000, None), "9,000 req/s")],
)
def test_max_load_is_given_in_requests_per_second(rps: Estimate, shown: str) -> None:
    result = make_result({"capacity": samples.make_capacity(rps.value and 0.711, rps=rps)})

    assert build_run_view(result).max_load.value.endswith(shown)


@pytest.mark.parametrize("render", [render_run, render_run_markdown, render_sarif])
def test_nodes_have_their_hostnames(render) -> None:
    text = render(samples.make_near_capacity(hostnames={"worker-3": "vm3"}))

    assert "vm3" in text
    assert "worker-3" not in text


def test_hostname_does_not_replace_the_start_of_a_longer_name() -> None:
    result = make_result(
        {"hostnames": {"worker-3": "vm3"}},
        failovers=[samples.make_failover("partition worker-3, worker-30", None)],
    )

    assert copy_result_with_node_hostnames(result).failovers[0].fault == "partition vm3, worker-30"


def test_worst_event_comes_first() -> None:
    rows = build_run_view(samples.make_with_faults()).events.rows

    assert [row.tone for row in rows] == ["bad", "good"]


def test_flags_of_a_recommendation_survive_the_shell() -> None:
    result = samples.make_near_capacity()
    overrides = result.summary.recommendations[0].set

    arguments = shlex.split(build_run_view(result).recommendations[0].flags)

    assert arguments[1::2] == [f"{key}={value}" for key, value in overrides.items()]


def test_recommendation_omits_a_cost_that_does_not_change() -> None:
    effects = build_run_view(samples.make_near_capacity()).recommendations[1].effects

    assert [effect.label for effect in effects] == ["Max load", "p99 latency"]


@pytest.mark.parametrize(("is_assumed", "expected"), [(True, "up to 12"), (False, "12")])
def test_recommendation_gives_assumed_jobs_as_a_bound(*, is_assumed: bool, expected: str) -> None:
    jobs = {"redelivered": 0, "longest_redelivery_s": 0, "is_assumed": is_assumed}
    change = {
        "goal": "failure_matrix",
        "title": message("change.cores", group="worker", old=2, new=4),
        "set": {"queues.jobs.ack": "late"},
        "before": {"jobs": jobs | {"lost": 12}},
        "after": {"jobs": jobs | {"lost": 0}},
    }

    view = build_run_view(samples.make_near_capacity(recommendations=[change]))

    assert [(x.before, x.after) for x in view.recommendations[0].effects] == [(expected, "0")]


@pytest.mark.parametrize(("outcome", "has_note"), [("not_recovered", True), ("recovered", False)])
def test_recommendation_has_a_note_if_the_outage_lasts(outcome: str, *, has_note: bool) -> None:
    change = {
        "goal": "failure_matrix",
        "title": message("change.cores", group="worker", old=2, new=4),
        "set": {"nodes.worker.cores": "4"},
        "before": {"outcome": "not_recovered", "failed_requests": 900},
        "after": {"outcome": outcome, "failed_requests": 90},
    }

    view = build_run_view(samples.make_near_capacity(recommendations=[change]))

    assert bool(view.recommendations[0].caveat) == has_note


@pytest.mark.parametrize(("error_rate", "shown"), [(0, "100%"), (1e-7, "over 99.9999%")])
def test_availability_is_100_percent_only_without_downtime(error_rate: float, shown: str) -> None:
    figures = dict.fromkeys(("value", "low", "high"), 1 - error_rate)
    users = figures | {"usual_error_rate": error_rate, "events": (), "kinds_without_rate": ()}

    view = build_run_view(samples.make_near_capacity(availability={"users": users}))

    assert view.availability[0].value == shown


def test_github_command_escapes_separators() -> None:
    line = format_github_command("error", "5%\nmore", "a, b: c", "x.yaml", 3)

    assert line == "::error file=x.yaml,line=3,title=a%2C b%3A c::5%25%0Amore"


def test_table_wraps_its_last_column_below_itself() -> None:
    first, second = format_table([("label", "word " * 30)]).splitlines()

    assert first.index("word") == second.index("word")


def _make_fatal_row(target: str, **fields):
    return samples.make_matrix_row(
        target, 60, 3000, outcome="not_recovered", is_ongoing=True, **fields
    )


@pytest.mark.parametrize(("lost", "is_any"), [(11, True), (10, False)])
def test_verdict_says_any_node_only_if_every_loss_is_fatal(lost: int, *, is_any: bool) -> None:
    row = _make_fatal_row("n-0", equivalent=[f"n-{index}" for index in range(1, lost)])

    sentence = build_run_view(make_result({"failure_matrix": [row]})).verdict.sentence

    assert ("any one node" in sentence, "n-0" in sentence) == (is_any, not is_any)


def test_verdict_does_not_name_a_hidden_leader_row() -> None:
    rows = [_make_fatal_row("leader", equivalent=["manager-1"]), _make_fatal_row("manager-1")]

    view = build_run_view(make_result({"failure_matrix": rows}))

    assert [row.label for row in view.matrix.rows] == ["manager-1 crashes"]
    assert "leader" not in view.verdict.sentence


@pytest.mark.parametrize(("failed_as_leader", "row_count"), [(110, 1), (300, 2)])
def test_leader_gets_a_row_only_if_its_crash_is_clearly_worse(
    failed_as_leader: int, row_count: int
) -> None:
    rows = [
        samples.make_matrix_row("leader", 9, failed_as_leader, equivalent=["manager-1"]),
        samples.make_matrix_row("manager-1", 9, 100),
    ]

    assert len(build_run_view(make_result({"failure_matrix": rows})).matrix.rows) == row_count


def test_figure_from_one_run_has_two_digits() -> None:
    figure = {"value": 42964, "low": 14000, "high": 130000, "samples": [42964]}
    row = samples.make_matrix_row("worker-1", 194, 1, failed_requests=figure)

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert (shown.errors_for.value, shown.failed_requests.value) == ("3.2 min", "43,000")


def test_no_resource_is_named_if_even_the_lowest_load_fails() -> None:
    result = make_result({"capacity": samples.make_capacity(0, cause=None)})

    assert build_run_view(result).bottleneck is None


def test_table_narrows_its_gaps_if_that_makes_it_fit() -> None:
    assert len(format_table([("a" * 40, "b" * 40, "c" * 14)])) == 100


def test_shown_and_hidden_rows_add_up_to_the_table() -> None:
    section = TextSection("Matrix", "", [TextTable((), [("row",)] * 10), "one", "two", "three"])

    assert section.shorten(Length(rows=3, paragraphs=1)).scope == "7 more rows with -v"
    assert section.shorten(Length(rows=10, paragraphs=1)).scope == "more with -v"


def test_part_of_a_joint_bottleneck_is_not_the_next_limit() -> None:
    cpu = message("resource.cpu", node="a-1", core="")
    link = message("resource.nic_tx", node="a-1")
    limits = [ResourceLimit(resource="a-2/eth0.tx", kind="link", owner="a", factor=2.1)]

    for name, names, is_named in (
        (cpu, [cpu], True),
        (message("bottleneck.together", limits=[cpu, link]), [cpu, link], False),
    ):
        parts = [BottleneckPart(cause=Cause(code="cpu", where="a", message=x)) for x in names]
        capacity = Capacity(
            factor=Estimate(2),
            rps=Estimate(200),
            cause=Cause(code="cpu", where="a", message=name),
            bottlenecks=parts,
            limits=limits,
        )
        assert bool(describe_next_limit(capacity)) is is_named


def test_rate_limit_of_an_external_service_is_not_also_the_next_limit() -> None:
    limits = [
        ResourceLimit(
            resource="bank/external_rate", kind="external_rate", owner="bank", factor=2.2
        ),
        ResourceLimit(resource="app-6/cpu", kind="cpu", owner="app", factor=3.8),
    ]
    name = message("bottleneck.external_limit", service="bank", connections=None)
    cause = Cause(code="rate_limit", where="bank", message=name)
    capacity = Capacity(factor=Estimate(2.1), rps=Estimate(1900), cause=cause, limits=limits)

    assert find_next_limit(capacity) == limits[1]
