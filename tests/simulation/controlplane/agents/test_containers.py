"""How an agent starts, checks and stops the container of a task (Moby daemon/cluster/executor)."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.simulation.controlplane.agents.process import MainProcess, Phase
from netsim.simulation.controlplane.managers.store import TaskState
from netsim.simulation.dataplane.commands import CommandKind, Drain
from tests.simulation.controlplane.exact_swarms import (
    EXIT_S,
    ON_WORKER_1,
    START_S,
    STOP_S,
    ExactSwarm,
    faults,
    near,
    operations,
    ps,
    web,
)

NETWORKS = "networks: {a: {}, b: {}}"
SCALE_UP = operations("at: 1s, scale: {web: 1}")
SCALE_DOWN = operations("at: 1s, scale: {web: 0}")
#: When the process of a task that `SCALE_UP` creates is started, and when `SCALE_DOWN` signals it.
PROCESS_S, SIGNAL_S = 1.27, 2.1


def start(settings: str, *lines: str, **options) -> ExactSwarm:
    return ExactSwarm(web("replicas: 0", ON_WORKER_1, settings), SCALE_UP, *lines, **options)


def get_cause(lab: ExactSwarm):
    return lab.swarm.blockers.last_failures["web"].cause


class BusyPlane:
    """A data plane in which a task has a request and a connection until the given times."""

    def __init__(self, request_s: float, connection_s: float) -> None:
        self.request_ps, self.connection_ps, self.now_ps = ps(request_s), ps(connection_s), 0

    def advance(self, now_ps: int) -> None:
        self.now_ps = now_ps

    def count_active_requests(self, name: str) -> int:
        return int(self.now_ps < self.request_ps)

    def is_transferring(self, name: str) -> bool:
        return False

    def count_open_connections(self, name: str) -> int:
        return int(self.now_ps < self.connection_ps)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "extra_s"),
    [
        ("", 0),
        ("networks: [a]", 0.05 + 0.03),
        ("networks: [a, b]", 0.16),
        ("ports: ['80:80']", 0.03),
    ],
)
def test_each_overlay_adds_its_setup_and_its_attachment_to_a_start(settings, extra_s) -> None:
    lab = start(settings, NETWORKS).run(1.6)
    assert lab.times_s("running") == near(1 + START_S + extra_s)
    assert lab.tasks()[0].is_published_as_backend == bool(settings)


def test_start_uses_more_than_one_core() -> None:
    assert start("", start_cores=2).run(2).times_s("running") == near(1 + START_S - 0.05)


@pytest.mark.parametrize(
    ("settings", "opened_s", "ready_s"),
    [
        ("image: {startup_time: 2s}", [], 2),
        ("image: {startup_time: 2s, listens_after: 0.25}", [0.5], 2),
        ("image: {startup_time: 1s, startup_cpu: 2s, listens_after: 0.25}", [0.5], 2),
        ("image: {startup_time: 3s, startup_cpu: 2s}", [], 3),
        ("image: {startup_cpu: 2s}, resources: {limits: {cpus: 0.5}}", [], 4),
        ("image: {startup_cpu: 2s}, resources: {limits: {cpus: 2}}", [], 2),
    ],
)
def test_startup_takes_the_longer_of_its_time_and_its_one_thread(settings, opened_s, ready_s):
    lab = start(settings).run(6)
    assert lab.times_s("running") == near(1 + START_S)  # Without a health check, Swarm cannot know.
    assert lab.sent_s(CommandKind.TASK_PORT_OPENED) == near(*(PROCESS_S + x for x in opened_s))
    assert lab.sent_s(CommandKind.TASK_LISTENING) == near(PROCESS_S + ready_s)
    is_busy = [each.value for each in lab.sent(CommandKind.TASK_STARTUP_CPU)]
    assert is_busy == [1, 0] * ("startup_cpu" in settings) * (1 + len(opened_s))


def test_process_that_is_killed_during_its_startup_never_listens() -> None:
    lab = start("image: {startup_cpu: 2s}", faults("at: 2s, kill_task: web")).run(5)
    assert lab.sent(CommandKind.TASK_LISTENING) == []
    assert lab.sent_s(CommandKind.TASK_STARTUP_CPU) == near(PROCESS_S, 2)


def test_broken_release_exits_without_listening() -> None:
    lab = start("image: {fails_after: 2s}").run(4)
    assert lab.times_s("failed") == near(PROCESS_S + 2 + EXIT_S)
    assert lab.sent(CommandKind.TASK_LISTENING) == []
    assert get_cause(lab).message.code == "cause.fails_to_start"


@pytest.mark.parametrize(
    ("engine", "startup_s", "check", "healthy_s"),
    [
        ("29.7", 0, "", 1),
        ("29.7", 2.9, "", 3),
        ("29.7", 0.6, "start_period: 2s, start_interval: 400ms", 0.8),
        ("29.7", 2.1, "start_period: 2s, start_interval: 500ms", 3),
        ("20.10", 0.6, "start_period: 2s", 1),
        ("29.7", 1, "start_period: 2s", 5),
        ("29.8", 1, "start_period: 2s", 2),
    ],
)
def test_task_runs_after_the_first_check_that_finds_it_ready(engine, startup_s, check, healthy_s):
    settings = f"image: {{startup_time: {startup_s}s}}, healthcheck: {{interval: 1s, {check}}}"
    lab = start(settings, f"swarm: {{engine: '{engine}'}}").run(7)
    checked_s = PROCESS_S + healthy_s + 0.07
    assert lab.sent_s(CommandKind.HEALTH_CHECKS_STARTED) == near(checked_s)
    assert lab.times_s("running") == near(checked_s + 0.05)


@pytest.mark.parametrize(
    ("check", "unhealthy_s"),
    [("", 3), ("retries: 1", 1), ("start_period: 2s, start_interval: 500ms", 4)],
)
def test_failures_count_from_the_end_of_the_start_period(check, unhealthy_s) -> None:
    image = "image: {startup_cpu: 3s}, resources: {limits: {cpus: 0.5}}"
    lab = start(f"{image}, healthcheck: {{interval: 1s, {check}}}").run(6)
    assert lab.times_s("unhealthy") == near(PROCESS_S + unhealthy_s)
    assert get_cause(lab).message.params == {"unhealthy_after_s": unhealthy_s, "startup_s": 6}


def test_predicted_startup_follows_the_share_of_the_cpu_that_it_gets() -> None:
    lab = start("image: {startup_cpu: 4s, listens_after: 0.75}").run(PROCESS_S + 1)
    process = lab.swarm.agents.get_container(lab.tasks()[0]).process
    lab.swarm.cpus.busy_threads[1].set_cores(0.5)
    assert [lab.swarm.processes.predict_startup_ps(process, ps(1)) / PS_PER_S] == near(1 + 3 / 0.5)


@pytest.mark.parametrize(
    ("exit_code", "chance", "event"),
    [(0, 0.015, "complete"), (0, 0.017, "complete"), (1, 0.015, "failed")],
)
def test_exit_code_decides_how_an_unhealthy_task_ends(exit_code, chance, event) -> None:
    image = f"image: {{startup_time: 9s, shutdown_time: 1s, stop_exit_code: {exit_code}}}"
    check = "healthcheck: {interval: 1s, retries: 1}"
    lab = start(f"{image}, {check}", draws={"false start": chance}).run(4)
    false_start_s = 0.2 if (exit_code, chance) == (0, 0.015) else 0
    assert lab.times_s(event) == near(PROCESS_S + 2 + EXIT_S + false_start_s)


@pytest.mark.parametrize(
    ("options", "unhealthy_s", "healthy_s"),
    [
        ("", [7], []),
        (", delay: 500ms", [8.5], []),
        (", delay: 5s", [10], []),  # Each check times out after 1 s.
        (", for: 5.1s", [7], []),
        (", for: 4.9s", [], [7]),
    ],
)
def test_three_failed_checks_in_a_row_make_a_task_unhealthy(options, unhealthy_s, healthy_s):
    service = web("healthcheck: {interval: 2s, timeout: 1s}")  # It is checked at 1, 3, 5 s...
    lab = ExactSwarm(service, faults(f"at: 2s, unhealthy: web.1{options}")).run(11)
    assert lab.times_s("unhealthy") == near(*unhealthy_s)
    assert lab.times_s("healthy again") == near(*healthy_s)
    assert lab.sent_s(CommandKind.HEALTH_CHECKS_STOPPED) == near(*unhealthy_s)


def test_timed_out_checks_shut_a_task_down_once() -> None:
    lab = ExactSwarm(web("healthcheck: {interval: 2s}")).run(1)
    for _ in range(2):
        lab.swarm.agents.on_health_checks_timed_out("web.1")
    assert [kill.at_ps for kill in lab.swarm.blockers.health_check_kills] == [ps(1)]
    assert lab.run(12).times_s("failed") == near(1 + 10 + EXIT_S)


@pytest.mark.parametrize(
    ("image", "exit_s", "is_killed", "is_reported"),
    [
        ("shutdown_time: 3s", 3, False, False),
        ("shutdown_time: 3.1s", 3, True, True),
        ("", 3, True, False),
        ("shutdown_time: 1s", 1, False, False),
    ],
)
def test_process_is_killed_at_the_end_of_the_grace_period(image, exit_s, is_killed, is_reported):
    lab = ExactSwarm(web(f"stop_grace_period: 3s, image: {{{image}}}"), SCALE_DOWN)
    assert not lab.swarm.agents.has_stopping_tasks()
    assert lab.run(2).swarm.agents.has_stopping_tasks()
    assert lab.run(6).sent_s(CommandKind.TASK_EXITED) == near(SIGNAL_S + exit_s)
    assert lab.times_s("shutdown") == near(1 + STOP_S + exit_s)
    assert lab.tasks()[0].times.was_killed == is_killed
    assert bool(lab.swarm.blockers.last_forced_kills) == is_reported
    assert lab.sent_s(CommandKind.SLOT_REMOVED)[:1] == near(SIGNAL_S + exit_s)
    assert not lab.swarm.agents.has_stopping_tasks()


@pytest.mark.parametrize(("replicas", "removal_s"), [(1, 0.18), (2, 0)])
def test_stop_pauses_2_s_for_balancers_and_the_last_task_removes_the_network(replicas, removal_s):
    service = web(f"replicas: {replicas}, networks: [a], image: {{shutdown_time: 0s}}", ON_WORKER_1)
    lab = ExactSwarm(NETWORKS, service, operations(f"at: 1s, scale: {{web: {replicas - 1}}}"))
    assert lab.run(5).sent_s(CommandKind.TASK_EXITED) == near(SIGNAL_S + 2)
    assert lab.times_s("shutdown") == near(1 + STOP_S + 2 + removal_s)
    assert lab.swarm.traffic.tables.nodes["a"] == ({1} if replicas == 2 else set())


def test_task_that_never_started_still_pauses_for_the_balancers() -> None:
    lab = ExactSwarm(
        NETWORKS, web("networks: [a]"), faults("at: 0.1s, kill_task: web.1"), SCALE_DOWN
    )
    assert lab.run(4).times_s("shutdown") == near(1 + 0.1 + 2 + 0.05)
    assert lab.sent(CommandKind.TASK_CREATED) == []


def test_killed_task_is_withdrawn_after_a_fifth_of_the_cleanup() -> None:
    lab = ExactSwarm(NETWORKS, web("networks: [a]"), faults("at: 1s, kill_task: web.1"))
    assert lab.run(1.029).tasks()[0].is_published_as_backend
    assert not lab.run(1.031).tasks()[0].is_published_as_backend
    assert lab.run(2).times_s("failed") == near(1 + EXIT_S)


@pytest.mark.parametrize(
    ("image", "drain"),
    [
        ("shutdown_time: 0s", Drain(0)),
        ("shutdown_time: 1s", Drain.CLOSE_IDLE | Drain.CLOSE_BUSY),
        ("shutdown_time: 1s, keeps_connections: idle", Drain.CLOSE_BUSY),
        ("shutdown_time: 1s, keeps_connections: busy", Drain.CLOSE_IDLE),
        (
            "shutdown_time: 1s, keeps_connections: all, drops_queued_requests: true",
            Drain.DROP_QUEUED,
        ),
    ],
)
def test_stop_signal_closes_the_connections_that_the_image_does_not_keep(image, drain) -> None:
    lab = ExactSwarm(web(f"image: {{{image}}}"), SCALE_DOWN).run(3)
    assert [each.value for each in lab.sent(CommandKind.TASK_STOPPING)] == [drain]


@pytest.mark.parametrize(
    ("image", "request_s", "connection_s", "exit_s", "has_exited"),
    [
        ("", 9, 9, 1, True),
        ("drain_timeout: 3s", 1.6, 9, 1.75, True),
        ("drain_timeout: 3s", 9, 9, 3.25, True),
        ("drain_timeout: 9s", 9, 0, 4.1, False),
        ("keeps_connections: idle", 9, 2.1, 2.25, True),
        ("keeps_connections: idle", 0, 9, 4.1, False),
    ],
)
def test_draining_process_waits_for_its_requests_and_kept_connections(
    image, request_s, connection_s, exit_s, has_exited
) -> None:
    lab = ExactSwarm(web(f"image: {{shutdown_time: 1s, {image}}}"))
    lab.swarm.processes.observe_load(BusyPlane(request_s, connection_s))
    process = MainProcess("web.1", 0, lab.tasks()[0].spec)
    assert lab.env.run(lab.env.process(lab.swarm.processes.stop(process, ps(4.1)))) == has_exited
    assert (lab.env.now_ps, process.phase) == (ps(exit_s), Phase.DRAINING)


@pytest.mark.parametrize(
    ("image", "code"),
    [
        ("shutdown_time: 3s", "cause.grace_period"),
        ("shutdown_time: 2s, drain_timeout: 9s", "cause.unfinished_work"),
        ("shutdown_time: 2s, keeps_connections: all", "cause.kept_connections"),
    ],
)
def test_forced_kill_names_what_outlasted_the_grace_period(image, code) -> None:
    lab = ExactSwarm(web(f"stop_grace_period: 2s, image: {{{image}}}"), SCALE_DOWN)
    lab.swarm.processes.observe_load(BusyPlane(9, 9))
    reason = lab.run(5).swarm.channel.exit_causes["web.1"].message
    assert (reason.code, reason.params["grace_period_s"]) == (code, 2)


@pytest.mark.parametrize(("cpus", "state"), [(4, TaskState.RUNNING), (4.5, TaskState.REJECTED)])
def test_cpu_limit_above_the_cores_of_the_node_is_rejected(cpus, state) -> None:
    lab = ExactSwarm(web("replicas: 0"))
    service = lab.swarm.store.services["web"]
    limits = service.spec.resources.limits.model_copy(update={"cpus": cpus})
    resources = service.spec.resources.model_copy(update={"limits": limits})
    service.revise(service.spec.model_copy(update={"resources": resources}))
    task = lab.swarm.tasks.create_task(service, 1)
    lab.run(1)
    assert task.state == state


def test_image_is_pulled_once_at_the_rate_of_the_registry() -> None:
    scale = operations("at: 1s, scale: {web: 1}", "at: 4s, scale: {web: 2}")
    lab = ExactSwarm(web("replicas: 0, image: {size: 250MB}", ON_WORKER_1), scale).run(5)
    assert lab.times_s("running") == near(1 + 2 + START_S, 4 + START_S)


def test_task_is_rejected_after_1_s_while_the_registry_is_down() -> None:
    lab = start("image: {size: 125MB}", faults("at: 0s, registry_down: true, for: 2s")).run(8)
    assert lab.times_s("rejected") == near(1.15 + 1 + 0.05)
    assert get_cause(lab).code == "no_image"
    assert lab.running_slots() == [1]


@pytest.mark.parametrize("live_restore", [True, False])
def test_returning_daemon_keeps_its_containers_only_with_live_restore(live_restore) -> None:
    nodes = (
        f"nodes: {{manager: {{role: manager}}, worker: {{count: 2, live_restore: {live_restore}}}}}"
    )
    lab = ExactSwarm(nodes, web(ON_WORKER_1), faults("at: 1s, kill_daemon: worker-1, for: 1s")).run(
        4
    )
    assert lab.sent_s(CommandKind.TASK_EXITED) == near(*[2.2] * (not live_restore))
    assert lab.times_s("failed") == near(*[2.8] * (not live_restore))


def test_live_restore_resumes_a_start_and_restarts_the_health_checks() -> None:
    nodes = "nodes: {manager: {role: manager}, worker: {count: 2, live_restore: true}}"
    outage = faults("at: 1.5s, kill_daemon: worker-1, for: 1s")
    lab = start("healthcheck: {interval: 2s}", nodes, outage).run(6)
    assert lab.times_s("running") == near(2.7 + 2 + 0.07 + 0.05)


def test_task_that_is_scaled_away_stops_waiting_for_its_first_check() -> None:
    events = operations("at: 1s, scale: {web: 1}", "at: 2s, scale: {web: 0}")
    lab = ExactSwarm(
        web("replicas: 0, healthcheck: {interval: 30s}, image: {shutdown_time: 0s}"), events
    )
    assert (lab.run(4).times_s("shutdown"), lab.times_s("running")) == (near(2 + STOP_S), [])


def test_broken_release_that_outlives_its_checks_is_unhealthy() -> None:
    lab = start("image: {fails_after: 9s}, healthcheck: {interval: 1s}").run(5)
    assert lab.times_s("unhealthy") == near(PROCESS_S + 3)
    assert get_cause(lab).message.code == "cause.unhealthy"


@pytest.mark.parametrize("fault", ["kill_task: web.1", "kill_daemon: worker-1"])
def test_failing_checks_end_with_the_process_or_the_daemon(fault) -> None:
    events = faults("at: 0s, unhealthy: web.1", f"at: 4s, {fault}")
    assert (
        ExactSwarm(web(ON_WORKER_1, "healthcheck: {interval: 2s}"), events).run(6).rows("unhealthy")
        == []
    )


def test_process_that_exits_before_the_stop_signal_gets_no_grace_period() -> None:
    lab = ExactSwarm(web(), SCALE_DOWN).run(2)
    lab.swarm.agents.kill_task(lab.tasks()[0])
    assert lab.run(3).times_s("shutdown") == near(1 + STOP_S)


def test_starting_daemon_reports_the_running_tasks_that_it_kills() -> None:
    lab = ExactSwarm(web(ON_WORKER_1))
    lab.swarm.agents.on_daemon_start(1, live_restore=False)
    assert lab.run(1).times_s("failed") == near(0.05)


def test_live_restore_continues_with_a_task_that_was_being_prepared() -> None:
    lab = start("").run(1.16)
    lab.swarm.agents.on_daemon_stop(1)
    lab.run(2).swarm.agents.on_daemon_start(1, live_restore=True)
    assert lab.run(3).times_s("running") == near(2 + 0.02 + 0.1 + 0.05)


def test_api_lists_a_task_from_its_report_until_it_is_shut_down() -> None:
    lab = start("")
    lab.swarm.channel._listed = set()
    lab.run(2).swarm.tasks.shut_down_task(lab.tasks()[0])
    assert lab.run(14).sent_s(CommandKind.DISCOVERED_BACKEND_ADD) == near(1 + START_S)
    assert lab.sent_s(CommandKind.DISCOVERED_BACKEND_REMOVE) == [2]
    assert lab.sent(CommandKind.SLOT_REMOVED) == []


def test_agent_does_not_start_a_task_again_whose_end_the_managers_have_missed() -> None:
    lab = start("").run(1.1)
    lab.swarm.agents.final_states[lab.tasks()[0]] = TaskState.FAILED
    assert lab.run(2).sent(CommandKind.TASK_CREATED) == []


@pytest.mark.parametrize(("test", "checks"), [("pgrep app", 1), ("curl -f localhost", 3)])
def test_check_that_only_looks_for_the_process_passes_during_the_startup(test, checks) -> None:
    lab = start(f"image: {{startup_time: 5s}}, healthcheck: {{test: {test}, interval: 2s}}").run(9)
    # The check itself and the report take a moment.
    assert lab.times_s("running") == pytest.approx([PROCESS_S + 2 * checks + 0.1], abs=0.1)


def test_task_that_is_killed_during_its_last_failing_check_is_not_unhealthy() -> None:
    lab = ExactSwarm(
        web(ON_WORKER_1, "healthcheck: {interval: 2s, retries: 1, timeout: 5s}"),
        faults("at: 0s, unhealthy: web.1, delay: 4s", "at: 3s, kill_task: web.1"),
    )
    assert lab.run(7).times_s("unhealthy") == []


def test_each_service_that_runs_out_of_memory_is_its_own_event() -> None:
    greedy = "{memory: {base: 2GiB}, resources: {limits: {memory: 1GiB}}}"
    lab = ExactSwarm(f"services: {{a: {greedy}, b: {greedy}}}").run(12)
    events = sorted((each.verb, each.target) for each in lab.swarm.failovers.records)
    assert events == [("oom_kill", "a"), ("oom_kill", "b")]


def test_health_checks_rest_while_dockerd_hangs() -> None:
    """Without the hang, the second failed check would come before 5 s."""
    lab = ExactSwarm(
        web(ON_WORKER_1, "healthcheck: {interval: 2s, retries: 2}"),
        faults("at: 0s, unhealthy: web.1", "at: 500ms, pause_daemon: worker-1, for: 6s"),
    )
    (unhealthy_s,) = lab.run(12).times_s("unhealthy")
    assert 6.5 + 2 <= unhealthy_s <= 6.5 + 2 * 2


def test_task_with_a_cpu_limit_above_its_nodes_cores_is_rejected_for_that_reason() -> None:
    assert get_cause(start("resources: {limits: {cpus: 5}}").run(2)).code == "cpu_limit"


@pytest.mark.parametrize(("verb", "resumed_s"), [("kill_daemon", 3.2), ("pause_daemon", 3)])
def test_checks_of_a_running_task_go_on_when_its_daemon_returns(verb, resumed_s) -> None:
    lab = ExactSwarm(
        "nodes: {manager: {role: manager}, worker: {live_restore: true}}",
        web(ON_WORKER_1, "healthcheck: {interval: 2s}"),
        faults(f"at: 1s, {verb}: worker-1, for: 2s"),
    )
    assert lab.run(4).sent_s(CommandKind.HEALTH_CHECKS_STARTED) == near(resumed_s)


def test_container_on_another_network_does_not_keep_a_network_on_its_node() -> None:
    keys = f"image: {{shutdown_time: 0s}}, {ON_WORKER_1}"
    services = f"services: {{web: {{networks: [a], {keys}}}, db: {{networks: [b], {keys}}}}}"
    nodes = ExactSwarm(NETWORKS, services, SCALE_DOWN).run(5).swarm.traffic.tables.nodes
    assert (nodes["a"], nodes["b"]) == (set(), {1})


def test_daemon_without_live_restore_withdraws_the_tasks_that_it_kills() -> None:
    lab = ExactSwarm(NETWORKS, web(ON_WORKER_1, "networks: [a]"))
    lab.swarm.agents.on_daemon_start(1, live_restore=False)
    assert not lab.tasks()[0].is_published_as_backend
    assert [each.subject for each in lab.sent(CommandKind.SANDBOX_REMOVED)] == ["web.1"]
