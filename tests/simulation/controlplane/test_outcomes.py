"""What becomes of faults and operations, and what stands in the way: the cause is right if the change that removes it mends it."""

from __future__ import annotations

import pytest

import netsim
from netsim.analysis.loading import loads
from netsim.results.records.run_record import RecoveryOutcome
from tests.simulation.controlplane.messages import assert_contains_message
from tests.simulation.controlplane.swarms import records

HEAD = (
    "netsim: 1\nduration: {duration}\nwarmup: 1s\nnetworks: {{shop: {{subnet: 10.5.0.0/{mask}}}}}\n"
)
QUICK = "image: {shutdown_time: 100ms}, restart_policy: {delay: 100ms}"


def outcomes(text: str, duration: str = "60s", mask: int = 24) -> list[RecoveryOutcome]:
    (record,) = records(HEAD.format(duration=duration, mask=mask) + text, 1)
    return record.outcomes


TWO_MANAGERS = """
nodes: {manager: {role: manager, count: 2, cores: 4}, worker: {count: 2, cores: 4}}
services:
  web: {replicas: 2, networks: [shop], placement: {constraints: [node.role == worker]}}
  redis: {networks: [shop], placement: {constraints: [node.role == manager]}}
faults: [{at: 5s, crash: manager-1}]
"""
PINNED = """
nodes: {manager: {role: manager, cores: 4}, worker: {count: 4, cores: 4}}
services: {db: {networks: [shop], placement: {constraints: [node.hostname == worker-4]}}}
faults: [{at: 5s, crash: worker-4}]
"""
NO_ROOM = """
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
SLOW_START = """
nodes: {node: {count: 3, role: manager, cores: 4}}
services:
  api:
    replicas: 2
    networks: [shop]
    image: {name: "api:1", startup_time: 8s, shutdown_time: 100ms}
    healthcheck: {interval: 1s, retries: 3}
    restart_policy: {delay: 1s}
operations: [{at: 5s, update: {api: {image: {name: "api:2", startup_time: 8s, shutdown_time: 100ms}}}}]
"""
PORT = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: [{target: 80, published: 8080, mode: host}]
    update_config: {order: start-first}
operations: [{at: 5s, update: {web: {image: {name: "web:2"}}}}]
"""
SCALED = """
nodes: {manager: {role: manager, cores: 2}, worker: {count: 2, cores: 4}}
services: {page: {replicas: 5, networks: [shop], placement: {constraints: [node.role == worker]}, QUICK}}
operations: [{at: 5s, scale: {page: 40}}]
""".replace("QUICK", QUICK)
LOST_NODE = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {replicas: 20, networks: [shop], QUICK}}
faults: [{at: 5s, crash: worker-1}]
""".replace("QUICK", QUICK)
NOT_RESTARTED = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {networks: [shop], restart_policy: {condition: none}}}
faults: [{at: 5s, kill_task: api.1}]
"""
NO_REGISTRY = """
nodes: {manager: {role: manager, cores: 4}, worker: {cores: 4}}
services: {api: {networks: [shop], image: {name: "api:1", shutdown_time: 100ms}, restart_policy: {delay: 1s}}}
operations: [{at: 6s, update: {api: {image: {name: "api:2", size: 1MB, shutdown_time: 100ms}}}}]
faults: [{at: 5s, registry_down: true}]
"""


@pytest.mark.parametrize(
    ("scenario", "code", "where", "messages", "remedy"),
    [
        (
            TWO_MANAGERS,
            "no_majority",
            "managers",
            {
                "cause.services_not_replaced": {"services": ("redis",)},
                "cause.no_quorum": {"connected": 1, "total": 2},
            },
            ("manager, count: 2", "manager, count: 3"),
        ),
        (
            PINNED,
            "no_suitable_node",
            "db",
            {
                "cause.no_available_node": {
                    "constraints": ("node.hostname == worker-4",),
                    "any_node_matches": True,
                    "docker_error": "no suitable node (scheduling constraints not satisfied on 4 nodes; "
                    "1 node not available for new tasks)",
                }
            },
            ("hostname == worker-4", "role == worker"),
        ),
        (
            NO_ROOM,
            "no_room",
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
            SLOW_START,
            "unhealthy",
            "api",
            {"cause.slow_startup": {"unhealthy_after_s": 3, "startup_s": 8}},
            ("retries: 3", "retries: 3, start_period: 9s"),
        ),
        (
            PORT,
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
            NOT_RESTARTED,
            "exit_code",
            "api",
            {
                "cause.not_restarted": {"succeeded": False},
                "swarm.restart_policy": {"key": "condition", "value": "none"},
            },
            ("condition: none", "condition: on-failure"),
        ),
        (
            NO_REGISTRY,
            "no_image",
            "api",
            {"cause.no_image": {"image": "api:2"}},
            ("registry_down: true", "registry_down: true, for: 10s"),
        ),
    ],
)
def test_never_with_its_cause_and_mended_without_it(
    scenario: str,
    code: str,
    where: str,
    messages: dict[str, dict[str, object]],
    remedy: tuple[str, str],
) -> None:
    found = outcomes(scenario)[-1]
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert (found.cause.code, found.cause.where) == (code, where)
    for message_code, params in messages.items():
        assert_contains_message(found.cause, message_code, **params)
    assert {"replaced_s", "recovered_s"} <= found.missed_milestones
    assert remedy[0] in scenario
    mended = outcomes(scenario.replace(*remedy), duration="90s")[-1]
    assert (mended.state, mended.cause) == ("recovered", None)


