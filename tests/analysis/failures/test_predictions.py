"""What screening calculates for each kind of event, against arithmetic. There are 20 req/s."""

from __future__ import annotations

from functools import cache
from types import SimpleNamespace

import pytest

from netsim.analysis.experiment.case import Case
from netsim.analysis.failures import cases
from netsim.analysis.failures.alike import split_by_stake
from netsim.analysis.failures.resolving import find_same_case
from netsim.analysis.failures.screening import Prediction, Screener
from netsim.analysis.failures.zero_failure import count_zero_failure_runs
from netsim.core.errors import EngineError
from netsim.network.build import build_model
from netsim.network.demand import compute_demand
from netsim.network.model.entities import Model
from netsim.results.schema.outcome import Outcome
from tests.analysis.failures.scenarios import PINNED_DB, load_timed_shop
from tests.results.made_up import add_finding, make_model, make_run, near

Values = dict[str, str]
PAYMENTS = {"external": "{pay: {}}", "services.db.calls": "[{to: pay, share: 25%, timeout: 20s}]"}
UNHEALTHY = {"services.web.healthcheck": "{interval: 1s, retries: 3}"}
OTHER_SERVICES = {
    "services.idle": "{placement: {constraints: [node.hostname == worker-3]}}",
    "services.migrate": "{mode: replicated-job, image: {job_duration: 1s}}",
    "services.stopped": "{replicas: 0}",
}
REPLICA_SET = {
    "services.db.placement.constraints": "[node.hostname == worker-1]",
    "services.db2": "{networks: [shop], placement: {constraints: [node.hostname == worker-2]}}",
    "services.db3": "{networks: [shop], placement: {constraints: [node.hostname == worker-3]}}",
    "replica_sets": "{store: {members: [db, db2, db3], failover: 6s}}",
    "services.web.calls[0].to": "store",
    "nodes.worker.labels": "{zone: [a, b, c]}",
}


@cache
def _build(values: tuple[tuple[str, str], ...]) -> Model:
    return build_model(load_timed_shop(dict(values)))


def build(values: Values) -> Model:
    return _build(tuple(values.items()))


def find_case(model: Model, target: str) -> Case:
    found = cases.list_cases(model, make_run()) + cases.list_drains(model)
    found += cases.list_external_outages(model) + cases.list_spine_failures(model)
    return next(
        x for x in found + cases.list_zone_failures(model) if x.description.target == target
    )


def predict(target: str, values: Values) -> Prediction:
    model = build(values)
    return Screener(model, compute_demand(model)).predict(find_case(model, target), is_exact=False)


def update(service: str, config: str) -> Values:
    return {f"services.{service}.update_config": f"{{{config}}}"}


@pytest.mark.parametrize(
    ("target", "values", "outcome", "cause"),
    [
        ("worker-2", UNHEALTHY, Outcome.FEWER_REPLICAS, ("unhealthy", "web")),
        ("web", UNHEALTHY, Outcome.STUCK, ("unhealthy", "web")),
        ("all", UNHEALTHY, Outcome.STUCK, ("unhealthy", "web")),
        (
            "web",
            update("web", "order: start-first")
            | {"services.web.placement.max_replicas_per_node": "1"},
            Outcome.STUCK,
            ("no_suitable_node", "web"),
        ),
        (
            "manager-1",
            {"outside.load_balancer.nodes": "[manager-1]"},
            Outcome.NO_RECOVERY,
            ("unserved", "manager-1"),
        ),
        ("worker-1", REPLICA_SET, Outcome.DEGRADED, ("no_suitable_node", "db")),
        ("worker-3", OTHER_SERVICES, Outcome.FEWER_REPLICAS, ("no_suitable_node", "idle")),
    ],
)
def test_outcome_and_its_cause(
    target: str, values: Values, outcome: Outcome, cause: tuple[str, str]
) -> None:
    found = predict(target, values)

    assert (found.outcome, (found.cause.code, found.cause.where)) == (outcome, cause)
    assert found.is_ongoing == (outcome is Outcome.NO_RECOVERY)
    assert found.screening.services_down == (("db",) if target == "all" else ())


