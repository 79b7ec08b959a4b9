"""The scenario that an experiment derives from the user's."""

from __future__ import annotations

from dataclasses import replace

import pytest
import yaml

from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.replay import (
    describe_case,
    list_commands,
    list_overrides,
    read_overrides,
)
from netsim.analysis.experiment.run_length import RunLength, RunPeriod
from netsim.analysis.inputs.loading import loads
from netsim.results.schema.failure_matrix import FailureCase
from netsim.scenario.assumed_values import replace_assumed_values
from netsim.scenario.overrides import Overrides
from netsim.scenario.peaks import Peak
from netsim.scenario.schema.root import Scenario
from netsim.scenario.thresholds import parse_thresholds
from tests.analysis.experiment import fake_runner
from tests.analysis.experiment.fake_runner import TEXT, make_evidence
from tests.results import made_up
from tests.results.made_up import S
from tests.results.test_default_checks import BACKGROUND, make_check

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


def add_staff(keys: str, rest: str = "") -> Scenario:
    staff = f"staff: {{from: outside, to: 'web:80', {keys}}}"
    return loads(TEXT.replace("load: {", f"load: {{{staff}, ") + rest)


def test_update_changes_the_state_after_the_operations() -> None:
    update = "operations: [{at: 1s, update: {web: {image: {name: next, startup_time: 7s}}}}]"

    after = Experiment(loads(TEXT + update)).after_operations()

    assert after.system.services["web"].image.startup_time == 7 * S


def test_workload_that_is_silent_at_a_peak_is_left_out_with_its_thresholds() -> None:
    texts = ["users.errors < 1%", "staff.errors < 2%", "users.latency.p99 < baseline + 5%"]
    base = Experiment(add_staff("rate: 5/s", f"thresholds: {texts}"), event="none")

    peak = replace(base, peak=Peak(0, {"users": 30, "staff": 0}))

    assert (list(peak.loaded.load), peak.list_thresholds()) == (["users"], texts[:1])
    assert (base.is_steady, replace(base, left_out=("staff",)).is_steady) == (True, False)


def test_search_keeps_a_lower_limit_on_headroom_and_limits_users_who_could_wait() -> None:
    texts = ("bottleneck.headroom > 20%", "users.latency.p99 < 1s")
    base = Experiment(add_staff("users: 5"), event="none", thresholds=texts)

    assert base.list_thresholds() == [*texts]
    assert replace(base, scope="load").list_thresholds() == [*texts]
    assert base.list_paced_users() == ()
    assert replace(base, scope="load").list_paced_users() == ("staff",)


def test_only_the_chosen_workload_grows_and_shortens_the_runs_by_its_share() -> None:
    """The pilot has 200 req/s of each. Five times as many of one are three times the requests."""
    requests = made_up.make_steady_requests()
    pilot = made_up.make_busy_run(workloads={"users": requests, "staff": requests})
    length = RunLength(60 * S, S, S, 1 / S, pilot, pilot_factor=2)

    built = Experiment(add_staff("rate: 5/s"), (), 10, workload="staff", length=length).build()

    assert {name: x.rate.peak_per_s for name, x in built.load.items()} == {"staff": 50, "users": 20}
    assert (built.duration / S, built.warmup_ps / S) == pytest.approx((20, 5))


@pytest.mark.parametrize(("last", "is_absorbed"), [("10/s", True), ("90/s", False)])
def test_queue_may_absorb_a_peak_that_ends(last: str, *, is_absorbed: bool) -> None:
    rate = f"{{poisson: [[0s, 10/s], [10s, 90/s], [80s, 90/s], [90s, {last}]]}}"
    load = f"{{users: {{from: outside, to: 'web:80', rate: {rate}}}}}"
    scenario = made_up.make_model(load=load, **BACKGROUND).scenario

    held, *profile = Experiment(scenario).list_peaks()

    assert [each.peak for each in profile] == [None] * is_absorbed
    assert held.counts(make_check("capacity", "fail")) != is_absorbed
    assert held.counts(make_check("errors", "fail"))


