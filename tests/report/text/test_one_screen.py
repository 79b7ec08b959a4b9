"""The default output fits one screen whatever its content, and keeps what decides."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.analysis.capacity.assumption_ranges import describe_guesses
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import Cause
from netsim.core.messages import message
from netsim.report.presentation import build_run_view
from netsim.report.presentation.view import Essential
from netsim.report.text.screen import count_lines, fit_sections
from netsim.report.text.sections import Rank, TextSection
from netsim.report.text.terminal import IncrementalRunText, render_run
from netsim.scenario.findings import make_finding
from tests.report.text import sample_results as samples
from tests.report.text.sample_results import make_matrix_row, make_result


def format_plainly(section: TextSection) -> str:
    return "\n".join([section.title, *section.blocks])


@pytest.mark.slow
@settings(max_examples=50, deadline=None)
@given(
    st.lists(st.tuples(st.sampled_from(Rank), st.integers(1, 30)), max_size=18), st.integers(3, 45)
)
def test_any_sections_fit_any_height(shapes: list[tuple[Rank, int]], max_lines: int) -> None:
    sections = [
        TextSection(f"s{index}", "", [Essential("\n".join("x" * height))] * 3, rank)
        for index, (rank, height) in enumerate(shapes)
    ]

    assert count_lines(fit_sections(sections, format_plainly, max_lines)) <= max_lines


def test_background_and_notes_go_before_the_deciding_sentence() -> None:
    sections = [
        TextSection("Background", "", ["figure"], Rank.BACKGROUND),
        TextSection("Main", "", [Essential("cause"), "note", "note"]),
    ]

    assert fit_sections(sections, format_plainly, 4) == {"Background": "", "Main": "Main\ncause"}


@pytest.mark.slow
@pytest.mark.parametrize("name_length", [8, 63, 300])
def test_crowded_result_fits_45_lines_of_100_columns(name_length: int) -> None:
    name = "n" * name_length
    stack = samples.make_stack_estimate()
    first = samples.make_near_capacity().summary.recommendations[0]
    options = {f"services.{name}{index}.replicas": "2" for index in range(3)}
    summary = dict(stack.summary) | {
        "failure_matrix": [samples.make_matrix_row(f"{name}-{i}", 9, 90) for i in range(20)],
        "notes": [samples.fixed_text(f"{name} " * 40)] * 5,
        "recommendations": [first.model_copy(update={"set": options})] * 4,
    }
    result = samples.make_result(
        summary,
        thresholds=[samples.make_threshold(f"{name}{i}.errors < 1%", "fail", 1) for i in range(20)],
        failovers=samples.make_with_faults().failovers,
        findings=stack.findings,
    )

    lines = render_run(result, "out/report.html").splitlines()

    assert len(lines) <= 45
    assert max(map(len, lines)) <= 100
    assert lines[-1].split()[0] == result.status.upper()


@pytest.mark.parametrize("crowd", ["risks", "events"])
def test_printed_pieces_leave_room_for_the_four_answers(crowd: str) -> None:
    stack = samples.make_stack_estimate()
    first = samples.make_near_capacity().summary.recommendations[0]

    def crash(node: str) -> dict[str, object]:
        text = samples.fixed_text(f"calls to {node} hang" + " for a long time" * 6)
        cause = Cause(code="dead_connection", where=node, share=1, message=text)
        return make_matrix_row(node, 9, 90, cause=cause, causes=[cause])

    nodes = [f"worker-{number}" for number in range(1, 4)]
    summary = dict(stack.summary) | {
        "is_load_assumed": False,
        "failure_matrix": [*map(crash, nodes)],
        "notes": [samples.fixed_text("This is a note. " * 10)] * 3,
        "recommendations": [first],
    }
    sections = {
        "risks": {
            "findings": [x.model_copy(update={"code": "pinned-data"}) for x in stack.findings]
        },
        "events": {"failovers": samples.make_with_faults().failovers},
    }
    thresholds = samples.make_near_capacity().thresholds
    result = make_result(summary, thresholds=thresholds, **sections[crowd])
    pieces = IncrementalRunText(verbose=False)

    early = pieces.render_finished_sections(result)
    text = f"{early}\n{pieces.render_remaining_sections(result, None)}"

    assert "Max load" not in early
    assert all(f"calls to {node} hang" in text for node in nodes)
    assert all(each in text for each in ("Max load", "Bottleneck", "--set"))
    assert len(text.splitlines()) <= 45


def test_stack_key_takes_the_place_of_a_diff_without_room() -> None:
    first = samples.make_near_capacity().summary.recommendations[0]
    edit = {"set": {"services.web.replicas": "2"}, "edits_stack": True, "diff": "+" + "x" * 200}

    text = render_run(samples.make_near_capacity(recommendations=[first.model_copy(update=edit)]))

    assert "web: deploy.replicas: 2" in text


@pytest.mark.parametrize(("code", "is_named"), [("stale_backends", True), ("no_majority", False)])
def test_lasting_outage_also_names_another_cause_of_its_failures(
    code: str, *, is_named: bool
) -> None:
    lasting = Cause(code="no_majority", where="managers", message=samples.fixed_text("no quorum"))
    cause = Cause(code=code, where="web", share=1, message=samples.fixed_text("web is gone"))
    causes = {"cause": cause, "causes": [cause], "outcome_cause": lasting}
    row = make_matrix_row("manager-1", 60, 900, outcome="not_recovered", is_ongoing=True, **causes)

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert "no quorum" in shown.short_cause
    assert ("web is gone" in shown.short_cause) == is_named


def test_degraded_row_names_why_it_stays_so_after_the_cause_of_its_failures() -> None:
    lasting = Cause(code="imbalance", where="web", message=samples.fixed_text("web is slow"))
    cause = Cause(
        code="single_replica", where="db", share=1, message=samples.fixed_text("db is down")
    )
    causes = {"cause": cause, "causes": [cause], "outcome_cause": lasting}
    row = make_matrix_row("worker-1", 60, 900, outcome="degraded", result="degraded", **causes)

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert shown.short_cause == "db is down. Also, web is slow"


def test_event_and_row_agree_on_late_jobs() -> None:
    late = Cause(code="slow_redelivery", where="worker", message=samples.fixed_text("jobs wait"))
    causes = {"cause": late, "outcome_cause": late}
    row = make_matrix_row("worker-1", 0, 0, outcome="degraded", result="degraded", **causes)
    event = samples.make_failover("crash worker-1", "degraded", **causes)

    view = build_run_view(make_result({"failure_matrix": [row]}, failovers=[event]))

    assert view.events.rows[0].result == view.matrix.rows[0].result


def test_last_line_names_the_threshold_that_decides() -> None:
    thresholds = [
        samples.make_threshold("users.errors < 1%", "pass", 0),
        samples.make_threshold("users.failed < 1", "inconclusive", 1),
    ]

    last = render_run(samples.make_result(thresholds=thresholds)).splitlines()[-1]

    assert "users.failed < 1" in last


@pytest.mark.parametrize("failed", [3000, 72_444])
def test_lasting_outage_shows_the_final_share_whatever_its_count(failed: int) -> None:
    harm = {"place": {"kind": "workload", "name": "users"}, "failed": failed, "outage_s": 60}
    row = samples.make_matrix_row(
        "worker-1",
        60,
        failed,
        outcome="not_recovered",
        is_ongoing=True,
        harms=[harm | {"is_ongoing": True, "final_error_rate": 0.25}],
    )

    view = build_run_view(samples.make_result({"failure_matrix": [row]}))

    assert view.matrix.rows[0].failed_requests.value.endswith("000 (25%)")
    assert "25%" in view.verdict.sentence


def test_guessed_label_says_where_its_service_runs() -> None:
    scenario = loads("""netsim: 1
