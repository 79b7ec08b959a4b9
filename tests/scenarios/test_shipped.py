"""Checks of every shipped scenario, including its regression baseline."""

from __future__ import annotations

import json
import math
import re

import pytest

import netsim
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.limits import check_limits
from tests.helpers import SECOND_PS, simulate_data_plane
from tests.scenarios.shipped_runs import get_first_run, load_shipped, run_variant
from tools.examples import EXAMPLE_FILES
from tools.record_baselines import (
    EXCEEDED_LIMIT_BY_SCENARIO,
    FIRST_RUN_DIRECTORY,
    SCENARIOS_WITH_STATISTICS,
    STATISTICS_DIRECTORY,
    extract_figures,
    extract_statistics,
    find_drift,
    simulate_shipped,
)

TEXT_BY_NAME = {path.stem: path.read_text(encoding="utf-8") for path in EXAMPLE_FILES.values()}
LARGE = ("hot-uplink", "three-zones")
RUNNABLE = [name for name in TEXT_BY_NAME if name not in (*EXCEEDED_LIMIT_BY_SCENARIO, *LARGE)]
WITH_LOAD = [name for name in RUNNABLE if "\nload:" in TEXT_BY_NAME[name]]


def list_exceeded_limits(scenario: netsim.Scenario) -> set[str]:
    """Return the IDs of the hard limits that a scenario exceeds."""
    limits = check_limits(build_model(scenario, audit=True))
    return {limit.id for limit in limits if limit.status == "exceeded"}


