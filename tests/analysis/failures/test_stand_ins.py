"""A swarm with more classes of events than its budget has room for."""

from __future__ import annotations

import json

import pytest

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.alike import number_designs
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.refinement import MatrixRefinement
from netsim.analysis.failures.requested import simulate_in_full
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.summary import Summary
from netsim.scenario.replace import replace_values
from tests.analysis.experiments import allow

TENANTS = 6


def write_tenants(**last):
    """Each tenant has less load than the one before. `last` changes the last one's call."""
    services = {}
    load = {}
    for n in range(TENANTS):
        call = {"to": f"db{n}", "timeout": "1s"} | (last if n == TENANTS - 1 else {})
        services[f"web{n}"] = {"replicas": 2 + n % 2, "ports": [f"{80 + n}:80"], "calls": [call]}
        services[f"db{n}"] = {"image": {"startup_time": "3s", "shutdown_time": "1s"}}
        users = {"from": "outside", "to": f"web{n}:{80 + n}", "rate": f"{60 - 8 * n}/s"}
        load[f"users{n}"] = users | {"timeout": "2s", "connection": {"pool": 20 - n}}
    nodes = {"node": {"role": "manager", "count": 3}}
    keys = {"netsim": 1, "duration": "2s", "runs": 1, "nodes": nodes}
    rates = {"availability": {"update": {"every": "1d"}}}
    return loads(json.dumps(keys | rates | {"services": services, "load": load}))


def test_copies_of_a_stack_have_one_design_whatever_their_size_and_load():
    designs = number_designs(write_tenants())

    assert len(set(designs.values())) == 2


@pytest.mark.parametrize("setting", [{"retries": 2}, {"connection": "new"}, {"optional": True}])
def test_another_setting_of_a_call_gives_its_callee_another_design(setting):
    designs = number_designs(write_tenants(**setting))

    assert designs["db0"] == designs["db1"] != designs[f"db{TENANTS - 1}"]


@pytest.mark.parametrize(
    ("key", "value"),
    [("resources.limits.cpus", 0.5), ("work.workers", 3), ("image.size", 2 * 10**9)],
)
def test_any_key_that_is_not_listed_gives_another_design(key, value):
    scenario = replace_values(write_tenants(), {("services", "db1", *key.split(".")): value})

    designs = number_designs(scenario)

    assert designs["db0"] == designs["db2"] != designs["db1"]


def test_members_of_a_replica_set_never_stand_for_each_other():
    members = ["redis-a", "redis-b", "redis-c"]
    keys = {
        "netsim": 1,
        "nodes": {"node": {"role": "manager", "count": 3}},
        "services": {name: {"image": "redis:7"} for name in members},
        "replica_sets": {"cache": {"software": "sentinel", "members": members}},
    }

    assert len(set(number_designs(loads(json.dumps(keys))).values())) == len(members)


@pytest.mark.slow
def test_update_without_a_run_has_that_of_a_busier_copy_as_its_stand_in():
    runner = Runner(allowances=allow(rows_s=0))
    base = Experiment(write_tenants(optional=True))
    matrix = FailureMatrix(runner, base, runner.decide(base), only_updates=True)
    MatrixRefinement(matrix)

    simulate_in_full(matrix, matrix.list_shown())

    summary = matrix.add_to(Summary())
    rows = {row.target: row for row in summary.failure_matrix}
    members = [name for row in rows.values() for name in (row.target, *row.equivalent)]
    assert sorted(members) == sorted(base.system.services)
    assert {row.method for row in rows.values()} == {"simulated"}
    assert rows["db0"].equivalent == ("db1", "db2", "db3")
    assert rows["db0"].failed.value > 100
    assert rows[f"db{TENANTS - 1}"].failed.value == 0
    # The run of another tenant's update says nothing of this one's downtime.
    assert summary.availability["users0"].value is not None
    assert summary.availability["users1"].value is None
