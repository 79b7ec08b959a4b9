"""Compares the effect of `swarm.engine` with measurements of real Docker Engine releases.

The trials are in tests/data/swarm/releases.jsonl, and `release_comparison` defines the rows.
"""

from __future__ import annotations

import json

import numpy as np
import pytest

from netsim.core.time_units import PS_PER_S
from netsim.scenario.engine_versions import (
    get_default_release,
    get_engine_behavior_value,
    list_releases,
    load_benchmarked_engine_versions,
    load_engine_behaviors,
)
from netsim.simulation.dataplane.commands import CommandKind
from tests.known_misses import known_miss
from tests.simulation.controlplane.measurements import SWARM_DATA_DIR, assert_matches_measurements
from tests.simulation.controlplane.release_comparison import (
    BACKGROUND_THREADS,
    COMPARISONS,
    LINK_DOWN_YAML,
    MEASURED_RELEASES,
    SCALE_UP_YAML,
    START_CPU_FACTOR,
    fit_start_cpu,
    measured_dns_recovery_s,
    measured_values,
    release_scenario_yaml,
    select_trials,
    simulate_dns_recovery_s,
)
from tests.simulation.controlplane.swarms import (
    LabMachine,
    build_swarms,
    record_commands,
    sample_milestone,
    scenario_yaml,
    swarm_from_yaml,
)

#: Comparisons that take less than a second.
FAST_COMPARISONS = {"start", "check", "start period", "stop", "killed"}


@pytest.mark.slow
@pytest.mark.sample(every=8)
@pytest.mark.parametrize(
    ("row", "engine"),
    [
        pytest.param(row, engine, marks=[pytest.mark.slow] * (row not in FAST_COMPARISONS))
        for row in COMPARISONS
        for engine in MEASURED_RELEASES
    ],
)
def test_simulated_median_is_within_10_percent_or_measured_range(row: str, engine: str) -> None:
    if not COMPARISONS[row].measured(engine):
        pytest.skip("not measured")
    assert COMPARISONS[row].is_within_tolerance(engine), (
        COMPARISONS[row].simulated(engine),
        np.median(COMPARISONS[row].measured(engine)),
    )


def test_start_cpu_factor_matches_measurements_on_two_busy_hosts() -> None:
    assert fit_start_cpu()[0] == pytest.approx(START_CPU_FACTOR, abs=0.1)
    rows = [
        json.loads(line) for line in (SWARM_DATA_DIR.parent / "lab" / "busy-starts.jsonl").open()
    ][1:]
    cpu_per_start_s = [row["core_s"] / 20 for row in rows if row["on"] == "overlay"]
    assert np.median(cpu_per_start_s) / get_engine_behavior_value(
        "start_work_s", "20.10"
    ) == pytest.approx(START_CPU_FACTOR, rel=0.1)


def count_nodes_missing_backends(engine: str, run: int) -> int:
    """Count the nodes that still lack a backend 3 s after an 8 s link failure ends."""
    cluster = swarm_from_yaml(
        release_scenario_yaml(engine, "faults: [{at: 1s, link_down: worker-2, for: 8s}]\n", "13s"),
        replication=run,
    )
    cluster.env.run_until_ps(12 * PS_PER_S)
    tasks = [task for service in cluster.store.services.values() for task in service.tasks]
    return sum(
        not all(cluster.views.has_backend(node, task) for task in tasks)
        for node in range(len(cluster.underlay.names))
    )


@pytest.mark.slow
def test_short_link_failure_leaves_stale_node_only_on_released_engines() -> None:
    """Five in six runs leave a stale node, so six runs miss it once in 46,000 seeds."""
    released = [count_nodes_missing_backends("29.7", run) for run in range(6)]
    assert 1 <= max(released) <= 2
    assert not any(count_nodes_missing_backends("next", run) for run in range(6))


@pytest.mark.slow
@pytest.mark.sample(every=8)
@pytest.mark.parametrize("engine", [*MEASURED_RELEASES, "next"])
@pytest.mark.parametrize(
    ("case", "fault", "outage_s"),
    [("blip8", "link_down: worker-2", 8), ("switch40", "switch_down: true", 40)],
)
def test_dns_recovery_after_outage_matches_measurement(
    case: str, fault: str, outage_s: int, engine: str
) -> None:
    """Compare the last node to recover and, after a link failure, the middle nodes too.

    After a switch failure, three trials of 29.7 took 6.5, 13 and 26 s, while 25 trials of its
    NetworkDB alone had a median of 31 s.
    """
    measured_s = measured_dns_recovery_s(case, engine)
    if not measured_s:
        pytest.skip("not measured")
    # The median of three trials falls in the lowest decile once in 36 times, and 40 runs do not
    # resolve that decile well enough.
    simulated_s = simulate_dns_recovery_s(
        engine, fault, outage_s, 40 if len(measured_s) > 3 else 160
    )
    last_measured_s = np.array([max(times) for times in measured_s])
    last_simulated_s = list(simulated_s.max(axis=1))
    if (case, engine) == ("switch40", "next"):
        error_s = np.median(last_simulated_s) - np.median(last_measured_s)
        with known_miss("the median is 0.80 s instead of 0.51 s", error=error_s, at_most=0.3):
            assert_matches_measurements(last_measured_s, last_simulated_s, polled_s=0.15)
    assert_matches_measurements(last_measured_s, last_simulated_s, polled_s=0.15)
    # Use real swarms only, because NetworkDB under a virtual clock has no processing delay.
    if case == "blip8":
        middle_nodes_s = [
            sorted(times)[2:4] for times in measured_values(case, engine, "names_back_s")
        ]
        assert_matches_measurements(
            np.array(middle_nodes_s).mean(axis=1),
            list(np.sort(simulated_s)[:, 2:4].mean(axis=1)),
            polled_s=0.15,
        )


