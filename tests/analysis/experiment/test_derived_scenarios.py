"""The scenario that an experiment derives from the user's."""

from __future__ import annotations

import pytest

from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.loading import loads
from netsim.scenario.assumed_values import replace_assumed_values
from tests.analysis.experiment.fake_runner import TEXT
from tests.results.made_up import S

OPERATIONS = """operations:
  - {at: 1500ms, scale: {web: 7}}
  - {at: 500ms, scale: {web: 3}}
"""


def test_later_operation_decides_the_state_after_all_of_them() -> None:
    after = Experiment(loads(TEXT + OPERATIONS)).after_operations()

    assert after.system.services["web"].replicas == 7


def test_own_events_move_into_the_warmup_and_keep_their_distance() -> None:
    scenario = loads(TEXT + OPERATIONS, overrides={"warmup": "2s"})

    after = Experiment(scenario).after_own_events(10 * S).system

    assert after.warmup_ps == 14 * S
    assert sorted(each.at / S for each in after.operations) == [-11.5, -10.5]


@pytest.mark.parametrize(
    ("scope", "kept"), [("all", [0, 1, 2, 3]), ("load", [0, 1, 2]), ("users", [0, 1])]
)
def test_search_keeps_only_the_thresholds_that_more_load_can_violate(
    scope: str, kept: list[int]
) -> None:
    texts = (
        "users.latency.p99 < 1s",
        "users.errors < 1%",
        "nodes.worker-1.cpu < 50%",
        "users.throughput > 10/s",
    )

    experiment = Experiment(loads(TEXT), event="none", thresholds=texts, scope=scope)

    assert experiment.list_thresholds() == [texts[index] for index in kept]


def test_routes_change_in_proportion_to_the_guessed_cpu_time_of_their_service() -> None:
    routes = "{/a: {share: 50%, work: {cpu: 1500us}}, /b: {share: 50%, work: {cpu: 500us}}}"
    text = TEXT.replace("work: {cpu", f"routes: {routes}, work: {{cpu")
    scenario = loads(text + "assumed: {services.web.work.cpu: {value: 1ms, range: [1ms, 4ms]}}")

    web = replace_assumed_values(scenario, {scenario.assumptions[0]: "4ms"}).services["web"]

    assert [each.work.cpu.mean / S for each in web.routes.values()] == [0.006, 0.002]