@pytest.mark.parametrize(
    ("scenario", "tasks", "held_by_down_node"),
    [
        # 30 addresses: a gateway, a virtual one, two balancers and 5 tasks, so 21 more find one; 35 are asked for.
        (SCALED, 14, False),
        # 24 are taken; 10 tasks are lost and keep theirs.
        (
            LOST_NODE,
            4,
            True,
        ),
    ],
)
def test_never_for_want_of_addresses(scenario: str, tasks: int, *, held_by_down_node: bool) -> None:
    (found,) = outcomes(scenario, mask=27)
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert (found.cause.code, found.cause.where) == ("no_address", "shop")
    assert_contains_message(found.cause, "cause.tasks_without_address", tasks=tasks)
    assert_contains_message(
        found.cause, "cause.no_address", addresses=30, held_by_down_node=held_by_down_node
    )
    (mended,) = outcomes(scenario, mask=26)
    assert (mended.state, mended.cause) == ("recovered", None)


def test_the_timeline_says_each_cause_once_for_a_service() -> None:
    (record,) = records(HEAD.format(duration="60s", mask=27) + SCALED, 1)
    pending = [line for line in record.timeline if line["what"] == "pending"]
    assert [(line["who"], line["detail"].code) for line in pending] == [
        ("page", "cause.no_address")
    ]
    (record,) = records(HEAD.format(duration="60s", mask=24) + TWO_MANAGERS, 1)
    (line,) = [line for line in record.timeline if line["what"] == "no majority"]
    assert line["t_s"] == 5
    assert_contains_message(line["detail"], "cause.no_quorum", connected=1, total=2)


