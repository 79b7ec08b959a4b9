"""The owners of resources, for each form that their names take."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.network.build import build_model
from netsim.network.model.entities import Model
from netsim.network.model.names import find_owner, parse_resource_name, parse_task_name
from netsim.results.metrics.resources import list_resource_names
from tests.helpers import load_scenario_text

SCENARIO = """netsim: 1
nodes: {m: {role: manager}}
services: {web: {replicas: 2, ports: ["80:80"]}}
containers: {db: {node: m-1}}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
"""


@pytest.fixture
def model(tmp_path: Path) -> Model:
    return build_model(load_scenario_text(SCENARIO, tmp_path))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("resource", "expected"),
    [
        ("web.2/workers", ("web.2", "web", None, None)),
        ("web.3/workers", (None, "web", None, None)),  # A task that scaling adds.
        ("web/workers", (None, "web", None, None)),
        ("db/workers", ("db", "db", None, None)),
        ("users/pool", (None, None, "users", None)),
        ("m-1/cpu0", (None, None, None, "m-1")),
        ("switch/m-1", (None, None, None, None)),
    ],
)
def test_owner(model: Model, resource: str, expected: tuple[str | None, ...]) -> None:
    task, endpoint, workload, node = find_owner(model, resource)

    assert (task and task.name, endpoint, workload, node and node.name) == expected


def test_every_resource_of_a_model_has_a_known_site(model: Model) -> None:
    sites = {parse_resource_name(name).site for name in list_resource_names(model)}

    assert {"m-1", "web.1", "web.2", "db"} <= sites <= {*model.nodes, *model.tasks, "outside"}


@pytest.mark.parametrize(
    ("name", "renamed"),
    [("m-1/eth0.tx", "a/eth0.tx"), ("switch/m-1", "switch/a"), ("switch/m-1/1", "switch/a/1")],
)
def test_site_is_renamed(name: str, renamed: str) -> None:
    assert parse_resource_name(name).rename_site("a") == renamed


def test_slot_follows_the_last_dot() -> None:
    assert parse_task_name("api.example.com.2") == ("api.example.com", "2")
    assert parse_task_name("db") == ("db", "")
