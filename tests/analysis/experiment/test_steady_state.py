"""The steady state of an autoscaled service has the replicas that Swarm can place."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.experiment.steady_state import to_steady_state
from netsim.analysis.loading import loads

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

    assert to_steady_state(scenario).services["web"].replicas == replicas


@pytest.mark.slow
def test_max_load_is_that_of_the_replicas_that_fit() -> None:
    summary = netsim.run(loads(AUTOSCALED), advice="quick", failure_matrix=False).summary

    assert 0.85 * 4 * 50 < summary.capacity.rps.value < 4 * 50
    assert "summary.replicas_that_fit" in [note.code for note in summary.notes]