@pytest.mark.parametrize(
    ("target", "utilization", "doubts"),
    [("worker-2", 0.75, ("utilization",)), ("web", 0.75, ("utilization",)), ("manager-1", 0, ())],
)
def test_other_replicas_take_the_work_of_a_missing_one(
    target: str, utilization: float, doubts: tuple[str, ...]
) -> None:
    """Requests keep 20 * 0.15 workers busy, and two tasks have four."""
    screening = predict(target, {"services.web.work.workers": "2"}).screening

    assert screening.utilization == pytest.approx(
        utilization, abs=0.02
    )  # The kernel takes a little.
    assert screening.doubts == doubts
    assert (screening.busiest_resource == "web/workers") == bool(doubts)


def test_lost_global_task_overloads_the_others_for_good() -> None:
    """Requests keep 25 * 0.1 workers of db busy, which has one on each node."""
    values = {"services.db.mode": "global", "services.db.work.workers": "1"}

    found = predict("worker-1", values | {"load.users.rate": "25/s"})

    assert found.overload.where == "db/workers"
    assert found.screening.utilization == pytest.approx(2.5 / 2, rel=0.01)


@pytest.mark.parametrize(("order", "lost"), [("stop-first", ()), ("start-first", ("db",))])
def test_store_with_two_writers_risks_its_data(order: str, lost: tuple[str, ...]) -> None:
    found = predict("db", update("db", f"order: {order}") | {"services.db.storage": "local"})

    assert found.lost_data == lost
    assert (found.rank < predict("worker-1", PINNED_DB).rank) == bool(lost)


@pytest.mark.parametrize(
    ("spines", "outcome", "exposed_s"),
    [(1, Outcome.NO_RECOVERY, 60), (2, Outcome.RECOVERS, 3 / 2), (3, Outcome.RECOVERS, 3 / 3)],
)
def test_other_spines_carry_the_load(spines: int, outcome: Outcome, exposed_s: float) -> None:
    """The responses take over 20 * 80 * 8 kbit/s = 12.8 Mbit/s."""
    model = make_model(
        nodes="{node: {role: manager, labels: {rack: a}}}",
        fabric=f"{{leaf_spine: {{spines: {spines}, uplink: 12Mbit, convergence: 3s}}}}",
        load="{users: {from: outside, to: 'web:80', rate: 20/s, response_size: 80kB}}",
    )
    (case,) = cases.list_spine_failures(model)

    found = Screener(model, compute_demand(model)).predict(case)

    assert (found.outcome, found.screening.requests_at_risk) == (outcome, near(20 * exposed_s))
    assert bool(found.overload) == (spines == 2)
    assert (len(case.members), case.loses_hardware) == (spines, True)


def test_jobs_and_empty_services_get_no_update() -> None:
    model = build(OTHER_SERVICES)

    updates = [x.subject for x in cases.list_cases(model, make_run()) if not x.nodes]

    assert sorted(updates) == ["db", "idle", "web"]
    assert find_case(model, "all").description.services == ("db", "idle", "web")
    assert find_case(model, "worker-3").services_only_on_this_node == ()


@pytest.mark.parametrize("target", ["worker-1", "zone=a"])
def test_member_of_a_replica_set_is_not_the_only_task_of_its_service(target: str) -> None:
    plain = PINNED_DB | {"nodes.worker.labels": "{zone: [a, b, c]}"}

    assert find_case(build(plain), target).services_only_on_this_node == ("db",)
    assert find_case(build(REPLICA_SET), target).services_only_on_this_node == ()


def test_only_node_is_not_drained() -> None:
    assert cases.list_drains(make_model(nodes="{node: {role: manager}}")) == []


@pytest.mark.parametrize(
    "values",
    [
        {"outside.load_balancer.nodes": "[worker-3]"},
        {"outside.load_balancer": "{vrrp: {priorities: {worker-3: 200}}}"},
        {"load.users.to": "'worker-3:80'"},
    ],
)
def test_node_that_receives_the_external_traffic_is_its_own_case(values: Values) -> None:
    assert find_case(build(values), "worker-2").members == ("worker-2",)


