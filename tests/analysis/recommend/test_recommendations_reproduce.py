"""A user who applies a recommendation gets the figures that it promised."""

from __future__ import annotations

from pathlib import Path
from statistics import fmean

import pytest

import netsim
from netsim.results.schema.summary import Recommendation
from tests.analysis.recommend.proposals import list_client_changes
from tools.examples import EXAMPLE_FILES

pytestmark = pytest.mark.slow

# Shipped scenarios that get a recommendation, with the effort that finds it.
EFFORTS = {
    "quickstart": "quick",
    "node-crash": "quick",
    "cloud-burst": "quick",
    "hypervisor": "quick",
    "keepalived": "quick",
    "time-wait-ceiling": "quick",
    "session-affinity": "quick",
    "rack-loss": "quick",
    "conntrack-full": "quick",
    "batch-beside-web": "full",
    "dnsrr-crash": "full",
    "flapping-link": "quick",
    "udp-stream": "quick",
}
#: The thresholds of these examples require errors, which rules out any recommendation.
SHOWS_ERRORS = ("time-wait-ceiling", "conntrack-full", "udp-stream", "flapping-link")


@pytest.mark.full
@pytest.mark.parametrize("name", EFFORTS)
@pytest.mark.usefixtures("run_cache")
def test_applying_a_recommendation_gives_its_figures(
    name: str, request: pytest.FixtureRequest
) -> None:
    file = EXAMPLE_FILES[name]
    summary = netsim.run(load(file, {}), effort=EFFORTS[name], failure_matrix=False).summary

    changes = [*summary.recommendations, *list_client_changes(summary)]

    assert changes
    request.getfixturevalue("only_max_load")
    for recommendation in changes:
        check = check_fault_proposal if recommendation.goal == "fault" else check_capacity_change
        check(file, recommendation, summary.workload)


@pytest.mark.full
@pytest.mark.parametrize("name", ["long-connections", "two-sites"])
def test_passing_swarm_gets_no_recommendation_for_a_limit_that_it_does_not_have(name: str) -> None:
    """One is overloaded only before it is scaled, and the other's limit is its load generator."""
    summary = netsim.run(EXAMPLE_FILES[name], effort="quick", failure_matrix=False).summary

    assert (summary.result, summary.recommendations, summary.open_problems) == ("pass", (), [])


@pytest.mark.full
@pytest.mark.parametrize("name", ["nat-egress", "multi-homed", "port-reuse"])
def test_load_generator_is_not_changed_for_more_headroom(name: str) -> None:
    """Each would have a higher max load if its workload kept its connections open."""
    summary = netsim.run(EXAMPLE_FILES[name], effort="full", failure_matrix=False).summary

    assert [key for fix in summary.recommendations for key in fix.set if "load." in key] == []


def load(file: Path, overrides: dict[str, str]) -> netsim.Scenario:
    return netsim.load(
        file, overrides | ({"thresholds": "[]"} if file.stem in SHOWS_ERRORS else {})
    )


def check_capacity_change(file: Path, recommendation: Recommendation, workload: str) -> None:
    promised = recommendation.after
    result = netsim.run(load(file, recommendation.set), effort="quick", failure_matrix=False)
    factor = result.summary.capacity.factor

    if promised.factor.value is None:  # No load failed.
        assert factor.value is None
        assert factor.low == pytest.approx(promised.factor.low, rel=0.1)
    elif promised.factor.high is None:  # Single runs give no interval.
        assert factor.value == pytest.approx(promised.factor.value, rel=0.1)
    else:  # Both searches are noisy, so their intervals must overlap.
        assert max(promised.factor.low, factor.low) <= min(promised.factor.high, factor.high)
    if recommendation.runs:
        result = netsim.run(
            load(file, recommendation.set), effort="verdict", runs=recommendation.runs
        )
    if promised.p99_s is not None:
        metrics = result.workload_metrics[workload]
        assert metrics.latency_s["p99"].value == pytest.approx(promised.p99_s)
        assert metrics.error_rate.value == pytest.approx(promised.error_rate)


def check_fault_proposal(file: Path, recommendation: Recommendation, workload: str) -> None:
    overrides = dict(recommendation.set)
    if recommendation.duration_s is not None:
        overrides["duration"] = f"{recommendation.duration_s:g}s"
    result = netsim.run(load(file, overrides), effort="verdict", runs=recommendation.runs)
    error_rates = result.samples[f"workloads.{workload}.error_rate"]

    assert recommendation.after.outcome in [event.outcome for event in result.failovers]
    assert recommendation.after.error_rate == pytest.approx(fmean(error_rates), abs=1e-6)
