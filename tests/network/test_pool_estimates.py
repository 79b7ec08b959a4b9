"""The formulas for the size and the turnover of a pool that has been in use for a long time."""

from __future__ import annotations

import math
from types import SimpleNamespace

import numpy as np
import pytest

from netsim.network.demand.pools import (
    compute_initial_loads,
    estimate_connects_per_s,
    estimate_expiries_per_s,
    estimate_overflow_share,
    sample_pool_sizes,
)
from netsim.scenario.schema.connection import ConnectionPolicy
from tests.network.limits.edges import ONE_NODE, build


def make_pool(**keys: object) -> ConnectionPolicy:
    return ConnectionPolicy.model_validate({"pool": 9, **keys})


@pytest.mark.parametrize(
    ("keys", "overflow_share", "expected"),
    [
        ({}, 0, 0),
        ({"requests": 5}, 0.1, 20 / 5),
        ({"requests": 5}, 0.3, 20 * 0.3),
        # Each of the four connections lives for 10 s and half of a turn of 0.2 s.
        ({"max_age": "10s"}, 0, 4 / 10.1),
    ],
)
def test_most_frequent_reason_to_reconnect_sets_the_rate(
    keys: dict[str, object], overflow_share: float, expected: float
) -> None:
    rates = estimate_connects_per_s(
        make_pool(**keys), np.array([20.0]), np.array([4]), overflow_share
    )

    assert rates.tolist() == pytest.approx([expected])


def test_first_free_pool_needs_each_connection_as_often_as_erlangs_formula_says() -> None:
    """With 2 erlangs, 1, 2/3 and 2/5 of the requests find no free one among the first 0 to 2."""
    pool = make_pool(order="first_free", idle="750ms")

    (expiries,) = estimate_expiries_per_s(pool, np.array([4.0]), 0.5, 3)

    needs = [4 * share for share in (1, 2 / 3, 2 / 5)]
    assert expiries.tolist() == pytest.approx([x * math.exp(-x * 0.75) for x in needs])


@pytest.mark.parametrize(("requests", "size"), [(20, 5), (100, 7)])
def test_pool_remembers_only_the_peak_of_the_requests_since_it_renewed_its_connections(
    requests: int, size: int
) -> None:
    """With 2 in progress on average, 9%, 3.6%, 1.2% and 0.3% of the requests find 4 to 7 others."""
    typical = SimpleNamespace(standard_exponential=np.ones)

    sizes = sample_pool_sizes(make_pool(requests=requests), np.array([20.0]), 0.1, 9, typical)

    assert sizes.tolist() == [size]


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("rate: 9/s, connection: {pool: 4}", 4),
        ("rate: 9/s, connection: {pool: 4, streams: 50}", math.inf),
        ("users: 3, think_time: 1s, connection: {pool: 4}", 3),
    ],
)
def test_users_and_connections_bound_the_concurrency_but_channels_do_not(
    keys: str, expected: float
) -> None:
    text = f"services: {{a: {{}}, b: {{}}}}\nload: {{x: {{from: a, to: b, {keys}}}}}"

    assert compute_initial_loads(build(ONE_NODE + text))["load", "x"][0].max_concurrency == expected


def test_last_in_first_out_pool_needs_a_connection_when_exactly_those_before_it_are_busy() -> None:
    """With 2 erlangs, a request finds 2 and 3 others with the chances 2 / e^2 and 4 / 3 / e^2."""
    pool = make_pool(order="lifo", idle="750ms")

    (expiries,) = estimate_expiries_per_s(pool, np.array([4.0]), 0.5, 4)

    needs = [4 * share / math.e**2 for share in (0, 0, 2, 4 / 3)]
    assert expiries.tolist() == pytest.approx([x * math.exp(-x * 0.75) for x in needs])


def test_share_that_finds_no_idle_connection_is_that_of_the_markov_chain() -> None:
    """A state is the number of busy and of idle connections. A request lasts one unit of time."""
    mean, max_idle, max_busy = 3.0, 2, 20
    rates = np.zeros((max_busy + 1, max_idle + 1) * 2)
    for busy, idle in np.ndindex(max_busy, max_idle + 1):
        rates[busy, idle, busy + 1, max(0, idle - 1)] = mean
        rates[busy + 1, idle, busy, min(max_idle, idle + 1)] = busy + 1
    rates = rates.reshape((max_busy + 1) * (max_idle + 1), -1)
    balance = rates.T - np.diag(rates.sum(axis=1))
    balance[0] = 1  # The chances add up to 1.
    chances = np.linalg.solve(balance, np.eye(len(rates))[0]).reshape(max_busy + 1, -1)

    assert estimate_overflow_share(mean, max_idle, 99) == pytest.approx(chances[:, 0].sum())
