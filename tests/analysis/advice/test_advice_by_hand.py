"""Advice is honest: who applies a printed change by hand gets the printed effect, within its interval."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import pytest

import netsim
from netsim.analysis.loading import load

SCENARIOS = Path(__file__).parents[3] / "scenarios"
#: Shipped scenarios for which something is advised, and how much has to be tried for that. Every fifth, from the first on, has advice of
#: another kind, and takes least time of its kind.
CASES = {
    "quickstart": "quick", "node-crash": "quick", "cloud-burst": "quick", "hypervisor": "quick", "keepalived": "quick",
    "vlan-macvlan": "quick", "time-wait-ceiling": "quick", "session-affinity": "quick", "long-connections": "quick", "two-sites": "full",
    "rack-loss": "quick", "conntrack-full": "quick", "batch-beside-web": "full", "dnsrr-crash": "full", "flapping-link": "quick",
    "nat-egress": "full", "udp-stream": "quick", "multi-homed": "full", "east-west": "full", "port-reuse": "full",
}  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", list(CASES)[:: int(os.environ.get("NETSIM_EVERY", "5"))])
def test_a_change_by_hand_gives_what_was_printed(name: str) -> None:
    """Every fifth scenario; NETSIM_EVERY=1 takes all."""
    file = SCENARIOS / f"{name}.yaml"
    told = netsim.run(file, advice=CASES[name]).data["answer"]
    assert told["advice"]
    for one in told["advice"]:
        if "outcome" in one["after"]:
            against_a_fault(file, one, told["workload"])
        else:
            against_a_load(file, one, told["workload"])


def against_a_load(file: Path, one: dict[str, Any], workload: str) -> None:
    """Capacity, and latency and errors at the present load: in normal times, and in the whole run where nothing happens in it."""
    scenario, after = load(file, one["set"]), one["after"]
    data = netsim.run(scenario, advice="quick").data
    factor = data["answer"]["capacity"]["factor"]
    if after["factor"] is None:
        assert factor["value"] is None
        assert factor["low"] == pytest.approx(after["factor_low"], rel=0.1)
    else:
        assert after["factor_low"] <= factor["value"] <= after["factor_high"], one["text"]
    (usual,) = (row for row in data["answer"]["curve"] if row["factor"] == 1)
    assert usual["p99_s"] == pytest.approx(after["p99_s"], rel=0.01)
    assert usual["errors"] == pytest.approx(after["errors"], abs=0.001)
    if not scenario.changes and after["p99_low_s"] is not None:
        felt = data["workloads"][workload]
        p99 = felt["latency_s"]["p99"]
        apart_s = max(p99["low"] - after["p99_high_s"], after["p99_low_s"] - p99["high"])
        assert apart_s < 1e-9, one["text"]  # picoseconds, where nothing is left to chance
        assert felt["error_rate"]["value"] == pytest.approx(after["errors"], abs=0.005)


def against_a_fault(file: Path, one: dict[str, Any], workload: str) -> None:
    """The first replications are those that were tried; and the mean of all is within the interval of what they told."""
    after = one["after"]
    scenario = load(file, {**one["set"], "duration": f"{after['duration_s']:g}s"})
    data = netsim.run(scenario, advice="none").data
    assert any(row["outcome"] == after["outcome"] for row in data["failovers"]), one["text"]
    errors = data["workloads"][workload]["error_rate"]
    first = data["samples"][f"workloads.{workload}.error_rate"][:3]
    assert after["errors"] == pytest.approx(sum(first) / len(first), abs=1e-6), one["text"]
    assert after["errors_low"] <= errors["value"] <= after["errors_high"], one["text"]
