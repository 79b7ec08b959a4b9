"""What each remedy sets for a made-up cause, and when it does not apply.

A resource is sized to be 70% busy. A cause that was not measured needs twice the size.
"""

from __future__ import annotations

from typing import Any

import pytest
import yaml

from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.cures.change import keep_managers_odd, propose_larger_machine
from netsim.analysis.cures.remedies import propose_remedy
from netsim.analysis.loading import loads

UPDATE = "[{at: 1s, update: {web: {force: true}}}]"
CRASH = "[{at: 1s, crash: app-1}]"


def propose(
    remedy: str,
    web: str = "",
    where: str = "web",
    code: str = "",
    scale: float = 2,
    *,
    call: str = "",
    api: str = "",
    app: str = "count: 4, cores: 2",
    **sections: str,
) -> list[dict[str, Any]]:
    """Return the values of each change, by their paths without `services.`."""
    lines = "".join(f"{key}: {value}\n" for key, value in sections.items())
    scenario = loads(f"""netsim: 1
nodes: {{manager: {{role: manager}}, app: {{{app}}}}}
services:
  web: {{ports: ["80:80"], calls: [{{to: api, {call}}}], {web}}}
  api: {{{api}}}
load: {{users: {{from: outside, to: "web:80", rate: 100/s}}}}
{lines}""")
    changes = propose_remedy(remedy, Diagnosis(scenario, code, where, scale=scale))
    return [
        {key.removeprefix("services."): yaml.safe_load(x) for key, x in each.cli_overrides.items()}
        for each in changes
    ]


def list_values(*args: Any, **options: Any) -> list[Any]:
    return [value for change in propose(*args, **options) for value in change.values()]


@pytest.mark.parametrize(("scale", "replicas"), [(1.01, 5), (1.6, 7), (3, 12)])
def test_replicas_grow_with_the_demand(scale: float, replicas: int) -> None:
    assert propose("replicas", "replicas: 4", scale=scale) == [{"web.replicas": replicas}]


def test_replicas_with_reservations_also_get_nodes() -> None:
    web = "replicas: 4, placement: {constraints: [node.role == worker]}, "
    web += "resources: {reservations: {cpus: 2}}"

    changes = propose("replicas", web, scale=1.5)

    assert changes == [{"web.replicas": 6}, {"nodes.app.count": 6, "web.replicas": 6}]


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("replicas: 1", [2]),
        ("replicas: 2", []),
        ("mode: global", []),
        ("storage: local", []),
    ],
)
def test_second_replica_is_only_for_a_single_stateless_task(web: str, expected: list[int]) -> None:
    assert list_values("second_replica", web) == expected


@pytest.mark.parametrize(("replicas", "expected"), [(1, []), (3, [5]), (4, [6])])
def test_spare_replicas_are_half_as_many_again(replicas: int, expected: list[int]) -> None:
    assert list_values("spare_replicas", f"replicas: {replicas}") == expected


@pytest.mark.parametrize(("scale", "workers"), [(1.1, 20), (3.25, 33)])
def test_workers_at_least_double(scale: float, workers: int) -> None:
    assert list_values("workers", "work: {workers: 10}", scale=scale) == [workers]


@pytest.mark.parametrize(("scale", "cpus"), [(1.1, "0.6"), (2.1, "0.9")])
def test_cpu_limit_grows_by_half_or_with_the_demand(scale: float, cpus: str) -> None:
    assert list_values("cpu_limit", "resources: {limits: {cpus: 0.4}}", scale=scale) == [cpus]


def test_memory_limit_grows_from_the_base_if_that_exceeds_it() -> None:
    limit = "resources: {limits: {memory: 100MiB}}"

    assert list_values("memory_limit", limit) == ["200MiB"]
    assert list_values("memory_limit", f"{limit}, memory: {{base: 150MiB}}") == ["300MiB"]


@pytest.mark.parametrize(("reserved", "expected"), [(2, ["0.8"]), (0.8, [])])
def test_cpu_reservation_shrinks_to_the_work(reserved: float, expected: list[str]) -> None:
    """Each of two tasks keeps 0.5 CPUs busy."""
    web = f"replicas: 2, work: {{cpu: 10ms}}, resources: {{reservations: {{cpus: {reserved}}}}}"

    assert list_values("cpu_reservation", web) == expected


def test_memory_reservation_covers_the_base_and_all_workers() -> None:
    web = "work: {workers: 10}, memory: {base: 100MiB, per_request: 5MiB}, "

    assert list_values("memory_reservation", web + "resources: {reservations: {memory: 1G}}") == [
        "215MiB"
    ]
    assert not propose("memory_reservation", web + "resources: {reservations: {memory: 200M}}")