MANAGERS_REPLACED = """
nodes: {old: {count: 3, role: manager, cores: 2}, new: {count: 3, cores: 2}, worker: {count: 3, cores: 4}}
services: {web: {replicas: 6, networks: [shop], placement: {constraints: ["node.hostname != new-1", "node.hostname != new-2", "node.hostname != new-3", "node.role == worker"]}}}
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


def test_a_lost_majority_is_felt_by_who_comes_later() -> None:
    """Half of six managers are gone: nothing lacks until a worker dies."""
    first, second, third, worker = outcomes(MANAGERS_REPLACED, duration="90s")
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
    mended = outcomes(MANAGERS_REPLACED.replace("faults:", f"{demoted}faults:"), duration="90s")
    assert [found.state for found in mended] == ["recovered"] * 4


FAULTS = """
nodes: {{manager: {{role: manager, count: 3, cores: 4}}, worker: {{count: 2, cores: 4}}}}
services: {{web: {{replicas: 3, networks: [shop], placement: {{constraints: [node.role == worker]}}}}}}
faults: [{{at: 5s, {fault}}}]
"""


def test_a_node_that_is_back_before_anybody_missed_it_has_recovered() -> None:
    (found,) = outcomes(FAULTS.format(fault="link_down: worker-1, for: 2s"), duration="30s")
    assert (found.state, found.cause, found.missed_milestones) == ("recovered", None, frozenset())


def test_what_a_later_event_leaves_open_is_not_the_earlier_ones() -> None:
    """Nobody had missed the node as an update began, which is under way as the run ends."""
    text = FAULTS.format(fault="link_down: worker-1, for: 2s")
    first, second = outcomes(
        text + "operations: [{at: 10s, update: {web: {image: two}}}]\n", duration="20s"
    )
    assert (first.state, first.missed_milestones) == ("recovered", frozenset())
    assert second.state is None
    assert second.cause is not None
    assert second.cause.code == "run_ended"


def test_a_fault_that_lasts_leaves_the_swarm_with_less() -> None:
    for fault in ("steal: worker-1, share: 50%", "link: worker-1, loss: 1%"):
        (found,) = outcomes(FAULTS.format(fault=fault), duration="30s")
        assert found.state == "degraded"
        assert found.cause is not None
        assert (found.cause.code, found.cause.where) == ("fault_lasts", "worker-1")
        (found,) = outcomes(FAULTS.format(fault=f"{fault}, for: 10s"), duration="30s")
        assert (found.state, found.cause) == ("recovered", None)


def test_a_run_that_ends_too_early_does_not_say_never() -> None:
    (found,) = outcomes(FAULTS.format(fault="crash: worker-1"), duration="10s")
    assert found.state is None
    assert found.cause is not None
    assert not found.is_permanent
    assert_contains_message(
        found.cause, "cause.run_ended", services=("web",), event="crash worker-1", elapsed_s=5
    )


def test_a_rollback_without_a_previous_form_waits_for_nothing() -> None:
    swarm = "nodes: {m: {role: manager}}\nservices: {web: {networks: [shop]}}\n"
    (outcome,) = outcomes(swarm + "operations: [{at: 1s, rollback: web}]\n", duration="10s")
    assert (outcome.state, outcome.cause) == ("recovered", None)


def test_a_task_that_waits_for_the_one_before_it_is_not_stuck() -> None:
    """The old task ignores SIGTERM, and has the port until its grace period of 10 s is over."""
    (found,) = outcomes(PORT.replace("start-first", "stop-first"), duration="10s")
    assert found.state is None
    assert found.cause is not None
    assert found.cause.code == "run_ended"


def test_a_job_waits_for_its_node() -> None:
    job = FAULTS.format(fault="crash: worker-1").replace(
        "web: {", "job: {mode: replicated-job, image: {job_duration: 60s}, "
    )
    (found,) = outcomes(job, duration="30s")
    assert found.state == "not_recovered"
    assert found.cause is not None
    assert found.cause.code == "no_suitable_node"
    assert_contains_message(found.cause, "cause.job_node_down", nodes=("worker-1",))


def test_an_update_that_was_taken_back() -> None:
    rolls_back = SLOW_START.replace(
        "restart_policy:", "update_config: {failure_action: rollback}\n    restart_policy:"
    )
    rolls_back = rolls_back.replace('"api:1", startup_time: 8s', '"api:1"')
    (found,) = outcomes(rolls_back)
    assert found.state == "degraded"
    assert found.cause is not None
    assert found.cause.code == "unhealthy"
    assert_contains_message(found.cause, "cause.rolled_back", service="api")
    assert_contains_message(found.cause, "cause.slow_startup", unhealthy_after_s=3)


def test_a_rollback_leaves_alone_what_the_update_had_not_reached() -> None:
    """One task at a time: the first new one fails, and the second slot still has the old form."""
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
operations: [{at: 2s, update: {api: {image: {name: "api:2", startup_time: 40s, shutdown_time: 1s}}}}]
"""
    timeline = netsim.run(loads(text), runs=1).to_dict()["timeline"]
    assert "update failed, rolls back" in {line["what"] for line in timeline}
    assert "rollback completed" in {line["what"] for line in timeline}
    (stopped,) = {line["who"] for line in timeline if line["what"] in ("shutdown", "failed")}
    assert stopped in ("api.1", "api.2")


def test_under_load_the_requests_are_counted_that_it_cost() -> None:
    """The only task dies after 4 of 10 s, and nobody else may have it: 100 requests a second are lost."""
    text = PINNED.replace(
        "services: {db: {", 'services: {db: {ports: ["80:80"], work: {cpu: 100us}, '
    ).replace("5s", "4s")
    text += 'load: {users: {from: outside, to: "db:80", rate: {constant: 100/s}, connection: new, timeout: 1s}}\n'
    result = netsim.run(loads(HEAD.format(duration="10s", mask=24) + text), runs=2)
    (row,) = result.to_dict()["failovers"]
    assert row["outcome"] is None
    assert row["cause"]["code"] == "run_ended"
    assert row["failed_requests"] == pytest.approx(600, abs=5)
    assert row["total_failures"] == pytest.approx(1200, abs=10)
