"""Tests for the recovery outcome of faults and operations and for its reported cause.

A cause is confirmed by showing that the scenario recovers once the cause is removed.
"""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.results.records.run_record import RecoveryOutcome
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import simulate_runs

HEADER_YAML = (
    "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{shop: {{subnet: 10.5.0.0/{mask}}}}}\n"
)
FAST_RESTART_YAML = "image: {shutdown_time: 100ms}, restart_policy: {delay: 100ms}"


def simulate_outcomes(
    text: str, duration: str = "60s", prefix_length: int = 24
) -> list[RecoveryOutcome]:
    (record,) = simulate_runs(HEADER_YAML.format(duration=duration, mask=prefix_length) + text, 1)
    return record.outcomes


TWO_MANAGERS_YAML = """
nodes: {manager: {role: manager, count: 2, cores: 4}, worker: {count: 2, cores: 4}}
services:
  web: {replicas: 2, networks: [shop], placement: {constraints: [node.role == worker]}}
  redis: {networks: [shop], placement: {constraints: [node.role == manager]}}
faults: [{at: 5s, crash: manager-1}]
"""
PINNED_SERVICE_YAML = """
nodes: {manager: {role: manager, cores: 4}, worker: {count: 4, cores: 4}}
services: {db: {networks: [shop], placement: {constraints: [node.hostname == worker-4]}}}
faults: [{at: 5s, crash: worker-4}]
"""
FULL_CLUSTER_YAML = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services:
  api:
    replicas: 4
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    resources: {reservations: {cpus: 2}}
    update_config: {order: start-first}
operations: [{at: 5s, update: {api: {image: {name: "api:2"}}}}]
"""
SLOW_START_YAML = """
nodes: {node: {count: 3, role: manager, cores: 4}}
services:
  api:
    replicas: 2
    networks: [shop]
    image: {name: "api:1", startup_time: 8s, shutdown_time: 100ms}
    healthcheck: {interval: 1s, retries: 3}
    restart_policy: {delay: 1s}
operations: [{at: 5s, update: {api: {image: {name: "api:2", startup_time: 8s,
  shutdown_time: 100ms}}}}]
"""
HOST_PORT_YAML = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: [{target: 80, published: 8080, mode: host}]
    update_config: {order: start-first}
operations: [{at: 5s, update: {web: {image: {name: "web:2"}}}}]
"""
SCALE_UP_YAML = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {page: {replicas: 5, networks: [shop], placement: {constraints: [node.role == worker]},
  QUICK}}
operations: [{at: 5s, scale: {page: 40}}]
""".replace("QUICK", FAST_RESTART_YAML)
LOST_NODE_YAML = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {replicas: 20, networks: [shop], QUICK}}
faults: [{at: 5s, crash: worker-1}]
""".replace("QUICK", FAST_RESTART_YAML)
NO_RESTART_YAML = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {networks: [shop], restart_policy: {condition: none}}}
faults: [{at: 5s, kill_task: api.1}]
"""
REGISTRY_DOWN_YAML = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {networks: [shop], image: {name: "api:1", shutdown_time: 100ms},
  restart_policy: {delay: 1s}}}
operations: [{at: 6s, update: {api: {image: {name: "api:2", size: 1MB, shutdown_time: 100ms}}}}]
faults: [{at: 5s, registry_down: true}]
"""


