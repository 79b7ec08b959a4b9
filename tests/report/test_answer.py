"""The first screen in words: what a search found, what changes do, what faults cost, and how to run it again."""

from __future__ import annotations

import ast
from html import unescape
from pathlib import Path

import pytest

import netsim.network.limits
from netsim.report.html.curve import curve_chart
from netsim.report.html.limits import kept_text, meaning, risks
from netsim.report.html.pages import render
from netsim.report.html.summary import UNSEARCHED, Effect, answer, fault
from tests.report.answers import ADVICE, AGAINST, CAUSE, answered
from tests.report.large import large
from tests.results.fake_results import make_result

COMMAND = {
    "file": "my shop.yaml",
    "set": {"load.users.rate": "{poisson: 800/s}"},
    "add": {},
    "load": "3x",
    "seed": 7,
    "replications": 3,
    "engine": "fast",
    "advice": "quick",
    "ignore_limits": False,
}


def test_capacity_is_a_factor_with_its_interval_and_cause() -> None:
    found = answer(answered(make_result(), 1.4))
    assert (found.word, found.look) == ("It fits", "good")
    assert (found.more, found.between) == ("1.4 times this load", "1.33 to 1.47")
    assert found.limit == "the cores of worker-1 are busy all the time"


def test_what_limits_a_load_that_does_not_fit_is_told_once() -> None:
    wrong = [
        CAUSE | {"effect": "with far more of it 0 % fail"},
        {"code": "ports", "where": "web", "text": "ports are used up"},
    ]
    found = answer(answered(make_result(), 0.7, verdict="full", causes=wrong))
    assert (found.look, found.limit, found.relieved) == (
        "bad",
        CAUSE["text"],
        "with far more of it 0 % fail",
    )
    assert found.wrong == [("ports are used up", "")]


@pytest.mark.parametrize(
    ("factor", "words"),
    [
        ({"value": 0.6, "low": 0.5, "high": 0.7}, "0.6 times this load"),
        ({"value": None, "low": 64.0, "high": None}, "more than 64 times this load"),
        ({"value": None, "low": None, "high": 0.001}, "not even 0.001 times this load"),
        ({"value": None, "low": None, "high": None}, ""),
    ],
)
def test_a_search_tells_how_far_it_went(factor: dict[str, float | None], words: str) -> None:
    assert answer(answered(make_result(), capacity={"factor": factor, "cause": None})).more == words


def test_only_numbers_that_a_change_moves_are_told() -> None:
    (told,) = answer(answered(make_result())).advice
    assert [(e.label, e.before, e.after) for e in told.effects] == [
        ("carries", "1.4 ×", "2.1 ×"),
        ("p99", "325 ms", "121 ms"),
    ]
    assert told.text == "3 worker nodes (now 2)"
    assert told.command == "--set nodes.worker.count=3"
    priced = answered(make_result())
    priced.data["setup"]["nodes"][1]["price_per_h"] = 0.25
    (told,) = answer(priced).advice
    assert (told.effects[-1].label, told.effects[-1].before, told.effects[-1].after) == (
        "costs",
        "0.5/h",
        "0.75/h",
    )
    nobody = ADVICE | {
        "before": {"p99_s": None, "errors": 1.0, "factor": None},
        "after": {"p99_s": 0.1, "errors": 0.0, "factor": 2},
    }
    (told,) = answer(answered(make_result(), advice=[nobody])).advice
    assert [(e.before, e.after) for e in told.effects] == [("100 %", "0 %")]


def test_a_change_against_a_fault_is_told_by_what_the_fault_costs() -> None:
    (told,) = answer(answered(make_result(), advice=[AGAINST])).advice
    assert told.text.endswith("(they wait for a dead task for ever)")
    assert [(e.label, e.before, e.after) for e in told.effects] == [
        ("all running again", "never", "after 58 s"),
        ("requests lost in 105 s", "4,001", "2,363"),
    ]


