"""The arithmetic of the limits by construction, held against the simulator: a tenth below, the load is carried; an eighth above, it is not."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

import netsim
from netsim import Result
from tests.analysis.advice.limit_case import LimitCase, at_load
from tests.analysis.advice.limits_by_construction import calm

#: Longest time for which a queue of requests may grow unseen, and the time for which a table of connections fills (s).
LONG_S, TABLE_S = 60, 120
#: Share of the offered requests that are answered while nothing grows; those on their way at the end are fewer.
ALL = 0.985


def carried(result: Result) -> bool:
    """Whether every workload is answered as fast as it asks, and as expected."""
    loads = result.data["workloads"].values()
    kept_up = all(w["throughput_per_s"]["value"] > ALL * w["offered_per_s"]["value"] for w in loads)
    failed = any(w["error_rate"]["value"] >= 0.01 for w in loads)
    # Of one run whose parts hang together for too long there is no interval: its value decides.
    kept = all(
        e["value"] < e["limit"] for e in result.data["expectations"] if e["status"] != "pass"
    )
    return kept_up and not failed and kept


def at(case: LimitCase, factor: float, folder: Path) -> Result:
    """One run with so many times the load. Nobody wrote the workers of some services: there are enough."""
    text = at_load(case.text, factor, TABLE_S if case.code in ("conntrack", "ports") else LONG_S)
    scenario = yaml.safe_load(text)
    for service in scenario["services"].values():
        service.setdefault("work", {}).setdefault("workers", 10_000)
    return netsim.run(replace(case, text=yaml.safe_dump(scenario)).load(folder), runs=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "case", calm()[:: int(os.environ.get("NETSIM_EVERY", "4"))], ids=lambda case: case.name
)
def test_the_limit_is_where_arithmetic_says(case: LimitCase, tmp_path: Path) -> None:
    """Every fourth of them; NETSIM_EVERY=1 takes all."""
    if case.factor == 0:
        assert not carried(at(case, 1, tmp_path)) and not carried(at(case, 0.2, tmp_path)), (
            case.arithmetic
        )
        return
    assert carried(at(case, 0.9 * case.factor, tmp_path)), case.arithmetic
    assert not carried(at(case, 1.12 * case.factor, tmp_path)), case.arithmetic
