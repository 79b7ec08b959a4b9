"""The `machine` key fills a node group from the catalog of instance types."""

from __future__ import annotations

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.scenario.instance_types import load_machine_catalog
from tests.scenario.helpers import (
    collect_problems,
)

TEXT = "netsim: 1\nnodes: {m: {role: manager, %s}}\n"


@pytest.mark.slow
@pytest.mark.parametrize("name", load_machine_catalog())
def test_every_instance_type_loads_with_its_properties(name: str) -> None:
    group = loads(TEXT % f"machine: {name}").nodes["m"]
    properties = load_machine_catalog()[name]
    assert group.cores == properties["cores"].value
    assert (group.nic.burst is not None) == ("baseline" in properties)
    assert (group.price is not None) == ("price" in properties)
    if group.nic.burst is not None:
        assert group.nic.burst.baseline < group.nic.rate
    assert {entry.confidence for entry in properties.values()} <= {"high", "medium", "low"}


def test_explicit_keys_override_instance_type() -> None:
    nic = "nic: {mtu: 9000, burst: {baseline: 2Gbit, credit: 1GB}}"

    group = loads(TEXT % f"machine: aws/c5.xlarge, cores: 3, price: 1/h, {nic}").nodes["m"]

    assert (group.cores, group.price, group.nic.mtu) == (3, (1.0, None), 9000)
    assert group.nic.rate == 10 * 10**9
    assert group.nic.burst is not None
    assert (group.nic.burst.baseline, group.nic.burst.credit) == (2 * 10**9, 10**9)


def test_unknown_instance_type_suggests_closest() -> None:
    (problem,) = collect_problems(TEXT % "machine: aws/c5.xlage")

    assert (problem.code, problem.path) == ("BAD_VALUE", "nodes.m.machine")
    assert "aws/c5.xlarge" in str(problem.help)
