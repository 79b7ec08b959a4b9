"""The steady state of an autoscaled service follows its rule and the room on the nodes."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from tests.analysis.experiments import hold

# A host-mode port allows one task on each of the four nodes. A task serves 50 req/s.
AUTOSCALED = """
netsim: 1
duration: 20s
nodes: {node: {role: manager, count: 4}}
services:
  web:
    ports: [{published: 80, target: 80, mode: host}]
    autoscale: {max: 9, target: {requests: 30/s}}
    work: {io_wait: 20ms, workers: 1}
load:
  users: {from: outside, to: "web:80", rate: 20/s, connection: new}
"""


@pytest.mark.parametrize(("most", "replicas"), [(3, 3), (4, 4), (5, 4), (9, 4)])
def test_autoscaler_stops_at_its_maximum_or_when_the_nodes_are_full(
    most: int, replicas: int
) -> None:
    scenario = loads(AUTOSCALED, overrides={"services.web.autoscale.max": most})

    assert hold(scenario, 100).loaded.services["web"].replicas == replicas


@pytest.mark.full
def test_max_load_is_that_of_the_replicas_that_fit() -> None:
    summary = netsim.run(loads(AUTOSCALED), effort="quick", failure_matrix=False).summary

    assert 0.85 * 4 * 50 < summary.capacity.rps.value < 4 * 50
    assert "summary.below_autoscale_max" in [note.code for note in summary.notes]


@pytest.mark.parametrize(
    ("target", "rps", "replicas"),
    [
        ("{requests: 30/s}", 20, 1),
        ("{requests: 30/s}", 70, 3),
        ("{requests: 30/s}", 200, 4),  # Seven are wanted.
        ("{workers: 50%}", 70, 3),  # 70 req/s x 20 ms keep 1.4 workers busy.
    ],
)
def test_replicas_follow_the_current_load(target: str, rps: int, replicas: int) -> None:
    changes = {"services.web.autoscale.target": target, "load.users.rate": f"{rps}/s"}

    assert hold(loads(AUTOSCALED, overrides=changes)).loaded.services["web"].replicas == replicas


@pytest.mark.full
def test_target_beyond_the_capacity_of_a_task_does_not_pass() -> None:
    """After the run, the rule goes down to two tasks, which serve 100 of 130 req/s."""
    changes = {
        "services.web.replicas": 4,
        "services.web.autoscale": "{max: 4, target: {requests: 70/s}, interval: 2m}",
        "load.users.rate": "130/s",
    }

    result = netsim.run(loads(AUTOSCALED, overrides=changes), effort="quick", failure_matrix=False)

    assert result.status != "pass"
    assert result.summary.capacity.rps.low < 100
    assert result.summary.capacity.rps.high > 100
    assert result.summary.capacity.rps.value == pytest.approx(100, rel=0.05)


@pytest.mark.full
def test_removed_tasks_are_not_an_imbalance() -> None:
    scenario = loads(AUTOSCALED, overrides={"services.web.replicas": 4, "duration": "120s"})

    assert not netsim.run(scenario, runs=1, effort="verdict").summary.slowdowns


@pytest.mark.full
def test_update_at_a_low_load_stops_the_only_task() -> None:
    scenario = loads(AUTOSCALED, overrides={"services.web.image.startup_time": "5s"})

    rows = netsim.run(scenario, effort="verdict", failure_matrix=True).summary.failure_matrix

    (update,) = (row for row in rows if row.kind == "update")
    assert update.cause.code == "single_replica"
    assert update.failed_requests.value > 5 * 20


@pytest.mark.parametrize(
    ("connection", "replicas"), [("{pool: 50}", 1), ("{pool: 50, max_age: 9s}", 3)]
)
def test_new_replicas_do_not_count_if_connections_stay_on_the_first(
    connection: str, replicas: int
) -> None:
    changes = {"load.users.connection": connection, "load.users.rate": "70/s"}

    assert hold(loads(AUTOSCALED, overrides=changes)).loaded.services["web"].replicas == replicas
