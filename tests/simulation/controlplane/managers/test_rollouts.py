"""The steps and states of rolling updates, as `docker service update` documents them."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.managers.store import TaskState
from tests.simulation.controlplane.exact_swarms import (
    EXIT_S,
    ON_WORKER_1,
    START_S,
    STOP_S,
    ExactSwarm,
    near,
    operations,
    web,
)

UPDATE = "at: 1s, update: {web: {image: v2}}"
#: With start-first, a pass sees that its new task runs at the next of its polls, 20 ms apart.
STEP_S = START_S + 0.02


def update(config: str, *later: str, replicas: int = 1, settings: str = "") -> ExactSwarm:
    service = web(
        f"replicas: {replicas}, update_config: {{{config}}}, image: {{shutdown_time: 0s}}", settings
    )
    return ExactSwarm(service, operations(UPDATE, *later))


def list_creations_s(lab: ExactSwarm) -> list[float]:
    return [task.times.created_ps / PS_PER_S for task in lab.tasks() if task.times.created_ps]


def get_state(lab: ExactSwarm) -> str | None:
    return lab.swarm.store.services["web"].update_state


def list_images(lab: ExactSwarm) -> list[str]:
    return sorted(task.spec.image.name for task in lab.tasks() if task.state == TaskState.RUNNING)


def kill_newest(lab: ExactSwarm, at_s: float) -> None:
    lab.run(at_s).swarm.agents.kill_task(lab.tasks()[-1])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parallelism", "rounds"), [(1, [0, 1, 2]), (2, [0, 0, 1]), (0, [0, 0, 0])]
)
def test_slots_are_updated_in_batches_with_the_delay_between_them(parallelism, rounds) -> None:
    lab = update(f"order: start-first, parallelism: {parallelism}, delay: 2s", replicas=3).run(8)
    assert list_creations_s(lab) == near(*(1 + n * (STEP_S + 2) for n in rounds))
    assert list_images(lab) == ["v2"] * 3


def test_stop_first_starts_the_new_task_once_the_old_one_has_stopped() -> None:
    lab = update("order: stop-first").run(4)
    assert lab.times_s("shutdown") == near(1 + STOP_S)
    assert lab.times_s("running") == near(1 + STOP_S + 0.01 + 0.25)


def test_start_first_stops_the_old_task_once_the_new_one_runs() -> None:
    lab = update("order: start-first").run(4)
    assert lab.times_s("running") == near(1 + START_S)
    assert lab.times_s("shutdown") == near(1 + STEP_S + STOP_S)


@pytest.mark.parametrize(("delay_s", "watched_s"), [(0, 3), (2.9, 3), (3, 4)])
def test_update_completes_after_the_monitor_or_one_second_more_than_the_delay(
    delay_s, watched_s
) -> None:
    lab = update(f"order: start-first, monitor: 3s, delay: {delay_s}s")
    end_s = 1 + STEP_S + delay_s + watched_s
    assert get_state(lab.run(end_s - 0.01)) == "updating"
    assert get_state(lab.run(end_s + 0.03)) == "completed"
    assert len(lab.rows("update completed")) == 1


@pytest.mark.parametrize(("after_s", "state"), [(1.9, "paused"), (2.1, "updating")])
def test_exit_counts_as_a_failure_only_within_the_monitor_period(after_s, state) -> None:
    lab = update("order: start-first, monitor: 2s, delay: 4s", replicas=2)
    kill_newest(lab, 1 + STEP_S + after_s - EXIT_S)
    assert get_state(lab.run(4)) == state
    assert ("image" in list_images(lab.run(8))) == (state == "paused")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("config", "state"),
    [
        ("max_failure_ratio: 0.5", "completed"),
        ("max_failure_ratio: 0.49", "paused"),
        ("failure_action: continue", "completed"),
        ("failure_action: rollback", "rollback_completed"),
    ],
)
def test_failure_action_applies_once_the_failures_exceed_the_ratio(config, state) -> None:
    lab = update(f"order: start-first, parallelism: 2, {config}", replicas=2)
    kill_newest(lab, 3)
    assert get_state(lab.run(15)) == state
    assert list_images(lab) == ["image" if "rollback" in state else "v2"] * 2
    assert lab.swarm.failovers.records[0].is_rolled_back == ("rollback" in state)


@pytest.mark.parametrize(("ratio", "state"), [(0.25, "updating"), (0.24, "paused")])
def test_failure_ratio_is_taken_of_all_slots_and_not_of_those_started(ratio, state) -> None:
    lab = update(f"order: start-first, delay: 4s, max_failure_ratio: {ratio}", replicas=4)
    kill_newest(lab, 3)
    assert get_state(lab.run(4)) == state


def test_automatic_rollback_cannot_be_undone() -> None:
    lab = update("order: start-first, failure_action: rollback", "at: 5s, rollback: web")
    kill_newest(lab, 3)
    assert lab.run(6).times_s("no previous form") == near(5)


def test_rollback_uses_its_own_config_and_pauses_when_it_fails() -> None:
    settings = "rollback_config: {order: start-first, delay: 1s}"
    lab = update("parallelism: 0", "at: 4s, rollback: web", replicas=2, settings=settings)
    assert list_creations_s(lab.run(6)) == near(1, 1, 4, 4 + STEP_S + 1)
    assert get_state(lab) == "rollback_started"
    kill_newest(lab, 7)
    assert get_state(lab.run(8)) == "rollback_paused"
    assert lab.subjects("rollback paused") == ["web"]


def test_second_rollback_restores_the_update() -> None:
    lab = update("", "at: 4s, rollback: web", "at: 7s, rollback: web")
    assert list_images(lab.run(7)) == ["image"]
    assert list_images(lab.run(10)) == ["v2"]


def test_newer_update_cancels_the_pass_and_replaces_all_tasks() -> None:
    lab = update("delay: 3s", "at: 3s, update: {web: {image: v3}}", replicas=2).run(20)
    assert [task.spec.image.name for task in lab.tasks()[2:]] == ["v2", "v3", "v3"]
    assert len(lab.rows("update completed")) == 1


def test_scaling_resumes_a_paused_update() -> None:
    lab = update("order: start-first, delay: 2s", "at: 9s, scale: {web: 3}", replicas=2)
    kill_newest(lab, 2)
    assert (get_state(lab.run(9)), list_images(lab)) == ("paused", ["image", "v2"])
    assert list_images(lab.run(12)) == ["v2"] * 3


def test_new_leader_starts_its_own_pass_without_waiting_for_the_delay() -> None:
    lab = update("order: start-first, delay: 60s", replicas=2).run(4)
    lab.swarm.raft.announce_election(lab.swarm.raft.peers[0])
    assert list_creations_s(lab.run(5)) == near(1, 4)


@pytest.mark.parametrize(("node", "tasks"), [("worker-1", 1), ("worker-2", 2)])
def test_new_constraint_replaces_only_the_tasks_that_violate_it(node, tasks) -> None:
    change = f"placement: {{constraints: [node.hostname == {node}, node.role == worker]}}"
    lab = ExactSwarm(web(ON_WORKER_1), operations(f"at: 1s, update: {{web: {{{change}}}}}")).run(2)
    assert len(lab.tasks()) == tasks
    assert lab.times_s("update completed") == near(*[1] * (tasks == 1))
    assert len(lab.swarm.failovers.records[0].ended_tasks) == tasks - 1


def test_slot_with_two_current_tasks_keeps_the_one_that_runs() -> None:
    lab = update("order: start-first, failure_action: continue, monitor: 1s")
    service = lab.swarm.store.services["web"]
    lab.run(0.5)
    waiting = lab.swarm.tasks.create_task(service, 1, delay_ps=60 * PS_PER_S)
    lab.env.process(lab.swarm.updater.scale("web", 1))  # This finds a slot with two tasks.
    assert lab.run(0.9).tasks()[0].desired_state == TaskState.RUNNING
    assert waiting.desired_state == TaskState.SHUTDOWN


def test_worker_skips_a_slot_whose_task_was_replaced_meanwhile() -> None:
    lab = update("delay: 2s", replicas=2).run(2)
    (old,) = lab.swarm.store.services["web"].running_tasks
    lab.swarm.agents.kill_task(old)
    assert list_creations_s(lab.run(6)) == near(1, 2 + EXIT_S)


def test_worker_keeps_a_waiting_task_of_the_new_spec_and_cuts_its_delay_short() -> None:
    lab = ExactSwarm(web("image: {shutdown_time: 0s}"))
    service = lab.swarm.store.services["web"]
    service.revise(service.spec)
    waiting = lab.swarm.tasks.create_task(service, 1, delay_ps=60 * PS_PER_S)
    lab.env.process(lab.swarm.updater.scale("web", 1))
    assert lab.run(3).tasks()[1:] == [waiting]
    assert lab.times_s("running") == pytest.approx([STOP_S + 0.005 + 0.25], abs=0.006)


def test_rollback_that_has_nothing_to_replace_completes_at_once() -> None:
    events = operations("at: 1s, scale: {web: 2}", "at: 2s, rollback: web")
    lab = ExactSwarm(web(), events).run(3)
    assert (lab.times_s("rollback completed"), lab.running_slots()) == (near(2), [1])


def test_same_settings_do_not_restart_the_pass() -> None:
    lab = update("order: start-first, delay: 60s", "at: 4s, scale: {web: 2}", replicas=2)
    assert list_creations_s(lab.run(5)) == near(1)


def test_start_first_keeps_the_old_task_if_the_new_one_never_runs() -> None:
    broken = "image: {fails_after: 1s}, healthcheck: {interval: 9s}"
    service = web("update_config: {order: start-first}")
    lab = ExactSwarm(service, operations(f"at: 1s, update: {{web: {{{broken}}}}}")).run(4)
    assert (get_state(lab), lab.tasks()[0].is_runnable) == ("paused", True)


def test_rollback_is_over_only_when_the_tasks_of_the_update_are_replaced() -> None:
    lab = update("", "at: 4s, rollback: web").run(7)
    assert lab.milestone_s("replaced_s", event=1) == near(STOP_S + 0.01 + 0.25)


def test_pass_of_the_old_leader_replaces_no_further_task() -> None:
    lab = update("order: start-first, delay: 2s", replicas=3).run(2)
    lab.swarm.raft.announce_election(lab.swarm.raft.peers[0])
    assert list_creations_s(lab.run(6)) == near(1, 2, 2 + STEP_S + 2)
