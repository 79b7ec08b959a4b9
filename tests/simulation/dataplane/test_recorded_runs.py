"""The data plane does to the picosecond what it did when its runs were recorded, and as plain Python the very same.

The results in tests/data/dataplane first came from another program of the same rules, which was written apart from this one, class by
class, and ran event by event on SimPy's clock: on written, shipped and random scenarios, and on swarms in trouble. This one gave 188
of the 258 again to the last digit; the others are since recorded from it, as the model changed on purpose: who makes a call holds its
core, work under way goes on at a new speed, and a swarm's gossip is that of its release.
"""

from __future__ import annotations

import os

import pytest

from netsim.simulation.dataplane.engine import create_interpreted_plane
from netsim.simulation.dataplane.handlers import lazy_units as optional
from tests.simulation.dataplane.random_scenarios import random_case
from tests.simulation.dataplane.recorded_runs import Case, everything, results

EVERY = int(os.environ.get("NETSIM_EVERY", "9"))
RUNS, RESULTS = everything(), results()
#: Short ones that have nearly all there is: bulk, datagrams, TLS, DNS, persistence, fourteen schedulers, 25 kinds of changes.
PLAIN = [
    "host-ports",
    "random-31",
    "random-33",
    "random-37",
    "random-39",
    "random-62",
    "random-74",
    "random-113",
    "random-133",
    "swarm-own-port-kept",
]


def test_every_run_has_a_result_and_every_result_a_run() -> None:
    assert list(RUNS) == list(RESULTS)


@pytest.mark.parametrize("name", list(RESULTS)[::EVERY])
def test_is_as_recorded(name: str) -> None:
    """Every ninth of them; NETSIM_EVERY=1 takes all."""
    assert RUNS[name].summary() == RESULTS[name]


@pytest.mark.parametrize("name", list(RESULTS)[4 % EVERY :: EVERY])
def test_rows_that_are_fetched_ahead_change_nothing(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As in large swarms, where nothing else looks at rows of events that have not come yet."""
    monkeypatch.setattr(optional, "MAX_NODES_WITHOUT_PREFETCH", 0)
    assert RUNS[name].summary() == RESULTS[name]


@pytest.mark.parametrize("name", RESULTS if EVERY == 1 else PLAIN)
def test_plain_python_does_the_same(name: str) -> None:
    """NETSIM_EVERY=1 takes all, the shipped scenarios among them, and 300 of those below."""
    assert RUNS[name].summary(create_interpreted_plane) == RESULTS[name]


@pytest.mark.parametrize("seed", range(2000, 2300) if EVERY == 1 else (2000, 2009))
def test_plain_python_does_the_same_on_scenarios_that_nobody_has_seen(seed: int) -> None:
    case = Case(*random_case(seed))
    assert case.summary(create_interpreted_plane) == case.summary()
