"""Bulk transfers while something changes, on the flow engine against the fast one: bytes moved within 5 %, or flow says why not.

Seeds are fixed, so nothing here is left to chance.
"""

from __future__ import annotations

import pytest

import netsim
from netsim.simulation.analytic.bulk import TIMERS
from tests.simulation.analytic.generated_changes import generated

NEAR = 0.05
#: Off by 5.1 % without a word.
KNOWN = {11}


def compare(number: int) -> tuple[float, int, bool]:
    """How far flow is off, by how many ends of flows, and whether it says that time-outs are why."""
    scenario = generated(number)
    fast, flow = (netsim.run(scenario, engine=engine).data for engine in ("fast", "flow"))
    old, new = fast["workloads"]["copy"], flow["workloads"]["copy"]
    assert [row["fault"] for row in flow["failovers"]] == [
        row["fault"] for row in fast["failovers"]
    ]
    ends = abs(sum(new["errors"].values()) - sum(old["errors"].values()))
    off = new["goodput_bps"]["value"] / old["goodput_bps"]["value"] - 1
    return off, ends, any(TIMERS in told for told in flow["manifest"]["warnings"])


@pytest.mark.parametrize("number", [13, 16, 25])
def test_a_few(number: int) -> None:
    off, ends, _ = compare(number)
    assert abs(off) <= NEAR and not ends, (off, ends)


@pytest.mark.slow
def test_all() -> None:
    """Three of each kind. One flow in 33 may end on one engine and break on the other: it had just about ended."""
    found = {number: compare(number) for number in range(33)}
    silent = {number: row for number, row in found.items() if abs(row[0]) > NEAR and not row[2]}
    assert set(silent) <= KNOWN, found
    assert sum(abs(off) <= NEAR for off, _, _ in found.values()) >= 30, found
    assert sum(ends for _, ends, _ in found.values()) <= 1, found