def test_what_a_change_costs_is_left_out_where_the_run_ends_too_early() -> None:
    early = AGAINST | {
        "after": {"outcome": None, "recovered_s": None, "lost": None, "duration_s": 105.0}
    }
    (told,) = answer(answered(make_result(), advice=[early])).advice
    assert [(e.label, e.before, e.after) for e in told.effects] == [
        ("all running again", "never", "not by the end")
    ]


def test_a_change_is_tried_with_the_command_of_the_run() -> None:
    found = answered(make_result())
    found.data["manifest"]["command"] = COMMAND
    words = "--set 'load.users.rate={poisson: 800/s}' --set nodes.worker.count=3 --load 3x --seed 7"
    assert words in answer(found).advice[0].command


def test_the_worst_fault_comes_first() -> None:
    found = answered(large(5, faults=3))
    for row, outcome in zip(
        found.data["failovers"], ("recovered", "never", "degraded"), strict=True
    ):
        row |= {"outcome": outcome, "cause": None, "lost": 12}
    told = answer(found).faults
    assert [fault.word for fault in told] == ["never recovers", "partly recovers", "recovers"]
    assert told[0].what == "crash worker-2 at 3 s"
    assert told[0].cost == "12 requests lost, users feel it for 800 ms, all runs again after 21.5 s"


def test_an_earlier_result_says_that_nothing_was_searched() -> None:
    old = large(5, faults=1)
    found = answer(old)
    assert (found.word, found.text, found.advice) == ("Not searched", UNSEARCHED, ())
    assert found.faults[0].word == ""
    assert found.faults[0].cost.startswith("10 requests lost")
    page = render(old)
    assert UNSEARCHED in page
    assert "How much fits" not in page
    assert 'id="figure-curve"' not in page


def test_without_a_search_the_rest_of_the_answer_stands() -> None:
    found = answered(
        make_result(), capacity=None, advice=[], curve=[], text="It carries this load."
    )
    assert answer(found).more == ""
    assert "It carries this load." in render(found)
    assert curve_chart(found).rows == []


def test_the_curve_has_every_load_that_was_tried() -> None:
    chart = curve_chart(answered(make_result(), 2.0))
    assert [row[0] for row in chart.rows] == sorted(row[0] for row in chart.rows)  # type: ignore[type-var]
    asked, carried = zip(*((row[1], row[2]) for row in chart.rows), strict=True)
    assert max(carried) == pytest.approx(200, rel=0.01)
    assert max(asked) > 249


def test_run_it_again_only_where_it_is_known() -> None:
    found = make_result()
    assert "netsim run" not in render(found)
    found.data["manifest"]["command"] = COMMAND
    words = "netsim run 'my shop.yaml' --set 'load.users.rate={poisson: 800/s}' --load 3x --seed 7 --replications 3"
    assert words in unescape(render(found))
    found.data["manifest"]["command"] = COMMAND | {"file": None}
    assert "netsim run" not in render(found)


def test_risks_are_told_one_by_one_and_what_is_kept_in_one_line() -> None:
    found = make_result()
    ok = {
        "id": "mtu",
        "where": "net on worker-1",
        "used": 1500,
        "max": 1500,
        "status": "ok",
        "detail": "",
        "help": None,
    }
    lone = {
        "id": "single-point.service",
        "where": "db",
        "used": 1,
        "max": None,
        "status": "risk",
        "detail": "one task",
        "help": None,
    }
    found.data["limits"] = [lone, ok, ok]
    (risk,) = risks(found)
    assert (risk.look, risk.where, risk.used) == (
        "care",
        "db",
        "one task",
    )
    assert "if its node fails" in risk.meaning
    assert kept_text(found) == "Far from their limit: size of packets (2 checked)."


