"""A large routing mesh starts with rotated lists, which must choose as advanced ones do."""

import pytest

from netsim.simulation.dataplane.driver import round_robins
from tests.simulation.controlplane.swarms import simulate_runs

SWARM = """
netsim: 1
duration: 2s
nodes: {node: {role: manager, count: 5, cores: 4}}
services: {web: {replicas: 120, ports: ["80:80"], work: {cpu: 1ms}}}
load: {users: {from: outside, to: "web:80", rate: 40/s, connection: new}}
"""


@pytest.mark.slow
def test_each_task_gets_the_same_requests(monkeypatch):
    def count_requests():
        (record,) = simulate_runs(SWARM, 1)
        return {name: task.requests for name, task in record.endpoints["web"].tasks.items()}

    advanced = count_requests()
    monkeypatch.setattr(round_robins, "MAX_SKIPPED_DESTINATIONS", 0)

    assert count_requests() == advanced
    assert 0 < sum(map(bool, advanced.values())) < 120
