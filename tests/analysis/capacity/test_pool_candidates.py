"""A pool is a possible bottleneck only if a call can wait for one of its connections."""

from __future__ import annotations

import pytest

from netsim.analysis.capacity.bottlenecks.connections import find_service_pool_bottlenecks
from tests.analysis.failures.scenarios import run_without_advice


@pytest.mark.parametrize(
    ("work", "call", "is_candidate"),
    [
        ({"workers": 4}, {}, False),
        ({"workers": 5}, {}, True),
        ({"workers": 4, "blocking": False}, {}, True),
        ({"workers": 4}, {"wait": False}, True),
        ({"workers": 4}, {"count": 2}, False),
        ({"workers": 4}, {"count": 2, "parallel": True}, True),
    ],
)
def test_pool_with_a_connection_for_each_worker_limits_nothing(
    work: dict[str, object], call: dict[str, object], *, is_candidate: bool
) -> None:
    calls = [{"to": "db", "connection": {"pool": 4}} | call]

    trial = run_without_advice({"services.web.work": work, "services.web.calls": calls})

    assert any(find_service_pool_bottlenecks(trial)) == is_candidate
