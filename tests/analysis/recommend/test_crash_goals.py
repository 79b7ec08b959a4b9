"""The crashes that a goal on the redundancy must survive, and the evidence on each of them."""

from __future__ import annotations

from unittest.mock import Mock

import pytest

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Event, Experiment
from netsim.analysis.experiment.observation import CaseRun
from netsim.analysis.experiment.run_length import RunLength
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, StoppingRule
from netsim.analysis.fix.goals import describe_assessment
from netsim.analysis.goals.spares import (
    NPlus,
    explain_outcome,
    iter_crashes,
    iter_thresholds,
    list_nodes_down,
    list_redundancy_caveats,
    must_survive_spine,
)
from netsim.analysis.recommend.violations import Violations
from netsim.core.cause import Cause
from netsim.core.errors import EngineError
from netsim.network.build import build_model
from netsim.results.impact.outcome import ClientImpact
from netsim.results.records.run_record import RecoveryOutcome
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from tests.analysis.experiment.fake_runner import make_evidence
from tests.analysis.recommend.small_swarm import make_swarm
from tests.results import made_up

NODES = """{m: {role: manager, count: 3, labels: {rack: [a, b]}},
    app: {count: 2, labels: {rack: [a, b]}}}"""
WEB = "replicas: 2, placement: {constraints: [node.role == worker]}"
PINNED = "placement: {constraints: [node.hostname == app-2]}"


class CrashRunner(Runner):
    """Everything passes, but a crash that hits `api` leaves any `damage` behind."""

    def __init__(self, damage: Cause | None) -> None:
        super().__init__()
        self.damage = damage

    def decide(self, experiment: Experiment, rule: StoppingRule | None = None) -> Evidence:
        event = experiment.event
        assert isinstance(event, Event)
        damage = self.damage if "api" in event.case.description.services else None
        outcome = RecoveryOutcome(Outcome.NO_RECOVERY if damage else Outcome.RECOVERS, damage)
        impact = Mock(spec=ClientImpact, outcome=outcome, problem=damage)
        run = CaseRun(experiment.system, made_up.make_run(), impact, event.case)
        checks = make_evidence(experiment, 1, 2 if damage else 0.5).checks
        return Evidence(experiment, checks, case_runs=[run], tail=make_evidence(experiment, 1, 0.5))

    def measure_work_s(self, evidence: Evidence, runs: int | None = None) -> float:
        return 1.0


def list_failures(
    goal: NPlus, api: str, damage: Cause | None = None, nodes: str = NODES
) -> list[Evidence]:
    length = RunLength(1e13, 1e12, 1e12, 1e-9, made_up.make_run())
    peak = Experiment(make_swarm(WEB, api=api, nodes=nodes), event="none", length=length)
    return [x for x in iter_crashes(CrashRunner(damage), goal, peak, PROBE) if x.status != "pass"]


@pytest.mark.parametrize(
    ("goal", "subjects"),
    [
        (NPlus(1), {"m-1", "app-1", "app-2"}),
        (NPlus(1, ["api"]), {"m-1", "app-1"}),
        (NPlus(1, ["api"], spine_down=True), {"m-1", "app-1", "spine-1"}),
        (NPlus(spine_down=True), {"spine-1"}),
    ],
)
def test_crash_that_leaves_an_accepted_service_no_node_is_ignored(
    goal: NPlus, subjects: set[str]
) -> None:
    model = build_model(
        make_swarm(WEB, api=PINNED, nodes=NODES, fabric="{leaf_spine: {spines: 2}}")
    )

    assert goal.has_events
    assert {each.subject for each in goal.list_cases(model, made_up.make_run())} == subjects


def test_zone_with_an_accepted_service_loses_its_other_nodes() -> None:
    nodes = """{m: {role: manager, count: 3, labels: {zone: [a, b, c]}},
        app: {count: 6, labels: {zone: [a, b, c]}}}"""
    model = build_model(make_swarm(WEB, api=PINNED, nodes=nodes))
    goal = NPlus(accepted=["api"], zone_down=True)

    cases = [goal.spare_accepted(model, x) for x in goal.list_cases(model, made_up.make_run())]

    assert {each.description.target: set(each.nodes) for each in cases} == {
        "zone=a": {"m-1", "app-1", "app-4"},
        "zone=b": {"m-2", "app-5"},
        "zone=c": {"m-3", "app-3", "app-6"},
    }


