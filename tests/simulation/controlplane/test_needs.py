"""Tests for tasks whose start or health check needs another service.

The outcomes of the power cut and the update are those of Docker 28.5.2 with the same timings.
"""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.results.schema.failovers import FailoverMetrics
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.problems import ScenarioError
from tests.helpers import load_scenario_text
from validation.swarm_lab.needs.__main__ import compare

RECORDING = Path(__file__).parents[2] / "data" / "swarm_lab" / "needs.jsonl"
#: The name of db resolves only after its first health check, 30 s after its start.
SCENARIO_YAML = """netsim: 1
duration: 130s
warmup: 1s
nodes: {box: {role: manager, boot_time: 5s}}
services:
  api: {ports: ["80:80"], image: {shutdown_time: 0s}}
  db: {image: {shutdown_time: 0s}, healthcheck: {interval: 30s}}
load: {users: {from: outside, to: "api:80", rate: 2/s, timeout: 2s}}
"""
POWER_CUT = {"faults": "[{at: 1s, crash: box, for: 5s}]", "services.api.image.needs": "[db]"}
CHECK = {"services.api.healthcheck": "{interval: 5s, timeout: 3s, needs: [db]}"}
UPDATE = CHECK | {"operations": "[{at: 1s, update: {db: {force: true}}}]"}
THREE_ATTEMPTS = {"services.api.restart_policy.max_attempts": 3}


def simulate(folder: Path, settings: dict[str, object]) -> FailoverMetrics:
    scenario = load_scenario_text(SCENARIO_YAML, folder, settings)
    return netsim.run(scenario, runs=1, effort="verdict").failovers[0]


@pytest.mark.sample(every=5)
@pytest.mark.parametrize(
    ("settings", "outcome"),
    [
        (POWER_CUT | THREE_ATTEMPTS, "not_recovered"),
        (POWER_CUT, "recovered"),
        (POWER_CUT | THREE_ATTEMPTS | {"services.api.image.if_unavailable": "wait"}, "recovered"),
        (UPDATE, "recovered"),
        (UPDATE | {"services.api.restart_policy.condition": "on-failure"}, "not_recovered"),
    ],
)
def test_restart_policy_decides_the_outcome(
    settings: dict[str, object], outcome: str, tmp_path: Path
) -> None:
    event = simulate(tmp_path, settings)

    assert event.outcome == outcome
    if outcome == "recovered":
        assert {x.service for x in event.phases if x.kind == "dependency"} == {"db"}
    else:
        assert event.causes[0].code == "missing_dependency"


@pytest.mark.slow
@pytest.mark.parametrize(("delay", "is_stopped"), [("2s", False), ("4s", True)])
def test_slow_answer_fails_a_check_only_after_its_timeout(
    *, delay: str, is_stopped: bool, tmp_path: Path
) -> None:
    fault = f"[{{at: 1s, degrade_task: db.1, delay: {delay}, for: 60s}}]"

    event = simulate(tmp_path, CHECK | {"faults": fault})

    assert bool(event.failed_requests) == is_stopped
    assert event.outcome == "recovered"


@pytest.mark.slow
def test_missing_need_is_the_cause_although_the_start_is_too_slow_to_ask(tmp_path: Path) -> None:
    settings = {
        "faults": "[{at: 1s, kill_task: api.1}]",
        "services.db.replicas": "0",
        "services.api.image.needs": "[db]",
        "services.api.image.startup_time": "60s",
        "services.api.healthcheck": "{interval: 1s, retries: 2}",
    }

    event = simulate(tmp_path, settings)

    assert event.outcome_cause.code == "missing_dependency"


@pytest.mark.slow
def test_services_that_wait_for_each_other_never_return(tmp_path: Path) -> None:
    waits = {f"services.{x}.image.if_unavailable": "wait" for x in ("api", "db")}

    event = simulate(tmp_path, POWER_CUT | waits | {"services.db.image.needs": "[api]"})

    assert event.outcome == "not_recovered"


@pytest.mark.parametrize(
    ("settings", "code"),
    [
        ({"services.api.image.needs": "[bd]"}, "UNKNOWN_SERVICE"),
        ({"services.api.image.needs": "[api]"}, "BAD_VALUE"),
        (CHECK | {"networks": "{own: {}}", "services.db.networks": "[own]"}, "NO_COMMON_NETWORK"),
    ],
)
def test_need_must_be_reachable(settings: dict[str, object], code: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as error:
        load_scenario_text(SCENARIO_YAML, tmp_path, settings)

    assert [each.code for each in error.value.problems] == [code]


@pytest.mark.parametrize(("settings", "unreached"), [({}, ["db"]), (CHECK, [])])
def test_service_that_only_a_check_needs_matters_to_requests(
    settings: dict[str, object], unreached: list[str], tmp_path: Path
) -> None:
    scenario = load_scenario_text(SCENARIO_YAML, tmp_path, settings)

    assert list_unreached_services(scenario) == unreached


@pytest.mark.slow
def test_recorded_cases_have_the_real_outcome_and_times() -> None:
    behaviors = compare(RECORDING)

    assert len(behaviors) >= 12
    assert [seed for seed, (real, own) in behaviors.items() if not real.agrees_with(own)] == []
