"""Tests of CPU limits above the CPU count of a node."""

from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import load
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from netsim.scenario.overrides import Overrides
from tests.network.limits.helpers import find_limit, find_limits, usage

SCENARIO = """nodes: {small: {role: manager, cores: 2}, large: {cores: 8}}
services: {web: {replicas: 2, resources: {limits: {cpus: %s}}, placement: {constraints: [%s]}}}
"""


def test_limit_above_the_cpus_of_the_smallest_node_is_a_risk() -> None:
    limit = find_limit(SCENARIO % (2.5, ""), "cpu.limit")

    assert usage(limit) == (2.5, 2, "risk")
    assert limit.detail.params["node"] == "small-1"


@pytest.mark.parametrize(("cpus", "constraint"), [(2, ""), (8, "node.role == worker")])
def test_limit_may_equal_the_cpus_of_the_nodes_in_use(cpus: int, constraint: str) -> None:
    assert find_limits(SCENARIO % (cpus, constraint), "cpu.limit") == []


@pytest.mark.parametrize(("nodes", "count"), [(None, 0), ("3x4", 1)])
def test_only_a_known_node_size_is_checked(nodes: str | None, count: int, tmp_path: Path) -> None:
    stack = tmp_path / "stack.yml"
    stack.write_text("services: {web: {image: nginx, deploy: {resources: {limits: {cpus: '6'}}}}}")

    limits = check_limits(build_model(load(stack, Overrides(nodes=nodes)), audit=True))

    assert [limit.id for limit in limits].count("cpu.limit") == count
