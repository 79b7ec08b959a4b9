"""The search over changes, on goals whose answers are given as tables."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any
from unittest.mock import Mock

import pytest

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import EVENT, PROBE, StoppingRule
from netsim.analysis.inputs.loading import loads
from netsim.analysis.recommend.change import (
    ScenarioChange,
    adapt_to_autoscalers,
    change_node_count,
    change_replicas,
    join_changes,
)
from netsim.analysis.recommend.search import Assessment, Attempt, Changes, ChangeSearch, Objective
from netsim.core.messages import message
from netsim.scenario.key_paths import parse_key_path
from netsim.scenario.schema.root import Scenario
from tests.analysis.recommend.proposals import propose
from tests.analysis.recommend.small_swarm import HOST_PORT, make_swarm, read_settings

SCENARIO = loads("""netsim: 1
nodes: {node: {role: manager, memory: 10GiB}}
services:
  a: {}
  b: {}
  db: {storage: local}
  beat: {singleton: true}
  large: {resources: {limits: {memory: 5G}}}
""")
#: The harm and its cause, by the names of the services that have two replicas.
Table = Mapping[str, tuple[int, str]]


@dataclass
class Row(Assessment):
    harm: int
    cause: str

    @property
    def is_met(self) -> bool:
        return not self.harm

    def improves_on(self, before: Row) -> bool:
        return self.harm < before.harm

    def has_other_cause(self, before: Row) -> bool:
        return self.cause != before.cause

    def propose_changes(self) -> Iterator[ScenarioChange]:
        yield change_replicas(self.cause, 1, 2)


def create_goal(assess: Callable[[Scenario], Row]) -> Objective[Row]:
    return Objective(lambda base, _: [Evidence(base, [])], lambda x: assess(x[0].scenario), PROBE)


def look_up(table: Table) -> Objective[Row]:
    def assess(scenario: Scenario) -> Row:
        return Row(
            *table["+".join(k for k, spec in scenario.services.items() if spec.replicas > 1)]
        )

    return create_goal(assess)


def solve(table: Table, *guards: Table) -> list[str]:
    search = ChangeSearch(Experiment(SCENARIO).with_changes)
    goal = look_up(table)
    changes: Changes = search.improve(goal, (), 4, list(map(look_up, guards)))
    return [str(path[1]) for c in search.prune([goal], changes) for path in c.values_by_key_path]


def test_change_that_a_later_one_makes_needless_is_removed() -> None:
    assert solve({"": (9, "a"), "a": (5, "b"), "a+b": (0, ""), "b": (0, "")}) == ["b"]


def test_change_that_uncovers_a_worse_problem_is_kept_with_its_proposal() -> None:
    assert solve({"": (9, "a"), "a": (50, "b"), "a+b": (0, ""), "b": (9, "a")}) == ["a", "b"]


def test_two_changes_that_together_do_harm_are_rejected() -> None:
    assert solve({"": (9, "a"), "a": (50, "b"), "a+b": (20, "b")}) == []


def test_change_that_breaks_another_goal_is_rejected() -> None:
    assert solve({"": (9, "a"), "a": (0, "a")}, {"": (0, ""), "a": (1, "a")}) == []


@pytest.mark.parametrize("name", ["db", "beat", "large"])
def test_change_that_risks_data_repeats_work_or_exceeds_memory_is_not_tried(name: str) -> None:
    assert solve({"": (9, name), name: (0, "")}) == []


def test_second_change_of_a_setting_starts_from_the_original_value() -> None:
    twice = change_replicas("a", 1, 2)
    (spare,) = propose("spare_replicas", twice.apply_to(SCENARIO), "a")

    (step,) = join_changes([twice, spare]).instructions

    assert (step.params["old"], step.params["new"]) == (1, 3)


def test_nodes_that_are_added_twice_are_counted_from_the_original_size() -> None:
    quorum = propose("managers", SCENARIO, "")[0]
    more = propose("nodes", quorum.apply_to(SCENARIO), "a")[0]

    (step,) = join_changes([quorum, more]).instructions

    assert (step.params["old"], step.params["new"]) == (1, 5)


def test_change_that_helped_by_luck_is_removed_by_a_better_experiment() -> None:
    search = ChangeSearch(Experiment(SCENARIO).with_changes)
    lucky = look_up({"": (1, "a"), "a": (0, "")})
    changes = search.improve(lucky, (), 4)

    search.replace_goal(lucky, look_up({"": (1, "a"), "a": (1, "a")}))

    assert (len(changes), search.prune([], changes)) == (1, ())


def test_client_retries_come_after_swarm_changes_and_never_join_them() -> None:
    scenario = loads("""netsim: 1
