"""The rules on the settings of services: updates, restarts, memory, CPUs and placement."""

from __future__ import annotations

import math

import pytest

from netsim.core.time_units import PS_PER_S
from netsim.network.limits.restart_policies import (
    can_drains_use_up_restarts,
    is_unhealthy_task_abandoned,
)
from netsim.network.limits.updates import get_startup_limit_ps
from netsim.scenario.schema.services import ServiceSpec
from tests.network.limits.edges import ONE_NODE, amounts, build, find, managers, row, used

HOST_PORT = "ports: [{published: 80, target: 80, mode: host}]"


def web(keys: str, nodes: str = ONE_NODE) -> str:
    return f"{nodes}services: {{web: {{{keys}}}}}\n"


def spec_of(keys: str) -> ServiceSpec:
    return build(web(keys)).scenario.services["web"]


def test_health_check_gives_up_after_its_retries_beyond_the_start_period() -> None:
    checks = ("", "start_period: 11s", "start_period: 11s, start_interval: 25s")

    specs = (spec_of(f"healthcheck: {{interval: 10s, retries: 4, {each}}}") for each in checks)

    assert [get_startup_limit_ps(each) / PS_PER_S for each in specs] == [40, 20 + 30, 25 + 30]
    assert get_startup_limit_ps(spec_of("")) == math.inf


def test_startup_may_last_until_the_last_check() -> None:
    text = web("image: {startup_time: %ds}, healthcheck: {interval: 10s, retries: 2}")

    (limit,) = find(text % 21, "startup-unhealthy")

    assert row(limit) == ("web", 21, 20, "risk", "services.web.healthcheck")
    assert limit.detail.params["assumed_key"] is None
    assert not find(text % 20, "startup-unhealthy")


def find_stuck(keys: str, others: str = "") -> list[tuple[object, ...]]:
    """Return the tasks, the reason and whether a node would help, for two nodes with 4 CPUs."""
    text = web(f"update_config: {{order: start-first}}, {keys}", managers(2))
    limits = find(text.replace("services: {", "services: {" + others), "update-stuck")
    assert all(x.status == "exceeded" and x.allows_start and x.used == x.max + 1 for x in limits)
    return [(x.max, *x.fix.params.values()) for x in limits]


def test_start_first_update_needs_room_for_one_more_task() -> None:
    pinned = "placement: {constraints: [node.hostname == m-2]}"
    one_each = "replicas: 2, placement: {max_replicas_per_node: 1}"

    assert find_stuck(f"replicas: 2, {HOST_PORT}") == [(2, "web", "PORT", True)]
    assert find_stuck(HOST_PORT) == []
    assert find_stuck(f"{pinned}, {HOST_PORT}") == [(1, "web", "PORT", False)]
    assert find_stuck(one_each) == [(2, "web", "REPLICAS", True)]
    assert not find(web(one_each, managers(2)), "update-stuck")


def test_global_service_needs_room_on_each_node() -> None:
    keys = "mode: global, resources: {reservations: {cpus: 2}}"
    other = "other: {%s, resources: {reservations: {cpus: 1}}}, "

    assert find_stuck(keys) == []
    assert find_stuck(keys, other % "replicas: 1") == [(2, "web", "RESOURCES", False)]
    assert find_stuck(keys, other % "mode: replicated-job, image: {job_duration: 1s}") == []


def test_start_first_update_must_stop_on_failure() -> None:
    text = web("replicas: 2, update_config: {order: %s, %s}")
    code = "update-ignores-failures"

    (limit,) = find(text % ("start-first", "failure_action: continue"), code)
    (ratio,) = find(text % ("start-first", "max_failure_ratio: 1"), code)

    assert row(limit) == ("web", 2, None, "risk", "services.web.update_config.failure_action")
    assert ratio.fix.params == {"key": "max_failure_ratio"}
    assert not find(text % ("start-first", "max_failure_ratio: 0.99"), code)
    assert not find(text % ("stop-first", "failure_action: continue"), code)


