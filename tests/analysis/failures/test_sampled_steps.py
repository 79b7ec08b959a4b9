"""Samples of the steps of a drain or update, against all of them."""

from dataclasses import replace

import pytest

from netsim import Overrides
from netsim.analysis.experiment.case import Case, Extent
from netsim.analysis.experiment.step_sample import choose_step_sample
from netsim.analysis.failures.cases import list_drains
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.results.schema.failure_matrix import FailureCase
from netsim.results.schema.outcome import Outcome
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


def test_drain_of_many_small_services_visits_a_few_nodes_and_any_that_one_cannot_leave() -> None:
    tenants = "".join(f"  tenant{number}: {{}}\n" for number in range(60))
    pinned = "  ledger: {placement: {constraints: [node.hostname == app-37]}}\n"
    text = SWARM.replace("count: 16", "count: 40").replace("load: {", f"{tenants}{pinned}load: {{")
    model = build_model(loads(text))

    (sample,) = (choose_step_sample(model, case) for case in list_drains(model))

    assert (sample.steps, sample.all_steps, sample.is_additive) == (3, 41, False)
    assert {"edge-1", "app-37"} < set(sample.nodes)


@pytest.mark.parametrize(
    "values",
    [
        {f"{CALL}.to": "tasks.app", f"{CALL}.dns.cache": "true"},
        {f"{CALL}.to": "tasks.app", f"{CALL}.discovery": "60s"},
        {"services.app.restart_policy.max_attempts": "3"},
        {"load.users": "{from: outside, to: 'proxy:80', sessions: 10}"},
    ],
    ids=["kept address", "old task list", "counted attempts", "sessions"],
)
def test_sample_is_in_doubt_if_a_step_leaves_something_behind(values: dict[str, str]) -> None:
    assert {each.is_additive for each in choose(values) if each} == {False}


def simulate_both(label: str, **values: str):
    matrix = screen(SWARM, **values)
    whole = simulate(matrix, label)
    sampled = replace(whole, during=None)
    sampled.add(matrix.runner.decide(whole.peak.during(whole.case, Extent(is_sampled=True))))
    assert (sampled.row.method, sampled.row.result) == ("approximate", Outcome.RECOVERS)
    assert sampled.row.observed_s < 0.7 * whole.row.observed_s
    return sampled, whole


@pytest.mark.full
def test_sample_of_a_drain_agrees_with_all_steps() -> None:
    sampled, whole = simulate_both("drain")

    assert whole.row.failed.value > 500
    assert sampled.row.failed.value == pytest.approx(whole.row.failed.value, rel=0.25)


@pytest.mark.slow
@pytest.mark.sample("10s")
@pytest.mark.parametrize("startup", ["0s", "10s"])
def test_sample_stands_only_for_an_update_that_does_little_harm(startup: str) -> None:
    sampled, whole = simulate_both("update app", **{"services.app.image.startup_time": startup})

    assert sampled.figure_runs[0].needs_all_steps == (whole.row.failed.value > 150)


def test_failover_of_a_set_whose_members_are_all_drained_counts_once() -> None:
    members = {f"services.db{i}": "{}" for i in (1, 2, 3)}
    added = {**members, "replica_sets.db": "{members: [db1, db2, db3], failover: 5s}"}
    model = build_model(loads(SWARM, overrides=Overrides({"nodes.app.count": 30}, added)))

    drain = choose_step_sample(model, *list_drains(model))

    assert drain.share < 0.5
    assert drain.weights["db"] == 1
