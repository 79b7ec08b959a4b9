"""Where tasks go when nodes join a running swarm. The counts were measured with Docker 28.5.2."""

import json
from typing import Any

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.rebalancing import list_rebalancing_notes
from netsim.report.messages import render
from netsim.scenario.schema.root import Scenario


def make_swarm(workers: int, **web: Any) -> Scenario:
    nodes = {"manager": {"role": "manager", "cores": 2}, "worker": {"count": workers, "cores": 2}}
    return loads(json.dumps({"netsim": 1, "nodes": nodes, "services": {"web": web}}))


@pytest.mark.parametrize(("old", "new", "counts"), [(12, 21, [7, 1, 1]), (8, 14, [4, 1, 1])])
def test_scaling_up_overfills_one_new_node(old: int, new: int, counts: list[int]) -> None:
    (note,) = list_rebalancing_notes(make_swarm(1, replicas=old), make_swarm(4, replicas=new))
    (web,) = note.params["uneven"]
    assert list(web.params["counts"]) == counts
    assert str(counts[0]) in render(note)


def test_new_nodes_stay_empty_without_new_replicas() -> None:
    (note,) = list_rebalancing_notes(make_swarm(1, replicas=6), make_swarm(2, replicas=6))
    assert list(note.params["absent"]) == list(note.params["movable"]) == ["web"]


def test_service_with_local_data_is_not_moved() -> None:
    swarms = (make_swarm(workers, replicas=3, storage="local") for workers in (1, 2))
    (note,) = list_rebalancing_notes(*swarms)
    assert not note.params["movable"]


@pytest.mark.parametrize(
    ("old", "changes"),
    [
        ({"replicas": 4}, {"replicas": 6}),
        ({"replicas": 6}, {"resources": {"limits": {"cpus": 1}}}),
        ({"replicas": 3, "resources": {"reservations": {"cpus": 2}}}, {}),
        ({"mode": "global"}, {}),
    ],
    ids=["added replicas", "rolling update", "pending task", "global"],
)
def test_no_note_if_the_new_node_gets_its_share(old: dict, changes: dict) -> None:
    assert not list_rebalancing_notes(make_swarm(1, **old), make_swarm(2, **old | changes))
