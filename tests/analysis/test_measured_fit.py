"""What a measured response time says about guessed CPU times and open waits."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from unittest.mock import Mock

import pytest

import netsim
from netsim.analysis import import_runs
from netsim.analysis.import_runs import fit_imported_scenario, simulate_imported_scenario
from netsim.analysis.inputs import measured_fit
from netsim.analysis.inputs.loading import loads
from netsim.core.units import parse_duration
from netsim.importers.live.service_times import Anchor
from netsim.scenario.measurement_fit import MeasurementFit
from tests.results.made_up import S

MS = S // 1000
GUESSES = """netsim: 1
nodes: {node: {role: manager, cores: 4}}
services:
  web:
    ports: ["80:80"]
    work: {cpu: 40ms, io_wait: 0s, workers: 8}
    calls: [{to: db, count: 2}, {to: cache, count: 4}]
  db: {work: {cpu: {exponential: {mean: 3ms}}, workers: 8}}
  cache: {work: {cpu: 5ms, workers: 8}}
load: {users: {from: outside, to: "web:80", rate: 3/s, measured: {%s}}}
assumed:
  services.web.work.cpu: {value: 40ms, range: [1ms, 100ms]}
  services.cache.work.cpu: {value: 5ms, range: [1ms, 50ms]}
  services.web.work.io_wait: {value: 0s}