def test_every_limit_that_is_counted_has_a_meaning() -> None:
    names = set()
    for file in Path(netsim.network.limits.__file__).parent.glob("*.py"):
        for node in ast.walk(ast.parse(file.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Limit":
                name = node.args[0]
                parts = name.values if isinstance(name, ast.JoinedStr) else [name]
                names.add(
                    "".join(
                        part.value if isinstance(part, ast.Constant) else "rack" for part in parts
                    )
                )
    assert len(names) > 20
    assert [name for name in names if not meaning(name)[1]] == []


def test_a_scenario_that_fails_at_any_load_has_a_curve() -> None:
    found = answered(make_result(), text="It fails at any load: no task.")
    found.data["answer"]["capacity"]["factor"] = {"value": 0.0, "low": 0.0, "high": 0.001}
    found.data["answer"]["curve"] = [
        {
            "factor": factor,
            "offered_per_s": 100 * factor,
            "throughput_per_s": 0.0,
            "p50_s": None,
            "p99_s": None,
            "errors": 1.0,
        }
        for factor in (0.001, 0.1, 1.0)
    ]
    page = render(found)
    assert "<b>now</b>" in page.replace("\\u003c", "<")
    assert "<b>limit</b>" not in page.replace("\\u003c", "<")


def test_a_guessed_load_is_told_in_requests() -> None:
    """How many times an invented load something is says nothing to anybody."""
    found = answered(make_result())
    found.data["answer"] |= {"load_guessed": True, "workload": next(iter(found.data["workloads"]))}
    told = curve_chart(found)
    point = found.data["answer"]["curve"][-1]
    assert told.columns[0].endswith("per second")
    assert told.rows[-1][0] == pytest.approx(point["offered_per_s"], rel=0.1)
    assert "times this load" not in told.reading
    assert "<b>now</b>" not in render(found).replace("\\u003c", "<")


def test_the_clock_of_faults_is_shown_with_faults_alone() -> None:
    lost = {
        "fault": "crash worker-1",
        "at_s": 1.0,
        "outcome": "recovered",
        "cause": None,
        "lost": 3.0,
        "outage_s": {"value": 2.0},
        "recovered_s": {"value": 20.0},
        "node": "worker-1",
        "remedy": {
            "text": "a time-out of 1 s for the calls of web",
            "lost": 1.0,
            "set": {"services.web.calls[0].timeout": "1s"},
        },
    }
    found = answered(make_result(), node_loss=lost)
    page = render(found)
    assert "if worker-1 dies" in page.replace('<span class="whole">', "").replace("</span>", "")
    assert "What happened after each fault" not in page
    first = answer(found).advice[0]
    assert (first.text, first.command) == (
        lost["remedy"]["text"],
        "--set 'services.web.calls[0].timeout=1s'",
    )
    assert first.effects == [Effect("requests lost if worker-1 dies", "3", "1")]


def test_a_number_that_a_change_makes_worse_says_so() -> None:
    slower = {**ADVICE, "after": {**ADVICE["after"], "p99_s": 1.1}}
    found = answered(make_result(), advice=[slower])
    assert [(e.label, e.worse) for e in answer(found).advice[0].effects] == [
        ("carries", False),
        ("p99", True),
    ]
    page = render(found)
    assert page.count("but p99 <span>") == page.count('<b class="worse">') == 1


def test_what_lasts_to_the_end_of_the_run_is_not_taken_for_its_length() -> None:
    row = {
        "fault": "crash db-1",
        "at_s": 5.0,
        "outcome": "never",
        "lost": 9.0,
        "outage_s": {"value": 39.5},
        "recovered_s": {"value": None},
    }
    assert (
        fault(row, 1, 45.0).cost == "9 requests lost, users feel it to the end of the run (39.5 s)"
    )
    assert fault(row, 1, 60.0).cost == "9 requests lost, users feel it for 39.5 s"


def test_nothing_to_do_is_said_only_where_nobody_asks() -> None:
    assert answer(answered(make_result(), verdict="idle")).word == "Not searched"
    assert answer(answered(make_result(), verdict="idle", workload=None)).word == "Nothing to do"


def test_what_keeps_a_stack_from_being_deployed_stands_above_the_answer() -> None:
    found = answered(make_result(), text="It carries this load.")
    found.data["findings"] = [
        {"code": code, "file": "stack.yml", "line": 3, "text": text}
        for code, text in (
            ("SINGLE_TASK", "web runs once"),
            ("WILL_NOT_DEPLOY", "docker stack deploy will refuse this"),
        )
    ]
    page = render(found)
    assert page.index("docker stack deploy will refuse this") < page.index("It carries this load")
    assert page.index("It carries this load") < page.index("web runs once")
