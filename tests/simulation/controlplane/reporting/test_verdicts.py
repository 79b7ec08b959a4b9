"""The outcome, cause, milestones and repair steps that follow from each kind of event."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.results.schema.outcome import Outcome
from netsim.simulation.controlplane.managers.autoscale import ScalingDecision
from netsim.simulation.controlplane.reporting.outcomes import (
    evaluate_recovery_outcomes,
    is_swarm_changing,
)
from netsim.simulation.controlplane.reporting.repairs import collect_repairs
from netsim.simulation.controlplane.reporting.service_counters import collect_service_counters
from netsim.simulation.controlplane.simulate import collect_control_plane_results
from tests.simulation.controlplane.exact_swarms import (
    DOWN_S,
    LOAD,
    ON_WORKER_1,
    ON_WORKERS,
    THREE_MANAGER_DRAWS,
    ExactSwarm,
    faults,
    near,
    operations,
    placed,
    ps,
    web,
)
from tests.simulation.controlplane.messages import assert_contains_message

CRASH = faults("at: 1s, crash: worker-1")
KILL = faults("at: 1s, kill_task: web.1")
ONE_EACH = placed("web.1", "web.2")
PAIR = f"replicas: 2, {ON_WORKERS}"
UPDATE = operations("at: 1s, update: {web: {image: v2}}")


def judge(until_s: float, *lines: str, event: int = 0, **options):
    return evaluate_recovery_outcomes(ExactSwarm(*lines, **options).run(until_s).swarm)[event]


def list_steps(lab: ExactSwarm, index: int = -1) -> list[tuple[str, float, str | None]]:
    """Return the kind, the end in seconds and the last part of the setting of a repair's steps."""
    return [
        (
            x.kind,
            round(x.end_ps / PS_PER_S, 3),
            x.setting and x.setting.removeprefix("services.web."),
        )
        for x in collect_repairs(lab.swarm)[index].steps
    ]


@pytest.mark.parametrize(
    ("until_s", "result", "missed"),
    [
        (12, None, {"node_down_s", "replaced_s", "gossip_removed_s", "recovered_s"}),
        (17, None, {"replaced_s", "gossip_removed_s", "recovered_s"}),
        (18, Outcome.RECOVERS, {"gossip_removed_s"}),  # Gossip is turned off.
    ],
)
def test_crash_is_undecided_until_the_replacement_runs(until_s, result, missed) -> None:
    outcome = judge(until_s, ONE_EACH, web(PAIR), CRASH)
    assert (outcome.result, outcome.missed_milestones, outcome.is_permanent) == (
        result,
        missed,
        False,
    )
    if result is None:
        assert_contains_message(outcome.cause, "cause.run_ended", elapsed_s=until_s - 1)
        assert outcome.cause.where == "web"


def test_results_of_a_crash_have_its_milestones_and_the_final_placement() -> None:
    lab = ExactSwarm(ONE_EACH, web(PAIR), CRASH, gossip=True).run(19)
    results = collect_control_plane_results(lab.swarm)
    (event,) = results["failovers"]
    assert (event["at_s"], event["nodes"], event["services"]) == (1, ("worker-1",), ("web",))
    assert [event[x] for x in ("node_down_s", "replaced_s", "recovered_s")] == near(11.55, 16.8, 17)
    assert {"takeover_s", "promoted_s"}.isdisjoint(event)
    assert results["down_nodes"] == results["unavailable_nodes"] == ("worker-1",)
    assert results["final_services"]["web"].nodes == ("worker-2", "worker-2")
    assert list(results["removed_by_node_s"][0].values())[-1] == event["gossip_removed_s"]
    assert [(x.steps[0].kind, x.is_blocking) for x in results["repairs"]] == [
        ("detection", True),
        ("detection", False),
    ]
    assert list_steps(lab) == [
        ("detection", DOWN_S, "swarm.dispatcher_heartbeat"),
        ("restart_delay", DOWN_S + 5, "restart_policy.delay"),
        ("start", DOWN_S + 5.2, None),
    ]


