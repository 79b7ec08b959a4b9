# mypy: disable-error-code="no-untyped-def,no-untyped-call"
"""Chance in compiled code: one counter-based stream for each protocol (`netsim.simulation.dataplane.random_streams`)."""

from __future__ import annotations

from netsim.core.jit.records import Row
from netsim.simulation.controlplane.reachability import kept, reaches
from netsim.simulation.dataplane.random_streams import uniform


class Draws(Row, line=False):
    """A stream, and how many numbers were taken from it."""

    key: int
    drawn: int


def random(draws):
    """A number between 0 and 1."""
    draws.drawn += 1
    return uniform(draws.key, draws.drawn)


def below(draws, end):
    """A whole number from 0 to ``end`` - 1."""
    return min(int(random(draws) * end), end - 1)


def arrives(links, draws, a, b):
    """Whether one datagram of a daemon gets to another."""
    if not reaches(links, a, b):
        return False
    share = kept(links, a, b)
    return share >= 1 or random(draws) < share