def load_shortened(name: str) -> netsim.Scenario:
    """Load a scenario with a duration just long enough for more than 100 requests."""
    scenario = load_shipped(name)
    if name == "idle-900s":  # Its clients send a request only every few minutes.
        return scenario
    has_bulk = any(load.bulk is not None for load in scenario.load.values())
    max_ps = SECOND_PS if has_bulk and name != "saturated-uplink" else 4 * SECOND_PS
    duration_ps = min(max_ps, scenario.duration)
    return scenario.model_copy(update={"duration": duration_ps, "warmup": duration_ps // 4})


@pytest.mark.slow
@pytest.mark.parametrize(
    "name",
    [
        pytest.param(name, marks=() if index % 4 == 0 else pytest.mark.slow)
        for index, name in enumerate(RUNNABLE)
    ]
    + [pytest.param(name, marks=pytest.mark.full) for name in LARGE],
)
def test_first_run_matches_its_baseline(name: str) -> None:
    """After an intended change of the model, run `python -m tools.record baselines`."""
    baseline = json.loads((FIRST_RUN_DIRECTORY / f"{name}.json").read_text(encoding="utf-8"))

    assert find_drift(baseline, extract_figures(get_first_run(name))) == {}


@pytest.mark.full
@pytest.mark.parametrize("name", SCENARIOS_WITH_STATISTICS)
def test_confidence_intervals_match_their_baseline(name: str) -> None:
    baseline = json.loads((STATISTICS_DIRECTORY / f"{name}.json").read_text(encoding="utf-8"))

    statistics = extract_statistics(simulate_shipped(name))

    assert find_drift(baseline, statistics) == {}


@pytest.mark.slow
@pytest.mark.parametrize(("cpu", "has_drifted"), [("30.01ms", False), ("33ms", True)])
def test_baseline_allows_only_a_slight_change(cpu: str, *, has_drifted: bool) -> None:
    changed = run_variant("quickstart", {"services.api.work.cpu.lognormal.mean": cpu})

    drift = find_drift(extract_figures(get_first_run("quickstart")), extract_figures(changed))

    assert bool(drift) == has_drifted


@pytest.mark.parametrize(
    ("key", "old", "new", "has_drifted"),
    [
        ("requests.users.reset", 10, 13, False),
        ("requests.users.reset", 10, 14, True),
        ("requests.users.reset", 0, 1, True),
        ("requests.users.reset", 1, 0, True),
        ("timeline.node down.count", 1, 2, True),
    ],
)
def test_small_count_may_vary_but_not_appear_or_vanish(
    key: str, old: int, new: int, *, has_drifted: bool
) -> None:
    assert bool(find_drift({key: old}, {key: new})) == has_drifted


@pytest.mark.sample(every=42)
@pytest.mark.parametrize("name", WITH_LOAD)
def test_every_packet_and_request_is_accounted_for(name: str) -> None:
    scenario = load_shortened(name)

    record = simulate_data_plane(scenario, build_model(scenario), 7, 3)

    for resource in record.resources.values():
        assert resource.arrived == resource.served + resource.dropped + resource.in_progress
    for workload_name, workload in record.workloads.items():
        spec = scenario.load[workload_name]
        # A workload with a low rate sends few requests in the shortened run.
        peak_rps = max(rate for _, rate in spec.rate.points) if spec.rate else math.inf
        min_requests = 0 if spec.bulk else min(100, peak_rps * scenario.duration / PS_PER_S / 2)
        assert workload.outcome_counts_by_start_slice.sum() >= min_requests
        assert (
            workload.outcome_counts_by_start_slice[:, -1].sum() == 0
        )  # Every request ends once arrivals stop.


@pytest.mark.slow
@pytest.mark.parametrize(("name", "limit"), EXCEEDED_LIMIT_BY_SCENARIO.items())
def test_scenario_that_demonstrates_a_limit_is_refused(name: str, limit: str) -> None:
    assert list_exceeded_limits(load_shipped(name)) == {limit}
    with pytest.raises(netsim.ModelError):
        build_model(load_shipped(name))


@pytest.mark.slow
@pytest.mark.parametrize("name", EXCEEDED_LIMIT_BY_SCENARIO)
def test_fix_in_the_comment_of_a_refused_scenario_works(name: str) -> None:
    settings = re.findall(r"--set ([\w.-]+)=([^\s`]+)", TEXT_BY_NAME[name])

    fixed = load_shipped(name, {path: value.rstrip(".,") for path, value in settings})

    assert list_exceeded_limits(fixed) == set()
    build_model(fixed)


@pytest.mark.slow
def test_mtu_black_hole_drops_large_requests_and_passes_small_ones() -> None:
    scenario = load_shipped("mtu-blackhole")
    scenario.ignore_limits()

    result = netsim.run(scenario)

    small = result.workload_metrics["status"]
    large = result.workload_metrics["upload"]
    assert small.errors == {}
    assert set(large.errors) == {"mtu"}
    # Requests fail if they enter at one of the 3 managers among the 7 nodes.
    deviation = (3 / 7 * 4 / 7 / large.sent) ** 0.5
    assert large.failed / large.sent == pytest.approx(3 / 7, abs=5 * deviation)
    dropping = [row for row in result.resource_metrics.values() if row.drops]
    assert {(row.node.partition("-")[0], row.kind) for row in dropping} == {("worker", "nic_rx")}
    assert [limit.id for limit in result.limits if limit.status == "exceeded"] == ["mtu"]


@pytest.mark.full
@pytest.mark.parametrize("seed", range(2, 6))  # The README shows the first seed.
def test_datacenter_passes_and_its_uplinks_are_busiest(seed: int) -> None:
    result = netsim.run(load_shipped("datacenter"), seed=seed, effort="verdict")

    assert result.summary.result == "pass"
    assert re.fullmatch(r"switch/[def]\.up\d", result.bottleneck.resource)


def test_quickstart_is_small_enough_to_finish_in_seconds() -> None:
    scenario = load_shipped("quickstart")

    run_s = (scenario.duration + scenario.warmup_ps) / SECOND_PS

    assert scenario.load["users"].rate.points[0][1] * run_s * scenario.runs <= 40_000


@pytest.mark.slow
def test_quickstart_is_about_70_percent_utilized_without_failures() -> None:
    result = get_first_run("quickstart")

    # Each of six nodes with 2 CPUs gets 1/6 of the 30 ms in api and 1/8 of the 6 ms in web.
    api_nodes = [result.node_metrics[f"worker-{number}"].cpu.value for number in range(1, 7)]
    assert sum(api_nodes) / 6 == pytest.approx(240 * (0.030 / 6 + 0.006 / 8) / 2, rel=0.08)
    assert result.workload_metrics["users"].failed == 0


@pytest.mark.full
def test_error_rate_of_long_uploads_counts_those_that_are_still_running() -> None:
    overrides = {
        "services.archive.replicas": "2",
        "faults": "[{at: 10s, kill_task: archive.1}]",
        "operations": "[]",
        "thresholds": "[upload.errors < 1%]",
    }
    scenario = netsim.load(EXAMPLE_FILES["saturated-uplink"], overrides)
    result = netsim.run(scenario, runs=2, effort="verdict")

    upload = result.workload_metrics["upload"]
    (check,) = (each for each in result.thresholds if each.metric == "upload.errors")
    assert upload.completed == 0 < upload.failed < upload.sent
    assert check.value == upload.error_rate.value == pytest.approx(upload.failed / upload.sent)
