"""Tests of call inference, validated against 21 stacks whose calls were labeled by hand."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from netsim.importers.stack.call_graph import infer_calls
from tests.helpers import REPO_ROOT
from tests.importers.stack.helpers import read_stack, write_services

DATA = REPO_ROOT / "tests" / "data" / "stack"


@pytest.mark.full
def test_inferred_calls_have_high_precision_and_recall() -> None:
    graphs = json.loads((DATA / "graphs.json").read_text())
    readings = json.loads((DATA / "readings.json").read_text())
    output = right = real = seen = 0
    for name, graph in graphs.items():
        stack = read_stack([str(DATA / "files" / name)], readings[name].get("variables", {}))
        actual = {(call.source, call.to) for call in infer_calls(stack)}
        confidence = {(source, to): how for source, to, how, _ in graph["calls"]}
        output += sum(confidence.get(call) != "guess" for call in actual)
        right += sum(confidence.get(call, "guess") != "guess" for call in actual)
        real += sum(how in ("written", "judged") for how in confidence.values())
        seen += sum(
            how in ("written", "judged") and call in actual for call, how in confidence.items()
        )
    assert right / output > 0.95
    assert seen / real > 0.85


def test_addresses_in_mounted_config_files_become_calls(tmp_path: Path) -> None:
    (tmp_path / "conf").mkdir()
    (tmp_path / "conf" / "site.conf").write_text(
        "# proxy_pass http://old;\nupstream shop { server shop:8080; }\n"
    )
    (tmp_path / "queue.yml").write_text("broker:\n  url: amqp://guest:secret@mq:5672\n")
    text = (
        "services:\n"
        "  front: {image: nginx, volumes: ['./conf:/etc/nginx/conf.d']}\n"
        "  shop: {image: a, configs: [queue]}\n"
        "  old: {image: b, command: --db.host data.internal --url http://stack_shop/}\n"
        "  mq: {image: 'rabbitmq:3'}\n"
        "  data: {image: c, networks: {default: {aliases: [data.internal]}}}\n"
        "configs: {queue: {file: ./queue.yml}}\n"
    )
    (tmp_path / "stack.yml").write_text(text)
    actual = {
        (c.source, c.to): c for c in infer_calls(read_stack([str(tmp_path / "stack.yml")], {}))
    }
    assert set(actual) == {("front", "shop"), ("shop", "mq"), ("old", "data"), ("old", "shop")}
    assert actual["front", "shop"].file.endswith("site.conf")
    assert actual["front", "shop"].line == 2
    assert actual["front", "shop"].port == 8080
    assert actual["shop", "mq"].kind == "queue"
    assert "secret" not in actual["shop", "mq"].evidence


HOST_VARIABLES = "PGHOST PGHOSTADDR MYSQLHOST REDISHOST DBHOST APP_DBHOSTNAME dbserver STOREHOST"
OTHER_VARIABLES = "PGDATABASE PGUSER PGSERVICE RABBITMQ_VHOST GHOST LOCALHOST DBHOSTING"


@pytest.mark.parametrize("key", [*HOST_VARIABLES.split(), *OTHER_VARIABLES.split()])
def test_host_variable_needs_no_separator(tmp_path: Path, key: str) -> None:
    path = tmp_path / "stack.yml"
    path.write_text(
        f"services: {{api: {{image: a, environment: [{key}=store]}}, store: {{image: b}}}}"
    )

    calls = [(c.source, c.to, c.confidence) for c in infer_calls(read_stack([str(path)], {}))]

    assert calls == [("api", "store", "explicit")] * (key in HOST_VARIABLES.split())


def test_dependency_that_runs_once_gets_no_calls(tmp_path: Path) -> None:
    file = write_services(
        tmp_path,
        "web: {image: a, ports: ['80:80'], depends_on: [billing, reports]}",
        "billing: {image: b}",
        "reports: {image: c, deploy: {restart_policy: {condition: none}}}",
    )

    calls = infer_calls(read_stack([str(file)], {}))

    assert [(each.source, each.to) for each in calls] == [("web", "billing")]
