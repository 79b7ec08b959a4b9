"""The addresses that tasks need, and the autoscaler's rule (Kubernetes' HPA)."""

from types import SimpleNamespace

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.autoscale import compute_desired_replicas
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.controlplane.reporting.outcomes import evaluate_recovery_outcomes
from netsim.simulation.dataplane.commands import CommandKind
from tests.simulation.controlplane.exact_swarms import (
    LOAD,
    ON_WORKER_1,
    ON_WORKERS,
    START_S,
    ExactSwarm,
    faults,
    near,
    operations,
    placed,
    ps,
    web,
)
from tests.simulation.controlplane.messages import assert_contains_message

#: Besides the gateway, there are five addresses. The VIP and each node's balancer take one.
SMALL = "networks: {wide: {}, small: {subnet: 10.9.0.0/29}}"
ATTACHED = "networks: [wide, small], image: {shutdown_time: 0s}"


def test_task_waits_for_an_address_and_gets_that_of_the_next_task_to_end() -> None:
    lab = ExactSwarm(
        SMALL, web("replicas: 2", ATTACHED, ON_WORKER_1), operations("at: 1s, scale: {web: 4}")
    )
    allocator = lab.run(2).swarm.allocator
    first, _, _, waiting = lab.tasks()
    assert (lab.running_slots(), allocator.waiting_tasks) == ([1, 2, 3], [waiting])
    cause = evaluate_recovery_outcomes(lab.swarm)[0].cause
    assert_contains_message(
        cause, "cause.no_address", network="small", addresses=6, held_by_down_node=False
    )
    assert_contains_message(cause, "cause.tasks_without_address", tasks=1)
    assert lab.times_s("pending") == near(1)
    address = allocator.swarm_addresses[first]["small"]
    lab.swarm.agents.kill_task(first)
    assert lab.run(3).times_s("running", "web.4") == near(2.2 + START_S + 0.06)
    assert allocator.swarm_addresses[waiting]["small"] == address


def test_tasks_of_a_down_node_keep_their_addresses() -> None:
    lab = ExactSwarm(
        SMALL,
        placed("web.1", "web.2"),
        web("replicas: 2", ATTACHED),
        faults("at: 1s, crash: worker-1"),
    )
    cause = evaluate_recovery_outcomes(lab.run(13).swarm)[0].cause
    assert_contains_message(cause, "cause.no_address", held_by_down_node=True)


@pytest.mark.parametrize(
    ("freed_s", "state"), [(30, TaskState.RUNNING), (31.1, TaskState.REJECTED)]
)
def test_node_waits_30_s_for_the_address_of_its_load_balancer(freed_s, state) -> None:
    service = web("replicas: 2, restart_policy: {condition: none}", ATTACHED, ON_WORKERS)
    lab = ExactSwarm(SMALL, placed("web.1, web.2"), service, operations("at: 1s, scale: {web: 3}"))
    lab.run(freed_s).swarm.agents.kill_task(lab.tasks()[0])
    assert lab.run(32).tasks()[2].state == state
    assert lab.times_s("rejected") == near(*[1.15 + 30.05] * (state == TaskState.REJECTED))


def test_load_balancer_keeps_its_address_until_the_last_task_of_its_node_ends() -> None:
    lab = ExactSwarm(
        SMALL, web("replicas: 2, restart_policy: {condition: none}", ATTACHED, ON_WORKER_1)
    )
    allocator = lab.swarm.allocator
    for task in lab.tasks():
        assert ("small", 1) in allocator.balancer_addresses
        assert allocator.release(task) == []
    assert ("small", 1) not in allocator.balancer_addresses


def test_first_container_of_a_node_gets_the_gwbridge_address_after_the_ingress_sandbox() -> None:
    lab = ExactSwarm(
        SMALL, web("replicas: 0", ATTACHED), operations("at: 0s, scale: {web: 1}")
    ).run(1)
    (created,) = lab.sent(CommandKind.TASK_CREATED)
    assert created.task.addresses["docker_gwbridge"].endswith(".0.3")


