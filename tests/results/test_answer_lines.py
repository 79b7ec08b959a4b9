"""The answer in about ten lines: what it says, the cause, what was tried, what faults cost."""

from __future__ import annotations

import shlex
from typing import Any

from netsim.report.text.verdict import answer_lines, expectation_lines
from netsim.results.result import Result
from tests.results.fake_results import result

ANSWER: dict[str, Any] = {
    "verdict": "full",
    "text": "This load does not fit: the swarm carries 57 % of it (55 % to 60 %), since the workers of traefik are full.",
    "capacity": {"factor": {"value": 0.57, "low": 0.55, "high": 0.6}, "cause": None},
    "causes": [
        {
            "code": "workers",
            "where": "traefik",
            "text": "the workers of traefik are full",
            "effect": "with it relieved 0 % fail, p99 57 ms (now 42.8 %, 3 s)",
        }
    ],
    "advice": [
        {
            "set": {"services.traefik.work.workers": 64},
            "text": "64 workers in each task of traefik: carries 2.1 times the load",
            "before": {"p99_s": 3.0, "errors": 0.428, "factor": 0.57},
            "after": {"p99_s": 0.057, "errors": 0.0, "factor": 2.1},
            "price_per_h": 1.2,
        }
    ],
    "curve": [],
}


def answered(*expect: str, **more: Any) -> Result:
    found = result(*expect, errors=30)
    found.data["answer"] = ANSWER
    found.data |= more
    return found


def event(
    fault: str, outcome: str, whole: float | None, cause: str | None = None, lost: int = 0
) -> dict[str, Any]:
    return {
        "fault": fault,
        "at_s": 5.0,
        "outcome": outcome,
        "recovered_s": {"value": whole},
        "lost": lost,
        "cause": None
        if cause is None
        else {"code": "no_majority", "where": "redis", "text": cause},
    }


def test_a_load_that_was_not_tried_without_its_faults_is_not_called_idle() -> None:
    text = "What it carries in normal times was not looked for."
    for workload, word in (("users", "unknown"), (None, "idle")):
        found = answered(answer={"verdict": "idle", "text": text, "workload": workload})
        assert answer_lines(found) == [(word, text)]


def test_answer_cause_and_advice() -> None:
    found = answered("users.errors < 1%", "users.latency.p50 < 1s")
    assert answer_lines(found) == [
        ("full", ANSWER["text"]),
        (
            "tried",
            "64 workers in each task of traefik: carries 2.1 times the load; all nodes then cost 1.2/h "
            "(--set services.traefik.work.workers=64)",
        ),
    ]
    assert list(expectation_lines(found.data["expectations"])) == [
        ("fails", "users.errors < 1%: found 3 % (95 %: 3 % to 3 %)"),
        ("holds", "1 of 2 expectations"),
    ]


def test_what_faults_cost() -> None:
    rows = [
        event(
            "crash manager-1",
            "never",
            None,
            "redis was never replaced: 1 of 2 managers is no majority",
            3351,
        ),
        event("crash worker-1", "recovered", 17.9, lost=12),
    ]
    bad, verdict, _, well = answer_lines(answered(failovers=rows))
    assert bad == (
        "event",
        "crash manager-1 at 5 s: never whole again: redis was never replaced: 1 of 2 managers is no majority; "
        "3,351 requests lost",
    )
    assert verdict[1].startswith("In normal times: this load does not fit")
    assert well == ("event", "crash worker-1 at 5 s: whole again after 17.9 s; 12 requests lost")
    many = [event("crash worker-1", "recovered", 3.0 + k) for k in range(9)]
    assert answer_lines(answered(failovers=many))[-1] == (
        "events",
        "whole again after 9 events, at most 11 s later",
    )


def test_what_costs_requests_though_all_is_whole_again_has_a_line_of_its_own() -> None:
    rows = [event("drain w-1", "recovered", 15.0), event("drain w-2", "recovered", 16.0, lost=676)]
    rows += [
        event("update slow", "recovered", 42.0, "slow loses open requests: SIGKILL comes early", 45)
    ]
    rows += [event("drain w-3", "recovered", 17.0)]
    assert [text for _, text in answer_lines(answered(failovers=rows))][-3:] == [
        "drain w-2 at 5 s: whole again after 16 s; 676 requests lost",
        "update slow at 5 s: whole again after 42 s, but slow loses open requests: SIGKILL comes early; 45 requests lost",
        "whole again after 2 other events, at most 17 s later",
    ]