def test_drains_use_up_restart_attempts_unless_a_window_forgets_them() -> None:
    expected = {
        "restart_policy: {max_attempts: 1, window: 1m}": True,
        "restart_policy: {max_attempts: 2}": True,
        "restart_policy: {max_attempts: 2, window: 1m}": False,
        "restart_policy: {max_attempts: 2, condition: none}": False,
        "restart_policy: {max_attempts: 2}, mode: global": False,
        "": False,
    }

    (limit,) = find(web("restart_policy: {max_attempts: 2}"), "restart-attempts")

    assert {keys: can_drains_use_up_restarts(spec_of(keys)) for keys in expected} == expected
    assert row(limit) == ("web", 2, None, "risk", "services.web.restart_policy.max_attempts")
    assert not find(web(""), "restart-attempts")


def test_on_failure_does_not_restart_an_unhealthy_server_that_exits_cleanly() -> None:
    keys = "restart_policy: {condition: on-failure}, healthcheck: {}, image: {shutdown_time: 10s}"
    changes = (
        ("10s", "11s"),  # It is killed.
        ("10s", "never"),
        ("10s", "10s, stop_exit_code: 143"),
        ("on-failure", "any"),
        ("healthcheck: {}", "healthcheck: {disable: true}"),
        ("10s", "10s, job_duration: 1s"),
    )

    (limit,) = find(web(keys), "unhealthy-not-replaced")

    assert row(limit) == ("web", 1, None, "risk", "services.web.restart_policy.condition")
    assert not find(web(""), "unhealthy-not-replaced")
    assert not any(is_unhealthy_task_abandoned(spec_of(keys.replace(*each))) for each in changes)


def test_tasks_that_exceed_the_memory_of_their_node_still_start() -> None:
    text = web("replicas: 3, memory: 513M", managers(2, "memory: 1G"))

    (limit,) = find(text, "memory.node")

    assert row(limit) == ("m-1", 1026, 1024, "exceeded", "nodes.m.memory")
    assert limit.allows_start
    assert not find(text, "memory.limit")


def test_docker_proxy_takes_memory_for_each_port_of_a_node() -> None:
    """A port takes 1.5 MiB."""
    text = """nodes: {m: {role: manager, memory: 1G, %s}}
containers: {box: {node: m-1, memory: %dM, ports: ['1001-1009:1001-1009'], %s}}
services: {web: {ports: ['81:81', '82:82', {published: 80, target: 80, mode: host}]}}
"""
    (limit,) = find(text % ("", 1010, ""), "memory.proxy")

    assert row(limit) == ("m-1", 15, 14, "exceeded", "nodes.m.memory")
    assert limit.detail.params["ports"] == 10
    assert not find(text % ("", 1024, ""), "memory.proxy")
    assert not find(text % ("userland_proxy: false", 1, ""), "memory.proxy")
    (limit,) = find(text % ("", 1, "networks: [host]"), "memory.proxy")
    assert limit.detail.params["ports"] == 1


def test_threads_that_keep_all_cpus_busy_can_starve_dockerd() -> None:
    text = web("replicas: 2, work: {background_threads: %d}, resources: {limits: {%s}}")

    (limit,) = find(text % (2, ""), "heartbeats")

    assert row(limit) == ("m-1", 4, None, "risk", "nodes.m.cores")
    assert used(text % (9, ""), "heartbeats") == [2 * 4]
    assert used(text % (9, "cpus: 2.12"), "heartbeats") == [4.2]
    assert not find(text % (9, "cpus: 1.9"), "heartbeats")
    job = web("mode: replicated-job, image: {job_duration: 1s}, work: {background_threads: 4}")
    assert not find(job, "heartbeats")


