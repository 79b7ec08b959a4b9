"""Tests of the bit masks that encode drop rules."""

from __future__ import annotations

import random
from itertools import product

import pytest

from netsim import NetsimError
from netsim.network.traffic import DropRule, TrafficKind, encode_drop_rules_as_node_masks

KINDS = (TrafficKind.VXLAN, TrafficKind.ESP, TrafficKind.GOSSIP, TrafficKind.IPVS)


@pytest.mark.parametrize("seed", range(5))
def test_masks_drop_exactly_what_the_rules_list(seed: int) -> None:
    rng = random.Random(seed)
    rules = [
        DropRule(
            rng.choice(KINDS) | rng.choice(KINDS),
            *(frozenset(rng.sample(range(6), rng.randint(0, 3))) for _ in range(2)),
        )
        for _ in range(9)
    ]

    senders, receivers = encode_drop_rules_as_node_masks(rules, 6)

    for kind, src, dst in product(KINDS, range(6), range(6)):
        is_listed = any(r.traffic & kind and src in r.senders and dst in r.receivers for r in rules)
        assert bool(senders[src] & receivers[dst] & kind) == is_listed


def test_any_number_of_nodes_can_have_a_firewall() -> None:
    everyone = frozenset(range(50))
    firewalls = (DropRule(TrafficKind.ESP, frozenset([node]), everyone) for node in range(40))

    senders, receivers = encode_drop_rules_as_node_masks(
        [r for f in firewalls for r in f.in_both_directions()], 50
    )

    assert senders[39] & receivers[49]
    assert senders[49] & receivers[39]
    assert not senders[48] & receivers[49]


def test_too_many_unrelated_rules_are_an_error() -> None:
    rules = [DropRule(TrafficKind.ESP, frozenset([n]), frozenset([n + 1])) for n in range(10)]

    with pytest.raises(NetsimError):
        encode_drop_rules_as_node_masks(rules, 11)