def test_class_has_at_least_half_of_the_traffic_of_its_busiest_member() -> None:
    groups = split_by_stake({"a": 49, "b": 100, "c": 50, "d": 30, "e": 24})

    assert list(groups) == [["b", "c"], ["a", "d"], ["e"]]


def test_too_many_sets_of_nodes_are_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cases, "MAX_NODE_SETS", 4)

    with pytest.raises(EngineError, match="--n-plus 2"):
        cases.list_node_failures(build({}), make_run(), 2, with_followers=False)


@pytest.mark.parametrize(
    ("values", "code"),
    [
        ({}, None),
        ({"faults": "[{at: -500ms, crash: worker-3}]"}, "matrix.warmup_events"),
        ({"load.users": "{from: outside, to: 'web:80', bulk: 1MB}"}, "matrix.no_requests"),
    ],
)
def test_scenario_without_a_matrix_gets_a_reason(values: Values, code: str | None) -> None:
    reason = cases.explain_unsupported(build(values).scenario)

    assert (reason or SimpleNamespace(code=None)).code == code


def test_store_without_a_volume_loses_its_data_whenever_its_task_restarts() -> None:
    """The store is pinned, so its task never moves."""
    model = build(PINNED_DB | {"services.db.storage": "local"})

    def list_lost(model: Model) -> list[tuple[str, ...]]:
        screener = Screener(model, compute_demand(model))
        return [screener.predict(find_case(model, x)).lost_data for x in ("db", "all", "web")]

    assert list_lost(model) == [(), (), ()]
    assert list_lost(add_finding(model, "no-data-volume", "db")) == [("db",), ("db",), ()]


def test_callees_of_one_call_share_its_requests() -> None:
    values = {
        "services.db2": "{networks: [shop], placement: {constraints: [node.hostname == worker-3]}}",
        "services.web.calls": "[{to: [db, db2], discovery: once, timeout: 1s, connection: new}]",
    }
    model = build(values)

    traffic = Screener(model, compute_demand(model)).traffic

    assert dict(traffic.rps) == near({"web": 20, "db": 10, "db2": 10})


def test_external_services_of_one_call_share_its_requests() -> None:
    """Each gets half of the 20 req/s in an outage of 60 s."""
    values = {
        "external": "{pay: {}, tax: {}}",
        "services.db.calls": "[{to: [pay, tax], discovery: once, timeout: 20s}]",
    }

    assert [predict(x, values).screening.requests_at_risk for x in ("pay", "tax")] == near(
        [600] * 2
    )


def test_batch_of_more_tasks_than_the_service_has_takes_it_down() -> None:
    screening = predict("web", update("web", "parallelism: 5")).screening

    assert (screening.services_down, screening.requests_at_risk) == (("web",), near(20 * 10))


def test_update_or_drain_of_a_service_without_requests_takes_nothing_down() -> None:
    assert predict("idle", OTHER_SERVICES).screening.services_down == ()
    assert predict("all", OTHER_SERVICES).screening.services_down == ("db",)


def test_lost_global_task_is_the_cause_if_it_was_the_only_one() -> None:
    found = predict("worker-1", PINNED_DB | {"services.db.mode": "global"})

    assert (found.outcome, found.cause.code, found.cause.where) == ("no_recovery", "unserved", "db")


def test_overload_does_not_hide_why_a_task_is_not_replaced() -> None:
    """Requests keep 25 * 0.1 workers of db busy, and two of its three tasks are left."""
    values = {
        "services.db.replicas": "3",
        "services.db.placement.max_replicas_per_node": "1",
        "services.db.work.workers": "1",
        "load.users.rate": "25/s",
    }

    found = predict("worker-1", values)

    assert (found.outcome, found.cause.code) == (Outcome.FEWER_REPLICAS, "no_suitable_node")
    assert (found.overload.where, found.screening.utilization) == (
        "db/workers",
        pytest.approx(2.5 / 2, rel=0.01),
    )