def test_accepted_service_does_not_excuse_another_on_its_node() -> None:
    length = RunLength(1e13, 1e12, 1e12, 1e-9, made_up.make_run())
    peak = Experiment(make_swarm(PINNED, api=PINNED, nodes=NODES), event="none", length=length)

    for accepted, other in (("api", "web"), ("web", "api")):
        found = iter_crashes(CrashRunner(None), NPlus(1, [accepted]), peak, PROBE)
        assert [x.obstacles for x in found if x.status != "pass"] == [[("no_suitable_node", other)]]


def test_two_crashes_cost_three_managers_their_majority() -> None:
    (failure,) = list_failures(NPlus(2), PINNED)

    assert (failure.obstacles, list_nodes_down(failure)) == ([("no_majority", "")], ("m-1", "m-2"))
    assert list_failures(NPlus(1), WEB) == []


def test_needed_service_without_another_node_fails_before_any_run() -> None:
    (failure,) = list_failures(NPlus(1), PINNED)

    assert (failure.runs, failure.obstacles) == (0, [("no_suitable_node", "api")])
    assert list_nodes_down(failure) == ("app-2",)


def test_store_that_would_move_without_its_data_fails_unless_that_is_accepted() -> None:
    (failure,) = list_failures(NPlus(1), "storage: local")

    assert failure.obstacles == [("data_lost", "api")]
    assert list_failures(NPlus(1, ["api"]), "storage: local") == []


def test_crash_without_a_recovery_is_reported_with_its_node_and_cause() -> None:
    damage = made_up.make_cause("no_suitable_node", "api")

    (failure,) = list_failures(NPlus(1), "placement: {constraints: [node.role == worker]}", damage)

    figures = describe_assessment(Violations([failure]))
    assert (figures.status, figures.nodes_down, figures.services) == ("fail", ("app-1",), ("api",))
    assert figures.reason == explain_outcome(failure) == damage.message


@pytest.mark.parametrize(
    ("kind", "name", "is_accepted"),
    [("data", "db", True), ("data", "web", False), ("health", "db", False)],
)
def test_only_the_data_of_an_accepted_service_is_excused(
    kind: str, name: str, *, is_accepted: bool
) -> None:
    check = Mock(kind=kind, place=Place("service", name))

    assert NPlus(1, ["db"]).accepts(check) == is_accepted


def test_spine_must_be_spare_for_an_option_or_a_threshold_on_its_row() -> None:
    parts = {"nodes": NODES, "fabric": "{leaf_spine: {spines: 2}}"}
    limited = make_swarm(thresholds="[failure_matrix.spine.failed_requests < 9]", **parts)

    assert must_survive_spine(limited, is_requested=False)
    assert [must_survive_spine(make_swarm(**parts), is_requested=x) for x in (False, True)] == [
        False,
        True,
    ]
    with pytest.raises(EngineError, match="--spine-down"):
        must_survive_spine(make_swarm(), is_requested=True)


def test_caveat_names_the_local_data_that_is_not_accepted() -> None:
    scenario = make_swarm("storage: local", api="storage: local")

    data, _ = list_redundancy_caveats(scenario, ["web"])

    assert data.params == {"services": ("api",)}


@pytest.mark.parametrize(("code", "failures"), [("no_suitable_node", 0), ("restart_policy", 1)])
def test_accepted_service_excuses_only_its_own_lack_of_a_node(code: str, failures: int) -> None:
    api = "placement: {constraints: [node.role == worker, node.labels.rack == b]}"
    nodes = NODES.replace("count: 2", "count: 4")

    found = list_failures(NPlus(1, ["api"]), api, made_up.make_cause(code, "api"), nodes)

    assert len(found) == failures


def test_tasks_that_fit_on_no_node_fail_the_thresholds_without_a_run() -> None:
    base = Experiment(make_swarm("replicas: 6, placement: {max_replicas_per_node: 1}"))

    (evidence,) = iter_thresholds(Mock(), base, PROBE)

    assert (evidence.status, evidence.obstacles) == ("fail", [("no_suitable_node", "web")])