@pytest.mark.slow
@pytest.mark.sample(every=2)
@pytest.mark.parametrize(
    ("scenario", "code", "where", "messages", "change"),
    [
        (
            TWO_MANAGERS_YAML,
            "no_majority",
            "managers",
            {
                "cause.services_not_replaced": {"services": ("redis",)},
                "cause.no_quorum": {"connected": 1, "total": 2},
            },
            ("manager, count: 2", "manager, count: 3"),
        ),
        (
            PINNED_SERVICE_YAML,
            "no_suitable_node",
            "db",
            {
                "cause.no_available_node": {
                    "constraints": ("node.hostname == worker-4",),
                    "any_node_matches": True,
                    "docker_error": "no suitable node "
                    "(scheduling constraints not satisfied on 4 nodes; "
                    "1 node not available for new tasks)",
                }
            },
            ("hostname == worker-4", "role == worker"),
        ),
        (
            FULL_CLUSTER_YAML,
            "no_suitable_node",
            "api",
            {
                "cause.rollout_stuck": {"operation": "update", "services": ("api",)},
                "cause.needs_resources": {"cpus": 2, "memory_bytes": None},
                "cause.no_fitting_node": {
                    "docker_error": "no suitable node (insufficient resources on 2 nodes; "
                    "scheduling constraints not satisfied on 1 node)"
                },
            },
            ("worker: {count: 2", "worker: {count: 3"),
        ),
        (
            SLOW_START_YAML,
            "unhealthy",
            "api",
            {"cause.slow_startup": {"unhealthy_after_s": 3, "startup_s": 8}},
            ("retries: 3", "retries: 3, start_period: 9s"),
        ),
        (
            HOST_PORT_YAML,
            "port_taken",
            "web",
            {
                "cause.needs_ports": {"ports": (8080,)},
                "cause.no_fitting_node": {
                    "docker_error": "no suitable node (host-mode port already in use on 3 nodes)"
                },
            },
            ("order: start-first", "order: stop-first"),
        ),
        (
            NO_RESTART_YAML,
            "exit_code",
            "api",
            {
                "cause.not_restarted": {"succeeded": False},
                "swarm.restart_policy": {"key": "condition", "value": "none"},
            },
            ("condition: none", "condition: on-failure"),
        ),
        (
            REGISTRY_DOWN_YAML,
            "no_image",
            "api",
            {"cause.no_image": {"image": "api:2"}},
            # Any rejected task pauses the update, so the registry must be back before it.
            ("registry_down: true", "registry_down: true, for: 500ms"),
        ),
    ],
)
def test_unrecovered_outcome_names_cause_and_recovers_once_it_is_fixed(
    scenario: str,
    code: str,
    where: str,
    messages: dict[str, dict[str, object]],
    change: tuple[str, str],
) -> None:
    outcome = simulate_outcomes(scenario)[-1]
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert (outcome.cause.code, outcome.cause.where) == (code, where)
    for message_code, params in messages.items():
        assert_contains_message(outcome.cause, message_code, **params)
    assert {"replaced_s", "recovered_s"} <= outcome.missed_milestones
    assert change[0] in scenario
    fixed = simulate_outcomes(scenario.replace(*change), duration="90s")[-1]
    assert (fixed.state, fixed.cause) == ("recovered", None)


@pytest.mark.parametrize(
    ("scenario", "tasks", "held_by_down_node"),
    [
        # Of 30 addresses, the gateway, VIP, two load balancers and 5 tasks leave 21 for 35 tasks.
        (SCALE_UP_YAML, 14, False),
        # 24 addresses are in use, and the 10 lost tasks keep theirs.
        (
            LOST_NODE_YAML,
            4,
            True,
        ),
    ],
)
def test_exhausted_subnet_prevents_recovery(
    scenario: str, tasks: int, *, held_by_down_node: bool
) -> None:
    (outcome,) = simulate_outcomes(scenario, prefix_length=27)
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert (outcome.cause.code, outcome.cause.where) == ("no_address", "shop")
    assert_contains_message(outcome.cause, "cause.tasks_without_address", tasks=tasks)
    assert_contains_message(
        outcome.cause, "cause.no_address", addresses=30, held_by_down_node=held_by_down_node
    )
    (fixed,) = simulate_outcomes(scenario, prefix_length=26)
    assert (fixed.state, fixed.cause) == ("recovered", None)


def test_timeline_reports_each_cause_once_per_service() -> None:
    (record,) = simulate_runs(HEADER_YAML.format(duration="60s", mask=27) + SCALE_UP_YAML, 1)
    pending = [line for line in record.timeline if line["what"] == "pending"]
    assert [(line["who"], line["detail"].code) for line in pending] == [
        ("page", "cause.no_address")
    ]
    (record,) = simulate_runs(HEADER_YAML.format(duration="60s", mask=24) + TWO_MANAGERS_YAML, 1)
    (line,) = [line for line in record.timeline if line["what"] == "no majority"]
    assert line["t_s"] == 5
    assert_contains_message(line["detail"], "cause.no_quorum", connected=1, total=2)