def test_crash_overloads_the_ports_that_suffice_only_with_all_tasks() -> None:
    """A connection holds one of the 28,232 ports of its task for 60 s. Two tasks are left."""
    model = build(
        {
            "services.web.placement.max_replicas_per_node": "1",
            "services.web.work.workers": "9999",
            "services.db.work.workers": "9999",
            "load.users.connection": "{pool: 999}",
            "load.users.rate": "1200/s",
        }
    )

    found = Screener(model, compute_demand(model)).predict(find_case(model, "worker-2"))

    assert found.overload.code == "overload"
    assert found.screening.utilization == pytest.approx(600 * 60 / 28_232, rel=0.02)


def test_one_idle_spine_is_no_outage() -> None:
    model = make_model(
        nodes="{node: {role: manager, labels: {rack: a}}}",
        fabric="{leaf_spine: {spines: 1, uplink: 12Mbit, convergence: 3s}}",
        services="{web: {}, app: {}}",
        load="{users: {from: app, to: 'web:80', rate: 20/s}}",
    )
    (case,) = cases.list_spine_failures(model)

    assert Screener(model, compute_demand(model)).predict(case).outcome is Outcome.RECOVERS


def test_zone_without_a_manager_has_no_leader_and_no_unused_service_is_at_stake() -> None:
    model = build(OTHER_SERVICES | {"nodes.worker.labels": "{zone: [a, b, c]}"})

    zones = [x for x in cases.list_zone_failures(model) if x.description.target == "zone=c"]

    assert [(x.has_leader, x.services_only_on_this_node) for x in zones] == [(False, ())]
    assert "idle" in zones[0].description.services


def test_sets_of_nodes_differ_by_the_constraints_that_their_nodes_meet() -> None:
    """Only the second node could take over db from the first."""
    model = make_model(
        nodes="{boss: {role: manager}, node: {count: 4, labels: {disk: [ssd, ssd, hdd, hdd]}}}",
        services="{web: {ports: ['80:80'], placement: {constraints: [node.labels.disk == ssd]}}}",
    )

    def list_crashes(size: int) -> set[tuple[str, ...]]:
        found = cases.list_node_failures(model, make_run(), size)
        return {x.members if size == 1 else x.nodes for x in found if not x.has_leader}

    assert list_crashes(1) == {("node-1",), ("node-2", "node-3", "node-4")}
    assert list_crashes(2) == {
        ("node-1", "node-2"),
        ("node-1", "node-3"),
        ("node-2", "node-3"),
        ("node-3", "node-4"),
    }


def test_node_of_the_primary_is_its_own_case() -> None:
    """Each worker runs one task of db, and the first of them is the primary."""
    model = build(
        {
            "services.db.replicas": "3",
            "replica_sets": "{store: {members: [db], failover: 6s}}",
            "services.web.calls[0].to": "store",
        }
    )

    found = {x.members for x in cases.list_node_failures(model, make_run())}

    assert {("worker-1",), ("worker-2", "worker-3")} <= found


def test_same_case_of_an_unchanged_swarm_is_the_case_itself() -> None:
    model = build({})
    crashes = [find_case(model, x) for x in ("manager-1", "leader", "worker-2", "db")]

    assert [find_same_case(x, model, make_run()) for x in crashes] == crashes


@pytest.mark.parametrize(("balance", "runs"), [("pick_first", 3), ("round_robin", 1)])
def test_each_caller_with_one_channel_adds_a_chance_that_a_crash_hits_it(
    balance: str, runs: int
) -> None:
    """One of three channels ends on a given one of three nodes in 1 - (2 / 3)^3 = 70%."""
    call = (
        f"{{to: tasks.db, timeout: 1s, connection: {{pool: 1, streams: 99, balance: {balance}}}}}"
    )
    model = build({"services.db.replicas": "3", "services.web.calls[0]": call})

    assert count_zero_failure_runs(model, find_case(model, "worker-1")) == runs