def test_overrides_repeat_a_held_peak_and_scale_the_limits_on_counts() -> None:
    """`--load 2x` is applied after `--set`, and the runs are five times as long."""
    overrides = Overrides(set={"load.users.rate": "{poisson: [[0s, 10/s], [1s, 30/s]]}"}, load=2)
    text = TEXT + "thresholds: [users.latency.p99 < 1s, users.failed < 3]"
    scenario = loads(text, overrides=overrides)
    (peak,) = Experiment(scenario).list_peaks()
    experiment = peak.with_values({("services", "web", "replicas"): 3}).with_duration(10 * S)

    (command,) = list_commands(make_evidence(replace(experiment, first_run=4), 2, 0.5))

    repeated = loads(text, overrides=read_overrides(command))
    assert (command.first_run, command.runs, command.load) == (5, 2, "2x")
    assert (repeated.duration, repeated.services["web"].replicas) == (10 * S, 3)
    assert repeated.load["users"].rate.points == ((0, 60),)
    assert [each.limit for each in parse_thresholds(repeated)] == [1, 15]


@pytest.mark.parametrize(
    ("kind", "target", "crashes"),
    [("zone", "zone=a", ["zone=a"]), ("node", "worker-1,worker-3", ["worker-1", "worker-3"])],
)
def test_command_crashes_a_zone_by_its_label_and_other_nodes_by_name(
    kind: str, target: str, crashes: list[str]
) -> None:
    case = Case(FailureCase(kind=kind, target=target), "worker-1,worker-3")

    values = describe_case(loads(TEXT + OPERATIONS), case, 7 * S, S)

    assert yaml.safe_load(values["faults"]) == [{"at": "7s", "crash": each} for each in crashes]
    assert values["operations"] == "[]"


def test_commands_have_the_seed_and_the_runs_of_the_evidence_and_of_its_longer_runs() -> None:
    """The made-up runs have the seed 1."""
    base = Experiment(loads(fake_runner.TEXT, overrides={"seed": "40"}), first_run=6)
    period = RunPeriod(3 * made_up.S, 8 * made_up.S)
    longer = fake_runner.make_evidence(replace(base, period=period), 4, 0.5)

    own, later = list_commands(replace(fake_runner.make_evidence(base, 2, 0.5), longer=longer))
    (hopeless,) = list_commands(Evidence(replace(base, seed_offset=3), []))

    assert [(x.seed, x.first_run, x.runs, x.failure_matrix) for x in (own, later, hopeless)] == [
        (1, 7, 2, None),
        (1, 7, 4, None),
        (43, 7, None, None),
    ]
    assert later.set == own.set | {"warmup": "3s", "duration": "8s"}


def test_overrides_leave_the_load_factor_of_the_command_out_of_the_rate() -> None:
    """`--load 2x` applies again, so three times the 40 req/s are written as 60."""
    scenario = loads(fake_runner.TEXT, overrides=Overrides(load=2))

    values = list_overrides(Experiment(scenario, load_factor=3, workload="users"))

    repeated = loads(fake_runner.TEXT, overrides=Overrides(values, load=2))
    assert repeated.load["users"].rate.peak_per_s == pytest.approx(120)


def test_command_of_a_case_keeps_only_the_standing_faults() -> None:
    scenario = made_up.make_model(
        warmup="5s",
        faults="[{at: -2s, link: node-2, delay: 9ms}, {at: 20s, crash: node-2}]",
        operations="[{at: 30s, drain: node-1}]",
    ).scenario
    case = Case(FailureCase(kind="node", target="node-1"), "node-1")

    values = describe_case(scenario, case, 7 * made_up.S, 4 * made_up.S)

    assert {key: yaml.safe_load(text) for key, text in values.items()} == {
        "faults": [
            {"at": "-4s", "link": "node-2", "delay": "9ms"},
            {"at": "7s", "crash": "node-1"},
        ],
        "operations": [],
    }


def test_autoscaler_or_event_keeps_a_constant_load_from_being_its_own_peak() -> None:
    autoscaled = "{web: {ports: ['80:80'], autoscale: {min: 1, max: 3, target: {requests: 90/s}}}}"
    sections = ({}, {"faults": "[{at: 20s, crash: node-2}]"}, {"services": autoscaled})

    experiments = [Experiment(made_up.make_model(**each).scenario) for each in sections]

    assert [(x.is_constant, x.is_steady) for x in experiments] == [
        (True, True),
        (True, False),
        (False, False),
    ]


def test_runs_without_events_leave_out_the_thresholds_on_them() -> None:
    texts = ["users.errors < 1%", "failover.outage < 9s"]
    model = made_up.make_model(faults="[{at: 20s, crash: node-2}]", thresholds=str(texts))

    assert Experiment(model.scenario).list_thresholds() == texts
    assert Experiment(model.scenario, event="none").list_thresholds() == texts[:1]
