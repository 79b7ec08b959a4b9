"""Helpers shared by the tests of the scenario language."""

from __future__ import annotations

import copy
from collections.abc import Iterator, Mapping
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.overrides import Overrides
from netsim.scenario.problems import PathTuple, Problem, ScenarioError
from netsim.scenario.schema.root import Scenario
from tests.helpers import REPO_ROOT
from tools.examples import EXAMPLE_FILES

SHIPPED_SCENARIOS = list(EXAMPLE_FILES.values())
CORPUS = REPO_ROOT / "tests/scenario/errors/corpus"


def collect_problems(
    text: str, overrides: Mapping[str, object] | Overrides | None = None
) -> list[Problem]:
    """Load a scenario that must be invalid and return its problems."""
    with pytest.raises(ScenarioError) as caught:
        loads(text, overrides=overrides)
    return caught.value.problems


def collect_codes_and_paths(
    text: str, overrides: Mapping[str, object] | Overrides | None = None
) -> list[tuple[str, str]]:
    """Load a scenario that must be invalid and return the code and path of each problem."""
    return [(problem.code, problem.path) for problem in collect_problems(text, overrides)]


def iter_scalars(data: Any, path: PathTuple = ()) -> Iterator[tuple[PathTuple, Any]]:
    """Yield the path and value of every scalar in nested dicts and lists."""
    if isinstance(data, dict | list):
        for key, child in data.items() if isinstance(data, dict) else enumerate(data):
            yield from iter_scalars(child, (*path, key))
    else:
        yield path, data


def copy_with_value(data: Any, path: PathTuple, value: Any) -> Any:
    """Return a deep copy of nested dicts and lists with one value replaced."""
    result = parent = copy.deepcopy(data)
    for key in path[:-1]:
        parent = parent[key]
    parent[path[-1]] = value
    return result


def write_scenario(*services: str, load: str = "rate: 20/s", rest: str = "") -> str:
    """Return a scenario with one service on each line, followed by the top-level keys `rest`.

    The workload `users` has the keys `load`. It goes to the first service, which gets a port.
    """
    name, _, settings = services[0].partition(": {")
    lines = "\n  ".join([f"{name}: {{ports: ['80:80'], {settings}", *services[1:]])
    return (
        "netsim: 1\nnodes: {node: {count: 3, role: manager, cores: 4}}\n"
        f"services:\n  {lines}\nload:\n  users: {{from: outside, to: '{name}:80', {load}}}\n{rest}"
    )


def load_services(*services: str, **parts: str) -> Scenario:
    """Load the scenario of `write_scenario`."""
    return loads(write_scenario(*services, **parts))
