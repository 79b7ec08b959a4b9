"""`netsim fix` on goals that a rule decides, so that nothing is simulated."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import Mock, patch

import pytest

import netsim
from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.judging import reject
from netsim.analysis.experiment.stopping import PROBE
from netsim.analysis.fix.goals import (
    describe_assessment,
    iter_alternatives,
    iter_event_goals,
    iter_setting_goals,
)
from netsim.analysis.fix.result import Alternative, GoalFigures, GoalName, GoalResult
from netsim.analysis.fix.run import check_against_matrix, warn_of_unchecked_starts
from netsim.analysis.recommend.harm import EventImpact
from netsim.analysis.recommend.search import Objective
from netsim.analysis.recommend.violations import Violations
from netsim.core.errors import EngineError, Interrupted
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.results.schema.failure_matrix import FailureCase
from netsim.results.schema.summary import Summary
from netsim.scenario.assumptions import Guess
from netsim.scenario.goals import Goals
from netsim.scenario.guesses import list_guesses
from netsim.scenario.schema.root import Scenario
from tests.analysis.capacity.trials import judge, make_trial
from tests.analysis.recommend.small_swarm import make_swarm, write_swarm
from tests.results.made_up import make_cause

Fix = Callable[..., Any]
Aim = tuple[GoalName, Objective[Violations] | None, bool]


def require(
    name: str, holds: Callable[[Experiment], object], cause: str, *, is_required: bool = True
) -> Aim:
    """Return a goal such as `update web`, which fails with a cause such as `backlog web`."""
    kind, _, target = name.partition(" ")
    code, _, where = cause.partition(" ")

    def gather(base: Experiment, _: object) -> list[Evidence]:
        if holds(base):
            return [Evidence(base, [])]
        return [reject(base, message("implicit.feasible"), [(code, where)])]

    return GoalName(kind=kind, target=target), Objective(gather, Violations, PROBE), is_required


def has_replicas(base: Experiment) -> bool:
    return base.system.services["web"].replicas > 1


def has_managers(base: Experiment) -> bool:
    return base.system.nodes["manager"].count == 3


def list_goals(result: Any) -> list[tuple[str, str, str]]:
    return [(each.kind, each.before.status, each.after.status) for each in result.goals]


@pytest.fixture
def fix(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Fix:
    """Return a function that fixes a file for some goals. Its thresholds always hold."""
    monkeypatch.setattr("netsim.analysis.fix.run.simulate_matrix", lambda *_: Summary())
    monkeypatch.setattr(
        "netsim.analysis.fix.fixer.iter_thresholds", lambda _, base, rule: [Evidence(base, [])]
    )

    def run(text: str, *aims: Aim, **options: Any) -> Any:
        monkeypatch.setattr("netsim.analysis.fix.fixer.iter_event_goals", lambda *_: aims)
        file = tmp_path / "swarm.yaml"
        file.write_text(text)
        return netsim.fix(file, seed=7, **options)

    return run


def test_required_goal_gets_hardware_with_its_price_and_caveats(fix: Fix) -> None:
    nodes = "{manager: {role: manager, machine: aws/c5.large, price: 0.25/h}}"
    text = write_swarm(nodes=nodes, thresholds="[users.latency.p99 < baseline + 5%]")

    result = fix(text, require("n_plus 1", has_managers, "no_majority"), n_plus=1)

    (change,) = result.changes
    assert (change.set, change.cost, change.goal.kind) == (
        {"nodes.manager.count": "3"},
        "hardware",
        "n_plus",
    )
    assert list_goals(result) == [("thresholds", "pass", "pass"), ("n_plus", "fail", "pass")]
    assert (result.status, result.price_per_h) == ("pass", (0.25, 0.75))
    assert [each.code for each in result.notes] == [
        "fix.margin",
        "fix.other_machines",
        "fix.needs_baseline",
        "analysis.steady_state_only",
    ]
    assert result.manifest.verification_seed == 1007


def test_optional_goal_gets_no_hardware_and_does_not_decide_the_status(fix: Fix) -> None:
    result = fix(
        write_swarm(),
        require("node manager-1", has_managers, "no_majority", is_required=False),
        require("update web", has_replicas, "single_replica web", is_required=False),
    )

    assert [(each.set, each.goal.kind) for each in result.changes] == [
        ({"services.web.replicas": "2"}, "update")
    ]
    assert list_goals(result) == [("thresholds", "pass", "pass"), ("update", "fail", "pass")]
    assert (result.status, result.manual_steps) == ("pass", ())


def test_unsafe_setting_is_corrected_without_any_goal(fix: Fix) -> None:
    result = fix(write_swarm("restart_policy: {max_attempts: 3}"))

    (change,) = result.changes
    assert change.set == {"services.web.restart_policy.max_attempts": "0"}
    assert list_goals(result)[1] == ("restarts", "fail", "pass")
    assert result.notes == ()


def test_change_to_the_application_is_a_manual_step_that_leaves_the_goal_missed(fix: Fix) -> None:
    goal = require("update web", lambda x: x.system.services["web"].work.backlog > 8, "backlog web")

    result = fix(write_swarm("work: {backlog: 8}"), goal)

    (step,) = result.manual_steps
    assert (result.status, result.changes, result.patch) == ("fail", (), "")
    assert (step.set, step.goal.target) == ({"services.web.work.backlog": "4096"}, "web")
    assert (step.before.status, step.after.status) == ("fail", "pass")


def test_goal_that_passed_by_luck_is_repaired_and_verified_with_a_third_seed(fix: Fix) -> None:
    goal = require(
        "update web", lambda x: has_replicas(x) or not x.seed_offset, "single_replica web"
    )

    result = fix(write_swarm(), goal)

    assert [each.set for each in result.changes] == [{"services.web.replicas": "2"}]
    assert list_goals(result)[1] == ("update", "fail", "pass")
    assert result.manifest.verification_seed == 2007


def test_earlier_goal_is_pursued_again_after_a_later_one_has_changed_the_swarm(fix: Fix) -> None:
    first = require(
        "update web", lambda x: has_replicas(x) and has_managers(x), "single_replica web"
    )

    result = fix(write_swarm(), first, require("n_plus 1", has_managers, "no_majority"))

    assert (result.status, [each.goal.kind for each in result.changes]) == (
        "pass",
        ["n_plus", "update"],
    )


@pytest.mark.parametrize(
    ("goal", "api", "code"),
    [
        ("update api", "software: postgres", "fix.needs_failover"),
        ("update api", "storage: local", None),
        ("n_plus 1", "storage: local", "stack_fix.replicate_data"),
    ],
)
def test_missed_goal_of_a_data_store_has_a_hint(
    fix: Fix, goal: str, api: str, code: str | None
) -> None:
    result = fix(write_swarm(api=api), require(goal, lambda _: False, "data_lost api"))

    hint = result.goals[1].remedy
    assert (result.status, hint and hint.code) == ("fail", code)


def test_goal_that_cannot_be_simulated_is_inconclusive(fix: Fix) -> None:
    result = fix(write_swarm(), (GoalName(kind="update"), None, True))

    assert (result.status, result.goals[1].after.is_measured) == ("inconclusive", False)


def test_interrupted_search_is_inconclusive_and_keeps_its_changes(fix: Fix) -> None:
    def holds(base: Experiment) -> bool:
        if base.seed_offset:
            raise Interrupted
        return has_replicas(base)

    result = fix(write_swarm(), require("update web", holds, "single_replica web"))

    assert (result.status, result.manifest.interrupted, len(result.changes)) == (
        "inconclusive",
        True,
        1,
    )


def test_goal_that_holds_only_with_a_guess_is_inconclusive(fix: Fix) -> None:
    """Nothing says how the image stops. The goal fails if it exits at once."""
    stack = "services: {web: {image: shop, ports: ['80:80'], healthcheck: {test: [CMD, check]}}}"
    goal = require(
        "update web", lambda x: x.system.services["web"].image.shutdown_time != 0, "no_image"
    )

    result = fix(stack, goal)

    update = result.goals[1]
    assert (result.status, update.after.reason.code) == ("inconclusive", "fix.guessed")
    assert [list(each.values.values()) for each in update.deciding] == [["0s"]]
    assert {"fix.load_assumed"} <= {each.code for each in result.notes}


def test_negative_number_of_crashes_is_refused(fix: Fix) -> None:
    with pytest.raises(EngineError, match="--n-plus"):
        fix(write_swarm(), n_plus=-1)


@pytest.mark.parametrize(
    ("web", "accept", "kinds"),
    [
        ("restart_policy: {max_attempts: 3}", ["api"], ["restarts"]),
        ("restart_policy: {max_attempts: 3}", ["web"], []),
        (
            "restart_policy: {condition: on-failure}, healthcheck: {interval: 5s}, "
            "image: {shutdown_time: 1s}",
            [],
            ["restarts"],
        ),
        ("update_config: {order: start-first}, singleton: true", ["web"], ["one_copy"]),
        ("update_config: {order: start-first}, storage: local", [], ["one_copy"]),
        ("update_config: {order: start-first}", [], []),
        ("singleton: true", [], []),
    ],
)
def test_settings_that_are_wrong_at_any_load(web: str, accept: list[str], kinds: list[str]) -> None:
    goals = iter_setting_goals(Goals(accept=accept), Experiment(make_swarm(web)))

    assert [name.kind for name, _ in goals] == kinds


@pytest.mark.parametrize(
    ("options", "thresholds", "required", "optional"),
    [
        (Goals(), "", [], ["update web", "update api", "node m-1", "node app-1"]),
        (Goals(accept=["api"]), "", [], ["update web", "node m-1"]),
        (Goals(zero_downtime=True), "", ["update web", "update api"], []),
        (Goals(n_plus=2), "redundancy.nodes >= 2", ["n_plus 2"], []),
        (Goals(spine_down=True), "", ["spine "], []),
        (
            Goals(n_plus=1, accept=["api"]),
            "failure_matrix.node.failed_requests < 9",
            ["n_plus 1"],
            ["update web", "node m-1"],
        ),
    ],
)
def test_options_choose_the_goals_on_events(
    monkeypatch: pytest.MonkeyPatch,
    options: Goals,
    thresholds: str,
    required: list[str],
    optional: list[str],
) -> None:
    cases = [
        Case(FailureCase(kind="node", target="leader", has_leader=True, services=("web",)), "m-1"),
        Case(FailureCase(kind="node", target="m-1", services=("web",)), "m-1"),
        Case(FailureCase(kind="node", target="app-1", services=("api",)), "app-1", ("api",)),
        Case(FailureCase(kind="node", target="idle-1"), "idle-1"),
        *(Case(FailureCase(kind="update", target=name), name) for name in ("web", "api")),
    ]
    monkeypatch.setattr(
        "netsim.analysis.fix.goals.screen_cases", lambda *_: [Mock(case=x) for x in cases]
    )
    nodes = "{m: {role: manager, count: 2, labels: {rack: [a, b]}}}"
    scenario = make_swarm(
        nodes=nodes, fabric="{leaf_spine: {spines: 2}}", thresholds=f"[{thresholds}]"
    )

    goals = iter_event_goals(Mock(), options, Evidence(Experiment(scenario), []))

    assert [(f"{name.kind} {name.target}", is_required) for name, _, is_required in goals] == [
        (name, name in required) for name in required + optional
    ]


def test_swarm_that_fails_without_an_event_has_required_goals_without_experiments() -> None:
    failed = reject(Experiment(make_swarm()), message("implicit.feasible"))

    goals = iter_event_goals(Mock(), Goals(zero_downtime=True, n_plus=1), failed)

    assert [(name.kind, *rest) for name, *rest in goals] == [
        ("n_plus", None, True),
        ("update", None, True),
    ]


@pytest.mark.parametrize(
    ("status", "failed", "deciding"),
    [
        ("inconclusive", 0, ["fail"]),
        ("fail", 2, ["pass"]),
        ("fail", 1.5, []),
        ("fail", None, ["pass"]),
    ],
)
def test_guess_decides_if_it_turns_the_result_by_more_than_chance(
    status: str, failed: float | None, deciding: list[str]
) -> None:
    after = GoalFigures(status=status, failed_requests=failed, runs=2)
    others = [Alternative(values={}, after=GoalFigures(status=each)) for each in ("pass", "fail")]

    goal = GoalResult(
        kind="update", is_required=True, before=after, after=after, alternatives=others
    )

    assert [each.after.status for each in goal.deciding] == deciding


@pytest.mark.parametrize(
    ("kind", "method", "failed"),
    [("update", "simulated", 2.5), ("update", "partial", 0), ("external", "simulated", 0)],
)
def test_only_a_simulated_update_in_the_matrix_gives_its_loss(
    kind: str, method: str, failed: float
) -> None:
    met = GoalFigures(status="pass", failed_requests=0)
    goal = GoalResult(kind="update", target="web", is_required=True, before=met, after=met)
    row = Mock(kind=kind, target="web", method=method, failed=Mock(value=2.5))

    assert check_against_matrix(goal, [row]).after.failed_requests == failed


@pytest.mark.parametrize(("status", "is_named"), [("pass", True), ("fail", False)])
def test_start_without_a_check_is_noted_only_for_an_update_that_passed(
    status: str, *, is_named: bool
) -> None:
    after = GoalFigures(status=status)
    goal = GoalResult(kind="update", target="web", is_required=True, before=after, after=after)

    assert (
        bool(warn_of_unchecked_starts([goal], make_swarm("image: {startup_time: 2s}"))) == is_named
    )


def test_required_update_that_passed_in_few_runs_gets_a_note(fix: Fix) -> None:
    result = fix(
        write_swarm(),
        require("update web", bool, ""),
        require("update api", bool, "", is_required=False),
    )

    assert [(x.code, x.params["services"]) for x in result.notes] == [("fix.few_runs", ("web",))]


def test_unknown_service_cannot_be_accepted(fix: Fix) -> None:
    with pytest.raises(EngineError, match="wbe"):
        fix(write_swarm(), accept=["wbe"])


def test_zero_downtime_names_the_services_that_get_no_requests(fix: Fix) -> None:
    text = write_swarm(services="{web: {ports: ['80:80']}, mail: {}}")

    result = fix(text, zero_downtime=True)

    assert [(x.code, x.params["services"]) for x in result.notes] == [("fix.unreached", ("mail",))]
    assert result.load_rps == 100


@pytest.mark.parametrize(("cpu_ms", "utilizations"), [(7, []), (9, [0.9])])
def test_patch_that_leaves_a_resource_nearly_full_names_it(
    fix: Fix, monkeypatch: pytest.MonkeyPatch, cpu_ms: int, utilizations: list[float]
) -> None:
    web = f"work: {{cpu: {cpu_ms}ms, threads: 1}}"
    original = judge(make_trial(build_model(make_swarm(web))))
    monkeypatch.setattr("netsim.analysis.fix.fixer.Fixer.original", original)

    notes = [each for each in fix(write_swarm(web)).notes if each.code == "fix.next_limit"]

    assert [x.params["utilization"] for x in notes] == pytest.approx(utilizations, rel=0.03)


@pytest.fixture
def guessed_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    """Give each scenario the one guess that `web` does not exit at once."""
    guess = Guess("stop", (("services", "web", "image", "shutdown_time"),), ("never", "0s"))
    monkeypatch.setattr(Scenario, "guesses", (guess,))


@pytest.mark.usefixtures("guessed_stop")
def test_change_for_another_value_of_a_guess_says_so_and_meets_the_goal(fix: Fix) -> None:

    def holds(base: Experiment) -> bool:
        return has_replicas(base) or base.system.services["web"].image.shutdown_time != 0

    result = fix(write_swarm(), require("update web", holds, "single_replica web"))

    (change,) = result.changes
    assert (result.status, change.goal.target) == ("pass", "web")
    assert "fix.for_alternative" in [each.code for each in change.notes]


@pytest.mark.usefixtures("guessed_stop")
def test_goal_that_fails_only_with_another_value_of_a_guess_gets_a_manual_step(fix: Fix) -> None:
    def holds(base: Experiment) -> bool:
        web = base.system.services["web"]
        return web.work.backlog > 8 or web.image.shutdown_time != 0

    goal = require("update web", holds, "backlog web")

    result = fix(write_swarm("work: {backlog: 8}"), goal)

    assert [(x.before.status, x.after.status) for x in result.manual_steps] == [("fail", "pass")]
    assert result.status == "inconclusive"


def test_hardware_names_the_assumed_sizes_on_which_it_rests(fix: Fix) -> None:
    assumed = "{nodes.app.cores: {value: 2}, services.api.work.cpu: {value: 3ms}}"
    text = write_swarm(api="work: {cpu: 3ms}", assumed=assumed)

    (change,) = fix(text, require("n_plus 1", has_managers, "no_majority")).changes

    assert change.assumptions == ("nodes.app.cores",)


def test_guess_about_a_stop_matters_only_to_the_goals_that_stop_its_service() -> None:
    scenario = make_swarm("image: example/shop")
    guesses = [x for x in list_guesses(scenario, ()) if x.subject == "web"]

    def list_kinds(stopped: tuple[str, ...] | None) -> set[str]:
        with patch.object(Scenario, "guesses", guesses):
            choices = list(
                iter_alternatives(Objective(Mock(), Violations, PROBE, stopped), scenario)
            )
        return {guesses[index].kind for choice, _ in choices for index, _ in choice}

    assert list_kinds(None) == list_kinds(("web",))
    assert list_kinds(None) - list_kinds(("api",)) == {"stop", "startup"}


@pytest.mark.parametrize("is_met", [False, True])
def test_figures_of_an_event_have_its_losses_and_their_causes(*, is_met: bool) -> None:
    causes = [make_cause("not_ready", "api"), make_cause("task_stopped", "web")]
    status, outcome = ("pass", "recovered") if is_met else ("fail", "not_recovered")
    impact = Mock(EventImpact, is_met=is_met, harm=12.5, list_causes=lambda: causes)
    impact.evidence = Mock(status=status, runs=3, reason=None)
    impact.impact = Mock(outcome=outcome)

    assert describe_assessment(impact) == GoalFigures(
        status=status,
        failed_requests=12.5,
        has_recovered=is_met,
        reason=None if is_met else causes[0].message,
        services=() if is_met else ("api", "web"),
        runs=3,
    )


def test_loss_in_the_matrix_does_not_replace_that_of_a_missed_goal() -> None:
    missed = GoalFigures(status="fail", failed_requests=7)
    goal = GoalResult(kind="update", target="web", is_required=True, before=missed, after=missed)
    row = Mock(kind="update", target="web", method="simulated", failed=Mock(value=2.5))

    assert check_against_matrix(goal, [row]) == goal
