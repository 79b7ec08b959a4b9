"""Compares forecasts from recordings of WordPress, Express and Gitea with load tests of them.

`python -m validation.applications.forecasts` prints all points, including the misses.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import run
from netsim.analysis.verify import verify
from netsim.importers.live.importer import import_swarm
from netsim.importers.live.recording import read_recording
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.fan_out import get_endpoint_fan_out
from netsim.scenario.unknowns import list_unknowns
from validation.applications import forecasts as lab
from validation.applications.forecasts import ASSETS, COLD_START, EXPRESS, GITEA, WORDPRESS, Case

pytestmark = pytest.mark.slow

by_folder = partial(
    pytest.mark.parametrize, "case", ids=lambda case: f"{case.folder}-{case.recording}"
)


def test_static_files_do_not_reach_the_application() -> None:
    """One of five requests was for a page, which took 52 ms of CPU time in the load tests."""
    scenario = loads(import_swarm(lab.read_recordings(ASSETS)).to_yaml()[0])

    assert get_endpoint_fan_out(scenario, "web").requests_by_endpoint["wordpress"] == pytest.approx(
        0.2
    )
    assert scenario.services["wordpress"].routes["/"].work.cpu.mean / 1e9 == pytest.approx(
        52, rel=0.1
    )
    assumed = next(each for each in scenario.assumptions if each.path[1:3] == ("wordpress", "work"))
    slow = replace_assumed_values(scenario, {assumed: "100ms"})
    assert slow.services["wordpress"].routes["/"].work.cpu.mean / 1e9 == pytest.approx(100)


def test_cold_start_before_an_unfiltered_recording_does_not_set_the_variation() -> None:
    """Its p99 would give a coefficient of variation of 3. The warm recording gives 0.13."""
    imported = import_swarm(lab.read_recordings(COLD_START))

    assert imported.draft.services["wordpress"]["work"]["cpu"]["lognormal"]["cv"] < 0.5
    assert any("cold start" in each for each in imported.draft.header_comment_sentences)


def test_connection_reuse_is_an_assumption_with_a_range() -> None:
    """The forum opens a connection for each call. Only `posts` has two tasks that can show it."""
    recording = read_recording(lab.DATA / "forecasts" / "forum")
    scenario = loads(import_swarm([recording]).to_yaml()[0])

    calls = scenario.services["web"].calls
    assert {str(call.to): call.connection.max_idle for call in calls} == {"people": 64, "posts": 0}
    assumed = [each for each in scenario.assumptions if "max_idle" in each.path]
    assert [(each.low, each.high) for each in assumed] == [("0", "64")] * 2
    changed = replace_assumed_values(scenario, dict.fromkeys(assumed, "0"))
    assert not any(call.connection.max_kept_connections for call in changed.services["web"].calls)


def test_fitted_cpu_times_are_no_unknown() -> None:
    text = lab.import_case(EXPRESS)

    assert list_unknowns(loads(text)) == ()
    assert list_unknowns(loads(text.replace("fitted: true", "fitted: false"))) == ("cpu",)


@pytest.mark.full
@by_folder([WORDPRESS, EXPRESS, GITEA])
@pytest.mark.usefixtures("only_max_load")
def test_breaking_load_lies_in_the_range_from_one_light_recording(case: Case) -> None:
    """Gitea broke somewhere between two loads, and the range must contain both."""
    _, low, high = lab.forecast_capacity(case)

    assert low < min(case.capacity_rps) <= max(case.capacity_rps) < high


@pytest.mark.full
@pytest.mark.parametrize(
    ("case", "rps"), [(WORDPRESS, 7.2), (GITEA, 6.9), (GITEA, 9.5), (EXPRESS, 660)]
)
def test_load_at_which_the_real_system_failed_does_not_pass(case: Case, rps: float) -> None:
    """Once its database was saturated, Gitea answered as few as 6.9 req/s."""
    assert lab.forecast_load(case, rps)[0] != "pass"
    assert lab.forecast_load(case, lab.read_recordings(case)[0].compute_rps())[0] == "pass"


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
def test_two_recordings_give_the_breaking_load_of_wordpress() -> None:
    value, _, _ = lab.forecast_capacity(replace(WORDPRESS, second="2x"))

    assert value == pytest.approx(6.9, rel=0.15)


@pytest.mark.full
def test_two_recordings_remove_the_false_overload_of_express() -> None:
    """It served 316 req/s with a p50 of 1.8 ms. From one recording, every request times out."""
    verdict, latency_s = lab.forecast_load(replace(EXPRESS, second="6x"), 316)

    assert verdict != "fail"
    assert latency_s["p50"] == pytest.approx(0.00179, rel=0.25)


@pytest.mark.full
@by_folder(lab.ONE_RECORDING)
def test_scenario_passes_verification_against_its_own_recording(case: Case) -> None:
    scenario = loads(lab.import_case(case))
    (recording,) = lab.read_recordings(case)

    assert not verify(
        scenario, recording, case.folder, 0.2, partial(run, effort="verdict")
    ).mismatches


@pytest.mark.full
@pytest.mark.parametrize("folder", lab.SERIES_TITLES)
@pytest.mark.usefixtures("only_max_load")
def test_breaking_load_lies_in_the_range_from_two_recordings(folder: str) -> None:
    """The estimates for Django, Node-RED and Datasette are known to be more than 15% too low."""
    case = lab.build_series_case(folder)
    value, low, high = lab.forecast_capacity(case)

    assert low < case.capacity_rps[0] < high
    assert value < 1.15 * case.capacity_rps[0]
    assert (value < 0.85 * case.capacity_rps[0]) == (folder in ("django", "node-red", "datasette"))