@pytest.mark.parametrize(
    ("settings", "code", "message", "params"),
    [
        (ON_WORKER_1, "no_suitable_node", "cause.no_available_node", {"any_node_matches": True}),
        (ON_WORKER_1, "no_suitable_node", "cause.services_not_replaced", {"services": ("web",)}),
        (
            f"{PAIR}, resources: {{reservations: {{cpus: 3}}}}",
            "no_suitable_node",
            "cause.needs_resources",
            {"cpus": 3, "memory_bytes": None},
        ),
        (
            f"{PAIR}, ports: [{{published: 80, target: 80, mode: host}}]",
            "port_taken",
            "cause.needs_ports",
            {"ports": (80,)},
        ),
        (
            "replicas: 6, placement: {max_replicas_per_node: 2}",
            "no_suitable_node",
            "cause.tasks_not_replaced",
            {"missing": 2, "desired": 6},
        ),
        (
            f"{PAIR}, restart_policy: {{condition: none}}",
            "restart_policy",
            "cause.not_moved",
            {"is_drained": False},
        ),
        (
            f"{PAIR}, mode: replicated-job, image: {{job_duration: 1m}}",
            "no_suitable_node",
            "cause.job_node_down",
            {"nodes": ("worker-1",)},
        ),
    ],
)
def test_task_that_cannot_be_replaced_names_what_it_lacks(settings, code, message, params) -> None:
    outcome = judge(13, web(settings), CRASH)
    assert (outcome.result, outcome.cause.code) == (Outcome.FEWER_REPLICAS, code)
    assert_contains_message(outcome.cause, message, **params)
    assert outcome.is_permanent == (code != "restart_policy" and "job" not in settings)


@pytest.mark.parametrize(
    ("lines", "is_permanent"),
    [
        ([faults("at: 1s, crash: worker-1, for: 1h")], False),
        ([CRASH, operations("at: 14s, pause: worker-2")], False),
        ([CRASH, operations("at: 13s, pause: worker-2")], True),
        ([faults("at: 1s, crash: worker-1", "at: 1s, slow_disk: leader, for: 10s")], True),
        ([faults("at: 1s, crash: worker-1", "at: 1s, slow_disk: leader, for: 10.1s")], False),
        ([faults("at: 1s, crash: worker-1", "at: 11.1s, reboot: worker-2")], False),
        (
            [faults("at: 1s, crash: worker-1", "at: 1s, random: worker-2, mtbf: 1h, mttr: 1s")],
            False,
        ),
    ],
)
def test_outcome_is_permanent_only_if_no_event_or_boot_is_to_come(lines, is_permanent) -> None:
    lab = ExactSwarm("duration: 2h", web(ON_WORKER_1), *lines, boot_ps=ps(2)).run(13)
    results = collect_control_plane_results(lab.swarm)
    assert results["outcomes"][0].is_permanent == is_permanent
    assert bool(results["final_services"]) == is_permanent


def test_state_is_not_final_while_a_healthy_node_is_about_to_register() -> None:
    lab = ExactSwarm(web(ON_WORKER_1), faults("at: 1s, link_down: worker-1, for: 12s"), boot_ps=0)
    assert collect_control_plane_results(lab.run(13.1).swarm)["final_services"] == {}
    assert lab.run(14).milestone_s("node_back_s") == near(12.7)
    assert [(x.steps[0].kind, x.is_blocking) for x in collect_repairs(lab.swarm)][0] == (
        "fault",
        False,
    )


def test_cause_with_the_most_services_comes_first_and_only_two_are_named() -> None:
    once = f"{{{ON_WORKER_1}, restart_policy: {{condition: none}}}}"
    job = f"{{{ON_WORKER_1}, mode: replicated-job, image: {{job_duration: 1m}}}}"
    outcome = judge(
        13, f"services: {{a: {{{ON_WORKER_1}}}, b: {once}, c: {once}, d: {job}}}", CRASH
    )
    assert (outcome.cause.code, outcome.cause.where) == ("restart_policy", "b")
    assert len(outcome.cause.message.params["causes"]) == 2


@pytest.mark.parametrize(
    ("event", "message"),
    [
        ("scale: {web: 2}", "cause.not_scaled"),
        ("update: {web: {image: v2, update_config: {order: start-first}}}", "cause.rollout_stuck"),
    ],
)
def test_operation_without_room_is_stuck(event, message) -> None:
    service = web(ON_WORKER_1, "resources: {reservations: {cpus: 3}}")
    outcome = judge(3, service, operations(f"at: 1s, {event}"))
    assert_contains_message(outcome.cause, message, services=("web",))


def test_pending_task_is_not_stuck_while_its_predecessor_stops() -> None:
    assert judge(3, web(ON_WORKER_1, "resources: {reservations: {cpus: 3}}"), UPDATE).result is None


