"""Variants of a scenario share results, and never one that depends on how they differ."""

from __future__ import annotations

import gc
import weakref
from dataclasses import replace

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.limits import check_limits
from netsim.network.model.entities import Model, cached_per_swarm
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.load_factor import scale_scenario_load
from netsim.scenario.schema.root import Scenario
from netsim.scenario.variants import cached_for_any_load, strip_run
from tools.examples import EXAMPLE_FILES

TEXT = """
netsim: 1
nodes: {node: {role: manager}}
services: {web: {ports: ["80:80"], replicas: 2}}
load: {users: {from: outside, to: "web:80", rate: 10/s}}
"""


def list_variants(scenario: Scenario) -> list[Scenario]:
    """Return a scenario at two loads, each with two durations."""
    scaled = [scale_scenario_load(scenario, factor) for factor in (1, 1, 2, 2)]
    return [
        each.model_copy(update={"duration": seconds * PS_PER_S})
        for each, seconds in zip(scaled, (10, 20, 10, 20), strict=True)
    ]


@pytest.mark.parametrize(
    ("read", "expected", "calculations"),
    [
        (lambda each: each.services["web"].replicas, [2, 2, 2, 2], 1),
        (lambda each: each.load["users"].rate.peak_per_s, [10, 10, 20, 20], 2),
        (lambda each: each.duration // PS_PER_S, [10, 20, 10, 20], 4),
    ],
    ids=["swarm", "load", "run"],
)
def test_function_runs_once_for_each_value_of_what_it_reads(
    read: object, expected: list[int], calculations: int
) -> None:
    results = []

    @cached_for_any_load
    def calculate(scenario: Scenario) -> object:
        assert callable(read)
        results.append(read(scenario))
        return results[-1]

    variants = list_variants(loads(TEXT))

    assert [calculate(each) for each in variants * 2] == expected * 2
    assert len(results) == calculations


def test_variants_with_other_workloads_share_what_reads_none() -> None:
    @cached_for_any_load
    def list_callees(scenario: Scenario) -> list[object]:
        return list(get_call_graph(scenario).calls)

    @cached_for_any_load
    def list_senders(scenario: Scenario) -> list[str]:
        return [edge.path[1] for edge in get_call_graph(scenario).list_edges_to("web")]

    scenario = loads(TEXT)
    renamed = scenario.with_workloads({"others": scenario.load["users"]})

    assert list_callees(scenario) is list_callees(renamed)
    assert (list_senders(scenario), list_senders(renamed)) == (["users"], ["others"])


def test_copy_of_an_edited_scenario_shares_nothing() -> None:
    scenario = loads(TEXT)
    before = strip_run(scenario)
    scenario.services["web"] = scenario.services["web"].replace(replicas=3)

    assert strip_run(scenario.model_copy()).services["web"].replicas == 3
    assert before.services["web"].replicas == 2


def test_models_share_only_with_the_same_swarm_and_measurements() -> None:
    @cached_per_swarm
    def describe(model: Model) -> tuple[int, int]:
        return len(model.down_nodes), len(model.measured_connects)

    model = build_model(loads(TEXT))
    down = replace(model, down_nodes=frozenset({"node-1"}))
    measured = replace(model, measured_connects={("users",): 1.0})

    assert [describe(each) for each in (model, down, measured)] == [(0, 0), (1, 0), (0, 1)]


def test_results_end_with_their_variants() -> None:
    model = build_model(loads(TEXT))
    check_limits(model)
    reduction = weakref.ref(strip_run(model.scenario))

    del model
    gc.collect()
    gc.collect()  # The first pass frees what the weak dictionaries' keys refer to.

    assert reduction() is None


@pytest.mark.slow
@pytest.mark.sample(every=8)
@pytest.mark.parametrize("name", sorted(EXAMPLE_FILES))
def test_shared_limits_and_demand_equal_those_of_a_variant_alone(name: str) -> None:
    file = EXAMPLE_FILES[name]
    first = build_model(netsim.load(file), audit=True)
    shared = [replace(first, scenario=each) for each in list_variants(first.scenario)]
    together = [(check_limits(each), compute_demand(each)) for each in shared]

    fresh = build_model(netsim.load(file), audit=True)
    alone = replace(fresh, scenario=list_variants(fresh.scenario)[-1], is_mutable=True)

    assert together[-1] == (check_limits(alone), compute_demand(alone))