def test_node_may_take_over_the_replicas_of_another() -> None:
    assert list_values("replicas_per_node", "placement: {max_replicas_per_node: 3}") == [6]
    assert not propose("replicas_per_node")


def test_hostname_is_the_first_constraint_to_go_and_the_role_stays() -> None:
    rules = "[node.labels.disk == ssd, node.hostname == app-1, node.role == worker]"
    web = f"placement: {{constraints: {rules}}}"

    kept = list_values("remove_constraints", web, app="count: 4, labels: {disk: [ssd, hdd]}")

    assert kept == [["node.labels.disk == ssd", "node.role == worker"], ["node.role == worker"]]


def test_larger_subnet_avoids_the_other_networks() -> None:
    networks = "{a: {subnet: 10.5.0.0/24}, b: {subnet: 10.5.2.0/24}}"

    subnets = list_values("subnet", "networks: [a]", "a", api="networks: [a]", networks=networks)

    assert [each.partition("/")[2] for each in subnets] == ["23", "22", "20"]
    assert [each.startswith("10.5.0.0/") for each in subnets] == [True, False, False]


def test_mtu_leaves_room_for_the_50_bytes_of_vxlan() -> None:
    sections = {"networks": "{a: {mtu: 1500}}", "fabric": "{mtu: 1450}"}

    (change,) = propose("mtu", "networks: [a]", api="networks: [a]", **sections)

    assert change["networks.a.mtu"] == 1400


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("replicas: 2", ["start-first"]),
        ("replicas: 2, update_config: {order: start-first}", []),
        ("storage: local", []),
    ],
)
def test_start_first_is_not_for_a_data_store(web: str, expected: list[str]) -> None:
    assert list_values("start_first", web, operations=UPDATE) == expected


@pytest.mark.parametrize(
    ("replicas", "parallelism", "expected"), [(6, 3, [1]), (6, 1, []), (6, 0, [1]), (50, 10, [3])]
)
def test_update_gets_small_batches_but_at_most_20(
    replicas: int, parallelism: int, expected: list[int]
) -> None:
    web = f"replicas: {replicas}, update_config: {{parallelism: {parallelism}}}"

    assert list_values("one_at_a_time", web, operations=UPDATE) == expected


def test_health_check_of_a_single_replica_comes_with_start_first() -> None:
    single = propose("healthcheck", operations=UPDATE)
    several = propose("healthcheck", "replicas: 2", operations=UPDATE)

    assert single[0]["web.update_config.order"] == "start-first"
    assert [list(each) for each in several] == [["web.healthcheck"]]


@pytest.mark.parametrize(("startup", "period"), [("40s", "80s"), ("1s", "30s")])
def test_start_period_covers_twice_the_start_or_the_checks(startup: str, period: str) -> None:
    web = f"image: {{startup_time: {startup}}}, healthcheck: {{interval: 5s, retries: 3}}"

    assert list_values("start_period", web) == [period]


@pytest.mark.parametrize(
    ("check", "expected"),
    [("timeout: 2s, retries: 2", ["30s", 5]), ("timeout: 20s, retries: 9", ["40s", 9])],
)
def test_tolerant_check_is_never_stricter(check: str, expected: list[object]) -> None:
    web = f"healthcheck: {{{check}}}, work: {{workers: 4}}"

    plain, larger = propose("tolerant_check", web)

    assert list(plain.values()) == expected
    assert larger == plain | {"web.work.workers": 8}


@pytest.mark.parametrize(("old", "new"), [("10s", "60s"), ("30s", "120s")])
def test_grace_period_grows_to_a_minute_or_fourfold(old: str, new: str) -> None:
    assert list_values("grace_period", f"stop_grace_period: {old}") == [new]


def test_shutdown_ends_well_within_the_grace_period() -> None:
    assert list_values("graceful_shutdown", "stop_grace_period: 20s", operations=UPDATE) == ["10s"]


@pytest.mark.parametrize(
    ("web", "expected"),
    [
        ("image: {shutdown_time: never}", ["3s"]),
        ("image: {shutdown_time: never}, stop_grace_period: 2s", []),
        ("image: {shutdown_time: never}, storage: local", []),
        ("image: {shutdown_time: 5s}", []),
    ],
)
def test_only_a_task_with_nothing_to_finish_is_killed_sooner(web: str, expected: list[str]) -> None:
    assert list_values("earlier_kill", web) == expected


def test_faster_heartbeat_is_not_for_a_swarm_that_could_leave_data_behind() -> None:
    assert list_values("heartbeat", faults=CRASH) == ["2s"]
    assert not propose("heartbeat", api="storage: local", faults=CRASH)