@pytest.mark.parametrize(
    ("fault", "result", "code"),
    [
        ("link: worker-1, loss: 1%", Outcome.DEGRADED, "permanent_fault"),
        ("link: worker-1, loss: 1%, for: 1s", Outcome.RECOVERS, None),
        ("registry_down: true", Outcome.DEGRADED, "permanent_fault"),
        ("block: worker-1, traffic: gossip", Outcome.DEGRADED, "blocked"),
        ("block: worker-1, traffic: gossip, for: 1s", Outcome.RECOVERS, "blocked"),
        ("link_down: worker-1", Outcome.RECOVERS, None),
        ("crash: manager-1", Outcome.NO_QUORUM, "no_majority"),
        ("kill_daemon: manager-1, for: 1s", Outcome.RECOVERS, None),
    ],
)
def test_fault_that_takes_no_task_degrades_the_swarm_while_it_lasts(fault, result, code) -> None:
    outcome = judge(3, faults(f"at: 1s, {fault}"))
    assert (outcome.result, outcome.cause and outcome.cause.code) == (result, code)


def test_lost_quorum_is_blamed_on_the_last_event_before_it() -> None:
    crashes = faults(
        "at: 1s, crash: manager-3", "at: 2s, crash: manager-2", "at: 3s, crash: worker-1"
    )
    lab = ExactSwarm(crashes, managers=3, draws=THREE_MANAGER_DRAWS).run(4)
    outcomes = evaluate_recovery_outcomes(lab.swarm)
    assert [each.result for each in outcomes] == [
        Outcome.RECOVERS,
        Outcome.NO_QUORUM,
        Outcome.RECOVERS,
    ]
    assert_contains_message(
        outcomes[1].cause, "cause.no_quorum", connected=1, total=3, were_replaced=False
    )
    assert lab.times_s("no majority") == [2]


def test_locked_manager_degrades_a_swarm_that_has_its_quorum() -> None:
    restart = faults("at: 1s, restart_daemon: manager-3")
    outcome = judge(3, "swarm: {autolock: true}", restart, managers=3, draws=THREE_MANAGER_DRAWS)
    assert (outcome.result, outcome.cause.code, outcome.cause.where) == (
        Outcome.DEGRADED,
        "rejoin_failed",
        "manager-3",
    )


def test_short_outage_is_not_blamed_for_the_tasks_of_a_later_event() -> None:
    events = faults("at: 1s, link_down: worker-1, for: 1s", "at: 3s, kill_task: web.1")
    outcomes = evaluate_recovery_outcomes(ExactSwarm(web(ON_WORKER_1), events).run(3.1).swarm)
    assert [each.result for each in outcomes] == [Outcome.RECOVERS, None]
    assert outcomes[1].missed_milestones == {"exit_detected_s", "replaced_s", "recovered_s"}


@pytest.mark.parametrize(("killed", "result"), [(1, Outcome.RECOVERS), (2, None)])
def test_global_service_needs_a_task_on_each_reachable_node(killed, result) -> None:
    lab = ExactSwarm(web("mode: global"), faults("at: 1s, link_down: worker-1")).run(2)
    lab.swarm.agents.kill_task(lab.tasks()[killed])
    assert evaluate_recovery_outcomes(lab.swarm)[0].result == result


@pytest.mark.parametrize(("until_s", "result"), [(6, None), (8, Outcome.FEWER_REPLICAS)])
def test_only_the_failure_of_a_replacement_explains_a_missing_task(until_s, result) -> None:
    lab = ExactSwarm(web("image: {job_duration: 1s}"), faults("at: 0.5s, kill_task: web.1"))
    lab.swarm.failovers.update_replacement_milestones = lambda: None
    assert evaluate_recovery_outcomes(lab.run(until_s - 0.5).swarm)[0].result == result


def test_successor_that_runs_out_of_memory_again_degrades_the_service() -> None:
    lab = ExactSwarm(web(), KILL).run(7)
    reason = evaluate_recovery_outcomes(ExactSwarm(web(), KILL).run(2).swarm)[0].cause.message
    for task, result in zip(lab.tasks(), (Outcome.RECOVERS, Outcome.DEGRADED), strict=True):
        lab.swarm.blockers.record_task_failure_cause(task, "memory", reason)
        assert evaluate_recovery_outcomes(lab.swarm)[0].result == result


def test_forced_kill_is_reported_with_the_event_that_caused_it() -> None:
    service = web("stop_grace_period: 1s, image: {shutdown_time: 2s}")
    lab = ExactSwarm(
        service, operations("at: 1s, update: {web: {image: v2}}", "at: 5s, scale: {web: 2}")
    )
    outcomes = evaluate_recovery_outcomes(lab.run(6).swarm)
    assert [(x.result, x.cause and x.cause.code) for x in outcomes] == [
        (Outcome.RECOVERS, "grace_period"),
        (Outcome.RECOVERS, None),
    ]