MANAGERS_REPLACED_YAML = """
nodes: {old: {count: 3, role: manager, cores: 2}, new: {count: 3, cores: 2},
  worker: {count: 3, cores: 4}}
services: {web: {replicas: 6, networks: [shop], placement: {constraints: ["node.hostname != new-1",
  "node.hostname != new-2", "node.hostname != new-3", "node.role == worker"]}}}
operations:
  - {at: 1s, promote: new-1}
  - {at: 2s, promote: new-2}
  - {at: 3s, promote: new-3}
faults:
  - {at: 10s, crash: old-1}
  - {at: 20s, crash: old-2}
  - {at: 30s, crash: old-3}
  - {at: 50s, crash: worker-1}
"""


def test_lost_quorum_degrades_swarm_and_blocks_recovery_from_later_faults() -> None:
    """With three of six managers down, no task is missing until a worker crashes."""
    first, second, third, worker = simulate_outcomes(MANAGERS_REPLACED_YAML, duration="90s")
    assert (first.state, second.state) == ("recovered", "recovered")
    assert third.state == "degraded"
    assert third.cause is not None
    assert_contains_message(third.cause, "cause.swarm_frozen")
    assert_contains_message(
        third.cause, "cause.no_quorum", connected=3, total=6, were_replaced=True
    )
    assert worker.state == "not_recovered"
    assert worker.cause is not None
    assert_contains_message(worker.cause, "cause.tasks_not_replaced", missing=2, desired=6)
    assert_contains_message(worker.cause, "cause.no_quorum", connected=3, total=6)
    demoted = "".join(f"  - {{at: {k + 3}s, demote: old-{k}}}\n" for k in (1, 2, 3))
    fixed = simulate_outcomes(
        MANAGERS_REPLACED_YAML.replace("faults:", f"{demoted}faults:"), duration="90s"
    )
    assert [outcome.state for outcome in fixed] == ["recovered"] * 4


SINGLE_FAULT_YAML = """
nodes: {{manager: {{role: manager, count: 3, cores: 4}}, worker: {{count: 2, cores: 4}}}}
services: {{web: {{replicas: 3, networks: [shop],
  placement: {{constraints: [node.role == worker]}}}}}}
faults: [{{at: 5s, {fault}}}]
"""


def test_link_failure_that_ends_before_detection_counts_as_recovered() -> None:
    (outcome,) = simulate_outcomes(
        SINGLE_FAULT_YAML.format(fault="link_down: worker-1, for: 2s"), duration="30s"
    )
    assert (outcome.state, outcome.cause, outcome.missed_milestones) == (
        "recovered",
        None,
        frozenset(),
    )


def test_unfinished_later_update_does_not_affect_earlier_outcome() -> None:
    """The link failure goes undetected, and the update is still running when the run ends."""
    text = SINGLE_FAULT_YAML.format(fault="link_down: worker-1, for: 2s")
    first, second = simulate_outcomes(
        text + "operations: [{at: 10s, update: {web: {image: two}}}]\n", duration="20s"
    )
    assert (first.state, first.missed_milestones) == ("recovered", frozenset())
    assert second.state is None
    assert second.cause is not None
    assert second.cause.code == "run_ended"


@pytest.mark.slow
def test_permanent_impairment_leaves_swarm_degraded() -> None:
    for fault in ("steal: worker-1, share: 50%", "link: worker-1, loss: 1%"):
        (outcome,) = simulate_outcomes(SINGLE_FAULT_YAML.format(fault=fault), duration="30s")
        assert outcome.state == "degraded"
        assert outcome.cause is not None
        assert (outcome.cause.code, outcome.cause.where) == ("permanent_fault", "worker-1")
        (outcome,) = simulate_outcomes(
            SINGLE_FAULT_YAML.format(fault=f"{fault}, for: 10s"), duration="30s"
        )
        assert (outcome.state, outcome.cause) == ("recovered", None)


def test_outcome_is_undecided_if_run_ends_before_recovery() -> None:
    (outcome,) = simulate_outcomes(
        SINGLE_FAULT_YAML.format(fault="crash: worker-1"), duration="10s"
    )
    assert outcome.state is None
    assert outcome.cause is not None
    assert not outcome.is_permanent
    assert_contains_message(
        outcome.cause, "cause.run_ended", services=("web",), event="crash worker-1", elapsed_s=5
    )