"""
ROUTES = """netsim: 1
nodes: {node: {role: manager, cores: 4}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    work: {cpu: 4ms, io_wait: 0s, workers: 8}
    routes: {/: {share: 75%, work: {cpu: 2ms}}, /buy: {share: 25%, work: {cpu: 10ms}}}
load:
  users: {from: outside, to: "web:80", rate: 3/s, measured: {rate: 10/s, p50: 30ms, mean: 44ms}}
assumed: {services.web.work.io_wait: {value: 0s}}
"""


@pytest.fixture
def search(monkeypatch: pytest.MonkeyPatch) -> Mock:
    """Replace the search with one that finds a wait of 40 ms, and simulate nothing."""
    search = Mock()
    fit = Mock(cv=0.7, wait_s=0.04, wait_cv=0.3)

    def run_searches(searches: list[object], simulate: Callable[..., object]) -> list[Mock]:
        simulate([fit] * len(searches))
        return [fit] * len(searches)

    search.simulate.return_value = {}
    monkeypatch.setattr(measured_fit, "ResponseTimeModel", search.model)
    monkeypatch.setattr(measured_fit, "search_service_times", search.start)
    monkeypatch.setattr(measured_fit, "run_searches", run_searches)
    monkeypatch.setattr(measured_fit._Fitter, "simulate", lambda x: search.simulate({**x.values}))
    return search


def get_range_ms(fit: MeasurementFit, service: str, key: str = "cpu") -> list[float]:
    (found,) = (each for each in fit.assumptions if each.path[1:] == (service, "work", key))
    return [parse_duration(text) / MS for text in (found.low, found.value, found.high)]


@pytest.mark.usefixtures("search")
@pytest.mark.parametrize(
    ("measured", "web_ms", "cache_ms"),
    [
        ("rate: 10/s, p50: 900ms", [1, 40, 100], [1, 5, 50]),
        # db leaves 30 ms. The guesses add up to 60 ms, and may explain half of the rest.
        ("rate: 10/s, p50: 36ms", [1, 10, 30], [1, 1.25, 7.5]),
        ("rate: 10/s, p50: 36ms, mean: 66ms", [1, 20, 60], [1, 2.5, 15]),
        # They may also use half of the four CPUs.
        ("rate: 250/s, p50: 900ms", [1, 8, 16], [1, 2, 4]),
        # A tenth of the time is left for them in any case.
        ("rate: 10/s, p50: 6ms", [0.2, 0.2, 0.6], [0.025, 0.025, 0.15]),
    ],
)
def test_guessed_cpu_times_are_lowered_to_what_the_measurement_allows(
    measured: str, web_ms: list[float], cache_ms: list[float]
) -> None:
    fit = fit_imported_scenario(GUESSES % measured)

    assert get_range_ms(fit, "web") == pytest.approx(web_ms)
    assert get_range_ms(fit, "cache") == pytest.approx(cache_ms)
    assert fit.values["services", "web", "work", "cpu"].mean == pytest.approx(web_ms[1] * MS)


def test_fit_sets_the_wait_and_the_variation_of_a_given_cpu_time(search: Mock) -> None:
    fit = fit_imported_scenario(GUESSES % "rate: 100/s, p50: 36ms")

    db = fit.values["services", "db", "work", "cpu"]
    low_ms, value_ms, high_ms = get_range_ms(fit, "db")
    assert (db.kind, db.mean, db.cv) == ("lognormal", 3 * MS, 0.7)
    # db uses 15% of the CPUs, and its time can change by 45% from no load to saturation.
    assert (value_ms, high_ms / low_ms) == pytest.approx((3, (1 + 0.45 * 0.85) ** 2), rel=0.01)
    assert get_range_ms(fit, "web", "io_wait") == [40 / 1.25, 40, 40 * 1.25]
    assert sorted(search.model.call_args.args[0]) == pytest.approx(
        [0.006, 0.0075, 0.0075], rel=0.01
    )
    assert search.start.call_args.args[-1][:2] == ("p50", 0.036)
    assert search.simulate.call_args_list[0].args[0]["services", "db", "work", "cpu"] == db


@pytest.mark.usefixtures("search")
def test_wait_is_fitted_without_a_given_cpu_time_only_in_an_import() -> None:
    text = GUESSES % "rate: 10/s, p50: 36ms" + "  services.db.work.cpu: {value: 3ms}\n"

    assert not measured_fit.fit_to_measurements(loads(text)).values
    assert fit_imported_scenario(text).values


def test_routes_wait_in_proportion_to_their_cpu_time(search: Mock, tmp_path: Path) -> None:
    (file := tmp_path / "routes.yaml").write_text(ROUTES)

    web = netsim.load(file, {"services.web.replicas": 5}).services["web"]

    assert [route.work.io_wait.mean / MS for route in web.routes.values()] == [20, 100]
    # The 16 workers that were measured are all busy at 10 req/s if a request takes 1.6 s.
    assert search.start.call_args.args[-1] == Anchor("mean", 0.044, pytest.approx(1.6 - 0.004))


def test_measured_routes_replace_the_measurement_of_their_workload(search: Mock) -> None:
    fit_imported_scenario(ROUTES.replace("mean: 44ms", "routes: {/buy: {p50: 90ms}}"))

    assert [call.args[-1][:2] for call in search.start.call_args_list] == [("p50", 0.09)]


@pytest.mark.usefixtures("search")
def test_only_the_first_service_on_a_path_gets_the_wait() -> None:
    text = GUESSES.replace("cpu: 5ms,", "cpu: 5ms, io_wait: 0s,") % "rate: 10/s, p50: 36ms"

    fit = fit_imported_scenario(text + "  services.cache.work.io_wait: {value: 0s}\n")

    assert [path[1] for path in fit.values if path[-1] == "io_wait"] == ["web"]


def test_draft_of_an_import_is_simulated_with_local_clients(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(import_runs, "choose_duration_ps", lambda *_: S)
    text = ROUTES.partition(", measured")[0] + "}\noutside: {rtt: 80ms}\nwarmup: 0s\n"

    result = simulate_imported_scenario(text.replace("2ms", "10ms"), 20)

    cpu_s, latency_s = result.cpu_s_per_call["web"], result.latency_s["/buy"]["p50"]
    assert (cpu_s, latency_s) == pytest.approx((0.01, 0.01), rel=0.1)  # The kernel adds a little.
