"""After a change has moved tasks, a crash still tests the same problem."""

from __future__ import annotations

import pytest

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.failure_matrix import FailureCase

pytestmark = pytest.mark.slow

SWARM = """netsim: 1
duration: 1s
nodes: {manager: {role: manager}, worker: {count: 3}}
swarm:
  tasks: {worker-1: [web.1, api.1, db.1], worker-2: [web.2], worker-3: [api.2]}
services:
  web: {replicas: 2, ports: ["80:80"], calls: [{to: api}]}
  api: {replicas: 2, calls: [{to: db}]}
  db: {placement: {constraints: [node.hostname == worker-1]}}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
"""


def test_crash_does_not_move_to_the_node_of_another_pinned_service() -> None:
    no_fault = Runner().decide(Experiment(loads(SWARM)))
    row = FailureCase(kind="node", target="worker-3", services=("api", "web"))

    followed = find_same_case(Case(row, "worker-3"), no_fault.metrics.model, no_fault.records[0])

    assert followed.subject in ("worker-2", "worker-3")