def test_rollback_without_previous_spec_counts_as_recovered() -> None:
    body = "nodes: {m: {role: manager}}\nservices: {web: {networks: [shop]}}\n"
    (outcome,) = simulate_outcomes(body + "operations: [{at: 1s, rollback: web}]\n", duration="10s")
    assert (outcome.state, outcome.cause) == ("recovered", None)


def test_task_waiting_for_predecessors_port_is_not_reported_as_stuck() -> None:
    """The old task ignores SIGTERM and holds the port for its 10 s grace period."""
    (outcome,) = simulate_outcomes(
        HOST_PORT_YAML.replace("start-first", "stop-first"), duration="10s"
    )
    assert outcome.state is None
    assert outcome.cause is not None
    assert outcome.cause.code == "run_ended"


def test_job_on_crashed_node_does_not_recover() -> None:
    job = SINGLE_FAULT_YAML.format(fault="crash: worker-1").replace(
        "web: {", "job: {mode: replicated-job, image: {job_duration: 60s}, "
    )
    (outcome,) = simulate_outcomes(job, duration="30s")
    assert outcome.state == "not_recovered"
    assert outcome.cause is not None
    assert outcome.cause.code == "no_suitable_node"
    assert_contains_message(outcome.cause, "cause.job_node_down", nodes=("worker-1",))


def test_rolled_back_update_is_degraded_and_names_its_cause() -> None:
    rolls_back = SLOW_START_YAML.replace(
        "restart_policy:", "update_config: {failure_action: rollback}\n    restart_policy:"
    )
    rolls_back = rolls_back.replace('"api:1", startup_time: 8s', '"api:1"')
    (outcome,) = simulate_outcomes(rolls_back)
    assert outcome.state == "degraded"
    assert outcome.cause is not None
    assert outcome.cause.code == "unhealthy"
    assert_contains_message(outcome.cause, "cause.rolled_back", service="api")
    assert_contains_message(outcome.cause, "cause.slow_startup", unhealthy_after_s=3)


@pytest.mark.slow
def test_rollback_does_not_restart_tasks_that_update_had_not_reached() -> None:
    """The first new task fails while the second slot still runs the old spec."""
    text = """netsim: 1
duration: 60s
warmup: 1s
nodes: {node: {count: 3, role: manager, cores: 4}}
networks: {app: {}}
services:
  api:
    replicas: 2
    networks: [app]
    image: {name: "api:1", shutdown_time: 1s}
    healthcheck: {interval: 1s, retries: 3}
    update_config: {failure_action: rollback}
operations: [{at: 2s, update: {api: {image: {name: "api:2", startup_time: 40s,
  shutdown_time: 1s}}}}]
"""
    timeline = netsim.run(loads(text), runs=1).to_dict()["timeline"]
    assert "update failed, rolls back" in {line["what"] for line in timeline}
    assert "rollback completed" in {line["what"] for line in timeline}
    (stopped,) = {line["who"] for line in timeline if line["what"] in ("shutdown", "failed")}
    assert stopped in ("api.1", "api.2")


@pytest.mark.slow
def test_failover_under_load_counts_failed_requests() -> None:
    """The only task is pinned to a node that crashes after 4 of 10 s, at 100 req/s."""
    text = PINNED_SERVICE_YAML.replace(
        "services: {db: {", 'services: {db: {ports: ["80:80"], work: {cpu: 100us}, '
    ).replace("5s", "4s")
    text += (
        'load: {users: {from: outside, to: "db:80", rate: {constant: 100/s}, '
        "connection: new, timeout: 1s}}\n"
    )
    result = netsim.run(loads(HEADER_YAML.format(duration="10s", mask=24) + text), runs=2)
    (row,) = result.to_dict()["failovers"]
    assert row["outcome"] is None
    assert row["outcome_cause"]["code"] == "run_ended"
    assert row["cause"]["code"] == "single_replica"
    assert row["failed_requests"] == pytest.approx(600, abs=5)
    assert row["total_failures"] == pytest.approx(1200, abs=10)
