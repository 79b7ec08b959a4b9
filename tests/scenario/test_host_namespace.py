"""A container on the host network reaches what its node reaches."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.path.trace import trace
from netsim.scenario.problems import ScenarioError

SCENARIO = """netsim: 1
nodes: {host: {count: 2}}
containers:
  app: {node: host-1, networks: [host], calls: [{to: "localhost:5442"}]}
  db: {node: host-1, ports: ["127.0.0.1:5442:5432"]}
load:
  posts: {from: host-1, to: app, rate: 1/s}
"""
UNPUBLISHED = """netsim: 1
nodes: {host: {count: 2}}
containers:
  app: {node: host-1, networks: [host], calls: [{to: "localhost:6379"}]}
  cache: {node: host-1, networks: [host], image: "redis:7"}
load:
  posts: {from: host-1, to: "localhost:8000", rate: 1/s}
  reads: {from: host-1, to: "127.0.0.1:6379", rate: 1/s}
"""


def list_stages(sender: str, to: str) -> list[str]:
    key = "containers.app.calls[0].to" if sender == "app" else "load.posts.to"
    scenario = loads(SCENARIO, overrides={key: to})
    client = scenario.containers["app"].calls[0] if sender == "app" else scenario.load["posts"]
    return [row["stage"] for row in trace(build_model(scenario), sender, client.to)["request"]]


@pytest.mark.parametrize("to", ["localhost:5442", "127.0.0.1:5442", "db"])
def test_path_is_that_of_the_node(to: str) -> None:
    stages = list_stages("app", to)

    assert stages == list_stages("host-1", to)
    assert ("proxy" in stages) == (to != "db")


@pytest.mark.parametrize(
    ("overrides", "code"),
    [
        ({"containers.app.networks": ["bridge"]}, "UNKNOWN_TARGET"),
        ({"containers.app.calls[0].to": "localhost:1"}, "UNKNOWN_TARGET"),
        ({"containers.app.calls[0].to": "host-1:5442"}, "NOT_PUBLISHED"),
        ({"containers.app.calls[0].to": "db", "containers.db.node": "host-2"}, "NO_COMMON_NETWORK"),
        ({"load.posts.from": "outside", "load.posts.to": "db:5442"}, "NOT_PUBLISHED"),
    ],
)
def test_what_the_namespace_cannot_reach_is_refused(
    overrides: dict[str, object], code: str
) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(SCENARIO, overrides=overrides)

    assert [each.code for each in error.value.problems] == [code]


def test_host_network_is_reached_at_localhost_without_a_published_port() -> None:
    model = build_model(loads(UNPUBLISHED))

    (call,) = model.scenario.containers["app"].calls
    posts, reads = model.scenario.load.values()
    assert [each.to.name for each in (call, posts, reads)] == ["cache", "app", "cache"]
    assert trace(model, "host-1", reads.to) == trace(model, "host-1", "cache")


@pytest.mark.parametrize(
    "overrides",
    [
        {"containers.cache.node": "host-2"},
        {"containers.cache.networks": ["bridge"]},
        {"containers.app.calls[0].to": "localhost:5432"},
        {"containers.cache.image": "example/other", "containers.cache.software": "none"},
    ],
)
def test_unpublished_port_needs_one_container_that_can_have_it(overrides: dict) -> None:
    with pytest.raises(ScenarioError):
        loads(UNPUBLISHED, overrides=overrides)