def test_risks_that_the_numbers_do_not_tell_stand_beside_them() -> None:
    """A bridge of 1,010 containers answers whoever the newest ask, and says nothing of the 9 that are never found (moby#44973)."""
    limit = {
        "id": "arp",
        "where": "lan on box-1",
        "used": 1010,
        "max": 1001,
        "status": "risk",
        "detail": "ports",
        "help": "fewer",
    }
    other = limit | {"id": "single-point.switch"}
    found = answer_lines(answered(limits=[limit, other, limit | {"status": "near"}]))
    assert [line for line in found if line[0] == "risk"] == [
        ("risk", "lan on box-1: 1,010 of 1,001: ports (what helps: fewer)")
    ]


def test_the_worst_events_are_told_first() -> None:
    rows = [event(f"crash m-{k}", "degraded", None, f"m-{k} is locked") for k in (1, 2, 3)]
    rows.append(
        event("crash w-1", "never", None, "web was never replaced: none of 3 managers is left")
    )
    found = [text for what, text in answer_lines(answered(failovers=rows)) if what in ("event", "")]
    assert [text.partition(" at ")[0] for text in found[:3]] == [
        "crash w-1",
        "crash m-1",
        "crash m-2",
    ]
    assert found[3] == "1 more event did not end well: result.json, failovers"


def test_the_summary_begins_with_it_and_has_no_long_lines() -> None:
    lines = summary(answered("users.errors < 1%"), ["out/report.html"]).split("\n")
    assert lines[0].startswith("full   This load does not fit")
    assert lines.index("") <= 10  # then the workloads
    assert all(len(line) <= 130 for line in lines)
    assert lines[-2] == "Report: out/report.html"


def test_results_without_an_answer_are_shown_too() -> None:
    found = result("users.latency.p50 < 1s")
    assert answer_lines(found) == []
    assert summary(found).startswith("holds  users.latency.p50 < 1s\n\nworkload")


def test_a_change_can_be_pasted_into_a_shell_and_costs_only_what_is_new() -> None:
    found = answered()
    one = {
        "set": {"services.db.placement.constraints": "['node.role == worker']"},
        "text": "db elsewhere",
        "price_per_h": 1.2,
    }
    found.data["answer"] = ANSWER | {"advice": [one], "causes": []}
    found.data["setup"] = {"nodes": [{"count": 3, "price_per_h": 0.4}]}
    (_, line) = answer_lines(found)[1]
    words = shlex.split(line.removeprefix("db elsewhere (").removesuffix(")"))
    assert words == ["--set", "services.db.placement.constraints=['node.role == worker']"]


def test_no_half_requests_are_lost() -> None:
    rows = [event("crash worker-1", "recovered", 18.0) | {"lost": 112.5}]
    assert answer_lines(answered(failovers=rows))[-1][1].endswith("; 112 requests lost")


def test_a_guessed_load_begins_with_the_range_and_no_number() -> None:
    found = answered()
    text = "As assumed, 810/s of users fit. That rests on guesses: it may be 81/s to 15,000/s."
    more = {
        "text": text,
        "load_guessed": True,
        "range_per_s": {"low": 81.0, "high": 15_000.0},
        "causes": [],
    }
    found.data["answer"] = ANSWER | more | {"advice": []}
    assert answer_lines(found) == [
        (
            "about",
            "Somewhere between 81/s and 15,000/s fit: measure first. As assumed, 810/s of users fit.",
        )
    ]


def test_a_database_on_a_dead_nodes_disk_comes_back_empty() -> None:
    loss = {
        "node": "ant",
        "text": "if ant dies: 5 requests lost within 17 s, all is whole again after 18 s",
    }
    found = answered()
    found.data["answer"] = ANSWER | {"node_loss": loss}
    found.data["stations"] = {
        "db.1/workers": {"node": "ant"},
        "web.1/workers": {"node": "ant"},
        "api.1/workers": {"node": "bee"},
    }
    found.data["findings"] = [
        {
            "code": "LOCAL_DATA",
            "file": "s.yml",
            "line": 3,
            "text": f"{name} has its data on one node's disk",
        }
        for name in ("db", "api")
    ]
    assert answer_lines(found)[-1] == (
        "node",
        "if ant dies (db, web): 5 requests lost within 17 s, all runs again after 18 s; db comes back EMPTY",
    )


def test_replications_that_were_not_whole_are_told() -> None:
    row = event("reboot a", "recovered", 21.0, lost=8)
    row["recovered_s"]["samples"] = [20.0, None, 22.0]
    lines = answer_lines(answered(failovers=[row]))
    assert (
        "event",
        "reboot a at 5 s: whole again after 21 s, but in 1 of 3 replications not by the end; 8 requests lost",
    ) in lines