@pytest.mark.parametrize(("kill_s", "blamed"), [(0.5, []), (1, [0]), (2.5, [0]), (3.5, [1])])
def test_health_check_kill_belongs_to_the_event_before_it(kill_s, blamed) -> None:
    events = faults(*(f"at: {at_s}s, slow_disk: leader, for: 0.1s" for at_s in (1, 3)))
    lab = ExactSwarm(web("healthcheck: {interval: 1s}"), events).run(kill_s)
    lab.swarm.agents.on_health_checks_timed_out("web.1")
    outcomes = evaluate_recovery_outcomes(lab.run(4).swarm)
    assert [index for index, each in enumerate(outcomes) if each.cause] == blamed


def test_kill_is_recovered_once_all_nodes_have_dropped_the_old_backend_and_have_the_new() -> None:
    lab = ExactSwarm("networks: {a: {}}", web("networks: [a]", ON_WORKER_1), KILL).run(8)
    (removed_s,) = collect_control_plane_results(lab.swarm)["removed_by_node_s"]
    assert (len(removed_s), [removed_s["worker-1"]]) == (3, near(0.03))
    assert max(removed_s.values()) <= 0.03 + 0.2
    assert lab.milestone_s("replaced_s")[0] <= lab.milestone_s("recovered_s")[0] <= 5.81
    assert not lab.swarm.failovers.has_unrecovered_failovers()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "recovered_s"),
    [
        ("degrade_task: web.1, errors: 1%, for: 1.1s", [1.2]),
        ("slow_disk: leader, for: 1s", [0]),
        ("crash: worker-1", []),
    ],
)
def test_recovery_waits_for_the_end_of_a_fault_that_nothing_repairs(fault, recovered_s) -> None:
    lab = ExactSwarm(
        web("placement: {constraints: [node.role == manager]}"), faults(f"at: 1s, {fault}")
    )
    assert lab.run(3).milestone_s("recovered_s") == near(*recovered_s)


def test_event_with_two_nodes_reaches_its_milestones_with_the_second() -> None:
    events = faults("at: 2s, link_down: worker-*, for: 14s")
    lab = ExactSwarm(events, draws={"worker-2 heartbeat phase": 0.1}).run(25)
    assert lab.milestone_s("node_down_s") == near(15.55 - 2)
    assert lab.milestone_s("node_back_s") == near(max(lab.times_s("node ready")) - 2)
    assert len(set(lab.times_s("node ready"))) == 2


@pytest.mark.parametrize(
    ("settings", "steps"),
    [
        ("", [("restart_delay", 6.2, "restart_policy.delay"), ("start", 6.4, None)]),
        (
            "restart_policy: {delay: 0s}, image: {startup_time: 1s}, healthcheck: {interval: 2s}",
            [
                ("scheduling", 1.35, "placement"),
                ("start", 1.47, None),
                ("readiness", 2.47, "image.startup_time"),
                ("readiness", 3.54, "healthcheck.interval"),
            ],
        ),
        (
            "restart_policy: {delay: 0s}, healthcheck: {start_period: 9s, start_interval: 1s}",
            [
                ("scheduling", 1.35, "placement"),
                ("start", 1.47, None),
                ("readiness", 2.54, "healthcheck.start_interval"),
            ],
        ),
    ],
)
def test_repair_of_a_killed_task_has_each_step_with_its_setting(settings, steps) -> None:
    lab = ExactSwarm(web(settings), KILL).run(7)
    assert list_steps(lab) == [("detection", 1.2, None), *steps]
    repair = collect_repairs(lab.swarm)[-1]
    assert (repair.steps[0].start_ps, repair.is_blocking, repair.callee) == (ps(1), True, "web")


def test_unfinished_step_ends_with_the_run() -> None:
    lab = ExactSwarm(web(), KILL).run(3)
    assert list_steps(lab)[-1] == ("restart_delay", 3, "restart_policy.delay")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "stop_s", "setting"),
    [
        ("shutdown_time: 1.9s", 1.9, None),
        ("shutdown_time: 2s", 2, "image.shutdown_time"),
        ("", 3, "stop_grace_period"),
    ],
)
def test_stop_names_its_setting_if_that_is_at_least_swarms_own_pause(image, stop_s, setting):
    lab = ExactSwarm(web(f"stop_grace_period: 3s, image: {{{image}}}"), UPDATE).run(6)
    assert list_steps(lab)[0] == ("stop", round(2.25 + stop_s, 3), setting)
    assert collect_repairs(lab.swarm)[-1].is_blocking


