"""Control characters in a scenario or stack file are escaped and cannot forge output lines."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from typer.testing import CliRunner

from netsim.analysis.inputs.loading import loads
from netsim.cli import main as cli
from netsim.scenario import ScenarioError
from netsim.scenario.problems import PathTuple
from tests.scenario.helpers import (
    SHIPPED_SCENARIOS,
    copy_with_value,
    iter_scalars,
)

CONTROL_CHARACTERS = "\x1b\x07\x7f\x9b\r\u202e"
PAYLOAD = f"<img src=x>{CONTROL_CHARACTERS}\nFORGED: a line"
STACK = yaml.safe_load("""
services:
  web:
    image: nginx
    command: run
    hostname: a
    environment: {A: b, DB: "db:5432"}
    labels: {a: b}
    ports: ["80:80"]
    volumes: ["data:/a"]
    healthcheck: {test: "true"}
    logging: {driver: json-file}
    deploy: {replicas: 2, placement: {constraints: [node.role == worker]}}
  db: {image: postgres}
volumes: {data: {driver: local}}
x-note: a
""")


def list_string_paths(data: Any) -> list[PathTuple]:
    """Return the paths of all strings in nested dicts and lists."""
    return [path for path, value in iter_scalars(data) if isinstance(value, str)]


def is_harmless(output: str) -> bool:
    """Return whether output has neither raw control characters nor the forged line."""
    return set(CONTROL_CHARACTERS).isdisjoint(output) and not re.search("(?m)^FORGED", output)


@pytest.mark.full
def test_payload_in_any_scenario_string_is_escaped() -> None:
    tested_keys = set()
    accepted_count = 0
    for file in SHIPPED_SCENARIOS:
        data = yaml.safe_load(file.read_text())
        for path in list_string_paths(data):
            # Test each key once, regardless of the name or index of the entry that it is in.
            key = tuple(
                "*" if i == 1 or isinstance(part, int) else part for i, part in enumerate(path)
            )
            if key in tested_keys:
                continue
            tested_keys.add(key)
            try:
                output = loads(
                    json.dumps(copy_with_value(data, path, PAYLOAD)), str(file)
                ).model_dump_json()
                accepted_count += 1
            except ScenarioError as error:
                output = str(error)
            assert is_harmless(output), path
    assert len(tested_keys) > 100
    assert accepted_count > 5


@pytest.mark.full
@pytest.mark.parametrize(
    "path", list_string_paths(STACK), ids=lambda path: ".".join(map(str, path))
)
def test_payload_in_any_stack_string_is_escaped(path: PathTuple, tmp_path: Path) -> None:
    stack = tmp_path / "docker-stack.yml"
    scenario = tmp_path / "swarm.yaml"
    stack.write_text(json.dumps(copy_with_value(STACK, path, PAYLOAD)))

    imported = CliRunner().invoke(cli.app, ["import", str(stack), "-o", str(scenario)])

    assert imported.exit_code == 0
    assert is_harmless(imported.output)
    assert is_harmless(scenario.read_text())
    assert set(yaml.safe_load(scenario.read_text())) <= {
        "netsim",
        "name",
        "stack",
        "duration",
        "runs",
        "nodes",
        "services",
        "load",
        "assumed",
    }
    assert is_harmless(CliRunner().invoke(cli.app, ["check", str(scenario)]).output)


def test_escaped_description_stays_readable() -> None:
    text = json.dumps({"netsim": 1, "description": PAYLOAD, "nodes": {"m": {"role": "manager"}}})

    assert loads(text).description == r"<img src=x>\x1b\x07\x7f\x9b\x0d\u202e" + "\nFORGED: a line"
