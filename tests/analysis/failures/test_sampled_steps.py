"""Samples of the steps of a drain or update, against all of them."""

from dataclasses import replace

import pytest

from netsim.analysis.experiment.case import Case, Extent
from netsim.analysis.experiment.step_sample import choose_step_sample
from netsim.analysis.failures.cases import list_drains
from netsim.analysis.loading import loads
from netsim.network.build import build_model
from netsim.results.schema.failure_matrix import FailureCase
from tests.analysis.failures.test_light_rows import screen, simulate

SWARM = """
netsim: 1
duration: 2s
warmup: 1s
nodes:
  manager: {role: manager, availability: drain}
  edge: {labels: {tier: edge}}
  app: {count: 16}
outside: {load_balancer: {nodes: edge}}
services:
  proxy:
    ports: ["80:80"]
    placement: {constraints: [node.labels.tier == edge]}
    image: {shutdown_time: 1s}
    calls: [{to: app, connection: new, timeout: 1s}]
  app:
    replicas: 32
    placement: {constraints: [node.labels.tier != edge]}
    update_config: {parallelism: 2}
    image: {startup_time: 3s, shutdown_time: 1s}
load: {users: {from: outside, to: "proxy:80", rate: 200/s, connection: new, timeout: 2s}}
"""
UPDATE = Case(FailureCase(kind="update", target="app"), "app")
CALL = "services.proxy.calls[0]"


def choose(values: dict[str, str]):
    model = build_model(loads(SWARM, overrides=values))
    return [choose_step_sample(model, case) for case in (UPDATE, *list_drains(model))]


def test_sample_has_a_fifth_of_the_batches_and_some_nodes_of_each_kind() -> None:
    update, drain = choose({})

    assert (update.steps, update.all_steps, update.tasks) == (4, 16, 8)
    assert drain.nodes == ("edge-1", "app-1", "app-2", "app-3", "app-4")
    assert (drain.weights["proxy"], drain.weights["app"]) == (1, 4)


@pytest.mark.parametrize(
    "values",
    [
        {f"{CALL}.to": "tasks.app", f"{CALL}.dns.cache": "true"},
        {f"{CALL}.to": "tasks.app", f"{CALL}.discovery": "60s"},
        {"services.app.restart_policy.max_attempts": "3"},
        {"load.browsers": "{from: outside, to: 'proxy:80', sessions: 10}"},
    ],
    ids=["kept address", "old task list", "counted attempts", "sessions"],
)
def test_event_runs_whole_if_a_step_leaves_something_behind(values: dict[str, str]) -> None:
    assert choose(values) == [None, None]


@pytest.mark.slow
@pytest.mark.sample("update app")
@pytest.mark.parametrize("label", ["update app", "drain"])
def test_sample_agrees_with_all_steps(label: str) -> None:
    matrix = screen(SWARM)
    whole = simulate(matrix, label)
    sampled = replace(whole, during=None)

    sampled.add(matrix.runner.decide(whole.peak.during(whole.case, Extent(is_sampled=True))))

    row = sampled.row
    assert (row.method, row.result) == ("approximate", whole.row.result)
    assert row.observed_s < 0.7 * whole.row.observed_s
    assert whole.row.failed.value > 500
    assert row.failed.value == pytest.approx(whole.row.failed.value, rel=0.25)