def test_start_first_update_blocks_no_client() -> None:
    service = web("update_config: {order: start-first}, image: {shutdown_time: 0s}")
    repairs = collect_repairs(ExactSwarm(service, UPDATE).run(4).swarm)
    assert [(x.steps[0].kind, x.is_blocking) for x in repairs][:1] == [("stop", False)]
    assert not any(each.is_blocking for each in repairs)


def test_task_in_a_slot_that_was_scaled_away_begins_with_its_scheduling_and_its_pull() -> None:
    service = web("image: {shutdown_time: 0s, size: 125MB}", ON_WORKER_1)
    lab = ExactSwarm(service, operations("at: 1s, scale: {web: 0}", "at: 3s, scale: {web: 1}"))
    lab.swarm.agents.images[1].clear()
    assert list_steps(lab.run(5)) == [
        ("scheduling", 3.15, "placement"),
        ("image_pull", 4.15, "image.size"),
        ("start", 4.27, None),
    ]


def test_loss_of_the_leader_puts_its_election_before_the_detection() -> None:
    service = web("placement: {constraints: [node.hostname == manager-1]}")
    crash = faults("at: 1s, crash: leader")
    lab = ExactSwarm(service, crash, managers=3, workers=1, draws=THREE_MANAGER_DRAWS).run(42)
    assert [step[:2] for step in list_steps(lab)[:2]] == [("election", 11.3), ("detection", 41.35)]
    assert (list_steps(lab, 0), collect_repairs(lab.swarm)[0].is_blocking) == (
        [("election", 11.3, None)],
        False,
    )


@pytest.mark.parametrize(("options", "end_s"), [(", for: 1s", 2), ("", 3)])
def test_clients_wait_for_the_end_of_a_fault_that_nothing_repairs(options, end_s) -> None:
    lab = ExactSwarm(web(), faults(f"at: 1s, degrade_task: web.1, errors: 1%{options}")).run(3)
    assert (list_steps(lab), collect_repairs(lab.swarm)[0].is_blocking) == (
        [("fault", end_s, None)],
        True,
    )


def test_counters_of_jobs_restarts_and_the_time_weighted_replicas() -> None:
    scaled = (
        "{replicas: 2, ports: ['80:80'], autoscale: {target: {requests: 10/s}, min: 1, max: 9}}"
    )
    services = (
        f"services: {{web: {scaled}, job: {{mode: replicated-job, image: {{job_duration: 1s}}}}}}"
    )
    swarm = ExactSwarm("duration: 100s", services, LOAD, KILL).run(2).swarm
    swarm.autoscaler.decisions += [
        ScalingDecision(ps(20), "web", 6),
        ScalingDecision(ps(70), "web", 1),
    ]
    assert collect_service_counters(swarm) == {
        "web": {"replicas_mean": 3.7, "replicas_max": 6, "decisions": 2, "restarts": 1},
        "job": {"completed": 1, "failed": 0, "finished_at_s": pytest.approx(1.2, abs=1e-3)},
    }


def test_lost_quorum_explains_every_missing_task() -> None:
    outcome = judge(
        3, web(ON_WORKER_1), faults("at: 1s, crash: leader", "at: 2s, kill_task: web.1"), event=1
    )
    assert (outcome.result, outcome.cause.code, outcome.is_permanent) == (
        Outcome.FEWER_REPLICAS,
        "no_majority",
        True,
    )


def test_task_that_only_waits_for_the_scheduler_is_not_stuck() -> None:
    assert judge(1.22, web(), KILL).result is None


def test_task_that_is_not_yet_healthy_does_not_serve() -> None:
    service = web(PAIR, "healthcheck: {interval: 9s}")
    assert judge(19, ONE_EACH, service, CRASH).result is None


def test_global_service_is_replaced_once_its_killed_task_has_a_successor() -> None:
    lab = ExactSwarm(web("mode: global"), KILL).run(1.1)
    assert not lab.swarm.failovers.has_all_replicas(lab.swarm.failovers.records[0], "web")
    assert lab.run(7).milestone_s("replaced_s") == near(5.45)


