"""The cases of a swarm, their lost data and their runs, all without a simulation."""

from __future__ import annotations

import pytest

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.maintenance import estimate_failover_s
from netsim.analysis.failures.cases import (
    list_cases,
    list_drains,
    list_external_outages,
)
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.failures.screening import Screener
from netsim.analysis.failures.zero_failure import count_lossless_runs, count_zero_failure_runs
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model
from tests.analysis.failures.scenarios import PINNED_DB, SHOP
from tests.results.made_up import make_run


def build_shop(values: dict[str, str]) -> Model:
    return build_model(loads(SHOP, overrides=values))


def find_case(model: Model, label: str) -> Case:
    cases = list_cases(model, make_run()) + list_drains(model)
    return next(case for case in cases if case.label == label)


@pytest.mark.parametrize(
    ("values", "losing"), [({}, {"crash worker-1", "drain worker-1"}), (PINNED_DB, set())]
)
def test_store_loses_its_data_only_if_it_moves(values: dict[str, str], losing: set[str]) -> None:
    model = build_shop(values | {"services.db.storage": "local"})
    screener = Screener(model, compute_demand(model))

    cases = list_cases(model, make_run()) + list_drains(model)

    assert {case.label for case in cases if screener.predict(case).lost_data} == losing


def test_survivors_have_the_tasks_of_the_crashed_node() -> None:
    model = build_shop({})

    swarm = Screener(model, compute_demand(model)).build_survivors(
        find_case(model, "crash worker-1")
    )

    assert sorted(map(len, swarm.services.values())) == [1, 3]
    assert {task.node.name for task in swarm.tasks.values()} == {"worker-2", "worker-3"}


def test_crash_follows_a_task_that_a_change_has_moved() -> None:
    case = find_case(build_shop(PINNED_DB), "crash worker-1")
    moved = build_shop({"services.db.placement.constraints": "[node.hostname == worker-3]"})

    assert find_same_case(case, moved, make_run()).nodes == ("worker-3",)


@pytest.mark.parametrize(
    ("timeout", "workers", "outage_s"),
    [("1s", 8, 30), ("20s", 8, 60), ("1d", 800, 120), ("1d", 9999, 30)],
)
def test_external_outage_lasts_three_times_until_calls_give_up_or_fill_their_workers(
    timeout: str, workers: int, outage_s: int
) -> None:
    """At 20 req/s, calls that hang take 800 workers in 40 s."""
    values = {"external": "{pay: {}}", "services.db.work.workers": str(workers)}
    calls = f"[{{to: pay, timeout: {timeout}}}]"

    (case,) = list_external_outages(build_shop(values | {"services.db.calls": calls}))

    assert (case.subject, case.description.duration_s) == ("pay", outage_s)


def test_crash_of_the_leader_adds_an_election_and_a_second_grace_period() -> None:
    """SwarmKit waits for three heartbeats of 5 s, and Raft for ten ticks of 1 s."""
    scenario = loads(SHOP)
    web = scenario.services["web"]

    leader_s, follower_s = (estimate_failover_s(scenario, web, has_leader=x) for x in (True, False))

    assert leader_s - follower_s == pytest.approx(15 + 10)
    assert 15 + 5 < follower_s < 25


def test_crash_gets_runs_until_it_has_likely_hit_a_kept_connection() -> None:
    """The only channel to db misses a node with one of its two tasks in 2^-5 < 5% of five runs."""
    values = {
        "services.db.replicas": "2",
        "services.web.replicas": "1",
        "services.web.calls[0].connection": "{pool: 1, streams: 100}",
    }
    model = build_shop(values)
    node = next(x for x in model.placement["db"] if x not in model.placement["web"])

    assert count_zero_failure_runs(model, find_case(model, f"crash {node}")) == 5


@pytest.mark.parametrize(("affordable", "runs"), [(100, 8), (5, 5), (1, 3)])
def test_each_batch_of_a_costly_update_counts_as_a_trial(affordable: int, runs: int) -> None:
    model = build_shop({})

    assert count_lossless_runs(model, find_case(model, "update web"), 8, affordable) == runs
