"""Which cases the failure matrix has, in which order, and which runs they use."""

from __future__ import annotations

from itertools import islice
from typing import Any

import pytest

from netsim.analysis.experiment.case import Case
from netsim.analysis.failures.cases import list_cases, list_node_failures
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.simulation.run import simulate
from tests.analysis.failures.scenarios import SHOP, run_without_recommendations
from tests.results.made_up import make_run


def get_cases(overrides: dict[str, Any] | None = None) -> list[Case]:
    return list_cases(build_model(loads(SHOP, overrides=overrides or {})), make_run())


def list_node_classes(overrides: dict[str, Any] | None = None) -> set[tuple[str, ...]]:
    rows = (case.description for case in get_cases(overrides))
    return {(row.target, *row.equivalent) for row in rows if row.kind == "node"}


def test_nodes_with_the_same_role_and_tasks_are_one_case() -> None:
    managers = ("manager-1", "manager-2", "manager-3")

    assert list_node_classes() == {
        ("worker-1",),
        ("worker-2", "worker-3"),
        managers,
        ("leader", *managers),
    }


def test_pairs_cover_every_combination_of_classes() -> None:
    run = run_without_recommendations()

    cases = list_node_failures(run.model, run.records[0], 2, with_followers=False)

    assert sorted(case.nodes for case in cases) == [
        ("manager-1", "manager-2"),
        ("manager-1", "worker-1"),
        ("manager-1", "worker-2"),
        ("worker-1", "worker-2"),
        ("worker-2", "worker-3"),
    ]


def test_only_manager_is_always_the_leader() -> None:
    classes = list_node_classes({"nodes.manager.count": "1"})

    assert classes == {("worker-1",), ("worker-2", "worker-3"), ("leader", "manager-1")}


@pytest.mark.slow
@pytest.mark.parametrize("target", ["leader", "manager-1"])
def test_election_follows_only_the_crash_of_the_leader(target: str) -> None:
    run = run_without_recommendations()
    (case,) = (c for c in list_cases(run.model, run.records[0]) if c.description.target == target)
    unloaded = run.scenario.model_copy(update={"load": {}, "duration": 40 * PS_PER_S})
    scenario = case.add_to(unloaded, PS_PER_S)
    model = build_model(scenario)

    records = [simulate(scenario, model, 1, k) for k in islice(case.iter_run_indexes(model, 1), 5)]

    elections = [record.failovers[0]["leader_elected_s"] is not None for record in records]
    assert elections == [target == "leader"] * 5


def test_update_deploys_a_new_image_with_the_same_startup_time() -> None:
    scenario = loads(SHOP, overrides={"services.db.image.startup_time": "7s"})
    (case,) = (c for c in get_cases() if c.label == "update db")

    image = case.add_to(scenario, 0).operations[0].update["db"]["image"]

    assert image.startup_time == 7 * PS_PER_S
    assert image.name != scenario.services["db"].image.name
