"""The flow engine against the fast one on generated scenarios, half of which have a fault or an operation: throughput within
5 %, p50 within 10 %, p99 within 30 %.

Seeds are fixed, so nothing here is left to chance. At least nine of ten must keep all three, of those whose busiest
station the fast engine sees below 0.8; who does not is flagged: by ``--check``, or as too busy for the formulas.
Where the fast engine itself gives no percentiles, too much being unanswered at the end, flow has to be flagged as well.
"""

from __future__ import annotations

import math
import os

import pytest

import netsim
from netsim.simulation.runner.cross_check import RANGES
from tests.simulation.analytic.generated import generated

VALID = 0.8
FLAGGED = ("The flow engine is off", "formulas are held against")


def compare(number: int) -> tuple[float, dict[str, float], list[str]]:
    """The busiest station's share in the fast engine (infinite where that gives no percentiles), relative differences of
    flow, and flow's warnings."""
    scenario = generated(number)
    fast, flow = (netsim.run(scenario, engine=engine).data for engine in ("fast", "flow"))
    assert flow["workloads"].keys() == fast["workloads"].keys()
    assert flow["workloads"]["users"].keys() == fast["workloads"]["users"].keys()
    assert [row["fault"] for row in flow["failovers"]] == [
        row["fault"] for row in fast["failovers"]
    ]
    old, new = fast["workloads"]["users"], flow["workloads"]["users"]
    found = {
        "throughput_per_s": new["throughput_per_s"]["value"] / old["throughput_per_s"]["value"] - 1
    }
    if old["latency_s"]["p99"]["value"] is None:
        return math.inf, dict.fromkeys(RANGES, math.inf), flow["manifest"]["warnings"]
    for q in ("p50", "p99"):
        found[f"latency_s.{q}"] = new["latency_s"][q]["value"] / old["latency_s"][q]["value"] - 1
    return fast["bottleneck"]["utilisation"]["value"], found, flow["manifest"]["warnings"]


def flagged(number: int, warnings: list[str]) -> bool:
    """Whether the result says that its numbers are off, once all that can be replayed is."""
    if not any(word in told for told in warnings for word in FLAGGED):
        warnings = netsim.run(generated(number), engine="flow", check=100).warnings
    return any(word in told for told in warnings for word in FLAGGED)


def judge(numbers: range) -> None:
    near, valid, silent, table = 0, 0, [], []
    for number in numbers:
        busiest, differences, warnings = compare(number)
        kept = all(abs(differences[name]) <= limit for name, limit in RANGES.items())
        if busiest < VALID:
            valid += 1
            near += kept
        elif busiest > VALID + 0.05:
            assert warnings, number
        if not kept and not flagged(number, warnings):
            silent.append(number)
        table.append((number, round(busiest, 2), {k: round(v, 3) for k, v in differences.items()}))
    assert near >= 0.9 * valid, table
    assert valid >= len(numbers) / 2, table
    assert not silent, (silent, table)


def test_a_few() -> None:
    """One in which something changes, and one without."""
    judge(range(1, 5, 3))


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_many() -> None:
    """Every third of a hundred; NETSIM_EVERY=1 takes all."""
    judge(range(0, 100, int(os.environ.get("NETSIM_EVERY", "3"))))
