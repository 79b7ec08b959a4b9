"""How broken releases end. The scripts `findings/swarm-*.sh` show the same on Docker 28.5.2."""

import json
from dataclasses import replace

import pytest

from netsim.analysis.recommend.proposals.services import propose_unlimited_restarts
from netsim.core.time_units import PS_PER_S
from netsim.network.limits import check_limits
from netsim.simulation.controlplane.reporting.repairs import collect_repairs
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml

GOOD_IMAGE = {"name": "v1", "shutdown_time": "0s"}
BROKEN = {"update": {"web": {"image": {"name": "v2", "fails_after": "2s"}}}}
CHECK = {"interval": "1h", "start_period": "1h", "start_interval": "1s"}


def run(service: dict[str, object], *operations: dict[str, object], end_s: int) -> SwarmCluster:
    """Apply an operation to the service `web` every 20 s, from 0 s on."""
    timed = [each | {"at": f"{20 * k}s"} for k, each in enumerate(operations)]
    body = f"services: {json.dumps({'web': {'image': GOOD_IMAGE} | service})}\n"
    body += f"operations: {json.dumps(timed)}\nswarm: {{engine: '28.5'}}"
    swarm = disable_gossip(swarm_from_yaml(scenario_yaml(body, 1, 2, "200s")))
    swarm.env.run_until_ps(end_s * PS_PER_S)
    return swarm


def list_times_s(swarm: SwarmCluster, what: str) -> list[float]:
    return [float(str(row["t_s"])) for row in swarm.timeline if row["what"] == what]


@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("config", "condition", "survivors", "state"),
    [
        ({"failure_action": "continue"}, "any", 0, "completed"),
        ({"max_failure_ratio": 1}, "on-failure", 0, "completed"),
        ({"failure_action": "continue"}, "none", 3, "completed"),
        ({"failure_action": "pause"}, "any", 3, "paused"),
        ({"failure_action": "rollback"}, "any", 3, "rollback_completed"),
    ],
)
def test_start_first_update_that_ignores_failures_stops_the_old_tasks(
    config: dict[str, object], condition: str, survivors: int, state: str
) -> None:
    service = {
        "replicas": 3,
        "healthcheck": CHECK,
        "update_config": config | {"order": "start-first"},
        "restart_policy": {"condition": condition},
    }
    swarm = run(service, BROKEN, end_s=90)
    web = swarm.store.services["web"]
    assert (len(web.running_tasks), web.update_state) == (survivors, state)
    findings = {each.id for each in check_limits(swarm.model)}
    assert ("update-ignores-failures" in findings) == (state == "completed")


def test_failed_task_restarts_beside_the_old_one_while_the_update_is_paused() -> None:
    swarm = run({"healthcheck": CHECK, "update_config": {"order": "start-first"}}, BROKEN, end_s=30)
    (survivor,) = swarm.store.services["web"].running_tasks
    assert survivor.spec_version == 0
    assert (
        len(list_times_s(swarm, "failed")) == 4
    )  # Each attempt takes the delay of 5 s, and 2.5 s.


def test_rollback_first_stops_the_successor_of_the_broken_task() -> None:
    """Docker 20.10.24 took 2.9 to 3.4 s in eight of nine trials, of which a start took 1 s."""
    config = {"order": "start-first", "failure_action": "rollback"}
    swarm = run({"ports": ["80:80"], "update_config": config}, BROKEN, end_s=30)
    (failed_s,) = list_times_s(swarm, "failed")
    assert 2.2 < list_times_s(swarm, "running")[-1] - failed_s < 3.4
    steps = [step for repair in collect_repairs(swarm) for step in repair.steps]
    assert all(x.end_ps - x.start_ps < PS_PER_S for x in steps if x.kind == "scheduling")


@pytest.mark.parametrize(("exit_code", "survivors"), [(0, 0), (143, 1)])
def test_false_start_of_an_unhealthy_task_stops_the_old_one(exit_code: int, survivors: int) -> None:
    image = GOOD_IMAGE | {"name": "v2", "startup_time": "1h", "stop_exit_code": exit_code}
    service = {"healthcheck": {"interval": "1s"}, "update_config": {"order": "start-first"}}
    swarm = run(service, {"update": {"web": {"image": image}}}, end_s=1)
    swarm.tasks.constants = replace(swarm.constants, false_start_probability=1)
    swarm.env.run_until_ps(20 * PS_PER_S)
    web = swarm.store.services["web"]
    assert (len(web.running_tasks), web.update_state) == (survivors, "paused")
    assert "replaced_s" not in swarm.failovers.records[0].milestone_times_s


def test_condition_any_is_proposed_for_an_unhealthy_task_that_stays_down() -> None:
    swarm = run({"healthcheck": CHECK, "restart_policy": {"condition": "on-failure"}}, end_s=0)
    (change,) = propose_unlimited_restarts(swarm.scenario, "web")
    assert change.cli_overrides == {"services.web.restart_policy.condition": "any"}


def test_rollback_waits_a_minute_for_a_task_that_is_pending() -> None:
    nowhere = {"update": {"web": {"placement": {"constraints": ["node.labels.zone == typo"]}}}}
    swarm = run({}, nowhere, {"rollback": "web"}, end_s=100)
    (running_s,) = list_times_s(swarm, "running")
    assert 60 < running_s - 20 < 62


def test_rollback_of_global_service_without_tasks_never_completes() -> None:
    service = {"mode": "global", "restart_policy": {"condition": "none"}}
    service |= {"update_config": {"parallelism": 0}}
    web = run(service, BROKEN, {"rollback": "web"}, end_s=60).store.services["web"]
    assert (len(web.running_tasks), web.update_state) == (3, "rollback_started")


def test_failed_task_occupies_a_slot_that_was_scaled_down() -> None:
    service = {"replicas": 2, "restart_policy": {"max_attempts": 1}}
    swarm = run(
        service, {"pause": "manager"}, {"scale": {"web": 1}}, {"scale": {"web": 2}}, end_s=1
    )
    web = swarm.store.services["web"]
    swarm.agents.kill_task(web.tasks[1])
    swarm.env.run_until_ps(60 * PS_PER_S)
    assert (len(web.running_tasks), web.replicas) == (1, 2)


def test_scaling_restarts_a_job_with_the_same_concurrency() -> None:
    job = {"mode": "replicated-job", "replicas": 2, "image": GOOD_IMAGE | {"job_duration": "1h"}}
    web = run(job, {"scale": {"web": 6}}, end_s=10).store.services["web"]
    assert [task.spec_version for task in web.running_tasks] == [1, 1]


@pytest.mark.parametrize(("mode", "is_limited"), [("global", True), ("global-job", False)])
def test_max_attempts_does_not_limit_a_global_job(mode: str, *, is_limited: bool) -> None:
    policy = {"condition": "on-failure", "max_attempts": 1}
    service = {"mode": mode, "restart_policy": policy, "update_config": {"parallelism": 0}}
    service["image"] = GOOD_IMAGE | {"job_duration": "1h"}
    broken = {"update": {"web": {"image": {"job_duration": "1h", "fails_after": "2s"}}}}
    failures = list_times_s(run(service, broken, end_s=60), "failed")
    assert (len(failures) == 3 * 2) == is_limited  # Two tasks on each of three nodes.
