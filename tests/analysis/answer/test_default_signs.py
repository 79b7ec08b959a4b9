"""The signs that a default decides an answer, and the comparison with its other value."""

from __future__ import annotations

from typing import Any
from unittest import mock

import pytest

from netsim.analysis.answer.defaults import table
from netsim.analysis.answer.defaults.signs import UnwrittenKey
from netsim.analysis.answer.other_values import OTHER_VALUES
from netsim.analysis.answer.plan import Agenda
from netsim.analysis.answer.state import Answer
from netsim.analysis.experiment.effort import Budget
from netsim.analysis.experiment.needs import Need
from netsim.analysis.experiment.runner import Runner
from netsim.network.model.entities import Model
from netsim.results.schema.outcome import Outcome
from tests.analysis.capacity.trials import judge, make_check, make_trial, make_web, send, spend
from tests.analysis.experiments import allow
from tests.results.made_up import make_cause, make_model

CHECK_KEY = "outside.load_balancer.healthcheck"
SIX_NODES = "{node: {role: manager, count: 6}}"


def make_row(kind: str = "node", **fields: Any) -> mock.Mock:
    row = {"method": "simulated", "result": Outcome.RECOVERS, "causes": (), "services": ("db",)}
    return mock.Mock(kind=kind, target="web", **row | fields)


def list_keys(model: Model, *rows: mock.Mock, has_thresholds: bool = False) -> list[str]:
    uses = table.find_in_matrix(model, rows, has_thresholds=has_thresholds)
    return [each.path for each in table.describe_uses(uses + uses)]


@pytest.mark.parametrize(
    ("balancer", "code", "where", "share", "keys"),
    [
        ("{}", "undetected_node", "node-2", 0.21, [CHECK_KEY]),
        ("{}", "undetected_node", "node-2", 0.19, []),
        ("{}", "link_down", "node-2", 0.9, []),
        ("{}", "undetected_node", "web", 0.9, []),
        ("{healthcheck: {}}", "undetected_node", "node-2", 0.9, []),
    ],
)
def test_unwritten_check_of_the_balancer_decides_from_a_fifth_of_the_failures(
    balancer: str, code: str, where: str, share: float, keys: list[str]
) -> None:
    cause = make_cause(code, where).model_copy(update={"share": share})
    model = make_model(outside=f"{{load_balancer: {balancer}}}")

    assert list_keys(model, make_row(causes=[cause])) == keys


@pytest.mark.parametrize(
    ("call", "row", "is_named"),
    [
        ("", {}, True),
        ("", {"services": ("web",)}, False),
        ("", {"result": Outcome.NO_RECOVERY}, False),
        ("", {"method": "screened"}, False),
        ("timeout: 1s", {}, False),
        ("wait: false", {}, False),
        ("connection: {pool: 9}", {}, False),
    ],
)
def test_assumed_pool_decides_a_crash_if_its_calls_wait_forever(
    call: str, row: dict[str, Any], *, is_named: bool
) -> None:
    model = make_web(f"calls: [{{to: db, {call}}}]", "db: {}")

    keys = list_keys(model, make_row(**row))

    assert keys == ["services.web.calls[0].connection.min_size"] * is_named


def test_rows_after_the_worst_count_only_with_thresholds_on_the_matrix() -> None:
    model = make_web("calls: [{to: db}]", "db: {}")
    rows = make_row(services=()), make_row()

    assert [len(list_keys(model, *rows, has_thresholds=x)) for x in (False, True)] == [0, 1]


def test_update_rests_on_the_reaction_to_sigterm_and_its_pass_on_the_startup() -> None:
    model = make_web("image: example/shop")
    row = make_row("update", is_unaffected=True)

    stop, start = (f"services.web.image.{key}_time" for key in ("shutdown", "startup"))
    assert list_keys(model, row) == [stop]
    assert list_keys(model, row, has_thresholds=True) == [start, stop]


@pytest.mark.parametrize(
    ("algorithm", "latency_s", "names"),
    [("", 0.92, ["balancer_algorithm"]), ("", 0.9, []), ("algorithm: random", 0.92, [])],
)
def test_algorithm_of_the_balancer_decides_if_a_burst_exceeds_the_slack(
    algorithm: str, latency_s: float, names: list[str]
) -> None:
    """In strict turns, six requests of 20 ms that arrive 5 ms apart wait for up to 90 ms."""
    model = make_web(
        "replicas: 8, work: {io_wait: 20ms, workers: 1}",
        nodes=SIX_NODES,
        outside=f"{{load_balancer: {{{algorithm}}}}}",
        load=send("rate: 200/s"),
    )
    checks = [make_check(1 - latency_s), make_check(0.5)]

    uses = table.find_in_own_runs(make_trial(model).metrics, checks, is_load_failing=False)

    assert [each.default.name for each in uses] == names


@pytest.mark.parametrize(("cpu_ms", "names"), [(15, ["kept_connections"]), (17, [])])
def test_kept_connections_decide_a_failure_if_even_balancing_has_room(
    cpu_ms: int, names: list[str]
) -> None:
    """At 16 ms per request, the four CPUs have room for a quarter more load."""
    model = make_web(
        f"replicas: 2, work: {{cpu: {cpu_ms}ms}}, calls: [{{to: api, connection: {{pool: 1}}}}]",
        "api: {replicas: 8}",
    )

    uses = table.find_in_own_runs(make_trial(model).metrics, is_load_failing=True)

    assert [each.default.name for each in uses] == names


