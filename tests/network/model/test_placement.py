"""Tests of the initial placement: what Swarm may choose, and the typical choice among that."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Sequence

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model, reuse_model
from netsim.network.model.deployments import get_deployments
from netsim.simulation.run import simulate
from tests.network.limits.helpers import find_limits, model_of

#: The two busy services use 1.4 CPUs each, so they overload a node that they share.
SERVICES = (
    "  web: {ports: ['80:80'], work: {cpu: 14ms}, calls: [{to: db}]}\n",
    "  db: {work: {cpu: 14ms}}\n",
    "  cron: {}\n",
    "  backup: {}\n",
)
THREE_NODES = """nodes: {node: {role: manager, count: 3, cores: 2}}
load: {users: {from: outside, to: 'web:80', rate: 100/s}}
services:
"""
TWO_BUSY = THREE_NODES + "".join(SERVICES)
LISTED = "swarm: {tasks: {node-1: [cron.1], node-2: [], node-3: [web.1, db.1]}}\n"


def pick_next(picks: Iterator[int], tied: Sequence[int]) -> int:
    return next(picks) % len(tied)


@pytest.mark.slow
def test_order_of_services_does_not_change_the_placement() -> None:
    placements = [
        model_of(THREE_NODES + "".join(order)).placement
        for order in itertools.islice(itertools.permutations(SERVICES), 0, None, 5)
    ]
    assert all(each == placements[0] for each in placements)
    assert placements[0]["web"] != placements[0]["db"]


def test_rare_placement_is_not_chosen_even_if_callers_first_gives_it() -> None:
    """In call order, the first and the fourth service share a node. That has a chance of 1 in 6."""
    services = """  web: {ports: ['80:80'], work: {cpu: 14ms}, calls: [{to: a}, {to: b}, {to: db}]}
  a: {work: {cpu: 10us}}
  b: {work: {cpu: 10us}}
"""
    model = model_of(THREE_NODES + services + SERVICES[1])
    in_order = get_deployments(model.scenario, model.nodes.values()).deploy_in_order(
        ["web", "a", "b", "db"]
    )
    assert in_order.nodes["web"] == in_order.nodes["db"]
    assert model.placement["web"] != model.placement["db"]


def test_samples_include_the_placements_of_four_real_deployments() -> None:
    """The tasks on four nodes of a real swarm, regardless of which node had which."""
    measured = ["ad a bc c", "b c ac ad", "ab c c ad", "c ac d ab"]
    model = model_of(
        "nodes: {n: {role: manager, count: 4}}\n"
        "services: {a: {replicas: 2}, b: {}, c: {replicas: 2}, d: {}}\n"
    )
    sampled = set()
    for each in map(get_deployments(model.scenario, model.nodes.values()).sample, range(100)):
        tasks = ("".join(x for x in "abcd" if node in each.nodes[x]) for node in model.nodes)
        sampled.add(tuple(sorted(tasks)))
    assert {tuple(sorted(each.split())) for each in measured} <= sampled


DRAINED = """nodes: {boss: {count: 3, role: manager, availability: drain}, app: {count: 2}}
services: {web: {replicas: 4}, agent: {mode: global}}
"""


def test_drained_nodes_get_no_tasks() -> None:
    placement = model_of(DRAINED).placement

    assert sorted(placement["web"]) == ["app-1", "app-1", "app-2", "app-2"]
    assert sorted(placement["agent"]) == ["app-1", "app-2"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operations", "nodes"), [("", {"app-2"}), ("{at: 1s, activate: boss-1}", {"app-2", "boss-1"})]
)
def test_replacements_avoid_drained_nodes_until_these_are_activated(
    operations: str, nodes: set[str]
) -> None:
    text = f"netsim: 1\n{DRAINED}faults: [{{at: 5s, crash: app-1}}]\noperations: [{operations}]"
    scenario = loads(text)

    record = simulate(scenario, build_model(scenario), 1, 0, None, None)

    assert set(record.final_services["web"].nodes) == nodes
    assert set(record.final_services["agent"].nodes) == nodes


def test_listed_tasks_stay_and_others_go_to_the_emptiest_node() -> None:
    assert model_of(LISTED + TWO_BUSY).placement == {
        "web": ("node-3",),
        "db": ("node-3",),
        "cron": ("node-1",),
        "backup": ("node-2",),
    }
    assert not find_limits(LISTED + TWO_BUSY, "placement-not-kept")


@pytest.mark.parametrize(
    "text",
    [
        LISTED + TWO_BUSY.replace("count: 3", "count: 5"),
        LISTED.replace("cron.1", "typo.1") + TWO_BUSY,
        LISTED
        + TWO_BUSY.replace(
            "cron: {}", "cron: {placement: {constraints: [node.hostname == node-2]}}"
        ),
    ],
    ids=["other nodes", "unknown service", "constraint"],
)
def test_listed_tasks_that_are_not_kept_are_reported(text: str) -> None:
    assert len(find_limits(text, "placement-not-kept")) == 1


def test_task_that_fits_only_if_it_comes_first_is_placed_and_reported() -> None:
    text = """nodes: {n: {role: manager, count: 2, cores: 1}}
services:
  app: {resources: {reservations: {cpus: 1}}}
  db: {resources: {reservations: {cpus: 1}}, placement: {constraints: [node.hostname == n-1]}}
"""
    assert model_of(text).placement == {"app": ("n-2",), "db": ("n-1",)}
    assert [each.where for each in find_limits(text, "placement-order")] == ["db"]


@pytest.mark.parametrize(
    ("overrides", "is_reused"),
    [
        ({"load.users.rate": "40/s", "load.more.rate": "2/s", "duration": "3s"}, True),
        ({"faults": "[{at: 1s, crash: node-1}]"}, True),
        ({"services.db.replicas": 2}, False),
        ({"load.users.from": "cron"}, False),
        ({"load.more.rate": "50/s"}, False),
    ],
)
def test_model_is_reused_only_if_building_it_again_gives_the_same(
    overrides: dict[str, object], *, is_reused: bool
) -> None:
    text = "netsim: 1\n" + TWO_BUSY.replace(
        "load: {", "load: {more: {from: cron, to: db, rate: 5/s}, "
    )
    model = build_model(loads(text))
    variant = loads(text, overrides=overrides)
    reused = reuse_model(model, variant)
    assert (reused is not None) == is_reused
    if reused:
        assert reused.scenario is variant
        assert reused.tasks == build_model(variant).tasks
