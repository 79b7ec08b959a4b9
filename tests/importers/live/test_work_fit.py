"""Tests of the work that made-up measurements give to the services of a draft."""

from __future__ import annotations

from dataclasses import astuple, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from netsim.importers.live import service_times, work_fit
from netsim.importers.live.connections import assume_connection_reuse
from netsim.importers.live.cost_fit import CpuCost, CpuUsageAtLoad, split_into_load_levels
from netsim.importers.live.costs import MeasuredService, measure_services
from netsim.importers.live.recording import SwarmRecording
from netsim.importers.live.service_times import (
    Anchor,
    ServiceTimeFit,
    run_searches,
    search_service_times,
)
from netsim.importers.live.work_fit import Calibration, CalibrationRunResult
from netsim.importers.stack.importer import import_stack
from netsim.scenario.programs import identify_program
from tests.importers.live.made_up import build_container, build_swarm, build_traffic, to_ms
from tests.importers.stack.helpers import write_services

APP = "app: {image: own/app, ports: ['80:80']}"
PROXIED = "proxy: {image: nginx, ports: ['80:80'], depends_on: [app]}", "app: {image: own/app}"
CALLING = "app: {image: own/app, ports: ['80:80'], environment: {API_URL: 'http://api:80'}}"


@pytest.fixture(autouse=True)
def ideal_model(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the wait the part of the median that the CPU times leave."""

    def build(cpu_times_s: list[float], *_: object) -> Any:
        return SimpleNamespace(
            fit_latencies=lambda times_s: ServiceTimeFit(0.5, times_s["p50"] - sum(cpu_times_s), 2)
        )

    monkeypatch.setattr(work_fit, "ResponseTimeModel", build)


def make_draft(folder: Path, *services: str) -> Any:
    return import_stack(write_services(folder, *services), load=20).draft


def measure(cpu_ms: float, cpus: float = 0.4, calls: float = 1, **cost: float) -> MeasuredService:
    """Return a service that uses `cpus` of one CPU at 20 req/s."""
    level = CpuUsageAtLoad(*np.array([[100], [2000], [100 * cpus]]), available_cpus=1)
    base = CpuCost(cpu_ms / 1e3, cpu_ms / 2e3, cpu_ms / 500, 0, 0, cpus)
    return MeasuredService(replace(base, **cost), calls, None, level, level, "")


def spread(p50_ms: float) -> dict[str, float]:
    return {"mean": p50_ms / 1e3, "p50": p50_ms / 1e3, "p90": p50_ms / 500, "p99": p50_ms / 250}


def record(rps: int, p50_ms: float, **fields: Any) -> SwarmRecording:
    times = dict.fromkeys(("latency_s", "low_load_latency_s"), spread(p50_ms))
    return SwarmRecording(build_swarm({"app": 0.4}), build_traffic([rps] * 100, **times, **fields))


def get_means_ms(work: dict[str, Any]) -> list[float]:
    return [to_ms(parameters["mean"]) for each in work.values() for parameters in each.values()]


@pytest.mark.parametrize(("slow_ms", "has_routes"), [(41, True), (39, False)])
def test_routes_are_kept_apart_if_one_takes_over_twice_as_long(
    slow_ms: int, tmp_path: Path, *, has_routes: bool
) -> None:
    draft = make_draft(tmp_path, APP)
    routes = {f"/{ms}": {"share": 0.5, "latency": spread(ms)} for ms in (20, slow_ms)}

    Calibration(draft, {"app": measure(6.1)}, [record(20, 30, routes=routes)], []).apply(
        lambda _: None
    )

    found = draft.services["app"].get("routes", {})
    cpu_ms = [get_means_ms(each["work"])[0] for each in found.values()]
    assert cpu_ms == ([4, 8.2] if has_routes else [])


def test_work_of_an_application_is_divided_among_the_routes_that_reach_it(tmp_path: Path) -> None:
    """The 60% that reach it take 6 / 0.6 = 10 ms of CPU time, and 40 ms with the proxy's 1 ms."""
    draft = make_draft(tmp_path, *PROXIED)
    logged = {"/static": (0.4, 1.4), "/fast": (0.45, 20), "/slow": (0.15, 100)}
    routes = {name: {"share": share, "latency": spread(ms)} for name, (share, ms) in logged.items()}
    measured = {"proxy": measure(1), "app": measure(6)}

    Calibration(draft, measured, [record(20, 25, routes=routes)], ["proxy"]).apply(lambda _: None)

    assert draft.services["proxy"]["routes"] == {
        "/static": {"share": "40%", "calls": []},
        "/fast": {"share": "45%", "calls": [{"to": "app", "route": "/fast"}]},
        "/slow": {"share": "15%", "calls": [{"to": "app", "route": "/slow"}]},
    }
    app = draft.services["app"]
    assert get_means_ms(app["work"]) == [10, 29]
    assert [(each["share"], *get_means_ms(each["work"])) for each in app["routes"].values()] == [
        ("75%", 5, 14.5),
        ("25%", 25, 72.5),
    ]
    assert [each["lognormal"]["cv"] for each in app["work"].values()] == [0.5, 2]
    assert ("services", "app", "work", "io_wait") in [each.path for each in draft.assumptions]


@pytest.mark.parametrize(("cpus", "wait_ms"), [(0.59, 20 - 12), (0.61, 30 - 12)])
def test_wait_is_fitted_to_the_busiest_recording_unless_it_has_queues(
    cpus: float, wait_ms: int, tmp_path: Path
) -> None:
    draft = make_draft(tmp_path, APP)
    measured = {"app": measure(6, cpus, calls=2)}

    Calibration(draft, measured, [record(5, 30), record(20, 20)], []).apply(lambda _: None)

    assert get_means_ms(draft.services["app"]["work"]) == [6, wait_ms]


@pytest.mark.parametrize(
    ("simulated_ms", "range_ms"),
    [(8.5, [1.5, 4.5, 10.5]), (6.5, [3, 6, 12]), (20, [0.9, 1.8, 7.8])],  # At most 70% is removed.
)
def test_cpu_time_that_the_simulation_adds_is_not_counted_twice(
    simulated_ms: float, range_ms: list[float], tmp_path: Path
) -> None:
    """A call was measured to take 6 ms, and 1 ms of the idle usage at 40 calls per second."""
    draft = make_draft(tmp_path, APP)
    measured = {"app": measure(6, calls=2, idle_cpus=0.04)}
    recording = SwarmRecording(build_swarm({"app": 0.4}), build_traffic([20] * 100))
    results = {20: CalibrationRunResult({"app": simulated_ms / 1e3}, {})}

    Calibration(draft, measured, [recording], []).apply(results.__getitem__)

    (cpu,) = (each for each in draft.assumptions if "cpu" in each.path)
    assert [to_ms(each) for each in (cpu.low, cpu.value, cpu.high)] == range_ms


def test_fewer_calls_explain_the_same_cpu_usage() -> None:
    service = measure(6, calls=2, wakeup_s=0.004)
    # The task is idle for 60% of the time, and a gap has a mean of 25 ms. After 6 ms, it is cold.
    cold_s = 0.004 * 0.6 * (1 - np.exp(-6 / 25)) * 25 / 6

    fewer = service.assign_cpu_to_fewer_calls(0.25)

    assert service.compute_cpu_s_per_call(service.heaviest) == pytest.approx(0.006 + cold_s)
    assert fewer.calls_per_request == 0.5
    expected_s = [4 * (each + cold_s) - cold_s for each in (0.006, 0.003, 0.012)]
    assert astuple(fewer.cost)[:3] == pytest.approx(expected_s)


def test_upper_bound_of_a_database_allows_for_a_new_connection(tmp_path: Path) -> None:
    """PostgreSQL takes 12 ms to accept one, which counts for the 90% of a node that are idle."""
    draft = make_draft(tmp_path, APP)
    recording = record(20, 30)
    postgres = identify_program("postgres")
    without = postgres._replace(facts={**postgres.facts, "work.connect_cpu": {}})

    cost, plain = (
        measure_services(draft, [recording], {"app": ("app", each)}, is_load_known=True)["app"].cost
        for each in (postgres, without)
    )

    assert cost.high_s == pytest.approx(plain.high_s * (1 + 0.012 * 0.9 / plain.cpu_s))


def test_saturated_tasks_share_the_requests_that_did_not_fail() -> None:
    recording = record(20, 30)
    recording.traffic.errors, recording.traffic.aborted = 300, 100
    restarted = build_container("app", -0.01)
    recording.swarm.containers += [build_container("app", 0.58), restarted]

    (level,) = split_into_load_levels(recording, "app", 0.5)

    assert (level.rps, level.cpus, level.has_backlog) == pytest.approx((8, 0.49, True))


@pytest.mark.parametrize(
    ("received", "mean_ms", "is_reused"), [(710, 49, False), (690, 49, True), (710, 51, True)]
)
def test_even_traffic_at_a_light_load_shows_a_connection_for_each_call(
    received: int, mean_ms: int, tmp_path: Path, *, is_reused: bool
) -> None:
    """At 50 ms, each of two callers has half a request in progress."""
    draft = make_draft(tmp_path, CALLING, "api: {image: own/api}")
    recording = record(20, mean_ms)
    recording.swarm.running_tasks["app"] = 2
    recording.swarm.containers += [build_container("api", 0.1, n) for n in (1000, received)]
    services = {name: (name, identify_program("own/app")) for name in ("app", "api")}

    assume_connection_reuse(draft, recording, services)

    assert bool(draft.calls["app"][0].connection["max_idle"]) == is_reused


@pytest.mark.parametrize("first_s", [0.001, 0.2])
def test_wait_is_adjusted_to_the_anchor_although_queues_amplify_it(first_s: float) -> None:
    """One worker serves 20 req/s. By M/M/1, a time of 40 ms gives responses of 200 ms."""
    first = ServiceTimeFit(1, first_s, 1)
    model: Any = SimpleNamespace(
        compute_misfit=lambda *_: 0, add_simulation=lambda *_: None, fit_latencies=lambda _: first
    )
    search = search_service_times(model, {"mean": 0.2}, first, Anchor("mean", 0.2, 0.04))

    def simulate(fits: Any) -> list[dict[str, float]]:
        time_s = 0.01 + fits[0].wait_s
        return [{"mean": time_s / (1 - 20 * time_s)} if time_s < 0.05 else {}]

    (fit,) = run_searches([search], simulate)

    assert simulate([fit])[0]["mean"] == pytest.approx(0.2, rel=0.03)


def test_application_without_a_proxy_has_the_work_of_its_routes(tmp_path: Path) -> None:
    draft = make_draft(tmp_path, APP)
    logged = {"/fast": (0.745, 20), "/slow": (0.251, 100), "/rare": (0.004, 900)}
    routes = {name: {"share": share, "latency": spread(ms)} for name, (share, ms) in logged.items()}

    Calibration(draft, {"app": measure(6)}, [record(20, 30, routes=routes)], []).apply(
        lambda _: None
    )

    # Eight requests are too few for a route of their own.
    found = draft.services["app"]["routes"]
    assert {name: set(each) for name, each in found.items()} == {
        name: {"share", "work"} for name in ("/fast", "/slow", "/(other)")
    }


def test_simulated_queueing_is_taken_out_of_the_wait(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The log has a median of 30 ms, of which 6 ms are CPU time. The simulation adds 25%."""
    monkeypatch.undo()  # This needs the real model.
    monkeypatch.setattr(service_times, "RANDOM_REQUESTS_PER_FIT", 1000)
    monkeypatch.setattr(service_times, "MAX_SIMULATED_FITS", 2)
    draft = make_draft(tmp_path, APP)
    normals = np.random.default_rng(3).standard_normal((2, 4000))

    def simulate(_: float) -> CalibrationRunResult | None:
        total_s = 0
        for each, normal in zip(draft.services["app"]["work"].values(), normals, strict=False):
            width = np.log1p(each["lognormal"]["cv"] ** 2)
            mean_s = to_ms(each["lognormal"]["mean"]) / 1e3
            total_s += 1.25 * mean_s * np.exp(np.sqrt(width) * normal - width / 2)
        times_s = np.quantile(total_s, (0.5, 0.9, 0.99))
        return CalibrationRunResult(
            {"app": 0.006}, {"": dict(zip(("p50", "p90", "p99"), times_s, strict=True))}
        )

    Calibration(draft, {"app": measure(6)}, [record(20, 30)], []).apply(simulate)

    # The fit also weighs the other percentiles. Without the correction, it would be 25% too slow.
    assert simulate(20).latency_s[""]["p50"] == pytest.approx(0.03, rel=0.08)


@pytest.mark.parametrize("is_load_known", [True, False])
def test_cpu_time_without_a_log_has_a_range_only_if_the_load_is_given(
    tmp_path: Path, *, is_load_known: bool
) -> None:
    draft = make_draft(tmp_path, APP, "idle: {image: own/idle, command: celery worker}")
    recording = SwarmRecording(build_swarm({"app": 0.4, "idle": 0.3}))
    services = {name: (name, identify_program("own/app")) for name in ("app", "idle")}

    measured = measure_services(draft, [recording], services, is_load_known=is_load_known)

    (app,) = measured.values()
    assert (app.is_fitted, app.cost.low_s < app.cost.high_s) == (is_load_known,) * 2
    assert app.compute_cpu_s_per_call(app.heaviest) == pytest.approx(0.4 / 20)
    assert draft.header_comment_sentences[-1].endswith("idle 0.3")