RULE = "ports: ['80:80'], autoscale: {target: {%s}, min: 2, max: 20, interval: 10s, cooldown: 20s}"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("total", "desired"),
    [(109, 10), (111, 12), (91, 10), (89, 9), (120, 12), (120.1, 13), (1, 2), (999, 20)],
)
def test_replicas_change_only_beyond_a_tolerance_of_10_percent(total, desired) -> None:
    rule = ExactSwarm(web("replicas: 2", RULE % "requests: 10/s"), LOAD).tasks()[0].spec.autoscale
    assert compute_desired_replicas(rule, total, 10) == desired


@pytest.mark.parametrize(
    ("target", "unit"), [("requests: 10/s", 10), ("workers: 50%", 2 * PS_PER_S)]
)
def test_autoscaler_measures_each_interval_and_waits_for_its_cooldown(target, unit) -> None:
    """The load needs three replicas until 8 s, and then five."""
    lab = ExactSwarm(web("replicas: 2, work: {workers: 4}", RULE % target), LOAD)
    autoscaler = lab.swarm.autoscaler
    assert ps(5) < autoscaler.draw_first_evaluation_ps("web", ps(10)) <= ps(15)
    autoscaler.draw_first_evaluation_ps = lambda service, interval_ps: ps(8)

    def get_counters(name: str) -> list[float]:
        count = unit * (7 + 3 * lab.env.now + 2 * max(0, lab.env.now - 8)) * (name == "web.1")
        return [count, 0] if "requests" in target else [0, count]

    autoscaler.observe_load(SimpleNamespace(get_worker_counters=get_counters))
    assert lab.run(39).swarm.autoscaler.decisions == [(ps(8), "web", 3), (ps(28), "web", 5)]
    assert lab.rows("autoscale")[0]["detail"].params["value"] == (15 if unit == 10 else 0.75)
    assert lab.running_slots() == [1, 2, 3, 4, 5]


def test_waiting_task_that_is_scaled_away_gives_up_its_place() -> None:
    events = operations("at: 1s, scale: {web: 4}", "at: 2s, scale: {web: 3}")
    lab = ExactSwarm(SMALL, web("replicas: 3", ATTACHED, ON_WORKER_1), events)
    assert len(lab.run(2).swarm.allocator.waiting_tasks) == 1
    assert (lab.run(3).swarm.allocator.waiting_tasks, lab.running_slots()) == ([], [1, 2, 3])


def test_container_fails_if_its_node_has_no_local_address_left() -> None:
    lab = ExactSwarm(SMALL, web(ATTACHED, ON_WORKER_1), operations("at: 1s, scale: {web: 2}"))
    allocator = lab.swarm.allocator
    assert allocator.find_exhausted_network(lab.tasks()[0]) is None
    full = SimpleNamespace(allocate=lambda: None, is_full=True, size=6)
    allocator._pools["docker_gwbridge", "worker-1"] = full
    assert lab.run(2).times_s("failed") == near(1 + START_S + 0.06)
    assert lab.swarm.blockers.last_failures["web"].cause.where == "docker_gwbridge"


def test_initial_tasks_have_their_local_addresses_and_a_second_needs_no_attachment() -> None:
    lab = ExactSwarm(SMALL, web(ATTACHED, ON_WORKER_1), operations("at: 1s, scale: {web: 2}"))
    assert set(lab.swarm.allocator.format_addresses(lab.tasks()[0])) == {
        "wide",
        "small",
        "docker_gwbridge",
    }
    charges = []
    lab.swarm.raft.charge = lambda operation, count=1: charges.extend([operation] * count)
    (created,) = lab.run(2).sent(CommandKind.TASK_CREATED)
    assert charges == ["create", "assign", "report", "report"]
    assert created.task.addresses["small"] == "10.9.0.5"