def test_restart_policy_loses_each_of_its_limits() -> None:
    assert list_values("restart_policy", "restart_policy: {max_attempts: 3}") == [0]
    assert list_values("restart_policy", "restart_policy: {condition: none}") == ["any"]
    assert not propose("restart_policy")


def test_timeout_grows_until_it_is_four_times_the_response_time() -> None:
    options = {"where": "api", "code": "timeout", "call": "timeout: 100ms"}

    assert list_values("timeout", api="work: {cpu: 1ms}", **options) == ["0.4s", "1.6s"]
    assert list_values("timeout", api="work: {io_wait: 200ms}", **options) == ["1.6s", "6.4s"]


def test_only_callers_of_a_data_store_wait_for_its_restart() -> None:
    (change,) = propose("retry_until_restarted", where="api", api="storage: local")

    assert change.keys() == {"web.calls[0].retries", "web.calls[0].connect_timeout"}
    assert not propose("retry_until_restarted", where="api")


def test_retries_that_add_load_are_turned_off() -> None:
    assert propose("no_retries", call="timeout: 1s, retries: {max: 3}") == [
        {"web.calls[0].retries": 0}
    ]
    assert not propose("no_retries")


def test_concurrency_limit_follows_square_root_staffing() -> None:
    """Twice 50, and three standard deviations of 10."""
    options = {"code": "concurrency_limit", "call": "limit: {concurrency: 50}"}

    assert list_values("call_limit", **options) == [130]


def test_rate_limit_grows_with_the_demand_and_allows_a_burst() -> None:
    options = {"where": "web", "code": "rate_limit", "call": "rate_limit: {rate: 40/s}"}

    assert list_values("call_limit", scale=3, **options) == ["120/s", 20]


def test_pools_shrink_until_all_callers_fit_the_server() -> None:
    api = "replicas: 2, work: {connections: 30}"

    sizes = list_values(
        "smaller_pools", "replicas: 4", "api", call="connection: {pool: 50}", api=api
    )

    assert sizes == [15]


@pytest.mark.parametrize(("pool", "connections"), [(5, 60), (35, 200)])
def test_server_allows_twice_the_connections_or_all_full_pools(pool: int, connections: int) -> None:
    call = f"connection: {{pool: {pool}}}"

    sizes = list_values(
        "connections", "replicas: 4", "api", call=call, api="work: {connections: 30}"
    )

    assert sizes == [connections]


@pytest.mark.parametrize(("idle", "expected"), [("60s", ["5s"]), ("9s", [])])
def test_pool_closes_idle_connections_before_the_server(idle: str, expected: list[str]) -> None:
    call = f"connection: {{pool: 5, idle: {idle}}}"
    api = "work: {keepalive_timeout: 10s}"

    assert list_values("idle", where="api", call=call, api=api) == expected


def test_keepalive_probes_come_before_ipvs_forgets_a_connection() -> None:
    (seconds,) = list_values("tcp_keepalive", code="ipvs_timeout")

    assert 0 < seconds < 900


def test_channel_to_a_vip_is_spread_over_the_tasks() -> None:
    call = "connection: {pool: 1, streams: 100}"

    (change,) = propose("round_robin", where="api", call=call, api="replicas: 3")

    assert list(change.values()) == ["tasks.api", "round_robin"]
    assert not propose("round_robin", where="api", call="connection: {pool: 5}")


def test_receive_queues_grow_to_one_for_each_core() -> None:
    assert list_values("rx_queues", where="app-1", app="cores: 8, nic: {rx_queues: 2}") == [8]
    assert not propose("rx_queues", where="app-1", app="cores: 8, nic: {rx_queues: 8}")


def test_managers_stay_odd_across_their_groups() -> None:
    groups = "{a: {role: manager, count: 2}, b: {role: manager}, c: {count: 2}}"
    scenario = loads(f"netsim: 1\nnodes: {groups}")

    assert [keep_managers_odd(scenario, "a", count) for count in (3, 4)] == [4, 4]
    assert [keep_managers_odd(scenario, "b", count) for count in (2, 3)] == [3, 3]
    assert keep_managers_odd(scenario, "c", 4) == 4


@pytest.mark.parametrize(("cores", "machine"), [(5, "aws/c5.2xlarge"), (99, "aws/c5.4xlarge")])
def test_machine_is_the_smallest_with_enough_cores_or_else_the_largest(
    cores: int, machine: str
) -> None:
    scenario = loads("netsim: 1\nnodes: {box: {role: manager, machine: aws/c5.large}}")

    (change,) = propose_larger_machine(scenario, "box", cores)

    assert change.cli_overrides == {"nodes.box.machine": machine}
