"""A default that decides a part of the answer is listed, with the result of its other value."""

from __future__ import annotations

from typing import get_args

import pytest

import netsim
from netsim.analysis.answer import plan
from netsim.analysis.answer.defaults.table import DEFAULTS
from netsim.analysis.answer.other_values import OTHER_VALUES
from netsim.analysis.answer.thresholds import THRESHOLDS
from netsim.analysis.inputs.loading import loads
from netsim.report.text.terminal import render_run
from netsim.results.schema.summary import DecisiveDefault, DefaultName
from tests.analysis.experiments import set_allowances

#: Traefik keeps sending requests to a task that has exited (traefik/traefik#1480).
UPDATE = """
netsim: 1
duration: 40s
runs: 2
nodes: {manager: {role: manager}, worker: {count: 2}}
networks: {front: {}}
services:
  traefik:
    image: traefik
    ports: ["80:80"]
    networks: [front]
    placement: {constraints: [node.role == manager]}
    calls: [{to: whoami}]
  whoami: {image: example/whoami, replicas: 2, networks: [front], work: {cpu: 2ms}}
load: {users: {from: outside, to: "traefik:80", rate: 10/s}}
operations: [{at: 5s, update: {whoami: {force: true}}}]
"""
PING_PONG = """
netsim: 1
duration: 200ms
warmup: 100ms
runs: 2
nodes: {box: {count: 2}}
containers: {server: {node: box-1, ports: ["80:80"]}, client: {node: box-2}}
load: {ping: {from: client, to: "box-1:80", users: 1, response_size: 1B, connection: {pool: 1}}}
"""
CRASH = """
netsim: 1
duration: 30s
runs: 2
nodes: {manager: {role: manager}, worker: {count: 2}}
networks: {app: {}}
services:
  web:
    networks: [app]
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    calls: [{to: api}]
  api: {mode: global, networks: [app], work: {cpu: 2ms}}
load: {users: {from: outside, to: "web:80", rate: 20/s, timeout: 1s}}
faults: [{at: 2s, crash: worker-1}]
"""
STOP_KEY = "services.whoami.image.shutdown_time"
CHECK_KEY = "outside.load_balancer.healthcheck"
POOL_KEY = "services.web.calls[0].connection.min_size"


@pytest.fixture
def _only_other_values(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(plan, "STEPS", (THRESHOLDS, OTHER_VALUES))


def index_defaults(result: netsim.Result) -> dict[str, DecisiveDefault]:
    return {each.path: each.default for each in result.summary.assumptions if each.default}


def test_each_default_has_one_row() -> None:
    assert [each.name for each in DEFAULTS] == list(get_args(DefaultName))


@pytest.mark.full
@pytest.mark.parametrize(
    ("text", "overrides", "keys"),
    [
        (UPDATE, {}, {STOP_KEY}),
        (UPDATE, {STOP_KEY: "never"}, set()),
        (UPDATE, {"operations": None}, set()),
        (UPDATE, {"operations": "[{at: 5s, scale: {whoami: 3}}]"}, set()),
        (UPDATE, {"operations": "[{at: 5s, scale: {whoami: 1}}]"}, {STOP_KEY}),
        (CRASH, {}, {CHECK_KEY, POOL_KEY}),
        (CRASH, {CHECK_KEY: "none", "services.web.calls[0].timeout": "1s"}, set()),
        (PING_PONG, {}, {"nodes.box.profile"}),
        (PING_PONG, {"nodes.box.profile": "stock"}, set()),
    ],
    ids=range(9),
)
def test_unwritten_key_is_named_without_a_further_run(
    text: str, overrides: dict[str, object], keys: set[str]
) -> None:
    result = netsim.run(loads(text, overrides=overrides), effort="verdict")

    assert set(index_defaults(result)) == keys
    assert result.summary.trials == 0
    assert all(key in render_run(result) for key in keys)


@pytest.mark.full
def test_outage_that_never_ends_does_not_name_the_pool() -> None:
    text = """
netsim: 1
duration: 2s
runs: 2
nodes: {box: {count: 2}}
networks: {app: {driver: bridge}}
containers:
  front: {node: box-1, networks: [app], ports: ["80:80"], calls: [{to: game}]}
  game: {node: box-1, networks: [app]}
load: {users: {from: outside, to: "box-1:80", rate: 20/s, timeout: 2s}}
"""
    result = netsim.run(loads(text), effort="verdict", failure_matrix=True)
    assert "open_connections" not in {each.name for each in index_defaults(result).values()}


@pytest.mark.full
def test_updates_in_the_matrix_name_the_reaction_to_sigterm() -> None:
    scenario = loads(UPDATE, overrides={"operations": None, "duration": "5s"})
    result = netsim.run(scenario, effort="verdict", failure_matrix=True)
    assert index_defaults(result)[STOP_KEY].decides == "failure_matrix"


@pytest.mark.full
@pytest.mark.usefixtures("_only_other_values")
@pytest.mark.parametrize(("text", "key"), [(UPDATE, STOP_KEY), (CRASH, CHECK_KEY)], ids=range(2))
def test_other_value_gives_what_a_run_with_it_gives(text: str, key: str) -> None:
    default = index_defaults(netsim.run(loads(text), effort="quick"))[key]

    plain = netsim.run(loads(text, overrides={key: default.alternatives[0]}), effort="verdict")

    assert default.result is not None
    assert default.result.with_alternative == pytest.approx(plain.failovers[0].failed_requests)
    assert default.result.with_alternative > default.result.with_default


@pytest.mark.slow
@pytest.mark.usefixtures("_only_other_values")
def test_tuned_hosts_approach_a_published_latency() -> None:
    """A qperf test between containers on two physical machines gave 40 µs."""
    result = index_defaults(netsim.run(loads(PING_PONG), effort="quick"))[
        "nodes.box.profile"
    ].result
    assert result is not None
    assert result.with_alternative < 40e-6 < result.with_default


@pytest.mark.slow
@pytest.mark.usefixtures("_only_other_values")
def test_default_whose_other_value_changes_nothing_is_dropped() -> None:
    """The load has not started when the task is stopped."""
    changes = {"operations": "[{at: 1s, scale: {whoami: 1}}]", "load.users.start": "30s"}
    scenario = loads(UPDATE, overrides=changes)
    assert STOP_KEY in index_defaults(netsim.run(scenario, effort="verdict"))
    assert not index_defaults(netsim.run(scenario, effort="quick"))


@pytest.mark.slow
@pytest.mark.usefixtures("_only_other_values")
def test_expensive_alternative_is_only_named(monkeypatch: pytest.MonkeyPatch) -> None:
    set_allowances(monkeypatch, cheap_step_s=0.001)
    result = netsim.run(loads(UPDATE), effort="quick")
    assert index_defaults(result)[STOP_KEY].result is None
    assert not result.summary.skipped_steps