@pytest.mark.slow
@pytest.mark.parametrize("engine", MEASURED_RELEASES[1:])
def test_scale_up_speedup_over_20_10_matches_measured_cpu_ratio(engine: str) -> None:
    old_duration_s, new_duration_s = (
        np.median(
            sample_milestone(
                release_scenario_yaml(release, SCALE_UP_YAML, "60s"),
                "replaced_s",
                5,
                lab=LabMachine(BACKGROUND_THREADS, START_CPU_FACTOR),
            )
        )
        for release in ("20.10", engine)
    )
    old_cpu_s, new_cpu_s = (
        np.median(
            [
                row["core_s"] - fit_start_cpu()[1] * row["replaced_s"]
                for row in select_trials("scale", release)
            ]
        )
        for release in ("20.10", engine)
    )
    measured = new_cpu_s / old_cpu_s
    assert new_duration_s / old_duration_s == pytest.approx(measured, abs=0.1)


@pytest.mark.sample(every=2)
@pytest.mark.parametrize("engine", MEASURED_RELEASES)
def test_switch_failure_of_10_s_removes_no_backends(engine: str) -> None:
    """An isolated member raises its awareness score, which extends its timeouts beyond 10 s.

    Release 28.5 was not measured, but uses the same memberlist version.
    """
    assert all(max(times) < 0.1 for times in measured_values("switch10", engine, "names_back_s"))
    scenario = release_scenario_yaml(
        engine, "faults: [{at: 1s, switch_down: true, for: 10s}]\n", "12s"
    )
    for run in range(4):
        cluster = swarm_from_yaml(scenario, replication=run)
        assert not [c for c in record_commands(cluster, 12) if c.kind == CommandKind.BACKEND_REMOVE]


@pytest.mark.slow
@pytest.mark.sample("28.5")
@pytest.mark.parametrize("engine", MEASURED_RELEASES)
def test_node_and_leader_failure_timings_match_measurement_on_every_release(engine: str) -> None:
    link_down = release_scenario_yaml(engine, LINK_DOWN_YAML, "40s")
    for field, milestone in (("down_s", "node_down_s"), ("rows_gone_s", "gossip_removed_s")):
        assert_matches_measurements(
            np.array(measured_values("cut", engine, field)),
            sample_milestone(link_down, milestone, 40),
            polled_s=0.15,
        )
    leader = scenario_yaml(
        f"swarm: {{engine: '{engine}'}}\nfaults: [{{at: 1s, link_down: leader}}]\n",
        workers=1,
        duration="60s",
    )
    assert_matches_measurements(
        np.array(measured_values("leader", engine, "elected_s")),
        sample_milestone(leader, "leader_elected_s", 40),
    )


def test_engine_behaviors_resolve_by_release() -> None:
    assert get_default_release() == "29.7"
    assert set(load_benchmarked_engine_versions()) <= set(list_releases())
    for behavior in load_engine_behaviors().values():
        assert behavior.steps[0].since == list_releases()[0]
        assert all(step.evidence in ("measured", "read") and step.source for step in behavior.steps)
    cuts = {
        name: get_engine_behavior_value("cuts_at_stop", name)
        for name in ("28.5", "29.0", "29.1.4", "29.1", "25.0.14", "25.0", "next")
    }
    assert cuts == {
        "28.5": False,
        "29.0": True,
        "29.1.4": True,
        "29.1": False,
        "25.0.14": True,
        "25.0": False,
        "next": False,
    }
    assert [
        get_engine_behavior_value("oldest_api", name) for name in ("20.10", "28.5", "29.2", "29.7")
    ] == [
        "1.12",
        "1.24",
        "1.44",
        "1.40",
    ]


@pytest.mark.slow
def test_bulk_sync_delivers_backend_that_was_announced_before_node_rejoined() -> None:
    """Peers that still consider a rebooted node dead ignore the entry for its new task.

    They get the entry from a bulk sync, which each node starts every 30 s.
    """
    scenario = """netsim: 1
duration: 80s
nodes: {manager: {count: 3, role: manager, cores: 4}, disk: {cores: 4}}
networks: {back: {}}
services: {db: {networks: [back], placement: {constraints: [node.hostname == disk-1]}}}
faults: [{at: 5s, crash: disk-1, for: 15s}]
"""
    delayed_runs = 0
    for cluster in build_swarms(scenario, 12):
        cluster.env.run_until_ps(52 * PS_PER_S)
        (task,) = cluster.store.services["db"].running_tasks
        delayed_runs += not all(cluster.views.has_backend(node, task) for node in range(4))
        cluster.env.run_until_ps(80 * PS_PER_S)
        assert all(cluster.views.has_backend(node, task) for node in range(4))
    assert delayed_runs  # At least one run must need the bulk sync.
