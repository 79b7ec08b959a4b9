"""Tests of call inference, validated against 21 stacks whose calls were labeled by hand."""

from __future__ import annotations

import json
from pathlib import Path

from netsim.importers.stack.call_graph import call_graph
from netsim.importers.stack.loader import read_stack
from tests.helpers import ROOT

DATA = ROOT / "tests" / "data" / "stack"


def test_calls_are_right_and_most_are_found() -> None:
    graphs = json.loads((DATA / "graphs.json").read_text())
    readings = json.loads((DATA / "readings.json").read_text())
    told = right = real = seen = 0
    for name, graph in graphs.items():
        stack = read_stack([str(DATA / "files" / name)], readings[name].get("variables", {}))
        found = {(call.source, call.to) for call in call_graph(stack)}
        sure = {(source, to): how for source, to, how, _ in graph["calls"]}
        told += sum(sure.get(call) != "guess" for call in found)
        right += sum(sure.get(call, "guess") != "guess" for call in found)
        real += sum(how in ("written", "judged") for how in sure.values())
        seen += sum(how in ("written", "judged") and call in found for call, how in sure.items())
    assert right / told > 0.95
    assert seen / real > 0.85


def test_settings_that_the_stack_mounts_are_read(tmp_path: Path) -> None:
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
    found = {(c.source, c.to): c for c in call_graph(read_stack([str(tmp_path / "stack.yml")], {}))}
    assert set(found) == {("front", "shop"), ("shop", "mq"), ("old", "data"), ("old", "shop")}
    assert found["front", "shop"].file.endswith("site.conf")
    assert found["front", "shop"].line == 2
    assert found["front", "shop"].port == 8080
    assert found["shop", "mq"].kind == "queue"
    assert "secret" not in found["shop", "mq"].why
