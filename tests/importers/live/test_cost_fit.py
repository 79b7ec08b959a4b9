"""Tests of fitting CPU usage to the load, on synthetic recordings with known costs."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from netsim.analysis.import_runs import simulate_imported_scenario
from netsim.analysis.inputs.loading import loads
from netsim.cli.main import main
from netsim.importers.live.api_models import (
    ContainerStatsSample,
    RecordedContainer,
    RecordedNode,
    RecordedSwarm,
)
from netsim.importers.live.cost_fit import CpuCost, fit_cpu_cost, split_into_load_levels
from netsim.importers.live.errors import SwarmReadError
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.logs.reader import read_log
from netsim.importers.logs.traffic import Traffic, summarize_log
from netsim.scenario.programs import identify_program

START_S, STEP_S, COLD_AFTER_S = 1000.0, 3.0, 0.006
LOG_FORMAT = 'nginx=$msec $request_time "$request" $status $body_bytes_sent'


def record(
    rates: Sequence[float], cpu_s: float, wakeup_s: float = 0.0, idle_cpus: float = 0.0
) -> SwarmRecording:
    """Record a single-threaded server, request by request, with one rate for each step."""
    rng = np.random.default_rng(1)
    counts = rng.poisson(np.multiply(rates, STEP_S))
    used_s = [0.0]
    idle_since_s = 0.0
    for step, count in enumerate(counts):
        used_s.append(used_s[-1] + idle_cpus * STEP_S)
        for arrival_s in np.sort(step + rng.random(count)) * STEP_S:
            cost_s = cpu_s + wakeup_s * min(1, max(0, arrival_s - idle_since_s) / COLD_AFTER_S)
            idle_since_s = max(idle_since_s, arrival_s) + cost_s
            used_s[-1] += cost_s * rng.uniform(0.8, 1.2)
    samples = [
        ContainerStatsSample(START_S + k * STEP_S, each, 0, 0, 0) for k, each in enumerate(used_s)
    ]
    ports = [{"target": 80, "published": 80, "protocol": "tcp", "mode": "ingress"}]
    swarm = RecordedSwarm(
        [RecordedNode("1", "n1", "manager", 1, 2**33, "29.7.2")],
        {"app": {"image": "own/app", "ports": ports}},
        running_tasks={"app": 1},
        containers=[RecordedContainer("1", "app.1", "app", "n1", samples)],
    )
    traffic = Traffic("nginx", int(counts.sum()), 1, 0, 0, 0, 0, START_S, STEP_S, counts.tolist())
    return SwarmRecording(swarm, traffic)


def fit(*recordings: SwarmRecording, image: str = "own/app") -> CpuCost:
    levels = [level for each in recordings for level in split_into_load_levels(each, "app", 1.0)]
    return fit_cpu_cost(levels, 1, identify_program(image))


@pytest.mark.slow
def test_second_load_finds_the_cost_at_saturation_and_narrows_the_range() -> None:
    light, heavy = (record([rps] * 10, 0.0008, wakeup_s=0.002) for rps in (20, 400))

    one = fit(light)
    two = fit(light, heavy)

    assert one.low_s < 0.0008 < one.high_s
    assert one.cpu_s > 0.0016  # A light load alone cannot find it.
    assert two.cpu_s == pytest.approx(0.0008, rel=0.2)
    assert two.wakeup_s == pytest.approx(0.002, rel=0.2)
    assert two.high_s / two.low_s < one.high_s / one.low_s / 2


def test_ramp_separates_idle_usage_from_requests() -> None:
    cost = fit(record(np.linspace(2, 40, 20).tolist(), 0.008, idle_cpus=0.05))

    assert cost.idle_cpus == pytest.approx(0.05, rel=0.2)
    assert cost.cpu_s + cost.wakeup_s == pytest.approx(0.008, rel=0.1)


def test_steady_load_gives_no_idle_usage_without_evidence() -> None:
    cost = fit(record([3] * 20, 0.05))

    assert cost.idle_cpus == 0
    assert cost.cpu_s + cost.wakeup_s == pytest.approx(0.05, rel=0.03)


@pytest.mark.parametrize(
    ("image", "light_s", "saturated_s"),
    [("node:22", 0.003, 0.0017), ("python:3", 0.0032, 0.0027), ("node:22", 0.03, 0.028)],
)
def test_runtime_and_request_length_determine_the_expected_saving(
    image: str, light_s: float, saturated_s: float
) -> None:
    """The first two pairs of CPU times were measured for Verdaccio and for Flask."""
    cost = fit(record([10] * 20, light_s), image=image)

    assert cost.cpu_s == pytest.approx(saturated_s, rel=0.15)


def test_cost_that_rises_with_the_load_is_taken_from_the_higher_load() -> None:
    assert fit(record([3] * 20, 0.02), record([12] * 20, 0.05)).cpu_s > 0.045


def test_requests_that_queue_at_a_saturated_task_do_not_lower_its_cost() -> None:
    """Arrivals exceed the capacity of 10 req/s for a while, and the backlog drains afterward."""
    recording = record([2] * 8 + [20] * 4 + [0] * 8, 0.1)
    samples = recording.swarm.containers[0].samples
    for before, sample in zip(samples, samples[1:], strict=False):
        sample.cpu_s = min(sample.cpu_s, before.cpu_s + STEP_S)

    assert fit(recording).cpu_s == pytest.approx(0.1, rel=0.05)


@pytest.mark.full
def test_several_recordings_are_imported_in_any_order(tmp_path: Path) -> None:
    recordings = [record([rps] * 10, 0.004) for rps in (10, 60)]

    text = import_swarm(recordings).to_yaml()[0]

    assert text == import_swarm(recordings[::-1]).to_yaml()[0]
    scenario = loads(text)
    assert scenario.load["users"].measured.rate == pytest.approx(60, rel=0.05)
    (assumed,) = (each for each in scenario.assumptions if each.is_fitted)
    assert assumed.path[:4] == ("services", "app", "work", "cpu")
    for number, recording in enumerate(recordings):
        (tmp_path / str(number)).mkdir()
        for name, content in recording.serialize_files().items():
            (tmp_path / str(number) / name).write_text(content)
    out = tmp_path / "swarm.yaml"
    assert (
        main(["import", str(tmp_path / "1"), str(tmp_path / "0"), "-o", str(out), "--quiet"]) == 0
    )
    assert loads(out.read_text()).load == scenario.load


def test_recordings_that_do_not_fit_together_are_rejected() -> None:
    first = record([10] * 10, 0.004)
    other_swarm = replace(first, swarm=replace(first.swarm, services={"db": {"image": "mysql"}}))
    for second in (other_swarm, replace(first, traffic=None)):
        with pytest.raises(SwarmReadError):
            import_swarm([first, second])


def test_requests_before_the_recording_and_in_a_cold_start_are_ignored(tmp_path: Path) -> None:
    times_s = [5.0] * 30 + [2.0, 0.1, 1.5] + [0.1, 0.12, 0.2] * 40
    lines = [
        f'{1000 + k + each:.3f} {each} "GET / HTTP/1.1" 200 5\n' for k, each in enumerate(times_s)
    ]
    (tmp_path / "access.log").write_text("".join(lines))

    traffic = summarize_log(read_log(tmp_path / "access.log", LOG_FORMAT), (1030.0, 1150.0))

    assert traffic.ignored == {"earlier": 30, "cold_start": 3, "later": 3}
    assert (traffic.requests, traffic.start_s) == (117, 1033)
    assert traffic.latency_s["p99"] == 0.2


def test_pause_after_normal_requests_is_not_a_cold_start(tmp_path: Path) -> None:
    times_s = [0.002] * 20 + [0.2, 0.15, 0.1] + [0.002, 0.003] * 100
    lines = [
        f'{1000 + k + each:.3f} {each} "GET / HTTP/1.1" 200 5\n' for k, each in enumerate(times_s)
    ]
    (tmp_path / "access.log").write_text("".join(lines))

    traffic = summarize_log(read_log(tmp_path / "access.log", LOG_FORMAT), (999.0, 1300.0))

    assert (traffic.ignored, traffic.requests) == ({}, len(times_s))


@pytest.mark.slow
@pytest.mark.parametrize(("busy_rps", "has_io_wait"), [(20, False), (80, True)])
def test_response_times_come_from_the_busiest_recording_without_queues(
    busy_rps: float, *, has_io_wait: bool
) -> None:
    """Only the quiet recording's responses take longer than their 10 ms of CPU time."""
    recordings = []
    for rps, p50_s in ((5, 0.03), (busy_rps, 0.0095)):
        recording = record([rps] * 20, 0.01)
        latency_s = {"mean": p50_s, "p50": p50_s, "p90": 1.3 * p50_s, "p99": 1.6 * p50_s}
        traffic = replace(recording.traffic, latency_s=latency_s, low_load_latency_s=latency_s)
        recordings.append(replace(recording, traffic=traffic))

    work = loads(import_swarm(recordings).to_yaml()[0]).services["app"].work

    assert (work.io_wait.mean > work.cpu.mean / 5) == has_io_wait


@pytest.mark.full
def test_pause_in_one_of_two_recordings_counts_less_than_in_both() -> None:
    def import_cv(*p99s_s: float) -> float:
        recordings = []
        for rps, p99_s in zip((5, 20), p99s_s, strict=True):
            recording = record([rps] * 20, 0.01)
            latency_s = {"mean": 0.011, "p50": 0.01, "p90": 0.02, "p99": p99_s}
            traffic = replace(recording.traffic, latency_s=latency_s, low_load_latency_s=latency_s)
            recordings.append(replace(recording, traffic=traffic))
        imported = import_swarm(recordings, simulate=simulate_imported_scenario)
        return loads(imported.to_yaml()[0]).services["app"].work.cpu.cv

    assert import_cv(0.03, 0.15) < 0.8 * import_cv(0.15, 0.15)


def test_requests_are_shared_by_all_tasks_although_only_one_was_sampled() -> None:
    """The tolerance covers the share of one load's CPU time that is taken to be for waking up."""
    recording = record([100] * 10, 0.001)
    alone = fit(recording)

    recording.swarm.running_tasks["app"] = 4

    assert alone.cpu_s == pytest.approx(0.001, rel=0.2)
    assert fit(recording).cpu_s == pytest.approx(0.004, rel=0.2)