def test_task_that_was_never_prepared_has_only_its_scheduling_and_its_stop() -> None:
    service = web("replicas: 0, networks: [a]")
    events = operations("at: 1s, scale: {web: 1}", "at: 1.1s, scale: {web: 0}")
    lab = ExactSwarm("networks: {a: {}}", service, events).run(4)
    assert list_steps(lab) == [("scheduling", 1.15, "placement"), ("stop", 3.2, None)]


def test_repair_blocks_clients_until_another_task_has_finished_its_startup() -> None:
    service = web("replicas: 2, restart_policy: {delay: 0s}, image: {startup_time: 2s}")
    events = faults("at: 1s, kill_task: web.1", "at: 2s, kill_task: web.2")
    repairs = collect_repairs(ExactSwarm(service, events).run(5).swarm)
    assert [each.is_blocking for each in repairs] == [True, False]


def test_state_is_not_final_without_events_or_while_one_is_undecided() -> None:
    lab = ExactSwarm(web(), KILL)
    finals = [
        collect_control_plane_results(lab.run(at_s).swarm)["final_services"] for at_s in (0.5, 2, 7)
    ]
    assert [bool(each) for each in finals] == [False, False, True]


def test_recovery_is_polled_at_multiples_of_the_gossip_interval() -> None:
    lab = ExactSwarm(faults("at: 1.03s, slow_disk: leader, for: 1s")).run(2)
    assert lab.milestone_s("recovered_s") == near(0.17)


def test_only_the_event_that_took_down_the_leader_waits_for_an_election() -> None:
    events = faults("at: 1s, slow_disk: leader, for: 1s", "at: 3s, kill_daemon: leader, for: 9s")
    outcomes = evaluate_recovery_outcomes(ExactSwarm(events).run(6).swarm)
    assert ["leader_elected_s" in each.missed_milestones for each in outcomes] == [False, True]


@pytest.mark.parametrize(
    ("end", "result"), [("", Outcome.DEGRADED), (", for: 1s", Outcome.RECOVERS)]
)
def test_cut_between_workers_degrades_the_swarm_while_it_lasts(end, result) -> None:
    outcome = judge(3, faults(f"at: 1s, cut: [worker-1, worker-2]{end}"))
    assert (outcome.result, outcome.cause.code) == (result, "blocked")


@pytest.mark.parametrize(
    ("lines", "until_s", "is_changing"),
    [
        ([web(), KILL], 3, True),
        ([web(), KILL], 9, False),
        ([web(ON_WORKER_1), operations("at: 1s, drain: worker-1")], 20, False),
        # The task runs again, but gossip, which is turned off, still lists the lost one.
        ([ONE_EACH, web(PAIR), CRASH], 19, True),
    ],
)
def test_swarm_changes_until_a_fault_is_detected_and_tasks_run_or_are_stuck(
    lines, until_s, is_changing
) -> None:
    assert is_swarm_changing(ExactSwarm(*lines).run(until_s).swarm) == is_changing


def test_lost_node_stays_the_reason_for_missing_tasks_after_a_later_fault() -> None:
    settings = web(PAIR.replace("]}", "], max_replicas_per_node: 1}"))
    events = faults("at: 1s, crash: worker-1", "at: 2s, kill_task: web.2")
    assert judge(19, ONE_EACH, settings, events).result == Outcome.FEWER_REPLICAS


def test_short_power_loss_is_repaired_by_its_end_and_the_boot() -> None:
    events = faults("at: 1s, crash: worker-1, for: 2s")
    lab = ExactSwarm(web(ON_WORKER_1), events, boot_ps=ps(3)).run(15)
    fault, boot, *_ = list_steps(lab)
    assert fault == ("fault", 3, None)
    assert boot == ("boot", 3 + 3, "nodes.worker.boot_time")


def test_each_autoscaled_service_counts_only_its_own_decisions() -> None:
    rule = "ports: ['%d:80'], autoscale: {target: {requests: 9/s}, min: 1, max: 9}"
    services = f"services: {{web: {{{rule % 80}}}, api: {{{rule % 81}}}}}"
    swarm = ExactSwarm("duration: 10s", services, LOAD).swarm
    swarm.autoscaler.decisions += [
        ScalingDecision(ps(2), "web", 6),
        ScalingDecision(ps(5), "api", 3),
    ]
    assert collect_service_counters(swarm) == {
        "web": {"replicas_mean": (2 + 8 * 6) / 10, "replicas_max": 6, "decisions": 1},
        "api": {"replicas_mean": (5 + 5 * 3) / 10, "replicas_max": 3, "decisions": 1},
    }
