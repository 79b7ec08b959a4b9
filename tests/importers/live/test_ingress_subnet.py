"""Tests that a working swarm is not rejected for the place of its ingress network."""

from __future__ import annotations

import pytest

from netsim.importers.live.importer import _move_ingress_network


@pytest.mark.parametrize(("subnet", "count"), [("10.0.0.0/24", 1), ("10.0.1.0/24", 0)])
def test_ingress_is_declared_if_another_network_has_its_subnet(subnet: str, count: int) -> None:
    networks: dict[str, object] = {"shop": {"subnet": subnet}, "other": {}}

    _move_ingress_network(networks)

    assert list(networks.values()).count({"ingress": True}) == count
