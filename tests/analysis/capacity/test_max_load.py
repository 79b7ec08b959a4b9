"""Compares the max load of a default run with theory and with long plain runs."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.results.schema.summary import Capacity
from tests.helpers import REPO_ROOT

pytestmark = pytest.mark.slow

CASES = Path(__file__).parent / "max_load"


def search(name: str, seed: int = 1, **overrides: str) -> Capacity:
    scenario = netsim.load(CASES / f"{name}.yaml", overrides=overrides)
    return netsim.run(scenario, seed=seed, effort="quick", failure_matrix=False).summary.capacity


def run_long(name: str, factor: float) -> netsim.Result:
    overrides = netsim.Overrides(set={"duration": "300s"}, load=factor)
    return netsim.run(netsim.load(CASES / f"{name}.yaml", overrides=overrides), seed=99)


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "service_rps"),
    [("saturation", 1 / 0.02), ("peak", 1 / 0.01), ("async-call", 2 / 0.1), ("queue-db", 2 / 0.1)],
)
@pytest.mark.usefixtures("only_max_load")
def test_max_load_is_just_below_the_rate_of_the_workers(name: str, service_rps: float) -> None:
    capacity = search(name)

    assert 0.85 * service_rps < capacity.rps.low <= capacity.rps.value < service_rps
    assert capacity.rps.high == pytest.approx(service_rps, rel=1e-3)
    assert capacity.cause.code == "workers"


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.usefixtures("only_max_load")
def test_max_load_covers_the_slow_phase_of_the_search_for_ports(seed: int) -> None:
    """Plain runs of 130 s pass at 700 req/s, and fail 16% of the requests at 1,000."""
    assert 700 < search("small-node", seed, duration="10s").rps.value < 1000


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.usefixtures("only_max_load")
def test_threshold_on_the_speed_of_a_transfer_limits_the_load(seed: int) -> None:
    """Plain runs give the backup 77 Mbit/s at 20 req/s, and 67 Mbit/s at 30."""
    rps = search("slow-backup", seed).rps

    assert rps.value == pytest.approx(27, rel=0.15)


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.usefixtures("only_max_load")
def test_slow_backlog_behind_full_nodes_limits_the_load(seed: int) -> None:
    """Plain runs of 20 to 70 s hold up to 2.2 times the load."""
    scenario = netsim.load(REPO_ROOT / "benchmarks" / "scenarios" / "racks.yaml")
    result = netsim.run(scenario, seed=seed, effort="quick", failure_matrix=False)

    assert result.summary.capacity.factor.value == pytest.approx(2.2, rel=0.1)


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_headroom_threshold_limits_the_load() -> None:
    rps = search("headroom").rps

    assert 45 < rps.low < 50 < rps.high < 55


@pytest.mark.full
@pytest.mark.parametrize("name", ["retries", "health", "other-workload"])
@pytest.mark.usefixtures("only_max_load")
def test_long_run_passes_at_the_lower_end_and_fails_well_above(name: str) -> None:
    factor = search(name).factor

    # Next to a collapse, the estimate itself has to be safe.
    assert run_long(name, factor.low if name == "other-workload" else factor.value).status == "pass"
    assert run_long(name, 1.25 * factor.high).status == "fail"


@pytest.mark.full
@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.usefixtures("only_max_load")
def test_collapse_is_not_blamed_on_its_symptoms(seed: int) -> None:
    """The backlog fills only after the collapse. Without retries, 72 req/s time out in 0.02%."""
    assert search("retries", seed).cause.code in ("retry_storm", "timeout")


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_max_load_allows_for_callers_that_choose_the_same_task() -> None:
    """One api task serves 100 req/s."""
    assert 75 < search("cached-address").rps.low < 100


@pytest.mark.full
def test_plan_follows_littles_law_for_slow_requests() -> None:
    options = netsim.SearchOptions(tolerance=0.05, max_runs=9)

    summary = netsim.plan(CASES / "slow-requests.yaml", max_load="users", search=options).summary

    assert 0.9 * 800 / 10 < summary.low < 800 / 10


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_memory_limits_the_load_at_the_peak_of_concurrent_requests() -> None:
    """At 70 req/s, a 21st concurrent request comes every 8 minutes and costs about 5 s, or 1%."""
    capacity = search("memory")

    # Such rare errors leave the loads around that undecided.
    assert 0.8 * 70 < capacity.rps.low < 70 < capacity.rps.high < 1.3 * 70
    assert capacity.cause.code == "memory"


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_intervals_overlap_if_a_threshold_is_barely_met_without_load() -> None:
    threshold = "[users.latency.p99 < 275ms]"

    intervals = [search("borderline", seed, thresholds=threshold).rps for seed in (1, 6)]

    assert max(each.low or 0 for each in intervals) < min(each.high for each in intervals)
    assert all(each.high > 1.5 * (each.low or 0) for each in intervals)  # The p99 is nearly flat.


@pytest.mark.full
def test_undecided_run_fails_if_the_search_fails_a_lower_load() -> None:
    """In 1 s, there are too few requests for a p99, but it is far above the limit."""
    overrides = {"duration": "1s", "thresholds": "[users.latency.p99 < 100ms]"}
    scenario = netsim.load(CASES / "borderline.yaml", overrides=overrides)

    assert netsim.run(scenario, runs=2, effort="verdict").status == "inconclusive"
    assert netsim.run(scenario, runs=2, effort="quick", failure_matrix=False).status == "fail"


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_no_resource_is_blamed_for_a_latency_that_does_not_depend_on_load() -> None:
    capacity = search("slow-tail")

    assert (capacity.factor.value, capacity.cause.code) == (0, "service_time")


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_latency_at_a_low_load_has_no_handshakes_of_a_large_pool() -> None:
    """A request takes one round trip on an open connection, and two on a new one."""
    overrides = {"load.users.connection": "{pool: 1000}", "outside.rtt": "200ms"}
    scenario = netsim.load(CASES / "saturation.yaml", overrides=overrides)

    lowest = netsim.run(scenario, effort="quick", failure_matrix=False).summary.curve[0]

    assert lowest.factor < 1
    assert 0.2 < lowest.p50_s < 0.3