nodes: {node: {role: manager}}
services: {a: {ports: ["80:80"]}}
load: {users: {from: outside, to: "a:80", rate: 1/s}}
""")
    (retries,) = propose("retries", scenario, "")
    replicas = change_replicas("a", 1, 2)

    class EitherHelps(Row):
        def propose_changes(self) -> Iterator[ScenarioChange]:
            yield from (retries, replicas)

    def assess(scenario: Scenario) -> Row:
        gain = scenario.services["a"].replicas + scenario.load["users"].retries.max
        return EitherHelps(9 - gain, "a")

    assert ChangeSearch(Experiment(scenario).with_changes).improve(create_goal(assess), (), 4) == (
        replicas,
    )


@pytest.mark.parametrize(("rule", "simulations"), [(PROBE, 1), (EVENT, 2)])
def test_only_a_probe_ignores_the_settings_for_another_update(
    rule: StoppingRule, simulations: int
) -> None:
    class NeedsCheck(Row):
        def propose_changes(self) -> Iterator[ScenarioChange]:
            yield from propose("healthcheck", SCENARIO, "a")

    search = ChangeSearch(Experiment(SCENARIO).with_changes)
    read = Mock()
    own = create_goal(lambda x: NeedsCheck(int(not x.services["a"].healthcheck), ""))
    other = replace(create_goal(read), stopped=("b",), rule=rule)
    changes = search.improve(replace(own, stopped=("a",)), (), 1)

    for each in ((), changes):
        search.assess(other, each)

    assert (len(changes), read.call_count) == (1, simulations)


@pytest.mark.parametrize(("harm", "tries"), [(9, 1), (90, 2)])
def test_futile_change_is_tried_again_only_for_another_problem(harm: int, tries: int) -> None:
    class Comparable(Row):
        def is_like(self, other: Row) -> bool:
            return self == other

    tried = list[ScenarioChange]()
    search = ChangeSearch(Experiment(SCENARIO).with_changes, on_try=tried.append)
    goal = create_goal(lambda x: Comparable(harm if x.services["b"].replicas > 1 else 9, "a"))

    for premises in ((), (change_replicas("b", 1, 2),)):
        search.improve(replace(goal, premises=premises), (), 1)

    assert len(tried) == tries


def test_change_that_only_comes_closer_is_kept() -> None:
    assert solve({"": (9, "a"), "a": (5, "b"), "a+b": (2, "b"), "b": (4, "a")}) == ["a", "b"]


def set_key(key: str, value: Any) -> ScenarioChange:
    return ScenarioChange.from_keys_and_value(
        [parse_key_path(key)], value, message("change.assume")
    )


@pytest.mark.parametrize(
    ("key", "value", "unsafe"),
    [
        ("services.web.replicas", 3, {"web": "singleton: true"}),
        ("operations[0].scale.web", 3, {"web": "storage: local"}),
        ("services.web.update_config.order", "start-first", {"web": "storage: local"}),
        ("services.web.update_config.order", "start-first", {"port": f"'81:81', {HOST_PORT}"}),
        (
            "services.web.ports[0]",
            Mock(mode="host"),
            {"web": "update_config: {order: start-first}"},
        ),
        ("services.web.work.threads", 3, {"web": "singleton: true"}),
        ("services.web.work.threads", 3, {"web": "software: redis"}),
        ("services.web.placement.constraints", (), {"web": "storage: local"}),
    ],
)
def test_change_must_not_risk_data_repeat_work_or_wait_for_a_port(
    key: str, value: Any, unsafe: dict[str, str]
) -> None:
    change = set_key(key, value)

    assert change.is_allowed(make_swarm())
    assert not change.is_allowed(make_swarm(**unsafe))


def test_service_that_is_only_named_like_a_database_is_not_scaled() -> None:
    scenario = make_swarm(services="{web: {ports: ['80:80']}, db: {}}")

    assert not change_replicas("db", 1, 2).is_allowed(scenario)


@pytest.mark.parametrize(("new", "raised"), [(3, {}), (5, {"min": 5}), (9, {"min": 9, "max": 9})])
def test_autoscaler_must_not_take_new_replicas_back(new: int, raised: dict[str, int]) -> None:
    scenario = make_swarm("replicas: 3, autoscale: {target: {requests: 5/s}, min: 3, max: 7}")

    change = adapt_to_autoscalers(change_replicas("web", 2, new), scenario)

    expected = {f"web.autoscale.{key}": value for key, value in raised.items()}
    assert read_settings(change) == {"web.replicas": new} | expected
    assert change.apply_to(scenario).services["web"].autoscale.min == new


def test_combined_change_has_the_steps_notes_and_highest_cost_of_its_parts() -> None:
    (replica,) = propose("second_replica", SCENARIO, "a")
    (check,) = propose("healthcheck", SCENARIO, "b")
    nodes = change_node_count(SCENARIO, "node", 3)

    change = join_changes([check, nodes, replica])

    assert change.title.params["steps"] == (check.title, nodes.title, replica.title)
    assert [each.code for each in change.list_notes()] == [
        "change.must_be_stateless",
        "change.healthcheck_test",
    ]
    assert (change.cost, change.adds_nodes, replica.adds_nodes) == ("hardware", True, False)
    assert change.split() == (check, nodes, replica)


@pytest.mark.parametrize(
    ("key", "keeps_price"),
    [("count", True), ("cores", False), ("memory", False), ("nic.rate", False)],
)
def test_other_hardware_has_no_known_price(key: str, *, keeps_price: bool) -> None:
    changed = set_key(f"nodes.app.{key}", 8).apply_to(make_swarm(app="price: 0.25/h"))

    assert (changed.nodes["app"].price is not None) == keeps_price


@pytest.mark.parametrize(
    ("users", "key", "is_admitted"),
    [
        ("rate: 9/s", "timeout", False),
        ("rate: 9/s", "flows", True),
        ("rate: 9/s, client: ioredis", "timeout", True),
        ("sessions: 9", "timeout", True),
    ],
)
def test_load_generator_is_changed_only_on_request(
    users: str, key: str, *, is_admitted: bool
) -> None:
    scenario = make_swarm(users=users)
    change = set_key(f"load.users.{key}", 3)
    attempt = Attempt(Mock())

    assert (attempt.find_veto(scenario, change) is None) == is_admitted
    assert attempt._replace(may_edit_load=True).find_veto(scenario, change) is None


@pytest.mark.parametrize(
    ("key", "stopped", "is_affected"),
    [
        ("update_config.order", None, True),
        ("update_config.order", ("a",), True),
        ("update_config.order", ("b",), False),
        ("stop_grace_period", (), False),
        ("replicas", (), True),
    ],
)
def test_update_settings_matter_only_to_a_goal_that_stops_their_service(
    key: str, stopped: tuple[str, ...] | None, *, is_affected: bool
) -> None:
    goal = replace(look_up({}), stopped=stopped)

    assert goal.is_affected_by(set_key(f"services.a.{key}", 3)) == is_affected


@pytest.mark.parametrize(("storage", "is_admitted"), [("none", True), ("local", False)])
def test_only_node_of_a_data_store_gets_no_company(storage: str, *, is_admitted: bool) -> None:
    scenario = make_swarm(api=f"storage: {storage}", nodes="{node: {role: manager}}")
    search = ChangeSearch(Experiment(scenario).with_changes)

    assert any(search.iter_admitted([change_node_count(scenario, "node", 3)])) == is_admitted


@pytest.mark.parametrize("size", ["memory: 4.6GiB", "resources: {reservations: {memory: 4.6GiB}}"])
def test_replicas_must_leave_a_tenth_of_the_memory(size: str) -> None:
    def admits(web: str) -> bool:
        scenario = make_swarm(web, nodes="{node: {role: manager, memory: 10GiB}}")
        search = ChangeSearch(Experiment(scenario).with_changes)
        return any(search.iter_admitted([change_replicas("web", 1, 2)]))

    assert (admits(size.replace("4.6", "4.4")), admits(size)) == (True, False)
