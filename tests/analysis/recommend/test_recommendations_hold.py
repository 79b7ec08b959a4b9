"""The recommendation of a default answer is the cheap one, and holds when it is applied."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.stopping import PROBE
from netsim.analysis.failures.cases import list_zone_failures
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.recommend.change import change_node_count, change_replicas
from netsim.analysis.recommend.search import ChangeSearch, Objective
from netsim.network.build import build_model
from tests.analysis.recommend.proposals import propose
from tests.analysis.recommend.small_swarm import make_swarm
from tests.analysis.recommend.test_alternatives import Harm
from tests.results.made_up import make_run
from tools.consistency.advice import ask, find_same_row

CASES = Path(__file__).with_name("cases")


def test_lost_zone_takes_the_managers_that_a_change_adds_to_it() -> None:
    before = netsim.load(CASES / "blog.yaml")
    case = list_zone_failures(build_model(before))[0]
    after = change_node_count(before, "manager", 7).apply_to(before)

    same = find_same_case(case, build_model(after), make_run())

    assert set(same.nodes) - set(case.nodes) == {"manager-5", "manager-7"}
    assert (same.description.target, same.has_leader) == ("zone=a", True)


@pytest.mark.parametrize(("needed", "counts"), [(4, (4, 5)), (9, (6, 9)), (13, (8, 13))])
def test_nodes_and_replicas_are_the_fewest_that_work(needed: int, counts: tuple[int, int]) -> None:
    """They shrink together, from 2 + 6 nodes and 1 + 12 replicas."""
    base = Experiment(make_swarm(app="count: 2"))
    changes = change_node_count(base.system, "app", 8), change_replicas("web", 1, 13)

    def read(found: list[Evidence]) -> Harm:
        replicas = found[0].experiment.system.services["web"].replicas
        return Harm(int(replicas < needed or replicas == 4), [], None)

    goal = Objective(lambda each, _: [Evidence(each, [])], read, PROBE)
    system = base.with_changes(ChangeSearch(base.with_changes).shrink([goal], changes)).system

    assert (system.nodes["app"].count, system.services["web"].replicas) == counts


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "key"),
    [
        ("blog", "services.proxy.placement.preferences"),
        ("reserved", "services.web.placement.max_replicas_per_node"),
    ],
)
def test_lost_zone_is_survived_by_a_placement_setting(name: str, key: str) -> None:
    file = CASES / f"{name}.yaml"
    summary = netsim.run(file, effort="quick").summary
    recommendation = next(x for x in summary.recommendations if x.failure_matrix_index == 0)

    row = find_same_row(ask(file, recommendation.set), summary.failure_matrix[0])

    assert list(recommendation.set) == [key]
    assert (row.outcome, row.is_ongoing) == (recommendation.after.outcome, False)


@pytest.mark.full
@pytest.mark.parametrize(
    ("name", "values", "share"),
    [
        ("stuck-stop", {"services.edge.stop_grace_period": "10s"}, 0.12),
        ("only-manager", {"nodes.manager.count": "3"}, 0.15),
    ],
)
def test_long_phase_or_warning_leads_to_the_recommendation(
    name: str, values: dict[str, str], share: float
) -> None:
    result = netsim.run(CASES / f"{name}.yaml", effort="quick", failure_matrix=False)

    recommendation = result.summary.recommendations[0]
    assert recommendation.set == values
    assert recommendation.after.failed_requests < share * recommendation.before.failed_requests


@pytest.mark.slow
def test_cause_names_the_proxy_that_kept_routing() -> None:
    scenario = netsim.load(CASES / "traefik.yaml", {"faults": "[{at: 1s, crash: app-1}]"})

    (event,) = netsim.run(scenario, runs=1, effort="verdict").failovers

    assert event.cause.message.code == "impact.caller_routing"
    assert event.cause.message.params == {"caller": "traefik", "node": "app-1", "has_check": False}


def test_health_check_for_traefik_probes_as_traefik_does() -> None:
    scenario = netsim.load(CASES / "traefik.yaml")

    (change,) = propose("active_check", scenario, "web")

    (call,) = change.apply_to(scenario).services["traefik"].calls
    assert (call.active_check.sequential, call.active_check.calls_service) == (True, True)


@pytest.mark.full
def test_first_recommendation_removes_both_causes_of_a_failed_verdict() -> None:
    result = netsim.run(CASES / "two-causes.yaml", effort="quick")

    first = result.summary.recommendations[0]
    changed = netsim.run(netsim.load(CASES / "two-causes.yaml", first.set), effort="verdict")
    assert (result.status, changed.status) == ("fail", "pass")


@pytest.mark.full
def test_row_that_also_loses_sessions_gets_an_answer_for_its_requests() -> None:
    summary = netsim.run(CASES / "requests-and-sessions.yaml", effort="quick").summary

    worst = summary.failure_matrix[0]
    answered = [x for x in summary.problems if x.cures or x.reason or x.untested_cure]
    assert worst.loses_only_sessions
    assert (0, worst.cause.code) in [(x.failure_matrix_index, x.cause) for x in answered]
