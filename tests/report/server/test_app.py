"""The what-if server answers in stages, and refuses requests that are not from its own page."""

from __future__ import annotations

import gc
import json
import os
import threading
from pathlib import Path

import pytest
from bs4 import BeautifulSoup
from starlette.testclient import TestClient

from netsim.report.server import app, session
from netsim.report.server.app import WhatIfServer
from netsim.report.server.session import Question, WhatIfSession
from tests.analysis.test_live_objects import count_large_objects

ORIGIN = "http://127.0.0.1:8765"


@pytest.fixture
def client(scenario_file: Path, monkeypatch: pytest.MonkeyPatch) -> TestClient:
    monkeypatch.setattr(session, "DEBOUNCE_BEFORE_FULL_RUN_S", 0)
    return TestClient(WhatIfServer(str(scenario_file)).app, ORIGIN, headers={"Origin": ORIGIN})


def ask(client: TestClient, **question: object) -> list[dict[str, str]]:
    return [json.loads(line) for line in client.post("/answer", json=question).iter_lines()]


def list_stages(updates: list[dict[str, str]]) -> list[str]:
    return list(dict.fromkeys(update["stage"] for update in updates if "stage" in update))


@pytest.mark.slow
def test_answer_starts_with_a_preview_and_writes_no_file(
    client: TestClient, scenario_file: Path
) -> None:
    stages = list_stages(ask(client, typed={"load": "20/s"}))

    assert (stages[0], stages[-1]) == ("preview", "final")
    assert sorted(os.listdir(scenario_file.parent)) == ["shop.yaml", "stack.yml"]


@pytest.mark.parametrize(
    ("headers", "body", "status"),
    [
        ({"Host": "example.com", "Origin": "http://example.com"}, "{}", 400),
        ({"Origin": "http://example.com"}, "{}", 403),
        ({"Origin": "http://127.0.0.1:9000"}, "{}", 403),
        ({"Origin": "null"}, "{}", 403),
        ({}, '{"file": "other.yaml"}', 422),
        ({}, "[", 422),
        ({}, " " * (app.MAX_REQUEST_BODY_BYTES + 1), 413),
    ],
    ids=["host", "origin", "port", "null", "unknown-key", "not-json", "too-large"],
)
def test_foreign_or_malformed_request_is_refused(
    client: TestClient, headers: dict[str, str], body: str, status: int
) -> None:
    assert client.post("/answer", content=body, headers=headers).status_code == status


def test_value_outside_its_range_is_an_error_on_the_page(client: TestClient) -> None:
    *_, update = ask(client, typed={"nodes.node.count": "10000"})

    assert (update["stage"], list(update["errors"])) == ("error", ["nodes.node.count"])


def test_tasks_that_fit_no_node_mark_a_control_that_decides_that(client: TestClient) -> None:
    deciding = {"services.web.replicas": "5", "services.web.ports": "host"}

    *_, update = ask(client, typed={"services.web.work.workers": "4"} | deciding)

    (marked,) = update["errors"]
    assert (update["stage"], marked in deciding) == ("error", True)


@pytest.mark.full
@pytest.mark.parametrize(("name", "is_assumed"), [("stack.yml", True), ("shop.yaml", False)])
def test_counts_of_a_crash_name_the_load_if_it_is_assumed(
    scenario_file: Path, monkeypatch: pytest.MonkeyPatch, name: str, *, is_assumed: bool
) -> None:
    monkeypatch.setenv("NETSIM_EFFORT", "verdict")
    server = WhatIfServer(str(scenario_file.with_name(name)))
    client = TestClient(server.app, ORIGIN, headers={"Origin": ORIGIN})

    updates = ask(client, action=["crash", "node-2"])

    html = {key: part for each in updates for key, part in each.get("html", {}).items()}
    for key in ("playback", "details"):
        notes = BeautifulSoup(html[key], "html.parser").select("header small")
        assert any("assumed load" in each.text for each in notes) == is_assumed


@pytest.mark.slow
def test_answer_says_why_requests_fail_without_replicas(
    client: TestClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("NETSIM_EFFORT", "verdict")
    updates = ask(client, typed={"services.web.replicas": "0"})

    final = next(each for each in updates if each.get("stage") == "final")
    assert "no running task" in final["html"]["summary"]


@pytest.mark.parametrize(
    "values",
    [
        {"stack": "other.yml"},
        {"runs": "10000"},
        {"services.web.replicas": "5000"},
        {"load.users.rate": "100000/s"},
        {"nodes.node.profile": "../outside.yaml"},
    ],
    ids=lambda values: next(iter(values)),
)
def test_address_cannot_ask_for_more_than_a_recommendation_could(
    client: TestClient, values: dict[str, str]
) -> None:
    assert list_stages(ask(client, applied=[{"title": "", "values": values}])) == ["error"]


def test_question_is_stopped_at_the_time_limit(
    client: TestClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(app, "WHAT_IF_SIMULATION_TIMEOUT_S", 0)
    monkeypatch.setattr(session, "DEBOUNCE_BEFORE_FULL_RUN_S", 60)

    assert "final" not in list_stages(ask(client))


def test_canceled_question_publishes_no_further_stage(scenario_file: Path) -> None:
    cancel = threading.Event()
    updates = []

    def publish(update: dict[str, str]) -> None:
        updates.append(update)
        cancel.set()

    WhatIfSession(str(scenario_file)).answer(Question(), cancel, publish)

    assert list_stages(updates) == []


def test_saving_the_stack_changes_the_revision_and_shows_its_error(
    client: TestClient, scenario_file: Path
) -> None:
    stack = scenario_file.with_name("stack.yml")
    assert BeautifulSoup(client.get("/").text, "html.parser").select("#controls")
    revision = client.get("/revision").text

    stack.write_text("services: [")
    page = BeautifulSoup(client.get("/").text, "html.parser")

    assert client.get("/revision").text != revision
    assert not page.select("#controls")
    assert "stack.yml:1" in page.select_one("[role=alert]").text


@pytest.mark.full
def test_repeated_questions_keep_no_runs_or_models(client: TestClient) -> None:
    counts = []
    for load in (20, 21, 22):
        ask(client, typed={"load": f"{load}/s"})
        gc.collect()
        counts.append(count_large_objects())

    assert counts[-1] <= counts[1]


def test_older_copy_of_a_file_changes_the_revision(client: TestClient, scenario_file: Path) -> None:
    stack = scenario_file.with_name("stack.yml")
    os.utime(stack, (2000, 2000))
    client.get("/")
    before = client.get("/revision").text

    os.utime(stack, (1000, 1000))

    assert client.get("/revision").text != before
