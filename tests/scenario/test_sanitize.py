"""Orders to a terminal in any text of a scenario or a stack file: they come out as text, and add no line of their own."""

from __future__ import annotations

import copy
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from typer.testing import CliRunner

from netsim.analysis.loading import loads
from netsim.cli import main as cli
from netsim.scenario import ScenarioError
from tests.helpers import ROOT

ORDERS = "\x1b\x07\x7f\x9b\r\u202e"
PLANT = f"<img src=x>{ORDERS}\nFORGED: a line"
SHOWN = r"<img src=x>\x1b\x07\x7f\x9b\x0d\u202e"
RUN = CliRunner()


def texts(tree: Any, path: tuple[str | int, ...] = ()) -> Iterator[tuple[str | int, ...]]:
    """The ways to all texts of a file."""
    if isinstance(tree, str):
        yield path
    elif isinstance(tree, (dict, list)):
        for key, inner in tree.items() if isinstance(tree, dict) else enumerate(tree):
            yield from texts(inner, (*path, key))


def planted(tree: Any, path: tuple[str | int, ...]) -> str:
    hurt = at = copy.deepcopy(tree)
    for part in path[:-1]:
        at = at[part]
    at[path[-1]] = PLANT
    return json.dumps(hurt)


def harmless(text: str) -> bool:
    return not set(ORDERS) & set(text) and not any(
        line.startswith("FORGED") for line in text.splitlines()
    )


def test_every_text_of_a_scenario() -> None:
    """Each kind of place once, of all shipped scenarios."""
    seen, taken = set(), 0
    for file in sorted((ROOT / "scenarios").glob("*.yaml")):
        tree = yaml.safe_load(file.read_text())
        for path in texts(tree):
            kind = tuple(
                "*" if k == 1 or isinstance(part, int) else part for k, part in enumerate(path)
            )
            if kind in seen:
                continue
            seen.add(kind)
            try:
                found = loads(planted(tree, path), str(file))
            except ScenarioError as error:
                assert harmless(str(error)), path
            else:
                taken += 1
                assert not set(ORDERS) & set(found.model_dump_json()), path
    assert len(seen) > 100
    assert taken > 5


STACK = {
    "services": {
        "web": {
            "image": "nginx", "command": "run", "hostname": "a", "environment": {"A": "b", "DB": "db:5432"}, "labels": {"a": "b"},
            "ports": ["80:80"], "volumes": ["data:/a"], "healthcheck": {"test": "true"}, "logging": {"driver": "json-file"},
            "deploy": {"replicas": 2, "placement": {"constraints": ["node.role == worker"]}},
        },
        "db": {"image": "postgres"},
    },
    "volumes": {"data": {"driver": "local"}},
    "x-note": "a",
}  # fmt: skip


@pytest.mark.parametrize("path", list(texts(STACK)), ids=lambda path: ".".join(map(str, path)))
def test_every_text_of_a_stack_file(path: tuple[str | int, ...], tmp_path: Path) -> None:
    (tmp_path / "docker-stack.yml").write_text(planted(STACK, path))
    told = RUN.invoke(
        cli.app, ["import", str(tmp_path / "docker-stack.yml"), "-o", str(tmp_path / "swarm.yaml")]
    )
    assert told.exit_code == 0
    assert harmless(told.output)
    written = (tmp_path / "swarm.yaml").read_text()
    assert harmless(written)
    assert set(yaml.safe_load(written)) <= {
        "netsim",
        "name",
        "stack",
        "duration",
        "replications",
        "nodes",
        "services",
        "load",
    }
    assert harmless(RUN.invoke(cli.app, ["check", str(tmp_path / "swarm.yaml")]).output)


def test_it_is_still_read() -> None:
    text = json.dumps({"netsim": 1, "description": PLANT, "nodes": {"m": {"role": "manager"}}})
    assert loads(text).description == f"{SHOWN}\nFORGED: a line"
