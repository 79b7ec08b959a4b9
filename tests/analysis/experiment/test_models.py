"""Trials reuse the packet routes of earlier ones only where those are the same."""

from __future__ import annotations

import numpy as np
import pytest

from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand.compute import compute_demand
from netsim.results.records.run_record import WorkloadRecord
from netsim.scenario.overrides import Overrides
from netsim.simulation.runner.models import ModelCache
from tests.analysis.experiments import decide

pytestmark = pytest.mark.slow

SCENARIO = """netsim: 1
duration: 1s
warmup: 0s
nodes: {node: {count: 2, role: manager}}
services: {web: {ports: ['80:80']}}
load: {users: {from: outside, to: 'web:80', rate: 50/s, response_size: 20KiB}}
"""


def simulate_last(*variants: dict[str, str]) -> WorkloadRecord:
    """Simulate the variants in turn with one runner, and return the requests of the last one."""
    runner = Runner()
    records = [
        runner.decide(Experiment(loads(SCENARIO, overrides=each))).records[0] for each in variants
    ]
    return records[-1].workloads["users"]


@pytest.mark.full
@pytest.mark.parametrize(
    "change",
    [
        {"load.users.rate": "70/s"},
        {"services.web.work.cpu": "2ms"},
        {"services.web.replicas": "3"},
        {"nodes.node.nic.mtu": "1200"},
    ],
)
def test_trial_does_not_depend_on_earlier_trials(change: dict[str, str]) -> None:
    alone = simulate_last(change)
    after_another = simulate_last({}, change)

    assert np.array_equal(alone.components_ps, after_another.components_ps)


def test_demand_does_not_depend_on_the_models_that_share_its_routes() -> None:
    models = ModelCache()
    first = models.get(loads(SCENARIO))
    compute_demand(first)
    changes = {
        "services.web.replicas": "3",
        "load.users.response_size": "1KiB",
        "load.users.connection": "{pool: 2}",
    }
    for key, value in changes.items():
        scenario = loads(SCENARIO, overrides={key: value})

        assert models.get(scenario).packet_routes is first.packet_routes
        assert compute_demand(models.get(scenario)) == compute_demand(build_model(scenario))


def test_sessions_can_be_the_main_users_of_a_conntrack_table() -> None:
    sessions = "{from: outside, to: 'web:80', sessions: 200}"
    overrides = Overrides(set={"load.users.connection": "{pool: 1}"}, add={"load.b": sessions})
    scenario = loads(SCENARIO, overrides=overrides)

    trial = get_trial(decide(scenario))

    assert ("conntrack", "b") in [(c.cause_code, c.owner_name) for c in trial.bottleneck_candidates]