@pytest.mark.parametrize(
    ("p99_s", "margin", "run_s", "statuses"),
    [
        (0.052, 0.5, 1, ["pass"]),
        (0.048, 0.5, 1, []),
        (0.048, -0.5, 1, ["fail"]),
        (0.048, 0.5, 4, ["pass"]),  # One run of two cannot clear it.
        (0.052, 0.5, 7, [None]),  # It is too costly to test.
    ],
)
def test_default_stays_listed_unless_its_other_value_changes_less_than_a_quarter(
    p99_s: float, margin: float, run_s: float, statuses: list[str | None]
) -> None:
    before, after = (
        judge(make_trial(make_model(), sent=spend({"app.work": time_s})), make_check(each))
        for time_s, each in ((0.04, 0.5), (p99_s, margin))
    )
    (default,) = (each for each in table.DEFAULTS if each.name == "kept_connections")
    key = UnwrittenKey(("load", "users", "connection", "max_age"), "users")
    runner = Runner(allowances=allow(cheap_step_s=6), budget=Budget(last_need=Need.DETAIL))
    runner.decide = lambda *_: runner.count_work(1) or after
    answer = Answer(runner, before.experiment, mock.Mock(work_s=run_s), verdict=[before])
    answer.defaults = [table.DefaultUse(default, (key,), "runs")]
    answer.update(workload="users")

    Agenda(answer, [OTHER_VALUES]).run()

    found = [each.default.result for each in answer.build_summary().assumptions]
    assert [each and each.status for each in found] == statuses
    for each in filter(None, found):
        assert (each.with_default, each.with_alternative) == pytest.approx((0.04, p99_s), rel=0.01)


def list_own_keys(model: Model, **event: Any) -> list[str]:
    events = [mock.Mock(causes=(), **{"services": ("web", "db"), "nodes": ()} | event)]
    metrics = mock.Mock(model=model, failovers=events, workloads={})
    uses = table.find_in_own_runs(metrics, is_load_failing=False)
    return [path for each in table.describe_uses(uses) for path in each.default.paths]


def test_own_events_rest_on_the_defaults_of_the_tasks_that_they_stop_or_crash() -> None:
    model = make_web(
        "image: example/shop, replicas: 2, calls: [{to: db}]",
        "db: {image: example/store, replicas: 2}",
        operations="[{at: 9s, scale: {web: 3, db: 4}}, {at: 2s, scale: {web: 4, db: 3}}]",
    )

    web, db = (f"services.{name}.image.shutdown_time" for name in ("web", "db"))
    for kind in ("update", "rollback", "drain"):
        assert list_own_keys(model, kind=kind, services=("db",)) == [db]
    assert list_own_keys(model, kind="scale") == [web]  # Only web ever loses a task.
    assert list_own_keys(model, kind="crash") == []
    assert list_own_keys(model, kind="crash", nodes=("node-1",)) == [
        "services.web.calls[0].connection.min_size"
    ]


def test_startup_decides_no_update_that_fails_anyway() -> None:
    row = make_row("update", is_unaffected=False)

    keys = list_keys(make_web("image: example/shop"), row, has_thresholds=True)

    assert keys == ["services.web.image.shutdown_time"]


@pytest.mark.parametrize(
    ("sections", "keys"),
    [
        ({}, [CHECK_KEY]),
        ({"outside": "{load_balancer: {nodes: [node-2]}}"}, []),
        ({"load": "{users: {from: web, to: db, rate: 9/s}}"}, []),
    ],
)
def test_check_of_the_balancer_needs_outside_users_and_a_choice_of_nodes(
    sections: dict[str, str], keys: list[str]
) -> None:
    causes = [make_cause("undetected_node", "node-2").model_copy(update={"share": 0.11})] * 2

    assert (
        list_keys(make_web("", "db: {}", **sections), make_row(causes=causes, services=())) == keys
    )


@pytest.mark.parametrize(("wake_s", "groups"), [(0.0011, ["a"]), (0.0009, [])])
def test_unwritten_profile_decides_if_idle_hosts_add_a_fifth_of_the_latency(
    wake_s: float, groups: list[str]
) -> None:
    model = make_model(nodes="{a: {role: manager}, b: {profile: stock}}")
    times_s = {"app.work": 0.008, "irq.moderation": 0.001, "core.wake": wake_s}
    metrics = make_trial(model, sent=spend(times_s)).metrics

    uses = table.find_in_own_runs(metrics, is_load_failing=False)

    assert [key for each in uses for key in each.keys] == [
        UnwrittenKey(("nodes", name, "profile"), "users") for name in groups
    ]


@pytest.mark.parametrize(("factor", "decides"), [(2, ["max_load"]), (3.5, []), (0, [])])
def test_kept_connections_decide_a_max_load_that_is_far_below_that_of_the_cpus(
    factor: float, decides: list[str]
) -> None:
    """The CPUs allow four times the load, which is a quarter more than 3.2 times."""
    model = make_web(
        "replicas: 2, work: {cpu: 5ms}, calls: [{to: api, connection: {pool: 1}}]",
        "api: {replicas: 8}",
    )
    found = mock.Mock(evidence={1.0: mock.Mock(metrics=mock.Mock(model=model))}, sustained=factor)
    found.configure_mock(factor=mock.Mock(value=factor), lowest_failure=None)

    assert [each.decides for each in table.find_in_max_load(found)] == decides
