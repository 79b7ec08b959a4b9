"""When SwarmKit's orchestrators, restart supervisor and scheduler create and place tasks."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.exact_swarms import (
    DOWN_S,
    EXIT_S,
    ON_WORKER_1,
    ON_WORKERS,
    RESUME_S,
    START_S,
    STOP_S,
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    near,
    operations,
    placed,
    ps,
    web,
)

QUICK_STOP = "image: {shutdown_time: 0s}"


def kills(*times_s: float) -> str:
    return faults(*(f"at: {at_s}s, kill_task: web.1" for at_s in times_s))


def test_scaling_up_fills_the_lowest_free_slots() -> None:
    lab = ExactSwarm(web(), operations("at: 1s, scale: {web: 3}")).run(2)
    assert lab.times_s("running") == near(1 + START_S, 1 + START_S)
    assert lab.running_slots() == [1, 2, 3]
    assert sorted(task.node for task in lab.tasks()) == [0, 1, 2]
    assert lab.milestone_s("replaced_s") == near(START_S)


def test_scaling_down_takes_from_the_fullest_node_and_scaling_up_refills_the_gap() -> None:
    lab = ExactSwarm(
        placed("web.1, web.2, web.3", "web.4"),
        web("replicas: 4", QUICK_STOP),
        operations("at: 1s, scale: {web: 2}", "at: 3s, scale: {web: 3}"),
    )
    assert lab.run(2.9).running_slots() == [1, 4]
    assert lab.times_s("shutdown") == near(1 + STOP_S, 1 + STOP_S)
    assert lab.run(4).running_slots() == [1, 2, 4]


def test_scaling_down_removes_a_task_that_does_not_run_first() -> None:
    lab = ExactSwarm(
        web("replicas: 2", ON_WORKER_1),
        kills(1),
        operations("at: 2s, scale: {web: 1}"),
    )
    assert lab.run(8).running_slots() == [2]
    assert lab.times_s("shutdown", "web.1") == near(2.15)


@pytest.mark.parametrize(("delay", "wait_s"), [("5s", 5 + RESUME_S), ("0s", START_S)])
def test_killed_task_is_replaced_after_the_restart_delay(delay, wait_s) -> None:
    lab = ExactSwarm(web(f"restart_policy: {{delay: {delay}}}"), kills(1)).run(8)
    assert lab.milestone_s("exit_detected_s") == near(EXIT_S)
    assert lab.milestone_s("replaced_s") == near(EXIT_S + wait_s)
    assert [(x.state, x.desired_state) for x in lab.tasks()] == [
        (TaskState.FAILED, TaskState.SHUTDOWN),
        (TaskState.RUNNING, TaskState.RUNNING),
    ]
    assert lab.swarm.store.services["web"].restart_count == 1


def test_task_of_a_down_node_is_replaced_after_the_delay_and_is_no_restart() -> None:
    lab = ExactSwarm(web(ON_WORKERS), faults("at: 1s, crash: web.1")).run(20)
    assert lab.times_s("running") == near(DOWN_S + 5 + RESUME_S)
    assert lab.swarm.store.services["web"].restart_count == 0


def test_restarts_in_the_warm_up_are_not_counted() -> None:
    lab = ExactSwarm("warmup: 2s", web(), kills(-1)).run(6)
    assert (len(lab.tasks()), lab.swarm.store.services["web"].restart_count) == (2, 0)


@pytest.mark.parametrize(("grace_s", "wait_s"), [(2, 2 + STOP_S + 0.01), (70, 60)])
def test_drain_waits_up_to_a_minute_for_the_old_task_without_a_delay(grace_s, wait_s) -> None:
    service = web(ON_WORKERS, f"stop_grace_period: {grace_s}s")
    lab = ExactSwarm(service, operations("at: 1s, drain: web.1")).run(2 + wait_s)
    assert lab.milestone_s("replaced_s") == near(wait_s + RESUME_S)


@pytest.mark.parametrize(
    ("condition", "state", "is_restarted"),
    [
        ("any", TaskState.COMPLETE, True),
        ("on-failure", TaskState.COMPLETE, False),
        ("on-failure", TaskState.FAILED, True),
        ("none", TaskState.FAILED, False),
    ],
)
def test_condition_decides_which_exits_are_restarted(condition, state, is_restarted) -> None:
    lab = ExactSwarm(web(f"restart_policy: {{condition: {condition}}}")).run(1)
    lab.swarm.agents.kill_task(lab.tasks()[0], state)
    assert len(lab.run(2).tasks()) == 1 + is_restarted
    assert lab.subjects("not restarted") == ([] if is_restarted else ["web.1"])


@pytest.mark.parametrize(("window_s", "tasks"), [(0, 3), (4.1, 3), (3.9, 4)])
def test_max_attempts_counts_the_restarts_within_the_window(window_s, tasks) -> None:
    policy = f"restart_policy: {{delay: 0s, max_attempts: 2, window: {window_s}s}}"
    assert len(ExactSwarm(web(policy), kills(1, 3, 5)).run(6).tasks()) == tasks


def test_slot_that_may_not_restart_stays_empty_on_scaling_and_is_refilled_by_an_update() -> None:
    lab = ExactSwarm(
        web("restart_policy: {condition: none}", QUICK_STOP),
        kills(1),
        operations("at: 2s, scale: {web: 2}", "at: 3s, update: {web: {image: v2}}"),
    )
    assert lab.run(3).running_slots() == [2]
    assert lab.run(7).running_slots() == [1, 2]


def test_new_leader_counts_all_but_the_first_task_of_the_newest_version() -> None:
    lab = ExactSwarm(web("restart_policy: {delay: 0s, max_attempts: 3}"), kills(1, 2)).run(3)
    restarts = lab.swarm.orchestrator.restarts
    assert restarts.rebuild_history() == {"web"}
    version, times_ps = restarts.history["web", 1]
    assert (version, [x / PS_PER_S for x in times_ps]) == (0, near(1 + EXIT_S, 2 + EXIT_S))


@pytest.mark.parametrize(("attempts", "kept"), [(0, 5), (2, 3)])
def test_slot_keeps_its_newest_tasks_and_those_that_should_run(attempts, kept) -> None:
    lab = ExactSwarm(web(f"restart_policy: {{max_attempts: {attempts}}}"))
    service = lab.swarm.store.services["web"]
    for _ in range(7):
        lab.swarm.store.add_task(service, 1).desired_state = TaskState.SHUTDOWN
    assert service.list_slot_tasks(1) == [lab.tasks()[0], *lab.tasks()[-kept:]]


@pytest.mark.parametrize(("ended", "left"), [(64, 66), (65, 1)])
def test_ended_tasks_are_pruned_beyond_64_more_than_twice_the_replicas(ended, left) -> None:
    lab = ExactSwarm(web())
    service = lab.swarm.store.services["web"]
    for _ in range(ended + 1):
        task = lab.swarm.store.add_task(service, 1)
        task.desired_state = TaskState.SHUTDOWN
    lab.swarm.tasks.set_observed_state(task, TaskState.SHUTDOWN)
    assert len(service.tasks) == left


def test_global_service_follows_the_availability_of_nodes() -> None:
    lab = ExactSwarm(
        web("mode: global", ON_WORKERS, QUICK_STOP),
        operations(
            "at: 1s, drain: worker-1", "at: 1s, pause: worker-2", "at: 4s, activate: worker-1"
        ),
    )
    assert lab.run(4).running_slots() == [2]
    assert lab.run(5).times_s("running", "web.worker-1") == near(4 + START_S)
    assert len(lab.tasks()) == 3


def test_global_task_is_not_restarted_or_updated_on_a_paused_node() -> None:
    lab = ExactSwarm(
        web("mode: global", ON_WORKERS, QUICK_STOP),
        operations("at: 1s, pause: worker-1", "at: 3s, update: {web: {image: v2}}"),
        faults("at: 2s, kill_task: web.1"),
    ).run(9)
    assert [(x.slot, x.spec_version) for x in lab.tasks()] == [(1, 0), (2, 0), (2, 1)]


def test_promotion_rejects_the_tasks_for_workers_and_starts_those_for_managers() -> None:
    lab = ExactSwarm(
        f"services: {{web: {{replicas: 2, {ON_WORKERS}}},",
        "  admin: {mode: global, placement: {constraints: [node.role == manager]}}}",
        operations("at: 1s, promote: worker-1"),
    ).run(7)
    assert lab.times_s("rejected") == near(1)
    assert [task.node for task in lab.tasks() if task.is_runnable] == [2, 2]
    assert lab.running_slots("admin") == [0, 1]


@pytest.mark.parametrize(("cpus", "rejected"), [(2, 0), (2.5, 1)])
def test_pending_global_task_competes_for_the_reservations_of_its_node(cpus, rejected) -> None:
    reserve = f"resources: {{reservations: {{cpus: {cpus}}}}}"
    lab = ExactSwarm(web("mode: global", ON_WORKER_1, reserve))
    lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 1)
    lab.run(0.01).swarm.enforcer.check_node(1)
    assert len(lab.rows("rejected")) == rejected


@pytest.mark.parametrize(
    ("gap_s", "count", "scheduled_s"), [(0.04, 2, 0.09), (0.04, 30, 1), (0.06, 2, 0.05)]
)
def test_scheduler_waits_for_a_pause_of_50_ms_but_at_most_1_s(gap_s, count, scheduled_s) -> None:
    lab = ExactSwarm(web())
    task = lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 2)
    for index in range(count):
        lab.env.call_later(ps(index * gap_s), lab.swarm.scheduler.request_scheduling_pass)
    lab.run(2)
    assert [task.times.assigned_ps / PS_PER_S] == near(scheduled_s + 0.1)


@pytest.mark.parametrize(
    ("failures", "age_s", "version", "node"),
    [(5, 299, 0, 1), (4, 299, 0, 2), (5, 300, 0, 2), (5, 299, 1, 2)],
)
def test_node_is_avoided_after_five_failures_of_the_version_in_5_minutes(
    failures, age_s, version, node
) -> None:
    lab = ExactSwarm(placed("web.1"), web(ON_WORKERS))
    service = lab.swarm.store.services["web"]
    service.failure_times_ps[2, version] = [ps(-age_s)] * failures
    task = lab.swarm.tasks.create_task(service, 2)
    lab.run(0.1)
    assert task.node == node


def test_only_unwanted_exits_count_against_a_node() -> None:
    lab = ExactSwarm(web("replicas: 3", ON_WORKER_1))
    failed, completed, stopped = lab.tasks()
    lab.swarm.tasks.shut_down_task(stopped)
    lab.swarm.tasks.set_observed_state(failed, TaskState.FAILED)
    lab.swarm.tasks.set_observed_state(completed, TaskState.COMPLETE)
    lab.run(1).swarm.tasks.set_observed_state(stopped, TaskState.FAILED)
    lab.swarm.tasks.set_observed_state(failed, TaskState.FAILED)
    assert lab.swarm.store.services["web"].failure_times_ps == {(1, 0): [0]}
    assert lab.times_s("failed") == [0, 1]


def test_stopping_task_is_no_replica_but_keeps_its_reservation() -> None:
    lab = ExactSwarm(web(ON_WORKER_1, QUICK_STOP, "resources: {reservations: {cpus: 3}}"))
    lab.swarm.tasks.shut_down_task(lab.tasks()[0])
    lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 1)
    assert lab.swarm.scheduler.replicas_by_node["web"]["worker-1"] == 0
    assert lab.run(3).times_s("running") == near(STOP_S + START_S)
    assert lab.times_s("pending") == near(0.05)
    assert lab.swarm.scheduler.replicas_by_node["web"]["worker-1"] == 1


def test_pending_task_of_an_older_version_is_dropped_until_a_leader_changes() -> None:
    limit = "placement: {max_replicas_per_node: 1, constraints: [node.role == worker]}"
    lab = ExactSwarm(
        web(limit),
        placed("web.1"),
        operations(
            "at: 0s, pause: worker-2",
            "at: 1s, scale: {web: 2}",
            "at: 2s, scale: {web: 2}",
            "at: 3s, pause: worker-2",
            "at: 4s, activate: worker-2",
        ),
    )
    assert lab.run(2).swarm.scheduler.dropped_tasks == set()
    assert lab.run(5).swarm.scheduler.dropped_tasks == {lab.tasks()[1]}
    cause = lab.swarm.blockers.explain_missing_tasks("web", 0, 0)
    assert cause.message.code == "cause.dropped_by_scheduler"
    lab.swarm.raft.announce_election(lab.swarm.raft.peers[0])
    lab.swarm.scheduler.request_scheduling_pass()
    assert lab.run(6).running_slots() == [1, 2]


def test_pending_task_that_is_scaled_away_ends_without_a_node() -> None:
    lab = ExactSwarm(
        web("placement: {max_replicas_per_node: 1}", "replicas: 3"),
        operations("at: 1s, scale: {web: 4}", "at: 2s, scale: {web: 3}"),
    )
    extra = lab.run(3).tasks()[3]
    assert (extra.state, extra.node) == (TaskState.SHUTDOWN, None)
    assert [extra.ended_at_ps / PS_PER_S] == near(2.05)
    assert lab.swarm.store.services["web"].list_slot_tasks(4) == []


def test_successor_whose_node_is_drained_is_replaced_only_after_its_delay() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), kills(1), operations("at: 2s, drain: worker-1")).run(7)
    assert [x.times.created_ps / PS_PER_S for x in lab.tasks()[1:]] == near(1.2, 6.2)


JOB = "mode: replicated-job, image: {job_duration: 1s}"


@pytest.mark.parametrize(("limit", "rounds"), [(0, 1), (2, 2), (1, 3)])
def test_job_runs_its_tasks_in_rounds_of_max_concurrent(limit, rounds) -> None:
    lab = ExactSwarm(web(JOB, f"replicas: 3, max_concurrent: {limit}")).run(6)
    assert lab.times_s("job completed") == near(rounds * (1 + EXIT_S) + (rounds - 1) * 0.27)
    assert [task.slot for task in lab.tasks()] == [1, 2, 3]
    job = lab.swarm.store.services["web"].job
    assert (job.completed_task_count, job.failed_task_count) == (3, 0)


def test_slot_of_a_failed_job_task_is_reused_at_the_next_reconciliation() -> None:
    lab = ExactSwarm(web(JOB, "replicas: 2, restart_policy: {condition: none}"), kills(0.5)).run(4)
    assert [task.slot for task in lab.tasks()] == [1, 2, 1]
    assert lab.times_s("running") == near(1 + EXIT_S + START_S)
    assert lab.swarm.store.services["web"].job.failed_task_count == 1


def test_scaled_job_starts_from_zero_with_its_earlier_concurrency() -> None:
    lab = ExactSwarm(web(JOB), operations("at: 2s, scale: {web: 2}")).run(3)
    assert lab.swarm.store.services["web"].job.completed_at_ps is None
    assert lab.run(6).times_s("job completed") == near(1.2, 2 + 2 * 1.47)
    assert lab.milestone_s("replaced_s") == near(2 * 1.47)


def test_global_job_abandons_the_task_of_a_drained_node_when_another_ends() -> None:
    job = web("mode: global-job, image: {job_duration: 9s}", ON_WORKERS)
    lab = ExactSwarm(job, operations("at: 1s, drain: worker-1")).run(2)
    drained, other = lab.tasks()
    assert drained.is_runnable
    lab.swarm.agents.kill_task(other, TaskState.COMPLETE)
    assert lab.run(3).tasks() == [drained, other]
    assert drained.desired_state == TaskState.SHUTDOWN
    assert lab.swarm.store.is_job_complete(lab.swarm.store.services["web"])


def test_global_service_moves_to_the_nodes_that_meet_its_new_constraint() -> None:
    change = "placement: {constraints: [node.hostname == worker-2]}"
    update = operations(f"at: 1s, update: {{web: {{{change}}}}}")
    lab = ExactSwarm(web("mode: global", ON_WORKER_1, QUICK_STOP), update).run(3)
    assert lab.times_s("shutdown", "web.worker-1") == near(1 + STOP_S)
    assert lab.times_s("running", "web.worker-2") == near(1 + START_S)
    assert lab.milestone_s("replaced_s") == near(START_S)


@pytest.mark.parametrize(("is_outdated", "runnable"), [(False, [0]), (True, [2])])
def test_node_keeps_exactly_one_current_task_of_a_global_service(is_outdated, runnable) -> None:
    lab = ExactSwarm(web("mode: global", ON_WORKER_1))
    service = lab.swarm.store.services["web"]
    lab.swarm.tasks.create_task(service, 1)
    service.revise(service.spec, keeps_containers=not is_outdated)
    for node in (1, 2):
        lab.swarm.on_node_update(node)
    assert [n for n, task in enumerate(lab.run(1).tasks()) if task.is_runnable] == runnable


@pytest.mark.parametrize(("node", "availability"), [(1, "pause"), (2, "active")])
def test_global_task_stays_pending_on_a_node_that_may_not_take_it(node, availability) -> None:
    lab = ExactSwarm(web("mode: global", ON_WORKER_1))
    lab.swarm.store.nodes[node].availability = availability
    task = lab.swarm.tasks.create_task(lab.swarm.store.services["web"], node)
    lab.run(1)
    assert (task.state, task.node) == (TaskState.PENDING, node)
    if availability == "pause":
        assert lab.rows("pending")[0]["detail"].params["node"] == "worker-1"


def test_registration_adds_no_task_to_a_replicated_service() -> None:
    lab = ExactSwarm(web())
    lab.swarm.on_node_ready(2)
    assert len(lab.run(1).tasks()) == 1


@pytest.mark.parametrize(
    ("state", "desired", "result"),
    [
        (TaskState.ASSIGNED, TaskState.RUNNING, TaskState.RUNNING),
        (TaskState.ASSIGNED, TaskState.SHUTDOWN, TaskState.SHUTDOWN),
        (TaskState.READY, TaskState.RUNNING, TaskState.RUNNING),
        (TaskState.RUNNING, TaskState.RUNNING, TaskState.FAILED),
    ],
)
def test_registering_agent_gets_its_assignments_and_reports_lost_containers(
    state, desired, result
) -> None:
    lab = ExactSwarm(web())
    task = lab.swarm.store.add_task(lab.swarm.store.services["web"], 2)
    lab.swarm.allocator.allocate(task)
    task.node, task.state, task.desired_state = 2, state, desired
    lab.swarm.store.nodes[2].tasks.add(task)
    lab.swarm.on_session_start(2)
    lab.run(1)
    assert task.state == result


def test_successor_does_not_wait_for_a_task_whose_node_is_marked_down() -> None:
    events = [faults("at: 1s, crash: worker-1"), operations("at: 2s, drain: worker-1")]
    lab = ExactSwarm(placed("web.1"), web(), *events).run(14)
    assert lab.times_s("running") == pytest.approx([DOWN_S + 0.005 + RESUME_S], abs=0.006)


def test_drained_node_that_is_activated_counts_for_the_replicas_again() -> None:
    events = operations("at: 1s, drain: worker-1", "at: 4s, activate: worker-1")
    lab = ExactSwarm(web(ON_WORKER_1, QUICK_STOP), events).run(5)
    assert lab.milestone_s("replaced_s") == near(3 + START_S)


@pytest.mark.parametrize(("mode", "tasks"), [("replicated-job", 2), ("global-job", 3)])
def test_failed_job_task_restarts_and_max_attempts_limits_no_global_job(mode, tasks) -> None:
    policy = "restart_policy: {delay: 0s, max_attempts: 1}"
    lab = ExactSwarm(
        web(f"mode: {mode}, image: {{job_duration: 9s}}", ON_WORKER_1, policy), kills(1, 2)
    )
    assert len(lab.run(3).tasks()) == tasks
    assert lab.milestone_s("replaced_s") == near(EXIT_S + START_S)


def test_updated_global_job_runs_once_more_on_each_node() -> None:
    job = web("mode: global-job, image: {job_duration: 1s}", ON_WORKERS)
    lab = ExactSwarm(job, operations("at: 2s, update: {web: {image: v2}}")).run(5)
    assert [task.slot for task in lab.tasks()] == [1, 2, 1, 2]
    assert lab.times_s("job completed") == near(1.2, 2 + 1.47)


def test_job_duration_is_drawn_from_its_distribution() -> None:
    job = web("mode: replicated-job, image: {job_duration: {uniform: {low: 1s, high: 3s}}}")
    assert ExactSwarm(job, draws={"run": 0.25}).run(2).times_s("complete") == near(1.5 + EXIT_S)


def test_global_tasks_reserve_exactly_their_resources() -> None:
    lab = ExactSwarm(web("mode: global", ON_WORKER_1, "resources: {reservations: {cpus: 1}}"))
    for _ in range(4):
        lab.swarm.tasks.create_task(lab.swarm.store.services["web"], 1)
    assert lab.run(1).running_slots() == [1] * 4


def test_scaling_a_job_keeps_its_own_max_concurrent() -> None:
    job = web(JOB, "replicas: 3, max_concurrent: 2")
    service = (
        ExactSwarm(job, operations("at: 0s, scale: {web: 5}")).run(0.1).swarm.store.services["web"]
    )
    assert service.job_concurrency == 2


def test_job_task_that_was_killed_does_not_count_before_its_exit_is_known() -> None:
    swarm = ExactSwarm(web(JOB), kills(0.5)).run(0.6).swarm
    assert not swarm.failovers.has_all_replicas(swarm.failovers.records[0], "web")


def test_update_gives_a_slot_all_of_its_restart_attempts_again() -> None:
    service = web(QUICK_STOP, "restart_policy: {delay: 0s, max_attempts: 2}")
    lab = ExactSwarm(service, kills(1, 5, 6, 7), operations("at: 2s, update: {web: {image: v2}}"))
    assert [task.spec_version for task in lab.run(8).tasks()] == [0, 0, 1, 1, 1]


def test_promotion_leaves_the_tasks_of_a_paused_node_alone() -> None:
    events = operations("at: 1s, pause: worker-1", "at: 2s, promote: worker-*")
    lab = ExactSwarm(placed("web.1", "web.2"), web("replicas: 2", ON_WORKERS), events).run(3)
    assert lab.subjects("rejected") == ["web.2"]
    assert lab.swarm.blockers.last_failures["web"].cause.code == "no_suitable_node"


def test_demoted_manager_gets_the_tasks_for_workers() -> None:
    lab = ExactSwarm(
        web("mode: global", ON_WORKERS),
        operations("at: 1s, demote: manager-3"),
        managers=3,
        draws=THREE_MANAGER_DRAWS,
    ).run(9)
    assert (lab.subjects("demoted"), lab.running_slots()) == (["manager-3"], [2, 3, 4])
    assert lab.swarm.raft.leader == 0


def test_pending_task_that_is_scaled_away_frees_its_address() -> None:
    lab = ExactSwarm(
        "networks: {a: {}}",
        web("placement: {max_replicas_per_node: 1}", "replicas: 3, networks: [a]"),
        operations("at: 1s, scale: {web: 4}", "at: 2s, scale: {web: 3}"),
    )
    addresses = lab.swarm.allocator.swarm_addresses
    assert [lab.run(at_s).tasks()[3] in addresses for at_s in (1.5, 3)] == [True, False]