def test_manager_is_sized_for_a_change_of_leader_at_the_largest_scale() -> None:
    """A leader loads a task in 1.18 ms, within six heartbeats. It needs 99 MB, and 42 kB each."""
    text = web("", managers(1, "cores: 1, memory: 1G")) + "operations: [{scale: {web: %d}}]"

    (cores,), (memory,) = (
        find(text % 30_000, each) for each in ("manager.cores", "manager.memory")
    )

    assert row(cores) == ("m", 1.19, 1, "risk", "nodes.m.cores")
    assert (cores.detail.params["tasks"], cores.detail.params["grace_s"]) == (30_000, 30)
    assert row(memory) == ("m", 1_359_220_000 // 2**20, 1024, "exceeded", "nodes.m.memory")
    assert memory.allows_start
    # One that suffices is listed if that takes 1 s.
    assert [len(find(text % count, "manager.cores")) for count in (844, 845)] == [0, 1]
    assert not find(text.replace(", memory: 1G", "") % 30_000, "manager.memory")
    assert amounts(managers(1, "memory: 100.5M"), "manager.memory") == [(94, 100, "near")]


def test_placement_depends_on_the_order_if_one_service_can_take_anothers_node() -> None:
    pinned = "placement: {constraints: [node.hostname == m-1]}"
    text = f"{managers(2)}services: {{app: {{%s}}, db: {{{HOST_PORT}, {pinned}}}}}"

    (limit,) = find(text % HOST_PORT, "placement-order")

    assert (limit.where, limit.max, limit.detail.params["deployments"]) == ("db", None, 21)
    assert 1 < limit.used < 10  # app comes first and takes m-1 in a quarter of the deployments.
    assert not find(text % "", "placement-order")
    reserving = (text % HOST_PORT).replace(HOST_PORT, "resources: {reservations: {cpus: 3}}")
    assert used(reserving, "placement-order") == [limit.used]


def test_listed_task_that_starts_elsewhere_is_named() -> None:
    text = web("replicas: 2, placement: {max_replicas_per_node: 1}", managers(2))
    text += "swarm: {tasks: {m-1: [web.1, web.2, web.3, gone.1], m-2: []}}"

    (limit,) = find(text, "placement-not-kept")

    assert row(limit) == ("swarm", 2, None, "risk", "swarm.tasks")
    assert limit.detail.params["tasks"] == ("gone.1", "web.2")
    kept = web("", managers(2)) + "swarm: {tasks: {m-1: [], m-2: [web.1]}}"
    assert not find(kept, "placement-not-kept")


@pytest.mark.parametrize(
    ("limit_id", "keys", "expected"),
    [
        ("single-point.service", "replicas: 1", [(1, None, "risk")]),
        ("single-point.service", "replicas: 2", []),
        ("single-point.service", "singleton: true", []),
        ("single-point.service", "storage: replicated", []),
        ("single-point.placement", f"replicas: 3, {HOST_PORT}", [(1, None, "risk")]),
        ("single-point.placement", f"replicas: 2, {HOST_PORT}", []),
        ("single-point.placement", f"replicas: 3, storage: replicated, {HOST_PORT}", []),
        ("single-point.placement", f"mode: global, {HOST_PORT}", []),
    ],
)
def test_loss_of_one_of_three_nodes(limit_id: str, keys: str, expected: list[tuple]) -> None:
    assert amounts(web(keys, managers(3)), limit_id) == expected


def test_nodes_whose_loss_strands_the_same_tasks_are_reported_together() -> None:
    (limit,) = find(web(f"replicas: 3, {HOST_PORT}", managers(3)), "single-point.placement")

    assert (limit.where, limit.fix.code) == ("m-1 (+2)", "limit.fix_stranded_tasks")


def test_node_that_a_constraint_names_is_unlike_the_others_of_its_group() -> None:
    nodes = "nodes: {m: {role: manager}, w: {count: 2, hostnames: [x, y]}}\n"
    text = web("placement: {constraints: [node.hostname == y]}", nodes)

    assert [each.where for each in find(text, "single-point.placement")] == ["w-2"]


def test_startup_that_is_too_slow_names_the_preset_value_on_which_that_rests() -> None:
    text = web("software: node, healthcheck: {interval: 200ms, retries: 2}")

    (limit,) = find(text, "startup-unhealthy")

    assert (limit.max, limit.detail.params["assumed_key"]) == (0.4, "image.startup_time")


def test_listed_task_does_not_start_on_a_drained_node() -> None:
    nodes = "nodes: {m: {role: manager}, w: {availability: drain}}\n"

    model = build(web("", nodes) + "swarm: {tasks: {m-1: [], w-1: [web.1]}}")

    assert model.tasks["web.1"].node.name == "m-1"