nodes: {node: {count: 3, role: manager, labels: {disk: [other, ssd, other]}}}
services: {db: {placement: {constraints: [node.labels.disk == ssd]}}}
assumed: {nodes.node.labels.disk: {value: [other, ssd, other], alternatives: [ssd]}}
""")

    (fact,) = (each for each in describe_guesses(scenario) if each.kind == "label")

    assert fact.nodes_by_service == {"db": ("node-2",)}


def test_calculated_overload_shows_its_utilization_and_no_share_of_failures() -> None:
    """Real links at 120% have failed from 18% to 90% of their requests."""
    screening = {"requests_at_risk": 1, "at_risk_for_s": 1, "utilization": 1.25}
    screening |= {"busiest_resource": None, "doubts": [], "services_down": []}
    row = samples.make_matrix_row("spine-1", 0.3, 18, kind="spine", screening=screening)
    row |= {"result": "overloaded", "method": "screened", "failed": {}, "failed_requests": {}}

    view = build_run_view(samples.make_result({"failure_matrix": [row]}))

    [shown] = view.matrix.rows
    assert "125%" in shown.result
    assert (shown.errors_for.value, shown.failed_requests.value) == ("-", "-")


@pytest.mark.parametrize("name", ["--limit", "--a-long-option" * 4])
def test_unmodeled_option_stays_on_the_line_of_the_verdict(name: str) -> None:
    row = make_matrix_row("worker-3", 60, 9000, outcome="not_recovered", is_ongoing=True)
    options = [{"service": "web", "name": name}]
    result = make_result({"failure_matrix": [row], "unmodeled_options": options})

    *above, last = render_run(result).splitlines()

    assert last.startswith("PASS")
    assert "Not modeled:" in last
    assert name in (last if name == "--limit" else "".join(above))


def test_last_line_drops_the_service_of_an_option_instead_of_ending_in_mid_sentence() -> None:
    options = [{"service": "a_service_with_a_very_long_name_" * 2, "name": "--max-requests"}]

    last = render_run(make_result({"unmodeled_options": options})).splitlines()[-1]

    assert last.endswith("Not modeled: --max-requests.")


def test_last_line_gives_the_thresholds_before_what_is_not_modeled() -> None:
    options = [{"service": "data_pgbouncer", "name": "server_login_retry (the default)"}]
    thresholds = [samples.make_threshold("users.errors < 1%", "pass", 0)]

    text = render_run(make_result({"unmodeled_options": options}, thresholds=thresholds))

    assert text.splitlines()[-1].startswith("PASS  1 of 1 threshold met")
    assert "server_login_retry" in text.splitlines()[-1]


def test_full_screen_keeps_an_exceeded_limit() -> None:
    detail = message("limit.open_files", name="store", used=1200, max=1024)
    finding = make_finding("open-files", ("s.yaml", 5), detail)
    summary = dict(samples.make_near_capacity().summary) | {
        "failure_matrix": [make_matrix_row(f"worker-{k}", 9, 90) for k in range(20)],
        "notes": [samples.fixed_text("This is a note. " * 10)] * 3,
    }
    events = samples.make_with_faults().failovers
    exceeded = finding.model_copy(update={"is_exceeded_limit": True})

    assert "open-files" in render_run(make_result(summary, failovers=events, findings=[exceeded]))
