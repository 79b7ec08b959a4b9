"""Which recommendations a problem gets, in which order, if each change removes a given harm."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any
from unittest.mock import Mock

import pytest

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import PROBE
from netsim.analysis.recommend.candidates import Candidate, iter_recommendations
from netsim.analysis.recommend.change import ScenarioChange
from netsim.analysis.recommend.search import Assessment, Attempt, Objective
from netsim.core.messages import Message
from netsim.scenario.key_paths import parse_key_path
from tests.analysis.recommend.small_swarm import make_swarm

#: The key and the new value of some changes, by their kind.
SETTINGS = {
    "start_first": ("services.web.update_config.order", "start-first"),
    "backlog": ("services.web.work.backlog", 4096),
    "cancel": ("services.web.work.on_disconnect", "cancel"),
    "retries": ("load.users.retries.max", 2),
    "replicas": ("services.web.replicas", 2),
    "workers": ("services.web.work.workers", 16),
    "nodes": ("nodes.app.count", 5),
    "cores": ("nodes.app.cores", 4),
}
HARM = 10


@dataclass
class Harm(Assessment):
    left: int
    proposals: list[ScenarioChange]
    main_cause: tuple[None, Diagnosis] | None

    @property
    def is_met(self) -> bool:
        return self.left <= 0

    def improves_on(self, before: Harm) -> bool:
        return self.left < before.left

    def propose_changes(self) -> Iterator[ScenarioChange]:
        yield from self.proposals


def list_recommendations(
    gains: dict[str, int],
    is_worth: Callable[[str], bool] = bool,
    *,
    starts_plain: bool = False,
) -> list[str]:
    """Return the kinds of change in each recommendation. The main cause is a short accept queue."""
    scenario = make_swarm("work: {backlog: 8}")
    proposals = [
        ScenarioChange.from_keys_and_value(
            [parse_key_path(SETTINGS[kind][0])],
            SETTINGS[kind][1],
            Message.model_construct(code=f"change.{kind}", params={"old": 1, "new": 2}),
        )
        for kind in gains
    ]

    def list_kinds(changes: Any) -> list[str]:
        return [step.code.removeprefix("change.") for x in changes for step in x.instructions]

    def read(found: Any) -> Harm:
        kinds = list_kinds(found[0].experiment.changes)
        cause = Diagnosis(scenario, "cpu" if "backlog" in kinds else "backlog", "web")
        return Harm(HARM - sum(gains.get(kind, 0) for kind in kinds), proposals, (None, cause))

    def recommend(candidate: Candidate[Harm]) -> Any:
        name = "+".join(list_kinds([candidate.change])) + " first" * candidate.is_first_step
        return name if is_worth(name) else None

    goals = {Objective(lambda base, _: [Evidence(base, [])], read, PROBE): None}
    attempt = Attempt(Mock())
    return list(
        iter_recommendations(
            Experiment(scenario), goals, attempt, recommend, None, starts_plain=starts_plain
        )
    )


@pytest.mark.parametrize(
    ("gains", "expected"),
    [
        pytest.param({"replicas": 10, "backlog": 10}, ["backlog", "replicas"], id="cheapest-first"),
        pytest.param({"nodes": 10, "replicas": 10}, ["replicas"], id="no-needless-hardware"),
        pytest.param({"nodes": 10, "cores": 10}, ["nodes", "cores"], id="other-hardware"),
        pytest.param({"cancel": 10, "replicas": 10}, ["replicas"], id="no-needless-workaround"),
        pytest.param({"nodes": 10, "cancel": 10}, ["cancel"], id="workaround-before-hardware"),
        pytest.param({"backlog": 10, "replicas": 9}, ["backlog"], id="no-partial-alternative"),
        pytest.param({"backlog": 4, "replicas": 6}, ["backlog+replicas"], id="two-steps"),
        pytest.param({"backlog": 4, "replicas": 10}, ["replicas"], id="needless-step"),
        pytest.param({"backlog": 4, "replicas": 0}, ["backlog"], id="only-closer"),
        pytest.param({"backlog": 0, "replicas": -3}, [], id="nothing-helps"),
        pytest.param({"retries": 10}, [], id="load-generator"),
    ],
)
def test_recommendations_are_the_cheapest_one_and_those_that_are_as_good(
    gains: dict[str, int], expected: list[str]
) -> None:
    assert list_recommendations(gains) == expected


def test_recommendation_has_at_most_four_steps() -> None:
    gains = dict.fromkeys(["start_first", "backlog", "replicas", "workers", "nodes"], 2)

    assert list_recommendations(gains) == ["start_first+backlog+replicas+workers"]


def test_hardware_gets_its_turn_if_the_cheaper_change_is_not_worth_it() -> None:
    assert list_recommendations({"replicas": 10, "nodes": 10}, lambda name: name != "replicas") == [
        "nodes"
    ]


@pytest.mark.parametrize(
    ("gains", "expected"),
    [
        ({"backlog": 4, "replicas": 10}, ["backlog first", "replicas"]),
        ({"backlog": 0, "replicas": 10}, ["replicas"]),
        ({"start_first": 10, "backlog": 10}, ["backlog", "start_first"]),
    ],
)
def test_change_that_removes_the_main_cause_comes_first_if_it_helps(
    gains: dict[str, int], expected: list[str]
) -> None:
    assert list_recommendations(gains, starts_plain=True) == expected
