"""The restart policy for drains and lost nodes. Expectations follow SwarmKit's restart.go."""

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.limits import check_limits
from netsim.simulation.controlplane.reporting.outcomes import evaluate_recovery_outcomes
from netsim.simulation.controlplane.swarm import SwarmCluster
from tests.simulation.controlplane.swarms import disable_gossip, scenario_yaml, swarm_from_yaml

DRAINS = "operations: [{at: 1s, drain: app}, {at: 40s, drain: app}, {at: 80s, drain: app}]\n"


def run(policy: str, events: str) -> SwarmCluster:
    placement = "placement: {constraints: [node.role == worker]}"
    body = f"services: {{app: {{restart_policy: {{{policy}}}, {placement}}}}}\n{events}"
    swarm = disable_gossip(swarm_from_yaml(scenario_yaml(body, 3, 4, "180s")))
    swarm.env.run_until_ps(180 * PS_PER_S)
    return swarm


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "stays_down"),
    [
        ("max_attempts: 2", True),
        ("max_attempts: 1, window: 30s", True),
        ("max_attempts: 2, window: 30s", False),
        ("condition: on-failure", False),
    ],
)
def test_check_warns_if_drains_use_up_the_policy(policy: str, *, stays_down: bool) -> None:
    swarm = run(policy, DRAINS)
    assert (not swarm.store.services["app"].running_tasks) == stays_down
    assert ("restart-attempts" in {each.id for each in check_limits(swarm.model)}) == stays_down


def test_condition_none_leaves_task_of_lost_node_unreplaced() -> None:
    (outcome,) = evaluate_recovery_outcomes(run("condition: none", "faults: [{crash: app}]"))
    assert (outcome.state, outcome.cause.code) == ("not_recovered", "restart_policy")


def test_update_resets_attempts() -> None:
    events = """faults: [{kill_task: app}, {at: 80s, kill_task: app}]
operations: [{at: 30s, update: {app: {force: true}}}]"""
    assert len(run("max_attempts: 1", events).store.services["app"].running_tasks) == 1


def test_new_leader_does_not_reset_attempts() -> None:
    """Measured with Docker 28.5.2, whose leader was demoted."""
    swarm = run("max_attempts: 1", DRAINS + "faults: [{at: 100s, crash: leader}]")
    assert swarm.raft.leader is not None
    assert not swarm.store.services["app"].running_tasks


@pytest.mark.parametrize(
    ("keys", "condition", "is_replaced"),
    [
        ("image: {shutdown_time: drain}", "on-failure", False),
        ("image: {shutdown_time: drain}", "any", True),
        ("image: {shutdown_time: drain, stop_exit_code: 143}", "on-failure", True),
        ("image: {shutdown_time: never}", "on-failure", True),
        ("image: {shutdown_time: 11s}", "on-failure", True),
        ("software: nginx", "on-failure", False),
        ("software: traefik", "on-failure", False),
        ("software: tomcat", "on-failure", True),
        ("software: go", "on-failure", True),
        ("software: go, image: {shutdown_time: drain}", "on-failure", False),
    ],
)
def test_exit_code_decides_whether_unhealthy_task_is_replaced(
    keys: str, condition: str, *, is_replaced: bool
) -> None:
    """Docker's side is in validation/behavior/swarm-unhealthy-task-counts-as-complete.sh."""
    keys += (
        f", healthcheck: {{interval: 2s, retries: 1}}, restart_policy: {{condition: {condition}}}"
    )
    body = f"services: {{web: {{{keys}}}}}\nfaults: [{{at: 5s, unhealthy: web.1}}]"
    swarm = disable_gossip(swarm_from_yaml(scenario_yaml(body, 1, 1, "60s")))
    swarm.env.run_until_ps(60 * PS_PER_S)
    assert bool(swarm.store.services["web"].running_tasks) == is_replaced
    findings = {each.id for each in check_limits(swarm.model)}
    assert ("unhealthy-not-replaced" not in findings) == is_replaced
